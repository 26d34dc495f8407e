#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the dashboard's scenarios in Chromium, against single servers and clusters.

SCREENSHOTS=DIR keeps a picture of each state, and ONLY=REGEX selects scenarios."""

import json
import os
import shutil
import subprocess
import sys
import tempfile

import web

sys.path.append(str(web.ROOT / "tests/backup"))
import cloud


def describe(server):
    return {"url": web.base_url(server), "sql": server.url}


def run_scenarios(program, name, server, **facts):
    with tempfile.TemporaryDirectory() as directory:
        facts.update(program=program, server=describe(server), directory=directory, password=web.PASSWORD,
                     browser=shutil.which("chromium"))
        subprocess.run(["node", web.ROOT / "tests/http" / name], check=True, timeout=500,
                       env={**os.environ, "CLUSTER": json.dumps(facts)})


def test_tour(program):
    with web.Cluster(program, flags=("--region", "eu")) as cluster, \
            web.Server(program, "--object-store", str(cluster.directory / "store")) as single:
        nodes = cluster.roles()
        subprocess.run(["pgbench", "-iq", nodes[0].url], check=True, capture_output=True)
        backup = cluster.run("backup", nodes[0].url, "--to", cluster.directory / "backups")
        web.expect(backup.returncode == 0, backup.stderr)
        loads = [subprocess.Popen(["pgbench", "-nS", "-T600", f"-R{rate}", node.url], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL, env={**os.environ, "PGOPTIONS": web.nodes.EVENTUAL})
                 for node, rate in zip(nodes, (120, 70, 40), strict=True)]
        try:
            run_scenarios(program, "dashboard.test.mjs", single,
                          nodes=[{**describe(node), "pid": node.process.pid, "id": node.id()} for node in nodes])
        finally:
            for load in loads:
                load.kill()
                load.wait()


def test_editing(program):
    with web.Server(program) as server:
        run_scenarios(program, "dashboard_edit.test.mjs", server, tableOptions="")


def test_follower(program):
    with web.Cluster(program, flags=web.STEADY) as cluster:
        run_scenarios(program, "dashboard_edit.test.mjs", cluster.roles()[1], tableOptions="WITH (shard_key = 'id', shards = 3)")


def test_state(program):
    with web.Server(program) as server:
        run_scenarios(program, "dashboard_state.test.mjs", server)


def test_s3(program):
    with tempfile.TemporaryDirectory() as home, cloud.running(home) as s3, web.Server(program) as server:
        os.environ.update(s3.static_keys(), ONLY="^(backups|branches) ")
        run_scenarios(program, "dashboard_state.test.mjs", server, storage="s3://bucket")


web.wire.main()
