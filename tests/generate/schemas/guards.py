#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Schemas with histories under a guard: erasure, a legal hold or a storage quota. See README.md."""

import contextlib
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import wire
from guarded import GUARDS
from step import Step

PLANTED_HISTORIES = 10


class Guards:
    name = "guards"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--guard", choices=GUARDS, required=True)
        parser.add_argument("--planted", action="store_true", help="leave the guard out; a case is then several histories, and one must notice")
        parser.add_argument("--steps", type=int, default=40, help="the length of a history after its schema is filled")

    def __init__(self, options):
        options.sharded = False
        self.options = options
        self.history_class, self.database_class = GUARDS[options.guard]
        self.server = self.database_class.server_class(options.program)
        self.made = (None, None)

    def database(self):
        return contextlib.closing(self.database_class(self.server, self.options.planted))

    def make(self, choices):
        for _ in range(PLANTED_HISTORIES if self.options.planted else 1):
            steps, breach = self.make_history(choices)
            if breach:
                break
        if self.options.planted:
            breach = None if breach else harness.Difference("a missing guard is not noticed", None, None)
        self.made = (steps, breach)
        return steps

    def make_history(self, choices):
        with self.database() as database:
            history = self.history_class(choices, self.options, database)
            history.make_schema()
            history.fill()
            history.go_on_guarded(self.options.steps)
        return history.steps, database.breach

    def check(self, steps):
        if self.made[0] is steps:
            return self.made[1]
        with contextlib.suppress(wire.Failed), self.database() as database:  # a shorter script may lack what a check reads
            for step in steps:
                database.run(step)
            return database.breach
        return None

    @staticmethod
    def simpler(step):
        return step.simpler() if isinstance(step, Step) else ()

    def close(self):
        self.server.close()


if __name__ == "__main__":
    harness.main(Guards, __doc__)
