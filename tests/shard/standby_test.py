#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A single server follows a cluster with shards, and takes over from it.

    tests/shard/standby_test.py PROGRAM [TEST...]"""

import contextlib
import functools
import os
import random
import re
import subprocess
import threading

from sharded import BACKGROUND, MOVE_STEPS, STEADY, TESTS, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

# isort: split
from recorder import Recorder

ACCOUNTS = """CREATE TABLE account (k int PRIMARY KEY, balance int, mail text UNIQUE) WITH (shards = 3);
              INSERT INTO account SELECT g, 100, 'mail ' || g FROM generate_series(1, 200) g;
              CREATE TABLE home (n int); INSERT INTO home VALUES (0)"""
TOTAL = "SELECT (SELECT sum(balance) FROM account) + (SELECT n FROM home)"
TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1"
LARGE = "(SELECT string_agg(md5(g || '{0}'), '') FROM generate_series(1, 2000) g)"


def contents(node):
    with node.connect() as client:
        return {name: client.rows(f"SELECT count(*), md5(string_agg(t::text || xmin::text, '' ORDER BY t::text)) FROM {name} t")
                for (name,) in client.rows(TABLES)}


def has_slot(node):
    return any(wire.files_with(folder / "export", b"standbys") for folder in (node.data / "sets").iterdir())


def await_equal(primary, standby):
    primary.rows("CREATE TABLE IF NOT EXISTS mark (n serial); INSERT INTO mark DEFAULT VALUES")
    wanted = contents(primary)
    marks = primary.rows("SELECT count(*) FROM mark")
    wait_for(lambda: standby.local("SELECT count(*) FROM mark") == marks, "the standby")
    expect_equal(contents(standby), wanted)


def follow(cluster, primary):
    return cluster.new(member=False).launch("--standby-of", primary.url).ready()


@contextlib.contextmanager
def transfers(node, standby):
    """Between sets and the home group. The standby must never show a part of one."""
    stop = threading.Event()

    def work():
        chance = random.Random(1)
        with node.connect() as client, standby.connect() as reader:
            while not stop.wait(0.01):
                client.run(f"""BEGIN; UPDATE account SET balance = balance - 3 WHERE k = {chance.randint(1, 200)};
                               UPDATE account SET balance = balance + 2 WHERE k = {chance.randint(1, 200)};
                               UPDATE home SET n = n + 1; COMMIT""")
                client.run("ROLLBACK")
                expect_equal(reader.rows(TOTAL), [["20000"]])
    worker = BACKGROUND.submit(work)
    try:
        yield
    finally:
        stop.set()
    worker.result()


def test_a_standby_follows_changes_moves_and_failovers(program):
    with ShardedCluster(program, flags=("--cluster-election-timeout", "3s")) as cluster:
        leader = cluster.leader()
        leader.rows(f"""{ACCOUNTS}; CREATE TABLE document (k int PRIMARY KEY, n int, a text, b text) WITH (shards = 2);
                        INSERT INTO document SELECT k, 0, {LARGE.format('a')}, {LARGE.format('b')} FROM generate_series(1, 6) k""")
        cluster.await_shards()
        standby = follow(cluster, leader)
        await_equal(leader, standby)
        with transfers(leader, standby):
            leader.rows("UPDATE document SET n = 1; ALTER TABLE document SET (shards = 3); ALTER TABLE account SET (shards = 2)")
            cluster.await_shards("count(*) = 5")
            leader.rows(f"""UPDATE document SET a = 'small' WHERE k = 1; UPDATE document SET b = {LARGE.format('c')} WHERE k < 4;
                            UPDATE document SET n = 2; DELETE FROM document WHERE k = 5;
                            CREATE TABLE loaded (k int, v text) WITH (shards = 2);
                            INSERT INTO loaded SELECT g, repeat(md5(g::text), 12) FROM generate_series(1, 24000) g;
                            CREATE TABLE whole AS SELECT * FROM loaded WITH DATA; CREATE TABLE gone WITH (shards = 2) AS SELECT 1 n""")
            leader.rows("CREATE INDEX CONCURRENTLY ON loaded (k)")
            leader.rows("DROP TABLE gone; ALTER TABLE whole SET (shards = 2)")
        await_equal(leader, standby)
        standby.kill()
        leader.rows("TRUNCATE whole; DELETE FROM loaded WHERE k > 100; ALTER TABLE loaded ALTER k TYPE bigint")
        cluster.await_health()
        cluster.leader_of(f"dbaspot.sets WHERE leader <> {leader.id()}").kill()
        cluster.rows("UPDATE document SET n = 3")
        await_equal(leader, standby.launch("--standby-of", leader.url).ready())
        expect_equal(standby.rows("SELECT k FROM account WHERE mail = 'mail 7'; SELECT count(*) FROM loaded WHERE k = 7"), [["7"], ["1"]])
        standby.stop()
        expect_equal(cluster.run("check", standby.data).returncode, 0)


def test_a_standby_on_a_slow_link_gets_past_a_move(program):
    """The standby discards what a move copies, and sending that takes longer than one of its requests."""
    with ShardedCluster(program, size=1, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows(f"""CREATE TABLE document (k int PRIMARY KEY, a text) WITH (shards = 1);
                        INSERT INTO document VALUES (1, repeat({LARGE.format('a')} || {LARGE.format('b')}, 100))""")
        with Recorder(leader.address) as link:
            standby = cluster.new(member=False).launch("--standby-of", f"postgresql://postgres@127.0.0.1:{link.port}/postgres").ready()
            link.bytes_per_second = 8 << 20
            leader.rows("ALTER TABLE document SET (shards = 2)")
            cluster.await_shards("count(*) = 2")
            leader.rows("INSERT INTO document VALUES (2, 'after the move')")
            await_equal(leader, standby)
            sent = len(link.recorded[-1]) / int(leader.rows("SELECT max(length(a)) FROM document")[0][0])
            expect(sent < 2.1, f"the move logs the value twice, but it was sent {sent:.1f} times")


def test_a_standby_from_before_the_shards_takes_over(program):
    with ShardedCluster(program, size=1, flags=STEADY) as cluster:
        leader, archive = cluster.leader(), cluster.directory / "archive"
        standby = follow(cluster, leader)
        cascade = follow(cluster, standby)
        leader.rows(f"{ACCOUNTS}; CREATE TABLE line (v text) WITH (shards = 2); INSERT INTO line VALUES ('a'), ('b')")
        sibling = follow(cluster, leader)
        await_equal(leader, sibling)
        sibling.stop()
        leader.rows("BEGIN; DELETE FROM account WHERE k = 1; PREPARE TRANSACTION 'sharded'")
        leader.rows("BEGIN; UPDATE home SET n = 7; PREPARE TRANSACTION 'unsharded'")
        await_equal(leader, cascade)
        expect_equal(cluster.run("backup", leader.url, "--to", archive).returncode, 0)
        expect(cluster.run("backup", standby.url, "--to", archive).returncode == 1, "its backup joined the cluster's")

        leader.rows("INSERT INTO line VALUES ('last')")
        with standby.connect() as client:
            expect_error(client, "SELECT pg_promote()", "55000")
        expect_equal(standby.rows("SELECT dbaspot_force_promote()"), [["t"]])
        with standby.connect() as client:
            expect_equal(client.rows("SELECT gid FROM pg_prepared_xacts"), [["unsharded"]])
            client.rows("COMMIT PREPARED 'unsharded'")
            expect_equal(client.rows(f"INSERT INTO line VALUES ('new'); SELECT count(*) FROM line; {TOTAL}"), [["4"], ["20007"]])
            expect_error(client, "INSERT INTO account VALUES (0, 0, 'mail 1')", "23505")
        await_equal(standby, cascade)


def test_a_promotion_that_may_lose_commits_must_be_forced(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        early = follow(cluster, leader)
        leader.rows("CREATE TABLE home (n int); CREATE TABLE lone (k int) WITH (shards = 3, replicas = 1)")
        cluster.await_shards()
        late = follow(cluster, leader)
        for standby in (early, late):
            await_equal(leader, standby)

        def is_refused(*target):
            result = cluster.run("promote", *target)
            expect(result.returncode == 1 and "loses all commits after" in result.stderr, f"{target}: {result}")

        holders = leader.rows("SELECT leader FROM dbaspot.shards")
        next(node for node in cluster.nodes if node is not leader and [node.id()] in holders).kill()
        leader.rows("INSERT INTO home VALUES (1)")
        is_refused(early.url)
        for node in cluster.nodes:
            node.kill()
        is_refused(early.url)
        late.stop()
        is_refused("--data", late.data)
        is_refused(late.launch().ready().url)
        late.stop()
        expect_equal(cluster.run("promote", "--data", late.data, "--force").returncode, 0)
        expect_equal(cluster.run("promote", early.url, "--force").returncode, 0)
        expect_equal(early.rows("INSERT INTO lone VALUES (1); SELECT count(*) FROM home"), [["0"]])

        heir = follow(cluster, early)  # its primary is a single server
        early.stop()
        expect_equal(cluster.run("promote", heir.url).returncode, 0)


def test_a_standby_takes_over_at_each_step_of_a_move(program):
    """The rows are then in two places, and must come out once."""
    for step in MOVE_STEPS:
        with ShardedCluster(program, size=1, flags=STEADY) as cluster:
            leader = cluster.leader()
            leader.rows(f"""CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE, a text) WITH (shards = 1);
                            INSERT INTO t SELECT k, k, CASE WHEN k < 9 THEN {LARGE.format('a')} END FROM generate_series(1, 50) k""")
            standby = follow(cluster, leader)
            wanted = contents(leader)
            with cluster.stopped_at(leader, step, functools.partial(leader.rows, "ALTER TABLE t SET (shards = 2)")):
                if step not in ("move-locked", "move-drained"):
                    leader.rows(f"DELETE FROM t WHERE k < 3; UPDATE t SET u = -u; UPDATE t SET a = {LARGE.format('b')} WHERE k % 5 = 0")
                    wanted = contents(leader)
                expect_equal(standby.rows("SELECT dbaspot_force_promote()"), [["t"]])
                expect_equal((step, contents(standby)), (step, wanted))
            with standby.connect() as client:
                expect_error(client, "INSERT INTO t SELECT 0, u FROM t WHERE k = 7", "23505")
                client.rows("DELETE FROM t WHERE k < 6; INSERT INTO t VALUES (0, 0); ALTER TABLE t ALTER u TYPE bigint")
                expect_equal(client.rows("SELECT count(*), max(length(a)) FROM t"), [["46", "64000"]])
            standby.stop()
            expect_equal(cluster.run("check", standby.data).returncode, 0)


def test_a_standby_follows_a_database_to_its_set_and_back(program):
    with ShardedCluster(program, size=1, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows(f"""{ACCOUNTS.replace('WITH (shards = 3)', '')}; CREATE TABLE mark (n serial);
                        CREATE TABLE document AS SELECT 0 n, {LARGE.format('a')} a""")
        standby = follow(cluster, leader)
        for placement, shards in (("auto", "4"), ("home", "0")):
            with transfers(leader, standby):
                leader.rows(f"ALTER DATABASE postgres SET dbaspot.placement = {placement}")
                wait_for(lambda shards=shards: cluster.value("SELECT count(*) FROM dbaspot.shards") == shards, "the placement")
                leader.rows("UPDATE document SET n = n + 1")
            await_equal(leader, standby)


def test_a_slot_keeps_the_logs_of_the_sets(program):
    fill = "INSERT INTO t SELECT g, repeat(md5(g::text), 30) FROM generate_series(1, 4000) g; CHECKPOINT"
    with ShardedCluster(program, size=1, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE TABLE t (k int, v text) WITH (shards = 1)")
        standby = follow(cluster, leader)
        wait_for(lambda: has_slot(leader), "the slot")
        standby.stop()
        for _ in range(3):
            leader.rows(fill)
        cluster.stop()
        leader.start().ready()
        cluster.await_shards()
        await_equal(leader, standby.launch("--standby-of", leader.url).ready())
        standby.stop()
        wait_for(lambda: leader.local("SELECT pg_drop_replication_slot(slot_name) FROM dbaspot.replication_slots"), "the slot's end")
        wait_for(lambda: not has_slot(leader), "its end")


def test_a_follower_drops_its_own_slot(program):
    with ShardedCluster(program, size=2, flags=STEADY) as cluster:
        leader, follower = cluster.roles()
        leader.rows(f"{ACCOUNTS}; CREATE ROLE plain")
        standby = follow(cluster, follower)
        await_equal(leader, standby)
        standby.stop()
        [[slot]] = follower.local("SELECT slot_name FROM dbaspot.replication_slots")
        drop = f"SELECT dbaspot_drop_standby_slot('{slot}')"
        with leader.connect() as elsewhere, follower.connect() as client:
            expect_error(elsewhere, drop, "42704")
            client.rows("SET ROLE plain")
            expect_error(client, drop, "42501")
            client.rows("RESET ROLE")
            wait_for(lambda: wire.error_of(client.run(drop)) is None, "the slot's end")
        expect_equal(follower.local("TABLE dbaspot.replication_slots"), [])


def dump(node, database):
    """Its lines in no order. A standby's sequences are ahead by what the primary has reserved."""
    url = node.url.removesuffix("postgres") + database
    result = subprocess.run(["pg_dump", "--no-subscriptions", url], capture_output=True, check=False)
    return result.returncode, sorted(line for line in result.stdout.splitlines() if not re.search(rb"\.setval\(|^.(un)?restrict ", line))


def test_a_standby_has_what_the_sql_suite_leaves(program):
    """Only with SOAK=1 does it take every file."""
    files = sorted(TESTS.glob("sql/*/*.slt")) if os.environ.get("SOAK") else [TESTS / "sql" / "storage" / "large_values.slt"]
    with ShardedCluster(program, size=1, flags=(*STEADY, "--dbaspot-shard-new-tables=on")) as cluster:
        leader = cluster.leader()
        standby = follow(cluster, leader)
        for start in range(0, len(files), 20):
            names = {f"file{start + at}": path for at, path in enumerate(files[start:start + 20])}
            for name, path in names.items():
                leader.rows(f"CREATE DATABASE {name}")
                with leader.connect(database=name) as client:
                    for text in re.findall(r"^(?:statement|query) .*\n((?:(?!----).+\n)+)", path.read_text(), re.MULTILINE):
                        if not re.search(r"\bSTDIN\b", text, re.IGNORECASE):
                            client.run(text)
            await_equal(leader, standby)
            for name, path in names.items():
                expect(dump(standby, name) == dump(leader, name), f"the standby differs after {path}")
                leader.local(f"DROP DATABASE {name} WITH (FORCE)")


if __name__ == "__main__":
    wire.main()
