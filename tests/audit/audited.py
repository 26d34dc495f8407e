# SPDX-License-Identifier: Apache-2.0
"""What the audit and retention tests share: audited servers and clusters, and reading their logs."""

import json
import os
import subprocess
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parent.parent / name) for name in ("backup", "shard")]
sys.dont_write_bytecode = True

from fixture import SEED, Client, case, expect, kill, sql, url, value, wait_for, wire
from sharded import STEADY, ShardedCluster

__all__ = ["SEED", "STEADY", "Client", "case", "expect", "kill", "sql", "url", "value", "wait_for", "wire"]

SOAK = bool(os.environ.get("SOAK"))
UNPROTECTED = ("--audit-key", "unprotected")
LITERALS = ("--audit-literals=on",)  # the tests find their entries by constants
LOST = (OSError, EOFError, wire.Failed)


def start(site, name="a", *flags):
    return site.start(name, "--audit-dir", site.root / f"{name}-audit", *([] if site.key else UNPROTECTED), *LITERALS, *flags)


def export(program, directory, *flags):
    """The entries of a log, which must verify."""
    for command in (["verify", directory], ["export", directory, *flags]):
        result = subprocess.run([program, "audit", *command], capture_output=True, timeout=300, check=False)
        expect(result.returncode == 0, f"{command}: {result.stderr}")
    entries = [entry for entry in map(json.loads, result.stdout.splitlines()) if entry["event"] != "checkpoint"]
    expect([entry["sequence"] for entry in entries] == list(range(1, len(entries) + 1)), "gaps in the sequence")
    return entries


def entries(site, name="a"):
    return export(site.program, site.root / f"{name}-audit", *site.key)


def texts(entry):
    return [statement.get("text", "") for statement in entry.get("statements", [])]


def having(found, piece):
    """The entries that end a transaction with such a statement."""
    return [entry for entry in found if entry["outcome"] != "open" and any(piece in text for text in texts(entry))]


def one(found, piece):
    matches = having(found, piece)
    expect(len(matches) == 1, f"not one entry with {piece!r}: {matches}")
    return matches[0]


def same(got, wanted):
    expect(got == wanted, f"expected {wanted}, got {got}")


def code(client, text):
    """The statement's SQLSTATE; None if it succeeds."""
    client.send(wire.query(text))
    return wire.error_of(client.until_ready())


def holding(directory, needle):
    """The files below the directory that contain the bytes."""
    return [str(path.relative_to(directory)) for path in wire.files_with(directory, needle)]


class AuditedCluster(ShardedCluster):
    def new(self, *flags, **options):
        node = super().new(*flags, **options)
        node.flags += ("--audit-dir", node.disk / "audit", *UNPROTECTED, *LITERALS)
        return node

    def entries(self):
        return [entry for node in self.nodes for entry in export(self.program, node.disk / "audit")]
