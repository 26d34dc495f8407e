# SPDX-License-Identifier: Apache-2.0
"""What a release stores besides one data directory. Each deployment has two halves: the released program writes it
and is killed, and today's program goes on from there. Both get a cluster without nodes, whose directory is the fixture."""

import contextlib
import fcntl
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "shard"))

from sharded import STEADY, ShardedCluster, expect, expect_equal, expect_error, wait_for  # noqa: E402

NETWORK = "127.84.45"  # the members' addresses are part of what a cluster stores


@contextlib.contextmanager
def site(program):
    """All fixtures share their addresses, so the tests on a machine take turns."""
    with open(f"/tmp/dbaspot-tests-{NETWORK}.lock", "a") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        cluster = ShardedCluster(program, size=0, flags=STEADY)
        cluster.network = NETWORK
        with cluster:
            yield cluster


def succeed(cluster, *arguments):
    result = cluster.run(*arguments)
    expect(result.returncode == 0, f"{arguments}: {result.stdout}{result.stderr}")
    return result.stdout


class Shards:
    """Three nodes with a sharded table and its index."""

    nodes = 3
    TOTALS = "SELECT count(*), sum(k), count(*) FILTER (WHERE v LIKE 'new%'), (SELECT n FROM home) FROM spread"

    @staticmethod
    def write(cluster):
        for node in cluster.nodes:
            node.start(join=node is not cluster.nodes[0]).ready()
        cluster.settle()
        cluster.leader().rows("CREATE TABLE spread (k int PRIMARY KEY, v text UNIQUE) WITH (shards = 6);"
                              "CREATE TABLE home (n int)")
        cluster.await_shards("count(DISTINCT leader) > 1")
        cluster.leader().rows("INSERT INTO spread SELECT i, 'old' || i FROM generate_series(1, 300) i")
        cluster.leader().rows("VACUUM")
        cluster.leader().rows("UPDATE spread SET v = 'new' || k WHERE k <= 30; INSERT INTO home VALUES (7)")

    @classmethod
    def go_on(cls, cluster):
        for node in cluster.nodes:
            node.start()
        cluster.settle()
        expect_equal(cluster.rows(cls.TOTALS), [["300", "45150", "30", "7"]])
        with cluster.leader().connect() as client:
            expect_error(client, "INSERT INTO spread VALUES (301, 'old300')", "23505")
            client.rows("DELETE FROM spread WHERE v = 'new30'; UPDATE home SET n = 8")
        cluster.leader().kill()
        expect_equal(cluster.rows(cls.TOTALS), [["299", "45120", "29", "8"]])


class Archived:
    """A server with a backup, a log archive, an audit log, a logical slot and a prepared transaction."""

    nodes = 1
    ROWS = "SELECT string_agg(k || v, ',' ORDER BY k) FROM t"

    @staticmethod
    def start(cluster, *flags):
        return cluster.nodes[0].launch(
            *flags, "--log-segment-size", "1MB", "--archive", cluster.directory / "archive", "--archive-timeout", "20ms",
            "--audit-dir", cluster.directory / "audit").ready()

    @staticmethod
    def await_archive(node):
        wait_for(lambda: node.rows("SELECT state = 'archiving' AND lag_seconds = 0 FROM dbaspot.archive") == [["t"]],
                 "the archiver")

    @classmethod
    def restored_rows(cls, cluster):
        node = cluster.new(member=False)
        succeed(cluster, "restore", "--from", cluster.directory / "archive", "--data", node.data)
        rows = node.launch("--audit-dir", "off").ready().rows(cls.ROWS)
        node.stop()
        return rows

    @classmethod
    def write(cls, cluster):
        node = cls.start(cluster, "--audit-key", "unprotected")
        node.rows("CREATE TABLE t (k int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'); CREATE PUBLICATION p FOR TABLE t")
        node.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        succeed(cluster, "backup", node.url, "--to", cluster.directory / "archive")
        node.rows("INSERT INTO t VALUES (2, 'b'), (3, 'c')")
        node.rows("BEGIN; UPDATE t SET v = 'prepared' WHERE k = 2; SELECT FROM t WHERE k = 3 FOR UPDATE;"
                  "PREPARE TRANSACTION 'half'")
        cls.await_archive(node)

    @classmethod
    def go_on(cls, cluster):
        audit = cluster.directory / "audit"
        expect_equal(cls.restored_rows(cluster), [["1a,2b,3c"]])
        succeed(cluster, "audit", "verify", audit)
        node = cls.start(cluster)
        with node.connect() as client:
            for key in 2, 3:
                expect_error(client, f"SELECT FROM t WHERE k = {key} FOR SHARE NOWAIT", "55P03")
            client.rows("COMMIT PREPARED 'half'")
            client.rows("INSERT INTO t VALUES (4, 'upgraded')")
            kinds = client.value("SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_get_binary_changes("
                                 "'s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')")
        expect_equal(kinds.replace("R", ""), "BIICBUCBIC")
        cls.await_archive(node)
        node.stop()
        expect_equal(cls.restored_rows(cluster), [["1a,2prepared,3c,4upgraded"]])
        succeed(cluster, "audit", "verify", audit)
        shown = succeed(cluster, "audit", "show", audit)
        expect("CREATE PUBLICATION" in shown and "COMMIT PREPARED" in shown, "the audit log lacks a statement")


class Edge:
    """A centre and an edge, each with a change that the other has not seen."""

    nodes = 2

    @staticmethod
    def start_edge(cluster):
        centre, edge = cluster.nodes
        return edge.launch("--log-segment-size", "1MB", "--edge-of", centre.url, "--edge-interval", "50ms").ready()

    @classmethod
    def write(cls, cluster):
        centre = cluster.nodes[0].launch("--log-segment-size", "1MB").ready()
        centre.rows("CREATE TABLE t (k int PRIMARY KEY, a int, b int) WITH (multi_writer = columns);"
                    "INSERT INTO t VALUES (1, 0, 0), (2, 0, 0)")
        edge = cls.start_edge(cluster)
        wait_for(lambda: edge.local("SELECT count(*) FROM t") == [["2"]], "the edge's rows")
        centre.kill()
        edge.rows("UPDATE t SET a = 1 WHERE k = 1; DELETE FROM t WHERE k = 2")
        edge.kill()
        centre.launch("--log-segment-size", "1MB").ready().rows("UPDATE t SET b = 2 WHERE k = 1; INSERT INTO t VALUES (3)")

    @classmethod
    def go_on(cls, cluster):
        cluster.nodes[0].launch().ready()
        cls.start_edge(cluster)
        for node in cluster.nodes:
            wait_for(lambda node=node: node.rows("TABLE t ORDER BY k") == [["1", "1", "2"], ["3", None, None]],
                     f"{node} to converge")


class Unfinalized:
    """A cluster without shards, which has stopped with an older protocol active."""

    nodes = 3

    @staticmethod
    def write(cluster):
        for node in cluster.nodes:
            node.flags += ("--cluster-protocol-max", "12")
            node.start(join=node is not cluster.nodes[0]).ready()
        cluster.settle()
        cluster.leader().rows("CREATE TABLE t AS SELECT 1 AS n")

    @staticmethod
    def go_on(cluster):
        for node in cluster.nodes:
            node.start()
        cluster.settle()
        cluster.leader().rows("INSERT INTO t VALUES (2)")
        cluster.leader().kill()
        expect_equal(cluster.rows("SELECT sum(n), (SELECT min(protocol) >= 18 FROM dbaspot.nodes) FROM t"), [["3", "t"]])
        expect_equal(cluster.value("SELECT count(*) FROM dbaspot.events WHERE kind = 'ddl' AND message LIKE 'CREATE TABLE t%'"), "1")


class PreparedShards:
    """Prepared transactions with branches in sets, of which one has column files, and a standby that merges the sets."""

    nodes = 4
    TOTALS = "SELECT count(*), sum(v), (SELECT count(*) FROM loaded) FROM spread"

    @staticmethod
    def start(cluster, is_new):
        """Returns the standby."""
        standby = cluster.nodes.pop()
        for node in cluster.nodes:
            node.start(join=not is_new or node is not cluster.nodes[0])
            if is_new:
                node.ready()
        cluster.settle()
        return standby.launch("--log-segment-size", "1MB", "--standby-of", cluster.nodes[0].url).ready()

    @classmethod
    def write(cls, cluster):
        standby = cls.start(cluster, is_new=True)
        cluster.leader().rows("CREATE TABLE spread (k int PRIMARY KEY, v int) WITH (shards = 3);"
                              "CREATE TABLE loaded (k int PRIMARY KEY) WITH (shards = 2)")
        cluster.await_shards()
        cluster.leader().rows("INSERT INTO spread SELECT i, 1 FROM generate_series(1, 30) i")
        cluster.leader().rows("BEGIN; UPDATE spread SET v = 2; PREPARE TRANSACTION 'rows'")
        cluster.leader().rows("BEGIN; INSERT INTO loaded SELECT generate_series(1, 20000); PREPARE TRANSACTION 'files'")
        wait_for(lambda: standby.local(cls.TOTALS) == [["30", "30", "0"]], "the standby's rows")

    @classmethod
    def go_on(cls, cluster):
        standby = cls.start(cluster, is_new=False)
        expect_equal(cluster.rows(cls.TOTALS), [["30", "30", "0"]])
        for name in "rows", "files":
            cluster.leader().rows(f"COMMIT PREPARED '{name}'")
        expect_equal(cluster.rows(cls.TOTALS), [["30", "60", "20000"]])
        wait_for(lambda: standby.local(cls.TOTALS) == [["30", "60", "20000"]], "the standby's rows")


class Subscribed:
    """A subscriber that has applied one transaction, and not yet the next."""

    nodes = 2
    ROWS = "SELECT string_agg(n::text, ',' ORDER BY n) FROM t"

    @classmethod
    def write(cls, cluster):
        publisher, subscriber = (node.launch("--log-segment-size", "1MB").ready() for node in cluster.nodes)
        for node in cluster.nodes:
            node.rows("CREATE TABLE t (n int)")  # without a key, a change that is applied twice shows
        publisher.rows("INSERT INTO t VALUES (1); CREATE PUBLICATION p FOR TABLE t WHERE (n < 10) WITH (publish = 'insert')")
        subscriber.rows(f"CREATE SUBSCRIPTION s CONNECTION '{publisher.url}' PUBLICATION p")
        publisher.rows("INSERT INTO t VALUES (2)")
        wait_for(lambda: subscriber.rows(cls.ROWS) == [["1,2"]], "the subscriber's rows")
        subscriber.kill()
        publisher.rows("INSERT INTO t VALUES (3), (30)")

    @classmethod
    def go_on(cls, cluster):
        publisher, subscriber = (node.launch().ready() for node in cluster.nodes)
        publisher.rows("INSERT INTO t VALUES (4), (40)")
        wait_for(lambda: subscriber.rows("SELECT FROM t WHERE n = 4"), "the subscriber's rows")
        expect_equal(subscriber.rows(cls.ROWS), [["1,2,3,4"]])


class Counted:
    """A counter column, which a centre and an edge have each changed."""

    nodes = 2

    @staticmethod
    def write(cluster):
        centre = cluster.nodes[0].launch("--log-segment-size", "1MB").ready()
        centre.rows("CREATE TABLE t (k int PRIMARY KEY, stock int NOT NULL) WITH (multi_writer = columns, counter_columns = 'stock');"
                    "INSERT INTO t VALUES (1, 10)")
        edge = Edge.start_edge(cluster)
        wait_for(lambda: edge.local("SELECT stock FROM t") == [["10"]], "the edge's row")
        centre.kill()
        edge.rows("UPDATE t SET stock = stock - 3")
        edge.kill()
        centre.launch("--log-segment-size", "1MB").ready().rows("UPDATE t SET stock = stock - 2")

    @staticmethod
    def go_on(cluster):
        cluster.nodes[0].launch().ready()
        Edge.start_edge(cluster)
        for node in cluster.nodes:
            wait_for(lambda node=node: node.rows("SELECT stock FROM t") == [["5"]], f"{node} to converge")
