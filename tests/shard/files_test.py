#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sharded tables to and from files, for a client of a follower.

    tests/shard/files_test.py PROGRAM [TEST...]"""

import gzip
import json
import tempfile
from pathlib import Path

from sharded import ShardedServer, expect_equal, expect_error, wire

SUMMARY = "SELECT count(*), sum(k), sum(p), md5(string_agg(v, '' ORDER BY k)) FROM {}".format


def copied_out(client, options):
    answer = client.run(f"COPY t TO STDOUT ({options})")
    expect_equal(wire.error_of(answer), None)
    return b"".join(message.body for message in answer if message.kind == "d")


def upload(client, data):
    client.send(wire.query("COPY u FROM STDIN (FORMAT parquet)"))
    expect_equal(wire.kinds(client.until("GZ")), "G")
    client.send(wire.message("d", data))
    client.send(wire.message("c"))
    return wire.error_of(client.until_ready())


def test_files(program):
    with ShardedServer(program, on_follower=True) as server, tempfile.TemporaryDirectory() as root, wire.Client(server) as c:
        c.rows("CREATE TABLE t (k int PRIMARY KEY, p int, v text) WITH (shards = 3); CREATE TABLE u (k int PRIMARY KEY, p int, v text) "
               "WITH (shards = 2); CREATE ROLE analyst; GRANT ALL ON t, u TO analyst")
        server.cluster.await_shards()
        c.rows("INSERT INTO t SELECT g, g % 5, md5(g::text) FROM generate_series(1, 3000) g")
        wanted = c.rows(SUMMARY("t"))

        def has_arrived():
            expect_equal(c.rows(SUMMARY("u")), wanted)
            c.rows("DELETE FROM u")

        c.rows("SET ROLE analyst")
        data = copied_out(c, "FORMAT parquet")
        expect_equal(upload(c, data), None)
        has_arrived()
        c.rows("BEGIN; INSERT INTO u VALUES (7)")  # the transaction moves to the leader, with its row
        expect_equal(upload(c, data), "23505")
        c.rows("ROLLBACK")
        expect_equal(sorted(json.loads(line)["k"] for line in copied_out(c, "FORMAT json").splitlines()), list(range(1, 3001)))
        expect_error(c, f"COPY t TO '{root}/denied' (PARTITION_BY p)", "42501")
        expect_error(c, f"SELECT * FROM iceberg_scan('{root}')", "42501")
        c.rows("RESET ROLE")

        for statements in (f"COPY t TO '{root}/t.gz'; COPY u FROM '{root}/t.gz'",
                           f"COPY t TO '{root}/t.zst' (FORMAT json); INSERT INTO u SELECT * FROM read_json('{root}/t.zst')",
                           f"COPY t TO '{root}/t' (FORMAT parquet, PARTITION_BY p); COPY u FROM '{root}/t' (FORMAT parquet)"):
            c.rows(statements)
            has_arrived()
        expect_error(c, f"SET LOCAL statement_timeout = 300; COPY (SELECT * FROM t, generate_series(1, 1000000000) g) TO '{root}/late' "
                     "(PARTITION_BY p)", "57014")
        expect_equal(Path(root, "late").exists(), False)

        Path(root, "dirty.gz").write_bytes(gzip.compress(b"k,p,v\n1,2,a\n2,x,b\n3,4,c\n"))
        source = f"read_csv('{root}/dirty.gz', store_rejects => true) AS f (k int, p int, v text)"
        for consistency, statement in (("eventual", "SELECT *"), ("read_committed", "SELECT *"), ("read_committed", "INSERT INTO u SELECT *")):
            with wire.Client(server) as other:
                other.rows(f"SET dbaspot.consistency = '{consistency}'")
                other.rows(f"{statement} FROM {source}")
                expect_equal(other.rows("SELECT csv_line FROM dbaspot.reject_errors"), [["2,x,b"]])
        expect_equal(c.rows("SELECT k FROM u ORDER BY k"), [["1"], ["3"]])


if __name__ == "__main__":
    wire.main()
