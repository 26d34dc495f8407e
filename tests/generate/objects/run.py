#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Routines, types, roles, privileges and other objects, and their descriptions, beside PostgreSQL. See README.md."""

import collections
import contextlib
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
sys.dont_write_bytecode = True

import harness

# isort: split
import forms
import grammar
import wire
from differences import intended
from postgres import Postgres, version_18
from sharded import ShardedServer

STEPS = 60
SKIPPED = "skipped"
ONLY_THEY_REFUSE = {
    "could not change table .* to (un)?logged": intended("unlogged-is-logged"),
    "permission denied to drop role|grant options can only|permission denied for column": intended("idle-statements"),
    "cannot use column list for relation|cannot add schema to publication": intended("mixed-publications"),
    'type "renamed" already exists': intended("shared-type-names"),
    "has pending trigger events": intended("pending-events"),
    "cannot alter (type|table) .* because function .* uses": intended("stored-types-change"),
    "unsafe use of new value": intended("new-enum-label"),
    "forward and inverse transition functions": intended("moving-aggregates"),
    "operator is not unique: (mood|feeling)": intended("user-casts-last"),
}
Outcome = collections.namedtuple("Outcome", "error message tag rows")


def expand(text, rules, choices):
    """Replaces each `{a|b}` with one of its alternatives, and each `@rule` with one of the rule's."""
    while found := re.search(r"\{([^{}]*)\}", text):
        text = text[:found.start()] + choices.pick(found[1].split("|")) + text[found.end():]
    return re.sub(r"@([a-z_]+)", lambda rule: expand(choices.pick(rules[rule[1]]), rules, choices), text)


def unescape(text):
    return re.sub(r"\\x(..)", lambda code: chr(int(code[1], 16)), text)


def plain(value):
    if value and value.startswith(b"{") and b"check_option=" in value and intended("check-option-last"):
        return sorted(value[1:-1].split(b","))
    return value


def run_step(client, statement):
    """A step that fails is undone."""
    client.send(wire.query("SAVEPOINT step"), wire.query(statement))
    started, answer = client.until_ready(), client.until_ready()
    if wire.error_of(started):
        return Outcome(wire.error_of(started), "SAVEPOINT", None, None)
    for message in answer:
        if message.kind == "E":
            client.rows("ROLLBACK TO step")
            return Outcome(message.fields()["C"], message.fields()["M"], None, None)
    tag = [message.body[:-1] for message in answer if message.kind == "C"][-1]
    rows = [[plain(value) for value in message.columns()] for message in answer if message.kind == "D"]
    skips = any(message.kind == "N" and b"already exists, skipping" in message.body for message in answer)
    return Outcome(None, SKIPPED if skips else None, tag, sorted(rows, key=repr))


def only_in(outcome, other):
    return outcome._replace(rows=outcome.rows and [row for row in outcome.rows if row not in (other.rows or ())])


def differs(ours, theirs):
    if ours.error and theirs.error and intended("first-error"):
        return ours.error == "XX000"
    return ours._replace(message=None) != theirs._replace(message=None)


def counts_dropped_checks(steps, ours, theirs):
    """A fault of PostgreSQL: if a child keeps a column that its parent drops, it still counts the checks as inherited."""
    columns = re.findall(r"^ALTER TABLE (?:ONLY )?\w+ DROP (\w+)", "\n".join(steps), re.MULTILINE)
    if "coninhcount" not in steps[-1] or not ours.rows or not theirs.rows:
        return False
    own, other = only_in(ours, theirs).rows, only_in(theirs, ours).rows
    return 0 < len(own) == len(other) and all(
        a[:2] + a[4:] == b[:2] + b[4:] and a[3] < b[3] and any(f"(({name} ".encode() in a[4] for name in columns)
        for a, b in zip(own, other, strict=True))


def is_excused(steps, ours, theirs):
    """For the last of the steps. XX000 is a fault of PostgreSQL."""
    statement = steps[-1]
    if not ours.error and theirs.error == "42P07" and "ALTER TYPE pair RENAME TO renamed" in steps:
        return "renamed" in theirs.message and intended("shared-type-names")
    if "pg_get_viewdef" in statement and re.search(r"FROM (\w+\.)?((renamed|t2) \w|t t\()", str(ours.rows)):
        return intended("aliases-after-renaming")
    if not ours.error and theirs.error == "42P13" and " SET " in statement and "return type" in theirs.message:
        return intended("late-body-check")
    if "pg_get_functiondef" in statement and any(s.startswith("ALTER TYPE pair ADD") for s in steps):
        bare = re.sub(r"NULL::\w+(?=(, NULL::\w+)*\)::)", "NULL", str(ours.rows))
        return bare != str(ours.rows) and bare == str(theirs.rows) and intended("added-attribute-null")
    child = re.match(r'cannot (?:update|delete from) table "(\w*kid|side)"', theirs.message or "")
    if child and not ours.error and not re.search(rf"(UPDATE|FROM|INTO) (ONLY )?{child[1]}\b", statement):
        return intended("unwritten-children")
    # A fault of PostgreSQL: it sees a circle if a grant option on a column rests on one for the table.
    if "granted back to your own grantor" in (theirs.message or "") and not ours.error and "(id)" in statement:
        return True
    if theirs.error and ours.message == SKIPPED:
        return intended("idle-statements")
    return theirs.error == "XX000" or counts_dropped_checks(steps, ours, theirs) or (
        not ours.error and bool(theirs.error) and any(re.search(pattern, theirs.message) for pattern in ONLY_THEY_REFUSE))


class Objects:
    name = "objects"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--topics", help="only these topics of the grammar, separated by commas")
        parser.add_argument("--forms", action="store_true", help="use forms.py in place of grammar.py")
        parser.add_argument("--version-18", action="store_true", help="with --forms: run both sides as version 18")
        parser.add_argument("--sharded", action="store_true", help="with --forms: compare with a sharded cluster")

    def __init__(self, options):
        self.grammar = forms if options.forms else grammar
        topics = dict(self.grammar.TOPICS)
        if options.forms and not options.sharded:
            topics |= forms.TOPICS_UNSHARDED
        if options.forms and options.version_18:
            topics |= forms.TOPICS_18
        self.topics = [topics[name] for name in (options.topics.split(",") if options.topics else topics)]
        flags = ["--postgres-version=18"] if options.version_18 else []
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(wire.Server(options.program, *flags))]
            if options.sharded:
                servers.append(stack.enter_context(ShardedServer(options.program, *flags)))
            else:
                servers.append(stack.enter_context((version_18 if options.version_18 else Postgres)("-c jit=off")))
            self.clients = [stack.enter_context(wire.Client(server, TimeZone="UTC")) for server in servers]
            self.stack = stack.pop_all()

    def make(self, choices):
        """A case has few topics, so that its statements meet."""
        rules = [rule for _ in range(2) for rule in choices.pick(self.topics)]
        return [unescape(expand(f"@{choices.pick(rules)}", self.grammar.RULES, choices)) for _ in range(STEPS)]

    def check(self, steps):
        """A case is one transaction, which is rolled back."""
        try:
            for client in self.clients:
                client.rows(f"BEGIN; {self.grammar.SETUP}")
            for at, statement in enumerate(steps, 1):
                ours, theirs = (run_step(client, statement) for client in self.clients)
                if is_excused(steps[:at], ours, theirs):
                    break  # the two databases have parted
                if differs(ours, theirs):
                    del steps[at:]
                    return harness.Difference(f"{statement.split('; ')[-1][:30]}: {ours.error} in place of {theirs.error}",
                                              only_in(ours, theirs), only_in(theirs, ours))
            return None
        finally:
            for client in self.clients:
                client.rows("ROLLBACK")

    def close(self):
        self.stack.close()


if __name__ == "__main__":
    harness.main(Objects, __doc__)
