# SPDX-License-Identifier: Apache-2.0
"""Reads the rows of the .def tables in src/, without compiling them."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STRING = r'"(?:[^"\\]|\\.)*"'
TOKEN = re.compile(rf"""{STRING}|'(?:[^'\\]|\\.)'|//[^\n]*|.""", re.S)


@dataclass
class Row:
    """One use of a macro. Strings are unquoted; other values are the C text."""

    macro: str
    columns: list[str]
    fields: dict[str, str]  # from `.name = value`


def value_of(text: str) -> str:
    """Joins adjacent string literals."""
    if not re.fullmatch(rf"(?:{STRING}\s*)+", text):
        return text
    joined = "".join(part[1:-1] for part in re.findall(STRING, text))
    return re.sub(r"\\(.)", lambda escape: {"n": "\n"}.get(escape[1], escape[1]), joined)


def arguments_at(text: str, start: int) -> Iterator[str]:
    """The arguments of the call whose opening parenthesis is just before `start`."""
    depth, argument = 0, ""
    for found in TOKEN.finditer(text, start):
        token = found[0]
        if depth == 0 and token in (",", ")"):
            yield argument.strip()
            if token == ")":
                return
            argument = ""
        elif not token.startswith("//"):
            depth += (token in ("(", "{")) - (token in (")", "}"))
            argument += token
    raise ValueError(f"a row does not end: {text[start:start + 60]}")


def read_rows(pattern: str, *macros: str) -> Iterator[Row]:
    """The rows that start a line with one of the macros, in the files of src/ that match the glob."""
    for path in sorted((ROOT / "src").glob(pattern)):
        text = path.read_text(encoding="utf-8")
        for found in re.finditer(rf"^({'|'.join(macros)})\(", text, re.M):
            row = Row(found[1], [], {})
            for argument in arguments_at(text, found.end()):
                if field := re.fullmatch(r"\.(\w+) = (.*)", argument, re.S):
                    row.fields[field[1]] = value_of(field[2])
                else:
                    row.columns.append(value_of(argument))
            yield row
