#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pg_current_snapshot() and pg_xact_status() beside other sessions, after a crash, and on a cluster.

    tests/server/transaction_ids_test.py PROGRAM [TEST...]"""

import concurrent.futures
import pathlib
import signal
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))

import wire
from nodes import Cluster
from wire import Client, Server, error_of, expect

OUTBOX = "CREATE TABLE outbox (writer xid8 DEFAULT pg_current_xact_id(), n int)"
WRITE = "INSERT INTO outbox (n) VALUES (1) RETURNING writer"


def sees(client, writer):
    return client.value(f"SELECT pg_visible_in_snapshot('{writer}', pg_current_snapshot())") == "t"


def status(client, writer):
    return client.value(f"SELECT pg_xact_status('{writer}')")


def test_a_snapshot_agrees_with_the_rows(program):
    with Server(program) as server, Client(server) as slow, Client(server) as quick, Client(server) as reader:
        reader.rows(OUTBOX)
        early, late = slow.value(f"BEGIN; {WRITE}"), quick.value(WRITE)
        reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
        for _ in range(2):
            expect((sees(reader, early), sees(reader, late)) == (False, True), "the snapshot from before the commit")
            expect(reader.value("SELECT pg_snapshot_xmin(pg_current_snapshot())") == early, "xmin")
            slow.rows("COMMIT")
        newest = quick.value(WRITE)
        expect(not sees(reader, newest), "a later transaction")
        expect(quick.value(f"SELECT pg_snapshot_xmin(pg_current_snapshot()) > '{newest}'") == "t", "a reader holds back xmin")
        reader.rows("COMMIT")
        expect(sees(reader, early) and sees(reader, newest), "a new snapshot")


def test_an_outbox_reader_misses_no_row(program):
    def write(server):
        with Client(server) as client:
            for n in range(150):
                client.rows(f"BEGIN; {WRITE}")
                client.rows("ROLLBACK" if n % 5 == 0 else "COMMIT")

    with Server(program) as server, Client(server) as reader, concurrent.futures.ThreadPoolExecutor(3) as pool:
        reader.rows(OUTBOX)
        writers, seen, is_last = [pool.submit(write, server) for _ in range(3)], [["0"]], False
        while not is_last:
            is_last = all(writer.done() for writer in writers)
            seen += reader.rows(f"""SELECT writer FROM outbox WHERE writer > '{seen[-1][0]}'
                AND writer < pg_snapshot_xmin(pg_current_snapshot()) ORDER BY 1""")
        for writer in writers:
            writer.result()
        expect(len(seen) == 1 + 3 * 120, f"{len(seen) - 1} rows")


def test_age_counts_the_transactions_since(program):
    with Server(program) as server, Client(server) as client:
        client.rows(OUTBOX)
        client.rows(WRITE)
        client.rows(f"BEGIN; {WRITE}")
        found = client.rows("SELECT age(xmin), txid_current() - writer::text::bigint FROM outbox ORDER BY 1")
        expect(found[0] == ["0", "0"] and found[1][0] == found[1][1] != "0", found)


def test_old_transactions_are_forgotten(program):
    with Server(program, "--synchronous-commit=off") as server, Client(server) as writer, Client(server) as reader:
        reader.rows(OUTBOX)
        reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE outbox")
        first = writer.value(WRITE)
        writer.rows("DO $$ BEGIN FOR i IN 1..32768 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$")
        expect(error_of(writer.run(f"SELECT pg_xact_status('{first}')")) == "0A000", "the status")
        expect(error_of(reader.run("SELECT pg_current_snapshot()")) == "72000", "the snapshot")
        expect(sees(writer, first), "a new snapshot")


def test_a_prepared_transaction_stays_in_progress(program):
    first = Server(program)
    with Client(first) as client:
        client.rows(OUTBOX)
        committed, aborted = client.value(WRITE), client.value(f"BEGIN; {WRITE}; ROLLBACK")
        prepared = client.value(f"BEGIN; {WRITE}; PREPARE TRANSACTION 'p'")
        found = [status(client, writer) for writer in (committed, aborted, prepared)]
    first.process.send_signal(signal.SIGKILL)
    first.process.wait()
    try:
        expect(found == ["committed", "aborted", "in progress"], found)
        with Server(program, directory=first.directory) as server, Client(server) as client:
            expect(status(client, prepared) == "in progress", "after the crash")
            expect(error_of(client.run(f"SELECT pg_xact_status('{committed}')")) == "0A000", "a forgotten status")
            expect(client.value("SELECT age(xmin) FROM outbox") is None, "a forgotten age")
            expect(sees(client, committed) and not sees(client, prepared), "the snapshot after the crash")
            client.rows("COMMIT PREPARED 'p'")
            expect(status(client, prepared) == "committed" and sees(client, prepared), "after the commit")
    finally:
        first.clean()


def test_ids_keep_their_order_on_a_cluster(program):
    with Cluster(program, flags=("--cluster-election-timeout", "4s", "--cluster-timeout", "40s")) as cluster:
        _, second, third = cluster.roles()
        with second.connect() as writer, third.connect() as reader:
            writer.rows(OUTBOX)
            early = writer.value(f"BEGIN; {WRITE}")
            expect(not sees(reader, early) and status(reader, early) == "in progress", "an open transaction")
            writer.rows("COMMIT")
            expect(sees(reader, early) and status(reader, early) == "committed", "a committed one")
            third.admin("transfer-leader", second.id())
            late = writer.value(WRITE)
            expect(int(late) > int(early) and sees(reader, early) and sees(reader, late), "under the next leader")


if __name__ == "__main__":
    wire.main()
