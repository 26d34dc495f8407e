#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The WebSocket protocol on one server."""

import web
from web import Api, Socket, equal, expect, wait_for


def test_handshake(server):
    equal(Socket(server).headers["Sec-WebSocket-Accept"], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")  # RFC 6455, 1.3
    for kind, members, sqlstate in [("query", {"id": 1, "sql": ""}, "08P01"), ("hello", {"token": ""}, "28P01"),
                                    ("hello", {"token": "0" + Api(server).token}, "28P01")]:
        client = Socket(server)
        client.send(kind, **members)
        client.expect("error", sqlstate=sqlstate)
        client.expect("close", code=1008)


def test_bad_messages(server):
    client = Socket(server, Api(server).token)
    for payload, sqlstate in [(b"{", "22P02"), (b"", "08P01"), (b"[]", "22023"), (b'{"type": "live"}', "22023")]:
        client.send_frame(1, payload)
        client.expect("error", sqlstate=sqlstate)
    client.send("query", sql=5, id=3)
    client.expect("error", id=3, sqlstate="22023")
    client.send_frame(2, b"")
    client.expect("close", code=1003)


def test_streams(server):
    client = Socket(server, Api(server).token)
    client.send("query", id=1, sql="SELECT generate_series(1, $1::int) AS n", params=[200000], window=1)
    client.expect("columns", id=1, columns=[{"name": "n", "type": "int4"}])
    rows = []
    while (message := client.receive())["type"] == "rows":
        rows += message["rows"]
        client.send("ack", id=1)
    equal(message, {"id": 1, "type": "complete", "command": "SELECT", "row_count": 200000})
    equal(rows, [[n] for n in range(1, 200001)])
    for sql in ["SELECT pg_sleep(600)", "SELECT * FROM generate_series(1, 1000000000)"]:
        client.send("query", id=2, sql=sql, window=1)
        web.await_running(server, sql, 1)
        client.send("query", id=3, sql="SELECT 1")
        client.expect("complete", ("columns", "rows"), id=3)
        client.send("cancel", id=2)
        client.expect("error", ("columns", "rows"), id=2, sqlstate="57014")
        web.await_running(server, sql, 0)


def test_notifications(server):
    api = Api(server)
    clients = [Socket(server, api.token) for _ in range(4)]
    for client in clients:
        client.send("listen", id=1, channel='Odd "name"')
        client.expect("listening", id=1)
    clients.pop(0).close()
    server.rows("""BEGIN; SELECT pg_notify('Odd "name"', 'undone'); ROLLBACK""")
    api.rows("SELECT pg_notify($1, n::text) FROM generate_series(1, 3) n", 'Odd "name"')
    for client in clients:
        for payload in "123":
            client.expect("notification", id=1, channel='Odd "name"', payload=payload)


def test_live_queries(server):
    server.rows("CREATE TABLE t (n int); GRANT SELECT ON t TO clerk")
    apis = [Api(server, user) for user in ["clerk"] * 3 + ["postgres"]]
    clients = [Socket(server, api.token) for api in apis]
    for client in clients:
        client.send("live", id=1, sql="SELECT max(n) FROM t WHERE n < $1", params=[10])
        client.expect("result", id=1, rows=[[None]])
    for sql in ["INSERT INTO t VALUES (50)", "BEGIN; INSERT INTO t VALUES (9); ROLLBACK", "INSERT INTO t VALUES (1)"]:
        server.rows(sql)
    for client in clients:
        client.expect("result", rows=[[1]])
    apis[0].ok("POST /v1/logout")
    clients.pop(0).expect("close", ("error",), code=1008)
    server.rows("UPDATE t SET n = 2")
    for client in clients:
        client.expect("result", rows=[[2]])
    server.rows("REVOKE SELECT ON t FROM clerk; UPDATE t SET n = 3")
    *clerks, owner = clients
    for client in clerks:
        client.expect("error", id=1, sqlstate="42501")
    owner.expect("result", rows=[[3]])
    for sql, sqlstate in [("DELETE FROM t RETURNING n", "25006"), ("SET work_mem = 1000", "22023")]:
        owner.send("live", id=2, sql=sql)
        owner.expect("error", id=2, sqlstate=sqlstate)
    owner.send("cancel", id=1)
    owner.expect("complete", id=1)
    wait_for(lambda: apis[1].metric("subscriptions") == 0, "the end of all subscriptions")


def test_subscribers_need_few_sessions(server):
    server.rows("CREATE TABLE score AS SELECT 0 AS points")
    api = Api(server)
    client = Socket(server, api.token)
    for n in range(500):
        client.send("live", id=n, sql="SELECT points + $1 FROM score", params=[n])
    for points in range(2):
        results = [client.expect("result") for _ in range(500)]
        equal({r["id"]: r["rows"] for r in results}, {n: [[n + points]] for n in range(500)})
        server.rows("UPDATE score SET points = 1")
    expect(api.metric("connections") < 50, "too many sessions")


web.wire.main(web.Server)
