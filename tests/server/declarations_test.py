#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the rows of built-in functions and background jobs declare, as users see it.

    tests/server/declarations_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main, wait_for  # noqa: E402


def test_no_two_built_ins_share_an_oid(server):
    with Client(server) as c:
        for catalog in "pg_proc", "pg_operator", "pg_class":
            shared = c.rows(f"SELECT oid FROM {catalog} GROUP BY 1 HAVING count(*) > 1")
            expect(shared == [], f"{catalog}: {shared}")


def test_jobs_show_their_runs_to_monitors(server):
    with Client(server) as c:
        wait_for(lambda: c.value("SELECT bool_or(runs > 0 AND last_run <= now()) FROM dbaspot.jobs") == "t", "a job's run")
        expect(c.value("SELECT count(*) = count(DISTINCT name) AND bool_and(description <> '' AND failures = 0) "
                       "FROM dbaspot.jobs") == "t", c.rows("TABLE dbaspot.jobs"))
        c.rows("CREATE ROLE watcher IN ROLE pg_monitor; CREATE ROLE stranger")
        for role, sees in ("watcher", "t"), ("stranger", "f"):
            expect(c.value(f"SET ROLE {role}; SELECT EXISTS (TABLE dbaspot.jobs)") == sees, role)


main(Server)
