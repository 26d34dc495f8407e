#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Large inserts into sharded tables become column files, also across failovers, backups and moves.

    tests/shard/load_test.py PROGRAM [TEST...]"""

import hashlib

from sharded import STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

ROWS = 24000
SUMMARY = "SELECT count(*), count(*) FILTER (WHERE v = repeat(md5(k::text), 12)), count(DISTINCT xmin::text) FROM t"


def insert(block):
    """In no order, so that the sets must sort."""
    return (f"INSERT INTO t SELECT k, repeat(md5(k::text), 12) FROM generate_series(0, {ROWS - 1}) g, "
            f"LATERAL (SELECT {block * ROWS} + g * 7919 % {ROWS}) keys (k)")


def summary(blocks):
    return [[str(blocks * ROWS), str(blocks * ROWS), str(blocks)]]


def column_files(node):
    return set(node.data.glob("sets/*/ros/*.parquet"))


def test_a_prepared_load_outlasts_its_leader(program):
    with ShardedCluster(program, flags=("--cluster-election-timeout", "2s")) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 2); CREATE INDEX ON t (length(v), k)")
        cluster.await_shards()
        leader.rows(f"BEGIN; {insert(0)}; PREPARE TRANSACTION 'undone'")
        expect(any(map(column_files, cluster.nodes)), "the rows were not written as files")
        leader.rows("ROLLBACK PREPARED 'undone'")
        wait_for(lambda: not any(map(column_files, cluster.nodes)), "the files to go")

        leader.rows(f"BEGIN; {insert(0)}; DELETE FROM t WHERE k = 5; INSERT INTO t VALUES (5, repeat(md5('5'), 12)); PREPARE TRANSACTION 'load'")
        with leader.connect() as client:
            expect_error(client, "SET lock_timeout = 50; INSERT INTO t VALUES (77)", "55P03")
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        cluster.await_shards()
        expect_equal(cluster.value("SELECT count(*) FROM t"), "0")
        cluster.leader().rows("COMMIT PREPARED 'load'")
        expect_equal(cluster.rows(SUMMARY), summary(1))
        with cluster.leader().connect() as client:
            expect_error(client, "INSERT INTO t VALUES (77)", "23505")
            expect_equal(client.rows("SELECT k FROM t WHERE length(v) = 384 AND k = 78; REINDEX TABLE t"), [["78"]])
        cluster.await_health()
        cluster.leader_of("dbaspot.shards").kill()
        expect_equal(cluster.rows(SUMMARY), summary(1))


def test_new_tables_are_loaded(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows(f"BEGIN; CREATE TABLE t (k int, v text) WITH (shards = 2); {insert(0)}; ALTER TABLE t ADD n int DEFAULT 3; PREPARE TRANSACTION 'new'")
        expect(any(map(column_files, cluster.nodes)), "the rows were not written as files")
        leader.rows("COMMIT PREPARED 'new'")
        leader.rows(f"{insert(1)}; UPDATE t SET n = 4 WHERE k = 7")
        expect_equal(leader.rows(f"{SUMMARY}; SELECT sum(n) FROM t"), [*summary(2), [str(6 * ROWS + 1)]])
        leader.rows("CREATE TABLE whole (k int) PARTITION BY LIST (k);"  # the check cannot read a sharded partition through it
                    "CREATE TABLE part PARTITION OF whole FOR VALUES IN (1) WITH (shard_key = 'k', shards = 2); INSERT INTO whole VALUES (1)")
        cluster.stop()
        expect_equal({cluster.run("check", node.data).returncode for node in cluster.nodes}, {0})


def test_a_backup_and_a_move_have_a_load(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader, archive = cluster.leader(), cluster.directory / "archive"
        leader.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 1, replicas = 1)")
        cluster.await_shards()
        with cluster.stopped_at(leader, "sets-opened", lambda: cluster.run("backup", leader.url, "--to", archive)) as backup:
            leader.rows(insert(0))
            leader.rows("VACUUM t")
        expect_equal(backup.result().returncode, 0)
        copy = cluster.directory / "copy"
        expect_equal(cluster.run("restore", "--from", archive, "--data", copy).returncode, 0)
        expect_equal(cluster.run("shell", copy, "-Atc", SUMMARY).stdout, f"{ROWS}|{ROWS}|1\n")

        # The move begins to copy after the files are written, and before they count.
        leader.rows("SELECT dbaspot_rebalance_pause(); ALTER TABLE t SET (shards = 2)")
        leader.rows(f"BEGIN; {insert(1)}; PREPARE TRANSACTION 'load'")
        with cluster.stopped_at(leader, "move-copied", lambda: leader.rows("SELECT dbaspot_rebalance_resume()")):
            leader.rows("COMMIT PREPARED 'load'")
        cluster.await_shards("count(*) = 2")
        expect_equal(cluster.rows(SUMMARY), summary(2))


def digests(node):
    return {hashlib.sha256(path.read_bytes()).digest() for path in column_files(node)}


def holders(cluster):
    """The node that has the table's only shard, and the other."""
    cluster.await_shards()
    source = cluster.leader_of("dbaspot.shards")
    return source, next(node for node in cluster.nodes if node is not source)


def test_a_move_takes_files_unchanged(program):
    changed = "SELECT count(*), count(*) FILTER (WHERE v = 'new'), sum(k) FROM t"
    with ShardedCluster(program, size=2, flags=STEADY) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 1, replicas = 1); CREATE INDEX ON t (length(v))")
        source, target = holders(cluster)
        source.rows(insert(1))
        source.rows(f"""DELETE FROM t WHERE k % 1000 = 0; UPDATE t SET v = 'new' WHERE k % 1000 = 1;
                        INSERT INTO t VALUES (-1, 'new'), ({ROWS} + 1000, 'new'), ({9 * ROWS}, repeat('large', 100000))""")
        wanted, files = source.rows(changed), digests(source)
        target.admin("drain", source.id())
        cluster.await_shards(f"bool_and(leader = {target.id()})")
        expect(files and files <= digests(target), "the files were written anew")
        cluster.restart(target)
        expect_equal(cluster.rows(changed), wanted)
        expect_equal(cluster.rows("SELECT count(*) FROM t WHERE length(v) = 3"), [[wanted[0][1]]])
        cluster.stop()
        expect_equal(cluster.run("check", target.data).returncode, 0)


def test_an_erasure_reaches_the_copies_of_a_move(program):
    marker = b"erase-me-7f3a"
    with ShardedCluster(program, size=2, flags=STEADY) as cluster:
        cluster.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 1, replicas = 1)")
        leader = cluster.leader()
        leader.rows("INSERT INTO t VALUES (1, 'erase-me' || '-7f3a'), (2, 'kept')")
        cluster.await_shards()
        with cluster.stopped_at(leader, "move-copied", lambda: leader.rows("ALTER TABLE t SET (shards = 2)")):
            leader.rows("SELECT dbaspot_rebalance_pause()")
        leader.rows("DELETE FROM t WHERE k = 1")
        leader.rows("VACUUM (ERASE)")
        wait_for(lambda: cluster.value("SELECT bool_and(erased) FROM dbaspot.erasure") == "t", "the erasure")
        cluster.rows("SELECT dbaspot_rebalance_resume()")
        cluster.await_shards("count(*) = 2")
        expect_equal(cluster.rows("TABLE t"), [["2", "kept"]])
        cluster.stop()
        expect_equal(wire.files_with(cluster.directory, marker), [])


if __name__ == "__main__":
    wire.main()
