# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL 15 or 18 to compare with."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

BIN = "/usr/lib/postgresql/15/bin"


def is_installed():
    """Whether there is a server to start."""
    return os.path.exists(os.path.join(BIN, "initdb"))


class Postgres:
    """A cluster in a temporary directory, on a Unix socket, with collation C as ours; a context manager."""

    def __init__(self, options="", programs=BIN):
        self.programs = programs
        self.directory = tempfile.mkdtemp(prefix="dbaspot-postgres-")
        self.where = (self.directory, 5432)  # what PGHOST and PGPORT are
        self.url = f"postgresql://postgres@/postgres?host={self.directory}&port=5432"
        self.address = os.path.join(self.directory, ".s.PGSQL.5432")
        if os.getuid() == 0:
            shutil.chown(self.directory, "postgres")
        self._run("initdb", "-U", "postgres", "--auth=trust", "--encoding=UTF8", "--locale=C.UTF-8",
                  "--lc-collate=C", "--no-sync")
        self.options = options
        self.start()

    def kill(self):
        self._run("pg_ctl", "-m", "immediate", "-s", "stop")

    def start(self):
        self._run("pg_ctl", "-w", "-s", "-l", os.path.join(self.directory, "log"), "start", "-o",
                  f"-k '{self.directory}' -p 5432 -h '' -c fsync=off -c timezone=UTC {self.options}")

    def _run(self, program, *arguments):
        """One of the cluster's programs, which refuse to run as root."""
        command = [os.path.join(self.programs, program), "-D", os.path.join(self.directory, "data")]
        if os.getuid() == 0:
            command = ["runuser", "-u", "postgres", "--", *command]
        with open(os.path.join(self.directory, program + ".out"), "wb") as out:
            subprocess.run([*command, *arguments], stdout=out, stderr=out, check=True, cwd=self.directory)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


@contextlib.contextmanager
def version_18(options=""):
    """The one that `tools/setup integration` installs. It is copied, as the user postgres may be unable to enter the checkout."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-postgres-18-") as copy:
        pathlib.Path(copy).chmod(0o755)
        shutil.copytree(pathlib.Path(__file__).resolve().parents[2] / "build/postgresql18", copy, dirs_exist_ok=True,
                        symlinks=True, ignore=shutil.ignore_patterns("include", "*.a", "man", "doc"))
        with Postgres(options, f"{copy}/bin") as server:
            yield server
