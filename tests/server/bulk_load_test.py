#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which rows of a large INSERT or COPY go straight into column files, and that all of them arrive.

    tests/server/bulk_load_test.py DBASPOT [TEST...]
"""

import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, message, query

ROWS = 90_000
SERIES = f"generate_series(0, {ROWS - 1}) i"
COLUMNS = "id int, day int, note text, twice bigint GENERATED ALWAYS AS (id * 2) STORED"
# Three runs that each ascend through all keys.
RUNS = f"i % {ROWS // 3} * 3 + i / {ROWS // 3}"


def partitioned(count, constraints=""):
    """`day` has the values from 0 to ROWS."""
    step = ROWS // count
    return f"CREATE TABLE t ({COLUMNS}{constraints}) PARTITION BY RANGE (day);" + "".join(
        f"CREATE TABLE t{at} PARTITION OF t FOR VALUES FROM ({at * step}) TO ({(at + 1) * step});" for at in range(count))


def rows_of(key, day="i"):
    return f"SELECT {key} AS id, {day} AS day, nullif(repeat('n', i % 20), '') AS note FROM {SERIES}"


def insert(client, rows):
    return client.run(f"INSERT INTO t (id, day, note) {rows}")


def copy(client, rows):
    data = b"".join(reply.body for reply in client.run(f"COPY ({rows}) TO STDOUT") if reply.kind == "d")
    client.send(query("COPY t (id, day, note) FROM STDIN"), message("d", data), message("c"))
    return client.until_ready()


def loaded_rows(server, schema, rows, write=insert):
    """Counts before the commit, when nothing else can have written files."""
    summary = "SELECT count(*), sum(hashtext(concat(id, ' ', day, ' ', note, ' ', {}))) FROM {}"
    with Client(server) as client:
        client.rows(f"DROP TABLE IF EXISTS t; {schema}")
        expected = client.rows(summary.format("id * 2", f"({rows}) r"))
        client.rows("BEGIN")
        expect(error_of(write(client, rows)) is None, rows)
        plan = "\n".join(line for line, in client.rows("EXPLAIN ANALYZE SELECT sum(id) FROM t"))
        for _ in range(2):
            expect(client.rows(summary.format("twice", "t")) == expected, f"other rows than those of {rows}")
            client.rows("COMMIT")
        return sum(map(int, re.findall(r"Rows from Files: (\d+)", plan)))


def test_sorted_runs_are_merged(server):
    for key in ("id", "note, id"):
        rows = rows_of(RUNS).replace("nullif(repeat('n', i % 20), '')", "repeat('a long key ', 3)")
        count = loaded_rows(server, f"CREATE TABLE t ({COLUMNS}, PRIMARY KEY ({key}), UNIQUE (day))", rows)
        expect(count >= ROWS - 1, f"{count} rows are in files")


def test_a_key_in_two_runs_is_a_duplicate(server):
    with Client(server) as client:
        client.rows(f"DROP TABLE IF EXISTS t; CREATE TABLE t ({COLUMNS}, PRIMARY KEY (id))")
        expect(error_of(insert(client, rows_of(f"CASE WHEN i = {ROWS - 9} THEN 300 ELSE {RUNS} END"))) == "23505", "no error")
        expect(client.value("SELECT count(*) FROM t") == "0", "rows remain")


def test_partitions_take_turns_when_rows_come_in_their_order(server):
    for write, share in ((insert, 0.5), (copy, 0.3)):
        for constraints in ("", ", PRIMARY KEY (id, day)"):
            count = loaded_rows(server, partitioned(6, constraints), rows_of("i"), write)
            expect(count > share * ROWS, f"{write.__name__}{constraints}: {count} rows are in files")


def test_some_partitions_are_loaded_when_rows_are_scattered(server):
    for write in (insert, copy):
        for constraints in ("", ", PRIMARY KEY (day, id)", ", PRIMARY KEY (id, day)"):
            count = loaded_rows(server, partitioned(6, constraints), rows_of(RUNS, f"i * 7919 % {ROWS}"), write)
            expect(count > ROWS // 4, f"{write.__name__}{constraints}: {count} rows are in files")


def test_foreign_keys_see_the_loads_of_later_partitions(server):
    schema = partitioned(3, ", PRIMARY KEY (day), FOREIGN KEY (id) REFERENCES t")
    expect(loaded_rows(server, schema, rows_of(f"{ROWS - 1} - i")) > ROWS // 2, "no load")
    with Client(server) as client:
        client.rows("TRUNCATE t")
        expect(error_of(insert(client, rows_of(f"{ROWS} - i"))) == "23503", "no error")


def test_a_failed_statement_leaves_no_partition_loaded(server):
    with Client(server) as client:
        client.rows(f"DROP TABLE IF EXISTS t; {partitioned(3)}")
        for write in (insert, copy):
            expect(error_of(write(client, rows_of("i", "i + 1"))) == "23514", "no error")
            expect(client.value("SELECT count(*) FROM t") == "0", "rows remain")


if __name__ == "__main__":
    main(Server)
