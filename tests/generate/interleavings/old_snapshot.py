#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One connection takes a snapshot, another changes rows and definitions, and the first then reads and writes by any path.

The results must be PostgreSQL's. 40001 is accepted only for a write, or after a rewrite that changes values.
"""

import collections
import contextlib
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
from connections import messages_of, outcome_of
from differences import intended
from postgres import Postgres
from sharded import ShardedServer
from wire import Client, Server

SETTINGS = "SET search_path = work, public; SET synchronous_commit = off"
COLUMNS = "id, k, a, b"
RETRY = "ERROR 40001"
# For these PostgreSQL shows an older snapshot an empty table.
CHANGES_VALUES = re.compile(r"TYPE bigint|USING a|random\(\)|STORED")
WRITES = re.compile(r"\b(INSERT|UPDATE|DELETE|MERGE|SHARE)\b")
# PostgreSQL 15 has no virtual columns, incremental views or shards.
FOR_POSTGRES = [
    (r" GENERATED ALWAYS AS \(k \* 2\) VIRTUAL", ""),
    (r"/\*virtual\*/ g", "coalesce(g, k * 2)"),
    (r"MATERIALIZED VIEW live WITH \(incremental\)", "VIEW live"),
    (r"^(REFRESH MATERIALIZED VIEW live|ALTER TABLE t SET \(shard_key.*)$", "SELECT"),
    (r"UNIQUE INDEX ON t ", "INDEX ON t "),  # its planner trusts such an index under an older snapshot, and repeats rows
    *[(r"VIEW total$", "VIEW CONCURRENTLY total")] * intended("refresh-keeps-snapshot"),
]


class Step(collections.namedtuple("Step", "name text")):
    """`old` has the snapshot, `new` runs the changes, and `holder` may export the snapshot."""

    def __str__(self):
        return f"{self.name}: {self.text}"


def schema(c, has_incremental_view):
    key = c.pick(["", " PRIMARY KEY", " PRIMARY KEY"])
    is_partitioned = c.chance(20)
    yield (f"CREATE TABLE t (id int{key}, k int, a int, b varchar(10), spare int)"
           + " PARTITION BY RANGE (id)" * is_partitioned)
    if is_partitioned:
        yield "CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (4); CREATE TABLE high PARTITION OF t DEFAULT"
    yield "INSERT INTO t SELECT i, i % 4, nullif(i % 3, 0), 'v' || i, i FROM generate_series(1, 8) i"
    yield f"CREATE TABLE child (n int PRIMARY KEY, parent int{' REFERENCES t ON DELETE CASCADE' * bool(key and c.chance(50))})"
    yield "INSERT INTO child VALUES (1, 1), (2, 2), (3, 7); CREATE INDEX t_k ON t (k)"
    if c.chance(50):
        yield "CREATE MATERIALIZED VIEW total AS SELECT k, count(*) AS n FROM t GROUP BY k; CREATE UNIQUE INDEX ON total (k)"
    if has_incremental_view:
        yield "CREATE MATERIALIZED VIEW live WITH (incremental) AS SELECT k, count(*) AS n FROM t GROUP BY k"
    for volatility in ("STABLE", "VOLATILE"):
        yield (f"CREATE FUNCTION {volatility}_sum(low int) RETURNS bigint {volatility} LANGUAGE plpgsql AS "
               "'BEGIN RETURN (SELECT sum(id) FROM t WHERE k >= low); END'")
    yield "CREATE FUNCTION inlined() RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT id::int FROM t'"


def row_change(c):
    key = 1 + c.below(8)
    return c.pick([
        f"INSERT INTO t (id, k, a, b) VALUES ({20 + c.below(70)}, {c.below(4)}, 1, 'new')",
        f"UPDATE t SET k = {c.below(6)}, b = 'changed' WHERE id = {key}",
        f"DELETE FROM t WHERE id = {key}",
        f"INSERT INTO child VALUES ({10 + c.below(70)}, {key})",
    ])


def definition_change(c, is_sharded):
    """A list of statements. Some first remove the rows that the change forbids."""
    return c.pick([
        ["ALTER TABLE t ADD PRIMARY KEY (id)"],
        ["ALTER TABLE t DROP CONSTRAINT t_pkey CASCADE"],
        ["ALTER TABLE t DROP CONSTRAINT t_pkey CASCADE, ADD PRIMARY KEY (k, id)"],
        ["ALTER TABLE t ADD extra int DEFAULT 5, ADD PRIMARY KEY (id)"],
        ["ALTER TABLE t ADD extra int DEFAULT 7"],
        ["ALTER TABLE t ADD g int GENERATED ALWAYS AS (k * 2) VIRTUAL"],
        ["ALTER TABLE t DROP spare", "VACUUM FULL t"],
        ["ALTER TABLE child ADD spare int", "ALTER TABLE child DROP spare", "VACUUM FULL child"],
        ["CLUSTER t USING t_k"],
        ["VACUUM t", "ANALYZE t"],
        ["ALTER TABLE t ALTER b TYPE text"],
        ['ALTER TABLE t ALTER b TYPE text COLLATE "en-x-icu"'],
        ["ALTER TABLE t RENAME spare TO other"],
        ["CREATE INDEX ON t (b)"],
        ["CREATE INDEX ON t (a)"],
        ["DROP INDEX t_k"],
        ["REINDEX TABLE t"],
        ["DELETE FROM t WHERE a IS NULL", "ALTER TABLE t ALTER a SET NOT NULL"],
        ["DELETE FROM t WHERE id > 3", "CREATE UNIQUE INDEX ON t (k)"],
        ["DELETE FROM t WHERE k = 0", "ALTER TABLE t ADD CHECK (k > 0)"],
        ["REFRESH MATERIALIZED VIEW total"],
        ["REFRESH MATERIALIZED VIEW CONCURRENTLY total"],
        *[["REFRESH MATERIALIZED VIEW live"]] * (not is_sharded),
        ["TRUNCATE t CASCADE"],
        [c.pick(["ALTER TABLE t ALTER a TYPE bigint", "ALTER TABLE t ALTER a TYPE int USING a + 1",
                 "ALTER TABLE t ADD drawn int DEFAULT (random() < 2)::int",
                 "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (k * 2) STORED"])],
        *[[f"ALTER TABLE t SET (shard_key = '{c.pick(['id', 'k'])}')"]] * is_sharded,
    ])


def query(c, changes):
    k = c.below(4)
    return c.pick([
        f"SELECT {COLUMNS} FROM t",
        f"SELECT {COLUMNS} FROM t WHERE id = {1 + c.below(8)}",
        f"SELECT id FROM t WHERE k = {k}",
        f"SELECT id FROM t WHERE b = 'v{1 + c.below(8)}' OR a = 2",
        "SELECT id FROM t WHERE a IS NULL",
        "SELECT DISTINCT k FROM t",
        "SELECT count(a), min(id), max(k) FROM t",
        "SELECT id FROM t ORDER BY id DESC LIMIT 3",
        "SELECT n, k FROM child LEFT JOIN t ON id = parent",
        "SELECT n FROM child WHERE parent NOT IN (SELECT a FROM t)",
        "SELECT n FROM child WHERE EXISTS (SELECT FROM t WHERE k = n)",
        f"SELECT stable_sum({k}), volatile_sum({k})",
        "SELECT * FROM inlined()",
        *["SELECT * FROM total", f"SELECT n FROM total WHERE k = {k}"] * ("VIEW total" in changes),
        *["SELECT * FROM live"] * 2 * ("VIEW live" in changes),
        *["SELECT id, extra FROM t WHERE extra > 0"] * 3 * ("extra" in changes),
        *[f"SELECT id, /*virtual*/ g FROM t WHERE /*virtual*/ g >= {k}"] * 3 * ("VIRTUAL" in changes),
    ])


def reading(c, changes, number, may_write):
    text = query(c, changes)
    return c.pick([  # EXECUTE in capitals is the protocol's message
        [text],
        [text],
        [f"COPY ({text}) TO STDOUT"],
        *[[f"COPY t ({COLUMNS}) TO STDOUT"]] * ("PARTITION" not in changes),
        [f"DECLARE c{number} CURSOR FOR {text}", f"FETCH ALL c{number}"],
        [f"BIND {text}", "EXECUTE 100", "CLOSE p"],
        [f"execute by_key({1 + c.below(8)})", f"execute by_index({c.below(4)})"],
        *[[f"CREATE TABLE saved{number} AS {text}", f"TABLE saved{number}"],
          [f"EXPLAIN ANALYZE CREATE TABLE saved{number} AS {text}", f"TABLE saved{number}"]] * may_write,
    ])


def writing(c, number):
    key = 1 + c.below(8)
    return [c.pick([
        f"INSERT INTO t (id, k, a, b) VALUES ({100 + number}, {10 + number}, 1, 'own')",
        f"UPDATE t SET b = 'own' WHERE id = {key}",
        f"UPDATE t SET b = 'own' WHERE k = {c.below(4)}",
        f"DELETE FROM t WHERE id = {key}",
        f"SELECT id FROM t WHERE id = {key} FOR {c.pick(['UPDATE', 'SHARE'])}",
        f"INSERT INTO child VALUES ({100 + number}, {key})",
        "DELETE FROM child WHERE NOT EXISTS (SELECT FROM t WHERE id = parent AND k < 2)",
        "EXPLAIN ANALYZE DELETE FROM child WHERE parent NOT IN (SELECT id FROM t WHERE k > 1)",
        f"MERGE INTO child USING t ON n = id + {200 + 100 * number} WHEN NOT MATCHED AND id < 9 THEN "
        f"INSERT VALUES (id + {200 + 100 * number}, NULL)",
    ])]


class Side:
    """The three connections to one server."""

    def __init__(self, server, replacements):
        self.clients = {name: Client(server) for name in ("old", "new", "holder")}
        self.replacements = replacements
        self.snapshot = ""
        for client in self.clients.values():
            client.rows(SETTINGS)

    def reset(self):
        for client in self.clients.values():
            client.rows("ROLLBACK; DEALLOCATE ALL")
        self.clients["new"].rows("DROP SCHEMA IF EXISTS work CASCADE; CREATE SCHEMA work")

    def run(self, step):
        text = step.text.replace("$snapshot", self.snapshot)
        for pattern, replacement in self.replacements:
            text = re.sub(pattern, replacement, text)
        client = self.clients[step.name]
        client.send(*messages_of(text))
        outcome = outcome_of(client.until_ready())
        if "pg_export_snapshot" in text:
            self.snapshot = outcome.split(" | ")[-1]
        is_comparable = step.name == "old" and not text.startswith("EXPLAIN")
        return outcome if is_comparable or outcome.startswith("ERROR") else "done"

    def close(self):
        for client in self.clients.values():
            client.close()


class OldSnapshot:
    name = "old_snapshot"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--sharded", action="store_true", help="on sharded tables; SHARDING=follower connects to a follower")

    def __init__(self, options):
        self.is_sharded = options.sharded
        with contextlib.ExitStack() as stack:
            self.ours = Side(stack.enter_context((ShardedServer if options.sharded else Server)(options.program)), [])
            stack.callback(self.ours.close)
            # Constraint exclusion trusts a newer check under an older snapshot, and skips rows.
            self.theirs = Side(stack.enter_context(Postgres("-c autovacuum=off -c jit=off -c constraint_exclusion=off")), FOR_POSTGRES)
            stack.callback(self.theirs.close)
            self.stack = stack.pop_all()

    def changes(self, c):
        texts = []
        for _ in range(1 + c.below(4)):
            group = [row_change(c) for _ in range(c.below(3))] + definition_change(c, self.is_sharded)
            if c.chance(30):
                group += definition_change(c, self.is_sharded)
            in_block = c.chance(25) and not re.search("VACUUM|shard_key|VIEW live", str(group))
            texts += ["BEGIN", *group, "COMMIT"] if in_block else group
        return texts + [row_change(c) for _ in range(c.below(3))]

    def make(self, c):
        setup = list(schema(c, not self.is_sharded and c.chance(20)))
        earlier = self.changes(c) if c.chance(30) else []
        changes = self.changes(c)
        known = str(setup + earlier + changes)
        steps = [Step("new", text) for text in setup + earlier]
        steps += [Step("old", text) for text in ("PREPARE by_key (int) AS SELECT id, k FROM t WHERE id = $1",
                                                 "PREPARE by_index (int) AS SELECT id FROM t WHERE k = $1",
                                                 "SELECT stable_sum(0), volatile_sum(0)")]
        begin = f"BEGIN ISOLATION LEVEL {c.pick(['REPEATABLE READ', 'REPEATABLE READ', 'SERIALIZABLE'])}"
        way = c.pick(["own", "own", "own", "imported", "cursor"])
        snapshot_taken = Step("new", "SELECT 'the snapshot is taken'")
        changed = [snapshot_taken, *(Step("new", text) for text in changes)]
        if way == "cursor":  # at READ COMMITTED, a stable function reads at the snapshot of its query
            cursor = "DECLARE c CURSOR FOR SELECT stable_sum(i) FROM generate_series(0, 2) i"
            return [*steps, Step("old", f"BEGIN; {cursor}"), *changed, Step("old", "FETCH ALL c")]
        if way == "own":
            steps += [Step("old", f"{begin}; SELECT 1"), *changed]
        else:  # the plans of `old` are then newer than its snapshot
            steps += [Step("holder", "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()"), *changed,
                      Step("old", "SELECT stable_sum(0)"), Step("old", "execute by_index(1)"),
                      Step("old", "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '$snapshot'")]
        for number in range(1 + c.below(5)):
            writes = way == "own" and c.chance(25)
            steps += [Step("old", text) for text in (writing(c, number) if writes else reading(c, known, number, way == "own"))]
        return [*steps, *(Step("old", text) for text in ("COMMIT", "execute by_index(1)", "SELECT stable_sum(0)", "TABLE child"))]

    def check(self, steps):
        self.ours.reset()
        self.theirs.reset()
        has_snapshot = changes_values = has_written = False
        for step in steps:
            ours, theirs = self.ours.run(step), self.theirs.run(step)
            has_snapshot |= "snapshot is taken" in step.text
            changes_values |= has_snapshot and ours == "done" and bool(CHANGES_VALUES.search(step.text))
            is_write = step.name == "old" and bool(WRITES.search(step.text))
            has_written |= is_write
            if ours == theirs or (ours.startswith("ERROR") and theirs.startswith("ERROR")):
                continue
            if step.name == "new":
                # The two servers now have different definitions, which the schema generator compares.
                return None
            if ours == RETRY and (is_write or (has_written and step.text == "COMMIT")) and intended("rewrite-refuses-writes"):
                return None
            if ours == RETRY and changes_values and intended("rewrite-refuses-reads"):
                return None
            if ours == RETRY and re.search("taken.*TRUNCATE.*shard_key", str(steps)) and intended("shard-move"):
                return None
            kind = ours if ours.startswith("ERROR") else "a silent difference"
            return harness.Difference(kind, f"{step}: {ours}", theirs)
        return None

    def close(self):
        self.stack.close()


if __name__ == "__main__":
    harness.main(OldSnapshot, __doc__)
