# SPDX-License-Identifier: Apache-2.0
"""Routines, triggers and partitions look in psql as they do in PostgreSQL, and work after a dump
from either system is restored into either, or the database is used as a template."""

import difflib
import os
import re
import subprocess
import tempfile

from cases import expect, main
from postgres import Postgres

SCHEMA = """
CREATE TABLE account (id int PRIMARY KEY, balance int);
CREATE TABLE audit (what text);
CREATE FUNCTION twice(n int, plus int DEFAULT 0) RETURNS int LANGUAGE sql IMMUTABLE STRICT
  AS 'SELECT 2 * n + plus';
COMMENT ON FUNCTION twice IS 'doubles';
REVOKE ALL ON FUNCTION twice FROM PUBLIC;
CREATE FUNCTION rich(VARIADIC ids int[]) RETURNS SETOF account LANGUAGE sql STABLE SECURITY DEFINER
  SET search_path = public, pg_temp ROWS 5 AS 'SELECT * FROM account WHERE id = ANY (ids)';
CREATE FUNCTION pairs(x anyelement) RETURNS TABLE (n int, v anyelement) LANGUAGE sql AS 'SELECT 1, x';
CREATE PROCEDURE pay(who int, INOUT amount int) LANGUAGE plpgsql AS $$BEGIN
  UPDATE account SET balance = balance + amount WHERE id = who RETURNING balance INTO amount; END$$;
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
  INSERT INTO audit VALUES (concat(TG_NAME, TG_TABLE_NAME, TG_ARGV[0])); RETURN NEW; END$$;
CREATE TRIGGER a BEFORE UPDATE OF balance ON account FOR EACH ROW WHEN (NEW.balance > OLD.balance)
  EXECUTE FUNCTION note('it''s');
CREATE TRIGGER b AFTER UPDATE ON account REFERENCING NEW TABLE AS rows EXECUTE FUNCTION note();
CREATE CONSTRAINT TRIGGER c AFTER INSERT OR UPDATE ON account INITIALLY DEFERRED FOR EACH ROW
  EXECUTE FUNCTION note();
ALTER TABLE account DISABLE TRIGGER b;
CREATE AGGREGATE bits(int) (sfunc = twice, stype = int, initcond = '0');
CREATE OPERATOR <+> (leftarg = int, rightarg = int, function = twice);
CREATE FUNCTION worth(account) RETURNS int LANGUAGE sql AS 'SELECT $1.balance';
CREATE CAST (account AS int) WITH FUNCTION worth(account);
CREATE VIEW summary AS SELECT bits(twice(id) <+> balance) FROM account;
CREATE INDEX ON audit (twice(length(what)));
INSERT INTO account VALUES (1, 10);

CREATE TABLE event (id int REFERENCES account, day date, tag text CHECK (length(tag) > 0),
  PRIMARY KEY (day, tag)) PARTITION BY RANGE (day);
CREATE TABLE early PARTITION OF event FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE late PARTITION OF event DEFAULT PARTITION BY HASH (tag);
CREATE TABLE late0 PARTITION OF late FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE late1 PARTITION OF late FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON event (id);
CREATE TRIGGER d AFTER DELETE ON event FOR EACH ROW EXECUTE FUNCTION note();
INSERT INTO event SELECT 1, date '2019-12-29' + i, repeat('x', i) FROM generate_series(1, 30) i;
"""
MORE = """
CREATE DOMAIN checked AS int CHECK (twice(VALUE) > 0);
CREATE DOMAIN filled AS int DEFAULT twice(1);
CREATE FUNCTION zero() RETURNS int LANGUAGE sql AS 'SELECT 0';
CREATE TABLE needed (a checked, b filled, c int DEFAULT zero() CHECK (c >= zero()));
CREATE FUNCTION a_needs(needed) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE DOMAIN good AS mood CHECK (VALUE > 'sad');
CREATE TABLE typed (id serial, m good DEFAULT 'glad', moods mood[] UNIQUE, a account);
INSERT INTO typed (moods, a) VALUES ('{sad}', (1, 2));
CREATE MATERIALIZED VIEW kept AS SELECT m FROM typed;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO PUBLIC;
CREATE FUNCTION total(extra int) RETURNS bigint
  BEGIN ATOMIC SELECT sum(twice(balance)) + extra FROM account; END;
CREATE TYPE item AS (id int, m mood);
CREATE TABLE items OF item (id WITH OPTIONS PRIMARY KEY, m WITH OPTIONS DEFAULT 'sad');
CREATE STATISTICS computed ON twice(id), (id + 1), m FROM items;
CREATE FUNCTION tens(n int, seed bigint) RETURNS bigint IMMUTABLE RETURN n / 10;
CREATE OPERATOR CLASS tens_ops FOR TYPE int USING hash AS OPERATOR 1 =, FUNCTION 2 tens(int, bigint);
ALTER OPERATOR FAMILY tens_ops USING hash ADD OPERATOR 1 = (int, bigint);
CREATE TABLE hashed (n int, price numeric, w text) PARTITION BY HASH (n tens_ops, price);
CREATE TABLE hashed0 PARTITION OF hashed FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE hashed1 PARTITION OF hashed FOR VALUES WITH (MODULUS 2, REMAINDER 1) PARTITION BY RANGE (w COLLATE "POSIX" text_pattern_ops);
CREATE TABLE hashed_rest PARTITION OF hashed1 DEFAULT;
INSERT INTO hashed SELECT 7 * i, i / 4.0, i FROM generate_series(1, 12) i;
CREATE FOREIGN DATA WRAPPER notes OPTIONS (kind 'any');
CREATE SERVER shelf FOREIGN DATA WRAPPER notes;
CREATE FOREIGN TABLE note (line text OPTIONS (width '9') NOT NULL) SERVER shelf;
"""
PUBLISHED = """
CREATE SCHEMA sales;
CREATE TABLE sales.sold (id int PRIMARY KEY, n int, m mood);
CREATE PUBLICATION some_rows FOR TABLE account (id) WHERE (id > 0), event;
CREATE PUBLICATION a_schema FOR TABLES IN SCHEMA sales;
CREATE PUBLICATION everything FOR ALL TABLES;
CREATE POLICY own ON sales.sold USING (n = zero() AND id IN (SELECT id FROM account));
CREATE COLLATION sales.bytes (locale = 'C');
CREATE TYPE sales.pair AS (m mood, t text COLLATE sales.bytes);
CREATE DOMAIN sales.code AS text COLLATE sales.bytes;
CREATE TABLE sales.named (t text COLLATE sales.bytes, u text, g int GENERATED ALWAYS AS (twice(length(u))) STORED);
CREATE INDEX ON sales.named (u COLLATE sales.bytes) WHERE twice(g) > 0;
CREATE TABLE sales.split (n int) PARTITION BY LIST (twice(n));
CREATE VIEW sales.sorted AS SELECT u COLLATE sales.bytes, 'sad'::mood FROM sales.named;
CREATE SEQUENCE sales.ticket;
CREATE VIEW sales.next AS SELECT nextval('sales.ticket');
"""
DESCRIBE = "".join(f"\\{command}\n" for command in (
    "df", "df+ twice", "sf twice", "sf rich", "sf pay", "da", "do", "dC account", "d account", "dt",
    "di", "dP", "d event", "d early", "d late"))
USE = """
CALL pay(1, 5); SELECT r::int, total(1) FROM rich(1, 2) r; SELECT * FROM pairs(true); TABLE summary;
DELETE FROM event WHERE length(tag) < 5; SELECT tableoid::regclass, day FROM event ORDER BY day;
TABLE audit ORDER BY 1; INSERT INTO typed (moods) VALUES ('{sad}'), ('{glad}') ON CONFLICT DO NOTHING;
TABLE typed ORDER BY id; REFRESH MATERIALIZED VIEW kept; TABLE kept;
CREATE TABLE fresh (); SELECT has_table_privilege('public', 'fresh', 'SELECT');
ALTER TYPE item ADD ATTRIBUTE z int CASCADE; INSERT INTO items VALUES (1) RETURNING *;
SELECT pg_get_statisticsobjdef(oid), pg_get_partkeydef('hashed'::regclass) FROM pg_statistic_ext;
INSERT INTO hashed VALUES (99, 1.5, 'x'); SELECT tableoid::regclass, n FROM hashed ORDER BY n;
SELECT count(*) FROM pg_amop JOIN pg_opfamily f ON f.oid = amopfamily WHERE opfname = 'tens_ops';
SELECT attfdwoptions FROM pg_attribute WHERE attrelid = 'note'::regclass AND attnum = 1;
"""


def run(command, where, text=None):
    env = os.environ | ({"PGHOST": where[0], "PGPORT": str(where[1])} if where else {})
    done = subprocess.run(command, env=env, input=text, capture_output=True, text=True, check=False)
    expect((done.returncode, done.stderr), (0, ""), f"{command} at {where}")
    return done.stdout


def psql(where, database, text):
    return run(["psql", "-XqA", "-d", database, "-f", "-"], where, text)


def same_lines(got, wanted):
    expect(list(difflib.unified_diff(wanted.split("\n"), got.split("\n"), n=0)), [], "differences")


def test_code_survives_a_dump():
    with Postgres() as peer:
        systems, dumps, described = (peer.where, None), [], []
        for where in systems:
            psql(where, "postgres", "CREATE DATABASE code")
            described.append(psql(where, "code", SCHEMA + DESCRIBE + MORE))
            dumps.append(run(["pg_dump", "--no-owner", "code"], where))
        expected = psql(peer.where, "code", USE)
        psql(None, "postgres", """ALTER DATABASE code IS_TEMPLATE true ALLOW_CONNECTIONS false;
            CREATE ROLE copier CREATEDB; SET ROLE copier; CREATE DATABASE copied TEMPLATE code; RESET ROLE;
            ALTER DATABASE code IS_TEMPLATE false; DROP DATABASE code;""")
        same_lines(*(re.sub(r"restrict \w+", "", dump) for dump in (
            run(["pg_dump", "--no-owner", "copied"], None), dumps[1])))
        same_lines(psql(None, "copied", USE), expected)
        same_lines(described[1], described[0])
        for i, dump in enumerate(dumps):
            for where in systems:
                psql(where, "postgres", f"CREATE DATABASE restored{i}")
                psql(where, f"restored{i}", dump)
                same_lines(psql(where, f"restored{i}", USE), expected)


def prerequisites(where, archive):
    """For each entry of an archive, all that pg_restore waits for before it restores that entry."""
    run(["pg_dump", "-Fc", "-f", archive, "ordered"], where)
    entries = re.findall(r"(?m)^(\d+); \d+ \d+ (.*)(?:\n;\tdepends on: (.*))?", run(["pg_restore", "-lv", archive], where))
    names = {number: name for number, name, _ in entries}
    direct = {number: [n for n in needs.split() if n in names] for number, _, needs in entries}

    def closure(number):
        return {name for n in direct[number] for name in (names[n], *closure(n))}

    return {name: closure(number) for number, name in names.items()}


def test_archives_have_postgresqls_entries_and_order():
    """pg_restore --jobs runs whatever does not depend on each other at the same time."""
    with Postgres() as peer, tempfile.TemporaryDirectory() as directory:
        found = []
        for where in (peer.where, None):
            psql(where, "postgres", "CREATE DATABASE ordered")
            psql(where, "ordered", "SET client_min_messages = error;" + SCHEMA + MORE + PUBLISHED)
            found.append(prerequisites(where, directory + "/archive"))
        theirs, ours = found
        expect(sorted(ours.keys() ^ theirs.keys()), [], "entries of one system only")
        expect({name: needs - ours[name] for name, needs in theirs.items() if needs - ours[name]}, {}, "missing dependencies")
        psql(None, "postgres", "CREATE DATABASE parallel")
        run(["pg_restore", "-j4", "-d", "parallel", directory + "/archive"], None)


main()
