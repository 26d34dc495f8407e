#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Retention policies, legal holds, and erasure, which is checked by searching the files for planted values."""

import random
import subprocess

from audited import (SEED, STEADY, AuditedCluster, Client, case, code, entries, expect, having, holding, kill, same, sql, start,
                     url, value, wait_for, wire)

FAST = ("--retention-interval", "50ms")
POLICY = "with (expire_column = at, expire_after = '30 days')"
HOLD = "create trigger {} before update or delete on {} for each row {} execute function dbaspot_legal_hold('why')"
CHANCE = random.Random(SEED)


def becomes(server, text, wanted):
    wait_for(lambda: sql(server, text) == wanted, f"{wanted} from {text}")


def planted():
    """Random, so that compression leaves it as it is."""
    return "".join(chr(CHANCE.randrange(0x4E00, 0x9000)) for _ in range(12))


def traces(directory, word):
    """The middle of the word: keys lose their prefix in RocksDB's blocks."""
    return holding(directory, word[4:8].encode())


def erase(server, *before):
    with Client(server) as client:
        for text in before:
            client.rows(text)
        client.send(wire.query("vacuum (erase)"))
        messages = client.until_ready()
        same(wire.error_of(messages), None)
        return [message.fields()["M"] for message in messages if message.kind == "N"]


@case
def test_policies_are_checked(site):
    with Client(site.start("a")) as client:
        client.rows("create table t (id int, at date, other date); create role ann")
        for text, state in (
                ("alter table t set (expire_after = '1 day')", "22023"),
                ("alter table t set (expire_column = id, expire_after = '1 day')", "42804"),
                ("alter table t set (expire_column = nope, expire_after = '1 day')", "42703"),
                ("alter table t set (expire_column = at, expire_after = 'soon')", "22007"),
                ("alter table t set (expire_column = at, expire_after = '-1 day')", "22023"),
                ("alter table t set (expire_awaits = 1.5)", "22023"),
                (f"create temp table u (at date) {POLICY}", "42809"),
                ("alter table t set (expire_column = at, expire_after = 'P1Y2D')", None),
                ("alter table t drop at", "2BP01"), ("alter table t rename at to \"When\"", None),
                ("vacuum (erase) t", "42601"), ("set role ann; table dbaspot.erasure", "42501")):
            same((text, code(client, text)), (text, state))
        client.rows("set role ann")
        same(code(client, "vacuum (erase)"), "42501")
        client.rows("reset role")
        same(client.rows("select expire_column, expire_after from dbaspot.retention_policies"), [["When", "1 year 2 days"]])
        same(client.rows("select unnest(reloptions) from pg_class where relname = 't'"),
             [['expire_column="When"'], ["expire_after=1 year 2 days"]])
        client.rows("alter table t reset (expire_column, expire_after)")
        same(client.rows("table dbaspot.retention_policies"), [])


@case
def test_rows_expire_unless_held(site):
    server = start(site, "a", *FAST)
    sql(server, "create role ann", "create schema s authorization ann", "set role ann",
        f"create table s.t (id int, at timestamptz) {POLICY}", "create table s.seen (who text, tried text)",
        "alter table s.t enable row level security, force row level security",
        "create policy only_insert on s.t for insert with check (true)",
        "create function s.note() returns trigger language plpgsql as $$ begin reset role; return null; exception when "
        "others then insert into s.seen values (current_user, sqlstate); return null; end $$",
        "create trigger note after delete on s.t execute function s.note()",
        HOLD.format("sevens", "s.t", "when (old.id % 1000 = 7)"),
        "insert into s.t select g, case when g <= 12000 then now() - interval '31 days' when g <= 12005 then "
        "now() - interval '29 days' end from generate_series(1, 12010) g")
    becomes(server, "select rows_expired, holds, last_error from dbaspot.retention_policies", [["11988", "1", None]])
    same(sql(server, "select count(*), count(*) filter (where id % 1000 = 7 or id > 12000) from s.t"), [["22", "22"]])
    same(sql(server, "select distinct * from s.seen"), [["ann", "42501"]])
    sql(server, "begin", "drop trigger sevens on s.t", HOLD.format("everything", "s.t", ""), "commit")
    same(sql(server, "select table_name, hold_name, whole_table from dbaspot.legal_holds"), [["t", "everything", "t"]])
    now = value(server, "select now() + interval '0.1 s'")
    becomes(server, f"select last_run > '{now}', last_error from dbaspot.retention_policies", [["t", None]])
    same(value(server, "select count(*) from s.t"), "22")
    sql(server, "drop trigger everything on s.t")
    becomes(server, "select count(*) from s.t", [["10"]])
    server.stop()
    batches = [s["rows"] for e in having(entries(site), "DELETE FROM ONLY s.t") for s in e["statements"] if s.get("rows")]
    same(batches, [5000, 5000, 1988, 12])


@case
def test_partitions_and_failures(site):
    server = site.start("a", *FAST)
    sql(server, f"create table p (id int, at date) partition by list (id) {POLICY}",
        "create table p1 partition of p for values in (1, 2)",
        "create table p3 partition of p for values in (3) with (expire_column = at, expire_after = '10 years')",
        HOLD.format("two", "p", "when (old.id = 2)"), "insert into p select g, current_date - 99 from generate_series(1, 3) g",
        f"create table parent (id int primary key, at timestamp) {POLICY}", "create table child (id int references parent)",
        "begin; insert into parent values (1, '2001-01-01'); insert into child values (1); commit")
    becomes(server, "select id from p order by id", [["2"], ["3"]])
    becomes(server, "select last_error ~ 'foreign key' from dbaspot.retention_policies where table_name = 'parent'", [["t"]])
    becomes(server, "select failures > 0, last_error ~ ('OID ' || oid || ';') from dbaspot.jobs, pg_database "
                    "where name = 'expiry' and datname = current_database()", [["t", "t"]])
    sql(server, "delete from child")
    becomes(server, "table parent", [])


@case
def test_kept_rows_do_not_stop_expiry(site):
    server = site.start("a", *FAST)
    sql(server, "create role ann", "grant create on schema public to ann", "set role ann", "begin",
        f"create table t (id int primary key, at date) {POLICY}", "create table strict (t int references t)",
        "alter table strict enable row level security, force row level security",
        "create policy only_insert on strict for insert with check (true)",
        "create table child (id int primary key, t int references t on delete cascade)",
        "create table grandchild (child int references child on delete cascade, n int)",
        "create table nulled (t int references t on delete set null)", HOLD.format("h", "nulled", ""),
        HOLD.format("h", "child", "when (old.id = 20)"), HOLD.format("h", "grandchild", "when (old.n = 1)"),
        "insert into t select g, '2001-01-01' from generate_series(1, 6000) g", "insert into strict values (1), (null)",
        "insert into child values (20, 2), (30, 3), (50, 5)", "insert into grandchild values (30, 1), (50, null)",
        "insert into nulled values (4)", "commit")
    becomes(server, "select rows_expired, last_error is not null from dbaspot.retention_policies", [["5996", "t"]])
    same(sql(server, "select id from t union all select id from child order by 1"), [[n] for n in ("1", "2", "3", "4", "20", "30")])


@case
def test_skipped_rows_do_not_stop_expiry(site):
    """The trigger keeps more than a batch, and a foreign key keeps a row behind those."""
    server = site.start("a", *FAST)
    sql(server, "begin", f"create table t (id int primary key, at date) {POLICY}", "create table child (t int references t)",
        "create function skip() returns trigger language plpgsql as $$ begin return null; end $$",
        "create trigger skip before delete on t for each row when (old.id <= 5100) execute function skip()",
        "insert into t select g, '2001-01-01' from generate_series(1, 5200) g", "insert into child values (5150)", "commit")
    becomes(server, "select count(*), max(id) from t", [["5101", "5150"]])
    sql(server, "delete from child")
    becomes(server, "select rows_expired, last_error from dbaspot.retention_policies",
            [["100", "a trigger has kept 5100 expired rows"]])
    sql(server, "drop trigger skip on t")
    becomes(server, "select rows_expired, last_error from dbaspot.retention_policies", [["5200", None]])


@case
def test_failing_rows_do_not_stop_expiry(site):
    """More rows fail in `raised` than one round tries. Its other rows are behind those."""
    server = site.start("a", *FAST)
    causes = {"raised": "id <= 105 or id = 900", "deferred": "id = 7", "held": "id = 7", "foreign_owner": "id = 7"}
    sql(server, "create role ann", "begin", *(f"create table {name} (id int primary key, at date) {POLICY}" for name in causes),
        "create function no() returns trigger language plpgsql as $$ begin raise 'not this one'; end $$",
        "create trigger no before delete on raised for each row when (old.id <= 105 or old.id = 900) execute function no()",
        "create constraint trigger no after delete on deferred initially deferred for each row when (old.id = 7) execute function no()",
        HOLD.format("h", "held", "when (1 / (old.id - 7) > 5)"),
        "create table child (id int references foreign_owner)", "alter table child owner to ann",
        *(f"insert into {name} select g, date '2001-01-01' + g from generate_series(1, 1000) g" for name in causes),
        "insert into child values (7)", "commit")
    for name, stays in causes.items():
        becomes(server, f"select count(*), bool_and({stays}) from {name}", [["106" if name == "raised" else "1", "t"]])
    becomes(server, "select rows_expired, substring(last_error from 'not this one|zero|foreign key') "
                    "from dbaspot.retention_policies order by table_name",
            [["999", "not this one"], ["999", "foreign key"], ["999", "zero"], ["894", "not this one"]])
    sql(server, "drop trigger no on raised")
    becomes(server, "select rows_expired, last_error from dbaspot.retention_policies where table_name = 'raised'", [["1000", None]])


@case
def test_a_locked_row_does_not_stop_expiry(site):
    server = site.start("a", *FAST)
    sql(server, f"create table t (id int primary key, at date) {POLICY}", "insert into t values (1, 'infinity')")
    with Client(server) as holder:
        holder.rows("begin; select from t for key share")
        sql(server, "begin", "update t set at = '2001-01-01'", "insert into t values (2, '2002-01-01')", "commit")
        becomes(server, "select id from t", [["1"]])
    becomes(server, "table t", [])


@case
def test_a_rule_that_stops_expiry_is_reported(site):
    server = site.start("a", *FAST)
    sql(server, "begin", f"create table t (id int, at date) {POLICY}", "create rule keep as on delete to t do instead nothing",
        "insert into t values (1, '2001-01-01')", "commit")
    becomes(server, "select last_error ~ 'rule \"keep\"' from dbaspot.retention_policies", [["t"]])
    sql(server, "drop rule keep on t")
    becomes(server, "select rows_expired, last_error from dbaspot.retention_policies", [["1", None]])


@case
def test_triggers_of_expiry_run_as_the_owner(site):
    server = site.start("a", *FAST)
    sql(server, "create role keeper", "grant create on schema public to keeper", "set role keeper", "begin",
        f"create table t (id int primary key, at date) {POLICY}", "create table seen (who text)",
        """create function note() returns trigger language plpgsql as $$ begin
               insert into public.seen values (concat_ws(' ', session_user, current_user,
                   current_setting('session_authorization'), current_setting('is_superuser')));
               return old; end $$""",
        "create trigger note before delete on t for each row execute function note()",
        "insert into t values (1, '2001-01-01')", "commit")
    becomes(server, "table seen", [["keeper keeper keeper off"]])


@case
def test_quoted_columns_in_options(site):
    server = site.start("a")
    sql(server, """create table t (at date, "At" date) with (expire_column = "At", expire_after = '1 day', bloom = "At")""",
        """create table u (at date, "At" date) with (expire_column = At, expire_after = '1 day', bloom = 'At')""")
    same(sql(server, "select reloptions[1], reloptions[3] from pg_class where relname in ('t', 'u') order by relname"),
         [['expire_column="At"', 'bloom="At"'], ["expire_column=at", "bloom=at"]])


@case
def test_nothing_expires_during_a_restore(site):
    """pg_restore creates holds, other triggers and foreign keys after it has loaded the rows."""
    server, dump = site.start("a"), site.root / "dump"
    sql(server, f"create table held (id int, at date) {POLICY}", HOLD.format("h", "held", "when (old.id = 1)"),
        f"create table p (id int, at date) partition by list (id) {POLICY}", "create table p1 partition of p default",
        HOLD.format("h", "p", "when (old.id = 1)"), f"create table parent (id int primary key, at date) {POLICY}",
        "create table child (id int references parent on delete cascade)", f"create table plain (id int, at date) {POLICY}",
        *(f"insert into {name} values (1, '2001-01-01'), (2, '2001-01-01')" for name in ("held", "p", "parent", "plain")),
        "insert into child values (1)")
    subprocess.run(["pg_dump", "-Fc", "-f", dump, url(server)], check=True)
    copy = site.start("b", *FAST)
    counts = "select " + ", ".join(f"(select count(*) from {name})" for name in ("held", "p", "parent", "child", "plain"))
    subprocess.run(["pg_restore", "--section=pre-data", "--section=data", "-d", url(copy), dump], check=True)
    now = value(copy, "select now() + interval '0.1 s'")
    becomes(copy, f"select table_name from dbaspot.retention_policies where last_run > '{now}' and last_error ~ '0 of 1' "
            "order by 1", [["held"], ["p1"], ["parent"]])
    becomes(copy, counts, [["2", "2", "2", "1", "0"]])
    subprocess.run(["pg_restore", "--section=post-data", "-d", url(copy), dump], check=True)
    becomes(copy, counts, [["1", "1", "0", "0", "0"]])
    options = "select relname, reloptions from pg_class where reloptions is not null order by 1"
    same(sql(copy, options), sql(server, options))
    sql(copy, "drop trigger h on held", "drop trigger h on p")
    becomes(copy, counts, [["0"] * 5])


@case
def test_what_a_hold_blocks(site):
    server = site.start("a")
    sql(server, "create role ann login createdb", "create schema s authorization ann")
    with Client(server, user="ann") as owner, Client(server) as superuser:
        owner.rows("create table s.parent (id int primary key); insert into s.parent values (1), (2);"
                   "create table s.t (id int primary key references s.parent on delete cascade, n int, m int);"
                   "create table s.p (id int) partition by list (id); create table s.p1 partition of s.p default;"
                   "insert into s.t values (1, 1), (2, 2); insert into s.p values (1);" +
                   HOLD.format("h", "s.t", "when (old.id = 1)") + ";" + HOLD.format("h", "s.p", ""))
        for client in (owner, superuser):
            for text in ("delete from s.t", "update s.t set n = 0", "delete from s.parent", "truncate s.t", "drop table s.t",
                         "truncate s.parent cascade", "drop schema s cascade", "alter table s.t drop n",
                         "alter table s.t drop m, add k int", "alter table s.t alter n type int using 0",
                         "alter table s.t alter n type text", "alter table s.t disable trigger h",
                         "insert into s.t values (1) on conflict (id) do update set n = 0",
                         "merge into s.t using s.parent p on p.id = t.id when matched then delete",
                         HOLD.format("h", "s.t", "when (false)").replace("create", "create or replace"),
                         "delete from s.p1", "truncate s.p1", "drop table s.p1", "alter table s.p detach partition s.p1"):
                same((text, code(client, text)), (text, "55000"))
        same(code(superuser, "set session_replication_role = replica; delete from s.t"), "55000")
        same(code(owner, "drop trigger h on s.t"), "42501")
        same(code(owner, HOLD.format("x", "s.t", "").replace("before", "after")), "42P17")
        owner.rows("delete from s.t where id = 2; alter table s.t add k int; alter table s.t rename id to key; analyze s.t")
        same(owner.rows("select key, n from s.t"), [["1", "1"]])
        owner.rows("create database held")
        with Client(server, user="ann", database="held") as other:
            other.rows("create table t (id int);" + HOLD.format("h", "t", ""))
        same(code(owner, "drop database held"), "55000")
        superuser.rows("drop trigger h on s.t; drop trigger h on s.p")
        owner.rows("drop schema s cascade")


@case
def test_a_hold_covers_children(site):
    server = site.start("a", *FAST)
    with Client(server) as client:
        client.rows("""create type mood as enum ('calm'); create table mail (customer int, body text, at date);
            create table early (mood mood, at date, body text, customer int); alter table early inherit mail;
            create function chosen(mail) returns bool language sql as 'select $1.customer = 8';""" +
                    HOLD.format("h", "mail", "when (old.customer = 7)") + ";" +
                    HOLD.format("whole_row", "mail", "when (chosen(old))").replace("update", "update of body") + """;
            create table late () inherits (early); create table other (like mail);
            insert into early (customer, at) values (6, '2000-01-01'), (7, '2000-01-01'), (8, '2000-01-01');
            insert into late table early; insert into other values (7); alter table other inherit mail""")
        for text in ("delete from mail", "delete from late where customer = 7", "delete from only early where customer = 8",
                     "delete from other", "update mail set at = null where customer = 7", "update late set body = '' where customer = 8",
                     "merge into mail using (select) s on true when matched then delete", "truncate late", "drop table late",
                     "alter table early no inherit mail", "alter table late no inherit early", "alter table early drop mood",
                     "alter type mood rename value 'calm' to 'glad'"):
            same((text, code(client, text)), (text, "55000"))
        client.rows("update mail set at = at - 1 where customer = 8; delete from only early where customer = 6;"
                    "alter table late set (expire_column = at, expire_after = '1 day')")
        wait_for(lambda: client.rows("select customer from late order by 1") == [["7"], ["8"]], "the expiry of the other row")
        client.rows("create temp table draft () inherits (mail); insert into draft values (7); drop table draft")
        client.rows("drop trigger h on mail; drop trigger whole_row on mail; delete from mail; drop table late")


@case
def test_a_hold_on_columns_binds_other_triggers(site):
    with Client(site.start("a")) as client:
        client.rows("""create function scrub() returns trigger language plpgsql as
                'begin if new.note = ''scrub'' then new.body = null; end if; return new; end';
            create table t (id int, body text, note text); insert into t values (1, 'evidence'), (2, 'other');""" +
                    HOLD.format("h", "t", "when (old.id = 1)").replace("update", "update of body"))
        for name in ("before_the_hold", "past_the_hold"):
            client.rows(f"create trigger {name} before update on t for each row execute function scrub()")
            same(code(client, "update t set note = 'scrub'"), "55000")
            client.rows(f"update t set note = 'read'; update t set note = 'scrub' where id = 2; drop trigger {name} on t")
        same(client.rows("select body from t order by id"), [["evidence"], [None]])


@case
def test_a_hold_covers_types_and_its_condition(site):
    with Client(site.start("a")) as client:
        client.rows("""create type mood as enum ('calm', 'angry'); create type mail as (body text, mood mood);
            create domain mails as mail[]; create type box as (mails mails); create table shape (x int, y int);
            create type spare as (a int, b int); create type unused as enum ('a');
            create function chosen(id int, up_to int default 1) returns bool language sql as 'select id <= up_to';
            create table t (id int, box public.box, at shape); create table free (s spare, u unused);
            insert into t values (1, row(array[('evidence', 'angry')::mail]), (1, 2));""" + HOLD.format("h", "t", "when (chosen(old.id))"))
        before = client.rows("table t")
        replace = "create or replace function chosen(id int, up_to int default {}) returns bool language sql as 'select {}'"
        for text in ("alter type mail drop attribute body", "alter type public.box drop attribute mails", "alter table shape drop x",
                     "alter type mail drop attribute body, add attribute body text", "alter type mood rename value 'angry' to 'glad'",
                     "drop type mood cascade", "drop domain mails cascade", "drop table shape cascade", "drop function chosen cascade",
                     replace.format(1, "false"), replace.format(0, "id <= up_to"), "alter function chosen set search_path = ''"):
            same((text, code(client, text), client.rows("table t")), (text, "55000", before))
        client.rows("""alter type mood add value 'tired' before 'angry'; alter type spare drop attribute a;
            alter type unused rename value 'a' to 'b'; alter function chosen cost 5;""" + replace.format(1, "id <= up_to"))
        same(client.rows("table t"), before)
        client.rows("drop trigger h on t; alter type mail drop attribute body")


@case
def test_a_holds_condition_keeps_its_meaning(site):
    with Client(site.start("a")) as client:
        client.rows("create type pair as (a int); create type mood as enum ('sad'); set timezone = 'Asia/Tokyo'")
        for number, (condition, change, state) in enumerate((
                ("old.at::date = '2020-01-01'", "set timezone = 'UTC'", None),
                ("old.at::text like '2020-%'", "set datestyle = german", None),
                ("to_jsonb(old)->>'id' = '1'", "alter table {} rename id to other", "55000"),
                ("old is not null", "alter table {} add more int", "55000"),
                ("to_jsonb(old.p)->>'a' = '1'", "alter type pair rename attribute a to b", "55000"),
                ("old.s = 'sad'::mood::text", "alter type mood rename value 'sad' to 'ok'", "55000"),
                ("old.id = 1", "alter table {} rename id to other", None))):
            table = f"t{number}"
            client.rows(f"create table {table} as select 1 id, timestamptz '2020-01-01 00:30' as at, '(1)'::pair p, 'sad' s;"
                        + HOLD.format("h", table, f"when ({condition})"))
            same((condition, code(client, change.format(table)), code(client, f"delete from {table}")), (condition, state, "55000"))
            client.rows("reset all; set timezone = 'Asia/Tokyo'")


@case
def test_a_hold_means_the_same_in_every_session(site):
    """Each condition holds row 1 and not row 2 under the first setting. Under the second it would do the opposite, or fail."""
    cases = (("public.outer_sql(old.id)", "search_path = a", "search_path = b"), ("public.outer_pl(old.id)", "search_path = a", "search_path = ''"),
             ("public.listed(old.id)", "search_path = a", "search_path = pg_temp, b"),
             ("public.day(old.at) = 1", "timezone = 'Asia/Tokyo'", "timezone = 'America/Lima'"),
             ("old.at < '2020-01-02 00:00'", "timezone = 'Asia/Tokyo'", "timezone = 'America/Lima'"),
             ("to_tsvector(old.s) @@ 'run'::tsquery", "default_text_search_config = english", "default_text_search_config = simple"),
             ("old.s operator(public.%) 'runs'", "pg_trgm.similarity_threshold = 0.2", "pg_trgm.similarity_threshold = 0.9"),
             ("(old.id / 3::float8)::text like '0.3333333333333333'", "extra_float_digits = 1", "extra_float_digits = -5"),
             ("old.s::bytea::text = 'running'", "bytea_output = escape", "bytea_output = hex"))
    server, restored = site.start("a", *FAST), site.start("b")
    with Client(server) as client:
        client.rows("""create extension pg_trgm; create schema a; create schema b; set check_function_bodies = off;
            create function a.k(int) returns bool return $1 = 1; create function b.k(int) returns bool return $1 = 2;
            create table a.list as select 1 id; create table b.list as select 2 id;
            create function outer_sql(int) returns bool immutable language sql as 'select k($1)';
            create function outer_pl(int) returns bool language plpgsql as 'begin return k($1); end';
            create function listed(int) returns bool language sql as 'select $1 in (table list)';
            create function day(timestamptz) returns int language plpgsql as 'begin return extract(day from $1); end'""")
        for number, (condition, own, _) in enumerate(cases):
            client.rows(f"""create table t{number} (id int, at timestamptz, s text); insert into t{number} values
                (1, '2020-01-01 01:00+00', 'running'), (2, '2020-01-01 20:00+00', 'other'); set {own};""" +
                        HOLD.format("h", f"public.t{number}", f"when ({condition})") + "; reset all")
    dump = subprocess.check_output(["pg_dump", url(server)])
    subprocess.run(["psql", "-qv", "ON_ERROR_STOP=1", url(restored)], input=dump, check=True, capture_output=True)
    with Client(restored) as client:
        client.rows("create temp table list as select 2 id")
        for number, (condition, _, other) in enumerate(cases):
            client.rows(f"set {other}")
            found = [code(client, f"delete from public.t{number} where id = {row}") for row in (1, 2)]
            same((condition, found), (condition, ["55000", None]))
            client.rows("reset all")
        client.rows("create role app; grant all on t1, t3 to app; grant usage on schema b to app; set role app")
        same([code(client, f"delete from {table}") for table in ("t1", "t3")], ["42501", "55000"])
        ask = "select dbaspot_is_held((select oid from pg_trigger where tgrelid = 't3'::regclass), r) from {} r"
        same([client.rows(ask.format("t3")), code(client, ask.format("t1"))], [[["t"]], "42804"])
    sql(server, *(f"alter table t{number} set (expire_column = at, expire_after = '1 day')" for number in range(len(cases))))
    left = " union all ".join(f"select id from t{number}" for number in range(len(cases)))
    with Client(server) as client:
        wait_for(lambda: client.rows(left) == [["1"]] * len(cases), "the expiry of the other rows")


@case
def test_a_hold_covers_the_code_that_its_condition_reaches(site):
    with Client(site.start("a")) as client:
        client.rows("""create type mood as enum ('sad'); create type side as enum ('left'); create type free as enum ('one');
            create function deep(int8) returns bool language sql as 'select $1 = 1';
            create function shallow(int) returns bool language plpgsql as 'begin return deep($1); end';
            create function alike(int, int) returns bool return $1 = $2; create operator === (function = alike, leftarg = int, rightarg = int);
            create function word(side) returns text return 'l'; create cast (side as text) with function word;
            create function other(int) returns bool return false; create table t as select 1 id, 'sad'::mood m, 'left'::side s, 'one'::free f""")
        for number, condition in enumerate(("shallow(old.id)", "old.id === 1", "old.m::text = 'sad'", "old.s::text = 'l'")):
            client.rows(HOLD.format(f"h{number}", "t", f"when ({condition})"))
        for change, state in (("create or replace function deep(int8) returns bool return false", "55000"),
                              ("create function deep(int) returns bool return false", "55000"),
                              ("alter function other rename to deep", "55000"),
                              ("create or replace function alike(int, int) returns bool return false", "55000"),
                              ("create function k(mood) returns text return ''; create cast (mood as text) with function k", "55000"),
                              ("create or replace function word(side) returns text return 'r'", "55000"),
                              ("drop cast (side as text)", "55000"),
                              ("alter function shallow rename to renamed; alter function deep cost 5", None),
                              ("create or replace function other(int) returns bool return true; create cast (free as int) with inout", None)):
            same((change, code(client, change)), (change, state))


@case
def test_the_names_in_a_holds_code_keep_their_meaning(site):
    with Client(site.start("a")) as client:
        client.rows("""create schema m; create schema n; create schema p; create schema q; create schema free; create domain small as int;
            create function m.k(int) returns bool return $1 = 7; create function n.k(int) returns bool return false;
            create function p.j(int) returns bool return true; create function p.j(int8) returns bool return false;
            create function near(int, int) returns bool return true; create operator ~~~ (function = near, leftarg = int, rightarg = int);
            create collation plain from "C";
            create function held(int) returns bool language plpgsql set search_path = p, public
                as 'begin return m.k($1::small) and j($1) and $1 ~~~ 7 and length($1::text collate plain) = 1; end';
            create table t as select 7 c;""" + HOLD.format("h", "t", "when (held(old.c))"))
        for change in ("alter schema m rename to x", "alter schema p rename to x", "drop schema m cascade", "drop function p.j(int)",
                       "alter collation plain rename to x",
                       "alter function p.j(int) rename to x", "alter function p.j(int) set schema q", "alter domain small rename to x",
                       "create domain p.small as int", "create operator p.~~~ (function = int4ne, leftarg = int, rightarg = int)",
                       "drop operator ~~~ (int, int)", "create or replace function near(int, int) returns bool return false", "delete from t"):
            same((change, code(client, change)), (change, "55000"))
        client.rows("alter schema free rename to other; create domain large as int; alter function held rename to kept")


@case
def test_a_template_is_copied_exactly_beside_holds_and_casts(site):
    server = site.start("a")
    sql(server, "create table other (s text)", HOLD.format("h", "other", "when (old.s = 'bob')"), "create role app login",
        "create database source owner app")
    with Client(server, database="source", user="app") as client:
        client.rows("""create type mood as enum ('sad', 'ok'); create function label(mood) returns text return 'ok';
            create cast (mood as text) with function label;
            create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false); create domain word as text collate loose;
            create function is_owner(int) returns bool return current_user = 'app';
            create domain own as int check (is_owner(value)); create type pair as (m mood, n own);
            create table t (k int, "A m" mood, p pair, ms mood[]);
            insert into t values (1, 'sad', '(sad,1)', '{sad}'), (2, null, '(,)', '{}'), (3, 'ok', null, null);
            alter table t enable row level security, force row level security;
            create function held(int) returns bool language sql as 'select abs($1) = 1';""" + HOLD.format("h", "t", "when (held(old.k))"))
    sql(server, "create database copy template source")
    with Client(server, database="copy") as client:
        same(client.rows("table t order by k"), [["1", "sad", "(sad,1)", "{sad}"], ["2", None, "(,)", "{}"], ["3", "ok", None, None]])
        same(code(client, "delete from t"), "55000")
        same(client.value("select 'a'::word = 'A'"), "t")
        client.rows("drop trigger h on t")
    sql(server, "drop database copy")


@case
def test_a_hold_covers_text_search_objects(site):
    with Client(site.start("a")) as client:
        client.rows("""create text search dictionary d (template = simple); create text search configuration c (copy = english);
            alter text search configuration c alter mapping for asciiword with d; create table t as select 'the case' s;
            create function about(text) returns bool language sql as $$select To_Tsvector('c', $1)::text ~ 'the'$$""")
        changes = ("alter text search dictionary d (stopwords = english)", "alter text search configuration c drop mapping for asciiword",
                   "alter text search configuration c rename to x", "drop text search dictionary d cascade", "delete from t")
        for condition in ("to_tsvector('c', old.s) @@ 'the'", "about(old.s)"):
            client.rows(HOLD.format("h", "t", f"when ({condition})"))
            for change in changes:
                same((change, code(client, change)), (change, "55000"))
            client.rows("drop trigger h on t")
        client.rows(HOLD.format("h", "t", "when (old.s <> '')") + ";" + changes[0])


@case
def test_held_rows_stay_in_their_partitioned_table(site):
    with Client(site.start("a")) as client:
        for number, held in enumerate(("top", "middle", "leaf")):
            client.rows(f"""create schema s{number}; set search_path = s{number}; create table top (id int) partition by range (id);
                create table middle partition of top for values from (0) to (9) partition by list (id);
                create table leaf partition of middle for values in (1); insert into top values (1);""" + HOLD.format("h", held, ""))
            for how in ("", "concurrently"):
                same((held, how, code(client, f"alter table top detach partition middle {how}")), (held, how, "55000"))
            same(client.rows("insert into top values (1); select count(*) from top"), [["2"]])


@case
def test_a_slow_trigger_delays_only_its_tenant(site):
    server = site.start("a", *FAST)
    table = f"create table t (at date) {POLICY};"
    slow = ("create function f() returns trigger language plpgsql as 'begin perform pg_sleep(86400); return old; end';"
            "create trigger f before delete on t for each row execute function f();")
    for name in ("acme", "beta", "timed"):
        sql(server, f"select dbaspot.create_tenant('{name}')", f"alter role {name} login", f"create database {name} owner {name}")
    with Client(server, user="acme", database="acme") as acme, Client(server, user="beta", database="beta") as beta, \
            Client(server, user="timed", database="timed") as timed:
        acme.rows(table + slow + "insert into t values ('2000-01-01')")
        becomes(server, "select count(*) from pg_stat_activity where datname = 'acme' and query like '%DELETE%'", [["1"]])
        beta.rows(table + "insert into t values ('2000-01-01')")
        wait_for(lambda: beta.rows("table t") == [], "the other tenant's row to expire")
        timed.rows("alter database timed set statement_timeout = '100ms'")
        timed.rows(table + slow + "insert into t values ('2000-01-01')")
        wait_for(lambda: "statement timeout" in (timed.value("select last_error from dbaspot.retention_policies") or ""), "the timeout")
        same(acme.value("select count(*) from t"), "1")


@case
def test_erase_leaves_no_trace(site):
    server = site.start("a", "--row-group-rows", "50")
    words = {name: planted() for name in ("memory", "store", "file", "bound", "index", "large", "updated", "dropped", "other",
                                          "kept", "loaded")}
    filler = "(select string_agg(md5(g::text), '') from generate_series(1, 3000) g)"
    sql(server, "create database other", "create table c (id text primary key, note text) with (tier = columns, compression = none)",
        "create table r (id text primary key, note text, tag text, big text) with (tier = rows)", "create index on r (tag)",
        "create table gone (note text)", f"insert into gone values ('{words['dropped']}')",
        # Files have 800 rows, so the planted key begins the second.
        "insert into c select 'a' || g, 'x' from generate_series(1, 799) g",
        f"insert into c values ('b', '{words['file']}'), ('c{words['bound']}', 'x')",
        "insert into c select 'd' || g, 'x' from generate_series(1, 1000) g",
        f"insert into r values ('{words['store']}', null, '{words['index']}', '{words['large']}' || {filler}), "
        f"('u', '{words['updated']}', null, null), ('k', '{words['kept']}', null, null)", "vacuum analyze",
        "create table l (id int primary key, note text) with (compression = none)",
        f"insert into l select g, case when g = 39000 then '{words['loaded']}' end from generate_series(1, 40000) g")
    with Client(server, database="other") as client:
        client.rows(f"create table t as select '{words['other']}' as note; analyze; delete from t")
    with Client(server) as client:
        for _ in range(150):
            client.rows(f"select * from r where id = '{words['store']}'")
    sql(server, f"insert into r values ('{words['memory']}')", "delete from r where id not in ('u', 'k')",
        "update r set note = 'new' where id = 'u'", "delete from c where id >= 'b' and id < 'd'", "drop table gone",
        "delete from l where id = 39000")
    same([name for name, word in words.items() if not traces(site.data("a"), word)], [])
    same(erase(server), [])
    same({name: traces(site.data("a"), word) for name, word in words.items() if traces(site.data("a"), word)}.keys(), {"kept"})
    same(sql(server, "select kind, erased from dbaspot.erasure"), [["node", "t"]])
    wanted = [["1799", f"{words['kept']}new", "39999"]]
    check = "select (select count(*) from c), string_agg(note, '' order by id), (select count(*) from l) from r"
    same(sql(server, check), wanted)
    kill(server)
    server = site.start("a")
    same(sql(server, "insert into c values ('c', 'x')", "vacuum", "delete from c where id = 'c'", check), wanted)
    server.stop()
    same([name for name, word in words.items() if traces(site.data("a"), word)], ["kept"])
    site.checksum("a")


@case
def test_erase_removes_the_value_with_which_a_column_was_added(site):
    server = site.start("a")
    words = {name: planted() for name in ("t", "p", "replaced")}
    sql(server, "create table t (id int primary key)", "create table replaced (id int)", "create table kept (id int)",
        "create table p (id int) partition by list (id)", "create table p1 partition of p default",
        *(f"insert into {name} values (1), (2)" for name in (*words, "kept")),
        *(f"alter table {name} add note text default '{word}'" for name, word in words.items()),
        "alter table kept add note text default 'still needed'", "alter table replaced alter note set default 'other'",
        *(f"alter table {name} alter note drop default" for name in ("t", "p", "kept")),
        *(f"delete from {name}" for name in words))
    same(erase(server), [])
    same(sql(server, "select attrelid::regclass from pg_attribute where atthasmissing"), [])
    same(sql(server, "select note from kept"), [["still needed"]] * 2)
    same([name for name, word in words.items() if traces(site.data("a"), word)], [])


@case
def test_erase_removes_dropped_columns(site):
    server = site.start("a", "--row-group-rows", "50", "--autovacuum=off")  # whose locks would meet the short timeouts
    words = {name: planted() for name in ("rows", "file", "partition", "held", "default", "locked")}
    sql(server, "create role ann", "create table r (id serial primary key, note text, n int unique, twice int generated always as (n * 2) stored)",
        "create table f (note text, r int references r) with (tier = columns, compression = none)",
        "create table p (id int, note text) partition by list (id)", "create table p1 partition of p default",
        "create table h (id int, note text)", "create table locked (id int, note text)",
        f"insert into r (note, n) values ('{words['rows']}', 7)", f"insert into f select '{words['file']}', 1 from generate_series(1, 99)",
        f"insert into p values (1, '{words['partition']}')", f"insert into h values (1, '{words['held']}')",
        f"insert into locked values (1, '{words['locked']}')", f"alter table h add other text default '{words['default']}'",
        "alter table h drop other", "vacuum analyze", *(f"alter table {name} drop note" for name in ("r", "f", "p", "h", "locked")),
        "alter table r add later int default 5", HOLD.format("hold", "h", ""), "create view v as select * from r",
        "alter table h owner to ann", "alter table h enable row level security, force row level security")
    same([name for name, word in words.items() if not traces(site.data("a"), word)], [])
    with Client(server) as reader:
        reader.rows("begin; lock locked in access share mode")
        warnings = erase(server, "set lock_timeout = '300ms'")
        same([warning for warning in warnings if "dropped columns" in warning],
             ["deleted rows may remain in table public.locked of database postgres: values of added or dropped columns remain: "
              "canceling statement due to lock timeout"])
        same(sql(server, "select name, erased from dbaspot.erasure where kind = 'table'"), [["public.locked of database postgres", "f"]])
        reader.rows("lock h")
        for setting, state in (("lock_timeout", "55P03"), ("statement_timeout", "57014")):
            with Client(server) as client:
                client.rows(f"set {setting} = '100ms'")
                same(code(client, "vacuum (erase)"), state)
    with Client(server) as reader, Client(server) as client:
        reader.rows("begin; lock locked, r in access share mode")
        client.rows("set lock_timeout = '50ms'")
        same([code(client, text) for text in ("vacuum full locked", "vacuum full r", "set role ann", "vacuum full")],
             ["55P03", None, None, None])
    same(erase(server), [])
    same([name for name, word in words.items() if traces(site.data("a"), word)], [])
    same(sql(server, "select v.*, (select count(*) from f), p.*, h.*, locked.* from v, p, h, locked where n = 7"),
         [["1", "7", "14", "5", "99", "1", "1", "1"]])
    with Client(server) as client:
        same([code(client, text) for text in ("delete from r", "delete from h", "insert into r (n) values (7)")], ["23503", "55000", "23505"])


@case
def test_erase_covers_materialized_views(site):
    server, word = site.start("a"), planted()
    left = "select split_part(name, ' ', 1) from dbaspot.erasure where not erased order by 1"
    sql(server, "create role ann login", "grant create on schema public to ann")
    with Client(server, user="ann") as owner:
        owner.rows(f"""create table t (id int primary key, s text, n int); insert into t values (1, '{word}', 1), (2, 'x', 1);
            create materialized view groups with (incremental = on) as select s, count(*) from t group by s;
            create materialized view extremes with (incremental = on) as select min(s), max(s) from t;
            create materialized view failing with (incremental = on) as select s, 1 / n from t;
            create materialized view "Plain" as table t;
            create materialized view who as select session_user, current_user, '{{}}'::json, s from t where id = 2;
            create materialized view unfilled as table t with no data""")
        same(len(erase(server, "update t set n = 0 where id = 2; delete from t where id = 1")), 2)
        same(sql(server, left), [['public."Plain"'], ["public.failing"]])
        owner.rows(f"""update t set n = 1; refresh materialized view "Plain"; insert into t values (3, '{word}', 1)""")
    same(erase(server, "delete from t where id = 3"), [])
    same((sql(server, left), traces(site.data("a"), word)), ([], []))
    same(sql(server, "select * from groups, extremes"), [["x", "1", "x", "x"]])


@case
def test_erase_covers_the_states_of_rollups(site):
    server, word = site.start("a"), planted()
    incremental = "create materialized view {} with (incremental = on) as {}".format
    sql(server, "create table t (id int primary key, s text); create table u (s text)",
        f"insert into t select i, case i when 16 then '{word}' else 'x' end from generate_series(1, 40) i",
        incremental("states", "select first(s, id), count(distinct s), approx_top_k(s, 3) from u right join t using (s)"),
        "create view texts as select s from u", incremental("above", "table texts"), incremental("below", "table t"),
        "create or replace view texts as select s from below", "refresh materialized view above")
    same(erase(server, "delete from t where id = 16"), [])
    same(traces(site.data("a"), word), [])
    same(sql(server, "select first, count, (select count(*) from above) from states"), [["x", "1", "39"]])


@case
def test_erase_reports_and_resumes(site):
    server, word = start(site), planted()
    sql(server, "create table t (id text primary key)", "create publication p for table t",
        "select pg_create_logical_replication_slot('feed', 'pgoutput')", f"insert into t values ('{word}')")
    site.backup(server)
    standby = start(site, "b", "--standby-of", url(server))
    with Client(server) as reader:
        reader.rows("begin isolation level repeatable read; table t")
        warnings = "\n".join(erase(server, "delete from t", "set lock_timeout = '300ms'"))
        for piece in ("in backup as of", "in standby", "in slot feed", "in audit log", "older snapshot", "erase again"):
            expect(piece in warnings, f"{piece} is not in {warnings}")
        same(reader.rows("table t"), [[word]])
        kill(server)
    server = start(site, "a", "--listen", f"127.0.0.1:{server.port}")
    done = "select erased from dbaspot.erasure where kind = 'node'"
    becomes(server, done, [["t"]])
    expect(traces(site.data("a"), word), "the slot's changes were lost")
    erase(server, "select pg_drop_replication_slot('feed')")
    requested = value(server, "select max(requested_at) from dbaspot.erasure")
    for name, node in (("a", server), ("b", standby)):
        becomes(node, f"{done} and requested_at = '{requested}'", [["t"]])
        same(traces(site.data(name), word), [])
    site.restore("c")
    same(sql(start(site, "c"), "table t"), [[word]])  # as reported


def test_cluster(program):
    with AuditedCluster(program, flags=(*STEADY, *FAST)) as cluster:
        words = [planted() for _ in range(8)]
        for name, options in (("t", ""), ("s", ", shards = 4")):
            cluster.rows(f"create table if not exists {name} (id text primary key, at date) {POLICY[:-1]}{options})")
        cluster.await_shards()
        follower = cluster.roles()[1]
        for name, some in (("t", words[:2]), ("s", words[2:])):
            follower.rows(f"insert into {name} values ('stays', current_date), " +
                          ", ".join(f"('{word}', current_date)" for word in some))
        for node in cluster.nodes:
            wait_for(lambda node=node: traces(node.data, words[0]), "replication")
        for name in "ts":
            follower.rows(f"update {name} set at = at - 99 where id <> 'stays'")
        wait_for(lambda: follower.rows("select id from t union all select id from s") == [["stays"]] * 2, "expiry")
        words.append(planted())
        for name in "ts":
            for text in (f"alter table {name} add note text", f"update {name} set note = '{words[-1]}'", f"alter table {name} drop note"):
                follower.rows(text)
        erase(follower, "set lock_timeout = '60s'")
        same(follower.rows("select erased from dbaspot.erasure where kind = 'node'"), [["t"]] * 3)
        same([trace for node in cluster.nodes for word in words for trace in traces(node.data, word)], [])

        absent = cluster.roles()[2]
        cluster.rows(f"insert into t values ('{words[0]}') on conflict do nothing")
        wait_for(lambda: traces(absent.data, words[0]), "replication")
        number = absent.id()
        absent.kill()
        cluster.rows("delete from t where id <> 'stays'")
        wait_for(lambda: cluster.value("select count(*) from s") == "1", "the sets' leaders")
        warnings = erase(cluster.leader(), "set lock_timeout = '500ms'")
        expect(any(f"node {number}: it has not answered" in warning for warning in warnings), warnings)
        absent.start().ready()
        wait_for(lambda: cluster.rows("select erased from dbaspot.erasure where kind = 'node'") == [["t"]] * 3, "all nodes")
        same([trace for node in cluster.nodes for trace in traces(node.data, words[0])], [])


if __name__ == "__main__":
    wire.main()
