#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Flips a bit in, truncates or removes one file of a data directory, a backup or a bucket.

Each query must then give the right rows or report damage, unless the server or the restore refuses to
start. `dbaspot check` and `backup verify` must find whatever makes those fail. Nothing may be
destroyed: with the file put back, all rows are there again.
"""

import dataclasses
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import harness  # isort: skip
from wire import Client, Failed, Refused, Server, expect, list_files, wait_for

FLAGS = ("--auth=trust", "--row-group-rows=1000", "--log-segment-size=1MB", "--autovacuum=off", "--memory-limit=256MB",
         "--archive-timeout=20ms")
# Only the very file, with its time of birth, makes a directory the original. A server replaces it, so a link keeps it.
ROLE_NAME = "dbaspot.role"
DAMAGE_CODES = {"XX001", "58030"}
# The second half follows the backup. Rows end up in column files, in the row store and in the log.
SETUP = [
    "create table t (id int primary key, n int, token text) with (bloom = 'token')",
    "create index on t (n)",
    "create table large (id int primary key, body text)",
    "create table gone as select 1 a",
    "insert into t select g, g % 97, md5(g::text) from generate_series(1, 3000) g",
    "insert into large select 1, string_agg(md5(g::text), '' order by g) from generate_series(1, 3000) g",
    "checkpoint",
    "vacuum t",
], [
    "update t set n = -n where id % 10 = 0",
    "drop table gone",
    "checkpoint",
    "delete from t where id % 7 = 0",
    "insert into t select g, g % 97, md5(g::text) from generate_series(3001, 3100) g",
    # After a crash, damage to the last record of the log cannot be told from a torn write.
    "create table last ()",
]


def md5(text):
    return hashlib.md5(str(text).encode()).hexdigest()


def expected_rows():
    """By query."""
    rows = [(i, -(i % 97) if i % 10 == 0 and i <= 3000 else i % 97, md5(i)) for i in range(1, 3101) if i % 7 or i > 3000]
    answers = {
        "select md5(string_agg(concat_ws(' ', id, n, token), ',' order by id)) from t":
            md5(",".join(" ".join(map(str, row)) for row in rows)),
        "select sum(id) from t where n = 5": sum(i for i, n, _ in rows if n == 5),
        "select md5(body) from large": md5("".join(md5(i) for i in range(1, 3001))),
        "select count(*) from pg_class where relname = 'gone'": 0,
        **{f"select id from t where token = '{token}'": i for i, _, token in rows[::97]},
    }
    return {query: [[str(value)]] for query, value in answers.items()}


EXPECTED = expected_rows()


@dataclasses.dataclass
class Damage:
    """The names of files change from run to run, so shares select the file and the place."""

    subject: str
    action: str
    kind_share: float
    file_share: float
    place_share: float
    bit: int

    def __str__(self):
        return f"{self.action} in {self.subject}"


class Wrong(Exception):
    pass


def pick(items, share):
    return sorted(items)[int(share * len(items))]


def kind_of(path):
    """Equal for files that differ only in their numbers."""
    return re.sub(r"[0-9a-f]*[0-9][0-9a-fTZ.]*", "N", str(path.parent / path.stem)) + path.suffix.strip(".0123456789Z")


class Subject:
    """A directory that a server has left, and its files as they were."""

    stops = True

    def __init__(self, program, root):
        self.program, self.root = program, root
        self.data = self.target = root / "data"
        self.flags, self.key = [], []
        root.mkdir()
        self.prepare()
        server = self.start()
        for half in SETUP:
            with Client(server) as client:
                for statement in half:
                    client.rows(statement)
            self.after_half(server, half is SETUP[0])
        self.end(server, self.stops)
        self.sound = {path: path.read_bytes() for path in list_files(root) if path.parent != root}
        os.link(self.data / ROLE_NAME, root / ROLE_NAME)

    def prepare(self):
        pass

    def after_half(self, server, is_first):
        pass

    def start(self):
        return Server(self.program, *FLAGS, *self.key, *self.flags, directory=str(self.root))

    @staticmethod
    def end(server, stops):
        if stops:
            server.process.terminate()
        else:
            server.process.kill()
        server.process.wait()

    def run(self, *arguments):
        result = subprocess.run([self.program, *map(str, arguments), *self.key], capture_output=True, timeout=120, check=False)
        output = (result.stdout + result.stderr).decode(errors="replace")
        if result.returncode not in (0, 1):
            raise Wrong(f"{arguments[0]} crashed", output)
        return output if result.returncode else None

    def reset(self):
        """In place, so that the directory does not count as a copy."""
        for path in list_files(self.root):
            if path not in self.sound and (path.parent != self.root or path.name.startswith("log.")):
                path.unlink()
        for path, content in self.sound.items():
            if not path.exists() or path.read_bytes() != content:
                self.put_back(path)

    def put_back(self, path):
        path.parent.mkdir(parents=True, exist_ok=True)
        if path == self.data / ROLE_NAME:
            path.unlink(missing_ok=True)
            os.link(self.root / ROLE_NAME, path)
        path.write_bytes(self.sound[path])

    def inspect(self):
        """What the tool that looks for damage says; None if it finds none."""
        return self.run("check", self.data)

    def open(self):
        """A server with the subject's database, or the words of a refusal."""
        try:
            server = self.start()
        except Failed as failure:
            return str(failure)
        return server

    def read(self):
        """The words of a refusal or of the first error; None if all rows are right."""
        server = self.open()
        if isinstance(server, str):
            return server
        try:
            return self.query(server)
        except (OSError, EOFError, Failed):  # a cluster node listens before it opens its database
            wait_for(lambda: server.process.poll() is not None, "the end of the server", 10)
            if server.process.returncode != 1:
                raise Wrong("the server crashed", server.text()) from None
            return server.text()
        finally:
            self.end(server, self.stops)

    @staticmethod
    def query(server):
        errors = []
        with Client(server) as client:
            for query, wanted in EXPECTED.items():
                answer = client.run(query)
                rows = [[value and value.decode() for value in m.columns()] for m in answer if m.kind == "D"]
                if fields := next((m.fields() for m in answer if m.kind == "E"), None):
                    if fields["C"].startswith("57"):
                        raise Refused(fields)
                    if fields["C"] not in DAMAGE_CODES:
                        raise Wrong("an error that is not about damage", f"{query}: {fields}")
                    errors.append(fields["M"])
                elif rows != wanted:
                    raise Wrong("wrong rows", f"{query}: {rows}, not {wanted}")
        return errors[0] if errors else None

    def names(self, refusal, path):
        return path.stem in refusal


class Killed(Subject):
    stops = False


class Encrypted(Subject):
    def prepare(self):
        (self.root / "key").write_text("5a" * 32)
        (self.root / "key").chmod(0o600)
        self.key = ["--encryption-key-file", str(self.root / "key")]


class EncryptedKilled(Encrypted):
    stops = False


class Member(Subject):
    """The only node of a cluster."""

    stops = False

    def prepare(self):
        (self.root / "secret").write_text("5a" * 32)
        (self.root / "secret").chmod(0o600)
        self.flags = ["--cluster-listen=127.0.0.1:0", f"--cluster-secret-file={self.root}/secret"]


class Backup(Subject):
    """A backup and the log archive after it."""

    def prepare(self):
        self.target = self.root / "repository"
        self.flags = ["--archive", str(self.target)]

    def after_half(self, server, is_first):
        def is_archived():
            with Client(server) as client:
                return client.value("select state = 'archiving' and lag_seconds = 0 from dbaspot.archive") == "t"

        def is_backed_up():  # the archiver may hold the repository's lock for a backup of its own
            return not self.run("backup", f"postgresql://postgres@127.0.0.1:{server.port}/postgres", "--to", self.target)

        wait_for(is_backed_up if is_first else is_archived, "the backup and the archive")

    def inspect(self):
        return self.run("backup", "verify", self.target)

    def open(self):
        self.flags = []
        shutil.rmtree(self.data, ignore_errors=True)
        return self.run("restore", "--from", self.target, "--data", self.data, "--quiet") or super().open()

    def names(self, refusal, path):
        return str(self.target) in refusal or path.name in refusal


class Attached(Subject):
    """The directory of a database in a bucket."""

    def prepare(self):
        self.flags = ["--object-store", str(self.root / "bucket")]

    def names(self, refusal, path):
        """The list of remote files may lack the entry of one."""
        return path.stem in refusal or (path.name == "files" and ".parquet" in refusal)


class Bucket(Attached):
    """The bucket, after the loss of the directory."""

    def prepare(self):
        super().prepare()
        self.target = self.root / "bucket"

    def reset(self):
        super().reset()
        shutil.rmtree(self.data)

    def inspect(self):
        return "only a server reads a bucket"

    def names(self, refusal, path):
        return path.name in refusal or str(self.target) in refusal


SUBJECTS = {"stopped": Subject, "killed": Killed, "encrypted": Encrypted, "encrypted-killed": EncryptedKilled,
            "member": Member, "backup": Backup, "attached": Attached, "bucket": Bucket}


class Damages:
    name = "damage"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--subject", action="append", choices=SUBJECTS, help="by default all")
        parser.add_argument("--rounds", dest="cases", type=int, default=sys.maxsize, help="the same as --cases")

    def __init__(self, options):
        os.environ.pop("IN_STORE", None)
        self.program = options.program
        self.names = options.subject or list(SUBJECTS)
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="dbaspot-damage-"))
        self.subjects = {}

    def make(self, choices):
        shares = (choices.below(1 << 20) / (1 << 20) for _ in range(3))
        return [Damage(choices.pick(self.names), choices.pick(["flip", "flip", "truncate", "remove"]), *shares, choices.below(8))]

    def subject(self, name):
        if name not in self.subjects:
            subject = self.subjects[name] = SUBJECTS[name](self.program, self.root / name)
            subject.reset()
            expect(subject.read() is None, f"{name} does not open undamaged")
        return self.subjects[name]

    @staticmethod
    def apply(subject, damage):
        """Each kind of file is as likely as any other. Returns the file, and what was done."""
        files = [path for path, content in subject.sound.items()
                 if subject.target in path.parents and (content or damage.action == "remove")]
        kind = pick({kind_of(path.relative_to(subject.root)) for path in files}, damage.kind_share)
        path = pick([path for path in files if kind_of(path.relative_to(subject.root)) == kind], damage.file_share)
        content = bytearray(subject.sound[path])
        place = int(damage.place_share * len(content.rstrip(b"\0")))
        if damage.action == "remove":
            path.unlink()
        elif damage.action == "truncate":
            os.truncate(path, place)
        else:
            content[place] ^= 1 << damage.bit
            path.write_bytes(content)
        return path, f"{damage.action} {path.relative_to(subject.root)} at {place} of {len(content)}"

    @staticmethod
    def judge(subject, path):
        found = subject.inspect()
        refusal = subject.read()
        if refusal is None:
            return
        if any(mark in refusal for mark in ("Sanitizer", "invariant", "Assertion")):
            raise Wrong("the server crashed", refusal)
        if not subject.names(refusal, path):
            raise Wrong("the refusal does not name the file", refusal)
        if found is None:
            raise Wrong("the check has missed it", refusal)
        subject.put_back(path)
        if refusal := subject.read():
            raise Wrong("putting the file back does not help", refusal)

    def check(self, steps):
        for damage in steps:
            subject = self.subject(damage.subject)
            subject.reset()
            path, done = self.apply(subject, damage)
            try:
                self.judge(subject, path)
            except Wrong as wrong:
                return harness.Difference(f"{wrong.args[0]}: {kind_of(path.relative_to(self.root))}", f"{done}: {wrong.args[1]}",
                                          "right rows, or a refusal that names the file")
        return None

    def close(self):
        shutil.rmtree(self.root, ignore_errors=True)


if __name__ == "__main__":
    harness.main(Damages, __doc__)
