# SPDX-License-Identifier: Apache-2.0
"""psycopg 3: the extended protocol in text and binary, prepared statements, pipelines, COPY, cancel."""

import datetime as dt
import threading
import uuid
from decimal import Decimal

import psycopg
from psycopg import sql
from psycopg.rows import dict_row

from cases import expect, main, raises, wait_for

UTC = dt.timezone.utc
# An expression, and what a client must see of it.
VALUES = [
    ("true", True),
    ("(-32768)::int2", -32768),
    ("2147483647::int4", 2147483647),
    ("(-9223372036854775808)::int8", -9223372036854775808),
    ("1.5::float4", 1.5),
    ("'-infinity'::float8", float("-inf")),
    ("1e300::float8", 1e300),
    ("12345678901234567890.123456789::numeric", Decimal("12345678901234567890.123456789")),
    ("0.00010::numeric", Decimal("0.00010")),
    ("-10000.5::numeric(10,2)", Decimal("-10000.50")),
    ("'ä€𝄞 ''quoted'''::text", "ä€𝄞 'quoted'"),
    ("'ab'::char(5)", "ab   "),
    ("''::varchar(3)", ""),
    ("'\\x00ff10'::bytea", b"\x00\xff\x10"),
    ("'2000-02-29'::date", dt.date(2000, 2, 29)),
    ("'0001-01-01'::date", dt.date(1, 1, 1)),
    ("'23:59:59.999999'::time", dt.time(23, 59, 59, 999999)),
    ("'1969-12-31 23:59:59.5'::timestamp", dt.datetime(1969, 12, 31, 23, 59, 59, 500000)),
    ("'2024-06-01 12:00+02'::timestamptz", dt.datetime(2024, 6, 1, 10, tzinfo=UTC)),
    ("'3 days -1 hour'::interval", dt.timedelta(days=2, hours=23)),
    ("'00112233-4455-6677-8899-aabbccddeeff'::uuid",
     uuid.UUID("00112233-4455-6677-8899-aabbccddeeff")),
    ("ARRAY[1, NULL, 3]", [1, None, 3]),
    ("ARRAY[['a', 'b,\"'], ['NULL', '']]", [["a", 'b,"'], ["NULL", ""]]),
    ("'{}'::int8[]", []),
    ("ARRAY['2020-01-01'::date]", [dt.date(2020, 1, 1)]),
    ("ARRAY[1.50, 2]::numeric[]", [Decimal("1.50"), Decimal(2)]),
    ("NULL::int4", None),
    ("'pg_class'::regclass::oid", 1259),
]


def connect(**options):
    """A connection by the PG* variables of the environment."""
    return psycopg.connect("", autocommit=True, **options)


def test_types_come_in_text_and_binary():
    """Every value is the same in both formats."""
    with connect() as conn:
        for binary in (False, True):
            cur = conn.cursor(binary=binary)
            for text, wanted in VALUES:
                expect(cur.execute("SELECT " + text).fetchone()[0], wanted, f"{text}, {binary=}")


def test_types_go_in_text_and_binary():
    """What was read can be sent back as a parameter, and is equal there."""
    with connect() as conn:
        for form in ("%s", "%b", "%t"):
            for text, value in VALUES:
                if value is None or value == []:
                    continue
                cast = "::bpchar" if "char(5)" in text else ""
                query = f"SELECT {text} = {form}{cast}"
                if isinstance(value, list):
                    query += "::" + conn.execute(f"SELECT pg_typeof({text})").fetchone()[0]
                expect(conn.execute(query, [value]).fetchone()[0], True, query)


def test_arrays_are_parameters():
    """ANY(array) and unnest of several arrays, as bulk statements use them."""
    with connect() as conn:
        conn.execute("CREATE TABLE p3_bulk (id int PRIMARY KEY, name text, price numeric(8,2))")
        conn.execute("INSERT INTO p3_bulk SELECT * FROM unnest(%s::int[], %s::text[], %s::numeric[])",
                     [[1, 2, 3], ["a", None, "c"], [Decimal("1.5"), Decimal(2), None]])
        rows = conn.execute("SELECT * FROM p3_bulk WHERE id = ANY(%s) ORDER BY id", [[3, 1, 9]])
        expect(rows.fetchall(), [(1, "a", Decimal("1.50")), (3, "c", None)])
        conn.cursor().executemany("INSERT INTO p3_bulk VALUES (%s, %s, %s)",
                                  [(i, f"n{i}", i) for i in range(10, 510)])
        expect(conn.execute("SELECT count(*), sum(price) FROM p3_bulk WHERE id >= 10").fetchone(),
               (500, Decimal("129750.00")))
        conn.execute("DROP TABLE p3_bulk")


def test_statements_are_prepared():
    """A statement run often is prepared, and still right after its table has changed."""
    with connect(prepare_threshold=2) as conn:
        conn.execute("CREATE TABLE p3_plan (a int, b text)")
        conn.execute("INSERT INTO p3_plan VALUES (1, 'x')")
        for _ in range(6):
            expect(conn.execute("SELECT b FROM p3_plan WHERE a = %s", [1]).fetchone(), ("x",))
        expect(conn.execute("SELECT count(*) FROM pg_prepared_statements").fetchone()[0] > 0, True)
        conn.execute("ALTER TABLE p3_plan ADD c int DEFAULT 7")
        conn.execute("CREATE INDEX ON p3_plan (a)")
        for _ in range(3):
            expect(conn.execute("SELECT b FROM p3_plan WHERE a = %s", [1]).fetchone(), ("x",))
        conn.execute("DROP TABLE p3_plan")


def test_transactions_and_savepoints():
    """A failed block is rolled back to its savepoint; the rest is kept."""
    with connect() as conn:
        conn.execute("CREATE TABLE p3_txn (a int PRIMARY KEY)")
        with conn.transaction():
            conn.execute("INSERT INTO p3_txn VALUES (1)")
            error = raises(psycopg.errors.UniqueViolation, nested_insert, conn)
            expect(error.diag.constraint_name, "p3_txn_pkey")
            expect(error.diag.table_name, "p3_txn")
            conn.execute("INSERT INTO p3_txn VALUES (3)")
        expect(conn.execute("SELECT a FROM p3_txn ORDER BY a").fetchall(), [(1,), (3,)])
        expect(conn.info.transaction_status.name, "IDLE")
        conn.execute("DROP TABLE p3_txn")


def test_domain_violation_names_its_domain():
    """The error has the fields of PostgreSQL's."""
    with connect() as conn:
        conn.execute("CREATE DOMAIN p3_size AS int CONSTRAINT positive CHECK (VALUE > 0)")
        diag = raises(psycopg.errors.CheckViolation, conn.execute, "SELECT 0::p3_size").diag
        expect((diag.schema_name, diag.datatype_name, diag.constraint_name), ("public", "p3_size", "positive"))
        conn.execute("DROP DOMAIN p3_size")


def nested_insert(conn):
    """Breaks the key of p3_txn inside a savepoint."""
    with conn.transaction():
        conn.execute("INSERT INTO p3_txn VALUES (2)")
        conn.execute("INSERT INTO p3_txn VALUES (1)")


def test_copies_text_csv_and_binary():
    """COPY both ways in each format gives the same rows."""
    rows = [(1, "tab\there", Decimal("1.50")), (2, None, None), (3, 'q"\\N,\n', Decimal("-2.00"))]
    with connect() as conn:
        conn.execute("CREATE TABLE p3_copy (a int, b text, c numeric(6,2))")
        for form in ("TEXT", "CSV", "BINARY"):
            options = sql.SQL(f"(FORMAT {form})")
            conn.execute("TRUNCATE p3_copy")
            cur = conn.cursor()
            if form == "CSV":
                with cur.copy(sql.SQL("COPY p3_copy FROM STDIN {}").format(options)) as copy:
                    copy.write('1,tab\there,1.5\n2,,\n3,"q""\\N,\n",-2\n')
            else:
                with cur.copy(sql.SQL("COPY p3_copy FROM STDIN {}").format(options)) as copy:
                    copy.set_types(["int4", "text", "numeric"])
                    for row in rows:
                        copy.write_row(row)
            expect(cur.rowcount, 3, form)
            expect(conn.execute("SELECT * FROM p3_copy ORDER BY a").fetchall(), rows, form)
            if form == "CSV":
                continue
            with cur.copy(sql.SQL("COPY (SELECT * FROM p3_copy ORDER BY a) TO STDOUT {}")
                          .format(options)) as copy:
                copy.set_types(["int4", "text", "numeric"])
                expect(list(copy.rows()), rows, form)
        conn.execute("DROP TABLE p3_copy")


def test_copy_errors_leave_the_connection_usable():
    """A bad line is named, nothing of the COPY is kept."""
    with connect() as conn:
        conn.execute("CREATE TABLE p3_bad (a int)")

        def load():
            with conn.cursor().copy("COPY p3_bad FROM STDIN") as copy:
                copy.write("1\nx\n3\n")

        error = raises(psycopg.errors.InvalidTextRepresentation, load)
        expect("line 2" in error.diag.context, True, error.diag.context)
        expect(conn.execute("SELECT count(*) FROM p3_bad").fetchone(), (0,))
        conn.execute("DROP TABLE p3_bad")


def test_pipelines():
    """Many statements in one round trip; after an error the rest is skipped up to the sync."""
    with connect() as conn:
        with conn.pipeline():
            cursors = [conn.execute("SELECT %s::int * 2", [i]) for i in range(50)]
            expect([c.fetchone()[0] for c in cursors], [2 * i for i in range(50)])

        def broken():
            with conn.pipeline() as pipeline:
                conn.execute("SELECT 1 / %s::int", [0])
                conn.execute("SELECT 2")
                pipeline.sync()

        raises(psycopg.errors.DivisionByZero, broken)
        expect(conn.execute("SELECT 3").fetchone(), (3,))


def test_a_long_statement_is_cancelled():
    """From another thread, as tools do it; the connection goes on."""
    with connect() as conn:
        timer = threading.Timer(0.2, conn.cancel)
        timer.start()
        raises(psycopg.errors.QueryCanceled, conn.execute, "SELECT pg_sleep(60)")
        timer.join()
        expect(conn.execute("SELECT 1").fetchone(), (1,))


def test_a_lost_connection_is_told_and_replaced():
    """A connection ended by the server is closed for the client; a new one works."""
    lost = connect()
    with connect() as conn:
        expect(conn.execute("SELECT pg_terminate_backend(%s)",
                            [lost.info.backend_pid]).fetchone(), (True,))
        raises(psycopg.OperationalError, lost.execute, "SELECT 1")
        expect(lost.closed, True)
        wait_for(lambda: conn.execute("SELECT count(*) FROM pg_stat_activity WHERE pid = %s",
                                      [lost.info.backend_pid]).fetchone() == (0,),
                 "the end of the session")
    with connect() as again:
        expect(again.execute("SELECT 1").fetchone(), (1,))


def test_rows_are_streamed():
    """A large result comes row by row and may be left half read."""
    with connect() as conn:
        total = 0
        for row in conn.cursor().stream("SELECT i, repeat('x', 100) FROM generate_series(1, 20000) i"):
            total += row[0]
        expect(total, 200010000)
        for row in conn.cursor().stream("SELECT generate_series(1, 100000)"):
            expect(row, (1,))
            break
        expect(conn.execute("SELECT 1").fetchone(), (1,))


def test_server_cursors():
    """A named cursor is a portal of the transaction."""
    with connect() as conn, conn.transaction():
        with conn.cursor("many") as cur:
            cur.execute("SELECT i FROM generate_series(1, 1000) i")
            expect(cur.fetchmany(3), [(1,), (2,), (3,)])
            expect(sum(row[0] for row in cur), 500500 - 6)


def test_columns_are_described():
    """What a driver says of a result's columns."""
    with connect(row_factory=dict_row) as conn:
        conn.execute("CREATE TABLE p3_columns AS SELECT 1::numeric(10,2) AS n, 'x'::varchar(20) AS v")
        cur = conn.execute("SELECT n, v, 2 AS i FROM p3_columns")
        expect([(c.name, c.type_code, c.precision, c.scale, c.display_size)
                for c in cur.description],
               [("n", 1700, 10, 2, None), ("v", 1043, None, None, 20), ("i", 23, None, None, None)])
        expect(cur.fetchone(), {"n": Decimal("1.00"), "v": "x", "i": 2})
        conn.execute("DROP TABLE p3_columns")


def test_settings_are_reported():
    """What the server tells at the start, and again when it changes."""
    with connect(application_name="clients", options="-c statement_timeout=12345") as conn:
        expect(conn.execute("SHOW application_name").fetchone(), ("clients",))
        expect(conn.execute("SHOW statement_timeout").fetchone(), ("12345ms",))
        expect(conn.info.server_version // 10000, 15)
        expect(conn.info.encoding, "utf-8")
        conn.execute("SET TimeZone TO 'Europe/Berlin'")
        expect(str(conn.info.timezone), "Europe/Berlin")


def test_types_are_looked_up():
    """psycopg asks the catalog for types that it does not know."""
    with connect() as conn:
        info = psycopg.types.TypeInfo.fetch(conn, "uuid")
        expect((info.oid, info.array_oid, info.regtype), (2950, 2951, "uuid"))
        expect(psycopg.types.TypeInfo.fetch(conn, "no_such_type"), None)


def test_every_system_relation_can_be_read():
    """Except those that would misreport if they were empty, which are refused."""
    refused = {"pg_backend_memory_contexts", "pg_config", "pg_file_settings", "pg_hba_file_rules",
               "pg_stat_progress_basebackup", "sql_features", "sql_implementation_info", "sql_parts", "sql_sizing"}
    with connect() as conn:
        names = conn.execute("SELECT c.oid::regclass::text FROM pg_class c WHERE relkind IN ('r', 'v') "
                             "AND relnamespace IN ('pg_catalog'::regnamespace, "
                             "'information_schema'::regnamespace)").fetchall()
        expect(len(names), 208)
        for (name,) in names:
            if name.rpartition(".")[2] in refused:
                raises(psycopg.errors.FeatureNotSupported, conn.execute, f"SELECT * FROM {name}")
            else:
                conn.execute(f"SELECT * FROM {name}").fetchall()


main()
