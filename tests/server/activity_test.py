#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a server tells of its sessions: pg_stat_activity, pg_locks, who waits for whom, and how one
session ends what another does.

    tests/server/activity_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import (SYNC, Client, Server, bind, error_of, execute, expect, main, parse,
                  query, wait_for)  # noqa: E402


def activity(client, pid, columns):
    """Columns of one session's row."""
    return client.rows(f"SELECT {columns} FROM pg_stat_activity WHERE pid = {pid}")[0]


def begin_wait(watcher, holder, waiter):
    """Both update one row; returns when `waiter` waits for `holder`."""
    holder.rows("CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY, v int)")
    holder.rows("INSERT INTO t VALUES (1, 1) ON CONFLICT DO NOTHING")
    holder.rows("BEGIN")
    holder.rows("UPDATE t SET v = 2 WHERE id = 1")
    waiter.send(query("UPDATE t SET v = 3 WHERE id = 1"))
    wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({waiter.pid})") == f"{{{holder.pid}}}",
             "the second update's wait")


def test_states_follow_the_session(server):
    """idle, active, idle in transaction, aborted."""
    with Client(server, application_name="looker") as a, Client(server) as b:
        columns = "state, query, usename, datname, application_name, xact_start IS NULL"
        a.rows("SELECT 1 AS first")
        expect(activity(b, a.pid, columns) ==
               ["idle", "SELECT 1 AS first", "postgres", "postgres", "looker", "t"],
               activity(b, a.pid, columns))
        a.rows("BEGIN")
        expect(activity(b, a.pid, "state, xact_start IS NULL, wait_event") ==
               ["idle in transaction", "f", "ClientRead"], "not in a transaction")
        a.run("SELECT 1/0")
        expect(activity(b, a.pid, "state") == ["idle in transaction (aborted)"], "not aborted")
        a.rows("ROLLBACK")
        expect(activity(b, a.pid, "state, xact_start IS NULL") == ["idle", "t"], "not idle")
        expect(activity(b, b.pid, "state, query_start <= now()") == ["active", "t"], "not active")
        pid = a.pid
    with Client(server) as b:
        wait_for(lambda: not b.rows(f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid}"),
                 "the end of a session")


def test_progress_is_shown(server):
    """dbaspot.running: statements that run, and how much of each is done."""
    join = "SELECT count(*) FROM t JOIN t u USING (a) WHERE t.b > u.b"
    with Client(server) as a, Client(server) as b:
        a.rows("CREATE TABLE t AS SELECT i % 160 AS a, md5(i::text) AS b FROM generate_series(1, 400000) i")
        columns = "progress, database_name, user_name, query, started <= now()"

        def running():
            rows = b.rows(f"SELECT {columns} FROM dbaspot.running WHERE pid = {a.pid}")
            return rows[0] if rows else None

        expect(running() is None, "an idle session is running")
        a.send(query(join))
        wait_for(lambda: running() and running()[0] and 0 < float(running()[0]) < 1, "the first part")
        before = running()
        expect(before[1:] == ["postgres", "postgres", join, "t"], before)
        wait_for(lambda: float(running()[0]) > float(before[0]), "the next part")
        b.rows(f"SELECT pg_cancel_backend({a.pid})")
        a.until_ready()
        expect(running() is None, "it runs on")
        a.rows("DROP TABLE t")


def test_moves_are_shown(server):
    """dbaspot.moving: which table's rows become columns, and how many have."""
    with Client(server) as a, Client(server) as b:
        a.rows("CREATE TABLE t (a int PRIMARY KEY, b text) WITH (tier = 'columns')")
        a.rows("INSERT INTO t SELECT i, md5(i::text) FROM generate_series(200000, 1, -1) i")
        seen = []

        def moves():
            """Moves the table; true if that was seen half-way."""
            a.rows("UPDATE t SET b = b || 'x'")
            a.send(query("VACUUM t"))
            while b.value(f"SELECT state FROM pg_stat_activity WHERE pid = {a.pid}") == "active":
                seen.extend(b.rows("SELECT table_schema, table_name, rows_written, table_rows "
                                   "FROM dbaspot.moving WHERE rows_written > 0"))
            a.until_ready()
            return seen

        wait_for(moves, "a move")
        expect(all(row[:2] == ["public", "t"] and 0 < int(row[2]) <= int(row[3]) for row in seen), seen)
        wait_for(lambda: b.rows("SELECT * FROM dbaspot.moving") == [], "the end of all moves")
        a.rows("DROP TABLE t")


def test_statements_of_others_are_private(server):
    """Who is no member of a role does not see what it does."""
    with Client(server) as a:
        a.rows("CREATE ROLE guest LOGIN")
        with Client(server, user="guest") as b:
            expect(activity(b, a.pid, "query, state") == ["<insufficient privilege>", None],
                   "a secret is told")
            expect(activity(b, b.pid, "state") == ["active"], "its own is not shown")
            expect(activity(a, b.pid, "state") == ["idle"], "the superuser does not see it")
        a.rows("DROP ROLE guest")


def test_waits_and_locks_are_shown(server):
    """A wait for a row: in pg_stat_activity, and on both sides in pg_locks."""
    with Client(server) as a, Client(server) as b, Client(server) as c:
        begin_wait(c, a, b)
        expect(activity(c, b.pid, "state, wait_event_type") == ["active", "Lock"], "no wait")
        rows = c.rows("SELECT pid, granted FROM pg_locks WHERE locktype = 'tuple' "
                      "AND relation = 't'::regclass ORDER BY granted")
        expect(rows == [[str(b.pid), "f"], [str(a.pid), "t"]], rows)
        rows = c.rows("SELECT mode FROM pg_locks WHERE locktype = 'relation' "
                      f"AND relation = 't'::regclass AND pid = {a.pid}")
        expect(rows == [["RowExclusiveLock"]], rows)
        a.rows("COMMIT")
        expect(error_of(b.until_ready()) is None, "the waiter failed")


def test_a_waiter_is_cancelled(server):
    """pg_cancel_backend ends the wait; the session goes on."""
    with Client(server) as a, Client(server) as b, Client(server) as c:
        begin_wait(c, a, b)
        expect(c.value(f"SELECT pg_cancel_backend({b.pid})") == "t", "nobody was cancelled")
        expect(error_of(b.until_ready()) == "57014", "not cancelled")
        expect(b.value("SELECT 1") == "1", "the session is gone")
        a.rows("ROLLBACK")


def test_only_members_may_stop_a_session(server):
    """Its own role's sessions, but no others', and no superuser's."""
    with Client(server) as a:
        a.rows("CREATE ROLE one LOGIN")
        a.rows("CREATE ROLE two LOGIN")
        with (Client(server, user="one") as one, Client(server, user="one") as same,
              Client(server, user="two") as two):
            for target in (a, two):
                for function in ("pg_cancel_backend", "pg_terminate_backend"):
                    expect(error_of(one.run(f"SELECT {function}({target.pid})")) == "42501",
                           f"{function} is for everybody")
            expect(one.value(f"SELECT pg_terminate_backend({same.pid})") == "t", "not its own")
            expect(error_of(same.until_closed()) == "57P01", "it goes on")
            expect(one.value("SELECT pg_cancel_backend(1)") == "f", "a session out of nothing")


def test_a_holder_is_terminated(server):
    """pg_terminate_backend ends the transaction; who waited for it goes on."""
    with Client(server) as a, Client(server) as b, Client(server) as c:
        begin_wait(c, a, b)
        expect(c.value(f"SELECT pg_terminate_backend({a.pid})") == "t", "nobody was terminated")
        expect(error_of(a.until_closed()) == "57P01", "no word to the client")
        expect(error_of(b.until_ready()) is None, "the waiter failed")
        expect(b.value("SELECT v FROM t WHERE id = 1") == "3", "the update is lost")


def test_a_busy_session_is_terminated(server):
    """Such a short statement ends before it looks for a cancellation."""
    with Client(server) as a, Client(server) as b:
        a.send(*[query("SELECT pg_sleep(0.005)")] * 500)
        a.until_ready()
        expect(b.value(f"SELECT pg_terminate_backend({a.pid})") == "t", "nobody was terminated")
        wait_for(lambda: not b.rows(f"SELECT 1 FROM pg_stat_activity WHERE pid = {a.pid}"), "its end", 10)


def test_lock_timeout_ends_an_advisory_wait(server):
    """A wait inside a function is a wait for a lock too."""
    with Client(server) as a, Client(server) as b:
        a.rows("SELECT pg_advisory_lock(5)")
        b.rows("SET lock_timeout = '50ms'")
        expect(error_of(b.run("SELECT pg_advisory_lock(5)")) == "55P03", "no timeout")
        a.rows("DISCARD ALL")
        b.rows("SELECT pg_advisory_lock(5)")


def test_deadlock_says_who(server):
    """The error's detail names both processes."""
    with Client(server) as a, Client(server) as b, Client(server) as c:
        b.rows("BEGIN")
        b.rows("SELECT pg_advisory_xact_lock(7)")
        begin_wait(c, a, b)
        answer = a.run("SELECT pg_advisory_lock(7)")
        expect(error_of(answer) == "40P01", answer)
        detail = next(m.fields()["D"] for m in answer if m.kind == "E")
        for line in (f"Process {a.pid} waits for ExclusiveLock on an advisory lock",
                     f"Process {b.pid} waits for ExclusiveLock on a row"):
            expect(line in detail, detail)
        expect(error_of(b.until_ready()) is None, "the other one failed")
        b.rows("ROLLBACK")


def counted(client, like, columns="calls, rows"):
    """What is counted of the statements whose text is like that."""
    return client.rows(f"SELECT {columns} FROM pg_stat_statements WHERE query LIKE '{like}'")


def test_statements_are_counted(server):
    """By their text without constants, simple and prepared, by role and database."""
    with Client(server) as a, Client(server) as b:
        a.rows("SELECT pg_stat_statements_reset()")
        a.rows("CREATE TABLE counted (id int, name text)")
        a.rows("INSERT INTO counted VALUES (1, 'a'), (2, 'b')")
        for number in 1, 2, 3:
            a.rows(f"SELECT name  FROM counted WHERE id = {number}; SELECT 'x' AS second")
        a.send(parse("SELECT name FROM counted WHERE id = $1", "p", (23,)))
        for number in b"1", b"2":
            a.send(bind([number], "", "p"), execute(), SYNC)
            a.until_ready()
        expect(counted(b, "SELECT name%=%") == [["3", "2"], ["2", "2"]] or
               counted(b, "SELECT name%=%") == [["2", "2"], ["3", "2"]],
               counted(b, "SELECT name%", "*"))
        expect(counted(b, "SELECT $_ AS second") == [["3", "3"]], counted(b, "%", "query, calls"))
        expect(counted(b, "INSERT INTO counted%", "query, rows") ==
               [["INSERT INTO counted VALUES ($1, $2), ($3, $4)", "2"]], counted(b, "%", "query"))
        expect(counted(b, "INSERT%", "min_exec_time > 0 AND max_exec_time = total_exec_time AND "
                                     "mean_exec_time = min_exec_time AND stddev_exec_time = 0") ==
               [["t"]], counted(b, "INSERT%", "*"))
        a.run("SELECT 1 / 0 AS failed")
        b.rows("SET pg_stat_statements.track = none")
        b.rows("SELECT 1 AS unseen")
        expect(not counted(b, "%failed") and not counted(b, "%unseen"), "too much is counted")
        a.rows("CREATE ROLE stranger LOGIN")
        with Client(server, user="stranger") as c:
            expect(counted(c, "INSERT%") == [] and
                   c.value("SELECT count(*) > 0 FROM pg_stat_statements "
                           "WHERE query = '<insufficient privilege>'") == "t", "a secret is told")
            expect(error_of(c.run("SELECT pg_stat_statements_reset()")) == "42501", "anybody may")
        a.rows("SELECT pg_stat_statements_reset()")
        expect(not counted(b, "INSERT%"), "still there")


def test_repeated_statements_are_counted(server):
    """One that follows itself in a pipeline counts as often as it ran, each with its own time."""
    with Client(server) as a, Client(server) as b:
        a.rows("SELECT pg_stat_statements_reset()")
        a.send(parse("SELECT pg_sleep($1) AS nap", "nap", (701,)))
        for seconds in b"0.2", b"0.2", b"0.5", b"0":
            a.send(bind([seconds], "", "nap"), execute())
        a.send(SYNC)
        a.until_ready()
        row = counted(b, "%nap", "calls, rows, min_exec_time < 150, max_exec_time >= 500, "
                      "total_exec_time BETWEEN 900 AND 9000, "
                      "abs(mean_exec_time - total_exec_time / 4) < 0.001, "
                      "stddev_exec_time > (max_exec_time - min_exec_time) / 4")
        expect(row == [["4", "4", *"ttttt"]], f"{row}: {counted(b, '%nap', '*')}")


def test_few_statements_are_kept(server):
    """The most used ones."""
    with Server(server.program, "--pg-stat-statements-max", "100") as own, Client(own) as c:
        for _ in range(5):
            c.rows("SELECT 1 AS often")
        for number in range(500):
            c.rows(f"SELECT 1 AS once_{number}")
        count = int(c.value("SELECT count(*) FROM pg_stat_statements"))
        expect(count <= 100, f"{count} are kept")
        expect(counted(c, "%often", "calls") == [["5"]], "the wrong ones are kept")


if __name__ == "__main__":
    main(Server)
