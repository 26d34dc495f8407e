#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Child tables, users' range types and nondeterministic collations where SQL files do not reach: dumps, copies of
databases, COPY, concurrent writers, publications and privileges."""

import pathlib
import random
import struct
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tools"))

from postgres import BIN, Postgres
from wire import Client, Server, error_of, expect, main, message, query, wait_for

SCHEMA = """
CREATE TYPE hours AS RANGE (subtype = time);
CREATE TYPE words AS RANGE (subtype = text, collation = "C", multirange_type_name = pages);
CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE shop (id serial PRIMARY KEY, name text COLLATE nocase UNIQUE, open hours DEFAULT '[8:00,18:00)',
                   n int NOT NULL DEFAULT 0 CHECK (n >= 0), CONSTRAINT own CHECK (id < 50) NO INHERIT);
CREATE TABLE stock (range pages, n int NOT NULL DEFAULT 0);
CREATE TABLE bookshop (name text COLLATE nocase PRIMARY KEY, shelves int, twice int GENERATED ALWAYS AS (n * 2) STORED)
    INHERITS (shop, stock);
ALTER TABLE shop ADD late int;
ALTER TABLE ONLY bookshop ALTER n SET DEFAULT 5;
CREATE VIEW names AS SELECT id, name FROM ONLY shop;
ALTER VIEW names ALTER name SET DEFAULT 'unnamed';
INSERT INTO shop (name) VALUES ('Corner');
INSERT INTO bookshop (id, name, range, shelves) VALUES (70, 'Folio', pages(words('a', 'f g')), 3);
"""
FACTS = """
SELECT tableoid::regclass, name, open, n FROM shop ORDER BY id;
SELECT range, shelves, twice FROM bookshop WHERE name = 'FOLIO';
SELECT attname, attislocal, attinhcount FROM pg_attribute WHERE attrelid = 'bookshop'::regclass AND attnum > 0 ORDER BY 1;
SELECT conname, conislocal, connoinherit FROM pg_constraint WHERE connamespace = 'public'::regnamespace ORDER BY 1, 2;
SELECT hours('1:00', '2:00')::hours_multirange;
BEGIN; INSERT INTO names DEFAULT VALUES RETURNING name; INSERT INTO bookshop (name) VALUES ('x') RETURNING n; ROLLBACK
"""


def database(server, name, script=SCHEMA):
    with Client(server) as c:
        c.rows(f"CREATE DATABASE {name}")
    c = Client(server, database=name)
    c.rows(script)
    return c


def tool(program, where, name, *arguments, text=None):
    command = [f"{BIN}/{program}", "-h", str(where[0]), "-p", str(where[1]), "-U", "postgres", "-d", name, *arguments]
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    expect(done.returncode == 0, done.stderr)
    return done.stdout


def test_dumps_restore_here_and_into_postgresql(server):
    here = ("127.0.0.1", server.port)
    with Postgres() as peer, database(peer, "original") as theirs, database(server, "original") as ours:
        dump = tool("pg_dump", here, "original")
        wanted = theirs.rows(FACTS)
        expect(ours.rows(FACTS) == wanted, "the original")
        for target, where in ((server, here), (peer, peer.where)):
            with database(target, "restored", "SELECT") as c:
                tool("psql", where, "restored", "-X", "-v", "ON_ERROR_STOP=1", text=dump)
                expect(c.rows(FACTS) == wanted, f"{where}: {c.rows(FACTS)}")


def test_definitions_keep_their_columns_when_a_dump_reorders_them(server):
    script = """
        CREATE TABLE p (id int, a text); CREATE TABLE c (b text) INHERITS (p); CREATE TABLE o (id int, b text, z text);
        CREATE VIEW captured AS SELECT b, z FROM (SELECT id, z FROM o) o JOIN c USING (id);
        ALTER TABLE p ADD z text; CREATE TABLE g (n text) INHERITS (c);
        INSERT INTO g VALUES (1, 'a', 'b', 'z', 'n'); INSERT INTO o VALUES (1, 'b', 'other');
        CREATE VIEW plain AS SELECT id, a, b, z FROM c;
        CREATE VIEW below AS SELECT a, b, z, n, tableoid::regclass::text AS source FROM ONLY g;
        CREATE VIEW merged AS SELECT b, a, c.z FROM c JOIN o USING (b);
        CREATE VIEW hidden AS SELECT j.a, j.b FROM (c CROSS JOIN (SELECT) s) j;
        CREATE VIEW twice AS SELECT (SELECT max(b) FROM c WHERE c.z > 'y'), c.z FROM c;
        CREATE VIEW listed AS SELECT x FROM c c (i, j, x);
        CREATE MATERIALIZED VIEW kept AS SELECT a, b FROM c;
        CREATE POLICY known ON o USING (b IN (SELECT c.b FROM c WHERE c.a = 'a')); ALTER TABLE o ENABLE ROW LEVEL SECURITY;
        GRANT SELECT ON o, c TO PUBLIC;
        CREATE FUNCTION fill() RETURNS void BEGIN ATOMIC
            MERGE INTO c USING (SELECT 2 AS i) s ON c.id = s.i WHEN NOT MATCHED THEN INSERT VALUES (2, 'a2', 'b2', 'z2');
            WITH added AS (INSERT INTO c VALUES (3, 'a3', 'b3', 'z3')) SELECT; END;
        ALTER TABLE p RENAME a TO aa; ALTER TABLE c RENAME b TO bb"""
    wanted = {"captured": ["b", "other"], "plain": ["1", "a", "b", "z"], "below": ["a", "b", "z", "n", "g"], "merged": ["b", "a", "z"],
              "hidden": ["a", "b"], "twice": ["b", "z"], "listed": ["b"], "kept": ["a", "b"]}
    here = ("127.0.0.1", server.port)
    with database(server, "reordered", script) as c:
        c.rows("CREATE ROLE reader")
        dump = tool("pg_dump", here, "reordered")
    with Postgres() as peer:
        for target, where in ((server, here), (peer, peer.where)):
            with database(target, "in_order", "SELECT" if target is server else "CREATE ROLE reader") as c:
                tool("psql", where, "in_order", "-X", "-v", "ON_ERROR_STOP=1", text=dump)
                found = {view: c.rows(f"TABLE {view}")[0] for view in wanted}
                expect(found == wanted, f"{where}: {found}")
                c.rows("SELECT fill(); UPDATE plain SET b = b || '!' WHERE id = 3")
                expect(c.rows("SELECT bb, z FROM ONLY c ORDER BY id") == [["b2", "z2"], ["b3!", "z3"]], "the inserted rows")
                c.rows("SET ROLE reader")
                expect(c.rows("SELECT z FROM o") == [["other"]], "the policy")


SHAPES = ["SELECT {a}, {b} FROM {t}", "SELECT * FROM ONLY {t}", "SELECT {a}, count(*) FROM {t} x GROUP BY {a} ORDER BY {a}",
          "SELECT * FROM {t} JOIN (SELECT {a} FROM {t}) s USING ({a})", "SELECT * FROM {t} NATURAL JOIN (SELECT {b} FROM {t}) s",
          "SELECT j.* FROM ({t} CROSS JOIN o) j", "SELECT {a}, (SELECT max({b}) FROM {t}) FROM {t}", "SELECT * FROM {t} x (i, j)",
          "SELECT {a}, n0 FROM o, {t}", "SELECT n0 FROM o WHERE EXISTS (SELECT FROM {t} WHERE {a} < {b} AND n0 > '')",
          "WITH w AS (SELECT {a} FROM {t}) SELECT {b} FROM {t} UNION ALL TABLE w", "SELECT {b} FROM {t} TABLESAMPLE SYSTEM (100)"]


def random_history(client, chance):
    """Adds, renames and drops columns in a family of tables, between views on them. Each column has a value of its own."""
    client.rows("""CREATE TABLE p (k text, l text); CREATE TABLE q (m text); CREATE TABLE c (own text) INHERITS (p, q);
                   CREATE TABLE g () INHERITS (c); CREATE TABLE o AS SELECT 'o' AS n0;
                   INSERT INTO c VALUES ('k', 'l', 'm', 'own'); INSERT INTO g TABLE c""")
    for step in range(30):
        table, name = chance.choice("pqccgg"), f"n{chance.randrange(8)}"
        columns = [row[0] for row in client.rows(
            f"SELECT attname FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum")]
        a, b = chance.choice(columns or ["k"]), chance.choice(columns or ["k"])
        view = f"CREATE VIEW v{step} AS {chance.choice(SHAPES).format(t=table, a=a, b=b)}"
        changes = [f"ALTER TABLE {table} ADD {name} text; UPDATE {table} SET {name} = '{step}'", f"ALTER TABLE {table} RENAME {a} TO {name}"]
        client.run(chance.choice(changes * 2 + [f"ALTER TABLE {table} DROP {a}"] + [view] * 5))  # some are refused


def test_views_outlast_a_dump_after_random_histories(server):
    def contents(client):
        return {view: sorted(client.rows(f"TABLE {view}")) for (view,) in client.rows("SELECT viewname FROM pg_views WHERE schemaname = 'public'")}

    here, compared = ("127.0.0.1", server.port), 0
    for seed in range(6):
        with database(server, f"history{seed}", "SELECT") as original, database(server, f"restored{seed}", "SELECT") as restored:
            random_history(original, random.Random(seed))
            tool("psql", here, f"restored{seed}", "-X", "-v", "ON_ERROR_STOP=1", text=tool("pg_dump", here, f"history{seed}"))
            wanted, found = contents(original), contents(restored)
            differing = {view: (original.rows(f"SELECT pg_get_viewdef('{view}')"), wanted[view], found[view])
                         for view in wanted if wanted[view] != found[view]}
            expect(not differing, f"seed {seed}: {differing}")
            compared += len(wanted)
    expect(compared > 50, f"only {compared} views")


def test_a_copied_database_has_its_own_types_and_family(server):
    with database(server, "model") as c:
        wanted = c.rows(FACTS)
    with Client(server) as c:
        c.rows("CREATE DATABASE twin TEMPLATE model")
        c.rows("DROP DATABASE model")
    with Client(server, database="twin") as c:
        expect(c.rows(FACTS) == wanted, c.rows(FACTS))


def test_copy_leaves_out_children(server):
    with database(server, "copied") as c:
        rows = [m.body for m in c.run("COPY shop (name) TO STDOUT") if m.kind == "d"]
        expect(rows == [b"Corner\n"], rows)


def test_copy_counts_rows_that_a_view_trigger_drops(server):
    script = """CREATE VIEW v AS SELECT 1 AS a;
        CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
        CREATE TRIGGER t INSTEAD OF INSERT ON v FOR EACH ROW EXECUTE FUNCTION nothing()"""
    with database(server, "counted", script) as c:
        c.send(query("COPY v FROM STDIN"), message("d", b"1\n2\n"), message("c"))
        expect([m.body for m in c.until_ready() if m.kind == "C"] == [b"COPY 2\0"], "the tag")


def test_binary_copy_refuses_a_ctid_that_is_no_tid(server):
    script = """CREATE TABLE small (id int PRIMARY KEY); CREATE TABLE large (id bigint PRIMARY KEY);
        CREATE TABLE named (id text PRIMARY KEY);
        INSERT INTO small VALUES (1); INSERT INTO large VALUES (1::bigint << 60); INSERT INTO named VALUES ('a')"""
    with database(server, "scanned", script) as c:
        for table, error in (("small", None), ("large", "0A000"), ("named", "0A000")):
            expect(error_of(c.run(f"COPY (SELECT ctid FROM {table}) TO STDOUT (FORMAT binary)")) == error, table)


def test_binary_copy_sends_a_ctid_only_if_signed_readers_get_it_right(server):
    """DuckDB reads block and offset as signed numbers, adds them up, and splits the sum again for its UPDATE."""
    readable = (0, 2**15 - 1, 2**15, 2**16 - 1, 2**16, 2**16 + 2**15, 2**31 - 1, -1, -2**15 - 1, -2**31)
    others = (2**31, 2**46, 2**47, 2**48 - 2**31, 2**48 - 1, -2**31 - 1)
    script = f"CREATE TABLE t (id bigint PRIMARY KEY); INSERT INTO t SELECT unnest('{set(readable + others)}'::bigint[])"
    with database(server, "signed", script) as c:
        for key in readable + others:
            answer = c.run(f"COPY (SELECT ctid FROM t WHERE id = {key}) TO STDOUT (FORMAT binary)")
            if key in others and error_of(answer) == "0A000":
                continue
            block, offset = struct.unpack(">ih", b"".join(m.body for m in answer if m.kind == "d")[-8:-2])
            found = c.rows("SELECT id FROM t WHERE ctid = '({},{})'".format(*divmod((block << 16) + offset, 2**16)))
            expect(found == [[str(key)]], f"{key}: ({block},{offset}) finds {found}")


def test_a_waiting_update_keeps_the_newest_columns_of_a_child(server):
    with database(server, "raced") as first, Client(server, database="raced") as second:
        first.rows("BEGIN; UPDATE bookshop SET shelves = 4, n = n + 1")
        second.send(query("UPDATE shop SET n = n + 10 WHERE id = 70"))
        wait_for(lambda: first.value("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0", "the wait")
        first.rows("COMMIT")
        expect(error_of(second.until_ready()) is None, "the second update")
        expect(first.rows("SELECT shelves, n, twice FROM bookshop") == [["4", "16", "32"]], "a change is lost")


def test_a_publication_takes_the_children_of_the_moment(server):
    with database(server, "published") as c:
        c.rows("CREATE PUBLICATION every FOR TABLE shop; CREATE PUBLICATION one FOR TABLE ONLY shop")
        c.rows("CREATE TABLE kiosk () INHERITS (shop)")
        found = c.rows("SELECT pubname, tablename FROM pg_publication_tables ORDER BY 1, 2")
        expect(found == [["every", "bookshop"], ["every", "shop"], ["one", "shop"]], found)


def test_privileges_and_policies_are_those_of_the_named_table(server):
    with database(server, "guarded") as c:
        c.rows("""CREATE ROLE clerk; GRANT SELECT, UPDATE ON shop TO clerk; GRANT CREATE ON SCHEMA public TO clerk;
            ALTER TABLE bookshop ENABLE ROW LEVEL SECURITY; ALTER TABLE shop ENABLE ROW LEVEL SECURITY;
            CREATE POLICY big ON shop USING (id > 9) WITH CHECK (n < 9); SET ROLE clerk""")
        expect(c.rows("UPDATE shop SET n = 6 RETURNING name") == [["Folio"]], "the parent's policy")
        for statement in ("UPDATE shop SET n = 9", "TABLE bookshop", "CREATE TABLE mine () INHERITS (shop)"):
            expect(error_of(c.run(statement)) == "42501", statement)


if __name__ == "__main__":
    main(Server)
