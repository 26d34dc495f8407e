# SPDX-License-Identifier: Apache-2.0
"""Writes and DDL on published tables. Each history is a generator that yields a table whenever readers should be checked."""

import random

from lake import equal

# By type, a value that depends on the integer g.
VALUES = {
    "bool": "g % 3 = 0", "int2": "g % 1000 - 500", "int4": "g * 7 - 900", "int8": "g * 3000000000", "float4": "g / 8.0",
    "float8": "CASE g % 50 WHEN 0 THEN 'NaN' ELSE g / 3.0::float8 END", "numeric(7,2)": "(g % 999 - 500) / 4.0",
    "numeric(15,3)": "(g - 100) * 1001.125", "numeric(30,6)": "(g - 100) * 1e15 + 0.000001", "numeric": "g / 7.0",
    "text": "repeat(chr(233 + g % 900), g % 40)", "varchar(20)": "'v' || g", "char(9)": "'c' || g % 99",
    "bytea": "decode(md5(g::text), 'hex')", "date": "date '1969-12-01' + g", "uuid": "md5(g::text)",
    "timestamp": "timestamp '1969-12-31' + g * interval '1000.000001 s'",
    "timestamptz": "timestamptz '2024-01-01 UTC' + g * interval '1 hour'", "interval": "g * interval '-25 hours'",
    "jsonb": "jsonb_build_object('a', g)", "json": "json_build_array(g, null)", "inet": "'10.0.0.' || g % 250",
    "int4[]": "ARRAY[g, NULL]", "money": "g::numeric",
}


def value(kind, g="g"):
    return f"(SELECT CASE WHEN g % 11 <> 5 THEN ({VALUES[kind]})::{kind} END FROM (SELECT {g} AS g) s)"


def operations(lake, table):
    return [row[0] for row in lake.rows("SELECT value #>> '{summary,operation}' FROM"
                                        f" json_array_elements(dbaspot_iceberg_metadata('{table}') #> '{{metadata,snapshots}}')")]


def every_type(lake):
    columns = ", ".join(f"c{at} {kind}" for at, kind in enumerate(VALUES))
    insert = f"INSERT INTO kinds SELECT g, {', '.join(map(value, VALUES))} FROM generate_series"
    lake.rows(f"CREATE TABLE kinds (id int PRIMARY KEY, {columns}) WITH (iceberg = true)")
    yield "kinds"
    lake.rows(f"{insert}(1, 600) g", "VACUUM kinds", f"{insert}(601, 610) g", "DELETE FROM kinds WHERE id % 100 = 7",
              "UPDATE kinds SET c2 = NULL WHERE id % 90 = 0")
    yield "kinds"
    equal(lake.status("kinds", "shared_bytes, delete_files > 0"), ["0", "t"])
    lake.rows(f"{insert}(611, 620) g")
    yield "kinds"
    equal(operations(lake, "kinds")[-2:], ["append", "replace"])


def user_types(lake):
    lake.rows("CREATE TYPE mood AS ENUM ('sad', 'ok')", "CREATE TYPE pair AS (n int, m mood)",
              "CREATE TABLE diary (id int PRIMARY KEY, m mood, p pair, many mood[]) WITH (iceberg = true, iceberg_shares_files)",
              "INSERT INTO diary SELECT g, 'ok', (g, 'sad')::pair, '{ok,NULL}' FROM generate_series(1, 600) g", "VACUUM diary",
              "INSERT INTO diary VALUES (0, 'sad', NULL, '{}')")
    yield "diary"
    lake.rows("ALTER TYPE mood RENAME VALUE 'sad' TO 'not so good'")
    yield "diary"


def schema_changes(lake):
    lake.rows("CREATE TABLE t (id int PRIMARY KEY, a text, b int, at timestamp, n numeric(5,2)) WITH (iceberg = true, iceberg_shares_files)",
              "INSERT INTO t SELECT g, 'row ' || g, g, '2020-01-01', g FROM generate_series(1, 600) g", "VACUUM t",
              "DELETE FROM t WHERE id % 70 = 1", "ALTER TABLE t ADD c bigint", "ALTER TABLE t RENAME a TO \"Name of it\"",
              "UPDATE t SET c = 1 WHERE id = 9")
    yield "t"
    equal(lake.status("t", "shared_bytes > own_bytes"), ["t"])
    lake.rows("ALTER TABLE t DROP b", "ALTER TABLE t ADD b text DEFAULT 'given'", "INSERT INTO t (id, b) VALUES (1000, NULL)")
    yield "t"
    lake.rows("ALTER TABLE t ALTER at TYPE timestamptz, ALTER n TYPE numeric(12,2)", "ALTER TABLE t ALTER c TYPE text",
              "CREATE SCHEMA elsewhere", "ALTER TABLE t SET SCHEMA elsewhere", "ALTER TABLE elsewhere.t RENAME TO renamed")
    yield "elsewhere.renamed"
    lake.rows("TRUNCATE elsewhere.renamed")
    yield "elsewhere.renamed"


def partitions(lake):
    """The attached table has other column ids."""
    lake.rows("CREATE TABLE p (id int, v text) PARTITION BY RANGE (id) WITH (iceberg = true)",
              "CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (300)",
              "CREATE TABLE p2 PARTITION OF p DEFAULT PARTITION BY HASH (id)",
              *(f"CREATE TABLE p2_{at} PARTITION OF p2 FOR VALUES WITH (MODULUS 2, REMAINDER {at})" for at in (0, 1)),
              "INSERT INTO p SELECT g, md5(g::text) FROM generate_series(1, 600) g",
              "CREATE TABLE p3 (v text, id int)", "INSERT INTO p3 SELECT 'x' || g, g FROM generate_series(1000, 1100) g", "VACUUM",
              "ALTER TABLE p ATTACH PARTITION p3 FOR VALUES FROM (1000) TO (2000)", "UPDATE p SET id = id + 1000 WHERE id % 50 = 0")
    yield "p"
    lake.rows("ALTER TABLE p DETACH PARTITION p1", "TRUNCATE p2_0")
    yield "p"


def inheritance(lake):
    """The child's own column has the id that the parent's next one gets."""
    lake.rows("CREATE TABLE base (id int) WITH (iceberg = true)", "CREATE TABLE child (own text) INHERITS (base)",
              "INSERT INTO base VALUES (0)", "INSERT INTO child SELECT g, 'own' FROM generate_series(1, 100) g", "VACUUM child",
              "ALTER TABLE base ADD v text", "UPDATE base SET v = 'new' WHERE id < 3")
    yield "base"
    lake.rows("ALTER TABLE child NO INHERIT base")
    yield "base"


def large_values(lake):
    large = "(SELECT string_agg(md5((g * i)::text), '') FROM generate_series(1, 1500) i)"
    lake.rows("CREATE TABLE docs (id int PRIMARY KEY, n int, body text) WITH (iceberg = true)",
              f"INSERT INTO docs SELECT g, 0, {large} FROM generate_series(1, 20) g", "VACUUM docs",
              f"INSERT INTO docs SELECT g, 0, {large} FROM generate_series(21, 23) g", "UPDATE docs SET n = 1 WHERE id % 2 = 0")
    yield "docs"


def load_into_a_file(lake):
    """The load lies between two keys of one file, which then has two partial segments. VACUUM rewrites only the first."""
    lake.rows("CREATE TABLE gaps (id int PRIMARY KEY, v int) WITH (iceberg = true, row_group_rows = 1024)",
              "INSERT INTO gaps SELECT g * 100000, g FROM generate_series(1, 3000) g", "VACUUM gaps")
    yield "gaps"
    lake.rows("INSERT INTO gaps SELECT g, g FROM generate_series(5000001, 5050000) g",
              "DELETE FROM gaps WHERE id IN (100000, 5010000)")
    yield "gaps"
    lake.rows("VACUUM gaps", "DELETE FROM gaps WHERE id = 20000000")
    yield "gaps"
    equal(lake.value("SELECT dbaspot_iceberg_metadata('gaps') #>> '{metadata,snapshots,-1,summary,total-position-deletes}'"), "51")


FIXED = [every_type, user_types, schema_changes, partitions, inheritance, large_values, load_into_a_file]


class RandomHistory:
    def __init__(self, lake, seed):
        self.lake, self.chance = lake, random.Random(seed)
        self.table, self.names = f"r{seed}", (f"c{at}" for at in range(10 ** 6))
        self.columns = {next(self.names): self.chance.choice(list(VALUES)) for _ in range(3)}
        self.has_key, self.is_partitioned = seed % 4 != 3, seed % 2 == 0

    def rows_of(self):
        return f"id % {self.chance.choice([2, 7, 40, 300])} = 1 AND id > {self.chance.randrange(4000)}"

    def insert(self):
        first, step = self.chance.randrange(5000), self.chance.choice([1, 1, 13])
        last = first + step * self.chance.choice([0, 5, 60, 500])
        return (f"INSERT INTO {self.table} (id, {', '.join(self.columns)}) SELECT g, {', '.join(map(value, self.columns.values()))}"
                f" FROM generate_series({first}, {last}, {step}) g ON CONFLICT DO NOTHING")

    def update(self):
        name = self.chance.choice(list(self.columns))
        return f"UPDATE {self.table} SET {name} = {value(self.columns[name], f'id + {self.chance.randrange(99)}')} WHERE {self.rows_of()}"

    def delete(self):
        first = self.chance.randrange(5000)
        return f"DELETE FROM {self.table} WHERE {self.chance.choice([self.rows_of(), f'id BETWEEN {first} AND {first + 400}'])}"

    def roll_back(self):
        return f"BEGIN; {self.delete()}; {self.insert()}; ROLLBACK"

    def compact(self):
        return f"VACUUM {self.table}"

    def add_column(self):
        name, kind = next(self.names), self.chance.choice(list(VALUES))
        self.columns[name] = kind
        default = self.lake.value(f"SELECT quote_literal({value(kind, 7)})")
        return f"ALTER TABLE {self.table} ADD {name} {kind}" + self.chance.choice(["", f" DEFAULT {default}"])

    def change_column(self):
        name = self.chance.choice(list(self.columns))
        kind, choice = self.columns.pop(name), self.chance.random()
        if choice < 0.3 and self.columns:
            return f"ALTER TABLE {self.table} DROP {name}"
        if choice < 0.6:
            self.columns[name] = {"timestamp": "timestamptz", "int4": "int8", "numeric(7,2)": "numeric(15,3)"}.get(kind, "text")
            return f"ALTER TABLE {self.table} ALTER {name} TYPE {self.columns[name]}"
        renamed = next(self.names)
        self.columns[renamed] = kind
        return f"ALTER TABLE {self.table} RENAME {name} TO {renamed}"

    def change_table(self):
        return self.chance.choice(["TRUNCATE {}", "VACUUM (FULL) {}", "CHECKPOINT", "ALTER TABLE {} SET (iceberg_retention_seconds = 0)",
                                   "ALTER TABLE {0} RESET (iceberg); ALTER TABLE {0} SET (iceberg)"]).format(self.table)

    def steps(self, count):
        columns = "".join(f", {name} {kind}" for name, kind in self.columns.items())
        self.lake.rows(f"CREATE TABLE {self.table} (id int {'PRIMARY KEY' * self.has_key}{columns})"
                       f" {'PARTITION BY HASH (id)' * self.is_partitioned} WITH (iceberg = true, iceberg_shares_files = {self.chance.random() < 0.5})",
                       *(f"CREATE TABLE {self.table}_{at} PARTITION OF {self.table} FOR VALUES WITH (MODULUS 2, REMAINDER {at})"
                         for at in range(2 * self.is_partitioned)))
        weights = {self.insert: 6, self.update: 4, self.delete: 3, self.roll_back: 1, self.compact: 3, self.add_column: 1,
                   self.change_column: 1.5, self.change_table: 1}
        for _ in range(count):
            for step in self.chance.choices(list(weights), list(weights.values()), k=self.chance.randint(1, 4)):
                self.lake.rows(step())
            yield self.table
