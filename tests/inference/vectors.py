# SPDX-License-Identifier: Apache-2.0
"""Random vectors, and the comparison of a search through an index with the exact one."""

import json
import random

import models  # noqa: F401  (it sets the module path)

from answers import equal  # isort: skip
from wire import Client, error_of, message, query


class Points:
    """Near a plane of few dimensions, as embeddings are, and away from the origin."""

    def __init__(self, chance: random.Random, dimensions: int) -> None:
        self.chance = chance
        self.axes = [[chance.gauss(0, 1) for _ in range(3)] for _ in range(dimensions)]

    def __call__(self) -> str:
        x, y, z = (self.chance.gauss(0, 1) for _ in range(3))
        return "[" + ",".join(f"{a * x + b * y + c * z + 0.5:.3f}" for a, b, c in self.axes) + "]"


def copy(client: Client, table: str, rows: list[tuple[object, ...]]) -> None:
    data = "".join("\t".join("\\N" if value is None else str(value) for value in row) + "\n" for row in rows)
    client.send(query(f"COPY {table} FROM STDIN"), message("d", data.encode()), message("c"))
    equal(error_of(client.until_ready()), None)


def plan(client: Client, search: str) -> str:
    return "\n".join(row[0] for row in client.rows("EXPLAIN (COSTS OFF) " + search))


def exact(client: Client, search: str) -> list[list[str]]:
    """The answer without any index or shortcut."""
    before = client.value("SHOW dbaspot.fast_paths")
    client.rows("SET dbaspot.fast_paths = off")
    rows = client.rows(search)
    client.rows(f"SET dbaspot.fast_paths = {before}")
    return rows


def rows_fetched(client: Client, search: str) -> int:
    """The rows that the scans of a search passed on: few through a graph, and all without one."""
    def scanned(node: dict) -> int:
        own = node["Actual Rows"] * node["Actual Loops"] if "Relation Name" in node else 0
        return int(own + sum(map(scanned, node.get("Plans", []))))
    return scanned(json.loads(client.value("EXPLAIN (ANALYZE, FORMAT JSON) " + search))[0]["Plan"])
