#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The sets of a node share its memory_limit. For a build without sanitizers.

    tests/shard/memory_test.py PROGRAM"""

import pathlib
import re

from sharded import BACKGROUND, STEADY, ShardedCluster, expect, expect_equal, wire

LIMIT_MB, SETS, ROWS, BATCH = 256, 8, 48000, 2000


def megabytes(node, field):
    return int(re.search(rf"{field}:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) >> 10


def test_eight_sets_stay_within_the_limit(program):
    with ShardedCluster(program, size=0, flags=(*STEADY, "--memory-limit", f"{LIMIT_MB}MB", "--threads", "2")) as cluster:
        node = cluster.add()
        program_mb = megabytes(node, "VmRSS")
        for number in range(1, SETS + 1):  # each number of replicas has its own sets
            node.rows(f"CREATE TABLE t{number} (k int PRIMARY KEY, v text) WITH (shards = 1, replicas = {number})")
        expect_equal(node.rows("SELECT count(DISTINCT set_id) FROM dbaspot.shards"), [[str(SETS)]])

        def use(number):
            for first in range(0, ROWS, BATCH):
                node.rows(f"INSERT INTO t{number} SELECT g, repeat(md5(g::text), 30) FROM generate_series({first + 1}, {first + BATCH}) g")
            return node.rows(f"SELECT count(*) FROM t{number} WHERE v = repeat(md5(k::text), 30)")

        expect_equal(list(BACKGROUND.map(use, range(1, SETS + 1))), [[[str(ROWS)]]] * SETS)
        peak_mb = megabytes(node, "VmHWM")
        print(f"{peak_mb} MB at the peak, {program_mb} MB at the start")
        expect(peak_mb <= 1.1 * LIMIT_MB + program_mb, "too much memory")


def test_a_large_commit_is_not_copied_into_memory(program):
    limit_mb, rows = 64, 100000  # 200 MB
    with ShardedCluster(program, size=0, flags=(*STEADY, "--memory-limit", f"{limit_mb}MB", "--threads", "2")) as cluster:
        node = cluster.add()
        node.rows("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (shards = 1, tier = rows)")
        with wire.AnonymousPeak(node.process) as peak:
            node.rows(f"INSERT INTO t SELECT g, repeat('x', 2000) FROM generate_series(1, {rows}) g")
        print(f"{peak.megabytes} MB at the peak")
        expect_equal(node.rows("SELECT count(*) FROM t"), [[str(rows)]])
        expect(peak.megabytes <= 1.25 * limit_mb, "too much memory")


def test_many_small_rows_on_many_shards(program):
    limit_mb, rows = 128, 2000000
    with ShardedCluster(program, size=0, flags=(*STEADY, "--memory-limit", f"{limit_mb}MB", "--threads", "2")) as cluster:
        node = cluster.add()
        node.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 12)")
        with wire.AnonymousPeak(node.process) as peak:
            node.rows(f"INSERT INTO t SELECT generate_series(1, {rows})")
        print(f"{peak.megabytes} MB at the peak")
        expect_equal(node.rows("SELECT count(*) FROM t"), [[str(rows)]])
        expect(peak.megabytes <= limit_mb, "too much memory")


if __name__ == "__main__":
    wire.main()
