#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements that fill a table from a parallel query: the rows' order, the WAL, and what the query sees.

    tests/storage/bulk_writes_test.py PROGRAM"""

import contextlib
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / "server"))
from wire import Client, Server, cancel, error_of, expect, main, query, wait_for

ROWS = 400000
SUM = ROWS * (ROWS + 1) // 2
JOIN = "SELECT s.k, n.name FROM source s JOIN names n ON n.id = s.k % 100"
WAL_BYTES_MAX = 64 << 10


@contextlib.contextmanager
def database(program, threads=4):
    with Server(program, "--threads", str(threads)) as server, Client(server) as c:
        c.rows("CREATE TABLE source (k int PRIMARY KEY) WITH (row_group_rows = 8192)")
        c.rows(f"INSERT INTO source SELECT generate_series(1, {ROWS})")
        c.rows("CREATE TABLE names AS SELECT id, 'name number ' || id AS name FROM generate_series(0, 99) id")
        c.rows("ANALYZE")
        yield server, c


def expect_rows(c, table, count, total):
    found = c.rows(f"SELECT count(*), sum(k) FROM {table}")
    expect(found == [[str(count), str(total)]], f"{table} has {found}")


def files_of(c, table, what="count(*)"):
    return int(c.value(f"SELECT coalesce({what}, 0) FROM dbaspot.files WHERE table_name = '{table}'"))


def file_bytes(server):
    return sum(path.stat().st_size for path in pathlib.Path(server.directory).glob("**/ros/*.parquet"))


def wal_bytes(server):
    """Segments are allocated ahead, as zeros."""
    return sum(len(path.read_bytes().rstrip(b"\0")) for path in pathlib.Path(server.directory).glob("**/log/*.log"))


def check_order_and_wal(server, c):
    c.rows("CREATE TABLE inserted (k int, name text)")
    c.rows("CREATE TABLE keyed (k int PRIMARY KEY, name text)")
    for table, statement in (("created", f"CREATE TABLE created AS {JOIN}"),
                             ("scratch", f"CREATE TEMP TABLE scratch AS {JOIN}"),
                             ("kept", f"CREATE MATERIALIZED VIEW kept AS {JOIN}"),
                             ("kept", "REFRESH MATERIALIZED VIEW kept"),
                             ("inserted", f"INSERT INTO inserted {JOIN}"),
                             ("keyed", f"INSERT INTO keyed {JOIN}")):
        before = wal_bytes(server)
        c.rows(statement)
        grown = wal_bytes(server) - before
        expect(0 < grown < WAL_BYTES_MAX, f"{statement}: the WAL grew by {grown} bytes")
        expect_rows(c, table, ROWS, SUM)
        misplaced = c.value(f"SELECT count(*) FROM (SELECT *, row_number() OVER () AS at FROM {table}) t "
                            "WHERE k <> at OR name <> 'name number ' || k % 100")
        expect(misplaced == "0", f"{statement}: {misplaced} rows are not where a serial run puts them")


def test_rows_are_loaded_in_order_and_bypass_the_wal(program):
    with database(program) as (server, c):
        check_order_and_wal(server, c)


def test_one_thread_is_enough(program):
    with database(program, threads=1) as (server, c):
        check_order_and_wal(server, c)


def test_a_large_scan_in_small_morsels_keeps_its_order(program):
    rows = 2500000
    with Server(program, "--threads", "2") as server, Client(server) as c:
        c.rows(f"CREATE TABLE big AS SELECT k, k % 1000 AS m FROM generate_series(1, {rows}) k")
        c.rows("CREATE TABLE weights AS SELECT m, m::float8 / 4 AS w FROM generate_series(0, 999) m")
        c.rows("ANALYZE")
        c.rows("CREATE TEMP TABLE joined AS SELECT k, m, w FROM big JOIN weights USING (m)")
        expect_rows(c, "joined", rows, rows * (rows + 1) // 2)
        misplaced = c.value("SELECT count(*) FROM (SELECT *, row_number() OVER () AS at FROM joined) t "
                            "WHERE k <> at OR 4 * w <> k % 1000")
        expect(misplaced == "0", f"{misplaced} rows are not where a serial run puts them")


def test_hidden_keys_of_loaded_rows_find_them(program):
    """A load makes its keys in another way if an index or RETURNING needs them too."""
    with database(program) as (_, c):
        c.rows("CREATE TEMP TABLE t AS SELECT k FROM source")
        c.rows("CREATE INDEX ON t (k)")
        c.rows(f"INSERT INTO t SELECT k + {ROWS} FROM source")
        c.rows("CREATE TEMP TABLE u (k int)")
        c.rows("CREATE TEMP TABLE returned (k int, place tid)")
        c.rows("WITH w AS (INSERT INTO u SELECT k FROM source RETURNING k, ctid) INSERT INTO returned TABLE w")
        same = c.value("SELECT count(*) FROM u JOIN returned r ON r.k = u.k AND r.place = u.ctid")
        expect(same == str(ROWS), f"{same} rows have the returned ctid")
        wanted = [2, 255, 256, 257, 65536, 65537, ROWS, ROWS + 1, ROWS + 65537]
        found = c.rows(f"DELETE FROM t WHERE k = ANY (ARRAY{wanted}) RETURNING k")
        expect(sorted(int(k) for k, in found) == wanted, f"the index found {found}")
        expect_rows(c, "t", 2 * ROWS - len(wanted), ROWS * (2 * ROWS + 1) - sum(wanted))


def test_a_wrong_estimate_makes_no_file(program):
    with database(program) as (_, c):
        c.rows("CREATE TABLE few AS SELECT k FROM source WHERE k + 0 = k AND k * 1 < 4")
        expect_rows(c, "few", 3, 6)
        expect(files_of(c, "few") == 0, "three rows went to a file")


def test_temporary_tables_are_compressed_only_on_request(program):
    with database(program) as (server, c):
        sizes = [file_bytes(server)]
        for number, options in enumerate(("", "WITH (compression = zstd)")):
            c.rows(f"CREATE TEMP TABLE t{number} {options} AS SELECT md5(k::text) || repeat('x', 100) FROM source WHERE k <= 50000")
            sizes.append(file_bytes(server))
        expect(sizes[1] - sizes[0] > 49999 * 100 > 2 * (sizes[2] - sizes[1]), f"the files grew to {sizes}")


def test_the_query_sees_earlier_writes_but_not_its_own(program):
    with database(program) as (_, c):
        for isolation in ("READ COMMITTED", "SERIALIZABLE"):
            c.rows(f"BEGIN ISOLATION LEVEL {isolation}")
            c.rows("DELETE FROM source WHERE k <= 10")
            c.rows("CREATE TABLE copied AS SELECT k FROM source")
            expect_rows(c, "copied", ROWS - 10, SUM - 55)
            c.rows("SAVEPOINT s")
            for table in ("source", "copied"):
                c.rows(f"INSERT INTO {table} SELECT k + {ROWS} FROM {table}")
                expect_rows(c, table, 2 * (ROWS - 10), 2 * (SUM - 55) + ROWS * (ROWS - 10))
            c.rows("ROLLBACK TO s")
            expect_rows(c, "copied", ROWS - 10, SUM - 55)
            # Each row's predecessor is inserted first, and must not be found.
            c.rows("INSERT INTO source SELECT -k FROM source s WHERE k <= 100000 AND "
                   "NOT EXISTS (SELECT FROM source p WHERE p.k = 1 - s.k)")
            expect(c.value("SELECT count(*) FROM source WHERE k < 0") == "99990", "it saw its own rows")
            c.rows("ROLLBACK")


def test_an_upsert_reads_the_table_as_it_was(program):
    with database(program) as (_, c):
        c.rows("CREATE TABLE t (k int PRIMARY KEY, v int)")
        c.rows("BEGIN")
        c.rows("INSERT INTO t SELECT k, k FROM source WHERE k <= 100000")
        c.rows("INSERT INTO t SELECT k + 50000, v FROM t ON CONFLICT (k) DO UPDATE SET v = excluded.v")
        found = c.rows("SELECT count(*), count(*) FILTER (WHERE v = k - 50000) FROM t")
        expect(found == [["150000", "100000"]], f"it has {found}")


def test_a_failure_leaves_neither_rows_nor_files(program):
    with database(program) as (server, c):
        c.rows(f"CREATE TABLE t (k int CHECK (k <> {ROWS - 5}))")
        before = file_bytes(server)
        for statement, state in (("INSERT INTO t SELECT k FROM source", "23514"),
                                 (f"INSERT INTO t SELECT k / ({ROWS} - k) FROM source", "22012")):
            expect(error_of(c.run(statement)) == state, statement)
        c.send(query("INSERT INTO t SELECT -a.k FROM source a, source b"))
        wait_for(lambda: file_bytes(server) > before, "the load's first file")
        cancel(server, c)
        expect(error_of(c.until_ready()) == "57014", "it was not cancelled")
        expect(c.value("SELECT count(*) FROM t") == "0", "rows are left")
        expect(file_bytes(server) == before, "files are left")


def test_files_of_wide_tables_have_few_chunks(program):
    columns, rows, chunks_max = 1500, 33000, 16384
    with Server(program, "--memory-limit", "256MB") as server, Client(server) as c:
        c.rows(f"CREATE TABLE t AS SELECT k, {', '.join(f'k::bigint AS c{i}' for i in range(1, columns))} "
               f"FROM generate_series(1, {rows}) k")
        expect(files_of(c, "t") > 1, "one file has all rows")
        expect(files_of(c, "t", "max(row_groups)") * columns <= chunks_max, "a file has too many chunks")
        largest = "SELECT path FROM dbaspot.files WHERE table_name = 't' ORDER BY row_groups DESC LIMIT 1"
        before = c.value(largest)
        c.rows("VACUUM t")
        expect(c.value(largest) == before, "a full file was written again")
        expect_rows(c, "t", rows, rows * (rows + 1) // 2)


if __name__ == "__main__":
    main()
