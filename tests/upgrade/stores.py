# SPDX-License-Identifier: Apache-2.0
"""The deployments in an object store, for which a directory stands in. See deployments.py."""

import contextlib
import json
import struct
from pathlib import Path

from deployments import expect, expect_equal, succeed, wait_for

TOTALS = "SELECT count(*), sum(v) FROM t"


def launch(cluster, node, *flags):
    return node.launch("--log-segment-size", "1MB", "--object-store", cluster.directory / "store", *flags).ready()


def fill(node, options=""):
    """Leaves 99 rows with the sum 108, of which some are in column files."""
    node.rows(f"CREATE TABLE t (k int PRIMARY KEY, v int) WITH (tier = columns{options})")
    node.rows("INSERT INTO t SELECT i, 1 FROM generate_series(1, 100) i")
    node.rows("VACUUM")
    node.rows("UPDATE t SET v = 10 WHERE k = 1; DELETE FROM t WHERE k = 2")


def expect_in_store(cluster, wanted, *flags):
    """A server with an empty disk finds these totals."""
    node = launch(cluster, cluster.new(member=False), *flags)
    expect_equal(node.rows(TOTALS), [wanted])
    node.stop()


class Branched:
    """A server with a branch and an Iceberg table."""

    nodes = 1

    @staticmethod
    @contextlib.contextmanager
    def running(cluster):
        """An Iceberg table starts again if its store has moved, so the store gets the same path in every directory."""
        with contextlib.chdir(cluster.directory):
            yield cluster.nodes[0].launch("--log-segment-size", "1MB", "--object-store", "/proc/self/cwd/store").ready()

    @staticmethod
    def await_iceberg(node, rows):
        """Returns the table's metadata."""
        published = f"SELECT metadata_location FROM dbaspot.iceberg_tables WHERE state = 'current' AND row_count = {rows}"
        wait_for(lambda: node.rows(published), "an Iceberg snapshot")
        return json.loads(Path(node.rows(published)[0][0].removeprefix("file://")).read_text(encoding="utf-8"))

    @classmethod
    def write(cls, cluster):
        with cls.running(cluster) as node:
            fill(node, ", iceberg = true")
            node.rows("SELECT dbaspot_create_branch('staging')")
            node.rows("INSERT INTO t VALUES (101, 100)")
            (cluster.directory / "iceberg.json").write_text(json.dumps(cls.await_iceberg(node, 100)))

    @classmethod
    def go_on(cls, cluster):
        with cls.running(cluster) as node:
            node.rows("INSERT INTO t VALUES (102, 1000)")
            before, after = json.loads((cluster.directory / "iceberg.json").read_text()), cls.await_iceberg(node, 101)
            expect_equal(after["table-uuid"], before["table-uuid"])
            expect(after["last-sequence-number"] > before["last-sequence-number"], "the Iceberg table has started again")
            node.stop()
        expect_in_store(cluster, ["101", "1208"])
        expect_in_store(cluster, ["99", "108"], "--branch", "staging")


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


class FirstFormat:
    """Format 1, which release 0.2.0 reads but does not write. Format 2 only appended fields to three kinds of records
    (src/bucket/format/envelope.h), so the fixture is made by cutting those off."""

    nodes = 1
    APPENDED_BYTES = (("store/root", 8), ("store/heads/*", 24), ("1/data/bucket/state", 66))

    @classmethod
    def write(cls, cluster):
        node = launch(cluster, cluster.nodes[0])
        fill(node)
        node.stop()
        for pattern, appended in cls.APPENDED_BYTES:
            (path,) = cluster.directory.glob(pattern)
            record = path.read_bytes()
            magic, version, length = struct.unpack_from("<8sIQ", record)
            expect_equal((version, length), (2, len(record) - 24))
            record = struct.pack("<8sIQ", magic, 1, length - appended) + record[20:20 + length - appended]
            path.write_bytes(record + struct.pack("<I", crc32c(record)))

    @staticmethod
    def go_on(cluster):
        node = launch(cluster, cluster.nodes[0])
        node.rows("INSERT INTO t VALUES (101, 100)")
        node.stop()
        expect_in_store(cluster, ["100", "208"])
        succeed(cluster, "branch", "create", "later", "--object-store", cluster.directory / "store")


class StoredCluster:
    """A sharded cluster, whose sets and holds the store records."""

    nodes = 3

    @staticmethod
    def start(cluster, node, join=True):
        node.flags += ("--object-store", cluster.directory / "store")
        return node.start(join)

    @classmethod
    def write(cls, cluster):
        for node in cluster.nodes:
            cls.start(cluster, node, join=node is not cluster.nodes[0]).ready()
        cluster.settle()
        fill(cluster.leader(), ", shards = 3")
        cluster.await_shards()
        cluster.leader().rows("SELECT dbaspot_create_branch('staging')")

    @classmethod
    def go_on(cls, cluster):
        for node in cluster.nodes:
            cls.start(cluster, node)
        cluster.settle()
        expect_equal(cluster.rows(TOTALS), [["99", "108"]])
        cluster.leader().rows("UPDATE t SET v = v + 1")
        cluster.leader().kill()
        expect_equal(cluster.rows(TOTALS), [["99", "207"]])
        expect_in_store(cluster, ["99", "108"], "--branch", "staging")
