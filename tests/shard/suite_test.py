#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The SQL suite with every table sharded over three nodes. Without ALL_FILES=1 or SOAK=1, an eighth of the files
runs, which rotates with the commit.
Fragments are off, since some expected results rely on the order of a scan; shard/random covers them.

    tests/shard/suite_test.py PROGRAM [PART PARTS]"""

import os
import pathlib
import subprocess
import sys
import zlib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tools"))

from rotation import commit_number
from sharded import TESTS, ShardedServer

# These count a table's files, of which each shard has its own.
ABOUT_LOCAL_FILES = {"storage/bloom.slt", "storage/tiers.slt"}


def main():
    program = pathlib.Path(sys.argv[1]).resolve()
    turn = commit_number() % 8
    is_whole = os.environ.get("ALL_FILES") or os.environ.get("SOAK")
    files = [path for path in sorted(TESTS.glob("sql/*/*.slt"))
             if f"{path.parent.name}/{path.name}" not in ABOUT_LOCAL_FILES
             and (is_whole or path.name == "large_values.slt" or zlib.crc32(path.name.encode()) % 8 == turn)]
    part, parts = map(int, sys.argv[2:] or (1, 1))
    with ShardedServer(str(program), "--dbaspot-fragment-rows=-1") as server:
        return subprocess.run([program.parent / "tests" / "slt", "--url", server.url,
                               *files[part - 1::parts]], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
