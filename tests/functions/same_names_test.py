#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Gives a user's function or aggregate the name of a built-in one, and compares calls of that name with PostgreSQL 15's.

    tests/functions/same_names_test.py DBASPOT
"""

import itertools
import os
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path[1:1] = [str(Path(__file__).resolve().parent.parent / name) for name in ("server", "tools")]

from postgres import Postgres  # noqa: E402
from wire import Client, Server, error_of  # noqa: E402

SETUP = """CREATE SCHEMA own; CREATE TABLE t (i int, s text); INSERT INTO t VALUES (1, 'a'), (2, 'b'), (2, 'c');
    CREATE FUNCTION step(int) RETURNS int LANGUAGE sql RETURN $1 + 100;
    CREATE FUNCTION step(int, anyelement) RETURNS int LANGUAGE sql AS 'SELECT $1 + 100';
    CREATE FUNCTION step(int, int, int) RETURNS int LANGUAGE sql RETURN $1 + 100"""
# Plain and set-returning functions, aggregates, window functions, and one that is also an ordered-set aggregate.
NAMES = ("abs", "length", "pi", "mod", "generate_series", "count", "sum", "max", "array_agg", "string_agg", "row_number", "ntile",
         "first_value", "rank", "percentile_disc", "unheard_of")
PARAMETERS = ("", "int", "text", "int, int")
PATHS = ("public, own", "own, pg_catalog, public")
ARGUMENTS = ("", "*", "i", "s", "i::numeric", "i, i", "s, s")
QUERIES = [*(f"SELECT {{}}({arguments}){clause} FROM t" for arguments in ARGUMENTS for clause in ("", " OVER (ORDER BY i, s)")),
           "SELECT {}(DISTINCT i) FROM t", "SELECT {}(i) FILTER (WHERE i > 1) FROM t", "SELECT i FROM t WHERE {}(i) IS NOT NULL",
           # No routine fits these types. If one did, PostgreSQL would refuse the call, while we use the built-in aggregate.
           "SELECT {}(1::int8) WITHIN GROUP (ORDER BY i::int8) FROM t", "SELECT {}(1) WITHIN GROUP (ORDER BY i > 1) FROM t",
           "SELECT {}(min(i)) FROM t", "SELECT (SELECT {}(i)) FROM t",
           "SELECT {}((SELECT min(i) FROM t)) FROM t", "SELECT {}(generate_series(1, 2))",
           "SELECT * FROM ROWS FROM ({}(1, 2), generate_series(1, 3))"]
NAMED = ("make_date", ("year int, month int, day int", "year int, month int, day text", "a int, b int, c int"),
         [f"SELECT {{}}({arguments})" for arguments in ("day => 3, month => 2, year => 2001", "2001, day => '3'::text, month => 2",
                                                        "a => 2001, b => 2, c => 3", "2001, 2, 3")])

# An extension's functions and operators have the place of its schema in the search path.
EXTENSIONS = "CREATE SCHEMA ext; " + "".join(
    f"CREATE EXTENSION {name} SCHEMA ext; " for name in ("pg_trgm", "citext", "hstore", "pgcrypto", "unaccent", "fuzzystrmatch"))
EXTENSION_PATHS = ("own, ext", "ext, own", "own, pg_catalog, ext", "ext, pg_catalog, own", "own")
EXTENSION_CALLS = {("similarity", "text, text"): "s, s", ("levenshtein", "text, text"): "s, 'b'", ("unaccent", "text"): "s",
                   ("akeys", "ext.hstore"): "ext.hstore(s, s)", ("digest", "text, text"): "s, 'md5'",
                   ("strpos", "ext.citext, ext.citext"): "s::ext.citext, s::ext.citext", ("max", "ext.citext"): "s::ext.citext"}


def function(name, parameters):
    """Not in SQL: PostgreSQL would inline it, and drop a set-returning argument that it does not use."""
    return f"CREATE FUNCTION own.{name}({parameters}) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN -7; END'"


def aggregate(name, parameters):
    return f"CREATE AGGREGATE own.{name}({parameters or '*'}) (sfunc = public.step, stype = int, initcond = '0')"


def cases():
    """The definitions, the name, the queries and the search paths."""
    for name, parameters in itertools.product(NAMES, PARAMETERS):
        yield function(name, parameters), name, QUERIES, PATHS
        yield aggregate(name, parameters), name, QUERIES, PATHS
    for name in NAMES:
        yield f"{function(name, 'int')}; {aggregate(name, 'text')}", name, QUERIES, PATHS
        yield f"{function(name, 'text')}; {aggregate(name, 'int')}", name, QUERIES, PATHS
    for parameters in NAMED[1]:
        yield function(NAMED[0], parameters), NAMED[0], NAMED[2], PATHS
    operator = (f"{function('f', 'text, text')}; CREATE OPERATOR own.% (function = own.f, leftarg = text, rightarg = text)", "",
                ["SELECT s % s FROM public.t", "SELECT s::varchar % s::varchar FROM public.t"], EXTENSION_PATHS)
    yield operator
    yield EXTENSIONS + operator[0], *operator[1:]
    for (name, parameters), arguments in EXTENSION_CALLS.items():
        yield function(name, parameters), name, [f"SELECT {{}}({arguments}) FROM public.t"], EXTENSION_PATHS
    yield aggregate("max", "ext.citext"), "max", ["SELECT {}(s::ext.citext) FROM public.t"], EXTENSION_PATHS


def outcome(client, query):
    """Where a call is wrong in two ways, either error may come first."""
    answer = client.run(query)
    error = error_of(answer)
    return ("refused" if error[:2] in ("42", "0A") else error) if error else sorted(repr(m.columns()) for m in answer if m.kind == "D")


def main():
    passed, failures = 0, []
    with Postgres() as peer, Server(os.path.abspath(sys.argv[1])) as server, Client(server) as ours, Client(peer) as theirs:
        def both(text):
            ours.rows(text)
            theirs.rows(text)

        both(SETUP)
        for definitions, name, queries, paths in cases():
            both(f"DROP SCHEMA own CASCADE; CREATE SCHEMA own; {definitions}")
            for path, written in (*((path, name) for path in paths), (paths[0], f"own.{name}")):
                both(f"SET search_path = {path}")
                for query in (query.format(written) for query in queries):
                    got, wanted = outcome(ours, query), outcome(theirs, query)
                    passed += got == wanted
                    if got != wanted:
                        failures.append(f"FAIL {definitions}; SET search_path = {path}; {query}: {got}, not {wanted}")
    print(*failures, f"{passed} passed, {len(failures)} failed", sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
