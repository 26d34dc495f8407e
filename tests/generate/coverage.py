#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The share of the lines of sql/, exec/, commands/ and txn/ that the generators alone execute.

Builds with gcov in BUILD, runs each generator, and fails below the target. Cypher and GPU code is left out.
"""

import argparse
import collections
import json
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
LAYERS = ("sql", "exec", "commands", "txn")
LEFT_OUT = ("sql/cypher/", "sql/bind/graph/", "exec/graph/", "exec/offload/")
TARGET = 0.8
# Each run has a share of the time.
RUNS = [(3, "queries/run.py"), (1, "queries/run.py", "--mode", "plans"), (1, "queries/run.py", "--mode", "tiers"),
        (1, "queries/run.py", "--mode", "sharded"), (4, "schemas/schemas.py"), (1, "schemas/schemas.py", "--sharded"),
        (1, "interleavings/run.py"), (2, "objects/run.py"), (1, "objects/run.py", "--forms"),
        (0.7, "objects/run.py", "--features"), (0.7, "objects/run.py", "--restore", "--template"),
        (0.7, "objects/run.py", "--forms", "--version-18")]


def generate(build, seconds):
    flags = ["-DCMAKE_C_FLAGS=--coverage", "-DCMAKE_EXE_LINKER_FLAGS=--coverage"]
    subprocess.run(["cmake", "--preset", "dev", "-B", build, *flags], cwd=ROOT, check=True)
    subprocess.run(["cmake", "--build", build, "--target", "dbaspot"], check=True)
    for counters in build.rglob("*.gcda"):
        counters.unlink()
    for share, script, *options in RUNS:
        own = seconds * share / sum(run[0] for run in RUNS)
        subprocess.run([HERE / script, build / "dbaspot", "--seconds", str(own), "--kinds", "100", *options], check=False)


def read_lines(build):
    """By source file and line: whether it was executed."""
    notes = [path for path in build.rglob("*.c.gcno") if any(f"_objects.dir/src/{layer}/" in str(path) for layer in LAYERS)]
    output = subprocess.run(["gcov", "--json-format", "--stdout", *notes], cwd=build, capture_output=True, text=True)
    if output.returncode:
        sys.exit(f"gcov: {output.stderr[:500]}")
    lines = collections.defaultdict(lambda: collections.defaultdict(bool))
    for unit in map(json.loads, output.stdout.splitlines()):
        for file in unit["files"]:
            name = file["file"].rpartition("src/")[2]
            if name.partition("/")[0] in LAYERS and not name.startswith(LEFT_OUT):
                for line in file["lines"]:
                    lines[name][line["line_number"]] |= line["count"] > 0
    return lines


def share(lines, prefix):
    executed = [hit for name, own in lines.items() if name.startswith(prefix) for hit in own.values()]
    print(f"{prefix or 'all':48} {sum(executed):6} of {len(executed):6} lines, {sum(executed) / len(executed):.1%}")
    return sum(executed) / len(executed)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", nargs="?", type=lambda text: Path(text).resolve(), default=ROOT / "build/coverage")
    parser.add_argument("--seconds", type=float, default=1020, help="for all generators; 0 reports the last run")
    parser.add_argument("--files", type=int, default=20, help="list this many files with the most missed lines")
    options = parser.parse_args()
    if options.seconds:
        generate(options.build, options.seconds)
    lines = read_lines(options.build)
    for name in sorted(lines, key=lambda name: sum(lines[name].values()) - len(lines[name]))[:options.files]:
        share(lines, name)
    for layer in LAYERS:
        share(lines, f"{layer}/")
    sys.exit(share(lines, "") < TARGET)


if __name__ == "__main__":
    main()
