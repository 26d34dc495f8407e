# SPDX-License-Identifier: Apache-2.0
"""Servers with HTTP, a REST client, and a WebSocket client that reads only when it is told to."""

import http.client
import json
import pathlib
import re
import socket
import struct
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/cluster"))
sys.dont_write_bytecode = True

import nodes
from nodes import STEADY, expect, wait_for, wire

__all__ = ["ROOT", "STEADY", "Api", "Cluster", "Server", "Socket", "equal", "expect", "nodes", "wait_for", "wire"]

PASSWORD = "s\u00e9same"
ROLES = f"ALTER ROLE postgres PASSWORD '{PASSWORD}'; CREATE ROLE clerk LOGIN PASSWORD '{PASSWORD}'"
HTTP_PORT = 28432


def equal(found, wanted):
    expect(found == wanted, f"{str(found)[:2000]} is not {str(wanted)[:2000]}")


class Server(wire.Server):
    def __init__(self, program, *flags, **options):
        super().__init__(program, "--http-listen", "127.0.0.1:0", "--auth", "trust", "--threads", "2", *flags, **options)
        self.http = ("127.0.0.1", int(re.search(r"serving https?://127.0.0.1:(\d+)", self.text())[1]))
        self.url = f"postgresql://postgres@127.0.0.1:{self.port}/postgres"
        if "directory" not in options:
            self.rows(ROLES)

    def rows(self, text, **parameters):
        with wire.Client(self, **parameters) as client:
            return client.rows(text)


class Cluster(nodes.Cluster):
    def new(self, *flags, **options):
        node = super().new(*flags, **options)
        node.http = (node.host, HTTP_PORT)
        node.flags += ("--http-listen", f"{node.host}:{HTTP_PORT}", "--auth", "trust")
        return node

    def __enter__(self):
        super().__enter__().leader().rows(ROLES)
        return self


def base_url(server):
    return "http://{}:{}".format(*server.http)


def install_driver(home):
    """Packs drivers/js, and installs the archive in a folder outside the checkout."""
    (home / "package.json").write_text("{}")
    subprocess.run(["npm", "pack", "--loglevel=error", "--no-update-notifier", "--pack-destination", home],
                   cwd=ROOT / "drivers/js", check=True)
    subprocess.run(["npm", "install", "--offline", "--ignore-scripts", "--no-audit", "--install-links", "--legacy-peer-deps",
                    *home.glob("*.tgz"), ROOT / "node_modules/ws"], cwd=home, check=True)


def await_running(server, text, count):
    query = f"SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = '{text}'"
    wait_for(lambda: server.rows(query) == [[str(count)]], f"{count} of {text}", 20)


class Api:
    """One connection. It logs in unless it gets a token, which may be empty."""

    def __init__(self, server, user="postgres", token=None, tls=None):
        self.connection = (http.client.HTTPSConnection(*server.http, timeout=60, context=tls) if tls
                           else http.client.HTTPConnection(*server.http, timeout=60))
        self.token = token
        self.headers = None
        if token is None:
            self.token = self.ok("POST /v1/login", {"user": user, "password": PASSWORD})["token"]

    def send(self, route, body=None, **headers):
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        self.connection.request(*route.split(), json.dumps(body) if isinstance(body, dict | list) else body, headers)

    def receive(self):
        response = self.connection.getresponse()
        self.headers = response.headers
        text = response.read().decode()
        return response.status, json.loads(text) if text and self.headers["Content-Type"] == "application/json" else text

    def call(self, route, body=None, **headers):
        self.send(route, body, **headers)
        return self.receive()

    def ok(self, route, body=None, **headers):
        status, answer = self.call(route, body, **headers)
        expect(status in (200, 201), f"{route} {body}: {status} {answer}")
        return answer

    def fails(self, status, sqlstate, route, body=None, **headers):
        found, answer = self.call(route, body, **headers)
        expect(found == status and answer["error"]["sqlstate"] == sqlstate, f"{route} {str(body)[:200]}: {found} {answer}")
        return answer["error"]

    def rows(self, sql, *params, **options):
        return self.ok("POST /v1/sql", {"sql": sql, "params": params, **options})["rows"]

    def sql_fails(self, status, sqlstate, sql="SELECT 1", **options):
        return self.fails(status, sqlstate, "POST /v1/sql", {"sql": sql, **options})

    def begin(self, **options):
        return "POST /v1/transactions/" + self.ok("POST /v1/transactions", options)["id"]

    def metric(self, name):
        return float(re.search(rf"^dbaspot_{name} (.*)", self.ok("GET /metrics"), re.M)[1])


class Socket:
    def __init__(self, server, token=None, headers=""):
        self.socket = socket.create_connection(server.http, timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.socket.sendall(("GET /v1/ws HTTP/1.1\r\nHost: db\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                             f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n{headers}\r\n").encode())
        self.status = int(self.file.readline().split()[1])
        self.headers = http.client.parse_headers(self.file)
        if token:
            self.send("hello", token=token)
            self.expect("ready")

    def send_frame(self, opcode, payload):
        size = len(payload)
        length = (bytes([0x80 | size]) if size < 126 else struct.pack("!BH", 0xFE, size) if size < 65536
                  else struct.pack("!BQ", 0xFF, size))
        self.socket.sendall(bytes([0x80 | opcode]) + length + bytes(4) + payload)

    def send(self, kind, **members):
        self.send_frame(1, json.dumps({"type": kind, **members}).encode())

    def receive(self):
        first, size = self.file.read(2)
        if size >= 126:
            size = int.from_bytes(self.file.read(2 if size == 126 else 8), "big")
        payload = self.file.read(size)
        if first & 15 == 8:
            return {"type": "close", "code": int.from_bytes(payload[:2], "big")}
        return json.loads(payload) if first & 15 == 1 else self.receive()

    def expect(self, kind, skipping=(), **members):
        while (message := self.receive())["type"] in skipping:
            pass
        found = {**message, **message.get("error", {})}
        expect(all(found.get(name) == value for name, value in {"type": kind, **members}.items()),
               f"{str(message)[:500]} is not {kind} {members}")
        return message

    def close(self):
        self.file.close()
        self.socket.close()
