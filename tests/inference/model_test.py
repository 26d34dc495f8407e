#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Models as catalog objects, and predict() on models whose results can be worked out by hand.

    build/venv/bin/python tests/inference/model_test.py DBASPOT [TEST...]
"""

import base64
import json
import random
import struct
import time

from models import (BOOL, DOUBLE, FLOAT, FLOAT16, INT64, STRING, UINT8, attribute, create, field, graph, linear, model, node,
                    port, runtime_flag, tensor, unary)

from answers import column, equal, fails, outcome  # isort: skip
from fixture import STEADY, Cluster, case, sql
from label_test import literal as quoted, tool
from wire import Client, Server, bind, error_of, execute, expect, main, message, parse, wait_for

RUNTIME = runtime_flag()


def test_a_missing_runtime_is_reported(program):
    for flags in ((), ("--onnxruntime=/nonexistent/libonnxruntime.so",), ("--onnxruntime=libm.so.6",)):
        with Server(program, *flags) as server, Client(server) as c:
            found = outcome(c, create("m", linear(1)), messages=True)
            expect(found[1] == "55000" and "ONNX Runtime" in found[2], found)
            fails(c, "SELECT predict('m', 1)", "42704")


def test_bad_models_are_refused(program):
    good = linear(1, 2)
    outside = tensor("w", FLOAT, [1], b"") + field(13, field(1, "location") + field(2, "weights.bin")) + field(14, 1)
    sparse = field(1, outside)
    in_attribute = [field(5, outside), field(10, outside), field(22, sparse), field(23, field(2, outside)),
                    field(6, field(5, outside)), field(11, field(1, field(5, field(5, outside))))]
    hidden = [field(7, field(5, outside)), field(7, field(15, sparse)), field(7, field(5, field(14, 1))),
              field(20, field(1, field(5, outside))), field(20, field(2, field(5, outside))),
              *(field(7, field(1, field(5, content))) for content in in_attribute),
              *(field(25, field(7, field(5, content))) for content in in_attribute),
              *(field(25, field(11, content)) for content in in_attribute)]
    deep = b""
    for _ in range(200):
        deep = field(1, field(5, field(6, deep)))
    with Server(program, RUNTIME, "--model-storage=1MB") as server, Client(server) as c:
        for part in hidden:
            found = outcome(c, create("m", good + part), messages=True)
            expect(found[1] == "0A000" and "outside file" in found[2], f"{part}: {found}")
        for domain, operator in (("com.microsoft", "EPContext"), ("ai.onnx.contrib", "PyOp"), ("com.microsoft.nchwc", "Conv")):
            fails(c, create("m", good + field(7, field(1, node(operator, "x", "z", domain=domain)))), "0A000")
        for content in (b"", b"not a model", good[:-3], good + field(7, deep), unary("NoSuchOperator", FLOAT, None, 1),
                        unary("Sqrt", STRING, None, 1)):
            fails(c, create("m", content), "22023")
        for content in (unary("Identity", FLOAT16, None, 1), unary("Identity", FLOAT), unary("Identity", FLOAT, None, None, None)):
            fails(c, create("m", content), "0A000")
        fails(c, create("m", good + field(7, field(15, field(3, 1 << 20, 1 << 20)))), "54000")
        fails(c, create("m", linear(*[1] * 300000)), "54000")
        fails(c, create("m" * 64, good), "42622")
        fails(c, "SELECT dbaspot.create_model('m', NULL)", "22004")
        equal(c.rows("TABLE dbaspot.models"), [])
        chance = random.Random(1)  # a damaged model is refused or runs, and the server lives
        for _ in range(150):
            damaged = bytearray(good)
            damaged[chance.randrange(len(good))] = chance.randrange(256)
            found = outcome(c, f"BEGIN; {create('m', bytes(damaged))}; SELECT predict('m', i, i) FROM generate_series(1, 3) i")
            expect(found[:2] != ("error", "XX000"), damaged)
            c.rows("ROLLBACK")


def test_arguments_and_results(program):
    difference = model([node("Sub", "a,b", "d"), node("Greater", "a,b", "more")], [port(n, DOUBLE, None) for n in "ab"],
                       [port("d", DOUBLE, None), port("more", BOOL, None)])
    one_for_all = model([node("ReduceSum", "x", "y")], [port("x", FLOAT, None, 1)], [port("y", FLOAT, None, 1)])
    with Server(program, RUNTIME) as server, Client(server) as c:
        c.rows("CREATE EXTENSION vector")
        for name, content in dict(dot=linear(1, 10, 100), five=linear(1, 2, 3, 4, 5), one=linear(1, 10, 100, batch=1),
                                  four=linear(1, 10, 100, batch=4), minus=difference, neg=unary("Neg", FLOAT, None, None),
                                  grid=unary("Neg", INT64, None, 2, 2), byte=unary("Identity", UINT8, None),
                                  words=unary("Identity", STRING, None, 2), total=one_for_all).items():
            c.rows(create(name, content))
        for call, wanted in {
                "predict('dot', 1, 2.0, '3')": "321", "predict('dot', ARRAY[1, 2, 3])": "321", "predict('dot', '[1,2,3]')": "321",
                "dbaspot.predict('public.DOT@1', '[1,2,3]'::vector)": "321", "predict('dot', '{1,2,3}')": "321",
                "predict('dot', 1, NULL, 3)": None, "predict('dot', ARRAY[1, NULL, 3])": None, "predict('dot', 'NaN', 1, 1)": "NaN",
                "predict_array('dot', 1, 2, 3)": "{321}", "pg_typeof(predict('dot', 1, 2, 3))": "real",
                "predict('minus', 5, 3)": "2", "predict('minus', b => 5, a => 3)": "-2", "predict_output('minus', 'more', 5, 3)": "t",
                "predict('neg', 1, 2)::vector <-> '[2,2]'": "5", "predict('grid', 1, 2, 3, 4)": "{{-1,-2},{-3,-4}}",
                "predict('byte', 255)": "255", "predict('words', 'é', repeat('a', 20))": "{é," + "a" * 20 + "}",
                "predict('words', ARRAY['', 'b'])": '{"",b}'}.items():
            equal((call, c.value(f"SELECT {call}")), (call, wanted))
        for call, code in {
                "predict('dot', 1, 2)": "42804", "predict('dot', 1, 2, 3, 4)": "42804", "predict('dot')": "42804", "predict()": "22023",
                "predict('dot', ARRAY[1, 2])": "22000", "predict('neg', '{}')": "22000", "predict('byte', 256)": "22003",
                "predict('minus', a => 1, c => 2)": "42804", "predict('minus', a => 1, a => 2)": "42804", "predict(user, 1)": "22023",
                "predict('dot@2', 1, 2, 3)": "42704", "predict_proba('dot', 1, 2, 3)": "42704", "predict('dot', now(), 1, 1)": "42846",
                "predict('total', i) FROM generate_series(1, 5) i": "22000"}.items():
            fails(c, f"SELECT {call}", code)
        c.rows("""CREATE TABLE t AS SELECT i, (i % 7)::real a, (i % 11)::real b, (i % 13)::real c, nullif(i % 5, 0) n
                  FROM generate_series(1, 5003) i; CREATE TABLE e (v vector(2))""")
        for wrong in ("predict('five', a, b, c, a, b) <> 5 * a + 7 * b + 3 * c",
                      "i % 3 = 0 AND predict('five', a, b, c, a, b) <> 5 * a + 7 * b + 3 * c",
                      *(f"predict('{name}', a, n, c) IS DISTINCT FROM a + 10 * n + 100 * c" for name in ("dot", "one", "four")),
                      "predict('neg', array_fill(a, ARRAY[1 + i / 3 % 4])) <> array_fill(-a, ARRAY[1 + i / 3 % 4])"):
            equal((wrong, c.value(f"SELECT count(*) FROM t WHERE {wrong}")), (wrong, "0"))
        equal(c.rows("SELECT predict('byte', i % 2), count(*) FROM t GROUP BY predict('byte', i % 2) ORDER BY 1"), [["0", "2501"], ["1", "2502"]])
        equal(c.rows("INSERT INTO e SELECT predict('neg', a, b) FROM t WHERE i = 1 RETURNING v"), [["[-1,-1]"]])
        fails(c, "CREATE INDEX ON t (predict('byte', i))", "42P17")
        c.rows("CREATE FUNCTION predict(text, numeric) RETURNS text LANGUAGE sql AS $$SELECT 'mine'$$")
        equal(c.rows("SELECT predict('byte', 1), dbaspot.predict('byte', 1)"), [["mine", "1"]])


def test_cheap_filters_run_first(program):
    """The model fails for values above 255, so an answer shows that it never saw them."""
    with Server(program, RUNTIME) as server, Client(server) as c:
        c.rows(create("byte", unary("Identity", UINT8, None)))
        c.rows("""CREATE TABLE t AS SELECT i, i / 100 AS part FROM generate_series(0, 4999) i;
                  CREATE TABLE parts AS SELECT i AS part, 'p' || i AS name FROM generate_series(0, 49) i; ANALYZE;
                  CREATE VIEW scored AS SELECT * FROM t WHERE predict('byte', i) >= 90""")
        for rest in ("t WHERE predict('byte', i) >= 90 AND i / 100 = 0", "scored WHERE length(i::text) < 3",
                     "(SELECT part, predict('byte', i) p FROM t) s WHERE p >= 90 AND part = 0",
                     "t JOIN parts USING (part) WHERE predict('byte', i) >= 90 AND name = 'p0'",
                     "t WHERE predict('byte', i) >= 90 AND part IN (SELECT part FROM parts WHERE name = 'p0')"):
            equal(c.value(f"SELECT count(*) FROM {rest}"), "10")
        equal(column(c, "SELECT predict('byte', i) FROM t ORDER BY abs(i - 7) LIMIT 3"), ["6", "7", "8"])
        c.rows("""CREATE ROLE ann; GRANT SELECT ON t TO ann; SELECT dbaspot.grant_model('byte', 'ann');
                  ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (predict('byte', part) = 1); SET ROLE ann""")
        equal(c.value("SELECT count(*) FROM t WHERE 1 / part = 1"), "100")  # a policy stays first: hidden rows would divide by 0


def test_versions_and_dependencies(program):
    with Server(program, RUNTIME) as server, Client(server) as c, Client(server) as other:
        equal(c.value(create("m", linear(2))), "1")
        c.rows("CREATE VIEW v AS SELECT predict('m', 1) AS now, predict('m@1', 1) AS old")
        other.rows("PREPARE p AS SELECT predict('m', 1)")
        equal(c.value("BEGIN;" + create("m", linear(3))), "2")
        equal((c.rows("TABLE v"), other.value("EXECUTE p")), ([["3", "2"]], "2"))
        c.rows("COMMIT")
        equal(other.value("EXECUTE p"), "3")
        c.rows(f"BEGIN; {create('m', linear(4))}; ROLLBACK")
        fails(c, create("m", unary("Identity", STRING, None)), "42804")
        equal(c.rows("SELECT version, is_current, inputs, outputs, provider, sha256 = sha256(dbaspot.model_content('m@' || version)) "
                     "FROM dbaspot.models ORDER BY 1"),
              [[version, current, "x float[?,1]", "y float[?,1]", "cpu", "t"] for version, current in ("1f", "2t")])
        fails(c, "SELECT dbaspot.drop_model('m@2')", "55006")
        c.rows("SELECT dbaspot.set_current_model('m@1'); SELECT dbaspot.drop_model('m@2')")
        equal((other.value("EXECUTE p"), c.value(create("m", linear(5)))), ("2", "3"))
        c.rows(f"CREATE SCHEMA s; SET search_path = s, public; {create('m', linear(7))}")
        equal(c.rows("SELECT predict('m', 1), * FROM v"), [["7", "5", "2"]])
        expect("dbaspot.predict('public.m@1'" in c.value("SELECT pg_get_viewdef('v')"), "the view's definition")
        fails(c, "DROP SCHEMA s", "2BP01")
        c.rows("DROP SCHEMA s CASCADE; RESET search_path")
        other.close()
        wait_for(lambda: outcome(c, "CREATE DATABASE copied TEMPLATE postgres")[0] != "error", "the copy")
        with Client(server, database="copied") as copied:
            equal(copied.rows("TABLE v"), [["5", "2"]])
        fails(c, "SELECT dbaspot.drop_model('m')", "2BP01")
        c.rows("SELECT dbaspot.drop_model('m', true)")
        fails(c, "TABLE v", "42P01")
        equal(c.rows("TABLE dbaspot.models"), [])


def test_privileges(program):
    changes = [create("s.m", linear(1)), *(f"SELECT dbaspot.{call}" for call in (
        "drop_model('s.m')", "set_current_model('s.m@1')", "grant_model('s.m', 'bob')", "revoke_model('s.m', 'ann')",
        "set_model_owner('s.m', 'bob')"))]
    with Server(program, RUNTIME) as server, Client(server) as admin:
        admin.rows("""CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE eve; CREATE SCHEMA s; GRANT ALL ON SCHEMA s TO PUBLIC;
                      SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN""")
        admin.rows("CREATE DATABASE acme OWNER acme")
        with Client(server, user="ann") as ann, Client(server, user="bob") as bob, Client(server, user="acme", database="acme") as acme:
            fails(ann, create("m", linear(2)), "42501")
            ann.rows(create("s.m", linear(2)))
            fails(bob, "SELECT predict('s.m', 1)", "42501")
            equal(bob.rows("TABLE dbaspot.models"), [])
            ann.rows("CREATE VIEW s.v AS SELECT predict('s.m', 1); GRANT SELECT ON s.v TO bob")
            equal(bob.value("TABLE s.v"), "2")
            ann.rows("DROP VIEW s.v; SELECT dbaspot.grant_model('s.m', 'bob')")
            equal(bob.value("PREPARE p AS SELECT predict('s.m', 1); EXECUTE p"), "2")
            equal(bob.rows("SELECT owner, acl FROM dbaspot.models"), [["ann", "{ann=X/ann,bob=X/ann}"]])
            fails(bob, "SELECT dbaspot.model_content('s.m')", "42501")
            for change in changes:
                fails(bob, change, "42501")
                fails(ann, f"BEGIN READ ONLY; {change}", "25006")
                ann.rows("ROLLBACK")
            fails(admin, "DROP ROLE bob", "2BP01")
            ann.rows("SELECT dbaspot.revoke_model('s.m', 'bob')")
            fails(bob, "EXECUTE p", "42501")
            ann.rows("SELECT dbaspot.grant_model('s.m', 'public')")
            equal(bob.value("EXECUTE p"), "2")
            admin.rows("REVOKE USAGE ON SCHEMA s FROM PUBLIC")
            fails(bob, "SELECT predict('s.m', 1)", "42501")
            acme.rows(create("own", linear(2)))
            equal((column(acme, "SELECT name FROM dbaspot.models"), column(admin, "SELECT name FROM dbaspot.models")), (["own"], ["m"]))
            fails(acme, "SELECT dbaspot.grant_model('own', 'bob')", "42704")
        fails(admin, "DROP ROLE ann", "2BP01")
        admin.rows("REASSIGN OWNED BY ann TO eve; DROP ROLE ann; SELECT dbaspot.set_model_owner('s.m', 'bob'); DROP ROLE eve")
        admin.rows("DROP OWNED BY bob; DROP ROLE bob")
        equal(admin.rows("TABLE dbaspot.models"), [])


def test_pg_dump_carries_models(program):
    listing = "SELECT schema_name, name, version, is_current, owner, acl, sha256 FROM dbaspot.models ORDER BY 1, 2, 3"
    odd = '"S s"."a""@1"'
    with Server(program, RUNTIME) as source, Client(source) as c, Server(program, RUNTIME) as target, Client(target) as copy:
        for client in (c, copy):
            client.rows("CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN")
        c.rows('CREATE SCHEMA "S s"; CREATE ROLE gone')
        for weight in (2, 3, 4, 5):
            c.rows(create("m", linear(weight)))
        c.rows(f"""{create(odd, linear(*range(50000)))}; SELECT dbaspot.set_current_model('m@3'); SELECT dbaspot.drop_model('m@2');
            SELECT dbaspot.grant_model('m', 'bob'), dbaspot.grant_model('{odd}', 'public'), dbaspot.set_model_owner('m', 'ann');
            CREATE VIEW v AS SELECT predict('m', 1) AS now, predict('m@1', 1) AS old""")
        wanted = c.rows(listing)
        c.rows("SELECT dbaspot.grant_model('m', 'gone')")
        restored = tool("psql", target, "-Xq", "-v", "ON_ERROR_STOP=1", script=tool("pg_dump", source).stdout)
        expect(b'role "gone" does not exist, skipping' in restored.stderr, restored.stderr)
        equal((copy.rows(listing), copy.rows("TABLE v")), (wanted, [["4", "2"]]))
        copy.rows("CREATE DATABASE archived")
        tool("pg_restore", target, "-d", "archived", script=tool("pg_dump", source, "-Fc").stdout)
        with Client(target, user="postgres", database="archived") as archived:
            equal(archived.rows(listing), wanted)
        for schema, text in c.rows("SELECT objname, label FROM pg_seclabels ORDER BY label DESC"):  # again, in another order
            copy.rows(f"SECURITY LABEL ON SCHEMA {schema} IS {quoted(text)}")
        equal((copy.rows(listing), copy.value(create("m", linear(6)))), (wanted, "5"))

        def label(schema="public", **changes):
            value = dict(model="m", version=1, current=1, owner="ann", grantees=[], content=base64.b64encode(linear(9)).decode())
            return f"SECURITY LABEL ON SCHEMA {schema} IS {quoted(json.dumps(value | changes))}"

        fails(copy, label(), "42710")
        fails(copy, label("missing"), "3F000")
        for changes in (dict(version=0), dict(version=2 ** 31 - 1), dict(current="1"), dict(grantees=[1]), dict(model=""), dict(extra=1),
                        dict(content="?"), dict(version=9, content=""), dict(version=9, content="AAAA")):
            fails(copy, label(**changes), "22023")
        fails(copy, "SECURITY LABEL ON SCHEMA public IS NULL", "22023")
        with Client(target, user="bob", database="postgres") as bob:
            equal(bob.rows("SELECT FROM pg_seclabel UNION ALL SELECT FROM pg_seclabels"), [])
            fails(bob, label(model="new"), "42501")
            copy.rows("GRANT CREATE ON SCHEMA public TO bob")
            fails(bob, label(version=9), "42501")
            bob.rows(label(model="new", owner="postgres"))
            equal(bob.value("SELECT owner FROM dbaspot.models WHERE name = 'new'"), "bob")


def test_runs_are_bounded(program):
    body = graph([node("Identity", "go", "again"), node("Neg", "v", "w")], [port("i", INT64), port("go", BOOL), port("v", FLOAT, None, 1)],
                 [port("again", BOOL), port("w", FLOAT, None, 1)])
    ports = [port("x", FLOAT, None, 1)], [port("y", FLOAT, None, 1)]
    endless = model([node("Loop", "n,,x", "y", attribute("body", 5, field(6, body)))], *ports, [tensor("n", INT64, [], [1 << 60])])
    greedy = model([node("ConstantOfShape", "n", "big"), node("ReduceSum", "big", "sum"), node("Add", "x,sum", "y")], *ports,
                   [tensor("n", INT64, [1], [1 << 27])])
    with Server(program, RUNTIME, "--model-memory=64MB") as server, Client(server) as c:
        c.rows(";".join([create("endless", endless), create("greedy", greedy), create("fine", linear(2))]))
        fails(c, "SELECT predict('greedy', 1)", "53200")
        started = time.monotonic()
        c.rows("CREATE TABLE t AS SELECT generate_series(1, 5000) i; ANALYZE t")  # the optimiser tries conditions on its sample
        for query in ("SELECT predict('endless', 1)", "SELECT FROM t, t u WHERE predict('endless', t.i) > 0 AND t.i = u.i"):
            fails(c, f"SET statement_timeout = 200; {query}", "57014")
        expect(time.monotonic() - started < 10, "the run was not stopped")
        c.rows(";".join(create(f"m{i}", linear(i)) for i in range(70)))  # more than the cache holds
        expect(1 < int(c.value("SELECT count(provider) FROM dbaspot.models")) < 70, "the cache has no limit")
        equal(c.value("SELECT predict('fine', 1)"), "2")


@case
def test_models_survive_failover_and_restore(site):
    width = 5_000_000  # 20 MB
    lookup = model([node("Gather", "table,x", "y")], [port("x", INT64, None)], [port("y", FLOAT, None)],
                   [tensor("table", FLOAT, [width], bytes(4 * width - 4) + struct.pack("<f", 7))])
    use = f"""SET ROLE ann; SELECT predict('big', {width - 1}), predict('m', v), predict('m@1', v) FROM item
              WHERE predict('m', v) > 0 ORDER BY v <-> '[3,3]' LIMIT 1"""
    with Cluster(site.program, flags=(*STEADY, RUNTIME, "--cluster-timeout", "30s")) as cluster:
        leader = cluster.leader()
        with leader.connect() as c:
            c.send(parse("SELECT dbaspot.create_model('big', $1)"), bind([lookup], formats=[1]), execute(), message("S"))
            equal(error_of(c.until_ready()), None)
        sql(next(n for n in cluster.nodes if n is not leader), create("m", linear(1, 1)), create("m", linear(1, 10)),
            "CREATE EXTENSION vector; CREATE TABLE item (id int PRIMARY KEY, v vector(2)) WITH (shards = 2)",
            "INSERT INTO item SELECT i, ARRAY[i, i] FROM generate_series(1, 9) i",
            "CREATE ROLE ann; GRANT SELECT ON item TO ann; SELECT dbaspot.grant_model('m', 'ann'), dbaspot.grant_model('big', 'ann')")
        equal(sql(leader, "SELECT avg(v), sum(v) FROM item"), [["[5,5]", "[45,45]"]])
        site.backup(leader)
        leader.kill()
        equal(sql(cluster.leader(), use), [["7", "33", "6"]])
    site.restore("restored")
    equal(sql(site.start("restored", RUNTIME), use), [["7", "33", "6"]])


if __name__ == "__main__":
    main()
