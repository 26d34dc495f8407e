#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The spatial functions on generated inputs, compared with Debian's PostGIS. Both servers must fail, or give the same
text. Numbers may differ in their last digits.

    tests/spatial/oracle_test.py PROGRAM [--seed N] [--rounds N]
"""

import argparse
import collections
import math
import pathlib
import re
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / "server"), str(TESTS / "tools")]
sys.dont_write_bytecode = True

from postgres import Postgres
from shapes import KINDS, Shapes
from wire import Client, Server

NUMBER = re.compile(r"(-?\d+(?:\.\d+)?(?:e[-+]?\d+)?)")


def calls(names, arguments, wrapper="{}"):
    return [wrapper.format(f"ST_{name}({arguments})") for name in names.split()]


def shapes(names, arguments):
    return calls(names, arguments, "ST_AsEWKT({})")


# In these, $a and $b are geometries, $p is a point, $l a line, and $n a number from 0 to 1.
FORMS = [
    "$a", "GeometryType($a)", "$a::box2d", "$a::box3d", "$a::jsonb", "to_json($a)", "ST_AsBinary($a, 'XDR')",
    "ST_GeomFromWKB(ST_AsBinary($a, 'XDR'), 3857)", "ST_GeomFromGeoJSON(ST_AsGeoJSON($a))", "ST_GeomFromEWKT(ST_AsEWKT($a, 4))",
    "ST_AsText($a, 3)", "ST_AsGeoJSON($a, 4, 4)", "ST_AsGML(3, $a, 5, 1)", "ST_AsSVG($a, 1, 3)", "$a::geometry(Polygon)",
    "$a::geometry(GeometryZ, 4326)", "ST_GeoHash($a, 7)",
    *calls("AsText AsEWKT AsBinary AsEWKB AsHexEWKB AsGeoJSON AsGML AsSVG GeoHash GeometryType SRID NDims Zmflag Dimension "
           "NPoints NumPoints NumGeometries NRings NumInteriorRings IsEmpty IsCollection IsPolygonCW IsPolygonCCW "
           "X Y Z M XMin YMax ZMax Area Length 3DLength Perimeter 3DPerimeter", "$a"),
    *shapes("Envelope StartPoint EndPoint ExteriorRing Force2D Force3D Force3DM Force4D Multi ForceCollection Reverse "
            "ForcePolygonCW FlipCoordinates", "$a"),
    *shapes("GeometryN PointN InteriorRingN CollectionExtract", "$a, (1 + $n)::int"),
    *shapes("Translate Scale Expand", "$a, $n, 2"), *shapes("Rotate SnapToGrid Simplify Expand", "$a, $n * 3"),
    *shapes("ForcePolygonCCW", "ST_CollectionExtract($a, 3)"), "ST_AsGeoJSON((SELECT r FROM (SELECT 1 AS n, $p AS g, 'x' AS t) r))",
    *shapes("Collect", "$a, $b"), *shapes("MakeLine", "$l, $p"), *shapes("LineInterpolatePoint", "$l, $n"),
    *shapes("LineSubstring", "$l, $n / 2, $n"),
    *(f"(SELECT string_agg(path::text || ST_AsEWKT(geom), ';') FROM ST_{name}($a))" for name in ("Dump", "DumpPoints")),
    "(SELECT concat(ST_Extent(g), ST_3DExtent(g), ST_Collect(g)) FROM (VALUES ($a), (NULL), ($b)) v(g))",
]
PLANE = [
    *calls("Intersects Disjoint Contains ContainsProperly Within Covers CoveredBy Touches Crosses Overlaps Equals Relate "
           "Distance", "$a, $b"),
    *calls("Intersects Disjoint Contains ContainsProperly Covers Touches Within Distance", "$a, $p"),
    *calls("Within CoveredBy Contains", "$p, $a"), *calls("DWithin", "$a, $b, $n"), *calls("IsValid IsValidReason IsSimple", "$a"),
    *(f"$a {operator} $b" for operator in "&& &&& ~ @ ~= << >> &< &> <<| |>> &<| |&> = <->".split()),
    *shapes("Intersection Union Difference SymDifference", "$a, $b"),
    *shapes("Centroid PointOnSurface ConvexHull MakeValid UnaryUnion", "$a"),
    *shapes("Buffer SimplifyPreserveTopology", "$a, $n"), *shapes("Buffer", "$l, $n, 'endcap=flat join=mitre quad_segs=2'"),
    "ST_Length(ST_ShortestLine($a, $b))", "ST_Distance(ST_ClosestPoint($a, $p), $p)", "ST_LineLocatePoint($l, $p)",
    "ST_Azimuth($p, ST_StartPoint($l))", "ST_Relate($a, $b, 'T*T***T**')", "ST_Area(ST_Union(ARRAY[ST_Buffer($a, 1), ST_Buffer($b, 2)]))",
]
EARTH = [
    "$a::geography", "ST_AsKML($p)", "ST_AsEWKT(ST_Transform($a, 3857), 5)", "ST_AsEWKT(ST_Transform($p, 4277), 8)",
    *calls("Distance Intersects", "$a::geography, $b::geography"), "ST_Distance($a::geography, $p::geography, false)",
    "ST_DWithin($a::geography, $p::geography, $n * 2e5)", "ST_DWithin($p::geography, ST_EndPoint($l)::geography, $n * 4e5)",
    "$p::geography <-> ST_EndPoint($l)::geography", "ST_Covers(ST_ConvexHull($a)::geography, $p::geography)",
    *calls("Area Length Perimeter", "$a::geography"), "ST_Length($l::geography, false)",
    *calls("DistanceSphere DistanceSpheroid", "$p, $l"), "ST_Azimuth($p::geography, ST_EndPoint($l)::geography)",
    "ST_LengthSpheroid($l, 'SPHEROID[\"Clarke\",6378206.4,294.98]')", "ST_AsText(ST_Project($p::geography, $n * 1e6, $n * 6))",
]


def answer(client, text):
    messages = client.run(text)
    errors = [m.fields()["M"] for m in messages if m.kind == "E"]
    return ("error", errors[0]) if errors else ("value", next(m.columns()[0] for m in messages if m.kind == "D"))


def agree(ours, theirs, tolerance):
    if ours == theirs or ours[0] == theirs[0] == "error":
        return True
    if ours[0] != theirs[0] or None in (ours[1], theirs[1]):
        return False
    a, b = (NUMBER.split(value if isinstance(value, str) else value.decode()) for _, value in (ours, theirs))
    if len(a) != len(b) or a[::2] != b[::2] or re.fullmatch(r"(\\x)?[0-9A-Fa-f]{18,}", "".join(a)):
        return False
    return all(math.isclose(float(x), float(y), rel_tol=tolerance, abs_tol=tolerance) for x, y in zip(a[1::2], b[1::2], strict=True))


def cases(generator):
    """Each expression with its operands and its tolerance."""
    pick = generator.random
    groups = (
        (FORMS, lambda: generator.near((pick.uniform(-5, 5), 2), 8, 0, extra), KINDS, 0.1, 1e-12),
        (PLANE, lambda: generator.near((pick.randrange(-9, 9), pick.randrange(9)), 16, step), KINDS[:6], 0.05, 1e-9),
        (EARTH, lambda: generator.near((place[0] + pick.uniform(-2, 2), place[1]), 2), KINDS[:6], 0, 1e-7),
    )
    for expressions, near, kinds, empty, tolerance in groups:
        for expression in expressions:
            extra, step, place = pick.choice((0, 0, 1, 2)), pick.choice((0, 1)), (pick.uniform(-175, 175), pick.uniform(-75, 75))
            operands = {"a": near().wkt(kinds, 0 if extra else empty), "b": near().wkt(kinds, 0 if extra else empty),
                        "p": near().wkt(["POINT"]), "l": near().wkt(["LINESTRING"])}
            text = expression.replace("$n", f"{pick.random():.3f}::float8")
            for name, wkt in operands.items():
                text = text.replace(f"${name}", f"'SRID=4326;{wkt}'::geometry")
            yield expression, f"SELECT {text}", tolerance


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=100)
    args = parser.parse_args()
    generator, differences, values = Shapes(args.seed), collections.Counter(), collections.Counter()
    with Server(args.program) as server, Postgres() as postgres, Client(server) as ours, Client(postgres) as theirs:
        for client in (ours, theirs):
            client.rows("CREATE EXTENSION postgis")
        for _ in range(args.rounds):
            for expression, text, tolerance in cases(generator):
                found, expected = answer(ours, text), answer(theirs, text)
                values[expression] += expected[0] == "value"
                if not agree(found, expected, tolerance):
                    differences[expression] += 1
                    if differences[expression] == 1:
                        print(f"{text}\n  dbaspot: {found}\n  PostGIS: {expected}")
    unused = [expression for expression, count in values.items() if count == 0]
    print(f"{sum(values.values())} values of {len(values)} expressions; differences: {dict(differences)}; always failing: {unused}")
    return bool(differences or unused)


if __name__ == "__main__":
    sys.exit(main())
