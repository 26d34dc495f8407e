#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random histories on a table that is partitioned by ranges or under a nondeterministic collation. Its partitions leave,
lose their check, and are attached again. Each history ends with a dump, which must restore on the other server.

    tests/postgres18/keys_test.py PROGRAM --reference postgres|sharded [--seed N] [--histories N]

The reference `postgres` is PostgreSQL 15; `sharded` is a cluster of ours."""

import argparse
import os
import re
import subprocess
import sys

from peer import postgres
from random_test import Grammar, compare, outcome
from sharded import ShardedServer
from wire import Client, Server

WORDS = ["a", "A", "á", "ab", "AB", "b", "B", "ss", "ß", "z", "Z", "", "ı", "I"]
HASHED = [f"FOR VALUES WITH (MODULUS 3, REMAINDER {n})" for n in range(3)]
LAYOUTS = [("LIST (k)", ["FOR VALUES IN ('a', 'SS', NULL)", "FOR VALUES IN ('B', 'z')", "DEFAULT"]),
           ("RANGE (k)", ["FOR VALUES FROM ('A') TO ('b')", "FOR VALUES FROM ('B') TO ('Z')", "DEFAULT"]),
           ("HASH (k)", HASHED), ("HASH (r)", HASHED), ("HASH (r, k)", HASHED)]
EMPTY = "DROP SCHEMA public CASCADE; CREATE SCHEMA public"


class Keys(Grammar):
    contents = " UNION ALL ".join(["SELECT 0, v::text FROM v", "SELECT attnum, attacl::text FROM pg_attribute WHERE attrelid = 't'::regclass",
                                   *(f"SELECT {n}, t{n}::text FROM t{n}" for n in range(3))])

    def __init__(self, seed):
        super().__init__(seed)
        key, self.bounds = LAYOUTS[seed % len(LAYOUTS)]
        # PostgreSQL 15 hashes the padding of a char(n) under such a collation, although equality ignores it.
        text = self.pick("text", "varchar(4)", "text" if self.bounds is HASHED else "char(3)")
        self.schema = f"""{EMPTY};
            CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level{self.pick(1, 2)}', deterministic = false);
            CREATE TABLE t (n int CONSTRAINT small CHECK (n < 7), k {text} COLLATE loose,
                r int4range, p point DEFAULT '(0,0)', c regcollation DEFAULT 'loose') PARTITION BY {key};
            CREATE FUNCTION step(bigint, int[]) RETURNS bigint LANGUAGE sql AS 'SELECT $1 + hash_array($2)';
            CREATE AGGREGATE digest(VARIADIC int[]) (sfunc = step, stype = bigint, initcond = 0);
            CREATE VIEW v AS SELECT digest(n, hash_range(r)) FROM t;
            GRANT SELECT (n, tableoid) ON t TO PUBLIC;
            """ + "".join(f"CREATE TABLE t{n} PARTITION OF t {bound};" for n, bound in enumerate(self.bounds))

    def word(self):
        return self.pick("NULL", *(f"'{word}'" for word in WORDS))

    def condition(self):
        collation = self.pick("", "", ' COLLATE "C"')
        return self.pick(*[f"k {self.pick('=', '=', '<>', '<', '>=')} {self.word()}{collation}"] * 3, f"k IN ({self.word()}, {self.word()})",
                         f"k = ANY ('{{{self.pick('a', 'Z')}, b}}')", "k IS NULL", f"r = {self.period()}", f"n = {self.number()}")

    def write(self):
        insert = f"INSERT INTO {self.pick('t', 't', 't', 't0', 't1', 't2')} VALUES ({self.number()}, {self.word()}, {self.period()})"
        change = self.pick(f"k = {self.word()}", "k = upper(k)", f"r = {self.period()}", f"p[n % 2] = {self.value()}", """c = '"C"'""")
        return self.pick(*[insert] * 5, f"UPDATE t SET {change} WHERE {self.condition()}", f"DELETE FROM t WHERE n > 4 AND {self.condition()}")

    def read(self):
        query = f"SELECT n, k, tableoid::regclass::text AS part FROM t WHERE {self.condition()}"
        return self.pick(query, query, f"SELECT digest(n, {self.value()}), digest(VARIADIC ARRAY[n]) FROM t WHERE {self.condition()}",
                         f"DO $$ BEGIN EXECUTE $q$EXPLAIN ANALYZE CREATE TABLE made AS {query}$q$; END $$; TABLE made; DROP TABLE made")

    def definition(self):
        """PostgreSQL attaches no table whose check is NOT VALID, so that is left only where a row breaks it."""
        n, value = self.pick(0, 1, 2), self.pick(1, 2, 9)
        return (f"ALTER TABLE t DETACH PARTITION t{n}; ALTER TABLE t{n} DROP CONSTRAINT small; "
                f"INSERT INTO t{n} VALUES ({value}, {self.word()}, {self.period()}); "
                f"ALTER TABLE t{n} ADD CONSTRAINT small CHECK (n < 7) {'NOT VALID' if value == 9 else ''}; "
                f"ALTER TABLE t ATTACH PARTITION t{n} {self.bounds[n]}")

    def statement(self):
        return self.pick(*[self.write] * 4, *[self.read] * 3, self.definition)()


def restores(source, target, ours, theirs):
    dump = subprocess.run([f"{postgres.BIN}/pg_dump", f"postgresql://postgres@127.0.0.1:{source.port}/postgres"],
                          check=True, stdout=subprocess.PIPE).stdout
    theirs.rows(EMPTY)
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", target.url], input=dump, check=True, stdout=subprocess.DEVNULL)
    return outcome(ours, Keys.contents) == outcome(theirs, Keys.contents)


def icu_of(program):
    return re.findall(r"libicuuc\.so\.\d+", subprocess.check_output(["ldd", program], text=True))[:1]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--reference", choices=["postgres", "sharded"], required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--histories", type=int, default=len(LAYOUTS))
    options = parser.parse_args()
    if options.reference == "postgres" and icu_of(options.program) != icu_of(f"{postgres.BIN}/postgres"):
        print("k is not hashed, since its hashes depend on the version of ICU, and PostgreSQL has another")
        LAYOUTS[:] = [("HASH (r)" if bounds is HASHED else key, bounds) for key, bounds in LAYOUTS]
    reference = postgres.Postgres() if options.reference == "postgres" else ShardedServer(options.program)
    with reference as peer, Server(options.program) as server, Client(server) as ours, Client(peer) as theirs:
        failed = [seed for seed in range(options.seed, options.seed + options.histories)
                  if not (compare(ours, theirs, seed, 60, Keys) and restores(server, peer, ours, theirs))]
    for seed in failed:
        print(f"FAIL seed {seed}")
    print(f"{options.histories - len(failed)} passed, {len(failed)} failed")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
