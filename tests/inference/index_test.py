#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The graphs of vector indexes: when they are built and removed, and that they reach copies of the database.

    build/venv/bin/python tests/inference/index_test.py DBASPOT [TEST...]
"""

import math
import random
import re
import shutil
import struct
import time

from vectors import Points, copy, exact, plan, rows_fetched

from answers import equal, fails  # isort: skip
from fixture import STEADY, Cluster, case, kill, sql, url
from label_test import tool
from wire import Client, expect, files_with, main, wait_for

ROWS = 3000
TABLE = "CREATE EXTENSION vector; CREATE TABLE t (id int PRIMARY KEY, v vector(4)) WITH (tier = columns{})"
INDEX = "CREATE INDEX near ON t USING hnsw (v vector_l2_ops)"
SEARCH = "SELECT id FROM t ORDER BY v <-> '[1,0,1,0]' LIMIT 5"
SECRET = (1234.5, 2345.5, 3456.5, 4567.5)


def load(client, options="", rows=ROWS):
    point = Points(random.Random(1), 4)
    client.rows(TABLE.format(options))
    copy(client, "t", [(i, point()) for i in range(rows)] + [(-1, list(SECRET))])


def graphs(site, name):
    return sorted(site.data(name).glob("ros/*.hnsw"))


def uses_graph(client):
    equal(client.rows(SEARCH), exact(client, SEARCH))
    return rows_fetched(client, SEARCH) < ROWS / 10


def has_secret(folder):
    return bool(files_with(folder, struct.pack("<4f", *SECRET)))


@case
def test_graphs_follow_their_index(site):
    server = site.start("a")
    with Client(server) as c:
        load(c)
        c.rows(INDEX)
        expect("Index Scan using near on t" in plan(c, SEARCH) and "Order By: (v <->" in plan(c, SEARCH), plan(c, SEARCH))
        expect("near" in plan(c, SEARCH.replace("id", "l2_distance(v, '[1,0,1,0]')")), "the function hides the operator")
        for other in ("v <=> '[1,0,1,0]' LIMIT 5", "v <-> '[1,0,1,0]' DESC LIMIT 5", "v <-> '[1,0,1,0]'", "v <-> v LIMIT 5"):
            expect("near" not in plan(c, f"SELECT id FROM t ORDER BY {other}"), other)
        expect(uses_graph(c), "no graph after CREATE INDEX")
        c.rows("SET enable_indexscan = off")
        expect(not uses_graph(c), "enable_indexscan has no effect")
        c.rows("RESET ALL")
        c.rows("BEGIN; DROP INDEX near; ROLLBACK")
        wait_for(lambda: uses_graph(c), "a graph after the rollback")
        first = graphs(site, "a")
        c.rows("CREATE INDEX lists ON t USING ivfflat (v) WITH (lists = 10); DROP INDEX near")
        equal(graphs(site, "a"), first)
        expect(uses_graph(c), "ivfflat has no graph")
        c.rows("SET ivfflat.probes = 10")
        expect(not uses_graph(c), "probing all lists is not exact")
        c.rows("DROP INDEX lists")
        equal(graphs(site, "a"), [])


@case
def test_searches_bring_newer_rows_into_graphs(site):
    with Client(site.start("a", "--row-group-rows", "60000")) as c:
        c.rows(TABLE.format("") + "; " + INDEX)
        c.rows("INSERT INTO t SELECT i, ARRAY[sin(i), cos(i * 3), sin(i * 7), 0] FROM generate_series(1, 9000) i")
        wait_for(lambda: uses_graph(c), "the background build")


@case
def test_rows_that_compress_well_reach_a_file(site):
    """The row store estimates rows by a table's share of its bytes, which the other table makes tiny."""
    server = site.start("a", "--row-group-rows", "60000")
    with Client(server) as c:
        c.rows("CREATE EXTENSION vector; CREATE TABLE t (id int PRIMARY KEY, v vector(4))")
        c.rows("INSERT INTO t SELECT i, ARRAY[i, 0, 0, 0] FROM generate_series(1, 9000) i")
        c.rows("CREATE TABLE noise AS SELECT string_agg(md5(i::text), '') FROM generate_series(1, 60000) i GROUP BY i % 600")
        c.rows("CHECKPOINT")
    server.stop()
    with Client(site.start("a", "--row-group-rows", "60000", "--cache-limit", "1MB")) as c:
        c.rows(INDEX)
        expect(list(site.data("a").glob("ros/*.parquet")), "the table stayed in the row store")


@case
def test_only_the_nearest_newer_rows_are_fetched(site):
    with Client(site.start("a")) as c:
        load(c)
        c.rows(INDEX)
        c.rows("SET dbaspot.fast_paths = force; BEGIN")  # no background move takes uncommitted rows
        c.rows("UPDATE t SET v = v + '[0.1,0,0.1,0]' WHERE id % 3 = 0; DELETE FROM t WHERE id % 30 = 1")
        c.rows("INSERT INTO t VALUES (-2, '[1,0,1,0]'), (-3, NULL), (-4, '[3e38,-3e38,0,0]')")
        expect(uses_graph(c), "a thousand updated rows were fetched")
        filtered = SEARCH.replace("ORDER", "WHERE id % 60 = 0 ORDER")
        equal(c.rows(filtered), exact(c, filtered))


def rows_read(client, search):
    """From the row tiers."""
    text = "\n".join(row[0] for row in client.rows("EXPLAIN (ANALYZE, VERBOSE) " + search))
    return sum(map(int, re.findall(r"Rows from (?:Memory|Store): (\d+)", text)))


@case
def test_searches_share_the_codes_of_newer_rows(site):
    """Long vectors, so that codes are quantized. The oldest snapshot keeps the newer rows out of the file."""
    point = Points(random.Random(2), 100)
    target = point()
    whole = f"SELECT id FROM t ORDER BY v <-> '{target}', id LIMIT 5"
    searches = [whole, *(whole.replace("ORDER", f"WHERE {test} ORDER") for test in ("id % 4 = 0", "id BETWEEN 700 AND 2500"))]
    server = site.start("a")
    with Client(server) as c, Client(server) as oldest, Client(server) as old:
        def check(*clients):
            for client in clients:
                for search in searches:
                    equal(client.rows(search), exact(client, search))

        c.rows(TABLE.format("").replace("(4)", "(100)"))
        copy(c, "t", [(i, point()) for i in range(ROWS)])
        c.rows(INDEX)
        for client in (c, oldest, old):
            client.rows("SET dbaspot.fast_paths = force")
        oldest.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t LIMIT 1")
        c.rows("UPDATE t SET v = v + v WHERE id % 3 = 0; UPDATE t SET v = NULL WHERE id % 10 = 1")
        c.rows(f"BEGIN; INSERT INTO t VALUES (-1, '{target}')")
        expect(rows_read(c, whole) > 1000, "the first search read too little")
        check(c)
        c.rows("ROLLBACK")
        expect(rows_read(c, whole) < 100, "the updated rows were read again")
        expect(rows_fetched(c, whole) < 100, "the rows without a vector were fetched")
        check(c, oldest)
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t LIMIT 1")
        for turn in range(4):
            nearest = f"(SELECT id FROM t ORDER BY v <-> '{target}' LIMIT 60)"
            c.rows(f"DELETE FROM t WHERE id IN {nearest}")
            c.rows(f"UPDATE t SET v = v + v + v WHERE id IN {nearest} OR id % 7 = {turn}")
            c.rows(f"INSERT INTO t VALUES ({ROWS + turn}, '{target}')")
            check(c, c, old, oldest, c)
        expect(rows_read(c, whole) < 100, "the codes were not renewed")


@case
def test_newer_vectors_outside_their_rows(site):
    """An update moves a value of more than 4 kB out of its row."""
    search = "SELECT id FROM t ORDER BY v <-> array_fill(500.2, '{1500}')::vector LIMIT 3"
    with Client(site.start("a")) as c:
        c.rows(TABLE.format(", row_group_rows = 100").replace("(4)", "(1500)"))
        c.rows("INSERT INTO t SELECT i, array_fill(i, '{1500}') FROM generate_series(1, 300) i")
        c.rows(INDEX)
        c.rows("SET dbaspot.fast_paths = force; BEGIN; UPDATE t SET v = array_fill(id + 400, '{1500}') WHERE id % 2 = 0")
        equal(c.rows(search), [["100"], ["102"], ["98"]])
        expect(rows_fetched(c, search) < 100, "all updated rows were fetched")


@case
def test_repeated_vectors_keep_their_recall(site):
    """Unit vectors with 20 copies each, and as many zero vectors, which are nearer to most of them than their neighbours are."""
    chance = random.Random(1)

    def unit(dimensions):
        vector = [chance.gauss(0, 1) for _ in range(dimensions)]
        return [round(x / math.hypot(*vector), 3) for x in vector]

    def recall(search, targets):
        found = 0
        for target in targets:
            text = search.format(target)
            got, wanted = c.rows(text), exact(c, text)
            equal((len(got), len({row[0] for row in got})), (len(wanted), len(wanted)))
            found += sum(float(row[1]) <= float(wanted[-1][1]) for row in got) / len(wanted)
        return found / len(targets)

    with Client(site.start("a")) as c:
        c.rows("CREATE EXTENSION vector")
        for method, dimensions, metric, operator in (("hnsw", 8, "cosine", "<=>"), ("hnsw", 100, "l2", "<->"), ("ivfflat", 24, "l2", "<->")):
            points = [unit(dimensions) for _ in range(300)]
            c.rows(f"CREATE TABLE t (id int PRIMARY KEY, v vector({dimensions})) WITH (tier = columns)")
            copy(c, "t", [(i, points[i // 40] if i % 2 else [0] * dimensions) for i in range(12000)])
            c.rows(f"CREATE INDEX ON t USING {method} (v vector_{metric}_ops); SET dbaspot.fast_paths = force")
            targets = [[x + y / 3 for x, y in zip(point, unit(dimensions), strict=True)] for point in chance.sample(points, 10)]
            targets += [unit(dimensions) for _ in range(5)]
            for change in ("SELECT", "DELETE FROM t WHERE id % 40 < 4 OR id < 1000"):
                c.rows(change)
                for condition, limit in (("true", 1), ("true", 50), ("id % 7 = 1", 10), ("id % 2 = 1", 30), ("id > 9000", 5)):
                    search = f"SELECT id, v {operator} '{{0}}' FROM t WHERE {condition} ORDER BY 2 LIMIT {limit}"
                    share = recall(search, targets)
                    expect(share >= 0.9, f"recall {share}: {method}, {dimensions} dimensions, {change}, {search}")
                search = f"SELECT id FROM t ORDER BY v {operator} '{targets[0]}' LIMIT 5"
                expect(rows_fetched(c, search) < 200, f"{method} with {dimensions} dimensions was scanned")
            c.rows("DROP TABLE t")
        c.rows("CREATE TABLE t (id int PRIMARY KEY, v vector(4)) WITH (tier = columns)")
        copy(c, "t", [(i, [0] * 4) for i in range(ROWS)])
        c.rows(INDEX)
        equal((len(c.rows(SEARCH)), rows_fetched(c, SEARCH) < 200), (5, True))


@case
def test_further_sort_keys_choose_among_equal_vectors(site):
    search = "SELECT id FROM t ORDER BY v <-> '[0,0,0,1]', id DESC LIMIT 3 OFFSET {}"

    def check(last):
        for offset in (0, 3, 60):
            equal(c.rows(search.format(offset)), [[str(last - offset - i)] for i in range(3)])
        expect(rows_fetched(c, search.format(0)) < ROWS / 2, "the table was scanned")

    with Client(site.start("a")) as c:
        c.rows(TABLE.format(""))
        copy(c, "t", [(i, [0, 0, 0, 1] if i <= 100 else [i] * 4) for i in range(ROWS)])
        c.rows(INDEX + "; SET dbaspot.fast_paths = force")
        check(100)
        c.rows("INSERT INTO t SELECT i, '[0,0,0,1]' FROM generate_series(5000, 5199) i")
        check(5199)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


@case
def test_graphs_of_format_1_are_kept_unless_vectors_repeat(site):
    server = site.start("a")
    with Client(server) as c:
        load(c)
        c.rows(INDEX)
    (graph,) = graphs(site, "a")
    server.stop()
    good, first, code = graph.read_bytes(), 128, 32
    for second, is_kept in ((good[first + code:first + 2 * code], True), (good[first:first + code], False), (bytes(code), False)):
        checked = good[12:40] + bytes(24) + good[64:first + code] + second + good[first + 2 * code:]
        old = good[:4] + struct.pack("<II", 1, crc32c(checked)) + checked
        graph.write_bytes(old)
        server = site.start("a")
        with Client(server) as c:
            wait_for(lambda c=c: uses_graph(c), "a graph")
        server.stop()
        expect(graph.read_bytes() == (old if is_kept else good), f"is_kept: {is_kept}")


@case
def test_graphs_survive_crashes_and_damage(site):
    server = site.start("a")
    with Client(server) as c:
        load(c)
        c.rows(INDEX)
    (graph,) = graphs(site, "a")
    kill(server)
    orphans = [graph.with_suffix(".hnsw.new"), graph.with_name("f" + graph.name[1:])]
    for orphan in orphans:
        shutil.copy(graph, orphan)
    server = site.start("a")
    expect(not any(orphan.exists() for orphan in orphans), "files without an owner stayed")
    with Client(server) as c:
        expect(rows_fetched(c, SEARCH) < ROWS / 10, "the first search after a restart was exact")
    server.stop()
    good = graph.read_bytes()
    for damaged in (good[:20], good[:-100], good[:-9] + b"\xff" * 9):
        graph.write_bytes(damaged)
        server = site.start("a")
        with Client(server) as c:
            wait_for(lambda c=c: uses_graph(c), "a new graph")
        server.stop()
        equal(graph.read_bytes(), good)


@case
def test_erasure_reaches_graphs(site):
    with Client(site.start("a")) as c:
        load(c)
        c.rows(INDEX)
        expect(struct.pack("<4f", *SECRET) in graphs(site, "a")[0].read_bytes(), "the graph lacks the vector")
        c.rows("DELETE FROM t WHERE id = -1")
        c.rows("VACUUM (ERASE)")
        expect(not has_secret(site.data("a") / "ros"), "the vector is still on disk")
        wait_for(lambda: uses_graph(c), "a graph of the new file")


@case
def test_encrypted_graphs_reach_backups_and_dumps(site):
    site.encrypt()
    server = site.start("a")
    with Client(server) as c:
        load(c)
        c.rows(INDEX + " WITH (m = 12)")
    expect(graphs(site, "a") and not has_secret(site.data("a")), "a vector is readable")
    site.backup(server)
    site.restore("b")
    equal([path.name for path in graphs(site, "b")], [path.name for path in graphs(site, "a")])
    with Client(site.start("b")) as c:
        expect(rows_fetched(c, SEARCH) < ROWS / 10, "the restored graph is not used")
    target = site.start("c")
    tool("psql", target, "-v", "ON_ERROR_STOP=1", script=tool("pg_dump", server).stdout)
    definition = "SELECT pg_get_indexdef('near'::regclass)"
    equal(sql(target, definition), sql(server, definition))
    with Client(target) as c:
        expect(uses_graph(c), "no graph after the dump was restored")


@case
def test_graphs_are_kept_in_an_object_store(site):
    store = ("--object-store", site.root / "store")
    server = site.start("a", *store)
    with Client(server) as c:
        load(c)
        c.rows(INDEX)
        c.rows("CHECKPOINT")
    server.stop()
    with Client(site.start("other disk", *store)) as c:
        expect(rows_fetched(c, SEARCH) < ROWS / 10, "the store has no graph")
        c.rows("DROP INDEX near")
        c.rows(INDEX)
        expect(uses_graph(c), "no graph after the index was made again")


@case
def test_a_build_can_be_cancelled(site):
    with Client(site.start("a", "--row-group-rows", "60000")) as c:
        c.rows(TABLE.format(""))
        c.rows("INSERT INTO t SELECT i, ARRAY[sin(i), cos(i * 3), sin(i * 7), cos(i * 11)] FROM generate_series(1, 60000) i")
        c.rows("VACUUM t")
        started = time.monotonic()
        fails(c, f"SET statement_timeout = 500; {INDEX} WITH (m = 100, ef_construction = 1000)", "57014")
        expect(time.monotonic() - started < 5, "the build went on")
        equal([path for path in site.data("a").glob("ros/*") if path.suffix != ".parquet"], [])


@case
def test_a_graph_beyond_the_cache_is_not_built(site):
    with Client(site.start("a", "--cache-limit", "1MB")) as c:
        load(c)
        c.rows(INDEX + " WITH (m = 100, ef_construction = 200)")
        expect(not graphs(site, "a") and not uses_graph(c), "the graph exceeds the cache")


@case
def test_a_search_conflicts_with_a_nearer_row(site):
    server = site.start("a")
    with Client(server) as one, Client(server) as other:
        load(one)
        one.rows(INDEX)
        for c, key in ((one, 5000), (other, 6000)):
            c.rows(f"BEGIN ISOLATION LEVEL SERIALIZABLE; {SEARCH}; INSERT INTO t VALUES ({key}, '[1,0,1,0]')")
        one.rows("COMMIT")
        fails(other, "COMMIT", "40001")


@case
def test_a_standby_keeps_graphs_without_searches(site):
    primary = site.start("a")
    standby = site.start("b", "--standby-of", url(primary))
    with Client(primary) as c:
        load(c, rows=9000)  # so many that the standby moves them into a file
        c.rows(INDEX)
        wait_for(lambda: graphs(site, "b"), "the standby's graph")
        with Client(standby) as reader:
            wait_for(lambda: uses_graph(reader), "a search by that graph")
        c.rows("DROP INDEX near")
        wait_for(lambda: not graphs(site, "b"), "the removal of the graph")


def test_shards_build_their_graphs(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        with leader.connect() as c:
            load(c, ", shards = 2", 18000)  # so many that a replica moves them into files at once
            c.rows(INDEX)
            c.rows("VACUUM t")
            wait_for(lambda: uses_graph(c), "the shards' graphs")
            wanted = c.rows(SEARCH)
        leader.kill()
        with cluster.leader().connect() as c:
            equal(c.rows(SEARCH), wanted)
            wait_for(lambda: uses_graph(c), "graphs after the failover")


if __name__ == "__main__":
    main()
