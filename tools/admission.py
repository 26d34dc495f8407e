# SPDX-License-Identifier: Apache-2.0
"""Decides which test starts next, and when.

Cluster tests wait for elections and leases more than they compute, so they leave cores idle. But a
cluster also uses CPU for as long as it runs, so many of them at once slow each other down and take
more CPU in all. A few therefore run throughout, beside the tests that only compute.
"""

import contextlib
import heapq
import os
import pathlib
import threading
import time
from collections.abc import Callable, Iterator

SAMPLE_SECONDS = 0.5
IDLE_CORES_MIN = 0.4
CLUSTER_CORES = 0.5  # what a cluster test uses on average; any other counts as one

Rank = tuple[float, float]


def idle_seconds() -> float:
    """How long the cores that this process may use have been idle, in all."""
    cores = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    rows = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines()]
    ticks = sum(int(row[4]) + int(row[5]) for row in rows if row[0] in cores)  # idle and iowait
    return ticks / os.sysconf("SC_CLK_TCK")


class Admission:
    """Keeps `jobs` cores busy, and admits one more test each time that they idled for a sample."""

    def __init__(self, jobs: int, read_idle: Callable[[], float] = idle_seconds) -> None:
        self.jobs = jobs
        self.read_idle = read_idle
        # Both are indexed by whether the tests start clusters.
        self.waiting: tuple[list[tuple[Rank, int]], ...] = ([], [])
        self.running = [0, 0]
        self.queue = threading.Lock()  # held by the next test, so that each sample admits only one
        self.changed = threading.Condition()

    def add(self, test: int, is_cluster: bool, rank: Rank) -> None:
        """Among the tests of a kind, the lowest rank starts first."""
        with self.changed:
            heapq.heappush(self.waiting[is_cluster], (rank, test))

    def clear(self) -> None:
        with self.changed:
            for tests in self.waiting:
                tests.clear()

    def cluster_is_next(self) -> bool:
        return bool(self.waiting[True]) and (
            self.running[True] < self.jobs or not self.waiting[False])

    def has_room(self) -> bool:
        cores = self.running[False] + CLUSTER_CORES * self.running[True]
        if self.cluster_is_next():
            return self.running[True] < self.jobs and cores + CLUSTER_CORES <= self.jobs
        return cores + 1 <= self.jobs

    def wait_for_room(self) -> None:
        while not self.has_room():
            idle, started = self.read_idle(), time.monotonic()
            if self.changed.wait_for(self.has_room, SAMPLE_SECONDS):
                return
            if self.read_idle() - idle >= IDLE_CORES_MIN * (time.monotonic() - started):
                return

    @contextlib.contextmanager
    def turn(self) -> Iterator[int]:
        """Gives the next test. Raises IndexError if there is none."""
        with self.queue, self.changed:
            self.wait_for_room()
            is_cluster = self.cluster_is_next()
            _, test = heapq.heappop(self.waiting[is_cluster])
            self.running[is_cluster] += 1
        try:
            yield test
        finally:
            with self.changed:
                self.running[is_cluster] -= 1
                self.changed.notify()
