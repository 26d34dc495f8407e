# SPDX-License-Identifier: Apache-2.0
"""A database for one case, which can be exchanged for its restored dump, or for a copy by TEMPLATE."""

import subprocess

import wire


class Database:
    def __init__(self, server, programs, by_template):
        self.server, self.programs, self.by_template = server, programs, by_template
        self.admin = wire.Client(server)
        self.client = self.connect_to_new("origin")

    def connect_to_new(self, name):
        self.admin.rows(f"CREATE DATABASE {name}")
        return wire.Client(self.server, database=name, TimeZone="UTC")

    def run(self, program, database, *arguments, text=None):
        server = self.server
        host, port = getattr(server, "where", None) or getattr(server, "address", None) or ("127.0.0.1", server.port)
        command = [f"{self.programs}/{program}", "-h", host, "-p", str(port), "-U", "postgres", "-d", database]
        return subprocess.run([*command, *arguments], input=text, capture_output=True, check=False)

    def move_to_copy(self):
        """Commits, and begins a transaction in the copy. Returns the error of any part, or None."""
        path = self.client.rows("SHOW search_path")[0][0]
        if error := wire.error_of(self.client.run("COMMIT")):
            return error
        self.client.close()
        error = self.copy_as_template() if self.by_template else self.restore_dump()
        self.client.rows(f"BEGIN; SET search_path = {path}")
        return error

    def restore_dump(self):
        self.client = self.connect_to_new("copy")
        dump = self.run("pg_dump", "origin")
        done = dump if dump.returncode else self.run("psql", "copy", "-Xq1", "-v", "ON_ERROR_STOP=1", "-f", "-", text=dump.stdout)
        return done.stderr.decode() if done.returncode else None

    def copy_as_template(self):
        answer = self.admin.run("CREATE DATABASE copy TEMPLATE origin")
        error = str(answer) if wire.error_of(answer) else None
        self.client = wire.Client(self.server, database="origin" if error else "copy", TimeZone="UTC")
        return error

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.run("ROLLBACK")
        self.client.close()
        for name in ("origin", "copy"):
            self.admin.rows(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
        for role, in self.admin.rows("SELECT oid::regrole FROM pg_roles WHERE rolname !~ '^(pg_|postgres$|dbaspot)'"):
            self.admin.rows(f"DROP OWNED BY {role}; DROP ROLE {role}")
        self.admin.close()
