#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Resource groups and temp_file_limit: each limit, the ways around it, and where spills show.

    tests/access/resource_group_test.py DBASPOT [TEST...]
"""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

from answers import equal, fails
from label_test import tool
from sharded import STEADY, ShardedCluster
from tenant_test import add_tenant
from wire import SYNC, Client, Refused, Server, bind, cancel, error_of, execute, expect, main, parse, query, wait_for

ROLES = "CREATE ROLE reports; CREATE ROLE ann LOGIN IN ROLE reports; CREATE ROLE bob LOGIN IN ROLE reports; CREATE ROLE app LOGIN"
TABLE = ("CREATE TABLE t (id int PRIMARY KEY, s text){}; INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 60000) i;"
         "GRANT ALL ON t TO PUBLIC")
SORT = "SELECT count(s) FROM (SELECT s FROM t ORDER BY s OFFSET 30000) sorted"  # about 3 MB
SPILL = "SET work_mem = '64kB'; "
LIMITS = "SELECT name, cpu_share, memory, concurrent_statements, temp_file_limit FROM dbaspot.resource_groups ORDER BY 1"


def limit(admin, name, value, role="reports"):
    admin.rows(f"SELECT dbaspot.set_resource_limit('{role}', '{name}', {'NULL' if value is None else repr(value)})")


@contextmanager
def group(program, **limits):
    """A server, a superuser's session, and a function that opens another."""
    with Server(program) as server, ExitStack() as stack:
        admin = stack.enter_context(Client(server))
        admin.rows(ROLES)
        for name, value in limits.items():
            limit(admin, name, value)
        yield server, admin, lambda user: stack.enter_context(Client(server, user=user, database="postgres"))


def await_event(admin, client, event):
    wait_for(lambda: admin.rows(f"SELECT wait_event FROM pg_stat_activity WHERE pid = {client.pid}") == [[event]], event)


def start_queued(admin, client, text):
    client.send(query(text))
    await_event(admin, client, "StatementQueue")


def hold_slot(admin, client):
    """It keeps a slot until end_copy, without waiting for a lock."""
    admin.rows("CREATE TABLE IF NOT EXISTS sink (n serial, who text); GRANT ALL ON sink, sink_n_seq TO PUBLIC")
    client.send(query("COPY sink (who) FROM STDIN"))
    client.until("G")


def end_copy(client):
    client.send(b"c\0\0\0\4")
    equal(error_of(client.until_ready()), None)


def counts(admin):
    return admin.rows("SELECT running, queued FROM dbaspot.resource_groups")[0]


def test_limits_and_membership(program):
    with group(program, cpu_share="10", memory="64MB", concurrent_statements="2", temp_file_limit="1GB") as (_, admin, connect):
        equal(admin.rows(LIMITS), [["reports", "10", "67108864", "2", "1073741824"]])
        for arguments, sqlstate in (("'nobody', 'memory', '1GB'", "42704"), ("'reports', 'storage', '1GB'", "42704"), ("'reports', 'x', '1'", "42704"),
                                    ("'reports', 'concurrent_statements', '0'", "22023"), ("'reports', 'memory', 'much'", "22023"),
                                    ("NULL, 'memory', '1GB'", "22004"), ("'pg_monitor', 'memory', '1GB'", "42939")):
            fails(admin, f"SELECT dbaspot.set_resource_limit({arguments})", sqlstate)
        ann, app = connect("ann"), connect("app")
        fails(ann, "SELECT dbaspot.set_resource_limit('reports', 'memory', NULL)", "42501")
        fails(ann, """SECURITY LABEL FOR dbaspot ON ROLE reports IS '{"limits": {}}'""", "42501")
        fails(ann, "REVOKE reports FROM ann", "42501")
        equal((ann.rows(LIMITS), app.rows(LIMITS)), (admin.rows(LIMITS), []))
        admin.rows("CREATE ROLE interns IN ROLE reports; CREATE ROLE cid IN ROLE interns; CREATE ROLE dee IN ROLE interns, reports")
        groups = "SELECT dbaspot.resource_group(name) FROM unnest('{ann, app, reports, cid, dee}'::text[]) name"
        equal(admin.rows(groups), [["reports"], [None], ["reports"], ["reports"], ["reports"]])
        limit(admin, "cpu_share", "1", "interns")
        equal(admin.rows(groups), [["reports"], [None], ["reports"], ["interns"], ["reports"]])
        limit(admin, "cpu_share", None, "interns")
        equal(admin.value("SELECT dbaspot.resource_group('cid')"), "reports")
        add_tenant(admin, "acme")
        admin.rows("CREATE ROLE acme_app; SELECT dbaspot.set_role_tenant('acme_app', 'acme')")
        fails(admin, "SELECT dbaspot.set_resource_limit('acme_app', 'memory', '1GB')", "42P17")
        admin.rows("DROP ROLE reports")
        equal((ann.value("SELECT 1"), admin.rows(LIMITS)), ("1", []))


def test_statements_queue_in_order(program):
    with group(program, concurrent_statements="1") as (_, admin, connect):
        holder, app, waiters = connect("ann"), connect("app"), [connect(user) for user in ("bob", "ann", "bob")]
        hold_slot(admin, holder)
        waiters[0].rows("SET work_mem = '1MB'; SHOW work_mem; BEGIN; COMMIT; SET ROLE reports")
        for number, client in enumerate(waiters[:2]):
            start_queued(admin, client, f"INSERT INTO sink (who) VALUES ({number})")
        waiters[2].send(parse("INSERT INTO sink (who) VALUES (2)"), bind(), execute(), SYNC)
        await_event(admin, waiters[2], "StatementQueue")
        equal(admin.rows("SELECT DISTINCT state, wait_event_type FROM pg_stat_activity WHERE wait_event = 'StatementQueue'"), [["active", "ResourceGroup"]])
        equal((counts(admin), app.value("SELECT count(*) FROM sink")), (["1", "3"], "0"))
        end_copy(holder)
        equal([error_of(client.until_ready()) for client in waiters], [None] * 3)
        equal(admin.rows("SELECT who FROM sink ORDER BY n"), [["0"], ["1"], ["2"]])
        equal(admin.rows("SELECT running, queued, total_queued FROM dbaspot.resource_groups"), [["0", "0", "3"]])


def test_a_wait_can_be_ended(program):
    with group(program, concurrent_statements="1") as (server, admin, connect):
        holder, bob = connect("ann"), connect("bob")
        hold_slot(admin, holder)
        start_queued(admin, bob, "SELECT 1")
        cancel(server, bob)
        equal(error_of(bob.until_ready()), "57014")
        fails(bob, "SET statement_timeout = 50; SELECT 1", "57014")
        start_queued(admin, bob, "SELECT 1")
        admin.rows(f"SELECT pg_terminate_backend({bob.pid})")
        wait_for(lambda: counts(admin) == ["1", "0"], "an empty queue")
        bob = connect("bob")
        start_queued(admin, bob, "SELECT 1")
        limit(admin, "concurrent_statements", "2")
        equal(error_of(bob.until_ready()), None)
        fails(bob, "SELECT 1 / 0", "22012")
        holder.close()
        wait_for(lambda: counts(admin) == ["0", "0"], "free slots")


def test_the_queue_does_not_deadlock(program):
    with group(program, concurrent_statements="1") as (_, admin, connect):
        admin.rows("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0); GRANT ALL ON t TO PUBLIC;"
                   "CREATE FUNCTION nested() RETURNS bigint LANGUAGE plpgsql AS $$BEGIN CREATE TEMP TABLE u AS TABLE t; RETURN (SELECT count(*) FROM u); END$$;"
                   "CREATE PROCEDURE twice() LANGUAGE plpgsql AS $$BEGIN UPDATE t SET n = 1; COMMIT; UPDATE t SET n = 2; END$$")
        ann, bob, third = connect("ann"), connect("bob"), connect("bob")
        equal(ann.value("SELECT nested()"), "1")
        ann.rows("CALL twice()")
        for take, need, give in (("BEGIN; SELECT FROM t FOR UPDATE", "UPDATE t SET n = n + 1", "COMMIT"),
                                 ("BEGIN; TABLE t", "BEGIN; LOCK t; COMMIT", "COMMIT"),
                                 ("BEGIN; SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_xact_lock(1)", "COMMIT"),
                                 ("SELECT pg_advisory_lock(1)", "SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_unlock(1)")):
            ann.rows(take)
            bob.send(query(need))
            wait_for(lambda: admin.value(f"SELECT pg_blocking_pids({bob.pid})") != "{}", need)
            start_queued(admin, third, "SELECT 1")
            equal(ann.value("SELECT count(*) FROM t"), "1")
            equal(counts(admin), ["1", "1"])
            ann.rows(give)
            equal([error_of(client.until_ready()) for client in (bob, third)], [None, None])
        ann.rows("BEGIN; UPDATE t SET n = 0")
        hold_slot(admin, bob)
        start_queued(admin, ann, "TABLE t")  # holding a lock is not enough to pass
        end_copy(bob)
        equal(error_of(ann.until_ready()), None)


def test_the_group_shares_its_memory(program):
    large = "SELECT cardinality(array_agg(s || repeat('x', 400))) FROM t"
    with group(program) as (_, admin, connect):
        admin.rows(TABLE.format("") + f"; CREATE FUNCTION large() RETURNS int LANGUAGE sql SECURITY DEFINER AS $${large}$$; GRANT app TO ann")
        ann = connect("ann")
        equal(ann.value(large), "60000")
        limit(admin, "memory", "8MB")
        for way in (large, f"SET work_mem = '1GB'; {large}", f"SET ROLE app; {large}", "SELECT large()"):
            fails(ann, way, "53200")
        equal((ann.value(SORT), connect("app").value(large)), ("30000", "60000"))
        admin.rows("REVOKE reports FROM ann")
        equal(ann.value(large), "60000")
        equal(admin.value("SELECT memory_used FROM dbaspot.resource_groups"), "0")


def test_a_lateral_join_is_not_rewritten_to_need_more_memory_than_the_group_has(program):
    sql = "SELECT max(s) FROM probe, LATERAL (SELECT s FROM price WHERE price.at <= probe.at ORDER BY price.at DESC LIMIT 1) p"
    with group(program) as (_, admin, connect):
        admin.rows("""CREATE TABLE price AS SELECT i AS at, repeat('x', 2000) || i AS s FROM generate_series(1, 5000) i;
                      CREATE TABLE probe AS SELECT i AS at FROM generate_series(1, 120) i; GRANT SELECT ON price, probe TO ann; ANALYZE""")
        ann = connect("ann")
        for memory, is_rewritten in (None, True), ("8MB", False):
            limit(admin, "memory", memory)
            expect(("Asof Join" in str(ann.rows(f"EXPLAIN {sql}"))) == is_rewritten, f"the plan with a limit of {memory}")
            expect(ann.value(sql) == "x" * 2000 + "99", f"the result with a limit of {memory}")


def test_cpu_time_is_charged_to_the_group(program):
    with group(program, cpu_share="1") as (_, admin, connect), ThreadPoolExecutor(2) as pool:
        admin.rows(TABLE.format(""))
        equal(connect("app").value(SORT), "30000")
        equal(admin.value("SELECT cpu_seconds FROM dbaspot.resource_groups"), "0")
        equal(list(pool.map(lambda client: client.value(SORT), (connect("ann"), connect("app")))), ["30000"] * 2)
        equal(admin.value("SELECT cpu_seconds > 0 FROM dbaspot.resource_groups"), "t")


def test_temp_file_limit_cannot_be_raised(program):
    with group(program) as (server, admin, connect):
        admin.rows(TABLE.format("") + "; ALTER ROLE app SET temp_file_limit = '1MB';"
                   f"CREATE FUNCTION sorted() RETURNS bigint LANGUAGE sql SECURITY DEFINER SET temp_file_limit = -1 AS $${SORT}$$")
        app = connect("app")
        equal(app.value(SORT), "30000")
        for way in ("SET temp_file_limit = -1", "RESET temp_file_limit", "SELECT set_config('temp_file_limit', '-1', true)",
                    "ALTER ROLE app RESET temp_file_limit", "ALTER ROLE app IN DATABASE postgres SET temp_file_limit = -1",
                    "CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql SET temp_file_limit = -1 AS 'SELECT 1'"):
            fails(app, way, "42501")
        try:
            Client(server, user="app", database="postgres", options="-c temp_file_limit=-1").close()
            expect(False, "a startup option has raised the limit")
        except Refused as refusal:
            equal(refusal.fields["C"], "42501")
        for way in ("ALTER ROLE app RESET ALL", "RESET ALL", "DISCARD ALL"):
            app.rows(way)
        for client in (app, connect("app")):
            error = next(reply for reply in client.run(SPILL + SORT) if reply.kind == "E").fields()
            equal((error["C"], error["M"]), ("53400", "temporary file size exceeds temp_file_limit (1024kB)"))
        fails(app, SPILL + "DECLARE c CURSOR WITH HOLD FOR TABLE t", "53400")
        app.rows(SPILL)
        for _ in range(5):  # closed files do not count
            equal(app.value("SELECT count(s) FROM (SELECT s FROM t WHERE id <= 12000 ORDER BY s OFFSET 3000) sorted"), "9000")
        equal(app.value("SELECT sorted()"), "30000")
        limit(admin, "temp_file_limit", "1MB")
        fails(connect("ann"), SPILL + "SELECT sorted()", "53400")


def spilled(client, text):
    def walk(node):
        return [(node["Node Type"], node["Bytes Spilled"])] if "Bytes Spilled" in node else [
            found for child in node.get("Plans", ()) for found in walk(child)]
    return walk(json.loads(client.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {text}"))[0]["Plan"])


def test_spills_are_shown(program):
    database = "SELECT temp_files, temp_bytes FROM pg_stat_database WHERE datname = 'postgres'"
    with Server(program, "--autovacuum=off") as server, Client(server) as client:
        client.rows(TABLE.format(""))
        equal((spilled(client, SORT), client.rows(database)), ([], [["0", "0"]]))
        client.rows(SPILL)
        [(node, size)] = spilled(client, SORT)
        [[files, all_bytes]] = client.rows(database)
        expect(node == "Sort" and size == int(all_bytes) > 1000000 and int(files) > 0, (node, size, files, all_bytes))
        for text, kind in (("SELECT s, count(*) FROM t GROUP BY s", "Aggregate"), ("SELECT a.id, b.id FROM t a JOIN t b USING (s)", "Hash")):
            expect(kind in spilled(client, text)[0][0], spilled(client, text))
        before = int(client.rows(database)[0][1])
        client.rows("SELECT pg_stat_statements_reset()")
        client.rows(f"{SORT}; SELECT count(s) FROM t")
        written = int(client.rows(database)[0][1]) - before
        equal(client.rows("SELECT temp_blks_written, temp_blks_read > 0 FROM pg_stat_statements WHERE query LIKE 'SELECT count(s) FROM%' ORDER BY 1"),
              [["0", "f"], [str((written + 8191) // 8192), "t"]])


def test_groups_survive_a_dump_and_a_restart(program):
    with group(program, cpu_share="10", memory="64MB", concurrent_statements="2", temp_file_limit="1MB") as (source, admin, _):
        with Server(program) as target:
            tool("psql", target, "-X", script=tool("pg_dumpall", source).stdout)
            target.stop()
            with Server(program, directory=target.directory) as again, Client(again, user="ann", database="postgres") as ann:
                equal(ann.rows(LIMITS), admin.rows(LIMITS))


def test_a_tenant_has_a_queue_too(program):
    with Server(program) as server, Client(server) as admin:
        add_tenant(admin, "acme")
        admin.rows("SELECT dbaspot.set_tenant_limit('acme', 'concurrent_statements', '1')")
        with Client(server, user="acme", database="acme") as first, Client(server, user="acme", database="acme") as second:
            hold_slot(first, first)
            start_queued(admin, second, "SELECT 1")
            end_copy(first)
            equal(error_of(second.until_ready()), None)


def test_limits_hold_on_followers_and_at_shards(program):
    grouping = "SELECT count(*) FROM (SELECT id, s, count(DISTINCT s || 'x') AS n FROM t GROUP BY 1, 2) g WHERE n = 1"
    with ShardedCluster(program, flags=STEADY) as cluster, ExitStack() as stack:
        leader, follower, _ = cluster.roles()
        admin = stack.enter_context(leader.connect())
        admin.rows(ROLES + ";" + TABLE.format(" WITH (shards = 3)") + "; ANALYZE t")
        cluster.await_shards()
        limit(admin, "concurrent_statements", "1")
        limit(admin, "temp_file_limit", "64kB")
        wait_for(lambda: follower.local(LIMITS) == [["reports", "100", None, "1", "65536"]], "the group to replicate")
        admin.rows(SPILL)
        expect(spilled(admin, grouping), "the shards' spills are not shown")
        equal(admin.value("SELECT temp_bytes FROM pg_stat_database WHERE datname = 'postgres'"), "0")  # none was the coordinator's
        for node in (leader, follower):
            fails(stack.enter_context(node.connect(user="ann", database="postgres")), SPILL + grouping, "53400")
        local = "-c dbaspot.consistency=eventual"
        watcher = stack.enter_context(follower.connect(options=local))
        ann, bob = (stack.enter_context(follower.connect(user=user, database="postgres", options=local)) for user in ("ann", "bob"))
        ann.send(query("SELECT pg_sleep(600)"))
        wait_for(lambda: counts(watcher) == ["1", "0"], "a running statement")
        bob.send(query("SELECT 1"))
        wait_for(lambda: counts(watcher) == ["1", "1"], "a queued statement")
        cancel(follower, ann)
        equal([error_of(client.until_ready()) for client in (ann, bob)], ["57014", None])


if __name__ == "__main__":
    main()
