#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs dashboard.test.mjs in Chromium against an empty server and a loaded cluster.

SCREENSHOTS=DIR keeps a picture of each state."""

import json
import os
import shutil
import subprocess

import web


def test_dashboard(program):
    with web.Cluster(program, flags=("--region", "eu")) as cluster, \
            web.Server(program, "--object-store", str(cluster.directory / "store")) as single:
        nodes = cluster.roles()
        subprocess.run(["pgbench", "-iq", nodes[0].url], check=True, capture_output=True)
        backup = cluster.run("backup", nodes[0].url, "--to", cluster.directory / "backups")
        web.expect(backup.returncode == 0, backup.stderr)
        loads = [subprocess.Popen(["pgbench", "-nS", "-T600", f"-R{rate}", node.url], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL, env={**os.environ, "PGOPTIONS": web.nodes.EVENTUAL})
                 for node, rate in zip(nodes, (120, 70, 40), strict=True)]
        facts = {"single": web.base_url(single), "password": web.PASSWORD, "browser": shutil.which("chromium"),
                 "nodes": [{"url": web.base_url(node), "pid": node.process.pid, "id": node.id()} for node in nodes]}
        try:
            subprocess.run(["node", web.ROOT / "tests/http/dashboard.test.mjs"], check=True, timeout=500,
                           env={**os.environ, "CLUSTER": json.dumps(facts)})
        finally:
            for load in loads:
                load.kill()
                load.wait()


web.wire.main()
