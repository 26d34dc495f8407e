#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Instructions that the servers of two builds execute outside the kernel, counted by callgrind.

    bench/count_instructions.py OLD_PROGRAM [NEW_PROGRAM]

Small forms of pgbench, the queries derived from TPC-H and bench/everyday, from one client. Unlike
times, the counts hardly depend on what else the machine does.
"""

import argparse
import contextlib
import functools
import pathlib
import re
import runpy
import subprocess
import tempfile
from collections.abc import Callable, Iterator

import common
import peers
import short

BENCH = pathlib.Path(common.ROOT, "bench")
TRANSACTIONS = 2000
USERS = 3000
RUNS = 12  # of each everyday statement

Case = tuple[str, Callable[[], object]]


def pgbench(server: peers.Dbaspot, _program: str) -> Iterator[Case]:
    short.pgbench(server, "-i", "-q", "-s", "1")
    server.settle()
    for script in ("select-only", "tpcb-like"):
        for protocol in ("simple", "prepared"):
            flags = ["-n", "--random-seed=1", "-b", script, "-M", protocol, "-t"]
            short.pgbench(server, *flags, "100")
            yield (f"pgbench {script}, {protocol}",
                   functools.partial(short.pgbench, server, *flags, str(TRANSACTIONS)))


def tpch(server: peers.Dbaspot, program: str) -> Iterator[Case]:
    def run() -> None:
        for path in sorted(BENCH.glob("tpch/queries/q*.sql")):
            server.query(path.read_text())

    subprocess.run([program, "workload", "tpch", "--scale", "0.1", "--load", server.url],
                   check=True, capture_output=True)
    server.settle()
    run()
    yield "22 queries, scale 0.1", run


def everyday(server: peers.Dbaspot, _program: str) -> Iterator[Case]:
    bench = runpy.run_path(str(BENCH / "everyday" / "run"))
    bench["measure"].__globals__["SHAPE_SECONDS"] = float("inf")
    shapes = bench["read_shapes"]("")

    def run(mode: str, reads_share: bool) -> None:
        for name, shape in shapes.items():
            if name.endswith("*") == reads_share:
                bench["measure"]({server: USERS}, shape, mode, RUNS - bench["WARM_UP"])

    bench["load"](server, USERS)
    for tier in ("memory", "columns"):
        bench["enter_tier"](server, tier, USERS)
        for mode in bench["MODES"]:
            yield f"everyday look-ups, {tier}, {mode}", functools.partial(run, mode, False)
        yield f"everyday scans, {tier}", functools.partial(run, "literal", True)


def count(program: str, workload: Callable[[peers.Dbaspot, str], Iterator[Case]],
          profiles: pathlib.Path | None) -> dict[str, int]:
    """By case. The preparations between the cases run without instrumentation."""
    counts = {}
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        out = pathlib.Path(directory, "profile")
        server = peers.Dbaspot(directory, 1, program, before=[
            "valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={out}"])
        stack.callback(server.stop)

        def control(option: str) -> None:
            subprocess.run(["callgrind_control", option, str(server.pid())], check=True,
                           capture_output=True)

        for number, (name, run) in enumerate(workload(server, program), 1):
            control("--instr=on")
            run()
            control("--dump")
            control("--instr=off")
            profile = pathlib.Path(f"{out}.{number}").read_text()
            counts[name] = int(re.findall(r"^totals: (\d+)", profile, re.M)[-1])
            if profiles:
                profiles.mkdir(parents=True, exist_ok=True)
                (profiles / re.sub(r"\W+", "-", name)).write_text(profile)
    return counts


def main() -> None:
    common.enter_venv("psycopg")
    workloads = {workload.__name__: workload for workload in (pgbench, tpch, everyday)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old")
    parser.add_argument("new", nargs="?", default=common.PROGRAM)
    parser.add_argument("--only", nargs="+", choices=workloads, default=list(workloads))
    parser.add_argument("--profiles", type=pathlib.Path, help="keep them for callgrind_annotate")
    args = parser.parse_args()
    for workload in args.only:
        old, new = (count(getattr(args, side), workloads[workload],
                          args.profiles and args.profiles / side) for side in ("old", "new"))
        for name, before in old.items():
            after = new[name]
            print(f"{name:40}{before:>16,}{after:>16,}{after / before - 1:>+8.1%}", flush=True)


if __name__ == "__main__":
    main()
