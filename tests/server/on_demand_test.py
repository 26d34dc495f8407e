#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rows on demand and in order, where the SQL suite cannot see them: row locks, portals and COPY.

    tests/server/on_demand_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import SYNC, Client, Server, bind, error_of, execute, expect, main, message, parse, query  # noqa: E402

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
            BEGIN FOR r IN c LOOP RETURN r.id; END LOOP; END $$""")
        for claim in ["SELECT claim()", "SELECT claim_in_loop()", f"DECLARE c CURSOR FOR {FREE}; FETCH c",
                      f"WITH free AS ({FREE}) SELECT (SELECT id FROM free LIMIT 1)",
                      f"WITH free AS ({FREE}), one AS MATERIALIZED (TABLE free) TABLE one LIMIT 1",
                      f"WITH free AS ({FREE}) UPDATE job SET taken = true WHERE id = (TABLE free LIMIT 1) RETURNING id"]:
            found = [client.value(f"BEGIN; {claim}") for client in (a, b)]
            expect(found == ["1", "2"], f"{claim}: {found}")
            for client in a, b:
                client.rows("ROLLBACK")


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


main(Server)
