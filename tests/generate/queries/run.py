#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random queries over random tables, on dbaspot and on a reference. Names, types and rows must agree.

Modes:
  postgres  dbaspot under random planner settings, beside PostgreSQL
  plans     the same, beside dbaspot with the optimiser and the fast paths off
  tiers     rows spread over the storage tiers and tiny row groups, beside rows in memory
  sharded   three nodes that shard every table, beside one server
"""

import collections
import contextlib
import dataclasses
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.dirname(HERE), os.path.join(HERE, "..", "..", "functions")]
sys.dont_write_bytecode = True

import harness
import wire
from outcomes import Connection, Error, compare
from postgres import Postgres
from routines import read_catalog
from sharded import ShardedServer
from statements import Statements, step
from tables import Schema
from tree import some

STEPS = 40
SETTINGS = ["dbaspot.fast_paths = force", "dbaspot.fast_paths = force", "dbaspot.fast_paths = off",
            "dbaspot.optimiser = off", "work_mem = '64kB'", "plan_cache_mode = force_generic_plan",
            "plan_cache_mode = force_custom_plan", "join_collapse_limit = 1", "dbaspot.query_threads = 1"]
REFERENCE_SETTINGS = {"postgres": ["jit = off"], "plans": ["dbaspot.optimiser = off", "dbaspot.fast_paths = off"]}
SWEDISH = "create database swedish template template0 locale_provider icu icu_locale 'sv'"
# The key of each row then has its id twice, and the primary key is a separate index.
REORDER = """do $$declare t regclass; begin
    for t in select conrelid from pg_constraint where contype = 'p' and connamespace = 'public'::regnamespace loop
        execute format('alter table %s set (order_by = id)', t);
    end loop; end$$"""
TIMEOUT = "statement_timeout = '1s'"


class TimedOut(Exception):
    """The servers may have different rows, so the case ends without a verdict."""


class Queries:
    name = "queries"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--mode", choices=["postgres", "plans", "tiers", "sharded"], default="postgres")
        parser.add_argument("--uncached", action="store_true", help="stream scans, and read pages and row files")
        parser.add_argument("--without-icu-default", action="store_true", help="for a release that lacks the feature")
        parser.add_argument("--statistics", action="store_true", help="print how often each outcome occurred")

    def __init__(self, options):
        self.options = options
        self.statistics = collections.Counter()
        self.culprit = None  # while a case shrinks, the label of the step that differs
        self.tried = set()
        self.start_ours()
        self.start_reference()
        with wire.Client(self.server) as client:
            client.rows("set dbaspot.optimiser = off")  # A fault of the optimiser must not change the grammar.
            self.catalog = read_catalog(client)

    def start_ours(self):
        program, mode = self.options.program, self.options.mode
        if mode == "sharded":
            self.server = ShardedServer(program, "--dbaspot-fragment-rows", "0")
        else:
            flags = ["--row-group-rows", "3"] * (mode == "tiers") + ["--cache-limit", "1kB"] * self.options.uncached
            self.server = wire.Server(program, *flags)
        self.tested = contextlib.ExitStack()
        self.tested.enter_context(self.server)
        self.our_connections = self.connect(self.tested, self.server)
        for connection in self.our_connections.values():
            connection.client.run("set dbaspot.verify_plans = on")  # Earlier releases lack the setting.
        self.loaded = None  # the committed steps that the servers have run

    def start_reference(self):
        mode = self.options.mode
        self.reference = contextlib.ExitStack()
        server = self.reference.enter_context(Postgres() if mode == "postgres" else wire.Server(self.options.program))
        self.their_connections = self.connect(self.reference, server, *REFERENCE_SETTINGS.get(mode, []))
        self.loaded = None

    def connect(self, stack, server, *settings):
        """A connection to each database."""
        connections = {"postgres": Connection(server, "postgres", *settings)}
        if not self.options.without_icu_default:
            connections["postgres"].client.rows(SWEDISH)
            connections["swedish"] = Connection(server, "swedish", *settings)
        for connection in connections.values():
            stack.callback(connection.client.close)
        return connections

    def recover(self):
        """Starts anew after a server has ended. PostgreSQL only has to finish what it was sent."""
        with contextlib.suppress(wire.Failed):
            self.tested.close()
        self.start_ours()
        if self.options.mode == "postgres":
            self.theirs.abandon()
            return
        with contextlib.suppress(wire.Failed):
            self.reference.close()
        self.start_reference()

    def close(self):
        for outcome, count in self.statistics.most_common(40 * self.options.statistics):
            print(f"{count:7} {outcome}")
        with self.reference, self.tested:
            pass

    def make(self, choices):
        schema = Schema(choices)
        self.culprit, self.tried = None, set()
        steps = [step(some(schema.statements, ";\n"), role="setup", label="setup",
                      database=choices.pick(["postgres"] * 3 + list(self.our_connections)))]
        upkeep = ["analyze"] + ["vacuum", "vacuum", "checkpoint"] * (self.options.mode == "tiers")
        if self.options.mode == "tiers" and choices.chance(25):
            steps.append(step(REORDER, role="own"))
        for at in range(STEPS):
            if at % 10 == 0 and choices.chance(70):
                steps.append(step(choices.pick(upkeep), role="own"))
            made = Statements(schema, self.catalog, choices.pick([8, 15, 25, 40])).any_step()
            settings = tuple(choices.pick(SETTINGS) for _ in range(choices.pick([0, 0, 1, 2])))
            steps.append(dataclasses.replace(made, settings=settings, label=f"{at}.{choices.below(10000)}"))
        return steps

    def simpler(self, one):
        return one.simpler(self.tried)

    def check(self, steps):
        if self.culprit:
            labels = [one.label for one in steps]
            if self.culprit not in labels:
                return None
            *before, last = steps[:labels.index(self.culprit) + 1]
            steps = [one for one in before if one.role != "query"] + [last]
        try:
            return self.run_steps(steps)
        except TimedOut:
            self.loaded = self.culprit = None
            return None
        except (EOFError, ConnectionError):
            log = "\n".join(line for line in self.server.text().splitlines()[-70:] if " LOG " not in line)
            self.recover()
            return harness.Difference("a server ended", log, "")

    def run_steps(self, steps):
        """While the last query shrinks, the steps before it are not run again."""
        committed = [one for one in steps if one.role != "query"]
        self.ours, self.theirs = self.our_connections[steps[0].database], self.their_connections[steps[0].database]
        if committed != self.loaded or steps[:len(committed)] != committed:
            for connection in self.ours, self.theirs:
                connection.client.rows("drop schema public cascade; create schema public")
        else:
            steps = steps[len(committed):]
        self.loaded, knows_types = None, False
        for one in steps:
            if one.role == "own":
                self.ours.client.rows(one.texts()[0])
                continue
            if one.role != "setup" and not knows_types:
                self.ours.read_types()
                self.theirs.read_types()
                knows_types = True
            shrinking, self.culprit = self.culprit, self.culprit or one.label
            difference = self.run_step(one)
            if one is steps[-1]:
                self.loaded = committed
            if difference:
                return difference
            self.culprit = shrinking
        return None

    def run_step(self, one):
        """A change is committed only if it succeeds on both servers, so that their rows stay the same."""
        limit = (TIMEOUT,) * (one.role != "setup")
        self.ours.send(dataclasses.replace(one, settings=one.settings + limit))
        self.theirs.send(dataclasses.replace(one, settings=limit))
        difference, failed = None, False
        for ours, theirs in zip(self.ours.receive(one), self.theirs.receive(one), strict=True):
            failed = isinstance(ours, Error) or isinstance(theirs, Error)
            difference = compare(ours, theirs, one)
            self.count(ours, theirs)
            if difference or failed:
                break
        self.end("rollback; deallocate all" if failed or one.role == "query" else "commit")
        if difference is None:
            return None
        kind, ours, theirs = difference
        return harness.Difference(kind if failed else f"{kind} of step {one.label}", ours, theirs)

    def end(self, text):
        """On a busy machine the step's timeout can hit the end of its transaction."""
        errors = {wire.error_of(connection.client.run(text)) for connection in (self.ours, self.theirs)}
        if "57014" in errors:
            for connection in self.ours, self.theirs:
                connection.client.run("rollback")
                connection.client.rows("rollback; deallocate all")
            raise TimedOut
        wire.expect(errors == {None}, f"{text}: {errors}")

    def count(self, ours, theirs):
        if self.tried:
            return
        if isinstance(theirs, Error):
            self.statistics[f"{'both fail' if isinstance(ours, Error) else 'it fails'}: {theirs.message[:40]}"] += 1
        elif isinstance(ours, Error):
            self.statistics[f"we fail: {ours.message[:60]}"] += 1
        elif theirs.columns:
            self.statistics["rows" if theirs.rows else "no rows"] += 1


if __name__ == "__main__":
    harness.main(Queries, __doc__)
