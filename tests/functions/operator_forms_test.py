#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every operator that yields a boolean, in every construct that applies one, beside PostgreSQL.

ANY, ALL, IN, NULLIF and the others each find the operator and convert its operands. Either operand is a column or a literal without
a type. A polymorphic operator is tried with each group of INSTANCES. Where the operator alone answers as in PostgreSQL, each
construct must too; compare_test.py checks the operators themselves.

    tests/functions/operator_forms_test.py DBASPOT
"""

import itertools
import os
import sys
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parent / name) for name in ("server", "tools")]

from postgres import Postgres  # noqa: E402
from samples import EDGES, RARE  # noqa: E402
from wire import Client, Server, error_of  # noqa: E402

SETUP = "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE TYPE pair AS (n int, t text)"
# The second column says whether the operator compares by a B-tree's order. PostgreSQL takes no others for rows and set operations.
# tsquery has another order here, and oidvector that of an array, whose literals it then expects. The operators that compare records'
# bytes, such as *=, exist for no other column of a row.
OPERATORS = """SELECT oprname, l.typname NOT IN ('tsquery', 'oidvector') AND EXISTS (SELECT FROM pg_amop JOIN pg_am m ON m.oid = amopmethod
        WHERE amname = 'btree' AND oprname !~ '^[*]' AND amopopr IN (o.oid, oprnegate)), l.typname, r.typname
    FROM pg_operator o JOIN pg_type l ON l.oid = oprleft JOIN pg_type r ON r.oid = oprright
    WHERE oprresult = 'bool'::regtype ORDER BY 1, 3, 4"""
INSTANCES = [
    {"anyelement": "int4", "anyarray": "_int4", "anyrange": "int4range", "anymultirange": "int4multirange", "anyenum": "mood", "record": "pair"},
    {"anyelement": "numeric", "anyarray": "_numeric", "anyrange": "numrange", "anymultirange": "nummultirange"},
    {"anyarray": "_text"},
    {"anyarray": "_mood"},
]
VALUES = EDGES | RARE | {"pair": ["(1,a)", "(2,)", "(1,b)"]}
SAME_ERRORS = {"42725": "42883"}  # no operator fits, or several do
PLAIN = "{left} {op} {right}"
# The table t has the columns l and r; {rows} has the column r.
FORMS = (
    "{left} {op} ANY (SELECT {right})",
    "{left} {op} ANY (SELECT {right} FROM {rows})",
    "{left} {op} ALL (SELECT {right} FROM {rows})",
    "(SELECT count(*) FROM t WHERE {left} {op} ANY (SELECT {right} FROM {rows}))",
    "{left} {op} ANY (ARRAY[{right}])",
    "{left} {op} ALL (ARRAY(SELECT {right} FROM {rows}))",
)
ROW_FORMS = (
    "({left}, 1) {op} (SELECT {right}, 1)",
    "({left}, 1) {op} ({right}, 1)",
)
EQUALITY_FORMS = (
    "{left} IN ({right}, {right})",
    "({left}, 1) IN (SELECT {right}, 1 FROM {rows})",
    "{left} IS DISTINCT FROM {right}",
    "NULLIF({left}, {right}) IS NULL",
    "CASE {left} WHEN {right} THEN 1 END",
    "{left} NOT IN (VALUES ({right}), ({right}))",
    "{left} NOT IN (SELECT {right} FROM {rows} UNION SELECT r FROM {rows})",
    "({left}, 1) IN (({right}, 1), ({right}, 2))",
    "({left}, 1) IS DISTINCT FROM ({right}, 1)",
    "{left} BETWEEN SYMMETRIC {right} AND {right}",
    "GREATEST({left}, {right}) = r",
    "COALESCE({left}, {right}) = r",
    "(SELECT count(*) FROM (SELECT {left} INTERSECT SELECT {right}) s)",
    "(SELECT count(*) FROM (SELECT {left} k) a JOIN (SELECT {right} k) b USING (k))",
)


def quote(text):
    return "'" + text.replace("'", "''") + "'"


def operand_types(left, right):
    """The pairs of types with which the operator is tried."""
    pairs = {(instance.get(left, left), instance.get(right, right)) for instance in INSTANCES}
    return sorted(pair for pair in pairs if set(pair) <= VALUES.keys())


def column(kind, name):
    return "(VALUES " + ", ".join(f'({quote(value)}::"{kind}")' for value in VALUES[kind][1:3]) + f") {name}s ({name})"


def queries(op, is_ordered, left_type, right_type):
    """For each way to write the operands, the query of the operator alone and those of the constructs."""
    rows = column(right_type, "r")
    table = f"WITH t AS (SELECT * FROM {column(left_type, 'l')}, {rows})"
    forms = (PLAIN, *FORMS, *(ROW_FORMS if is_ordered else ()), *(EQUALITY_FORMS if is_ordered and op == "=" else ()))
    for left, right in (("l", "r"), (quote(VALUES[left_type][1]), "r"), ("l", quote(VALUES[right_type][1])), ("NULL", "r")):
        yield [f"{table} SELECT {form.format(left=left, op=op, right=right, rows=rows)} FROM t" for form in forms]


def outcome(client, sql):
    answer = client.run(sql)
    return SAME_ERRORS.get(error_of(answer), error_of(answer)) or sorted(str(m.columns()[0]) for m in answer if m.kind == "D")


def main():
    passed = failed = 0
    with Postgres() as peer, Server(os.path.abspath(sys.argv[1])) as server, Client(server) as client, Client(peer) as reference:
        client.rows(SETUP)
        reference.rows(SETUP)
        groups = (queries(op, is_ordered == "t", *pair) for op, is_ordered, *declared in reference.rows(OPERATORS)
                  for pair in operand_types(*declared))
        for plain, *forms in itertools.chain.from_iterable(groups):
            if outcome(client, plain) != outcome(reference, plain):
                continue
            for sql in forms:
                ours, theirs = outcome(client, sql), outcome(reference, sql)
                if ours == theirs:
                    passed += 1
                else:
                    failed += 1
                    print(f"FAIL {sql}\n  dbaspot: {ours}; PostgreSQL: {theirs}", flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
