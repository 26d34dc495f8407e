#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual documents every intended difference, and that a generator uses it."""

import pathlib
import re
import sys

sys.dont_write_bytecode = True
from differences import INTENDED

HERE = pathlib.Path(__file__).resolve().parent
used = {name for path in HERE.rglob("*.py") for name in re.findall(r'intended\("([\w-]+)"\)', path.read_text())}
problems = [f"{name} is used but not listed" for name in used - INTENDED.keys()]
for name, row in INTENDED.items():
    page = " ".join((HERE.parent.parent / "docs" / row.page).read_text().split())
    if row.line not in page:
        problems.append(f"{name}: docs/{row.page} does not say {row.line!r}")
    if name not in used:
        problems.append(f"{name} is listed but not used")
sys.exit("\n".join(problems) or None)
