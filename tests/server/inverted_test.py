#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Inverted indexes in column files and their deferred deletions, by counts of bytes and writes. Answers are compared
with a model of the table.

    tests/server/inverted_test.py DBASPOT [TEST...]
"""

import contextlib
import hashlib
import random
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

from wire import Client, Server, error_of, expect, files_with, main, wait_for

MANUAL = ("--autovacuum", "off")
ROWS = 5000
DOCS = f"""
    CREATE EXTENSION pg_trgm;
    CREATE TABLE doc (id int PRIMARY KEY, body text);
    INSERT INTO doc SELECT i, md5(i::text) FROM generate_series(1, {ROWS}) i"""
INDEX = "CREATE INDEX grams ON doc USING gin (body gin_trgm_ops)"
TAGS = "CREATE TABLE t (id int {}, tags int[]); CREATE INDEX by_tag ON t USING gin (tags)"


def md5(number):
    return hashlib.md5(str(number).encode()).hexdigest()


def count_entries(texts):
    """pg_trgm pads a word with two blanks before it and one after it."""
    return sum(len({f"  {text} "[i:i + 3] for i in range(len(text) + 1)}) for text in texts)


def all_docs():
    return {i: md5(i) for i in range(1, ROWS + 1)}


def expect_searches(client, docs):
    expect("grams" in str(client.rows("EXPLAIN SELECT id FROM doc WHERE body LIKE '%abcd%'")), "the index is not used")
    for piece in [md5(i)[i % 20:i % 20 + 3 + i % 4] for i in range(1, 2 * ROWS, 397)]:
        found = [int(key) for key, in client.rows(f"SELECT id FROM doc WHERE body LIKE '%{piece}%' ORDER BY id")]
        expect(found == sorted(key for key, body in docs.items() if piece in body), f"wrong rows for {piece}")


def verify(client, index):
    client.rows(f"REINDEX (VERIFY) INDEX {index}")


def column_files(server):
    return set(Path(server.directory, "data", "ros").glob("*.parquet"))


def written_bytes(server):
    """By all write calls of the process: the WAL, RocksDB, column files and spill files."""
    return int(Path(f"/proc/{server.process.pid}/io").read_text().split("wchar:")[1].split()[0])


def index_bytes(client, name):
    return int(client.value(f"SELECT pg_relation_size('{name}')"))


def tagged(client, tag):
    return [int(key) for key, in client.rows(f"SELECT id FROM t WHERE tags @> '{{{tag}}}' ORDER BY id")]


def kill(server):
    server.process.send_signal(signal.SIGKILL)
    server.process.wait()
    server.process.returncode = 0


@contextlib.contextmanager
def docs(program, *flags, directory=None):
    with Server(program, *MANUAL, *flags, directory=directory) as server, Client(server) as client:
        client.rows(DOCS)
        client.rows("VACUUM")
        client.rows("CHECKPOINT")
        yield server, client


def test_a_build_writes_and_keeps_few_bytes(program):
    entries = count_entries(all_docs().values())
    with docs(program, "--threads", "4") as (server, client):
        for work_mem, command in ("64MB", INDEX), ("64kB", INDEX), ("64MB", INDEX.replace("INDEX", "INDEX CONCURRENTLY")):
            client.rows(f"SET work_mem = '{work_mem}'")
            files, before = column_files(server), written_bytes(server)
            client.rows(command)
            client.rows("CHECKPOINT")
            written = written_bytes(server) - before
            kept = sum(path.stat().st_size for path in column_files(server) - files)
            if work_mem != "64kB":  # which leaves no room to group anything
                expect(written <= 15 * entries, f"{command} writes {written} bytes for {entries} entries")
            expect(0 < kept == index_bytes(client, "grams") <= 3 * entries, f"{command} keeps {kept} bytes for {entries}")
            expect_searches(client, all_docs())
            verify(client, "grams")
            client.rows("DROP INDEX grams")
            wait_for(lambda files=files: client.rows("CHECKPOINT") or column_files(server) == files, "the files' removal")


def test_a_build_belongs_to_its_transaction(program):
    with tempfile.TemporaryDirectory() as directory:
        model = all_docs()
        with docs(program, "--max-prepared-transactions", "1", directory=directory) as (server, client):
            files = column_files(server)
            client.rows(f"BEGIN; {INDEX}")
            expect(column_files(server) > files, "nothing is loaded")
            expect_searches(client, model)
            client.rows("ROLLBACK")
            wait_for(lambda: column_files(server) == files, "the files' removal")

            client.rows(f"BEGIN; {INDEX}; PREPARE TRANSACTION 'built'")
            client.rows("COMMIT PREPARED 'built'")
            verify(client, "grams")
            client.rows("DROP INDEX grams")

            client.rows(f"BEGIN; {INDEX}; DELETE FROM doc WHERE id % 7 = 0; UPDATE doc SET body = md5(body) WHERE id % 9 = 0")
            model = {key: body if key % 9 else md5(body) for key, body in model.items() if key % 7}
            expect_searches(client, model)
            client.rows("COMMIT")
            kill(server)
        with Server(program, *MANUAL, directory=directory) as server, Client(server) as client:
            expect_searches(client, model)
            verify(client, "grams")
        result = subprocess.run([program, "check", f"{directory}/data"], capture_output=True, text=True, check=False)
        expect(result.returncode == 0, result.stdout + result.stderr)


def test_inserted_entries_move_into_files(program):
    with docs(program, "--row-group-rows", "1000", "--cache-limit", "300kB") as (server, client), Client(server) as old:
        client.rows(INDEX)
        old.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        client.rows(f"INSERT INTO doc SELECT i, md5(i::text) FROM generate_series({ROWS + 1}, {2 * ROWS}) i")
        client.rows("DELETE FROM doc WHERE id % 3 = 0")
        client.rows("VACUUM")
        expect_searches(old, all_docs())
        old.rows("COMMIT")
        model = {i: md5(i) for i in range(1, 2 * ROWS + 1) if i % 3}
        expect_searches(client, model)
        client.rows("VACUUM")
        kept = index_bytes(client, "grams")
        expect(kept <= 3 * count_entries(model.values()), f"{kept} bytes")
        expect_searches(client, model)
        verify(client, "grams")
        names = [path.name for path in Path(server.directory, "data", "ros").glob("*.rows*")]
        expect(len({name.split("-")[0] for name in names}) <= 1, f"the index has row files: {names}")


def test_long_and_odd_keys_survive_the_files(program):
    """Row keys around the lengths at which their encodings change, with bytes that are escaped."""
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows("""CREATE TABLE t (k bytea PRIMARY KEY, id int, tags int[], words text[]) WITH (tier = columns, row_group_rows = 50);
                       INSERT INTO t SELECT repeat('x', n)::bytea || '\\x00ff', n, ARRAY[n % 5, 7], ARRAY['', repeat('w', n)]
                       FROM generate_series(0, 600) n;
                       CREATE INDEX by_tag ON t USING gin (tags, words)""")
        for kept in range(601), range(1, 601, 2):
            expect(tagged(client, 3) == [n for n in kept if n % 5 == 3], "wrong rows")
            expect(client.rows("SELECT id FROM t WHERE words @> ARRAY[repeat('w', 301)]") == [["301"]], "a long term")
            verify(client, "by_tag")
            client.rows("DELETE FROM t WHERE id % 2 = 0")
            verify(client, "by_tag")
            client.rows("VACUUM")


def count_writes(server, client, statement):
    """The WAL has each write's key. The rows' keys are distinctive, and every entry's key contains its row's."""
    def count():
        return sum(path.read_bytes().count(b"row-key-") for path in Path(server.directory, "data", "log").iterdir())
    before = count()
    client.rows(statement)
    return count() - before


def test_deleted_rows_share_pending_records(program):
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows("""CREATE TABLE t (k text PRIMARY KEY, id int, tags int[]); CREATE INDEX by_tag ON t USING gin (tags);
                       INSERT INTO t SELECT 'row-key-' || i, i, ARRAY(SELECT generate_series(i, i + 39)) FROM generate_series(1, 100) i""")
        writes = count_writes(server, client, "DELETE FROM t WHERE id <= 50")
        records = writes - 2 * 50  # a row's key is in its tombstone, and inside a record
        expect(1 <= records <= 3, f"{records} records")
        expect(tagged(client, 60) == list(range(51, 61)), "deleted rows are found")
        verify(client, "by_tag")
        writes = count_writes(server, client, "VACUUM (ONLY_INDEXES) t")
        expect(writes == 40 * 50 + records, f"cleaning takes {writes} writes")
        expect(count_writes(server, client, "VACUUM (ONLY_INDEXES) t") == 0, "something was left")
        expect(error_of(client.run("VACUUM (ONLY_INDEXES, ERASE)")) == "42601", "ERASE ignores ONLY_INDEXES")
        verify(client, "by_tag")


def test_an_update_defers_the_terms_that_a_row_loses(program):
    with Server(program, *MANUAL) as server, Client(server) as client, Client(server) as other:
        client.rows("""CREATE TABLE t (k text PRIMARY KEY, id int, tags int[]); CREATE INDEX by_tag ON t USING gin (tags);
                       INSERT INTO t SELECT 'row-key-' || i, i, ARRAY(SELECT generate_series(i, i + 39)) FROM generate_series(1, 100) i""")
        writes = count_writes(server, client, "UPDATE t SET tags = tags[31:] || 500 WHERE id <= 50")
        expect(writes == (2 + 2 + 2) * 50, f"{writes} writes")  # the row, its new entry and its record have the key twice
        client.rows("UPDATE t SET tags = tags || 20 WHERE id = 7")

        def check():
            expect(tagged(client, 20) == [7], "lost terms are found, or one that has returned is not")
            expect(tagged(client, 60) == [*range(21, 31), *range(51, 61)], "kept terms are wrong")
            expect(tagged(client, 500) == list(range(1, 51)), "new terms are wrong")
            verify(client, "by_tag")
        check()
        other.rows("BEGIN; SELECT FROM t FOR UPDATE")  # cleaning and row locks do not exclude each other
        writes = count_writes(server, client, "VACUUM (ONLY_INDEXES) t")
        expect(writes == (30 + 1) * 50 - 1, f"cleaning takes {writes} writes")
        other.rows("COMMIT")
        check()
        client.rows("SET dbaspot.concurrency = optimistic")
        client.rows("UPDATE t SET tags = NULL WHERE id = 100")
        expect(count_writes(server, client, "VACUUM (ONLY_INDEXES) t") == 0, "an optimistic update has left a record")


def test_cleaning_removes_exactly_the_lost_entries(program):
    """Several steps, in which a row may have records of both kinds, and two columns have the same terms."""
    chance = random.Random(3)
    words = ["", "\\\\x00", "\\\\x0000", "\\\\x00ff", "a", "ab", *(f"w{i}" for i in range(30))]

    def new_row():
        return [set(chance.sample(words, chance.choice((0, 3, 12)))) for _ in range(2)]

    def literal(column):
        return "'{" + ",".join(f'"{word}"' for word in column) + "}'::bytea[]"

    def values(keys):
        return "VALUES " + ", ".join(f"('row-key-{key}', {literal(rows[key][0])}, {literal(rows[key][1])})" for key in keys)

    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows("CREATE TABLE t (k text PRIMARY KEY, a bytea[], b bytea[]); CREATE INDEX by_word ON t USING gin (a, b)")
        rows = {key: new_row() for key in range(3000)}
        client.rows(f"INSERT INTO t {values(rows)}")
        client.rows("VACUUM")
        for _ in range(2):
            gone = chance.sample(sorted(rows), 1200)
            client.rows(f"DELETE FROM t WHERE substr(k, 9)::int = ANY (ARRAY{gone})")
            rows = {key: row for key, row in rows.items() if key not in gone} | {key: new_row() for key in gone[:800]}
            client.rows(f"INSERT INTO t {values(gone[:800])}")
            changed = chance.sample(sorted(rows), 1200)
            rows |= {key: new_row() for key in changed}
            client.rows(f"UPDATE t SET a = new.a, b = new.b FROM ({values(changed)}) new (k, a, b) WHERE t.k = new.k")
        for statement in "VACUUM (ONLY_INDEXES) t", "VACUUM t", "SELECT":
            verify(client, "by_word")
            for word in words[:8]:
                found = client.value(f"""SELECT count(*) FROM t WHERE b @> '{{"{word}"}}'""")
                expect(int(found) == sum(word in row[1] for row in rows.values()), f"wrong rows for {word}")
            client.rows(statement)
        expect(count_writes(server, client, "VACUUM (ONLY_INDEXES) t") == 0, "something was left")


def test_a_check_counts_a_stale_entry_once(program):
    """Each row is in several records, and those are too large to be held at once."""
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows("CREATE TABLE t (id int PRIMARY KEY, words text[]); CREATE INDEX by_word ON t USING gin (words)")
        for last in 90, 70, 80:
            client.rows(f"""INSERT INTO t SELECT i, ARRAY['same', repeat(md5((i * {last})::text), 3000)] FROM generate_series(1, {last}) i;
                            INSERT INTO t SELECT i, ARRAY['same'] FROM generate_series(101, 100 + {last}) i; DELETE FROM t""")
        client.rows("INSERT INTO t VALUES (5, '{same}'), (150, '{same}')")
        for _ in range(2):
            verify(client, "by_word")
            expect(client.rows("SELECT id FROM t WHERE words @> '{same}' ORDER BY id") == [["5"], ["150"]], "wrong rows")
            client.rows("VACUUM (ONLY_INDEXES) t")


def test_a_reinserted_key_is_found_after_cleaning(program):
    with Server(program, *MANUAL) as server, Client(server) as client, Client(server) as other:
        client.rows(TAGS.format("PRIMARY KEY"))
        client.rows("CREATE INDEX partial ON t USING gin ((tags || 9)) WHERE tags[1] = 1")
        client.rows("INSERT INTO t SELECT i, '{1,2,3}' FROM generate_series(1, 5) i; DELETE FROM t")
        client.rows("INSERT INTO t VALUES (1, '{1,2,3}'), (2, '{2,4}'), (3, '{3,5}'), (4, NULL)")
        client.rows("DELETE FROM t WHERE id = 3; INSERT INTO t VALUES (3, '{5,6}')")
        other.rows("BEGIN; INSERT INTO t VALUES (5, '{1,3}')")

        def check(ones, threes):
            found = [tagged(client, tag) for tag in range(1, 7)]
            expect(found == [ones, [1, 2], threes, [2], [3], [3]], f"{found}")
            found = client.rows("SELECT id FROM t WHERE tags || 9 @> '{9}' AND tags[1] = 1 ORDER BY id")
            expect(found == [[str(key)] for key in ones], f"by the partial index: {found}")
            verify(client, "by_tag")
            verify(client, "partial")
        check([1], [1])
        client.rows("VACUUM t")
        check([1], [1])
        expect(error_of(client.run("VACUUM (ONLY_INDEXES) t")) == "55P03", "a key that is being inserted was cleaned")
        other.rows("COMMIT")
        check([1, 5], [1, 5])
        client.rows("VACUUM (ONLY_INDEXES) t")
        check([1, 5], [1, 5])


def test_row_ids_with_pending_deletions_are_not_given_again(program):
    """An insert without a primary key takes no lock, so cleaning could not see that it is under way."""
    with tempfile.TemporaryDirectory() as directory:
        with Server(program, *MANUAL, directory=directory) as server, Client(server) as client:
            client.rows(TAGS.format(""))
            client.rows("INSERT INTO t VALUES (1, '{1}'), (2, '{1}'), (3, '{1}')")
            used = client.rows("SELECT ctid FROM t")
            client.rows("DELETE FROM t WHERE id = 3")
        for last in 2, 4:
            with Server(program, *MANUAL, directory=directory) as server, Client(server) as client:
                if last == 4:  # this time before the first insert
                    client.rows("DELETE FROM t WHERE id = 4")
                client.rows(f"INSERT INTO t VALUES ({last + 2}, '{{1}}')")
                place = client.rows(f"SELECT ctid FROM t WHERE id = {last + 2}")[0]
                expect(place not in used, f"{place} is given again")
                used.append(place)


def test_cleaning_beside_writers(program):
    """Each writer owns some keys, and knows what they hold."""
    def write(server, first):
        chance, rows = random.Random(first), {}
        with Client(server) as client:
            client.rows(f"SET default_transaction_isolation = '{('read committed', 'repeatable read')[first % 2]}'")
            for _ in range(1200):
                key, tags = first * 10 + chance.randrange(6), {first * 100 + tag for tag in chance.sample(range(30), 15)}
                literal = f"'{{{','.join(map(str, tags))}}}'"
                if key not in rows:
                    statement = f"INSERT INTO t VALUES ({key}, {literal})"
                elif chance.random() < 0.6:
                    statement = f"UPDATE t SET tags = {literal} WHERE id = {key}"
                else:
                    statement, tags = f"DELETE FROM t WHERE id = {key}", None
                client.rows(statement)
                rows = {**rows, key: tags} if tags else {other: held for other, held in rows.items() if other != key}
                tag = first * 100 + chance.randrange(30)
                expect(tagged(client, tag) == sorted(key for key, held in rows.items() if tag in held), "a search is wrong")

    with Server(program, "--autovacuum-naptime", "10ms") as server, Client(server) as client, ThreadPoolExecutor(3) as pool:
        client.rows(TAGS.format("PRIMARY KEY"))
        writers = [pool.submit(write, server, first) for first in range(3)]
        while not all(writer.done() for writer in writers):
            client.rows("VACUUM (ONLY_INDEXES, SKIP_LOCKED) t")
            verify(client, "by_tag")
        for writer in writers:
            writer.result()
        expect(client.value("SELECT failures FROM dbaspot.jobs WHERE name = 'index cleaning'") == "0", "the job has failed")


def test_a_check_names_an_index_whose_expression_fails(program):
    function = "CREATE OR REPLACE FUNCTION f(a int[]) RETURNS int[] IMMUTABLE LANGUAGE plpgsql AS $$BEGIN {}; END$$"
    with Server(program, *MANUAL) as server, Client(server) as client:
        client.rows(function.format("RETURN a"))
        client.rows("CREATE TABLE t AS SELECT ARRAY[1] AS tags; CREATE INDEX odd ON t USING gin (f(tags))")
        client.rows(function.format("RAISE 'boom'"))
        problems = client.rows("SELECT * FROM dbaspot_check()")
        expect(len(problems) == 1 and 'index "public.odd" of database "postgres"' in str(problems), f"{problems}")


def test_the_job_cleans_after_a_restart(program):
    with tempfile.TemporaryDirectory() as directory:
        with docs(program, directory=directory) as (server, client):
            client.rows(INDEX)
            client.rows("DELETE FROM doc WHERE id > 100")
            kill(server)
        with Server(program, "--autovacuum-naptime", "10ms", directory=directory) as server, Client(server) as client:
            def runs():
                return int(client.value("SELECT runs FROM dbaspot.jobs WHERE name = 'index cleaning'"))

            def commits(statement):
                before = int(client.value("SELECT commits FROM dbaspot.storage"))
                client.rows(statement)
                return int(client.value("SELECT commits FROM dbaspot.storage")) - before
            wait_for(lambda: runs() > 5, "three rounds of 2,048 deletions, and more")
            expect(commits("VACUUM (ONLY_INDEXES) doc") <= 1, "more is left than an automatic ANALYZE would commit")
            expect_searches(client, {i: md5(i) for i in range(1, 101)})
            verify(client, "grams")


def test_erasure_removes_terms_and_pending_values(program):
    with Server(program, *MANUAL) as server, Client(server) as client, Client(server) as other:
        data = Path(server.directory, "data")
        client.rows("""CREATE TABLE t (id int PRIMARY KEY, words text[]) WITH (tier = columns, compression = none);
                       INSERT INTO t VALUES (1, '{aardvark-secret}'), (2, '{kept}'), (3, '{zebra-secret}');
                       CREATE INDEX by_word ON t USING gin (words);
                       DELETE FROM t WHERE id <> 2""")
        other.rows("BEGIN; INSERT INTO t VALUES (3, NULL)")
        client.rows("SET lock_timeout = '200ms'")
        warnings = [message.fields()["M"] for message in client.run("VACUUM (ERASE)") if message.kind == "N"]
        expect(any("indexes of table public.t" in text for text in warnings), f"{warnings}")
        other.rows("ROLLBACK")
        expect(files_with(data, b"-secret"), "the test cannot see the values")
        client.rows("RESET lock_timeout")
        expect([message.kind for message in client.run("VACUUM (ERASE)")] == ["C", "Z"], "it warns")
        expect(not files_with(data, b"-secret"), f"they remain in {files_with(data, b'-secret')}")
        expect(client.rows("SELECT id FROM t WHERE words @> '{kept}'") == [["2"]], "the other row is lost")


if __name__ == "__main__":
    main()
