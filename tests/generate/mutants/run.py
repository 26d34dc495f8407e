#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a file of the SQL suite with changed copies of its statements in between.

A copy may fail, but not with an internal error. The server must answer in time, and stop cleanly. Most copies are
rolled back; the others leave the rest of the file a state that nobody planned. A seed's case changes with the suite."""

import contextlib
import io
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import mutation
import suite
import transplant
import wire
from session import BRACKETS, Session
from sharded import ShardedServer

COPIES = 12
KEPT_PERCENT = 2
TRANSPLANTED_FILES = 4
UNDONE = " -- rolled back"
AS_IN_POSTGRES = re.compile("unrecognized object type abbreviation")  # bad input that it reports as XX000 too
LAST_WORDS = re.compile(r"broken invariant.*|SUMMARY: .*|\S+ runtime error|crashed: .*(\n.*){0,5}")
REPORT = re.compile(rf"==ERROR|{LAST_WORDS.pattern}")  # a sanitizer's summary comes after its stacks


def step_of(choices, copy):
    """A cascade would leave the later steps too little to work on."""
    return f"{copy};{'' if choices.chance(KEPT_PERCENT) and not copy.endswith('CASCADE') else UNDONE}"


def is_internal(error):
    return error["C"].startswith("XX") and not AS_IN_POSTGRES.match(error["M"])


def run_step(session, step):
    """The limit is set each time, since a statement can change it."""
    begin, undo = BRACKETS[session.state] if step.endswith(UNDONE) else ("", "")
    limit = 200 if step.endswith(UNDONE) else 0 if step in transplant.SETUP else 3000
    return session.exchange(f"{begin}; SET statement_timeout = {limit}", step, undo)[1]


class Mutants:
    name = "mutants"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--files", default="", help="only the files whose names match")
        parser.add_argument("--transplant", action="store_true", help="aim statements of many files at the objects of kinds.sql")
        parser.add_argument("--sharded", action="store_true", help="on a cluster that shards every table")

    def __init__(self, options):
        files = suite.read()
        self.files = [texts for name, texts in files.items() if re.search(options.files, name)]
        self.donors = mutation.Donors(text for texts in files.values() for text in texts)
        self.make = self.transplants if options.transplant else self.copies
        self.start = lambda: (ShardedServer if options.sharded else wire.Server)(options.program, "--memory-limit=1GB")

    def copies(self, choices):
        texts = choices.pick(self.files)
        near, steps = mutation.Donors(texts), []
        for text in texts:
            copies = dict.fromkeys(mutation.mutate(choices, text, near, self.donors) for _ in range(COPIES))
            steps += [step_of(choices, copy) for copy in copies if suite.is_safe(copy)]
            steps.append(text + ";")
        return steps

    def transplants(self, choices):
        steps = list(transplant.SETUP)
        for _ in range(TRANSPLANTED_FILES):
            texts = choices.pick(self.files)
            kinds = transplant.kinds_of(texts)
            for text in texts:
                copies = dict.fromkeys(transplant.transplant(choices, text, kinds) for _ in range(COPIES))
                steps += [step_of(choices, copy) for copy in copies if copy != text]
        return steps

    def check(self, steps):
        """Cuts off the steps after one that fails."""
        log, count = io.StringIO(), 0
        try:
            with contextlib.redirect_stderr(log), self.start() as server, wire.Client(server) as client:
                client.rows("CREATE TABLE first (a int); DROP TABLE first")  # a cluster takes seconds to make its sets
                session = Session(client)
                for count, step in enumerate(steps, 1):
                    error = next((message.fields() for message in run_step(session, step) if message.kind == "E"), None)
                    if error and (is_internal(error) or (step in transplant.SETUP and steps[:count] == transplant.SETUP[:count])):
                        del steps[count:]
                        return harness.Difference(re.sub(r'\d+|"[^"]*"', "_", error["M"]), error, "no such error")
        except (EOFError, OSError, wire.Failed) as failure:
            del steps[count:]
            text = f"{log.getvalue()}{failure!r}"
            words = LAST_WORDS.search(text)
            if words:
                return harness.Difference(re.sub(r"\s+#\d+ 0x\w+", ",", words[0]), text[REPORT.search(text).start():], "an answer")
            return harness.Difference(type(failure).__name__, text[-2000:], "an answer")
        return None

    def close(self):
        """Each case has stopped its own server."""


if __name__ == "__main__":
    harness.main(Mutants, __doc__)
