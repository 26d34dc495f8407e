#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a client's test against a server of its own.

    tests/clients/run.py PROGRAM CLIENT [ARGUMENT...]

CLIENT is a name of CLIENTS below; what follows goes to it. The server listens on a free port of the
loopback address, speaks TLS and wants a password (SCRAM); the client finds it, its password and the
authority of its certificate through the PG* variables, and insists on TLS. With CLIENTS_URL=host:port an existing server
is used instead: PostgreSQL's, to see what it answers. Packages are those that `tools/setup test` has
put into build/clients."""

import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
PACKAGES = os.path.join(ROOT, "build", "clients")
PYTHON = os.path.join(PACKAGES, "python", "bin", "python")
DRIVER = "/usr/share/java/postgresql.jar"

sys.path.insert(0, os.path.join(ROOT, "tests", "server"))
# pylint: disable=import-error,wrong-import-position
from certificates import Certificates
from wire import Client, Server, error_of, expect

CLIENTS = {
    "psycopg": [PYTHON, os.path.join(HERE, "psycopg_test.py")],
    "psycopg2": [PYTHON, os.path.join(HERE, "psycopg2_test.py")],
    "sqlalchemy": [PYTHON, os.path.join(HERE, "sqlalchemy_test.py")],
    "asyncpg": [PYTHON, os.path.join(HERE, "asyncpg_test.py")],
    "sequelize": ["node", os.path.join(HERE, "node", "sequelize_test.js")],
    "dump": [sys.executable, os.path.join(HERE, "dump_test.py")],
    "view_dump": [sys.executable, os.path.join(HERE, "view_dump_test.py")],
    "code_dump": [sys.executable, os.path.join(HERE, "code_dump_test.py")],
    "psql": [sys.executable, os.path.join(HERE, "psql_test.py")],
    "node": ["node", os.path.join(HERE, "node", "pg_test.js")],
    "jdbc": ["java", "-XX:TieredStopAtLevel=1", "-cp", DRIVER, os.path.join(HERE, "jdbc", "JdbcTest.java")],
    "pgx": [os.path.join(PACKAGES, "pgx")],
}

PASSWORD = "clients' own: ä%"


def environment(port):
    """The client's: nothing of the caller's own servers."""
    names = {k: v for k, v in os.environ.items() if not k.startswith("PG")}
    return names | {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "postgres", "PGDATABASE": "postgres",
                    "NODE_PATH": os.path.join(PACKAGES, "node", "node_modules"),
                    "PYTHONPATH": os.path.join(ROOT, "tests", "tools"), "PYTHONDONTWRITEBYTECODE": "1"}


def secured(certificates):
    """What a client needs to prove who it is, and to be sure of the server."""
    authority = certificates.path("ca.crt")
    return {"PGHOST": "localhost", "PGPASSWORD": PASSWORD, "PGSSLMODE": "verify-full", "PGSSLROOTCERT": authority,
            "NODE_EXTRA_CA_CERTS": authority}


def set_password(server, certificates):
    """Once its superuser has one, the server asks everybody for a password."""
    with Client(server, tls=certificates.context()) as c:
        text = PASSWORD.replace("'", "''")
        expect(error_of(c.run(f"ALTER ROLE postgres PASSWORD '{text}'")) is None, "the password was not set")


def main():
    """Starts the server unless there is one, and the client; exits as the client does."""
    program, name, *arguments = sys.argv[1:]
    command = CLIENTS.get(name, [name]) + arguments
    if "CLIENTS_URL" in os.environ:
        port = os.environ["CLIENTS_URL"].rpartition(":")[2]
        sys.exit(subprocess.run(command, env=environment(port), check=False).returncode)
    with tempfile.TemporaryDirectory(prefix="dbaspot-clients-") as directory:
        certificates = Certificates(directory)
        with Server(os.path.abspath(program), *certificates.flags()) as server:
            set_password(server, certificates)
            env = environment(server.port) | secured(certificates)
            code = subprocess.run(command, env=env, check=False).returncode
            if code:
                sys.stderr.write(server.text()[-20000:])
    sys.exit(code)


if __name__ == "__main__":
    main()
