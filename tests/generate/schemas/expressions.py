# SPDX-License-Identifier: Apache-2.0
"""Types, values, expressions and conditions over a catalog. Values are few, so that keys collide and joins match."""

VALUES = {
    "integer": ("1", "2", "3", "4", "5", "6", "7", "0", "-1", "12"),
    "numeric": ("1", "2", "3", "2.5", "0.25", "-1.5", "12.75"),
    "float": ("1", "2", "0.5", "-2.25"),
    "text": ("a", "b", "B", "ab", "1", "2", "", "é", "abc"),
    "boolean": ("t", "f"),
    "date": ("2020-01-01", "2020-01-02", "2020-02-29", "1999-12-31"),
    "timestamp": ("2020-01-01 00:00:00", "2020-01-02 00:00:00", "2020-01-02 12:30:00"),
    "jsonb": ('{"a": 1}', '{"a": 2, "b": [1]}', "[]", "1"),
    "int4range": ("[1,3)", "[2,5)", "[3,4)", "[5,9)", "[9,10)", "empty"),
    "bit": ("001", "101", "111"),
    "bytea": ("a", "bc", ""),
}
TYPES = ("int", "int", "int", "int", "bigint", "smallint", "text", "text", "varchar(4)", "varchar(8)", "char(5)",
         "numeric(6,2)", "numeric", "float8", "boolean", "date", "timestamp", "jsonb", "int4range", "bit(3)", "bytea",
         "int[]", "text[]")
COLLATIONS = ('"C"', '"und-x-icu"')
# Immutable forms that keep the family: {0} and {1} are values of it.
FORMS = {
    "integer": ("({0} + {1})", "({0} - 1)", "({0} % 3)", "abs({0})", "greatest({0}, {1})"),
    "numeric": ("({0} + {1})", "round({0})", "(- {0})"),
    "float": ("({0} + {1})",),
    "text": ("lower({0})", "({0} || 'x')", "left({0}, 1)"),
    "boolean": ("(NOT {0})", "({0} OR {1})"),
    "date": ("({0} + 1)",),
    "integer[]": ("({0} || {1})",),
}


def quote(text):
    return "NULL" if text is None else "'" + text.replace("'", "''") + "'"


def quote_element(text):
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


class Expressions:
    """The base of the statement makers. `catalog` is replaced after each change of the schema."""

    def __init__(self, choices, options):
        self.pick, self.chance, self.below = choices.pick, choices.chance, choices.below
        self.options = options
        self.catalog = None
        self.named = 0

    def name(self, prefix):
        self.named += 1
        return f"{prefix}{self.named}"

    def maybe(self, percent, text):
        return text if self.chance(percent) else ""

    def some(self, items, most):
        """From one to `most` different items."""
        items = list(items)
        return [items.pop(self.below(len(items))) for _ in range(min(1 + self.below(most), len(items)))]

    def one_of(self, items):
        """Raises NothingToPick if there are none."""
        items = list(items)
        if not items:
            raise NothingToPick
        return self.pick(items)

    def weighted(self, table):
        return self.pick([item for item, weight in table.items() for _ in range(weight)])

    def type(self):
        own = [*self.catalog.domains, *self.catalog.enums, *(each.name for each in self.catalog.of_kind("c"))]
        if own and self.chance(25):
            chosen = self.pick(own)
            return chosen + self.maybe(0 if self.catalog.family(chosen).endswith("[]") else 15, "[]")
        return self.pick(TYPES)

    def collation(self, type_name):
        return self.maybe(15 if self.family(type_name) == "text" else 0, f" COLLATE {self.pick(COLLATIONS)}")

    def family(self, type_name):
        """Also of a type as `TYPES` spells it."""
        if type_name.endswith("[]"):
            return self.family(type_name[:-2]) + "[]"
        family = self.catalog.family(type_name)
        return {"int": "integer", "varchar": "text", "char": "text", "float8": "float"}.get(family, family)

    def text(self, type_name, nulls=0):
        """A value in its text form, or None for NULL."""
        family = self.family(type_name)
        if self.chance(nulls):
            return None
        if family.endswith("[]"):
            return "{" + ",".join(quote_element(self.text(family[:-2])) for _ in range(self.below(3))) + "}"
        if family in self.catalog.relations:
            fields = (self.text(column.type, 10) for column in self.catalog.relations[family].columns)
            return "(" + ",".join("" if field is None else quote_element(field) for field in fields) + ")"
        return self.pick(self.catalog.enums.get(family) or VALUES.get(family, ("1",)))

    def literal(self, type_name, nulls=0):
        text = self.text(type_name, nulls)
        return text if text and text.isdigit() and self.family(type_name) == "integer" else quote(text)

    def typed(self, type_name, nulls=0):
        family = self.family(type_name)
        cast = family.replace("bit", "bit(3)")
        return f"{quote(self.text(type_name, nulls))}::{cast}"

    def operand(self, type_name, columns, prefix):
        alike = [column for column in columns if self.family(column.type) == self.family(type_name)]
        if not alike or self.chance(15):
            return self.typed(type_name)
        column = self.pick(alike)
        return self.as_base(prefix + column.name, column.type)

    def expression(self, type_name, columns, prefix=""):
        """An immutable expression of the type's family."""
        family = self.family(type_name)
        forms = ["{0}", "coalesce({0}, {1})", *FORMS.get(family, ())]
        if family == "integer":
            forms += [name + "({0}::int)" for name in self.catalog.routines("pure")]
        first, second = (self.operand(type_name, columns, prefix) for _ in range(2))
        return first if first.startswith("'") else self.pick(forms).format(first, second)

    def field(self, column, prefix=""):
        """The column or one of its attributes, and the type of that."""
        row = self.catalog.relations.get(self.family(column.type))
        if not row or not row.columns:
            return self.as_base(prefix + column.name, column.type), column.type
        attribute = self.pick(row.columns)
        return self.as_base(f"({prefix}{column.name}).{attribute.name}", attribute.type), attribute.type

    def as_base(self, value, type_name):
        """PostgreSQL finds no operators for some domains."""
        family = self.family(type_name)
        needs_cast = type_name.startswith("dom") and (family in self.catalog.enums or family.endswith("[]"))
        return f"{value}::{family.replace('bit', 'bit(3)')}" if needs_cast else value

    def condition(self, columns, prefix="", lenient=False):
        """An immutable condition. A lenient one holds for most rows."""
        if not columns:
            return "true"
        if self.chance(12):
            return (f"({self.condition(columns, prefix, lenient)} {self.pick(('OR', 'AND'))} "
                    f"{self.condition(columns, prefix, lenient)})")
        value, type_name = self.field(self.pick(columns), prefix)
        if self.chance(10):
            return f"{value} IS {'NOT ' if lenient or self.chance(50) else ''}NULL"
        operator = "<>" if lenient else self.pick(("=", "=", "<", ">=", "<>"))
        if self.chance(20):
            return f"{self.expression(type_name, columns, prefix)} {operator} {self.typed(type_name)}"
        is_row = self.family(type_name) in self.catalog.relations
        return f"{value} {operator} {self.typed(type_name) if is_row else self.literal(type_name)}"


class NothingToPick(Exception):
    """The catalog has no object for the statement that was chosen."""
