# SPDX-License-Identifier: Apache-2.0
"""Counts the work of a statement from EXPLAIN ANALYZE, and gives the tests their Python."""

import os
import sys
from collections.abc import Iterator
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "bench"))
sys.dont_write_bytecode = True

# Starting a scan or looking up a key costs about as much as so many rows that pass a node.
WORK_OF_START = 50


def need_psycopg() -> None:
    """Runs the program again in the project's environment, or skips the test."""
    try:
        import psycopg  # noqa: F401
    except ImportError as missing:
        python = os.path.join(ROOT, "build", "venv", "bin", "python")
        if sys.prefix == sys.base_prefix and os.path.exists(python):
            os.execv(python, [python, *sys.argv])
        print(f"skipped: {missing}; tools/setup test installs it")
        sys.exit(77)


def nodes(node: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield node
    for child in node.get("Plans", []):
        yield from nodes(child)


def explain(peer: Any, text: str) -> list[dict[str, Any]]:
    """Runs the statement; returns the nodes of its plan."""
    return list(nodes(peer.query(f"EXPLAIN (ANALYZE, FORMAT JSON) {text}")[0][0][0]["Plan"]))


def rows_read(node: dict[str, Any]) -> int:
    """Of a table, in all runs and before any filter."""
    return sum(count for name, count in node.items() if name.startswith("Rows from "))


def rows_given(node: dict[str, Any]) -> int:
    return int(node.get("Actual Rows", 0) * node.get("Actual Loops", 0))


def work(plan: list[dict[str, Any]]) -> float:
    """The rows that all nodes read and give, and the starts of scans."""
    return sum(rows_read(node) + rows_given(node)
               + (0 if "Plans" in node else WORK_OF_START * node.get("Actual Loops", 0)) for node in plan)
