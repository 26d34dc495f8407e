#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's blocks of kind `sql`, which show no output: none may fail.

    tests/docs/snippets_test.py DBASPOT

Each page gets a new server, with the objects that its text presupposes. check.py runs the blocks of kind `console`."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/server"))

from wire import Client, Server, error_of, expect, main

PRESUPPOSED = {
    "access-control.md": "CREATE TABLE chart (id int)",
    "sharding.md": "CREATE DATABASE shop",
    "streams.md": "CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE customers (id int PRIMARY KEY, name text)",
    "tenants.md": "CREATE ROLE acme; CREATE ROLE acme_app",
}


def runnable(block):
    """None for DuckDB's SQL, and for a block that needs a model, which tests/inference/minilm_test.py runs."""
    if block.startswith("-- DuckDB") or "embed('" in block:
        return None
    return re.sub(r"(CREATE SUBSCRIPTION [^;]*);", r"\1 WITH (connect = false);", block)  # its publisher is imaginary


def test_snippets(program):
    failures = []
    for page in sorted(ROOT.glob("docs/*.md")):
        blocks = list(filter(None, map(runnable, re.findall(r"^```sql\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL))))
        if not blocks:
            continue
        with Server(program) as server, Client(server) as client:
            client.rows(PRESUPPOSED.get(page.name, "SELECT"))
            failures += [f"{page.name}: {error} in\n{block}" for block in blocks if (error := error_of(client.run(block)))]
    expect(not failures, "\n".join(failures))


main()
