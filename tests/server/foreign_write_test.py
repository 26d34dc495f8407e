#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes through postgres_fdw, and dblink, to PostgreSQL and to the server itself.

    tests/server/foreign_write_test.py DBASPOT [TEST...]
"""

import sys

sys.dont_write_bytecode = True

from checks import fails, same, tag  # noqa: E402
from postgres import Postgres  # noqa: E402
from wire import Client, Server, error_of, expect, main, message, query  # noqa: E402

ROWS = "SELECT string_agg(id || ':' || coalesce(note, '-'), ' ' ORDER BY id) FROM stock"


def link(here, there, host, port):
    there.rows("CREATE TABLE stock (id int PRIMARY KEY, note text, at timestamptz, extra int DEFAULT 7)")
    here.rows(f"""CREATE EXTENSION postgres_fdw;
        CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{host}', port '{port}', dbname 'postgres');
        CREATE USER MAPPING FOR postgres SERVER other OPTIONS (user 'postgres');
        CREATE FOREIGN TABLE far (id int, label text OPTIONS (column_name 'note') DEFAULT 'new', at timestamptz)
            SERVER other OPTIONS (table_name 'stock')""")


def check_statements(here, there):
    same(tag(here, "INSERT INTO far (id) SELECT generate_series(1, 3)"), "INSERT 0 3")
    odd = "it''s \\ ; -- ä"
    here.rows("SET DateStyle = 'German'; SET TimeZone = 'Asia/Tokyo'")
    same(here.rows(f"UPDATE far SET label = '{odd}', at = '2024-02-01 09:00' WHERE id = 2 RETURNING label"),
         [[odd.replace("''", "'")]])
    same(there.rows("SELECT at, extra FROM stock WHERE id = 2"), [["2024-02-01 00:00:00+00", "7"]])
    same(tag(here, "UPDATE far SET label = 'x' FROM generate_series(1, 3) WHERE id < 3"), "UPDATE 2")
    same(here.rows("DELETE FROM far WHERE id = 1 RETURNING id"), [["1"]])
    here.send(query("COPY far (id, label) FROM STDIN"), message("d", b"4\t\\N\n5\tcopied\n"), message("c"))
    same(error_of(here.until_ready()), None)
    same(tag(here, "INSERT INTO far SELECT id + 10, label FROM far WHERE id > 3"), "INSERT 0 2")
    same(there.value(ROWS), "2:x 3:new 4:- 5:copied 14:- 15:copied")
    fails(here, "INSERT INTO far VALUES (20), (2)", "23505")
    fails(here, "INSERT INTO far VALUES (2) ON CONFLICT DO NOTHING", "0A000")
    same(tag(here, "DELETE FROM far"), "DELETE 6")


def check_transactions(here, there):
    here.rows("BEGIN; INSERT INTO far VALUES (1)")
    same((here.value("SELECT count(*) FROM far"), there.value(ROWS)), ("1", None))
    here.rows("ROLLBACK")
    here.rows("BEGIN; INSERT INTO far VALUES (2); SAVEPOINT a; INSERT INTO far VALUES (3); SAVEPOINT b")
    fails(here, "INSERT INTO far VALUES (4), (2)", "23505")
    here.rows("ROLLBACK TO b; INSERT INTO far VALUES (5); RELEASE b")
    same(here.value("SELECT sum(id) FROM far"), "10")
    here.rows("""ROLLBACK TO a; INSERT INTO far VALUES (6);
        DO $$ BEGIN INSERT INTO far VALUES (7); INSERT INTO far VALUES (6);
              EXCEPTION WHEN unique_violation THEN INSERT INTO far VALUES (8); END $$""")
    here.rows("COMMIT")
    same(there.value(ROWS), "2:new 6:new 8:new")
    fails(here, "BEGIN; DELETE FROM far; PREPARE TRANSACTION 'p'", "0A000")
    fails(here, "BEGIN READ ONLY; DELETE FROM far", "25006")
    here.rows("ROLLBACK")
    # A remote commit that fails takes the local transaction with it.
    there.rows("ALTER TABLE stock ADD UNIQUE (at) DEFERRABLE INITIALLY DEFERRED")
    here.rows("CREATE TABLE mine (a int)")
    fails(here, "INSERT INTO mine VALUES (1); UPDATE far SET at = now()", "23505")
    same((here.value("SELECT count(*) FROM mine"), there.value("SELECT count(at) || ' ' || count(*) FROM stock")), ("0", "0 3"))


def test_writes_to_postgres(program):
    with Server(program) as server, Postgres() as peer, Client(server) as here, Client(peer) as there:
        link(here, there, *peer.where)
        check_statements(here, there)
        check_transactions(here, there)
        # Rows that look alike are told apart, also in different partitions.
        there.rows("""CREATE TABLE twins (n int, hidden int) PARTITION BY LIST (hidden);
            CREATE TABLE one PARTITION OF twins FOR VALUES IN (1); CREATE TABLE two PARTITION OF twins DEFAULT;
            INSERT INTO twins VALUES (1, 1), (2, 2), (1, 3)""")
        here.rows("CREATE FOREIGN TABLE twins (n int) SERVER other; UPDATE twins SET n = n + 1")
        same(there.rows("SELECT n FROM twins ORDER BY hidden"), [["2"], ["3"], ["2"]])


def test_writes_to_itself(program):
    with Server(program) as server, Client(server) as here, Client(server) as there:
        link(here, there, "127.0.0.1", server.port)
        check_statements(here, there)
        check_transactions(here, there)
        here.rows("CREATE ROLE ann; GRANT INSERT ON far TO ann; CREATE USER MAPPING FOR ann SERVER other; SET ROLE ann")
        fails(here, "DELETE FROM far", "42501")
        fails(here, "INSERT INTO far VALUES (9)", "42501")  # the mapping has no password
        here.rows("RESET ROLE; ALTER SERVER other OPTIONS (ADD updatable 'false')")
        fails(here, "INSERT INTO far VALUES (9)", "0A000")
        same(here.value("SELECT count(*) FROM far"), "3")


def test_dblink_as_in_postgres(program):
    with Server(program) as server, Postgres() as peer, Client(server) as ours, Client(peer) as theirs:
        info = f"'host={peer.where[0]} port={peer.where[1]} user=postgres dbname=postgres'"
        script = [
            "CREATE EXTENSION dblink", "SELECT * FROM dblink('SELECT 1') t(a int)",
            f"SELECT * FROM dblink({info}, 'SELECT 1, NULL, ''1 day''::interval') t(a int, b text, c interval)",
            f"SELECT dblink_connect('c', {info}), dblink_connect({info})", f"SELECT dblink_connect('c', {info})",
            "SELECT dblink_get_connections()", "SELECT dblink_exec('c', 'CREATE TEMP TABLE t (a int PRIMARY KEY)')",
            "BEGIN; SELECT dblink_exec('c', 'INSERT INTO t SELECT generate_series(1, 5)'); ROLLBACK",
            "SELECT dblink_exec('c', 'INSERT INTO t VALUES (1)')", "SELECT dblink_exec('c', 'INSERT INTO t VALUES (1)', false)",
            "SELECT * FROM dblink('c', 'SELECT a FROM t ORDER BY a') t(a text)", "SELECT dblink_error_message('c')",
            "SELECT * FROM dblink('c', 'SELECT 1, 2') t(a int)", "SELECT * FROM dblink('c', 'SELECT 1 / 0', false) t(a int)",
            "SELECT * FROM dblink('SET work_mem = 1000') t(status text)",
            "SELECT dblink_open('c', 'cur', 'SELECT a FROM t ORDER BY a')",
            *["SELECT * FROM dblink_fetch('c', 'cur', 3) t(a int)"] * 3, "SELECT dblink_close('c', 'cur')",
            "SELECT dblink_exec('c', 'VACUUM t')", "SELECT dblink_disconnect('c'), dblink_disconnect()",
            "SELECT dblink_disconnect('c')", "SELECT dblink_get_connections()",
        ]
        for text in script:
            answers = [[(m.kind, m.fields()["C"] if m.kind == "E" else m.body) for m in c.run(text) if m.kind in "DE"]
                       for c in (ours, theirs)]
            expect(answers[0] == answers[1], f"{text}: {answers}")
        ours.rows("CREATE ROLE ann; SET ROLE ann")
        fails(ours, f"SELECT dblink_connect({info})", "42501")
        fails(ours, f"SELECT dblink_connect({info} || ' password=unasked')", "42501")
        fails(ours, f"SELECT dblink_connect_u({info})", "42501")
        expect("unasked" not in server.text(), "the log has a password")


def test_other_servers_are_closed_to_tenants(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows("SELECT dbaspot.create_tenant('acme')")
        admin.rows("ALTER ROLE acme LOGIN")
        admin.rows("CREATE DATABASE acme_db OWNER acme")
        with Client(server, database="acme_db") as inside:
            inside.rows(f"""CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw;
                CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{server.port}');
                CREATE USER MAPPING FOR PUBLIC SERVER s OPTIONS (password 'x'); GRANT USAGE ON FOREIGN SERVER s TO acme""")
        with Client(server, user="acme", database="acme_db") as tenant:
            tenant.rows("CREATE FOREIGN TABLE f (a int) SERVER s")
            for text in (f"SELECT dblink_connect('host=127.0.0.1 port={server.port} password=x')", "TABLE f", "INSERT INTO f VALUES (1)",
                         "IMPORT FOREIGN SCHEMA public FROM SERVER s INTO public"):
                said = tenant.run(text)
                expect(any(m.kind == "E" and "tenants" in m.fields()["M"] for m in said), str(said))


if __name__ == "__main__":
    sys.exit(main())
