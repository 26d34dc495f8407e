# SPDX-License-Identifier: Apache-2.0
"""A table that fits neither memory nor the disk cache, and what lookups in it cost."""

import hashlib
import random

from stores import SEED, equal, expect, sql, stored, value, wait_for

ROWS = 64000
# The four row files take about 1.1 MB each. The cache holds no block.
SMALL = ("--cache-limit", "1MB", "--object-store-cache-size", "512kB")
CACHED = ("--cache-limit", "1MB", "--object-store-cache-size")
ITEMS = f"""CREATE TABLE item (id int PRIMARY KEY, owner int, name text, note text, data bytea);
            INSERT INTO item SELECT i, i * 7919 % {ROWS} / 10, md5(i::text), md5((-i)::text), NULL
            FROM generate_series(0, {ROWS - 1}) i"""
# A page, and its seal if it is encrypted.
REQUEST_BYTES = 4096 + 28
# The head is renewed and the log uploaded meanwhile.
OTHER_REQUESTS = 50
chance = random.Random(SEED)


def md5(number):
    return hashlib.md5(str(number).encode()).hexdigest()


def look_up(server, count, keys=range(1, ROWS)):
    """Reads random rows by key, past the hot-row cache, and checks them. The first row has a file of its own."""
    keys = chance.sample(keys, count)
    equal(sql(server, "SET dbaspot.spot = off", ";".join(f"SELECT id, name, note FROM item WHERE id = {key}" for key in keys)),
          [[str(key), md5(key), md5(-key)] for key in keys])


def cost(server, work):
    """Requests, downloaded bytes, and pages read from Parquet."""
    def counts():
        return [int(count) for count in sql(server, "SELECT requests, downloaded_bytes, page_reads"
                                                    " FROM dbaspot.object_store, dbaspot.storage")[0]]
    before = counts()
    work()
    return [after - earlier for earlier, after in zip(before, counts(), strict=True)]


def lacks_row_files(server):
    return int(value(server, "SELECT count(*) FROM dbaspot.files WHERE row_file_bytes = 0 AND rows > 1000"))


def local_row_files(site, name):
    return list(site.data(name).glob("ros/*.rows*"))


def await_row_files(site, server, name):
    wait_for(lambda: look_up(server, 100) or not lacks_row_files(server), "the row files")
    stored(server)
    wait_for(lambda: not local_row_files(site, name), "their uploads")


def items(site, *flags):
    server = site.open("a", *flags)
    sql(server, ITEMS, "VACUUM", "CHECKPOINT")
    await_row_files(site, server, "a")
    return server


def expect_one_request_each(server):
    look_up(server, 1000)  # for the directories
    requests, downloaded, pages = cost(server, lambda: look_up(server, 1000))
    expect(700 < requests <= 1000 + OTHER_REQUESTS and downloaded <= requests * REQUEST_BYTES and pages == 0,
           f"{requests} requests, {downloaded} bytes, {pages} pages")
