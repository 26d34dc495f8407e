#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Server-side code where one SQL session cannot show it: cancellation, lock waits, protocol
messages and notifications.

    tests/server/routines_test.py DBASPOT [TEST...]
"""

import sys
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

from wire import (SYNC, Client, Server, bind, describe, error_of, execute, expect, kinds, main,
                  parse, query, wait_for)  # noqa: E402


def same(got, wanted):
    expect(got == wanted, f"got {got!r}, wanted {wanted!r}")


def blocked(client, observer, text):
    """Sends a statement and returns once it waits for a lock."""
    client.send(query(text))
    wait_for(lambda: observer.rows("SELECT 1 FROM pg_locks WHERE NOT granted"), "the lock wait")


def payloads(messages):
    return [m.body[4:].split(b"\0")[1].decode() for m in messages if m.kind == "A"]


def test_endless_loops_time_out(server):
    with Client(server) as c:
        for body in ("", "PERFORM 1;", "BEGIN PERFORM 1 / 0; EXCEPTION WHEN OTHERS THEN END;",
                     "BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN END;", "COMMIT;"):
            c.run("SET statement_timeout = 100")
            same(error_of(c.run(f"DO $$BEGIN LOOP {body} END LOOP; END$$")), "57014")


def test_notices_and_error_fields(server):
    with Client(server) as c:
        answer = c.run("""DO $$BEGIN RAISE DEBUG 'hidden'; RAISE WARNING 'n = %', 1 USING HINT = 'h';
                       RAISE 'bad' USING ERRCODE = 'U0001', DETAIL = 'd'; END$$""")
        same("".join(m.kind for m in answer), "NEZ")
        same([answer[0].fields()[k] for k in "SMH"], ["WARNING", "n = 1", "h"])
        same([answer[1].fields()[k] for k in "CDW"],
             ["U0001", "d", "PL/pgSQL function inline_code_block line 2 at RAISE"])


def test_prepared_call_commits(server):
    with Client(server) as c:
        c.rows("""CREATE TABLE steps (n int);
            CREATE PROCEDURE step(INOUT n int) LANGUAGE plpgsql AS $$BEGIN
              INSERT INTO steps VALUES (n); COMMIT; INSERT INTO steps VALUES (-1); ROLLBACK;
              n := 10 / n; END$$""")
        c.send(parse("CALL step($1)", "s"), bind([b"5"], statement="s"), describe("P"), execute(), SYNC)
        answer = c.until_ready()
        same((kinds(answer), answer[3].columns()), ("12TDCZ", [b"2"]))
        c.send(bind([b"0"], statement="s"), execute(), SYNC)
        same(error_of(c.until_ready()), "22012")
        same(c.rows("SELECT n FROM steps ORDER BY n"), [["0"], ["5"]])


def test_a_lock_wait_repeats_no_side_effect(server):
    with Client(server) as holder, Client(server) as c:
        c.rows("""CREATE TABLE held (id int PRIMARY KEY, n int); INSERT INTO held VALUES (1, 0), (2, 0);
            CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql
              AS $$BEGIN RAISE NOTICE '%', NEW.id; RETURN NEW; END$$;
            CREATE TRIGGER tell BEFORE UPDATE ON held FOR EACH ROW EXECUTE FUNCTION tell();
            CREATE FUNCTION bump(i int) RETURNS void LANGUAGE sql
              AS 'UPDATE held SET n = n + 1 WHERE id = i'""")
        for text in ("UPDATE held SET n = n + 1", "SELECT bump(id) FROM held ORDER BY id",
                     "DO 'BEGIN PERFORM bump(1); PERFORM bump(2); END'"):
            holder.rows("BEGIN; UPDATE held SET n = n + 10 WHERE id = 2")
            blocked(c, holder, text)
            holder.rows("COMMIT")
            same([m.fields()["M"] for m in c.until_ready() if m.kind in "NE"], ["1", "2"])
        same(c.rows("SELECT n FROM held ORDER BY id"), [["3"], ["33"]])


def test_a_restart_repeats_no_statement_trigger(server):
    with Client(server) as holder, Client(server) as c:
        c.rows("""CREATE TABLE once (id int PRIMARY KEY, n int); INSERT INTO once VALUES (1, 0), (2, 0);
            CREATE TABLE firings (id serial, what text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
              AS $$BEGIN INSERT INTO firings (what) VALUES (TG_WHEN); RETURN NULL; END$$;
            CREATE TRIGGER early BEFORE UPDATE ON once EXECUTE FUNCTION note();
            CREATE TRIGGER late AFTER UPDATE ON once FOR EACH ROW EXECUTE FUNCTION note()""")
        holder.rows("SET session_replication_role = replica; BEGIN; UPDATE once SET n = 10 WHERE id = 2")
        blocked(c, holder, "UPDATE once SET n = n + 1 + (SELECT count(*) FROM firings)")
        holder.rows("COMMIT")
        same(error_of(c.until_ready()), None)
        same(c.rows("TABLE firings ORDER BY id"), [["1", "BEFORE"], ["2", "AFTER"], ["3", "AFTER"]])
        same(c.rows("SELECT n FROM once ORDER BY id"), [["1"], ["11"]])


def test_concurrent_triggers_lose_no_update(server):
    def work(_):
        with Client(server) as c:
            for i in range(25):
                c.rows(f"INSERT INTO hits VALUES ({i % 3}, 1) ON CONFLICT (id) DO UPDATE SET n = hits.n + 1")
                c.rows(f"UPDATE hits SET n = n + 1 WHERE id = {i % 3}")

    with Client(server) as c, ThreadPoolExecutor(4) as pool:
        c.rows("""CREATE TABLE hits (id int PRIMARY KEY, n int); CREATE TABLE total AS SELECT 0 AS n;
            CREATE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
              IF TG_WHEN = 'AFTER' THEN UPDATE total SET n = n + 1; END IF; RETURN NEW; END$$;
            CREATE TRIGGER b BEFORE INSERT OR UPDATE ON hits FOR EACH ROW EXECUTE FUNCTION tally();
            CREATE TRIGGER a AFTER INSERT OR UPDATE ON hits FOR EACH ROW EXECUTE FUNCTION tally()""")
        list(pool.map(work, range(4)))
        same(c.rows("SELECT sum(n), (TABLE total) FROM hits"), [["200", "200"]])


def test_other_sessions_see_new_definitions(server):
    with Client(server) as c, Client(server) as other:
        c.rows("CREATE TABLE fast (n int)")
        for n in "123":
            for _ in range(3):
                c.rows("INSERT INTO fast VALUES (0)")
            other.rows(f"""CREATE OR REPLACE FUNCTION fix() RETURNS trigger LANGUAGE plpgsql
                  AS 'BEGIN NEW.n := {n}; RETURN NEW; END'""")
            other.run("CREATE TRIGGER fix BEFORE INSERT ON fast FOR EACH ROW EXECUTE FUNCTION fix()")
        same(c.value("SELECT sum(n) FROM fast"), "9")


def test_notifications_follow_commits(server):
    with Client(server) as listener, Client(server) as c:
        listener.rows("LISTEN jobs")
        c.rows("BEGIN; NOTIFY jobs, 'lost'; ROLLBACK; NOTIFY other")
        c.rows("""BEGIN; NOTIFY jobs, 'a'; SAVEPOINT s; NOTIFY jobs, 'undone'; ROLLBACK TO s;
               SELECT pg_notify('jobs', x) FROM unnest('{a,b}'::text[]) x; COMMIT""")
        same(payloads([listener.receive(), listener.receive()]), ["a", "b"])
        listener.rows("BEGIN")
        same(c.value("SELECT pg_notification_queue_usage()"), "0")
        c.rows("NOTIFY jobs, 'late'")
        same(c.value("SELECT pg_notification_queue_usage() > 0"), "t")
        same(payloads(listener.run("SELECT 1")), [])
        same(payloads(listener.run("NOTIFY jobs, 'own'; COMMIT")), ["late", "own"])
        same(listener.rows("SELECT pg_listening_channels()"), [["jobs"]])
        listener.rows("DISCARD ALL")
        same(payloads(listener.run("NOTIFY jobs")), [])
        same(error_of(c.run("SELECT pg_notify('jobs', repeat('x', 8000))")), "22023")


if __name__ == "__main__":
    main(Server)
