#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Hypothetical indexes give the plans that real ones would, and only to EXPLAIN.

    tests/server/hypopg_test.py DBASPOT [TEST...]
"""

import pathlib
import re
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))

from checks import fails, same  # noqa: E402
from nodes import STEADY, Cluster  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

TABLE = """CREATE EXTENSION hypopg; CREATE TABLE t (id int PRIMARY KEY, a int, s text, tags int[]) {};
    INSERT INTO t SELECT g, g * 7 % 5000, 'name ' || g, ARRAY[g % 4000] FROM generate_series(1, 10000) g; ANALYZE t"""
CASES = {
    "(a)": "SELECT * FROM t WHERE a = 5",
    "(a DESC, s)": "SELECT * FROM t ORDER BY a DESC, s LIMIT 3",
    "(lower(s))": "UPDATE t SET a = 0 WHERE lower(s) = 'name 7'",
    "(s) WHERE a < 100": "DELETE FROM t WHERE s = 'name 7' AND a < 50",
    "USING gin (tags)": "SELECT * FROM t WHERE tags @> '{5}'",
}


def plan(client, query, options="COSTS"):
    return "\n".join(line for line, in client.rows(f"EXPLAIN ({options}) {query}"))


def create(client, definition):
    return client.rows(f"SELECT * FROM hypopg_create_index($${definition}$$)")


def compare_with_real_indexes(client):
    for definition, query in CASES.items():
        without = plan(client, query)
        (oid, name), = create(client, f"CREATE INDEX ON t {definition}")
        guessed = plan(client, query)
        expect(name in guessed, guessed)
        statement = client.value(f"SELECT hypopg_get_indexdef({oid})")
        same(client.rows(f"SELECT hypopg_drop_index({oid}), hypopg_drop_index({oid})"), [["t", "f"]])
        same(plan(client, query), without)
        client.rows("BEGIN; " + statement.replace("INDEX", "INDEX built", 1))
        same(re.sub(f'"?{re.escape(name)}"?', "built", guessed), plan(client, query))
        client.rows("ROLLBACK")


def test_plans_are_those_of_real_indexes(program):
    with Server(program) as server, Client(server) as client:
        client.rows(TABLE.format(""))
        compare_with_real_indexes(client)


def test_a_sharded_table_through_a_follower(program):
    with Cluster(program, 2, STEADY) as cluster, next(n for n in cluster.nodes if n is not cluster.leader()).connect() as client:
        client.rows(TABLE.format("WITH (shards = 2, replicas = 1)"))
        compare_with_real_indexes(client)


def test_only_explain_of_this_session_uses_them(program):
    query = "SELECT count(*) FROM t WHERE a = 7"
    with Server(program) as server, Client(server) as client, Client(server) as other:
        client.rows(TABLE.format("") + f"; CREATE FUNCTION two() RETURNS int8 IMMUTABLE RETURN ({query})")
        client.rows(f"PREPARE q AS {query}")
        same(create(client, "CREATE UNIQUE INDEX ON t (a); SELECT 1; CREATE INDEX ON t (s, id)"),
             [["16000", "<16000>btree_t_a"], ["16001", "<16001>btree_t_s_id"]])
        expect("<16000>" in plan(client, "EXECUTE q") and "<16000>" in plan(client, "SELECT * FROM t WHERE a = two()"), "unused")
        expect("<16000>" not in plan(client, query, "ANALYZE") + plan(other, query), "used")
        same([client.value(text) for text in (query, "EXECUTE q", "SELECT two()")], ["2"] * 3)
        same(client.rows("TABLE hypopg_list_indexes")[0], ["16000", "<16000>btree_t_a", "public", "t", "btree"])
        same(client.value("SELECT hypopg_relation_size(16000)"), str(10000 * (4 + 4 + 10)))
        client.rows("DROP FUNCTION two; ALTER TABLE t DROP s, ALTER a TYPE bigint")
        expect("<16000>" in plan(client, query), "not used after a change of its type")
        fails(client, "SELECT hypopg_relation_size(16001)", "42704")
        client.rows("DROP TABLE t CASCADE")
        same(client.rows("SELECT table_name, hypopg_get_indexdef(indexrelid) FROM hypopg_list_indexes"), [["<dropped>", None]] * 2)
        client.rows("SELECT hypopg_reset()")
        same(client.rows("SELECT * FROM hypopg()"), [])


def test_partitions_and_refusals(program):
    with Server(program) as server, Client(server) as client:
        client.rows("""CREATE EXTENSION hypopg; CREATE TABLE p (k int, a int) PARTITION BY LIST (k); CREATE TABLE p1 (a int, k int);
            ALTER TABLE p ATTACH PARTITION p1 DEFAULT; INSERT INTO p SELECT 1, generate_series(1, 10000); ANALYZE p;
            CREATE VIEW v AS TABLE p; CREATE ROLE guest""")
        create(client, "CREATE INDEX ON p (a)")
        expect("<16000>" in plan(client, "SELECT * FROM p WHERE a = 5"), "a partition lacks it")
        for definition, code in {"none (a)": "42P01", "v (a)": "42809", "p (none)": "42703", "p (": "42601",
                                 "p ((random()))": "42P17"}.items():
            fails(client, f"SELECT hypopg_create_index('CREATE INDEX ON {definition}')", code)
        fails(client, "SET ROLE guest; SELECT hypopg_create_index('CREATE INDEX ON p (a)')", "42501")
        fails(client, "SELECT hypopg_create_index('CREATE INDEX ON p (a)') FROM generate_series(1, 256)", "54000")


if __name__ == "__main__":
    main()
