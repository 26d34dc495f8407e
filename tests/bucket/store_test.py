#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A database whose home is an object store: lost disks, crashes, the cache, moving there and back, encryption and erasure.

    tests/bucket/store_test.py PROGRAM [TEST...]"""

import contextlib
import itertools
import random
import shutil
import threading
import time

from stores import ROUNDS, SEED, Client, Workload, case, equal, error, expect, kill, sql, status, stored, url, value, wait_for, wire

BUSY = ("--object-store-checkpoint-interval", "50ms", "--object-store-collect-interval", "100ms", "--history-retention", "0",
        "--object-store-cache-size", "2MB")


def disk_bytes(directory):
    total = 0
    for path in wire.list_files(directory):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


@case
def test_empty_disk(site):
    server = site.open("a", *BUSY)
    work = Workload(server)
    for _ in range(3 * ROUNDS):
        for _ in range(5):
            work.step(server)
        server.stop()
        before = site.checksum("a")
        site.lose("a")
        site.open("a").stop()
        equal(site.checksum("a"), before)
        server = site.open("a", *BUSY)
        equal(sql(server, work.QUERY), work.expected())


@case
def test_crash_with_the_disk(site):
    server = site.open("a", *BUSY)
    work = Workload(server)
    for turn in range(5 * ROUNDS):
        for _ in range(3):
            work.step(server)
        kill(server)
        server = site.start("a", *BUSY, "--commit-to", "store" if turn % 2 else "disk")
        equal(sql(server, work.QUERY), work.expected())
    server.stop()
    equal(site.export("plain"), site.checksum("a"))


def write_until_killed(server, keys, acknowledged):
    with contextlib.suppress(OSError, EOFError), Client(server) as client:
        while True:
            key = next(keys)
            if wire.error_of(client.run(f"insert into t values ({key}, repeat('x', {key % 7 * 3000})), (-{key}, '')")) is None:
                acknowledged.append(key)
            if key % 50 == 0:
                client.run("vacuum")


@case
def test_commits_to_the_store_survive_the_disk(site):
    chance, keys, acknowledged = random.Random(SEED), itertools.count(1), []
    server = site.open("a", *BUSY)
    sql(server, "create table t (k int primary key, v text)")
    for _ in range(5 * ROUNDS):
        writers = [threading.Thread(target=write_until_killed, args=(server, keys, acknowledged)) for _ in range(3)]
        goal = len(acknowledged) + chance.randrange(20, 150)
        for writer in writers:
            writer.start()
        wait_for(lambda goal=goal: len(acknowledged) >= goal, "commits")
        kill(server)
        for writer in writers:
            writer.join()
        site.lose("a")
        server = site.open("a", *BUSY, "--force")
        found = {int(row[0]) for row in sql(server, "select k from t")}
        equal(set(acknowledged) - found, set())
        equal({-key for key in found}, found)


@case
def test_one_owner(site):
    first = site.open("a", "--commit-to", "disk")
    sql(first, "create table t as select 1 as v")
    stored(first)
    site.refuse("b", fails="--force")
    second = site.open("b", "--force")
    expect(first.process.wait(timeout=30) == 1, first.text())
    sql(second, "update t set v = 2")
    second.stop()
    site.refuse("a", fails="--force")
    equal(value(site.open("a", "--force"), "table t"), "2")


@case
def test_a_released_directory_catches_up(site):
    for turn, name in enumerate("abab"):
        server = site.open(name)
        equal(value(server, "create table if not exists t (v int); insert into t values (1); select count(*) from t"), str(turn + 1))
        server.stop()


@case
def test_wrong_places_are_refused(site):
    site.open("a").stop()
    site.refuse("b", "--branch", "absent", fails="does not exist")
    site.refuse("b", "--branch", "../x", fails="does not exist")
    site.refuse("b", "--standby-of", "postgresql://127.0.0.1:1/x", fails="cannot keep its data")
    site.refuse_start("b", "--commit-to", "store", fails="need object_store")
    site.refuse("b", "--archive", site.store, fails="different locations")
    for inner in ("", "tmp"):
        site.refuse_start("b", "--object-store", site.data("b") / inner, fails="contain each other")
    site.start("plain").stop()
    site.refuse("plain", fails="plain")
    site.store = site.root / "other"
    site.open("c").stop()
    site.refuse("a", fails="holds another")


def contents(directory):
    return {path: path.is_file() and path.read_bytes() for path in directory.rglob("*")}


@case
def test_a_check_changes_nothing(site):
    def check(name, *flags, fails=None):
        before = contents(site.data(name))
        site.run("check", site.data(name), *flags, fails=fails)
        after = contents(site.data(name))
        equal([path for path in {*before, *after} if before.get(path) != after.get(path)], [])

    server = site.open("a")
    sql(server, "create table t as select g, md5(g::text) from generate_series(1, 20000) g")
    server.stop()
    cache = site.data("a") / "bucket/cache"
    (cache / "stray").write_text("x")
    check("a")
    shutil.rmtree(cache)
    (site.data("a") / "bucket/lock").unlink()
    check("a")

    site.refuse("b", "--branch", "typo", fails="does not exist")
    (site.root / "key").write_text("ab" * 32)
    (site.root / "key").chmod(0o600)
    check("b", fails="holds no database")
    check("b", "--encryption-key-file", site.root / "key", fails="holds no database")
    (site.data("b") / "wos").mkdir()
    check("b", fails="CURRENT")
    (site.data("b") / "wos").rmdir()
    equal(value(site.open("b"), "select count(*) from t"), "20000")


@case
def test_a_restored_store_is_not_mixed_with_a_newer_directory(site):
    for run in range(2):
        server = site.open("a")
        sql(server, "create table if not exists t (); insert into t default values")
        server.stop()
        if run == 0:
            shutil.copytree(site.store, site.root / "copy")
    site.store = site.root / "copy"
    site.refuse("a", fails="has an older state")
    equal(value(site.open("a", "--force"), "select count(*) from t"), "1")


@case
def test_a_store_that_is_away(site):
    server = site.open("a", "--commit-to", "disk")
    work = Workload(server)
    stored(server)
    site.store.rename(site.root / "away")
    site.store.mkdir()  # as its mount point would be
    work.insert(server, 300, width=200)
    work.load(server)
    wait_for(lambda: "unmounted" in (status(server, "error") or ""), "the error")
    shutil.rmtree(site.store)
    (site.root / "away").rename(site.store)
    wait_for(lambda: not status(server, "error"), "the recovery")
    sql(server, "select dbaspot_create_branch('dev')")
    equal(sql(site.open("b", "--branch", "dev"), work.QUERY), work.expected())


@case
def test_larger_than_the_cache(site):
    cache = 4 << 20
    server = site.open("a", "--object-store-cache-size", "4MiB", "--row-group-rows", "20000")
    sql(server, "create table t (k int primary key, v bytea)")
    chance = random.Random(SEED)
    with Client(server) as client:
        client.send(wire.query("copy t from stdin"))
        for start in range(0, 200000, 10000):
            client.send(wire.message("d", "".join(f"{k}\t\\\\x{chance.randbytes(200).hex()}\n" for k in range(start, start + 10000)).encode()))
        client.send(wire.message("c"))
        equal(wire.error_of(client.until_ready()), None)
    stored(server)
    equal(sql(server, "select count(distinct v), sum(length(v)) from t"), [["200000", "40000000"]])
    expect(int(status(server, "stored_bytes")) > 9 * cache, "the table is too small")
    wait_for(lambda: int(status(server, "cache_bytes")) <= cache, "the blocks that are being read to go")
    wait_for(lambda: disk_bytes(site.data("a")) < 3 * cache, "the local files to go")
    probe = "select length(v) from t where k = 77777"
    sql(server, probe)
    server.stop()
    server = site.open("a", "--object-store-cache-size", "4MiB")
    equal(sql(server, probe), [["200"]])


@case
def test_damage_is_found(site):
    server = site.open("a")
    work = Workload(server)
    work.load(server)
    server.stop()
    for path in (site.data("a") / "bucket/cache").rglob("*"):
        if path.is_file():
            path.write_bytes(bytes(path.stat().st_size))
    server = site.open("a")
    equal(sql(server, work.QUERY), work.expected())
    server.stop()
    site.lose("a")
    site.open("a").stop()
    largest = max((site.store / "objects").rglob("*"), key=lambda path: path.stat().st_size)
    whole = largest.read_bytes()
    largest.write_bytes(whole[:100] + bytes([whole[100] ^ 1]) + whole[101:])
    site.run("restore", "--object-store", site.store, "--data", site.data("b"), fails="is not as it was written")
    largest.unlink()
    site.run("check", site.data("a"), fails=largest.name)
    site.branch("collect", fails=largest.name)
    largest.write_bytes(whole)
    equal(site.export("b"), site.checksum("a"))


@case
def test_the_cache_and_the_store_mend_each_other(site):
    def largest(folder):
        return max(folder.rglob("*"), key=lambda path: path.stat().st_size)

    def flip(path):
        with path.open("r+b") as file:
            byte = file.read(101)[100]
            file.seek(100)
            file.write(bytes([byte ^ 1]))

    server = site.open("a", "--cache-limit", "1kB")
    sql(server, "create table t with (tier = 'columns') as select md5(g::text) v from generate_series(1, 20000) g", "vacuum")
    server.stop()
    server = site.open("a", "--cache-limit", "1kB")
    query = "select count(distinct v) from t"
    equal(sql(server, query), [["20000"]])
    stored_object = largest(site.store / "objects")
    whole = stored_object.read_bytes()
    for damage in flip, lambda path: path.unlink():
        damage(stored_object)
        site.run("check", url(server))
        expect(stored_object.read_bytes() == whole, "the object has not been uploaded again")

    flip(largest(site.data("a") / "bucket/cache"))
    site.run("check", url(server))
    equal(sql(server, query), [["20000"]])
    flip(largest(site.data("a") / "bucket/cache"))
    flip(stored_object)
    site.run("check", url(server), fails="is not as it was written")
    stored_object.write_bytes(whole)


@case
def test_a_lost_root_is_named(site):
    server = site.open("a")
    sql(server, "create table t as select 1")
    server.stop()
    root = site.store / "root"
    whole = root.read_bytes()
    root.write_bytes(whole[:-1])
    site.branch("list", fails="Put back the newest version")
    root.unlink()
    site.branch("list", fails='"root" is missing')
    site.refuse("a", fails="Put back the newest version")
    root.write_bytes(whole)
    equal(sql(site.open("a"), "table t"), [["1"]])


@case
def test_there_and_back(site):
    server = site.start("a")
    work = Workload(server)
    work.load(server)
    for _ in range(5):
        work.step(server)
    server.stop()
    before = site.checksum("a")
    site.open("a").stop()
    equal(site.checksum("a"), before)
    equal(site.export("b"), before)
    site.store.rename(site.root / "gone")
    server = site.start("b")
    work.step(server)
    equal(sql(server, work.QUERY), work.expected())


@case
def test_backups_and_standbys(site):
    server = site.open("a", *BUSY, "--archive", site.dest)
    work = Workload(server)
    work.load(server)
    stored(server)
    site.backup(server)
    standby = site.start("standby", "--standby-of", url(server))
    for _ in range(5):
        work.step(server)
    server.stop()
    site.run("promote", url(standby))
    standby.stop()
    site.restore("restored")
    equal(len({site.checksum(name) for name in ("a", "standby", "restored")}), 1)


@case
def test_encryption(site):
    site.encrypt()
    server = site.open("a", "--commit-to", "store")
    work = Workload(server)
    work.load(server)
    work.insert(server, 10)
    sql(server, "select dbaspot_create_branch('old')")
    then = work.expected()
    sql(server, "select dbaspot_rotate_data_key()")
    work.load(server)
    work.insert(server, 10)
    kill(server)
    equal(site.has_text(b"secret", "a"), [])
    server = site.open("b", "--force")
    equal(sql(server, work.QUERY), work.expected())
    equal(sql(site.open("old", "--branch", "old"), work.QUERY), then)
    server.stop()
    site.key = ()
    site.refuse("c", fails="encrypt")
    (site.root / "new").write_text("6b" * 32)
    site.refuse("c", "--encryption-key-file", site.root / "new", fails="key")
    server = site.open("b", "--encryption-key", f"file:{site.root / 'new'} file:{site.root / 'key'}")
    sql(server, "select dbaspot_rotate_master_key()")
    server.stop()
    equal(sql(site.open("c", "--encryption-key-file", site.root / "new"), work.QUERY), work.expected())


@case
def test_erasure(site):
    name = random.Random(SEED).randbytes(12).hex()
    server = site.open("a", "--commit-to", "store")
    sql(server, "create table t (k int primary key, v text)", f"insert into t values (1, '{name}'), (2, 'stays')", "checkpoint")
    kill(server)
    server = site.open("a", "--commit-to", "store")
    sql(server, "select dbaspot_create_branch('copy')", "delete from t where k = 1", "vacuum (erase)")
    pending = "select kind, name from dbaspot.erasure where not erased order by 1"
    equal([row[0] for row in sql(server, pending)], ["branch", "history"])
    expect(site.has_text(name.encode()), "the search finds nothing")
    sql(server, "select dbaspot_drop_branch('copy')", "select dbaspot_forget_history()")
    equal(sql(server, pending), [])
    equal(site.has_text(name.encode(), "a"), [])
    equal(sql(server, "table t"), [["2", "stays"]])


@case
def test_an_erasure_reports_backups_without_the_disk(site):
    backups = "select name from dbaspot.erasure where kind = 'backup'"
    server = site.open("a")
    sql(server, "create table t as select 1 as v")
    site.backup(server)
    sql(server, "delete from t", "vacuum (erase)", "insert into t values (2)")
    site.backup(server)
    before = sql(server, backups)
    equal(len(before), 1)
    server.stop()
    equal(sql(site.open("b"), backups), before)


@case
def test_state_beside_the_tables(site):
    """Sequences, prepared transactions and slots are in the store too."""
    flags = ("--commit-to", "store", "--force")
    server = site.open("a", *flags)
    sql(server, "create table t (k serial primary key)", "create publication p for table t",
        "select pg_create_logical_replication_slot('s', 'pgoutput')", "insert into t default values",
        "begin; insert into t default values; prepare transaction 'waits'")
    drawn = int(value(server, "insert into t default values returning k"))
    kill(server)
    server = site.open("b", *flags)
    sql(server, "commit prepared 'waits'")
    expect(int(value(server, "insert into t default values returning k")) > drawn, "the sequence went back")
    equal(value(server, "select count(*) from pg_logical_slot_peek_binary_changes('s', null, null, 'proto_version', '1',"
                        " 'publication_names', 'p') where get_byte(data, 0) = ascii('I')"), "4")


@case
def test_history_is_bounded(site):
    server = site.open("a", *BUSY)
    sql(server, "create table t as select g as k, md5(g::text) as v from generate_series(1, 20000) g")
    for _ in range(8):
        sql(server, "update t set v = md5(v)", "vacuum", "checkpoint")
        time.sleep(0.05)
    wait_for(lambda: disk_bytes(site.store) < 2 * int(status(server, "stored_bytes")) + (1 << 20), "the collection")
    equal(error(server, "select dbaspot_create_branch('early', null, now() - interval '1 hour')"), "72000")


if __name__ == "__main__":
    wire.main()
