# SPDX-License-Identifier: Apache-2.0
"""A year of events under random keys, and the bytes that a server reads for a filter on them."""

import contextlib
import datetime
import random
import uuid
from pathlib import Path

import wire

TABLE = "CREATE TABLE event (id uuid PRIMARY KEY, at timestamp NOT NULL, tenant int NOT NULL, amount int, note text)"
# It reads every column.
SUMMARY = "SELECT count(id), count(DISTINCT tenant), sum(amount), max(note), min(at), max(id::text) FROM event WHERE "
DAY = "at >= '2026-07-02' AND at < '2026-07-03'"
START = datetime.datetime(2026, 1, 1)
TENANTS = 300
ROWS = 64000
RANDOM_BYTES = 200  # of each note


def make_events():
    """In the order of their arrival: most are up to an hour late, and one in 200 up to a month."""
    chance = random.Random(4)
    events = []
    for number in range(ROWS):
        late = chance.uniform(0, 30 * 86400 if chance.random() < 0.005 else 3600)
        at = START + datetime.timedelta(seconds=int(number * 365 * 86400 / ROWS - late))
        events.append((uuid.UUID(int=chance.getrandbits(128), version=4), at, chance.randrange(TENANTS), chance.randrange(1000),
                       chance.randbytes(RANDOM_BYTES).hex()))
    return events


def in_day(event):
    return event[1].date() == datetime.date(2026, 7, 2)


def summary_of(events):
    ids, times, tenants, amounts, notes = zip(*events, strict=True)
    return [[str(value) for value in (len(ids), len(set(tenants)), sum(amounts), max(notes), min(times), max(ids))]]


def copy(client, events):
    lines = ["\t".join(map(str, event)) + "\n" for event in events]
    pieces = (wire.message("d", "".join(lines[at:at + 2000]).encode()) for at in range(0, len(lines), 2000))
    client.send(wire.query("COPY event FROM STDIN"), *pieces, wire.message("c"))
    answer = client.until_ready()
    wire.expect(wire.error_of(answer) is None, answer)


def insert(client, events, rows=20):
    client.rows("SET synchronous_commit = off")
    for at in range(0, len(events), rows):
        client.rows("INSERT INTO event VALUES " + ", ".join("('{}', '{}', {}, {}, '{}')".format(*event) for event in events[at:at + rows]))


def read_bytes(processes):
    """By thread, through system calls for files, also from the page cache. Compaction goes on after a start, and is left out."""
    counts = {}
    for task in (task for process in processes for task in Path(f"/proc/{process.pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if not (task / "comm").read_text().startswith(("merge", "rocksdb")):
                counts[task] = int((task / "io").read_text().split("rchar:")[1].split()[0])
    return counts


def expect_small_read(client, processes, condition, events):
    """The servers must have just started, so that nothing of the table is in their memory."""
    table_bytes = ROWS * RANDOM_BYTES  # less than it takes in any tier, however well that compresses
    client.rows("EXPLAIN " + SUMMARY + condition)
    before = read_bytes(processes)
    found = client.rows(SUMMARY + condition)
    read = sum(count - before.get(task, 0) for task, count in read_bytes(processes).items())
    print(f"     {read} of {table_bytes} bytes ({100 * read / table_bytes:.2f} %)")
    wire.expect(found == summary_of(events), f"{found}, not {summary_of(events)}")
    wire.expect(0 < read < 0.05 * table_bytes, f"{condition}: {read} of {table_bytes} bytes were read")
