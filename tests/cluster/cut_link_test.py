#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cut link between the leader and another node.

    tests/cluster/cut_link_test.py PROGRAM [TEST...]"""

import contextlib

from nodes import UNREACHABLE, Cluster, command, enter_namespaces, expect, wait_for, wire

FLAGS = ("--cluster-election-timeout", "1s", "--cluster-timeout", "5s", "--autovacuum=off", "--log-segment-size", "2MB")
TABLES = ("CREATE TABLE plain (k int);"
          "CREATE TABLE t (k int PRIMARY KEY) WITH (shard_key = 'k', replicas = 1); INSERT INTO t SELECT generate_series(1, 100)")


@contextlib.contextmanager
def cut(a, b):
    command("nft", "table ip cut { chain input { type filter hook input priority 0; "
                   f"ip saddr {a.host} ip daddr {b.host} drop; ip saddr {b.host} ip daddr {a.host} drop; }}; }}")
    try:
        yield
    finally:
        command("nft", "delete table ip cut")


def kinds(node):
    return {kind for kind, _ in node.problems()}


def serves(node):
    with contextlib.suppress(*UNREACHABLE):
        return node.rows("INSERT INTO plain VALUES (1); SET dbaspot.fragment_rows = 0;"
                         "SELECT count(*) FROM t a JOIN t b ON a.k = 101 - b.k") == [["100"]]


def test_a_voter_that_reaches_both_takes_over(program):
    with Cluster(program, flags=FLAGS) as cluster:
        cluster.leader().rows(TABLES)
        cluster.await_health()
        leader, other, between = cluster.roles()
        between_id = between.id()
        with cut(leader, other):
            wait_for(lambda: cluster.leader() is between, "the transfer")
            for node in cluster.nodes:
                wait_for(lambda n=node: serves(n) and kinds(n) == {"link_cut"}, f"the service of {node}")
            for node in cluster.nodes:
                said = cluster.run("cluster", "can-stop", node.url, between_id).stderr
                expect("the cluster would have 1 of 3 voters" in said, f"{node}: {said}")
            said = cluster.run("backup", other.url, "--to", cluster.directory / "backups").stderr
            expect(f"through the cluster's leader, node {between_id}" in said, said)
            expect(cluster.run("backup", between.url, "--to", cluster.directory / "backups").returncode == 0, "no backup")


def test_without_such_a_voter_every_node_reports_it(program):
    with Cluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        leader, other, _ = (cluster.add() for _ in range(3))
        cluster.settle(voters=1)
        leader.rows(TABLES)
        cluster.await_health()
        with cut(leader, other):
            for node in cluster.nodes:
                wait_for(lambda n=node: "leader_cut_off" in kinds(n), f"the report of {node}")
                wait_for(lambda n=node: n.local("SELECT count(*) FROM dbaspot.sets WHERE state = 'cut_off'") == [["1"]], "its set")
            for _ in range(30):
                leader.rows("INSERT INTO plain VALUES (1)")
            wait_for(lambda: other.local("SELECT lag >= 30 FROM dbaspot.nodes WHERE is_local") == [["t"]], "the lag")
        cluster.await_health()


if __name__ == "__main__":
    enter_namespaces()
    wire.main()
