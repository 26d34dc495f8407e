# SPDX-License-Identifier: Apache-2.0
"""Several connections to one server, advanced one statement at a time.

A step ends when every connection has answered or is blocked by one that has. The server says who is blocked, so the
result does not depend on timing.
"""

import select
import time

from wire import SYNC, Client, Failed, bind, execute, parse, query

POLL_SECONDS = 0.002
SETTLE_SECONDS_MAX = 60
WAITS = "waits"


def messages_of(text):
    """Beside SQL, `BIND query` opens a portal, and `EXECUTE n` fetches n rows from it."""
    word, _, rest = text.partition(" ")
    if word == "BIND":
        return [parse(rest), bind(portal="p"), SYNC]
    return [execute("p", int(rest)), SYNC] if word == "EXECUTE" else [query(text)]


def outcome_of(answer):
    """The notices, then the SQLSTATE or the tag and the sorted rows."""
    notices = [m.fields()["M"] for m in answer if m.kind == "N" and m.fields()["C"] == "00000"]
    notices = [text for text in notices if text.startswith("fired")]
    errors = ["ERROR " + m.fields()["C"] for m in answer if m.kind == "E"]
    rows = sorted(" ".join("null" if v is None else v.decode() for v in m.columns()) for m in answer if m.kind == "D")
    rows += sorted(m.body.decode().rstrip("\n") for m in answer if m.kind == "d")
    tags = ["COPY begins" if m.kind == "H" else m.body[:-1].decode() for m in answer if m.kind in "HC"]
    return " | ".join(notices + (errors or tags + rows))


def has_cycle(edges):
    """Whether a set of (waiter, blocker) pairs contains a cycle."""
    while edges:
        waiters = {waiter for waiter, _ in edges}
        rest = {edge for edge in edges if edge[1] in waiters}
        if rest == edges:
            return True
        edges = rest
    return False


class Connections:
    """`settings` runs in each connection first."""

    def __init__(self, server, names, settings):
        self.control = Client(server)
        self.clients = {name: Client(server) for name in names}
        self.pending = set()
        self.failed = set()  # in an aborted transaction block
        self.edges = set()  # (waiter, blocker), as of the end of the last step
        for client in [self.control, *self.clients.values()]:
            client.rows(settings)

    def _find_edges(self):
        pairs = [(a, b) for a in sorted(self.pending) for b in self.clients if a != b]
        calls = (f"pg_isolation_test_session_is_blocked({self.clients[a].pid}, '{{{self.clients[b].pid}}}')"
                 for a, b in pairs)
        answers = self.control.rows("SELECT " + ", ".join(calls))[0]
        return {pair for pair, found in zip(pairs, answers, strict=True) if found == "t"}

    def _receive(self, name):
        answer = self.clients[name].until_ready()
        self.pending.remove(name)
        self.failed.discard(name)
        if answer[-1].body == b"E":
            self.failed.add(name)
        return outcome_of(answer)

    def _has_answered(self, name):
        """Notices arrive before a wait, so only ReadyForQuery counts."""
        client = self.clients[name]
        while select.select([client.socket], [], [], 0)[0]:
            piece = client.socket.recv(1 << 16)
            if not piece:
                raise EOFError
            client.buffer += piece
        return client.buffer[-6:-1] == b"Z\0\0\0\5"

    def _settle(self):
        """Returns the outcomes of the statements that have ended. A cycle is a deadlock that is still to be broken."""
        ended = {}
        deadline = time.monotonic() + SETTLE_SECONDS_MAX
        self.edges = set()
        while self.pending:
            select.select([self.clients[name].socket for name in self.pending], [], [], POLL_SECONDS)
            answered = [name for name in sorted(self.pending) if self._has_answered(name)]
            ended.update((name, self._receive(name)) for name in answered)
            before, self.edges = self.edges, set() if answered else self._find_edges()
            # One look is not atomic, so two in a row must agree.
            if before == self.edges and {a for a, _ in before} == self.pending and not has_cycle(before):
                break
            if time.monotonic() > deadline:
                raise Failed(f"{self.pending} neither answer nor wait for an idle connection: {self.edges}")
        return ended

    def step(self, name, text):
        """Sends a statement. Returns the outcome of each one that has ended, and WAITS for the others."""
        self.clients[name].send(*messages_of(text))
        self.pending.add(name)
        ended = self._settle()
        return {**dict.fromkeys(self.pending, WAITS), **ended}

    def reset(self):
        """Ends all transactions and releases all locks."""
        for _ in range(len(self.clients) + 1):
            was_idle = not self.pending
            for name in set(self.clients) - self.pending:
                self.clients[name].send(query("ROLLBACK; SELECT pg_advisory_unlock_all()"))
                self.pending.add(name)
            self._settle()
            if was_idle:
                break

    def close(self):
        for client in [self.control, *self.clients.values()]:
            client.close()
