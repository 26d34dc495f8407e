#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Expressions whose running time depends on their values stop at LIMIT and at statement_timeout.

    tests/server/long_loops_test.py DBASPOT [TEST...]
"""

import os
import sys
import time

sys.dont_write_bytecode = True

from wire import SYNC, Client, Server, bind, error_of, execute, expect, main, parse  # noqa: E402

PATIENCE_SECONDS = 10
# Each takes minutes if it is not interrupted.
SLOW = [
    "count(*) FROM (SELECT generate_series(1, 2000000000000)) s",
    r"repeat('a', 60) || '!' ~ '^(a*)*(a*)*\1\2$'",
    r"repeat('a', 1000000) ~ '(?=(a|b)*\d)'",
    "repeat('a', 1000000) LIKE '%' || repeat('_', 500000) || 'b'",
    "translate(repeat('a', 500000), repeat('é', 500000), '')",
    "ltrim(repeat('a', 500000), repeat('b', 500000) || 'a')",
    "array_fill(1, ARRAY[200000]) && array_fill(2, ARRAY[200000])",
    "polygon(60000, circle '0,0,5') <-> polygon(60000, circle '20,0,5')",
    "polygon(60000, circle '0,0,5') @> polygon(60000, circle '0,0,4')",
    "to_jsonb(array_fill(1, ARRAY[100000]) || 2) @> to_jsonb(array_fill(2, ARRAY[100000]))",
    "(repeat('[', 100) || repeat(']', 100))::jsonb @? ('$' || repeat('.**', 20) || '.x')::jsonpath",
    "count(*) FROM generate_series(1, 90000) i WHERE i < ALL (SELECT generate_series(1e5, 6e5))",
    "count(*) FROM generate_series(1, 90000) i WHERE "
    "i = ANY (ARRAY(SELECT generate_series(-1000000, 0)))",
    "array_agg(i) OVER (ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING) IS NULL FROM generate_series(1, 300000) i",
    "range_agg(int4range(i, i + 1)) OVER (ROWS BETWEEN CURRENT ROW AND 20000 FOLLOWING) FROM generate_series(1, 100000) i",
    "jsonb_object_agg('k', i) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND 50000 FOLLOWING) FROM generate_series(1, 60000) i",
]


def test_limit_ends_a_set_returning_function(server):
    with Client(server) as c:
        for arguments in ["1, 2000000000000", "'infinity'::timestamptz, '2024-01-01', '-1 year'"]:
            expect(len(c.rows(f"SELECT generate_series({arguments}) LIMIT 3")) == 3, arguments)


def test_statement_timeout_interrupts_expressions(server):
    with Client(server) as c:
        c.rows("SET statement_timeout = 200")
        for expression in SLOW:
            started = time.monotonic()
            expect(error_of(c.run("SELECT " + expression)) == "57014", expression)
            expect(time.monotonic() - started < PATIENCE_SECONDS, expression)


def test_parquet_footers_are_read_off_the_event_loop(server):
    path = f"{server.directory}/one.parquet"
    with Client(server) as c:
        c.rows(f"COPY (SELECT 7 AS a) TO '{path}' (FORMAT parquet)")
        c.rows(f"CREATE TEMP VIEW one AS SELECT * FROM read_parquet('{path}')")
        for sql in ["TABLE one", "PREPARE p AS TABLE one; EXECUTE p",
                    "CREATE TEMP TABLE forces_replanning ()", "EXECUTE p",
                    "BEGIN; DECLARE c CURSOR FOR TABLE one; FETCH c; COMMIT"]:
            expect(c.rows(sql) == ([] if "CREATE" in sql else [["7"]]), sql)
        c.send(parse("TABLE one"), bind(), execute(), SYNC)
        expect([m.columns() for m in c.until_ready() if m.kind == "D"] == [[b"7"]], "Parse")
        for number in range(2000):
            os.link(path, f"{server.directory}/copy{number}")
        paths = ", ".join([f"'{server.directory}/copy*'"] * 50)
        # If the loop could not deliver the timeout, planning would reach the missing file.
        c.rows("SET statement_timeout = 20")
        answer = c.run(f"SELECT * FROM read_parquet({paths}, '{path}.missing')")
        expect(error_of(answer) == "57014", str(answer))


def test_functions_on_large_stored_values_leave_the_event_loop(server):
    with Client(server) as c:
        c.rows("CREATE TEMP TABLE big (id int PRIMARY KEY, n int, v text)")
        c.rows("INSERT INTO big VALUES (1, 0, repeat('a', 2000000))")
        expect(c.rows("UPDATE big SET n = n + length(v) WHERE id = 1 RETURNING n") == [["2000000"]],
               "the restarted statement applies once")
        # Only the loop can deliver the timeout.
        c.rows("SET statement_timeout = 5")
        digests = " || ".join(f"md5(v || '{i}')" for i in range(40))
        answer = c.run(f"SELECT n FROM big WHERE id = 1 AND {digests} <> ''")
        expect(error_of(answer) == "57014", str(answer))


def test_inverted_searches_leave_the_event_loop_when_they_grow(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE tagged (id int PRIMARY KEY, n int, tags int[]); CREATE INDEX ON tagged USING gin (tags);
            INSERT INTO tagged SELECT i, 0, ARRAY[i, -1] FROM generate_series(1, 4000) i;
            INSERT INTO tagged VALUES (0, 0, array_fill(-2, ARRAY[3000])), (-1, 0, array_fill(-3, ARRAY[30000]) || -4)""")
        # Too many rows for the loop's budget, then too many comparisons.
        for condition, count in (("tags && ARRAY[-1]", 4000), ("tags @> (SELECT array_fill(-2, ARRAY[3000]))", 1),
                                 ("tags @> (SELECT tags FROM tagged WHERE id = 0)", 1)):
            expect(c.value(f"SELECT count(*) FROM tagged WHERE {condition}") == str(count), condition)
            expect(len(c.rows(f"UPDATE tagged SET n = n + 1 WHERE {condition} RETURNING id")) == count, condition)
        expect(c.value("SELECT sum(n) FROM tagged") == "4002", "a restarted statement applies once")
        c.rows("SET statement_timeout = 20")
        answer = c.run("SELECT id FROM tagged WHERE tags @> ARRAY[-4] AND tags && array_replace(tags[:30000], -3, -5)")
        expect(error_of(answer) == "57014", str(answer))


def test_a_unique_index_proves_nothing_about_older_snapshots(server):
    with Client(server) as c, Client(server) as old:
        c.rows("CREATE TABLE twins (id int PRIMARY KEY, v int NOT NULL); INSERT INTO twins VALUES (1, 7), (2, 7)")
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1 FROM pg_class LIMIT 1")
        c.rows("DELETE FROM twins WHERE id = 2")
        c.rows("CREATE UNIQUE INDEX ON twins (v)")
        expect(old.rows("SELECT count(DISTINCT v), count(v) FROM twins") == [["1", "2"]], "count(DISTINCT)")
        expect(error_of(old.run("SELECT (SELECT id FROM twins WHERE v = x) FROM generate_series(7, 9) x")) == "21000",
               "a scalar subquery")


main(Server)
