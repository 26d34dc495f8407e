#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An encrypted data directory, by a server with --encryption-key-file: what is known to be in it is in none
of its files, temporary ones included, whatever tier it lies in and however the server ended; only its key
opens it; and every changed bit is an error that names the file, or changes nothing that is read.

    tests/server/encryption_test.py DBASPOT [TEST...]
"""

import glob
import os
import random
import re
import secrets
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main  # noqa: E402

ROWS = 6000
FLIPS = 300 if os.environ.get("SOAK") else 36

# {0} is the word that must not be found. It cannot be compressed, so a plain file shows it.
SETUP = """
create table t_{0} (id int primary key, c_{0} text, filler text);
create index on t_{0} (c_{0});
comment on table t_{0} is 'about {0}';
insert into t_{0} select g, 'row {0} ' || g, md5(g::text) from generate_series(1, {1}) g;
vacuum;
create table k_{0} (word text primary key);
insert into k_{0} select '{0}' || g from generate_series(1, 500) g;
checkpoint;
create role r_{0} password '{0}';
update t_{0} set filler = '{0}' where id % 50 = 0;
"""


class Directory:
    """A data directory with its keys; a context manager."""

    def __init__(self, program):
        self.program = program
        self.path = tempfile.mkdtemp(prefix="dbaspot-server-test-")
        self.data = os.path.join(self.path, "data")
        self.word = "x" + secrets.token_hex(12)
        for name in ("key", "other"):
            with open(os.path.join(self.path, name), "w", encoding="ascii") as file:
                file.write(secrets.token_hex(32) + "\n")

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        shutil.rmtree(self.path, ignore_errors=True)

    def serve(self, key="key"):
        """A server on the directory; `key` None: without one."""
        flags = ["--row-group-rows", "1000", "--work-mem", "64kB"]
        if key:
            flags += ["--encryption-key-file", os.path.join(self.path, key)]
        return Server(self.program, *flags, directory=self.path)

    def fill(self, server):
        """Rows in all tiers."""
        with Client(server) as client:
            for statement in SETUP.format(self.word, ROWS).strip().split(";\n"):
                client.rows(statement.rstrip(";"))

    def check(self, data=None, key="key"):
        """`dbaspot check`: its exit code and what it says."""
        flags = ["--encryption-key-file", os.path.join(self.path, key)] if key else []
        result = subprocess.run([self.program, "check", data or self.data, *flags], check=False,
                                capture_output=True, text=True, errors="replace", timeout=300)
        return result.returncode, result.stdout + result.stderr

    def files(self):
        """All files of the data directory with their bytes."""
        found = {}
        for path in glob.glob(self.data + "/**", recursive=True):
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    found[os.path.relpath(path, self.data)] = file.read()
        return found

    def telltales(self):
        """Names of the files that have the word."""
        return {name for name, content in self.files().items() if self.word.encode() in content}


def temporary_files(server):
    """What the server's open files without a name hold: they are seen by their descriptors alone."""
    folder = f"/proc/{server.process.pid}/fd"
    for number in os.listdir(folder):
        path = os.path.join(folder, number)
        try:
            if "/data/tmp/" in os.readlink(path):
                with open(path, "rb") as file:
                    yield file.read()
        except FileNotFoundError:
            pass  # closed by now


def spill(server, word):
    """A cursor whose rows are too many for memory; returns its temporary files."""
    with Client(server) as client:
        client.rows("begin")
        client.rows(f"declare c scroll cursor for select *, '{word}' from t_{word} order by c_{word}")
        client.rows("fetch 3000 from c")
        return list(temporary_files(server))


def kill(server):
    """Ends the server as a crash would."""
    server.process.kill()
    server.process.wait()


def test_nothing_is_to_be_read(program):
    """The word is in no file; without encryption the same files have it."""
    with Directory(program) as plain:
        server = plain.serve(key=None)
        plain.fill(server)
        expect(any(plain.word.encode() in file for file in spill(server, plain.word)),
               "the plain temporary files do not tell anything")
        kill(server)
        folders = {os.path.dirname(name) for name in plain.telltales()}
        expect(folders >= {"log", "wos", "ros"}, f"plain files that tell lie in {folders}")
    with Directory(program) as sealed:
        server = sealed.serve()
        sealed.fill(server)
        if os.geteuid() == 0:  # a process with keys shows its descriptors to nobody else
            files = spill(server, sealed.word)
            expect(files, "there were no temporary files")
            expect(not any(sealed.word.encode() in file for file in files), "a temporary file can be read")
        kill(server)
        expect(not sealed.telltales(), f"after a kill: {sealed.telltales()}")
        with sealed.serve() as server, Client(server) as client:
            expect(client.rows(f"select count(*), count(distinct c_{sealed.word}) from t_{sealed.word}")
                   == [[str(ROWS)] * 2], "rows are missing")
        expect(not sealed.telltales(), f"after a stop: {sealed.telltales()}")
        code, told = sealed.check()
        expect(code == 0, told)


def test_only_its_key_opens_it(program):
    """No key, a wrong one, one too many: a clear error, and not a byte changed."""
    with Directory(program) as sealed:
        with sealed.serve() as server:
            sealed.fill(server)
        before = sealed.files()
        for key, said in ((None, "is encrypted"), ("other", "is not the data directory's"),
                          ("nowhere", "nowhere")):
            flags = ["--encryption-key-file", os.path.join(sealed.path, key)] if key else []
            result = subprocess.run([program, "server", "--data", sealed.data, "--listen", "127.0.0.1:0",
                                     *flags], capture_output=True, text=True, timeout=60, check=False)
            expect(result.returncode == 1 and said in result.stderr, result.stderr)
            code, told = sealed.check(key=key)
            expect(code == 1 and said in told, told)
        expect(sealed.files() == before, "a refused opening has changed the directory")
    with Directory(program) as plain:
        with plain.serve(key=None) as server:
            plain.fill(server)
        before = plain.files()
        code, told = plain.check()
        expect(code == 1 and "is not encrypted" in told, told)
        expect(plain.files() == before, "a refused opening has changed the plain directory")


def test_changes_are_found(program):
    """Bits flipped in every file, at its ends and at random."""
    seed = secrets.randbits(32)
    any_place = random.Random(seed)
    with Directory(program) as sealed:
        with sealed.serve() as server:
            sealed.fill(server)
        code, sound = sealed.check()
        expect(code == 0, sound)
        contents = {name: content for name, content in sealed.files().items() if content}
        places = [(name, at) for name, content in contents.items() for at in (0, len(content) - 1)]
        while len(places) < FLIPS:
            name = any_place.choice(list(contents))
            places.append((name, any_place.randrange(len(contents[name]))))
        found = 0
        for name, at in places:
            path = os.path.join(sealed.data, name)
            with open(path, "r+b") as file:
                file.seek(at)
                file.write(bytes([contents[name][at] ^ 1 << any_place.randrange(8)]))
            code, told = sealed.check()
            where = f"seed {seed}: byte {at} of {name}: {told}"
            if code == 0:  # nobody needs that byte
                expect(told == sound, where)
            else:
                expect(os.path.basename(name) in told, where)
            found += code != 0
            with open(path, "r+b") as file:
                file.write(contents[name])
        expect(found > FLIPS // 4, f"seed {seed}: only {found} of {len(places)} were found")
        expect(re.search(r"\b0 problems", sealed.check()[1]), "the files are as they were, but not sound")


if __name__ == "__main__":
    main()
