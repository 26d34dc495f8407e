#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Many connections repeat a few statements at once. Each statement must end, and none with an internal error.

run.py ends a case where several waiters wake together. This covers those, so a seed fixes the statements but not their order.
"""

import concurrent.futures
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import statements
from connections import messages_of
from sharded import ShardedServer
from wire import Client, Server, error_of

CLIENTS = "abcdef"
TRANSACTIONS = 6
HOLDERS = 3
SETUP = "setup"
SETTINGS = "SET search_path = work, public; SET synchronous_commit = off"


def row_types(c):
    """Older minor releases of PostgreSQL take no locks for these, so run.py lacks them."""
    table = f"holder_{c.below(HOLDERS)}"
    return c.pick([
        f"CREATE TABLE {table} (value shelf); INSERT INTO {table} SELECT jsonb_populate_record(NULL::shelf, '{{}}'); "
        "SELECT pg_sleep(0.002)",
        f"ALTER TABLE shelf ADD extra_{c.below(9)} int",
    ])


class Races:
    name = "races"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--sharded", action="store_true", help="on sharded tables, through a follower")

    def __init__(self, options):
        self.program, self.is_sharded = options.program, options.sharded
        self.start()

    def start(self):
        self.server = ShardedServer(self.program, on_follower=True) if self.is_sharded else Server(self.program)
        with Client(self.server) as client:
            client.rows(statements.ONCE)

    @staticmethod
    def make(c):
        features = [c.pick([*statements.FEATURES, row_types]) for _ in range(2)]
        texts = [c.pick(features)(c) for _ in range(5)]
        begin = f"BEGIN ISOLATION LEVEL {c.pick(statements.LEVELS)}"
        steps = [(SETUP, text) for text in statements.schema(c)]
        for name in CLIENTS * TRANSACTIONS:
            block = [c.pick(texts), c.pick(texts)]
            if c.chance(80):
                block = [begin, *block, c.pick(["ROLLBACK", "ROLLBACK", "COMMIT"])]
            steps += [(name, text) for text in [*block, "SELECT pg_advisory_unlock_all()"]]
        return steps

    def play(self, name, steps):
        """Runs the steps of one connection, and returns what went wrong."""
        text = SETTINGS
        try:
            with Client(self.server) as client:
                client.rows(text)
                for text in (text for owner, text in steps if owner == name):
                    client.send(*messages_of(text))
                    answer = client.until_ready()
                    if (error_of(answer) or "").startswith("XX") or "expected columns" in str(answer):
                        return f"{text}: {answer}"
        except (EOFError, OSError) as failure:
            return f"{text}: {failure!r}"
        return None

    def check(self, steps):
        failures = [self.play(SETUP, [(SETUP, "DROP SCHEMA work CASCADE; CREATE SCHEMA work"), *steps])]
        with concurrent.futures.ThreadPoolExecutor(len(CLIENTS)) as threads:
            failures += threads.map(lambda name: self.play(name, steps), CLIENTS)
        failures.append(self.play(SETUP, [(SETUP, f"SELECT (value).* FROM holder_{at}") for at in range(HOLDERS)]))
        if not any(failures):
            return None
        log = self.server.text()[-1800:]
        self.server.process.kill()
        self.server.process.wait()
        self.server.clean()
        self.start()
        return harness.Difference("a statement hangs or fails internally", list(filter(None, failures)), log)

    def close(self):
        with self.server:
            pass


if __name__ == "__main__":
    harness.main(Races, __doc__)
