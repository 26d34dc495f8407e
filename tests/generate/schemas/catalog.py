# SPDX-License-Identifier: Apache-2.0
"""What a database holds, read from pg_catalog. Statements are generated from this, so they follow every change."""

import dataclasses
import re

OWN = "IN (SELECT oid FROM pg_namespace WHERE nspname IN ('public', 'other'))"
QUERIES = {
    "relations": f"""SELECT relname, relkind, relispopulated, relrowsecurity, pg_get_userbyid(relowner),
                            (SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = c.oid),
                            CASE relkind WHEN 'p' THEN pg_get_partkeydef(oid) END
                     FROM pg_class c WHERE relnamespace {OWN} AND relkind IN ('r', 'p', 'v', 'm', 'c', 'S')""",
    "columns": f"""SELECT relname, row_number() OVER (PARTITION BY relname ORDER BY attnum), attname,
                          format_type(atttypid, atttypmod), attnotnull, attidentity, attgenerated, atthasdef
                   FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
                   WHERE relnamespace {OWN} AND relkind IN ('r', 'p', 'v', 'm', 'c') AND attnum > 0
                     AND NOT attisdropped""",
    # PostgreSQL adds a foreign key for each partition of the referenced table.
    "constraints": f"""SELECT coalesce(nullif(conrelid, 0)::regclass::text, contypid::regtype::text), conname, contype,
                              condeferrable, convalidated,
                              CASE WHEN contype IN ('p', 'u', 'f') THEN pg_get_constraintdef(oid) END
                       FROM pg_constraint WHERE connamespace {OWN} AND contype <> 't'
                         AND confrelid NOT IN (SELECT inhrelid FROM pg_inherits)""",
    "indexes": f"""SELECT indrelid::regclass, relname, indisunique FROM pg_index JOIN pg_class c ON c.oid = indexrelid
                   WHERE relnamespace {OWN}""",
    "triggers": "SELECT tgrelid::regclass, tgname, tgenabled FROM pg_trigger WHERE NOT tgisinternal",
    "policies": "SELECT polrelid::regclass, polname FROM pg_policy",
    "domains": f"""SELECT typname, format_type(typbasetype, typtypmod), typnotnull FROM pg_type
                   WHERE typnamespace {OWN} AND typtype = 'd'""",
    "labels": """SELECT enumtypid::regtype, row_number() OVER (PARTITION BY enumtypid ORDER BY enumsortorder), enumlabel
                 FROM pg_enum""",
    "routines": f"SELECT proname, prorettype::regtype FROM pg_proc WHERE pronamespace {OWN}",
}
FAMILIES = {"smallint": "integer", "bigint": "integer", "character varying": "text", "character": "text",
            "timestamp without time zone": "timestamp", "double precision": "float"}


@dataclasses.dataclass
class Column:
    name: str
    type: str
    not_null: bool = False
    identity: str = ""
    generated: str = ""
    has_default: bool = False

    @property
    def counts(self):
        """Only columns with such names draw from sequences."""
        return self.name.startswith("n")


@dataclasses.dataclass
class Constraint:
    name: str
    kind: str
    deferrable: bool
    columns: list


@dataclasses.dataclass
class Relation:
    name: str
    kind: str = "r"
    populated: bool = True
    parent: str | None = None
    partition_key: str | None = None
    columns: list = dataclasses.field(default_factory=list)

    @property
    def is_incremental(self):
        """PostgreSQL has a plain view in its place."""
        return self.name.startswith("iv")

    @property
    def keys(self):
        return names_in(self.partition_key) if self.partition_key else []

    def column(self, name):
        return next((column for column in self.columns if column.name == name), None)


def names_in(definition):
    """The first list of columns in a definition."""
    return re.search(r"\((.*?)\)", definition)[1].split(", ")


class Catalog:
    """`rows` has the answers to QUERIES, by name."""

    def __init__(self, rows):
        self.rows = rows
        self.relations = {row[0]: Relation(row[0], row[1], row[2] == "t", row[5], row[6]) for row in rows["relations"]}
        for owner, _, name, type_name, not_null, identity, generated, has_default in by_position(rows["columns"]):
            self.relations[owner].columns.append(
                Column(name, type_name, not_null == "t", identity, generated, has_default == "t"))
        self.domains = {row[0]: row[1] for row in rows["domains"]}
        self.enums = {}
        for name, _, label in by_position(rows["labels"]):
            self.enums.setdefault(name, []).append(label)

    @classmethod
    def empty(cls):
        return cls({name: [] for name in QUERIES})

    @staticmethod
    def prepare(client):
        client.rows(";".join(f"PREPARE {name} AS {text}" for name, text in QUERIES.items()))

    @classmethod
    def read(cls, client):
        return cls({name: sorted(client.rows(f"EXECUTE {name}"), key=repr) for name in QUERIES})

    def of_kind(self, kinds):
        return [each for each in self.relations.values() if each.kind in kinds and not each.is_incremental]

    @property
    def tables(self):
        return self.of_kind("rp")

    @property
    def incremental_views(self):
        return [each for each in self.relations.values() if each.is_incremental]

    def constraints(self, owner, kinds="cfpux"):
        return [Constraint(row[1], row[2], row[3] == "t", names_in(row[5]) if row[5] else [])
                for row in self.rows["constraints"] if row[0] == owner and row[2] in kinds]

    def parts(self, what, owner):
        """The names of a relation's indexes, triggers or policies."""
        return [row[1] for row in self.rows[what] if row[0] == owner]

    def routines(self, prefix):
        return [row[0] for row in self.rows["routines"] if row[0].startswith(prefix)]

    def family(self, type_name):
        """Types of one family share their values and operators."""
        while type_name in self.domains:
            type_name = self.domains[type_name]
        type_name = re.sub(r"\(.*?\)", "", type_name)
        return FAMILIES.get(type_name, type_name)


def by_position(rows):
    return sorted(rows, key=lambda row: (row[0], int(row[1])))
