#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access paths against plain scans at the same snapshot, under concurrent writes and crashes.

    tests/paths/concurrent_test.py DBASPOT [TEST...]      DBASPOT_SEED picks the statements; SOAK=1 adds shards
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parent.parent / name) for name in ("backup", "random", "shard")]

from fixture import ROUNDS, SEED, Client, case, expect, kill, sql, wire
from paths_test import Generator
from sharded import ShardedServer

FLAGS = ("--row-group-rows", "16", "--cache-limit", "1MB")
CONFLICTS = ("40001", "40P01", "23505")


def has_conflict(answer):
    error = wire.error_of(answer)
    expect(error is None or error in CONFLICTS, str(answer))
    return error is not None


def compare(client, generator):
    """False if the transaction ended with a conflict."""
    text, _ = generator.query()
    kinds, values = zip(*generator.parameters, ("int", "0"), strict=True)
    statement = f"deallocate all; prepare q ({', '.join(kinds)}) as {text}; execute q ({', '.join(values)})"
    results = []
    for mode in "off", "force":
        answer = client.run(f"set local dbaspot.fast_paths = {mode}; {statement}")
        if has_conflict(answer):
            return False
        results.append(sorted(repr(reply.columns()) for reply in answer if reply.kind == "D"))
    expect(results[0] == results[1], f"{statement}: {results[1][:9]}, not {results[0][:9]}")
    return True


def work(server, seed, indexes):
    """Returns the number of comparisons."""
    generator, compared = Generator(seed), 0
    generator.indexes = indexes
    with Client(server) as client:
        for _ in range(10):
            client.rows(f"set dbaspot.concurrency = {generator.choice(['optimistic', 'pessimistic'])}")
            client.rows("begin isolation level repeatable read")
            for step in range(4):
                if (step == 2 and has_conflict(client.run(generator.change()))) or not compare(client, generator):
                    break
                compared += 1
            has_conflict(client.run("commit"))
            client.rows(generator.choice(["checkpoint", "vacuum", *["select"] * 8]))
    return compared


@case
def test_writers_and_crashes(site):
    server = site.start("a", *FLAGS)
    for turn in range(2 * ROUNDS):
        seed = SEED * 10000 + turn * 10
        generator = Generator(seed)
        schema = list(generator.schema())
        # The queries sort by id, so it must stay unique.
        sql(server, *schema, "create unique index on x (id); create unique index on y (id)", "vacuum")
        with Client(server) as client:
            client.send(*(wire.query(generator.change() if i % 8 else "checkpoint") for i in range(1, 30)))
            for _ in range(generator.randrange(3, 16)):
                client.until_ready()
            kill(server)
        server = site.start("a", *FLAGS)
        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(work, server, seed + i, generator.indexes) for i in (1, 2, 3)]
            expect(sum(worker.result() for worker in workers) > 60, "no comparison saw own writes")


def check_hidden_versions(server):
    """Each history leaves an own write over a version whose index entries it did not remove."""
    repeatable = "begin isolation level repeatable read; table t"
    optimistic = "begin; set local dbaspot.concurrency = optimistic; "
    histories = [  # ours, theirs, ours, the error of a commit
        (repeatable, "delete from t where id = 1", "insert into t values (1, -1, -1)", None),
        (repeatable, "delete from t where id = 1", "update t set id = 1 where id = 2", None),
        (optimistic + "update t set k = -1 where id = 1", "update t set k = -2 where id = 1", "", "40001"),
        (optimistic + "update t set n = 1", "delete from t where id = 1", "", "40001"),
        (optimistic + "delete from t where id = 1", "update t set k = -2 where id = 1", "", "40001"),
        (optimistic + "insert into t values (0, -1, -1)", "insert into t values (0, -2, -2)", "", "40001")]
    queries = ["select id, k from t where k < 3", "select * from t where k < 3", "select * from t where u = 1",
               "select * from t where k = 1 or u = 1", "select t.* from generate_series(-2, 2) g join t on k = g"]
    with Client(server) as ours, Client(server) as theirs:
        ours.rows("create table t (id int primary key, k int, u int unique, n int); create index on t (k)")
        ours.rows("set dbaspot.fast_paths = force")
        for before, concurrent, after, error in histories:
            theirs.rows("delete from t; insert into t select g, g, g from generate_series(1, 50) g")
            ours.rows(before)
            theirs.rows("insert into t values (99, 99, 99)")
            ours.rows(queries[0])  # an unrelated commit does no harm
            theirs.rows(concurrent)
            ours.rows(after + "; savepoint s")
            for query in queries:
                answer = ours.run(query)
                if wire.error_of(answer) != "40001":
                    found = [reply.columns() for reply in answer if reply.kind == "D"]
                    plain = ours.run(f"set local dbaspot.fast_paths = off; {query}")
                    wanted = [reply.columns() for reply in plain if reply.kind == "D"]
                    expect(has_conflict(plain) or sorted(found) == sorted(wanted), f"{before}; {query}: {found}")
                ours.rows("rollback to s")
            expect(wire.error_of(ours.run("commit")) == error, f"{before}; {after}: commit")


@case
def test_hidden_versions(site):
    check_hidden_versions(site.start("a"))


def test_hidden_versions_in_shards(program):
    with ShardedServer(program) as server:
        check_hidden_versions(server)


if __name__ == "__main__":
    wire.main()
