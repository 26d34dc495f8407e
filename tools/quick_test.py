#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which tests a change selects for make quick: tools/quick_test.py BUILD_DIR"""

import contextlib
import importlib.machinery
import importlib.util
import os
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

sys.dont_write_bytecode = True

import run_tests  # noqa: E402

LOADER = importlib.machinery.SourceFileLoader("quick", str(pathlib.Path(__file__).with_name("quick")))
quick = importlib.util.module_from_spec(importlib.util.spec_from_loader("quick", LOADER))
LOADER.exec_module(quick)
TESTS = run_tests.list_tests(sys.argv.pop(1))


def selected(*paths):
    return {test.name for test in quick.select(list(paths), TESTS)}


class Selection(unittest.TestCase):
    def test_a_source_selects_its_layer(self):
        self.assertEqual(selected("src/txn/txn.c"), {"txn/serial", "txn/txn", "sql/embedded/txn"})
        self.assertEqual(selected("src/features/graph/new.c", "src/explain/new.h"), {"graph/cypher", "server/explain"})

    def test_a_test_selects_itself(self):
        self.assertEqual(selected("tests/sql/join/new.slt"), {"sql/embedded/join"})
        self.assertEqual(selected("tests/server/auth_test.py"), {"server/auth"})
        self.assertEqual(selected("tests/upgrade/rolling_test.py"), {"upgrade/rolling"})  # not its integration test

    def test_documents_and_runners_select_nothing(self):
        self.assertEqual(selected("docs/sql.md", "src/txn/README.md", "tests/tools/slt-wire"), set())

    def test_every_layer_has_tests(self):
        self.assertEqual([layer for layer in quick.read_table("src/LAYERS") if not selected(f"src/{layer}/new.c")], [])

    def test_every_row_names_a_path_and_its_tests(self):
        for prefix, names in quick.read_table("tools/quick.txt").items():
            self.assertTrue(list(quick.ROOT.glob(f"{prefix}*")), prefix)
            self.assertLessEqual(set(names), selected(f"{prefix}new.c"))

    def test_only_the_needed_targets_are_built(self):
        self.assertEqual(quick.targets_of(quick.select(["src/txn/txn.c"], TESTS)), ["dbaspot", "slt", "txn_serial_test", "txn_txn_test"])
        self.assertEqual(quick.targets_of(quick.select(["tests/upgrade/upgrade_test.py"], TESTS)), ["all"])


class Changes(unittest.TestCase):
    def commit(self, *names):
        for name in names:
            pathlib.Path(name).write_text(name)
        quick.git("add", "--all")
        quick.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "--message", "change")

    def test_the_branch_and_the_work_tree_count_but_not_the_base(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch.dict(os.environ, {"GIT_CONFIG_GLOBAL": os.devnull}))
        quick.git("init", "--quiet", "--initial-branch=main")
        self.commit("kept", "edited", "moved")
        quick.git("branch", "work")
        self.commit("only_in_main")
        quick.git("switch", "--quiet", "work")
        quick.git("mv", "moved", "renamed")
        self.commit("committed")
        for name in "edited", "untracked":
            pathlib.Path(name).write_text("new")
        self.assertEqual(quick.changed_paths("main"), ["committed", "edited", "moved", "renamed", "untracked"])


if __name__ == "__main__":
    unittest.main()
