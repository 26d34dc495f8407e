#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Data sets as pyarrow writes them: directories, partitions, evolving schemas, nested columns.

    tests/parquet/datasets_test.py DBASPOT [TEST...]
"""

import datetime as dt
import json
import os
import random
import subprocess
import sys
import tempfile
import unittest
from decimal import Decimal
from pathlib import Path

from interop_test import pa, pq

PROGRAM = os.path.abspath(sys.argv.pop(1))


def random_value(rng, kind):
    """A value as (what pyarrow takes, what its JSON form parses to)."""
    if rng.random() < 0.15:
        return None, None
    if pa.types.is_list(kind):
        items = [random_value(rng, kind.value_type) for _ in range(rng.randrange(4))]
        return [item[0] for item in items], [item[1] for item in items]
    if pa.types.is_map(kind):
        members = {f"k{i}": random_value(rng, kind.item_type) for i in range(rng.randrange(3))}
    elif pa.types.is_struct(kind):
        members = {field.name: random_value(rng, field.type) for field in kind}
    else:
        number = rng.randrange(10**6)
        value = f'a "long" string {number}' if pa.types.is_string(kind) else number
        return value, value
    return [(k, v[0]) for k, v in members.items()], {k: v[1] for k, v in members.items()}


class Datasets(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def write(self, name, **columns):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        pq.write_table(pa.table(columns), self.folder / name)

    def shell(self, sql):
        return subprocess.run([PROGRAM, "shell", "-qAt", "-v", "ON_ERROR_STOP=1", ":memory:"],
                              input=sql, cwd=self.folder, capture_output=True, encoding="utf-8",
                              check=False)

    def rows(self, sql):
        done = self.shell(sql)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.splitlines()

    def check(self, sql, *expected):
        self.assertEqual(self.rows(sql), list(expected))

    def refused(self, sql, message):
        done = self.shell(sql)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(message, done.stderr)

    def test_recursive_patterns(self):
        for number, name in enumerate(["d/a", "d/x/b", "d/x/y/c", "d/_temporary/e"]):
            self.write(name + ".parquet", id=[number])
        (self.folder / "d/_SUCCESS").touch()
        (self.folder / "d/x/loop").symlink_to("..")
        for pattern in ("d/**/*.parquet", "d", "d/", "d/**", "**/[a-c].parquet"):
            self.check(f"SELECT id FROM read_parquet('{pattern}') ORDER BY 1", "0", "1", "2")
        self.refused("SELECT * FROM read_parquet('**/**/*.parquet')", "more than once")

    def test_partitions(self):
        table = pa.table({"id": [1, 2, 3], "year": [2023, 2024, None], "zip": ["007", "1", "2"],
                          "city": ["a/b", "São Paulo", "today"], "day": [dt.date(2024, 2, 29)] * 3})
        pq.write_to_dataset(table, self.folder / "h", partition_cols=table.column_names[1:])
        self.check("SELECT * FROM read_parquet('h') ORDER BY 1", "1|a/b|2024-02-29|2023|007",
                   "2|São Paulo|2024-02-29|2024|1", "3|today|2024-02-29||2")
        self.check("SELECT id, day + 1 FROM read_parquet('h/**/*.parquet') WHERE year > 2023",
                   "2|2024-03-01")
        self.check("SELECT id FROM read_parquet('h') WHERE year IS NULL", "3")
        self.check("SELECT min(year), max(id) FROM read_parquet('h')", "2023|3")
        self.check("SELECT * FROM read_parquet('h', hive_partitioning => false) WHERE id = 1", "1")
        self.check("CREATE TABLE t (year int, id int); COPY t FROM 'h' (FORMAT parquet);"
                   "SELECT sum(year * id) FROM t", "6071")

    def test_types_are_widened_in_either_order(self):
        for a, b, expected in (
                ([1.5], [None], ["1.5", ""]),
                ([Decimal("7.25")], [Decimal("120.5")], ["7.25", "120.50"]),
                (pa.array([6], pa.int32()), [2**40], ["6", str(2**40)]),
                ([1.5], [6], ["1.5", "6"]),
                ([Decimal("0.5")], [2**62], ["0.5", f"{2**62}.0"]),
                (pa.array([0.5], pa.float32()), [2**24 + 1], ["0.5", "16777217"])):
            self.write("a", v=a)
            self.write("b", v=b)
            for source in ("read_parquet('a', 'b')", "read_parquet('b', 'a')"):
                self.check(f"SELECT v FROM {source} ORDER BY 1; SELECT min(v) FROM {source};"
                           f"SELECT count(*) FROM {source} WHERE v = {expected[0]}",
                           *expected, expected[0], "1")

    def test_missing_and_conflicting_columns(self):
        self.write("a", id=[1], old=[1], clash=[1])
        self.write("b", clash=["x"], new=["y"], id=[2])
        self.check("SELECT id FROM read_parquet('*') ORDER BY 1", "1", "2")
        self.refused("SELECT old FROM read_parquet('*')", 'has no column "old"')
        self.refused("SELECT new FROM read_parquet('*')", 'has no column "new"')
        self.refused("SELECT clash FROM read_parquet('*')", "has type text, but bigint")
        self.check("CREATE VIEW v AS SELECT * FROM read_parquet('*', union_by_name => true);"
                   "SELECT id, old, new FROM v ORDER BY 1", "1|1|", "2||y")
        self.refused("SELECT * FROM read_parquet('*', other => true)", 'no parameter "other"')

    def test_no_column_is_left_out(self):
        self.write("d/a", id=[1])
        self.write("d/b", id=[2], vat=[20])
        self.refused("SELECT * FROM read_parquet('d')", "union_by_name")
        self.refused("CREATE TABLE t (id int); COPY t FROM 'd' (FORMAT parquet)", '"vat", which the table lacks')
        self.check("CREATE TABLE t (id int, vat int); COPY t (id) FROM 'd' (FORMAT parquet); TABLE t", "1|", "2|")
        self.write("p/a", id=[1])
        self.write("p/year=2025/b", id=[2])
        self.refused("SELECT * FROM read_parquet('p')", 'no partition key "year"')
        self.check("SELECT * FROM read_parquet('p', union_by_name => true) ORDER BY 1", "1|", "2|2025")

    def test_no_digit_is_lost(self):
        self.write("float", v=[0.5])
        for exact in 2**53 + 1, Decimal("0.12345678901234567891"):
            self.write("exact", v=[exact])
            self.refused("SELECT v FROM read_parquet('float', 'exact')", "would lose digits")
        for kind, truncated in ((pa.timestamp("ns"), "1970-01-01 00:00:00.000001"),
                                (pa.time64("ns"), "00:00:00.000001"), (pa.duration("ns"), "00:00:00.000001")):
            self.write("a", v=pa.array([1500], kind))
            for value in "v", "max(v)":
                self.refused(f"SELECT {value} FROM read_parquet('a')", "truncate_nanoseconds")
                self.check(f"SELECT {value} FROM read_parquet('a', truncate_nanoseconds => true)", truncated)
        pq.write_table(pa.table({"v": pa.array([1500], pa.timestamp("ns"))}), self.folder / "a",
                       use_deprecated_int96_timestamps=True)
        self.refused("SELECT v FROM read_parquet('a')", "truncate_nanoseconds")
        self.write("a", v=pa.array([{"at": 1500}], pa.struct([("at", pa.timestamp("ns"))])))
        self.refused("SELECT v FROM read_parquet('a')", "truncate_nanoseconds")
        self.check("SELECT v->>'at' FROM read_parquet('a', truncate_nanoseconds => true)", "1970-01-01T00:00:00.000001")

    def test_array_bounds_are_not_shifted(self):
        self.refused(f"COPY (SELECT '[0:1]={{10,20}}'::int[]) TO '{self.folder}/a' (FORMAT parquet)", "lower bound")

    def test_copy_converts_strings_and_nulls(self):
        uuid = "00000000-0000-0000-0000-000000000001"
        self.write("a", U=[uuid], j=pa.array(['{"a":1}'], pa.json_()), e=["new"], es=[["new"]],
                   d=[None], b=["101"])
        row = f'{{"a": 1}}|new|{{new}}|{uuid}||101'
        self.check(f"""CREATE SCHEMA s; CREATE TYPE s."E" AS ENUM ('new');
            CREATE TABLE t (j jsonb, e s."E", es s."E"[], u uuid, d date, b bit(3));
            COPY t FROM 'a' (FORMAT parquet); COPY t TO '{self.folder}/b' (FORMAT parquet);
            COPY t FROM 'b' (FORMAT parquet); TABLE t; SELECT j->>'a' FROM read_parquet('a')""",
                   row, row, "1")
        self.assertEqual(pq.read_table(self.folder / "b")["e"].to_pylist(), ["new"])

    def test_long_names_are_truncated(self):
        name = "é" * 40
        self.write("a", **{name: [4]})
        self.check(f"CREATE TABLE t AS SELECT * FROM read_parquet('a'); SELECT {name} FROM t", "4")
        self.write("b", **{name + "x": [1], name + "y": [2]})
        self.check("CREATE TABLE t AS SELECT * FROM read_parquet('b'); COPY t FROM 'b' (FORMAT parquet); TABLE t",
                   "1|2", "1|2")

    def test_durations(self):
        self.write("a", **{unit: pa.array([dt.timedelta(minutes=-90)], pa.duration(unit))
                           for unit in ("s", "ms", "us", "ns")}, plain=[5])
        self.check("SELECT * FROM read_parquet('a') WHERE s = '-90 min'", "-01:30:00|" * 4 + "5")

    def test_recorded_types_after_a_rewrite(self):
        self.rows("COPY (SELECT 'ab'::varchar(2) a, 'hello world' b, 1.5::numeric n) "
                  f"TO '{self.folder}/a'  (FORMAT parquet)")
        table = pq.read_table(self.folder / "a")
        pq.write_table(table.select(["b", "n"]), self.folder / "selected")
        pq.write_table(table.set_column(0, "a", table["b"]), self.folder / "edited")
        self.check("SELECT n + 1 FROM read_parquet('selected')", "2.5")
        for query in ("b FROM read_parquet('selected')", "a FROM read_parquet('edited')"):
            self.refused(f"CREATE TABLE t (a varchar(2)); INSERT INTO t SELECT {query}", "too long")

    def test_nested_columns(self):
        rng = random.Random(1)
        point = pa.struct([("x", pa.int32()), ("tags", pa.list_(pa.string()))])
        kinds = [point, pa.list_(point), pa.list_(pa.list_(pa.int64())), pa.list_(pa.string()),
                 pa.map_(pa.string(), pa.map_(pa.string(), point))]
        rows = [[random_value(rng, kind) for kind in kinds] for _ in range(5000)]
        table = pa.table({"id": range(len(rows))} | {
            f"c{i}": pa.array([row[i][0] for row in rows], kind) for i, kind in enumerate(kinds)})
        for first, options in ((0, {}), (2500, {
                "data_page_version": "2.0", "data_page_size": 500, "use_dictionary": False,
                "column_encoding": {"c3.list.element": "DELTA_BYTE_ARRAY"}})):
            pq.write_table(table, self.folder / "a", row_group_size=4500, **options)
            got = self.rows("SELECT json_build_array(c0, c1, c2, c3, c4) FROM read_parquet('a') "
                            f"WHERE id >= {first} ORDER BY id")
            for line, row in zip(got, rows[first:], strict=True):
                self.assertEqual(json.loads(line), [value[1] for value in row])
        self.check("SELECT count(c0) FROM read_parquet('a')", str(len(rows) - table["c0"].null_count))

    def test_unsupported_codec_is_named(self):
        pq.write_table(pa.table({"a": [1]}), self.folder / "a", compression="brotli")
        self.refused("SELECT a FROM read_parquet('a')", "BROTLI")


if __name__ == "__main__":
    unittest.main()
