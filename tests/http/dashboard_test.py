#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the dashboard's scenarios in Chromium, against single servers and clusters.

SCREENSHOTS=DIR keeps a picture of each state, and ONLY=REGEX selects scenarios."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile

import web
from identity import AUDIENCE, Provider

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


@contextlib.contextmanager
def load(nodes, rates, *flags, **environment):
    """Runs pgbench through each node, at so many transactions a second."""
    clients = [subprocess.Popen(["pgbench", "-n", "-T600", f"-R{rate}", *flags, node.url], stdout=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL, env={**os.environ, **environment})
               for node, rate in zip(nodes, rates, strict=True)]
    try:
        yield
    finally:
        for client in clients:
            client.kill()
            client.wait()


def test_tour(program):
    with web.Cluster(program, flags=("--region", "eu")) as cluster, \
            web.Server(program, "--object-store", str(cluster.directory / "store")) as single:
        nodes = cluster.roles()
        subprocess.run(["pgbench", "-iq", nodes[0].url], check=True, capture_output=True)
        backup = cluster.run("backup", nodes[0].url, "--to", cluster.directory / "backups")
        web.expect(backup.returncode == 0, backup.stderr)
        with load(nodes, (120, 70, 40), "-S", PGOPTIONS=web.nodes.EVENTUAL):
            run_scenarios(program, "dashboard.test.mjs", single,
                          nodes=[{**describe(node), "pid": node.process.pid, "id": node.id()} for node in nodes])


def test_editing(program):
    with web.Server(program) as server:
        run_scenarios(program, "dashboard_edit.test.mjs", server, tableOptions="")


def test_follower(program):
    with web.Cluster(program, flags=web.STEADY) as cluster:
        run_scenarios(program, "dashboard_edit.test.mjs", cluster.roles()[1], tableOptions="WITH (shard_key = 'id', shards = 3)")


def test_state(program):
    with web.Server(program) as server:
        run_scenarios(program, "dashboard_state.test.mjs", server)


def test_oidc(program):
    roles = "ann=clerk, opaque=clerk, brief=clerk, brief-renewable=clerk"
    with Provider() as provider, web.Server(program, *provider.flags(roles)) as plain, \
            web.Server(program, *provider.flags(roles), "--oidc-client-id", AUDIENCE) as server:
        run_scenarios(program, "dashboard_oidc.test.mjs", server, issuer=provider.url, withoutClient=describe(plain))


def test_pages(program):
    with web.Cluster(program, flags=web.STEADY) as cluster:
        nodes = cluster.roles()
        nodes[0].rows("""CREATE TABLE sale (id int PRIMARY KEY, customer int, total numeric) WITH (shard_key = 'id', shards = 6);
            INSERT INTO sale SELECT n, n % 5000, n % 90 FROM generate_series(1, 20000) n; ANALYZE sale""")
        script = cluster.directory / "load.sql"
        script.write_text("\\set n random(1, 5000)\nSELECT sum(total) FROM sale WHERE customer = :n;\n"
                          "UPDATE sale SET total = total + 1 WHERE id = :n;\n")
        with load(nodes, (4, 3, 2), "-f", script):
            run_scenarios(program, "dashboard_pages.test.mjs", nodes[1])


def test_s3(program):
    with tempfile.TemporaryDirectory() as home, cloud.running(home) as s3, web.Server(program) as server:
        os.environ.update(s3.static_keys(), ONLY="^(backups|branches) ")
        run_scenarios(program, "dashboard_state.test.mjs", server, storage="s3://bucket")


web.wire.main()
