#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dbaspot.retry: a transaction that has lost to another one is run again, and its client hears of it
only if something that it was told would be different.

    tests/server/retry_test.py DBASPOT [TEST...]

tests/history holds what many such transactions saw against their isolation level."""

import sys

sys.dont_write_bytecode = True

from wire import (SYNC, Client, Server, bind, error_of, execute, expect, main, parse,
                  query, wait_for)  # noqa: E402

ROWS = ("DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, v int);"
        "INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)")


def start(program):
    """A server where transactions are run again."""
    return Server(program, "--dbaspot-retry")


def begin(client, level="REPEATABLE READ"):
    """A block."""
    client.rows("BEGIN ISOLATION LEVEL " + level)


def lose(server, before, statement="UPDATE t SET v = v + 1 WHERE id = 1", late=False):
    """A block in which `before` runs, then `statement`, which changes what somebody else changes and
    commits first: it waits for that lock, or with `late` meets it at the commit. The error, and the
    rows in the end."""
    with Client(server) as winner, Client(server) as loser, Client(server) as watcher:
        watcher.rows(ROWS)
        loser.rows(f"SET dbaspot.concurrency = '{'optimistic' if late else 'pessimistic'}'")
        begin(loser)
        for text in before:
            loser.rows(text)
        loser.rows("SELECT v FROM t WHERE id = 3")
        winner.rows("BEGIN; UPDATE t SET v = v + 5 WHERE id = 1")
        loser.send(query(statement))
        if not late:
            wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({loser.pid})") != "{}", "the wait")
            winner.rows("COMMIT")
        errors = [error_of(loser.until_ready())]
        if late:
            winner.rows("COMMIT")
        errors.append(error_of(loser.run("COMMIT")))
        expect(errors[late is False] is None, f"the wrong one has failed: {errors}")
        return errors[late], watcher.value("SELECT string_agg(v::text, ' ' ORDER BY id) FROM t")


def check_lose(server, before, wanted, *statement):
    """Both ways to lose come to the same."""
    for late in False, True:
        outcome = lose(server, before, *statement, late=late)
        expect(outcome == wanted, f"{before}, late {late}: {outcome}")


def test_what_was_read_is_the_same(server):
    """The client need not know."""
    check_lose(server, ["UPDATE t SET v = v * 2 WHERE id = 2"], (None, "16 40 30"))


def test_what_was_read_has_changed(server):
    """The client has seen the old value, as a value or as a number of rows."""
    for before in "SELECT v FROM t WHERE id = 1", "UPDATE t SET v = 0 WHERE id = 2 AND EXISTS " \
                  "(SELECT FROM t WHERE id = 1 AND v = 10)":
        check_lose(server, [before], ("40001", "15 20 30"))


def test_some_things_are_done_once(server):
    """What acts outside the transaction, or on the session."""
    for before in ("SELECT pg_try_advisory_lock(1)", "SET work_mem = '1MB'", "SAVEPOINT s",
                   "DECLARE c CURSOR FOR SELECT 1", "CREATE TABLE other (id int)"):
        check_lose(server, [before], ("40001", "15 20 30"))


def test_the_last_error_counts(server):
    """On the newest rows another error may be the right one; the block has failed then."""
    check_lose(server, [], ("22012", "15 20 30"), "UPDATE t SET v = 1 / (15 - v) WHERE id = 1")


def test_commit(server):
    """SERIALIZABLE finds out at the commit. The same largest key is the same answer."""
    for text, error in ("SELECT max(id) FROM t WHERE v > 0", None), ("SELECT sum(v) FROM t", "40001"):
        with Client(server) as a, Client(server) as b:
            a.rows(ROWS)
            begin(a, "SERIALIZABLE")
            a.rows(text)
            begin(b, "SERIALIZABLE")
            b.rows("UPDATE t SET v = v + 1 WHERE id = 2")
            a.rows("INSERT INTO t VALUES (9, 90)")
            b.rows("COMMIT")
            answer = a.run("COMMIT")
            expect(error_of(answer) == error, f"{text}: {error_of(answer)}")
            expect(answer[-1].body == b"I", "still in the transaction")
            expect(a.value("SELECT count(*) FROM t") == ("3" if error else "4"), "the wrong rows")


def test_prepared_statements(server):
    """With their parameters, in one pipeline, committed by Sync."""
    with Client(server) as a, Client(server) as b, Client(server) as watcher:
        a.rows(ROWS)
        a.rows("SET default_transaction_isolation = serializable")
        a.send(parse("UPDATE t SET v = v + $1 WHERE id = $2 RETURNING id", "p", (23, 23)), SYNC)
        a.until_ready()
        b.rows("BEGIN; UPDATE t SET v = 100 WHERE id = 2")
        a.send(bind([b"1", b"1"], "", "p"), execute(), bind([b"7", b"2"], "", "p"), execute(), SYNC)
        wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({a.pid})") != "{}", "the wait")
        b.rows("COMMIT")
        answer = a.until_ready()
        rows = [m.columns() for m in answer if m.kind == "D"]
        expect(error_of(answer) is None and rows == [[b"1"], [b"2"]], f"{answer}")
        expect(b.value("SELECT string_agg(v::text, ' ' ORDER BY id) FROM t") == "11 107 30", "rows")


def test_many_at_one_row(server):
    """Everybody gets through, by waiting alone."""
    clients = [Client(server) for _ in range(12)]
    clients[0].rows(ROWS)
    for client in clients:
        client.send(query("SET default_transaction_isolation = 'repeatable read'"))
    for _ in range(20):
        for client in clients:
            client.send(query("UPDATE t SET v = v + 1 WHERE id = 1"))
    for client in clients:
        for _ in range(21):
            error = error_of(client.until_ready())
            expect(error is None, f"somebody has lost: {error}")
    expect(clients[0].value("SELECT v FROM t WHERE id = 1") == str(10 + 12 * 20), "lost updates")
    for client in clients:
        client.close()


def test_a_loser_meets_a_commit_that_is_half_installed(server):
    """It finds the winner's key, and must hear of its loss. The order of installation depends on the relations' ids."""
    with Client(server) as winner, Client(server) as loser:
        winner.rows("SET dbaspot.concurrency = optimistic")
        loser.rows("SET dbaspot.concurrency = optimistic; SET dbaspot.retry = off")
        for number in range(8):
            winner.rows(f"CREATE TABLE counter{number} (v int); INSERT INTO counter{number} VALUES (0);"
                        f"CREATE TABLE drawn{number} (code int PRIMARY KEY); INSERT INTO drawn{number} VALUES (0)")
            draw = f"BEGIN; UPDATE counter{number} SET v = v - 1; INSERT INTO drawn{number} TABLE counter{number}"
            winner.rows(f"{draw}; INSERT INTO drawn{number} SELECT generate_series(1, 20000)")
            winner.send(query("COMMIT"))
            while loser.value(f"TABLE counter{number}") == "0":
                error = error_of(loser.run(draw))
                expect(error in (None, "40001"), f"round {number}: {error}")
                loser.rows("ROLLBACK")
            expect(not error_of(winner.until_ready()), "the winner's commit")


if __name__ == "__main__":
    main(start)
