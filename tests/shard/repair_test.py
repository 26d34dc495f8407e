#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The life cycle of sets: retirement, the loss of a quorum, and repairs from each source.

    tests/shard/repair_test.py PROGRAM [TEST...]"""

import concurrent.futures
import json
import shutil
import time

from sharded import ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

FLAGS = ("--cluster-election-timeout", "2s", "--cluster-replace-after", "2s", "--archive-timeout", "100ms",
         "--autovacuum=off")
# The unique index is sharded by its own column, so its entries are in other sets than their rows.
TABLE = ("CREATE TABLE {0} (k int PRIMARY KEY, u int UNIQUE) WITH (shard_key = 'k', {1});"
         "INSERT INTO {0} SELECT g, -g FROM generate_series(1, 300) g")
SETS = "(SELECT * FROM dbaspot.sets WHERE NOT is_commit_log) sets"


def succeed(cluster, *arguments):
    result = cluster.run(*arguments)
    expect(result.returncode == 0, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def fail(cluster, text, *arguments):
    result = cluster.run(*arguments)
    expect(result.returncode == 1 and text in result.stderr, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stderr


def await_value(cluster, text, wanted):
    wait_for(lambda: cluster.value(text) == wanted, f"{wanted} from {text}", 90)


def catch_up_survivor(cluster, lost):
    """Kills one of two other replicas of `t`, after which a commit needs the survivor. The reported lag may be too old to tell."""
    lost.kill()
    cluster.rows("UPDATE t SET u = u")


def sets_on_disk(node):
    return sorted(path.name for path in (node.data / "sets").iterdir())


def restored_count(cluster, archive, table, *options):
    node = cluster.new(member=False)
    said = succeed(cluster, "restore", "--from", archive, "--data", node.data, *options)
    succeed(cluster, "check", node.data)  # which compares the indexes with the rows
    return int(succeed(cluster, "shell", node.data, "-Atc", f"SELECT count(*) FROM {table}")), said


def archived_segments(cluster, pattern):
    """Those of the archive, once every set's has all commits so far. An idle set's log advances only with the home group's."""
    now = cluster.value("SELECT clock_timestamp()")
    cluster.leader().rows(f"COMMENT ON SCHEMA public IS '{now}'")
    await_value(cluster, f"SELECT bool_and(coalesce(dbaspot_cluster_backup_reach(id, '') > '{now}', false)) FROM dbaspot.sets", "t")
    return {path for path in (cluster.directory / "archive").glob(pattern) if path.is_file()}


def test_an_erasure_ends_although_its_sets_have_been_replaced(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        cluster.rows(TABLE.format("old", "replicas = 1"))
        cluster.rows("VACUUM (ERASE)")
        erased_sets = cluster.rows(f"SELECT id FROM {SETS} ORDER BY id")
        cluster.rows("DROP TABLE old")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets", "0")
        cluster.rows(TABLE.format("new", "replicas = 1"))
        expect_equal(cluster.rows(f"SELECT id FROM {SETS} ORDER BY id"), erased_sets)
        _, late, _ = cluster.roles()
        late.kill()
        (late.data / "erased").unlink()  # as if it were still working on the request
        late.start().ready()
        await_value(cluster, "SELECT count(*) FROM dbaspot.erasure WHERE kind = 'node' AND erased", "3")
        expect_equal(cluster.value("SELECT count(*) FROM new"), "300")


def test_unwanted_sets_are_retired_and_their_ids_used_again(program):
    with ShardedCluster(program, size=0, flags=FLAGS) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        for flags in ((), (), (), ("--region", "far")):
            cluster.add(*flags)
        cluster.settle()
        first, *_, far = cluster.nodes
        first.rows(TABLE.format("kept", "shards = 4"))
        first.rows(TABLE.format("remote", "regions = 'far'"))
        cluster.await_logs(4)
        succeed(cluster, "backup", first.url, "--to", archive)
        before = first.rows("SELECT clock_timestamp()")[0][0]
        fail(cluster, "would lose their quorum", "cluster", "remove", first.url, far.id())
        first.rows("DROP TABLE remote")
        first.admin("drain", far.id())
        await_value(cluster, f"SELECT count(*) FROM dbaspot.sets WHERE has_shards AND {far.id()} = ANY (replicas)", "0")
        first.admin("remove", far.id())
        far.exit_code()
        cluster.nodes.remove(far)
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets", "6")  # the fourth of `kept` is one too many, and so is the fourth log
        cluster.await_health()
        for node in cluster.nodes:
            wait_for(lambda n=node: len(sets_on_disk(n)) == 6, "the deletion of the replicas")

        first.rows(TABLE.format("scratch", "replicas = 1"))
        expect_equal(cluster.value("SELECT max(id) FROM dbaspot.sets"), "9")
        expect_equal(first.rows("SELECT count(*) FROM kept JOIN scratch USING (k, u)"), [["300"]])
        time.sleep(5)  # for so long, the table's request for sets would replace a retired one
        with first.connect() as reader:  # whose snapshot keeps the other empty sets
            reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM pg_stat_activity, kept")
            first.rows("DROP TABLE scratch")
            cluster.nodes[2].kill()  # with the only replica of an empty set
            succeed(cluster, "backup", first.url, "--to", archive)
            await_value(cluster, f"SELECT count(*) FROM {SETS}", "5")
            cluster.nodes[2].start().ready()
            cluster.await_health()
            expect_equal(cluster.value(f"SELECT count(*) FROM {SETS}"), "5")  # it is not replaced
        await_value(cluster, f"SELECT count(*) FROM {SETS}", "3")
        wait_for(lambda: len(sets_on_disk(cluster.nodes[2])) == 6, "the deletion of the retired replica")
        expect_equal(restored_count(cluster, archive, "kept")[0], 300)
        expect_equal(restored_count(cluster, archive, "remote", "--at", before)[0], 300)


def test_a_set_is_repaired_from_its_survivor(program):
    """The home group's voters are in one region and stay up; the set's replicas are in another."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1", "--cluster-timeout", "5s")) as cluster:
        first = cluster.add()
        data = [cluster.add("--region", "data") for _ in range(3)]
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data'") + "; CREATE TABLE plain (k int)")
        cluster.await_shards()
        cluster.await_logs()
        fail(cluster, "has a quorum", "cluster", "repair", first.url, "1", "--force")
        survivor, *lost = data
        ids = [node.id() for node in lost]
        catch_up_survivor(cluster, lost[0])
        # The survivor has prepared a transaction that commits without it.
        with cluster.stopped_at(first, "decision-logged", lambda: first.connect().run(
                "INSERT INTO t SELECT g, -g FROM generate_series(301, 400) g; INSERT INTO plain VALUES (1)")):
            lost[1].kill()
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE state = 'unavailable' AND survivor > 0", "6")
        fail(cluster, "cluster repair", "cluster", "remove", first.url, ids[0])
        said = succeed(cluster, "cluster", "repair", first.url)
        expect("postgres.public.t" in said and "t_u_key" in said and "Nothing was changed" in said, said)
        expect_equal(cluster.value(f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'"), "3")

        succeed(cluster, "cluster", "repair", first.url, "--force")
        expect_equal(cluster.rows("SELECT count(*), sum(k + u) FROM t"), [["400", "0"]])
        first.rows("INSERT INTO t SELECT g, -g FROM generate_series(401, 500) g; REINDEX TABLE t")
        for node in lost:  # a majority of the old incarnation
            node.start()
        for node in lost:
            node.ready().rows(f"INSERT INTO t VALUES ({1000 + lost.index(node)}, {lost.index(node)})")
        # With its one replica, a set counts as healthy until the director has given it the returned nodes.
        await_value(cluster, "SELECT bool_and(cardinality(healthy_replicas) = wanted_replicas) FROM dbaspot.sets", "t")
        cluster.await_health()
        survivor.kill()
        expect_equal(cluster.value("SELECT count(*) FROM t"), "502")
        expect_equal(cluster.value("SELECT count(*) FROM dbaspot.events WHERE kind = 'repair'"), "12")


def test_sets_without_a_replica_come_from_the_archive_or_are_given_up(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--cluster-timeout", "5s")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, second, third = (cluster.add() for _ in range(3))
        cluster.settle()
        for table in ("t", "doomed"):
            first.rows(TABLE.format(table, "replicas = 1"))
        succeed(cluster, "backup", first.url, "--to", archive)
        succeed(cluster, "backup", "prune", archive, "--keep", "1")  # the archive's own first backup
        first.rows("INSERT INTO t SELECT g, -g FROM generate_series(301, 400) g; CREATE TABLE plain (k int)")
        wait_for(lambda: restored_count(cluster, archive, "t")[0] == 400, "the archive")

        def lose(node):
            lost = cluster.value(f"SELECT id FROM {SETS} WHERE leader = {node.id()}")
            node.kill()
            shutil.rmtree(node.data)
            await_value(cluster, "SELECT count(*) FROM dbaspot.events WHERE message LIKE "
                        f"'the shards in set {lost} are unavailable%' AND kind = 'problem'", "1")
            return lost

        lost = lose(third)
        first.rows("DROP TABLE doomed")
        first.rows(TABLE.format("fresh", "replicas = 1") + "; INSERT INTO plain VALUES (1)")
        said = fail(cluster, "partial", "backup", first.url, "--to", archive)
        expect("postgres.public.t." in said and "fresh" not in said, said)
        succeed(cluster, "backup", first.url, "--to", archive, "--allow-partial")
        expect_equal(succeed(cluster, "backup", "list", archive).count("partial"), 2)
        outage = first.rows("SELECT clock_timestamp()")[0][0]
        expect("removed 0 backups" in succeed(cluster, "backup", "prune", archive, "--keep", "2"), "the only whole backup")
        count, said = restored_count(cluster, archive, "plain")
        expect(count == 0 and f"--stale-sets {lost}" in said, said)
        count, said = restored_count(cluster, archive, "t, plain", "--stale-sets", lost)
        expect(count == 400 and "postgres.public.t" in said, said)
        said = succeed(cluster, "cluster", "repair", first.url, "--backup", first.disk / "nowhere")
        expect("The log archive restores these shards to 2" in said and "The backup has no copy" in said, said)
        fail(cluster, "has no backup of set", "cluster", "repair", first.url, "--force", "--backup", first.disk / "nowhere")
        fail(cluster, "has no backup of set", "cluster", "repair", first.url, "--force", "--from", "backup", "--backup", first.disk / "nowhere")
        succeed(cluster, "cluster", "repair", first.url, "--force")
        expect_equal(cluster.rows("SELECT count(*), sum(k + u) FROM t"), [["400", "0"]])
        third.start().ready()
        cluster.await_health()
        cluster.await_shards()
        expect_equal(restored_count(cluster, archive, "t, plain", "--at", outage, "--stale-sets", lost)[0], 400)

        kept = int(cluster.value(f"SELECT sum(rows) FROM dbaspot.shards WHERE table_name = 't' AND leader <> {second.id()}"))
        lose(second)
        succeed(cluster, "cluster", "repair", first.url, "--force", "--from", "nothing")
        expect(0 < kept < 400, f"{kept} rows were elsewhere")
        expect_equal(cluster.value("SELECT count(*) FROM t"), str(kept))
        first.rows("REINDEX TABLE t; INSERT INTO t SELECT g, -g FROM generate_series(1, 400) g ON CONFLICT (k) DO NOTHING")
        succeed(cluster, "backup", first.url, "--to", archive)
        expect_equal(restored_count(cluster, archive, "t")[0], 400)
        succeed(cluster, "backup", "verify", archive)


def test_a_repair_passes_over_empty_sets(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1", "--cluster-timeout", "5s")) as cluster:
        first = cluster.add()
        _, *lost = (cluster.add("--region", "data") for _ in range(3))
        cluster.settle(voters=1)
        first.rows("SELECT pg_create_logical_replication_slot('keeps_empty_sets', 'pgoutput')")
        first.rows(TABLE.format("t", "regions = 'data'") + ";" + TABLE.format("single", "regions = 'data', replicas = 1"))
        cluster.await_health()
        catch_up_survivor(cluster, lost[0])
        lost[1].kill()
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "5")
        fail(cluster, "no live node has a replica", "cluster", "repair", first.url, "--force", "--from", "replica")
        expect_equal(cluster.value(f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'"), "5")
        cluster.rows("DROP TABLE IF EXISTS single; SELECT")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE has_shards", "3")
        said = succeed(cluster, "cluster", "repair", first.url, "--force", "--from", "replica")
        expect("holds no shards and is left as it is" in said, said)
        expect_equal(cluster.rows("SELECT count(*), sum(k + u) FROM t"), [["300", "0"]])


def test_a_survivor_that_is_behind(program):
    """By default the archive is preferred to it. If it is used, indexes are not trusted until they are rebuilt."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1", "--cluster-replace-after", "1h")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first = cluster.add()
        survivor, *lost = (cluster.add("--region", "data") for _ in range(3))
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data'"))
        cluster.await_shards()
        older = cluster.directory / "older"
        for location in (older, archive):
            succeed(cluster, "backup", first.url, "--to", location)
        await_value(cluster, "SELECT max(lag) FROM dbaspot.sets", "0")
        survivor.stop()
        first.rows("UPDATE t SET u = k WHERE k <= 100; INSERT INTO t SELECT 1000 + g, -g FROM generate_series(1, 100) g")
        wait_for(lambda: restored_count(cluster, archive, "t")[0] == 400, "the archive")
        for node in lost:
            node.kill()
        survivor.start().ready()
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable' AND survivor > 0", "3")
        first.rows("SELECT dbaspot_cluster_repair(1, 'replica', ''), dbaspot_cluster_repair(2, 'newest', '')")
        first.rows(f"SELECT dbaspot_cluster_repair(3, 'newest', '{older}')")
        await_value(cluster, "SELECT count(*) FROM dbaspot.events WHERE message LIKE 'began to repair % from a backup'", "2")
        await_value(cluster, "SELECT count(*) > 0 FROM dbaspot.problems WHERE detail LIKE '%t_u_key%'", "t")

        rows = cluster.rows("SELECT k, u FROM t ORDER BY k")
        for u in range(-100, 101, 7):
            expect_equal(first.rows(f"SELECT k, u FROM t WHERE u = {u} ORDER BY k"), [row for row in rows if row[1] == str(u)])
        with first.connect() as client:
            expect_equal(wire.error_of(client.run("INSERT INTO t VALUES (5000, 5000)")), "57P03")
        first.rows("DELETE FROM t WHERE k IN (SELECT min(k) FROM t GROUP BY u HAVING count(*) > 1)")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE state = 'repairing'", "0")
        first.rows("INSERT INTO t VALUES (5000, 5000); REINDEX TABLE t")
        expect_equal(cluster.value("SELECT bool_and(indisvalid) FROM pg_index"), "t")


def test_a_backup_that_is_older_than_the_shards(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        first, data = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        for table in ("still", "altered"):
            first.rows(TABLE.format(table, "regions = 'data', replicas = 1"))
        backups = cluster.directory / "backups"
        succeed(cluster, "backup", first.url, "--to", backups)
        first.rows("ALTER TABLE altered ALTER u TYPE numeric; CREATE ROLE app LOGIN; DELETE FROM still WHERE k = 7")
        first.rows("VACUUM (ERASE)")
        data.kill()
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        fail(cluster, "pg_monitor", "cluster", "repair", first.url.replace("postgres@", "app@"))
        fail(cluster, "no surviving replica", "cluster", "repair", first.url, "--force")
        fail(cluster, "no live node has a replica", "cluster", "repair", first.url, "--force", "--from", "replica")
        expect_equal(cluster.value("SELECT bool_and(indisvalid) FROM pg_index"), "t")
        fail(cluster, "waits for a live node", "cluster", "repair", first.url, "--backup", backups, "--force")
        cluster.add("--region", "data")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE state IN ('repairing', 'unavailable')", "0")
        expect_equal(cluster.rows("SELECT split_part(message, ',', 1) FROM dbaspot.events WHERE message LIKE '% lacks its rows%'"),
                     [["set 1 lacks its rows of postgres.public.altered"]])
        expect_equal(cluster.value("SELECT count(*) FROM still"), "300")
        returned = "SELECT name, erased FROM dbaspot.erasure WHERE kind = 'set'"
        expect_equal(cluster.rows(returned), [["1", "f"]])
        first.rows("DELETE FROM still WHERE k = 7")
        with first.connect(lock_timeout="100ms") as client:  # the lost node does not answer
            client.rows("VACUUM (ERASE)")
        expect_equal(cluster.rows(returned), [])


def test_a_commit_in_doubt_leaves_a_partial_backup(program):
    """The anchor loses its quorum while the other sets are prepared."""
    flags = ("--cluster-election-timeout", "2s", "--cluster-timeout", "4s", "--autovacuum=off", "--replication-factor", "1")
    with ShardedCluster(program, size=0, flags=flags) as cluster:
        home, backups = cluster.add("--node-role", "coordinator"), cluster.directory / "backups"
        for _ in range(4):
            cluster.add()
        cluster.settle(voters=1)
        cluster.rows("CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int) WITH (shards = 4); CREATE TABLE IF NOT EXISTS plain AS SELECT 7")
        cluster.await_shards("count(DISTINCT set_id) = 4")
        cluster.rows("INSERT INTO t SELECT generate_series(1, 100), 0 ON CONFLICT DO NOTHING")
        cluster.await_logs(4)
        cluster.await_health()
        members = cluster.value("SELECT replicas FROM dbaspot.sets WHERE id = 1").strip("{}").split(",")
        anchor = cluster.leader_of("dbaspot.sets WHERE id = 1")
        other = next(node for node in cluster.nodes if node is not anchor and node.id() in members)
        kept = cluster.value(f"SELECT coalesce(sum(rows), 0) FROM dbaspot.shards WHERE NOT replicas @> '{{{anchor.id()},{other.id()}}}'")
        with cluster.without_logs(), home.connect() as client, cluster.stopped_at(anchor, "commit-received", lambda: client.run("UPDATE t SET v = 1")):
            anchor.kill()
            other.kill()
        said = succeed(cluster, "backup", home.url, "--to", backups, "--allow-partial")
        expect("--stale-sets 1,2,3,4" in said, said)
        expect_equal(restored_count(cluster, backups, "t WHERE v = 0", "--stale-sets", "1,2,3,4")[0], int(kept))


def test_an_archive_with_a_gap(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, data = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data', replicas = 1"))
        succeed(cluster, "backup", first.url, "--to", archive)

        def insert_and_list_segments(k):
            first.rows(f"INSERT INTO t VALUES ({k}, -{k})")
            return archived_segments(cluster, "set-*/log/**/*")
        kept = insert_and_list_segments(301)
        lost = insert_and_list_segments(302) - kept
        insert_and_list_segments(303)
        data.kill()
        for path in lost:
            path.unlink(missing_ok=True)
        expect_equal([gap["to"] for gap in json.loads(cluster.run("backup", "list", archive, "--json").stdout)["set_gaps"]], ["infinity"])
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        succeed(cluster, "cluster", "repair", first.url, "--force")
        expect_equal(cluster.rows("SELECT count(*), max(k) FROM t"), [["301", "301"]])


def test_a_repair_from_a_backup_that_is_ahead_of_the_archive(program):
    """The backup ends after the set's last commit, and the repaired set's log must begin there."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, data = cluster.add(), cluster.add("--region", "data", "--archive-timeout", "1h")
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data', replicas = 1"))
        succeed(cluster, "backup", first.url, "--to", archive)
        first.rows("INSERT INTO t VALUES (301, -301)")
        with concurrent.futures.ThreadPoolExecutor() as pool, first.connect() as client:
            client.rows("CREATE TABLE at_home (k int)")
            backup = pool.submit(succeed, cluster, "backup", first.url, "--to", archive)
            while not backup.done():
                client.rows("INSERT INTO at_home VALUES (1)")
            backup.result()
        data.kill()
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        succeed(cluster, "cluster", "repair", first.url, "--force")
        cluster.rows("INSERT INTO t VALUES (302, -302)")
        archived_segments(cluster, "set-*/log/**/*")
        succeed(cluster, "backup", "verify", archive)
        expect_equal(restored_count(cluster, archive, "t")[0], 302)


def test_an_archive_without_its_last_segment(program):
    """The archive's head still names it."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, data = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data', replicas = 1"))
        succeed(cluster, "backup", first.url, "--to", archive)
        archived_segments(cluster, "set-*/log/*")
        data.stop()
        reach = cluster.value("SELECT dbaspot_cluster_backup_reach(1, '')")
        max(archive.glob("set-*/log/*")).unlink()
        expect_equal(cluster.value(f"SELECT dbaspot_cluster_backup_reach(1, '') < '{reach}'"), "t")


def test_an_archive_that_has_older_shard_maps_than_shards(program):
    """The home group's log ends before a move, and the set's after it. The moved shards are kept."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, _ = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data', replicas = 1"))
        succeed(cluster, "backup", first.url, "--to", archive)

        kept = archived_segments(cluster, "log/**/*")
        younger = cluster.add("--region", "data")
        await_value(cluster, "SELECT count(DISTINCT leader) FROM dbaspot.shards WHERE rows > 0", "2")
        cluster.await_shards()
        first.rows("INSERT INTO t SELECT g, -g FROM generate_series(301, 400) g")
        kept |= archived_segments(cluster, "set-*/log/**/*")
        first.rows("ALTER TABLE t ADD note text")
        lost = archived_segments(cluster, "**/log/**/*") - kept
        younger.kill()
        for path in lost:
            path.unlink(missing_ok=True)
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        succeed(cluster, "cluster", "repair", first.url, "--force")
        expect_equal(cluster.rows("SELECT count(*), sum(k + u) FROM t"), [["400", "0"]])


def test_shards_that_came_after_the_backup(program):
    """Their rows were in the home group, in other shards of the set, or in other sets. Some sets are younger than the backup."""
    flags = (*FLAGS, "--replication-factor", "1", "--cluster-replace-after", "1h", "--auto-shard-size", "1MB")
    with ShardedCluster(program, size=0, flags=flags) as cluster:
        first, older = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        for table in ("moved", "widened", "emptied"):
            first.rows(TABLE.format(table, "regions = 'data', replicas = 1"))
        first.rows("CREATE TABLE grown (k int PRIMARY KEY, u int UNIQUE, note text); INSERT INTO grown SELECT * FROM moved")
        backups = cluster.directory / "backups"
        succeed(cluster, "backup", first.url, "--to", backups)
        stranger, copy = cluster.new(member=False), cluster.new(member=False)
        others = {"another database": stranger, "has no backup of set": copy}
        succeed(cluster, "restore", "--from", backups, "--data", copy.data)
        for other in others.values():
            succeed(cluster, "backup", other.launch().ready().url, "--to", other.disk / "backups")
            other.stop()
        first.rows("INSERT INTO grown SELECT g, -g, (SELECT string_agg(md5(g || '-' || h), '') FROM generate_series(1, 30) h) "
                   "FROM generate_series(1001, 4000) g")
        first.rows("ALTER TABLE widened ADD note text DEFAULT 'x'; TRUNCATE emptied")
        younger = cluster.add("--region", "data")
        await_value(cluster, "SELECT count(DISTINCT (table_name, leader)) FROM dbaspot.shards WHERE rows > 0 "
                    "AND table_name IN ('moved', 'grown', 'widened')", "7")
        cluster.await_shards()
        lost = cluster.value(f"SELECT count(*) FROM {SETS}")
        for node in (older, younger):
            node.kill()
            cluster.nodes.remove(node)
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", lost)
        for reason, other in others.items():
            fail(cluster, reason, "cluster", "repair", first.url, "--backup", other.disk / "backups", "--force")
        succeed(cluster, "cluster", "repair", first.url, "--from", "backup", "--backup", backups, "--force")
        for table in ("moved", "grown", "widened"):
            expect_equal(first.rows(f"SELECT count(*), sum(k + u), (SELECT k FROM {table} WHERE u = -7) FROM {table} WHERE k <= 300"),
                         [["300", "0", "7"]])
        expect_equal(first.rows("SELECT min(note), (SELECT count(*) FROM emptied) FROM widened"), [["x", "0"]])
        first.rows("INSERT INTO moved VALUES (301, -301)")
        succeed(cluster, "backup", first.url, "--to", backups)
        expect_equal(restored_count(cluster, backups, "moved")[0], 301)


def test_rows_that_are_older_than_their_constraints(program):
    """Each is a table, a constraint that is added after the backup, and the rows that violate it."""
    cases = (("a", "ALTER TABLE a ALTER v SET NOT NULL", "v IS NULL"),
             ("b", "ALTER TABLE b ADD CHECK (v < 50)", "v >= 50"),
             ("c", "ALTER TABLE whole ATTACH PARTITION c FOR VALUES FROM (0) TO (50)", "k >= 50"),
             ("d", "ALTER TABLE d ADD EXCLUDE (v WITH =)", "k > 100"),
             ("e", "ALTER DOMAIN small ADD CONSTRAINT e CHECK (VALUE < 50)", "v >= 50"))
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        first, data = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows("CREATE TABLE whole (k int PRIMARY KEY, v int) PARTITION BY RANGE (k); CREATE DOMAIN small AS int")
        for table, _, _ in cases:
            first.rows(f"CREATE TABLE {table} (k int PRIMARY KEY, v {'small' if table == 'e' else 'int'}) "
                       "WITH (shard_key = 'k', regions = 'data', replicas = 1);"
                       f"INSERT INTO {table} SELECT g, nullif(g % 100, 0) FROM generate_series(1, 110) g")
        backups = cluster.directory / "backups"
        succeed(cluster, "backup", first.url, "--to", backups)
        for table, constraint, violation in cases:
            first.rows(f"DELETE FROM {table} WHERE {violation}")
            first.rows(constraint)
        data.kill()
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        first.rows(f"SELECT dbaspot_cluster_repair(1, 'backup', '{backups}')")
        for table, _, violation in cases:
            await_value(cluster, f"""SELECT count(*) FROM dbaspot.problems WHERE detail ~ '"{table}("|_v_excl)'""", "1")
            if table == "a":
                expect_equal(cluster.value("SELECT count(*) FROM a WHERE k NOT IN (SELECT v FROM a)"), "0")
            first.rows(f"DELETE FROM {table} WHERE {violation}")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE state IN ('repairing', 'unavailable')", "0")


def test_a_foreign_key_that_lost_commits_have_broken_is_not_valid(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        first, data, backups = cluster.add(), cluster.add("--region", "data"), cluster.directory / "backups"
        cluster.settle(voters=1)
        first.rows("CREATE TABLE parent (k int PRIMARY KEY) WITH (shard_key = 'k', regions = 'data', replicas = 1);"
                   "CREATE TABLE early (k int REFERENCES parent); CREATE TABLE late (k int REFERENCES parent);"
                   "INSERT INTO parent VALUES (1); INSERT INTO early VALUES (1)")
        succeed(cluster, "backup", first.url, "--to", backups)
        first.rows("INSERT INTO parent VALUES (2); INSERT INTO late VALUES (2)")
        data.kill()
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        succeed(cluster, "cluster", "repair", first.url, "--backup", backups, "--force")
        expect_equal(cluster.rows("SELECT conname, convalidated FROM pg_constraint WHERE contype = 'f' ORDER BY 1"),
                     [["early_k_fkey", "t"], ["late_k_fkey", "f"]])


def test_incremental_views_follow_the_rows_that_are_left(program):
    """One of them cannot be computed from the old rows, which holds the repair up."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1", "--cluster-timeout", "5s")) as cluster:
        backups = cluster.directory / "backups"
        first, data = cluster.add(), cluster.add("--region", "data")
        cluster.settle(voters=1)
        first.rows("CREATE TABLE t (k int PRIMARY KEY, v int) WITH (shard_key = 'k', regions = 'data', replicas = 1);"
                   "INSERT INTO t SELECT g, g % 2 FROM generate_series(1, 100) g")
        succeed(cluster, "backup", first.url, "--to", backups)
        first.rows("UPDATE t SET v = 2; CREATE MATERIALIZED VIEW counted WITH (incremental) AS SELECT v, count(*) FROM t GROUP BY v;"
                   "CREATE INDEX ON counted (v); CREATE MATERIALIZED VIEW divided WITH (incremental) AS SELECT sum(6 / v) FROM t")
        data.kill()
        cluster.add("--region", "data")
        await_value(cluster, f"SELECT count(*) FROM {SETS} WHERE state = 'unavailable'", "1")
        succeed(cluster, "backup", first.url, "--to", backups, "--allow-partial")
        restored = cluster.directory / "restored"
        said = succeed(cluster, "restore", "--from", backups, "--data", restored, "--stale-sets", "1")
        expect("run REFRESH MATERIALIZED VIEW on postgres.public.divided" in said, said)
        expect_equal(succeed(cluster, "shell", restored, "-Atc", "TABLE counted ORDER BY v").split(), ["0|50", "1|50"])
        first.rows(f"SELECT dbaspot_cluster_repair(1, 'backup', '{backups}')")
        with first.connect() as client:
            wait_for(lambda: not wire.error_of(client.run("TABLE counted")), "the refresh", 90)
            expect_equal(client.rows("TABLE counted ORDER BY v"), [["0", "50"], ["1", "50"]])
            client.rows("REINDEX TABLE divided")
            expect_error(client, "TABLE divided", "57P03")
            expect_error(client, "REFRESH MATERIALIZED VIEW CONCURRENTLY divided", "57P03")
        first.rows("DELETE FROM t WHERE v = 0")
        await_value(cluster, "SELECT count(*) FROM dbaspot.sets WHERE state IN ('repairing', 'unavailable')", "0")
        expect_equal(cluster.rows("SELECT * FROM counted, divided"), [["1", "50", "300"]])


def test_a_restore_that_mixes_old_and_new_keys(program):
    """The rows exchange their unique values. One set comes from an older backup, so some values occur twice."""
    with ShardedCluster(program, size=3, flags=(*FLAGS, "--cluster-timeout", "5s")) as cluster:
        first, backups, restored = cluster.leader(), cluster.directory / "backups", cluster.directory / "restored"
        first.rows(TABLE.format("t", "replicas = 1, shards = 6"))
        cluster.await_shards()
        succeed(cluster, "backup", first.url, "--to", backups)
        first.rows("UPDATE t SET u = k; UPDATE t SET u = k - 301")
        lost = next(node for node in cluster.nodes if node is not first)
        stale = cluster.value(f"SELECT id FROM {SETS} WHERE leader = {lost.id()}")
        lost.kill()
        succeed(cluster, "backup", first.url, "--to", backups, "--allow-partial")
        said = succeed(cluster, "restore", "--from", backups, "--data", restored, "--stale-sets", stale)
        expect("run REINDEX (REPAIR) TABLE on postgres.public.t" in said, said)

        def shell(text):
            return succeed(cluster, "shell", restored, "-qAtc", text).split()

        lookups = "; ".join(f"SELECT k FROM t WHERE u = {-u}" for u in range(1, 301))
        expect_equal(sorted(map(int, shell(lookups))), list(range(1, 301)))
        fail(cluster, "has not been rebuilt", "shell", restored, "-c", "INSERT INTO t VALUES (0, -1)")
        shell("DELETE FROM t USING t other WHERE t.u = other.u AND t.k > other.k; REINDEX (REPAIR) TABLE t; INSERT INTO t VALUES (0, 0)")
        succeed(cluster, "check", restored)


def test_a_replica_whose_members_have_all_left(program):
    """Nobody that it knows can tell it that it was removed, and its node is needed again."""
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--replication-factor", "1")) as cluster:
        first = cluster.add()
        absent, *known = (cluster.add("--region", "data") for _ in range(3))
        cluster.settle(voters=1)
        first.rows(TABLE.format("t", "regions = 'data', shards = 3"))
        cluster.await_health()
        ids = [node.id() for node in (absent, *known)]
        absent.kill()
        later = [cluster.add("--region", "data") for _ in range(3)]
        await_value(cluster, f"SELECT count(*) FROM dbaspot.sets WHERE {ids[0]} = ANY (replicas)", "0")
        for node, node_id in zip(known, ids[1:], strict=True):
            first.admin("drain", node_id)
            await_value(cluster, f"SELECT count(*) FROM dbaspot.sets WHERE {node_id} = ANY (replicas)", "0")
            first.admin("remove", node_id)
            node.exit_code()
            cluster.nodes.remove(node)
        later[0].kill()
        absent.start().ready()
        await_value(cluster, f"SELECT bool_and({ids[0]} = ANY (healthy_replicas)) FROM dbaspot.sets WHERE has_shards", "t")
        expect_equal(cluster.value("SELECT count(*) FROM t"), "300")


def test_a_damaged_replica_is_fetched_again(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        leader, follower, other = cluster.roles()
        leader.rows(TABLE.format("t", "shards = 3"))
        cluster.await_health()
        follower.stop()
        state = follower.data / "sets" / "1" / "raft" / "state"
        state.write_bytes(state.read_bytes()[:-1])
        shutil.rmtree(follower.data / "sets" / "2")
        follower.start().ready()
        wait_for(lambda: "set 1: deleted this node's replica" in follower.text(), "the deletion")
        cluster.await_health()
        other.kill()
        expect_equal(cluster.value("SELECT count(*) FROM t"), "300")


if __name__ == "__main__":
    wire.main()
