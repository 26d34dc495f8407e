#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""memory_limit holds for tables of unusual shapes. For a build without sanitizers.

    tests/storage/memory_test.py PROGRAM"""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / "server"))
from wire import AnonymousPeak, Client, Server, expect, main

LIMIT_MB = 128


def expect_within_limit(program, statements, check, expected):
    with Server(program, "--memory-limit", f"{LIMIT_MB}MB", "--threads", "2") as server, Client(server) as c:
        for statement in statements:
            with AnonymousPeak(server.process) as peak:
                c.rows(statement)
            print(f"{peak.megabytes} MB: {statement[:40]}")
            expect(peak.megabytes <= 1.5 * LIMIT_MB, "too much memory")
        expect(c.rows(check) == [expected], "wrong rows")


def test_many_columns(program):
    columns, rows = range(500), 60000
    expect_within_limit(
        program,
        [f"CREATE TABLE t (k int PRIMARY KEY, {', '.join(f'c{i} bigint' for i in columns)})",
         *(f"INSERT INTO t SELECT g, {', '.join('g' for _ in columns)} FROM generate_series({first + 1}, {first + rows // 4}) g"
           for first in range(0, rows, rows // 4)),
         "VACUUM t"],
        "SELECT count(*), sum(c499) FROM t", [str(rows), str(rows * (rows + 1) // 2)])


def test_the_sample_of_many_columns_fits_the_pool(program):
    with Server(program, "--memory-limit", f"{LIMIT_MB}MB", "--threads", "2") as server, Client(server) as c:
        c.rows(f"CREATE TABLE t (k int PRIMARY KEY, {', '.join(f'c{i} int' for i in range(150))})")
        for first in range(0, 24000, 2000):
            c.rows(f"INSERT INTO t SELECT g{', g' * 150} FROM generate_series({first}, {first + 1999}) g")
        c.rows("ANALYZE t")
        expect(not pathlib.Path(server.directory, "data", "tmp").exists(), "memory was paged to a file")
        expect(c.rows("SELECT count(*) FROM pg_stats WHERE tablename = 't' AND n_distinct = -1") == [["151"]], "wrong statistics")


def test_long_keys_in_the_row_store(program):
    expect_within_limit(
        program,
        ["CREATE TABLE t (k text PRIMARY KEY) WITH (tier = rows)",
         "INSERT INTO t SELECT repeat('x', 30000) || g FROM generate_series(1, 600) g",
         "CHECKPOINT"],
        "SELECT count(*) FROM t WHERE k >= repeat('x', 30000) || 599", ["46"])


def test_locks_on_long_keys(program):
    expect_within_limit(
        program,
        ["CREATE TABLE t (k text PRIMARY KEY) WITH (tier = rows)",
         "INSERT INTO t SELECT g || repeat('x', 6000) FROM generate_series(1, 45000) g"],
        "SELECT count(*) FROM t", ["45000"])


if __name__ == "__main__":
    main()
