#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One connection runs cached prepared statements outside transaction blocks, as a driver does, while another changes what they
depend on. Each outcome must be PostgreSQL's."""

import contextlib
import dataclasses
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import harness  # isort: skip
import wire
from differences import intended
from postgres import Postgres
from sharded import ShardedServer

SCHEMA = """
    drop schema if exists shop cascade; create schema shop; set search_path = shop;
    create type mood as enum ('sad', 'ok'); create type pair as (a int, b text); create domain small as int;
    create table t (id int primary key, n int default 1, m mood); insert into t values (1, 1, 'ok'), (2, 5, 'sad');
    create table parted (id int primary key, n int) partition by list (id); create table one partition of parted for values in (1);
    create view v as select id, n from t; create sequence s;
    create function inlined(int) returns int language sql as 'select $1 + 1';
    create function called(k int) returns int language plpgsql as 'begin return (select n from t where id = k); end';
    create procedure bump(k int) language sql as 'update t set n = n + 1 where id = k';
    create function doubled() returns trigger language plpgsql as 'begin new.n = new.n * 2; return new; end';
    grant usage on schema shop to app; grant all on all tables in schema shop to app; grant all on s to app"""
KEYS = ["1", "2", "3", "4"]
LABELS = ["sad", "ok", "glad"]
STALE_PLAN = "does not match that when preparing the plan"
WIDEN = "alter table t alter n type bigint"

# Each topic has statements with the values of their parameter, and changes that concern them.
TOPICS = [
    ({"select $1::mood::text": LABELS, "update t set m = $1 where id = 1 returning m": LABELS,
      "select id from t where m = any($1) order by id": ["{ok}", "{sad,glad}"], "select enum_range($1::mood, null)::text": LABELS},
     ["alter type mood add value 'glad' before 'ok'", "alter type mood rename value 'sad' to 'glad'",
      "alter type mood rename value 'glad' to 'sad'"]),
    ({"select to_json($1::pair)": ["(1,a)", "(1,a,2)", "(1)"], "select $1::small + 1": KEYS, "select $1::int::small + 1": KEYS},
     ["alter type pair add attribute c int", "alter type pair drop attribute b", "alter type pair rename attribute a to z",
      "alter domain small add constraint low check (value < 3)", "alter domain small drop constraint low"]),
    ({"select $1::regclass::text": ["t", "u", "v"], "select nextval($1)": ["s", "s2"], "select $1::regproc::text": ["inlined", "other"],
      "select nextval('s') + $1": KEYS, "select has_table_privilege($1, 'select')": ["t", "v"]},
     ["create table u ()", "drop table u", "alter sequence s rename to s2", "create sequence s start 50; grant all on s to app",
      "alter sequence s restart 9", "create function other() returns int return 1", "revoke all on v from app"]),
    ({"select * from t where id = $1": KEYS, "insert into t (id) values ($1) returning n": KEYS, "select n from v where id = $1": KEYS,
      "update t set n = n + 1 where id = $1 returning n": KEYS, "delete from t where id = $1": KEYS, "select called($1)": KEYS,
      "insert into t (id) values ($1) on conflict (id) do update set n = 3 returning n": KEYS, "call bump($1)": KEYS,
      "select id, n from t where n >= $1 order by id": KEYS},
     ["alter table t add x int default 7", "alter table t drop x", "alter table t alter n set default 4", "truncate t",
      "alter table t rename n to k", "alter table t rename k to n", "drop view v", WIDEN,
      "alter table t add check (n < 3) not valid", "create unique index by_n on t (n)", "drop index by_n", "analyze t",
      "create trigger d before insert or update on t for each row execute function doubled()", "alter table t disable trigger d",
      "alter table t enable row level security; create policy p on t using (id <> 2)", "alter policy p on t using (id <> 1)",
      "revoke select on t from app", "revoke update on t from app", "grant all on t to app", "alter view v set (security_invoker)",
      "create or replace view v as select id, -n as n from t", "revoke usage on schema shop from app",
      "alter table t rename to former; create table t (like former including all); grant all on t to app"]),
    ({"select inlined($1)": KEYS, "select inlined(n) from t where id = $1": KEYS, "select called($1)": KEYS, "call bump($1)": KEYS},
     ["create or replace function inlined(int) returns int language sql as 'select $1 * 10'", "drop function inlined",
      "create or replace function called(k int) returns int language plpgsql as 'begin return -k; end'",
      "create or replace procedure bump(k int) language sql as 'delete from t where id = k'", "revoke all on t from app",
      "revoke all on all routines in schema shop from public", "alter function called security definer"]),
    ({"insert into parted values ($1, 0) returning tableoid::regclass::text": KEYS, "select count(*) from parted where id >= $1": KEYS,
      "update parted set id = id + 1 where id = $1": KEYS},
     ["create table two partition of parted for values in (2)", "create table rest partition of parted default", "drop table two",
      "alter table parted detach partition one", "alter table parted attach partition one for values in (1, 3)"]),
]


@dataclasses.dataclass(frozen=True)
class Step:
    text: str
    value: str | None = None  # None: the other connection runs the text

    def __str__(self):
        return f"{self.text}; -- " + ("other connection" if self.value is None else f"cached, with {self.value}")


def outcome(messages):
    if any(m.kind == "E" and STALE_PLAN in m.fields()["M"] for m in messages):
        return STALE_PLAN
    return wire.error_of(messages) or [m.columns() if m.kind == "D" else m.body for m in messages if m.kind in "DC"]


def outcomes(server, steps):
    with wire.Client(server) as owner, wire.Client(server, user="app", database="postgres") as app:
        owner.rows(SCHEMA)
        app.rows("set search_path = shop")
        names = {}
        for number, step in enumerate(steps):
            if step.value is None:
                yield outcome(owner.run(step.text))
                continue
            name = names.get(step.text, f"s{number}")
            app.send(*[wire.parse(step.text, name)] * (step.text not in names),
                     wire.bind([step.value.encode()], statement=name), wire.describe("P"), wire.execute(), wire.SYNC)
            answer = app.until_ready()
            if not wire.error_of(answer):
                names[step.text] = name
            yield outcome(answer)


class Cached:
    name = "cached"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--sharded", action="store_true")

    def __init__(self, options):
        with contextlib.ExitStack() as stack:
            self.servers = [stack.enter_context((ShardedServer if options.sharded else wire.Server)(options.program)),
                            stack.enter_context(Postgres())]
            for server in self.servers:
                with wire.Client(server) as client:
                    client.rows("create role app login")
            self.stack = stack.pop_all()

    def make(self, c):
        statements, changes = c.pick([topic for topic in TOPICS for _ in topic[1]])
        texts = [c.pick(list(statements)) for _ in range(4)]
        return [Step(c.pick(changes)) if at > 3 and c.chance(30) else Step(text := c.pick(texts), c.pick(statements[text]))
                for at in range(30)]

    def check(self, steps):
        for step, ours, theirs in zip(steps, *(list(outcomes(server, steps)) for server in self.servers), strict=True):
            if theirs == STALE_PLAN and intended("stale-trigger-plan"):
                return None
            if ours != theirs and not ((ours, theirs) == ("42501", "0A000") and intended("privilege-before-result")):
                return harness.Difference(step.text, ours, theirs)
        return None

    def close(self):
        self.stack.close()


if __name__ == "__main__":
    harness.main(Cached, __doc__)
