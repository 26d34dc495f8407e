# SPDX-License-Identifier: Apache-2.0
"""A server with an object store, and the comparison of what a reader gets with what SQL gives."""

import collections
import datetime
import decimal
import functools
import os
import shutil
import struct
import sys
import tempfile
import uuid
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / name) for name in ("http", "backup")]
sys.dont_write_bytecode = True

import web
from web import PASSWORD, equal, expect, wait_for, wire

__all__ = ["PASSWORD", "ROOT", "equal", "expect", "wait_for", "web", "wire"]

SEED = int(os.environ.get("DBASPOT_SEED", "1"))
Published = collections.namedtuple("Published", "schema name location metadata")


class Lake:
    """Row groups are small, so that a few hundred rows make several column files."""

    def __init__(self, program, root, store=None):
        self.program, self.root = program, Path(root)
        self.store = store or str(self.root / "store")
        self.server = self.client = None
        self.start()
        self.rows(web.ROLES)

    def start(self, *flags, name="a"):
        (self.root / name).mkdir(exist_ok=True)
        self.server = web.Server(self.program, "--object-store", self.store, "--row-group-rows", "16", "--autovacuum=off",
                                 *flags, directory=str(self.root / name))
        self.client = wire.Client(self.server, TimeZone="UTC")

    def stop(self):
        self.client.close()
        self.server.stop()

    def kill(self):
        self.client.close()
        self.server.process.kill()
        self.server.process.wait()

    def lose_disk(self, name="a"):
        shutil.rmtree(self.root / name)

    def rows(self, *statements):
        return [self.client.rows(statement) for statement in statements][-1]

    def value(self, statement):
        return self.client.value(statement)

    def code(self, statement):
        return wire.error_of(self.client.run(statement))

    def warnings(self, statement):
        messages = self.client.run(statement)
        equal(wire.error_of(messages), None)
        return [message.fields()["M"] for message in messages if message.kind == "N"]

    def status(self, table, columns):
        return self.rows(f"SELECT {columns} FROM dbaspot.iceberg_tables WHERE table_oid = {literal(table)}::regclass")[0]

    def published(self, table):
        return Published(*self.status(table, "table_schema, table_name, location, metadata_location"))

    def publish(self, table):
        self.rows(f"SELECT dbaspot_iceberg_publish({literal(table)})")
        return self.published(table)

    def catalog_url(self):
        return f"{web.base_url(self.server)}/iceberg/postgres"

    def own_files(self):
        """Of a directory store."""
        return sorted(wire.list_files(Path(self.store, "iceberg")))

    def compare(self, table, read, where="true"):
        """`read` gives the names of the columns and the rows."""
        columns = self.rows(
            f"SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = {literal(table)}::regclass"
            " AND attnum > 0 AND NOT attisdropped ORDER BY attnum")
        names = [name for name, _ in columns]
        wanted = collections.Counter(
            tuple(parse(text, kind) for text, (_, kind) in zip(row, columns, strict=True))
            for row in self.rows(f"SELECT {', '.join(map(quoted, names))} FROM {table} WHERE {where}"))
        found_names, rows = read(self.published(table))
        equal(list(found_names), names)
        found = collections.Counter(tuple(map(plain, row)) for row in rows)
        expect(found == wanted, f"{read} on {table}: lacks {list(wanted - found)[:3]}, has {list(found - wanted)[:3]}")

    def check(self, table, *readers):
        self.publish(table)
        for read in readers:
            self.compare(table, read)


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def plain(value):
    """One form for what readers return in different ones."""
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, bytearray):
        return bytes(value)
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return value.astimezone(datetime.UTC).replace(tzinfo=None)
    return "NaN" if isinstance(value, float) and value != value else value


PARSERS = {
    "boolean": lambda text: text == "t", "smallint": int, "integer": int, "bigint": int, "double precision": float,
    "real": lambda text: struct.unpack("f", struct.pack("f", float(text)))[0], "date": datetime.date.fromisoformat,
    "time without time zone": datetime.time.fromisoformat, "timestamp without time zone": datetime.datetime.fromisoformat,
    "timestamp with time zone": datetime.datetime.fromisoformat, "bytea": lambda text: bytes.fromhex(text[2:]),
}


def parse(text, kind):
    """The value of SQL's text. Types that Iceberg lacks are published as that text."""
    if text is None:
        return None
    if kind.endswith("[]"):
        return text
    if kind.startswith("character("):
        return text.rstrip(" ")
    return decimal.Decimal(text) if kind.startswith("numeric(") else plain(PARSERS.get(kind, str)(text))


def arrow_rows(table):
    return table.column_names, list(zip(*(column.to_pylist() for column in table.columns), strict=True))


def run(program, test, store=None):
    with tempfile.TemporaryDirectory(prefix="dbaspot-iceberg-test-") as root:
        lake = Lake(program, root, store)
        try:
            test(lake)
            lake.stop()
        except Exception:
            print(f"--- seed {SEED}\n{lake.server.text()[-3000:]}")
            raise
        finally:
            lake.kill()


def case(test):
    """Gives a test its Lake."""
    return functools.wraps(test)(lambda program: run(program, test))
