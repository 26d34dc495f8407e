#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Parquet files exchanged with pyarrow and DuckDB, value by value: what we write they read, what they
write we read, over all types with NULLs, all encodings, page versions and compressions.

    tests/parquet/interop_test.py DBASPOT [TEST...]

SOAK=1 exchanges ten million rows at once, else a hundred thousand.
"""

import csv
import datetime as dt
import decimal
import math
import os
import random
import subprocess
import sys
import tempfile
import uuid

try:
    import duckdb
    import pyarrow as pa
    import pyarrow.dataset as ds
    import pyarrow.parquet as pq
except ImportError as missing:
    PYTHON = os.path.join(os.path.dirname(__file__), "../../build/venv/bin/python")
    if sys.prefix == sys.base_prefix and os.path.exists(PYTHON):
        os.execv(PYTHON, [PYTHON, *sys.argv])
    print(f"skipped: {missing}; tools/setup test installs it")
    sys.exit(77)

D = decimal.Decimal
UTC = dt.timezone.utc
ROWS = 3000
MANY_ROWS = 10_000_000 if os.environ.get("SOAK") else 100_000

# name, SQL type, pyarrow type, how its text is read.
COLUMNS = [
    ("b", "boolean", pa.bool_(), lambda t: t == "t"),
    ("i2", "smallint", pa.int16(), int),
    ("i4", "integer", pa.int32(), int),
    ("i8", "bigint", pa.int64(), int),
    ("f4", "real", pa.float32(), float),
    ("f8", "double precision", pa.float64(), float),
    ("n7", "numeric(7,2)", pa.decimal128(7, 2), D),
    ("n15", "numeric(15,3)", pa.decimal128(15, 3), D),
    ("n38", "numeric(38,10)", pa.decimal128(38, 10), D),
    ("d", "date", pa.date32(), dt.date.fromisoformat),
    ("t", "time", pa.time64("us"), dt.time.fromisoformat),
    ("ts", "timestamp", pa.timestamp("us"), dt.datetime.fromisoformat),
    ("tz", "timestamptz", pa.timestamp("us", tz="UTC"),
     lambda t: dt.datetime.fromisoformat(t + ":00")),
    ("s", "text", pa.string(), str),
    ("few", "varchar(20)", pa.string(), str),
    ("y", "bytea", pa.binary(), lambda t: bytes.fromhex(t[2:])),
    ("key", "integer", pa.int32(), int),
]
NAMES = [c[0] for c in COLUMNS]
# A row of many for DuckDB to make, each column with its NULLs: k is its number, h that number's hash.
MANY_VALUES = ", ".join(f"CASE WHEN (h >> {at}) % 11 > 0 THEN {value} END AS {name}"
                        for at, (name, value) in enumerate({
                            "b": "h % 3 = 0",
                            "i2": "(h % 60000 - 30000)::smallint",
                            "i4": "(h % 4000000000 - 2000000000)::integer",
                            "i8": "h - 4611686018427387904",
                            "f4": "(h % 10000)::real / 7",
                            "f8": "h / 3.0::double",
                            "n7": "((h % 1000000)::decimal(18, 2) / 100)::decimal(7, 2)",
                            "n15": "((h % 1000000000)::decimal(18, 3) / 1000)::decimal(15, 3)",
                            "n38": "h::decimal(38, 10)",
                            "d": "DATE '1950-01-01' + (h % 40000)::integer",
                            "t": "TIME '00:00' + to_microseconds(h % 86400000000)",
                            "ts": "TIMESTAMP '1950-01-01' + to_microseconds(h % 4000000000000000)",
                            "tz": "TIMESTAMPTZ '1950-01-01 00:00+00' + to_microseconds(h % 4000000000000000)",
                            "s": "repeat('äb', (h % 9)::integer) || h",
                            "few": "'few ' || h % 50",
                            "y": "encode(h::varchar)",
                            "key": "k::integer",
                        }.items()))
ENCODINGS = {"i2": "DELTA_BINARY_PACKED", "i4": "BYTE_STREAM_SPLIT", "i8": "DELTA_BINARY_PACKED",
             "f4": "BYTE_STREAM_SPLIT", "f8": "BYTE_STREAM_SPLIT", "n7": "BYTE_STREAM_SPLIT",
             "n38": "DELTA_BYTE_ARRAY", "d": "DELTA_BINARY_PACKED", "ts": "DELTA_BINARY_PACKED",
             "s": "DELTA_BYTE_ARRAY", "few": "DELTA_LENGTH_BYTE_ARRAY", "y": "DELTA_LENGTH_BYTE_ARRAY",
             "b": "RLE", "key": "DELTA_BINARY_PACKED"}


def make_rows(count, nulls, seed=1):
    """Rows of Python values; edges of each type come often."""
    r = random.Random(seed)

    def value(name):
        edge = r.random() < 0.1
        digits = {"n7": (7, 2), "n15": (15, 3), "n38": (38, 10)}
        if name == "b":
            return r.random() < 0.5
        if name in ("i2", "i4", "i8"):
            top = 1 << {"i2": 15, "i4": 31, "i8": 63}[name]
            return r.choice([-top, top - 1, 0]) if edge else r.randrange(-top, top) >> r.randrange(60)
        if name == "f4":
            return r.choice([0.0, math.inf, -math.inf, math.nan]) if edge else r.randrange(9999) / 8
        if name == "f8":
            return r.choice([1e300, -0.0, math.nan, 5e-324]) if edge else r.gauss(0, 1e6)
        if name in digits:
            precision, scale = digits[name]
            top = 10 ** precision - 1
            return D(r.choice([top, -top, 0]) if edge else r.randrange(-top, top)).scaleb(
                -scale, decimal.Context(prec=60))
        if name == "d":
            return r.choice([dt.date(1, 1, 1), dt.date(9999, 12, 31), dt.date(1970, 1, 1)]) \
                if edge else dt.date(1990, 1, 1) + dt.timedelta(r.randrange(20000))
        if name == "t":
            return dt.time(23, 59, 59, 999999) if edge else dt.time(r.randrange(24), r.randrange(60))
        if name in ("ts", "tz"):
            stamp = dt.datetime(1969, 12, 31, 23, 59, 59, 999999) if edge else \
                dt.datetime(1950, 1, 1) + dt.timedelta(microseconds=r.randrange(4 * 10 ** 15))
            return stamp.replace(tzinfo=UTC) if name == "tz" else stamp
        if name == "s":
            return "" if edge else "Straße, €uro\n" * r.randrange(3) + str(r.randrange(10 ** 9))
        if name == "few":
            return ["red", "green", "a longer colour", ""][r.randrange(4)]
        return bytes(r.randrange(256) for _ in range(0 if edge else r.randrange(40)))

    return [tuple(i if name == "key" else None if nulls and r.random() < 0.3 else value(name)
                  for name in NAMES) for i in range(count)]


def same(a, b):
    if isinstance(a, float) and isinstance(b, float):
        return a == b or (math.isnan(a) and math.isnan(b))
    return a == b


def expect_rows(what, got, expected):
    got, expected = list(got), list(expected)
    if len(got) != len(expected):
        raise AssertionError(f"{what}: {len(got)} rows instead of {len(expected)}")
    for at, (row, wanted) in enumerate(zip(got, expected)):
        for name, a, b in zip(NAMES, row, wanted):
            if not same(a, b):
                raise AssertionError(f"{what}: row {at}, column {name}: {a!r} instead of {b!r}")


def expect(condition, what):
    if not condition:
        raise AssertionError(what)


class Shell:
    """Runs SQL in a database of its own."""

    def __init__(self, program, folder):
        self.program = program
        self.folder = folder

    def run(self, sql, fails=False):
        done = subprocess.run([self.program, "shell", ":memory:"], input=sql, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        if ("ERROR:" in done.stdout) != fails or done.returncode < 0:
            raise AssertionError(f"{done.stdout[-2000:]}\nfrom: {sql[:500]}")
        return done.stdout

    def path(self, name):
        return os.path.join(self.folder, name)

    def rows_of(self, source):
        """What we read, by way of CSV: NULL is \\N there."""
        target = self.path("read.csv")
        columns = ", ".join(NAMES)
        self.run(f"COPY (SELECT {columns} FROM {source} ORDER BY key) TO '{target}' "
                 "(FORMAT csv, NULL '\\N', FORCE_QUOTE *);")
        return self.parse(target)

    @staticmethod
    def parse(path):
        with open(path, newline="", encoding="utf-8") as file:
            # The csv module drops quotes, which tell an empty string from nothing; NULL is \N.
            for line in csv.reader(file):
                yield tuple(None if text == "\\N" else read(text.replace("Infinity", "inf"))
                            if name != "s" else text
                            for text, (name, _, _, read) in zip(line, COLUMNS))

    def write_table(self, rows, options, target):
        """Brings the rows in as CSV and copies the table out."""
        source = self.path("write.csv")
        with open(source, "w", newline="", encoding="utf-8") as file:
            writer = csv.writer(file, quoting=csv.QUOTE_MINIMAL)
            for row in rows:
                writer.writerow(["\\N" if v is None else "\\x" + v.hex() if isinstance(v, bytes)
                                 else repr(v) if isinstance(v, float) else v for v in row])
        columns = ", ".join(f"{name} {sql}" for name, sql, _, _ in COLUMNS)
        self.run(f"CREATE TABLE t ({columns}); COPY t FROM '{source}' (FORMAT csv, NULL '\\N');\n"
                 f"COPY t TO '{target}' (FORMAT parquet{options});")


def arrow_rows(path):
    table = pq.read_table(path)
    return zip(*(column.to_pylist() for column in table.columns))


def duck_rows(path):
    connection = duckdb.connect()
    connection.execute("SET TimeZone = 'UTC'")
    names = [f"epoch_us({n})" if n == "tz" else n for n in NAMES]
    for row in connection.execute(f"SELECT {', '.join(names)} FROM read_parquet('{path}')").fetchall():
        at = NAMES.index("tz")
        stamp = row[at]
        if stamp is not None:
            stamp = dt.datetime(1970, 1, 1, tzinfo=UTC) + dt.timedelta(microseconds=stamp)
        yield row[:at] + (stamp,) + row[at + 1:]


def test_others_read_what_we_write(shell):
    """Every compression, with and without NULLs, small row groups, no rows."""
    target = shell.path("ours.parquet")
    for number, compression in enumerate(("none", "snappy", "zstd", "lz4", "gzip")):
        rows = make_rows(0 if number == 4 else ROWS, number % 2, number)
        groups = ", row_group_size 700" if number > 1 else ""
        shell.write_table(rows, f", compression {compression}{groups}", target)
        expect_rows(f"pyarrow, {compression}", arrow_rows(target), rows)
        expect_rows(f"DuckDB, {compression}", duck_rows(target), rows)
        expect_rows(f"we, {compression}", shell.rows_of(f"read_parquet('{target}')"), rows)


def arrow_table(rows):
    columns = list(zip(*rows)) if rows else [[] for _ in NAMES]
    return pa.table([pa.array(values, column[2]) for values, column in zip(columns, COLUMNS)],
                    names=NAMES)


def test_we_read_what_pyarrow_writes(shell):
    """Dictionaries and every other encoding, both page versions, every compression."""
    path = shell.path("arrow.parquet")
    for number, compression in enumerate(("none", "snappy", "gzip", "zstd", "lz4", "snappy")):
        rows = make_rows(0 if number == 5 else ROWS, number % 2 == 0, 50 + number)
        encoded = number % 3 != 0
        pq.write_table(arrow_table(rows), path, compression=compression,
                       use_dictionary=not encoded, column_encoding=ENCODINGS if encoded else None,
                       data_page_version="2.0" if number % 2 else "1.0", data_page_size=4000,
                       row_group_size=(10000, 1000)[number % 2], write_page_index=number > 2,
                       write_page_checksum=number > 3,
                       store_decimal_as_integer=number in (1, 4))
        expect_rows(f"file {number}", shell.rows_of(f"read_parquet('{path}')"), rows)


def test_we_read_what_duckdb_writes(shell):
    """Its compressions and row groups, and several files as one table."""
    connection = duckdb.connect()
    connection.execute("SET TimeZone = 'UTC'")
    rows = make_rows(2 * ROWS, True, 99)
    data = arrow_table(rows)  # noqa: F841, DuckDB finds it by name
    for number, compression in enumerate(("uncompressed", "snappy", "gzip", "zstd", "lz4_raw")):
        for part in range(2):
            connection.execute(
                f"COPY (SELECT * FROM data WHERE key % 2 = {part} ORDER BY key) TO "
                f"'{shell.path(f'duck{part}.parquet')}' (FORMAT parquet, COMPRESSION {compression}, "
                f"ROW_GROUP_SIZE {2048 if number % 2 else 100000})")
        expect_rows(f"DuckDB, {compression}",
                    shell.rows_of(f"read_parquet('{shell.path('duck?.parquet')}')"), rows)


def test_many_rows(shell):
    """DuckDB writes, we read and write, DuckDB and pyarrow read: each row hashes to the same."""
    theirs, ours = shell.path("theirs.parquet"), shell.path("ours.parquet")
    duck = duckdb.connect()
    duck.execute("SET TimeZone = 'UTC'")
    duck.execute(f"COPY (SELECT {MANY_VALUES} FROM (SELECT k, (hash(k) >> 1)::bigint AS h "
                 f"FROM range({MANY_ROWS}) r(k))) TO '{theirs}'")
    shell.run(f"COPY (SELECT * FROM read_parquet('{theirs}')) TO '{ours}' (FORMAT parquet);")

    def checksum(source):
        return duck.execute(f"SELECT count(*), sum(hash(x)) FROM {source} x").fetchall()

    wanted = checksum(f"read_parquet('{theirs}')")
    expect(wanted[0][0] == MANY_ROWS, "the number of rows")
    expect(checksum(f"read_parquet('{ours}')") == wanted, "DuckDB")
    duck.register("read_by_pyarrow", ds.dataset(ours))
    expect(checksum("read_by_pyarrow") == wanted, "pyarrow")


def test_other_types(shell):
    """Types that SQL has not: the nearest one of ours is taken."""
    path = shell.path("types.parquet")
    table = pa.table({
        "u1": pa.array([255, None], pa.uint8()), "u2": pa.array([65535, None], pa.uint16()),
        "u4": pa.array([4294967295, None], pa.uint32()),
        "u8": pa.array([2 ** 64 - 1, None], pa.uint64()), "i1": pa.array([-128, None], pa.int8()),
        "h": pa.array([1.5, None], pa.float16()), "ms": pa.array([-1, None], pa.timestamp("ms")),
        "ns": pa.array([1000, None], pa.timestamp("ns")), "t": pa.array([1, None], pa.time32("ms")),
        "fixed": pa.array([b"abc", None], pa.binary(3)),
        "uuid": pa.array([uuid.UUID(int=5).bytes, None], pa.uuid()),
        "words": pa.array([["a", None], None], pa.list_(pa.string())),
        "none": pa.array([[], [7]], pa.list_(pa.int32())),
        "prices": pa.array([[D("1.50")], [None]], pa.list_(pa.decimal128(9, 2))),
        "pair": pa.array([{"x": 1}, None], pa.struct([("x", pa.int32())])),
    })
    pq.write_table(table, path)
    source = f"read_parquet('{path}')"
    text = shell.run(
        f"SELECT u1, u2, u4, u8, i1, h, ms, ns, t, fixed, uuid, words, none, prices FROM {source};")
    for value in ("255", "65535", "4294967295", "18446744073709551615", "-128", "1.5",
                  "1969-12-31 23:59:59.999", "1970-01-01 00:00:00.000001", "00:00:00.001",
                  r"\x616263", "00000000-0000-0000-0000-000000000005", "{a,NULL}", "{}", "{7}",
                  "{1.50}", "{NULL}"):
        expect(f" {value} " in text.replace("\n", " "), f"{value} is missing in {text}")
    text = shell.run(f"SELECT pair FROM {source};")
    expect('{"x": 1}' in text, text)
    pq.write_table(pa.table({"at": pa.array([1, None], pa.timestamp("us"))}), path,
                   use_deprecated_int96_timestamps=True)
    expect("1970-01-01 00:00:00.000001" in shell.run(f"SELECT at FROM {source};"), "INT96")


def test_long_decimals(shell):
    """decimal256 is read exactly, and numerics beyond 38 digits survive our own files."""
    path, again = shell.path("long.parquet"), shell.path("long-again.parquet")
    texts = ["-" + "9" * 46 + "." + "1" * 30, "0." + "0" * 29 + "1", "1" + "0" * 40 + "." + "5" * 30]
    pq.write_table(pa.table({"n": pa.array([D(t) for t in texts] + [None], pa.decimal256(76, 30))}), path)
    shell.run(f"COPY (SELECT n FROM read_parquet('{path}')) TO '{again}' (FORMAT parquet);")
    for file in (path, again):
        text = shell.run(f"SELECT string_agg((n + 0)::text, ';' ORDER BY n) FROM read_parquet('{file}') WHERE n <> 0;")
        expect(";".join(texts) in text, text)


def test_bad_files(shell):
    """Texts that are none, files that are none, and a file that ends too early."""
    path = shell.path("bad.parquet")
    bad = pa.array([b"good", b"\xff\xfe is bad"], pa.binary()).buffers()
    pq.write_table(pa.table({"a": pa.Array.from_buffers(pa.string(), 2, bad)}), path)
    text = shell.run(f"SELECT * FROM read_parquet('{path}');", fails=True)
    expect("invalid byte sequence" in text, text)
    with open(path, "r+b") as file:
        file.truncate(os.path.getsize(path) - 20)
    text = shell.run(f"SELECT * FROM read_parquet('{path}');", fails=True)
    expect("is not a Parquet file" in text, text)
    text = shell.run(f"SELECT * FROM read_parquet('{shell.path('none*')}');", fails=True)
    expect("no files match" in text, text)


def test_predicates(shell):
    """Row groups that statistics rule out give the same answers as those read."""
    path = shell.path("predicates.parquet")
    rows = make_rows(ROWS, True, 7)
    pq.write_table(arrow_table(rows), path, row_group_size=100)
    key = NAMES.index("key")
    i4 = NAMES.index("i4")
    f8 = NAMES.index("f8")
    for condition, holds in (
            ("key = 777", lambda r: r[key] == 777),
            ("key > 2900", lambda r: r[key] > 2900),
            ("250 >= key", lambda r: r[key] <= 250),
            ("key IN (5, 1234, 99999)", lambda r: r[key] in (5, 1234)),
            ("key > 100.5 AND key < 103", lambda r: r[key] in (101, 102)),
            ("key BETWEEN 98 AND 101", lambda r: 98 <= r[key] <= 101),
            ("i4 < 0", lambda r: r[i4] is not None and r[i4] < 0),
            # NaN is greater than all numbers in SQL, and no part of the statistics.
            ("f8 > 1e301", lambda r: r[f8] is not None and math.isnan(r[f8])),
            ("key = NULL", lambda r: False)):
        expect_rows(condition, shell.rows_of(f"(SELECT * FROM read_parquet('{path}') "
                                             f"WHERE {condition}) AS x"),
                    [row for row in rows if holds(row)])


def test_duckdb_finds_nan(shell):
    """DuckDB 1.5 trusts bounds, which leave NaN out. So a column chunk with NaN must have none."""
    path = shell.path("nan.parquet")
    shell.run(f"COPY (SELECT k, f::float4 AS f4, f::float8 AS f8 FROM (VALUES (1, '1'), (2, 'NaN'), (3, '3')) v (k, f)) TO '{path}' (FORMAT parquet);")
    group = pq.read_metadata(path).row_group(0)
    expect([group.column(i).statistics.has_min_max for i in range(3)] == [True, False, False], "a chunk with NaN has bounds")
    for condition in ("f4 > 1000", "f8 > 1000", "f8 = 'NaN'"):
        found = duckdb.connect().execute(f"SELECT k FROM '{path}' WHERE {condition}").fetchall()
        expect(found == [(2,)], f"{condition} gives {found}")


def test_extremes(shell):
    """Least and greatest values that footers tell are those that reading finds."""
    rows = make_rows(ROWS, True, 11)
    data = arrow_table(rows)
    paths = [shell.path(f"extremes{i}.parquet") for i in range(3)]
    pq.write_table(data, paths[0], row_group_size=3)
    connection = duckdb.connect()
    connection.execute("SET TimeZone = 'UTC'")
    connection.execute(f"COPY data TO '{paths[1]}' (FORMAT parquet, ROW_GROUP_SIZE 2048)")
    shell.write_table(rows, "", paths[2])
    for path in paths:
        for name in NAMES:
            if name in ("b", "y"):
                continue
            extremes = f"(SELECT concat(min({name}), ' to ', max({name})) FROM"
            text = shell.run(f"SELECT 'told ' || told, 'read ' || read FROM (SELECT {extremes} "
                             f"read_parquet('{path}')) AS told, {extremes} (SELECT {name} FROM "
                             f"read_parquet('{path}') LIMIT {ROWS}) AS x) AS read) AS both_ways "
                             "WHERE told IS DISTINCT FROM read;")
            expect("(0 rows)" in text, f"{path}, {name}: {text}")


def test_copy_from(shell):
    """Columns by name in any order, else by position; casts as of assignments."""
    path = shell.path("from.parquet")
    pq.write_table(pa.table({"b": [1, 2], "a": ["10", "20"]}), path)
    text = shell.run(f"""CREATE TABLE t (a text, b bigint, c int DEFAULT 3);
        COPY t (a, b) FROM '{path}' (FORMAT parquet);
        SELECT a, b, c FROM t ORDER BY b;
        CREATE TABLE p (x smallint, y text); COPY p FROM '{path}' (FORMAT parquet);
        SELECT y || x AS yx FROM p ORDER BY x;""")
    expect(text.count("COPY 2") == 2 and " 10 | 1 | 3" in text and " 202" in text, text)
    for sql in (f"CREATE TABLE t (a text, x int); COPY t FROM '{path}' (FORMAT parquet);",
                f"CREATE TABLE t (b smallint); COPY t FROM '{path}x' (FORMAT parquet);",
                f"CREATE TABLE t (a text); COPY t FROM '{__file__}' (FORMAT parquet);"):
        shell.run(sql, fails=True)


def test_arrays(shell):
    """Arrays become lists for others, and come back as arrays."""
    path = shell.path("arrays.parquet")
    shell.run(f"""CREATE TABLE t (k int, i int[], s text[], n numeric(9,2)[], d date[]);
        INSERT INTO t VALUES (1, '{{1,NULL,3}}', '{{a,"b c",""}}', '{{1.50,2}}', '{{2020-02-29}}'),
            (2, '{{}}', NULL, '{{NULL}}', '{{}}');
        INSERT INTO t SELECT g, array[g, g + 1], array['x' || g], NULL, NULL
            FROM generate_series(3, 5000) g;
        COPY t TO '{path}' (FORMAT parquet);""")
    wanted = [(1, [1, None, 3], ["a", "b c", ""], ["1.50", "2.00"], [dt.date(2020, 2, 29)]),
              (2, [], None, [None], [])]
    wanted += [(g, [g, g + 1], [f"x{g}"], None, None) for g in range(3, 5001)]
    expect(list(arrow_rows(path)) == wanted, "pyarrow")
    expect(duckdb.connect().execute(f"SELECT * FROM '{path}'").fetchall() == wanted, "DuckDB")
    text = shell.run(f"""SELECT i, s, n, d FROM read_parquet('{path}') WHERE k < 3 ORDER BY k;
        SELECT count(*), sum(i[2]) FROM read_parquet('{path}') WHERE k > 2;""")
    for value in ('{1,NULL,3} | {a,"b c",""} | {1.50,2.00} | {2020-02-29}', "| {NULL} | {}",
                  "4998 | 12507495"):
        expect(value in " ".join(text.split()), f"{value} is missing in {text}")
    shell.run(f"COPY (SELECT '{{{{1,2}},{{3,4}}}}'::int[]) TO '{path}' (FORMAT parquet);", fails=True)


def main():
    program = os.path.abspath(sys.argv[1])
    tests = {name[5:]: test for name, test in globals().items() if name.startswith("test_")}
    passed = failed = 0
    for name in sys.argv[2:] or tests:
        with tempfile.TemporaryDirectory() as folder:
            try:
                tests[name](Shell(program, folder))
                passed += 1
            except Exception as error:  # pylint: disable=broad-except
                print(f"{name}: {type(error).__name__}: {error}")
                failed += 1
    print(f"{passed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
