#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the rows of built-in functions and background jobs declare, as users see it.

    tests/server/declarations_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main, wait_for  # noqa: E402


# Releases have stored these, so they stay shared. Descriptions are looked up by catalog too.
SHARED_OIDS = {4450, 4451, *range(9310, 9324)}
# Their rows are numbered as they are listed, and nothing stores the numbers.
UNSTORED_CATALOGS = {"pg_amop", "pg_amproc", "pg_cast"}


def test_no_two_built_ins_share_an_oid(server):
    with Client(server) as c:
        c.rows("BEGIN")
        for (name,) in c.rows("SELECT name FROM pg_available_extensions"):
            c.rows(f'CREATE EXTENSION IF NOT EXISTS "{name}" CASCADE')
        catalogs = {name for (name,) in c.rows(
            "SELECT relname FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attname = 'oid' "
            "WHERE relnamespace = 'pg_catalog'::regnamespace AND relname NOT IN ('pg_roles', 'pg_shadow')")}
        homes = {}
        for catalog in sorted(catalogs - UNSTORED_CATALOGS):
            for (oid,) in c.rows(f"SELECT oid FROM {catalog} WHERE oid < 16384"):
                homes.setdefault(int(oid), []).append(catalog)
        shared = {oid: names for oid, names in homes.items()
                  if len(names) > (len(set(names)) if oid in SHARED_OIDS else 1)}
        expect({"pg_proc", "pg_type"} < catalogs and not shared, shared)
        described = c.value("SELECT obj_description('dbaspot_rotate_data_key'::regproc, 'pg_proc')")
        expect("data key" in described, described)
        c.rows("ROLLBACK")


def test_jobs_show_their_runs_to_monitors(server):
    with Client(server) as c:
        wait_for(lambda: c.value("SELECT bool_or(runs > 0 AND last_run <= now()) FROM dbaspot.jobs") == "t", "a job's run")
        expect(c.value("SELECT count(*) = count(DISTINCT name) AND bool_and(description <> '' AND failures = 0) "
                       "FROM dbaspot.jobs") == "t", c.rows("TABLE dbaspot.jobs"))
        c.rows("CREATE ROLE watcher IN ROLE pg_monitor; CREATE ROLE stranger")
        for role, sees in ("watcher", "t"), ("stranger", "f"):
            expect(c.value(f"SET ROLE {role}; SELECT EXISTS (TABLE dbaspot.jobs)") == sees, role)


def test_a_grant_without_effect_warns(server):
    with Client(server) as c:
        c.rows("BEGIN; CREATE ROLE grantee")
        for view, codes in ("dbaspot.server_log", ["01007"]), ("dbaspot.jobs", ["01007"]), ("dbaspot.problems", []):
            answer = c.run(f"GRANT SELECT ON {view} TO grantee")
            expect([m.fields()["C"] for m in answer if m.kind in "NE"] == codes, view)
        c.rows("ROLLBACK")


main(Server)
