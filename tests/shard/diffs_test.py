#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long rows that are stored as differences from their column files stay whole wherever they are copied.

    tests/shard/diffs_test.py PROGRAM"""

import hashlib
import random
import time

from sharded import STEADY, ShardedCluster, expect, expect_equal, wait_for, wire

ROWS, PARTS = 6000, 40
BODY = " || ".join(f"md5((i + {n}000000)::text)" for n in range(1, PARTS + 1))
DIGEST = "SELECT count(*), md5(string_agg(id || ':' || n || body, '' ORDER BY id)) FROM long"


def md5(value):
    return hashlib.md5(str(value).encode()).hexdigest()


def test_diffs_survive_moves_restores_and_erasure(program):
    counters = dict.fromkeys(range(1, ROWS + 1), 0)

    def expected():
        rows = (f"{i}:{n}" + "".join(md5(i + part * 1000000) for part in range(1, PARTS + 1)) for i, n in counters.items())
        return [[str(len(counters)), md5("".join(rows))]]

    with ShardedCluster(program, size=2, flags=(*STEADY, "--cache-limit", "2MB", "--row-group-rows", "500", "--delta-generation-size", "2MB")) as cluster:
        def stored(pattern):
            return [path for node in cluster.nodes for path in node.data.rglob(pattern)]

        def look_up():
            keys = random.sample(sorted(counters), 200)
            cluster.rows("SET dbaspot.spot = off;" + ";".join(f"SELECT * FROM long WHERE id = {i}" for i in keys))
            return sum(path.stat().st_size for path in stored("*.rows")) > ROWS * PARTS * 16

        def update(remainder):
            """Returns the bytes of each row store's next flush, which has the updated rows."""
            cluster.rows("VACUUM")
            wait_for(look_up, "the row files")
            before = set(stored("*.sst"))
            cluster.leader().rows(f"UPDATE long SET n = n + 1 WHERE id % 11 = {remainder}")
            counters.update({i: n + 1 for i, n in counters.items() if i % 11 == remainder})
            time.sleep(3)  # only versions that every snapshot sees become diffs
            for _ in range(30):  # CHECKPOINT does not flush the shards
                cluster.leader().rows("UPDATE filler SET body = repeat('x', 1000)")
            expect_equal(cluster.rows(DIGEST), expected())
            firsts = {path.parent: path for path in sorted(set(stored("0*.sst")) - before, reverse=True)}
            return sum(path.stat().st_size for path in firsts.values())

        cluster.rows("CREATE TABLE long (id int PRIMARY KEY, n int, body text) WITH (shards = 2, replicas = 1, tier = 'columns')")
        cluster.rows("CREATE TABLE filler (id int PRIMARY KEY, body text) WITH (shards = 2, replicas = 1, tier = 'rows')")
        cluster.leader().rows("INSERT INTO filler SELECT generate_series(1, 200)")
        cluster.leader().rows(f"INSERT INTO long SELECT i, 0, {BODY} FROM generate_series(1, {ROWS}) i")
        cluster.rows("ANALYZE")
        wait_for(lambda: 0 < update(0) < ROWS // 11 * PARTS * 8, "the diffs", 120)

        backups, restored = cluster.directory / "backups", cluster.directory / "restored"
        for arguments in ("backup", cluster.leader().url, "--to", backups), ("restore", "--from", backups, "--data", restored), ("check", restored):
            result = cluster.run(*arguments)
            expect(result.returncode == 0, f"{arguments}: {result.stdout}{result.stderr}")
        expect_equal([cluster.run("shell", restored, "-Atc", DIGEST).stdout.strip().split("|")], expected())

        for change in "replicas = 2", "shards = 4":
            cluster.rows(f"ALTER TABLE long SET ({change}); ALTER TABLE filler SET ({change})")
            cluster.await_shards()
            expect_equal(cluster.rows(DIGEST), expected())
            update(2)

        cluster.rows("DELETE FROM long WHERE id = 2")
        del counters[2]
        cluster.rows("VACUUM (ERASE)")
        for node in cluster.nodes:
            cluster.restart(node)
        expect_equal(cluster.rows(DIGEST), expected())


if __name__ == "__main__":
    wire.main()
