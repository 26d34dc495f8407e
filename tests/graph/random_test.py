#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Seeded random Cypher queries give the same rows on a stored and a declared graph, and the small
ones also without the optimiser. No query, and no direct call of a function, ends in an internal error.

    tests/graph/random_test.py DBASPOT        (SOAK=1: many more)
"""

import os
import random
import sys

sys.dont_write_bytecode = True

from graphs import cypher, same, statement  # noqa: E402
from wire import Client, Server, error_of, expect, main  # noqa: E402

ROUNDS = 3000 if os.environ.get("SOAK") else 150
VALUES = ["null", "true", "0", "-1", "2", "9223372036854775807", "-9223372036854775808", "0.5", "NaN", "1e300",
          '""', '"aé"', "[]", "[1, null, [2]]", "{}", '{"a": 1}', '{"id": 1, "label": "A", "properties": null}::vertex',
          '{"id": 1, "label": "T", "start_id": 1, "end_id": 2, "properties": {}}::edge',
          '[{"id": 1, "label": "", "properties": {}}::vertex]::path']


def load(c):
    c.rows("""CREATE TABLE v (n int PRIMARY KEY, x int); CREATE TABLE e (k int PRIMARY KEY, a int, b int);
        INSERT INTO v SELECT n, nullif(n % 3, 0) FROM generate_series(1, 6) n;
        INSERT INTO e VALUES (1, 1, 2), (2, 2, 3), (3, 3, 1), (4, 3, 3), (5, 4, 2), (6, 1, 2);
        SELECT create_graph('g'), declare_graph('d'); SELECT add_vertex_table('d', 'V', 'v');
        SELECT add_edge_table('d', 'E', 'e', 'a', 'V', 'b', 'V');
        INSERT INTO g._ag_label_vertex OVERRIDING SYSTEM VALUE
        SELECT n, '["V"]', agtype_strip_nulls(agtype_build_map('n', n, 'x', x)) FROM v;
        INSERT INTO g._ag_label_edge SELECT k, 'E', a, b, agtype_build_map('k', k) FROM e""")


def random_query(rng):
    nodes = ["a"]

    def pattern(to):
        inner = rng.choice(["", ":E", "*0..1", ":E*1..2", " {k: 2}"])
        return f"({rng.choice(nodes)})" + rng.choice(["-[{}]->", "<-[{}]-", "-[{}]-"]).format(inner) + f"({to})"

    def value():
        node = rng.choice(nodes)
        return rng.choice([f"{node}.x", f"{node}.n", f"{node}.n % 2", str(rng.randrange(4)), f"coalesce({node}.x, 0)",
                           f"size([{pattern('z')} | z.n])", f"size([i IN range(0, {node}.x) WHERE i > 0])"])

    def condition():
        return rng.choice([f"{value()} = {value()}", f"{value()} < {value()}", f"{value()} IS NULL", pattern(""),
                           f"NOT {pattern(rng.choice(nodes))}", f"{rng.choice(nodes)} <> {rng.choice(nodes)}",
                           f"any(i IN [1, {value()}] WHERE i = {value()})",
                           f"EXISTS {{ MATCH {pattern('y')} WHERE y.x = {value()} }}"])

    text = "MATCH (a" + rng.choice(["", ":V", " {x: 1}"]) + ")"
    for name in "bcd"[:rng.randint(1, 3)]:
        text += rng.choice([" MATCH ", " OPTIONAL MATCH "]) + pattern(name + rng.choice(["", ":V", " {x: 2}"]))
        nodes.append(name)
        text += rng.choice(["", f" WHERE {condition()}", f" WHERE {condition()} OR {condition()}"])
        text += rng.choice(["", "", " WITH *", " WITH DISTINCT *", f" UNWIND [1, {value()}] AS u{name}",
                            f" WITH * ORDER BY {', '.join(n + '.n' for n in nodes)} LIMIT 5"])
    return text + rng.choice([f" RETURN {value()} AS p, {value()} AS q", f" RETURN {value()} AS p, count(*)",
                              f" RETURN count(DISTINCT {nodes[-1]}), sum({value()})"])


def test_queries_agree(server):
    with Client(server) as c, Client(server) as plain:
        load(c)
        plain.rows("SET dbaspot.optimiser = off; SET statement_timeout = 20000")
        for seed in range(ROUNDS):
            text = random_query(random.Random(seed))
            # Unoptimised, each pattern is a cross product.
            wanted = sorted(cypher(plain if text.count("-[") <= 2 else c, text, 2), key=repr)
            for graph in "gd":
                same(sorted(cypher(c, text, 2, graph=graph), key=repr), wanted, f"seed {seed} {graph} {text}")


def test_functions_take_any_value(server):
    rng = random.Random(1)
    with Client(server) as c:
        c.rows("SELECT create_graph('f')")
        calls = [(f"{name}({{}})", int(count)) for name, count in c.rows(
            "SELECT proname, pronargs FROM pg_proc WHERE proname ~ '^(age|agtype)_' AND 'agtype'::regtype = proargtypes[0]")]
        expect(len(calls) > 80, "the functions are listed")
        calls += [("agtype_build_path({})", 3), ("agtype_build_map({})", 2), ("agtype_fetch_path('f', {})", 1),
                  ("cypher_traverse('f', {}, 3, -1, 5, 1, 1)", 2)]
        for call, count in calls * (ROUNDS // 15):
            sql = "SELECT " + call.format(", ".join(f"'{rng.choice(VALUES)}'::agtype" for _ in range(count)))
            expect(not (error_of(c.run(sql)) or "").startswith("XX"), sql)
        for update in ("CREATE (a $v)", "CREATE (a) SET a = $v", "WITH $v AS a SET a.x = 1, a:L", "DETACH DELETE $v",
                       "WITH $v AS a MERGE (a)-[:T]->({p: $v})"):
            for given in VALUES:
                sql = statement(update, 1, {}, "f").replace("$json${}", f'$json${{"v": {given}}}')
                expect(not (error_of(c.run(sql)) or "").startswith("XX"), sql)


if __name__ == "__main__":
    main(Server)
