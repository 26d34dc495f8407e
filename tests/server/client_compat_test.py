#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What drivers rely on: encodings, ParameterStatus, pipelining, shared snapshots, passwords and
COPY's files. Expected values are PostgreSQL 15's.

    tests/server/client_compat_test.py DBASPOT [TEST...]
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True

import wire  # noqa: E402
from wire import Client, Server, error_of, expect, int32, message, query  # noqa: E402


def same(found, wanted):
    expect(found == wanted, f"{found!r}, not {wanted!r}")


def first(answer, kind):
    return next(m for m in answer if m.kind == kind)


def reports(answer):
    return dict(m.body.decode().split("\0")[:2] for m in answer if m.kind == "S")


def copy_in(client, sql, data):
    """Sends the data one byte a message."""
    client.send(query(sql), *(message("d", bytes([byte])) for byte in data), message("c"))
    return client.until_ready()


def test_encoding_names_ignore_punctuation(server):
    for name, canonical in [("'utf-8'", "UTF8"), ("sql_ascii", "SQL_ASCII"), ("ISO-8859-1", "LATIN1")]:
        with Client(server, client_encoding=name) as c:
            same(reports(c.greeting)["client_encoding"], canonical)
    with Client(server, start=False) as c:
        c.send(c.startup(application_name="a", client_encoding="none"))
        same([m.kind for m in c.until_closed() if m.kind != "R"], ["E"])


def test_messages_are_converted(server):
    with Client(server, client_encoding="LATIN1") as c:
        answer = c.run(b"SELECT '\xf6' AS \xe4, ascii('\xf6'), NULL\0")
        same(first(answer, "T").body[2:4], b"\xe4\0")
        same(first(answer, "D").columns(), [b"\xf6", b"246", None])
        expect(b'"\xf6"' in first(c.run(b"TABLE \xf6\0"), "E").body, "the error is in UTF-8")
        same(error_of(c.run("SELECT chr(8364)")), "22P05")
        array = b"".join(map(int32, [1, 0, 25, 1, 1, 1])) + b"\xf6"
        c.send(wire.parse("SELECT $1, ascii($1[1]), $2", types=[1009, 17]),
               wire.bind([array, b"\xf6"], formats=[1], results=[1]), wire.execute(), wire.SYNC)
        same(first(c.until_ready(), "D").columns(), [array, int32(246), b"\xf6"])


def test_copy_converts_before_it_splits(server):
    with Client(server) as c:
        c.rows("CREATE TEMP TABLE t (a text, b text)")
        line = "表\tソ\n".encode("shift_jis")  # each ends in the byte of a backslash
        same(error_of(copy_in(c, "COPY t FROM STDIN (ENCODING 'SJIS')", line)), None)
        same(c.rows("TABLE t"), [["表", "ソ"]])
        same(first(c.run("COPY t TO STDOUT (ENCODING 'SJIS')"), "d").body, line)
        error = first(copy_in(c, "COPY t FROM STDIN (ENCODING 'WIN1252')", b"a\tb\n\x81\n"), "E")
        same((error.fields()["C"], error.fields()["W"]), ("22P05", "COPY t, line 2"))


def test_copy_names_the_line_that_breaks_a_constraint(server):
    with Client(server) as c:
        c.rows("""BEGIN; CREATE TABLE plain (a int PRIMARY KEY, b int UNIQUE CHECK (b < 100), c int NOT NULL);
                  CREATE TABLE parted (LIKE plain INCLUDING CONSTRAINTS, PRIMARY KEY (a)) PARTITION BY RANGE (a);
                  CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10);
                  CREATE TABLE high PARTITION OF parted FOR VALUES FROM (10) TO (20); SAVEPOINT empty""")
        for table, condition, bad in [("plain", "", "11,4,0"), ("plain", "", "4,1,0"), ("plain", "", "4,100,0"),
                                      ("plain", "", "4,4,"), ("plain", "WHERE a <> 2", "11,4,0"),
                                      ("parted", "", "11,4,0"), ("parted", "", "2,4,0"), ("parted", "", "30,4,0")]:
            data = f"11,1,0\n2,2,0\n13,3,0\n{bad}\n5,5,0\n".encode()
            error = first(copy_in(c, f"COPY {table} FROM STDIN CSV {condition}", data), "E").fields()
            same(error["W"], f"COPY {table}, line 4")
            c.rows("ROLLBACK TO empty")


def test_copy_reads_every_line_end(server):
    with Client(server) as c:
        c.rows("CREATE TEMP TABLE t (id int, city text)")
        for end in [b"\r", b"\r\n", b"\n"]:
            lines = [b"id,city", b'1,"Os\nlo"', b"2,Bern", b""]
            copy_in(c, "COPY t FROM STDIN CSV HEADER", end.join(lines))
            same(c.rows("DELETE FROM t RETURNING *"), [["1", "Os\nlo"], ["2", "Bern"]])
        error = first(copy_in(c, "COPY t FROM STDIN CSV HEADER", b"id,city\n1,a\n2\n"), "E").fields()
        same((error["M"], error["W"]), ('missing data for column "city"', 'COPY t, line 3: "2"'))
    script = b"CREATE TABLE t (a int);\r\nCOPY t FROM stdin;\r\n7\r\n\\.\r\nTABLE t;\r\n"
    same(subprocess.check_output([server.program, "shell", "-XqAt"], input=script), b"7\n")
    script = b"-- comment\rSELECT 8;\r"
    same(subprocess.check_output([server.program, "shell", "-XqAt"], input=script), b"8\n")


def test_copy_uses_pipes_and_devices(server):
    pipe, file = Path(server.directory, "pipe"), Path(server.directory, "file")
    os.mkfifo(pipe)
    with Client(server) as c:
        c.send(query(f"CREATE TEMP TABLE t (a int); COPY t FROM '{pipe}'"))
        pipe.write_text("1\n")
        same(error_of(c.until_ready()), None)
        c.send(query(f"COPY t TO '{pipe}'; COPY t TO '/dev/null'; COPY t TO '{file}'"))
        same(pipe.read_text(), "1\n")
        same(error_of(c.until_ready()), None)
        same(file.stat().st_mode & 0o777, 0o644)
        c.rows("SET statement_timeout = 100")
        same(error_of(c.run(f"COPY t FROM '{pipe}'")), "57014")


def test_settings_that_go_back_are_reported(server):
    with Client(server) as c:
        for change, undo in [("BEGIN; SET", "ROLLBACK"), ("BEGIN; SET LOCAL", "COMMIT"),
                             ("SET", "RESET ALL"), ("SET", "DISCARD ALL"),
                             ("BEGIN; SAVEPOINT s; SET", "ROLLBACK TO s")]:
            same(reports(c.run(change + " datestyle = 'SQL, DMY'")), {"DateStyle": "SQL, DMY"})
            same(reports(c.run(undo)), {"DateStyle": "ISO, MDY"})
        expect(["jit", "off"] in [row[:-1] for row in c.rows("SET jit = off; SHOW ALL")], "SHOW ALL")


def test_an_answer_does_not_wait_for_the_next_statement(server):
    with Client(server) as holder, Client(server) as c:
        holder.rows("SELECT pg_advisory_lock(1)")
        c.send(query("SELECT 1"), query("SELECT pg_advisory_lock(1)"))
        same(wire.kinds(c.until_ready()), "TDCZ")
        same(error_of(holder.run("SELECT pg_terminate_backend(pg_backend_pid())")), "57P01")
        same(wire.kinds(c.until_ready()), "TDCZ")


def test_an_exported_snapshot_outlives_later_changes(server):
    with Client(server) as exporter, Client(server) as c:
        c.rows("CREATE TABLE shared AS SELECT 1 AS a")
        name = exporter.value("BEGIN; SELECT pg_export_snapshot()")
        c.rows("UPDATE shared SET a = 2")
        c.rows("VACUUM shared")
        read = f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{name}'; TABLE shared"
        same(c.value(read + "; COMMIT"), "1")
        exporter.rows("COMMIT")
        same(error_of(c.run(read)), "22023")


def test_passwords_are_prepared_as_libpq_does(server):
    with (tempfile.TemporaryDirectory() as sockets, Server(server.program, "--socket", sockets) as own,
          Client(own) as c):
        same(Path(sockets, f".s.PGSQL.{own.port}").stat().st_mode & 0o666, 0o666)
        for password in ["love\u2764\ufe0f😀", "x²😀", "שלום²", "a\u200bb", "x²", "א\u00adב"]:
            c.rows(f"ALTER ROLE postgres PASSWORD '{password}'")
            url = f"host=127.0.0.1 port={own.port} user=postgres dbname=postgres password={password}"
            same(subprocess.check_output(["psql", "-XwAt", url, "-c", "SELECT 1"]), b"1\n")


def test_sessions_start_with_the_defaults_of_role_and_database(server):
    show = "SELECT current_setting('app.a'), current_setting('app.b'), current_setting('app.c'), current_setting('TimeZone')"
    with Client(server) as c:
        c.rows("CREATE DATABASE tuned")
        c.rows("""CREATE ROLE tuned LOGIN; ALTER DATABASE tuned SET app.a = 1; ALTER DATABASE tuned SET app.b = 1;
            ALTER ROLE tuned IN DATABASE tuned SET app.c = 3; ALTER ROLE tuned SET app.b = 2;
            ALTER ROLE tuned SET app.c = 2; ALTER ROLE tuned SET timezone = 'Asia/Tokyo'""")
    for parameters, zone in [({}, "Asia/Tokyo"), ({"timezone": "UTC"}, "UTC")]:
        with Client(server, user="tuned", database="tuned", **parameters) as c:
            for before in ["", "SET app.c = 9; RESET ALL; "]:
                expect(c.rows(before + show) == [["1", "2", "3", zone]], str(c.rows(show)))


wire.main(Server)
