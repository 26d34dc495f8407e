#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The storage quota: each way to take space ends at it, on one server and across a cluster.

    tests/access/quota_test.py DBASPOT [TEST...]
"""

from contextlib import ExitStack

from answers import equal, fails, outcome
from sharded import STEADY, ShardedCluster
from tenant_test import add_tenant
from wire import Client, Failed, Server, expect, main, wait_for

QUOTA = 1 << 20
# 32 kB that do not compress.
NOISE = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 1000))"
PIECE = 32000
ROWS = "SELECT i, md5(random()::text) FROM generate_series({n} * 1000, {n} * 1000 + 999) i"
LITERAL = "x" * PIECE
TABLE = "CREATE TABLE t (id int PRIMARY KEY, s text)"
# A preparation, a statement that is repeated with growing n, and at least how many pieces each repetition takes.
WAYS = {
    "rows": (TABLE, f"INSERT INTO t {ROWS}", 1),
    "flushed rows": (TABLE, f"INSERT INTO t {ROWS}", 1),
    "indexes": (TABLE + "; CREATE INDEX ON t (s)" * 3, f"INSERT INTO t {ROWS}", 4),
    "temporary tables": ("", f"CREATE TEMP TABLE t{{n}} AS SELECT {NOISE}", 1),
    "prepared transactions": (TABLE, f"BEGIN; INSERT INTO t {ROWS}; PREPARE TRANSACTION '{{n}}'", 1),
    "versions of deleted rows": ("CREATE TABLE t (s text PRIMARY KEY) WITH (multi_writer = columns)",
                                 "INSERT INTO t SELECT md5(random()::text) FROM generate_series(1, 1000); DELETE FROM t", 1),
    "functions": ("", f"CREATE FUNCTION f{{n}}() RETURNS text LANGUAGE sql AS $$SELECT '{LITERAL}'$$", 1),
    "comments": ("", f"CREATE SCHEMA s{{n}}; COMMENT ON SCHEMA s{{n}} IS '{LITERAL}'", 1),
    "roles": ("", f"CREATE ROLE {{tenant}}_{{n}}; COMMENT ON ROLE {{tenant}}_{{n}} IS '{LITERAL}'", 1),
}


def limited(admin, name):
    add_tenant(admin, name)
    admin.rows(f"SELECT dbaspot.set_tenant_limit('{name}', 'storage', '{QUOTA}')")


def used(client):
    return int(client.value("SELECT storage_used FROM dbaspot.tenants"))


def repeat_until_full(run, most):
    """Returns how often it has succeeded."""
    for n in range(most + 1):
        if (result := run(n))[0] == "error":
            equal(result, ("error", "53100"))
            return n
    raise Failed(f"more than {most} repetitions fit")


def test_each_way_to_take_space_ends_at_the_quota(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as admin:
        for number, (way, (preparation, text, pieces)) in enumerate(WAYS.items()):
            tenant = f"t{number}"
            limited(admin, tenant)
            with Client(server, user=tenant, database=tenant) as client:
                def run(n, text=text, tenant=tenant, client=client, way=way):
                    if way == "flushed rows" and n % 4 == 0:
                        admin.rows("CHECKPOINT")
                    return outcome(client, text.format(n=n, tenant=tenant))

                client.rows(preparation)
                count = repeat_until_full(run, QUOTA // PIECE // pieces)
                client.run("ROLLBACK")
                expect(count > 0 and QUOTA / 2 < used(client) < 2 * QUOTA, f"{way}: {count} repetitions use {used(client)}")


def test_open_transactions_share_the_quota(program):
    most = f"INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series({{}}, {{}} + {QUOTA // 1500}) i"
    with Server(program) as server, Client(server) as admin:
        limited(admin, "acme")
        with Client(server, user="acme", database="acme") as first, Client(server, user="acme", database="acme") as second:
            first.rows(TABLE)
            first.rows("BEGIN; SAVEPOINT s;" + most.format(0, 0))
            fails(second, most.format(10000, 10000), "53100")
            first.rows("ROLLBACK TO s")
            second.rows(most.format(10000, 10000))
            fails(first, most.format(0, 0), "53100")
            first.rows("ROLLBACK; TRUNCATE t")
            with Client(server, user="acme", database="acme") as leaver:
                leaver.rows("CREATE TEMP TABLE t (id int, s text);" + most.format(0, 0))
                fails(first, most.format(0, 0), "53100")
            wait_for(lambda: outcome(first, most.format(0, 0))[0] != "error", "the room of a temporary table")


def test_a_full_tenant_can_make_room(program):
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows(f"""{TABLE}; CREATE INDEX i ON t (s); INSERT INTO t {ROWS.format(n=1)}; CREATE TABLE u AS TABLE t; CREATE ROLE acme_app;
                CREATE MATERIALIZED VIEW v WITH (incremental = on) AS SELECT count(*) FROM t; SELECT lo_from_bytea(7, repeat('x', {QUOTA})::bytea)""")
            admin.rows(f"SELECT dbaspot.set_tenant_limit('acme', 'storage', '{QUOTA}')")
            for sql in ("INSERT INTO t VALUES (0)", "CREATE TABLE w ()", "CREATE ROLE acme_new", "CREATE DATABASE acme_new"):
                fails(acme, sql, "53100")
            for sql in ("ALTER ROLE acme_app PASSWORD 'new'", "REVOKE ALL ON t FROM acme_app, PUBLIC", "ANALYZE", "DELETE FROM t WHERE id > 1001",
                        "DROP INDEX i", "TRUNCATE u", "DROP TABLE u", "VACUUM t", "SELECT lo_unlink(7)", "INSERT INTO t VALUES (0)"):
                acme.rows(sql)
            equal(acme.value("TABLE v"), "3")


def test_deleted_rows_make_room(program):
    """Storage keeps the old versions of a small table in memory for long."""
    with Server(program) as server, Client(server) as admin:
        limited(admin, "acme")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows(TABLE + "; CREATE INDEX ON t (s)")
            for n in range(20):
                acme.rows(f"INSERT INTO t {ROWS.format(n=n)}; UPDATE t SET s = reverse(s)")
                acme.rows("DELETE FROM t")
            expect(used(acme) < QUOTA / 2, "deleted rows count")


def test_temporary_files_are_limited(program):
    cursor = "DECLARE {} SCROLL CURSOR WITH HOLD FOR SELECT repeat('x', 1000) || i FROM generate_series(1, 40000) i"
    with Server(program, "--work-mem=1MB") as server, Client(server) as admin:
        limited(admin, "acme")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows(cursor.format("a") + "; MOVE ALL a")
            fails(acme, cursor.format("b") + "; MOVE ALL b", "53100")
            acme.rows("CLOSE a;" + cursor.format("b") + "; MOVE ALL b")


def test_background_work_is_the_tenants(program):
    """A view that grows by itself stops at twice the quota, and stays right. Its query does not see other tenants."""
    with Server(program) as server, Client(server) as admin:
        limited(admin, "acme")
        add_tenant(admin, "zebra")
        with Client(server, user="acme", database="acme") as acme:
            acme.rows("""CREATE TABLE t (id int, k int);
                CREATE MATERIALIZED VIEW v WITH (incremental = on) AS SELECT a.id, repeat(md5(b.id::text), 40) FROM t a JOIN t b USING (k)""")
            acme.rows("INSERT INTO t SELECT generate_series(1, 60), 0")
            wait_for(lambda: "storage quota" in server.text(), "the view's upkeep to be refused")
            equal((acme.value("SELECT count(*) FROM v"), used(acme) < QUOTA), ("3600", True))
            acme.rows("""CREATE FUNCTION peek() RETURNS text LANGUAGE sql AS 'SELECT string_agg(datname, '' '') FROM pg_database';
                CREATE MATERIALIZED VIEW m AS SELECT peek()""")
            with Client(server, database="acme") as superuser:
                superuser.rows("REFRESH MATERIALIZED VIEW m")
                expect("zebra" in superuser.value("SELECT peek()"), "the superuser sees all")
            expect("zebra" not in acme.value("TABLE m"), "the tenant's code has seen another tenant")


def test_the_quota_holds_across_a_cluster(program):
    with ShardedCluster(program, flags=STEADY) as cluster, ExitStack() as stack:
        limited(stack.enter_context(cluster.leader().connect()), "acme")
        for node in cluster.nodes:
            wait_for(lambda node=node: node.local("SELECT storage FROM dbaspot.tenants") == [[str(QUOTA)]], "the tenant to replicate")
        clients = [stack.enter_context(node.connect(user="acme", database="acme")) for node in cluster.nodes]
        clients[0].rows(TABLE + " WITH (shard_key = 'id')")
        third = f"INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series({{0}} * 1000, {{0}} * 1000 + {QUOTA // 2800}) i"
        for client in clients:
            client.rows("BEGIN")
        equal([outcome(client, third.format(n))[0] == "error" for n, client in enumerate(clients)], [False, False, True])
        for client in clients:
            client.rows("ROLLBACK")
        count = repeat_until_full(lambda n: outcome(clients[n % 3], f"INSERT INTO t VALUES ({n}, {NOISE})"), QUOTA // PIECE)
        expect(count > QUOTA / PIECE / 2, f"only {count} rows fit")
        clients[1].rows("TRUNCATE t")
        clients[2].rows(third.format(0))
        clients[0].rows(f"TRUNCATE t; CREATE PROCEDURE add(n int) LANGUAGE plpgsql AS $$BEGIN PERFORM FROM t WHERE id = n; INSERT INTO t VALUES (n, {NOISE}); END$$")
        repeat_until_full(lambda n: outcome(clients[n % 3], f"CALL add({n})"), QUOTA // PIECE)


if __name__ == "__main__":
    main()
