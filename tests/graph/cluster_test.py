#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Graphs through every node of a cluster, over sharded tables, after a failover, and in a backup.

    tests/graph/cluster_test.py DBASPOT
"""

import os
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))

from graphs import same, statement  # noqa: E402
from nodes import STEADY, Cluster  # noqa: E402
from wire import Client, main, wait_for  # noqa: E402

REACHED = statement("MATCH ({n: 0})-[*]->(b) RETURN count(DISTINCT b)")


def extend(node, n):
    node.rows(statement(f"MERGE (a {{n: {n}}}) CREATE (a)-[:K]->({{n: {n + 1}}})"))


def test_cluster(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, other = cluster.roles()
        follower.rows("SELECT create_graph('g')")
        for n, writer in enumerate(cluster.nodes):
            extend(writer, n)
            for node in cluster.nodes:
                same(node.rows(REACHED), [[str(n + 1)]])
                wait_for(lambda node=node, n=n: node.local(REACHED) == [[str(n + 1)]], "a local read")

        with Client(follower) as c:
            c.rows("SELECT age_prepare_cypher('g', 'RETURN 1'); PREPARE again AS SELECT * FROM cypher(NULL, NULL) AS (v agtype)")
            for text, value in (("CREATE (a {m: 7}) RETURN a.m", "7"), ("MATCH (a {m: 7}) RETURN count(a)", "1"), ("RETURN 2", "2")):
                c.rows(f"SELECT age_prepare_cypher('g', '{text}')")
                same(c.rows("EXECUTE again"), [[value]])

        follower.rows("CREATE TABLE v (n int PRIMARY KEY, next int) WITH (shard_key = 'n', shards = 3)")
        follower.rows("INSERT INTO v SELECT n, n + 1 FROM generate_series(0, 49) n")
        follower.rows("""SELECT declare_graph('d'); SELECT add_vertex_table('d', 'V', 'v');
            SELECT add_edge_table('d', 'E', 'v', 'n', 'V', 'next', 'V')""")
        for last in (49, 29):
            other.rows(f"DELETE FROM v WHERE n > {last}")
            for node in cluster.nodes:
                same(node.rows(statement("MATCH p = ({n: 0})-[*]->() RETURN max(size(nodes(p)))", graph="d")), [[str(last + 1)]])
                same(node.rows(statement("MATCH (a)-->()-->(b) RETURN sum(b.n - a.n)", graph="d")), [[str(2 * (last - 1))]])
        follower.rows("DROP TABLE v CASCADE")

        leader.kill()
        cluster.leader([follower, other])
        follower.ready()
        extend(follower, 3)
        same(other.rows(REACHED), [["4"]])


def test_backup(program):
    with Cluster(program, size=1) as cluster:
        node, backups, restored = cluster.nodes[0], cluster.directory / "backups", cluster.directory / "restored"
        node.rows("SELECT create_graph('g')")
        extend(node, 0)
        for arguments in (("backup", node.url, "--to", backups), ("restore", "--from", backups, "--data", restored)):
            done = cluster.run(*arguments)
            same(done.returncode, 0, done.stderr)
        shell = subprocess.run([program, "shell", restored, "-Atc", REACHED], capture_output=True, text=True, check=False)
        same(shell.stdout, "1\n", shell.stderr)


if __name__ == "__main__":
    main()
