#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pgbench and the queries derived from TPC-H on single servers of two builds, in short turns.

    bench/compare_builds.py OLD_PROGRAM [NEW_PROGRAM]

Prints the new build's speed relative to the old one: the median and quartiles of the turns' ratios.
"""

import argparse
import contextlib
import functools
import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable

import common
import peers
import short

QUERIES = sorted(pathlib.Path(common.ROOT, "bench", "tpch", "queries").glob("q*.sql"))


def query_rate(server: peers.Dbaspot) -> float:
    began = time.monotonic()
    for path in QUERIES:
        server.query(path.read_text())
    return len(QUERIES) / (time.monotonic() - began)


def pgbench_rate(script: str, protocol: str, server: peers.Dbaspot) -> float:
    directory = os.path.dirname(server.data)
    return float(short.measure(server, 8, 1, directory, "-b", script, "-M", protocol)[0])


CASES: dict[str, Callable[[peers.Dbaspot], float]] = {
    "22 queries, scale 1": query_rate,
    "select-only, simple": functools.partial(pgbench_rate, "select-only", "simple"),
    "select-only, prepared": functools.partial(pgbench_rate, "select-only", "prepared"),
    "TPC-B, simple": functools.partial(pgbench_rate, "tpcb-like", "simple"),
    "TPC-B, prepared": functools.partial(pgbench_rate, "tpcb-like", "prepared"),
}


def main() -> None:
    common.enter_venv("psycopg")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old")
    parser.add_argument("new", nargs="?", default=common.PROGRAM)
    parser.add_argument("--repeats", type=int, default=9)
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        servers = []
        for program in (args.old, args.new):
            (server,), _ = stack.enter_context(peers.running(["dbaspot"], 0, program))
            load = [program, "workload", "tpch", "--scale", "1", "--load", server.url]
            subprocess.run(load, check=True, capture_output=True)
            short.pgbench(server, "-i", "-q", "-s", "10")
            server.settle()
            servers.append(server)
        for name, measure in CASES.items():
            old, new = common.in_turns(servers, args.repeats, measure).values()
            low, median, high = statistics.quantiles(b / a for a, b in zip(old, new, strict=True))
            print(f"{name:24}{median:.2f} ({low:.2f} to {high:.2f})", flush=True)


if __name__ == "__main__":
    main()
