#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rows that pass BEFORE triggers reach their shards in batches, with the results, notices and errors of an unsharded table.

    tests/shard/triggers_test.py PROGRAM [TEST...]"""

import functools

from sharded import BACKGROUND, MeteredServer, expect, expect_equal, wait_for, wire

ROWS = 1500
TABLES = """
    CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE, v int CHECK (v >= 0), twice int GENERATED ALWAYS AS (2 * v) STORED,
                    id serial) {0};
    CREATE INDEX ON t ((k + v)) WHERE v > 0; CREATE INDEX ON t USING gin ((ARRAY[v]));
    CREATE TABLE parted (LIKE t INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING DEFAULTS, PRIMARY KEY (k)) PARTITION BY RANGE (k) {0};
    CREATE TABLE low PARTITION OF parted FOR VALUES FROM (MINVALUE) TO (700);
    CREATE TABLE high PARTITION OF parted DEFAULT;
    CREATE TABLE rates (k int PRIMARY KEY, v int); INSERT INTO rates VALUES (1, 7);
    CREATE TABLE audit (n serial, k int);
    CREATE FUNCTION counted() RETURNS int LANGUAGE sql AS 'SELECT count(*)::int FROM t';
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit (k) VALUES (NEW.k); RETURN NULL; END';
    CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW WHEN (NEW.k % 400 = 0) EXECUTE FUNCTION note()"""
TRIGGER = """CREATE FUNCTION before() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE c refcursor; BEGIN {}; RETURN NEW; END $$;
    CREATE TRIGGER before BEFORE INSERT ON {} FOR EACH ROW EXECUTE FUNCTION before()"""
BATCHED = (
    "NEW.v := NEW.k % 7",
    "NEW.v := currval('t_id_seq') + nextval('t_id_seq')",
    "IF NEW.k % 3 = 0 THEN RETURN NULL; END IF",
    "NEW.v := (SELECT v FROM rates WHERE k = 1)",
    "BEGIN NEW.v := 9 / (NEW.k % 5); EXCEPTION WHEN division_by_zero THEN NEW.v := NULL; END",
    f"IF NEW.k = {ROWS - 5} THEN NEW.v := counted(); END IF",
)
AT = "IF NEW.k = {} THEN {}; END IF".format
OBSERVING = (
    "IF NEW.k % 100 = 1 THEN NEW.v := (SELECT count(*) FROM t); END IF",
    AT(1300, "NEW.v := (SELECT count(*) FROM parted)"),
    AT(1300, "EXECUTE 'SELECT count(*) FROM t' INTO NEW.v"),
    AT(1300, "OPEN c FOR SELECT count(*) FROM t; FETCH c INTO NEW.v; CLOSE c"),
    AT(1300, "LOOP BEGIN NEW.v := counted(); EXIT; EXCEPTION WHEN OTHERS OR query_canceled THEN END; END LOOP"),
    AT(1300, "DELETE FROM t WHERE k < 1290; INSERT INTO audit (k) VALUES (0)"),
    AT(1300, "RAISE NOTICE 'once'"),
    AT(1300, "INSERT INTO t VALUES (1301)"),
)
# The earlier of two failures is reported, and nothing that follows it.
PROBLEMS = ("NEW.k := 3", "NEW.u := 3", "NEW.v := -1", "NEW.k := NULL", "RAISE 'refused'", "RAISE NOTICE 'seen'")


@functools.cache
def load(server):
    with wire.Client(server) as client:
        client.rows("CREATE SCHEMA whole; SET search_path = whole;" + TABLES.format(""))
        client.rows("SET search_path = public;" + TABLES.format("WITH (shards = 3, replicas = 1)"))
    server.cluster.await_shards("count(DISTINCT leader) = 3")


def connect(server, schema="public", node=None):
    load(server)
    return wire.Client(node or server, options=f"-c search_path={schema}")


def copy(client, table, count=ROWS):
    """The tag, notices and error. Only the schema's name is left out."""
    lines = "".join(f"{k}\t{k}\t0\n" for k in range(1, count + 1))
    client.send(wire.query(f"COPY {table} (k, u, v) FROM STDIN"), wire.message("d", lines.encode()), wire.message("c"))
    return [message.body if message.kind == "C" else {**message.fields(), "s": None}
            for message in client.until_ready() if message.kind in "CEN"]


def insert(client, table, count=ROWS):
    """The same, and the returned rows."""
    answer = client.run(f"INSERT INTO {table} (k, u, v) SELECT g, g, 0 FROM generate_series(1, {count}) g RETURNING k, v, twice, id")
    return [message.body if message.kind in "CD" else {**message.fields(), "s": None} for message in answer if message.kind in "CDEN"]


TARGETS = [(write, table) for write in (copy, insert) for table in ("t", "parted")]


def outcome(client, write, table, body, count=ROWS):
    client.rows("ALTER SEQUENCE t_id_seq RESTART CACHE 1")
    client.rows("BEGIN;" + TRIGGER.format(body, table))
    answer = write(client, table, count)
    stored = [message.body for message in client.run(f"TABLE {table} ORDER BY k; SELECT k FROM audit ORDER BY n")
              if message.kind == "D"]
    client.rows("ROLLBACK")
    return answer, stored


def test_rows_are_written_in_batches(server):
    with connect(server, "whole") as whole, connect(server) as client:
        for write, table in TARGETS:
            for body in BATCHED + OBSERVING:
                wanted, before = outcome(whole, write, table, body), server.cluster.row_calls()
                got = outcome(client, write, table, body)
                calls = server.cluster.row_calls() - before
                expect(got == wanted, f"{body} on {table}: {got[0][-2:]}, not {wanted[0][-2:]}, or other rows")
                expect(body in OBSERVING or calls < 60, f"{body} on {table} by {write.__name__}: {calls} calls")


def test_the_first_failure_is_reported_with_its_line(server):
    with connect(server, "whole") as whole, connect(server) as client:
        for write, table in TARGETS:
            for first in PROBLEMS:
                for second in PROBLEMS:
                    body = f"{AT(30, first)}; {AT(40, second)}"
                    expect_equal((body, outcome(client, write, table, body, 60)), (body, outcome(whole, write, table, body, 60)))


def test_routines_of_an_insert_see_its_earlier_rows(server):
    rows = "INSERT INTO t (k, v) SELECT g, {} FROM generate_series(1, 100) g"
    with connect(server) as client:
        for text in (f"{rows.format('counted()')} RETURNING v + 1", f"{rows.format(0)} RETURNING counted()"):
            client.rows("BEGIN;" + TRIGGER.format("NULL", "t"))
            expect_equal(client.rows(text), [[str(k)] for k in range(1, 101)])
            client.rows("ROLLBACK")


def test_held_rows_wait_for_another_writer(server):
    with connect(server) as other:
        other.rows(TRIGGER.format(BATCHED[0], "t"))
        for node in server.cluster.roles()[:2]:
            for end, wanted in (("ROLLBACK", "100"), ("COMMIT", "1")):
                with connect(server, node=node) as client:
                    other.rows("DELETE FROM t")
                    other.rows("BEGIN; INSERT INTO t VALUES (50)")
                    answer = BACKGROUND.submit(copy, client, "t", 100)
                    wait_for(lambda pid=client.pid: other.value(f"SELECT pg_blocking_pids({pid})") == f"{{{other.pid}}}", "a wait")
                    other.rows(end)
                    expect(end == "ROLLBACK" or answer.result()[0]["W"] == "COPY t, line 50", answer.result())
                    answer.result()
                    expect_equal(other.value("SELECT count(*) FROM t"), wanted)
                    other.rows("DELETE FROM t")
                    other.rows("BEGIN; INSERT INTO t VALUES (50)")
                    answer = BACKGROUND.submit(insert, client, "t", 100)
                    wait_for(lambda pid=client.pid: other.value(f"SELECT pg_blocking_pids({pid})") == f"{{{other.pid}}}", "a wait")
                    other.rows(end)
                    expect(end == "ROLLBACK" or answer.result()[0]["C"] == "23505", answer.result())
                    answer.result()
                    expect_equal(other.value("SELECT count(*) FROM t"), wanted)
        other.rows("DELETE FROM t; DROP FUNCTION before CASCADE")


if __name__ == "__main__":
    wire.main(MeteredServer)
