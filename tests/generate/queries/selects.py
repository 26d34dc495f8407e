# SPDX-License-Identifier: Apache-2.0
"""Queries with one right answer.

LIMIT and DISTINCT ON follow an ORDER BY of all output columns. A window whose functions see the order of peers is
ordered by all columns of its input. Values that are grouped or sorted are in their exact form (values.INEXACT)."""

import collections
import re

from expressions import COMPARISONS, DIRECTIONS, Scope
from sources import Sources
from tables import Field, Relation
from tree import listed, optional, some, sql
from values import INEXACT, NUMBERS, WITHOUT_ORDER, is_key_type, type_name

Query = collections.namedtuple("Query", "node fields")

SET_OPERATORS = ["union all", "union all", "union", "except", "intersect", "except all", "intersect all"]
RANGE_OFFSETS = {"int2": "1", "int4": "2", "int8": "3", "numeric": "1.5", "float8": "0.5", "date": "interval '1 year'",
                 "timestamp": "interval '40 days'", "timestamptz": "interval '1 day'", "interval": "interval '1 day'",
                 "time": "interval '2 hours'"}


def can_sort(value):
    return (value.exact and value.kind not in WITHOUT_ORDER) or is_key_type(value.kind)


class Selects(Sources):
    """Every method that takes `kinds` returns columns of these types, or of any if it is None."""

    def targets(self, values, names=None):
        """The select list and its fields."""
        names = names or [self.name("c") for _ in values]
        return (listed(optional(f"§ as {name}", value, tag=name) for value, name in zip(values, names, strict=True)),
                [Field(name, value.kind, value.exact) for value, name in zip(values, names, strict=True)])

    def values(self, scope, depth, kinds, exact):
        if kinds is None and exact:
            return [self.key(scope, depth) for _ in range(1 + self.choices.below(3))]
        kinds = kinds or [self.kind(scope) for _ in range(1 + self.choices.below(4))]
        values = [self.expression(kind, scope, depth) for kind in kinds]
        return [self.exact(value) for value in values] if exact else values

    def plain(self, outer, depth, kinds, exact, names=None):
        clauses, _, scope = self.from_where(outer, depth) if self.chance(95) else ("", None, Scope(outer))
        distinct = all(map(is_key_type, kinds or [])) and self.chance(12)
        values = self.values(scope, min(depth + 1, 2), kinds, exact or distinct)
        if kinds is None and self.chance(6):
            values += [sql("generate_series(1, § % 3)", self.leaf("int4", scope), kind="int4"),
                       sql("unnest(§)", self.leaf("_text", scope), kind="text")][self.choices.below(2):]
        targets, fields = self.targets(values, names)
        return Query(sql("select §§§", optional("distinct " * distinct), targets, clauses, kind="query"), fields)

    def group_by(self, keys):
        if self.chance(65):
            return some(keys)

        def subset():
            return sql("(§)", listed(key for key in keys if self.chance(50)))

        forms = [sql("rollup (§)", some(keys)), sql("cube (§)", some(keys)),
                 sql("§, rollup (§)", keys[0], some(keys)), sql("distinct rollup (§), cube (§)", keys[0], some(keys)),
                 sql("grouping sets ((§), §)", listed(keys), some([subset(), subset()]))]
        return self.pick(forms)

    def grouped(self, outer, depth, kinds, exact, names=None):
        clauses, _, source = self.from_where(outer, depth)
        columns = [column for column in source.columns if can_sort(column)]
        keys = [self.exact(self.pick(columns)) for _ in range(self.choices.below(4) if columns else 0)]
        keys = [sql("coalesce(§, §)", key, self.exact_constant(key.kind), kind=key.kind)
                if key.kind not in INEXACT and self.chance(15) else key for key in keys]
        scope = Scope(tuple(keys), outer, grouped=Scope(source.columns, rows=source.rows), grouping=tuple(keys))
        values = self.values(scope, 1, kinds, exact)
        if kinds is None and self.chance(10):
            values.append(self.peer_window(Scope(tuple(keys))) if keys and not exact else
                          sql("sum(count(*)) over ()", kind="numeric", exact=True))
        targets, fields = self.targets(values, names)
        group = sql(" group by §", self.group_by(keys)) if keys else " group by ()"
        having = optional(" having §", self.expression("bool", scope, 1)) if self.chance(25) else ""
        # PostgreSQL 15 does not sort by a key that equals a constant, although a grouping set makes it NULL. Nor do its windows.
        # The same holds for a subquery's column that repeats another.
        may_be_equal = " = " in str(clauses) or re.search(r" (\S+) as c\d+,.* \1 as c\d", str(clauses))
        may_skip_sort = may_be_equal and any(word in str(group) for word in ("rollup", "cube", "grouping sets"))
        if may_skip_sort and re.search(r" over \((partition|order) by", str(targets)):
            group = sql(" group by §", listed(keys))
        query = sql("select §§§§", targets, clauses, group, having, kind="query")
        return Query(sql("select * from (§ offset 0) as g", query, kind="query") if may_skip_sort else query, fields)

    def frame(self, mode, offset):
        bounds = ["unbounded preceding", f"{offset} preceding", "current row", f"{offset} following",
                  "unbounded following"]
        usable = range(5) if offset else (0, 2, 4)
        start = self.pick([at for at in usable if at < 4])
        end = self.pick([at for at in usable if at >= max(start, 1)])
        # PostgreSQL's first_value and last_value are wrong for EXCLUDE TIES if the frame lacks the current row.
        exclude = self.pick(["", "", "", " exclude current row", " exclude group"] + [" exclude ties"] * (start <= 2 <= end))
        return optional(f" {mode} between {bounds[start]} and {bounds[end]}§", optional(exclude))

    def peer_window(self, scope):
        """A window call that gives peers the same result."""
        key = self.key(scope, 0)
        partition = optional("partition by § ", self.key(scope, 0)) if self.chance(60) else ""
        mode = self.pick(["range", "groups"])
        frame = self.frame(mode, RANGE_OFFSETS.get(key.kind) if mode == "range" else 1) if self.chance(50) else ""
        kind = self.kind(scope, is_key_type)
        call = self.aggregate_call(kind, scope, over_window=True)
        if call is None:
            call, kind = self.pick([("rank()", "int8"), ("dense_rank()", "int8"), ("percent_rank()", "float8"),
                                    ("cume_dist()", "float8")])
        order = sql("order by §§", self.sort_key(key), frame) if self.chance(80) else ""
        return sql("§ over (§§)", call, partition, order, kind=kind)

    def row_window(self, scope):
        """A call over the window `w`, in which peers are identical rows."""
        value = self.key(scope, 0)
        kind, frame = value.kind, self.frame("rows", self.pick([1, 2, 0])) if self.chance(60) else ""
        calls = [(sql("row_number()"), "int8"), (sql("ntile(3)"), "int4"), (sql("lag(§)", value), kind),
                 (sql("lead(§, 2, §)", value, self.leaf(kind, scope)), kind), (sql("first_value(§)", value), kind),
                 (sql("last_value(§)", value), kind), (sql("nth_value(§, 2)", value), kind),
                 (sql("array_agg(§)", self.leaf("int4", scope)), "_int4"),
                 *[(self.aggregate_call(kind, scope, over_window=True) or sql("lag(§, -1)", value), kind)] * 3]
        call, kind = self.pick(calls)
        return sql("§ over (w§)", call, frame, kind=kind)

    def windowed(self, outer, depth, exact):
        if self.chance(50):
            clauses, _, scope = self.from_where(outer, depth)
            calls = [self.peer_window(scope) for _ in range(1 + self.choices.below(3))]
        else:
            inner = self.plain(outer, depth, None, True)
            source = self.item("(§) as {}", [inner.node], inner.fields)
            scope = Scope(source.columns)
            keys = [sql(f"§{self.pick(DIRECTIONS)}", column, tag=field.name)
                    for column, field in zip(source.columns, source.fields, strict=True)]
            partition = optional("partition by § ", self.pick(source.columns)) if self.chance(50) else ""
            clauses = sql(" from § window w as (§order by §)", source.node, partition, listed(keys))
            calls = [self.row_window(scope) for _ in range(1 + self.choices.below(3))]
        calls = [self.exact(call) if is_key_type(call.kind) else sql("(§)::text", call, kind="text") for call in calls]
        targets, fields = self.targets(self.values(scope, 0, None, exact) + calls)
        return Query(sql("select §§", targets, clauses, kind="query"), fields)

    def set_operation(self, outer, depth, kinds, exact):
        kinds = kinds or [self.kind(Scope(), is_key_type) for _ in range(1 + self.choices.below(3))]
        operator = self.pick(SET_OPERATORS) if all(map(is_key_type, kinds)) else "union all"
        exact = exact or operator != "union all"
        left = self.plain(outer, depth, kinds, exact)
        node = left.node
        for _ in range(self.pick([1, 1, 2])):
            narrower = [self.pick(NUMBERS[:3]) if kind in ("int8", "numeric") and self.chance(30) else kind
                        for kind in kinds]
            right = self.pick([self.plain, self.grouped])(outer, depth, narrower, exact, [f.name for f in left.fields])
            if exact and self.chance(15):
                right = right._replace(node=sql("§ order by § limit 2", right.node, self.order_by(right.fields)))
            node = sql(f"(§) {operator} (§)", node, right.node, kind="query")
        if exact and "numeric" in kinds:  # each side has its own scale, and either may stand for equal values
            targets = (f"trim_scale({f.name}) as {f.name}" if f.kind == "numeric" else f.name for f in left.fields)
            node = sql(f"select {', '.join(targets)} from (§) as merged", node, kind="query")
        return Query(node, [field._replace(exact=exact) for field in left.fields])

    def recursive(self, name):
        """A definition for WITH RECURSIVE, and its fields. The column `n` bounds the recursion."""
        kind = self.kind(Scope(), is_key_type)
        table = self.item("t0 as {}", [], self.schema.tables[0].fields)
        own = (sql(f"{name}.n", kind="int4"), sql(f"{name}.v", kind=kind))
        first, step = (sql(f"(§)::{type_name(kind)}" + f" collate {self.schema.collation}" * (kind in (
            "text", "varchar", "bpchar", "_text")), self.exact(self.expression(kind, Scope(columns), 1)))
                       for columns in (table.columns, table.columns + own))
        fields = [Field("n", "int4", True), Field("v", kind, False)]
        clause, added = self.pick([("", [])] * 3 + [
            (" search depth first by n set place", None), (" search breadth first by n, v set place", None),
            (" cycle v set seen using path", [Field("seen", "bool", True)])])
        body = sql(f"select 1, § from § union {self.pick(['all', ''])} select n + 1, § from {name} join § on "
                   f"{table.rows[0]}.id = n and n < 4", first, table.node, step, table.node)
        if clause:
            columns = ", ".join(field.name for field in fields + (added or []))
            body = sql(f"with recursive {name} (n, v) as (§){clause} select {columns} from {name}", body)
            return sql(f"{name} as (§)", body), fields + (added or [])
        return sql(f"{name} (n, v) as (§)", body), fields

    def with_clause(self, scope, depth, make):
        """make() with common table expressions in sight."""
        visible, definitions, recursive = list(self.relations), [], self.chance(35)
        for _ in range(1 + self.choices.below(2)):
            name, had_large = self.name("w"), self.has_large
            if recursive and self.chance(60):
                definition, fields = self.recursive(name)
            else:
                node, fields = self.query(scope, depth)
                definition = sql(f"{name} as §(§)", optional(self.pick(["", "materialized ", "not materialized "])), node)
            definitions.append(definition)
            self.relations.append(Relation(name, fields, self.has_large and not had_large))
        query = make()
        self.relations = visible
        if recursive and self.chance(50):
            definitions.reverse()
        return Query(sql("§§", optional(f"with {'recursive ' * recursive}§ ", some(definitions)), query.node,
                         kind="query", ordered=query.node.ordered), query.fields)

    def unordered(self, outer, depth, kinds, exact):
        form = self.choices.below(10)
        if form < 2:
            return self.grouped(outer, depth, kinds, exact)
        if form == 2 and kinds is None:
            return self.windowed(outer, depth, exact)
        if form == 3 and self.budget > 0:
            return self.set_operation(outer, max(depth - 1, 0), kinds, exact)
        return self.plain(outer, depth, kinds, exact)

    def order_by(self, fields):
        return listed(sql(f"{field.name}§", optional(self.pick(DIRECTIONS)), tag=field.name) for field in fields)

    def ordered(self, outer, depth, kinds=None, limit=None):
        is_distinct_on = kinds is None and self.chance(12)
        if is_distinct_on:
            clauses, _, scope = self.from_where(outer, depth)
            targets, fields = self.targets(self.values(scope, 1, None, True))
            query = Query(sql(f"select distinct on ({fields[0].name}) §§", targets, clauses), fields)
        else:
            query = self.unordered(outer, depth, kinds, True)
        if limit is None:
            count = self.constant("int8", ["1", "2", "3", "5", "20", "0"])
            limit = self.pick(["", optional(" limit §", count), optional(" limit § offset 2", count),
                               optional(" offset §", count), optional(" fetch first (§) rows with ties", count)])
        if limit == "" and not is_distinct_on and self.chance(30):
            source = self.item("(§) as {}", [query.node], query.fields)
            keys = [optional("§", self.sort_key(self.key(Scope(source.columns)))), self.order_by(query.fields)]
            return Query(sql("select * from § order by § limit 7", source.node, listed(keys), kind="query", ordered=True),
                         query.fields)
        return Query(sql("§ order by §§", query.node, self.order_by(query.fields), limit, kind="query", ordered=True),
                     query.fields)

    def query(self, scope, depth, kinds=None):
        def make():
            if all(map(is_key_type, kinds or [])) and self.chance(25):
                return self.ordered(scope.outer, depth, kinds)
            return self.unordered(scope.outer, depth, kinds, False)

        return self.with_clause(scope, depth - 1, make) if depth > 0 and self.budget > 0 and self.chance(15) else make()

    def star(self, depth):
        """A query whose column names are derived, for the top of a statement."""
        clauses, source, scope = self.from_where((), depth)
        if self.chance(4):
            return sql("select §", clauses, kind="query")
        forms = [sql("*")] * 3 + [sql(self.pick(["§.*", "§", "(§).*"]), row) for row in source.rows]
        targets = [self.pick(forms) if self.chance(50) else self.expression("any", scope, 2)
                   for _ in range(1 + self.choices.below(3))]
        return sql("select §§", some(targets), clauses, kind="query")

    def scalar_subquery(self, kind, scope, depth):
        if self.has_large and self.items_count > 2:
            return None
        outer = scope.inside().outer
        if kind[0] == "_" and is_key_type(kind) and is_key_type(kind[1:]) and self.chance(50):
            return sql(self.pick(["array(§)", "(select array_agg(e) from (§) as sorted (e))"]), self.ordered(outer, depth, [kind[1:]]).node)
        if is_key_type(kind) and self.chance(40):
            return sql("(§)", self.ordered(outer, depth, [kind], " limit 1").node)
        if self.chance(15):
            return sql("(select §)", self.expression(kind, Scope(outer), depth))
        clauses, _, inner = self.from_where(outer, depth)
        call = self.aggregate_call(kind, Scope(inner.columns))
        return call and sql("(select §§)", call, clauses)

    def subquery_condition(self, scope, depth):
        if self.has_large and self.items_count > 2:
            return None
        if self.chance(40):
            return sql(f"({self.pick(['', 'not '])}exists (§))", self.query(scope.inside(), depth).node)
        values = [self.expression(self.ordered_kind(scope), scope, 0) for _ in range(1 + self.chance(20))]
        operator = self.pick(["in", "not in", "in", "not in", f"{self.pick(COMPARISONS)} {self.pick(['any', 'all'])}"])
        inside = scope.inside() if self.chance(50) else Scope()
        return sql(f"((§) {operator} (§))", listed(values), self.query(inside, depth, [v.kind for v in values]).node)
