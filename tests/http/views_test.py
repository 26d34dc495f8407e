#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The views behind the dashboard, as psql users have them: health, backups, events, lock waits and sizes."""

import pathlib
import subprocess
import tempfile

import web
from web import equal, expect, wait_for, wire

HEALTH = "SELECT status, critical_problems FROM dbaspot.health"
BACKUPS = "SELECT succeeded, user_name, message FROM dbaspot.backups ORDER BY finished_at"
CRASHES = "SELECT node FROM dbaspot.events WHERE message ~ 'crashed'"


def is_refused(client, text):
    return wire.error_of(client.run(text)) == "42501"


def check_backups(program, server, home):
    """A backup succeeds, fails in the client, and fails with its connection."""
    def back_up(to, *flags):
        return subprocess.Popen([program, "backup", server.url, "--to", to, *flags], stdout=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL)

    def latest(count):
        wait_for(lambda: len(server.rows(BACKUPS)) == count, f"backup {count}")
        return server.rows(BACKUPS)[-1]

    (home / "blocked").mkdir()
    (home / "blocked/backups").touch()
    equal(back_up(home / "blocked").wait(), 1)
    succeeded, user, message = latest(1)
    expect((succeeded, user) == ("f", "postgres") and "blocked/backups" in message, message)
    failed = "SELECT detail FROM dbaspot.problems WHERE kind = 'backup_failed'"
    wait_for(lambda: server.rows(failed) == [[message]], "the problem")
    equal(server.rows(failed, user="clerk"), [[None]])
    equal(server.rows(HEALTH, user="clerk"), [["degraded", "0"]])

    slow = back_up(home / "slow", "--max-rate", "1kB")
    wait_for((home / "slow/repository").exists, "the slow backup")
    slow.kill()
    slow.wait()
    equal(latest(2)[2], "a backup failed: its connection ended before it was stored")
    equal(back_up(home / "sound").wait(), 0)
    equal(latest(3)[0], "t")
    wait_for(lambda: not server.rows(failed), "the end of the problem")


def check_blockers(server, connect, options=""):
    server.rows(f"CREATE TABLE t (k int PRIMARY KEY, v text) {options}; INSERT INTO t VALUES (1); CREATE TABLE u (k int)")
    server.rows("BEGIN; LOCK u; PREPARE TRANSACTION 'forgotten'")
    waits = "SELECT pid, blocker_kind, blocker_pid, blocker_gid FROM dbaspot.lock_waits"
    for holds, wants in (("SELECT pg_advisory_lock(1)", "SELECT pg_advisory_xact_lock(1)"),
                         ("BEGIN; UPDATE t SET v = 'a' WHERE k = 1", "UPDATE t SET v = 'b' WHERE k = 1"), (None, "TABLE u")):
        with connect() as holder, connect() as waiter:
            holder_pid, waiter_pid = (client.value("SELECT pg_backend_pid()") for client in (holder, waiter))
            blocker = ["session", holder_pid, None] if holds else ["prepared transaction", None, "forgotten"]
            holder.rows(holds or "SELECT")
            waiter.send(wire.query(wants))
            wait_for(lambda: server.rows(waits), f"the wait of {wants}")
            for user in ("postgres", "clerk"):
                equal(server.rows(waits, user=user), [[waiter_pid, *blocker]])
            holder.rows("ROLLBACK; SELECT pg_advisory_unlock_all()" if holds else "ROLLBACK PREPARED 'forgotten'")
            waiter.until_ready()
        equal(server.rows(waits), [])
    server.rows("BEGIN; DELETE FROM t; PREPARE TRANSACTION 'on a row'")
    with connect() as waiter:
        waiter.send(wire.query("DELETE FROM t"))
        wait_for(lambda: [row[1] for row in server.rows(waits)] == ["prepared transaction"], "the wait for a prepared row")
        server.rows("ROLLBACK PREPARED 'on a row'")
        waiter.until_ready()


def check_sizes(server, options=""):
    """Each of the 2,000 digests has 16 bytes that no compression removes, in the table and in the index."""
    server.rows(f"CREATE TABLE sized (k int PRIMARY KEY, v text) {options}; CREATE INDEX ON sized (v);"
                "INSERT INTO sized SELECT n, md5(n::text) FROM generate_series(1, 2000) n")
    equal(server.rows("SELECT table_bytes > 32000, index_bytes > 32000, total_bytes = table_bytes + index_bytes "
                      "FROM dbaspot.table_sizes WHERE table_name = 'sized'"), [["t", "t", "t"]])


def test_a_single_server(program):
    with tempfile.TemporaryDirectory() as directory:
        server = web.Server(program, directory=directory)
        try:
            server.rows(web.ROLES)
            check_blockers(server, lambda: wire.Client(server))
            check_sizes(server)
            equal(server.rows(HEALTH), [["healthy", "0"]])
            check_backups(program, server, pathlib.Path(directory))
            with wire.Client(server, user="clerk") as clerk:
                expect(is_refused(clerk, "TABLE dbaspot.backups"), "any role reads the backups")
            backups = server.rows(BACKUPS)
        finally:
            server.process.kill()
            server.process.wait()
        for _ in range(2):  # the second start follows a shutdown
            with web.Server(program, directory=directory) as server:
                equal((server.rows(BACKUPS), server.rows(CRASHES)), (backups, [[None]]))


def test_a_sharded_cluster(program):
    with web.Cluster(program) as cluster:
        leader, follower, other = cluster.roles()
        sharded = "WITH (shard_key = 'k', shards = 2)"
        check_blockers(follower, other.connect, sharded)
        check_sizes(follower, sharded)
        check_backups(program, follower, cluster.directory)

        # Without a quorum, nobody can record the beginning of the outage until it has ended.
        lost = sorted([node.id()] for node in (follower, other))
        follower.kill()
        other.kill()
        wait_for(lambda: "problem no_quorum" in leader.text(), "the loss of the quorum")
        equal(leader.local("SELECT status FROM dbaspot.health"), [["critical"]])
        (restarted,), = leader.local("SELECT now()")
        follower.start()
        other.start()
        outage = f"SELECT kind, time < '{restarted}' FROM dbaspot.events WHERE message ~ 'no leader with a quorum' ORDER BY time"
        wait_for(lambda: leader.local(outage) == [["problem", "t"], ["resolution", "f"]], "the outage's events")
        wait_for(lambda: sorted(leader.local(CRASHES)) == lost, "the crashes' events")


web.wire.main()
