#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Shards follow nodes that join, drain and die, and tables are sharded as they grow, all beside
writers that must never fail.

    tests/shard/balance_test.py PROGRAM [TEST...]"""

import contextlib
import os
import random
import threading

from sharded import BACKGROUND, STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

ROWS = 2000
FILL = f"INSERT INTO t SELECT g, 0, g FROM generate_series(1, {ROWS}) g"


@contextlib.contextmanager
def writing(cluster):
    """Increments rows of t meanwhile; in the end the table and its index must have every increment."""
    stop = threading.Event()

    def work(seed):
        chance, count = random.Random(seed), 0
        with cluster.nodes[seed].connect() as client:
            while not stop.wait(0.005):
                client.rows(f"UPDATE t SET v = v + 1, u = u + {ROWS} WHERE k = {chance.randrange(1, 200)}")
                count += 1
        return count

    before = int(cluster.value("SELECT sum(v) FROM t"))
    workers = [BACKGROUND.submit(work, seed) for seed in range(2)]
    try:
        yield
    finally:
        stop.set()
    total = before + sum(worker.result() for worker in workers)
    expect_equal(cluster.rows("SELECT count(*), sum(v) FROM t"), [[str(ROWS), str(total)]])
    cluster.leader().rows("REINDEX TABLE t")


def test_shards_follow_the_nodes(program):
    with ShardedCluster(program, flags=("--cluster-election-timeout", "3s", "--cluster-replace-after", "3s")) as cluster:
        cluster.rows(f"CREATE TABLE t (k int PRIMARY KEY, v int, u int UNIQUE) WITH (replicas = 3); {FILL}")
        places = "SELECT shard, set_id FROM dbaspot.shards"
        before = cluster.rows(places)
        with cluster.leader().connect() as old, writing(cluster):
            old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ")
            seen = old.rows("SELECT count(*), sum(v) FROM t")
            cluster.rows("SELECT dbaspot_rebalance_pause()")
            fourth = cluster.add()
            wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.shards WHERE state = 'paused'") == "3", "the plan")
            expect_equal(cluster.rows(places), before)
            cluster.rows("SELECT dbaspot_rebalance_resume()")
            cluster.await_shards("count(DISTINCT leader) = 4 AND count(*) FILTER (WHERE 4 = ANY (replicas)) = 9")
            expect_equal(sum(row not in before for row in cluster.rows(places)), 3)
            expect_equal(old.rows("SELECT count(*), sum(v) FROM t"), seen)
            expect_error(old, "UPDATE t SET v = v WHERE k > 200", "40001")
        fourth.kill()
        cluster.await_shards("bool_and(replicas <@ '{1,2,3}' AND cardinality(replicas) = 3)")
        expect_equal(cluster.value("SELECT count(*) FROM t"), str(ROWS))


def test_single_copies_leave_a_draining_node(program):
    with ShardedCluster(program, size=0, flags=STEADY) as cluster:
        nodes = [cluster.add(*flags) for flags in (("--node-role", "coordinator"), ("--region", "eu"), ("--region", "us"))]
        cluster.settle()
        cluster.rows(f"CREATE TABLE t (k int PRIMARY KEY, v int, u int UNIQUE) WITH (replicas = 1); {FILL};"
                     "CREATE TABLE pinned (name text UNIQUE) WITH (regions = 'eu', compression = 'none');"
                     "INSERT INTO pinned SELECT 'stays in the ' || 'union ' || g FROM generate_series(1, 99) g; ANALYZE")
        stamps = "SELECT DISTINCT xmin::text FROM t WHERE k >= 200"  # rows that only move
        before = cluster.rows(stamps)
        with nodes[0].connect() as client, writing(cluster):
            expect_error(client, "SELECT dbaspot_cluster_remove(3)", "55000")
            client.rows("SELECT dbaspot_cluster_drain(3)")
            cluster.await_shards("bool_and(replicas = '{2}')")
        expect_equal(cluster.rows(stamps), before)
        wait_for(lambda: not any((nodes[2].data / "sets").iterdir()), "the deletion of the replica")
        expect(not (nodes[0].data / "sets").exists(), "a coordinator stores shards")
        cluster.stop()
        expect_equal([any(b"stays in the union" in path.read_bytes() for path in node.data.rglob("*") if path.is_file())
                      for node in nodes], [False, True, False])


def test_a_growing_table_is_sharded(program):
    with ShardedCluster(program, flags=(*STEADY, "--auto-shard-size", "50kB")) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v int, u int UNIQUE); CREATE TABLE small AS SELECT 1;"
                    "CREATE TABLE kept WITH (reference) AS SELECT generate_series(1, 9000);"
                    "CREATE TABLE child (k int REFERENCES t)")
        with cluster.stopped_at(leader, "table-copied", lambda: leader.rows(FILL)):
            leader.rows("UPDATE t SET v = 1 WHERE k > 1000; INSERT INTO child VALUES (5)")
            old = leader.connect()
            old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        with old, writing(cluster):
            cluster.await_shards("count(*) = 12 AND bool_and(table_name = 't')")
            expect_equal(old.value("SELECT sum(v) FROM t"), "1000")
            expect_error(old, "UPDATE t SET v = 2 WHERE k = 1001", "40001")
            expect_error(old, "ROLLBACK; DELETE FROM t WHERE k = 5", "23503")
        expect_equal(cluster.value("SELECT sum(v) FROM t WHERE k > 1000"), "1000")


def test_keys_and_indexes_change_online(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v int, u int UNIQUE) WITH (shards = 3);"
                    f"CREATE TABLE child (k int REFERENCES t); {FILL}")
        more = ("ALTER TABLE t SET (shard_key = 'u')", "ALTER TABLE t ALTER u TYPE bigint",
                "ALTER TABLE t SET (shard_key = 'k')", "ALTER TABLE t RESET (shard_key, shards)")
        for text in ("CREATE UNIQUE INDEX CONCURRENTLY ON t (v, u)", *(more if os.environ.get("SOAK") else ()),
                     "ALTER TABLE t SET (shard_key = 'v', shards = 2)"):
            with leader.connect() as blocker, leader.connect() as changer, writing(cluster):
                changer.socket.settimeout(240)
                blocker.rows("BEGIN; UPDATE t SET k = -k WHERE abs(k) > 1900")
                change = BACKGROUND.submit(changer.rows, text)
                wait_for(lambda c=change: c.done() or cluster.rows("SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 't'::regclass"),
                         "the end of the copy", 240)
                leader.rows("UPDATE t SET u = -u WHERE k > 1800 AND k <= 1900")  # it would queue behind an offline change
                blocker.rows("COMMIT")
                change.result()
        with leader.connect() as client:
            expect_error(client, "CREATE UNIQUE INDEX CONCURRENTLY ON t (v)", "23505")
            expect_error(client, "INSERT INTO t VALUES (1, -1, -1)", "23505")
            expect_error(client, "INSERT INTO child VALUES (0)", "23503")
        expect_equal(cluster.value("SELECT count(*) FROM t WHERE k > 200 AND u = k AND v = 0"), str(ROWS - 200))
        cluster.await_shards("count(*) = 2")


def test_large_shards_are_split(program):
    with ShardedCluster(program, size=1, flags=(*STEADY, "--shard-split-size", "100kB")) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, pad text) WITH (replicas = 1);"
                     "CREATE TABLE beside (k int PRIMARY KEY) WITH (colocate_with = 't');"
                     "CREATE TABLE fixed (k int PRIMARY KEY) WITH (replicas = 1, shards = 2);"
                     "INSERT INTO t SELECT g, repeat(md5(g::text), 50) FROM generate_series(1, 1000) g;"
                     "INSERT INTO beside SELECT k FROM t")
        cluster.await_shards("count(*) = 24 + 24 + 2")
        cluster.restart(cluster.nodes[0])
        cluster.await_shards("count(*) = 24 + 24 + 2")
        expect_equal(cluster.value("SELECT count(*) FROM t JOIN beside USING (k)"), "1000")


def test_tpcc_stays_consistent(program):
    with ShardedCluster(program, flags=("--cluster-election-timeout", "3s")) as cluster:
        def tpcc(*flags):
            return cluster.run("workload", "tpcc", "--quiet", *flags)

        nodes = cluster.roles()
        loaded = tpcc("--load", nodes[1].url, "--warehouses", "4", "--shrink", "100", "--sharded", "3")
        expect(loaded.returncode == 0, loaded.stderr)

        def await_orders():
            goal = int(cluster.value("SELECT sum(d_next_o_id) FROM district")) + 20
            wait_for(lambda: running.done() or int(cluster.value("SELECT sum(d_next_o_id) FROM district")) > goal, "orders")
            expect(not running.done(), running.done() and running.result().stderr)

        running = BACKGROUND.submit(tpcc, "--run", nodes[0].url, "--nodes", " ".join(node.url for node in nodes),
                                    "--terminals", "3", "--seconds", "280")
        await_orders()
        cluster.rows("ALTER TABLE district SET (shards = 3)")
        cluster.await_shards("count(*) FILTER (WHERE table_name = 'district') = 3")
        await_orders()
        for node in nodes:
            node.kill()
        running.result()
        for node in nodes:
            node.start()
        cluster.await_shards()
        checked = tpcc("--check", nodes[2].url)
        expect(checked.returncode == 0, checked.stdout + checked.stderr)


if __name__ == "__main__":
    wire.main()
