#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Instructions that two builds spend on statements outside the kernel, counted by callgrind.

    bench/count_instructions.py OLD_PROGRAM [NEW_PROGRAM]

Small forms of pgbench, inserts, bench/routines, the queries derived from TPC-H and bench/everyday,
from one client. Unlike times, the counts hardly depend on what else the machine does.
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
from typing import Any

import common
import peers
import short

BENCH = pathlib.Path(common.ROOT, "bench")
TRANSACTIONS = 500
USERS = 3000
RUNS = 9  # of each everyday statement
FLAGS = ["--autovacuum=off"]  # it would run at times of its own
# Statements run below these. Timers and compaction would add more the slower callgrind is.
COUNTED = ["--toggle-collect=conn_process", "--toggle-collect=run_on_pool"]

Case = tuple[str, Callable[[], object]]


def load_pgbench(server: peers.Dbaspot, _program: str) -> None:
    short.pgbench(server, "-i", "-q", "-s", "1")
    server.settle()


def pgbench(server: peers.Dbaspot) -> Iterator[Case]:
    for script in ("select-only", "tpcb-like"):
        for protocol in ("simple", "prepared"):
            flags = ["-n", "--random-seed=1", "-b", script, "-M", protocol, "-t"]
            short.pgbench(server, *flags, "50")
            yield (f"pgbench {script}, {protocol}",
                   functools.partial(short.pgbench, server, *flags, str(TRANSACTIONS)))


def load_routines(server: peers.Dbaspot, program: str) -> None:
    load_pgbench(server, program)
    server.execute((BENCH / "routines" / "schema.sql").read_text())
    server.execute("CREATE TABLE event (id bigserial PRIMARY KEY, account int, amount int)")
    server.settle()


def run_script(server: peers.Dbaspot, statement: str, protocol: str, transactions: int) -> None:
    with tempfile.NamedTemporaryFile("w") as script:
        script.write(f"\\set aid random(1, 100000)\n{statement}\n")
        script.flush()
        short.pgbench(server, "-n", "--random-seed=1", "-f", script.name, "-M", protocol,
                      "-t", str(transactions))


def routines(server: peers.Dbaspot) -> Iterator[Case]:
    insert = "INSERT INTO event (account, amount) VALUES (:aid, 1)"
    for name, statement, protocol, transactions in (
            ("inserts, simple", insert, "simple", TRANSACTIONS),
            ("inserts, prepared", insert, "prepared", TRANSACTIONS),
            ("routine with 1,000 look-ups", "SELECT look_up(1000)", "prepared", 10),
            ("TPC-B procedure", "CALL transfer(:aid, 1, 1, 5)", "prepared", TRANSACTIONS),
            ("trigger on 1,000 rows", "UPDATE item SET n = n + 1 WHERE id <= 1000", "prepared", 5)):
        run_script(server, statement, protocol, 2)
        yield name, functools.partial(run_script, server, statement, protocol, transactions)


def load_tpch(server: peers.Dbaspot, program: str) -> None:
    subprocess.run([program, "workload", "tpch", "--scale", "0.05", "--load", server.url],
                   check=True, capture_output=True)
    server.settle()


def tpch(server: peers.Dbaspot) -> Iterator[Case]:
    def run() -> None:
        for path in sorted(BENCH.glob("tpch/queries/q*.sql")):
            server.query(path.read_text())

    run()
    yield "22 queries, scale 0.05", run


def read_everyday() -> dict[str, Any]:
    """The names of that program, without its limit on the time for a statement."""
    names: dict[str, Any] = runpy.run_path(str(BENCH / "everyday" / "run"))["measure"].__globals__
    names["SHAPE_SECONDS"] = float("inf")
    return names


def load_everyday(server: peers.Dbaspot, _program: str) -> None:
    bench = read_everyday()
    bench["load"](server, USERS)
    bench["enter_tier"](server, "columns", USERS)


def everyday(server: peers.Dbaspot) -> Iterator[Case]:
    bench = read_everyday()

    def run(mode: str, reads_share: bool) -> None:
        for name, shape in bench["read_shapes"]("").items():
            if name.endswith("*") == reads_share:
                bench["measure"]({server: USERS}, shape, mode, RUNS - bench["WARM_UP"])

    for mode in bench["MODES"]:
        yield f"everyday look-ups, {mode}", functools.partial(run, mode, False)
    yield "everyday scans, literal", functools.partial(run, "literal", True)


WORKLOADS = {"pgbench": (load_pgbench, pgbench), "routines": (load_routines, routines),
             "tpch": (load_tpch, tpch), "everyday": (load_everyday, everyday)}


def count(program: str, workload: str, profiles: pathlib.Path | None) -> dict[str, int]:
    """By case. The data is loaded without callgrind."""
    load, cases = WORKLOADS[workload]
    counts = {}
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        loader = peers.Dbaspot(directory, 1, program, flags=FLAGS)
        stack.callback(loader.stop)
        load(loader, program)
        stack.close()
        out = pathlib.Path(directory, "profile")
        server = peers.Dbaspot(directory, 1, program, flags=FLAGS, before=[
            "valgrind", "--tool=callgrind", f"--callgrind-out-file={out}", *COUNTED])
        stack.callback(server.stop)

        def control(option: str) -> None:
            subprocess.run(["callgrind_control", option, str(server.pid())], check=True,
                           capture_output=True)

        for number, (name, run) in enumerate(cases(server), 1):
            control("--zero")
            run()
            control("--dump")
            profile = pathlib.Path(f"{out}.{number}").read_text()
            counts[name] = int(re.findall(r"^totals: (\d+)", profile, re.M)[-1])
            if profiles:
                profiles.mkdir(parents=True, exist_ok=True)
                (profiles / re.sub(r"\W+", "-", name)).write_text(profile)
    return counts


def main() -> None:
    common.enter_venv("psycopg")
    peers.START_SECONDS_MAX = 600  # callgrind is slow
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old")
    parser.add_argument("new", nargs="?", default=common.PROGRAM)
    parser.add_argument("--only", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    parser.add_argument("--profiles", type=pathlib.Path, help="keep them for callgrind_annotate")
    args = parser.parse_args()
    for workload in args.only:
        old, new = (count(getattr(args, side), workload, args.profiles and args.profiles / side)
                    for side in ("old", "new"))
        for name, before in old.items():
            after = new[name]
            print(f"{name:40}{before:>16,}{after:>16,}{after / before - 1:>+8.1%}", flush=True)


if __name__ == "__main__":
    main()
