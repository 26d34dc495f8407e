#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Slips and damage around an object store: lost heads, copied directories, stores that are put back, and full disks.

    tests/bucket/safety_test.py PROGRAM [TEST...]"""

import concurrent.futures
import contextlib
import os
import shutil
import signal

from stores import Workload, case, equal, error, expect, kill, sql, stored, url, value, wait_for, wire

import nodes  # isort: skip

LOAD = "create table {} as select g, md5(g::text) from generate_series(1, {}) g"


def objects(site):
    return {path: path.read_bytes() for folder in ("objects", "log") for path in wire.list_files(site.store / folder)}


def only_head(site):
    head, = (site.store / "heads").iterdir()
    return head


def flip(path, at):
    data = bytearray(path.read_bytes())
    data[at] ^= 1
    path.write_bytes(data)


@case
def test_a_lost_head_stops_everything_that_needs_it(site):
    server = site.open("a")
    sql(server, LOAD.format("t", 5000))
    head = only_head(site)
    sql(server, "select dbaspot_create_branch('dev')", "select dbaspot_create_branch('gone')")
    server.stop()
    site.open("gone", "--branch", "gone").stop()
    site.branch("drop", "gone")
    whole, before = head.read_bytes(), objects(site)
    for damage in (lambda: flip(head, 40), lambda: head.write_bytes(b""), head.unlink):
        damage()
        for name, flags in (("a", ()), ("b", ()), ("b", ("--force",))):
            expect("Put the object back" in site.refuse(name, *flags, fails=f"heads/{head.name}"), "no remedy")
        site.branch("collect", fails=f"heads/{head.name}")
        equal((site.branches()["main"]["state"], objects(site) == before), ("damaged", True))
    head.write_bytes(whole)
    expect(site.collect()["unused"] > 0, "there was nothing to collect")
    flip(head, 40)
    site.branch("reset", "main", "--from", "dev")
    site.collect()
    equal(value(site.open("b"), "select count(*) from t"), "5000")


def head_format(head):
    return int.from_bytes(head.read_bytes()[8:12], "little")


@case
def test_commits_are_appended_to_the_head(site):
    server = site.open("a")
    sql(server, "create table t (id int primary key)")
    head = only_head(site)
    before = int(value(server, "select uploaded_bytes from dbaspot.object_store"))
    sql(server, *(f"insert into t values ({i})" for i in range(300)))
    sent = int(value(server, "select uploaded_bytes from dbaspot.object_store")) - before
    expect(sent < 300 * 2000, f"300 commits have sent {sent} bytes")
    kill(server)
    equal(head_format(head), 3)
    whole = head.read_bytes()
    last, end = whole.rfind(b"dbspotAD"), len(whole.rstrip(b"\0")) + 4
    torn = whole[last:end][:-12]  # as a crash leaves it
    head.write_bytes(whole[:end] + torn + whole[end + len(torn):])
    server = site.open("b", "--force")
    equal(value(server, "select count(*) from t"), "300")
    sql(server, "insert into t values (300)")
    server.stop()
    equal(head_format(head), 2)
    equal(value(site.open("c"), "select count(*) from t"), "301")


@case
def test_readers_see_a_whole_head_beside_commits(site):
    server = site.open("a")
    sql(server, "create table t (id int)")
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        writer = thread.submit(sql, server, *(f"insert into t values ({i})" for i in range(2000)))
        while not writer.done():
            equal(list(site.branches()), ["main"])
        writer.result()


@case
def test_a_directory_gets_the_commits_that_only_the_store_has(site):
    """A commit goes to both at once, so a crash can keep it from the WAL alone."""
    server = site.open("a", "--autovacuum=off")
    sql(server, "create table t (id serial primary key, v text unique)", "insert into t (v) values ('a')")
    copy_running(site, server, "earlier")
    sql(server, "insert into t (v) values ('b')", "create table u as select 7")
    kill(server)
    shutil.rmtree(site.data("a") / "log")
    (site.data("earlier") / "log").rename(site.data("a") / "log")
    server = site.open("a")
    sql(server, "insert into t (v) values ('c')")
    both = "select string_agg(v, '' order by id) || (table u) from t"
    equal(value(server, both), "abc7")
    kill(server)
    equal(value(site.open("b", "--force"), both), "abc7")


@case
def test_a_root_alone_is_no_empty_database(site):
    site.open("a").stop()
    for folder in ("heads", "objects", "log"):
        shutil.rmtree(site.store / folder, ignore_errors=True)
    site.refuse("b", fails="is missing")


@case
def test_a_directory_replaces_a_lost_head(site):
    server = site.open("a")
    work = Workload(server)
    work.load(server)
    stored(server)
    work.insert(server, 10)
    kill(server)
    only_head(site).unlink()
    before = objects(site)
    server = site.open("a", "--force")
    equal({path for path, data in objects(site).items() if before.get(path, data) != data}, set())
    server.stop()
    site.collect()
    equal(sql(site.open("b"), work.QUERY), work.expected())


@case
def test_an_old_head_overwrites_no_object(site):
    site.open("a").stop()
    head = only_head(site)
    old = head.read_bytes()
    server = site.open("a")
    sql(server, LOAD.format("t", 5000), "checkpoint", "insert into t values (0)", "select dbaspot_create_branch('dev')")
    server.stop()
    head.write_bytes(old)
    server = site.open("b")
    sql(server, LOAD.format("u", 7000), "checkpoint", "select dbaspot_forget_history()")
    equal(value(site.open("dev", "--branch", "dev"), "select count(*) from t"), "5001")


@case
def test_a_damaged_table_of_files_is_named(site):
    server = site.open("a")
    for name in "tuv":
        sql(server, LOAD.format(name, 5000), "checkpoint")
    server.stop()
    table = site.data("a") / "bucket/files"
    whole = table.read_bytes()
    last = whole.rindex(b"dbspotFT")
    expect(last > 0, "the table has only one record")
    for damage in (lambda: flip(table, 30), lambda: flip(table, last - 1), lambda: flip(table, -1), lambda: os.truncate(table, last), table.unlink):
        damage()
        site.refuse("a", fails=str(table))
        site.run("check", site.data("a"), fails="bucket/files")
        table.write_bytes(whole)
    equal(value(site.open("a"), "select count(*) from v"), "5000")


def copy_running(site, server, name):
    server.process.send_signal(signal.SIGSTOP)
    shutil.copytree(site.data("a"), site.data(name))
    server.process.send_signal(signal.SIGCONT)


@case
def test_a_copy_does_not_take_the_branch_of_its_original(site):
    for commit_to, reason in (("store", "in use by another server"), ("disk", "has not been released")):
        server = site.open("a", "--commit-to", commit_to)
        sql(server, "create table if not exists t ()")
        copy_running(site, server, f"copy-{commit_to}")
        expect("is a copy" in site.refuse(f"copy-{commit_to}", fails=reason), "the copy is not named")
        sql(server, "insert into t default values")
        server.stop()
    site.refuse("copy-store", fails="dbaspot attach")
    site.run("attach", "--data", site.data("copy-store"))
    equal(value(site.open("copy-store"), "select count(*) from t"), "2")


@case
def test_a_copy_of_a_stopped_directory_needs_attaching(site):
    server = site.open("a")
    sql(server, "create table t as select 1")
    server.stop()
    shutil.copytree(site.data("a"), site.data("copy"))
    head = only_head(site).read_bytes()
    site.refuse_start("copy", fails="dbaspot attach --data")
    site.run("shell", site.data("copy"), "-c", "drop table t", fails="is a copy", code=2)
    equal(only_head(site).read_bytes(), head)
    site.run("attach", "--data", site.data("copy"))
    server = site.start("copy")
    equal(sql(server, "insert into t values (2)", "select dbaspot_is_detached()"), [["f"]])
    server.stop()
    equal(value(site.open("empty"), "select count(*) from t"), "2")


@case
def test_a_copy_stays_detached_in_a_new_store(site):
    site.start("a").stop()
    shutil.copytree(site.data("a"), site.data("copy"))
    equal(value(site.open("copy"), "select dbaspot_is_detached()"), "t")


@case
def test_a_crashed_directory_can_be_moved_or_copied(site):
    """Its last commit is only on the disk."""
    flags = ("--commit-to", "disk", "--archive-timeout", "1h")
    server = site.open("a", *flags)
    sql(server, "create table t as select 1")
    kill(server)
    site.data("a").rename(site.data("moved"))
    server = site.open("moved", *flags)
    sql(server, "insert into t values (2)")
    kill(server)
    shutil.copytree(site.data("moved"), site.data("copied"))
    equal(value(site.open("copied", "--force"), "select count(*) from t"), "2")


@case
def test_a_snapshot_of_the_volume_fences_its_original(site):
    """The copy gets the original's folder and role, whose stamps a snapshot would keep. The original goes on with its open files."""
    server = site.open("a")
    sql(server, "create table t as select 1 as v", "checkpoint")
    copy_running(site, server, "snapshot")
    sql(server, "insert into t values (2)")
    server.process.send_signal(signal.SIGSTOP)
    own, copied, stamped = site.data("a") / "bucket", site.data("snapshot") / "bucket", site.root / "stamped"
    own.rename(stamped)
    own.mkdir()
    for source, target in ((stamped, own), (copied, stamped)):
        for path in source.iterdir():
            path.rename(target / path.name)
    stamped.replace(copied)
    (site.data("snapshot") / "dbaspot.role").unlink()
    (site.data("snapshot") / "dbaspot.role").hardlink_to(site.data("a") / "dbaspot.role")
    try:
        snapshot = site.open("snapshot")
    finally:
        server.process.send_signal(signal.SIGCONT)
    with contextlib.suppress(OSError, EOFError, wire.Refused):
        expect(error(server, "insert into t values (3)"), "the original has acknowledged a commit")
    equal(server.process.wait(timeout=30), 1)
    equal(sql(snapshot, "select v from t order by 1"), [["1"], ["2"]])


@case
def test_a_store_from_before_a_crash_is_refused(site):
    """The second time the directory has lost its unsynced notes, as in a power failure, but has files that the copy lacks."""
    for has_notes in (True, False):
        site.store = site.root / f"store-{has_notes}"
        server = site.open(f"{has_notes}", "--object-store-checkpoint-interval", "1h")
        sql(server, "create table t as select 1 as v", "checkpoint")
        server.process.send_signal(signal.SIGSTOP)
        shutil.copytree(site.store, site.root / f"copy-{has_notes}")
        server.process.send_signal(signal.SIGCONT)
        sql(server, "insert into t values (2)" if has_notes else LOAD.format("u", 300000))
        kill(server)
        if not has_notes:
            (site.data("False") / "bucket/lock").unlink()
        site.store = site.root / f"copy-{has_notes}"
        site.refuse(f"{has_notes}", fails="has an older state")
        equal(sql(site.open(f"{has_notes}", "--force"), "table t"), [["1"]])


@contextlib.contextmanager
def small_disk(site, megabytes):
    path = site.root / "small"
    path.mkdir()
    nodes.command("mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "disk", path)
    try:
        yield path
    finally:
        for server in site.servers:
            kill(server)
        nodes.command("umount", path)


def fill(path):
    with contextlib.suppress(OSError), path.open("wb", buffering=0) as filler:
        while True:
            filler.write(bytes(1 << 16))


@case
def test_the_cache_gives_way_on_a_small_disk(site):
    server = site.open("a")
    for name in "tuvw":
        sql(server, f"create table {name} with (compression = none) as select repeat(md5(g::text), 10) from generate_series(1, 40000) g")
    server.stop()
    with small_disk(site, 40) as disk:
        server = wire.Server(site.program, "--object-store", str(site.store), "--log-segment-size", "1MB", directory=str(disk))
        site.servers.append(server)
        cached = "select cache_bytes from dbaspot.object_store"
        equal([value(server, f"select sum(length(repeat)) from {name}") for name in "tuvw"], ["12800000"] * 4)
        expect(10 << 20 < int(value(server, cached)) <= 20 << 20, value(server, cached))
        (disk / "other").write_bytes(bytes(16 << 20))
        wait_for(lambda: int(value(server, cached)) <= 12 << 20, "the cache to shrink")


@case
def test_retained_log_is_discarded_only_on_a_nearly_full_disk(site):
    with small_disk(site, 150) as disk:
        primary = wire.Server(site.program, "--log-segment-size", "1MB", directory=str(disk))
        site.servers.append(primary)
        site.start("standby", "--standby-of", url(primary)).stop()
        slots = "select count(*) from dbaspot.replication_slots"
        insert = "insert into t select repeat(md5(g::text), 30) from generate_series(1, 1000) g"
        sql(primary, "create table t (v text)", *[insert] * 30, "checkpoint")
        equal(value(primary, slots), "1")
        with (disk / "other").open("wb") as other:
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(disk).free - (16 << 20))
        sql(primary, insert, "checkpoint")
        equal(value(primary, slots), "0")


@case
def test_a_full_store_can_be_emptied(site):
    with small_disk(site, 24) as disk:
        site.store = disk / "store"
        server = site.open("a")
        sql(server, "create table t (v text)", "select dbaspot_create_branch('dev')")
        dev = site.open("dev", "--branch", "dev")
        sql(dev, LOAD.format("u", 400000))
        dev.stop()
        fill(disk / "other")
        equal(error(server, "insert into t select md5(g::text) from generate_series(1, 20000) g"), "08007")
        wait_for(lambda: "is full" in server.text(), "the log")
        equal(sql(server, "select kind, detail like '%is full%' from dbaspot.problems"), [["archive_failing", "t"]])
        sql(server, "select dbaspot_drop_branch('dev')", "select dbaspot_collect_objects()")
        wait_for(lambda: error(server, "insert into t values ('')") is None and not sql(server, "table dbaspot.problems"), "the recovery")
        server.stop()
        equal(value(site.open("b"), "select count(*) from t where v <> ''"), "20000")


if __name__ == "__main__":
    nodes.enter_namespaces()
    wire.main()
