#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node is killed at each step of a commit and of a move. Without SOAK=1, the coordinator and a
participant take turns; with it, each is killed at every step.

    tests/shard/crash_test.py PROGRAM [TEST...]"""

import os

from sharded import ShardedCluster, expect, expect_equal, keys_by_leader, wire

COORDINATOR, PARTICIPANT = 0, 1
FLAGS = ("--cluster-election-timeout", "2s")
# The step, where it happens, and whether the transaction commits if the coordinator or the participant dies there.
COMMIT_STEPS = (("prepare-received", PARTICIPANT, (False, False)),
                ("prepare-logged", PARTICIPANT, (False, False)),
                ("all-prepared", COORDINATOR, (False, True)),
                ("decision-logged", COORDINATOR, (True, True)),
                ("decision-installed", PARTICIPANT, (True, True)),
                ("commit-logged", PARTICIPANT, (True, True)),
                ("commit-received", PARTICIPANT, (False, False)))
MOVE_STEPS = ("move-recorded", "move-copied", "move-locked", "move-drained", "move-switched")


def victims(turn):
    return (COORDINATOR, PARTICIPANT) if os.environ.get("SOAK") else (turn % 2,)


def crash_commit(cluster, keys, step, victim):
    failpoint, place, commits = step
    cluster.await_shards()
    nodes = cluster.roles()
    is_alone = failpoint.startswith("commit")
    written = keys[nodes[PARTICIPANT].id()] if is_alone else range(1, 41)
    text = f"UPDATE t SET v = 1 WHERE k IN ({','.join(map(str, written))})"
    cluster.rows("UPDATE t SET v = 0")
    with nodes[2].connect() as client, nodes[COORDINATOR].connect() as other:
        client.rows(f"BEGIN; {text}")

        def commit():
            other.rows("INSERT INTO ticks DEFAULT VALUES")  # an idle cluster commits in two phases
            return client.run("COMMIT")

        with cluster.stopped_at(nodes[place], failpoint, commit) as outcome:
            nodes[victim].kill()
            if victim == COORDINATOR and is_alone:  # its successor reads while the commit is delayed
                cluster.rows("SELECT sum(v) FROM t")
        error = wire.error_of(outcome.result())
        expect(error in ("08007", None if commits[victim] else "40001"), f"{failpoint}: {error}")
        expect_equal((failpoint, cluster.value("SELECT sum(v) FROM t")), (failpoint, str(commits[victim] * len(written))))
        if error != "08007":  # which may end the connection
            expect_equal(client.value("SELECT 1"), "1")
    cluster.rows("SELECT FROM t FOR UPDATE NOWAIT")  # nothing stays locked while the node is down
    nodes[victim].start().ready()
    cluster.settle(lag=50)


def commits_are_atomic(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        with cluster.leader().connect() as client:
            client.rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 3); CREATE TABLE ticks ()")
            keys = keys_by_leader(client, "t")
        for turn, step in enumerate(COMMIT_STEPS):
            for victim in victims(turn):
                crash_commit(cluster, keys, step, victim)


def moves_resume(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 2);"
                     "INSERT INTO t SELECT g, 0 FROM generate_series(1, 1000) g")
        shards, wanted = 2, [1000, 0]
        for turn, failpoint in enumerate(MOVE_STEPS):
            for victim in victims(turn):
                cluster.await_shards()
                nodes, shards = cluster.roles(), 5 - shards
                with cluster.stopped_at(nodes[COORDINATOR], failpoint,
                                        lambda n=shards: cluster.rows(f"ALTER TABLE t SET (shards = {n})")):
                    if failpoint not in ("move-locked", "move-drained"):
                        wanted = [wanted[0] - 20, wanted[1] + 1]
                        cluster.rows(f"DELETE FROM t WHERE k > {wanted[0]}; UPDATE t SET v = {wanted[1]}")
                    nodes[victim].kill()
                nodes[victim].start().ready()
                cluster.await_shards(f"count(*) = {shards}")
                cluster.settle(lag=50)
                expect_equal(cluster.rows("SELECT count(*), v FROM t GROUP BY v"), [list(map(str, wanted))])


if __name__ == "__main__":
    wire.main([commits_are_atomic, moves_resume])
