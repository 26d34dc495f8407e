#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The shell at a terminal: prompts, editing, history, completion, Ctrl-C, the pager.

    tests/cli/terminal_test.py DBASPOT [TEST...]

A pseudo-terminal stands for the person; each step waits for what must appear, with a deadline."""

import fcntl
import os
import pty
import re
import select
import shutil
import signal
import struct
import sys
import tempfile
import termios
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "server"))
sys.dont_write_bytecode = True

from wire import Failed, Server, expect, main, wait_for  # noqa: E402

SECONDS_MAX = 60
CONTROL = re.compile(r"\x1b\[[0-9;?]*[a-zA-Z]|\x1b[=>]|\r")


class Terminal:
    """A shell with a person in front of it; a context manager."""

    def __init__(self, program, *flags, home=None, rows=24, columns=100, **environment):
        self.own_home = home is None
        self.home = home or tempfile.mkdtemp(prefix="dbaspot-cli-test-")
        self.text = ""
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.chdir(self.home)
            os.execve(program, [program, "shell", *(flags or [":memory:"])],
                      {**os.environ, "HOME": self.home, "TERM": "xterm", "NO_COLOR": "1",
                       **environment})
        self.resize(rows, columns)
        self.see("=# ")

    def resize(self, rows, columns):
        """Gives the terminal another size."""
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, text):
        """Types, without Enter."""
        os.write(self.fd, text.encode())

    def see(self, *wanted):
        """Waits until each text has appeared, in this order; returns what came before the last."""
        deadline = time.monotonic() + SECONDS_MAX
        before = ""
        for text in wanted:
            while text not in self.text:
                left = deadline - time.monotonic()
                if left <= 0 or not select.select([self.fd], [], [], left)[0]:
                    raise Failed(f"waiting for {text!r}, there is {self.text[-2000:]!r}")
                try:
                    piece = os.read(self.fd, 65536).decode(errors="replace")
                except OSError:
                    piece = ""
                if not piece:
                    raise Failed(f"the shell ended; waiting for {text!r}: {self.text[-2000:]!r}")
                self.text = CONTROL.sub("", self.text + piece)
            before, _, self.text = self.text.partition(text)
        return before

    def run(self, line, *wanted):
        """A line with Enter, and what must appear before the next prompt."""
        self.type(line + "\n")
        return self.see(*wanted, "=# ")

    def end(self, seconds=SECONDS_MAX):
        """Waits for the shell's end; returns its exit code."""
        status = []

        def has_ended():
            try:
                while select.select([self.fd], [], [], 0)[0] and os.read(self.fd, 65536):
                    pass
            except OSError:
                pass
            pid, code = os.waitpid(self.pid, os.WNOHANG)
            status.append(code)
            return pid != 0

        wait_for(has_ended, "the shell's end", seconds)
        self.pid = 0
        return os.waitstatus_to_exitcode(status[-1])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        os.close(self.fd)
        if self.own_home:
            shutil.rmtree(self.home, ignore_errors=True)


def test_prompts(program):
    """The prompt tells what is open, and the transaction's state."""
    with Terminal(program) as t:
        t.type("select 'a\n")
        t.see("postgres'# ")
        t.type("b', (\n")
        t.see("postgres(# ")
        t.type("1) /* x\n")
        t.see("postgres*# ")
        t.type("*/ + $$1\n")
        t.see("postgres$# ")
        t.type("$$\n")
        t.see("postgres-# ")
        t.run(";", "(1 row)")
        t.type("begin;\n")
        t.see("postgres=*# ")
        t.type("bad;\n")
        t.see("postgres=!# ")
        t.run("rollback;", "ROLLBACK")
        t.run(r"\set PROMPT1 '%n@%/ %l%R%# '", "postgres@postgres 1")
        t.type("\\q\n")
        expect(t.end() == 0, "exit code")


def test_hint_without_argument(program):
    """An in-memory database, and a word about it."""
    with Terminal(program, "-X") as t:
        t.run("select 1;", "(1 row)")
        t.type("\x04")
        expect(t.end() == 0, "exit code")


def test_plain_words(program):
    """help and quit do what they say, at the beginning of a statement."""
    with Terminal(program) as t:
        t.run("help", "\\q  to quit")
        t.type("select 1 as\n")
        t.see("postgres-# ")
        t.type("quit\n")
        t.see("Use \\q", "postgres-# ")
        t.run(";", "(1 row)")
        t.type("exit\n")
        expect(t.end() == 0, "exit code")


def test_password(program):
    """\\password asks twice, and shows nothing; our server takes verifiers only."""
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        with Terminal(program, url) as t:
            t.run("create role someone login;", "CREATE ROLE")
            t.type("\\password someone\n")
            for question in ("Enter new password: ", "Enter it again: "):
                t.see(question)
                wait_for(lambda: not termios.tcgetattr(t.fd)[3] & termios.ECHO, "a silent terminal")
                t.type("secret\n")
            text = t.see("=# ")
            expect("secret" not in text and "ERROR" not in text, text)


def test_interrupt(program):
    """Ctrl-C stops a statement, or drops a line; never the shell."""
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        for where in (":memory:", url):
            with Terminal(program, where) as t:
                for _ in range(5):
                    t.type("select count(*) from generate_series(1, 1000000000000);\n")
                    t.see("1000000000000);")
                    t.type("\x03")
                    t.see("=# ")
                t.type("\\echo begun \\\\ select count(*) from generate_series(1, 1000000000000);\n")
                t.see("begun\n")
                t.type("\x03")
                t.see("=# ")
                t.type("select 'half a line")
                t.see("half a line")
                t.type("\x03")
                t.see("=# ")
                t.run("select 'alive';", "alive", "(1 row)")
                t.type("select 1 as n \\watch 0.01\n")
                t.see("(1 row)", "(1 row)", "(1 row)")
                t.type("\x03")
                t.run("\\echo still here", "still here\n")


def test_interrupt_before_a_read(program):
    """Ctrl-C takes away the input that the shell was about to read."""
    for flags in ((), ("-n",)):
        with Terminal(program, *flags, ":memory:",
                      LD_PRELOAD=os.path.join(os.path.dirname(program), "tests",
                                              "liblate_interrupt.so"),
                      ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "")
                      + ":verify_asan_link_order=0") as t:
            t.type("\n")
            t.see("=# ")
            t.run("select 'alive';", "alive", "(1 row)")


def test_progress(program):
    """A statement that takes long says how far it is, in process and on a server."""
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        for where in (":memory:", url):
            with Terminal(program, where) as t:
                t.run("create table t as select i % 160 as a, md5(i::text) as b "
                      "from generate_series(1, 400000) i;", "400000")
                t.type("select count(*) from t join t u using (a) where t.b > u.b;\n")
                t.see(" % ", "━", " s left")
                t.type("\x03")
                t.see("canceling statement", "=# ")
                expect("%" not in t.run("select 'short';", "short", "(1 row)"), "the bar stays")


def test_editing_and_history(program):
    """Keys edit; the history keeps statements whole, in a private file, across shells."""
    with Terminal(program) as t:
        t.run("select 'one',\n 1;", "(1 row)")
        t.run("select 'twx'\x08\x08o';", "two", "(1 row)")
        t.run("\x1b[A", "two", "(1 row)")
        t.run("\x1b[A\x1b[A", "one", "(1 row)")
        t.run("select 'ä日本\x08x';", "ä日x", "(1 row)")
        t.type("\\q\n")
        t.end()
        path = os.path.join(t.home, ".dbaspot_history")
        expect(os.stat(path).st_mode & 0o777 == 0o600, oct(os.stat(path).st_mode))
        with Terminal(program, home=t.home) as again:
            again.run("\x1b[A\x1b[A", "ä日x", "(1 row)")
            text = again.run("\\s", "select 'one',\n 1;")
            expect("select 'two';" in text, text)


def test_completion(program):
    """Tab completes commands, words, tables, columns, settings and files."""
    with Terminal(program) as t:
        t.run("create table inventory (warehouse int, \"Odd name\" int);", "CREATE TABLE")
        for typed, completed in (
                ("sel\t", "select "), ("SEL\t", "SELECT "), ("select * from inv\t", "inventory "),
                ("select ware\t", "select ware"), ("\\d inv\t", "\\d inventory "),
                ("\\conni\t", "\\conninfo "), ("set work\t", "work_mem "),
                ("\\pset linest\t", "linestyle "), ("\\set ON_ERROR_ST\t", "ON_ERROR_STOP "),
                ("select 1 from pg_catalog.pg_cla\t", "pg_catalog.pg_class ")):
            t.type(typed)
            t.see(completed)
            t.type("\x15\x03")
            t.see("=# ")
        t.type("update inventory set ware\t")
        t.see("warehouse ")
        t.type("\x15\x03")
        t.see("=# ")
        t.type("\\d\t\t")
        t.see("\\df", "\\dt")


def test_pager(program):
    """What is longer than the screen goes to the pager, what is not does not."""
    with Terminal(program, PAGER="sed 's/^/paged: /'") as t:
        text = t.run("select 'short';", "(1 row)")
        expect("paged" not in text, text)
        t.run("select generate_series(1, 100);", "paged: ", "(100 rows)")
        t.run("\\pset pager off", "off")
        text = t.run("select generate_series(1, 100);", "(100 rows)")
        expect("paged" not in text, text)
    with Terminal(program, PAGER="head -1") as t:
        t.run("select generate_series(1, 1000000000000);", "generate_series")
        t.run("select 'goes on';", "goes on")


def test_wide_tables(program):
    """\\x auto and the format wrapped look at the terminal, also after it has changed."""
    with Terminal(program, columns=80) as t:
        t.run("\\x auto", "auto")
        t.run("select repeat('a', 50) as a, repeat('b', 50) as b;", "RECORD 1")
        t.resize(24, 150)
        text = t.run("select repeat('a', 50) as a, repeat('b', 50) as b;", "(1 row)")
        expect("RECORD" not in text, text)


def test_editor(program):
    """\\e and \\ev run what the editor leaves."""
    with Terminal(program, EDITOR="sed -i s/1/41+1/") as t:
        t.run("select 1;", "(1 row)")
        t.run("\\e", "42", "(1 row)")
        t.run("create view answer as select 1 as a;", "CREATE VIEW")
        t.run("\\ev answer", "CREATE VIEW")
        t.run("select a from answer;", "42", "(1 row)")


def test_copy_typed(program):
    """COPY data can be typed."""
    with Terminal(program) as t:
        t.run("create table t(a int);", "CREATE TABLE")
        t.type("copy t from stdin;\n")
        t.see("End with", ">> ")
        t.type("1\n")
        t.see(">> ")
        t.type("2\n")
        t.see(">> ")
        t.run("\\.", "COPY 2")
        t.type("copy t from stdin;\n")
        t.see(">> ")
        t.run("\x03", "cancel")
        t.run("select sum(a) from t;", "3", "(1 row)")


def test_lost_terminal(program):
    """A terminal that goes away ends the shell; what was committed stays."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as home:
        with Terminal(program, "db", home=home) as t:
            t.run("create table t as select 1 as a;", "SELECT 1")
            pid, t.pid = t.pid, 0
        wait_for(lambda: os.waitpid(pid, os.WNOHANG)[0] == pid, "the shell's end", SECONDS_MAX)
        with Terminal(program, "db", home=home) as t:
            t.run("select a from t;", "1", "(1 row)")


def test_lost_server(program):
    """A server that comes back is connected to again."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as home:
        with Server(program, "--socket", home) as server:
            url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
            port = server.port
            with Terminal(program, url) as t:
                t.run("select 1;", "(1 row)")
                server.stop()
                with Server(program, "--listen", f"127.0.0.1:{port}"):
                    t.run("select 2;", "connection to the server was lost")
                    t.run("select 3;", "(1 row)")


if __name__ == "__main__":
    main()
