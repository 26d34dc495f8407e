#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Damage on a single server: it is reported, found by the scrub and by `check`, and kept out of backups.

    tests/backup/damage_test.py DBASPOT [TEST...]
"""

import os
import shutil

from fixture import Client, case, expect, kill, sql, url, value, wait_for, wire

TABLE = ("create table t (id int primary key, word text) with (bloom = 'word')",
         "insert into t select g, md5(g::text) from generate_series(1, 5000) g", "vacuum t")
READ = "select count(word) from t where length(word) = 32"


def largest(root, pattern):
    return max(root.glob(pattern), key=os.path.getsize)


def flip(path, share=0.5):
    """In place, so that a running server reads it. A second call undoes it."""
    with open(path, "r+b") as file:
        file.seek(int(path.stat().st_size * share))
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 16]))


def error_of(server, statement):
    with Client(server) as client:
        return next(m.fields() for m in client.run(statement) if m.kind == "E")


def problems(server):
    return sql(server, "select kind, detail from dbaspot.problems")


def events(server, kind):
    return [row[0] for row in sql(server, f"select message from dbaspot.events where kind = '{kind}'")]


def stopped_with_table(site):
    server = site.start("a")
    sql(server, *TABLE)
    server.stop()
    return largest(site.data("a"), "ros/*.parquet")


@case
def test_a_directory_without_its_folders_is_not_new(site):
    stopped_with_table(site)
    folders = ("wos", "log", "ros")
    for folder in folders:
        (site.data("a") / folder).rename(site.root / folder)
    expect("dbaspot restore" in site.refuse_start("a", fails="dbaspot.role"), "no remedy")
    site.run("shell", site.data("a"), "-c", "select 1", fails="dbaspot.role", code=2)
    for folder in folders:
        expect(not (site.data("a") / folder).exists(), f"a refused start has made {folder}")
        (site.root / folder).rename(site.data("a") / folder)
    expect(value(site.start("a"), READ) == "5000", "rows are missing")


@case
def test_a_lost_end_of_the_manifest_is_refused(site):
    for name in ("plain", "encrypted"):
        server = site.start(name)
        sql(server, *TABLE)
        server.stop()
        files = sorted(site.data(name).glob("ros/*"))
        for journal in (largest(site.data(name), "wos/*.log"), largest(site.data(name), "wos/MANIFEST-*")):
            sound = journal.read_bytes()
            for length in (0, len(sound) // 2):
                journal.write_bytes(sound[:length])
                site.run("check", site.data(name), *site.key, fails=journal.name)
                expect("dbaspot restore" in site.refuse_start(name, *site.key, fails=journal.name), "no remedy")
            journal.write_bytes(sound)
        expect(sorted(site.data(name).glob("ros/*")) == files, "a column file is gone")
        expect(value(site.start(name), READ) == "5000", "rows are missing")
        site.encrypt()


@case
def test_an_unproved_manifest_deletes_no_file(site):
    path = stopped_with_table(site)
    stray = path.with_name("00ffffff-000000000001.parquet")
    shutil.copy(path, stray)
    for receipt in site.data("a").glob("wos/synced-*"):  # as release 0.2 leaves it
        receipt.unlink()
    server = site.start("a")
    kept = stray.with_name("unlisted-" + stray.name)
    expect(kept.exists() and kept.name in server.text(), server.text())
    sql(server, "vacuum (erase)")
    expect(not kept.exists(), "an erasure has left it")
    server.stop()
    shutil.copy(path, stray)
    site.start("a")
    expect(list(path.parent.iterdir()) == [path], "a proved manifest has left it")


@case
def test_a_discarded_record_is_logged(site):
    server = site.start("a")
    sql(server, "create table t (a text)", "insert into t values ('the last record')")
    kill(server)
    segment = max(site.data("a").glob("log/*.log"))
    segment.write_bytes(segment.read_bytes().replace(b"the last record", b"the lost record"))
    server = site.start("a")
    expect(f'discarded the last record of log file "{segment}"' in server.text(), server.text())
    expect(value(server, "select count(*) from t") == "0", "the record counts")


@case
def test_a_failed_query_reaches_the_operator(site):
    path = stopped_with_table(site)
    flip(path)
    server = site.start("a")
    expect(value(server, "select max(checksum_failures) from pg_stat_database") == "0", "a failure too many")
    expect(error_of(server, READ)["C"] == "XX001", "no error")
    expect(value(server, "select checksum_failures > 0 and checksum_last_failure <= now() from pg_stat_database "
                         "where datname = current_database()") == "t", "it is not counted")
    (kind, detail), = problems(server)
    expect(kind == "damaged_file" and path.name in detail, detail)
    wait_for(lambda: events(server, "problem") == [detail] and detail in server.text(), "the event and the log line")
    sql(server, "create role visitor login")
    with Client(server, user="visitor") as client:
        expect(client.rows("select kind, detail from dbaspot.problems") == [["damaged_file", None]], "it names the file")
    sql(server, "drop table t", "checkpoint")
    wait_for(lambda: not problems(server) and len(events(server, "resolution")) == 1, "its end")


@case
def test_a_damaged_bloom_filter_hides_no_row(site):
    server = site.start("a")
    sql(server, "create table t (id int primary key, word text) with (bloom = 'word', row_group_rows = 5000)", *TABLE[1:])
    server.stop()
    path = largest(site.data("a"), "ros/*.parquet")
    content = bytearray(path.read_bytes())
    at = content.rindex(b"\x1c\x1c\x00\x00" * 3 + b"\x00") + 13  # the end of a filter's header, in Thrift
    content[at:at + 4096] = bytes(4096)
    path.write_bytes(content)
    server = site.start("a")
    with Client(server) as client:
        answers = [client.run(f"select id from t where word = md5('{i}')") for i in range(1, 40)]
    expect(all({"D", "E"} & {m.kind for m in answer} for answer in answers), "a row was not found")
    expect(any(m.kind == "E" and m.fields()["C"] == "XX001" for answer in answers for m in answer), "no filter was asked")


@case
def test_the_scrub_finds_what_nobody_reads(site):
    server = site.start("a", "--scrub-interval=50ms", "--scrub-rate=1GB")
    sql(server, *TABLE, "create index on t (word)", "checkpoint", "select count(*) from t where word > 'a'")
    passes = int(value(server, "select passes from dbaspot.scrub"))
    wait_for(lambda: int(value(server, "select passes from dbaspot.scrub")) > passes + 1, "a whole pass")
    expect(not problems(server) and value(server, "select failures from dbaspot.jobs where name = 'scrub'") == "0",
           sql(server, "table dbaspot.jobs"))
    paths = [largest(site.data("a"), pattern) for pattern in ("ros/*.parquet", "wos/*.sst")]
    for path in paths:
        flip(path, 0.3)
    wait_for(lambda: all(path.name in str(problems(server)) for path in paths), "both files")
    kill(server)


@case
def test_the_scrub_keeps_its_rate_and_can_be_off(site):
    stopped_with_table(site)
    server = site.start("a", "--scrub-interval=10ms", "--scrub-rate=1kB")
    wait_for(lambda: value(server, "select state from dbaspot.scrub") == "files", "the first pass")
    expect(sql(server, "select passes, bytes_done < bytes_total from dbaspot.scrub") == [["0", "t"]], "it has not waited")
    server.stop()
    server = site.start("a", "--scrub-interval=10ms", "--scrub-rate=0")
    wait_for(lambda: int(value(server, "select runs from dbaspot.jobs where name = 'scrub'")) > 2, "some steps")
    expect(sql(server, "select state, last_start from dbaspot.scrub") == [["off", None]], "it has run")


def change_function(server, body):
    sql(server, f"create or replace function f(a int) returns int immutable language plpgsql as $$ begin {body}; end $$")


@case
def test_an_index_that_differs_is_found(site):
    server = site.start("a", "--scrub-interval=50ms", "--scrub-rate=1GB")
    change_function(server, "return a")
    sql(server, "create table t as select 1 a", "create index wrong on t (f(a))")
    expect(site.run("check", url(server)) == "0 problems\n", "a sound index")
    change_function(server, "return -a")
    wait_for(lambda: problems(server) == [["damaged_index", 'index "public.wrong" of database "postgres" differs from its table']],
             "the scrub")
    site.run("check", url(server), fails='index "wrong"')
    sql(server, "reindex (repair) index wrong")
    wait_for(lambda: not problems(server), "its end")
    site.run("check", url(server))


@case
def test_index_checks_give_way_and_can_be_cancelled(site):
    server = site.start("a", "--scrub-interval=50ms", "--scrub-rate=1GB")
    change_function(server, "return a")
    sql(server, "create table t as select 1 a", "create index on t (f(a))")
    change_function(server, "perform pg_sleep(600); return a")
    checks = "select count(*) from pg_stat_activity where query like 'REINDEX (VERIFY)%' and state = 'active'"
    wait_for(lambda: value(server, checks) == "1", "the scrub's check")
    with Client(server) as client:
        client.send(wire.query("select * from dbaspot_check()"))
        wait_for(lambda: value(server, checks) == "2", "the function's check")
        wire.cancel(server, client)
        expect(wire.error_of(client.until_ready()) == "57014", "not cancelled")
    sql(server, "drop table t")


@case
def test_check_of_a_running_server(site):
    server = site.start("a")
    sql(server, *TABLE, READ, "create role visitor login")
    site.run("check", url(server))
    site.run("check", url(server, "visitor"), fails="permission denied")
    path = largest(site.data("a"), "ros/*.parquet")
    flip(path)  # its columns are in the cache
    expect("1 problems" in site.run("check", url(server), fails=path.name), "not one problem")


@case
def test_a_backup_copies_no_damaged_file(site):
    site.encrypt()
    server = site.start("a")
    sql(server, *TABLE, "create index on t (word)", "checkpoint",
        "create table wide (a text)",
        "insert into wide select string_agg(md5(g::text), '') from generate_series(1, 2000) g")
    first = site.backup(server)
    site.run("backup", "verify", site.dest, *site.key)
    segment = max(site.data("a").glob("log/*.log"))
    # Not in the log's last block, which the next commit writes again from memory.
    last_record = (len(segment.read_bytes().rstrip(b"\0")) - 20000) / segment.stat().st_size
    for path, share in ((largest(site.data("a"), "ros/*.parquet"), 0.5), (largest(site.data("a"), "wos/*.sst"), 0.3),
                        (segment, last_record)):
        flip(path, share)
        site.run("backup", url(server), "--to", site.dest, fails=path.name)
        expect(path.name in str(problems(server)), problems(server))
        flip(path, share)
    expect(site.listing()["backups"] == [first], "a damaged backup counts")


@case
def test_verify_finds_the_backup_of_a_damaged_file(site):
    """Release 0.2.0 made the backup after a byte of the column file was overwritten. Its chunks are sound."""
    shutil.unpack_archive(os.path.join(os.path.dirname(__file__), "damaged_source.tar.xz"), site.root)
    site.run("backup", "verify", site.root / "backup", fails='000003e8-000000000000.parquet" is damaged')


@case
def test_a_damaged_chunk_is_stored_again(site):
    server = site.start("a")
    sql(server, *TABLE, "checkpoint")
    site.backup(server)
    chunk = largest(site.dest, "data/*")
    for damage in (flip, lambda path: os.truncate(path, 0)):
        damage(chunk)
        site.backup(server)
        site.run("backup", "verify", site.dest)
    expect(site.restored(READ) == [["5000"]], "rows are missing")


@case
def test_a_damaged_file_stays_out_of_the_bucket(site):
    store = ("--object-store", site.root / "bucket", "--object-store-checkpoint-interval=1h", "--commit-to=store")
    server = site.start("a", *store)
    sql(server, *TABLE)
    path = largest(site.data("a"), "ros/*.parquet")
    flip(path)
    expect(path.name in error_of(server, "checkpoint")["M"], "it was published")
    kill(server)
    expect(value(site.start("b", *store, "--object-store-force"), READ) == "5000", "the bucket has no sound copy")


if __name__ == "__main__":
    wire.main()
