#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual's reference pages match the declaration tables and the program.

    tests/docs/references.py build/dev/dbaspot [--write]

A page is prose around generated parts:

    <!-- generated: KIND PATTERN... -->
    <!-- end generated -->

A part shows those entries of its KIND whose names match a PATTERN (as in the shell) and that no
earlier part has shown. Every entry must be in a part. --write regenerates the parts.
"""

import argparse
import difflib
import json
import re
import subprocess
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

sys.dont_write_bytecode = True

from declarations import ROOT, Row, read_rows

PART = re.compile(r"^(<!-- generated: (\S+) ([^\n]*) -->\n).*?^(?=<!-- end generated -->$)", re.M | re.S)
# The values of Privilege and Placement in src/func/traits.h.
ROLES = {
    "FOR_PUBLIC": "any role",
    "FOR_SUPERUSER": "superusers",
    "FOR_MONITOR": "`pg_monitor`",
    "FOR_READ_ALL_DATA": "`pg_read_all_data`",
    "FOR_READ_ALL_SETTINGS": "`pg_read_all_settings`",
    "FOR_READ_ALL_STATS": "`pg_read_all_stats`",
}
NODES = {"ON_ANY_NODE": "any", "ON_REPLICA": "any", "ON_LEADER": "leader", "ON_CLIENT_NODE": "client's"}
# The values of OptionUse and ValueKind in src/commands/options.h and options.c.
USES = {
    "OPTION_TABLE": "table",
    "OPTION_INDEX": "index",
    "OPTION_COLUMN": "column",
    "OPTION_HNSW": "`hnsw`",
    "OPTION_IVFFLAT": "`ivfflat`",
    "OPTION_VACUUM": "`VACUUM`",
    "OPTION_ANALYZE": "`ANALYZE`",
    "OPTION_REINDEX": "`REINDEX`",
    "OPTION_CLUSTER": "`CLUSTER`",
}
VALUES = {
    "VALUE_TEXT": "text",
    "VALUE_BOOL": "boolean",
    "VALUE_BOOL_OR_AUTO": "boolean or `auto`",
    "VALUE_TABLESPACE": "`pg_default`",
}
NUMBERS = ("VALUE_NUMBER", "VALUE_INTEGER")


@dataclass
class Kind:
    """The Markdown of each entry, by name, and what precedes the entries of a part."""

    entries: dict[str, str]
    head: str = ""


def table_row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def table_head(*titles: str) -> str:
    return table_row(*titles) + "|---" * len(titles) + "|\n"


def output_of(program: Path, *arguments: str) -> str:
    return subprocess.run([program, *arguments], check=True, stdout=subprocess.PIPE, encoding="utf-8",
                          timeout=120).stdout


def query(program: Path, sql: str) -> list[dict[str, str]]:
    """The extension makes the catalog list the views of the schema dbaspot."""
    text = output_of(program, "shell", ":memory:", "-Xq", "--json", "-c", "CREATE EXTENSION dbaspot", "-c", sql)
    return list(json.loads(text))


def short_types(text: str) -> str:
    return text.replace("timestamp with time zone", "timestamptz")


def functions(program: Path) -> dict[str, Kind]:
    """Those with a help text that users may call. The catalog gives the signatures."""
    rows = read_rows("**/*.def", "FUNCTION", "SET_FUNCTION", "STREAMING_FUNCTION", "STATE_FUNC")
    declared = {row.columns[0]: row for row in rows}
    entries: dict[str, str] = {}
    for function in query(program, r"""
            SELECT oid::text, substr(proname, 9) AS name, pg_get_function_arguments(oid) AS arguments,
                   pg_get_function_result(oid) AS result, obj_description(oid, 'pg_proc') AS help
            FROM pg_proc WHERE proname LIKE 'dbaspot\_%' AND obj_description(oid, 'pg_proc') IS NOT NULL
            ORDER BY name, oid"""):
        row = declared[function["oid"]]
        placement, privilege = row.columns[9:11] if row.macro == "STATE_FUNC" else row.columns[8:10]
        if privilege == "FOR_BINDER":
            continue
        name = function["name"]
        arguments = re.sub(r" DEFAULT (\w+)(::[\w ]+)?", r" = \1", short_types(function["arguments"]))
        entries[name] = entries.get(name, "") + table_row(
            f"`dbaspot.{name}({arguments})`", f"`{short_types(function['result'])}`", ROLES[privilege],
            NODES[placement], function["help"])
    return {"functions": Kind(entries, table_head("Function", "Returns", "Callable by", "Node", "Description"))}


def describe_view(row: Row, columns: list[str]) -> str:
    privilege = row.columns[3 if row.macro == "QUERY" else 5]
    readers = ROLES[privilege]
    if privilege != "FOR_PUBLIC":
        readers += "; empty for others" if "is_empty_if_denied" in row.fields else "; an error for others"
    # A QUERY has no handler to withhold its rows: they are those of the relations that it reads.
    if row.macro == "VIEW" and "for_tenants" not in row.fields:
        readers += ". Empty for tenants"
    node = "any" if row.macro == "QUERY" else NODES[row.columns[4]]
    return (f"### dbaspot.{row.columns[1]}\n\n{row.fields['help']}\n\n"
            f"- Readable by: {readers}.\n- Node: {node}.\n- Columns: {', '.join(columns)}.\n\n")


def views(program: Path) -> dict[str, Kind]:
    """The catalog gives the names and the columns."""
    declared = {row.columns[1]: row for row in read_rows("**/*.def", "VIEW", "QUERY") if row.columns[0] == "dbaspot"}
    columns: dict[str, list[str]] = {name: [] for name in sorted(declared)}
    for column in query(program, """
            SELECT relname, attname, format_type(atttypid, atttypmod) AS type
            FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
            WHERE nspname = 'dbaspot' AND attnum > 0 ORDER BY relname, attnum"""):
        columns[column["relname"]].append(f"`{column['attname']}` {short_types(column['type'])}")
    if unlisted := [name for name in columns if not columns[name]]:
        raise ValueError(f"the program lacks the views {unlisted}; is it built from this tree?")
    return {"views": Kind({name: describe_view(declared[name], columns[name]) for name in columns})}


def number_range(low: str, high: str) -> str:
    return f"at least {low}" if high in ("INT32_MAX", "INFINITY") else f"{low} to {high}"


def options(_: Path) -> dict[str, Kind]:
    effective = Kind({}, table_head("Option", "Of", "Default", "Meaning"))
    ignored = Kind({}, table_head("Option", "Of", "Values"))
    for row in read_rows("commands/options.def", "OPTION", "IGNORED"):
        name, uses, kind, low, high = row.columns[:5]
        of = ", ".join(USES[use] for use in uses.split(" | "))
        values = number_range(low, high) if kind in NUMBERS else VALUES[kind]
        if row.macro == "IGNORED":
            ignored.entries[name] = table_row(f"`{name}`", of, values)
            continue
        default, meaning = row.columns[5:]
        if kind in NUMBERS:
            meaning += f" Range: {values}."
        effective.entries[name] = table_row(f"`{name}`", of, default or "none", meaning)
    return {"options": effective, "ignored-options": ignored}


def describe_command(program: Path, name: str, summary: str) -> str:
    texts = [output_of(program, name, "--help")]
    if "Each has its own --help" in texts[0]:
        names = re.findall(rf"^  dbaspot {name} (\w+) ", texts[0], re.M)
        texts = [output_of(program, name, inner, "--help") for inner in names]
    # The server has a flag for each setting, in the order of their table. Those are in docs/settings.md.
    first_setting = next(read_rows("base/settings.def", r"SETTING\w*")).columns[1].replace("_", "-")
    blocks = ""
    for text in texts:
        text = re.sub(r"\Adbaspot \d.*", "", text)  # the version, so that a release does not change the page
        lines = text.partition(f"\n  --{first_setting} ")[0].strip().splitlines()
        blocks += "```text\n" + "".join(line.rstrip() + "\n" for line in lines) + "```\n\n"
    return f"### dbaspot {name}\n\n{summary[0].upper()}{summary[1:]}.\n\n{blocks}"


def commands(program: Path) -> dict[str, Kind]:
    listed = re.findall(r"^  dbaspot (\w+) +(.*)$", output_of(program, "--help"), re.M)
    return {"commands": Kind({name: describe_command(program, name, summary) for name, summary in listed})}


def errors(_: Path) -> dict[str, Kind]:
    """Rows named STATUS_… never reach a client."""
    rows = sorted(row.columns[1:] for row in read_rows("base/errors.def", "ERROR_DEF")
                  if row.columns[0].startswith("E_"))
    return {"errors": Kind({code: table_row(code, f"`{name}`") for code, name in rows},
                           table_head("SQLSTATE", "Condition"))}


PAGES: dict[str, Callable[[Path], dict[str, Kind]]] = {
    "docs/functions.md": functions,
    "docs/views.md": views,
    "docs/table-options.md": options,
    "docs/commands.md": commands,
    "docs/errors.md": errors,
}


def take(kind: Kind, patterns: Sequence[str]) -> str:
    """Removes the entries that match, and returns their text."""
    text = ""
    for pattern in patterns:
        names = [name for name in kind.entries if fnmatchcase(name, pattern)]
        if not names:
            raise ValueError(f"nothing matches the pattern {pattern}")
        text += "".join(kind.entries.pop(name) for name in names)
    return f"\n{kind.head}{text.rstrip()}\n\n"


def regenerate(text: str, kinds: dict[str, Kind]) -> str:
    text = PART.sub(lambda part: part[1] + take(kinds[part[2]], part[3].split()), text)
    for name, kind in kinds.items():
        if kind.entries:
            raise ValueError(f"add {', '.join(kind.entries)} to a comment <!-- generated: {name} … -->")
    return text


def check_page(page: str, program: Path, writes: bool) -> bool:
    path = ROOT / page
    text = path.read_text(encoding="utf-8")
    try:
        current = regenerate(text, PAGES[page](program))
    except ValueError as error:
        print(f"{page}: {error}")
        return False
    if current == text:
        return True
    if writes:
        path.write_text(current, encoding="utf-8")
        return True
    sys.stdout.writelines(difflib.unified_diff(text.splitlines(True), current.splitlines(True), page, "generated", n=0))
    print(f"{page} is stale. Regenerate it with: tests/docs/references.py {program} --write")
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("--write", action="store_true")
    args = parser.parse_args()
    passed = sum(check_page(page, args.program.resolve(), args.write) for page in PAGES)
    print(f"{passed} passed, {len(PAGES) - passed} failed")
    return 0 if passed == len(PAGES) else 1


if __name__ == "__main__":
    sys.exit(main())
