#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Limits and cursors read only the start of sharded tables, and give the rows of unsharded ones.

    tests/shard/early_test.py PROGRAM [TEST...]"""

import functools
import pathlib

from sharded import MeteredServer, exchanges, expect, expect_equal, expect_error, wait_for, wire

ROWS = 200_000
TABLES = f"""
    CREATE TABLE log (k int PRIMARY KEY, at int, kind int, parts int[]) {{0}};
    INSERT INTO log SELECT g, nullif(g::bigint * 7919 % {ROWS} / 3, 5), g * 31 % 997, ARRAY[g::bigint * 7919 % 80000]
        FROM generate_series(1, {ROWS}) g;
    CREATE INDEX ON log (at);
    CREATE TABLE part (k int PRIMARY KEY, kind int) PARTITION BY RANGE (k) {{0}};
""" + "".join(f"CREATE TABLE part{i} PARTITION OF part FOR VALUES FROM ({10000 * i}) TO ({10000 * i + 10000});" for i in range(8)) + """
    INSERT INTO part SELECT g, g % 101 FROM generate_series(0, 79999) g;
    GRANT SELECT ON log TO reader; ALTER TABLE log ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON log USING (k % 3 > 0)"""
RARE = "SELECT k FROM log WHERE kind = 5 ORDER BY k LIMIT 10"
LIMITED = (
    RARE,
    "SELECT k FROM log WHERE kind = 5 ORDER BY k DESC LIMIT 4 OFFSET 9",
    "SELECT k FROM log WHERE kind = 5000 ORDER BY k LIMIT 3",
    "SELECT k FROM log WHERE kind = 5 ORDER BY k LIMIT 0",
    "SELECT k FROM log WHERE k > 1000 AND kind = (SELECT max(kind) FROM part) ORDER BY k LIMIT 8",
    "SELECT at, k FROM log WHERE kind < 400 ORDER BY at, k DESC LIMIT 20",
    "SELECT at FROM log WHERE kind < 700 ORDER BY at DESC FETCH FIRST 7 ROWS WITH TIES",
    "SELECT at, count(*), sum(k) FROM log WHERE kind < 500 GROUP BY at ORDER BY at LIMIT 9",
    "SELECT k, lead(k, 2) OVER (ORDER BY k) FROM log WHERE kind = 5 ORDER BY k LIMIT 5",
    "SELECT min(k), max(k) FROM log WHERE kind = 5",
    "SELECT g, (SELECT sum(k) FROM (SELECT k FROM log WHERE kind = 5 ORDER BY k LIMIT 6) s WHERE k > g) FROM generate_series(0, 4000, 500) g",
    "SELECT g, (SELECT k FROM log WHERE kind = g ORDER BY k LIMIT 1) FROM generate_series(1, 5) g",
    "SELECT k FROM part WHERE kind = 5 ORDER BY k DESC LIMIT 12",
    "SELECT l.k, p.kind FROM log l LEFT JOIN part p USING (k) WHERE l.kind = 5 ORDER BY l.k LIMIT 12",
)


@functools.cache
def load(server):
    with wire.Client(server) as client:
        client.rows("CREATE ROLE reader; CREATE SCHEMA whole; GRANT USAGE ON SCHEMA whole TO reader; SET search_path = whole;"
                    + TABLES.format(""))
        client.rows("SET search_path = public;" + TABLES.format("WITH (shards = 3, replicas = 1)"))
        client.rows("ANALYZE")
    server.cluster.await_shards("count(DISTINCT leader) = 3")


def connect(server, schema="public", node=None):
    load(server)
    return wire.Client(node or server, options=f"-c search_path={schema}")


def fragment_threads(server):
    def name(path):
        try:
            return path.read_text()
        except OSError:
            return ""
    return sum("fragment" in name(path) for node in server.cluster.nodes
               for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"))


def test_each_shard_filters_and_stops_at_the_limit(server):
    with connect(server) as client:
        before = server.cluster.row_calls()
        found = exchanges(client, RARE)
        expect_equal((len(found), found[0]["Actual Rows"], server.cluster.row_calls() - before), (1, 30, 0))
        scan = found[0]["Plans"][0]["Plans"][0]
        read = sum(count for name, count in scan.items() if name.startswith("Rows from"))
        expect(0 < read < ROWS / 4, scan)


def test_limits_give_the_rows_of_unsharded_tables(server):
    with connect(server, "whole") as whole, connect(server) as client:
        for change in ("", "UPDATE log SET kind = 5, at = 0 WHERE k % 1000 = 1 AND k < 9000; DELETE FROM log WHERE k = 965",
                       "SET LOCAL ROLE reader"):
            for one in (whole, client):
                one.rows(f"BEGIN; {change}")
            for text in LIMITED:
                if "ROLE" in change and "part" in text:
                    continue
                wanted = whole.rows(text)
                for rows in (500, 0):
                    expect_equal((text, client.rows(f"SET dbaspot.fragment_rows = {rows}; {text}")), (text, wanted))
            for one in (whole, client):
                one.rows("ROLLBACK")


def test_a_page_looks_up_partitions_in_batches(server):
    page = "SELECT log.k, part.kind FROM log, unnest(parts) p JOIN part ON part.k = p {} LIMIT 50"
    previous = "SELECT sum((SELECT k FROM part WHERE k < g * 260 ORDER BY k DESC LIMIT 1)) FROM generate_series(1, 300) g"
    with connect(server, "whole") as whole, connect(server) as client:
        expect_equal(exchanges(client, page.format("")), [])
        for text in page.format("ORDER BY log.k"), previous:
            wanted, before = whole.rows(text), server.cluster.row_calls()
            expect_equal(client.rows(text), wanted)
            calls = server.cluster.row_calls() - before
            expect(calls <= 30, f"{text}: {calls} calls")


WIDE = "SELECT k, repeat('x', 200 + k % 2) FROM log"  # more than the queues of the fragments hold
FAILS_LAST = f"SELECT k FROM log WHERE 1 / ({ROWS} - k) >= 0"


def test_a_cursor_reads_only_what_is_fetched(server):
    """Otherwise it would meet the row that fails."""
    load(server)
    for node in server.cluster.roles()[:2]:
        with connect(server, node=node) as client:
            for order in ("", "ORDER BY k"):
                expect_equal(len(client.rows(f"BEGIN; DECLARE c CURSOR FOR {FAILS_LAST} {order}; FETCH 100 c")), 100)
                expect_error(client, "MOVE ALL c", "22012")
                client.rows("ROLLBACK")
    with connect(server) as client:
        client.rows("BEGIN")
        client.send(wire.parse(FAILS_LAST), wire.bind(portal="p"), wire.execute("p", 10), wire.SYNC)
        expect_equal("".join(message.kind for message in client.until_ready()), "12" + "D" * 10 + "sZ")


def test_a_paused_cursor_keeps_its_snapshot(server):
    with connect(server) as client, connect(server) as other:
        client.rows("CREATE TABLE changed WITH (shards = 3, replicas = 1) AS SELECT k, kind FROM log WHERE k <= 20000")
        client.rows("ALTER TABLE changed ADD PRIMARY KEY (k); ANALYZE changed")
        for order, step in (("", "UPDATE changed SET kind = -2"), ("ORDER BY k", "DELETE FROM changed WHERE k % 2 = 0"),
                            ("", "CREATE TABLE unrelated ()")):
            client.rows("BEGIN; UPDATE changed SET kind = -1 WHERE k = 7")
            wanted = client.rows("SELECT * FROM changed ORDER BY k")
            rows = client.rows(f"DECLARE c CURSOR FOR TABLE changed {order}; DECLARE unread CURSOR FOR TABLE changed; FETCH 5 c")
            other.rows("UPDATE changed SET kind = kind + 1 WHERE k > 10")
            other.rows("VACUUM changed")
            client.rows(f"SAVEPOINT s; {step}")
            rows += client.rows("FETCH 3000 c")
            rows += client.rows("ROLLBACK TO s; FETCH ALL c")
            for got in rows, client.rows("FETCH ALL unread"):
                expect(sorted(got, key=lambda row: int(row[0])) == wanted, f"other rows after {step}")
            client.rows("ROLLBACK")
        client.rows("BEGIN; DECLARE held CURSOR WITH HOLD FOR TABLE changed; FETCH held; COMMIT")
        expect_equal(len(client.rows("DROP TABLE changed; FETCH ALL held")), 19999)


def test_paused_fragments_are_few_and_end_with_their_cursor(server):
    with connect(server) as client:
        for end in ("CLOSE ALL; COMMIT", "COMMIT", "ROLLBACK", None):
            client.rows("BEGIN")
            for i in range(5 if end == "COMMIT" else 1):
                client.rows(f"DECLARE c{i} CURSOR FOR {WIDE}; FETCH c{i}")
            expect_equal(fragment_threads(server), 12 if end == "COMMIT" else 3)
            if end:
                client.rows(end)
            else:
                client.close()
            wait_for(lambda: fragment_threads(server) == 0, "the end of the fragments")


def test_a_lost_node_fails_the_next_fetch(server):
    with connect(server) as client:
        client.rows(f"BEGIN; DECLARE c CURSOR FOR {WIDE}; FETCH c")
        server.cluster.restart(server.cluster.roles()[1])
        expect_error(client, "MOVE ALL c", "40001")
        client.rows("ROLLBACK")
    expect_equal(server.cluster.value("SELECT count(*) FROM log"), str(ROWS))


if __name__ == "__main__":
    wire.main(MeteredServer)
