# SPDX-License-Identifier: Apache-2.0
"""Query shapes that applications write often, and for which the optimiser has rewrites and fast paths of its own.

The random grammar seldom hits them, because they need several clauses to agree on a key."""

from expressions import COMPARISONS, DIRECTIONS, Scope
from selects import Selects, can_sort
from tree import optional, some, sql
from values import INEXACT, WITHOUT_ORDER

# A and B are tables with the aliases a and b. {x} is a column of a, {y} one of b that has the same type, and {z} another
# of a. {p} and {q} are conditions on a and b, {on} is one on both, and {n} is a small number.
# {w} is a column of a whose equal values may print differently.
SHAPES = [
    "select {x}, a.id from A where {p} order by {x}{dir}, a.id limit {n}",
    "select {z} from A where {p} order by a.id{dir} limit {n} offset {n}",
    "select a.id from A where ({x}, a.id) {op} ({v}, {n}) order by {x}, a.id limit {n}",
    "select min({x}), max({x}), max(a.id) from A where {p}",
    "select distinct on ({x}) {x}, a.id from A order by {x}{dir}, a.id desc",
    "select distinct {x} from A order by 1{dir} limit {n}",
    "select count(distinct {x}), count(distinct {z}), count(*) from A where {p}",
    "select {x}, count(distinct {z}), sum(a.int4_0), avg(a.id) from A group by 1",
    "select {x}, {z}, count(*) from A group by 2, 1 order by 3 desc, 1, 2 limit {n}",
    "select {x}, sum(count(*)) over (order by {x}), rank() over (order by count(*) desc) from A group by 1",
    "select * from (select a.id, {rank}() over (partition by {x} order by {z}{dir}, a.id) as r from A) s where r <= {n}",
    "select {x}, count(*), min(a.id) from A where {p} group by 1 having count(*) {op} {n} order by 1{dir} limit {n}",
    "select count(*) from (select {x} from A group by 1 having max(a.id) % 3 {op} 1 limit {n}) s",
    "select k, id from (select {x} as k, a.id, row_number() over (partition by {x} order by a.id{dir}) as r from A) s "
    "where r = {n} order by k{dir} limit {n} offset {n} - 1",
    "select * from (select a.id, {x} as k, count(*) over (partition by {x}) from A) s where k {op} {v} and id > {n}",
    "select a.id from A order by row_number() over (order by {x}{dir}, a.id) desc limit {n}",
    "select a.id, lead(a.id, {n}) over w, lag(a.id, {n} - 2) over w from A window w as (order by {x}{dir}, a.id) "
    "order by {x}, a.id limit {n}",
    "select a.id, lead({z}) over w, count(*) over (w rows between 1 preceding and {n} following) from A where {p} "
    "window w as (order by a.id) limit {n} offset {n}",
    "select {x}, count(*) over (order by {x} groups between current row and {n} following) from A order by 1 limit {n}",
    "select * from (select a.id, {rank}() over (order by {x}{dir}, a.id) as r from A where {p}) s where r {op} {n} - 2",
    "select a.id, generate_series(1, a.id % 3) from A order by {x}{dir}, a.id limit {n}",
    "select a.id from A where a.id < 9 and {not}exists (select from B where {x} = {y} and a.id <> b.id)",
    "select a.id from A where {p} or exists (select from B where {on} and b.id = current_setting('extra_float_digits')::int)",
    "select a.id, b.id from A {join} B on {on} where {p} order by 1, 2 limit {n}",
    "select a.id, b.id from A {join} B on {on} and {q} where {p} or {q}",
    "select a.id, b.id from A {join} B on {x} = {y} where ({p} and {q}) or ({p} and {q}) or {q}",
    "select a.id from A left join B on {on} where b.id is null",
    "select a.id, {z} from A left join B on b.id = a.int4_0",
    "select a.id, b.id from A, B where b.id between a.int4_0 - 1 and a.int4_0 + {n} and {p}",
    "select a.id, b.id from A {join} B on {x} is not distinct from {y} and a.id < 20",
    "select a.id, count(b.id), max({y}) from A {join} B on {on} group by a.id having count(*) > {n} - 2",
    "select a.id, s.m from A {join} (select {y} as k, max(b.id) as m from B group by 1) s on s.k = {x} where {p}",
    "select a.id, s.id from A left join lateral (select b.id from B where {on} order by {y}{dir}, b.id limit 2) s on true",
    "select a.id, s.* from A, lateral (select count(*), min({y}) from B where {on}) s where a.id < 20",
    "select a.id from A where {not}exists (select from B where {on} and {q})",
    "select a.id from A where {p} or {not}exists (select from B where {on})",
    "select a.id from A where {x} {not}in (select {y} from B where {q})",
    "select a.id, {x} {not}in (select {y} from B where {q}), {x} {op} all (select {y} from B) from A where a.id < 20",
    "select a.id from A where (a.id, {x}) {not}in (select b.int4_0, {y} from B)",
    "select a.id, (select count(*) from B where {on}), (select sum(b.id) + 1 from B where {on}) from A where a.id < 20",
    "select a.id from A where a.id {op} (select count(b.id) from B where {on} and {q}) and a.id < 20",
    "select a.id, (select max(({w})::text || b.id) from B where b.id < {n}) from A where a.id < 40",
    "select a.id, (select {y} from B where b.id = a.int4_0 and {q}) from A",
    "select a.id, case when {p} then (select 10 / b.id from B where b.id = a.id and b.id > 0) end from A",
    "select a.id from A where (a.id, {x}) {op} (select b.id, {y} from B order by b.id limit 1)",
    "select a.int4_0, (select max(a.id) + count(b.id) from B where b.id < a.int4_0) from A group by 1",
    "select {x} from A where {p} union all select {y} from B order by 1{dir} limit {n}",
    "select * from (select {x} as k, a.id from A {set} select {y}, b.id from B) s where k {op} {v}",
    "select {x}, null, 'a' from A {set} select {y}, b.id, b.text_0 from B",
    "with c as (select {x} as k, a.id from A) select * from c, c d where c.k = d.k and c.id = {n} and d.id < 9",
    "with c as materialized (select * from A) select count(*) from c a where {p} union all select max(id) from c",
    "select a.id from A where {p} order by a.id limit {n} for {lock}",
    "select * from A where a.id = {n}",
    "select {z} from A where a.id = any (array[{n}, {n}, null]) or {x} = {v}",
    "values ({v}, {n}), ({v}, {n}), (null, 1.5) order by 2, 1",
]


class Idioms(Selects):
    def keyed_condition(self, columns, operand):
        column = self.pick([c for c in columns if c.kind not in WITHOUT_ORDER] + list(columns[:3]))
        forms = [f"§ {self.pick(COMPARISONS)} §"] * 4 + ["§ between § and §", "§ in (§, §, §)", "§ is null",
                                                         "§ is not null", "§ is not distinct from §"]
        template = self.pick(forms + ["§ like 'a%'"] * (column.kind == "text"))
        condition = sql(f"({template})", column, *[operand(column.kind) for _ in range(template.count("§") - 1)])
        if self.chance(25):
            return sql("(§)", some([condition, self.keyed_condition(columns, operand)], self.pick([" and ", " or "])))
        return condition

    def idiom(self):
        tables = [self.pick(self.schema.tables), self.pick(self.schema.tables)]
        if tables[0].is_large and tables[1].is_large:
            tables[self.choices.below(2)] = self.schema.tables[0]
        a, b = ([sql(f"{alias}.{f.name}", kind=f.kind, exact=f.exact) for f in table.fields]
                for alias, table in zip("ab", tables, strict=True))
        x, y = self.pick([(p, q) for p in a for q in b if p.kind == q.kind and can_sort(p) and can_sort(q)])
        z = self.pick([column for column in a if can_sort(column)])
        makers = {
            "x": lambda: x, "y": lambda: y, "z": lambda: z, "v": lambda: self.exact_constant(x.kind),
            "w": lambda: self.pick([column for column in a if column.kind in INEXACT] or a),
            "n": lambda: self.constant("int4", ["0", "1", "2", "3", "5"]),
            "p": lambda: self.keyed_condition(a, self.constant), "q": lambda: self.keyed_condition(b, self.constant),
            "on": lambda: sql("§ = §", x, y) if self.chance(70) else
            self.keyed_condition(b, lambda kind: self.leaf(kind, Scope(tuple(a)))),
            "dir": lambda: optional(self.pick(DIRECTIONS)), "op": lambda: self.pick(COMPARISONS),
            "join": lambda: self.pick(["join", "left join", "left join", "right join", "full join"]),
            "not": lambda: self.pick(["", "not "]), "rank": lambda: self.pick(["row_number", "rank", "dense_rank"]),
            "set": lambda: self.pick(["union all", "union", "except", "intersect all"]),
            "lock": lambda: self.pick(["update", "share", "no key update of a skip locked"]),
        }
        x, y, z = map(self.exact, (x, y, z))
        shape = self.pick(SHAPES).replace("A", f"{tables[0].name} a").replace("B", f"{tables[1].name} b")
        first, *rest = shape.split("{")
        words = [piece.split("}")[0] for piece in rest]
        template = "§".join([first, *[piece.split("}", 1)[1] for piece in rest]])
        ordered = " order by " in shape.rsplit(")", 1)[-1] and "distinct on" not in shape
        return sql(template, *[makers[word]() for word in words], kind="query", ordered=ordered)
