# SPDX-License-Identifier: Apache-2.0
"""Queries for devices, and servers that have one. The CPU's answer on the same server is the expected one."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from unittest import mock

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.dont_write_bytecode = True
sys.path += [str(HERE.parent / name) for name in ("server", "shard", "cluster", "tools", "random", "access",
                                                  "functions", "generate", "generate/queries")]

from answers import equal, outcome  # noqa: E402
from choices import Choices  # noqa: E402
from routines import read_catalog  # noqa: E402
from statements import Statements  # noqa: E402
from tables import Schema  # noqa: E402
from wire import Client, Server, expect  # noqa: E402

STRATEGIES = ("linear", "cuckoo", "robin_hood")
SEEDS = range(1, 61 if os.environ.get("SOAK") else 2)  # of random schemas

# Key 7 has a third of the rows; every column has NULLs; the doubles are exact, so their sums do not depend on order.
TABLES = """CREATE TABLE f (id int PRIMARY KEY, k int, big bigint, price numeric(12, 2), rate numeric(4, 3), x float8, day date,
                            tag text, note text, small smallint, flag bool);
    INSERT INTO f SELECT i, nullif(CASE WHEN i % 3 = 0 THEN 7 ELSE i % 997 END, 5), nullif(i % 11, 0) * (2::int8 << 58) * (1 - i % 2 * 2),
        nullif(i % 13, 3) * 1234.56 - 4000, nullif(i % 7, 2) / 8.0, nullif(i % 17, 1) / 4.0 - 2, date '2020-01-01' + nullif(i % 400, 9),
        (ARRAY['a', 'bb', 'a rather long tag', NULL])[i % 4 + 1], 'note number ' || nullif(i % 500, 6), nullif(i % 100, 50), nullif(i % 5, 0) > 2
    FROM generate_series(1, {rows}) i;
    CREATE TABLE d (k bigint, name text, weight numeric(6, 1), note text);
    INSERT INTO d SELECT nullif(i % 300, 11), 'name ' || i % 7, nullif(i % 9, 4) * 0.5, 'note number ' || i FROM generate_series(1, 350) i;
    ANALYZE"""

# Each runs on the device without a fallback.
QUERIES = [
    """SELECT count(*), count(tag), sum(k), sum(big), avg(big), sum(price * (1 - rate) * (1 + rate)), avg(price), min(price), max(day),
        min(x), max(x), sum(x * 2 + k), avg(small), sum(k) FILTER (WHERE flag), max(k / 3 - small % 7)
       FROM f WHERE (day > '2020-02-01' OR flag IS NOT TRUE) AND k NOT IN (1, 2) AND note LIKE '%1%' AND price < (SELECT max(weight) * 900 FROM d)""",
    """SELECT tag, flag, day, count(*), sum(CASE WHEN flag THEN price WHEN k > 500 THEN -1.25 END), min(coalesce(k, small, 0)),
        sum(rate::numeric(9, 5)) FROM f GROUP BY 1, 2, 3""",
    "SELECT id / 2 * 2 + 1, sum(price) FROM f WHERE id % 1 = 0 AND id + 0 > 0 GROUP BY 1",  # far more groups than estimated
    "SELECT * FROM f WHERE NOT (k = 7 AND price > 0) AND x IS NOT NULL",
    "SELECT name, tag, sum(price * weight), count(*) FROM f JOIN d USING (k) WHERE price > weight GROUP BY 1, 2",
    "SELECT f.id, d.name, d.weight FROM f LEFT JOIN d ON d.k = f.k AND d.weight > f.small / 20",
    """SELECT count(*), sum(weight) FROM f JOIN d USING (note) WHERE EXISTS (SELECT FROM d e WHERE e.k = f.k AND e.weight <> f.rate)
       AND NOT EXISTS (SELECT FROM d e WHERE e.weight = f.rate * 8 AND e.k = f.small)""",
]


@contextmanager
def environment(**variables):
    own = {"POCL_WORK_GROUP_SPECIALIZATION": "0",
           "POCL_WORK_GROUP_METHOD": "loops", "OCL_ICD_VENDORS": "pocl.icd"}
    with mock.patch.dict(os.environ, {**own, **variables}):
        yield


@contextmanager
def device_server(program, *flags, **variables):
    with environment(**variables), Server(program, *flags) as server, Client(server) as client:
        yield server, client


def counters(client, *names):
    client.rows("SET dbaspot.gpu = off")
    return [int(value) for value in client.rows(f"SELECT {', '.join(f'sum({name})' for name in names)} FROM dbaspot.devices")[0]]


def fallbacks(client):
    return counters(client, "device_fallbacks", "memory_fallbacks", "value_fallbacks")


def compare(client, sql, strategies=STRATEGIES, same=lambda a, b: a == b):
    client.rows("SET dbaspot.gpu = off")
    wanted = outcome(client, sql, messages=True)
    for strategy in strategies:
        client.rows(f"SET dbaspot.gpu = force; SET dbaspot.gpu_hash = {strategy}")
        found = outcome(client, sql, messages=True)
        expect(same(found, wanted), f"{sql}\n{strategy}: {str(found)[:1000]}\nCPU: {str(wanted)[:1000]}")
    return wanted


def run_queries(client, rows, check=compare):
    client.rows(TABLES.format(rows=rows))
    for sql in QUERIES:
        expect(check(client, sql)[0] != "error", sql)
        expect(re.search(r"GPU (\w*Aggregate|Hash \w+ Join|Seq Scan)", client.rows("EXPLAIN " + sql)[0][0]), f"{sql} is not offloaded")


def run_tpch(program, server, client, check=compare):
    url = f"postgresql://postgres@127.0.0.1:{server.port}/postgres"
    subprocess.run([program, "workload", "tpch", "--scale", "0.01", "--load", url, "--quiet"], check=True)
    client.rows("ANALYZE")
    files = sorted((ROOT / "bench/tpch/queries").glob("q??.sql"))
    equal(len(files), 22)
    for file in files:
        expect(check(client, file.read_text())[0] != "error", f"{file.name}: {server.text()}")


def same_but_for_evaluation(*outcomes):
    """Whether a row that is not needed raises an error depends on the plan."""
    codes = [o[1] for o in outcomes if o[0] == "error"]
    return outcomes[0] == outcomes[1] or len(codes) == len(outcomes) or any(code.startswith("22") for code in codes)


def run_random(client, seeds, check=compare):
    catalog = read_catalog(client)
    for seed in seeds:
        schema = Schema(Choices(seed=seed))
        client.rows("SET dbaspot.gpu = off; DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        for statement in schema.statements:
            client.run(str(statement))
        for _ in range(30):
            sql = str(Statements(schema, catalog, 8).any_query())
            client.rows("SET dbaspot.gpu = off; SET statement_timeout = '1s'")
            is_quick = outcome(client, sql)[:2] != ("error", "57014")
            client.rows("SET statement_timeout = 0")
            if is_quick:
                check(client, sql, same=same_but_for_evaluation)
