#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions that followers coordinate: what they see, their locks against DDL, and moving to the leader.

    tests/shard/delegation_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import signal
import time

from sharded import BACKGROUND, STEADY, ShardedCluster, ShardedServer, begin_locally, expect, expect_equal, expect_error, wait_for, wire

ROWS = 30


@contextlib.contextmanager
def sessions(server, table):
    """A new table, and clients of the leader and of both followers; `begin` starts a transaction on a follower."""
    nodes = server.cluster.roles()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(node.connect()) for node in nodes]
        clients[0].rows(f"CREATE TABLE {table} (k int PRIMARY KEY, v int) WITH (shards = 3);"
                        f"INSERT INTO {table} SELECT generate_series(1, {ROWS}), 0")
        for node, client in zip(nodes, clients, strict=True):
            client.node = node.id()
            client.begin = lambda n=node, c=client: begin_locally(n, c, table)
        yield clients


def blocked(watcher, client, text, by):
    waiting = BACKGROUND.submit(client.run, text)
    wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({client.pid})") == f"{{{by.pid}}}", f"the wait of {text}")
    return waiting


def test_every_node_sees_acknowledged_commits(server):
    with sessions(server, "seen") as clients:
        for client in clients[1:]:
            client.begin()
            client.rows("COMMIT")
        values = dict.fromkeys(range(1, ROWS + 1), 0)
        for turn, (writer, reader) in enumerate(list(itertools.permutations(clients, 2)) * 8, 1):
            key, other = turn % ROWS + 1, turn * 7 % ROWS + 1
            keys = {key, other} if turn % 5 == 0 else {key}
            writer.rows(";".join(f"UPDATE seen SET v = {turn} WHERE k = {k}" for k in keys))
            values.update(dict.fromkeys(keys, turn))
            text, wanted = [(f"SELECT v FROM seen WHERE k = {key}", turn),
                            (f"SELECT (SELECT v FROM seen WHERE k = {other}) + (SELECT v FROM seen WHERE k = {key})",
                             turn + values[other]),
                            ("SELECT sum(v) FROM seen", sum(values.values()))][turn // 6 % 3]
            expect_equal(reader.value(text), str(wanted))


def test_a_follower_identifies_the_newest_objects(server):
    with sessions(server, "identified") as (leader, follower, _):
        for _ in range(10):
            follower.begin()
            large = leader.value("SELECT lo_create(0)")
            expect_equal(follower.value(f"SELECT (pg_identify_object(2613, {large}, 0)).identity"), large)
            follower.rows(f"SELECT lo_unlink({large}); COPY pg_tablespace TO STDOUT; COMMIT")


def test_a_delegation_ends_although_the_boot_clock_stands_still(server):
    """Two of the sets do not need the paused leader, so only the end of the delegation keeps the follower from answering."""
    with ShardedCluster(server.cluster.program, size=0, flags=STEADY) as cluster:
        for _ in range(3):
            cluster.new().with_own_clock().start().ready()
        cluster.settle()
        leader, follower, _ = cluster.roles()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 3, replicas = 1); INSERT INTO t SELECT generate_series(1, 30), 0")
        cluster.await_shards("count(DISTINCT leader) = 3")
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(follower.connect()) for _ in range(8)]
            for client in clients:
                begin_locally(follower, client, "t")
                client.rows("COMMIT; SET statement_timeout = 500")
            follower.freeze_boot_clock()
            leader.pause()
            follower.shift_clock(60)
            reads = [BACKGROUND.submit(client.run, f"SELECT v FROM t WHERE k = {key}") for key, client in enumerate(clients, 1)]
            expect_equal(sum(wire.error_of(read.result()) is None for read in reads), 0)


def test_definitions_and_reference_rows_are_current(server):
    with sessions(server, "defined") as (leader, first, _):
        leader.rows("CREATE TABLE kinds (k int PRIMARY KEY) WITH (reference); INSERT INTO kinds VALUES (0), (1);"
                    "ALTER TABLE defined ADD FOREIGN KEY (v) REFERENCES kinds;"
                    "CREATE ROLE reader; GRANT ALL ON defined, kinds TO reader")
        first.rows("SET ROLE reader")
        first.begin()
        first.rows("UPDATE defined SET v = 1 WHERE k = 1")
        leader.rows("INSERT INTO kinds VALUES (2)")
        expect_equal(first.rows("SELECT max(k), dbaspot_cluster_node() FROM kinds"), [["2", first.node]])
        first.rows("UPDATE defined SET v = 2 WHERE k = 2")
        for key in (1, 2):
            expect_error(leader, f"SELECT FROM kinds WHERE k = {key} FOR UPDATE NOWAIT", "55P03")
        first.rows("COMMIT")
        first.begin()
        leader.rows("REVOKE ALL ON defined FROM reader")
        expect_error(first, "SELECT v FROM defined WHERE k = 1", "42501")


def test_ddl_waits_for_writers_only(server):
    with sessions(server, "indexed") as (leader, first, second), server.cluster.leader().connect() as watcher:
        first.begin()
        second.begin()
        first.rows("UPDATE indexed SET v = 7 WHERE k = 1")
        waiting = blocked(watcher, leader, "BEGIN; CREATE INDEX ON indexed (v)", first)
        first.rows("UPDATE indexed SET v = 7 WHERE k = 2; COMMIT")
        expect_equal(wire.error_of(waiting.result()), None)
        waiting = blocked(watcher, second, "UPDATE indexed SET v = 7 WHERE k = 3; COMMIT", leader)
        leader.rows("COMMIT")
        expect_equal(wire.error_of(waiting.result()), None)
        leader.rows("REINDEX TABLE indexed")  # compares the index with the rows
        first.begin()
        expect_equal(first.value("SELECT count(*) FROM indexed WHERE v = 7"), "3")
        leader.rows("BEGIN; LOCK indexed IN SHARE MODE NOWAIT")
        waiting = blocked(watcher, leader, "LOCK indexed", first)
        expect_error(first, "DELETE FROM indexed", "40P01")
        expect_equal(wire.error_of(waiting.result()), None)


def test_a_wait_for_a_table_lock_takes_few_calls(server):
    with ShardedCluster(server.cluster.program, size=0, flags=STEADY) as cluster:
        for _ in range(3):
            cluster.add(http=True)
        cluster.settle()
        home, node, _ = cluster.roles()
        for table in ("free", "one", "two"):
            home.rows(f"CREATE TABLE {table} (k int PRIMARY KEY) WITH (shards = 3)")
        cluster.await_shards()
        with home.connect() as first, home.connect() as second, home.connect() as watcher, node.connect() as waiter:
            begin_locally(node, waiter, "free")
            waiter.rows("SAVEPOINT s")
            first.rows("BEGIN; LOCK one")
            second.rows("BEGIN; LOCK two")
            waiting = blocked(watcher, waiter, "TABLE one", first)
            began, before = time.monotonic(), home.metric("shard_leader_calls_total")
            time.sleep(2)
            calls = home.metric("shard_leader_calls_total") - before
            expect(1 <= calls <= 2 * (time.monotonic() - began) + 3, f"{calls} calls")
            watcher.rows(f"SELECT pg_cancel_backend({waiter.pid})")
            expect_equal(wire.error_of(waiting.result()), "57014")
            expect_equal(watcher.value(f"SELECT pg_blocking_pids({waiter.pid})"), "{}")
            waiter.rows("ROLLBACK TO s")
            expect_error(waiter, "SET LOCAL lock_timeout = '700ms'; TABLE one", "55P03")
            waiter.rows("ROLLBACK TO s")

            # The lock that it has given up does not stand for the next one.
            waiting = blocked(watcher, waiter, "SELECT count(*), dbaspot_cluster_node() FROM two", second)
            first.rows("COMMIT")
            second.rows("INSERT INTO two VALUES (1); COMMIT")
            expect_equal([message.columns() for message in waiting.result() if message.kind == "D"], [[b"1", node.id().encode()]])
            expect_error(first, "BEGIN; LOCK two NOWAIT", "55P03")
            second.rows("BEGIN; LOCK one NOWAIT")


def test_a_transaction_moves_to_the_leader(server):
    with sessions(server, "moved") as (leader, first, second):
        leader.rows("SET dbaspot.shard_new_tables = off; CREATE TABLE plain (k int)")
        total = 0
        for text, end in itertools.product(("INSERT INTO plain VALUES (1)", "SAVEPOINT s; DELETE FROM moved; TABLE plain; ROLLBACK TO s",
                                            "CREATE INDEX ON moved (v)", "LOCK moved IN SHARE MODE"), ("COMMIT", "ROLLBACK")):
            first.begin()
            first.rows("UPDATE moved SET v = v + 1 WHERE k < 10; UPDATE moved SET v = v + 1 WHERE k = 10")
            first.rows(text)
            expect_equal(first.rows("SELECT sum(v), dbaspot_cluster_node() FROM moved"), [[str(total + 10), leader.node]])
            expect_error(second, "SELECT FROM moved WHERE k = 10 FOR UPDATE NOWAIT", "55P03")
            first.rows(end)
            total += 10 * (end == "COMMIT")
            expect_equal(second.value("SELECT sum(v) FROM (SELECT v FROM moved FOR UPDATE NOWAIT) s"), str(total))
        leader.rows("REINDEX TABLE moved")
        expect_equal(leader.value("SELECT count(*) FROM plain"), "1")


def test_sessions_and_deadlocks_span_the_nodes(server):
    with sessions(server, "crossed") as (leader, first, second):
        for other in range(2, 6):
            for client, key in ((first, 1), (second, other)):
                client.begin()
                client.rows(f"DELETE FROM crossed WHERE k = {key}")
            waiting = blocked(leader, first, f"DELETE FROM crossed WHERE k = {other}", second)
            expect_error(second, "DELETE FROM crossed WHERE k = 1", "40P01")
            expect_equal(wire.error_of(waiting.result()), None)
            first.rows("ROLLBACK")
            second.rows("ROLLBACK")
        first.begin()
        second.begin()
        second.rows("DELETE FROM crossed")
        waiting = blocked(leader, first, "UPDATE crossed SET v = 1", second)
        shown = f"SELECT state, wait_event_type, query FROM pg_stat_activity WHERE pid = {first.pid}"
        expect_equal(leader.rows(shown), [["active", "Lock", "UPDATE crossed SET v = 1"]])
        leader.rows("CREATE ROLE curious; SET ROLE curious")
        expect_equal(leader.rows(shown), [[None, None, "<insufficient privilege>"]])
        expect_error(leader, f"SELECT pg_cancel_backend({first.pid})", "42501")
        leader.rows(f"RESET ROLE; SELECT pg_cancel_backend({first.pid})")
        expect_equal(wire.error_of(waiting.result()), "57014")
        leader.rows(f"SELECT pg_terminate_backend({second.pid})")
        expect_equal(len(leader.rows("SELECT FROM crossed FOR UPDATE")), ROWS)


def test_generated_values_are_distinct(server):
    with sessions(server, "counted") as clients:
        clients[0].rows("CREATE TABLE heap (a serial, b int GENERATED ALWAYS AS IDENTITY (CACHE 5))")
        for number in range(1, 22):
            client = clients[number % 3]
            client.begin()
            expect_equal(client.rows("INSERT INTO heap DEFAULT VALUES RETURNING a, dbaspot_cluster_node(); COMMIT"),
                         [[str(number), client.node]])
            expect_equal(client.value("SELECT currval('heap_a_seq')"), str(number))
        expect_equal(clients[0].value("SELECT count(DISTINCT b) FROM heap"), "21")
        clients[1].rows("SELECT setval('heap_b_seq', 1000)")
        clients[1].begin()
        expect_equal(clients[1].value("INSERT INTO heap DEFAULT VALUES RETURNING b"), "1001")


def test_a_paused_follower_loses_its_locks(server):
    with sessions(server, "paused") as (leader, first, _):
        node = server.cluster.roles()[1]
        first.begin()
        first.rows("UPDATE paused SET v = 1 WHERE k = 1")
        node.pause()
        try:
            leader.rows("BEGIN; LOCK paused; COMMIT")
        finally:
            node.process.send_signal(signal.SIGCONT)
        expect_error(first, "COMMIT", "40001")
        server.cluster.await_shards()
        expect_equal(leader.value("SELECT sum(v) FROM paused"), "0")


def test_a_snapshot_outlives_its_replica(server):
    with sessions(server, "kept") as (leader, first, _):
        first.rows("SELECT FROM kept")
        first.rows("SET dbaspot.consistency = eventual")
        first.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT FROM kept; SAVEPOINT reading")
        leader.rows("UPDATE kept SET v = 1")
        leader.rows(f"SELECT dbaspot_cluster_drain({first.node})")  # which reopens the replica that it led
        wait_for(lambda: not leader.rows(f"SELECT FROM dbaspot.shards WHERE leader = {first.node}"), "the transfer")
        # A statement that is running just when the replica closes fails. The snapshot does not.
        wait_for(lambda: wire.error_of(first.run("ROLLBACK TO reading; SELECT sum(v) FROM kept")) != "40001", "another replica", 20)
        expect_equal(first.value("SELECT sum(v) FROM kept"), "0")
        leader.rows(f"SELECT dbaspot_cluster_resume({first.node})")
        server.cluster.await_shards("count(DISTINCT leader) = 3")


def test_eventual_reads_use_the_local_replicas(server):
    with sessions(server, "nearby") as (_, first, _):
        first.rows("SET dbaspot.consistency = eventual; SET dbaspot.fragment_rows = 0")
        for number in range(1, 4):
            first.rows(f"UPDATE nearby SET v = 1 WHERE k = {number}")
            expect_equal(first.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;"
                                    "SELECT sum(v), dbaspot_cluster_node() FROM nearby; COMMIT"), [[str(number), first.node]])
        wait_for(lambda: all("Nodes: 1" in str(first.rows("EXPLAIN ANALYZE SELECT sum(v) FROM nearby")) for _ in range(20)),
                 "local replicas")
        nodes = server.cluster.roles()
        server.process = nodes[1].process
        for node in nodes[::2]:
            node.kill()
        expect(first.value("SELECT sum(v) FROM nearby") == first.value("SELECT 3 * v FROM nearby WHERE k = 3") == "3",
               "wrong rows without a quorum")


if __name__ == "__main__":
    wire.main(ShardedServer)
