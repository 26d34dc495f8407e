# SPDX-License-Identifier: Apache-2.0
"""The types of generated expressions, their values, and how columns declare them."""

import re

from samples import EDGES

# The extremes mostly overflow, which ends a query without a result. tests/functions covers them.
EXTREME = re.compile(r"\d{5}|e-?\d\d|BC|0001-|\\351|\\u00")
VALUES = {kind: [value for value in values if not EXTREME.search(value)] for kind, values in EDGES.items()
          if kind not in ("name", "char", "_char", "xid", "xid8", "oidvector")}
VALUES["text"] += ["B", "Zoe", "adam", "Émile", "ä", "a10", "a9"]
VALUES["int8"] += ["3000000000"]
VALUES["pair"] = ["(1,a)", "(1,B)", "(2,)", "(,)", "(1,ä)", '(3,"a b")']
VALUES["_int8"] = VALUES["_int4"]
VALUES["_date"] = ["{}", "{2024-02-29}", "{2000-01-01,NULL,1970-01-01}"]
VALUES["_text"] += ["{B,a}", "{ä,Z}"]

# The ends of the integers upset code that subtracts the least value from the greatest.
ENDS = {f"int{size}": [str(-2 ** (8 * size - 1)), str(2 ** (8 * size - 1) - 1)] for size in (2, 4, 8)}
ENDS["date"] = ["5874897-12-31"]  # it compares with a timestamp, but cannot be cast to one

COMMON = ["int4"] * 8 + ["text"] * 5 + ["int8", "numeric", "bool", "float8", "date", "timestamp", "varchar"] * 2 + [
    "int2", "timestamptz", "interval", "mood", "_int4", "_text", "jsonb", "pair", "bpchar"]
NUMBERS = ["int2", "int4", "int8", "numeric", "float8"]
# Types that convert to each other without a cast.
FAMILIES = [NUMBERS, ["text", "varchar", "bpchar"], ["date", "timestamp", "timestamptz"], ["inet", "cidr"]]
COLLATABLE = ("text", "varchar", "bpchar", "_text")
WITHOUT_ORDER = ("json", "jsonpath", "tsvector", "tsquery", "xml", "point", "line", "lseg", "box", "path", "polygon", "circle")
# Types whose names are also those of functions with one argument.
WITH_CONSTRUCTOR = ("pg_lsn", "point", "lseg", "box", "path", "polygon", "circle", *(kind for kind in VALUES if kind.endswith("multirange")))
# In these types, equal values can print differently. The form, if any, makes them identical.
INEXACT = {"numeric": "trim_scale(§)", "float8": "(§ + 0::float8)", "float4": "(§ + 0::float4)",
           "interval": "justify_interval(§)", "jsonb": None, "bpchar": "(§)::text::bpchar", "_numeric": None, "_float4": None,
           "_float8": None, "numrange": None, "nummultirange": None}
EXACT_DECLARATIONS = ("numeric(10,2)", "numeric(25,3)", "price")
DECLARATIONS = {
    "int4": ["int", "int", "int", "small"], "numeric": ["numeric", "numeric(10,2)", "numeric(25,3)", "price"],
    "text": ["text", "text", "label"], "varchar": ["varchar", "varchar(40)"], "bpchar": ["char(40)", "char(50)", "bpchar"],
    "timestamp": ["timestamp", "timestamp(0)"], "bit": ["varbit"], "interval": ["interval", "interval(2)"],
}
COLLATIONS = ['"en-x-icu"', '"de-x-icu"', '"sv-x-icu"', '"und-x-icu"']


def user_types(collation):
    return ["create type mood as enum ('sad', 'ok', 'happy')",
            f"create type pair as (n int, s text collate {collation})",
            "create domain small as int check (value <> 12345)",
            "create domain price as numeric(11,2)",
            f"create domain label as text collate {collation}"]


def type_name(kind):
    """Quoted where the bare word would imply a length."""
    return '"bit"' if kind == "bit" else type_name(kind[1:]) + "[]" if kind[0] == "_" else kind


def quoted(value):
    return "null" if value is None else "'" + value.replace("'", "''") + "'"


def is_key_type(kind):
    """Whether any expression of the type can be grouped and sorted with one right result."""
    return kind not in WITHOUT_ORDER and INEXACT.get(kind, True) is not None


def family_of(kind):
    return next((family for family in FAMILIES if kind in family), [kind])


class Pool:
    """A few values of each type, so that the rows and constants of a case often match."""

    def __init__(self, choices):
        self.choices = choices
        self.values = {}

    def pick(self, kind, nulls=10):
        choices = self.choices
        if choices.chance(nulls):
            return None
        if kind not in self.values:
            self.values[kind] = [choices.pick(VALUES[kind]) for _ in range(5)] + ["1", "2"] * (kind in NUMBERS)
            if choices.chance(20 if kind != "int4" else 5):
                self.values[kind] += ENDS.get(kind, []) + ["infinity", "-infinity"] * (kind in FAMILIES[2])
        return choices.pick(self.values[kind] if choices.chance(85) else VALUES[kind])

    def kind(self):
        return self.choices.pick(COMMON if self.choices.chance(85) else sorted(VALUES))
