#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cut link between the leader and another node.

    tests/cluster/cut_link_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import signal
import time

from nodes import UNREACHABLE, Cluster, command, enter_namespaces, expect, wait_for, wire

FLAGS = ("--cluster-election-timeout", "1s", "--cluster-timeout", "5s", "--autovacuum=off", "--log-segment-size", "2MB")
PATIENT = (*FLAGS, "--cluster-election-timeout", "3s", "--cluster-timeout", "60s")
TABLES = ("CREATE TABLE plain (k int);"
          "CREATE TABLE t (k int PRIMARY KEY) WITH (shard_key = 'k', replicas = 1); INSERT INTO t SELECT generate_series(1, 100)")


@contextlib.contextmanager
def cut(a, *others):
    rules = "".join(f"ip saddr {a.host} ip daddr {b.host} drop; ip saddr {b.host} ip daddr {a.host} drop;" for b in others)
    command("nft", f"table ip cut {{ chain input {{ type filter hook input priority 0; {rules} }}; }}")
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


def test_a_set_that_moves_behind_cut_links_stays_available(program):
    with Cluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        leader, observer, source = cluster.add(), cluster.add(), cluster.add("--region", "eu")
        cluster.settle(voters=1)
        leader.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 2, replicas = 1, regions = 'eu')")
        target = cluster.add("--region", "eu")
        cluster.await_health()
        (moved,), = leader.rows(f"SELECT id FROM dbaspot.sets WHERE leader = {source.id()}")
        state, wanted = f"SELECT state, replicas FROM dbaspot.sets WHERE id = {moved}", [["healthy", f"{{{target.id()}}}"]]
        with cut(observer, source, target):
            leader.admin("drain", source.id())
            wait_for(lambda: leader.local(state) == wanted, "the move")
            source.kill()
            wait_for(lambda: "node_down" in kinds(observer), "the end of the source")
            wait_for(lambda: observer.local(state) == wanted and "set_unavailable" not in kinds(observer), "the observer's view")


def test_a_statement_that_starts_over_drops_an_unreplicated_sequence_value(program):
    with Cluster(program, flags=PATIENT) as cluster:
        leader, *others = cluster.roles()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, n serial)")
        with leader.connect() as holder, leader.connect() as client:
            holder.rows("BEGIN; INSERT INTO t VALUES (1, 0)")
            with cut(leader, *others):
                client.send(wire.query("INSERT INTO t VALUES (1)"))
                wait_for(lambda: "no longer the leader" in leader.text(), "the end of its term")
                wait_for(lambda: others[0].local("INSERT INTO t VALUES (2) ON CONFLICT (k) DO UPDATE SET k = 2 RETURNING 1"), "a leader")
            answer = client.until_ready()
            expect(wire.error_of(answer) is None, answer)
        rows = leader.rows("SELECT n FROM t")
        expect(len(rows) == 2 and rows[0] != rows[1], rows)


def node_of(client, values):
    node = client.value(f"BEGIN; INSERT INTO t VALUES ({values}) RETURNING dbaspot_cluster_node()")
    client.rows("ROLLBACK")
    return node


def key_on(node, client):
    keys = itertools.count(1)
    wait_for(lambda: node_of(client, f"{next(keys)}, 0") == node, "a visit")
    return next(keys) - 1


def test_a_visit_takes_no_unreplicated_sequence_value_along(program):
    """The fourth node has no vote, but can commit to a set of its own while the leader lacks a quorum."""
    with Cluster(program, flags=PATIENT) as cluster:
        leader, *voters = cluster.roles()
        fourth = cluster.add().id()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, n serial) WITH (shards = 4, replicas = 1)")
        with leader.connect() as client:
            key = key_on(fourth, client)
            with cut(leader, *voters):
                expect(node_of(client, key) != fourth, "the visit has a value that the next leader could repeat")
            wait_for(lambda: node_of(client, key) == fourth, "a visit with a replicated value")


def test_a_deposed_leader_finds_no_duplicate_of_an_unreplicated_sequence_value(program):
    """Its statements draw and pause, and then meet the next leader's rows in a set on the fourth node."""
    endings = ("", "ON CONFLICT DO NOTHING")
    with Cluster(program, flags=PATIENT) as cluster, contextlib.ExitStack() as stack:
        leader, *voters = cluster.roles()
        fourth = cluster.add().id()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, n int) WITH (shards = 4, replicas = 1)")
        clients = [stack.enter_context(leader.connect()) for _ in endings]
        key = key_on(fourth, clients[0])
        leader.rows(f"CREATE SEQUENCE s0 START {key}; CREATE SEQUENCE s1 START {key}")
        with cut(leader, *voters):
            for number, (client, ending) in enumerate(zip(clients, endings, strict=True)):
                client.send(wire.query(f"INSERT INTO t SELECT k, 0 FROM (SELECT nextval('s{number}') k, pg_sleep(2)) s {ending}"))
            time.sleep(0.5)
            leader.process.send_signal(signal.SIGSTOP)
            try:
                insert = "INSERT INTO t VALUES (nextval('s0'), nextval('s1')) RETURNING k, n"
                expect(cluster.leader(voters).rows(insert) == [[str(key)] * 2], "the next leader has drawn other values")
            finally:
                leader.process.send_signal(signal.SIGCONT)
            wait_for(lambda: "no longer the leader" in leader.text(), "the end of its term")
        for client in clients:
            answer = client.until_ready()
            expect(wire.error_of(answer) == "40001" or "INSERT 0 1" in str(answer), answer)


if __name__ == "__main__":
    enter_namespaces()
    wire.main()
