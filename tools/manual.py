#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists the manual's files, or builds its site.

    tools/manual.py files             the index and all that its links lead to, for the installation
    tools/manual.py site DIRECTORY    the searchable site; needs MkDocs, and fails on a broken link

The files keep their paths in the repository, so the same relative links work there, installed
and on the site.
"""

import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
INDEX = pathlib.Path("docs/README.md")
HOME = pathlib.Path("README.md")
IMAGES = (".png", ".svg")
NOT_SOURCES = {"node_modules", "__pycache__", "target"}

# Code is matched first, so that what looks like a link inside it is passed over.
CODE_OR_LINK = re.compile(
    r"^```.*?^```$|`[^`\n]*`|\]\((?P<path>[^)#:\s]+)(?P<anchor>#[^)\s]*)?\)", re.M | re.S
)
INDEX_ROW = re.compile(r"^\| \[([^]]+)\]\(([^)]+)\) \|", re.M)


def target_of(page: pathlib.Path, link: str) -> pathlib.Path:
    return pathlib.Path(os.path.normpath(page.parent / link))


def is_inside(root: pathlib.Path, path: pathlib.Path) -> bool:
    return not path.is_absolute() and ".." not in path.parts and (root / path).exists()


def entries_of(root: pathlib.Path, folder: pathlib.Path) -> list[pathlib.Path]:
    names = sorted(entry.name for entry in (root / folder).iterdir())
    return [folder / name for name in names if name not in NOT_SOURCES and not name.startswith(".")]


def reachable(root: pathlib.Path) -> list[pathlib.Path]:
    """The files and folders that links lead to. MkDocs reports the broken links."""
    found: set[pathlib.Path] = set()
    pending = [INDEX, HOME]
    while pending:
        path = pending.pop()
        if path in found:
            continue
        found.add(path)
        if (root / path).is_dir():
            pending += entries_of(root, path)
        elif path.suffix == ".md":
            matches = CODE_OR_LINK.finditer((root / path).read_text(encoding="utf-8"))
            targets = [target_of(path, match["path"]) for match in matches if match["path"]]
            pending += [target for target in targets if is_inside(root, target)]
    return sorted(found)


def sections(root: pathlib.Path) -> dict[str, list[tuple[str, pathlib.Path]]]:
    """The titles and paths in the first column of the index, under each of its headings."""
    parts = re.split(r"^## (.*)\n", (root / INDEX).read_text(encoding="utf-8"), flags=re.M)[1:]
    return {
        heading: [(title, target_of(INDEX, link)) for title, link in INDEX_ROW.findall(text)]
        for heading, text in zip(parts[::2], parts[1::2], strict=True)
    }


def site_path(root: pathlib.Path, path: pathlib.Path) -> pathlib.Path:
    """A folder becomes a page. A source file becomes plain text, so that browsers show it."""
    if (root / path).is_dir():
        return path / "README.md"
    if path.suffix in (".md", *IMAGES):
        return path
    return path.with_name(path.name + ".txt")


def page_for_site(root: pathlib.Path, page: pathlib.Path) -> str:
    """Translates from GitHub's Markdown to that of MkDocs."""

    def translate(match: re.Match[str]) -> str:
        if match["path"]:
            link = os.path.relpath(site_path(root, target_of(page, match["path"])), page.parent)
            return f"]({link}{match['anchor'] or ''})"
        if match[0].startswith("```"):
            # MkDocs takes only the language after a fence.
            return re.sub(r"\A(```\w+) .*", r"\1", match[0])
        # It needs no escape for code in a table, and would show the backslash.
        return match[0].replace(r"\|", "|")

    return CODE_OR_LINK.sub(translate, (root / page).read_text(encoding="utf-8"))


def folder_page(root: pathlib.Path, folder: pathlib.Path) -> str:
    lines = [f"# {folder}", ""]
    for entry in entries_of(root, folder):
        title = entry.name
        if entry.suffix == ".md":
            title = (root / entry).read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
        lines.append(f"- [{title}]({site_path(root, entry).relative_to(folder)})")
    return "\n".join(lines) + "\n"


def stage(root: pathlib.Path, pages: pathlib.Path) -> None:
    for path in reachable(root):
        staged = pages / site_path(root, path)
        staged.parent.mkdir(parents=True, exist_ok=True)
        if (root / path).is_dir():
            if not (root / path / "README.md").exists():
                staged.write_text(folder_page(root, path), encoding="utf-8")
        elif path.suffix == ".md":
            staged.write_text(page_for_site(root, path), encoding="utf-8")
        else:
            shutil.copyfile(root / path, staged)
    shutil.copyfile(ROOT / "tools/site/style.css", pages / "style.css")


def narrow_search(site: pathlib.Path, pages: list[pathlib.Path]) -> None:
    """Otherwise the short notes on the sources outrank the pages that users look for."""
    wanted = {str(page).replace("README.md", "index.md").removesuffix(".md") for page in pages}
    path = site / "search/search_index.json"
    search = json.loads(path.read_text(encoding="utf-8"))
    search["docs"] = [
        entry for entry in search["docs"] if entry["location"].partition(".html")[0] in wanted
    ]
    path.write_text(json.dumps(search), encoding="utf-8")


def build_site(root: pathlib.Path, site: pathlib.Path) -> int:
    navigation: list[object] = [{"Contents": str(INDEX)}]
    for heading, rows in sections(root).items():
        navigation.append({heading: [{title: str(site_path(root, path))} for title, path in rows]})
    with tempfile.TemporaryDirectory(prefix="dbaspot-site-") as name:
        work = pathlib.Path(name)
        stage(root, work / "pages")
        settings = {
            "INHERIT": str(ROOT / "tools/site/mkdocs.yml"),
            "docs_dir": "pages",
            "nav": navigation,
        }
        (work / "mkdocs.yml").write_text(json.dumps(settings), encoding="utf-8")
        command = [
            sys.executable,
            "-m",
            "mkdocs",
            "build",
            "--strict",
            "--site-dir",
            str(site.resolve()),
        ]
        result = subprocess.run(command, cwd=work, capture_output=True, text=True, check=False)
    if result.returncode:
        print(result.stdout + result.stderr, file=sys.stderr)
        return result.returncode
    listed = [site_path(root, path) for rows in sections(root).values() for _, path in rows]
    narrow_search(site, [HOME, INDEX, *listed])
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--root", type=pathlib.Path, default=ROOT, help="the tree that has the manual"
    )
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("files")
    commands.add_parser("site").add_argument(
        "directory", type=pathlib.Path, help="its contents are replaced"
    )
    args = parser.parse_args()
    if args.command == "site":
        return build_site(args.root, args.directory)
    print("\n".join(str(path) for path in reachable(args.root) if (args.root / path).is_file()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
