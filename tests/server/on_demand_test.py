#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rows on demand and in order, where the SQL suite cannot see them: row locks, portals and COPY.

    tests/server/on_demand_test.py DBASPOT [TEST...]
"""

import itertools
import sys


sys.dont_write_bytecode = True

from wire import SYNC, Client, Server, bind, describe, error_of, execute, expect, main, message, parse, query  # noqa: E402

FREE = "SELECT id FROM job ORDER BY id FOR UPDATE SKIP LOCKED"


def values(messages):
    return [m.columns()[0].decode() for m in messages if m.kind == "D"]


def copy_in(client, statement, data):
    client.send(query(statement))
    client.until("G")
    client.send(message("d", data), message("c"))
    return client.until_ready()


def test_a_queue_worker_locks_one_job(server):
    with Client(server) as a, Client(server) as b:
        a.rows(f"""CREATE TABLE job (id int PRIMARY KEY, taken bool); INSERT INTO job SELECT generate_series(1, 100);
            CREATE FUNCTION claim() RETURNS int LANGUAGE plpgsql AS $$ DECLARE c CURSOR FOR {FREE}; j int;
            BEGIN OPEN c; FETCH c INTO j; CLOSE c; RETURN j; END $$;
            CREATE FUNCTION claim_in_loop() RETURNS int LANGUAGE plpgsql AS $$ DECLARE c CURSOR FOR {FREE};
            BEGIN FOR r IN c LOOP RETURN r.id; END LOOP; END $$;
            CREATE FUNCTION claims() RETURNS SETOF int LANGUAGE sql AS '{FREE}'""")
        for claim in ["SELECT claim()", "SELECT claim_in_loop()", f"DECLARE c CURSOR FOR {FREE}; FETCH c",
                      "DECLARE c CURSOR FOR SELECT claims(), g FROM generate_series(1, 2) g; FETCH c",
                      f"DECLARE c CURSOR FOR WITH free AS ({FREE}) SELECT id, row_number() OVER () FROM free; FETCH c",
                      f"WITH free AS ({FREE}) SELECT (SELECT id FROM free LIMIT 1)",
                      f"WITH free AS ({FREE}), one AS MATERIALIZED (TABLE free) TABLE one LIMIT 1",
                      f"WITH free AS ({FREE}) UPDATE job SET taken = true WHERE id = (TABLE free LIMIT 1) RETURNING id"]:
            found = [client.value(f"BEGIN; {claim}") for client in (a, b)]
            expect(found == ["1", "2"], f"{claim}: {found}")
            for client in a, b:
                client.rows("ROLLBACK")


def test_a_subquery_under_a_large_scan_locks_what_it_returns(server):
    """The scan is large enough for several threads, but locks belong to the session's."""
    with Client(server) as a, Client(server) as b:
        a.rows("CREATE TABLE lane AS SELECT i AS id, i % 1000 AS rest FROM generate_series(1, 400000) i")
        a.rows("CREATE TABLE task (id int PRIMARY KEY); INSERT INTO task SELECT generate_series(10, 400000, 10)")
        a.rows("VACUUM lane")
        first = "(SELECT id FROM task WHERE id = lane.id LIMIT 1 FOR UPDATE SKIP LOCKED)"
        for claim, count in [(f"SELECT t.id FROM lane, LATERAL {first} t WHERE rest = 0 LIMIT 250", 250),
                             (f"SELECT {first} FROM lane WHERE rest = 0 LIMIT 250", 250),
                             (f"SELECT t.id FROM lane, LATERAL {first} t WHERE rest % 10 = 0", 40000)]:
            expect(a.value(f"BEGIN; SELECT count(id) FROM ({claim}) claimed") == str(count), claim)
            free = int(b.value("SELECT count(*) FROM (SELECT FROM task FOR UPDATE SKIP LOCKED) free"))
            expect(free == 40000 - count, f"{claim}: {free} are free")
            a.rows("ROLLBACK")


def test_a_portal_ends_with_its_savepoint(server):
    with Client(server) as c:
        c.rows("CREATE SEQUENCE calls; CREATE TABLE pile (n int)")
        c.rows("BEGIN; SAVEPOINT s; INSERT INTO pile SELECT generate_series(1, 5000)")
        c.send(parse("SELECT nextval('calls') FROM pile"), bind(portal="p"), execute("p", 2), execute("p", 1), SYNC)
        expect(values(c.until_ready()) == ["1", "2", "3"], "the first rows")
        expect(c.value("SELECT currval('calls')") == "3", "rows were computed ahead")
        c.rows("ROLLBACK TO s")
        c.send(execute("p", 1), SYNC)
        expect(error_of(c.until_ready()) == "34000", "the portal has outlived its rows")


def test_a_rollback_closes_the_portals_bound_since_its_savepoint(server):
    with Client(server) as c:
        c.rows("CREATE TABLE knob (id int PRIMARY KEY); INSERT INTO knob VALUES (1)")
        for text in "SELECT id FROM knob WHERE id = 1", "INSERT INTO knob VALUES (2)", "SHOW work_mem":
            for before, after, error in [("SAVEPOINT s", "ROLLBACK TO s", "34000"),
                                         ("SAVEPOINT s; SAVEPOINT t", "RELEASE t; ROLLBACK TO s", "34000"),
                                         ("SAVEPOINT s", "RELEASE s; SAVEPOINT s; ROLLBACK TO s", None),
                                         ("SELECT 1", "SAVEPOINT s; ROLLBACK TO s", None)]:
                c.rows(f"BEGIN; {before}")
                c.send(parse(text), bind(portal="p"), SYNC)
                expect(error_of(c.until_ready()) is None, text)
                c.rows(after)
                c.send(execute("p"), SYNC)
                expect(error_of(c.until_ready()) == error, f"{before}; Bind {text}; {after}")
                c.rows("ROLLBACK")
        c.rows("BEGIN; SAVEPOINT s; INSERT INTO knob VALUES (3)")
        c.send(parse("ROLLBACK TO s"), bind(portal="p"), execute("p"), SYNC)
        expect(error_of(c.until_ready()) is None, "ROLLBACK TO in a portal")
        expect(c.value("SELECT count(*) FROM knob") == "1", "the rollback's effect")


def test_a_portal_reads_as_of_its_bind(server):
    with Client(server) as a, Client(server) as b:
        a.rows("CREATE TABLE dial (id int PRIMARY KEY, v int); INSERT INTO dial VALUES (1, 0); CREATE SEQUENCE turns")
        for portal, writer, text in [("p", a, "SELECT v FROM dial WHERE id = 1"), ("p", b, "SELECT sum(v) FROM dial"),
                                     ("", b, "SELECT v, nextval('turns') FROM dial")]:
            before = a.value("BEGIN; SELECT v FROM dial")
            a.send(parse(text), bind(portal=portal), SYNC)
            expect(error_of(a.until_ready()) is None, text)
            writer.rows("UPDATE dial SET v = v + 1")
            expect(b.value("SELECT is_called FROM turns") == "f", "Bind has computed a row")
            expect(error_of(b.run("BEGIN; LOCK dial NOWAIT")) == "55P03", "Bind has not locked the table")
            b.rows("ROLLBACK")
            a.send(execute(portal), SYNC)
            expect(values(a.until_ready()) == [before], f"{text} saw a later write")
            a.rows("COMMIT")
        a.rows("BEGIN")
        a.send(parse("TABLE dial"), bind(portal="p"), describe("P", "missing"), SYNC)
        expect(error_of(a.until_ready()) == "34000", "a portal that does not exist")
        a.rows("ROLLBACK")


def test_current_of_follows_its_row(server):
    with Client(server) as a, Client(server) as b:
        a.rows("""CREATE TABLE seat (id int PRIMARY KEY, v text); CREATE TABLE zone (LIKE seat INCLUDING ALL) PARTITION BY RANGE (id);
            CREATE TABLE zone_1 PARTITION OF zone DEFAULT""")
        for table, writer, (change, expected) in itertools.product(["seat", "zone"], [a, b], [
                ("UPDATE {} SET id = id + 1; UPDATE {} SET id = id + 1", [["3", "old"]]), ("DELETE FROM {}", [])]):
            a.rows(f"DELETE FROM {table}; INSERT INTO {table} VALUES (1, 'old')")
            a.rows(f"BEGIN; DECLARE c CURSOR FOR TABLE {table}; FETCH c")
            writer.rows(f"{change.format(table, table)}; INSERT INTO {table} VALUES (1, 'new')")
            found = a.rows(f"DELETE FROM {table} WHERE CURRENT OF c RETURNING *")
            expect(found == expected, f"{change} on {table}: {found}")
            a.rows("COMMIT")


def test_copy_completes_one_row_at_a_time(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE entry (pos int, id serial, code text DEFAULT 'E' || currval('entry_id_seq'), title text);
            CREATE FUNCTION next_pos() RETURNS int LANGUAGE sql AS 'SELECT count(*)::int + 1 FROM entry';
            ALTER TABLE entry ALTER pos SET DEFAULT next_pos(), ADD CHECK (next_pos() <= 4)""")
        expect(error_of(copy_in(c, "COPY entry (title) FROM STDIN WHERE title <> 'x'", b"a\nx\nb\nc\n")) is None, "COPY")
        rows = c.rows("SELECT pos, code, title FROM entry ORDER BY 1")
        expect(rows == [["1", "E1", "a"], ["2", "E3", "b"], ["3", "E4", "c"]], rows)
        error = next(m.fields() for m in copy_in(c, "COPY entry (title) FROM STDIN", b"d\ne\n") if m.kind == "E")
        expect(error["C"] == "23514" and "line 2" in error["W"], error)


def test_copy_generates_columns_only_for_the_rows_that_it_keeps(server):
    with Client(server) as c:
        c.rows("CREATE TABLE share (n int, part int GENERATED ALWAYS AS (12 / n) STORED)")
        for data in b"3\n0\n4\n", b"0\n":
            expect(error_of(copy_in(c, "COPY share FROM STDIN WHERE n <> 0", data)) is None, data)
        rows = c.rows("SELECT n, part FROM share ORDER BY n")
        expect(rows == [["3", "4"], ["4", "3"]], rows)


def test_copy_generates_columns_after_its_triggers(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE mended (n int, part int GENERATED ALWAYS AS (12 / n) STORED);
            CREATE FUNCTION mend() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = 1; RETURN NEW; END';
            CREATE TRIGGER mend BEFORE INSERT ON mended FOR EACH ROW WHEN (NEW.n = 0) EXECUTE FUNCTION mend()""")
        for before, data in (("SELECT", b"0\n2\n"), ("SET session_replication_role = replica", b"3\n"),
                             ("RESET session_replication_role; ALTER TABLE mended DISABLE TRIGGER mend", b"4\n")):
            c.rows(before)
            expect(error_of(copy_in(c, "COPY mended FROM STDIN", data)) is None, before)
        rows = c.rows("SELECT n, part FROM mended ORDER BY n")
        expect(rows == [["1", "12"], ["2", "6"], ["3", "4"], ["4", "3"]], rows)


def test_copy_generates_columns_after_the_triggers_of_partitions(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE routed (n int, part int GENERATED ALWAYS AS (12 / n) STORED) PARTITION BY LIST (n);
            CREATE TABLE zeros PARTITION OF routed FOR VALUES IN (0); CREATE TABLE rest PARTITION OF routed DEFAULT;
            CREATE FUNCTION pass_over() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
            CREATE TRIGGER pass_over BEFORE INSERT ON zeros FOR EACH ROW EXECUTE FUNCTION pass_over()""")
        expect(error_of(copy_in(c, "COPY routed FROM STDIN", b"2\n0\n3\n")) is None, "the load")
        rows = c.rows("SELECT n, part FROM routed ORDER BY n")
        expect(rows == [["2", "6"], ["3", "4"]], rows)


main(Server)
