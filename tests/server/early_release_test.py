#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Locks are released before their holder's commit is synced. Whoever has waited for one still sees that commit.

    tests/server/early_release_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, query, wait_for  # noqa: E402

ROUNDS = 8
TABLES = """DROP TABLE IF EXISTS t, u, ballast; CREATE TABLE t (v int PRIMARY KEY); CREATE TABLE u (); CREATE TABLE ballast (s text);
INSERT INTO t VALUES (0)"""
READ = "SELECT max(v) FROM t"
# It makes the sync take much longer than the waiter's next statement.
BALLAST = "INSERT INTO ballast SELECT md5(g::text) FROM generate_series(1, 5000) g"


def check(server, hold, wait, after="SELECT", error=None):
    """The holder raises `v`. The waiter's requests are sent together, so its read follows the wait at once."""
    with Client(server) as holder, Client(server) as waiter:
        holder.rows(TABLES)
        for number in range(1, ROUNDS + 1):
            holder.rows(f"BEGIN; {BALLAST}; DELETE FROM t; INSERT INTO t VALUES ({number}); {hold}")
            waiter.send(query(wait.format(number)), query(after), query(READ))
            wait_for(lambda: holder.value(f"SELECT cardinality(pg_blocking_pids({waiter.pid}))") == "1", "the wait")
            holder.rows("COMMIT")
            waited, _, read = (waiter.until_ready() for _ in range(3))
            expect(error_of(waited) == error, f"{wait}: {waited}")
            seen = [m.columns() for m in read if m.kind == "D"]
            expect(seen == [[b"%d" % number]], f"after {wait}: {seen}, not {number}")
            waiter.rows("ROLLBACK; SELECT pg_advisory_unlock_all()")


def test_advisory_locks(server):
    for wait in ("SELECT pg_advisory_lock(1)", "SELECT pg_advisory_xact_lock(1)", "BEGIN READ ONLY; SELECT pg_advisory_xact_lock_shared(1)"):
        check(server, "SELECT pg_advisory_xact_lock(1)", wait)


def test_table_locks(server):
    check(server, "SELECT", "BEGIN READ ONLY; LOCK t IN SHARE MODE")
    check(server, "LOCK u", "TABLE u")


def test_a_table_lock_that_needs_no_wait(server):
    """The waiter only tells when the lock is free. The reader gets it at once, and holds it."""
    with Client(server) as holder, Client(server) as waiter, Client(server) as reader:
        holder.rows(TABLES)
        for number in range(1, ROUNDS + 1):
            holder.rows(f"BEGIN; LOCK u; {BALLAST}; UPDATE t SET v = {number}")
            waiter.send(query("BEGIN; LOCK u IN ACCESS SHARE MODE"))
            wait_for(lambda: holder.value(f"SELECT cardinality(pg_blocking_pids({waiter.pid}))") == "1", "the wait")
            holder.send(query("COMMIT"))
            waiter.until_ready()
            seen = reader.rows(f"BEGIN READ ONLY; TABLE u; {READ}; COMMIT")
            expect(seen == [[str(number)]], f"{seen}, not {number}")
            holder.until_ready()
            waiter.rows("ROLLBACK")


def test_a_write_that_finds_nothing(server):
    check(server, "SELECT", "DELETE FROM t WHERE v < {}")


def test_a_write_that_fails(server):
    check(server, "SELECT", "INSERT INTO t VALUES ({})", error="23505")
    check(server, "SELECT", "BEGIN; INSERT INTO t VALUES ({})", "ROLLBACK", "23505")


def test_a_read_that_is_rolled_back(server):
    check(server, "SELECT", "BEGIN; SELECT FROM t FOR UPDATE; TABLE t", "ROLLBACK")


if __name__ == "__main__":
    main(Server)
