#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HTTP on every node of a cluster, through a transfer, a crash and the loss of the quorum."""

import web
from web import Api, Socket, equal, wait_for


def check_every_node(cluster, token):
    for number, node in enumerate(cluster.nodes):
        api = Api(node, token=token)
        api.rows(f"CREATE TABLE new{number} (id int PRIMARY KEY)")
        equal(api.ok(f"GET /v1/tables/new{number}/rows")["rows"], [])
        api.rows(f"ALTER TABLE new{number} ADD b int")
        equal(len(api.ok(f"GET /v1/tables/new{number}/rows")["columns"]), 2)
        api.fails(409, "23505", "POST /v1/batch", {"statements": [{"sql": f"INSERT INTO new{number} VALUES (1)"}] * 3})
        results = api.ok("POST /v1/batch", {"statements": [
            {"sql": f"INSERT INTO new{number} SELECT unnest($1::int[]), jsonb_array_length($2) RETURNING b", "params": [[n], [0, 0]]}
            for n in (1, 2)] + [{"sql": "SELECT $1::jsonb", "params": [[]]}]})["results"]
        equal([result["rows"] for result in results], [[[2]], [[2]], [[[]]]])
        equal(api.rows("SELECT dbaspot_cluster_node()::text", consistency="eventual"), [[node.id()]])
        equal(len(api.rows("SELECT generate_series(1, 100000)", consistency="linearizable")), 100000)
        equal(sorted(series["node"] for series in api.rows("SELECT dbaspot_metrics(60)")[0][0]), [1, 2, 3])
        api.rows("SELECT set_config('role', 'clerk', false)")
        equal(api.rows("SELECT current_user"), [["postgres"]])
        api.send("POST /v1/sql", {"sql": "SELECT pg_sleep(600)"})
        web.await_running(node, "SELECT pg_sleep(600)", 1)
        api.connection.close()
        web.await_running(node, "SELECT pg_sleep(600)", 0)


def check_burst(node, token):
    """More requests at once than max_connections."""
    apis = [Api(node, token=token) for _ in range(300)]
    for api in apis:
        api.send("POST /v1/sql", {"sql": "SELECT pg_sleep(0.002)"})
    equal({api.receive()[0] for api in apis}, {200})


def test_cluster(program):
    with web.Cluster(program, flags=web.STEADY) as cluster:
        first, second, third = cluster.roles()
        api, revoked = Api(third), Api(second)
        api.rows("CREATE TABLE t (id int PRIMARY KEY)")
        api.rows("CREATE TABLE spread (id int PRIMARY KEY) WITH (shard_key = 'id', shards = 3)")
        revoked.ok("POST /v1/logout")
        clients = [Socket(node, api.token) for node in (first, third)]
        for node in (first, third):
            Api(node, token=revoked.token).sql_fails(401, "28P01")
        check_every_node(cluster, api.token)
        check_burst(third, api.token)

        def insert(table, value):
            api.ok(f"POST /v1/tables/{table}/rows", {"id": value})
            for client in clients:
                client.expect("result", rows=[[value]])
        for client in clients:
            for number, table in enumerate(["t", "spread"]):
                client.send("live", id=number, sql=f"SELECT max(id) FROM {table}")
                client.expect("result", rows=[[None]])
        insert("spread", 1)
        listener = Socket(third, api.token)
        listener.send("listen", id=1, channel="news")
        listener.expect("listening")
        second.rows("NOTIFY news, 'hello'")
        listener.expect("notification", payload="hello")

        third.admin("transfer-leader", second.id())
        listener.expect("error", id=1, sqlstate="57P01")
        insert("t", 2)

        transaction = api.begin()
        api.ok(transaction + "/sql", {"sql": "INSERT INTO t VALUES (99)"})
        second.kill()
        cluster.leader()
        api.fails(409, "40001", transaction + "/commit")
        insert("t", 3)

        first.kill()
        wait_for(lambda: api.call("GET /readyz")[0] == 503, "unreadiness")
        api.ok("GET /healthz")
        equal(Api(third).rows("SELECT min(id) FROM t", consistency="eventual"), [[2]])


web.wire.main()
