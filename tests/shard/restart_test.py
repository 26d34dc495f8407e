#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A rolling restart as the manual describes it fails no statement outside a transaction block, and
repeats none.

    tests/shard/restart_test.py PROGRAM [ROUNDS]"""

import itertools
import os
import pathlib
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

from nodes import Cluster, Failed, expect, wait_for  # noqa: E402

TABLES = """CREATE TABLE plain (k int PRIMARY KEY);
            CREATE TABLE one (k int PRIMARY KEY) WITH (shard_key = 'k', shards = 6);
            CREATE TABLE many (k int PRIMARY KEY, u int UNIQUE) WITH (shard_key = 'k', shards = 6)"""
STATEMENTS = ("INSERT INTO plain VALUES ({0})", "INSERT INTO one VALUES ({0})",
              "INSERT INTO many VALUES ({0}, -{0})", "SELECT count(*) FROM one")


def repeat(node, statement, numbers, done, is_over):
    with node.connect() as client:
        while not is_over.wait(0.01):
            client.rows(statement.format(next(numbers)))
            done.append(statement)


def restart(cluster, node, numbers, done):
    others = [other for other in cluster.nodes if other is not node]
    is_over = Event()

    def await_statements():
        goal = len(done) + 40
        wait_for(lambda: len(done) >= goal or any(client.done() for client in clients), "statements")

    with ThreadPoolExecutor(2 * len(STATEMENTS)) as pool:
        clients = [pool.submit(repeat, other, text, numbers, done, is_over) for other in others for text in STATEMENTS]
        try:
            result = cluster.run("cluster", "can-stop", node.url, "--wait", "120")
            expect(result.returncode == 0, result.stderr)
            await_statements()
            node.stop()
            await_statements()
            node.start().ready()
        finally:
            is_over.set()
        for client in clients:
            client.result()


def run(cluster, rounds):
    numbers, done = itertools.count(1), []
    cluster.leader().rows(TABLES)
    cluster.await_health()
    for node in cluster.nodes * rounds:
        restart(cluster, node, numbers, done)
    cluster.await_health()
    for table, statement in zip(("plain", "one", "many"), STATEMENTS, strict=False):
        count = int(cluster.leader().rows(f"SELECT count(*) FROM {table}")[0][0])
        expect(count == done.count(statement), f"{table} has {count} rows, not {done.count(statement)}")


def main():
    try:
        with Cluster(os.path.abspath(sys.argv[1]), flags=("--cluster-election-timeout", "5s")) as cluster:
            run(cluster, int(sys.argv[2]) if sys.argv[2:] else 1)
    except Failed as failure:
        print(f"FAIL {failure}\n0 passed, 1 failed")
        return 1
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
