#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A COPY that waits for another transaction, in a batch or at its end, loses no row and skips no check.

    tests/server/copy_waits_test.py DBASPOT [TEST...]
"""

import contextlib
import itertools
import random
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, cancel, error_of, expect, main, message, query, wait_for

ROWS = 100_000  # enough for a bulk load
KEYS = random.Random(1).sample(range(ROWS), ROWS)


def send_rows(client, rows):
    client.send(message("d", "".join(f"{row}\n" for row in rows).encode()))


@contextlib.contextmanager
def copying(server, schema):
    with Client(server) as loader, Client(server) as other:
        other.rows(f"DROP TABLE IF EXISTS t, parent; {schema}")
        loader.send(query("COPY t FROM STDIN"))
        loader.until("G")
        yield loader, other


def end_copy_and_block(server, loader):
    loader.send(message("c"))
    with Client(server) as watcher:
        wait_for(lambda: watcher.value(f"SELECT pg_blocking_pids({loader.pid})") != "{}", "the wait of COPY")


def block_sorted_rows(server, loader, other, keys):
    """Another transaction inserts a key once COPY has begun to sort its rows, which takes no locks."""
    send_rows(loader, keys[:-1])
    wait_for(lambda: int(other.value("SELECT n_tup_ins FROM pg_stat_user_tables WHERE relname = 't'")) > ROWS // 2, "the rows")
    other.rows(f"BEGIN; INSERT INTO t VALUES ({keys[-1]})")
    send_rows(loader, keys[-1:])
    end_copy_and_block(server, loader)


def test_sorted_rows_survive_a_wait(server):
    with copying(server, "CREATE TABLE t (id int PRIMARY KEY)") as (loader, other):
        block_sorted_rows(server, loader, other, KEYS)
        other.rows("ROLLBACK")
        expect(error_of(loader.until_ready()) is None, "COPY has failed")
        found = other.rows("SELECT count(*), count(DISTINCT id) FROM t")
        expect(found == [[str(ROWS)] * 2], found)


def test_sorted_rows_meet_a_committed_key(server):
    with copying(server, "CREATE TABLE t (id int PRIMARY KEY)") as (loader, other):
        block_sorted_rows(server, loader, other, KEYS)
        other.rows("COMMIT")
        expect(error_of(loader.until_ready()) == "23505", "the key is there twice")


def test_a_waiting_copy_can_be_cancelled(server):
    with copying(server, "CREATE TABLE t (id int PRIMARY KEY)") as (loader, other):
        block_sorted_rows(server, loader, other, KEYS)
        cancel(server, loader)
        expect(error_of(loader.until_ready()) == "57014", "not cancelled")


def test_constraints_are_checked_after_a_wait(server):
    parent = "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (3);"
    cases = (("CREATE TABLE t (r int4range, EXCLUDE USING gist (r WITH &&) {})", "INSERT INTO t VALUES ('[1,5)')", "[3,9)", "23P01"),
             ("CREATE TABLE t (id int UNIQUE {})", "INSERT INTO t VALUES (3)", "3", "23505"),
             (parent + "CREATE TABLE t (id int REFERENCES parent {})", "DELETE FROM parent", "3", "23503"))
    for (schema, rival, row, code), timing, end in itertools.product(cases, ("", "DEFERRABLE", "INITIALLY DEFERRED"),
                                                                     ("COMMIT", "ROLLBACK")):
        with copying(server, schema.format(timing)) as (loader, other):
            other.rows(f"BEGIN; SET CONSTRAINTS ALL IMMEDIATE; {rival}")
            send_rows(loader, [row])
            end_copy_and_block(server, loader)
            other.rows(end)
            found = error_of(loader.until_ready())
            expect(found == (code if end == "COMMIT" else None), f"{schema}, {timing}, {end}: {found}")


if __name__ == "__main__":
    main(Server)
