#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a cluster says about itself, and what it keeps from going wrong: blocked moves, wrong clocks
and growing tables.

    tests/shard/health_test.py PROGRAM [TEST...]"""

import json
import os
import re
import subprocess
import time

from sharded import TESTS, ShardedCluster, expect, expect_equal, expect_error, wait_for, wire

FLAGS = ("--cluster-election-timeout", "2s", "--archive-timeout", "100ms", "--autovacuum=off")
TABLE = ("CREATE TABLE {0} (k int PRIMARY KEY, v text) WITH (shard_key = 'k' {1});"
         "INSERT INTO {0} SELECT g, 'row-text' FROM generate_series(1, 100) g")


def metric(node, name):
    return float(re.search(rf"^dbaspot_{name} (\S+)$", node.get("/metrics")[1], re.MULTILINE)[1])


def await_problems(node, *kinds):
    wait_for(lambda: {row[0] for row in node.problems()} == set(kinds), f"the problems {kinds} at {node}")


def test_can_stop_waits_for_a_node_that_is_starting(program):
    with ShardedCluster(program, size=0) as cluster:
        node = cluster.new()
        started = time.monotonic()
        said = cluster.run("cluster", "can-stop", node.url, "--wait", "1").stderr
        expect("Connection refused" in said and time.monotonic() - started >= 1, f"it did not wait: {said}")
        with subprocess.Popen([program, "cluster", "can-stop", node.url, "9", "--wait", "60"], stderr=subprocess.PIPE, text=True) as asking:
            node.start()
            said = asking.stderr.read()
        expect("node 9 does not exist" in said, said)


def test_health_covers_every_set(program):
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--cluster-timeout", "5s", "--log-min-duration-statement", "0")) as cluster:
        first, second, third = (cluster.add(http=True) for _ in range(3))
        cluster.settle()
        first.rows("CREATE ROLE app LOGIN PASSWORD 'role-secret'; ALTER ROLE app SET app.token TO bare_secret;" + TABLE.format("t", ""))
        cluster.await_health()
        ids = {node: node.id() for node in cluster.nodes}

        def can_stop(node, *options):
            return cluster.run("cluster", "can-stop", first.url, ids[node], *options)

        expect_equal(can_stop(second, "--wait", "30").returncode, 0)
        third.stop()
        await_problems(first, "node_down", "set_degraded")
        wait_for(lambda: metric(second, "shard_sets_degraded") == 3, "the metric")
        expect("the shards in set 3" in can_stop(second).stderr and can_stop(third).returncode == 0, "can-stop")
        for batch in range(20):
            first.rows(f"INSERT INTO t VALUES ({1000 + batch})")
        wait_for(lambda: int(first.admin("status")[ids[third]]["lag"]) >= 20, "the lag in the sets")
        third.start()
        wait_for(lambda: third.get("/readyz")[0] == 200, "readiness")
        expect_equal(can_stop(second, "--wait", "30").returncode, 0)

        first.rows(TABLE.format("single", ", replicas = 1"))
        wait_for(lambda: "of 1 voters" in can_stop(third).stderr, "the risk to the only replica")
        third.kill()
        for node in (first, second):
            await_problems(node, "node_down", "set_degraded", "set_unavailable")
            expect_equal([node.get(path)[0] for path in ("/readyz", "/readyz?scope=node", "/healthz")], [503, 200, 200])
            expect_equal((metric(node, "shard_sets_unavailable"), metric(node, "ready")), (1, 0))
        with first.connect(user="app", password="role-secret") as client:
            expect_equal(client.value("SELECT count(*) FROM dbaspot.sets WHERE state = 'unavailable'"), "1")
            for text in ("TABLE dbaspot.events", "TABLE dbaspot.server_log", "TABLE dbaspot.set_contents",
                         "SELECT dbaspot_cluster_repair(1, 'nothing', '')"):
                expect_error(client, text, "42501")
        first.rows("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN")
        first.rows("CREATE DATABASE acme OWNER acme")
        said = cluster.run("cluster", "status", first.url.replace("postgres@", "acme@").replace("/postgres", "/acme"))
        expect("A tenant does not see" in said.stdout, str(said))
        wait_for(lambda: cluster.rows(f"SELECT 1 FROM dbaspot.events WHERE kind = 'problem' AND node = {ids[third]}"),
                 "the event")
        first.connect().run("INSERT INTO t VALUES (1, 'row-text'::int)")

        second.kill()
        wait_for(lambda: "no_quorum" in {row[0] for row in first.problems()}, "the loss of the quorum")
        wait_for(lambda: first.local("SELECT pg_is_in_recovery()") == [["t"]], "the end of its leadership, which cancels queries")
        for command in (("cluster", "status"), ("top",)):
            result = cluster.run(*command, first.url)
            expect(result.returncode == 0 and "no leader with a quorum; it lacks nodes 2, 3" in result.stdout and
                   "cluster recover" in result.stdout, f"{command}: {result.stdout}{result.stderr}")
        expect("has no quorum" in can_stop(second).stderr, "a node that may lead elsewhere can be stopped")
        text = cluster.run("debug", "bundle", first.url, "--to", "-").stdout
        bundle = json.loads(text)
        for secret in ("role-secret", "bare_secret", "row-text", str(cluster.directory / "secret")):
            expect(secret not in text, f"the bundle has {secret}")
        own = bundle["nodes"][0]
        expect(not [name for name, rows in own.items() if isinstance(rows, dict)], f"sections have failed: {own}")
        expect(any("is the leader" in line["message"] for line in own["log"]), "the bundle has no log")
        expect({"name": "log_min_duration_statement", "setting": "0"}.items() <=
               next(row for row in own["settings"] if row["name"] == "log_min_duration_statement").items(), "no settings")
        expect("error" in bundle["nodes"][1]["connection"], "a node that is down has answered")
        events = {(event["kind"], event["message"]) for event in bundle["events"]}
        expect({("ddl", "CREATE ROLE app LOGIN PASSWORD"), ("ddl", "CREATE TABLE single")} <= events and
               {"join", "election", "problem"} <= {kind for kind, _ in events}, str(events))


def test_an_idle_transaction_delays_only_its_own_table(program):
    with ShardedCluster(program, flags=FLAGS) as cluster:
        leader, follower, _ = cluster.roles()
        leader.rows(TABLE.format("held", ", shards = 4") + ";" + TABLE.format("free", ", shards = 4"))
        cluster.await_shards()
        with follower.connect() as idle:
            pid = idle.value("SELECT pg_backend_pid()")
            idle.rows("BEGIN; INSERT INTO held VALUES (0)")
            leader.rows("BEGIN; CREATE TABLE undone (); ROLLBACK")
            cluster.add()
            wait_for(lambda: cluster.value("SELECT bool_and(state = 'ready') AND count(DISTINCT set_id) = 4 "
                                           "FROM dbaspot.shards WHERE table_name = 'free'") == "t", "the other table's move")
            expect_equal(cluster.rows("SELECT DISTINCT table_name, blocked_by FROM dbaspot.shards WHERE state <> 'ready'"),
                         [["held", pid]])
            wait_for(lambda: re.search(f"move_blocked: .* process {pid} .*postgres.public.held", leader.text()), "the log")
            leader.rows("CREATE ROLE app LOGIN")
            expect_equal(leader.rows("SELECT kind, detail FROM dbaspot.problems WHERE kind LIKE 'move%'", user="app"),
                         [["move_blocked", None]])
            idle.rows("COMMIT")
        cluster.await_shards()
        cluster.await_health()
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.events WHERE kind = 'move'") == "2", "the events")
        expect_equal(cluster.rows("SELECT FROM dbaspot.events WHERE message LIKE '%undone%'"), [])


def test_a_wrong_clock_does_not_reach_the_timestamps(program):
    with ShardedCluster(program, size=0, flags=FLAGS) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        for _ in range(3):
            cluster.new().with_own_clock().start().ready()
        cluster.settle()
        leader, follower, _ = cluster.roles()
        leader.rows(TABLE.format("t", ""))
        expect_equal(cluster.run("backup", leader.url, "--to", archive).returncode, 0)
        wait_for(lambda: cluster.value("SELECT count(*) FROM dbaspot.events WHERE kind = 'backup'") == "1", "its event")
        leader.shift_clock(86400)
        await_problems(follower, "clock_wrong")
        leader.rows("INSERT INTO t VALUES (101)")
        cluster.restart(leader)  # so that it has never had the right time
        cluster.await_shards()
        follower.admin("transfer-leader", leader.id())
        leader.rows("INSERT INTO t VALUES (102)")
        time.sleep(2.5)  # after an election, timestamps are ahead by a second
        moment = follower.rows("SET dbaspot.consistency = eventual; SELECT clock_timestamp()")[0][0]
        time.sleep(0.6)  # more than clocks may differ
        leader.rows("DELETE FROM t")
        copy = cluster.new(member=False).data
        wait_for(lambda: cluster.run("restore", "--from", archive, "--data", copy, "--at", moment).returncode == 0, "it")
        expect_equal(cluster.run("shell", copy, "-Atc", "SELECT count(*) FROM t").stdout, "102\n")


def test_growth_breaks_no_standby_and_no_prepared_transaction(program):
    grow = "CREATE TABLE {0} (k int PRIMARY KEY, v text); INSERT INTO {0} SELECT g, md5(g::text) FROM generate_series(1, 30000) g"
    with ShardedCluster(program, size=1, flags=(*FLAGS, "--auto-shard-size", "1MB")) as cluster:
        node = cluster.leader()
        node.rows(f"BEGIN; {grow.format('source')}; CREATE MATERIALIZED VIEW v WITH (incremental = on) AS SELECT count(*) FROM source; COMMIT")
        wait_for(lambda: node.rows("TABLE dbaspot.shards"), "the table's shards")
        expect_equal(node.rows("DELETE FROM source WHERE k <= 10; TABLE v"), [["29990"]])
        node.rows("DROP TABLE source CASCADE")
        standby = cluster.new(member=False).launch("--standby-of", node.url).ready()
        node.rows(grow.format("t"))
        wait_for(lambda: node.rows("TABLE dbaspot.shards"), "the table's shards")
        node.rows("BEGIN; DELETE FROM t WHERE k = 1; PREPARE TRANSACTION 'x'")
        node.rows("COMMIT PREPARED 'x'")
        wait_for(lambda: standby.local("SELECT count(*) FROM t") == [["29999"]], "the standby")
        standby.stop()
        await_problems(node)


def test_the_troubleshooting_page_is_complete_and_its_commands_work(program):
    page = (TESTS.parent / "docs" / "troubleshooting.md").read_text()
    headings = " ".join(re.findall(r"^#+ (.*)", page, re.MULTILINE)).replace(",", "").split()
    for file, pattern in (("packaging/monitoring/alerts.yml", r"alert: (\w+)"),
                          ("src/shard/health/problems.def", r'PROBLEM\(\w+, "(\w+)"')):
        names = re.findall(pattern, (TESTS.parent / file).read_text())
        expect(names and set(names) <= set(headings), f"no entry for {set(names) - set(headings)}")
    with ShardedCluster(program, size=0, flags=(*FLAGS, "--cluster-timeout", "10s")) as cluster:
        archive = cluster.directory / "archive"
        cluster.flags += ("--archive", archive)
        first, _, _, lost = (cluster.add(http=True) for _ in range(4))
        cluster.settle()
        first.rows(TABLE.format("t", ", replicas = 1"))
        expect_equal(cluster.run("backup", first.url, "--to", archive).returncode, 0)
        variables = {"URL": first.url, "NODE": lost.id(), "BACKUPS": str(archive), "HTTP": first.http,
                     "DATA": str(first.data), "PATH": f"{os.path.dirname(program)}:{os.environ['PATH']}"}
        lost.kill()
        wait_for(lambda: "set_unavailable" in {row[0] for row in first.problems()}, "the loss")
        for block in re.findall(r"^```sh\n(.*?)^```", page, re.MULTILINE | re.DOTALL):
            result = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", block], env={**os.environ, **variables},
                                    cwd=cluster.directory, capture_output=True, text=True, check=False, timeout=120)
            expect(result.returncode == 0 and "FATAL" not in result.stderr and "ERROR" not in result.stderr, f"{result.stderr}{result.stdout}from {block}")
        cluster.nodes.remove(lost)
        cluster.await_health()
        expect_equal(cluster.value("SELECT count(*) FROM t"), "100")


if __name__ == "__main__":
    wire.main()
