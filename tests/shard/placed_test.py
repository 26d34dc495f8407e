#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Whole databases in one set each: placing them online, spreading them, and bringing them home.

    tests/shard/placed_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import select
import signal
import threading

from sharded import BACKGROUND, STEADY, ShardedCluster, begin_locally, expect, expect_equal, expect_error, wait_for, wire

SCHEMA = """
    CREATE TABLE customer (id serial PRIMARY KEY, mail text UNIQUE, visits int DEFAULT 0);
    CREATE TABLE sale (customer int REFERENCES customer, day int, price int) PARTITION BY RANGE (day);
    CREATE TABLE early PARTITION OF sale FOR VALUES FROM (0) TO (50); CREATE TABLE late PARTITION OF sale DEFAULT;
    CREATE INDEX ON sale (day);
    INSERT INTO customer (mail) SELECT 'mail ' || g FROM generate_series(1, 600) g;
    INSERT INTO sale SELECT 1 + g % 600, g % 100, g FROM generate_series(1, 2000) g;
    ANALYZE"""
TOTALS = "CREATE MATERIALIZED VIEW totals WITH (incremental = on) AS SELECT sum(visits) FROM customer"
REPORT = "SELECT count(DISTINCT mail), sum(price) FROM customer c JOIN late ON customer = c.id WHERE mail LIKE '%7'"
PLACES = """SELECT count(*), min(set_id), count(DISTINCT set_id) = 1 AND bool_and(state = 'ready') FROM
    (SELECT set_id, state FROM dbaspot.shards UNION ALL SELECT set_id, state FROM dbaspot.index_shards) shards"""


def set_of(cluster, database, relations=1):
    """None unless so many relations, or more, are ready in one set."""
    count, found, is_together = cluster.leader().rows(PLACES, database=database)[0]
    return found if int(count) >= relations and is_together == "t" else None


@contextlib.contextmanager
def visiting(node, database):
    """No update may fail or be lost meanwhile."""
    stop = threading.Event()

    def work():
        with node.connect(database=database) as client:
            for count in itertools.count():
                if stop.wait(0.02):
                    return count
                client.rows(f"UPDATE customer SET visits = visits + 1 WHERE id = {1 + count % 600}")
        return None
    total = "SELECT sum(visits) FROM customer"
    before = int(node.rows(total, database=database)[0][0])
    worker = BACKGROUND.submit(work)
    try:
        yield
    finally:
        stop.set()
    wanted = [[str(before + worker.result())]]
    expect_equal(node.rows(total, database=database), wanted)


def test_a_database_is_placed_and_returns(program):
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows("CREATE ROLE app LOGIN")
        leader.rows("CREATE DATABASE shop OWNER app")
        with follower.connect(database="shop", user="app") as client:
            client.rows(SCHEMA)
            report = client.rows(REPORT)
            expect_error(client, "ALTER DATABASE shop SET dbaspot.placement = auto", "42501")
            client.rows(TOTALS)
            with visiting(follower, "shop"):
                leader.rows("ALTER DATABASE shop SET dbaspot.placement = auto")
                wait_for(lambda: set_of(cluster, "shop", 7), "the placement")
            client.rows("CREATE TABLE note (id serial UNIQUE); INSERT INTO note DEFAULT VALUES")
            expect_equal(client.rows("SELECT count(*), count(DISTINCT set_id) FROM dbaspot.shards WHERE table_name IN ('note', 'customer')"),
                         [["2", "1"]])
            expect_equal(client.rows("SELECT cache_size FROM pg_sequences WHERE sequencename = 'note_id_seq'"), [["1"]])
            expect_equal(client.rows(REPORT), report)
            plan = str(client.rows(f"EXPLAIN ANALYZE {REPORT}"))
            expect("Shards: 1" in plan and plan.count("Gather") == 1 and "Shuffle" not in plan and "Broadcast" not in plan, plan)
            expect_error(client, "INSERT INTO customer (mail) VALUES ('mail 1')", "23505")
            expect_error(client, "DELETE FROM customer", "23503")
            with visiting(follower, "shop"):
                leader.rows("ALTER DATABASE shop SET dbaspot.placement = home")
                wait_for(lambda: leader.rows(PLACES, database="shop")[0][0] == "0", "the return")
            expect_equal(client.rows("TABLE totals"), client.rows("SELECT sum(visits) FROM customer"))
            expect_equal(client.rows(REPORT), report)


def place_on_a_follower(cluster, database):
    """Returns the node of the new database, the cluster's leader and the third."""
    cluster.leader().rows(f"CREATE DATABASE {database}")
    cluster.leader().rows("CREATE TABLE t (k int PRIMARY KEY, v int); CREATE INDEX ON t (v); INSERT INTO t VALUES (1, 0); CREATE SEQUENCE s",
                          database=database)
    cluster.await_health()
    number = cluster.leader().rows("SELECT leader FROM dbaspot.shards", database=database)[0][0]
    own, home, other = sorted(cluster.roles(), key=lambda node: node.id() != number)
    home.admin("transfer-leader", home.id())
    return own, home, other


def test_a_busy_sequence_is_lent_and_stays_in_order(program):
    draw = "SELECT nextval('s'), dbaspot_cluster_node() FROM t WHERE k = 1"
    with ShardedCluster(program, flags=(*STEADY, "--dbaspot-placement=auto")) as cluster:
        for number, ending in enumerate(("SELECT nextval('s')", draw, "SELECT setval('s', 1000000)")):
            own, home, other = place_on_a_follower(cluster, f"shop{number}")
            (own.disk / "busy-sequences").touch()  # a slow machine does not reach the rate for a loan
            with own.connect(database=f"shop{number}") as client, (other if ending == draw else home).connect(database=f"shop{number}") as rival:
                rival.rows("SET dbaspot.route_transactions = off")
                values = []

                def is_lent(client=client, rival=rival, values=values, own=own):
                    begin_locally(own, client, "t")
                    client.send(wire.query(f"{draw};" * 20 + "COMMIT"))
                    values.extend(int(m.columns()[0]) for m in client.until_ready() if m.kind == "D")
                    return int(rival.value("SELECT last_value FROM s")) > values[-1]
                wait_for(is_lent, "a loan")
                expect_equal(client.rows("SELECT count(nextval('s')), dbaspot_cluster_node() FROM t, generate_series(1, 50)"), [["50", own.id()]])
                if ending == draw:
                    begin_locally(other, rival, "t")
                values += [int(rival.value(ending)), int(client.value(draw)), int(rival.value(ending.replace("1000000", "2000000")))]
                expect_equal(values, sorted(set(values)))


def test_snapshots_come_from_its_set(program):
    begin, read = "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT v FROM t WHERE k = 1"
    with ShardedCluster(program, flags=(*STEADY, "--dbaspot-placement=auto")) as cluster, contextlib.ExitStack() as stack:
        own, home, other = place_on_a_follower(cluster, "shop")
        clients = at_own, at_home, _ = [stack.enter_context(node.connect(database="shop")) for node in (own, home, other)]

        def begins_alone():
            begin_locally(own, at_own, "t")
            at_own.rows("COMMIT")
            at_own.rows(begin)
            home.pause()
            at_own.send(wire.query(read))
            has_answered = select.select([at_own.socket], [], [], 0.3)[0]
            home.process.send_signal(signal.SIGCONT)
            expect_equal(wire.error_of(at_own.until_ready()), None)
            return has_answered or at_own.rows("COMMIT")

        # Such a snapshot can still move to the cluster's leader, which has kept its history.
        wait_for(begins_alone, "a snapshot while the cluster's leader is paused")
        at_home.rows("UPDATE t SET v = -1")
        at_home.rows("SELECT lo_from_bytea(5000, 'later')")
        at_home.rows("VACUUM")
        expect_equal(at_own.rows("SELECT v, (SELECT count(*) FROM pg_largeobject_metadata), dbaspot_cluster_node() FROM t; COMMIT"),
                     [["0", "0", home.id()]])

        # Large objects are not in the set, so the leader's clock gives the snapshot while there are any.
        for turn in range(50):
            begin_locally(own, at_own, "t")
            at_own.rows("COMMIT")
            at_home.rows(f"SELECT lo_put(5000, 0, '{turn:05}')")
            at_own.rows(f"{begin}; {read}")
            at_home.rows("SELECT lo_put(5000, 0, 'later')")
            expect_equal(at_own.value("SELECT encode(lo_get(5000), 'escape'); COMMIT"), f"{turn:05}")
        at_home.rows("SELECT lo_unlink(5000); COMMENT ON TABLE t IS 'which renews the lease'")
        wait_for(begins_alone, "a snapshot from the set again")
        at_own.rows("COMMIT")
        for turn, (writer, reader) in enumerate(list(itertools.permutations(clients, 2)) * 20):
            writer.rows(f"UPDATE t SET v = {turn} WHERE k = 1")
            expect_equal(reader.value(f"{begin}; {read}; COMMIT"), str(turn))


def test_databases_spread_over_the_nodes(program):
    names = [f"tenant{number}" for number in range(4)]
    with ShardedCluster(program, size=1, flags=(*STEADY, "--dbaspot-placement=auto")) as cluster:
        first = cluster.leader()
        for name in names:
            first.rows(f"CREATE DATABASE {name}")
            first.rows("CREATE TABLE t (k int PRIMARY KEY, v int UNIQUE) WITH (replicas = 1);"
                       "INSERT INTO t SELECT g, -g FROM generate_series(1, 100) g", database=name)
        second = cluster.add()

        def are_spread():
            sets = [set_of(cluster, name, 2) for name in names]
            return all(sets) and [sets.count(one) for one in set(sets)] == [2, 2]
        wait_for(are_spread, "two databases in each set", 120)
        for name in names:
            with second.connect(database=name) as client:
                wait_for(lambda c=client: c.value("SELECT dbaspot_cluster_node() FROM t WHERE k = 1") ==
                         c.value("SELECT leader FROM dbaspot.shards"), "a visit to the database's node")
                expect_equal(client.value("SELECT sum(k) FROM t WHERE v < 0"), "5050")


def test_a_table_that_stays_sharded_at_home_still_moves(program):
    with ShardedCluster(program, size=1, flags=STEADY) as cluster:
        first = cluster.leader()
        first.rows("ALTER DATABASE postgres SET dbaspot.placement = home")
        first.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (replicas = 1); INSERT INTO t SELECT generate_series(1, 100)")
        second = cluster.add()
        cluster.await_shards("count(DISTINCT set_id) = 2")
        expect_equal(second.rows("SELECT sum(k) FROM t"), [["5050"]])


if __name__ == "__main__":
    wire.main()
