# SPDX-License-Identifier: Apache-2.0
"""A backup test's Site with an object store, which is a directory unless a test names another."""

import json
import shutil
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "backup"), str(TESTS / "http")]

import fixture
from fixture import ROUNDS, SEED, Client, Workload, expect, kill, sql, url, value, wait_for, wire

__all__ = ["ROUNDS", "SEED", "TESTS", "Client", "Workload", "case", "equal", "error", "expect", "kill", "sql", "status",
           "stored", "url", "value", "wait_for", "wire"]


def equal(found, wanted):
    expect(found == wanted, f"{str(found)[:2000]} is not {str(wanted)[:2000]}")


def error(server, statement, **parameters):
    """The SQLSTATE of a statement, or None."""
    with Client(server, **parameters) as client:
        return wire.error_of(client.run(statement))


def status(server, column):
    return value(server, f"select {column} from dbaspot.object_store")


def stored(server):
    """Waits until the store has every commit."""
    sql(server, "checkpoint")


class Site(fixture.Site):
    def __init__(self, program, root):
        super().__init__(program, root)
        self.store = self.root / "store"

    def open(self, name, *flags):
        return self.start(name, "--object-store", self.store, *flags)

    def refuse(self, name, *flags, fails):
        return self.refuse_start(name, "--object-store", self.store, *self.key, *flags, fails=fails)

    def lose(self, name):
        shutil.rmtree(self.data(name))

    def branch(self, *arguments, **options):
        return self.run("branch", *arguments, "--object-store", self.store, **options)

    def branches(self):
        return {branch["name"]: branch for branch in json.loads(self.branch("list", "--json"))}

    def collect(self, *flags):
        return json.loads(self.branch("collect", "--json", *flags))

    def export(self, name, *flags):
        """Makes an ordinary data directory, and returns its checksum."""
        self.run("restore", "--object-store", self.store, "--data", self.data(name), *self.key, *flags)
        return self.checksum(name)

    def has_text(self, text, *directories):
        """The files with the text, in the store and in the named data directories."""
        return [path for top in (self.store, *map(self.data, directories)) for path in wire.files_with(top, text)]


def case(test):
    return fixture.case(test, Site)
