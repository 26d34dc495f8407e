# SPDX-License-Identifier: Apache-2.0
"""Finds semicolons, placeholders and table names in SQL, outside strings and comments. The engine does the parsing."""

import functools
import re
from collections.abc import Iterator
from typing import NamedTuple

_TOKEN = re.compile(r"""
    (?P<space>\s+|--[^\n\r]*)
  | (?P<comment>/\*)
  | (?P<string>[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|\$(?P<tag>[^\W\d]\w*|)\$.*?\$(?P=tag)\$)
  | (?P<name>[^\W\d][\w$]*|"(?:[^"]|"")*")
  | (?P<placeholder>\$\w+|\?)
  | (?P<other>\d+|.)
""", re.VERBOSE | re.DOTALL)
_COMMENT_MARK = re.compile(r"/\*|\*/")
_ENDS_FROM = frozenset("where group having window order limit offset fetch for union intersect except returning "
                       "select set values".split())
_ASCII_LOWER = {code: code + 32 for code in range(ord("A"), ord("Z") + 1)}


class Token(NamedTuple):
    kind: str
    text: str
    start: int


def tokens(sql: str) -> Iterator[Token]:
    at = 0
    while match := _TOKEN.match(sql, at):
        at = match.end()
        if match.lastgroup == "comment":
            depth = 1
            while depth:
                mark = _COMMENT_MARK.search(sql, at)
                if mark is None:
                    return
                depth += 1 if mark[0] == "/*" else -1
                at = mark.end()
        elif match.lastgroup != "space":
            yield Token(str(match.lastgroup), match[0], match.start())


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def statements(sql: str) -> list[str]:
    """At least one. Semicolons in parentheses and in BEGIN ATOMIC bodies separate nothing."""
    if ";" not in sql:
        return [sql]
    found, start, depth, blocks, previous = [], 0, 0, 0, ";"
    for token in tokens(sql):
        word = token.text.lower()
        depth += (word == "(") - (word == ")")
        if (previous, word) == ("begin", "atomic") or (blocks and word == "case"):
            blocks += 1
        elif blocks and word == "end":
            blocks -= 1
        elif word == ";" and depth == blocks == 0:
            if previous != ";":
                found.append(sql[start:token.start])
            start = token.start + 1
        previous = word
    if previous != ";":
        found.append(sql[start:])
    return found or [sql]


@functools.lru_cache(maxsize=256)
def number_placeholders(sql: str) -> tuple[str, tuple[str, ...]]:
    """Turns `$name` into `$1` and so on, and returns the names. `?` is an operator if a `$` placeholder is present."""
    marks = [token for token in tokens(sql) if token.kind == "placeholder"]
    marks = [mark for mark in marks if mark.text != "?"] or marks
    if all(mark.text[1:].isdigit() for mark in marks):
        return sql, ()
    numbers: dict[str, int] = {}
    pieces, at = [], 0
    for mark in marks:
        number = numbers.setdefault(mark.text[1:] or str(len(numbers) + 1), len(numbers) + 1)
        pieces += [sql[at:mark.start], f" ${number} "]
        at = mark.start + len(mark.text)
    return "".join(pieces) + sql[at:], tuple(numbers)


def with_casts(sql: str, casts: dict[int, str]) -> str:
    """Casts numbered placeholders to built-in types."""
    for mark in reversed(list(tokens(sql))) if casts else ():
        if mark.kind == "placeholder" and mark.text[1:].isdigit() and (name := casts.get(int(mark.text[1:]))):
            sql = f"{sql[:mark.start]}({mark.text}::pg_catalog.{name}){sql[mark.start + len(mark.text):]}"
    return sql


def _folded(name: str) -> str:
    return name[1:-1].replace('""', '"') if name.startswith('"') else name.translate(_ASCII_LOWER)


def _is_write_target(lower: list[str], at: int) -> bool:
    """Of INSERT, MERGE, UPDATE or DELETE, and without a schema."""
    end = at - 1 if lower[at - 1] == "only" else at
    return lower[at + 1] != "." and (
        lower[end - 1] == "update" or lower[end - 2:end] in (["insert", "into"], ["merge", "into"], ["delete", "from"]))


@functools.lru_cache(maxsize=256)
def read_tables(sql: str) -> tuple[tuple[str, str], ...]:
    """The unqualified names that the statement may read rows from: each as it is spelled, and as SQL folds it."""
    found: dict[str, str] = {}
    words = ["", "", *(token.text for token in tokens(sql)), ""]
    lower = [word.lower() for word in words]
    if lower[2] == "create" and "view" in lower[3:8]:  # a view would outlive the copy of a frame
        return ()
    in_from = [False]
    for at in range(2, len(words) - 1):
        word, previous = lower[at], lower[at - 1]
        starts_item = (previous in ("join", "using") or (previous == "from" and lower[at - 2] != "delete")
                       or (previous in (",", "(") and in_from[-1])
                       or (previous == "table" and lower[at - 2] in ("", "(", "as")))
        if word == "(":
            in_from.append(starts_item)
        elif word == ")":
            in_from = in_from[:-1] or [False]
        elif word in ("from", "using") or word in _ENDS_FROM:
            in_from[-1] = word not in _ENDS_FROM
        elif starts_item and words[at + 1] not in (".", "("):
            if word.startswith('"'):
                found[_folded(words[at])] = _folded(words[at])
            elif word.isidentifier():
                found[words[at]] = _folded(words[at])
    written = {_folded(words[at]) for at in range(2, len(words) - 1) if _is_write_target(lower, at)}
    return tuple(names for names in found.items() if names[1] not in written)  # the write would go to the copy
