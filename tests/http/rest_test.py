#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The REST routes on one server."""

import email.utils
import http.client
import json
import re
import socket
import subprocess
import time

import web
from web import PASSWORD, Api, equal, expect, wait_for


def test_values(server):
    api = Api(server)
    equal(api.ok("POST /v1/sql", {"sql": "SELECT $1::int + 1 AS n", "params": [41]}),
          {"columns": [{"name": "n", "type": "int4"}], "rows": [[42]], "command": "SELECT", "row_count": 1})
    for kind, value in [("text", 'a"\\\n\x01\u20ac\U0001f600'), ("text", ""), ("text", None), ("bool", False),
                        ("float8", 1e300), ("float8", "NaN"), ("float4", "-Infinity"), ("int8", str(2**63 - 1)),
                        ("jsonb", {"a": [1, None]}), ("bytea", "\\x00ff"), ("date", "2024-02-29"), ("int[]", []),
                        ("text[]", ["NULL", None, "", '{"\\,']), ("int[]", [[1, 2], [3, None]]), ("jsonb[]", [{"a": "b"}])]:
        equal(api.rows(f"SELECT $1::{kind}", value), [[value]])
    digits = "123456789012345678901234567890.000000000000000000000000000001"
    equal(api.ok("POST /v1/sql", f'{{"sql": "SELECT $1::numeric", "params": [{digits}]}}')["rows"], [[digits]])
    equal([api.rows(""), api.rows("SELECT")], [[], [[]]])


def test_text_values(server):
    api = Api(server)
    query = """SELECT '{"n": 9007199254740993}'::jsonb, E'[\\n1]'::json, 'null'::json, ARRAY[1, NULL], true, 1.5::float8, '', NULL"""
    wanted = [['{"n": 9007199254740993}', "[\n1]", "null", "{1,NULL}", "t", "1.5", "", None]]
    equal(api.rows(query, values="text"), wanted)
    equal(api.ok("POST /v1/batch", {"script": query, "values": "text"})["results"][0]["rows"], wanted)
    api.sql_fails(400, "22023", values="binary")


def test_formats(server):
    api = Api(server)
    body = {"sql": """SELECT -1 AS "=n", '=1+1' AS f, 'a,"b' AS q, '' AS e, NULL AS z, E'[\\n1]'::json AS j"""}
    lines = api.ok("POST /v1/sql", body, Accept="application/x-ndjson").splitlines()
    equal([json.loads(line) for line in lines[1:]], [[-1, "=1+1", 'a,"b', "", None, [1]], {"command": "SELECT", "row_count": 1}])
    equal(api.ok("POST /v1/sql", body, Accept="text/csv"), '=n,f,q,e,z,j\r\n-1,=1+1,"a,""b","",,"[\n1]"\r\n')
    expect(api.ok("POST /v1/sql", {**body, "format": "spreadsheet"}).startswith('"\'=n",f,q,e,z,j\r\n-1,"\'=1+1",'), "formulas")
    equal(api.rows("SELECT generate_series(1, 100000)"), [[n] for n in range(1, 100001)])
    equal(api.headers["Transfer-Encoding"], "chunked")
    result = api.ok("POST /v1/sql", {"sql": "SELECT generate_series(1, 9)", "max_rows": 2})
    equal((result["rows"], result["row_count"]), ([[1], [2]], 9))


def test_late_errors(server):
    api = Api(server)
    body = {"sql": "SELECT repeat('x', 100), 1 / (n - 60000) FROM generate_series(1, 60000) n"}
    api.fails(200, "22012", "POST /v1/sql", body)
    api.fails(200, "22012", "POST /v1/batch", {"statements": [body]})
    equal(json.loads(api.ok("POST /v1/sql", {**body, "format": "jsonl"}).splitlines()[-1])["error"]["sqlstate"], "22012")
    try:
        api.call("POST /v1/sql", {**body, "format": "csv"})
    except http.client.IncompleteRead:
        return
    expect(False, "a truncated CSV looks complete")


def test_errors(server):
    api = Api(server)
    server.rows("CREATE TABLE once (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    equal(api.sql_fails(400, "42601", "SELECT FROM FROM")["position"], 13)
    for status, sqlstate, sql in [(404, "42P01", "TABLE nothing"), (409, "23505", "INSERT INTO once VALUES (1), (1)"),
                                  (400, "08P01", "SELECT $1::int"), (400, "25001", "BEGIN"), (400, "42601", "SELECT 1; SELECT 2"),
                                  (400, "0A000", "COPY once FROM STDIN"), (400, "0A000", "COPY once TO STDOUT"),
                                  (400, "0A000", "SET client_encoding = latin1"), (400, "22P05", "SELECT \0"),
                                  (503, "57P01", "SELECT pg_terminate_backend(pg_backend_pid())")]:
        api.sql_fails(status, sqlstate, sql)
    api.sql_fails(404, "3D000", database="nothing")
    api.sql_fails(400, "25006", "DELETE FROM once", read_only=True)
    for body in [{}, [], {"sql": 1}, {"sql": "", "typo": 1}, {"sql": "", "consistency": "some"}, {"sql": "", "max_rows": -1}]:
        api.fails(400, "22023", "POST /v1/sql", body)
    for body in [b"{", b'"\xff"']:
        api.fails(400, "22P02", "POST /v1/sql", body)
    api.fails(405, "08P01", "GET /v1/sql")
    api.fails(404, "42704", "GET /v2")
    Api(server, "clerk").sql_fails(403, "42501", "TABLE once")
    Api(server, "clerk").fails(403, "42501", "GET /v1/tables/once/rows")


def test_described_routes_exist_and_need_a_token(server):
    api = Api(server, token="")
    for path, operations in api.ok("GET /v1/openapi.json")["paths"].items():
        for method in set(operations) - {"parameters"}:
            status, _ = api.call(f"{method.upper()} {path}")
            expect(status in ((200, 400) if "security" in operations[method] else (401,)), f"{method} {path}: {status}")


def test_tokens(server):
    server.rows(f"CREATE ROLE temp LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE open LOGIN")
    for user, password in [("temp", "wrong"), ("nobody", PASSWORD), ("open", "")]:
        Api(server, token="").fails(401, "28P01", "POST /v1/login", {"user": user, "password": password})
    server.rows("ALTER ROLE temp SET default_transaction_read_only = on")
    first, second = Api(server, "temp"), Api(server, "temp")
    for forged in ["x", first.token.replace(b"temp".hex(), b"postgres".hex()), "0" + first.token, first.token[:-64] + "0" * 64]:
        Api(server, token=forged).sql_fails(401, "28P01")
    transaction = first.begin()
    first.ok("POST /v1/logout")
    server.rows("ALTER ROLE temp RESET ALL; ALTER ROLE temp CREATEDB")
    first.sql_fails(401, "28P01")
    first.fails(401, "28P01", transaction + "/commit")
    for change, undo in [("NOLOGIN", "LOGIN"), ("VALID UNTIL '2001-01-01'", "VALID UNTIL 'infinity'"), ("PASSWORD 'new'", "LOGIN")]:
        equal(second.rows("SELECT current_user"), [["temp"]])
        server.rows(f"ALTER ROLE temp {change}")
        second.sql_fails(401, "28P01")
        server.rows(f"ALTER ROLE temp {undo}")
    second.sql_fails(401, "28P01")
    Api(server, "clerk").sql_fails(403, "42501", "ALTER ROLE temp SET dbaspot.revoke_token = '1-a'")


def test_requests_share_no_state(server):
    api = Api(server)
    server.rows("CREATE SEQUENCE counter; CREATE TABLE shape AS SELECT 1 AS a")
    probe = ("SELECT current_user, current_setting('search_path'), current_setting('app.tenant', true), to_regclass('scratch'), "
             "(SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'), (SELECT count(*) FROM pg_prepared_statements WHERE from_sql)")
    fresh = api.rows(probe)
    for sql in ["SET ROLE clerk", "SET search_path = x", "SELECT set_config('app.tenant', '7', false)", "PREPARE p AS SELECT 1",
                "CREATE TEMP TABLE scratch ()", "SELECT pg_advisory_lock(1)", "DEALLOCATE ALL", "SELECT nextval('counter')"]:
        api.rows(sql)
        equal(api.rows(probe), fresh)
    api.sql_fails(400, "55000", "SELECT lastval()")
    answers = [api.rows(f"SELECT {n % 40}, pg_backend_pid()")[0] for n in range(80)]
    equal([n for n, _ in answers], 2 * list(range(40)))
    expect(len({pid for _, pid in answers}) < 10, "sessions are not reused")
    equal(api.rows("TABLE shape"), [[1]])
    server.rows("ALTER TABLE shape ADD b int")
    equal(api.rows("TABLE shape"), [[1, None]])
    api.rows("CREATE DATABASE brief")
    equal(api.rows("SELECT current_database()", database="brief"), [["brief"]])
    api.rows("DROP DATABASE brief")


def test_batches(server):
    api = Api(server)
    results = api.ok("POST /v1/batch", {"script": "CREATE TABLE b (n int PRIMARY KEY); SELECT 5"})["results"]
    equal([(r["command"], r["rows"]) for r in results], [("CREATE TABLE", []), ("SELECT", [[5]])])
    inserts = [{"sql": "INSERT INTO b VALUES ($1)", "params": [n]} for n in (1, 2, 1)]
    equal(api.fails(409, "23505", "POST /v1/batch", {"statements": inserts})["statement"], 2)
    results = api.ok("POST /v1/batch", {"statements": [*inserts[:2], {"sql": "TABLE b"}]})["results"]
    equal([r["row_count"] for r in results], [1, 1, 2])
    status, answer = api.call("POST /v1/batch", {"script": "INSERT INTO b VALUES (3); COMMIT; SELECT 1 / 0 FROM b"})
    equal((status, answer["error"]["statement"], [r["command"] for r in answer["results"][:2]]), (400, 2, ["INSERT", "COMMIT"]))
    api.fails(400, "54000", "POST /v1/batch", {"statements": inserts * 400})


def test_transactions(server):
    api = Api(server)
    server.rows("CREATE TABLE x (n int)")
    for end, count in [("/rollback", "0"), ("/commit", "4")]:
        transaction = api.begin(isolation="serializable")
        for _ in range(4):  # new connections arrive on each loop in turn
            Api(server, token=api.token).ok(transaction + "/sql", {"sql": "INSERT INTO x VALUES (1)"})
        equal(api.ok(transaction + "/sql", {"sql": "SHOW transaction_isolation"})["rows"], [["serializable"]])
        equal(api.rows("TABLE x"), [])
        Api(server).fails(404, "25P01", transaction + end)
        api.ok(transaction + end)
        api.fails(404, "25P01", transaction + end)
        equal(api.rows("SELECT count(*) FROM x"), [[count]])
    transaction = api.begin()
    api.fails(400, "22012", transaction + "/sql", {"sql": "SELECT 1 / 0"})
    api.fails(400, "25P02", transaction + "/commit")


def test_leaving_cancels(server):
    api = Api(server)
    transaction = api.begin()
    api.send(transaction + "/sql", {"sql": "SELECT pg_sleep(600)"})
    web.await_running(server, "SELECT pg_sleep(600)", 1)
    Api(server, token=api.token).fails(409, "55006", transaction + "/commit")
    api.connection.close()
    web.await_running(server, "SELECT pg_sleep(600)", 0)
    api.fails(404, "25P01", transaction + "/commit")


def test_a_dump_keeps_revocations_and_options_of_memberships(server):
    with web.Server(server.program) as source, web.Server(server.program) as restored:
        source.rows("""CREATE ROLE a; CREATE ROLE z; CREATE ROLE own NOINHERIT; GRANT z TO own WITH INHERIT TRUE;
                       GRANT a, z, pg_monitor TO clerk WITH INHERIT FALSE, SET FALSE; GRANT a TO own WITH ADMIN TRUE, SET FALSE""")
        ended, kept = Api(source, "clerk"), Api(source, "clerk")
        ended.ok("POST /v1/logout")
        dump = subprocess.run(["pg_dumpall", "--roles-only", "-d", source.url], capture_output=True, check=True).stdout
        subprocess.run(["psql", "-Xq", restored.url], input=dump, capture_output=True, check=True)
        Api(restored, token=ended.token).sql_fails(401, "28P01")
        equal(Api(restored, token=kept.token).rows("SELECT 1"), [[1]])
        query = """SELECT roleid::regrole::text, member::regrole::text, admin_option, inherit_option, set_option
                   FROM pg_auth_members WHERE member >= 16384 ORDER BY 1, 2"""
        equal(restored.rows(query, options="-c postgres_version=18"),
              [["a", "clerk", "f", "f", "f"], ["a", "own", "t", "f", "f"], ["pg_monitor", "clerk", "f", "f", "f"],
               ["z", "clerk", "f", "f", "f"], ["z", "own", "f", "t", "t"]])


def test_rows(server):
    api = Api(server)
    server.rows('''CREATE TABLE "o""d/d" (a text, b int, "limit" int DEFAULT 7, doc jsonb, PRIMARY KEY (a, b));
                   CREATE SCHEMA s; CREATE VIEW s.v AS SELECT 1 AS n''')
    path = "/v1/tables/o%22d%2Fd/rows"
    keys = [[a, b] for a in ("", "x'--", "y") for b in range(4)]
    equal(api.ok(f"POST {path}", [{"a": a, "b": b} for a, b in keys[1:]])["row_count"], 11)
    equal(api.call(f"POST {path}", {"a": "", "b": 0, "doc": [1]})[1]["rows"], [["", 0, 7, [1]]])
    for order, wanted in [("asc", keys), ("desc", keys[::-1])]:
        url = f"GET {path}?select=a,b&limit=5&order={order}"
        pages = [api.ok(url)]
        while pages[-1]["next"]:
            pages.append(api.ok(f"{url}&after={pages[-1]['next']}"))
        equal([row for page in pages for row in page["rows"]], wanted)
    for condition, count in [("a=eq.x'--", 4), ("b=gt.0&b=lte.2", 6), ("b=in.(1,3)", 6), ("a=ilike.X%25", 4),
                             ("doc=not.is.null", 1), ("doc=contains.1", 1), ("%22limit%22=neq.7", 0)]:
        equal(api.ok(f"GET {path}?{condition}")["row_count"], count)
    equal(api.ok(f"PATCH {path}?a=eq.y&b=eq.1", {"limit": None, "doc": {}})["rows"], [["y", 1, None, {}]])
    equal(api.ok(f"DELETE {path}?a=eq.y")["row_count"], 4)
    equal(api.ok("GET /v1/tables/v/rows?schema=s")["rows"], [[1]])
    for route in ["DELETE {}", "DELETE {}?b=eq.1&limit=1", "GET {}?b=1", "GET {}?after=ffffffff", "GET {}?limit=0", "GET {}?a=eq.%00"]:
        api.fails(400, "22023", route.format(path))
    api.fails(400, "22023", f"POST {path}", [{"a": "z", "b": 1}, {"a": "z"}])
    api.fails(400, "42703", f"GET {path}?select=a%22;--")
    api.fails(404, "42P01", "GET /v1/tables/v/rows")
    server.rows("CREATE TABLE line (id int GENERATED ALWAYS AS IDENTITY, t bigint, given text[])")
    equal(api.ok("POST /v1/tables/line/rows", {"t": 2**63 - 1})["rows"], [[1, str(2**63 - 1), None]])
    equal(api.ok("PATCH /v1/tables/line/rows?id=eq.1", {"t": "5", "given": ["a"]})["rows"], [[1, "5", ["a"]]])


def test_arrays_follow_their_parameters_type(server):
    api = Api(server)
    for value in ([], [1, "2", [None, {"a": []}]]):
        for _ in range(2):  # the second time the statement is cached
            equal(api.ok("POST /v1/sql", {"sql": "SELECT $1::jsonb, $2::int, $3::int[], $4::json, $5::jsonb",
                                          "params": [value, 5, [1, 2], value, None]})["rows"], [[value, 5, [1, 2], value, None]])
    for value in ([], [[], {}], [[1, 2], [3, 4]], [['a"\\'], None, 1]):
        equal(api.rows("SELECT $1::jsonb[], cardinality($1::jsonb[]), $2::json[]", value, value), [[value, len(value), value]])
    equal(api.rows("SELECT cardinality($1::jsonb[])", "{{1,2},{3,4}}"), [[4]])
    insert = "INSERT INTO documents VALUES ($1, $2)"
    results = api.ok("POST /v1/batch", {"statements": [
        {"sql": "CREATE DOMAIN document AS jsonb"}, {"sql": "CREATE TABLE documents (j document, a text[])"},
        {"sql": insert, "params": ["1", None]}, {"sql": insert, "params": [[], []]}, {"sql": insert, "params": [["a"], ["a"]]},
        {"sql": "SELECT j::jsonb, a FROM documents WHERE a = $1 OR j = $2::jsonb ORDER BY a", "params": [[], ["a"]]}]})["results"]
    equal((len(results), results[-1]["rows"]), (6, [[[], []], [["a"], ["a"]]]))
    for failing in ({"sql": "SELECT 1 / 0"}, {"sql": "SELECT $1 FROM absent", "params": [[]]}, {"sql": "SELECT 1", "params": [[]]}):
        status, answer = api.call("POST /v1/batch", {"statements": [
            {"sql": "DELETE FROM documents"}, failing, {"sql": insert, "params": [[], []]}]})
        expect(status in (400, 404) and answer["error"]["statement"] == 1, answer)
    transaction = api.begin()
    api.ok(f"{transaction}/sql", {"sql": insert, "params": [[7], []]})
    api.ok(f"{transaction}/commit")
    equal(server.rows("SELECT count(*), count(*) FILTER (WHERE j = '[7]') FROM documents"), [["4", "1"]])


def test_http_details(server):
    head = f"POST /v1/sql HTTP/1.1\r\nHost: db\r\nAuthorization: Bearer {Api(server).token}\r\n"
    with socket.create_connection(server.http, timeout=60) as raw, raw.makefile("rb") as reader:
        raw.sendall(f"{head}Expect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
        equal(reader.readline(), b"HTTP/1.1 100 Continue\r\n")
        raw.sendall(('7\r\n{"sql":\r\nb\r\n"SELECT 1"}\r\n0\r\n\r\n' + head + "Connection: Upgrade\r\nUpgrade: h2c\r\nX-Empty:\r\n"
                     'Content-Length: 18\r\n\r\n{"sql":"SELECT 2"}HEAD /healthz HTTP/1.1\r\nHost: db\r\n\r\nnonsense\r\n\r\n').encode())
        answers = reader.read().decode().split("HTTP/1.1 ")[1:]
    equal([answer[:3] for answer in answers], ["200", "200", "200", "400"])
    expect("[[1]]" in answers[0] and "[[2]]" in answers[1] and answers[2].endswith("\r\n\r\n"), answers)


def exchange(server, request):
    """The status and the headers of the first answer."""
    with socket.create_connection(server.http, timeout=60) as raw, raw.makefile("rb") as reader:
        raw.sendall(request.encode())
        return int(reader.readline().split()[1]), http.client.parse_headers(reader)


def test_requests_that_a_proxy_could_read_differently_are_refused(server):
    chunked = "Transfer-Encoding: chunked\r\n\r\n"
    for rest in ("X:\rxOrigin: http://other\r\n\r\n", "X: a\rY: b\r\n\r\n", "X: a\nY: b\r\n\r\n", "X: a\r\n\rx",
                 "X: a\r\n Content-Length: 1\r\n\r\nx", "Content-Length : 1\r\n\r\nx", ": a\r\n\r\n", "X: \0\r\n\r\n",
                 "Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx", "Content-Length: +1\r\n\r\nx",
                 f"Content-Length: 5\r\n{chunked}0\r\n\r\n", "Transfer-Encoding: chunked, gzip\r\n\r\n0\r\n\r\n",
                 f"{chunked}1\rxx\r\n0\r\n\r\n", f"{chunked}1;a\nx\r\n0\r\n\r\n", f"{chunked}1\r\nxyz0\r\n\r\n",
                 "Host: other\r\n\r\n"):
        status, headers = exchange(server, f"GET /healthz HTTP/1.1\r\nHost: db\r\n{rest}")
        equal((rest, status, headers["Connection"]), (rest, 400, "close"))


def test_targets_hosts_and_dates(server):
    for head, wanted in (("GET /healthz HTTP/1.1", 400), ("GET /healthz HTTP/1.0", 200),
                         ("GET /healthz HTTP/1.1\r\nHost: a b", 400), ("GET /healthz HTTP/1.1\r\nHost: [::1]:80", 200),
                         ("GET HTTP://db:80/healthz?a=/b HTTP/1.1\r\nHost: db", 200),
                         ("GET http://user@db/healthz HTTP/1.1\r\nHost: db", 400),
                         ("GET http://db/healthz HTTP/1.1\r\nHost: other\r\nOrigin: http://db", 200),
                         ("GET http://db/healthz HTTP/1.1\r\nHost: other\r\nOrigin: http://other", 403)):
        before = int(time.time())
        status, headers = exchange(server, head + "\r\n\r\n")
        equal((head, status), (head, wanted))
        expect(headers["Date"] in [email.utils.formatdate(at, usegmt=True) for at in range(before, int(time.time()) + 1)], headers)
    status, headers = exchange(server, "GET /v1/ws HTTP/1.1\r\nHost: db\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                       "Sec-WebSocket-Version: 8\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
    equal((status, headers["Sec-WebSocket-Version"]), (400, "13"))


def test_metrics(server):
    api = Api(server)
    names = ("queries_total", "query_duration_seconds_count", "errors_total", "query_duration_seconds_sum")
    before = [api.metric(name) for name in names]
    server.rows("SELECT pg_sleep(0.1)")
    api.sql_fails(400, "22012", "SELECT 1 / n FROM generate_series(0, 1) n")
    *counts, seconds = (api.metric(name) - old for name, old in zip(names, before, strict=True))
    expect(counts == [2, 2, 1] and seconds >= 0.1, f"{counts} {seconds}")
    wait_for(lambda: any(api.rows("SELECT dbaspot_metrics(60)")[0][0][0]["p99_seconds"]), "history")
    Api(server, "clerk").sql_fails(403, "42501", "SELECT dbaspot_metrics(60)")


def test_metrics_name_nothing_that_users_create(server):
    def series():
        return [line.rsplit(" ", 1)[0] for line in Api(server, token="").ok("GET /metrics").splitlines() if line[0] != "#"]

    before = series()
    server.rows("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN")
    server.rows("CREATE DATABASE acme OWNER acme")
    server.rows("CREATE TABLE secret AS SELECT 1", user="acme", database="acme")
    equal(series(), before)
    equal([name for name in before if "{" in name and not re.fullmatch(r'\w+_bucket\{le="[^"]+"\}', name)], [])


web.wire.main(web.Server)
