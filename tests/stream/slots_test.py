#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Slots and subscriptions: snapshots, privileges, bounds and errors.

    tests/stream/slots_test.py PROGRAM [TEST...]"""

import re
import subprocess

from streams import ShardedCluster, changes, changes_query, expect, expect_equal, expect_error, lone_node, postgres, wait_for, wire

TABLE = "CREATE TABLE t (k int PRIMARY KEY, v text)"
SETUP = f"{TABLE}; CREATE PUBLICATION p FOR TABLE t"
START = "START_REPLICATION SLOT s LOGICAL 0/0 (proto_version '1', publication_names 'p')"


def kinds(client, *arguments):
    return "".join(change[0] for change in changes(client, *arguments))


def test_replication_connections(program):
    with lone_node(program) as node, node.connect() as client:
        client.rows(f"{SETUP}; INSERT INTO t VALUES (1); CREATE USER plain; CREATE USER reader REPLICATION")
        with node.connect(start=False) as plain:
            plain.send(plain.startup(user="plain", replication="database"))
            expect_equal(wire.error_of(plain.until_ready()), "42501")
        with node.connect(user="reader", replication="database") as reader:
            expect_equal(reader.rows("IDENTIFY_SYSTEM")[0][3], "postgres")
            expect_error(reader, "CREATE_REPLICATION_SLOT s LOGICAL test_decoding", "0A000")
            expect_error(reader, "CREATE_REPLICATION_SLOT", "42601")
            reader.rows("CREATE_REPLICATION_SLOT brief TEMPORARY LOGICAL pgoutput")
            snapshot = reader.rows("CREATE_REPLICATION_SLOT s LOGICAL pgoutput")[0][2]
            client.rows("INSERT INTO t VALUES (2, 'second')")
            expect_equal(client.rows(f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{snapshot}'; "
                                     "SELECT k FROM t; COMMIT"), [["1"]])
            reader.send(wire.query(START))
            reader.until("W")
            expect_equal([reader.receive().body[25:26] for _ in range(4)], [b"B", b"R", b"I", b"C"])
            expect_error(client, "SELECT pg_drop_replication_slot('s')", "55006")
            reader.send(wire.message("c"))
            expect_equal(wire.error_of(reader.until_ready()), None)
            reader.send(wire.query(START))
            reader.until("W")
        wait_for(lambda: client.rows("SELECT slot_name, active FROM pg_replication_slots") == [["s", "f"]], "the release")
        output = subprocess.check_output(
            [f"{postgres.BIN}/pg_recvlogical", "-d", node.url, "-S", "s", "--start", "-n", "-f", "-", "-o", "proto_version=1",
             "-o", "publication_names=p", "-E", client.value("SELECT pg_current_wal_lsn()")], timeout=60)
        expect(b"second" in output, output)


def test_resuming_matches_only_a_seen_change(program):
    """Debezium drops messages up to the one that has its start position."""
    def text(lsn):
        return f"{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}"

    def insert_positions(start):
        reader.send(wire.query(START.replace("0/0", text(start))))
        reader.until("W")
        bodies = [reader.receive().body for _ in "BRIIIC"]
        reader.send(wire.message("c"))
        reader.until_ready()
        return [int.from_bytes(body[1:9], "big") for body in bodies if body[25:26] == b"I"]

    with lone_node(program) as node, node.connect(replication="database") as reader:
        node.rows(SETUP)
        node.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        node.rows("INSERT INTO t VALUES (1), (2), (3)")
        first, middle, last = insert_positions(0)
        expect_equal(insert_positions(middle), [first, middle, last])
        node.rows(f"SELECT pg_replication_slot_advance('s', '{text(middle)}')")  # as if another commit were there
        first, second, last = insert_positions(middle)
        expect(first < second < middle < last, (first, second, middle, last))


def test_a_follower_serves_consumers(program):
    """What Debezium asks before it updates its publication and takes a snapshot."""
    with ShardedCluster(program) as cluster:
        leader, follower, _ = cluster.roles()
        [(position,)] = leader.rows("SELECT pg_current_wal_lsn()")
        expect_equal(follower.rows("SELECT pg_is_in_recovery()", replication="database"), [["f"]])
        wait_for(lambda: follower.rows(f"SELECT pg_last_wal_receive_lsn() >= '{position}'") == [["t"]], "its position")


def test_a_stalled_slot_is_lost(program):
    with lone_node(program, "--max-slot-wal-keep-size", "1MB") as node:
        node.rows(SETUP)
        node.rows("SELECT pg_create_logical_replication_slot(name, 'pgoutput') FROM unnest(ARRAY['stalled', 'live']) name")
        with node.connect() as client:
            for key in range(4):
                client.rows(f"INSERT INTO t VALUES ({key}, repeat('x', 400000))")
                expect_equal(kinds(client, "live", "p"), "BIC")
            wait_for(lambda: "invalidated replication slot \"stalled\"" in node.text(), "the warning")
            wait_for(lambda: client.value("SELECT journal_bytes FROM dbaspot.logical_slots") == "0", "an empty journal")
            client.rows("DELETE FROM t")
        node.kill()
        with node.launch().ready().connect() as client:
            expect_error(client, changes_query("stalled", "p"), "55000")
            expect_equal([kinds(client, "live", "p", verb) for verb in ("peek", "get", "get")], ["BDDDDC", "BDDDDC", ""])


def test_a_restored_slot_refuses_a_later_consumer(program):
    with lone_node(program) as node:
        for text in (SETUP, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", "INSERT INTO t VALUES (1)"):
            node.rows(text)
        backup, copy = node.disk / "backup", node.cluster.new()
        expect_equal(node.cluster.run("backup", node.url, "--to", backup).returncode, 0)
        node.rows("INSERT INTO t VALUES (2)")
        later = node.rows("SELECT pg_current_wal_lsn()")[0][0]
        expect_equal(node.cluster.run("restore", "--from", backup, "--data", copy.data).returncode, 0)
        with copy.launch().ready().connect(replication="database") as reader:
            expect_error(reader, START.replace("0/0", later), "55000")
            expect_equal(kinds(reader, "s", "p"), "BIC")


def test_a_subscription_reports_errors(program):
    with lone_node(program) as source, lone_node(program) as target:
        def await_keys(wanted):
            wait_for(lambda: client.value("SELECT string_agg(k::text, '' ORDER BY k) FROM t") == wanted, wanted)

        def await_error(pattern):
            query = "SELECT coalesce(max(last_error), '') FROM dbaspot.subscriptions"
            wait_for(lambda: re.search(pattern, client.value(query)), pattern)
            return re.search(pattern, client.value(query))

        source.rows(f"{SETUP}; INSERT INTO t VALUES (1)")
        target.rows("CREATE DATABASE db")
        client = target.connect(database="db")
        subscribe = f"CREATE SUBSCRIPTION s CONNECTION '{source.url}' PUBLICATION p WITH (disable_on_error)"
        expect_error(client, subscribe, "42P01")
        client.rows(f"{TABLE}; INSERT INTO t VALUES (3); CREATE USER plain")
        client.rows(subscribe)
        await_keys("13")
        for key in (2, 3, 4):
            source.rows(f"INSERT INTO t VALUES ({key})")
        position = await_error(r"finished at (\S+): duplicate key")[1]
        wait_for(lambda: client.value("SELECT subenabled FROM pg_subscription") == "f", "disable_on_error")
        expect_equal(target.rows("SELECT last_error, subconninfo FROM dbaspot.subscriptions, pg_subscription",
                                 user="plain", database="db"), [[None, None]])
        client.rows(f"ALTER SUBSCRIPTION s SKIP (lsn = '{position}'); ALTER SUBSCRIPTION s ENABLE")
        await_keys("1234")

        client.rows("ALTER SUBSCRIPTION s DISABLE")
        wait_for(lambda: source.rows("SELECT active FROM pg_replication_slots") == [["f"]], "an idle slot")
        source.rows("INSERT INTO t VALUES (5)")
        source.rows(changes_query("s", "p"))
        client.rows("ALTER SUBSCRIPTION s ENABLE")
        await_error("changes are missing")
        client.rows("ALTER SUBSCRIPTION s SET (slot_name = s)")
        source.rows("INSERT INTO t VALUES (6)")
        await_keys("12346")

        client.close()
        with target.connect() as other:
            expect_error(other, "DROP DATABASE db WITH (FORCE)", "55006")
        target.rows("DROP SUBSCRIPTION s", database="db")
        expect_equal(source.rows("TABLE pg_replication_slots"), [])


if __name__ == "__main__":
    wire.main()
