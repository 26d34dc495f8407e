# SPDX-License-Identifier: Apache-2.0
"""Pony ORM: generated tables, queries from generators, JSON, arrays and row locks."""

import os
from decimal import Decimal

from pony import orm

db = orm.Database("postgres", os.environ["DATABASE_URL"])


class Product(db.Entity):
    name = orm.Required(str, unique=True)
    price = orm.Required(Decimal)
    info = orm.Optional(orm.Json)
    sizes = orm.Optional(orm.IntArray)
    orders = orm.Set("Order")


class Order(db.Entity):
    products = orm.Set(Product)


db.generate_mapping(create_tables=True)
with orm.db_session:
    products = [Product(name=f"p{i}", price=i, info={"stock": {"count": i}}, sizes=[i, i + 1]) for i in range(1, 11)]
    Order(products=products[:3])
    Order(products=products[2:5])
with orm.db_session(serializable=True):
    assert orm.select((o.id, orm.sum(o.products.price)) for o in Order).order_by(1)[:] == [(1, 6), (2, 12)]
    assert orm.count(p for p in Product if p.info["stock"]["count"] > 7) == 3
    assert orm.count(p for p in Product if 4 in p.sizes) == 2
    Product.get_for_update(name="p1").price += 1
    orm.delete(p for p in Product if not p.orders)
with orm.db_session:
    assert orm.sum(p.price for p in Product) == 16
db.drop_all_tables(with_all_data=True)
