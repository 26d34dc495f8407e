# SPDX-License-Identifier: Apache-2.0
"""A dbaspot cluster that grows node by node, optionally with a delay between regions."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

import peers
import psycopg
import short
import systems

SETTLE_SECONDS_MAX = 900
CPU_GROUPS = pathlib.Path("/sys/fs/cgroup/cpu")  # version 1
CAP_PERIOD_US = 20000


@dataclasses.dataclass
class Endpoint:
    name: str
    url: str

    def connect(self) -> psycopg.Connection[Any]:
        return psycopg.connect(self.url, autocommit=True)

    def rows(self, text: str) -> list[Any]:
        with self.connect() as connection:
            cursor = connection.execute(text)
            return cursor.fetchall() if cursor.description else []


@dataclasses.dataclass
class Node(Endpoint):
    process: subprocess.Popen[bytes]


def run_pgbench(nodes: Sequence[Endpoint], clients: int, seconds: int, *flags: str) -> float:
    """Fails if any transaction does."""

    def run(node: Endpoint) -> float:
        output = short.pgbench(
            node,
            "-n",
            "-M",
            "prepared",
            "-c",
            str(clients // len(nodes)),
            "-T",
            str(seconds),
            *flags,
        )
        if "failed transactions: 0 " not in output:
            raise RuntimeError(output)
        return float(re.findall(r"^tps = ([\d.]+)", output, re.M)[0])

    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        return sum(pool.map(run, nodes))


class Network:
    """A TCP proxy before each node, which tells the regions apart by source address."""

    def __init__(self, one_way_seconds: float) -> None:
        self.delay = one_way_seconds
        self.regions: dict[str, str] = {}
        self.loop = asyncio.new_event_loop()
        self.tasks: list[object] = []
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def copy(
        self, source: asyncio.StreamReader, target: asyncio.StreamWriter, delay: float
    ) -> None:
        def deliver(data: bytes) -> None:
            if not target.is_closing():
                target.write(data)

        with contextlib.suppress(OSError):
            while data := await source.read(1 << 16):
                self.loop.call_later(delay, deliver, data)
        self.loop.call_later(delay, target.close)

    def expose(self, host: str, port: int, region: str) -> str:
        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self.tasks.append(asyncio.current_task())
            delay = self.delay * (self.regions[writer.get_extra_info("peername")[0]] != region)
            with contextlib.suppress(OSError):
                answers, requests = await asyncio.open_connection(host, port)
                await asyncio.gather(
                    self.copy(reader, requests, delay), self.copy(answers, writer, delay)
                )
            self.loop.call_later(delay, writer.close)

        self.regions[host] = region
        server = asyncio.run_coroutine_threadsafe(
            asyncio.start_server(serve, host, 0), self.loop
        ).result()
        return f"{host}:{server.sockets[0].getsockname()[1]}"


@contextlib.contextmanager
def capped(pid: int, cores: float) -> Iterator[None]:
    """Limits the process and its later children. It takes a writable CPU_GROUPS."""
    group = CPU_GROUPS / f"dbaspot-bench-{pid}"
    group.mkdir()
    try:
        (group / "cpu.cfs_period_us").write_text(str(CAP_PERIOD_US))
        (group / "cpu.cfs_quota_us").write_text(str(int(cores * CAP_PERIOD_US)))
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        while members := (group / "cgroup.procs").read_text().split():
            with contextlib.suppress(ProcessLookupError):
                (CPU_GROUPS / "cgroup.procs").write_text(members[0])
        group.rmdir()


class Cluster(contextlib.ExitStack):
    """Node 1 leads, and a node's id is its position."""

    def __init__(self, program: str, network: Network | None = None,
                 flags: Sequence[str] = ()) -> None:
        super().__init__()
        self.flags = flags
        self.program = program
        self.network = network
        self.directory = pathlib.Path(
            self.enter_context(tempfile.TemporaryDirectory(prefix="dbaspot-bench-"))
        )
        self.secret = self.directory / "secret"
        self.secret.touch(0o600)
        self.secret.write_text(os.urandom(32).hex())
        self.nodes: list[Node] = []
        self.seed = ""

    def add(self, count: int = 1, region: str = "home") -> Node:
        """Returns the first node."""
        for number in range(len(self.nodes) + 1, len(self.nodes) + count + 1):
            host, port = f"127.0.1.{number}", peers.free_port()
            address = f"{host}:{peers.free_port()}"
            known_as = self.network.expose(host, port, region) if self.network else f"{host}:{port}"
            flags = {
                "data": self.directory / str(number),
                "listen": address,
                "region": region,
                "cluster-listen": f"{host}:{port}",
                "cluster-advertise": known_as,
                "cluster-secret-file": self.secret,
                "cluster-election-timeout": "3s",
                "join": self.seed,
            }
            with open(self.directory / f"{number}.log", "wb") as log:
                process = subprocess.Popen(
                    [
                        self.program,
                        "server",
                        *(f"--{name}={value}" for name, value in flags.items()),
                        *self.flags,
                    ],
                    stdout=log,
                    stderr=log,
                )
            self.callback(process.wait)
            self.callback(process.kill)
            self.seed = self.seed or known_as
            self.nodes.append(
                Node(f"node {number}", f"postgresql://postgres@{address}/postgres", process)
            )
            systems.wait_for(lambda: self.nodes[-1].rows("SELECT 1"))
        return self.nodes[0]

    def await_shards(self, condition: str = "true") -> None:
        text = f"SELECT bool_and(state = 'ready') AND {condition} FROM dbaspot.shards"
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        while not self.nodes[0].rows(text)[0][0]:
            if time.monotonic() > deadline:
                raise RuntimeError(f"timed out waiting for {text}")
            time.sleep(0.3)

    def leader_of(self, table: str, key: int) -> Node:
        number: int = self.nodes[0].rows(f"SELECT dbaspot_shard_node('{table}', {key})")[0][0]
        return self.nodes[number - 1]

    def workload(self, *words: object) -> str:
        return subprocess.check_output(
            [self.program, "workload", *map(str, words), "--quiet"], text=True
        )

    @contextlib.contextmanager
    def capped(self, cores: float) -> Iterator[None]:
        with contextlib.ExitStack() as undo:
            for node in self.nodes:
                undo.enter_context(capped(node.process.pid, cores))
            yield

    def processor_seconds(self) -> list[float]:
        return [systems.usage(node.process.pid)[0] for node in self.nodes]

    def busiest_since(self, before: list[float]) -> float:
        return max(now - then for now, then in zip(self.processor_seconds(), before, strict=True))
