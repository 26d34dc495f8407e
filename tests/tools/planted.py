# SPDX-License-Identifier: Apache-2.0
"""Does a test find what it is there for? Plants one bug after the other in a copy of the sources, and
expects the test to fail each time.

A bug is a piece of source and what takes its place; a piece that is no longer there, or there twice, is
an error, so the lists stay true. The copy is build/planted, with builds of its own. `make test` only
looks for the pieces, with --places. `make soak` runs --part K/N for each K from 0 to N: part 0 builds the
copy, and the others share the bugs. Each first tests the copy without a bug.
"""

import os
import shutil
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
COPY = os.path.join(ROOT, "build", "planted")


def execute(command, **options):
    """The command's exit status, or None after too long, and its output."""
    try:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                errors="replace", check=False, **options)
        return result.returncode, result.stdout
    except subprocess.TimeoutExpired:
        return None, ""


def copy_sources():
    """Brings the copy up to date; files that are the same keep their time, so little is built again."""
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True,
                            capture_output=True, check=True).stdout.splitlines()
    for name in listed:
        source, target = os.path.join(ROOT, name), os.path.join(COPY, name)
        if not os.path.isfile(source):
            continue
        os.makedirs(os.path.dirname(target), exist_ok=True)
        with open(source, "rb") as file:
            data = file.read()
        if os.path.exists(target):
            with open(target, "rb") as file:
                if file.read() == data:
                    continue
        shutil.copy(source, target)


def times_there(path, piece):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read().count(piece)


def check_places(bugs):
    """Only whether each bug still has its place in the sources."""
    lost = [name for name, (_, path, piece, _) in bugs.items() if times_there(path, piece) != 1]
    for name in lost:
        print(f"FAIL {name}: its piece of source is not there, or more than once")
    print(f"0 passed, {len(lost)} failed")  # finding a string tests no behaviour
    return 1 if lost else 0


class Planter:
    """What a test of tests says of itself: the preset it builds, and per bug the target to build and
    how to look for it. find(build, name) returns how the bug was found, "" if it was not; the name is
    None to look without any bug."""

    def __init__(self, preset, target, find):
        self.preset, self.target, self.find = preset, target, find
        self.build_dir = os.path.join(COPY, "build", preset)

    def build(self, name):
        """Builds what looks for a bug; without a name, for all."""
        code, output = execute(["cmake", "--build", "--preset", self.preset, "-j2", "--target",
                                *self.target(name)], cwd=COPY)
        if code != 0:
            sys.exit("planted: the copy does not build:\n" + output[-3000:])

    def plant(self, name, what, path, piece, instead):
        """Plants one bug; True if the test finds it."""
        path = os.path.join(COPY, path)
        with open(path, encoding="utf-8") as file:
            text = file.read()
        if text.count(piece) != 1:
            print(f"FAIL {name}: its piece of source is there {text.count(piece)} times")
            return False
        try:
            with open(path, "w", encoding="utf-8") as file:
                file.write(text.replace(piece, instead))
            self.build(name)
            started = time.monotonic()
            found = self.find(self.build_dir, name)
            seconds = time.monotonic() - started
        finally:
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
        print(f"{'ok  ' if found else 'FAIL'} {name}: {what}: {found or 'not found'} ({seconds:.0f} s)",
              flush=True)
        return bool(found)

    def run(self, names, bugs):
        """Without a bug the test passes; with each it fails. The exit status."""
        if names == ["--places"]:
            return check_places(bugs)
        part = None
        if names[:1] == ["--part"]:
            part, count = map(int, names[1].split("/"))
            names = list(bugs)[part - 1::count] if part else []
            if count > len(bugs):
                sys.exit(f"planted: {len(bugs)} bugs leave some of {count} parts empty")
        elif not names:
            names = list(bugs)
        copy_sources()
        code, output = execute(["cmake", "--preset", self.preset, "-Wno-dev"], cwd=COPY)
        if code != 0:
            sys.exit("planted: the copy is not configured:\n" + output[-3000:])
        self.build(None)
        if self.find(self.build_dir, None):
            sys.exit("planted: the test fails without any bug")
        found = [True] if part == 0 else [self.plant(name, *bugs[name]) for name in names]
        print(f"{sum(found)} passed, {len(found) - sum(found)} failed")
        return 0 if all(found) else 1
