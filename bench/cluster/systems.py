# SPDX-License-Identifier: Apache-2.0
"""Three local nodes of dbaspot, etcd or PostgreSQL, with each system's default timeouts."""

import abc
import contextlib
import http.client
import json
import os
import pathlib
import random
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

import peers
import psycopg

NODES = range(3)
UNAVAILABLE = (OSError, http.client.HTTPException, psycopg.Error)


def wait_for(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + peers.START_SECONDS_MAX
    while time.monotonic() < deadline:
        with contextlib.suppress(*UNAVAILABLE):
            if condition():
                return
        time.sleep(0.005)
    raise RuntimeError(f"timed out waiting for {condition}")


def usage(pid: int) -> tuple[float, float]:
    """Processor seconds so far, and resident MiB."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (
        (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"),
        int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20,
    )


class RaftCluster(abc.ABC):
    name: str

    def __init__(self, directory: str, program: str) -> None:
        self.program = program
        self.directory = pathlib.Path(directory, f"{self.name}-cluster")
        self.directory.mkdir()
        self.clients = [f"127.0.0.1:{peers.free_port()}" for _ in NODES]
        self.members = [f"127.0.0.1:{peers.free_port()}" for _ in NODES]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @abc.abstractmethod
    def command(self, node: int) -> list[str]: ...

    @abc.abstractmethod
    def is_settled(self) -> bool: ...

    @abc.abstractmethod
    def leader(self) -> int: ...

    @abc.abstractmethod
    def write(self, node: int) -> bool:
        """One attempt on a new connection; True if it was acknowledged."""

    @contextlib.contextmanager
    def writer(self, node: int) -> Iterator[Callable[[], bool]]:
        """A client of the node that writes once for each call."""
        yield lambda: self.write(node)

    def await_stoppable(self, node: int) -> None:
        wait_for(self.is_settled)

    def version(self) -> str:
        return subprocess.check_output([self.program, "--version"], text=True).splitlines()[0]

    def launch(self) -> None:
        """Starts the nodes that are not running."""
        for node in set(NODES) - set(self.processes):
            with open(self.directory / f"{node}.log", "ab") as log:
                self.processes[node] = subprocess.Popen(self.command(node), stdout=log, stderr=log)

    def start(self) -> None:
        self.launch()
        wait_for(self.is_settled)

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes.pop(node).wait()

    def stop(self) -> None:
        for node in list(self.processes):
            self.kill(node)


class Dbaspot(RaftCluster):
    name = "dbaspot"

    def command(self, node: int) -> list[str]:
        secret = self.directory / "secret"
        if not secret.exists():
            secret.touch(0o600)
            secret.write_text(os.urandom(32).hex())
        return [
            self.program,
            "server",
            "--data",
            f"{self.directory}/{node}",
            "--listen",
            self.clients[node],
            "--cluster-listen",
            self.members[node],
            "--cluster-secret-file",
            str(secret),
            *(["--join", self.members[0]] if node else []),
        ]

    def node_url(self, node: int) -> str:
        return f"postgresql://postgres@{self.clients[node]}/postgres"

    def value(self, node: int, text: str) -> Any:
        with psycopg.connect(self.node_url(node), autocommit=True) as connection:
            cursor = connection.execute(text)
            return cursor.fetchall()[0][0] if cursor.description else None

    def is_settled(self) -> bool:
        query = (
            "SELECT count(*) = 3 FROM dbaspot.nodes WHERE live AND role <> 'learner' AND lag = 0"
        )
        return all(self.value(node, query) for node in NODES)

    def leader(self) -> int:
        return self.clients.index(
            self.value(0, "SELECT address FROM dbaspot.nodes WHERE role = 'leader'")
        )

    def term(self) -> int:
        return int(self.value(0, "SELECT max(term) FROM dbaspot.nodes"))

    def write(self, node: int) -> bool:
        self.value(node, "CREATE TABLE IF NOT EXISTS probe (v int); INSERT INTO probe VALUES (1)")
        return True

    @contextlib.contextmanager
    def writer(self, node: int) -> Iterator[Callable[[], bool]]:
        text = "INSERT INTO probe VALUES (%s)"
        with psycopg.connect(self.node_url(node), autocommit=True) as connection:
            yield lambda: connection.execute(text, [random.randrange(1 << 30)]).rowcount == 1

    def await_stoppable(self, node: int) -> None:
        command = [self.program, "cluster", "can-stop", self.node_url(node), "--wait", "600"]
        wait_for(lambda: subprocess.run(command, check=False, capture_output=True).returncode == 0)


class Etcd(RaftCluster):
    name = "etcd"

    def command(self, node: int) -> list[str]:
        client, member = f"http://{self.clients[node]}", f"http://{self.members[node]}"
        return [
            self.program,
            f"--name=n{node}",
            f"--data-dir={self.directory}/{node}",
            f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}",
            f"--listen-peer-urls={member}",
            f"--initial-advertise-peer-urls={member}",
            "--initial-cluster=" + ",".join(f"n{n}=http://{self.members[n]}" for n in NODES),
        ]

    def post(self, node: int, path: str, body: dict[str, str], seconds: float = 5) -> Any:
        with contextlib.closing(
            http.client.HTTPConnection(self.clients[node], timeout=seconds)
        ) as connection:
            connection.request("POST", f"/v3/{path}", json.dumps(body))
            return json.load(connection.getresponse())

    def is_settled(self) -> bool:
        return all(self.write(node) for node in NODES)

    def leader(self) -> int:
        states = [self.post(node, "maintenance/status", {}) for node in NODES]
        return [state["header"]["member_id"] for state in states].index(states[0]["leader"])

    def write(self, node: int) -> bool:
        # A proposal forwarded to a dead leader is dropped, so a long timeout would be unfair.
        return "header" in self.post(node, "kv/put", {"key": "aw==", "value": "dg=="}, 0.05)


class Postgres(peers.Postgres):
    """A primary whose commits wait for either of two standbys."""

    def __init__(self, directory: str) -> None:
        super().__init__(directory, len(os.sched_getaffinity(0)), None)
        self.standbys: list[str] = []

    def start(self) -> None:
        for node in NODES[1:]:
            data = f"{self.data}{node}"
            self._run(
                "pg_basebackup",
                "-d",
                self.url,
                "-D",
                data,
                "--checkpoint=fast",
                "-R",
                "-C",
                "-S",
                f"s{node}",
            )
            self._run(
                "pg_ctl",
                "-D",
                data,
                "-w",
                "-o",
                f"-p {peers.free_port()}",
                "-l",
                f"{data}.log",
                "start",
            )
            self.standbys.append(data)
        self.execute("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
        self.execute("SELECT pg_reload_conf()")
        wait_for(self.is_settled)

    def is_settled(self) -> bool:
        return bool(
            self.query(
                "SELECT count(*) = 2 FROM pg_stat_replication "
                "WHERE sync_state = 'quorum' AND replay_lsn = sent_lsn"
            )[0][0]
        )

    def stop(self) -> None:
        super().stop()
        for data in self.standbys:
            self._run("pg_ctl", "-D", data, "-w", "-m", "immediate", "stop")
