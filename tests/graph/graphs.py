# SPDX-License-Identifier: Apache-2.0
"""What the graph tests share: running Cypher, and reading agtype."""

import json
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "server"))

from wire import error_of, expect  # noqa: E402

ANNOTATION = re.compile(r'("(?:[^"\\]|\\.)*")|\}::(vertex|edge)|\]::path')


def statement(text, columns=1, parameters=None, graph="g"):
    given = "" if parameters is None else f", $json${json.dumps(parameters)}$json$"
    names = ", ".join(f"c{i} agtype" for i in range(columns))
    return f"SELECT * FROM cypher('{graph}', $cypher${text}$cypher${given}) AS ({names})"


def decode(text):
    """A vertex or an edge gets the key "::", and a path ends with the item "::path"."""
    def mark(found):
        return found[1] or (f', "::": "{found[2]}"}}' if found[2] else ', "::path"]')
    return None if text is None else json.loads(ANNOTATION.sub(mark, text))


def cypher(client, text, columns=1, parameters=None, graph="g"):
    return [[decode(value) for value in row]
            for row in client.rows(statement(text, columns, parameters, graph))]


def same(got, wanted, what=""):
    expect(got == wanted, f"{what}: got {got!r}, wanted {wanted!r}")


def fails(client, sql, sqlstate):
    same(error_of(client.run(sql)), sqlstate, sql[:200])
