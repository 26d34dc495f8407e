#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prepared transactions outlive the server, also when it is killed.

    tests/server/prepared_test.py DBASPOT [TEST...]
"""

import shutil
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main  # noqa: E402


def prepare(server):
    """Two transactions: one that writes to three kinds of tables, one that only locks."""
    with Client(server) as client:
        client.rows("CREATE TABLE account (id int PRIMARY KEY, balance int)")
        client.rows("CREATE TABLE entry (account int REFERENCES account, amount int)")
        client.rows("CREATE TABLE note (body text)")
        client.rows("INSERT INTO account VALUES (1, 100), (2, 100), (3, 100)")
        client.rows("INSERT INTO note VALUES ('first')")
        client.rows("BEGIN")
        client.rows("UPDATE account SET balance = balance - 10 WHERE id = 1")
        client.rows("DELETE FROM account WHERE id = 3")
        client.rows("INSERT INTO entry VALUES (2, 10)")
        client.rows("INSERT INTO note SELECT 'prepared ' || g FROM generate_series(1, 1000) g")
        client.rows("PREPARE TRANSACTION 'pay'")
        client.rows("BEGIN")
        client.rows("SELECT * FROM account WHERE id = 2 FOR KEY SHARE")
        client.rows("PREPARE TRANSACTION 'hold'")


def check_locks(client):
    """What they hold is held still; everything else goes on."""
    client.rows("SET lock_timeout = '20ms'")
    for text in ("UPDATE account SET balance = 0 WHERE id = 1", "DELETE FROM account WHERE id = 2",
                 "DROP TABLE note"):
        expect(error_of(client.run(text)) == "55P03", f"{text} is not kept waiting")
    client.rows("SET lock_timeout = 0")
    client.rows("UPDATE account SET balance = balance + 5 WHERE id = 2")
    client.rows("INSERT INTO note VALUES ('later')")


def test_a_killed_server_keeps_them(program):
    """Twice killed: committed then, with all that it wrote and nothing overwritten."""
    directory = tempfile.mkdtemp(prefix="dbaspot-prepared-test-")
    try:
        for turn in range(2):
            server = Server(program, directory=directory)
            if turn == 0:
                prepare(server)
            else:
                with Client(server) as client:
                    check_locks(client)
            server.process.kill()
            server.process.wait()
        with Server(program, directory=directory) as server, Client(server) as client:
            expect(client.rows("SELECT gid FROM pg_prepared_xacts ORDER BY gid") ==
                   [["hold"], ["pay"]], "they are gone")
            expect(client.value("SELECT count(*) FROM note") == "2", "it is seen too early")
            client.rows("COMMIT PREPARED 'pay'")
            client.rows("ROLLBACK PREPARED 'hold'")
            expect(client.rows("SELECT * FROM account ORDER BY id") == [["1", "90"], ["2", "105"]],
                   "the accounts are wrong")
            expect(client.value("SELECT count(*) FROM note") == "1002", "notes were overwritten")
            expect(client.value("SELECT count(*) FROM entry") == "1", "no entry")
        with Server(program, directory=directory) as server, Client(server) as client:
            expect(not client.rows("SELECT gid FROM pg_prepared_xacts"), "they came back")
            client.rows("DELETE FROM entry")
            client.rows("DELETE FROM account")
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def test_schema_changes_are_kept(program):
    """They stay hidden until the commit, which another run of the server makes."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-prepared-test-") as directory:
        with Server(program, directory=directory) as server, Client(server) as client:
            client.rows("CREATE TABLE stock (n int); INSERT INTO stock VALUES (1); CREATE TABLE old ()")
            client.rows("BEGIN; TRUNCATE stock; ALTER TABLE stock ADD id serial PRIMARY KEY; DROP TABLE old;"
                        "CREATE VIEW shown AS TABLE stock; INSERT INTO stock VALUES (2); PREPARE TRANSACTION 'move'")
            client.rows("BEGIN; CREATE TABLE never (); PREPARE TRANSACTION 'undo'")
            expect(error_of(client.run("TABLE shown")) == "42P01", "the view is seen too early")
        with Server(program, directory=directory) as server, Client(server) as client:
            client.rows("CREATE TABLE meanwhile ()")
            client.rows("COMMIT PREPARED 'move'")
            client.rows("ROLLBACK PREPARED 'undo'")
            expect(client.rows("TABLE shown") == [["2", "1"]], "the rows are wrong")
            names = client.rows("SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1")
            expect(names == [["meanwhile"], ["stock"]], f"the tables are {names}")


def test_the_session_keeps_what_is_its_own(program):
    with Server(program) as server, Client(server) as client:
        client.rows("CREATE TEMP TABLE mine (); SELECT pg_advisory_lock(1)")
        for text in ("TABLE mine", "DROP TABLE mine", "CREATE TEMP SEQUENCE s", "SELECT pg_advisory_xact_lock(1)"):
            expect(error_of(client.run(f"BEGIN; {text}; PREPARE TRANSACTION 'x'")) == "0A000", f"{text} is prepared")
        client.rows("BEGIN; SELECT pg_advisory_xact_lock(2); PREPARE TRANSACTION 'x'")
        client.rows("TABLE mine")


def test_what_was_read_is_kept(program):
    """A SERIALIZABLE one: nobody may write what it has read, not even after a crash."""
    directory = tempfile.mkdtemp(prefix="dbaspot-prepared-test-")
    try:
        server = Server(program, "--default-transaction-isolation=serializable", directory=directory)
        with Client(server) as client:
            client.rows("CREATE TABLE shift (doctor int PRIMARY KEY, on_call bool)")
            client.rows("INSERT INTO shift VALUES (1, true), (2, true), (3, false)")
            client.rows("BEGIN")
            client.rows("SELECT count(*) FROM shift WHERE on_call AND doctor < 3")
            client.rows("UPDATE shift SET on_call = false WHERE doctor = 1")
            client.rows("PREPARE TRANSACTION 'leave'")
        server.process.kill()
        server.process.wait()
        with Server(program, "--default-transaction-isolation=serializable",
                    directory=directory) as server, Client(server) as client:
            answer = client.run("UPDATE shift SET on_call = false WHERE doctor = 2")
            expect(error_of(answer) == "40001", "nobody is on call")
            client.rows("COMMIT PREPARED 'leave'")
            client.rows("UPDATE shift SET on_call = true WHERE doctor = 2")
            expect(client.value("SELECT string_agg(on_call::text, ' ' ORDER BY doctor) FROM shift") ==
                   "false true false", "the wrong doctors")
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def test_keys_that_look_like_row_ids(program):
    """The key that it writes can be read as a bigint, and the greatest one of the index cannot."""
    directory = tempfile.mkdtemp(prefix="dbaspot-prepared-test-")
    try:
        with Server(program, directory=directory) as server, Client(server) as client:
            client.rows("CREATE TABLE t (n int, s text); CREATE UNIQUE INDEX ON t (s DESC, n)")
            client.rows("CREATE TABLE word (s text PRIMARY KEY); INSERT INTO word VALUES ('z')")
            client.rows("INSERT INTO t VALUES (12, 'é'), (0, '')")
            client.rows("BEGIN; DELETE FROM t WHERE n = 12; INSERT INTO word VALUES ('long enough')")
            client.rows("PREPARE TRANSACTION 'x'")
        with Server(program, directory=directory) as server, Client(server) as client:
            client.rows("COMMIT PREPARED 'x'")
            expect(client.rows("SELECT n, s FROM t, LATERAL (SELECT FROM word) w") == [["0", ""]] * 2,
                   "its writes are lost")
    finally:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
