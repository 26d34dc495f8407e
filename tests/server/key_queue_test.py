#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Several statements wait for one key. All of them end once its holder does, although each asks for it more than once.

    tests/server/key_queue_test.py DBASPOT [TEST...]

Any of them may win, so this cannot be a schedule of tests/isolation."""

import contextlib
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, query, wait_for

WAITERS = 3


def send_and_wait(watcher, waiter, text):
    waiter.send(query(text))
    wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({waiter.pid})") != "{}", "the wait")


def race(server, upsert, end):
    """The waiters' errors. In `upsert`, {} is the waiter's number."""
    with contextlib.ExitStack() as stack:
        watcher, holder, *waiters = (stack.enter_context(Client(server)) for _ in range(2 + WAITERS))
        watcher.rows("DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, v int)")
        watcher.rows(f"INSERT INTO t SELECT n, n FROM generate_series(1, {WAITERS}) n")
        holder.rows("BEGIN; INSERT INTO t VALUES (9, 9)")
        for number, waiter in enumerate(waiters, 1):
            send_and_wait(watcher, waiter, "INSERT INTO t VALUES " + upsert.format(number))
        holder.rows(end)
        errors = [error_of(waiter.until_ready()) for waiter in waiters]
        expect(watcher.value("SELECT count(*) FROM t WHERE code = 9") == "1", "not one row has the key")
        return [error for error in errors if error]


def check(server, upsert, losers=()):
    """After a rollback one waiter gets the key, and after a commit none."""
    for end, count in ("ROLLBACK", WAITERS - 1), ("COMMIT", WAITERS):
        errors = race(server, upsert, end)
        expect(errors == list(losers) * count, f"after {end}: {errors}")


def test_plain_insert(server):
    check(server, "(10 + {}, 9)", ["23505"])


def test_without_arbiter(server):
    check(server, "(9, 9) ON CONFLICT DO NOTHING")
    check(server, "(10 + {}, 9) ON CONFLICT DO NOTHING")


def test_waiters_for_two_keys_do_not_deadlock(server):
    """One that is granted the second key must not keep it while it waits for the first. Few rounds interleave so."""
    for _ in range(100):
        errors = race(server, "(9, 9) ON CONFLICT DO NOTHING", "ROLLBACK")
        expect(errors == [], f"{errors}")


def test_behind_a_row_that_conflicts(server):
    check(server, "(1, 1), (9, 9) ON CONFLICT (id) DO NOTHING")
    check(server, "({}, NULL), (9, 9) ON CONFLICT (id) DO UPDATE SET v = 1")


def test_update_to_the_key(server):
    check(server, "({}, NULL) ON CONFLICT (id) DO UPDATE SET code = 9", ["23505"])


def test_deletes_of_a_row_that_is_gone(server):
    with contextlib.ExitStack() as stack:
        watcher, holder, *waiters = (stack.enter_context(Client(server)) for _ in range(2 + WAITERS))
        watcher.rows("CREATE TABLE gone (id int PRIMARY KEY); INSERT INTO gone VALUES (1)")
        holder.rows("BEGIN; DELETE FROM gone")
        for waiter in waiters:
            waiter.rows("SET dbaspot.concurrency = pessimistic")
            waiter.rows("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT * FROM gone")
            send_and_wait(watcher, waiter, "DELETE FROM gone WHERE id = 1")
        holder.rows("COMMIT")
        errors = {error_of(waiter.until_ready()) for waiter in waiters}
        expect(errors == {"40001"}, f"{errors}")


if __name__ == "__main__":
    main(Server)
