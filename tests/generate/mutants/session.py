# SPDX-License-Identifier: Apache-2.0
"""A connection on which statements can be tried and undone, in whatever state a file of the suite has left it."""

import wire

ROWS_MAX = 20_000
# By the state of the transaction: how a trial begins, and how it is undone.
BRACKETS = {b"I": ("BEGIN", "ROLLBACK"), b"T": ("SAVEPOINT mutant", "ROLLBACK TO mutant; RELEASE mutant"), b"E": ("", "")}


class Session:
    def __init__(self, client):
        self.client, self.state = client, b"I"

    def answer(self):
        messages = []
        while (message := self.client.receive()).kind != "Z":
            if message.kind == "E" or len(messages) < ROWS_MAX:
                messages.append(message)
        self.state = message.body
        return messages

    def exchange(self, *texts):
        """Sends the texts together, and returns the messages that answer each."""
        self.client.send(*map(wire.query, texts))
        return [self.answer() for _ in texts]
