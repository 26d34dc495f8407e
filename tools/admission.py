# SPDX-License-Identifier: Apache-2.0
"""Decides when the next test may start.

Cluster tests wait for elections and leases more than they compute, so a fixed number of tests
leaves cores idle.
"""

import contextlib
import os
import pathlib
import threading
import time
from collections.abc import Callable, Iterator

SAMPLE_SECONDS = 0.5
IDLE_CORES_MIN = 0.4


def idle_seconds() -> float:
    """How long the cores that this process may use have been idle, in all."""
    cores = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    rows = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines()]
    ticks = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in cores)  # idle and iowait
    return ticks / os.sysconf("SC_CLK_TCK")


class Admission:
    """Admits `jobs` tests at once, and one more each time that the cores were idle for a sample."""

    def __init__(self, jobs: int, read_idle: Callable[[], float] = idle_seconds) -> None:
        self.jobs = jobs
        self.read_idle = read_idle
        self.running = 0
        self.queue = threading.Lock()  # held by the next test, so that each sample admits only one
        self.ended = threading.Condition()

    def wait_for_room(self) -> None:
        while self.running >= self.jobs:
            idle, started = self.read_idle(), time.monotonic()
            if self.ended.wait_for(lambda: self.running < self.jobs, SAMPLE_SECONDS):
                return
            if self.read_idle() - idle >= IDLE_CORES_MIN * (time.monotonic() - started):
                return

    @contextlib.contextmanager
    def turn(self) -> Iterator[None]:
        with self.queue, self.ended:
            self.wait_for_room()
            self.running += 1
        try:
            yield
        finally:
            with self.ended:
                self.running -= 1
                self.ended.notify()
