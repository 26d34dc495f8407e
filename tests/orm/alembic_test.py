# SPDX-License-Identifier: Apache-2.0
"""Alembic generates and runs migrations between two SQLAlchemy schemas, and then finds no difference."""

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations
from alembic.migration import MigrationContext
from alembic.operations import Operations
from cases import expect, main
from sqlalchemy.dialects import postgresql
from sqlalchemy.ext.automap import automap_base
from sqlalchemy.orm import Session

engine = sa.create_engine("postgresql+psycopg://")


def schema(version):
    metadata = sa.MetaData()
    sa.Table("team", metadata, sa.Column("id", sa.Integer, sa.Identity(), primary_key=True),
             sa.Column("name", sa.String(20 * version), unique=True, nullable=version == 1, comment=f"v{version}"))
    task = sa.Table("task", metadata, sa.Column("id", sa.BigInteger, primary_key=True),
                    sa.Column("team_id", sa.ForeignKey("team.id", ondelete="CASCADE"), index=True),
                    sa.Column("state", sa.Enum("open", "done", name="state"), server_default="open"))
    if version == 2:
        task.append_column(sa.Column("details", postgresql.JSONB, server_default="{}"))
        task.append_column(sa.Column("labels", sa.ARRAY(sa.Text)))
        sa.Index("open_tasks", task.c.id, postgresql_where=task.c.state == "open")
    return metadata


def migrate(connection, metadata):
    context = MigrationContext.configure(connection, opts={"compare_server_default": True})
    for group in produce_migrations(context, metadata).upgrade_ops.ops:
        for operation in getattr(group, "ops", [group]):
            Operations(context).invoke(operation)
    expect(compare_metadata(context, metadata), [])


def test_create():
    with engine.begin() as connection:
        migrate(connection, schema(1))


def test_reflected_relations():
    base = automap_base()
    base.prepare(autoload_with=engine)
    with Session(engine) as session:
        session.add(base.classes.team(name="storage", task_collection=[base.classes.task()]))
        session.commit()
        expect(session.query(base.classes.task).filter_by(state="open").one().team.name, "storage")


def test_upgrade_and_downgrade():
    for version in (2, 1):
        with engine.begin() as connection:
            migrate(connection, schema(version))


def test_rolled_back_migration():
    with engine.connect() as connection:
        migrate(connection, schema(2))
        schema(2).drop_all(connection)
        connection.rollback()
        expect(connection.scalar(sa.text("SELECT count(*) FROM task")), 1)


main()
