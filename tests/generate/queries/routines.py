# SPDX-License-Identifier: Apache-2.0
"""The functions, operators, aggregates and casts of the server's catalog, by result type."""

import collections
import re

from differences import intended
from exceptions import is_not_compared
from values import VALUES, WITHOUT_ORDER

Routine = collections.namedtuple("Routine", "form name arguments result signature")

CATALOG = """
SELECT CASE WHEN proretset THEN 'set' WHEN aggkind = 'n' THEN 'aggregate' WHEN prokind = 'f' THEN 'function' END,
       proname::text, concat_ws(' ', proargtypes, nullif(provariadic, 0)), prorettype, provariadic <> 0
FROM pg_proc LEFT JOIN pg_aggregate ON aggfnoid::oid = pg_proc.oid WHERE provolatile <> 'v'
UNION ALL SELECT 'operator', oprname::text, concat_ws(' ', nullif(oprleft, 0), oprright), oprresult, false
FROM pg_operator
UNION ALL SELECT 'cast', typname::text, castsource::text, casttarget, false
FROM pg_cast JOIN pg_type t ON t.oid = casttarget
"""
ELEMENTS = ["int4", "text", "numeric", "mood", "date"]
RANGES = {"int4": "int4", "numeric": "num", "date": "date"}
ANY = ["int4", "text", "numeric", "bool", "date", "_int4", "pair", "jsonb", "timestamptz", "varchar"]
# Patterns that match the start of "name(argument types)".
LEFT_OUT = [
    r"array_fill|generate_series|factorial",  # The results can be huge.
    r"(sum|avg)\(float|(var|stddev)\w*\(float|regr_|corr|covar_",  # The result depends on the order of the rows.
    r"jsonb?_populate_record",  # Its first argument must be a row; expressions.py has a form for it.
    r"age\(\w+\)$",  # It depends on the date.
    r"(float[48]|interval|numeric|bpchar)_?(larger|smaller)",  # Either of two equal arguments may be returned.
    intended("comparison-sign") and r"(bt(int2|char|name|text|nametext|textname)|bit|varbit|bytea|bpchar|jsonb_|network_|uuid_)cmp",
    intended("text-search-order") and r"(ts\w+_(eq|ne|cmp)|=|<>)\(tsquery",
    intended("abbreviated-networks") and r"abbrev\(cidr",
    intended("float-rounding") and r"date_part|ts_rank|point\(|.*\(point",
]


def instances(arguments, result):
    """The signature with each choice of its polymorphic types."""
    declared = [*arguments, result]
    if not any(kind.startswith("any") for kind in declared):
        yield declared
        return
    for number, element in enumerate(ANY if "any" in declared else ELEMENTS):
        prefix = RANGES.get(element, "?")
        actual = {"array": "_" + element, "range": prefix + "range", "multirange": prefix + "multirange",
                  "enum": "mood" if element == "mood" else "?"}
        yield [ANY[(number + 3 * at) % len(ANY)] if kind == "any" else
               actual.get(re.sub("any(compatible)?", "", kind), element) if kind.startswith("any") else kind
               for at, kind in enumerate(declared)]


def read_catalog(client):
    """{form: {result type: {name: [Routine]}}}. Drawing a name first keeps overloaded names from dominating."""
    names = dict(client.rows("SELECT oid, typname FROM pg_type"))
    found = collections.defaultdict(lambda: collections.defaultdict(dict))
    rows = [(form, name, [names[oid] for oid in oids.split()], names[result], variadic == "t")
            for form, name, oids, result, variadic in client.rows(CATALOG) if form]
    for form, name, arguments, result, variadic in sorted(rows):
        signature = f"{'::' * (form == 'cast')}{name}({','.join(arguments)})"
        if is_not_compared(signature) or any(re.match(pattern, signature) for pattern in LEFT_OUT):
            continue
        for *actual, returned in instances(arguments + arguments[-1:] * variadic, result):
            if name.startswith("hash_array") and "_mood" in actual and intended("enum-hashes"):
                continue
            if all(kind in VALUES for kind in [*actual, returned]) and not (
                    form == "aggregate" and set(actual) & set(WITHOUT_ORDER)):
                routine = Routine(form, name, actual, returned, signature)
                found[form][returned].setdefault(name, []).append(routine)
    return found
