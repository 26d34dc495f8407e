#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What an operator sees and does: the log, its rotation, reloads, readiness, ending connections.

    tests/server/log_test.py DBASPOT [TEST...]
"""

import json
import os
import select
import signal
import socket
import sys
import tempfile
from datetime import datetime, timezone

sys.dont_write_bytecode = True

from wire import (SYNC, Client, Server, bind, error_of, execute, expect, main, parse,
                  query, wait_for)  # noqa: E402


def now_ms():
    """The time as the log tells it."""
    now = datetime.now(timezone.utc).replace(tzinfo=None)
    return now.replace(microsecond=now.microsecond // 1000 * 1000)


def test_json_lines(program):
    """Each line is an object that tells when, who, what and how long; nothing breaks a line."""
    started = now_ms()
    with Server(program, "--log-format", "json", "--log-connections", "--log-disconnections",
                "--log-min-duration-statement", "0", "--log-min-messages", "error"
                ) as server:
        with Client(server) as c:
            c.run("SELECT 'a\"\\\n\t', 1 / 0")
            c.send(parse("SELECT 1 / $1::int") + bind([b"0"]) + execute() + SYNC)
            expect(error_of(c.until_ready()) == "22012", "no error")
            c.run("SELECT 40 + 2")
            c.run("SELECT count(*) FROM generate_series(1, 70)")
            pid = c.pid
        wait_for(lambda: "disconnection" in server.text(), "the end")
        lines = [json.loads(line) for line in server.text().splitlines()]
        times = [datetime.strptime(line["timestamp"], "%Y-%m-%d %H:%M:%S.%f UTC") for line in lines]
        expect(started <= min(times) and max(times) <= now_ms(), f"{started}: {times}")
        mine = [line for line in lines if line.get("pid") == pid]
        expect(all(line["user"] == "postgres" and line["dbname"] == "postgres" and
                   line["remote_host"] == "127.0.0.1" for line in mine), f"{mine}")
        errors = [line for line in mine if line["error_severity"] == "ERROR"]
        expect([e["statement"] for e in errors] ==
               ["SELECT 'a\"\\\n\t', 1 / 0", "SELECT 1 / $1::int"], f"{errors}")
        expect(all(e["state_code"] == "22012" for e in errors), f"{errors}")
        expect(any(line["message"].startswith("duration: ") and
                   line.get("statement") == "SELECT 40 + 2" for line in mine), f"{mine}")
        expect(any("generate_series" in line.get("plan", "") and "rows=70 " in line["plan"]
                   for line in mine), f"no plan: {mine}")


def test_a_session_keeps_secrets_out_of_logged_errors(program):
    with Server(program, "--log-min-messages", "error") as server, Client(server) as c:
        c.rows("CREATE TABLE t (secret text PRIMARY KEY)")
        c.rows("SET log_min_error_statement = log; SET log_error_verbosity = terse")
        c.run("INSERT INTO t VALUES ('hunter2'), ('hunter2')")
        wait_for(lambda: "duplicate key" in server.text(), "the error")
        expect("hunter2" not in server.text(), server.text())


def test_levels(program):
    """log_min_messages, and a reload that changes it."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        config = os.path.join(directory, "config")

        def write(text):
            with open(config, "w", encoding="utf-8") as out:
                out.write(text)

        write("log_min_messages = log\nwork_mem = 11MB\n")
        with Server(program, "--config", config) as server:
            with Client(server) as c:
                c.run("SELECT 1 / 0")
                expect("division" not in server.text(), "an error is in the log")
                write("log_min_messages = error\nwork_mem = 12MB\nmax_connections = 7\n")
                server.process.send_signal(signal.SIGHUP)
                wait_for(lambda: "settings reloaded" in server.text(), "the reload")
                c.run("SELECT 1 / 0")
                expect("division by zero" in server.text(), "no error is in the log")
                expect(c.value("SHOW work_mem") == "11MB", "a session's settings have changed")
            with Client(server) as c:
                expect(c.value("SHOW work_mem") == "12MB", "new sessions have the old settings")
                expect(c.value("SHOW max_connections") == "200", "taken over without a restart")
            write("wings = 2\n")
            server.process.send_signal(signal.SIGHUP)
            wait_for(lambda: "settings were not changed" in server.text(), "the refusal")


def test_rotation(program):
    """The log is moved away; on SIGHUP a new file begins, and no line is lost."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-server-test-") as directory:
        path = os.path.join(directory, "log")
        with Server(program, "--log-file", path, "--log-min-messages", "error", log=path) as server:
            with Client(server) as c:
                c.run("SELECT 1 / 0")
                os.rename(path, path + ".1")
                c.run("SELECT 2 / 0")
                expect(c.value("SELECT pg_rotate_logfile()") == "t", "no rotation")
                wait_for(lambda: os.path.exists(path), "the new file")
                wait_for(lambda: "settings reloaded" in server.text(), "the reload")
                c.run("SELECT 3 / 0")
                with open(path + ".1", encoding="utf-8") as old:
                    text = old.read()
                expect("SELECT 1 / 0" in text and "SELECT 2 / 0" in text, text)
                expect("SELECT 3 / 0" in server.text(), server.text())


def test_readiness(program):
    """The service manager hears when the server is ready, reloads, and stops."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-") as directory, \
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(os.path.join(directory, "notify"))
        manager.settimeout(60)
        os.environ["NOTIFY_SOCKET"] = os.path.join(directory, "notify")
        try:
            with Server(program) as server:
                expect(manager.recv(100) == b"READY=1", "not ready")
                server.process.send_signal(signal.SIGHUP)
                expect(manager.recv(100).startswith(b"RELOADING=1\nMONOTONIC_USEC="), "no reload")
                expect(manager.recv(100) == b"READY=1", "not ready again")
                server.stop()
                expect(manager.recv(100) == b"STOPPING=1", "does not stop")
        finally:
            del os.environ["NOTIFY_SOCKET"]


def test_ending_others(program):
    """pg_cancel_backend and pg_terminate_backend, on busy and idle connections."""
    with Server(program) as server:
        with Client(server) as root, Client(server) as busy, Client(server) as idle:
            busy.send(query("SELECT pg_sleep(1000)"))
            while not select.select([busy.socket], [], [], 0.05)[0]:  # it may not have begun
                expect(root.value(f"SELECT pg_cancel_backend({busy.pid})") == "t", "not found")
            expect(error_of(busy.until_ready()) == "57014", "not cancelled")
            expect(root.value(f"SELECT pg_terminate_backend({idle.pid})") == "t", "not found")
            expect(error_of(idle.until_closed()) == "57P01", "not ended")
            expect(root.value("SELECT pg_terminate_backend(1)") == "f", "found")
            root.run("CREATE ROLE ann LOGIN")
            root.run("SET ROLE ann")
            for call in (f"pg_terminate_backend({busy.pid})", "pg_reload_conf()"):
                expect(error_of(root.run("SELECT " + call)) == "42501", f"anybody may {call}")


def test_a_crash_is_reported(program):
    def cpu_ticks(thread):
        with open(f"/proc/{server.process.pid}/task/{thread}/stat", encoding="ascii") as stat:
            return int(stat.read().rsplit(")", 1)[1].split()[11])

    def busy_thread():
        threads = os.listdir(f"/proc/{server.process.pid}/task")
        return next((int(t) for t in threads if cpu_ticks(t) > before.get(t, 0) + 30), None)

    with tempfile.NamedTemporaryFile() as log:
        server = Server(program, "--log-file", log.name, log=log.name, before=("prlimit", "--core=0"))
        try:
            with Client(server) as client:
                before = {t: cpu_ticks(t) for t in os.listdir(f"/proc/{server.process.pid}/task")}
                client.send(query("DO $$ BEGIN LOOP\nEND LOOP; END $$"))
                wait_for(busy_thread, "a thread that runs the loop")
                os.kill(busy_thread(), signal.SIGSEGV)  # Linux prefers the thread that is named
                expect(server.process.wait(timeout=60) != 0, "the server has survived")
        finally:
            server.process.kill()
            server.clean()
        report = server.text().partition("crashed: segmentation fault\n")[2]
        expect("STATEMENT: DO $$ BEGIN LOOP END LOOP; END $$" in report, server.text())
        expect(" session_step (session.c:" in report, report)


if __name__ == "__main__":
    main()
