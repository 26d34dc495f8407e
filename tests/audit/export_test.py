#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`dbaspot audit`: offline verification, and exports that resume and cannot be forged. With --rsyslog: delivery to
a real rsyslog over TLS."""

import contextlib
import json
import re
import shutil
import socket
import ssl
import subprocess
import sys
import threading

from audited import case, entries, expect, one, same, sql, start, texts, wait_for, wire
from certificates import Certificates

FORGERY = ("select '\n{\"event\":\"login\",\"sequence\":1}\r\nCEF:0|a|b|c|d|e|1| suser=root \\\\= \x1b[2J\u2028"
           "\n99 <110>1 - - dbaspot - login [audit@32473] x\" dbaspot-audit-1:999:999:1:" + "0" * 64 + ":" + "0" * 128 +
           "é€" * 4000 + "' as forgery")
SYSLOG = re.compile(r'<1(?:08|10)>1 \d{4}-\S+Z \S+ dbaspot - (\w+) \[audit@32473 log="\w+" sequence="(\d+)" '
                    r'part="(\d+)" parts="(\d+)"\] (.*)')


def logged(site, *statements):
    server = start(site)
    sql(server, *statements)
    server.stop()
    return site.root / "a-audit"


def from_syslog(lines):
    found, text = [], ""
    for line in lines:
        _, _, part, parts, piece = SYSLOG.fullmatch(line).groups()
        text += piece
        if part == parts:
            found.append(json.loads(text))
            text = ""
    return [entry for entry in found if entry["event"] != "checkpoint"]


@case
def test_formats_keep_text_as_text(site):
    directory = logged(site, FORGERY)
    wanted = entries(site)
    same(texts(one(wanted, "as forgery")), [FORGERY])
    lines = site.run("audit", "export", directory, "--format", "syslog").splitlines()
    expect(max(len(line.encode()) for line in lines) <= 8000, "an oversized message")
    same(from_syslog(lines), wanted)
    found, pieces = [], []
    for line in site.run("audit", "export", directory, "--format=cef").splitlines():
        words = re.split(r" ?(\w+)=", line.split("|", 7)[7])[1:]
        fields = dict(zip(words[::2], words[1::2], strict=True))
        same(fields.get("suser", "postgres"), "postgres")
        expect(len(fields["msg"].encode()) <= 1023, "an oversized msg")
        pieces.append(re.sub(r"\\(.)", r"\1", fields["msg"].strip()))
        same(int(fields.get("cn1", 1)), len(pieces))
        if len(pieces) == int(fields.get("cn2", 1)):
            found.append(json.loads("".join(pieces)))
            pieces = []
    same(found[:-1], wanted)
    shown = site.run("audit", "show", directory)
    same([line.split()[0] for line in shown.splitlines() if line[0] != " "], [str(e["sequence"]) for e in wanted])
    expect("\x1b" not in shown, "a control character")
    same(site.run("audit", "show", directory, "--from", len(wanted)).split()[2], "stop")
    same(site.run("audit", "show", directory, "--user", "nobody"), "")
    site.run("audit", "export", directory, "--format", "xml", fails="no format")
    site.run("audit", "export", directory, "--from", "x", fails="positive number", code=2)
    site.run("audit", "verify", site.root / "missing", fails="missing")


@case
def test_verify_needs_only_the_public_key(site):
    directory = logged(site, FORGERY)
    segment, = directory.glob("*.audit")
    earlier = segment.read_bytes()
    logged(site, "select 2")
    copy, key, exported = site.root / "copy", site.root / "trusted.pem", site.root / "export.jsonl"
    copy.mkdir()
    shutil.copy(segment, copy)
    shutil.copy(directory / "public.pem", key)
    site.run("audit", "export", directory, "--output", exported)
    verify = ("audit", "verify", copy, "--public-key", key)
    site.run(*verify, "--checkpoint", exported)
    signed, signature = site.run("audit", "checkpoint", directory).strip().rsplit(":", 1)
    (site.root / "signed").write_text(signed)
    (site.root / "signature").write_bytes(bytes.fromhex(signature))
    subprocess.run(["openssl", "pkeyutl", "-verify", "-pubin", "-inkey", key, "-rawin", "-in", site.root / "signed",
                    "-sigfile", site.root / "signature"], check=True, capture_output=True)
    (copy / segment.name).write_bytes(earlier)
    site.run(*verify)
    site.run(*verify, "--checkpoint", exported, fails="truncated")
    (copy / segment.name).write_bytes(earlier[:150] + bytes([earlier[150] ^ 1]) + earlier[151:])
    site.run(*verify, fails="offset 0")
    start(site, "b").stop()
    site.run("audit", "verify", site.root / "b-audit", "--public-key", key, fails="signature is not valid")
    with open(segment, "ab") as out:
        out.write(earlier[:100])
    site.run("audit", "verify", directory, fails="incomplete")
    logged(site, "select 3")
    same([entry.get("torn_bytes") for entry in entries(site) if entry["event"] == "start"], [None, None, "100"])


@case
def test_export_resumes(site):
    directory, output = logged(site, "select 1"), site.root / "out"
    export = ("audit", "export", directory, "--output", output, "--state", site.root / "state")

    def exported():
        whole = output.read_text().split("\n")[:-1]
        return [entry for entry in map(json.loads, whole) if entry["event"] != "checkpoint"]
    site.run(*export)
    segment, = directory.glob("*.audit")
    earlier = segment.read_bytes()
    with open(output, "a", encoding="ascii") as out:
        out.write('{"an export that was killed')
    follower = subprocess.Popen([site.program, *export, "--follow"])
    try:
        logged(site, "select 2")
        wanted = entries(site)
        wait_for(lambda: exported() == wanted, "the follower")
    finally:
        follower.kill()
        follower.wait()
    site.run(*export)
    same(exported(), wanted)
    other = site.root / "other"
    other.write_text("kept\n" * 100000)
    site.run(*export[:4], other, *export[5:])
    same(other.stat().st_size, 500000)
    segment.write_bytes(earlier)
    site.run(*export, fails="no longer has entry")


@case
def test_a_collector_with_only_tls_1_2(site):
    directory, received = logged(site, "select 1"), []
    Certificates(str(site.root))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(site.root / "server.crt", site.root / "server.key")

    def collect():
        for _ in range(2):
            with contextlib.suppress(ssl.SSLError), context.wrap_socket(listener.accept()[0], server_side=True) as link:
                received.extend(iter(lambda: link.recv(65536), b""))
                link.unwrap().close()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        collector = threading.Thread(target=collect, daemon=True)
        collector.start()
        export = ("audit", "export", directory, "--syslog", f"127.0.0.1:{listener.getsockname()[1]}",
                  "--ca-file", site.root / "ca.crt")
        site.run(*export, fails="could not establish TLS")
        site.run(*export, "--allow-tls-1.2")
        collector.join()
    expect(b'"event":"stop"' in b"".join(received), received)


@case
def integration_rsyslog(site):
    directory, received = logged(site, FORGERY), site.root / "received"
    certificates = Certificates(str(site.root))
    certificates.make("client", "exporter")
    certificates.make("other", "elsewhere", "subjectAltName=DNS:elsewhere")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    export = ("audit", "export", directory, "--syslog", f"127.0.0.1:{port}", "--state", site.root / "state")
    trust, identity = ("--ca-file", site.root / "ca.crt"), ("--cert-file", site.root / "client.crt", "--key-file",
                                                           site.root / "client.key")

    def serve(name):
        (site.root / "rsyslog.conf").write_text(f"""
            global(workDirectory="{site.root}" defaultNetstreamDriverCAFile="{site.root}/ca.crt"
                   defaultNetstreamDriverCertFile="{site.root}/{name}.crt"
                   defaultNetstreamDriverKeyFile="{site.root}/{name}.key")
            module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
            input(type="imtcp" address="127.0.0.1" port="{port}")
            if $app-name == "dbaspot" then action(type="omfile" file="{received}" template="RSYSLOG_SyslogProtocol23Format")
            """)
        daemon = subprocess.Popen([shutil.which("rsyslogd", path="/usr/sbin:/usr/bin"), "-n", "-f", site.root / "rsyslog.conf",
                                   "-i", site.root / "rsyslog.pid"])

        def listens():
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", port)) == 0
        wait_for(listens, "rsyslog")
        return daemon

    site.run(*export, *trust, *identity, fails="could not connect")
    for name in ("other", "server"):
        daemon = serve(name)
        try:
            if name == "other":
                site.run(*export, *trust, *identity, fails="mismatch")
                continue
            site.run(*export, *identity, fails="certificate")
            site.run(*export, *trust, fails="could not")
            site.run(*export, *trust, *identity)
            logged(site, "select 2")
            site.run(*export, *trust, *identity)
            wait_for(lambda: received.exists() and received.read_text().count(" checkpoint [") == 2, "the messages")
        finally:
            daemon.terminate()
            daemon.wait()
    same(from_syslog(received.read_text().split("\n")[:-1]), entries(site))
    site.run("audit", "verify", directory, "--checkpoint", received)


if __name__ == "__main__":
    if "--rsyslog" in sys.argv:
        sys.argv.remove("--rsyslog")
        wire.main(prefix="integration_")
    else:
        wire.main()
