#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which changes of the catalog make a session plan again. A literal 'now' shows when a plan was made.
In PL/pgSQL it shows only the plans that follow a new definition.

    tests/server/kept_plans_test.py DBASPOT [TEST...]
"""

import contextlib
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, query

SCHEMA = """
    CREATE TABLE item (id int PRIMARY KEY, n int);
    INSERT INTO item SELECT g, g FROM generate_series(1, 1000) g;
    ANALYZE item;
    CREATE FUNCTION by_key() RETURNS timestamptz LANGUAGE plpgsql AS $$
        DECLARE made timestamptz;
        BEGIN UPDATE item SET n = n WHERE id = 1 RETURNING 'now'::timestamptz INTO made; RETURN made; END $$;
    CREATE FUNCTION by_scan() RETURNS timestamptz LANGUAGE sql AS $$
        SELECT 1; SELECT 'now'::timestamptz FROM item WHERE n = 2 $$"""
STATEMENTS = {
    "point": "SELECT 'now'::timestamptz FROM item WHERE id = 1",
    "scan": "SELECT 'now'::timestamptz FROM item WHERE n = 2",
    "routine_point": "SELECT by_key()",
    "routine_scan": "SELECT by_scan()",
}


@contextlib.contextmanager
def sessions(server, database):
    """One that has prepared the statements, another in its database, and one in a different database."""
    with Client(server) as stranger:
        stranger.rows(f"CREATE DATABASE {database}")
        with Client(server, database=database) as own, Client(server, database=database) as neighbour:
            own.rows(SCHEMA)
            for name, text in STATEMENTS.items():
                own.rows(f"PREPARE {name} AS {text}")
            yield own, neighbour, stranger


def expect_planned_again(own, changer, change, names):
    before = {name: own.rows(f"EXECUTE {name}") for name in STATEMENTS}
    for statement in change.split("; "):
        changer.rows(statement)
    planned = {name for name in STATEMENTS if own.rows(f"EXECUTE {name}") != before[name]}
    expect(planned == set(names), f"{change}: {planned}")


def test_another_database_leaves_plans_alone(server):
    with sessions(server, "apart") as (own, _, stranger):
        for change in ("CREATE TABLE item (id int)", "ANALYZE item", "ALTER TABLE item ADD n int", "DROP TABLE item"):
            expect_planned_again(own, stranger, change, [])


def test_statistics_concern_only_plans_with_a_choice(server):
    with sessions(server, "counted") as (own, neighbour, _):
        for change in ("ANALYZE item", "BEGIN; ANALYZE item; ANALYZE item; COMMIT"):
            expect_planned_again(own, neighbour, change, ["scan", "routine_scan"])


def test_analyze_hides_no_change_of_a_definition(server):
    with sessions(server, "altered") as (own, neighbour, _):
        for change in ("ALTER TABLE item ADD a int; ANALYZE item",
                       "BEGIN; ALTER TABLE item ADD b int; ANALYZE item; COMMIT",
                       "BEGIN; ANALYZE item; ALTER TABLE item ADD c int; COMMIT",
                       "BEGIN; ANALYZE item; GRANT SELECT ON item TO PUBLIC; ANALYZE item; COMMIT",
                       "BEGIN; ALTER TABLE item ADD d int; ANALYZE item; PREPARE TRANSACTION 'd'; COMMIT PREPARED 'd'"):
            expect_planned_again(own, neighbour, change, STATEMENTS)


def test_a_role_changed_in_another_database_counts(server):
    with sessions(server, "guarded") as (own, _, stranger):
        own.rows("CREATE ROLE readers; CREATE ROLE ann IN ROLE readers; GRANT ALL ON item TO readers; SET ROLE ann")
        for name in STATEMENTS:
            own.rows(f"EXECUTE {name}")
        stranger.rows("REVOKE readers FROM ann")
        for name in STATEMENTS:
            own.send(query(f"EXECUTE {name}"))
            expect(error_of(own.until_ready()) == "42501", name)


main(lambda program: Server(program, "--autovacuum=off", "--max-prepared-transactions=1"))
