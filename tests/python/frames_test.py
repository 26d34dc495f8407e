# SPDX-License-Identifier: Apache-2.0
"""The Python package with pandas and Polars, compared with DuckDB's; SQLAlchemy; the example and the manual."""

import datetime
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
from sqlalchemy import orm
from sqlalchemy.dialects import postgresql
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
