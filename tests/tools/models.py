#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the Spin models of a folder exhaustively, and that each planted bug is found.

    tests/tools/models.py FOLDER"""

import pathlib
import re
import subprocess
import sys
import tempfile


def check(model, bug):
    """The verifier's report."""
    with tempfile.TemporaryDirectory() as directory:
        for command in (["spin", f"-DBUG={bug}", "-a", model],
                        ["cc", "-w", "-DSAFETY", "-O0" if bug else "-O1", "-o", "pan", "pan.c"],
                        ["./pan", "-n", "-w22"]):
            result = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=True)
    return result.stdout


def main():
    results = []
    for model in sorted(pathlib.Path(sys.argv[1]).resolve().glob("*.pml")):
        for bug in range(max(map(int, re.findall(r"BUG [=!]= (\d+)", model.read_text()))) + 1):
            report = check(model, bug)
            is_complete = "errors: 0" in report and "not completed" not in report and "too small" not in report
            results.append("assertion violated" in report if bug else is_complete)
            states = re.search(r"(\S+) states, stored", report)[1]
            print(f"{'ok  ' if results[-1] else 'FAIL'} {model.name}, bug {bug}: {states} states")
            if not results[-1]:
                print(report)
    print(f"{sum(results)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
