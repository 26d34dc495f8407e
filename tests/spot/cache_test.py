#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The hot-row cache against a model, and its admission, prefetching and warming.

    tests/spot/cache_test.py DBASPOT [TEST...]      DBASPOT_SEED replays a run; SOAK=1 runs longer
"""

import random
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "backup"))

from fixture import ROUNDS, SEED, STEADY, Client, Cluster, case, expect, kill, sql, wait_for, wire

TINY = ("--cache-limit", "1MB")
ROWS = 12000
# Pushes earlier changes out of memory, even if large values are compressed.
FILL = "update filler set x = (select string_agg(md5(random()::text), '') from generate_series(1, 40000))"
# Wide enough that reading a row from a file is worth prefetching, even in an optimized build.
WIDE = (f"create table t (id int primary key, parent int, rank int, {', '.join(f'c{i} text' for i in range(6))})",
        f"insert into t select i, i * 7919 % 1500, i * 7919 % {ROWS}{', md5(i::text)' * 6}"
        f" from generate_series(0, {ROWS - 1}) i", "vacuum analyze")


def figure(client, name):
    return int(client.value(f"select coalesce(sum({name}), 0) from dbaspot.spot where table_name = 't'"))


def read(client, keys):
    client.rows(";".join(f"select * from t where id = {key}" for key in keys))


def compare(client, model, rng):
    keys = sorted(rng.sample(range(24), rng.choice([1, 1, 6])))
    query = f"select id, n from t where {rng.choice(['id', 'u'])} in ({str(keys)[1:-1]}) order by id"
    rows, wanted = client.rows(query), [[str(key), str(model[key])] for key in keys if key in model]
    expect(rows == wanted, f"{query}: {rows}, not {wanted}")


def run_model(site, name, options):
    """Readers at old and new snapshots, while rows change and move between the tiers."""
    rng, model = random.Random(SEED), dict.fromkeys(range(24), 0)
    server = site.start(name, *TINY)
    sql(server, f"create table t (id int primary key, u int unique, n int) {options}",
        "insert into t select i, i, 0 from generate_series(0, 1500) i",
        "create table filler as select '' x", "vacuum analyze")
    for _ in range(2 * ROUNDS):
        with Client(server) as writer, Client(server) as first, Client(server) as second:
            readers = {writer: model}
            for step in range(120):
                key, action = rng.randrange(24), rng.randrange(20)
                if action < 8:
                    writer.rows(f"insert into t values ({key}, {key}, {step}) on conflict (id) do update set n = {step}")
                    model[key] = step
                elif action < 11:
                    writer.rows(f"delete from t where id = {key}")
                    model.pop(key, None)
                elif action < 13:
                    writer.rows("begin; update t set n = -1 where id < 24")
                    compare(writer, dict.fromkeys(model, -1), rng)
                    writer.rows("rollback")
                elif action < 17:
                    reader = rng.choice([first, second])
                    reader.rows("commit; begin isolation level repeatable read; select from t limit 1")
                    readers[reader] = dict(model)
                else:  # pushes the changes out of memory
                    writer.rows("update filler set x = repeat('x', 1200000)")
                    writer.rows(rng.choice(["checkpoint", "vacuum t"]))
                for reader, state in readers.items():
                    compare(reader, state, rng)
            expect(figure(writer, "hits") > 50, "the cache was hardly used")
        kill(server)
        server = site.start(name, *TINY)


@case
def test_model(site):
    run_model(site, "columns", "")
    run_model(site, "rows", "with (tier = 'rows')")


@case
def test_deletion_survives_merges_in_memory(site):
    server = site.start("a", *TINY)
    sql(server, "create table t (id int primary key, n int) with (tier = 'rows'); insert into t values (1, 1)",
        "create table filler as select '' x", FILL, "checkpoint")
    with Client(server) as client:
        wait_for(lambda: read(client, [1]) or figure(client, "hits"), "caching the row")
        client.rows("delete from t")
        for key in range(2, 14):
            sql(server, f"insert into t values ({key})", "checkpoint")
            expect(client.rows("select * from t where id = 1") == [], "a deleted row came back")


@case
def test_differential_under_writes(site):
    server = site.start("a", *TINY)
    sql(server, "create table t (id int primary key, n int)",
        "insert into t select i, 0 from generate_series(0, 1500) i", "vacuum analyze")
    statements = [statement for i in range(12 * ROUNDS) for statement in (
        f"update t set n = n + 1 where id % 7 = {i % 7}", "vacuum" if i % 2 else "checkpoint",
        f"alter table t add c{i} int default {i}" if i % 5 == 0 else "select")]
    query = "select * from t where id in (1, 2, 3, 4, 5, 6, 7) order by id"
    with ThreadPoolExecutor() as pool, Client(server) as client:
        writer = pool.submit(sql, server, *statements)
        while not writer.done():
            cached = client.rows(f"begin isolation level repeatable read; {query}")
            expect(cached == client.rows(f"set local dbaspot.spot = off; {query}; commit"), "they differ")
        writer.result()


@case
def test_admission_and_restart(site):
    server = site.start("a", *TINY)
    sql(server, *WIDE, "create role stranger")
    hot = random.Random(SEED).sample(range(ROWS), 50)
    explain = f"explain analyze select * from t where id = {hot[0]}"
    with Client(server) as client:
        read(client, hot * 8)
        client.rows("select max(t::text) from t")
        read(client, range(4000))
        expect(0 < figure(client, "bytes") <= 768 * 1024, "the cache exceeds its share")
        hits = figure(client, "hits")
        read(client, hot)
        expect(figure(client, "hits") - hits >= 48, "a scan flushed the hot rows")
        expect("Spot Cache Hits: 1" in str(client.rows(explain)), "EXPLAIN shows no hit")
        expect("Spot" not in str(client.rows(f"set dbaspot.spot = off; {explain}")), "it is not off")
        expect(client.rows("set role stranger; table dbaspot.spot") == [], "a stranger sees figures")
    server.stop()
    with Client(site.start("a", *TINY)) as client:
        wait_for(lambda: figure(client, "warmed") >= 48, "warming")


@case
def test_a_report_does_not_fill_the_cache(site):
    server = site.start("a")
    sql(server, *WIDE)
    report = ("select sum((select parent from t where id = i and random() < 2))"
              f" from generate_series(0, {ROWS - 1}) i")
    with Client(server) as client:
        for _ in range(5):
            expect(int(client.value(report)) == sum(i * 7919 % 1500 for i in range(ROWS)), "the sum")
        expect(0 < figure(client, "rows") <= 512, f"{figure(client, 'rows')} rows were decoded whole")


@case
def test_predictors(site):
    server = site.start("a", *TINY)
    sql(server, *WIDE, "create index on t (parent); create index on t (rank)",
        "create table parent (id int primary key); insert into parent select generate_series(0, 1499); analyze")
    patterns = {
        "stride": lambda i: [f"select * from t where id = {i * 37}"],
        "next page": lambda i: [f"select * from t where rank > {i * 10} order by rank limit 10"],
        "previous page": lambda i: [f"select * from t where rank < {ROWS - i * 10} order by rank desc limit 10"],
        "children": lambda i: [f"select * from {table} = {i * i % 1499}"
                               for table in ("parent where id", "t where parent")],
    }
    for name, pattern in patterns.items():
        with Client(server) as client:
            wanted = figure(client, "prefetch_hits") + 20
            statements = (statement for i in range(300) for statement in pattern(i))
            while figure(client, "prefetch_hits") < wanted:
                statement = next(statements, None)
                expect(statement, f"{name} was not predicted")
                client.rows(f"{statement}; select pg_sleep(0.003)")
    with Client(server) as client:  # each run ends just as it is recognized
        before = figure(client, "prefetched")
        for start in random.Random(SEED).sample(range(4000), 100):
            read(client, range(start, start + 4 * 211, 211))
        expect(figure(client, "prefetched") - before < 100 * 32 / 2, "wrong predictions went on")


def test_warming_after_failover(program):
    with Cluster(program, flags=(*STEADY, "--row-group-rows", "1000", "--autovacuum=off", *TINY)) as cluster:
        leader = cluster.leader()
        for statement in WIDE:
            leader.rows(statement)
        cluster.settle()
        rest = [node for node in cluster.nodes if node is not leader]
        for node in rest:  # so that their rows are on disk
            node.stop()
            node.start()
            cluster.settle()
        with leader.connect() as client:
            commits = client.value("select commits from dbaspot.storage")
            read(client, list(range(0, 500, 10)) * 20)
            wait_for(lambda: client.value("select commits from dbaspot.storage") != commits, "saving the keys")
        cluster.settle()
        leader.kill()
        with cluster.leader(rest).connect() as client:
            wait_for(lambda: figure(client, "warmed") >= 48, "warming")


if __name__ == "__main__":
    wire.main()
