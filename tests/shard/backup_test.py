#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backup and point-in-time restore of an encrypted, sharded cluster, while transfers span its sets.

    tests/shard/backup_test.py PROGRAM"""

import random
import signal
import subprocess
import threading

from sharded import BACKGROUND, STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

# Each transfer is logged in an unsharded table, so a cut that is not consistent breaks one of these.
STATE = ("SELECT count(*), sum(balance), sum(changes) - 2 * (SELECT count(*) FROM journal), "
         "(SELECT count(*) FROM marks) FROM bank")


def transfer(node, stop):
    chance = random.Random(1)
    with node.connect() as client:
        while not stop.is_set():
            client.rows("".join(f"UPDATE bank SET balance = balance + {amount}, changes = changes + 1 "
                                f"WHERE k = {chance.randrange(1, 101)};" for amount in (7, -7)) +
                        "INSERT INTO journal DEFAULT VALUES")


def test_restores_are_consistent(program):
    with ShardedCluster(program, size=0, flags=STEADY) as cluster:
        archive, key = cluster.directory / "archive", ("--encryption-key-file", cluster.secret("key"))

        def succeed(*arguments):
            result = cluster.run(*arguments)
            expect(result.returncode == 0, f"{arguments}: {result.stdout}{result.stderr}")
            return result.stdout

        def restore(marks, *flags, rewritten=0):
            node = cluster.new(*key, member=False)
            succeed("restore", "--from", archive, "--data", node.data, *key, *flags)
            succeed("check", node.data, *key)
            expect_equal(node.launch(*key).ready().rows(STATE), [["100", "0", "0", str(marks)]])
            expect_equal(node.rows(f"SELECT k, xmin, writer FROM marks WHERE k > {rewritten} AND NOT xmin = writer"), [])
            node.stop()
            return node

        def await_archive(moment):
            def is_reached():
                cluster.rows("CREATE TABLE IF NOT EXISTS ticks (); INSERT INTO ticks DEFAULT VALUES")
                return cluster.run("restore", "--from", archive, "--data", cluster.directory / moment, *key, "--at", moment).returncode == 0
            wait_for(is_reached, "the archive")

        leader, follower, _ = (cluster.add("--archive", archive, "--archive-timeout", "200ms", *key) for _ in range(3))
        cluster.settle()
        leader.rows("CREATE TABLE bank (k int PRIMARY KEY, balance int, changes int) WITH (shards = 6);"
                    "INSERT INTO bank SELECT g, 0, 0 FROM generate_series(1, 100) g; CREATE TABLE journal ();"
                    "CREATE TABLE marks (k int PRIMARY KEY, v int, writer xid DEFAULT pg_current_xact_id()::xid) "
                    "WITH (shard_key = 'v', shards = 2)")
        stop = threading.Event()
        worker = BACKGROUND.submit(transfer, leader, stop)
        try:
            succeed("backup", leader.url, "--to", archive)
            leader.rows("INSERT INTO marks VALUES (1, 1)")
            backup = succeed("backup", follower.url, "--to", archive).split()[1].rstrip(":")
            leader.rows("ALTER TABLE bank SET (replicas = 1)")  # to sets that no backup has
            cluster.await_shards()
            leader.rows("INSERT INTO marks VALUES (2, 2)")
            moment = leader.rows("SELECT pg_sleep(0.1); SELECT clock_timestamp()")[-1][0]
            leader.rows("SELECT pg_sleep(0.1); TRUNCATE marks; INSERT INTO marks VALUES (3, 3), (4, 4), (5, 5)")
            await_archive(leader.rows("SELECT clock_timestamp()")[0][0])
        finally:
            stop.set()
        worker.result()
        for node in cluster.nodes:
            node.kill()

        succeed("backup", "prune", archive, "--keep", "1")
        succeed("backup", "verify", archive)
        restore(1, "--backup", backup)
        restore(2, "--at", moment)
        commits = succeed("backup", "log", archive, *key).splitlines()
        truncation = max(at for at, line in enumerate(commits) if "drop" in line)
        restore(2, "--at", str(int(commits[truncation].split()[0]) - 1))
        cluster.nodes = [restore(3, "--attach")]
        cluster.flags += ("--archive", archive, "--archive-timeout", "200ms")
        cluster.nodes[0].start().ready()
        cluster.add(*key)
        cluster.await_shards("count(*) = 8 AND count(DISTINCT leader) = 2")
        expect_equal(cluster.rows(STATE), [["100", "0", "0", "3"]])
        with cluster.leader().connect() as client:
            expect_error(client, "INSERT INTO marks VALUES (3, 9)", "23505")
        cluster.leader().rows("INSERT INTO marks VALUES (6, 6)")
        await_archive(cluster.value("SELECT clock_timestamp()"))
        restore(4, rewritten=5)  # although nobody has taken a backup of the new cluster
        succeed("backup", "verify", archive)
        next(archive.glob("set-*/data/*")).unlink()
        expect_equal(cluster.run("backup", "verify", archive).returncode, 1)


def test_the_number_before_a_drop_keeps_all_writes_to_shards(program):
    """`backup log` does not list those writes, so the line before the DROP would lose the last of them."""
    with ShardedCluster(program, size=0) as cluster:
        archive, restored = cluster.directory / "archive", cluster.directory / "restored"
        node = cluster.add("--archive", archive)
        node.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 2); CREATE TABLE victim AS SELECT 1")
        expect_equal(cluster.run("backup", node.url, "--to", archive).returncode, 0)
        with node.connect() as client:
            for k in range(50):
                client.rows(f"INSERT INTO t VALUES ({k})")
            client.rows("DROP TABLE victim")

        def is_restored():
            drops = [int(line.split()[0]) for line in cluster.run("backup", "log", archive).stdout.splitlines() if "drop" in line]
            return drops and cluster.run("restore", "--from", archive, "--data", restored, "--at", str(drops[-1] - 1)).returncode == 0

        wait_for(is_restored, "the archive")
        expect_equal(cluster.run("shell", restored, "-Atc", "SELECT count(*) FROM t, victim").stdout, "50\n")


def test_a_new_cluster_restores_the_sets(program):
    """To a time at which one transfer is prepared, with fewer nodes, and then again from the new cluster's archive."""
    with ShardedCluster(program, size=0, flags=STEADY) as cluster:
        archive, key = cluster.directory / "archive", ("--encryption-key-file", cluster.secret("key"))
        cluster.flags += ("--archive", archive, "--archive-timeout", "200ms", *key)

        def restores(node, *flags):
            return cluster.run("restore", "--from", archive, "--data", node.data, *key, *flags).returncode == 0

        def prune(*flags):
            return cluster.run("backup", "prune", archive, "--keep", "1", *flags)

        def mark_time(node):
            """The number of a new commit."""
            node.rows("CREATE TABLE IF NOT EXISTS ticks (); INSERT INTO ticks DEFAULT VALUES")
            wait_for(lambda: node.rows("SELECT lag_seconds = 0 FROM dbaspot.archive") == [["t"]], "the archive")
            return cluster.run("backup", "log", archive, *key).stdout.splitlines()[-1].split()[0]

        leader, _, _ = (cluster.add() for _ in range(3))
        cluster.settle()
        leader.rows("CREATE TABLE bank (k int PRIMARY KEY, balance int, changes int, u int UNIQUE) WITH (shards = 6, replicas = 1);"
                    "INSERT INTO bank SELECT g, 0, 0, -g FROM generate_series(1, 100) g; CREATE TABLE journal (); CREATE TABLE marks ()")
        cluster.await_shards()
        expect_equal(cluster.run("backup", leader.url, "--to", archive).returncode, 0)
        move = "UPDATE bank SET balance = balance + k % 2 * 2 - 1, changes = changes + 1; INSERT INTO journal SELECT FROM generate_series(1, 50)"
        leader.rows(move)
        leader.rows("CREATE TABLE held (k int) WITH (shards = 3, replicas = 1)")
        leader.rows("BEGIN; INSERT INTO held SELECT generate_series(1, 30); PREPARE TRANSACTION 'held'")
        with cluster.stopped_at(leader, "all-prepared", lambda: leader.rows(move)) as prepared:
            leader.rows("INSERT INTO marks DEFAULT VALUES")
            moment = mark_time(leader)
        prepared.result()
        leader.rows("DROP TABLE bank")
        first = cluster.new(member=False)
        wait_for(lambda: restores(first, "--at", moment, "--keep-shards", "--nodes", "2"), "the sets' archives")
        cluster.stop()
        expect("still needs" in prune().stderr, "pruned under a restore")
        expect_equal(prune("--force", "--dry-run").returncode, 0)
        single = cluster.new(member=False)
        result = cluster.run("restore", "--from", archive, "--data", single.data, *key, "--at", moment)
        expect(result.returncode == 1 and '"held" has used sharded tables, and cannot be restored' in result.stderr, result.stderr)
        result = cluster.run("restore", "--from", archive, "--data", single.data, *key, "--at", moment, "--roll-back-prepared")
        expect('"held" has used sharded tables, and is rolled back' in result.stderr, result.stderr)
        expect_equal(single.launch(*key).ready().rows("SELECT gid FROM pg_prepared_xacts UNION ALL SELECT k::text FROM held"), [])
        single.stop()

        cluster.nodes, old_sets = [first], len(list(archive.glob("set-*")))
        first.start().ready()
        wait_for(lambda: any("waits for 2 data nodes" in message for _, message in first.problems()), "the report")
        expect(not list(first.data.glob("sets/*")), "a set was restored too early")
        expect("still needs" in prune().stderr, "pruned before the sets were restored")
        second = cluster.add()
        cluster.await_shards("count(DISTINCT leader) = 2")
        cluster.await_health()
        state = f"{STATE} UNION ALL SELECT sum(changes), 0, 0, 0 FROM bank WHERE u < 0"
        expect_equal(cluster.rows(state), [["100", "0", "0", "1"], ["100", "0", "0", "0"]])
        wait_for(lambda: prune("--dry-run").returncode == 0, "the release of the backup")
        second.rows("COMMIT PREPARED 'held'")
        expect("holds its original" in cluster.run("backup", second.url, "--to", archive).stderr, "a detached cluster was backed up")
        expect_equal(len(list(archive.glob("timelines/*"))), 1)
        expect_equal(len(list(archive.glob("set-*"))), old_sets)
        expect_equal(second.rows("SELECT dbaspot_attach()"), [["t"]])
        expect_equal(cluster.value("SELECT count(*) FROM held"), "30")
        second.rows(f"{move}; REINDEX TABLE bank")
        merged, moments = cluster.new(member=False), []
        wait_for(lambda: moments.append(mark_time(cluster.leader())) or restores(merged, "--at", moments[len(moments) // 2]),
                 "the new sets' first backups, and their logs")
        expect_equal(merged.launch(*key).ready().rows(state), [["100", "0", "0", "1"], ["200", "0", "0", "0"]])
        expect(restores(cluster.new(member=False), "--at", moments[len(moments) // 2], "--keep-shards"), "no restore to abandon")
        expect_equal(cluster.run("backup", "verify", archive).returncode, 0)
        expect_equal([prune(*flags).returncode for flags in ((), ("--force",), ())], [1, 0, 0])


def test_moved_replicas_leave_no_gap_in_the_archive(program):
    with ShardedCluster(program, size=0, flags=(*STEADY, "--replication-factor", "1")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive, "--archive-timeout", "1h")
        first, old = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 1, replicas = 1, regions = 'data')")
        expect_equal(cluster.run("backup", first.url, "--to", archive).returncode, 0)
        first.rows("INSERT INTO t VALUES (1)")
        cluster.add("--region", "data")
        first.admin("drain", old.id())
        drained = f"SELECT count(*) FROM dbaspot.sets WHERE has_shards AND {old.id()} = ANY (replicas)"
        wait_for(lambda: cluster.value(drained) == "0", "the move")
        first.rows("INSERT INTO t VALUES (2)")
        cluster.stop()  # which uploads the rest
        result = cluster.run("backup", "verify", archive)
        expect(result.returncode == 0 and not any("has a gap" in node.text() for node in cluster.nodes), str(result))


def test_a_stopped_cluster_has_archived_all_commits(program):
    """Each round ends with commits that only one group has."""
    with ShardedCluster(program, size=0, flags=STEADY) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive, "--archive-timeout", "1h")
        nodes = [cluster.add() for _ in range(3)]
        cluster.settle()
        nodes[0].rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 3); CREATE TABLE u (k int)")
        cluster.await_health()
        expect_equal(cluster.run("backup", nodes[0].url, "--to", archive).returncode, 0)
        for count, tables, is_at_once in ((1, "tu", True), (2, "ut", False)):
            for table in tables:
                nodes[0].rows(f"INSERT INTO {table} VALUES ({count})")
            if is_at_once:
                for node in nodes:
                    node.process.terminate()
                expect_equal([node.exit_code() for node in nodes], [0, 0, 0])
            else:
                cluster.stop()
            copy = cluster.directory / f"copy{count}"
            expect_equal(cluster.run("restore", "--from", archive, "--data", copy).returncode, 0)
            counts = cluster.run("shell", copy, "-Atc", "SELECT (SELECT count(*) FROM t), count(*) FROM u").stdout
            expect_equal(counts, f"{count}|{count}\n")
            if is_at_once:
                for node in nodes:
                    node.start()
                cluster.settle()
                cluster.await_health()


def test_a_backup_outlasts_a_change_of_leaders(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        home = cluster.leader()
        home.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 3);"
                  "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 6000) g")
        cluster.await_health()
        drained = cluster.leader_of(f"dbaspot.sets WHERE leader <> {home.id()} ORDER BY id DESC").id()  # copied late
        backups, copy = cluster.directory / "backups", cluster.directory / "copy"
        with subprocess.Popen([program, "backup", home.url, "--to", backups, "--max-rate", "150kB"],
                              stderr=subprocess.PIPE, text=True) as backup:
            wait_for(lambda: any(backups.glob("set-*")), "the start of the copy")
            backup.send_signal(signal.SIGSTOP)
            try:
                home.admin("drain", drained)
                cluster.await_shards(f"bool_and(leader <> {drained})")
            finally:
                backup.send_signal(signal.SIGCONT)
            said = backup.communicate()[1]
        expect(backup.returncode == 0 and "starting again" in said, said)
        expect_equal(cluster.run("restore", "--from", backups, "--data", copy).returncode, 0)
        expect_equal(cluster.run("shell", copy, "-Atc", "SELECT count(*) FROM t").stdout, "6000\n")


if __name__ == "__main__":
    wire.main()
