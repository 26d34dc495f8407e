# SPDX-License-Identifier: Apache-2.0
"""Writes Iceberg tables from the Avro, Iceberg, Puffin and Roaring specifications, with the parts that other writers
rarely produce: equality deletes, files without field ids, and all Avro codecs."""

import datetime
import decimal
import json
import struct
import uuid
import zlib
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq

DATA, POSITIONS, EQUALITIES = range(3)
EPOCH = datetime.datetime(1970, 1, 1)
ARROW = {"boolean": pa.bool_(), "int": pa.int32(), "long": pa.int64(), "float": pa.float32(), "double": pa.float64(),
         "date": pa.date32(), "time": pa.time64("us"), "timestamp": pa.timestamp("us"), "timestamptz": pa.timestamp("us", "UTC"),
         "string": pa.string(), "binary": pa.binary(), "uuid": pa.uuid(), "decimal(9, 2)": pa.decimal128(9, 2),
         "decimal(20, 2)": pa.decimal128(20, 2)}


def field(number, name, kind, **more):
    return {"id": number, "name": name, "type": kind, "required": False, **more}


def arrow_field(name, number, kind):
    if isinstance(kind, str):
        arrow = ARROW[kind]
    elif kind["type"] == "list":
        arrow = pa.list_(arrow_field("element", kind["element-id"], kind["element"]))
    elif kind["type"] == "map":
        arrow = pa.map_(arrow_field("key", kind["key-id"], kind["key"]).with_nullable(False),
                        arrow_field("value", kind["value-id"], kind["value"]))
    else:
        arrow = pa.struct([arrow_field(member["name"], member["id"], member["type"]) for member in kind["fields"]])
    return pa.field(name, arrow, metadata=None if number is None else {"PARQUET:field_id": str(number)})


# --- Avro

def varint(number):
    number, out = (number << 1) ^ (number >> 63), b""
    while number > 127:
        out += bytes([number & 127 | 128])
        number >>= 7
    return out + bytes([number])


def encode(schema, value):
    if isinstance(schema, list):
        return varint(0) if value is None else varint(1) + encode(schema[1], value)
    if schema in ("int", "long"):
        return varint(value)
    if schema in ("string", "bytes"):
        value = value.encode() if isinstance(value, str) else value
        return varint(len(value)) + value
    if schema["type"] == "record":
        return b"".join(encode(member["type"], value.get(member["name"])) for member in schema["fields"])
    blocks = [encode(schema["items"], item) for item in value]  # a block for each item, every other one with its size
    return b"".join((varint(-1) + varint(len(item)) if i % 2 else varint(1)) + item for i, item in enumerate(blocks)) + varint(0)


def record(name, **members):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in members.items()]}


def optional_array(items):
    return ["null", {"type": "array", "items": items}]


CODECS = {"null": lambda data: data, "deflate": lambda data: zlib.compress(data, wbits=-15),
          "zstandard": lambda data: pa.compress(data, "zstd", asbytes=True),
          "snappy": lambda data: pa.compress(data, "snappy", asbytes=True) + struct.pack(">I", zlib.crc32(data))}


def avro_file(schema, records, codec):
    sync = bytes(range(16))
    pairs = ["avro.schema", json.dumps(schema), "avro.codec", codec]
    out = b"Obj\1" + varint(2) + b"".join(encode("string", text) for text in pairs) + varint(0) + sync
    for block in (records[at:at + 3] for at in range(0, len(records), 3)):
        out += varint(len(block)) + encode("bytes", CODECS[codec](b"".join(encode(schema, item) for item in block))) + sync
    return out


# --- values

def stored(value):
    """As the integer or the bytes that Iceberg has for it."""
    if isinstance(value, datetime.datetime):
        return (value.replace(tzinfo=None) - EPOCH) // datetime.timedelta(microseconds=1)
    if isinstance(value, datetime.date):
        return (value - EPOCH.date()).days
    if isinstance(value, decimal.Decimal):
        return int(value * 100).to_bytes(9, signed=True)
    return value.encode() if isinstance(value, str) else value


def binary(kind, value):
    value = stored(value)
    return struct.pack("<i" if kind in ("int", "date") else "<q", value) if isinstance(value, int) else value


def has_bounds(kind):
    return isinstance(kind, str) and kind.startswith(("int", "long", "date", "timestamp", "string", "decimal"))


def transformed(transform, value):
    if value is None or transform == "void":
        return None
    if transform.startswith("truncate"):
        width = int(transform[9:-1])
        return value[:width] if isinstance(value, str) else value - value % width
    return {"identity": lambda: value, "year": lambda: value.year - 1970, "month": lambda: (value.year - 1970) * 12 + value.month - 1,
            "day": lambda: (value - EPOCH).days, "hour": lambda: stored(value) // 3600_000_000}[transform]()


def deletion_vector(positions):
    """A container with one run has that form. The others are arrays, or bitmaps if they are large."""
    groups = {}
    for position in sorted(positions):
        groups.setdefault(position >> 16, []).append(position & 0xffff)
    is_run = [values[-1] - values[0] + 1 == len(values) for values in groups.values()]
    if any(is_run):
        body = struct.pack("<HH", 12347, len(groups) - 1) + sum(run << i for i, run in enumerate(is_run)).to_bytes((len(groups) + 7) // 8, "little")
    else:
        body = struct.pack("<II", 12346, len(groups))
    body += b"".join(struct.pack("<HH", key, len(values) - 1) for key, values in groups.items())
    body += bytes(4 * len(groups) if len(groups) >= 4 or not any(is_run) else 0)  # offsets, which a reader in order skips
    for values, run in zip(groups.values(), is_run, strict=True):
        body += (struct.pack("<HHH", 1, values[0], len(values) - 1) if run else struct.pack(f"<{len(values)}H", *values)
                 if len(values) <= 4096 else sum(1 << value for value in values).to_bytes(8192, "little"))
    body = bytes.fromhex("d1d33964") + struct.pack("<QI", 1, 0) + body
    return struct.pack(">I", len(body)) + body + struct.pack(">I", zlib.crc32(body))


class Table:
    """Rows are dictionaries by field id, and a partition specification is a list of (field id, transform)."""

    def __init__(self, root, fields, spec=(), codec="deflate", group_rows=7):
        self.root, self.codec, self.group_rows = Path(root), codec, group_rows
        self.schemas, self.specs, self.snapshots, self.manifests = [fields], [list(spec)], [], []
        self.extra, self.names = {}, 0
        (self.root / "metadata").mkdir(parents=True)
        (self.root / "data [1]*").mkdir()
        self.save()

    def new_path(self, folder, suffix):
        self.names += 1
        return self.root / folder / f"{self.names}.{suffix}"

    def partition_of(self, row):
        return tuple(transformed(transform, row.get(source)) for source, transform in self.specs[-1])

    def write(self, rows, content=DATA, fields=None, partition=None, **options):
        """Returns what a manifest says of the new file."""
        fields, path = fields or self.schemas[-1], self.new_path("data [1]*", "parquet")
        schema = pa.schema([arrow_field(item["name"], None if options.get("no_ids") else item["id"], item["type"]) for item in fields])
        pq.write_table(pa.Table.from_pylist([{item["name"]: row.get(item["id"]) for item in fields} for row in rows], schema), path,
                       row_group_size=self.group_rows, store_schema=False, use_deprecated_int96_timestamps=options.get("int96", False))
        known = [(item, values) for item in fields if has_bounds(item["type"])
                 if (values := [row[item["id"]] for row in rows if row.get(item["id"]) is not None])]
        bounds = {name: [{"key": item["id"], "value": binary(item["type"], pick(values))} for item, values in known]
                  for name, pick in (("lower_bounds", min), ("upper_bounds", max))}
        return {"content": content, "file_path": f"file:{path}", "file_format": "PARQUET", "record_count": len(rows),
                "file_size_in_bytes": path.stat().st_size, "spec": len(self.specs) - 1,
                "values": self.partition_of(rows[0]) if partition is None else partition,
                "equality_ids": [item["id"] for item in fields] if content == EQUALITIES else None, **bounds}

    def delete_positions(self, file, positions):
        fields = [field(2147483546, "file_path", "string"), field(2147483545, "pos", "long")]
        rows = [{2147483546: file["file_path"], 2147483545: position} for position in sorted(positions)]
        return {**self.write(rows, POSITIONS, fields, file["values"]), "spec": file["spec"]}

    def delete_by_vector(self, file, positions):
        path, blob = self.new_path("data [1]*", "puffin"), deletion_vector(positions)
        path.write_bytes(b"PFA1" + blob + b"PFA1")
        return {**file, "content": POSITIONS, "file_path": str(path), "file_format": "PUFFIN", "record_count": len(positions),
                "referenced_data_file": file["file_path"], "content_offset": 4, "content_size_in_bytes": len(blob)}

    def write_manifest(self, files, sequence):
        kinds = {item["id"]: item["type"] for schema in self.schemas for item in schema}
        keys = [kinds[source] if transform.startswith(("identity", "truncate")) else "int" for source, transform in self.specs[files[0]["spec"]]]
        avro = {"int": "int", "date": "int", "long": "long", "timestamp": "long"}
        pairs = {name: optional_array(record(name, key="int", value="bytes")) for name in ("lower_bounds", "upper_bounds")}
        schema = record("entry", status="int", sequence_number=["null", "long"], data_file=record(
            "file", content="int", file_path="string", file_format="string",
            partition=record("partition", **{f"p{i}": ["null", avro.get(kind, "bytes")] for i, kind in enumerate(keys)}),
            record_count="long", file_size_in_bytes="long", **pairs, equality_ids=optional_array("int"),
            referenced_data_file=["null", "string"], content_offset=["null", "long"], content_size_in_bytes=["null", "long"]))
        entries = [{"status": file.get("status", 1), "sequence_number": file.get("sequence"),
                    "data_file": {**file, "partition": {f"p{i}": stored(value) for i, value in enumerate(file["values"])}}} for file in files]
        path = self.new_path("metadata", "avro")
        path.write_bytes(avro_file(schema, entries, self.codec))
        known = [[file["values"][i] for file in files if file["values"][i] is not None] for i in range(len(keys))]
        return {"manifest_path": f"file://{path}", "manifest_length": path.stat().st_size, "partition_spec_id": files[0]["spec"],
                "content": int(files[0]["content"] != DATA), "sequence_number": sequence,
                "partitions": [{"lower_bound": binary(kind, min(values, default=None)), "upper_bound": binary(kind, max(values, default=None))}
                               for kind, values in zip(keys, known, strict=True)]}

    def commit(self, *files):
        """Returns the snapshot's id. Snapshot n is n hours after 2020 began."""
        sequence, groups = len(self.snapshots) + 1, {}
        for file in files:
            groups.setdefault((file["content"] != DATA, file["spec"]), []).append(file)
        self.manifests += [self.write_manifest(group, sequence) for group in groups.values()]
        path = self.new_path("metadata", "avro")
        path.write_bytes(avro_file(record(
            "manifest", manifest_path="string", manifest_length="long", partition_spec_id="int", content="int", sequence_number="long",
            partitions=optional_array(record("range", lower_bound=["null", "bytes"], upper_bound=["null", "bytes"]))), self.manifests, self.codec))
        self.snapshots.append({"snapshot-id": 2**62 + sequence, "timestamp-ms": 1577836800000 + 3600000 * sequence,
                               "manifest-list": str(path), "schema-id": len(self.schemas) - 1})
        self.save()
        return 2**62 + sequence

    def save(self):
        metadata = {
            "format-version": 3, "table-uuid": str(uuid.UUID(int=1)), "location": f"file:{self.root}",
            "current-schema-id": len(self.schemas) - 1,
            "schemas": [{"type": "struct", "schema-id": i, "fields": fields} for i, fields in enumerate(self.schemas)],
            "partition-specs": [{"spec-id": i, "fields": [{"source-id": source, "transform": transform} for source, transform in spec]}
                                for i, spec in enumerate(self.specs)],
            "current-snapshot-id": self.snapshots[-1]["snapshot-id"] if self.snapshots else -1,
            "snapshots": self.snapshots, "snapshot-log": self.snapshots, **self.extra}
        self.metadata = self.root / f"metadata/v{len(self.snapshots)}.metadata.json"
        self.metadata.write_text(json.dumps(metadata))
        (self.root / "metadata/version-hint.text").write_text(f"{len(self.snapshots)}\n")
