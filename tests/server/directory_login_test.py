#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Logins with MD5 verifiers, and against an LDAP server that runs on loopback.

    tests/server/directory_login_test.py DBASPOT [TEST...]
"""

import contextlib
import hashlib
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True

from checks import fails, same  # noqa: E402
from wire import Client, Server, error_of, expect, main, message, wait_for  # noqa: E402

BASE = "dc=example,dc=test"
CONFIGURATION = """include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
allow bind_anon_dn
database ldif
suffix "{base}"
directory "{directory}/entries"
"""
PEOPLE = {"ann": "secret", "reader": "to search"}


def md5(data):
    return hashlib.md5(data, usedforsecurity=False).hexdigest()


def log_in(server, user, password):
    """The SQLSTATE of the refusal, or None."""
    with Client(server, start=False) as c:
        c.send(c.startup(user=user, database="postgres"))
        request = c.receive().body
        if request[3] == 5:
            password = "md5" + md5(md5((password + user).encode()).encode() + request[4:])
        expect(request[3] in (3, 5), f"the server asks for {request}")
        c.send(message("p", password.encode() + b"\0"))
        return error_of(c.until("ZE"))


def use_rule(admin, rule):
    admin.rows(f"SELECT dbaspot.set_authentication_rules($$host all postgres all trust\nhost all all all {rule}$$)")


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def directory_server():
    with tempfile.TemporaryDirectory(prefix="dbaspot-ldap-") as directory, socket.socket() as probe:
        configuration = Path(directory, "slapd.conf")
        configuration.write_text(CONFIGURATION.format(base=BASE, directory=directory))
        Path(directory, "entries").mkdir()
        entries = f"dn: {BASE}\nobjectClass: domain\ndc: example\n\n" + "".join(
            f"dn: uid={name},{BASE}\nobjectClass: account\nobjectClass: simpleSecurityObject\nuid: {name}\nuserPassword: {word}\n\n"
            for name, word in PEOPLE.items())
        subprocess.run(["/usr/sbin/slapadd", "-f", configuration], input=entries, text=True, check=True)
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
        probe.close()
        with subprocess.Popen(["/usr/sbin/slapd", "-d", "0", "-f", configuration, "-h", f"ldap://127.0.0.1:{port}"]) as slapd:
            try:
                wait_for(lambda: is_listening(port), "slapd's start")
                yield port
            finally:
                slapd.kill()


def test_md5(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows(f"CREATE ROLE old LOGIN PASSWORD 'md5{md5(b'secretold')}'; CREATE ROLE modern LOGIN PASSWORD 'secret'")
        use_rule(admin, "md5")
        same([log_in(server, "old", word) for word in ("secret", "wrong")], [None, "28P01"])
        Client(server, user="modern", database="postgres", password="secret").close()
        use_rule(admin, "scram-sha-256")
        with Client(server, start=False) as c:
            c.send(c.startup(user="old", database="postgres"))
            expect(b"SCRAM" in c.receive().body, "the rule was downgraded")
        admin.rows("ALTER ROLE old RENAME TO renamed")
        same(admin.rows("SELECT rolpassword FROM pg_authid WHERE rolname = 'renamed'"), [[None]])


def test_ldap(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows("""CREATE ROLE ann LOGIN PASSWORD 'local'; CREATE ROLE bob LOGIN; CREATE ROLE "a*" LOGIN""")
        with directory_server() as port:
            ldap = f"ldap ldapserver=127.0.0.1 ldapport={port}"
            search = f'{ldap} ldapbasedn="{BASE}"'
            for rule in (f'{ldap} ldapprefix="uid=" ldapsuffix=",{BASE}"', search,
                         f'{search} ldapbinddn="uid=reader,{BASE}" ldapbindpasswd="to search" '
                         'ldapsearchfilter="(&(objectClass=account)(uid=$username))"'):
                use_rule(admin, rule)
                same(log_in(server, "ann", "secret"), None)
                for user, word in (("ann", "wrong"), ("ann", ""), ("ann", "local"), ("bob", "secret"), ("a*", "secret"),
                                   ("reader", "to search")):
                    same((user, word, log_in(server, user, word)), (user, word, "28000"))
            for _ in range(10):  # clients that leave while the directory is asked
                with Client(server, start=False) as c:
                    c.send(c.startup(user="ann", database="postgres"), message("p", b"secret\0"))
            use_rule(admin, search + " ldaptls=1")  # this server has no certificate
            same(log_in(server, "ann", "secret"), "28000")
            use_rule(admin, search)
        same(log_in(server, "ann", "secret"), "28000")
        for options in ("", f'{ldap[5:]} ldapprefix=a ldapbasedn=b', f"{search[5:]} ldapport=x", f"{search[5:]} ldapbindpasswd=hush ldapurl=x"):
            fails(admin, f"SELECT dbaspot.set_authentication_rules('host all all all ldap {options}')", "F0000")
        expect("hush" not in server.text(), "the log has a password:\n" + server.text())


if __name__ == "__main__":
    sys.exit(main())
