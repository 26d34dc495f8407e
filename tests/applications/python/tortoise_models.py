# SPDX-License-Identifier: Apache-2.0
"""Tortoise ORM over asyncpg. The scenario removes "Later:" for Aerich's second migration."""

import os

from tortoise import Tortoise, fields, models, run_async
from tortoise.functions import Count
from tortoise.transactions import in_transaction

CONFIG = {"connections": {"default": os.environ["DATABASE_URL"].replace("postgresql", "asyncpg", 1)},
          "apps": {"models": {"models": ["models", "aerich.models"]}}}


class Tag(models.Model):
    name = fields.CharField(20, unique=True, description="Shown in lists")


class Book(models.Model):
    facts = fields.JSONField(default=dict)
    added = fields.DatetimeField(auto_now_add=True)
    tags = fields.ManyToManyField("models.Tag", related_name="books")
    # Later: price = fields.DecimalField(8, 2, default=5, db_index=True)


async def main() -> None:
    import models as own
    await Tortoise.init(CONFIG)
    async with in_transaction():
        tag = await own.Tag.create(name="old")
        for year in range(1990, 2000):
            await (await own.Book.create(facts={"year": year})).tags.add(tag)
    assert await own.Book.filter(facts__contains={"year": 1995}, price=5).count() == 1
    assert await own.Tag.annotate(n=Count("books")).values_list("n", flat=True) == [10]


if __name__ == "__main__":
    run_async(main())
