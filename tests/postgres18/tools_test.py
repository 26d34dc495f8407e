#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL 18's pg_dump, pg_dumpall and psql against postgres_version = 18, and its catalogs beside ours.

    tests/postgres18/tools_test.py PROGRAM [TEST...]

Needs the PostgreSQL that `tools/setup integration` installs."""

import re
import subprocess

from peer import OBJECTS, PROBES, postgres, wire
from wire import Client, Server, error_of, expect

MORE = """
CREATE SCHEMA shop;
CREATE TYPE shop.mood AS ENUM ('low', 'high');
CREATE DOMAIN shop.amount AS int NOT NULL CHECK (VALUE > 0);
CREATE TABLE shop.item (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n serial, name text NOT NULL UNIQUE,
    m shop.mood, a shop.amount);
INSERT INTO shop.item (name, a) VALUES ('first', 1);
COMMENT ON CONSTRAINT amount_given ON price IS 'in cents';
ALTER TABLE shop.item RENAME name TO title;
CREATE TABLE parted (k int NOT NULL, v int) PARTITION BY LIST (k);
CREATE TABLE parted_1 PARTITION OF parted FOR VALUES IN (1);
CREATE INDEX ON parted (v);
CREATE MATERIALIZED VIEW total AS SELECT sum(amount) FROM price;
CREATE FUNCTION same() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER same BEFORE INSERT ON shop.item FOR EACH ROW EXECUTE FUNCTION same();
ALTER TABLE shop.item ENABLE ROW LEVEL SECURITY;
CREATE POLICY low ON shop.item USING (m = 'low');
CREATE COLLATION german (provider = icu, locale = 'de');
CREATE PUBLICATION items FOR TABLE shop.item;
CREATE ROLE member;
GRANT keeper TO member WITH INHERIT FALSE, SET FALSE;
GRANT ALL ON shop.item TO keeper;
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT MAINTAIN ON TABLES TO keeper;
"""
COLUMNS = """SELECT relname, string_agg(attname || ':' || atttypid::regtype, ' ' ORDER BY attnum) FROM pg_class c
    JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 WHERE relkind IN ('r', 'v')
    AND relnamespace::regnamespace::text IN ('pg_catalog', 'information_schema') GROUP BY 1"""
# src/sql/parse/README.md lists these. The last two differ from version 15 as well (tests/catalog/gaps.py).
OTHER_SHAPE = {"pg_attribute", "pg_statistic_ext", "pg_aios", "pg_shmem_allocations_numa", "pg_wait_events",
               "pg_statistic_ext_data", "_pg_foreign_table_columns"}
DESCRIPTIONS = [r"\d", r"\d price", r"\d+ price", r"\d sale", r"\d shop.item", r"\d parted", r"\d+ parted_1", r"\d total",
                r"\di", r"\dp", r"\ddp", r"\drg", r"\dD shop.*", r"\dT shop.*", r"\df same", r"\dO german", r"\dRp+", r"\dRs+", r"\dX"]
LISTS = [r"\l+", r"\du+", r"\dx", r"\dn+", r"\dt+", r"\df+ same", r"\dP+", r"\dy", r"\dconfig", r"\dAo", r"\dF", r"\dl"]


def run(peer, url, program, *arguments, text=None):
    done = subprocess.run([f"{peer.programs}/{program}", "-d", url, *arguments], input=text, capture_output=True,
                          text=True, check=False)
    expect(done.returncode == 0 and not done.stderr, f"{program} {arguments}: {done.stderr}")
    return re.sub(r"(?m)^(-- Dumped (from|by) .*|\\(un)?restrict .*)\n", "", done.stdout)


def psql(peer, url, text):
    return run(peer, url, "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", text=text)


def url_of(server):
    return f"postgresql://postgres@127.0.0.1:{server.port}/postgres"


def expect_same(ours, theirs, what):
    different = set(ours.splitlines()) ^ set(theirs.splitlines())
    expect(ours == theirs, f"{what} differs in:\n" + "\n".join(sorted(different)))


def test_catalogs_have_the_columns_of_version_18(program):
    with postgres.version_18() as peer, Server(program, "--postgres-version=18") as server:
        with Client(server) as client, Client(peer) as reference:
            ours, theirs = dict(client.rows(COLUMNS)), dict(reference.rows(COLUMNS))
            different = {name for name in theirs if ours.get(name) != theirs[name]}
            expect(different == OTHER_SHAPE, f"{[(name, ours.get(name), theirs[name]) for name in different ^ OTHER_SHAPE]}")


def test_dumps_and_descriptions_are_postgresqls(program):
    with postgres.version_18("-c wal_level=logical") as peer, Server(program, "--postgres-version=18") as server:
        for url in (url_of(server), peer.url):
            psql(peer, url, OBJECTS + MORE)
        for command in DESCRIPTIONS:
            expect_same(psql(peer, url_of(server), command), psql(peer, peer.url, command), command)
        for command in LISTS:
            psql(peer, url_of(server), command)
        without_views = ("pg_dump", "-T", "items", "-T", "total")  # their queries are laid out as in version 15
        expect_same(run(peer, url_of(server), *without_views), run(peer, peer.url, *without_views), "the dump")
        psql(peer, peer.url, "CREATE DATABASE restored")
        psql(peer, peer.url.replace("/postgres?", "/restored?"), run(peer, url_of(server), "pg_dump"))
        run(peer, url_of(server), "vacuumdb", "--analyze")

        everything = run(peer, url_of(server), "pg_dumpall")
        with Server(program, "--postgres-version=18") as copy, Client(copy) as client:
            psql(peer, url_of(copy), everything.replace("CREATE ROLE postgres;", ""))
            expect_same(run(peer, url_of(copy), "pg_dumpall"), everything, "the copy's dump")
            for statement, sqlstate in PROBES.items():
                expect(error_of(client.run(statement)) == sqlstate, statement)


if __name__ == "__main__":
    wire.main()
