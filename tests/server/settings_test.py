#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ALTER SYSTEM, and the settings for logging and TCP that sessions and roles can have.

    tests/server/settings_test.py DBASPOT [TEST...]
"""

import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from checks import fails, reload, same  # noqa: E402
from wire import Client, Server, expect, main, query, wait_for  # noqa: E402


def shown(server, *names):
    with Client(server) as c:
        return [c.value(f"SHOW {name}") for name in names]


def test_alter_system(program):
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        with Server(program, directory=directory) as server, Client(server) as c:
            for change in ("work_mem = '7MB'", "max_connections = 77", "search_path = 'a b', \"it's\", public", "lock_timeout = 5"):
                c.rows(f"ALTER SYSTEM SET {change}")
            for change, sqlstate in (("work_mem = 'much'", "22023"), ("timezone = 'Nowhere'", "22023"), ("nothing = 1", "42704"),
                                     ("application_name = E'a\\nb'", "22023"), ("listen = ''", "55P02"), ("auth = trust", "55P02"),
                                     ("role = postgres", "55P02"), ("server_version = 1", "55P02")):
                fails(c, f"ALTER SYSTEM SET {change}", sqlstate)
            fails(c, "BEGIN; ALTER SYSTEM RESET ALL", "25001")
            c.rows("ROLLBACK; CREATE ROLE ann; SET ROLE ann")
            fails(c, "ALTER SYSTEM RESET ALL", "42501")
            same(shown(server, "lock_timeout"), ["0"])
            reload(server)
            same(shown(server, "work_mem", "max_connections", "search_path"), ["7MB", "200", '"a b", "it\'s", public'])
        with Server(program, "--work-mem=9MB", directory=directory) as server, Client(server) as c:
            same(shown(server, "work_mem", "max_connections", "lock_timeout"), ["9MB", "77", "5ms"])
            c.rows("ALTER SYSTEM RESET lock_timeout")
            reload(server)
            same(shown(server, "lock_timeout", "search_path"), ["0", '"a b", "it\'s", public'])
            c.rows("ALTER SYSTEM RESET ALL")
            reload(server)
            same(shown(server, "search_path"), ['"$user", public'])


def test_logging_for_one_role(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows("""CREATE ROLE slow LOGIN; ALTER ROLE slow SET log_min_duration_statement = 0; CREATE TABLE t (a int);
            CREATE ROLE writer LOGIN CREATEROLE; ALTER ROLE writer SET log_statement = 'mod'; GRANT ALL ON t TO writer""")
        with Client(server, user="slow", database="postgres") as c:
            c.rows("SELECT 1 AS timed")
            fails(c, "SET log_min_duration_statement = -1", "42501")
        with Client(server, user="writer", database="postgres") as c:
            c.rows("SELECT 1 AS only_read; DELETE FROM t AS changed; CREATE ROLE defined PASSWORD 'hush'")
        admin.rows("SELECT 1 AS untimed")
        log = server.text()
        same([word in log for word in ("AS timed", "AS changed", "ROLE defined", "only_read", "untimed", "hush")],
             [True, True, True, False, False, False])


def test_a_reload_changes_the_logging_of_open_sessions(program):
    with Server(program) as server, Client(server) as c, Client(server) as own:
        own.rows("SET log_min_duration_statement = '1h'")
        c.rows("ALTER SYSTEM SET log_min_duration_statement = 0")
        reload(server)
        own.rows("SELECT 1 AS untimed")
        c.rows("RESET ALL")
        c.rows("SELECT 1 AS timed")
        same([word in server.text() for word in ("AS timed", "untimed")], [True, False])


def test_lock_waits_are_logged(program):
    with Server(program) as server, Client(server) as holder, Client(server) as waiter:
        holder.rows("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
        waiter.rows("SET log_lock_waits = on; SET deadlock_timeout = 10")
        for count, text in enumerate(("UPDATE t SET n = 1 WHERE id = 1", "UPDATE t SET n = 2", "ALTER TABLE t ADD m int"), 1):
            holder.rows("BEGIN; UPDATE t SET n = 9")
            waiter.send(query(text))
            wait_for(lambda n=count: server.text().count(f"process {waiter.pid} still waiting") >= n, f"the report of {text}")
            holder.rows("COMMIT")
            waiter.until_ready()
            expect(server.text().count("stopped waiting") >= count and text in server.text(), server.text())


def test_keepalives_reach_the_socket(program):
    with Server(program) as server, Client(server) as c:
        c.rows("SET tcp_keepalives_idle = '2h'; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 3")
        same(c.rows("SELECT current_setting('tcp_keepalives_idle'), current_setting('tcp_keepalives_interval')"), [["7200", "10"]])
        own = ["ss", "-Htno", f"sport = :{server.port} and dport = :{c.socket.getsockname()[1]}"]
        wait_for(lambda: "keepalive,11" in subprocess.run(own, capture_output=True, text=True, check=True).stdout,
                 "a timer of nearly 120 minutes")


if __name__ == "__main__":
    sys.exit(main())
