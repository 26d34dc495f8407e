#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Copies are detached: they leave their original's subscriptions, rows and sites alone until they are attached.

    tests/backup/detached_test.py DBASPOT [TEST...]
"""

import shutil

from fixture import Client, archived, case, expect, sql, url, value, wait_for, wire

SYNCED = "create table t (id int primary key, n int) with (multi_writer = columns)"
FAST = ("--edge-interval", "20ms")


def await_rows(server, query, rows):
    def matches():
        with Client(server) as client:
            return wire.error_of(client.run(query)) is None and client.rows(query) == rows
    wait_for(matches, f"{rows} from {query}")


def await_edge_error(edge, words):
    wait_for(lambda: words in (value(edge, "select last_error from dbaspot.edge") or ""), words)


def await_rounds(server, job):
    runs = f"select runs from dbaspot.jobs where name = '{job}'"
    before = int(value(server, runs))
    wait_for(lambda: int(value(server, runs)) >= before + 2, f"the job {job}")


@case
def test_only_a_superuser_attaches(site):
    server = site.start("a")
    sql(server, "create user plain")
    expect(sql(server, "select dbaspot_is_detached(), dbaspot_attach()") == [["f", "f"]], "a new database is detached")
    site.backup(server)
    site.restore("b")
    copy = site.start("b")
    expect("detached copy" in copy.text(), "no warning")
    expect(sql(copy, "select severity, kind from dbaspot.problems") == [["warning", "detached"]], "it is not listed")
    with Client(copy, user="plain") as client:
        expect(client.rows("select dbaspot_is_detached()") == [["t"]], "a restore is attached")
        expect(wire.error_of(client.run("select dbaspot_attach()")) == "42501", "anybody can attach it")
    site.run("attach", "--data", site.data("b"), fails="in use")
    site.run("attach", "--data", site.root / "nowhere", fails="holds no database")
    site.run("attach", fails="either a URL or --data")
    expect(site.run("attach", url(copy)) == "attached\n", "not attached")
    copy.stop()
    expect(value(site.start("b"), "select dbaspot_is_detached()") == "f", "it has forgotten")


@case
def test_a_trial_is_not_backed_up_over_its_original(site):
    server = site.start("a")
    sql(server, "create table t as select 'original' as word")
    site.backup(server)
    site.restore("b")
    trial = site.start("b")
    sql(trial, "update t set word = 'trial'")
    before = dict(wire.read_files(site.dest))
    expect("dbaspot attach" in site.run("backup", url(trial), "--to", site.dest, fails="holds its original"), "no remedy")
    expect(dict(wire.read_files(site.dest)) == before, "the refused backup has written something")
    for _ in range(2):
        site.run("backup", url(trial), "--to", site.root / "own")
    server.stop()
    site.run("attach", url(trial))
    site.backup(trial)
    expect(site.restored("table t") == [["trial"]], "an attached copy has not replaced its original")


def copy_of_archiving_server(site, name):
    server = site.start("a", "--archive", site.dest)
    sql(server, "create table t as select 1 as n")
    server.stop()
    shutil.copytree(site.data("a"), site.data(name))
    return site.start(name)


def attach_and_compare(site, copy):
    sql(copy, "select dbaspot_attach()", "insert into t values (2)")
    archived(copy)
    expect(site.restored("table t order by n") == [["1"], ["2"]], "the archive does not continue")


@case
def test_a_copy_keeps_little_log_for_the_archive(site):
    copy = copy_of_archiving_server(site, "b")
    sql(copy, "create table wide (note text)")
    for _ in range(5):
        sql(copy, "insert into wide select string_agg(md5(g || '-' || h), '') from generate_series(1, 100) g,"
                  " generate_series(1, 3000) h group by g", "truncate wide", "checkpoint")
    await_rows(copy, "select retained_bytes, (select count(*) from dbaspot.replication_slots) from dbaspot.archive", [["0", "0"]])
    attach_and_compare(site, copy)


@case
def test_a_copy_can_erase(site):
    copy = copy_of_archiving_server(site, "b")
    sql(copy, "create table u as select 'forget' || 'me' as word", "delete from u", "vacuum (erase)")
    expect(sql(copy, "select erased from dbaspot.erasure where kind = 'node'") == [["t"]], "the erasure is unfinished")
    expect(not wire.files_with(site.data("b"), b"forgetme"), "the row is still there")
    with Client(copy) as client:
        refusal = next(m.fields() for m in client.run("select pg_drop_replication_slot('archive')") if m.kind == "E")
    expect("--archive off" in refusal["M"], refusal)
    attach_and_compare(site, copy)


@case
def test_rows_do_not_expire(site):
    server = site.start("a", "--retention-interval", "1h")
    sql(server, "create table event (at timestamptz) with (expire_column = at, expire_after = '1 day')",
        "insert into event values ('2001-01-01')")
    site.backup(server)
    site.restore("b")
    copy = site.start("b", "--retention-interval", "100ms")
    await_rounds(copy, "expiry")
    expect(value(copy, "select count(*) from event") == "1", "a copy has expired rows")
    sql(copy, "select dbaspot_attach()")
    await_rows(copy, "table event", [])


@case
def test_subscriptions_keep_their_slots(site):
    source, original = site.start("source"), site.start("a")
    sql(source, "create table t (n int primary key)", "insert into t values (1)", "create publication p for table t")
    sql(original, "create table t (n int primary key)", f"create subscription s connection '{url(source)}' publication p")
    await_rows(original, "table t", [["1"]])
    original.stop()
    for name in "bc":
        shutil.copytree(site.data("a"), site.data(name))
    sql(source, "insert into t values (2)")
    trial = site.start("b")
    await_rounds(trial, "subscriptions")
    expect(sql(trial, "table t") == [["1"]], "a copy has followed its subscription")
    with Client(trial) as client:
        expect(wire.error_of(client.run("alter subscription s refresh publication")) == "55000", "a copy has connected")
    sql(trial, "drop subscription s")
    successor = site.start("c")
    sql(successor, "select dbaspot_attach()")
    await_rows(successor, "table t order by n", [["1"], ["2"]])


@case
def test_a_copied_edge_is_another_site(site):
    centre = site.start("centre")
    sql(centre, "create table t (id int primary key, n int not null) with (multi_writer = columns, counter_columns = n)",
        "insert into t values (1, 0)")
    flags = ("--edge-of", url(centre), *FAST)
    edge = site.start("a", *flags)
    await_rows(edge, "select n from t", [["0"]])
    edge.stop()
    shutil.copytree(site.data("a"), site.data("b"))
    edge, clone = site.start("a", *flags), site.start("b", *flags)
    sql(edge, "update t set n = n + 3")
    sql(clone, "update t set n = n + 2")
    await_edge_error(clone, "detached")
    sql(clone, "select dbaspot_attach()")
    for server in (centre, edge, clone):
        await_rows(server, "select n from t", [["5"]])


@case
def test_an_old_snapshot_of_an_edge_is_refused(site):
    centre = site.start("centre")
    sql(centre, SYNCED, "insert into t values (1, 0)")
    flags = ("--edge-of", url(centre), *FAST)
    edge = site.start("a", *flags)
    await_rows(edge, "select state from dbaspot.edge", [["synced"]])
    edge.stop()
    shutil.copytree(site.data("a"), site.data("b"), ignore=shutil.ignore_patterns("dbaspot.role"))
    (site.data("b") / "dbaspot.role").hardlink_to(site.data("a") / "dbaspot.role")
    edge = site.start("a", *flags)
    for n in (1, 2):  # the edge asks for the second after it has stored the first
        sql(centre, f"update t set n = {n}")
        await_rows(edge, "select n from t", [[str(n)]])
    twin = site.start("b", *flags)
    await_edge_error(twin, "is a snapshot of another")
    twin.stop()
    site.run("attach", "--data", site.data("b"))
    await_rows(site.start("b", *flags), "select n from t", [["2"]])


def restore_centre(site, is_rewound):
    """The centre deletes a row, which an edge receives but the restore lacks. Returns both after they have synced."""
    centre = site.start("centre", "--archive", site.dest)
    sql(centre, SYNCED, "insert into t values (1, 0), (2, 0)")
    edge = site.start("edge", "--edge-of", url(centre), *FAST)
    await_rows(edge, "select count(*) from t", [["2"]])
    archived(centre)
    site.restore("restored", *("--at", site.run("backup", "log", site.dest).splitlines()[-1].split()[0]) * is_rewound)
    sql(centre, "delete from t where id = 1")
    await_rows(edge, "select id from t", [["2"]])
    centre.stop()
    sql(edge, "insert into t values (3, 0)")
    restored = site.start("restored", "--listen", f"127.0.0.1:{centre.port}")
    await_edge_error(edge, "detached")
    sql(restored, "select dbaspot_attach()")
    return restored, edge


@case
def test_edges_undo_what_a_restore_has_given_up(site):
    for server in restore_centre(site, is_rewound=True):
        await_rows(server, "select id from t order by 1", [["1"], ["2"], ["3"]])


@case
def test_edges_return_what_a_restore_has_lost(site):
    for server in restore_centre(site, is_rewound=False):
        await_rows(server, "select id from t order by 1", [["2"], ["3"]])


if __name__ == "__main__":
    wire.main()
