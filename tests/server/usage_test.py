#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The pg_stat_* views count what a known workload did.

    tests/server/usage_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main  # noqa: E402


def counts(client, view, **wanted):
    found = client.rows(f"SELECT {', '.join(wanted)} FROM {view}")
    expect(found == [[str(value) for value in wanted.values()]], f"{wanted}: {found}")


def test_rows_scans_and_transactions_are_counted(program):
    with Server(program, "--autovacuum=off") as server, Client(server) as c:
        c.rows("CREATE TABLE t (a int PRIMARY KEY, b int); SELECT pg_stat_reset()")
        for sql in ["INSERT INTO t SELECT g, g FROM generate_series(1, 10) g",
                    "INSERT INTO t VALUES (1, 1), (11, 11) ON CONFLICT DO NOTHING",
                    "SELECT sum(b) FROM t", "SELECT b FROM t WHERE a = 1",
                    "UPDATE t SET b = 0 WHERE a = 2", "BEGIN; DELETE FROM t WHERE a = 3; ROLLBACK"]:
            c.rows(sql)
        counts(c, "pg_stat_database WHERE datname = 'postgres'", xact_commit=6, xact_rollback=1,
               tup_inserted=11, tup_updated=1, tup_deleted=1, tup_returned=14)
        counts(c, "pg_stat_user_tables", seq_scan=1, seq_tup_read=11, idx_scan=3, n_tup_ins=11,
               n_tup_upd=1, n_tup_del=1)
        counts(c, "pg_stat_user_indexes", indexrelname="t_pkey", idx_scan=3, idx_tup_fetch=3)
        c.rows("VACUUM ANALYZE t")
        counts(c, "pg_stat_user_tables WHERE last_analyze <= now()", vacuum_count=1,
               analyze_count=1, n_live_tup=11)
        expect(c.value("SELECT pg_database_size('template1') < pg_database_size('postgres')") == "t",
               "an empty database is not smaller")


def test_every_system_view_is_readable_or_refused(program):
    with Server(program) as server, Client(server) as c:
        for (name,) in c.rows("SELECT oid::regclass FROM pg_class"):
            answer = c.run(f"TABLE {name}")
            expect(error_of(answer) is None or f"{name} is not supported" in str(answer), answer)
        expect(error_of(c.run("TABLE pg_hba_file_rules")) == "0A000", "it claims to have no rules")


main()
