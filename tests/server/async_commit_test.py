#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""synchronous_commit = off: a commit is acknowledged before it is durable, and what a crash takes
back is the newest commits, whole.

    tests/server/async_commit_test.py DBASPOT [TEST...]
"""

import shutil
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main  # noqa: E402

PAIRS = 300


def test_a_crash_takes_the_newest(program):
    """Two rows a commit. Whatever lies before a durable commit is there; the rest has no gap."""
    directory = tempfile.mkdtemp(prefix="dbaspot-async-test-")
    try:
        server = Server(program, directory=directory)
        with Client(server) as quick, Client(server) as safe:
            quick.rows("CREATE TABLE t (id int PRIMARY KEY)")
            quick.rows("SET synchronous_commit = off")
            for pair in range(PAIRS):
                quick.rows(f"INSERT INTO t VALUES ({2 * pair}), ({2 * pair + 1})")
                if pair == PAIRS // 2:
                    safe.rows("CREATE TABLE durable ()")
        server.process.kill()
        server.process.wait()
        with Server(program, directory=directory) as server, Client(server) as client:
            count, newest = client.rows("SELECT count(*), max(id) FROM t")[0]
            expect(int(count) == int(newest) + 1 and int(count) % 2 == 0,
                   f"{count} rows up to {newest}: a gap, or half a transaction")
            expect(int(count) >= PAIRS + 2, f"{count} rows: what was durable is gone")
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def test_everybody_sees_it(program):
    """As soon as it is acknowledged, on any connection; also when only one transaction is quick."""
    with Server(program) as server, Client(server) as quick, Client(server) as other:
        quick.rows("CREATE TABLE t (id int)")
        for begin in ("SET synchronous_commit = off; BEGIN",
                      "SET synchronous_commit = on; BEGIN; SET LOCAL synchronous_commit = off"):
            other.rows("TRUNCATE t")
            for number in range(1, 50):
                quick.rows(f"{begin}; INSERT INTO t VALUES ({number}); COMMIT")
                expect(other.value("SELECT count(*) FROM t") == str(number), "it is not seen")


if __name__ == "__main__":
    main()
