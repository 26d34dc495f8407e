#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Parquet through STDIN and STDOUT, and COPY TO with PARTITION_BY.

    tests/parquet/exports_test.py DBASPOT [TEST...]
"""

import io
import os
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True

from dirty_files_test import DUCK, duck_rows, equal, refused  # noqa: E402
from interop_test import pa, pq  # noqa: E402
from wire import Client, Server, cancel, error_of, expect, kinds, list_files, main, message, query, wait_for  # noqa: E402

ENDLESS = "SELECT g % 3 AS k, md5(g::text) AS s FROM generate_series(1, 10000000000) g"


def download(client, source):
    answer = client.run(f"COPY {source} TO STDOUT (FORMAT parquet)")
    equal((error_of(answer), answer[0].kind, answer[0].body[0]), (None, "H", 1))
    return b"".join(item.body for item in answer if item.kind == "d")


def begin_upload(client, target, data):
    client.send(query(f"COPY {target} FROM STDIN (FORMAT parquet)"))
    equal(kinds(client.until("GZ")), "G")
    client.send(*(message("d", data[at:at + 70001]) for at in range(0, len(data), 70001)))


def upload(client, target, data):
    """Returns the command's tag, or the SQLSTATE."""
    begin_upload(client, target, data)
    client.send(message("c"))
    answer = client.until_ready()
    return error_of(answer) or answer[0].body[:-1].decode()


def parquet_of(**columns):
    pq.write_table(pa.table(columns), out := io.BytesIO())
    return out.getvalue()


def files_below(root):
    return sorted(str(path.relative_to(root)) for path in Path(root).rglob("*") if path.is_file())


def test_streams_need_no_file_rights(server):
    summary = "SELECT count(*), sum(id), md5(string_agg(s || n, '' ORDER BY id)) FROM {}".format
    with Client(server) as c:
        c.rows("CREATE ROLE analyst; CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, s text, n numeric(8,2));"
               "CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO t (s, n) SELECT md5(g::text), g / 4.0 FROM generate_series(1, 70000) g;"
               "GRANT SELECT ON t TO analyst; GRANT ALL ON u TO analyst; SET ROLE analyst")
        data = download(c, "t")
        expect(len(data) > 2 << 20, "the upload would need no temporary file")
        equal(pq.read_table(io.BytesIO(data)).column("id").to_pylist(), list(range(1, 70001)))
        equal(pq.read_table(io.BytesIO(download(c, "(SELECT s FROM t WHERE false)"))).shape, (0, 1))
        equal(upload(c, "u", data), "COPY 70000")
        equal(c.rows(summary("u")), c.rows(summary("t")))
        equal(kinds(answer := c.run("COPY t FROM STDIN (FORMAT parquet)")) + error_of(answer), "EZ42501")
        refused(c, "SELECT * FROM read_parquet()", "42501", "read_parquet")
        refused(c, f"COPY t TO '{server.directory}/denied' (FORMAT parquet, PARTITION_BY n)", "42501", "pg_write_server_files")
        refused(c, "RESET ROLE; BEGIN READ ONLY; COPY u FROM STDIN (FORMAT parquet)", "25006", "read-only")


def test_a_decimal_nan_is_refused(server):
    with Client(server) as c:
        for precision in (5, 15, 25):
            refused(c, f"COPY (SELECT 'NaN'::numeric({precision}, 2) n) TO '{server.directory}/nan.parquet' (FORMAT parquet)",
                    "22003", 'column "n"')


def test_failed_uploads_leave_nothing(server):
    good = parquet_of(id=[1, 2])
    with Client(server) as c:
        c.rows("CREATE TABLE f (id int PRIMARY KEY, s text DEFAULT 'x')")
        for data, sqlstate in ((b"", "22P04"), (b"1\n2\n", "22P04"), (good[:-1], "22P04"), (good[:4] + good[-8:], "XX001"),
                               (parquet_of(id=[1, 1]), "23505"), (parquet_of(id=[1], more=[2]), "22P04")):
            equal(upload(c, "f (id)", data), sqlstate)
        begin_upload(c, "f (id)", good)
        c.send(message("f", b"given up\0"))
        equal(error_of(c.until_ready()), "57014")
        begin_upload(c, "f (id)", good)
        cancel(server, c)
        c.send(message("c"))
        equal(error_of(c.until_ready()), "57014")
        with Client(server) as gone:
            begin_upload(gone, "f (id)", good + bytes(2 << 20))
        refused(c, "COPY f FROM STDIN (FORMAT parquet) WHERE id > 0", "0A000", "WHERE")
        equal([upload(c, "f (id)", good), c.rows("TABLE f ORDER BY id")], ["COPY 2", [["1", "x"], ["2", "x"]]])


def test_an_upload_waits_for_a_lock(server):
    with Client(server) as c, Client(server) as other:
        other.rows("CREATE TABLE w (id int PRIMARY KEY); INSERT INTO w VALUES (1)")
        other.rows("BEGIN; DELETE FROM w")
        begin_upload(c, "w", parquet_of(id=[2, 1]))
        c.send(message("c"))
        wait_for(lambda: other.value(f"SELECT cardinality(pg_blocking_pids({c.pid}))") == "1", "the upload to wait")
        other.rows("COMMIT")
        equal(kinds(c.until_ready()), "CZ")
        equal(c.value("SELECT sum(id) FROM w"), "3")


def test_the_shell_copies_parquet(server):
    path = Path(server.directory, "shell.parquet")
    commands = ["CREATE TABLE t AS SELECT g, md5(g::text) FROM generate_series(1, 50000) g", f"\\copy t TO '{path}' (FORMAT parquet)",
                f"\\copy t FROM '{path}' (FORMAT parquet)", "SELECT count(*), count(DISTINCT md5) FROM t"]
    done = subprocess.run([server.program, "shell", ":memory:", "-Atq", *(word for text in commands for word in ("-c", text))],
                          capture_output=True, text=True, check=True)
    equal((done.stdout, pq.read_metadata(path).num_rows), ("100000|50000\n", 50000))


def test_the_layout_is_duckdbs(server):
    rows = ("(SELECT * FROM (VALUES (1, 'a/b c%é.=:+~_-'), (2, NULL), (3, ''), (4, '..'), (5, '../../x'), (6, '__HIVE_DEFAULT_PARTITION__'), "
            "(7, '..')) t (id, \"k y\"), (VALUES (true, timestamp '2024-01-02 03:04:05')) u (b, \"at\"))")
    with Client(server, DateStyle="German") as c:
        for kind, options in (("parquet", ""), ("csv", ", HEADER, COMPRESSION gzip"), ("json", ", COMPRESSION zstd")):
            ours, theirs = (Path(server.directory, f"{kind}-{name}") for name in ("ours", "theirs"))
            statement = f"COPY {rows} TO '{{}}' (FORMAT {kind}, PARTITION_BY (\"k y\", b, \"at\"){options})".format
            equal(c.run(statement(f"{ours}/"))[0].body, b"COPY 7\0")
            DUCK.execute(statement(theirs))
            equal(files_below(ours), files_below(theirs))
            read = f"SELECT id, \"k y\" FROM read_{kind}('{ours}/*/*/*/*', hive_partitioning => true) ORDER BY id"
            equal(c.rows(read), c.rows(f"SELECT id, \"k y\" FROM {rows} t ORDER BY id"))
            equal(duck_rows(read.replace("k y", "k%20y"))[:5], c.rows(read)[:5])  # DuckDB decodes only values
            equal({path.stat().st_mode & 0o777 for path in ours.rglob("*")}, {0o755, 0o644})


def test_partition_options(server):
    root = Path(server.directory, "options")
    copy = f"COPY (SELECT 1 AS _k, 2 AS v) TO '{root}' ({{}})".format
    with Client(server) as c:
        for options, sqlstate in (("PARTITION_BY (x)", "42703"), ("PARTITION_BY (v, v)", "42701"), ("PARTITION_BY (_k, v)", "22023"), ("APPEND", "22023"),
                                  ("PARTITION_BY v, FORMAT binary", "0A000"), ("PARTITION_BY v, COMPRESSION lz4", "22023")):
            refused(c, copy(options), sqlstate, "")
        refused(c, "COPY (SELECT 1 AS a, 2) TO STDOUT (PARTITION_BY a)", "0A000", "STDOUT")
        expect(not root.exists(), "a refused statement has left a directory")
        c.rows(copy("FORMAT parquet, PARTITION_BY _k"))
        refused(c, copy("FORMAT parquet, PARTITION_BY _k"), "58P02", "APPEND")
        c.rows(copy("FORMAT parquet, PARTITION_BY _k, APPEND, WRITE_PARTITION_COLUMNS"))
        equal([(name, pq.read_schema(root / name).names) for name in files_below(root)],
              [("_k=1/data_0.parquet", ["v"]), ("_k=1/data_1.parquet", ["_k", "v"])])
        equal(c.rows(f"SELECT _k, v FROM read_parquet('{root}/**/data_0.parquet')"), [["1", "2"]])
        refused(c, f"COPY (VALUES ('1', 1), (repeat('x', 300), 2)) TO '{root}' (APPEND, PARTITION_BY column1)", "58030", "too long")
        equal(sorted(os.listdir(root)), ["_k=1"])
        c.rows(f"CREATE TABLE moved AS SELECT 1 AS a, 2 AS b; COPY (DELETE FROM moved RETURNING *) TO '{root}' (APPEND, PARTITION_BY a)")
        equal((root / "a=1/data_0.txt").read_text(), "2\n")


def test_many_partitions_with_few_descriptors(server):
    rows = "(SELECT g * 7 % 300 AS k, g, repeat(md5(g::text), 3) AS s FROM generate_series(1, 30000) g ORDER BY g)"
    summary = "SELECT k, count(*), sum(g), max(s) FROM {} t GROUP BY k ORDER BY k".format
    with Server(server.program, files_max=256) as small, Client(small) as c:
        for kind, options in (("parquet", ""), ("csv", ", HEADER")):
            root = Path(small.directory, kind)
            c.rows(f"SET work_mem = '2MB'; COPY {rows} TO '{root}' (FORMAT {kind}, PARTITION_BY k{options}); RESET work_mem")
            expect(len(files_below(root)) > 300, "all rows were held in memory")
            equal(c.rows(summary(f"read_{kind}('{root}', hive_partitioning => true)")), c.rows(summary(rows)))
        numbers = [int(line.split(",")[0]) for path in sorted((root / "k=0").iterdir(), key=lambda path: int(path.stem[5:])) for line in path.read_text().split()[1:]]
        equal(numbers, list(range(300, 30001, 300)))


def test_exports_can_be_cancelled(server):
    root = Path(server.directory, "cancelled")
    with Client(server, work_mem="2MB") as c:
        for target, options in (("STDOUT", "FORMAT parquet, ROW_GROUP_SIZE 1000"), ("STDOUT", "FORMAT json"), (f"'{root}.zst'", "FORMAT json"),
                                (f"'{root}.gz'", "FORMAT csv"), (f"'{root}'", "FORMAT parquet, PARTITION_BY k")):
            c.send(query(f"COPY ({ENDLESS}) TO {target} ({options})"))
            if target == "STDOUT":
                c.until("d")
            else:
                wait_for(lambda path=Path(target[1:-1]): path.is_file() or list(list_files(path)), "the first file")
            cancel(server, c)
            equal(error_of(c.until_ready()), "57014")
        expect(not root.exists(), "the partitions were left behind")


if __name__ == "__main__":
    main(Server)
