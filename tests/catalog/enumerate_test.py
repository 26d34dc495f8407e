#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists everything in PostgreSQL 15's catalog, and requires each entry to be the same in ours or to stand in gaps.py.

An entry is a line of text: a relation, column, type, function, operator, cast, operator class or setting; a type's binary form; or a
row that a view shows about the objects of fixture.sql. A pattern of gaps.py that matches nothing fails too.

    tests/catalog/enumerate_test.py DBASPOT [--list]     --list counts the entries of each gap
"""

import os
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parent / name) for name in ("server", "tools", "functions")]

from gaps import NOT_BUILT, OUT_OF_SCOPE  # noqa: E402
from postgres import Postgres  # noqa: E402
from samples import EDGES, RARE  # noqa: E402
from wire import Client, Server, bind, error_of, execute, message, parse  # noqa: E402

SIGNATURE = "proname || '(' || array_to_string(proargtypes::oid[]::regtype[], ',') || ')'"
RELATIONS = "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname IN ('pg_catalog', 'information_schema')"
# Each query gives the entry, and in a second column what PostgreSQL uses it for, which only the patterns of gaps.py see.
LISTS = {
    "relation": f"SELECT concat_ws(' ', relname, relkind, relisshared, reltype <> 0), '' {RELATIONS}",
    "column": f"""SELECT concat_ws(' ', relname || '.' || attname, attnum, atttypid::regtype), '' FROM pg_attribute,
        (SELECT c.oid, relname {RELATIONS} AND relkind <> 'i') c WHERE attrelid = c.oid""",
    "type": "SELECT concat_ws(' ', typname, typtype, typcategory, typlen, typarray <> 0, typreceive <> 0, typsend <> 0), '' FROM pg_type",
    "function": f"""SELECT concat_ws(' ', {SIGNATURE}, prokind, CASE WHEN proretset THEN 'setof' END, prorettype::regtype), concat_ws(' ',
        CASE WHEN oid IN (SELECT amproc FROM pg_amproc) THEN '#index' END, CASE WHEN oid IN (SELECT castfunc FROM pg_cast) THEN '#cast' END,
        CASE WHEN oid IN (SELECT unnest(ARRAY[aggtransfn, aggfinalfn, aggcombinefn, aggminvtransfn, aggmtransfn, aggmfinalfn])::oid
                          FROM pg_aggregate) THEN '#aggregate' END) FROM pg_proc""",
    "names": f"SELECT {SIGNATURE} || ' ' || proargnames::text, '' FROM pg_proc WHERE proargnames IS NOT NULL",
    "operator": "SELECT format('%s(%s,%s) %s', oprname, oprleft::regtype, oprright::regtype, oprresult::regtype), '' FROM pg_operator",
    "cast": "SELECT format('(%s,%s) %s', castsource::regtype, casttarget::regtype, castcontext), '' FROM pg_cast",
    "opclass": "SELECT format('%s %s (%s)', amname, opcname, opcintype::regtype), '' FROM pg_opclass JOIN pg_am m ON m.oid = opcmethod",
    "setting": "SELECT name, '' FROM pg_settings",
}
# What the catalog says about the fixture, beside information_schema. Rows count if they contain "fx".
FACTS = [
    """SELECT i.type, i.schema, i.name, identity, a.object_names, a.object_args, (g.classid, g.objid, g.objsubid) = (d.classid, d.objid, d.objsubid)
       FROM (SELECT classid, objid, 0 AS objsubid FROM pg_depend WHERE objid >= 16384 AND deptype <> 'i' AND classid <> 1247
             UNION SELECT refclassid, refobjid, refobjsubid FROM pg_depend WHERE refobjid >= 16384) d,
            pg_identify_object(d.classid, d.objid, d.objsubid) i, pg_identify_object_as_address(d.classid, d.objid, d.objsubid) a,
            pg_get_object_address(a.type, a.object_names, a.object_args) g WHERE identity ~ 'fx'""",
    """SELECT relname, attname, attnum, atttypid::regtype, attcollation, attnotnull FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
       WHERE relnamespace = 'fx'::regnamespace""",
    "SELECT oid::regclass, relkind, relnatts, relpages > 0 AND relkind <> 'i', reltuples, xmax, xmin IS NULL FROM pg_class WHERE relnamespace = 'fx'::regnamespace",
    """SELECT starelid::regclass, staattnum, stanullfrac, stadistinct, stakind1, stakind2, staop1, stanumbers1, stavalues1::text
       FROM pg_statistic WHERE starelid = 'fx.counted'::regclass""",
    """SELECT relname, attname, information_schema._pg_truetypid(a, t)::regtype, information_schema._pg_truetypmod(a, t), l.*
       FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid JOIN pg_type t ON t.oid = atttypid, LATERAL (SELECT
       information_schema._pg_char_max_length(atttypid, atttypmod), information_schema._pg_char_octet_length(atttypid, atttypmod),
       information_schema._pg_numeric_precision(atttypid, atttypmod), information_schema._pg_numeric_precision_radix(atttypid, atttypmod),
       information_schema._pg_numeric_scale(atttypid, atttypmod), information_schema._pg_datetime_precision(atttypid, atttypmod),
       information_schema._pg_interval_type(atttypid, atttypmod)) l WHERE relname = 'fx_table' AND attnum > 0""",
    """SELECT indexrelid::regclass, (information_schema._pg_expandarray(indkey)).*, information_schema._pg_index_position(indexrelid, 2::int2)
       FROM pg_index WHERE indrelid >= 16384""",
    "SELECT 'fx', * FROM pg_sequence_parameters('fx.fx_sequence'::regclass)",
    "SELECT 'fx', pg_stat_get_live_tuples('fx.counted'::regclass), pg_stat_get_dead_tuples(0), pg_stat_get_numscans(0), pg_stat_get_last_vacuum_time(0)",
    """SELECT 'fx', r, has_parameter_privilege(r, 'work_mem', 'ALTER SYSTEM'), has_table_privilege(r, 'pg_class', 'DELETE'),
       has_table_privilege(r, 'pg_statistic', 'SELECT'), makeaclitem(r::regrole, 10, 'temp', true) FROM unnest('{postgres,fx_user}'::name[]) r""",
    "SELECT 'fx', n, pg_encoding_max_length(n) FROM unnest('{0,1,4,6,8,35,39,99}'::int[]) n",
]
VALUES = EDGES | RARE | {
    "aclitem": ["=r/postgres"], "cid": ["7"], "int2vector": ["1 2"], "refcursor": ["c"], "void": [""], "cstring": ["a"], "regproc": ["now"],
    "regprocedure": ["abs(int4)"], "regoper": ["||/"], "regoperator": ["=(int4,int4)"], "regclass": ["pg_class"], "regtype": ["int4"],
    "regconfig": ["simple"], "regdictionary": ["simple"], "regnamespace": ["pg_catalog"], "regrole": ["postgres"]}
SYNC = message("S")


def rows_of(client, label, sql):
    """Oids in generated names are left out."""
    answer = client.run(sql)
    if error_of(answer):
        return {f"rows {label} {error_of(answer)}": ""}
    texts = ("|".join("" if v is None else v.decode() for v in m.columns()) for m in answer if m.kind == "D")
    return {f"rows {label} " + re.sub(r"\d{5,}(?=[|_]|$)", "N", text): "" for text in texts if "fx" in text}


def binary_forms(client, name, oid):
    """A value and an array of it in binary, and what the server reads from the value's bytes."""
    value = "'" + VALUES[name][-1].replace("'", "''") + f"'::\"{name}\"" if name in VALUES else f'NULL::"{name}"'
    for suffix, expression in (("", value), ("[]", f"ARRAY[{value}]")):
        client.send(parse(f"SELECT {expression}"), bind(results=[1]), execute(), SYNC)
        answer = client.until_ready()
        if error_of(answer):
            continue
        sent = next(m for m in answer if m.kind == "D").columns()[0]
        client.send(parse(f'SELECT $1::"{name}"{suffix}::text', types=[0 if suffix else oid]), bind([sent], formats=[1]), execute(), SYNC)
        read = [m.columns() for m in client.until_ready() if m.kind == "D"]
        yield f"binary {name}{suffix} {sent and sent.hex()} {read}"


def entries(client, types, views):
    found = {f"{kind} {entry}": use for kind, sql in LISTS.items() for entry, use in client.rows(sql)}
    found |= {form: "" for name, oid in types for form in binary_forms(client, name, int(oid))}
    client.rows((HERE / "fixture.sql").read_text())
    for schema, view in views:
        if schema == "information_schema":
            found |= rows_of(client, view, f"SELECT * FROM {schema}.{view} v WHERE v::text ~ 'fx'")
        if error_of(client.run(f"SELECT FROM {schema}.{view} LIMIT 1")) is None:
            found[f"readable {view}"] = ""
    for number, sql in enumerate(FACTS):
        found |= rows_of(client, f"fact{number}", sql)
    return found


def broken_routines(client):
    """The built-in functions in SQL or PL/pgSQL are compiled only when they are called."""
    listed = """SELECT pronamespace::regnamespace || '.' || quote_ident(proname), array_to_string(proargtypes::oid[]::regtype[], '|') FROM pg_proc
        WHERE oid < 16384 AND prolang NOT IN (12, 13) AND provolatile <> 'i' AND prorettype <> 'trigger'::regtype"""
    values = {"text": "'select'", "text[]": "'{a}'", "name": "'postgres'", "regconfig": "'simple'", "date": "'2024-02-29'",
              "time without time zone": "'12:00'"}
    for name, kinds in client.rows(listed):
        call = f"{name}({', '.join(values.get(kind, chr(39) + '1' + chr(39)) + '::' + kind for kind in kinds.split('|') if kind)})"
        if error_of(client.run(f"SELECT * FROM {call}")) in ("42703", "42883", "42P13", "42804", "42702", "42725", "42846", "XX000", "0A000"):
            yield call


def main():
    with Postgres() as peer, Server(os.path.abspath(sys.argv[1])) as server, Client(server) as client, Client(peer) as reference:
        types = reference.rows("SELECT typname, oid FROM pg_type WHERE typsend <> 0 AND typtype <> 'c' AND oid < 10000 AND typname !~ '^(_|any|record|unknown)'")
        views = reference.rows(f"SELECT nspname, relname {RELATIONS} AND relkind <> 'i'")
        ours, theirs = entries(client, types, views), entries(reference, types, views)
        problems = [f"cannot be called: {call}" for call in broken_routines(client)]
        client.send(parse("SELECT $1::pg_type", types=[4000]), SYNC)
        if error_of(client.until_ready()) != "42704":
            problems.append("a parameter's unknown type is accepted")
    missing = {f"{entry} {use}".strip() for entry, use in theirs.items() if entry not in ours}
    # The names of a function that is missing altogether are no further gap.
    absent = {entry.split(" ", 1)[1].partition(")")[0] for entry in missing if entry.startswith("function ")}
    missing = {entry for entry in missing if not entry.startswith("names ") or entry.split(" ", 1)[1].partition(")")[0] not in absent}
    missing |= {"extra " + entry for entry in ours if entry.startswith("rows ") and entry not in theirs}
    passed = len(theirs.keys() & ours.keys())
    for table in (OUT_OF_SCOPE, NOT_BUILT):
        for reason, pattern in table.items():
            matched = set(filter(re.compile(pattern).match, missing))
            missing -= matched
            problems += [] if matched else [f"no longer a gap: {reason}"]
            if "--list" in sys.argv:
                print(f"{'not built' if table is NOT_BUILT else 'out of scope'}: {reason}: {len(matched)}")
    problems += sorted(missing)
    print(*(f"FAIL {problem}" for problem in problems), f"{passed} passed, {len(problems)} failed", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
