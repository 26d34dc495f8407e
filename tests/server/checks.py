# SPDX-License-Identifier: Apache-2.0
"""Checks of a statement's rows and errors."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tools"))

from wire import Client, error_of, expect, wait_for  # noqa: E402


def same(got, wanted):
    expect(got == wanted, f"got {got!r}, expected {wanted!r}")


def fails(client, text, sqlstate):
    got = error_of(client.run(text))
    expect(got == sqlstate, f"{text}: got {got}, expected {sqlstate}")


def tag(client, text):
    """The command tag of the text's last statement."""
    messages = client.run(text)
    expect(error_of(messages) is None, f"{text}: {messages}")
    return [m.body.rstrip(b"\0").decode() for m in messages if m.kind == "C"][-1]


def reload(server):
    """Returns when new sessions have the settings."""
    before = server.text().count("settings reloaded")
    with Client(server) as client:
        client.rows("SELECT pg_reload_conf()")
    wait_for(lambda: server.text().count("settings reloaded") > before, "the reload")
