# SPDX-License-Identifier: Apache-2.0
"""Random incremental views, and a history of writes and DDL under them, each view compared with its own query.

All tables and views have the same columns, so any of them can stand anywhere in a query."""

from fixture import expect

COLUMNS = {"id": "int not null", "at": "timestamptz not null", "k": "int", "n": "int", "x": "numeric", "ok": "bool", "s": "text"}
NAMES = ", ".join(COLUMNS)
TABLES = ("fact", "hashed", "keyed", "heap")
MONTHS = range(1, 5)
KEYS = ("{a}.k", "{a}.ok", "{a}.s", "{a}.n / 10", "{a}.k + {b}.k", "date_trunc('day', {a}.at, 'UTC')",
        "date_trunc('month', {a}.at, 'Asia/Kolkata')", "time_bucket('1 week', {a}.at, 'Europe/Berlin')")
# The order of the rows must not matter: a picked value follows from its key, and floats are rounded.
AGGREGATES = (
    "count(*)", "count({a}.n)", "sum({a}.x)", "avg({a}.n)", "min({a}.n)", "max({a}.at)", "count(distinct {a}.n)",
    "count(distinct {a}.s)", "count(distinct {a}.x)", "sum(distinct {a}.n)", "avg(distinct {a}.k)", "sum(distinct {a}.x)",
    "max(distinct {a}.s)", "stddev({a}.n)", "var_pop({a}.x)", "variance({a}.n::int8 * 99999999999)", "stddev(distinct {a}.k)",
    "stddev_pop({a}.n::numeric(9, 2))", "var_samp({a}.n::numeric(30, 3))", "round(stddev({a}.n / 4.0::float8){filter}::numeric + 3e-9, 5)",
    "bool_or({a}.ok)", "bool_and({a}.ok)", "every({a}.n > 3)", "count_if({a}.ok)", "bit_or({a}.n)", "bit_xor({a}.n::int8)",
    "approx_count_distinct({a}.s)", "approx_count_distinct({a}.x)", "approx_count_distinct(distinct {a}.n)",
    "approx_quantile({a}.n, 0.9)", "approx_quantile({a}.n, array[0.1, 0.5])", "approx_top_k({a}.s, 2)", "histogram({a}.n, 0, 40, 4)",
    "histogram({a}.k){filter}::text", "first(nullif({a}.k, 2), {a}.n * 10 + {a}.k)", "last({a}.n::text, {a}.n)",
    "arg_max(nullif({a}.n % 3, 0), {a}.n)", "arg_min({a}.s, {a}.s)", "median({a}.n)", "mode() within group (order by {a}.k)",
    "string_agg({a}.s, ',' order by {a}.s)", "array_agg(distinct {a}.k)", "regr_count({a}.n, {b}.k)")
FILTERS = ("{a}.n > 8", "{a}.ok", "{a}.k is null", "{a}.k <> 3", "coalesce({a}.n, 0) < 30", "{a}.at >= '2024-02-01 00:00Z'")
LINKS = ("{a}.k = {b}.k", "{a}.k = {b}.k", "{a}.k = {b}.id", "{a}.n::int8 = {b}.id + 1", "{a}.s = {b}.s and {b}.k = {a}.k",
         "{a}.x = {b}.x and {a}.ok = {b}.ok")


def bounds(month):
    return f"for values from ('2024-{month}-01 00:00Z') to ('2024-{month + 1}-01 00:00Z')"


def difference(name, query):
    """The rows that only the view or only its query has."""
    view, query = (f"select v::text from {source} v" for source in (name, f"({query})"))
    return f"({view} except all {query}) union all ({query} except all {view})"


class History:
    def __init__(self, client, choices):
        self.client, self.choices, self.pick = client, choices, choices.choice
        self.script, self.views, self.last_id = [], {}, 0
        self.months = {}  # of the tables fact_N: whether it is attached

    def run(self, statement):
        self.script.append(statement)
        try:
            return self.client.rows(statement)
        except Exception:
            print(";\n".join(self.script))
            raise

    # --- queries

    def join(self, sources, tables_max):
        """A FROM clause and its aliases."""
        aliases = "abc"[:self.choices.randint(1, tables_max)]
        parts = [f"{self.pick(sources)} {alias}" for alias in aliases]
        if len(parts) == 3 and self.pick((True, False)):
            return self.link(parts[0], "a", f"({self.link(parts[1], 'b', parts[2], 'c')})", "bc"), aliases
        text = parts[0]
        for at in range(1, len(parts)):
            text = self.link(text, aliases[:at], parts[at], aliases[at])
        return text, aliases

    def link(self, left, left_aliases, right, right_aliases):
        a, b = self.choices.sample([self.pick(left_aliases), self.pick(right_aliases)], 2)
        condition = self.pick(LINKS) + self.pick(("", "", "", f" and {self.pick(FILTERS)}", " and {a}.n <= {b}.n"))
        return f"{left} {self.pick(('', 'left', 'left', 'right', 'full'))} join {right} on {condition.format(a=a, b=b)}"

    def fill(self, template, aliases, **more):
        return template.format(a=self.pick(aliases), b=self.pick(aliases), **more)

    def where(self, aliases):
        return self.pick(("", "", f" where {self.fill(self.pick(FILTERS), aliases)}"))

    def rows_query(self, sources, tables_max=2):
        text, aliases = self.join(sources, tables_max)
        return f"select {', '.join(f'{self.pick(aliases)}.{name}' for name in COLUMNS)} from {text}{self.where(aliases)}"

    def totals_query(self, sources):
        """An aggregation with the common columns."""
        return ("select count(*)::int id, max(at) at, k, count(distinct n)::int n, sum(x) x, bool_or(ok) ok, min(s) s"
                f" from {self.pick(sources)} group by k")

    def aggregate(self, aliases):
        template = self.pick(AGGREGATES)
        condition = self.pick(("", "", "", f" filter (where {self.fill(self.pick(FILTERS), aliases)})"))
        return self.fill(template if "{filter}" in template else template + "{filter}", aliases, filter=condition)

    def rollup_query(self, sources):
        text, aliases = self.join(sources, 3)
        keys = [self.fill(key, aliases) for key in self.choices.sample(KEYS, self.pick((0, 1, 1, 2)))]
        targets = keys + [self.aggregate(aliases) for _ in range(self.choices.randint(1, 5))]
        grouping = f" group by {', '.join(keys)}" if keys else ""
        return (f"select {', '.join(f'{each} o{at}' for at, each in enumerate(targets))} from {text}{self.where(aliases)}"
                + grouping + self.pick(("", "", "", " having count(*) <> 2")))

    # --- definitions

    def create_month(self, month):
        """It has its columns in another order, and may have partitions itself."""
        columns = ", ".join(f"{name} {kind}" for name, kind in self.choices.sample(list(COLUMNS.items()), len(COLUMNS)))
        is_split = self.pick((True, False, False))
        self.run(f"create table fact_{month} ({columns}){' partition by hash (id)' if is_split else ''}")
        for rest in range(2 * is_split):
            self.run(f"create table fact_{month}_{rest} partition of fact_{month} for values with (modulus 2, remainder {rest})")
        self.months[month] = False

    def define_view(self, name, sources):
        options = self.pick(("", "", " with (security_barrier)", " with (security_invoker)"))
        self.run(f"create or replace view {name}{options} as {self.rows_query(sources)}")

    def create_incremental(self, name, query):
        self.run(f"create materialized view {name} with (incremental) as {query}")
        self.views[name] = query

    def create(self, rollups_count):
        columns = ", ".join(f"{name} {kind}" for name, kind in COLUMNS.items())
        self.run(f"create table fact ({columns}) partition by range (at); create index on fact (at);"
                 f" create table hashed ({columns}) partition by hash (k); create table heap ({columns});"
                 f" create table keyed ({columns}, primary key (id)); create index on keyed (k)")
        for rest in range(2):
            self.run(f"create table hashed_{rest} partition of hashed for values with (modulus 2, remainder {rest})")
        for _ in range(self.pick((0, 6, 6))):
            self.change_partitions()
        for table in TABLES[:self.pick((0, 4, 4))]:
            self.insert(table)
        self.define_view("lower_view", TABLES)
        self.define_view("upper_view", (*TABLES, "lower_view"))
        self.run("create materialized view frozen as table heap")
        sources = [*TABLES, "fact", "hashed_1", "lower_view", "upper_view", "frozen"]
        self.create_incremental("copied", self.rows_query(sources))
        self.create_incremental("totals", self.totals_query([*sources, "copied"]))
        sources += ["copied", "totals"]
        self.create_incremental("joined", self.rows_query(sources, 3))
        for number in range(rollups_count):
            self.create_incremental(f"rollup_{number}", self.rollup_query(sources))

    # --- changes

    def time(self, months):
        return f"'2024-{self.pick(months)}-{self.pick((1, 2, 9, 28))} {self.pick((0, 11, 23))}:{self.choices.randrange(60)}Z'"

    def months_of(self, table):
        if table == "fact":
            return [month for month, is_attached in self.months.items() if is_attached]
        return [int(table[5:])] if table.startswith("fact_") else MONTHS

    def value(self, column):
        return self.pick({"k": ["null", *range(6)], "n": ["null", *range(40)], "ok": ["null", "true", "false"],
                          "x": ["null", "1", "2.50", "-0.125", "1e45", "7.1", "3", "7.1", "3", "'NaN'"],
                          "s": ["null", "''", "'a'", "'b'", "repeat('long', 200)"]}[column])

    def insert(self, table):
        months, rows = self.months_of(table), []
        for _ in range(self.pick((1, 1, 3, 8)) if months else 0):
            self.last_id += 1
            rows.append(f"({self.last_id}, {self.time(months)}, {', '.join(str(self.value(each)) for each in list(COLUMNS)[2:])})")
        if rows:
            self.run(f"insert into {table} ({NAMES}) values {', '.join(rows)}")

    def write(self):
        """An update of `at`, `id` or `k` moves rows between partitions or shards."""
        table = self.pick((*TABLES, *TABLES, "fact", *(f"fact_{month}" for month in self.months)))
        rows = self.pick((f"k = {self.choices.randrange(6)}", f"id % 7 = {self.choices.randrange(7)}", f"n > {self.choices.randrange(20, 40)}"))
        column, kind = self.pick(("k", "k", "n", "x", "ok", "s")), self.choices.randrange(10)
        if kind < 4:
            self.insert(table)
        elif kind < 6:
            self.run(f"update {table} set {column} = {self.value(column)} where {rows}")
        elif kind == 6 and self.months_of(table):
            self.run(f"update {table} set at = {self.time(self.months_of(table))} where {rows}")
        elif kind == 7:
            self.run(f"update {table} set id = -id where {rows}")
        else:
            self.run(f"delete from {table} where {rows}")

    def change_partitions(self):
        month = self.pick(MONTHS)
        name = f"fact_{month}"
        if month not in self.months and self.pick((True, False)):
            self.run(f"create table {name} partition of fact {bounds(month)}")
            self.months[month] = True
        elif not self.months.get(month):
            if month not in self.months:
                self.create_month(month)
            self.insert(name)
            self.run(f"alter table fact attach partition {name} {bounds(month)}")
            self.months[month] = True
        elif self.pick((True, False, False)):
            self.run(f"drop table {name}")
            del self.months[month]
        else:
            self.run(f"alter table fact detach partition {name}")
            self.months[month] = False

    def change_definitions(self):
        kind = self.choices.randrange(8)
        if kind == 0:
            self.run(f"truncate {self.pick((*TABLES, 'hashed_0', *(f'fact_{month}' for month in self.months)))}")
        elif kind == 1:
            self.define_view(*self.pick((("lower_view", TABLES), ("upper_view", (*TABLES, "lower_view")))))
        elif kind == 2:
            self.run(f"refresh materialized view {self.pick(('frozen', *self.views))}")
        else:
            self.change_partitions()

    def fold(self):
        for name in self.choices.sample(list(self.views), self.pick((1, len(self.views)))):
            self.run(f"refresh materialized view concurrently {name}")

    def check(self):
        for name, query in self.views.items():
            rows = self.run(difference(name, query))
            if rows:
                print(";\n".join(self.script))
            expect(rows == [], f"{name} differs from its query: {str(rows)[:1000]}")
            self.script.pop()

    def transaction(self):
        """No background fold sees its changes, so several of them add up before a check or a fold."""
        months = dict(self.months)
        self.run("begin")
        for _ in range(self.choices.randrange(1, 9)):
            self.choices.choices((self.write, self.change_definitions, self.fold, self.check), (14, 1.5, 2, 2))[0]()
        if self.choices.randrange(6):
            self.run("commit")
        else:
            self.run("rollback")
            self.months = months
        self.check()
