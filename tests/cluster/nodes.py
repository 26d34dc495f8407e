# SPDX-License-Identifier: Apache-2.0
"""A cluster of real server processes. Each node has a loopback address of its own, so it keeps its
ports across restarts and a packet filter can tell the nodes apart."""

import contextlib
import errno
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "server"), str(TESTS / "history")]
sys.dont_write_bytecode = True

import wire
from wire import Client, Failed, expect, log_tail, wait_for

__all__ = ["Cluster", "Failed", "expect", "wait_for", "wire"]

CLIENT_PORT, CLUSTER_PORT, HTTP_PORT = 25432, 27432, 28080
EVENTUAL = "-c dbaspot.consistency=eventual"
UNREACHABLE = (OSError, EOFError, Failed)
# For tests that expect no election but their own. By default, a leader that is not scheduled for 0.8 s is replaced, and its
# transactions fail. A killed leader is still replaced at once, since its host refuses connections.
STEADY = ("--cluster-election-timeout", "5s")
# For a minute after a follower has coordinated a transaction, the cluster and each set log three empty commits a second, so all
# lags may never be 0 at once. A node that stays within a few of those for long enough has applied all that came before.
TICKS_BEHIND_MAX, TICKING_SECONDS = 5, 3
# SHARDING=placed,follower varies the tests that shard every new table. With "placed" each database goes to one set.
# With "follower" the clients that would connect to the cluster's leader connect to another node.
SHARDING = os.environ.get("SHARDING", "").split(",")
SHARD_ALL = ("--dbaspot-shard-new-tables=on", *["--dbaspot-placement=auto"] * ("placed" in SHARDING))


def command(*words):
    subprocess.run(words, check=True)


def enter_namespaces():
    """Runs the script again in user, network and mount namespaces of its own."""
    if not os.environ.get("IN_NAMESPACES"):
        os.environ.update(IN_NAMESPACES="1", PATH=os.environ["PATH"] + ":/usr/sbin")
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", "--mount", *sys.argv])
    command("ip", "link", "set", "lo", "up")


def claim_network():
    """A loopback network that no other cluster uses, and the socket that keeps it so while it is open."""
    chance = random.SystemRandom()
    while True:
        network = f"127.{chance.randrange(1, 255)}.{chance.randrange(256)}"
        try:
            return network, socket.create_server((f"{network}.254", CLIENT_PORT - 1))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise


class Node:
    def __init__(self, cluster, number, flags):
        self.cluster = cluster
        self.move(f"{cluster.network}.{number}")
        self.serves_http = False
        self.program = cluster.program
        self.disk = cluster.directory / str(number)
        self.data = self.disk / "data"
        self.log = cluster.directory / f"{number}.log"
        self.flags = flags
        self.environment = dict(os.environ)
        self.process = None
        self.disk.mkdir()

    def __repr__(self):
        return f"node at {self.host}"

    def move(self, host):
        """From its next start on."""
        self.host = host
        self.address = (host, CLIENT_PORT)
        self.cluster_address = f"{host}:{CLUSTER_PORT}"
        self.url = f"postgresql://postgres@{host}:{CLIENT_PORT}/postgres"
        self.http = f"{host}:{HTTP_PORT}"

    def preload(self, library, **variables):
        self.environment.update(
            LD_PRELOAD=str(pathlib.Path(self.cluster.program).parent / "tests" / f"lib{library}.so"),
            ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0", **variables)
        return self

    def with_own_clock(self):
        self.log.with_suffix(".clock").write_bytes(bytes(16))
        return self.preload("clock_offset", CLOCK_OFFSET_FILE=str(self.log.with_suffix(".clock")))

    def shift_clock(self, seconds):
        with open(self.environment["CLOCK_OFFSET_FILE"], "r+b") as file:
            file.write(struct.pack("<q", round(seconds * 1e9)))

    def freeze_boot_clock(self):
        """As in a virtual machine that is frozen, and whose wall clock alone is corrected afterwards."""
        with open(self.environment["CLOCK_OFFSET_FILE"], "r+b") as file:
            file.seek(8)
            file.write(struct.pack("<q", time.clock_gettime_ns(time.CLOCK_BOOTTIME)))

    def launch(self, *flags):
        """Starts a server with just these flags."""
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "server", "--data", self.data,
                 "--listen", f"{self.host}:{CLIENT_PORT}", *flags],
                stdout=log, stderr=log, env=self.environment)
        return self

    def start(self, join=True):
        seeds = ",".join(node.cluster_address for node in self.cluster.nodes if node is not self)
        return self.launch("--cluster-listen", self.cluster_address, *self.cluster.flags,
                           *self.flags, *(("--http-listen", self.http) if self.serves_http else ()),
                           *(("--join", seeds) if join and seeds else ()))

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        self.process.kill()
        self.process.wait()

    def pause(self):
        """Returns when all threads have stopped, which can be well after the signal."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def fill_disk(self):
        """Lets the file "ballast" take all free space. One large allocation would fail as a whole if the node wrote meanwhile."""
        expect(os.path.ismount(self.disk), f"{self} has no disk of its own")
        with open(self.disk / "ballast", "ab") as ballast:
            for piece in (16 << 20, 1 << 20, 64 << 10, 4 << 10):
                with contextlib.suppress(OSError):
                    while True:
                        os.posix_fallocate(ballast.fileno(), os.fstat(ballast.fileno()).st_size, piece)

    def exit_code(self):
        wait_for(lambda: not self.is_running(), f"the end of {self}")
        return self.process.returncode

    def stop(self):
        self.process.terminate()
        expect(self.exit_code() == 0, f"{self} ended with code {self.process.returncode}")

    def text(self):
        return self.log.read_text(errors="replace")

    def connect(self, **parameters):
        return Client(self, **parameters)

    def rows(self, text, **parameters):
        with self.connect(**parameters) as client:
            return client.rows(text)

    def local(self, text):
        """Rows from this node's own replica; None while it does not answer."""
        try:
            return self.rows(text, options=EVENTUAL)
        except UNREACHABLE:
            return None

    def problems(self):
        """The kind and message of each, apart from the warnings about the machine's own disk, the first backup and being a copy."""
        rows = self.local("SELECT kind, message FROM dbaspot.problems WHERE kind NOT IN ('disk_low', 'backup_missing', 'backup_failed', 'detached')")
        return [["no_answer", ""]] if rows is None else rows

    def metric(self, name):
        return int(re.search(rf"^dbaspot_{name} (\d+)$", self.get("/metrics")[1], re.M)[1])

    def get(self, path):
        """The status and the body; 0 while it does not answer."""
        connection = http.client.HTTPConnection(self.http, timeout=30)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""
        finally:
            connection.close()

    def ready(self):
        def answers():
            expect(self.is_running(), f"{self} has ended")
            return self.local("SELECT 1")
        wait_for(answers, f"the start of {self}")
        return self

    def id(self):
        return self.rows("SELECT id FROM dbaspot.nodes WHERE is_local", options=EVENTUAL)[0][0]

    def admin(self, *arguments):
        """Runs `dbaspot cluster` through this node; the nodes afterwards, by id."""
        result = self.cluster.run("cluster", *arguments, "--url", self.url, "--json")
        expect(result.returncode == 0, f"{arguments}: {result.stderr}")
        return {str(row["id"]): row for row in json.loads(result.stdout)}


class Cluster:
    """A context manager. On a failure it prints the nodes' logs."""

    def __init__(self, program, size=3, flags=(), directory=None):
        self.program = program
        self.size = size
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="dbaspot-cluster-", dir=directory))
        self.network, self.claim = claim_network()
        self.flags = ("--cluster-secret-file", self.secret("secret"), *flags)
        if os.environ.get("IN_STORE"):  # its followers then rebase every few seconds
            self.flags += ("--object-store", self.directory / "store", *wire.STORE_FLAGS)
        self.nodes = []
        self.made = []

    def secret(self, name):
        path = self.directory / name
        path.write_text(os.urandom(32).hex() + "\n")
        path.chmod(0o600)
        return str(path)

    def new(self, *flags, member=True, http=False):
        """A node that is not started yet."""
        self.made.append(Node(self, len(self.made) + 1, flags))
        self.made[-1].serves_http = http
        if member:
            self.nodes.append(self.made[-1])
        return self.made[-1]

    def add(self, *flags, http=False):
        return self.new(*flags, http=http).start().ready()

    def run(self, *arguments):
        return subprocess.run([self.program, *arguments], capture_output=True, text=True,
                              check=False, timeout=300)

    def leader(self, among=None):
        """Waits until one of the nodes leads."""
        found = []

        def look():
            for node in among or self.nodes:
                if node.is_running() and node.local("SELECT pg_is_in_recovery()") == [["f"]]:
                    found.append(node)
                    break
            return found
        wait_for(look, "a leader")
        return found[0]

    def roles(self):
        """The leader, then the others."""
        leader = self.leader()
        return [leader, *(node for node in self.nodes if node is not leader)]

    def settle(self, voters=3, lag=0):
        """Waits until the members are the running nodes, and have caught up."""
        wanted = [str(sum(node.is_running() for node in self.nodes)), str(voters), "t"]
        summary = ("SELECT count(*), count(*) FILTER (WHERE role <> 'learner'), bool_and(live), max(lag), "
                   "(SELECT count(*) FROM dbaspot.sets) FROM dbaspot.nodes")
        behind_at = time.monotonic()

        def is_settled():
            nonlocal behind_at
            *members, most, sets = (self.leader().local(summary) or [["0", "0"]])[0]
            if members != wanted or int(most) > max(lag, TICKS_BEHIND_MAX * (int(sets) + 1) * (sets != "0")):
                behind_at = time.monotonic()
                return False
            return int(most) <= lag or time.monotonic() - behind_at > TICKING_SECONDS

        try:
            wait_for(is_settled, "a settled cluster")
        except Failed as failure:
            views = [node.local("SELECT id, role, live, lag FROM dbaspot.nodes") if node.is_running()
                     else f"ended: {node.process and node.process.returncode}" for node in self.nodes]
            raise Failed(f"{failure}; id, role, live and lag on each node: {views}".replace("'", "")) from None

    def await_health(self):
        """Waits until no node sees a problem, and every set has all its replicas."""
        sets = "SELECT FROM dbaspot.sets WHERE state <> 'healthy'"
        try:
            wait_for(lambda: all(node.local(sets) == [] and not node.problems() for node in self.nodes), "health", 90)
        except Failed:
            print(self.run("cluster", "status", self.nodes[0].url).stdout)
            raise

    def await_logs(self, count=3):
        """Until so many nodes lead a commit log, and all nodes know that."""
        text = "SELECT count(DISTINCT leader) FROM dbaspot.sets WHERE is_commit_log AND state = 'healthy'"
        wait_for(lambda: all(node.local(text) == [[str(count)]] for node in self.nodes), "commit logs", 90)

    def stop(self):
        """Followers first, so that nobody new leads and commits."""
        for node in reversed(self.roles()):
            if node.is_running():
                node.stop()

    def expect_equal(self, nodes, *flags):
        """Of stopped nodes: `dbaspot check` finds no problem, and the same checksum."""
        results = [self.run("check", node.data, *flags) for node in nodes]
        reports = {result.stdout.split("set ")[0] + result.stderr for result in results}
        sets = {line for result in results for line in result.stdout.splitlines() if line.startswith("set ") and "checksum" in line}
        expect(len(sets) == len({line.split(":")[0] for line in sets}), f"the replicas of a set differ: {sets}")
        expect(all(result.returncode == 0 for result in results) and len(reports) == 1 and
               "checksum" in results[0].stdout, f"the replicas differ: {reports}")

    def __enter__(self):
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that no node outlives the test
        try:
            for _ in range(self.size):
                self.new().start()
            if self.size:
                self.settle(min(self.size, 3))
        except BaseException:
            self.close(failed=True)
            raise
        return self

    def close(self, failed):
        for node in self.made:
            if node.is_running():
                node.kill()
            if failed and node.process:
                print(f"--- {node} ({node.process.returncode})\n{log_tail(node.text(), 4000)}")
        shutil.rmtree(self.directory, ignore_errors=True)
        self.claim.close()

    def __exit__(self, kind, value, trace):
        failed = True
        try:
            for node in reversed(self.made if kind is None else []):
                if node.is_running():
                    node.process.send_signal(signal.SIGCONT)
                    node.stop()
                expect(node.process is None or not any(
                    mark in node.text() for mark in ("Sanitizer", "runtime error", "invariant", "panicked")),
                    f"{node} has crashed")
            failed = kind is not None
        finally:
            self.close(failed)
