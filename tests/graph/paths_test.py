#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Paths on seeded random multigraphs with loops, stored and declared, compared with NetworkX.

    tests/graph/paths_test.py DBASPOT        (SOAK=1: more graphs)
"""

import collections
import itertools
import os
import random
import sys

sys.dont_write_bytecode = True

VENV = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "build", "venv", "bin", "python")
try:
    import networkx as nx
except ImportError:
    if os.path.abspath(VENV) == sys.executable:
        raise
    os.execv(VENV, [os.path.abspath(VENV), *sys.argv])

from graphs import cypher, fails, same, statement  # noqa: E402
from wire import Client, Server, main  # noqa: E402

SEEDS = range(100 if os.environ.get("SOAK") else 3)


def load(c, seed, vertices, edges):
    """Yields a graph's name, an arrow to format, and the NetworkX graph that the arrow follows."""
    rng = random.Random(seed)
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(rng.sample(range(2 * vertices), vertices))
    for key in range(edges):
        graph.add_edge(*rng.choices(list(graph), k=2), key)
    c.rows(f"""DROP SCHEMA IF EXISTS g, d CASCADE; DROP TABLE IF EXISTS v, e;
        CREATE TABLE v (n int PRIMARY KEY); CREATE TABLE e (k int PRIMARY KEY, a int, b int);
        INSERT INTO v VALUES {", ".join(f"({n})" for n in graph)};
        INSERT INTO e (a, b, k) VALUES {", ".join(map(str, graph.edges))};
        SELECT create_graph('g'), declare_graph('d'); SELECT add_vertex_table('d', 'V', 'v');
        SELECT add_edge_table('d', 'E', 'e', 'a', 'V', 'b', 'V')""")
    cypher(c, """UNWIND $v AS n CREATE (:V {n: n}) WITH count(*) AS done UNWIND $e AS e
        MATCH (a {n: e[0]}), (b {n: e[1]}) CREATE (a)-[:E {k: e[2]}]->(b)""", 1,
           {"v": list(graph), "e": list(graph.edges)})
    ways = [("-[{}]->", graph), ("<-[{}]-", graph.reverse()), ("-[{}]-", graph.to_undirected())]
    for name, (arrow, followed) in itertools.product("gd", ways):
        yield name, arrow, followed


def trails(graph, at, length, used=()):
    """NetworkX enumerates only paths without repeated vertices."""
    yield at, used
    for _, to, key in graph.edges(at, keys=True) if len(used) < length else []:
        if key not in used:
            yield from trails(graph, to, length, (*used, key))


def test_trails(server):
    with Client(server) as c:
        for seed in SEEDS:
            for name, arrow, graph in load(c, seed, 7, 11):
                for low, high in ((0, 2), (1, 3), (2, 4)):
                    found = [[a, b, list(keys)] for a in graph for b, keys in trails(graph, a, high) if len(keys) >= low]
                    pairs = sorted(map(list, {(a, b) for a, b, _ in found}))
                    pattern = "(a:V)" + arrow.format(f"r:E*{low}..{high}") + "(b:V)"
                    for before in ("", "MATCH (b) ", "MATCH (a), (b) "):
                        text, what = f"{before}MATCH {pattern} RETURN ", f"seed {seed} {name} {before}{pattern}"
                        same(sorted(cypher(c, text + "a.n, b.n, [e IN r | e.k]", 3, graph=name)), sorted(found), what)
                        same(sorted(cypher(c, text + "DISTINCT a.n, b.n", 2, graph=name)), pairs, what)
                    for a in list(graph)[:3]:
                        text = f"MATCH (a:V {{n: {a}}}) MATCH {pattern} RETURN count(DISTINCT b)"
                        same(cypher(c, text, graph=name), [[sum(start == a for start, _ in pairs)]], text)
                    text = f"MATCH {pattern} RETURN count(DISTINCT b)"
                    same(cypher(c, text, graph=name), [[len({b for _, b in pairs})]], text)
                count = sum(len(keys) == 3 for a in graph for _, keys in trails(graph, a, 3))
                for steps in (["", "", ""], ["*2", ""], ["*1", "*2"]):
                    pattern = "()" + "".join(arrow.format(step) + "()" for step in steps)
                    same(cypher(c, f"MATCH {pattern} RETURN count(*)", graph=name), [[count]], pattern)


def test_shortest_paths(server):
    with Client(server) as c:
        for seed in SEEDS:
            for name, arrow, graph in load(c, seed, 16, 26):
                limit = 2 + seed % 4
                lengths = {(a, b): n for a, to in nx.all_pairs_shortest_path_length(graph, limit) for b, n in to.items()}
                every = collections.Counter()
                for a, b in lengths:
                    for path in nx.all_shortest_paths(graph, a, b):
                        for keys in itertools.product(*(graph[u][v] for u, v in nx.utils.pairwise(path))):
                            every[tuple(path), keys] += 1
                for before in ("", "MATCH (b) ", "MATCH (a), (b) "):
                    def ask(function, low, result, before=before, name=name, arrow=arrow, limit=limit):
                        pattern = "(a)" + arrow.format(f"*{low}..{limit}") + "(b)"
                        return cypher(c, f"{before}MATCH p = {function}({pattern}) RETURN {result}", 2, graph=name)
                    what = f"seed {seed} {name} {before}{arrow}"
                    both = "[v IN nodes(p) | v.n], [e IN relationships(p) | e.k]"
                    same(collections.Counter((tuple(v), tuple(e)) for v, e in ask("allShortestPaths", 0, both)), every, what)
                    one = ask("shortestPath", 0, both)
                    same(sorted((v[0], v[-1]) for v, e in one if (tuple(v), tuple(e)) in every), sorted(lengths), what)
                    same(sorted(map(tuple, ask("shortestPath", 1, "a.n, b.n"))), sorted(p for p in lengths if lengths[p]), what)


def test_shortest_paths_under_conditions(server):
    """The paths are the shortest of the graph without the vertices and edges that fail."""
    conditions = [
        ("all(e IN relationships(p) WHERE e.k % 4 > 0)", lambda a, b, v: True, lambda a, b, k: k % 4 > 0),
        ("none(e IN r WHERE e.k % 5 = 0) AND length(p) < 9", lambda a, b, v: True, lambda a, b, k: k % 5 > 0),
        ("NOT any(v IN nodes(p) WHERE v.n % 5 = 0) AND all(e IN r WHERE CASE WHEN e.k > 3 THEN true END)",
         lambda a, b, v: v % 5 > 0, lambda a, b, k: k > 3),
        ("all(e IN r WHERE e.k % 6 <> b.n % 6) AND EXISTS { (a)--() }", lambda a, b, v: True, lambda a, b, k: k % 6 != b % 6)]
    with Client(server) as c:
        for name, arrow, graph in load(c, 1, 9, 22):
            for condition, has_vertex, has_edge in conditions:
                wanted = []
                for a, b in itertools.permutations(graph, 2):
                    rest = nx.subgraph_view(graph, filter_node=lambda v, a=a, b=b, f=has_vertex: f(a, b, v),
                                            filter_edge=lambda u, v, k, a=a, b=b, f=has_edge: f(a, b, k))
                    if a in rest and b in rest and nx.has_path(rest, a, b):
                        wanted.append([a, b, nx.shortest_path_length(rest, a, b)])
                for function, rows in (("shortestPath", ""), ("allShortestPaths", "DISTINCT")):
                    text = f"MATCH p = {function}((a){arrow.format('r*')}(b)) WHERE {condition} RETURN {rows} a.n, b.n, length(p)"
                    same(sorted(cypher(c, text, 3, graph=name)), sorted(wanted), f"{name} {text}")


def test_conditions_on_a_shortest_path(server):
    with Client(server) as c:
        c.rows("DROP SCHEMA IF EXISTS g CASCADE; SELECT create_graph('g')")
        cypher(c, """CREATE (a {n: 1})-[:E {k: 1}]->(b {n: 2})-[:E]->(z {n: 9}), (a)-[:E {k: 2}]->(b),
            (a)-[:E]->()-[:E]->()-[:E]->(z)""")
        route = "MATCH p = shortestPath(({n: 1})-[*]->({n: 9}))"
        same(cypher(c, route + ", (x {n: 2}) WHERE NOT x IN nodes(p) RETURN length(p)"), [[3]])
        same(cypher(c, route + " WITH * WHERE length(p) > 2 RETURN length(p)"), [])
        for k in (1, 2):
            same(cypher(c, f"MATCH shortestPath(({{n: 1}})-[r]->({{n: 2}})) WHERE r.k = {k} RETURN r.k"), [[k]])
        for condition in ("length(p) > 2", "any(v IN nodes(p) WHERE v.n IS NULL)", "all(v IN nodes(p) WHERE length(p) = 3)"):
            fails(c, statement(f"{route} WHERE {condition} RETURN p"), "0A000")


def test_neighbourhoods_of_a_large_graph(server):
    """A small part of a large stored graph is read through its indexes; a large part is not."""
    graph = nx.gnm_random_graph(3000, 9000, seed=1, directed=True)
    with Client(server) as c:
        c.rows(f"""DROP SCHEMA IF EXISTS g CASCADE; SELECT create_graph('g');
            INSERT INTO g._ag_label_vertex SELECT n, '[]', '{{}}' FROM generate_series(0, 2999) n;
            INSERT INTO g._ag_label_edge SELECT row_number() OVER (), 'E', *, '{{}}'
            FROM (VALUES {", ".join(map(str, graph.edges))}) e""")
        c.rows("BEGIN; ALTER TABLE g._ag_label_vertex ENABLE ROW LEVEL SECURITY; CREATE ROLE odd;"
               "CREATE POLICY p ON g._ag_label_vertex USING (id % 7 > 0); GRANT USAGE ON SCHEMA g TO odd;"
               "GRANT SELECT ON ALL TABLES IN SCHEMA g TO odd; SET LOCAL ROLE odd")
        graph.remove_nodes_from(range(0, 3000, 7))
        for arrow, followed in (("-[{}]->", graph), ("<-[{}]-", graph.reverse()), ("-[{}]-", graph.to_undirected())):
            for start, hops in enumerate((1, 2, 2, 3, 3, 7), 1):
                pattern = "(a)" + arrow.format(f"*0..{hops}") + "(b)"
                found = cypher(c, f"MATCH p = shortestPath({pattern}) WHERE id(a) = {start} RETURN id(b), length(p)", 2)
                same(dict(found), nx.single_source_shortest_path_length(followed, start, hops), pattern)
        rest = graph.subgraph(n for n in graph if n % 3)
        for start, hops in ((1, 2), (2, 3), (4, 7)):
            found = cypher(c, f"MATCH p = shortestPath((a)-[*0..{hops}]->(b)) WHERE id(a) = {start} "
                              "AND all(v IN nodes(p) WHERE id(v) % 3 > 0) RETURN id(b), length(p)", 2)
            same(dict(found), nx.single_source_shortest_path_length(rest, start, hops), start)
        same(cypher(c, "MATCH (a)-[*0..2]-(b) WHERE id(a) = 7 RETURN b"), [])


def test_ends_of_small_and_large_searches(server):
    """A search changes from a hash table to a bitmap when it has met some hundred vertices."""
    with Client(server) as c:
        for name, arrow, graph in load(c, 1, 1500, 4500):
            for start, hops in zip(graph, range(1, 10), strict=False):
                text = f"MATCH (a:V {{n: {start}}}){arrow.format(f':E*0..{hops}')}(b) RETURN DISTINCT b.n"
                same(sorted(n for n, in cypher(c, text, graph=name)),
                     sorted(nx.single_source_shortest_path_length(graph, start, hops)), text)


def test_long_trail(server):
    """Beyond the depth at which used edges move to a bitmap."""
    with Client(server) as c:
        c.rows("DROP SCHEMA IF EXISTS g CASCADE; SELECT create_graph('g')")
        cypher(c, "CREATE (a:S)" + "-[:E]->()" * 99 + "-[:E]->(a)")
        same(cypher(c, "MATCH p = (:S)-[*]-() RETURN count(*), max(size(nodes(p)))", 2), [[200, 101]])


if __name__ == "__main__":
    main(Server)
