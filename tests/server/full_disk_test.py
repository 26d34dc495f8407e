#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A single server on a full disk, which is a small tmpfs in a mount namespace of the test's own.

    tests/server/full_disk_test.py DBASPOT [TEST...]
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, wait_for


class Disk:
    """Mounted at a server's data directory. Its log is outside."""

    def __enter__(self):
        self.root = tempfile.mkdtemp(prefix="dbaspot-full-disk-")
        self.data = pathlib.Path(self.root, "data")
        self.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m,mode=700", "disk", self.data], check=True)
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", "--lazy", self.data], check=True)
        shutil.rmtree(self.root)

    def fill(self, left=0):
        with open(self.data / "ballast", "ab") as ballast:
            for piece in (16 << 20, 1 << 20, 4 << 10):
                with contextlib.suppress(OSError):
                    while True:
                        os.posix_fallocate(ballast.fileno(), os.fstat(ballast.fileno()).st_size, piece)
            ballast.truncate(os.fstat(ballast.fileno()).st_size - left)

    def free(self):
        (self.data / "ballast").unlink()


def test_writes_that_spill_report_the_disk(program):
    with Disk() as disk, Server(program, "--memory-limit=32MB", directory=disk.root) as server, Client(server) as client:
        client.rows("create table t (id int primary key, body text) with (tier = rows)")  # column files would fit
        disk.fill(left=1 << 20)
        error = error_of(client.run("insert into t select g, repeat('x', 500) from generate_series(1, 200000) g"))
        expect(error == "53100", error)
        expect(client.rows("select kind from dbaspot.problems") == [["disk_full"]], "it is no problem")
        wait_for(lambda: "problem disk_full" in server.text(), "the log line")
        disk.free()
        wait_for(lambda: client.rows("select kind from dbaspot.events order by time") == [["problem"], ["resolution"]], "the events")
        expect(client.rows("table dbaspot.problems") == [], "it has not ended")


def test_it_starts_without_a_free_byte(program):
    with Disk() as disk:
        with Server(program, "--row-group-rows=1000", directory=disk.root) as server, Client(server) as client:
            for statement in ("create table t as select generate_series(1, 5000) a", "create table gone as table t", "vacuum",
                              "checkpoint", "drop table gone", "checkpoint", "insert into t values (0)"):
                client.rows(statement)
            server.process.kill()
            server.process.wait()
            server.process.returncode = 0
        for frees in (False, True):
            disk.fill()
            with Server(program, directory=disk.root) as server, Client(server) as client:
                expect(client.value("select count(*) from t") == "5001", "rows are missing")
                disk.fill()
                expect(error_of(client.run("insert into t values (-1)")) == "53100", "a write without space")
                expect(client.rows("select kind from dbaspot.problems") == [["disk_full"]], "it is no problem")
                if frees:
                    disk.free()
                    client.rows("insert into t values (-2)")
                    client.rows("checkpoint")
        with Server(program, directory=disk.root) as server, Client(server) as client:
            expect(client.rows("select count(*), min(a) from t") == [["5002", "-2"]], "the later write is missing")


if __name__ == "__main__":
    if not os.environ.get("IN_NAMESPACES"):
        os.environ.update(IN_NAMESPACES="1", IN_STORE="")
        os.execvp("unshare", ["unshare", "--map-root-user", "--mount", *sys.argv])
    main()
