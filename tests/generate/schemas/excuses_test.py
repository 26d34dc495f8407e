#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the excuse for an exclusion conflict does not hide a conflict that dbaspot misses."""

import contextlib
import sys

sys.dont_write_bytecode = True

import schemas

# isort: split
import servers
from database import Database, Observation, Outcome
from step import Step

APART = [["[2,3)"], ["[3,4)"]]
OVERLAPPING = [["[2,4)"], ["[3,4)"]]
SHIFT = "UPDATE spans SET span = int4range(lower(span) + 1, upper(span) + 1)"
WIDEN = "UPDATE spans SET span = int4range(lower(span), 4)"
# The constraint's options, the statement that PostgreSQL refuses, the rows that dbaspot has after it, and whether that is excused.
CASES = [
    ("", SHIFT, APART, True),
    ("", SHIFT, OVERLAPPING, False),
    ("", "INSERT INTO spans VALUES ('[1,3)')", APART, False),
    ("DEFERRABLE", WIDEN, APART, False),
    ("DEFERRABLE INITIALLY DEFERRED", WIDEN, OVERLAPPING, False),
]


def is_excused(reference, options, statement, rows):
    steps = [Step(f"CREATE TABLE spans (span int4range, CONSTRAINT apart EXCLUDE USING gist (span WITH &&) {options})"),
             Step("INSERT INTO spans VALUES ('[1,2)'), ('[2,3)')"), Step("BEGIN")]
    if options:
        steps.append(Step("SET CONSTRAINTS apart IMMEDIATE"))
    steps.append(Step(statement))
    with contextlib.closing(Database(reference)) as database:
        for step in steps:
            database.run(step, observes=False)
    theirs = database.observations[-1]
    assert theirs.outcome.error == "23P01", theirs
    return schemas.resolves_own_conflict(reference, steps, Observation(Outcome(), {}, {"spans": rows}), theirs)


with contextlib.closing(servers.Reference()) as postgres:
    for *case, expected in CASES:
        assert is_excused(postgres, *case) == expected, case
