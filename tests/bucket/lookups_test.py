#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lookups in a table that fits neither memory nor the disk cache, by counts of requests and bytes: row files in the store.

    tests/bucket/lookups_test.py PROGRAM [TEST...]"""

import contextlib
import os
import time

from large_items import (CACHED, ITEMS, REQUEST_BYTES, SMALL, await_row_files, chance, cost, expect_one_request_each, items,
                         lacks_row_files, local_row_files, look_up, md5)
from stores import case, equal, expect, kill, sql, status, wait_for, wire


def row_objects(site):
    """The large ones of an unencrypted store: no other object of that size lacks Parquet's magic."""
    found = []
    for path in sorted(site.store.glob("objects/*/*")):
        with contextlib.suppress(FileNotFoundError):  # collected by now
            if path.stat().st_size > 1000000 and not path.read_bytes().startswith(b"PAR1"):
                found.append(path)
    return found


def restart_and_wake(site):
    server = items(site, *SMALL)
    expect_one_request_each(server)
    sql(server, "SELECT dbaspot_create_branch('copy')")
    kill(server)
    for name, flags in ("a", ()), ("empty", ()), ("copy", ("--branch", "copy")):
        server = site.open(name, *SMALL, *flags)
        equal(lacks_row_files(server), 0)
        expect_one_request_each(server)
        expect(int(status(server, "uploaded_bytes")) < 1000000, "the row files are built again")
        server.stop()


@case
def test_a_lookup_is_one_request_also_after_a_restart_and_a_wake(site):
    restart_and_wake(site)
    equal(site.export("plain"), site.checksum("empty"))
    equal(local_row_files(site, "plain"), [])
    server = site.open("empty", *SMALL)
    site.backup(server)
    equal(wire.files_with(site.dest, b".rows"), [])


@case
def test_encrypted_row_objects_are_built_again_after_a_rotation(site):
    site.encrypt()
    restart_and_wake(site)
    server = site.open("empty", *SMALL)
    sql(server, "SELECT dbaspot_rotate_data_key()")
    wait_for(lambda: lacks_row_files(server) == 4, "the removal of the row files")
    await_row_files(site, server, "empty")
    server.stop()
    expect_one_request_each(site.open("last", *SMALL))


@case
def test_only_blocks_that_earn_it_enter_the_cache(site):
    items(site, *SMALL).stop()
    server = site.open("ample", *CACHED, "64MB")
    wait_for(lambda: cost(server, lambda: look_up(server, 1000))[1] < 100000, "a cache with room to take all blocks")
    server.stop()
    server = site.open("tight", *CACHED, "3MB")

    def is_steady():
        requests, downloaded, _ = cost(server, lambda: look_up(server, 2000))
        return requests > 500 and downloaded <= requests * REQUEST_BYTES

    wait_for(is_steady, "the cache to fill")
    time.sleep(1.1)  # a block that is read again after a second is proven
    expect(all(is_steady() for _ in range(3)), "uniform lookups replace blocks")
    for hot in range(1000, 3000), range(20000, 22000), range(40000, 42000), range(52000, 54000):
        wait_for(lambda hot=hot: cost(server, lambda: look_up(server, 500, hot))[1] < 100000, "hot blocks to enter")
    expect(int(status(server, "cache_bytes")) <= 4 << 20, "the cache has outgrown its size")


@case
def test_the_row_store_is_read_by_ranges_and_scanned_by_blocks(site):
    server = site.open("a")
    sql(server, "CREATE TABLE t (id int PRIMARY KEY, data text) WITH (tier = 'rows')",
        "INSERT INTO t SELECT i, (SELECT string_agg(md5((i * 16 + k)::text), '') FROM generate_series(0, 15) k)"
        " FROM generate_series(1, 80000) i")
    server.stop()
    server = site.open("empty", "--memory-limit", "48MB", "--object-store-cache-size", "4MB")

    def scan():
        equal(sql(server, "SELECT sum(length(data)) FROM t"), [[str(80000 * 512)]])

    def look_up_rows():
        keys = chance.sample(range(1, 80001), 1000)
        found = sql(server, ";".join(f"SELECT left(data, 32) FROM t WHERE id = {key}" for key in keys))
        equal(found, [[md5(key * 16)] for key in keys])

    requests, downloaded, _ = cost(server, scan)
    expect(downloaded > 10 << 20 and requests < downloaded / 50000, f"a scan makes {requests} requests for {downloaded} bytes")
    look_up_rows()
    requests, downloaded, _ = cost(server, look_up_rows)
    expect(300 < requests < 2000 and downloaded < 12 << 20, f"lookups make {requests} requests for {downloaded} bytes")


@case
def test_row_objects_are_erased_and_collected(site):
    # No row is shorter when compressed, so this one stands in its row file as it is.
    secret = chance.randbytes(600)
    server = items(site, *CACHED, "3MB")
    sql(server, f"UPDATE item SET data = '\\x{secret.hex()}' WHERE id = 30000", "VACUUM", "SELECT dbaspot_forget_history()")
    await_row_files(site, server, "a")
    expect(set(site.has_text(secret[100:130])) & set(row_objects(site)), "no row object has the row")
    sql(server, "DELETE FROM item WHERE id = 30000", "VACUUM (ERASE)")
    equal(wire.files_with(site.data("a"), secret[100:130]), [])
    sql(server, "SELECT dbaspot_forget_history()")
    equal(sql(server, "SELECT kind FROM dbaspot.erasure WHERE NOT erased"), [])
    equal(site.has_text(secret[100:130], "a"), [])
    equal(lacks_row_files(server), 0)
    equal(len(row_objects(site)), 4)
    sql(server, "DROP TABLE item")
    wait_for(lambda: sql(server, "CHECKPOINT", "SELECT dbaspot_forget_history()") and not row_objects(site), "the collection")


@case
def test_damaged_row_objects_are_built_again(site):
    items(site, *SMALL).stop()
    zeroed, truncated, missing, replaced = row_objects(site)
    replaced.write_bytes(zeroed.read_bytes())
    with zeroed.open("r+b") as file:
        file.write(bytes(zeroed.stat().st_size // 2))
    os.truncate(truncated, 50000)
    missing.unlink()
    site.collect()
    equal(site.export("plain"), site.checksum("a"))
    server = site.open("empty", *SMALL)
    look_up(server, 500)
    await_row_files(site, server, "empty")
    expect_one_request_each(server)
    sql(server, "SELECT dbaspot_forget_history()")
    expect(not any(path.exists() for path in (zeroed, truncated, replaced)), "a damaged object stays")


@case
def test_a_lost_row_object_is_no_sign_of_an_older_store(site):
    server = site.open("a", *SMALL)
    sql(server, ITEMS, "VACUUM", "CHECKPOINT")
    wait_for(lambda: look_up(server, 100) or not (lacks_row_files(server) or local_row_files(site, "a")), "the uploads")
    kill(server)
    for path in row_objects(site):
        path.unlink()
    look_up(site.open("a", *SMALL), 100)


if __name__ == "__main__":
    wire.main()
