# SPDX-License-Identifier: Apache-2.0
"""FROM clauses: tables, subqueries, functions, VALUES, and every join of them."""

import collections

from expressions import Expressions, Scope
from tables import Field, Relation
from tree import listed, optional, some, sql
from values import WITHOUT_ORDER

# `fields` are the columns of `*`, in order; `columns` are references to all that can be named.
Source = collections.namedtuple("Source", "node fields columns rows")


class Sources(Expressions):
    """The subclass adds queries."""

    def __init__(self, schema, catalog, budget):
        super().__init__(schema, catalog, budget)
        self.relations = list(schema.tables)
        self.names_count = 0
        self.items_count = 0
        self.has_large = False

    def name(self, prefix):
        self.names_count += 1
        return f"{prefix}{self.names_count}"

    def item(self, template, parts, fields, has_row=True):
        """Gives a FROM item its alias, which stands at `{}`."""
        alias = self.name("x")
        self.items_count += 1
        columns = tuple(sql(f"{alias}.{field.name}", kind=field.kind, exact=field.exact) for field in fields)
        return Source(sql(template.replace("{}", alias), *parts, kind="from"), list(fields), columns, (alias,) * has_row)

    def relation(self):
        """A large table is read once at most, and only by a statement with few other items."""
        allowed = [r for r in self.relations if not r.is_large or (not self.has_large and self.items_count < 2)]
        relation = self.pick(allowed + allowed[3:] * 2)
        if relation.is_large:
            self.has_large, self.budget = True, min(self.budget, 6)
        return relation

    def table_item(self):
        relation = self.relation()
        if relation.name == "t0" and self.chance(10):
            relation = Relation("rows_of_t0()", relation.fields)
        if self.chance(8):
            first = relation.fields[0]._replace(name=self.name("r"))
            return self.item(f"{relation.name} as {{}} ({first.name})", [], [first, *relation.fields[1:]])
        is_table = relation in self.schema.tables
        sample = f" tablesample {self.pick(['system', 'bernoulli'])} (100)" if is_table and self.chance(3) else ""
        return self.item(f"{relation.name} as {{}}{sample}", [], relation.fields)

    def function_item(self, scope):
        def call():
            if self.chance(35):
                return sql("generate_series(1, § % 4)", self.expression("int4", scope, 0)), "int4"
            kind = self.pick(["int4", "text", "text", "jsonb", self.pick(sorted(self.catalog["set"]))])
            routine = self.routine("set", kind)
            return sql(f"{routine.name}(§)", listed(self.arguments(routine, scope, 1))), kind

        form = self.choices.below(8)
        if form == 0:
            return self.item("jsonb_each(jsonb_build_object('a', §, 'b', 1)) as {}", [self.expression("any", scope, 1)],
                             [Field("key", "text", False), Field("value", "jsonb", False)])
        if form == 1:
            return self.item("unnest(array[§, §]) as {}", [self.expression("pair", scope, 1) for _ in range(2)],
                             [Field("n", "int4", False), Field("s", "text", False)])
        if form == 2:
            return self.item("jsonb_to_record(jsonb_build_object('a', §, 'b', §)) as {} (a int, b text)",
                             [self.expression(kind, scope, 1) for kind in ("int4", "text")],
                             [Field("a", "int4", False), Field("b", "text", False)])
        calls, kinds = zip(*[call() for _ in range(1 + (form == 3))], strict=True)
        numbered = self.chance(30)
        fields = [Field(self.name("f"), kind, False) for kind in kinds + ("int8",) * numbered]
        template = ("rows from (§)" if form == 3 else "§") + " with ordinality" * numbered
        return self.item(f"{template} as {{}} ({', '.join(field.name for field in fields)})", [listed(calls)], fields,
                         has_row=len(fields) > 1)

    def values_item(self, scope):
        fields = [Field(self.name("v"), self.pool.kind(), False) for _ in range(1 + self.choices.below(3))]
        rows = [sql("(§)", listed(sql("§", self.expression(f.kind, scope, 0), tag=f.name) for f in fields))
                for _ in range(1 + self.choices.below(4))]
        names = listed(optional(field.name, tag=field.name) for field in fields)
        return self.item("lateral (values §) as {} (§)", [some(rows), names], fields)

    def source(self, outer, before, depth):
        """`before`: the columns that a LATERAL item can refer to."""
        self.budget -= 2
        lateral = bool(before) and self.chance(50)
        scope = Scope(outer=outer + before * lateral)
        form = self.choices.below(20)
        if form < 5 and depth > 0 and self.budget > 0:
            query = self.query(scope, depth - 1)
            return self.item("lateral " * lateral + "(§) as {}", [query.node], query.fields)
        if form == 5:
            return self.function_item(Scope(columns=scope.outer))
        if form == 6:
            return self.values_item(Scope(columns=scope.outer))
        if form == 7 and depth > 0 and self.budget > 0:
            return self.joined(self.source(outer, (), 0), outer, depth - 1)
        return self.table_item()

    def equality(self, left, right):
        pairs = [(a, b) for a in left for b in right if a.kind == b.kind and a.kind not in WITHOUT_ORDER]
        common = [(a, b) for a, b in pairs if str(a).split(".")[-1] == str(b).split(".")[-1]]
        return sql("§ = §", *self.pick(common if common and self.chance(60) else pairs)) if pairs else sql("true")

    def joined(self, left, outer, depth):
        kind = self.pick(["join"] * 3 + ["left join"] * 3 + ["right join", "right join", "full join", "cross join"])
        right = self.source(outer, left.columns if kind[0] not in "rf" else (), depth)
        columns, rows = left.columns + right.columns, left.rows + right.rows
        names = [field.name for field in left.fields + right.fields]
        shared = [f for f in left.fields if any(g.name == f.name for g in right.fields)]
        usable = [f for f in shared if names.count(f.name) == 2 and f.kind not in WITHOUT_ORDER]
        if kind != "cross join" and usable and self.chance(25):
            self.merges_columns = True
            natural = usable == shared and self.chance(40)
            merged = usable if natural else list(dict.fromkeys(self.pick(usable) for _ in range(2)))
            using = "" if natural else sql(" using (§)", some(field.name for field in merged))
            fields = [f._replace(exact=False) for f in merged]
            fields += [f for f in left.fields + right.fields if all(f.name != m.name for m in merged)]
            node = sql(f"(§ {'natural ' * natural}{kind} §§)", left.node, right.node, using, kind="from")
            if len({field.name for field in fields}) == len(fields) and self.chance(50):
                return self.item("§ as {}", [node], fields)
            return Source(node, fields, columns, rows)
        conditions = [self.equality(left.columns, right.columns)] if kind == "full join" or self.chance(85) else []
        if not conditions or self.chance(35):
            conditions.append(self.expression("bool", Scope(columns, outer, rows), 1))
        on = "" if kind == "cross join" else sql(" on §", some(conditions, " and "))
        return Source(sql(f"(§ {kind} §§)", left.node, right.node, on, kind="from"), left.fields + right.fields,
                      columns, rows)

    def from_where(self, outer, depth):
        """The FROM and WHERE clauses, the source, and the scope above them."""
        source = self.source(outer, (), depth)
        for _ in range(self.pick([0, 0, 1, 1, 1, 2, 3])):
            if self.budget > 0 and self.items_count < (3 if self.has_large else 6):
                source = self.joined(source, outer, depth)
        conditions = []
        if self.budget > 0 and not self.has_large and self.chance(10):
            other = self.source(outer, source.columns, depth)
            conditions.append(self.equality(source.columns, other.columns))
            source = Source(sql("§, §", source.node, other.node, kind="from"), source.fields + other.fields,
                            source.columns + other.columns, source.rows + other.rows)
        scope = Scope(source.columns, outer, source.rows)
        if outer and self.chance(60):
            conditions.append(self.equality(source.columns, outer))
        # Most random conditions hold for few rows, and an empty result shows little.
        conditions += [sql(self.pick(["§", "§", "(§) is not false", "(§) is not true"]), self.expression("bool", scope, depth))
                       for _ in range(self.pick([0, 0, 0, 1, 1, 1, 1, 2]))]
        where = optional(" where §", some(conditions, " and ")) if conditions else ""
        return sql(" from §§", source.node, where), source, scope

    def query(self, scope, depth, kinds=None):
        raise NotImplementedError
