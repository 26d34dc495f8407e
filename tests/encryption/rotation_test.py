#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rotation of master and data keys and conversion of directories, with key files: under load, with backups and standbys,
and killed at their steps. Every fifth step is taken; SOAK=1 takes all, as src/storage/keys/rotation_test.c always does."""

import itertools
import os
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

import support
from nodes import STEADY
from support import Client, Cluster, Workload, archived, case, expect, key_file, kill, sql, url, value, wait_for, wire

STRIDE = 1 if os.environ.get("SOAK") else 5
KEYS = "SELECT key_id, state FROM dbaspot.encryption_keys"


def killing(site, moment):
    """The words that run a command until that moment of kill_at.c."""
    return ("env", f"LD_PRELOAD={Path(site.program).parent / 'tests/encryption/libkill_at.so'}", f"KILL_AT={moment}",
            f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0")


def use_masters(site, *uris):
    (site.root / "masters").write_text("\n".join(uris))
    site.key = ("--encryption-key", f"list:{site.root / 'masters'}")


def fill(site, name):
    """A killed server with rows in the column store, the row store and the log."""
    server = site.start(name)
    work = Workload(server)
    work.insert(server, 1500)
    sql(server, "vacuum")
    work.insert(server, 20)
    sql(server, "checkpoint")
    work.insert(server, 20)
    kill(server)
    return work


def fresh_copy(site, name):
    shutil.rmtree(site.data("copy"), ignore_errors=True)
    return shutil.copytree(site.data(name), site.data("copy"))


def error_of(server, statement, **parameters):
    with Client(server, **parameters) as client:
        client.send(wire.query(statement))
        return wire.error_of(client.until_ready())


@case
def test_rotation_under_load_keeps_backups_and_standbys(site):
    first, second = key_file(site.root / "first"), key_file(site.root / "second")
    use_masters(site, first)
    primary = site.start("primary", "--archive", site.dest)
    work = Workload(primary)
    work.load(primary)
    standby = site.start("standby", "--standby-of", url(primary))
    old_backup, old_rows = site.backup(primary)["id"], work.expected()
    old_keys = support.data_keys(site.data("primary"), site.root / "first")
    use_masters(site, second, first)
    load = threading.Thread(target=lambda: [work.step(primary) for _ in range(60 // STRIDE)])
    load.start()
    rounds = 0
    while load.is_alive() or not rounds:
        rounds += 1
        for server in (primary, standby):
            expect(value(server, "SELECT dbaspot_rotate_master_key() AND dbaspot_rotate_data_key()") == "t", "incomplete")
    expect(sql(primary, KEYS) == [[str(rounds), "active"]], sql(primary, KEYS))
    expect(sql(primary, "SELECT provider, master_key, now() - created_at < '5 min' FROM dbaspot.encryption_keys")
           == [["file", second, "t"]], "the view does not show the new master key")
    expect(not old_keys & support.data_keys(site.data("primary"), site.root / "second"), "the old data key is still there")
    wait_for(lambda: sql(standby, work.QUERY) == work.expected(), "the standby")
    archived(primary)
    expect(site.restored(work.QUERY) == work.expected(), "the old backup and the log after it")
    use_masters(site, first)
    expect(site.restored(work.QUERY, "--backup", old_backup) == old_rows, "the old backup with the old master key")
    site.restore("scratch", fails="List every master key")
    use_masters(site, second)
    site.backup(primary)
    expect(site.restored(work.QUERY) == work.expected(), "the new backup with the new master key")
    site.run("backup", "verify", site.dest)
    kill(primary)
    standby.stop()
    expect(site.checksum("primary") == site.checksum("standby"), "the standby differs")
    site.refuse_start("primary", "--encryption-key", first, fails="is not the data directory's")


@case
def test_a_kill_during_rotation_loses_nothing(site):
    first, second = key_file(site.root / "first"), key_file(site.root / "second")
    use_masters(site, first)
    work = fill(site, "original")
    for moment in itertools.count(1, STRIDE):
        use_masters(site, second, first)
        server = wire.Server(site.program, *site.key, directory=str(fresh_copy(site, "original").parent),
                             before=killing(site, moment))
        site.servers.append(server)
        try:
            sql(server, "SELECT dbaspot_rotate_master_key()", "SELECT dbaspot_rotate_data_key()")
            break
        except (EOFError, OSError):
            expect(server.process.wait() == -signal.SIGKILL, "the server has crashed")
        server = site.start("copy")
        expect(sql(server, work.QUERY) == work.expected(), f"rows were lost at moment {moment}")
        expect(value(server, "SELECT dbaspot_rotate_master_key() AND dbaspot_reencrypt()") == "t" and
               len(sql(server, KEYS)) == 1, f"an old key stays after moment {moment}")
        kill(server)
        use_masters(site, second)
        site.checksum("copy")
    expect(moment > 15, f"only {moment} moments")


@case
def test_a_kill_during_conversion_loses_nothing(site):
    work = fill(site, "plain")
    checksum = site.checksum("plain")
    expect(support.find_secrets(support.files_below(site.data("plain")), [b"secret"]), "the plain files show nothing")
    use_masters(site, key_file(site.root / "master"))
    for moment in itertools.count(1, STRIDE):
        data = fresh_copy(site, "plain")
        code = subprocess.run([*killing(site, moment), site.program, "encrypt", data, *site.key], check=False).returncode
        expect(code in (0, -signal.SIGKILL), f"exit code {code}")
        if (data / "key.converting").exists():
            site.refuse_start("copy", *site.key, fails="is partly encrypted")
            site.run("encrypt", data, "--encryption-key", key_file(site.root / "other"), fails="is not the data directory's")
        if code:
            site.run("encrypt", data, *site.key)
        expect(site.checksum("copy") == checksum, f"rows were lost at moment {moment}")
        expect(not support.find_secrets(support.files_below(data), [b"secret"]), f"plaintext stays after moment {moment}")
        if code == 0:
            break
    expect(moment > 15, f"only {moment} moments")
    server = site.start("copy")
    work.insert(server, 10)
    expect(sql(server, work.QUERY) == work.expected(), "rows are missing")
    site.run("encrypt", data, *site.key, fails="already in use")
    site.run("encrypt", site.root / "nowhere", *site.key, fails="is not a data directory")
    site.run("encrypt", data, fails="Usage", code=2)


@case
def test_only_superusers_rotate(site):
    plain = site.start("plain")
    expect(error_of(plain, "SELECT dbaspot_rotate_data_key()") == "55000" and not sql(plain, KEYS), "a plain directory")
    site.encrypt()
    server = site.start("encrypted")
    sql(server, "CREATE USER clerk", "CREATE USER monitor IN ROLE pg_monitor")
    for user, rows in (("clerk", "0"), ("monitor", "2")):
        for function in ("rotate_master_key", "rotate_data_key", "reencrypt"):
            expect(error_of(server, f"SELECT dbaspot_{function}()", user=user) == "42501", f"{user} may call {function}")
        with Client(server, user=user) as client:
            expect(client.value("SELECT (SELECT count(*) FROM dbaspot.encryption_keys) + count(*) FROM dbaspot.tls") == rows, user)


@case
def test_the_embedded_database_rotates(site):
    use_masters(site, key_file(site.root / "master"))
    support.embedded(site, "own", "CREATE TABLE t AS SELECT 42 AS a")
    expect(support.embedded(site, "own", "SELECT dbaspot_rotate_data_key()") == "t", "incomplete")
    expect(support.embedded(site, "own", "SELECT a, key_id FROM t, dbaspot.encryption_keys") == "42|1", "not rotated")


@case
def test_the_audit_log_follows_the_master_key(site):
    first, second = key_file(site.root / "first"), key_file(site.root / "second")
    use_masters(site, first)
    server = site.start("primary", "--audit-dir", site.root / "audit")
    use_masters(site, second, first)
    sql(server, "SELECT dbaspot_rotate_master_key()")
    server.stop()
    use_masters(site, second)
    expect(value(site.start("primary", "--audit-dir", site.root / "audit"), "SELECT healthy FROM dbaspot.audit") == "t", "no audit")


@case
def test_no_replica_keeps_the_old_master_key(site):
    first, second = key_file(site.root / "first"), key_file(site.root / "second")
    use_masters(site, first)

    def keyrings_under_the_first(node):
        return [path for path in wire.list_files(node.data) if path.name == "key" and first.encode() in path.read_bytes()]

    with Cluster(site.program, 1, (*STEADY, *site.key)) as cluster:
        founder = cluster.leader()
        founder.rows("CREATE TABLE t (id int PRIMARY KEY) WITH (shard_key = 'id', shards = 2); INSERT INTO t VALUES (1), (2)")
        use_masters(site, second, first)
        joiner = cluster.add()
        wait_for(lambda: cluster.leader().rows("SELECT min(cardinality(replicas)) FROM dbaspot.sets") == [["2"]], "the replicas")
        expect(len(keyrings_under_the_first(founder)) >= 4, "the founder's keyrings were not found")
        wait_for(lambda: not keyrings_under_the_first(joiner), "new wrappings of the snapshots' keys")

        founder.kill()
        state = Path(founder.data, "sets/1/raft/state")
        intact = state.read_bytes()
        state.write_bytes(intact[:-1])  # this replica does not open
        founder.start().ready()
        with founder.connect() as client:
            error = wire.error_of(client.run("SELECT dbaspot_rotate_master_key()"))
            if error == "40001":  # it was elected, and has handed over because of that replica
                error = wire.error_of(client.run("SELECT dbaspot_rotate_master_key()"))
            expect(error == "55006", f"a rotation that has missed a replica gives {error}")
        founder.kill()
        state.write_bytes(intact)
        founder.start().ready().rows("SELECT dbaspot_rotate_master_key()")
        expect(not keyrings_under_the_first(founder), keyrings_under_the_first(founder))
        cluster.stop()
        use_masters(site, second)
        for node in cluster.nodes:
            node.start()
        cluster.await_health()
        expect(cluster.leader().rows("SELECT count(*) FROM t") == [["2"]], "rows are missing")


@case
def test_a_rotation_waits_for_a_growing_copy(site):
    use_masters(site, key_file(site.root / "first"))
    with Cluster(site.program, 1, (*STEADY, *site.key)) as cluster:
        node = cluster.leader()
        copy = Path(node.data, "raft/incoming")
        copy.mkdir()
        shutil.copy(Path(node.data, "key"), copy)

        def receive():
            for piece in range(26):  # for longer than a rotation waits for a closed replica
                (copy / str(piece)).write_bytes(os.urandom(8192))
                time.sleep(0.5)
            shutil.rmtree(copy)

        receiver = threading.Thread(target=receive)
        receiver.start()
        try:
            expect(node.rows("SELECT dbaspot_rotate_data_key()") == [["t"]], "the rotation is incomplete")
            expect(not (copy / "key").exists(), "the rotation has not waited")
        finally:
            receiver.join()


support.wire.main()
