#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Statements that Debezium and Spark depend on, without those programs.

    tests/stream/statements_test.py PROGRAM [TEST...]"""

from streams import expect_equal, expect_error, wire


def test_transaction_ids_are_xid8(server):
    with wire.Client(server) as client:
        expect_equal(client.rows("SELECT pg_typeof(id), id::text = txid_current()::text, id > '0' "
                                 "FROM coalesce(pg_current_xact_id(), '0'::xid8) id"), [["xid8", "t", "t"]])
        expect_equal(client.value("SELECT '18446744073709551615'::xid8"), str(2**64 - 1))
        expect_error(client, "SELECT '18446744073709551616'::xid8", "22003")
        expect_error(client, "SELECT '1x'::xid8", "22P02")


def test_constraint_keys_expand(server):
    """Recent JDBC drivers find primary keys this way."""
    with wire.Client(server) as client:
        client.rows("CREATE TABLE t (a int, b int, PRIMARY KEY (b, a))")
        expect_equal(client.rows("SELECT (k).n, (k).x FROM (SELECT information_schema._pg_expandarray(conkey) k "
                                 "FROM pg_constraint WHERE conname = 't_pkey') keys ORDER BY 1"), [["1", "2"], ["2", "1"]])


def test_a_second_begin_sets_modes(server):
    """JDBC sends a plain BEGIN before Spark's sessionInitStatement."""
    with wire.Client(server) as client:
        expect_equal(client.value("BEGIN; BEGIN ISOLATION LEVEL REPEATABLE READ; SHOW transaction_isolation"), "repeatable read")
        expect_error(client, "SELECT count(*) FROM pg_class; BEGIN ISOLATION LEVEL SERIALIZABLE", "25001")
        expect_equal(client.value("ROLLBACK; SHOW transaction_isolation"), "read committed")


if __name__ == "__main__":
    wire.main(wire.Server)
