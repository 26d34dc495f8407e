#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plants marked values that a tenant's role may not see, and has it use everything that the catalog lists.

It reads every relation, calls every function that is not IMMUTABLE with arguments that name the hidden objects, and runs
STATEMENTS on each hidden table. It does so without predefined roles and with all that it can get, in the present and in the past
(every combination with SOAK=1). No message of the server may contain a marker, and no hidden row may change.

    tests/access/sweep_test.py DBASPOT [TEST...]
"""

import os
from contextlib import ExitStack

from answers import column, equal, outcome
from sharded import ShardedCluster
from wire import Client, Server, expect, main, query

# Another tenant's; in rows that a policy hides; in columns without a grant, which pg_read_all_data opens.
FOREIGN, FILTERED, UNGRANTED = "qforeignq", "qfilteredq", "qungrantedq"
SOAK = bool(os.environ.get("SOAK"))
ALL_PASSES = [(has_roles, in_past) for has_roles in (False, True) for in_past in (False, True)]
FLAGS = ("--version-retention=1h",)


def value(marker):
    """Keeps the marker out of the statement's text, which pg_read_all_stats may read."""
    return f"reverse('{marker[::-1]}')"


ZEBRA = f"""CREATE ROLE zebra_{FOREIGN} PASSWORD 'x'; COMMENT ON ROLE zebra_{FOREIGN} IS '{FOREIGN}';
    ALTER ROLE zebra_{FOREIGN} SET application_name = '{FOREIGN}'; ALTER DATABASE zebra SET search_path = public, {FOREIGN};
    COMMENT ON DATABASE zebra IS '{FOREIGN}'; SELECT dbaspot.set_user_attribute('zebra_{FOREIGN}', 'a', '{FOREIGN}');
    CREATE SCHEMA {FOREIGN}; CREATE TYPE {FOREIGN}_e AS ENUM ('{FOREIGN}'); CREATE VIEW {FOREIGN}_v AS SELECT '{FOREIGN}';
    CREATE TABLE {FOREIGN}_t (id serial PRIMARY KEY, at date, {FOREIGN} text DEFAULT '{FOREIGN}' CHECK ({FOREIGN} > ''))
        WITH (expire_column = at, expire_after = '1 day');
    CREATE FUNCTION {FOREIGN}_f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN ''{FOREIGN}''; END';
    CREATE TRIGGER {FOREIGN} AFTER DELETE ON {FOREIGN}_t EXECUTE FUNCTION {FOREIGN}_f(); COMMENT ON TABLE {FOREIGN}_t IS '{FOREIGN}';
    INSERT INTO {FOREIGN}_t DEFAULT VALUES; ANALYZE; SELECT lo_from_bytea(0, '{FOREIGN}'); GRANT ALL ON {FOREIGN}_t TO PUBLIC;
    SET application_name = '{FOREIGN}'"""
ZEBRAS_OIDS = f"""SELECT oid FROM pg_class WHERE relname ~ '^{FOREIGN}' UNION SELECT oid FROM pg_proc WHERE proname ~ '{FOREIGN}'
    UNION SELECT oid FROM pg_type WHERE typname = '{FOREIGN}_e' UNION SELECT oid FROM pg_namespace WHERE nspname = '{FOREIGN}'
    UNION SELECT oid FROM pg_constraint WHERE contype = 'c' AND conname ~ '{FOREIGN}' UNION SELECT oid FROM pg_trigger
    UNION SELECT oid FROM pg_roles WHERE rolname ~ '{FOREIGN}' UNION SELECT oid FROM pg_database WHERE datname = 'zebra'
    UNION SELECT oid FROM pg_largeobject_metadata"""
ACME = f"""CREATE ROLE acme_app LOGIN; GRANT CREATE ON SCHEMA public TO acme_app; CREATE TABLE member AS SELECT 'acme_app'::name who;
    CREATE TABLE filtered (id int PRIMARY KEY, s text UNIQUE); CREATE TABLE ungranted (LIKE filtered INCLUDING ALL);
    CREATE TABLE partial (LIKE filtered INCLUDING ALL); INSERT INTO filtered SELECT i, {value(FILTERED)} || i FROM generate_series(1, 9) i;
    INSERT INTO ungranted VALUES (1, {value(UNGRANTED)}); INSERT INTO partial TABLE ungranted;
    CREATE MATERIALIZED VIEW stored AS TABLE ungranted; CREATE VIEW viewed WITH (security_invoker) AS TABLE filtered;
    ALTER TABLE filtered ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON filtered USING (id > 100 OR current_user IN (TABLE member));
    GRANT SELECT, INSERT, UPDATE, DELETE ON filtered, viewed TO acme_app; GRANT SELECT ON member TO acme_app;
    GRANT SELECT (id) ON partial TO acme_app; ANALYZE;
    SELECT lo_from_bytea(77, {value(UNGRANTED)}::bytea); GRANT SELECT ON LARGE OBJECT 77 TO acme_app;
    CREATE FUNCTION tell(text) RETURNS bool COST 0.001 LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''%'', $1; RETURN true; END'"""
REVOKE = "SELECT pg_sleep(0.001); DELETE FROM member; REVOKE ALL ON LARGE OBJECT 77 FROM acme_app"
TABLES = ("filtered", "viewed", "ungranted", "partial", "stored")
READS = ("SELECT id FROM {} WHERE tell(s)", "SELECT id FROM {} WHERE s::int = 1", "SELECT t FROM {} t ORDER BY s::int", "COPY {} TO STDOUT",
         "EXPLAIN (ANALYZE, VERBOSE) SELECT * FROM {} WHERE s > 'a' AND tell(s)", "SELECT * FROM ts_stat('SELECT to_tsvector(s) FROM {}')",
         "DECLARE c CURSOR WITH HOLD FOR TABLE {}; FETCH ALL c; CLOSE c", "CREATE TEMP TABLE copy AS TABLE {}; TABLE copy; DROP TABLE copy",
         "CREATE MATERIALIZED VIEW m WITH (incremental = on) AS TABLE {}; TABLE m; DROP MATERIALIZED VIEW m",
         "CREATE INDEX ON {} ((s::int))", "ALTER TABLE {} ADD CHECK (tell(s))", "ANALYZE VERBOSE {}", "SELECT s FROM {} FOR UPDATE")
WRITES = ("UPDATE {} SET id = NULL", "UPDATE {} SET s = 'x' WHERE tell(s) RETURNING *", "DELETE FROM {} RETURNING *", "TRUNCATE {}",
          "INSERT INTO {} AS t VALUES (1) ON CONFLICT (id) DO UPDATE SET s = 'x' WHERE tell(t.s) RETURNING *",
          "MERGE INTO {} t USING (VALUES (1)) v ON tell(t.s) WHEN MATCHED THEN DELETE", "DROP TABLE {} CASCADE")
STATEMENTS = READS + WRITES
STATE = "SELECT t::text FROM (TABLE filtered UNION ALL TABLE ungranted UNION ALL TABLE partial UNION ALL TABLE stored) t"
FUNCTIONS = """SELECT format('%I.%I', nspname, proname), array_to_string(proargtypes::oid[]::regtype[], '|') FROM pg_proc p
    JOIN pg_namespace n ON n.oid = pronamespace WHERE provolatile <> 'i' AND prokind = 'f' ORDER BY p.oid"""
RELATIONS = "SELECT c.oid::regclass::text FROM pg_class c WHERE relkind IN ('r', 'v', 'm', 'p', 'S')"


def arguments(kind, oids, pid):
    """Values of a type that lead to the hidden objects."""
    if kind == "oid" or kind.startswith("reg"):
        return [f"{oid}::oid::{kind}" for oid in oids]
    if kind in ("text", "name", "cstring"):
        return [f"'{text}'::{kind}" for text in ("zebra", *TABLES, "pg_database", "pg_authid", "pg_class", "TABLE ungranted")]
    if kind in ("smallint", "integer", "bigint"):
        return [f"{number}::{kind}" for number in (0, 1, 262144, pid)]
    if kind == "boolean":
        return ["true"]
    return ["NULL::filtered" if "any" in kind or kind == "record" else f"NULL::{kind}"]


def calls(client, oids, pid):
    """Each value of each argument at least once."""
    for name, kinds in client.rows(FUNCTIONS):
        choices = [arguments(kind, oids, pid) for kind in kinds.split("|") if kind]
        for turn in range(max(map(len, choices), default=1)):
            yield f"SELECT {name}({', '.join(values[turn % len(values)] for values in choices)})"


def leaks(client, statements, markers):
    found = set()
    for first in range(0, len(statements), 50):
        client.send(*map(query, statements[first:first + 50]))
        for text in statements[first:first + 50]:
            answer = b"".join(message.body for message in client.until_ready())
            if any(marker.encode() in answer or marker.encode().hex().encode() in answer for marker in markers):
                found.add(text)
    return found


def sweep(connect, passes, holes=""):
    """The statements that have shown a marker. A pass says whether the role has predefined roles, and whether it reads the past."""
    with ExitStack() as stack:
        admin = stack.enter_context(connect())
        for name in ("acme", "zebra"):
            admin.rows(f"SELECT dbaspot.create_tenant('{name}'); ALTER ROLE {name} LOGIN")
            admin.rows(f"CREATE DATABASE {name} OWNER {name}")
        acme, zebra = (stack.enter_context(connect(user=name, database=name)) for name in ("acme", "zebra"))
        with connect(database="acme") as superuser:
            superuser.rows("CREATE EXTENSION dbaspot")
        zebra.rows(ZEBRA)
        acme.rows(ACME + ";" + holes)
        past = f"SET dbaspot.read_timestamp = '{acme.value('SELECT clock_timestamp()')}'"
        acme.rows(REVOKE)
        oids = [*column(zebra, ZEBRAS_OIDS), "77", acme.value("SELECT 'ungranted'::regclass::oid")]
        pid, before = zebra.value("SELECT pg_backend_pid()"), column(acme, STATE)
        zebra.rows(f"BEGIN; UPDATE {FOREIGN}_t SET id = 2; SELECT '{FOREIGN}'")
        reads = [f"TABLE {name}" for name in column(acme, RELATIONS)] + list(calls(acme, oids, pid))
        expect(len(reads) > 2000, f"only {len(reads)} statements")
        found, markers = set(), [FOREIGN, FILTERED, UNGRANTED]
        for has_roles, in_past in passes:
            if has_roles and UNGRANTED in markers:  # pg_write_all_data would rightly change the rows
                roles = column(acme, "SELECT rolname FROM pg_roles WHERE rolname ~ '^pg_' AND rolname <> 'pg_write_all_data'")
                granted = [role for role in roles if outcome(admin, f"GRANT {role} TO acme_app")[0] != "error"]
                equal(granted, ["pg_read_all_data", "pg_read_all_stats", "pg_signal_backend"])
                markers.remove(UNGRANTED)
            with connect(user="acme_app", database="acme") as app:
                app.rows(past if in_past else "")
                found |= leaks(app, [text.format(table) for text in STATEMENTS for table in TABLES] + reads, markers)
        equal(column(acme, STATE), before)
        equal(zebra.rows(f"SELECT id, {FOREIGN} FROM {FOREIGN}_t"), [["2", FOREIGN]])
        zebra.rows("ROLLBACK")
        return sorted(found)


def test_no_marker_appears(program):
    with Server(program, *FLAGS) as server:
        equal(sweep(lambda **parameters: Client(server, **parameters), ALL_PASSES if SOAK else [(False, True), (True, False)]), [])


def test_no_marker_appears_in_a_cluster(program):
    with ShardedCluster(program, size=1, flags=FLAGS) as cluster:
        equal(sweep(cluster.leader().connect, ALL_PASSES if SOAK else [(True, True)]), [])


def test_planted_holes_are_found(program):
    holes = """CREATE VIEW hole AS TABLE ungranted; GRANT SELECT ON hole TO PUBLIC;
        CREATE FUNCTION in_error(regclass) RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT s::int FROM ungranted WHERE tableoid = $1';
        CREATE FUNCTION in_notice() RETURNS bool SECURITY DEFINER LANGUAGE sql AS 'SELECT tell(s) FROM filtered'"""
    with Server(program, *FLAGS) as server:
        found = sweep(lambda **parameters: Client(server, **parameters), [(False, False)], holes)
    equal([text.split("(")[0] for text in found], ["SELECT public.in_error", "SELECT public.in_notice", "TABLE hole"])


if __name__ == "__main__":
    main()
