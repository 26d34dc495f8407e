#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Spark writes two tables over JDBC, and reads them at one snapshot over JDBC and from Parquet files.

    bank.py EXPORT_DIRECTORY
"""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import psycopg
from psycopg import sql
from pyspark.sql import DataFrame, SparkSession

ACCOUNTS = 1000
TABLES = ("checking", "savings")
URL = "jdbc:postgresql://{PGHOST}:{PGPORT}/{PGDATABASE}?reWriteBatchedInserts=true".format_map(os.environ)
LOGIN = {"user": os.environ["PGUSER"], "password": os.environ.get("PGPASSWORD", "")}


def local_spark() -> SparkSession:
    os.environ.update(SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_HOSTNAME="127.0.0.1")
    return SparkSession.builder.master("local[2]").config(map={
        "spark.driver.extraClassPath": os.environ.get("JDBC_JAR", "/usr/share/java/postgresql.jar"),
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.driver.memory": "640m",
        "spark.sql.shuffle.partitions": 2,
        "spark.ui.enabled": False,
        "spark.ui.showConsoleProgress": False,
    }).getOrCreate()


def load(spark: SparkSession) -> None:
    """Each partition is written in a transaction of its own."""
    accounts = spark.range(ACCOUNTS, numPartitions=4).selectExpr("id", "CAST(100 AS decimal(12, 2)) AS balance")
    for table in TABLES:
        accounts.write.jdbc(URL, table, "overwrite", LOGIN)


@contextmanager
def read_jdbc(spark: SparkSession) -> Iterator[list[DataFrame]]:
    """Every partition's connection imports one snapshot, which lasts until the block ends."""
    with psycopg.connect() as holder:
        holder.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        [(snapshot,)] = holder.execute("SELECT pg_export_snapshot()")
        begin = f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{snapshot}'"
        yield [spark.read.jdbc(URL, table, column="id", lowerBound=0, upperBound=ACCOUNTS, numPartitions=4,
                               properties={**LOGIN, "sessionInitStatement": begin, "fetchsize": "100"})
               for table in TABLES]


def read_parquet(spark: SparkSession, directory: str) -> list[DataFrame]:
    """The server writes all files in one transaction."""
    paths = {table: os.path.abspath(f"{directory}/{table}.parquet") for table in TABLES}
    with psycopg.connect() as connection:
        connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        for table, path in paths.items():
            connection.execute(sql.SQL("COPY {} TO {} (FORMAT parquet)").format(sql.Identifier(table), path))
    return [spark.read.parquet(path) for path in paths.values()]


def total(checking: DataFrame, savings: DataFrame) -> str:
    return str(checking.union(savings).selectExpr("sum(balance)").collect()[0][0])


def main(spark: SparkSession, directory: str) -> None:
    load(spark)
    with read_jdbc(spark) as tables:
        print("JDBC:", total(*tables))
    print("Parquet:", total(*read_parquet(spark, directory)))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(local_spark(), sys.argv[1])
