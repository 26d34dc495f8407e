# SPDX-License-Identifier: Apache-2.0
"""pg_dump 15 of a database with everything in it: restored here and by PostgreSQL, it is the same."""

import os
import re
import subprocess
import tempfile

from cases import Failed, expect, main
from postgres import Postgres

OBJECTS = r"""
CREATE SCHEMA shop;
CREATE TABLE shop.item (id serial PRIMARY KEY, name varchar(20) NOT NULL DEFAULT 'it''s',
    price numeric(10,2) CHECK (price > 0), made timestamptz DEFAULT '2024-01-01 00:00+00', ok boolean,
    token uuid, tags text[], raw bytea, doc json, UNIQUE (name, price)) WITH (fillfactor = 80);
CREATE TABLE "Odd Name" (id bigint GENERATED ALWAYS AS IDENTITY (START 10 INCREMENT 5) PRIMARY KEY,
    "select" int, gone int, "ä" text);
ALTER TABLE "Odd Name" DROP COLUMN gone;
CREATE TABLE shop.sale (id int PRIMARY KEY, item int REFERENCES shop.item ON DELETE CASCADE,
    after int, CONSTRAINT sale_after FOREIGN KEY (after) REFERENCES shop.sale DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE keyless (a int, b int NOT NULL);
CREATE EXTENSION "uuid-ossp" SCHEMA shop;
CREATE UNLOGGED TABLE scratch (id uuid DEFAULT shop.uuid_generate_v4(), n serial);
CREATE EXTENSION postgres_fdw;
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname 'far');
GRANT USAGE ON FOREIGN SERVER far TO pg_monitor;
CREATE USER MAPPING FOR PUBLIC SERVER far OPTIONS (password 'a=b,c');
CREATE FOREIGN TABLE remote (a int NOT NULL) SERVER far OPTIONS (table_name 't');
CREATE VIEW guarded WITH (security_barrier) AS SELECT a FROM remote;
ALTER DEFAULT PRIVILEGES IN SCHEMA shop GRANT SELECT ON TABLES TO pg_monitor;
CREATE TABLE empty ();
CREATE TYPE shop.mood AS ENUM ('low', 'high');
CREATE DOMAIN amount AS int DEFAULT 1 CHECK (VALUE > 0);
CREATE TABLE typed (m shop.mood, ms shop.mood[], n amount);
INSERT INTO typed VALUES ('high', '{low}', 2);
CREATE MATERIALIZED VIEW filled AS SELECT n FROM typed;
CREATE MATERIALIZED VIEW unfilled AS SELECT n FROM typed WITH NO DATA;
COMMENT ON MATERIALIZED VIEW filled IS 'a summary';
CREATE VIEW checked AS SELECT a FROM keyless WHERE a > 0 WITH LOCAL CHECK OPTION;
GRANT SELECT ON typed TO pg_monitor;
CREATE DOMAIN markup AS xml;
CREATE TABLE page (body markup, name information_schema.sql_identifier);
INSERT INTO page VALUES ('a <b>&amp;</b>', 'n');
REVOKE USAGE ON DOMAIN markup FROM PUBLIC;
CREATE TEXT SEARCH DICTIONARY shop.stems (TEMPLATE = snowball, language = english);
CREATE TEXT SEARCH CONFIGURATION shop.words (COPY = english);
ALTER TEXT SEARCH CONFIGURATION shop.words ALTER MAPPING FOR asciiword WITH shop.stems, simple;
CREATE INDEX item_words ON shop.item USING gin (to_tsvector('shop.words', name));
CREATE STATISTICS shop.item_pairs (ndistinct) ON name, price FROM shop.item;
ALTER STATISTICS shop.item_pairs SET STATISTICS 20;
CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER watch ON sql_drop WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION watch();
ALTER EVENT TRIGGER watch ENABLE ALWAYS;
GRANT USAGE ON LANGUAGE plpgsql TO pg_monitor;
CREATE UNIQUE INDEX item_lower ON shop.item (lower(name), made DESC NULLS LAST) WHERE price > 5;
CREATE VIEW shop.cheap AS SELECT id, name FROM shop.item WHERE price < 3;
CREATE VIEW a_first AS SELECT c.id, o."select" FROM shop.cheap c JOIN "Odd Name" o ON o.id = c.id;
CREATE SEQUENCE free_sequence AS integer INCREMENT -3 MINVALUE -100 MAXVALUE 50 START 20 CACHE 1 CYCLE;
COMMENT ON TABLE shop.item IS 'what is sold';
COMMENT ON COLUMN shop.item.price IS 'in ''euros''';
COMMENT ON VIEW shop.cheap IS 'what is cheap';
INSERT INTO shop.item (name, price, ok, token, tags, raw, doc) VALUES
    (E'tab\there \\ "q"', 1.5, true, '00112233-4455-6677-8899-aabbccddeeff', '{a,NULL,"b,c"}', '\x00ff', '{"a": [1]}'),
    ('', 20000000.25, NULL, NULL, NULL, NULL, NULL);
BEGIN;
INSERT INTO shop.sale VALUES (1, 2, 2), (2, NULL, 1);
COMMIT;
INSERT INTO "Odd Name" ("select", "ä") VALUES (1, 'ü'), (2, NULL);
INSERT INTO keyless SELECT i, i % 7 FROM generate_series(1, 5000) i;
SELECT nextval('free_sequence');
"""


def run(*command, port=None, text=None):
    """Standard output of a client; a word on standard error is a failure."""
    env = os.environ | ({"PGPORT": str(port[1]), "PGHOST": port[0]} if port else {})
    done = subprocess.run(command, env=env, input=text, capture_output=True, text=True, check=False)
    if done.returncode or done.stderr:
        raise Failed(f"{' '.join(command)}: {done.stderr}")
    return done.stdout


def psql(database, text, **options):
    """Runs a script; it must not fail anywhere."""
    return run("psql", "-X", "-q", "-At", "-v", "ON_ERROR_STOP=1", "-d", database, "-f", "-",
               text=text, **options)


def dump(database, *options, **where):
    """A dump without what names the server or changes each time."""
    text = run("pg_dump", *options, database, **where)
    return re.sub(r"(?m)^(-- Dumped (from|by) .*|\\(un)?restrict .*)\n", "", text)


def data(text):
    """The COPY statements of a dump."""
    return re.findall(r"(?ms)^COPY .*?^\\\.$", text)


def test_a_dump_is_restored_here():
    """As a script, and from an archive by pg_restore: the copy's dump is the original's."""
    psql("postgres", "CREATE DATABASE original; CREATE DATABASE script; CREATE DATABASE archive;")
    psql("original", OBJECTS)
    text = dump("original")
    for name in ("shop.item", '"Odd Name"', "item_lower", "free_sequence", "a_first", "what is sold", "FOREIGN KEY",
                 "LOCAL CHECK OPTION", "REFRESH MATERIALIZED VIEW public.filled"):
        expect(name in text, True, name)
    psql("script", text)
    expect(dump("script"), text, "the copy by psql")
    with tempfile.TemporaryDirectory() as directory:
        run("pg_dump", "-Fc", "-f", directory + "/archive", "original")
        run("pg_restore", "-d", "archive", directory + "/archive")
    expect(dump("archive"), text, "the copy by pg_restore")
    expect(psql("script", "SELECT count(*), sum(a) FROM keyless; SELECT nextval('free_sequence');"),
           "5000|12502500\n17\n")
    psql("postgres", "DROP DATABASE script; DROP DATABASE archive;")


def test_privileges_on_extension_functions_are_restored():
    psql("postgres", "CREATE DATABASE hardened; CREATE DATABASE restored;")
    psql("hardened", """SET client_min_messages = warning;
        SELECT format('CREATE EXTENSION IF NOT EXISTS %I CASCADE', name) FROM pg_available_extensions \\gexec
        REVOKE ALL ON ALL FUNCTIONS IN SCHEMA public, ag_catalog FROM PUBLIC; GRANT ALL ON FUNCTION crypt TO pg_monitor""")
    text = dump("hardened")
    expect("GRANT ALL ON FUNCTION public.crypt(text, text) TO pg_monitor;" in text, True)
    psql("restored", text)
    expect(dump("restored"), text)
    psql("postgres", "DROP DATABASE hardened; DROP DATABASE restored;")


def test_system_catalogs_are_dumped():
    expect("\n1663\tpg_default\t10\t" in dump("postgres", "-t", "pg_tablespace"), True)
    expect(psql("postgres", "COPY pg_tablespace (spcname) TO STDOUT"), "pg_default\npg_global\n")


def test_a_pattern_may_match_system_catalogs():
    psql("postgres", "CREATE DATABASE matched")
    psql("matched", "CREATE TABLE people AS SELECT 7 AS k; CREATE TABLE others ()")
    text = dump("matched", "-t", "p*")
    expect(("COPY public.people (k) FROM stdin;\n7\n" in text, "public.others (" in text), (True, False))
    psql("postgres", "DROP DATABASE matched")


def test_a_parallel_dump_recreates_its_database():
    """pg_dump -j shares a snapshot; pg_restore -C -j creates the database."""
    text = dump("original")
    expect("REFRESH MATERIALIZED VIEW public.unfilled" in text, False)
    with tempfile.TemporaryDirectory() as directory:
        run("pg_dump", "-Fd", "-j2", "-f", directory + "/archive", "original")
        run("pg_restore", "-C", "--clean", "-j2", "-d", "postgres", directory + "/archive")
    expect(dump("original"), text)


def test_a_dump_is_restored_by_postgres():
    """And PostgreSQL's dump of it is restored here again."""
    text = dump("original")
    with Postgres() as there:
        psql("postgres", text, port=there.where)
        theirs = dump("postgres", port=there.where)
    expect(data(theirs), data(text), "the data there")
    psql("postgres", "CREATE DATABASE back;")
    psql("back", theirs)
    expect(data(dump("back")), data(text), "the data, back here")
    psql("postgres", "DROP DATABASE back; DROP DATABASE original;")


main()
