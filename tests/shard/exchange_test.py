#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rows go from data node to data node, and queries give the answers of unsharded tables.

    tests/shard/exchange_test.py PROGRAM [TEST...]"""

import contextlib
import functools
import itertools
import os
import pathlib

from sharded import ShardedServer, exchanges, expect, expect_equal, expect_error, wait_for, wire

# Equal values are spelled differently in `n` and `f`, and every column but the key has NULLs.
TABLES = """
    CREATE TABLE a (k int PRIMARY KEY, x int, n numeric, f float8, s text, i interval) {};
    CREATE TABLE b (k int PRIMARY KEY, x bigint, n numeric, f float8, s varchar(60), i interval) {};
    INSERT INTO a SELECT g, nullif(g * 7 % 3001, 5), round(nullif(g % 2000, 6), g % 3), nullif(g % 1500, 7) * sign(g % 7 - 2.5)::float8,
        nullif(md5((g % 2500)::text), md5('8')), nullif(g % 1800, 9) * interval '1 day' FROM generate_series(1, 6000) g;
    INSERT INTO b SELECT k, x + 100, round(n, 4), -f, s, extract(day FROM i) * interval '24 hours' FROM a WHERE k > 1000;
    ANALYZE a, b"""
JOIN = "SELECT count(*), sum(a.k), max(a.s || b.s) FROM a JOIN b USING (x)"
QUERIES = {  # with the number of direct exchanges
    JOIN: 2,
    **{f"SELECT count(*), sum(a.k), sum(b.k) FROM a {kind} JOIN b USING ({key})": 2
       for kind, key in (("FULL", "n"), ("LEFT", "f"), ("RIGHT", "s"), ("INNER", "i"), ("INNER", "s, n"))},
    "SELECT count(*) FROM a JOIN b ON a.x IS NOT DISTINCT FROM b.x": 2,
    "SELECT count(*) FROM a JOIN b ON a.x + 1 = b.k": 1,
    "SELECT sum(k) FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.s = a.s AND b.k > 4000)": 1,
    "SELECT count(*) FROM a WHERE x NOT IN (SELECT x FROM b WHERE k % 3 = 2)": 1,
    "SELECT count(*), sum(c.k) FROM a JOIN b USING (x) JOIN a c ON c.s = b.s": 4,
    "SELECT s, count(*), avg(x) FROM a GROUP BY s ORDER BY 3, 1 LIMIT 9": 1,
    "SELECT x % 500, sum(k) FROM a GROUP BY 1 HAVING min(k) < 20 ORDER BY 1": 1,
    "SELECT count(*), sum(c) FROM (SELECT count(*) c FROM a GROUP BY n) groups": 1,
    "SELECT k % 2, count(DISTINCT f), sum(x) FROM a GROUP BY 1 ORDER BY 1": 1,
    "SELECT count(DISTINCT n), count(*) FROM a": 1,
    "SELECT count(*) FROM (SELECT DISTINCT f, i FROM a) rows": 1,
    "SELECT sum(r * k), sum(t) FROM (SELECT k, rank() OVER w r, sum(x) OVER (w ROWS 1 PRECEDING) t FROM a "
    "WINDOW w AS (PARTITION BY n ORDER BY k DESC)) ranked": 1,
    "SELECT count(*) FROM (SELECT row_number() OVER (PARTITION BY k ORDER BY x) r FROM a) ranked WHERE r = 1": 0,
}


@functools.cache
def load(server):
    with wire.Client(server) as client:
        client.rows("SET dbaspot.shard_new_tables = off; CREATE SCHEMA whole; SET search_path = whole;" + TABLES.format("", ""))
        client.rows("SET search_path = public;" + TABLES.format("WITH (shards = 6)", "WITH (shards = 4)"))
    server.cluster.await_shards()


def connect(server, settings=""):
    load(server)
    return wire.Client(server, options=f"-c dbaspot.fragment_rows=10 {settings}")


def temporary_files(server):
    def target(link):
        with contextlib.suppress(FileNotFoundError):
            return os.readlink(link)
        return ""
    return [link for node in server.cluster.nodes for link in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir()
            if "/spill-" in target(link)]


def test_answers_are_those_of_unsharded_tables(server):
    with connect(server, "-c search_path=whole") as whole, connect(server) as client, connect(server, "-c work_mem=64kB") as small:
        found = {}
        for text in QUERIES:
            wanted = whole.rows(text)
            expect_equal((text, client.rows(text), small.rows(text)), (text, wanted, wanted))
            found[text] = sum(bool(node.get("Bytes Exchanged")) for node in exchanges(client, text))
        expect_equal(found.items() - QUERIES.items(), set())


WRITES = """
    UPDATE b SET x = x - 1 WHERE k < 1500; DELETE FROM a WHERE k % 9 = 0;
    INSERT INTO a (k, x, s) SELECT g, g % 70, 'new' FROM generate_series(7000, 7400) g;
    UPDATE a SET s = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 3000) g) WHERE k IN (1, 2);
    SAVEPOINT s; DELETE FROM b WHERE k > 2000; ROLLBACK TO s;
    UPDATE a SET x = (SELECT count(*) FROM b WHERE x % 2 = 0) WHERE f > 1400"""


def test_fragments_see_the_writes_of_their_transaction(server):
    """On every node, so that the leader and the followers coordinate."""
    load(server)
    for node, level in zip(server.cluster.nodes, itertools.cycle(("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"))):
        with connect(server, "-c search_path=whole") as whole, connect(server) as other, \
                wire.Client(node, options="-c dbaspot.fragment_rows=10") as client:
            before = other.rows(JOIN)
            for one in (whole, client):
                one.rows(f"BEGIN ISOLATION LEVEL {level}")
                for statement in WRITES.split(";"):
                    one.rows(statement)
            for text in (*QUERIES, "SELECT max(length(s)), max(md5(s)) FROM a WHERE k % 7 < 3"):
                expect_equal((text, client.rows(text)), (text, whole.rows(text)))
            found = exchanges(client, "SELECT count(*), sum(x) FROM a")
            expect(found[0]["Nodes"] and found[0]["Bytes Received"] < 2000, found)
            expect_equal(other.rows(JOIN), before)
            for one in (whole, client):
                one.rows("ROLLBACK")


MANY_WRITES = """
    INSERT INTO written SELECT g, g % 100, 'new' FROM generate_series(2001, 40000) g;
    UPDATE written SET x = -x, s = repeat(md5(k::text), 2000) WHERE k IN (5, 6); DELETE FROM written WHERE k % 9 = 0 AND k < 3000;
    SAVEPOINT s; DELETE FROM written WHERE k < 500; ROLLBACK TO s"""
FEW_READS = (
    "SELECT count(*), sum(x), max(md5(s)) FROM written WHERE k < 1500",
    "SELECT k FROM written WHERE k BETWEEN 1000 AND 2500 AND x = 7 ORDER BY s, k",
    "SELECT count(*), sum(x) FROM written JOIN generate_series(1, 9) g ON g = x WHERE k < 1500",
    "SELECT k FROM written WHERE k < 1500 ORDER BY x DESC, k LIMIT 5",
    "SELECT max(md5(repeat(k::text, 20000))) FROM written WHERE k < 1500",  # outlasts several calls
)
ENDLESS = "SELECT count(*) FROM written a JOIN written b ON md5(repeat(a.k::text, 2000 + b.k)) = '' WHERE a.k < 900 AND b.k < 900"


def test_a_query_that_reads_less_than_was_written_runs_at_the_shards(server):
    table = "CREATE TABLE written (k int PRIMARY KEY, x int, s text) {}; INSERT INTO written SELECT g, g % 100 FROM generate_series(1, 2000) g"
    with connect(server, "-c search_path=whole") as whole, connect(server) as other:
        whole.rows(table.format(""))
        other.rows(table.format("WITH (shards = 3, replicas = 1)"))
        other.rows("ANALYZE written")
        leader, follower = server.cluster.roles()[:2]
        for node, level in ((leader, "REPEATABLE READ"), (follower, "READ COMMITTED"), (leader, "SERIALIZABLE")):
            with wire.Client(node, options="-c dbaspot.fragment_rows=10") as client:
                for one in (whole, client):
                    one.rows(f"BEGIN ISOLATION LEVEL {level}")
                    for statement in MANY_WRITES.split(";"):
                        one.rows(statement)
                for text in FEW_READS:
                    expect(exchanges(client, text)[0]["Nodes"], text)
                    expect_equal((text, client.rows(text)), (text, whole.rows(text)))
                # Too much output for a try, and writes beside the reads.
                for text in ("SELECT length(v) FROM (SELECT repeat('x', 20000 + x) v FROM written WHERE k < 1500 OFFSET 0) w ORDER BY v",
                             "DECLARE c CURSOR FOR SELECT k FROM written WHERE k < 1500 AND x < 50; DELETE FROM written WHERE k = 2; MOVE ALL c",
                             "UPDATE written SET x = (SELECT sum(x) FROM written WHERE k < 1500) WHERE k < 40; " + FEW_READS[0]):
                    expect_equal(*([message.body for message in one.run(text) if message.kind in "DCE"] for one in (client, whole)))
                client.rows("SAVEPOINT s; SET LOCAL statement_timeout = 200")
                expect_error(client, ENDLESS, "57014")
                expect_equal(client.rows(f"ROLLBACK TO s; {FEW_READS[0]}"), whole.rows(FEW_READS[0]))
                expect_error(client, "SELECT sum(1 / (k - 1400)) FROM written WHERE k < 1500", "22012")
                for one in (whole, client):
                    one.rows("ROLLBACK")
        for one in (whole, other):
            one.rows("DROP TABLE written")


def test_a_serializable_fragment_reads_only_its_range(server):
    with connect(server) as client, connect(server) as other:
        other.rows("CREATE TABLE skewed (k int PRIMARY KEY, x int) WITH (shards = 3); INSERT INTO skewed SELECT generate_series(1, 3000), 0")
        other.rows("ANALYZE skewed")
        for writes in (1, 20000):
            for key, outcome in ((1000, None), (999, "40001")):
                client.rows(f"BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO skewed SELECT generate_series(10001, 10000 + {writes})")
                expect(exchanges(client, "SELECT sum(x) FROM skewed WHERE k < 1000")[0]["Nodes"], "it ran on the coordinator")
                other.rows(f"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM skewed WHERE k = 10001; UPDATE skewed SET x = 1 WHERE k = {key}; COMMIT")
                expect_equal(wire.error_of(client.run("COMMIT")) or None, outcome)
                other.rows("DELETE FROM skewed WHERE k > 10000")
        other.rows("DROP TABLE skewed")


def test_rows_bypass_the_coordinator(server):
    with connect(server) as client:
        found = exchanges(client, JOIN)
        through = sum(node["Bytes Sent"] + node["Bytes Received"] for node in found)
        direct = sum(node.get("Bytes Exchanged", 0) for node in found)
        expect(through < 0.05 * direct, f"{through} bytes passed through the coordinator, and {direct} did not")


def test_lengths_and_slices_of_large_values_are_computed_at_the_shards(server):
    with wire.Client(server) as client:
        client.rows("""CREATE TABLE document (k int PRIMARY KEY, body text) WITH (shards = 3);
                       INSERT INTO document SELECT g, g || repeat('abcde', 40000) FROM generate_series(1, 9) g""")
        client.rows("ANALYZE document")
        for text, wanted in {
            "SELECT octet_length(body) FROM document WHERE k = 4": [["200001"]],
            "SELECT k, substr(body, 1, 3) FROM document WHERE k IN (2, 7) ORDER BY k": [["2", "2ab"], ["7", "7ab"]],
            "SELECT sum(octet_length(body)) FROM document": [["1800009"]],
            "SELECT k FROM document WHERE substr(body, 1, 2) = '5a'": [["5"]],
        }.items():
            expect_equal(client.rows(text), wanted)
            received = [node["Bytes Received"] for node in exchanges(client, text)]
            expect(received and sum(received) < 2000, f"{text}: {received} bytes")
        expect(not exchanges(client, "SELECT body FROM document WHERE k = 4"), "a plain look-up needs no fragment")
        client.rows("DROP TABLE document")


def test_a_cancel_frees_the_outboxes(server):
    side = "(SELECT x, min(repeat(s, 40)) pad FROM {} GROUP BY k)"
    text = f"SELECT max(l.pad || r.pad) FROM {side.format('a')} l JOIN {side.format('b')} r USING (x)"
    cluster = server.cluster
    with connect(server, "-c work_mem=64kB") as client, connect(server) as other:
        with cluster.stopped_at(cluster.nodes, "chunk-wanted", lambda: client.run(text)) as outcome:
            expect(temporary_files(server), "no outbox has spilled")
            other.rows(f"SELECT pg_cancel_backend({client.pid})")
            expect_equal(wire.error_of(outcome.result()), "57014")
        wait_for(lambda: not temporary_files(server), "the end of the outboxes")


def test_a_planned_transfer_waits_for_a_query(server):
    cluster = server.cluster
    with connect(server) as client, connect(server) as other:
        wanted = client.rows(JOIN)
        home = cluster.leader()
        node = next(node for node in cluster.nodes if node is not home and node.address != server.address)
        led = f"SELECT count(*) FROM dbaspot.shards WHERE leader = {node.id()}"

        def outlives_the_request():  # unless the query takes longer than a transfer waits, or runs elsewhere
            cluster.await_shards("count(DISTINCT leader) = 3")
            seen = node.text().count("handing leadership over")
            client.rows("ROLLBACK; BEGIN; SELECT FROM whole.a LIMIT 1")
            with cluster.stopped_at(cluster.nodes, "chunk-wanted", lambda: client.run(JOIN)) as outcome:
                home.admin("drain", node.id())
                wait_for(lambda: node.text().count("handing leadership over") > seen, "the request")
                begun = len(node.text())
                other.rows("SELECT pg_sleep(0.5)")
                has_waited = "is the leader" not in node.text()[begun:] and other.value(led) != "0"
            rows = [[value.decode() for value in m.columns()] for m in outcome.result() if m.kind == "D"]
            wait_for(lambda: other.value(led) == "0", "the transfer")
            home.admin("resume", node.id())
            return has_waited and rows == wanted
        wait_for(outlives_the_request, "a query that outlives the request")
    cluster.await_shards("count(DISTINCT leader) = 3")


def test_a_constant_that_is_never_needed_does_not_fail(server):
    with connect(server) as client:
        client.rows("CREATE FUNCTION refused(code text) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RAISE USING errcode = code; END'")
        for call, code in [("current_setting('app.unset')::int", "42704"), *((f"refused('{c}')", c) for c in ("P0001", "42501", "ZZ001"))]:
            expect_equal(client.value(f"SELECT max(coalesce(k, {call})) FROM a"), "6000")
            expect_equal(client.value(f"SELECT count(*) FROM a JOIN b USING (x) WHERE CASE WHEN a.k > 0 THEN 1 ELSE {call} END = 1"),
                         client.value("SELECT count(*) FROM whole.a JOIN whole.b USING (x)"))
            expect_equal(wire.error_of(client.run(f"SELECT max(coalesce(x, {call})) FROM a")), code)


def test_a_small_page_does_not_read_all_shards(server):
    groups = "SELECT g, sum(k) FROM page GROUP BY g HAVING sum(k) % {} = 0 ORDER BY g LIMIT 3"
    with connect(server) as client:
        client.rows("""CREATE TABLE page (k int PRIMARY KEY, g int, parts int[]);
            INSERT INTO page SELECT i, i / 2, ARRAY[i % 8000] FROM generate_series(2, 100001) i;
            CREATE TABLE part (k int PRIMARY KEY) PARTITION BY RANGE (k)""")
        for low in range(0, 8000, 1000):
            client.rows(f"CREATE TABLE part{low} PARTITION OF part FOR VALUES FROM ({low}) TO ({low + 1000})")
        client.rows("INSERT INTO part SELECT generate_series(0, 7999); CREATE INDEX ON page (g); ANALYZE page, part")
        # Group g has the sum 4g + 1. Few are multiples of 1001, so that all groups must be computed.
        expect_equal(client.rows(groups.format(3)), [["2", "9"], ["5", "21"], ["8", "33"]])
        expect_equal(client.rows(groups.format(1001)), [["250", "1001"], ["1251", "5005"], ["2252", "9009"]])
        for text in groups.format(3), "SELECT FROM page, unnest(parts) p JOIN part ON part.k = p LIMIT 1":
            expect_equal(sum(node["Bytes Sent"] for node in exchanges(client, text)), 0)


def test_a_lost_outbox_fails_the_statement(server):
    cluster = server.cluster
    with connect(server) as client:
        wanted = client.rows(JOIN)

        def fails():  # unless the node was too busy to get a fragment
            client.rows("ROLLBACK; BEGIN; SELECT FROM whole.a LIMIT 1")
            with cluster.stopped_at(cluster.nodes, "chunk-wanted", lambda: client.run(JOIN)) as outcome:
                cluster.restart(next(node for node in cluster.nodes if node.address != server.address))
            answer = outcome.result()
            if wire.error_of(answer):
                expect_equal(wire.error_of(answer), "40001")
                return True
            expect_equal([[value.decode() for value in m.columns()] for m in answer if m.kind == "D"], wanted)
            cluster.await_health()
            return False
        wait_for(fails, "a lost outbox")
    expect_equal(cluster.rows(f"SET dbaspot.fragment_rows = 10; {JOIN}"), wanted)


if __name__ == "__main__":
    wire.main(ShardedServer)
