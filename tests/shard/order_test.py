#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The option order_by of sharded tables: the bytes that a filter reads, and the shard key.

    tests/shard/order_test.py PROGRAM [TEST...]"""

from sharded import STEADY, ShardedCluster, expect_equal, expect_error, wire

from ordered_events import DAY, TABLE, copy, expect_small_read, in_day, insert, make_events


def test_a_day_is_a_small_part_of_each_shard(program):
    events = make_events()
    with ShardedCluster(program, 1, (*STEADY, "--autovacuum", "off")) as cluster:
        node = cluster.leader()
        with node.connect() as client:
            client.rows(TABLE + " WITH (order_by = 'at', shards = 2, replicas = 1, row_group_rows = 50)")
            copy(client, events[:56000])
            insert(client, events[56000:], 100)
            client.rows("UPDATE event SET amount = amount + 1 WHERE tenant % 20 = 0")
            client.rows("VACUUM event")
            client.rows("CHECKPOINT")
        node.stop()
        node.start().ready()
        cluster.await_shards()
        day = [(key, at, tenant, amount + (tenant % 20 == 0), note) for key, at, tenant, amount, note in filter(in_day, events)]
        with node.connect() as client:
            expect_small_read(client, [node.process], DAY, day)


def test_the_shard_key_stays(program):
    with ShardedCluster(program, flags=STEADY) as cluster, cluster.roles()[1].connect() as client:
        def sizes():
            return client.rows("SELECT shard, rows FROM dbaspot.shards WHERE table_name = 't' ORDER BY 1")

        client.rows("CREATE TABLE t (id int PRIMARY KEY, tenant int NOT NULL, day int NOT NULL) WITH (shards = 4);"
                    "INSERT INTO t SELECT i, i % 7, i % 10 FROM generate_series(1, 200) i")
        before = sizes()
        client.rows("ALTER TABLE t SET (order_by = 'day')")
        expect_equal(sizes(), before)
        for number, change in enumerate(("SET (shards = 4)", "SET (order_by = 'tenant, day', shard_key = 'tenant')", "SET (order_by = 'day')",
                                         "RESET (shard_key)", "RESET (order_by)"), 1):
            client.rows(f"ALTER TABLE t {change}")
            client.rows("UPDATE t SET day = day + 1, tenant = tenant + 1")
            expect_error(client, "INSERT INTO t SELECT * FROM t WHERE id = 5", "23505")
            expect_error(client, "INSERT INTO t VALUES (5, 99, 99)", "23505")
            expect_equal(client.rows("INSERT INTO t SELECT id, tenant, day + id % 2 FROM t ON CONFLICT DO NOTHING RETURNING id"), [])
            client.rows("INSERT INTO t TABLE t ON CONFLICT (id) DO UPDATE SET day = excluded.day + 1")
            expect_equal(client.rows(f"SELECT count(*), sum(id) FROM t WHERE day = {2 * number} AND tenant = id % 7 + {number}"), [["20", "2100"]])


if __name__ == "__main__":
    wire.main()
