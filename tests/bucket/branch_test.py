#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Branches: their contents, their independence, the collection of what none of them needs, and who may make them.

    tests/bucket/branch_test.py PROGRAM [TEST...]"""

import copy
import random
import threading

from stores import ROUNDS, SEED, Client, Workload, case, equal, error, expect, kill, sql, stored, url, value, wait_for, wire

import web  # isort: skip
from fixture import archived  # isort: skip

NOW = "select clock_timestamp()"


@case
def test_a_branch_equals_a_restore(site):
    server = site.open("a", "--archive", site.dest, "--object-store-checkpoint-interval", "300ms")
    work = Workload(server)
    site.backup(server)
    moments = []
    for _ in range(4 * ROUNDS):
        work.step(server)
        work.step(server)
        moments.append(value(server, NOW))
    work.insert(server, 1)
    archived(server)
    server.stop()
    sums = set()
    for i, moment in enumerate(moments):
        site.branch("create", f"b{i}", "--at", moment)
        site.open(f"b{i}", "--branch", f"b{i}").stop()
        site.restore("restored", "--at", moment)
        equal(site.checksum(f"b{i}"), site.checksum("restored"))
        equal(site.export(f"e{i}", "--at", moment), site.checksum("restored"))
        sums.add(site.checksum("restored"))
    equal(len(sums), len(moments))


@case
def test_a_branch_copies_nothing(site):
    server = site.open("a")
    work = Workload(server)
    work.load(server, 100000)
    server.stop()
    before = site.collect()["kept_bytes"]
    for i in range(20):
        site.branch("create", f"b{i}")
    expect(site.collect()["kept_bytes"] - before < before / 20, (before, site.collect()))


@case
def test_reset_and_drop(site):
    main = site.open("main")
    sql(main, "create table t as select 1 as v", "select dbaspot_create_branch('dev')")
    dev = site.open("dev", "--branch", "dev")
    sql(dev, "update t set v = 2", "select dbaspot_create_branch('child')")
    sql(main, "update t set v = 3")
    moment = value(main, NOW)
    equal([value(server, "table t") for server in (main, dev)], ["3", "2"])
    equal(sql(dev, "select name, parent, is_current from dbaspot.branches order by 1"),
          [["child", "dev", "f"], ["dev", "main", "t"], ["main", None, "f"]])
    sql(main, "select dbaspot_reset_branch('dev')")
    equal(dev.process.wait(timeout=30), 1)
    dev = site.open("dev")
    equal(value(dev, "table t"), "3")
    dev.stop()
    sql(main, "update t set v = 4")
    main.stop()
    site.branch("reset", "main", "--from", "main", "--at", moment)
    main = site.open("main")
    equal(value(main, "table t"), "3")
    main.stop()
    for name in ("main", "dev"):
        site.branch("drop", name)
    site.branch("drop", "child", fails="only one")
    site.collect()
    site.refuse("dev", fails="does not exist")
    equal(value(site.open("child", "--branch", "child"), "table t"), "2")


def replaced(site):
    return [name for name, branch in site.branches().items() if branch["state"] == "replaced"]


@case
def test_a_reset_can_be_undone(site):
    server = site.open("a")
    sql(server, "create table t (v int)")
    early = value(server, NOW)
    sql(server, "insert into t values (1)")
    between = value(server, NOW)
    sql(server, "insert into t values (2)")
    output = site.branch("reset", "main", "--from", "main", "--at", early)
    equal(server.process.wait(timeout=30), 1)
    old, = replaced(site)
    expect(f"--from {old}" in output, output)
    server = site.open("a")
    equal(sql(server, "select dbaspot_forget_history()", "table t"), [])
    server.stop()
    site.refuse("b", "--branch", old, fails="kept to undo a reset")
    site.branch("reset", old, "--from", "main", fails="kept to undo a reset")
    site.branch("drop", "main", fails="only one")
    site.export("between", "--branch", old, "--at", between)
    equal(sql(site.start("between"), "table t"), [["1"]])
    site.branch("reset", "main", "--from", old)
    equal(sql(site.open("a"), "select v from t order by 1"), [["1"], ["2"]])
    equal((len(replaced(site)), site.branches()["main"]["parent"]), (2, None))


@case
def test_what_a_reset_keeps_expires(site):
    for retention, count in (("0", 0), ("1s", 1)):
        site.open("a", "--history-retention", retention).stop()
        site.branch("reset", "main", "--from", "main")
        equal(len(replaced(site)), count)
    wait_for(lambda: site.collect() and not replaced(site), "the expiry")
    equal(len(list((site.store / "heads").iterdir())), 1)


@case
def test_a_legal_hold_protects_its_branch(site):
    main = site.open("main")
    sql(main, "create database other", "select dbaspot_create_branch('shop')")
    for commit_to in ("store", "disk"):
        shop = site.open("shop", "--branch", "shop", "--commit-to", commit_to)
        with Client(shop, database="other") as client:
            client.rows("create table if not exists mail as select 1 as v;"
                        "create trigger held before update or delete on mail for each row execute function dbaspot_legal_hold('case')")
            equal([error(main, f"select dbaspot_{verb}_branch('shop')") for verb in ("drop", "reset")], ["55000"] * 2)
            equal(client.rows("table mail"), [["1"]])
        kill(shop)
        site.branch("drop", "shop", fails="legal hold")
        site.branch("create", "unopened", "--from", "shop")
        site.branch("drop", "unopened")
        shop = site.open("shop")
        with Client(shop, database="other") as client:
            client.rows("drop trigger held on mail")
        shop.stop()
    site.branch("drop", "shop")
    equal(list(site.branches()), ["main"])


@case
def test_a_legal_hold_outlasts_the_loss_of_an_object(site):
    main = site.open("main")
    sql(main, "select dbaspot_create_branch('shop')")
    main.stop()
    for commit_to in ("store", "disk"):
        shop = site.open("shop", "--branch", "shop", "--commit-to", commit_to)
        sql(shop, "create table if not exists mail (v int)",
            "create trigger held before delete on mail for each row execute function dbaspot_legal_hold()")
        stored(shop)
        kill(shop)
        marker, = (site.store / "legal_holds").iterdir()
        for lost in (marker, site.store / "heads" / marker.name):
            whole = lost.read_bytes()
            lost.unlink()
            site.branch("drop", "shop", fails="legal hold")
            site.branch("reset", "shop", fails="legal hold")
            lost.write_bytes(whole)
        marker.unlink()
        site.collect()
        site.branch("drop", "shop", fails="legal hold")
        shop = site.open("shop")
        wait_for(marker.exists, "a new marker")
        sql(shop, "drop trigger held on mail")
        shop.stop()
    site.branch("drop", "shop")


@case
def test_bad_requests(site):
    server = site.open("a")
    sql(server, "select dbaspot_create_branch('dev')")
    for call, state in (("create_branch('dev')", "42710"), ("create_branch('A b')", "42602"), ("create_branch('../x')", "42602"),
                        ("create_branch('dev--ro')", "42602"), ("create_branch('my_dev')", "42602"), ("create_branch('dev-')", "42602"),
                        ("create_branch('')", "42602"), ("create_branch(repeat('x', 60))", "42602"), ("create_branch(null)", "22004"),
                        ("create_branch('x', 'absent')", "42704"), ("create_branch('x', null, '2001-01-01')", "72000"),
                        ("create_branch('x', null, '-infinity')", "72000"), ("create_branch('x', null, 'infinity')", "22023"),
                        ("create_branch('x', null, now() + interval '1 day')", "22023"), ("reset_branch('absent')", "42704"),
                        ("drop_branch('absent')", "42704"), ("drop_branch('main')", "55006")):
        equal((call, error(server, f"select dbaspot_{call}")), (call, state))
    for call in ("create_branch('x')", "reset_branch('dev')", "drop_branch('dev')", "collect_objects()", "forget_history()"):
        equal((call, error(server, f"begin read only; select dbaspot_{call}")), (call, "25006"))
    equal(sorted(site.branches()), ["dev", "main"])
    plain = site.start("plain")
    equal(error(plain, "select dbaspot_create_branch('x')"), "55000")
    equal(sql(plain, "table dbaspot.branches"), [])


@case
def test_rest_and_privileges(site):
    (site.root / "a").mkdir()
    server = web.Server(site.program, "--object-store", str(site.store), directory=str(site.root / "a"))
    site.servers.append(server)
    server.rows(web.ROLES)
    admin, clerk = web.Api(server), web.Api(server, "clerk")
    admin.ok("POST /v1/branches", {"name": "dev"})
    admin.fails(400, "42710", "POST /v1/branches", {"name": "dev"})
    admin.fails(400, "42602", "POST /v1/branches", {"name": "x'); drop role clerk; --"})
    admin.ok("POST /v1/branches/dev/reset", {"from": "main", "at": value(server, NOW)})
    equal([row[2] for row in admin.ok("GET /v1/branches")["rows"]], ["open", "new", "replaced"])
    for route, body in (("GET /v1/branches", None), ("POST /v1/branches", {"name": "mine"}), ("POST /v1/branches/dev/reset", {}),
                        ("DELETE /v1/branches/dev", None)):
        clerk.fails(403, "42501", route, body)
    for statement in ("select dbaspot_collect_objects()", "select dbaspot_forget_history()", "table dbaspot.object_store"):
        equal(error(server, statement, user="clerk"), "42501")
    admin.ok("DELETE /v1/branches/dev")
    equal([branch["state"] for branch in site.branches().values()], ["open", "replaced"])


@case
def test_a_branch_leaves_the_streams_of_its_parent_alone(site):
    source = site.start("source")
    sql(source, "create table t (k int primary key)", "create publication p for table t")
    main = site.open("main")
    sql(main, "create table t (k int primary key)", f"create subscription s connection '{url(source)}' publication p",
        "select pg_create_logical_replication_slot('mine', 'pgoutput')")
    sql(source, "insert into t values (1)")
    wait_for(lambda: sql(main, "table t") == [["1"]], "the first row")
    sql(main, "select dbaspot_create_branch('dev')")
    dev = site.open("dev", "--branch", "dev")
    equal(sql(dev, "select subenabled, subslotname from pg_subscription"), [["f", None]])
    equal(sql(dev, "select slot_name from pg_replication_slots"), [["object store"]])
    expect(error(dev, "select pg_drop_replication_slot('object store')"), "the store has lost its hold on the WAL")
    sql(dev, "drop subscription s")
    sql(source, "insert into t values (2)")
    wait_for(lambda: value(main, "select count(*) from t") == "2", "the second row")
    equal(sql(dev, "table t"), [["1"]])
    equal(value(main, "select count(*) from pg_replication_slots"), "2")


@case
def test_random_branching(site):
    """Branches come, change, crash and go while two collectors run. None loses anything, and in the end nothing is left over."""
    flags = ("--history-retention", "0", "--object-store-checkpoint-interval", "50ms", "--object-store-cache-size", "1MB")
    chance, servers = random.Random(SEED), {"main": site.open("main", *flags)}
    models, done, failures = {"main": Workload(servers["main"])}, threading.Event(), []

    def collect():
        try:
            while not done.wait(0.1):
                site.collect()
        except wire.Failed as failure:
            failures.append(failure)
    collectors = [threading.Thread(target=collect) for _ in range(2)]
    for collector in collectors:
        collector.start()
    try:
        for step in range(25 * ROUNDS):
            name, action = chance.choice(sorted(servers)), chance.randrange(8)
            if action < 2 and len(servers) < 4:
                child = f"b{step}"
                sql(servers[name], f"select dbaspot_create_branch('{child}')")
                models[child] = copy.deepcopy(models[name])
                name, servers[child] = child, site.open(child, "--branch", child, *flags)
            elif action == 2 and len(servers) > 1:
                kill(servers.pop(name))
                site.branch("drop", name)
                continue
            elif action == 3:
                stored(servers[name])
                kill(servers[name])
                site.lose(name)
                servers[name] = site.open(name, "--branch", name, "--force", *flags)
            else:
                models[name].step(servers[name])
            equal(sql(servers[name], Workload.QUERY), models[name].expected())
    finally:
        done.set()
        for collector in collectors:
            collector.join()
    equal(failures, [])
    last = chance.choice(sorted(servers))
    sql(servers[last], "drop table t", "vacuum")
    for name, server in servers.items():
        if name != last:
            equal(sql(server, Workload.QUERY), models[name].expected())
            server.stop()
            site.checksum(name)
            site.branch("drop", name)
    sql(servers[last], "vacuum", "select dbaspot_forget_history()")
    servers[last].stop()
    site.collect()
    left = {str(path): path.stat().st_size for path in site.store.rglob("*") if path.is_file() and path.name != "reserve"}
    expect(sum(left.values()) < 300000, left)


if __name__ == "__main__":
    wire.main()
