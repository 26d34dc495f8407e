#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Backups and the archive in S3, against a SeaweedFS that the test starts on loopback. A proxy in
front of it records the requests and fails some of them.

    [WEED=PROGRAM] tests/backup/s3_test.py DBASPOT
"""

import contextlib
import http.client
import http.server
import json
import os
import socket
import subprocess
import threading
from pathlib import Path

from fixture import Workload, archived, case, expect, sql, url, wait_for, wire

WEED = os.environ.get("WEED", Path(__file__).resolve().parents[2] / "build/seaweedfs/bin/weed")
KEY_ID, SECRET = "test-key", "test-secret"
SERVICES = [f"{name}.port{grpc}" for name in ("master", "volume", "filer", "s3")
            for grpc in ("", ".grpc")]


def request(port, method, path, body=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as link:
        link.request(method, path, body, headers or {})
        response = link.getresponse()
        return response.status, response.getheader("ETag"), response.read()


@contextlib.contextmanager
def seaweedfs(root, volumes_max=32):
    """Its ports by flag name, once the bucket "backups" exists."""
    with contextlib.ExitStack() as stack:
        ports = {name: stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
                 for name in SERVICES}
    root.mkdir()
    (root / "s3.json").write_text(json.dumps({"identities": [{
        "name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}],
        "actions": ["Admin", "Read", "Write", "List"]}]}))
    command = [WEED, "server", f"-dir={root}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3",
               "-master.telemetry=false", "-s3.port.iceberg=0", f"-s3.config={root}/s3.json",
               f"-s3.localSocket={root}/s3.sock", f"-filer.localSocket={root}/filer.sock",
               "-master.volumeSizeLimitMB=64", f"-volume.max={volumes_max}", "-volume.preStopSeconds=0",
               *(f"-{name}={port}" for name, port in ports.items())]

    def is_up():
        expect(process.poll() is None, (root / "log").read_text()[-3000:])
        try:
            return (request(ports["s3.port"], "GET", "/")[0] == 403 and
                    request(ports["filer.port"], "PUT", "/buckets/backups/probe", b"x")[0] == 201)
        except OSError:
            return False

    with (root / "log").open("w") as log, subprocess.Popen(
            command, stdout=log, stderr=log, cwd=root,
            env={"HOME": str(root), "AWS_EC2_METADATA_DISABLED": "true"}) as process:
        try:
            wait_for(is_up, "SeaweedFS", 120)
            yield ports
        finally:
            process.kill()
            for name, port in ports.items():  # no flag moves these sockets
                Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)


class FlakyProxy(http.server.BaseHTTPRequestHandler):
    """Of every 13 requests, answers one with 503 and drops the connection of another."""

    protocol_version = "HTTP/1.1"

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path)
        turn = 0 if self.command == "DELETE" else len(self.server.paths) % 13
        if turn == 9:
            self.close_connection = True
            return
        status, etag, answer = (503, None, b"") if turn == 4 else request(
            self.server.target, self.command, self.path, body, dict(self.headers))
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        if etag:
            self.send_header("ETag", etag)
        self.end_headers()
        self.wfile.write(answer)

    def __getattr__(self, name):
        if name.startswith("do_"):
            return self.forward
        raise AttributeError(name)

    def log_message(self, *_):
        pass


def query_objects(site, filer_port):
    server = site.start("reader")
    for form in ("parquet", "csv"):
        path = Path(f"{site.data('reader')}.{form}")
        sql(server, f"copy (select i, md5(i::text) from generate_series(1, 50000) i) to '{path}' (format {form})")
        for key in ("y=1/a%26b", "y=2/c%20d", "_temporary/e"):
            request(filer_port, "PUT", f"/buckets/backups/{form}/{key}.{form}", path.read_bytes())
        for pattern, files in [("", 2), (f"/**/c*.{form}", 1), (f"/y=1/a&b.{form}", 1)]:
            rows = sql(server, f"select sum(i) from read_{form}('s3://backups/{form}{pattern}') t(i)")
            expect(rows == [[str(files * sum(range(50001)))]], (form, pattern, rows))
    expect(sql(server, "select max(y) from read_parquet('s3://backups/parquet')") == [["2"]], "partition keys")
    server.stop()


def exercise(site, filer_port, paths):
    site.dest = "s3://backups/shop one/a+b"
    folder = "/buckets/backups/shop%20one/a%2Bb"
    server = site.start("a", "--archive", site.dest)
    work = Workload(server)
    work.load(server, 50000)
    sql(server, "vacuum analyze")  # or background work could replace files between the two backups
    first = site.backup(server)
    for i in range(1001):  # these sort before the chunks, and fill the first page of a listing
        request(filer_port, "PUT", f"{folder}/data/-{i}", b"x")
    second = site.backup(server)
    expect(second["written_bytes"] < first["written_bytes"] / 4, (first, second))
    expect(any("continuation-token" in path for path in paths), "no paged listing")
    blobs = ", ".join(f"('\\x{work.random.randbytes(1 << 20).hex()}')" for _ in range(20))
    sql(server, "create table blobs (b bytea)", f"insert into blobs values {blobs}")
    archived(server)
    expect(any("partNumber=2" in path for path in paths), "no multipart upload")

    lease = f"{folder}/leases/99999999999-shared-0"
    request(filer_port, "PUT", lease, b"x")
    site.run("backup", "prune", site.dest, "--keep", "1", fails="is running")
    request(filer_port, "DELETE", lease)
    request(filer_port, "PUT", f"{folder}/leases/1-exclusive-0", b"x")
    site.run("backup", "prune", site.dest, "--keep", "1")
    expect(site.listing()["backups"] == [second], "the wrong backup was pruned")
    site.run("backup", "list", "s3://absent/x", fails="NoSuchBucket")
    os.environ["AWS_SECRET_ACCESS_KEY"] = "wrong"
    site.run("backup", url(server), "--to", site.dest, fails="403")
    os.environ["AWS_SECRET_ACCESS_KEY"] = SECRET
    server.stop()
    site.run("backup", "verify", site.dest)
    site.restore("b")
    expect(site.checksum("a") == site.checksum("b"), "the contents differ")
    chunk = [path for path in paths if "/data/" in path][-1]
    request(filer_port, "DELETE", "/buckets" + chunk)
    site.restore("b", fails=chunk.rsplit("/", 1)[1])


@case
def test_s3(site):
    with seaweedfs(site.root / "weed") as ports, \
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), FlakyProxy) as proxy:
        proxy.target, proxy.paths = ports["s3.port"], []
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        os.environ.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{proxy.server_port}",
                          AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET,
                          AWS_EC2_METADATA_DISABLED="true", no_proxy="127.0.0.1")
        try:
            query_objects(site, ports["filer.port"])
            exercise(site, ports["filer.port"], proxy.paths)
        finally:
            proxy.shutdown()


if __name__ == "__main__":
    wire.main()
