#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Structured types and their indexes: binary formats and dumps against PostgreSQL, plans, and races."""

import random
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from wire import Client, Server, bind, error_of, execute, expect, main, message, parse, wait_for

sys.path.append(str(Path(__file__).resolve().parents[1] / "tools"))
from postgres import Postgres  # noqa: E402

VALUES = {
    "pair": '(1,"a b")',
    "jsonb": '{"a": [1, null]}',
    "jsonpath": "strict $.a[*] ? (@ > 1)",
    "tsvector": "a:1A,3 b",
    "tsquery": "a:*B & !(b <2> c)",
    "numrange": "(1.50,)",
    "datemultirange": "{[2020-01-01,2020-02-01),[2021-01-01,)}",
    "inet": "::1/64",
    "cidr": "10.1.0.0/16",
    "macaddr": "08:00:2b:01:02:03",
    "macaddr8": "08:00:2b:01:02:03:04:05",
    "timetz": "10:00:01.5-03:30",
    "money": "-1234.5",
    "point": "(1.5,-2)",
    "lseg": "[(1,2),(3,4.5)]",
    "line": "{1,-1,0.5}",
    "box": "(3,4),(1,2)",
    "path": "[(0,0),(1,1),(2,0)]",
    "polygon": "((0,0),(1,1),(2,0))",
    "circle": "<(1,2),3>",
    "cube": "(1, 2),(3, 0.5)",
    "citext": "MiXed",
    "hstore": "bb=>NULL, a=>1",
    "ltree": "Top.a_b.c",
    "lquery": "*.!a|b%@*{1,2}.c",
    "ltxtquery": "a* & !( b | c@ )",
}
EXTENSIONS = "".join(
    f"CREATE EXTENSION IF NOT EXISTS {name};" for name in ("citext", "hstore", "ltree", "cube", "pg_trgm", "btree_gist")
)
SCHEMA = f"""{EXTENSIONS}
CREATE COLLATION digits (provider = icu, locale = 'en-u-kn');
CREATE TYPE pair AS (a int, b text COLLATE "de-x-icu");
CREATE DOMAIN label AS text COLLATE digits;
CREATE TABLE every ({", ".join(f"a_{t} {t} DEFAULT '{v}', many_{t} {t}[]" for t, v in VALUES.items())});
INSERT INTO every DEFAULT VALUES;
UPDATE every SET {", ".join(f"many_{t} = ARRAY[[a_{t}], [NULL::{t}]]" for t in VALUES)};
CREATE TABLE stay (id int PRIMARY KEY DEFERRABLE, room int, during tsrange, name text COLLATE digits, tag label,
    EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (id > 0) INITIALLY DEFERRED);
CREATE INDEX ON stay USING gin (name gin_trgm_ops, to_tsvector('english', name)) WITH (fastupdate = off);
CREATE INDEX ON stay (name COLLATE "C" text_pattern_ops DESC);
CREATE INDEX ON every USING gin (a_jsonb jsonb_path_ops, a_hstore);
CREATE INDEX ON every ((a_hstore -> 'a'));
CREATE INDEX ON every USING gist (a_ltree);
CREATE VIEW probe AS SELECT a_citext = 'MIXED' AS same, a_hstore -> 'a' AS a, (a_pair).b COLLATE digits AS b,
    a_citext LIKE 'm%' AS alike, a_citext = ANY ('{{mixed}}') AS among,
    subpath(a_ltree, 1) ~ a_lquery AS fits FROM every;
"""

STOP_LANGUAGES = "danish dutch english finnish french german hungarian italian norwegian portuguese russian spanish swedish turkish"


def ask(client, text, values=(), results=()):
    client.send(parse(text), bind(values, formats=[1], results=results), execute(), message("S"))
    answer = client.until_ready()
    expect(error_of(answer) is None, f"{text}: {answer}")
    return next(m.columns() for m in answer if m.kind == "D")


def tool(where, *command, text=None):
    options = ["-h", where[0], "-p", str(where[1]), "-U", "postgres"]
    done = subprocess.run([*command, *options], input=text, capture_output=True, text=True, check=False)
    expect(done.returncode == 0 and not done.stderr, f"{command}: {done.stderr}")
    return re.sub(r"(?m)^(\\(un)?restrict |--|ALTER SCHEMA public OWNER).*\n", "", done.stdout)


def test_stop_words_are_those_of_postgresql(server):
    """Each language removes its own words, and keeps those of the others."""
    folder = Path("/usr/share/postgresql/15/tsearch_data")
    lists = {name: set((folder / f"{name}.stop").read_text().split()) for name in STOP_LANGUAGES.split()}
    words = {word for found in lists.values() for word in found if word.isalpha()}
    with Client(server) as client:
        for name, own in lists.items():
            removed = client.rows(f"SELECT w FROM string_to_table('{' '.join(words)}', ' ') w WHERE to_tsvector('{name}', w) = ''")
            wanted = words & (own | lists["english"] if name == "russian" else own)
            expect({word for word, in removed} == wanted, f"{name}: {wanted.symmetric_difference(w for w, in removed)}")


def test_dumps_and_binary_formats(server):
    """Our dump gives PostgreSQL the database that the original script gives it, and its dump loads here."""
    here = ("127.0.0.1", server.port)
    with Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        for client in (ours, theirs):
            answer = client.run(SCHEMA)
            expect(error_of(answer) is None, f"{answer[-2].body}")
            client.rows("CREATE DATABASE copy")
            client.rows("VACUUM every")
        for name in VALUES:
            binary = ask(theirs, f"SELECT a_{name} FROM every", results=[1])
            expect(ask(ours, f"SELECT a_{name} FROM every", results=[1]) == binary, f"sending {name}")
            text = f"SELECT $1::{name}"
            expect(ask(ours, text, binary) == ask(theirs, text, binary), f"receiving {name}")
        dump = tool(peer.where, "pg_dump")
        tool(peer.where, "psql", "-X", "copy", text=tool(here, "pg_dump"))
        differences = set(tool(peer.where, "pg_dump", "copy").split("\n")) ^ set(dump.split("\n"))
        expect(not differences, f"{sorted(differences)}")
        tool(here, "psql", "-X", "copy", text=dump)
        with Client(server, database="copy") as copy:
            text = "SELECT * FROM every, probe"
            expect(copy.rows(text) == theirs.rows(text), f"{copy.rows(text)}")


def test_conditions_use_their_indexes(server):
    cases = {
        "gin (j)": ["j @> '[1]'", "j ? 'a'", "j ?| '{a}'"],
        "gin (j jsonb_path_ops)": ["j @> '[1]'"],
        "gin (a)": ["a @> '{1}' OR a && '{2}'"],
        "gin (h)": ["h @> 'a=>1'", "h ? 'a'"],
        "gin (to_tsvector('english', t))": ["to_tsvector('english', t) @@ plainto_tsquery('cats')"],
        "gin (t gin_trgm_ops)": ["t ILIKE '%cat%'", "t % 'cat'"],
        "gist (r)": ["r && '[1,2)'", "r @> 1"],
        "gist (n inet_ops)": ["n << '10.0.0.0/8'"],
        "hash (t)": ["t = 'a'"],
        "btree (lower(t)) WHERE j IS NULL": ["lower(t) = 'a' AND j IS NULL"],
    }
    with Client(server) as client:
        client.rows(f"{EXTENSIONS} CREATE TABLE d (j jsonb, a int[], t varchar, r int4range, n inet, h hstore)")
        for index, conditions in cases.items():
            client.rows(f"DROP INDEX IF EXISTS wanted; CREATE INDEX wanted ON d USING {index}")
            for condition in conditions:
                plan = str(client.rows(f"EXPLAIN SELECT * FROM d WHERE {condition}"))
                expect("wanted" in plan, f"{condition}: {plan}")


def test_racing_writers_never_overlap(server):
    def write(seed):
        rng = random.Random(seed)
        with Client(server) as client:
            for step in range(40):
                level = rng.choice(["READ COMMITTED", "REPEATABLE READ"])
                low = rng.randrange(4)
                client.rows(f"BEGIN ISOLATION LEVEL {level}; SELECT count(*) FROM race")
                answer = client.run(f"INSERT INTO race VALUES ({step}, '[{low},5)')") + client.run("COMMIT")
                expect(error_of(answer) in (None, "23P01", "23505"), f"{answer}")

    exclude = "EXCLUDE USING gist (k WITH =, r WITH &&)"
    for rule in (exclude, f"{exclude} INITIALLY DEFERRED", "UNIQUE (k) INITIALLY DEFERRED"):
        with Client(server) as client, ThreadPoolExecutor(4) as pool:
            client.rows(f"{EXTENSIONS} DROP TABLE IF EXISTS race; CREATE TABLE race (k int, r int4range, {rule})")
            list(pool.map(write, range(4)))
            counts = client.value("SELECT count(*) || '/' || count(DISTINCT k) FROM race")
            expect(counts == "40/40", f"{rule}: {counts}")


def test_void_has_a_binary_form(server):
    with Client(server) as client:
        client.send(parse("SELECT pg_advisory_xact_lock(1), pg_sleep(0)"), bind(results=[1]), execute(), message("S"))
        rows = [m.columns() for m in client.until_ready() if m.kind == "D"]
        expect(rows == [[b"", b""]], f"{rows}")


def test_a_database_has_a_default_collation(server):
    words = "SELECT string_agg(w, ' ' ORDER BY w) FROM word"
    with Client(server) as client:
        icu = "LOCALE_PROVIDER icu ICU_LOCALE 'sv'"
        for options, sqlstate in ((icu, "22023"), ("TEMPLATE template0 LOCALE_PROVIDER icu", "22023"),
                                  ("ICU_LOCALE 'sv'", "42P17"), ("TEMPLATE template0 LOCALE 'xx_YY.UTF-8'", "42809")):
            expect(error_of(client.run(f"CREATE DATABASE refused {options}")) == sqlstate, options)
        client.rows(f"CREATE DATABASE swedish TEMPLATE template0 {icu} LOCALE 'sv_SE.UTF-8' IS_TEMPLATE true")
        client.rows("CREATE DATABASE bytewise TEMPLATE template0 LOCALE 'C'")
        with Client(server, database="swedish") as swedish:
            swedish.rows("CREATE TABLE word (w text UNIQUE); INSERT INTO word VALUES ('ä'), ('Z'), ('a'); "
                         "INSERT INTO word SELECT 'b' || i FROM generate_series(1, 3000) i; ANALYZE word")
            plan = str(swedish.rows("EXPLAIN SELECT w FROM word WHERE w > 'y' ORDER BY w LIMIT 1"))
            expect("Index Cond: (w > 'y'" in plan and "Sort" not in plan, plan)
            swedish.rows("DELETE FROM word WHERE w BETWEEN 'B' AND 'c'")
        wait_for(lambda: error_of(client.run("CREATE DATABASE copied TEMPLATE swedish")) is None, "the copy")
        locales = client.rows("SELECT datlocprovider, datcollate, datctype, daticulocale FROM pg_database "
                              "WHERE datname IN ('bytewise', 'copied') ORDER BY datname")
        expect(locales == [["c", "C", "C", None], ["i", "sv_SE.UTF-8", "sv_SE.UTF-8", "sv"]], f"{locales}")
    with Client(server, database="copied") as copied:
        shown = copied.rows("SELECT current_setting('lc_collate'), setting FROM pg_settings WHERE name = 'lc_ctype'")
        expect(shown == [["sv_SE.UTF-8", "sv_SE.UTF-8"]], f"{shown}")
        expect(copied.value(words) == "a Z ä", copied.value(words))
        expect(copied.value(words.replace("BY w", 'BY w COLLATE "C"')) == "Z a ä", "COLLATE overrides the default")
        expect(copied.value("SELECT 'Z'::name < 'a'::name") == "t", "a name is ordered by code point")
        expect(error_of(copied.run("INSERT INTO word VALUES ('ä')")) == "23505", "the copied index is searched")


def test_jsonb_and_case_follow_the_database(server):
    """PostgreSQL gives the expected rows."""
    documents = ('"apple"', '"Banana"', '"cherry"', '["a", "B"]', '["B", "a"]', '{"a": "x"}', '{"B": "x"}', '{"a": "Y"}',
                 '{"a": 1, "Zz": {"b": "c"}}', '{"a": 1, "Zz": {"b": "D"}}', '{"a": 1, "yy": 0}', "1.0", "null", "[]", "true")
    queries = (
        "SELECT d FROM doc ORDER BY d",
        "SELECT d FROM doc ORDER BY d DESC LIMIT 4",
        """SELECT d FROM doc WHERE d > '"b"' AND d <= '{"a": "Y"}' ORDER BY ARRAY[d]""",
        "SELECT a.d, count(*) FROM doc a JOIN doc b ON b.d < a.d GROUP BY 1 ORDER BY 1",
        """SELECT greatest(d, '{"a": "x"}'), rank() OVER (ORDER BY d) FROM doc ORDER BY ROW(d)""",
        "SELECT jsonb_agg(DISTINCT d), percentile_disc(0.9) WITHIN GROUP (ORDER BY d) FROM doc",
        "SELECT upper('éa'), 'é' ILIKE 'É', 'é' ~ '\\w', upper('é' COLLATE \"C.utf8\")",
    )
    with Postgres() as peer:
        for name, options in (("english", "LOCALE_PROVIDER icu ICU_LOCALE 'en-US' LOCALE 'C'"), ("ascii", "LOCALE 'C'")):
            answers = []
            for host in (server, peer):
                with Client(host) as client:
                    client.rows(f"CREATE DATABASE {name} TEMPLATE template0 {options}")
                with Client(host, database=name) as client:
                    client.rows("CREATE TABLE doc (d jsonb PRIMARY KEY)")
                    client.rows("INSERT INTO doc VALUES " + ", ".join(f"('{text}')" for text in documents))
                    answers.append([client.rows(query) for query in queries])
            for query, ours, theirs in zip(queries, *answers, strict=True):
                expect(ours == theirs, f"{name}: {query}: {ours} instead of {theirs}")


def test_jsonb_partitions_accept_the_rows_that_are_routed_to_them(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE ranges TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
    with Client(server, database="ranges") as client:
        client.rows("""CREATE TABLE p (j jsonb, n int) PARTITION BY RANGE (j, n); CREATE TABLE p2 PARTITION OF p DEFAULT;
                       CREATE TABLE p1 PARTITION OF p FOR VALUES FROM ('"a"', 0) TO ('"m"', 0); INSERT INTO p VALUES ('"b"', 1), ('"C"', 1)""")
        client.rows("INSERT INTO p1 TABLE p1; INSERT INTO p2 TABLE p2")
        expect(error_of(client.run("INSERT INTO p1 TABLE p2")) == "23514", "a row of the other partition")
        found = client.rows("""SELECT count(*), (SELECT count(*) FROM p WHERE j = '"C"') FROM p WHERE j > '"a"' AND j < '"m"' """)
        expect(found == [["4", "2"]], f"{found}")


def test_oids_in_a_template_follow_their_objects(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE audit")
        with Client(server, database="audit") as source:
            source.rows("""CREATE TABLE orders (); CREATE TABLE twin (); CREATE TYPE target AS (relid oid);
                           CREATE TABLE audited (relid oid PRIMARY KEY, several oid[], nested target, other oid, blob oid);
                           INSERT INTO audited SELECT o, ARRAY[o], ROW(o)::target, 4000000000, lo_from_bytea('twin'::regclass, 'kept')
                           FROM CAST('orders'::regclass AS oid) o""")
        wait_for(lambda: error_of(client.run("CREATE DATABASE audit_copy TEMPLATE audit")) is None, "the copy")
    with Client(server, database="audit_copy") as copy:
        found = copy.rows("""SELECT several[1]::regclass, (nested).relid::regclass, other, convert_from(lo_get(blob), 'UTF8')
                             FROM audited WHERE relid = 'orders'::regclass""")
        expect(found == [["orders", "orders", "4000000000", "kept"]], f"{found}")


def test_a_template_uses_an_extension(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE extended")
        with Client(server, database="extended") as source:
            source.rows("""CREATE EXTENSION ltree; CREATE TYPE mood AS ENUM ('fine');
                           CREATE OPERATOR ### (rightarg = ltree, function = nlevel);
                           CREATE TABLE paths (p ltree CHECK (### p < 3), m mood); INSERT INTO paths VALUES ('a.b', 'fine')""")
        client.rows("SET statement_timeout = '60s'")
        client.rows("CREATE DATABASE extended_copy TEMPLATE extended")
    with Client(server, database="extended_copy") as copied:
        expect(copied.rows("SELECT ### p, m FROM paths") == [["2", "fine"]], "the copied row")
        expect(error_of(copied.run("INSERT INTO paths VALUES ('a.b.c')")) == "23514", "the copied check")
        copied.rows("DROP TABLE paths")
        expect(error_of(copied.run("DROP EXTENSION ltree")) == "2BP01", "the copied operator depends on the copied extension")


def test_a_template_has_a_view_without_data(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE unfilled")
        with Client(server, database="unfilled") as source:
            source.rows("CREATE MATERIALIZED VIEW m AS SELECT 5 AS k WITH NO DATA; CREATE UNIQUE INDEX m_k ON m (k); CLUSTER m USING m_k")
        client.rows("CREATE DATABASE unfilled_copy TEMPLATE unfilled")
    with Client(server, database="unfilled_copy") as copied:
        expect(error_of(copied.run("TABLE m")) == "55000", "the copy has no data either")
        expect(copied.value("REFRESH MATERIALIZED VIEW m; TABLE m") == "5", "the refreshed copy")


def test_a_table_is_copied_without_usage_of_its_schema(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE closed")
        with Client(server, database="closed") as source:
            source.rows("""CREATE ROLE outsider; CREATE SCHEMA s; CREATE TABLE s.t (k int PRIMARY KEY); INSERT INTO s.t VALUES (2), (1);
                           ALTER TABLE s.t OWNER TO outsider; CLUSTER s.t USING t_pkey""")
        client.rows("CREATE DATABASE closed_copy TEMPLATE closed")
    with Client(server, database="closed_copy") as copied:
        expect(copied.rows("SELECT sum(k) FROM s.t") == [["3"]], "the copied rows")
        expect(error_of(copied.run("SET ROLE outsider; TABLE s.t")) == "42501", "the owner has no usage")


def test_a_copy_has_its_own_oids_in_arrays_and_bounds(server):
    with Client(server) as client:
        client.rows("CREATE DATABASE numbered")
        with Client(server, database="numbered") as source:
            source.rows("""CREATE TYPE grade AS ENUM ('a', 'b');
                           CREATE TABLE lists (l grade[], r grade) PARTITION BY RANGE (l, r);
                           CREATE TABLE first PARTITION OF lists FOR VALUES FROM ('{a}', 'b') TO ('{a,b}', MAXVALUE);
                           INSERT INTO lists VALUES ('{a}', 'b');
                           CREATE VIEW named AS SELECT '{{lists,NULL},{pg_class,first}}'::regclass[]::text""")
            text = "SELECT pg_get_expr(relpartbound, oid), (TABLE named) FROM pg_class WHERE relname = 'first'"
            wanted = [["FOR VALUES FROM ('{a}', 'b') TO ('{a,b}', MAXVALUE)", "{{lists,NULL},{pg_class,first}}"]]
            expect(source.rows(text) == wanted, f"{source.rows(text)}")
        client.rows("CREATE DATABASE numbered_copy TEMPLATE numbered")
    with Client(server, database="numbered_copy") as copied:
        expect(copied.rows(text) == wanted, f"{copied.rows(text)}")
        expect(copied.value("INSERT INTO lists VALUES ('{a}', 'b'); SELECT count(*) FROM first") == "2", "the rows")
        expect(error_of(copied.run("INSERT INTO lists VALUES ('{a}', 'a')")) == "23514", "a row below the bound")


NAMING_SCHEMA = r"""
    CREATE SEQUENCE early; CREATE TABLE a (); CREATE VIEW between_them AS SELECT; CREATE TABLE b (); CREATE TYPE grade AS ENUM ('x', 'y');
    CREATE TEXT SEARCH CONFIGURATION own (COPY = english); CREATE DOMAIN relation AS regclass; CREATE TYPE span AS RANGE (subtype = float8);
    CREATE FUNCTION one() RETURNS int LANGUAGE sql RETURN 1;
    CREATE TYPE mark AS (t regclass, note text, g grade, kinds regtype[]);
    CREATE TYPE mixed AS (m mark[], f float8, t timestamptz, i interval, b bytea, c money, n numeric, j jsonb, x xml, r regrole, s span, acl aclitem);
    CREATE TABLE listed (t regclass, n int) PARTITION BY LIST (t);
    CREATE TABLE listed_a PARTITION OF listed FOR VALUES IN ('a', 'pg_class', NULL);
    CREATE TABLE listed_rest PARTITION OF listed DEFAULT;
    CREATE TABLE ranged (t relation PRIMARY KEY) PARTITION BY RANGE (t);
    CREATE TABLE ranged_low PARTITION OF ranged FOR VALUES FROM ('early') TO ('between_them');
    CREATE TABLE ranged_high PARTITION OF ranged FOR VALUES FROM ('between_them') TO (MAXVALUE);
    CREATE TABLE marked (l regtype[], m mark) PARTITION BY LIST (l);
    CREATE TABLE marked_a PARTITION OF marked FOR VALUES IN ('{grade,a[]}');
    CREATE TABLE marked_rest PARTITION OF marked DEFAULT;
    CREATE TABLE kept (m mark DEFAULT '(b,"it''s \\ 1",y,"{a,relation[]}")' CHECK (m <> '(a,,,)'::mark), c regconfig, p regprocedure, v mixed);
    CREATE VIEW constants AS SELECT '{"(a,1,x,{span})"}'::mark[] AS m, 'b'::pg_catalog.regclass AS t, '{a}'::_regclass AS l, 'own'::regconfig AS c;
    CREATE FUNCTION same(grade, grade) RETURNS bool LANGUAGE sql RETURN true;
    CREATE OPERATOR = (leftarg = grade, rightarg = grade, function = same);
    CREATE VIEW joined AS SELECT * FROM (SELECT 'x'::grade AS g) l JOIN (SELECT 'y'::grade AS g) r USING (g);
    INSERT INTO ranged VALUES ('a'), ('b')"""
NAMING_ROWS = r"""
    INSERT INTO listed VALUES ('a', 1), ('b', 2), ('pg_class', 3), (NULL, 4);
    INSERT INTO marked VALUES ('{grade,a[]}', '(a,"it''s \\ 1",x,{grade})'), ('{b}', '(b,,,)'), (NULL, NULL);
    INSERT INTO kept (c, p, v) VALUES ('own', 'one()', ROW('{"(a,,y,)",NULL}', 0.1::float8 + 0.2, '2020-01-01 10:00+02', '-1 day 1 s', '\x00ff', 1.5,
                                       1.500, '{"a": "\""}', '<a/>', 'postgres', '[0.1,2)', 'postgres=r/postgres')), ('english', NULL, NULL)"""


def test_a_copy_names_its_own_objects_in_values(server):
    queries = [f"SELECT tableoid::regclass::text, r::text FROM {table} r ORDER BY 1, 2" for table in ("listed", "ranged", "marked", "kept")]
    queries += ["TABLE constants", "TABLE joined", "SELECT pg_get_viewdef('joined')", "SELECT n FROM listed WHERE t = 'a'::regclass",
                "SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE relispartition AND relkind = 'r' ORDER BY relname"]
    answers = []
    with Postgres() as peer:
        for each in (server, peer):
            with Client(each) as client:
                client.rows("CREATE ROLE copier CREATEDB")
                client.rows("CREATE DATABASE naming IS_TEMPLATE true")
                with Client(each, database="naming") as source:
                    source.rows(NAMING_SCHEMA)
                    source.rows(NAMING_ROWS)
                client.rows("SET ROLE copier")
                client.rows("CREATE DATABASE naming_copy TEMPLATE naming")
                client.rows("CREATE DATABASE naming_again TEMPLATE naming_copy")
                client.rows("DROP DATABASE naming_copy")
            with Client(each, database="naming_again") as copied:
                copied.rows(NAMING_ROWS + "; INSERT INTO ranged VALUES ('early'), ('between_them')")
                expect(error_of(copied.run("INSERT INTO kept VALUES ('(a,,,)')")) == "23514", "the copied check")
                answers.append([copied.rows(query) for query in queries])
    for query, ours, theirs in zip(queries, *answers, strict=True):
        expect(ours == theirs, f"{query}: {ours}, not {theirs}")


def test_a_copy_is_refused_if_new_oids_would_misplace_rows(server):
    schemas = {"hashed": """CREATE TABLE p (t regclass) PARTITION BY HASH (number(t));
                            CREATE TABLE p0 PARTITION OF p FOR VALUES WITH (modulus 2, remainder 0);
                            CREATE TABLE p1 PARTITION OF p FOR VALUES WITH (modulus 2, remainder 1);
                            DO $$ BEGIN FOR i IN 1..40 LOOP EXECUTE format('CREATE SEQUENCE s%s', i); END LOOP; END $$;
                            INSERT INTO p SELECT oid FROM pg_class WHERE relkind = 'S'""",
               "by_number": """CREATE TABLE p (t regclass) PARTITION BY LIST (number(t));
                               CREATE TABLE p0 PARTITION OF p FOR VALUES IN (number('p')); INSERT INTO p VALUES ('p')""",
               "inverted": """CREATE TABLE p (t regclass) PARTITION BY RANGE (t);
                              CREATE TABLE p0 PARTITION OF p FOR VALUES FROM ('p') TO ((lo_create(0))::regclass)"""}
    with Client(server) as client:
        for name, schema in schemas.items():
            client.rows(f"CREATE DATABASE {name}")
            with Client(server, database=name) as source:
                source.rows("CREATE FUNCTION number(regclass) RETURNS bigint IMMUTABLE LANGUAGE sql RETURN $1::oid::bigint")
                source.rows(schema)
            expect(error_of(client.run(f"CREATE DATABASE misplaced TEMPLATE {name}")) == "0A000", name)
        expect(client.value("SELECT count(*) FROM pg_database WHERE datname = 'misplaced'") == "0", "no copy is left")


if __name__ == "__main__":
    main(Server)
