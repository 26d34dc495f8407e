# SPDX-License-Identifier: Apache-2.0
"""The Python package with pandas and Polars, compared with DuckDB's; SQLAlchemy; the example and the manual."""

import datetime
import gc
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
              postgresql.TSTZRANGE(): Range(noon, noon, bounds="[]"), postgresql.INT4MULTIRANGE(): [Range(1, 2), Range(5, 7)]}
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
        keeps = sa.Column(sa.Interval)
        at = sa.Column(sa.DateTime, index=True)
        size = sa.Column(sa.Enum("s", "l", name="size"))
        parent = sa.Column(sa.ForeignKey("item.id"))

    values = {"price": Decimal("1.10"), "key": uuid.uuid4(), "facts": {"a": [1]}, "tags": ["x"], "size": "l",
              "keeps": datetime.timedelta(1, 2), "at": datetime.datetime(2024, 1, 1)}
    engine = sa.create_engine("dbaspot://")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add_all([Item(name="tea", **values), Item(name="jam"), Item(name="oil")])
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
