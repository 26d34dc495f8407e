#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CSV files, JSON files and remote tables in queries.

    tests/server/foreign_test.py DBASPOT [TEST...]
"""

import gzip
import os
import random
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "tools"))

from postgres import Postgres  # noqa: E402
from wire import Client, Server, expect, main  # noqa: E402

PLAIN = 'id,city,price,day\n1,Köln,1234.50,2024-02-01\n2,"a ""b"", c",,2024-02-13\n'
GERMAN = 'id;city;price;day\r\n1;Köln;1.234,50;01.02.2024\r\n2;"a ""b"", c";;13.02.2024\r\n'
SPELLINGS = [
    PLAIN, PLAIN.rstrip(), PLAIN.replace("\n", "\r"), PLAIN.replace("\n", "\n\n"), "\ufeff" + PLAIN,
    "Prices\nas of, today\n\n" + PLAIN, "Prices;;;\r\n;;;\r\n" + GERMAN + ";;;\r\n", "sep=;\n" + GERMAN,
    GERMAN.encode("cp1252"), GERMAN.replace(";", "\t").encode("utf-16"), gzip.compress(PLAIN.encode()),
    "# exported on 1 May, by tool\n# version 2\n" + PLAIN, "Account,12,,\nPeriod,2024,from,to\n\n" + PLAIN,
    PLAIN.replace("01\n", "01,\n").replace("13\n", "13,\n"), PLAIN.replace("day", "day,"),
    'id, city, price, day\n1, Köln, 1234.50, 2024-02-01\n2, "a ""b"", c", , 2024-02-13\n',
    'id|city|price|day\n 1|Köln|1,234.50|2/1/2024\n 2|a "b", c|N/A|2/13/2024\n',
]
# The file, words of the error, the option that resolves it, and then the first row.
AMBIGUOUS = [
    ("d\n01/02/2024\n", "order of day and month", "date_order => 'DMY'", ["2024-02-01"]),
    ("a;b\nx;1.234\n", "decimal separator", "decimal_separator => ','", ["x", "1234"]),
    ("a,b;c\nd,e;f\n", "delimiter is ambiguous", "delimiter => ';'", ["d,e", "f"]),
    ("price\n1,5\n2,5\n", "fewer fields", "delimiter => ';'", ["1.5"]),
    ("a\nМосква\n".encode("cp1251"), "neither UTF-8", "encoding => 'WIN1251'", ["Москва"]),
    ("a\n" + "1\n" * 20000 + "007\n", "line 20002", "sample_size => -1", ["1"]),
    ("name\nKing, Ada\nHopper, Grace\n", "fewer fields", "delimiter => ';'", ["King, Ada"]),
    ("product,2022\nbolts,150\n", "names years", "header => true", ["bolts", "150"]),
    ("#1001,Ada,5\n#1002,Bob,7\n1003,Cy,2\n", "comments or data", "header => false", ["#1001", "Ada", "5"]),
    ("x1,Ada,5\n2,Bob,7\n3,Cy,2\n", "data or a header", "header => false", ["x1", "Ada", "5"]),
    *((f"Ada,{marker}\nBob,3\nCy,4\n", "data or a header", "header => false", ["Ada", None]) for marker in ("NULL", "n/a", "")),
    ("id,t,v\n", "data or a header", "header => false", ["id", "t", "v"]),
    ("#ff0000,red\n#00ff00,green\n", "data or a header", "header => false", ["#ff0000", "red"]),
    ("Ann,ann@example.com\nBob,bob@example.org\n", "data or a header", "header => false", ["Ann", "ann@example.com"]),
    ("# name, city\nAnn,Paris\n", "comment or the header", "skip => 0", ["Ann", "Paris"]),
    ("#id,s\n#1,a\n2,b\n", "comments or data", "skip => 0, header => true", ["#1", "a"]),
    ("a,b\nx,1\n\nday,n\n2024-01-01,2\n", "two tables", "skip => 3", ["2024-01-01", "2"]),
    ('list,kg\n"1,2",1.250\n', "may be a list", "decimal_separator => '.'", ["1,2", "1.250"]),
    ('id,tags\n1,"1,2"\n2,3\n3,\n', "may be a list", "decimal_separator => '.'", ["1", "1,2"]),
    ('id,kg\n1,"-12,50"\n2,"3,0"\n', "may be a list", "decimal_separator => ','", ["1", "-12.50"]),
    ("kg;tags\n2.5;1,2\n", "may be a list", "decimal_separator => '.'", ["2.5", "1,2"]),
    ("part;kg\n2.5;1,2\n", "may be a list", "decimal_separator => ','", ["2.5", "1.2"]),
    *((f"id{d}tags\n1{d}1,2\n", "may be a list", "decimal_separator => '.'", ["1", "1,2"]) for d in "\t|"),
    *((f"a\n{name}\n".encode(f"cp{page}"), "neither UTF-8", f"encoding => 'WIN{page}'", [name])
      for page, names in [(1250, "Łódź Wrocław Gdańsk Świdnica Dvořák Budějovice Győr Timişoara"), (1254, "Eskişehir")]
      for name in names.split()),
    ('a\n"x\n', "unterminated", "quote => ''", ['"x']),
]


def write(server, content, name="file"):
    path = Path(server.directory, name)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return f"'{path}'"


def gives(client, sql, *rows):
    found = client.rows(sql)
    expect(found == list(rows), f"{sql}: {found}")


def fails(client, sql, words):
    errors = [" ".join(m.fields().values()) for m in client.run(sql) if m.kind == "E"]
    expect(errors and words in errors[0], f"{sql}: {errors}")


def test_spellings_of_one_table_read_alike(server):
    with Client(server) as c:
        for number, content in enumerate(SPELLINGS):
            gives(c, f"SELECT id + 0, city, price * 2, day + 1 FROM read_csv({write(server, content, f's{number}')})",
                  ["1", "Köln", "2469.00", "2024-02-02"], ["2", 'a "b", c', None, "2024-02-14"])


def test_ambiguous_and_damaged_files_name_the_cause(server):
    with Client(server) as c:
        for content, words, option, row in AMBIGUOUS:
            fails(c, f"SELECT * FROM read_csv({write(server, content)})", words)
            gives(c, f"SELECT * FROM read_csv({write(server, content)}, {option}) LIMIT 1", row)
        for content, words in [("", "is empty"), ("a,b\n1,2\n3\n4,5\n", "line 3"), (b"a\0b", "22021"),
                               (gzip.compress(PLAIN.encode())[:-9], "truncated")]:
            fails(c, f"SELECT * FROM read_csv({write(server, content)})", words)
        fails(c, f"SELECT * FROM read_csv({write(server, PLAIN)}, nonsense => 1)", "42883")


def test_mutated_json_lines_are_read_or_refused(server):
    rng = random.Random(1)
    with Client(server) as c:
        for _ in range(20000 if os.environ.get("SOAK") else 200):
            text = bytearray(b'[{"a": 1, "b": "x\\"\\u00e4"},\n{"a": -2.5e3, "c": {"d": [true, null]}}]\n')
            for _ in range(rng.randint(1, 3)):
                at = rng.randrange(len(text))
                text[at:at + rng.randrange(4)] = rng.choices(b'{}[]",:\\\n\0\xff1e', k=rng.randrange(3))
            answer = c.run(f"SELECT * FROM read_json({write(server, bytes(text))})")
            expect(all(m.fields()["C"].startswith("22") for m in answer if m.kind == "E"), (text, answer))


def test_columns_are_detected_or_declared(server):
    with Client(server) as c:
        path = write(server, "true,01234,2024-01-01T10:00:00+02:00,9:30,1e-3\n")
        gives(c, f"SELECT *, pg_typeof(column2) FROM read_csv({path})",
              ["t", "01234", "2024-01-01 08:00:00+00", "09:30:00", "0.001", "text"])
        gives(c, f"SELECT a, c FROM read_csv({write(server, GERMAN)}) t(a text, b text, c real, d date) LIMIT 1",
              ["1", "1234.5"])
        write(server, "a,b\n1,x\n", "part1")
        write(server, "b;a\ny;2.5\n", "part2")
        gives(c, f"SELECT * FROM read_csv('{server.directory}/part*')", ["1", "x"], ["2.5", "y"])


def test_declared_columns_have_their_domains_and_collations(server):
    with Client(server) as c:
        c.rows("""CREATE EXTENSION IF NOT EXISTS file_fdw; CREATE SERVER declared FOREIGN DATA WRAPPER file_fdw;
            CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0); CREATE TYPE pair AS (a positive);
            CREATE DOMAIN german AS text COLLATE "de-x-icu";""")

        def sources(content, kind):
            path = write(server, content)
            c.rows(f"CREATE FOREIGN TABLE declared (id int, v {kind}) SERVER declared OPTIONS (filename {path}, format 'csv')")
            yield from ("declared", f"read_csv({path}, header => false) t(id int, v {kind})")
            c.rows("DROP FOREIGN TABLE declared CASCADE")

        for value, kind, words in (("-3", "positive", "23514"), ("", "positive", "23502"), ("(0)", "pair", "23514"), ("{0}", "positive[]", "23514")):
            for source in sources(f"1,{value}\n", kind):
                fails(c, f"SELECT * FROM {source}", words)
        for source in sources("1,2\n", "positive"):
            gives(c, f"SELECT v, pg_typeof(v) FROM {source}", ["2", "positive"])
        for kind in ('text COLLATE "de-x-icu"', "german"):
            for source in sources("1,Z\n2,ä\n3,b\n", kind):
                gives(c, f"SELECT v FROM {source} WHERE v < 'c' ORDER BY v", ["ä"], ["b"])
        c.rows("DROP EXTENSION file_fdw CASCADE")


def test_headers_and_conventions_are_not_guessed(server):
    western = "São Paulo;Müllerstraße;cœur;España;Århus;Søren;città;où;Camões;m³;£5;¿Qué?;1º".split(";")
    with Client(server) as c:
        for content, columns, *rows in [
            ("client,s\n192.168.100.200,1.250\n", "*", ["192.168.100.200", "1.250"]),
            ("part,s\n12.345.678,1.250\n", "*", ["12.345.678", "1.250"]),
            ('tags,kg\n"1,2",2.5\n', "tags, kg * 2", ["1,2", "5.0"]),
            ('tags\n"1,2"\n"1,2,3"\n', "tags", ["1,2"], ["1,2,3"]),
            ('id,kg\n1,"1,2"\n2,"3,05"\n', "kg * 2", ["2.4"], ["6.10"]),
            ('kg,price\n"1,2","1.234,5"\n', "*", ["1.2", "1234.5"]),
            ('id;kg\n1;"1,2"\n', "kg * 2", ["2.4"]),
            ("product,2022,2023\nbolts,150,170\n", '"2023"', ["170"]),
            ("product,2024-01-01\nbolts,150\n", '"2024-01-01"', ["150"]),
            ("Ann,2022,2023\nBob,2019,2021\n", "column1", ["Ann"], ["Bob"]),
            ("Account,12345\nPeriod,2024\n\ndate,amount\n2024-01-01,5.00\n", "date + 1", ["2024-01-02"]),
            ("a,1\n\nb,unknown\nc,3\n", "column1", ["a"], ["b"], ["c"]),
            ("Staff,\n,\nname,city\nAnn,Paris\n", "city", ["Paris"]),
            ("#id,name\n1,Ann\n", '"#id"', ["1"]),
            ("id,note\n1, indented\n2,plain\n", "note", [" indented"], ["plain"]),
            ("n,ratio\n1,1.5\n2,-inf\n", "ratio * 2", ["3.0"], ["-Infinity"]),
            ("\n".join(["w", *western]).encode("cp1252"), "w", *([word] for word in western)),
        ]:
            gives(c, f"SELECT {columns} FROM read_csv({write(server, content)})", *rows)
        path = write(server, 'id,kg\n1,"1,2"\n')
        gives(c, f"SELECT kg FROM read_csv({path}) f(id int, kg numeric)", ["1.2"])
        gives(c, f"SELECT kg FROM read_csv({path}) f(id int, kg text)", ["1,2"])
        one_long_row = "id,name,note\n1,Ann,x\n2,King, Ada,\n"
        fails(c, f"SELECT * FROM read_csv({write(server, one_long_row)})", "line 3")
        for first, second in [("rice;2,5", "oats,1.250"), ("rice;13.02.2024", "oats,01/02/2024")]:
            write(server, f"item;n\n{first}\n", "export1")
            write(server, f"item,n\n{second}\n", "export2")
            for sample in 1, -1:
                fails(c, f"SELECT * FROM read_csv('{server.directory}/export*', sample_size => {sample})", "ambiguous")


def test_kept_plans_follow_a_changed_file(server):
    with Client(server) as c:
        total = f"SELECT sum(kg) FROM read_csv({write(server, 'item;kg' + chr(10) + 'rice;2,5')})"
        c.rows(f"CREATE FUNCTION total() RETURNS numeric LANGUAGE plpgsql AS $$ BEGIN RETURN ({total}); END $$")
        c.rows(f"PREPARE total AS {total}")
        for content, expected in [("item;kg\nrice;2,5\n", "2.5"), ("kg;item\n1.25;oats\n1.250;rye\n", "2.500")]:
            write(server, content)
            gives(c, "SELECT total()", [expected])
            gives(c, "EXECUTE total", [expected])


def test_records_and_characters_span_blocks(server):
    text = "n,s\r\n" + "".join(f'{i},"{"€😀" * 50}\r\n"""\r\n' for i in range(7000))
    with Client(server) as c:
        for content in [text, text.encode("utf-16"), gzip.compress(text.encode())]:
            gives(c, f"SELECT sum(n), length(s) FROM read_csv({write(server, content)}) GROUP BY s",
                  [str(sum(range(7000))), "103"])


def test_json_objects_are_rows(server):
    rows = ['{"a": 1, "s": "}\\"\\u00e9"}', '{"o": {"k": [1]},\n "a": 2.5, "s": null}']
    with Client(server) as c:
        for content in ["\r\n\n".join(rows), f"[{','.join(rows)}]"]:
            path = write(server, content)
            gives(c, f"SELECT a * 2, s, o -> 'k' FROM read_json({path})", ["2", '}"é', None], ["5.0", None, "[1]"])
        gives(c, f"SELECT * FROM read_json({path}) t(z int, a real)", [None, "1"], [None, "2.5"])
        fails(c, f"SELECT s FROM read_json({path}, sample_size => 1)", "not in the sample")
        path = write(server, '{"n": NaN, "s": "NaN", "t": [["a\\"", null], ["{", 1]]}\n{"n": -Infinity}\n{"n": 0.5}')
        gives(c, f"SELECT n * 2, s FROM read_json({path})", [None, "NaN"], ["-Infinity", None], ["1.0", None])
        gives(c, f"SELECT t FROM read_json({path}) j(t text[]) LIMIT 1", ['{{"a\\"",NULL},{"{",1}}'])
        for content in ['{"a": 1}\n{"a" 2}', '{"a": 1}\n{"a"', '{"a": 1}\n7']:
            fails(c, f"SELECT * FROM read_json({write(server, content)})", "line 2")


def check_remote(local, remote, address):
    remote.rows("CREATE TABLE far AS SELECT i, nullif(repeat(E'\\\\''\"\\n', i % 3), '') AS s, ARRAY[i] AS a"
                " FROM generate_series(0, 2999) i;"
                "CREATE VIEW risky AS SELECT i, 6 / i AS q FROM far; CREATE VIEW slow AS SELECT pg_sleep(1)::text")

    def table(name):
        return f"read_postgres('{address} user=postgres', table_name => '{name}')"

    for query in ["SELECT * FROM {} ORDER BY i", "SELECT count(*) FROM {} WHERE s = E'\\\\''\"\\n'"]:
        gives(local, query.format(table("far")), *remote.rows(query.format("far")))
    # Row 0 fails unless the condition, or the choice of columns, reaches the remote server.
    fails(local, f"SELECT q FROM {table('risky')}", "22012")
    gives(local, f"SELECT sum(q) FROM {table('risky')} WHERE i IN (2, 3)", ["5"])
    gives(local, f"SELECT count(i) FROM {table('risky')}", ["3000"])
    fails(local, f"SELECT * FROM {table('absent')}", "42P01")
    fails(local, f"SET LOCAL statement_timeout = 100; SELECT * FROM {table('slow')}", "57014")


def test_remote_tables_get_conditions_and_columns(server):
    with Client(server) as c, Postgres() as postgres, Client(postgres) as remote:
        check_remote(c, remote, f"host={postgres.directory} port=5432")
        check_remote(c, c, f"host=127.0.0.1 port={server.port}")
        fails(c, f"SELECT * FROM read_postgres('host={server.directory}', table_name => 't')", "08006")


def test_foreign_tables_take_their_columns_from_the_data(server):
    parquet = f"'{server.directory}/p.parquet'"
    with Client(server) as c:
        c.rows(f"""CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE SCHEMA there;
            CREATE FOREIGN TABLE there.c () SERVER files OPTIONS (filename {write(server, GERMAN)}, format 'csv');
            COPY (TABLE there.c) TO {parquet} (FORMAT parquet);
            CREATE FOREIGN TABLE there.p (day date, id int) SERVER files OPTIONS (filename {parquet}, format 'parquet');
            CREATE EXTENSION postgres_fdw; CREATE ROLE guest;
            CREATE SERVER self FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{server.port}');
            CREATE USER MAPPING FOR PUBLIC SERVER self OPTIONS (user 'postgres', password 'it''s')""")
        c.rows("IMPORT FOREIGN SCHEMA there EXCEPT (c) FROM SERVER self INTO public; GRANT SELECT ON p TO guest")
        gives(c, "SELECT day + id, to_regclass('c') FROM p WHERE id = 1", ["2024-02-02", None])
        c.rows("""CREATE FOREIGN TABLE aliased (since date OPTIONS (column_name 'day')) SERVER self
            OPTIONS (schema_name 'there', table_name 'p'); ALTER FOREIGN TABLE aliased ADD n int OPTIONS (column_name 'id')""")
        gives(c, "SELECT since + n FROM aliased WHERE n = 1", ["2024-02-02"])
        fails(c, "SET LOCAL ROLE guest; TABLE p", "asks for no password")


def test_outside_data_needs_a_privilege(server):
    with Client(server) as c:
        c.rows("CREATE ROLE plain; SET ROLE plain")
        for function in ["read_csv", "read_json"]:
            fails(c, f"SELECT * FROM {function}({write(server, PLAIN)})", "42501")
        c.rows("RESET ROLE; GRANT pg_read_server_files TO plain; SET ROLE plain")
        gives(c, f"SELECT count(*) FROM read_csv({write(server, PLAIN)})", ["2"])
        fails(c, f"SELECT * FROM read_postgres('host={server.directory}', table_name => 't')", "42501")


main(Server)
