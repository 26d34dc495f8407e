# SPDX-License-Identifier: Apache-2.0
"""The schema of a case: types, routines, and a few tables with keys, indexes and rows."""

import collections

from tree import listed, optional, some, sql
from values import (COLLATABLE, COLLATIONS, DECLARATIONS, EXACT_DECLARATIONS, WITHOUT_ORDER, Pool, quoted, type_name,
                    user_types)

Field = collections.namedtuple("Field", "name kind exact")
Relation = collections.namedtuple("Relation", "name fields is_large", defaults=[False])

LARGE_ROWS = 2500  # more than one vector
PARTITION_KEYS = ["hash (id)", "range (id)", "range (id)", "range (text_0)", "list (int4_0)", "range (int4_0)"]
# (result type, call, argument types, definition)
USER_FUNCTIONS = [
    ("bool", "is_before(§, §)", "text text",
     "is_before(a text, b text) returns bool language sql immutable as 'select a < b'"),
    ("text", "later(§, §)", "text text",
     "later(a text, b text) returns text language plpgsql immutable as "
     "'declare c text := a; begin if c < b then c := b; end if; return c; end'"),
    ("text", "first_of(§)", "_text",
     "first_of(anyarray) returns anyelement language sql stable as 'select x from unnest($1) x order by 1 limit 1'"),
    ("int4", "twice(n => §)", "int4", "twice(n int, factor int = 2) returns int strict immutable return n * factor"),
    ("text", "shown(§)", "bpchar", "shown(c char) returns text language plpgsql as 'begin return concat(c, 0); end'"),
    ("int4", "coalesce(§, length(current_user) * 0, refused(), current_setting('my.unset')::int)", "int4",
     "refused() returns int language plpgsql stable as 'begin raise insufficient_privilege; end'"),
    ("pair", "paired(§, §)", "int4 text",
     "paired(n int, s text) returns pair language sql immutable as 'select n, s'"),
]


class Schema:
    """`statements` create it."""

    def __init__(self, choices):
        self.choices = choices
        self.pool = Pool(choices)
        # Columns share one ICU collation, because two would conflict in most expressions.
        self.collation = choices.pick(COLLATIONS) if choices.chance(50) else '"default"'
        self.statements = [sql(text) for text in user_types(self.collation)]
        self.statements += [sql(f"create function {definition}") for *_, definition in USER_FUNCTIONS]
        self.tables = [self.table(f"t{i}", i == 2 and choices.chance(35)) for i in range(3)]
        self.statements.append(sql("create function rows_of_t0() returns setof t0 language sql stable as 'table t0'"))

    def column(self, table, name, kind):
        declared = self.choices.pick(DECLARATIONS.get(kind, [type_name(kind)]))
        collate = f" collate {self.collation}" if kind in COLLATABLE and self.choices.chance(60) else ""
        field = Field(name, "varbit" if kind == "bit" else kind, declared in EXACT_DECLARATIONS)
        return field, optional(f"{name} {declared}{collate}", tag=table + name)

    def table(self, name, is_large):
        """A column's name tells its type, so that USING and NATURAL find columns that can be joined."""
        choices = self.choices
        kinds = ["int4", "text"] + [self.pool.kind() for _ in range(1 + choices.below(5))]
        names = [f"{kind.replace('_', 'arr')}_{kinds[:at].count(kind)}" for at, kind in enumerate(kinds)]
        fields, columns = zip(*map(self.column, [name] * len(kinds), names, kinds), strict=True)
        key = choices.pick(["", " primary key", " primary key", " not null"])
        partitioned = choices.pick(PARTITION_KEYS) if choices.chance(20) else ""
        key = key if not partitioned or "(id)" in partitioned else ""
        parts = [sql(f"create table {name} (id int§, §)§", optional(key), listed(columns),
                     optional(f" partition by {partitioned}", tag=name) if partitioned else "")]
        parts += [optional(f"create table {name}_{at} partition of {name} {bound}", tag=name)
                  for at, bound in enumerate(partition_bounds(partitioned))]
        indexes = [optional("§", self.index(name, fields)) for _ in range(choices.below(4))]
        rows = [optional("§", self.rows(name, fields, is_large))] if choices.chance(97) else []
        self.statements.append(listed(parts + (indexes + rows if choices.chance(50) else rows + indexes), ";\n"))
        return Relation(name, [Field("id", "int4", True), *fields], is_large)

    def index(self, table, fields):
        choices = self.choices
        usable = [field for field in fields if field.kind not in WITHOUT_ORDER]
        keys = []
        for field in [choices.pick(usable) for _ in range(1 + choices.below(2))]:
            forms = ["{}"] * 4 + ["lower({})", '{} collate "C"', "{} collate " + self.collation] * (field.kind == "text")
            keys.append(choices.pick(forms).format(field.name) + choices.pick(["", "", " desc", " nulls first"]))
        where = choices.pick(["", "", "", " where int4_0 > 1", " where text_0 is not null"])
        return sql(f"create index on {table} (§){where}", some(keys))

    def rows(self, table, fields, is_large):
        choices = self.choices

        def value(field):
            found = self.pool.pick(field.kind)
            return "'0'" if field.exact and found in ("Infinity", "-Infinity") else quoted(found)

        if is_large:
            picks = [sql(f"(array[{', '.join(value(field) for _ in range(count))}]::text[])[1 + i % {count}]"
                         f"::{type_name(field.kind)}", tag=table + field.name)
                     for field in fields for count in [2 + choices.below(6)]]
            return sql(f"insert into {table} select i, § from generate_series(1, {LARGE_ROWS}) i", listed(picks))
        rows = [sql(f"({at}, §)", listed(sql("§", value(field), tag=table + field.name) for field in fields))
                for at in range(choices.pick([1, 3, 6, 6, 10, 10, 16]))]
        return sql(f"insert into {table} values §", some(rows))


def partition_bounds(key):
    if key.startswith("hash"):
        return [f"for values with (modulus 2, remainder {at})" for at in range(2)]
    if key.startswith("list"):
        return ["for values in (0, 1)", "for values in (2, null)", "for values in (3)", "default"]
    low, high = ("'a'", "'b'") if "text" in key else (2, 5)
    return [f"for values from (minvalue) to ({low})", f"for values from ({low}) to ({high})", "default"] * bool(key)
