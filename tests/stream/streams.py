# SPDX-License-Identifier: Apache-2.0
"""What the tests of logical replication share."""

import contextlib
import pathlib
import struct
import sys

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ("shard", "tools")]
sys.dont_write_bytecode = True

import postgres
from sharded import BACKGROUND, STEADY, UNREACHABLE, ShardedCluster, ShardedServer, expect, expect_equal, expect_error, wait_for, wire

__all__ = ["BACKGROUND", "STEADY", "UNREACHABLE", "ShardedCluster", "ShardedServer", "expect", "expect_equal", "expect_error",
           "postgres", "wait_for", "wire"]


def peer(options=""):
    return postgres.Postgres(f"-c wal_level=logical -c wal_retrieve_retry_interval=200ms -c wal_receiver_status_interval=1s {options}")


@contextlib.contextmanager
def lone_node(program, *flags):
    """A server that keeps its address when it is launched again."""
    with ShardedCluster(program, size=0) as cluster:
        yield cluster.new().launch(*flags).ready()


def changes_query(slot, publications, verb="get"):
    return (f"SELECT encode(data, 'hex') FROM pg_logical_slot_{verb}_binary_changes('{slot}', NULL, NULL, "
            f"'proto_version', '1', 'publication_names', '{publications}')")


def changes(client, *arguments):
    """The messages without oids, positions and times. Each change comes with its table's description."""
    tables, found = {}, []
    for (text,) in client.rows(changes_query(*arguments)):
        message = bytes.fromhex(text)
        kind, oid, rest = chr(message[0]), message[1:5], message[5:]
        if kind == "R":
            tables[oid] = rest
        elif kind in "IUD":
            found.append((kind, tables[oid], rest))
        elif kind == "T":
            found.append((kind, rest[0], sorted(tables[oid] for (oid,) in struct.iter_unpack("4s", rest[1:]))))
        else:
            found.append((kind,))
    return found
