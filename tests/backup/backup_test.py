#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups to a directory: consistency, increments, damage, pruning, privileges, the checksum.

    tests/backup/backup_test.py DBASPOT [TEST...]
"""

import os
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from fixture import Client, Workload, archived, case, expect, sql, url, wait_for, wire

BULK = ("create table bulk (id int primary key, word text)",
        "insert into bulk select g, md5(g::text) from generate_series(1, 40000) g", "vacuum")


@case
def test_consistent_under_writes(site):
    server = site.start("a")
    sql(server, "create table bank as select g id, 0 n from generate_series(0, 2999) g",
        "create table moves (i int)")
    done, acknowledged = threading.Event(), []

    def transfer():
        while not done.is_set():
            i = len(acknowledged)
            sql(server, f"update bank set n = n + 1 where id = {i * 7 % 3000};"
                        f" insert into moves values ({i})", "vacuum" if i % 9 == 0 else "")
            acknowledged.append(i)

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(transfer)
        try:
            taken = [(len(acknowledged), site.backup(server)["id"]) for _ in range(3)]
        finally:
            done.set()
        writer.result()
    for before, name in taken:
        [[total, moves]] = site.restored("select sum(n), (select count(*) from moves) from bank",
                                         "--backup", name)
        expect(total == moves and int(moves) >= before, (total, moves, before))


@case
def test_incremental_and_prune(site):
    server = site.start("a")
    sql(server, *BULK)
    first = site.backup(server)
    sql(server, "insert into bulk select g, md5(g::text) from generate_series(40001, 40400) g")
    second = site.backup(server)
    expect(second["written_bytes"] < first["written_bytes"] * 0.05, (first, second))
    (site.dest / "data" / "notes.txt").write_text("not ours")
    site.run("backup", "prune", site.dest, "--keep", "1", "--dry-run")
    expect(site.restored("select count(*) from bulk", "--backup", first["id"]) == [["40000"]], 1)
    site.run("backup", "prune", site.dest, "--keep", "1")
    expect(site.listing()["backups"] == [second], "the wrong backup was pruned")
    expect(site.restored("select count(*) from bulk") == [["40400"]], 2)
    sql(server, "drop table bulk")
    wait_for(lambda: not os.listdir(site.data("a") / "ros"), "the files to go")
    site.backup(server)
    site.run("backup", "prune", site.dest, "--keep", "1")
    left = sum(path.stat().st_size for path in site.dest.glob("data/*"))
    expect(left < first["written_bytes"] / 4 and (site.dest / "data/notes.txt").exists(), left)
    site.run("backup", "verify", site.dest)


@case
def test_damage_is_named(site):
    server = site.start("a", "--archive", site.dest)
    work = Workload(server)
    work.load(server)
    site.backup(server)
    for _ in range(3):
        work.insert(server, 1)
        archived(server)
    server.stop()
    site.run("backup", "prune", site.dest, "--keep", "1")
    chunk = max(site.dest.glob("data/*"), key=os.path.getsize)
    manifest = next(site.dest.glob("backups/*"))
    for path in (chunk, manifest, *sorted(site.dest.glob("log/*"))[-2:]):
        good = path.read_bytes()
        flipped = bytearray(good)
        flipped[work.random.randrange(len(good))] ^= 1
        for bad in (flipped, good[:work.random.randrange(len(good))], None):
            path.unlink()
            if bad is not None:
                path.write_bytes(bad)
            named = "no backup" if path == manifest and bad is None else path.name
            site.run("backup", "verify", site.dest, fails=named)
            site.restore("b", fails=named)
        path.write_bytes(good)
    expect(site.restored(work.QUERY) == work.expected(), "wrong rows")


@case
def test_rate_limit_and_interruptions(site):
    server = site.start("a")
    sql(server, *BULK)

    def slow(*arguments):
        process = subprocess.Popen([site.program, *arguments, "--max-rate", "20kB", "--progress"],
                                   stderr=subprocess.PIPE, text=True)
        expect("%" in process.stderr.readline(), "no progress")
        return process

    for number in (signal.SIGINT, signal.SIGKILL):
        with slow("backup", url(server), "--to", site.dest) as process:
            site.run("backup", "prune", site.dest, "--keep", "1", fails="is running")
            process.send_signal(number)
        expect(process.returncode and not site.listing()["backups"], "a partial backup is listed")
    wait_for(lambda: not os.listdir(site.data("a") / "export"), "the checkpoints to close")
    started = time.monotonic()
    size = site.backup(server, "--full", "--max-rate", "1MB")["bytes"]
    expect(time.monotonic() - started > 0.9 * size / 2**20, "faster than the limit")
    site.data("b").mkdir()
    restore = ("restore", "--from", site.dest, "--data", site.data("b"))
    with slow(*restore) as process:
        process.kill()
    site.refuse_start("b", fails="unfinished restore")
    site.run(*restore)
    site.run(*restore, fails="not empty")
    server.stop()
    expect(site.checksum("a") == site.checksum("b"), "the contents differ")


@case
def test_refusals(site):
    server = site.start("a")
    sql(server, "create role plain login", "create role copier login replication")
    site.run("backup", url(server, "plain"), "--to", site.dest, fails="REPLICATION")
    site.run("backup", url(server, "copier"), "--to", site.dest)
    site.run("backup", url(site.start("other")), "--to", site.dest, fails="another database")
    site.run("backup", "list", site.root / "nothing", fails="holds no backups")
    site.run("backup", url(server), fails="--to is required", code=2)
    site.run("backup", "prune", site.dest, "--keep", "0", fails="--keep", code=2)
    site.restore("b", "--at", "soon", fails="soon")
    output = site.run("backup", url(server, "copier:hunter2%zz"), "--to", site.dest, fails="URL")
    expect("hunter2" not in output, output)
    with Client(server, user="copier", replication="dbaspot-1") as client:
        expect(wire.error_of(client.run("CHECKPOINT 0")) is None, "no checkpoint")
        for command in ("", "select 1", "HASH 99999", "FETCH 0 1 18446744073709551615", "HASH"):
            expect(wire.error_of(client.run(command)) == "08P01", command)
        sql(server, "alter role copier noreplication")
        expect(wire.error_of(client.run("HASH 0")) == "42501", "the privilege was revoked")
    with Client(server, user="plain") as client:
        for call in ("pg_promote()", "pg_drop_replication_slot('x')"):
            expect(wire.error_of(client.run(f"select {call}")) == "42501", call)


@case
def test_checksum_follows_values_not_tiers(site):
    def after(*statements):
        server = site.start("a")
        sql(server, *statements)
        server.stop()
        return site.checksum("a")

    rows = after("create table v (id int primary key, a numeric, b numeric(30,2), c text,"
                 " d interval, e jsonb, f float8, g int[]) with (tier = rows)",
                 "insert into v select i, i / 7.0, i, nullif(i % 5, 0), i * interval '1 s',"
                 " to_jsonb(i), i / 3.0, array[i] from generate_series(1, 2000) i",
                 "alter table v add h int default 3")
    expect(after("alter table v set (tier = columns)", "vacuum", "analyze") == rows, "tiers count")
    expect(os.listdir(site.data("a") / "ros"), "the table was not moved")
    expect(after("update v set c = '' where id = 5") != rows, "NULL equals the empty string")
    expect(after("update v set c = null where id = 5") == rows, "history counts")
    expect(after("create role someone") != rows, "roles do not count")


if __name__ == "__main__":
    wire.main()
