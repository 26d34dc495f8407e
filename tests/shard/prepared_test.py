#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""PREPARE TRANSACTION on sharded tables, through moves and the loss of nodes.

    tests/shard/prepared_test.py PROGRAM [TEST...]"""

from sharded import ShardedCluster, begin_locally, expect, expect_equal, expect_error, wait_for, wire

FLAGS = ("--cluster-election-timeout", "2s")
STATE = "SELECT sum(v), (SELECT count(*) FROM keyless), (SELECT count(*) FROM plain) FROM t WHERE k <= 20"
OTHERS = "UPDATE t SET v = v + 1 WHERE k > 20"


def create(cluster):
    cluster.leader().rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 6); INSERT INTO t SELECT generate_series(1, 40), 0;"
                          "CREATE TABLE keyless (v int) WITH (shards = 3); CREATE TABLE plain ()")
    cluster.await_shards()


def prepare(node, name, level="READ COMMITTED"):
    node.rows(f"BEGIN ISOLATION LEVEL {level}; UPDATE t SET v = v + 1 WHERE k <= 20; INSERT INTO keyless SELECT generate_series(1, 10);"
              f"INSERT INTO plain DEFAULT VALUES; SELECT FROM t WHERE k = 50; PREPARE TRANSACTION '{name}'")


def expect_locked(node):
    with node.connect() as client:
        expect_equal(client.value("SELECT count(*) FROM (SELECT FROM t FOR UPDATE SKIP LOCKED) free"), "20")


def test_it_delays_only_its_own_rows(program):
    with ShardedCluster(program, flags=("--cluster-election-timeout", "5s")) as cluster:
        create(cluster)
        leader, follower, other = cluster.roles()
        with follower.connect() as client:
            begin_locally(follower, client, "t")
            client.rows("UPDATE t SET v = 7 WHERE k <= 20; PREPARE TRANSACTION 'undone'")
            for node in cluster.nodes:
                node.rows(OTHERS)
                expect_locked(node)
            expect_error(client, "SET lock_timeout = 100; UPDATE t SET v = 1 WHERE k = 1", "55P03")
            for node in cluster.nodes:
                with node.connect() as fresh:
                    expect_error(fresh, "DO $$BEGIN SET lock_timeout = 100; UPDATE t SET v = 1 WHERE k = 1; END$$", "55P03")
            expect_error(client, "BEGIN; UPDATE t SET v = 1 WHERE k = 40; PREPARE TRANSACTION 'undone'", "42710")
            client.rows("RESET lock_timeout; UPDATE t SET v = 1 WHERE k = 40")
        other.rows("ROLLBACK PREPARED 'undone'")
        leader.rows("SELECT FROM t FOR UPDATE NOWAIT")

        prepare(follower, "moved")
        leader.rows("CREATE TABLE large (k int PRIMARY KEY, v text) WITH (shards = 1)")
        leader.rows("BEGIN; INSERT INTO large SELECT g, repeat(g::text, 200) FROM generate_series(1, 10000) g; PREPARE TRANSACTION 'large'")
        leader.rows("BEGIN; CREATE TABLE new (k int PRIMARY KEY) WITH (shards = 2); INSERT INTO new VALUES (1), (2); PREPARE TRANSACTION 'new'")
        leader.rows(OTHERS)
        expect_equal(other.rows(STATE), [["0", "0", "0"]])
        for name in ("large", "moved", "new"):
            other.rows(f"COMMIT PREPARED '{name}'")
        for node in cluster.nodes:
            expect_equal(node.rows(f"{STATE}; SELECT count(*), sum(length(v)) FROM large; SELECT sum(k) FROM new"),
                         [["20", "10", "1"], ["10000", "7778800"], ["3"]])


def test_it_outlasts_leaders(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        create(cluster)
        prepare(cluster.leader(), "kept", "SERIALIZABLE")
        cluster.stop()
        for node in cluster.nodes:
            node.start()
        cluster.await_shards()
        cluster.rows(OTHERS.replace("v + 1", "1"))
        expect_locked(cluster.leader())
        with cluster.leader().connect() as client:
            client.rows("INSERT INTO keyless SELECT generate_series(1, 10)")  # under row ids that it has not used
            expect_error(client, "BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t VALUES (50); COMMIT", "40001")

        # Before its record is logged the transaction stays prepared, and afterwards it has committed.
        for failpoint, state in (("all-resumed", ["0", "10", "0"]), ("decision-logged", ["20", "20", "1"])):
            leader, follower, _ = cluster.roles()
            with follower.connect() as client, cluster.stopped_at(leader, failpoint, lambda: client.run("COMMIT PREPARED 'kept'")) as outcome:
                leader.kill()
                expect_equal(wire.error_of(outcome.result()), "08007")
            expect_equal(cluster.rows(STATE), [state])
            cluster.rows(OTHERS.replace("v + 1", "2"))
            leader.start().ready()
            cluster.settle(lag=50)
            cluster.await_shards()

        prepare(cluster.leader(), "dropped")
        leader, follower, _ = cluster.roles()
        follower.kill()
        leader.rows("ROLLBACK PREPARED 'dropped'")
        with leader.connect() as client:
            wait_for(lambda: wire.error_of(client.run("SELECT FROM t FOR UPDATE NOWAIT")) is None, "the locks to go")
        expect_equal(cluster.rows(STATE), [["20", "20", "1"]])
        expect(not cluster.rows("TABLE pg_prepared_xacts"), "a transaction is left")


if __name__ == "__main__":
    wire.main()
