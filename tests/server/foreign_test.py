#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CSV files, JSON files and remote tables in queries.

    tests/server/foreign_test.py DBASPOT [TEST...]
"""

import gzip
import json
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
    GERMAN.replace(";", "\t").encode("utf-16"), gzip.compress(PLAIN.encode()),
    "# exported on 1 May, by tool\n# version 2\n" + PLAIN, "Account,12,,\nPeriod,2024,,\n\n" + PLAIN,
    "Prices, in euros, by city\n" + PLAIN, "Exported,2024-03-01\n" + PLAIN, "Prices,,,\n" + PLAIN,
    PLAIN.replace("01\n", "01,\n").replace("13\n", "13,\n"), PLAIN.replace("day", "day,"),
    'id, city, price, day\n1, Köln, 1234.50, 2024-02-01\n2, "a ""b"", c", , 2024-02-13\n',
    'id|city|price|day\n 1|Köln|1,234.50|2/1/2024\n 2|a "b", c|N/A|2/13/2024\n',
]
# The file, words of the error, the option that resolves it, and then the first row.
AMBIGUOUS = [
    ("d\n01/02/2024\n", "order of day and month", "date_order => 'DMY'", ["2024-02-01"]),
    ("a;b\nx;1.234\n", "decimal separator", "decimal_separator => ','", ["x", "1234"]),
    ("a,b;c\nd,e;f\n", "delimiter is ambiguous", "delimiter => ';', header => true", ["d,e", "f"]),
    ("price\n1,5\n2,5\n", "fewer fields", "delimiter => ';'", ["1.5"]),
    ("mail\nМосква@a.ru\n".encode("cp1251"), "line 2", "encoding => 'WIN1251'", ["Москва@a.ru"]),
    ("name\rX\rKöln\r".encode("cp1252"), "line 3", "encoding => 'WIN1252'", ["X"]),
    (("name\n" + "X\n" * 700000 + "Köln\n").encode("cp1252"), "line 700002", "encoding => 'WIN1252'", ["X"]),
    ("name\nKöln\n".encode("cp1252"), "encoding => ", "encoding => 'WIN1252'", ["Köln"]),
    ("name,,\nAnn,Leeds,new\nBob,York,old\n", "a title, a header or data", "skip => 0", ["Ann", "Leeds", "new"]),
    ("name,,\n\nAnn,Leeds,new\n\nBob,York,old\n", "a title, a header or data", "skip => 0", ["Ann", "Leeds", "new"]),
    ("Ann,Leeds\nBob,York\nCy,Leeds\n", "data or a header", "header => false", ["Ann", "Leeds"]),
    ("id,name\n1,Ann\nid,name,city\n2,Bob,York\n3,Cy,Hull\n", "two tables", "skip => 2", ["2", "Bob", "York"]),
    ("1,Ann\nid,name,city\n2,Bob,York\n3,Cy,Hull\n", "summary or data", "skip => 1", ["2", "Bob", "York"]),
    ("paid,sent\n03/14/2024,15/03/2024\n", '"sent" has the day first, and "paid" the month', "all_varchar => true",
     ["03/14/2024", "15/03/2024"]),
    ("a\n" + "1\n" * 20000 + "007\n", "line 20002", "sample_size => -1", ["1"]),
    ("name\nKing, Ada\nHopper, Grace\n", "fewer fields", "delimiter => ';'", ["King, Ada"]),
    ("product,2022\nbolts,150\n", "names years", "header => true", ["bolts", "150"]),
    ("#1001,Ada,5\n#1002,Bob,7\n1003,Cy,2\n", "comments or data", "header => false", ["#1001", "Ada", "5"]),
    ("x1,Ada,5\n2,Bob,7\n3,Cy,2\n", "data or a header", "header => false", ["x1", "Ada", "5"]),
    *((f"Ada,{marker}\nBob,3\nCy,4\n", "data or a header", "header => false", ["Ada", None]) for marker in ("NULL", "n/a", "")),
    *((text, "data or a header", "header => false", text.split("\n")[0].split(",")) for text in (
        "Ann,Leeds\nBob,York\n", "apple\npear\n", "Ann,Leeds\n", "address\nzebra\n", "a\nabout\n", "a,b\nc,d\n", "ann,leeds\nBob,York\n",
        "Kansas City,Ohio State\nParis,France\n", "name,text\ncity,integer\n", "Ann,user\nBob,admin\n", "Ann,none\nBob,1\nCy,some\n")),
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
    ('name,city\n"x,y\n', "unterminated", "quote => ''", ['"x', "y"]),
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
        for content, words in [("", "is empty"), ("a,b\n1,2\n3\n4,5\n", "line 3"), (b"name,city\na\0b,c", "22021"),
                               (gzip.compress(PLAIN.encode())[:-9], "truncated")]:
            fails(c, f"SELECT * FROM read_csv({write(server, content)})", words)
        fails(c, f"SELECT * FROM read_csv({write(server, PLAIN)}, nonsense => 1)", "42883")


def test_a_header_above_text_needs_evidence(server):
    with Client(server) as c:
        for content in ("name,city\nAnn,Leeds\n", "First Name,Last Name\nAnn,Lee\n", "name\nAnn\n", "vendor_id,customerName\nx,y\n",
                        "Wer,Post\nAnn,ann@example.com\n", "Ort,PLZ\nJena,07743\n", "Ware,Nr\nTee,AB-123\nJam,CD-456\n",
                        "a,b\nAnn,Leeds\n", ",Wer\n0,Ann\n1,Bob\n", "Wer,Zahl\n" + "Ann,1\n" * 30 + "Bob,viele\n"):
            gives(c, f"SELECT count(*) FROM read_csv({write(server, content)})", [str(content.count("\n") - 1)])
        directory = Path(server.directory, "parts")
        directory.mkdir()
        for name, content in (("1.csv", "Wer,Zahl\nAnn,1\n"), ("2.csv", "Wer,Zahl\n"), ("3.csv", "Wer,Zahl\nBob,\n")):
            (directory / name).write_text(content)
        gives(c, f"SELECT count(*) FROM read_csv('{directory}')", ["2"])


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
            ("n,ratio\n1,2\n2,NaN\n", "ratio * 2", ["4"], ["NaN"]),
            ("at\n2024-01-01 10:00:00.123456789\n", "at", ["2024-01-01 10:00:00.123456789"]),
            ("at\n2024-01-01 10:00:00.123456000\n", "at", ["2024-01-01 10:00:00.123456"]),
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


def random_export(rng, numbers, width, kinds, delimiter):
    """The lines of a header and of some rows, and the mark that each row has in its first field."""
    marks = [f"{next(numbers)}" if kinds[0] == "number" else f"row{next(numbers)}" for _ in range(rng.choice([1, 2, 3, 8, 40]))]
    values = {"number": lambda: str(rng.randrange(1000)), "date": lambda: f"2024-05-{rng.randint(10, 28)}",
              "word": lambda: rng.choice(["Ann", "Leeds", "new", "old", "York", "tea"])}
    names = ["key", "second", "third", "fourth", "fifth"][:width]
    if rng.random() < 0.25:
        named = rng.randint(1, width)
        names[named:] = [""] * (width - named)
    rows = [[mark] + ["" if rng.random() < 0.15 else values[kind]() for kind in kinds[1:width]] for mark in marks]
    return [delimiter.join(row) for row in [names, *rows]], marks


def test_no_row_vanishes_in_layout_detection(server):
    """FOREIGN-1: whatever stands above or between the rows, each is returned or the file is refused."""
    rng = random.Random(int(os.environ.get("SEED", "1")))
    rounds, plain, loaded = 20000 if os.environ.get("SOAK") else 1000, 0, 0
    with Client(server) as c:
        for _ in range(rounds):
            numbers, delimiter, width = iter(range(700000, 800000)), rng.choice(",;\t|"), rng.randint(2, 4)
            kinds = [rng.choice(["number", "word"])] + rng.choices(["number", "date", "word"], k=4)
            lines, marks = random_export(rng, numbers, width, kinds, delimiter)
            is_plain = not lines[0].endswith(delimiter) and kinds[0] == "number"
            if rng.random() < 0.4:
                more, later = random_export(rng, numbers, width + rng.choice([-1, 0, 1, 1]), kinds,
                                            rng.choice([delimiter, delimiter, ";"]))
                lines, marks, is_plain = lines + rng.choice([[], [""]]) + more, marks + later, False
            above = rng.choice([[], [], ["Report"], ["Report", ""], ["# exported"], ["Report" + delimiter * (width - 1)]])
            text = rng.choice(["\n", "\r\n", "\n\n"]).join(above + lines) + "\n"
            query = f"SELECT count(*), string_agg(t::text, '') FROM read_csv({write(server, text)}) t"
            errors = [m.fields()["C"] for m in c.run(query) if m.kind == "E"]
            plain += is_plain
            if errors:
                expect(errors == ["22P04"] and not is_plain, f"{text!r}: {errors}")
                continue
            found = c.rows(query)[0][1] or ""
            expect(all(mark in found for mark in marks), f"{text!r}: {found}")
            loaded += 1
    expect(loaded > plain > rounds / 8, (loaded, plain))


def test_declared_columns_turn_guessing_off(server):
    with Client(server) as c:
        for content, columns, *rows in [
            ("lon,LAT\n13.4,52.5\n", "lat numeric, lon numeric", ["52.5", "13.4"]),
            ("Report\ncity,name\nLeeds,Ann\n", "name text, city text", ["Ann", "Leeds"]),
            ("No,Full name\n1,Ann\n", "id int, name text", ["1", "Ann"]),
            ("Ann,yes\nBob,no\n", "name text, member bool", ["Ann", "t"], ["Bob", "f"]),
            ("a,b\n1,2\n,\n\n3,4\n,\n", "a int, b int", ["1", "2"], [None, None], ["3", "4"], [None, None]),
            (",\n1,2\n", "a int, b int", [None, None], ["1", "2"]),
            ("a\n1\n\n2\n", "a int", ["1"], [None], ["2"]),
            ("a,v\n1,1.5\n2,NaN\n", "a int, v float8", ["1", "1.5"], ["2", "NaN"]),
        ]:
            gives(c, f"SELECT * FROM read_csv({write(server, content)}) t({columns})", *rows)
        for content, columns, words in [
            ("Ann,Leeds\nBob,York\n", "name text, city text", "header => true"),
            ("Ann,unknown\nBob,5\n", "name text, size text", "header => true"),
            ("lon,y\n13.4,52.5\n", "lat numeric, lon numeric", '"lon" at another position'),
            ("a,b\n1,2\n2,-\n", "a int, b int", "line 3"),
            ("a;b\n" + "1;2\n" * 20000 + "1;1.250\n", "a int, b numeric", "decimal separator"),
        ]:
            fails(c, f"SELECT * FROM read_csv({write(server, content)}) t({columns})", words)
        path = write(server, "a,b\n1,NA\n")
        for option in "auto_detect => true", """ "null" => 'NA'""":
            gives(c, f"SELECT * FROM read_csv({path}, {option}) t(a int, b int)", ["1", None])
        write(server, "id,quantity,cents\n1,2,500\n", "sales1")
        write(server, "id,cents,quantity\n2,700,3\n", "sales2")
        for options in "", ", sample_size => 1", ", auto_detect => false, header => true":
            for columns in "id int, quantity int, cents int", "n int, quantity int, price int":
                gives(c, f"SELECT sum(quantity) FROM read_csv('{server.directory}/sales*'{options}) t({columns})", ["5"])


def test_long_names_stay_distinct(server):
    pace, content = "é" * 40 + "pace", "é" * 40 + "content"
    write(server, f"{pace},{content}\n1,2\n", "survey1")
    write(server, f"{content},{pace}\n20,10\n", "survey2")
    json = write(server, f'{{"{pace}": 1, "{content}": 2}}\n{{"{content}": 20, "{pace}": 10}}')
    with Client(server) as c:
        for source in f"read_csv('{server.directory}/survey*')", f"read_json({json})":
            c.rows(f"CREATE TEMP TABLE survey AS SELECT * FROM {source}")
            gives(c, f"SELECT sum({'é' * 31}), sum({'é' * 30}_2) FROM survey", ["11", "22"])
            c.rows("DROP TABLE survey")
        fails(c, f"SELECT * FROM read_json({json}) t({'é' * 31} int)", "42702")


def test_json_values_keep_their_keys_and_types(server):
    with Client(server) as c:
        for content, columns, *rows in [
            ('{"userId": 7}{"other": 1}{"userId": 8}', "userId int", ["7"], [None], ["8"]),
            ('{"T": 1, "t": 2}{"t": 3, "T": 4}', "t int", ["2"], ["3"]),
            ('{"T": 1, "t": 2}{"T": 4}', 't int, "T" int', ["2", "1"], [None, "4"]),
            ('{"v": NaN}', "v float8", ["NaN"]),
        ]:
            gives(c, f"SELECT * FROM read_json({write(server, content)}) j({columns})", *rows)
        for content in '{"t": 1}{"T": 2}', '{"T": 1}{"t": 2}':
            fails(c, f"SELECT * FROM read_json({write(server, content)}) j(t int)", "42702")
        for first, late in ("90210", '"00501"'), ("1.5", '"1.50"'), ("true", "1"), ("true", '"no"'):
            path = write(server, f'{{"v": {first}}}\n{{"v": {late}}}\n')
            fails(c, f"SELECT v FROM read_json({path}, sample_size => 1)", "sample_size => -1")
            gives(c, f"SELECT v FROM read_json({path})", [first], [late])
        path = write(server, '{"v": 1}\n{"v": "Köln"}'.encode("cp1252"))
        fails(c, f"SELECT * FROM read_json({path})", "line 2")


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


# "n\n1\n2\n", from the zstd program. The second frame is empty.
ZSTD_FRAMES = bytes.fromhex("28b52ffd04583100006e0a310a320a3100998e28b52ffd240001000099e9d851")


def test_copy_compresses_by_the_suffix(server):
    summary = "SELECT count(*), sum(n), md5(string_agg(s, '' ORDER BY n)) FROM {}"
    with Client(server) as c:
        c.rows("CREATE TABLE packed AS SELECT n, repeat(md5(n::text) || E',\"\\n', 3) AS s FROM generate_series(1, 30000) n;"
               "CREATE TABLE unpacked (LIKE packed)")
        expected = c.rows(summary.format("packed"))
        for form in ("csv", "text", "binary"):
            paths = {suffix: Path(server.directory, f"packed.{form}{suffix}") for suffix in ("", ".gz", ".ZST")}
            for path in paths.values():
                c.rows(f"COPY (TABLE packed ORDER BY n) TO '{path}' (FORMAT {form}); TRUNCATE unpacked;"
                       f"COPY unpacked FROM '{path}' (FORMAT {form})")
                gives(c, summary.format("unpacked"), *expected)
            expect(gzip.decompress(paths[".gz"].read_bytes()) == paths[""].read_bytes(), f"{form} differs")
            expect(paths[".ZST"].stat().st_size < paths[""].stat().st_size / 2, f"{form} is not compressed")
            for suffix in (".gz", ".ZST"):
                whole = paths[suffix].read_bytes()
                for content in (whole[:-2], whole[:len(whole) // 2], whole[:-6] + bytes([whole[-6] ^ 1]) + whole[-5:]):
                    fails(c, f"COPY unpacked FROM {write(server, content)} (FORMAT {form})", "XX001")
        for suffix in ("", ".gz", ".zst"):
            path = Path(server.directory, f"packed.json{suffix}")
            c.rows(f"COPY packed TO '{path}' (FORMAT json)")
            gives(c, summary.format(f"read_json('{path}')"), *expected)
            c.rows(f"COPY (TABLE packed LIMIT 0) TO '{path}'; COPY unpacked FROM '{path}'")
        gives(c, summary.format("unpacked"), *expected)
        gives(c, f"SELECT sum(n) FROM read_csv({write(server, ZSTD_FRAMES)})", ["3"])
        fails(c, f"SELECT * FROM read_csv({write(server, ZSTD_FRAMES[:-3])})", "truncated")


def test_copy_writes_json_lines(server):
    path = Path(server.directory, "lines")
    with Client(server) as c:
        c.rows("CREATE TYPE shade AS ENUM ('dark')")
        c.rows("""COPY (SELECT 1.50::numeric(5, 2) AS "a""b", E'x\\n\\\\' AS s, NULL::int AS z, ARRAY[true] AS l, 'dark'::shade AS e,
                        timestamp '2025-01-02 03:04' AS t, E'{"k":\\n1}'::json AS j, (1, 'é') AS r)"""
               f" TO '{path}' (FORMAT json, ENCODING 'LATIN1')")
        line, = path.read_text("latin1").splitlines()
        expect(json.loads(line) == {'a"b': 1.5, "s": "x\n\\", "z": None, "l": [True], "e": "dark", "t": "2025-01-02T03:04:00",
                                    "j": {"k": 1}, "r": {"f1": 1, "f2": "é"}}, line)
        fails(c, f"COPY (SELECT 1) TO '{path}' (FORMAT json, HEADER)", "not available with this format")
        fails(c, f"CREATE TABLE lines (a int); COPY lines FROM '{path}' (FORMAT json)", "read_json")


def test_json_objects_are_rows(server):
    rows = ['{"a": 1, "s": "}\\"\\u00e9"}', '{"o": {"k": [1]},\n "a": 2.5, "s": null}']
    with Client(server) as c:
        for content in ["\r\n\n".join(rows), f"[{','.join(rows)}]"]:
            path = write(server, content)
            gives(c, f"SELECT a * 2, s, o -> 'k' FROM read_json({path})", ["2", '}"é', None], ["5.0", None, "[1]"])
        gives(c, f"SELECT * FROM read_json({path}) t(z int, a real)", [None, "1"], [None, "2.5"])
        fails(c, f"SELECT s FROM read_json({path}, sample_size => 1)", "not in the sample")
        path = write(server, '{"n": NaN, "s": "NaN", "t": [["a\\"", null], ["{", 1]]}\n{"n": -Infinity}\n{"n": 0.5}')
        gives(c, f"SELECT n * 2, s FROM read_json({path})", ["NaN", "NaN"], ["-Infinity", None], ["1.0", None])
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


def check_remote_transaction(local, remote, options, schema):
    remote.rows(f"""CREATE SCHEMA {schema}; SET search_path = {schema};
        CREATE TABLE checking AS SELECT 100 AS n; CREATE TABLE savings AS SELECT 0 AS n;
        CREATE TABLE many AS SELECT generate_series(1, 50000) AS n; CREATE VIEW risky AS SELECT 1 / (n - 500) AS q FROM many;
        CREATE VIEW slow AS SELECT pg_sleep(1)::text;
        CREATE TABLE fruit (name text COLLATE "en-x-icu"); INSERT INTO fruit VALUES ('apple'), ('Banana')""")
    local.rows(f"""CREATE SERVER {schema} FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({options});
        CREATE USER MAPPING FOR postgres SERVER {schema} OPTIONS (user 'postgres');
        CREATE SCHEMA near; CREATE SCHEMA bare; SET search_path = near;
        IMPORT FOREIGN SCHEMA {schema} FROM SERVER {schema} INTO near;
        IMPORT FOREIGN SCHEMA {schema} LIMIT TO (fruit) FROM SERVER {schema} INTO bare OPTIONS (import_collate 'false')""")
    gives(local, "SELECT name FROM fruit ORDER BY name", ["apple"], ["Banana"])
    gives(local, "SELECT name FROM bare.fruit ORDER BY name", ["Banana"], ["apple"])
    for level in "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE":
        local.rows(f"BEGIN ISOLATION LEVEL {level}; SAVEPOINT early")
        gives(local, "TABLE checking", ["100"])
        local.rows("ROLLBACK TO early; DECLARE open CURSOR FOR TABLE many; FETCH 10 FROM open; SAVEPOINT late")
        remote.rows("UPDATE checking SET n = 0; UPDATE savings SET n = 100")
        fails(local, "SELECT sum(q) FROM risky", "22012")
        local.rows("ROLLBACK TO late")
        gives(local, "TABLE savings", ["0"])
        gives(local, "SELECT count(*) FROM many a JOIN many b USING (n) WHERE EXISTS (TABLE many)", ["50000"])
        expect(len(local.rows("FETCH ALL FROM open")) == 49990, "the cursor lost rows")
        local.rows("COMMIT")
        gives(local, "TABLE savings", ["100"])
        remote.rows("UPDATE checking SET n = 100; UPDATE savings SET n = 0")
    local.rows("BEGIN; TABLE checking; SAVEPOINT early")
    fails(local, "SET LOCAL statement_timeout = 100; TABLE slow", "57014")
    local.rows("ROLLBACK TO early")
    fails(local, "TABLE savings", "08006")
    local.rows("ROLLBACK")
    gives(local, "TABLE savings", ["0"])
    remote.rows("DROP TABLE checking")  # waits if the remote transaction has not ended
    local.rows("DROP SCHEMA near, bare CASCADE")


def test_a_transaction_sees_one_remote_snapshot(server):
    with Client(server) as c, Client(server) as other, Postgres() as postgres, Client(postgres) as remote:
        c.rows("CREATE EXTENSION IF NOT EXISTS postgres_fdw SCHEMA public")
        check_remote_transaction(c, remote, f"host '{postgres.directory}', port '5432'", "theirs")
        check_remote_transaction(c, other, f"host '127.0.0.1', port '{server.port}'", "ours")
        c.rows("DROP EXTENSION postgres_fdw CASCADE")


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
