# SPDX-License-Identifier: Apache-2.0
"""The archive and the wheel on another system: systems_test.py DBASPOT glibc-2.28|bookworm|trixie x86_64|aarch64 [TEST...]

DBASPOT is the server behind a foreign table."""

import atexit
import contextlib
import http.server
import json
import ssl
import subprocess
import sys
import threading

from installed import ROOT, equal, expect, folder, output, unpack, web, wheel
from trees import Tree

SYSTEM, ARCH = sys.argv.pop(2), sys.argv.pop(2)
PROGRAM = "/home/opt/bin/dbaspot"
QUERY = (ROOT / "tests/packages/libraries.sql").read_text()
COLUMNS = 10

# The process has the system's C++ library, OpenSSL and zlib before it loads dbaspot's.
SCRIPT = """
import ctypes, json, os, ssl, sys, zlib
ctypes.CDLL("libstdc++.so.6", getattr(os, sys.argv[1]))
import dbaspot, pyarrow
with dbaspot.connect(sys.argv[1], autocommit=True) as db:
    for statement in sys.argv[3:]:
        db.sql(statement)
    frame = pyarrow.table({"n": [1, 2]})
    assert db.sql("SELECT sum(n) FROM frame").fetchall() == [(3,)]
with dbaspot.connect(sys.argv[1]) as db:
    print(json.dumps(db.sql(sys.argv[2]).arrow().to_pylist()))
    try:
        db.sql("INSERT INTO item VALUES (1)")
    except dbaspot.IntegrityError as error:
        print(error.sqlstate)
        db.rollback()
"""

stack = contextlib.ExitStack()
atexit.register(stack.close)
HOME = stack.enter_context(folder())
TREE = Tree(SYSTEM, ARCH, HOME)
unpack(HOME / "opt", ARCH)


def setup(remote):
    remote.rows("CREATE TABLE answer AS SELECT 42 AS n")
    return ["CREATE EXTENSION pgcrypto", "CREATE EXTENSION postgres_fdw",
            f"CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{remote.port}', dbname 'postgres')",
            "CREATE USER MAPPING FOR CURRENT_USER SERVER other OPTIONS (user 'postgres')",
            "CREATE FOREIGN TABLE remote (n int) SERVER other OPTIONS (table_name 'answer')",
            "CREATE TABLE item (n int PRIMARY KEY) WITH (tier = rows)", "INSERT INTO item SELECT generate_series(1, 10000)", "CHECKPOINT"]


def check_libraries(text):
    (row,) = json.loads(text)
    equal(len(row), COLUMNS)
    equal([name for name, value in row.items() if value is not True], [])


def test_shell(program):
    with web.Server(program) as remote:
        output(*TREE.command(PROGRAM, "shell", "shop", "-v", "ON_ERROR_STOP=1", *(f"--command={text}" for text in setup(remote))))
        check_libraries(output(*TREE.command(PROGRAM, "shell", "shop", "--json", "-c", QUERY)))


def test_server(_):
    """Publishing an Iceberg table needs libavro."""
    log = HOME / "server.log"
    command = TREE.command(PROGRAM, "server", "--data", "lake", "--object-store", "bucket", "--listen", "127.0.0.1:0")
    with log.open("w") as file, subprocess.Popen(command, stderr=file) as server:
        try:
            web.wait_for(lambda: "listening on" in log.read_text() or server.poll() is not None, "the server's start", 120)
            expect(server.poll() is None, log.read_text())
            server.port = int(log.read_text().split("listening on 127.0.0.1:")[1].split()[0])
            with web.wire.Client(server) as client:
                expect(ARCH in client.value("SELECT version()"), "another processor's program")
                client.rows("CREATE TABLE t (id int PRIMARY KEY) WITH (iceberg = true); INSERT INTO t VALUES (1)")
                web.wait_for(lambda: client.rows("SELECT state FROM dbaspot.iceberg_tables") == [["current"]], "the table", 120)
        finally:
            server.terminate()


def test_system_certificates(program):
    """libcurl talks to a key service only if the system trusts its authority."""
    requests = []

    class Refuse(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            requests.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_error(403)

        def log_message(self, *_):
            pass

    for pki in ("pki", "other"):
        output(program, "cert", "ca", HOME / pki)
    output(program, "cert", "server", HOME / "pki", "127.0.0.1")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(HOME / "pki/server.127.0.0.1.crt", HOME / "pki/server.127.0.0.1.key")
    with http.server.HTTPServer(("127.0.0.1", 0), Refuse) as service:
        service.socket = context.wrap_socket(service.socket, server_side=True)
        threading.Thread(target=service.serve_forever, daemon=True).start()
        words = (PROGRAM, "server", "--data", "/tmp/data", "--listen", "127.0.0.1:0",
                 "--encryption-key", f"vault:https://127.0.0.1:{service.server_port}/transit/key")
        for authorities, reason in ((None, "CA cert"), (HOME / "other/ca.crt", "certificate"), (HOME / "pki/ca.crt", "403")):
            result = subprocess.run(TREE.command(*words, authorities=authorities), capture_output=True, text=True, check=False, timeout=120)
            expect(result.returncode != 0 and reason in result.stderr, result.stderr)
            equal(bool(requests), reason == "403")
        service.shutdown()


def test_wheel(program):
    platforms = [f"--platform=manylinux{name}_{ARCH}" for name in ("_2_28", "_2_26", "_2_24", "2014")]
    output(sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--target", HOME / "site", "--only-binary=:all:",
           "--python-version", TREE.python_version, *platforms, wheel(ARCH))
    with web.Server(program) as remote:
        statements = setup(remote)
        for visibility in ("RTLD_LOCAL", "RTLD_GLOBAL"):
            libraries, duplicate = output(*TREE.command(TREE.python, "-c", SCRIPT, visibility, QUERY, *statements)).splitlines()
            check_libraries(libraries)
            equal(duplicate, "23505")


web.wire.main()
