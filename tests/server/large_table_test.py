#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tables that are larger than the cache, by counts of reads and bytes: scans, row files and moves.

    tests/server/large_table_test.py DBASPOT [TEST...]
"""

import contextlib
import hashlib
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, files_with, main, wait_for

GROUP_ROWS = 1000
FILE_ROWS = 16 * GROUP_ROWS
ROWS = 4 * FILE_ROWS
SMALL = ("--cache-limit", "2MB", "--row-group-rows", str(GROUP_ROWS))
ITEMS = f"""
    CREATE TABLE item (id int PRIMARY KEY, n int, name text, note text);
    INSERT INTO item SELECT 2 * i, 0, md5(i::text), md5((-i)::text) FROM generate_series(0, {ROWS - 1}) i"""


def md5(number):
    return hashlib.md5(str(number).encode()).hexdigest()


def figures(client, *names):
    return [int(value) for value in client.rows(f"SELECT {', '.join(names)} FROM dbaspot.storage")[0]]


def growth(client, work, *names):
    before = figures(client, *names)
    work()
    return [after - earlier for earlier, after in zip(before, figures(client, *names), strict=True)]


def look_up(client, count, n=0):
    """Reads random rows by key, past the hot-row cache, and checks them."""
    numbers = random.sample(range(1, ROWS), count)  # the first row has a file of its own
    client.rows("SET dbaspot.spot = off")
    found = client.rows(";".join(f"SELECT * FROM item WHERE id = {2 * i}" for i in numbers))
    expect(found == [[str(2 * i), str(n), md5(i), md5(-i)] for i in numbers], "a lookup gives a wrong row")


def lacks_row_files(client):
    return int(client.value("SELECT count(*) FROM dbaspot.files WHERE row_file_bytes = 0 AND rows > 1000"))


def await_row_files(client, work=lambda client: look_up(client, 200)):
    wait_for(lambda: work(client) or not lacks_row_files(client), "the row files")


def row_files(server):
    return sorted(Path(server.directory, "data", "ros").glob("*.rows*"))


def large_row_files(server, client):
    """The first row of a load gets a file of its own, which may or may not have a row file."""
    names = {Path(path).stem for path, in client.rows("SELECT path FROM dbaspot.files WHERE rows > 1000")}
    return [path for path in row_files(server) if path.stem in names]


@contextlib.contextmanager
def items(program, *flags, **options):
    with Server(program, *SMALL, *flags, **options) as server, Client(server) as client:
        client.rows(ITEMS)
        client.rows("VACUUM")
        client.rows("CHECKPOINT")
        yield server, client


def test_a_repeated_scan_keeps_what_fits(program):
    with tempfile.TemporaryDirectory() as directory:
        with items(program, directory=directory):
            pass
        # The two texts take 4.1 MB, and a little more in the cache.
        with Server(program, "--cache-limit", "2400kB", directory=directory) as server, Client(server) as client:
            def scan(query="SELECT max(name), min(note) FROM item"):
                return client.rows(query)

            expect(scan() == scan() == [[max(map(md5, range(ROWS))), min(md5(-i) for i in range(ROWS))]], "wrong")
            hits, misses, evictions = growth(client, scan, "cache_hits", "cache_misses", "cache_evictions")
            expect(hits >= 0.4 * (hits + misses) and misses and not evictions, f"{hits}, {misses}, {evictions}")
            last = f"SELECT max(name), min(note) FROM item WHERE id >= {2 * (ROWS - 8 * GROUP_ROWS)}"
            for _ in range(6):
                scan(last)
            expect(growth(client, lambda: scan(last), "cache_misses") == [0], "a new working set is not admitted")
            expect(figures(client, "cache_evictions")[0] > 0, "it has displaced nothing")
            expect(not row_files(server), "scans have built row files")


def test_lookups_do_not_churn_a_full_cache(program):
    with tempfile.TemporaryDirectory() as directory:
        with items(program, "--row-group-rows", "32000", directory=directory):
            pass
        with Server(program, "--cache-limit", "3MB", "--row-file-limit", "0", directory=directory) as server, \
                Client(server) as client:
            look_up(client, 300)
            loads, pages = growth(client, lambda: look_up(client, 300), "cache_loads", "page_reads")
            expect(loads == 0 and pages > 0, f"{loads} chunks loaded, {pages} pages read")
            expect(not row_files(server), "row_file_limit = 0 allows row files")


def expect_one_read_each(client):
    look_up(client, 1000)  # for the directories
    reads, read_bytes, pages = growth(client, lambda: look_up(client, 1000),
                                      "row_file_reads", "row_file_read_bytes", "page_reads")
    expect(0 < reads <= 1000 and read_bytes <= 4_200_000 and pages == 0, f"{reads}, {read_bytes}, {pages}")


def test_a_lookup_is_one_read_also_after_a_restart(program):
    with tempfile.TemporaryDirectory() as directory:
        with items(program, directory=directory) as (server, client):
            await_row_files(client)
            expect_one_read_each(client)
            built = [(path, path.stat().st_mtime_ns) for path in large_row_files(server, client)]
            expect(client.rows("SELECT id FROM item WHERE id IN (3, 4, 30001, 90000) ORDER BY 1") == [["4"], ["90000"]],
                   "absent keys are found")
            client.rows("BEGIN")
            answer = client.run("INSERT INTO item VALUES (50000)")
            expect([m.fields()["C"] for m in answer if m.kind == "E"] == ["23505"], f"a key twice: {answer}")
        with Server(program, *SMALL, directory=directory) as server, Client(server) as client:
            expect(not lacks_row_files(client), "row files are not adopted")
            expect_one_read_each(client)
            expect(built == [(path, path.stat().st_mtime_ns) for path in large_row_files(server, client)],
                   "they are built again")
        with Server(program, *SMALL, "--row-file-limit", "2MB", directory=directory) as server, Client(server) as client:
            wait_for(lambda: figures(client, "row_file_bytes")[0] <= 2 << 20, "the lower limit")
            look_up(client, 2000)
            expect(0 < sum(path.stat().st_size for path in row_files(server) if path.suffix == ".rows") <= 2 << 20,
                   "the limit does not hold")


def code_of(number):
    return number * 7919 % ROWS


def probe_unique(client):
    numbers = random.sample(range(ROWS), 1000)
    found = client.rows(";".join(f"SELECT id FROM coded WHERE code = {code_of(i)}" for i in numbers))
    expect(found == [[str(i)] for i in numbers], "a unique index gives a wrong row")


def probe_ranges(client):
    owners = random.sample(range(ROWS // 8), 1000)
    found = client.rows(";".join(f"SELECT id FROM coded WHERE owner = {owner} ORDER BY id" for owner in owners))
    expect(found == [[str(key)] for owner in owners for key in range(owner, ROWS, ROWS // 8)], "an index gives wrong rows")


def test_an_index_probe_reads_a_row_file(program):
    with Server(program, "--cache-limit", "600kB", "--row-group-rows", "32000") as server, Client(server) as client:
        client.rows(f"""CREATE TABLE coded (id int PRIMARY KEY, code int, owner int, filler text);
                        INSERT INTO coded SELECT i, i * 7919 % {ROWS}, i % {ROWS // 8}, md5(i::text)
                        FROM generate_series(0, {ROWS - 1}) i""")
        client.rows("VACUUM")
        row_bytes, = growth(client, lambda: client.rows("CREATE UNIQUE INDEX ON coded (code); CREATE INDEX ON coded (owner)"),
                            "memory_bytes")
        expect(row_bytes < 4 * ROWS, f"the entries take {row_bytes} bytes as rows")

        client.rows("SET dbaspot.spot = off")
        for probe in probe_unique, probe_ranges:
            def count(*names, probe=probe):
                return growth(client, lambda: probe(client), *names)
            wait_for(lambda: count("page_reads", "cache_loads") == [0, 0], "the row files")
            reads, read_bytes = count("row_file_reads", "row_file_read_bytes")
            # One range in 30 or so lies across two blocks.
            expect(0 < reads <= 2150 and read_bytes == 4096 * reads, f"{reads} reads of {read_bytes} bytes")
        expect(error_of(client.run(f"INSERT INTO coded VALUES (-1, {code_of(5)})")) == "23505", "a duplicate is accepted")
        client.rows(f"DELETE FROM coded WHERE id = 5; INSERT INTO coded VALUES (-1, {code_of(5)}, 5)")
        expect(client.rows("SELECT id FROM coded WHERE owner = 5 ORDER BY id LIMIT 2") == [["-1"], [str(5 + ROWS // 8)]],
               "changes are not seen")
        client.rows("REINDEX (VERIFY) INDEX coded_code_idx; REINDEX (VERIFY) INDEX coded_owner_idx")


def test_probes_bring_an_index_back_into_a_cache_that_has_room(program):
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, "--cache-limit", "200kB", "--row-group-rows", "32000", directory=directory) as server, Client(server) as client:
            client.rows(f"""CREATE TABLE coded (id int PRIMARY KEY, code int UNIQUE);
                            INSERT INTO coded SELECT i, i * 7919 % {ROWS} FROM generate_series(0, {ROWS - 1}) i""")
            client.rows("VACUUM")
            client.rows("SET dbaspot.spot = off")
            wait_for(lambda: growth(client, lambda: probe_unique(client), "page_reads", "cache_loads") == [0, 0], "the row files")
        with Server(program, "--autovacuum", "off", directory=directory) as server, Client(server) as client:
            client.rows("SET dbaspot.spot = off")
            reads = [growth(client, lambda: probe_unique(client), "row_file_reads")[0] for _ in range(3)]
            expect(reads[-1] < reads[0] and reads[-1] <= 1000, f"{reads} reads of row files: more than the table's own")


def test_probes_that_keep_seeking_in_the_row_store_move_an_index(program):
    """The new entries are too few for a move by themselves, and a restart forgets how many they are."""
    owners, added = ROWS // 8, 2000
    flags = ("--memory-limit", "64MB", "--row-group-rows", "32000", "--autovacuum", "off")
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, *flags, directory=directory) as server, Client(server) as client:
            client.rows(f"""CREATE TABLE owned (id int PRIMARY KEY, owner int, filler text);
                            INSERT INTO owned SELECT i, i % {owners} FROM generate_series(0, {ROWS - 1}) i;
                            CREATE INDEX ON owned (owner);
                            CREATE TABLE ballast WITH (tier = rows) AS SELECT repeat(md5(i::text), 30) FROM generate_series(1, 70000) i""")
            client.rows("VACUUM")
            client.rows(f"INSERT INTO owned SELECT -1 - i, i * {owners // added} FROM generate_series(0, {added - 1}) i")
            client.rows("CHECKPOINT")
        with Server(program, *flags, directory=directory) as server, Client(server) as client:
            def probe():
                found = client.value(f"""SELECT sum((SELECT count(*) FROM (SELECT id FROM owned WHERE owner = o LIMIT 20) ids))
                                         FROM generate_series(0, {owners - 1}) o""")
                expect(int(found) == ROWS + added, f"{found} entries")
                return figures(client, "moves")[0]
            expect(figures(client, "moves") == [0], "something has moved without readers")
            wait_for(probe, "the move")
            expect(probe() == probe() == 1, "more than the index has moved")


def test_a_loaded_unique_index_finds_every_duplicate(program):
    """Entries are loaded in batches of 2,048."""
    with Server(program, "--row-group-rows", str(GROUP_ROWS)) as server, Client(server) as client:
        client.rows("CREATE TABLE t (id int PRIMARY KEY, code int); INSERT INTO t SELECT i, i FROM generate_series(1, 9000) i")
        for work_mem in "64kB", "64MB":
            for code in 1, 2047, 2048, 2049, 8999:
                answer = client.run(f"SET work_mem = '{work_mem}'; UPDATE t SET code = {code} WHERE id = {code + 1};"
                                    "CREATE UNIQUE INDEX ON t (code)")
                details = [message.fields().get("D") for message in answer if message.kind == "E"]
                expect(details == [f"Key (code)=({code}) is duplicated."], f"{code}: {details}")
        client.rows("BEGIN; ALTER TABLE t ADD UNIQUE (code), ADD FOREIGN KEY (id) REFERENCES t (code)")
        expect(error_of(client.run("INSERT INTO t VALUES (9001, 77)")) == "23505", "its own transaction misses an entry")


def test_a_table_that_fits_gets_no_row_file(program):
    with Server(program, "--row-group-rows", str(GROUP_ROWS)) as server, Client(server) as client:
        client.rows(ITEMS)
        client.rows("VACUUM")
        look_up(client, 3000)
        expect(not row_files(server), "there are row files")


def test_damaged_row_files_are_built_again(program):
    with tempfile.TemporaryDirectory() as directory:
        with items(program, directory=directory) as (server, client):
            await_row_files(client)
            zeroed, truncated, replaced, other = large_row_files(server, client)
        with zeroed.open("r+b") as file:
            file.write(bytes(zeroed.stat().st_size // 2))
        os.truncate(truncated, 50000)
        replaced.write_bytes(other.read_bytes())
        with Server(program, *SMALL, directory=directory) as server, Client(server) as client:
            look_up(client, 500)
            await_row_files(client)
            expect_one_read_each(client)


def test_row_files_are_encrypted_erased_and_not_backed_up(program):
    # No row is shorter when compressed, so this one stands in its row file as it is.
    secret = random.Random(1).randbytes(600)
    with tempfile.TemporaryDirectory() as directory:
        key = Path(directory, "key")
        key.write_text(os.urandom(32).hex())
        key.chmod(0o600)
        for flags in (), ("--encryption-key", f"file:{key}"):
            with items(program, *flags) as (server, client):
                client.rows(f"ALTER TABLE item ADD data bytea; UPDATE item SET data = '\\x{secret.hex()}' WHERE id = 60000")
                client.rows("VACUUM")
                await_row_files(client, lambda client: client.rows(";".join(
                    f"SELECT name, note FROM item WHERE id = {2 * i}" for i in random.sample(range(ROWS), 200))) is None)
                copies = [path for path in files_with(server.directory, secret[100:130]) if path.suffix == ".rows"]
                expect(len(copies) == (0 if flags else 1), f"{flags}: {copies}")
                backups = Path(directory, f"backups{len(flags)}")
                subprocess.run([program, "backup", f"postgresql://postgres@127.0.0.1:{server.port}/postgres",
                                "--to", backups, "--quiet"], check=True, capture_output=True)
                expect(not files_with(backups, b".rows"), "the backup names a row file")
                client.rows("DELETE FROM item WHERE id = 60000")
                client.rows("VACUUM (ERASE)")
                expect(not files_with(os.path.join(server.directory, "data"), secret[100:130]), "the row is left")
                expect(len(large_row_files(server, client)) == 4 and
                       all(path.with_name(path.name.split(".")[0] + ".parquet").exists() for path in row_files(server)),
                       f"left: {row_files(server)}")
                client.rows("DROP TABLE item")
                wait_for(lambda server=server: not row_files(server), "the removal of the row files")


def test_a_move_rewrites_one_file_and_keeps_its_row_file(program):
    with items(program) as (server, client):
        await_row_files(client)
        old = {path for path, in client.rows("SELECT path FROM dbaspot.files WHERE rows > 1000")}
        moves, = figures(client, "moves")
        with Client(server) as reader:  # holds the moves back until all files are due
            reader.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM item")
            client.rows("UPDATE item SET n = 0 WHERE id % 8 = 0")
            client.rows("CHECKPOINT")
        wait_for(lambda: not old & {path for path, in client.rows("SELECT path FROM dbaspot.files")}, "the moves")
        wait_for(lambda: figures(client, "moves")[0] - moves >= len(old), "a switch for each file")
        expect(not lacks_row_files(client), "a new file lacks its row file")
        expect_one_read_each(client)


def test_a_file_of_few_wide_rows_is_not_rewritten_to_join_a_small_one(program):
    wide = " || ".join(f"md5((i + {n}e6)::text)" for n in range(20))
    with Server(program) as server, Client(server) as client:
        client.rows("CREATE TABLE wide (id int PRIMARY KEY, body text) WITH (tier = 'columns', compression = 'none')")
        client.rows(f"INSERT INTO wide SELECT i, {wide} FROM generate_series(1, 60000) i")
        largest = "SELECT path FROM dbaspot.files WHERE rows > 20000"
        before = client.rows(largest)
        client.rows("VACUUM")
        expect(before and client.rows(largest) == before, "the large file was written again")


def test_updates_of_long_rows_store_only_their_differences(program):
    rows, parts = 6000, 40
    body = " || ".join(f"md5((i + {n}000000)::text)" for n in range(1, parts + 1))

    def expected(i):
        text = "".join(md5(i + n * 1000000) for n in range(1, parts + 1))
        return [str(i), str(i if i % 7 == 0 else 0), "changed" * (i % 14 == 0), text]

    def check(client):
        expect(client.rows("SELECT * FROM long ORDER BY id DESC") == [expected(i) for i in range(rows, 0, -1)], "a scan")
        numbers = range(7, rows, 7 * 19)
        found = client.rows(";".join(f"SELECT * FROM long WHERE id = {i}" for i in numbers))
        expect(found == [expected(i) for i in numbers], "lookups")

    with tempfile.TemporaryDirectory() as directory:
        with Server(program, *SMALL, directory=directory) as server, Client(server) as client:
            client.rows("CREATE TABLE long (id int PRIMARY KEY, n int, note text, body text) WITH (tier = 'columns')")
            client.rows(f"INSERT INTO long SELECT i, 0, '', {body} FROM generate_series(1, {rows}) i")
            client.rows("SET dbaspot.spot = off")
            client.rows("VACUUM ANALYZE")
            client.rows("CHECKPOINT")
            await_row_files(client, lambda _: not client.rows(
                ";".join(f"SELECT * FROM long WHERE id = {i}" for i in random.sample(range(1, rows), 200))))

            def update():
                client.rows("UPDATE long SET n = id, note = repeat('changed', (id % 14 = 0)::int) WHERE id % 7 = 0")
                client.rows("CHECKPOINT")

            written, = growth(client, update, "row_store_bytes")
            expect(0 < written < rows // 7 * 32 * parts // 8, f"{written} bytes were stored")
            files = client.rows("SELECT path FROM dbaspot.files WHERE rows > 1000")
            client.rows("UPDATE long SET n = n WHERE id % 2 = 0")
            client.rows("CHECKPOINT")
            expect(client.rows("SELECT path FROM dbaspot.files WHERE rows > 1000") == files, "updates alone caused a move")
        with Server(program, *SMALL, directory=directory) as server, Client(server) as client:
            check(client)
        with Server(program, *SMALL, "--row-file-limit", "0", directory=directory) as server, Client(server) as client:
            check(client)  # the bases now come from Parquet
            client.rows("VACUUM")
            check(client)


def loop_bytes(server):
    """What the threads of the event loops have read, from files and sockets."""
    tasks = [task for task in Path(f"/proc/{server.process.pid}/task").iterdir()
             if task.name == str(server.process.pid) or "loop" in (task / "comm").read_text()]
    return sum(int((task / "io").read_text().split()[1]) for task in tasks)


def test_reads_from_disk_leave_the_event_loop(program):
    """Statements start again on the pool when the page cache lacks a block, and apply once."""
    with items(program, before=(sys.executable, Path(__file__).with_name("refuse_nowait.py"))) as (server, client):
        await_row_files(client)
        numbers = range(0, ROWS, 500)
        before = loop_bytes(server)
        reads, = growth(client, lambda: [client.rows(f"UPDATE item SET n = n + 1 WHERE id = {2 * i}") for i in numbers],
                        "row_file_reads")
        read_bytes = loop_bytes(server) - before
        expect(reads >= len(numbers) and read_bytes < 100 * len(numbers), f"{reads} reads; {read_bytes} bytes on the loops")
        expect(client.rows("SELECT count(*), max(n) FROM item WHERE n > 0") == [[str(len(numbers)), "1"]],
               "an update was lost or repeated")


def test_a_time_zone_is_read_from_disk_on_the_event_loop(program):
    with Server(program, before=(sys.executable, Path(__file__).with_name("refuse_nowait.py"))) as server, \
            Client(server) as client:
        rows = client.rows("SELECT timestamptz '2024-07-01 12:00+00' AT TIME ZONE 'Asia/Kathmandu'")
        expect(rows == [["2024-07-01 17:45:00"]], rows)


def test_spilled_joins_leave_descriptors_for_the_log(program):
    with Server(program, "--log-segment-size", "1MB", files_max=1024) as server, Client(server) as greedy:
        greedy.rows("CREATE TABLE t AS SELECT md5(i::text) AS word FROM generate_series(1, 20000) i;"
                    "SET work_mem = '64kB'")
        greedy.rows("BEGIN")
        errors = [error_of(greedy.run(f"SAVEPOINT s; DECLARE c{n} CURSOR FOR SELECT * FROM t a JOIN t b USING (word);"
                                      f"FETCH c{n}; SAVEPOINT s")) and greedy.rows("ROLLBACK TO s") is not None
                  for n in range(40)]
        answer = greedy.run("DECLARE last CURSOR FOR SELECT * FROM t a JOIN t b USING (word); FETCH last")
        expect(not errors[0] and error_of(answer) == "54000", f"{errors}, {answer}")
        with Client(server) as client:
            client.rows("CREATE TABLE big (body text)")
            for _ in range(30):
                client.rows("INSERT INTO big SELECT md5(i::text) FROM generate_series(1, 3000) i")
        greedy.rows("ROLLBACK")
        expect(greedy.value("SELECT count(*) FROM t a JOIN t b USING (word)") == "20000", "the files are not given back")


TYPES = ("i % 3 = 0", "i::int2 / 7", "i::int8 * i", "i / 3.0::float4", "(i / 7.0)::numeric(12, 3)", "i / 7.0",
         "10::numeric ^ (i % 60)", "(i % 5)::text", "repeat(md5(i::text), i % 4)", "(i % 9)::char(3)",
         "date '2020-01-01' + i", "timestamptz '2020-01-01 0:0+0' + i * interval '1 hour'", "i * interval '1 day 1 second'",
         "md5(i::text)::uuid", "ARRAY[i, NULL]", "ARRAY[(i % 4)::text]", "jsonb_build_object('k', i)", "int4range(i, i + 5)",
         "decode(md5(i::text), 'hex')")


def test_every_way_of_reading_gives_the_same_rows(program):
    """The reference is a copy of the table that stays in the row store."""
    values = ", ".join(f"CASE WHEN i % {7 + n} > 0 THEN {value} END AS c{n}" for n, value in enumerate(TYPES))
    rng = random.Random(1)
    with Server(program, "--cache-limit", "400kB", "--row-group-rows", "5000") as server, Client(server) as client:
        def both(statement):
            answers = [client.rows(statement.replace("@", table)) for table in ("t", "reference")]
            expect(answers[0] == answers[1], f"{statement} differs")

        def compare(_):
            key, column = rng.randrange(12000), rng.randrange(len(TYPES))
            for condition in (f"id = {key}", f"id IN ({key}, {key + 1}, {key // 2}) ORDER BY id",
                              f"id BETWEEN {key} AND {key + rng.choice([5, 100, 400])} ORDER BY id",
                              f"id > {key} ORDER BY id LIMIT 7", f"id < {key} ORDER BY id DESC LIMIT {rng.choice([3, 300])}",
                              f"c2 = {key * key}", f"c1 = {key // 7} ORDER BY id", f"c2 < {key * key} ORDER BY c2 DESC LIMIT 9",
                              f"c2 % 997 = {key % 997} ORDER BY id"):
                both(f"SELECT * FROM @ WHERE {condition}")
            both(f"SELECT count(c{column}), md5(string_agg(c{column}::text, '' ORDER BY id)) FROM @ WHERE id > {key}")
            both(f"SELECT c{column} FROM generate_series(1, 12000, 17) g JOIN @ ON id = g ORDER BY id")

        client.rows(f"CREATE TABLE t AS SELECT i AS id, {values} FROM generate_series(1, 12000) i;"
                    "ALTER TABLE t ADD PRIMARY KEY (id);"
                    "CREATE UNIQUE INDEX ON t (c2); CREATE INDEX ON t (c1, c7 DESC);"
                    "CREATE TABLE reference (LIKE t INCLUDING ALL) WITH (tier = 'rows'); INSERT INTO reference TABLE t")
        client.rows("VACUUM")
        for change in ("SELECT 1", "UPDATE @ SET c7 = 'new' WHERE id % 53 = 0", "DELETE FROM @ WHERE id % 47 = 0",
                       "ALTER TABLE @ ADD extra int DEFAULT 5, DROP c18, ADD c18 text"):
            both(change)
            for _ in range(4):
                compare(client)
            await_row_files(client, compare)
        expect(min(figures(client, "row_file_reads", "page_reads", "cache_misses")) > 0, "a way was not taken")


def test_a_scan_of_more_columns_than_streams_may_stay_open(program):
    rows, columns = 3000, 300
    values = ", ".join(f"nullif(i * {n} % 11, 0) a{n}, 'a text that is long ' || i % {n} b{n}" for n in range(1, columns // 2))
    with Server(program, "--memory-limit", "64MB", "--cache-limit", "1kB") as server, Client(server) as client:
        client.rows(f"CREATE VIEW source AS SELECT i, {values} FROM generate_series(1, {rows}) i")
        client.rows("CREATE TABLE wide WITH (tier = 'columns') AS SELECT * FROM source")
        client.rows("VACUUM")
        client.rows("DELETE FROM wide WHERE i % 500 = 0; UPDATE wide SET a1 = a1 WHERE i % 70 = 0")
        for condition in ("i % 500 <> 0", "i % 500 <> 0 AND a2 > 3"):
            found, expected = (client.value(f"SELECT md5(string_agg(md5(t::text), '' ORDER BY i)) FROM {name} t WHERE {condition}")
                               for name in ("wide", "source"))
            expect(found == expected, condition)


if __name__ == "__main__":
    main()
