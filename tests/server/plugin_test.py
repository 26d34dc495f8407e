#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The example plugin, built outside the tree from the public headers alone.

    tests/server/plugin_test.py DBASPOT [TEST...]
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
ANSWERS = [
    ("SELECT rot13('Hello, wörld and all'), rot13(NULL)", [["Uryyb, jöeyq naq nyy", None]]),
    ("SELECT * FROM words(' a  bc')", [["a", "1"], ["bc", "4"]]),
    ("SELECT count(*), max(word) FROM t, words(repeat(s || ' ', 3000))", [["6000", "b"]]),
    ("SELECT harmonic_mean(n), harmonic_mean(n) FILTER (WHERE false) FROM t", [["1.6", None]]),
    ("SELECT harmonic_mean(n) OVER (ORDER BY n) FROM t", [["1"], ["1.6"], ["1.6"]]),
    ("TABLE v ORDER BY 1", [["n", "1"], ["o", "4"], [None, None]]),
]


def build(directory, old="", new=""):
    shutil.copytree(ROOT / "include", directory, dirs_exist_ok=True)
    Path(directory, "p.c").write_text((ROOT / "examples/plugin/wordplay.c").read_text().replace(old, new))
    subprocess.run(["cc", "-std=c11", "-Wall", "-Werror", "-shared", "-fPIC", "-I.", "p.c", "-o", "p.so"],
                   cwd=directory, check=True)
    return f"{directory}/p.so"


def test_functions_work_once_installed(program):
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, "--plugins", build(directory), directory=directory) as server, Client(server) as c:
            for sql, state in [("SELECT rot13('a')", "42883"), ("SELECT harmonic_mean(1)", "42883"),
                               ("CREATE ROLE r; SET ROLE r; CREATE EXTENSION wordplay", "42501")]:
                expect(error_of(c.run(sql)) == state, sql)
            c.rows("CREATE EXTENSION wordplay; CREATE TABLE t (s text, n int); CREATE UNIQUE INDEX ON t (rot13(s));"
                   "INSERT INTO t VALUES ('a', 1), ('b', 4), (NULL, NULL);"
                   "CREATE VIEW v AS SELECT rot13(s), harmonic_mean(n) FROM t GROUP BY s")
            for sql, rows in ANSWERS:
                expect(c.rows(sql) == rows, f"{sql}: {c.rows(sql)}")
            expect(error_of(c.run("SELECT harmonic_mean(0)")) == "39000", "the plugin's error")
            expect(error_of(c.run("DROP EXTENSION wordplay")) == "2BP01", "dependents")
        with Server(program, directory=directory) as server, Client(server) as c:
            expect(error_of(c.run("TABLE v")) == "42883", "the plugin is not loaded")
            expect(c.rows("SELECT count(*) FROM t WHERE s = 'a'") == [["1"]], "the data stays readable")
            c.rows("DROP EXTENSION wordplay CASCADE; INSERT INTO t VALUES ('a')")


def test_faulty_plugins_are_refused(program):
    for old, new, words in [("DBASPOT_PLUGIN_ABI", "2", "ABI version 2"), ('"rot13"', '"lower"', "taken"),
                            ("start integer", "start date", "unsupported type"),
                            ("_entry", "_other", "dbaspot_plugin_entry")]:
        with tempfile.TemporaryDirectory() as directory:
            result = subprocess.run([program, "server", "--data", f"{directory}/data", "--listen", "127.0.0.1:0",
                                     "--plugins", build(directory, old, new)],
                                    capture_output=True, text=True, timeout=60, check=False)
            expect(result.returncode > 0 and words in result.stderr, result.stderr)


main()
