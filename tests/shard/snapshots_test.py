#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Snapshots that a follower takes without the cluster's leader see every acknowledged commit, whatever the clocks do.

    tests/shard/snapshots_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import threading
import time

from sharded import BACKGROUND, STEADY, ShardedCluster, expect, expect_equal, wait_for, wire

BEGIN = "BEGIN ISOLATION LEVEL REPEATABLE READ"


class Counters:
    """Three nodes with their own clocks. Each has a client, and leads one row of a sharded table."""

    def __init__(self, cluster, stack, replicas):
        self.cluster, self.value, self.keys = cluster, 0, {}
        for _ in range(3):
            cluster.new(http=True).with_own_clock().start().ready()
        cluster.settle()
        self.leader, *self.followers = cluster.roles()
        self.leader.rows(f"CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 3, replicas = {replicas});"
                         "INSERT INTO t SELECT generate_series(1, 30), 0; CREATE TABLE plain AS SELECT 0 AS v")
        cluster.await_shards("count(DISTINCT leader) = 3")
        self.clients = {node: stack.enter_context(node.connect()) for node in cluster.nodes}
        self.ids = {node: node.id() for node in cluster.nodes}

        def find_keys():
            client = self.clients[self.followers[0]]
            found = {client.value(f"SELECT dbaspot_cluster_node() FROM t WHERE k = {k}"): k for k in range(1, 31)}
            self.keys = {node: found.get(number) for node, number in self.ids.items()}
            return all(self.keys.values())
        wait_for(find_keys, "a key on each node")

    def begin(self, node, level=BEGIN):
        """Takes a snapshot, and returns whether the node itself coordinates the transaction."""
        return self.clients[node].value(f"{level}; SELECT dbaspot_cluster_node() FROM t WHERE k = {self.keys[node]}") == self.ids[node]

    def calls_of(self, node, count, level=BEGIN):
        """The leader's calls for that many transactions of a follower."""
        before, stayed = self.leader.metric("shard_leader_calls_total"), True
        for _ in range(count):
            stayed &= self.begin(node, level)
            self.clients[node].rows("COMMIT")
        return self.leader.metric("shard_leader_calls_total") - before if stayed else count

    def await_bounds(self, *nodes):
        wait_for(lambda: all(self.calls_of(node, 20) == 0 for node in nodes or self.followers), "snapshots without the leader")

    def write(self, node, table, condition):
        self.value += 1
        self.clients[node].rows(f"UPDATE {table} SET v = {self.value} WHERE {condition}")
        return str(self.value)

    def check(self, writer, reader, owners):
        """A snapshot has the commit before it, and keeps its value."""
        condition = f"k IN ({', '.join(str(self.keys[node]) for node in owners)})"
        wanted, client = [[self.write(writer, "t", condition)]] * len(owners), self.clients[reader]
        self.begin(reader)
        expect_equal(client.rows(f"SELECT v FROM t WHERE {condition}"), wanted)
        later = [[self.write(writer, "t", condition)]] * len(owners)
        expect_equal(client.rows(f"SELECT v FROM t WHERE {condition}"), wanted)
        client.rows("COMMIT")
        expect_equal(client.rows(f"SELECT v FROM t WHERE {condition}"), later)

    def check_unsharded(self, reader):
        """The transaction moves to the leader, where a commit that began before its snapshot has ended since."""
        wanted, writer = self.write(self.leader, "plain", "true"), self.clients[self.leader]
        writer.rows("BEGIN; UPDATE plain SET v = -1")
        self.begin(reader)
        writer.rows("COMMIT")
        expect_equal(self.clients[reader].rows("SELECT v FROM plain; COMMIT"), [[wanted]])

    def check_all(self):
        nodes = self.cluster.nodes
        for writer, reader in itertools.permutations(nodes, 2):
            for owners in (*([node] for node in nodes), nodes):
                self.check(writer, reader, owners)
        for reader in self.followers:
            self.check_unsharded(reader)


@contextlib.contextmanager
def counters(program, replicas=1, flags=STEADY):
    with ShardedCluster(program, 0, flags) as cluster, contextlib.ExitStack() as stack:
        made = Counters(cluster, stack, replicas)
        made.await_bounds()
        yield made


def test_snapshots_seldom_ask_the_leader(program):
    with counters(program) as c:
        node = c.followers[0]
        for level in (BEGIN, "BEGIN ISOLATION LEVEL SERIALIZABLE"):
            wait_for(lambda level=level: c.calls_of(node, 100, level) <= 10, f"few calls after {level}")
        for _ in range(5):
            c.check_all()


def test_many_sessions_pause_together(program):
    with counters(program) as c:
        node = c.followers[0]

        def read(number):
            with node.connect() as client:
                for _ in range(100):
                    expect_equal(client.rows(f"{BEGIN}; SELECT v FROM t WHERE k = {c.keys[node]}; COMMIT"), [["0"]])
                if number % 2:  # it leaves during a pause
                    client.send(wire.query(f"{BEGIN}; SELECT v FROM t WHERE k = {c.keys[node]}"))
        list(BACKGROUND.map(read, range(24)))
        c.await_bounds()


def test_the_leader_keeps_the_history_of_such_a_snapshot(program):
    with counters(program) as c:
        node = c.followers[0]
        wait_for(lambda: c.begin(node) or c.clients[node].rows("ROLLBACK"), "a delegation")
        for _ in range(10):
            c.write(c.leader, "plain", "true")
            c.leader.rows("VACUUM plain")
        expect_equal(c.clients[node].value("SELECT v FROM plain"), "0")


def test_the_clock_of_the_leader_jumps(program):
    """It follows a step of less than half a second at once. A step back leaves it ahead of the wall time."""
    with counters(program) as c:
        first, second = c.followers
        for seconds, check in ((0.1, lambda: c.check(c.leader, first, [c.leader])),
                               (0.2, lambda: c.check_unsharded(second)),
                               (0.3, lambda: c.check(second, first, c.cluster.nodes)),
                               (0.285, lambda: c.check_unsharded(first)),
                               (3600, lambda: c.check(c.leader, second, [c.leader]))):
            c.await_bounds()
            c.leader.shift_clock(seconds)
            check()
            c.check_all()
        c.await_bounds()


def test_the_wall_clock_of_a_follower_is_shifted(program):
    with counters(program) as c:
        node = c.followers[0]
        for seconds in (0.05, -0.05, 3600, -3600):
            c.await_bounds(node)
            node.shift_clock(seconds)
            c.check(c.leader, node, [c.leader])
            c.check_all()


def test_the_boot_clock_of_a_follower_stands_still(program):
    with counters(program) as c:
        c.followers[0].freeze_boot_clock()
        for _ in range(5):
            for writer in (c.leader, c.followers[1]):
                c.check(writer, c.followers[0], [writer])
        c.check_all()


def test_the_boot_clock_of_the_leader_stands_still(program):
    with counters(program) as c:
        c.leader.freeze_boot_clock()
        end = time.monotonic() + 2  # past the step that the steady clock follows at once
        while time.monotonic() < end:
            c.check_all()


def test_the_leader_changes(program):
    """A new leader's timestamps start a second ahead."""
    with counters(program, replicas=3, flags=()) as c:
        acknowledged, reads, is_over = dict.fromkeys(c.keys.values(), 0), dict.fromkeys(c.followers, 0), threading.Event()

        def write(node):
            with node.connect() as client:
                for value in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count(1)):
                    if not wire.error_of(client.run(f"UPDATE t SET v = {value} WHERE k = {c.keys[node]}")):
                        acknowledged[c.keys[node]] = value

        def read(node):
            with node.connect() as client:
                while not is_over.is_set():
                    wanted = dict(acknowledged)
                    answer = client.run(f"{BEGIN}; SELECT FROM t WHERE k = {c.keys[node]}; SELECT k, v FROM t")
                    if not wire.error_of(answer):
                        seen = dict(map(int, message.columns()) for message in answer if message.kind == "D" and message.columns())
                        expect(all(seen[key] >= value for key, value in wanted.items()), f"{seen} lacks {wanted}")
                        reads[node] += 1
                    client.run("ROLLBACK")

        def go_on():
            before, written = dict(reads), sum(acknowledged.values())
            wait_for(lambda: any(task.done() for task in tasks) or (
                all(reads[node] > before[node] + 300 for node in reads) and sum(acknowledged.values()) > written + 100), "progress", 60)

        tasks = [BACKGROUND.submit(task, node) for node in c.followers for task in (write, read)]
        try:
            go_on()
            for node in (c.followers[0], c.leader):
                c.cluster.rows(f"SELECT dbaspot_cluster_transfer_leader({c.ids[node]})")
                wait_for(lambda node=node: c.cluster.leader() is node, "the transfer")
                go_on()
            c.await_bounds()
            c.leader.kill()
            go_on()
        finally:
            is_over.set()
        for task in tasks:
            task.result()


if __name__ == "__main__":
    wire.main()
