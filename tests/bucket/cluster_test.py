#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clusters in an object store: one copy, rebases, holds, erasure, branches of sharded tables, repairs and recovery.

    tests/bucket/cluster_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ("shard", "backup")]

import cloud
import large_items
from sharded import STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

QUICK = ("--archive-timeout", "50ms", "--object-store-checkpoint-interval", "500ms", "--autovacuum=off", *STEADY)
FORGETFUL = ("--history-retention", "0", "--object-store-collect-interval", "300ms")
TABLE = "CREATE TABLE {0} (k int PRIMARY KEY, v text UNIQUE) {1}; "
ROWS = "INSERT INTO {0} SELECT g, md5(g::text) FROM generate_series({1}, {2}) g; "
# The second figure comes from the unique index.
SUMMARY = "SELECT count(*), (SELECT k FROM {0} WHERE v = md5('7')) FROM {0}"


class StoredCluster(ShardedCluster):
    def __init__(self, program, size=3, flags=()):
        super().__init__(program, size, (*QUICK, *flags))
        self.store = self.directory / "store"
        self.flags += ("--object-store", self.store)

    def succeed(self, *arguments):
        result = self.run(*arguments)
        expect(result.returncode == 0, f"{arguments}: {result.stdout}{result.stderr}")
        return result.stdout

    def collect(self):
        """It fails if an object that is needed is missing."""
        return json.loads(self.succeed("branch", "collect", "--object-store", self.store, "--json"))

    def serve_alone(self, *flags):
        return self.new(member=False).launch("--object-store", self.store, *flags).ready()

    def column_files(self):
        """The large ones in the store."""
        found = set()
        for path in self.store.glob("objects/*/*"):
            with contextlib.suppress(FileNotFoundError):  # collected by now
                if not path.suffix and path.stat().st_size > 100000 and path.read_bytes().startswith(b"PAR1"):
                    found.add(path)
        return found

    def files_with(self, text):
        """Apart from the servers' logs."""
        return [path for path in wire.files_with(self.directory, text) if path.parent != self.directory]


def status(node, column):
    return int(node.rows(f"SELECT {column} FROM dbaspot.object_store")[0][0])


def rebases(node):
    return node.text().count("rebased")


def await_rows(node, table, count):
    wait_for(lambda: node.local(SUMMARY.format(table)) == [[str(count), "7"]], f"{count} rows on {node}")


def expect_exit(node, text):
    expect(node.exit_code() == 1 and text in node.text(), f"{node} has not ended with {text}")


def lead(cluster, node):
    cluster.settle()

    def transfers():
        try:
            cluster.leader().admin("transfer-leader", node.id())
        except wire.Failed as error:  # the leader may not have heard from a restarted node yet
            expect("down or behind" in str(error), str(error))
            return False
        return True

    wait_for(transfers, "the transfer")
    expect(cluster.leader() is node, f"{node} does not lead")


def test_replicas_share_one_copy(program):
    with StoredCluster(program) as cluster:
        leader, second, third = cluster.roles()
        leader.rows(TABLE.format("t", "") + ROWS.format("t", 1, 100000))
        second.rows("CHECKPOINT")
        stored = status(leader, "stored_bytes")
        expect(stored > 3000000, f"only {stored} bytes are stored")
        expect(max(status(node, "uploaded_bytes") for node in (second, third)) < 10000, "a follower uploads")

        joiner = cluster.add()
        await_rows(joiner, "t", 100000)
        expect("sending a snapshot" not in leader.text(), "files were sent")
        # A follower's own flush writes about 1 kB even if no row has changed.
        expect(status(joiner, "local_bytes") < 10000, "the joiner has its own copy")

        # The next leader continues the same log, so the history survives.
        before = leader.rows("SELECT clock_timestamp()")[0][0]
        leader.rows(ROWS.format("t", 100001, 100010))
        leader.kill()
        cluster.leader().rows(ROWS.format("t", 100011, 100020))
        cluster.leader().rows(f"SELECT dbaspot_create_branch('past', 'main', '{before}'), dbaspot_create_branch('now')")
        await_rows(cluster.serve_alone("--branch", "past"), "t", 100000)
        await_rows(cluster.serve_alone("--branch", "now"), "t", 100020)
        leader.start().ready()
        wait_for(lambda: rebases(leader), "the rebase of the former leader")
        await_rows(leader, "t", 100020)

        for node in cluster.nodes:
            node.kill()
        expect_exit(cluster.new(member=False).launch("--object-store", cluster.store), "belongs to a cluster")
        heir = cluster.serve_alone("--force")
        await_rows(heir, "t", 100020)
        expect_exit(second.start(), "taken by another server")


def test_a_reset_of_a_sharded_cluster(program):
    with StoredCluster(program, size=1) as cluster:
        node, store = cluster.leader(), ("--object-store", cluster.store)
        node.rows(TABLE.format("t", "") + "CREATE TABLE s (k int PRIMARY KEY) WITH (shards = 2); INSERT INTO s VALUES (1), (2), (3)")
        node.rows("CREATE TRIGGER held BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION dbaspot_legal_hold('case')")
        expect("legal hold" in cluster.run("branch", "reset", "main", "--from", "main", *store).stderr, "the hold is ignored")
        node.rows("DROP TRIGGER held ON t")
        node.rows("SELECT dbaspot_create_branch('uploaded')")
        kept = cluster.succeed("branch", "reset", "main", "--from", "uploaded", *store).split()[-1]
        expect_exit(node, "dropped or reset")
        cluster.succeed("branch", "drop", "uploaded", *store)
        cluster.collect()
        cluster.succeed("branch", "reset", "main", "--from", kept, *store)
        expect_equal(cluster.serve_alone().rows("SELECT sum(k) FROM s"), [["6"]])


def test_a_rebase_keeps_the_log_that_the_archive_needs(program):
    """A follower's rebase is held back at its first request, while the archive fails and the leader publishes a later checkpoint."""
    flags = ("--object-store", "s3://bucket/store", "--archive", "s3://bucket/archive", "--object-store-cache-size", "1MB", *QUICK)
    with tempfile.TemporaryDirectory() as home, cloud.running(home) as model:
        os.environ.update(model.static_keys())
        with ShardedCluster(program, size=2, flags=flags) as cluster:
            keys = model.static_keys()
            os.environ.update(keys)
            follower, leader = cluster.add(), cluster.leader()
            cluster.settle()
            cluster.run("backup", leader.url, "--to", "s3://bucket/archive").check_returncode()
            leader.rows(TABLE.format("t", ""))
            is_held, may_go, is_archive_down = threading.Event(), threading.Event(), threading.Event()

            def before(request):
                if request.resource.endswith("/store/root") and keys["AWS_ACCESS_KEY_ID"] in request.headers["Authorization"]:
                    is_held.set()
                    may_go.wait()
                cloud.require("/archive/" not in request.resource or not is_archive_down.is_set(), 403, "AccessDenied")
            wait_for(lambda: follower.local("SELECT checkpoints > 0 FROM dbaspot.object_store") == [["t"]], "its first look")
            model.before = before
            try:
                leader.rows(ROWS.format("t", 1, 60000))
                wait_for(is_held.is_set, "the rebase")
                is_archive_down.set()
                leader.rows(ROWS.format("t", 0, 0))
                leader.rows("CHECKPOINT")
            finally:
                may_go.set()
            await_rows(follower, "t", 60001)
            lead(cluster, follower)
            is_archive_down.clear()
            wait_for(lambda: "has a gap" in follower.text() or
                     follower.rows("SELECT state, lag_seconds FROM dbaspot.archive") == [["archiving", "0"]], "the archive")
            expect(rebases(follower) and "has a gap" not in follower.text(), follower.text())


def test_nodes_must_agree_on_the_store(program):
    with StoredCluster(program, size=1) as cluster:
        first, flags = cluster.nodes[0], cluster.flags
        first.rows(TABLE.format("t", "") + ROWS.format("t", 1, 10))
        expect_exit(cluster.new("--commit-to", "store", member=False).start(), "is for single servers")
        expect_exit(cluster.new(member=False).start(join=False), "belongs to a cluster")
        cluster.flags = flags[:-2]
        second = cluster.new().start()
        expect_exit(second, "keeps its data in branch \"main\"")
        cluster.flags = flags
        await_rows(second.start(), "t", 10)
        second.stop()
        cluster.flags = flags[:-2]  # its directory remembers
        await_rows(second.start(), "t", 10)
        first.rows("SELECT dbaspot_create_branch('other')")
        cluster.succeed("branch", "drop", "main", "--object-store", cluster.store)
        for node in cluster.nodes:
            expect_exit(node, "dropped or reset")


def test_a_rebase_fails_no_statement(program):
    with StoredCluster(program, flags=(*FORGETFUL, "--object-store-cache-size", "8MB")) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows(TABLE.format("t", "") + TABLE.format("s", "WITH (shard_key = 'k', shards = 3)") + "CREATE TABLE n (v int)")
        leader.rows(ROWS.format("t", 1, 20000) + ROWS.format("s", 1, 20000) + "INSERT INTO n VALUES (0)")
        stop = threading.Event()

        def count():
            """Each read sees the write before it."""
            with follower.connect() as client:
                for turn in range(1, 1 << 30):
                    client.rows("UPDATE n SET v = v + 1")
                    client.rows(ROWS.format("s", 20000 + turn, 20000 + turn))
                    expect_equal(client.rows("SELECT v, (SELECT count(*) FROM s) FROM n"), [[str(turn), str(20000 + turn)]])
                    if stop.wait(0.02):
                        return

        with (follower.connect() as bound, follower.connect() as writer, follower.connect() as sleeper,
              concurrent.futures.ThreadPoolExecutor() as pool):
            bound.rows("CREATE TEMP TABLE mine AS SELECT 5; LISTEN c; SET work_mem = '5MB'; PREPARE p AS TABLE mine")
            writer.rows("BEGIN; INSERT INTO t VALUES (0, 'open')")
            sleeper.rows("SELECT pg_advisory_lock(1)")
            leader_side = leader.connect()
            leader_side.rows("SELECT pg_advisory_lock(2)")
            waiting = pool.submit(sleeper.rows, "SELECT pg_advisory_lock(2), 'woken'")
            counting, wanted = pool.submit(count), rebases(follower) + 3
            try:
                wait_for(lambda: counting.done() or (rebases(follower) >= wanted and "set 1: rebased" in "".join(
                    node.text() for node in cluster.nodes)), "rebases")
            finally:
                stop.set()
                leader_side.close()
            counting.result()
            expect_equal(waiting.result(), [["", "woken"]])
            writer.rows("COMMIT")
            leader.rows("NOTIFY c")
            expect("A" in wire.kinds(bound.run("SELECT pg_sleep(0.2)")), "no notification")
            expect_equal(bound.rows("EXECUTE p") + bound.rows("SHOW work_mem"), [["5"], ["5MB"]])

            # A transaction on the follower itself puts the rebase off.
            wait_for(lambda: writer.rows("ROLLBACK; SET dbaspot.consistency = eventual; BEGIN ISOLATION LEVEL REPEATABLE READ;"
                                         "SELECT count(*) FROM t") == [["20001"]], "the commit")
            seen = follower.text().count("LOG:  rebased")
            leader.rows("DELETE FROM t WHERE k = 0; CHECKPOINT")
            time.sleep(3)
            expect_equal(writer.rows("SELECT count(*) FROM t; COMMIT"), [["20001"]])
            wait_for(lambda: follower.text().count("LOG:  rebased") > seen, "the rebase after the transaction")


def test_a_stopped_replica_keeps_its_objects_until_it_is_removed(program):
    with StoredCluster(program, size=1, flags=(*FORGETFUL, "--object-store-cache-size", "64kB")) as cluster:
        first = cluster.nodes[0]
        first.rows(TABLE.format("t", "") + ROWS.format("t", 1, 50000) + "CHECKPOINT")
        cluster.flags += ("--object-store-collect-interval", "0")  # so these two have no reason to rebase
        second, third = cluster.add(), cluster.add()
        cluster.settle()
        old = {path for path in cluster.store.glob("objects/*/*") if path.stat().st_size > 500000}
        third.stop()
        first.rows("VACUUM FULL t")
        first.rows("REINDEX TABLE t")
        first.rows("SELECT dbaspot_forget_history()")
        expect(old and all(path.exists() for path in old), "a held object is gone")
        await_rows(third.start(), "t", 50000)
        lead(cluster, third)
        third.rows("DROP TABLE t")
        second.stop()
        third.admin("remove", "2")
        third.rows("VACUUM (ERASE)")
        wait_for(lambda: third.rows("SELECT dbaspot_forget_history()") and not any(path.exists() for path in old), "the deletion")
        cluster.collect()


def test_erasure_reaches_every_cache_and_set(program):
    with StoredCluster(program) as cluster:
        leader = cluster.leader()
        secret = "ZqXv93hTkPw71LmB"
        for table, options in (("t", ""), ("s", "WITH (shard_key = 'k', shards = 3)")):
            leader.rows(TABLE.format(table, options) + ROWS.format(table, 1, 500) + f"INSERT INTO {table} VALUES (0, '{secret}')")
        leader.rows("CHECKPOINT")
        wait_for(lambda: any(cluster.store in path.parents for path in cluster.files_with(secret.encode())), "the upload")
        leader.rows("DELETE FROM t WHERE k = 0; DELETE FROM s WHERE k = 0")
        remaining = "SELECT kind FROM dbaspot.erasure WHERE NOT erased"
        leader.rows("SELECT dbaspot_create_branch('b')")
        with leader.connect() as reader, cluster.roles()[1].connect() as client:
            reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
            client.rows("UPDATE t SET v = v WHERE k = 1; SET lock_timeout = '1s'")
            client.rows("VACUUM (ERASE)")
            expect({"node", "history", "branch"} <= {kind for kind, in client.rows(remaining)}, "an unfinished erasure hides the store")
            reader.rows("COMMIT")
            began = client.value("SELECT clock_timestamp()")
            wait_for(lambda: ["node"] not in client.rows(f"UPDATE t SET v = v WHERE k = 1; COMMIT; {remaining}"), "the first erasure", 120)
            ended = client.value("SELECT clock_timestamp()")

            # Some of these lie between the checkpoints of two groups. Those that are not listed must be clean.
            client.rows(f"SELECT dbaspot_create_branch('at' || n, 'main', '{began}'::timestamptz + n / 30.0 * "
                        f"('{ended}'::timestamptz - '{began}')) FROM generate_series(1, 30) n; SELECT dbaspot_create_branch('after')")
            listed = [name for name, in client.rows("SELECT name FROM dbaspot.erasure WHERE kind = 'branch'")]
            expect("after" not in listed, "a later branch is listed")
            for name in listed:
                client.rows(f"SELECT dbaspot_drop_branch('{name}')")
            wait_for(lambda: client.rows("SELECT dbaspot_forget_history()") and client.rows(remaining) == [], "the collection")
            expect_equal(cluster.files_with(secret.encode()), [])
            client.rows("SELECT dbaspot_drop_branch(name) FROM dbaspot.branches WHERE name <> 'main'")
            client.rows("SET lock_timeout = '2min'")
            client.rows("VACUUM (ERASE)")  # its own node has to rebase meanwhile
        wait_for(lambda: leader.rows(remaining) == [["history"]], "the erasure on the nodes")
        wait_for(lambda: leader.rows("SELECT dbaspot_forget_history()") and leader.rows(remaining) == [], "the erasure in the store")
        expect_equal(cluster.files_with(secret.encode()), [])
        for node in cluster.nodes:
            await_rows(node, "t", 500)
            await_rows(node, "s", 500)


def test_a_branch_cuts_all_sets_at_one_time(program):
    total = "SELECT sum(balance), count(*), (SELECT count(*) FROM transfers) = sum(moves) / 2 FROM accounts"
    with StoredCluster(program) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows("CREATE TABLE accounts (k int PRIMARY KEY, balance int, moves int) WITH (shard_key = 'k', shards = 6);"
                    "INSERT INTO accounts SELECT g, 100, 0 FROM generate_series(1, 50) g; CREATE TABLE transfers (n int);"
                    + TABLE.format("s", "WITH (shard_key = 'k', shards = 3)"))
        leader.rows(ROWS.format("s", 1, 60000))
        leader.rows("VACUUM s")
        wait_for(lambda: len({path.parent for path in cluster.column_files()}) == 3, "the sets' checkpoints")
        stop = threading.Event()

        def transfer():
            with leader.connect() as client:
                for n in range(1 << 30):
                    client.rows(f"UPDATE accounts SET balance = balance - 1, moves = moves + 1 WHERE k = {n % 50 + 1};"
                                f"UPDATE accounts SET balance = balance + 1, moves = moves + 1 WHERE k = {n * 7 % 47 + 1};"
                                f"INSERT INTO transfers VALUES ({n})")
                    if stop.is_set():
                        return

        with concurrent.futures.ThreadPoolExecutor() as pool:
            moving = pool.submit(transfer)
            try:
                follower.rows(ROWS.format("s", 60001, 60001))
                follower.rows("SELECT dbaspot_create_branch('merged')")
                cluster.succeed("branch", "create", "spread", "--object-store", cluster.store)
                exported = cluster.new(member=False)
                cluster.succeed("restore", "--object-store", cluster.store, "--data", exported.data)
            finally:
                stop.set()
            moving.result()
        cluster.succeed("check", exported.data)
        for node in cluster.nodes:
            node.kill()
        cluster.nodes.clear()
        files = cluster.column_files()
        spread = cluster.add("--branch", "spread")
        expect_equal(spread.rows("BEGIN ISOLATION LEVEL REPEATABLE READ;" + SUMMARY.format("s")), [["60001", "7"]])  # it waits for the sets
        cluster.await_health()
        expect_equal(cluster.column_files(), files)
        for node in (exported.launch().ready(), cluster.serve_alone("--branch", "merged"), spread, cluster.serve_alone("--force")):
            expect_equal(node.rows(total), [["5000", "50", "t"]])
            expect_equal(node.rows(SUMMARY.format("s")), [["60001", "7"]])
            node.rows(ROWS.format("s", 60002, 60002))

        # It outlives its parent, grows, and can be branched in turn.
        for node in cluster.made:
            if node.is_running() and node is not spread:
                node.stop()
        cluster.succeed("branch", "drop", "main", "--object-store", cluster.store)
        spread.rows("SELECT dbaspot_forget_history()")
        second = cluster.add("--branch", "spread")
        expect_equal(second.rows(SUMMARY.format("s")), [["60002", "7"]])
        second.rows("SELECT dbaspot_create_branch('third')")
        expect_equal(cluster.serve_alone("--branch", "third").rows(SUMMARY.format("s")), [["60002", "7"]])
        cluster.collect()


def test_statements_wait_for_the_sets_of_a_branch(program):
    """Founding a set takes longer than this cluster_timeout."""
    with StoredCluster(program, size=1) as cluster:
        node = cluster.leader()
        node.rows(TABLE.format("s", "WITH (shard_key = 'k', shards = 6)"))
        node.rows(ROWS.format("s", 1, 100))
        node.rows("SELECT dbaspot_create_branch('spread')")
        node.kill()
        cluster.nodes.clear()
        cluster.add("--branch", "spread", "--cluster-timeout", "100ms")
        spread = cluster.leader()  # the node answers before it leads, and that timeout also limits the wait for a leader
        expect_equal(spread.rows(SUMMARY.format("s")), [["100", "7"]])


def test_shards_move_by_the_names_of_their_files(program):
    summary = "SELECT count(*), sum(k), count(*) FILTER (WHERE v = md5(k::text)) FROM s"
    wanted = [["59999", str(60000 * 60001 // 2 - 9), "59998"]]
    with StoredCluster(program, size=2, flags=(*FORGETFUL, "--object-store-cache-size", "64kB")) as cluster:
        leader, flags = cluster.leader(), cluster.flags
        cluster.flags += ("--object-store-collect-interval", "0")  # so it has no reason to rebase
        stopped = cluster.add()
        cluster.flags = flags
        cluster.settle()
        leader.rows("CREATE TABLE s (k int PRIMARY KEY, v text) WITH (shard_key = 'k', shards = 3, replicas = 1);"
                    "CREATE TABLE other (k int) WITH (shard_key = 'k', replicas = 3)")
        cluster.await_shards()
        cluster.await_health()
        leader.rows(ROWS.format("s", 1, 60000))
        leader.rows("VACUUM s")
        leader.rows("UPDATE s SET v = 'new' WHERE k = 8; DELETE FROM s WHERE k = 9")
        wait_for(lambda: len({path.parent for path in cluster.column_files()}) == 3, "the uploads")
        sources = {path.parent for path in cluster.column_files()}
        with cluster.stopped_at(cluster.nodes, "commit-received", lambda: leader.rows("ALTER TABLE s SET (replicas = 3)")):
            time.sleep(1.2)  # the first file misses its commit window, which this read closes
            leader.rows("CREATE TABLE later (); COMMIT; SELECT count(*) FROM other")
        cluster.await_shards("min(cardinality(replicas)) = 3")
        expect_equal(cluster.rows(summary), wanted)
        leader.rows("SELECT dbaspot_create_branch('moved'), dbaspot_forget_history()")
        expect_equal({path.parent for path in cluster.column_files()}, sources)
        files = {max(path for path in cluster.column_files() if path.parent == source) for source in sources}
        expect_equal(list(stopped.data.glob("sets/[4-6]/ros/*.parquet")), [])
        branch = cluster.serve_alone("--branch", "moved")
        expect_equal(branch.rows(summary), wanted)
        branch.stop()

        # Only the stopped node needs the files now.
        stopped.stop()
        leader.rows("SELECT dbaspot_drop_branch('moved')")
        cluster.rows("UPDATE s SET v = v")
        cluster.rows("VACUUM s")
        for _ in range(3):
            leader.rows("SELECT dbaspot_forget_history()")
        expect(files <= cluster.column_files(), "a borrowed object is gone")
        stopped.start().ready()
        wait_for(lambda: stopped.local(summary) == wanted, "the stopped node's replicas")
        cluster.rows("DROP TABLE IF EXISTS s")  # a set that changed its leader may not have compacted
        wait_for(lambda: leader.rows("SELECT dbaspot_forget_history()") and not any(path.exists() for path in files), "the deletion")


def test_a_lost_set_is_repaired_from_the_store(program):
    with StoredCluster(program, flags=("--cluster-election-timeout", "2s", "--cluster-replace-after", "2s")) as cluster:
        leader = cluster.leader()
        leader.rows(TABLE.format("s", "WITH (shard_key = 'k', shards = 3, replicas = 1)") + ROWS.format("s", 1, 3000))
        cluster.await_shards("count(DISTINCT leader) = 3")
        leader.rows("SELECT dbaspot_create_branch('uploaded')")
        lost = cluster.roles()[1]
        lost.kill()
        shutil.rmtree(lost.data)
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.sets WHERE state = 'unavailable'") == "1", "the loss")
        expect("from the object store" in cluster.succeed("cluster", "repair", leader.url, "--force"), "another source")
        expect_equal(cluster.rows(SUMMARY.format("s")), [["3000", "7"]])
        leader.rows(ROWS.format("s", 3001, 3100) + "COMMIT; SELECT dbaspot_create_branch('repaired')")
        await_rows(cluster.serve_alone("--branch", "repaired"), "s", 3100)


def test_a_set_in_a_region_stays_out_of_the_store(program):
    with StoredCluster(program, size=1, flags=("--region", "eu")) as cluster:
        node = cluster.nodes[0]
        node.rows(TABLE.format("s", "WITH (regions = 'eu')") + "INSERT INTO s VALUES (1, 'ZqXv93hTkPw71LmB')")
        with node.connect() as client:
            expect_error(client, "SELECT dbaspot_create_branch('b')", "55000")
        node.rows("CHECKPOINT")
        found = cluster.files_with(b"ZqXv93hTkPw71LmB")
        expect(found and not any(cluster.store in path.parents for path in found), f"the row is in {found}")

        node.rows(TABLE.format("t", "") + TABLE.format("u", "WITH (shards = 2)") + ROWS.format("t", 1, 10) + ROWS.format("u", 1, 10))
        restored = cluster.new(member=False)
        restore = ("restore", "--object-store", cluster.store, "--data", restored.data)
        expect("--stale-sets" in cluster.run(*restore).stderr, "a restore without the set is not refused with advice")
        result = cluster.run(*restore, "--stale-sets", "1")
        expect(result.returncode == 0 and "public.s" in result.stderr and "public.u" not in result.stderr, result.stderr)
        expect_equal(restored.launch("--region", "eu").ready().rows("TABLE s"), [])
        for table in "tu":
            await_rows(restored, table, 10)


def test_a_running_cluster_moves_in_and_a_survivor_takes_over(program):
    cluster = StoredCluster(program)
    flags, cluster.flags = cluster.flags, cluster.flags[:-2]
    with cluster:
        cluster.leader().rows(TABLE.format("t", "") + TABLE.format("s", "WITH (shard_key = 'k', shards = 3)"))
        cluster.leader().rows(ROWS.format("t", 1, 20000) + ROWS.format("s", 1, 20000))
        cluster.await_logs()
        cluster.flags = flags
        for node in reversed(cluster.roles()):
            node.stop()
            node.start().ready()
            cluster.await_health()
        wait_for(lambda: all(sum(path.match("bucket/state") for path in wire.list_files(node.data)) == 7 for node in cluster.nodes),
                 "the move", 120)
        leader, survivor, third = cluster.roles()
        survivor.stop()  # so the store has commits that it lacks
        cluster.rows(ROWS.format("t", 20001, 20005).replace(";", " ON CONFLICT DO NOTHING"))
        cluster.rows(ROWS.format("s", 20001, 20005).replace(";", " ON CONFLICT DO NOTHING"))
        leader.rows("SELECT dbaspot_create_branch('uploaded')")
        leader.kill()
        third.kill()
        cluster.succeed("cluster", "recover", "--data", survivor.data, "--force")
        survivor.launch().ready()
        survivor.rows("SELECT dbaspot_drop_branch('uploaded'), dbaspot_forget_history()")
        survivor.stop()
        heir = cluster.serve_alone()
        for table in "ts":
            await_rows(heir, table, 20005)


def test_a_founder_gets_the_commits_that_only_the_store_has(program):
    with StoredCluster(program, size=0) as cluster:
        node = cluster.new().launch("--object-store", cluster.store, "--autovacuum=off").ready()
        node.rows(TABLE.format("t", "") + ROWS.format("t", 1, 10))
        node.pause()
        shutil.copytree(node.data / "log", node.disk / "earlier")
        node.process.send_signal(signal.SIGCONT)
        node.rows(ROWS.format("t", 11, 15))
        node.kill()
        shutil.rmtree(node.data / "log")
        (node.disk / "earlier").rename(node.data / "log")
        node.start().ready()
        await_rows(cluster.add(), "t", 15)


def test_an_encrypted_cluster_rotates_and_fails_over(program):
    cluster = StoredCluster(program, flags=FORGETFUL)
    key = ("--encryption-key-file", cluster.secret("key"))
    cluster.flags += key
    with cluster:
        leader, second, third = cluster.roles()
        for table, options in (("t", ""), ("s", "WITH (shard_key = 'k', shards = 3)")):
            leader.rows(TABLE.format(table, options) + ROWS.format(table, 1, 5000) + f"INSERT INTO {table} VALUES (0, 'ZqXv93hTkPw71LmB')")
        for node in (third, leader):
            node.rows("SELECT dbaspot_rotate_data_key()")
        cluster.await_logs()
        seen = second.text().count("LOG:  rebased")
        leader.rows("DELETE FROM t WHERE k = 5000; CHECKPOINT")
        wait_for(lambda: second.text().count("LOG:  rebased") > seen, "a rebase")
        leader.kill()
        cluster.rows("DELETE FROM s WHERE k = 5000")
        cluster.leader().rows("SELECT dbaspot_create_branch('b')")
        for node in (second, third, leader.start(), cluster.serve_alone("--branch", "b", *key)):
            for table in "ts":
                await_rows(node, table, 5000)
        expect_equal(cluster.files_with(b"ZqXv93hTkPw71LmB"), [])


def test_an_old_master_key_is_needless_once_all_nodes_have_rotated(program):
    cluster = StoredCluster(program, size=2, flags=("--object-store-checkpoint-interval", "1h"))
    old, new, keys = cluster.secret("old"), cluster.secret("new"), pathlib.Path(cluster.secret("keys"))
    keys.write_text(f"file:{old}\n")
    key = ("--encryption-key", f"list:{keys}")
    cluster.flags += key
    with cluster:
        leader, follower = cluster.roles()
        leader.rows(TABLE.format("s", "WITH (shard_key = 'k', shards = 2)") + ROWS.format("s", 1, 100))
        cluster.await_health()
        keys.write_text(f"file:{new}\nfile:{old}\n")
        follower.rows("SELECT dbaspot_rotate_master_key()")
        leader.rows("VACUUM (ERASE)")  # the follower rebases on a checkpoint with the old key
        # A slow follower may need one more checkpoint to trim its log, and the next is an hour away.
        wait_for(lambda: not leader.rows("CHECKPOINT; SELECT FROM dbaspot.erasure WHERE kind = 'node' AND NOT erased"), "the rebases")
        leader.rows("SELECT dbaspot_rotate_master_key()")
        keys.write_text(f"file:{new}\n")
        leader.rows(ROWS.format("s", 101, 101) + "COMMIT; SELECT dbaspot_create_branch('b')")
        follower.stop()
        for node in (follower.start(), cluster.serve_alone("--branch", "b", *key)):
            await_rows(node, "s", 101)


def test_a_leader_finishes_an_erasure_beside_writes(program):
    with StoredCluster(program, size=1, flags=("--object-store-checkpoint-interval", "1h")) as cluster:
        node = cluster.nodes[0]
        node.rows("CREATE TABLE t (k int)")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            erasing = pool.submit(node.rows, "VACUUM (ERASE)")
            while not erasing.done():
                node.rows("INSERT INTO t VALUES (1)")
            erasing.result()
        wait_for(lambda: node.rows("SELECT erased FROM dbaspot.erasure WHERE kind = 'node'") == [["t"]], "the erasure")


def test_published_tables_stay_unsharded(program):
    with StoredCluster(program, size=1) as cluster, cluster.leader().connect() as client:
        client.rows("CREATE TABLE i (k int PRIMARY KEY) WITH (iceberg = true); CREATE TABLE p (k int) PARTITION BY LIST (k);"
                    "CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); ALTER TABLE p SET (iceberg = true);"
                    "CREATE TABLE s (k int) WITH (shard_key = 'k'); CREATE TABLE z (k int PRIMARY KEY)")
        for text in ("ALTER TABLE i SET (shards = 2)", "ALTER TABLE p1 SET (shards = 2)", "ALTER TABLE s SET (iceberg = true)",
                     "CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2) WITH (shard_key = 'k')",
                     "ALTER TABLE p ATTACH PARTITION s FOR VALUES IN (2)"):
            expect_error(client, text, "42809")
        client.rows("ALTER DATABASE postgres SET dbaspot.placement = auto")
        client.rows("CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2)")
        names = "SELECT string_agg(DISTINCT table_name::text, ' ') FROM dbaspot.shards"
        wait_for(lambda: client.value(names) == "s z", "the placement of the other table")
        client.rows("ALTER TABLE i RESET (iceberg)")
        wait_for(lambda: client.value(names) == "i s z", "the placement of a table that is no longer published")


def test_an_owner_copies_a_database_without_its_publications(program):
    with StoredCluster(program, size=0) as cluster:
        node = cluster.serve_alone()
        node.rows("CREATE ROLE app LOGIN CREATEDB")
        node.rows("CREATE DATABASE source OWNER app")
        node.rows("CREATE TABLE i WITH (iceberg = true, compression = 'lz4') AS SELECT 5;"
                  "CREATE MATERIALIZED VIEW m AS TABLE i WITH NO DATA", database="source")
        node.rows("CREATE DATABASE copy TEMPLATE source", user="app")
        expect_equal(node.rows("SELECT (TABLE i), reloptions FROM pg_class WHERE relname = 'i'", database="copy"), [["5", "{compression=lz4}"]])
        node.stop()
        cluster.succeed("check", node.data)


def test_metering_shows_the_last_sizes(program):
    """Each start of a node has a record of its own. Until it has collected, the sizes of the history are those of earlier ones."""
    last = "SELECT {} FROM dbaspot.metering WHERE tenant IS NULL AND history_bytes IS NOT NULL ORDER BY day DESC LIMIT 1"
    with StoredCluster(program, size=1) as cluster:
        node = cluster.leader()
        node.rows(TABLE.format("t", "") + ROWS.format("t", 1, 5000) + "CHECKPOINT")
        wait_for(lambda: node.rows("SELECT max(stored_bytes) > 80000 FROM dbaspot.metering") == [["t"]], "the size of 5,000 hashes")
        for turn in range(1, 5):
            node.rows(ROWS.format("t", 5000 * turn + 1, 5000 * turn + 100) + "CHECKPOINT")
            node.rows("SELECT dbaspot_collect_objects()")
            collected = node.rows(last.format("history_bytes, unshared_bytes"))
            node.stop()
            node.start().ready()
            expect_equal(node.rows(last.format("history_bytes, unshared_bytes")), collected)


def test_metering_survives_rebases_and_dropped_tenants(program):
    once = "SELECT sum(sent_bytes) BETWEEN 1000000 AND 1900000 FROM dbaspot.metering WHERE tenant {}"
    with StoredCluster(program) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN")
        leader.rows("CREATE DATABASE acme OWNER acme")
        wait_for(lambda: follower.local("SELECT 1 FROM pg_database WHERE datname = 'acme'"), "the tenant's database")
        follower.rows("SELECT repeat('x', 1000000)", user="acme", database="acme", options="-c dbaspot.consistency=eventual")
        before = rebases(follower)
        leader.rows("VACUUM (ERASE)")
        wait_for(lambda: rebases(follower) > before, "the rebase")
        for whose in ("= 'acme'", "IS NULL"):
            wait_for(lambda whose=whose: follower.local(once.format(whose)) == [["t"]], f"the bytes of tenant {whose}")
        leader.rows("DROP DATABASE acme")
        leader.rows("DROP ROLE acme")
        cluster.settle()
        follower.stop()
        expect_equal(cluster.leader().rows(once.format("IS NOT NULL")), [["t"]])


def test_a_cluster_outlasts_its_store(program):
    with StoredCluster(program, flags=("--cluster-election-timeout", "2s")) as cluster:
        leader = cluster.leader()
        leader.rows(TABLE.format("t", "") + ROWS.format("t", 1, 1000) + "CHECKPOINT")
        away = cluster.store.rename(cluster.directory / "away")
        leader.rows(ROWS.format("t", 1001, 2000))
        leader.kill()
        heir = cluster.leader()
        heir.rows(ROWS.format("t", 2001, 3000))
        wait_for(lambda: any("cannot upload" in message for _, message in heir.problems()), "the report")
        await_rows(leader.start(), "t", 3000)
        joiner = cluster.new().start()
        away.rename(cluster.store)
        await_rows(joiner, "t", 3000)
        cluster.await_health()
        heir.rows("SELECT dbaspot_create_branch('b')")
        await_rows(cluster.serve_alone("--branch", "b"), "t", 3000)


def test_a_follower_reads_the_row_objects_of_its_leader(program):
    def local_look_up(node, count):
        for key in large_items.chance.sample(range(1, large_items.ROWS), count):
            expect_equal(node.local(f"SELECT name, note FROM item WHERE id = {key}"), [[large_items.md5(key), large_items.md5(-key)]])

    def figure(node, query):
        return int(node.local(query)[0][0])

    lacking = "SELECT count(*) FROM dbaspot.files WHERE row_file_bytes = 0 AND rows > 1000"
    with StoredCluster(program, flags=(*large_items.CACHED, "64MB", "--row-group-rows", "1000", "--row-file-limit", "2MB")) as cluster:
        leader, second, _ = cluster.roles()
        leader.rows(large_items.ITEMS)
        leader.rows("VACUUM")
        wait_for(lambda: local_look_up(leader, 50) or not figure(leader, lacking), "the leader's row files")
        leader.rows("DELETE FROM item WHERE id = 0")
        before = rebases(second)
        leader.rows("VACUUM (ERASE)")
        wait_for(lambda: rebases(second) > before, "a rebase")
        for node in second, cluster.add():
            wait_for(lambda node=node: node.local("SELECT count(*) FROM item") == [[str(large_items.ROWS - 1)]], "the rows")
            local_look_up(node, 200)
            expect_equal([figure(node, lacking), figure(node, "SELECT page_reads FROM dbaspot.storage")], [0, 0])
        cluster.collect()


if __name__ == "__main__":
    wire.main()
