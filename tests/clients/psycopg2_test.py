# SPDX-License-Identifier: Apache-2.0
"""psycopg 2: the simple protocol with values written into the text; COPY, cancel, pools."""

import datetime as dt
import io
import threading
from decimal import Decimal

import psycopg2
from psycopg2 import extras, pool

from cases import expect, main, raises


def connect():
    """A connection by the PG* variables of the environment."""
    return psycopg2.connect("")


def test_values_make_a_round_trip():
    """As psycopg 2 writes and reads them."""
    values = [True, 7, 2**40, Decimal("1.50"), "it's \\ ä€", dt.date(2000, 2, 29),
              dt.datetime(2024, 1, 1, 12, tzinfo=dt.timezone.utc), [1, None, 3], ["a", 'b,"'], None]
    with connect() as conn, conn.cursor() as cur:
        for value in values:
            cur.execute("SELECT %s", [value])
            expect(cur.fetchone()[0], value)
        cur.execute("SELECT %s::bytea", [b"\0\xff"])
        expect(bytes(cur.fetchone()[0]), b"\0\xff")


def test_many_rows_in_one_statement():
    """execute_values and execute_batch."""
    with connect() as conn, conn.cursor() as cur:
        cur.execute("CREATE TABLE p2_many (a int, b text)")
        found = extras.execute_values(cur, "INSERT INTO p2_many VALUES %s RETURNING a",
                                      [(i, str(i)) for i in range(1000)], fetch=True)
        expect(len(found), 1000)
        extras.execute_batch(cur, "UPDATE p2_many SET b = %s WHERE a = %s", [("x", i) for i in range(50)])
        cur.execute("SELECT count(*) FROM p2_many WHERE b = 'x'")
        expect(cur.fetchone(), (50,))
        conn.rollback()
        raises(psycopg2.errors.UndefinedTable, cur.execute, "SELECT * FROM p2_many")


def test_copies():
    """copy_expert both ways."""
    with connect() as conn, conn.cursor() as cur:
        cur.execute("CREATE TABLE p2_copy (a int, b text)")
        cur.copy_expert("COPY p2_copy FROM STDIN (FORMAT csv)", io.StringIO('1,x\n2,"a,b"\n'))
        expect(cur.rowcount, 2)
        out = io.StringIO()
        cur.copy_expert("COPY p2_copy TO STDOUT", out)
        expect(out.getvalue(), "1\tx\n2\ta,b\n")
        conn.rollback()


def test_a_statement_is_cancelled():
    """From another thread."""
    with connect() as conn, conn.cursor() as cur:
        timer = threading.Timer(0.2, conn.cancel)
        timer.start()
        raises(psycopg2.errors.QueryCanceled, cur.execute, "SELECT pg_sleep(60)")
        timer.join()
        conn.rollback()
        cur.execute("SELECT 1")
        expect(cur.fetchone(), (1,))


def test_connections_are_pooled():
    """Several threads share a few connections."""
    shared = pool.ThreadedConnectionPool(1, 4, "")
    slots = threading.Semaphore(4)
    answers = []

    def ask(number):
        with slots:
            conn = shared.getconn()
            with conn.cursor() as cur:
                cur.execute("SELECT %s * 2", [number])
                answers.append(cur.fetchone()[0])
            shared.putconn(conn)

    threads = [threading.Thread(target=ask, args=[i]) for i in range(40)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    shared.closeall()
    expect(sorted(answers), [2 * i for i in range(40)])


main()
