#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Definitions that a node of release 0.2.0 would misread wait until the upgrade is finalized.

    tests/shard/finalize_test.py PROGRAM [TEST...]"""

import contextlib
import sys

sys.dont_write_bytecode = True

from sharded import ShardedCluster, expect_equal, expect_error, wait_for, wire

TABLES = """CREATE TYPE mood AS ENUM ('sad', 'glad');
            CREATE TABLE t (k int PRIMARY KEY, g int, m text);
            CREATE TABLE u (g int PRIMARY KEY);
            CREATE TABLE parts (g int) PARTITION BY LIST (g);
            CREATE TABLE part PARTITION OF parts DEFAULT;
            CREATE VIEW plain AS SELECT g FROM t;
            CREATE MATERIALIZED VIEW stored AS SELECT g FROM t"""
OLD_SHAPES = ("SELECT g, count(*), sum(k), avg(k), min(m), max(k) FILTER (WHERE k > 1) FROM t JOIN u USING (g) GROUP BY g",
              "SELECT k FROM t WHERE m = 'glad' AND 'glad'::mood > 'sad'::mood",
              "SELECT g FROM part")
NEW_SHAPES = ("SELECT g FROM parts", "SELECT g FROM plain", "SELECT g FROM stored", "SELECT g FROM old0",
              "SELECT k, u.g FROM t LEFT JOIN u USING (g)", "SELECT k FROM t JOIN (VALUES (1), (2)) v (g) USING (g)",
              "SELECT count(DISTINCT g) FROM t", "SELECT g, stddev(k) FROM t GROUP BY g",
              "SELECT g FROM t GROUP BY g HAVING bool_or(k > 1)")


@contextlib.contextmanager
def upgrading(program):
    with ShardedCluster(program, size=0) as cluster:
        node = cluster.add("--cluster-protocol-max", "18")
        node.stop()
        node.flags = ()
        node.start().ready()
        with node.connect() as client:
            yield node, client


def finalize(node):
    wait_for(lambda: node.rows("SELECT newest_protocol > 18 FROM dbaspot.nodes") == [["t"]], "the new protocol's offer")
    node.admin("finalize")


def create_view(name, query):
    return f"CREATE MATERIALIZED VIEW {name} WITH (incremental) AS {query}"


def test_incremental_views(program):
    with upgrading(program) as (node, client):
        def expect_current(prefix, queries):
            for number, query in enumerate(queries):
                expect_equal(sorted(client.rows(f"TABLE {prefix}{number}"), key=str), sorted(client.rows(query), key=str))

        client.rows(TABLES)
        for number, query in enumerate(OLD_SHAPES):
            client.rows(create_view(f"old{number}", query))
        for query in NEW_SHAPES:
            expect_error(client, create_view("refused", query), "55000")
            expect_error(client, create_view("refused", query) + " WITH NO DATA", "55000")
        client.rows("INSERT INTO t VALUES (1, 1, 'sad'), (2, 1, 'glad'); INSERT INTO u VALUES (1); INSERT INTO parts VALUES (1)")
        client.rows("REFRESH MATERIALIZED VIEW old0")
        expect_current("old", OLD_SHAPES)
        expect_error(client, "DROP TYPE mood", "2BP01")
        finalize(node)
        wait_for(lambda: wire.error_of(client.run(create_view("first", NEW_SHAPES[0]))) is None, "the new format")
        for number, query in enumerate(NEW_SHAPES):
            client.rows(create_view(f"new{number}", query))
        client.rows("INSERT INTO t VALUES (3, 2, 'glad')")
        expect_current("old", OLD_SHAPES)
        expect_current("new", NEW_SHAPES)


def test_a_declared_order(program):
    with upgrading(program) as (node, client):
        client.rows("CREATE TABLE t (k int PRIMARY KEY, day int NOT NULL)")
        expect_error(client, "CREATE TABLE u (k int PRIMARY KEY, day int NOT NULL) WITH (order_by = 'day')", "55000")
        expect_error(client, "ALTER TABLE t SET (order_by = 'day')", "55000")
        finalize(node)
        wait_for(lambda: wire.error_of(client.run("ALTER TABLE t SET (order_by = 'day')")) is None, "the new format")


def test_a_scaled_nan(program):
    with upgrading(program) as (node, client):
        client.rows("CREATE TABLE t (n numeric(8, 2), plain numeric); INSERT INTO t VALUES (1, 'NaN')")
        expect_error(client, "UPDATE t SET n = plain", "55000")
        finalize(node)
        wait_for(lambda: wire.error_of(client.run("UPDATE t SET n = plain")) is None, "the new format")
        expect_equal(client.rows("SELECT n FROM t"), [["NaN"]])


def test_limits(program):
    new_limits = ("SELECT dbaspot.set_resource_limit('analysts', 'cpu_share', '10')",
                  """SECURITY LABEL ON ROLE analysts IS '{"limits": {"memory": "64MB"}}'""",
                  "SELECT dbaspot.set_tenant_limit('acme', 'concurrent_statements', '2')",
                  "SELECT dbaspot.set_tenant_limit('acme', 'temp_file_limit', '1GB')")
    with upgrading(program) as (node, client):
        client.rows("CREATE ROLE analysts")
        client.rows("SELECT dbaspot.create_tenant('acme')")
        client.rows("SELECT dbaspot.set_tenant_limit('acme', 'cpu_share', '10')")
        for text in new_limits:
            expect_error(client, text, "55000")
        expect_equal(client.rows("SELECT name FROM dbaspot.resource_groups"), [])
        finalize(node)
        wait_for(lambda: wire.error_of(client.run(new_limits[0])) is None, "the new format")
        for text in new_limits:
            client.rows(text)
        expect_equal(client.rows("SELECT name FROM dbaspot.resource_groups"), [["analysts"]])


if __name__ == "__main__":
    wire.main()
