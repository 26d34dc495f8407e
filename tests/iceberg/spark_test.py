#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Spark gives SQL's answers, through the metadata files and the REST catalog, from a directory and from S3."""

import contextlib
import decimal
import os
import tempfile
import time

import histories
from bucket import KEY_ID, REGION, SECRET, bucket
from lake import PASSWORD, ROOT, SEED, equal, run, wire
from pyspark.sql import SparkSession


def exercise(spark, name, lake, options):
    options = {"type": "rest", "uri": lake.catalog_url(), "credential": f"postgres:{PASSWORD}", "cache-enabled": "false",
               "oauth2-server-uri": f"{lake.catalog_url()}/v1/oauth/tokens", **options}
    spark.conf.set(f"spark.sql.catalog.{name}", "org.apache.iceberg.spark.SparkCatalog")
    for key, value in options.items():
        spark.conf.set(f"spark.sql.catalog.{name}.{key}", value)

    def rows_of(frame):
        return frame.columns, frame.collect()

    def through_catalog(table):
        return rows_of(spark.table(f"{name}.`{table.schema}`.`{table.name}`"))

    def through_files(table):
        return rows_of(spark.read.format("iceberg").load(table.location))

    # Without Hadoop's S3 connector, Spark opens tables in S3 only through a catalog.
    readers = [through_catalog] if "io-impl" in options else [through_catalog, through_files]
    for history in [*(history(lake) for history in histories.FIXED), histories.RandomHistory(lake, SEED * 100).steps(8)]:
        for table in history:
            lake.check(table, *readers)
    equal([row.tableName for row in spark.sql(f"SHOW TABLES IN {name}.elsewhere").collect()], ["renamed"])
    where = "c14 < '1970-03-01' AND c6 > -120 AND c11 >= 'v2'"
    lake.compare("kinds", lambda _: rows_of(spark.table(f"{name}.public.kinds").where(where)), where)


def filter_and_follow(spark, lake):
    """Filters on row groups, and incremental reads, rest on what the files and snapshots say of themselves."""
    lake.rows("CREATE TABLE f (id int PRIMARY KEY, u uuid, n bigint) WITH (iceberg = true, bloom = n, row_group_rows = 128)",
              "ALTER TABLE f ALTER n TYPE numeric(20,2)",
              "INSERT INTO f SELECT g, md5(g::text)::uuid, g * 1e15 FROM generate_series(1, 600) g", "VACUUM f")
    location, first = lake.publish("f").location, lake.status("f", "snapshot_id")[0]
    table = spark._jvm.org.apache.iceberg.hadoop.HadoopTables(spark._jsc.hadoopConfiguration()).load(location)
    iceberg, found = spark._jvm.org.apache.iceberg, {}
    samples = lake.rows("SELECT u, n FROM f WHERE id % 60 = 1")
    for name, at, convert in (("u", 0, spark._jvm.java.util.UUID.fromString), ("n", 1, decimal.Decimal)):
        found[name] = sum(iceberg.data.IcebergGenerics.read(table).where(iceberg.expressions.Expressions.equal(name, convert(row[at])))
                          .build().iterator().hasNext() for row in samples)
    for statements in (["INSERT INTO f VALUES (601)"], ["INSERT INTO f VALUES (602)"], ["INSERT INTO f VALUES (0)", "VACUUM (FULL) f"]):
        lake.rows(*statements, "SELECT dbaspot_iceberg_publish('f')")
    found["new"] = sorted(row.id for row in spark.read.format("iceberg").option("start-snapshot-id", first).load(location).collect())
    equal(found, {"u": 10, "n": 10, "new": [0, 601, 602]})


@contextlib.contextmanager
def spark_session():
    """Its catalog default_iceberg is a directory."""
    os.environ.update(TZ="UTC", SPARK_LOCAL_IP="127.0.0.1")
    time.tzset()
    jars = ":".join(map(str, (ROOT / "build/iceberg/java").glob("*.jar")))
    with tempfile.TemporaryDirectory() as scratch, SparkSession.builder.master("local[2]").config(map={
            "spark.driver.extraClassPath": jars, "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
            "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
            "spark.sql.shuffle.partitions": "2", "spark.driver.bindAddress": "127.0.0.1",
            "spark.driver.host": "127.0.0.1", "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1",
            "spark.local.dir": scratch, "spark.sql.warehouse.dir": scratch, "spark.sql.session.timeZone": "UTC",
            "spark.sql.catalog.default_iceberg": "org.apache.iceberg.spark.SparkCatalog",
            "spark.sql.catalog.default_iceberg.type": "hadoop", "spark.sql.catalog.default_iceberg.warehouse": scratch,
            "spark.sql.catalog.default_iceberg.cache-enabled": "false"}).getOrCreate() as spark:
        yield spark


def test_spark(program):
    with spark_session() as spark:
        run(program, lambda lake: filter_and_follow(spark, lake))
        run(program, lambda lake: exercise(spark, "directory", lake, {}))
        with bucket() as (store, endpoint):
            options = {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.endpoint": endpoint, "s3.path-style-access": "true",
                       "s3.access-key-id": KEY_ID, "s3.secret-access-key": SECRET, "client.region": REGION}
            run(program, lambda lake: exercise(spark, "s3", lake, options), store)


if __name__ == "__main__":
    wire.main()
