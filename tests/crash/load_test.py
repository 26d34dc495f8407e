#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kills the server (SIGKILL) at any moment of bulk loads, again and again: after each restart a load is
there with all that its transaction wrote, or nothing of it is, and each that was acknowledged is there.

    tests/crash/load_test.py PROGRAM [ROUNDS]
"""

import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "server"))

# pylint: disable=wrong-import-position
from wire import Client, Failed, Server, expect  # noqa: E402

ROUNDS = 40 if os.environ.get("SOAK") else 4
ROWS = 40000  # of a load: enough to go to files
TABLES = """CREATE TABLE keyed (id int PRIMARY KEY, load int, body text UNIQUE);
            CREATE TABLE loose (load int, body text); CREATE TABLE done (load int PRIMARY KEY)"""
LOAD = """BEGIN; INSERT INTO loose SELECT {0}, repeat('x', i % 50) FROM generate_series(1, {1}) AS i;
          INSERT INTO keyed SELECT {0} * {1} + i, {0}, {0} || ' ' || i FROM generate_series(1, {1}) AS i;
          DELETE FROM keyed WHERE id = {0} * {1} + {1}; INSERT INTO done VALUES ({0}); COMMIT"""
LOADS = {
    "done": ("SELECT load, 1 FROM done ORDER BY load", 1),
    "keyed": ("SELECT load, count(*) FROM keyed GROUP BY load ORDER BY load", ROWS - 1),
    "loose": ("SELECT load, count(*) FROM loose GROUP BY load ORDER BY load", ROWS),
}


class Loader(threading.Thread):
    """Loads until the server is gone; `told` is the last load that was acknowledged."""

    def __init__(self, server, first):
        super().__init__(daemon=True)
        self.client = Client(server)
        self.next = first
        self.told = -1

    def run(self):
        try:
            while True:
                self.client.rows(LOAD.format(self.next, ROWS))
                self.told = self.next
                self.next += 1
        except (OSError, Failed, EOFError):
            pass


def start(program, directory):
    """Also after a crash."""
    return Server(program, "--log-segment-size", "4MB", "--delta-generation-size", "1MB",
                  "--row-group-rows", "5000", directory=directory)


def loads_of(client):
    """The loads that are there; each must be whole."""
    found = {}
    for table, (text, rows) in LOADS.items():
        counts = client.rows(text)
        found[table] = [int(load) for load, _ in counts]
        expect(all(int(count) == rows for _, count in counts), f"{table} has a part of a load: {counts}")
    expect(found["done"] == found["keyed"] == found["loose"], f"tables do not agree: {found}")
    return found["done"]


def crash(server, first, seconds):
    """Kills the server after that time of loading; returns the last load that it acknowledged."""
    loader = Loader(server, first)
    loader.start()
    while loader.told < first and loader.is_alive():
        time.sleep(0.01)
    time.sleep(seconds)
    server.process.kill()
    server.process.wait()
    loader.join()
    expect(loader.told >= first, "nothing was loaded")
    return loader.told


def lose_temporary_files(program, directory):
    """A temporary table's files are not synced, so a power failure may leave them empty."""
    server = start(program, directory)
    try:
        with Client(server) as client:
            client.rows("CREATE TEMP TABLE scratch AS SELECT i FROM generate_series(1, 100000) i")
            client.rows("CHECKPOINT")
            names = {pathlib.Path(path).name for path, in
                     client.rows("SELECT path FROM dbaspot.files WHERE table_name = 'scratch'")}
            server.process.kill()
            server.process.wait()
        expect(names, "the temporary table has no files")
        for name in names:
            os.truncate(pathlib.Path(directory, "data", "ros", name), 0)
        server = start(program, directory)
        server.stop()
    finally:
        server.process.kill()


def main():
    """See above."""
    rounds = int(sys.argv[2]) if len(sys.argv) > 2 else ROUNDS
    directory = tempfile.mkdtemp(prefix="dbaspot-load-test-")
    server = start(sys.argv[1], directory)
    moments = random.Random(rounds)
    first = 0
    try:
        with Client(server) as client:
            client.rows(TABLES)
        for _ in range(rounds):
            told = crash(server, first, moments.random())
            server = start(sys.argv[1], directory)
            with Client(server) as client:
                there = loads_of(client)
            expect(there[:told + 1] == list(range(told + 1)), f"{told} was acknowledged: {there}")
            first = there[-1] + 1
        server.stop()
        lose_temporary_files(sys.argv[1], directory)
        subprocess.run([sys.argv[1], "check", os.path.join(directory, "data")], check=True)
    finally:
        if server.process.poll() is None:
            server.process.kill()
            server.process.wait()
        shutil.rmtree(directory, ignore_errors=True)
    print(f"{rounds} passed, 0 failed")


if __name__ == "__main__":
    main()
