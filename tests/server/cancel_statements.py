# SPDX-License-Identifier: Apache-2.0
"""The statements and values of cancel_test.py."""

WORDS = "repeat('ab Cd,''', {bytes} / 7)"
NUMBERS = "ARRAY(SELECT i * 7919::int8 % 1000003 FROM generate_series(1, {bytes} / 16) i)"
JSON = """('[' || repeat('{{"a": [1.5, "b"]}}, ', {bytes} / 64) || 'null]')"""
# By type: a value of about so many bytes.
LARGE = {
    "text": WORDS, "character": WORDS + "::bpchar", "bytea": WORDS + "::bytea", "json": JSON + "::json", "jsonb": JSON + "::jsonb",
    "anyarray": NUMBERS, "anycompatiblearray": NUMBERS, "anyelement": NUMBERS, '"any"': WORDS, "text[]": NUMBERS + "::text[]",
    "numeric": "repeat('7', least({bytes} / 16, 30000))::numeric", "bit": "repeat('10', {bytes} / 2)::varbit",
    "tsvector": "array_to_tsvector((" + NUMBERS + "::text[])[:50000])",
    "anymultirange": "(SELECT range_agg(int8range(3 * i, 3 * i + 1)) FROM generate_series(1, {bytes} / 64) i)",
}
SMALL = {
    "text": "'b'::text", "character": "'b'::bpchar", "bytea": "'b'::bytea", "json": "'[1]'::json", "jsonb": "'[1]'::jsonb",
    "anyarray": "ARRAY[1::int8]", "anycompatiblearray": "ARRAY[1::int8]", "anyelement": "1::int8", "anycompatible": "1::int8",
    '"any"': "1", "text[]": "ARRAY['0']", "numeric": "3.7", "bit": "B'1'", "tsvector": "'b'::tsvector", "tsquery": "'b'::tsquery",
    "anymultirange": "'{[1,5)}'::int8multirange", "anyrange": "int8range(1, 5)", "integer": "2", "bigint": "2::int8",
    "smallint": "2::int2", "boolean": "true", "name": "'UTF8'::name", "regconfig": "'english'::regconfig", "jsonpath": "'$.**.a'::jsonpath",
    "double precision": "0.5::float8", '"char"': "'A'::\"char\"", "timestamp with time zone": "now()",
    "timestamp without time zone": "localtimestamp", "interval": "'1 day'::interval",
}


def long_texts():
    """Names, and functions that make statements on the table t (id, n, s)."""
    def many(pattern, count, separator=", "):
        return separator.join(pattern.format(i=i, before=i - 1) for i in range(1, count + 1))

    count = 500_000
    row = "({i}, {i}, 'a')"
    yield "values", lambda: f"SELECT count(*) FROM (VALUES {many(row, count)}) v"
    yield "values with expressions", lambda: f"SELECT count(*) FROM (VALUES {many('({i} + 1, now())', count // 2)}) v"
    yield "insert of literals", lambda: f"INSERT INTO t VALUES {many(row, count)} ON CONFLICT DO NOTHING"
    yield "insert of literals alone", lambda: f"INSERT INTO t VALUES {many('(-{i}, {i}, NULL)', count)}"
    for name, column, value in (("in list", "id", "{i}"), ("in list on an index", "n", "{i}"), ("in list of texts", "s", "'{i}'"),
                                ("in list of numerics", "id", "{i}.5"), ("in list of expressions", "id", "n + {i}")):
        yield name, lambda column=column, value=value: f"SELECT count(*) FROM t WHERE {column} IN ({many(value, 2 * count)})"
    yield "not in list", lambda: f"SELECT count(*) FROM t WHERE id NOT IN ({many('{i}', 2 * count)})"
    yield "in list of rows", lambda: f"SELECT count(*) FROM t WHERE (id, n) IN ({many('({i}, {i})', count // 10)})"
    yield "in list under a join", lambda: f"SELECT count(*) FROM t a JOIN t b USING (id) WHERE a.id IN ({many('{i}', count)})"
    yield "array", lambda: f"SELECT count(*) FROM t WHERE id = ANY (ARRAY[{many('{i}', 2 * count)}])"
    yield "array literal", lambda: f"SELECT count(*) FROM t WHERE id = ANY ('{{{many('{i}', 4 * count)}}}')"
    yield "or", lambda: f"SELECT count(*) FROM t WHERE {many('id = {i}', count // 2, ' OR ')}"
    yield "or of ands", lambda: f"SELECT count(*) FROM t WHERE {many('id = {i} AND n > {i}', count // 10, ' OR ')}"
    yield "and", lambda: f"SELECT count(*) FROM t WHERE {many('n <> {i}', count // 10, ' AND ')}"
    yield "and under a join", lambda: f"SELECT count(*) FROM t a, t b WHERE {many('a.n + {i} = b.n', count // 25, ' AND ')}"
    yield "case", lambda: f"SELECT CASE {many('WHEN n = {i} THEN {i}', count // 2, ' ')} END FROM t"
    yield "coalesce", lambda: f"SELECT coalesce({many('n + {i}', count // 2)}) FROM t"
    yield "union", lambda: f"SELECT count(*) FROM ({many('SELECT {i} FROM t', count // 25, ' UNION ALL ')}) u"
    yield "with", lambda: f"WITH {many('w{i} AS (SELECT {i})', count // 25)} SELECT 1"
    yield "joins", lambda: "SELECT count(*) FROM t t0 " + many("JOIN t t{i} ON t{i}.n = t{before}.id", 300, " ")
    yield "outer joins", lambda: "SELECT count(*) FROM t t0 " + many("LEFT JOIN t t{i} ON t{i}.n = t{before}.n", 300, " ")
    yield "subqueries", lambda: f"SELECT count(*) FROM t a WHERE {many('EXISTS (SELECT FROM t WHERE n = a.n + {i})', 2000, ' AND ')}"
    yield "scalar subqueries", lambda: f"SELECT ARRAY[{many('(SELECT max(n) FROM t WHERE id = a.n + {i})', 2000)}] FROM t a"
    yield "aggregates", lambda: f"SELECT ARRAY[{many('sum(n + {i})', 20000)}] FROM t"
    yield "windows", lambda: f"SELECT ARRAY[{many('sum(n) OVER (ORDER BY n + {i})', 1500)}] FROM t"
    yield "grouping sets", lambda: f"SELECT count(*) FROM (SELECT FROM t GROUP BY CUBE ({many('n + {i}', 12)})) g"
    yield "order by", lambda: f"SELECT count(*) FROM (SELECT FROM t ORDER BY {many('n + {i}', 1600)} OFFSET 1) o"
    yield "constant", lambda: "SELECT factorial(32000) / factorial(31999) + power(2.0, 30000.5) + factorial(31998) > 0"
    yield "statements", lambda: many("SELECT {i} WHERE false", count // 2, "; ")
    yield "string", lambda: f"SELECT length('{'a' * 40 * count}')"
    yield "json literal", lambda: f"SELECT '[{many('{i}', 2 * count)}]'::jsonb IS NULL"
    yield "explain", lambda: f"EXPLAIN (VERBOSE) SELECT FROM t WHERE n IN ({many('{i}', count)})"
    yield "view", lambda: f"CREATE TEMP VIEW v AS SELECT FROM t WHERE n IN ({many('{i}', count)})"
    yield "check", lambda: f"ALTER TABLE t ADD CHECK (n IN ({many('{i}', count)}))"
    yield "procedure", lambda: f"DO $$DECLARE x int; BEGIN {many('x := {i};', count // 5, ' ')} END$$"


SETUP = """SET work_mem = '1GB'; CREATE TEMP TABLE big AS SELECT i id, i * 7919::int8 % 1000003 n, md5(i::text) s FROM generate_series(1, 2000000) i;
    CREATE TEMP TABLE target (id int PRIMARY KEY, n int8, s text); CREATE INDEX ON target (s);
    INSERT INTO target SELECT * FROM big LIMIT 500000; ANALYZE big"""
QUERIES = {
    "sort of one key": "SELECT i FROM generate_series(1, 6000000) i ORDER BY i * 7919::int8 % 1000003",
    "sort": "SELECT * FROM big ORDER BY s, n",
    "sort by a collation": 'SELECT * FROM big ORDER BY s COLLATE "en-x-icu"',
    "sort of long keys": "SELECT id FROM big ORDER BY repeat('a', 100) || s",
    "sort of arrays": "SELECT id FROM big ORDER BY ARRAY[n, id]",
    "top rows": "SELECT * FROM big ORDER BY s LIMIT 1000000",
    "distinct": "SELECT DISTINCT s, n FROM big",
    "distinct on": "SELECT DISTINCT ON (n) * FROM big ORDER BY n, s",
    "group": "SELECT s, count(*), avg(n) FROM big GROUP BY s",
    "rollup": "SELECT s, n, count(*) FROM big GROUP BY ROLLUP (n, s)",
    "count distinct": "SELECT count(DISTINCT s), count(DISTINCT n) FROM big",
    "ordered aggregate": "SELECT length(string_agg(s, '' ORDER BY s)) FROM big",
    "ordered aggregates by group": "SELECT array_agg(s ORDER BY n), count(DISTINCT s) FROM big GROUP BY id % 3",
    "percentile of texts": "SELECT percentile_disc(ARRAY[0.1, 0.5]) WITHIN GROUP (ORDER BY s) FROM big GROUP BY id % 3",
    "collecting aggregates": "SELECT array_agg(s), jsonb_agg(n), json_agg(n) FROM big",
    "object aggregate": "SELECT jsonb_object_agg(s, n) FROM big",
    "range aggregate": "SELECT range_agg(int8range(n, n + 1)) FROM big",
    "percentile": "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY n), mode() WITHIN GROUP (ORDER BY s) FROM big",
    "hypothetical rank": "SELECT dense_rank('8') WITHIN GROUP (ORDER BY s) FROM big",
    "ranking windows": "SELECT rank() OVER w, ntile(7) OVER w, lag(s) OVER w FROM big WINDOW w AS (ORDER BY s)",
    "sliding window": "SELECT max(s) OVER w, sum(n::numeric) OVER w FROM big WINDOW w AS (ORDER BY id ROWS 1000 PRECEDING)",
    "range window": "SELECT avg(n) OVER (PARTITION BY id % 3 ORDER BY n RANGE 1000 PRECEDING EXCLUDE TIES) FROM big",
    "hash join": "SELECT a.id, b.id FROM big a JOIN big b USING (s)",
    "full join": "SELECT a.id, b.id FROM big a FULL JOIN big b ON a.n = -b.n",
    "join with one key": "SELECT a.id FROM big a JOIN big b ON a.id / 9000000 = b.id / 9000000 AND a.n + b.n < 0",
    "anti join": "SELECT id FROM big a WHERE NOT EXISTS (SELECT FROM big b WHERE a.id % 2 = b.id % 2 AND a.n + b.n < 0)",
    "nested loop": "SELECT a.id FROM big a JOIN big b ON a.n + b.n < 0",
    "inequality join": "SELECT a.id FROM big a JOIN big b ON a.n < b.n AND a.s > b.s",
    "index join": "SELECT t.id FROM big b, LATERAL (SELECT id FROM target WHERE s >= b.s ORDER BY s LIMIT 1) t",
    "not in": "SELECT id FROM big WHERE s NOT IN (SELECT s FROM big)",
    "array subquery": "SELECT 1 WHERE 'x' = ANY (ARRAY(SELECT s FROM big))",
    "except": "SELECT s FROM big EXCEPT ALL SELECT s FROM target",
    "materialized": "WITH w AS MATERIALIZED (TABLE big) SELECT a.s FROM w a UNION ALL SELECT s FROM w",
    "recursion": "WITH RECURSIVE r (i) AS (SELECT 1 UNION SELECT i + 1 FROM r) TABLE r",
    "sample": "SELECT md5(s) FROM big TABLESAMPLE BERNOULLI (90)",
    "row locks": "SELECT id FROM target FOR UPDATE",
}
COMMANDS = {
    "insert": "INSERT INTO target SELECT -id, n, s FROM big",
    "upsert": "INSERT INTO target TABLE big ON CONFLICT (id) DO UPDATE SET n = 0",
    "update": "UPDATE target SET s = s || 'x'",
    "insert after a savepoint": "INSERT INTO target VALUES (0); SAVEPOINT s; INSERT INTO target SELECT -id, n, s FROM big",
    "insert in a routine": "DO $$BEGIN INSERT INTO target VALUES (0); INSERT INTO target SELECT -id, n, s FROM big; END$$",
    "update after an update": "UPDATE target SET s = s || 'x'; UPDATE target SET s = s || 'y'",
    "update after updates and a savepoint": "UPDATE target SET s = s || 'x'; SAVEPOINT s; UPDATE target SET s = s || 'y'",
    "update in a block with a handler": "DO $$BEGIN UPDATE target SET s = s || 'x'; BEGIN UPDATE target SET s = s || 'y'; "
                                        "EXCEPTION WHEN OTHERS THEN END; END$$",
    "update in a routine after an update": "DO $$BEGIN UPDATE target SET s = s || 'x'; UPDATE target SET s = s || 'y'; END$$",
    "delete": "DELETE FROM target",
    "merge": "MERGE INTO target t USING big b ON t.id = b.id WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (b.id)",
    "create table": "CREATE TEMP TABLE copy AS TABLE big",
    "create index": "CREATE UNIQUE INDEX ON big (s)",
    "inverted index": "CREATE INDEX ON big USING gin (s gin_trgm_ops)",
    "primary key": "ALTER TABLE big ADD PRIMARY KEY (s)",
    "rewrite": "ALTER TABLE big ALTER n TYPE text",
    "foreign key": "ALTER TABLE big ADD FOREIGN KEY (n) REFERENCES target",
    "analyze": "SET LOCAL default_statistics_target = 10000; ANALYZE big",
    "cursor": "DECLARE c SCROLL CURSOR FOR TABLE big; MOVE ALL c",
}
# Much work for small arguments.
FUNCTIONS = {
    "password hash": "SELECT crypt('a', '$2a$13$abcdefghijklmnopqrstuv')",
    "extended DES": "SELECT crypt('a', '_zzzEabcd')",
    "padding": "SELECT length(lpad('', 400000000, 'ab'))",
    "filled array": "SELECT cardinality(array_positions(array_fill(1, ARRAY[10000000]), 1))",
    "digest": "SELECT sha512(repeat(repeat('ab', 1000), 100000)::bytea)",
}
OPERATORS = {name: f"SELECT count(q) FROM ({text}) q" for name, text in QUERIES.items()}
OPERATORS |= {name + " that spills": "SET LOCAL work_mem = '4MB'; " + OPERATORS[name] for name in ("sort", "group", "hash join", "ranking windows")}
OPERATORS |= COMMANDS | FUNCTIONS
