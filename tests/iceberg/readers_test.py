#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""PyIceberg and DuckDB give SQL's answers, through the metadata files and the REST catalog, from a directory and from S3."""

import importlib.resources

import duckdb
import histories
from bucket import KEY_ID, REGION, SECRET, bucket, refusals
from lake import PASSWORD, SEED, arrow_rows, equal, expect, literal, quoted, run, wire
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import StaticTable


class Readers:
    def __init__(self, lake, endpoint):
        self.properties = {"s3.endpoint": endpoint, "s3.access-key-id": KEY_ID, "s3.secret-access-key": SECRET,
                           "s3.region": REGION} if endpoint else {}
        self.catalog = RestCatalog("lake", uri=lake.catalog_url(), credential=f"postgres:{PASSWORD}", **self.properties,
                                   **{"oauth2-server-uri": f"{lake.catalog_url()}/v1/oauth/tokens"})
        self.duck = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 2,
                                           "extension_directory": str(lake.root / "extensions")})
        for name in ("httpfs", "avro", "iceberg"):
            path, = importlib.resources.files(f"duckdb_extension_{name}").rglob("*.duckdb_extension")
            self.duck.execute(f"INSTALL '{path}'; LOAD {name}")
        if endpoint:
            self.duck.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{KEY_ID}', SECRET '{SECRET}', REGION '{REGION}',"
                              f" ENDPOINT '{endpoint.removeprefix('http://')}', URL_STYLE path, USE_SSL false)")
        self.duck.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{lake.catalog_url()}', CLIENT_ID 'postgres',"
                          f" CLIENT_SECRET '{PASSWORD}', OAUTH2_SERVER_URI '{lake.catalog_url()}/v1/oauth/tokens',"
                          " ACCESS_DELEGATION_MODE 'none')")
        self.where = "id IS NOT NULL"
        self.all = [self.pyiceberg_files, self.pyiceberg_catalog, self.duckdb_files, self.duckdb_catalog]

    def pyiceberg_files(self, table):
        return arrow_rows(StaticTable.from_metadata(table.location, self.properties).scan(self.where).to_arrow())

    def pyiceberg_catalog(self, table):
        return arrow_rows(self.catalog.load_table((table.schema, table.name)).scan(self.where).to_arrow())

    def duckdb_rows(self, source):
        self.duck.execute("SET arrow_lossless_conversion = true")
        found = self.duck.execute(f"FROM {source} WHERE {self.where}").to_arrow_table()
        return arrow_rows(found)

    def duckdb_files(self, table):
        return self.duckdb_rows(f"iceberg_scan({literal(table.location)})")

    def duckdb_catalog(self, table):
        return self.duckdb_rows(f"lake.{quoted(table.schema)}.{quoted(table.name)}")


def exercise(lake, endpoint=None):
    readers = Readers(lake, endpoint)
    for history in [history(lake) for history in histories.FIXED] + [
            histories.RandomHistory(lake, seed).steps(10) for seed in range(SEED * 100, SEED * 100 + 4)]:
        for table in history:
            lake.check(table, *readers.all)
    lake.rows("""CREATE TABLE odd (id int, "a.b" time, "\u00e9 ""x" text) WITH (iceberg, compression = lz4)""",
              "INSERT INTO odd SELECT g, '10:00', 'x' FROM generate_series(1, 50) g", "VACUUM odd", "INSERT INTO odd VALUES (0)")
    lake.check("odd", *readers.all)
    lake.rows("CREATE TABLE floats (id int, f float8) WITH (iceberg)",
              "INSERT INTO floats SELECT g, CASE g % 100 WHEN 7 THEN 'NaN' ELSE g::float8 END FROM generate_series(1, 600) g", "VACUUM floats")
    lake.publish("floats")
    for readers.where in ("f > 1000", "f = 'NaN'", "f < 9"):
        lake.compare("floats", readers.duckdb_files, readers.where)
    equal(readers.catalog.list_namespaces(), [("elsewhere",), ("public",)])
    equal(readers.catalog.list_tables("elsewhere"), [("elsewhere", "renamed")])
    equal([readers.catalog.table_exists(f"public.{name}") for name in ("kinds", "none")], [True, False])
    for readers.where in ["id > 590", "c3 < 9000000000", "c6 < -120.00", "c8 > 500000000000000000.000000", "c11 = 'v300'",
                          "c14 < '1969-12-20'", "c17 > '2024-01-25T00:00:00+00:00'", "c2 IS NULL"]:
        for read in readers.all:
            lake.compare("kinds", read, readers.where)
    equal(len(list(readers.catalog.load_table("public.kinds").scan("id = 300").plan_files())) < int(lake.status("kinds", "data_files")[0]),
          True)


def test_directory(program):
    run(program, exercise)


def test_s3(program):
    with bucket() as (store, endpoint):
        run(program, lambda lake: exercise(lake, endpoint), store)


def test_failing_s3(program):
    def persist(lake):
        readers, failures = Readers(lake, endpoint), 0
        for table in histories.RandomHistory(lake, SEED * 100 + 1).steps(30):
            while lake.code(f"SELECT dbaspot_iceberg_publish('{table}')"):
                failures += 1
                expect(failures < 1000, "it does not recover")
            lake.compare(table, readers.pyiceberg_files)
            lake.compare(table, readers.duckdb_catalog)
        expect(failures > 5, "too few requests have failed")

    with bucket() as (store, endpoint), refusals(endpoint):
        run(program, persist, store)


if __name__ == "__main__":
    wire.main()
