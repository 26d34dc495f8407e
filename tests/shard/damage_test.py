#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A damaged replica, of the home group or of a set, is replaced by a sound copy while the cluster works.

    tests/shard/damage_test.py PROGRAM [TEST...]"""

import contextlib
import functools
import os
import threading

from sharded import BACKGROUND, UNREACHABLE, ShardedCluster, expect, expect_equal, wait_for, wire

FLAGS = ("--autovacuum=off", "--row-group-rows=1000", "--cluster-election-timeout=2s")
TABLE = ("CREATE TABLE t (k int PRIMARY KEY, word text) WITH (tier = 'columns'{})",
         "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 70000) g", "VACUUM t")
READ = "SELECT count(*) FROM t WHERE word = md5(k::text)"


def load(cluster, options="", pattern="ros/*.parquet"):
    cluster.rows(TABLE[0].format(options))
    if options:
        cluster.await_shards()
    for statement in TABLE[1:]:
        cluster.rows(statement)
    wait_for(lambda: all(any(node.data.glob(pattern)) for node in cluster.nodes), "column files on all nodes")


def damage(node, pattern="ros/*.parquet"):
    """Returns the file and its damaged contents."""
    path = max(node.data.glob(pattern), key=os.path.getsize)
    with open(path, "r+b") as file:
        file.seek(path.stat().st_size // 2)
        file.write(b"damaged!")
    return path, path.read_bytes()


def await_replacement(path, damaged):
    wait_for(lambda: not any(content == damaged for _, content in wire.read_files(path.parent)), "a new copy")


def await_right_answers(cluster):
    for node in cluster.nodes:
        wait_for(lambda node=node: node.local(READ) == [["70000"]], f"right rows from {node}")


@contextlib.contextmanager
def writing(cluster, options=""):
    """All acknowledged inserts must be there afterwards."""
    cluster.rows(f"CREATE TABLE written (k int PRIMARY KEY) {options}")
    done, acknowledged = threading.Event(), []

    def write():
        for k in range(1 << 30):
            if done.wait(0.02):
                return
            with contextlib.suppress(*UNREACHABLE):
                cluster.nodes[k % 3].rows(f"INSERT INTO written VALUES ({k})")
                acknowledged.append(k)
    writer = BACKGROUND.submit(write)
    try:
        yield
        count = len(acknowledged)
        wait_for(lambda: len(acknowledged) > count + 3, "further commits")
    finally:
        done.set()
        writer.result()
    for node in cluster.nodes:
        wait_for(lambda node=node: {int(k) for k, in node.local("TABLE written") or []} >= set(acknowledged), f"all commits on {node}")


def check(cluster):
    return cluster.run("check", cluster.nodes[0].url)


def test_the_home_leader_is_repaired(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        load(cluster)
        cluster.stop()  # which empties the caches
        for node in cluster.nodes:
            node.start()
        cluster.settle()
        leader = cluster.leader()
        path, damaged = damage(leader)
        with writing(cluster):
            with leader.connect() as client:
                expect_equal(wire.error_of(client.run(READ)), "XX001")
            await_right_answers(cluster)
            await_replacement(path, damaged)
        cluster.await_health()
        expect(cluster.leader() is not leader, "it still leads")
        wait_for(lambda: cluster.rows(f"SELECT kind FROM dbaspot.events WHERE message LIKE '%{path.name}%' ORDER BY time")
                 == [["problem"], ["resolution"]], "the events")
        expect_equal(check(cluster).stdout, "0 problems\n")

        # Damage that keeps a database from opening.
        leader.stop()
        damage(leader, "wos/MANIFEST-*")
        leader.start().ready()
        expect("cannot open the database" in leader.text(), "it was not damaged")
        await_right_answers(cluster)


def test_check_finds_a_damaged_set_and_its_leader_is_repaired(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        load(cluster, ", shard_key = 'k', shards = 1", "sets/*/ros/*.parquet")
        cluster.rows("CREATE INDEX ON t (word)")
        cluster.await_health()
        expect_equal(check(cluster).stdout, "0 problems\n")
        leader = cluster.leader_of("dbaspot.shards")
        with writing(cluster, "WITH (shard_key = 'k')"):
            path, damaged = damage(leader, "sets/*/ros/*.parquet")
            prefix = f"node {leader.id()}: set {path.parent.parent.name}: "
            result = check(cluster)
            expect(result.returncode == 1 and result.stdout.startswith(prefix) and path.name in result.stdout, result)
            await_replacement(path, damaged)
            await_right_answers(cluster)
        cluster.await_health()
        expect_equal(check(cluster).stdout, "0 problems\n")


def test_damage_does_not_spread_and_the_last_copies_stay(program):
    with ShardedCluster(program, size=1, flags=FLAGS) as cluster:
        load(cluster)
        founder = cluster.leader()
        path, damaged = damage(founder)
        joiner = cluster.new().start()
        wait_for(lambda: [kind for kind, _ in founder.problems()] == ["damaged_file"], "the problem")
        wait_for(lambda: "snapshot from node 1 failed" in joiner.text(), "the refusal")
        expect(not any(joiner.data.glob("ros/*.parquet")) and path.read_bytes() == damaged, "the file was copied, or removed")
        founder.rows("DROP TABLE t")
        founder.rows("CHECKPOINT")
        joiner.ready()


def test_damage_names_its_set(program):
    with ShardedCluster(program, size=1, flags=FLAGS) as cluster:
        load(cluster, ", shard_key = 'k', shards = 1", "sets/*/ros/*.parquet")
        node = cluster.leader()
        path, _ = damage(node, "sets/*/ros/*.parquet")
        check(cluster)
        for text in ("SELECT set_id FROM dbaspot.problems WHERE kind = 'damaged_file'",
                     f"SELECT DISTINCT set_id FROM dbaspot.events WHERE message ~ '{path.name}'"):
            wait_for(functools.partial(node.local, text), text)
            expect_equal(node.local(text), [[path.parent.parent.name]])


def test_check_reads_the_raft_files(program):
    with ShardedCluster(program, size=1, flags=FLAGS) as cluster:
        node = cluster.leader()
        node.rows("CREATE TABLE t AS SELECT 1 k")
        node.stop()
        for path in (node.data / "raft" / "state", max(node.data.glob("raft/log/*.log"))):
            sound = path.read_bytes()
            for content in (sound[:-20], None):
                path.unlink()
                if content:
                    path.write_bytes(content)
                result = cluster.run("check", node.data)
                expect(result.returncode == 1 and str(path) in result.stdout, result)
                expect(node.start().exit_code() == 1 and str(path) in node.text(), "it has started")
            path.write_bytes(sound)
        expect_equal(node.start().ready().rows("TABLE t"), [["1"]])


if __name__ == "__main__":
    wire.main()
