# SPDX-License-Identifier: Apache-2.0
"""What the sharding tests share: clusters with small engines, failpoints, and waiting for shards."""

import concurrent.futures
import contextlib
import json
import pathlib
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))
sys.dont_write_bytecode = True

from nodes import SHARD_ALL, SHARDING, STEADY, TESTS, UNREACHABLE, Cluster, Failed, expect, wait_for, wire

__all__ = ["TESTS", "Failed", "expect", "wait_for", "wire"]

SMALL = ("--log-segment-size", "2MB", "--delta-generation-size", "4MB", "--cluster-timeout", "30s")
MOVE_STEPS = ("move-recorded", "move-copied", "move-locked", "move-drained", "move-switched")  # failpoints
BACKGROUND = concurrent.futures.ThreadPoolExecutor(8)


class ShardedCluster(Cluster):
    def __init__(self, program, size=3, flags=()):
        super().__init__(program, size, (*SMALL, *flags))

    def new(self, *flags, **options):
        node = super().new(*flags, **options)
        node.flags += ("--failpoint-directory", node.disk)
        return node

    def rows(self, text):
        """Repeated until it succeeds, so it must be idempotent."""
        answers = []

        def ask():
            with contextlib.suppress(*UNREACHABLE):
                answers.append(self.leader().rows(text))
            return answers
        wait_for(ask, text)
        return answers[0]

    def value(self, text):
        return self.rows(text)[0][0]

    def await_shards(self, condition="true"):
        """Until all shards are in place, and the aggregate `condition` on those of the tables holds."""
        text = (f"SELECT bool_and(state = 'ready') AND {condition} AND NOT EXISTS "
                "(SELECT FROM dbaspot.index_shards WHERE state <> 'ready') FROM dbaspot.shards")
        try:
            wait_for(lambda: self.value(text) == "t", f"shards with {condition}", 120)
        except Failed:
            print(*self.rows("TABLE dbaspot.shards"), sep="\n")
            raise

    @contextlib.contextmanager
    def without_logs(self):
        """Commits behave as they do before there are commit logs."""
        for node in self.nodes:
            (node.disk / "without-logs").touch()
        yield
        for node in self.nodes:
            (node.disk / "without-logs").unlink()

    def leader_of(self, sets):
        """The node that leads the first of the `sets`, a FROM clause. While its leadership moves there is none."""
        found = []

        def look():
            leaders = self.rows(f"SELECT leader FROM {sets}")[:1]
            found.extend(node for node in self.nodes if node.is_running() and [[node.id()]] == leaders)
            return found
        wait_for(look, f"a leader in {sets}")
        return found[0]

    def row_calls(self):
        """The round trips for rows so far. All nodes must serve HTTP."""
        return sum(node.metric("shard_row_calls_total") for node in self.nodes)

    def restart(self, node):
        node.kill()
        node.start().ready()

    def gather_newest_replicas(self, survivor, among=None):
        """As docs/sharding.md asks. A commit waits for two of three replicas, and the survivor's can be the third."""
        ends = {}
        for node in among or self.nodes:
            for replica in json.loads(self.run("cluster", "recover", "--data", node.data, "--json").stdout)["sets"]:
                ends.setdefault(str(replica["set"]), []).append((replica["term"], replica["index"], node is survivor, node.data))
        for name, replicas in ends.items():
            newest = max(replicas)[-1]
            if newest != survivor.data:
                shutil.rmtree(survivor.data / "sets" / name, ignore_errors=True)
                shutil.copytree(newest / "sets" / name, survivor.data / "sets" / name)

    @contextlib.contextmanager
    def stopped_at(self, where, failpoint, action):
        """Runs `action` in the background, and enters with its future once the node, or one of a list, waits at the failpoint."""
        line = f"waiting at failpoint {failpoint}"
        nodes = where if isinstance(where, list) else [where]
        seen = sum(node.text().count(line) for node in nodes)
        for node in nodes:
            (node.disk / failpoint).touch()
        try:
            future = BACKGROUND.submit(action)
            wait_for(lambda: sum(node.text().count(line) for node in nodes) > seen, line)
            yield future
        finally:
            for node in nodes:
                (node.disk / failpoint).unlink()


class ShardedServer:
    """Three nodes that shard every new table, in place of a wire.Server."""

    poll_seconds = 0.01

    def __init__(self, program, *flags, on_follower="follower" in SHARDING):
        self.cluster = ShardedCluster(program, flags=(*STEADY, *SHARD_ALL, *flags)).__enter__()
        node = self.cluster.roles()[1] if on_follower else self.cluster.leader()
        for each in self.cluster.nodes if on_follower else ():
            (each.disk / "eager-leases").touch()  # otherwise the leader runs what comes just after DDL
        self.address, self.url, self.process, self.text = node.address, node.url, node.process, node.text

    def clean(self):
        self.cluster.close(failed=False)

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        self.cluster.__exit__(*failure)


class MeteredServer:
    """Three nodes that serve metrics, in place of a wire.Server. Its clients reach the leader."""

    def __init__(self, program):
        self.cluster = ShardedCluster(program, 0, STEADY).__enter__()
        for _ in range(3):
            self.cluster.add(http=True)
        self.cluster.settle()
        node = self.cluster.leader()
        self.address, self.url, self.process, self.text = node.address, node.url, node.process, node.text

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        self.cluster.__exit__(*failure)


def exchanges(client, text):
    def walk(node):
        return [node] * ("Bytes Sent" in node) + [found for child in node.get("Plans", ()) for found in walk(child)]
    return walk(json.loads(client.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {text}"))[0]["Plan"])


def expect_equal(actual, wanted):
    expect(actual == wanted, f"{actual}, not {wanted}")


def expect_error(client, text, sqlstate):
    answer = client.run(text)
    expect(wire.error_of(answer) == sqlstate, f"{text}: {answer}, not {sqlstate}")


def keys_by_leader(client, table, count=40):
    """Inserts the keys 1 to `count` into an empty table, and finds out where each goes."""
    text = f"SELECT leader, sum(rows) FROM dbaspot.shards WHERE table_name = '{table}' GROUP BY 1"
    found, before = {}, client.rows(text)
    for key in range(1, count + 1):
        client.rows(f"INSERT INTO {table} VALUES ({key})")
        after = client.rows(text)
        found.setdefault(next(row[0] for row in after if row not in before), []).append(key)
        before = after
    return found


def begin_locally(node, client, table):
    """Begins a transaction that the client's own node coordinates."""
    own = node.id()

    def attempt():
        if client.rows(f"BEGIN; SELECT dbaspot_cluster_node(), count(*) FROM {table}")[0][0] == own:
            return True
        return client.rows("ROLLBACK")
    wait_for(attempt, "a delegation")
