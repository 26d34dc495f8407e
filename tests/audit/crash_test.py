#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commits and audit entries match one to one after kills under load: 4 of a server, or 100 with SOAK=1, and
failovers of a cluster with sharded tables."""

import collections
import concurrent.futures
import contextlib
import itertools
import random
import re
import threading

from audited import (LOST, SEED, SOAK, AuditedCluster, Client, case, entries, expect, having, kill, one, same, sql,
                     start, texts, wait_for, wire)


class Load:
    """Each transaction inserts its own number, in one of several shapes."""

    def __init__(self, shapes):
        self.shapes, self.numbers, self.acknowledged = shapes, itertools.count(1), set()
        self.stopping = threading.Event()

    def work(self, connect):
        while not self.stopping.wait(0.01):
            with contextlib.suppress(*LOST), connect() as client:
                while not self.stopping.is_set():
                    number = next(self.numbers)
                    shape = self.shapes[number % len(self.shapes)]
                    for text in shape:
                        client.rows(text.format(n=number))
                    if shape[-1] != "rollback":
                        self.acknowledged.add(number)

    @contextlib.contextmanager
    def running(self, connects):
        self.stopping.clear()
        with concurrent.futures.ThreadPoolExecutor(len(connects)) as pool:
            workers = [pool.submit(self.work, connect) for connect in connects]
            try:
                yield
            finally:
                self.stopping.set()
            for worker in workers:
                worker.result()

    def advance(self, count):
        wanted = len(self.acknowledged) + count
        wait_for(lambda: len(self.acknowledged) >= wanted, "commits", 120)


def committed(found):
    """How many commits the entries claim for each number."""
    numbers = collections.Counter()
    for entry in found:
        if entry["outcome"] == "committed":
            numbers.update({int(n) for text in texts(entry) for n in re.findall(r"/\* (\d+) \*/", text)})
    return numbers


def check(load, rows, found):
    stored = {int(row[0]) for row in rows}
    expect(load.acknowledged <= stored, "acknowledged commits were lost")
    logged = committed(found)
    same((stored - set(logged), set(logged) - stored, [n for n in logged if logged[n] > 1]), (set(), set(), []))
    print(f"  {len(stored)} commits, {len(logged)} entries")


@case
def test_kills(site):
    insert = "insert /* {n} */ into t values ({n})"
    load = Load([[insert], ["begin", insert, "update counter set n = n + 1", "commit"], ["begin", insert, "rollback"],
                 ["begin", "insert into t values ({n})", "prepare transaction '{n}'", "commit /* {n} */ prepared '{n}'"]])
    chance = random.Random(SEED)
    site.encrypt()
    server = start(site)
    sql(server, "create table t (id int primary key)", "create table counter as select 0 as n")
    for _ in range(100 if SOAK else 4):
        with load.running([lambda server=server: Client(server)] * 3):
            load.advance(chance.randrange(1, 100))
            load.stopping.wait(chance.uniform(0, 1.2))  # the load runs into any phase of the log's rounds
            kill(server)
        server = start(site, "a", "--delta-generation-size", "1MB")
    rows = sql(server, "table t")
    server.stop()
    check(load, rows, entries(site))


def test_failover(program):
    sharded, plain = "insert /* {n} */ into s values ({n})", "insert /* {n} */ into t values ({n})"
    load = Load([[sharded], [plain], ["insert /* {n} */ into s values ({n}), (-{n}), (-{n} - 1000000)"],
                 ["begin", sharded, plain, "commit"], ["begin", sharded, "rollback"]])
    with AuditedCluster(program) as cluster:
        cluster.rows("create table if not exists t (id int primary key)")
        cluster.rows("create table if not exists s (id int primary key) with (shards = 6)")
        cluster.await_shards()
        with cluster.roles()[1].connect() as client:
            for text in ("begin", "insert into s values (0)", "insert into t values (0)", "commit",
                         "set dbaspot.consistency = eventual", "select count(*) as on_follower from t"):
                client.rows(text)
        wait_for(lambda: having(cluster.entries(), "into t values (0)"), "the entry")
        with load.running([node.connect for node in cluster.nodes]):
            for _ in range(10 if SOAK else 1):
                load.advance(60)
                load.stopping.wait(0.6)
                leader = cluster.leader()
                leader.kill()
                load.advance(30)
                leader.start().ready()
            load.advance(30)
        rows = cluster.rows("select id from s where id > 0 union select id from t where id > 0")
        wait_for(lambda: len(committed(cluster.entries())) >= len(rows), "the last entries")
        found = cluster.entries()
        for log in {entry["log"] for entry in found}:
            commits = [entry["commit"] for entry in found if entry["log"] == log and "commit" in entry]
            same(len(commits), len(set(commits)))
        # A new leader may repeat its predecessor's last entries, under the same commit.
        found = list({entry.get("commit", at): entry for at, entry in enumerate(found)}.values())
        check(load, rows, found)
        expect(any(not entry.get("commit", ".0").endswith(".0") for entry in found), "no entry came from a set")
        same(texts(one(found, "into s values (0)")), ["begin", "insert into s values (0)", "insert into t values (0)", "commit"])
        one(found, "on_follower")


if __name__ == "__main__":
    wire.main()
