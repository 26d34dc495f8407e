#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""examples/spark beside a writer, and column types over JDBC and Parquet, as an ordinary role.

    build/spark/venv/bin/python tests/stream/spark_test.py PROGRAM"""

import contextlib
import importlib
import io
import os
import pathlib
import random
import sys
import threading

from streams import BACKGROUND, expect, expect_equal, wire

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "examples/spark"))

TYPED = r"""CREATE TABLE typed AS SELECT n AS id, n % 2 = 0 AS flag, n::smallint AS small, n * 10000000000 AS big,
    (n / 4.0)::real AS single, n / 7::float8 AS wide, (n / -3.0)::numeric(9, 2) AS price, (n * 1e20)::numeric(30, 4) AS huge,
    'é''' || n AS label, n::varchar(5) AS code, '\x00ff'::bytea AS bytes, date '1969-12-01' + n AS day,
    timestamptz '2024-02-29 12:00:00.123456+02' + n * interval '1 hour' AS moment,
    timestamp '2001-02-03 04:05:06.789' AS local, ARRAY[n, NULL] AS numbers, ARRAY['a,b', ''] AS words
    FROM generate_series(1, 100) n; INSERT INTO typed VALUES (0)"""


@contextlib.contextmanager
def transfers(client):
    stop = threading.Event()

    def write():
        while not stop.is_set():
            client.rows(f"UPDATE checking SET balance = balance - 1 WHERE id = {random.randrange(1000)}; "
                        f"UPDATE savings SET balance = balance + 1 WHERE id = {random.randrange(1000)}")
    writer = BACKGROUND.submit(write)
    try:
        yield
    finally:
        stop.set()
        writer.result()


def check_snapshots(bank, spark, client, directory):
    with contextlib.redirect_stdout(io.StringIO()) as output:
        bank.main(spark, directory)
    expect_equal(output.getvalue(), "JDBC: 200000.00\nParquet: 200000.00\n")
    saved = set()
    with transfers(client):
        with bank.read_jdbc(spark) as tables:
            expect_equal(tables[0].rdd.getNumPartitions(), 4)
            expect_equal(bank.total(*tables), "200000.00")
        for _ in range(5):
            checking, savings = bank.read_parquet(spark, directory)
            expect_equal(bank.total(checking, savings), "200000.00")
            saved.add(sum(row.balance for row in savings.collect()))
    expect(len(saved) > 1, "the writer made no progress")


def check_types(bank, spark, client, directory):
    client.rows(f"{TYPED}; COPY typed TO '{directory}/typed.parquet' (FORMAT parquet)")
    wanted = client.rows("TABLE typed ORDER BY id")
    by_day = spark.read.format("jdbc").load(url=bank.URL, dbtable="typed", partitionColumn="day", lowerBound="1969-12-01",
                                            upperBound="1970-03-01", numPartitions=3, preferTimestampNTZ=True, **bank.LOGIN)
    expect_equal(by_day.where("flag AND day < '1970-01-01' AND label LIKE '%0'").count(), 3)
    for frame in (by_day, spark.read.parquet(f"{directory}/typed.parquet")):
        frame.write.jdbc(bank.URL, "copied", "overwrite", {**bank.LOGIN, "truncate": "true"})
        expect_equal(client.rows("TABLE copied ORDER BY id"), wanted)
    by_day.write.parquet(f"{directory}/written")
    client.rows(f"TRUNCATE copied; INSERT INTO copied SELECT * FROM read_parquet('{directory}/written')")
    expect_equal(client.rows("TABLE copied ORDER BY id"), wanted)


def test_spark_reads_and_writes(program):
    with wire.Server(program) as server, wire.Client(server) as client:
        client.rows("CREATE USER analyst IN ROLE pg_read_server_files, pg_write_server_files; "
                    "GRANT CREATE ON SCHEMA public TO analyst; SET ROLE analyst; SET timezone = UTC")
        os.environ.update(PGHOST="127.0.0.1", PGPORT=str(server.port), PGUSER="analyst", PGDATABASE="postgres",
                          PYSPARK_PYTHON=sys.executable)
        bank = importlib.import_module("bank")  # reads the environment
        with bank.local_spark() as spark:
            check_snapshots(bank, spark, client, server.directory)
            check_types(bank, spark, client, server.directory)


if __name__ == "__main__":
    wire.main()
