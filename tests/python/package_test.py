# SPDX-License-Identifier: Apache-2.0
"""The Python package with pyarrow alone: tests/python/package_test.py LIBRARY"""

import datetime
import random
import tempfile
import uuid
from decimal import Decimal

import pyarrow as pa
from staged import ROOT, dbaspot, equal, expect, main, raises

# isort: split
from dbaspot import _scan

ID = uuid.UUID("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11")


def test_released_program(_):
    with tempfile.TemporaryDirectory() as path:
        with dbaspot.connect(path, memory_limit="256MB") as connection, connection.cursor() as cursor:
            cursor.execute("CREATE TABLE item (n bigint PRIMARY KEY)")
            equal(cursor.description, None)
            equal(cursor.adbc_ingest("item", pa.table({"n": [1, 2]}), mode="append"), 2)
            cursor.executemany("INSERT INTO item VALUES ($1)", [(3,), (4,)])
            equal(cursor.rowcount, 2)
            connection.commit()
            with raises(dbaspot.IntegrityError, "23505"):
                cursor.execute("INSERT INTO item VALUES (1)")
        with dbaspot.connect(path) as connection, connection.adbc_clone() as other, other.cursor() as cursor:
            expect(isinstance(other, dbaspot.dbapi.Connection), "pandas would not take it for ADBC")
            cursor.execute("SELECT n, '{\"a\": 1}'::jsonb ? 'a' AS has FROM item WHERE n > $1 ORDER BY n", (1,))
            equal(cursor.description[0][:2], ("n", dbaspot.NUMBER))
            equal((cursor.fetchone(), cursor.rownumber), ((2, True), 1))
            equal(cursor.fetch_arrow_table().to_pydict(), {"n": [3, 4], "has": [True, True]})
            equal(pa.table(cursor.execute("SELECT 1 AS n").fetch_arrow()).to_pydict(), {"n": [1]})
            equal(list(cursor.execute("SELECT $1 + 1", pa.record_batch({"a": [1]}))), [(2,)])
    with dbaspot.connect(raw_types=True) as connection:
        equal(connection.execute("SELECT sum(2::int8), $1::uuid, '{1}'::int[]", [ID]).fetchall(), [("2", ID.bytes, [1])])
    equal(dbaspot.__version__, (ROOT / "VERSION").read_text().strip())


def test_with_commits_unless_it_raises(_):
    with tempfile.TemporaryDirectory() as path:
        with dbaspot.connect(path) as connection:
            connection.execute("CREATE TABLE t (a int); INSERT INTO t VALUES (1)")
        with raises(KeyError), dbaspot.connect(path) as connection:
            connection.execute("INSERT INTO t VALUES (2)")
            raise KeyError
        with dbaspot.connect(path, autocommit=True) as first, dbaspot.connect(path, autocommit=True) as second:
            first.begin().execute("INSERT INTO t VALUES (3)")
            equal(second.sql("TABLE t").fetchall(), [(1,)])
            first.commit()
            equal(second.sql("TABLE t ORDER BY a").fetchall(), [(1,), (3,)])
            with raises(dbaspot.ProgrammingError):
                dbaspot.connect(path, threads=1)


def test_errors_while_fetching(_):
    with dbaspot.connect(autocommit=True) as connection:
        for fetch in ("fetchall", "fetchone", "arrow", "fetch_arrow_table"):
            with raises(dbaspot.DataError, "22012"):
                getattr(connection.execute("SELECT 1 / i FROM generate_series(0, 1) i"), fetch)()
        with raises(dbaspot.DataError, "22012"):
            connection.execute("SELECT 1 / (9000 - i) FROM generate_series(1, 9000) i").fetch_record_batch().read_all()
        with raises(dbaspot.NotSupportedError, "0A000"):
            connection.sql("VALUES ('{1}'::int[]), ('{{1}}')").arrow()
        with connection.cursor() as cursor:
            reader = cursor.execute("SELECT 1").fetch_record_batch()
        with raises(dbaspot.ProgrammingError):
            reader.read_all()


def test_numbers(_):
    result = dbaspot.sql("SELECT avg(a), sum(a::int8), sum(a * 4000000000000000000::int8), round(avg(a), 1), "
                         "extract(year FROM date '2024-01-01'), 'NaN'::numeric FROM (VALUES (1), (2)) t (a)")
    equal(result.fetchone()[:5], (Decimal("1.5"), 3, 12 * 10**18, Decimal("1.5"), 2024))
    equal([column[0].as_py() for column in result.arrow().columns[:5]], [1.5, 3, 12 * 10**18, 1.5, 2024])
    equal(result.arrow().schema.types[:3], [pa.decimal128(38, 16), pa.int64(), pa.decimal128(38, 0)])
    with dbaspot.connect() as connection:
        equal([column[1] == dbaspot.NUMBER for column in connection.execute("SELECT avg(1), 1::numeric(5,2), 'a'").description], [True, True, False])
    equal(dbaspot.sql("SELECT avg(1) WHERE false").arrow().schema.types, [pa.decimal128(38, 20)])
    for texts in (["1234567890123456.78", "-0.001", None], ["9007199254740993"], ["1" * 50 + ".25"], ["0." + "3" * 38]):
        values = [text and Decimal(text) for text in texts]
        query = "SELECT n::numeric FROM unnest($1::text[]) n"
        equal(dbaspot.sql(query, [texts]).arrow().column(0).to_pylist(), values)
        with dbaspot.connect() as connection:
            reader = connection.execute(query, [texts]).fetch_record_batch()
            if len(texts[0]) < 38:
                equal(reader.read_all().column(0).to_pylist(), values)
            else:
                with raises(dbaspot.NotSupportedError):
                    reader.read_all()
    with raises(dbaspot.NotSupportedError):
        dbaspot.sql("VALUES ('NaN'::numeric), (1234567890123456.78)").arrow()


def test_nan_in_a_decimal(_):
    query = "SELECT x::numeric(8, 2), x::numeric(30, 9) FROM unnest('{1.5,NaN,NULL,0}'::numeric[]) x"
    equal([[str(value) for value in row] for row in dbaspot.sql(query).fetchall()],
          [["1.50", "1.500000000"], ["NaN", "NaN"], ["None", "None"], ["0.00", "0E-9"]])
    with raises(dbaspot.NotSupportedError):
        dbaspot.sql(query).arrow()
    with dbaspot.connect(raw_types=True) as connection, raises((dbaspot.Error, OSError, pa.ArrowException)):
        connection.execute(query).fetch_arrow_table()


def test_many_dates_and_decimals(_):
    """Long columns are converted in bulk, and must give the objects that single rows give."""
    columns = ("date '0001-01-01' + i * 36000, timestamp '1969-12-31' + i * interval '49:00:01.25', "
               "timestamptz '9999-12-31 23:59:59.999999+00' - i * interval '20000 days 0.5 seconds', "
               "((i - 50) / 1e9)::numeric(20, 10), i / 7.0, "
               "CASE WHEN i % 3 > 0 THEN date '2024-02-28' + i END, CASE WHEN i % 3 > 1 THEN i::numeric(5, 2) END, "
               "CASE WHEN i = 7 THEN 'infinity' ELSE timestamp '2024-01-01' END, "
               "CASE WHEN i = 8 THEN '-infinity' ELSE date '2024-01-01' END")
    query = f"SELECT {columns} FROM generate_series($1::int, $2::int) i"
    singly = [dbaspot.sql(query, [i, i]).fetchone() for i in range(100)]
    equal(repr(dbaspot.sql(query, [0, 99]).fetchall()), repr(singly))
    equal(singly[1][:2], (datetime.date(99, 7, 26), datetime.datetime(1970, 1, 2, 1, 0, 1, 250000)))
    with raises(dbaspot.DataError):
        dbaspot.sql("SELECT timestamp '9999-12-01' + i * interval '1 day' FROM generate_series(1, 100) i").fetchall()


def test_parameters(_):
    with dbaspot.connect() as connection:
        equal(connection.execute("SELECT ? + ?, '?' /* ? /* ? */ ? */, $x$?$x$", [1, 2]).fetchall(), [(3, "?", "?")])
        equal(connection.execute("SELECT $b - $a, $a", {"a": 1, "b": 5}).fetchall(), [(4, 1)])
        with raises(dbaspot.ProgrammingError):
            connection.execute("SELECT $a", {"b": 1})
        with raises(dbaspot.ProgrammingError):
            connection.execute("SELECT ?", [object()])
        connection.execute("""CREATE EXTENSION vector; CREATE TYPE pair AS (a numeric, b text[]);
            CREATE TABLE t (u uuid, v vector(2), j jsonb, m int[], p pair, us uuid[], big numeric, vs vector[])""")
        row = (ID, [0.5, 2.0], {"a": [1, None]}, [[1, 2], [3, None]], {"a": Decimal("0.1"), "b": ['"(,\\', None, "", "NULL"]},
               [ID], 10**30, [[1.0], [2.0, 3.0]])
        connection.executemany("INSERT INTO t VALUES (?, ?, ?, ?, ?, ?, ?, ?)", [row, (None,) * 8])
        wanted = (*row[:2], '{"a": [1, null]}', *row[3:])
        equal(connection.sql("TABLE t ORDER BY u").fetchall(), [wanted, (None,) * 8])
        table = connection.sql("SELECT u, v, m FROM t ORDER BY u").arrow()
        equal(table.schema.types, [pa.uuid(), pa.list_(pa.float32()), pa.list_(pa.list_(pa.int32()))])
        equal(table.to_pydict(), {"u": [ID, None], "v": [row[1], None], "m": [row[3], None]})
        equal(connection.execute("SELECT v <-> ? FROM t WHERE u = ?", [[3.5, 6.0], ID]).fetchall(), [(5.0,)])
        cubes = [[[[1], [2]], [[3], [4]], [[5], [6]]], [], [[[7, 8]]]]
        equal(connection.sql("VALUES (?::int[]), (?), (?)", cubes).arrow().column(0).to_pylist(), cubes)


def test_each_row_of_parameters_has_its_own_types(_):
    east, noon = datetime.timezone(datetime.timedelta(hours=5)), datetime.datetime(2020, 1, 1, 12)
    instants = ["2020-01-01 00:00:00+01", "2020-01-01 12:00:00+01", "2020-01-01 08:00:00+01", None]
    values = [noon.date(), noon, noon.replace(tzinfo=east), None]
    with dbaspot.connect(autocommit=True) as connection:
        connection.execute("SET timezone = 'Europe/Paris'; CREATE TABLE t (id serial, at timestamptz, n numeric, clock timetz)")
        equal(connection.executemany("INSERT INTO t (at) VALUES (?)", [[value] for value in values]).rowcount, 4)
        with raises(dbaspot.ProgrammingError, "42804"):
            connection.executemany("INSERT INTO t (at) VALUES (?)", [[noon], [5]])
        equal(connection.sql("SELECT array_agg(at::text ORDER BY id), ?::timestamptz[]::text[] FROM t", [values]).fetchall(),
              [(instants, instants)])
        connection.executemany("INSERT INTO t (n, clock) VALUES (?, ?)",
                               [[Decimal("1.5"), datetime.time(1, tzinfo=east)], [Decimal("2.125"), None]])
        equal(connection.sql("SELECT n::text, clock FROM t WHERE n > 0 ORDER BY id").fetchall(), [("1.5", "01:00:00+05"), ("2.125", None)])


def test_registering_leaves_other_tables(_):
    frame = pa.table({"x": [1]})
    with dbaspot.connect() as connection:
        connection.execute("CREATE TEMP TABLE own AS SELECT 42 AS x")
        connection.unregister("own").register("copy", frame).commit()
        with raises(dbaspot.Error, "42P07"):
            connection.register("own", frame)
        connection.rollback()
        connection.unregister("copy").rollback()
        connection.register("copy", frame)
        with raises(dbaspot.ProgrammingError):
            connection.append("copy", frame)
        equal(connection.sql("TABLE own UNION ALL TABLE copy ORDER BY 1").fetchall(), [(1,), (42,)])


def test_frames_by_name(_):
    Sale = pa.table({"item": [1, 1, 2], "n": [1, 2, 4]})
    item = pa.table({"id": [1, 2], "name": ["tea", "jam"]})
    with dbaspot.connect() as connection:
        total = connection.sql("SELECT name, sum(n) FROM Sale s, item WHERE id = s.item GROUP BY 1 ORDER BY 1")
        equal(repr(total), "name | sum\n-----+----\njam  | 4\ntea  | 3\n(2 rows)")
        equal(connection.execute("SELECT max(sum) FROM total WHERE name <> ?", ["jam"]).fetchall(), [(3,)])
        connection.execute("CREATE TABLE item AS SELECT * FROM item WHERE id = 1")
        equal((connection.sql("TABLE item").shape, item.shape), ((1, 2), (2, 2)))
        connection.register("Two Words", Sale)
        equal(len(connection.sql('TABLE "Two Words"')), 3)
        connection.unregister("Two Words").commit()
        for statement in ("DELETE FROM Sale", "SELECT * FROM Sale JOIN nothing ON true"):
            with raises(dbaspot.ProgrammingError, "42P01"):
                connection.execute(statement)
            connection.rollback()
        equal(connection.sql("SELECT relname FROM pg_class WHERE relpersistence = 't'").fetchall(), [])


def test_nested_frames(_):
    nested = pa.table({
        "s": [{"a": 1, "b": {"at": datetime.datetime(2024, 2, 29, 1, 2, 3, 4), "raw": b"\0\"", "ok": True}}, None],
        "l": [[[1, 2], [], None, [3]], None],
        "ls": [[{"x": 0.5, "day": datetime.date(2024, 1, 1)}, None], []],
        "m": pa.array([{"k": [1], 'a"b': None}, {}], pa.map_(pa.string(), pa.list_(pa.int64()))),
    })
    wanted = [tuple(row.values()) for row in nested.to_pylist(maps_as_pydicts="strict")]
    count_types = "SELECT count(*) FROM pg_type WHERE typname LIKE 'arrow%'"
    with dbaspot.connect(autocommit=True) as connection:
        equal(connection.sql("TABLE nested").fetchall(), wanted)
        equal(connection.sql("TABLE nested").arrow().to_pylist(), nested.to_pylist())
        equal(connection.sql(count_types).fetchall(), [(0,)])
        connection.execute("CREATE TABLE kept AS SELECT * FROM nested")
        connection.append("kept", nested)
        equal(connection.sql("SELECT sum((s).a) FROM kept").fetchall(), [(2,)])
        connection.execute("CREATE TABLE documents (l jsonb)")
        connection.append("documents", nested.select(["l"]))
        equal(connection.sql("TABLE documents").fetchall(), [("[[1, 2], [], null, [3]]",), (None,)])


def test_decimals_and_intervals_in_composite_values(_):
    amount, money = Decimal("12345678901234567.89"), pa.decimal128(20, 2)
    frame = pa.table({"s": pa.array([{"a": amount}, {"a": None}], pa.struct([("a", money)])),
                      "l": pa.array([[[amount]], []], pa.list_(pa.list_(money))),
                      "m": pa.array([{"k": -amount}, None], pa.map_(pa.string(), money))})
    with dbaspot.connect(autocommit=True) as connection:
        equal(connection.sql("TABLE frame").arrow().to_pylist(), frame.to_pylist())
        equal(connection.execute("TABLE frame").fetch_record_batch().schema.field("s").type, frame["s"].type)
        connection.execute("CREATE DOMAIN price AS numeric(20,2); CREATE TYPE item AS (p price, n numeric, i interval)")
        equal(connection.sql("SELECT (?, 0.5, NULL)::item", [amount]).arrow()[0].to_pylist(), [{"p": amount, "n": 0.5, "i": None}])
        for text in ("0", "1 day", "-1 year -2 mons +3 days -04:05:06.07", "1 mon -1 day 100:00:00.000001", "-0.5 s", "2 years"):
            ((item, interval),) = connection.sql("SELECT (1, 1, $1::text::interval)::item, $1::text::interval", [text]).fetchall()
            equal(item["i"], interval)


def test_random_text(_):
    """Fuzzes the SQL scanner, and the readers of array and record literals against the engine's writers."""
    chance = random.Random(1)
    pieces = [*"\"'\\(){},; \n$?é", "NULL", "/*", "*/", "--", "$a$", "from ", "E'", "x"]
    texts = ["".join(chance.choices(pieces, k=chance.randrange(8))) for _ in range(3000)]
    for text in texts:
        _scan.read_tables(text), _scan.number_placeholders(text), _scan.statements(text)
        query = "SELECT '" + text.replace("'", "''") + "'"
        equal(_scan.statements(f"{query};{query}"), [query, query])
    frame = pa.table({"s": [{"t": text, "l": [text, None], "s": {"t": text}} for text in texts]})
    equal(dbaspot.sql("TABLE frame").arrow().to_pylist(), frame.to_pylist())


main()
