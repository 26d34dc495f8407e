#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Packs drivers/js, installs the archive outside the checkout, and runs driver.test.mjs with it."""

import json
import os
import shutil
import subprocess

import web
from web import ROOT


def test_packed_driver(program):
    with web.Cluster(program, flags=web.STEADY) as cluster:
        home, nodes = cluster.directory, cluster.roles()
        web.install_driver(home)
        web.expect((home / "node_modules/dbaspot/dist/index.d.ts").exists(), "the package has no types")
        facts = {"urls": list(map(web.base_url, nodes)), "leaderPid": nodes[0].process.pid, "password": web.PASSWORD}
        subprocess.run(["node", shutil.copy(ROOT / "tests/http/driver.test.mjs", home)], check=True, timeout=240,
                       env={**os.environ, "CLUSTER": json.dumps(facts)})


web.wire.main()
