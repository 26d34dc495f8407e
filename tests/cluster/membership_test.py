#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Founding, joining, catching up, replacing and removing nodes, and who is refused.

    tests/cluster/membership_test.py PROGRAM [TEST...]"""

import shutil
import subprocess

from nodes import Cluster, expect, wait_for, wire

from certificates import Certificates  # isort: skip

STEADY = ("--cluster-election-timeout", "2s", "--cluster-timeout", "40s", "--autovacuum=off")


def load(low, high):
    return f"INSERT INTO t SELECT g, 'row-text-' || md5(g::text) FROM generate_series({low}, {high}) g;"


def expect_refusal(node, text):
    expect(node.exit_code() == 1 and text in node.text(), f"{node} did not say: {text}")


def test_a_follower_stops_cleanly_after_a_bulk_load(program):
    with Cluster(program, size=2, flags=(*STEADY, "--cache-limit", "1kB")) as cluster:
        leader, follower = cluster.roles()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v text);" + load(0, 0))
        follower.rows("TABLE t")
        follower.stop()  # which flushes, so it must search RocksDB for keys among the loaded ones
        follower.start().ready()
        leader.rows(load(1, 50000))
        expect(follower.rows("SELECT count(*) FROM t") == [["50001"]], "rows are missing")
        follower.stop()


def test_a_dump_through_a_follower_has_unlogged_rows(program):
    with Cluster(program, size=2, flags=STEADY) as cluster:
        leader, follower = cluster.roles()
        leader.rows("CREATE UNLOGGED TABLE t (k int PRIMARY KEY, v text);" + load(1, 3))
        expect(subprocess.check_output(["pg_dump", follower.url], text=True).count("row-text-") == 3, "rows are missing")
        expect(follower.rows("SELECT pg_is_in_recovery()") == [["t"]], "drivers cannot tell a follower")


def test_an_encrypted_database_becomes_a_cluster(program):
    with Cluster(program, size=0) as cluster:
        key = ("--encryption-key-file", cluster.secret("key"))
        cluster.flags += (*STEADY, *key, "--cluster-log-retention", "64kB", "--row-group-rows", "1000")
        first = cluster.new().launch(*key).ready()
        first.rows("CREATE TABLE t (k int PRIMARY KEY, v text);" + load(1, 5000))
        first.kill()
        first.start().ready()
        for other in ("", cluster.secret("other key")):
            expect_refusal(cluster.new(f"--encryption-key-file={other}", member=False).start(), "same encryption key")
        second, third = cluster.add(), cluster.add()
        cluster.settle()
        third.kill()
        second.rows(load(5001, 25000) + load(25001, 45000))
        second.rows("UPDATE t SET v = v || '!' WHERE k % 3 = 0")
        # Enough log for a segment to go, which shows that entries have been compacted.
        oldest = min((first.data / "raft" / "log").glob("*.log"))
        wait_for(lambda: not oldest.exists(), "the log's trimming")
        third.start()
        cluster.settle()
        expect(third.text().count("installing a snapshot") == 2, "no second snapshot was needed")
        second.kill()
        shutil.rmtree(second.data)
        second.start().ready()
        cluster.settle()
        expect(second.id() == "4", "a wiped node kept its id")
        third.rows(load(45001, 45002))
        for node in cluster.nodes:
            wait_for(lambda n=node: n.local("SELECT count(*) FROM t") == [["45002"]], "all rows")
        cluster.stop()
        cluster.expect_equal(cluster.nodes, *key)
        for path in cluster.directory.rglob("*"):
            expect(not path.is_file() or b"row-text-" not in path.read_bytes(), f"plaintext in {path}")


def test_votes_move_to_spare_nodes(program):
    with Cluster(program, flags=(*STEADY, "--cluster-replace-after", "1s")) as cluster:
        leader, second, third = cluster.roles()
        spare, replica = cluster.add(), cluster.add("--replica", "read-only", "--region", "it's", "--zone", "b")
        ids = {node: node.id() for node in cluster.nodes}

        def await_learners(*nodes):
            wait_for(lambda: {i for i, row in second.admin("status").items() if row["role"] == "learner"}
                     == {ids[node] for node in nodes}, f"the learners {nodes}")

        cluster.settle()
        row = second.admin("status")[ids[replica]]
        expect((row["region"], row["zone"], row["read_only"]) == ("it's", "b", True), str(row))
        for arguments, text in ((("transfer-leader", ids[replica]), "not a voter"),
                                (("drain", "99"), "does not exist"),
                                (("remove", ids[second]), "another node")):
            result = cluster.run("cluster", *arguments, second.url)
            expect(result.returncode == 1 and text in result.stderr, result.stderr)
        leader.admin("drain", ids[leader])
        await_learners(leader, replica)
        second.admin("resume", ids[leader])
        third.kill()
        await_learners(third, replica)
        expect(ids[third] not in second.admin("remove", ids[third]), "it is still a member")
        expect_refusal(third.start(), "was removed from the cluster")
        cluster.settle()
        second.admin("transfer-leader", ids[spare])
        second.admin("remove", ids[spare])
        expect_refusal(spare, "was removed from the cluster")
        cluster.settle(voters=2)


def test_strangers_are_refused(program):
    with Cluster(program, size=2, flags=STEADY) as cluster:
        first, second = cluster.nodes
        wrong = cluster.new("--cluster-secret-file", cluster.secret("other"), member=False).start()
        expect_refusal(wrong, "wrong cluster secret")
        wait_for(lambda: "wrong cluster secret" in first.text(), "the log line")
        used = cluster.new(member=False).launch().ready()
        used.stop()
        expect_refusal(used.start(), "holds a database")
        second.stop()
        expect_refusal(second.launch(), "belongs to a cluster node")
        shutil.rmtree(second.data)
        used.data.rename(second.data)
        second.start(join=False).ready()
        for node in (first, second):
            wait_for(lambda n=node: "different clusters" in n.text(), "the log line")


def test_certificates_authenticate(program):
    with Cluster(program, size=0) as cluster:
        (cluster.directory / "other").mkdir()
        ours, other = Certificates(str(cluster.directory)), Certificates(str(cluster.directory / "other"))
        by_secret, cluster.flags = cluster.flags, STEADY

        def flags(issuer, trusted):
            return ("--cluster-cert-file", issuer.path("server.crt"), "--cluster-key-file",
                    issuer.path("server.key"), "--cluster-ca-file", trusted.path("ca.crt"))

        cluster.add(*flags(ours, ours))
        cluster.add(*flags(ours, ours)).rows("CREATE TABLE t (a int)")
        for credentials in (flags(other, ours), flags(ours, other), by_secret):
            expect_refusal(cluster.new(*credentials, member=False).start(), "authentication failed")
        cluster.settle(voters=2)


def test_a_lost_majority_is_recovered(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, survivor, third = cluster.roles()
        third.kill()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v text);" + load(1, 100))
        leader.kill()
        recover = ("cluster", "recover", "--data", survivor.data)
        expect("in use" in cluster.run(*recover, "--force").stderr, "a running node was recovered")
        survivor.kill()
        expect("Nothing was changed" in cluster.run(*recover).stdout, "no dry run")
        expect(cluster.run(*recover, "--force").returncode == 0, "recovery failed")
        survivor.start(join=False).ready().rows(load(101, 101))
        shutil.rmtree(third.data)
        expect(third.start().ready().rows("SELECT count(*) FROM t") == [["101"]], "rows were lost")
        leader.start()
        wait_for(lambda: "different clusters" in leader.text(), "the old leader's refusal")


def test_an_old_copy_is_detected(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        follower.stop()
        shutil.copytree(follower.data, follower.disk / "copy")
        follower.start().ready()
        leader.rows("CREATE TABLE t (a int)")
        wait_for(lambda: follower.local("SELECT count(*) FROM pg_class WHERE relname = 't'") == [["1"]], "it")
        follower.stop()
        shutil.rmtree(follower.data)
        (follower.disk / "copy").rename(follower.data)
        expect_refusal(follower.start(), "is a copy of a cluster node's")
        expect(cluster.run("attach", "--data", follower.data).returncode == 0, "it cannot be attached")
        expect_refusal(follower.start(), "an old copy")


def test_a_second_cluster_stops_when_the_members_return(program):
    with Cluster(program, size=2, flags=STEADY) as cluster:
        founder, other = cluster.nodes
        other.stop()
        founder.kill()
        shutil.rmtree(founder.data)
        founder.start(join=False).ready()
        other.start()
        expect_refusal(founder, "founded a cluster on an empty directory")


def test_a_founder_refuses_the_archive_of_another_database(program):
    with Cluster(program, size=0, flags=STEADY) as cluster:
        founder = cluster.add("--archive", cluster.directory / "archive")
        founder.stop()
        shutil.rmtree(founder.data)
        expect_refusal(founder.start(), "belongs to another database")
        expect([path.name for path in founder.data.rglob("*") if path.is_file()] == ["lock"], "the refused start has left a database")


def test_a_founder_that_was_refused_late_stops_when_the_members_return(program):
    """With an object store, the archive can be checked only after the new database is created."""
    with Cluster(program, size=0, flags=STEADY) as cluster:
        founder = cluster.add("--archive", cluster.directory / "archive")
        other = cluster.add()
        other.stop()
        founder.kill()
        shutil.rmtree(founder.data)
        founder.flags += ("--object-store", cluster.directory / "store")
        expect_refusal(founder.start(join=False), "belongs to another database")
        founder.flags += ("--archive", cluster.directory / "new archive")
        founder.start(join=False).ready()
        other.start()
        expect_refusal(founder, "founded a cluster on an empty directory")


if __name__ == "__main__":
    wire.main()
