# SPDX-License-Identifier: Apache-2.0
"""For each guard, a History that sets it up and a Database that checks it after each step."""

import collections
import dataclasses
import pathlib
import re

import servers
import wire
from catalog import Catalog
from database import SETTINGS, Database
from definitions import ROLES
from harness import Difference
from history import History
from step import Effect, Step

MARKER = re.compile("[\u4e00-\u8fff]{4,}")


@dataclasses.dataclass(frozen=True)
class GuardStep(Step):
    """Puts a guard to work, as the superuser."""


class Guarded(Database):
    """`breach` is the first Difference. With `is_planted` the guard's steps do nothing, so there should be one."""

    server_class = servers.Single

    def __init__(self, server, is_planted):
        super().__init__(server)
        self.is_planted = is_planted
        self.breach = None

    def execute(self, step):
        if not isinstance(step, GuardStep):
            return super().execute(step)
        with wire.Client(self.server, database=self.name, **SETTINGS) as superuser:
            self.warnings = [message.fields()["M"] for message in ([] if self.is_planted else superuser.run(step.sql)) if message.kind in "NE"]
        return super().execute(Step("SELECT"))

    def run(self, step, observes=True):
        super().run(step, observes)
        if self.status != "E" and not self.is_prepared and not self.breach:
            self.breach = self.check(step)

    def stored_rows(self):
        return [row for table in (*(each.name for each in self.catalog.of_kind("r")), "kept.log") for row in self.contents.get(table, ())]


class Marking(History):
    """Most columns hold text, and most values that are written to them are markers: random, so that compression keeps them."""

    def type(self):
        return self.pick(("text", "text", "varchar(8)", "text[]", "jsonb")) if self.chance(50) else super().type()

    def marker(self, _column):
        return self.random_text(4)

    def random_text(self, length):
        return "".join(chr(0x4E00 + self.below(0x4200)) for _ in range(length))

    def input(self, relation, column):
        form = {"text": "{}", "text[]": "{{{}}}", "jsonb": '{{"a": "{}"}}'}.get(self.family(column.type))
        return form.format(self.marker(column)) if form and self.chance(75) else super().input(relation, column)


# Erasure


class Erasing(Marking):
    def erase(self):
        views = [each for each in self.catalog.of_kind("m") if each.populated]
        return [*(Step(f"REFRESH MATERIALIZED VIEW {view.name}") for view in views if self.chance(80)), GuardStep("VACUUM (ERASE)")]

    def empty(self, name):
        return [Step(f"DELETE FROM {name}", effect=Effect.ROWS)] if self.chance(70) else []

    def go_on_guarded(self, count):
        self.go_on(count)
        self.run(self.erase)
        for name in (*(each.name for each in self.catalog.tables), "kept.log"):
            self.run(lambda name=name: self.empty(name))
        self.run(self.erase)


class Erased(Guarded):
    """After an erasure without warnings, no file has a marker that no query returns."""

    def __init__(self, server, is_planted):
        super().__init__(server, is_planted)
        self.markers = set()

    def check(self, step):
        self.markers.update(MARKER.findall(str(step)))
        if not isinstance(step, GuardStep):
            return None
        if self.warnings:
            unexpected = [text for text in self.warnings if "materialized view" not in text]
            return Difference("an erasure is not complete", unexpected, None) if unexpected else None
        shown = repr(self.contents)
        # A key loses its first bytes if its neighbour has the same.
        gone = {marker[1:].encode(): marker for marker in self.markers if marker not in shown and marker.encode().hex() not in shown}
        for path, content in wire.read_files(pathlib.Path(self.server.directory, "data")):
            if found := [marker for needle, marker in gone.items() if needle in content]:
                return Difference("an erased value remains", (path.name, found), None)
        return None


# Legal holds

HELD_TABLE = "SELECT tgrelid::regclass FROM pg_trigger WHERE tgname = 'hold' AND tgparentid = 0"


class Holding(History):
    def hold(self):
        table = self.one_of([each for each in self.catalog.tables if self.count_rows(each)] or self.catalog.tables)
        return [GuardStep(f"CREATE TRIGGER hold BEFORE UPDATE OR DELETE ON {table.name} FOR EACH ROW "
                          f"{self.maybe(60, 'WHEN (old.id % 2 = 1) ')}EXECUTE FUNCTION dbaspot_legal_hold()")]

    def go_on_guarded(self, count):
        self.run(self.hold)
        self.go_on(count)


class Held(Guarded):
    """Each row that was committed under the hold keeps its values. Columns and attributes may be added."""

    table = None

    def close(self):
        """A hold keeps its database from being dropped."""
        self.ask("ROLLBACK")
        if self.is_prepared:
            self.ask("ROLLBACK PREPARED 'x'")
        for table, in self.client.rows(HELD_TABLE):
            self.client.rows(f"DROP TRIGGER hold ON {table}")
        super().close()

    def observe(self):
        super().observe()
        rows = self.catalog.rows
        rows["triggers"] = [row for row in rows["triggers"] if row[1] != "hold"]  # a superuser may release it

    def check(self, step):
        if isinstance(step, GuardStep):
            self.table, self.is_partial, self.held = re.search(r" ON (\w+)", step.sql)[1], "WHEN" in step.sql, collections.Counter()
        if self.table is None:
            return None
        names = self.client.rows(HELD_TABLE)
        if not names and not self.is_planted:
            return Difference("the hold is gone", self.warnings, None)
        rows = [tuple(value and re.sub(r'[,"\\]', "", value) for value in row)
                for row in self.contents.get(names[0][0] if names else self.table, ()) if not self.is_partial or int(row[0] or 0) % 2 == 1 and int(row[0]) > 0]
        width = len(next(iter(self.held), ()))
        if lost := self.held - collections.Counter(row[:width] for row in rows):
            return Difference("a held row has changed", rows, list(lost))
        if self.status == "I":
            self.held = collections.Counter(rows)
        return None


# Storage quotas

QUOTA, LARGE_LENGTH = 60000, 4000
NAMES = {"postgres": "acme", **{role: f"acme_{role}" for role in ROLES}}


class Filling(Marking):
    is_limited = False

    def marker(self, column):
        return self.random_text(LARGE_LENGTH if self.is_limited and "(" not in column.type else 4)

    def go_on_guarded(self, count):
        self.is_limited = True
        for quota in (QUOTA, 1):
            self.run(lambda quota=quota: [GuardStep(f"SELECT dbaspot.set_tenant_limit('acme', 'storage', '{quota}')")])
            self.go_on(count // 2)
            self.fill()


class TenantServer(servers.Single):
    def create_roles(self):
        self.administer("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN")
        with wire.Client(self, user="acme", database=self.create_database()) as acme:
            acme.rows("".join(f"CREATE ROLE {NAMES[role]} ROLE acme;" for role in ROLES))

    def create_database(self):
        self.databases += 1
        self.administer(f"CREATE DATABASE acme_{self.databases} OWNER acme")
        return f"acme_{self.databases}"


class Limited(Guarded):
    """The tenant runs the history. Its values never outgrow the quota. Beyond it nothing is added, and reading still works."""

    server_class = TenantServer

    def __init__(self, server, is_planted):
        server.administer("SELECT dbaspot.set_tenant_limit('acme', 'storage', NULL)")
        super().__init__(server, is_planted)
        self.quota = self.counts = None

    def connect(self):
        self.client = wire.Client(self.server, user="acme", database=self.name, **SETTINGS)
        self.status = "I"
        Catalog.prepare(self.client)

    def ask(self, sql, data=None):
        return super().ask(re.sub(rf"\b({'|'.join(NAMES)})\b", lambda match: NAMES[match[0]], sql), data)

    def check(self, step):
        rows = self.stored_rows()
        counts = (len(rows), len(self.catalog.relations), len(self.catalog.rows["indexes"]))
        if isinstance(step, GuardStep):
            self.quota, self.counts = int(step.sql.split("'")[-2]), counts
        if self.quota == 1:
            if any(now > before for now, before in zip(counts, self.counts, strict=True)):
                return Difference("a full tenant has added something", counts, self.counts)
            if self.observations[-1].outcome.error == "53100" and step.sql.startswith(("SELECT", "DROP", "TRUNCATE", "REVOKE")) \
                    and not self.catalog.rows["triggers"]:
                return Difference("a full tenant cannot make room", step.sql, None)
        # Each character has more than a byte of entropy.
        elif self.quota and (size := sum(map(len, set(MARKER.findall(repr(rows)))))) > self.quota:
            return Difference("the values exceed the quota", size, self.quota)
        return None


GUARDS = {"erasure": (Erasing, Erased), "holds": (Holding, Held), "quotas": (Filling, Limited)}
