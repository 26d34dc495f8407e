#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Large objects through the FunctionCall message: streaming, concurrency, recovery and dumps."""

import os
import random
import re
import subprocess
import tempfile
from pathlib import Path

import wire
from wire import Client, Server, error_of, expect, int16, int32, kinds, main, message, query, wait_for

LOREAD, LOWRITE = 954, 955
PIECE_BYTES = 256 << 10
PIECES = (4 << 30 if os.environ.get("SOAK") else 16 << 20) // PIECE_BYTES


def call(client, function, *arguments):
    values = [int32(len(argument)) + argument for argument in arguments]
    client.send(message("F", int32(function), int16(1), int16(1), int16(len(values)), *values, int16(1)))
    return client.until_ready()


def piece(number):
    return random.Random(number).randbytes(PIECE_BYTES)


def expect_bounded_memory(server, phase):
    """The peak resident size, which includes mapped spill files. Sanitizers add their own."""
    process = Path(f"/proc/{server.process.pid}")
    peak_mib = int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]) >> 10
    print(f"{phase}: peak of {peak_mib} MiB")
    expect(peak_mib <= 256 or "san.so" in (process / "maps").read_text(), "more than memory_limit")


def test_a_stream_survives_a_crash(program):
    wire.START_SECONDS_MAX += PIECES // 16  # recovery replays the whole object
    with tempfile.TemporaryDirectory() as directory:
        server = Server(program, "--memory-limit", "256MB", directory=directory)
        try:
            with Client(server) as c:
                c.socket.settimeout(600)
                c.rows("BEGIN; SELECT lo_open(lo_create(1), 131072)")
                for number in range(PIECES):
                    answer = call(c, LOWRITE, int32(0), piece(number))
                    expect(kinds(answer) == "VZ", answer)
                c.rows("COMMIT")
            expect_bounded_memory(server, "writing")
        finally:
            server.process.kill()
            server.process.wait()
        with Server(program, "--memory-limit", "256MB", directory=directory) as server, Client(server) as c:
            c.rows("BEGIN READ ONLY; SELECT lo_open(1, 262144)")
            for number in range(PIECES):
                expect(call(c, LOREAD, int32(0), int32(PIECE_BYTES))[0].body[4:] == piece(number), f"piece {number}")
            expect_bounded_memory(server, "recovery and reading")


def test_malformed_calls_are_errors(program):
    body = int32(LOREAD) + int16(1) + int16(1) + int16(2) + (int32(4) + int32(0)) * 2 + int16(1)
    with Server(program) as server, Client(server) as c:
        for at in range(len(body)):
            for damaged in body[:at], body[:at] + b"\xff" + body[at + 1:]:
                c.send(message("F", damaged))
                expect(kinds(c.until_ready()) == "EZ", damaged)
        text = b"'); SELECT '\\"
        expect(call(c, 871, text)[0].body[4:] == text, "upper() changed its argument")
        expect(c.value("SELECT inet_server_port()") == str(server.port), "wrong port")


def test_writers_wait_and_readers_see_one_version(program):
    with Server(program) as server, Client(server) as first, Client(server) as second, Client(server) as reader:
        first.rows("SELECT lo_from_bytea(1, '--')")
        first.rows("BEGIN; SELECT lo_put(1, 0, 'a')")
        second.send(query("SELECT lo_put(1, 1, 'b')"))
        wait_for(lambda: reader.rows("SELECT FROM pg_locks WHERE NOT granted"), "the second writer to wait")
        expect(reader.value("BEGIN; SELECT loread(lo_open(1, 262144), 1)") == "\\x2d", "an uncommitted write was read")
        first.rows("COMMIT")
        expect(error_of(second.until_ready()) is None, "the second writer failed")
        expect(first.value("SELECT lo_get(1)") == "\\x6162", "a write was lost")
        expect(error_of(reader.run("SELECT loread(0, 1)")) == "40001", "two versions were mixed")


def test_a_dump_restores(program):
    with Server(program) as server, Client(server) as c:
        for statement in ("CREATE DATABASE copy", "CREATE ROLE reader",
                          "SELECT lo_from_bytea(4000000000, repeat('abc', 20000)::bytea)",
                          "GRANT SELECT ON LARGE OBJECT 4000000000 TO reader", "COMMENT ON LARGE OBJECT 4000000000 IS 'c'",
                          "CREATE TABLE t (a int); GRANT UPDATE (a) ON t TO reader"):
            c.rows(statement)
        target = ["-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres", "-d"]
        dump = subprocess.check_output(["pg_dump", "-Fc", *target, "postgres"])
        subprocess.run(["pg_restore", "-e", *target, "copy"], input=dump, check=True)
        state = ("SELECT *, md5(lo_get(oid)), obj_description(oid, 'pg_largeobject'), "
                 "has_any_column_privilege('reader', 't', 'update') FROM pg_largeobject_metadata")
        c.rows("CREATE DATABASE clone TEMPLATE copy")
        c.rows("DROP DATABASE copy")
        with Client(server, database="clone") as copy:
            expect(copy.rows(state) == c.rows(state), copy.rows(state))
        for statement in ("DROP DATABASE clone", "SELECT lo_unlink(4000000000)", "DROP TABLE t", "DROP ROLE reader"):
            c.rows(statement)


if __name__ == "__main__":
    main()
