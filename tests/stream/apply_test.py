#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How a subscription applies changes, compared with a PostgreSQL subscriber of the same publisher.

    tests/stream/apply_test.py PROGRAM [TEST...]"""

import contextlib
import re

from streams import expect, expect_equal, lone_node, peer, wait_for, wire

FULL = "ALTER TABLE {} REPLICA IDENTITY FULL"
NOTE = """CREATE TABLE fired (n serial, what text); CREATE TABLE side (n int);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
        INSERT INTO public.fired (what) SELECT concat_ws(' ', TG_NAME, TG_OP, NEW, count(*)) FROM public.t;
        IF TG_NAME = 'after_row' THEN INSERT INTO public.side VALUES (1); END IF;
        RETURN coalesce(NEW, OLD); END$$"""


class Sites:
    """A publisher, and a database of its own and one of dbaspot that both subscribe to it."""

    def __init__(self, stack, program):
        self.publisher = stack.enter_context(peer())
        self.source = stack.enter_context(wire.Client(self.publisher))
        self.source.rows("CREATE DATABASE reference")
        self.reference = stack.enter_context(wire.Client(self.publisher, database="reference"))
        self.target = stack.enter_context(stack.enter_context(lone_node(program)).connect())
        self.subscribers = {"reference": self.reference, "target": self.target}
        self.marks = 0

    def subscribe(self, published, subscribed=None):
        self.source.rows(f"{published}; CREATE TABLE mark (n int); CREATE PUBLICATION p FOR ALL TABLES")
        for name, client in self.subscribers.items():
            self.source.rows(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")
            client.rows(f"{subscribed or published}; CREATE TABLE mark (n int)")
            client.rows(f"CREATE SUBSCRIPTION {name} CONNECTION '{self.publisher.url}' PUBLICATION p "
                        "WITH (create_slot = false, copy_data = false)")

    def publish(self, *transactions):
        self.marks += 1
        for text in (*transactions, "INSERT INTO mark VALUES (1)"):
            self.source.rows(text)
        for name, client in self.subscribers.items():
            def has_caught_up(client=client):
                expect_equal(self.last_error(), None)
                return client.value("SELECT count(*) FROM mark") == str(self.marks)
            wait_for(has_caught_up, f"the changes at {name}")

    def last_error(self):
        return self.target.value("SELECT max(last_error) FROM dbaspot.subscriptions") or None

    def change_locally(self, text):
        for client in self.subscribers.values():
            client.rows(text)

    def compare(self, query, count):
        wanted = self.reference.rows(query)
        expect_equal(len(wanted), count)
        expect_equal(self.target.rows(query), wanted)


@contextlib.contextmanager
def sites(program):
    with contextlib.ExitStack() as stack:
        yield Sites(stack, program)


def test_full_identity_prefers_the_identical_row(program):
    """PostgreSQL's subscriber takes any equal row, so the publisher's rows are the reference."""
    pairs = [("numeric", "1.0", "1.00"), ("float8", "0", "-0"), ("real", "0", "-0"), ("interval", "1 day", "24:00:00"),
             ("bpchar", "a", "a "), ("text COLLATE folded", "a", "A"), ("citext", "a", "A"), ("numeric[]", "{1.0}", "{1.00}"),
             ("jsonb", "[1.0]", "[1.00]"), ("numrange", "[1.0,2)", "[1.00,2)"), ("pair", "(1.0,1)", "(1.00,1)"),
             ("amount", "1.0", "1.00"), ("box", "(1,4),(0,0)", "(2,2),(0,0)")]
    with sites(program) as s:
        del s.subscribers["reference"]
        s.subscribe("CREATE EXTENSION citext; CREATE TYPE pair AS (a numeric, b int); CREATE DOMAIN amount AS numeric;"
                    "CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);" +
                    ";".join(f"CREATE TABLE t{i} (n int, v {kind}); {FULL.format(f't{i}')}" for i, (kind, _, _) in enumerate(pairs)))
        s.publish(";".join(f"INSERT INTO t{i} SELECT n, x::{kind} FROM generate_series(1, 4) n, unnest(ARRAY['{a}', '{b}']) x;"
                           f"DELETE FROM t{i} WHERE (n, concat(v) COLLATE \"C\") IN ((1, '{a}'), (2, '{b}'));"
                           f"UPDATE t{i} SET n = -n WHERE (n, concat(v) COLLATE \"C\") IN ((3, '{a}'), (4, '{b}'))"
                           for i, (kind, a, b) in enumerate(pairs)))
        for i, (_, a, b) in enumerate(pairs):
            expect_equal(s.target.rows(f"SELECT * FROM t{i} ORDER BY n"), [["-4", b], ["-3", a], ["1", b], ["2", a], ["3", b], ["4", a]])


def test_full_identity_finds_rows_by_the_local_key(program):
    with sites(program) as s:
        s.subscribe(f"""CREATE TABLE t (k int PRIMARY KEY, mail text, body json); {FULL.format("t")};
            CREATE TABLE later (k int, v int); {FULL.format("later")}""")
        s.publish("INSERT INTO t SELECT g, 'a', '{}' FROM generate_series(1, 4) g; INSERT INTO later VALUES (1, 1), (2, 2)",
                  "UPDATE later SET v = 3 WHERE k = 2")
        s.change_locally("UPDATE t SET mail = 'hidden'; ALTER TABLE later ADD PRIMARY KEY (k); UPDATE later SET v = 0")
        s.publish("UPDATE t SET body = '[1]' WHERE k = 1; DELETE FROM t WHERE k = 2; UPDATE t SET k = 5 WHERE k = 3",
                  "UPDATE later SET v = v WHERE k = 1")
        s.compare("SELECT * FROM t ORDER BY k", 3)
        s.compare("SELECT * FROM later ORDER BY k", 2)


def test_old_values_are_compared_as_they_were_stored(program):
    tables = """CREATE TYPE pair AS (a int, b int); CREATE TABLE t (n numeric{0}, at timestamp{1}, ns numeric{0}[], p pair, v int);
        CREATE TABLE keyed (n numeric{0} PRIMARY KEY, v int);""" + FULL.format("t")
    with sites(program) as s:
        s.subscribe(tables.format("", ""), tables.format("(6, 2)", "(0)"))
        s.publish("""INSERT INTO t SELECT 1.005, '2020-01-01 00:00:00.7', '{2.345}', p, 0
                FROM (VALUES ('(1,2)'::pair), ('(1,2)'), ('(,)'), (NULL)) v (p); INSERT INTO keyed VALUES (1.005, 0)""",
                  "UPDATE t SET v = 1 WHERE p::text IS NULL", "UPDATE t SET v = 2 WHERE ctid = '(0,1)'; UPDATE keyed SET v = 1")
        s.compare("SELECT * FROM t ORDER BY v, p", 4)
        s.compare("TABLE keyed", 1)


def test_identity_columns_take_the_publishers_values(program):
    with sites(program) as s:
        s.subscribe("CREATE TABLE t (k int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, revision int GENERATED ALWAYS AS IDENTITY, v int)")
        s.publish("INSERT INTO t (v) VALUES (1), (2)", "UPDATE t SET revision = DEFAULT WHERE v = 1", "UPDATE t SET k = DEFAULT WHERE v = 2")
        s.compare("SELECT * FROM t ORDER BY k", 2)


def test_deferrable_constraints_wait_for_the_commit(program):
    with sites(program) as s:
        s.subscribe(f"""CREATE TABLE t (k int PRIMARY KEY, place int UNIQUE DEFERRABLE, span int4range,
                EXCLUDE USING gist (span WITH &&) DEFERRABLE);
            CREATE TABLE shifted (k int PRIMARY KEY DEFERRABLE, v int); {FULL.format("shifted")}""")
        s.publish("INSERT INTO t SELECT g, g, int4range(g, g + 1) FROM generate_series(1, 3) g; INSERT INTO shifted SELECT k, k FROM t",
                  "UPDATE t SET place = 4 - place, span = int4range(k + 1, k + 2)", "UPDATE shifted SET k = k + 1")
        s.compare("SELECT * FROM t ORDER BY k", 3)
        s.compare("SELECT * FROM shifted ORDER BY k", 3)
        # PostgreSQL would store the duplicate. Here the transaction fails, and can be skipped.
        s.target.rows("INSERT INTO t VALUES (10, 10)")
        s.source.rows("INSERT INTO t VALUES (11, 10)")
        s.source.rows("INSERT INTO t VALUES (12, 12)")
        wait_for(lambda: "finished at" in (s.last_error() or ""), "the violation")
        s.target.rows(f"ALTER SUBSCRIPTION target SKIP (lsn = '{re.search(r'finished at ([0-9A-F/]+)', s.last_error())[1]}')")
        wait_for(lambda: s.target.rows("SELECT k FROM t WHERE k > 3 ORDER BY k") == [["10"], ["12"]], "the next transaction")


def test_only_row_triggers_fire(program):
    table = "CREATE TABLE t (k int PRIMARY KEY, v int); CREATE TABLE bare (k int PRIMARY KEY)"
    changes = "INSERT OR UPDATE OR DELETE"
    triggers = [("before_row", f"BEFORE {changes}", "t", "FOR EACH ROW"), ("after_row", f"AFTER {changes}", "t", "FOR EACH ROW"),
                ("of_key", "AFTER UPDATE OF k", "t", "FOR EACH ROW"), ("unchanged", "AFTER UPDATE", "bare", "FOR EACH ROW"),
                ("before_all", f"BEFORE {changes} OR TRUNCATE", "t", ""), ("after_all", f"AFTER {changes} OR TRUNCATE", "t", ""),
                ("nested", "AFTER INSERT", "side", ""), ("checked", "AFTER INSERT", "t", "DEFERRABLE FOR EACH ROW"),
                ("deferred", "AFTER INSERT", "t", "INITIALLY DEFERRED FOR EACH ROW")]
    definitions = [f"CREATE {'CONSTRAINT' if 'DEFERR' in rest else ''} TRIGGER {name} {events} ON {on} {rest} EXECUTE FUNCTION note();"
                   f"ALTER TABLE {on} ENABLE ALWAYS TRIGGER {name}" for name, events, on, rest in triggers]
    with sites(program) as s:
        s.subscribe(table, ";".join([table, NOTE, *definitions]))
        s.publish("INSERT INTO t VALUES (1, 0), (2, 0); INSERT INTO bare VALUES (1)", "INSERT INTO t VALUES (3, 0)",
                  "UPDATE t SET v = 1 WHERE k = 1", "UPDATE bare SET k = k", "DELETE FROM t WHERE k = 2", "TRUNCATE t")
        s.compare("SELECT what FROM fired ORDER BY n", 3 * 5 + 4 + 1 + 3 + 2)


def test_rows_without_a_key_or_an_equality_are_found(program):
    """PostgreSQL stops at these types, so the publisher's rows are the reference."""
    tables = "CREATE TABLE t (body json, area box, v int);" + FULL.format("t")
    with sites(program) as s:
        del s.subscribers["reference"]
        s.subscribe(tables)
        s.publish("INSERT INTO t VALUES ('{}', '(0,0),(1,2)', 0), ('{}', '(0,0),(2,1)', 0), ('[]', NULL, 0)",
                  "UPDATE t SET v = 1 WHERE width(area) = 2", "DELETE FROM t WHERE area IS NULL")
        expect_equal(s.target.rows("SELECT * FROM t ORDER BY v"), s.source.rows("SELECT * FROM t ORDER BY v"))


def test_sharded_and_partitioned_tables_take_the_same_changes(program):
    columns = "(k int PRIMARY KEY, revision int GENERATED ALWAYS AS IDENTITY, v int)"
    with sites(program) as s:
        del s.subscribers["reference"]
        s.subscribe(f"CREATE TABLE t {columns}; CREATE TABLE parts {columns}; {FULL.format('t')}; {FULL.format('parts')}",
                    f"""CREATE TABLE t {columns} WITH (shards = 2); CREATE TABLE parts {columns} PARTITION BY RANGE (k);
                    CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (5); CREATE TABLE high PARTITION OF parts DEFAULT; {NOTE};
                    CREATE TRIGGER once AFTER UPDATE ON parts EXECUTE FUNCTION note(); ALTER TABLE parts ENABLE ALWAYS TRIGGER once;
                    CREATE TRIGGER once AFTER UPDATE ON t EXECUTE FUNCTION note(); ALTER TABLE t ENABLE ALWAYS TRIGGER once""")
        for table in ("t", "parts"):
            s.publish(f"INSERT INTO {table} (k) VALUES (1), (2), (3)", f"UPDATE {table} SET revision = DEFAULT, v = 1",
                      f"UPDATE {table} SET k = 7 WHERE k = 1; DELETE FROM {table} WHERE k = 2")
            expect_equal(s.target.rows(f"TABLE {table} ORDER BY k"), s.source.rows(f"TABLE {table} ORDER BY k"))
        expect(not s.target.rows("TABLE fired"), "a statement trigger fired")


if __name__ == "__main__":
    wire.main()
