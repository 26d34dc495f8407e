#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pg_stat_statements, the extensions that inspect relations, and the dump of rules.

    tests/server/contrib_test.py DBASPOT [TEST...]
"""

import subprocess
import sys

sys.dont_write_bytecode = True

from checks import fails, same, tag  # noqa: E402
from postgres import Postgres  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

INSPECTORS = ("amcheck", "pg_buffercache", "pg_prewarm", "pg_stat_statements", "pgstattuple")


def test_columns_are_those_of_postgres(program):
    sources = ("pg_stat_statements", "public.pg_stat_statements(true)", "public.pg_stat_statements_info", "pg_buffercache",
               "pgstattuple('t')", "pgstattuple_approx('t')", "pgstatindex('t_pkey')")
    with Server(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        columns = []
        for c in (ours, theirs):
            c.rows("CREATE TABLE t (id int PRIMARY KEY);" + "".join(f"CREATE EXTENSION {name};" for name in INSPECTORS))
            for number, source in enumerate(sources):
                c.rows(f"CREATE VIEW v{number} AS SELECT * FROM {source}")
            columns.append(c.rows("SELECT attrelid::regclass::text, attname, atttypid FROM pg_attribute "
                                  "WHERE attrelid::regclass::text ~ '^v[0-9]$' AND attnum > 0 ORDER BY 1, attnum"))
        same(*columns)


def test_statements(program):
    def counted(c):
        return c.rows("SELECT toplevel, plans > 0, calls, rows FROM pg_stat_statements(true) WHERE query LIKE 'SELECT a FROM t%' ORDER BY 1")

    with Server(program, "--pg-stat-statements-max=100") as server, Client(server) as c:
        c.rows("""CREATE EXTENSION pg_stat_statements; CREATE TABLE t AS SELECT generate_series(1, 3) a;
            CREATE FUNCTION f() RETURNS SETOF int LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY SELECT a FROM t; END $$""")
        c.rows("SELECT a FROM t; SELECT f()")
        same(counted(c), [["t", "f", "1", "3"]])
        c.rows("SET pg_stat_statements.track = 'all'; SET pg_stat_statements.track_planning = on; SET pg_stat_statements.track_utility = off")
        c.rows("SELECT a FROM t; SELECT f(), f(); SHOW work_mem")
        same([row[:1] + row[2:] for row in counted(c)], [["f", "2", "6"], ["t", "2", "6"]])
        same(counted(c)[1][1], "t")
        same(c.rows("SELECT count(query), bool_and(wal_bytes IS NULL) FROM pg_stat_statements(false)"), [["0", "t"]])
        same(c.value("SELECT count(*) FROM pg_stat_statements WHERE query LIKE 'SHOW%'"), "0")
        began = c.value("SELECT stats_reset FROM pg_stat_statements_info")
        c.rows("SELECT public.pg_stat_statements_reset(queryid => queryid) FROM pg_stat_statements WHERE query LIKE 'SELECT a FROM t%'")
        same((counted(c), c.value("SELECT count(*) FROM pg_stat_statements WHERE query LIKE 'CREATE TABLE%'")), ([], "1"))
        c.rows("".join(f"SELECT 1 AS name{i};" for i in range(200)))
        same(c.rows(f"SELECT dealloc >= 100, stats_reset = '{began}' FROM pg_stat_statements_info"), [["t", "t"]])
        c.rows("SELECT pg_stat_statements_reset(0, 0, 1), pg_stat_statements_reset(dbid => 1), pg_stat_statements_reset()")
        same(c.rows(f"SELECT dealloc, stats_reset > '{began}' FROM pg_stat_statements_info"), [["0", "t"]])


def test_inspecting_relations(program):
    with Server(program) as server, Client(server) as c:
        c.rows("".join(f"CREATE EXTENSION {name};" for name in INSPECTORS) + """CREATE TABLE "a t" (id int PRIMARY KEY, t text);
            CREATE INDEX "an index" ON "a t" (t); INSERT INTO "a t" SELECT i, md5(i::text) FROM generate_series(1, 20000) i""")
        c.rows('VACUUM "a t"')
        table, index = """'"a t"'""", """'"an index"'"""
        same(c.rows(f"SELECT tuple_count, table_len = pg_relation_size({table}), tuple_len > 32 * 20000, free_space FROM pgstattuple({table})"),
             [["20000", "t", "t", None]])
        same(c.rows(f"SELECT index_size = pg_relation_size({index}), leaf_pages FROM pgstatindex({index})"), [["t", None]])
        same(c.rows(f"SELECT pg_prewarm({table}) = pg_relpages({table}), pg_relpages({table}) > 0"), [["t", "t"]])
        same(c.value("SELECT count(*) = (SELECT ceil(cache_bytes / 8192.0) FROM dbaspot.storage) FROM pg_buffercache"), "t")
        same(tag(c, "SELECT bt_index_check(index => indexrelid, heapallindexed => true), bt_index_parent_check(indexrelid) "
                    f"FROM pg_index WHERE indrelid = {table}::regclass"), "SELECT 2")
        # An index whose function has changed no longer agrees with its table.
        c.rows("""CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN $1 + current_setting('app.shift')::int; END $$;
            SET app.shift = 0; CREATE TABLE u AS SELECT 1 a; CREATE INDEX u_f ON u (f(a))""")
        c.rows("SET app.shift = 1")
        fails(c, "SELECT bt_index_check('u_f')", "XX002")
        fails(c, "SELECT bt_index_check('u')", "42809")
        c.rows("DROP TABLE u; CREATE ROLE ann; SET ROLE ann")
        for source in (f"bt_index_check({index})", f"pgstattuple({table})", f"pg_prewarm({table})", "pg_buffercache"):
            fails(c, f"SELECT * FROM {source}", "42501")


def test_a_rule_stops_a_cascade(program):
    with Server(program) as server, Client(server) as c:
        c.rows("""CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE kept (id int REFERENCES parent ON DELETE CASCADE);
            INSERT INTO parent VALUES (1); INSERT INTO kept VALUES (1); CREATE RULE keep AS ON DELETE TO kept DO INSTEAD NOTHING""")
        fails(c, "DELETE FROM parent", "55000")
        same(c.value("SELECT count(*) FROM parent JOIN kept USING (id)"), "1")


def test_rules_survive_a_dump(program):
    with Server(program) as server, Client(server) as c:
        c.rows("""CREATE EXTENSION moddatetime; CREATE EXTENSION pg_buffercache; CREATE TABLE t (a int, at timestamptz); INSERT INTO t VALUES (1);
            CREATE TRIGGER stamp BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION moddatetime(at);
            CREATE RULE "no more" AS ON INSERT TO t DO INSTEAD NOTHING; COMMENT ON RULE "no more" ON t IS 'full'""")
        c.rows("CREATE DATABASE restored")
        address = ["-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres"]
        dump = subprocess.run(["pg_dump", *address, "postgres"], capture_output=True, text=True, check=True).stdout
        expect('COMMENT ON RULE "no more"' in dump and "public.moddatetime" in dump, dump)
        subprocess.run(["psql", *address, "-Xq", "-v", "ON_ERROR_STOP=1", "restored"], input=dump, text=True, check=True, stdout=subprocess.DEVNULL)
        with Client(server, database="restored") as restored:
            same(tag(restored, "INSERT INTO t VALUES (2)"), "INSERT 0 0")
            same(restored.rows("UPDATE t SET a = a RETURNING a, at = now()"), [["1", "t"]])


if __name__ == "__main__":
    sys.exit(main())
