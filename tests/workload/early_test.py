#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements that need few rows call a function for few rows, and read few.

    tests/workload/early_test.py DBASPOT

A function counts its calls in a sequence. Their results are in tests/sql: routine/deferred_calls.slt,
window/sorted_input.slt, subquery/extremes.slt and subquery/cte_first_rows.slt.
"""

import os
import sys
from typing import Any

import work

work.need_psycopg()

import peers  # noqa: E402

ROWS = 100000
PARTITIONS = 300
SCHEMA = f"""
CREATE EXTENSION ltree;
CREATE TABLE event (id int PRIMARY KEY, kind int, at int, shop int, n int);
INSERT INTO event SELECT g, g % 5, g * 7919 % 100003, g % 20000, g % 997 FROM generate_series(1, {ROWS}) g;
CREATE INDEX ON event (at);
CREATE INDEX ON event (shop);
CREATE TABLE tiny (id int PRIMARY KEY);
INSERT INTO tiny SELECT generate_series(1, 1000);
CREATE TABLE node AS SELECT ('a' || id % 1000 || '.b')::ltree AS path FROM event WHERE id <= 10000;
CREATE INDEX ON node USING gist (path);
CREATE TABLE part (id int, at int) PARTITION BY HASH (id);
DO $$ BEGIN FOR i IN 0..{PARTITIONS - 1} LOOP EXECUTE format('CREATE TABLE part%s PARTITION OF part
    FOR VALUES WITH (MODULUS {PARTITIONS}, REMAINDER %s)', i, i); END LOOP; END $$;
INSERT INTO part SELECT id, at FROM event;
CREATE INDEX ON part (at);
CREATE TABLE place AS SELECT id, point(at, id * 104729::bigint % 100019) AS p FROM event;
CREATE INDEX ON place USING gist (p);
CREATE TABLE note AS SELECT id, at, CASE WHEN id % 2 = 0 THEN 0 ELSE id % 1000 END AS owner FROM event;
CREATE INDEX ON note (at);
CREATE INDEX ON note (owner);
CREATE SEQUENCE calls;
CREATE FUNCTION counted(int) RETURNS int LANGUAGE plpgsql STABLE
    AS 'BEGIN RETURN $1 + 0 * nextval(''calls''); END';
CREATE FUNCTION seen(int) RETURNS boolean LANGUAGE plpgsql STABLE COST 1
    AS 'BEGIN RETURN nextval(''calls'') > 0; END';
CREATE VIEW priced AS SELECT *, counted(id) AS price FROM event;
CREATE ROLE tenant;
GRANT ALL ON event, tiny, note, calls TO tenant;
ALTER TABLE note ENABLE ROW LEVEL SECURITY;
CREATE POLICY largest ON note USING (owner = 0 AND seen(id));
ALTER TABLE event ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON event USING (kind = current_setting('app.kind')::int);
SET app.kind = 1;
ANALYZE;
VACUUM
"""

SORTED = "SELECT * FROM event WHERE seen(id) ORDER BY at"
KEPT = "WITH e AS MATERIALIZED (SELECT * FROM event WHERE seen(id)) "
CURSOR = "DECLARE c CURSOR FOR {}; FETCH 500 FROM c"
LOOP = "DO $$ DECLARE r record; BEGIN <<walk>> FOR r IN {} LOOP {}; END LOOP; END $$"
# With the most calls that each may make.
CALLS = [
    ("SELECT price, count(*) OVER () FROM priced ORDER BY n LIMIT 10", 10),
    ("SELECT price, count(*) OVER () FROM priced LIMIT 10", 10),
    ("SELECT price FROM (SELECT price, rank() OVER (PARTITION BY shop ORDER BY at) r FROM priced) s"
     " WHERE r = 1 LIMIT 10", 10),
    ("SELECT price FROM event, LATERAL (SELECT counted(id) AS price) l ORDER BY n LIMIT 10", 10),
    ("SELECT id FROM event WHERE counted(n) % 2 = 0 ORDER BY at LIMIT 10", 200),
    ("SET LOCAL ROLE tenant; SELECT id FROM event WHERE counted(n) % 2 = 0 ORDER BY at LIMIT 10", 1000),
    (LOOP.format(SORTED, "EXIT WHEN r.at > 20"), 500),
    (LOOP.format(SORTED, "LOOP EXIT walk; END LOOP"), 500),
    (LOOP.format(SORTED, "RETURN"), 500),
    (CURSOR.format("SELECT sum(n) OVER (ORDER BY at) FROM event WHERE seen(id)"), 2000),
    (CURSOR.format("SELECT rank() OVER (PARTITION BY shop ORDER BY at) FROM event WHERE seen(id)"), 2000),
    (CURSOR.format("SELECT shop, sum(n) FROM event WHERE seen(id) GROUP BY shop ORDER BY shop"), 10000),
    (CURSOR.format("SELECT * FROM part WHERE seen(id) ORDER BY at"), 10000),
    ("SELECT sum(n) OVER (ORDER BY at RANGE BETWEEN CURRENT ROW AND 5 FOLLOWING) FROM event"
     " WHERE seen(id) ORDER BY at LIMIT 10", 200),
    ("SELECT (SELECT max(at) FROM event WHERE seen(id) AND kind = tiny.id) FROM tiny WHERE id < 4", 10000),
    # A search for a value that does not exist gives up, and all groups are computed once.
    ("SELECT (SELECT max(at) FROM event WHERE seen(id) AND kind = tiny.id + 9) FROM tiny WHERE id < 9",
     3 * ROWS),
    ("WITH RECURSIVE r (id) AS (SELECT 1 UNION ALL SELECT event.id + 1 FROM r JOIN event"
     " ON event.id + 0 = r.id AND seen(n) WHERE r.id < 100) SELECT count(*) FROM r", 12 * ROWS),
    ("SELECT * FROM tiny, LATERAL (SELECT * FROM (SELECT kind, sum(counted(n)) s FROM event GROUP BY kind) g"
     " WHERE s > tiny.id ORDER BY kind LIMIT 1) l WHERE id < 50", 3 * ROWS),
    ("SELECT (WITH p AS MATERIALIZED (SELECT price FROM priced) SELECT count(*) FROM p WHERE price > tiny.id)"
     " + (WITH p AS MATERIALIZED (SELECT price FROM priced) SELECT price FROM p WHERE price > tiny.id LIMIT 1)"
     " FROM tiny WHERE id < 50", 6 * ROWS),
    ("SELECT (WITH e AS MATERIALIZED (SELECT n FROM event WHERE seen(id) AND kind = tiny.id % 5)"
     " SELECT n FROM e WHERE n > tiny.id LIMIT 1) FROM tiny WHERE id < 10", ROWS // 5),
    ("SELECT (SELECT max(at) FROM event WHERE seen(id) AND shop % 7 = tiny.id) FROM tiny WHERE id < 4", 10000),
    (KEPT + "SELECT * FROM e LIMIT 10", 3000),
    (KEPT + "SELECT * FROM e JOIN tiny ON tiny.id = e.n LIMIT 10", 3000),
    (KEPT + ", f AS MATERIALIZED (SELECT id + n AS m FROM e) SELECT * FROM f LIMIT 10", 3000),
    (KEPT + "SELECT (SELECT id FROM e WHERE n = tiny.id LIMIT 1) FROM tiny WHERE id < 10", 3000),
    (KEPT + "SELECT EXISTS (SELECT FROM e)", 3000),
    (KEPT + "SELECT * FROM e LIMIT 10000", 25000),
    ("SELECT id FROM place WHERE seen(id) ORDER BY p <-> point(5e4, 5e4) LIMIT 5", 2000),
    ("SET LOCAL ROLE tenant; SELECT min(at), max(at) FROM note", 2000),
    ("SET LOCAL ROLE tenant; SELECT id FROM note WHERE id % 10 = 0 ORDER BY at LIMIT 20", 5000),
]

LATEST = "SELECT (SELECT max(at) FROM event WHERE n % 150 = tiny.id % 150) FROM tiny WHERE "
KEPT_ROWS = "WITH e AS MATERIALIZED (SELECT * FROM event) "
# With the most rows that each may read from tables.
READS = [
    ("SELECT * FROM node WHERE path ? '{a1.*,a2.b}'", 20),
    ("SELECT sum(l.id) FROM event e, LATERAL (SELECT id FROM event WHERE shop = e.kind ORDER BY id LIMIT 1) l",
     ROWS + 1000),
    (KEPT_ROWS + "SELECT * FROM e LIMIT 10", 3000),
    (KEPT_ROWS + "SELECT * FROM e LIMIT 30000", 60000),
    (LATEST + "id = 77", 5000),
    # One outer row is expected. The searches end once they have cost as much as reading the table.
    (LATEST + "id + 0 = id AND id * 1 = id", ROWS + 20000),
]


def calls(peer: Any, text: str) -> int:
    peer.execute("SELECT setval('calls', 1)")
    peer.execute(f"BEGIN; {text}; COMMIT")
    return int(peer.query("SELECT last_value - 1 FROM calls")[0][0])


def main() -> bool:
    with peers.running(["dbaspot"], 2, os.path.abspath(sys.argv[1])) as ((peer,), _):
        for statement in SCHEMA.split(";\n"):
            peer.execute(statement)
        cases = [(text, calls(peer, text), most) for text, most in CALLS]
        cases += [(text, sum(map(work.rows_read, work.explain(peer, text))), most) for text, most in READS]
    failed = [case for case in cases if case[1] > case[2]]
    for text, count, most in failed:
        print(f"FAIL {count} instead of at most {most}: {text}")
    print(f"{len(cases) - len(failed)} passed, {len(failed)} failed")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
