#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every statement of privilege_matrix.py has the same outcome here as on PostgreSQL 15, for each
role and in a read-only transaction: the same error, warnings and rows.

    tests/server/privilege_matrix_test.py DBASPOT [TEST...]
"""

import re
import sys
from contextlib import ExitStack
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.append(str(ROOT / "tests/tools"))

from postgres import Postgres  # noqa: E402
from privilege_matrix import DIFFERENCES, OWN_SETUP, OWN_STATEMENTS, ROLES, SETUP, STATEMENTS, UNSUPPORTED  # noqa: E402
from wire import Client, Server, error_of, expect, main, message, query  # noqa: E402


def outcome(client, sql):
    """The SQLSTATE of the error; or else those of the warnings, and the rows of the last result."""
    client.send(query(sql), message("c") if "STDIN" in sql else b"")
    answer = client.until_ready()
    rows = []
    for reply in answer:
        if reply.kind == "T":
            rows = []
        elif reply.kind == "D":
            rows.append(reply.columns())
    notices = [reply.fields() for reply in answer if reply.kind == "N"]
    return error_of(answer) or ({n["C"] for n in notices if n["S"] == "WARNING"}, rows)


def rolled_back(client, sql, mode=""):
    client.rows("BEGIN " + mode)
    result = outcome(client, sql)
    client.rows("ROLLBACK")
    return result


def outcomes(server, statements, more_setup=()):
    """Maps (statement, role) to the outcome."""
    found = {}
    with Client(server) as admin:
        admin.rows("CREATE DATABASE matrix")
    with ExitStack() as stack:
        admin = stack.enter_context(Client(server, database="matrix"))
        for sql in [*SETUP, *more_setup]:
            admin.rows(sql)
        clients = {r: stack.enter_context(Client(server, user=r, database="matrix")) for r in ROLES}
        for row in (row for rows in statements.values() for row in rows):
            if isinstance(row, str):
                found |= {(row, role): rolled_back(c, row) for role, c in clients.items()}
                found[row, "read-only"] = rolled_back(clients["owner"], row, "READ ONLY")
                continue
            for role, client in clients.items():
                result = found[row[0], role] = outcome(client, row[0])
                for undo in () if isinstance(result, str) else row[1:]:
                    admin.rows(undo)
    return found


def test_every_statement_kind_has_a_row(_program):
    kinds = re.findall(r"^\w+\(AST_(\w+),", (ROOT / "src/sql/statements.def").read_text(), re.MULTILINE)
    statements = set(kinds) - {"UNSUPPORTED", "SENDER_COMMAND"}  # not SQL: see tests/stream
    covered = {kind for kind, rows in (STATEMENTS | UNSUPPORTED).items() if rows}
    expect(statements == covered, f"statements.def and the matrix differ in {statements ^ covered}")


def test_outcomes_match_postgresql(program):
    with Postgres("-c wal_level=logical") as postgres, Server(program) as server:
        expected, actual = outcomes(postgres, STATEMENTS), outcomes(server, STATEMENTS)
    expect("42601" not in expected.values(), "the matrix contains a syntax error")
    for sql, (error, roles) in DIFFERENCES.items():
        expected |= {(sql, role): error for role in roles}
    wrong = {}
    for (sql, role), result in expected.items():
        if actual[sql, role] != result:
            wrong.setdefault(f"{sql}: {actual[sql, role]}, not {result}", []).append(role)
    expect(not wrong, "".join(f"\n{what} ({', '.join(roles)})" for what, roles in wrong.items()))


def test_unsupported_statements_are_refused(program):
    with Server(program) as server:
        found = outcomes(server, UNSUPPORTED)
    wrong = {key: got for key, got in found.items() if got not in ("0A000", "25006")}
    expect(not wrong, str(wrong))


def test_own_features_check_privileges(program):
    with Server(program, "--row-group-rows=1000") as server:
        found = outcomes(server, {"own": OWN_STATEMENTS}, OWN_SETUP)
    for (sql, role), got in found.items():
        is_refused = got in ("25006" if role == "read-only" else "42501", (set(), [])) or (got == "42501" and "owner" not in OWN_STATEMENTS[sql])
        is_allowed = not isinstance(got, str) and got[1]
        expect(is_allowed if role in OWN_STATEMENTS[sql] else is_refused, f"{sql} ({role}): {got}")


if __name__ == "__main__":
    main()
