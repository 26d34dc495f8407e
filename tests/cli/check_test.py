#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`dbaspot check`: a sound directory has no problems and stays as it is; whatever is damaged in it is
named, with its file. The directory is what a killed server leaves: rows in the log, in the row store and
in files of columns.

    tests/cli/check_test.py DBASPOT [TEST...]
"""

import glob
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "server"))
sys.dont_write_bytecode = True

from wire import Server, expect, main  # noqa: E402

SETUP = """
create table wide (id int primary key, name text, amount numeric(12,2), at timestamptz);
create index on wide (name);
create unique index on wide (amount) where id % 2 = 0;
insert into wide select g, 'name ' || g % 100, g / 4.0, 'epoch'::timestamptz + g * interval '1 day'
    from generate_series(1, 5000) g;
vacuum;
update wide set name = 'changed' where id % 10 = 0;
create table small (a int);
insert into small values (1), (null);
checkpoint;
delete from wide where id % 7 = 0;
insert into wide select g, 'late ' || g, g, now() from generate_series(5001, 9000) g;
create materialized view seen as select count(*) from wide;
"""


def check(program, directory, code, *said):
    """Runs the check, which must end with `code` and say all of that."""
    result = subprocess.run([program, "check", directory], capture_output=True, text=True, timeout=300,
                            check=False)
    told = result.stdout + result.stderr
    expect(result.returncode == code, f"code {result.returncode}: {told[-1000:]}")
    for text in said:
        expect(text in told, f"no word of {text!r}: {told[-1000:]}")


def contents(directory):
    """All files with their bytes."""
    found = {}
    for path in glob.glob(directory + "/**", recursive=True):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                found[path] = file.read()
    return found


class Database:
    """What a killed server leaves; a context manager that gives copies of it."""

    def __init__(self, program):
        self.program = program
        self.parent = tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-")
        self.path = os.path.join(self.parent.name, "data")
        self.copy = os.path.join(self.parent.name, "copy")

    def __enter__(self):
        server = Server(self.program, "--row-group-rows", "1000", directory=self.parent.name)
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        made = subprocess.run([self.program, "shell", "-X", "-q", "-v", "ON_ERROR_STOP=1", url],
                              input=SETUP, capture_output=True, text=True, timeout=300, check=False)
        server.process.kill()
        server.process.wait()
        expect(made.returncode == 0, made.stderr)
        return self

    def __exit__(self, kind, value, trace):
        self.parent.cleanup()

    def fresh(self, pattern):
        """Makes a new copy; returns the copy's largest file that matches."""
        shutil.rmtree(self.copy, ignore_errors=True)
        shutil.copytree(self.path, self.copy)
        return max(glob.glob(os.path.join(self.copy, pattern)), key=os.path.getsize)


def flip(path, share):
    """Inverts a bit so far into the file."""
    with open(path, "r+b") as file:
        at = int((os.path.getsize(path) - 1) * share)
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 4]))


def test_sound(program):
    """No problem, and not a byte changed."""
    with Database(program) as database:
        before = contents(database.path)
        check(program, database.path, 0, "3 tables with", "2 indexes: 0 problems")
        expect(contents(database.path) == before, "the check has changed the directory")


def test_damage(program):
    """One bit, anywhere, is found, and the file that has it is named."""
    with Database(program) as database:
        for share in (0.001, 0.3, 0.7, 0.97, 1):
            path = database.fresh("ros/*.parquet")
            flip(path, share)
            check(program, database.copy, 1, os.path.basename(path), " problems")
        for share in (0.01, 0.3, 0.6):  # behind them lie filters, which do no harm
            path = database.fresh("wos/*.sst")
            flip(path, share)
            check(program, database.copy, 1, os.path.basename(path))


def test_log(program):
    """A record of the log that does not hold, though later ones do, is no torn tail."""
    with Database(program) as database:
        path = max(glob.glob(database.path + "/log/*.log"))
        with open(path, "rb") as file:
            used = len(file.read().rstrip(b"\0"))
        database.fresh("log/*.log")
        path = os.path.join(database.copy, "log", os.path.basename(path))
        flip(path, used * 0.9 / os.path.getsize(path))  # what comes first is in the row store already
        check(program, database.copy, 1, os.path.basename(path), "offset")


def test_missing(program):
    """Files that are gone, or shorter than they were."""
    with Database(program) as database:
        path = database.fresh("ros/*.parquet")
        os.truncate(path, os.path.getsize(path) - 100)
        check(program, database.copy, 1, os.path.basename(path))
        path = database.fresh("ros/*.parquet")
        os.unlink(path)
        check(program, database.copy, 1, os.path.basename(path))
        path = database.fresh("wos/*.sst")
        os.unlink(path)
        check(program, database.copy, 1, os.path.basename(path)[:-4])


def test_refusals(program):
    """A directory that is in use, that is none, that is not named."""
    with Server(program) as server:
        check(program, os.path.join(server.directory, "data"), 1, "in use")
        nowhere = os.path.join(server.directory, "nowhere")
        check(program, nowhere, 1, "nowhere")
        expect(not os.path.exists(nowhere), "a directory was made")
    for arguments in ([], ["--nope"], ["a", "b"]):
        result = subprocess.run([program, "check", *arguments], capture_output=True, check=False)
        expect(result.returncode == 2, arguments)


if __name__ == "__main__":
    main()
