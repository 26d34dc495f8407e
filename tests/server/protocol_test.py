#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The conversation, message by message: what PostgreSQL 15 answers (chapter 55.2), in the right
order, with its error codes.

    tests/server/protocol_test.py DBASPOT [TEST...]
"""

import itertools
import os
import sys
import time

sys.dont_write_bytecode = True

from wire import (FLUSH, SYNC, Client, Server, bind, close, describe, error_of, execute, expect,
                  int16, int32, kinds, main, message, parse, query, wait_for)  # noqa: E402


def expect_kinds(messages, expected):
    """The kinds of the messages, settings and notices left out."""
    expect(kinds(messages) == expected, f"{kinds(messages)} instead of {expected}: {messages}")


def test_explain_as_json_has_that_type(server):
    with Client(server) as c:
        for options, oid in (("FORMAT json", 114), ("ANALYZE, FORMAT 'JSON'", 114), ("FORMAT yaml", 25), ("COSTS", 25)):
            text = f"EXPLAIN ({options}) SELECT 1"
            c.send(parse(text), describe("S"), bind(results=[1]), describe("P"), execute(), SYNC)
            answer = c.until_ready() + c.run(text)
            types = [m.body[-12:-8] for m in answer if m.kind == "T"]
            expect(error_of(answer) is None and types == [int32(oid)] * 3, answer)
        c.send(parse("EXPLAIN (FORMAT none) SELECT 1"), describe("S"), bind(), execute(), SYNC)
        expect(error_of(c.until_ready()) == "0A000", "an unknown format")


def test_explain_infers_parameters(server):
    with Client(server) as c:
        c.send(parse("EXPLAIN ANALYZE SELECT $1 + 1, $2", types=(0, 701)), describe("S"),
               bind([b"1", b"2.5"]), execute(), SYNC)
        answer = c.until_ready()
        expect(error_of(answer) is None and answer[1].body == int16(2) + int32(23) + int32(701),
               answer)


def test_greeting(server):
    """Authentication ok, settings, key, ready."""
    with Client(server, application_name="me") as c:
        expect_kinds(c.greeting, "RKZ")
        settings = dict(m.body.decode().split("\0")[:2] for m in c.greeting if m.kind == "S")
        expect(settings["server_encoding"] == "UTF8", "server_encoding")
        expect(settings["application_name"] == "me", "application_name")
        expect(settings["server_version"].startswith("15."), "server_version")
        expect(c.value("SHOW application_name") == "me", "SHOW application_name")


def test_ssl_is_refused_then_plain(server):
    """SSLRequest and GSSENCRequest get N each, then the start-up goes on."""
    with Client(server, start=False) as c:
        for code in (80877103, 80877104):
            c.send(int32(8), int32(code))
            expect(c.socket.recv(1) == b"N", "no N")
        c.send(c.startup())
        expect_kinds(c.until_ready(), "RKZ")


def test_startup_errors(server):
    """Unknown role and database, no user, an old protocol, replication."""
    for parameters, code in (({"database": "nowhere"}, "3D000"), ({"user": "nobody"}, "28000"),
                             ({"user": ""}, "28000"), ({"version": 4 << 16}, "0A000"),
                             ({"replication": "true"}, "0A000"),
                             ({"no_such_setting": "1"}, "42704")):
        with Client(server, start=False) as c:
            c.send(c.startup(**parameters))
            answer = c.until_closed()
            expect(error_of(answer) == code, f"{parameters}: {answer}")
            expect(answer[-1].fields()["S"] == "FATAL", "not FATAL")


def test_newer_protocol_is_negotiated(server):
    """Protocol 3.2 and unknown protocol options get NegotiateProtocolVersion."""
    with Client(server, start=False) as c:
        c.send(c.startup(version=196610, **{"_pq_.wings": "2"}))
        answer = c.until_ready()
        expect_kinds(answer, "vRKZ")
        expect(answer[0].body == int32(196608) + int32(1) + b"_pq_.wings\0", f"{answer[0]}")


def test_startup_options(server):
    """options: -c name=value and --name=value; RESET goes back to them."""
    options = r"-c work_mem=9MB --application_name=a\ b -cstatement_timeout=7s"
    with Client(server, options=options) as c:
        expect(c.value("SHOW work_mem") == "9MB", "work_mem")
        expect(c.value("SHOW application_name") == "a b", "application_name")
        expect(c.value("SHOW statement_timeout") == "7s", "statement_timeout")
        c.run("SET work_mem = '5MB'")
        c.run("RESET work_mem")
        expect(c.value("SHOW work_mem") == "9MB", "RESET")


def test_simple_query(server):
    """Rows, several statements, an empty query, an error in the middle."""
    with Client(server) as c:
        expect_kinds(c.run("SELECT 1"), "TDCZ")
        expect_kinds(c.run(""), "IZ")
        expect_kinds(c.run(" ; ; "), "IZ")
        expect_kinds(c.run("SELECT 1; SELECT 2"), "TDCTDCZ")
        answer = c.run("SELECT 1; SELECT 1/0; SELECT 3")
        expect_kinds(answer, "TDCEZ" if "D" in kinds(answer)[:3] else kinds(answer))
        expect(error_of(answer) == "22012", "no division by zero")


def test_several_statements_are_one_transaction(server):
    """A failing statement takes back those before it in the same message."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS multi; CREATE TABLE multi (a int PRIMARY KEY)")
        c.run("INSERT INTO multi VALUES (1); INSERT INTO multi VALUES (1)")
        expect(c.value("SELECT count(*) FROM multi") == "0", "the first insert stayed")
        c.run("INSERT INTO multi VALUES (1); COMMIT; INSERT INTO multi VALUES (1)")
        expect(c.value("SELECT count(*) FROM multi") == "1", "what COMMIT kept is gone")


def test_extended_query(server):
    """Parse, Bind, Describe, Execute, Sync; parameters in text and binary; results in binary."""
    with Client(server) as c:
        c.send(parse("SELECT $1::int + $2::int AS s"), describe("S"),
               bind([b"20", int32(22)], formats=(0, 1), results=(1,)), describe("P"), execute(),
               SYNC)
        answer = c.until_ready()
        expect_kinds(answer, "1tT2TDCZ")
        expect(answer[1].body == int16(2) + int32(23) + int32(23), f"{answer[1]}")
        expect([m for m in answer if m.kind == "D"][0].columns() == [int32(42)], "not 42")


def test_extended_without_rows(server):
    """NoData for statements without rows, EmptyQueryResponse for none."""
    with Client(server) as c:
        c.send(parse("BEGIN"), bind(), describe("P"), execute(), parse(""), bind(), describe("P"),
               execute(), parse("ROLLBACK"), bind(), execute(), SYNC)
        expect_kinds(c.until_ready(), "12nC12nI12CZ")


def test_rows_without_columns_are_described(server):
    """libpq refuses a DataRow after NoData."""
    with Client(server) as c:
        c.send(parse("SELECT FROM generate_series(1, 2)"), describe("S"), bind(), describe("P"), execute(), SYNC)
        expect_kinds(c.until_ready(), "1tT2TDDCZ")


def test_ctid_of_any_key_finds_its_row(server):
    """In text and in binary form, also if the key needs more than a tid's six bytes."""
    keys = [5, -1, 2**47, 2**48 - 1, 2**48, 2**48 + 5, 1234567890123456789, 2**63 - 1, -2**63]
    with Client(server) as c:
        c.rows(f"CREATE TEMP TABLE wide (id bigint PRIMARY KEY); INSERT INTO wide SELECT unnest('{set(keys)}'::bigint[])")
        for key, form in itertools.product(keys, (0, 1)):
            c.send(parse(f"SELECT ctid FROM wide WHERE id = '{key}'"), bind(results=[form]), execute(), SYNC)
            ctid = next(m for m in c.until_ready() if m.kind == "D").columns()
            c.send(parse("SELECT id FROM wide WHERE ctid = $1"), bind(ctid, formats=[form]), execute(), SYNC)
            found = [m.columns() for m in c.until_ready() if m.kind == "D"]
            expect(found == [[str(key).encode()]], f"{key}: {ctid} finds {found}")


def test_binary_cursor(server):
    """It makes FETCH binary in the simple protocol only, and no other statement."""
    def values(answer):
        return [m.columns()[0] for m in answer if m.kind == "D"]

    with Client(server) as c:
        c.rows("BEGIN; DECLARE c BINARY CURSOR FOR SELECT generate_series(7, 9)")
        answer = c.run("FETCH c; SELECT is_binary FROM pg_cursors")
        expect(values(answer) == [b"\0\0\0\7", b"t"], answer)
        expect([m.body[-1] for m in answer if m.kind == "T"] == [1, 0], answer)
        c.send(parse("FETCH c"), bind(), execute(), SYNC)
        expect(values(c.until_ready()) == [b"8"], "Bind asks for text")


def test_fetch_and_execute_are_described_as_what_they_name_now(server):
    """A driver prepares them once, and the name is then given to other queries."""
    def columns(answer):
        return [m.body for m in answer if m.kind in "TDE"]

    forms = (("FETCH ALL c", "DECLARE c CURSOR FOR {}", "CLOSE c"), ("EXECUTE p", "PREPARE p AS {}", "DEALLOCATE p"))
    for text, make, drop in forms:
        with Client(server) as c:
            c.send(parse(text, "early"), SYNC)
            c.until_ready()
            c.rows(f"BEGIN; {make.format('SELECT 1 AS a, 2 AS b')}")
            c.send(parse(text, "late"), SYNC)
            c.until_ready()
            for select, name in itertools.product(("SELECT '007' AS zip, 'x' AS b", "SELECT 1, 2, 3", "SELECT"), ("early", "late")):
                c.rows(f"{drop}; {make.format(select)}")
                c.send(bind(statement=name), describe("P"), execute(), SYNC)
                got = columns(c.until_ready())
                expect(got == columns(c.run(select)), f"{text} of {select}: {got}")


def test_row_limit(server):
    """A portal that is fetched in parts is suspended until its rows are used up."""
    with Client(server) as c:
        c.send(query("BEGIN"), parse("SELECT * FROM generate_series(1, 5)"), bind(portal="p"),
               execute("p", 2), execute("p", 2), execute("p", 2), execute("p", 2), SYNC)
        expect_kinds(c.until_ready(), "CZ")
        answer = c.until_ready()
        expect_kinds(answer, "12DDsDDsDCCZ")
        tags = [m.body for m in answer if m.kind == "C"]
        expect(tags == [b"SELECT 1\0", b"SELECT 0\0"], f"{tags}")
        c.send(query("COMMIT"))
        c.until_ready()


def test_fetch_and_move_share_a_portal_with_execute(server):
    """asyncpg skips rows with MOVE."""
    with Client(server) as c:
        c.run("BEGIN")
        c.send(parse("SELECT * FROM generate_series(1, 6)"), bind(portal="p"), SYNC, query("MOVE FORWARD 2 p"), execute("p", 1), SYNC,
               query("FETCH 2 p"), query("MOVE ALL p"), execute("p", 1), SYNC, query("FETCH PRIOR p"))
        seen = [m for _ in range(7) for m in c.until_ready()]
        expect([m.columns() for m in seen if m.kind == "D"] == [[b"3"], [b"4"], [b"5"]], f"{seen}")
        expect([m.body[:-1] for m in seen if m.kind == "C"] == [b"MOVE 2", b"FETCH 2", b"MOVE 1", b"SELECT 0"], f"{seen}")
        expect(error_of(seen) == "55000", f"{seen}")
        c.run("ROLLBACK")


def test_routines_and_the_protocol_share_portals(server):
    with Client(server) as c:
        c.rows("""BEGIN;
            CREATE FUNCTION opened(c refcursor) RETURNS refcursor LANGUAGE plpgsql AS 'BEGIN OPEN c FOR SELECT generate_series(1, 4); RETURN c; END';
            CREATE FUNCTION fetched(c refcursor) RETURNS int LANGUAGE plpgsql AS 'DECLARE n int; BEGIN FETCH c INTO n; RETURN n; END';
            SELECT opened('c')""")
        c.send(execute("c", 2), SYNC, query("FETCH c"), execute("c"), SYNC,
               parse("SELECT generate_series(5, 9)"), bind(portal="p"), SYNC, query("SELECT fetched('p')"), execute("p", 1), SYNC)
        seen = [m for _ in range(6) for m in c.until_ready()]
        expect_kinds(seen, "DDsZTDCZDCZ12ZTDCZDsZ")
        expect([int(m.columns()[0]) for m in seen if m.kind == "D"] == [1, 2, 3, 4, 5, 6], f"{seen}")
        c.send(parse("SELECT fetched('own')"), bind(portal="own"), execute("own", 1), SYNC)
        expect(error_of(c.until_ready()) == "24000", "a portal has fetched from itself")
        c.run("ROLLBACK")


def test_portal_runs_once(server):
    """Execute on a finished portal: no rows again, and never the insert a second time."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS once; CREATE TABLE once (a int)")
        c.send(query("BEGIN"), parse("INSERT INTO once VALUES (1)"), bind(), execute(), execute(),
               SYNC)
        c.until_ready()
        answer = c.until_ready()
        expect_kinds(answer, "12CEZ")
        expect(error_of(answer) == "55000", f"{answer}")
        c.run("ROLLBACK")
        c.send(query("BEGIN"), parse("SELECT 1"), bind(), execute(), execute(), SYNC,
               query("COMMIT"))
        c.until_ready()
        expect_kinds(c.until_ready(), "12DCCZ")
        c.until_ready()


def test_portals_end_with_their_transaction(server):
    """After Sync outside a block, and after COMMIT, a portal is gone."""
    with Client(server) as c:
        c.send(parse("SELECT 1", "s"), bind(portal="p", statement="s"), SYNC, execute("p"), SYNC)
        expect_kinds(c.until_ready(), "12Z")
        expect(error_of(c.until_ready()) == "34000", "the portal is still there")
        c.send(query("BEGIN"), bind(portal="p", statement="s"), SYNC, query("COMMIT"),
               bind(portal="p", statement="s"), execute("p"), SYNC)
        c.until_ready()
        expect_kinds(c.until_ready(), "2Z")
        c.until_ready()
        expect_kinds(c.until_ready(), "2DCZ")


def test_names(server):
    """Names of statements and portals: taken, unknown, closed."""
    with Client(server) as c:
        c.send(parse("SELECT 1", "n"), SYNC, parse("SELECT 2", "n"), SYNC)
        c.until_ready()
        expect(error_of(c.until_ready()) == "42P05", "a second n")
        c.send(query("BEGIN"), bind(portal="p", statement="n"),
               bind(portal="p", statement="n"), SYNC)
        c.until_ready()
        expect(error_of(c.until_ready()) == "42P03", "a second p")
        c.run("ROLLBACK")
        c.send(close("S", "n"), close("P", "unknown"), bind(statement="n"), SYNC)
        answer = c.until_ready()
        expect_kinds(answer, "33EZ")
        expect(error_of(answer) == "26000", "n is still there")


def test_error_skips_to_sync(server):
    """After an error everything up to Sync is dropped; the next request works."""
    with Client(server) as c:
        c.send(parse("SELEC 1"), bind(), describe("P"), execute(), query("SELECT 1"), SYNC,
               query("SELECT 2"))
        answer = c.until_ready()
        expect_kinds(answer, "EZ")
        expect(error_of(answer) == "42601", f"{answer}")
        expect_kinds(c.until_ready(), "TDCZ")


def test_wrong_order(server):
    """Bind without Parse, Execute without Bind, Describe of nothing: errors, not ends."""
    with Client(server) as c:
        for wrong, code in ((bind(statement="none"), "26000"), (execute("none"), "34000"),
                            (describe("S", "none"), "26000"), (describe("P", "none"), "34000"),
                            (describe("X", ""), "08P01"), (close("Y", ""), "08P01"),
                            (message("d", b"data"), None), (message("c"), None),
                            (message("f", "reason"), None)):
            c.send(wrong, SYNC)
            expect(error_of(c.until_ready()) == code, f"{wrong}")
        expect(c.value("SELECT 1") == "1", "not alive")


def test_bind_errors(server):
    """Wrong numbers of parameters and formats, bad values, with PostgreSQL's codes."""
    with Client(server) as c:
        c.send(parse("SELECT $1::int, $2::int", "two"), SYNC)
        c.until_ready()
        for values, formats, code in (([b"1"], (), "08P01"), ([b"1", b"2", b"3"], (), "08P01"),
                                      ([b"1", b"2"], (0, 0, 0), "08P01"),
                                      ([b"1", b"2"], (7,), "22023"),
                                      ([b"1", b"x"], (), "22P02"),
                                      ([b"1", b"\xff"], (), "22021"),
                                      ([b"1", b"12345"], (0, 1), "22P03")):
            c.send(bind(values, statement="two", formats=formats), SYNC)
            answer = c.until_ready()
            expect(error_of(answer) == code, f"{values} {formats}: {answer}")


def test_pipeline_is_one_transaction(server):
    """Requests before one Sync are one transaction."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS piped; CREATE TABLE piped (a int PRIMARY KEY)")
        one = parse("INSERT INTO piped VALUES ($1)", types=(23,))
        c.send(one, bind([b"1"]), execute(), bind([b"2"]), execute(), bind([b"1"]), execute(),
               bind([b"3"]), execute(), SYNC)
        answer = c.until_ready()
        expect_kinds(answer, "12C2C2EZ")
        expect(c.value("SELECT count(*) FROM piped") == "0", "rows stayed")
        c.send(one, bind([b"1"]), execute(), bind([b"2"]), execute(), SYNC)
        expect_kinds(c.until_ready(), "12C2CZ")
        expect(c.value("SELECT count(*) FROM piped") == "2", "rows are missing")


def test_long_pipeline(server):
    """Ten thousand requests sent at once are answered in order."""
    with Client(server) as c:
        requests = [parse("SELECT $1::int", "s"), SYNC]
        for i in range(10000):
            requests += [bind([str(i).encode()], statement="s"), execute(), SYNC]
        c.send(*requests)
        c.until_ready()
        for i in range(10000):
            rows = [m for m in c.until_ready() if m.kind == "D"]
            expect(rows[0].columns() == [str(i).encode()], f"{i}: {rows}")


def test_flush_answers_at_once(server):
    """Flush sends what is there, without Sync."""
    with Client(server) as c:
        c.send(parse("SELECT 7"), bind(), execute(), FLUSH)
        expect_kinds(c.until("C"), "12DC")
        c.send(SYNC)
        expect_kinds(c.until_ready(), "Z")


def test_statements_begin_when_they_come(server):
    """Sent at once, each begins when the one before has ended; sent later, when it arrives."""
    ask = [parse("SELECT extract(epoch FROM statement_timestamp())::float8"), bind(), execute()]
    rest = [parse("SELECT pg_sleep(0.05)"), bind(), execute()]

    def times(messages):
        return [float(m.columns()[0]) for m in messages if m.kind == "D" and m.columns()[0]]

    with Client(server) as c, Client(server) as other:
        c.send(*ask, *rest, *ask, SYNC)
        first, second = times(c.until_ready())
        expect(second - first >= 0.05, f"{second - first} s apart")
        c.send(*ask, FLUSH)
        first = times(c.until("C"))[0]
        other.run("SELECT pg_sleep(0.05)")
        c.send(bind(), execute(), SYNC)
        second = times(c.until_ready())[0]
        expect(second - first >= 0.05, f"{second - first} s apart")


def test_now_outside_a_transaction_block(server):
    with Client(server) as client:
        for _ in range(2):
            client.send(parse("SELECT 'now' = now(), $1 = now(), 'today' = current_date"), bind([b"now"]), execute(), SYNC)
            row = client.until_ready()[2].columns()
            expect(row == [b"t"] * 3, row)
        expect(client.value("SELECT now() = statement_timestamp()") == "t", "a statement is older than its transaction")
        before = client.value("SELECT now()")
        client.rows("PREPARE p AS SELECT 'now'::timestamptz")
        expect(client.value("EXECUTE p") != before, "PREPARE has read the time of the transaction before it")


def test_a_parameter_sees_another_sessions_definitions(server):
    with Client(server) as client, Client(server) as other:
        other.rows("CREATE TYPE growing AS ENUM (); CREATE TYPE widened AS (a int); CREATE TABLE replaced ()")
        for kind, change, value in [("growing", "ALTER TYPE growing ADD VALUE 'a'", b"a"),
                                    ("growing[]", "ALTER TYPE growing RENAME VALUE 'a' TO 'b'", b"{b}"),
                                    ("widened", "ALTER TYPE widened ADD ATTRIBUTE b int", b"(1,2)"),
                                    ("regclass", "ALTER TABLE replaced RENAME TO former; CREATE TABLE replaced ()", b"replaced"),
                                    ("regrole", "CREATE ROLE newcomer", b"newcomer")]:
            client.send(parse(f"SELECT $1::{kind}::text"), SYNC)
            client.until_ready()
            other.rows(change)
            client.send(bind([value]), execute(), SYNC)
            answer = client.until_ready()
            expect(kinds(answer) == "2DCZ" and answer[1].columns() == [value], answer)


def test_a_failed_transaction_describes_no_rows(server):
    with Client(server) as client:
        client.rows("CREATE TEMP TABLE undescribed (a int); PREPARE reads AS SELECT 1; PREPARE writes AS DELETE FROM undescribed")
        client.run("BEGIN; SELECT 1 / 0")
        client.send(describe("S", "reads"), SYNC, describe("S", "writes"), SYNC)
        expect(error_of(client.until_ready()) == "25P02", "a query is described")
        expect(kinds(client.until_ready()) == "tnZ", "a statement without a result is not described")


def test_failed_transaction(server):
    """25P02 in both protocols until ROLLBACK; COMMIT answers ROLLBACK."""
    with Client(server) as c:
        c.run("BEGIN")
        c.run("SELECT 1/0")
        expect(c.run("SELECT 1")[-1].body == b"E", "status is not E")
        expect(error_of(c.run("SELECT 1")) == "25P02", "simple")
        c.send(parse("SELECT 1"), SYNC)
        expect(error_of(c.until_ready()) == "25P02", "extended")
        c.send(parse("COMMIT"), bind(), execute(), SYNC)
        answer = c.until_ready()
        expect([m.body for m in answer if m.kind == "C"] == [b"ROLLBACK\0"], f"{answer}")
        expect(answer[-1].body == b"I", "status is not I")


def test_plan_follows_changes(server):
    """A prepared statement sees changed tables; its columns may not change."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS follow; CREATE TABLE follow (a int, b int)")
        c.run("INSERT INTO follow VALUES (1, 2)")
        c.send(parse("SELECT b FROM follow WHERE a = $1", "f"),
               parse("SELECT * FROM follow", "star"), SYNC)
        c.until_ready()
        for i in range(3):
            c.run(f"ALTER TABLE follow ADD COLUMN c{i} int")
            c.send(bind([b"1"], statement="f"), execute(), SYNC)
            rows = [m.columns() for m in c.until_ready() if m.kind == "D"]
            expect(rows == [[b"2"]], f"{rows}")
        c.send(bind(statement="star"), execute(), SYNC)
        expect(error_of(c.until_ready()) == "0A000", "columns have changed")


def test_deallocate_from_itself(server):
    """A statement may drop every statement while it runs as one of them."""
    with Client(server) as c:
        for text in ("DEALLOCATE ALL", "DISCARD ALL", "DEALLOCATE self"):
            c.send(parse(text, "self"), bind(statement="self"), execute(), SYNC)
            expect(error_of(c.until_ready()) is None, text)
            c.send(close("S", "self"), SYNC)
            c.until_ready()


def test_copy(server):
    """COPY both ways; CopyFail; wrong messages in the middle; an error in the data."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS copied; CREATE TABLE copied (a int, b text)")
        c.send(query("COPY copied FROM STDIN"))
        expect_kinds(c.until("G"), "G")
        c.send(message("d", b"1\tone\n2\tt"), message("d", b"wo\n3\t\\N\n"), message("c"))
        expect_kinds(c.until_ready(), "CZ")
        c.send(query("COPY copied TO STDOUT"))
        answer = c.until_ready()
        expect_kinds(answer, "HdddcCZ")
        data = b"".join(m.body for m in answer if m.kind == "d")
        expect(data == b"1\tone\n2\ttwo\n3\t\\N\n", f"{data}")
        for wrong, code in ((message("f", "no more"), "57014"),
                            (message("d", b"x\ty\n") + message("c"), "22P02"),
                            (message("d", b"4\n") + message("c"), "22P04")):
            c.send(query("COPY copied FROM STDIN"))
            c.until("G")
            c.send(wrong)
            answer = c.until_ready()
            expect(error_of(answer) == code, f"{wrong}: {answer}")
            expect(c.value("SELECT count(*) FROM copied") == "3", "rows of a failed COPY")


def test_copy_reads_rows_while_they_arrive(server):
    """psql sends small messages. They must not pile up in memory until CopyDone."""
    with Client(server) as c, Client(server) as other:
        c.run("CREATE TABLE arriving (a int)")
        c.send(query("COPY arriving FROM STDIN"))
        c.until("G")
        c.send(message("d", b"wrong\n"))
        for _ in range(40):
            c.send(message("d", b"1234567\n" * 1024))
            other.value("SELECT 1")  # lets the server read each message by itself
        expect(error_of(c.until_ready()) == "22P02", "the error must come before CopyDone")


def test_copy_that_waits(server):
    """Rows for which a lock must be waited for are given again, also where many rows become a load."""
    count = 60_000
    data = b"".join(b"%d\n" % i for i in range(count))
    for held in (10, 32_767, 33_000, 35_000, 50_000):
        with Client(server) as c, Client(server) as other:
            c.run("DROP TABLE IF EXISTS waits; CREATE TABLE waits (a int UNIQUE)")
            other.run(f"BEGIN; INSERT INTO waits VALUES ({held})")
            c.send(query("COPY waits FROM STDIN"))
            c.until("G")
            c.send(message("d", data), message("c"))
            wait_for(lambda: other.value("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0",
                     "COPY does not wait")
            other.run("ROLLBACK")
            expect_kinds(c.until_ready(), "CZ")
            expect(c.rows("SELECT count(*), sum(a) FROM waits") ==
                   [[str(count), str(count * (count - 1) // 2)]], f"{held}: other rows")
            expect(c.value("SELECT rows > 0 FROM dbaspot.tiers"
                           " WHERE table_name = 'waits' AND tier = 'files'") == "t", "no load")


def test_copied_rows_become_columns(server):
    """COPY writes its first rows as rows; they follow the others into files once no snapshot is older."""
    for meanwhile in ("SELECT pg_sleep(2)", "CHECKPOINT"):
        with Client(server) as c, Client(server) as old:
            c.run("DROP TABLE IF EXISTS copied3; CREATE TABLE copied3 (a int PRIMARY KEY)")
            old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            c.send(query("COPY copied3 FROM STDIN"))
            c.until("G")
            c.send(message("d", b"".join(b"%d\n" % i for i in range(100000))), message("c"))
            expect_kinds(c.until_ready(), "CZ")
            c.rows(meanwhile)
            old.run("COMMIT")
            wait_for(lambda: c.rows("SELECT tier, rows FROM dbaspot.tiers WHERE table_name = 'copied3'")
                     == [["files", "100000"]], "all rows to be in files")


def test_copy_of_a_query_that_waits_begins_once(server):
    with Client(server) as first, Client(server) as second:
        first.rows("CREATE TABLE awaited (id int PRIMARY KEY, n int); INSERT INTO awaited VALUES (1, 0), (2, 0)")
        for text, wanted in (("UPDATE awaited SET n = n + 10 WHERE id = 2 RETURNING n", [b"11\n"]),
                             ("SELECT n FROM awaited WHERE id = 2 FOR UPDATE", [b"12\n"]),
                             ("SELECT n FROM awaited ORDER BY id FOR UPDATE", [b"0\n", b"13\n"])):
            first.rows("BEGIN; UPDATE awaited SET n = n + 1 WHERE id = 2")
            second.send(query(f"COPY ({text}) TO STDOUT"))
            wait_for(lambda: first.value("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0", "the wait")
            first.rows("COMMIT")
            answer = second.until_ready()
            expect("".join(m.kind for m in answer) == f"H{'d' * len(wanted)}cCZ", answer)
            expect([m.body for m in answer if m.kind == "d"] == wanted, answer)


def test_copy_in_extended_protocol(server):
    """COPY FROM through Execute: Sync within the data is ignored, one ends it."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS copied2; CREATE TABLE copied2 (a int)")
        c.send(parse("COPY copied2 FROM STDIN"), bind(), execute(), SYNC)
        expect_kinds(c.until("G"), "12G")
        c.send(message("d", b"1\n2\n"), message("c"), SYNC)
        expect_kinds(c.until_ready(), "CZ")
        expect(c.value("SELECT count(*) FROM copied2") == "2", "rows are missing")


def test_error_position_counts_characters(server):
    """P is the character, not the byte, where the error lies."""
    with Client(server) as c:
        answer = c.run("SELECT 'äöü', nothing")
        fields = answer[0].fields()
        expect(fields["C"] == "42703" and fields["P"] == "15", f"{fields}")


def test_function_call_message(server):
    """The old function call interface is refused, and the session goes on."""
    with Client(server) as c:
        c.send(message("F", int32(1), int16(0), int16(0), int16(0)))
        expect(error_of(c.until_ready()) == "0A000", "not refused")
        expect(c.value("SELECT 1") == "1", "not alive")


def test_many_parameters(server):
    """65,535 parameters are the most that the protocol can carry."""
    count = 65535
    with Client(server) as c:
        text = "SELECT " + " + ".join(f"${i + 1}::int" for i in range(100))
        c.send(parse(text), bind([b"1"] * 100), execute(), SYNC)
        rows = [m.columns() for m in c.until_ready() if m.kind == "D"]
        expect(rows == [[b"100"]], f"{rows}")
        c.send(parse("SELECT 1 WHERE 1 IN (" + ",".join(f"${i + 1}" for i in range(count)) + ")",
                     types=[23] * count), bind([b"1"] * count), execute(), SYNC)
        answer = c.until_ready()
        expect(kinds(answer) == "12DCZ", f"{answer}")


def test_half_closed(server):
    """A client that has said all and closed its side still gets its answer."""
    with Client(server) as c:
        c.send(query("SELECT pg_sleep(0.2)"), query("SELECT 2"))
        c.socket.shutdown(1)
        answer = c.until_closed()
        expect(kinds(answer) == "TDCZTDCZ", f"{answer}")


def test_statements_leave_nothing(server):
    """A long session needs no more memory than a short one. AddressSanitizer keeps some of what is freed."""
    options = os.environ.get("ASAN_OPTIONS", "")
    os.environ["ASAN_OPTIONS"] = options + ":quarantine_size_mb=1:thread_local_quarantine_size_kb=64"
    os.environ["ASAN_OPTIONS"] += ":detect_stack_use_after_return=0"  # each thread's fake stack fills slowly
    try:
        own = Server(server.program)
    finally:
        os.environ["ASAN_OPTIONS"] = options
    with own, Client(own) as c:
        c.run("create table kept (a int primary key, b text)")

        def work(first, count):
            for i in range(first, first + count):
                c.run(f"insert into kept values ({i}, 'x'); select b from kept where a = {i}; delete from kept")
                c.send(parse(f"select a + {i} from kept where b = $1"), bind([b"x"]), execute(), SYNC)
                c.until_ready()

        work(0, 300)
        before = own.memory_kib()
        work(300, 1000)
        expect(own.memory_kib() - before < 4096, f"{own.memory_kib() - before} KiB more")


def test_a_client_that_has_gone(server):
    """Its statement ends, even if it has nothing to send."""
    with Client(server) as c:
        gone = Client(server)
        gone.send(query("SELECT count(*) FROM generate_series(1, 1000000) a, generate_series(1, 1000000) b "
                        "WHERE a + b < 0"))
        others = f"SELECT count(*) FROM pg_stat_activity WHERE pid = {gone.pid}"
        wait_for(lambda: c.value(others + " AND state = 'active'") == "1", "the statement to begin")
        gone.close()
        wait_for(lambda: c.value(others) == "0", "the session to end")


def test_a_join_of_many_rows_streams(server):
    """Every row meets every other one: what the client does not read is not made, either."""
    with Server(server.program) as own, Client(own) as c:
        c.run("CREATE TABLE many (k int PRIMARY KEY, v text); "
              "INSERT INTO many SELECT g, 'row ' || g FROM generate_series(1, 70000) g")
        before = own.memory_kib()
        with Client(own) as reader:
            reader.send(query("SELECT * FROM many a, many b"))
            reader.until("D")
            time.sleep(3)
            grown = own.memory_kib() - before
        expect(grown < 200 << 10, f"{grown} KiB more")


def test_clients_that_do_not_read(server):
    """However many there are, others get their answers."""
    with Server(server.program, "--threads", "2", "--work-mem", "1MB") as own, Client(own) as c:
        c.run("CREATE TABLE many (k int PRIMARY KEY, v text); "
              "INSERT INTO many SELECT g, 'row ' || g FROM generate_series(1, 70000) g")
        clients = [Client(own) for _ in range(70)]
        for client in clients:
            client.send(query("SELECT * FROM many a, many b"))
        for client in clients:
            client.until("D")
        time.sleep(1)
        expect(c.value("SELECT count(*) FROM many WHERE v LIKE '%9%'") == "24073", "another answer")
        for client in clients:
            client.close()


def test_terminate(server):
    """X ends the connection; what came before it is done."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS last; CREATE TABLE last (a int)")
        c.send(query("INSERT INTO last VALUES (1)"), message("X"))
        c.until_closed()
    with Client(server) as c:
        expect(c.value("SELECT count(*) FROM last") == "1", "the insert is lost")


if __name__ == "__main__":
    main(Server)
