# SPDX-License-Identifier: Apache-2.0
"""Tests that run a sample choose it by the commit, so that every case has its turn."""

import pathlib
import subprocess


def commit_number():
    """0 outside a repository."""
    found = subprocess.run(["git", "rev-parse", "HEAD"], cwd=pathlib.Path(__file__).parent, capture_output=True, text=True, check=False)
    return int(found.stdout[:7], 16) if found.returncode == 0 else 0
