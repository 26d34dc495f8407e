#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What transactions across sets cost, by counts of calls between nodes.

    tests/shard/commit_costs_test.py PROGRAM [TEST...]"""

import contextlib
import time

from sharded import BACKGROUND, STEADY, ShardedCluster, begin_locally, expect, expect_equal, expect_error, wait_for, wire


@contextlib.contextmanager
def accounts(program, size, replicas):
    """A cluster with a table that has a shard on each node, and for each node a key that it leads."""
    with ShardedCluster(program, 0, STEADY) as cluster:
        for _ in range(size):
            cluster.add(http=True)
        cluster.settle()
        cluster.rows(f"CREATE TABLE account (k int PRIMARY KEY, v int) WITH (shards = {size}, replicas = {replicas})")
        cluster.leader().rows("INSERT INTO account SELECT generate_series(1, 50), 0")
        cluster.await_shards(f"count(DISTINCT leader) = {size}")
        keys = {}

        def find_keys():
            with cluster.roles()[1].connect() as client:
                keys.update({client.value(f"SELECT dbaspot_cluster_node() FROM account WHERE k = {k}"): k for k in range(1, 51)})
            return len(keys) == size
        wait_for(find_keys, "a key on each node")
        yield cluster, {node: keys[node.id()] for node in cluster.nodes}


def test_a_long_lock_wait_takes_few_calls(program):
    with accounts(program, 3, 1) as (cluster, keys):
        leader, near, far = cluster.roles()
        update = f"UPDATE account SET v = v + 1 WHERE k = {keys[far]}"
        with far.connect() as holder, near.connect() as waiter, leader.connect() as watcher:
            def start_waiting():
                begin_locally(near, waiter, "account")
                waiting = BACKGROUND.submit(waiter.run, update)
                wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({waiter.pid})") == f"{{{holder.pid}}}", "the wait")
                time.sleep(1)
                return waiting

            holder.rows(f"BEGIN; {update}")
            waiting = start_waiting()
            began, before = time.monotonic(), cluster.row_calls()
            time.sleep(2)
            calls = cluster.row_calls() - before
            expect(calls <= 2 * (time.monotonic() - began) + 2, f"{calls} calls")
            watcher.rows(f"SELECT pg_cancel_backend({waiter.pid})")
            expect_equal(wire.error_of(waiting.result()), "57014")
            waiter.rows("ROLLBACK")

            begin_locally(near, waiter, "account")
            expect_error(waiter, f"SET LOCAL lock_timeout = '700ms'; {update}", "55P03")
            waiter.rows("ROLLBACK")

            waiting = start_waiting()
            holder.rows("COMMIT")
            expect_equal(wire.error_of(waiting.result()), None)
            expect_equal(waiter.rows(f"COMMIT; SELECT v FROM account WHERE k = {keys[far]}"), [["2"]])


def test_a_row_just_written_is_read_back_without_a_call(program):
    with accounts(program, 3, 1) as (cluster, keys):
        _, near, far = cluster.roles()
        where = f"WHERE k = {keys[far]}"
        add, read = f"UPDATE account SET v = v + 1 {where}", f"SELECT v FROM account {where}"
        with near.connect() as client:
            def reads_without_calls():
                begin_locally(near, client, "account")
                client.rows(add)
                before = near.metric("shard_row_calls_total")
                expect_equal([client.value(read) for _ in range(3)], ["1"] * 3)
                calls = near.metric("shard_row_calls_total") - before
                client.rows("ROLLBACK")
                return calls == 0
            wait_for(reads_without_calls, "reads without calls")

            begin_locally(near, client, "account")
            expect_equal(client.value(f"{add}; SAVEPOINT s; {add}; {read}"), "2")
            expect_equal(client.value(f"{add}; ROLLBACK TO s; {read}"), "1")
            expect_equal(client.value(f"WITH written AS ({add} RETURNING k) SELECT ({read}) FROM written"), "1")
            client.rows(f"DECLARE older CURSOR FOR {read}; {add}")
            expect_equal((client.value("FETCH older"), client.value(read)), ("2", "3"))
            expect_equal(client.rows(f"{add}; DELETE FROM account {where}; {read}"), [])
            client.rows("ROLLBACK")


if __name__ == "__main__":
    wire.main()
