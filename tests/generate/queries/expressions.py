# SPDX-License-Identifier: Apache-2.0
"""Typed expressions. Nothing in them depends on the order in which rows are read."""

import dataclasses
import re

from samples import SPECIAL
from tables import USER_FUNCTIONS
from tree import Node, listed, optional, some, sql
from values import (COLLATABLE, INEXACT, NUMBERS, VALUES, WITH_CONSTRUCTOR, WITHOUT_ORDER, family_of, is_key_type, quoted, type_name)

COMPARISONS = ["=", "=", "<", ">", "<=", ">=", "<>"]
DIRECTIONS = ["", "", " desc", " nulls first", " desc nulls last", " using >"]
# Syntax that the catalog does not list, and the commonest operators: (template, argument types).
FORMS = {
    "int4": [("(§ + §)", "int4 int4"), ("(§ - §)", "int4 int4"), ("(§ * §)", "int4 int2"), ("(§ % 3)", "int4"),
             ("(§ / nullif(§, 0))", "int4 int4"), ("position(§ in §)", "text text"), ("(§).n", "pair"),
             ("(§)[§][1]", "_int4 int4"), ("length(§)", "text")],
    "int8": [("(§ + §)", "int8 int4"), ("(§ * §)", "int8 int4")],
    "numeric": [("(§ + §)", "numeric numeric"), ("(§ * §)", "numeric numeric"), ("(§ - §)", "numeric int8"),
                ("(§ / nullif(§, 0))", "numeric numeric"), ("extract(month from §)", "date"), ("round(§, 1)", "numeric"),
                ("extract(epoch from §)", "interval"), ("(§)::numeric(12,1)", "int4"), ("(§ * 1.50)", "int4")],
    "text": [("(§ || §)", "text text"), ("upper(§)", "text"), ("lower(§)", "text"), ("(§).s", "pair"),
             ("substring(§ from § for 2)", "text int4"), ("trim(both 'a' from §)", "text"), ("(§)::text", "any"),
             ("overlay(§ placing § from 2)", "text text"), ("concat(§, §)", "any any"), ("(§ ->> 'a')", "jsonb"),
             ("(§)::label::text", "text"), ("pg_typeof(§)::text", "any"), ("row(§, §)::text", "any any"),
             ("pg_collation_for(§)", "text"), ("format('%s %L', §, §)", "any any")],
    "varchar": [("(§)::varchar(2)", "text"), ("(§)::char(3)::varchar", "text")],
    "bool": [("(§ like §)", "text pattern"), ("(§ not ilike §)", "text pattern"), ("(§ ~ '^a')", "text"),
             ("(§ similar to §)", "text pattern"), ("(§ like any (array[§, §]))", "text pattern pattern"),
             ("(§ is true)", "bool"), ("(§ is not false)", "bool"), ("(§ is unknown)", "bool"),
             ("((§, §) overlaps (§, §))", "date date date date"), ("(row(§, §) is null)", "any any"),
             ("(row(§, §) is not null)", "any any")],
    "timestamp": [("(§ at time zone 'Asia/Kolkata')", "timestamptz"), ("(§ + §)", "date interval")],
    "jsonb": [("to_jsonb(§)", "any"), ("(§)['a']", "jsonb"), ("jsonb_build_object('a', §)", "any"),
              ("to_jsonb(row(§, §))", "any any")],
    "json": [("to_json(§)", "any"), ("row_to_json(row(§, §))", "any any")],
    "pair": [("row(§, §)::pair", "int4 text"), ("jsonb_populate_record(§, '{\"n\": 7}')", "pair")],
}
for result, call, arguments, _ in USER_FUNCTIONS:
    FORMS[result].append((call, arguments))
PATTERNS = ["%", "a%", "%b", "_", "%a%", "a_c", "", "ab%", "É%"]
# Aggregates whose result shows the order of their input, or which of several equal inputs came first.
COLLECTS = re.compile(r"(array|string|json|jsonb|jsonb?_object)_agg")
PICKS = re.compile(r"min|max|range_")


@dataclasses.dataclass(frozen=True)
class Scope:
    """What an expression can refer to."""

    columns: tuple = ()
    outer: tuple = ()  # the columns of enclosing queries
    rows: tuple = ()  # the names of items in FROM
    grouped: "Scope | None" = None  # the input of aggregates, where they are allowed
    grouping: tuple = ()  # the arguments that GROUPING accepts

    def inside(self):
        """The scope of a subquery, which can refer to grouped columns but not to grouped expressions."""
        return Scope(outer=tuple(column for column in self.columns if len(column.parts) == 1) + self.outer)


class Expressions:
    """The subclass adds subqueries. `budget` bounds the size of a statement."""

    def __init__(self, schema, catalog, budget):
        self.schema, self.catalog, self.budget = schema, catalog, budget
        self.choices, self.pool = schema.choices, schema.pool
        self.pick, self.chance = self.choices.pick, self.choices.chance
        self.merges_columns = False
        self.untyped_count = None  # of the parameters whose types the server infers, if there may be any
        self.parameters = None  # [(type, value)] while a prepared statement is made

    def kind(self, scope, test=lambda kind: True):
        """A type that passes the test, mostly one of a column."""
        kind = self.pick(scope.columns).kind if scope.columns and self.chance(75) else self.pool.kind()
        return kind if test(kind) else "int4"

    def ordered_kind(self, scope):
        return self.kind(scope, lambda kind: kind not in WITHOUT_ORDER)

    def constant(self, kind, values=None):
        value = self.pick(values) if values else self.pool.pick(kind, nulls=4)
        node = sql(f"{quoted(value)}::{type_name(kind)}", kind=kind)
        if self.parameters is not None and self.chance(50):
            self.parameters.append((kind, value))
            return sql(f"${len(self.parameters)}", kind=kind, plain=node)
        if kind in WITH_CONSTRUCTOR and self.chance(20):
            return sql(f"{kind}({quoted(value)})", kind=kind, plain=node)
        if kind == "int4" and value is not None and len(value) < 9:
            return sql(f"({value})", kind=kind)
        return node

    def leaf(self, kind, scope):
        columns = scope.outer if scope.outer and self.chance(30) else scope.columns
        found = [column for column in columns if column.kind == kind]
        return self.pick(found) if found and self.chance(85) else self.constant(kind)

    def expression(self, kind, scope, depth=2):
        if kind == "pattern":
            return self.constant("text", PATTERNS)
        kind = self.kind(scope) if kind == "any" else kind
        self.budget -= 1
        node = None
        if scope.grouped and self.chance(45):
            node = self.aggregate(kind, scope)
        elif kind == "bool" and depth >= 0 and self.chance(75):
            node = self.condition(scope, depth - 1 if self.budget > 0 else -1)
        elif depth > 0 and self.budget > 0 and self.chance(60):
            makers = [self.form] * 3 + [self.catalog_call] * 4 + [self.conditional] * 2 + [
                self.scalar_subquery, self.array_form, self.row_form]
            node = self.pick(makers)(kind, scope, depth - 1)
        if node is None:
            return self.leaf(kind, scope)
        return sql("§", node, kind=kind, plain=sql(f"{quoted(VALUES[kind][0])}::{type_name(kind)}", kind=kind))

    def exact(self, node):
        """The expression in a form whose equal values are identical."""
        if node.exact or node.kind not in INEXACT:
            return node
        return sql(INEXACT[node.kind], node, kind=node.kind, exact=True)

    def exact_constant(self, kind):
        return self.exact(self.constant(kind))

    def key(self, scope, depth=1):
        """An expression that can be grouped and sorted."""
        exact = [column for column in scope.columns if column.exact and column.kind in INEXACT]
        if exact and self.chance(15):
            return self.pick(exact)
        return self.exact(self.expression(self.kind(scope, is_key_type), scope, depth))

    def collated(self, node):
        if node.kind not in COLLATABLE or not self.chance(15):
            return node
        return sql("(§§)", node, optional(" collate " + self.pick(['"C"', '"fr-x-icu"'])), kind=node.kind)

    def sort_key(self, node):
        return sql("§§", self.collated(node), optional(self.pick(DIRECTIONS)))

    def operand(self, kind, scope, depth):
        """A value that can be compared with the type: also one of a related type, or an untyped literal."""
        if self.untyped_count is not None and kind != "pair" and self.chance(50):
            self.untyped_count += 1
            return sql(f"${self.untyped_count}")
        if self.chance(15):
            return sql(quoted(self.pool.pick(kind, nulls=4))) if kind != "pair" else self.constant(kind)
        return self.expression(self.pick(family_of(kind)) if self.chance(20) else kind, scope, depth)

    def form(self, kind, scope, depth):
        if kind not in FORMS:
            return self.catalog_call(kind, scope, depth)
        template, kinds = self.pick(FORMS[kind])
        return sql(template, *[self.expression(argument, scope, depth) for argument in kinds.split()])

    def routine(self, form, kind):
        names = self.catalog[form].get(kind)
        return self.pick(names[self.pick(list(names))]) if names else None

    def arguments(self, routine, scope, depth):
        """Where a function expects one of some words, it gets one."""
        found = []
        for at, kind in enumerate(routine.arguments):
            words = next((words for name, where, words in SPECIAL if where == at and re.match(name, routine.signature)),
                         None)
            found.append(self.constant(kind, words) if words else self.expression(kind, scope, depth))
        return found

    def catalog_call(self, kind, scope, depth):
        routine = self.routine(self.pick(["function"] * 3 + ["operator"] * 2 + ["cast"]), kind)
        if routine is None:
            return None
        arguments = self.arguments(routine, scope, depth)
        if routine.form == "cast":
            return sql(f"(§)::{type_name(kind)}", *arguments)
        if routine.form == "operator":
            return sql(f"({'§ ' * (len(arguments) - 1)}{routine.name} §)", *arguments)
        return sql(f'"{routine.name}"(§)', listed(arguments))

    def conditional(self, kind, scope, depth):
        def value():
            narrower = NUMBERS[:NUMBERS.index(kind)] if kind in NUMBERS else []
            return self.expression(self.pick(narrower) if narrower and self.chance(25) else kind, scope, depth)

        first, form = self.expression(kind, scope, depth), self.choices.below(6)
        if form < 2:
            whens = [sql("when § then §", self.expression("bool", scope, depth), first),
                     optional("when § then §", self.expression("bool", scope, 0), value())]
            return sql("case §§ end", listed(whens[:1 + form], " "), optional(" else §", value()))
        if form == 2:
            subject = self.expression(self.ordered_kind(scope), scope, depth)
            return sql("case § when § then § end", subject, self.operand(subject.kind, scope, 0), first)
        if form == 3 or not is_key_type(kind):
            return sql("coalesce(§, §)", first, value())
        if form == 4:
            return sql("nullif(§, §)", first, self.expression(kind, scope, depth))
        return self.exact(sql(self.pick(["greatest(§, §)", "least(§, §)"]), first, value(), kind=kind))

    def array_form(self, kind, scope, depth):
        if "_" + kind in VALUES:
            return sql("(§)[§]", self.expression("_" + kind, scope, depth), self.expression("int4", scope, 0))
        if kind[0] != "_":
            return None
        if self.chance(40):
            return sql(self.pick(["(§)[§:]", "(§)[:§]", "(§)[§:2]"]), self.expression(kind, scope, depth),
                       self.expression("int4", scope, 0))
        return sql("array[§]", some(self.expression(kind[1:], scope, depth) for _ in range(1 + self.choices.below(3))))

    def row_form(self, kind, scope, _depth):
        """A reference to a whole row."""
        forms = {"text": ["(§)::text", "row(§.*)::text", "row_to_json(§)::text"], "jsonb": ["to_jsonb(§)"],
                 "json": ["to_json(§.*)"], "bool": ["(§ is null)", "(§ is not null)"]}
        return sql(self.pick(forms[kind]), self.pick(scope.rows)) if scope.rows and kind in forms else None

    def condition(self, scope, depth):
        form = self.choices.below(20)
        if form < 5 and depth >= 0:
            operands = [self.expression("bool", scope, depth) for _ in range(2 + self.chance(20))]
            return sql("(not §)", operands[0]) if form == 0 else sql("(§)", some(operands, [" and ", " or "][form % 2]))
        if form < 8 and depth >= 0 and self.budget > 0:
            return self.subquery_condition(scope, depth)
        kind, operator = self.ordered_kind(scope), self.pick(COMPARISONS)
        left = self.expression(kind, scope, depth if kind != "bool" else -1)

        def right():
            return self.operand(kind, scope, depth if kind != "bool" else -1)

        negated = self.pick(["", "", "not "])
        if form == 8:
            return sql(f"(§ is {negated}null)", left)
        if form == 9:
            return sql(f"(§ is {negated}distinct from §)", left, right())
        if form == 10:
            return sql(f"(§ {negated}between {self.pick(['', 'symmetric '])}§ and §)", left, right(), right())
        if form == 11:
            return sql(f"(§ {negated}in (§))", left, some(right() for _ in range(1 + self.choices.below(4))))
        if form == 12 and "_" + kind in VALUES:
            return sql(f"(§ {operator} {self.pick(['any', 'all'])} (§))", left, self.expression("_" + kind, scope, 1))
        if form == 13:
            second = self.expression(self.ordered_kind(scope), scope, -1)
            row = sql("(§, §)", right(), self.operand(second.kind, scope, -1))
            template = self.pick([f"{operator} §", f"is {negated}distinct from §", f"{negated}in (§)"])
            return sql(f"((§, §) {template})", left, second, row)
        return sql(f"(§ {operator} §)", self.collated(left), right())

    def aggregate_call(self, kind, scope, over_window=False):
        """A call without OVER, or None. A window has no ORDER BY or DISTINCT in the call."""
        routine = self.routine("aggregate", kind)
        if kind == "int8" and self.chance(30):
            return sql("count(*)§", self.filter(scope))
        if routine is None or (over_window and COLLECTS.match(routine.name)):
            return None
        arguments = self.arguments(routine, scope, 1)
        distinct = not over_window and bool(arguments) and self.chance(20)
        order = ""
        if distinct or COLLECTS.match(routine.name) or PICKS.match(routine.name):
            if not all(argument.exact or is_key_type(argument.kind) for argument in arguments):
                return None
            arguments = [self.exact(argument) for argument in arguments]
        if COLLECTS.match(routine.name) and not (distinct and self.chance(50)):
            keys = [] if distinct or self.chance(50) else [optional("§", self.sort_key(self.key(scope)))]
            order = sql(" order by §", listed(keys + [sql(f"§{self.pick(DIRECTIONS)}", a) for a in arguments]))
        return sql(f"{routine.name}({'distinct ' * distinct}§§)§", listed(arguments or ["*"]), order, self.filter(scope))

    def filter(self, scope):
        return optional(" filter (where §)", self.expression("bool", scope, 0)) if self.chance(15) else ""

    def aggregate(self, kind, scope):
        source = scope.grouped
        if kind == "int4" and scope.grouping and self.chance(30):
            call = sql("grouping(§)", some(self.pick(scope.grouping) for _ in range(1 + self.choices.below(2))))
            # PostgreSQL does not find a merged column of a join from a subquery.
            is_plain = not self.merges_columns and all(len(key.parts) == 1 for key in scope.grouping)
            return sql("(select §)", call) if is_plain and self.chance(20) else call
        if not self.chance(12):
            return self.aggregate_call(kind, source)
        if kind in ("int8", "float8") and self.chance(60):
            name = self.pick(["rank", "dense_rank"] if kind == "int8" else ["percent_rank", "cume_dist"])
            key = self.key(source)
            direct = self.leaf(key.kind, Scope(columns=scope.columns))
            return sql(f"{name}(§) within group (order by §)§", direct, self.sort_key(key), self.filter(source))
        if not is_key_type(kind):
            return None
        calls = ["mode()", "percentile_disc(0.5)", "percentile_disc(1)"] + ["percentile_cont(0.5)"] * (kind == "float8")
        return sql(f"{self.pick(calls)} within group (order by §{self.pick(DIRECTIONS)})",
                   self.exact(self.expression(kind, source, 1)))

    def scalar_subquery(self, kind, scope, depth) -> Node:
        raise NotImplementedError

    def subquery_condition(self, scope, depth) -> Node:
        raise NotImplementedError
