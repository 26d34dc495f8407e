#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Row-level security gives PostgreSQL's results: for a script, for random policies and statements, and in dumps.

    tests/access/policy_test.py DBASPOT [TEST...]
"""

import os
import random
import subprocess
from contextlib import ExitStack
from pathlib import Path

from answers import equal, fails, outcome
from postgres import Postgres
from sharded import ShardedServer
from wire import Client, Server, expect, main

ROUNDS = 1500 if os.environ.get("SOAK") else 25


def test_the_script_has_postgres_outcomes(program):
    differences = []
    with Server(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        for line in (Path(__file__).parent / "policies.sql").read_text().splitlines():
            if line.startswith("--"):
                continue
            found, wanted = (outcome(c, line.lstrip("~"), messages="~" not in line) for c in (ours, theirs))
            if found != wanted:
                differences.append(f"{line}\n  found  {found}\n  wanted {wanted}")
    expect(not differences, "\n".join(differences))


SETUP = """CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE team; GRANT team TO ann;
CREATE FUNCTION peek(int) RETURNS bool LANGUAGE plpgsql STABLE AS $$BEGIN RAISE NOTICE 'saw %', $1; RETURN true; END$$;
CREATE TABLE t (id int PRIMARY KEY, a int, b int, who text); CREATE INDEX ON t (a);
CREATE TABLE u (id int PRIMARY KEY, a int, b int, who text);
CREATE TABLE p (id int PRIMARY KEY, a int, b int, who text) PARTITION BY RANGE (id);
CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (MINVALUE) TO (20); CREATE TABLE p2 PARTITION OF p DEFAULT;
CREATE TABLE k (n int, who text); GRANT ALL ON t, u, p, k TO PUBLIC;
INSERT INTO t SELECT i, nullif(i * 7 % 11, 10), i % 4, (ARRAY['ann', 'bob', NULL])[1 + i % 3] FROM generate_series(1, 40) i;
INSERT INTO u SELECT id, b, a, who FROM t WHERE id % 5 > 0; INSERT INTO p SELECT * FROM t;
INSERT INTO k VALUES (1, 'ann'), (2, 'ann'), (2, 'bob'), (5, 'bob'), (NULL, 'bob');
ALTER TABLE t ENABLE ROW LEVEL SECURITY; ALTER TABLE u ENABLE ROW LEVEL SECURITY;
ALTER TABLE p ENABLE ROW LEVEL SECURITY"""


def condition(rng, table, depth=0):
    n = rng.randrange(10)
    if depth < 2 and rng.random() < 0.3:
        return f"({condition(rng, table, depth + 1)} {rng.choice(['AND', 'OR'])} {condition(rng, table, 2)})"
    return rng.choice([
        "true", "who = current_user", f"a < {n}", f"b <> {n % 4}", f"id % 3 <> {n % 3}", "a IS NOT NULL", f"id > {n}",
        "b = current_setting('app.b')::int", "a IN (SELECT n FROM k WHERE k.who = current_user)",
        f"EXISTS (SELECT FROM k WHERE k.n = {table}.b)", f"NOT EXISTS (SELECT FROM k WHERE k.n = {table}.a)",
        "a <= (SELECT max(n) FROM k)", f"b < (SELECT count(*) FROM k WHERE k.who = {table}.who)",
        *([f"id IN (SELECT id FROM u WHERE u.b < {n})"] if table != "u" else [])])


def policy(rng, table, name):
    command = rng.choice(["ALL", "ALL", "ALL", "SELECT", "SELECT", "INSERT", "UPDATE", "DELETE"])
    text = (f"CREATE POLICY {name} ON {table} AS {rng.choice(['PERMISSIVE'] * 3 + ['RESTRICTIVE'])} FOR {command} "
            f"TO {rng.choice(['PUBLIC', 'PUBLIC', 'team', 'bob', 'ann, bob'])}")
    if command != "INSERT":
        text += f" USING ({condition(rng, table)})"
    if command == "INSERT" or (command in ("ALL", "UPDATE") and rng.random() < 0.4):
        text += f" WITH CHECK ({condition(rng, table)})"
    return text


def statement(rng):
    x, y = rng.choice("tup"), rng.choice("tup")
    key, n = rng.randrange(1, 45), rng.randrange(10)
    where = rng.choice([f"x.id = {key}", f"x.a = {n}", f"x.id < {key}", f"x.a + x.b > {n}", "true"])
    row = f"{rng.randrange(10)}, {rng.randrange(4)}, '{rng.choice(['ann', 'bob'])}'"
    returning = rng.choice(["", " RETURNING *"])
    return rng.choice([
        f"SELECT * FROM {x} x WHERE {where}", f"SELECT a FROM {x} WHERE id = {key}",
        f"SELECT b, count(*), max(id) FROM {x} x WHERE {where} GROUP BY b",
        f"SELECT id FROM {x} x ORDER BY id DESC LIMIT 3", f"SELECT id FROM {x} x WHERE {where} FOR UPDATE",
        f"SELECT x.id, y.id FROM {x} x {rng.choice(['', 'LEFT', 'FULL'])} JOIN {y} y ON y.id = x.a WHERE {where}",
        f"SELECT id FROM {x} x WHERE {where} AND {rng.choice(['', 'NOT'])} EXISTS (SELECT FROM {y} y WHERE y.a = x.b)",
        f"SELECT id, (SELECT sum(y.id) FROM {y} y WHERE y.b = x.b) FROM {x} x WHERE {where}",
        f"INSERT INTO {x} VALUES ({key + 50}, {row}){returning}",
        f"INSERT INTO {x} VALUES ({key}, {row}) ON CONFLICT (id) DO UPDATE SET a = excluded.a{returning}",
        f"INSERT INTO {x} SELECT id + 100, a, b, who FROM {y} x WHERE {where}",
        f"UPDATE {x} x SET a = {n} WHERE {where}{returning}", f"UPDATE {x} SET b = {n % 4}",
        f"UPDATE {x} x SET id = x.id + 100 FROM {y} y WHERE y.id = x.id AND {where}",
        f"DELETE FROM {x} x WHERE {where}{returning}", f"DELETE FROM {x}",
        f"MERGE INTO {x} x USING (VALUES ({key})) v (n) ON x.id = n WHEN MATCHED AND x.b = 0 THEN DELETE "
        f"WHEN MATCHED THEN UPDATE SET a = {n} WHEN NOT MATCHED THEN INSERT VALUES (n + 50, {row})"])


def probes(rng, table):
    """Statements that would show a hidden row to peek()."""
    n = rng.randrange(10)
    return [f"SELECT id FROM {table} WHERE peek(id) AND a < {n}",
            f"SELECT 1 FROM k JOIN {table} x ON x.a = k.n AND peek(x.id + 0 * k.n)",
            f"SELECT 1 FROM generate_series(1, 40) g JOIN {table} x ON x.id = g WHERE peek(x.id) OR g < 0",
            f"SELECT (SELECT count(*) FROM {table} x WHERE x.b = k.n AND peek(x.id)) FROM k",
            f"SELECT 1 FROM (SELECT peek(id) AS seen FROM {table}) s WHERE seen"]


def compare_random(ours, theirs, rounds):
    seed = int(os.environ.get("SEED", random.randrange(1 << 30) if os.environ.get("SOAK") else 1))
    rng = random.Random(seed)
    for client in (ours, theirs):
        client.rows(SETUP)
    for _ in range(rounds):
        policies = [(table, f"p{i}") for table in "tup" for i in range(rng.randrange(1, 5))]
        script = "; ".join([*(policy(rng, *p) for p in policies), *rng.choice([[], ["ANALYZE"]]),
                            f"SET ROLE {rng.choice(['ann', 'bob'])}", f"SET app.b = {rng.randrange(4)}"])
        for client in (ours, theirs):
            client.rows(script)
        for _ in range(16):
            sql = f"BEGIN; {statement(rng)}; RESET ROLE; TABLE t; TABLE u; TABLE p"
            found, wanted = outcome(ours, sql), outcome(theirs, sql)
            expect(found == wanted, f"seed {seed}: {script}; {sql}\nfound  {found}\nwanted {wanted}")
            for client in (ours, theirs):
                client.rows("ROLLBACK")
        table = rng.choice("tup")
        visible = {f"saw {row[0]}" for row in theirs.rows(f"SELECT id FROM {table}")}
        for sql in probes(rng, table):
            seen = set(outcome(ours, sql)[2])
            expect(seen <= visible, f"seed {seed}: {script}; {sql} reveals {seen - visible}")
        for client in (ours, theirs):
            client.rows("RESET ROLE; " + "; ".join(f"DROP POLICY {name} ON {table}" for table, name in policies))


def test_random_policies_give_postgres_rows(program):
    with Server(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        compare_random(ours, theirs, ROUNDS)


def test_random_policies_hold_on_shards(program):
    with ShardedServer(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        compare_random(ours, theirs, ROUNDS // 8)


def test_dumps_and_psql_show_policies_as_postgres_does(program):
    def run(tool, server, *arguments, text=None):
        place = server.where if isinstance(server, Postgres) else ("127.0.0.1", server.port)
        return subprocess.run([tool, "-h", place[0], "-p", str(place[1]), "-U", "postgres", *arguments], input=text,
                              check=True, capture_output=True, text=True).stdout

    rng = random.Random(2)
    script = "; ".join([SETUP, *(policy(rng, table, f"p{i}") for table in "tup" for i in range(12)),
                        "ALTER TABLE u FORCE ROW LEVEL SECURITY; COMMENT ON POLICY p0 ON t IS 'first'"])
    listing = "SELECT * FROM pg_policies ORDER BY 2, 3"
    with ExitStack() as stack:
        servers = [stack.enter_context(Server(program)), stack.enter_context(Postgres())]
        for server in servers:
            with Client(server) as client:
                client.rows(script)
                client.rows("CREATE DATABASE again")
        for command in (listing, r"\d t", r"\d u", r"\dp t"):
            equal(*(run("psql", server, "-X", "-c", command) for server in servers))
        dump = run("pg_dump", servers[0], "postgres")
        for server in servers:
            run("psql", server, "-X", "-v", "ON_ERROR_STOP=1", "again", text=dump)
            equal(run("psql", server, "-X", "-c", listing, "again"), run("psql", servers[1], "-X", "-c", listing))
        with Client(servers[0]) as client:
            client.rows("CREATE DATABASE copy TEMPLATE again")
        for database in ("again", "copy"):
            rows = "SET ROLE ann; SET app.b = 1; SELECT id FROM t UNION ALL SELECT -id FROM p ORDER BY 1"
            equal(run("psql", servers[0], "-X", "-c", rows, database), run("psql", servers[1], "-X", "-c", rows))


def test_definitions_need_no_usage_on_their_schemas(program):
    script = """
        CREATE ROLE reader; CREATE SCHEMA shut; CREATE TYPE shut.mood AS ENUM ('x'); CREATE TABLE shut.t (id int, m shut.mood);
        CREATE FUNCTION shut.f(bigint) RETURNS bool LANGUAGE sql AS 'SELECT true';
        CREATE VIEW v AS SELECT id, shut.f(id) FROM shut.t WHERE m = 'x';
        CREATE FUNCTION g(a bigint) RETURNS bool LANGUAGE sql BEGIN ATOMIC SELECT shut.f(a); END;
        CREATE TABLE t (r int); CREATE POLICY p ON t USING (EXISTS (SELECT 1 FROM shut.t s WHERE id = r AND shut.f(id)))"""
    shown = []
    with Server(program) as ours, Postgres() as peer:
        for server in (ours, peer):
            with Client(server) as client:
                client.rows(script)
                client.rows("SET ROLE reader")
                shown.append(client.rows("SELECT pg_get_viewdef('v'::regclass), pg_get_functiondef('g'::regproc), qual "
                                         "FROM pg_policies"))
                for sql in ("TABLE shut.t", "SELECT shut.f(1)", "CREATE TEMP VIEW w AS SELECT shut.f(1)"):
                    fails(client, sql, "42501")
    equal(*shown)


def test_a_session_can_use_more_policies_than_it_caches(program):
    with Server(program) as server, Client(server) as client:
        client.rows("""CREATE ROLE reader; CREATE TABLE t AS SELECT generate_series(1, 50) id; GRANT SELECT ON t TO reader;
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (false)""")
        for limit in [*range(40), 0, 39]:
            client.rows(f"RESET ROLE; ALTER POLICY p ON t USING (id <= {limit} AND id::text <> '{'x' * 1000}'); SET ROLE reader")
            equal([client.value("SELECT count(*) FROM t") for _ in range(2)], [str(limit)] * 2)


if __name__ == "__main__":
    main()
