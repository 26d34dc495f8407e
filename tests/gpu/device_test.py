#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kernels on PoCL give the CPU's results, with each hash strategy. SOAK=1 runs many more random queries.

    tests/gpu/device_test.py DBASPOT [TEST...]
"""

import re
from pathlib import Path

import suites
from answers import equal, fails
from sharded import ShardedCluster
from suites import QUERIES, TABLES, compare, counters, device_server, fallbacks
from wire import Client, expect, main, wait_for

TOTAL = "SELECT count(*), sum(price) FROM f WHERE tag <> 'bb'"


def test_results_equal_the_cpus(program):
    with device_server(program) as (_, client):
        suites.run_queries(client, 20000)
        equal(fallbacks(client), [0, 0, 0])
        client.rows("SET dbaspot.gpu = force")
        ids = [int(row[0]) for row in client.rows(QUERIES[3])]
        expect(ids == sorted(ids), "a filter keeps the order of its input")
        client.rows("DELETE FROM f; DELETE FROM d")
        for sql in QUERIES:
            compare(client, sql)


def test_inputs_larger_than_the_memory_stream(program):
    with device_server(program, "--gpu-memory-limit=256kB") as (_, client):
        suites.run_queries(client, 20000)
        equal(fallbacks(client), [0, 0, 0])
        sent, used = counters(client, "bytes_sent", "used_bytes")
        expect(sent > 20 * (256 << 10) and used <= 256 << 10, f"{sent} bytes sent, {used} used")
        compare(client, "SELECT count(*), sum(a.small) FROM f a JOIN f b ON a.id = b.id + 1", ["linear"])
        equal(fallbacks(client), [0, 1, 0])


def test_the_cpu_raises_errors_and_takes_large_values(program):
    with device_server(program) as (_, client):
        client.rows("CREATE TABLE t (id int, i int, b bigint, n numeric(30, 2), x float8)")
        sql = "SELECT sum(i + i), sum(b * b), sum(100 / i), sum(n * n), max(x * x), sum(x) FROM t WHERE id > 0"
        cases = [("1, 2147483647, 1, 1, 1", "22003"), ("1, 1, 3037000500, 1, 1", "22003"), ("1, 0, 1, 1, 1", "22012"),
                 ("1, 1, 1, 1, 1e200", "22003"), ("1, 1, 1, 1, 1e-200", "22003"), ("1, 1, 1, 1e12, 1", None), ("1, 1, 1, 1e25, 1", None),
                 ("1, 1, 1, 1, 'NaN'", None), ("1, 1, 1, 'NaN', 1", None), ("0, 0, 1, 1, '-Infinity'", None)]
        for done, (row, sqlstate) in enumerate(cases):
            client.rows(f"TRUNCATE t; INSERT INTO t VALUES ({row}), (2, -1073741824, -3037000499, -0.01, 0), (0, 0, 1 << 62, 1e15, 1e300)")
            found = compare(client, sql, ["linear"])
            equal(found[1] if found[0] == "error" else None, sqlstate)
            equal(fallbacks(client), [0, 0, done + 1])
        client.rows("SET dbaspot.gpu = force")
        expect("GPU Fallback: CPU" in str(client.rows("EXPLAIN ANALYZE " + sql)), "the fallback in EXPLAIN")
        client.rows("DELETE FROM t WHERE x = '-Infinity'")
        compare(client, sql)
        equal(fallbacks(client), [0, 0, len(cases) + 1])


def test_the_cpu_takes_a_narrow_nan(program):
    with device_server(program) as (_, client):
        client.rows("CREATE TABLE t (n numeric(8, 2)); INSERT INTO t VALUES (1), ('NaN')")
        equal(compare(client, "SELECT sum(n) FROM t WHERE n > 0", ["linear"])[1], [[b"NaN"]])


def test_filtered_rows_raise_no_errors(program):
    with device_server(program) as (_, client):
        client.rows("""CREATE DOMAIN small AS int CHECK (VALUE < 2); CREATE TABLE t (i int, s text, unit text);
            INSERT INTO t VALUES (1, 't', 'day'), (2, 'no such.thing', 'timezone')""")
        for done, value in enumerate(("s::regclass", "to_tsquery(s)", "i::small::text", "date_trunc(unit, timestamp '2020-01-01')::text")):
            equal(compare(client, f"SELECT count({value}) FROM t WHERE i = 1", ["linear"])[1], [[b"1"]])
            equal(fallbacks(client), [0, 0, done + 1])


def test_the_cache_follows_snapshots(program):
    with device_server(program, "--row-group-rows=1000") as (server, client), Client(server) as old:
        def hits(session=client):
            before = counters(client, "cache_hits")[0]
            compare(session, TOTAL, ["linear"])
            return counters(client, "cache_hits")[0] - before

        client.rows(TABLES.format(rows=5000))
        equal([hits(), hits()], [0, 1])
        then = client.value("SELECT clock_timestamp()")
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1 FROM d")
        client.rows("VACUUM")
        client.rows("INSERT INTO d VALUES (1)")
        equal([hits(), hits(old)], [1, 1])
        client.rows("BEGIN; UPDATE f SET price = 1 WHERE id < 100")
        equal([hits(), hits(old)], [0, 1])
        client.rows("COMMIT")
        equal([hits(), hits(old), hits()], [0, 0, 1])
        old.rows(f"ROLLBACK; BEGIN; SET LOCAL dbaspot.read_timestamp = '{then}'")
        equal(hits(old), 0)
        old.rows("ROLLBACK")
        for change in ("INSERT INTO f (id, price, tag) SELECT i, 2, 'z' FROM generate_series(9000, 90000) i", "DELETE FROM f WHERE id > 50",
                       "ALTER TABLE f ALTER price TYPE numeric(12, 2) USING price + 1", "TRUNCATE f"):
            client.rows(f"BEGIN; {change}")
            equal(hits(), 0)
            client.rows("COMMIT")
            equal([hits(), hits()], [change == "TRUNCATE f", 1])  # its new, empty relation was cached before the commit
        client.rows("INSERT INTO f (id, price, tag) VALUES (1, 1, 'a'), (2, 2, 'b'); PREPARE p AS " + TOTAL.replace("'bb'", "$1"))
        equal([compare(client, f"EXECUTE p('{tag}')")[1] for tag in "abab"], [[[b"1", b"2.00"]], [[b"1", b"1.00"]]] * 2)
        client.rows("CREATE ROLE ann; GRANT ALL ON f TO ann; ALTER TABLE f ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON f USING (id = 2)")
        hits()
        equal(compare(client, "SET ROLE ann; " + TOTAL)[1], [[b"1", b"2.00"]])


def test_an_exploding_join_can_be_cancelled(program):
    with device_server(program) as (_, client):
        client.rows("CREATE TABLE t AS SELECT 1 AS k, i FROM generate_series(1, 3000) i; ANALYZE")
        sql = "SELECT count(*), sum(a.i - b.i) FROM t a JOIN t b USING (k) WHERE a.i <> b.i"
        compare(client, sql, ["cuckoo"])
        client.rows("INSERT INTO t SELECT 1, i FROM generate_series(1, 300000) i")
        fails(client, f"SET statement_timeout = '1s'; {sql}", "57014")
        equal(fallbacks(client), [0, 0, 0])


def test_auto_measures_before_it_chooses(program):
    for flags, measured in (((), None), (("--gpu-device=opencl",), "t")):
        with device_server(program, "--dbaspot-gpu=auto", *flags) as (_, client):
            client.rows("CREATE TABLE t AS SELECT i FROM generate_series(1, 120000) i; ANALYZE")
            expect("GPU" not in str(client.rows("EXPLAIN SELECT sum(i) FROM t")), "no history yet")
            equal(client.value("SELECT sum(i) FROM t"), str(120000 * 120001 // 2))
            equal(client.rows("SELECT kind, pipelines, transfer_gb_per_second > 0 FROM dbaspot.devices"), [["cpu", "0", measured]])
    with device_server(program, "--dbaspot-gpu=force", OCL_ICD_VENDORS="none.icd") as (_, client):
        equal(client.value("CREATE TABLE t AS SELECT 1 AS i; SELECT sum(i) FROM t"), "1")
        equal(client.rows("TABLE dbaspot.devices"), [])


def test_drivers_leave_signals_alone(program):
    with device_server(program) as (server, client):
        def caught():
            return re.search(r"SigCgt:.*", Path(f"/proc/{server.process.pid}/status").read_text())[0]

        before = caught()
        client.rows("CREATE TABLE t AS SELECT 1 AS i")
        compare(client, "SELECT sum(i) FROM t")
        equal((caught(), counters(client, "pipelines")), (before, [3]))


def test_fragments_run_on_the_node_with_a_device(program):
    with suites.environment(), ShardedCluster(program, size=2, flags=("--gpu-device=none", "--dbaspot-fragment-rows=0")) as cluster:
        equipped = cluster.add("--gpu-device=opencl", "--dbaspot-gpu=force")
        with cluster.leader().connect() as client, equipped.connect() as watcher:
            client.rows("CREATE TABLE t (id int PRIMARY KEY, v int) WITH (shards = 3); INSERT INTO t SELECT i, i % 5 FROM generate_series(1, 3000) i")
            sql = "SELECT v, sum(id) FROM t GROUP BY v"
            wait_for(lambda: compare(client, sql) and "GPU Partial HashAggregate" in str(client.rows("EXPLAIN ANALYZE " + sql)), "a fragment")
            client.rows("UPDATE t SET v = 9 WHERE id < 50")
            compare(client, sql)
            equal(fallbacks(watcher), [0, 0, 0])
            expect(counters(watcher, "pipelines")[0] > 0, "pipelines on the equipped node")


def test_tpch_answers_equal_the_cpus(program):
    with device_server(program) as (server, client):
        suites.run_tpch(program, server, client)
        equal(fallbacks(client), [0, 0, 0])
        expect(counters(client, "pipelines")[0] >= 22 * 3, "every query has a pipeline")


def test_random_queries_equal_the_cpus(program):
    with device_server(program) as (_, client):
        suites.run_random(client, suites.SEEDS)
        equal(fallbacks(client)[:2], [0, 0])
        expect(counters(client, "pipelines")[0] >= 15, "pipelines")


if __name__ == "__main__":
    main()
