#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The SQL suite on a store with a cache that keeps nothing, constant checkpoints and constant collection. Afterwards, a server
with an empty disk and a restore have the same contents. Without SOAK=1 only the areas that change the most state run.

    tests/bucket/suite_test.py PROGRAM"""

import os
import subprocess
from pathlib import Path

from stores import TESTS, case, equal, expect, kill, status, url, wait_for, wire

AREAS = ["*"] if os.environ.get("SOAK") else ["ddl", "txn"]
FILES = sorted(path for area in AREAS for path in (TESTS / "sql").glob(f"{area}/*.slt"))


@case
def test_suite(site):
    server = site.open("a", "--row-group-rows", "61440", "--object-store-cache-size", "64KiB", "--history-retention", "0",
                       "--object-store-checkpoint-interval", "500ms", "--object-store-collect-interval", "1s")
    result = subprocess.run([Path(site.program).parent / "tests" / "slt", "--url", url(server), "--keep", *FILES],
                            capture_output=True, text=True, check=False)
    expect(result.returncode == 0, result.stdout[-3000:] + result.stderr[-3000:])
    expect(int(status(server, "cache_misses")) > 0, "nothing was read from the store")
    wait_for(lambda: status(server, "cache_bytes") == "0", "an empty cache")
    kill(server)
    site.open("a").stop()
    site.open("b").stop()
    equal(site.checksum("b"), site.checksum("a"))
    equal(site.export("c"), site.checksum("a"))


if __name__ == "__main__":
    wire.main()
