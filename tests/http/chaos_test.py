#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients leave at random moments while sessions are terminated and servers change leaders or stop.

Every acknowledged write must exist, and nothing may crash or stay behind."""

import contextlib
import http.client
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import web
from web import Api, Socket, expect, wait_for

SECONDS = 30 if os.environ.get("SOAK") else 2
STATEMENTS = ["SELECT 1", "SELECT count(*) FROM t", "SELECT pg_sleep(0.05)", "SELECT 1 / 0", "NOTIFY c", "BEGIN",
              "SELECT repeat('x', 500) FROM generate_series(1, 6000)", "COPY t FROM STDIN", "LISTEN c"]


def use_rest(server, token, acknowledged):
    api = Api(server, token=token)
    with contextlib.closing(api.connection):
        value = random.getrandbits(62)
        if api.call("POST /v1/tables/t/rows", {"n": value})[0] == 201:
            acknowledged.add(str(value))
        route = "POST /v1"
        if random.random() < 0.3:
            route += "/transactions/" + api.call("POST /v1/transactions")[1].get("id", "none")
            api.connection.close()
        api.send(route + "/sql", {"sql": random.choice(STATEMENTS)})
        time.sleep(random.random() / 50)


def use_socket(server, token, _):
    with contextlib.closing(Socket(server)) as client:
        client.send("hello", token=token)
        client.receive()
        for _ in range(8):
            sql = random.choice(STATEMENTS)
            kind, members = random.choice([("query", {"sql": sql, "window": 1}), ("live", {"sql": sql}),
                                           ("listen", {"channel": "c"}), ("cancel", {}), ("ack", {})])
            client.send(kind, id=random.randrange(4), **members)
            time.sleep(random.random() / 100)


@contextlib.contextmanager
def clients(servers):
    token, acknowledged, ended = Api(servers[0]).token, set(), threading.Event()

    def work(use):
        while not ended.wait(0.001):
            with contextlib.suppress(OSError, ValueError, IndexError, http.client.HTTPException):
                use(random.choice(servers), token, acknowledged)

    with ThreadPoolExecutor(6) as pool:
        workers = [pool.submit(work, use) for use in (use_rest, use_socket) * 3]
        try:
            wait_for(lambda: acknowledged, "the first write")
            yield acknowledged
        finally:
            ended.set()
    for worker in workers:
        worker.result()


def disturb(servers, action):
    servers[0].rows("CREATE TABLE t (n bigint PRIMARY KEY)")
    with clients(servers) as acknowledged:
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline:
            servers[0].rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'http'")
            action()
            time.sleep(0.2)
    expect(acknowledged <= {n for (n,) in servers[0].rows("TABLE t")}, "an acknowledged write is missing")
    for server in servers:
        for name, value in {"connections": 0, "subscriptions": 0, "http_connections": 1}.items():
            wait_for(lambda s=server, n=name, v=value: Api(s, token="").metric(n) == v, f"{value} {name}")
    with clients(servers):
        servers[0].stop()


def test_server(program):
    with web.Server(program, "--http-timeout", "1s") as server:
        disturb([server], lambda: server.rows("SELECT pg_reload_conf()"))


def test_cluster(program):
    with web.Cluster(program, flags=("--http-timeout", "1s")) as cluster:
        disturb(cluster.nodes, lambda: cluster.nodes[0].admin("transfer-leader"))


if not os.environ.get("SOAK"):
    del test_cluster
web.wire.main()
