#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reading the past under the access rules of the present.

    tests/access/past_test.py DBASPOT [TEST...]
"""

from answers import column, equal, fails
from sharded import ShardedCluster
from wire import Client, Server, main

SETUP = """CREATE ROLE eve LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE newcomer LOGIN;
    CREATE TABLE member (who text, team int, PRIMARY KEY (who, team)) {0}; CREATE INDEX ON member (team);
    INSERT INTO member VALUES ('eve', 1), ('bob', 1); CREATE VIEW own AS SELECT team FROM member WHERE who = current_user;
    CREATE FUNCTION in_sql(int) RETURNS bool STABLE LANGUAGE sql AS 'SELECT $1 IN (TABLE own)';
    CREATE FUNCTION in_plpgsql(t int) RETURNS bool SECURITY DEFINER LANGUAGE plpgsql AS
        'BEGIN PERFORM FROM member WHERE who = session_user AND team = t; RETURN found; END';
    CREATE FUNCTION teams() RETURNS SETOF int STABLE LANGUAGE sql AS 'TABLE own';
    CREATE FUNCTION nested(t int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN in_sql(t); END';
    CREATE FUNCTION read(name text) RETURNS SETOF text STABLE LANGUAGE plpgsql AS
        'BEGIN RETURN QUERY EXECUTE ''SELECT body FROM '' || name; END';"""
CONDITIONS = ("current_user IN (SELECT who FROM member)", "team IN (TABLE own)", "team = ANY (ARRAY(TABLE own))",
              "EXISTS (SELECT FROM member m WHERE m.team = {0}.team AND who = current_user)", "team = (SELECT max(team) FROM own)",
              "team > 0 AND (SELECT count(*) FROM own WHERE own.team = {0}.team) > 0", "in_sql(team)", "in_plpgsql(team)",
              "nested(team)", "team IN (SELECT teams())", "team IN (WITH c AS MATERIALIZED (TABLE own) SELECT team FROM c)")
QUERIES = ("SELECT body FROM {}", "SELECT body FROM {} WHERE team = 1", "SELECT read('{}')",
           "SELECT body FROM {} WHERE team IN (SELECT team FROM member WHERE who = 'eve')",  # the reader's own subquery sees the past
           "SELECT body FROM {} WHERE in_sql(team) OR current_user = 'newcomer'")


def check_policies(connect, options=""):
    tables = [f"doc{i}" for i in range(len(CONDITIONS))]
    with connect() as admin:
        admin.rows(SETUP.format(options))
        for table, condition in zip(tables, CONDITIONS, strict=True):
            admin.rows(f"""CREATE TABLE {table} (team int PRIMARY KEY, body text) {options}; INSERT INTO {table} VALUES (1, 'then');
                ALTER TABLE {table} ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON {table} USING ({condition.format(table)})""")
        admin.rows("GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC")
        past = f"SET dbaspot.read_timestamp = '{admin.value('SELECT clock_timestamp()')}'"
        admin.rows("SELECT pg_sleep(0.001); UPDATE member SET who = 'newcomer' WHERE who = 'eve';" +
                   "".join(f"UPDATE {table} SET body = 'now';" for table in tables))
    for user, allowed in (("eve", False), ("bob", True), ("newcomer", True)):
        with connect(user=user) as client:
            for table in tables:
                client.rows(f"PREPARE {table} AS SELECT body FROM {table}")
                equal(column(client, f"EXECUTE {table}"), ["now"] * allowed)
            client.rows(past)
            for table in tables:
                for query in (*QUERIES, "EXECUTE {}"):
                    equal((user, query.format(table), column(client, query.format(table))), (user, query.format(table), ["then"] * allowed))
            client.rows("BEGIN; SELECT 1; RESET dbaspot.read_timestamp")  # the transaction stays in the past
            for table in tables:
                client.rows(f"DECLARE {table} CURSOR FOR SELECT body FROM {table}")
                equal(column(client, f"EXECUTE {table}") + column(client, f"FETCH ALL {table}"), ["then", "then"] * allowed)


def test_policies_see_the_present(program):
    with Server(program, "--version-retention=1h") as server:
        check_policies(lambda **parameters: Client(server, **parameters))


def test_policies_see_the_present_of_shards(program):
    with ShardedCluster(program, size=1, flags=("--version-retention=1h",)) as cluster:
        check_policies(cluster.leader().connect, "WITH (shards = 2)")


def test_owners_rights_do_not_reach_the_past(program):
    with Server(program, "--version-retention=1h") as server, Client(server) as admin:
        admin.rows("""CREATE ROLE eve LOGIN; CREATE ROLE auditor LOGIN; CREATE ROLE filtered LOGIN;
            CREATE TABLE member AS SELECT 'eve'::name AS who UNION SELECT 'auditor' UNION SELECT 'filtered';
            CREATE TABLE doc AS SELECT 'secret' AS body; CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM doc;
            CREATE VIEW joined AS SELECT body FROM doc, member WHERE who = session_user; CREATE VIEW nested AS TABLE joined;
            CREATE FUNCTION docs() RETURNS SETOF text SECURITY DEFINER LANGUAGE sql AS 'TABLE joined';
            GRANT SELECT ON joined, nested, total TO PUBLIC; GRANT SELECT ON doc, member TO auditor, filtered;
            ALTER ROLE auditor BYPASSRLS; ALTER TABLE doc ENABLE ROW LEVEL SECURITY""")
        past = f"SET dbaspot.read_timestamp = '{admin.value('SELECT clock_timestamp()')}'"
        admin.rows("SELECT pg_sleep(0.001); DELETE FROM member")
        for user in "eve", "filtered":
            with Client(server, user=user) as client:
                client.rows("PREPARE early AS TABLE joined")
                equal(column(client, "EXECUTE early") + column(client, "SELECT docs()"), [])
                client.rows(past)
                for query in "TABLE joined", "TABLE nested", "EXECUTE early", "SELECT docs()", "SELECT * FROM docs()":
                    fails(client, query, "42501")
                equal(column(client, "TABLE total"), ["1"])
        with Client(server, user="auditor") as client:
            client.rows(past)
            equal(column(client, "TABLE nested"), ["secret"])


def test_revoked_grants_stay_revoked(program):
    with Server(program, "--version-retention=1h") as server, Client(server) as admin:
        admin.rows("""CREATE ROLE team; CREATE ROLE eve LOGIN IN ROLE team; CREATE TABLE t AS SELECT 1 a; GRANT SELECT ON t TO team;
            SELECT lo_from_bytea(i::oid, 'then') FROM generate_series(1, 3) i; GRANT SELECT ON LARGE OBJECT 1, 2, 3 TO eve""")
        past = f"SET dbaspot.read_timestamp = '{admin.value('SELECT clock_timestamp()')}'"
        admin.rows("SELECT pg_sleep(0.001); REVOKE team FROM eve; REVOKE ALL ON LARGE OBJECT 1, 2 FROM eve; SELECT lo_unlink(2), lo_put(3, 0, 'now!')")
        with Client(server, user="eve") as eve:
            eve.rows(past)
            for sql, sqlstate in (("TABLE t", "42501"), ("SELECT lo_get(1)", "42501"), ("SELECT lo_open(1, 262144)", "42501"),
                                  ("SELECT lo_get(2)", "42704")):
                fails(eve, sql, sqlstate)
            equal(eve.value("SELECT encode(lo_get(3), 'escape')"), "then")
        admin.rows(past)
        equal(admin.value("SELECT encode(lo_get(2), 'escape')"), "then")


if __name__ == "__main__":
    main()
