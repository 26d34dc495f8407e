#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""When the container's start script founds a cluster. It runs as a local process.

    tests/cluster/seed_test.py PROGRAM"""

import os
import socket
import struct
import subprocess

from nodes import CLIENT_PORT, CLUSTER_PORT, TESTS, Cluster, expect, wait_for, wire

STARTING = b"SFATAL\0C57P03\0Mthe database system is starting up\0DThis node is joining its cluster or reopening its database.\0\0"
SSL_REQUEST = 80877103


def start_container(cluster, node, seeds):
    environment = {
        **os.environ, "PATH": f"{os.path.dirname(cluster.program)}:{os.environ['PATH']}", "PGGSSENCMODE": "disable",
        "VOLUME": node.disk, "TMPDIR": node.disk, "BIND_ADDRESS": node.host, "NODE_HOST": node.host,
        "SEED_HOSTS": " ".join(seed.host for seed in seeds), "SQL_PORT": str(CLIENT_PORT), "CLUSTER_PORT": str(CLUSTER_PORT),
        "CLUSTER_SECRET_FILE": cluster.directory / "secret", "PASSWORD_FILE": cluster.directory / "secret"}
    with open(node.log, "ab") as log:
        node.process = subprocess.Popen([TESTS.parent / "packaging/container/dbaspot-container", "--cluster-timeout", "500ms"],
                                        stdout=log, stderr=log, env=environment)


def refuse_as_a_starting_member(listener):
    with listener.accept()[0] as client:
        while True:
            length, code = struct.unpack("!ii", client.recv(8, socket.MSG_WAITALL))
            if code != SSL_REQUEST:
                break
            client.sendall(b"N")
        client.recv(length - 8, socket.MSG_WAITALL)
        client.sendall(b"E" + struct.pack("!i", 4 + len(STARTING)) + STARTING)


def test_the_first_seed_founds_only_beside_nodes_without_a_cluster(program):
    with Cluster(program, size=0) as cluster:
        first, second, third = seeds = [cluster.new() for _ in range(3)]
        start_container(cluster, second, seeds)
        wait_for(lambda: "accepting cluster nodes" in second.text(), "the second seed")
        with socket.create_server(third.address) as listener:
            listener.settimeout(20)
            start_container(cluster, first, seeds)
            for _ in range(4):  # two rounds of questions
                refuse_as_a_starting_member(listener)
        expect(not first.data.exists(), "a cluster was founded beside a member of another")
        start_container(cluster, third, seeds)
        wait_for(lambda: all("this is node" in seed.text() for seed in seeds), "the cluster")


if __name__ == "__main__":
    wire.main()
