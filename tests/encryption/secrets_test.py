#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A planted plaintext and the bytes of all keys occur in no data, log, spill, backup or audit file, and in no traffic between
nodes. Each search is first shown to find the plaintext where there is no encryption."""

import contextlib
import os
import resource
import secrets
import signal
import struct
from pathlib import Path

import support
from nodes import CLUSTER_PORT, STEADY
from support import Client, Cluster, Recorder, case, expect, files_below, find_secrets, key_file, sql, wait_for

WORD = "x" + secrets.token_hex(12)


def unnamed_files(server):
    """Temporary files are seen only through their descriptors, which a non-dumpable process shows only to root."""
    found = {}
    for path in Path(f"/proc/{server.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if "/data/tmp/" in os.readlink(path):
                found[os.readlink(path)] = path.read_bytes()
    return found


def file_keys(contents, data_keys):
    """The keys that are derived for each file and log segment."""
    salts = [content[16:32] if content[7:8] == b"E" else content[32:48]
             for content in contents.values() if content[:8] in (b"dbaspotE", b"dbaspotL")]
    return {support.derive(key, salt) for key in data_keys for salt in salts}


@case
def test_a_transaction_larger_than_memory(site):
    site.encrypt()
    server = site.start("primary", "--memory-limit", "24MB")
    rows = 40000
    with Client(server) as client:
        client.rows("CREATE TABLE t (id int PRIMARY KEY, note text) WITH (tier = rows); BEGIN")  # no bulk load
        client.rows(f"INSERT INTO t SELECT g, repeat('{WORD}' || g, 30) FROM generate_series({rows}, 1, -1) g")
        client.rows("SAVEPOINT s; DELETE FROM t WHERE id % 100 = 0; ROLLBACK TO s")
        if os.geteuid() == 0:
            spilled = {name: content for name, content in unnamed_files(server).items() if "paged" in name}
            expect(sum(len(content.replace(b"\0", b"")) for content in spilled.values()) > 4 << 20, "little was paged out")
            expect(not find_secrets(spilled, [WORD.encode()]), "the paged file has plaintext")
        client.rows("COMMIT")
        support.kill(server)
    server = site.start("primary", "--memory-limit", "24MB")
    expect(sql(server, f"SELECT count(*) FROM t WHERE note = repeat('{WORD}' || id, 30)") == [[str(rows)]], "rows are missing")


@case
def test_a_converted_sharded_cluster_shows_nothing(site):
    master = site.root / "master"
    flags = ("--encryption-key", key_file(master))
    small = ("--log-segment-size", "1MB", "--row-group-rows", "1000", "--cluster-timeout", "30s", "--archive-timeout", "50ms")
    with Cluster(site.program, 0, (*STEADY, *small)) as cluster, contextlib.ExitStack() as stack:
        recorders = []

        def add():
            node = cluster.new()
            recorders.append(stack.enter_context(Recorder((node.host, CLUSTER_PORT), node.host)))
            node.flags = ("--cluster-advertise", f"{node.host}:{recorders[-1].port}")
            return node

        def write(node, first):
            for table in ("whole", "sharded"):
                node.rows(f"INSERT INTO {table} SELECT g, '{WORD}' || g FROM generate_series({first}, {first + 1499}) g")

        def expect_rows(node, count):
            expect(node.rows(f"SELECT count(*) FROM whole JOIN sharded USING (id, note) WHERE note = '{WORD}' || id")
                   == [[str(count)]], "rows are missing")

        add().start().ready()
        add().start().ready()
        cluster.leader().rows("CREATE TABLE whole (id int PRIMARY KEY, note text);"
                              "CREATE TABLE sharded (id int PRIMARY KEY, note text) WITH (shard_key = 'id', shards = 2)")
        write(cluster.leader(), 1)
        for node in cluster.nodes:
            node.kill()
        plain = find_secrets(files_below(cluster.directory), [WORD.encode()])
        expect(any("/sets/" in name and "/raft/log/" in name for name in plain), f"plaintext is only in {plain}")
        for node in cluster.nodes:
            site.run("encrypt", node.data, *flags)
        cluster.flags += (*flags, "--archive", str(site.dest))
        add()  # which starts from a snapshot
        for node in cluster.nodes:
            node.flags += ("--audit-dir", node.disk / "audit")
            node.start()
        cluster.settle()
        follower = cluster.roles()[-1]
        write(follower, 1501)
        follower.rows("VACUUM")
        site.run("backup", cluster.leader().url, "--to", site.dest)
        wait_for(lambda: cluster.leader().rows("SELECT bool_and(cardinality(replicas) = 3) FROM dbaspot.sets") == [["t"]],
                 "the replicas on the new node")
        cluster.await_logs()
        cluster.await_health()  # a later snapshot would bring its sender's data key
        seen = files_below(cluster.directory)
        keys = support.data_keys(cluster.directory, master)
        for node in cluster.nodes:
            def rotated(node=node):
                with contextlib.suppress(support.wire.Failed):  # a replica of a set is being reopened
                    return node.rows("SELECT dbaspot_rotate_data_key()") == [["t"]]
            wait_for(rotated, f"the rotation of {node}")
        expect(not keys & support.data_keys(cluster.directory, master), "a node or a set keeps an old data key")
        write(follower, 3001)
        cluster.leader().kill()
        write(cluster.leader(), 4501)
        expect_rows(cluster.leader(), 6000)
        next(node for node in cluster.nodes if not node.is_running()).start().ready()
        cluster.settle()
        cluster.stop()
        for node in cluster.nodes:
            site.run("check", node.data, *flags)
        keys |= support.data_keys(cluster.directory, master)
        seen.update({name + " at the end": content for name, content in files_below(cluster.directory).items()})
        own = cluster.nodes[0].data
        newest = support.unwrap(bytes.fromhex(master.read_text()), *support.wrapped_keys(own / "key"))
        keys |= file_keys({**files_below(own / "log"), **files_below(own / "ros")}, [newest])
        traffic = {name: content for recorder in recorders for name, content in recorder.streams().items()}
        expect(sum(map(len, traffic.values())) > 6000 * len(WORD), "the rows did not pass the recorders")
        everything = {**seen, **files_below(site.dest), **traffic}
        everything = {name: content.rstrip(b"\0") for name, content in everything.items()}
        found = find_secrets(everything, [WORD.encode(), bytes.fromhex(master.read_text()), *keys])
        expect(not found, found)
    site.key = flags
    site.restore("restored")
    expect(int(support.value(site.start("restored", "--audit-dir", "off"), "SELECT count(*) FROM sharded")) >= 3000,
           "the backup lacks rows")


@case
def test_no_core_is_dumped(site):
    """Only where the system writes cores into the working directory, and allows it."""
    hard_limit = resource.getrlimit(resource.RLIMIT_CORE)[1]
    if Path("/proc/sys/kernel/core_pattern").read_text().strip() != "core" or hard_limit == 0:
        return
    site.encrypt()
    for name, flags in (("plain", ()), ("encrypted", site.key)):
        server = support.wire.Server(site.program, *flags, directory=str(site.data(name).parent), before=(
            "prlimit", "--core=4096", "env", "-C", site.root, "ASAN_OPTIONS=disable_coredump=0", "TSAN_OPTIONS=disable_coredump=0"))
        server.process.send_signal(signal.SIGABRT)
        status = os.waitpid(server.process.pid, 0)[1]
        expect(os.WCOREDUMP(status) == (name == "plain"), f"the {name} server ended with status {status}")


@case
def test_archive_frames_are_encrypted(site):
    """Compression alone would hide a plaintext from the search, so the frames' flags are checked too."""
    site.encrypt()
    server = site.start("primary", "--archive", site.dest)
    sql(server, f"CREATE TABLE t AS SELECT '{WORD}' AS a")
    support.archived(server)
    segments = files_below(site.dest / "log")
    expect(segments, "nothing was archived")
    for name, content in segments.items():
        flags, at = [], 0
        while at < len(content):
            flags.append(content[at + 7])
            at += 64 + struct.unpack_from("<I", content, at + 12)[0]
        expect(flags[0] == 8 and len(flags) > 1 and all(each & 4 for each in flags[1:]), f"{name} has frames {flags}")


support.wire.main()
