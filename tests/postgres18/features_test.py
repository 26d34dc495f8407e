#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the SQL files cannot show of PostgreSQL 18's features: the setting, dumps by pg_dump 15, and concurrency.

    tests/postgres18/features_test.py PROGRAM [TEST...]"""

import subprocess

from peer import OBJECTS, PROBES, postgres, wire
from wire import Client, Server, bind, error_of, execute, expect, parse, query, wait_for


def reported_version(messages):
    reports = [m.body.split(b"\0") for m in messages if m.kind == "S"]
    return next(value[:2] for name, value, _ in reports if name == b"server_version")


def test_each_session_has_its_version(server):
    with Client(server) as old, Client(server, options="-c postgres_version=18") as new:
        expect((reported_version(old.greeting), reported_version(new.greeting)) == (b"15", b"18"), "the greetings")
        old.send(parse("SELECT count(*) FROM pg_constraint WHERE contype = 'n'", "counted"), wire.SYNC)
        old.until_ready()
        old.rows("CREATE TABLE pg_stat_io (mine int NOT NULL)")
        old.rows("CREATE VIEW as_15 AS SELECT datname, daticulocale FROM pg_database")
        new.rows("CREATE VIEW as_18 AS SELECT conname, conperiod FROM pg_constraint WHERE contype = 'n'")
        new.rows("CREATE MATERIALIZED VIEW kept AS SELECT conenforced FROM pg_constraint")

        def counted():
            old.send(bind([], "", "counted"), execute(), wire.SYNC)
            return next(m for m in old.until_ready() if m.kind == "D").columns()

        expect(counted() == [b"0"] and old.rows("SELECT mine FROM pg_stat_io") == [], "version 15")
        expect(old.rows("TABLE as_18") == [["pg_stat_io_mine_not_null", "f"]], "a view of version 18")
        old.rows("REFRESH MATERIALIZED VIEW kept")
        expect(new.rows("TABLE as_15") == old.rows("TABLE as_15"), "a view of version 15")
        expect(reported_version(old.run("SET postgres_version = 18")) == b"18" and counted() == [b"1"], "after SET")
        old.rows("DROP TABLE public.pg_stat_io; DROP VIEW as_15, as_18; DROP MATERIALIZED VIEW kept")


def test_version_15_ignores_what_it_ignored(server):
    with Client(server) as client:
        client.rows("""BEGIN; CREATE TABLE t (a int CONSTRAINT same NOT NULL, b int CONSTRAINT same NOT NULL);
            ALTER TABLE t DROP CONSTRAINT IF EXISTS same, DROP CONSTRAINT IF EXISTS t_a_not_null;
            GRANT ALL ON t TO pg_monitor""")
        expect(client.value("SELECT has_table_privilege('pg_monitor', 't', 'MAINTAIN')") == "f", "GRANT ALL")
        expect(error_of(client.run("INSERT INTO t VALUES (NULL, 1)")) == "23502", "NOT NULL was dropped")


def test_pg_dump_15_keeps_the_constraints(server):
    where = ["-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres"]
    with Client(server) as client:
        client.rows("CREATE DATABASE original")
        client.rows("CREATE DATABASE restored")
    with Client(server, database="original", options="-c postgres_version=18") as client:
        client.rows(OBJECTS)
    dump = subprocess.run(["pg_dump", *where, "original"], capture_output=True, check=True).stdout
    subprocess.run(["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", *where, "restored"], input=dump, check=True,
                   stdout=subprocess.DEVNULL)
    with Client(server, database="restored") as client:
        expect(client.rows("SELECT doubled FROM price ORDER BY 1") == [["10"], ["12"]], "the virtual column")
        for statement, sqlstate in PROBES.items():
            expect(error_of(client.run(statement)) == sqlstate, statement)


def test_a_period_stays_covered_under_concurrent_changes(server):
    """Whichever comes second waits for the first, and then fails."""
    refer = "INSERT INTO child VALUES (1, '[2,8)')"
    with Client(server) as first, Client(server) as second, Client(server) as watcher:
        first.rows("""CREATE EXTENSION btree_gist;
            CREATE TABLE parent (id int, valid int4range, PRIMARY KEY (id, valid WITHOUT OVERLAPS));
            CREATE TABLE child (id int, valid int4range, FOREIGN KEY (id, PERIOD valid) REFERENCES parent)""")
        for level in ("READ COMMITTED", "REPEATABLE READ"):
            for shorten in ("DELETE FROM parent WHERE valid @> 5", "UPDATE parent SET valid = '[5,7)' WHERE valid @> 5"):
                for early, late in ((refer, shorten), (shorten, refer)):
                    first.rows("TRUNCATE parent, child; INSERT INTO parent VALUES (1, '[1,5)'), (1, '[5,9)')")
                    first.rows(f"BEGIN; {early}")
                    second.send(query(f"BEGIN ISOLATION LEVEL {level}; {late}"))
                    wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({second.pid})") != "{}", f"{late} to wait")
                    first.rows("COMMIT")
                    sqlstate = error_of(second.until_ready())
                    expect(sqlstate in ("23503", "40001"), f"{level}: {late} after {early}: {sqlstate}")
                    second.rows("ROLLBACK")


def test_foreign_keys_that_only_version_15_accepts_stay_in_force(server):
    keys = {"n numeric REFERENCES lax (n)": "42804", "f real REFERENCES lax (n)": "42804", "i interval REFERENCES lax (t)": "42804",
            "z timetz REFERENCES lax (t)": "42804", "c text REFERENCES lax (c)": "42804", "s text REFERENCES lax (s)": "42P21"}
    where = ["-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres"]
    with Client(server) as admin:
        admin.rows("CREATE DATABASE lax")
        admin.rows("CREATE DATABASE lax_restored")
        admin.rows("ALTER DATABASE lax_restored SET postgres_version = 18")
    with Client(server, database="lax") as old, Client(server, database="lax", options="-c postgres_version=18") as new:
        old.rows("""CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            CREATE EXTENSION citext; CREATE TABLE lax (n int UNIQUE, t time UNIQUE, c citext UNIQUE, s text COLLATE nocase UNIQUE);
            INSERT INTO lax VALUES (1, '01:00', 'a', 'a')""")
        for column, sqlstate in keys.items():
            expect(error_of(new.run(f"CREATE TABLE referrer ({column})")) == sqlstate, column)
        old.rows(f"CREATE TABLE referrer ({', '.join(keys)}) PARTITION BY LIST (n)")
        new.rows("CREATE TABLE part PARTITION OF referrer DEFAULT; INSERT INTO referrer VALUES (1.0, 1, '1 hour', '01:00+02', 'A', 'A')")
    with Client(server, options="-c postgres_version=18") as admin:
        wait_for(lambda: not error_of(admin.run("CREATE DATABASE lax_copy TEMPLATE lax")), "the copy", 10)
    dump = subprocess.run([f"{postgres.BIN}/pg_dump", *where, "lax_copy"], check=True, stdout=subprocess.PIPE).stdout
    subprocess.run(["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", *where, "dbname=lax_restored options=-cpostgres_version=15"],
                   input=dump, check=True, stdout=subprocess.DEVNULL)
    with Client(server, database="lax_restored") as client:
        for change in ("referrer SET n = 1.2", "referrer SET f = 1.2", "referrer SET i = '25 hours'", "referrer SET s = 'b'",
                       "referrer SET z = '02:00+01'", "referrer SET c = 'b'", "lax SET c = 'b'", "lax SET n = 2", "lax SET t = '02:00'", "lax SET s = 'b'"):
            expect(error_of(client.run(f"UPDATE {change}")) == "23503", change)


if __name__ == "__main__":
    wire.main(Server)
