#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The values nearest to a point, through a geometric index: the answers of a table scan, from few index entries.

    tests/server/nearest_test.py DBASPOT [TEST...]
"""

import contextlib
import random
import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main

ROWS = 30000
X, Y, SIZE = "hashint4(i) / 2e6", "hashint4(-i) / 2e6", "abs(hashint4(i + 99)) / 1e9"
# By type, or by a name for the distribution.
VALUES = {
    "even": f"point({X}, {Y})",
    "clusters": f"point(i % 5 * 300 + {X} / 1e4, i % 3 * -200 + {Y} / 1e4)",
    "line": f"point(7, {Y})",
    "grid": "point(i % 100, i % 9700 / 100)",
    "box": f"box(point({X}, {Y}), point({X} + {SIZE}, {Y} + 2.0 * {SIZE}))",
    "circle": f"circle(point({X}, {Y}), {SIZE} * CASE WHEN i % 1000 = 0 THEN 30 ELSE 1 END)",
    "polygon": f"polygon(3, circle(point({X}, {Y}), 0.01 + {SIZE}))",
}


@contextlib.contextmanager
def places(program, value, method="gist", rows=ROWS):
    with Server(program, "--autovacuum", "off") as server, Client(server) as client:
        client.rows(f"""CREATE TABLE t AS SELECT i AS id, {value} AS v FROM generate_series(1, {rows}) i;
                        CREATE INDEX near ON t USING {method} (v); ANALYZE t""")
        yield server, client


def entries_read(client):
    client.rows("SELECT pg_stat_force_next_flush()")
    return int(client.value("SELECT sum(idx_tup_read) FROM pg_stat_user_indexes"))


def expect_nearest(client, target, rest, where="true", table="t"):
    """Adding 0 hides the distance from the index. Returns the number of entries that were read."""
    query = f"SELECT id FROM {table} WHERE {where} ORDER BY (v <-> point '{target}') {{}} {rest}"
    before = entries_read(client)
    found, expected = client.rows(query.format("")), client.rows(query.format("+ 0"))
    if "TIES" in rest:
        found, expected = sorted(found), sorted(expected)
    expect(found == expected, f"{query}: {found} instead of {expected}")
    return entries_read(client) - before


def test_a_search_reads_few_entries(program):
    chance = random.Random(1)
    for name, value in VALUES.items():
        with places(program, value, "spgist" if name == "line" else "gist") as (_, client):
            client.rows("UPDATE t SET v = (SELECT v FROM t WHERE id = 5) WHERE id % 500 = 0; DELETE FROM t WHERE id % 77 = 0")
            targets = [(chance.uniform(-1000, 1000), chance.uniform(-1000, 1000)) for _ in range(8)]
            reads = [expect_nearest(client, target, ", id LIMIT 5") for target in [(0, 0), (50, 50), (300, -200), *targets]]
            # Where the values leave the plane empty, the random targets are far from them, which costs more.
            typical = reads[0] if name in ("clusters", "line", "grid") else sorted(reads)[5]
            expect(min(reads) > 0 and typical < 1500, f"{name}: {reads}")
            expect_nearest(client, (3, 4), ", id LIMIT 300 OFFSET 20", "id % 3 = 0")
            expect_nearest(client, (1e9, -1e5), ", id LIMIT 3")
            client.rows("REINDEX (VERIFY) INDEX near")


def test_extreme_coordinates(program):
    numbers = "(ARRAY[0, 1e-9, -1e-9, 1, -1, 8.8e12, -8.8e12, 1e15, -1e100, 'Infinity', 'NaN']::float8[])"
    corner = f"point({numbers}[1 + i % 11], {numbers}[1 + i / 11 % 12])"
    for value in corner, f"box({corner}, point(i % 3, 1))", f"circle({corner}, i % 3 * 1e13)":
        with places(program, f"CASE WHEN i < 400 THEN {value} END", rows=2000) as (_, client):
            client.rows("SET dbaspot.fast_paths = force")
            for target in (0, 0), (-1e-9, 1), (9e12, 8.8e12), (1e15, -1e100), ("NaN", 0):
                for count in 1, 40, 450:
                    expect_nearest(client, "({},{})".format(*target), f", id LIMIT {count}")


def test_other_searches_ignore_the_cells(program):
    with places(program, VALUES["even"]) as (_, client):
        for condition in "v << point(-1070, 0)", "v >> point(1070, 0)", "v <@ box '(0,0),(9,900)'":
            query = f"SELECT count(*) FROM t WHERE {condition}"
            fetched = sum(map(int, re.findall(r"Rows from \w+: (\d+)", str(client.rows(f"EXPLAIN ANALYZE {query}")))))
            expect(0 < fetched < 300, f"{condition} fetches {fetched} rows")
            expect(client.value(query) == client.value(f"SELECT count(*) FROM t WHERE ({condition})::int = 1"), condition)


def test_ties_and_row_locks_search_in_rounds(program):
    with places(program, VALUES["grid"]) as (server, client), Client(server) as other:
        for rest in "FETCH FIRST 5 ROWS WITH TIES", "OFFSET 0 FETCH FIRST 90 ROWS WITH TIES", ", id DESC LIMIT 7 OFFSET 2 FOR UPDATE":
            expect(0 < expect_nearest(client, (40.5, 40.5), rest) < 3000, f"{rest} does not use the index well")
        expect_nearest(client, (40, 40), ", id LIMIT 10 FOR UPDATE", "id IN (5, 6, 7) OR id + 0 = 9")
        for radius in 0, 3, 12, 45, 200:  # the last ones outlast all rounds
            other.rows(f"BEGIN; SELECT FROM t WHERE v <-> point(40, 40) <= {radius} FOR UPDATE")
            expect_nearest(client, (40, 40), ", id LIMIT 6 FOR UPDATE SKIP LOCKED")
            # Without a second key, each row must still come once.
            ids = client.rows("SELECT id FROM t ORDER BY v <-> point(40, 40) LIMIT 60 FOR SHARE SKIP LOCKED")
            expect(len({key for key, in ids}) == (60 if radius < 200 else 0), f"{ids}")
            other.rows("ROLLBACK")


def test_rounds_do_not_see_the_writes_of_their_statement(program):
    with places(program, VALUES["even"]) as (server, client), Client(server) as other:
        other.rows("BEGIN; SELECT FROM t WHERE id % 20 > 0 AND v <-> point(0, 0) < 300 FOR UPDATE")
        nearest = "SELECT id FROM t ORDER BY v <-> point(0, 0) LIMIT 20 FOR UPDATE SKIP LOCKED"
        expected = client.rows(nearest.replace("v <-> point(0, 0)", "(v <-> point(0, 0)) + 0"))
        client.rows(f"BEGIN; DECLARE c CURSOR FOR {nearest}")
        found = client.rows("FETCH 1 FROM c")
        client.rows("INSERT INTO t SELECT -i, point(0, 0) FROM generate_series(1, 50) i")
        expect(found + client.rows("FETCH ALL FROM c") == expected, "the cursor sees later rows")
        client.rows("ROLLBACK")
        for statement in (f"INSERT INTO t SELECT id, point(0, 0) FROM ({nearest}) n RETURNING id",
                          f"UPDATE t SET v = point(900, 900) FROM ({nearest}) n WHERE t.id = n.id RETURNING t.id"):
            client.rows("BEGIN; INSERT INTO t VALUES (0, NULL)")
            expect(sorted(client.rows(statement)) == sorted(expected), statement)
            client.rows("ROLLBACK")


def test_partitions_take_part_in_the_same_rounds(program):
    with places(program, VALUES["grid"]) as (server, client), Client(server) as other:
        client.rows("""CREATE TABLE parts (LIKE t) PARTITION BY RANGE (id); CREATE INDEX ON parts USING gist (v);
                       CREATE TABLE few PARTITION OF parts FOR VALUES FROM (0) TO (9000);
                       CREATE TABLE many PARTITION OF parts DEFAULT; INSERT INTO parts TABLE t; ANALYZE""")
        for radius in 0, 2, 9:
            other.rows(f"BEGIN; SELECT FROM parts WHERE v <-> point(40, 88) <= {radius} FOR UPDATE")
            expect(expect_nearest(client, (40, 88), ", id LIMIT 9 FOR UPDATE SKIP LOCKED", table="parts") > 0, "no index is used")
            other.rows("ROLLBACK")


if __name__ == "__main__":
    main()
