#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The table option order_by: a filter on its column reads under 5 % of the table's bytes, however the rows came.

    tests/server/order_test.py DBASPOT [TEST...]
"""

import datetime
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

from ordered_events import DAY, TABLE, copy, expect_small_read, in_day, insert, make_events
from wire import Client, Server, error_of, expect, main, wait_for

# The table has as many row groups as one of 15 million rows by default.
FLAGS = ("--autovacuum", "off", "--row-group-rows", "250", "--delta-generation-size", "4MB")
EVENTS = make_events()


def change(program, directory, action):
    with Server(program, *FLAGS, directory=directory) as server, Client(server) as client:
        action(client)
        client.rows("CHECKPOINT")


def measure(program, directory, condition, events):
    with Server(program, *FLAGS, directory=directory) as server, Client(server) as client:
        expect_small_read(client, [server.process], condition, events)


def check_history(program, create, load):
    day = list(filter(in_day, EVENTS))
    moved = [event for event in EVENTS if event[3] == 7 and event[1].month == 3]
    noon = datetime.datetime(2026, 7, 2, 12)

    with tempfile.TemporaryDirectory() as directory:
        change(program, directory, lambda client: (client.rows(create), load(client)))
        measure(program, directory, DAY, day)
        change(program, directory, lambda client: client.rows("VACUUM ANALYZE event"))
        measure(program, directory, DAY, day)
        change(program, directory, lambda client: client.rows(
            f"UPDATE event SET at = '{noon}' WHERE amount = 7 AND extract(month FROM at) = 3;"
            "UPDATE event SET amount = amount + 1 WHERE tenant % 20 = 0; DELETE FROM event WHERE tenant % 50 = 1"))
        day += [(key, noon, *rest) for key, _, *rest in moved]
        day = [(key, at, tenant, amount + (tenant % 20 == 0), note) for key, at, tenant, amount, note in day if tenant % 50 != 1]
        measure(program, directory, DAY, day)
        change(program, directory, lambda client: client.rows("VACUUM event"))
        measure(program, directory, DAY, day)


def test_a_day_after_copies(program):
    check_history(program, TABLE + " WITH (order_by = 'at')", lambda client: (copy(client, EVENTS[:50000]), copy(client, EVENTS[50000:])))


def test_a_day_after_small_inserts(program):
    check_history(program, TABLE + " WITH (order_by = 'at')", lambda client: insert(client, EVENTS))


def test_a_tenant_after_the_table_is_altered(program):
    with tempfile.TemporaryDirectory() as directory:
        def load(client):
            client.rows(TABLE)
            copy(client, EVENTS[:50000])
            client.rows("ALTER TABLE event SET (order_by = 'tenant, at')")
            copy(client, EVENTS[50000:])
            client.rows("VACUUM event")
            plan = client.value("EXPLAIN (COSTS OFF) SELECT * FROM event WHERE tenant = 77")
            expect(plan == "Range Scan on event", plan)

        change(program, directory, load)
        measure(program, directory, "tenant = 77", [event for event in EVENTS if event[2] == 77])


def test_writers_follow_a_row_that_moves(program):
    """Each statement waits for a change of the ordering column, and then finds the row in its new place."""
    with Server(program) as server, Client(server) as first, Client(server) as second, ThreadPoolExecutor(1) as pool:
        first.rows("CREATE TABLE t (id int PRIMARY KEY, day int NOT NULL, n int) WITH (order_by = 'day');"
                   "CREATE TABLE child (id int REFERENCES t); INSERT INTO t VALUES (1, 0, 0), (2, 0, 0)")
        second.rows("SET dbaspot.concurrency = pessimistic")
        first.rows("SET dbaspot.concurrency = pessimistic")
        for text, error in (("UPDATE t SET n = n + 1 WHERE id = 1", None), ("UPDATE t SET n = n + 1", None),
                            ("INSERT INTO t VALUES (1, 0, 0) ON CONFLICT (id) DO UPDATE SET n = t.n + 1", None),
                            ("INSERT INTO t VALUES (1, 0, 0) ON CONFLICT DO NOTHING", None),
                            ("INSERT INTO t VALUES (1, 0, 0)", "23505"), ("INSERT INTO child VALUES (1)", None)):
            first.rows("BEGIN; UPDATE t SET day = day + 1 WHERE id = 1")
            answer = pool.submit(second.run, text)
            wait_for(lambda: first.value(f"SELECT pg_blocking_pids({second.pid})") != "{}", text)
            first.rows("COMMIT")
            expect(error_of(answer.result()) == error, f"{text}: {answer.result()}")
        found = first.rows("SELECT * FROM t ORDER BY id")
        expect(found == [["1", "6", "3"], ["2", "0", "1"]], found)


def test_inserts_and_upserts_of_one_row_do_not_deadlock(program):
    def write(server, tail):
        with Client(server) as client:
            return {error_of(client.run(f"INSERT INTO t VALUES ({key}, {key % 5}, 1) {tail}")) for key in range(300)}

    with Server(program) as server, Client(server) as client, ThreadPoolExecutor(3) as pool:
        client.rows("CREATE TABLE t (id int PRIMARY KEY, day int NOT NULL, n int) WITH (order_by = 'day')")
        plain, *upserts = pool.map(lambda tail: write(server, tail), ("", "ON CONFLICT DO NOTHING", "ON CONFLICT (id) DO UPDATE SET n = 2"))
        expect(plain <= {None, "23505"} and upserts == [{None}, {None}], (plain, upserts))
        expect(client.value("SELECT count(*) FROM t") == "300", "each key has one row")
        client.rows("REINDEX (VERIFY) INDEX t_pkey")


if __name__ == "__main__":
    main()
