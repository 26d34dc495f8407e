#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dbaspot migrate, import and top, and plugins."""

import json
import os
import pathlib
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ("http", "tools")]
sys.dont_write_bytecode = True

import web
from postgres import Postgres
from web import equal, expect, wire


class Project:
    """A database, and a working directory for commands."""

    def __init__(self, server, name):
        server.rows(f"CREATE DATABASE {name}")
        self.server, self.name = server, name
        self.home = pathlib.Path(server.directory, name)
        self.home.mkdir()

    def run(self, code, *arguments):
        result = subprocess.run(
            [self.server.program, *arguments], cwd=self.home, capture_output=True, text=True, timeout=120, check=False,
            env={**os.environ, "DBASPOT_URL": f"{self.server.url}?dbname={self.name}", "PATH": f"{self.home}:{os.environ['PATH']}"})
        expect(result.returncode == code, result)
        self.stderr = result.stderr
        return result.stdout or result.stderr

    def write(self, name, text):
        (self.home / "migrations").mkdir(exist_ok=True)
        (self.home / "migrations" / name).write_text(text)

    def states(self, code, *arguments):
        return " ".join(m["state"] for m in json.loads(self.run(code, "migrate", *arguments, "--json"))["migrations"])

    def rows(self, text):
        return self.server.rows(text, database=self.name)


def test_up_and_down(server):
    project = Project(server, "plain")
    up, down = (project.home / path for path in project.run(0, "migrate", "new", "fill").split())
    project.write("9_create.up.sql", "CREATE TABLE t (n int);\nSET search_path = ''; SET ROLE clerk")
    project.write("9_create.down.sql", "DROP TABLE t")
    expect("no statements" in project.run(1, "migrate", "up"), "an empty file was applied")
    up.write_text("INSERT INTO t VALUES (1); SELECT 1 / 0")
    expect("INSERT INTO t" in project.run(0, "migrate", "up", "--dry-run"), "no SQL is shown")
    equal(project.rows("SELECT tablename FROM pg_tables WHERE schemaname = 'public'"), [])
    equal(project.states(3, "status"), "pending pending")
    equal(project.states(1, "up"), "applied pending")
    up.write_text("INSERT INTO t VALUES (2);\nSELECT pg_sleep(0.2)")
    with ThreadPoolExecutor() as pool:
        equal(list(pool.map(lambda _: project.states(0, "up"), range(3))), ["applied applied"] * 3)
    equal(project.rows("TABLE t"), [["2"]])
    up.write_text("\ufeff" + up.read_text().replace("\n", "\r\n"))
    down.write_text("DELETE FROM t")
    equal(project.states(1, "down", "--to", "8"), "applied applied")
    equal(project.states(0, "down"), "applied pending")
    equal(project.states(0, "down", "--to", "0"), "pending pending")
    equal(project.states(0, "up"), "applied applied")


def test_disagreements(server):
    project = Project(server, "drift")
    project.write("2_b.up.sql", "-- dbaspot:no-transaction\nCREATE TABLE t (n int); CREATE INDEX CONCURRENTLY ON t (n)")
    with wire.Client(server, database="drift") as other:
        other.rows("SELECT pg_advisory_lock(7233451108169053261)")
        project.run(5, "migrate", "up", "--lock-timeout", "0")
    equal(project.states(0, "up"), "applied")
    project.write("1_a.up.sql", "SELECT 1; COMMIT")
    equal(project.states(4, "up"), "skipped applied")
    equal(project.states(1, "up", "--out-of-order"), "pending applied")
    project.write("1_a.up.sql", "SELECT 1")
    project.write("3_c.up.sql", "-- dbaspot:no-transaction\nSELECT 1 / 0")
    equal(project.states(1, "up", "--out-of-order"), "applied applied incomplete")
    project.write("2_b.up.sql", "SELECT 2")
    (project.home / "migrations/1_a.up.sql").unlink()
    equal(project.states(4, "status"), "missing changed incomplete")
    project.write("4-d.sql", "SELECT 1")
    project.run(1, "migrate", "status")
    project.run(2, "migrate", "new", "../x")


SOURCE = r"""
CREATE SCHEMA "Odd"; CREATE TYPE mood AS ENUM ('up', 'down');
CREATE TABLE item (id serial PRIMARY KEY, gone int, name text UNIQUE, mood mood, doc jsonb, at timestamptz, x float8 CHECK (x > 0),
                   twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE item DROP gone;
INSERT INTO item (name, mood, doc, at, x) SELECT E'\t\\\u20ac' || n, 'up', '{"a": [1.50]}', now(), 1.0 / n FROM generate_series(1, 500) n;
CREATE TABLE part (item int REFERENCES item, data bytea) PARTITION BY LIST (item);
CREATE TABLE "Odd"."a'b" PARTITION OF part DEFAULT; CREATE INDEX ON part (data);
INSERT INTO part VALUES (1, '\x00'), (1, '\x00'), (NULL, NULL);
CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM item;
CREATE ACCESS METHOD lacking TYPE TABLE HANDLER heap_tableam_handler;
CREATE TEXT SEARCH PARSER unsupported (START = prsd_start, GETTOKEN = prsd_nexttoken, END = prsd_end, LEXTYPES = prsd_lextype);
"""


def test_import(server):
    project = Project(server, "imported")
    with Postgres() as source:
        url = f"host={source.directory} port=5432 user=postgres"
        subprocess.run(["psql", "-Xq", url, "-c", SOURCE], check=True)
        refused = project.run(1, "import", url)
        expect("PARSER unsupported in schema public" in refused and "METHOD lacking" in refused, refused)
        equal(project.rows("SELECT to_regtype('mood')"), [[None]])
        subprocess.run(["psql", "-Xq", url, "-c", "DROP TEXT SEARCH PARSER unsupported; DROP ACCESS METHOD lacking; SELECT lo_from_bytea(7, 'large')"], check=True)
        equal({t["rows"]: t["result"] for t in json.loads(project.run(0, "import", url, "--json"))}, {3: "equal", 500: "equal"})
        equal(project.rows("SELECT nextval('item_id_seq'), length(lo_get(7)), * FROM total"), [["501", "5", "500"]])
        expect("not empty" in project.run(1, "import", url), "a second import")
        expect("not a dbaspot server" in project.run(1, "import", server.url, "--to", url), "swapped URLs")
        project.rows("UPDATE item SET x = x + 1e-15 WHERE id = 9; DROP INDEX part_data_idx")
        equal({t["rows"]: t["result"] for t in json.loads(project.run(3, "import", url, "--verify-only", "--ignore-schema", "--json"))},
              {3: "definition differs", 500: "rows differ"})


def test_import_follows(server):
    project = Project(server, "following")
    with Postgres("-c wal_level=logical") as source, wire.Client(source) as client:
        client.rows("CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t DEFAULT VALUES")
        client.rows("CREATE MATERIALIZED VIEW z AS TABLE t; CREATE MATERIALIZED VIEW a AS TABLE z;"
                    "CREATE MATERIALIZED VIEW unfilled AS SELECT 1 / 0 AS n WITH NO DATA")
        project.run(0, "import", source.url, "--follow")
        expect("not empty" in project.run(1, "import", source.url, "--follow"), "a second import")
        client.rows("SET synchronous_commit = off; DELETE FROM t; INSERT INTO t DEFAULT VALUES")
        project.run(0, "import", source.url, "--finish")
        equal(project.rows("SELECT id, nextval('t_id_seq') FROM t"), [["2", "3"]])
        equal(project.rows("TABLE a"), [["2"]])
        equal(client.rows("SELECT pubname FROM pg_publication UNION SELECT slot_name FROM pg_replication_slots"), [])
        project.run(1, "import", source.url, "--finish")


GUARDED = """
CREATE ROLE keeper; CREATE ROLE staff; CREATE ROLE "Ann O'Neil" LOGIN PASSWORD 'pw' IN ROLE staff; CREATE ROLE guest LOGIN;
CREATE ROLE unrelated; CREATE TABLE no_columns (); INSERT INTO no_columns DEFAULT VALUES; ALTER TABLE no_columns REPLICA IDENTITY FULL;
CREATE TABLE salary (who name PRIMARY KEY, n int); INSERT INTO salary VALUES ('Ann O''Neil', 1), ('bob', 2);
ALTER TABLE salary OWNER TO keeper; ALTER TABLE salary ENABLE ROW LEVEL SECURITY; GRANT SELECT ON salary TO staff;
CREATE POLICY own ON salary TO staff USING (who = current_user);
CREATE FUNCTION peek() RETURNS name SECURITY DEFINER LANGUAGE sql AS 'SELECT current_user';
ALTER FUNCTION peek OWNER TO keeper; REVOKE ALL ON FUNCTION peek FROM PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE keeper REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
CREATE VIEW top AS SELECT * FROM salary WHERE n IN (1, 2) AND who LIKE 'b%' ORDER BY n FETCH FIRST 1 ROW WITH TIES;
REVOKE ALL ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO staff, guest;
ALTER DATABASE postgres SET timezone = 'Asia/Tokyo'; ALTER DATABASE postgres SET search_path = "$user", "a""; b", public;
ALTER DATABASE postgres CONNECTION LIMIT 20; COMMENT ON DATABASE postgres IS 'the shop';
SET password_encryption = md5; ALTER ROLE guest PASSWORD 'old';
ALTER ROLE guest SET work_mem = '1MB'; ALTER ROLE guest IN DATABASE postgres SET work_mem = '2MB'; ALTER ROLE guest SET app.x = 'it''s';
SELECT lo_from_bytea(1, 'stays'), lo_from_bytea(2, 'changes'), lo_from_bytea(3, 'goes'); GRANT SELECT ON LARGE OBJECT 1 TO guest
"""
LARGE = "SELECT oid, md5(lo_get(oid)), lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject') FROM pg_largeobject_metadata ORDER BY 1"


def differences(output):
    return {entry["object"]: entry["result"] for entry in json.loads(output) if "object" in entry}


def test_import_carries_rules(server):
    project, bare = Project(server, "guarded"), Project(server, "bare")
    with Postgres("-c wal_level=logical") as source, wire.Client(source) as client:
        client.rows(GUARDED)
        project.run(0, "import", source.url, "--follow")
        md5 = "SELECT rolpassword FROM pg_authid WHERE rolname = 'guest'"
        expect(project.rows(md5) == client.rows(md5), project.stderr)
        for query in ("SELECT datconnlimit, shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = current_database()",
                      "SELECT proowner::regrole, proacl FROM pg_proc WHERE proname = 'peek'", "SELECT defaclacl FROM pg_default_acl",
                      "SELECT rolpassword FROM pg_authid WHERE rolname LIKE 'Ann%'", LARGE):
            equal(project.rows(query), client.rows(query))
        equal(project.rows("SELECT to_regrole('unrelated'), has_database_privilege('clerk', 'guarded', 'CONNECT')"), [[None, "f"]])
        equal(server.rows("SELECT n FROM salary", database="guarded", user="Ann O'Neil"), [["1"]])
        query = "SELECT current_setting(name) FROM unnest('{timezone,search_path,work_mem,app.x}'::text[]) name"
        with wire.Client(source, user="guest") as guest:
            equal(server.rows(query, database="guarded", user="guest"), guest.rows(query))

        changes = """CREATE POLICY late ON salary USING (n > 5); GRANT INSERT ON salary TO guest; ALTER VIEW top OWNER TO keeper;
            CREATE TRIGGER same BEFORE UPDATE ON salary FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
            ALTER DEFAULT PRIVILEGES FOR ROLE keeper GRANT EXECUTE ON FUNCTIONS TO PUBLIC; GRANT staff TO guest;
            ALTER DATABASE {} SET timezone = 'UTC'"""
        client.rows(changes.format("postgres") + """; SELECT lo_put(2, 0, 'C'), lo_unlink(3), lo_from_bytea(4, repeat('ab', 1100000)::bytea);
            ALTER LARGE OBJECT 4 OWNER TO keeper; GRANT SELECT ON LARGE OBJECT 4 TO staff; COMMENT ON LARGE OBJECT 4 IS 'new'""")
        equal(differences(project.run(3, "import", source.url, "--verify-only", "--json")).keys() & {f"LARGE OBJECT {n}" for n in range(5)},
              {f"LARGE OBJECT {n}" for n in (2, 3, 4)})
        equal(differences(project.run(3, "import", source.url, "--finish", "--json")),
              {"POLICY salary late in schema public": "missing", "TRIGGER salary same in schema public": "missing",
               "ACL TABLE salary in schema public": "definition differs", "VIEW top in schema public": "definition differs",
               "DEFAULT ACL DEFAULT PRIVILEGES FOR FUNCTIONS": "only in the target", "MEMBERSHIP of guest in staff": "missing",
               "SETTING timezone": "definition differs"})
        project.rows(changes.format("guarded") + "; GRANT pg_read_all_data, keeper, clerk TO guest")
        equal(differences(project.run(3, "import", source.url, "--verify-only", "--json")),
              {f"MEMBERSHIP of guest in {group}": "only in the target" for group in ("pg_read_all_data", "keeper")})
        project.rows("REVOKE pg_read_all_data, keeper FROM guest")
        project.run(0, "import", source.url, "--finish")
        equal(project.rows(LARGE), client.rows(LARGE))
        equal(server.rows("SELECT datname FROM pg_database WHERE datname LIKE 'dbaspot%'"), [])

        bare.run(0, "import", source.url, "--drop-privileges", "--drop-settings")
        equal(bare.rows("SELECT peek(), current_setting('search_path')"), [["postgres", '"$user", public']])


TROUBLED = r"""
CREATE SCHEMA app; CREATE SCHEMA old; CREATE TABLE old.junk (n int); CREATE EXTENSION adminpack; CREATE EXTENSION pg_visibility;
GRANT EXECUTE ON FUNCTION pg_visibility_map(regclass) TO PUBLIC;
CREATE TABLE app.secret (id serial PRIMARY KEY) PARTITION BY HASH (id);
CREATE TABLE app.share PARTITION OF app.secret FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE TABLE app.item (id int PRIMARY KEY, secret int REFERENCES app.secret, kind regtype, n int);
INSERT INTO app.item SELECT i, NULL, CASE WHEN i IN (7, 4000) THEN 'old.junk' ELSE 'int' END::regtype, i FROM generate_series(1, 5000) i;
CREATE TABLE app.stamp (id int PRIMARY KEY, tag text DEFAULT E'\n--\n-- Name: x; Type: TABLE; Schema: app; Owner: -\n--\n');
INSERT INTO app.stamp VALUES (1);
CREATE ACCESS METHOD lacking TYPE TABLE HANDLER heap_tableam_handler;
CREATE FUNCTION app.direct() RETURNS void LANGUAGE plpgsql AS $$ BEGIN PERFORM Pg_Visibility_Map('app.item'); END $$;
CREATE FUNCTION app.dynamic() RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE 'SELECT ''x'', pg_check_frozen(1)'; END $$;
CREATE FUNCTION app.fine() RETURNS text LANGUAGE sql AS $$ SELECT lower(text(1)) /* pg_check_frozen(1) */ || coalesce(NULL, 'x') $$;
CREATE ROLE bystander LOGIN PASSWORD 'pw'
"""
LEFT_OUT = ("--exclude-schema", "old", "--exclude-table", "app.sec*", "--exclude-extension", "adminpack", "--exclude-extension=pg_vis*")


def test_dry_run_and_filters(server):
    project, narrow = Project(server, "filtered"), Project(server, "narrow")
    with Postgres() as source, wire.Client(source) as client:
        client.rows(TROUBLED)
        found = differences(project.run(3, "import", source.url, "--dry-run", "--follow", "--json", *LEFT_OUT))
        equal(set(found), {"REPLICATION", "ACCESS METHOD lacking", "FUNCTION direct() in schema app", "FUNCTION dynamic() in schema app",
                           "ROW (id)=(7) of app.item, column kind", "ROW (id)=(4000) of app.item, column kind"})
        expect("pg_check_frozen" in found["FUNCTION dynamic() in schema app"], found)
        equal(project.rows("SELECT to_regnamespace('app')"), [[None]])
        expect("matches nothing" in project.run(1, "import", source.url, "--exclude-table", "secrets"), "a misspelled filter")
        options = (*LEFT_OUT, "--exclude-object", "ACCESS METHOD *", "--roles")
        expect("FUNCTION direct()" in project.run(1, "import", source.url, *options), "a routine that would fail")

        options += ("--allow-missing-functions",)
        expect("--resume" in project.run(1, "import", source.url, *options), "a bad row")
        client.rows("UPDATE app.item SET kind = 'int'")
        expect("--resume" in project.run(1, "import", source.url, *options), "a second import")
        project.run(0, "import", source.url, "--resume", *options)
        equal(project.rows("SELECT relname FROM pg_class WHERE relkind IN ('r', 'p', 'S') AND oid >= 16384 ORDER BY 1"), [["item"], ["stamp"]])
        password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'bystander'"
        equal(project.rows(password), client.rows(password))

        project.rows("UPDATE app.item SET n = 0 WHERE id = 9; DELETE FROM app.item WHERE id = 12; INSERT INTO app.item VALUES (0)")
        (examples,) = (t["examples"] for t in json.loads(project.run(3, "import", source.url, "--verify-only", "--json", *options)) if "examples" in t)
        equal({tuple(example.values()) for example in examples},
              {("(id)=(9)", "n", "value differs"), ("(id)=(12)", None, "missing"), ("(id)=(0)", None, "only in the target")})
        narrow.run(0, "import", source.url, "--schema", "app", "--table", "secret", *options[4:])
        equal(narrow.rows("SELECT relname FROM pg_class WHERE relkind IN ('r', 'p', 'S') AND oid >= 16384 ORDER BY 1"),
              [["secret"], ["secret_id_seq"], ["share"]])


MOVING = """
CREATE TABLE a_still (id int PRIMARY KEY); CREATE TABLE b_busy (id serial PRIMARY KEY); CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
CREATE TABLE keyless (n int REFERENCES a_still);
CREATE TABLE z_event (day int, id int, PRIMARY KEY (day, id)) PARTITION BY LIST (day); CREATE INDEX ON z_event (id);
CREATE TABLE z_event_1 PARTITION OF z_event FOR VALUES IN (1);
INSERT INTO a_still VALUES (1); INSERT INTO b_busy DEFAULT VALUES; INSERT INTO keyless VALUES (1), (1); INSERT INTO z_event VALUES (1, 1);
CREATE FUNCTION passes() RETURNS bool LANGUAGE sql AS 'SELECT pg_advisory_xact_lock_shared(1) IS NOT NULL';
ALTER TABLE z_event ADD CHECK (passes())
"""
CHANGES = """CREATE TABLE z_event_{0} PARTITION OF z_event FOR VALUES IN ({0}); INSERT INTO z_event VALUES ({0}, 1), (1, {0});
    INSERT INTO b_busy DEFAULT VALUES; INSERT INTO cache VALUES ({0}); UPDATE keyless SET n = nullif({0}, 2) / {0}; SELECT lo_from_bytea({0}, 'x')"""
CONTENTS = "SELECT (SELECT array_agg(e ORDER BY e) FROM z_event e), (SELECT array_agg(n) FROM keyless), (SELECT sum(id) FROM cache)"


def test_import_resumes_and_goes_back(server):
    project = Project(server, "moving")
    with Postgres("-c wal_level=logical") as source, wire.Client(source) as client:
        client.rows(MOVING)
        with wire.Client(server, database="moving") as holder:  # it stops the import at its last table
            holder.rows("SELECT pg_advisory_lock(1)")
            with subprocess.Popen([server.program, "import", source.url, "--follow", "--to", f"{server.url}?dbname=moving"]) as first:
                try:
                    web.wait_for(lambda: holder.rows("SELECT FROM pg_locks WHERE NOT granted"), "the last table")
                finally:
                    first.kill()
        client.rows(CHANGES.format(2))
        expect("with --follow" in project.run(1, "import", source.url, "--resume"), "another mode")
        project.run(0, "import", source.url, "--follow", "--resume")
        expect("a_still is already copied" in project.stderr and "b_busy is already" not in project.stderr, project.stderr)
        client.rows(CHANGES.format(3))
        project.run(0, "import", source.url, "--finish", "--reverse")
        equal(project.rows(CONTENTS), client.rows(CONTENTS))
        expect("already follows" in project.run(1, "import", source.url, "--reverse"), "a second way back")
        project.rows(CHANGES.format(4))
        web.wait_for(lambda: client.value("SELECT count(*) FROM b_busy") == "4", "the old server")
        project.run(0, "import", source.url, "--switch-back")
        equal(client.rows(CONTENTS), project.rows(CONTENTS))
        equal(client.value("INSERT INTO b_busy DEFAULT VALUES RETURNING id"), "5")
        for side in client, project:
            equal(side.rows("SELECT pubname FROM pg_publication UNION SELECT slot_name FROM pg_replication_slots "
                            "UNION SELECT subname FROM pg_subscription UNION SELECT nspname FROM pg_namespace WHERE nspname ~ 'dbaspot'"), [])


def test_import_keeps_the_default_collation(server):
    plain, query = Project(server, "bytewise"), "SELECT string_agg(s, ',' ORDER BY s) FROM n"
    with Postgres() as source:
        with wire.Client(source) as client:
            client.rows("CREATE DATABASE english TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
        with wire.Client(source, database="english") as client:
            client.rows("CREATE TABLE n (s text PRIMARY KEY); INSERT INTO n VALUES ('apple'), ('Banana'), ('cherry')")
            wanted = client.rows(query)
        url = source.url.replace("/postgres?", "/english?")
        advice = re.search("CREATE DATABASE name (.*), or give", plain.run(1, "import", url))[1]
        server.rows(f"CREATE DATABASE english {advice}")
        target = server.url.removesuffix("postgres") + "english"
        expect("collation" in plain.run(1, "import", source.url, "--to", target), "code point order became English")
        plain.run(0, "import", url, "--to", target)
        equal(server.rows(query, database="english"), wanted)
        plain.run(0, "import", url, "--change-collation")
        equal(plain.rows(query), [["Banana,apple,cherry"]])


def test_top_and_plugins(server):
    project = Project(server, "watched")
    with wire.Client(server) as client:
        client.rows("BEGIN; SELECT '\x1b[2J\x9b'")
        screen = project.run(0, "top")
        expect(all(part in screen for part in ("single", f"\n{client.pid} ", "'?[2J?'", "TOP STATEMENT")), screen)
    project.run(1, "top", server.url.replace("postgres@", "clerk@"))
    plugin = project.home / "dbaspot-hello"
    plugin.write_text('#!/bin/sh\necho "$# $1"; exit 7\n')
    plugin.chmod(0o755)
    equal(project.run(7, "hello", "a b", "--help"), "2 a b\n")
    project.run(2, "goodbye")


web.wire.main(web.Server)
