#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random histories of the statements that PostgreSQL 16 to 18 added. Each statement runs on two servers, which must
agree on whether it fails, on its rows and on the tables afterwards.

    tests/postgres18/random_test.py PROGRAM --reference postgres|sharded [--seed N] [--statements N]

The reference `postgres` is the PostgreSQL 18 that `tools/setup integration` installs; `sharded` is a cluster of ours."""

import argparse
import os
import random
import sys

from peer import postgres
from sharded import ShardedServer
from wire import Client, Server, error_of

SCHEMA = """
CREATE EXTENSION btree_gist;
CREATE TABLE t (k int PRIMARY KEY, v int, doc jsonb, g int GENERATED ALWAYS AS (k + v));
CREATE TABLE parent (id int, valid int4range, PRIMARY KEY (id, valid WITHOUT OVERLAPS));
CREATE TABLE child (id int, valid int4range, CONSTRAINT covered FOREIGN KEY (id, PERIOD valid) REFERENCES parent);
"""
CONTENTS = """SELECT t::text FROM t UNION ALL SELECT 'p' || p::text FROM parent p UNION ALL SELECT 'c' || c::text FROM child c
    UNION ALL SELECT concat(conname, ' ', pg_get_constraintdef(oid)) FROM pg_constraint WHERE conrelid IN ('t'::regclass, 'child'::regclass)"""
PATHS = ["$", "$.a", "$.a[*]", "$.a[0]", "strict $.a", "strict $.a[*].b", "$.*", "$.a ? (@ > 1)", "$.b.integer()", "$.b.string()"]


class Grammar:
    schema, contents = SCHEMA, CONTENTS

    def __init__(self, seed):
        self.random = random.Random(seed)

    def pick(self, *choices):
        return self.random.choice(choices)

    def number(self):
        return self.random.randrange(8)

    def value(self):
        return self.pick("NULL::int", *range(6))

    def json(self, depth=2):
        kind = self.random.randrange(4 if depth else 1)
        if kind == 0:
            return self.pick("1", "2", "2.5", '"3"', '"x"', "true", "null")
        if kind == 1:
            return "[" + ", ".join(self.json(depth - 1) for _ in range(self.random.randrange(3))) + "]"
        return f'{{"a": {self.json(depth - 1)}, "b": {self.json(depth - 1)}}}'

    def period(self):
        start = self.number()
        return f"int4range({start}, {self.pick('NULL', start, *[start + 1, start + 2, start + 4] * 3)})"

    def returning(self, *more):
        items = ["old.v", "new.v", "old.g", "new.g", "t.k", "new.v - old.v", "old IS NULL", "new::text", "old.*", *more]
        return "RETURNING " + ", ".join(self.random.sample(items, 3))

    def source(self):
        keys = self.random.sample(range(8), self.random.randint(1, 5))
        return "VALUES " + ", ".join(f"({k}, {self.value()}, '{self.json()}'::jsonb)" for k in keys)

    def write(self):
        return self.pick(f"INSERT INTO t (k, v, doc) {self.source()} ON CONFLICT (k) DO UPDATE SET v = excluded.v, doc = excluded.doc",
                         f"UPDATE t SET v = {self.value()} WHERE k > {self.number()}",
                         f"DELETE FROM t WHERE g = {self.number()}") + " " + self.returning()

    def merge(self):
        clauses = [f"MATCHED AND s.v > t.v THEN {self.pick('DELETE', 'DO NOTHING')}",
                   f"MATCHED AND t.k <> {self.number()} THEN UPDATE SET v = s.v, doc = s.doc",
                   "NOT MATCHED BY TARGET THEN INSERT VALUES (s.k, s.v, s.doc)",
                   f"NOT MATCHED BY SOURCE AND t.v = {self.number()} THEN DELETE",
                   f"NOT MATCHED BY SOURCE AND t.k < {self.number()} THEN UPDATE SET v = t.v + 1"]
        chosen = " WHEN ".join(self.random.sample(clauses, self.random.randint(1, 5)))
        text = (f"MERGE INTO t USING ({self.source()}) s (k, v, doc) ON t.k = s.k{self.pick('', ' AND s.v IS NOT NULL')} "
                f"WHEN {chosen} {self.returning('merge_action()', 's.v')}")
        return self.pick(text, f"WITH m (a, b, c) AS ({text}) SELECT a, c FROM m")

    def json_query(self):
        path, other = self.pick(*PATHS), self.pick(*PATHS)
        wrapper = self.pick("", "WITH WRAPPER", "WITH CONDITIONAL WRAPPER", "OMIT QUOTES")
        otherwise = self.pick("", "DEFAULT '7' ON EMPTY", "DEFAULT '8' ON ERROR", "ERROR ON ERROR")
        value = self.pick(f"JSON_VALUE(doc, '{path}' RETURNING {self.pick('int', 'text', 'numeric', 'bool')} {otherwise})",
                          f"JSON_QUERY(doc, '{path}' {wrapper} {otherwise})",
                          f"JSON_EXISTS(doc, '{path}' {self.pick('', 'UNKNOWN ON ERROR', 'ERROR ON ERROR')})",
                          f"doc IS JSON {self.pick('SCALAR', 'ARRAY', 'OBJECT')}",
                          f"JSON_OBJECT('v': v, 'doc': doc {self.pick('NULL', 'ABSENT')} ON NULL)",
                          f"JSON_ARRAY(v, g {self.pick('NULL', 'ABSENT')} ON NULL)")
        return self.pick(f"SELECT k, {value} FROM t", "SELECT JSON_ARRAYAGG(v ORDER BY k) FROM t",
                         f"SELECT k, j.* FROM t, JSON_TABLE(doc, '{path}' COLUMNS (n FOR ORDINALITY, x int PATH '{other}' {otherwise}, "
                         f"NESTED '$.*' COLUMNS (y jsonb PATH '{other}' {wrapper}))) j")

    def temporal(self):
        table, key = self.pick("parent", "child"), self.pick(1, 2)
        where = f"WHERE id = {key} AND valid @> {self.number()}"
        return self.pick(*[f"INSERT INTO {table} VALUES ({self.pick(key, key, key, 'NULL')}, {self.period()})"] * 3,
                         f"UPDATE {table} SET valid = {self.period()} {where}", f"DELETE FROM {table} {where}")

    def definition(self):
        return self.pick(f"ALTER TABLE t ADD CONSTRAINT given NOT NULL v {self.pick('', 'NOT VALID')}",
                         "ALTER TABLE t VALIDATE CONSTRAINT given", "ALTER TABLE t DROP CONSTRAINT given",
                         "ALTER TABLE t ALTER v DROP NOT NULL", "ALTER TABLE t ALTER v SET NOT NULL",
                         f"ALTER TABLE t ALTER g SET EXPRESSION AS (k {self.pick('+', '-', '*')} v)",
                         f"ALTER TABLE child ALTER CONSTRAINT covered {self.pick('ENFORCED', 'ENFORCED', 'NOT ENFORCED')}")

    def statement(self):
        return self.pick(self.write, self.merge, self.json_query, self.json_query, self.temporal, self.temporal, self.definition)()


class Extras(Grammar):
    """Extensions, binary cursors, uuidv7 and MAINTAIN."""

    schema = """CREATE EXTENSION btree_gin; CREATE EXTENSION tablefunc; CREATE EXTENSION earthdistance CASCADE; CREATE ROLE keeper;
        CREATE TABLE place (k int PRIMARY KEY, kind int, size int, tags int[], at cube, id uuid DEFAULT uuidv7());
        CREATE INDEX ON place USING gin (size, tags); CREATE INDEX ON place USING gist (at)"""
    contents = "SELECT k, kind, size, tags, at, uuid_extract_version(id), has_table_privilege('keeper', 'place', 'MAINTAIN') FROM place"

    def earth(self):
        return f"ll_to_earth({self.number() * 11}, {self.number() * 23})"

    def cube(self):
        return f"cube(ARRAY[{self.number()}, {self.number()}], ARRAY[{self.number()}, {self.number()}])"

    def write(self):
        row = f"{self.random.randrange(30)}, {self.number() % 3}, {self.value()}, ARRAY[{self.number()}, {self.number()}], {self.cube()}"
        return self.pick(*[f"INSERT INTO place VALUES ({row})"] * 2, f"DELETE FROM place WHERE k < 15 AND {self.condition()}",
                         f"UPDATE place SET size = {self.value()}, at = {self.cube()}, id = DEFAULT WHERE {self.condition()}")

    def condition(self):
        size = f"size {self.pick('=', '<', '>=')} {self.number()}"
        return self.pick(size, f"{size} AND tags @> '{{{self.number()}}}'", f"at {self.pick('&&', '@>', '<@')} {self.cube()}",
                         f"earth_box({self.earth()}, 4e6) @> ll_to_earth(k, size * 20)")

    def read(self):
        rows = f"FROM place WHERE {self.condition()}"
        categories = self.pick("", ", 'SELECT generate_series(0, 2)'")
        return self.pick(f"SELECT k, round(earth_distance(ll_to_earth(k, size), {self.earth()})), at <-> {self.cube()} {rows}",
                         f"SELECT * FROM crosstab($$SELECT size, kind, k {rows} ORDER BY 1, 2, 3$${categories}) c (size int, a int, b int, c int)",
                         f"DECLARE c BINARY CURSOR FOR SELECT k, size, tags {rows} ORDER BY k; FETCH {self.number() + 1} c; CLOSE c")

    def maintain(self):
        privilege = self.pick("MAINTAIN ON place", "pg_maintain")
        return self.pick(f"GRANT {privilege} TO keeper", *[f"REVOKE {privilege} FROM keeper"] * 2,
                         f"SET LOCAL ROLE keeper; {self.pick('LOCK', 'REINDEX TABLE', 'TRUNCATE')} place")

    def statement(self):
        return self.pick(self.write, self.write, self.read, self.read, self.maintain)()


def outcome(client, text):
    """Which of several possible errors comes first depends on the order of the rows."""
    answer = client.run(text)
    if error_of(answer):
        return "an internal error" if error_of(answer)[:2] in ("XX", "0A") else "an error"
    return sorted(repr(m.columns()) if m.kind == "D" else repr(m.body) for m in answer if m.kind in "DC")


def compare(ours, theirs, seed, count, make_grammar=Grammar):
    grammar, history, succeeded = make_grammar(seed), [], 0
    for client in (ours, theirs):
        client.rows(grammar.schema)
    for _ in range(count):
        history.append(grammar.statement())
        for text in [history[-1]] + [grammar.contents] * (not history[-1].startswith("SELECT")):
            found, wanted = outcome(ours, text), outcome(theirs, text)
            if found != wanted or found == "an internal error":
                print(";\n".join(history), f"\nseed {seed}: {text}\n  gives {found}\n  not   {wanted}")
                return False
            succeeded += text != grammar.contents and found != "an error"
    print(f"{succeeded} of {count} statements succeeded")
    return succeeded > count // 3


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--reference", choices=["postgres", "sharded"], required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--statements", type=int, default=200)
    options = parser.parse_args()
    reference = (postgres.version_18() if options.reference == "postgres"
                 else ShardedServer(options.program, "--postgres-version=18"))
    with reference as peer, Server(options.program, "--postgres-version=18") as server:
        with Client(server) as ours, Client(peer) as theirs:
            passed = (compare(ours, theirs, options.seed, options.statements)
                      and compare(ours, theirs, options.seed, options.statements // 2, Extras))
    print(f"{int(passed)} passed, {int(not passed)} failed")
    return not passed


if __name__ == "__main__":
    sys.exit(main())
