# SPDX-License-Identifier: Apache-2.0
"""The steps of a case: a query in one of the ways that a client can run it, or a change of rows."""

import dataclasses

from differences import intended
from expressions import Scope
from idioms import Idioms
from tree import Node, listed, optional, replacing, some, sql
from values import is_key_type, quoted, type_name

FETCHES = ["fetch 2", "fetch next", "fetch prior", "fetch last", "fetch absolute 3", "fetch relative -2", "move 1",
           "fetch backward 2", "fetch first", "fetch all", "move backward all"]
# The ways in which PL/pgSQL takes a query's rows. `r` is a record, `k` a number and `c` a cursor.
# ROW_COUNT is defined only after a command, so one follows each expression.
CONSUMERS = ["§ into r", "§ into strict r", "execute $q$ § $q$ into r", "execute $q$ § $q$ into strict r", "execute $q$ § $q$",
             "perform * from (§) q", "k = (select q.n from (§) q limit 1); perform k", "if exists (§) then k = 1; end if; perform k",
             "for r in § loop exit; end loop", "for r in execute $q$ § $q$ loop k = k + 1; exit when k = 12; end loop",
             "open c no scroll for §; fetch c into r", "open c no scroll for execute $q$ § $q$; move forward 3 in c",
             "return query select q.n::text from (§) q", "return query execute $q$ select q.n::text from (§) q $q$"]
RELATIVE_TIMES = [("timestamptz", "now", "now()"), ("timestamp", "now", "localtimestamp"), ("time", "now", "localtime"),
                  ("date", "today", "current_date"), ("timestamp", "yesterday", "current_date - 1")]
STYLED_LITERALS = [("date '01/02/2020'", "datestyle = 'iso, dmy'"), ("timestamptz '2020-01-01 12:00'", "timezone = 'Asia/Tokyo'"),
                   ("interval '-1 2:00'", "intervalstyle = sql_standard")]
SETTING_READERS = ["current_setting('my.k')::int", "inlined_k()", "called_k()"]
SETTING_SETUP = [
    "set local my.k = 0", "create table numbers as select n from generate_series(1, 90) n",
    "create function set_k(k int) returns text language plpgsql as $$ begin return set_config('my.k', k::text, true); end $$",
    "create function inlined_k() returns int stable language sql as $$ select current_setting('my.k')::int $$",
    "create function called_k() returns int stable language plpgsql as $$ begin return current_setting('my.k'); end $$",
    "create function noting() returns trigger language plpgsql as $$ begin perform set_k(new.id); return new; end $$"]


@dataclasses.dataclass(frozen=True)
class Step:
    """Statements that run in turn until one fails."""

    statements: Node
    role: str = "query"  # "setup" and "change" are committed; "own" runs on the tested server only
    settings: tuple = ()  # of the tested server
    protocol: str = "simple"  # or the extended protocol with "text" or "binary" results, or only to "describe"
    caches: bool = False  # like a driver, it parses each text only once
    parameters: tuple = ()  # (type, value)
    label: str = ""
    database: str = "postgres"  # of the setup, and so of the whole case

    def texts(self):
        return [str(part) for part in self.statements.parts]

    def is_ordered(self):
        queries = [node for node in self.statements.descendants() if node.kind == "query"]
        return bool(queries) and queries[0].ordered and self.texts()[0].split(" ")[0] not in ("insert", "update", "delete")

    def __str__(self):
        lines = [f"\\connect {self.database}"] * (self.database != "postgres")
        lines += [f"set {setting};" for setting in self.settings] + [f"{text};" for text in self.texts()]
        if self.protocol != "simple":
            lines.append(f"-- extended protocol, {self.protocol} results, parameters {list(self.parameters)}"
                         + ", each text parsed once" * self.caches)
        return "\n".join(lines)

    def simpler(self, tried):
        for at in range(len(self.settings)):
            yield dataclasses.replace(self, settings=self.settings[:at] + self.settings[at + 1:])
        if self.database != "postgres":
            yield dataclasses.replace(self, database="postgres")
        if self.protocol in ("text", "binary"):
            yield dataclasses.replace(self, protocol="simple")
        if self.role == "query":
            for node in [node for node in self.statements.descendants() if node.kind == "query"][:8]:
                if len(str(node)) < len(str(self.statements)) and node.identity not in tried:
                    tried.add(node.identity)
                    yield dataclasses.replace(self, statements=listed([node]))
        for statements in self.statements.simpler(tried):
            yield dataclasses.replace(self, statements=statements)


def step(*statements, **fields):
    return Step(listed(statements, ";\n"), **fields)


class Statements(Idioms):
    """One instance makes one step."""

    def any_query(self):
        if self.chance(30):
            return self.idiom()
        return self.star(2) if self.chance(25) else self.query(Scope(), 2).node

    def simple(self):
        return step(self.any_query())

    def extended(self):
        self.parameters = []
        query = self.any_query()
        return step(query, protocol=self.pick(["binary", "binary", "text"]), parameters=tuple(self.parameters))

    def prepared(self):
        self.parameters = [("int4", "1")]
        query = self.any_query()
        kinds = ", ".join(type_name(kind) for kind, _ in self.parameters)
        again = [(kind, value if self.chance(70) else None) for kind, value in self.parameters]
        return step(sql(f"prepare q ({kinds}) as §", query),
                    *[optional(f"execute q ({', '.join(quoted(value) for _, value in values)})")
                      for values in (self.parameters, again)])

    def outside_a_block(self):
        """Parse and Bind come before the transaction that the statement begins, and still see its time."""
        kind, word, meaning = self.pick(RELATIVE_TIMES)
        value = self.pick([f"'{word}'::{kind}", "$1"])
        return step("rollback", f"select {value} = {meaning}, count(*) from {self.relation().name}", "begin",
                    protocol="text", parameters=((kind, word),))

    def after_a_new_style(self):
        """A prepared statement keeps the values of its literals, in a custom plan too."""
        literal, setting = self.pick(STYLED_LITERALS)
        mode = self.pick(["auto", "force_custom_plan", "force_generic_plan"])
        return step(f"set local plan_cache_mode = {mode}", f"prepare q (int) as select {literal}, $1", f"set local {setting}",
                    "execute q (1)")

    def described(self):
        """A query with one part in another's place, or with untyped parameters. It is bound, but not run."""
        self.untyped_count = 0 if self.chance(30) else None
        query = self.any_query()
        nodes = [node for node in query.descendants() if node.kind not in ("", "query", "from")]
        if self.untyped_count is None and nodes:
            query = query.rewritten(replacing(self.pick(nodes), self.pick(nodes)))
        return step(query, protocol="describe")

    def stored(self):
        """Through a view or a table. Sorting it again shows the collations that its columns got."""
        query = self.query(Scope(), 2)
        kind = self.pick(["view", "view", "view", "table", "materialized view"])
        keys = [field.name for field in query.fields if field.kind in ("text", "varchar")][:1]
        source = query.node.but(ordered=False)
        statements = [sql(f"create {kind} v as §", source), optional("table v")]
        if kind != "view" and keys and "case " in str(source) and intended("folded-collation"):
            fill = sql("insert into v (§)", source) if kind == "table" else sql("refresh materialized view v")
            statements[:1] = [sql(f"create {kind} v as § with no data", source), fill]
        statements += [optional(f"select {key}, rank() over (order by {key}) from v") for key in keys]
        if kind == "view":
            statements.append(optional("do $$ begin execute 'create view again as ' || "
                                       f"pg_get_viewdef('v', {self.chance(50)}); end $$; "
                                       "table again"))
        return step(*statements)

    def cursor(self):
        return step(sql("declare c scroll cursor for §", self.ordered((), 1).node),
                    *[optional(f"{self.pick(FETCHES)} from c") for _ in range(4)])

    def reused_name(self):
        """A statement that is parsed once names a cursor or a prepared statement, which is then replaced."""
        make, use, drop = self.pick([("declare c cursor for §", "fetch all from c", "close c"),
                                     ("prepare q as §", "execute q", "deallocate q")])
        first, second = (sql(make, self.query(Scope(), 1).node.but(ordered=False)) for _ in range(2))
        return step(first, use, drop, second, use, protocol=self.pick(["binary", "text"]), caches=True)

    def volatile(self):
        """Calls that observe each other, over rows in a known order. The sequence shows how many were made."""
        if self.pick([False, False, True]):
            return self.changing_setting()
        rows = self.ordered((), 1, limit=" limit 20")
        source = self.item("(§) as {}", [rows.node], rows.fields)
        condition = self.expression("bool", Scope(source.columns), 1)
        calls = [self.pick([sql("nextval('s')"), sql("currval('s')"), sql("lastval()"), sql("setval('s', currval('s') + 3)"),
                            sql("case when § then nextval('s') end", condition), sql("coalesce(null, nextval('s'))")])
                 for _ in range(3)]
        query = sql("select §, * from §§", some(calls), source.node, self.pick(["", " limit 2", " limit 2 offset 1"]))
        uses = self.pick([[query], [sql("declare c no scroll cursor for §", query), "fetch 2 from c"]])
        return step("create sequence s", "select nextval('s')", *uses, "select currval('s')")

    def changing_setting(self):
        """Each row changes a setting, and stable calls read it. Only an order that PostgreSQL's plans all have is relied on."""
        def setter(value):
            return self.pick([f"set_config('my.k', {value}::text, true)", f"set_k({value})"])

        def subquery(value):
            tail = f"from numbers where n % 3 = {self.pick(SETTING_READERS)} and {self.pick(['n >=', 'n % 2 =', 'n <>'])} {value}"
            return self.pick([f"select count(*) {tail}", f"select sum(n) {tail} having count(*) > 1", f"select n {tail} order by 1 limit 1",
                              f"select max(n) {tail} group by n > 0"])
        rows = f"generate_series(1, {self.pick([2, 5, 70])}) i"
        reader = self.pick([*SETTING_READERS, f"({subquery('i')})", f"exists ({subquery('i')} offset 0)::int"])
        uses = self.pick([
            [f"select i, {setter('i')}, {reader} from {rows}"],
            [f"select i, case when {setter('i')} is not null then {reader} end from {rows}"],
            [f"select i, {reader} from (select i, {setter('i')} from {rows}) s"],
            [f"select i, l.* from {rows}, {setter('i')} s {self.pick(['cross join lateral ({}) l', 'left join lateral ({}) l on true'])}"
             .format(subquery("s::int"))],
            [f"insert into noted (id) select i from {rows} returning *"],
            [f"insert into noted select i, {reader} from {rows} returning *"],
            [f"merge into noted using {rows} on false when not matched then insert (id) values (i)", "select * from noted order by 1"],
            [f"select i from {rows} where exists (select from numbers where n = i and {setter('n')} is not null) limit 2"]])
        return step(*SETTING_SETUP, f"create table noted (id int, k int default {self.pick(SETTING_READERS)})",
                    "create trigger noting before insert on noted for each row execute function noting()",
                    *uses, "select current_setting('my.k')")

    def consumed(self):
        """A routine takes some rows of a query. The sequence shows how many were computed."""
        rows = f"generate_series(1, {self.pick([0, 1, 2, 5, 70])})"
        lookup = f"(select count(*) from generate_series(1, 90) j where j {self.pick(['=', '<'])} n)"
        query = self.pick([f"select nextval('s') as n from {rows}", f"select i as n from {rows} i where nextval('s') % 2 = 0",
                           f"select nextval('s') + i as n from {rows} i order by i desc",
                           f"select (select i + (select nextval('s'))) as n from {rows} i",
                           f"select nextval('s') as n from {rows} union all select nextval('s')",
                           f"select i as n from {rows} i union all (select nextval('s') from {rows} order by 1) limit 2",
                           f"with w as (select nextval('s') as n from {rows}) select n from w",
                           f"with w as (select nextval('s') as n from {rows}) select n, {lookup} from w limit 2",
                           f"select n, {lookup} from (select nextval('s') as n from {rows}) w limit 2"])
        body = sql(self.pick(CONSUMERS), sql(query))
        return step("create sequence s", "select nextval('s')",
                    sql("create function f() returns setof text language plpgsql as $body$ "
                        "declare r record; k bigint = 0; c refcursor; counted bigint; begin §; get diagnostics counted = row_count; "
                        "return next concat_ws(' ', k, found, counted); "
                        "exception when too_many_rows or no_data_found then return next sqlstate; end $body$", body),
                    "select * from f()", "select currval('s')")

    def in_order(self):
        """A subquery over rows in a known order, which the array shows."""
        rows = self.ordered((), 1)
        source = self.item("(§) as {}", [rows.node], rows.fields)
        condition = self.subquery_condition(Scope(source.columns), 1) or sql("true")
        value = sql("row(§, §)::text", condition, some([column for column in source.columns if is_key_type(column.kind)] or [sql("1")]))
        shape = self.pick(["select array_agg(§) from §", "select array(select § from §)"])
        return step(sql(shape, value, source.node))

    def function(self):
        query = self.query(Scope(), 1)
        kinds = {f.name: type_name(f.kind) for f in query.fields}
        columns = listed(sql(f"o{name} {kind}", tag=name) for name, kind in kinds.items())
        body = self.pick(["language sql as $body$ § $body$", "language sql stable begin atomic §; end",
                          "language plpgsql as $body$ begin return query §; end $body$"])
        casts = listed(sql(f"{name}::{kind}", tag=name) for name, kind in kinds.items())
        return step(sql(f"create function f() returns table (§) {body}", columns,
                        sql("select § from (§) as s", casts, query.node.but(ordered=False))), "select * from f()")

    def explained(self):
        options = self.pick(["", "(verbose) ", "(analyze) ", "(format json) "])
        return step(sql(f"explain {options}§", self.any_query()))

    def modification(self):
        """An INSERT, UPDATE or DELETE, and the scope of its RETURNING."""
        table = self.relation()
        target = self.item(f"{table.name} as {{}}", [], table.fields)
        scope = Scope(target.columns, rows=target.rows)
        # The declared types of the other columns reject many values.
        fields = [field for field in table.fields[1:] if not field.exact and field.kind != "varchar"]
        field, form = self.pick(fields), self.choices.below(4)
        where = self.expression("bool", scope, 2)
        if form == 0:
            return sql("delete from § where § and id % 3 = 0", target.node, where), scope
        if form == 1 and is_key_type(field.kind):
            rows = self.ordered((), 1, [field.kind], " limit 5")
            name = rows.fields[0].name
            return sql(f"insert into § (id, {field.name}) select (select coalesce(max(id), 0) from {table.name}) + "
                       f"row_number() over (order by {name}), {name} from (§) as s", target.node, rows.node), scope
        return sql(f"update § set {field.name} = § where §", target.node, self.expression(field.kind, scope, 2),
                   where), scope

    def returning(self):
        statement, scope = self.modification()
        if self.chance(50):
            values = [self.expression("any", scope, 2) for _ in range(2)]
            return step(sql("§ returning §", statement, some([*values, "*"])))
        targets, fields = self.targets(self.values(scope, 1, None, True))
        return step(sql("with m as (§ returning §) select * from m order by §", statement, targets,
                        self.order_by(fields), kind="query", ordered=True))

    def change(self):
        return step(self.modification()[0], role="change")

    def any_step(self):
        makers = [self.simple] * 9 + [self.extended] * 4 + [self.prepared, self.stored, self.returning] * 2 + [
            self.cursor, self.reused_name, self.volatile, self.consumed, self.in_order, self.function, self.explained,
            self.change, self.pick([self.outside_a_block, self.after_a_new_style])] + [self.described] * 3
        return self.pick(makers)()
