#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs another test under strace, and finds names that the server relies on but never makes durable.

    tests/crash/names_test.py TEST DBASPOT

A new name survives a power failure only after its directory is synced. Killing a server cannot show that such a sync is
missing, and the simulated disk lies only under the storage layer.
"""

import os
import re
import subprocess
import sys
import tempfile

CALL = re.compile(r"\d+<(?P<thread>.*?)> +(?P<time>[\d.]+) (?P<name>mkdir|open|link|rename|unlink|rmdir|f\w*sync)\w*\((?P<arguments>.*)")
STRACE = ["strace", "-f", "-Y", "-y", "-z", "-ttt", "--seccomp-bpf", "-e", "signal=none", "-e",
          "trace=/^(mkdir|open|link|rename|unlink|rmdir|fsync|fdatasync)"]
# A file may be synced shortly before its name, and a test may kill the server between the two.
GRACE_SECONDS = 2


def with_parents(path):
    while path != "/":
        yield path
        path = os.path.dirname(path)


def unsynced_names(trace):
    """The names that were never synced, although something at or below them was. Also returns the count of those that were."""
    created, relied_on, synced = {}, set(), 0
    for call in filter(None, map(CALL.match, trace)):
        name, time = call["name"], float(call["time"])
        paths = [os.path.normpath(path) for path in re.findall(r'"(/[^"]*)"', call["arguments"])]
        if name.endswith("sync"):
            path = re.match(r"\d+<([^>]*)", call["arguments"])[1]
            for child in [child for child in created if os.path.dirname(child) == path]:
                del created[child]
                relied_on.discard(child)
                synced += 1
            relied_on.update(above for above in with_parents(path) if time - created.get(above, time) > GRACE_SECONDS)
        elif paths and not call["thread"].startswith(("python", "mktemp")):
            if name in ("rename", "unlink", "rmdir"):
                created.pop(paths[0], None)
                relied_on.discard(paths[0])
            if name in ("mkdir", "link", "rename") or "O_CREAT" in call["arguments"]:
                created[paths[-1]] = time
    return sorted(relied_on), synced


def main():
    with tempfile.NamedTemporaryFile("r", errors="replace") as trace:
        subprocess.run([*STRACE, "-o", trace.name, *sys.argv[1:]], check=True)
        names, synced = unsynced_names(trace)
    assert synced > 0, "the trace shows no synced name"
    assert not names, f"never synced: {names}"


if __name__ == "__main__":
    main()
