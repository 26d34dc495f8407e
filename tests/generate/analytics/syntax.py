# SPDX-License-Identifier: Apache-2.0
"""Random queries in the syntax for analysts, over the table of run.py.

Each function returns our query and DuckDB's. Their rows come in any order.
"""

import random
from collections.abc import Callable

Queries = tuple[str, str]

# The values of these are unique or NULL, so no tie decides a result.
UNIQUE = ("id", "ki", "kf", "ks", "kt")
VALUES = ("i", "g", "s", "n", "b", "d")
SOME = "(SELECT * FROM r WHERE id < 700)"


def same(query: str) -> Queries:
    return query, query


def condition(rng: random.Random, table: str = "") -> str:
    return table + rng.choice(["i > 0", "g < 2", "b", "id % 3 <> 0", "s IS NOT NULL", "id < 0"])


def where(rng: random.Random, table: str = "") -> str:
    return rng.choice(["", f" WHERE {condition(rng, table)}"])


def window(rng: random.Random) -> str:
    partition = rng.choice(["", "PARTITION BY g", "PARTITION BY b, i % 2"])
    bounds = ["UNBOUNDED PRECEDING", f"{rng.randint(3, 40)} PRECEDING", "2 PRECEDING", "CURRENT ROW", "1 FOLLOWING",
              f"{rng.randint(2, 40)} FOLLOWING", "UNBOUNDED FOLLOWING"]
    start = rng.randrange(len(bounds) - 1)
    frame = f"BETWEEN {bounds[start]} AND {bounds[rng.randrange(max(start, 1), len(bounds))]}"
    return f"{partition} ORDER BY id {rng.choice(['', 'DESC'])} " + rng.choice(
        ["", f"ROWS {frame}", f"ROWS {frame} EXCLUDE CURRENT ROW", f"GROUPS {frame}"])


def qualify(rng: random.Random) -> Queries:
    over = f"OVER (PARTITION BY {rng.choice(['g', 'b', 's'])} ORDER BY {rng.choice(['i NULLS LAST', 'id DESC'])})"
    return same(rng.choice([
        f"SELECT id, g FROM r{where(rng)} QUALIFY {rng.choice(['rank', 'dense_rank'])}() {over} <= {rng.randint(1, 3)}",
        f"SELECT id, sum(i) {over} AS total FROM r QUALIFY total > i OR {condition(rng)}",
        f"SELECT * FROM (SELECT id, i, g, b, s FROM r QUALIFY rank() {over} = 1) q{where(rng)}",
        f"SELECT g, count(*) AS c FROM r{where(rng)} GROUP BY g QUALIFY rank() OVER (ORDER BY c DESC) < 3"]))


def group_by_all(rng: random.Random) -> Queries:
    targets = rng.sample(["g", "b", "i % 3", "length(s)", "7", "count(*)", "sum(i) + 1", "max(s)"], rng.randint(1, 4))
    return same(f"SELECT {', '.join(targets)} FROM r{where(rng)} GROUP BY ALL")


def exclude(rng: random.Random) -> Queries:
    left_out = ", ".join(rng.sample(["id", "g", "i", "s"], rng.randint(1, 3)))
    return same(f"SELECT {rng.choice(['*', 'q.*'])} EXCLUDE ({left_out}) FROM (SELECT id, g, i, s FROM r{where(rng)}) q")


def try_cast(rng: random.Random) -> Queries:
    return same("SELECT id, " + rng.choice([
        "TRY_CAST(CASE WHEN b THEN s ELSE i::text END AS int)", "TRY_CAST(i * 1000 AS smallint)", "TRY_CAST(ki AS int)",
        "TRY_CAST(n AS numeric(5, 3))", "TRY_CAST('2023-02-' || (g % 30 + 10) AS date)::text"]) + " FROM r")


def ignore_nulls(rng: random.Random) -> Queries:
    value, shift = rng.choice(VALUES), rng.choice(["lag", "lead"])
    calls = [f"{shift}({value}", f"{shift}({value}, {rng.randint(0, 4)}", f"{shift}(i, {rng.randint(1, 3)}, -99"]
    over = f"{rng.choice(['', 'PARTITION BY g'])} ORDER BY id"
    if rng.random() < 0.6:
        calls, over = [f"first_value({value}", f"last_value({value}", f"nth_value({value}, 3"], window(rng)
    treatment = rng.choice(["IGNORE", "IGNORE", "RESPECT"])
    limit = rng.choice(["", "", " ORDER BY id LIMIT 5"])
    return same(f"SELECT id, ({rng.choice(calls)} {treatment} NULLS) OVER ({over}))::text FROM r{limit}")


def distinct_window(rng: random.Random) -> Queries:
    calls = [rng.choice([f"count(DISTINCT {rng.choice(VALUES)})", "sum(DISTINCT i)", "avg(DISTINCT g)",
                         "min(DISTINCT s)", "median(DISTINCT i)"]) + rng.choice(["", f" FILTER (WHERE {condition(rng)})"])
             for _ in range(rng.randint(1, 2))]
    over = rng.choice([window(rng), window(rng), "PARTITION BY b", "ORDER BY g NULLS LAST"])
    return same(f"SELECT id, {', '.join(f'{call} OVER w' for call in calls)} FROM {SOME} q WINDOW w AS ({over})")


def asof_join(rng: random.Random) -> Queries:
    key, operator = rng.choice(UNIQUE), rng.choice([">=", ">", "<=", "<"])
    equal = [f"l.{column} = q.{column}" for column in rng.sample(["g", "b", "s"], rng.randint(0, 2))]
    on = " AND ".join([*equal, f"l.{key} {operator} q.{key}"])
    kind, right, rest = rng.choice(["", "LEFT "]), where(rng), where(rng, rng.choice(["l.", "q."]))
    query = f"SELECT l.id, q.id, q.s FROM r l ASOF {kind}JOIN (SELECT * FROM r{right}) q ON {on}{rest}"
    if rng.random() < 0.7:
        return same(query)
    nearest = (f"SELECT * FROM r q WHERE {on}{right.replace('WHERE', 'AND')} "
               f"ORDER BY q.{key} {'DESC' if '>' in operator else ''} LIMIT 1")
    return (f"SELECT l.id, q.id, q.s FROM {SOME} l {kind}JOIN LATERAL ({nearest}) q ON true{rest}",
            query.replace("FROM r l", f"FROM {SOME} l"))


def pivot(rng: random.Random) -> Queries:
    measures = ", ".join(rng.sample(["sum(i)", "count(*)", "max(s)", "count(DISTINCT i) + 1"], rng.randint(1, 2)))
    keys = rng.choice([["g IN (0, 1, 2)"], ["g IN (1, NULL)", "b IN (true, false)"], ["b IN (true AS yes)"]])
    source, group = "(SELECT g, b, i, s, id % 4 AS m FROM r) q", rng.choice(["", " GROUP BY m"])
    return same(rng.choice([f"SELECT * FROM {source} PIVOT ({measures} FOR {' '.join(keys)}{group})",
                            f"PIVOT {source} ON {', '.join(keys)} USING {measures}{group}"]))


def unpivot(rng: random.Random) -> Queries:
    columns, source = ", ".join(rng.sample(["g", "i", "ki"], rng.randint(1, 3))), f"(SELECT id, g, i, ki FROM r{where(rng)}) q"
    nulls = rng.choice(["", "INCLUDE NULLS", "EXCLUDE NULLS"])
    return same(rng.choice([f"SELECT * FROM {source} UNPIVOT {nulls} (v FOR k IN ({columns}))",
                            f"SELECT * FROM {source} UNPIVOT {nulls} ((v, w) FOR k IN ((g, i), (i, id)))",
                            f"UNPIVOT {source} ON {columns}"]))


def summarize(rng: random.Random) -> Queries:
    """DuckDB approximates the other statistics."""
    columns = ", ".join(rng.sample(["i", "g", "s", "n", "ks", "kf"], 3))
    return same("SELECT column_name, min, max, avg, std, count "
                f"FROM (SUMMARIZE SELECT {columns} FROM r{where(rng)}) q")


def gapfill(rng: random.Random) -> Queries:
    """DuckDB lacks it, so there each bucket of the range looks up the real ones around it."""
    width, start, group = rng.choice([1, 3, 10]), rng.randint(-70, 10), rng.choice(["b", "id % 3", "s"])
    finish, keep = rng.randint(start + 1, 70), rng.choice(["true", "count(*) % 3 <> 0"])
    rows = f"FROM r WHERE i >= {start} AND i < {finish} AND id % {rng.choice([1, 50])} = 0 GROUP BY 1, 2 HAVING {keep}"
    nearest = "FROM real WHERE part IS NOT DISTINCT FROM e.part AND bucket"
    return (f"SELECT {group}, time_bucket_gapfill({width}, i{rng.choice(['', f', {start}, {finish}'])}), "
            f"count(*), locf(sum(g)), interpolate(sum(g)) {rows}",
            f"""WITH real AS (SELECT {group} part, floor(i / {width})::int * {width} bucket, count(*) n, sum(g) v {rows}),
            e AS (SELECT DISTINCT part, k FROM real, range({start // width * width}, {finish}, {width}) s(k))
            SELECT e.part, k, if(p.bucket = k, p.n, NULL), p.v,
                if(p.bucket = k, p.v, p.v + (q.v - p.v) * (k - p.bucket) / (q.bucket - p.bucket))
            FROM e LEFT JOIN LATERAL (SELECT * {nearest} <= k ORDER BY bucket DESC LIMIT 1) p ON true
            LEFT JOIN LATERAL (SELECT * {nearest} > k ORDER BY bucket LIMIT 1) q ON true""")


MAKERS: tuple[Callable[[random.Random], Queries], ...] = (
    qualify, group_by_all, exclude, try_cast, ignore_nulls, ignore_nulls, distinct_window, distinct_window, asof_join,
    asof_join, asof_join, pivot, unpivot, summarize, gapfill)


def make_queries(rng: random.Random) -> Queries:
    return rng.choice(MAKERS)(rng)
