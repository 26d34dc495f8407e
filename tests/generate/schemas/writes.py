# SPDX-License-Identifier: Apache-2.0
"""The statements that write and read rows."""

import re

from catalog import Column, names_in
from changes import Changes
from definitions import ROLES
from differences import intended
from expressions import quote
from step import Effect, Step


class Writes(Changes):
    def any_write(self):
        return self.weighted({self.insert: 22, self.upsert: 9, self.insert_query: 4, self.copy: 7, self.update: 22,
                              self.delete: 8, self.merge: 9, self.move: 2, self.caught: 2, self.current_row: 3,
                              self.stamped: 2, self.referenced_write: 8, self.select: 10})

    def target(self, kinds="rpv"):
        return self.one_of(each for each in self.catalog.of_kind(kinds)
                           if each.columns and (not each.parent or self.chance(20)))

    def write(self, head, parts=(), tail="", many_rows=True, data=None):
        role = self.pick(("alice", *ROLES)) if self.chance(22) else None
        return [Step(head, tuple(parts), tail, Effect.ROWS, data, role, many_rows=many_rows)]

    def returning(self, relation, prefix=""):
        forms = [prefix + "*", prefix + self.pick(relation.columns).name,
                 self.expression("int", relation.columns, prefix)]
        if relation.kind != "v":
            forms.append(f"{prefix}tableoid::regclass")
        return self.maybe(35, f" RETURNING {self.pick(forms)}")

    def writable(self, relation):
        return [column for column in relation.columns if not column.generated and column.identity != "a"
                and not column.name.startswith("e") or self.chance(2)]

    def filled(self, relation):
        """The columns that an insertion gives values to."""
        columns = [column for column in self.writable(relation)
                   if self.chance(15 if column.counts else 97 if column.not_null else 80)]
        return columns or relation.columns[:1]

    def input(self, relation, column):
        """A value's text. That of a foreign key is mostly one that another row has."""
        for key in self.catalog.constraints(relation.name, "f"):
            if column.name in key.columns and self.chance(80):
                return self.referenced_value(relation, key, key.columns.index(column.name))
        return self.text(column.type, 2 if column.not_null or column.name == "id" else 12)

    def long_input(self, relation, column):
        """Only for COPY: PostgreSQL refuses a constant that is too long even if no row needs it."""
        return "abcde" if self.family(column.type) == "text" and self.chance(5) else self.input(relation, column)

    def row(self, relation, columns):
        values = ("DEFAULT" if self.chance(6) else quote(self.input(relation, column)) for column in columns)
        return f"({', '.join(values)})"

    def insert(self, relation=None, conflict=""):
        relation = relation or self.target()
        columns = self.filled(relation)
        rows = [self.row(relation, columns) for _ in range(self.pick((1, 1, 1, 2, 3, 5)))]
        overriding = self.maybe(5, f" OVERRIDING {self.pick(('SYSTEM', 'USER'))} VALUE")
        return self.write(f"INSERT INTO {relation.name} AS x ({names(columns)}){overriding} VALUES ", rows,
                          conflict + self.returning(relation), many_rows=len(rows) > 1)

    def upsert(self):
        relation = self.target()
        keys = self.catalog.constraints(relation.name, "pu")
        key = self.pick(keys) if keys else None
        if self.chance(30) or not (key or relation.kind == "v"):
            return self.insert(relation, " ON CONFLICT DO NOTHING")
        arbiter = "(id)" if not key else self.pick((f"({', '.join(key.columns)})", f"ON CONSTRAINT {key.name}"))
        sources = qualified(relation.columns, "x") + qualified(relation.columns, "excluded")
        return self.insert(relation, f" ON CONFLICT {arbiter} DO UPDATE SET "
                           + ", ".join(self.assignments(relation, sources))
                           + self.maybe(30, f" WHERE {self.condition(sources)}"))

    def insert_query(self):
        relation, source = self.target(), self.target()
        columns = self.filled(relation)
        values = ", ".join(self.expression(column.type, source.columns) for column in columns)
        return self.write(f"INSERT INTO {relation.name} ({names(columns)}) SELECT {values} FROM {source.name} s "
                          f'ORDER BY s::text COLLATE "C" LIMIT 4{self.maybe(50, " ON CONFLICT DO NOTHING")}')

    def copy(self):
        relation = self.target("rpv" if self.chance(30) else "rp")
        columns, is_csv = self.filled(relation), self.chance(40)
        if intended("copy-checks-domains"):
            columns += [each for each in relation.columns
                        if each.type.startswith("dom") and not each.generated and each not in columns]
        rows = [[self.long_input(relation, column) for column in columns] for _ in range(self.pick((1, 1, 2, 4)))]
        if any(row[1].startswith("ticking") for row in self.catalog.rows["triggers"]) and intended("copy-without-buffer"):
            del rows[1:]
        data = "".join(("," if is_csv else "\t").join(copy_field(value, is_csv) for value in row) + "\n"
                       for row in rows)
        where = self.maybe(15, f" WHERE {self.condition(columns, lenient=True)}")
        if where and relation.kind != "v":
            where += self.maybe(30, f" AND tableoid = '{relation.name}'::regclass")
        return self.write(f"COPY {relation.name} ({names(columns)}) FROM STDIN{' (FORMAT csv)' * is_csv}{where}",
                          many_rows=len(rows) > 1, data=data)

    def assignments(self, relation, sources):
        def value(column):
            if self.chance(8) and not column.counts:
                return "DEFAULT"
            return quote(self.input(relation, column)) if self.chance(50) else self.expression(column.type, sources)
        return [f"{column.name} = {value(column)}"
                for column in self.some(self.writable(relation) or relation.columns, 2)]

    def where(self, relation):
        if relation.column("id") and self.chance(45):
            return f" WHERE x.id = {self.literal('int')}"
        return self.maybe(80, f" WHERE {self.condition(relation.columns, 'x.')}")

    def source(self, relation, most):
        """A VALUES list `s` with different ids, and its columns."""
        column = self.pick(relation.columns)
        rows = ", ".join(f"({key}, {self.typed(column.type, 10)})" for key in self.some(range(8), most))
        return f"(VALUES {rows}) s (key, value)", [Column("s.key", "int"), Column("s.value", column.type)]

    def update(self, relation=None):
        relation = relation or self.target()
        sources, tail = qualified(relation.columns, "x"), self.where(relation)
        if relation.column("id") and self.chance(15):
            source, columns = self.source(relation, 4)
            sources, tail = sources + columns, f" FROM {source} WHERE x.id = s.key"
        return self.write(f"UPDATE {relation.name} x SET ", self.assignments(relation, sources),
                          tail + self.returning(relation, "x."))

    def delete(self):
        relation = self.target()
        tail = self.where(relation)
        if relation.column("id") and self.chance(15):
            tail = f" USING {self.source(relation, 3)[0]} WHERE x.id = s.key"
        return self.write(f"DELETE FROM {relation.name} x{tail}{self.returning(relation, 'x.')}")

    def referenced_write(self):
        """Deletes referenced rows or changes their keys. RETURNING has its rows before the foreign key's actions run."""
        child, _, _, _, _, definition = self.one_of(row for row in self.catalog.rows["constraints"]
                                                    if row[2] == "f" and re.search("CASCADE|SET ", row[5]))
        name, key = re.search(r"REFERENCES (?:\w+\.)?(\w+)(.*)", definition).groups()
        parent, keys = self.catalog.relations[name], names_in(key)
        column = parent.column(self.pick(keys))
        assignment = f"SET {column.name} = {self.literal(column.type)}"
        head = self.pick((f"DELETE FROM {name} x", f"UPDATE {name} x {assignment}", None))
        values = self.stored_values(self.catalog.relations[child], names_in(definition))
        by_key = " AND ".join(f"x.{each} = {quote(value)}" for each, value in zip(keys, values, strict=True))
        if head is None:
            return self.write(f"INSERT INTO {name} AS x ({', '.join(keys)}) VALUES ({', '.join(map(quote, values))}) "
                              f"ON CONFLICT ({', '.join(keys)}) DO UPDATE {assignment} RETURNING x.*")
        return self.write(f"{head}{f' WHERE {by_key}' if self.chance(75) else self.where(parent)} RETURNING x.*")

    def numbers_rows(self, relation):
        """Whether the order of insertions shows."""
        return (any(column.counts for column in relation.columns)
                or any(name.startswith("tick") for name in self.catalog.parts("triggers", relation.name)))

    def merge(self):
        relation = self.target("rp")
        source, columns = self.source(relation, 1 if self.numbers_rows(relation) else 4)
        both, filled = columns + qualified(relation.columns, "x"), self.filled(relation)
        values = ", ".join("s.key" if each.name == "id" else self.expression(each.type, columns) for each in filled)
        clauses = []
        for last in (False, True)[self.below(2):]:
            action = self.pick(("DELETE", "DO NOTHING", *["UPDATE SET " + ", ".join(self.assignments(relation, both))] * 4))
            clauses.append(f"WHEN MATCHED{'' if last else ' AND ' + self.condition(both)} THEN {action}")
        if self.chance(75):
            clauses.append(f"WHEN NOT MATCHED{self.maybe(20, ' AND ' + self.condition(columns))} "
                           f"THEN INSERT ({names(filled)}) VALUES ({values})")
        return self.write(f"MERGE INTO {relation.name} x USING {source} ON x.id = s.key {' '.join(clauses)}")

    def move(self):
        source = self.target("rp")
        return self.write(f"WITH gone AS (DELETE FROM {source.name} x{self.where(source)} RETURNING x::text AS shown) "
                          "INSERT INTO kept.log (old) TABLE gone")

    def caught(self):
        """A write in a subtransaction that fails afterwards."""
        step, = self.pick((self.update, self.delete))()
        sql = step.sql.partition(" RETURNING ")[0]
        return self.write(f"DO $$ BEGIN {sql}; RAISE 'undo'; EXCEPTION WHEN OTHERS THEN NULL; END $$")

    def current_row(self):
        """A write through a cursor that has one row, so that no order matters."""
        table = self.target("r")
        rows = f"FROM {table.name} x{self.where(table)}"
        write = self.pick((f"DELETE FROM {table.name} x",
                           f"UPDATE {table.name} x SET {self.assignments(table, qualified(table.columns, 'x'))[0]}"))
        moves = [Step(f"VACUUM FULL {table.name}", effect=Effect.ROWS)] if self.database.status == "I" and self.chance(40) else []
        return moves + self.write(
            f"DO $$ DECLARE c CURSOR FOR SELECT {rows} FOR UPDATE; BEGIN IF (SELECT count(*) {rows}) = 1 THEN "
            "SET LOCAL dbaspot.fragment_rows = 0; "  # so that shards search their few rows themselves
            f"OPEN c; MOVE c; IF FOUND THEN {write} WHERE CURRENT OF c; END IF; CLOSE c; END IF; END $$")

    def stamped(self):
        """The rows that a write has given its xmin."""
        table = self.target("rp")
        step, = self.pick((self.update, self.insert))(table)
        written = f"SELECT x::text FROM {table.name} x WHERE xmin = pg_current_xact_id()::xid"
        # In a savepoint, PostgreSQL's xmin is that of the subtransaction.
        return self.write(f"{step.sql}; {written}" if self.database.status == "I" else step.sql)

    def select(self):
        """Conditions on single columns, which indexes and partitions serve."""
        relation = self.one_of(each for each in self.catalog.relations.values() if each.kind in "rpvm")
        role = self.pick(ROLES) if self.chance(30) else None
        return [Step(f"SELECT * FROM {relation.name} WHERE {self.condition(relation.columns)}", effect=Effect.NOTHING,
                     role=role)]


def names(columns):
    return ", ".join(column.name for column in columns)


def qualified(columns, alias):
    return [Column(f"{alias}.{column.name}", column.type) for column in columns]


def copy_field(value, is_csv):
    if is_csv:
        return "" if value is None else '"' + value.replace('"', '""') + '"'
    return "\\N" if value is None else value.replace("\\", "\\\\")
