# SPDX-License-Identifier: Apache-2.0
"""Statements to time: the idioms of the query generator, and what applications send.

The placeholders are those of ../queries/idioms.py. In addition, T is a table that may be written, {k} is a selective
condition on a, and {rows} grows with the tables."""

import re

from dataset import SOURCES, TARGETS, VALUES
from idioms import SHAPES

QUERIES = [
    "select * from A where {k}",
    "select count(*) from A where {k} or {k}",
    "select * from A where {k} order by {z}{dir}, a.id limit 20",
    "select a.id, b.id from A join B on b.id = a.int4_0 where {k}",
    "select a.id, b.id from A join B on b.id = a.int4_0 order by {z}{dir}, a.id limit 20",
    "select a.id, b.id from A left join B on b.int4_0 = a.id where {k}",
    "select a.id, (select max(b.id) from B where b.int4_0 = a.id) from A where {k}",
    "select a.id from A where a.id in (select b.int4_0 from B where b.id < 30)",
    "select a.id from A where a.id in (select b.int4_0 from B where b.id < 9 union select 5) order by {z}{dir} limit 10",
    "select a.id from A where {k} or a.id in (select b.int4_0 from B where b.id < 9) order by {z}{dir} limit 10",
    "select count(*) from A where a.id = any (array(select b.int4_0 from B where b.id < 200))",
    "select count(*) from A where a.int4_1 = any (array(select b.int4_0 from B where b.id < 200))",
    "select * from A where a.id = (select max(b.id) from B)",
    "select * from A where a.id between {n} * 100 and {n} * 100 + 600 order by a.id desc limit 10",
    "select exists (select from A where {p})",
    "select {x}, count(*) from A group by 1 having count(*) > 1 limit 5",
    "select s.id, r.id from small s, lateral (select a.id from A where a.id <= s.id * 9 order by a.id desc limit 1) r",
    "select s.id, r.id from small s, lateral (select a.id from A where a.id = s.id order by {z} limit 1) r",
    "select s.id, r.id from small s, lateral (select a.id from A where a.int4_0 = s.id order by a.id desc limit 1) r",
    "select count(*) from small s join item a on a.tags @> array[s.id]",
    "select count(*) from small s left join item a on a.span @> s.id * 7",
    "select count(*) from small s join item a on a.span && s.span where s.int4_1 < 50",
    "select count(*) from small s where exists (select from item a where a.doc @> jsonb_build_object('owner', s.id))",
    "select count(*) from item a where a.tags && array(select s.id from small s where s.id < 9)",
    """select count(*) from item a where a.doc @> any (array['{{"owner": 7}}', '{{"owner": 9}}']::jsonb[])""",
    "select count(*) from item a where a.tags @> array[{n}] or {k}",
    "select count(*) from A where a.text_0 ~ '^(c4c)(a|b)'",
    "select count(*) from small s, items_of(s.id) a where {p}",
    "select count(*) from A where is_popular(a.int4_0) and a.id % 500 = 0",
    "select * from (select a.id, a.numeric_0, is_popular(a.int4_0) from A) q order by 2, 1 limit 20",
    "select a.id, is_popular(a.int4_0) from A order by a.numeric_0, a.id limit 20",
    "select a.id, (select count(*) from item i where i.int4_0 = a.id and i.int4_1 > (select min(id) from small)) from A order by a.id limit 20",
    "select count(*) from A join B on a.id = b.id or a.int4_0 = b.id where a.id < 50",
    "with c as (select a.int4_0 k, a.int4_1 one, b.int4_1 other from A, B where a.int4_0 = b.int4_0 and a.id <> b.id) "
    "select count(distinct id) from item where int4_1 < 9 and int4_0 in (select k from c) "
    "and int4_0 in (select s.id from small s, c where s.id = c.k)",
    "with recursive r(id) as (select 900 union select a.int4_0 from r join A on a.id = r.id) select count(*) from r",
    "select string_agg(a.text_0, ',' order by a.id), jsonb_agg(a.doc) from A where {p}",
    "select percentile_cont(0.5) within group (order by a.numeric_0) from A where {p}",
    "select a.id, sum(a.numeric_0) over (order by a.id rows 20 preceding) from A where {p}",
    "select d, count(a.id) from generate_series(0, 30) d left join A on a.date_0 = date '2020-01-01' + d group by 1",
]
# Each test with a subquery, in each place where a condition can stand. No index serves numeric_0.
TESTS = [
    "a.numeric_0 {not}in (select b.numeric_0 from B)",
    "(a.int4_1, a.numeric_0) {not}in (select b.int4_1, b.numeric_0 from B)",
    "a.numeric_0 + (select min(id) from small) in (select b.numeric_0 from B)",
]
PLACES = [
    "select count(*) from A where a.id < {rows} and @test",
    "select count(e.id) from A left join item e on e.id = a.id and @test where a.id < {rows}",
    "select count((select @test)) from A where a.id < {rows}",
    "select count(*) from A, lateral (values (@test), (false)) v (passes) where a.id < {rows} and passes",
]
QUERIES += [place.replace("@test", test) for place in PLACES for test in TESTS] + [
    "select count(b.id) from A {join} B on b.numeric_0 = a.numeric_0 + (select min(id) from small)",
    "select count(b.id) from A {join} B on b.id = (select i.id from item i where i.int4_0 = a.id order by i.id desc limit 1) "
    "where a.id < {rows}",
    "select count(e.id) from A left join item e on e.id = a.id and exists (select from B where b.numeric_0 = a.numeric_0 + 400)",
    "select count(*) from A where {not}exists (select from B where b.numeric_0 = a.numeric_0 and b.id > a.id + (select min(id) from small))",
    "select count(*) from A, unnest(a.tags) tag join B on b.id + 0 = tag where a.id < {rows}",
    "select sum(s.n) from A, lateral (select a.int4_1 + b.int4_1 n from B where b.numeric_0 = a.numeric_0) s where a.id < {rows}",
]
CHANGES = [
    "update T set int4_1 = int4_1 + 1 where {k}",
    "update T set int4_0 = b.id from B where b.id = a.id and b.id < 500",
    "delete from T where {k}",
    "delete from T where a.id < 4000",
    "delete from T where a.id in (select b.id from B order by b.id limit 100)",
    "delete from T where a.ctid = any (array(select a.ctid from T order by a.id limit {n} for update skip locked))",
    "insert into T (id, int4_0) values (100000000, 1)",
    "insert into T select * from small on conflict (id) do update set int4_1 = excluded.int4_1",
    "merge into T using small s on s.id = a.id when matched then update set int4_1 = 0",
    "create temp table scratch as select * from A where {k}; select count(*) from scratch; drop table scratch",
    "create temp table scratch (id int primary key, note text); insert into scratch values (1, 'a'); "
    "select * from scratch; drop table scratch",
    "do $$ declare r record; begin select * into r from A order by {z}{dir}; end $$",
    "declare c cursor for select * from A order by {z}{dir}; fetch 10 from c",
    "select a.id from T order by {z}{dir}, a.id limit {n} for update skip locked",
    "create index on item using gin (tags)",
    "alter table item add foreign key (id) references item",
    "alter table item add foreign key (int4_1) references small",
]
# The declarations and the body of a loop over i.
LOOPS = [
    ("v int[] := '{{}}'", "v[i] := i"),
    ("v text[] := '{{}}'", "v := v || i::text; v[i] := v[i] || cardinality(v)"),
    ("v numeric[]", "v := array_append(v, i / 3.0)"),
    ("v text := ''", "v := v || i || ','"),
    ("v int", "select a.int4_0 into v from A where a.id = i"),
    ("v int", "select count(*) into v from A where (i is null or a.int4_0 = i) and i % 20 = 0"),
    ("v int", "execute 'select a.int4_0 from A where a.id = $1' into v using i"),
    ("v int", "update T set int4_1 = 0 where a.id = i"),
    ("v int", "insert into T (id) values (100000000 + i)"),
    ("v int", "begin v := 1 / (i % 2); exception when division_by_zero then v := 0; end"),
]
BLOCKS = [f"do $$ declare {variable}; begin for i in 1..{{rows}} loop {body}; end loop; end $$" for variable, body in LOOPS]
ALL = SHAPES + QUERIES + CHANGES + BLOCKS
OPERATORS = ["=", "=", "<", ">", "<=", ">=", "<>"]


def condition(choices, alias):
    column = choices.pick(list(VALUES))
    form = choices.pick(["{} " + choices.pick(OPERATORS) + " {}"] * 4 + ["{} between {} and {}", "{} in ({}, {}, {})",
                                                                       "{} is null", "{} is not distinct from {}"])
    text = form.format(f"{alias}.{column}", *[choices.pick(VALUES[column]) for _ in range(3)])
    return f"({text} {choices.pick(['and', 'or'])} {condition(choices, alias)})" if choices.chance(25) else f"({text})"


def selective(choices):
    column = choices.pick(["id", "id", "int4_0", "text_0"])
    return choices.pick(["a.{} = {}", "a.{} in ({}, {})", "a.{} = any (array[{}, {}])"]).format(
        column, *[choices.pick(VALUES[column]) for _ in range(2)])


def statement(choices, shape):
    """The shape with its placeholders filled, except for @rows."""
    x, z = choices.pick(list(VALUES)), choices.pick(list(VALUES))
    key = choices.pick(["id", "int4_0", "text_0"])
    makers = {
        "x": lambda: f"a.{x}", "y": lambda: f"b.{x}", "z": lambda: f"a.{z}", "w": lambda: "a.numeric_0",
        "v": lambda: choices.pick(VALUES[x]), "n": lambda: choices.pick(["1", "2", "3", "5"]), "rows": lambda: "@rows",
        "p": lambda: condition(choices, "a"), "q": lambda: condition(choices, "b"), "k": lambda: selective(choices),
        "on": lambda: choices.pick([f"a.{key} = b.{key}", "a.id = b.int4_0", "a.int4_0 = b.id"]),
        "dir": lambda: choices.pick(["", " desc"]), "op": lambda: choices.pick(OPERATORS),
        "join": lambda: choices.pick(["join", "left join", "left join", "right join", "full join"]),
        "not": lambda: choices.pick(["", "not "]), "rank": lambda: choices.pick(["row_number", "rank", "dense_rank"]),
        "set": lambda: choices.pick(["union all", "union", "except", "intersect all"]),
        "lock": lambda: choices.pick(["update", "share"]),
    }
    names = {"A": f"{choices.pick(SOURCES)} a", "B": f"{choices.pick(SOURCES)} b", "T": f"{choices.pick(TARGETS)} as a"}
    text = re.sub(r"\b[ABT]\b", lambda found: names[found[0]], shape)
    text = re.sub(r"(?<!\{)\{(\w+)\}", lambda found: makers[found[1]](), text)
    return text.replace("{{", "{").replace("}}", "}")
