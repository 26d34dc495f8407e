#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Incremental materialized views against their own queries, at the same snapshot and as text.

    tests/spot/views_test.py DBASPOT [TEST...]      DBASPOT_SEED replays a run; SOAK=1 runs longer
"""

import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "backup"))

from fixture import ROUNDS, SEED, STEADY, Client, Cluster, case, expect, kill, sql, url, wait_for, wire

TABLES = """
    create table a (id int primary key, g int, n int, x numeric, f float8, s text, pad int);
    create table b (id int primary key, g int, p numeric(9, 2), span interval);
    create table c (g int, tag text) partition by list (g);
    create table c_low partition of c for values in (0, 1);
    create table c_rest partition of c default;
    create view tagged as select b.id, b.p, c.g, tag from c full join b on b.g = c.g and p < 30;
    create index on a (g)"""
VIEWS = {
    "plain": "select g, n % 3 m, upper(s) s from a where n > 20",
    "joined": "select a.g, a.x, b.p from a join b on a.g = b.id where b.p < 40",
    "grouped": "select g, count(*) c, count(x) cx, sum(n) sn, avg(n) an, sum(x) sx, avg(x) ax,"
               " sum(f) sf, avg(f) af, min(n) lo, max(s) hi from a group by g",
    "picked": "select s, g, 7 seven, x from (select g, x, s from a) t",
    "summed": "select sum(x) sx, g, 'all' part, count(*) c, sum(2) two, max(s) hi from a group by g",
    "total": "select count(*) g, min(id), max(id), sum(id::int8) filter (where n < 50) from a",
    "triple": "select b.g, tag, sum(n * p), avg(span), max(p) - min(n) d from a, b, c"
              " where a.g = b.id and b.g = c.g group by 1, 2 having count(*) > 2",
    "mirror": "select l.g, count(*), max(r.p), avg(l.p), variance(r.p) from b l join b r on l.g = r.id group by 1",
    "varied": "select g, count(distinct n) d, stddev(x), bool_or(n > 90), approx_count_distinct(s), last(n, id), median(n)"
              " from a group by g",
    "padded": "select b.g, count(n), count(distinct a.g) d, max(s) from b left join a on a.g = b.id group by 1",
    "layered": "select t.g, tag, sum(c), min(lo) from tagged t left join grouped on grouped.g = t.id group by 1, 2",
}
LEVELS = ("read committed", "repeatable read", "serializable")
CONFLICTS = ("40001", "40P01", "23505", "55P03")
REATTACH = ("alter table c detach partition c_low; delete from c_low where tag = 't0';"
            " alter table c attach partition c_low for values in (0, 1)")
CREATE = "create materialized view {} with (incremental = on) as {}"


def schema():
    return [TABLES, *(CREATE.format(*view) for view in VIEWS.items()),
            "create unique index on grouped (g); create index on plain (g); create index on triple (d)"]


def comparison(name, where="true"):
    """The rows that only the view or only its query has."""
    view, query = (f"select v::text from {source} v where {where}" for source in (name, f"({VIEWS[name]})"))
    return f"({view} except all {query}) union all ({query} except all {view})"


def check(client):
    for name in VIEWS:
        rows = client.rows(comparison(name))
        expect(rows == [], f"{name} differs from its query: {rows[:4]}")


def check_server(server, **parameters):
    with Client(server, **parameters) as client:
        check(client)


def change(rng):
    key, group, n = rng.randrange(150), rng.randrange(6), rng.randrange(100)
    x = rng.choice(["null", "1", "2.50", "-0.125", "1e45", "7.1", "3", "'NaN'"])
    rows = (f"select i, nullif((i + {n}) % 6, 5), i * {n} % 100, {x}, i / 4.0, repeat('k' || i, {n})"
            f" from generate_series({key}, {key + n // 2}) i")
    return rng.choice([
        f"insert into a {rows} on conflict do nothing",
        f"insert into a {rows} on conflict (id) do update set n = excluded.n, x = excluded.x",
        f"insert into a values ({key}, {group}, {n}, {x}, {rng.choice(['0.5', 'null', repr('inf')])})",
        f"update a set g = {group}, n = {n} where id = {key}",
        f"update a set n = (n + {n}) % 100, x = {x} where g = {group}",
        f"update a set pad = {n} where id < {key}",
        f"delete from a where id {rng.choice('<>===')} {key}",
        f"merge into b using (values ({group})) s(i) on id = i when matched and p > 45 then delete"
        f" when matched then update set p = {n / 2}, g = {n % 3}"
        f" when not matched then insert values (i, {n % 3}, {n / 4}, '{n} hours 1 day')",
        f"insert into c values ({n % 3}, 't{key % 2}'), ({n % 3}, null)",
        f"update c set g = {n % 3} where tag = 't{key % 2}' and g = {group}",
        f"insert into c_low values ({n % 2}, 't{key % 2}')",
        f"with gone as (delete from c where g = {group} returning g) update b set p = {rng.choice(['1', repr('NaN')])}"
        " where id in (select g from gone)",
    ])


def transaction(client, rng):
    """Random writes, with comparisons in between that include the uncommitted ones."""
    steps = [f"set dbaspot.concurrency = {rng.choice(['optimistic', 'pessimistic'])}",
             f"begin isolation level {rng.choice(LEVELS)}"]
    for _ in range(rng.randrange(1, 5)):
        name = rng.choice(list(VIEWS))
        steps += rng.choices([
            [change(rng)], [comparison(name, rng.choice(["true", f"g = {rng.randrange(5)}"]))],
            ["savepoint s", change(rng), "rollback to s"],
            [f"refresh materialized view concurrently {name}"],
            [rng.choice([f"refresh materialized view {name}", "truncate c", REATTACH])]], [20, 12, 2, 4, 1.5])[0]
    gid = rng.getrandbits(60)
    steps += rng.choices([["commit"], ["rollback"],
                          [f"prepare transaction '{gid}'", f"commit prepared '{gid}'"]], [8, 1, 1])[0]
    for step in steps:
        answer = client.run(step)
        error = wire.error_of(answer)
        if error in CONFLICTS or (error == "0A000" and step.startswith("prepare")):
            client.run("rollback")
            return
        expect(error is None and "D" not in wire.kinds(answer), f"{steps}: {step}: {answer[:5]}")


def work(server, seed, count):
    rng = random.Random(SEED * 1000 + seed)
    with Client(server) as client:
        for _ in range(count):
            transaction(client, rng)


def fold(server):
    sql(server, *(f"refresh materialized view concurrently {name}" for name in VIEWS))


@case
def test_concurrent_writers(site):
    server = site.start("a")
    sql(server, *schema())
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda seed: work(server, seed, 60 * ROUNDS), range(4)))
    check_server(server)
    fold(server)
    server.stop()
    site.checksum("a")


@case
def test_crashes_standby_backup_and_dump(site):
    server = site.start("a")
    sql(server, *schema())
    standby = site.start("b", "--standby-of", url(server))
    for turn in range(2 * ROUNDS):
        sql(server, "begin", f"insert into a values ({-1 - turn}, null, 99)", "prepare transaction 'late'")
        rng = random.Random(SEED + turn)
        with Client(server) as client:
            client.send(*(wire.query(step) for _ in range(60) for step in (
                change(rng), f"refresh materialized view concurrently {rng.choice(list(VIEWS))}")))
            for _ in range(rng.randrange(40, 80)):
                client.until_ready()
            kill(server)
        check_server(standby)
        server = site.start("a", "--listen", f"127.0.0.1:{server.port}")
        sql(server, f"insert into a values ({1000 + turn}, 1, 99)")
        fold(server)  # must not pass the log entries of the prepared transaction
        sql(server, "commit prepared 'late'", "vacuum")
        check_server(server)
    site.backup(server)
    site.restore("c")
    restored = site.start("c")
    work(restored, 9, 10)
    check_server(restored)
    sql(restored, "create database dumped")
    dump = subprocess.run(["pg_dump", url(server)], capture_output=True, check=True).stdout
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", url(restored).removesuffix("postgres") + "dumped"],
                   input=dump, stdout=subprocess.DEVNULL, check=True)
    sql(restored, "create database copied template dumped")
    for database in ("dumped", "copied"):
        with Client(restored, database=database) as client:
            client.rows("refresh materialized view concurrently grouped; update a set n = n + 7")
            check(client)
    sql(restored, "drop database copied")


@case
def test_loads_and_ddl(site):
    server = site.start("a")
    sql(server, *schema())
    work(server, 1, 20)
    with Client(server) as client, Client(server) as old:
        client.rows("alter table b add converted int")
        old.rows("begin isolation level repeatable read; select 1")
        for statement in (
                "alter table a drop pad", "alter table b add extra int default 1",
                "alter table b add twice int generated always as (p * 2) virtual", "truncate c; insert into c values (1, 'x')",
                "alter table a rename n to k; update a set k = 50 where g = 1; alter table a rename k to n",
                "refresh materialized view total with no data; delete from a where g = 2;"
                " refresh materialized view total",
                "drop materialized view mirror; " + CREATE.format("mirror", VIEWS["mirror"])):
            client.rows(f"begin; {statement}; update a set n = n + 1; update b set p = p + 1")
            check(client)
            client.rows("commit")
        check(old)
        old.rows("commit; begin isolation level repeatable read; select 1")
        client.rows("begin; alter table b alter converted type text; update b set p = p + 1")
        check(client)
        client.rows("commit")
        expect(wire.error_of(old.run("table joined")) == "40001", "an older snapshot has read a converted table")
        old.rows("rollback")
        data = "".join(f"{key}\t{key % 2000 + 10}\t{key % 22}\n" for key in range(1000, 37000))
        client.send(wire.query("copy a (id, g, n) from stdin"), wire.message("d", data.encode()),
                    wire.message("c"))
        expect(wire.error_of(client.until_ready()) is None, "COPY failed")
        wait_for(lambda: client.value("select coalesce(sum(rows), 0) >= 2000 from dbaspot.tiers"
                                      " where table_name = 'grouped'") == "t", "a background fold")
        client.rows("vacuum")
        client.rows("delete from a where id % 50 = 0 or id > 36900")
        check(client)


@case
def test_errors_and_privileges(site):
    server = site.start("a")
    sql(server, TABLES, "create table parent (i int); create table child () inherits (parent)",
        "create function one(int) returns int immutable return 1",
        CREATE.format("m", "select g, sum(100 / n) from a group by g"))
    refused = [CREATE.format("r", query) for query in (
        "select distinct g from a", "select g from a order by g", "select g from a limit 1",
        "select now() from a", "select g from a group by rollup (g)", "select 1",
        "select g from a where g in (select g from b)", "select g from a union all select g from b",
        "select rank() over () from a", "table parent", "select one(g) from a",
        "select relname from pg_class", "select ctid t from a", "select g from a for update",
        "select g from a tablesample bernoulli (50) repeatable (1)",
        "select count(*) from a where a is not null", "select a from a",
        "select max(c) from (select count(*) c from a group by g) q")]
    refused += ["alter table a alter n type numeric"]
    refused += ["create table r (i int) with (incremental = on)", "create unique index on m (sum)",
                "alter materialized view m set (incremental = off)", "create index on m ((g + 1))"]
    with Client(server) as client:
        for statement, error in [*((statement, "0A000") for statement in refused),
                                 ("insert into a values (1, 1, 0), (2, 1, 5)", None), ("table m", "22012"),
                                 ("delete from a where n = 0", None), ("drop table a", "2BP01"),
                                 ("delete from m", "42809"), ("table m for share", "42809"),
                                 ("create role u; grant all on schema public to u; grant select on b to u", None),
                                 ("set role u; " + CREATE.format("w", "table b"), "42501"),
                                 ("grant trigger on b to u; set role u; " + CREATE.format("w", "table b"), None),
                                 ("table m", "42501"), ("refresh materialized view concurrently m", "42501"),
                                 ("reset role; grant select on m to u; revoke select on b from u", None),
                                 ("set role u", None), ("table w", "42501")]:
            answer = client.run(statement)
            expect(wire.error_of(answer) == error, f"{statement}: {answer}")
        expect(client.rows("table m") == [["1", "20"]], "the view did not recover from its error")
        client.rows("reset role; drop table a, b cascade")


@case
def test_serializable_readers_conflict(site):
    server = site.start("a")
    sql(server, *schema())
    with Client(server) as first, Client(server) as second:
        for key, client in enumerate((first, second)):
            client.rows(f"begin isolation level serializable; insert into a select {key}, g from total")
        first.rows("commit")
        expect(wire.error_of(second.run("commit")) == "40001", "write skew through a view")


@case
def test_own_writes_that_hide_other_versions(site):
    server = site.start("a")
    sql(server, *schema(), "insert into a values (1, 1, 30), (2, 1, 40)")
    with Client(server) as client:
        client.rows("begin isolation level repeatable read; table a")
        sql(server, "delete from a where id = 1")
        expect(wire.error_of(client.run("insert into a values (1, 2, 50)")) == "40001", "a row was hidden")
        client.rows("rollback; set dbaspot.concurrency = optimistic")
        client.rows("begin; update a set n = 60 where id = 2")
        sql(server, "update a set n = 70 where id = 2")
        check(client)
        expect(wire.error_of(client.run("commit")) == "40001", "both updates committed")
        check(client)


@case
def test_types_and_query_forms(site):
    queries = [f"select {key} k, count(*), min({value}), max({value}) from t group by 1" for key, value in (
        ("e", "e"), ("i / 10.0", "m"), ("j", "array[i]"), ("repeat(s, 900)", "d"), ("s::varchar(4)", "w"),
        ("date_trunc('month', d)", 's collate "en-x-icu"'), ("s::char(4)", "s::char(3)"), ("i > 5", "i::float4"))]
    queries += ["select sum(w), avg(w), sum(i::int2) a, sum(i::float4) b, sum(m) c, sum(w * w) d from t",
                "select e, count(distinct j), count(distinct e) d, approx_top_k(e, 2), first(j, i), last(e, d), bit_or(i::bit(8)),"
                " avg(array[i, 1]::vector), max(s collate \"en-x-icu\"), var_pop(w), sum(distinct m) from t group by 1",
                "select t.i, u.s, known from t full join t u on u.e = t.e and u.i = t.i + 1"
                " left join (values (40, true)) l (i, known) on l.i = t.i",
                "select from t", "select i, s, count(*) from t group by i",
                "with q as (select i + 1 k, s from t) select s, sum(k) from q natural join t group by s",
                "select count(*) from t, public.t u where t.i < u.w", "select count(*) from t where false",
                "select * from (select e, count(*) c from t group by e) q where c > 3",
                "select t.s, array[u.i]::positive[] from t join t u using (i) where array[t.i]::positive[] <> '{31}'"]
    with Client(site.start("a")) as client:
        client.rows("create extension vector; create type mood as enum ('b', 'a'); create domain positive as int check (value > 0);"
                    " create table t (i int primary key, e mood, j jsonb, s text, d timestamp, w numeric(30, 4), m money)")
        for number, query in enumerate(queries):
            client.rows(CREATE.format(f"v{number}", query))
        for statement in (
                "insert into t select i, 'a', to_jsonb(i % 3), chr(65 + i), date '2020-01-01' + i, i / 7.0, i"
                " from generate_series(1, 50) i", "alter type mood add value 'c' before 'a'",
                "update t set e = 'c', s = null where i % 4 = 0", "delete from t where i < 30", "delete from t"):
            client.rows(statement)
            for number, query in enumerate(queries):
                for _ in range(2):
                    expect(sorted(map(str, client.rows(f"table v{number}"))) == sorted(map(str, client.rows(query))),
                           f"{query} after {statement}")
                    client.rows(f"refresh materialized view concurrently v{number}")


def test_a_domain_is_checked_on_the_rows_that_the_view_has_now(program):
    """Within a transaction no fold can bring its stored rows up to date."""
    with wire.Server(program) as server, Client(server) as client:
        client.rows("create role keeper; create domain word as text; alter domain word owner to keeper;"
                    "create table t (id int primary key, w word, s text); insert into t values (1, 'a', 'b'), (2, 'c', 'c');"
                    + CREATE.format("v", "select id, w, s::word from t"))
        for change, value, error, rows in (("delete from t where id = 1", "a", None, 1), ("delete from t where id = 1", "b", None, 1),
                                           ("truncate t", "a", None, 0), ("insert into t values (3, 'c', 'd')", "d", "23514", None)):
            client.rows(f"begin; {change}; set local role keeper")
            found = wire.error_of(client.run(f"alter domain word add check (value <> '{value}'); reset role"))
            expect(found == error, f"{change}, {value}: {found}")
            if not error:
                client.rows("insert into t values (4, 'e', 'e')")
                expect(client.value("select count(*) from v") == str(rows + 1), f"the rows after {change}")
            client.rows("rollback")


def test_a_filter_on_groups_skips_the_changes_to_others(program):
    """The row of group 9 cannot be computed. So no fold succeeds, and a reader that applies its change fails."""
    query = "select count(*) c, tag, g, 1000 / sum(n) q, min(n) lo from t {} group by g, tag having count(*) < 9"
    choices = random.Random(SEED)
    with wire.Server(program) as server, Client(server) as client:
        client.rows("create table t (id int primary key, g int, tag text, n int)")
        client.rows("insert into t select i, nullif(i % 7, 6), 't' || i % 2, i from generate_series(1, 60) i")
        client.rows(CREATE.format("v", query.format("")))
        client.rows("insert into t values (0, 9, 'bad', 0)")
        client.rows("prepare one (int) as select * from v where g = $1 order by tag")
        for i in range(61, 161):
            g, other = choices.randrange(6), choices.randrange(1, i)
            client.rows(choices.choice([f"insert into t values ({i}, {g}, 't1', {i})", f"delete from t where id = {other}",
                                        f"update t set g = {g}, tag = 't0' where id = {other}"]))
            for where in f"g = {g}", f"g in (1, {g}) and c > 3", f"g < {g} or g is null", "tag = 't0' and lo > 4":
                expected = client.rows(f"select * from ({query.format('where id > 0')}) v where {where} order by g, tag")
                expect(client.rows(f"select * from v where {where} order by g, tag") == expected, where)
            expect(client.rows(f"execute one ({g})") == client.rows(query.format(f"where g = {g}") + " order by tag"), "a parameter")
        for rest in "where c = 1", "where g = 1 or c = 1", "where g = 1 and 1 / c = 1", "where g = 1 and c > (select min(c) from v)":
            expect(wire.error_of(client.run(f"select * from v {rest}")) == "22012", f"{rest} has left out a change")


def test_short_reads_after_few_and_many_changes(program):
    """They start on the event loop, and move to the pool if the changes are many or need a long plan."""
    choices = random.Random(SEED)
    with wire.Server(program) as server, Client(server) as client:
        for statement in schema():
            client.rows(statement)
        for i in range(80):
            client.run(change(choices) if i % 20 else f"insert into a select i, i % 5, i from generate_series({i + 1}000, {i + 2}500) i")
            for name, query in VIEWS.items():
                rest = f"v where g = {i % 5}"
                found = client.rows(f"select * from {name} {rest}")
                expect(sorted(map(str, found)) == sorted(map(str, client.rows(f"select * from ({query}) {rest}"))), f"{name} differs")


def test_a_transaction_that_alternates_writes_and_reads(program):
    """Each read extends the overlay of the one before, unless a rollback or a cursor is in the way."""
    writes = ["insert into a values ({i}, {g}, {n}, {n}.5, {n}, 's{n}')", "insert into b values ({i}, {g}, {n}, '1 day')",
              "insert into c values ({g}, 't{g}')", "update a set n = {n}, g = {g} where id % 5 = {g}",
              "update b set p = {n} where g = {g}", "delete from a where id % 11 = {g}", "delete from c where g = {g} + 3",
              "release s; savepoint s", "rollback to s", "declare c{i} cursor for table grouped; fetch 1 from c{i}"]
    choices = random.Random(SEED)
    with wire.Server(program) as server, Client(server) as client:
        for first, start in (0, []), (60, ["refresh materialized view concurrently grouped"]):
            client.rows("begin")
            for statement in [*(schema() if first == 0 else []), *start, "savepoint s"]:
                client.rows(statement)
            for i in range(first, first + 60):
                client.rows(choices.choice(writes[:3] + writes).format(i=i, g=choices.randrange(6), n=choices.randrange(60)))
                check(client)
            client.rows("commit")
            check(client)


def test_failover(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        for statement in schema():
            leader.rows(statement)
        work(leader, 1, 20)
        with leader.connect() as client:
            client.rows("create table sharded (id int primary key) with (shards = 2)")
            client.rows(CREATE.format("r", "table sharded") + "; insert into sharded values (7)")
            expect(client.rows("table r") == [["7"]], "the view of a sharded table lacks its row")
        leader.kill()
        rest = [node for node in cluster.nodes if node is not leader]
        work(cluster.leader(rest), 2, 20)
        for node in rest:
            for name in VIEWS:
                expect(node.local(comparison(name)) == [], f"{name} differs on {node}")


@case
def test_text_search_changes_recompute_views(site):
    queries = {"named": "SELECT id, to_tsvector('mine', body) FROM texts", "by_row": "SELECT id, to_tsvector(config, body) FROM chosen",
               "matching": "SELECT count(*) FROM texts WHERE to_tsvector('mine', body) @@ 'the'::tsquery", "indirect": "TABLE parsed"}
    with Client(site.start("a")) as c:
        c.rows("""CREATE TEXT SEARCH CONFIGURATION mine (COPY = english); CREATE TEXT SEARCH DICTIONARY words (TEMPLATE = simple);
            CREATE TABLE texts (id int PRIMARY KEY, body text); INSERT INTO texts VALUES (1, 'the foxes');
            CREATE TABLE chosen AS SELECT *, 'mine'::regconfig AS config FROM texts;
            CREATE VIEW parsed AS SELECT to_tsvector('mine', body) FROM texts""")
        for name, query in queries.items():
            c.rows(f"CREATE MATERIALIZED VIEW {name} WITH (incremental = on) AS {query}")
        for change in ("ALTER TEXT SEARCH CONFIGURATION mine ALTER MAPPING FOR asciiword WITH words",
                       "ALTER TEXT SEARCH DICTIONARY words (STOPWORDS = english)"):
            before = {name: c.rows(query) for name, query in queries.items()}
            c.rows(change)
            for name, query in queries.items():
                expect(c.rows(f"TABLE {name}") == c.rows(query) != before[name], f"{name} after {change}")


if __name__ == "__main__":
    wire.main()
