# SPDX-License-Identifier: Apache-2.0
"""Runs a step on one server, and compares the outcomes of two."""

import collections
import math
import re
import struct

import wire
from differences import intended

Result = collections.namedtuple("Result", "columns rows tag")
Error = collections.namedtuple("Error", "code message is_located")

SESSION = ("timezone = 'Europe/Berlin'", "synchronous_commit = off", "client_min_messages = error")
FIRST_USER_OID = 16384
PRICE_TYPMOD = (11 << 16 | 2) + 4
RECORD = 2249
TSQUERY = 3615
TS_LEXEME, TS_NOT, TS_PHRASE = b"\1", b"\2\1", b"\2\4"
FLOATS = {700: "!f", 701: "!d"}
# A statement that runs out of time or memory has no outcome.
RESOURCES = ("57014", "53", "54")
# Errors that only evaluating an expression raises.
EVALUATION = ("22", "21000", "23514", "42P22")
NUMERIC = 1700
NO_DATA = ("NoData", 0, -1)  # in place of a description, which may have no columns
FOLDED = re.compile(r"\b(case|coalesce|union all)\b")
DOMAIN = re.compile(r"\b(small|price|label)\b")


class Connection:
    """A client that replaces the oids of user-defined types with their names."""

    def __init__(self, server, database, *settings):
        self.client = wire.Client(server, database=database)
        self.type_names, self.type_oids, self.array_types, self.row_types = {}, {}, set(), set()
        self.client.rows("; ".join(f"set {setting}" for setting in (*SESSION, *settings)))

    def read_types(self):
        types = self.client.rows("select oid, typname, typbasetype, typarray, typtype from pg_type")
        self.type_oids = {row[1]: int(row[0]) for row in types}
        self.type_names = {oid: name for name, oid in self.type_oids.items() if oid >= FIRST_USER_OID}
        arrays = {oid: int(array) for oid, _, _, array, _ in types}
        for oid, _, base, array, _ in types:
            if base != "0" and int(oid) >= FIRST_USER_OID and intended("domains-as-base-types"):
                self.type_names |= {int(oid): int(base), int(array): arrays[base]}
        self.array_types = {self.type_name(oid) for oid in arrays.values()}
        self.row_types = {RECORD} | {self.type_name(int(row[0])) for row in types if row[4] == "c"}

    def type_name(self, oid):
        """The row type of a view that the step itself has made has no name."""
        return self.type_names.get(oid, min(oid, FIRST_USER_OID))

    def send(self, step):
        """Sends everything at once, so that two servers work at the same time."""
        messages = [wire.query("begin" + "".join(f"; set local {setting}" for setting in step.settings))]
        names = {}
        for text in step.texts():
            if step.protocol == "simple":
                messages.append(wire.query(text))
                continue
            if step.protocol == "describe":
                messages += [wire.parse(text), wire.describe("S"), wire.SYNC]
                continue
            if not step.caches or text not in names:
                names[text] = f"cached{len(names)}" if step.caches else ""
                messages.append(wire.parse(text, names[text], [self.type_oids.get(kind, 0) for kind, _ in step.parameters]))
            messages += [wire.bind([value and value.encode() if value != "" else b"" for _, value in step.parameters],
                                   statement=names[text], results=[int(step.protocol == "binary")]),
                         wire.describe("P"), wire.execute(), wire.SYNC]
        self.client.send(*messages)

    def receive(self, step):
        """The outcome of each statement. The transaction stays open."""
        self.client.until_ready()
        return [self.outcome(self.client.until_ready(), step.protocol == "binary") for _ in step.statements.parts]

    def abandon(self):
        """Skips the answers that are pending, and ends the transaction."""
        self.client.send(wire.query("rollback; deallocate all; select 'abandoned'"))
        while not any(m.kind == "D" and m.columns() == [b"abandoned"] for m in self.client.until_ready()):
            pass

    def outcome(self, messages, is_binary):
        columns, rows, tag = [], [], ""
        for message in messages:
            if message.kind == "E":
                return Error(message.fields()["C"], message.fields()["M"], "P" in message.fields())
            if message.kind == "T":
                columns = list(self.columns(message.body))
            elif message.kind == "n":
                columns = [NO_DATA]
            elif message.kind == "t":
                rows.append([self.type_name(oid) for oid, in struct.iter_unpack("!I", message.body[2:])])
            elif message.kind == "D":
                rows.append(message.columns())
            elif message.kind == "C":
                tag = message.body.rstrip(b"\0").decode()
        for at, (_, kind, _) in enumerate(columns if is_binary else []):
            for row in rows:
                row[at] = self.portable(row[at], kind)
        return Result(columns, rows, tag)

    def columns(self, body):
        """(name, type, typmod) of each column of a RowDescription."""
        at = 2
        while at < len(body):
            end = body.index(b"\0", at)
            _, _, oid, _, typmod, _ = struct.unpack_from("!IhIhih", body, end + 1)
            if typmod == PRICE_TYPMOD and intended("domains-as-base-types"):
                typmod = -1
            yield body[at:end].decode(), self.type_name(oid), typmod
            at = end + 19

    def portable(self, value, kind):
        """A binary value without the oids that arrays and rows contain, and without the sign of a NaN."""
        if value is None:
            return None
        if kind in FLOATS:
            return "NaN" if math.isnan(struct.unpack(FLOATS[kind], value)[0]) else value
        if kind == TSQUERY and value[4:] and intended("text-search-grouping"):
            return value[:4], ungrouped(value[4:])
        if kind not in self.row_types and kind not in self.array_types:
            return value
        at, parts = 4, []
        if kind in self.array_types:
            dimensions, has_nulls, oid = struct.unpack_from("!iiI", value)
            at = 12 + 8 * dimensions
            parts = [has_nulls, self.type_name(oid), value[12:at]]
        while at < len(value):
            if kind in self.row_types:
                (oid,), at = struct.unpack_from("!I", value, at), at + 4
            (length,), at = struct.unpack_from("!i", value, at), at + 4
            parts += [self.type_name(oid), self.portable(value[at:at + length] if length >= 0 else None, self.type_name(oid))]
            at += max(length, 0)
        if kind in self.array_types:  # PostgreSQL keeps the flag in a slice that has no NULL
            parts[0] = parts[0] and None in parts[3:]
        return tuple(parts)


def ungrouped(data):
    """The tree of a binary tsquery, in which a chain of & or of | is one node; and the bytes that follow it."""
    if data.startswith(TS_LEXEME):
        end = data.index(b"\0", 3) + 1
        return (data[:end],), data[end:]
    is_phrase, is_not = data.startswith(TS_PHRASE), data.startswith(TS_NOT)
    operator = data[:4 if is_phrase else 2]
    node, data = (operator,), data[len(operator):]
    for _ in range(1 if is_not else 2):
        operand, data = ungrouped(data)
        node += operand[1:] if operand[0] == operator and not is_phrase and not is_not else (operand,)
    return node, data


def is_of_evaluation(error):
    """Some functions reject an argument as a syntax error or as unsupported, but without a position in the text."""
    return error.code.startswith(EVALUATION) or (
        error.code in ("42601", "42704", "0A000") and not error.is_located and "supported yet" not in error.message)


def is_excused(error):
    return error.code.startswith(RESOURCES) or (is_of_evaluation(error) and intended("evaluation-order"))


def without_names(message):
    return re.sub(r'"[^"]*"|\d+', "_", message)[:80]


def compare_errors(ours, theirs):
    if isinstance(ours, Error) and ours.code.startswith("XX"):
        return f"internal error: {without_names(ours.message)}"
    errors = [outcome for outcome in (ours, theirs) if isinstance(outcome, Error)]
    if (len(errors) == 2 and intended("first-error")) or is_excused(errors[0]):
        return None
    if errors[0] is theirs and theirs.code == "0A000" and intended("fewer-restrictions"):
        return None
    if errors[0] is theirs and theirs.code == "XX000" and intended("internal-errors"):
        return None
    # Its EXECUTE fails if folding the parameters changes a type modifier of the result.
    if errors[0] is theirs and theirs.message == "query result type does not match portal result type" and intended("folded-modifiers"):
        return None
    if errors[0] is theirs and DOMAIN.search(theirs.message) and intended("domains-as-base-types"):
        return None
    return f"{'refused' if errors[0] is ours else 'accepted'}: {errors[0].code} {without_names(errors[0].message)}"


def differ_by_folding(ours, theirs, step):
    """Whether PostgreSQL's columns only have more type modifiers, which a constant condition can explain."""
    return (step.protocol != "describe" and FOLDED.search(str(step)) and len(ours) == len(theirs) and
            all(a in (b, (*b[:2], -1)) for a, b in zip(ours, theirs, strict=True)) and intended("folded-modifiers"))


def differ_by_elements(ours, theirs, step):
    return (")[" in str(step) and len(ours) == len(theirs) and intended("numeric-elements") and
            all(a == b or a == (b[0], NUMERIC, -1) == (*b[:2], -1) for a, b in zip(ours, theirs, strict=True)))


def overwrites_array(ours, theirs, step):
    """A fault of PostgreSQL: above a set-returning function, a sort key's `||` appends to the output column itself."""
    def is_extended(own, other):
        return own == other or (isinstance(own, bytes) and isinstance(other, bytes) and own.startswith(b"{") and
                                other.startswith(own[:-1] + b","))

    return (re.search(r"(generate_series|unnest)\(.* order by \(+\w+\.\w+\)* \|\| ", str(step)) and len(ours) == len(theirs) and
            all(all(map(is_extended, a, b)) for a, b in zip(ours, theirs, strict=True)) and intended("sort-key-overwrites"))


def compare(ours, theirs, step):
    """The kind of difference and what differs on each side, or None."""
    # There, a column that is merged from a domain and its base type is a cast, which a subquery cannot match with a group key.
    if (isinstance(theirs, Error) and not isinstance(ours, Error) and theirs.message.startswith("subquery uses ungrouped column") and
            re.search(r" natural | using \(", str(step)) and intended("domains-as-base-types")):
        return None
    if isinstance(theirs, Error) and re.fullmatch(r"function (min|max)\(bytea\) does not exist", theirs.message) and (
            not isinstance(ours, Error) and intended("bytea-extremes")):
        return None
    if isinstance(ours, Error) or isinstance(theirs, Error):
        kind = compare_errors(ours, theirs)
        return kind and (kind, ours, theirs)
    if ours.tag == "EXPLAIN":
        return None
    if ours.columns != theirs.columns and not any(
            is_intended(ours.columns, theirs.columns, step) for is_intended in (differ_by_folding, differ_by_elements)):
        return "columns", ours.columns, theirs.columns
    if ours.rows != theirs.rows and overwrites_array(ours.rows, theirs.rows, step):
        return None
    counts = [collections.Counter(map(tuple, outcome.rows)) for outcome in (ours, theirs)]
    if counts[0] != counts[1]:
        return "rows", list((counts[0] - counts[1]).elements())[:8], list((counts[1] - counts[0]).elements())[:8]
    if ours.rows != theirs.rows and step.is_ordered():
        return "order", ours.rows[:20], theirs.rows[:20]
    return ("tag", ours.tag, theirs.tag) if ours.tag != theirs.tag else None
