# SPDX-License-Identifier: Apache-2.0
"""SQLAlchemy over psycopg 2 and 3: reflection, a round trip of a model, DDL made from it."""

import datetime as dt
import uuid
from decimal import Decimal

import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.dialects import postgresql as pg

from cases import expect, main

DRIVERS = ["postgresql+psycopg2://", "postgresql+psycopg://"]


class Base(orm.DeclarativeBase):
    """All mapped classes."""


class Customer(Base):
    """One of everything."""

    __tablename__ = "sa_customer"
    __table_args__ = (sa.UniqueConstraint("name", "born", name="sa_customer_key"),
                      sa.CheckConstraint("credit >= 0", name="sa_customer_credit"),
                      sa.Index("sa_customer_born", sa.text("born DESC")),
                      {"comment": "who buys"})
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    name: orm.Mapped[str] = orm.mapped_column(sa.String(40), comment="in full")
    born: orm.Mapped[dt.date | None]
    credit: orm.Mapped[Decimal] = orm.mapped_column(sa.Numeric(10, 2), server_default="0")
    token: orm.Mapped[uuid.UUID | None]
    tags: orm.Mapped[list[str] | None] = orm.mapped_column(pg.ARRAY(sa.Text))
    seen: orm.Mapped[dt.datetime | None] = orm.mapped_column(sa.DateTime(timezone=True))
    active: orm.Mapped[bool] = orm.mapped_column(default=True)


class Purchase(Base):
    """Belongs to a customer."""

    __tablename__ = "sa_purchase"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    customer_id: orm.Mapped[int] = orm.mapped_column(sa.ForeignKey("sa_customer.id", ondelete="CASCADE"))
    customer: orm.Mapped[Customer] = orm.relationship()


def each_engine(action):
    """Runs the action with an engine of each driver."""
    for url in DRIVERS:
        engine = sa.create_engine(url)
        try:
            Base.metadata.create_all(engine)
            action(engine)
        finally:
            Base.metadata.drop_all(engine)
            engine.dispose()


def test_models_make_a_round_trip():
    """INSERT with RETURNING in bulk, queries with joins and groups, UPDATE, DELETE."""
    def run(engine):
        with orm.Session(engine) as session:
            token = uuid.uuid4()
            session.add_all(Customer(name=f"n{i}", credit=Decimal(i) / 4, token=token, tags=["a", str(i)],
                                     seen=dt.datetime(2024, 1, 1, tzinfo=dt.timezone.utc)) for i in range(50))
            session.commit()
            one = session.scalars(sa.select(Customer).where(Customer.name == "n7")).one()
            expect((one.credit, one.token, one.tags, one.active), (Decimal("1.75"), token, ["a", "7"], True))
            one.credit = Decimal(9)
            session.commit()
            expect(session.scalar(sa.select(sa.func.sum(Customer.credit))), Decimal("313.50"))
            expect(session.scalar(sa.select(sa.func.count()).where(Customer.tags.contains(["7"]))), 1)
            session.add(Purchase(customer=one))
            session.commit()
            expect(session.scalar(sa.select(Customer.name).join(Purchase)), "n7")
            session.execute(sa.delete(Customer).where((Customer.id > 10) | (Customer.id == one.id)))
            expect(session.query(Purchase).count(), 0)
            expect(session.query(Customer).count(), 9)
    each_engine(run)


def test_tables_are_reflected():
    """The inspector finds what the model made."""
    def run(engine):
        found = sa.inspect(engine)
        expect("sa_customer" in found.get_table_names(), True)
        columns = {c["name"]: c for c in found.get_columns("sa_customer")}
        expect(list(columns), [c.name for c in Customer.__table__.columns])
        expect(str(columns["credit"]["type"]), "NUMERIC(10, 2)")
        expect(columns["credit"]["default"], "'0'::numeric")
        expect(str(columns["tags"]["type"].item_type), "TEXT")
        expect((columns["name"]["type"].length, columns["name"]["nullable"], columns["name"]["comment"]),
               (40, False, "in full"))
        expect(columns["id"]["default"], "nextval('sa_customer_id_seq'::regclass)")
        expect(found.get_pk_constraint("sa_customer")["constrained_columns"], ["id"])
        expect([(u["name"], u["column_names"]) for u in found.get_unique_constraints("sa_customer")],
               [("sa_customer_key", ["name", "born"])])
        expect([c["name"] for c in found.get_check_constraints("sa_customer")], ["sa_customer_credit"])
        indexes = {i["name"]: i for i in found.get_indexes("sa_customer")}
        expect(indexes["sa_customer_born"]["column_names"], ["born"])
        expect(indexes["sa_customer_born"]["unique"], False)
        (key,) = found.get_foreign_keys("sa_purchase")
        expect((key["constrained_columns"], key["referred_table"], key["referred_columns"], key["options"]),
               (["customer_id"], "sa_customer", ["id"], {"ondelete": "CASCADE"}))
        expect(found.get_table_comment("sa_customer"), {"text": "who buys"})
        expect("public" in found.get_schema_names(), True)
        expect("sa_customer_id_seq" in found.get_sequence_names(), True)
    each_engine(run)


def test_metadata_is_loaded_at_once():
    """MetaData.reflect reads all tables and views; the copy can be made again."""
    def run(engine):
        with engine.begin() as conn:
            conn.exec_driver_sql("CREATE VIEW sa_view AS SELECT id, name FROM sa_customer")
        metadata = sa.MetaData()
        metadata.reflect(engine, views=True)
        expect({"sa_customer", "sa_view"} <= set(metadata.tables), True)
        with engine.begin() as conn:
            expect("sa_customer" in sa.inspect(conn).get_view_definition("sa_view"), True)
            conn.exec_driver_sql("DROP VIEW sa_view")
        copies = [metadata.tables["sa_customer"], metadata.tables["sa_purchase"]]
        metadata.drop_all(engine, copies)
        metadata.create_all(engine, copies)
        expect(sa.inspect(engine).has_table("sa_purchase"), True)
    each_engine(run)


main()
