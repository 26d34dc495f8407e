#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The SQL suite through a follower's port, with a failover half-way. Afterwards the replicas, a
standby, and a backup from before the suite with the archived log, must have equal contents.

    tests/cluster/suite_test.py PROGRAM [PART PARTS]"""

import os
import pathlib
import subprocess
import sys

from nodes import TESTS, Cluster, Failed, expect, wait_for


def succeed(cluster, *arguments):
    result = cluster.run(*arguments)
    expect(result.returncode == 0, f"{arguments}: {result.stderr}")


def run_files(cluster, node, files, *options):
    """The runner leaves its databases, so that there is something to compare."""
    runner = pathlib.Path(cluster.program).parent / "tests" / "slt"
    result = subprocess.run([runner, "--url", node.url, "--keep", *options, *files],
                            capture_output=True, text=True, check=False)
    expect(result.returncode == 0, (result.stdout + result.stderr)[-6000:])
    expect(cluster.leader() is not node, "the follower has become the leader")


def run(cluster):
    archive = cluster.directory / "archive"
    for _ in range(3):
        cluster.add("--archive", archive)
    cluster.settle()
    leader, follower, other = cluster.roles()
    succeed(cluster, "backup", follower.url, "--to", archive)
    standby = cluster.new(member=False).launch("--standby-of", other.url).ready()
    part, parts = map(int, sys.argv[2:] or (1, 1))
    files = sorted(TESTS.glob("sql/*/*.slt"))[part - 1::parts]

    run_files(cluster, follower, files[::2])
    leader.kill()
    cluster.leader()
    leader.start().ready()
    cluster.settle()
    run_files(cluster, leader, files[1::2], "--extended")

    follower.rows("CREATE TABLE last ()")
    for node in (*cluster.nodes, standby):
        wait_for(lambda n=node: n.local("SELECT 1 FROM pg_class WHERE relname = 'last'"), "the last commit")
    standby.stop()
    cluster.stop()
    restored = cluster.new(member=False)
    succeed(cluster, "restore", "--from", archive, "--data", restored.data)
    cluster.expect_equal([*cluster.nodes, standby, restored])


def main():
    try:
        with Cluster(os.path.abspath(sys.argv[1]), size=0, flags=("--cluster-election-timeout", "5s")) as cluster:
            run(cluster)
    except Failed as failure:
        print(f"FAIL {failure}\n0 passed, 1 failed")
        return 1
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
