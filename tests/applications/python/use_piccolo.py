# SPDX-License-Identifier: Apache-2.0
"""Piccolo over asyncpg: tables, joins, upserts, a migration and reflection."""

import asyncio
import os

from piccolo import columns
from piccolo.apps.migrations.auto.migration_manager import MigrationManager
from piccolo.engine.postgres import PostgresEngine
from piccolo.table import Table, create_db_tables
from piccolo.table_reflection import TableStorage

DB = PostgresEngine(config={"dsn": os.environ["DATABASE_URL"]})
os.environ["PICCOLO_CONF"] = "use_piccolo"


class Manager(Table, db=DB):
    name = columns.Varchar(unique=True)


class Band(Table, db=DB):
    id = columns.UUID(primary_key=True)
    manager = columns.ForeignKey(Manager)
    tags = columns.Array(columns.Text())
    facts = columns.JSONB()
    length = columns.Interval()


async def main() -> None:
    await create_db_tables(Manager, Band)
    async with DB.transaction():
        await Manager.insert(Manager(name="ann"), Manager(name="bob"))
        await Manager.insert(Manager(name="ann")).on_conflict(action="DO NOTHING")
        await Band.insert(*[Band(manager=i % 2 + 1, tags=[f"t{i}"], facts={"n": i}) for i in range(10)])
    assert await Band.count().where(Band.manager.name == "ann") == 5
    assert await Band.select(Band.facts["n"].as_alias("n")).where(Band.tags.any("t3")) == [{"n": "3"}]
    migration = MigrationManager()
    migration.add_column("Manager", "manager", "age", column_class=columns.Integer, params={"default": 30, "index": True})
    await migration.run()
    storage = TableStorage(engine=DB)
    await storage.reflect()
    assert await storage.tables["manager"].select("age").output(as_list=True) == [30, 30]


if __name__ == "__main__":
    asyncio.run(main())
