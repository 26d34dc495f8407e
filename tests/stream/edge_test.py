#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Edges and multi-writer tables on real servers. src/sync/link_test.c has the seeded histories.

    tests/stream/edge_test.py PROGRAM [TEST...]"""

import contextlib
import json
import os
import random
import shutil
import subprocess
import threading

from streams import BACKGROUND, UNREACHABLE, ShardedCluster, expect, expect_equal, expect_error, lone_node, postgres, wait_for, wire

TABLE = "CREATE TABLE {} (k int PRIMARY KEY, a int CHECK (a <> 13), b text DEFAULT 'new') WITH (multi_writer = {});"
GRANT = "CREATE USER shop; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop;"


def online(node, centre, *flags):
    if node.is_running():
        node.kill()
    return node.launch("--edge-of", centre.url.replace("postgres@", "shop@"), "--edge-interval", "50ms", *flags).ready()


def new_edge(centre, *flags):
    return sync(online(centre.cluster.new(member=False), centre, *flags))


def sync(*edges):
    for edge in edges + edges[:-1]:
        with edge.connect() as client:
            text = f"SELECT synced_at > '{client.value('SELECT now()')}' FROM dbaspot.edge"
            wait_for(lambda client=client, text=text: client.value(text) == "t", f"{edge} to sync")
    return edges[0]


def shown(node, table="t"):
    return node.rows(f"SELECT string_agg(r::text, '' ORDER BY k) FROM {table} r")[0][0]


def test_conflicts_resolve_by_policy(program):
    tables = {"last": "last_writer", "cols": "columns", "func": "function, conflict_function = larger"}
    with lone_node(program) as centre:
        centre.rows("".join(TABLE.format(*item) for item in tables.items()) + GRANT +
                    "CREATE FUNCTION larger(o func, n func) RETURNS func IMMUTABLE LANGUAGE sql "
                    "AS 'SELECT n.k, greatest(o.a, n.a), o.b || n.b'")
        for table in tables:
            centre.rows(f"INSERT INTO {table} SELECT generate_series(1, 4), 0, ''")
        one, two = new_edge(centre), new_edge(centre)
        centre.kill()
        for table in tables:
            one.rows(f"UPDATE {table} SET a = 5 WHERE k < 3; DELETE FROM {table} WHERE k = 3; UPDATE {table} SET k = 7 WHERE k = 4")
            two.rows(f"UPDATE {table} SET b = 'x' WHERE k IN (1, 3); DELETE FROM {table} WHERE k = 2; INSERT INTO {table} VALUES (8)")
        wait_for(lambda: one.rows("SELECT state FROM dbaspot.edge") == [["offline"]], "the state offline")
        centre.launch().ready()
        sync(one, two)
        for node in (centre, one, two):
            expect_equal([shown(node, table) for table in tables], [f'(1,{a},x)(3,0,x)(7,0,"")(8,,new)' for a in (0, 5, 5)])
            found = node.rows("SELECT versions FROM dbaspot.conflicts WHERE table_name = 'last' AND key->>'k' = '2'")
            expect_equal([version["row"] for (text,) in found for version in json.loads(text)], [{"k": "2", "a": "5", "b": ""}, None])
        centre.rows("CREATE USER stranger")
        counts = "SELECT (SELECT count(*) FROM dbaspot.conflicts), count(*) FROM dbaspot.sites"
        expect_equal([centre.rows(counts, user=user)[0] for user in ("shop", "stranger")], [["9", "2"], ["0", "0"]])
        expect_equal(centre.rows(f"SELECT dbaspot_clear_conflicts('last', now()); DROP TABLE cols; {counts}"), [["3"], ["3", "2"]])


def test_rejections_filters_and_columns(program):
    with lone_node(program) as centre:
        centre.rows(TABLE.format("t", "columns") + GRANT + "REVOKE DELETE ON t FROM shop;"
                    "INSERT INTO t VALUES (1, 0, NULL), (2, 0, NULL), (11, 0, NULL);"
                    "CREATE FUNCTION no() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';"
                    "CREATE TRIGGER no BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION no()")
        edge = new_edge(centre, "--edge-tables", "t WHERE (k < 10)")
        edge.rows("DELETE FROM t WHERE k = 1; UPDATE t SET a = 13; INSERT INTO t VALUES (3, 13, NULL), (12, 1, NULL)")
        expect_equal([shown(sync(edge)), shown(centre)], ["(1,0,)(2,0,)", "(1,0,)(2,0,)(11,0,)(12,1,)"])
        expect_equal(edge.rows("SELECT left(rejection, 5), versions#>>'{0,row,a}' FROM dbaspot.conflicts ORDER BY key"),
                     [["42501", None], ["23514", "13"], ["23514", "13"]])
        edge.stop()
        edge.launch().ready().rows("UPDATE t SET a = 4")
        centre.rows("ALTER TABLE t ADD c int; UPDATE t SET c = k")
        sync(online(edge, centre, "--edge-tables", "t WHERE (k % 2 = 0)"))
        expect_equal([shown(edge), shown(centre)], ["(2,4,,2)(12,1,,12)", "(1,4,,1)(2,4,,2)(11,0,,11)(12,1,,12)"])
        centre.rows("ALTER TABLE t ADD d int GENERATED ALWAYS AS (-a) STORED; DELETE FROM t WHERE k = 12")
        expect_equal(shown(sync(edge)), "(2,4,,2,-4)")

        script = ("DO 'BEGIN WHILE synced_at IS NULL FROM dbaspot.edge LOOP PERFORM pg_sleep(0.02); END LOOP; END'", "SELECT count(*) FROM t")
        embedded = subprocess.check_output([program, "shell", ":memory:", "-Atq", *(f"-c{line}" for line in script)],
                                           env={**os.environ, "DBASPOT_EDGE_OF": centre.url}, timeout=60)
        expect_equal(embedded, b"3\n")
        centre.rows("ALTER TABLE t ENABLE ALWAYS TRIGGER no; CREATE OR REPLACE FUNCTION no() RETURNS trigger LANGUAGE plpgsql "
                    "AS 'BEGIN IF TG_WHEN = ''AFTER'' THEN UPDATE t SET c = 0 WHERE k = NEW.k; END IF; NEW.a = 1; RETURN NEW; END';"
                    "CREATE TRIGGER later AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION no(); ALTER TABLE t ENABLE ALWAYS TRIGGER later")
        edge.rows("INSERT INTO t VALUES (4, 1), (6, 2)")
        expect_equal(shown(sync(edge)), "(2,4,,2,-4)(4,1,new,0,-1)")
        centre.rows("REVOKE SELECT ON t FROM shop")
        wait_for(lambda: edge.rows("SELECT state FROM dbaspot.edge") == [["failing"]], "the state failing")


def test_repairs_send_only_differences(program):
    with lone_node(program, "--hint-retention", "0") as centre:
        centre.rows("CREATE TABLE t AS SELECT generate_series(1, 2000) k, 0 a; ALTER TABLE t SET (multi_writer = last_writer);"
                    "ALTER TABLE t ADD PRIMARY KEY (k);" + GRANT)
        edge, backup = new_edge(centre), centre.disk / "backup"
        expect_equal(centre.cluster.run("backup", centre.url, "--to", backup).returncode, 0)
        edge.stop()
        centre.rows("DELETE FROM t WHERE k = 1000")
        wait_for(lambda: centre.rows("SELECT FROM dbaspot.sites WHERE behind_since IS NOT NULL") == [], "expired hints")
        expect_equal(shown(sync(online(edge, centre))), shown(centre))
        expect_equal(edge.rows("SELECT rows_received BETWEEN 1 AND 32 FROM dbaspot.edge"), [["t"]])

        edge.rows("UPDATE t SET a = 1 WHERE k = 1")
        sync(edge)
        centre.kill()
        shutil.rmtree(centre.data)
        expect_equal(centre.cluster.run("restore", "--from", backup, "--data", centre.data).returncode, 0)
        centre.launch().ready()
        expect_equal(shown(sync(edge)), shown(centre))
        expect_equal(centre.rows("SELECT count(*), sum(a) FROM t"), [["1999", "1"]])


def test_what_cannot_hold_is_refused(program):
    with lone_node(program) as node, node.connect() as client:
        client.rows(TABLE.format("t", "columns") + "CREATE TABLE o (k int PRIMARY KEY); INSERT INTO t VALUES (1)")
        dump = [f"{postgres.BIN}/pg_dump", "--restrict-key=k", node.url]
        before = subprocess.check_output(dump)
        for columns in ("k serial PRIMARY KEY", "k float8 PRIMARY KEY", "k int PRIMARY KEY REFERENCES o", "k int PRIMARY KEY DEFERRABLE"):
            expect_error(client, f"CREATE TABLE n ({columns}) WITH (multi_writer = columns)", "0A000")
        for change in ("ADD UNIQUE (a)", "DROP a", "RENAME a TO c", "RENAME TO u", "ALTER a TYPE bigint", "ADD c int DEFAULT 1",
                       "ADD c float8 DEFAULT random()", "DROP CONSTRAINT t_pkey", "SET (multi_writer = last_writer)",
                       "DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (b)"):
            expect_error(client, f"ALTER TABLE t {change}", "0A000")
        for text in ("TRUNCATE t", "CREATE UNIQUE INDEX CONCURRENTLY ON t (a)", "ALTER TABLE o ADD FOREIGN KEY (k) REFERENCES t"):
            expect_error(client, text, "0A000")
        expect_error(client, "ALTER TABLE o SET (multi_writer = on)", "22023")
        expect_error(client, "UPDATE t SET b = repeat('x', 9000000)", "54000")
        expect_error(client, r"SELECT dbaspot_sync('\x010101000000ff')", "08P01")
        expect_equal(subprocess.check_output(dump), before)
        client.rows("ALTER TABLE t RESET (multi_writer); TRUNCATE t; DROP TABLE t, o")
        subprocess.run([f"{postgres.BIN}/psql", "-qv", "ON_ERROR_STOP=1", node.url], input=before, check=True, capture_output=True)
        client.rows(GRANT)
        expect_equal(shown(new_edge(node)), "(1,,new)")


def test_the_example_runs(program):
    output = subprocess.check_output(["examples/edge.sh", program], text=True, timeout=180)
    expect_equal(output.count("has tea|7|5"), 3)


def write(node, stop, seed):
    """Returns the keys of its acknowledged inserts."""
    chance, inserted = random.Random(seed), []
    while not stop.wait(0.02):
        with contextlib.suppress(*UNREACHABLE), node.connect() as client:
            while not stop.wait(0.02):
                key, own = chance.randrange(6), chance.randrange(10, 1 << 30)
                client.rows(f"INSERT INTO t VALUES ({own});" + chance.choice([
                    f"INSERT INTO t VALUES ({key}, 20) ON CONFLICT (k) DO UPDATE SET a = t.a + 1",
                    f"UPDATE t SET b = '{own}' WHERE k = {key}", f"DELETE FROM t WHERE k = {key}"]))
                inserted.append(own)
    return inserted


def test_a_sharded_centre_fails_over(program):
    with ShardedCluster(program) as cluster:
        centre = cluster.roles()[1]
        centre.rows(TABLE.format("t", "columns, shards = 3") + GRANT)
        edge, stop = new_edge(centre), threading.Event()
        writers = [BACKGROUND.submit(write, node, stop, seed) for seed, node in enumerate((centre, edge))]
        try:
            for _ in range(20 if os.environ.get("SOAK") else 1):
                sync(edge)
                cluster.restart(cluster.leader())
                sync(online(sync(edge), centre))
        finally:
            stop.set()
        keys = {key for writer in writers for key in writer.result()}
        expect_equal(shown(sync(edge)), shown(centre))
        expect(keys and keys <= {int(key) for (key,) in centre.rows("SELECT k FROM t")}, "an acknowledged insert is lost")


if __name__ == "__main__":
    wire.main()
