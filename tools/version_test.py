#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The file VERSION is the one source of the version. Manifests that npm and Helm read without a build must repeat it."""

import json
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
VERSION = (ROOT / "VERSION").read_text().strip()


class Version(unittest.TestCase):
    def test_the_driver_has_it(self):
        self.assertEqual(json.loads((ROOT / "drivers/js/package.json").read_text())["version"], VERSION)

    def test_the_charts_have_it(self):
        for name in ("dbaspot", "dbaspot-gateway"):
            chart = (ROOT / "packaging/helm" / name / "Chart.yaml").read_text()
            self.assertEqual(re.findall(r"^(?:version|appVersion): (.*)", chart, re.MULTILINE), [VERSION, VERSION])

    def test_the_changelog_begins_with_it(self):
        self.assertEqual(re.search(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1], VERSION)


if __name__ == "__main__":
    unittest.main()
