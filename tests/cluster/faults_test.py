#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three voters and a read-only replica under faults, checked by workloads.py.

    tests/cluster/faults_test.py PROGRAM [--seed N] [--faults N] [--only FAULT,...] [--sharded]

It runs in user, network and mount namespaces of its own: partitions are packet filter rules on a
private loopback, and each disk is a small tmpfs. The first round strikes the leader with every
fault; SOAK=1 goes on to 50 faults, at any node. The seed fixes the faults, not their timing.
--sharded shards every table, and starts moving the shards of one before each fault."""

import argparse
import os
import random
import shutil
import signal
import sys
import time

from nodes import SHARD_ALL, Cluster, Failed, command, enter_namespaces, expect, wait_for
from workloads import Workloads

FLAGS = ("--cluster-election-timeout", "600ms", "--cluster-log-retention", "256kB", "--autovacuum=off",
         "--log-segment-size", "1MB", "--delta-generation-size", "1MB", "--row-group-rows", "500")
SHARDED = (*SHARD_ALL, "--cluster-election-timeout", "1500ms")


class Nemesis:
    """Each fault is a generator: it strikes, yields while it lasts, and heals."""

    def __init__(self, cluster, seed):
        self.cluster = cluster
        self.random = random.Random(seed)

    @staticmethod
    def dropping(pairs, percent=100):
        rules = "".join(f"ip saddr {source.host} ip daddr {target.host} numgen random mod 100 < {percent} drop;"
                        if percent < 100 else f"ip saddr {source.host} ip daddr {target.host} drop;"
                        for source, target in pairs)
        command("nft", f"table ip faults {{ chain input {{ type filter hook input priority 0; {rules} }}; }}")
        yield
        command("nft", "delete table ip faults")

    def outgoing(self, node):
        return [(node, other) for other in self.cluster.nodes if other is not node]

    def incoming(self, node):
        return [pair[::-1] for pair in self.outgoing(node)]

    def kill(self, node):
        node.kill()
        yield
        node.start()

    def kill_all(self, _):
        for node in self.cluster.nodes:
            node.process.kill()
        for node in self.cluster.nodes:
            node.process.wait()
            node.start()
        yield

    def pause(self, node):
        node.process.send_signal(signal.SIGSTOP)
        yield
        node.process.send_signal(signal.SIGCONT)

    def partition(self, node):
        return self.dropping(self.outgoing(node) + self.incoming(node))

    def isolated_pause(self, node):
        """A leader wakes up with no way to learn that it has been replaced."""
        for _ in self.partition(node):
            yield from self.pause(node)
            time.sleep(0.3)

    def one_way(self, node):
        return self.dropping(self.random.choice((self.outgoing, self.incoming))(node))

    def one_link(self, node):
        return self.dropping([self.random.choice(self.outgoing(node))])

    def packet_loss(self, node):
        return self.dropping(self.outgoing(node) + self.incoming(node), self.random.choice((5, 20)))

    def clock_jump(self, node):
        seconds = self.random.choice((-86400, -600, 600, 86400))
        node.shift_clock(seconds)
        wait_for(lambda: any(abs(float(row[0]) - time.time() - seconds) < abs(seconds) / 2
                             for row in node.local("SELECT extract(epoch FROM now())") or []), "the jump")
        yield
        node.shift_clock(0)

    def full_disk(self, node):
        """Until the node, which writes into files that it has prepared, needs a new one and stops."""
        other = self.outgoing(node)[0][1]

        def has_stopped():
            node.fill_disk()
            other.local("CREATE TEMP TABLE filler AS SELECT repeat('x', 500000)")
            return not node.is_running()

        wait_for(has_stopped, "the end of a node whose disk is full")
        expect(node.process.returncode == 1 and "No space left" in node.text()[-2000:], "no clear end")
        yield
        (node.disk / "ballast").unlink()
        node.start()

    def wiped_disk(self, node):
        node.kill()
        shutil.rmtree(node.data)
        yield
        node.start()

    def restart(self, node):
        node.stop()
        yield
        node.start()

    def transfer(self, node):
        node.local("SELECT dbaspot_cluster_transfer_leader(0)")
        yield


FAULTS = ("partition", "pause", "kill", "clock_jump", "one_way", "packet_loss", "full_disk", "wiped_disk",
          "isolated_pause", "one_link", "transfer", "restart", "kill_all")


def start_nodes(cluster):
    for flags in ((), (), (), ("--replica", "read-only")):
        node = cluster.new(*flags).with_own_clock()
        command("mount", "-t", "tmpfs", "-o", "size=400m", "disk", node.disk)
        node.start().ready()
    cluster.settle()


def run(cluster, arguments):
    faults = arguments.only.split(",") if arguments.only else FAULTS
    start_nodes(cluster)
    nemesis = Nemesis(cluster, arguments.seed)
    work = Workloads(cluster, arguments.seed)
    work.start()
    deadline = time.monotonic() + arguments.seconds
    for number in range(arguments.faults):
        if time.monotonic() > deadline:
            break
        first = number < len(faults)
        name = faults[number] if first else nemesis.random.choice(faults)
        place = 0 if first else nemesis.random.choice((0, 0, 0, 1, 2, 3))
        work.await_writes()
        victim = cluster.roles()[place]
        if arguments.sharded:
            victim.local(f"ALTER TABLE bank SET (shards = {2 + number % 3})")
        print(f"{time.strftime('%X')} {number + 1}: {name}, {victim}", flush=True)
        for _ in getattr(nemesis, name)(victim):
            if first or nemesis.random.random() < 0.6:
                work.await_writes(20)  # the others must go on
            else:
                time.sleep(nemesis.random.random())  # healed in the middle of an election
        for node in cluster.nodes:
            node.ready()
        cluster.settle(lag=500)
        if arguments.sharded:  # or the next fault could take a set's second replica
            ids = f"'{{{','.join(node.id() for node in cluster.nodes[:3])}}}'"
            text = (f"SELECT bool_and(state <> 'reconfiguring' AND replicas @> {ids}) AND NOT EXISTS "
                    f"(SELECT FROM dbaspot.sets WHERE is_commit_log AND NOT healthy_replicas @> {ids}) FROM dbaspot.shards")
            wait_for(lambda t=text: cluster.leader().local(t) == [["t"]], "the repair of the sets")
    print(work.finish())
    if arguments.sharded:
        wait_for(lambda: cluster.leader().local("SELECT bool_and(state = 'ready') FROM dbaspot.shards") == [["t"]],
                 "the end of the moves")
    cluster.leader().rows("CREATE TABLE last () WITH (reference)")
    for node in cluster.nodes:
        wait_for(lambda n=node: n.local("SELECT 1 FROM pg_class WHERE relname = 'last'"), "the last commit")
    if arguments.sharded:  # a node's eventual reads are as old as its slowest replica
        cluster.leader().rows("UPDATE bank SET balance = -1")
        for node in cluster.nodes:
            wait_for(lambda n=node: n.local("SELECT max(balance) FROM bank") == [["-1"]], "the last commit in the sets")
    cluster.stop()
    cluster.expect_equal(cluster.nodes)


def main():
    soak = bool(os.environ.get("SOAK"))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30) if soak else 1)
    parser.add_argument("--faults", type=int, default=50 if soak else len(FAULTS))
    parser.add_argument("--seconds", type=float, default=float("inf"), help="start no fault after this time")
    parser.add_argument("--only")
    parser.add_argument("--sharded", action="store_true")
    enter_namespaces()
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", flush=True)
    cluster = Cluster(arguments.program, size=0, flags=FLAGS + (SHARDED if arguments.sharded else ()))
    try:
        with cluster:
            run(cluster, arguments)
    except Failed as failure:
        print(f"FAIL {failure}\n0 passed, 1 failed")
        return 1
    finally:
        for node in cluster.made:
            command("umount", node.disk)
        shutil.rmtree(cluster.directory, ignore_errors=True)
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
