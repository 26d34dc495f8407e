#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No benchmark query does ten times the work when filters are underestimated a hundredfold.

    tests/workload/estimates_test.py DBASPOT [tpch|joins|retail]...

Each workload runs with its primary keys only, and again with indexes on its foreign keys.
"""

import os
import subprocess
import sys
from typing import Any

import work

work.need_psycopg()

import peers  # noqa: E402
import queries  # noqa: E402
import workload  # noqa: E402

SCALES = {"tpch": 0.03, "joins": 0.03, "retail": 0.05}
FACTOR_MAX = 10
THREADS = 2


def compare(peer: Any, name: str, label: str) -> list[float]:
    """For each query, its work with wrong estimates over that with the usual ones."""
    factors = []
    for number, text in queries.read(os.path.join(work.ROOT, "bench", name, "queries"), "").items():
        counts = []
        for setting in ("off", "on"):
            peer.execute(f"SET dbaspot.underestimate_filters = {setting}")
            counts.append(work.work(work.explain(peer, text)))
        factors.append(counts[1] / counts[0])
        if factors[-1] >= FACTOR_MAX:
            print(f"FAIL {label} Q{number}: {counts[1]:.0f} instead of {counts[0]:.0f}")
    print(f"{label}: at most {max(factors):.1f} times the work")
    return factors


def check(program: str, name: str) -> list[float]:
    with peers.running(["dbaspot"], THREADS, program) as ((peer,), _):
        subprocess.run([program, "workload", name, "--scale", str(SCALES[name]), "--load", peer.url,
                        "--quiet"], check=True)
        peer.settle()
        factors = compare(peer, name, name)
        for statement in workload.indexes(workload.statements(program, name)[1]):
            peer.execute(statement)
        return factors + compare(peer, name, f"{name} with indexes")


def main() -> bool:
    program, *names = sys.argv[1:]
    factors = [each for name in names or SCALES for each in check(os.path.abspath(program), name)]
    failed = sum(factor >= FACTOR_MAX for factor in factors)
    print(f"{len(factors) - failed} passed, {failed} failed")
    return failed > 0


if __name__ == "__main__":
    sys.exit(main())
