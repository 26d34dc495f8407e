#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the openCypher Technology Compatibility Kit, and prints the pass rate of each group.

    tests/graph/tck.py DBASPOT OPENCYPHER/tck [PART_OF_A_FEATURE_PATH...]

Each row of a scenario outline is one scenario. Results and side effects are compared; column names
are not, since SQL names the columns. An expected error is met by any error but an internal one or
a refusal as unsupported. A scenario that does not pass is "refused" if it ended in such a refusal,
and "wrong" otherwise."""

import collections
import glob
import os
import re
import sys

sys.dont_write_bytecode = True

from graphs import cypher, decode, statement  # noqa: E402
from wire import Client, Failed, Server  # noqa: E402

TOKEN = re.compile(r"\s*('(?:[^'\\]|\\.)*'|`[^`]*`|<-|->|-?[\d.]+(?:[eE][-+]?\d+)?|-?\w+|\S)")
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f"}


class Refusal(Exception):
    pass


def read_scenarios(path):
    """Yields (title, steps); a step is [text, doc string or None, table]."""
    blocks, doc = [], None
    with open(path, encoding="utf-8") as file:
        for line in map(str.strip, file):
            if line == '"""':
                if doc is not None:
                    blocks[-1][1][-1][1] = "\n".join(doc)
                doc = [] if doc is None else None
            elif doc is not None:
                doc.append(line)
            elif line.startswith(("Scenario", "Background")):
                blocks.append((line, []))
            elif line.startswith("|"):
                cells = re.findall(r"\|((?:[^|\\]|\\.)*)(?=\|)", line)
                blocks[-1][1][-1][2].append([re.sub(r"\\([\\|])", r"\1", c.strip()) for c in cells])
            elif blocks and line and line[0] not in "#@":
                blocks[-1][1].append([line, None, []])
    background = blocks.pop(0)[1] if blocks and blocks[0][0].startswith("Background") else []
    for title, steps in blocks:
        tables = [table for text, _, table in steps if text.startswith("Examples")]
        steps = background + [step for step in steps if not step[0].startswith("Examples")]
        for values in [dict(zip(t[0], row, strict=True)) for t in tables for row in t[1:]] or [{}]:
            def fill(text, values=values):
                return text and re.sub(r"<(\w+)>", lambda m: values.get(m[1], m[0]), text)
            yield title, [[fill(text), fill(doc), [[fill(c) for c in row] for row in table]]
                          for text, doc, table in steps]


class Reader:
    """Reads the TCK's notation into the form of graphs.decode."""

    def __init__(self, text):
        self.tokens = collections.deque(TOKEN.findall(text))

    def take(self, token):
        return bool(self.tokens and self.tokens[0] == token and self.tokens.popleft())

    def items(self, end, read):
        found = []
        while not self.take(end):
            found.append(read())
            self.take(",")
        return found

    def pair(self):
        key = self.tokens.popleft().strip("`")
        self.take(":")
        return key, self.value()

    def entity(self, kind, end):
        labels = []
        while self.take(":"):
            labels.append(self.tokens.popleft())
        properties = self.value() if self.tokens[0] == "{" else {}
        self.take(end)
        return {"::": kind, "label": ":".join(labels), "properties": properties}

    def path(self):
        found = [{**self.value(), "id": 0}]
        while not self.take(">"):
            backward = self.tokens.popleft() == "<-"
            found.append({**self.value(), "start_id": len(found) + (1 if backward else -1)})
            self.tokens.popleft()
            found.append({**self.value(), "id": len(found)})
        return [*found, "::path"]

    def value(self):
        token = self.tokens.popleft()
        if token == "(" or (token == "[" and self.tokens[0] == ":"):
            return self.entity(*(("vertex", ")") if token == "(" else ("edge", "]")))
        if token in "[{<":
            return (self.path() if token == "<" else self.items("]", self.value) if token == "["
                    else dict(self.items("}", self.pair)))
        if token[0] == "'":
            return re.sub(r"\\(.)", lambda m: ESCAPES.get(m[1], m[1]), token[1:-1])
        if token in ("null", "true", "false"):
            return None if token == "null" else token == "true"
        return int(token) if re.fullmatch(r"-?\d+", token) else float(token)


def canonical(value, any_order=False):
    if isinstance(value, list) and value[-1:] == ["::path"]:
        forward = [value[i]["start_id"] == value[i - 1]["id"] for i in range(1, len(value) - 1, 2)]
        return f"<{[canonical(v) for v in value]} {forward}>"
    if isinstance(value, list):
        items = (sorted if any_order else list)(canonical(v, any_order) for v in value)
        return f"[{', '.join(items)}]"
    if isinstance(value, dict) and "::" in value:
        return f"{value['::']}{sorted(value['label'].split(':'))}{canonical(value['properties'])}"
    if isinstance(value, dict):
        return "{" + ", ".join(sorted(f"{k!r}: {canonical(v, any_order)}" for k, v in value.items())) + "}"
    return repr(value + 0.0 if isinstance(value, float) else value)


def graph_state(client):
    state = collections.defaultdict(set)
    for noun, table, label in (("nodes", "vertex", "labels"), ("relationships", "edge", "'[]'")):
        for key, labels, properties in client.rows(
                f"SELECT id, {label}, properties FROM g._ag_label_{table}"):
            state[noun].add(key)
            state["labels"].update(decode(labels))
            state["properties"].update((key, k, repr(v)) for k, v in decode(properties).items())
    return state


def execute(client, text, parameters, columns):
    """The rows, or the error's fields."""
    client.rows("SAVEPOINT query")
    answer = client.run(statement(text, columns, parameters))
    error = next((m.fields() for m in answer if m.kind == "E"), None)
    if error is None:
        return [[decode(v and v.decode()) for v in m.columns()] for m in answer if m.kind == "D"]
    client.rows("ROLLBACK TO query")
    count = re.match(r"the query returns (\d+) columns", error["M"])
    return execute(client, text, parameters, int(count[1])) if count else error


def check_refusal(result):
    if isinstance(result, dict) and (result["C"] == "0A000" or "not supported" in result["M"]):
        raise Refusal(result["M"])


def check_result(text, table, result):
    if not text.endswith("UnknownFunction"):
        check_refusal(result)
    if "should be raised" in text:
        if not isinstance(result, dict) or result["C"].startswith("XX"):
            raise Failed(f"{text}, but got {result}")
        return
    if isinstance(result, dict):
        raise Failed(f"{result['C']} {result['M']}")
    order = list if "in order" in text else sorted
    got, wanted = (order([canonical(v, "ignoring element order" in text) for v in row] for row in rows)
                   for rows in (result, [[Reader(c).value() for c in row] for row in table[1:]]))
    if got != wanted:
        raise Failed(f"got {got}\n    wanted {wanted}")


def run_scenario(client, root, steps):
    parameters, result, effects = None, None, None
    for text, doc, table in steps:
        if "there exists a procedure" in text:
            raise Refusal("procedures are not supported")
        if named := re.match(r"Given the (\S+) graph", text):
            with open(f"{root}/graphs/{named[1]}/{named[1]}.cypher", encoding="utf-8") as file:
                cypher(client, file.read())
        elif "having executed" in text:
            if isinstance(setup := execute(client, doc, None, 1), dict):
                check_refusal(setup)
                raise Failed(f"setup: {setup['M']}")
        elif "parameters are" in text:
            parameters = {name: Reader(value).value() for name, value in table}
        elif "executing" in text:
            before = graph_state(client)
            result = execute(client, doc, parameters, 1)
            after = graph_state(client)
            effects = {sign + noun: len(a[noun] - b[noun]) for noun in {*before, *after}
                       for sign, a, b in (("+", after, before), ("-", before, after))
                       if a[noun] - b[noun]}
        elif "side effects" in text:
            if effects != {name: int(count) for name, count in table if int(count)}:
                raise Failed(f"side effects {effects}, wanted {table}")
        elif "should be" in text:
            check_result(text, table, result)


def main():
    program, root, *parts = sys.argv[1:]
    counts = collections.defaultdict(collections.Counter)
    with Server(os.path.abspath(program)) as server, Client(server) as client:
        client.rows("SELECT create_graph('g'); SET statement_timeout = '20s'")
        for path in sorted(glob.glob(f"{root}/features/*/*/*.feature")):
            for title, steps in read_scenarios(path) if any(p in path for p in parts or [""]) else []:
                outcome = "passed"
                client.rows("BEGIN")
                try:
                    run_scenario(client, root, steps)
                except Refusal:
                    outcome = "refused"
                except (Failed, EOFError) as reason:
                    outcome = "wrong"
                    text = next(doc for text, doc, _ in steps if "executing query" in text)
                    print(f"{os.path.basename(path)} {title}\n    {text!r}\n    {reason}", flush=True)
                client.rows("ROLLBACK")
                kind, group = path.split("/")[-3:-1]
                for name in (f"{kind}/{group}", f"{kind}, all"):
                    counts[name][outcome] += 1
    for name, count in sorted(counts.items()):
        total = sum(count.values())
        print(f"{name:36} {count['passed']:5} of {total:5} {count['passed'] / total:7.1%}"
              f" {count['refused']:5} refused {count['wrong']:5} wrong")


if __name__ == "__main__":
    main()
