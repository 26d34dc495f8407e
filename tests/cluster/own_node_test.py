#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Functions and views are evaluated on the node that their rows declare, whatever a query's text is.

    tests/cluster/own_node_test.py PROGRAM [TEST...]"""

import os
import subprocess

from nodes import CLIENT_PORT, EVENTUAL, STEADY, Cluster, expect, wait_for, wire

WHERE = "SELECT dbaspot_cluster_node() FROM dbaspot.jobs LIMIT 1"
LONG = f"{WHERE} /*{' ' * 8000}*/"


def same(got, wanted):
    expect(got == wanted, f"got {got!r}, wanted {wanted!r}")


def outcome(answer):
    """The last value, and the warnings."""
    same(wire.error_of(answer), None)
    return ([m.columns()[0].decode() for m in answer if m.kind == "D"][-1],
            [m.fields()["M"] for m in answer if m.kind == "N"])


def extended(client, text):
    client.send(wire.parse(text), wire.bind(), wire.execute(), wire.SYNC)
    return client.until_ready()


def test_a_follower_answers_for_itself(program):
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows(f"CREATE TABLE t AS SELECT 1 AS a; CREATE VIEW here AS {WHERE}")
        leader.rows("CREATE FUNCTION inside() RETURNS bigint LANGUAGE plpgsql AS "
                    "$$ BEGIN RETURN (TABLE here); END $$")
        leader.rows("CREATE SEQUENCE s; CREATE FUNCTION writes() RETURNS bool LANGUAGE plpgsql AS "
                    "$$ BEGIN INSERT INTO t VALUES (2); DELETE FROM t WHERE a = 2; RETURN true; END $$")
        warning = [f"jobs is evaluated on node {leader.id()}, not on the node that this session is connected to"]
        for text in (WHERE, LONG, "TABLE here", "WITH t AS (TABLE here) TABLE t", "SELECT (TABLE here)",
                     "SELECT h.* FROM pg_database JOIN here h ON true"):
            with follower.connect() as client:
                for answer in client.run(text), extended(client, text):
                    same((text, outcome(answer)), (text, (follower.id(), [])))
        for before, text in (("", "SELECT h.* FROM t, here h"), ("", "SELECT h.* FROM here h, t"),
                             ("", "SELECT h.* FROM here h WHERE (SELECT count(*) FROM dbaspot.shards) >= 0"),
                             ("", "SELECT * FROM here WHERE nextval('s') > 0"), ("", "SELECT * FROM here WHERE writes()"),
                             ("", "SELECT inside()"), ("BEGIN", WHERE), ("CREATE TEMP TABLE own ()", WHERE)):
            for node, warnings in (follower, warning), (leader, []):
                with node.connect() as client:
                    client.run(before)
                    same((text, outcome(client.run(text))), (text, (leader.id(), warnings)))
        with follower.connect() as client:
            answer = client.run("BEGIN; SELECT dbaspot_drop_standby_slot('none')")
            same([m.fields()["M"].split(",")[0] for m in answer if m.kind == "N"],
                 [f"dbaspot_drop_standby_slot is evaluated on node {leader.id()}"])
            answer = client.run("ROLLBACK; BEGIN; SELECT dbaspot_rotate_data_key()")
            same([m.fields()["M"].split(",")[0] for m in answer if m.kind == "E"],
                 [f"dbaspot_rotate_data_key would change node {leader.id()}"])
        with leader.connect() as writer, follower.connect() as reader:
            for number in range(50):
                writer.rows(f"CREATE OR REPLACE VIEW changing AS SELECT {number} AS n FROM here")
                same(reader.value("TABLE changing"), str(number))
                reader.rows(f"CREATE VIEW new_{number} AS TABLE here")
                same(outcome(reader.run(f"TABLE new_{number}")), (reader.value(WHERE), []))


def test_a_follower_shows_the_sessions_own_changes_in_the_catalog(program):
    """The follower may lack the table when it begins to route the query, and have only its first version a moment later."""
    slow_to_bind = f"attnum NOT IN ({', '.join(map(str, range(2, 300)))})"
    with Cluster(program, flags=STEADY) as cluster, cluster.roles()[1].connect() as client:
        for number in range(150):
            client.rows(f"CREATE TABLE t{number} (before int)")
            client.rows(f"ALTER TABLE t{number} RENAME before TO after")
            same(client.value(f"SELECT attname FROM pg_attribute WHERE attnum > 0 AND {slow_to_bind} "
                              f"AND attrelid = 't{number}'::regclass"), "after")


def test_system_user_is_the_same_on_every_node(program):
    with Cluster(program, flags=STEADY) as cluster:
        nodes = cluster.roles()
        nodes[0].rows("CREATE ROLE ann LOGIN PASSWORD 'secret'")
        for table, options in ("plain", ""), ("spread", "WITH (shard_key = 'k')"):
            nodes[0].rows(f"""CREATE TABLE {table} (k int PRIMARY KEY, who text DEFAULT system_user) {options};
                              ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; GRANT ALL ON {table} TO ann;
                              CREATE POLICY own ON {table} USING (who = system_user)""")
        with nodes[1].connect() as trusted:
            nodes[0].rows("ALTER ROLE postgres PASSWORD 'root'")
            for table in "plain", "spread":
                for done, node in enumerate(nodes, 1):
                    with node.connect(user="ann", password="secret") as client:
                        same(client.value("SELECT system_user"), "scram-sha-256:ann")
                        for k in range(4):
                            client.rows(f"INSERT INTO {table} VALUES ({10 * done + k})")
                        same(client.rows(f"SELECT who, count(*) FROM {table} WHERE who = system_user GROUP BY 1"),
                             [["scram-sha-256:ann", str(4 * done)]])
                same(trusted.rows(f"SELECT DISTINCT system_user IS NULL FROM {table}"), [["t"]])
        successor = nodes[1].rows("SELECT dbaspot_cluster_node() FROM dbaspot.jobs LIMIT 1", password="root")[0][0]
        with nodes[0].connect(user="ann", password="secret") as silent, nodes[2].connect(password="root") as admin:
            admin.rows(f"SELECT dbaspot_cluster_transfer_leader({successor})")
            wait_for(lambda: nodes[1].rows("SELECT pg_is_in_recovery()", password="root", options=EVENTUAL) == [["f"]], "the transfer")
            same(silent.rows("SELECT system_user, dbaspot_cluster_node() FROM plain LIMIT 1"), [["scram-sha-256:ann", successor]])


def refusal(node, **parameters):
    try:
        node.connect(options=EVENTUAL, **parameters).close()
    except wire.Refused as reason:
        return reason.fields["C"]
    return None


def test_followers_have_the_rules_and_give_whole_dumps(program):
    with Cluster(program, size=1, flags=STEADY) as cluster:
        leader = cluster.leader()
        leader.rows("CREATE ROLE former LOGIN; CREATE UNLOGGED TABLE cart AS SELECT 'three teas' AS v;"
                    "SELECT dbaspot.set_authentication_rules(E'host all former all reject\\nhost all all all trust')")
        follower = cluster.add()
        same(refusal(follower, user="former"), "28000")
        dump = subprocess.run(["pg_dump", "-h", follower.host, "-p", str(CLIENT_PORT), "-U", "postgres"], env={**os.environ, "PGAPPNAME": "nightly"}, capture_output=True, text=True, check=True)
        expect("three teas" in dump.stdout, "the dump lacks the rows of an unlogged table")


def test_stale_roles_admit_only_superusers(program):
    with Cluster(program, size=2, flags=(*STEADY, "--cluster-stale-logins=1h")) as cluster:
        leader, follower = cluster.roles()
        leader.rows("CREATE ROLE ann LOGIN")
        same(refusal(follower, user="ann"), None)
        leader.kill()
        same(refusal(follower, user="ann"), None)
        follower.kill()
        follower.start()
        wait_for(lambda: follower.local("SELECT 1"), "the restart")
        same((refusal(follower), refusal(follower, user="ann")), (None, "57P03"))


if __name__ == "__main__":
    wire.main()
