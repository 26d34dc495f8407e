# SPDX-License-Identifier: Apache-2.0
"""asyncpg with its default options: binary values, type introspection, statement cache, pools."""

import asyncio
import functools
from decimal import Decimal

import asyncpg
from cases import expect, main


def pooled(case):
    """Runs a coroutine on a pooled connection, which asyncpg resets on release."""
    async def run():
        async with asyncpg.create_pool(min_size=1, max_size=1) as pool, pool.acquire() as conn:
            await case(conn)

    return functools.wraps(case)(lambda: asyncio.run(run()))


@pooled
async def values_make_a_round_trip(conn):
    await conn.execute("""CREATE TYPE mood AS ENUM ('ok', 'sad');
                          CREATE TABLE item (price numeric(8,2), moods mood[], name text)""")
    row = await conn.fetchrow("INSERT INTO item VALUES ($1, $2, $3) RETURNING *", 19.99, ["sad"], "ä")
    expect(tuple(row), (Decimal("19.99"), ["sad"], "ä"))


@pooled
async def cached_statements_survive_a_migration(conn):
    await conn.execute("CREATE TABLE migrated (a int)")
    await conn.copy_records_to_table("migrated", records=[(1,)])
    expect(dict(await conn.fetchrow("TABLE migrated")), {"a": 1})
    await conn.execute("ALTER TABLE migrated ADD b int DEFAULT 2")
    expect(dict(await conn.fetchrow("TABLE migrated")), {"a": 1, "b": 2})


main([values_make_a_round_trip, cached_statements_survive_a_migration])
