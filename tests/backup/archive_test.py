#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The log archive: point-in-time recovery against a model, crashes, outages and timelines.

    tests/backup/archive_test.py DBASPOT [TEST...]
"""

import shutil

from fixture import (
    ROUNDS,
    Workload,
    archived,
    case,
    expect,
    kill,
    sql,
    value,
    wait_for,
    wire,
)

NOW = "select clock_timestamp()"


def recover_to_random_points(site):
    server = site.start("a", "--archive", site.dest)
    work = Workload(server)
    site.backup(server)
    points = []
    for step in range(24 * ROUNDS):
        (work.load if step == 19 else work.step)(server)
        points.append((value(server, NOW), work.expected()))
        if step % 6 == 5:  # every other life archives nothing, and leaves that to the next
            kill(server)
            server = site.start("a", "--archive", site.dest,
                                "--archive-timeout", "1h" if step % 12 == 5 else "20ms")
        if step == 14:
            site.backup(server)
    sql(server, "drop table t")
    server.stop()
    site.run("backup", "verify", site.dest)
    for time, rows in work.random.sample(points, 3 * ROUNDS):
        expect(site.restored(work.QUERY, "--at", time) == rows, f"wrong rows at {time}")
    log = site.run("backup", "log", site.dest, *site.key).splitlines()
    expect("drop" in log[-1] and any("load" in line for line in log), log)
    site.run("backup", "prune", site.dest, "--keep", "1")
    site.restore("b", "--at", points[0][0], fails="no backup")
    site.restore("b", "--at", "2100-01-01", fails="the archive ends at")
    expect(site.restored(work.QUERY, "--at", log[-2].split()[0]) == work.expected(), "before DROP")
    site.restore("b")
    expect(site.checksum("a") == site.checksum("b"), "the contents differ")


def has_plaintext(site):
    return bool(wire.files_with(site.dest, b"secret"))


@case
def test_point_in_time(site):
    recover_to_random_points(site)
    expect(has_plaintext(site), "the test of encryption would prove nothing")


@case
def test_encrypted(site):
    site.encrypt()
    recover_to_random_points(site)
    expect(not has_plaintext(site), "plaintext in the repository")
    (site.root / "key").write_text("11" * 32)
    site.restore("b", fails="key")
    site.key = ()
    site.restore("b", fails="is encrypted")


@case
def test_outage_and_its_bound(site):
    store = site.root / "store"
    store.mkdir()
    (site.root / "unmounted").mkdir()

    def point_at(target):
        (site.root / "link").symlink_to(target)
        (site.root / "link").replace(site.dest)

    def outage(transactions):
        archived(server)
        point_at(site.root / "unmounted")
        for _ in range(transactions):
            work.insert(server, 300, "order by g desc", 300)
            expect(sql(server, "checkpoint", "select retained_bytes <= 4 << 20 and lag_seconds > 0"
                                             " from dbaspot.archive") == [["t"]], "the bound")
        wait_for(lambda: value(server, "select state from dbaspot.archive") == "failing", "failure")
        expect(sum(len(content) for path, content in wire.read_files(site.data("a") / "log") if path.suffix == ".log") <= 6 << 20,
               "too much log")
        point_at(store)
        work.insert(server, 1)
        archived(server)

    point_at(store)
    server = site.start("a", "--archive", site.dest, "--max-slot-wal-keep-size", "4MB")
    work = Workload(server)
    site.backup(server)
    outage(2)
    expect(value(server, "select failed_count > 0 from pg_stat_archiver") == "t", "no failures")
    expect(site.restored(work.QUERY) == work.expected(), "a short outage lost commits")
    outage(10)
    expect("has a gap" in server.text(), "no warning")
    work.insert(server, 1)
    archived(server)
    expect(site.restored(work.QUERY) == work.expected(), "wrong rows after the gap")
    site.restore("b", "--backup", min(path.name for path in store.glob("backups/*")), "--at", "2100-01-01", fails="has a gap")


@case
def test_timelines(site):
    query = "select string_agg(word, ' ' order by word) from t"
    old = site.start("old", "--archive", site.dest)
    sql(old, "create table t (word text)")
    timeline = site.backup(old)["timeline"]
    times = [sql(old, f"insert into t values ('{word}')", NOW)[0][0] for word in "abc"]
    site.backup(old)
    old.stop()
    site.restore("new", "--at", times[0])
    new = site.start("new", "--archive", site.dest)
    sql(new, "insert into t values ('x')")
    new.stop()
    site.run("backup", "prune", site.dest, "--keep", "1")
    site.run("backup", "verify", site.dest)
    expect(site.restored(query) == [["a x"]], "the newest timeline")
    expect(site.restored(query, "--at", times[1]) == [["a b"]], "the timeline of that time")
    expect(site.restored(query, "--timeline", timeline) == [["a b c"]], "the old timeline")

    shutil.copytree(site.data("new"), site.data("clone"))
    for name, word in (("new", "y"), ("clone", "z")):
        server = site.start(name, "--archive", site.dest)
        sql(server, f"insert into t values ('{word}')")
        server.stop()
    expect("does not have" in server.text(), "a file-level copy was not refused")
    expect(site.restored(query) == [["a x y"]], "two histories were mixed")


if __name__ == "__main__":
    wire.main()
