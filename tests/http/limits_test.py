#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Limits, timeouts, origins, TLS and stopping; each test has its own server."""

import datetime
import json
import os
import pathlib
import socket
import subprocess
import tempfile

import web
from web import PASSWORD, Api, Server, Socket, equal, expect, wait_for

# isort: split
import certificates

LOGIN = {"user": "clerk", "password": PASSWORD}


def test_sizes_and_origins(program):
    with Server(program, "--http-max-body-size", "64kB", "--http-allowed-origins", "https://app.example") as server:
        api = Api(server)
        api.sql_fails(413, "54000", " " * 3000000)
        api.fails(413, "54000", "POST /v1/sql", iter([b" " * 40000] * 2))
        api.fails(431, "54000", "GET /healthz", Padding="x" * 40000)
        api.fails(400, "54001", "POST /v1/sql", "[" * 60000)
        for origin in ("https://app.example.org", "null", "http://127.0.0.1:1"):
            for method in ("POST", "OPTIONS"):
                api.fails(403, "28000", f"{method} /v1/sql", {"sql": ""}, Origin=origin)
            equal(Socket(server, headers=f"Origin: {origin}\r\n").status, 403)
        api.ok("POST /v1/sql", {"sql": ""}, Origin=web.base_url(server))
        api.ok("OPTIONS /v1/sql", Origin="https://app.example")
        equal(api.headers["Access-Control-Allow-Origin"], "https://app.example")
        client = Socket(server, api.token)
        client.send("live", id=1, sql="SELECT generate_series(1, 100000)")
        client.expect("error", id=1, sqlstate="54000")
        client.send("query", id=1, sql=" " * 70000)
        client.expect("close", code=1009)


def test_rates_and_connection_limits(program):
    with Server(program, "--http-rate-limit", "30", "--log-format", "ecs") as server:
        server.rows("ALTER ROLE clerk CONNECTION LIMIT 1")
        api = Api(server, "clerk")
        Api(server, token=api.token).begin()
        api.sql_fails(429, "53300")
        statuses = [api.call("POST /v1/login", {"user": "nobody", "password": ""})[0] for _ in range(13)]
        equal((statuses[:10], statuses[-1]), ([401] * 10, 429))
        api = Api(server)
        wait_for(lambda: any(api.call("POST /v1/sql", {"sql": ""})[0] == 429 for _ in range(100)), "the rate limit")
        api.ok("GET /readyz")
        record = next(r for r in map(json.loads, server.text().splitlines()) if r.get("error.code") == "28P01")
        equal((record["client.address"], record["log.level"]), ("127.0.0.1", "FATAL"))
        equal(datetime.datetime.fromisoformat(record["@timestamp"]).utcoffset(), datetime.timedelta(0))


def test_a_burst_of_slow_requests_is_queued(program):
    """Each takes longer than it takes to admit max_connections of them."""
    with Server(program, "--max-connections", "64") as server:
        token = Api(server).token
        apis = [Api(server, token=token) for _ in range(120)]
        for api in apis:
            api.send("POST /v1/sql", {"sql": "SELECT pg_sleep(1.2)"})
        equal({api.receive()[0] for api in apis}, {200})


def test_json_logs_are_utf8(program):
    for form in ("json", "ecs"):
        with Server(program, "--log-format", form) as server, web.wire.Client(server, start=False) as client:
            client.send(client.startup(user="caf? é").replace(b"?", b"\xe9"))
            wait_for(lambda: "caf" in server.text(), "the refusal")
            lines = pathlib.Path(server.log).read_bytes().decode().splitlines()
            expect(any("caf\ufffd é" in json.loads(line)["message"] for line in lines), lines)


def test_timeouts(program):
    with Server(program, "--http-timeout", "1s", "--http-token-lifetime", "3s") as server:
        server.rows("CREATE TABLE t ()")
        api = Api(server)
        client = Socket(server, api.token)
        client.send("query", id=1, sql="SELECT * FROM generate_series(1, 1000000000)", window=1)
        api.ok(api.begin() + "/sql", {"sql": "LOCK t"})
        with socket.create_connection(server.http, timeout=60) as stalled:
            stalled.sendall(b"GET /healthz HT")
            equal(stalled.recv(1), b"")
        server.rows("DROP TABLE t")
        client.expect("error", ("columns", "rows"), id=1, sqlstate="57014")
        client.expect("error", sqlstate="28P01")
        Api(server, token=api.token).sql_fails(401, "28P01")


def test_tls_and_access_rules(program):
    with tempfile.TemporaryDirectory() as directory:
        refusal = subprocess.run([program, "server", "--data", f"{directory}/data", "--listen", "127.0.0.1:0",
                                  "--http-listen", "0.0.0.0:0"], capture_output=True, text=True, check=False, timeout=60)
        expect(refusal.returncode == 1 and "needs TLS" in refusal.stderr and "Sanitizer" not in refusal.stderr, refusal)
        files = certificates.Certificates(directory)
        files.make("clerk", "clerk")
        rules = pathlib.Path(directory, "rules")
        rules.write_text("host all postgres all trust\nhostssl postgres clerk all cert\n")
        with Server(program, *files.flags("--ssl-ca-file", files.path("ca.crt"), "--hba-file", rules)) as server:
            api = Api(server, "clerk", tls=files.context("clerk"))
            equal(api.rows("SELECT version, host(inet_client_addr()) FROM pg_stat_ssl WHERE pid = pg_backend_pid()"),
                  [["TLSv1.3", "127.0.0.1"]])
            equal(api.rows("SELECT $1", "x" * 3000000), [["x" * 3000000]])
            api.sql_fails(403, "28000", database="template1")
            transaction = api.begin()
            for _ in range(2):
                Api(server, token=api.token, tls=files.context("clerk")).ok(transaction + "/sql", {"sql": ""})
            Api(server, token=api.token, tls=files.context()).sql_fails(403, "28000")
            Api(server, token="", tls=files.context()).fails(403, "28000", "POST /v1/login", LOGIN)


def test_slow_readers(program):
    sql = "SELECT n, md5(n::text) FROM generate_series(1, 10000000) n"
    with Server(program) as server:
        api, other = Api(server), Api(server)
        before = server.memory_kib()
        api.send("POST /v1/sql", {"sql": sql, "format": "csv"})
        response = api.connection.getresponse()
        client = Socket(server, api.token)
        client.send("query", id=1, sql=sql)

        def is_stalled():
            used = other.metric("cpu_seconds_total")
            other.rows("SELECT pg_sleep(0.3)")
            return other.metric("cpu_seconds_total") - used < 0.03
        wait_for(is_stalled, "backpressure")
        web.await_running(server, sql, 2)
        if os.environ.get("SOAK"):
            equal(sum(piece.count(b"\n") for piece in iter(lambda: response.read(1 << 20), b"")), 10000001)
        expect(server.memory_kib() - before < 64 << 10, f"{server.memory_kib() - before} KiB")
        response.close()
        api.connection.close()
        client.close()
        web.await_running(server, sql, 0)


def test_restart(program):
    with Server(program) as server:
        api, revoked = Api(server), Api(server)
        revoked.ok("POST /v1/logout")
        client = Socket(server, api.token)
        client.send("live", id=1, sql="SELECT 1")
        client.expect("result")
        api.begin()
        api.send("POST /v1/sql", {"sql": "SELECT pg_sleep(600)"})
        web.await_running(server, "SELECT pg_sleep(600)", 1)
        server.stop()
        equal(api.receive()[0], 503)
        client.expect("close", ("error",), code=1001)
        with Server(program, directory=server.directory) as again:
            equal(Api(again, token=api.token).rows("SELECT 1"), [[1]])
            Api(again, token=revoked.token).sql_fails(401, "28P01")


web.wire.main()
