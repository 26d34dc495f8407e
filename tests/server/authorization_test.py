#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Authorization that involves several sessions, multi-statement messages or error details.
Expected values are PostgreSQL 15's.

    tests/server/authorization_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, main, wait_for  # noqa: E402


def prepare(program):
    """A server with an unprivileged role and objects that it may not use."""
    server = Server(program)
    with Client(server) as c:
        c.rows("""CREATE ROLE al LOGIN; CREATE SCHEMA al AUTHORIZATION al; CREATE SEQUENCE sq;
                  CREATE TABLE sec (id int PRIMARY KEY, pw text, n int CHECK (n > 0));
                  INSERT INTO sec VALUES (1, 'secret', 1), (2, 'secret', 1); ANALYZE sec""")
    return server


def fails(client, sql, code="42501"):
    """Expects the SQLSTATE; returns the error's detail."""
    answer = client.run(sql)
    expect(error_of(answer) == code, f"{sql}: {answer}")
    return next(m for m in answer if m.kind == "E").fields().get("D")


def gives(client, sql, wanted):
    """Expects a single value."""
    value = client.value(sql)
    expect(value == wanted, f"{sql}: {value!r}, not {wanted!r}")


def test_unreadable_tables_stay_unreadable(server):
    with Client(server, user="al") as c:
        fails(c, "CREATE MATERIALIZED VIEW pg_temp.x AS SELECT * FROM sec")
        fails(c, "CREATE MATERIALIZED VIEW x AS WITH d AS (DELETE FROM sec RETURNING *) TABLE d",
              "0A000")
        c.rows("CREATE MATERIALIZED VIEW x AS SELECT * FROM sec WITH NO DATA")
        fails(c, "REFRESH MATERIALIZED VIEW x")
        fails(c, f"SELECT * FROM read_parquet('{server.directory}/data/ros/*')")
        gives(c, "SELECT count(*) FROM pg_stats WHERE tablename = 'sec'", "0")


def test_error_details_hide_unreadable_columns(server):
    with Client(server) as c:
        c.rows("CREATE VIEW wv AS SELECT id, n FROM sec; GRANT ALL ON wv TO al; SET ROLE al")
        detail = fails(c, "UPDATE wv SET n = -1", "23514")
        expect(detail == "Failing row contains (n) = (-1).", detail)
        expect(fails(c, "UPDATE wv SET id = 1", "23505") is None, "the key is shown")


def test_refresh_runs_as_the_owner(server):
    with Client(server, user="al") as al, Client(server) as c:
        for name, value in [("who", "current_user, set_config('search_path', 'al', false)"),
                            ("seq", "setval('sq', 500)"),
                            ("up", "set_config('role', 'postgres', false)")]:
            al.rows(f"CREATE MATERIALIZED VIEW {name} AS SELECT {value} WITH NO DATA")
        c.rows("REFRESH MATERIALIZED VIEW al.who")
        gives(c, "TABLE al.who", "al")
        gives(c, "SHOW search_path", '"$user", public')
        fails(c, "REFRESH MATERIALIZED VIEW al.seq")
        fails(c, "REFRESH MATERIALIZED VIEW al.up")
        gives(c, "SELECT current_user", "postgres")


def test_a_message_of_set_statements_commits(server):
    with Client(server) as c:
        c.rows("SET ROLE al; SET search_path = x")
        gives(c, "SELECT current_user", "al")
        c.rows("RESET ROLE; RESET search_path")
        gives(c, "SELECT current_user", "postgres")


def test_discard_all_resets_the_session(server):
    with Client(server) as c:
        c.rows("SET app.tenant = 7; SELECT nextval('sq'); SET default_transaction_read_only = on")
        c.rows("DISCARD ALL")
        gives(c, "SHOW transaction_read_only", "off")
        gives(c, "SHOW app.tenant", "")
        fails(c, "SELECT lastval()", "55000")
        fails(c, "SELECT currval('sq')", "55000")


def test_a_role_name_given_to_another_role_grants_nothing(server):
    with Client(server) as c:
        c.rows("CREATE ROLE first LOGIN IN ROLE al")
        with Client(server, user="first") as first:
            first.rows("SET ROLE al")
            c.rows("ALTER ROLE first RENAME TO second; CREATE ROLE first SUPERUSER")
            first.rows("RESET ROLE")
            fails(first, "TABLE sec")
            c.rows("REVOKE al FROM second")
            fails(first, "SET ROLE al")


def test_a_dropped_role_has_no_privileges(server):
    with Client(server) as c:
        c.rows("CREATE ROLE tmp LOGIN SUPERUSER")
        with Client(server, user="tmp") as tmp:
            c.rows("DROP ROLE tmp")
            for sql in ["CREATE DATABASE z", "CREATE ROLE z", "GRANT postgres TO al",
                        "ALTER ROLE al PASSWORD 'x'", "TABLE sec", "CHECKPOINT"]:
                fails(tmp, sql)


def test_a_database_in_use_is_dropped_only_by_force(server):
    with Client(server) as c:
        c.rows("CREATE DATABASE gone")
        with Client(server, database="gone") as other:
            fails(c, "DROP DATABASE gone", "55006")
            c.rows("DROP DATABASE gone WITH (FORCE)")
            expect(error_of(other.until_closed()) == "57P01", "the session was not terminated")


def test_a_prepared_transaction_keeps_its_database(server):
    with Client(server) as c:
        c.rows("CREATE DATABASE pending")
        with Client(server, database="pending") as other:
            other.rows("CREATE TABLE t (k int PRIMARY KEY)")
            other.rows("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'left'")
        for sql in ("DROP DATABASE pending", "DROP DATABASE pending WITH (FORCE)", "ALTER DATABASE pending RENAME TO moved",
                    "CREATE DATABASE moved TEMPLATE pending"):
            detail = fails(c, sql, "55006")
            expect(detail == "There is 1 prepared transaction using the database.", detail)
        with Client(server, database="pending") as other:
            other.rows("COMMIT PREPARED 'left'")
            expect(other.rows("TABLE t") == [["1"]], "the prepared row is lost")
        c.rows("DROP DATABASE pending")


def test_a_session_follows_the_renaming_of_its_role(server):
    with Client(server) as c:
        c.rows("""CREATE ROLE maiden LOGIN; CREATE TABLE named (who name PRIMARY KEY); INSERT INTO named VALUES ('maiden'), ('married');
                  ALTER TABLE named ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON named USING (who = current_user);
                  GRANT SELECT ON named TO PUBLIC""")
        with Client(server, user="maiden") as user:
            user.rows("PREPARE p AS SELECT who, current_user, session_user FROM named")
            expect(user.rows("EXECUTE p") == [["maiden"] * 3], "the row before")
            c.rows("ALTER ROLE maiden RENAME TO married; CREATE ROLE maiden")
            for sql in ("EXECUTE p", "SET work_mem = '5MB'; EXECUTE p", "RESET SESSION AUTHORIZATION; EXECUTE p"):
                expect(user.rows(sql) == [["married"] * 3], f"{sql}: {user.rows(sql)}")
            fails(user, "SET SESSION AUTHORIZATION maiden")
            user.rows("DISCARD ALL")
            expect(user.rows("TABLE named") == [["married"]], "the row after DISCARD")


def test_upkeep_gives_way_to_statements_on_its_database(server):
    expiring = """CREATE TABLE old (at timestamptz) WITH (expire_column = at, expire_after = '1 day');
        CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); RETURN OLD; END';
        CREATE TRIGGER slow BEFORE DELETE ON old FOR EACH ROW EXECUTE FUNCTION slow();
        INSERT INTO old VALUES ('2000-01-01')"""
    working = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'retention' AND state = 'active' AND datname = "
    with Server(server.program, "--retention-interval", "100ms") as own, Client(own) as c:
        c.rows("CREATE ROLE keeper LOGIN CREATEDB; SET ROLE keeper")
        c.rows("CREATE DATABASE kept")
        with Client(own, user="keeper", database="kept") as keeper:
            keeper.rows(expiring)
        for name, statement in (("kept", "ALTER DATABASE kept RENAME TO renamed"),
                                ("renamed", "CREATE DATABASE copied TEMPLATE renamed"),
                                ("renamed", "DROP DATABASE renamed"), ("copied", "DROP DATABASE copied WITH (FORCE)")):
            wait_for(lambda n=name: c.rows(f"{working} '{n}'") == [["1"]], "the expiry")
            c.rows(statement)


def test_unresolved_polymorphic_results_are_errors(server):
    with Client(server, user="al") as c:
        calls = c.rows("""SELECT proname, pronargs FROM pg_proc
                          WHERE prorettype::regtype::text LIKE 'any%' AND proname ~ '_(in|recv)$'""")
        expect(len(calls) >= 8, calls)
        fails(c, "SELECT array_agg(pg_sleep(0))", "42704")
        for name, count in calls:
            sql = f"SELECT {name}('a'{', 0' * (int(count) - 1)})"
            expect(error_of(c.run(sql)) is not None, sql)


main(prepare)
