#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes that move, slow names and handshakes, other versions, and relayed connections.

    tests/cluster/network_test.py PROGRAM [TEST...]"""

import contextlib
import re
import select
import socket
import ssl
import struct
import threading
import time

from nodes import CLUSTER_PORT, Cluster, expect, wait_for, wire

from certificates import Certificates  # isort: skip

STEADY = ("--cluster-election-timeout", "2s", "--cluster-timeout", "40s", "--autovacuum=off",
          "--log-segment-size", "2MB")
TABLE = "CREATE TABLE t (k int PRIMARY KEY) WITH (shard_key = 'k'); INSERT INTO t SELECT generate_series(1, 100)"


def await_rows(nodes, count=100):
    def has_them(node):
        with contextlib.suppress(wire.Failed, OSError, EOFError):
            return node.rows("SELECT count(*) FROM t") == [[str(count)]]
    for node in nodes:
        wait_for(lambda n=node: has_them(n), f"the rows at {node}")


def test_all_nodes_change_their_addresses(program):
    with Cluster(program, flags=STEADY) as cluster:
        cluster.leader().rows(TABLE)
        homes = {node.cluster_address: node.id() for node in cluster.nodes}
        for node in cluster.nodes:
            for named, address in re.findall(r"set \d+: .*node (\d+) at ([\d.]+:\d+)", node.text()):
                expect(named == homes[address], f"{node} calls the node at {address} node {named}")
            node.kill()
        hosts = [node.host for node in cluster.nodes]
        # The second node gets the first one's address, and the others new ones.
        for node, host in zip(cluster.nodes, (f"{cluster.network}.101", hosts[0], f"{cluster.network}.103"), strict=True):
            node.move(host)
        for node in cluster.nodes:
            node.start()
        await_rows(cluster.nodes)
        cluster.await_health()


def test_slow_lookups_of_a_dead_name_delay_nothing(program):
    with Cluster(program, size=0, flags=STEADY) as cluster:
        names = cluster.directory / "names"
        names.mkdir()
        for number in range(3):
            node = cluster.new("--cluster-advertise", f"n{number}.test:{CLUSTER_PORT}")
            node.preload("slow_names", NAMES_DIR=str(names))
            (names / f"n{number}.test").write_text(f"{4500 if number == 1 else 0} {node.host}")  # above the timeout
        for node in cluster.nodes:
            node.start(join=node is not cluster.nodes[0])
        cluster.settle()
        cluster.leader().rows(TABLE)
        first, second, third = cluster.nodes
        (names / "n1.test").write_text(f"0 {second.host}")
        (names / "n2.test").write_text("600000 ")
        third.kill()
        second.kill()
        second.start()
        await_rows([first, second])
        (names / "n1.test").write_text("0 ")  # the name server fails; the last address still works
        second.stop()  # which does not wait for the lookup
        second.start()
        await_rows([first, second])


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def text(value):
    return struct.pack("<I", len(value)) + value


def test_other_versions_are_refused(program):
    with Cluster(program, size=0) as cluster:
        files = Certificates(str(cluster.directory))
        cluster.flags = ("--cluster-cert-file", files.path("server.crt"), "--cluster-key-file",
                         files.path("server.key"), "--cluster-ca-file", files.path("ca.crt"))
        node = cluster.add()
        own = cluster.run("--version").stdout.split()[-1]
        context = ssl.create_default_context(cafile=files.path("ca.crt"))
        context.check_hostname = False
        context.load_cert_chain(files.path("server.crt"), files.path("server.key"))
        joining = struct.pack("<BQII", 2, 0, 0, 0) + text(b"")
        member = struct.pack("<IQ", 0, 1) + b"".join(map(text, (b"a:1", b"a:2", b"", b"", b"0.1.0"))) + bytes(4)
        for version, release, hello in ((1, "0.1.0", joining + member + text(b"")),
                                        (99, "7.0.0", joining + text(b"7.0.0") + bytes(4))):
            head = struct.pack("<BBI", version, 1, len(hello))
            with context.wrap_socket(socket.create_connection((node.host, CLUSTER_PORT))) as link:
                link.sendall(head + struct.pack("<I", crc32c(head + hello)) + hello)
                answer = link.recv(4096)
            expect(answer[:2] == bytes((version, 3)), f"no refusal in the caller's version: {answer}")
            line = node.text().splitlines()[-1]
            for said in (answer[10:].decode(), line):
                expect(f"dbaspot {release} " in said and f"dbaspot {own} " in said, said)
        expect(node.rows("SELECT count(*) FROM dbaspot.nodes") == [["1"]], "one was admitted")


def test_a_slow_handshake_is_not_given_up(program):
    """As on busy cores, it takes longer than the two election timeouts within which a host must answer."""
    def pass_on_late(listener, target):
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as caller, socket.create_connection(target) as called, contextlib.suppress(OSError):
                    time.sleep(1.5)
                    while data := (source := select.select([caller, called], [], [])[0][0]).recv(65536):
                        (called if source is caller else caller).sendall(data)

    with Cluster(program, size=1, flags=("--cluster-election-timeout", "500ms")) as cluster:
        first, second = cluster.leader(), cluster.new()
        with socket.create_server((first.host, 0)) as listener:
            threading.Thread(target=pass_on_late, args=(listener, (first.host, CLUSTER_PORT)), daemon=True).start()
            second.launch("--cluster-listen", second.cluster_address, *cluster.flags, "--join", f"{first.host}:{listener.getsockname()[1]}").ready()


def test_relayed_sessions_count_on_their_own_node(program):
    with Cluster(program, flags=(*STEADY, "--max-connections", "8", "--superuser-reserved-connections", "2")) as cluster:
        leader, *followers = cluster.roles()
        leader.rows("CREATE ROLE app LOGIN; CREATE TABLE t (k int); GRANT ALL ON t TO app")
        with contextlib.ExitStack() as stack:
            for node in (*followers, leader):
                wait_for(lambda n=node: n.local("SELECT 1 FROM pg_roles WHERE rolname = 'app'"), "the role")
                for _ in range(5):
                    stack.enter_context(node.connect(user="app")).rows("INSERT INTO t VALUES (1)")
            expect(followers[0].rows("SELECT count(*) FROM t") == [["15"]], "not all sessions have written")
            try:
                for _ in range(2):
                    stack.enter_context(leader.connect(user="app"))
                expect(False, "the leader's own clients have no limit")
            except wire.Refused as refusal:
                expect(refusal.fields["C"] == "53300", str(refusal))


if __name__ == "__main__":
    wire.main()
