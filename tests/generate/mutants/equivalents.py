#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs each statement of a file of the SQL suite in equivalent forms: in a view, in a function, on a partitioned table and so on.

A form must give the same rows, or the same error, and leave the same contents in all tables. A difference counts only if
PostgreSQL has none. It can still be harmless, as where a result depends on the order of rows. A seed's case changes with the suite."""

import collections
import dataclasses
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import equivalence
import postgres
import suite
import wire
from differences import intended
from session import BRACKETS, ROWS_MAX, Session

FORMS = 4
QUERY = re.compile(r"(SELECT|WITH|VALUES|TABLE)\b[^;]*$", re.IGNORECASE)
WRITE = re.compile(r"(INSERT|UPDATE|DELETE|MERGE)\b[^;]*$", re.IGNORECASE)
# The first would see a form's own objects or the passing of time. A comment would hide the rest of a form.
UNSUITED = re.compile(r"\bpg_(?!typeof)|information_schema|dbaspot|reg(class|type)|random|clock_|TABLESAMPLE|--", re.IGNORECASE)
TABLES = """SELECT c.oid::regclass, quote_ident(attname) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
            WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND attnum > 0 AND NOT attisdropped ORDER BY relname, attnum"""
CONTENTS = "SELECT count(*), sum(hashtext(ROW(t.*)::text)) FROM {} t"
TIMED_OUT = "57014"
# How the errors begin that only a form meets.
LIMITS = {"this partitioning by type": intended("partition-key-types"), "ON CONFLICT for a view": intended("upsert-through-view"),
          "index row size": intended("key-size")}


@dataclasses.dataclass
class Step:
    """`picks` are random numbers. They become forms when the statement's tables and columns are known."""

    text: str
    picks: list

    def __str__(self):
        return self.text + ";"


@dataclasses.dataclass
class Outcome:
    error: str
    rows: list
    contents: list
    message: str = dataclasses.field(compare=False)
    columns_count: int = dataclasses.field(compare=False)


Suspect = collections.namedtuple("Suspect", "at form reads expected found")


def rows_of(messages):
    return [message.columns() for message in messages if message.kind == "D"]


def try_out(session, text, reads=""):
    """Runs the text and then `reads`, and rolls both back."""
    begin, undo = BRACKETS[session.state]
    answers = session.exchange(f"{begin}; SET LOCAL statement_timeout = 500", text, reads, undo)
    if "PREPARE same" in text:
        session.exchange(f"{begin}; DEALLOCATE same", undo)
    if error := next((message.fields() for message in answers[1] + answers[2] if message.kind == "E"), None):
        return Outcome(error["C"], [], [], error["M"], 0)
    count = next((int.from_bytes(message.body[:2]) for message in answers[1] if message.kind == "T"), 0)
    return Outcome("", sorted(rows_of(answers[1]), key=repr), rows_of(answers[2]), "", count)


def form_of(text, pick, columns, result_count):
    """`columns` are the pairs of a table that the statement names, and a column."""
    choices = harness.Choices(seed=pick)
    frames = equivalence.QUERIES if QUERY.match(text) else equivalence.RETURNING_WRITES if result_count else equivalence.WRITES
    form = choices.pick([frame for frame in frames if columns or "{table}" not in frame])
    if columns and choices.chance(70):
        change = choices.pick(equivalence.TABLE_CHANGES)
        form = f"{change}; {form if choices.chance(30) else '{0}'}"
    table, column = choices.pick(columns or [("", "")])
    names = ", ".join(f"c{at}" for at in range(result_count))
    return form.format(text, table=table, column=column, columns=names and f"({names})")


def is_excused(outcome):
    return outcome.error == TIMED_OUT or outcome.message.startswith(tuple(LIMITS))


def suspects_of(session, at, step, columns):
    tables = [] if QUERY.match(step.text) else sorted({table for table, _ in columns})
    reads = "; ".join(["SET CONSTRAINTS ALL IMMEDIATE", *map(CONTENTS.format, tables)])
    expected = try_out(session, step.text, reads)
    if expected.error[:2] not in ("", "21", "22", "23", "44") or len(expected.rows) > ROWS_MAX // 10:
        return
    words = set(re.findall(r"\w+", step.text))
    named = [(table, column) for table, column in columns if table in words]
    for form in dict.fromkeys(form_of(step.text, pick, named, expected.columns_count) for pick in step.picks):
        try:
            found = try_out(session, form, reads)
        except (EOFError, OSError) as failure:
            raise wire.Failed(f"no answer to {form}") from failure
        if found != expected and not is_excused(found) and try_out(session, step.text, reads) == expected:
            yield Suspect(at, form, reads, expected, found)


def find_suspects(server, steps):
    with wire.Client(server, TimeZone="UTC") as client:
        session, columns = Session(client), None
        for at, step in enumerate(steps):
            if step.picks and session.state != b"E":
                if columns is None:
                    columns = [(table.decode(), column.decode()) for table, column in try_out(session, TABLES).rows]
                yield from suspects_of(session, at, step, columns)
            else:
                columns = None
            session.exchange("SET statement_timeout = 3000", step.text)


def confirmed(steps, suspects):
    """Those for which PostgreSQL gives the expected outcome both ways."""
    with postgres.Postgres("-c jit=off -c wal_level=logical") as server, wire.Client(server) as client:
        session, done = Session(client), 0
        for suspect in suspects:
            for step in steps[done:suspect.at]:
                session.exchange("SET statement_timeout = 3000", step.text)
            done = suspect.at
            if all(try_out(session, text, suspect.reads) == suspect.expected for text in (suspect.form, steps[done].text)):
                yield suspect


class Equivalents:
    name = "equivalents"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--files", default="", help="only the files whose names match")

    def __init__(self, options):
        self.program = options.program
        self.files = [texts for name, texts in suite.read().items() if re.search(options.files, name)]

    def make(self, choices):
        steps = [Step(text, []) for text in choices.pick(self.files)]
        for step in steps:
            if (QUERY.match(step.text) or WRITE.match(step.text)) and not UNSUITED.search(step.text):
                step.picks = [choices.below(1 << 30) for _ in range(FORMS)]
        return steps

    def faults(self, steps):
        with wire.Server(self.program, "--memory-limit=1GB") as server:
            suspects = list(find_suspects(server, steps))
        return suspects and list(confirmed(steps, suspects))

    def check(self, steps):
        """Cuts off the steps after one that fails."""
        for fault in self.faults(steps):
            del steps[fault.at + 1:]
            return harness.Difference(fault.form, fault.found, fault.expected)
        return None

    def close(self):
        """Each case has stopped its own servers."""


if __name__ == "__main__":
    harness.main(Equivalents, __doc__)
