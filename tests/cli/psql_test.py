#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The shell beside psql 15: the same scripts must give the same output, to the byte.

    tests/cli/psql_test.py DBASPOT [TEST...]

Against PostgreSQL 15 where its server is installed, against our own server, and with the engine in
the shell's own process, which must look like our server."""

import difflib
import glob
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), folder) for folder in ("server", "tools")]
sys.dont_write_bytecode = True

from postgres import Postgres, is_installed  # noqa: E402
from wire import Server, expect, main  # noqa: E402

# Each is set on its own, on top of the defaults.
LAYOUTS = (
    "", r"\pset border 0", r"\pset border 2", r"\x", "\\x\n\\pset border 0", "\\x\n\\pset border 2",
    r"\a", "\\a\n\\x", r"\t", "\\t\n\\x", "\\t\n\\x\n\\pset border 2", "\\t\n\\a", "\\t\n\\a\n\\x",
    r"\pset format csv", "\\pset format csv\n\\x", "\\t\n\\pset format csv", r"\H", "\\H\n\\x",
    "\\H\n\\t", "\\H\n\\x\n\\t", r"\pset linestyle unicode",
    "\\pset linestyle unicode\n\\pset border 2", "\\pset linestyle unicode\n\\pset border 2\n\\x",
    r"\pset null ~", r"\C 'My title'", "\\C 'My title'\n\\x", "\\C 'My title'\n\\pset border 2",
    "\\C 'My title'\n\\pset border 0", "\\C 'My title'\n\\a", "\\C 'T'\n\\H",
    r"\pset footer off", "\\pset footer off\n\\a", "\\a\n\\f ,\n\\pset recordsep ;",
    "\\a\n\\pset fieldsep_zero\n\\pset recordsep_zero", "\\a\n\\x\n\\pset recordsep_zero",
)
DEFAULTS = r"""
\pset border 1
\pset expanded off
\pset format aligned
\pset tuples_only off
\pset linestyle ascii
\pset null ''
\pset footer on
\C
\pset fieldsep '|'
\pset recordsep '\n'
"""
RESULTS = r"""
select 1 as a, 'x' as b, null as c;
select 1 as a, E'x\nyy\nzzz' as bb, 3.5 as c;
select E'x\nyy' as bb, 3.5 as c, E'q\n\nr' as last;
select 1 as "a
bcd", 'xx' as "long header name";
select g, repeat('ab', g) as r, -g as n from generate_series(1, 12) g;
select 1 as a where false;
select;
select from generate_series(1, 3);
select '日本' as w, 'é' as c, U&'e\0301x' as combining, E'\t|' as tab, E'\r' as cr, E'a\u0001' as ctl;
select true as t, '<a&"b>' as h, '  lead' as l, '' as e, ' ' as s;
select 'a,b' as "x,y", 'q"q' as z, E'l\nl' as n, '\.' as d;
values ('a|b', 'c'), ('d', null);
select 12345678.5 as n, -1234 as i, 'x' as t;
"""

# Command lines that must do the same; the script is what the flags ask for.
FLAGS = (
    ["-Atc", "select 1, 2", "-c", r"\echo x"], ["-c", "select 1; select 2"], ["-c", "bad"],
    ["-c", "bad", "-c", "select 1"], ["-c", "select 1", "-c", "bad"],
    ["-v", "ON_ERROR_STOP=1", "-c", "bad", "-c", "select 1"], ["-c", r"\bad"],
    ["-f", "script.sql"], ["-f", "-"], ["-v", "ON_ERROR_STOP=1", "-f", "script.sql"],
    ["-v", "ON_ERROR_STOP=1"], ["-f", "/proc/absent"], ["-1", "-f", "script.sql"],
    ["-1", "-v", "ON_ERROR_STOP=1", "-f", "script.sql"], ["-q", "-f", "script.sql"],
    ["-a", "-f", "script.sql"], ["-e", "-f", "script.sql"], ["-b", "-f", "script.sql"],
    ["--csv", "-c", "select 1 as a, 'x,y' as b"], ["-x", "-c", "select 1 as a"],
    ["-H", "-c", "select 1 as a"], ["-A", "-F", ";", "-R", "/", "-c", "select 1, 2"],
    ["-Az0", "-c", "select 1, 2"], ["-P", "border=2", "--pset=null=~", "-c", "select null as a"],
    ["-tc", "select 1"], ["-v", "v=a b", "-f", "script.sql"], ["-S", "-f", "script.sql"],
    ["-T", "id=x", "-Hc", "select 1"], ["-o", "result", "-c", "select 1"],
)
FLAGS_SCRIPT = r"""create table flags(a int);
insert into flags values (1);
select :'v' as v;
select nope;
insert into flags values (2);
select count(*) from flags;
drop table flags;
"""


def output_of(command, script):
    """What a shell writes, standard error in its place, and its exit code."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-cli-test-") as directory:
        path = os.path.join(directory, "script.sql")
        with open(path, "w", encoding="utf-8") as file:
            file.write(script)
        environment = {**os.environ, "HOME": directory, "PGCLIENTENCODING": "UTF8",
                       "LC_ALL": "C.UTF-8"}
        with open(path, "rb") as source:
            result = subprocess.run([*command, "-X"], stdin=source, stdout=subprocess.PIPE,
                                    stderr=subprocess.STDOUT, cwd=directory, env=environment,
                                    timeout=120, check=False)
    text = result.stdout.decode(errors="backslashreplace").replace("\0", "<zero>\n")
    text = re.sub(r"pg_temp_\d+", lambda found: "pg_temp_".ljust(len(found[0]), "N"), text)
    return re.sub(r"^psql:", "dbaspot:", text, flags=re.M) + f"exit code {result.returncode}\n"


def compare(expected, actual, what):
    """Fails with the difference."""
    difference = list(difflib.unified_diff(expected.splitlines(), actual.splitlines(), "psql",
                                           "dbaspot shell", lineterm="", n=4))
    expect(not difference, what + "\n" + "\n".join(difference[:60]))


def scripts():
    """The scripts by name; the layouts are one of them."""
    found = {}
    for path in sorted(glob.glob(os.path.join(HERE, "scripts", "*.sql"))):
        with open(path, encoding="utf-8") as file:
            found[os.path.basename(path)] = file.read()
    found["layouts"] = "\\set QUIET on\n" + "".join(
        f"{DEFAULTS}\\echo == {i}\n{layout}\n{RESULTS}" for i, layout in enumerate(LAYOUTS))
    return found


def test_postgres(program):
    """Both shells on PostgreSQL."""
    if not is_installed():
        print("     skipped: no PostgreSQL 15 server is installed")
        return
    with Postgres() as server:
        for name, script in scripts().items():
            compare(output_of(["psql", server.url], script),
                    output_of([program, "shell", server.url], script), name)


def test_own_server(program):
    """Both shells on our server, and the engine in the shell's process."""
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        for name, script in scripts().items():
            if script.startswith("-- PostgreSQL only"):
                continue
            expected = output_of(["psql", url], script)
            compare(expected, output_of([program, "shell", url], script), name)
            compare(expected, output_of([program, "shell", ":memory:"], script),
                    name + ", in process")


def test_flags(program):
    """The same flags, the same output and exit code."""
    with Server(program) as server:
        url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
        for flags in FLAGS:
            expected = output_of(["psql", url, *flags], FLAGS_SCRIPT)
            output_of(["psql", url], "drop table if exists flags;")
            compare(expected, output_of([program, "shell", url, *flags], FLAGS_SCRIPT), str(flags))
            output_of(["psql", url], "drop table if exists flags;")


if __name__ == "__main__":
    main()
