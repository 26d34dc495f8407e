# SPDX-License-Identifier: Apache-2.0
"""Clients that record what a cluster tells them, and the checks of those records.

    lists, registers  serializable transactions, checked for strict serializability (history/checker.py)
    bank              transfers; every read, at every consistency level, must see the same total
    set               inserts; none that was acknowledged is lost, none that was refused appears, and
                      reads other than eventual ones see all that was acknowledged before they began"""

import contextlib
import itertools
import random
import threading
import time
import traceback

from nodes import UNREACHABLE, expect, wire

import history_test  # isort: skip
from checker import Anomaly, History  # isort: skip
from history_test import Aborted, Lost  # isort: skip

ACCOUNTS, BALANCE = 10, 100
LARGE_ROWS = 3000
TABLES = (history_test.TABLES + "; CREATE TABLE bank (k int PRIMARY KEY, balance int);"
          f"INSERT INTO bank SELECT g, {BALANCE} FROM generate_series(1, {ACCOUNTS}) g;"
          "CREATE TABLE elements (v int PRIMARY KEY, number serial UNIQUE);"
          "CREATE TABLE large (k int PRIMARY KEY, v text)")
LEVELS = ("read_committed", "linearizable", "eventual")
# The transaction certainly did not commit. Any other error, but for these, fails the test.
REFUSED = ("40001", "40P01", "23505", "57P03", "53100")
UNKNOWN = ("08007", "57P01", "58030")


def ask(client, text):
    try:
        answer = client.run(text)
    except (OSError, EOFError) as gone:
        raise Lost from gone
    error = wire.error_of(answer)
    if error in UNKNOWN or answer[-1].kind != "Z":
        raise Lost
    if error:
        expect(error in REFUSED and "elements" not in str(answer), f"{text}: {answer}")
        raise Aborted("40001")
    return [[v if v is None else v.decode() for v in m.columns()] for m in answer if m.kind == "D"]


class Session(history_test.Session):
    def rows(self, text):
        time.sleep(0.002)
        return ask(self.client, text)

    def undo(self):
        try:
            super().undo()
        except Aborted:  # the leader was lost with the ROLLBACK in flight
            super().undo()


class Workloads:
    """Also the `run` that history_test.Session expects."""

    registers = True
    locks = False

    def __init__(self, cluster, seed):
        self.cluster = cluster
        self.seed = seed
        self.random = random.Random(seed)
        self.stop = False
        self.failure = None
        self.history = []
        self.values = itertools.count(1)
        self.next_value = 0
        self.elements = itertools.count(1)
        self.added, self.refused, self.observed = [], set(), set()
        self.reads = 0
        self.threads = []

    def value(self):
        value = self.next_value = next(self.values)
        return value

    def connect(self, node=None, level=None):
        """Without a node: any, for a serializable session."""
        options = f"-c dbaspot.consistency={level or self.random.choice(LEVELS[:2])}"
        if node is None:
            options += " -c default_transaction_isolation=serializable"
        while not self.stop:
            try:
                return (node or self.random.choice(self.cluster.nodes)).connect(options=options)
            except UNREACHABLE:
                time.sleep(0.05)
        return None

    def write(self, client, _):
        value = next(self.elements)
        source, target = self.random.sample(range(1, ACCOUNTS + 1), 2)
        try:
            ask(client, f"INSERT INTO elements VALUES ({value})")
            self.added.append(value)
        except Aborted:
            self.refused.add(value)
        ask(client, f"UPDATE bank SET balance = balance - 3 WHERE k = {source};"
                    f"UPDATE bank SET balance = balance + 3 WHERE k = {target}")
        if value % 150 == 0:  # several log entries, with DDL and a bulk load
            ask(client, "TRUNCATE large; INSERT INTO large SELECT g, repeat(md5(g::text), 4) "
                        f"FROM generate_series(1, {LARGE_ROWS}) g")

    def read(self, client, level):
        known = self.added[-5:]
        rows = ask(client, f"SELECT v FROM elements WHERE v >= {min(known, default=0)}")
        seen = {int(row[0]) for row in rows}
        self.observed.update(seen)
        expect(level == "eventual" or seen.issuperset(known), f"stale read at {level}: {seen} lacks some of {known}")
        if known and level != "eventual":  # by key, so that one set chooses the timestamp
            newest = self.added[-1]
            expect(ask(client, f"SELECT v FROM elements WHERE v = {newest}"), f"stale look-up of {newest} at {level}")
        total, count, node = ask(client, "SELECT sum(balance), (SELECT count(*) FROM large), dbaspot_cluster_node() FROM bank")[0]
        if int(total) != ACCOUNTS * BALANCE or int(count) not in (0, LARGE_ROWS):
            when = time.strftime("%X")
            raise wire.Failed(f"torn read at {level} on node {node} at {when}: a total of {total}, and {count} rows; later {self.later_total()}")
        self.reads += 1

    def later_total(self):
        """Tells a wrong read from wrong data."""
        while client := self.connect(level="linearizable"):
            with client, contextlib.suppress(Aborted, Lost):
                return ask(client, "SELECT sum(balance) FROM bank")[0][0]
        return None

    def repeat(self, step, node, level):
        while client := self.connect(node, level):
            with client:
                while not self.stop:
                    try:
                        time.sleep(0.03)
                        step(client, level)
                    except Aborted:
                        continue
                    except Lost:
                        break

    def spawn(self, function, *arguments):
        def guarded():
            try:
                function(*arguments)
            except Exception:  # noqa: BLE001
                self.failure = self.failure or traceback.format_exc()
        self.threads.append(threading.Thread(target=guarded, daemon=True))
        self.threads[-1].start()

    def start(self):
        self.cluster.leader().rows(TABLES)
        for node in self.cluster.nodes:
            wire.wait_for(lambda n=node: n.local("SELECT 1 FROM pg_class WHERE relname = 'large'"), "the tables")
        self.spawn_clients()

    def spawn_clients(self):
        for number, node in enumerate(self.cluster.nodes):
            self.spawn(Session(self, number).work)
            self.spawn(self.repeat, self.write, node, LEVELS[0])
            for level in LEVELS:
                self.spawn(self.repeat, self.read, node, level)

    def await_writes(self, count=10):
        goal = len(self.added) + count
        wire.wait_for(lambda: self.failure or len(self.added) >= goal, "acknowledged writes")
        expect(self.failure is None, self.failure)

    def finish(self):
        self.stop = True
        for thread in self.threads:
            thread.join()
        expect(self.failure is None, self.failure)
        with self.cluster.leader().connect() as client:
            lists = {f"l{k}": [int(value) for value in v.split(",")]
                     for k, v in client.rows("SELECT k, v FROM lists")}
            registers = {f"r{k}": int(v) for k, v in client.rows("SELECT k, v FROM registers")}
            final = {int(row[0]) for row in client.rows("SELECT v FROM elements")}
            self.read(client, LEVELS[0])
        lost = (set(self.added) | self.observed) - final
        expect(not lost, f"lost writes: {sorted(lost)}")
        expect(not self.refused & final, f"refused writes took effect: {self.refused & final}")
        expect(lists and registers, "no transaction has committed")
        try:
            History(self.history, lists, registers).check("serializable")
        except Anomaly as anomaly:
            raise wire.Failed(f"anomaly: {anomaly}") from None
        return f"{len(self.history)} transactions, {len(self.added)} set writes, {self.reads} reads"
