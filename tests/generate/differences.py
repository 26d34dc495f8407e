# SPDX-License-Identifier: Apache-2.0
"""The intended differences from PostgreSQL. A generator may excuse no other.

Each row gives the reason, a page of the manual, and words of the line that documents the difference there.
"""

import collections

Intended = collections.namedtuple("Intended", "reason page line")

INTENDED = {
    # Queries
    "evaluation-order": Intended(
        "SQL does not say which rows an expression is evaluated for, so an error may depend on the plan.",
        "values.md", "one plan may raise an error that another never reaches"),
    "scaled-numeric-nan": Intended(
        "numeric(p,s) is stored as an integer.", "values.md", "The scaled integer types cannot hold `NaN`"),
    "domains-as-base-types": Intended(
        "Values are held as their base types.", "types.md", "an array of a domain as the array of its base type"),
    "char-without-length": Intended(
        "char(n) is stored without its padding, which is made from n.", "types.md",
        "A `char` value whose type has no length loses its trailing blanks"),
    "text-search-order": Intended(
        "The values are compared in their stored form.", "types.md",
        "Queries that differ only in weights or prefix marks are not equal."),
    "float-rounding": Intended(
        "PostgreSQL rounds intermediate results more often.", "values.md",
        "can differ from PostgreSQL's in the last digits"),
}


def intended(name):
    """Marks the place where a generator avoids or excuses a difference. Always true."""
    return bool(INTENDED[name])
