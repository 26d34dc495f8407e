# SPDX-License-Identifier: Apache-2.0
"""Servers, commands and a seeded workload for the backup tests. DBASPOT_SEED replays a run."""

import functools
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "server"))
sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "cluster"))

import wire
from nodes import STEADY, Cluster
from wire import Client, Server, expect, log_tail, wait_for

__all__ = ["STEADY", "Client", "Cluster", "Workload", "archived", "case", "expect", "kill", "sql", "url",
           "value", "wait_for", "wire"]

SEED = int(os.environ.get("DBASPOT_SEED", "1"))
ROUNDS = 10 if os.environ.get("SOAK") else 1
SMALL = ("--row-group-rows", "1000", "--log-segment-size", "1MB", "--archive-timeout", "20ms",
         "--autovacuum=off")


def url(server, user="postgres"):
    host, port = getattr(server, "address", None) or ("127.0.0.1", server.port)
    return f"postgresql://{user}@{host}:{port}/postgres"


def sql(server, *statements):
    """Runs each statement in its own transaction; the rows of the last."""
    with Client(server) as client:
        return [client.rows(statement) for statement in statements][-1]


def value(server, statement):
    return sql(server, statement)[0][0]


def kill(server):
    server.process.kill()
    server.process.wait()


def archived(server):
    """Waits until the archive has every commit."""
    wait_for(lambda: value(server, "select state = 'archiving' and lag_seconds = 0"
                                   " from dbaspot.archive") == "t", "the archiver")


class Site:
    """A temporary directory with named data directories and one repository."""

    def __init__(self, program, root):
        self.program = program
        self.root = Path(root)
        self.dest = self.root / "repository"
        self.key = ()
        self.servers = []

    def encrypt(self):
        (self.root / "key").write_text("5a" * 32)
        self.key = ("--encryption-key-file", str(self.root / "key"))

    def data(self, name):
        (self.root / name).mkdir(exist_ok=True)
        return self.root / name / "data"

    def start(self, name, *flags):
        self.servers.append(Server(self.program, *SMALL, *self.key, *map(str, flags),
                                   directory=str(self.data(name).parent)))
        return self.servers[-1]

    def run(self, *arguments, fails=None, code=1):
        """The command's output. It must succeed, or exit with `code` and mention `fails`."""
        result = subprocess.run([self.program, *map(str, arguments)], capture_output=True,
                                text=True, timeout=120, check=False)
        output = result.stdout + result.stderr
        expect(result.returncode == (code if fails else 0) and (fails or "") in output
               and "Sanitizer" not in output, f"{arguments}: exit {result.returncode}: {output}")
        return output

    def refuse_start(self, name, *flags, fails):
        return self.run("server", "--data", self.data(name), "--listen", "127.0.0.1:0", *flags,
                        fails=fails)

    def listing(self):
        return json.loads(self.run("backup", "list", self.dest, "--json"))

    def backup(self, server, *flags):
        self.run("backup", url(server), "--to", self.dest, *flags)
        return self.listing()["backups"][-1]

    def restore(self, name, *flags, fails=None):
        shutil.rmtree(self.data(name).parent)
        self.run("restore", "--from", self.dest, "--data", self.data(name), *self.key, *flags,
                 fails=fails)
        left = os.listdir(self.root / name)
        expect(left == ([] if fails else ["data"]), f"the restore left {left}")

    def restored(self, statement, *flags):
        """The rows of a query on a fresh restore."""
        self.restore("scratch", *flags)
        server = self.start("scratch")
        rows = sql(server, statement)
        server.stop()
        return rows

    def checksum(self, name):
        output = self.run("check", self.data(name), *self.key)
        return re.search(r"logical checksum: (\w+)", output).group(1)


def case(test, kind=Site):
    """Gives a test its Site. Servers that it leaves running must stop cleanly."""
    @functools.wraps(test)
    def run(program):
        with tempfile.TemporaryDirectory(prefix="dbaspot-backup-test-") as root:
            site = kind(program, root)
            try:
                test(site)
                for server in reversed(site.servers):
                    if server.process.returncode is None:
                        server.stop()
            except Exception:
                for server in site.servers[-4:]:
                    print(f"--- seed {SEED}, {server.directory}\n{log_tail(server.text(), 3000)}")
                raise
            finally:
                for server in site.servers:
                    kill(server)
    return run


class Workload:
    """Random changes to one table, mirrored in a dictionary: small and large transactions, bulk
    loads, DDL, rollbacks, flushes and moves to columns."""

    QUERY = "select count(*), coalesce(sum(id::int8 * n), 0) from t"

    def __init__(self, server):
        self.random = random.Random(SEED)
        self.rows = {}
        self.next_id = 1
        sql(server, "create table t (id int primary key, n int, note text, x numeric)")

    def expected(self):
        return [[str(len(self.rows)), str(sum(key * n for key, n in self.rows.items()))]]

    def insert(self, server, count, order="", width=1):
        first, self.next_id = self.next_id, self.next_id + count
        sql(server, f"insert into t (id, n, note, x) select g, 1, repeat('secret' || g, {width}),"
                    f" g / 8.0 from generate_series({first}, {self.next_id - 1}) g {order}")
        self.rows.update(dict.fromkeys(range(first, self.next_id), 1))

    def load(self, server, count=36000):
        """COPY writes Parquet files from its 32,768th row on."""
        keys = range(self.next_id, self.next_id + count)
        self.next_id += count
        data = "".join(f"{key}\t1\tsecret{key}\n" for key in keys).encode()
        with Client(server) as client:
            client.send(wire.query("copy t (id, n, note) from stdin"), wire.message("d", data),
                        wire.message("c"))
            expect(wire.error_of(client.until_ready()) is None, "COPY failed")
        self.rows.update(dict.fromkeys(keys, 1))

    def step(self, server):
        kind, rest = self.random.randrange(10), self.random.randrange(17)
        if kind == 0:
            self.load(server)
        elif kind <= 2:
            self.insert(server, 300, "order by g desc", 200)
        elif kind == 3:
            sql(server, f"update t set n = n + 1 where id % 17 = {rest}")
            self.rows = {key: n + (key % 17 == rest) for key, n in self.rows.items()}
        elif kind == 4:
            sql(server, f"delete from t where id % 17 = {rest}")
            self.rows = {key: n for key, n in self.rows.items() if key % 17 != rest}
        elif kind == 5:
            sql(server, f"alter table t add c{self.next_id} int default {rest}")
        elif kind == 6 and rest < 8:
            sql(server, "truncate t")
            self.rows = {}
        else:
            sql(server, "begin; update t set n = 0 where id % 99 = 0; rollback",
                "vacuum" if rest % 2 else "checkpoint")
        self.insert(server, 1)
