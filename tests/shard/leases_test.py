#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Followers write in several databases while each has random DDL, which must order itself against every write.

    tests/shard/leases_test.py PROGRAM [SECONDS]

With SECONDS, the nodes also pause at random for up to twice the time of a delegation."""

import collections
import itertools
import os
import random
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from sharded import STEADY, ShardedCluster, expect, expect_equal, wait_for, wire

NAMES = ("postgres", "placed", "idle")  # the last has no DDL
LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
ERA = "CREATE OR REPLACE FUNCTION era() RETURNS int LANGUAGE sql STABLE AS 'SELECT {}'"
CHANGES_MIN, WRITES_MIN = 20, 30


class Database:
    def __init__(self, leader, name):
        self.name = name
        self.era = self.floor = self.changes = 0
        self.keys = itertools.count()
        self.committed, self.in_doubt = set(), set()
        self.nodes = collections.Counter()
        if name != "postgres":
            leader.rows(f"CREATE DATABASE {name}")
        if name == "placed":
            leader.rows("ALTER DATABASE placed SET dbaspot.placement = auto")
        sharding = "" if name == "placed" else "WITH (shards = 3)"
        leader.rows(f"CREATE TABLE t (k int PRIMARY KEY, era int, drawn int) {sharding}; CREATE SEQUENCE s CACHE 100; {ERA.format(0)}",
                    database=name)

    def write(self, client, chance):
        """It must see every change that was acknowledged before it began."""
        key, least = next(self.keys), (self.era, self.floor)
        insert = f"INSERT INTO t VALUES ({key}, era(), nextval('s')) RETURNING era, drawn, dbaspot_cluster_node()"
        answer = client.run(chance.choice((insert, f"BEGIN ISOLATION LEVEL {chance.choice(LEVELS)}; {insert}; COMMIT")))
        error = wire.error_of(answer)
        expect(error in (None, "40001", "08007"), f"{self.name}: {answer}")
        if error:
            client.run("ROLLBACK")
            self.in_doubt |= {key} if error == "08007" else set()
            return
        era, drawn, node = map(int, next(message for message in answer if message.kind == "D").columns())
        expect(era >= least[0] and drawn > least[1], f"{self.name}: era {era} and value {drawn} after {least}")
        self.committed.add(key)
        self.nodes[str(node)] += 1

    def redefine(self, client):
        client.rows(ERA.format(self.era + 1))
        self.era += 1

    def skip_values(self, client):
        client.rows(f"SELECT setval('s', {self.floor + 100_000})")
        self.floor += 100_000

    def rewrite(self, client):
        client.rows("ALTER TABLE t ALTER era TYPE int USING era + 0")

    def hold_still(self, client):
        least = len(self.committed)
        count = client.value("BEGIN; LOCK t IN SHARE MODE; SELECT count(*) FROM t")
        expect(int(count) >= least, f"{self.name}: {count} of {least} rows")
        time.sleep(0.02)
        expect_equal(client.value("SELECT count(*) FROM t; COMMIT"), count)

    def end_epoch(self, client):
        client.rows(f"CREATE ROLE for_{self.name}; DROP ROLE for_{self.name}")

    def change(self, client, chance):
        kinds = (self.redefine, self.skip_values, self.rewrite, self.hold_still, self.end_epoch)
        chance.choices(kinds, (4, 3, 2, 4, 1))[0](client)
        self.changes += 1
        time.sleep(chance.random() / 4)


def repeat(is_over, node, database, action):
    chance = random.Random()
    with node.connect(database=database.name) as client:
        while not is_over.wait(0.01):
            action(client, chance)


def pause_nodes(is_over, nodes):
    while not is_over.wait(2 * random.random()):
        node = random.choice(nodes)
        node.pause()
        time.sleep(1.6 * random.random() ** 2)
        node.process.send_signal(signal.SIGCONT)


def main():
    seconds = float(sys.argv[2]) if sys.argv[2:] else 0
    with ShardedCluster(os.path.abspath(sys.argv[1]), flags=STEADY) as cluster, ThreadPoolExecutor(16) as pool:
        leader, *followers = cluster.roles()
        databases = [Database(leader, name) for name in NAMES]
        cluster.await_health()
        ids = [node.id() for node in followers]
        is_over, end = threading.Event(), time.monotonic() + seconds
        tasks = [pool.submit(repeat, is_over, node, each, each.write) for each in databases for node in followers]
        tasks += [pool.submit(repeat, is_over, leader, each, each.change) for each in databases[:-1]]
        tasks += [pool.submit(pause_nodes, is_over, cluster.nodes)] if seconds else []

        def is_enough():
            return (time.monotonic() > end and all(each.changes >= CHANGES_MIN for each in databases[:-1]) and
                    all(sum(each.nodes[number] for number in ids) >= WRITES_MIN for each in databases))
        try:
            wait_for(lambda: is_enough() or any(task.done() for task in tasks), "changes, and writes on followers", seconds + 120)
        finally:
            is_over.set()
        for task in tasks:
            task.result()
        for each in databases:
            stored = {int(row[0]) for row in leader.rows("SELECT k FROM t", database=each.name)}
            expect_equal((each.name, (stored - each.in_doubt) ^ each.committed), (each.name, set()))
            print(f"{each.name}: {each.changes} changes, {each.nodes[leader.id()]} of {len(each.committed)} writes ran on the leader")
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
