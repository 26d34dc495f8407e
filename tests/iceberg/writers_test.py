#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""iceberg_scan returns what PyIceberg and Spark read from the tables that they wrote.

    tests/iceberg/writers_test.py DBASPOT [TEST...]"""

import collections
import datetime
import json
import tempfile
import uuid
from decimal import Decimal

import pyarrow as pa
from bucket import KEY_ID, REGION, SECRET, bucket
from lake import PARSERS, arrow_rows, equal, expect, parse, plain, quoted, wire
from pyiceberg.catalog.memory import InMemoryCatalog
from pyiceberg.transforms import BucketTransform, DayTransform, TruncateTransform
from pyiceberg.types import LongType, StringType
from spark_test import spark_session


def compare(client, source, names, rows, where="true"):
    """Arrays and nested values are compared as JSON."""
    kinds = client.rows(f"SELECT {', '.join(f'pg_typeof({quoted(name)})' for name in names)} FROM {source} LIMIT 1")[0]
    is_json = [kind not in PARSERS and kind not in ("text", "uuid", "numeric") for kind in kinds]
    columns = [f"to_jsonb({quoted(name)})" if nested else quoted(name) for name, nested in zip(names, is_json, strict=True)]
    found = collections.Counter(
        tuple(json.dumps(json.loads(text or "null"), sort_keys=True) if nested else parse(text, kind.replace("numeric", "numeric("))
              for text, kind, nested in zip(row, kinds, is_json, strict=True))
        for row in client.rows(f"SELECT {', '.join(columns)} FROM {source} WHERE {where}"))
    wanted = collections.Counter(
        tuple(json.dumps(value, sort_keys=True) if nested else plain(value) for value, nested in zip(row, is_json, strict=True)) for row in rows)
    expect(wanted and found == wanted, f"{source} WHERE {where} lacks {list(wanted - found)[:3]}, has {list(found - wanted)[:3]}")
    equal(client.rows(f"SELECT count(*) FROM (SELECT * FROM {source} LIMIT 1) t, json_object_keys(to_json(t))"), [[str(len(names))]])


def exercise_pyiceberg(client, version, warehouse, **properties):
    def batch(first):
        start = datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC)
        return pa.Table.from_pylist([
            {"id": i, "name": f"né {i % 5}" if i % 7 else None, "at": start + datetime.timedelta(hours=5 * i), "price": Decimal(i - 9) / 4,
             "key": uuid.UUID(int=i << 121).bytes, "tags": [i, 2], "point": {"x": i, "y": 0.5}} for i in range(first, first + 20)], schema)

    schema = pa.schema({"id": pa.int32(), "name": pa.string(), "at": pa.timestamp("us", "UTC"), "price": pa.decimal128(9, 2),
                        "key": pa.uuid(), "tags": pa.list_(pa.int64()), "point": pa.struct({"x": pa.int32(), "y": pa.float64()})})
    catalog = InMemoryCatalog("lake", warehouse=warehouse, **properties)
    catalog.create_namespace("shop")
    table = catalog.create_table(f"shop.v{version}", schema, properties={"format-version": str(version)})
    table.append(batch(0))
    with table.update_spec() as spec:
        spec.add_field("at", DayTransform()).add_field("id", BucketTransform(3)).add_field("name", TruncateTransform(2))
    table.append(batch(20))
    table.delete("id = 3 OR id = 25")
    with table.update_schema() as change:
        change.rename_column("name", "title").update_column("id", LongType()).rename_column("point.x", "east").delete_column("tags")
    with table.update_schema() as change:
        change.add_column("name", StringType())
    for snapshot in table.snapshots():
        compare(client, f"iceberg_scan('{table.metadata_location}', snapshot_from_id => {snapshot.snapshot_id})",
                *arrow_rows(table.scan(snapshot_id=snapshot.snapshot_id).to_arrow()))
    for where in ("true", "id = 31", "id IN (4, 22, 39)", "at >= '2024-01-07T01:00:00+00:00'", "title = 'né 2'", "price < 0.00"):
        compare(client, f"iceberg_scan('{table.location()}', version => '?')", *arrow_rows(table.scan(where).to_arrow()), where)


def test_pyiceberg(program):
    with tempfile.TemporaryDirectory() as root, wire.Server(program) as server, wire.Client(server, TimeZone="UTC") as client:
        for version in (1, 2):
            exercise_pyiceberg(client, version, f"file://{root}")


def test_pyiceberg_in_s3(program):
    with bucket() as (store, endpoint), wire.Server(program) as server, wire.Client(server, TimeZone="UTC") as client:
        exercise_pyiceberg(client, 2, store, **{"s3.endpoint": endpoint, "s3.access-key-id": KEY_ID, "s3.secret-access-key": SECRET,
                                                "s3.region": REGION})


def delete_by_equality(spark, location, ids):
    """Spark's SQL writes no equality deletes, so this uses the library below it, as Flink does."""
    iceberg = spark._jvm.org.apache.iceberg
    table = iceberg.hadoop.HadoopTables(spark._jsc.hadoopConfiguration()).load(location)
    schema, field_ids = table.schema().select(["id"]), spark.sparkContext._gateway.new_array(spark._jvm.int, 1)
    field_ids[0] = table.schema().findField("id").fieldId()
    file = iceberg.encryption.EncryptedFiles.encryptedOutput(table.io().newOutputFile(f"{location}/data/equal.parquet"),
                                                             iceberg.encryption.EncryptionKeyMetadata.empty())
    writer = iceberg.data.GenericAppenderFactory(table.schema(), table.spec(), field_ids, schema, None).newEqDeleteWriter(
        file, iceberg.FileFormat.PARQUET, None)
    for number in ids:
        writer.write(iceberg.data.GenericRecord.create(schema).copy("id", number))
    writer.close()
    table.newRowDelta().addDeletes(writer.toDeleteFile()).commit()


def exercise_spark(spark, client, version, codec):
    name, location = f"default_iceberg.shop.v{version}", f"{spark.conf.get('spark.sql.warehouse.dir').removeprefix('file:')}/shop/v{version}"

    def check(where="true", options="", suffix=""):
        frame = spark.sql(f"SELECT * FROM {name} {suffix} WHERE {where}")
        compare(client, f"iceberg_scan('{location}'{options})", frame.columns, [row.asDict(True).values() for row in frame.collect()], where)

    def insert(first):
        spark.sql(f"INSERT INTO {name} SELECT id, concat('n ', id % 2), timestamp_seconds(id * 200000), id / 4, "
                  f"named_struct('x', id, 'y', 'a'), map('k', array(id)) FROM range({first}, {first + 30}, 1, 1)")

    modes = "".join(f", 'write.{kind}.mode' = 'merge-on-read'" for kind in ("delete", "update"))
    spark.sql(f"CREATE TABLE {name} (id int, name string, at timestamp, price decimal(9,2), point struct<x: int, y: string>, "
              f"more map<string, array<int>>) USING iceberg TBLPROPERTIES ('format-version' = '{version}', "
              f"'write.avro.compression-codec' = '{codec}', 'write.metadata.compression-codec' = 'gzip'{modes})")
    insert(-10)
    first = spark.sql(f"SELECT snapshot_id FROM {name}.snapshots").first()[0]
    delete_by_equality(spark, location, [2, 5, 22])
    for key in ("months(at)", "bucket(2, id)", "name"):
        spark.sql(f"ALTER TABLE {name} ADD PARTITION FIELD {key}")
    insert(20)
    for statement in ("DELETE FROM {} WHERE id % 7 = 0", "UPDATE {} SET price = -price WHERE id % 9 = 0", "ALTER TABLE {} ALTER id TYPE bigint",
                      "ALTER TABLE {} ALTER price TYPE decimal(20,2)", "ALTER TABLE {} RENAME COLUMN point.x TO east",
                      "ALTER TABLE {} ADD COLUMN point.x int"):
        spark.sql(statement.format(name))
    equal({tuple(row) for row in spark.sql(f"SELECT content, file_format FROM {name}.delete_files").collect()},
          {(1, "PARQUET" if version == 2 else "PUFFIN"), (2, "PARQUET")})
    for where in ("true", "id = 22", "at < '1970-03-01' AND name = 'n 0'", "price < 0"):
        check(where)
    check(options=f", snapshot_from_id => {first}", suffix=f"VERSION AS OF {first}")


def test_spark(program):
    with spark_session() as spark, wire.Server(program) as server, wire.Client(server, TimeZone="UTC") as client:
        exercise_spark(spark, client, 2, "gzip")
        exercise_spark(spark, client, 3, "zstd")


if __name__ == "__main__":
    wire.main()
