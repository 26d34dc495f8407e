#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dbaspot.read_timestamp: the database as it was, also before a restart, while version_retention keeps
it; an error as soon as something of then may be gone.

    tests/cli/history_test.py DBASPOT [TEST...]
"""

import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "server"))
sys.dont_write_bytecode = True

from wire import expect, main  # noqa: E402


def ask(program, directory, *statements, retention="1h", error=None):
    """Runs statements in a life of their own; returns the last one's rows, or expects an error."""
    flags = [word for statement in statements for word in ("-c", statement)]
    result = subprocess.run(
        [program, "shell", "-XAtq", "-v", "ON_ERROR_STOP=1", directory, *flags], capture_output=True,
        text=True, timeout=300, check=False,
        env={**os.environ, "DBASPOT_VERSION_RETENTION": retention, "DBASPOT_ROW_GROUP_ROWS": "100"})
    if error:
        expect(error in result.stderr, f"no error {error!r}: {result.stdout}{result.stderr}")
    else:
        expect(result.returncode == 0, result.stderr)
    return result.stdout.strip().splitlines()


def past(time):
    """The statement that goes back."""
    return f"set dbaspot.read_timestamp = '{time}'"


def fill(program, directory, **options):
    """A table of 1,000 rows; returns the time at which it was so. Then most of it changes."""
    time = ask(program, directory, "create table t (id int primary key, v text)",
               "create index on t (v)",
               "insert into t select g, 'old' from generate_series(1, 1000) g", "select now()",
               **options)[-1]
    ask(program, directory, "update t set v = 'new' where id <= 600", "delete from t where id > 900",
        "vacuum", "insert into t values (5000, 'old')", "vacuum", **options)
    return time


def test_restarts(program):
    """Rows that were changed and deleted are there, by scan and by index, in each later life."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        time = fill(program, directory)
        for _ in range(3):
            rows = ask(program, directory, past(time), "select v, count(*) from t group by v",
                       "select count(*) from t where v = 'old'", "select v from t where id = 950")
            expect(rows == ["old|1000", "1000", "old"], rows)
            rows = ask(program, directory, "vacuum", "select v, count(*) from t group by v order by v")
            expect(rows == ["new|600", "old|301"], rows)


def test_analysed(program):
    """Statistics change nothing of a table; another column does."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        time = fill(program, directory)
        for _ in range(2):
            ask(program, directory, "analyze t")
            rows = ask(program, directory, past(time), "select count(*) from t")
            expect(rows == ["1000"], rows)
        ask(program, directory, "alter table t add column w int")
        ask(program, directory, past(time), "select count(*) from t", error="cannot be read as it was")


def test_what_is_gone(program):
    """One life that kept nothing ends all history before it."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        time = fill(program, directory)
        ask(program, directory, "vacuum", retention="0")
        ask(program, directory, past(time), "select count(*) from t", error="no longer kept")
        ask(program, directory, past(time), "select count(*) from t", retention="0",
            error="no longer kept")
        now = ask(program, directory, "select now()")[-1]
        ask(program, directory, "delete from t")
        rows = ask(program, directory, past(now), "select count(*) from t")
        expect(rows == ["901"], rows)


def test_rules(program):
    """The past is read only, is past, and has the tables of then."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        time = fill(program, directory)
        for statement in ("update t set v = ''", "create table u (a int)", "select nextval('s')"):
            ask(program, directory, "create sequence if not exists s", past(time), statement,
                error="read-only transaction")
        ask(program, directory, "set dbaspot.read_timestamp = 'tomorrow'", error="is not past")
        ask(program, directory, "begin", "select 1 from t", past(time), error="before any query")
        rows = ask(program, directory, "begin", past(time).replace("set", "set local"),
                   "select count(*) from t", "commit", "select count(*) from t")
        expect(rows == ["1000", "901"], rows)
        ask(program, directory, "alter table t add column more int")
        ask(program, directory, past(time), "select count(*) from t", error="as it was then")


if __name__ == "__main__":
    main()
