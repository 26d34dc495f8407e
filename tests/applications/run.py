#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs third-party applications, unmodified, each as the owner of a new database.

    tests/applications/run.py PROGRAM [--sharded | --postgres] [NAME...]

--sharded uses three nodes that shard every new table. --postgres uses PostgreSQL 15, to check the scenarios themselves.
`tools/setup integration` installs the applications."""

import argparse
import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path += [str(HERE.parent / folder) for folder in ("shard", "tools")]

from postgres import Postgres  # noqa: E402
from scenarios import SCENARIOS, Site  # noqa: E402
from sharded import Failed, ShardedServer, wire  # noqa: E402


@contextlib.contextmanager
def serving(options: argparse.Namespace) -> Iterator[tuple[str, int]]:
    if options.postgres:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            address = probe.getsockname()
        with Postgres(f"-h {address[0]} -p {address[1]}"):
            yield address
    elif options.sharded:
        with ShardedServer(options.program) as cluster:
            yield cluster.address
    else:
        with wire.Server(options.program) as server:
            yield "127.0.0.1", server.port


def passes(name: str, address: tuple[str, int]) -> bool:
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="dbaspot-application-") as directory:
        try:
            SCENARIOS[name](Site(name, address, pathlib.Path(directory)))
        except (Failed, subprocess.TimeoutExpired) as failure:
            print(f"FAIL {name}: {failure}", flush=True)
            return False
    print(f"ok {name} ({time.monotonic() - started:.0f} s)", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--sharded", action="store_true")
    parser.add_argument("--postgres", action="store_true")
    options = parser.parse_intermixed_args()
    with serving(options) as address:
        results = [passes(name, address) for name in options.names or SCENARIOS]
    print(f"{sum(results)} passed, {results.count(False)} failed")
    return not all(results)


if __name__ == "__main__":
    sys.exit(main())
