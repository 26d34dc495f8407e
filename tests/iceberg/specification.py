# SPDX-License-Identifier: Apache-2.0
"""A strict reader of tables in a directory, written from the Avro and Iceberg specifications. It also checks the sizes,
counts and bounds that other readers trust."""

import collections
import datetime
import decimal
import io
import itertools
import json
from pathlib import Path

import pyarrow.parquet
from lake import equal, expect, plain


def path_of(uri):
    expect(uri.startswith("file:///"), uri)
    return Path(uri.removeprefix("file://"))


def read_long(data):
    value = shift = 0
    while True:
        byte = data.read(1)[0]
        value |= (byte & 127) << shift
        shift += 7
        if byte < 128:
            return (value >> 1) ^ -(value & 1)


def read_items(data, read):
    items = []
    while count := read_long(data):
        items += [read() for _ in range(count)]
    return items


def read_value(data, schema):
    if isinstance(schema, list):
        return read_value(data, schema[read_long(data)])
    if schema in ("int", "long"):
        return read_long(data)
    if schema in ("bytes", "string"):
        value = data.read(read_long(data))
        return value if schema == "bytes" else value.decode()
    if schema["type"] == "record":
        return {field["name"]: read_value(data, field["type"]) for field in schema["fields"]}
    equal(schema["logicalType"], "map")
    return {item["key"]: item["value"] for item in read_items(data, lambda: read_value(data, schema["items"]))}


def read_avro(uri):
    whole = path_of(uri).read_bytes()
    data = io.BytesIO(whole)
    equal(data.read(4), b"Obj\1")
    header = dict(read_items(data, lambda: (read_value(data, "string"), read_value(data, "bytes"))))
    sync, schema, records = data.read(16), json.loads(header["avro.schema"]), []
    equal(header["format-version"], b"2")
    while data.tell() < len(whole):
        count, block = read_long(data), io.BytesIO(read_value(data, "bytes"))
        records += [read_value(block, schema) for _ in range(count)]
        equal((block.read(), data.read(16)), (b"", sync))
    return records


def entries(snapshot):
    """The live ones."""
    for manifest in read_avro(snapshot["manifest-list"]):
        equal(path_of(manifest["manifest_path"]).stat().st_size, manifest["manifest_length"])
        found = read_avro(manifest["manifest_path"])
        for status, name in enumerate(["existing", "added", "deleted"]):
            equal(sum(entry["status"] == status for entry in found), manifest[f"{name}_files_count"])
        for entry in found:
            equal(entry["data_file"]["content"], manifest["content"])
            expect(entry["sequence_number"] <= snapshot["sequence-number"], "a file from the future")
            if entry["status"] != 2:
                yield entry


def read_bound(kind, data):
    number = int.from_bytes(data, "little", signed=True)
    if kind.startswith("decimal"):
        return decimal.Decimal(f"{int.from_bytes(data, 'big', signed=True)}e-{kind[:-1].split(',')[1].strip()}")
    if kind == "string":
        return data.decode()
    equal(len(data), 4 if kind in ("int", "date") else 8)
    if kind == "date":
        return datetime.date(1970, 1, 1) + datetime.timedelta(days=number)
    if kind.startswith("timestamp"):
        return datetime.datetime.fromisoformat("1970-01-01") + datetime.timedelta(microseconds=number)
    return number


def read_file(file, fields):
    """A list of values for each field."""
    path = path_of(file["file_path"])
    table = pyarrow.parquet.ParquetFile(path).read(use_threads=False)
    equal((path.stat().st_size, table.num_rows), (file["file_size_in_bytes"], file["record_count"]))
    by_id = {int(field.metadata[b"PARQUET:field_id"]): column for field, column in zip(table.schema, table.columns, strict=True)}
    for field in fields:
        key = field["id"]
        values = by_id[key].to_pylist() if key in by_id else [None] * table.num_rows
        equal(file["null_value_counts"].get(key, values.count(None)), values.count(None))
        if key in file["lower_bounds"]:
            lower, upper = (read_bound(field["type"], file[name][key]) for name in ("lower_bounds", "upper_bounds"))
            expect(all(lower <= plain(value) <= upper for value in values if value is not None), f"{field} in {file}")
        yield values


def metadata(table):
    folder = path_of(table.location) / "metadata"
    return json.loads((folder / f"v{(folder / 'version-hint.text').read_text()}.metadata.json").read_text())


def read(table, snapshot_id=None):
    described = metadata(table)
    snapshot, = (each for each in described["snapshots"] if each["snapshot-id"] == (snapshot_id or described["current-snapshot-id"]))
    fields, = (schema["fields"] for schema in described["schemas"] if schema["schema-id"] == snapshot["schema-id"])
    live, deleted, rows = list(entries(snapshot)), {}, []
    equal(len({entry["data_file"]["file_path"] for entry in live}), len(live))
    for entry in live:
        if entry["data_file"]["content"]:
            pairs = list(zip(*read_file(entry["data_file"], [{"id": 2147483546, "type": "string"}, {"id": 2147483545}]), strict=True))
            equal(pairs, sorted(pairs))
            deleted |= dict.fromkeys(pairs, entry["sequence_number"])
    for entry in live:
        file = entry["data_file"]
        if not file["content"]:
            rows += [row for at, row in enumerate(zip(*read_file(file, fields), strict=True))
                     if deleted.get((file["file_path"], at), -1) < entry["sequence_number"]]
    return [field["name"] for field in fields], rows


def appended(table, snapshot):
    """The rows that an incremental reader gets from a snapshot."""
    fields, = (schema["fields"] for schema in metadata(table)["schemas"] if schema["schema-id"] == snapshot["schema-id"])
    return [row for entry in entries(snapshot) if entry["status"] == 1 and entry["snapshot_id"] == snapshot["snapshot-id"]
            for row in zip(*read_file(entry["data_file"], fields), strict=True)]


def check_operations(table):
    """Each snapshot does to the rows what its operation says. Returns the operations."""
    def counted(rows):
        return collections.Counter(tuple(map(plain, row)) for row in rows)
    snapshots = metadata(table)["snapshots"]
    for before, after in itertools.pairwise(snapshots):
        expect(before["sequence-number"] < after["sequence-number"] and before["timestamp-ms"] < after["timestamp-ms"], (before, after))
        operation = after["summary"]["operation"]
        if operation != "overwrite" and before["schema-id"] == after["schema-id"]:
            added = appended(table, after) if operation == "append" else []
            equal(counted(read(table, after["snapshot-id"])[1]), counted(read(table, before["snapshot-id"])[1] + added))
    return [snapshot["summary"]["operation"] for snapshot in snapshots]


def reachable(table):
    """The paths that the listed snapshots need."""
    uris = set()
    for snapshot in metadata(table)["snapshots"]:
        uris |= {snapshot["manifest-list"], *(manifest["manifest_path"] for manifest in read_avro(snapshot["manifest-list"])),
                 *(entry["data_file"]["file_path"] for entry in entries(snapshot))}
    return set(map(path_of, uris))
