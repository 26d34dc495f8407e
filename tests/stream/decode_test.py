#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The same statements must give the same results and pgoutput messages as on PostgreSQL.

    tests/stream/decode_test.py PROGRAM [TEST...]"""

import itertools
import subprocess
import threading

from streams import BACKGROUND, STEADY, ShardedCluster, ShardedServer, changes, expect, expect_equal, peer, postgres, wire

PUBLICATIONS = ["p", "filtered", "filtered,inserts", "root", "everything"]
SETUP = """CREATE SCHEMA s;
CREATE TABLE t (k int PRIMARY KEY, v text, n numeric(9,2), twice int GENERATED ALWAYS AS (k * 2) STORED);
CREATE TABLE child (k int PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE ON UPDATE SET NULL);
CREATE TABLE s.bare (a int NOT NULL, b text);
CREATE TABLE s.kinds (k serial PRIMARY KEY, a timestamptz, b bytea, c jsonb, d int[], e float8, f interval, g bool, h char(3));
CREATE TABLE whole (k int PRIMARY KEY, v text) PARTITION BY RANGE (k);
CREATE TABLE low PARTITION OF whole FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF whole DEFAULT;
CREATE FUNCTION put(int) RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES ($1); INSERT INTO child VALUES ($1, $1); END';
PREPARE remove AS DELETE FROM t WHERE k = $1; SELECT put(0); EXECUTE remove(0)
---
CREATE PUBLICATION p FOR TABLE t, child, whole, TABLES IN SCHEMA s;
CREATE PUBLICATION filtered FOR TABLE t (k, n) WHERE (k > 2); CREATE PUBLICATION everything FOR ALL TABLES;
CREATE PUBLICATION inserts FOR TABLE t (k, n) WHERE (v = 'a') WITH (publish = 'insert');
CREATE PUBLICATION root FOR TABLE whole WHERE (k <> 2) WITH (publish_via_partition_root)""".split("---")

STEPS = r"""SELECT put(7)
EXECUTE remove(7)
INSERT INTO t VALUES (1, 'a', 1.5), (2, NULL, NULL), (3, 'é"\', -1)
INSERT INTO child VALUES (1, 1), (2, 2)
UPDATE t SET v = 'b' WHERE k = 3
UPDATE t SET k = 4 WHERE k = 1
UPDATE t SET k = 1 WHERE k = 3
INSERT INTO t VALUES (4, 'c'), (5, 'd') ON CONFLICT (k) DO UPDATE SET v = excluded.v
INSERT INTO t VALUES (4), (6) ON CONFLICT DO NOTHING
INSERT INTO t VALUES (9), (4)
MERGE INTO t USING (VALUES (4), (5), (8)) x (k) ON t.k = x.k WHEN MATCHED AND t.k = 4 THEN DELETE WHEN MATCHED THEN UPDATE SET n = 2 WHEN NOT MATCHED THEN INSERT VALUES (x.k)
BEGIN; INSERT INTO t VALUES (10); SAVEPOINT a; DELETE FROM t; ROLLBACK TO a; DELETE FROM t WHERE k = 10; COMMIT
BEGIN; DELETE FROM t; ROLLBACK
COPY t (k, v) FROM STDIN
INSERT INTO t SELECT g, repeat('x', 500) FROM generate_series(100, 1500) g
ALTER TABLE t ADD z int DEFAULT 3; UPDATE t SET n = 0 WHERE k = 5; ALTER TABLE t DROP z; DELETE FROM t WHERE k = 5
ALTER TABLE t DROP n
TRUNCATE t RESTART IDENTITY CASCADE; INSERT INTO t VALUES (3)
INSERT INTO s.bare VALUES (1, 'a'), (2, NULL)
DELETE FROM s.bare
ALTER TABLE s.bare REPLICA IDENTITY FULL; UPDATE s.bare SET b = 'c'
CREATE UNIQUE INDEX u ON s.bare (a); ALTER TABLE s.bare REPLICA IDENTITY USING INDEX u; DELETE FROM s.bare WHERE a = 1
ALTER TABLE s.bare ALTER a TYPE bigint
ALTER TABLE s.bare RENAME TO other; DELETE FROM s.other
SET LOCAL timezone = 'Asia/Tokyo'; INSERT INTO s.kinds VALUES (DEFAULT, '2020-01-01', '\x00ff', '{"a":1}', '{1,NULL}', 0.1::float8 + 0.2, '1 day', true, 'a')
INSERT INTO whole VALUES (1, 'a'), (2, 'b'), (11, 'c')
UPDATE whole SET k = 12 WHERE k = 1
UPDATE high SET v = 'd'
TRUNCATE low
TRUNCATE whole
CREATE TABLE s.made AS SELECT 1 AS a
CREATE TEMP TABLE scratch AS SELECT 1 AS a; CREATE UNLOGGED TABLE loose AS TABLE scratch; CREATE MATERIALIZED VIEW m AS SELECT 1 AS a
ALTER PUBLICATION p DROP TABLE t; INSERT INTO t VALUES (20)
ALTER PUBLICATION inserts SET (publish = 'update'); UPDATE t SET n = 1
ALTER PUBLICATION p ADD TABLE child
ALTER PUBLICATION p ADD TABLE m
ALTER PUBLICATION p DROP TABLE t
ALTER PUBLICATION everything ADD TABLE t
CREATE PUBLICATION bad FOR TABLE t WHERE (random() > 0)
CREATE PUBLICATION bad FOR TABLE t (missing)
CREATE PUBLICATION bad WITH (publish = 'select')
CREATE PUBLICATION p
DROP TABLE child
SELECT pubname, schemaname, tablename, rowfilter FROM pg_publication_tables ORDER BY 1, 2, 3
SELECT slot_name, plugin, slot_type, database, active, wal_status FROM pg_replication_slots ORDER BY 1
CREATE SUBSCRIPTION sub CONNECTION 'host=/nowhere' PUBLICATION a, "B" WITH (connect = false, disable_on_error)""".splitlines()


def outcome(client, text):
    client.send(wire.query(text))
    if text.startswith("COPY"):
        client.until("G")
        client.send(wire.message("d", b"30\ta\n31\t\\N\n"), wire.message("c"))
    answer = client.until_ready()
    streams = [changes(client, f"s{i}", names) for i, names in enumerate(PUBLICATIONS)]
    if not text.startswith(("BEGIN", "TRUNCATE", "EXECUTE")):  # one statement's rows have no order
        streams = [sorted(stream) for stream in streams]
    return [wire.error_of(answer), [m.columns() for m in answer if m.kind == "D"], *streams]


def dumped(url):
    text = subprocess.check_output([f"{postgres.BIN}/pg_dump", "--schema-only", url], text=True)
    return sorted(line for line in text.splitlines() if "PUBLICATION" in line or "REPLICA " in line)


def compare(server, url):
    with peer() as other, wire.Client(server) as ours, wire.Client(other) as theirs:
        for text in [*SETUP, *(f"SELECT pg_create_logical_replication_slot('s{i}', 'pgoutput')"
                               for i in range(len(PUBLICATIONS)))]:
            ours.rows(text)
            theirs.rows(text)
        differences = [f"{text}\n  {str(actual)[:600]}\n  {str(wanted)[:600]}" for text in STEPS
                       for actual, wanted in zip(outcome(ours, text), outcome(theirs, text), strict=True) if actual != wanted]
        expect(not differences, "\n".join(differences))
        expect_equal(dumped(url), dumped(other.url))


def test_one_node(program):
    with wire.Server(program) as server:
        compare(server, f"postgresql://postgres@127.0.0.1:{server.port}/postgres")


def test_changes_have_positions_of_their_own(program):
    """Two transactions commit within microseconds, which have fewer positions than they have changes."""
    rows = 100000
    with wire.Server(program, "--synchronous-commit=off") as server, wire.Client(server) as one, wire.Client(server) as two:
        one.rows("CREATE TABLE t (k int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
        one.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        one.rows(f"BEGIN; INSERT INTO t SELECT generate_series(1, {rows})")
        two.send(wire.query("DO 'BEGIN FOR k IN 1..5000 LOOP INSERT INTO t VALUES (-k); COMMIT; END LOOP; END'"))
        wire.wait_for(lambda: one.value("SELECT count(*) FROM t WHERE k = -1") == "1", "the first commit")
        one.rows("COMMIT")
        two.until_ready()
        expect_equal(one.rows("SELECT count(*), count(DISTINCT lsn) FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, "
                              "'proto_version', '1', 'publication_names', 'p') WHERE get_byte(data, 0) IN (ascii('I'), ascii('C'))"),
                     [[str(rows + 1 + 2 * 5000)] * 2])


def test_many_small_transactions_are_read_in_parts(program):
    """Their messages fill several steps of the reader and many batches, and a limit ends within a step."""
    count = 9000
    with wire.Server(program, "--synchronous-commit=off") as server, wire.Client(server) as client:
        client.rows("CREATE TABLE t (k int PRIMARY KEY, v text); CREATE PUBLICATION p FOR TABLE t")
        client.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        client.rows(f"DO 'BEGIN FOR k IN 1..{count} LOOP INSERT INTO t VALUES (k, repeat(''x'', 200)); COMMIT; END LOOP; END'")
        read = """SELECT count(*), string_agg(DISTINCT kinds, ' ') FROM (
            SELECT xid::text, string_agg(chr(get_byte(data, 0)), '' ORDER BY n) FILTER (WHERE get_byte(data, 0) <> ascii('R')) AS kinds
            FROM pg_logical_slot_get_binary_changes('s', NULL, {}, 'proto_version', '1', 'publication_names', 'p')
                 WITH ORDINALITY AS m (lsn, xid, data, n) GROUP BY 1) s"""
        expect_equal(client.rows(read.format(3 * 5000)), [["5000", "BIC"]])
        expect_equal(client.rows(read.format("NULL")), [[str(count - 5000), "BIC"]])
        expect_equal(client.rows(read.format("NULL")), [["0", None]])


def test_changes_in_sets_have_positions_of_their_own(program):
    """Large transactions commit on the leader and on a follower, beside small ones in all sets."""
    rows, rounds = 40000, 6
    with ShardedCluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        (follower.disk / "eager-leases").touch()
        leader.rows("CREATE TABLE t (k int PRIMARY KEY) WITH (shards = 3); CREATE TABLE large (k int) WITH (shards = 1);"
                    "CREATE PUBLICATION p FOR TABLE t, large")
        cluster.await_shards()
        leader.rows("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        keys, stop = itertools.count(), threading.Event()

        def insert(node):
            with node.connect() as client:
                while not stop.is_set():
                    client.rows(f"INSERT INTO t SELECT {next(keys)} * 1000 + g FROM generate_series(1, {next(keys) % 3 * 10 + 1}) g")
        workers = [BACKGROUND.submit(insert, node) for node in cluster.nodes * 2]
        try:
            for node in (leader, follower) * (rounds // 2):
                node.rows(f"INSERT INTO large SELECT generate_series(1, {rows})")
        finally:
            stop.set()
        for worker in workers:
            worker.result()
        changes_count = leader.rows("SELECT count(*) FROM t")[0][0]
        expect_equal(leader.rows("""SELECT count(*) FILTER (WHERE kind = 'I'), count(*) FILTER (WHERE lsn <= previous)
            FROM (SELECT chr(get_byte(data, 0)) AS kind, lsn, lag(lsn) OVER (ORDER BY n) AS previous
                  FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')
                       WITH ORDINALITY AS m (lsn, xid, data, n)
                  WHERE get_byte(data, 0) IN (ascii('I'), ascii('C'))) s"""), [[str(int(changes_count) + rows * rounds), "0"]])


def test_sharded(program):
    with ShardedServer(program) as server:
        compare(server.cluster.roles()[1], server.url)


if __name__ == "__main__":
    wire.main()
