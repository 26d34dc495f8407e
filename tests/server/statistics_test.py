#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statistics that keep themselves fresh: nobody says ANALYZE here.

    tests/server/statistics_test.py DBASPOT [TEST...]
"""

import functools
import sys
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main, wait_for  # noqa: E402


def with_own_server(test):
    """The server rests four times as long as it has analysed, which would hold up the next test."""
    @functools.wraps(test)
    def run(program):
        with Server(program, "--autovacuum-naptime", "20ms") as server:
            test(server)
    return run


def distinct(client, table):
    """How many values its column v is known to have; None: it was never analysed."""
    rows = client.rows(f"SELECT n_distinct FROM pg_stats WHERE tablename = '{table}' AND attname = 'v'")
    return rows[0][0] if rows else None


@with_own_server
def test_what_changes_is_analysed(server):
    client = Client(server)
    client.rows("CREATE TABLE t (id int PRIMARY KEY, v int)")
    client.rows("CREATE TABLE few (id int PRIMARY KEY, v int)")
    client.rows("INSERT INTO few VALUES (1, 1), (2, 2)")
    client.rows("INSERT INTO t SELECT n, 1 FROM generate_series(1, 1000) n")
    wait_for(lambda: distinct(client, "t") == "1", "the first statistics")
    client.rows("UPDATE t SET v = id % 3 WHERE id <= 600")
    wait_for(lambda: distinct(client, "t") == "3", "newer ones")
    expect(distinct(client, "few") is None, "two rows are not worth it")
    client.close()


@with_own_server
def test_what_changes_all_the_time_rests(server):
    """A hundred times as long as its analysis takes, or twenty times if all of it has changed."""
    client = Client(server)

    def fill(table, rows):
        client.rows(f"CREATE TABLE {table} (id int PRIMARY KEY, v int)")
        client.rows(f"INSERT INTO {table} SELECT n, 1 FROM generate_series(1, {rows}) n")
        wait_for(lambda: distinct(client, table) == "1", f"the first statistics of {table}")

    fill("busy", 100000)
    client.rows("UPDATE busy SET v = id % 3 WHERE id <= 15000")
    fill("next", 1000)
    fill("last", 1000)  # so there was a whole look since
    expect(distinct(client, "busy") == "1", "it rests")
    client.rows("UPDATE busy SET v = id % 3")
    wait_for(lambda: distinct(client, "busy") == "3", "statistics of what is new altogether")
    client.close()


@with_own_server
def test_what_is_locked_comes_later(server):
    client, other = Client(server), Client(server)
    client.rows("CREATE TABLE held (id int PRIMARY KEY, v int)")
    client.rows("CREATE TABLE free (id int PRIMARY KEY, v int)")
    client.rows("BEGIN")
    client.rows("LOCK TABLE held")
    client.rows("INSERT INTO held SELECT n, n FROM generate_series(1, 1000) n")
    other.rows("INSERT INTO free SELECT n, 1 FROM generate_series(1, 1000) n")
    wait_for(lambda: distinct(other, "free") == "1", "statistics of the table that is free")
    client.rows("COMMIT")
    wait_for(lambda: distinct(client, "held") == "-1", "those of the other")
    client.close()
    other.close()


@with_own_server
def test_analysis_does_not_hinder_vacuum(server):
    """It has a snapshot that is older than the rows which VACUUM must move."""
    with Client(server) as client:
        client.rows("CREATE TABLE moved (id int PRIMARY KEY) WITH (tier = columns)")
        columns = ", ".join(f"md5((n + {i})::text) AS c{i}" for i in range(10))
        client.rows(f"CREATE TABLE slow AS SELECT 1 AS v, {columns} FROM generate_series(1, 30000) n")
        count = 0
        while distinct(client, "slow") is None:
            count += 1
            client.rows(f"INSERT INTO moved VALUES (-{count})")
            client.rows("VACUUM moved")
            found = client.rows("SELECT rows FROM dbaspot.tiers WHERE table_name = 'moved' AND tier = 'files'")
            expect(found and int(found[0][0]) == count, f"{found} of {count} rows are in files")


@with_own_server
def test_analysis_does_not_deadlock_with_vacuum(server):
    """VACUUM ANALYZE is queued behind it for the table, and starts again once it has that lock."""
    def await_waiters(table, count):
        sql = f"SELECT count(*) FROM pg_locks WHERE relation = '{table}'::regclass AND NOT granted"
        wait_for(lambda: client.value(sql) == str(count), f"{count} waiters for {table}")

    with Client(server) as cleaner, ThreadPoolExecutor() as pool, Client(server) as client, Client(server) as holder, Client(server) as gate:
        for turn in range(5):
            table = f"contested_{turn}"
            client.rows(f"CREATE TABLE {table} (v int); CREATE TABLE IF NOT EXISTS later (v int)")
            gate.rows("BEGIN; LOCK later IN SHARE UPDATE EXCLUSIVE MODE")
            vacuum = pool.submit(cleaner.rows, f"VACUUM ANALYZE {table}, later")
            await_waiters("later", 1)
            holder.rows(f"BEGIN; LOCK {table} IN SHARE UPDATE EXCLUSIVE MODE")
            client.rows(f"INSERT INTO {table} SELECT 1 FROM generate_series(1, 3000)")
            await_waiters(table, 1)
            gate.rows("COMMIT")
            await_waiters(table, 2)
            holder.rows("COMMIT")
            vacuum.result()
            expect(distinct(client, table) == "1", "the statistics")


@with_own_server
def test_new_statistics_do_not_hinder_vacuum(server):
    """A change of the table that is newer than a snapshot, or not yet durable, stops VACUUM. ANALYZE is no such change."""
    with Client(server) as client, Client(server) as reader:
        client.rows("CREATE TABLE analysed WITH (tier = columns) AS SELECT 1 AS v; INSERT INTO analysed VALUES (2)")
        reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_class")
        client.rows("ANALYZE analysed")
        client.rows("VACUUM analysed")
        found = client.rows("SELECT rows FROM dbaspot.tiers WHERE table_name = 'analysed' AND tier = 'files'")
        expect(found == [["2"]], f"{found} of 2 rows are in files")
        expect(reader.value("SELECT sum(v) FROM analysed") == "3", "the older snapshot has lost rows")


if __name__ == "__main__":
    main()
