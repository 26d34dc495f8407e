#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random transactions from many sessions, the server killed (SIGKILL) in between, and what they saw
held against their isolation level by checker.py. They also wait for locks and change the schema.

    tests/history/history_test.py PROGRAM [--seed N] [--transactions N]

The checker is tried first: on histories with one anomaly each, and on sessions that run at a weaker
level than the one they are held against, as if the server had a bug. Then every level must keep its
promise, while the rows move to columns. SOAK=1 runs for minutes."""

import argparse
import os
import pathlib
import random
import shutil
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "server")]
sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from checker import ABORTED, COMMITTED, UNKNOWN, Anomaly, History, Transaction  # noqa: E402
from wire import Client, Failed, Server, error_of, expect, wait_for  # noqa: E402

SESSIONS = 8
KEYS = 5  # in use at a time; they move on, so that there are always new ones
SECONDS_MAX = 600
APPENDS_MAX = 20  # to a key, about
TABLES = ("CREATE TABLE lists (k int PRIMARY KEY, part int, v text);"
          "CREATE INDEX ON lists (part);"
          "CREATE TABLE registers (k int PRIMARY KEY, v int);"
          "CREATE TABLE gate (k int PRIMARY KEY); INSERT INTO gate VALUES (1)")
# Statements that wait for locks, or make others wait, between the reads and writes of a transaction.
LOCKS = ("SELECT k FROM gate", "SELECT k FROM gate", "LOCK gate", "LOCK gate IN SHARE MODE",
         "SELECT k FROM gate FOR UPDATE", "SELECT pg_advisory_xact_lock(1)",
         "LOCK lists IN SHARE ROW EXCLUSIVE MODE", "ALTER TABLE gate ALTER k SET DEFAULT 0")
# Schema changes, each a transaction of its own. None rewrites a table: as in PostgreSQL, older snapshots would find
# it empty.
CHANGES = ("ALTER TABLE lists ADD COLUMN IF NOT EXISTS spare int DEFAULT 1",
           "ALTER TABLE lists DROP COLUMN IF EXISTS spare",
           "CREATE INDEX IF NOT EXISTS by_value ON registers (v)", "DROP INDEX IF EXISTS by_value",
           "ALTER TABLE lists ALTER part SET NOT NULL", "ALTER TABLE lists ALTER part DROP NOT NULL",
           "ANALYZE lists")


# Histories with one anomaly: its name, the levels that forbid it, the transactions, and the lists in
# the end. "x+1" appends 1 to x, "x=12" reads 1 and 2, "!" rolls back; all at once, unless "at N".
SMALL = (
    ("write cycle (G0)", "RRS", ("x+1 y+1", "x+2 y+2"), {"x": [1, 2], "y": [2, 1]}),
    ("aborted read (G1a)", "RRS", ("! x+1", "x=1"), {}),
    ("intermediate read (G1b)", "RRS", ("x+1 x+2", "x=1"), {"x": [1, 2]}),
    ("circular information flow (G1c)", "RRS", ("x+1 y=1", "y+1 x=1"), {"x": [1], "y": [1]}),
    ("lost append", "RRS", ("x+1", "x+2"), {"x": [2]}),
    ("read skew (G-single)", "-RS", ("x= y=1", "x+1 y+1"), {"x": [1], "y": [1]}),
    ("long fork", "-RS", ("x+1", "y+1", "x=1 y=", "x= y=1"), {"x": [1], "y": [1]}),
    ("stale read", "-RS", ("x+1", "at 9 x="), {"x": [1]}),
    ("write skew (G2)", "--S", ("x= y+1", "y= x+1"), {"x": [1], "y": [1]}),
    ("nothing", "---", ("x+1", "x=1 x+2 x=12 y=", "at 9 x=12 y+1"), {"x": [1, 2], "y": [1]}),
)
LEVELS = ("read committed", "repeatable read", "serializable")


class Lost(Exception):
    """The connection is gone."""


class Aborted(Exception):
    """The server has refused a statement."""


class Run:
    """A server, its sessions, and their history."""

    locks = True  # its sessions also run LOCKS and CHANGES

    def __init__(self, program, level, registers, seed, flags=()):
        self.program = program
        self.flags = flags
        self.level = level
        self.registers = registers
        self.seed = seed
        self.directory = tempfile.mkdtemp(prefix="dbaspot-history-")
        self.server = None
        self.lock = threading.Lock()
        self.up = threading.Condition(self.lock)
        self.history = []
        self.next_value = 0
        self.stop = False
        self.failure = None

    def start(self):
        """Starts the server, also after a crash."""
        server = Server(self.program, "--log-segment-size", "4MB", "--delta-generation-size", "1MB",
                        "--row-group-rows", "10", *self.flags, directory=self.directory)
        with self.lock:
            self.server = server
            self.up.notify_all()

    def kill(self):
        """Kills it."""
        with self.lock:
            server, self.server = self.server, None
        server.process.kill()
        server.process.wait()

    def has(self, count):
        """So many transactions; fails if the server has died by itself, or refused one."""
        expect(self.server.process.poll() is None, "the server has died:\n" + self.server.text())
        expect(self.failure is None, self.failure)
        return len(self.history) >= count

    def end(self):
        """No server and no session is left."""
        with self.lock:
            self.stop = True
            self.up.notify_all()
        if self.server and self.server.process.poll() is None:
            self.kill()

    def connect(self):
        """A session, as soon as there is a server; None if there will be none."""
        while not self.stop:
            with self.lock:
                self.up.wait_for(lambda: self.server or self.stop)
                server = self.server
            if server is None:
                break
            try:
                client = Client(server)
                client.rows(f"SET default_transaction_isolation = '{self.level}'")
                return client
            except (OSError, EOFError, Failed):
                continue
        return None

    def value(self):
        """One that was never written."""
        with self.lock:
            self.next_value += 1
            return self.next_value


class Session:
    """Runs transactions, and notes them."""

    def __init__(self, run, number):
        self.run = run
        self.random = random.Random(run.seed * 1000 + number)
        self.client = None
        self.transaction = None

    def rows(self, text):
        """The rows of a statement, or why there are none."""
        try:
            answer = self.client.run(text)
        except (OSError, EOFError) as gone:
            raise Lost from gone
        error = error_of(answer)
        if error == "57P01":
            raise Lost
        if error:
            raise Aborted(error)
        return [[v if v is None else v.decode() for v in m.columns()]
                for m in answer if m.kind == "D"]

    def key(self):
        """One of those in use."""
        return self.run.next_value // (KEYS * APPENDS_MAX) * KEYS + self.random.randrange(KEYS)

    def note_lists(self, keys, rows):
        """What was seen of these keys; no row is an empty list."""
        found = {int(k): [int(v) for v in values.split(",")] for k, values in rows}
        for key in keys:
            self.transaction.lists.append((f"l{key}", found.get(key, []),
                                           len(self.transaction.appends)))

    def append(self):
        """To a list, which may have to be made."""
        key, value = self.key(), self.run.value()
        self.rows(f"INSERT INTO lists VALUES ({key}, {key % 2}, '{value}') ON CONFLICT (k) "
                  "DO UPDATE SET v = lists.v || ',' || excluded.v")
        self.transaction.appends.append((f"l{key}", value))

    def append_with_recheck(self):
        """To a list that exists, by a statement that waits in place and rechecks the row."""
        key, value = self.key(), self.run.value()
        if self.rows(f"UPDATE lists SET v = v || ',{value}' WHERE k BETWEEN {key} AND {key} RETURNING k"):
            self.transaction.appends.append((f"l{key}", value))

    def take_lock(self):
        """Reads and writes nothing that the checker knows of."""
        self.rows(self.random.choice(LOCKS))

    def read(self):
        """A list, by its key."""
        key = self.key()
        self.note_lists([key], self.rows(f"SELECT k, v FROM lists WHERE k = {key}"))

    def read_range(self):
        """Some lists at once, in one way or another."""
        first = self.key()
        last = first + self.random.randrange(1, KEYS)
        if self.random.random() < 0.5:
            keys = range(first, last + 1)
            where = f"k BETWEEN {first} AND {last}"
        else:
            keys = range(first, last + 1, 2)
            where = f"part = {first % 2} AND k >= {first} AND k <= {last}"
        self.note_lists(keys, self.rows(f"SELECT k, v FROM lists WHERE {where}"))

    def read_register(self):
        """A register, by its key."""
        key = self.key()
        rows = self.rows(f"SELECT v FROM registers WHERE k = {key}")
        self.transaction.registers.append((f"r{key}", int(rows[0][0]) if rows else None))
        return key, rows

    def write_register(self):
        """A new value for a register that was read; READ COMMITTED may lose another one by it."""
        if any(self.transaction.writes):
            return
        key, rows = self.read_register()
        value = self.run.value()
        if rows:
            self.rows(f"UPDATE registers SET v = {value} WHERE k = {key}")
        else:
            self.rows(f"INSERT INTO registers VALUES ({key}, {value})")
        self.transaction.writes.append((f"r{key}", value, int(rows[0][0]) if rows else None))

    def transact(self):
        """One transaction of a few steps."""
        steps = [self.append, self.append, self.read, self.read_range]
        if self.random.random() < 0.02:
            self.rows("VACUUM")
        if self.run.locks:
            steps += [self.append_with_recheck, self.take_lock]
        if self.run.locks and self.random.random() < 0.04:
            self.rows(self.random.choice(CHANGES))
        if self.run.registers:
            steps += [self.read_register, self.write_register]
        self.rows("BEGIN")
        for step in self.random.choices(steps, k=self.random.randint(1, 5 if self.run.locks else 4)):
            step()
        if self.random.random() < 0.05:
            self.rows("ROLLBACK")
            return
        self.transaction.status = UNKNOWN
        self.rows("COMMIT")
        self.transaction.status = COMMITTED

    def reconnect(self):
        """To the server that comes after a crash."""
        self.client.close()
        self.client = self.run.connect()

    def undo(self):
        """After an error."""
        try:
            self.rows("ROLLBACK")
        except Lost:
            self.reconnect()

    def work(self):
        """Until it is enough."""
        self.client = self.run.connect()
        while self.client and not self.run.stop:
            self.transaction = Transaction(time.monotonic())
            try:
                self.transact()
                self.transaction.end = time.monotonic()
            except Aborted as refused:
                self.transaction.status = ABORTED
                if str(refused) not in ("40001", "40P01", "23505"):
                    self.run.failure = f"{refused} in {self.transaction}"
                self.undo()
            except Lost:
                self.reconnect()
            self.run.history.append(self.transaction)
        if self.client:
            self.client.close()


def record(run, count, crashes):
    """A history, and the state that it ends in."""
    try:
        run.start()
        with Client(run.server) as client:
            client.rows(TABLES)
        threads = [threading.Thread(target=Session(run, number).work) for number in range(SESSIONS)]
        for thread in threads:
            thread.start()
        for at in range(crashes + 1):
            enough = count * (at + 1) // (crashes + 1)
            wait_for(lambda until=enough: run.has(until), "transactions", SECONDS_MAX)
            if at < crashes:
                run.kill()
                run.start()
        run.stop = True
        for thread in threads:
            thread.join()
        expect(run.failure is None, run.failure)
        with Client(run.server) as client:
            lists = {f"l{k}": [int(value) for value in v.split(",")]
                     for k, v in client.rows("SELECT k, v FROM lists")}
            registers = {f"r{k}": int(v) for k, v in client.rows("SELECT k, v FROM registers")}
        run.server.stop()
        return run.history, lists, registers
    finally:
        run.end()
        shutil.rmtree(run.directory, ignore_errors=True)


def anomaly_of(history, level):
    """What the checker says; None: all is well."""
    try:
        History(*history).check(level)
        return None
    except Anomaly as anomaly:
        return str(anomaly)


def small_history(texts):
    """Transactions as SMALL has them."""
    history = []
    for text in texts:
        words = text.split()
        begin = int(words[1]) if words[0] == "at" else 0
        transaction = Transaction(begin)
        transaction.end = begin + 5
        transaction.status = ABORTED if words[0] == "!" else COMMITTED
        for word in words:
            if "+" in word:
                transaction.appends.append((word[0], int(word[2:])))
            elif "=" in word:
                transaction.lists.append((word[0], [int(v) for v in word[2:]],
                                          len(transaction.appends)))
        history.append(transaction)
    return history


def try_checker():
    """How many of the small histories it sees as they are, and how many not."""
    passed = failed = 0
    for name, forbidden, texts, lists in SMALL:
        for mark, level in zip(forbidden, LEVELS, strict=True):
            found = anomaly_of((small_history(texts), lists, {}), level)
            if (found is None) == (mark == "-"):
                passed += 1
            else:
                failed += 1
                print(f"FAIL  {name}, {level}: {found or 'nothing was found'}")
    return passed, failed


def main():
    """See above."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 30))
    parser.add_argument("--transactions", type=int,
                        default=50000 if os.environ.get("SOAK") else 600)
    args = parser.parse_args()
    print(f"seed {args.seed}", flush=True)
    passed, failed = try_checker()
    cases = [("read committed", "repeatable read", 0), ("repeatable read", "serializable", 0)]
    cases += [(level, level, 2) for level in LEVELS]
    cases += [(level, level, 2, "--dbaspot-retry") for level in LEVELS[1:]]
    for level, held_against, crashes, *flags in cases:
        run = Run(args.program, level, held_against != "read committed", args.seed, flags)
        history = record(run, args.transactions, crashes)
        found = anomaly_of(history, held_against)
        good = (found is None) == (level == held_against)
        committed = sum(t.status == COMMITTED for t in history[0])
        print(f"{'ok  ' if good else 'FAIL'}  {' '.join([level, *flags])} held against {held_against}: "
              f"{committed} of {len(history[0])} transactions committed"
              f"{', an anomaly found' if found else ''}", flush=True)
        if not good:
            print(found or "nothing was found")
        passed += good
        failed += not good
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
