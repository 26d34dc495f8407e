# SPDX-License-Identifier: Apache-2.0
"""The intended differences from PostgreSQL. A generator may excuse no other.

Each row gives the reason, a page of the manual, and words of the line that documents the difference there.
"""

import collections

Intended = collections.namedtuple("Intended", "reason page line")

INTENDED = {}


def intended(name):
    """Marks the place where a generator avoids or excuses a difference. Always true."""
    return bool(INTENDED[name])
