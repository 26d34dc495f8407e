# SPDX-License-Identifier: Apache-2.0
"""Puts a history together. Each step runs as soon as it is made, so that the next one fits what then exists."""

import re

from expressions import NothingToPick
from step import Effect, Event, Step
from writes import Writes


class History(Writes):
    """`database` is a database.Database; `steps` are those that have run on it."""

    def __init__(self, choices, options, database):
        super().__init__(choices, options)
        self.database = database
        self.catalog = database.catalog
        self.steps = []
        self.savepoints = []

    def count_rows(self, table):
        return len(self.database.contents.get(table.name, ()))

    def referenced_value(self, relation, key, at):
        definition = next(row[5] for row in self.catalog.rows["constraints"] if row[:2] == [relation.name, key.name])
        name, columns = re.search(r"REFERENCES (\w+)\((.*?)\)", definition).groups()
        rows = self.database.contents.get(name)
        position = [column.name for column in self.catalog.relations[name].columns].index(columns.split(", ")[at])
        return self.pick(rows)[position] if rows else None

    def stored_values(self, relation, names):
        """What one of the relation's rows has in these columns."""
        row = self.one_of(self.database.contents.get(relation.name, ()))
        return [row[relation.columns.index(relation.column(name))] for name in names]

    def run(self, maker):
        try:
            steps = maker()
        except NothingToPick:
            return
        for step in steps:
            self.steps.append(step)
            self.database.run(step)
            self.catalog = self.database.catalog
            if self.database.status == "I":
                self.savepoints.clear()
            elif self.database.status == "E":
                self.run(self.recover)
                return

    def make_schema(self):
        for maker in self.schema():
            self.run(maker)

    def fill(self):
        for table in self.catalog.tables:
            for _ in range(0 if table.parent else 3):
                self.run(lambda table=table: self.insert(table))

    def go_on(self, count):
        for _ in range(count):
            self.run(self.weighted({self.any_write(): 58, self.any_change(): 22, self.any_object(): 7,
                                    self.control: 10, self.upkeep: 3}))
        if self.database.status != "I":
            self.run(lambda: [Step("COMMIT")])
        self.run(self.event)
        self.run(self.verify_indexes)

    def control(self):
        if self.database.status == "I":
            return [Step("BEGIN" + self.maybe(30, " ISOLATION LEVEL " + self.pick(("REPEATABLE READ", "SERIALIZABLE"))),
                         effect=Effect.NOTHING), *self.savepoint()]
        name = self.pick(self.savepoints) if self.savepoints else None
        text = self.weighted({"COMMIT": 5, "ROLLBACK": 2, "SAVEPOINT": 3, f"ROLLBACK TO {name}": 3 * bool(name),
                              f"RELEASE {name}": bool(name), "SET CONSTRAINTS ALL DEFERRED": 2,
                              "SET CONSTRAINTS ALL IMMEDIATE": 1, "PREPARE": 1})
        if text == "SAVEPOINT":
            return self.savepoint()
        if text == "PREPARE":
            return [Step("PREPARE TRANSACTION 'x'", effect=Effect.NOTHING),
                    *([self.pick((Event.RESTART, Event.CRASH))] if self.chance(15) and not self.options.sharded else []),
                    Step(f"{self.pick(('COMMIT', 'COMMIT', 'ROLLBACK'))} PREPARED 'x'")]
        if text.startswith(("ROLLBACK TO", "RELEASE")):
            del self.savepoints[self.savepoints.index(name) + text.startswith("ROLLBACK"):]
        return [Step(text, effect=Effect.SCHEMA if text.startswith(("COMMIT", "ROLLBACK")) else Effect.ROWS)]

    def savepoint(self):
        self.savepoints.append(self.name("s"))
        return [Step(f"SAVEPOINT {self.savepoints[-1]}", effect=Effect.NOTHING)]

    def recover(self):
        return [Step(f"ROLLBACK TO {self.savepoints[-1]}" if self.savepoints and self.chance(85) else "ROLLBACK")]

    def upkeep(self):
        table = self.one_of(self.catalog.tables).name
        if self.chance(10):
            return self.event(100)
        if self.database.status != "I":
            return [Step(self.pick(("CHECKPOINT", f"ANALYZE {table}")), effect=Effect.ROWS)]
        return [Step(self.pick(("CHECKPOINT", "CHECKPOINT", f"VACUUM {table}", f"VACUUM {table}",
                                f"VACUUM FULL {table}", f"ANALYZE {table}", f"REINDEX TABLE {table}")),
                     effect=Effect.ROWS)]

    def event(self, percent=12):
        if self.database.status != "I" or not self.chance(percent):
            return []
        return [Event.RESTORE if self.options.sharded else self.pick(list(Event))]

    def verify_indexes(self):
        """dbaspot's REINDEX compares each index with its table."""
        return [Step("REINDEX SCHEMA public", effect=Effect.NOTHING, reference="SELECT")]
