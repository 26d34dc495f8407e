#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Connections take turns at a counter under a random kind of lock. Whoever gets the lock must read what its last holder wrote.

Commits are synced, and a read is sent together with the request for its lock, so that it comes while the last holder still commits.

Then they draw numbers from the counter and store them under a unique key, or use up the parent row that has the number,
in any mode of locking. Only a retryable error may fail a draw.
"""

import collections
import concurrent.futures
import itertools
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
from sharded import ShardedServer
from statements import LEVELS
from wire import Client, Server, error_of, query

CLIENTS = "abcd"
TURNS = 12
RETRYABLE = ("40001", "40P01")
TABLES = """DROP TABLE IF EXISTS counter, gate, ballast, drawn, claim, ticket;
CREATE TABLE counter (id int PRIMARY KEY, v int); CREATE TABLE ballast (s text);
CREATE TABLE ticket (id int PRIMARY KEY); CREATE TABLE claim (id int PRIMARY KEY, ticket int REFERENCES ticket ON DELETE CASCADE);
INSERT INTO ticket SELECT generate_series(1, 100);
CREATE TABLE gate (id int PRIMARY KEY); INSERT INTO counter VALUES (1, 0); INSERT INTO gate VALUES (1);
CREATE TABLE drawn (id int PRIMARY KEY, code int UNIQUE, span int4range, EXCLUDE USING gist (span WITH &&))"""
UNLOCK = "SELECT pg_advisory_unlock_all()"
# For each kind of lock: how a writer takes it, and how a reader does.
LOCKS = [
    (["SELECT pg_advisory_lock(1)", "BEGIN; SELECT pg_advisory_xact_lock(1)", "BEGIN; SELECT pg_advisory_xact_lock(1)"],
     ["SELECT pg_advisory_lock_shared(1)", "BEGIN READ ONLY; SELECT pg_advisory_xact_lock_shared(1)"]),
    (["BEGIN; LOCK counter IN EXCLUSIVE MODE", "BEGIN; LOCK counter"], ["BEGIN READ ONLY; LOCK counter IN SHARE MODE"]),
    (["BEGIN; LOCK gate", "BEGIN; ALTER TABLE gate ALTER id SET DEFAULT 0"], ["BEGIN READ ONLY; TABLE gate", "BEGIN; TABLE gate"]),
    (["BEGIN; SELECT FROM gate FOR UPDATE", "BEGIN; UPDATE gate SET id = id"], ["BEGIN; SELECT FROM gate FOR SHARE"]),
]
READS = ["SELECT v FROM counter WHERE id = 1", "SELECT max(v) FROM counter", "SELECT v FROM counter"]
# What is done with the number v. Each key of `drawn` gets it, while the other keys get values that never repeat.
STORES = [*(f"INSERT INTO drawn SELECT {values} FROM counter"
            for values in ("v, NULL, NULL", "-nextval('spare'), v, NULL", "-nextval('spare'), NULL, int4range(v, v + 1)")),
          "INSERT INTO claim SELECT nextval('spare'), v FROM counter; DELETE FROM ticket WHERE id = (SELECT v FROM counter)"]

# `ballast` is the number of other rows that a writer inserts, which makes its commit slow. It is None for a reader.
Turn = collections.namedtuple("Turn", "name lock read ballast")
Draw = collections.namedtuple("Draw", "name mode level store")


class Handover:
    name = "handover"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--sharded", action="store_true", help="shard every table over three nodes, and connect to all of them")

    def __init__(self, options):
        self.server = (ShardedServer if options.sharded else Server)(options.program)
        nodes = self.server.cluster.roles() if options.sharded else [self.server]
        self.nodes = dict(zip(CLIENTS, itertools.cycle(nodes)))
        with Client(self.server) as client:
            client.rows("CREATE SEQUENCE spare")
        self.written = 0  # the lock under test protects it

    @staticmethod
    def make(c):
        writers, readers = c.pick(LOCKS)
        turns = [Turn(name, c.pick(writers), c.pick(READS), c.pick([0, 100, 2000])) if c.chance(60)
                 else Turn(name, c.pick(readers), c.pick(READS), None) for name in CLIENTS * TURNS]
        mode, store = c.pick(["adaptive", "optimistic", "pessimistic"]), c.pick(STORES)
        return turns + [Draw(name, mode, c.pick(LEVELS), store) for name in CLIENTS * TURNS]

    def draw(self, name, draws):
        """Makes the draws of one connection, and returns what went wrong."""
        with Client(self.nodes[name]) as client:
            for draw in (draw for draw in draws if draw.name == name):
                client.rows(f"SET dbaspot.concurrency = {draw.mode}; BEGIN ISOLATION LEVEL {draw.level}")
                errors = [error_of(client.run(text)) for text in ("UPDATE counter SET v = v + 1", draw.store, "COMMIT")]
                if next(filter(None, errors), "40001") not in RETRYABLE:
                    return f"{draw}: {errors}"
        return None

    def play(self, name, turns):
        """Takes the turns of one connection, and returns what went wrong."""
        with Client(self.nodes[name]) as client:
            for turn in (turn for turn in turns if turn.name == name):
                client.send(query(turn.lock), query(turn.read))
                answer = client.until_ready() + (read := client.until_ready())
                seen = [int(message.columns()[0]) for message in read if message.kind == "D"]
                if seen != [self.written]:
                    return f"{turn}: {error_of(answer) or seen}, not {self.written}"
                if turn.ballast is not None:
                    self.written += 1
                    client.rows(f"INSERT INTO ballast SELECT md5(g::text) FROM generate_series(1, {turn.ballast}) g; "
                                f"UPDATE counter SET v = {self.written}")
                client.rows("COMMIT" if turn.lock.startswith("BEGIN") else UNLOCK)
        return None

    @staticmethod
    def at_once(play, steps):
        with concurrent.futures.ThreadPoolExecutor(len(CLIENTS)) as threads:
            return list(filter(None, threads.map(lambda name: play(name, steps), CLIENTS)))

    def check(self, steps):
        with Client(self.server) as client:
            client.rows(TABLES)
        self.written = 0
        if failures := self.at_once(self.play, [step for step in steps if isinstance(step, Turn)]):
            return harness.Difference("a holder misses its predecessor's commit", failures, None)
        if failures := self.at_once(self.draw, [step for step in steps if isinstance(step, Draw)]):
            return harness.Difference("a drawn number is refused", failures, None)
        return None

    def close(self):
        with self.server:
            pass


if __name__ == "__main__":
    harness.main(Handover, __doc__)
