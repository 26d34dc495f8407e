#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A commit that writes only temporary tables does not wait for the log, by the count of syncs.

    tests/server/temporary_commit_test.py DBASPOT [TEST...]
"""

import signal
import sys
import tempfile

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main

ROUNDS = 300
TABLES = "CREATE TABLE kept (n int PRIMARY KEY); CREATE TEMP TABLE scratch (n int PRIMARY KEY, m int UNIQUE, body text)"


def count_syncs(client, body):
    """For a loop that commits after each round."""
    before = int(client.value("SELECT syncs FROM dbaspot.storage"))
    client.rows(f"DO $$ BEGIN FOR i IN 1..{ROUNDS} LOOP {body}; COMMIT; END LOOP; END $$")
    return int(client.value("SELECT syncs FROM dbaspot.storage")) - before


def test_only_permanent_changes_wait(program):
    with Server(program) as server, Client(server) as client:
        client.rows(TABLES)
        for body in ("INSERT INTO scratch VALUES (i, i); COMMIT; UPDATE scratch SET m = -m WHERE n = i; COMMIT; PERFORM FROM kept",
                     "CREATE TEMP TABLE brief (n int); COMMIT; INSERT INTO brief VALUES (i); COMMIT; DROP TABLE brief"):
            syncs = count_syncs(client, body)
            expect(syncs < 2 * ROUNDS, f"{syncs} syncs for {body}")
        for body in ("INSERT INTO kept VALUES (i); DELETE FROM scratch WHERE n = i",
                     "INSERT INTO scratch VALUES (i); EXECUTE format('COMMENT ON TABLE kept IS %L', i)",
                     "DELETE FROM scratch WHERE n = i; PERFORM lo_create(0)"):
            syncs = count_syncs(client, body)
            expect(syncs >= ROUNDS, f"{syncs} syncs for {body}")


def test_the_session_reads_its_own_commits(program):
    with Server(program) as server, Client(server) as client:
        client.rows(TABLES + "; PREPARE by_key (int) AS SELECT m FROM scratch WHERE n = $1")
        for i in range(ROUNDS):
            client.rows(f"INSERT INTO scratch VALUES ({i}, {-i})")
            read = (f"EXECUTE by_key ({i})", "SELECT min(m) FROM scratch", f"SELECT m FROM scratch WHERE n = {i}")[i % 3]
            expect(client.value(read) == str(-i), f"{read} misses a commit")


def test_a_crash_keeps_what_was_copied_from_a_temporary_table(program):
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, directory=directory) as server, Client(server) as client:
            client.rows(TABLES)
            for statement in "INSERT INTO scratch VALUES (1)", "INSERT INTO kept SELECT n FROM scratch", "INSERT INTO scratch VALUES (2)":
                client.rows(statement)
            server.process.send_signal(signal.SIGKILL)
            server.process.wait()
            server.process.returncode = 0
        with Server(program, directory=directory) as server, Client(server) as client:
            expect(client.rows("TABLE kept") == [["1"]], "the permanent row")
            client.rows("CREATE TEMP TABLE scratch (n int)")
            expect(client.rows("TABLE scratch") == [], "temporary rows have survived")


if __name__ == "__main__":
    main()
