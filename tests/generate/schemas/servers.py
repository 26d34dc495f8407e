# SPDX-License-Identifier: Apache-2.0
"""The servers that histories run on: PostgreSQL, one dbaspot server, or a sharded cluster."""

import contextlib
import shutil
import tempfile

import postgres
import wire
from definitions import ROLES
from sharded import ShardedServer


class Server:
    """`address` is for wire.Client, and `where` is the host and port for PostgreSQL's tools."""

    is_reference = False
    databases = 0

    def administer(self, *statements):
        with wire.Client(self) as client:
            for statement in statements:
                client.rows(statement)

    def create_roles(self):
        self.administer(*(f"CREATE ROLE {role}" for role in ROLES))

    def create_database(self):
        self.databases += 1
        self.administer(f"CREATE DATABASE db{self.databases}")
        return f"db{self.databases}"

    def drop_database(self, name):
        with wire.Client(self, database=name) as client:
            for gid, in client.rows(f"SELECT gid FROM pg_prepared_xacts WHERE database = '{name}'"):
                client.rows(f"ROLLBACK PREPARED '{gid}'")
        self.administer(f"DROP DATABASE {name} WITH (FORCE)")


class Reference(Server):
    is_reference = True

    def __init__(self):
        self.server = postgres.Postgres("-c max_prepared_transactions=2 -c autovacuum=off -c jit=off")
        self.address, self.where = self.server.address, self.server.where
        self.create_roles()

    def create_database(self):
        self.databases += 1
        self.administer(f"CREATE DATABASE db{self.databases} STRATEGY file_copy")
        return f"db{self.databases}"

    def restart(self, crashes):
        """A new connection is all that a restart should look like."""

    def close(self):
        self.server.__exit__()


class Single(Server):
    """Its row groups are tiny, because a table with fewer rows never reaches column files."""

    def __init__(self, program):
        self.program = program
        self.directory = tempfile.mkdtemp(prefix="dbaspot-schemas-")
        self.start()
        self.create_roles()

    def start(self):
        self.server = wire.Server(self.program, "--log-segment-size", "2MB", "--row-group-rows", "2", directory=self.directory)
        self.address = self.where = ("127.0.0.1", self.server.port)

    def restart(self, crashes):
        if crashes:
            self.kill()
        else:
            self.server.stop()
        self.start()

    def kill(self):
        self.server.process.kill()
        self.server.process.wait()

    def close(self):
        """A server that ends by itself writes its coverage counters."""
        with contextlib.suppress(wire.Failed):
            self.server.stop()
        shutil.rmtree(self.directory, ignore_errors=True)


class Sharded(Server):
    def __init__(self, program):
        self.server = ShardedServer(program, "--row-group-rows", "1")
        self.address = self.where = self.server.address
        self.create_roles()

    def close(self):
        self.server.clean()
