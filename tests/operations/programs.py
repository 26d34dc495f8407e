# SPDX-License-Identifier: Apache-2.0
"""Runs the third-party programs of these tests, and makes tests/http importable."""

import contextlib
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/http"))
os.environ["PATH"] += "".join(f":{ROOT}/build/operations/{folder}/bin" for folder in ("python", "tools", "usr"))

from web import expect


def output(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=500, **options)
    expect(result.returncode == 0, f"{command[:2]}: {result.stdout[-6000:]}{result.stderr[-3000:]}")
    return result.stdout


@contextlib.contextmanager
def running(log, *command, **options):
    with open(log, "ab") as file, subprocess.Popen(command, stdout=file, stderr=file, **options) as process:
        try:
            yield process
        finally:
            process.terminate()
