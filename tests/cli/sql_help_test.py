#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The shell's \\h lists the commands that the server accepts, and no others.

    tests/cli/sql_help_test.py DBASPOT [TEST...]
"""

import re
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "server"), str(HERE.parent / "docs")]
sys.dont_write_bytecode = True

from declarations import read_rows
from wire import Client, Server, error_of, expect, main

NOT_SUPPORTED = "0A000"
# Command tags that are not the first words of their statements.
COMMAND_OF_TAG = {"TRUNCATE TABLE": "TRUNCATE", "LOCK TABLE": "LOCK", "GRANT ROLE": "GRANT", "REVOKE ROLE": "REVOKE",
                  "DEALLOCATE ALL": "DEALLOCATE", "DECLARE CURSOR": "DECLARE", "CLOSE CURSOR": "CLOSE",
                  "CLOSE CURSOR ALL": "CLOSE"}


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=120).stdout


def shell_help(program: str, topic: str) -> str:
    return output_of(program, "shell", "-X", ":memory:", "-c", rf"\h {topic}")


def listed(program: str) -> list[str]:
    return re.findall(r"^  ([A-Z]+(?: [A-Z]+)*)", shell_help(program, ""), re.M)


def examples() -> list[list[str]]:
    """Pairs of a command's name and its statements."""
    lines = (HERE / "sql_help.txt").read_text(encoding="utf-8").splitlines()
    return [line.split(": ", 1) for line in lines if not line.startswith("--")]


def test_listed_if_accepted(program: str) -> None:
    """Each command in the list runs, and the others are refused."""
    names = listed(program)
    wrong = []
    with Server(program) as server, Client(server) as client:
        for name, statements in examples():
            code = error_of(client.run(statements.replace("$PORT", str(server.port))))
            if code != (None if name in names else NOT_SUPPORTED):
                wrong.append(f"{name} is {'' if name in names else 'not '}in sql_help.def, and gives {code or 'no error'}")
    expect(not wrong, "\n".join(wrong))
    untried = set(names) - {name for name, _ in examples()}
    expect(not untried, f"sql_help.txt has no example of {untried}")


def test_examples_cover_postgresql(program: str) -> None:
    """The parser is PostgreSQL's, so psql knows every command that could be accepted."""
    with Server(program) as server:
        text = output_of("psql", "-X", f"postgresql://postgres@127.0.0.1:{server.port}/postgres", "-c", r"\h *")
    commands = set(re.findall(r"^Command: +(.*)$", text, re.M))
    untried = commands - {name for name, _ in examples()}
    expect(len(commands) > 150 and not untried, f"sql_help.txt has no example of {untried}")


def test_statement_table(program: str) -> None:
    """Each command tag that is written in the table of statements has help."""
    rows = read_rows("sql/statements.def", "PLANNED", "DDL", "UTILITY", "PROTOCOL")
    tags = {tag for row in rows for tag in re.findall(r'(?:^|")([A-Z][A-Z ]+)(?:$|")', row.columns[2])}
    missing = {COMMAND_OF_TAG.get(tag, tag) for tag in tags} - set(listed(program))
    expect({"MERGE", "CREATE POLICY"} <= tags and not missing, f"sql_help.def lacks {missing}")


def test_topics(program: str) -> None:
    """The list is sorted, an exact name shows one command, and a prefix shows all that have it."""
    names = listed(program)
    expect(names == sorted(set(names)), names)
    for topic, expected in (("create user", ["CREATE USER"]), ("create tr", ["CREATE TRIGGER"]),
                            ("drop text", ["DROP TEXT SEARCH CONFIGURATION", "DROP TEXT SEARCH DICTIONARY"])):
        shown = re.findall(r"^Command: +(.*)$", shell_help(program, topic), re.M)
        expect(shown == expected, f"{topic}: {shown}")


if __name__ == "__main__":
    main()
