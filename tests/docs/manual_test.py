#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual is whole: in its index, as a site and when installed. Needs MkDocs."""

import collections
import html.parser
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tools"))

import manual  # noqa: E402


def run_tool(*arguments):
    return subprocess.run([sys.executable, ROOT / "tools/manual.py", *arguments], capture_output=True, text=True, check=False)


class Page(html.parser.HTMLParser):
    """The addresses that a page loads, and those that it links to."""

    def __init__(self, path):
        super().__init__()
        self.loaded, self.linked = [], []
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        addresses = self.linked if tag == "a" else self.loaded
        addresses += [urllib.parse.urlsplit(value) for name, value in attrs if name in ("href", "src") and value]


class Manual(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dbaspot-manual-")))

    def test_the_index_has_every_page_once(self):
        listed = collections.Counter(path for rows in manual.sections(ROOT).values() for _, path in rows)
        pages = {path.relative_to(ROOT) for path in ROOT.glob("docs/*.md")} - {manual.INDEX}
        self.assertEqual({str(page): listed[page] for page in pages if listed[page] != 1}, {})

    def test_every_page_has_a_title(self):
        self.assertEqual([str(page) for page in ROOT.glob("docs/**/*.md") if not page.read_text().startswith("# ")], [])

    def test_the_site_is_searchable_and_self_contained(self):
        result = run_tool("site", self.work)
        self.assertEqual(result.returncode, 0, result.stderr)
        entries = json.loads((self.work / "search/search_index.json").read_text())["docs"]
        self.assertIn("docs/retention.html#erasure", [entry["location"] for entry in entries if "VACUUM (ERASE)" in entry["text"]])
        self.assertEqual([entry["location"] for entry in entries if entry["location"].startswith("src/")], [])
        for path in [self.work / "index.html", *self.work.glob("docs/*.html")]:
            page = Page(path)
            self.assertEqual([address.geturl() for address in page.loaded if address.netloc], [], path)
            local = {address.path for address in page.loaded + page.linked if address.path and not address.netloc}
            self.assertEqual([link for link in local if not (path.parent / link).exists()], [], path)
            self.assertNotIn("```", path.read_text(), f"{path} has a fence that was not understood")
        menus = {address.path for address in Page(self.work / "docs/limits.html").linked}
        self.assertLessEqual({"tutorial.html", "../CHANGELOG.html", "decisions/index.html"}, menus)

    def test_a_broken_link_fails_the_site(self):
        (self.work / "docs").mkdir()
        (self.work / "docs/README.md").write_text("# Manual\n\n## Start\n")
        for link in ("docs/missing.md", "docs/README.md#missing"):
            (self.work / "README.md").write_text(f"# Home\n\n[there]({link})\n")
            result = run_tool("--root", self.work, "site", self.work / "site")
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(link, result.stderr)

    def test_the_installed_manual_has_every_page_and_all_that_they_link_to(self):
        (self.work / "CMakeLists.txt").write_text(
            f'cmake_minimum_required(VERSION 3.25)\nproject(manual NONE)\nset(CMAKE_INSTALL_DATADIR share)\n'
            f'set(CMAKE_SOURCE_DIR "{ROOT}")\ninclude("{ROOT}/cmake/manual.cmake")\n')
        subprocess.run(["cmake", "-S", self.work, "-B", self.work / "build"], check=True, capture_output=True)
        subprocess.run(["cmake", "--install", self.work / "build", "--prefix", "/usr"], check=True, capture_output=True,
                       env={**os.environ, "DESTDIR": str(self.work / "root")})
        installed = set(manual.reachable(self.work / "root/usr/share/doc/dbaspot"))
        self.assertLessEqual({path.relative_to(ROOT) for path in ROOT.glob("docs/**/*.md")}, installed)
        self.assertEqual(installed, set(manual.reachable(ROOT)))


if __name__ == "__main__":
    unittest.main()
