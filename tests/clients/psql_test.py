# SPDX-License-Identifier: Apache-2.0
"""psql's commands that describe objects print what they print with PostgreSQL 15, letter by letter."""

import re
import subprocess

from cases import Failed, expect, main
from postgres import Postgres

OBJECTS = r"""
CREATE SCHEMA app;
CREATE TABLE plain (id serial PRIMARY KEY, a int, b text NOT NULL DEFAULT 'x', c varchar(10), "odd Name" numeric(8,2),
    at timestamptz, tags text[], CHECK (length(b) > 0), UNIQUE (b, a));
CREATE TABLE app.other (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, d date DEFAULT '2024-01-01');
ALTER TABLE app.other ADD plain int REFERENCES plain ON UPDATE SET NULL;
CREATE INDEX plain_c ON plain (c DESC, lower(b)) WHERE a IS NOT NULL;
CREATE VIEW seen AS SELECT id, b FROM plain;
CREATE SEQUENCE counter INCREMENT 5 MAXVALUE 100 CYCLE;
COMMENT ON TABLE plain IS 'a table';
COMMENT ON COLUMN plain.b IS 'a column';

CREATE SCHEMA ext;
CREATE EXTENSION citext;
CREATE EXTENSION hstore;
CREATE EXTENSION btree_gist SCHEMA ext;
CREATE EXTENSION pg_trgm SCHEMA ext;
CREATE EXTENSION unaccent;
CREATE EXTENSION file_fdw;
CREATE EXTENSION postgres_fdw SCHEMA ext;
CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
CREATE FOREIGN TABLE lines (a int, b text) SERVER files OPTIONS (filename '/dev/null', format 'csv');

CREATE TYPE mood AS ENUM ('sad', 'fine');
CREATE TYPE pair AS (x int, y text);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN small AS positive CHECK (VALUE < 10);
CREATE DOMAIN code AS varchar(5) DEFAULT 'a' CHECK (VALUE <> '');
CREATE FUNCTION twice(n positive) RETURNS positive LANGUAGE sql IMMUTABLE RETURN n * 2;
CREATE TABLE typed (p positive DEFAULT 1 CHECK (p < 100), c code DEFAULT 'x' CHECK (c <> 'y' AND length(c) > 0),
    s small CHECK (s IN (1, 2)), e citext DEFAULT 'e' CHECK (e <> 'f'), h hstore DEFAULT 'a=>1' CHECK (h ? 'a'),
    m mood DEFAULT 'sad' CHECK (m IN ('sad', 'fine')), i int CHECK (twice(i) > 2), n numeric,
    CHECK (p + n > 0), CHECK (p IS NOT NULL), CHECK (e IN ('a', 'b')), CHECK (lower(e) = 'a'), CHECK (c IN ('a', 'b')));
CREATE INDEX ON typed (p, (p + 1)) INCLUDE (c, s);
CREATE VIEW domains AS SELECT p, 5::positive AS five, twice(p), p + 1 AS next, coalesce(p, p) AS same, coalesce(p, 0) AS mixed,
    p::int AS base, (SELECT s FROM typed) AS sub, CASE WHEN i > 0 THEN c ELSE c END AS chosen FROM typed;
CREATE VIEW calls AS SELECT count(p), sum(p), max(s), array_agg(p) IS NULL AS none, max(abs(p)) AS abs,
    max(to_json(p)::text) AS json, max(concat(p, c)) AS joined, max(c || p) AS appended, bool_or(p BETWEEN 1 AND 2) FROM typed;
CREATE VIEW listed AS VALUES ('a', 1), ('b', 2);
CREATE VIEW chosen AS SELECT CASE p WHEN 1 THEN 2 END AS one, tags IN ('{a}', '{b}') AS arrays FROM typed, plain;
CREATE VIEW literals AS SELECT '{1, 2}'::int[] AS a, '{"b":1}'::jsonb AS j, '[1,2]'::int4range AS r;
CREATE VIEW nested AS SELECT five, p FROM domains UNION ALL SELECT p, i FROM typed;
CREATE MATERIALIZED VIEW kept AS SELECT p, c, 5::positive AS five FROM typed;
CREATE TABLE kept_too (p int, c text, five bigint);
CREATE MATERIALIZED VIEW copied AS WITH w AS (SELECT p, five FROM domains) SELECT p, five FROM w GROUP BY p, five;
CREATE VIEW lists AS SELECT a IN (id, 1, 2) AS mixed, a + 1 NOT IN (id, a) AS computed, a IN (1, 2.5) AS widened,
    b IN (c, 'x', 'y') AS texts, a IN (id, id + 1, 3) AS three, a IN (1 + 1, 3) AS sums FROM plain;
CREATE VIEW guarded WITH (security_barrier) AS SELECT id FROM plain WITH LOCAL CHECK OPTION;
CREATE VIEW ordered WITH (security_barrier = on, check_option = cascaded, security_invoker = 0) AS SELECT id FROM plain;

CREATE TABLE shapes (i int, t text, at timestamptz, r int4range, m int4multirange, p point, v tsvector, q tsquery, n inet,
    h hstore, u uuid, k mood, UNIQUE (i) INCLUDE (t));
CREATE INDEX shapes_core ON shapes USING gist (r, m, p, v, q, n inet_ops);
CREATE INDEX shapes_extensions ON shapes USING gist (i, t, at, h, u, k, t ext.gist_trgm_ops);
CREATE INDEX ON shapes USING spgist (p);
CREATE INDEX ON shapes USING brin (i, r);
CREATE INDEX ON shapes USING gin (v, h);
CREATE INDEX ON shapes (i) INCLUDE (i, t);

CREATE FUNCTION total(low int) RETURNS bigint LANGUAGE sql BEGIN ATOMIC
    select 1; select sum(a) from plain where b = 'x' and a > low; END;
CREATE PROCEDURE change(n int, word text) LANGUAGE sql BEGIN ATOMIC
    insert into plain (a, b) values (n, 'x');
    insert into plain (a, b) values (1, word), (2, default) on conflict (b, a) do update set c = excluded.c where plain.a > 0;
    insert into app.other (plain) select id from plain returning id;
    insert into app.other default values on conflict do nothing;
    update plain p set a = a + n, b = 'y' from app.other o where o.plain = p.id returning p.id, b;
    delete from plain using shapes where a = i;
    delete from shapes where t = word and i in (select i from shapes);
    insert into kept_too select * from kept returning *;
    insert into kept_too values (n);
    with gone as (delete from shapes returning i) update plain set (a, b) = (select 1, plain.c) where a in (select i from gone);
END;
CREATE FUNCTION next(x int) RETURNS int LANGUAGE sql BEGIN ATOMIC select 1;; return x + 1; END;
CREATE PROCEDURE idle() LANGUAGE sql BEGIN ATOMIC END;
"""

COMMANDS = r"""
\d
\d plain
\d+ plain
\d app.other
\d app.*
\d seen
\d plain_c
\d plain_pkey
\d plain_id_seq
\d counter
\d no_such_table
\dt
\dt app.*
\di
\dv
\ds
\dm
\dn app
\dn+ app
\dD
\dd
\dE
\dP
\dRp
\dRs
\dX
\dc
\ddp
\des
\det
\deu
\dew
\dl
\dy
\db
\drds
\df initcap
\df+ no_such_function
\dAc btree int4
\dp counter
\sv no_such_view
\encoding
\dn+
\du pg_database_owner
\d lines
\d pair
\d typed
\d typed_p_expr_c_s_idx
\dD+
\d+ domains
\d+ nested
\sv calls
\sv literals
\d kept
\d copied
\sv lists
\d+ guarded
\d+ ordered
\d shapes*
\sf twice
\sf total
\sf change
\sf idle
\sf next
\sv listed
\sv chosen
\df+ total
\dT
\dT+ ext.*
\dx
\dew+
\des+
\df unaccent
\do ext.%
\dAc gist (text|int*|uuid|time*|inet|bool*|macaddr*|numeric|money|tsvector|point)
\dAc brin int4
\dAc gin (jsonb|anyarray|text)
\dAc+ gin hstore
\dAf gist text
\dF
\dFd
\dFd+ (english_stem|arabic_stem|simple|unaccent)
\dFp
\dFt+ (simple|snowball|unaccent)
"""


MARK = "#### "


def say(script, port=None):
    """Both outputs of a script, without the blanks at the ends of lines."""
    where = ["-h", port[0], "-p", str(port[1])] if port else []
    done = subprocess.run(["psql", "-X", "-q", *where, "-f", "-", "described"], input=script,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return re.sub(r"(?m)^psql:<stdin>:\d+: | +$", "", done.stdout)


def describe(commands, port=None):
    """What each command prints."""
    where = ["-h", port[0], "-p", str(port[1])] if port else []
    subprocess.run(["createdb", *where, "described"], check=True)
    expect(say(OBJECTS, port), "", "the objects")
    return say("".join(f"\\echo {MARK}\n{c}\n" for c in commands), port).split(MARK.rstrip() + "\n")[1:]


def test_descriptions_are_postgres():
    """Each command on both. What pg_dump makes of the same definitions restores into both."""
    commands = COMMANDS.split("\n")[1:-1]
    with Postgres() as there:
        wanted = describe(commands, there.where)
        found = describe(commands)
        dump = subprocess.run(["pg_dump", "described"], capture_output=True, text=True, check=True).stdout
        for port in (there.where, None):
            restored = say(f"CREATE DATABASE restored;\n\\c restored\n\\o /dev/null\n{dump}", port)
            expect(restored, "", "restoring the dump")
    expect((len(found), len(wanted)), (len(commands), len(commands)), "answers")
    wrong = [f"{c}\n--- found\n{f}\n--- wanted\n{w}" for c, f, w in zip(commands, found, wanted) if f != w]
    if wrong:
        raise Failed("\n".join(wrong))


main()
