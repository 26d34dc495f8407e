#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long INSERTs of literals are read without the grammar. Here random ones are run twice, the second
time with a comment among the rows, which the grammar alone understands: both must do the same.

    tests/server/literals_test.py DBASPOT [TEST...]
"""

import os
import random
import sys

sys.dont_write_bytecode = True

from wire import Client, Server, expect, main  # noqa: E402

STATEMENTS = 20000 if os.environ.get("SOAK") else 600
# Types, and texts that suit them.
TYPES = {
    "int": "0 1 -1 007 '12' '5'", "smallint": "3 -32768 '7'", "bigint": "-9223372036854775808 9",
    "numeric": "1.50 1e3 -0.0 12345678901234567890.5 'NaN'", "numeric(6,2)": "2.345 -0.005 7 '1e1'",
    "real": "0.1 16777217 -0 '-0'", "double precision": "9007199254740993 1e-2 -0.0 'infinity'",
    "text": "'' 'it''s' '''' 'a,b),(c' '{}' '--' '/*'", "varchar(3)": "'abc' 'é'",
    "char(4)": "'a' ''", "boolean": "TRUE false 't' 'no'", "date": "'2020-02-29' 'epoch' '20200101'",
    "timestamp": "'2020-01-01T12:30' 'infinity'", "timestamptz(2)": "'2020-01-01T00:00:00.12345+02'",
    "interval": "'1day' '2:03'", "bytea": r"'\x00ff' 'a''b'", "time": "'12:00'",
    "uuid": "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'", "json": """'{"a":[1,null]}'""",
    "jsonb": "'[1.0]'", "int[]": "'{1,2}' '{}'", "mood": "'sad' 'happy'", "small": "1 99 '5'",
}
# Others.
NUMBERS = ("32768", "2147483648", "1.5", ".5", "5.", "1E-2", "1e400", "0x10", "1_0", "- 3", "+4",
           "123456789012345678901234567890", "--5\n6", "1e", "2.5.1")
TEXTS = ("' '", "'-7.25'", "'abcd'", "'abc  '", "'2021-02-29'", "E'\\t'", "$$x$$", "'a' 'b'",
         "'a'\n'b'", "U&'\\0041'", "x'1f'", "'%s'")
TABLES = ("read_here", "read_there")
WORDS = ("NULL", "null", "TRUE", "false", "DEFAULT", "pi()", "1+1", "current_date", "(1)", "NULL::int")


def literal(rng, kind):
    """Something that may suit the type, or may not."""
    if rng.random() < 0.1:
        return rng.choice(WORDS[:4])
    if rng.random() < 0.05:
        return rng.choice(WORDS + NUMBERS + TEXTS)
    return rng.choice(TYPES[kind].split())


def statement(rng, columns):
    """INSERT INTO %s … of 8 to 12 rows, and a place among them."""
    names = rng.sample(range(len(columns)), rng.randint(1, len(columns)))
    width = len(names)
    favourites = [[literal(rng, columns[n]) for _ in range(2)] for n in names]
    rows = []
    for _ in range(rng.randint(8, 12)):
        row = [rng.choice(values) for values in favourites]
        if rng.random() < 0.01:
            row.append("1")
        rows.append("(" + rng.choice((", ", ",", " ,\n")).join(row[:width + 1]) + ")")
    head = "INSERT INTO {table} (" + ", ".join(f"c{n}" for n in names) + ")"
    tail = rng.choice(("", "", ";", " ; ", " RETURNING *", " ON CONFLICT DO NOTHING", " x", ","))
    return (rng.choice((head, head.lower() + "\n")) + " VALUES {comment}" + ", ".join(
        row.replace("{", "{{").replace("}", "}}") for row in rows) + tail)


def outcome(answer):
    """What a client is told, but for the table's name and places in the text."""
    told = []
    for m in answer:
        if m.kind == "E":
            told.append((m.fields()["C"], m.fields()["M"]))
        elif m.kind in "DC":
            told.append((m.kind, m.body))
    return told


def test_both_ways_do_the_same(program):
    """Errors, rows and all."""
    seed = random.SystemRandom().randrange(1 << 30)
    rng = random.Random(seed)
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE TYPE mood AS ENUM ('sad', 'happy');"
               "CREATE DOMAIN small AS int CHECK (value < 100)")
        for number in range(STATEMENTS):
            if number % 50 == 0:
                columns = rng.sample(list(TYPES), rng.randint(1, 4))
                for table in TABLES:
                    c.rows(f"DROP TABLE IF EXISTS {table}; CREATE TABLE {table} (" + ", ".join(
                        f"c{n} {kind}" for n, kind in enumerate(columns)) + ")")
            text = statement(rng, columns)
            fast = text.format(table=TABLES[0], comment="")
            slow = text.format(table=TABLES[1], comment="/* grammar */ ")
            one, other = outcome(c.run(fast)), outcome(c.run(slow))
            expect(str(one).replace(*TABLES) == str(other),
                   f"seed {seed}: {fast}\n{one}\n{other}")
        rows = [c.rows(f"SELECT {table}::text FROM {table} ORDER BY 1") for table in TABLES]
        expect(rows[0] == rows[1], f"seed {seed}: the rows differ")


if __name__ == "__main__":
    main()
