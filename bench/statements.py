# SPDX-License-Identifier: Apache-2.0
"""Runs a folder's statements on dbaspot and DuckDB in turns, and compares the answers.

schema.sql generates the data. In it and in queries.sql, :rows is the size, :seed the seed and
:files a directory. In queries.sql, blank lines separate the cases. A case is `-- NAME` and the
timed statement, followed by any of these sections:

    -- duckdb    the statement in DuckDB's dialect
    -- summary   aggregates to compare; the result goes to a temporary table instead of the client
    -- before    statements that prepare each run
    -- check     statements that end with a query to compare; the case runs even if not selected
"""

import argparse
import contextlib
import dataclasses
import datetime
import decimal
import json
import math
import os
import re
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import common
import interfaces

PEERS = ("dbaspot", "duckdb")


@dataclasses.dataclass
class Case:
    name: str
    statement: str
    duckdb: str = ""
    summary: str = ""
    before: str = ""
    check: str = ""


class Sample(NamedTuple):
    elapsed_ms: float
    processor_ms: float


def parse_cases(text: str) -> Iterator[Case]:
    for block in text.split("\n\n")[1:]:  # the first describes the file
        title, body = block.split("\n", 1)
        statement, *rest = re.split(
            r"^-- (duckdb|summary|before|check)\n", body, flags=re.MULTILINE
        )
        sections = {name: sql.strip(";\n") for name, sql in zip(rest[::2], rest[1::2], strict=True)}
        yield Case(title.removeprefix("-- "), statement.strip(";\n"), **sections)


def run_script(client: interfaces.Client, script: str) -> None:
    for statement in filter(str.strip, script.split(";\n")):
        client.execute(statement.replace(":files", client.files))


def measure(client: interfaces.Client, case: Case) -> tuple[Sample, list[Any]]:
    """The times of one run, and the rows to compare."""
    statement = case.duckdb if client.name == "duckdb" and case.duckdb else case.statement
    statement = statement.replace(":files", client.files)
    load = re.fullmatch(r"\\copy (\w+) FROM '(.*)' CSV HEADER", statement)
    run_script(client, case.before)
    with client.session() if case.summary else contextlib.nullcontext():
        result = None
        started, used = time.perf_counter(), client.processor_seconds()
        if load:
            client.load(load[1], load[2])
        elif case.summary:
            client.execute(f"CREATE TEMP TABLE answer AS {statement}")
        elif case.check:
            client.execute(statement)
        else:
            result = client.fetch(statement)
        sample = Sample(
            (time.perf_counter() - started) * 1000, (client.processor_seconds() - used) * 1000
        )
        if case.summary:
            result = client.fetch(f"SELECT count(*), {case.summary} FROM answer")
            client.execute("DROP TABLE answer")
        elif case.check:
            script, _, query = case.check.rpartition(";\n")
            run_script(client, script)
            result = client.fetch(query.replace(":files", client.files))
    return sample, interfaces.rows_of(result)


def agree(found: Any, wanted: Any) -> bool:
    """`wanted` is DuckDB's value. HTTP sends many types as text, and float sums vary."""
    if found is None or wanted is None or found == wanted:
        return bool(found == wanted)
    if isinstance(wanted, float | decimal.Decimal):
        return math.isclose(float(found), wanted, rel_tol=1e-9, abs_tol=1e-9)
    if isinstance(wanted, datetime.date):
        return datetime.datetime.fromisoformat(str(found)) == datetime.datetime.fromisoformat(
            str(wanted)
        )
    if isinstance(wanted, int):
        return decimal.Decimal(found) == wanted
    with contextlib.suppress(ValueError):
        return bool((json.loads(found) if isinstance(found, str) else found) == json.loads(wanted))
    return False


def compare(case: Case, answers: dict[str, list[Any]]) -> None:
    found, wanted = (answers[name] for name in PEERS)
    if len(found) != len(wanted):
        raise RuntimeError(f"{case.name}: {len(found)} rows, but DuckDB has {len(wanted)}")
    for ours, theirs in zip(found, wanted, strict=True):
        if ours != theirs and not all(agree(*pair) for pair in zip(ours, theirs, strict=True)):
            raise RuntimeError(f"{case.name}: {ours}, but DuckDB has {theirs}")


def run_case(clients: list[interfaces.Client], case: Case, repeats: int) -> dict[str, list[Sample]]:
    answers: dict[str, list[Any]] = {}

    def run(client: interfaces.Client) -> Sample:
        sample, answers[client.name] = measure(client, case)
        if len(answers) == len(PEERS):
            compare(case, answers)
        if len(answers) == len(clients):
            answers.clear()
        return sample

    return {
        client.name: samples for client, samples in common.in_turns(clients, repeats, run).items()
    }


def ratios_of(samples: dict[str, list[Sample]]) -> list[float]:
    """dbaspot's median elapsed time and processor time, over DuckDB's."""
    ours, theirs = (
        [statistics.median(times) for times in zip(*samples[name], strict=True)] for name in PEERS
    )
    return [first / second for first, second in zip(ours, theirs, strict=True)]


def parse_arguments(description: str | None, rows: int) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("cases", nargs="?", default="", help="a regular expression for their names")
    parser.add_argument(
        "--rows", type=int, default=rows, help="a multiple of 10,000 (default: %(default)s)"
    )
    parser.add_argument("--tenfold", action="store_true", help="ten times as many rows")
    parser.add_argument(
        "--seed",
        type=int,
        default=1,
        help="of the data, from 0 to 1,000,000 (default: %(default)s)",
    )
    parser.add_argument(
        "--interface",
        choices=interfaces.DBASPOT,
        default="wire",
        help="python and arrow are the embedded package, returning tuples or Arrow tables",
    )
    parser.add_argument(
        "--cpu", action="store_true", help="report processor time, not elapsed time"
    )
    common.add_arguments(parser, PEERS)
    args: argparse.Namespace = common.parse_arguments(parser, PEERS)
    args.rows *= 10 if args.tenfold else 1
    return args


def main(folder: Path, title: str, description: str | None, rows: int) -> None:
    args = parse_arguments(description, rows)
    common.enter_venv("psycopg", "duckdb", "adbc_driver_manager", "pyarrow")
    schema, queries = (
        (folder / name)
        .read_text()
        .replace(":rows", str(args.rows))
        .replace(":seed", str(args.seed))
        for name in ("schema.sql", "queries.sql")
    )
    suffix = ("" if args.interface == "wire" else f"-{args.interface}") + (
        "-tenfold" if args.tenfold else ""
    )
    report = common.Report(
        folder.name + suffix,
        f"{title} on {args.rows:,} rows ({args.interface})",
        "milliseconds of processor time" if args.cpu else "milliseconds",
        args.peers,
        less_is_better=True,
    )
    ratios: list[list[float]] = []
    with (
        tempfile.TemporaryDirectory(prefix="dbaspot-bench-") as directory,
        contextlib.ExitStack() as stack,
    ):
        options = interfaces.Options(
            directory, len(os.sched_getaffinity(0)), args.dbaspot, args.interface == "arrow"
        )
        kinds = {"dbaspot": interfaces.DBASPOT[args.interface], "duckdb": interfaces.Duckdb}
        clients = [
            stack.enter_context(contextlib.closing(kinds[name](options))) for name in args.peers
        ]
        report.versions = {client.name: client.version() for client in clients}
        for client in clients:
            run_script(client, schema)
            client.settle()
        report.begin()
        for case in parse_cases(queries):
            if not re.search(args.cases, case.name):
                if case.check:
                    run_case(clients, case, 1)
                continue
            samples, note = run_case(clients, case, args.repeats), ""
            if len(samples) == len(PEERS):
                ratios.append(ratios_of(samples))
                note = "time {:.2f}, CPU {:.2f}".format(*ratios[-1])
            report.add(
                case.name,
                {
                    name: [
                        sample.processor_ms if args.cpu else sample.elapsed_ms for sample in runs
                    ]
                    for name, runs in samples.items()
                },
                note,
            )
    if ratios:
        means = map(statistics.geometric_mean, zip(*ratios, strict=True))
        report.notes.append(
            "Over DuckDB's, in the geometric mean: time {:.2f}, CPU {:.2f}.".format(*means)
        )
    report.write(args.results)
