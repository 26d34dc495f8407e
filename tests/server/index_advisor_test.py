#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dbaspot_suggest_indexes finds the index that a statement lacks, with the privileges of EXPLAIN.

    tests/server/index_advisor_test.py DBASPOT [TEST...]
"""

import pathlib
import re
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

from checks import fails, same  # noqa: E402
from nodes import STEADY, Cluster  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

TABLES = """CREATE TABLE t (id int PRIMARY KEY, a int, x int, y int, "S s" varchar(20), at timestamptz, tags int[]) {0};
    INSERT INTO t SELECT g, g * 7 % 5000, g % 20, g / 20 % 20, 'name ' || g, timestamptz '2030-01-01' + g * interval '1 h', ARRAY[g % 4000]
      FROM generate_series(1, 10000) g;
    CREATE TABLE u (id int PRIMARY KEY, code text) {0}; INSERT INTO u SELECT g, 'code ' || g FROM generate_series(1, 5000) g; ANALYZE"""
# Each condition picks a few of the 10,000 rows, by exactly these keys.
CASES = {
    "SELECT * FROM t WHERE a = 5": ["t (a)"],
    "SELECT * FROM t WHERE x = 1 AND y = 2": ["t (x, y)"],
    "SELECT * FROM t WHERE a IN (5, 6)": ["t (a)"],
    "SELECT * FROM t WHERE at BETWEEN '2030-01-02' AND '2030-01-03'": ["t (at)"],
    "SELECT * FROM t ORDER BY at DESC LIMIT 3": ["t (at)"],
    "SELECT * FROM (SELECT a AS b, id FROM t) r WHERE b = 5": ["t (a)"],
    "UPDATE t SET a = 0 WHERE lower(\"S s\") = 'name 7'": ['t ((lower("S s")))'],
    "DELETE FROM t WHERE \"S s\" = 'name 7'": ['t ("S s")'],
    "SELECT * FROM t WHERE tags @> '{5}'": ["t USING gin (tags)"],
    "SELECT (SELECT sum(x) FROM t WHERE a = 5)": ["t (a)"],
    "SELECT * FROM u JOIN t ON t.a = u.id WHERE code = 'code 5'": ["t (a)", "u (code)"],
    "SELECT sum(CASE WHEN \"S s\" = 'é' THEN 1 ELSE 0 END), 1 + 2, extract(year FROM max(at)), "
    "bool_or(at > now() - interval '1' day AND at < timestamp with time zone '2040-01-01') FROM t WHERE a = 5": ["t (a)"],
    "SELECT " + "sum(CASE WHEN \"S s\" = 'a' OR \"S s\" <> 'b' THEN 1 ELSE 0 END), " * 4 + "1 FROM t WHERE a = 5": ["t (a)"],
    "SELECT * FROM t WHERE id = 5": [],
    "SELECT count(*) FROM t": [],
    "VACUUM t": [],
}


def call(statement):
    return f"SELECT * FROM dbaspot_suggest_indexes($text${statement}$text$)"


def suggested(client, statement):
    return sorted(row[0].removeprefix("CREATE INDEX ON public.") for row in client.rows(call(statement)))


def normalised(client, statement):
    client.rows("SELECT pg_stat_statements_reset()")
    client.rows("BEGIN")
    client.rows(statement)
    client.rows("ROLLBACK")
    return client.value("SELECT query FROM pg_stat_statements WHERE query ~ 'FROM [tu(]|^UPDATE'")


def cost(client, statement):
    return float(re.search(r"\.\.([\d.]+) rows", client.rows(f"EXPLAIN {statement}")[0][0])[1])


def check_the_estimate(client):
    statement = "SELECT * FROM t WHERE a = 5"
    (definition, *figures), = client.rows(call(statement))
    before = cost(client, statement)
    client.rows(definition)
    after = cost(client, statement)
    for found, wanted in zip(figures, (before, after, 1 - after / before), strict=True):
        expect(abs(float(found) - wanted) < 0.01, f"{figures} against {before} and {after}")
    same(suggested(client, statement), [])


def test_statements_with_values_and_normalised(program):
    with Server(program) as server, Client(server) as client:
        client.rows(TABLES.format(""))
        same({statement: suggested(client, statement) for statement in CASES}, CASES)
        generic = {normalised(client, statement): indexes for statement, indexes in CASES.items() if indexes}
        expect(all("$1" in statement for statement in generic), generic)
        same({statement: suggested(client, statement) for statement in generic}, generic)
        same(client.value("SELECT count(*) FROM t WHERE \"S s\" = 'name 7' AND a > 0"), "1")
        check_the_estimate(client)


def test_a_sharded_table_through_a_follower(program):
    with Cluster(program, 2, STEADY) as cluster, next(n for n in cluster.nodes if n is not cluster.leader()).connect() as client:
        client.rows(TABLES.format("WITH (shards = 2, replicas = 1)"))
        same(suggested(client, "SELECT sum(x) FROM t WHERE a = $1"), ["t (a)"])
        check_the_estimate(client)


def test_partitions_privileges_and_bad_input(program):
    with Server(program) as server, Client(server) as client:
        client.rows("""CREATE TABLE p (k int, a int) PARTITION BY LIST (k); CREATE TABLE p1 (a int, k int);
            ALTER TABLE p ATTACH PARTITION p1 DEFAULT; CREATE TABLE p2 PARTITION OF p FOR VALUES IN (1);
            INSERT INTO p SELECT g % 2, g FROM generate_series(1, 10000) g; ANALYZE p;
            CREATE VIEW v AS TABLE p; CREATE ROLE guest; GRANT SELECT ON v TO guest;
            CREATE FUNCTION noisy() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE WARNING 'ran'; RETURN 1; END $$""")
        for statement in ("SELECT * FROM p WHERE a = $1", "SELECT * FROM v WHERE a = $1", "DELETE FROM p WHERE a = $2"):
            same(suggested(client, statement), ["p (a)"])
        # A superuser asks about other roles' statements, whose functions must not run.
        kinds = [message.kind for message in client.run(call("SELECT noisy() FROM p WHERE a = noisy() AND k < a + noisy()"))]
        expect("N" not in kinds and "D" in kinds, kinds)
        for statement, code in {"": "22023", "SELECT 1; SELECT 2": "22023", "SELECT '": "42601", "TABLE absent": "42P01", "SELECT $0": "42P02",
                                "SELECT absent($1, $2, $3, $4, $5, $6, $7)": "42883", "date $1": "42601", "extract($1": "42601"}.items():
            fails(client, call(statement), code)
        client.rows("SET ROLE guest")
        fails(client, call("SELECT * FROM p WHERE a = $1"), "42501")
        fails(client, call("DELETE FROM v WHERE a = $1"), "42501")
        same(suggested(client, "SELECT * FROM v WHERE a = $1"), [])


def test_no_key_calls_a_less_privileged_roles_function(program):
    """An index runs its functions as the table's owner, and as each role that writes a row."""
    body = "RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'"
    with Server(program) as server, Client(server) as client:
        client.rows(f"""CREATE ROLE keeper; CREATE ROLE guest; CREATE TABLE t AS SELECT g AS a FROM generate_series(1, 5000) g;
            ANALYZE t; ALTER TABLE t OWNER TO keeper; CREATE FUNCTION of_superuser(int) {body};
            CREATE FUNCTION of_keeper(int) {body}; ALTER FUNCTION of_keeper OWNER TO keeper;
            CREATE FUNCTION of_guest(int) {body}; ALTER FUNCTION of_guest OWNER TO guest;
            CREATE OPERATOR ### (FUNCTION = of_guest, RIGHTARG = int); CREATE DOMAIN checked int CHECK (of_guest(VALUE) > 0)""")
        for key in ("of_superuser(a)", "of_keeper(a)"):
            same(suggested(client, f"SELECT * FROM t WHERE {key} = 5"), [f"t (({key}))"])
        for clause in ("WHERE of_guest(a) = 5", "WHERE of_keeper(of_guest(a)) + 1 = 5", "WHERE (### a) = 5", "WHERE a::checked = 5",
                       "ORDER BY of_guest(a) LIMIT 1"):
            same((clause, suggested(client, f"SELECT * FROM t {clause}")), (clause, []))


def test_it_can_be_cancelled(program):
    columns = [f"c{n}" for n in range(30)]
    conditions = " AND ".join(f"{name} = $1" for name in columns)
    slow = " UNION ALL ".join([f"SELECT 1 FROM w JOIN w v USING (id) WHERE EXISTS (SELECT FROM w WHERE {conditions})"] * 300)
    with Server(program) as server, Client(server) as client:
        client.rows(f"CREATE TABLE w (id int, {' int, '.join(columns)} int)")
        client.rows("SET statement_timeout = '100ms'")
        fails(client, call(slow), "57014")


if __name__ == "__main__":
    main()
