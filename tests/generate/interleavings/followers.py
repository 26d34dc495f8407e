#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the interleavings of run.py on sharded tables twice: the cluster's leader coordinates them, and then its followers do.
Who waits, who fails, what each statement returns and what is left in the tables must be the same."""

import contextlib
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import statements
from connections import Connections, outcome_of
from run import NAMES, OUR_SETTINGS, SETUP, Interleavings, Step, choose_features, kind_of
from sharded import ShardedServer

# A follower that has held a notice for 0.2 s leaves the statement to the leader, so notices would make a case depend on timing.
SETTINGS = f"{OUR_SETTINGS}; SET search_path = work, public; SET client_min_messages = warning"
ENDING = [Step(name, text) for name in NAMES * 2 for text in ("COMMIT", "SELECT pg_advisory_unlock_all()")]
ROUTINES = """
CREATE FUNCTION stable_v(k int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM parent WHERE id = k); END';
CREATE FUNCTION volatile_v(k int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM parent WHERE id = k); END';
CREATE FUNCTION within(statement text) RETURNS SETOF int LANGUAGE plpgsql AS 'BEGIN RETURN QUERY EXECUTE statement; END'"""


def reads_after_wait(c):
    """A statement that shows whether it has kept its snapshot through a wait."""
    key, rows = statements.key, statements.rows
    other = c.pick(["1", f"stable_v({key(c)})", f"volatile_v({key(c)})", f"(SELECT v FROM parent WHERE id = {key(c)})"])
    # A sequence may skip values when a statement waits, so the values that it draws are not compared.
    other += c.pick(["", " + nextval('counter')::int * 0", " + (random() * 0)::int"])
    text = c.pick([
        f"UPDATE parent SET v = v + {other} WHERE {rows(c)} RETURNING v",
        f"UPDATE parent SET v = v + {other} FROM generate_series(1, 5) n WHERE id = n RETURNING v",
        f"DELETE FROM parent WHERE {rows(c)} RETURNING v + {other}",
        f"INSERT INTO parent VALUES ({key(c)}) ON CONFLICT (id) DO UPDATE SET v = parent.v + {other} RETURNING v",
        f"SELECT v + {other} FROM parent WHERE {rows(c)} ORDER BY id FOR UPDATE",
    ])
    return f"SELECT within($${text}$$)" if c.chance(25) else text


def wait_behind_writer(c):
    """Random orders seldom have a writer change both the awaited row and what the waiter reads next."""
    writes = [f"UPDATE parent SET v = v + 2 WHERE id <= {c.pick([1, 2, 9, 9])}", "INSERT INTO parent VALUES (4, 4, 10)"]
    return [Step("a", "BEGIN"), *(Step("a", text) for text in writes[:c.pick([1, 2])]), Step("b", "BEGIN"),
            Step("b", reads_after_wait(c)), Step("a", "COMMIT"), Step("b", "ROLLBACK"),
            Step("a", "DELETE FROM parent WHERE id = 4")]


def play(side, steps):
    """Yields each step with its outcomes. It ends where two connections wait, since they could race."""
    side.control.rows("DROP SCHEMA work CASCADE; CREATE SCHEMA work")
    for step in [*steps, *ENDING]:
        if step.name == SETUP:
            yield step, {SETUP: outcome_of(side.control.run(step.text))}
        elif step.name not in side.pending:
            yield step, side.step(*step)
        if len(side.pending) > 1:
            return
    for text in statements.CONTENTS.values():
        yield Step(SETUP, text), {SETUP: outcome_of(side.control.run(text))}


class Followers(Interleavings):
    name = "followers"

    def __init__(self, options):
        self.features = choose_features(options)
        self.sides = []
        with contextlib.ExitStack() as stack:
            server = stack.enter_context(ShardedServer(options.program, on_follower=True))
            server.cluster.leader().rows(f"{statements.ONCE}; {ROUTINES}")
            for locally in "on", "off":
                settings = f"{SETTINGS}; SET dbaspot.coordinate_locally = {locally}"
                self.sides.append(stack.enter_context(contextlib.closing(Connections(server, NAMES, settings))))
            self.stack = stack.pop_all()

    def make(self, c):
        if c.chance(50):
            return super().make(c)
        return [*(Step(SETUP, text) for text in statements.schema(c)), *(step for _ in range(5) for step in wait_behind_writer(c))]

    def _check_once(self, steps):
        traces, last = [], {}
        for side in self.sides:
            traces.append(list(play(side, steps)))
            side.reset()
        for (step, ours), (_, theirs) in zip(*traces, strict=False):
            last[step.name] = step.text
            if ours != theirs:
                name = next(name for name in sorted(theirs) if ours[name] != theirs[name])
                return harness.Difference(f"{last[name].split()[0]}: {kind_of(ours[name])}, not {kind_of(theirs[name])}",
                                          f"at {step}: {ours}", theirs)
        return None


if __name__ == "__main__":
    harness.main(Followers, __doc__)
