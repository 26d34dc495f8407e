#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Times random statements on dbaspot and on PostgreSQL, at two sizes of the tables that are ten times apart.

Reports the shapes that take over 5 times PostgreSQL's processor time, or whose time grows faster.
Fails if a statement takes over 10 times as long, or grows by a worse order.
"""

import argparse
import contextlib
import dataclasses
import os
import re
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.dirname(HERE), os.path.join(HERE, "..", "queries"), os.path.join(HERE, "..", "..", "functions")]
sys.dont_write_bytecode = True

import harness
import shapes
import wire
from choices import Choices
from dataset import schema
from postgres import Postgres

SCALE = 10
FAILING_RATIO = 10
WORSE_GROWTH = 4  # times PostgreSQL's; another order would be SCALE
NOTICED_MS = 2  # shorter times are mostly noise
REFERENCE_MS_MAX = 1500  # a statement that takes PostgreSQL longer is left out
ATTEMPTS = 3
SETTLE_SECONDS, LEAST_MS = 0.0003, 0.02
REST_SECONDS, RESTS_MAX = 0.05, 60


class Timer:
    """Measures processor time, which a busy machine disturbs less than elapsed time."""

    def __init__(self, server, database, pid=None):
        self.client = wire.Client(server, database=database)
        pid = pid or int(self.client.value("select pg_backend_pid()"))
        self.clock = ~pid << 3 | 2  # what clock_getcpuclockid(3) returns

    def sqlstate(self, text):
        """Runs a statement without decoding its rows."""
        self.client.send(wire.query(text))
        tail = b""
        while tail[-6:-1] != b"Z\0\0\0\5":
            received = self.client.socket.recv(1 << 20)
            wire.expect(received, f"the server ended during {text}")
            tail = (tail + received)[-4096:]
        failure = re.search(rb"SERROR\0VERROR\0C(\w{5})\0", tail)
        return failure and failure[1].decode()

    def await_rest(self):
        """dbaspot's clock is that of its process, so it also counts merges that earlier statements have caused."""
        for _ in range(RESTS_MAX):
            start = time.clock_gettime(self.clock)
            time.sleep(REST_SECONDS)
            if time.clock_gettime(self.clock) - start < REST_SECONDS / 20:
                return

    def settled_seconds(self):
        """Linux adds a running thread's time to its process's clock only at a tick, or when the thread sleeps."""
        time.sleep(SETTLE_SECONDS)
        return time.clock_gettime(self.clock)

    def milliseconds(self, text, limit_ms):
        """None if it fails. One that is cancelled counts as far as it got."""
        self.client.rows(f"begin; set local statement_timeout = {int(limit_ms)}")
        start = self.settled_seconds()
        failure = self.sqlstate(text)
        spent = max((self.settled_seconds() - start) * 1000, LEAST_MS)
        while self.sqlstate("rollback"):  # a timeout that fires as the statement ends cancels the next one
            pass
        return Time(spent, failure == "57014") if failure in (None, "57014") else None


@dataclasses.dataclass(order=True)
class Time:
    ms: float
    is_cancelled: bool


@dataclasses.dataclass
class Finding:
    text: str
    ours: list  # milliseconds at the small and at the large size
    theirs: list

    def ratio(self):
        return self.ours[1] / self.theirs[1] if self.ours[1] > NOTICED_MS else 0

    def grows_faster(self):
        ours, theirs = (times[1] / times[0] for times in (self.ours, self.theirs))
        return ours > WORSE_GROWTH * max(theirs, 1) and self.ratio() > 2

    def exceeds(self, ratio):
        return self.ratio() > ratio or self.grows_faster()

    def __str__(self):
        return (f"{self.ours[1] / self.theirs[1]:7.1f} times{', grows faster' * self.grows_faster()}: "
                f"{self.ours[0]:.1f} and {self.ours[1]:.1f} ms against {self.theirs[0]:.1f} and {self.theirs[1]:.1f}\n"
                f"        {self.text}")


def measure(sizes, text, ratio):
    """The least of several times, if the first ones look slow. None if PostgreSQL fails or takes too long."""
    finding = Finding(text, [float("inf")] * 2, [float("inf")] * 2)
    for attempt in range(ATTEMPTS):
        for at, (rows, ours, theirs) in enumerate(sizes):
            if attempt:
                ours.await_rest()
            sized = text.replace("@rows", str(rows // SCALE))
            reference = theirs.milliseconds(sized, REFERENCE_MS_MAX / (1 if at else SCALE))
            if reference is None or reference.is_cancelled:
                return None
            tested = ours.milliseconds(sized, 500 + 3 * FAILING_RATIO * reference.ms)
            if tested is None:
                return None
            finding.ours[at] = min(finding.ours[at], tested.ms)
            finding.theirs[at] = min(finding.theirs[at], reference.ms)
        if not finding.exceeds(ratio) or tested.is_cancelled:
            break
    return finding


def load(stack, options):
    """Returns (rows, our timer, their timer) for each size."""
    ours = stack.enter_context(wire.Server(options.program))
    theirs = stack.enter_context(Postgres("-c jit=off -c max_parallel_workers_per_gather=0 -c shared_buffers=512MB "
                                          "-c work_mem=64MB -c autovacuum=off -c max_locks_per_transaction=1024"))
    sizes = []
    for rows in options.rows // SCALE, options.rows:
        timers = []
        for server, pid in (ours, ours.process.pid), (theirs, None):
            with wire.Client(server) as client:
                client.rows(f"create database rows_{rows}")
            timer = Timer(server, f"rows_{rows}", pid)
            stack.callback(timer.client.close)
            for text in schema(rows):
                timer.client.rows(text)
            timers.append(timer)
        sizes.append((rows, *timers))
    return sizes


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=harness.seed_of_commit(), help="the first seed")
    parser.add_argument("--seconds", type=float, default=60, help="start no statement after this time")
    parser.add_argument("--rows", type=int, default=200000, help="of the large tables")
    parser.add_argument("--ratio", type=float, default=5, help="report what takes over so many times as long")
    parser.add_argument("--shapes", default="", metavar="REGEX", help="only the shapes that match")
    parser.add_argument("--verbose", action="store_true", help="also print each slow statement when it is found")
    options = parser.parse_args()
    chosen = [shape for shape in shapes.ALL if re.search(options.shapes, shape)]
    worst, passed, failed, seed = {}, 0, 0, options.seed
    with contextlib.ExitStack() as stack:
        sizes = load(stack, options)
        deadline = time.monotonic() + options.seconds
        while time.monotonic() < deadline:
            shape = chosen[seed % len(chosen)]
            finding = measure(sizes, shapes.statement(Choices(seed=seed), shape), options.ratio)
            seed += 1
            if finding is None:
                continue
            failed += finding.exceeds(FAILING_RATIO)
            passed += not finding.exceeds(FAILING_RATIO)
            if finding.exceeds(options.ratio):
                if options.verbose:
                    print(finding, file=sys.stderr, flush=True)
                worst[shape] = max(worst.get(shape, finding), finding, key=Finding.ratio)
    for finding in sorted(worst.values(), key=Finding.ratio, reverse=True):
        print(finding)
    print(f"timing: seeds {options.seed} to {seed - 1}\n{passed} passed, {failed} failed")
    sys.exit(1 if failed or not passed else 0)


if __name__ == "__main__":
    main()
