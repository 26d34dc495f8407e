#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Standbys: seeding, following through crashes of either side, promotion and divergence.

    tests/backup/standby_test.py DBASPOT [TEST...]
"""

from fixture import (
    ROUNDS,
    Client,
    Workload,
    archived,
    case,
    expect,
    kill,
    sql,
    url,
    value,
    wait_for,
    wire,
)


def caught_up(standby, work):
    wait_for(lambda: sql(standby, work.QUERY) == work.expected(), "the standby")


@case
def test_follows_through_crashes(site):
    site.encrypt()
    primary = site.start("a")
    work = Workload(primary)
    work.load(primary)
    standby = site.start("b", "--standby-of", url(primary))
    for _ in range(3 * ROUNDS):
        for _ in range(4):
            work.step(primary)
        kill(standby)
        for _ in range(4):
            work.step(primary)
        kill(primary)
        standby = site.start("b", "--standby-of", url(primary))
        primary = site.start("a", "--listen", f"127.0.0.1:{primary.port}")
        caught_up(standby, work)
    work.load(primary)
    caught_up(standby, work)
    expect(value(standby, "select count(*) > 0 from dbaspot.files") == "t", "no columns")
    with Client(standby) as client:
        expect(wire.error_of(client.run("delete from t")) == "25006", "a standby wrote")
    site.backup(standby)
    site.restore("c")
    primary.stop()
    standby.stop()
    expect(site.checksum("a") == site.checksum("b") == site.checksum("c"), "the contents differ")


@case
def test_failover_continues_the_archive(site):
    primary = site.start("a", "--archive", site.dest, "--archive-timeout", "1h")
    work = Workload(primary)
    standby = site.start("b", "--standby-of", url(primary), "--archive", site.dest)
    cascaded = site.start("c", "--standby-of", url(standby))
    site.backup(primary)
    work.load(primary)
    caught_up(standby, work)
    sql(standby, "checkpoint")
    caught_up(cascaded, work)
    cascaded.stop()  # its slot keeps the log from the fork on
    kill(primary)
    expect(value(standby, "select pg_promote()") == "t", "not promoted")
    expect(value(standby, "select pg_is_in_recovery()") == "f", "still in recovery")
    rejoined = site.start("a", "--standby-of", url(standby))
    wait_for(lambda: value(rejoined, "select state from dbaspot.standby") == "streaming", "a slot")
    work.load(standby)
    caught_up(site.start("c", "--standby-of", url(standby)), work)
    archived(standby)
    expect(site.restored(work.QUERY) == work.expected(), "the archive lost commits")
    caught_up(rejoined, work)


@case
def test_divergence_is_refused(site):
    primary = site.start("a")
    work = Workload(primary)
    standby = site.start("b", "--standby-of", url(primary))
    work.insert(primary, 5)
    site.run("promote", url(primary), fails="not a standby")
    site.run("promote", url(standby), fails="the primary is still running")
    expect("detached" in site.run("promote", url(standby), "--force"), "two attached primaries")
    expect(sql(standby, work.QUERY) == work.expected(), "the promotion lost commits")
    expect(sql(primary, "table dbaspot.replication_slots") == [], "the slot was kept")
    work.insert(primary, 1)
    standby.stop()
    site.refuse_start("b", "--standby-of", url(primary), fails="diverged")
    primary.stop()
    site.refuse_start("a", "--standby-of", url(site.start("b")), fails="diverged")
    site.refuse_start("a", "--standby-of", url(site.start("c")), fails="another database")


@case
def test_postgresql_views_show_standbys(site):
    primary = site.start("a")
    standby = site.start("b", "--standby-of", url(primary))
    senders = "select usename, state, sync_state from pg_stat_replication"
    slots = "select slot_type, active from pg_replication_slots"
    receiver = "select status, sender_host from pg_stat_wal_receiver where sender_port > 0"
    wait_for(lambda: sql(primary, senders) == [["postgres", "streaming", "async"]], "a sender")
    wait_for(lambda: sql(standby, receiver) == [["streaming", "127.0.0.1"]], "a receiver")
    expect(sql(primary, slots) == [["physical", "t"]], "no active slot")
    standby.stop()
    wait_for(lambda: not sql(primary, senders), "the sender to end")
    expect(sql(primary, slots) == [["physical", "f"]], "no inactive slot")


@case
def test_switchover_and_back(site):
    primary = site.start("a")
    sql(primary, "create table t (k serial)")
    for turn, name in enumerate("bab", 1):
        standby = site.start(name, "--standby-of", url(primary))
        wait_for(lambda s=standby: sql(s, "select from dbaspot.standby where state = 'streaming'"), "streaming")
        sql(primary, "set synchronous_commit = off", "insert into t default values")
        primary.stop()
        site.run("promote", url(standby))
        primary = standby
        expect(sql(primary, "select count(*), max(k) from t") == [[str(turn)] * 2], "a commit was lost")


@case
def test_a_stale_flag_does_not_demote(site):
    old = site.start("a")
    new = site.start("b", "--standby-of", url(old))
    old.stop()
    site.run("promote", url(new))
    sql(new, "create table t as select 1")
    old = site.start("a", "--standby-of", url(new))
    streaming = "select from dbaspot.standby where state = 'streaming' and to_regclass('t') is not null"
    wait_for(lambda: sql(old, streaming), "the old primary")
    new.stop()  # which waits until its standby has every commit
    site.refuse_start("b", "--standby-of", url(old), fails="is a standby of this one")
    sql(site.start("b"), "insert into t values (2)")


@case
def test_a_stale_flag_does_not_undo_an_offline_promotion(site):
    old = site.start("a")
    site.start("b", "--standby-of", url(old)).stop()
    site.run("promote", "--data", site.data("b"))
    site.refuse_start("b", "--standby-of", url(old), fails="has been promoted")
    site.run("attach", "--data", site.data("b"))
    old.stop()
    site.refuse_start("b", "--standby-of", url(old), fails="has been promoted")
    new = site.start("b")
    sql(new, "create table t as select 1")
    heir = site.start("c", "--standby-of", url(new))
    wait_for(lambda: sql(heir, "select from dbaspot.standby where state = 'streaming'"), "streaming")
    new.stop()
    site.run("promote", url(heir))
    sql(site.start("b", "--standby-of", url(heir)), "table t")


@case
def test_a_standby_without_its_flag_is_a_problem(site):
    primary = site.start("a")
    site.start("b", "--standby-of", url(primary)).stop()
    problems = "select kind, detail ~ 'no primary' from dbaspot.problems"
    standby = site.start("b")
    wait_for(lambda: sql(standby, problems) == [["standby_failing", "t"]], "the problem")
    site.run("promote", url(standby))
    expect(sql(standby, problems) == [], "a primary has a standby's problem")


@case
def test_password_and_lost_slot(site):
    primary = site.start("a")
    work = Workload(primary)
    sql(primary, "create role copier login replication password 'hunter2'", "create user plain")
    primary.stop()
    (site.data("a") / "pg_hba.conf").write_text(
        "host replication copier 127.0.0.1/32 scram-sha-256\nhost all postgres,plain 127.0.0.1/32 trust\n")
    primary = site.start("a")
    site.refuse_start("b", "--standby-of", url(primary, "copier:wrong"), fails="password")
    flags = ("--standby-of", url(primary, "copier:hunter2"))
    site.start("b", *flags).stop()
    wait_for(lambda: not sql(primary, "select from pg_stat_activity where usename = 'copier'"),
             "the connection to end")
    sql(primary, "select pg_drop_replication_slot(slot_name) from dbaspot.replication_slots")
    work.insert(primary, 1)
    sql(primary, "checkpoint")
    standby = site.start("b", *flags)
    wait_for(lambda: "already been removed" in standby.text(), "the warning")
    shown = [sql(standby, text) for text in ("show all", "table pg_settings", "table dbaspot.standby")]
    expect("hunter2" not in standby.text() + str(shown), "the password is shown")
    with Client(standby, user="plain") as client:
        rows = client.rows("select state, upstream, last_error from dbaspot.standby")
        expect(rows == [["failing", None, None]], rows)


@case
def test_log_positions_and_large_objects(site):
    primary = site.start("a")
    sql(primary, "select lo_from_bytea(1, 'a')")
    standby = site.start("b", "--standby-of", url(primary))
    sql(primary, "select lo_put(1, 1, 'b')")
    expect(value(primary, "select sum(size) > 0 from pg_ls_waldir()") == "t", "no log files")
    position = value(primary, "select pg_current_wal_lsn()")
    wait_for(lambda: value(standby, f"select pg_last_wal_replay_lsn() >= '{position}'") == "t", "the standby")
    rows = sql(standby, "select lo_get(1), now() - pg_last_xact_replay_timestamp() < '5 min', pg_is_wal_replay_paused()")
    expect(rows == [["\\x6162", "t", "f"]], rows)


if __name__ == "__main__":
    wire.main()
