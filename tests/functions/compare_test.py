#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares every function, aggregate, operator and cast of the catalog with PostgreSQL 15.

Each is called on seeded ordinary and edge values and must give the same type and value, or the same
SQLSTATE. The arguments that succeed as constants are then passed again as columns. A signature that
is neither compared nor listed in exceptions.py fails the test."""

import argparse
import os
import random
import re
import sys
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / name) for name in ("server", "tools")]

from exceptions import IMMUTABLE_SINCE_16, is_known_difference, is_not_compared  # noqa: E402
from postgres import Postgres  # noqa: E402
from samples import EDGES, RARE, literal  # noqa: E402
from wire import Client, Server, error_of, query  # noqa: E402

SETUP = [
    "SET statement_timeout = '20s'",
    "SET timezone = 'Europe/Berlin'",
    "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')",
]
CATALOG = """
SELECT CASE WHEN proretset THEN 's' ELSE coalesce(nullif(aggkind, 'n'), prokind)::text END,
       proname::text, CASE provariadic WHEN 0 THEN proargtypes::text
       ELSE regexp_replace(proargtypes::text, '[0-9]+$', provariadic::text) END, provariadic <> 0
FROM pg_proc LEFT JOIN pg_aggregate ON aggfnoid::oid = pg_proc.oid
UNION ALL SELECT 'op', oprname::text, concat_ws(' ', nullif(oprleft, 0), oprright), false FROM pg_operator
UNION ALL SELECT 'cast', typname::text, castsource::text, false FROM pg_cast JOIN pg_type t ON t.oid = casttarget
"""
UNORDERED = ("json", "xid", "oidvector", "jsonpath", "point", "lseg", "line", "box", "path", "polygon", "circle", "tsvector", "tsquery")
ELEMENTS = ["int4", "text", "numeric", "mood"]


@dataclass(frozen=True, order=True)
class Routine:
    name: str
    types: tuple
    kind: str  # f, s(et), a(ggregate), o(rdered set), w(indow), op or cast
    variadic: bool

    def __str__(self):
        return f"{'::' * (self.kind == 'cast')}{self.name}({','.join(self.types)})"

    def concrete_types(self, rng):
        """Argument types with the polymorphic and variadic ones chosen."""
        types = list(self.types)
        if self.variadic:
            types[-1:] = types[-1:] * rng.randint(1, 4)
        has_array = any(re.fullmatch("any(compatible)?array", t) for t in types)
        scalars = [t for t in EDGES if t[0] != "_" and t not in UNORDERED]
        element = "mood" if "anyenum" in types else rng.choice(ELEMENTS if has_array else scalars)

        ranges = rng.choice([("int4", "int4"), ("numeric", "num"), ("date", "date"), ("timestamptz", "tstz")])
        if any(t in ("anyrange", "anymultirange") for t in types):
            element = ranges[0]

        def choose(kind):
            if kind in ("anyrange", "anymultirange"):
                return ranges[1] + kind[3:]
            if kind == "any":
                return rng.choice([*EDGES, "record"])
            if re.fullmatch("any(compatible)?array", kind):
                return "_" + element
            return element if kind.startswith("any") else kind

        return [choose(kind) for kind in types]

    def call(self, args):
        if self.kind == "op":
            return " ".join([*args[:-1], self.name, args[-1]])
        if self.kind == "cast":
            return f'{args[0]}::"{self.name}"'
        if self.kind == "o":
            return f"{self.name}({', '.join(args[:-1])}) WITHIN GROUP (ORDER BY {args[-1]})"
        listed = ", ".join(args) or "*" * (self.kind == "a")
        if re.search(r"cmp(_|$)", self.name):  # only the sign is defined
            return f'sign("{self.name}"({listed}))'
        return f'"{self.name}"({listed})' + " OVER (ORDER BY n)" * (self.kind == "w")

    def on_constants(self, args):
        if self.kind == "s" and self.name != "generate_series":
            return f"SELECT * FROM {self.call(args)}"
        return f"SELECT {self.call(args)} LIMIT 50"

    def on_columns(self, rows):
        names = [f"c{i}" for i in range(len(rows[0]))]
        args = [*rows[0][:-1], names[-1]] if self.kind == "o" else names
        values = ", ".join(f"({', '.join([str(n), *row])})" for n, row in enumerate(rows))
        return f"SELECT {self.call(args)} FROM (VALUES {values}) v({', '.join(['n', *names])})"


def routines(client):
    names = dict(client.rows("SELECT oid, typname FROM pg_type"))
    return sorted(
        Routine(name, tuple(names[oid] for oid in oids.split()), kind, variadic == "t")
        for kind, name, oids, variadic in client.rows(CATALOG)
    )


def outcome(messages):
    """A SQLSTATE, or the last column's type and the rows."""
    if error_of(messages):
        return error_of(messages)
    oid = int.from_bytes(next(m for m in messages if m.kind == "T").body[-12:-8], "big")
    rows = [m.columns() for m in messages if m.kind == "D"]
    return min(oid, 16384), rows  # user-defined types have different oids


def compare(clients, routine, rng, rounds):
    """The differences found, as lines of text."""
    found = []

    def agree(statements):
        for client in clients:
            client.send(*map(query, statements))
        for sql in statements:
            try:
                ours, theirs = (outcome(client.until_ready()) for client in clients)
            except (EOFError, OSError) as error:
                raise RuntimeError(f"no answer near {sql}") from error
            if ours != theirs and not is_known_difference(sql, ours, theirs):
                found.append(f"{sql}\n    dbaspot {ours!s:.300}\n    PostgreSQL {theirs!s:.300}")
            yield ours == theirs and not isinstance(ours, str)

    for _ in range(rounds):
        types = routine.concrete_types(rng)
        if missing := [t for t in types if t not in EDGES | RARE and t != "record"]:
            return [f"samples.py has no values of type {missing[0]}"]
        rows = [[literal(rng, str(routine), i, t) for i, t in enumerate(types)] for _ in range(8)]
        if routine.kind in ("a", "o", "w"):
            list(agree([routine.on_columns(rows[a:b]) for a, b in ((0, 1), (1, 3), (3, 6), (2, 8))]))
            continue
        succeeded = agree([routine.on_constants(row) for row in rows])
        rows = [row for ok, row in zip(succeeded, rows, strict=True) if ok]
        if rows and routine.kind != "s":
            list(agree([routine.on_columns(rows)]))
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", default="1")
    parser.add_argument("--rounds", type=int, default=30 if os.environ.get("SOAK") else 3)
    parser.add_argument("--only", default="", help="a regular expression for name(types)")
    options = parser.parse_args()
    passed = failed = 0
    with (
        Postgres() as peer,
        Server(os.path.abspath(options.program), "--memory-limit=512MB") as server,
        Client(server) as ours,
        Client(peer) as theirs,
    ):
        for sql in SETUP:
            ours.rows(sql)
            theirs.rows(sql)
        # An index over a function that wrongly claims to be immutable can become corrupt.
        mutable = theirs.rows("SELECT oid, proname FROM pg_proc WHERE provolatile <> 'i'")
        for row in ours.rows("SELECT oid, proname FROM pg_proc WHERE provolatile = 'i' AND prokind = 'f'"):
            if row in mutable and row[0] not in IMMUTABLE_SINCE_16:
                print(f"FAIL {row[1]}: not immutable in PostgreSQL")
                failed += 1
        for routine in routines(ours):
            if is_not_compared(str(routine)) or not re.match(options.only, str(routine)):
                continue
            rng = random.Random(f"{options.seed} {routine}")
            found = compare((ours, theirs), routine, rng, options.rounds)
            for difference in sorted(set(found), key=len)[:2]:
                print(f"FAIL {routine}: {difference}", flush=True)
            failed += bool(found)
            passed += not found
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
