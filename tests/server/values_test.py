#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long numerics in the binary format, and portals that are executed a few rows at a time."""

import struct

from wire import Client, Server, bind, error_of, execute, expect, main, message, parse

NUMERIC_OID = 1700


def ask(client, *messages):
    client.send(*messages, message("S"))
    answer = client.until_ready()
    expect(error_of(answer) is None, f"{answer}")
    return [m.columns() for m in answer if m.kind == "D"]


def test_long_numerics_in_binary(server):
    """The format is: digit count, weight, sign, display scale, then digits in base 10000."""
    cases = {
        "12" + "0" * 400: (100, 0, 0, [12]),
        "-0." + "0" * 48 + "50": (-13, 0x4000, 50, [5000]),
        "1234" * 12 + "." + "5678" * 3: (11, 0, 12, [1234] * 12 + [5678] * 3),
        "0." + "0" * 60: (0, 0, 60, []),
    }
    with Client(server) as client:
        for text, (weight, sign, scale, digits) in cases.items():
            binary = struct.pack(f"!HhHH{len(digits)}H", len(digits), weight, sign, scale, *digits)
            rows = ask(
                client,
                parse("SELECT $1, $2", types=[NUMERIC_OID] * 2),
                bind([binary, text.encode()], formats=[1, 0], results=[0, 1]),
                execute(),
            )
            expect(rows == [[text.encode(), binary]], f"{text}: {rows}")


def test_wide_numeric_keys_are_looked_up(server):
    with Client(server) as client:
        client.rows("CREATE TABLE price (p numeric(65,30) PRIMARY KEY)")
        client.rows("INSERT INTO price SELECT g * 1e10 FROM generate_series(1, 5000) g")
        client.rows("ANALYZE price")
        for condition in ("= 5e10", "IN (5e10, 7)", "BETWEEN 4e10 + 1e-40 AND 5e10"):
            sql = f"SELECT count(*) FROM price WHERE p {condition}"
            expect(client.value(sql) == "1", sql)
            expect("Seq Scan" not in str(client.rows("EXPLAIN " + sql)), sql)


def test_a_portal_does_not_run_ahead(server):
    with Client(server) as client:
        client.rows("CREATE SEQUENCE s")
        client.rows("BEGIN")
        sql = "SELECT nextval('s') + $1 FROM generate_series(1, 5000)"
        first = ask(client, parse(sql), bind([b"100"], portal="p"), execute("p", 2))
        expect(first == [[b"101"], [b"102"]], f"{first}")
        expect(client.value("SELECT nextval('s')") == "3", "the portal ran ahead")
        rest = ask(client, execute("p"))
        expect((len(rest), rest[0], rest[-1]) == (4998, [b"104"], [b"5101"]), f"{rest[:3]}")


if __name__ == "__main__":
    main(Server)
