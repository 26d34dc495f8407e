#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random queries that aim at access paths and early LIMITs, compared with PostgreSQL 15.

    tests/random/paths_test.py DBASPOT [--sharded] [--seed N] [--schemas N]

Each schema has random keys and indexes. Between queries, rows change, move through the tiers or stay uncommitted. Each
query runs with dbaspot.fast_paths forced and on, and some of its values are parameters. The test also fails if one of
the kinds of plans in PLANS never occurred."""

import argparse
import os
import random
import re
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), folder) for folder in ("server", "shard", "tools")]
sys.dont_write_bytecode = True

from postgres import Postgres, is_installed  # noqa: E402
from sharded import ShardedServer  # noqa: E402
from wire import Client, Server, error_of  # noqa: E402

ROWS = 90
QUERIES = 60
ROUTINE = "create or replace function twice(n numeric) returns numeric stable language plpgsql as 'begin return 2 * n; end'"
FRACTION = re.compile(rb"-?\d+\.\d+")
# Stored values by column. The times lie around the changes of Berlin's offset.
TIMES = [f"'2024-{day} 0{hour}:30'" for day in ("03-31", "10-27") for hour in range(5)] + ["'infinity'"]
NETWORKS = ["'0.0.0.0/0'", "'10.0.0.0/8'", "'10.1.2.3/8'", "'10.1.0.0/16'", "'10.1.2.3'", "'10.255.255.255'", "'11.0.0.0'", "'::/0'", "'::1'"]
COLUMNS = {
    "a": ("int", [str(i) for i in range(6)]),
    "b": ("smallint", [str(i) for i in range(-3, 20)] + ["32767"]),
    "s": ("varchar(9)", ["''", "'a'", "'ab'", "'aB'", "'abc'", "'a%'", "'a_c'", "'b'", "'é'", "'éa'", "'aé'"]),
    "n": ("numeric(4, 1)", ["-1.5", "0", "1.4", "1.5", "1.6", "999.9"]),
    "t": ("timestamp", TIMES),
    "f": ("bool", ["true", "false"]),
    "c": ("char(4)", ["''", "'a'", "'a b'", "'ab'", "'abc'", "'a.c'", "'a|'", "'b'", "'é'"]),
    "h": ("inet", NETWORKS),
    "g": ("int[]", ["'{}'", "'{1}'", "'{1,2}'", "'{3}'"]),
}
# What they are compared with: also values and types that the column cannot hold.
INTEGERS = [(kind, str(i)) for kind in ("int", "bigint") for i in (-1, 0, 1, 2, 3, 5, 17, 60, 70000)]
TEXTS = [("text", value) for value in COLUMNS["s"][1]]
OPERANDS = {
    "id": INTEGERS, "a": INTEGERS, "b": INTEGERS, "(a + b)": INTEGERS, "s": TEXTS, "lower(s)": TEXTS,
    "n": [("numeric", v) for v in ("-1.5", "1.45", "1.5", "1.55", "999.99", "-1e9", "'NaN'")] +
         [("numeric(6, 2)", v) for v in ("1.45", "1.5", "1.55", "1000")],
    "t": [(kind, v) for kind in ("timestamp", "date") for v in TIMES] +
         [("timestamptz", v[:-1] + "+00'") for v in TIMES[:-1]],
    "f": [("bool", "true"), ("bool", "false")],
    "c": [("bpchar", value) for value in COLUMNS["c"][1]],
    "h": [("inet", value) for value in NETWORKS],
}
PATTERNS = {"like": ["a%", "ab%", "a\\%%", "a\\_c", "%b", "é%", "a_", "ab", "", "a %"], "^@": ["a", "a%", ""],
            "~": ["^a", "^ab?", "^aé*", "^a|b", "^ab{0}", "^a.c", "b", "^ab+", "^(ab)$", "^(ab)?", "^a(b|é)", "^(a|b)", "^(a(b)*)",
                  "^a\\.", "^a\\.?", "^a\\|", "^a[(]|b", "^a\\(|b", "^(?:ab)c", "^(?!a)", "^ab(?#x)?", "^a\\w", "^a  "]}
PREDICATES = ["f", "a > 2", "s is not null", "a in (1, 2, 3)", "b <> 0", "b <= 5"]
PLANS = ["Index Only Scan", "Adaptive Index Scan", "Scan Backward", "Index Cond 2", r"Index Cond.*ANY \(\$",
         "Index Cond.*~", "Index Cond.*DISTINCT FROM", "Nested Loop Left", "Nested Loop Semi", "using inverted_.,", "First Rows Ahead",
         "Incremental Sort", "Merge Append", "First Within Budget", "First With Enough Rows",
         r"Aggregate.*\n(.*Key.*\n)?.*Limit", r"Sort Key.*\n.*Limit", r"Append.*\n.*Limit"]
# {x} is a condition on that table, {on} one between x and y, {xs} sort keys, {c} and {d} columns.
TEMPLATES = [
    "select * from x where {x}",
    "select x.{c}, x.id from x where {x}",
    "select count(*) from x where {x}",
    "select * from x where {x} order by {xs}, x.id {dir} {limit}",
    "select x.id from x order by {xs}, x.id {dir} {limit}",
    "select * from (select x.id from x where {x} order by {xs} fetch first 3 rows with ties) q",
    "select x.id, generate_series(1, x.a - 3) g from (select * from x where {x} order by {xs}, x.id {dir}) x {limit}",
    "select x.id from x where {x} order by {xs}, x.id {dir} for update skip locked {limit}",
    "select id from (select x.id, dense_rank() over (order by {xs}) r from x where {x}) q where r < 4",
    "select min(x.{c}), max(x.{d}) from x where {x}",
    "select x.id, y.id from x {join} y on {on} where {x}",
    "select x.id, y.id, y.{c} from x {join} y on {on} and {y} order by {xs}, x.id, y.id {limit}",
    "select x.id, y.s from x {join} y on y.id = x.b and {y} order by {xs}, x.id {dir} {limit}",
    "select x.id from x {join} y on {on} order by x.id {dir} {limit}",
    "select x.id, z.id from x {join} (y join x z on z.id = y.b) on {on} where {x}",
    "select x.id from x where {no} exists (select from y where {on} and {y}) order by {xs}, x.id {limit}",
    "select x.id from x where x.{c} {no} in (select y.{c} from y where {y})",
    "select x.id, x.b in (select y.a from y where {y}), exists (select from y where {on}) from x where {x}",
    "select x.id, (select {agg}(y.{c}) from y where {on}) from x order by {xs}, x.id {limit}",
    "select x.id, x.w + 1, x.z from (select *, twice(a) w, twice(id) z from x) x where {x} order by {xs}, x.id {limit}",
    "select x.w, y.w, y.w + x.a from (select *, twice(a) w from x) x {join} (select *, twice(a) w from y) y on {on} order by x.w, x.id, y.id {limit}",
    "select x.id, case when x.a <> 3 then x.r end from (select *, 60 / (a - 3) r from x) x where {x} order by {xs}, x.id {limit}",
    "select x.id, y.id, case when y.a is distinct from 3 then y.r end from x {join} (select *, 60 / (a - 3) r from y) y on {on} where {x}",
    "select x.id, y.id, case when x.a <> 3 then y.r end from x {join} (select *, coalesce(60 / nullif(a, 0), 7) r from y) y on {on} where {x}",
    "select x.id, case when x.a <> 3 then q.r end from x, lateral (select 60 / (x.a - 3) r) q where {x}",
    "select x.id, case when x.a <> 3 then (select count(*) from y where y.a = x.r) end from (select *, 60 / (a - 3) r from x) x where {x}",
    "select x.id, sum(case when x.a <> 3 then x.r end) over (order by x.id) from (select *, 60 / (a - 3) r from x) x where {x}",
    "select x.id, y.id from x {join} y on y.a = x.a + (select count(*) % 3 from y where {y}) where {x}",
    "select x.id, z.id from x {join} y z on z.id = (select y.id from y where {on} order by {ys}, y.id limit 1) where {x}",
    "select x.id, z.id from x {join} y z on z.a = (select count(*) from y where {on} and y.id < x.id) where {x}",
    "select x.id, z.id from x {join} y z on z.id = x.id and exists (select from y where {on} and {y}) where {x}",
    "select x.id, z.id from y z {join} x on z.id = x.id and (z.a = 1 or not exists (select from y where {on} and {y}))",
    "select x.id from x where not exists (select from y where {on} and y.id > x.id + (select count(*) % 3 from y where {y}))",
    "select x.id, (select {agg}(y.{c}) from y where y.a = x.a + (select count(*) % 3 from y where {y})) from x where {x}",
    "select x.id, (x.a, x.{c}) in (select y.a, y.{c} from y where {y}), (select (x.a, x.b) not in (select y.a, y.b from y where {y})) from x",
    "select x.id, e, y.id from x, unnest(array[x.a, x.id]) e {join} y on y.id = e and {y} where {x} order by {xs}, x.id, e {limit}",
    "select x.id, q.* from x {join} lateral (select y.id, x.a + y.a n from y where {on} and {y}) q on q.n <> 4 where {x}",
    "select x.{c}, sum(x.r) filter (where x.a <> 3) from (select *, 60 / (a - 3) r from x) x where {x} group by 1",
    "select x.id, (select x.id + (select count(*) from y where {y})) from x where {x}",
    "select x.id, (select {agg}(y.{c}) from y where {on} and y.id > (select min(x.id) from x where {x})) from x order by {xs}, x.id {limit}",
    "select x.id, q.id from x {join} lateral (select y.id from y where {on} order by {ys}, y.id limit 2) q on true"
    " order by x.id, q.id {limit}",
    "select x.id, q.m from x {join} (select y.{c}, max(y.{d}) m from y group by 1) q using ({c}) where {x}",
    "select x.{c}, x.{d}, count(*) from x where {x} group by 1, 2 order by 1 {dir}, 3, 2 {limit}",
    "select x.id, count(y.id) from x {join} y on {on} group by 1 order by 1 {dir} {limit}",
    "select distinct x.{c}, x.{d} from x order by 1 {dir}, 2 {limit}",
    "select distinct on (x.{c}) x.id from x order by x.{c} {dir}, x.id {limit}",
    "select x.{c} from x where {x} union {all} select y.{c} from y order by 1 {dir} {limit}",
    "select x.id, {window} over (order by x.{c} {dir}) from x order by x.{c} {dir}, x.id {limit}",
    "select x.id, {window} over (partition by x.{c} order by x.b) from x order by x.{c} {dir}, x.id {limit}",
    "select x.id, y.id from x join y on {on} order by {xs}, x.id, y.id for share {limit}",
    "select x.id, y.id from (table x union all select * from x where {x}) x {join} y on {on} order by {xs}, x.id, y.id {limit}",
    "select x.id, generate_series(1, x.a - 3) from (select * from (table x union all table x) x where {x} order by {xs}, x.id) x {limit}",
    "select k, generate_series(2, n) from (select x.{c} k, count(*) n from x {join} y on {on} group by 1 order by 1 {dir}) q {limit}",
    "select x.{c}, count(*) from x {join} y on {on} group by 1 having count(y.{d}) > 2 order by 1 {dir} {limit}",
    "select x.id, (select {agg}(y.{c}) from (table y union all select * from y where {y}) y where {on}) from x where {x}",
    "select x.id from (table x union all table x) x where x.{c} in (select y.{c} from y where {y})",
    "select x.id, lead(x.id, 3) over (order by x.{c}, x.id) from x where {x} order by x.{c}, x.id {limit}",
    "select count(*) from (select from x {join} y on {on} {limit}) q",
]


def outcome(client, text):
    """('rows', them in order) or ('error', SQLSTATE, message)."""
    answer = client.run(text)
    error = error_of(answer)
    if error:
        fields = next(m.fields() for m in answer if m.kind == "E")
        return "error", fields["C"], fields["M"]
    tags = [m.body.rstrip(b"\0").decode() for m in answer if m.kind == "C"]
    return "rows", [m.columns() for m in answer if m.kind == "D"], tags


def plain(rows):
    """Without the zeros at a number's end: of equal numbers in a group any may stand for it."""
    return [[v if v is None or not FRACTION.fullmatch(v) else v.rstrip(b"0").rstrip(b".") for v in row]
            for row in rows]


class Generator(random.Random):
    """Statements over the tables x and y."""

    def __init__(self, seed):
        super().__init__(seed)
        self.indexes = {}
        self.parameters = []

    def direction(self):
        return self.choice(["", "", "", "desc", "desc", "nulls first", "desc nulls last"])

    def insert(self, table, ids):
        rows = [[str(i)] + ["null" if name != "a" and self.random() < 0.15 else self.choice(values)
                            for name, (_, values) in COLUMNS.items()] for i in ids]
        return f"insert into {table} values " + ", ".join(f"({', '.join(row)})" for row in rows)

    def schema(self):
        yield f"drop table if exists x, y; {ROUTINE}"
        for table in "xy":
            key = self.choice([["id"], ["id"], ["a", "id"], []])
            columns = ", ".join(f"{name} {kind}" for name, (kind, _) in COLUMNS.items())
            yield f"create table {table} (id int, {columns}{f', primary key ({chr(44).join(key)})' if key else ''})"
            self.indexes[table] = [key or ["id"]]
            for _ in range(5):
                parts = self.sample(list(OPERANDS), self.randint(1, 3))
                self.indexes[table].append(parts + key)
                yield (f"create {'unique' if 'id' in parts else ''} index on {table} (" +
                       ", ".join(f"{part} {self.direction()}" for part in parts) + ")" +
                       (f" where {self.choice(PREDICATES)}" if self.random() < 0.2 else ""))
            yield f"create index inverted_{table} on {table} using gin (g)"
            yield self.insert(table, range(ROWS))

    def change(self):
        table, low = self.choice("xy"), self.randrange(ROWS)
        high = low + self.choice([3, 80])
        return (f"delete from {table} where id between {low} and {high}; " +
                self.insert(table, range(low, high, self.choice([1, 1, 50]))))

    def value(self, kind, text):
        text = "null" if self.random() < 0.05 else text
        if self.random() < 0.5:
            return f"({text})::{kind}"
        self.parameters.append((kind, text))
        return f"${len(self.parameters)}"

    def operand(self, part):
        return self.value(*self.choice(OPERANDS[part]))

    @staticmethod
    def of(table, text):
        return re.sub(r"\b(id|[absntfch])\b", table + r".\1", text)

    def test(self, table, part, operand):
        """One condition on a key's part."""
        subject, form = self.of(table, part), self.randrange(10)
        if form < 4 and part == "h":
            op = self.choice(["<<", "<<=", ">>", ">>="])
            return f" {op} ".join(self.sample([subject, operand(part)], 2))
        if form < 3 and (OPERANDS[part] is TEXTS or part == "c"):
            op = self.choice(list(PATTERNS))
            return f"{subject} {op} " + self.value("text", f"'{self.choice(PATTERNS[op])}'")
        if form == 3:
            return self.choice([subject, f"not {subject}", f"{subject} is false"] if part == "f" else
                               [f"{subject} is null", f"{subject} is not null"])
        if form == 4 and part != "t":
            return f"{subject} in ({operand(part)}, {operand(part)}, {operand(part)})"
        if form == 5:
            kind = self.choice(OPERANDS[part])[0]
            values = self.choices([v for k, v in OPERANDS[part] if k == kind] + ["null"], k=self.randrange(5))
            return f"{subject} = any ({self.value(kind + '[]', f'array[{chr(44).join(values)}]::{kind}[]')})"
        if form == 6:
            return f"{subject} between {operand(part)} and {operand(part)}"
        return f"{subject} {self.choice(['=', '=', '<', '<=', '>', '>=', 'is not distinct from'])} {operand(part)}"

    def condition(self, table, operand):
        parts, form = self.choice(self.indexes[table])[:self.choice([1, 1, 2, 2, 3])], self.randrange(12)
        subjects = self.of(table, ", ".join(parts))

        def row():
            return "(" + ", ".join(map(operand, parts)) + ")"
        if form < 3:
            return f"({self.condition(table, operand)} {'or' if form else 'and'} {self.condition(table, operand)})"
        if form == 3:
            return f"({subjects}) {self.choice(['<', '<=', '>', '>='])} {row()}"
        if form == 4 and parts != ["t"]:
            return f"({subjects}) in ({row()}, {row()}, {row()})"
        if form == 5:
            return f"({self.operand('f')} or {self.condition(table, operand)})"
        if form == 6:
            return f"{self.of(table, self.choice(PREDICATES))} and {self.condition(table, operand)}"
        if form == 7:
            return f"({table}.g @> array[({operand('a')})::int] or {self.condition(table, operand)})"
        return " and ".join(self.test(table, part, operand) for part in parts)

    def outer(self, part):
        return self.of("x", self.choice(["a", "b", "id"]) if OPERANDS[part] is INTEGERS else part)

    def order(self, table):
        parts = self.choice(self.indexes[table])[self.choice([0, 0, 1]):][:self.randint(1, 3)] or ["b"]
        return ", ".join(f"{self.of(table, part)} {self.direction()}" for part in parts)

    def query(self):
        """The text, and whether its order is defined."""
        self.parameters = []
        c, d = self.sample(["id", "a", "b", "s", "n", "t"], 2)
        words = {"c": [c], "d": [d], "join": ["join", "left join"], "no": ["", "not"], "all": ["", "all"],
                 "agg": ["min", "max", "count"], "window": ["rank()", "sum(x.b)", "cume_dist()"]}
        makers = {
            "x": lambda: self.condition("x", self.operand), "y": lambda: self.condition("y", self.operand),
            "on": lambda: f"y.{d} = x.{d}" if self.random() < 0.3 else self.condition("y", self.outer),
            "xs": lambda: self.order("x"), "ys": lambda: self.order("y"), "dir": self.direction,
            "limit": lambda: "limit " + self.value("bigint", self.choice(["0", "1", "2", "5", "20"])) +
                             (" offset " + self.value("bigint", "3") if self.random() < 0.3 else "")}
        template = self.choice(TEMPLATES)
        return (re.sub(r"\{(\w+)\}", lambda m: self.choice(words[m[1]]) if m[1] in words else makers[m[1]](), template),
                template.endswith("{limit}"))


def check_schema(seed, ours, theirs, unseen):
    """How many queries differed."""
    generator, script, failed = Generator(seed), [], 0

    def both(text):
        script.append(text)
        for client in ours, theirs:
            answer = outcome(client, text)
            assert answer[0] == "rows", (seed, text, answer)

    for text in ["set time zone 'Europe/Berlin'", *generator.schema()]:
        both(text)
    for number in range(QUERIES):
        if number % 10 == 0:
            both("commit")
            ours.run(generator.choice(["checkpoint", "vacuum", "analyze"]))
            both(generator.choice(["", "begin; "]) + generator.change())
        text, is_ordered = generator.query()
        kinds, values = zip(*generator.parameters, ("int", "0"), strict=True)
        prepare, execute = f"deallocate all; prepare q ({', '.join(kinds)}) as {text}", f"execute q ({', '.join(values)})"
        # PostgreSQL does not sort by a column that equals a value, but two timestamps can equal one timestamptz.
        wanted = outcome(theirs, f"{prepare}; {execute}".replace(".t = ", ".t + interval '0' = "))
        assert wanted[0] == "rows", (text, wanted)
        for mode, cache in ("on", "auto"), ("force", "force_custom_plan"), ("force", "force_generic_plan"):
            found = outcome(ours, f"set dbaspot.fast_paths = {mode}; set plan_cache_mode = {cache}; {prepare}; {execute}")
            arrange = list if is_ordered else lambda rows: sorted(rows, key=repr)
            if found[0] != "rows" or arrange(plain(found[1])) != arrange(plain(wanted[1])):
                print(f"--- seed {seed}, {mode}, {cache}",
                      *(line for line in script if line.startswith("create")), prepare,
                      execute, f"wanted {wanted[1]}"[:300], f"found  {found[1:]}"[:300], sep="\n")
                failed = 1
        if failed:
            break
        plan = b"\n".join(row[0] for row in outcome(ours, f"explain {execute}")[1]).decode() if unseen else ""
        unseen -= {pattern for pattern in unseen if re.search(pattern, plan)}
    both("rollback")
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=1)
    soaked = 100 if "--sharded" in sys.argv else 500  # a part has 20 minutes
    parser.add_argument("--schemas", type=int, default=soaked if os.environ.get("SOAK") else 12)
    parser.add_argument("--sharded", action="store_true")
    options = parser.parse_args()
    if not is_installed():
        print("skipped: no PostgreSQL 15 server is installed")
        sys.exit(77)
    unseen = set() if options.sharded else set(PLANS)
    with Postgres() as postgres:
        server = (ShardedServer(options.program, "--dbaspot-fragment-rows", "0") if options.sharded else
                  Server(options.program, "--row-group-rows", "16"))
        with server, Client(server) as ours, Client(postgres) as theirs:
            theirs.run("set jit = off; set enable_indexscan = off; set enable_bitmapscan = off")
            failed = sum(check_schema(seed, ours, theirs, unseen)
                         for seed in range(options.seed, options.seed + options.schemas))
    for pattern in unseen:
        print("no plan matched", pattern)
    print(f"{options.schemas - failed} passed, {failed + len(unseen)} failed")
    sys.exit(1 if failed or unseen else 0)


if __name__ == "__main__":
    main()
