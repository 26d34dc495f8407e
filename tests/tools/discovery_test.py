#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A script's tests are found without a list, and asking for an unknown one fails."""

import pathlib
import subprocess
import sys
import unittest

SCRIPT = """
import sys
from discovery import find_tests
def test_second(): pass
def helper(): pass
def test_first(): pass
test_data = 1
print(*(test.__name__ for test in find_tests(sys.argv[1:])))
"""


def run(*names):
    return subprocess.run([sys.executable, "-B", "-c", SCRIPT, *names], cwd=pathlib.Path(__file__).parent,
                          capture_output=True, text=True, check=False)


class Discovery(unittest.TestCase):
    def test_all_run_in_the_order_of_the_file(self):
        self.assertEqual(run().stdout, "test_second test_first\n")

    def test_one_can_be_chosen(self):
        self.assertEqual(run("test_first").stdout, "test_first\n")

    def test_an_unknown_name_fails(self):
        result = run("test_first", "helper")
        self.assertEqual((result.returncode, result.stdout), (1, ""))
        self.assertIn("no such test: helper", result.stderr)


if __name__ == "__main__":
    unittest.main()
