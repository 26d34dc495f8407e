#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Limits and cursors read only the start of sharded tables, and give the rows of unsharded ones.

    tests/shard/early_test.py PROGRAM [TEST...]"""

import functools
import pathlib

from sharded import MeteredServer, exchanges, expect, expect_equal, expect_error, wait_for, wire

ROWS = 200_000
TABLES = f"""
    CREATE TABLE log (k int PRIMARY KEY, at int, kind int, parts int[], code int, note text) {{0}};
    INSERT INTO log SELECT g, nullif(g::bigint * 7919 % {ROWS} / 3, 5), g * 31 % 997, ARRAY[g::bigint * 7919 % 80000],
        g::bigint * 7919 % {ROWS}, CASE WHEN g % 50000 = 965 THEN repeat(md5(g::text), 3000) WHEN g % 7 > 0 THEN 'a note on row ' || g END
        FROM generate_series(1, {ROWS}) g;
    CREATE INDEX ON log (at); CREATE UNIQUE INDEX ON log (code);
    CREATE TABLE part (k int PRIMARY KEY, kind int) PARTITION BY RANGE (k) {{0}};
""" + "".join(f"CREATE TABLE part{i} PARTITION OF part FOR VALUES FROM ({10000 * i}) TO ({10000 * i + 10000});" for i in range(8)) + """
    INSERT INTO part SELECT g, g % 101 FROM generate_series(0, 79999) g;
    CREATE TABLE kinds (kind int PRIMARY KEY, name text) {0}; INSERT INTO kinds SELECT g, 'kind ' || g FROM generate_series(0, 996) g;
    CREATE TABLE members (who name, kind int, PRIMARY KEY (who, kind)) {0}; INSERT INTO members VALUES ('member', 5), ('member', 6);
    GRANT SELECT, UPDATE ON log, kinds, members TO reader, member; ALTER TABLE log ENABLE ROW LEVEL SECURITY;
    CREATE POLICY most ON log TO reader USING (k % 3 > 0);
    CREATE POLICY own ON log TO member USING (kind IN (SELECT kind FROM members WHERE who = current_user))"""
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
    "SELECT k, at, parts, md5(note), k / 7.0, ctid IS NULL FROM log WHERE kind = 5 ORDER BY k LIMIT 150 FOR UPDATE",
    "SELECT at, k, note FROM log WHERE kind < 9 AND note LIKE '%1' ORDER BY at DESC, k DESC LIMIT 70",
    "SELECT at FROM log WHERE at % 1000 = 7 ORDER BY at LIMIT 40",
    "SELECT code FROM log WHERE code % 1000 = 7 ORDER BY code DESC LIMIT 40",
    "SELECT code, k, note FROM log WHERE kind < 100 ORDER BY code DESC LIMIT 90",
    "SELECT k FROM log WHERE (k < 3000 OR k > 190000) AND kind = 5 ORDER BY k DESC LIMIT 12",
    "SELECT k FROM log WHERE kind = 5 AND 1 / (150000 - k) = 0 ORDER BY k LIMIT 9",
    "SELECT k FROM log WHERE kind = 5 AND 1 / (k % 3) = 1 ORDER BY k LIMIT 9",
    "SELECT k FROM log WHERE kind = 5 AND (k > 0 OR at = 1 / (SELECT 0)) ORDER BY k LIMIT 9",
    "SELECT k, name FROM log JOIN kinds USING (kind) WHERE at % 500 = 1 ORDER BY k LIMIT 30",
    "SELECT k FROM log WHERE kind IN (SELECT kind FROM members) AND k % 2 = 0 ORDER BY k LIMIT 30",
    "SELECT sum(k), count(note) FROM log WHERE kind = 5 AND random() >= 0",
    "SELECT g, (SELECT sum(k) FROM log WHERE kind = g AND random() >= 0) FROM generate_series(4, 6) g",
)


@functools.cache
def load(server):
    with wire.Client(server) as client:
        client.rows("CREATE ROLE reader; CREATE ROLE member; CREATE SCHEMA whole; GRANT USAGE ON SCHEMA whole TO reader, member;"
                    "SET search_path = whole;" + TABLES.format(""))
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


def answer(client, text):
    """The rows, or the SQLSTATE."""
    messages = client.run(f"SAVEPOINT answer; {text}")
    client.rows("ROLLBACK TO answer")
    return wire.error_of(messages) or [message.body for message in messages if message.kind == "D"]


def expect_calls(server, cases, setup="", may_scan=False):
    """Each statement gives the unsharded table's rows in at most so many calls, without a full scan of `log`."""
    scans = "SELECT seq_scan FROM pg_stat_xact_user_tables WHERE relid = 'log'::regclass"
    with connect(server, "whole") as whole, connect(server) as client:
        for text, most in cases.items():
            for one in (whole, client):
                one.rows(f"BEGIN; {setup}")
            wanted, scanned, before = whole.rows(text), client.value(scans), server.cluster.row_calls()
            expect(client.rows(text) == wanted, f"{text}: other rows")
            calls = server.cluster.row_calls() - before
            expect(calls <= most, f"{text}: {calls} calls")
            expect(may_scan or client.value(scans) == scanned, f"{text}: a full scan")
            for one in (whole, client):
                one.rows("ROLLBACK")


def test_the_shards_filter_an_ordered_scan(server):
    """Without the filter, the rows would take several times the calls."""
    cases = {
        RARE: 2,
        "SELECT k FROM log WHERE kind = 5 ORDER BY k LIMIT 60": 4,
        "SELECT k FROM log WHERE kind = 5 ORDER BY k DESC LIMIT 1 FOR UPDATE SKIP LOCKED": 3,
        "SELECT k, name FROM log JOIN kinds USING (kind) WHERE parts[1] % 400 = 5 ORDER BY k LIMIT 10": 6,
        "SELECT at, k FROM log WHERE kind < 30 ORDER BY at, k LIMIT 10": 4,
        "SELECT code FROM log WHERE kind < 200 ORDER BY code LIMIT 10": 10,
    }
    expect_calls(server, cases)
    with connect(server) as client:
        read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'log'::regclass"
        before = int(client.value(f"BEGIN; {read}"))
        client.rows(RARE)
        expect(9000 < int(client.value(read)) - before < ROWS / 4, client.value(read))


def test_the_shards_filter_by_a_policy_with_a_subquery(server):
    expect_calls(server, {"SELECT k FROM log ORDER BY k LIMIT 10 FOR UPDATE": 16,
                          "SELECT k FROM log ORDER BY k LIMIT 30": 8,
                          "SELECT k FROM log WHERE at < 20000 ORDER BY k LIMIT 10 FOR UPDATE": 16}, "SET LOCAL ROLE member")


def test_computed_values_pass_a_policy_on_shards(server):
    with connect(server) as client:
        client.rows("CREATE FUNCTION public.echo(int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'")
    key = 965  # its kind is 5
    expect_calls(server, {
        f"SELECT at FROM log WHERE k = public.echo({key})": 8,
        "SELECT at FROM log WHERE k = current_setting('app.key')::int": 8,
        "SELECT count(*) FROM log WHERE at = public.echo(300)": 16,
        f"SELECT (SELECT at FROM log WHERE k = (SELECT max(h) FROM generate_series({key}, 999) h WHERE h <= g))"
        f" FROM generate_series({key}, {key + 1}) g ORDER BY g": 16,
    }, f"SET LOCAL ROLE member; SET LOCAL app.key = {key}")


def test_a_value_that_is_common_among_hidden_rows_is_not_read_in_full(server):
    with connect(server) as client:
        client.rows("""CREATE TABLE ticket (k int PRIMARY KEY, org int, state int, n int) WITH (shards = 3, replicas = 1);
            INSERT INTO ticket SELECT g, (g % 2) * (g % 200), CASE WHEN g % 2 = 0 OR g % 20000 = 7 THEN 1 ELSE 2 + g % 5000 END, -g
            FROM generate_series(1, 40000) g;
            CREATE INDEX ON ticket (org); CREATE INDEX ON ticket (state); GRANT SELECT ON ticket TO reader;
            ALTER TABLE ticket ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON ticket USING (org = current_setting('app.org')::int)""")
        client.rows("ANALYZE ticket")
        read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'ticket'::regclass"
        before = int(client.value(f"BEGIN; SET LOCAL ROLE reader; SET LOCAL app.org = 7; {read}"))
        expect_equal(client.rows("SELECT n FROM ticket WHERE state = 1 ORDER BY n"), [["-20007"], ["-7"]])
        expect(0 < int(client.value(read)) - before < 2000, f"{client.value(read)} rows")
        client.rows("COMMIT; DROP TABLE ticket")


def test_a_filtered_scan_notes_its_serializable_reads(server):
    """The other transaction makes a row match that the shards have dropped."""
    with connect(server) as client, connect(server) as other:
        for order in ("k", "at", "code"):
            first = client.value(f"SELECT k FROM log WHERE kind >= 100 ORDER BY {order} LIMIT 1")
            for one in (client, other):
                one.rows("BEGIN ISOLATION LEVEL SERIALIZABLE")
            client.rows(f"SELECT k FROM log WHERE kind < 100 ORDER BY {order} LIMIT 20; UPDATE kinds SET name = name WHERE kind = 1")
            other.rows(f"SELECT FROM kinds WHERE kind = 1; UPDATE log SET kind = kind - 1000 WHERE k = {first}; COMMIT")
            expect_error(client, "COMMIT", "40001")
            other.rows(f"UPDATE log SET kind = kind + 1000 WHERE k = {first}")


def test_a_costly_filter_can_be_cancelled(server):
    with connect(server) as client:
        client.rows("SET statement_timeout = 100")
        expect_error(client, "SELECT k FROM log WHERE k > 5 AND md5(repeat(note, 50000)) > 'g' ORDER BY k LIMIT 1 FOR UPDATE", "57014")


def test_limits_give_the_rows_of_unsharded_tables(server):
    with connect(server, "whole") as whole, connect(server) as client:
        for change in ("", "UPDATE log SET kind = 5, at = 0 WHERE k % 1000 = 1 AND k < 9000; DELETE FROM log WHERE k = 965",
                       "SET LOCAL ROLE reader", "SET LOCAL ROLE member"):
            for one in (whole, client):
                one.rows(f"BEGIN; {change}")
            for text in LIMITED:
                if "ROLE" in change and " part " in text.replace(")", " "):
                    continue
                wanted = answer(whole, text)
                for rows in (500, 0):
                    expect_equal((text, answer(client, f"SET dbaspot.fragment_rows = {rows}; {text}")), (text, wanted))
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
FAILS_LAST = f"SELECT k FROM log WHERE 1 / ({ROWS} - 9 - k) > -9"


def test_a_cursor_reads_only_what_is_fetched(server):
    """Otherwise it would meet the row that fails."""
    load(server)
    for node in server.cluster.roles()[:2]:
        with connect(server, node=node) as client:
            for order in ("", "ORDER BY k", "ORDER BY at", "ORDER BY code DESC", "ORDER BY k FOR UPDATE", "ORDER BY at FOR SHARE"):
                expect_equal(len(client.rows(f"BEGIN; DECLARE c CURSOR FOR {FAILS_LAST} {order}; FETCH 100 c")), 100)
                if "FOR" not in order:  # each row would take a round trip
                    expect_error(client, "MOVE ALL c", "22012")
                client.rows("ROLLBACK")
    with connect(server) as client:
        client.rows("BEGIN")
        client.send(wire.parse(FAILS_LAST), wire.bind(portal="p"), wire.execute("p", 10), wire.SYNC)
        expect_equal("".join(message.kind for message in client.until_ready()), "12" + "D" * 10 + "sZ")


def test_a_cursor_takes_few_calls_in_any_order(server):
    """Those that look up rows go on with a sort, if they are read far."""
    cursor = "DECLARE c CURSOR FOR SELECT k, at, code {}; {}".format
    joined = ", name FROM log JOIN kinds USING (kind) ORDER BY at, k"
    expect_calls(server, {cursor("FROM log ORDER BY at, k", "FETCH 20 c"): 4,
                          cursor("FROM log ORDER BY code", "FETCH 20 c"): 4,
                          cursor(joined, "FETCH 20 c"): 8,
                          cursor("FROM log ORDER BY at, k FOR UPDATE", "FETCH 5 c"): 10})
    far = "MOVE 9990 c; FETCH 20 c; MOVE 180000 c; FETCH 9 c"
    expect_calls(server, {cursor(query, far): 60 for query in ("FROM log ORDER BY at, k", "FROM log ORDER BY code", joined)}, may_scan=True)


def test_a_locking_cursor_meets_later_changes(server):
    """Its own, and those of others, in rows that it had not read when they were made."""
    steps = ("BEGIN; DECLARE c CURSOR FOR SELECT k, kind FROM log WHERE kind < 300 {} FOR UPDATE; FETCH 3 c",
             "UPDATE log SET kind = kind + 1 WHERE CURRENT OF c; DELETE FROM log WHERE k = 997; UPDATE log SET kind = 0 WHERE k = 2001",
             "FETCH 1000 c", "ROLLBACK")
    for order in ("ORDER BY k", "ORDER BY k + 0"):
        found = []
        for schema in ("whole", "public"):
            with connect(server, schema) as client, connect(server, schema) as other:
                rows = client.rows(steps[0].format(order)) + client.rows(steps[1])
                other.rows("UPDATE log SET kind = kind + 100 WHERE k BETWEEN 1200 AND 1300")
                found.append(rows + client.rows(steps[2]) + client.rows(steps[3]))
                other.rows("UPDATE log SET kind = kind - 100 WHERE k BETWEEN 1200 AND 1300")
        expect(found[0] == found[1], f"other rows with {order}")


def test_a_cursor_filters_by_the_settings_of_each_fetch(server):
    with connect(server) as client:
        client.rows("BEGIN; SET my.low = 0; DECLARE c CURSOR FOR SELECT kind < 500 FROM log "
                    "WHERE (kind - 500) * (2 * current_setting('my.low')::int - 1) < 0 ORDER BY k")
        expect_equal(client.rows("FETCH c; SET my.low = 1; MOVE 3000 c; FETCH c"), [["f"], ["t"]])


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
