#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster is upgraded under load, goes back, is upgraded again and finalized, as the manual describes it.

    tests/upgrade/rolling_test.py PROGRAM [OLD_PROGRAM | --build]

--build compiles the old program from the commit in the file `rolling`. Without either, the program plays the old one too,
by offering only its oldest protocol. The steps around finalizing run if the program has a newer protocol than that."""

import itertools
import os
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent / "shard"))

from sharded import STEADY, Failed, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire  # noqa: E402

OLDEST = "18"
TABLES = """CREATE TABLE plain (k int PRIMARY KEY);
            CREATE TABLE one (k int PRIMARY KEY) WITH (shard_key = 'k', shards = 3);
            CREATE TABLE many (k int PRIMARY KEY, u int UNIQUE) WITH (shard_key = 'k', shards = 3);
            CREATE ROLE app LOGIN"""
PARTITIONED = "CREATE TABLE IF NOT EXISTS parted (k int) PARTITION BY RANGE (k) WITH (shards = 3)"
INSERTS = {"plain": "({0})", "one": "({0})", "many": "({0}, -{0})"}
PROTOCOLS = "SELECT min(protocol), min(newest_protocol), max(newest_protocol) FROM dbaspot.nodes"


def build_old():
    root = HERE.parents[1]
    commit = (HERE / "rolling").read_text().strip()
    tree = root / "build" / "rolling" / commit
    if not (tree / "build").exists():
        tree.mkdir(parents=True, exist_ok=True)
        sources = subprocess.run(["git", "archive", commit], cwd=root, stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-xC", tree], input=sources, check=True)
    subprocess.run(["make", "-C", tree, "setup-build"], check=True)
    subprocess.run(["cmake", "--preset", "optimized"], cwd=tree, check=True)
    subprocess.run(["cmake", "--build", "--preset", "optimized", "--target", "dbaspot"], cwd=tree, check=True)
    return str(tree / "build" / "optimized" / "dbaspot")


class Load:
    """Inserts that must all succeed, and reads that must see them."""

    def __init__(self):
        self.numbers = itertools.count(1)
        self.done = {table: [] for table in INSERTS}

    def work(self, node, table, is_over):
        with node.connect() as client:
            while not is_over.wait(0.01):
                key = next(self.numbers)
                client.rows(f"INSERT INTO {table} VALUES {INSERTS[table].format(key)}")
                self.done[table].append(key)
                least = len(self.done[table])
                count = int(client.rows(f"SELECT count(*) FROM {table}")[0][0])
                expect(count >= least, f"{table} has {count} of {least} rows")

    def beside(self, nodes, action):
        is_over = Event()

        def await_inserts():
            goals = {table: len(keys) + 4 for table, keys in self.done.items()}
            wait_for(lambda: all(len(self.done[table]) >= goal for table, goal in goals.items()) or
                     any(client.done() for client in clients), "inserts")
        with ThreadPoolExecutor(len(nodes) * len(INSERTS)) as pool:
            clients = [pool.submit(self.work, node, table, is_over) for node in nodes for table in INSERTS]
            try:
                await_inserts()
                action()
                await_inserts()
            finally:
                is_over.set()
            for client in clients:
                client.result()

    def check(self, node):
        """A node that returns takes its sets back, which can end a transaction block as the manual says."""
        def read(table, keys):
            with node.connect() as client:
                client.rows("BEGIN ISOLATION LEVEL REPEATABLE READ")
                for text, wanted in ((f"WHERE k = {keys[-1]}", keys[-1:]), ("ORDER BY k", sorted(keys))):
                    answer = client.run(f"SELECT k FROM {table} {text}")
                    if wire.error_of(answer) == "40001":
                        return False
                    expect(not wire.error_of(answer), f"{table}: {answer}")
                    expect_equal([int(message.columns()[0]) for message in answer if message.kind == "D"], wanted)
            return True
        for table, keys in self.done.items():
            expect(any(read(table, keys) for _ in range(4)), f"{table} is never read")  # more often than there are sets


def start_as(node, build):
    node.program, flags = build
    node.flags = flags
    return node.start()


def replace(cluster, load, node, build):
    def restart():
        result = cluster.run("cluster", "can-stop", node.url, "--wait", "120")
        expect(result.returncode == 0, result.stderr)
        node.stop()
        start_as(node, build).ready()
    load.beside([other for other in cluster.nodes if other is not node], restart)
    load.check(node)


def await_protocols(cluster, *wanted):
    wait_for(lambda: cluster.rows(PROTOCOLS) == [list(wanted)], f"the protocols {wanted}")


def expect_status(cluster, text):
    wait_for(lambda: text in cluster.run("cluster", "status", cluster.nodes[0].url).stdout, text)


def finalize(cluster, load, old, new, newest):
    """A node that is down has offered the new protocol, and is refused when it returns with the old program."""
    nodes = cluster.nodes
    cluster.await_health()
    nodes[1].stop()
    load.beside([nodes[0], nodes[2]], lambda: nodes[0].admin("finalize"))
    await_protocols(cluster, newest, newest, newest)
    start_as(nodes[1], old)
    wait_for(lambda: f"the cluster uses protocol {newest}" in nodes[1].text(), "the refusal")
    nodes[1].kill()
    start_as(nodes[1], new).ready()
    cluster.await_health()

    late = start_as(cluster.new(member=False), old)
    expect(late.exit_code() == 1 and "incompatible versions" in late.text(), late.text())
    nodes[2].stop()
    expect(start_as(nodes[2], old).exit_code() == 1 and "has been finalized" in nodes[2].text(), nodes[2].text())
    start_as(nodes[2], new).ready()


def newest_protocol(program):
    """Asks a cluster of its own, since the member table learns of a node's new program only after the node is ready."""
    with ShardedCluster(program, size=0) as alone:
        alone.add()
        return alone.rows(PROTOCOLS)[0][0]


def upgrade_under_load(cluster, old, new):
    load = Load()
    newest = newest_protocol(cluster.program)
    nodes = [start_as(cluster.new(), old).ready() for _ in range(3)]
    cluster.settle()
    cluster.leader().rows(TABLES)
    cluster.await_health()
    await_protocols(cluster, OLDEST, OLDEST, OLDEST)

    replace(cluster, load, nodes[0], new)
    cluster.await_health()
    await_protocols(cluster, OLDEST, OLDEST, newest)
    if newest != OLDEST:
        expect_status(cluster, "An upgrade is under way")
        refusal = cluster.run("cluster", "finalize", nodes[0].url)
        expect(refusal.returncode == 1 and f"does not offer protocol {newest}" in refusal.stderr, refusal.stderr)
    for node in nodes[1:]:
        replace(cluster, load, node, new)
    await_protocols(cluster, OLDEST, newest, newest)

    replace(cluster, load, nodes[1], old)
    await_protocols(cluster, OLDEST, OLDEST, newest)
    replace(cluster, load, nodes[1], new)
    with nodes[2].connect(user="app") as client:
        expect_error(client, "SELECT dbaspot_cluster_finalize()", "42501")
    if newest != OLDEST:
        expect_status(cluster, "All nodes are upgraded")
        with cluster.leader().connect() as client:
            expect_error(client, PARTITIONED, "55000")
        finalize(cluster, load, old, new, newest)
        cluster.rows(PARTITIONED)
    else:
        nodes[0].admin("finalize")
    await_protocols(cluster, newest, newest, newest)
    for node in nodes:
        load.check(node)


def upgrade_unfinalized(cluster, old, new):
    """The old program offers the new one's protocol, but uses an older one. So the two refuse each other."""
    before = str(int(OLDEST) - 1)
    nodes = [start_as(cluster.new(), (old[0], ("--cluster-protocol-max", before))).ready() for _ in range(3)]
    cluster.settle()
    cluster.leader().rows("CREATE TABLE t AS SELECT 1 AS n")
    cluster.stop()
    for node in nodes:
        start_as(node, old)
    await_protocols(cluster, before, OLDEST, OLDEST)
    nodes[2].stop()
    start_as(nodes[2], new)
    wait_for(lambda: f"incompatible versions: the cluster uses protocol {before}" in nodes[0].text(), "the refusal")
    cluster.leader(nodes[:2]).rows("INSERT INTO t VALUES (2)")
    for node in nodes:
        node.stop()
    for node in nodes:
        start_as(node, new)
    cluster.settle()
    expect_equal(cluster.rows("SELECT sum(n) FROM t"), [["3"]])


def main():
    program = os.path.abspath(sys.argv[1])
    other = build_old() if sys.argv[2:] == ["--build"] else sys.argv[2] if sys.argv[2:] else None
    old = (os.path.abspath(other), ()) if other else (program, ("--cluster-protocol-max", OLDEST))
    tests, failed = [upgrade_under_load, *([upgrade_unfinalized] if other else [])], 0
    for test in tests:
        try:
            with ShardedCluster(program, size=0, flags=STEADY) as cluster:
                test(cluster, old, (program, ()))
        except Failed as failure:
            print(f"FAIL {test.__name__}: {failure}")
            failed += 1
    print(f"{len(tests) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
