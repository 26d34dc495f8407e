#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements whose work could grow with the product of two sizes read their tables a few times.

    tests/workload/shapes_test.py DBASPOT

tests/sql/subquery/invariant.slt and tests/sql/join have the results of such statements.
"""

import os
import sys
from typing import Any

import work

work.need_psycopg()

import peers  # noqa: E402

ROWS = 20000
OUTER_ROWS = 1000
HUGE_ROWS = 1100000  # too many for the set of an IN
SCHEMA = f"""
CREATE TABLE big (id int PRIMARY KEY, k int, parent int, f real, t text);
INSERT INTO big SELECT g, g * 7919 % 5003, g - 1, g % 5003, 'v' || g * 7919 % 5003
    FROM generate_series(1, {ROWS}) g;
CREATE TABLE few (id int PRIMARY KEY, k int, d float8, n name);
INSERT INTO few SELECT g, g * 9, g * 9, 'v' || g * 9 FROM generate_series(1, {OUTER_ROWS}) g;
CREATE TABLE line (ticket int, shop int);
INSERT INTO line SELECT g % 2000, g % 7 FROM generate_series(1, {ROWS}) g;
CREATE TABLE account (id int, mail text UNIQUE);
INSERT INTO account SELECT id, t FROM big WHERE id < 999;
CREATE TABLE ledger AS SELECT id, 0 AS balance FROM big;
CREATE TABLE tiny (id int PRIMARY KEY);
INSERT INTO tiny SELECT generate_series(1, 40);
CREATE TABLE huge AS SELECT generate_series(1, {HUGE_ROWS}) * 2 AS k;
CREATE DOMAIN natural_number AS int CHECK (VALUE >= 0);
CREATE SEQUENCE calls;
CREATE FUNCTION counted(int, int) RETURNS boolean LANGUAGE plpgsql IMMUTABLE COST 1
    AS 'BEGIN RETURN nextval(''calls'') > 0; END';
ANALYZE;
VACUUM
"""

EXISTS = "EXISTS (SELECT FROM big WHERE big.k = few.k)"
GROUPS = "(SELECT k % 50 AS g, count(*) AS n FROM big GROUP BY 1)"
# Each would read `big` once for each outer row or step.
REPEATED = [
    f"SELECT count(*) FILTER (WHERE {EXISTS}) OVER (ORDER BY id) FROM few",
    f"UPDATE few SET k = k RETURNING {EXISTS}",
    "SELECT * FROM few LEFT JOIN tiny ON tiny.id = few.id % 40"
    " AND EXISTS (SELECT FROM big WHERE big.k = few.k + tiny.id)",
    "SELECT * FROM few WHERE EXISTS (SELECT FROM big WHERE big.k = few.k"
    " AND big.id > (SELECT count(*) FROM tiny WHERE tiny.id = few.id))",
    "SELECT (SELECT t FROM big WHERE big.k = few.k AND big.id > few.id ORDER BY id LIMIT 1) FROM few",
    "SELECT ARRAY(SELECT id FROM big WHERE big.k = few.k) FROM few",
    "SELECT * FROM few, LATERAL (SELECT id FROM big WHERE big.k = few.k ORDER BY t LIMIT 2) l",
    f"SELECT * FROM few, LATERAL (SELECT * FROM {GROUPS} s WHERE n < few.k ORDER BY g LIMIT 1) l",
    f"SELECT (WITH s AS MATERIALIZED {GROUPS} SELECT g FROM s WHERE n < few.k LIMIT 1) FROM few",
    "WITH RECURSIVE r (id) AS (SELECT 1 UNION ALL SELECT big.id FROM r JOIN big ON parent = r.id"
    " WHERE r.id < 1000) SELECT count(*) FROM r",
    "WITH RECURSIVE r (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM r WHERE id < 1000"
    " AND EXISTS (SELECT FROM big WHERE big.k = r.id)) SELECT count(*) FROM r",
]
NESTED_IN = ("SELECT ARRAY(SELECT g FROM generate_series(id, 2000000, 99999) g"
             " WHERE g NOT IN (SELECT k FROM huge)) FROM tiny")
SCANS_MAX = 20

# The table that each must not read whole, and the most rows that it may read of it.
SPARED = [
    ("SELECT t FROM few JOIN big ON big.id = few.k WHERE few.id = 7", "big", 1),
    ("SELECT t FROM big JOIN few ON big.id = few.k WHERE few.id IN (7, 500, 900)", "big", 3),
    ("SELECT few.k FROM few LEFT JOIN big ON big.id = few.k", "big", 0),
    ("SELECT count(*) FROM big LEFT JOIN account ON mail = t", "account", 0),
    ("SELECT count(*) FROM few LEFT JOIN big a ON a.id = few.k LEFT JOIN big b ON b.id = a.parent",
     "big", 0),
    ("SELECT id FROM (SELECT few.id, n FROM few LEFT JOIN"
     " (SELECT k, count(*) AS c FROM big GROUP BY k) s USING (k)) v", "big", 0),
    ("SELECT k FROM big WHERE (id, k) > ((SELECT k FROM few WHERE id = 999), 5) ORDER BY id, k LIMIT 9",
     "big", 100),
    ("SELECT * FROM big a FULL JOIN big b USING (id) WHERE id = 7", "big", 2),
    ("SELECT * FROM big a FULL JOIN big b USING (id) FULL JOIN big c USING (id) WHERE id IN (7, 9)",
     "big", 6),
]

# Conditions of a join of `few` and `big` that no hash table or index serves.
PAIRED = [
    "big.k BETWEEN few.k AND few.k + 1",
    "few.k >= big.k AND few.k < big.k + 2",
    "int4range(big.k, big.k + 2) @> few.k",
    "(big.k = few.k OR big.parent = few.id)",
    "ARRAY[big.k]::natural_number[] = ARRAY[few.k]::natural_number[]",
]
PAIRS_MAX = 20 * OUTER_ROWS

# Each would start a subquery for each outer row.
WITHIN = [
    f"SELECT * FROM few WHERE {outer} (SELECT FROM big WHERE big.k = few.k AND {inner}"
    f" (SELECT FROM line WHERE {link}))"
    for outer in ("EXISTS", "NOT EXISTS") for inner in ("EXISTS", "NOT EXISTS")
    for link in ("ticket = big.id AND shop < few.id", "ticket = few.id")
]
# The last condition is expected to leave no row, since `balance` has one value.
UNBALANCED = ("SELECT count(*) FROM ledger LEFT JOIN (SELECT id, sum(k) AS total FROM big GROUP BY id) s USING (id)"
              " WHERE balance <> coalesce(total, 0) - 1")
STARTS_MAX = 10


def most_starts(peer: Any, text: str) -> int:
    return max(node.get("Actual Loops", 0) for node in work.explain(peer, text))


def rows_read(peer: Any, text: str, table: str) -> int:
    return sum(work.rows_read(node) for node in work.explain(peer, text)
               if node.get("Relation Name") == table)


def rows_read_in_little_memory(peer: Any) -> int:
    peer.execute("SET work_mem = '64kB'")
    rows = rows_read(peer, "SELECT (WITH s AS MATERIALIZED (SELECT k, md5(t) AS t FROM big)"
                           " SELECT t FROM s WHERE k > tiny.id LIMIT 1) FROM tiny", "big")
    peer.execute("RESET work_mem")
    return rows


def pairs_tested(peer: Any, condition: str) -> int:
    peer.execute("SELECT setval('calls', 1)")
    peer.execute(f"SELECT count(*) FROM few JOIN big ON counted(few.id, big.id) AND {condition}")
    return int(peer.query("SELECT last_value FROM calls")[0][0])


def index_lookups(peer: Any) -> int:
    """Of an index join that expects 100 left rows and gets 10,000."""
    peer.execute("SET dbaspot.underestimate_filters = on")
    plan = work.explain(peer, "SELECT max(t) FROM line JOIN big ON id = ticket * 9 + shop"
                              " WHERE ticket IN (SELECT k FROM big WHERE t > 'v4990' AND f >= 0)")
    peer.execute("RESET dbaspot.underestimate_filters")
    return sum(node["Actual Loops"] for node in plan if node["Node Type"] == "Index Scan")


def shared_join_rows(peer: Any) -> int:
    """The most rows that a node gives, where few keys are looked for in a join of 170,000."""
    plan = work.explain(peer, """
        WITH mixed AS (SELECT a.ticket FROM line a JOIN line b USING (ticket) WHERE a.shop <> b.shop)
        SELECT count(*) FROM tiny WHERE id IN (SELECT ticket FROM mixed)
            AND id + 1 IN (SELECT ticket FROM mixed)""")
    return max(work.rows_given(node) for node in plan)


def main() -> bool:
    with peers.running(["dbaspot"], 2, os.path.abspath(sys.argv[1])) as ((peer,), _):
        for statement in SCHEMA.split(";\n"):
            peer.execute(statement)
        cases = [(text, rows_read(peer, text, "big"), SCANS_MAX * ROWS) for text in REPEATED]
        cases += [(text, rows_read(peer, text, table), most) for text, table, most in SPARED]
        cases += [(condition, pairs_tested(peer, condition), PAIRS_MAX) for condition in PAIRED]
        cases += [(text, most_starts(peer, text), STARTS_MAX) for text in [*WITHIN, UNBALANCED]]
        cases.append(("stored rows beyond work_mem", rows_read_in_little_memory(peer), SCANS_MAX * ROWS))
        cases.append((NESTED_IN, rows_read(peer, NESTED_IN, "huge"), SCANS_MAX * HUGE_ROWS))
        cases.append(("an underestimated index join", index_lookups(peer), 500))
        cases.append(("a shared join", shared_join_rows(peer), ROWS // 10))
    failed = [case for case in cases if case[1] > case[2]]
    for text, count, most in failed:
        print(f"FAIL {count} instead of at most {most}: {text}")
    print(f"{len(cases) - len(failed)} passed, {len(failed)} failed")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
