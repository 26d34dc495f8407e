#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The readers' options for dirty and uneven files, compared with DuckDB where the two mean the same.

    tests/parquet/dirty_files_test.py DBASPOT [TEST...]
"""

import gzip
import os
import random
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "server"))

from interop_test import duckdb, pa, pq  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

DUCK = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
SEED = int(os.environ.get("DBASPOT_SEED", "1"))
REJECTS = "SELECT line, column_name, error_type, csv_line FROM dbaspot.reject_errors ORDER BY scan_id, line"


def equal(found, wanted):
    expect(found == wanted, f"{found!r:.600} instead of {wanted!r:.600}")


def refused(client, query, sqlstate, words):
    error = next((message.fields() for message in client.run(query) if message.kind == "E"), {})
    expect(error.get("C") == sqlstate and words in " ".join(error.values()), f"{query}: {error}")


def write(server, name, data):
    path = Path(server.directory, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return path


def duck_rows(query):
    return [[None if value is None else str(value) for value in row] for row in DUCK.execute(query).fetchall()]


def agrees(client, query):
    equal(client.rows(query), duck_rows(query))


def test_rejected_rows_are_duckdbs(server):
    rng = random.Random(SEED)
    forms = [*["{0},{0},2024-01-02,x"] * 8, '{0},,2024-01-02,"a,b"', "{0},5,2024-01-02", "{0},5,2024-01-02,x,y", "{0},n{0},2024-01-02,x",
             "{0},5,2024-02-30,x", "{0},99999999999,2024-01-02,x"]
    text = "id,n,day,s\n" + "".join(rng.choice(forms).format(i) + "\n" for i in range(5000))
    for name, data in (("dirty.csv", text), ("dirty.csv.gz", gzip.compress(text.encode())), ("crlf.csv", text.replace("\n", "\r\n"))):
        path = write(server, name, data)
        DUCK.execute("DROP TABLE IF EXISTS reject_errors; DROP TABLE IF EXISTS reject_scans")
        wanted = duck_rows(f"FROM read_csv('{path}', columns = {{id: int, n: int, day: date, s: text}}, header = true, store_rejects = true, "
                           "auto_detect = false)")
        source = f"read_csv('{path}', store_rejects => true) AS t (id int, n int, day date, s text)"
        with Client(server) as c:
            equal(c.rows(f"SELECT * FROM {source}"), wanted)
            equal(c.rows(REJECTS), duck_rows("SELECT line, column_name, error_type, trim(csv_line, e'\\r\\n') FROM reject_errors ORDER BY line"))
            equal(c.value(f"SELECT count(*) FROM {source.replace('store_rejects', 'ignore_errors')}"), str(len(wanted)))
            equal(c.value("SELECT count(DISTINCT scan_id) FROM dbaspot.reject_errors"), "1")


def test_a_file_of_only_blank_lines(server):
    """They are read as they would be beside other rows."""
    path = write(server, "blank.csv", "\n\n")
    source = f"SELECT * FROM read_csv('{path}', auto_detect => false, {{}} => true) AS t (a int, b int, c int)"
    with Client(server) as c:
        equal(c.rows(source.format("store_rejects")), [])
        equal(c.rows(REJECTS), [["1", "b", "MISSING COLUMNS", ""], ["2", "b", "MISSING COLUMNS", ""]])
        equal(c.rows(source.format("null_padding")), [[None] * 3] * 2)
        write(server, "tabs/a.csv", "1\t2\t3\n")
        path = write(server, "tabs/b.csv", "\t\t\n")
        equal(c.rows(f"SELECT * FROM read_csv('{path.parent}/*.csv', delimiter => e'\\t', ignore_errors => true) AS t (a int, b int, c int) "
                     "ORDER BY a"), [["1", "2", "3"], [None] * 3])


def test_broken_lines(server):
    path = write(server, "broken.csv", b'id,s\n1,"a"b\n2,K\xf6ln\n3,"open\n4,"two\nlines"\n5,\0\n6,x\n7,"open')
    with Client(server) as c:
        equal(c.rows(f"SELECT * FROM read_csv('{path}', store_rejects => true)"), [["4", "two\nlines"], ["6", "x"]])
        equal(c.rows(REJECTS), [["2", None, "UNQUOTED VALUE", '1,"a"b'], ["3", None, "INVALID ENCODING", "2,K?ln"],
                                ["4", None, "UNQUOTED VALUE", '3,"open'], ["7", None, "INVALID ENCODING", "5,?"],
                                ["9", None, "UNQUOTED VALUE", '7,"open']])
        path = write(server, "first.csv", "1\n2,3\n4,5\n")
        equal(c.rows(f"SELECT * FROM read_csv('{path}', header => false, ignore_errors => true)"), [["2", "3"], ["4", "5"]])
        path = write(server, "late.csv", "id\n1\n2\nx\n007\n3\n")
        equal(c.rows(f"SELECT * FROM read_csv('{path}', sample_size => 2, ignore_errors => true)"), [["1"], ["2"], ["3"]])
        # What is wrong with the whole file stays an error.
        for data, sqlstate, words in ((b"K\xf6ln,b\n1,2\n", "22021", "encoding =>"), ("d\n01/02/2024\n", "22P04", "ambiguous"),
                                      (gzip.compress(b"a\n1\n")[:-3], "XX001", "truncated")):
            refused(c, f"SELECT * FROM read_csv('{write(server, 'whole.csv', data)}', ignore_errors => true)", sqlstate, words)


def test_json(server):
    path = write(server, "dirty.json", b'{"a": 1}\n{"a":\n{"a": "cut\n[1]\nlog text\n{"a": x}\n{"a": "\xff"}\n{"a": "s"}\n{\n "a": 2\n}\n{"a": 3')
    with Client(server) as c:
        equal(c.rows(f"SELECT * FROM read_json('{path}', store_rejects => true) AS t (a int)"), [["1"], ["2"]])
        equal([(row[0], row[2]) for row in c.rows(REJECTS)],
              [*((line, "MALFORMED JSON") for line in "23456"), ("7", "INVALID ENCODING"), ("8", "CAST"), ("12", "MALFORMED JSON")])
        equal(c.rows(f"SELECT * FROM read_json('{path}', ignore_errors => true)"), [["1"], ['"s"'], ["2"]])
        path = write(server, "cut.json", '[{"a": 1}, {"a"')
        refused(c, f"SELECT * FROM read_json('{path}', ignore_errors => true)", "22P02", "not closed")


def test_rejects_belong_to_their_session(server):
    path = write(server, "secret.csv", "id,secret\n1,a\n2,b,c\n3,d\n")
    with Client(server) as c, Client(server) as other:
        c.rows(f"CREATE ROLE reporter; CREATE VIEW v AS SELECT id FROM read_csv('{path}', store_rejects => true); GRANT SELECT ON v TO reporter")
        equal(c.rows("SET ROLE reporter; TABLE v"), [["1"], ["3"]])
        equal([c.rows(REJECTS), other.rows(REJECTS)], [[], []])
        equal(c.rows("RESET ROLE; SELECT file_path, csv_line FROM dbaspot.reject_errors"), [[str(path), "2,b,c"]])
        equal(c.rows(f"DISCARD TEMP; {REJECTS}"), [])
        c.rows("SELECT (SELECT count(*) FROM v WHERE id < g) FROM generate_series(1, 3) g")
        equal(len(c.rows(REJECTS)), 1)


def test_rejects_are_bounded(server):
    line = "x" * 9000 + "\n"
    many, some = (write(server, f"{count}.csv.gz", gzip.compress(("a,b\n" + line * count + "1,2\n").encode(), 1)) for count in (2200, 1000))
    with Client(server) as c:
        read = "SELECT * FROM read_csv('{}', header => true, store_rejects => true{})".format
        refused(c, read(many, ""), "54000", "rejects_limit")
        equal(c.rows(read(many, ", rejects_limit => 3")), [["1", "2"]])
        for _ in range(2):
            c.rows(read(some, ""))
        equal(c.rows("SELECT scan_id, count(*) FROM dbaspot.reject_errors GROUP BY 1"), [["4", "1000"]])
        endless = write(server, "endless.csv.gz", gzip.compress(b"a,b\n") + gzip.compress(b"x\n" * 5_000_000) * 500)
        refused(c, f"SET statement_timeout = 300; SELECT * FROM read_csv('{endless}', ignore_errors => true)", "57014", "timeout")


def test_null_padding(server):
    with Client(server) as c:
        for text in ("id,n,s\n1,2,x\n2\n3,4\n", "id,n,s\n1\n2\n", "id,n\n1,2\n2\n3,4,5\n", "1,2\n3\n4,5,6\n"):
            path = write(server, "short.csv", text)
            agrees(c, f"SELECT * FROM read_csv('{path}', null_padding => true)")
        equal(c.rows(f"SELECT d FROM read_csv('{path}', null_padding => true) AS t (a int, b int, c int, d int)"), [[None]] * 3)
        refused(c, f"SELECT * FROM read_csv('{write(server, 'short.csv', 'a,b' + chr(10) + '1')}')", "22P04", "null_padding")


def test_union_by_name_and_filename(server):
    write(server, "u/year=1/a.csv", "id,n\n1,2\n")
    write(server, "u/year=2/b.csv", "s;ID\nx;2\n")
    write(server, "u/year=1/a.json", '{"id": 1}\n{"id": 3}')
    write(server, "u/year=2/b.json", '{"id": 2, "s": "x"}')
    root = Path(server.directory, "u")
    pq.write_table(pa.table({"id": [1]}), root / "year=1/a.parquet")
    pq.write_table(pa.table({"s": ["x"], "id": [2]}), root / "year=2/b.parquet")
    with Client(server) as c:
        for kind in ("csv", "json", "parquet"):
            source = f"read_{kind}('{root}/*/*.{kind}', union_by_name => true, hive_partitioning => true, filename => 'origin')"
            agrees(c, f"SELECT id, s, year, origin FROM {source} ORDER BY id")
            agrees(c, f"SELECT count(*), max(origin) FROM {source} WHERE origin LIKE '%/b.%'")
            equal(c.rows(f"SELECT * FROM read_{kind}('{root}/*/b.{kind}', filename => true) AS t (id int, s text)"),
                  [["2", "x", f"{root}/year=2/b.{kind}"]])
            refused(c, f"SELECT * FROM read_{kind}('{root}/*/a.{kind}', filename => 'id')", "42701", "another name")
        agrees(c, f"SELECT * FROM read_csv('{root}/*/*.csv', union_by_name => true, hive_partitioning => false, filename => true) ORDER BY id")
        equal(c.rows(f"SELECT * FROM read_csv('{root}/*/*.csv', union_by_name => true, header => true) AS t (s text, id int) ORDER BY id"),
              [[None, "1"], ["x", "2"]])
        equal(c.value(f"SELECT max(s) FROM read_json('{root}/*/*.json', union_by_name => true, sample_size => 1)"), "x")
        refused(c, f"SELECT * FROM read_csv('{root}/*/*.csv')", "42703", "no column")


def test_date_formats(server):
    cases = [("dateformat", "%d/%m/%Y", "01/02/2024"), ("dateformat", "%-m/%-d/%y", "1/2/69"), ("dateformat", "%d %b %Y", "29 Feb 2024"),
             ("dateformat", "%Y-%d-%m", "2024-01-02"), ("timestampformat", "%d.%m.%Y %H:%M", "01.02.2024 23:05"),
             ("timestampformat", "%m/%d/%Y %I:%M:%S.%f %p", "01/02/2024 01:02:03.120000 PM"), ("timestampformat", "%A, %B %d %Y", "Friday, March 01 2024")]
    with Client(server, TimeZone="UTC") as c:
        for option, pattern, text in cases:
            wanted = duck_rows(f"SELECT strptime('{text}', '{pattern}')::{option.removesuffix('format')}::text") + [[None]]
            for kind, data in (("csv", f'id,d\n1,"{text}"\n2,N/A\n'), ("json", f'{{"id": 1, "d": "{text}"}} {{"id": 2}}')):
                equal(c.rows(f"SELECT d FROM read_{kind}('{write(server, 'dates', data)}', {option} => '{pattern}')"), wanted)
        path = write(server, "dates.csv", "d,at,n\n20240229,01/02/24 10:00 -0330,5\n20230229,01/02/24 10:00 Z,20240101\n")
        source = f"read_csv('{path}', dateformat => '%Y%m%d', timestampformat => '%d/%m/%y %H:%M %z'"
        equal(c.rows(f"SELECT * FROM {source}) LIMIT 1"), [["20240229", "2024-02-01 13:30:00+00", "5"]])
        refused(c, f"SELECT * FROM {source}) AS t (d date, at timestamptz, n int)", "22007", "line 3, column d")
        equal(c.rows(f"SELECT d FROM {source}, ignore_errors => true) AS t (d date, at timestamptz, n int)"), [["2024-02-29"]])
        path = write(server, "other.csv", "d\n02/13/2024\n")
        equal(c.rows(f"SELECT * FROM read_csv('{path}', dateformat => '%d/%m/%Y')"), [["02/13/2024"]])
        for pattern in ("DD/MM/YYYY", "%Z", "%d%"):
            refused(c, f"SELECT * FROM read_csv('{path}', dateformat => '{pattern}')", "22023", "specifier")


def test_options(server):
    path = write(server, "plain.csv", "id,n\n1,2\n3\n")
    with Client(server) as c:
        refused(c, f"SELECT * FROM read_csv('{path}', header = true)", "42703", "header => value")
        for options in ("store_rejects => true, ignore_errors => false", "rejects_limit => 1", "store_rejects => true, rejects_limit => -1"):
            refused(c, f"SELECT * FROM read_csv('{path}', {options})", "22023", "rejects")
        equal(c.rows("CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE FOREIGN TABLE f (id int, n int) "
                     f"SERVER files OPTIONS (filename '{path}', format 'csv', header 'true', null_padding 'true'); TABLE f"), [["1", "2"], ["3", None]])


if __name__ == "__main__":
    main(Server)
