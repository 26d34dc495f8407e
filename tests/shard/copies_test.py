#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A statement that probes a shard often copies it, so its calls stop growing with its rows. It reads what it would have read at the shard.

    tests/shard/copies_test.py PROGRAM"""

import contextlib
import functools

from sharded import BACKGROUND, MeteredServer, begin_locally, expect, expect_equal, expect_error, wait_for, wire

ROWS = 6000
TABLES = f"""
    CREATE TABLE events (id int PRIMARY KEY, device int, at int, u int UNIQUE, v int) {{0}};
    CREATE INDEX ON events (at); CREATE INDEX ON events (device, at);
    INSERT INTO events SELECT g, g % 100, 3 * g, -g, g % 977 FROM generate_series(1, {ROWS}) g;
    CREATE TABLE readings (device int, at int, v int, PRIMARY KEY (device, at)) {{1}};
    INSERT INTO readings SELECT device, at, v FROM events;
    CREATE TABLE parted (id int PRIMARY KEY, v int) PARTITION BY RANGE (id) {{0}};
    CREATE TABLE low PARTITION OF parted FOR VALUES FROM (MINVALUE) TO (1000); CREATE TABLE high PARTITION OF parted DEFAULT;
    INSERT INTO parted SELECT id, v FROM events WHERE id <= 2000;
    CREATE TABLE small (id int PRIMARY KEY, v int) {{0}}; INSERT INTO small SELECT g, g FROM generate_series(0, 29) g;
    CREATE TABLE empty (id int PRIMARY KEY) {{0}};
    CREATE TABLE target (id int PRIMARY KEY, v int) {{0}};
    GRANT SELECT ON events TO reader; ALTER TABLE events ENABLE ROW LEVEL SECURITY; CREATE POLICY most ON events USING (id % 3 > 0);
    ANALYZE events, readings, low, high, small, empty"""
LOOKUPS = {  # of a row for the number i
    "by_key": "SELECT v FROM events WHERE id = i",
    "by_unique_key": "SELECT v FROM events WHERE u = -i",
    "previous_key": "SELECT v FROM events WHERE id < i ORDER BY id DESC LIMIT 1",
    "previous_time": "SELECT v FROM events WHERE at < 3 * i ORDER BY at DESC LIMIT 1",
    "next_match": "SELECT id FROM events WHERE at > 3 * i AND v % 20 = 0 ORDER BY at LIMIT 1",
    "previous_of_device": "SELECT v FROM events WHERE device = i % 100 AND at < 3 * i ORDER BY at DESC LIMIT 1",
    "previous_in_shard": "SELECT v FROM readings WHERE device = i % 100 AND at < 3 * i ORDER BY at DESC LIMIT 1",
    "previous_in_partitions": "SELECT v FROM parted WHERE id < i ORDER BY id DESC LIMIT 1",
    "sum_in_shard": "SELECT sum(v)::int FROM readings WHERE device = i % 100 AND at < 3 * i",
    "count_by_index": "SELECT count(*)::int FROM events WHERE device = i % 100 AND at < 3 * i",
    "nothing": "SELECT id FROM empty WHERE id > i ORDER BY id LIMIT 1",
}
ROUTINES = "".join(f"CREATE FUNCTION {name}(i int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN ({text}); END';"
                   for name, text in LOOKUPS.items()) + """
    CREATE FUNCTION small_now(i int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM small WHERE id = i % 30); END';
    CREATE FUNCTION small_then(i int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM small WHERE id = i % 30); END';
    CREATE FUNCTION small_sum() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(small_then(g)) FROM generate_series(1, 300) g); END';
    CREATE FUNCTION change(i int) RETURNS int LANGUAGE plpgsql AS $$
    DECLARE seen int := 0;
    BEGIN
        CASE i % 4
        WHEN 0 THEN UPDATE small SET v = v + i WHERE id = i % 30;
        WHEN 1 THEN DELETE FROM small WHERE id = i % 30;
        WHEN 2 THEN INSERT INTO small VALUES ((i - 1) % 30, i);
        ELSE BEGIN UPDATE small SET v = -v; seen := small_sum(); RAISE 'undo'; EXCEPTION WHEN raise_exception THEN END;
        END CASE;
        RETURN 7 * seen + small_sum();
    END $$;
    CREATE FUNCTION poll(inherits bool) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN
        WHILE CASE WHEN inherits THEN small_sum() ELSE (SELECT sum(small_now(g)) FROM generate_series(1, 300) g) END > 0 LOOP END LOOP;
        RETURN small_now(1);
    END $$;
    CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v := (SELECT v FROM small WHERE id = NEW.id % 30); RETURN NEW; END';
    CREATE TRIGGER fill BEFORE INSERT ON target FOR EACH ROW EXECUTE FUNCTION fill()"""


def total(expression, rows=ROWS):
    return f"SELECT count(x), sum(x::bigint * i) FROM (SELECT i, {expression} x FROM generate_series(1, {rows}) i OFFSET 0) s"


@functools.cache
def create(server):
    with server.cluster.leader().connect() as client:
        client.rows("CREATE ROLE reader; CREATE SCHEMA whole; GRANT USAGE ON SCHEMA whole TO reader")
        client.rows(TABLES.format("WITH (shards = 3, replicas = 1)", "WITH (shards = 3, replicas = 1, shard_key = 'device')") + ";" + ROUTINES)
        client.rows("SET search_path = whole;" + TABLES.format("", "") + ";" + ROUTINES)
    server.cluster.await_shards("count(DISTINCT leader) = 3")


@contextlib.contextmanager
def clients(server):
    """One for the unsharded tables, and one on the leader and on a follower for the sharded ones."""
    create(server)
    leader, follower = server.cluster.roles()[:2]
    with leader.connect() as whole, leader.connect() as near, wire.Client(follower, options="-c dbaspot.route_transactions=off") as far:
        whole.rows("SET search_path = whole")
        begin_locally(follower, far, "small")
        far.rows("COMMIT")
        yield whole, near, far


def run(server, client, text, begin="BEGIN"):
    """The rows and the number of calls. The changes are rolled back."""
    before = server.cluster.row_calls()
    rows = client.rows(f"{begin}; {text}")
    calls = server.cluster.row_calls() - before
    client.rows("ROLLBACK")
    return rows, calls


def compare(server, texts, calls_max, begin="BEGIN"):
    with clients(server) as (whole, *sharded):
        for text in texts:
            wanted = run(server, whole, text, begin)[0]
            for client in sharded:
                rows, calls = run(server, client, text, begin)
                expect_equal((text, rows), (text, wanted))
                expect(calls <= (calls_max or calls), f"{text}: {calls} calls")


def test_a_subquery_stops_asking(server):
    """Fetching ahead for 256 rows at a time would take hundreds of calls."""
    ordered = [text for text in LOOKUPS.values() if "LIMIT" in text]
    lateral = f"SELECT sum(v::bigint * i) FROM generate_series(1, {4 * ROWS}) i, LATERAL ({LOOKUPS['previous_time']}6) s"
    compare(server, [*(total(f"({text})", 4 * ROWS) for text in ordered), lateral], 100)


def test_a_correlated_extreme_is_looked_up(server):
    """Comparing all pairs of rows would take few calls too."""
    text = "SELECT sum((SELECT max(at) FROM events p WHERE p.at < e.at)) FROM events e"
    compare(server, [text], 100)
    with clients(server) as (_, near, _):
        plan = near.rows(f"EXPLAIN {text}")
        expect(not any("Join" in line or "Nested Loop" in line for line, in plan), plan)


def test_a_function_stops_asking(server):
    compare(server, [total(f"{name}(i)") for name in LOOKUPS], 250)


def test_a_volatile_function_stops_asking_at_one_snapshot(server):
    texts = [total("small_now(i)"), f"INSERT INTO target SELECT generate_series(1, {ROWS}); SELECT sum(id * v) FROM target"]
    for level in ("REPEATABLE READ", "SERIALIZABLE"):
        compare(server, texts, 100, f"BEGIN ISOLATION LEVEL {level}")


def test_policies_and_privileges_apply(server):
    compare(server, [f"SET LOCAL ROLE reader; {total(call)}" for call in ("by_key(i)", "previous_time(i)")], None)
    with clients(server) as (_, near, _):
        near.rows("SET ROLE reader")
        expect_error(near, total("by_key(i) + CASE WHEN i > 3000 THEN small_then(i) END"), "42501")


def test_copies_show_the_writes_that_a_snapshot_sees(server):
    earlier = "UPDATE events SET v = -v, at = at + 1 WHERE id % 7 = 0; DELETE FROM events WHERE id % 11 = 0"
    for level in ("READ COMMITTED", "REPEATABLE READ"):
        begin = f"BEGIN ISOLATION LEVEL {level}"
        compare(server, [f"{earlier}; {total('previous_time(i)')}",
                         f"{total('by_key(i)')}; SAVEPOINT s; {earlier}; {total('by_key(i)')}; ROLLBACK TO s; {total('by_key(i)')}"], 500, begin)
        compare(server, ["UPDATE events SET v = by_key(id - 1) + 1; SELECT sum(v::bigint * id) FROM events"], ROWS // 4, begin)
        compare(server, ["SELECT small_sum(), change(i), (SELECT sum(small_then(g + i)) FROM generate_series(1, 300) g) "
                         "FROM generate_series(0, 11) i"], None, begin)


def test_a_volatile_function_sees_later_commits(server):
    with clients(server) as (_, near, far), server.cluster.roles()[2].connect() as other:
        for client in (near, far):
            for inherits in ("true", "false"):
                before = server.cluster.row_calls()
                answer = BACKGROUND.submit(client.value, f"SET statement_timeout = '60s'; SELECT poll({inherits})")
                wait_for(lambda before=before: server.cluster.row_calls() > before + 12, "probes")
                other.rows("SELECT pg_sleep(0.2)")
                other.rows("UPDATE small SET v = -v")
                expect_equal(answer.result(), "-1")
                other.rows("UPDATE small SET v = -v")


def test_serializable_notes_the_reads_of_copies(server):
    with clients(server) as (_, near, far):
        for first, second in ((near, far), (far, near)):
            first.rows("BEGIN ISOLATION LEVEL SERIALIZABLE")
            first.rows(total("by_key(i)", 3000))
            second.rows("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM empty; UPDATE events SET v = v WHERE id = 2999; COMMIT")
            expect_error(first, "INSERT INTO empty VALUES (1); COMMIT", "40001")
            first.run("ROLLBACK")


def test_shards_are_asked_without_room_for_a_copy(server):
    with clients(server) as (whole, near, _):
        for setting in ("work_mem = '64kB'", "dbaspot.fast_paths = off"):
            rows, calls = run(server, near, f"SET LOCAL {setting}; {total('by_key(i)', 1500)}")
            expect_equal(rows, whole.rows(total("by_key(i)", 1500)))
            expect(calls > 500, f"{setting}: {calls} calls")


def test_a_statement_on_copies_can_be_cancelled(server):
    with clients(server) as (whole, *sharded):
        for client in sharded:
            client.rows("SET statement_timeout = 300")
            expect_error(client, total("by_key(i % 6000)", 1000000000), "57014")
            client.rows("RESET statement_timeout")
            expect_equal(client.rows(total("by_key(i)")), whole.rows(total("by_key(i)")))


if __name__ == "__main__":
    wire.main(MeteredServer)
