#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Debian's pg_partman beside PostgreSQL, and moves of databases that have it, PostGIS and pg_cron, by dbaspot import and by pgcopydb.

    tests/applications/moving_test.py DBASPOT [TEST...]
"""

import pathlib
import subprocess
import sys
import tempfile
import threading

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ("server", "tools")]
sys.dont_write_bytecode = True

from postgres import Postgres
from wire import Client, Server, expect, main, wait_for

PARTMAN = """
CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman;
CREATE TABLE event (id bigserial PRIMARY KEY, who name DEFAULT current_user) PARTITION BY RANGE (id);
SELECT partman.create_parent('public.event', 'id', 'native', '100', p_premake => 2);
CREATE TABLE reading (at timestamptz NOT NULL, n int) PARTITION BY RANGE (at); CREATE INDEX ON reading (at);
SELECT partman.create_parent('public.reading', 'at', 'native', 'yearly', p_start_partition => '2020-01-01')
"""
RULES = """
CREATE ROLE app LOGIN PASSWORD 'pw'; GRANT ALL ON event, event_id_seq TO app; GRANT USAGE ON SCHEMA partman TO app;
GRANT SELECT ON partman.part_config TO app; ALTER TABLE event ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON event USING (who = current_user);
CREATE TABLE beat (id serial PRIMARY KEY, who name DEFAULT current_user); GRANT ALL ON beat, beat_id_seq TO app
"""
PLACES = """
CREATE EXTENSION postgis; INSERT INTO spatial_ref_sys VALUES (990001, 'local', 1, '', '+proj=longlat +datum=WGS84');
CREATE TABLE place (id serial PRIMARY KEY, name text UNIQUE, at geography(Point, 4326), area geometry(Polygon, 3857), score numeric(5, 2));
CREATE INDEX ON place USING gist (at); GRANT ALL ON place, place_id_seq TO app;
INSERT INTO place (name, at, area, score) SELECT name, ST_Point(n, n / 3.0, 4326), ST_MakeEnvelope(0, 0, n, n, 3857), 'NaN'
    FROM unnest('{Zug,aachen,Århus,Berlin,évry}'::text[]) WITH ORDINALITY AS p (name, n)
"""
MOVE_PLACE = "UPDATE place SET at = ST_Point(random(), random(), 4326) WHERE id = 1"
PLACE_QUERIES = ("TABLE place", "SELECT * FROM spatial_ref_sys WHERE srid = 990001", "SELECT array_agg(name ORDER BY name) FROM place",
                 "SELECT name FROM place WHERE ST_DWithin(at, ST_Point(3, 1, 4326)::geography, 200000)")
PARTITIONS = "SELECT inhrelid::regclass::text, pg_get_expr(relpartbound, oid) FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE relkind = 'r'"
MEMBERS = ("SELECT pg_describe_object(classid, objid, 0) FROM pg_depend JOIN pg_extension e ON e.oid = refobjid "
           "WHERE deptype = 'e' AND extname = 'pg_partman'")


def prepare(program):
    return Server(program, "--auth", "trust", "--extension-directory", "/usr/share/postgresql/15/extension")


def new_database(server, name, options=""):
    with Client(server) as client:
        client.rows(f"CREATE DATABASE {name} {options}")
    return f"postgresql://postgres@127.0.0.1:{server.port}/{name}"


def expect_same(ours, theirs, *queries):
    for query in queries:
        found, wanted = sorted(ours.rows(query), key=str), sorted(theirs.rows(query), key=str)
        expect(found == wanted and wanted, f"{query}: {found} is not {wanted}")


def run(*command, code=0, text=None):
    # When pgcopydb fails, it ends its whole process group.
    result = subprocess.run(command, input=text, capture_output=True, text=True, check=False, start_new_session=True)
    expect(result.returncode == code, result)
    return result.stdout


def schema_of(url):
    """Without what logical replication needs."""
    lines = run("pg_dump", "--schema-only", "--no-publications", url).splitlines()
    return [line for line in lines if not line.startswith("\\")]  # \restrict has a random key


def test_partman(server):
    url, restored_url = new_database(server, "parted"), new_database(server, "restored")
    with Postgres() as peer, Client(peer) as theirs, Client(server, database="parted") as ours:
        for client in ours, theirs:
            client.rows(PARTMAN)
            client.rows("INSERT INTO event SELECT FROM generate_series(1, 250); "
                        "UPDATE partman.part_config SET retention = '100', retention_keep_table = false WHERE control = 'id'")
            client.rows("CALL partman.run_maintenance_proc()")
        expect_same(ours, theirs, PARTITIONS, MEMBERS, "TABLE event", "TABLE partman.part_config",
                    "SELECT * FROM pg_extension_update_paths('pg_partman')", "SELECT * FROM pg_available_extension_versions WHERE name = 'pg_partman'")
        run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", restored_url, text=run("pg_dump", url))
        with Client(server, database="restored") as restored:
            expect_same(restored, theirs, PARTITIONS, MEMBERS, "TABLE partman.part_config")
            restored.rows("DROP EXTENSION pg_partman")
            expect(restored.rows("SELECT FROM pg_proc WHERE pronamespace = 'partman'::regnamespace") == [], "functions are left")


def test_import_under_writes(server):
    """The source keeps its jobs in the database postgres."""
    target = new_database(server, "moved", "TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
    with Postgres("-c wal_level=logical -c shared_preload_libraries=pg_cron") as peer:
        source = peer.url.replace("/postgres?", "/shop?")
        with Client(peer) as home:
            home.rows("CREATE DATABASE shop TEMPLATE template0 LOCALE 'en_US.UTF-8'")
            with Client(peer, database="shop") as old:
                old.rows(f"{PARTMAN}; {RULES}; {PLACES}")
            home.rows("""CREATE EXTENSION pg_cron; SELECT cron.schedule('@daily', 'VACUUM'),
                cron.schedule_in_database('parts', '@hourly', 'CALL partman.run_maintenance_proc()', 'shop'),
                cron.schedule_in_database('beat', '0 0 30 2 *', 'INSERT INTO beat DEFAULT VALUES', 'shop', 'app')""")

        command = [server.program, "import", source, "--to", target, "--change-collation"]

        def move(*options):
            run(*command, *options)

        stop = threading.Event()

        def write():
            with Client(peer, database="shop", user="app") as writer:
                while not stop.wait(0.2):
                    writer.rows(f"INSERT INTO event DEFAULT VALUES; {MOVE_PLACE}")

        definitions = schema_of(source)
        thread = threading.Thread(target=write)
        thread.start()
        with Client(peer, database="shop") as old, Client(server, database="moved") as new:
            try:
                move("--dry-run", "--follow")
                with subprocess.Popen([*command, "--follow"]) as first:
                    wait_for(lambda: new.value("SELECT to_regclass('event')"), "the definitions")
                    first.kill()
                move("--follow", "--resume")
            finally:
                stop.set()
                thread.join()
            expect(schema_of(source) == definitions, "the source has changed")
            grow = "INSERT INTO event SELECT FROM generate_series(1, 100); SELECT partman.run_maintenance('public.event'); "
            old.rows(grow * 3)
            move("--reverse")
            expect_same(new, old, PARTITIONS, "TABLE event", *PLACE_QUERIES)
            jobs = new.rows("SELECT jobid, jobname, database, username FROM cron.job ORDER BY 1")
            expect(jobs == [["2", "parts", "moved", "postgres"], ["3", "beat", "moved", "app"]], jobs)
            new.rows("SELECT cron.alter_job(3, '1 second')")
            wait_for(lambda: old.rows("SELECT FROM beat WHERE who = 'app'"), "the job's row on the old server")
            new.rows("UPDATE cron.job SET active = false")
            wait_for(lambda: not new.rows("TABLE cron.job_state") and not new.rows("SELECT FROM cron.job_run_details WHERE status = 'running'"),
                     "the end of the jobs")
            new.rows(grow * 3 + MOVE_PLACE)
            move("--switch-back")
            expect_same(new, old, PARTITIONS, "TABLE event", "TABLE beat", *PLACE_QUERIES)


def test_jobs_in_the_imported_database(server):
    target, restored = new_database(server, "scheduled"), new_database(server, "replayed")
    with Postgres("-c shared_preload_libraries=pg_cron") as peer, Client(peer) as old:
        old.rows("""CREATE EXTENSION pg_cron; CREATE ROLE planner LOGIN; GRANT USAGE ON SCHEMA cron TO planner;
            GRANT EXECUTE ON FUNCTION cron.alter_job TO planner; REVOKE DELETE ON cron.job_run_details FROM PUBLIC;
            SET ROLE planner; SELECT cron.schedule('it''s', '0 0 30 2 *', $$SELECT 'a\\b'$$); RESET ROLE""")
        run(server.program, "import", peer.url, "--to", target)
        run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", restored, text=run("pg_dump", peer.url))
        old.rows("CREATE TABLE chosen (a int)")
        run(server.program, "import", peer.url, "--to", new_database(server, "filtered"), "--table", "chosen")
        with Client(server, database="filtered") as new:
            expect(new.rows("TABLE cron.job") == [], "--table has copied the jobs")
        for name in "scheduled", "replayed":
            with Client(server, database=name) as new:
                expect_same(new, old, "SELECT jobid, schedule, command, username, active, jobname FROM cron.job",
                            "SELECT relname, relacl FROM pg_class WHERE relname IN ('job', 'job_run_details')")


def test_pgcopydb(server):
    target = new_database(server, "cloned")
    with Postgres() as peer, Client(peer) as old, tempfile.TemporaryDirectory() as directory:
        old.rows("""CREATE TABLE item (id serial PRIMARY KEY, name text UNIQUE); CREATE TABLE part (item int REFERENCES item);
            CREATE INDEX ON part (item); CREATE VIEW names AS SELECT name FROM item; SELECT lo_from_bytea(7, 'large');
            INSERT INTO item (name) SELECT g::text FROM generate_series(1, 1000) g; INSERT INTO part SELECT id FROM item""")
        run("pgcopydb", "clone", "--source", peer.url, "--target", target, "--dir", f"{directory}/work")
        run(server.program, "import", peer.url, "--to", target, "--verify-only")


main(prepare)
