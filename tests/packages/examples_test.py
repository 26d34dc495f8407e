# SPDX-License-Identifier: Apache-2.0
"""Runs examples/notes in Chromium, outside the checkout, with the packed driver and a provider on loopback."""

import functools
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading

import web
from identity import Provider
from web import ROOT


def test_notes(program):
    with tempfile.TemporaryDirectory() as name, Provider() as provider, http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=name)) as site:
        home, origin = pathlib.Path(name), f"http://127.0.0.1:{site.server_port}"
        shutil.copytree(ROOT / "examples/notes", home, dirs_exist_ok=True)
        web.install_driver(home)
        threading.Thread(target=site.serve_forever, daemon=True).start()
        with web.Server(program, *provider.flags("*=member"), "--http-allowed-origins", origin) as server:
            server.rows((home / "setup.sql").read_text())
            (home / "config.json").write_text(
                json.dumps({"database": web.base_url(server), "issuer": provider.url, "clientId": "notes"}))
            subprocess.run(["node", ROOT / "tests/http/notes.test.mjs"], check=True, timeout=200,
                           env={**os.environ, "SITE": origin, "CHROMIUM": shutil.which("chromium")})
        site.shutdown()


web.wire.main()
