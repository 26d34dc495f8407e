#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""After the SQL suite, the primary, a standby and a restored backup have equal contents.
The whole suite takes minutes, so without SOAK=1 only the areas that change the most state run.

    tests/backup/suite_test.py DBASPOT
"""

import os
import subprocess
from pathlib import Path

from fixture import case, expect, url, wire

SUITE = Path(__file__).resolve().parent.parent / "sql"
AREAS = ["*"] if os.environ.get("SOAK") else ["ddl", "txn"]
FILES = sorted(path for area in AREAS for path in SUITE.glob(f"{area}/*.slt"))


@case
def test_copies_are_equal(site):
    primary = site.start("a", "--archive", site.dest, "--archive-timeout", "1s",
                         "--row-group-rows", "61440")
    site.backup(primary)
    standby = site.start("b", "--standby-of", url(primary))
    result = subprocess.run([Path(site.program).parent / "tests" / "slt", "--url", url(primary),
                             "--keep", *FILES],
                            capture_output=True, text=True, check=False)
    expect(result.returncode == 0, result.stdout[-3000:] + result.stderr[-3000:])
    primary.stop()
    site.run("promote", url(standby))
    standby.stop()
    site.restore("c")
    reports = {site.run("check", site.data(name)) for name in "abc"}
    expect(len(reports) == 1 and "\n0 tables" not in min(reports), reports)


if __name__ == "__main__":
    wire.main()
