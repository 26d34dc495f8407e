#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The settings enable_... and hints change plans, and never results.

    tests/server/hints_test.py DBASPOT [TEST...]
"""

import random
import sys

sys.dont_write_bytecode = True

from checks import same  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

SCHEMA = """CREATE EXTENSION pg_hint_plan;
    CREATE TABLE a (id int PRIMARY KEY, x int, y int); CREATE INDEX a_x ON a (x); CREATE INDEX a_y ON a (y);
    CREATE TABLE b (id int PRIMARY KEY, a_id int); CREATE TABLE c (id int PRIMARY KEY, b_id int);
    CREATE TABLE p (n int) PARTITION BY LIST (n); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
    CREATE TABLE p2 PARTITION OF p DEFAULT; INSERT INTO p VALUES (1), (2);
    INSERT INTO a SELECT i, i, i % 10 FROM generate_series(1, 5000) i; INSERT INTO b SELECT id, id FROM a;
    INSERT INTO c SELECT id, id FROM a; ANALYZE"""
FEW = "SELECT y FROM a WHERE x = 7 AND y = 7"
MANY = "SELECT sum(y) FROM a WHERE x > 0"
JOIN = "SELECT sum(y) FROM b JOIN a ON a.id = a_id"
POINT_JOIN = JOIN + " WHERE b.id = 5"
THREE = "SELECT sum(y) FROM a JOIN b ON a.id = a_id JOIN c ON b.id = b_id"


def plan(c, text):
    return "\n".join(row[0] for row in c.rows(f"EXPLAIN (COSTS OFF) {text}"))


def changes(c, text, word, steered):
    """Whether the plan has the word differs between the two, and the rows do not."""
    before, rows = plan(c, text), c.rows(text)
    c.rows("BEGIN")
    if steered.startswith("SET"):
        c.rows(steered)
    else:
        text = f"/*+ {steered} */ {text}"
    expect((word in before) != (word in plan(c, text)), f"{steered}: {word}:\n{before}\n{plan(c, text)}")
    same(c.rows(text), rows)
    c.rows("ROLLBACK")


def test_settings_and_hints(program):
    with Server(program) as server, Client(server) as c:
        c.rows(SCHEMA)
        for text, word, ways in (
                (FEW, "a_x", ["SET enable_indexscan = off", "SeqScan(a)", "IndexScan(a a_y)", "Set(enable_indexscan off)"]),
                (MANY, "Seq Scan", ["SET enable_seqscan = off", "IndexScan(a)", 'MergeJoin(x y) noseqscan("a")']),
                (JOIN, "Hash Join", ["SET enable_hashjoin = off", "NestLoop(a b)"]),
                (POINT_JOIN, "Hash Join", ["SET enable_nestloop = off", "HashJoin(b a)"]),
                ("SELECT * FROM p WHERE n = 1", "p2", ["SET enable_partition_pruning = off"])):
            for way in ways:
                changes(c, text, word, way)
        for hint, last in (("Leading(a b c)", "b_id"), ("Leading(((c b) a))", "a_id")):
            conditions = [line for line in plan(c, f"/*+ {hint} */ {THREE}").splitlines() if "Cond:" in line]
            expect(last in conditions[0], f"{hint}: {conditions}")
        for ignored in ("/*+ SeqScan(a */", "/* SeqScan(a) */", "/*+ SeqScan(other) */"):
            same(plan(c, f"{ignored} {FEW}"), plan(c, FEW))
        c.rows("SET pg_hint_plan.enable_hint = off")
        same(plan(c, f"/*+ SeqScan(a) */ {FEW}"), plan(c, FEW))


def test_a_hint_before_the_first_word(program):
    with Server(program) as server, Client(server) as c:
        c.rows(SCHEMA)
        for before in ("", "SET enable_sort = on; ", "/* by an application */\n"):
            expect("Seq Scan" in str(c.rows(f"{before}/*+ SeqScan(a) */\n EXPLAIN {FEW}")), before)
        scans = "SELECT pg_stat_get_xact_numscans('a_x'::regclass)"
        first = c.value(f"BEGIN; {scans}")
        c.rows(f"/*+ SeqScan(a) */ {FEW}")
        same(c.value(scans), first)
        c.rows(f"/*+ SeqScan(a) */ SELECT 1; {FEW}")
        same(c.value(scans), str(int(first) + 1))


def test_hints_for_a_fingerprint(program):
    scans = "SELECT pg_stat_get_xact_numscans('a_x'::regclass)"

    def uses_index(client, text):
        client.rows("BEGIN")
        before = client.value(scans)
        client.rows(text)
        after = client.value(scans)
        client.rows("COMMIT")
        return before != after

    with Server(program) as server, Client(server) as c:
        c.rows(SCHEMA)
        expect(uses_index(c, FEW), "no index")
        name = "pg_hint_plan.query_" + c.value("SELECT to_hex(queryid) FROM pg_stat_statements WHERE query LIKE 'SELECT y FROM a%'")
        c.rows(f"ALTER DATABASE postgres SET {name} = 'SeqScan(a)'")
        with Client(server) as other:
            expect(not uses_index(other, FEW.replace("7", "8")) and "a_x" not in plan(other, FEW), "the hint is ignored")
            other.rows(f"SET {name} = ''")
            expect(uses_index(other, FEW), "the hint stays")


def test_random_hints_keep_results(program):
    chance = random.Random(1)
    queries = [FEW, POINT_JOIN, THREE + " WHERE x < 9", "SELECT x FROM a WHERE y = 3 ORDER BY x LIMIT 3", "SELECT max(x) FROM a",
               "SELECT count(*) FROM a LEFT JOIN b ON a.id = a_id AND b.id < 9 WHERE x IN (SELECT b_id FROM c WHERE id < 20)",
               "SELECT count(*) FROM a WHERE x < 30 AND NOT EXISTS (SELECT FROM b WHERE b.id = y)", "UPDATE a SET y = y WHERE id = 3 RETURNING x"]
    kinds = ["SeqScan({0})", "IndexScan({0})", "IndexScan(a a_y)", "HashJoin({0} {1})", "NestLoop({0} {1})", "NestLoop(a b c)",
             "Leading({0} {1} {2})", "Set(enable_hashjoin off)", "Set(enable_nestloop off)", "Set(enable_seqscan off)"]
    with Server(program) as server, Client(server) as c:
        c.rows(SCHEMA + "; SET dbaspot.verify_plans = on")
        for text in queries:
            rows = c.rows(text)
            for _ in range(15):
                hints = " ".join(kind.format(*chance.sample("abc", 3)) for kind in chance.sample(kinds, 3))
                same((hints, c.rows(f"/*+ {hints} */ {text}")), (hints, rows))


if __name__ == "__main__":
    sys.exit(main())
