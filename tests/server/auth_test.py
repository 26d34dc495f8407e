#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who gets in: passwords and each step of SCRAM, TLS, pg_hba.conf, limits, `dbaspot user`.

    tests/server/auth_test.py DBASPOT [TEST...]
"""

import base64
import os
import signal
import ssl
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from certificates import Certificates  # noqa: E402
from wire import (Client, Failed, Refused, Scram, Server, error_of, expect, int32, main, message,
                  wait_for)  # noqa: E402


def refused(server, code, text="", **arguments):
    """A connection must be refused with this SQLSTATE; returns the message."""
    try:
        with Client(server, **arguments):
            pass
    except Refused as reason:
        expect(reason.fields["C"] == code, f"{reason.fields}")
        expect(text in reason.fields["M"], f"{reason.fields}")
        return reason.fields["M"]
    raise Failed(f"{arguments} got in")


def with_users(server):
    """A superuser with a password, which ends the trust in local clients, and some others."""
    with Client(server) as c:
        for text in ("CREATE ROLE ann LOGIN PASSWORD 'secret'",
                     "CREATE ROLE bea LOGIN",
                     "CREATE ROLE old LOGIN PASSWORD 'secret' VALID UNTIL '2001-01-01'",
                     "CREATE ROLE staff PASSWORD 'secret'",
                     "GRANT staff TO ann",
                     "ALTER ROLE postgres PASSWORD 'root'"):
            expect(error_of(c.run(text)) is None, text)


def test_passwords(program):
    """Right, wrong, none, expired, nobody's; what the client hears is the same for all."""
    with Server(program) as server:
        with_users(server)
        with Client(server, user="ann", password="secret") as c:
            expect(c.value("SELECT system_user") == "scram-sha-256:ann", "system_user")
            expect(c.value("SELECT current_user") == "ann", "another user")
            expect(dict(m.body.decode().split("\0")[:2] for m in c.greeting if m.kind == "S")
                   ["is_superuser"] == "off", "a superuser")
        for user, password in (("ann", "Secret"), ("ann", ""), ("bea", ""), ("bea", "secret"),
                               ("old", "secret"), ("nobody", "secret")):
            said = refused(server, "28P01", user=user, password=password)
            expect(said == f'password authentication failed for user "{user}"', said)
        refused(server, "28000", "not permitted to log in", user="staff", password="secret")
        refused(server, "3D000", user="ann", password="secret", database="nowhere")
        for why in ("does not match", "has no password", "has expired", "does not exist"):
            expect(why in server.text(), f"the log does not say: {why}")


def exchange(server, change, user="ann"):
    """Runs SCRAM with one step changed; the error's SQLSTATE."""
    scram = Scram("secret")
    with Client(server, start=False) as c:
        c.send(c.startup(user=user))
        Scram.body(c.receive(), 10)
        first = scram.first()
        if change[0] == "first":
            first = change[1](first)
        c.send(first)
        answer = c.receive()
        if answer.kind == "E":
            return answer.fields()["C"]
        text = scram.final_text(Scram.body(answer, 11))
        c.send(message("p", (change[1](text) if change[0] == "final" else text).encode()))
        return error_of(c.until_ready())


def flip(text):
    """Another last byte of the proof."""
    head, proof = text.rsplit("p=", 1)
    raw = bytearray(base64.b64decode(proof))
    raw[-1] ^= 1
    return head + "p=" + base64.b64encode(raw).decode()


def initial(data, mechanism="SCRAM-SHA-256", length=None):
    """A SASLInitialResponse."""
    return message("p", mechanism, int32(len(data) if length is None else length), data)


def test_tampered_steps(program):
    """Each step of SCRAM changed: an error, never a session, and the server goes on."""
    nonce = b"r=abcdefgh"
    with Server(program) as server:
        with_users(server)
        expect(exchange(server, ("none", None)) is None, "the untouched exchange fails")
        for code, change in (
                ("08P01", ("first", lambda _: initial(b"n,,n=," + nonce, "SCRAM-SHA-1"))),
                ("08P01", ("first", lambda _: initial(b"n,,n=," + nonce, "SCRAM-SHA-256-PLUS"))),
                ("08P01", ("first", lambda _: initial(b""))),
                ("08P01", ("first", lambda _: initial(b"n"))),
                ("08P01", ("first", lambda _: initial(b"n,,"))),
                ("08P01", ("first", lambda _: initial(b"n,,n="))),
                ("08P01", ("first", lambda _: initial(b"n,,n=,r="))),
                ("08P01", ("first", lambda _: initial(b"n,,n=,r=a\x01b"))),
                ("08P01", ("first", lambda _: initial(b"x,,n=," + nonce))),
                ("08P01", ("first", lambda _: initial(b"p=tls-unique,,n=," + nonce))),
                ("0A000", ("first", lambda _: initial(b"n,a=postgres,n=," + nonce))),
                ("0A000", ("first", lambda _: initial(b"n,,m=x,n=," + nonce))),
                ("08P01", ("first", lambda _: initial(b"n,,n=," + nonce, length=1000))),
                ("08P01", ("first", lambda _: initial(b"n,,n=," + nonce, length=-5))),
                ("08P01", ("first", lambda _: initial(b"n,,n=," + nonce + b"\0"))),
                ("08P01", ("first", lambda _: message("Q", "SELECT 1"))),
                ("08P01", ("first", lambda _: b"p" + int32(1 << 30))),
                ("28P01", ("final", flip)),
                ("08P01", ("final", lambda t: t.replace("r=", "r=x", 1))),
                ("08P01", ("final", lambda t: t.replace("c=biws", "c=eSws", 1))),
                ("08P01", ("final", lambda t: t[:-1])),
                ("08P01", ("final", lambda t: t.split(",p=")[0])),
                ("08P01", ("final", lambda t: t.split(",p=")[0] + ",p=AAAA")),
                ("08P01", ("final", lambda t: t + ",x=1")),
                ("08P01", ("final", lambda t: "")),
                ("08P01", ("final", lambda t: "\0" * 50)),
                ("08P01", ("final", lambda t: "c" * 60000))):
            got = exchange(server, change)
            expect(got == code, f"{got} instead of {code}: {change[1]('r=c=biws,p=AAAA')}")
        expect(exchange(server, ("final", flip), user="nobody") == "28P01", "nobody is known")
        expect(exchange(server, ("none", None)) is None, "the server does not go on")


def test_unknown_users_look_the_same(program):
    """The salt of a user that does not exist is there, and stays."""
    def salt(server, user):
        with Client(server, start=False) as c:
            c.send(c.startup(user=user))
            Scram.body(c.receive(), 10)
            c.send(Scram("x").first())
            return dict(p.split("=", 1) for p in Scram.body(c.receive(), 11).split(","))

    with Server(program) as server:
        with_users(server)
        one, again, other = (salt(server, u) for u in ("nobody", "nobody", "nobody2"))
        expect(one["s"] == again["s"] != other["s"], "the salts tell who exists")
        expect(len(one["s"]) == len(salt(server, "ann")["s"]), "another length")
        expect(one["i"] == salt(server, "ann")["i"], "another number of rounds")


def test_tls(program):
    """TLS 1.3 with a verified certificate; 1.2 only where it is allowed; channel binding."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        made = Certificates(directory)
        with Server(program, *made.flags("--log-connections")) as server:
            with_users(server)
            with Client(server, tls=made.context(), user="ann", password="secret") as c:
                expect(c.socket.version() == "TLSv1.3", c.socket.version())
                rows = c.rows("SELECT repeat('x', 1000) FROM generate_series(1, 20000)")
                expect(len(rows) == 20000 and set(r[0] for r in rows) == {"x" * 1000}, "garbled")
                expect(c.value("SELECT length('" + "y" * 3000000 + "')") == "3000000", "cut")
            expect("protocol=TLSv1.3" in server.text(), "not in the log")
            try:
                with Client(server, tls=made.context(version=ssl.TLSVersion.TLSv1_2)):
                    raise Failed("TLS 1.2 got in")
            except ssl.SSLError:
                pass
            with Client(server, user="ann", password="secret") as c:
                expect(c.value("SELECT 1") == "1", "no connection without TLS")
        with Server(program, *made.flags("--ssl-min-protocol-version", "TLSv1.2")) as server:
            with Client(server, tls=made.context(version=ssl.TLSVersion.TLSv1_2)) as c:
                expect(c.socket.version() == "TLSv1.2", c.socket.version())


def test_direct_tls(program):
    """A client may begin with the handshake, as libpq's sslnegotiation=direct does, if it names the protocol."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        made = Certificates(directory)
        with Server(program, *made.flags()) as server:
            for protocols in ["h2", "postgresql"], ["h2"], []:
                context = made.context()
                if protocols:
                    context.set_alpn_protocols(protocols)
                with Client(server, start=False) as c:
                    c.socket = context.wrap_socket(c.socket, server_hostname="localhost")
                    c.send(c.startup())
                    if "postgresql" not in protocols:
                        expect(b"ALPN" in c.socket.recv(4096), f"{protocols} got in")
                        continue
                    expect(c.socket.selected_alpn_protocol() == "postgresql", "no protocol was chosen")
                    c.until_ready()
                    expect(c.value("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()") == "t", "not encrypted")


def test_channel_binding(program):
    """Somebody in between: another certificate's digest, a client that was told there is none."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        made = Certificates(directory)
        with Server(program, *made.flags()) as server:
            with_users(server)
            for header, binding, plus, code in (("p=tls-server-end-point,,", b"x" * 32, True, "28000"),
                                                ("p=tls-server-end-point,,", b"", True, "28000"),
                                                ("y,,", b"", False, "28000"),
                                                ("n,,", b"", True, "08P01")):
                scram = Scram("secret")
                scram.header, scram.binding = header, binding
                scram.mechanism = "SCRAM-SHA-256-PLUS" if plus else "SCRAM-SHA-256"
                with Client(server, start=False, tls=made.context()) as c:
                    c.send(c.startup(user="ann"))
                    try:
                        scram.run(c)
                    except Refused as reason:
                        expect(reason.fields["C"] == code, f"{header}: {reason.fields}")
                        continue
                    except Failed as reason:
                        expect(code in str(reason), f"{header}: {reason}")
                        continue
                raise Failed(f"{header} {binding} got in")


def test_data_before_the_handshake(program):
    """What was written before TLS begins is not taken for the client's."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        made = Certificates(directory)
        with Server(program, *made.flags()) as server:
            with Client(server, start=False) as c:
                c.send(int32(8) + int32(80877103) + c.startup())
                expect(error_of(c.until_closed()) == "08P01", "taken")
            for garbage in (b"GET / HTTP/1.0\r\n\r\n", b"\x16\x03\x01\xff\xff" + b"\0" * 100, b""):
                with Client(server, start=False) as c:
                    c.send(int32(8) + int32(80877103))
                    c.socket.recv(1)
                    c.send(garbage)
                    c.socket.shutdown(1)
                    while c.socket.recv(1000):
                        pass
            with Client(server, tls=made.context()) as c:
                expect(c.value("SELECT 1") == "1", "not alive")


def test_libpq(program):
    """psql with sslmode=verify-full and channel_binding=require, by TCP and by socket."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory:
        made = Certificates(directory)
        with Server(program, *made.flags("--socket", directory)) as server:
            with_users(server)
            common = f"port={server.port} user=ann password=secret dbname=postgres "
            for where in (f"host=localhost sslmode=verify-full sslrootcert={made.path('ca.crt')} "
                          "channel_binding=require", f"host={directory}"):
                done = subprocess.run(["psql", "-XAtc", "SELECT current_user", common + where],
                                      capture_output=True, text=True, timeout=60, check=False)
                expect(done.stdout == "ann\n", f"{where}: {done.stderr}")
            # Clients normalise what is typed: a ligature, a wide blank, an accent of its own.
            with Client(server, password="root") as c:
                c.run("ALTER ROLE ann PASSWORD 'pa\u00dfw\ufb01x\u3000e\u0301'")
            for typed in ("pa\u00dfw\ufb01x\u3000e\u0301", "pa\u00dfwfix \u00e9"):
                done = subprocess.run(["psql", "-XAtc", "SELECT 1", f"host=127.0.0.1 port={server.port} "
                                       "user=ann dbname=postgres"], capture_output=True, text=True,
                                      timeout=60, check=False, env={**os.environ, "PGPASSWORD": typed})
                expect(done.stdout == "1\n", f"{typed}: {done.stderr}")


def write_rules(path, *lines):
    """A pg_hba.conf."""
    with open(path, "w", encoding="utf-8") as out:
        out.write("# TYPE DATABASE USER ADDRESS METHOD\n" + "\n".join(lines) + "\n")


def test_rules(program):
    """The first rule that matches counts: type, database, user, group, address, method."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        made = Certificates(directory)
        made.make("ann", "ann")
        rules = made.path("rules")
        write_rules(rules, "host all all 127.0.0.1/32 trust")
        with Server(program, *made.flags("--hba-file", rules, "--ssl-ca-file", made.path("ca.crt"))
                    ) as server:
            with_users(server)
            with Client(server) as c:
                c.run("CREATE DATABASE ann")

            def use(*lines):
                write_rules(rules, *lines)
                before = server.text().count("settings reloaded")
                server.process.send_signal(signal.SIGHUP)
                wait_for(lambda: server.text().count("settings reloaded") > before, "the reload")

            use("host all bea all reject", "host all +staff 127.0.0.0/8 trust",
                'host postgres postgres 127.0.0.1 255.255.255.255 \\', "  scram-sha-256")
            said = refused(server, "28000", user="bea")
            expect(said == 'pg_hba.conf rejects connection for host "127.0.0.1", user "bea", '
                   'database "postgres", no encryption', said)
            said = refused(server, "28000", user="old")
            expect(said == 'no pg_hba.conf entry for host "127.0.0.1", user "old", database '
                   '"postgres", no encryption', said)
            Client(server, user="ann").close()
            Client(server, password="root").close()
            refused(server, "28P01", password="ruut")
            use("host sameuser all all trust", 'host "all" all all trust',
                "hostssl all ann all cert", "hostnossl all bea all trust",
                "host all old 10.0.0.0/8 trust", "host all old ::1/128 trust")
            Client(server, user="ann", database="ann").close()
            refused(server, "28000", "no pg_hba.conf entry", user="ann")
            refused(server, "28000", "no pg_hba.conf entry", user="old")
            Client(server, user="bea").close()
            said = refused(server, "28000", user="bea", tls=made.context())
            expect(said.endswith("SSL encryption"), said)
            Client(server, user="ann", tls=made.context("ann")).close()
            refused(server, "28000", "valid client certificate", user="ann", tls=made.context())
            use("hostssl all all all cert")
            refused(server, "28000", "certificate authentication failed", user="bea",
                    tls=made.context("ann"))


def test_rules_that_are_wrong(program):
    """At the start they end the server, on a reload the old ones stay."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        rules = os.path.join(directory, "rules")
        write_rules(rules, "host all all all trust")
        with Server(program, "--hba-file", rules) as server:
            for line in ("host all all all", "host all all all ident", "guest all all all trust",
                         "host all all 300.0.0.1/8 trust", "host all all 10.0.0.0/33 trust",
                         "host all all example.com trust", 'host "all all all trust',
                         "host all all all trust map=x", "host @file all all trust", "host all",
                         "host all all 10.0.0.1 trust", "local all all cert"):
                write_rules(rules, line)
                result = subprocess.run([program, "server", "--data", directory + "/other",
                                         "--hba-file", rules], capture_output=True, text=True,
                                        timeout=60, check=False)
                expect(result.returncode == 1 and "Line 2" in result.stderr,
                       f"{line}: {result.stderr}")
                with Client(server) as c:
                    before = server.text().count("settings were not changed")
                    expect(c.value("SELECT pg_reload_conf()") == "t", "no reload")
                    wait_for(lambda n=before: server.text().count("settings were not changed") > n,
                             "the refusal")
            Client(server).close()


def test_a_file_of_rules_that_admits_nobody(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        rules = os.path.join(directory, "rules")
        write_rules(rules, "host all all all trust")
        with Server(program, "--hba-file", rules) as server:
            for count, lines in enumerate(((), ("host all all all reject", "host all ann all trust")), 1):
                write_rules(rules, *lines)
                server.process.send_signal(signal.SIGHUP)
                wait_for(lambda n=count: server.text().count("settings were not changed") == n, "the refusal")
                Client(server).close()
                result = subprocess.run([program, "server", "--data", directory + "/other", "--listen", "127.0.0.1:0",
                                         "--hba-file", rules], capture_output=True, text=True, timeout=60, check=False)
                expect(result.returncode == 1 and "admit nobody" in result.stderr, result.stderr)


def test_limits(program):
    """Of all connections, of a role, of a database; some are kept for superusers."""
    with Server(program, "--max-connections", "6", "--superuser-reserved-connections", "2"
                ) as server:
        with Client(server) as root:
            root.run("CREATE ROLE one LOGIN CONNECTION LIMIT 1")
            root.run("CREATE ROLE many LOGIN")
            root.run("CREATE DATABASE small CONNECTION LIMIT 1")
            with Client(server, user="one"):
                refused(server, "53300", 'too many connections for role "one"', user="one")
                with Client(server, user="many", database="small"):
                    refused(server, "53300", 'too many connections for database "small"',
                            user="many", database="small")
                    with Client(server, user="many"):
                        refused(server, "53300", "reserved", user="many")
                        with Client(server), Client(server):
                            refused(server, "53300", "too many clients already")
            wait_for(lambda: can_connect(server, "many"), "the places that were given back")
            root.run("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
            refused(server, "42501", 'permission denied for database "postgres"', user="many")


def can_connect(server, user):
    """True if there is a place."""
    try:
        Client(server, user=user).close()
    except Refused:
        return False
    return True


def test_user_command(program):
    """`dbaspot user` on a directory and on a running server."""
    def run(*arguments, password=None, code=0):
        done = subprocess.run([program, "user", *arguments], input=password, capture_output=True,
                              text=True, timeout=60, check=False)
        expect(done.returncode == code, f"{arguments}: {done.returncode} {done.stderr}")
        return done.stdout

    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        data = ("--data", os.path.join(directory, "data"))
        run("add", "ann", "--superuser", *data, password="secret\n")
        run("add", "ann", *data, password="secret\n", code=1)
        run("add", 'the "x"', "--no-password", *data)
        expect("ann superuser\n" in run("list", *data), "not in the list")
        with Server(program, directory=directory) as server:
            url = ("--url", f"postgresql://ann:secret@127.0.0.1:{server.port}/postgres")
            run("list", *data, code=1)
            refused(server, "28P01", user="ann", password="other")
            run("password", "ann", *url, password="other\n")
            Client(server, user="ann", password="other").close()
            run("drop", 'the "x"', "--url", url[1].replace("secret", "other"))
            expect("secret" not in server.text(), "the log has the password")
        run("fly", code=2)


if __name__ == "__main__":
    main()
