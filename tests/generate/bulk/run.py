#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs random filters, joins, groups and sorts over large tables on dbaspot and on PostgreSQL, and compares digests of the rows.

The other generators' tables are too small for vector kernels, parallel merges, adaptive filters and spilling.
"""

import contextlib
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import harness  # isort: skip
from postgres import Postgres
from wire import Client, Failed, Server

# By table: its rows, and what happens to them after the load.
TABLES = {
    "filed": (150000, ["vacuum filed"]),
    "changed": (90000, ["vacuum changed", "update changed set few = few + 1, gappy = null where id % 37 = 0",
                        "delete from changed where id % 101 < 3"]),
    "fresh": (5000, []),
    "parted": (60000, []),
}
SCATTERED = "(i * 2654435761 % 4294967296)"
# By column: its type, and its value in row i.
INTEGERS = {
    "head": ("int8", "i / 4 * 3"),
    "id": ("int4", "i"),
    "few": ("int2", f"{SCATTERED} % 7 - 3"),
    "some": ("int2", f"nullif({SCATTERED} % 701, 5)"),
    "gappy": ("int4", f"case when i % 11 > 0 and i / 3000 % 9 > 0 then {SCATTERED} % 20011 end"),
    "wide": ("int8", f"{SCATTERED} % 120011 + i % 5 / 4 * 4294967296"),
    "sparse": ("int8", "i / 2 * 61 - 9000"),
    "edge": ("int4", f"case i % 3 when 0 then -2147483648 + i % 97 else 2147483647 - {SCATTERED} % 997 end"),
    "runs": ("int4", "case when i / 7 % 5 > 0 then i / 21 end"),
}
TEXTS = {
    "word": ("text", f"nullif(repeat('é', ({SCATTERED} % 9)::int4), 'éé')"),
    "line": ("text", f"substr(md5(({SCATTERED} % 90001)::text) || '€𝄞ß', 1 + (i % 36)::int4)"),
    "title": ("text", "case when i % 1000 > 9 then 'a shared beginning ' || i / 3 end"),
}
COLUMNS = INTEGERS | TEXTS | {"price": ("numeric(12, 2)", f"nullif({SCATTERED} % 9001, 17) * 0.25 - 100")}
NUMBERS = [*INTEGERS, "price"]


def schema():
    for table, (rows, changes) in TABLES.items():
        declarations = ", ".join(f'"{name}" {kind}' + ' collate "C"' * (name in TEXTS) for name, (kind, _) in COLUMNS.items())
        yield f"create table {table} ({declarations}, primary key (head, id))" + " partition by range (head)" * (table == "parted")
        if table == "parted":
            yield "create table parted_low partition of parted for values from (0) to (20000)"
            yield "create table parted_high partition of parted default"
        yield (f"insert into {table} select {', '.join(value for _, value in COLUMNS.values())} from generate_series(1::int8, {rows}) i"
               + " order by i % 3, i" * (table != "filed"))  # three runs in the order of the key
        yield from changes
        yield from (f"create index on {table} ({key})" for key in ("id desc", "sparse", "runs, word"))
    yield "analyze"


def column(c, aliases, names=COLUMNS):
    return f"{c.pick(aliases)}.{c.pick(list(names))}"


def condition(c, alias, depth=2):
    if depth and c.chance(45):
        return f"({condition(c, alias, depth - 1)} {c.pick(['and', 'and', 'or', 'or not'])} {condition(c, alias, depth - 1)})"
    operator, number, text = c.pick(["<", "<=", ">", ">=", "<>", "="]), column(c, alias, NUMBERS), column(c, alias, TEXTS)
    return c.pick([
        f"{number} {operator} {c.below(10 ** (1 + c.below(5)))}",
        f"{number} {operator} {column(c, alias, NUMBERS)}",
        f"{alias}.id % {2 + c.below(60)} = 1",
        f"{text} {operator} '{c.pick(['', 'ß', 'éééééé', 'ééééééé', 'a shared beginning 77'])}'",
        f"length({text}) {operator} {c.below(30)}",
        f"{column(c, alias)} is {c.pick(['', 'not '])}null",
    ])


def equality(c, alias, key):
    names = [key, key, *(TEXTS if key in TEXTS else INTEGERS)]
    return f"{column(c, 'a', names)} = {alias}.{key}"


def source(c):
    """Returns the aliases, and the FROM and WHERE clauses. A row has few matches in each join."""
    aliases, text, conditions = "a", f"{c.pick(['filed', *TABLES])} a", [condition(c, "a") if c.chance(60) else "true"]
    for alias in "bc"[:c.below(3)]:
        table = f"(select * from {c.pick(list(TABLES))} {alias} where {condition(c, alias)}) {alias}"
        more = f" and {equality(c, alias, c.pick(['few', 'some', 'word']))}" * c.chance(25)
        if c.chance(35):
            conditions.append(f"{c.pick(['', 'not '])}exists (select from {table} where {equality(c, alias, c.pick(list(COLUMNS)))}{more})")
        else:
            key = c.pick(["id", "sparse", "wide", "head", "title"] if alias == "b" else ["id"])
            text += f" {c.pick(['', '', '', 'left', 'full'])} join {table} on {equality(c, alias, key)}{more}"
            aliases += alias
    return aliases, f"from {text} where {' and '.join(conditions)}"


def query(c):
    aliases, rest = source(c)
    keys = ["a.head", "a.id"][:1 + c.below(2)] if c.chance(15) else [column(c, aliases) for _ in range(1 + c.below(3))]
    listed, order = ", ".join(keys), ", ".join(key + c.pick(["", " desc", " nulls first"]) for key in keys)
    calls = ", ".join(c.pick(["count(*)", f"count({column(c, aliases)})", f"sum({column(c, aliases, NUMBERS)})",
                              f"sum({column(c, aliases, ['price'])})", f"max({column(c, aliases)})", f"count(distinct {column(c, aliases)})"])
                      + f" filter (where {condition(c, 'a', 0)})" * c.chance(15) for _ in range(1 + c.below(3)))
    return c.pick([
        *[f"select {listed}, {calls} {rest} group by {listed}"] * 4,
        f"select {listed}, {calls} {rest} group by rollup ({listed})",
        f"select {listed}, {calls} {rest} group by {listed} order by count(*) desc, {order} limit 20",
        f"select {calls} {rest}",
        f"select distinct {listed} {rest}",
        f"select {listed}, rank() over (order by {order}) {rest}",
        f"select {listed} {rest} order by {order} limit {c.pick([5, 3000])}",
    ])


def claim(c):
    """Locks a different row of `fresh` for each row that it returns, so the order of the scan does not change their number."""
    lock = f"(select f.id from fresh f where f.id = a.id / 30{c.pick(['', ' limit 1'])} for {c.pick(['update', 'share'])})"
    table, where = c.pick(["filed", "changed"]), f"where a.id % 30 = 0 and {condition(c, 'a')}"
    rows = c.pick([f"select {lock} from {table} a {where}", f"select l.id from {table} a {c.pick(['', 'left'])} join lateral {lock} l on true {where}"])
    return f"begin; select count(id) from ({rows} limit {c.pick([1, 40, 700, 2500, 'all'])}) q"


def outcome(client, watcher, step):
    """The rows. After a step that begins a transaction, also how many rows it has left unlocked."""
    if not step.startswith("begin"):
        return client.rows(step)
    try:
        return client.rows(step), watcher.rows("select count(*) from (select from fresh for update skip locked) free")
    finally:
        client.rows("rollback")


class Bulk:
    name = "bulk"

    def __init__(self, options):
        with contextlib.ExitStack() as stack:
            servers = Server(options.program), Postgres("-c jit=off -c enable_nestloop=off -c max_parallel_workers_per_gather=0")
            self.ours, self.theirs = (stack.enter_context(Client(stack.enter_context(server))) for server in servers)
            self.our_watcher, self.their_watcher = (stack.enter_context(Client(server)) for server in servers)
            for text in schema():
                self.ours.rows(text)
                self.theirs.rows(text)
            self.theirs.rows("set work_mem = '256MB'; set statement_timeout = '5s'")
            self.stack = stack.pop_all()

    def make(self, c):
        if c.chance(10):
            return [claim(c)]
        digest = f"select count(*), sum(('x' || left(md5(q::text), 8))::bit(32)::int4) from ({query(c)}) q"
        return ["set work_mem = '1MB'", digest] if c.chance(20) else [digest]

    def check(self, steps):
        """Settings are only for dbaspot. A query that takes PostgreSQL too long is left out."""
        self.ours.rows("reset work_mem")
        for step in steps:
            try:
                theirs = [] if step.startswith("set ") else outcome(self.theirs, self.their_watcher, step)
            except Failed as failure:
                if "57014" in str(failure):
                    return None
                raise
            ours = outcome(self.ours, self.our_watcher, step)
            if ours != theirs:
                return harness.Difference("rows", ours, theirs)
        return None

    def close(self):
        self.stack.close()


if __name__ == "__main__":
    harness.main(Bulk, __doc__)
