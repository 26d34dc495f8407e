#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random uses of the functions and the syntax for analysts over a random table, compared with DuckDB.

    tests/generate/analytics/run.py DBASPOT [--seconds S] [--seed N] [--sharded]
"""

import argparse
import contextlib
import itertools
import math
import os
import random
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests" / "shard"))
sys.dont_write_bytecode = True

try:
    import duckdb
except ImportError as missing:
    PYTHON = ROOT / "build" / "venv" / "bin" / "python"
    if sys.prefix == sys.base_prefix and PYTHON.exists():
        os.execv(PYTHON, [PYTHON, *sys.argv])
    sys.exit(f"{missing}; tools/setup test installs it")

import syntax  # noqa: E402
from sharded import ShardedCluster, expect, wire  # noqa: E402

QUERIES_PER_TABLE = 150
COLUMNS = ("id int PRIMARY KEY, g int, b boolean, i int, f float8, n numeric(12, 3), s text, d date, t timestamp, "
           "u timestamp, z timestamptz, w timestamptz, ki bigint, kf float8, ks text, kt timestamp")
# The keys differ in all rows, since any of several equal ones may win.
KEYS = ("id", "ki", "kf", "ks", "kt")
ZONES = ("UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Sydney")
UNITS = ("millennium", "century", "decade", "year", "quarter", "month", "week", "day", "hour", "minute", "second",
         "millisecond", "microsecond")


def moment(rng, years=(1950, 2035)):
    """Many lie near a change of the clocks or of the year."""
    month, day = rng.choice([(3, rng.randint(8, 31)), (10, rng.randint(24, 31)), (12, 31), (1, 1),
                             (rng.randint(1, 12), rng.randint(1, 28))])
    return (f"{rng.randint(*years):04}-{month:02}-{day:02} {rng.choice([0, 1, 2, 23, rng.randrange(24)]):02}:"
            f"{rng.choice([0, rng.randrange(60)]):02}:{rng.choice([0, rng.random() * 59]):09.6f}")


def make_rows(rng):
    count = rng.choice([0, 1, 7, 300, 5000])
    nulls = rng.choice([0, 0.1, 0.7])
    for number, key in enumerate(rng.sample(range(-count, count), count)):
        values = (rng.randrange(rng.choice([3, 200])), rng.random() < 0.4, rng.randint(-50, 50),
                  f"'{rng.choice([rng.randint(-999, 999) / 8, rng.gauss(0, 1e4)])}'", rng.randint(-10**6, 10**6) / 1000,
                  f"'{'text' * rng.randrange(6)}{rng.randrange(99)}'", f"'{moment(rng, (1000, 2999))[:10]}'",
                  f"'{moment(rng)}'", f"'{moment(rng, (1000, 2999))}'", f"'{moment(rng, (1980, 2030))}+00'",
                  f"'{moment(rng, (1980, 2030))}+00'", key * 10**10, key / 4, f"'a rather long key {key}'",
                  f"timestamp '2020-01-01' + interval '{key} seconds'")
        yield f"({number}, {', '.join('NULL' if rng.random() < nulls else str(value) for value in values)})"


def width(rng):
    return f"interval '{rng.choice([1, 1, 2, 5, 15, 90])} {rng.choice(['second', 'minute', 'hour', 'day', 'week', 'month', 'year'])}'"


def scalar(rng):
    """Ours, and the zone of the session."""
    column, origin = rng.choice([("t", f"timestamp '{moment(rng)}'"), ("d", f"date '{moment(rng)[:10]}'"), ("u", "t")])
    offset = f"interval '{rng.choice(['3 days', '-1 day', '90 minutes', '1 month'])}'"
    return rng.choice([
        (f"time_bucket({width(rng)}, {rng.choice('tudz')})", "UTC"),
        (f"time_bucket({width(rng)}, {column}, {origin})", "UTC"),
        (f"time_bucket({width(rng)}, {column}, {offset})", "UTC"),
        (f"time_bucket({width(rng)}, z, '{rng.choice(ZONES)}')", "UTC"),
        (f"date_diff('{rng.choice(UNITS)}', {rng.choice(['t, u', 'u, t', f'{column}, {origin}'])})", "UTC"),
        (f"date_diff('{rng.choice(UNITS[3:8])}', z, w)", rng.choice(ZONES)),
        # DuckDB takes a time in an hour that the clock repeats for its second occurrence.
        (f"date_diff('{rng.choice(UNITS[8:])}', z, w)", rng.choice(["UTC", "Asia/Kolkata"])),
        (f"round(f, {rng.choice([rng.randint(-5, 12), 'i'])})", "UTC")])


def aggregate(rng):
    """Ours and DuckDB's, whose first and last have no key."""
    value, key = rng.choice("bifnsdtz"), rng.choice(KEYS)
    number = rng.choice(["i", "f", "n::float8"])
    few, fraction = rng.choice("bgis"), rng.choice([0, 1, 0.25, 0.5, 0.875])  # so few values that sketches are exact
    ours, theirs = rng.choice([
        (f"approx_count_distinct({few})", f"count(DISTINCT {few})"),
        (f"approx_quantile(i, {fraction})", f"quantile_disc(i, {fraction})"),
        (f"histogram({few})", None),
        (f"count_if({rng.choice(['b', 'i > 0', 'f < i'])})", None),
        (f"{rng.choice(['arg_min', 'arg_max'])}({value}, {key})", None),
        (f"first({value}, {key})", f"arg_min_null({value}, {key})"),
        (f"last({value}, {key})", f"arg_max_null({value}, {key})"),
        (f"median({rng.choice(['', '', 'DISTINCT '])}{number})", None),
        (f"quantile_cont({number}, {rng.choice([0, 1, 0.25, 0.99, round(rng.random(), 3)])})", None)])
    rest = rng.choice(["", "", " FILTER (WHERE i % 2 = 0)"])
    return ours + rest, (theirs or ours) + rest


def make_query(rng):
    """Ours, DuckDB's, and the zone of the session."""
    kind = rng.choice(["scalar", "scalar", "total", "groups", "groups", "window"])
    if kind == "scalar":
        call, zone = scalar(rng)
        return (f"SELECT id, ({call})::text FROM r ORDER BY id",) * 2 + (zone,)
    calls = [aggregate(rng) for _ in range(rng.randint(1, 3))]
    over, first, rest = "", "", rng.choice(["", " WHERE g < 2"])
    if kind == "groups":
        first, rest = "g, ", f"{rest} GROUP BY g ORDER BY g"
    elif kind == "window" and not any("DISTINCT" in ours for ours, _ in calls):
        frame = rng.choice(["", "ORDER BY id", "ORDER BY id ROWS 5 PRECEDING",
                            "ORDER BY id ROWS BETWEEN 40 PRECEDING AND 3 FOLLOWING EXCLUDE CURRENT ROW"])
        over, first, rest = f" OVER (PARTITION BY g {frame})", "id, ", " WHERE id < 600 ORDER BY id"
    return (*(f"SELECT {first}{', '.join(f'({call[side]}{over})::text' for call in calls)} FROM r{rest}"
              for side in (0, 1)), "UTC")


def are_equal(ours, theirs):
    if ours is None or theirs is None:
        return ours is theirs
    if ours.startswith('{"'):  # a histogram, which is a map in DuckDB
        return ours.replace('": ', "=").replace('"', "") == theirs
    try:
        return ours == str(theirs) or int(ours) == int(theirs)
    except ValueError:
        pass
    try:
        return math.isclose(float(ours), float(theirs), rel_tol=1e-11, abs_tol=1e-9)
    except ValueError:
        return False


def compare(client, peer, rng):
    ours, theirs, zone = make_query(rng)
    client.rows(f"SET TimeZone = '{zone}'")
    peer.execute(f"SET TimeZone = '{zone}'")
    found, expected = client.rows(ours), peer.execute(theirs).fetchall()
    expect(len(found) == len(expected), f"{ours}: {len(found)} rows, and {len(expected)} in DuckDB")
    for row, wanted in zip(found, expected, strict=True):
        if not all(map(are_equal, row, wanted)):
            source = client.rows(f"SELECT * FROM r WHERE id = {row[0]}") if ours.startswith("SELECT id") else ""
            expect(False, f"in {zone}, {ours}: {row}, and {wanted} in DuckDB {source}")


def sorted_texts(rows):
    """Booleans as our server prints them."""
    texts = [["ft"[value] if isinstance(value, bool) else value for value in row] for row in rows]
    return sorted(texts, key=lambda row: [(value is None, str(value)) for value in row])


def compare_syntax(client, peer, rng):
    ours, theirs = syntax.make_queries(rng)
    expected = sorted_texts(peer.execute(theirs).fetchall())
    if rng.random() < 0.2:  # as pg_dump would restore it
        columns = ", ".join(f"c{at}" for at in range(len(peer.description)))
        client.rows(f"CREATE VIEW dumped ({columns}) AS {ours}")
        ours = client.rows("SELECT pg_get_viewdef('dumped')")[0][0]
        client.rows("DROP VIEW dumped")
    found = sorted_texts(client.rows(ours))
    expect(len(found) == len(expected), f"{ours}: {len(found)} rows, and {len(expected)} in DuckDB")
    for row, wanted in zip(found, expected, strict=True):
        expect(len(row) == len(wanted) and all(map(are_equal, row, wanted)), f"{ours}: {row}, and {wanted} in DuckDB")


def run_seed(client, seed, options, deadline):
    """Returns the number of queries."""
    rng = random.Random(seed)
    rows = list(make_rows(rng))
    with duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1}) as peer:
        client.rows(f"DROP TABLE IF EXISTS r; CREATE TABLE r ({COLUMNS}){options}")
        peer.execute(f"CREATE TABLE r ({COLUMNS})")
        for run in (client.rows, peer.execute) if rows else ():
            run(f"INSERT INTO r VALUES {', '.join(rows)}")
        if rng.random() < 0.5:
            client.rows("VACUUM ANALYZE r")
        for count in range(1, QUERIES_PER_TABLE + 1):
            (compare if count % 2 else compare_syntax)(client, peer, rng)
            if count >= QUERIES_PER_TABLE // 5 and time.monotonic() > deadline:
                break
    return count


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="the first; each table has the next")
    parser.add_argument("--sharded", action="store_true")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        if args.sharded:
            client = stack.enter_context(ShardedCluster(args.program)).leader().connect()
        else:
            client = wire.Client(stack.enter_context(wire.Server(args.program, "--row-group-rows", "1000")))
        stack.enter_context(client)
        options = " WITH (shard_key = 'id', shards = 6, replicas = 1)" if args.sharded else ""
        deadline, total = time.monotonic() + args.seconds, 0
        for seed in itertools.count(args.seed):
            print(f"seed {seed}", flush=True)
            total += run_seed(client, seed, options, deadline)
            if time.monotonic() > deadline:
                break
    print(f"{total} passed, 0 failed")


if __name__ == "__main__":
    main()
