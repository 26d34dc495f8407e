# SPDX-License-Identifier: Apache-2.0
"""The Python package with pandas and Polars, compared with DuckDB's; SQLAlchemy; the example and the manual."""

import datetime
import enum
import gc
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import uuid
from decimal import Decimal

import duckdb
import numpy
import pandas
import polars
import sqlalchemy as sa
from pgvector.sqlalchemy import VECTOR
from sqlalchemy import orm
from sqlalchemy.dialects import postgresql
from sqlalchemy.dialects.postgresql import Range
from staged import ROOT, SITE, dbaspot, equal, main, raises

EAST = datetime.timezone(datetime.timedelta(hours=5))
sale = pandas.DataFrame({
    "kind": ["a", "b", "a", None], "n": [1, 2, 4, 8], "price": [0.5, None, 1.5, 2.0], "u": [uuid.UUID(int=7)] * 4,
    "day": pandas.to_datetime(["2024-01-31"] * 4), "s": [{"x": 1, "y": [1, 2]}] * 4, "ll": [[[1], [2, 3]]] * 4})
lazy = polars.LazyFrame({"n": [1, 2], "label": ["one", "two"], "s": [{"x": "a"}, {"x": None}]})


def test_like_duckdb(_):
    for query in ("SELECT kind, sum(n) AS total, avg(n) AS mean, count(price) AS c FROM sale GROUP BY 1 ORDER BY 1",
                  "SELECT n, label, lazy.s, extract(year FROM day) AS y FROM sale JOIN lazy USING (n) ORDER BY n",
                  "SELECT nullif(n, 2) AS n, 1.25::decimal(5, 2) AS d, day::date AS day, u, s FROM sale ORDER BY 1"):
        ours, theirs = dbaspot.sql(query), duckdb.sql(query)
        equal([[float(value) if isinstance(value, Decimal) and "avg" in query else value for value in row] for row in ours],
              [list(row) for row in theirs.fetchall()])
        equal(ours.pl().to_dicts(), theirs.pl().to_dicts())
        exact = "sum" not in query and "extract" not in query
        pandas.testing.assert_frame_equal(ours.df().drop(columns="s", errors="ignore"),
                                          theirs.df().drop(columns="s", errors="ignore"), check_dtype=exact)
    query = "SELECT ll, interval '1 month 2 hours' AS i, 1 AS a, 2 AS a FROM sale"
    equal(dbaspot.sql(query).df()["i"].tolist(), duckdb.sql(query).df()["i"].tolist())
    equal(dbaspot.sql(query).pl().to_dicts()[0], {"ll": [[1], [2, 3]], "i": datetime.timedelta(30, 7200), "a": 1, "a_1": 2})


def test_numpy_and_pandas_io(_):
    with dbaspot.connect() as connection:
        connection.execute("CREATE EXTENSION vector; CREATE TABLE e (id int, v vector(2))")
        connection.append("e", pandas.DataFrame({"id": [1], "v": [numpy.array([3.0, 4.0])]}))
        frame = connection.execute("SELECT v, v <-> ? AS d FROM e WHERE id = ?", [numpy.zeros(2), numpy.int64(1)]).df()
        equal((frame["v"][0].tolist(), frame["d"][0]), ([3.0, 4.0], 5.0))
        sale[["kind", "n"]].to_sql("copied", connection, index=False)
        equal((pandas.read_sql("SELECT sum(n) AS s FROM copied", connection)["s"] * 2).tolist(), [30])
        equal((connection.execute("SELECT avg(n) AS a FROM copied").fetch_polars()["a"] * 2).to_list(), [7.5])


def test_large_integers_beside_nulls_stay_exact(_):
    large = 2**53 + 1
    query = f"SELECT n, n > 0 AS b, ARRAY[n, NULL] AS l FROM (VALUES ({large}), (NULL)) t (n) ORDER BY n"
    for result in (duckdb.sql(query), dbaspot.sql(query)):
        frame, arrays = result.df(), result.fetchnumpy()
        equal((frame["n"].dtype.name, int(frame["n"][0])), ("Int64", large))
        equal([values.tolist() for values in frame["l"]], [[large, None], [None, None]])
        equal((arrays["n"].tolist(), arrays["b"].tolist()), ([large, None], [True, None]))


def test_objects_keep_their_values(_):
    noon = datetime.datetime(2020, 1, 1, 12)
    frame = pandas.DataFrame({"at": [noon.date(), noon, None], "clock": [datetime.time(1, tzinfo=EAST), None, None],
                              "large": [2**70, 9, None], "sparse": pandas.arrays.SparseArray([9.0, 10.0, None])})
    found = dbaspot.sql("SELECT max(at::timestamp), max(clock::timetz)::text, max(large), max(sparse) FROM frame").fetchall()
    equal(found, [(noon, "01:00:00+05", frame["large"][0], 10.0)])


def test_columns_that_arrow_lacks_become_text(_):
    odd = pandas.DataFrame({"month": pandas.PeriodIndex(["2020-01", None], freq="M"), "bin": pandas.cut([1, 9], [0, 5]),
                            "mixed": [1, "a"], "": [1, 2]})
    equal(dbaspot.sql("SELECT month, bin, mixed, column4 FROM odd").fetchall(), [("2020-01", "(0, 5]", "1", 1), (None, None, "a", 2)])
    equal(len(odd), 2)


def test_documents_keep_their_shapes(_):
    with dbaspot.connect(autocommit=True) as connection:
        connection.execute("CREATE TABLE t (n int, doc jsonb)")
        for documents in ([{"a": 1}, {"b": 2}, {}], [{"id": 2**53 + 1}, {"id": 1.5}], [{"a": [1, {"b": True}]}, [1, "x"], 7, None]):
            frame = pandas.DataFrame({"n": range(len(documents)), "doc": documents})
            connection.execute("TRUNCATE t")
            connection.append("t", frame)
            equal([text and json.loads(text) for (text,) in connection.sql("SELECT doc FROM t ORDER BY n")], documents)
            equal(frame["doc"].tolist(), documents)
        with raises(dbaspot.ProgrammingError):
            connection.append("missing", frame)


def test_nested_durations(_):
    span = datetime.timedelta(days=-2, microseconds=5)
    frame = polars.DataFrame({"s": [{"d": span, "n": 1}, None], "l": [[[span, None]], None]})
    equal(dbaspot.sql("TABLE frame").pl().rows(), frame.rows())
    equal(dbaspot.sql("TABLE frame").df()["s"].tolist(), frame["s"].to_list())


def test_rows_of_a_frame_as_parameters(_):
    frame = pandas.DataFrame({"n": pandas.array([1, None], "Int64"), "at": pandas.to_datetime(["2024-01-31", None])})
    with dbaspot.connect() as connection:
        connection.execute("CREATE TABLE t (n int, at timestamp)")
        connection.executemany("INSERT INTO t VALUES (?, ?)", frame.itertuples(index=False))
        equal(connection.sql("TABLE t ORDER BY n").fetchall(), [(1, datetime.datetime(2024, 1, 31)), (None, None)])
        for unit in ("D", "s", "ns"):
            day = numpy.datetime64("2024-01-31", unit)
            equal(connection.sql("SELECT n FROM t WHERE at = ? AND at = ANY (?)", [day, numpy.array([day])]).fetchall(), [(1,)])


def test_infinite_dates(_):
    query = "SELECT 'infinity'::date AS a, '-infinity'::date AS b, 'infinity'::timestamp AS c, '-infinity'::timestamp AS d"
    ends = (datetime.date.max, datetime.date.min, datetime.datetime.max, datetime.datetime.min)
    equal(duckdb.sql(query).fetchall(), [ends])
    equal((dbaspot.sql(query).fetchall(), dbaspot.sql(query).pl().rows()), ([ends], [ends]))
    equal([value.year for value in dbaspot.sql(query).df().iloc[0]], [9999, 1, 9999, 1])
    equal(dbaspot.sql("SELECT '{infinity,NULL}'::date[]").fetchall(), [([datetime.date.max, None],)])
    with raises(dbaspot.DataError, "22008"):
        dbaspot.sql("SELECT '0044-03-15 BC'::date").fetchall()
    for value, convert in itertools.product(("'24:00'::time", "'{24:00}'::time[]"), ("fetchall", "df", "pl")):
        with raises(dbaspot.DataError, "22008"):
            getattr(dbaspot.sql(f"SELECT {value}"), convert)()


def test_a_frame_is_not_written(_):
    """The rows would go to its temporary copy."""
    for statement in ("INSERT INTO lazy SELECT * FROM lazy", "UPDATE ONLY lazy SET n = (SELECT max(n) FROM lazy)",
                      'DELETE FROM "lazy" USING lazy AS other', "MERGE INTO lazy USING lazy AS s ON true WHEN MATCHED THEN DELETE"):
        with raises(dbaspot.ProgrammingError, "42P01"):
            dbaspot.sql(statement)


def test_plans_print_whole(_):
    plan = dbaspot.sql("EXPLAIN SELECT * FROM sale ORDER BY n")
    equal(str(plan).splitlines(), [line for (line,) in plan.fetchall()])


def test_a_collected_connection_ends_its_transaction(_):
    with dbaspot.connect(":memory:collected", autocommit=True) as other:
        other.execute("CREATE TABLE t (n int)")
        connection = dbaspot.connect(":memory:collected")
        connection.execute("LOCK t")  # its last cursor refers back to it
        del connection
        gc.collect()
        other.sql("BEGIN; LOCK t NOWAIT; COMMIT")


def test_sqlalchemy_types(_):
    """Each value comes back as it went in."""
    day, noon = datetime.date(2024, 1, 1), datetime.datetime(2024, 1, 1, 12, tzinfo=datetime.UTC)
    values = {VECTOR(2): [1.0, 2.5], postgresql.JSONB(): {"a": [5, {"0": 6}]},
              postgresql.INT4RANGE(): Range(1, None), postgresql.INT8RANGE(): Range(empty=True),
              postgresql.NUMRANGE(): Range(Decimal("-1.5"), Decimal(2), bounds="(]"), postgresql.DATERANGE(): Range(None, day, bounds="()"),
              postgresql.TSTZRANGE(): Range(noon, noon, bounds="[]"), postgresql.INT4MULTIRANGE(): [Range(1, 2), Range(5, 7)],
              postgresql.ARRAY(sa.Interval): [datetime.timedelta(1), None], sa.ARRAY(sa.Interval): [[datetime.timedelta(2)]],
              sa.Time(timezone=True): datetime.time(1, tzinfo=EAST), sa.Time(): datetime.time(1)}
    table = sa.Table("t", sa.MetaData(), *(sa.Column(f"c{at}", kind) for at, kind in enumerate(values)))
    engine = sa.create_engine("dbaspot://")
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE EXTENSION vector")
        table.create(connection)
        connection.execute(table.insert(), dict(zip(table.c.keys(), values.values(), strict=True)))
        equal(list(connection.execute(table.select()).one()), list(values.values()))
        vector, facts, span = table.c[:3]
        found = sa.select(vector.l2_distance([1, 0.5]), facts["a"][0].as_integer(), facts["a"][1]["0"], span.contains(Range(2, 3)))
        equal(connection.execute(found).one(), (2.0, 5, 6, True))
    engine.dispose()


def test_sqlalchemy(_):
    class Base(orm.DeclarativeBase):
        pass

    class Item(Base):
        __tablename__ = "item"
        id = sa.Column(sa.Integer, primary_key=True)
        name = sa.Column(sa.String(9), unique=True)
        price = sa.Column(sa.Numeric)
        key = sa.Column(sa.Uuid)
        facts = sa.Column(postgresql.JSONB)
        tags = sa.Column(postgresql.ARRAY(sa.Text))
        grid = sa.Column(postgresql.ARRAY(sa.Integer, dimensions=2))
        keeps = sa.Column(sa.Interval)
        at = sa.Column(sa.DateTime, index=True)
        size = sa.Column(sa.Enum("s", "l", name="size"))
        parent = sa.Column(sa.ForeignKey("item.id"))

    values = {"price": Decimal("1.10"), "key": uuid.uuid4(), "facts": {"a": [1]}, "tags": ["x"], "size": "l",
              "keeps": datetime.timedelta(1, 2), "at": datetime.datetime(2024, 1, 1)}
    engine = sa.create_engine("dbaspot://")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add_all([Item(name="tea", **values), Item(name="jam", grid=[[1]]), Item(name="oil", grid=[[2]])])
        session.commit()
        tea = session.scalars(sa.select(Item).where(Item.facts.has_key("a"), Item.name.in_(["tea", "x"])).limit(1)).one()
        equal({name: getattr(tea, name) for name in values}, values)
        tea.name = "jam"
        with raises(sa.exc.IntegrityError):
            session.commit()
    with engine.connect() as first, engine.connect().execution_options(isolation_level="AUTOCOMMIT") as second:
        equal(second.execute(sa.delete(Item).where(Item.name == "oil")).rowcount, 1)
        equal(first.scalar(sa.select(sa.func.count(Item.id))), 2)
        with raises(sa.exc.DataError):
            second.scalar(sa.text("SELECT 1 / :n"), {"n": 0})
    reflected = sa.Table("item", sa.MetaData(), autoload_with=engine)
    equal(reflected.columns.keys(), Item.__table__.columns.keys())
    equal(([index.name for index in reflected.indexes], len(reflected.foreign_keys)), (["ix_item_at"], 1))
    engine.dispose()


def test_unusual_parameters_keep_their_values(_):
    (small,) = enum.Enum("Size", {"SMALL": "s"}, type=str)
    for value, cast, text in (([small], "text[]", "{s}"), ({small: small}, "jsonb", '{"s": "s"}'),
                              (numpy.ma.masked, "int", None), (numpy.array(5), "int", "5"), (polars.Series([1, None]), "int[]", "{1,NULL}"),
                              (Decimal("1e40"), "numeric", str(10**40)), (Decimal("Infinity"), "numeric", "Infinity"),
                              (numpy.datetime64("12020-03-01"), "date", "12020-03-01"), (numpy.timedelta64(2, "M"), "interval", "2 mons"),
                              (datetime.timedelta(2, 1), "interval", "2 days 00:00:01"), ([datetime.timedelta(2)], "interval[]", '{"2 days"}')):
        equal(dbaspot.sql(f"SELECT ?::{cast}::text", [value]).fetchall(), [(text,)])


def test_parameters_beyond_arrow_keep_their_types(_):
    for small, large in ((9 * 10**19, 2**70), (9, 10**50), (Decimal("9e40"), Decimal("1e50")), (Decimal("Infinity"), Decimal("NaN")),
                         (datetime.time(9, tzinfo=EAST), datetime.time(8, tzinfo=datetime.UTC))):
        equal(dbaspot.sql("SELECT $1 < $2, '$2'", [small, large]).fetchall(), [(True, "$2")])
    with dbaspot.connect() as db:
        db.sql("CREATE TABLE large (n numeric, t text)")
        db.executemany("INSERT INTO large VALUES (? + 1, ?)", [[2**70, 2**71], [1, 2], [0.5, "x"]])
        equal(db.sql("TABLE large ORDER BY n").fetchall(), [(Decimal("1.5"), "x"), (2, "2"), (2**70 + 1, str(2**71))])


def test_composite_values_under_other_settings(_):
    with dbaspot.connect() as db:
        db.sql("CREATE TYPE dated AS (b bytea, d date); SET bytea_output = escape")
        for value in (b"ab12", bytes(range(256))):
            equal(db.sql("SELECT (?, NULL)::dated", [value]).fetchall(), [({"b": value, "d": None},)])
        with raises(dbaspot.NotSupportedError, "0A000"):
            db.sql("SELECT (NULL, 'infinity')::dated").fetchall()


def test_unusual_columns_keep_their_values(_):
    day, noon = datetime.date(2020, 1, 1), datetime.datetime(2020, 1, 1, 12)
    for values in ([[day, noon]], [{"a": day}, {"a": noon}], [[datetime.time(1, tzinfo=EAST)]], [{"a": 1}, {"a": "x"}], [{}],
                   [numpy.arange(2000).reshape(2, 1000)]):
        mixed = pandas.DataFrame({"a": pandas.Series(values, dtype=object)})
        wanted = json.loads(json.dumps(values, default=lambda value: value.tolist() if hasattr(value, "ndim") else str(value)))
        equal([json.loads(text) for (text,) in dbaspot.sql("SELECT a FROM mixed")], wanted)
    mixed = pandas.DataFrame({"a": [Decimal("1e50")]})
    equal(dbaspot.sql("SELECT a::numeric FROM mixed").fetchall(), [(10**50,)])
    mixed = pandas.DataFrame({"a": [2.5, True]})
    equal(dbaspot.sql("TABLE mixed").fetchall(), [("2.5",), ("True",)])
    mixed = polars.DataFrame({"a": polars.Series([2**100], dtype=polars.Int128)})
    with dbaspot.connect() as db:
        db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a numeric)")
        equal(db.append("t", mixed, schema="s").sql("TABLE s.t").fetchall(), [(2**100,)])
        with raises(dbaspot.ProgrammingError):
            db.register("objects", polars.DataFrame({"a": polars.Series([object()], dtype=polars.Object)}))


def printed_by(program):
    with tempfile.TemporaryDirectory() as home:
        output = subprocess.check_output([sys.executable, "-c", program], cwd=home, text=True,
                                         env={**os.environ, "PYTHONPATH": str(SITE)})
    return output.split()


def test_example(_):
    program = (ROOT / "examples/notebook.py").read_text()
    equal(printed_by(program), program.split("Prints:")[1].split('"""')[0].split())


def test_manual(_):
    page = (ROOT / "docs/python.md").read_text()
    code, shown = (re.findall(f"```{kind}\n(.*?)```", page, re.DOTALL) for kind in ("python", "text"))
    equal(printed_by("\n".join(code)), " ".join(shown).split())


main()
