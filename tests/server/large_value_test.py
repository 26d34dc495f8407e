#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Large values in rows: what an update of another column writes, and their versions across tiers and crashes."""

import hashlib
import os
import random
import tempfile
from pathlib import Path

from wire import Client, Server, expect, main

VALUE_BYTES = 1 << 20
UPDATES = ("UPDATE t SET n = n + 1 WHERE id = 1",
           "UPDATE t SET n = n + 1, body = body || ''",
           "INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1")


def written(client):
    """Bytes of the log and the delta store, and of the row store after a flush."""
    before_flush = client.rows("SELECT log_bytes, memory_bytes FROM dbaspot.storage")[0]
    client.rows("CHECKPOINT")
    return [*map(int, before_flush), int(client.value("SELECT row_store_bytes FROM dbaspot.storage"))]


def peak_bytes(server):
    return int(Path(f"/proc/{server.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) << 10


def test_a_counter_does_not_rewrite_the_value(program):
    body = random.randbytes(VALUE_BYTES)
    with Server(program, "--row-group-rows", "3") as server, Client(server) as c:
        c.rows("CREATE TABLE t (id int PRIMARY KEY, n int, body bytea)")
        empty = written(c)
        c.rows(f"INSERT INTO t VALUES (1, 0, '\\x{body.hex()}')")
        expect(all(new - old > VALUE_BYTES / 2 for old, new in zip(empty, written(c), strict=True)),
               "the counters miss the value")
        for step in "SELECT", "VACUUM t", "ALTER TABLE t ADD note text":
            c.rows(step)
            before = written(c)
            for statement in UPDATES * 2:
                c.rows(statement)
            growth = [new - old for old, new in zip(before, written(c), strict=True)]
            expect(max(growth) < VALUE_BYTES / 2, f"after {step}: {growth}")
        expect(c.rows("SELECT n, md5(body) FROM t") == [["18", hashlib.md5(body).hexdigest()]], "wrong row")


def test_a_slice_does_not_copy_the_value(program):
    """The copies for one batch of look-ups would all exist at once."""
    count, size = 100, 4 << 20
    with Server(program, "--autovacuum", "off") as server, Client(server) as c:
        c.rows("CREATE TABLE t (id int PRIMARY KEY, body text, raw bytea); INSERT INTO t SELECT generate_series(100, 20000)")
        for key in range(3):
            c.rows(f"INSERT INTO t VALUES ({key}, repeat('é{key:06}', {size // 8}), repeat('{key:04}', 10000)::bytea)")
        c.rows(f"CREATE TABLE asked AS SELECT n, n % 3 AS id FROM generate_series(0, {count - 1}) n; ANALYZE asked, t (id)")
        parts = "octet_length(body), substr(body, 72, 7), get_byte(raw, 39999)"
        wanted = [[str(size), f"{n % 3:06}é", str(ord("0") + n % 3)] for n in range(count)]
        expect(c.rows(f"SELECT {parts} FROM t WHERE id < 3 ORDER BY id") == wanted[:3], "a scan")
        before = peak_bytes(server)
        expect(c.rows(f"SELECT {parts} FROM asked JOIN t USING (id) ORDER BY n") == wanted, "look-ups")
        grown = peak_bytes(server) - before
        expect(grown < count * size / 8, f"the look-ups take {grown} more bytes")


def test_a_large_row_of_a_file_is_not_copied_from_the_row_cache(program):
    with Server(program, "--row-group-rows", "3") as server, Client(server) as c:
        c.rows("CREATE TABLE t (id int PRIMARY KEY, body text)")
        c.rows("INSERT INTO t SELECT i, repeat(i::text, CASE i WHEN 1 THEN 100000 ELSE 10 END) FROM generate_series(1, 9) i")
        c.rows("VACUUM t")
        for key, length, is_cached in (1, 100000, False), (2, 10, True):
            read = f"SELECT length(body), right(body, 2) FROM t WHERE id = {key}"
            for _ in range(10):
                expect(c.rows(read) == [[str(length), f"{key}{key}"]], read)
            plan = str(c.rows(f"EXPLAIN ANALYZE {read}"))
            expect(("Spot Cache Hits" in plan) == is_cached, plan)
        c.rows("UPDATE t SET body = 'new' WHERE id = 1; CHECKPOINT")
        expect(c.value("SELECT body FROM t WHERE id = 1") == "new", "a newer version")


def test_vacuum_returns_the_space_of_deleted_values(program):
    with Server(program, "--autovacuum", "off") as server, Client(server) as c:
        c.rows("CREATE TABLE t (id int PRIMARY KEY, body bytea)")
        for key in range(12):
            c.rows(f"INSERT INTO t VALUES ({key}, '\\x{random.randbytes(VALUE_BYTES).hex()}')")
        c.rows("CHECKPOINT")
        for kept in 9, 0:
            c.rows(f"DELETE FROM t WHERE id >= {kept}")
            c.rows("VACUUM t")
            stored = int(c.value("SELECT row_store_bytes FROM dbaspot.storage"))
            expect(stored // VALUE_BYTES == kept, f"{stored} bytes for {kept} values")


def change(c, rng, model):
    key, kind = rng.randrange(6), rng.randrange(6)
    word, times = str(rng.randrange(10, 13)), rng.choice([1, 3000, 20000])
    if kind == 0:
        c.rows(f"DELETE FROM t WHERE id = {key}")
        model.pop(key, None)
    elif kind <= 2:
        c.rows(f"INSERT INTO t VALUES ({key}, 0, repeat('{word}', {times})) "
               "ON CONFLICT (id) DO UPDATE SET n = 0, body = excluded.body")
        model[key] = (0, hashlib.md5((word * times).encode()).hexdigest())
    else:
        c.rows(f"UPDATE t SET n = n + 1 WHERE id {'>=' if kind == 3 else '='} {key}")
        model.update({k: (n + 1, digest) for k, (n, digest) in model.items() if k == key or (kind == 3 and k > key)})


def expect_rows(c, model):
    rows = {int(key): (int(n), digest) for key, n, digest in c.rows("SELECT id, n, md5(body) FROM t")}
    expect(rows == model, f"{rows}, not {model}")


def test_random_changes_match_a_model(program):
    rng, model = random.Random(os.environ.get("DBASPOT_SEED", "1")), {}
    with tempfile.TemporaryDirectory() as directory:
        for _ in range(40 if os.environ.get("SOAK") else 3):
            server = Server(program, "--row-group-rows", "3", "--cache-limit", "1kB", directory=directory)
            try:
                with Client(server) as c, Client(server) as old:
                    c.rows("CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY, n int, body text)")
                    for _ in range(6):
                        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ")
                        expect_rows(old, seen := dict(model))
                        for _ in range(6):
                            change(c, rng, model)
                        c.rows(rng.choice(["CHECKPOINT", "VACUUM t", "SELECT"]))
                        expect_rows(old, seen)
                        old.rows("COMMIT")
            finally:
                server.process.kill()
                server.process.wait()


if __name__ == "__main__":
    main()
