#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random statements over random tables, here and on PostgreSQL 15: the answers must be the same.

    tests/random/run.py DBASPOT [--columns] [--written] [--seed N] [--schemas N] [--queries N] [--first]

A difference is made as small as it gets and printed as a script. --columns keeps each table by column, in row groups of
three rows. --written compares with ourselves instead, with the optimiser turned off. --first stops at a difference, as
it was found. The same seed makes the same statements; SOAK=1 makes many more."""

import argparse
import contextlib
import os
import re
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), folder) for folder in ("server", "shard", "tools")]
sys.dont_write_bytecode = True

from choices import Choices, shrink  # noqa: E402
from postgres import Postgres, is_installed  # noqa: E402
from queries import Query, Schema  # noqa: E402
from sharded import ShardedServer  # noqa: E402
from wire import Client, Server, error_of  # noqa: E402

ROWS_MAX = 40
CHANGES_MAX = 4
DIFFERENCES_MAX = 5
SHRINK_SECONDS_MAX = 40
# Which of several errors comes first, and whether a row that is not needed raises one, is nobody's promise (22...);
# PostgreSQL cannot join everything (0A000); what takes too long or too much (57014, 53...) is not compared.
NOT_COMPARED = ("22", "0A000", "57014", "53")
FRACTION = re.compile(rb"-?\d+\.\d+")
TIMEOUT = "set statement_timeout = '500ms'"  # of queries; what changes tables takes its time


def outcome(client, text):
    """('rows', them in order) or ('error', SQLSTATE, message)."""
    answer = client.run(text)
    error = error_of(answer)
    if error:
        fields = next(m.fields() for m in answer if m.kind == "E")
        return "error", fields["C"], fields["M"]
    tags = [m.body.rstrip(b"\0").decode() for m in answer if m.kind == "C"]
    return "rows", [m.columns() for m in answer if m.kind == "D"], tags


def plain(rows):
    """Without the zeros at a number's end: of equal numbers in a group any may stand for it."""
    return [[v if v is None or not FRACTION.fullmatch(v) else v.rstrip(b"0").rstrip(b".") for v in row]
            for row in rows]


def differ(text, ours, theirs):
    """True if the outcomes are not the same; without an order rows may come in any."""
    codes = [o[1] for o in (ours, theirs) if o[0] == "error"]
    if any(c.startswith(NOT_COMPARED) for c in codes):
        return False
    if codes:
        return len(codes) == 1
    rows, wanted = plain(ours[1]), plain(theirs[1])
    if " as q order by " not in text:
        def by_value(row):
            return [(v is None, v or b"") for v in row]
        rows.sort(key=by_value)
        wanted.sort(key=by_value)
    return rows != wanted or ours[2] != theirs[2]


class Case:
    """A schema, rows, some changes, and then queries, on both systems."""

    def __init__(self, program, postgres, columns, sharded):
        """Without `postgres` the other system is ours, too, but for its optimiser."""
        self.program, self.columns, self.sharded = program, columns, sharded
        self.flags = ["--row-group-rows", "3"] if columns else []
        self.server = self.ours = None
        self.start()
        self.plain = None if postgres else Server(program, *self.flags)
        self.theirs = Client(postgres or self.plain)
        self.theirs.run("set jit = off" if postgres else "set dbaspot.optimiser = off")

    def start(self):
        """A server of ours, new if the last one has died."""
        self.server = (ShardedServer(self.program, "--dbaspot-fragment-rows", "0", *self.flags) if self.sharded else
                       Server(self.program, *self.flags))
        self.ours = Client(self.server)

    def close(self):
        """Ends our servers."""
        for client, server in ((self.ours, self.server), (self.theirs, self.plain)):
            client.close()
            if server:
                with server:
                    pass

    def both(self, text):
        """The statement's outcomes; a server that dies is one, too."""
        try:
            ours = outcome(self.ours, text)
        except (EOFError, OSError):
            self.server.process.wait()
            ours = ("error", "died", self.server.text()[-1500:])
            self.server.clean()
            self.start()
        return ours, outcome(self.theirs, text)

    def prepare(self, choices):
        """Makes the tables; returns them, the script, and whether something differed already. After an error that one
        of the two has, and is not compared, there are no tables: they are not the same any more."""
        clean = "set statement_timeout = 0; drop table if exists t0, t1, t2, t3, t4"
        schema = Schema(choices, ROWS_MAX)
        script = list(schema.statements)
        self.both(clean)
        for text in script:
            self.both(text)
        self.settle()
        for _ in range(choices.below(CHANGES_MAX)):
            text = Query(choices, schema.tables).change()
            script.append(text)
            ours, theirs = self.both(text)
            if ours[0] != theirs[0] or differ(text, ours, theirs):
                return [], script, differ(text, ours, theirs)
        if choices.chance(50):
            self.settle()
        self.both(TIMEOUT)
        return schema.tables, script, False

    def settle(self):
        """All rows to the files of columns, where that is wanted."""
        if self.columns:
            self.ours.run("vacuum")

    def fails(self, answers):
        """Runs a whole case again from its choices; None, or the script that shows a difference."""
        choices = Choices(answers)
        tables, script, wrong = self.prepare(choices)
        if wrong or not tables:
            return script if wrong else None
        text = Query(choices, tables).statement()
        return [*script, text] if differ(text, *self.both(text)) else None

    def report(self, answers):
        """The smallest case that still differs, as a script with both outcomes."""
        if self.fails(answers) is None:
            print("--- a difference that did not come again")
            return
        deadline = time.monotonic() + SHRINK_SECONDS_MAX
        script = self.fails(
            shrink(answers, lambda a: time.monotonic() < deadline and self.fails(a) is not None))
        if script is None:
            print("--- a difference that comes and goes")
            return
        print("--- a difference:")
        print("".join(text + ";\n" for text in script))
        ours, theirs = self.both(script[-1])
        if ours[0] == theirs[0] == "rows":
            ours, theirs = ([r for r in a[1] if r not in b[1]] or f"{len(a[1])} rows"
                            for a, b in ((ours, theirs), (theirs, ours)))
        print(f"--- dbaspot: {str(ours)[:1500]}\n--- PostgreSQL: {str(theirs)[:1500]}")
        sys.stdout.flush()


def run(case, options):
    """Random cases until there are enough; returns how many queries ran, and how many differed."""
    count = differences = 0
    for seed in range(options.seed, options.seed + options.schemas):
        choices = Choices(seed=seed)
        tables, _, wrong = case.prepare(choices)
        for number in range(options.queries if tables else 0):
            query = Choices(seed=seed * 1000003 + number)
            text = Query(query, tables).statement()
            count += 1
            wrong = differ(text, *case.both(text))
            if wrong:
                choices.made += query.made
                break
        if wrong:
            differences += 1
            print(f"--- seed {seed}")
            if not options.first:
                case.report(choices.made)
        if differences == (1 if options.first else DIFFERENCES_MAX):
            break
    return count, differences


def main():
    """Exits with 1 if an answer differed."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--schemas", type=int, default=1250 if os.environ.get("SOAK") else 15)
    parser.add_argument("--queries", type=int, default=40, help="for each schema")
    parser.add_argument("--columns", action="store_true")
    parser.add_argument("--sharded", action="store_true", help="three nodes, and fragments wherever possible")
    parser.add_argument("--written", action="store_true")
    parser.add_argument("--first", action="store_true")
    options = parser.parse_args()
    if not options.written and not is_installed():
        print("skipped: no PostgreSQL 15 server is installed")
        sys.exit(77)
    with contextlib.nullcontext() if options.written else Postgres() as postgres:
        case = Case(os.path.abspath(options.program), postgres, options.columns, options.sharded)
        try:
            count, differences = run(case, options)
        finally:
            case.close()
    print(f"{count - differences} passed, {differences} failed")
    sys.exit(1 if differences else 0)


if __name__ == "__main__":
    main()
