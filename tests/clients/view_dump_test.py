# SPDX-License-Identifier: Apache-2.0
"""Views restore from a dump with the same columns and rows, here and in PostgreSQL, whatever has
been added, dropped or renamed under them."""

import os
import subprocess

from cases import expect, main
from postgres import Postgres

TABLES = """
CREATE SEQUENCE counter;
CREATE TYPE e AS ENUM ('a', 'b');
CREATE TABLE t (id int PRIMARY KEY, a int, k e, at timestamptz);
CREATE TABLE u (id int, z int);
CREATE TABLE w (gone int, p int, q int);
INSERT INTO t VALUES (1, 10, 'a', '2020-01-01 01:00Z'), (2, 20, 'b', '2020-02-02 01:00Z');
INSERT INTO u VALUES (1, 7), (3, 8);
INSERT INTO w VALUES (0, 1, 2);
SET timezone = 'America/New_York';
SET datestyle = 'SQL, DMY';
"""

VIEWS = [
    "AS SELECT * FROM t",
    "AS TABLE u",
    "AS SELECT id, a FROM t GROUP BY id",
    "AS SELECT z FROM t JOIN u USING (id)",
    "AS SELECT * FROM t NATURAL FULL JOIN u",
    "AS SELECT j.* FROM (t LEFT JOIN u USING (id)) j",
    "AS SELECT (t).*, ROW(u.*)::text FROM t, u",
    "AS SELECT (SELECT max(z + a) FROM t) FROM u",
    "AS SELECT c2 FROM w x(c1, c2)",
    "AS SELECT latest FROM counter c(latest)",
    "AS SELECT z FROM t JOIN u USING (id) FOR UPDATE OF u SKIP LOCKED",
    "AS SELECT public.u.z FROM public.u",
    "AS WITH u AS (SELECT z + 1 AS z FROM u) SELECT * FROM u",
    "(x, y) AS SELECT id, z FROM u",
    "(z, id) AS SELECT id, z FROM u ORDER BY z DESC LIMIT 1",
    "(x) AS VALUES (1), (2)",
    "AS SELECT id, 'a'::e, '{a,b}'::e[] AS both FROM t WHERE k = 'a'",
    "AS SELECT id, '01/02/2020'::date FROM t WHERE at >= '2020-01-01'",
    "AS SELECT '01/02/2020' AS d UNION SELECT date '2021-01-01'",
    """AS SELECT xmlelement(NAME "a b", xmlattributes(id, a + 1 AS n), 'x', xmlforest(id AS "Id"), xmlpi(NAME p, 'q')) FROM t""",
    "AS SELECT xmlroot(xmlconcat('<a/>', NULL), VERSION NO VALUE, STANDALONE YES), xmlroot('<a/>', VERSION '1.1') AS other",
    "AS SELECT xmlserialize(CONTENT xmlparse(DOCUMENT '<a/>') AS varchar(9)), NOT z::text::xml IS DOCUMENT AS is_text FROM u",
    """AS SELECT x.* FROM u, XMLTABLE(XMLNAMESPACES('urn:x' AS p), '/p:r/p:i' PASSING (('<r xmlns="urn:x"><i n="' || z || '"/></r>')::xml)
       COLUMNS o FOR ORDINALITY, n numeric(4, 1) PATH '@n' NOT NULL, "Other" text DEFAULT 'none ' || id, k e PATH 'k' DEFAULT 'b') x""",
    "AS SELECT * FROM XMLTABLE('/a' PASSING '<a>1</a>' COLUMNS v int PATH '.') AS x (renamed_here) JOIN XMLTABLE('/a' PASSING '<a/>' COLUMNS b text) ON true",
    "AS SELECT * FROM generate_series(1, 2) i, ROWS FROM (unnest('{1}'::int[], '{a,b}'::text[]), generate_series(1, i)) WITH ORDINALITY r (x, y, n)",
    "AS WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n % 2 + 1 FROM r) SEARCH DEPTH FIRST BY n SET o CYCLE n SET c USING p SELECT n, c FROM r",
]

CHANGES = """
CREATE MATERIALIZED VIEW m2 (n) AS SELECT * FROM u;
CREATE MATERIALIZED VIEW m1 AS SELECT * FROM m2;
ALTER TABLE t ADD secret int DEFAULT 5, ADD z int;
ALTER TABLE t RENAME a TO renamed;
ALTER TABLE u RENAME TO moved;
ALTER TABLE moved ADD extra int;
ALTER TABLE w DROP gone;
ALTER TYPE e RENAME VALUE 'a' TO 'x';
ALTER TYPE e RENAME VALUE 'b' TO 'a';
ALTER TYPE e RENAME TO f;
ALTER VIEW v0 RENAME COLUMN k TO kind;
"""


def run(command, text=None, where=None):
    env = os.environ | ({"PGHOST": where[0], "PGPORT": str(where[1])} if where else {})
    done = subprocess.run(command, env=env, input=text, capture_output=True, text=True, check=False)
    expect((done.returncode, done.stderr), (0, ""), command[0])
    return done.stdout


def psql(database, text, where=None):
    return run(["psql", "-XqA", "-v", "ON_ERROR_STOP=1", "-d", database, "-f", "-"], text, where)


def test_views_survive_changes_and_a_dump():
    views = "".join(f"CREATE VIEW v{i} {query};\n" for i, query in enumerate(VIEWS))
    names = [f"v{i}" for i in range(len(VIEWS))] + ["m1"]
    read = "".join(f"SELECT * FROM {name} r ORDER BY r::text;\n" for name in names)
    with Postgres() as peer:
        for where in (peer.where, None):
            psql("postgres", "CREATE DATABASE original; CREATE DATABASE restored;", where)
            psql("original", TABLES + views + CHANGES, where)
        expected = psql("original", read, peer.where)
        expect(psql("original", read), expected, "before the dump")
        dump = run(["pg_dump", "--no-owner", "original"])
        for where in (peer.where, None):
            psql("restored", dump, where)
            expect(psql("restored", read, where), expected, f"restored at {where}")


def test_altered_materialized_views_survive_a_dump():
    """PostgreSQL refuses these statements."""
    changes = {"DROP b": "a|c\n1|3\n", "DROP c": "a|b\n1|2\n", "ALTER b TYPE numeric(3, 1)": "a|b|c\n1|2.0|3\n",
               "DROP a, ADD a text": "b|c|a\n2|3|\n", "ADD PRIMARY KEY (a)": "a|b|c\n1|2|3\n"}
    psql("postgres", "CREATE DATABASE altered; CREATE DATABASE altered_copy;")
    for i, change in enumerate(changes):
        psql("altered", f"CREATE MATERIALIZED VIEW m{i} AS SELECT 1 a, 2 b, 3 c; ALTER TABLE m{i} {change};")
    psql("altered_copy", run(["pg_dump", "altered"]))
    for i, (change, rows) in enumerate(changes.items()):
        for database in ("altered", "altered_copy"):
            expect(psql(database, f"TABLE m{i}"), rows + "(1 row)\n", change)


main()
