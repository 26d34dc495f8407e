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
import features
import forms
import grammar
import postgres
import restore
import wire
from differences import intended
from sharded import ShardedServer

PROGRAMS_18 = pathlib.Path(__file__).resolve().parents[3] / "build/postgresql18/bin"
STEPS = 60
PARTED = False
RESTORE = "-- go on in a restored dump"
ONLY_THEY_REFUSE = {
    "could not change table .* to (un)?logged": intended("unlogged-is-logged"),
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
    """A step that fails is undone. A server ignores the input of a COPY that has not begun."""
    statement, _, lines = statement.partition("\n") if statement.startswith("COPY") else (statement, "", "")
    copied = [wire.message("d", lines.encode() + b"\n"), wire.message("c", b"")] if lines else []
    client.send(wire.query("SAVEPOINT step"), wire.query(statement), *copied)
    started, answer = client.until_ready(), client.until_ready()
    if wire.error_of(started):
        return Outcome(wire.error_of(started), "SAVEPOINT", None, None)
    for message in answer:
        if message.kind == "E":
            client.rows("ROLLBACK TO step")
            return Outcome(message.fields()["C"], message.fields()["M"], None, None)
    tag = [message.body[:-1] for message in answer if message.kind == "C"][-1]
    rows = [[plain(value) for value in message.columns()] for message in answer if message.kind == "D"]
    return Outcome(None, None, tag, sorted(rows, key=repr))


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
    """For the last of the steps."""
    statement = steps[-1]
    if ours.error == theirs.error == "23514" and statement.startswith("INSERT") and "nextval" in statement and "draw()" not in statement:
        return intended("gap-after-failure")
    if not ours.error and theirs.error == "42P07" and "ALTER TYPE pair RENAME TO renamed" in steps:
        return "renamed" in theirs.message and intended("shared-type-names")
    if re.search("pg_get_viewdef|pg_policies", statement) and re.search(r"FROM (\w+\.)?((renamed|t2) \w|t t\()", str(ours.rows)):
        return intended("aliases-after-renaming")
    if re.search(r"ALTER TABLE \w+ RENAME \w+ TO.*LIKE \w+ INCLUDING", " ".join(steps)) and ours.rows and theirs.rows:
        own, other = (sorted(re.sub(r"\bw_\w+_(key|idx)\b", r"w_\1", str(row)) for row in side.rows) for side in (ours, theirs))
        if own == other:
            return intended("copied-index-names")
    if not ours.error and theirs.error == "42P13" and " SET " in statement and "return type" in theirs.message:
        return intended("late-body-check")
    if "pg_get_functiondef" in statement and any(s.startswith("ALTER TYPE pair ADD") for s in steps):
        bare = re.sub(r"NULL::\w+(?=(, NULL::\w+)*\)::)", "NULL", str(ours.rows))
        return bare != str(ours.rows) and bare == str(theirs.rows) and intended("added-attribute-null")
    child = re.match(r'cannot (?:update|delete from) table "(\w*kid|side)"', theirs.message or "")
    if child and not ours.error and not re.search(rf"(UPDATE|FROM|INTO) (ONLY )?{child[1]}\b", statement):
        return intended("unwritten-children")
    if statement.startswith("UPDATE whole") and theirs.tag == b"UPDATE 0" and (ours.message or "").startswith('cannot update table "kid"'):
        return intended("lost-moved-row")
    if "granted back to your own grantor" in (theirs.message or "") and not ours.error and "(id)" in statement:
        return intended("column-grant-circle")
    if theirs.error == "XX000":
        return intended("internal-errors")
    if "attinhcount" in statement and any(re.search(r"DROP (COLUMN )?\w+ CASCADE", s) for s in steps) and ours.rows and theirs.rows:
        has_parent = any(list(row[:2]) == [b"kid", b"extra"] for row in theirs.rows)
        mended = [[*row[:3], b"t", b"0"] if list(row[:2]) == [b"grandkid", b"extra"] else list(row) for row in theirs.rows]
        return not has_parent and sorted(mended) == sorted(map(list, ours.rows)) and intended("orphaned-column")
    if counts_dropped_checks(steps, ours, theirs):
        return intended("orphaned-check-count")
    return not ours.error and bool(theirs.error) and any(re.search(pattern, theirs.message) for pattern in ONLY_THEY_REFUSE)


class Objects:
    name = "objects"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--topics", help="only these topics of the grammar, separated by commas")
        parser.add_argument("--forms", dest="grammar", action="store_const", const=forms, default=grammar,
                            help="use forms.py in place of grammar.py")
        parser.add_argument("--features", dest="grammar", action="store_const", const=features, help="use features.py")
        parser.add_argument("--version-18", action="store_true", help="with one of these: run both sides as version 18")
        parser.add_argument("--sharded", action="store_true", help="compare with a sharded cluster")
        parser.add_argument("--restore", action="store_true", help="run the last steps in a restored dump")
        parser.add_argument("--template", action="store_true", help="with --restore: in a copy by TEMPLATE instead")

    def __init__(self, options):
        self.grammar, self.restores, self.is_sharded = options.grammar, options.restore, options.sharded
        self.restored, self.by_template = 0, options.template
        topics = dict(self.grammar.TOPICS)
        topics |= getattr(self.grammar, "TOPICS_OWN" if options.sharded else "TOPICS_UNSHARDED", {})
        if options.version_18:
            topics |= self.grammar.TOPICS_18
        self.topics = [topics[name] for name in (options.topics.split(",") if options.topics else topics)]
        flags = ["--postgres-version=18"] if options.version_18 else []
        self.programs = PROGRAMS_18 if options.version_18 else postgres.BIN
        with contextlib.ExitStack() as stack:
            self.servers = [stack.enter_context(wire.Server(options.program, *flags))]
            if options.sharded:
                self.servers.append(stack.enter_context(ShardedServer(options.program, *flags)))
            else:
                reference = postgres.version_18 if options.version_18 else postgres.Postgres
                self.servers.append(stack.enter_context(reference("-c jit=off")))
            self.clients = [stack.enter_context(wire.Client(server, TimeZone="UTC")) for server in self.servers]
            self.stack = stack.pop_all()

    def make(self, choices):
        """A case has few topics, so that its statements meet."""
        rules = [rule for _ in range(2) for rule in choices.pick(self.topics)]
        steps = [unescape(expand(f"@{choices.pick(rules)}", self.grammar.RULES, choices)) for _ in range(STEPS)]
        if not self.restores:
            return steps
        lost, at = getattr(self.grammar, "LOST_IN_DUMPS", None), STEPS * 2 // 3
        return [*(step for step in steps[:at] if not (lost and re.search(lost, step))), RESTORE, *steps[at:]]

    def compare(self, clients, steps, first, end):
        """The first difference, after which it cuts the steps off. PARTED at an intended one."""
        for at in range(first, end):
            ours, theirs = (run_step(client, steps[at]) for client in clients)
            if not self.is_sharded and is_excused(steps[:at + 1], ours, theirs):
                return PARTED
            if differs(ours, theirs) or theirs.error == "XX000":
                del steps[at + 1:]
                return harness.Difference(f"{steps[at].split('; ')[-1][:30]}: {ours.error} in place of {theirs.error}",
                                          only_in(ours, theirs), only_in(theirs, ours))
        return None

    def check(self, steps):
        """A case is one transaction, which is rolled back."""
        if self.restores:
            return self.check_across_restore(steps)
        try:
            for client in self.clients:
                client.rows(f"BEGIN; {self.grammar.SETUP}")
            return self.compare(self.clients, steps, 0, len(steps)) or None
        finally:
            for client in self.clients:
                client.rows("ROLLBACK")

    def check_across_restore(self, steps):
        """The steps before RESTORE are committed. Each server goes on in its own dump, if the reference can."""
        at = steps.index(RESTORE) if RESTORE in steps else len(steps)
        with contextlib.ExitStack() as stack:
            sides = [stack.enter_context(restore.Database(server, self.programs, self.by_template)) for server in self.servers]
            for side in sides:
                side.client.rows(f"BEGIN; {self.grammar.SETUP}")
            found = self.compare([side.client for side in sides], steps, 0, at)
            if found is not None or at == len(steps):
                return found or None
            ours, theirs = (side.move_to_copy() for side in sides)
            if bool(ours) != bool(theirs) and (ours or self.is_sharded):
                return harness.Difference("the dump is not restored", ours, theirs)
            if theirs:
                return None
            self.restored += 1
            return self.compare([side.client for side in sides], steps, at + 1, len(steps)) or None

    def close(self):
        if self.restores:
            print(f"{self.restored} cases went on in a restored dump")
        self.stack.close()


if __name__ == "__main__":
    harness.main(Objects, __doc__)
