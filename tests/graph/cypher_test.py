#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Cypher in SQL: AGE's conventions, updates, transactions, privileges, limits and dumps.

    tests/graph/cypher_test.py DBASPOT [TEST...]
"""

import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

from graphs import cypher, fails, same, statement  # noqa: E402
from wire import SYNC, Client, Server, bind, error_of, execute, expect, main, parse  # noqa: E402

CHAIN = "CREATE (:P {n: 1})-[:K {w: 1}]->(:P {n: 2})-[:K {w: 2}]->(:P:Q {n: 3})"
REACHED = "MATCH ({n: 1})-[*]->(b) RETURN b.n ORDER BY b.n"
SHOP = """CREATE TABLE person (id int PRIMARY KEY, name text, born date, tags text[]);
    CREATE TABLE item (code text PRIMARY KEY, price numeric(6, 2));
    CREATE TABLE bought (who int, what text, PRIMARY KEY (who, what));
    CREATE TABLE knows (id serial PRIMARY KEY, a bigint, b bigint);
    INSERT INTO person VALUES (1, 'Ann', '1990-01-02', '{x}'), (2, 'Bob', NULL, NULL), (3, 'Cy', NULL, NULL);
    INSERT INTO item VALUES ('tea', 2.50); INSERT INTO bought VALUES (1, 'tea'), (3, 'tea');
    INSERT INTO knows (a, b) VALUES (1, 2), (2, 3), (3, 99), (NULL, 1);
    SELECT declare_graph('shop'), add_vertex_table('shop', 'Person', 'person')"""


def fresh(server, script=CHAIN):
    c = Client(server)
    c.rows("DROP SCHEMA IF EXISTS g CASCADE; SELECT create_graph('g')")
    cypher(c, script)
    return c


def flat(c, text, **options):
    return [row[0] for row in cypher(c, text, **options)]


def make_shop(c):
    c.rows("DROP SCHEMA IF EXISTS shop CASCADE; DROP TABLE IF EXISTS person, item, bought, knows")
    c.rows(SHOP.replace("), add_vertex", "); SELECT add_vertex"))
    c.rows("""SELECT add_vertex_table('shop', 'Item', 'item');
        SELECT add_edge_table('shop', 'KNOWS', 'knows', 'a', 'Person', 'b', 'Person');
        SELECT add_edge_table('shop', 'BOUGHT', 'bought', 'who', 'Person', 'what', 'Item')""")


def test_expressions_of_age(server):
    with fresh(server) as c:
        same(flat(c, "MATCH (p {n: 1}) WITH p, 5 AS five RETURN p {.n, .absent, five, twice: p.n * 2}"),
             [{"n": 1, "absent": None, "five": 5, "twice": 2}])
        same(flat(c, "MATCH (p {n: 3}) OPTIONAL MATCH (p)-->(q) RETURN [p {.*, m: 0}, q {.n}]"), [[{"n": 3, "m": 0}, None]])
        same(flat(c, "MATCH (p) RETURN COUNT { (p)-[*]->() } + count { MATCH (p)<--(q) RETURN q } ORDER BY p.n"), [2, 2, 1])
        same(flat(c, "RETURN COUNT { ({n: 2})-[*0..1]-()-[*0..1]-({n: 2}) }"), [1])
        same(cypher(c, "RETURN '7'::int + 1, 2::float, 'true'::boolean", 3), [[8, 2.0, True]])
        same(cypher(c, "WITH ['1', 2.5, true, [], null] AS l RETURN toIntegerList(l), toFloatList(l), toBooleanList(l), toStringList(l)", 4),
             [[[1, 2, 1, None, None], [1.0, 2.5, None, None, None], [None, None, True, None, None], ["1", "2.5", "true", None, None]]])
        fails(c, statement("RETURN 1::vertex"), "0A000")


def test_sql_functions_are_called_with_their_privileges(server):
    with fresh(server) as c:
        c.rows("CREATE FUNCTION g.next(agtype) RETURNS int RETURN $1::int + 1; CREATE ROLE caller")
        same(cypher(c, "MATCH (p {n: 3}) RETURN pg_catalog.sqrt(25), pg_catalog.repeat('ab', 2), pg_catalog.sqrt(p.n::float * 3), g.next(p.n)", 4),
             [[5.0, "abab", 3.0, 4]])
        fails(c, statement("RETURN g.absent(1)"), "42883")
        fails(c, "CREATE VIEW called AS " + statement("RETURN g.next(1)"), "0A000")
        c.rows("REVOKE ALL ON FUNCTION g.next FROM PUBLIC; GRANT USAGE ON SCHEMA g TO caller; SET ROLE caller")
        fails(c, statement("RETURN g.next(1)"), "42501")


def test_operators_agree_with_jsonb(server):
    """With and without a GIN index."""
    values = ['{}', '[]', '1', '"a"', '{"a": 1}', '{"a": 1.0, "b": [1, "a"]}', '{"a": null}', '{"b": ["a"]}', '{"b": {"a": 1}}',
              '["a", 1, {"a": 1}]', '[["a"]]', '[{"a": 1, "b": 2}]', '{"b": []}']
    with fresh(server) as c:
        c.rows("CREATE TEMP TABLE doc (id serial, j jsonb, a agtype GENERATED ALWAYS AS (j::agtype) STORED)")
        c.rows("INSERT INTO doc (j) VALUES " + ", ".join(f"('{value}')" for value in values))
        c.rows("INSERT INTO doc (j) SELECT to_jsonb(i) FROM generate_series(2, 3000) i")
        tests = [(f"{op} '{value}'",) * 2 for value in values for op in ("@>", "<@")] + [("? 'a'",) * 2]
        tests += [(f"""{op} '["a", "b"]'""", f"{op} '{{a,b}}'") for op in ("?|", "?&")]
        tests += [("->> 'a' LIKE '1%'",) * 2, ("->> -3 = 'a'",) * 2, ("""#>> '["b", 1]' = 'a'""", "#>> '{b,1}' = 'a'")]
        for _ in range(2):
            for ours, theirs in tests:
                same(*(c.rows(f"SELECT id FROM doc WHERE {test} ORDER BY id") for test in (f"a {ours}", f"j {theirs}")), ours)
            c.rows("CREATE INDEX ON doc USING gin (a); ANALYZE doc")
        expect("Index" in c.value("""EXPLAIN SELECT id FROM doc WHERE a @> '{"a": 1}'"""), "the index is not used")


def test_operators_on_maps_and_lists(server):
    with fresh(server) as c:
        same(flat(c, "MATCH (p) WHERE properties(p) @> {n: 2} RETURN p.n"), [2])
        same(flat(c, "WITH {a: {b: [7]}} AS m RETURN [m ? 'a', m ?| ['x'], m ?& ['a', 'b'], {} <@ m, m #> ['a', 'b', 0], null ? 'a']"),
             [[True, False, False, True, 7, None]])


def test_names_stay_free_until_installed(server):
    with Client(server) as c:
        c.rows("CREATE DATABASE own")
    with Client(server, database="own") as c:
        c.rows("""CREATE TYPE agtype AS (a int); CREATE TABLE t (x agtype);
            CREATE FUNCTION create_graph(text) RETURNS int RETURN 7;
            CREATE FUNCTION cypher(text, text) RETURNS SETOF record LANGUAGE sql AS 'SELECT 8'""")
        same(c.value("SELECT create_graph('g')"), "7")
        same(c.value("SELECT * FROM cypher('g', 'x') AS (a int)"), "8")
        same(c.value("SELECT count(*) FROM pg_extension WHERE extname = 'age'"), "0")


def test_text_forms_and_casts(server):
    with fresh(server, "CREATE (:P {name: 'A', n: 1.0})-[:K]->(:P:Q)") as c:
        c.rows("CREATE EXTENSION IF NOT EXISTS age; LOAD 'age'; SET search_path = ag_catalog, public")
        fails(c, "LOAD 'other'", "0A000")
        same(c.value(statement("MATCH p = ()-->() RETURN p")),
             '[{"id": 1, "label": "P", "properties": {"n": 1.0, "name": "A"}}::vertex, '
             '{"id": 281474976710657, "label": "K", "end_id": 2, "start_id": 1, "properties": {}}::edge, '
             '{"id": 2, "label": "P:Q", "properties": {}}::vertex]::path')
        same(c.rows("""SELECT * FROM cypher('g', $$RETURN 1, 2.5, 'é', true, {a: [1]}, '2020-01-02', null, 3$$)
                AS (a int, b float8, c text, d bool, e jsonb, f date, g int, h numeric(4, 1))"""),
             [["1", "2.5", "é", "t", '{"a": [1]}', "2020-01-02", None, "3.0"]])
        fails(c, "SELECT * FROM cypher('g', 'RETURN [1]') AS (a int)", "22023")
        fails(c, statement("RETURN 1, 2"), "42804")
        fails(c, statement("RETURN 1", graph="nowhere"), "3F000")
        fails(c, "SELECT cypher('g', 'RETURN 1')", "0A000")
        fails(c, "SELECT '{1: 2}'::agtype", "22P02")
        fails(c, "SELECT drop_graph('g')", "2BP01")
        fails(c, "SELECT drop_graph('public', true)", "3F000")


def test_lists_arrays_and_vectors(server):
    with fresh(server) as c:
        same(c.rows("""SELECT * FROM cypher('g', $$RETURN [2, null, 1], ['a,b', 'NULL'], ['2020-01-02'], [], null,
                ['x', [1]], 7$$) AS (a int[], b text[], c date[], d real[], e int[], f jsonb[], g int[])"""),
             [["{2,NULL,1}", '{"a,b","NULL"}', "{2020-01-02}", "{}", None, r'{"\"x\"",[1]}', "{7}"]])
        same(c.rows("SELECT * FROM cypher('g', 'MATCH (a) RETURN labels(a) ORDER BY a.n DESC') AS (l text[])"),
             [["{P,Q}"], ["{P}"], ["{P}"]])
        same(c.rows("SELECT * FROM cypher('g', 'CREATE (a {v: [1]}) RETURN a.v, a.w') AS (v int[], w int[])"),
             [["{1}", None]])
        same(c.value("SELECT count(*) FROM cypher('g', 'MATCH (a {v: [1]}) RETURN a') AS (a agtype)"), "1")
        fails(c, "SELECT * FROM cypher('g', 'RETURN [[1]]') AS (a int[])", "22023")
        same(c.rows("SELECT to_agtype('{{1,2,3},{4,5,NULL}}'::int[]), to_agtype('{}'::int[])"), [["[[1, 2, 3], [4, 5, null]]", "[]"]])
        c.rows("CREATE EXTENSION IF NOT EXISTS vector")
        same(c.rows("""SELECT * FROM cypher('g', 'RETURN $v[1], $v', agtype_build_map('v', '[0.1,2.5]'::vector))
                AS (a real, v vector(2))"""), [["2.5", "[0.1,2.5]"]])


def test_joins_views_and_parameters(server):
    with fresh(server) as c:
        same(c.rows("""SELECT id, m FROM generate_series(1, 2) id, cypher('g',
                $$MATCH ({n: $n})-->(b) RETURN b.n$$, agtype_build_map('n', id)) AS r (m int) ORDER BY 1"""),
             [["1", "2"], ["2", "3"]])
        c.rows(f"CREATE VIEW reached AS {statement(REACHED)}")
        same(c.rows("SELECT * FROM reached WHERE c0 > 2"), [["3"]])
        c.rows("DROP VIEW reached")
        c.send(parse("SELECT * FROM cypher('g', 'CREATE (a {s: $s}) RETURN a.s', $1) AS (s text)"),
               bind([b"""{"s": "'); DROP TABLE x; $$"}"""]), execute(), SYNC)
        same([m.columns() for m in c.until_ready() if m.kind == "D"], [[b"'); DROP TABLE x; $$"]])
        fails(c, statement("RETURN $missing"), "42P02")
        c.rows('SELECT create_graph(\'a"; b\')')
        same(flat(c, "CREATE (a:`x\"'`) RETURN labels(a)", graph='a"; b'), [["x\"'"]])
        c.rows('SELECT drop_graph(\'a"; b\', true)')


def test_property_index(server):
    with fresh(server, "UNWIND range(1, 2000) AS i CREATE (:P {n: i})") as c:
        c.rows("CREATE UNIQUE INDEX by_n ON g._ag_label_vertex ((properties -> 'n')); ANALYZE")
        for text in ("MATCH (a:P {n: 7.0}) RETURN a.n", "MATCH (a) WHERE a.n = $n RETURN a.n"):
            expect("by_n" in str(c.rows("EXPLAIN " + statement(text, 1, {"n": 7}))), text)
            same(flat(c, text, parameters={"n": 7}), [7])
        fails(c, statement("CREATE ({n: 7})"), "23505")


def test_clauses_see_earlier_ones(server):
    with fresh(server) as c:
        same(flat(c, "MATCH (a {n: 3}) CREATE (a)-[:K]->({n: 4}) WITH 1 AS x " + REACHED), [2, 3, 4])
        same(flat(c, "MATCH (a {n: 4}) UNWIND [1, 2, 3] AS i SET a.n = a.n + i RETURN a.n"), [10] * 3)
        same(flat(c, "UNWIND [5, 5, 6] AS i MERGE (a:M {n: i}) RETURN count(DISTINCT a)"), [2])
        fails(c, statement("MATCH (a:M) SET a.x = 1 WITH a MATCH (b {n: 2}) DELETE b"), "23503")
        same(flat(c, "MATCH (a) RETURN count(a.x)"), [0], "the failed statement left nothing")
        cypher(c, "MATCH (b {n: 2}) DETACH DELETE b")
        same(flat(c, REACHED), [])


def test_snapshots(server):
    with fresh(server) as c, Client(server) as old:
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ")
        same(flat(old, REACHED), [2, 3])
        c.rows("BEGIN")
        cypher(c, "MATCH ()-[e {w: 2}]->() DELETE e")
        same((flat(c, REACHED), flat(old, REACHED)), ([2], [2, 3]))
        c.rows("ROLLBACK")
        same(flat(c, REACHED), [2, 3])
        c.rows("DELETE FROM g._ag_label_edge WHERE properties -> 'w' = 2")
        same([flat(x, REACHED) for x in (old, c, old, c)], [[2, 3], [2]] * 2)
        old.rows("COMMIT; BEGIN READ ONLY")
        fails(old, statement("CREATE ()"), "25006")


def test_serializable_traversals_conflict(server):
    with fresh(server) as c, Client(server) as d:
        flat(c, REACHED)
        for x in (c, d):
            x.rows("BEGIN ISOLATION LEVEL SERIALIZABLE")
            same(flat(x, REACHED), [2, 3])
        outcomes = [error_of(x.run("INSERT INTO g._ag_label_edge VALUES (DEFAULT, 'K', 3, 1, '{}'); COMMIT"))
                    for x in (c, d)]
        same(outcomes, [None, "40001"])


def test_concurrent_sets_lose_nothing(server):
    def add(_):
        with Client(server) as own:
            for _ in range(40):
                cypher(own, "MATCH (a:Q) SET a.n = a.n + 1")
    with fresh(server) as c, ThreadPoolExecutor(3) as pool:
        list(pool.map(add, range(3)))
        same(flat(c, "MATCH (a:Q) RETURN a.n"), [123])


def test_privileges_and_policies(server):
    with fresh(server) as c:
        same(flat(c, REACHED), [2, 3], "the topology is cached now")
        walk = "SELECT id FROM cypher_traverse('g', '[]', '{}', 1, 1, 9, 1, NULL)"
        c.rows("CREATE ROLE reader; SET ROLE reader")
        for sql in (statement(REACHED), walk, "SELECT create_graph('mine')"):
            fails(c, sql, "42501")
        c.rows("RESET ROLE; GRANT USAGE ON SCHEMA g TO reader; GRANT SELECT ON g._ag_label_vertex TO reader; SET ROLE reader")
        for sql in (statement(REACHED), walk, statement("CREATE ()"), statement("MATCH (a) SET a.x = 1"),
                    "SELECT drop_graph('g', true)", "SELECT agtype_fetch_path('g', '[1, 281474976710657, 2]')"):
            fails(c, sql, "42501")
        c.rows("RESET ROLE; GRANT SELECT ON g._ag_label_edge TO reader; SET ROLE reader")
        same(flat(c, REACHED), [2, 3])
        c.rows("""RESET ROLE; ALTER TABLE g._ag_label_vertex ENABLE ROW LEVEL SECURITY;
            CREATE POLICY hide ON g._ag_label_vertex USING (properties -> 'n' <> 2)""")
        same(flat(c, REACHED), [2, 3], "the owner")
        c.rows("SET ROLE reader")
        same((flat(c, REACHED), flat(c, "MATCH ()-[e]-() RETURN e")), ([], []), "no path through a hidden vertex")
        c.rows("RESET ROLE")
        same(flat(c, REACHED), [2, 3], "the owner again")


def test_a_session_checks_its_traversals_again(server):
    """It remembers what a traversal reads, until a definition, a privilege or the role changes."""
    with fresh(server) as owner, Client(server) as c:
        owner.rows("""CREATE ROLE walkers; CREATE ROLE walker IN ROLE walkers; CREATE ROLE idler;
            GRANT USAGE ON SCHEMA g TO PUBLIC; GRANT SELECT ON g._ag_label_vertex TO PUBLIC;
            GRANT SELECT ON g._ag_label_edge TO walkers""")
        for client, change, reached in (
                (c, "SET ROLE walker", [2, 3]), (c, "SET ROLE idler", None), (c, "SET ROLE walker", [2, 3]),
                (owner, "REVOKE walkers FROM walker", None), (owner, "GRANT walkers TO walker", [2, 3]),
                (owner, "REVOKE SELECT ON g._ag_label_edge FROM walkers", None),
                (c, "RESET ROLE; BEGIN; GRANT SELECT ON g._ag_label_edge TO walker; SET ROLE walker", [2, 3]),
                (c, "ROLLBACK; SET ROLE walker", None), (owner, "GRANT SELECT ON g._ag_label_edge TO walker", [2, 3]),
                (owner, "ALTER TABLE g._ag_label_edge ENABLE ROW LEVEL SECURITY", []), (c, "RESET ROLE", [2, 3]),
                (owner, "ALTER TABLE g._ag_label_edge DISABLE ROW LEVEL SECURITY", [2, 3]),
                (c, "BEGIN; DELETE FROM g._ag_label_edge WHERE start_id = 2", [2]), (c, "ROLLBACK", [2, 3])):
            client.rows(change)
            for _ in range(2):
                if reached is None:
                    fails(c, statement(REACHED), "42501")
                else:
                    same(flat(c, REACHED), reached, change)
        for weight in [*range(12), 1, 2] * 2:  # more filters than it remembers
            same(flat(c, f"MATCH ()-[* {{w: {weight}}}]->(b) RETURN b.n"), [weight + 1] * (weight in (1, 2)))
        owner.rows("TRUNCATE g._ag_label_edge")
        same(flat(c, REACHED), [])


def test_declared_graph(server):
    with Client(server) as c:
        make_shop(c)

        def ask(text):
            return flat(c, text, graph="shop")
        same(ask("MATCH (p {name: 'Ann'}) RETURN properties(p)"),
             [{"id": 1, "name": "Ann", "born": "1990-01-02", "tags": ["x"]}])
        same(ask("MATCH (:Person {id: 1})-[:BOUGHT]->(i)<-[:BOUGHT]-(o) RETURN [i.price, o.name]"), [[2.5, "Cy"]])
        same(ask("MATCH ()-[e]->() RETURN count(DISTINCT e)"), [4], "dangling edges do not count")
        same(ask("MATCH p = (:Person {id: 1})-[*]->(:Item) RETURN [e IN relationships(p) | type(e)] ORDER BY length(p)"),
             [["BOUGHT"], ["KNOWS", "KNOWS", "BOUGHT"]])
        same(ask("MATCH (:Item)-[*1..2]-(p:Person) RETURN DISTINCT p.name AS n ORDER BY n"), ["Ann", "Bob", "Cy"])
        same(ask("MATCH (:Person {id: 3})-[e:BOUGHT]->() RETURN endNode(e).code"), ["tea"])
        same(ask("MATCH (a:Nothing)--(b) RETURN b") + ask("MATCH (a:Person {id: '1'}) RETURN a"), [])
        c.rows("UPDATE knows SET b = 1 WHERE a = 2")
        same(ask("MATCH (:Person {id: 1})-[:KNOWS*]->(p) RETURN p.id ORDER BY p.id"), [1, 2])
        fails(c, statement("CREATE ()", graph="shop"), "0A000")
        fails(c, "SELECT add_edge_table('shop', 'X', 'knows', 'a', 'Person', 'b', 'Item')", "42804")
        fails(c, "SELECT add_vertex_table('shop', 'X', 'bought')", "42P16")
        fails(c, "DROP TABLE knows", "2BP01")
        c.rows("CREATE ROLE guest; GRANT USAGE ON SCHEMA shop TO guest; SET ROLE guest")
        fails(c, statement("MATCH (p:Person) RETURN p", graph="shop"), "42501")


def test_catalogs(server):
    labels = "SELECT l.name, id, kind, relation FROM ag_label l JOIN ag_graph g ON graph = graphid WHERE g.name = '{}' ORDER BY id"
    vertices, edges = "g._ag_label_vertex", "g._ag_label_edge"
    own = [["_ag_label_vertex", "1", "v", vertices], ["_ag_label_edge", "2", "e", edges]]
    with Server(server.program) as alone, Client(alone) as c:
        fails(c, "TABLE ag_catalog.ag_graph", "42P01")
        same(c.value("SELECT to_regclass('ag_catalog.ag_graph')"), None)
        c.rows("CREATE EXTENSION age; SET search_path = public, ag_catalog")
        same(c.rows("SELECT count(*), to_regclass('ag_catalog.ag_label') FROM ag_graph"), [["0", "ag_catalog.ag_label"]])
        fresh(alone).close()
        make_shop(c)
        same(c.rows("SELECT name, namespace, graphid = namespace FROM ag_catalog.ag_graph ORDER BY 1"), [["g", "g", "t"], ["shop", "shop", "t"]])
        same(c.rows(labels.format("g")), [*own, ["P", "3", "v", vertices], ["Q", "4", "v", vertices], ["K", "5", "e", edges]])
        same(c.rows(labels.format("shop")), [[name, str(i + 1), kind, f'shop."{name}"'] for i, (name, kind) in
                                             enumerate((("Item", "v"), ("Person", "v"), ("BOUGHT", "e"), ("KNOWS", "e")))])
        c.rows("CREATE VIEW graphs AS SELECT name FROM ag_graph; CREATE ROLE ann; SET ROLE ann")
        same(c.rows(labels.format("g")), own, "without privileges")
        c.rows(f"""RESET ROLE; GRANT USAGE ON SCHEMA g TO ann; GRANT SELECT ON {vertices} TO ann; ALTER TABLE {vertices} ENABLE ROW LEVEL SECURITY;
            CREATE POLICY hide ON {vertices} USING (properties -> 'n' <> 3); SET ROLE ann""")
        same(c.rows(labels.format("g")), [*own, ["P", "3", "v", vertices]], "under a policy")
        c.rows("RESET ROLE; SELECT drop_graph(name, true) FROM ag_graph WHERE name = 'g'; RESET search_path")
        same(c.rows("TABLE graphs"), [["shop"]])


def test_prepared_cypher(server):
    """AGE's drivers send the query to age_prepare_cypher(), and then call cypher(NULL, NULL)."""
    call = "SELECT * FROM cypher(NULL, NULL) AS (v agtype)"
    with fresh(server) as c, Client(server) as other:
        fails(c, call, "55000")
        for arguments in ("NULL, 'RETURN 1'", "'g', NULL"):
            fails(c, f"SELECT age_prepare_cypher({arguments})", "22004")
        same(c.value("SELECT * FROM age_prepare_cypher('g', 'CREATE (a {n: 4}) RETURN a.n')"), "t")
        same(c.rows(call), [["4"]])
        c.rows(f"PREPARE again AS {call}; CREATE FUNCTION pg_temp.again() RETURNS agtype LANGUAGE plpgsql AS $$BEGIN RETURN ({call}); END$$")
        for text, value in (("MATCH (a) RETURN count(a)", "4"), (f"RETURN size('{'x' * 100000}')", "100000"), ("RETURN '$$'", '"$$"')):
            c.rows(f"SELECT age_prepare_cypher('g', $q${text}$q$)")
            for sql in (call, "EXECUTE again", "SELECT pg_temp.again()"):
                same(c.rows(sql), [[value]], sql)
        fails(other, call, "55000")
        fails(c, "SELECT * FROM cypher('g', NULL) AS (v agtype)", "42601")
        for definition in ("VIEW v AS {}", "MATERIALIZED VIEW v AS {}", "FUNCTION f() RETURNS agtype RETURN ({})",
                           "POLICY p ON g._ag_label_vertex USING (EXISTS ({}))"):
            fails(c, "CREATE " + definition.format(call), "0A000")
        c.rows("DISCARD ALL")
        fails(c, call, "55000")
        c.rows("CREATE ROLE preparer; SET ROLE preparer; SELECT age_prepare_cypher('g', 'MATCH (a) RETURN a')")
        fails(c, call, "42501")


def test_declared_keys_compare_as_in_sql(server):
    big = 10 ** 20  # its neighbours are the same float
    with Client(server) as c:
        c.rows("CREATE EXTENSION IF NOT EXISTS citext")
        for key, end, vertices, edges in (
                ("numeric", "numeric(30, 2)", (0, 10, big + 1, big + 2), (0, 10, big + 1)),
                ("citext", "citext", ("a", "B", "c", "d"), ("A", "b", "C")),
                ("varchar(3)", "text", ("a", "b", "c", "C"), ("a", "b", "c")),
                ("interval", "interval", ("1 day", "2 days", "3 days", "4 days"), ("24h", "48h", "72h"))):
            c.rows(f"""BEGIN; CREATE TABLE kv (k {key} PRIMARY KEY, n serial);
                CREATE TABLE ke (x int, y numeric, a {end}, b {end}, PRIMARY KEY (x, y));
                INSERT INTO kv VALUES {", ".join(f"('{k}')" for k in vertices)};
                INSERT INTO ke VALUES (0, {big + 1}, '{edges[0]}', '{edges[1]}'), (0, {big + 2}, '{edges[1]}', '{edges[2]}');
                SELECT declare_graph('k'); SELECT add_vertex_table('k', 'V''s', 'kv');
                SELECT add_edge_table('k', 'E', 'ke', 'a', 'V''s', 'b', 'V''s')""")
            for path in ("-->()-->", "-[*2]->"):
                same(cypher(c, f"MATCH (a){path}(b) RETURN a.n, b.n", 2, graph="k"), [[1, 3]], key + path)
            fails(c, 'DROP VIEW k."V\'s"', "2BP01")
            c.rows("ROLLBACK")


def test_rand_is_drawn_once_for_each_use(server):
    with fresh(server) as c:
        rows = "UNWIND range(1, 200) AS i "
        same(flat(c, rows + "RETURN DISTINCT CASE toInteger(rand() * 2) WHEN 0 THEN 0 WHEN 1 THEN 1 END AS v ORDER BY v"), [0, 1])
        same(flat(c, rows + "RETURN DISTINCT any(x IN [1] WHERE rand() < 0.5) AS v ORDER BY v"), [False, True])
        for text, count in ((rows + "RETURN [x IN [1] | rand()]", 200), (rows + "RETURN [x IN [rand()] | x]", 200),
                            ("MATCH (a) RETURN [x IN [1] | rand()]", 3),
                            ("UNWIND [1, 1, 1] AS i RETURN [x IN [1] | rand()]", 3),
                            ("UNWIND [y IN [1, 2] | [x IN [1] | rand()]] AS v RETURN v", 2)):
            same(len({value for value, in flat(c, text)}), count, text)


def test_many_rows_are_looked_up_in_one_long_list(server):
    """Of 1 to 300, the list has the hundred multiples of 3, as floats. With a NULL in it the others are unknown."""
    with fresh(server) as c:
        for more, counts in ("[]", [100, 200]), ("[null, [1], 'a']", [100, 0]):
            text = f"WITH [x IN range(1, 100) | x * 3.0] + {more} AS l UNWIND range(1, 300) AS i WITH i, l WHERE "
            same([flat(c, text + test + " RETURN count(i)")[0] for test in ("i IN l", "NOT i IN l")], counts, more)


def test_more_hops_than_one_block_has_relations(server):
    """A chain of 42 edges has three paths of 40."""
    with fresh(server) as c:
        flat(c, "CREATE " + "-[:NEXT]->".join(f"(:Link {{n: {n}}})" for n in range(43)))
        same(flat(c, "MATCH (a:Link)" + "-[:NEXT]->()" * 39 + "-[:NEXT]->(b) RETURN a.n * 100 + b.n AS v ORDER BY v"), [40, 141, 242])


def test_rand_is_drawn_once_in_a_chain(server):
    with fresh(server) as c:
        rows = "UNWIND range(1, 200) AS i "
        for middle in ("rand()", "[x IN [1] | rand()][0]", "[(a {name: 'none'})-->() | 1][0] + rand()"):
            same(flat(c, rows + f"WITH i WHERE 0.5 < {middle} < 0.5 RETURN count(*)"), [0], middle)
        same(flat(c, rows + "RETURN DISTINCT 0 <= rand() < 0.5 AS v ORDER BY v"), [False, True])
        same(flat(c, "RETURN [null < rand() < 2, null < rand() < 0, -1 < rand() < 1 < 2]"), [[None, False, True]])
        same(flat(c, rows + "RETURN -1 < rand() < count(*)"), [True])


def test_rand_is_drawn_once_in_merge(server):
    with fresh(server) as c:
        rows = "UNWIND range(1, 200) AS i "
        same(flat(c, rows + "MERGE (n:Die {a: toInteger(rand() * 3), b: [x IN [2] | toInteger(rand() * x)]}) RETURN count(*)"), [200])
        same(flat(c, "MATCH (n:Die) RETURN count(*)"), [6])
        flat(c, "CREATE (:Hub)")
        flat(c, "MATCH (h:Hub) " + rows + "MERGE (h)-[:R {w: CASE toInteger(rand() * 2) WHEN 0 THEN 'a' WHEN 1 THEN 'b' END}]->(h)")
        same(flat(c, "MATCH (:Hub)-[r]->() RETURN r.w ORDER BY r.w"), ["a", "b"])
        same(len(flat(c, "MERGE (n:One {v: rand()}) RETURN *")), 1)


def test_every_kind_of_change_reaches_traversals(server):
    with Server(server.program, "--row-group-rows=1000") as own, Client(own) as c:
        c.rows("""CREATE TABLE v (n int PRIMARY KEY) PARTITION BY RANGE (n);
            CREATE TABLE low PARTITION OF v FOR VALUES FROM (0) TO (9); CREATE TABLE high PARTITION OF v DEFAULT;
            INSERT INTO v SELECT generate_series(0, 19); CREATE TABLE e (k int PRIMARY KEY, a int, b int);
            SELECT declare_graph('g'); SELECT add_vertex_table('g', 'V', 'v');
            SELECT add_edge_table('g', 'E', 'e', 'a', 'V', 'b', 'V')""")
        load = "INSERT INTO e SELECT k, 0, k % 19 + 1 FROM generate_series(1, 20000) k"
        for change, reached in (("", 0), ("BEGIN; " + load, 19), ("ROLLBACK", 0), (load, 19), ("VACUUM", 19),
                                ("DELETE FROM high WHERE n = 19", 18), ("ALTER TABLE v DETACH PARTITION high", 8),
                                ("TRUNCATE e", 0)):
            c.rows(change)
            same(flat(c, "MATCH ({n: 0})-[*]->(b) RETURN count(DISTINCT b)"), [reached], change)


def test_explosions_obey_limits(server):
    with fresh(server, "UNWIND range(1, 12) AS i CREATE ({n: i})") as c:
        cypher(c, "MATCH (a), (b) CREATE (a)-[:K]->(b)")
        same(flat(c, "MATCH ({n: 1})-[*]->(b) RETURN count(DISTINCT b)"), [12])
        same(flat(c, "MATCH (a {n: 1}) RETURN EXISTS { (a)-[*]->({n: 13}) }"), [False])
        same(len(cypher(c, "MATCH p = ({n: 1})-[*40..]->() RETURN p LIMIT 3")), 3)
        limit = "SET statement_timeout = 200; "  # which the error takes back
        for text in ("MATCH ({n: 1})-[*]->() RETURN count(*)", "MATCH ({n: 1})-[*500..]->(b) RETURN b"):
            fails(c, limit + statement(text), "57014")
        many = "age_range('1', '200000')", "(SELECT jsonb_object_agg(i, i)::agtype FROM generate_series(1, 50000) i)"
        fails(c, f"{limit}SELECT agtype_has_labels(v, v) FROM (SELECT {many[0]} OFFSET 0) s (v)", "57014")
        fails(c, f"{limit}SELECT agtype_has_properties(v, v) FROM (SELECT {many[1]} OFFSET 0) s (v)", "57014")
        c.rows("SET statement_timeout = '60s'; SET work_mem = '1MB'")
        fails(c, statement("MATCH ({n: 1})-[*]->(b) SET b.x = 1"), "53200")
        fails(c, statement("RETURN range(1, 1000000000000)"), "54000")
        for text in ("RETURN " + "(" * 5000 + "1" + ")" * 5000, "RETURN 1" + "+1" * 5000, "RETURN " + "NOT " * 5000 + "true",
                     "MATCH ()" + "-->()" * 5000 + " RETURN 1", "WITH 1 AS a " * 5000 + "RETURN a",
                     "RETURN " + "[({x: " * 30 + "1" + "})-->() | 1]" * 30,
                     "CREATE ({x: " + "[({x: " * 30 + "1" + "})-->() | 1]" * 30 + "})",
                     "RETURN " + "CASE " * 40 + "1" + " WHEN 1 THEN 1 WHEN 2 THEN 2 END" * 40):
            fails(c, statement(text), "54001")
        same(flat(c, "UNWIND [1, 2] AS a " + "WITH a + a AS a " * 60 + "WHERE a < 2 ^ 61 RETURN a"), [2 ** 60])
        fails(c, "SELECT '" + "[" * 5000 + "'::agtype", "22P02")


def test_dump_and_restart(server):
    def check(c):
        same(flat(c, REACHED), [2, 3])
        same(flat(c, "MATCH (:Person {id: 1})-[*]->(:Item) RETURN count(*)", graph="shop"), [2])
        same(c.rows("TABLE reached"), [["2"], ["3"]])
        same(c.value("TABLE graphs"), "9")
        same(c.rows("TABLE a.stored UNION ALL TABLE a.constant UNION ALL TABLE a.declared"), [["2"], ["1"], ["2"]])
        same(c.rows("SELECT a.stored(), a.constant(), a.declared()"), [["2", "1", "2"]])
    with Server(server.program) as source, Server(server.program) as target:
        with fresh(source) as c:
            make_shop(c)
            c.rows(f"CREATE VIEW reached AS {statement(REACHED)}")
            c.rows("CREATE VIEW graphs AS SELECT count(*) FROM ag_graph, ag_catalog.ag_label WHERE graph = graphid")
            c.rows("CREATE SCHEMA a")  # pg_dump sorts it before the graphs
            for name, text, graph in (("stored", "MATCH ({n: 1})-[*]->(b) RETURN count(b)", "g"),
                                      ("constant", "RETURN 1", "g"),
                                      ("declared", "MATCH (:Person {id: 1})-[:KNOWS*]->(b) RETURN count(b)", "shop")):
                c.rows(f"CREATE VIEW a.{name} AS {statement(text, graph=graph)}")
                c.rows(f"CREATE FUNCTION a.{name}() RETURNS int RETURN ({statement(text, graph=graph)})::int")
            c.rows("VACUUM")
        where = ["-h", "127.0.0.1", "-U", "postgres", "-p"]
        dump = subprocess.run(["pg_dump", *where, str(source.port)], capture_output=True, check=True).stdout
        done = subprocess.run([shutil.which("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", *where, str(target.port)],
                              input=dump, capture_output=True, check=False)
        same(done.returncode, 0, done.stderr)
        with Client(target) as c:
            check(c)
            same(flat(c, "CREATE (a) RETURN id(a)"), [4])
        source.stop()
        with Server(server.program, directory=source.directory) as again, Client(again) as c:
            check(c)


def test_numerics_keep_their_digits(server):
    """SQL's own results for the column are the reference."""
    digits = ["0", "0.1", "0.10000000000000000001", "0.09999999999999999999", "0.099999999999999999991", "19.99", "0.3333333333333333",
              "12345678901234.56", "1234567890123456.78", "1234567890123456.79", "9007199254740993", "9007199254740993.0",
              "9007199254740993.5", "9007199254740994", "9223372036854775807", "9223372036854775809", "18446744073709551615",
              "18446744073709551614", "1" + "0" * 30, "1" + "0" * 29 + "1", "9" * 30,
              "1234567890123456700000", "123456789012345000", "123456789012345000.0"]
    with Client(server) as c:
        c.rows(f"""CREATE TABLE account (id serial PRIMARY KEY, n numeric);
            INSERT INTO account (n) SELECT n * sign FROM unnest('{{{",".join(digits)}}}'::numeric[]) n, unnest('{{1,-1}}'::int[]) sign;
            SELECT declare_graph('bank'); SELECT add_vertex_table('bank', 'A', 'account')""")

        def ask(text, columns):
            return c.rows(f"SELECT * FROM cypher('bank', $$ {text} $$) AS ({columns})")

        for value, wanted in (("a.n", "n"), ("-a.n", "-n"), ("abs(a.n)", "abs(n)"), ("[properties(a)][0].n", "n")):
            same(c.rows(f"""SELECT id, got FROM cypher('bank', $$ MATCH (a) RETURN a.id, {value} $$) AS (id int, got numeric)
                JOIN account USING (id) WHERE got IS DISTINCT FROM {wanted}"""), [], value)
        same(ask("MATCH (a) RETURN a.id ORDER BY a.n, a.id", "id int"), c.rows("SELECT id FROM account ORDER BY n, id"))
        same(ask("MATCH (a) RETURN count(DISTINCT a.n)", "n int"), c.rows("SELECT count(DISTINCT n) FROM account"))
        for operator in ("=", "<"):
            same(ask(f"MATCH (a), (b) WHERE a.n {operator} b.n RETURN a.id, b.id ORDER BY a.id, b.id", "a int, b int"),
                 c.rows(f"SELECT a.id, b.id FROM account a JOIN account b ON a.n {operator} b.n ORDER BY 1, 2"), operator)
        for literal in ("19.99", "0.3333333333333333", "-1234567890123456.78", "9007199254740993"):
            same(ask(f"MATCH (a) WHERE a.n = {literal} RETURN a.id ORDER BY a.id", "id int"),
                 c.rows(f"SELECT id FROM account WHERE n = {literal} ORDER BY id"), literal)
        same(ask("RETURN toInteger(9007199254740993.5), toFloat(0.10000000000000000001)", "i int8, f text"), [["9007199254740993", "0.1"]])
        same(ask("RETURN [.12345678901234567890]", "j json"), [["[0.12345678901234567890]"]])
        c.rows("CREATE TABLE kept WITH (tier = columns) AS SELECT id, to_agtype(n) AS a FROM account; CREATE INDEX ON kept (a, id)")
        c.rows("VACUUM kept")
        same(c.rows("SELECT id FROM kept WHERE a::text::agtype = a ORDER BY a, id"), c.rows("SELECT id FROM account ORDER BY n, id"))


if __name__ == "__main__":
    main(Server)
