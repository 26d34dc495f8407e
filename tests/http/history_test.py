#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The history of the metrics outlives a restart, a crash, a damaged file and the death of nodes."""

import pathlib
import subprocess
import tempfile
import time

import web
from web import Api, equal, wait_for


def series(server):
    return Api(server).rows("SELECT dbaspot_metrics(300)")[0][0]


def await_runs(server, count):
    """Waits for so many whole runs of the job that saves the samples. Every second run copies them to the other nodes."""
    def runs():
        return Api(server).rows("SELECT runs::int + (state = 'running')::int, state FROM dbaspot.jobs WHERE name = 'metrics'")[0]

    begun, _ = runs()
    wait_for(lambda: (now := runs())[0] >= begun + count and now[1] == "idle", "the job's runs")


def test_restart(program):
    with tempfile.TemporaryDirectory() as home:
        with web.Server(program, directory=home) as server:
            server.rows(web.ROLES)
            subprocess.run([program, "backup", server.url, "--to", f"{home}/backups"], check=True, capture_output=True)
            wait_for(lambda: any(series(server)[0]["backup_success_time_seconds"]), "a sample after the backup")
            (before,) = series(server)
        with web.Server(program, directory=home) as server:
            wait_for(lambda: len(set(series(server)[0]["start_time_seconds"])) == 2, "a sample of the second run")
            (after,) = series(server)
            for name in ("time", "queries", "p99_seconds"):
                equal(after[name][:len(before[name])], before[name])
            equal(after["backup_success_time_seconds"][-1], before["backup_success_time_seconds"][-1])
        (saved,) = pathlib.Path(home).rglob("metrics")
        saved.write_bytes(saved.read_bytes()[:-1])
        with web.Server(program, directory=home) as server:
            equal([moment for moment in series(server)[0]["time"] if moment in before["time"]], [])


def test_crash(program):
    with tempfile.TemporaryDirectory() as home:
        server = web.Server(program, directory=home)
        try:
            server.rows(web.ROLES)
            wait_for(lambda: series(server)[0]["time"], "a sample")
            before = series(server)[0]["time"]
            await_runs(server, 1)
        finally:
            server.process.kill()
            server.process.wait()
        with web.Server(program, directory=home) as server:
            equal(series(server)[0]["time"][:len(before)], before)


def test_encrypted(program):
    with tempfile.TemporaryDirectory() as home:
        saved, key = pathlib.Path(home, "data/metrics"), pathlib.Path(home, "key")
        key.write_text("5a" * 32)
        flags = ("--encryption-key", f"file:{key}")
        with web.Server(program, directory=home) as server:
            server.rows(web.ROLES)
        web.expect(b"queries" in saved.read_bytes(), "a plain file names its metrics")
        subprocess.run([program, "encrypt", saved.parent, *flags], check=True, capture_output=True)
        web.expect(not saved.exists(), "the conversion left the plain file")
        with web.Server(program, *flags, directory=home) as server:
            wait_for(lambda: series(server)[0]["time"], "a sample")
            before = series(server)[0]["time"]
            server.rows("SELECT dbaspot_rotate_data_key()")
        web.expect(b"queries" not in saved.read_bytes(), "the file is plain")
        with web.Server(program, *flags, directory=home) as server:
            equal(series(server)[0]["time"][:len(before)], before)


def test_events_outlast_encryption_and_rotation(program):
    events = "SELECT time, message FROM dbaspot.events WHERE message ~ 'backup'"
    with tempfile.TemporaryDirectory() as home:
        saved, key = pathlib.Path(home, "data/events"), pathlib.Path(home, "key")
        key.write_text("5a" * 32)
        flags = ("--encryption-key", f"file:{key}")
        with web.Server(program, directory=home) as server:
            subprocess.run([program, "backup", server.url, "--to", f"{home}/backup"], check=True, capture_output=True)
            wait_for(lambda: server.rows(events), "the backup's event")
            before = server.rows(events)
        web.expect(b"backup" in saved.read_bytes(), "a plain file has the messages")
        subprocess.run([program, "encrypt", saved.parent, *flags], check=True, capture_output=True)
        for _ in range(2):
            web.expect(b"backup" not in saved.read_bytes(), "the file is plain")
            with web.Server(program, *flags, directory=home) as server:
                equal(server.rows(events), before)
                equal(server.rows("SELECT dbaspot_rotate_data_key()"), [["t"]])


def test_dead_leader(program):
    with web.Cluster(program) as cluster:
        leader, follower, _ = cluster.roles()
        dead = int(leader.id())
        wait_for(lambda: series(leader)[0]["time"], "a sample")
        await_runs(leader, 2)
        leader.kill()
        killed = time.time()
        cluster.leader()
        live = series(follower)
        (absent,) = live[0]["absent"]
        equal((len(live), absent["node"]), (2, dead))
        web.expect(killed - 15 < absent["time"][-1] <= killed, absent["time"])


web.wire.main()
