#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Incremental views over partitions, outer joins and other views: their rows, and how little their maintenance reads.

    tests/spot/rollups_test.py DBASPOT [TEST...]      DBASPOT_SEED replays a run; SOAK=1 runs longer
"""

import random
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "backup"))

from fixture import ROUNDS, SEED, STEADY, Client, Cluster, case, expect, kill, sql, url, wait_for, wire
from shapes import History, bounds, difference

CREATE = "create materialized view {} with (incremental = on) as {}"
DAY = "date_trunc('day', at, 'UTC')"


def history(client, number, rollups_count, transactions_count):
    client.rows(f"create schema case_{number}; set search_path = case_{number}")
    result = History(client, random.Random(SEED * 1000 + number))
    result.create(rollups_count)
    for _ in range(transactions_count):
        result.transaction()
    return result


def check(client, views):
    for name, query in views.items():
        rows = client.rows(difference(name, query))
        expect(rows == [], f"{name} differs from its query: {rows[:4]}")


def create(client, views):
    for name, query in views.items():
        client.rows(CREATE.format(name, query))


def fold(client, views):
    for name in views:
        client.rows(f"refresh materialized view concurrently {name}")


def expect_errors(client, *pairs):
    for statement, error in pairs:
        answer = client.run(statement)
        expect(wire.error_of(answer) == error, f"{statement}: {answer}")


def test_random_shapes(program):
    with wire.Server(program, "--autovacuum=off") as server, Client(server) as client:
        for number in range(8 * ROUNDS):
            history(client, number, 6, 15)
            client.rows(f"drop schema case_{number} cascade")


def test_random_shapes_on_shards(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader = cluster.leader()
        follower = next(node for node in cluster.nodes if node is not leader)
        for number in range(ROUNDS):
            with follower.connect(options="-c dbaspot.shard_new_tables=on") as client:
                history(client, 500 + number, 4, 12)
                expect(client.value("select count(*) > 1 from dbaspot.shards where table_name = 'hashed_1'") == "t", "no shards")
                client.rows(f"drop schema case_{500 + number} cascade")


@case
def test_crash_dump_and_template(site):
    server = site.start("a")
    with Client(server) as client:
        made = history(client, 600, 8, 10)
        client.rows("create table pair (id int primary key, s text); insert into pair values (1, 'a');"
                    "create view by_key as select id, s, count(*) from pair group by id")  # dumped as a stand-in at first
        made.create_incremental("over_key", "table by_key")
        made.write()
    kill(server)
    server = site.start("a")
    sql(server, "create database dumped")
    dump = subprocess.run(["pg_dump", url(server)], capture_output=True, check=True).stdout
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", url(server).removesuffix("postgres") + "dumped"],
                   input=dump, stdout=subprocess.DEVNULL, check=True)
    sql(server, "create database copied template dumped")
    months = made.months
    for database in ("postgres", "dumped", "copied"):
        with Client(server, database=database) as made.client:
            made.months = dict(months)
            made.run("set search_path = case_600; update pair set s = 'b'")
            made.check()
            for _ in range(5):
                made.transaction()


# --- how much is read


def load_events(client):
    """Three months with 100 rows a day; 1,000 persons, of whom the last 100 have no events."""
    client.rows("create table event (id int, at timestamptz, who int, n int, note text) partition by range (at);"
                "create index on event (at); create index on event (who);"
                "create table person (who int primary key, team int); insert into person select i, i % 2 from generate_series(0, 999) i")
    for month in 1, 2, 3:
        client.rows(f"create table event_{month} partition of event {bounds(month)}")
    client.rows("insert into event select i, timestamptz '2024-01-01 00:00Z' + i * interval '864 s', i % 900, i % 97"
                " from generate_series(0, 9099) i; analyze")


def events_read(client, views, change):
    """The rows of `event` that reading the views reads after a change, and that folding it reads."""
    count = "select sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) from pg_stat_xact_user_tables where relname like 'event%'"
    fold(client, views)
    client.rows(f"begin; {change}")
    counts = [int(client.value(count))]
    for statement in "table {}", "refresh materialized view concurrently {}":
        for name in views:
            client.rows(statement.format(name))
        counts.append(int(client.value(count)))
    check(client, views)
    client.rows("commit")
    return max(counts[1] - counts[0], counts[2] - counts[1])


def test_appends_read_no_history(program):
    merged = ("count(distinct who) a, stddev(n) b, bool_or(n > 50) c, count_if(n > 9) d, approx_count_distinct(id) e,"
              " approx_quantile(n, 0.5) f, approx_top_k(who, 3) g, last(n, id) h, bit_or(n) i")
    views = {"daily": f"select {DAY} d0, {merged} from event group by 1",
             "local": f"select time_bucket('1 month', at, 'Europe/Berlin'), {merged} from shown group by 1",
             "teams": f"select team, {merged} from event left join person using (who) group by 1",
             "people": "select person.who, team, count(id) from person left join event using (who) group by 1, 2",
             "monthly": "select date_trunc('month', d0, 'UTC'), sum(d), max(a) from daily group by 1"}
    append = "insert into event values ({}, '2024-03-31 23:59Z', {}, 5)".format
    with wire.Server(program, "--autovacuum=off") as server, Client(server) as client:
        load_events(client)
        client.rows("create view shown as select * from event where n <> 13")
        create(client, views)
        for change in (append(10000, 3), append(10001, 999), append(10002, 7777),
                       "update event set note = 'unread' where id = 5",
                       f"create table event_4 partition of event {bounds(4)}; insert into event values (10003, '2024-04-02', 1, 1)"):
            read = events_read(client, views, change)
            expect(read == 0, f"{read} rows were read after {change}")
        client.rows("create table loaded (like event); insert into loaded select 20000 + i, '2024-05-05', i % 9, i from generate_series(1, 50) i")
        read = events_read(client, views, f"alter table event attach partition loaded {bounds(5)}; update loaded set n = n + 1")
        expect(read == 0, f"{read} rows of other partitions were read after ATTACH")
        read = events_read(client, views, f"insert into person values (1000, 1); {append(10004, 1000)}")
        expect(read < 20, f"{read} rows were read for a new person")


def test_removals_read_at_most_their_groups(program):
    subtracted = {"exact": f"select {DAY}, count(distinct n), stddev(n), bool_and(n > 0), count_if(n > 9) from event group by 1",
                  "people": "select person.who, count(id) from person left join event using (who) group by 1"}
    sketched = {"sketched": f"select {DAY}, sum(id), approx_count_distinct(n) from event group by 1"}
    recomputed = {"medians": f"select {DAY}, median(n) from event group by 1"}
    with wire.Server(program, "--autovacuum=off") as server, Client(server) as client:
        load_events(client)
        create(client, subtracted | sketched | recomputed)
        for views, change, least, most in (
                (subtracted, "delete from event where id % 100 = 7 or who = 4", 0, 0),
                (subtracted, "update event set at = at + interval '40 days' where id < 50", 0, 0),
                (sketched, "update event set id = -id where id = 4001", 0, 0),
                (sketched, "delete from event where id = 5000", 80, 110),
                (sketched, "delete from event where id in (250, 9002)", 160, 220),
                (recomputed, "insert into event values (0, '2024-03-10 12:00Z', 1, 1)", 80, 110)):
            read = events_read(client, views, change)
            expect(least <= read <= most, f"{read} rows were read after {change}")


def test_more_distinct_values_than_memory_tables_hold(program):
    views = {"v": "select count(distinct i) c, approx_count_distinct(i) a from t"}
    with wire.Server(program) as server, Client(server) as client:
        client.rows("create table t (i int)")
        create(client, views)
        client.rows("begin; insert into t select i % 170000 from generate_series(1, 200000) i; delete from t where i < 9")
        for _ in range(2):
            check(client, views)
            fold(client, views)
            client.rows("delete from t where i between 100 and 110")
        client.rows("commit")


# --- DDL and access


def test_partitions_under_older_snapshots(program):
    views = {"v": "select who, count(*), count(distinct n) d from event group by 1",
             "none": "select count(*) from only event"}
    with wire.Server(program) as server, Client(server) as client, Client(server) as old, Client(server) as detacher:
        load_events(client)
        create(client, views)
        for change in (f"create table event_4 partition of event {bounds(4)}; insert into event values (1, '2024-04-09', 1, 1)",
                       "insert into event values (2, '2024-04-09', 1, 1)", "drop table event_4", "alter table event detach partition event_2",
                       f"delete from event_2 where who = 1; alter table event attach partition event_2 {bounds(2)}",
                       "alter table event detach partition event_2; delete from event_2 where who = 2;"
                       f" alter table event attach partition event_2 {bounds(2)}", "truncate event_3", "vacuum full event_1"):
            old.rows("begin isolation level repeatable read; select 1")
            client.rows(change)
            check(client, views)
            fold(client, views)
            check(old, views)
            old.rows("commit")
        old.rows("begin isolation level repeatable read; table v")
        detacher.send(wire.query("alter table event detach partition event_1 concurrently"))
        wait_for(lambda: client.value("select bool_or(inhdetachpending) from pg_inherits") == "t", "the pending DETACH")
        check(client, views)
        old.rows("delete from event_1 where who = 3")
        check(old, views)
        old.rows("commit")
        expect(wire.error_of(detacher.until_ready()) is None, "DETACH has failed")
        client.rows("delete from event_1 where who = 4")
        check(client, views)
        client.rows("create table child () inherits (event_1)")  # refused while a view reads it


def test_what_is_refused(program):
    with wire.Server(program) as server, Client(server) as client:
        client.rows("create table t (k int, at timestamptz); create table u (k int); insert into t values (1); create view v as select k from t;"
                    "create view sums as select k, count(*) from t group by k; create view timed as select k, now() from t;"
                    "create table parts (k int) partition by list (k); create table part partition of parts default;"
                    "create aggregate total (int) (sfunc = int4pl, stype = int); create materialized view empty as table t with no data")
        create(client, {"level_1": "table v"} | {f"level_{n + 1}": f"table level_{n}" for n in range(1, 8)})
        for query, reason in (("select string_agg(k::text, ',') from t", "string_agg without ORDER BY"),
                              ("select any_value(k) from t", "any_value"), ("select total(k) from t", "user-defined aggregates"),
                              ("select json_agg(at order by at) from t", "not immutable"), ("select histogram(at) from t", "not immutable"),
                              ("select date_trunc('day', at) from t", "not immutable"), ("select k from timed", "not immutable"),
                              ("select max(count) from sums", "aggregation below"), ("table level_8", "8 levels"),
                              ("select xmin::text x from t", "system columns"), ("select tableoid o from parts", "system columns"), ("values (1)", "without a table")):
            answer = client.run(CREATE.format("refused", query))
            expect(wire.error_of(answer) == "0A000" and reason in str(answer), f"{query}: {answer}")
        expect_errors(client, (CREATE.format("refused", "table empty"), "55000"),
                      ("create or replace view v as select distinct k from t", "0A000"),
                      ("create or replace view v as table level_2", "0A000"), ("drop view v", "2BP01"),
                      ("create table child () inherits (t)", "0A000"))
        expect(client.rows("table level_8") == [["1"]], "a refused change has had an effect")
        client.rows("create or replace view v as table u; insert into u values (2); insert into t values (3)")
        expect(client.rows("table level_8") == [["2"]], "the view reads its former table")
        expect_errors(client, ("create table child () inherits (t)", None), ("refresh materialized view level_3 with no data", None),
                      ("table level_8", "55000"), ("drop view v cascade; create table other () inherits (u)", None))


def test_privileges_and_policies(program):
    """`keeper` owns the table, `lender` the views, and `analyst` the incremental views, which `reader` reads."""
    def as_role(role, statement):
        return f"set local role {role}; {statement}"

    with wire.Server(program) as server, Client(server) as client:
        client.rows("create role keeper; create role lender; create role analyst; create role reader; grant all on schema public to public")
        client.rows(as_role("keeper", "create table t (k int, s text) partition by list (k); create table t_1 partition of t default;"
                            " create table other (k int, s text); insert into t values (1, '7'), (2, 'secret');"
                            " grant select on t, other to lender; create policy only_one on t using (k = 1)"))
        client.rows(as_role("lender", "create view lent with (security_barrier) as select * from t where k::text like '1%';"
                            " create view invoked with (security_invoker) as table t; grant select on lent, invoked to analyst"))
        over_lent = as_role("analyst", CREATE.format("m", "select count(*) from lent where s::int > 0") + "; grant select on m to reader")
        over_invoked = as_role("analyst", CREATE.format("i", "select count(*) from invoked") + "; grant select on i to reader")
        read_m, read_i = as_role("reader", "table m"), as_role("reader", "table i")
        expect_errors(
            client, (over_lent, "42501"), ("grant trigger on lent, invoked to analyst", None), (over_lent, "42501"),
            ("grant trigger on t to analyst", None), (over_lent, None), (over_invoked, "42501"),
            ("grant select on t to analyst", None), (over_invoked, None), ("insert into t values (3, 'secret'), (1, '8')", None),
            (read_m, None), (read_i, None),
            ("revoke select on t from analyst", None), (read_m, None), (read_i, "42501"), ("grant select on t to analyst", None),
            ("revoke select on t from lender", None), (read_m, "42501"), (read_i, None), ("grant select on t to lender", None),
            ("alter table t enable row level security", None), (read_m, "42501"), (read_i, "42501"),
            ("alter role analyst bypassrls", None), (read_m, "42501"), ("refresh materialized view concurrently m", "42501"), (read_i, None),
            ("alter role lender bypassrls; alter role analyst nobypassrls", None), (read_m, None), (read_i, "42501"),
            (as_role("lender", "create or replace view lent as table other"), "42501"))
        expect(client.rows("table m") == [["2"]], "the view lacks a row")
        # Whoever replaces a view learns nothing from the rows of the views above it.
        expect_errors(client, (as_role("lender", "create or replace view lent as table t"), None), (read_m, "22P02"))


def test_variances_survive_removals(program):
    views = {"v": "select var_samp(f) f, stddev_pop(x) x, variance(x::numeric(5, -2)) r from t"}
    with wire.Server(program) as server, Client(server) as client:
        client.rows("create table t (id int, f float8, x numeric)")
        create(client, views)
        client.rows("insert into t select i, 1e15 + i * 2, i * 150 from generate_series(1, 3) i")
        for value, number in ("1e100", "0.0000001"), ("'nan'", "0.5"), ("'-inf'", "-1.5"):
            client.rows(f"insert into t values (0, {value}, {number})")
            fold(client, views)
            client.rows("delete from t where id = 0")
            expect(client.value("select f from v") == "4", f"{value} has left an error behind")
            expect(client.rows("select x, r from v") == client.rows(f"select x, r from ({views['v']}) q"), f"the digits after {number}")


if __name__ == "__main__":
    wire.main()
