#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run of parts resumes, and a new commit or a changed work tree starts it again."""

import contextlib
import importlib.machinery
import importlib.util
import io
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

sys.dont_write_bytecode = True

import run_tests  # noqa: E402

LOADER = importlib.machinery.SourceFileLoader("parts", str(pathlib.Path(__file__).with_name("parts")))
parts = importlib.util.module_from_spec(importlib.util.spec_from_loader("parts", LOADER))
LOADER.exec_module(parts)


class Parts(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def attempt(self, commit, jobs=1, pattern=""):
        """The part "bad" fails until the file "mended" exists. Returns the parts that ran, and how many are missing."""
        tests = [run_tests.Test({"name": "good", "command": ["true"]}),
                 run_tests.Test({"name": "bad", "command": ["test", "-e", str(self.directory / "mended")],
                                 "properties": [{"name": "LABELS", "value": ["packaged"]}]})]
        report, record = run_tests.Report(verbose=False), parts.Record(self.directory / "parts.json", commit)
        with (mock.patch.object(run_tests, "list_tests", return_value=tests), mock.patch.object(parts, "make") as make,
              contextlib.redirect_stdout(io.StringIO())):
            missing = parts.run_group(parts.Group("soak", "tsan", ()), record, pattern, report, jobs)
        self.has_built = mock.call("build-tsan") in make.mock_calls
        self.has_packaged = mock.call("package") in make.mock_calls
        return [name.split("/")[-1] for name in report.seconds], missing

    def test_only_what_is_missing_runs_again(self):
        self.assertEqual(self.attempt("a"), (["good", "bad"], 1))
        (self.directory / "mended").touch()
        self.assertEqual(self.attempt("a"), (["bad"], 0))
        self.assertEqual(self.attempt("a"), ([], 0))
        self.assertEqual(self.attempt("b"), (["good", "bad"], 0))

    def test_a_new_commit_begins_with_what_has_waited_longest(self):
        self.attempt("a")
        (self.directory / "mended").touch()
        self.assertEqual(self.attempt("b"), (["bad", "good"], 0))
        self.assertEqual(self.attempt("c"), (["bad", "good"], 0))

    def test_parts_that_run_together_are_recorded(self):
        ran, missing = self.attempt("a", jobs=2)
        self.assertEqual((sorted(ran), missing), (["bad", "good"], 1))
        self.assertEqual(self.attempt("a", jobs=2), (["bad"], 1))

    def test_a_build_is_made_only_for_a_chosen_part(self):
        self.assertEqual((self.attempt("a", pattern="release/good"), self.has_built), (([], 2), False))
        self.assertEqual((self.attempt("a", pattern="tsan/good"), self.has_built), ((["good"], 1), True))

    def test_packages_are_made_only_for_a_part_that_needs_them(self):
        self.assertEqual((self.attempt("a", pattern="good"), self.has_packaged), ((["good"], 1), False))
        self.assertEqual((self.attempt("a"), self.has_packaged), ((["bad"], 1), True))

    def test_a_changed_work_tree_records_nothing(self):
        for _ in range(2):
            self.assertEqual(self.attempt(None), (["good", "bad"], 1))


if __name__ == "__main__":
    unittest.main()
