#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Renames tables and columns to every name that a stored definition uses, one after the other in a random order.
The definitions must give what they give in PostgreSQL 18, also after they were printed and created again.

    tests/postgres18/renames_test.py PROGRAM [--seed N]"""

import argparse
import os
import random
import sys

from peer import postgres
from wire import Client, Server, error_of

TABLES = """CREATE TABLE r (k int PRIMARY KEY, v int, w int, UNIQUE (k, w)); INSERT INTO r VALUES (1, 10, 5), (2, 20, 5);
    CREATE TABLE s (k int, v int, u int); INSERT INTO s VALUES (1, 100, 7), (3, 300, 7);
    CREATE FUNCTION show(anyelement) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT $1::text';
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE ROLE reader; GRANT SELECT ON r, s TO reader"""
NAMES = ["old", "new", "excluded", "o", "c", "r", "s", "v", "unnest"]
BODIES = [
    "UPDATE r SET v = v + 1 WHERE k = 1 RETURNING concat(old.v, new.v, r.v)",
    "DELETE FROM r WHERE k = 1 RETURNING concat(new.v, '/', v)",
    "UPDATE r SET v = 0 WHERE k = 1 RETURNING WITH (OLD AS o, NEW AS c) concat(o.v, c.v, v)",
    "UPDATE r SET v = s.v FROM s WHERE s.k = r.k RETURNING concat(old.v, new.v, s.u)",
    "DELETE FROM r USING s WHERE s.k = r.k RETURNING concat(old.v, (SELECT max(s.v + old.v) FROM s))",
    "INSERT INTO r VALUES (1, 2, 3) ON CONFLICT (k) DO UPDATE SET v = r.v + excluded.v RETURNING concat(old.v, v)",
    "INSERT INTO r VALUES (1, 2, 3) ON CONFLICT (k) DO UPDATE SET v = (SELECT max(s.v + excluded.v) FROM s) RETURNING v::text",
    "MERGE INTO r USING s ON r.k = s.k WHEN MATCHED THEN UPDATE SET v = s.v RETURNING concat(old.v, new.v, s.v, r.v)",
    "WITH c AS (SELECT 1 AS k, 4 AS v) SELECT concat(c.v, r.v) FROM c JOIN r ON r.k = c.k",
    "SELECT (SELECT concat(max(r.v), min(o.v + r.v)) FROM r) FROM s o WHERE k = 1",
    "SELECT (SELECT concat(max(v), min(u + v)) FROM r) FROM s WHERE k = 1",
    "SELECT concat(r.v, unnest.unnest) FROM r, unnest(ARRAY[8]) WHERE k = 1 FOR UPDATE OF r",
    "SELECT concat(r, ROW(s, 1)) FROM r, s WHERE r.k = s.k",
    "SELECT string_agg(c::text, ',' ORDER BY c) FROM (SELECT v * 2 AS c FROM r GROUP BY c) q",
    "INSERT INTO r VALUES (1, 2, 5) ON CONFLICT (k, w) DO UPDATE SET w = r.w + excluded.w RETURNING concat(old.w, w)",
    "SELECT concat(public.r.v, s.v) FROM r JOIN s USING (k)",
]
CONDITIONS = [
    "EXISTS (SELECT FROM s o WHERE o.k = r.k AND o.v > r.v)",
    "EXISTS (SELECT FROM s WHERE s.k = r.k AND show(s) > show(r) || 'x' OR u = w + r.k + 1)",
    "EXISTS (WITH c AS (SELECT 1 AS k) SELECT FROM c, unnest(ARRAY[10]) o WHERE c.k = r.k AND o = r.v)",
    "show(r) LIKE '(1,%' AND EXISTS (SELECT FROM s r WHERE show(r) LIKE '(3,%')",
]
ROUTINE = "SELECT pg_get_functiondef('f'::regproc)"
QUERY = "SELECT concat(r.v, (SELECT max(o.v + r.v) FROM s o), (WITH c AS (SELECT 1 AS v) SELECT max(c.v + s.v) FROM c, s)) FROM r"
# A definition, a statement that shows its meaning, and a query for the statements that make it again.
CASES = [(f"CREATE FUNCTION f() RETURNS text LANGUAGE sql BEGIN ATOMIC {body}; END", "SELECT f()", ROUTINE) for body in BODIES] + [
    (f"CREATE VIEW f AS {QUERY}", "TABLE f", "SELECT 'CREATE OR REPLACE VIEW f AS ' || pg_get_viewdef('f')"),
    (f"CREATE MATERIALIZED VIEW f AS {QUERY}", "REFRESH MATERIALIZED VIEW f; TABLE f",
     "SELECT 'DROP MATERIALIZED VIEW f; CREATE MATERIALIZED VIEW f AS ' || pg_get_viewdef('f')"),
    *[(f"ALTER TABLE r ENABLE ROW LEVEL SECURITY; CREATE POLICY f ON r USING ({condition})", "SET LOCAL ROLE reader; TABLE {r}",
       "SELECT format('ALTER POLICY f ON {r} USING (%s)', qual) FROM pg_policies") for condition in CONDITIONS],
    ("CREATE TRIGGER f BEFORE UPDATE ON r FOR EACH ROW WHEN (old.w < new.w AND old.k = 1) EXECUTE FUNCTION refuse()",
     "UPDATE {r} SET {w} = 9; TABLE {r}", "SELECT 'DROP TRIGGER f ON {r}; ' || pg_get_triggerdef(oid) FROM pg_trigger WHERE tgname = 'f'"),
    ("ALTER TABLE r ADD CONSTRAINT f CHECK (show(r) LIKE '(%' AND w > 0)", "INSERT INTO {r} VALUES (7, 7, 7)",
     "SELECT 'ALTER TABLE {r} DROP CONSTRAINT f, ADD CONSTRAINT f ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE conname = 'f'"),
    ("CREATE UNIQUE INDEX f ON r (show(r))", "INSERT INTO {r} VALUES (7, 10, 5)", "SELECT 'DROP INDEX f; ' || pg_get_indexdef('f'::regclass)"),
]


def outcome(client, text):
    client.rows("SAVEPOINT probe")
    answer = client.run(text)
    client.rows("ROLLBACK TO probe")
    return error_of(answer) or sorted(repr(m.columns()) for m in answer if m.kind == "D")


def renames(chance):
    """Each is a statement, and the present names of the tables r and s and of the column w."""
    now = {"r": "r", "s": "s", "w": "w"}
    steps = [(what, name) for what in now for name in NAMES]
    chance.shuffle(steps)
    for what, name in steps:
        if name in (("k", "v") if what == "w" else (now["r"], now["s"])):
            continue
        text = f"ALTER TABLE {now['r']} RENAME {now['w']} TO {name}" if what == "w" else f"ALTER TABLE {now[what]} RENAME TO {name}"
        now[what] = name
        yield text, now


def find_difference(ours, theirs, case, chance):
    definition, probe, printer = case
    for client in (ours, theirs):
        client.rows(f"BEGIN; {TABLES}; {definition}")
    history = [definition]
    for text, now in renames(chance):
        history.append(text)
        theirs.rows(text)
        if error := error_of(ours.run(text)):
            return history, error
        wanted = outcome(theirs, probe.format(**now))
        for before in ("", ours.value(printer.format(**now)) + "; "):
            if (found := outcome(ours, before + probe.format(**now))) != wanted:
                return history, f"{before}{probe} gives {found}, not {wanted}"
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    chance, failed = random.Random(options.seed), 0
    with postgres.version_18() as peer, Server(options.program, "--postgres-version=18") as server:
        with Client(server) as ours, Client(peer) as theirs:
            for case in CASES * 2:
                if difference := find_difference(ours, theirs, case, chance):
                    print(";\n".join(difference[0]), f"\nseed {options.seed}: {difference[1]}\n")
                    failed += 1
                for client in (ours, theirs):
                    client.rows("ROLLBACK")
    print(f"{2 * len(CASES) - failed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
