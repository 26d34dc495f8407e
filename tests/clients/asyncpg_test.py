# SPDX-License-Identifier: Apache-2.0
"""asyncpg with its default options: binary values, type introspection, statement cache, pools."""

import asyncio
import contextlib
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
async def test_values_make_a_round_trip(conn):
    await conn.execute("""CREATE TYPE mood AS ENUM ('ok', 'sad');
                          CREATE TABLE item (price numeric(8,2), moods mood[], name text)""")
    row = await conn.fetchrow("INSERT INTO item VALUES ($1, $2, $3) RETURNING *", 19.99, ["sad"], "ä")
    expect(tuple(row), (Decimal("19.99"), ["sad"], "ä"))


@pooled
async def test_cached_statements_survive_a_migration(conn):
    await conn.execute("CREATE TABLE migrated (a int)")
    await conn.copy_records_to_table("migrated", records=[(1,)])
    expect(dict(await conn.fetchrow("TABLE migrated")), {"a": 1})
    await conn.execute("ALTER TABLE migrated ADD b int DEFAULT 2")
    expect(dict(await conn.fetchrow("TABLE migrated")), {"a": 1, "b": 2})


@pooled
async def test_relations_and_nested_transactions(conn):
    await conn.execute("""CREATE DOMAIN tag AS text CHECK (VALUE <> '');
        CREATE TABLE author (id serial PRIMARY KEY, name text);
        CREATE TABLE book (author int REFERENCES author ON DELETE CASCADE, tags tag[], pages int4range)""")
    async with conn.transaction(isolation="serializable"):
        author = await conn.fetchval("INSERT INTO author (name) VALUES ($1) RETURNING id", "Ada")
        await conn.executemany("INSERT INTO book VALUES ($1, $2, $3)", [(author, ["a"], asyncpg.Range(1, 9))])
        with contextlib.suppress(asyncpg.ForeignKeyViolationError):
            async with conn.transaction():
                await conn.execute("DELETE FROM author")
                await conn.execute("INSERT INTO book VALUES ($1)", author)
        rows = [row async for row in conn.cursor("SELECT a, tags, pages FROM author a JOIN book ON author = a.id")]
    expect([(row["a"]["name"], row["tags"], row["pages"].upper) for row in rows], [("Ada", ["a"], 9)])


main()
