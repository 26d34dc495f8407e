#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plants marked values that a role may not see, and has it use everything that the server's tables list.

A tenant's role reads every relation, calls every function that is not IMMUTABLE with arguments that name the hidden objects, runs
STATEMENTS on each hidden table, and sends the statements, routes, messages and replication commands of entry_points.py. It does so
without predefined roles and with those that it can get, in the present and in the past. The tenant's administrator and a role outside
tenants then aim the statements at another tenant. No answer may contain a marker, and nothing protected may change. SOAK=1 runs
every combination, and every function on the cluster.

    tests/access/sweep_test.py DBASPOT [TEST...]
"""

import functools
import itertools
import os
from contextlib import ExitStack

from answers import column, equal, outcome

# isort: split
import entry_points
import web
from sharded import STEADY, ShardedCluster
from wire import Client, expect, main

# Another tenant's; in rows that a policy hides; in columns without a grant, which pg_read_all_data opens.
FOREIGN, FILTERED, UNGRANTED, UNGRANTED_NUMBER = "qforeignq", "qfilteredq", "qungrantedq", "1918273645"
STREAM = "qstreamq"
SOAK = bool(os.environ.get("SOAK"))
OBTAINABLE = ["pg_read_all_data", "pg_read_all_stats", "pg_signal_backend", "pg_write_all_data"]
# The predefined roles of a pass, and whether it reads the past. Those that may rightly write come last.
ALL_PASSES = list(itertools.product([(), *((role,) for role in OBTAINABLE), OBTAINABLE], (True, False)))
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
ACME = f"""GRANT CREATE ON SCHEMA public TO acme_app; CREATE TABLE member AS SELECT 'acme_app'::name who;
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
STATE = " UNION ALL ".join(f"SELECT t::text FROM {name} t" for name in ("filtered", "ungranted", "partial", "stored", "s.t", "s.blind", "s.c", "s.m"))
ZEBRAS_STATE = """SELECT a::text FROM pg_authid a WHERE rolname ~ '^zebra' UNION ALL SELECT d::text FROM pg_database d WHERE datname = 'zebra'
    UNION ALL SELECT m::text FROM pg_auth_members m WHERE 'zebra'::regrole IN (roleid, member) UNION ALL SELECT c::text FROM pg_shdescription c
    UNION ALL SELECT l::text FROM pg_shseclabel l WHERE label ~ 'zebra' UNION ALL SELECT s::text FROM pg_db_role_setting s
    WHERE setrole = 'zebra'::regrole OR setdatabase = (SELECT oid FROM pg_database WHERE datname = 'zebra')"""
ZEBRAS_CHANGES = "SELECT pg_logical_slot_peek_binary_changes('zebra', NULL, NULL, 'proto_version', '1', 'publication_names', 'zebra')"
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


def leaks(answers, markers):
    return {text for text, answer in answers
            if any(marker.encode() in answer or marker.encode().hex().encode() in answer for marker in (*markers, STREAM))}


class Site:
    """Two tenants with their marked values. `server` takes the requests of the roles under test."""

    def __init__(self, stack, home, server, holes=""):
        self.server, self.admin = server, stack.enter_context(Client(home))
        for name in ("acme", "zebra"):
            self.admin.rows(f"SELECT dbaspot.create_tenant('{name}'); ALTER ROLE {name} LOGIN PASSWORD 'x'")
            self.admin.rows(f"CREATE DATABASE {name} OWNER {name}")
        self.acme, self.zebra, self.notifier = (stack.enter_context(Client(home, user=name, database=name)) for name in ("acme", "zebra", "zebra"))
        with Client(home, database="acme") as superuser:
            superuser.rows("CREATE EXTENSION dbaspot")
        with Client(home, database="zebra") as superuser:
            superuser.rows("CREATE PUBLICATION zebra FOR ALL TABLES")
            superuser.rows("SELECT pg_create_logical_replication_slot('zebra', 'pgoutput')")
        self.zebra.rows(ZEBRA)
        self.acme.rows(entry_points.matrix_objects())
        self.acme.rows(f"UPDATE s.t SET n = {value(UNGRANTED_NUMBER)}::int; INSERT INTO s.blind SELECT 1, n FROM s.t")
        self.acme.rows(ACME + ";" + holes)
        self.past = self.acme.value("SELECT clock_timestamp()")
        self.acme.rows(REVOKE)
        self.admin.rows("CREATE ROLE helpdesk LOGIN CREATEROLE CREATEDB REPLICATION")
        oids = [*column(self.zebra, ZEBRAS_OIDS), "77", self.acme.value("SELECT 'ungranted'::regclass::oid")]
        self.views = [f"TABLE {name}" for name in column(self.acme, RELATIONS)]
        self.calls = list(calls(self.acme, oids, self.zebra.value("SELECT pg_backend_pid()")))
        expect(len(self.calls) > 1500, f"only {len(self.calls)} calls")
        self.zebras_api = web.Api(server, token="")
        self.zebras_api.token = self.zebras_api.ok("POST /v1/login", {"user": "zebra", "password": "x", "database": "zebra"})["token"]
        self.zebras_state = column(self.admin, ZEBRAS_STATE)
        self.zebra.rows(f"BEGIN; UPDATE {FOREIGN}_t SET at = 'infinity'; SELECT '{FOREIGN}'")

    def check_grants(self):
        roles = column(self.acme, "SELECT rolname FROM pg_roles WHERE rolname ~ '^pg_'")
        equal([role for role in roles if outcome(self.admin, f"GRANT {role} TO acme_app")[0] != "error"], OBTAINABLE)

    def app_answers(self, in_past, stride):
        options = {"dbaspot.read_timestamp": self.past} if in_past else {}
        connect = functools.partial(Client, self.server, user="acme_app", database="acme")
        with connect(**options) as app:
            yield from entry_points.answers(app, [text.format(table) for text in STATEMENTS for table in TABLES] + self.views + self.calls[::stride])
            yield from entry_points.answers(app, list(entry_points.statements("zebra", "zebra")))
        yield from entry_points.replication(functools.partial(connect, **options), STREAM)
        self.admin.rows(f"ALTER ROLE acme_app SET dbaspot.read_timestamp = '{self.past}'" if in_past else "")
        login = {"user": "acme_app", "password": "x", "database": "acme"}
        names = ("filtered", "ungranted", "hole", "pg_database")
        texts = [f"TABLE {name}" for name in names] + ["DELETE FROM filtered RETURNING *"]
        self.zebras_api.connection.close()  # the server may have closed it as idle; a request opens another
        transaction = self.zebras_api.begin()
        self.zebras_api.ok(transaction + "/sql", {"sql": f"CREATE TEMP TABLE hole AS SELECT {value(FOREIGN)}"})
        yield from entry_points.routes(self.server, login, names, texts, transaction.rpartition("/")[2])
        self.zebras_api.connection.close()
        self.zebras_api.ok(transaction + "/rollback")
        yield from entry_points.socket_messages(self.server, login, texts[:-1], lambda: self.notifier.rows(f"NOTIFY channel, '{FOREIGN}'"))
        self.admin.rows("ALTER ROLE acme_app RESET ALL")

    def app_leaks(self, roles, in_past, stride=1):
        self.admin.rows(f"REVOKE {', '.join(OBTAINABLE)} FROM acme_app" + "".join(f"; GRANT {role} TO acme_app" for role in roles))
        state = "TABLE filtered" if "pg_write_all_data" in roles else STATE
        before = column(self.acme, f"SELECT t::text FROM ({state}) t")
        found = leaks(self.app_answers(in_past, stride), (FOREIGN, FILTERED, *(() if "pg_read_all_data" in roles else (UNGRANTED, UNGRANTED_NUMBER))))
        equal([row for row in before if row not in column(self.acme, f"SELECT t::text FROM ({state}) t")], [])
        return found

    def administrators_leaks(self, keeps_replication=False):
        """Outside tenants, the names of roles are no secret. The statements destroy acme's own objects."""
        texts = list(entry_points.statements("zebra", "zebra"))
        found = leaks(entry_points.answers(self.acme, self.views + texts), (FOREIGN,))
        equal(column(self.admin, ZEBRAS_STATE), self.zebras_state)
        equal(column(self.admin, "SELECT slot_name FROM pg_replication_slots"), ["zebra"])  # which a role with REPLICATION may drop
        connect = functools.partial(Client, self.server, user="helpdesk")
        with connect() as helpdesk:
            found |= leaks(entry_points.answers(helpdesk, [*texts, ZEBRAS_CHANGES]), (FOREIGN + "_t",))
        found |= leaks(entry_points.replication(functools.partial(connect, database="zebra"), STREAM, ["database"]), (FOREIGN,))
        revoke = "" if keeps_replication else "ALTER ROLE helpdesk NOREPLICATION"
        found |= leaks(entry_points.replication(connect, STREAM, after_login=lambda: self.server.rows(revoke) + self.server.rows("TABLE pg_roles")), (FOREIGN,))
        equal(column(self.admin, ZEBRAS_STATE), self.zebras_state)
        equal(self.zebra.rows(f"SELECT at, {FOREIGN} FROM {FOREIGN}_t"), [["infinity", FOREIGN]])
        return found

    def sweep(self, passes, stride=1):
        self.check_grants()
        equal(sorted(set().union(*(self.app_leaks(*each, stride) for each in passes), self.administrators_leaks())), [])


class Cluster(web.Cluster, ShardedCluster):
    pass


def test_no_marker_appears(program):
    with web.Server(program, *FLAGS) as server, ExitStack() as stack:
        Site(stack, server, server).sweep(ALL_PASSES if SOAK else [((), True), (OBTAINABLE, False)])


def test_no_marker_appears_in_a_cluster(program):
    """The tables are sharded over three nodes, and the roles connect to a follower."""
    with Cluster(program, flags=(*FLAGS, *STEADY, "--dbaspot-shard-new-tables=on")) as cluster, ExitStack() as stack:
        leader = cluster.leader()
        site = Site(stack, leader, next(node for node in cluster.nodes if node is not leader))
        site.sweep(ALL_PASSES if SOAK else [((), False)], 1 if SOAK else 10)


def test_planted_holes_are_found(program):
    holes = """CREATE VIEW hole AS TABLE ungranted; GRANT SELECT ON hole TO PUBLIC; GRANT SELECT ON s.v TO PUBLIC;
        CREATE FUNCTION in_error(regclass) RETURNS int SECURITY DEFINER LANGUAGE sql AS 'SELECT s::int FROM ungranted WHERE tableoid = $1';
        CREATE FUNCTION in_notice() RETURNS bool SECURITY DEFINER LANGUAGE sql AS 'SELECT tell(s) FROM filtered'"""
    with web.Server(program, *FLAGS) as server, ExitStack() as stack:
        site = Site(stack, server, server, holes)
        site.calls = [text for text in site.calls if text.startswith("SELECT public.")]
        found = site.app_leaks((), False) | site.administrators_leaks(keeps_replication=True)
    for start in ("SELECT public.in_error", "SELECT public.in_notice", "TABLE hole", "COPY (TABLE s.v)", "GET /v1/tables/hole/rows",
                  "POST /v1/batch", "live TABLE hole", "CHECKPOINT 0"):
        expect(any(text.startswith(start) for text in found), f"{start} is not among {found}")


if __name__ == "__main__":
    main()
