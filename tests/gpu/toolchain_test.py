#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Oclgrind finds no race or invalid access in the kernels, and NVRTC compiles them all.

    tests/gpu/toolchain_test.py DBASPOT [TEST...]
"""

import tempfile
from pathlib import Path

import suites
from answers import equal, outcome
from suites import counters, device_server, fallbacks
from wire import expect, main


def test_oclgrind_finds_no_race(program):
    library = next(Path("/usr/lib").glob("**/liboclgrind-rt-icd.so"))
    with tempfile.NamedTemporaryFile("r") as log, device_server(program, OCL_ICD_VENDORS=str(library), OCLGRIND_DATA_RACES="1",
                                                                OCLGRIND_UNIFORM_WRITES="1", OCLGRIND_COMPUTE_UNITS="2",
                                                                OCLGRIND_LOG=log.name) as (_, client):
        equal(client.rows("SELECT name FROM dbaspot.devices"), [["Oclgrind Simulator"]])
        suites.run_queries(client, 1100)  # two work groups
        equal((log.read()[:3000], fallbacks(client)), ("", [0, 0, 0]))


def stub_server(program, **variables):
    compiler = next((suites.ROOT / "build/venv/lib").glob("*/site-packages/nvidia/cuda_nvrtc/lib"))
    return device_server(program, LD_LIBRARY_PATH=f"{Path(program).resolve().parent / 'tests/gpu'}:{compiler}", **variables)


def test_nvrtc_compiles_every_kernel(program):
    def run(client, sql, **_):  # the stub computes nothing
        client.rows("SET dbaspot.gpu = force")
        return outcome(client, sql)

    with stub_server(program) as (server, client):
        suites.run_queries(client, 300, run)
        suites.run_tpch(program, server, client, run)
        suites.run_random(client, suites.SEEDS, run)
        equal(client.rows("SELECT backend, kind FROM dbaspot.devices WHERE in_use"), [["cuda", "gpu"]])
        equal(fallbacks(client)[:2], [0, 0])
        expect(counters(client, "compilations")[0] > 50, "kernels")


def test_a_device_error_falls_back(program):
    """701 is CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES, after which the next launch can work."""
    with stub_server(program, STUB_FAILS="701") as (_, client):
        suites.run_queries(client, 300)
        pipelines, launches, failures, used = counters(client, "pipelines", "launches", "device_fallbacks", "used_bytes")
        expect(failures == launches >= 3 * len(suites.QUERIES) and pipelines == used == 0, f"{launches} launches, {failures} failures")


def test_a_dead_device_is_retired(program):
    """719 is CUDA_ERROR_LAUNCH_FAILED, after which every call fails."""
    with stub_server(program, STUB_FAILS="719") as (_, client):
        client.rows(suites.TABLES.format(rows=300))
        launches = set()
        for sql in suites.QUERIES:
            expect(suites.compare(client, sql)[0] != "error", sql)
            (state, count, failures, used), = client.rows(
                "SELECT in_use, launches, device_fallbacks, used_bytes FROM dbaspot.devices WHERE backend = 'cuda'")
            equal([state, failures, used], ["f", count, "0"])
            launches.add(count)
        expect(len(launches) == 1 and launches != {"0"}, f"launches after the first query: {launches}")


if __name__ == "__main__":
    main()
