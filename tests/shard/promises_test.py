#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commits through commit logs: nodes are killed at each step, and a log is lost, repaired, erased and retired.

    tests/shard/promises_test.py PROGRAM [TEST...]"""

import contextlib
import os
import time

from sharded import ShardedCluster, begin_locally, expect, expect_equal, wait_for, wire

HOME, PARTICIPANT, COORDINATOR = 0, 1, 2  # the last also leads the commit log
FLAGS = ("--cluster-election-timeout", "2s", "--autovacuum=off")
ROWS = 40
# The step, where it happens, who dies there, whether they return before the commit goes on, and whether it commits.
STEPS = (("all-prepared", COORDINATOR, [PARTICIPANT], True, False),  # the set's next leader has fenced the log
         ("commit-logged", COORDINATOR, [PARTICIPANT], True, True),
         ("decision-received", COORDINATOR, [HOME, PARTICIPANT, COORDINATOR], False, True),
         ("all-prepared", COORDINATOR, [COORDINATOR], False, False),
         ("commit-logged", COORDINATOR, [COORDINATOR], False, True),
         ("prepare-received", PARTICIPANT, [PARTICIPANT], False, False),
         ("prepare-logged", PARTICIPANT, [PARTICIPANT], False, False),
         ("commit-received", COORDINATOR, [PARTICIPANT], True, False),
         ("decision-received", COORDINATOR, [PARTICIPANT], False, True),
         ("decision-installed", PARTICIPANT, [PARTICIPANT], False, True),
         ("decision-received", COORDINATOR, [HOME], False, True))


@contextlib.contextmanager
def with_table(program, replicas, flags=()):
    with ShardedCluster(program, flags=(*FLAGS, *flags)) as cluster:
        cluster.rows(f"CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int, note text) WITH (shards = 3, replicas = {replicas})")
        cluster.rows(f"INSERT INTO t SELECT generate_series(1, {ROWS}), 0 ON CONFLICT DO NOTHING")
        yield cluster


def commits_in_own_log(cluster, node, client):
    """A node uses another's log until it serves its own, which is a moment after its election."""
    line = "waiting at failpoint commit-logged"
    seen = node.text().count(line)
    begin_locally(node, client, "t")
    client.rows("UPDATE t SET v = v")
    with cluster.stopped_at(cluster.nodes, "commit-logged", lambda: client.rows("COMMIT")) as outcome:
        is_own = node.text().count(line) > seen
    outcome.result()
    return is_own


@contextlib.contextmanager
def updating(cluster, assignment="v = v + 1"):
    """The nodes by role, and a client that has updated all rows but not committed."""
    cluster.await_shards("count(DISTINCT leader) = 3")
    cluster.await_logs()
    nodes = cluster.roles()
    with nodes[COORDINATOR].connect() as client:
        wait_for(lambda: commits_in_own_log(cluster, nodes[COORDINATOR], client), "the coordinator's log")
        begin_locally(nodes[COORDINATOR], client, "t")
        client.rows(f"UPDATE t SET {assignment}")
        yield nodes, client


def start_again(cluster):
    ended = [node for node in cluster.nodes if not node.is_running()]
    for node in ended:
        node.start()
    for node in ended:
        node.ready()


def expect_value(cluster, value):
    cluster.rows("BEGIN; LOCK t; SELECT FROM t FOR UPDATE; COMMIT")  # nothing stays locked
    expect_equal(cluster.rows("SELECT v, count(*) FROM t GROUP BY v"), [[str(value), str(ROWS)]])


def crash(cluster, step, value):
    """Returns the rows' new value."""
    failpoint, place, victims, returns, commits = step
    with updating(cluster) as (nodes, client):
        with cluster.stopped_at(nodes[place], failpoint, lambda: client.run("COMMIT")) as outcome:
            for victim in victims:
                nodes[victim].kill()
            if returns:
                start_again(cluster)
                cluster.rows("SELECT count(*) FROM t")
        if COORDINATOR not in victims:
            error = wire.error_of(outcome.result())  # unknown if the log's leadership has moved meanwhile
            expect(error in ("08007", None if commits else "40001"), f"{step}: {error}")
    start_again(cluster)
    expect_value(cluster, value + commits)
    return value + commits


def test_commits_are_atomic(program):
    for replicas in (1, 3):
        with with_table(program, replicas) as cluster:
            value = 0
            for step in STEPS if os.environ.get("SOAK") else STEPS[:3] if replicas == 1 else STEPS[3:5] + STEPS[:1]:
                value = crash(cluster, step, value)


def test_a_commit_needs_neither_the_home_group_nor_a_second_sync(program):
    """The set of one replica is down when the commit is recorded, and the home leader would stop at a record of its own."""
    with with_table(program, 1) as cluster, updating(cluster) as (nodes, client):
        (nodes[HOME].disk / "decision-logged").touch()
        with cluster.stopped_at(nodes[COORDINATOR], "commit-logged", lambda: client.run("COMMIT")) as outcome:
            nodes[PARTICIPANT].kill()
        expect_equal(wire.error_of(outcome.result()), None)
        (nodes[HOME].disk / "decision-logged").unlink()
        with cluster.stopped_at(nodes[COORDINATOR], "fence-logged", lambda: start_again(cluster)) as started:
            started.result()
            nodes[COORDINATOR].kill()  # the log's next leader answers
        start_again(cluster)
        expect_value(cluster, 1)


def test_a_record_whose_window_has_passed(program):
    """The log prepares it, and the home group decides. A set that fails over meanwhile waits for that."""
    with with_table(program, 1) as cluster, updating(cluster) as (nodes, client):
        def commit_late():
            with cluster.stopped_at(nodes[COORDINATOR], "commit-received", lambda: client.run("COMMIT")) as outcome:
                time.sleep(0.3)
                expect_equal(cluster.value("SELECT sum(v) FROM t"), "0")
            return outcome.result()

        with cluster.stopped_at(nodes[HOME], "decision-logged", commit_late) as outcome:
            cluster.restart(nodes[PARTICIPANT])
        expect_equal(wire.error_of(outcome.result()), None)
        expect_value(cluster, 1)


def test_large_writes_are_prepared_beside_promises(program):
    with with_table(program, 1) as cluster:
        large = "note = CASE k WHEN 1 THEN (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 9000) g) END, v = 1"
        with updating(cluster, large) as (nodes, client), cluster.stopped_at(nodes[COORDINATOR], "decision-received", lambda: client.run("COMMIT")):
            for node in nodes:
                node.kill()
        start_again(cluster)
        expect_value(cluster, 1)
        expect_equal(cluster.value("SELECT sum(length(note)) FROM t"), str(32 * 9000))


def test_one_survivor_is_recovered_with_the_promises(program):
    with with_table(program, 3) as cluster:
        with updating(cluster) as (nodes, client):
            client.rows("COMMIT; UPDATE t SET v = 5 WHERE k = 1")
        with updating(cluster) as (nodes, client), cluster.stopped_at(nodes[COORDINATOR], "decision-received", lambda: client.run("COMMIT")):
            for node in nodes:
                node.kill()
        cluster.gather_newest_replicas(nodes[HOME])
        result = cluster.run("cluster", "recover", "--data", nodes[HOME].data, "--force")
        expect(result.returncode == 0, result.stderr)
        expect_equal(cluster.run("shell", nodes[HOME].data, "-Atc", "SELECT v, count(*) FROM t GROUP BY v ORDER BY v").stdout, f"2|{ROWS - 1}\n6|1\n")


@contextlib.contextmanager
def beside_the_home_group(program, replicas):
    """A home group of one node, and three data nodes that may be lost."""
    flags = (*FLAGS, "--replication-factor", "1", "--cluster-timeout", "3s", "--cluster-replace-after", "1h")
    with ShardedCluster(program, size=0, flags=flags) as cluster:
        home = cluster.add("--node-role", "coordinator")
        data = [cluster.add() for _ in range(3)]
        cluster.settle(voters=1)
        home.rows(f"CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 3, replicas = {replicas})")
        home.rows(f"INSERT INTO t SELECT generate_series(1, {ROWS}), 0")
        cluster.await_shards("count(DISTINCT leader) = 3")
        cluster.await_logs(3)
        with data[0].connect() as client:
            begin_locally(data[0], client, "t")
            client.rows("UPDATE t SET v = 1")
            with cluster.stopped_at(data[0], "decision-received", lambda: client.run("COMMIT")):
                for node in data:
                    node.kill()
        yield cluster, home, data


def test_a_set_waits_for_a_log_without_a_quorum(program):
    with beside_the_home_group(program, 1) as (cluster, _, data):
        data[1].start().ready()
        wait_for(lambda: any("until the commit log in set" in message for _, message in data[1].problems()), "the problem")
        data[2].start().ready()
        wait_for(lambda: not any("commit log in set" in message and "until" in message for _, message in data[1].problems()), "its end")
        start_again(cluster)
        expect_value(cluster, 1)


def test_a_repair_from_a_replica_keeps_the_promises(program):
    with beside_the_home_group(program, 3) as (cluster, home, data):
        cluster.gather_newest_replicas(data[0], data)
        data[0].start().ready()
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.sets WHERE state = 'unavailable' AND survivor > 0") == "6", "the loss")
        result = cluster.run("cluster", "repair", home.url, "--force")
        expect(result.returncode == 0, result.stdout + result.stderr)
        expect_value(cluster, 1)
        home.rows("UPDATE t SET v = 2")
        cluster.restart(data[0])
        expect_value(cluster, 2)


def test_an_erasure_reaches_the_logs(program):
    secret = "5eed-0f-a-secret-value"
    with with_table(program, 1) as cluster:
        def holders():
            found = set()
            for path in (path for node in cluster.nodes for path in node.data.rglob("*")):
                with contextlib.suppress(OSError):
                    found |= {path.parts[path.parts.index("sets") + 1] if "sets" in path.parts else "home"} if secret.encode() in path.read_bytes() else set()
            return found

        with updating(cluster, f"note = '{secret}'") as (_, client):
            client.rows("COMMIT")
        logs = {row[0] for row in cluster.rows("SELECT id FROM dbaspot.sets WHERE is_commit_log")}
        expect(holders() & logs, f"only {holders()} hold the value")
        cluster.rows("DELETE FROM t")
        cluster.rows("VACUUM (ERASE)")
        expect_equal(holders(), set())


def test_logs_are_retired_with_their_last_table(program):
    with with_table(program, 1, ("--cluster-replace-after", "2s")) as cluster:
        with updating(cluster) as (_, client):
            client.rows("COMMIT")
        cluster.rows("DROP TABLE t")
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.sets") == "0", "the retirement", 90)
        cluster.await_health()


if __name__ == "__main__":
    wire.main()
