#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The same statements must give the same JSON as PostgreSQL's wal2json.

    tests/stream/wal2json_test.py PROGRAM [TEST...]"""

import itertools
import json
import subprocess

from streams import ShardedServer, expect, expect_equal, expect_error, lone_node, peer, postgres, wire

CREATE = "SELECT pg_create_logical_replication_slot('{}', 'wal2json')".format
OPTIONS = [{"format-version": version, **options} for version in "12" for options in (
    {}, {"include-pk": "1", "include-not-null": "on", "filter-tables": "*.kinds, s.bare"},
    {"include-type-oids": "1", "include-typmod": "0", "add-tables": r"public.t,s.a\.b"},
    {"include-types": "0", "include-schemas": "false", "actions": "insert, delete"},
    {"write-in-chunks": "1", "include-transaction": "0", "add-tables": "s.*"})]
SETUP = """CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM ('ok'); CREATE DOMAIN small AS int;
    CREATE TABLE t (k int PRIMARY KEY, v varchar(9), n numeric(9,2)); CREATE TABLE s.bare (a int NOT NULL, b text);
    CREATE TABLE s."a.b" (k int PRIMARY KEY) PARTITION BY LIST (k); CREATE TABLE s.leaf PARTITION OF s."a.b" DEFAULT;
    CREATE TABLE s.kinds (k bigint PRIMARY KEY, a timestamp(3), b bytea, c jsonb, d int[], e float8, g bool, h char(3), m s.mood, o small)"""
STEPS = r"""INSERT INTO t VALUES (1, E'é"\\\n', 1.5)
BEGIN; INSERT INTO t VALUES (2, NULL, 'NaN'); UPDATE t SET v = '' WHERE k = 1; UPDATE t SET k = 3 WHERE k = 2; COMMIT
BEGIN; DELETE FROM t; ROLLBACK
DELETE FROM t WHERE k = 3
INSERT INTO s.bare VALUES (1, NULL)
UPDATE s.bare SET a = 2
ALTER TABLE s.bare REPLICA IDENTITY FULL; UPDATE s.bare SET b = 'c'; DELETE FROM s.bare
INSERT INTO s.kinds VALUES (1, '2020-01-01', '\x00ff', '{"a":1}', '{1,NULL}', '-Infinity', false, 'a', 'ok', 7)
INSERT INTO s."a.b" VALUES (1)
ALTER TABLE t ADD z int DEFAULT 3; UPDATE t SET n = 0
TRUNCATE t, s.bare
CREATE TABLE later AS SELECT 1 AS a
CREATE UNLOGGED TABLE loose AS SELECT 1 AS a""".splitlines()


def read(client, options, verb="peek", limit="NULL"):
    pairs = "".join(f", '{name}', '{value}'" for name, value in options.items())
    return [text for text, in client.rows(f"SELECT data FROM pg_logical_slot_{verb}_changes('s', NULL, {limit}{pairs})")]


def changes(client, options):
    """Without the bounds of transactions, since PostgreSQL has empty ones for DDL."""
    texts = read(client, options)
    if options["format-version"] == "2":
        return [change for change in map(json.loads, texts) if change["action"] not in "BC"]
    return [one["change"] for one in json.loads("[" + "".join(texts).replace("]}{", "]},{") + "]") if one["change"]]


def compare(server):
    with peer("-c output_plugin_libraries=wal2json") as other, wire.Client(server) as ours, wire.Client(other) as theirs:
        for client in (ours, theirs):
            client.rows(SETUP)
            client.rows(CREATE("s"))
            for text in STEPS:
                client.rows(text)
        differences = [f"{options}\n{actual}\n{wanted}" for options in OPTIONS
                       for actual, wanted in itertools.zip_longest(changes(ours, options), changes(theirs, options)) if actual != wanted]
        expect(not differences, "\n".join(differences))
        for text in ("SELECT plugin FROM pg_replication_slots", "TABLE pg_publication", "TABLE pg_publication_tables"):
            expect_equal(ours.rows(text), theirs.rows(text))


def test_one_node(program):
    with wire.Server(program) as server:
        compare(server)


def test_sharded(program):
    with ShardedServer(program) as server:
        compare(server.cluster.roles()[1])


def test_a_slot_misses_nothing_and_lasts(program):
    with lone_node(program) as node:
        with node.connect() as writer, node.connect() as client:
            client.rows("CREATE TABLE t (k int PRIMARY KEY); CREATE ROLE feed LOGIN REPLICATION; CREATE ROLE guest")
            expect_error(client, f"SET ROLE guest; {CREATE('s')}", "42501")
            expect_error(client, f"INSERT INTO t VALUES (0); {CREATE('s')}", "25001")
            writer.rows("BEGIN; INSERT INTO t VALUES (1)")
            expect_error(client, f"SET LOCAL statement_timeout = 200; {CREATE('s')}", "57014")  # it waits for the writer
            writer.rows("COMMIT")
            client.rows(f"SET ROLE feed; {CREATE('s')}")
            for key in (2, 3, 4):
                writer.rows(f"INSERT INTO t VALUES ({key})")
            first, = map(json.loads, read(client, {"include-xids": "1", "include-lsn": "1", "include-timestamp": "1"}, "get", 1))
            expect_equal([sorted(first), first["change"][0]["columnvalues"]], [["change", "nextlsn", "timestamp", "xid"], [2]])
            expect_equal(first["nextlsn"], client.value("SELECT confirmed_flush_lsn FROM pg_replication_slots"))
            expect_equal(len(read(client, {"format-version": "2", "include-transaction": "0"}, limit=1)), 1)
            for name, value, code in (("other", "1", "22023"), ("add-tables", "t", "22023"), ("include-default", "1", "0A000")):
                expect_error(client, f"SELECT pg_logical_slot_peek_changes('s', NULL, NULL, '{name}', '{value}')", code)
            end = client.value("SELECT pg_current_wal_lsn()")
        node.stop()
        node.launch().ready()
        lines = subprocess.check_output([f"{postgres.BIN}/pg_recvlogical", "-d", node.url, "--slot=s", "--start", "--file=-", "--no-loop",
                                         "-o", "format-version=2", "-o", "include-xids", f"--endpos={end}"], text=True, timeout=60)
        expect_equal("".join(json.loads(line)["action"] for line in lines.splitlines()), "BICBIC")


def test_policies_stop_only_the_tables_that_are_read(program):
    with wire.Server(program) as server, wire.Client(server) as client:
        client.rows("CREATE TABLE t (a int); CREATE TABLE secret (a int); ALTER TABLE secret ENABLE ROW LEVEL SECURITY;"
                    "CREATE ROLE feed REPLICATION")
        client.rows(CREATE("s"))
        client.rows("INSERT INTO secret VALUES (1); INSERT INTO t VALUES (2); SET ROLE feed")
        expect_error(client, "SELECT pg_logical_slot_peek_changes('s', NULL, NULL)", "42501")
        expect_equal([one["table"] for one in changes(client, {"format-version": "2", "filter-tables": "*.secret"})], ["t"])


def test_the_publication_lasts_as_long_as_the_slots(program):
    exists = "SELECT 1 FROM pg_logical_slot_peek_binary_changes('p', NULL, NULL, 'proto_version', '1', 'publication_names', 'dbaspot_wal2json')"
    with wire.Server(program) as server, wire.Client(server) as client:
        client.rows(f"SELECT pg_create_logical_replication_slot('p', 'pgoutput'); {CREATE('s')}; {CREATE('other')}")
        client.rows("SELECT pg_drop_replication_slot('other'), pg_sleep(0.7)")
        expect(wire.error_of(client.run(exists)) is None, "it has gone too early")
        client.rows("DROP PUBLICATION dbaspot_wal2json")
        client.rows(CREATE("other"))
        expect_error(client, "SELECT pg_logical_slot_peek_changes('s', NULL, NULL)", "55000")
        client.rows("SELECT pg_drop_replication_slot('other')")
        wire.wait_for(lambda: wire.error_of(client.run(exists)) == "42704", "the end of the publication")


if __name__ == "__main__":
    wire.main()
