#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""EXPLAIN's formats show the same tree, whatever characters names and constants contain.

    tests/server/explain_test.py DBASPOT [TEST...]"""

import json
import re
from xml.etree import ElementTree

from wire import Client, Server, expect, main

NAME = 'a" on b\n->  c: <d>  (cost=1'
TABLE = '"' + NAME.replace('"', '""') + '"'
QUERIES = [f"SELECT * FROM {TABLE} x WHERE s <> E'\\nCTE y' ORDER BY s || '), ', id DESC",
           "SELECT * FROM t WHERE id = (SELECT max(n) FROM t) AND n > 3",
           "WITH w AS MATERIALIZED (TABLE t) SELECT n, count(*) FROM w JOIN t USING (n) GROUP BY n"]


def prepare(program):
    server = Server(program)
    with Client(server) as c:
        c.rows(f"CREATE TABLE {TABLE} (id int, s text); CREATE TABLE t (id int PRIMARY KEY, n int)")
    return server


def nodes(node):
    yield node
    for child in node.get("Plans", []):
        yield from nodes(child)


def plan(c, query):
    return json.loads(c.value(f"EXPLAIN (FORMAT json) {query}"))[0]["Plan"]


def test_names_and_constants_stay_text(server):
    with Client(server) as c:
        found = list(nodes(plan(c, QUERIES[0])))
    expect([node["Node Type"] for node in found] == ["Sort", "Seq Scan"], found)
    expect((found[1]["Relation Name"], found[1]["Alias"]) == (NAME, "x"), found)
    expect(len(found[0]["Sort Key"]) == 2 and found[0]["Sort Key"][1] == "id DESC", found)
    expect("\nCTE y" in found[1]["Filter"], found)


def test_subplans_are_no_inputs(server):
    with Client(server) as c:
        for query in QUERIES:
            for node in nodes(plan(c, query)):
                inputs = [child["Parent Relationship"] for child in node.get("Plans", []) if "Subplan Name" not in child]
                expect(inputs == ["Outer", "Inner"][:len(inputs)], node)
        filtered = [node for node in nodes(plan(c, QUERIES[1])) if "n > 3" in node.get("Filter", "")]
        expect(len(filtered) == 1 and "Alias" in filtered[0], filtered)
        expect([child["Parent Relationship"] for child in filtered[0]["Plans"]] == ["InitPlan"], filtered)


def test_a_subquery_of_many_partitions_is_shown_once(server):
    with Client(server) as c:
        c.rows("CREATE TABLE shared (k int, n int) PARTITION BY LIST (k); CREATE TABLE source (n int)")
        for k in range(3):
            c.rows(f"CREATE TABLE shared_{k} PARTITION OF shared FOR VALUES IN ({k})")
        text = str(c.rows("EXPLAIN SELECT * FROM shared WHERE n > (SELECT max(n) FROM source)"))
        expect(text.count("Scan on source") == 1 and text.count("Same As: InitPlan 1") == 2, text)
        c.rows("DROP TABLE shared, source")


def leaves(value, path=()):
    """Each scalar with the keys that lead to it."""
    if isinstance(value, dict):
        return [leaf for key, member in value.items() for leaf in leaves(member, (*path, key))]
    if isinstance(value, list):
        return [leaf for member in value for leaf in leaves(member, path)]
    return [(path, value)]


def test_formats_agree(server):
    with Client(server) as c:
        for query in QUERIES:
            document, xml, yaml, dot, html = (c.value(f"EXPLAIN (COSTS off, FORMAT {name}) {query}")
                                              for name in ("json", "xml", "yaml", "dot", "html"))
            root = json.loads(document)[0]["Plan"]
            values = [value for _, value in leaves(root)]
            texts = [element.text for element in ElementTree.fromstring(xml).iter() if len(element) == 0]
            expect(texts == [value if isinstance(value, str) else json.dumps(value) for value in values], xml)
            scalars = [re.sub(r"^[ -]*([\w -]+: )?", "", line) for line in yaml.splitlines()]
            expect([json.loads(scalar) for scalar in scalars if scalar] == values, yaml)
            count = len(list(nodes(root)))
            expect(len(re.findall(r"^  n\d+ \[", dot, re.M)) == count == html.count('<td class="step"'), dot + html)
            expect("<d>" not in html, html)


def test_yaml_and_xml_have_postgresqls_layout(server):
    with Client(server) as c:
        yaml, xml = (c.value(f"EXPLAIN (COSTS off, FORMAT {name}) SELECT 1") for name in ("yaml", "xml"))
    expect(yaml == '- Plan: \n    Node Type: "Result"\n    Parallel Aware: false\n    Async Capable: false', yaml)
    expect(xml == '<explain xmlns="http://www.postgresql.org/2009/explain">\n  <Query>\n    <Plan>\n'
           "      <Node-Type>Result</Node-Type>\n      <Parallel-Aware>false</Parallel-Aware>\n"
           "      <Async-Capable>false</Async-Capable>\n    </Plan>\n  </Query>\n</explain>", xml)


main(prepare)
