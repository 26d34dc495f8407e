# SPDX-License-Identifier: Apache-2.0
"""What the tests of this folder share: the outcome of a statement in a comparable form."""

import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path += [str(TESTS / folder) for folder in ("tools", "server", "cluster", "shard", "http")]

import wire  # noqa: E402


def outcome(client: wire.Client, sql: str, *, messages: bool = False) -> tuple[object, ...]:
    """("error", SQLSTATE[, message, detail]), or the command tag, the sorted rows and the sorted notices."""
    client.send(wire.query(sql), wire.message("c") if "STDIN" in sql else b"")
    answer = client.until_ready()
    for reply in answer:
        if reply.kind == "E":
            fields = reply.fields()
            return ("error", fields["C"], *((fields["M"], fields.get("D")) if messages else ()))
    rows = [reply.columns() if reply.kind == "D" else [reply.body] for reply in answer if reply.kind in "Dd"]
    tags = [reply.body for reply in answer if reply.kind == "C"]
    notices = {reply.fields()["M"] for reply in answer if reply.kind == "N"}
    return tags, sorted(rows, key=repr), sorted(n for n in notices if n.startswith("saw"))


def equal(found: object, wanted: object) -> None:
    wire.expect(found == wanted, f"found {found}, wanted {wanted}")


def fails(client: wire.Client, sql: str, sqlstate: str) -> None:
    found = outcome(client, sql)
    wire.expect(found == ("error", sqlstate), f"{sql}: {found}, wanted {sqlstate}")


def column(client: wire.Client, sql: str) -> list[str]:
    return sorted(row[0] for row in client.rows(sql))
