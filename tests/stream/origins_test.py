#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Databases that subscribe to each other. The table has no key, so a change that is applied twice shows.

    tests/stream/origins_test.py PROGRAM [TEST...]"""

import contextlib
import re

from streams import STEADY, ShardedCluster, changes, expect_equal, expect_error, lone_node, peer, wait_for, wire

SCHEMA = """CREATE TABLE t (v text); ALTER TABLE t REPLICA IDENTITY FULL; CREATE TABLE log (v text);
    CREATE PUBLICATION p FOR ALL TABLES"""


class Database:
    def __init__(self, stack, server, name, schema=SCHEMA):
        with wire.Client(server) as client:
            client.rows(f"CREATE DATABASE {name}")
        self.name, self.url = name, re.sub("/postgres(?=$|[?])", f"/{name}", server.url)
        self.client = stack.enter_context(wire.Client(server, database=name))
        self.rows = self.client.rows
        self.rows(schema)

    def subscription(self, source, options="copy_data = false"):
        return f"CREATE SUBSCRIPTION {self.name}_{source.name} CONNECTION '{source.url}' PUBLICATION p WITH ({options})"

    def subscribe(self, *arguments):
        self.rows(self.subscription(*arguments))

    def contents(self, table="t"):
        return self.client.value(f"SELECT coalesce(string_agg(v, ' ' ORDER BY v), '') FROM {table}")

    def becomes(self, wanted, table="t"):
        wait_for(lambda: self.contents(table) == wanted, f"{wanted!r} in {self.name}")

    def await_refusal(self):
        wait_for(lambda: self.rows("SELECT 1 FROM dbaspot.subscriptions WHERE last_error ~ 'origin = none'"), "the refusal")


@contextlib.contextmanager
def databases(program, names, schema=SCHEMA):
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(lone_node(program))
        yield [Database(stack, node, name, schema) for name in names]


def settle(*sites):
    """A mark from each site follows the echoes that the site has sent."""
    for site in sites:
        site.rows("INSERT INTO log VALUES ('mark')")
        marks = site.contents("log")
        for other in sites:
            other.becomes(marks, "log")


def test_a_change_never_returns(program):
    partitioned = """CREATE TABLE t (v text) PARTITION BY LIST (v); CREATE TABLE rest PARTITION OF t DEFAULT;
        ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE rest REPLICA IDENTITY FULL; CREATE TABLE log (v text);
        CREATE PUBLICATION p FOR ALL TABLES WITH (publish_via_partition_root)"""
    with databases(program, "ab", partitioned) as (a, b):
        a.rows("INSERT INTO t VALUES ('old')")
        a.subscribe(b)
        expect_error(b.client, b.subscription(a, "enabled"), "55000")
        b.subscribe(a, "copy_data = true")
        b.becomes("old")
        a.rows("INSERT INTO t VALUES ('a'), ('x'), ('x'); DELETE FROM t WHERE ctid = (SELECT ctid FROM t WHERE v = 'x' LIMIT 1)")
        b.rows("INSERT INTO t VALUES ('b')")
        settle(a, b)
        expect_equal([a.contents(), b.contents()], ["a b old x"] * 2)
        a.rows("TRUNCATE t; INSERT INTO t VALUES ('new')")
        settle(a, b)
        expect_equal([a.contents(), b.contents()], ["new"] * 2)

        # What a trigger writes elsewhere is no echo.
        b.rows("""CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log VALUES (NEW.v); RETURN NEW; END';
            CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION note(); ALTER TABLE t ENABLE ALWAYS TRIGGER note""")
        a.rows("TRUNCATE log; INSERT INTO t VALUES ('noted')")
        a.becomes("noted", "log")
        settle(a, b)
        expect_equal([a.contents(), b.contents()], ["new noted"] * 2)


def test_a_ring_and_then_a_mesh(program):
    with databases(program, "abc") as sites:
        a, b, c = sites
        for subscriber, source in ((b, a), (c, b), (a, c)):
            subscriber.subscribe(source)
        for site in sites:
            site.rows(f"INSERT INTO t VALUES ('{site.name}')")
        for site in sites:
            site.becomes("a b c")
        settle(*sites)
        expect_equal([site.contents() for site in sites], ["a b c"] * 3)

        c.subscribe(a)
        a.rows("INSERT INTO t VALUES ('d')")
        c.await_refusal()
        expect_error(c.client, "ALTER SUBSCRIPTION c_b SET (origin = other)", "22023")
        c.rows("ALTER SUBSCRIPTION c_b SET (origin = NONE)")
        settle(*sites)
        expect_equal([site.contents() for site in sites], ["a b c d"] * 3)
        c.rows("SET postgres_version = 18")
        expect_equal(c.rows("SELECT suborigin FROM pg_subscription WHERE subname ~ '^c' ORDER BY subname"), [["any"], ["none"]])


def test_sharded_tables_keep_origins(program):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(ShardedCluster(program, flags=(*STEADY, "--auth", "trust", "--dbaspot-shard-new-tables=on")))
        schema = "CREATE TABLE t (v text PRIMARY KEY); CREATE TABLE log (v text); CREATE PUBLICATION p FOR ALL TABLES"
        a, b = (Database(stack, cluster.roles()[1], name, schema) for name in "ab")
        a.rows("INSERT INTO t VALUES ('old')")
        a.subscribe(b)
        b.subscribe(a, "copy_data = true")
        b.becomes("old")
        a.rows("INSERT INTO t VALUES ('a'), ('x'); UPDATE t SET v = 'y' WHERE v = 'x'")
        b.rows("INSERT INTO t VALUES ('b')")
        settle(a, b)
        expect_equal([a.contents(), b.contents()], ["a b old y"] * 2)
        expect_equal(a.rows("SELECT count(*) > 0 FROM dbaspot.shards WHERE table_name = 't'"), [["t"]])
        for node in cluster.nodes:  # together, so that none waits to hand its sets over
            node.process.terminate()
        expect_equal([node.exit_code() for node in cluster.nodes], [0] * 3)


def test_the_option_of_pgoutput(program):
    with databases(program, "ab") as (a, b):
        b.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        b.subscribe(a)
        a.rows("INSERT INTO t VALUES ('a')")
        b.becomes("a")
        b.rows("DELETE FROM t")
        for origin, wanted in (("any", "BICBDC"), ("none", "BDC")):
            found = changes(b.client, "s", f"p', 'origin', '{origin}", "peek")
            expect_equal("".join(message[0] for message in found), wanted)


def test_postgresql_cannot_keep_a_loop_going(program):
    with contextlib.ExitStack() as stack:
        own = Database(stack, stack.enter_context(lone_node(program, "--auth", "trust")), "own")
        other = Database(stack, stack.enter_context(peer()), "other")
        own.subscribe(other)
        other.subscribe(own)
        own.rows("INSERT INTO t VALUES ('a')")
        own.await_refusal()
        own.rows("ALTER SUBSCRIPTION own_other SET (origin = none); INSERT INTO t VALUES ('b')")
        other.becomes("a b")
        other.rows("INSERT INTO log VALUES ('end')")
        own.becomes("end", "log")
        expect_equal(own.contents(), "a b")


if __name__ == "__main__":
    wire.main()
