#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""iceberg_scan of tables from writer.py, and of those that a server publishes. writers_test.py has other engines' tables.

    tests/iceberg/scan_test.py DBASPOT [TEST...]"""

import collections
import datetime
import gzip
import json
import operator
import random
import shutil
import uuid
from decimal import Decimal
from pathlib import Path

import lake
from lake import SEED, equal, expect, wire
from writer import CODECS, EQUALITIES, Table, field

ID, NAME = field(1, "id", "int"), field(2, "name", "string")
OPERATORS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def new_table(server, *args, **options):
    return Table(Path(server.directory, f"table-{uuid.uuid4()}"), *args, **options)


def scan(table, options=""):
    return f"iceberg_scan('{table.root}'{options and ', '}{options})"


def ids(client, source, where="true"):
    return [int(row[0]) for row in client.rows(f"SELECT id FROM {source} WHERE {where} ORDER BY 1")]


def refused(client, query, sqlstate, words):
    error = next((message.fields() for message in client.run(query) if message.kind == "E"), {})
    expect(error.get("C") == sqlstate and words in " ".join(error.values()), f"{query}: {error}")


def path_of(file):
    return Path(file["file_path"].removeprefix("file:"))


class History:
    """Random commits, and the rows that each leaves. Deletes act on the rows at once, so the model has no sequence numbers."""

    SPECS = ([], [(2, "identity")], [(3, "day")], [(3, "month"), (1, "truncate[8]")], [(4, "identity")], [(3, "hour")],
             [(2, "truncate[1]"), (3, "year")], [(1, "identity")], [(2, "void")])

    def __init__(self, server, rng):
        self.rng, self.files, self.last_id = rng, [], 4
        fields = [ID, NAME, field(3, "at", "timestamp"), field(4, "price", "decimal(9, 2)")]
        self.table = new_table(server, fields, rng.choice(self.SPECS), rng.choice(list(CODECS)))

    def value(self, number):
        rng = self.rng
        return {2: rng.choice(["", "a", "ab", "äb", "b" * 20]), 4: Decimal(rng.randrange(-3, 4)) * Decimal("1.25"),
                3: datetime.datetime(1970, 1, 1) + datetime.timedelta(days=rng.choice([-1, 0, 31, 365]), minutes=rng.choice([-1, 0, 61]))
                }.get(number, rng.randrange(-9, 9))

    def row(self):
        return {item["id"]: None if self.rng.random() < 0.1 else self.value(item["id"]) for item in self.table.schemas[-1]}

    def by_partition(self, rows):
        groups = collections.defaultdict(list)
        for row in rows:
            groups[self.table.partition_of(row)].append(row)
        return groups.items()

    def insert(self):
        added = [(self.table.write(rows), dict(enumerate(rows))) for _, rows in self.by_partition(self.row() for _ in range(20))]
        self.files += added
        return [file for file, _ in added]

    def delete_positions(self):
        file, rows = self.rng.choice(self.files)
        for position in self.rng.sample(range(file["record_count"]), self.rng.randint(1, (file["record_count"] + 1) // 2)):
            rows.pop(position, None)
        write = self.rng.choice([self.table.delete_positions, self.table.delete_by_vector])
        return [write(file, set(range(file["record_count"])) - set(rows))]

    def delete_equal(self):
        fields, written = self.rng.sample(self.table.schemas[-1], self.rng.randint(1, 2)), []
        is_global = all(transform == "void" for _, transform in self.table.specs[-1])
        live = [row for _, rows in self.files for row in rows.values()]
        for partition, keys in self.by_partition([self.row(), *self.rng.sample(live, min(len(live), 2))]):
            written.append(self.table.write(keys, EQUALITIES, fields, partition))
            for file, rows in self.files:
                for position, row in list(rows.items()):
                    is_within = is_global or (file["spec"], file["values"]) == (written[-1]["spec"], partition)
                    if is_within and any(all(row.get(item["id"]) == key.get(item["id"]) for item in fields) for key in keys):
                        del rows[position]
        return written

    def evolve(self):
        fields, change = [dict(item) for item in self.table.schemas[-1]], self.rng.randrange(4)
        if change == 0:
            self.table.specs.append(self.rng.choice(self.SPECS))
        elif change == 1:  # a new field takes the name of the one that is dropped
            self.last_id += 1
            fields = [*(item for item in fields if item["id"] <= 4), field(self.last_id, "extra", "int")]
        elif change == 2:
            for item in fields:
                item["type"] = {"int": "long", "decimal(9, 2)": "decimal(20, 2)"}.get(item["type"], item["type"])
        else:
            for item, name in zip(fields, self.rng.sample([item["name"] for item in fields], len(fields)), strict=True):
                item["name"] = name
            self.rng.shuffle(fields)
        self.table.schemas.append(fields)

    def step(self):
        if self.rng.random() < 0.5:
            self.evolve()
        files = self.delete_equal() if self.rng.random() < 0.6 else []
        files += self.insert() if not self.files or self.rng.random() < 0.7 else []
        files += self.delete_positions() if self.rng.random() < 0.6 else []
        return self.table.commit(*files), self.table.schemas[-1], [row for _, rows in self.files for row in rows.values()]


def compare(client, source, fields, rows, where="true"):
    wanted = collections.Counter(tuple(None if row.get(item["id"]) is None else str(row[item["id"]]) for item in fields) for row in rows)
    found = collections.Counter(map(tuple, client.rows(f"SELECT * FROM {source} WHERE {where}")))
    expect(found == wanted, f"{source} WHERE {where} lacks {list(wanted - found)[:3]}, has {list(found - wanted)[:3]}")
    equal(client.value(f"SELECT count(*) FROM {source} WHERE {where}"), str(len(rows)))


def test_random_histories(server):
    with wire.Client(server) as client:
        for seed in range(SEED * 100, SEED * 100 + 10):
            rng = random.Random(seed)
            history = History(server, rng)
            snapshots = [history.step() for _ in range(6)]
            for snapshot, fields, rows in snapshots:
                compare(client, scan(history.table, f"snapshot_from_id => {snapshot}"), fields, rows)
            for _ in range(12):
                item, name = rng.choice(fields), rng.choice(list(OPERATORS))
                value = history.value(item["id"])
                passing = [row for row in rows if row.get(item["id"]) is not None and OPERATORS[name](row[item["id"]], value)]
                compare(client, scan(history.table), fields, passing, f"{item['name']} {name} '{value}'")


def test_types_and_nested_evolution(server):
    def point(*members):
        return {"type": "struct", "fields": [field(number, name, "int") for number, name in members]}

    def nested(kind):
        return [field(20, "s", kind), field(21, "l", {"type": "list", "element-id": 22, "element": kind}),
                field(23, "m", {"type": "map", "key-id": 24, "key": "string", "value-id": 25, "value": kind})]

    values = {"boolean": (True, "t"), "float": (1.5, "1.5"), "date": (datetime.date(1969, 12, 31), "1969-12-31"),
              "time": (datetime.time(1, 2, 3, 4), "01:02:03.000004"), "binary": (b"\0\xff", "\\x00ff"),
              "timestamptz": (datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC), "2024-01-01 09:00:00+09"),
              "uuid": (uuid.UUID(int=5).bytes, str(uuid.UUID(int=5)))}
    plain = [field(i + 1, kind, kind) for i, kind in enumerate(values)]
    numbers, old = field(30, "numbers", {"type": "list", "element-id": 31, "element": "int"}), {"x": 1, "y": 2, "z": 3}
    table = new_table(server, [*plain, numbers, *nested(point((40, "x"), (41, "y"), (42, "z")))])
    row = {**{item["id"]: values[item["type"]][0] for item in plain}, 30: [1, None], 20: old, 21: [old, None], 23: [("k", old)]}
    first = table.commit(table.write([row]), table.write([row], int96=True))
    plain[1] = field(2, "float", "double")
    table.schemas.append([*plain, field(30, "numbers", {"type": "list", "element-id": 31, "element": "long"}),
                          *nested(point((41, "x"), (40, "y"), (43, "z"))), field(50, "since", "date", **{"initial-default": "2020-02-03"})])
    table.save()
    new = '{"x": 2, "y": 1, "z": null}'
    with wire.Client(server, TimeZone="Asia/Tokyo") as client:
        for _ in range(3):  # the columnar cache keeps what is read twice
            equal(client.rows(f"SELECT * FROM {scan(table)}"),
                  2 * [[*(text for _, text in values.values()), "{1,NULL}", new, f"[{new}, null]", f'{{"k": {new}}}', "2020-02-03"]])
            equal(client.value(f"SELECT s FROM {scan(table, f'snapshot_from_id => {first}')}"), json.dumps(old))


def test_files_from_hive(server):
    table = new_table(server, [ID, NAME], [(2, "identity")])
    file = table.write([{1: 7}], fields=[field(1, "old", "int")], partition=("x",), no_ids=True)
    table.commit(file, {**table.write([{1: 8, 2: "y"}]), "status": 2})
    with wire.Client(server) as client:
        refused(client, f"SELECT * FROM {scan(table)}", "0A000", "no name mapping")
        table.extra = {"properties": {"schema.name-mapping.default": json.dumps([{"field-id": 1, "names": ["id", "old"]}])}}
        table.save()
        equal(client.rows(f"SELECT * FROM {scan(table, 'filename => true')}"), [["7", "x", str(path_of(file))]])


def test_large_deletes(server):
    table = new_table(server, [ID], group_rows=50000)
    data = table.write([{1: i} for i in range(270000)])
    table.commit(data)
    gone = {*range(0, 60000, 3), *range(66000, 70000), 131072, 131080, 200000, 269999}
    table.commit(table.delete_by_vector(data, gone), table.write([{1: i} for i in range(1, 5000)], EQUALITIES))
    # A rewritten file keeps its sequence number, so the delete still applies to it.
    table.commit({**table.write([{1: 1}, {1: -1}]), "status": 0, "sequence": 1})
    left = {-1, *range(270000)} - gone - set(range(1, 5000))
    with wire.Client(server) as client:
        equal(client.rows(f"SELECT count(*), sum(id) FROM {scan(table)}"), [[str(len(left)), str(sum(left))]])
        equal(client.rows(f"SELECT min(id), max(id) FROM {scan(table)}"), [["-1", "269998"]])
        equal(ids(client, f"{scan(table)} JOIN (VALUES (5001), (5002), (66000)) v (id) USING (id)"), [5002])
        table.commit(table.write([{1: i} for i in range(200000)], EQUALITIES))
        refused(client, f"SET work_mem = '1MB'; SELECT count(*) FROM {scan(table)}", "53200", "compact the table")


def test_pruning_opens_no_other_file(server):
    """The files that a condition rules out are missing. The buckets are those of the specification's hash values."""
    at = datetime.datetime(2017, 11, 16, 22, 31, 8)
    cases = [("int", "bucket[1000]", 34, 2017239379), ("long", "bucket[1000]", 34, 2017239379), ("date", "bucket[1000]", at.date(), -653330422),
             ("string", "bucket[1000]", "iceberg", 1210000089), ("timestamp", "bucket[1000]", at, -2047944441),
             ("uuid", "bucket[1000]", uuid.UUID("f79c3e09-677c-4bbd-a479-3f349cb785e7"), 1488055340)]
    cases = [(*case[:3], (case[3] & 0x7fffffff) % 1000, 1) for case in cases]
    cases += [("timestamp", "year", at, 47, 48), ("date", "month", at.date(), 574, 573), ("timestamp", "day", at, 17486, 17487),
              ("timestamp", "hour", at, 419686, 419685), ("int", "truncate[10]", -1, -10, 0), ("string", "truncate[2]", "äöü", "äö", "ä"),
              ("string", "identity", "b", "b", "a")]
    with wire.Client(server) as client:
        for kind, transform, value, right, wrong in cases:
            table = new_table(server, [ID, field(2, "k", kind)], [(2, transform)])
            kept, *others = ({**table.write([{1: 1, 2: value.bytes if kind == "uuid" else value}], partition=(key,)), "lower_bounds": None} for key in (right, wrong, wrong))
            table.commit(kept, others[0])
            table.commit(others[1])
            for path in (*map(path_of, others), Path(table.manifests[1]["manifest_path"].removeprefix("file://"))):
                path.unlink()
            equal(ids(client, scan(table), f"k = '{value}'"), [1])
            refused(client, f"SELECT * FROM {scan(table)}", "58P01", "could not open")
        table = new_table(server, [ID, field(2, "f", "double")])
        files = [table.write([{1: first, 2: 0}, {1: first + 5, 2: float("nan")}]) for first in (0, 10, 20)]
        table.commit(*files)
        equal(ids(client, scan(table), "f > 1"), [5, 15, 25])
        for file in (files[0], files[2]):
            path_of(file).unlink()
        equal([ids(client, scan(table), where) for where in ("id > 5 AND id < 20", "id IN (7, 15, 99)")], [[10, 15], [15]])


def test_snapshots_and_versions(server):
    table = new_table(server, [ID])
    with wire.Client(server, TimeZone="UTC") as client:
        equal(ids(client, scan(table)), [])
        for number in (1, 2, 3):
            table.commit(table.write([{1: number}]))
        for time, wanted in (("01:00", [1]), ("01:59:59.9999", [1]), ("03:00+01", [1, 2]), ("09:00", [1, 2, 3])):
            equal(ids(client, scan(table, f"snapshot_from_timestamp => '2020-01-01 {time}'")), wanted)
        refused(client, f"""SELECT * FROM {scan(table, "snapshot_from_timestamp => '2020-01-01'")}""", "42704", "so old")
        refused(client, f"SELECT * FROM {scan(table, 'snapshot_from_id => 5')}", "42704", "no snapshot 5")
        equal(ids(client, scan(table, "version => 2")), [1, 2])
        hint = table.root / "metadata/version-hint.text"
        hint.write_text("1")  # as after a writer's crash
        equal(ids(client, scan(table)), [1, 2, 3])
        hint.unlink()
        refused(client, f"SELECT * FROM {scan(table)}", "55000", "version => '?'")
        equal(ids(client, scan(table, "version => '?'")), [1, 2, 3])
        rival = table.root / "metadata/00003-a.gz.metadata.json"
        rival.write_bytes(gzip.compress(table.metadata.read_bytes()))
        equal(ids(client, f"iceberg_scan('file://{rival}')"), [1, 2, 3])
        refused(client, f"""SELECT * FROM {scan(table, "version => '?'")}""", "55000", "several metadata files")

        shutil.move(table.root, moved := f"{table.root}-moved")
        refused(client, f"SELECT * FROM iceberg_scan('{moved}', version => 3)", "58P01", "allow_moved_paths")
        equal(ids(client, f"iceberg_scan('{moved}', version => 3, allow_moved_paths => true)"), [1, 2, 3])
        refused(client, f"SELECT * FROM {scan(table)}", "58P01", "no Iceberg table")


def test_what_is_refused(server):
    with wire.Client(server) as client:
        for change, sqlstate, words in (({"file_format": "ORC"}, "0A000", "ORC"), ({"record_count": 3}, "XX001", "manifest says 3"),
                                        ({"file_path": "hdfs://host/x"}, "0A000", "neither a local path")):
            table = new_table(server, [ID])
            table.commit({**table.write([{1: 1}]), **change})
            refused(client, f"SELECT count(*) FROM {scan(table)}", sqlstate, words)
        table = new_table(server, [ID, NAME])
        data = table.write([{1: 1, 2: "a"}])
        table.commit(data)
        table.schemas.append([ID, field(2, "name", "long"), field(3, "v", "variant")])
        table.save()
        equal(ids(client, scan(table)), [1])
        refused(client, f"SELECT v FROM {scan(table)}", "0A000", "the type variant")
        refused(client, f"SELECT name FROM {scan(table)}", "42804", "has type bigint, but text")
        table.commit(vector := table.delete_by_vector(data, {0}))
        for path in (path_of(vector), Path(table.snapshots[-1]["manifest-list"]), table.metadata):
            whole = path.read_bytes()
            path.write_bytes(whole[:-5] + bytes(5))
            refused(client, f"SELECT id FROM {scan(table)}", "XX001", "damaged")
            path.write_bytes(whole)
        table.commit({**table.write([{1: 1}], EQUALITIES, [ID]), "equality_ids": [77]})
        refused(client, f"SELECT id FROM {scan(table)}", "0A000", "nested fields")
        table.extra = {"format-version": 4}
        table.save()
        refused(client, f"SELECT id FROM {scan(table)}", "0A000", "version 4")


def test_privileges(server):
    table = new_table(server, [ID])
    table.commit(table.write([{1: 1}]))
    with wire.Client(server) as client:
        client.rows(f"CREATE ROLE analyst; CREATE VIEW lake AS SELECT * FROM {scan(table)}; GRANT SELECT ON lake TO analyst; SET ROLE analyst")
        refused(client, f"SELECT * FROM {scan(table)}", "42501", "iceberg_scan")
        table.commit(table.write([{1: 2}]))
        equal(ids(client, "lake"), [1, 2])


def test_published_tables(server):
    def read_back(own):
        for name, shares in (("copied", "false"), ("shared", "true")):
            own.rows(f"CREATE TABLE {name} (id smallint PRIMARY KEY, v varchar(9), n numeric(8,2), j jsonb, at timestamptz(3)) "
                     f"WITH (iceberg = true, iceberg_shares_files = {shares})",
                     f"INSERT INTO {name} SELECT g, g, g / 4.0, jsonb_build_array(g), now() FROM generate_series(1, 100) g", f"VACUUM {name}",
                     f"DELETE FROM {name} WHERE id % 7 = 0; UPDATE {name} SET v = NULL WHERE id % 9 = 0")
            equal(own.rows(f"SELECT * FROM iceberg_scan('{own.publish(name).location}') WHERE n > 2 ORDER BY id"),
                  own.rows(f"SELECT * FROM {name} WHERE n > 2 ORDER BY id"))

    lake.run(server.program, read_back)


if __name__ == "__main__":
    wire.main(wire.Server)
