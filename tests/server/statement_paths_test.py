#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every path by which a statement runs takes every step of the lifecycle (src/session/run/README.md).

A path's case wraps a plain SELECT or write. The plain statement gives the expected result.
"""

import collections
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, message, query, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]

# `read` wraps a query of one column, and `write` a statement that returns one. Each gives the text to send.
Case = collections.namedtuple("Case", "path read write")


def block(body):
    return f"DO $do$ DECLARE result int; BEGIN {body}; END $do$"


def counted(text):
    """Whether a query has returned rows shows in the number of notices."""
    return f"SELECT tell(n) FROM ({text}) rows (n)"


CASES = [
    Case("PATH_CLIENT", counted, lambda text: text),
    Case("PATH_CURSOR", lambda text: f"DECLARE c CURSOR FOR {counted(text)}; FETCH ALL c", None),
    Case("PATH_ROUTINE", lambda text: block(f"PERFORM * FROM ({counted(text)}) told"), lambda text: block(f"{text} INTO result")),
    Case("PATH_COPY_TO", lambda text: f"COPY ({counted(text)}) TO STDOUT", lambda text: f"COPY ({text}) TO STDOUT"),
    Case("PATH_EXPLAIN", lambda text: f"EXPLAIN ANALYZE {counted(text)}", lambda text: f"EXPLAIN ANALYZE {text}"),
    Case("PATH_UTILITY", lambda text: f"CREATE TABLE saved AS {counted(text)}",
         lambda text: f"CREATE TABLE saved AS WITH written AS ({text}) TABLE written"),
]
WRITERS = [case for case in CASES if case.write]
OWN_TESTS = {
    "PATH_COPY_FROM": "tests/server/statement_paths_test.py",
    "PATH_CHECKS": "tests/server/statement_paths_test.py",
    "PATH_POINT": "src/capi/point_path_test.c",
}


def start(program):
    server = Server(program, "--version-retention", "1h")
    with Client(server) as client:
        client.rows("CREATE FUNCTION tell(n bigint) RETURNS int LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'row %', n; RETURN 1; END$$")
    return server


def reset(client):
    client.rows("DROP TABLE IF EXISTS t, saved, child CASCADE; CREATE TABLE t (id int, v int, spare int);"
                "INSERT INTO t VALUES (1, 10), (2, 20)")


def told(answer):
    """The SQLSTATE, or else the values that the query has seen."""
    notices = (m.fields()["M"] for m in answer if m.kind == "N")
    return error_of(answer) or sorted(int(text[4:]) for text in notices if text.startswith("row "))


def same(case, got, wanted):
    expect(got == wanted, f"{case}: {got}, not {wanted}")


def send_and_wait(client, holder, text):
    client.send(query(text))
    wait_for(lambda: holder.value(f"SELECT pg_blocking_pids({client.pid}) <> '{{}}'") == "t", f"the lock wait of {text}")


def copy_rows(client, data):
    """Answers a COPY FROM STDIN that has been sent."""
    answer = client.until("GZ")
    if answer[-1].kind == "G":
        client.send(message("d", data), message("c"))
        answer = client.until_ready()
    return error_of(answer)


def test_every_path_has_a_case(_):
    paths = re.findall(r"^PATH\((\w+),", (ROOT / "src/session/run/paths.def").read_text(), re.MULTILINE)
    same("paths", sorted(paths), sorted([case.path for case in CASES] + list(OWN_TESTS)))
    expect(all((ROOT / name).exists() for name in OWN_TESTS.values()), OWN_TESTS)


def test_read_only_transaction(server):
    with Client(server) as client:
        reset(client)
        texts = [case.write("DELETE FROM t WHERE false RETURNING id") for case in WRITERS]
        texts += [case.read("SELECT id FROM t WHERE id > 5 FOR UPDATE") for case in CASES]
        for text in [*texts, "COPY t FROM STDIN"]:
            client.rows("BEGIN READ ONLY")
            client.send(query(text))
            same(text, copy_rows(client, b""), "25006")
            client.rows("ROLLBACK")


def test_concurrent_rewrite(server):
    changes = {"ALTER TABLE t ADD PRIMARY KEY (id)": [10, 20], "ALTER TABLE t ALTER v TYPE bigint": "40001"}
    with Client(server) as old, Client(server) as other:
        for change, wanted in changes.items():
            for case in CASES:
                reset(other)
                old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
                other.rows("UPDATE t SET v = 0")
                other.rows(change)
                same((case.path, change), told(old.run(case.read("SELECT v FROM t"))), wanted)
                old.rows("ROLLBACK")


def test_writes_after_a_concurrent_rewrite(server):
    with Client(server) as old, Client(server) as other:
        texts = [case.write("INSERT INTO t VALUES (3) RETURNING id") for case in WRITERS]
        for text in [*texts, "COPY t FROM STDIN", "INSERT INTO child VALUES (1); SET CONSTRAINTS ALL IMMEDIATE"]:
            reset(other)
            other.rows("ALTER TABLE t ADD PRIMARY KEY (id), DROP spare; ALTER TABLE t ADD spare int; ALTER TABLE t DROP spare;"
                       "CREATE TABLE child (id int REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
            old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            other.rows("VACUUM FULL t")
            old.send(query(text))
            same(text, copy_rows(old, b"3\t30\n"), "40001")
            old.rows("ROLLBACK")


def test_time_travel(server):
    with Client(server) as client:
        for case in CASES:
            reset(client)
            moment = client.value("SELECT clock_timestamp()")
            client.rows("UPDATE t SET v = 0")
            for change, wanted in (("SELECT", [10, 20]), ("ALTER TABLE t ADD later int", "55000")):
                client.rows(change)
                client.rows(f"SET dbaspot.read_timestamp = '{moment}'")
                client.rows("BEGIN")
                same(case.path, told(client.run(case.read("SELECT v FROM t"))), "25006" if case.path == "PATH_UTILITY" else wanted)
                client.rows("ROLLBACK")
                client.rows("RESET dbaspot.read_timestamp")


def test_ddl_during_a_lock_wait(server):
    with Client(server) as client, Client(server) as holder:
        for case in CASES:
            reset(holder)
            holder.rows("BEGIN; LOCK t")
            client.rows("BEGIN")
            send_and_wait(client, holder, case.read("SELECT v FROM t"))
            holder.rows("ALTER TABLE t ALTER v TYPE bigint USING v + 1; COMMIT")
            same(case.path, told(client.until_ready()), [11, 21])
            client.rows("ROLLBACK")
        reset(holder)
        holder.rows("BEGIN; LOCK t")
        send_and_wait(client, holder, "COPY t (id) FROM STDIN")
        holder.rows("ALTER TABLE t ADD PRIMARY KEY (id), ALTER v SET DEFAULT 7; COMMIT")
        same("COPY FROM", copy_rows(client, b"3\n"), None)
        same("COPY FROM", client.rows("SELECT v FROM t WHERE id = 3"), [["7"]])


def test_retry_after_a_row_has_changed(server):
    with Client(server) as client, Client(server) as holder:
        for case in WRITERS:
            reset(holder)
            holder.rows("ALTER TABLE t ADD PRIMARY KEY (id)")
            holder.rows("BEGIN; UPDATE t SET v = v + 1 WHERE id = 1")
            send_and_wait(client, holder, case.write("UPDATE t SET v = v * 2 WHERE id = 1 RETURNING v"))
            holder.rows("COMMIT")
            same(case.path, error_of(client.until_ready()), None)
            same(case.path, client.value("SELECT v FROM t WHERE id = 1"), "22")


def test_deferred_checks_wait_for_the_parent(server):
    with Client(server) as client, Client(server) as holder:
        for check in ("SET CONSTRAINTS ALL IMMEDIATE", "COMMIT"):
            for ending, wanted in (("COMMIT", "23503"), ("ROLLBACK", None)):
                reset(holder)
                holder.rows("ALTER TABLE t ADD PRIMARY KEY (id); CREATE TABLE child (id int REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
                client.rows("BEGIN; INSERT INTO child VALUES (1)")
                holder.rows("BEGIN; DELETE FROM t WHERE id = 1")
                send_and_wait(client, holder, check)
                holder.rows(ending)
                same(check, error_of(client.until_ready()), wanted)
                client.rows("ROLLBACK")


def test_audit_entries(shared):
    log = os.path.join(shared.directory, "audit")
    wanted = {}
    with Server(shared.program, "--audit-dir", log, "--audit-key", "unprotected") as server, Client(server) as client:
        client.rows("CREATE FUNCTION tell(n bigint) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'")
        texts = [(case.read("SELECT id FROM $t"), "read") for case in CASES]
        texts += [(case.write("DELETE FROM $t RETURNING id"), "write") for case in WRITERS]
        for at, (text, access) in enumerate([*texts, ("COPY $t FROM STDIN", "write")]):
            client.rows(f"DROP TABLE IF EXISTS saved; CREATE TABLE t{at} (id int)")
            client.send(query(text.replace("$t", f"t{at}")))
            same(text, copy_rows(client, b"1\n"), None)
            wanted[access, f"public.t{at}"] = text
    exported = subprocess.run([shared.program, "audit", "export", log], capture_output=True, check=True).stdout
    found = {(item.get("access"), item.get("object")) for line in exported.splitlines()
             for statement in json.loads(line).get("statements", ()) for item in statement["access"]}
    same("statements without an entry", [text for key, text in wanted.items() if key not in found], [])


def test_refresh_concurrently_beside_readers(server):
    """The readers never wait, and never find the view empty while its storage is replaced."""
    with Client(server) as reader, Client(server) as writer:
        reset(writer)
        writer.rows("CREATE MATERIALIZED VIEW m AS SELECT id, v FROM t; CREATE UNIQUE INDEX ON m (id)")
        reader.rows("SET lock_timeout = '1ms'")
        for case in CASES:
            writer.rows("BEGIN; UPDATE t SET v = v + 1; REFRESH MATERIALIZED VIEW CONCURRENTLY m")
            reader.rows("BEGIN")
            before = told(reader.run(case.read("SELECT v FROM m")))
            writer.rows("COMMIT")
            reader.rows("CLOSE ALL; DROP TABLE IF EXISTS saved")
            same(case.path, told(reader.run(case.read("SELECT v FROM m"))), [v + 1 for v in before])
            reader.rows("ROLLBACK")


def test_readers_race_with_refreshes(server):
    """A refresh can commit between a reader's plan and its snapshot, in either order."""
    texts = ("SELECT count(*) FROM raced", "SELECT count_raced()", "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM raced; COMMIT")

    def read(text):
        with Client(server) as reader:
            while not refreshes.done():
                same(text, reader.value(text), "200")

    with Client(server) as writer, concurrent.futures.ThreadPoolExecutor(len(texts) + 1) as threads:
        writer.rows("CREATE MATERIALIZED VIEW raced AS SELECT generate_series(1, 200) AS id; CREATE UNIQUE INDEX ON raced (id);"
                    "CREATE FUNCTION count_raced() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM raced); END'")
        refreshes = threads.submit(lambda: [writer.rows("REFRESH MATERIALIZED VIEW CONCURRENTLY raced") for _ in range(300)])
        list(threads.map(read, texts))
        refreshes.result()


def test_readers_never_find_a_new_table_without_its_rows(server):
    """A commit shows in the catalog before a new snapshot has it. The lock on the table covers that moment."""
    changes = ("CREATE OR REPLACE TABLE renewed AS SELECT 1 AS id",
               "BEGIN; DROP TABLE renewed; CREATE TABLE renewed (id int); INSERT INTO renewed VALUES (1); COMMIT")

    def read(text):
        with Client(server) as reader:
            while not writes.done():
                same(text, reader.value(text), "1")

    with Client(server) as writer, concurrent.futures.ThreadPoolExecutor(3) as threads:
        writer.rows(f"BEGIN; {changes[0]}")
        same("its lock", writer.value("SELECT count(*) FROM pg_locks WHERE relation = 'renewed'::regclass AND mode = 'AccessExclusiveLock'"), "1")
        writer.rows("COMMIT")
        writes = threads.submit(lambda: [(writer.rows(change), writer.rows("SELECT pg_sleep(0.001)")) for change in changes * 100])
        list(threads.map(read, ("SELECT count(*) FROM renewed", "BEGIN; SELECT count(*) FROM renewed; COMMIT")))
        writes.result()


def test_own_rewrite_keeps_the_snapshot(server):
    with Client(server) as old, Client(server) as other:
        for change in ("ALTER TABLE t ADD PRIMARY KEY (id)", "CREATE INDEX ON t (v)"):
            reset(other)
            old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL dbaspot.fast_paths = force; SELECT 1")
            other.rows("UPDATE t SET v = 0")
            old.rows(change)
            same(change, old.rows("SELECT id FROM t WHERE v = 10"), [["1"]])
            old.rows("ROLLBACK")


def test_rewrite_under_a_cursor_with_routines(server):
    with Client(server) as client:
        reset(client)
        client.rows("BEGIN; DECLARE c CURSOR FOR SELECT tell(id) FROM t; FETCH c")
        same("ALTER TABLE", error_of(client.run("ALTER TABLE t ADD drawn float DEFAULT random()")), "55006")
        client.rows("ROLLBACK")


if __name__ == "__main__":
    main(start)
