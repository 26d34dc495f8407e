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
    site.restore("b", "--at", "2000-01-01", fails='"dbaspot backup list" shows')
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
    site.restore("new", "--at", times[0], "--attach")
    new = site.start("new", "--archive", site.dest)
    sql(new, "insert into t values ('x')")
    new.stop()
    site.run("backup", "prune", site.dest, "--keep", "1")
    site.run("backup", "verify", site.dest)
    expect(site.restored(query) == [["a x"]], "the newest timeline")
    expect(site.restored(query, "--at", times[1]) == [["a b"]], "the timeline of that time")
    expect(site.restored(query, "--timeline", timeline) == [["a b c"]], "the old timeline")

    site.refuse_start("old", fails="another server has replaced this one")
    site.start("old", "--archive", "off").stop()


@case
def test_a_restore_asks_which_of_two_live_timelines(site):
    first = site.start("a", "--archive", site.dest)
    sql(first, "create table t as select 'shared' as word")
    archived(first)
    site.restore("b", "--attach")
    second = site.start("b", "--archive", site.dest)
    for server, word in ((second, "b"), (first, "a")):
        sql(server, f"insert into t values ('{word}')")
        server.stop()
    site.restore("c", fails="--timeline")
    found = {str(site.restored("table t order by 1", "--timeline", path.name)) for path in site.dest.glob("timelines/*")}
    expect(found == {str([[word], ["shared"]]) for word in "ab"}, found)


@case
def test_an_original_beside_its_replacement_is_reported(site):
    """The replacement has the last commit, so only the time of its claim shows that both have run at once."""
    first = site.start("a", "--archive", site.dest)
    sql(first, "create table t as select 'shared' as word")
    archived(first)
    old = site.listing()["backups"][0]["timeline"]
    site.restore("b", "--attach")
    second = site.start("b", "--archive", site.dest)
    archived(second)
    wait_for(lambda: sql(first, "select kind, detail ~ 'has replaced' from dbaspot.problems") == [["archive_failing", "t"]], "a problem")
    sql(first, "insert into t values ('a')")
    expect(value(first, "select state from dbaspot.archive") == "failing", "the original is content")
    first.stop()
    sql(second, "insert into t values ('b')")
    archived(second)
    site.restore("c", fails="--timeline")
    expect(site.restored("table t order by 1", "--timeline", old) == [["a"], ["shared"]], "the original's commit is lost")
    site.backup(second)
    site.run("backup", "prune", site.dest, "--keep", "1")
    expect(site.restored("table t order by 1") == [["b"], ["shared"]], "pruning has not ended the question")


@case
def test_a_trial_that_is_attached_later_has_no_rival(site):
    first = site.start("a", "--archive", site.dest)
    sql(first, "create table t as select 'shared' as word")
    archived(first)
    site.restore("b")
    second = site.start("b", "--archive", site.dest)
    sql(first, "insert into t values ('a')")
    first.stop()
    sql(second, "select dbaspot_attach()", "insert into t values ('b')")
    archived(second)
    expect(site.restored("table t order by 1") == [["b"], ["shared"]], "the restore follows the wrong timeline")


@case
def test_a_successor_with_only_a_backup_refuses_the_original(site):
    site.start("a", "--archive", site.dest).stop()
    site.restore("b", "--attach")
    site.backup(site.start("b"))
    expect(len(list(site.dest.glob("heads/*"))) <= 1, "the successor has archived log")
    site.refuse_start("a", fails="another server has replaced this one")


@case
def test_pruning_spares_a_timeline_with_newer_commits(site):
    first = site.start("a", "--archive", site.dest)
    sql(first, "create table t as select 'shared' as word")
    archived(first)
    old = site.listing()["backups"][0]["timeline"]
    site.restore("b", "--attach")
    site.backup(site.start("b"))
    sql(first, "insert into t values ('a')")
    first.stop()
    expect("removed 0 backups" in site.run("backup", "prune", site.dest, "--keep", "1"), "a backup is gone")
    expect(site.restored("table t order by 1", "--timeline", old) == [["a"], ["shared"]], "the original's commit is lost")


@case
def test_a_restore_asks_which_of_two_timelines_without_log(site):
    first = site.start("a")
    site.backup(first)
    site.restore("b", "--attach")
    site.backup(site.start("b"))
    sql(first, "create table t ()")
    site.backup(first)
    site.restore("c", fails="--timeline")


@case
def test_a_twin_stops_archiving(site):
    """Both start from one snapshot of the volume, before either has a later commit."""
    server = site.start("a", "--archive", site.dest)
    sql(server, "create table t (word text)")
    server.stop()
    shutil.copytree(site.data("a"), site.data("b"), ignore=shutil.ignore_patterns("dbaspot.role"))
    (site.data("b") / "dbaspot.role").hardlink_to(site.data("a") / "dbaspot.role")
    original, twin = site.start("a"), site.start("b")
    sql(original, "insert into t values ('original')")
    archived(original)
    sql(twin, "insert into t values ('twin')")
    wait_for(lambda: "does not have" in twin.text(), "the refusal")
    twin.process.terminate()
    expect(twin.process.wait() == 1 and "lacks the last commits" in twin.text(), "the stop hid the missing commit")
    expect(site.restored("table t") == [["original"]], "two histories were mixed")


@case
def test_an_archive_that_was_rolled_back_is_noticed(site):
    server = site.start("a", "--archive", site.dest)
    work = Workload(server)
    archived(server)
    shutil.copytree(site.dest, site.root / "older")
    work.insert(server, 1)
    archived(server)
    site.dest.rename(site.root / "hidden")
    (site.root / "older").rename(site.dest)
    work.insert(server, 1)
    wait_for(lambda: "no longer has the log" in server.text(), "the warning")
    archived(server)
    expect(site.restored(work.QUERY) == work.expected(), "the archive lost commits")


@case
def test_a_directory_without_a_role_keeps_its_log(site):
    site.start("a", "--archive", site.dest).stop()
    (site.data("a") / "dbaspot.role").unlink()
    site.refuse_start("a", fails="--archive off")
    site.start("a", "--archive", site.dest).stop()
    server = site.start("a")
    archived(server)
    server.stop()
    site.start("a", "--archive", "off").stop()
    expect(sql(site.start("a"), "select from dbaspot.archive union all select from dbaspot.replication_slots") == [], "it still archives")


if __name__ == "__main__":
    wire.main()
