# SPDX-License-Identifier: Apache-2.0
"""One step of a history."""

import dataclasses
import enum


class Effect(enum.Enum):
    """What a step can change, and so what is compared after it."""

    NOTHING = 0
    ROWS = 1
    SCHEMA = 2


@dataclasses.dataclass(frozen=True)
class Step:
    """The statement is `head`, the `parts` with commas between them, and `tail`. Shrinking drops parts."""

    head: str
    parts: tuple = ()
    tail: str = ""
    effect: Effect = Effect.SCHEMA
    data: str | None = None  # the input of COPY FROM STDIN
    role: str | None = None  # who runs it, if not the superuser
    reference: str | None = None  # what PostgreSQL runs in its place
    many_rows: bool = True  # whether several rows can fail

    @property
    def sql(self):
        return self.head + ", ".join(self.parts) + self.tail

    def simpler(self):
        if self.role:
            yield dataclasses.replace(self, role=None)
        for at in range(len(self.parts) if len(self.parts) > 1 else 0):
            yield dataclasses.replace(self, parts=self.parts[:at] + self.parts[at + 1:])

    def __str__(self):
        text = f"{self.sql};" if self.data is None else f"{self.sql};\n{self.data}\\."
        return f"SET ROLE {self.role}; {text}\nRESET ROLE;" if self.role else text


class Event(enum.Enum):
    """A step that is not a statement."""

    RESTART = "stop the server and start it again"
    CRASH = "kill the server and start it again"
    RESTORE = "go on in a restored pg_dump"

    def __str__(self):
        return f"-- {self.value}"
