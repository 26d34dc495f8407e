#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The values nearest to a point, through a geometric index: the answers of a table scan, from few index entries.

    tests/server/nearest_test.py DBASPOT [TEST...]
"""

import contextlib
import math
import os
import random
import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Failed, Server, error_of, expect, main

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


def test_a_far_target_reads_a_small_part_of_the_index(program):
    def most_reads():
        reads = [expect_nearest(client, (x, y), ", id LIMIT 5") for x in (-1e6, 9000) for y in (-9000, 100, 1e7)]
        expect(min(reads) > 0, f"{name}: the index is not used")
        return max(reads)

    for name in "even", "clusters", "box", "circle", "polygon":
        with places(program, VALUES[name]) as (_, client):
            client.rows("VACUUM")
            most_reads()  # it fills the cache
            reads = most_reads()
            expect(reads < 1200, f"{name}: {reads} entries of cached files")
            client.rows("INSERT INTO t SELECT -id, v FROM t WHERE id % 10 = 0")
            reads = most_reads()
            expect(reads < 9000, f"{name}: {reads} entries among new ones")


def test_a_serializable_search_conflicts_with_a_nearer_row(program):
    with places(program, VALUES["even"]) as (server, client), Client(server) as other:
        for x in 500, 9000:
            client.rows("VACUUM")
            expect_nearest(client, (x, 500), ", id LIMIT 3")
            for session in client, other:
                session.rows(f"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT id FROM t ORDER BY v <-> point({x}, 500) LIMIT 3")
            client.rows(f"INSERT INTO t VALUES (0, '({x},500)'); COMMIT")
            expect(error_of(other.run(f"INSERT INTO t VALUES (-1, '({x},501)'); COMMIT")) == "40001", f"both commit at {x}")
            other.rows("ROLLBACK")


def search_until_cached(client, count=40):
    """A row group gets its tree of bisections after 32 searches."""
    client.rows("VACUUM")
    for _ in range(count):
        client.rows("SELECT id FROM t ORDER BY v <-> point(0, 0) LIMIT 1")


def test_repeated_searches_prune_by_the_bounds_of_the_values(program):
    """The values end at ±1074, within cells that reach to ±2048."""
    targets = [(x, y) for x in (-1e5, 700, 9000) for y in (-9000, 100, 1e4)]
    for name in "even", "box", "circle", "polygon":
        with places(program, VALUES[name]) as (_, client):
            search_until_cached(client, 8)
            by_cells = sum(expect_nearest(client, target, ", id LIMIT 5") for target in targets)
            search_until_cached(client)
            by_bounds = sum(expect_nearest(client, target, ", id LIMIT 5") for target in targets)
            client.rows("SET default_transaction_isolation = serializable")
            observed = sum(expect_nearest(client, target, ", id LIMIT 5") for target in targets)
            expect(0 < observed == by_bounds < by_cells, f"{name}: {by_cells}, {by_bounds} and {observed} entries")


def commits_beside(client, other, target, value):
    """Whether a serializable search survives the insertion of the value by a transaction that must precede it otherwise."""
    for session in client, other:
        session.rows("BEGIN ISOLATION LEVEL SERIALIZABLE")
    client.rows(f"SELECT id FROM t ORDER BY v <-> point '{target}' LIMIT 3; UPDATE flag SET n = n + 1")
    other.rows(f"TABLE flag; INSERT INTO t VALUES (0, {value}); COMMIT")
    error = error_of(client.run("COMMIT"))
    expect(error in (None, "40001"), f"{error}")
    client.rows("DELETE FROM t WHERE id = 0")
    return not error


def test_a_serializable_search_conflicts_only_around_its_result(program):
    chance = random.Random(2)
    with places(program, VALUES["circle"]) as (server, client), Client(server) as other:
        client.rows("CREATE TABLE flag AS SELECT 0 AS n")
        for turn in range(24):
            if turn % 4 == 0:  # the other turns find new entries in the index
                search_until_cached(client, 40 * (turn > 8))
            far = chance.choice((0, 0.5, 0.5, 9))
            x, y = far * chance.choice((-1000, 1024)), far * chance.uniform(-1000, 1000)
            last = float(client.value(f"SELECT v <-> point({x}, {y}) AS d FROM t ORDER BY (v <-> point({x}, {y})) + 0 OFFSET 2 LIMIT 1"))
            # Its edge is a little nearer than the last row's. No row has the size class of the last two radii.
            radius, angle = chance.choice((0.2, 1.5, 20, 0, 5000)), chance.uniform(0, 2 * math.pi)
            away = radius + 0.99 * last
            value = f"circle '<({x + away * math.cos(angle)},{y + away * math.sin(angle)}),{radius}>'"
            expect(not commits_beside(client, other, (x, y), value), f"{value} is missed from ({x}, {y})")
        search_until_cached(client)
        for target in (500, 500), (9000, 8000):
            expect(commits_beside(client, other, target, "circle '<(-700,-600),1.5>'"), f"a distant row conflicts from {target}")


def test_extreme_coordinates(program):
    numbers = "(ARRAY[0, 1e-9, -1e-9, 1, -1, 8.8e12, -8.8e12, 1e15, -1e100, 'Infinity', 'NaN']::float8[])"
    corner = f"point({numbers}[1 + i % 11], {numbers}[1 + i / 11 % 12])"
    for value in corner, f"box({corner}, point(i % 3, 1))", f"circle({corner}, i % 3 * 1e13)":
        with places(program, f"CASE WHEN i < 400 THEN {value} END", rows=2000) as (_, client):
            client.rows("SET dbaspot.fast_paths = force")
            for target in (0, 0), (-1e-9, 1), (9e12, 8.8e12), (1e15, -1e100), ("NaN", 0):
                for count in 1, 40, 450:
                    expect_nearest(client, "({},{})".format(*target), f", id LIMIT {count}")


def test_equal_points_far_from_the_origin(program):
    """The margin for rounding covers billions of the smallest cells there."""
    with places(program, "point(4e12 + i % 2, 4e12)", rows=2000) as (_, client):
        client.rows("SET dbaspot.fast_paths = force")
        expect(expect_nearest(client, (4e12, 4e12), ", id LIMIT 3") > 0, "the index is not used")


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


def test_joins_look_up_the_nearest_rows(program):
    with places(program, VALUES["grid"]) as (server, client), Client(server) as other:
        client.rows("""CREATE TABLE owner (item int PRIMARY KEY, name text);
                       INSERT INTO owner SELECT id, 'n' || id FROM t WHERE id % 3 > 0; ANALYZE""")
        other.rows("BEGIN; SELECT FROM t WHERE v <-> point(40, 40) <= 3 FOR UPDATE")
        for table in "t JOIN owner ON item = id", "t LEFT JOIN owner ON item = id":
            for rest in (", name DESC, id LIMIT 7", "FETCH FIRST 5 ROWS WITH TIES", ", id LIMIT 9 OFFSET 2 FOR UPDATE OF t SKIP LOCKED"):
                expect(0 < expect_nearest(client, (40.5, 40.5), rest, table=table) < 5000, f"{table} {rest} does not use the index well")
                plan = str(client.rows(f"EXPLAIN ANALYZE SELECT name FROM {table} ORDER BY v <-> point(40.5, 40.5) {rest}"))
                fetched = sum(map(int, re.findall(r"Rows from \w+: (\d+)", plan)))
                expect(fetched < 2000, f"{table} {rest} fetches {fetched} rows")
        expect_nearest(client, (40, 40), ", id LIMIT 3", "name || '' = 'n29999'", "t JOIN owner ON item = id")


def test_cubes_are_searched_by_two_dimensions(program):
    with Server(program, "--autovacuum", "off") as server, Client(server) as client:
        client.rows(f"""CREATE EXTENSION cube; CREATE EXTENSION earthdistance;
                        CREATE TABLE t AS SELECT i AS id, cube(ARRAY[{X}, {Y}, hashint4(i + 50000) / 2e6]) AS v, {X} / 12 AS lat, {Y} / 6 AS lon
                        FROM generate_series(1, {ROWS}) i;
                        CREATE INDEX near ON t USING gist (v); CREATE INDEX on_earth ON t USING gist (ll_to_earth(lat, lon)); ANALYZE t""")
        for key in ("v <-> '(1,2,3)'", "cube '(900,-5)' <-> v", "v <-> '(1,2,3),(20,-9,4)'",
                    "ll_to_earth(lat, lon) <-> ll_to_earth(48, 11)"):
            before = entries_read(client)
            found, expected = (client.rows(f"SELECT id FROM t ORDER BY ({key}) {hidden}, id LIMIT 5") for hidden in ("", "+ 0"))
            expect(found == expected, f"{key}: {found} instead of {expected}")
            reads = entries_read(client) - before
            expect(0 < reads < 4000, f"{key} reads {reads} entries")
        for condition in "v <@ '(0,0,-2000),(50,900,2000)'", "v && '(0,0,-2000),(50,900,2000)'":
            query = "SELECT count(*) FROM t WHERE "
            expect(client.value(query + condition) == client.value(f"{query}({condition})::int = 1"), condition)
        client.rows("REINDEX (VERIFY) INDEX near")


class Shapes:
    """Random values of one type. Coordinates come from a few scales, and often repeat or lie on the borders of cells."""

    def __init__(self, chance, kind):
        self.chance, self.kind = chance, kind
        self.scales = [chance.choice((1e-7, 1e-3, 1, 64, 1e6, 2.0 ** 43, 1e15)) for _ in range(2)]
        self.centres = [chance.choice((0, 0, 1000, -4096, 1e9)) for _ in range(2)]

    def number(self, odd_share=0.01):
        if self.chance.random() < odd_share:
            return self.chance.choice((float("nan"), float("inf"), float("-inf"), -0.0, 1e100))
        offset = self.chance.randrange(-4, 5) if self.chance.random() < 0.4 else self.chance.uniform(-4, 4)
        return self.chance.choice(self.centres) + offset * self.chance.choice(self.scales)

    def size(self):
        return self.chance.choice((0, 1 / 16, 1 / 4, 1, self.chance.random())) * self.chance.choice(self.scales)

    def value(self):
        x, y = self.number(), self.number()
        if self.chance.random() < 0.02:
            return "NULL"
        if self.kind == "circle":
            return f"'<({x},{y}),{self.size()}>'"
        if self.kind == "cube":
            first = [x, y, self.number()][:self.chance.choice((0, 1, 2, 2, 2, 3, 3))]
            return f"'{tuple(first)},{tuple(low - self.size() for low in first)}'".replace(",)", ")")
        more = {"point": 0, "box": 1, "polygon": self.chance.randrange(5)}[self.kind]
        return "'" + ",".join(f"({a},{b})" for a, b in [(x, y), *((x + self.size(), y - self.size()) for _ in range(more))]) + "'"

    def target(self):
        if self.kind == "cube":
            return f"{self.value()}::cube"
        far = self.chance.choice((1, 1, 1, -30, 1e5))
        return f"point '({self.number(0.03) * far},{self.number(0.03)})'"

    def rows(self, ids):
        return "VALUES " + ", ".join(f"({key}, {self.value()}, {self.chance.randrange(10)})" for key in ids)


def compare_with_scan(client, shapes):
    chance = shapes.chance
    count = chance.choice((1, 2, 5, 20, 150))
    table = chance.choice(("t", "t", "t JOIN kind USING (k)", "t LEFT JOIN kind USING (k)"))
    where = chance.choice(("true", "true", "k < 3", "id % 50 = 1", "id < 0"))
    rest = chance.choice((f", id LIMIT {count}", f", k DESC, id LIMIT {count} OFFSET 3", f", id LIMIT {count} FOR UPDATE OF t",
                          f"FETCH FIRST {count} ROWS WITH TIES", f"LIMIT {count}"))
    distance = f"(v <-> {shapes.target()})"
    # Without a second key, any of the tied rows may come.
    query = f"SELECT {distance + ' + 0' if rest.startswith('LIMIT') else 'id'} FROM {table} WHERE {where} ORDER BY {distance} {{}} {rest}"
    client.rows("SAVEPOINT scan")
    if error_of(client.run(query.format("+ 0"))) == "22003":  # the search need not meet the row that overflows
        client.rows("ROLLBACK TO scan")
        return
    found, expected = client.rows(query.format("")), client.rows(query.format("+ 0"))
    if "TIES" in rest:
        found, expected = sorted(found), sorted(expected)
    expect(found == expected, f"{query}: {found} instead of {expected}")


def test_random_searches_agree_with_a_scan(program):
    """DBASPOT_SEED is the first seed, and SOAK=1 runs more."""
    first = int(os.environ.get("DBASPOT_SEED", "0"))
    with Server(program, "--autovacuum", "off") as server, Client(server) as client:
        client.rows("""CREATE EXTENSION cube; CREATE ROLE reader; SET dbaspot.fast_paths = force;
                       CREATE TABLE kind (k int PRIMARY KEY); INSERT INTO kind VALUES (1), (2), (5), (8); GRANT ALL ON kind TO reader""")
        for seed in range(first, first + (200 if os.environ.get("SOAK") else 10)):
            chance = random.Random(seed)
            shapes = Shapes(chance, ("point", "box", "circle", "polygon", "cube")[seed % 5])
            layout = chance.choice(("WITH (row_group_rows = 1024)", "WITH (row_group_rows = 2048)", "", "PARTITION BY HASH (id)"))
            client.rows(f"CREATE TABLE t (id int PRIMARY KEY, v {shapes.kind}, k int) {layout}")
            for part in range(2 * layout.startswith("PARTITION")):
                client.rows(f"CREATE TABLE t{part} PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER {part})")
            client.rows(f"""INSERT INTO t {shapes.rows(range(1500))}; CREATE INDEX ON t USING gist (v); GRANT ALL ON t TO reader;
                            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON t USING (id % 4 > 0)""")
            before = entries_read(client)
            for turn in range(1, 4):
                if chance.random() < 0.7:
                    client.rows("VACUUM ANALYZE t")
                    for _ in range(chance.choice((0, 40))):  # so that the row groups get their trees
                        client.run(f"SELECT FROM t ORDER BY v <-> {shapes.target()} LIMIT 1")
                client.rows(f"BEGIN; SET LOCAL ROLE {chance.choice(('reader', 'NONE'))}")
                for changes in range(2):
                    try:
                        for _ in range(10):
                            compare_with_scan(client, shapes)
                    except Failed as failure:
                        raise Failed(f"seed {seed}: {failure}") from failure
                    if changes == 0:
                        client.rows(f"""DELETE FROM t WHERE id % 11 = {turn}; UPDATE t SET v = {shapes.value()} WHERE id % 17 = {turn};
                                        INSERT INTO t {shapes.rows(range(turn * 2000 + 1, turn * 2000 + 400, 4))}""")
                client.rows(chance.choice(("COMMIT", "COMMIT", "ROLLBACK")))
            expect(entries_read(client) > before, f"seed {seed}: the index is not used")
            client.rows("DROP TABLE t")


if __name__ == "__main__":
    main()
