# SPDX-License-Identifier: Apache-2.0
"""Peewee: models, upserts, full-text search, the migrator and reflection."""

import os

from peewee import CharField, ForeignKeyField, IntegerField, IntegrityError, Model, fn
from playhouse.migrate import PostgresqlMigrator, migrate
from playhouse.postgres_ext import ArrayField, BinaryJSONField, PostgresqlExtDatabase, TSVectorField
from playhouse.reflection import generate_models

db = PostgresqlExtDatabase(os.environ["PGDATABASE"])


class Author(Model):
    name = CharField(unique=True)
    visits = IntegerField(default=0)


class Post(Model):
    author = ForeignKeyField(Author, on_delete="CASCADE")
    tags = ArrayField(CharField)
    data = BinaryJSONField()
    words = TSVectorField()


db.bind([Author, Post])
db.create_tables([Author, Post])
for _ in range(3):
    Author.insert(name="ann").on_conflict(conflict_target=[Author.name], update={Author.visits: Author.visits + 1}).execute()
ann = Author.get()
assert ann.visits == 2
for i in range(20):
    Post.create(author=ann, tags=[f"t{i % 2}"], data={"n": i}, words=fn.to_tsvector("english", "running dogs" if i < 5 else "cats"))
assert Post.select().where(Post.tags.contains("t1")).count() == 10
assert Post.select().where(Post.data.contains({"n": 3})).count() == 1
assert Post.select().where(Post.words.match("dog", language="english")).count() == 5
with db.atomic():
    try:
        with db.atomic():
            Author.create(name="ann")
    except IntegrityError:
        Author.create(name="bob")
migrator = PostgresqlMigrator(db)
migrate(migrator.add_column("author", "city", CharField(default="Oslo")), migrator.rename_column("author", "visits", "seen"),
        migrator.add_index("author", ("city", "seen")))
models = generate_models(db)
assert [(row.name, row.city) for row in models["author"].select().order_by(models["author"].name)] == [("ann", "Oslo"), ("bob", "Oslo")]
assert models["post"].author.rel_model is models["author"]
Author.delete().execute()
assert Post.select().count() == 0
