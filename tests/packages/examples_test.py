# SPDX-License-Identifier: Apache-2.0
"""Three applications from the archive's copy of the examples, with the installed packages and the manual's commands."""

import functools
import http.server
import json
import os
import re
import shlex
import shutil
import sys
import threading

from installed import ROOT, equal, folder, output, package, printed_by_example, unpack, web, wheel

# isort: split
from identity import Provider


def install(home, *requirements):
    """Returns the program and the installed manual. The requirements go into a new virtual environment."""
    prefix = unpack(home / "dbaspot")
    if requirements:
        output(sys.executable, "-m", "venv", "--without-pip", home / "venv")
        output(sys.executable, "-m", "pip", "--python", home / "venv/bin/python", "install", "--no-compile", *requirements)
    return str(prefix / "bin/dbaspot"), prefix / "share/doc/dbaspot"


def commands(page, first):
    """The words of each command in the first block of a page that begins with `first`."""
    block = re.search(rf"^ *{first}.*?(?=\n\n|\n```)", page.read_text(), re.MULTILINE | re.DOTALL)[0]
    return [shlex.split(line.removesuffix("&")) for line in block.replace("\\\n", "").splitlines()]


def with_values(words, values):
    return [str(values.get(word, word)) for word in words]


def test_notebook(_):
    with folder() as home:
        _, manual = install(home, wheel(), "pandas")
        notebook = manual / "examples/notebook.py"
        equal(output(home / "venv/bin/python", notebook, cwd=home).split(), printed_by_example(notebook))
        code, shown = re.search(r"```python\n(.*?)```\s*```text\n(.*?)```", (manual / "docs/python.md").read_text(), re.DOTALL).groups()
        with folder() as empty:
            equal(output(home / "venv/bin/python", "-c", code, cwd=empty).split(), shown.split())


def test_retrieval(_):
    with folder() as home:
        program, manual = install(home, "onnxruntime")
        start, add = commands(manual / "docs/vectors.md", "dbaspot server")
        (runtime,) = home.glob("venv/lib/*/site-packages/onnxruntime/capi/libonnxruntime.so.*")
        with web.wire.Server(program, *with_values(start[4:], {"/path/to/libonnxruntime.so": runtime})) as server:
            url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
            output(program, *add[1:], cwd=home, env={**os.environ, "DBASPOT_URL": url})
            rows = output(program, "shell", url, "-qAt", "-v", "ON_ERROR_STOP=1", "-f", manual / "examples/search.sql", cwd=home)
        # The first question shares no word with its answer, which is first in one list; the second is first in both.
        equal(rows.splitlines(), [f"5|You can get your money back for thirty days.|{1 / 61:.4f}",
                                  f"3|Error E4012 means that the card was declined.|{2 / 61:.4f}"])


def test_notes(_):
    """In Chromium, with an identity provider on loopback. Only addresses differ from the example's README."""
    with folder() as home, Provider() as provider, http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=home / "notes")) as site:
        program, manual = install(home)
        notes = shutil.copytree(manual / "examples/notes", home / "notes")
        start, load, driver, _ = commands(notes / "README.md", "dbaspot server")
        origin = f"http://127.0.0.1:{site.server_port}"
        values = {"127.0.0.1:8080": "127.0.0.1:0", "http://localhost:3000": origin, "https://id.example/realms/shop": provider.url,
                  "PATH/dbaspot-VERSION.tgz": package("*.tgz")}
        threading.Thread(target=site.serve_forever, daemon=True).start()
        with web.wire.Server(program, *with_values(start[4:], values)) as server:
            output(program, *(word.replace(":5432/", f":{server.port}/") for word in load[1:]), cwd=notes)
            output(*with_values(driver, values), "--no-audit", "--no-update-notifier", cwd=notes)
            config = json.loads((notes / "config.json").read_text())
            config |= {"database": re.search(r"serving (http://127.0.0.1:\d+)", server.text())[1], "issuer": provider.url}
            (notes / "config.json").write_text(json.dumps(config))
            output("node", ROOT / "tests/packages/notes.test.mjs", env={**os.environ, "SITE": origin, "CHROMIUM": shutil.which("chromium")})
        site.shutdown()


web.wire.main()
