#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node is killed at each step of a commit and of a move. Without SOAK=1, the coordinator and a
participant take turns; with it, each is killed at every step.

    tests/shard/crash_test.py PROGRAM [TEST...]"""

import json
import os
import shutil
import time

from sharded import BACKGROUND, MOVE_STEPS, STEADY, ShardedCluster, begin_locally, expect, expect_equal, keys_by_leader, wait_for, wire

COORDINATOR, PARTICIPANT, FOLLOWER = 0, 1, 2
ANCHOR = 0
FLAGS = ("--cluster-election-timeout", "2s")
# The step, where it happens, and whether the transaction commits if the coordinator or the participant dies there.
COMMIT_STEPS = (("prepare-received", PARTICIPANT, (False, False)),
                ("prepare-logged", PARTICIPANT, (False, False)),
                ("all-prepared", COORDINATOR, (False, True)),
                ("decision-logged", COORDINATOR, (True, True)),
                ("decision-installed", PARTICIPANT, (True, True)),
                ("commit-logged", PARTICIPANT, (True, True)),
                ("commit-received", PARTICIPANT, (False, False)))
# When a follower coordinates: the step, where it happens, who dies there, and whether the transaction commits.
DELEGATED_STEPS = (("decision-logged", COORDINATOR, COORDINATOR, True), ("all-prepared", FOLLOWER, FOLLOWER, False),
                   ("decision-received", FOLLOWER, FOLLOWER, True), ("all-prepared", FOLLOWER, COORDINATOR, False),
                   ("decision-logged", COORDINATOR, FOLLOWER, True), ("decision-received", FOLLOWER, PARTICIPANT, True),
                   ("prepare-logged", PARTICIPANT, PARTICIPANT, False), ("prepare-received", PARTICIPANT, FOLLOWER, False))
# The same with an anchor. Without a victim, the commit is delayed until the anchor's window has passed.
ANCHORED_STEPS = (("commit-logged", ANCHOR, ANCHOR, True), ("all-prepared", FOLLOWER, FOLLOWER, False),
                  ("commit-received", ANCHOR, None, True), ("commit-received", ANCHOR, ANCHOR, False),
                  ("decision-received", FOLLOWER, FOLLOWER, True), ("decision-received", FOLLOWER, ANCHOR, True),
                  ("commit-logged", ANCHOR, FOLLOWER, True), ("commit-logged", ANCHOR, PARTICIPANT, True),
                  ("all-prepared", FOLLOWER, ANCHOR, False), ("prepare-logged", PARTICIPANT, PARTICIPANT, False))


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
    with nodes[FOLLOWER].connect(options="-c dbaspot.coordinate_locally=off") as client, nodes[COORDINATOR].connect() as other:
        client.rows(f"BEGIN; {text}" + ("" if is_alone else "; INSERT INTO ticks DEFAULT VALUES"))  # no anchor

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


def crash_delegated_commit(cluster, step, is_anchored):
    failpoint, place, victim, commits = step
    cluster.await_shards()
    nodes = cluster.roles()
    if is_anchored:
        anchor = cluster.leader_of("dbaspot.shards WHERE table_name = 't' ORDER BY set_id")
        nodes.sort(key=lambda node: node is not anchor)
    cluster.rows("UPDATE t SET v = 0")
    with nodes[FOLLOWER].connect() as client:
        begin_locally(nodes[FOLLOWER], client, "t")
        client.rows("UPDATE t SET v = 1" + ("" if is_anchored else "; INSERT INTO other_policy DEFAULT VALUES"))
        with cluster.stopped_at(nodes[place], failpoint, lambda: client.run("COMMIT")) as outcome:
            if victim is None:
                time.sleep(0.3)
                expect_equal(cluster.value("SELECT sum(v) FROM t"), "0")
            else:
                nodes[victim].kill()
        if victim != FOLLOWER:
            error = wire.error_of(outcome.result())
            expect(error in ("08007", None if commits else "40001"), f"{step}: {error}")
    cluster.rows("BEGIN; LOCK t; SELECT FROM t FOR UPDATE; COMMIT")  # a dead coordinator blocks nothing
    expect_equal((step, cluster.value("SELECT sum(v) FROM t")), (step, str(commits * 40)))
    if victim is not None:
        nodes[victim].start().ready()
    cluster.settle(lag=50)


def test_commits_are_atomic(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        with cluster.leader().connect() as client:
            client.rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shards = 3); CREATE TABLE ticks ()")
            keys = keys_by_leader(client, "t")
        for turn, step in enumerate(COMMIT_STEPS):
            for victim in victims(turn):
                crash_commit(cluster, keys, step, victim)
        with cluster.without_logs():
            for step in ANCHORED_STEPS[:None if os.environ.get("SOAK") else 3]:
                crash_delegated_commit(cluster, step, True)
            cluster.rows("CREATE TABLE other_policy () WITH (replicas = 5)")
            for step in DELEGATED_STEPS[:None if os.environ.get("SOAK") else 1]:
                crash_delegated_commit(cluster, step, False)


def test_a_lone_commit_outlasts_a_transfer(program):
    """The leader, a follower and a follower's twin each have a statement between the phases of its commit."""
    with ShardedCluster(program, flags=STEADY) as cluster:
        cluster.leader().rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 3)")
        cluster.await_shards()
        cluster.await_health()
        leader, successor, third = cluster.roles()
        with leader.connect() as own, third.connect() as local, third.connect(options="-c dbaspot.coordinate_locally=off") as relayed:
            begin_locally(third, local, "t")
            local.rows("COMMIT")
            clients = (own, local, relayed)

            def insert():
                for at, client in enumerate(clients):
                    client.send(wire.query(f"INSERT INTO t VALUES {', '.join(f'({30 * at + k})' for k in range(30))}"))
                return [wire.error_of(client.until_ready()) for client in clients]

            with cluster.stopped_at(cluster.nodes, "all-prepared", insert) as errors:
                wait_for(lambda: sum(node.text().count("at failpoint all-prepared") for node in cluster.nodes) >= len(clients), "the commits")
                successor.admin("transfer-leader", successor.id())
            expect_equal(errors.result(), [None] * len(clients))
        expect_equal(cluster.value("SELECT count(*) FROM t"), "90")


def test_a_lock_shows_the_commit_that_released_it(program):
    """The set has released the locks, but the commit's coordinator has not heard of it yet."""
    with ShardedCluster(program, size=1, flags=("--replication-factor", "1")) as cluster:
        node = cluster.leader()
        for table in ("gate", "counter"):
            node.rows(f"CREATE TABLE {table} (k int PRIMARY KEY, v int) WITH (shards = 1); INSERT INTO {table} VALUES (1, 0)")
        cluster.await_shards()
        for number, lock in enumerate(("SELECT FROM gate FOR SHARE", "BEGIN; SELECT FROM gate FOR UPDATE", "BEGIN; DELETE FROM gate"), 1):
            with node.connect() as holder, node.connect() as successor:
                holder.rows(f"BEGIN; SELECT FROM gate FOR UPDATE; UPDATE counter SET v = {number}")
                node.rows(f"COMMENT ON SCHEMA public IS '{number}'")  # an idle cluster commits in two phases
                with cluster.stopped_at(node, "commit-logged", lambda holder=holder: holder.rows("COMMIT")) as outcome:
                    successor.rows(lock)
                    expect_equal((lock, successor.value("SELECT max(v) FROM counter")), (lock, str(number)))
                outcome.result()


def test_writers_do_not_pass_a_commit_whose_decision_was_lost(program):
    """None of these commits has a row lock in the set that would make the next writer wait."""
    with ShardedCluster(program, size=1, flags=("--replication-factor", "1")) as cluster:
        node = cluster.leader()
        lost, switched = node.disk / "decisions-lost", node.disk / "move-switched"
        node.rows("CREATE TABLE home (k int)")

        def create(name):
            node.rows(f"CREATE TABLE {name} (k int PRIMARY KEY, v int) WITH (shards = 1); INSERT INTO {name} VALUES (1, 0), (2, 0)")
            cluster.await_shards()

        def write(text):
            """Reads would ask for the decision, so there are none before it."""
            with node.connect() as client:
                error = wire.error_of(client.run(text))
            lost.unlink()
            switched.unlink(missing_ok=True)
            return error

        def move(name):
            """Its switch copies the rows that were written last."""
            seen = node.text().count("failpoint move-switched")
            with cluster.stopped_at(node, "move-caught-up", lambda: node.rows(f"ALTER TABLE {name} SET (shards = 2)")):
                node.rows(f"UPDATE {name} SET v = 10; INSERT INTO {name} VALUES (20000, 10)")
                switched.touch()
                lost.touch()
            wait_for(lambda: node.text().count("failpoint move-switched") > seen, "the switch")

        many = "SELECT k, 0 FROM generate_series(10, 40000) k WHERE k <> 20000; INSERT INTO home VALUES (1)"
        for name, text, error, count, total in (("updated", "UPDATE updated SET v = v + 1 WHERE k = 1", None, 3, 31),
                                                ("repeated", "INSERT INTO repeated VALUES (20000, 0)", "23505", 3, 30),
                                                ("loaded", f"INSERT INTO loaded {many}", None, 39993, 30)):
            create(name)
            move(name)
            expect_equal((write(text), node.rows(f"SELECT count(*), sum(v) FROM {name}")), (error, [[str(count), str(total)]]))

        create("parent")
        node.rows("CREATE TABLE child (k int REFERENCES parent) WITH (shards = 1)")
        for first, second in (("INSERT INTO parent VALUES (3, 0)", "INSERT INTO child VALUES (3)"),
                              ("ALTER TABLE parent ADD COLUMN w int", f"INSERT INTO parent {many}")):
            lost.touch()
            node.rows(f"{first}; INSERT INTO home VALUES (1)")  # the home group makes it commit in two phases
            expect_equal((second, write(second)), (second, None))


def test_a_large_commit_is_sent_ahead(program):
    """Between its prepare and its commit, others commit, take its place in the stream, or lose their leader."""
    insert = "INSERT INTO t SELECT g, repeat(md5(g::text), 100) FROM generate_series({0} + 1, {0} + {1}) g"
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        home = cluster.add()
        for _ in range(3):
            cluster.add("--region", "data")
        cluster.settle(voters=1)
        home.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 1, regions = 'data')")
        home.rows("CREATE TABLE unsharded (k int)")
        total = 0

        def overtake(others, loses_leader):
            """False if the small commit has missed its window on a busy machine. It then prepares, and stops at the failpoint too."""
            nonlocal total
            first, total = total, total + 1500 + others
            cluster.await_health()
            with cluster.stopped_at(home, "all-prepared", lambda: home.rows(insert.format(first, 1500))) as large:
                home.rows("INSERT INTO unsharded VALUES (1)")  # after a pause in the home group's log, a commit has two phases
                stops = home.text().count("waiting at failpoint")
                small = BACKGROUND.submit(home.rows, insert.format(first + 1500, others))
                wait_for(lambda: small.done() or home.text().count("waiting at failpoint") > stops, "the small commit")
                has_passed = small.done()
                if has_passed:
                    expect_equal(home.rows(f"SELECT count(*) FROM t WHERE k > {first}"), [[str(others)]])
                if has_passed and loses_leader:
                    cluster.restart(cluster.leader_of("dbaspot.shards"))
            large.result()
            small.result()
            return has_passed

        for case in ((1, False), (200, False), (1, True)):
            expect(any(overtake(*case) for _ in range(4)), "the small commit always had two phases")
        cluster.await_health()
        cluster.leader_of("dbaspot.shards").kill()
        expect_equal(cluster.value("SELECT count(*) FROM t WHERE v = repeat(md5(k::text), 100)"), str(total))


def test_moves_resume(program):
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


def test_one_survivor_is_recovered(program):
    """With transactions that have committed, but that their sets have only prepared."""
    with ShardedCluster(program, flags=FLAGS) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v int UNIQUE) WITH (shards = 3)")
        cluster.await_shards()
        leader.rows("INSERT INTO t SELECT g, g FROM generate_series(1, 100) g")
        leader.rows("CREATE TABLE ticks (); CREATE TABLE u (v int) WITH (shards = 3)")
        anchored, at_home = leader.connect(), leader.connect()
        anchored.rows("BEGIN; UPDATE t SET v = -v")
        at_home.rows("BEGIN; INSERT INTO ticks DEFAULT VALUES; INSERT INTO u SELECT generate_series(1, 100)")
        with cluster.stopped_at(leader, "decision-logged", lambda: at_home.run("COMMIT")), \
                cluster.stopped_at(leader, "decision-received", lambda: anchored.run("COMMIT")):
            for node in cluster.nodes:
                node.kill()
        cluster.gather_newest_replicas(leader)
        result = cluster.run("cluster", "recover", "--data", leader.data, "--force")
        expect(result.returncode == 0, result.stderr)
        cluster.expect_equal([leader])
        leader.start(join=False).ready()
        wait_for(lambda: leader.local("SELECT count(*) FROM dbaspot.shards") == [["6"]], "new shards")
        expect_equal(cluster.value("SELECT sum(v) FROM t"), "-5050")
        expect_equal(cluster.value("SELECT sum(v) FROM u"), "5050")


def test_recovery_refuses_a_replica_from_before_a_split(program):
    with ShardedCluster(program, size=1, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        node, old, new = cluster.leader(), cluster.directory / "old", cluster.directory / "new"
        replica = node.data / "sets" / "1"
        node.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 1); INSERT INTO t SELECT generate_series(1, 100)")
        node.stop()
        shutil.copytree(replica, old)
        node.start().ready()
        cluster.await_health()
        node.rows("ALTER TABLE t SET (shards = 4); DELETE FROM t WHERE k > 90")
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.shards") == "4", "the split")
        node.stop()
        replica.rename(new)
        old.rename(replica)
        result = cluster.run("cluster", "recover", "--data", node.data, "--force")
        expect(result.returncode == 1 and "set 1 lacks a shard" in result.stderr, result.stderr)
        shutil.rmtree(replica)
        new.rename(replica)
        result = cluster.run("cluster", "recover", "--data", node.data, "--force")
        expect(result.returncode == 0, result.stderr)
        expect_equal(cluster.run("shell", node.data, "-Atc", "SELECT count(*) FROM t").stdout, "90\n")


def test_recovery_without_a_current_replica(program):
    """One set was repaired after its node was lost, and the node of its new replica is lost too."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        home, old = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        home.rows("CREATE TABLE t (k int PRIMARY KEY, v int UNIQUE) WITH (shard_key = 'k', regions = 'data', replicas = 1);"
                  "INSERT INTO t SELECT g, g FROM generate_series(1, 100) g; CREATE TABLE plain AS SELECT 7 AS v")
        old.kill()
        new = cluster.add("--region", "data")
        wait_for(lambda: cluster.run("cluster", "repair", home.url, "1", "--from", "nothing", "--force").returncode == 0, "the repair")
        for node in (home, new):
            node.kill()

        def recover(node, *flags):
            result = cluster.run("cluster", "recover", "--data", node.data, *flags)
            return result.returncode, result.stdout + result.stderr
        terms = [json.loads(recover(node, "--json")[1])["sets"][0]["term"] for node in (old, new)]
        expect(terms[0] < terms[1], f"the terms {terms}")
        for copied, reason in ((False, "has no replica"), (True, "is older than a repair")):
            if copied:
                shutil.copytree(old.data / "sets" / "1", home.data / "sets" / "1")
            code, said = recover(home, "--force")
            expect(code == 1 and reason in said and "--stale-sets 1" in said, said)
        shutil.rmtree(home.data / "sets" / "1")
        code, said = recover(home, "--force", "--stale-sets", ",".join(map(str, range(1, 9))))
        expect(code == 0 and "postgres.public.t" in said, said)
        expect_equal(cluster.run("shell", home.data, "-Atc", "SELECT v, (SELECT count(*) FROM t) FROM plain").stdout, "7|0\n")
        expect_equal(cluster.run("check", home.data).returncode, 0)


if __name__ == "__main__":
    wire.main()
