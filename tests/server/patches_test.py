#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Repeated scans of column files whose rows keep changing, against a model and by counts.

    tests/server/patches_test.py DBASPOT [TEST...]
"""

import contextlib
import itertools
import os
import random
import re
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main, wait_for

ROWS = 12_000
STATES = ("open", "paid", "a state with a long name")
NAMES = ("id", "day", "n", "state", "note", "price")
TABLE = f"""
    CREATE TABLE item (id int PRIMARY KEY, day int, n bigint, state text, note text, price numeric);
    INSERT INTO item SELECT 2 * i, i / 100, nullif(i % 7, 0), (ARRAY{list(STATES)})[1 + i % 3],
                            'the note of row ' || i, i % 50 FROM generate_series(0, {ROWS - 1}) i"""


def first_rows():
    return {2 * i: {"id": 2 * i, "day": i // 100, "n": i % 7 or None, "state": STATES[i % 3],
                    "note": f"the note of row {i}", "price": str(i % 50)} for i in range(ROWS)}


@contextlib.contextmanager
def items(program, *flags):
    """An old snapshot keeps the files from being rewritten."""
    with Server(program, "--row-group-rows", "3000", *flags) as server, Client(server) as client, Client(server) as old:
        client.rows(TABLE)
        client.rows("VACUUM")
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class")
        yield client, old


def literal(value):
    return "NULL" if value is None else f"'{value}'"


def any_value(chance, name):
    if chance.random() < 0.15:
        return None
    if name == "state":
        return chance.choice((*STATES, *STATES, "unheard of"))
    if name == "note":
        return "x" * chance.randrange(40)
    if name == "price":  # equal values that print differently, and one that is too long for a word
        return chance.choice(("7", "7.0", "7.00", "1" + "0" * 50))
    return chance.randrange(130)


def change(chance, client, model):
    """A few statements about neighbouring or scattered rows, half of which exist."""
    statements = []
    for _ in range(chance.choice((1, 4, 12))):
        start, step = chance.randrange(-4, 2 * ROWS), chance.choice((1, 2, 61, 499))
        keys = range(start, start + step * chance.choice((1, 5, 150)), step)
        kind = chance.choice(("update", "update", "update", "delete", "insert"))
        values = {name: any_value(chance, name) for name in NAMES[1:]}
        where = f"id IN ({', '.join(map(str, keys))})"
        if kind == "delete":
            statements.append(f"DELETE FROM item WHERE {where}")
            for key in keys:
                model.pop(key, None)
        elif kind == "insert":
            row = ", ".join(map(literal, values.values()))
            statements.append(f"INSERT INTO item VALUES {', '.join(f'({key}, {row})' for key in keys)}"
                              " ON CONFLICT DO NOTHING")
            model.update({key: {"id": key, **values} for key in keys if key not in model})
        else:
            values = dict(chance.sample(sorted(values.items()), chance.choice((1, 2))))
            assignments = ", ".join(f"{name} = {literal(value)}" for name, value in values.items())
            statements.append(f"UPDATE item SET {assignments} WHERE {where}")
            model.update({key: model[key] | values for key in keys if key in model})
    client.rows(";".join(statements))


def as_text(rows, names):
    return [[None if row[name] is None else str(row[name]) for name in names] for row in rows]


def check_scan(chance, client, model):
    """Conditions on `day` exclude row groups, and the others leave columns to be read late."""
    day, n = chance.randrange(130), chance.randrange(7)
    condition, passes = chance.choice((
        ("true", lambda row: True),
        (f"day = {day}", lambda row: row["day"] == day),
        (f"day > {day}", lambda row: (row["day"] or 0) > day),
        (f"n <> {n}", lambda row: row["n"] not in (None, n)),
        ("n IS NULL", lambda row: row["n"] is None),
        ("state = 'unheard of'", lambda row: row["state"] == "unheard of")))
    names = ["id", *chance.sample(NAMES[1:], chance.randrange(4))]
    query = f"SELECT {', '.join(names)} FROM item WHERE {condition}"
    expected = as_text((row for _, row in sorted(model.items()) if passes(row)), names)
    for _ in range(chance.choice((1, 3))):
        found = sorted(client.rows(query), key=lambda row: int(row[0]))
        expect(found == expected, f"{query}: {[pair for pair in zip(found, expected, strict=False) if pair[0] != pair[1]][:3]}")


def check_first_rows(chance, client, model):
    """A sort with a limit excludes row groups by the last row that it keeps."""
    sign, nulls_first, limit = chance.choice((1, -1)), chance.random() < 0.5, chance.choice((1, 30, 700))
    query = (f"SELECT id, day FROM item ORDER BY day {'ASC' if sign > 0 else 'DESC'}"
             f" NULLS {'FIRST' if nulls_first else 'LAST'}, id LIMIT {limit}")
    rows = sorted(model.values(), key=lambda row: ((row["day"] is None) != nulls_first, sign * (row["day"] or 0), row["id"]))
    expect(client.rows(query) == as_text(rows[:limit], ("id", "day")), query)


def follow_model(program, *flags):
    seed = int(os.environ.get("DBASPOT_SEED", "1"))
    chance, model = random.Random(seed), first_rows()
    with items(program, *flags) as (client, old):
        for turn in range(25):
            change(chance, client, model)
            for _ in range(3):
                check_scan(chance, client, model)
            check_first_rows(chance, client, model)
            if turn % 5 == 0:
                own = dict(model)
                client.rows("BEGIN")
                change(chance, client, own)
                check_scan(chance, client, own)
                client.rows("ROLLBACK")
                check_scan(chance, old, first_rows())
            if turn == 15:
                client.rows("CHECKPOINT")


def test_scans_of_cached_columns_follow_a_model(program):
    follow_model(program)


def test_scans_of_streamed_columns_follow_a_model(program):
    follow_model(program, "--cache-limit", "400kB")


def test_rows_with_large_values_are_patched_in_their_other_columns(program):
    large = "repeat(md5(id::text), 3000)"
    with items(program) as (client, _):
        client.rows(f"UPDATE item SET n = 100, note = {large} WHERE id % 400 = 0;"
                    f"INSERT INTO item SELECT id + 1, 0, 1000, NULL, {large} FROM item WHERE id % 400 = 0")
        changed = 2 * ROWS // 400
        for query, expected in (("SELECT sum(n) FROM item WHERE n >= 100", 1100 * changed),
                                ("SELECT sum(length(note)) FROM item WHERE n >= 100", 2 * 96000 * changed)):
            for _ in range(8):
                expect(client.value(query) == str(expected), query)
        await_patches(client, "SELECT sum(n) FROM item")


def scanned(client, query):
    """The figures of the plan's scan, by their labels."""
    plan = "\n".join(line for line, in client.rows(f"EXPLAIN ANALYZE {query}"))
    return {label: int(count) for label, count in re.findall(r"(Rows? [A-Za-z ]+): (\d+)", plan)}


def await_patches(client, query):
    wait_for(lambda: "Rows from Memory" not in scanned(client, query), "the patches")


def cache_bytes(client):
    return int(client.value("SELECT cache_bytes FROM dbaspot.storage"))


def test_an_updated_row_takes_a_few_bytes_of_the_cache(program):
    query = "SELECT sum(n), max(note), max(state), sum(day), sum(price) FROM item WHERE id % 2 = 0"
    with items(program) as (client, _):
        client.rows("UPDATE item SET n = 9 WHERE id % 4 = 0")
        before = cache_bytes(client)
        await_patches(client, query)
        expect(scanned(client, query)["Rows from Files"] == ROWS, scanned(client, query))
        expect(cache_bytes(client) - before <= 16 * ROWS // 2, f"{cache_bytes(client) - before} bytes")


def test_row_groups_are_skipped_unless_a_patch_has_wanted_values(program):
    query = "SELECT count(*), sum(n) FROM item WHERE day > 1000"
    with items(program) as (client, _):
        client.rows("UPDATE item SET n = 9, day = day + 1 WHERE id % 4 = 0")
        await_patches(client, query)
        expect("Rows from Files" not in scanned(client, query), scanned(client, query))
    for updated, is_read in (("id % 4 = 0", True), ("id % 1000 = 0", False)):
        with items(program) as (client, _):
            client.rows(f"UPDATE item SET n = 9 WHERE {updated}; UPDATE item SET day = 2000 WHERE id = 9000")
            await_patches(client, "SELECT sum(day), sum(n) FROM item")
            expect(client.rows(query) == [["1", "9"]], "an updated row is skipped with its row group")
            expect(("Rows from Files" in scanned(client, query)) == is_read, scanned(client, query))


def test_a_sort_with_a_limit_reads_the_end_that_has_its_rows(program):
    with items(program) as (client, old):
        old.rows("COMMIT")
        client.rows("SET dbaspot.query_threads = 1")
        client.rows("CREATE TABLE falling AS SELECT id, -day AS day FROM item ORDER BY id; ANALYZE falling")
        client.rows("VACUUM falling")
        for table, order in itertools.product(("item", "falling"), ("ASC", "DESC")):
            counter = f"SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = '{table}'"
            before = int(client.value(counter))
            client.rows(f"SELECT id FROM {table} ORDER BY day {order} LIMIT 10")
            read = int(client.value(counter)) - before
            expect(10 <= read <= ROWS // 2, f"{table} {order}: {read} rows")


def test_a_sort_with_a_limit_finds_a_patched_null(program):
    with items(program) as (client, _):
        client.rows("UPDATE item SET n = 9 WHERE id % 4 = 0; UPDATE item SET day = NULL WHERE id = 8")
        await_patches(client, "SELECT sum(day), sum(n) FROM item")
        expect(client.rows("SELECT id FROM item ORDER BY day DESC, id LIMIT 2") == [["8"], [str(2 * ROWS - 200)]], "no NULL")


def test_a_cursor_keeps_its_patches_through_a_rollback(program):
    with items(program) as (client, _):
        client.rows("UPDATE item SET n = -1 WHERE id % 4 = 0")
        await_patches(client, "SELECT sum(id), sum(n) FROM item")
        client.rows("BEGIN; UPDATE item SET n = -2 WHERE id % 1000 = 2; DECLARE c CURSOR FOR SELECT id, n FROM item")
        found = []
        while rows := client.rows("SAVEPOINT s; UPDATE item SET day = 0 WHERE id = 2; ROLLBACK TO s; FETCH 700 FROM c"):
            found += rows
        model = first_rows()
        for key, row in model.items():
            row["n"] = -1 if key % 4 == 0 else -2 if key % 1000 == 2 else row["n"]
        expect(found == as_text(model.values(), ("id", "n")), "the cursor gives other rows")


def test_a_column_that_was_rolled_back_leaves_nothing_in_the_cache(program):
    with items(program) as (client, _):
        client.rows("UPDATE item SET n = 9 WHERE id % 4 = 0; INSERT INTO item SELECT id + 1 FROM item WHERE id % 8 = 0")
        for default, total in (("int DEFAULT 1", 1), ("numeric DEFAULT 3", 3), ("int DEFAULT 2", 2)):
            client.rows(f"BEGIN; ALTER TABLE item ADD extra {default}")
            for _ in range(5):
                found = client.value("SELECT sum(extra) FROM item")
                expect(found == str(total * (ROWS + ROWS // 4)), f"{default}: {found}")
            client.rows("ROLLBACK")


def test_scans_that_lack_room_take_it_from_flushed_rows(program):
    def in_memory():
        return int(client.value("SELECT memory_bytes FROM dbaspot.storage"))

    with items(program, "--cache-limit", "8MB") as (client, _):
        client.rows("CREATE TABLE large AS SELECT repeat(md5(i::text), 8) t FROM generate_series(1, 50000) i")
        for _ in range(3):
            client.rows("UPDATE item SET n = n + 1")
            client.rows("CHECKPOINT")
        expect(in_memory() > 2 << 20, f"only {in_memory()} bytes are kept")
        for _ in range(8):
            client.rows("SELECT max(t) FROM large")
        client.rows("UPDATE item SET n = 0 WHERE id = 0")
        client.rows("CHECKPOINT")
        wait_for(lambda: in_memory() <= 2 << 20, "the flushed rows to go")


if __name__ == "__main__":
    main()
