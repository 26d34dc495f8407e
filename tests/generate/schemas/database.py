# SPDX-License-Identifier: Apache-2.0
"""Runs steps in a database of its own, on either server, and records what can be observed after each."""

import dataclasses
import os
import subprocess

import postgres
import wire
from catalog import Catalog
from definitions import PRELUDE
from differences import intended
from expressions import quote
from step import Effect, Event

SETTINGS = {"search_path": "public, other", "TimeZone": "UTC"}
NAME_FIELDS = "stcdn"  # of an ErrorResponse: schema, table, column, data type, constraint


@dataclasses.dataclass
class Outcome:
    error: str | None = None
    tag: str | None = None
    rows: list = dataclasses.field(default_factory=list)
    message: str = dataclasses.field(default="", compare=False)
    detail: str = dataclasses.field(default="", compare=False, repr=False)
    is_located: bool = dataclasses.field(default=False, compare=False, repr=False)  # the error is in the text, or in a routine's
    names: dict = dataclasses.field(default_factory=dict, compare=False, repr=False)  # of what it is about


@dataclasses.dataclass
class Observation:
    outcome: Outcome
    catalog: dict
    contents: dict


def outcome_of(answer):
    for message in answer:
        if message.kind == "E":
            fields = message.fields()
            return Outcome(fields["C"], message=fields["M"], detail=fields.get("D", ""), is_located="P" in fields or "p" in fields,
                           names={field: fields[field] for field in NAME_FIELDS if field in fields})
    rows = [[value and value.decode() if value != b"" else "" for value in message.columns()]
            for message in answer if message.kind == "D"]
    tags = [message.body[:-1].decode() for message in answer if message.kind == "C"]
    return Outcome(None, tags[-1] if tags else None, sorted(rows, key=repr))


class Database:
    """`server` is one of servers.py. `observations` has an entry for each step that has run."""

    def __init__(self, server):
        self.server = server
        self.name = server.create_database()
        self.connect()
        self.client.rows(PRELUDE)
        self.observations = []
        self.contents = {}
        self.catalog = Catalog.empty()
        self.is_catalog_stale = False
        self.is_prepared = False
        self.alignments = 0
        self.sequences_differ = False

    def connect(self):
        self.client = wire.Client(self.server, database=self.name, **SETTINGS)
        self.status = "I"
        Catalog.prepare(self.client)

    def close(self):
        self.client.close()
        self.server.drop_database(self.name)

    def ask(self, sql, data=None):
        self.client.send(wire.query(sql))
        answer = self.client.until("GZ")
        if answer[-1].kind == "G":
            self.client.send(wire.message("d", (data or "").encode()), wire.message("c"))
            answer = self.client.until("Z")
        self.status = answer[-1].body.decode()
        return outcome_of(answer)

    def run(self, step, observes=True):
        """Without `observes`, only the outcome is recorded."""
        was_idle = self.status == "I"
        if isinstance(step, Event):
            outcome, effect = self.undergo(step), Effect.SCHEMA
        else:
            outcome, effect = self.execute(step), step.effect
        if outcome.error and self.status == "I" and not was_idle:  # a failed PREPARE TRANSACTION rolls back
            effect = Effect.SCHEMA
        self.is_catalog_stale |= effect == Effect.SCHEMA and not (outcome.error and was_idle)
        # A prepared transaction holds its locks, and a failed one answers nothing.
        if self.status != "E" and not self.is_prepared and effect != Effect.NOTHING:
            if self.sequences_differ:
                self.align_sequences()
            if observes:
                self.observe()
        self.observations.append(Observation(outcome, self.catalog.rows, self.contents) if observes
                                 else Observation(outcome, {}, {}))

    def execute(self, step):
        if self.is_prepared and " PREPARED " not in step.sql:
            return Outcome()  # shrinking has removed the end of the transaction
        if step.role:
            self.ask(f"SET ROLE {step.role}")
        outcome = self.ask(step.reference if step.reference and self.server.is_reference else step.sql, step.data)
        if step.role:
            self.ask("RESET ROLE")
        if outcome.error and self.server.is_reference and self.status == "I" and "INDEX CONCURRENTLY" in step.sql:
            self.drop_invalid_indexes()
        self.sequences_differ |= bool(outcome.error)
        if outcome.tag in ("PREPARE TRANSACTION", "COMMIT PREPARED", "ROLLBACK PREPARED"):
            self.is_prepared = outcome.tag == "PREPARE TRANSACTION"
        return Outcome() if step.reference and not outcome.error else outcome

    def drop_invalid_indexes(self):
        """PostgreSQL keeps the index of a failed build, and fails again whenever it rebuilds the table's indexes."""
        invalid = "SELECT indexrelid::regclass FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE NOT indisvalid AND relkind = 'i'"
        for name, in intended("no-invalid-index") and self.client.rows(invalid):
            self.client.rows(f"DROP INDEX {name}")

    def observe(self):
        if self.is_catalog_stale:
            self.catalog, self.is_catalog_stale = Catalog.read(self.client), False
        names = [each.name for each in self.catalog.relations.values() if each.kind in "rpvm" and each.populated]
        self.contents = {name: self.read(name) for name in (*names, "kept.log")}

    def read(self, name):
        """A view can fail, as when a function in it names a table that was renamed."""
        is_guarded = self.status == "T" and name.startswith("v")
        if is_guarded:
            self.ask("SAVEPOINT observed")
        outcome = self.ask(f"TABLE {name}")
        if is_guarded:
            self.ask("ROLLBACK TO observed; RELEASE observed")
        return [[outcome.error]] if outcome.error else outcome.rows

    def accepts(self, table, rows):
        """Whether the rows satisfy the table's keys and exclusion constraints. An empty copy of the table takes them."""
        values = ", ".join(f"({', '.join(map(quote, row))})" for row in rows)
        copy = f"CREATE TEMPORARY TABLE tried (LIKE {table} INCLUDING INDEXES); INSERT INTO tried VALUES {values}"
        return bool(rows) and not self.ask(copy).error

    def is_deferrable(self, table, constraint):
        owned = f"conrelid = {quote(table)}::regclass AND conname = {quote(constraint)}"
        return bool(self.client.rows(f"SELECT 1 FROM pg_constraint WHERE {owned} AND condeferrable"))

    def align_sequences(self):
        """How many values a failed statement or a crash uses up is not defined."""
        self.sequences_differ = False
        self.alignments += 1
        self.ask(f"SELECT setval(seqrelid, {self.alignments * 20}) FROM pg_sequence")

    def undergo(self, event):
        if event == Event.RESTORE:
            return self.restore() if self.status == "I" and not self.is_prepared else Outcome()
        self.client.close()
        self.server.restart(crashes=event == Event.CRASH)
        self.connect()
        self.sequences_differ |= event == Event.CRASH
        return Outcome()

    def tool(self, program, database, *arguments, text=None):
        host, port = self.server.where
        return subprocess.run([os.path.join(postgres.BIN, program), "-h", host, "-p", str(port), "-U", "postgres",
                               "-d", database, *arguments], input=text, capture_output=True, text=True, check=False)

    def restore(self):
        copy = self.server.create_database()
        done = self.tool("pg_dump", self.name)
        if done.returncode == 0:
            done = self.tool("psql", copy, "-Xq", "-v", "ON_ERROR_STOP=1", text=done.stdout)
        if done.returncode:
            self.server.drop_database(copy)
            return Outcome("restore", message=done.stderr)
        self.close()
        self.name = copy
        self.connect()
        return Outcome()

    def shuffle(self, seed):
        """Changes the order in which PostgreSQL visits rows, by writing each row again without triggers."""
        self.observe()
        self.ask("SET session_replication_role = replica; SET enable_indexscan = off; SET enable_bitmapscan = off")
        for at, method in enumerate(("nestloop", "hashjoin", "mergejoin")):  # each gives a join's rows in its own order
            self.ask(f"SET enable_{method} = {at == seed % 3}")
        for table in self.catalog.of_kind("r"):
            order = ("id", "id DESC", f"md5(t::text || '{seed}')")[min(seed // 3, 2)]
            for ctid, in self.client.rows(f"SELECT ctid FROM {table.name} t ORDER BY {order}"):
                self.ask(f"DO $$ BEGIN UPDATE {table.name} SET id = id WHERE ctid = '{ctid}';"
                         "EXCEPTION WHEN OTHERS THEN NULL; END $$")
        self.ask("RESET session_replication_role")
