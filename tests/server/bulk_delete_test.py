#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A DELETE of many rows: the columns that it reads, and its row locks.

    tests/server/bulk_delete_test.py DBASPOT [TEST...]
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, wait_for

MANUAL = ("--autovacuum", "off")
TABLE = """
    CREATE TABLE t (id int PRIMARY KEY, plain int, code int UNIQUE, word text, flag bool, note text);
    CREATE INDEX by_word ON t (upper(word)) WHERE flag;
    INSERT INTO t SELECT i, i % 10, -i, 'w' || i, i % 2 = 0, 'n' || i FROM generate_series(1, 3000) i; ANALYZE t"""


def read_bytes(server):
    return int(Path(f"/proc/{server.process.pid}/io").read_text().split("rchar:")[1].split()[0])


def await_waiters(client, count):
    wait_for(lambda: client.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") == str(count),
             f"{count} waiting sessions")


def test_unused_columns_are_not_read(program):
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows("""CREATE TABLE t (id int PRIMARY KEY, body text);
                       INSERT INTO t SELECT i, (SELECT string_agg(md5((i * 20 + k)::text), '') FROM generate_series(1, 20) k)
                       FROM generate_series(1, 30000) i""")
        client.rows("VACUUM ANALYZE")
        server.stop()
        with Server(program, *MANUAL, directory=server.directory) as again, Client(again) as other:
            reads = []
            for returned in "id", "body":
                other.rows("BEGIN")
                before = read_bytes(again)
                count = len(other.rows(f"DELETE FROM t WHERE id <= 20000 RETURNING {returned}"))
                reads.append(read_bytes(again) - before)
                other.rows("ROLLBACK")
                expect(count == 20000, f"{count} rows")
            expect(reads[0] * 5 < reads[1], f"{reads} bytes are read")


def test_indexes_and_references_get_their_columns(program):
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows(TABLE)
        client.rows("CREATE TABLE child (code int REFERENCES t (code) ON DELETE CASCADE); INSERT INTO child SELECT code FROM t")
        client.rows("DELETE FROM t WHERE plain < 4")
        expect(client.value("SELECT count(*) FROM child") == "1800", "the cascade has missed rows")
        notes = client.rows("DELETE FROM t WHERE plain = 4 RETURNING note")
        expect(sorted(notes) == sorted([f"n{i}"] for i in range(4, 3000, 10)), "RETURNING lacks a column")
        whole = client.rows("DELETE FROM t WHERE plain = 6 RETURNING t")
        expect(["(6,6,-6,w6,t,n6)"] in whole, "RETURNING lacks a part of the row")
        for index in "by_word", "t_code_key":
            client.rows(f"REINDEX (VERIFY) INDEX {index}")


def test_changed_rows_are_rechecked(program):
    with Server(program, *MANUAL) as server, Client(server) as client, Client(server) as other, ThreadPoolExecutor(1) as pool:
        client.rows(TABLE)
        other.rows("BEGIN; UPDATE t SET plain = NULL WHERE id = 1000; UPDATE t SET word = 'new', note = NULL WHERE id = 2000")
        deletion = pool.submit(client.rows, "DELETE FROM t WHERE plain >= 0")
        with Client(server) as watcher:
            await_waiters(watcher, 1)
        other.rows("COMMIT")
        deletion.result()
        expect(client.rows("SELECT id FROM t") == [["1000"]], "wrong rows are left")
        client.rows("REINDEX (VERIFY) INDEX by_word")


def test_escalated_locks_hold_only_their_rows(program):
    """A trigger stops the statement after it has locked its rows."""
    with Server(program, *MANUAL) as server, Client(server) as client, Client(server) as other, Client(server) as waiter, \
            ThreadPoolExecutor(2) as pool:
        client.rows(TABLE)
        client.rows("""CREATE FUNCTION stop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
                       CREATE TRIGGER stop AFTER DELETE ON t EXECUTE FUNCTION stop()""")
        other.rows("SELECT pg_advisory_lock(1)")
        deletion = pool.submit(client.rows, "DELETE FROM t WHERE id <= 2000")
        await_waiters(other, 1)
        modes = other.rows("SELECT mode FROM pg_locks WHERE locktype = 'relation' AND relation = 't'::regclass")
        expect(modes == [["RowExclusiveLock"]], f"the table is locked in {modes}")
        free = other.rows("SELECT min(id), count(*) FROM (SELECT id FROM t FOR UPDATE SKIP LOCKED) free")
        expect(free == [["2001", "1000"]], f"{free} are free")
        expect(error_of(other.run("SELECT FROM t WHERE id = 1500 FOR KEY SHARE NOWAIT")) == "55P03", "a deleted row is not locked")
        other.rows("UPDATE t SET plain = 0 WHERE id = 2001")
        update = pool.submit(waiter.rows, "UPDATE t SET plain = 0 WHERE id = 1500 RETURNING id")
        await_waiters(other, 2)
        other.rows("SELECT pg_advisory_unlock(1)")
        deletion.result()
        expect(update.result() == [], "a deleted row was updated")


if __name__ == "__main__":
    main()
