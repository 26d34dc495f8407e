#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Orders, groups of filters, JSON paths, upserts, objects, calls of functions and notices."""

import itertools
import json
import random
import urllib.parse

import web
from web import Api, equal


def route(method, table, *pairs, **options):
    return f"{method} /v1/tables/{table}/rows?" + urllib.parse.urlencode([*pairs, *options.items()])


def test_pages_follow_any_order(server):
    api, chance = Api(server), random.Random(1)
    rows = [{"id": n, "a": chance.choice([None, 1, 2]), "j": {"k": chance.choice([None, "x", "y"])}} for n in range(25)]
    api.rows("CREATE TABLE paged (id int PRIMARY KEY, a int, j jsonb)")
    api.ok(route("POST", "paged"), rows)
    ways = ["", ".desc", ".asc.nullsfirst", ".desc.nullslast"]
    for first, second in itertools.product(ways, ways):
        wanted = rows
        for way, value in ((second, lambda row: row["j"]["k"]), (first, lambda row: row["a"])):
            nulls = [row for row in wanted if value(row) is None]
            others = sorted((row for row in wanted if value(row) is not None), key=value, reverse="desc" in way)
            wanted = nulls + others if way in (".desc", ".asc.nullsfirst") else others + nulls
        found, cursor = [], {}
        while cursor is not None:
            page = api.ok(route("GET", "paged", order=f"a{first},j->>k{second}", limit=4, shape="objects", **cursor))
            found += page["rows"]
            cursor = page["next"] and {"after": page["next"]}
        equal(found, wanted)
    api.rows("CREATE VIEW keyless AS TABLE paged")
    equal(api.ok(route("GET", "keyless", order="id.desc", offset=2, limit=2, select="id"))["rows"], [[22], [21]])
    api.rows("CREATE TABLE elder (id int PRIMARY KEY)")
    api.rows("CREATE TABLE heir () INHERITS (elder)")
    api.rows("INSERT INTO heir SELECT n % 3 FROM generate_series(1, 150) n")
    for table, options, wanted in (("elder", {}, [0, 1, 2] * 50), ("heir", {"order": "id", "limit": 7}, [0, 1, 2] * 50),
                                   ("keyless", {"order": "a", "limit": 2, "select": "id"}, [row["id"] for row in rows])):
        found, cursor = [], {}
        while cursor is not None:
            page = api.ok(route("GET", table, **options, **cursor))
            found += [row[0] for row in page["rows"]]
            cursor = page["next"] and {"after": page["next"]}
        equal(sorted(found), sorted(wanted))
    api.fails(400, "22023", route("GET", "keyless", after="x"))
    equal(api.rows("SELECT 1 AS id, 2 AS id, 3 AS id_2, 4 AS id", shape="objects"), [{"id": 1, "id_3": 2, "id_2": 3, "id_4": 4}])
    for bad in ({"order": "a.up"}, {"order": "a,"}, {"offset": "-1"}, {"offset": "eq.3"}, {"shape": "x"}, {"order": "a", "after": "00"},
                {"duplicates": "update"}):
        api.fails(400, "22023", route("GET", "paged", **bad))


def test_pages_follow_any_type_under_any_settings(server):
    api = Api(server)
    api.rows("CREATE TYPE pair AS (a int, b text)")
    api.rows("CREATE TABLE typed (id int PRIMARY KEY, at timestamptz, f float8, span interval, p pair, days date[], bytes bytea)")
    api.rows("""INSERT INTO typed SELECT g, timestamptz '2020-01-02' + g * interval '1h', 1 + g * 1e-15, make_interval(0, -1, 0, -1, g),
                CASE WHEN g < 5 THEN (g, 'x')::pair WHEN g < 7 THEN (NULL, NULL)::pair END, ARRAY[date '2020-01-01' + g], int4send(g)
                FROM generate_series(1, 7) g""")
    settings = ("DateStyle = 'SQL, DMY'", "TimeZone = 'Asia/Kolkata'", "extra_float_digits = 0", "IntervalStyle = sql_standard", "bytea_output = escape")
    for setting in settings:
        api.rows(f"ALTER ROLE CURRENT_USER SET {setting}")
    try:
        equal(api.rows("SHOW extra_float_digits"), [["0"]])
        for column, way in itertools.product(("at", "f", "span", "p", "days", "bytes"), ("", ".desc")):
            found, cursor = [], {}
            while cursor is not None and len(found) < 9:
                page = api.ok(route("GET", "typed", order=f"{column}{way},id{way}", limit=1, select="id", **cursor))
                found += page["rows"]
                cursor = page["next"] and {"after": page["next"]}
            equal((column, found), (column, sorted(([n] for n in range(1, 8)), reverse=bool(way))))
    finally:
        api.rows("ALTER ROLE CURRENT_USER RESET ALL")


def test_json_arrays_serve_as_lists_of_any_type(server):
    api = Api(server)
    for statement in ("CREATE EXTENSION IF NOT EXISTS citext", "CREATE EXTENSION IF NOT EXISTS vector", "CREATE TYPE tone AS ENUM ('low', 'high')",
                      "CREATE DOMAIN code AS text", "CREATE DOMAIN codes AS text[]",
                      "CREATE TABLE listed (id int PRIMARY KEY, e tone, es tone[], d code, ds codes, c citext, v vector(2))",
                      "INSERT INTO listed VALUES (1, 'low', '{low}', 'a', '{a}', 'Ab', '[1,2]'), (2, 'high', '{}', 'b', '{}', 'x', '[3,4]')"):
        api.rows(statement)
    for column, condition in (("e", 'in.["low"]'), ("es", 'contains.["low"]'), ("d", 'in.["a"]'), ("ds", 'eq.["a"]'), ("c", 'in.["aB"]'),
                              ("v", "eq.[1,2]"), ("v", "in.[[1,2]]")):
        equal((column, api.ok(route("GET", "listed", (column, condition), select="id"))["rows"]), (column, [[1]]))


def test_filters(server):
    api = Api(server)
    api.rows('CREATE TABLE f (id int PRIMARY KEY, t text, j jsonb, "or" int, "offset" int, l int[])')
    api.rows("""INSERT INTO f VALUES (1, 'a,b)', '{"n": 10, "o": {"l": ["x", "y"]}}', 1, 1, '{1,2}'),
                (2, 'c"', '{"n": 9, "0": true}', 2, 2, '{3}'), (3, NULL, NULL, 3, 3, NULL)""")
    for name, value, wanted in (
            ("or", "(id.eq.1,t.is.null)", [1, 3]), ("not.or", "(id.in.(1,2),id.eq.9)", [3]),
            ("or", r'(t.eq."a,b)",and(t.eq."c\"",not.or(id.eq.1,id.not.lt.3)))', [1, 2]),
            ("j->n", "gt.9", [1]), ("j->>n", "gt.5", [2]), ("j->o->l->>-1", "eq.y", [1]), ('j->>"0"', "eq.true", [2]),
            ("j", "has.o", [1]), ("and", '(j.contains.{"n": 9, "0": true})', [2]), ("l", "overlaps.{2,3}", [1, 2]),
            ("l", "contained.{3,4}", [2]), ("or", "eq.2", [2]), ('"offset"', "eq.3", [3]), ("j->>') OR true --", "eq.", [])):
        equal([row[0] for row in api.ok(route("GET", "f", (name, value)))["rows"]], wanted)
    for name, value in (("or", "()"), ("or", "(id.eq.1"), ("or", "(id.eq.1,)"), ("or", "(id)"), ("j->", "eq.1")):
        api.fails(400, "22023", route("DELETE", "f", (name, value)))
    api.fails(400, "54001", route("GET", "f", ("or", "(" + "or(" * 20 + "id.eq.1" + ")" * 21)))
    equal(api.ok(route("DELETE", "f", ("or", "(id.eq.1,id.eq.2)"), id="gt.1", select="id"))["rows"], [[2]])


def test_upserts(server):
    api = Api(server)
    api.rows("CREATE TABLE u (id serial PRIMARY KEY, code text UNIQUE, n int)")
    api.ok(route("POST", "u"), {"id": 10, "code": "a", "n": 1})
    equal(api.ok(route("POST", "u", duplicates="update"), [{"id": 10, "n": 2}, {"id": 11, "n": 3}])["rows"],
          [[10, "a", 2], [11, None, 3]])
    equal(api.ok(route("POST", "u", on_conflict="code"), {"code": "a", "n": 4})["rows"], [[10, "a", 4]])
    equal(api.ok(route("POST", "u", duplicates="ignore"), {"code": "a", "n": 5})["rows"], [])
    api.fails(400, "42P10", route("POST", "u", on_conflict="n"), {"n": 1})
    api.fails(400, "22023", route("POST", "u", duplicates="merge"), {"n": 1})
    api.rows("GRANT SELECT, INSERT ON u TO clerk")
    Api(server, "clerk").fails(403, "42501", route("POST", "u", duplicates="update"), {"id": 10, "n": 0})


def test_writes_need_only_the_privileges_of_their_columns(server):
    """The relations are named like built-in types, and found through the search path."""
    api, clerk = Api(server), Api(server, "clerk")
    api.rows("CREATE SCHEMA clerk AUTHORIZATION clerk")
    api.rows("CREATE TABLE clerk.date (id int PRIMARY KEY, name text, secret text DEFAULT 'x')")
    api.rows("CREATE VIEW clerk.point AS TABLE clerk.date")
    for key, relation in enumerate(("date", "point")):
        api.rows(f"GRANT SELECT (id, name), INSERT (id, name), UPDATE (name) ON clerk.{relation} TO clerk")
        equal(clerk.ok(route("POST", relation, select="id,name"), {"id": key, "name": "a"})["rows"], [[key, "a"]])
        equal(clerk.ok(route("PATCH", relation, id=f"eq.{key}", select="name"), {"name": "b"})["rows"], [["b"]])
        clerk.fails(403, "42501", route("PATCH", relation, id=f"eq.{key}", select="name"), {"secret": "y"})
        clerk.fails(403, "42501", route("PATCH", relation, id=f"eq.{key}"), {"name": "c"})
    clerk.fails(404, "42P01", route("POST", "absent"), {"id": 1})
    api.rows("DROP SCHEMA clerk CASCADE")


def test_functions(server):
    api = Api(server)
    api.rows("""CREATE FUNCTION pairs(items int[], doc jsonb DEFAULT '[]') RETURNS TABLE (n int, size int) LANGUAGE sql
                AS 'SELECT unnest(items), jsonb_array_length(doc)'""")
    equal(api.ok("POST /v1/functions/pairs?n=gt.1&order=n.desc&limit=2&shape=objects", {"doc": [0], "items": [1, 2, 3, 4]})["rows"],
          [{"n": 4, "size": 1}, {"n": 3, "size": 1}])
    equal(api.ok("POST /v1/functions/upper?schema=pg_catalog&shape=objects", ["a"])["rows"], [{"upper": "A"}])
    equal(api.ok("POST /v1/functions/current_database")["rows"], [["postgres"]])
    api.fails(400, "42883", "POST /v1/functions/pairs", {'items" => null) --': 1})
    api.fails(400, "22023", "POST /v1/functions/pairs", "1")
    api.rows("REVOKE EXECUTE ON FUNCTION pairs FROM PUBLIC")
    Api(server, "clerk").fails(403, "42501", "POST /v1/functions/pairs", {"items": []})


def test_objects_and_notices(server):
    api = Api(server)
    lines = api.ok("POST /v1/sql", {"sql": 'SELECT 1 AS "a""b", 2 AS c', "shape": "objects", "format": "jsonl"})
    equal(json.loads(lines.splitlines()[1]), {'a"b': 1, "c": 2})
    script = """DO $$ BEGIN RAISE NOTICE 'one'; RAISE WARNING 'two'; END $$; SELECT 1;
                DO $$ BEGIN FOR i IN 1..20000 LOOP RAISE NOTICE '%', i; END LOOP; END $$"""
    first, second, third = api.ok("POST /v1/batch", {"script": script})["results"]
    equal([(notice["severity"], notice["message"]) for notice in first["notices"]], [("NOTICE", "one"), ("WARNING", "two")])
    web.expect("notices" not in second and 100 < len(third["notices"]) < 20000, "the notices are misplaced or unbounded")


web.wire.main(web.Server)
