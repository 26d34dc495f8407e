#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients that mean no good: garbage, lengths that lie, texts without end, clients that do not read.
The server refuses, stays small, goes on serving the others, and ends cleanly.

    tests/server/hostile_test.py DBASPOT [TEST...]
"""

import os
import random
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

sys.dont_write_bytecode = True

from wire import (SYNC, Client, Refused, Server, bind, close, describe, error_of, execute, expect, int32,
                  kinds, main, message, parse, query, wait_for)  # noqa: E402

CONNECTIONS = 1000
GROWTH_KIB_MAX = 300 * 1024


def prepare(program):
    """One server for all, so that what one leaves behind hits the next."""
    return Server(program, "--max-connections", str(CONNECTIONS + 50))


def alive(server):
    """A well-behaved client is served, and soon."""
    started = time.monotonic()
    with Client(server) as c:
        expect(c.value("SELECT 40 + 2") == "42", "a wrong answer")
    expect(time.monotonic() - started < 10, "it was slow")


def test_garbage_before_startup(server):
    """Other protocols, random bytes, lengths that lie."""
    rng = random.Random(1)
    for data in (b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", b"\x16\x03\x01\x02\x00\x01\x00\x01",
                 b"\0" * 100, b"\xff" * 100, int32(0), int32(7) + b"xxx", int32(2000000000),
                 int32(-1), int32(8) + int32(196608), int32(9) + int32(196608) + b"\0",
                 int32(12) + int32(196608) + b"user", int32(12) + int32(80877102) + int32(1),
                 int32(16) + int32(80877102) + int32(1) + int32(2), b"",
                 *[rng.randbytes(rng.randrange(1, 300)) for _ in range(200)]):
        with Client(server, start=False) as c:
            c.send(data)
            c.socket.shutdown(socket.SHUT_WR)
            c.until_closed()
    alive(server)


def test_lengths_that_lie(server):
    """Impossible lengths end the connection; a large one is waited for, not allocated."""
    for length in (0, 3, -1, -2147483648, 2147483647, 0x40000000):
        with Client(server) as c:
            c.send(b"Q" + int32(length) + b"SELECT 1\0")
            expect(error_of(c.until_closed()) == "08P01", f"{length}")
    before = server.memory_kib()
    clients = [Client(server) for _ in range(50)]
    for c in clients:
        c.send(b"Q" + int32(0x3fffffff) + b"SELECT 1")
    alive(server)
    expect(server.memory_kib() - before < GROWTH_KIB_MAX, "memory for what never came")
    for c in clients:
        c.close()


def test_fields_that_lie(server):
    """Counts and lengths inside messages that go beyond them."""
    with Client(server) as c:
        for wrong in (message("P", b"no terminator"), message("P", "a", "SELECT 1", b"\xff\xff"),
                      message("P", "a", "SELECT 1", b"\0\5" + int32(23)),
                      message("B", "", "", b"\0\0", b"\xff\xff"),
                      message("B", "", "", b"\xff\xff"), message("B", "", ""), message("B"),
                      message("B", "", "", b"\0\0\0\1" + int32(1000) + b"x"),
                      message("B", "", "", b"\0\0\0\1" + int32(-2)),
                      message("B", "", "", b"\0\0\0\0\xff\xff"), message("E"),
                      message("E", "p", b"\0\0"), message("D"), message("D", b"S"),
                      message("C"), message("C", b"P")):
            c.send(wrong, SYNC)
            expect(error_of(c.until_ready()) is not None, f"{wrong} was taken")
        c.send(message("Q", b"SELECT 1"))
        expect(error_of(c.until_ready()) == "08P01", "a query without its end")
        c.send(message("Q", b"SELECT 1\0SELECT 2\0"))
        expect(error_of(c.until_ready()) == "08P01", "bytes after the query's end")
        expect(c.value("SELECT 1") == "1", "not alive")
    for kind in "!\0z\xfeR1":
        with Client(server) as c:
            c.send(kind.encode("latin-1") + int32(4))
            expect(error_of(c.until_closed()) == "08P01", f"{kind!r}")


def test_invalid_text(server):
    """Bytes that are no UTF-8, anywhere: 22021."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS texts; CREATE TABLE texts (a text)")
        bad = b"'\xff\xfe'"
        for start in (message("Q", b"SELECT " + bad + b"\0"),
                      message("P", "", b"SELECT " + bad + b"\0", b"\0\0") + SYNC,
                      parse("SELECT $1::text") + bind([b"\xc3"]) + SYNC,
                      parse("SELECT $1::text") + bind([b"\xc3"], formats=(1,)) + SYNC,
                      parse("SELECT $1::text") + bind([b"a\0b"]) + SYNC,
                      query("COPY texts FROM STDIN") + message("d", b"\xe2\x28\xa1\n") +
                      message("c")):
            c.send(start)
            answer = c.until_ready()
            expect(error_of(answer) == "22021", f"{start}: {answer}")
        expect(c.value("SELECT count(*) FROM texts") == "0", "it is there all the same")


def deep_texts():
    """Texts whose depth or length is the attack."""
    n = 100_000
    yield "SELECT " + "(" * n + "1" + ")" * n
    yield "SELECT " + "(" * n
    yield "SELECT " + "+".join(["1"] * n)
    yield "SELECT " + "||".join(["'a'"] * n)
    yield "SELECT " + " AND ".join(["true"] * n)
    yield "SELECT 1 WHERE " + " OR ".join(f"1 = {i}" for i in range(n))
    yield "SELECT " + "NOT " * n + "true"
    yield "SELECT " + "- " * n + "1"
    yield "SELECT " + "(SELECT " * n + "1" + ")" * n
    yield "SELECT " + "CASE WHEN true THEN " * n + "1" + " END" * n
    yield "SELECT " + "ARRAY[" * n + "1" + "]" * n
    yield "SELECT " + "abs(" * n + "1" + ")" * n
    yield "SELECT 1" + "::int" * n
    yield "SELECT 1" + " UNION ALL SELECT 1" * 20_000
    yield "SELECT 1 FROM (SELECT 1) a" + ", (SELECT 1) b" * 5_000
    yield "SELECT * FROM " + "(SELECT * FROM " * 20_000 + "pg_class" + ") x" * 20_000
    yield "SELECT * FROM " + "(" * n + "pg_class" + ")" * n
    yield "WITH " + ", ".join(f"c{i} AS (SELECT 1)" for i in range(5_000)) + " SELECT 1"
    yield "SELECT 1 IN (" + ",".join(map(str, range(n))) + ")"
    yield "VALUES " + ",".join(f"({i})" for i in range(n))
    yield "SELECT " + ",".join(["1"] * 3_000)
    yield "SELECT '" + "x" * 20_000_000 + "'"
    yield "SELECT " + "x" * 1_000_000
    yield "SELECT 1" + ";SELECT 1" * 2_000
    yield "/*" * 3_000  # nested comments are quadratic in the grammar that is PostgreSQL's too
    yield "$" * n
    yield "SELECT " + "[" * n


def test_deep_texts(server):
    """Each is answered, by a result or an error; the session goes on, and so do others."""
    with Client(server) as c:
        c.socket.settimeout(120)
        for text in deep_texts():
            started = time.monotonic()
            answer = c.run(text)
            took = time.monotonic() - started
            expect(answer[-1].kind == "Z", f"{text[:60]} …: {answer[-1]}")
            if os.environ.get("VERBOSE"):
                print(f"  {took:6.2f} s {error_of(answer)} {text[:50]}")
            expect(c.value("SELECT 1") == "1", "not alive")
    alive(server)


def test_deep_texts_in_extended_protocol(server):
    """The same through Parse."""
    with Client(server) as c:
        c.socket.settimeout(120)
        for text in deep_texts():
            c.send(parse(text), describe("S"), SYNC)
            expect(c.until_ready()[-1].kind == "Z", f"{text[:60]} …")


def test_wide_tables(server):
    """1,600 columns are allowed, 1,601 are not; 1,664 results are, 1,665 are not."""
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS wide")
        columns = ", ".join(f"c{i} int" for i in range(1600))
        expect(error_of(c.run(f"CREATE TABLE wide ({columns})")) is None, "1,600 columns")
        expect(error_of(c.run(f"CREATE TABLE wider ({columns}, d int)")) == "54011", "1,601")
        values = ", ".join(str(i) for i in range(1600))
        expect(error_of(c.run(f"INSERT INTO wide VALUES ({values})")) is None, "the insert")
        expect(len(c.rows("SELECT * FROM wide")[0]) == 1600, "the select")
        c.run("UPDATE wide SET c1599 = 7")
        expect(c.value("SELECT c1599 FROM wide") == "7", "the update")
        expect(error_of(c.run("ALTER TABLE wide ADD COLUMN d int")) == "54011", "ADD COLUMN")
        expect(len(c.rows("SELECT " + ",".join(["1"] * 1664))[0]) == 1664, "1,664 results")
        expect(error_of(c.run("SELECT " + ",".join(["1"] * 1665))) == "54011", "1,665 results")
        expect(error_of(c.run("SELECT *, * FROM wide")) == "54011", "*, *")
        c.run("DROP TABLE wide")
        many = ", ".join(f"c{i} int" for i in range(3000))
        expect(error_of(c.run(f"CREATE TABLE wide ({many})")) == "54011", "3,000 columns")
        expect(error_of(c.run("CREATE TABLE narrow (a int)")) is None, "a table")
        expect(error_of(copy_in(c, "narrow", [b"1" + b"\t1" * 2999 + b"\n"])) == "22P04", "3,000 fields")
        values = ",".join(["1"] * 3000)
        expect(error_of(c.run(f"INSERT INTO narrow VALUES ({values})")) == "42601", "3,000 values")
        c.run("DROP TABLE narrow")


def test_client_that_does_not_read(server):
    """Large results for clients that never read: bounded memory, others served."""
    alive(server)
    before = server.memory_kib()
    clients = [Client(server, receive_buffer=4096) for _ in range(20)]
    for c in clients:
        c.send(query("SELECT repeat('x', 1000) FROM generate_series(1, 2000000)"))
    with Client(server) as other:
        for _ in range(20):
            started = time.monotonic()
            other.value("SELECT count(*) FROM generate_series(1, 1000)")
            expect(time.monotonic() - started < 5, "another client waits")
    time.sleep(1)
    growth = server.memory_kib() - before
    expect(growth < GROWTH_KIB_MAX, f"{growth} KiB more")
    for c in clients:
        c.close()
    alive(server)


def test_pipeline_that_does_not_read(server):
    """Requests without end whose answers are never read."""
    before = server.memory_kib()
    with Client(server, receive_buffer=4096) as c:
        request = query("SELECT repeat('x', 100000)") * 100
        c.socket.settimeout(2)
        try:
            for _ in range(10000):
                c.send(request)
        except TimeoutError:
            pass
        alive(server)
        growth = server.memory_kib() - before
        expect(growth < GROWTH_KIB_MAX, f"{growth} KiB more")


def test_slow_client(server):
    """A request that comes byte by byte, with others in between."""
    with Client(server, start=False) as c:
        for byte in c.startup() + query("SELECT 'slow'"):
            c.send(bytes([byte]))
        c.until_ready()
        rows = [m.columns() for m in c.until_ready() if m.kind == "D"]
        expect(rows == [[b"slow"]], f"{rows}")


def test_sync_flood(server):
    """Half a million Syncs and Flushes are answered."""
    count = 100_000
    with Client(server) as c:
        reader = threading.Thread(target=lambda: [c.receive() for _ in range(count)])
        reader.start()
        for _ in range(100):
            c.send((SYNC + message("H") * 4) * (count // 100))
        reader.join(60)
        expect(not reader.is_alive(), "not all were answered")


def test_messages_at_random(server):
    """Messages in any order, broken in any way, from a fixed seed."""
    rng = random.Random(7)
    good = [query("SELECT 1"), query("BEGIN"), query("ROLLBACK"), query("SELECT 1/0"), SYNC,
            parse("SELECT $1::int"), parse("SELECT 1", "s"), bind([b"1"]), bind(statement="s"),
            bind([b"x"]), execute(), execute("", 1), describe("S"), describe("P"),
            describe("S", "s"), close("S", "s"), close("P"), message("H"),
            query("COPY (SELECT 1) TO STDOUT"), query("COPY fuzz FROM STDIN"),
            message("d", b"1\n"), message("c"), message("f", "no"), query("")]
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS fuzz; CREATE TABLE fuzz (a int)")
    for _ in range(400):
        with Client(server) as c:
            data = b"".join(rng.choice(good) for _ in range(rng.randrange(1, 40)))
            if rng.random() < 0.5:
                broken = bytearray(data)
                for _ in range(rng.randrange(1, 6)):
                    broken[rng.randrange(len(broken))] = rng.randrange(256)
                data = bytes(broken)
            try:
                c.send(data)
                c.socket.shutdown(socket.SHUT_WR)
            except OSError:
                pass
            c.until_closed()
    alive(server)


def test_clients_that_vanish(server):
    """Connections reset in every state."""
    for i in range(200):
        c = Client(server, start=i % 4 != 0)
        if i % 4 == 1:
            c.send(query("SELECT repeat('x', 1000) FROM generate_series(1, 100000)"))
        elif i % 4 == 2:
            c.send(query("BEGIN"), parse("SELECT 1"), b"B" + int32(1000) + b"half")
        elif i % 4 == 3:
            c.send(query("SELECT pg_sleep(0.01)"))
        c.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        c.close()
    alive(server)


def test_many_connections(server):
    """A thousand sessions at once, each served; their memory is given back or small."""
    clients = []

    def served():
        try:
            clients.append(Client(server))
        except Refused:
            return False
        return True

    before = server.memory_kib()
    for _ in range(CONNECTIONS):
        wait_for(served, "the end of those that have vanished")
    for c in clients:
        c.send(query("SELECT count(*) FROM pg_class"))
    for c in clients:
        expect(kinds(c.until_ready()) == "TDCZ", "no answer")
    growth = server.memory_kib() - before
    if os.environ.get("VERBOSE"):
        print(f"  {growth / CONNECTIONS:.0f} KiB a connection")
    expect(growth < CONNECTIONS * 400, f"{growth} KiB more")
    for c in clients:
        c.close()
    wait_for(served, "a free connection")
    clients[-1].close()


def test_files_run_out(server):
    """More clients than the system allows files: some are turned away, the others are served."""
    flags = ("--max-connections", "5000")
    limit = 400
    with Server(server.program, *flags, files_max=limit) as small:
        with Client(small) as first:
            first.run("CREATE TABLE t (a int)")
            sockets = []
            for _ in range(2 * limit):
                sockets.append(socket.create_connection(("127.0.0.1", small.port)))
            expect(first.value("SELECT count(*) FROM t") == "0", "those inside are not served")
            expect(error_of(first.run("INSERT INTO t VALUES (1)")) is None, "no file is left")
            for s in sockets:
                s.close()
            wait_for(lambda: connects(small), "free files")


def connects(server):
    """True if a client gets in."""
    try:
        Client(server).close()
    except (Refused, EOFError, OSError):
        return False
    return True


def copy_in(client, into, pieces):
    """COPY … FROM STDIN; the answer, also when the server has enough before the last piece."""
    client.send(query(f"COPY {into} FROM STDIN"))
    client.until("GZ")
    for piece in pieces:
        client.send(message("d", piece))
    client.send(message("c"))
    return client.until_ready()


def test_copy_that_fails_late(server):
    """The last row of many breaks a constraint: nothing is there, and its memory comes back."""
    count, piece = 20_000, 1_000
    rows = [b"".join(b"%d\t%0500d\n" % (i, i) for i in range(start, start + piece))
            for start in range(0, count, piece)]
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS late; CREATE TABLE late (id int PRIMARY KEY, filler text)")
        for attempt in range(6):
            if attempt == 1:
                before = server.memory_kib()
            answer = copy_in(c, "late", [*rows, b"%d\tagain\n" % (count // 2)])
            expect(error_of(answer) == "23505", f"{answer}")
            expect(c.value("SELECT count(*) FROM late") == "0", "rows have stayed")
        growth = server.memory_kib() - before
        expect(growth < GROWTH_KIB_MAX // 10, f"{growth} KiB more")
        answer = copy_in(c, "late", rows)
        expect(error_of(answer) is None, f"{answer}")
        expect(c.value("SELECT count(*) FROM late") == str(count), "rows are missing")
        c.run("DROP TABLE late")


# What PostgreSQL 15 answers.
OUT_OF_RANGE = (
    ("SELECT 2147483647 + 1", "22003"), ("SELECT 9223372036854775807 + 1", "22003"),
    ("SELECT (-32768)::int2 / (-1)::int2", "22003"), ("SELECT (-2147483648) / (-1)", "22003"),
    ("SELECT (-9223372036854775808) / (-1)", "22003"), ("SELECT (-2147483648) % (-1)", None),
    ("SELECT abs((-2147483648)::int)", "22003"), ("SELECT '99999999999'::int", "22003"),
    ("SELECT 1e400::float8", "22003"), ("SELECT '1e400'::float8", "22003"),
    ("SELECT 1e300::float8 * 1e300", "22003"), ("SELECT exp(1e6::float8)", "22003"),
    ("SELECT 1e39::float8::float4", "22003"), ("SELECT 1e19::float8::int8", "22003"),
    ("SELECT 'NaN'::float8::int", "22003"), ("SELECT 99999::numeric(4,0)", "22003"),
    ("SELECT 1::numeric(1001,0)", "22023"), ("SELECT 10::numeric ^ 200000", "22003"),
    ("SELECT '1e200000'::numeric", "22003"), ("SELECT factorial(100000)", "22003"),
    ("SELECT 1 LIMIT 99999999999999999999", "22003"), ("SELECT 1 LIMIT -1", "2201W"),
    ("SELECT 1 OFFSET -1", "2201X"), ("SELECT date '9999999-01-01'", "22008"),
    ("SELECT timestamp '294277-01-01'", "22008"), ("SELECT date '5874897-12-31' + 1", "22008"),
    ("SELECT timestamp '294276-12-31' + interval '2 days'", "22008"),
    ("SELECT interval '99999999999 years'", "22015"), ("SELECT to_timestamp(1e30)", "22008"),
    ("SELECT make_date(2147483647, 1, 1)", "22008"), ("SELECT make_time(25, 0, 0)", "22008"),
    ("SELECT repeat('x', 2147483647)", "54000"), ("SELECT lpad('x', 2147483647)", "54000"),
    ("SELECT array_fill(0, ARRAY[2147483647])", "54000"), ("SELECT '[1:2147483647]={1}'::int[]", "22P02"),
    ("SELECT substr('abc', 2, -1)", "22011"), ("SELECT substr('abc', 2, 2147483647)", None),
    ("SELECT substr('abc', -2147483648, 2147483647)", None), ("SELECT left('abc', -2147483648)", None),
    ("SELECT split_part('a', 'a', -2147483648)", None), ("SELECT chr(1114112)", "54000"),
    ("SELECT chr(-1)", "22023"), ("SELECT 1 << 2147483647", None), ("SELECT round(1.5, 2147483647)", None),
    ("SELECT trunc(1.5, -2147483648)", None), ("SELECT 'a'::varchar(10485761)", "22023"),
    ("SELECT get_byte('a'::bytea, 2147483647)", "2202E"), ("SELECT sqrt(-1)", "2201F"),
    ("SELECT ln(0)", "2201E"), ("SELECT width_bucket(1, 1, 2, 2147483647)", None),
    ("SELECT count(*) FROM generate_series(9223372036854775806, 9223372036854775807)", None),
    ("SELECT count(*) FROM generate_series(2147483646, 2147483647)", None),
    ("SELECT gcd((-2147483648)::int, 0)", "22003"), ("SELECT lcm(2147483647, 2147483646)", "22003"),
)


def test_numbers_out_of_range(server):
    """Each has PostgreSQL's error, or none where PostgreSQL has a result."""
    with Client(server) as c:
        wrong = [(text, found, wanted) for text, wanted in OUT_OF_RANGE
                 if (found := error_of(c.run(text))) != wanted]
        expect(not wrong, f"{wrong}")


def small_disk(directory):
    """Words before a command that give it a file system of its own, 96 MB small, in a directory."""
    mount = f"mount -t tmpfs -o size=96m none '{directory}' && exec \"$0\" \"$@\""
    return ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", mount]


def test_disk_full(server):
    """COPY until the disk is full: 53100, nothing of it stays, and the server goes on."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-small-disk-") as directory:
        if subprocess.run([*small_disk(directory), "true"], capture_output=True, check=False).returncode:
            print("  skipped: no file system can be mounted here")
            return
        flags = ("--log-segment-size", "4MB", "--delta-generation-size", "4MB")
        os.mkdir(os.path.join(directory, "data"))
        with Server(server.program, *flags, directory=directory, before=small_disk(directory + "/data")) as small:
            with Client(small) as c:
                c.socket.settimeout(120)
                c.run("CREATE TABLE kept AS SELECT 7 AS a; CREATE TABLE big (a text)")
                rest = random.Random(5)  # nothing that could be compressed to half
                answer = copy_in(c, "big", (rest.randbytes(500000).hex(b"\n", 500).encode() + b"\n"
                                            for _ in range(300)))
                expect(error_of(answer) == "53100", f"{answer}")
                expect(c.rows("SELECT a, (SELECT count(*) FROM big) FROM kept") == [["7", "0"]], "wrong rows")
                wait_for(lambda: error_of(c.run("INSERT INTO kept VALUES (8)")) is None, "room for a row")
                expect(c.value("SELECT count(*) FROM kept") == "2", "the row is not there")


def test_half_open_clients(server):
    """Connections that say nothing, or half of something, end by themselves."""
    with Server(server.program, "--authentication-timeout", "1s") as small:
        silent = [Client(small, start=False) for _ in range(50)]
        for i, c in enumerate(silent):
            c.send(c.startup()[:i % 40])
        alive(small)
        for c in silent:
            c.until_closed()
        alive(small)


def test_copy_garbage(server):
    """COPY input of random bytes, in both formats, in pieces of any size."""
    rng = random.Random(3)
    with Client(server) as c:
        c.run("DROP TABLE IF EXISTS junk; CREATE TABLE junk (a text, b int, c date)")
        for i in range(100):
            c.send(query("COPY junk FROM STDIN" + (" (FORMAT csv)" if i % 2 else "")))
            c.until("GZ")
            data = bytes(rng.choice(b"ab1,\t\n\r\\\"N.\xc3\xa4\0") for _ in range(2000))
            while data:
                size = rng.randrange(1, 300)
                c.send(message("d", data[:size]))
                data = data[size:]
            c.send(message("c"))
            expect(c.until_ready()[-1].kind == "Z", "no answer")
        expect(c.value("SELECT 1") == "1", "not alive")


if __name__ == "__main__":
    main(prepare)
