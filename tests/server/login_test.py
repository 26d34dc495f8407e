#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who gets in without a password, how authentication rules travel with the data, and renewed certificates.

    tests/server/login_test.py DBASPOT [TEST...]
"""

import os
import pathlib
import subprocess
import sys
import tempfile
import types

sys.dont_write_bytecode = True

from auth_test import refused
from certificates import Certificates
from wire import Client, Server, error_of, expect, int32, main, wait_for

OTHER_ACCOUNT = 12345
ASKS_PASSWORD, ADMITS = int32(10), int32(0)
RULES = "host all former all reject\nhost all all all trust\n"
SOURCES = "SELECT DISTINCT source FROM dbaspot.authentication_rules"


def equal(found, wanted):
    expect(found == wanted, f"{found!r} is not {wanted!r}")


def rows(server, text, **parameters):
    with Client(server, **parameters) as client:
        return client.rows(text)


def request(server, account=None, **parameters):
    """What the server answers to a startup packet from a socket of that account."""
    own = os.geteuid()
    os.seteuid(account or own)
    try:
        client = Client(server, start=False)
    finally:
        os.seteuid(own)
    with client:
        client.send(client.startup(**parameters))
        return client.receive().body[:4]


def run(program, *arguments):
    subprocess.run([program, *map(str, arguments)], check=True, capture_output=True, timeout=60)


def test_only_the_owner_needs_no_password(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as sockets, Server(program, "--socket", sockets) as server:
        os.chmod(sockets, 0o755)
        rows(server, "CREATE ROLE bea LOGIN; CREATE ROLE ann LOGIN PASSWORD 'secret'")
        for place in server, types.SimpleNamespace(address=str(next(pathlib.Path(sockets).glob(".s.PGSQL.*[0-9]")))):
            equal([request(place, user=user) for user in ("postgres", "bea", "ann")], [ADMITS, ADMITS, ASKS_PASSWORD])
            refused(place, "28P01", user="ann", password="wrong")
            equal(rows(place, "SELECT current_user", user="ann", password="secret"), [["ann"]])
            if os.geteuid() == 0:  # only root can take another account
                for parameters in {}, {"user": "bea"}, {"replication": "database"}:
                    equal(request(place, OTHER_ACCOUNT, **parameters), ASKS_PASSWORD)
    with Server(program, "--auth", "scram-sha-256") as server:
        equal(request(server), ASKS_PASSWORD)


def test_passwords_stay_required(program):
    for removal in "ALTER ROLE boss PASSWORD NULL", "ALTER ROLE boss NOSUPERUSER", "DROP ROLE boss":
        with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory:
            with Server(program, directory=directory) as server, Client(server) as admin:
                admin.rows("CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'root'")
                equal(request(server), ASKS_PASSWORD)
                admin.rows(removal)
                equal(request(server), ASKS_PASSWORD)
            with Server(program, directory=directory) as server:
                equal(request(server), ASKS_PASSWORD)
            with Server(program, "--auth", "trust", directory=directory) as server:
                equal(request(server), ADMITS)


def test_rules_reach_copies(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory:
        root = pathlib.Path(directory)
        for name in "primary", "restored":
            (root / name).mkdir()
        with Server(program, directory=root / "primary") as primary:
            url = f"postgresql://postgres@127.0.0.1:{primary.port}/postgres"
            rows(primary, "CREATE ROLE former LOGIN")
            with Server(program, "--standby-of", url) as standby:
                equal(rows(standby, SOURCES), [["auth"]])
                (root / "primary/data/pg_hba.conf").write_bytes(b"# caf\xe9's \\ rules\n" + RULES.encode())
                rows(primary, "SELECT pg_reload_conf()")
                wait_for(lambda: rows(standby, SOURCES) == [["database"]], "the rules on the standby")
                refused(standby, "28000", "rejects", user="former")
            run(program, "backup", url, "--to", root / "backups")
        run(program, "restore", "--from", root / "backups", "--data", root / "restored/data")
        with Server(program, directory=root / "restored") as restored:
            refused(restored, "28000", "rejects", user="former")
            equal(rows(restored, "SELECT line_number, method FROM dbaspot.authentication_rules"), [["2", "reject"], ["3", "owner"]])
        with Server(program, "--auth", "scram-sha-256", directory=root / "restored") as restored:
            equal(request(restored), ASKS_PASSWORD)  # trust does not travel


def test_stored_rules_and_the_way_back(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory:
        file = pathlib.Path(directory, "data/pg_hba.conf")
        with Server(program, directory=directory) as server, Client(server) as admin:
            equal(error_of(admin.run("SELECT dbaspot.set_authentication_rules('host all all')")), "F0000")
            for rules in ("", "# host all all all trust", "host all all all reject", "host replication all all trust",
                          "host all all all reject\nhostssl shop ann 10.0.0.0/8 cert",
                          "host a,b all 10.0.0.0/8 reject\nhost b ann 10.1.0.0/16 trust"):
                equal(error_of(admin.run(f"SELECT dbaspot.set_authentication_rules('{rules}')")), "22023")
            for rules in ("host all all all reject\nlocal all all peer", "hostnossl all all all reject\nhost all all all md5",
                          "host all all 10.1.0.0/16 reject\nhost all all 10.0.0.0/8 trust"):
                admin.rows(f"BEGIN; SELECT dbaspot.set_authentication_rules('{rules}'); ROLLBACK")
            equal(request(server), ADMITS)
            admin.rows("CREATE ROLE former LOGIN; SELECT dbaspot.set_authentication_rules('local all former peer')")
            refused(server, "28000", "no pg_hba.conf entry")
        run(program, "shell", file.parent, "-c", "SELECT dbaspot.set_authentication_rules(NULL)")
        with Server(program, directory=directory) as server:
            rows(server, "SELECT dbaspot.set_authentication_rules('host all all all reject\nlocal all former peer')")
            refused(server, "28000", "rejects")
        file.write_text(RULES)
        with Server(program, directory=directory) as server, Client(server) as admin:
            equal(admin.rows(SOURCES), [["file"]])
            equal(error_of(admin.run("SELECT dbaspot.set_authentication_rules(NULL)")), "55000")
        file.unlink()
        with Server(program, directory=directory) as server:
            refused(server, "28000", "rejects", user="former")
            rows(server, "SELECT dbaspot.set_authentication_rules(NULL)")
            equal(request(server, user="former"), ADMITS)


def test_renewed_certificates_are_loaded(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory:
        made, rules = Certificates(directory), pathlib.Path(directory, "rules")
        rules.write_text(RULES)
        with Server(program, *made.flags("--hba-file", rules)) as server, Client(server, tls=made.context()) as old:
            rules.write_text("half edited")
            made.make("server", "renewed", "subjectAltName=DNS:localhost")
            wait_for(lambda: "certificates reloaded" in server.text(), "the renewal")
            with Client(server, tls=made.context()) as new:
                equal(new.socket.getpeercert()["subject"], ((("commonName", "renewed"),),))
            equal(old.value("SELECT 1"), "1")
            refused(server, "28000", "rejects", user="former")


if __name__ == "__main__":
    main()
