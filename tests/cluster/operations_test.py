#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random sequences of an operator's events on five nodes, under the checked transactions of
workloads.py. The events of a sequence pile up. After each, /readyz must agree with what clients
can do. Then only the steps of docs/troubleshooting.md bring the cluster back to health, and a
backup must restore to the same checksum.

    tests/cluster/operations_test.py PROGRAM [--seed N] [--sequences N] [--only EVENT,...]

It runs in namespaces of its own, as faults_test.py does. The seed fixes the choices, not their timing."""

import argparse
import contextlib
import os
import random
import shutil
import sys
import time

from nodes import SHARD_ALL, UNREACHABLE, Cluster, Failed, command, enter_namespaces, expect, wait_for, wire
from workloads import LEVELS, Session, Workloads

FLAGS = ("--cluster-election-timeout", "1500ms", "--cluster-replace-after", "3s", "--cluster-log-retention", "256kB",
         "--autovacuum=off", "--log-segment-size", "1MB", "--delta-generation-size", "1MB", "--archive-timeout", "200ms",
         *SHARD_ALL)
SIZE = 5
PATIENCE = 120
USER_TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1"


class FewClients(Workloads):
    """Clients that pick a node for each connection, since nodes come and go."""

    def connect(self, node=None, level=None):
        while not self.stop:
            options = f"-c dbaspot.consistency={level or self.random.choice(LEVELS[:2])}"
            with contextlib.suppress(*UNREACHABLE):
                return self.random.choice(self.cluster.nodes).connect(
                    options=options + ("" if level else " -c default_transaction_isolation=serializable"))
            time.sleep(0.05)
        return None

    def spawn_clients(self):
        for number in range(2):
            self.spawn(Session(self, number).work)
            self.spawn(self.repeat, self.write, None, LEVELS[0])
        for level in LEVELS:
            self.spawn(self.repeat, self.read, None, level)


class Operator:
    def __init__(self, cluster, seed):
        self.cluster = cluster
        self.random = random.Random(seed)
        self.archive = cluster.directory / "archive"
        self.ids = {}
        self.tables = 0
        self.addresses = 100
        self.cut = []  # the two nodes that cannot reach each other
        self.lost = set()  # nodes that never return

    # --- helpers

    def running(self):
        return [node for node in self.cluster.nodes if node.is_running()]

    def attempt(self, text, node=None):
        """The rows, or None if the cluster is too broken for the statement."""
        with contextlib.suppress(OSError, EOFError, wire.Refused), (node or self.cluster.leader()).connect() as client:
            answer = client.run(text)
            error = wire.error_of(answer)
            expect(error in (None, "40001", "40P01", "55P03", "57P01", "57P03", "08007", "53100", "58030"), f"{text}: {answer}")
            return None if error else [[v and v.decode() for v in m.columns()] for m in answer if m.kind == "D"]
        return None

    def insist(self, text):
        found = []
        wait_for(lambda: found.append(self.attempt(text)) or found[-1] is not None, text, PATIENCE)
        return found[-1]

    def tool(self, *arguments, avoiding=None):
        url = self.random.choice([node for node in self.running() if node is not avoiding]).url
        at = 2 if arguments[0] == "cluster" else 1
        return self.cluster.run(*arguments[:at], url, *arguments[at:])

    def start(self, node):
        if not node.process or not (node.data / "raft").exists():
            self.ids.pop(node, None)
        node.start()

    def id_of(self, node):
        rows = node.local("SELECT id FROM dbaspot.nodes WHERE is_local")
        self.ids[node] = rows[0][0] if rows else self.ids.get(node)
        return self.ids[node]

    def victim(self):
        """A node that may stop according to can-stop, which also vouches for the checked data."""
        node = self.random.choice(self.running())
        if self.cut or any((other.disk / "ballast").exists() for other in self.cluster.nodes) or not self.id_of(node):
            return None
        result = self.cluster.run("cluster", "can-stop", node.url, "--wait", "2")
        risks = result.stderr.split("not safe: ")[-1].split("; ")
        return node if result.returncode == 0 or all(risk.strip().endswith("of 1 voters live and caught up") and
                                                     risk.startswith("the shards") for risk in risks) else None

    def mend_link(self):
        command("nft", "delete table ip cut")
        self.cut = []

    def side_table(self):
        tables = [row[0] for row in self.attempt(USER_TABLES) or [] if row[0].startswith("side")]
        return self.random.choice(tables) if tables else None

    # --- events

    def join(self):
        if len(self.cluster.nodes) <= SIZE:
            node = self.cluster.new(http=True).with_own_clock()
            command("mount", "-t", "tmpfs", "-o", "size=400m", "disk", node.disk)
            self.start(node)

    def drain(self):
        if (node := self.victim()) and not self.cluster.leader().local("SELECT FROM dbaspot.nodes WHERE draining"):
            self.tool("cluster", "drain", self.ids[node])

    def remove(self):
        if len(self.running()) >= SIZE and (node := self.victim()):
            if self.tool("cluster", "remove", self.ids[node], avoiding=node).returncode == 0:
                node.exit_code()
                self.cluster.nodes.remove(node)

    def disk_loss(self):
        if node := self.victim():
            node.kill()
            shutil.rmtree(node.data)
            if self.random.random() < 0.5:
                self.lost.add(node)

    def crash(self):
        if node := self.victim():
            node.kill()

    def full_disk(self):
        if node := self.victim():
            node.fill_disk()
            other = self.random.choice([other for other in self.running() if other is not node])
            if shutil.disk_usage(node.disk).free < 1 << 20:
                wait_for(lambda: {"cannot_write", "node_down"} & {kind for kind, _ in other.problems()}, "the report")

    def address_change(self):
        running = self.running()
        nodes = self.random.sample(running, self.random.choice((1, 2, len(running))))
        if set(nodes) & set(self.cut):  # the cut is between their old addresses
            self.mend_link()
        for node in nodes:
            node.kill()
            self.addresses = self.addresses % 150 + 101
            while any(other.host.endswith(f".{self.addresses}") for other in self.cluster.nodes):
                self.addresses += 1
            node.move(f"{self.cluster.network}.{self.addresses}")
        for node in nodes:
            self.start(node)

    def partial_partition(self):
        if not self.cut and len(self.running()) == len(self.cluster.nodes) and self.victim():
            a, b = self.random.sample(self.running(), 2)
            command("nft", "table ip cut { chain input { type filter hook input priority 0; "
                           f"ip saddr {a.host} ip daddr {b.host} drop; ip saddr {b.host} ip daddr {a.host} drop; }}; }}")
            self.cut = [a, b]

    def clock_jump(self):
        self.cluster.nodes[0].shift_clock(self.random.choice((-86400, 600, 86400)))

    def ddl(self):
        table = self.side_table()
        self.tables += 1
        if table and self.random.random() < 0.5:
            self.attempt("SET lock_timeout = '5s';" + self.random.choice((
                f"ALTER TABLE {table} ADD COLUMN c{self.tables} int DEFAULT 7", f"CREATE INDEX ON {table} (u, k)",
                f"ALTER TABLE {table} SET (shards = {self.random.randrange(1, 5)})", f"TRUNCATE {table}")))
            return
        options = f"shards = {self.random.randrange(1, 6)}, replicas = {self.random.choice((1, 3))}"
        self.attempt(f"CREATE TABLE side{self.tables} (k int PRIMARY KEY, u int UNIQUE) WITH (shard_key = 'k', {options});"
                     f"INSERT INTO side{self.tables} SELECT g, -g FROM generate_series(1, 200) g")

    def drop(self):
        if table := self.side_table():
            self.attempt(f"SET lock_timeout = '5s'; DROP TABLE {table}")

    def backup(self):
        """It may fail while leaders change, but then it must say so."""
        result = self.tool("backup", "--to", self.archive)
        expect(result.returncode in (0, 1) and (result.returncode or "backup " in result.stdout), str(result))

    EVENTS = ("join", "drain", "remove", "disk_loss", "crash", "full_disk", "address_change", "partial_partition",
              "clock_jump", "ddl", "ddl", "drop", "backup")

    # --- checks

    def expect_honest_readiness(self):
        """Health may lag behind events, but it must not keep saying what is not so."""
        node = self.random.choice(self.running())
        seen = []

        def agrees():
            if not node.is_running():
                return True
            before = node.get("/readyz")[0]
            tables = self.attempt(USER_TABLES, node)
            works = tables is not None and self.attempt(
                ";".join(f"SELECT count(*) FROM {table}" for table, in tables) + "; DELETE FROM bank WHERE false", node) is not None
            seen.append((before, works, node.problems()))
            # A set may hold nothing but the entries of an index, which these statements do not read.
            return before == node.get("/readyz")[0] and (works == (before == 200) or works and self.lacks_only_indexes())
        try:
            wait_for(agrees, f"/readyz of {node} to agree with its clients", PATIENCE)
        except Failed:
            print(*seen[-3:], sep="\n")
            raise

    def lacks_only_indexes(self):
        return self.attempt("SELECT bool_and(index_name IS NOT NULL) FROM dbaspot.set_contents WHERE set_id IN "
                            "(SELECT id FROM dbaspot.sets WHERE state IN ('unavailable', 'cut_off'))") == [["t"]]

    def follow_advice(self):
        """One step of the manual for each problem that the cluster reports. True if there was none."""
        for node in self.cluster.nodes:  # as a service manager would
            if not node.is_running() and node not in self.lost:
                self.start(node)
        reporter = self.random.choice(self.running())
        kinds = {kind for kind, _ in reporter.problems()}
        if kinds & {"cannot_write", "disk_low", "node_down", "no_quorum"}:
            for node in self.cluster.nodes:
                (node.disk / "ballast").unlink(missing_ok=True)
        if self.cut and kinds & {"link_cut", "node_down"}:
            self.mend_link()
        if "clock_wrong" in kinds:
            for node in self.cluster.nodes:
                node.shift_clock(0)
        if kinds & {"set_unavailable", "repair_failing"}:
            self.repair(reporter)
        for node in list(self.lost):
            result = self.tool("cluster", "remove", self.ids[node])
            if result.returncode == 0 or "does not exist" in result.stderr:
                self.lost.remove(node)
                self.cluster.nodes.remove(node)
        for row in reporter.local("SELECT id FROM dbaspot.nodes WHERE draining AND live") or []:
            self.tool("cluster", "resume", row[0])
        if len(self.cluster.nodes) < SIZE:
            self.join()
        time.sleep(0.3)
        return not kinds and not self.cut and not self.lost and self.is_whole()

    def repair(self, reporter):
        """Only sets of one replica may be lost, since can-stop has vouched for the others. While such a set
        moves it has two voters, and loses its quorum with either."""
        present = ",".join(self.id_of(node) or "0" for node in self.running())
        if all(self.ids[node] for node in self.running()) and len(self.running()) + len(self.lost) == len(self.cluster.nodes):
            for row in reporter.local(f"SELECT id, replicas && '{{{present}}}' FROM dbaspot.sets "
                                      "WHERE state IN ('unavailable', 'repairing') AND leader IS NULL AND wanted_replicas = 1 "
                                      f"AND NOT (replicas && '{{{present}}}' AND replicas <@ '{{{present}}}')") or []:
                print(f"  repair of set {row[0]}", flush=True)
                if row[1] == "t":
                    self.tool("cluster", "repair", row[0], "--force", "--from", "replica")
                elif "no backup" in self.tool("cluster", "repair", row[0], "--force", "--from", "backup").stderr:
                    self.tool("cluster", "repair", row[0], "--force", "--from", "nothing")

    def is_whole(self):
        return all(node.get("/readyz")[0] == 200 and not node.problems() for node in self.cluster.nodes) and self.attempt(
            f"SELECT (SELECT count(*) FROM dbaspot.nodes) = {len(self.cluster.nodes)} AND NOT EXISTS "
            "(SELECT FROM dbaspot.shards WHERE state <> 'ready' UNION ALL "
            "SELECT FROM dbaspot.index_shards WHERE state <> 'ready')") == [["t"]]

    def heal(self):
        try:
            wait_for(self.follow_advice, "a healthy cluster", 2 * PATIENCE)
        except Failed:
            print(self.tool("cluster", "status").stdout, *self.attempt("TABLE dbaspot.shards") or [], sep="\n")
            raise

    def expect_restorable(self):
        tables = [row[0] for row in self.insist(USER_TABLES)]
        checksum = "SELECT concat_ws(' ', " + ", ".join(
            f"(SELECT md5(coalesce(string_agg(r::text, ',' ORDER BY r::text), '')) FROM {table} r)" for table in tables) + ")"
        wanted = self.insist(checksum)[0][0]
        wait_for(lambda: self.tool("backup", "--to", self.archive).returncode == 0, "a complete backup")
        copy = self.cluster.directory / "copy"
        for arguments in (("restore", "--from", self.archive, "--data", copy), ("check", copy),
                          ("shell", copy, "-Atc", checksum)):
            result = self.cluster.run(*arguments)
            expect(result.returncode == 0 and not result.stderr, f"{arguments}: {result.stdout}{result.stderr}")
        expect(result.stdout.strip() == wanted, f"the restored {tables} differ: {result.stdout} and {wanted}")
        shutil.rmtree(copy)
        self.cluster.run("backup", "prune", self.archive, "--keep", "1")

    def run_sequence(self, number, only):
        tables = [row[0] for row in self.insist(USER_TABLES)]
        for table in set(tables) - set([table for table in tables if table.startswith("side")][-3:]):
            self.insist(f"DROP TABLE IF EXISTS {table}")
        work = FewClients(self.cluster, self.random.randrange(1 << 30))
        work.start()
        work.await_writes()
        for name in only or self.random.choices(self.EVENTS, k=self.random.randrange(3, 6)):
            print(f"{time.strftime('%X')} {number}: {name}", flush=True)
            getattr(self, name)()
            self.expect_honest_readiness()
        self.heal()
        work.await_writes()
        print(f"{time.strftime('%X')} {number}: {work.finish()}", flush=True)
        self.expect_restorable()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30) if os.environ.get("SOAK") else 1)
    parser.add_argument("--sequences", type=int, default=2)
    parser.add_argument("--only", type=lambda text: text.split(","))
    enter_namespaces()
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", flush=True)
    cluster = Cluster(arguments.program, size=0, flags=FLAGS)
    operator = Operator(cluster, arguments.seed)
    cluster.flags += ("--archive", operator.archive)
    passed = 0
    try:
        with cluster:
            for _ in range(SIZE):
                operator.join()
                cluster.nodes[-1].ready()
            cluster.settle()
            for passed in range(arguments.sequences):
                operator.run_sequence(passed + 1, arguments.only)
    except Failed as failure:
        print(f"FAIL {failure}\n{passed} passed, 1 failed")
        return 1
    finally:
        for node in cluster.made:
            command("umount", node.disk)
        shutil.rmtree(cluster.directory, ignore_errors=True)
    print(f"{arguments.sequences} passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
