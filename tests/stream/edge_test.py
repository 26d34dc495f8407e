#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Edges and multi-writer tables on real servers. src/sync/link_test.c has the seeded histories.

    tests/stream/edge_test.py PROGRAM [TEST...]"""

import contextlib
import json
import os
import random
import shutil
import subprocess
import threading

from streams import BACKGROUND, UNREACHABLE, ShardedCluster, expect, expect_equal, expect_error, lone_node, postgres, wait_for, wire

TABLE = "CREATE TABLE {} (k int PRIMARY KEY, a int CHECK (a <> 13), b text DEFAULT 'new') WITH (multi_writer = {});"
GRANT = "CREATE USER shop; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop;"


def online(node, centre, *flags):
    if node.is_running():
        node.kill()
    return node.launch("--edge-of", centre.url.replace("postgres@", "shop@"), "--edge-interval", "50ms", *flags).ready()


def new_edge(centre, *flags):
    return sync(online(centre.cluster.new(member=False), centre, *flags))


def sync(*edges):
    for edge in edges + edges[:-1]:
        with edge.connect() as client:
            text = f"SELECT synced_at > '{client.value('SELECT now()')}' FROM dbaspot.edge"
            wait_for(lambda client=client, text=text: client.value(text) == "t", f"{edge} to sync")
    return edges[0]


def shown(node, table="t"):
    return node.rows(f"SELECT string_agg(r::text, '' ORDER BY k) FROM {table} r")[0][0]


def test_conflicts_resolve_by_policy(program):
    tables = {"last": "last_writer", "cols": "columns", "func": "function, conflict_function = larger"}
    with lone_node(program) as centre:
        centre.rows("".join(TABLE.format(*item) for item in tables.items()) + GRANT +
                    "CREATE FUNCTION larger(o func, n func) RETURNS func IMMUTABLE LANGUAGE sql "
                    "AS 'SELECT n.k, greatest(o.a, n.a), o.b || n.b'")
        for table in tables:
            centre.rows(f"INSERT INTO {table} SELECT generate_series(1, 4), 0, ''")
        one, two = new_edge(centre), new_edge(centre)
        centre.kill()
        for table in tables:
            one.rows(f"UPDATE {table} SET a = 5 WHERE k < 3; DELETE FROM {table} WHERE k = 3; UPDATE {table} SET k = 7 WHERE k = 4")
            two.rows(f"UPDATE {table} SET b = 'x' WHERE k IN (1, 3); DELETE FROM {table} WHERE k = 2; INSERT INTO {table} VALUES (8)")
        wait_for(lambda: one.rows("SELECT state FROM dbaspot.edge") == [["offline"]], "the state offline")
        centre.launch().ready()
        sync(one, two)
        for node in (centre, one, two):
            expect_equal([shown(node, table) for table in tables], [f'(1,{a},x)(3,0,x)(7,0,"")(8,,new)' for a in (0, 5, 5)])
            found = node.rows("SELECT versions FROM dbaspot.conflicts WHERE table_name = 'last' AND key->>'k' = '2'")
            expect_equal([version["row"] for (text,) in found for version in json.loads(text)], [{"k": "2", "a": "5", "b": ""}, None])
        centre.rows("CREATE USER stranger")
        counts = "SELECT (SELECT count(*) FROM dbaspot.conflicts), count(*) FROM dbaspot.sites"
        expect_equal([centre.rows(counts, user=user)[0] for user in ("shop", "stranger")], [["9", "2"], ["0", "0"]])
        expect_equal(centre.rows(f"SELECT dbaspot_clear_conflicts('last', now()); DROP TABLE cols; {counts}"), [["3"], ["3", "2"]])


def test_rejections_filters_and_columns(program):
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT + "REVOKE DELETE ON t FROM shop; GRANT TRIGGER ON t TO shop;"
                    "INSERT INTO t VALUES (1, 0, NULL), (2, 0, NULL), (11, 0, NULL);"
                    "CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';"
                    "CREATE TRIGGER no BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION no()")
        edge = new_edge(centre, "--edge-tables", "t WHERE (k < 10)")
        edge.stop()
        edge.launch().ready()
        centre.rows("ALTER TABLE t ADD CHECK (a <> 14)")
        for text in ("DELETE FROM t WHERE k = 1", "UPDATE t SET a = 14", "INSERT INTO t VALUES (3, 14, NULL)", "INSERT INTO t VALUES (12, 1, NULL)"):
            edge.rows(text)
        sync(online(edge, centre, "--edge-tables", "t WHERE (k < 10)"))
        expect_equal([shown(edge), shown(centre)], ["(1,0,)(2,0,)", "(1,0,)(2,0,)(11,0,)(12,1,)"])
        expect_equal(edge.rows("SELECT left(rejection, 5), versions#>>'{0,row,a}' FROM dbaspot.conflicts ORDER BY key"),
                     [["42501", None], ["23514", "14"], ["23514", "14"]])
        edge.stop()
        edge.launch().ready().rows("UPDATE t SET a = 4")
        centre.rows("ALTER TABLE t ADD c int; UPDATE t SET c = k")
        sync(online(edge, centre, "--edge-tables", "t WHERE (k % 2 = 0)"))
        expect_equal([shown(edge), shown(centre)], ["(2,4,,2)(12,1,,12)", "(1,4,,1)(2,4,,2)(11,0,,11)(12,1,,12)"])
        centre.rows("ALTER TABLE t ADD d int GENERATED ALWAYS AS (-a) STORED; DELETE FROM t WHERE k = 12")
        expect_equal(shown(sync(edge)), "(2,4,,2,-4)")

        script = ("DO 'BEGIN WHILE synced_at IS NULL FROM dbaspot.edge LOOP PERFORM pg_sleep(0.02); END LOOP; END'", "SELECT count(*) FROM t")
        embedded = subprocess.check_output([program, "shell", ":memory:", "-Atq", *(f"-c{line}" for line in script)],
                                           env={**os.environ, "DBASPOT_EDGE_OF": centre.url}, timeout=60)
        expect_equal(embedded, b"3\n")
        centre.rows("ALTER TABLE t ENABLE ALWAYS TRIGGER no; CREATE OR REPLACE FUNCTION no() RETURNS trigger LANGUAGE plpgsql "
                    "AS 'BEGIN IF TG_WHEN = ''AFTER'' THEN UPDATE t SET c = 0 WHERE k = NEW.k; END IF; NEW.a = 1; RETURN NEW; END';"
                    "CREATE TRIGGER later AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION no(); ALTER TABLE t ENABLE ALWAYS TRIGGER later")
        edge.rows("INSERT INTO t VALUES (4, 1)")
        edge.rows("INSERT INTO t VALUES (6, 2)")
        expect_equal(shown(sync(edge)), "(2,4,,2,-4)(4,1,new,0,-1)")
        centre.rows("REVOKE SELECT ON t FROM shop")
        wait_for(lambda: edge.rows("SELECT state FROM dbaspot.edge") == [["failing"]], "the state failing")


def offline(edge):
    edge.stop()
    return edge.launch().ready()


def becomes(node, text, wanted):
    wait_for(lambda: node.rows(text) == wanted, f"{wanted} from {text}")


def test_transactions_arrive_whole(program):
    transfer = "BEGIN; UPDATE t SET a = a + {2} WHERE k = {1}; UPDATE t SET a = a - {2} WHERE k = {0}; COMMIT"
    with lone_node(program, "--hint-retention", "0") as centre:
        centre.rows("CREATE TABLE t (k int PRIMARY KEY, a int CHECK (a >= 0)) WITH (multi_writer = columns);"
                    "CREATE TABLE bulk (k int PRIMARY KEY) WITH (multi_writer = last_writer);"
                    "INSERT INTO t SELECT generate_series(1, 6), 100; INSERT INTO t VALUES (9, 0);"
                    "ALTER TABLE t ADD CONSTRAINT newer CHECK (k <> 9) NOT VALID;" + GRANT)
        edge = new_edge(centre)
        with edge.connect() as client:
            expect_error(client, "UPDATE t SET a = -1", "23514")
            expect_error(client, "UPDATE t SET a = 1 WHERE k = 9", "23514")
        offline(edge)
        centre.rows("ALTER TABLE t ADD CONSTRAINT cap CHECK (a < 150), DROP CONSTRAINT newer; ALTER TABLE bulk ADD CHECK (k <> 1400)")
        # The second breaks the new check, and the third and fourth build on it.
        for source, target, amount in ((1, 2, 10), (2, 3, 60), (4, 2, 1), (4, 5, 2), (1, 6, 5)):
            edge.rows(transfer.format(source, target, amount))
        edge.rows("INSERT INTO bulk SELECT generate_series(1, 700); UPDATE t SET a = a + 1 WHERE k = 6")
        edge.rows("UPDATE t SET a = a + 1 WHERE k = 1; INSERT INTO bulk SELECT generate_series(701, 1400)")
        sync(online(edge, centre, "--edge-tables", "t, bulk WHERE (k > 100)"))
        for node, count in ((centre, "700"), (edge, "600")):
            expect_equal(shown(node), "(1,85)(2,110)(3,100)(4,100)(5,100)(6,106)(9,0)")
            expect_equal(node.rows("SELECT count(*), max(k) FROM bulk"), [[count, "700"]])
        expect_equal(edge.rows("SELECT string_agg(DISTINCT key->>'k', ''), count(*) FROM dbaspot.conflicts WHERE table_name = 't'"), [["12345", "7"]])
        edge.rows(transfer.format(2, 9, 10))
        expect_equal([shown(node)[6:13] for node in (sync(edge), centre)], ["(2,100)"] * 2)
        with edge.connect() as client:
            expect_error(client, "UPDATE t SET a = 150", "23514")
        centre.rows("CREATE TRIGGER h BEFORE UPDATE OR DELETE ON t FOR EACH ROW WHEN (old.k = 1) EXECUTE FUNCTION dbaspot_legal_hold()")
        edge.rows(transfer.format(1, 2, 1))
        expect_equal(shown(sync(edge))[:13], "(1,85)(2,100)")


def test_new_columns_keep_offline_work(program):
    tables = {"last": "last_writer", "cols": "columns", "func": "function, conflict_function = newer"}
    with lone_node(program) as centre:
        centre.rows("".join(f"CREATE TABLE {name} (k int PRIMARY KEY, v text) WITH (multi_writer = {policy});"
                            f"INSERT INTO {name} SELECT generate_series(1, 3), 'old';" for name, policy in tables.items()) + GRANT +
                    "CREATE FUNCTION newer(o func, n func) RETURNS func IMMUTABLE LANGUAGE sql AS 'SELECT n'")
        early, late = offline(new_edge(centre)), new_edge(centre)
        for table in tables:
            early.rows(f"DELETE FROM {table} WHERE k = 1; UPDATE {table} SET v = 'new' WHERE k = 2; INSERT INTO {table} VALUES (4, 'sale')")
            early.rows(f"UPDATE {table} SET v = 'paid' WHERE k = 4")
            centre.rows(f"ALTER TABLE {table} ADD tag text, ADD n int")
        offline(sync(late))  # it knows the columns, but not their defaults
        for table in tables:
            late.rows(f"INSERT INTO {table} VALUES (5, 'sale', NULL, 5)")
            late.rows(f"UPDATE {table} SET v = 'paid' WHERE k = 5")
            centre.rows(f"ALTER TABLE {table} ALTER tag SET DEFAULT 'none', ALTER n SET DEFAULT 7; UPDATE {table} SET n = k")
            centre.rows(f"UPDATE {table} SET tag = 't' || k; ALTER TABLE {table} ALTER tag SET NOT NULL")
        sync(online(early, centre), online(late, centre))
        for node in (centre, early, late):
            expect_equal([shown(node, table) for table in tables], ["(2,new,t2,2)(3,old,t3,3)(4,paid,none,7)(5,paid,none,5)"] * 3)
            expect_equal(node.rows("SELECT FROM dbaspot.conflicts WHERE rejection IS NOT NULL"), [])
            expect_equal(node.rows("SELECT count(*) FROM pg_attribute WHERE attname = 'tag' AND attnotnull"), [["3"]])


def test_resetting_the_option_undoes_no_offline_work(program):
    policies = {"last": "last_writer", "cols": "columns, counter_columns = a", "func": "function, conflict_function = newer"}
    with lone_node(program) as centre:
        for table, policy in policies.items():
            centre.rows(f"CREATE TABLE {table} (k int PRIMARY KEY, a int NOT NULL, b text) WITH (multi_writer = {policy});"
                        f"INSERT INTO {table} SELECT generate_series(1, 6), 10, 'old'")
        centre.rows("CREATE FUNCTION newer(o func, n func) RETURNS func IMMUTABLE LANGUAGE sql AS 'SELECT n.*';" + GRANT)
        edge = new_edge(centre)
        edge.rows("".join(f"UPDATE {table} SET b = 'sent' WHERE k > 2;" for table in policies))
        offline(sync(edge))
        for table in policies:
            centre.rows(f"UPDATE {table} SET b = 'centre' WHERE k = 6")
            edge.rows(f"UPDATE {table} SET b = 'edge' WHERE k = 6")
        offline(sync(online(edge, centre)))  # row 6 has two versions now
        for table, policy in policies.items():
            edge.rows(f"UPDATE {table} SET a = a - 3 WHERE k IN (1, 6); DELETE FROM {table} WHERE k = 2")
            centre.rows(f"ALTER TABLE {table} RESET (multi_writer, counter_columns, conflict_function)")
            centre.rows(f"UPDATE {table} SET b = 'reset' WHERE k = 3; DELETE FROM {table} WHERE k = 4; INSERT INTO {table} VALUES (7, 0)")
            centre.rows(f"ALTER TABLE {table} SET (multi_writer = {policy})")
        sync(online(edge, centre))
        for node in (centre, edge):
            expect_equal([shown(node, table) for table in policies], ["(1,7,old)(3,10,reset)(5,10,sent)(6,7,edge)(7,0,)"] * 3)
        offline(edge)
        centre.rows("INSERT INTO last VALUES (8, 0, 'to be erased'); ALTER TABLE last RESET (multi_writer); DELETE FROM last WHERE k = 8")
        centre.rows("VACUUM (ERASE)")
        centre.kill()
        expect_equal(wire.files_with(centre.data, b"to be erased"), [])


def test_tables_fail_alone(program):
    status = "SELECT state, last_error FROM dbaspot.edge"
    with lone_node(program) as centre:
        centre.rows("".join(TABLE.format(name, "columns") for name in ("t", "picky", "gone")) + GRANT)
        edge = new_edge(centre)
        with edge.connect() as client:
            for change in ("ADD note text", "ALTER a SET NOT NULL", "ALTER b DROP DEFAULT", "DROP CONSTRAINT t_a_check",
                           "RENAME CONSTRAINT t_a_check TO c", "RESET (multi_writer)"):
                expect_error(client, f"ALTER TABLE t {change}", "0A000")
            for text in ("DROP TABLE t", "DROP SCHEMA public CASCADE", "COMMENT ON CONSTRAINT t_a_check ON t IS NULL"):
                expect_error(client, text, "0A000")
            client.rows("CREATE INDEX ON t (a); GRANT SELECT ON t TO PUBLIC; ALTER TABLE picky ADD CONSTRAINT own CHECK (a > 0); ANALYZE")
        centre.rows("CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE typed (k int PRIMARY KEY, m mood) WITH (multi_writer = columns);"
                    "GRANT SELECT ON typed TO shop; INSERT INTO typed VALUES (1, 'calm'); INSERT INTO picky VALUES (1, 0), (2, 2);"
                    "DROP TABLE gone; INSERT INTO t VALUES (1)")
        wait_for(lambda: all(f'table "{name}"' in (edge.rows(status)[0][1] or "") for name in ("typed", "picky", "gone")), "three errors")
        edge.rows("INSERT INTO t VALUES (2); INSERT INTO picky VALUES (3, 3); INSERT INTO gone VALUES (1)")
        for node in (centre, edge):
            becomes(node, "SELECT count(*), (SELECT count(*) FROM picky WHERE k > 1) FROM t", [["2", "2"]])
        online(edge, centre)
        becomes(edge, "SELECT state, synced_at FROM dbaspot.edge", [["failing", None]])
        edge.rows("CREATE TYPE mood AS ENUM ('calm'); ALTER TABLE picky DROP CONSTRAINT own")
        expect_equal([shown(sync(edge), table) for table in ("picky", "typed", "gone")], [shown(centre, "picky"), "(1,calm)", "(1,,new)"])
        expect_equal([value[:32] for value in edge.rows(status)[0]], ["failing", 'table "gone": the centre has dro'])
        edge.rows("DROP TABLE gone")
        becomes(edge, status, [["synced", None]])


def test_an_edge_cannot_bypass_triggers(program):
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT + "INSERT INTO t VALUES (1, 100);"
                    "CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';"
                    "CREATE TRIGGER no BEFORE UPDATE ON t FOR EACH ROW WHEN (new.a < old.a) EXECUTE FUNCTION no()")
        edge = new_edge(centre)
        edge.rows("UPDATE t SET a = 1")
        edge.rows("INSERT INTO t VALUES (2, 2)")
        becomes(edge, "SELECT state, last_error ~ 'bypass triggers' FROM dbaspot.edge", [["failing", "t"]])
        expect_equal(shown(centre), "(1,100,new)")
        centre.rows("ALTER TABLE t ENABLE ALWAYS TRIGGER no")
        expect_equal([shown(sync(edge)), shown(centre)], ["(1,100,new)(2,2,new)"] * 2)


def test_a_table_that_was_created_again_stays_empty(program):
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT + "INSERT INTO t VALUES (1), (2)")
        edge = new_edge(centre)
        centre.rows("DROP TABLE t;" + TABLE.format("t", "columns") + "GRANT ALL ON t TO shop; INSERT INTO t VALUES (3)")
        becomes(edge, "SELECT last_error ~ 'created another' FROM dbaspot.edge", [["t"]])
        edge.rows("DROP TABLE t")
        expect_equal([shown(sync(edge)), shown(centre)], ["(3,,new)"] * 2)


def test_revoked_rows_leave_the_edge(program):
    """More than a page of them. The edge's unsent write stays, and arrives after the next GRANT."""
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT + "INSERT INTO t SELECT generate_series(1, 3000)")
        edge = new_edge(centre)
        offline(edge).rows("INSERT INTO t VALUES (0)")
        centre.rows("REVOKE ALL ON t FROM shop")
        becomes(online(edge, centre), "SELECT count(*), max(k) FROM t", [["1", "0"]])
        expect_equal(centre.rows("SELECT count(*) FROM t; GRANT ALL ON t TO shop"), [["3000"]])
        for node in (edge, centre):
            becomes(node, "SELECT count(*) FROM t", [["3001"]])


def test_policies_confine_an_edge(program):
    with lone_node(program) as centre:
        centre.rows("""CREATE TABLE t (k text PRIMARY KEY, store text, v int) WITH (multi_writer = columns);
            CREATE TABLE serves (who name, store text); INSERT INTO serves VALUES ('shop', 'a'), ('shop', 'c');
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (store IN (SELECT store FROM serves WHERE who = current_user));
            INSERT INTO t VALUES ('a1', 'a', 0), ('a2', 'a', 0), ('a3', 'a', 0), ('c1', 'c', 0), ('b1', 'b', 424242), ('b3', 'b', 0), ('hidden-1', 'b', 0),
            ('hidden-2', 'b', 0); DELETE FROM t WHERE k = 'hidden-1';""" + GRANT)
        edge = new_edge(centre)
        expect_equal(shown(edge), "(a1,a,0)(a2,a,0)(a3,a,0)(c1,c,0)")
        offline(edge)
        for text in ("INSERT INTO t VALUES ('b2', 'b', 1)", "INSERT INTO t VALUES ('b1', 'a', 1)", "UPDATE t SET store = 'b' WHERE k = 'a1'",
                     "INSERT INTO t VALUES ('b3', 'a', 2); DELETE FROM t WHERE k = 'b3'",
                     "INSERT INTO t VALUES ('a4', 'a', 1), ('a5', 'a', 1); DELETE FROM t WHERE k = 'a5'"):
            edge.rows(text)
        centre.rows("DELETE FROM t WHERE k IN ('a2', 'hidden-2'); INSERT INTO t VALUES ('hidden-3', 'b', 0)")
        expect_equal(shown(sync(online(edge, centre))), "(a1,a,0)(a3,a,0)(a4,a,1)(c1,c,0)")
        expect_equal(shown(centre), "(a1,a,0)(a3,a,0)(a4,a,1)(b1,b,424242)(b3,b,0)(c1,c,0)(hidden-3,b,0)")
        centre.rows("UPDATE t SET store = 'b', v = 424242 WHERE k = 'a3'")
        becomes(edge, "SELECT string_agg(k, '' ORDER BY k) FROM t", [["a1a4c1"]])
        centre.rows("UPDATE serves SET store = 'd' WHERE store = 'c'")
        becomes(edge, "SELECT string_agg(k, '' ORDER BY k) FROM t", [["a1a4"]])
        centre.rows("INSERT INTO serves VALUES ('shop', 'c')")
        becomes(edge, "SELECT string_agg(k, '' ORDER BY k) FROM t", [["a1a4c1"]])
        edge.kill()
        stored = b"".join(path.read_bytes() for path in edge.data.rglob("*") if path.is_file())
        expect_equal([word in stored for word in (b"hidden-", b"424242", b"hides the row")], [False, False, True])


def test_definitions_run_without_a_superuser(program):
    with lone_node(program) as centre:
        centre.rows("CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC;" + TABLE.format("s.t", "function, conflict_function = who") + GRANT +
                    "GRANT ALL ON s.t TO shop; INSERT INTO s.t VALUES (1); CREATE FUNCTION s.who(o s.t, n s.t) RETURNS s.t IMMUTABLE "
                    "SECURITY DEFINER LANGUAGE sql AS 'SELECT n.k, n.a, current_user || ''/'' || session_user'")
        edge = offline(new_edge(centre))
        edge.rows("UPDATE s.t SET a = 1; ALTER TABLE s.t OWNER TO postgres; ALTER FUNCTION s.who OWNER TO postgres")  # as in the last release
        centre.rows("UPDATE s.t SET a = 2")
        expect_equal(shown(sync(online(edge, centre)), "s.t"), "(1,2,dbaspot_edge/dbaspot_edge)")
        expect_equal(edge.rows("SELECT rolsuper, rolcanlogin, rolcreaterole FROM pg_class JOIN pg_roles r ON r.oid = relowner WHERE relname = 't'"),
                     [["f", "f", "f"]])
        edge.rows("CREATE ROLE app; ALTER TABLE s.t OWNER TO app; ALTER FUNCTION s.who OWNER TO app")
        centre.rows("UPDATE s.t SET a = 3")
        expect_equal(sync(edge).rows("SELECT a, tableowner FROM s.t, pg_tables WHERE tablename = 't'"), [["3", "app"]])


def test_the_centres_expressions_do_not_get_a_writers_rights(program):
    functions = """CREATE TABLE private (v text); INSERT INTO private VALUES ('secret');
        CREATE FUNCTION who() RETURNS text STABLE LANGUAGE sql AS 'SELECT current_user::text';
        CREATE FUNCTION who_of(int) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT public.who() || $1';
        CREATE FUNCTION peek() RETURNS text LANGUAGE sql AS 'SELECT v FROM private';"""
    refused = {"reload": "pg_reload_conf()", "setting": "current_setting('edge_of')", "config": "set_config('a.b', 'c', false)",
               "reader": "peek()"}
    with lone_node(program) as centre:
        centre.rows(functions + TABLE.format("first", "columns") + GRANT)
        edge = new_edge(centre)
        edge.rows(functions)
        centre.rows("""CREATE TABLE t (k int PRIMARY KEY, a text DEFAULT who(), b text DEFAULT current_user,
            c text GENERATED ALWAYS AS (who_of(k)) STORED, d text DEFAULT current_setting('app.name', true),
            e uuid DEFAULT gen_random_uuid(), f timestamptz DEFAULT now(), CHECK (who() <> 'postgres')) WITH (multi_writer = columns);"""
                    + "".join(f"CREATE TABLE {name} (k int PRIMARY KEY, v text DEFAULT {call}) WITH (multi_writer = columns);"
                              for name, call in refused.items()) + "GRANT ALL ON ALL TABLES IN SCHEMA public TO shop")
        wait_for(lambda: len(edge.rows("SELECT 1 FROM pg_tables WHERE tableowner = 'dbaspot_edge'")) == 6, "the tables", 20)
        with offline(sync(edge)).connect() as client:
            client.rows("SET app.name = 'till'; INSERT INTO t VALUES (1); UPDATE t SET a = DEFAULT")
            client.send(wire.query("COPY t (k) FROM STDIN") + wire.message("d", b"2\n") + wire.message("c"))
            expect_equal(wire.error_of(client.until_ready()), None)
            expect_equal(client.rows("SELECT a, b, c, d FROM t ORDER BY k"),
                         [["dbaspot_edge", "postgres", f"dbaspot_edge{k}", "till"] for k in (1, 2)])
            for name in refused:
                expect_error(client, f"INSERT INTO {name} VALUES (1)", "42501")
            client.rows("CREATE ROLE app; ALTER TABLE t OWNER TO app; GRANT SELECT ON private TO dbaspot_edge")
            expect_equal(client.rows("INSERT INTO t VALUES (3) RETURNING a"), [["app"]])
            expect_equal(client.rows("INSERT INTO reader VALUES (1) RETURNING v"), [["secret"]])


def test_an_edges_own_triggers_run_as_their_functions_owners(program):
    """As they ran as a superuser in the last release, they need no grants. Nobody gains rights by naming another's function."""
    log = "CREATE FUNCTION {}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO {} VALUES (TG_NAME, current_user); RETURN NEW; END';"
    trigger = "CREATE {2} TRIGGER {0} AFTER INSERT ON t {3} FOR EACH ROW EXECUTE FUNCTION {1}(); RESET ROLE;" \
              "ALTER TABLE t ENABLE REPLICA TRIGGER {0};"
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT)
        edge = new_edge(centre)
        edge.rows("CREATE SCHEMA closed; CREATE TABLE closed.log (name text, who text); CREATE TABLE log (LIKE closed.log); CREATE ROLE app;"
                  "GRANT ALL ON log TO PUBLIC; GRANT CREATE ON SCHEMA public TO app; GRANT TRIGGER ON t TO app;"
                  + log.format("private", "closed.log") + log.format("shared", "log") + trigger.format("own", "private", "", "")
                  + trigger.format("deferred", "private", "CONSTRAINT", "INITIALLY DEFERRED") + "SET ROLE app;" + log.format("apps", "log")
                  + trigger.format("apps", "apps", "", "") + "SET ROLE app;" + trigger.format("borrowed", "shared", "", ""))
        centre.rows("INSERT INTO t VALUES (1)")
        expect_equal(sync(edge).rows("TABLE log UNION TABLE closed.log ORDER BY 1"),
                     [["apps", "app"], ["borrowed", "dbaspot_edge"], ["deferred", "postgres"], ["own", "postgres"]])


def test_a_conflict_function_outlives_a_new_column(program):
    bodies = {"t": "SELECT n.k, greatest(o.a, n.a), n.b", "u": "SELECT ROW(n.k, greatest(o.a, n.a), n.b)::u",
              "v": "BEGIN RETURN ROW(n.k, greatest(o.a, n.a), n.b); END"}
    function = "CREATE OR REPLACE FUNCTION {0}_max(o {0}, n {0}) RETURNS {0} IMMUTABLE LANGUAGE {2} AS '{1}';"
    with lone_node(program) as centre:
        for name, body in bodies.items():
            centre.rows(TABLE.format(name, f"function, conflict_function = {name}_max")
                        + function.format(name, body, "plpgsql" if "BEGIN" in body else "sql") + f"INSERT INTO {name} VALUES (1, 1), (2, 1)")
        centre.rows(GRANT)
        edge = offline(new_edge(centre))
        for name in bodies:
            edge.rows(f"UPDATE {name} SET a = 50")
            centre.rows(f"ALTER TABLE {name} ADD c text; UPDATE {name} SET c = 'none'; UPDATE {name} SET a = 20 WHERE k = 2")
        sync(online(edge, centre))
        expect_equal({shown(node, name) for node in (centre, edge) for name in bodies}, {"(1,50,new,none)(2,50,new,none)"})
        with edge.connect() as client:
            for text in (function.format("t", "SELECT n", "sql"), "DROP FUNCTION t_max", "ALTER FUNCTION t_max RENAME TO other",
                         "ALTER SCHEMA public RENAME TO other"):
                expect_error(client, text, "0A000")


def test_a_transaction_beyond_the_quota_is_rejected(program):
    with lone_node(program) as centre:
        centre.rows("SELECT dbaspot.create_tenant('shop'); ALTER ROLE shop LOGIN")
        centre.rows("CREATE DATABASE shop OWNER shop")
        centre.rows(TABLE.format("t", "columns"), user="shop", database="shop")
        centre.rows("SELECT dbaspot.set_tenant_limit('shop', 'storage', '1MB')")
        url = centre.url.replace("postgres@", "shop@").removesuffix("postgres") + "shop"
        edge = sync(centre.cluster.new(member=False).launch("--edge-of", url, "--edge-interval", "50ms").ready())
        edge.rows("INSERT INTO t SELECT i, 0, repeat(md5(i::text), 100) FROM generate_series(2, 600) i", database="shop")
        edge.rows("INSERT INTO t VALUES (1)", database="shop")
        sync(edge)
        expect_equal([node.rows("SELECT k FROM t", database="shop") for node in (centre, edge)], [[["1"]]] * 2)
        expect_equal(edge.rows("SELECT count(*), min(left(rejection, 5)) > '4' FROM dbaspot.conflicts", database="shop"), [["599", "t"]])


def test_an_edge_erases_what_it_has_sent(program):
    word = "qZ7xK2vW9pL4"
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT)
        edge = new_edge(centre)
        edge.rows(f"INSERT INTO t VALUES (1, 1, '{word}')")
        sync(edge)
        centre.rows("DELETE FROM t")
        sync(edge)

        def is_erased():
            edge.rows("VACUUM (ERASE)")
            return not wire.files_with(edge.data, word.encode())

        wait_for(is_erased, "the sent write to be erased")


def test_counters_add_up(program):
    create = "CREATE TABLE {} (k int PRIMARY KEY, stock {}, cash numeric(8, 2) NOT NULL DEFAULT 0) WITH (multi_writer = last_writer, counter_columns = '{}')"
    with lone_node(program) as centre:
        with centre.connect() as client:
            for kind, names in (("int", "stock"), ("text NOT NULL", "stock"), ("numeric NOT NULL", "stock"), ("int", "k"), ("int", "cash nope")):
                expect_error(client, create.format("t", kind, names), "0A000")
            client.rows(create.format("t", "int NOT NULL CHECK (stock >= 0)", "stock cash") + "; INSERT INTO t SELECT generate_series(1, 3), 10;" + GRANT)
            expect_error(client, "ALTER TABLE t SET (counter_columns = 'cash')", "0A000")
        one, two = offline(new_edge(centre)), offline(new_edge(centre))
        centre.rows("DELETE FROM t WHERE k = 3; INSERT INTO t VALUES (3, 50)")
        for edge, sold in ((one, 3), (two, 2)):
            edge.rows(f"UPDATE t SET stock = stock - {sold}, cash = cash - {sold} * 0.05 WHERE k <> 2; INSERT INTO t VALUES (4, {sold})")
            edge.rows("UPDATE t SET stock = stock - 6, cash = cash + 1 WHERE k = 2")  # only one of them can
        sync(online(one, centre))
        sync(online(two, centre), one)
        for node in (centre, one, two):
            expect_equal(shown(node), "(1,5,-0.25)(2,4,1.00)(3,50,0.00)(4,5,0.00)")
        two.rows("UPDATE t SET stock = stock - 1 WHERE k < 3")
        sync(two, one)
        expect_equal(shown(one)[:21], "(1,4,-0.25)(2,3,1.00)")


def test_repairs_send_only_differences(program):
    with lone_node(program, "--hint-retention", "0") as centre:
        centre.rows("CREATE TABLE t AS SELECT generate_series(1, 2000) k, 0 a; ALTER TABLE t SET (multi_writer = last_writer);"
                    "ALTER TABLE t ADD PRIMARY KEY (k);" + GRANT)
        edge, backup = new_edge(centre), centre.disk / "backup"
        expect_equal(centre.cluster.run("backup", centre.url, "--to", backup).returncode, 0)
        edge.stop()
        centre.rows("DELETE FROM t WHERE k = 1000")
        wait_for(lambda: centre.rows("SELECT FROM dbaspot.sites WHERE behind_since IS NOT NULL") == [], "expired hints")
        expect_equal(shown(sync(online(edge, centre))), shown(centre))
        expect_equal(edge.rows("SELECT rows_received BETWEEN 1 AND 32 FROM dbaspot.edge"), [["t"]])

        edge.rows("UPDATE t SET a = 1 WHERE k = 1")
        sync(edge)
        centre.kill()
        shutil.rmtree(centre.data)
        expect_equal(centre.cluster.run("restore", "--from", backup, "--data", centre.data, "--attach").returncode, 0)
        centre.launch().ready()
        expect_equal(shown(sync(edge)), shown(centre))
        expect_equal(centre.rows("SELECT count(*), sum(a) FROM t"), [["1999", "1"]])


def test_what_cannot_hold_is_refused(program):
    with lone_node(program) as node, node.connect() as client:
        client.rows(TABLE.format("t", "columns") + "CREATE TABLE o (k int PRIMARY KEY); INSERT INTO t VALUES (1)")
        dump = [f"{postgres.BIN}/pg_dump", "--restrict-key=k", node.url]
        before = subprocess.check_output(dump)
        for columns in ("k serial PRIMARY KEY", "k float8 PRIMARY KEY", "k int PRIMARY KEY REFERENCES o", "k int PRIMARY KEY DEFERRABLE"):
            expect_error(client, f"CREATE TABLE n ({columns}) WITH (multi_writer = columns)", "0A000")
        for change in ("ADD UNIQUE (a)", "DROP a", "RENAME a TO c", "RENAME TO u", "ALTER a TYPE bigint", "ADD c int DEFAULT 1",
                       "ADD c float8 DEFAULT random()", "DROP CONSTRAINT t_pkey", "SET (multi_writer = last_writer)",
                       "DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (b)"):
            expect_error(client, f"ALTER TABLE t {change}", "0A000")
        for text in ("TRUNCATE t", "CREATE UNIQUE INDEX CONCURRENTLY ON t (a)", "ALTER TABLE o ADD FOREIGN KEY (k) REFERENCES t"):
            expect_error(client, text, "0A000")
        expect_error(client, "ALTER TABLE o SET (multi_writer = on)", "22023")
        expect_error(client, "UPDATE t SET b = repeat('x', 9000000)", "54000")
        expect_error(client, r"SELECT dbaspot_sync('\x010101000000ff')", "08P01")
        expect_equal(subprocess.check_output(dump), before)
        client.rows("ALTER TABLE t RESET (multi_writer); TRUNCATE t; DROP TABLE t, o")
        subprocess.run([f"{postgres.BIN}/psql", "-qv", "ON_ERROR_STOP=1", node.url], input=before, check=True, capture_output=True)
        client.rows(GRANT)
        expect_equal(shown(new_edge(node)), "(1,,new)")


def test_the_example_runs(program):
    output = subprocess.check_output(["examples/edge.sh", program], text=True, timeout=180)
    expect_equal(output.count("has tea|7|5"), 3)


def write(node, stop, seed):
    """Returns the keys of its acknowledged inserts."""
    chance, inserted = random.Random(seed), []
    while not stop.wait(0.02):
        with contextlib.suppress(*UNREACHABLE), node.connect() as client:
            while not stop.wait(0.02):
                key, own = chance.randrange(6), chance.randrange(10, 1 << 30)
                client.rows(f"INSERT INTO t VALUES ({own});" + chance.choice([
                    f"INSERT INTO t VALUES ({key}, 20) ON CONFLICT (k) DO UPDATE SET a = t.a + 1",
                    f"UPDATE t SET b = '{own}' WHERE k = {key}", f"DELETE FROM t WHERE k = {key}"]))
                inserted.append(own)
    return inserted


def test_a_sharded_centre_fails_over(program):
    with ShardedCluster(program) as cluster:
        centre = cluster.roles()[1]
        centre.rows(TABLE.format("t", "columns, shards = 3") + GRANT)
        edge, stop = new_edge(centre), threading.Event()
        writers = [BACKGROUND.submit(write, node, stop, seed) for seed, node in enumerate((centre, edge))]
        try:
            for _ in range(20 if os.environ.get("SOAK") else 1):
                sync(edge)
                cluster.restart(cluster.leader())
                sync(online(sync(edge), centre))
        finally:
            stop.set()
        keys = {key for writer in writers for key in writer.result()}
        expect_equal(shown(sync(edge)), shown(centre))
        expect(keys and keys <= {int(key) for (key,) in centre.rows("SELECT k FROM t")}, "an acknowledged insert is lost")


if __name__ == "__main__":
    wire.main()
