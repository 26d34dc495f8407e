#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Schemas with histories, beside PostgreSQL. See README.md."""

import contextlib
import dataclasses
import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import servers
import wire
from compare import compare, is_excused
from database import Database
from differences import intended
from history import History
from step import Effect, Step

SHUFFLES = 21


def with_shuffled_source(step, seed):
    """The order in which a join with a VALUES list gives its rows depends on the plan."""
    def shuffled(found):
        rows = re.split(r"(?<=\)), (?=\(\d, )", found[0])
        return ", ".join(random.Random(seed).sample(rows, len(rows)))

    source = r"(?<=USING \(VALUES ).*?(?=\) s \(key, value\))"
    return dataclasses.replace(step, head=re.sub(source, shuffled, step.head))


def resolves_own_conflict(reference, steps, ours, theirs):
    """Whether only PostgreSQL met a conflict under an exclusion constraint, and it accepts the rows that dbaspot has now."""
    if theirs.outcome.error != "23P01" or ours.outcome.error or not re.search("UPDATE|DELETE", str(steps[-1])):
        return False  # without a change to an old row, a conflict stays
    table, constraint = theirs.outcome.names["t"], theirs.outcome.names["n"]
    with contextlib.closing(Database(reference)) as database:
        for step in steps[:-1]:
            database.run(step, observes=False)
        if database.is_deferrable(table, constraint):
            return False  # PostgreSQL too checks it after the statement
        return database.accepts(table, ours.contents.get(table, [])) and intended("exclusion-at-end")


class Schemas:
    name = "schemas"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--sharded", action="store_true", help="shard every table over three nodes")
        parser.add_argument("--steps", type=int, default=50, help="the length of a history after its schema is filled")

    def __init__(self, options):
        self.options = options
        self.ours = self.start()
        self.reference = servers.Reference()
        self.made = self.last = None

    def start(self):
        return (servers.Sharded if self.options.sharded else servers.Single)(self.options.program)

    def make(self, choices):
        with contextlib.closing(Database(self.reference)) as database:
            history = History(choices, self.options, database)
            history.make_schema()
            history.fill()
            history.go_on(self.options.steps)
        self.made = (history.steps, database.observations)
        return history.steps

    def expected(self, steps, shuffle=None):
        """What PostgreSQL gives. With `shuffle`, its rows change places before the last step."""
        if shuffle is None and self.made[0] is steps:
            return self.made[1]
        with contextlib.closing(Database(self.reference)) as database:
            for at, step in enumerate(steps, 1):
                if shuffle is not None and at == len(steps) and database.status != "E" and not database.is_prepared:
                    database.shuffle(shuffle)
                is_shuffled = shuffle and at == len(steps)
                database.run(with_shuffled_source(step, shuffle) if is_shuffled else step, observes=at == len(steps))
        return database.observations

    def depends_on_order(self, steps, theirs):
        """Whether PostgreSQL's own result for the last step changes with the order of its rows."""
        def varies(other):
            return compare(steps[-1], other, theirs) or (other.outcome.error != theirs.outcome.error and is_excused(steps, self.last, other))

        return isinstance(steps[-1], Step) and intended("row-order") and any(varies(self.expected(steps, seed)[-1]) for seed in range(SHUFFLES))

    def first_difference(self, steps, expected, is_new):
        """Returns it, and the number of steps up to it."""
        with contextlib.closing(Database(self.ours)) as database:
            for at, (step, theirs) in enumerate(zip(steps, expected, strict=True), 1):
                database.run(step, observes=is_new or at == len(steps))
                ours = self.last = database.observations[-1]
                difference = compare(step, ours, theirs)
                if difference:
                    # The two databases have parted, so the case ends here even if that is intended.
                    return None if is_excused(steps[:at], ours, theirs) else difference, at
        return None, len(steps)

    def check(self, steps):
        """A new case is observed after every step, and is cut off at its first difference."""
        expected, is_new = self.expected(steps), self.made[0] is steps
        self.made = (None, None)
        try:
            difference, count = self.first_difference(steps, expected, is_new)
        except (EOFError, OSError, wire.Failed) as failure:
            log = self.ours.server.text()[-1800:]
            self.ours.close()
            self.ours = self.start()
            return harness.Difference("the server fails", f"{failure.__context__ or failure!r}\n{log}", None)
        if difference and is_new:
            del steps[count:]
            theirs = expected[count - 1]
            if resolves_own_conflict(self.reference, steps, self.last, theirs) or self.depends_on_order(steps, theirs):
                return None
            self.trim(steps, expected, difference)
        return difference

    def trim(self, steps, expected, difference):
        """Tries to drop at once the steps that are unlikely to matter, since each trial is slow."""
        failed = [step for step, seen in zip(steps[:-1], expected, strict=False) if seen.outcome.error]
        for is_needed in (lambda step: not any(step is other for other in failed),
                          lambda step: isinstance(step, Step) and step.effect == Effect.SCHEMA,
                          lambda step: isinstance(step, Step) and step.head.startswith(("CREATE", "GRANT", "INSERT")),
                          lambda step: isinstance(step, Step) and step.effect != Effect.NOTHING):
            candidate = [*filter(is_needed, steps[:-1]), steps[-1]]
            found = self.check(candidate) if self.options.shrink_seconds and candidate != steps else None
            if found and found.kind == difference.kind:
                steps[:] = candidate

    @staticmethod
    def simpler(step):
        return step.simpler() if isinstance(step, Step) else ()

    def close(self):
        self.ours.close()
        self.reference.close()


if __name__ == "__main__":
    harness.main(Schemas, __doc__)
