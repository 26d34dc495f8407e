# SPDX-License-Identifier: Apache-2.0
"""Aims a statement at other objects: the names that its file defines give way to those of kinds.sql."""

import pathlib
import re

from mutation import TOKEN

SETUP = [line for line in pathlib.Path(__file__).with_name("kinds.sql").read_text().splitlines() if not line.startswith("--")]
# By the prefix of the names in kinds.sql: what stands before a name where the suite defines it. A later row wins.
DEFINITIONS = {
    "column": r"(?:[(,]\s*|ADD (?:COLUMN )?)(?=\w+ [a-z])",
    "constraint": "CONSTRAINT ",
    "trigger": "TRIGGER ",
    "policy": "POLICY ",
    "role": "CREATE (?:ROLE|USER) ",
    "schema": "CREATE SCHEMA ",
    "collation": "CREATE COLLATION ",
    "routine": "CREATE (?:FUNCTION|PROCEDURE|AGGREGATE) ",
    "type": "CREATE (?:TYPE|DOMAIN) ",
    "relation": "(?:TABLE|VIEW|SEQUENCE|INDEX) ",
}
BUILT_IN = {"column": ["ctid", "tableoid"], "relation": ["pg_am"], "type": ["record", "relation_table", "relation_view", "void"],
            "schema": ["public", "pg_temp"], "routine": ["abs", "sum"], "role": ["public"]}
NAMES = {kind: sorted(set(re.findall(rf"\b{kind}_\w+", " ".join(SETUP)))) + BUILT_IN.get(kind, []) for kind in DEFINITIONS}
NEW_NAME = re.compile(r"(?:^CREATE [A-Z ]+|\bADD (?:COLUMN |CONSTRAINT )?|RENAME .*TO )(\w+)")
# A definition that should have been refused often fails only when it is used.
USES = ("SELECT DISTINCT r, * FROM {0} r ORDER BY 1", "INSERT INTO {0} DEFAULT VALUES RETURNING *", "DELETE FROM {0} RETURNING *",
        "UPDATE {0} SET column_key = column_key + 5 RETURNING *", "TRUNCATE {0} RESTART IDENTITY CASCADE", "ANALYZE {0}",
        "ALTER TABLE {0} ADD rewritten float8 DEFAULT random()", "CREATE TABLE alike (LIKE {0} INCLUDING ALL)", "DROP TABLE {0} CASCADE",
        "REFRESH MATERIALIZED VIEW relation_materialized", "DROP SCHEMA public CASCADE", "DROP TYPE type_domain, type_enum, type_row CASCADE",
        "REFRESH MATERIALIZED VIEW relation_incremental", "DELETE FROM relation_source; TABLE relation_incremental",
        "SELECT pg_describe_object(classid, objid, objsubid) FROM pg_depend")


def kinds_of(texts):
    """The kind of each name that the statements define."""
    script = "\n".join(texts)
    return {name: kind for kind, before in DEFINITIONS.items() for name in re.findall(rf"{before}([a-z]\w*)", script)}


def transplant(choices, text, kinds):
    """A name that the statement itself creates mostly stays."""
    chosen = {name: name for name in NEW_NAME.findall(text) if choices.chance(85)}

    def replace(token):
        name = token[0].strip("'")
        if name not in kinds:
            return token[0]
        return token[0].replace(name, chosen.setdefault(name, choices.pick(NAMES[kinds[name]])))

    text = TOKEN.sub(replace, text)
    if text.startswith(("ALTER", "CREATE", "DROP")) and choices.chance(70):
        relations = [new for old, new in chosen.items() if kinds.get(old) == "relation"]
        text += "; " + choices.pick(USES).format(choices.pick(relations or NAMES["relation"]))
    return text
