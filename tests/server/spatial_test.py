#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The extension postgis: its index against table scans on generated values, cancellation, isolation and dumps.

    tests/server/spatial_test.py DBASPOT [TEST...]
"""

import contextlib
import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "spatial"))
sys.dont_write_bytecode = True

from shapes import KINDS, Shapes
from wire import Client, Server, error_of, expect, main

ROWS = 1500
PLANE = ("v && {q}", "{q} ~ v", "v ~= {q}", "ST_Intersects({q}, v)", "ST_Contains({q}, v)", "ST_Covers(v, {q})", "ST_DWithin(v, {q}, {r})")
EARTH = ("v && {q}", "ST_Intersects(v, {q})", "ST_DWithin({q}, v, {r} * 1e5)", "ST_DWithin(v, {q}, {r} * 1e6, false)")


@contextlib.contextmanager
def spatial(program):
    with Server(program, "--autovacuum", "off") as server, Client(server) as client:
        client.rows("CREATE EXTENSION postgis")
        yield server, client


def compare_with_scans(client, kind, conditions, shape):
    values = [shape() for _ in range(ROWS)]
    client.rows(f"CREATE TABLE plain (id int PRIMARY KEY, v {kind}); CREATE TABLE t (LIKE plain INCLUDING ALL);"
                f"INSERT INTO plain VALUES (-1, NULL), {', '.join(f'({i}, {v!r})' for i, v in enumerate(values))};"
                "INSERT INTO t SELECT * FROM plain WHERE id % 2 = 0; CREATE INDEX ON t USING gist (v);"
                "INSERT INTO t SELECT * FROM plain WHERE id % 2 <> 0; ANALYZE; SET dbaspot.fast_paths = force")
    found = 0
    for turn in range(24):
        operand = f"'{values[turn] if turn % 2 else shape()}'::{kind}"
        tails = [f"WHERE {condition.format(q=operand, r=turn / 8)} ORDER BY id" for condition in conditions]
        for tail in (*tails, f"ORDER BY v <-> {operand}, id LIMIT 7"):
            expected = client.rows(f"SELECT id FROM plain {tail}")
            expect(client.rows(f"SELECT id FROM t {tail}") == expected, f"the index gives other rows: {tail}")
            expect("t_v_idx" in str(client.rows(f"EXPLAIN SELECT id FROM t {tail}")), f"the index is not used: {tail}")
            found += len(expected)
    expect(found > 300, f"the searches found only {found} rows")
    join = "SELECT a.id, b.id FROM plain a JOIN {} b ON ST_DWithin(a.v, b.v, 2) WHERE a.id < 20 ORDER BY 1, 2"
    expect(client.rows(join.format("t")) == client.rows(join.format("plain")), "a join through the index gives other rows")


def test_geometry_index(program):
    shapes = Shapes(1)
    pick = shapes.random

    def shape():
        centre = (pick.randrange(-40, 40), pick.randrange(-40, 40))
        return shapes.near(centre, 10 ** pick.uniform(-4, 1.3)).wkt(("POINT", "POINT", *KINDS[:6]), 0.01)
    with spatial(program) as (_, client):
        compare_with_scans(client, "geometry", PLANE, shape)


def test_geography_index_at_the_poles_and_the_antimeridian(program):
    shapes = Shapes(2)
    pick = shapes.random

    def shape():
        if pick.random() < 0.02:
            latitude = pick.choice((1, -1)) * pick.uniform(80, 89)
            return f"POLYGON(({','.join(f'{longitude} {latitude}' for longitude in (0, 120, -120, 0))}))"
        centre = pick.choice(((pick.uniform(170, 190), pick.uniform(-10, 10)), (pick.uniform(-180, 180), pick.uniform(78, 87)),
                              (pick.uniform(-180, 180), pick.uniform(-87, 87))))
        return shapes.near(centre, 10 ** pick.uniform(-3, 0.47)).wkt(("POINT", "POINT", *KINDS[:6]), 0.01)
    with spatial(program) as (_, client):
        compare_with_scans(client, "geography", EARTH, shape)


def test_searches_read_few_entries(program):
    """A search that gives up reads the table, and still finds the right rows."""
    with spatial(program) as (_, client):
        for kind, radius in (("geometry", 0.5), ("geography", 50000)):
            client.rows(f"""CREATE TABLE {kind}_t AS SELECT ST_Point(i % 173 / 3.0, i / 173 / 3.0)::{kind} AS v
                            FROM generate_series(1, 30000) i; CREATE INDEX ON {kind}_t USING gist (v); ANALYZE {kind}_t""")
            counts = f"SELECT seq_scan, idx_tup_read FROM pg_stat_user_tables JOIN pg_stat_user_indexes USING (relid, relname) WHERE relname = '{kind}_t'"
            client.rows("SELECT pg_stat_force_next_flush()")
            scans = client.value(counts)
            client.rows(f"SELECT v FROM {kind}_t ORDER BY v <-> 'POINT(20 30)' LIMIT 5")
            client.rows(f"SELECT v FROM {kind}_t WHERE ST_DWithin(v, 'POINT(20 30)', {radius}); SELECT pg_stat_force_next_flush()")
            after = client.rows(counts)[0]
            expect(after[0] == scans and int(after[1]) < 1000, f"{kind}: table scans and entries were {after}")


def test_degenerate_values_give_a_result_or_an_error(program):
    """Each function and operator of one or two values. GEOS would crash on some of these."""
    odd = ("POINT EMPTY", "POINT(1 1)", "POINT(NaN 1)", "POINT(1e308 -1e308)", "LINESTRING EMPTY", "LINESTRING(1 1, 1 1)",
           "POLYGON EMPTY", "POLYGON((0 0, 0 0, 0 0, 0 0))", "POLYGON((0 0, 2 2, 2 0, 0 2, 0 0))", "MULTIPOINT(EMPTY, 1 1)",
           "MULTIPOLYGON Z (EMPTY, ((0 0 0, 3 0 0, 0 3 NaN, 0 0 0)))", "MULTILINESTRING M ((0 0 1, 180 0 2), EMPTY)",
           "GEOMETRYCOLLECTION(GEOMETRYCOLLECTION EMPTY, POINT EMPTY, MULTIPOINT(5 5), LINESTRING(0 0, 1 90))",
           'SRID=0;{"type": "LineString", "coordinates": [[1, 1]]}', 'SRID=0;{"type": "Polygon", "coordinates": [[[0, 0], [1, 1]]]}',
           "01030000000200000000000000" + "01000000" + "00" * 16)  # an empty shell with a hole
    others = {"double precision": ("0", "0.5", "'NaN'"), "integer": ("-1", "2")}
    with spatial(program) as (_, client):
        client.rows("CREATE TABLE odd (v geometry); INSERT INTO odd VALUES " + ", ".join(f"('{v}')" for v in odd))
        client.rows("""CREATE FUNCTION try(call text) RETURNS int LANGUAGE plpgsql AS $$
            DECLARE r record; results int := 0;
            BEGIN
                FOR r IN SELECT a.v AS a, b.v AS b FROM odd a, odd b WHERE call LIKE '%$2%' OR a.v = b.v LOOP
                    BEGIN
                        EXECUTE 'SELECT ' || call USING r.a, r.b;
                        results := results + 1;
                    EXCEPTION WHEN invalid_parameter_value THEN
                    END;
                END LOOP;
                RETURN results;
            END $$""")
        signatures = client.rows(r"""SELECT proname, oidvectortypes(proargtypes) FROM pg_proc WHERE proname LIKE 'st\_%'
            AND prokind = 'f' AND oidvectortypes(proargtypes) ~ '^geo(metry|graphy)(, (geo(metry|graphy)|double precision|integer))*$'""")
        calls = ["ST_Union(ARRAY[$1, $2])", "ST_Buffer($1, 1)", "ST_AsGeoJSON($1)", "ST_AsSVG($1)", "ST_AsGML($1)", "$1 <-> $2",
                 "ST_Distance($1::geography, $2::geography)", "ST_Area($1::geography)"]
        for name, types in signatures:
            for turn in range(3 if "double" in types else 1):
                values = [others[t][turn % len(others[t])] if t in others else f"${min(i + 1, 2)}::{t}" for i, t in enumerate(types.split(", "))]
                calls.append(f"{name}({', '.join(values)})")
        results = sum(int(client.value(f"SELECT try($call${call}$call$)")) for call in calls)
        expect(len(calls) > 100 and results > 5000, f"{len(calls)} calls gave only {results} results")


def test_serializable_searches_conflict_with_new_values(program):
    with spatial(program) as (server, first), Client(server) as second:
        first.rows("""CREATE TABLE t (id int PRIMARY KEY, v geometry); CREATE INDEX ON t USING gist (v);
                      INSERT INTO t SELECT i, ST_Point(i + 100, 0) FROM generate_series(10, 3000) i; ANALYZE t""")
        for client in (first, second):
            client.rows("BEGIN ISOLATION LEVEL SERIALIZABLE")
            expect(client.value("SELECT count(*) FROM t WHERE ST_DWithin(v, 'POINT(0 0)', 5)") == "0", "the place is taken")
        # No value of their size class is in the index yet.
        first.rows("INSERT INTO t VALUES (1, 'LINESTRING(0 0, 1 1)'); COMMIT")
        state = error_of(second.run("INSERT INTO t VALUES (2, 'LINESTRING(0 1, 1 0)'); COMMIT"))
        expect(state == "40001", f"both transactions took the place: {state}")


def test_long_computations_are_cancelled(program):
    """Each would take minutes."""
    with spatial(program) as (_, client):
        client.rows("""CREATE TABLE t AS SELECT ST_MakeLine(ST_Point(sin(i * 1.1), cos(i * 1.7)) ORDER BY i) AS v
                       FROM generate_series(1, 60000) i; SET statement_timeout = 100""")
        for call in ("ST_Distance(v, ST_Translate(v, 5, 0))", "ST_UnaryUnion(v)"):
            expect(error_of(client.run(f"SELECT {call} FROM t")) == "57014", f"{call} is not cancelled")


def test_privileges(program):
    with Server(program) as server, Client(server) as admin:
        admin.rows("CREATE ROLE keeper LOGIN; CREATE ROLE reader LOGIN")
        admin.rows("CREATE DATABASE maps OWNER keeper")
        with Client(server, user="keeper", database="maps") as keeper, Client(server, user="reader", database="maps") as reader:
            expect(error_of(reader.run("CREATE EXTENSION postgis")) == "42501", "anyone can install it")
            keeper.rows("CREATE EXTENSION postgis; CREATE TABLE t (v geometry); INSERT INTO spatial_ref_sys (srid) VALUES (990001)")
            expect(reader.value("SELECT count(*) FROM spatial_ref_sys WHERE srid IN (4326, 990001)") == "2", "systems are hidden")
            expect(reader.value("SELECT count(*) FROM geometry_columns") == "0", "an unreadable table is listed")
            for text in ("DELETE FROM spatial_ref_sys", "SELECT AddGeometryColumn('t', 'w', 0, 'POINT', 2)"):
                expect(error_of(reader.run(text)) == "42501", f"a reader may run {text}")
            keeper.rows("SELECT DropGeometryColumn('t', 'v'); DELETE FROM spatial_ref_sys WHERE srid = 990001; DROP EXTENSION postgis")


def test_dump_and_restore(program):
    contents = """SELECT t::text FROM t UNION ALL SELECT c::text FROM near c UNION ALL SELECT indexdef FROM pg_indexes
        WHERE tablename = 't' UNION ALL SELECT concat(f_table_name, f_geometry_column, srid, type) FROM geometry_columns
        UNION ALL SELECT proj4text FROM spatial_ref_sys WHERE srid = 990001 ORDER BY 1"""
    with spatial(program) as (server, client):
        client.rows("""CREATE TABLE t (a geometry(PointZ, 3857) DEFAULT 'POINT(1 2 3)', b geography(Polygon), c geometry[],
                           d geometry GENERATED ALWAYS AS (ST_Force2D(a)) STORED CHECK (ST_IsValid(d)));
                       CREATE INDEX ON t USING gist (a gist_geometry_ops_nd); CREATE INDEX ON t USING gist (b);
                       CREATE VIEW near AS SELECT ST_Transform(a, 4326)::geometry(PointZ, 4326) AS p FROM t;
                       INSERT INTO t (b, c) VALUES ('POLYGON((0 0, 1 0, 1 1, 0 0))', ARRAY['POINT EMPTY'::geometry, 'POINT(1 1)']);
                       INSERT INTO spatial_ref_sys (srid, proj4text) VALUES (990001, '+proj=merc')""")
        client.rows("CREATE DATABASE restored")
        where = ("-h", "127.0.0.1", "-p", str(server.port), "-U", "postgres")
        dump = subprocess.run(["pg_dump", *where, "postgres"], capture_output=True, text=True, check=True).stdout
        expect("CREATE VIEW public.geometry_columns" not in dump, "the dump has the extension's own objects")
        # A dump of PostGIS has this statement.
        dump += "COPY public.spatial_ref_sys (srid, auth_name, auth_srid, srtext, proj4text) FROM stdin;\n\\.\n"
        subprocess.run(["psql", *where, "-Xq", "-v", "ON_ERROR_STOP=1", "restored"], input=dump, text=True, check=True,
                       stdout=subprocess.DEVNULL)
        with Client(server, database="restored") as restored:
            expect(restored.rows(contents) == client.rows(contents), "the restored database differs")


if __name__ == "__main__":
    main()
