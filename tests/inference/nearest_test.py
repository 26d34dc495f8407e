#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random tables, histories and searches: an answer through a vector index against the exact one.

Every answer must have as many rows as the exact one, in order, without repeats, each a row that the query without its
LIMIT has. Recall is checked over all searches of a table. DBASPOT_SEED picks the seed, and SOAK=1 runs more rounds.

    build/venv/bin/python tests/inference/nearest_test.py DBASPOT [TEST...]
"""

import os
import random

from vectors import Points, copy, exact, plan

from wire import Client, Server, expect, main  # isort: skip
from fixture import STEADY, Cluster

SEED = int(os.environ.get("DBASPOT_SEED", "1"))
ROUNDS = 60 if os.environ.get("SOAK") else 4
ROWS = 1200
CLASSES = {"l2": "<->", "ip": "<#>", "cosine": "<=>", "l1": "<+>"}
FILTERS = ("true", "true", "kind = 7", "kind < 50", "kind % 10 = 3", "kind > 1000", "id BETWEEN 200 AND 900", "id > 1190",
           "note LIKE '%1'", "kind IN (SELECT kind FROM kinds WHERE shown)", "v IS NOT NULL",
           "NOT EXISTS (SELECT FROM kinds k WHERE k.kind = t.kind AND k.shown)")
SOURCES = ("t", "t", "t", "t JOIN kinds USING (kind)", "t LEFT JOIN kinds USING (kind)",
           "t JOIN (SELECT kind FROM kinds WHERE kind < 3) few USING (kind)")


class History:
    def __init__(self, client: Client, seed: int, layout: str) -> None:
        self.client, self.seed, self.chance = client, seed, random.Random(seed)
        self.dimensions = self.chance.choice((3, 20, 100))
        self.point = Points(self.chance, self.dimensions)
        self.next_id = self.found = self.wanted = self.indexed = self.indexable = 0
        self.layout = layout
        self.create(layout)

    def create(self, layout: str) -> None:
        chance, run = self.chance, self.client.rows
        stored, searched = chance.choice((("vector", "vector"), ("halfvec", "halfvec"), ("vector", "halfvec")))
        metric = list(CLASSES)[self.seed % len(CLASSES)]
        self.key = "v" if stored == searched else f"(v::halfvec({self.dimensions}))"
        self.operator = CLASSES[metric]
        columns = f"(id int {chance.choice(('PRIMARY KEY', 'PRIMARY KEY', ''))}, kind int, note text, v {stored}({self.dimensions}))"
        options = f"tier = columns, row_group_rows = {chance.choice((40, 500))}"
        run("RESET ROLE; DROP TABLE IF EXISTS t, kinds; SET dbaspot.fast_paths = force")
        if layout == "partitioned":
            run(f"CREATE TABLE t {columns} PARTITION BY HASH (id)")
            for i in range(2):
                run(f"CREATE TABLE t{i} PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER {i}) WITH ({options})")
        else:
            run(f"CREATE TABLE t {columns} WITH ({options}{', shards = 3' if layout == 'sharded' else ''})")
        run("CREATE TABLE kinds AS SELECT i AS kind, i % 4 = 0 AS shown FROM generate_series(0, 79) i")
        method = "hnsw" if metric == "l1" else chance.choice(("hnsw", "hnsw", "ivfflat"))
        steps = [lambda: self.insert(ROWS), lambda: run(f"CREATE INDEX nearest ON t USING {method} ({self.key} {searched}_{metric}_ops)")]
        chance.shuffle(steps)
        for step in steps:
            step()
        run("VACUUM t")
        policy = chance.choice(("kind % 20 = 0", "kind IN (SELECT kind FROM kinds WHERE shown)"))
        run(f"GRANT SELECT ON t, kinds TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING ({policy})")

    def value(self) -> str | None:
        special = self.chance.randrange(100)
        return None if special == 0 else str([0] * self.dimensions) if special == 1 else self.point()

    def insert(self, count: int) -> None:
        ids = range(self.next_id, self.next_id + count)
        self.next_id += count
        copy(self.client, "t", [(i, self.chance.randrange(100), f"note {i}", self.value()) for i in ids])

    def change(self, target: str) -> None:
        chance, run = self.chance, self.client.rows
        nearest = f"(SELECT id FROM t ORDER BY {self.key} {self.operator} '{target}' LIMIT {chance.choice((1, 30, 150))})"
        chance.choice((lambda: self.insert(chance.choice((1, 100))),
                       lambda: run(f"DELETE FROM t WHERE id IN {nearest}"),
                       lambda: run(f"UPDATE t SET v = v + v, kind = kind + 1 WHERE id IN {nearest}"),
                       lambda: run(f"UPDATE t SET v = '{target}' WHERE id = {chance.randrange(self.next_id)}"),
                       lambda: run(f"UPDATE t SET note = 'new' WHERE id % 9 = {chance.randrange(9)}")))()

    def search(self, target: str) -> None:
        chance, client = self.chance, self.client
        sides = [self.key, f"'{target}'"]
        chance.shuffle(sides)
        whole = (f"SELECT id, kind, note, {f' {self.operator} '.join(sides)} AS distance FROM {chance.choice(SOURCES)}"
                 f" WHERE {chance.choice(FILTERS)} ORDER BY distance")
        limit, offset = chance.choice((1, 5, 10, 10, 60, 2000)), chance.choice((0, 0, 0, 7))
        search = f"{whole} LIMIT {limit} OFFSET {offset}"
        role = chance.choice(("NONE", "NONE", "reader"))
        client.rows(f"SET ROLE {role}; SET hnsw.ef_search = {chance.choice((10, 40, 200))}")
        self.indexable += (self.layout, role) != ("partitioned", "reader")  # partitions under a policy are searched exactly
        self.indexed += "Order By" in plan(client, search)
        found, everything = client.rows(search), exact(client, whole)
        client.rows("RESET ROLE")
        wanted, what = everything[offset:offset + limit], f"seed {self.seed}: {search}"
        rank = {}
        for at, row in enumerate(everything):
            rank.setdefault(row[3], at)
        expect(len(found) == len(wanted), f"{len(found)} rows, not {len(wanted)}: {what}")
        expect(len(set(map(tuple, found)) & set(map(tuple, everything))) == len(found), f"wrong or repeated rows: {what}")
        ranks = [rank[row[3]] for row in found]
        expect(ranks == sorted(ranks), f"out of order: {what}")
        if limit <= 60:
            self.found += sum(at < offset + limit for at in ranks)
            self.wanted += len(wanted)

    def run(self) -> None:
        for _ in range(10):
            target, in_block = self.point(), self.chance.random() < 0.4
            if in_block:
                self.client.rows("BEGIN")
            self.change(target)
            self.search(target)
            if in_block:
                self.client.rows(self.chance.choice(("COMMIT", "ROLLBACK")))
            if self.chance.random() < 0.15:
                self.client.rows("VACUUM t")
            self.search(target)
            self.search(self.point())
        expect(self.found >= 0.95 * self.wanted, f"seed {self.seed}: recall {self.found} of {self.wanted}")
        expect(2 * self.indexed >= self.indexable, f"seed {self.seed}: only {self.indexed} of {self.indexable} searches used the index")


def run_histories(client: Client, layouts: list[str]) -> None:
    client.rows("CREATE EXTENSION vector; CREATE ROLE reader")
    for at, layout in enumerate(layouts):
        History(client, SEED * 1000 + at, layout).run()


def test_one_server(program):
    with Server(program) as server, Client(server) as client:
        run_histories(client, (["plain", "plain", "partitioned"] * ROUNDS)[:ROUNDS])


def test_sharded_tables(program):
    with Cluster(program, flags=(*STEADY, "--cluster-timeout", "30s")) as cluster, cluster.leader().connect() as client:
        run_histories(client, ["sharded"] * (ROUNDS // 4))


if __name__ == "__main__":
    main()
