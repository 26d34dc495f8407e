#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cancelled statement ends within 200 ms of the server's CPU time, so the load of the machine does not matter.

Each statement is cancelled at several points of its run. The statements are long texts for each phase of planning, a query
for each operator, and each function, aggregate and cast of the catalog on large values. Without SOAK=1 a few run.

    tests/server/cancel_test.py DBASPOT [TEST...]    # ONLY=REGEX selects statements by name
"""

import os
import re
import select
import sys
import time

sys.dont_write_bytecode = True

from cancel_statements import LARGE, OPERATORS, SETUP, SMALL, long_texts  # noqa: E402
from wire import Client, Server, cancel, error_of, expect, main, query  # noqa: E402

BOUND_SECONDS, SANITIZER_FACTOR = 0.2, 10
SOAK = bool(os.environ.get("SOAK"))
ATTEMPTS = 3  # background work counts as the server's time too
SETUP_SECONDS_MAX = 600  # the large tables take minutes on a busy machine
VALUE_BYTES, BATCH_VALUE_BYTES, BATCH_ROWS = 16 << 20, 256 << 10, 2048
SIGNATURES = """SELECT format('%I.%I', nspname, proname), array_to_string(proargtypes::oid[]::regtype[], '|'), proretset, provariadic <> 0
    FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE provolatile <> 'v' AND prokind IN ('f', 'a') ORDER BY p.oid"""


def prepare(program):
    server = Server(program, "--threads=1", "--autovacuum=off", "--memory-limit=3GB")
    with Client(server) as client:
        for (name,) in client.rows("SELECT name FROM pg_available_extensions"):
            client.rows(f'CREATE EXTENSION IF NOT EXISTS "{name}" CASCADE')
    return server


def cpu_seconds(server):
    return time.clock_gettime(~server.process.pid << 3 | 2)  # clock_getcpuclockid


def overrun(server, client, text, point):
    """The CPU time from a cancel at `point` to the answer; None if the statement has ended before."""
    client.rows("BEGIN")
    start = cpu_seconds(server)
    client.send(query(text))
    while not (has_ended := bool(select.select([client.socket], [], [], 0.004)[0])) and cpu_seconds(server) - start < point:
        pass
    cancelled = cpu_seconds(server)
    if not has_ended:
        cancel(server, client)
    answer = client.until_ready()
    seconds = cpu_seconds(server) - cancelled
    client.run("ROLLBACK")
    return None if has_ended and error_of(answer) != "57014" else seconds


def late(server, client, statements, last_point, sample):
    """Describes the statements that overrun. The points grow geometrically, as the phases of a statement do with its size."""
    with open(f"/proc/{server.process.pid}/maps", encoding="ascii") as maps:
        bound = BOUND_SECONDS * (SANITIZER_FACTOR if re.search("lib[at]san", maps.read()) else 1)
    found = []
    for name, text in statements:
        if not re.search(os.environ.get("ONLY", "" if SOAK else sample), name):
            continue
        point, text = 0.03, text() if callable(text) else text
        while point <= last_point and (seconds := overrun(server, client, text, point)) is not None:
            for _ in range(ATTEMPTS - 1):
                seconds = min(seconds, overrun(server, client, text, point) or 0) if seconds > bound else seconds
            if seconds > bound:
                found.append(f"{name}: {seconds:.2f} s from {point:.2f} s")
                print(found[-1], flush=True)
                break
            point *= 2 if SOAK else 4
    return found


def test_planning(server):
    with Client(server) as client:
        client.rows("CREATE TEMP TABLE t (id int PRIMARY KEY, n int, s text); CREATE INDEX ON t (n); INSERT INTO t VALUES (1, 1, '')")
        expect(not late(server, client, long_texts(), 4 if SOAK else 0.5, "^(values|in list|constant)$"), "planning is late")


def test_operators(server):
    with Client(server) as client:
        if SOAK:
            client.socket.settimeout(SETUP_SECONDS_MAX)
            client.rows(SETUP)
        expect(not late(server, client, OPERATORS.items(), 4 if SOAK else 0.5, "^(sort of one key|password hash|padding)$"), "operators are late")


def calls(client, rows):
    """For each argument that can be large, a call in which it is. In a batch it varies by row, so it is not computed once."""
    source = f"large, generate_series(1, {rows}) i"
    columns = {kind: f"(CASE WHEN i > 0 THEN c{number} END)" for number, kind in enumerate(LARGE)}
    for name, kinds, is_set, is_variadic in client.rows(SIGNATURES):
        kinds = kinds.split("|")
        for at, kind in enumerate(kinds):
            if kind in columns and all(other in SMALL for other in kinds):
                values = [columns[kind] if k == at else SMALL[other] for k, other in enumerate(kinds)]
                values[-1] = "VARIADIC " * (is_variadic == "t" and kinds[-1].endswith("[]")) + values[-1]
                call = f"SELECT {name}({', '.join(values)}) x FROM {source}"
                yield f"{name}({', '.join(kinds)}) {at + 1}", f"SELECT count(x) FROM ({call}{' OFFSET 0' * (is_set == 'f')}) s"
    casts = client.rows("SELECT castsource::regtype, casttarget::regtype FROM pg_cast WHERE castsource <> casttarget")
    for kind, target in casts + [(kind, "text") for kind in LARGE]:
        if kind in columns:
            yield f"{kind} to {target}", f"SELECT count({columns[kind]}::{target}) FROM {source}"
    for number, kind in enumerate(LARGE):
        if not kind.startswith(("any", '"any')):
            yield f"text to {kind}", f"SELECT count((CASE WHEN i > 0 THEN t{number} END)::{kind}) FROM {source}"


def late_functions(server, size, rows, last_point, sample):
    kinds = LARGE if SOAK or "ONLY" in os.environ else {"text": LARGE["text"]}
    with Client(server) as client:
        client.socket.settimeout(SETUP_SECONDS_MAX)
        client.rows("CREATE TEMP TABLE large AS SELECT " + ", ".join(
            f"({value})::text t{number}, {value} c{number}" for number, kind in enumerate(LARGE) if kind in kinds
            for value in [LARGE[kind].format(bytes=size)]))
        return late(server, client, calls(client, rows), last_point, sample)


def test_functions_on_a_batch(server):
    expect(not late_functions(server, BATCH_VALUE_BYTES, BATCH_ROWS, 0.03, r"\.(md5|replace|initcap|quote_literal)\(text"), "functions are late")


def test_functions_on_one_value(server):
    expect(not late_functions(server, VALUE_BYTES, 1, 0.5, r"\.replace\(text"), "functions are late")


if __name__ == "__main__":
    main(prepare)
