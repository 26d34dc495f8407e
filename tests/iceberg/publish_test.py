#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Publications in a directory store, read by specification.py. DBASPOT_SEED replays a run; SOAK=1 runs longer."""

import base64
import contextlib
import os
import random
import subprocess
import threading
from pathlib import Path

import histories
import pyarrow.parquet
import specification
from lake import PASSWORD, SEED, case, equal, expect, wait_for, web, wire
from specification import read

ROUNDS = 10 if os.environ.get("SOAK") else 1
TABLE = ("CREATE TABLE t (id int PRIMARY KEY, v text) WITH (iceberg = true)",
         "INSERT INTO t SELECT g, md5(g::text) FROM generate_series(1, 600) g", "VACUUM t")


def expect_no_garbage(lake, table):
    needed = specification.reachable(lake.published(table))
    equal([path for path in lake.own_files() if path.suffix in (".parquet", ".avro", ".tmp") and path not in needed], [])


def collect(lake):
    lake.rows("SELECT dbaspot_forget_history()", "SELECT dbaspot_collect_objects()")


def dump(server):
    return subprocess.run(["pg_dump", "--no-owner", server.url], capture_output=True, text=True, check=True).stdout


@case
def test_fixed_histories(lake):
    for history in histories.FIXED:
        for table in history(lake):
            lake.check(table, read)


@case
def test_random_histories(lake):
    for seed in range(SEED * 100, SEED * 100 + 4 * ROUNDS):
        for table in histories.RandomHistory(lake, seed).steps(10):
            lake.check(table, read)
        specification.check_operations(lake.published(table))
        lake.rows(f"DROP TABLE {table}")
    wait_for(lambda: not lake.own_files(), "the removal of dropped tables")


@case
def test_the_job_publishes_whole_transactions(lake):
    lake.rows("CREATE TABLE t (id int PRIMARY KEY, n int) WITH (iceberg = true)",
              "INSERT INTO t SELECT g, 0 FROM generate_series(1, 600) g")
    wait_for(lambda: lake.status("t", "state, lag_seconds, row_count") == ["current", "0", "600"], "the job")
    stop = threading.Event()

    def transfer():
        chance = random.Random(SEED)
        with wire.Client(lake.server) as client:
            while not stop.is_set():
                client.rows("; ".join(f"UPDATE t SET n = n + {by} WHERE id = {chance.randint(1, 600)}" for by in (1, -1)))
                if chance.random() < 0.05:
                    client.rows("VACUUM t")

    writer = threading.Thread(target=transfer)
    writer.start()
    try:
        for _ in range(15 * ROUNDS):
            rows = read(lake.publish("t"))[1]
            equal((sorted(key for key, _ in rows), sum(n for _, n in rows)), (list(range(1, 601)), 0))
    finally:
        stop.set()
        writer.join()
    lake.check("t", read)


@case
def test_only_changes_are_written(lake):
    lake.rows("CREATE TABLE t (id int PRIMARY KEY, v int) WITH (iceberg = true, tier = rows)",
              "INSERT INTO t SELECT g, g FROM generate_series(1, 150000) g")
    before = specification.reachable(lake.publish("t"))
    files, snapshot = lake.own_files(), lake.status("t", "snapshot_id")
    lake.rows("BEGIN; DELETE FROM t WHERE id = 1; ROLLBACK", "ANALYZE t")
    lake.stop()
    lake.start()
    lake.publish("t")
    equal((lake.own_files(), lake.status("t", "snapshot_id")), (files, snapshot))
    lake.rows("UPDATE t SET v = 0 WHERE id = 70000")
    added = specification.reachable(lake.publish("t")) - before
    equal((sum(path.suffix == ".parquet" for path in added), lake.status("t", "data_files > 2")), (1, ["t"]))


@case
def test_inserts_are_appended(lake):
    """Equal rows, inserts between others, compaction with and without new rows, a bulk load and a restart."""
    for name, options in (("copied", ""), ("shared", ", iceberg_shares_files")):
        lake.rows(f"CREATE TABLE {name} (k int, v numeric) WITH (iceberg = true, row_group_rows = 256{options})")
        table, insert = lake.publish(name), f"INSERT INTO {name} SELECT g % 7, g % 3 / 3.0 FROM generate_series(1, {{}}) g"
        for statements in ([insert.format(5)], [insert.format(30)], [insert.format(600), f"VACUUM {name}"], [insert.format(1)],
                           [f"VACUUM (FULL) {name}"], [insert.format(20000)], [insert.format(2)]):
            lake.rows(*statements)
            lake.publish(name)
        lake.stop()
        lake.start()
        lake.rows(insert.format(3), f"VACUUM {name}")
        lake.check(name, read)
        equal(set(specification.check_operations(table)), {"append", "replace"})
        lake.rows(f"UPDATE {name} SET v = 9 WHERE k = 1; {insert.format(1)}", f"VACUUM {name}")
        lake.check(name, read)
        expect("overwrite" in histories.operations(lake, name), "an update is hidden from incremental readers")


@case
def test_readers_get_only_what_is_published(lake):
    lake.rows("CREATE TABLE t (id int PRIMARY KEY, v text, card text)", "INSERT INTO t SELECT g, 'v' || g, 'c' || g FROM generate_series(1, 600) g",
              "VACUUM t", "ALTER TABLE t DROP card", "DELETE FROM t WHERE id = 7")
    for options in ("iceberg", "iceberg_shares_files"):
        lake.rows(f"ALTER TABLE t SET ({options})")
        table = lake.publish("t")
        paths = specification.reachable(table)
        expect(all(path.is_relative_to(specification.path_of(table.location)) for path in paths), paths)
        data = pyarrow.concat_tables(pyarrow.parquet.read_table(path, use_threads=False) for path in paths if path.name.endswith("-columns.parquet"))
        equal((data.column_names, set(data["v"].to_pylist()) - {None}), (["id", "v"], {f"v{key}" for key in range(1, 601) if key != 7}))


@case
def test_files_suit_the_filters_of_the_java_reader(lake):
    """It compares UUIDs as signed numbers, and hashes a decimal of 20 digits as the 9 bytes that the specification gives it."""
    for name, column, value in (("ids", "uuid", "md5(g::text)::uuid"), ("sums", "numeric(20,2)", "(g - 300) * 1e15")):
        lake.rows(f"CREATE TABLE {name} (v text) WITH (iceberg = true, iceberg_shares_files, bloom = v)",
                  f"ALTER TABLE {name} ALTER v TYPE {column} USING NULL",  # only so does a decimal get a Bloom filter
                  f"INSERT INTO {name} SELECT {value} FROM generate_series(1, 600) g", f"VACUUM {name}")
        lake.check(name, read)
        path = next(path for path in specification.reachable(lake.published(name)) if path.name.endswith("-columns.parquet"))
        file = pyarrow.parquet.ParquetFile(path)
        equal((file.schema.column(0).length, file.metadata.row_group(0).column(0).statistics.has_min_max), (16, False) if name == "ids" else (9, True))


@case
def test_times_that_iceberg_cannot_hold(lake):
    lake.rows("CREATE TABLE t (id int, d date, at timestamp) WITH (iceberg = true, iceberg_shares_files)",
              "INSERT INTO t SELECT g, '2020-01-01' FROM generate_series(1, 600) g")
    for change in ("d = 'infinity'", "at = '-infinity'", "at = '294270-01-01'"):
        lake.rows(f"UPDATE t SET {change} WHERE id = 1")
        for then in ("SELECT", "VACUUM (FULL) t"):
            lake.rows(then)
            equal(lake.code("SELECT dbaspot_iceberg_publish('t')"), "0A000")
        lake.rows("ALTER TABLE t SET (iceberg_clamps_infinity)")
        equal(lake.code("SELECT dbaspot_iceberg_publish('t')"), None if "infinity" in change else "0A000")
        lake.rows("ALTER TABLE t RESET (iceberg_clamps_infinity)", "UPDATE t SET d = NULL, at = NULL WHERE id = 1")
        lake.check("t", read)


@case
def test_decimals_that_iceberg_cannot_hold(lake):
    lake.rows("CREATE TABLE t (id int, a numeric(5, 2), b numeric(30, 2)) WITH (iceberg = true, iceberg_shares_files)",
              "INSERT INTO t SELECT g, 1, 2 FROM generate_series(1, 600) g")
    for column in "ab":
        lake.rows(f"UPDATE t SET {column} = 'NaN' WHERE id = 1")
        for then in ("SELECT", "VACUUM (FULL) t"):
            lake.rows(then)
            equal(lake.code("SELECT dbaspot_iceberg_publish('t')"), "0A000")
        lake.rows(f"UPDATE t SET {column} = NULL WHERE id = 1")
        lake.check("t", read)


@case
def test_old_snapshots_stay_until_they_expire(lake):
    lake.rows(*TABLE, "ALTER TABLE t SET (iceberg_shares_files)")
    table = lake.publish("t")
    first, rows = int(lake.status("t", "snapshot_id")[0]), read(table)
    replaced = specification.reachable(table)
    lake.rows("UPDATE t SET v = 'new'", "VACUUM t", "DELETE FROM t WHERE id = 1")
    lake.check("t", read)
    lake.stop()
    lake.start()
    collect(lake)
    equal(read(table, first), rows)
    lake.rows("ALTER TABLE t SET (iceberg_retention_seconds = 0)")
    lake.check("t", read)
    equal(lake.status("t", "snapshots"), ["1"])
    expect_no_garbage(lake, "t")
    collect(lake)
    equal([path for path in replaced if path.exists()], [])
    lake.rows("ALTER TABLE t RESET (iceberg)")
    wait_for(lambda: not lake.own_files(), "the withdrawal")


@case
def test_restarts_and_crashes(lake):
    lake.rows(*TABLE, "ALTER TABLE t SET (iceberg_retention_seconds = 0)")
    table = lake.publish("t")
    identity = specification.metadata(table)["table-uuid"]
    lake.rows("DELETE FROM t WHERE id > 10")
    lake.stop()
    equal(len(read(table)[1]), 10)
    lake.lose_disk()
    lake.start()
    chance = random.Random(SEED)
    for turn in range(4 * ROUNDS):
        lake.rows(f"INSERT INTO t SELECT g, 'more' FROM generate_series({turn + 1}000, {turn + 1}300) g", "VACUUM t",
                  f"DELETE FROM t WHERE id % 50 = {turn}")
        lake.client.send(wire.query("SELECT dbaspot_iceberg_publish('t')"))
        threading.Event().wait(chance.random() * 0.02)  # to kill it at different steps
        lake.kill()
        read(table)
        lake.start()
        lake.check("t", read)
        expect_no_garbage(lake, "t")
    equal(specification.metadata(table)["table-uuid"], identity)
    lake.stop()
    state, = Path(lake.store).glob("iceberg/*/states/*")
    state.write_bytes(state.read_bytes()[:-9])
    lake.start()
    lake.check("t", read)
    expect_no_garbage(lake, "t")


@case
def test_a_failure_is_shown_and_spares_other_tables(lake):
    lake.rows(*TABLE, "CREATE TABLE other (id int) WITH (iceberg = true)")
    obstacle = specification.path_of(lake.publish("t").location) / "data"
    if obstacle.exists():
        obstacle.rename(obstacle.with_name("aside"))
    obstacle.write_text("not a directory")
    lake.rows("INSERT INTO t VALUES (0, 'new')", "INSERT INTO other VALUES (1)")
    expect(lake.code("SELECT dbaspot_iceberg_publish('t')"), "no error")
    equal(lake.status("t", "state, lag_seconds > 0, last_error IS NOT NULL"), ["failed", "t", "t"])
    lake.check("other", read)
    obstacle.unlink()
    if obstacle.with_name("aside").exists():
        obstacle.with_name("aside").rename(obstacle)
    lake.check("t", read)
    equal(lake.status("t", "state, last_error"), ["current", None])


@case
def test_what_may_be_published(lake):
    lake.rows(*TABLE, "ALTER TABLE t OWNER TO clerk", "GRANT CREATE ON SCHEMA public TO clerk",
              "CREATE TABLE guarded (id int)", "CREATE POLICY p ON guarded USING (true)",
              "CREATE TABLE whole (id int) PARTITION BY LIST (id) WITH (iceberg)",
              "CREATE TABLE part PARTITION OF whole FOR VALUES IN (1)",
              "CREATE MATERIALIZED VIEW m WITH (iceberg) AS SELECT count(*) FROM t")
    for statement, code in [
            ("ALTER TABLE guarded SET (iceberg)", "55000"), ("CREATE POLICY p ON t USING (true)", "55000"),
            ("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "55000"), ("CREATE POLICY p ON part USING (true)", "55000"),
            ("ALTER TABLE whole ATTACH PARTITION guarded FOR VALUES IN (2)", "55000"),
            ("CREATE TABLE x () INHERITS (t, guarded)", "55000"), ("CREATE TABLE x () INHERITS (guarded) WITH (iceberg)", "55000"),
            ("CREATE TABLE x () INHERITS (t); ALTER TABLE x ENABLE ROW LEVEL SECURITY", "55000"),
            ("CREATE TEMP TABLE x (id int) WITH (iceberg)", "42809"), ("ALTER TABLE t SET (iceberg = maybe)", "22023"),
            ("ALTER TABLE t SET (iceberg_retention_seconds = -1)", "22023"), ("SELECT dbaspot_iceberg_publish('guarded')", "55000"),
            ("SELECT dbaspot_iceberg_publish('pg_class')", "42P01"),
            ("CREATE TABLE x (id int) WITH (iceberg); SELECT dbaspot_iceberg_publish('x')", "55000"),
            ("SET LOCAL ROLE clerk; CREATE TABLE x (id int) WITH (iceberg)", "42501"),
            ("SET LOCAL ROLE clerk; ALTER TABLE t RESET (iceberg)", "42501"),
            ("SET LOCAL ROLE clerk; ALTER TABLE t SET (iceberg_retention_seconds = 9)", "42501"),
            ("SET LOCAL ROLE clerk; ALTER TABLE t SET (iceberg_shares_files)", "42501"),
            ("SET LOCAL ROLE clerk; ALTER TABLE t SET (iceberg_clamps_infinity = on)", "42501"),
            ("SET LOCAL ROLE clerk; SELECT dbaspot_iceberg_publish('whole')", "42501"),
            ("SET LOCAL ROLE clerk; SELECT dbaspot_iceberg_metadata('whole')", "42501")]:
        equal((statement, lake.code(statement)), (statement, code))
    lake.rows("SET ROLE clerk", "ALTER TABLE t ALTER id TYPE bigint", "VACUUM (FULL) t", "DELETE FROM t WHERE id = 1")
    lake.check("t", read)
    lake.rows("RESET ROLE", "REFRESH MATERIALIZED VIEW m", "CREATE TABLE bare () WITH (iceberg)")
    lake.check("m", read)
    equal((lake.code("SELECT dbaspot_iceberg_publish('bare')"), lake.status("bare", "state")), ("55000", ["failed"]))


@case
def test_dumps_restore_anywhere(lake):
    lake.rows(*TABLE)
    script = dump(lake.server)
    with web.Server(lake.program) as plain, wire.Client(plain) as client:
        equal(wire.error_of(client.run("CREATE TABLE t (id int) WITH (iceberg = true)")), "55000")
        lake.rows("DROP TABLE t")
        for server, is_published in ((plain, False), (lake.server, True)):
            result = subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", server.url], input=script, capture_output=True,
                                    text=True, check=True)
            equal(("not published" not in result.stderr, "iceberg" in dump(server)), (is_published, is_published))
        equal(client.rows("SELECT count(*), (SELECT count(*) FROM dbaspot.iceberg_tables) FROM t"), [["600", "0"]])
    lake.check("t", read)


@case
def test_encrypted_databases_are_refused(lake):
    lake.stop()
    (lake.root / "key").write_text("5a" * 32)
    lake.store += "-encrypted"
    lake.start("--encryption-key-file", str(lake.root / "key"), name="b")
    equal(lake.code(TABLE[0]), "55000")


@case
def test_an_embedded_database_publishes_when_it_closes(lake):
    lake.rows(*TABLE)
    table = lake.publish("t")
    lake.stop()
    subprocess.run([lake.program, "shell", "-X", lake.root / "a/data", "-c", "DELETE FROM t WHERE id > 7"], check=True, capture_output=True)
    equal(len(read(table)[1]), 7)
    lake.start()


@case
def test_a_branch_starts_without_publications(lake):
    lake.rows(*TABLE)
    parent = lake.publish("t")
    lake.stop()
    subprocess.run([lake.program, "branch", "create", "trial", "--object-store", lake.store], check=True, capture_output=True)
    lake.start("--branch", "trial", name="b")
    equal(lake.rows("SELECT reloptions, (SELECT count(*) FROM dbaspot.iceberg_tables) FROM pg_class WHERE relname = 't'"), [[None, "0"]])
    lake.rows("DELETE FROM t WHERE id > 5", "ALTER TABLE t SET (iceberg)")
    lake.check("t", read)
    equal(len(read(parent)[1]), 600)


@case
def test_a_copy_in_another_store_has_no_publications(lake):
    lake.rows(*TABLE)
    lake.publish("t")
    backups = lake.root / "backups"
    subprocess.run([lake.program, "backup", f"postgresql://postgres:{PASSWORD}@127.0.0.1:{lake.server.port}/postgres", "--to", backups],
                   check=True, capture_output=True)
    for name, source in (("restored", ("--object-store", lake.store)), ("backup", ("--from", backups))):
        lake.stop()
        (lake.root / name).mkdir()
        subprocess.run([lake.program, "restore", *source, "--data", lake.root / name / "data"], check=True, capture_output=True)
        lake.store = str(lake.root / f"store of {name}")
        lake.start(name=name)
        equal(lake.rows("SELECT reloptions, (SELECT count(*) FROM dbaspot.iceberg_tables) FROM pg_class WHERE relname = 't'"), [[None, "0"]])
        lake.rows("ALTER TABLE t SET (iceberg)")
        lake.check("t", read)


@case
def test_a_deposed_server_publishes_nothing(lake):
    lake.rows(*TABLE)
    lake.publish("t")
    deposed, client = lake.server, lake.client
    try:
        lake.start("--force", name="b")
        lake.rows("DELETE FROM t WHERE id > 5")
        lake.publish("t")
        with contextlib.suppress(OSError, EOFError):  # it may have stopped
            client.run("DELETE FROM t")
            expect(wire.error_of(client.run("SELECT dbaspot_iceberg_publish('t')")), "no error")
        lake.compare("t", read)
    finally:
        client.close()
        deposed.process.kill()
        deposed.process.wait()


@case
def test_erasure_replaces_snapshots(lake):
    lake.rows(*TABLE, "UPDATE t SET v = 'zz secret' WHERE id = 5", "VACUUM t", "INSERT INTO t VALUES (0, 'zz secret too')")
    table = lake.publish("t")
    holding = {path for path in specification.reachable(table) if b"zz secret" in path.read_bytes()}
    expect(len(holding) >= 3, f"a column file, newer rows and a manifest should have it: {holding}")
    listed = "SELECT count(*) FROM dbaspot.erasure WHERE kind = 'Iceberg snapshot' AND NOT erased"
    with wire.Client(lake.server) as older:
        older.rows("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
        lake.rows("DELETE FROM t WHERE v LIKE 'zz%'", "SELECT dbaspot_iceberg_publish('t')", "SET lock_timeout = 100")
        expect(any("Iceberg snapshot" in text for text in lake.warnings("VACUUM (ERASE)")), "no warning")
        expect(int(lake.value(listed)) >= 2, "the snapshots are not listed")
    wait_for(lambda: lake.value("SELECT erased FROM dbaspot.erasure WHERE kind = 'node'") == "t", "the erasure")
    equal((lake.value(listed), lake.status("t", "snapshots")), ("0", ["1"]))
    collect(lake)
    equal(wire.files_with(lake.store, b"zz secret"), [])
    lake.compare("t", read)


@case
def test_the_rest_catalog(lake):
    lake.rows(*TABLE, 'CREATE SCHEMA "odd/ one"', 'CREATE TABLE "odd/ one"."x\'y" (id int) WITH (iceberg)', "CREATE TABLE plain (id int)")
    table = lake.publish("t")
    lake.publish('"odd/ one"."x\'y"')
    base, anonymous = "/iceberg/postgres/v1", web.Api(lake.server, token="")
    equal(anonymous.call(f"GET {base}/namespaces")[1]["error"]["type"], "NotAuthorizedException")
    grant = "grant_type=client_credentials"
    for body, status in [(f"{grant}&client_id=clerk&client_secret=no", 401), (grant, 400), ("grant_type=password", 400)]:
        equal(anonymous.call(f"POST {base}/oauth/tokens", body)[0], status)
    basic = "Basic " + base64.b64encode(f"clerk:{PASSWORD}".encode()).decode()
    clerk = web.Api(lake.server, token=anonymous.ok(f"POST {base}/oauth/tokens", grant, Authorization=basic)["access_token"])
    api = web.Api(lake.server)
    equal(api.ok(f"GET {base}/namespaces"), {"namespaces": [["odd/ one"], ["public"]]})
    equal(api.ok(f"GET {base}/namespaces?parent=public"), {"namespaces": []})
    equal(api.ok(f"GET {base}/namespaces/odd%2F%20one/tables"), {"identifiers": [{"namespace": ["odd/ one"], "name": "x'y"}]})
    equal(api.ok(f"GET {base}/namespaces/public/tables/t"), {"metadata-location": table.metadata, "metadata": specification.metadata(table)})
    for route, status in [("HEAD {}/namespaces/odd%2F+one/tables/x'y", 204), ("HEAD {}/namespaces/public", 204),
                          ("HEAD {}/namespaces/none", 404), ("GET {}/namespaces/public/tables/plain", 404),
                          ("GET {}/namespaces/%ff", 400), ("DELETE {}/namespaces/public/tables/t", 405),
                          ("GET /iceberg/none/v1/config", 404)]:
        equal((route, api.call(route.format(base))[0]), (route, status))
    lake.rows('GRANT SELECT (id) ON t TO clerk; GRANT SELECT ON "odd/ one"."x\'y" TO clerk')
    equal(clerk.ok(f"GET {base}/namespaces"), {"namespaces": []})
    equal(clerk.call(f"GET {base}/namespaces/public/tables/t")[1]["error"]["type"], "NoSuchTableException")
    lake.rows("GRANT SELECT ON t TO clerk")
    equal(clerk.ok(f"GET {base}/namespaces/public/tables/t")["metadata-location"], table.metadata)


if __name__ == "__main__":
    wire.main()
