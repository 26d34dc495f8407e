#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The ADBC driver as Python's driver manager uses it: tests/embedded/adbc_test.py LIBRARY

Prints:
    14 passed, 0 failed
"""

import datetime
import decimal
import sys
import traceback

import adbc_driver_manager
import adbc_driver_manager.dbapi
import pyarrow

LIBRARY = sys.argv[1]


def connect(**options):
    return adbc_driver_manager.dbapi.connect(
        driver=LIBRARY, entrypoint="dbaspot_adbc_init", db_kwargs={"uri": ":memory:"}, **options)


def values_arrive(conn, cursor):
    cursor.execute("SELECT 1, 'text', 1.50::numeric(5,2), date '2024-02-29', NULL::integer, true")
    assert cursor.fetchall() == [
        (1, "text", decimal.Decimal("1.50"), datetime.date(2024, 2, 29), None, True)]


def parameters_are_bound(conn, cursor):
    cursor.execute("CREATE TABLE item (id integer PRIMARY KEY, name text)")
    cursor.executemany("INSERT INTO item VALUES ($1, $2)", [(1, "one"), (2, None), (3, "three")])
    cursor.execute("SELECT name FROM item WHERE id = $1", (3,))
    assert cursor.fetchall() == [("three",)]


def transactions_end_when_told(conn, cursor):
    conn.commit()
    cursor.execute("DELETE FROM item")
    conn.rollback()
    cursor.execute("SELECT count(*) FROM item")
    assert cursor.fetchone() == (3,)


def errors_have_their_class(conn, cursor):
    conn.commit()
    for statement, kind, sqlstate in (
            ("INSERT INTO item VALUES (1, 'again')", adbc_driver_manager.IntegrityError, "23505"),
            ("SELECT nothing", adbc_driver_manager.ProgrammingError, "42703")):
        try:
            cursor.execute(statement)
            raise AssertionError(f"{statement} was accepted")
        except kind as error:
            assert error.sqlstate == sqlstate, error
        conn.rollback()


def tables_are_ingested(conn, cursor):
    table = pyarrow.table({
        "n": pyarrow.array(range(100_000), pyarrow.int64()),
        "t": pyarrow.array([f"text {i}" for i in range(100_000)]),
        "at": pyarrow.array([datetime.datetime(2024, 1, 1, tzinfo=datetime.timezone.utc)] * 100_000,
                            pyarrow.timestamp("us", "UTC")),
        "tags": pyarrow.array([["a", None]] * 100_000, pyarrow.list_(pyarrow.string())),
        "kind": pyarrow.array(["x", "y"] * 50_000).dictionary_encode(),
    })
    assert cursor.adbc_ingest("big", table, mode="create") == 100_000
    assert cursor.adbc_ingest("big", table, mode="append") == 100_000
    conn.commit()
    cursor.execute("SELECT n, t, at, tags, kind FROM big ORDER BY n, t")
    back = cursor.fetch_arrow_table()
    assert back.num_rows == 200_000
    assert back.slice(0, 2)["tags"].to_pylist() == [["a", None]] * 2
    assert back["n"].to_pylist()[-1] == 99_999
    assert back.schema.field("at").type == pyarrow.timestamp("us", "UTC")


def results_stream(conn, cursor):
    cursor.execute("SELECT i FROM generate_series(1, 1000000) AS i")
    reader = cursor.fetch_record_batch()
    assert reader.read_next_batch().num_rows > 0
    reader.close()
    cursor.execute("SELECT 1")
    assert cursor.fetchone() == (1,)


def objects_are_listed(conn, cursor):
    catalogs = conn.adbc_get_objects(depth="all", table_name_filter="item").read_all().to_pylist()
    schemas = {schema["db_schema_name"]: schema["db_schema_tables"]
               for catalog in catalogs if catalog["catalog_name"] == "postgres"
               for schema in catalog["catalog_db_schemas"]}
    table = schemas["public"][0]
    assert [column["column_name"] for column in table["table_columns"]] == ["id", "name"]
    assert table["table_constraints"][0]["constraint_column_names"] == ["id"]


def schemas_are_known(conn, cursor):
    schema = conn.adbc_get_table_schema("item")
    assert schema.field("id").type == pyarrow.int32()
    assert conn.adbc_get_table_types() == ["BASE TABLE", "VIEW"]


def the_driver_names_itself(conn, cursor):
    info = conn.adbc_get_info()
    assert info["vendor_name"] == "dbaspot", info


def rows(cursor, sql, *parameters):
    cursor.execute(sql, parameters or None)
    return cursor.fetchall()


def temporary_replace_spares_permanent_tables(conn, cursor):
    cursor.adbc_ingest("keep", pyarrow.record_batch({"a": [1]}))
    cursor.adbc_ingest("keep", pyarrow.table({"a": [2]}), mode="replace", temporary=True)
    assert rows(cursor, "SELECT * FROM public.keep p, pg_temp.keep t") == [(1, 2)]


def returning_needs_no_fetch(conn, cursor):
    cursor.execute("CREATE TABLE r (a int)")
    cursor.execute("INSERT INTO r VALUES (10) RETURNING a")
    assert rows(cursor, "INSERT INTO r VALUES ($1) RETURNING a", 2) == [(2,)]
    assert rows(cursor, "SELECT sum(a) FROM r") == [(12,)]


def parameters_keep_their_types(conn, cursor):
    assert rows(cursor, "SELECT max(a) * $1, left('abc', $2) FROM r", 0.25, 2) == [(2.5, "ab")]
    assert rows(cursor, "SELECT a FROM r WHERE a = $1", 2) == [(2,)]
    assert rows(cursor, "SELECT a FROM r WHERE a = $1", 1.5) == []


def enums_are_labels(conn, cursor):
    cursor.execute("CREATE TYPE mood AS ENUM ('a', 'b')")
    cursor.execute("CREATE TABLE m (one mood, many mood[])")
    cursor.adbc_ingest("m", pyarrow.table({"one": ["b"], "many": [["a", None]]}), mode="append")
    assert rows(cursor, "SELECT *, ROW(one) FROM m") == [("b", ["a", None], "(b)")]


def ingested_values_are_checked(conn, cursor):
    cursor.execute("CREATE TABLE checked (b bytea, t timestamp)")
    digest = pyarrow.array([b"x" * 16], pyarrow.binary(16))
    cursor.adbc_ingest("checked", pyarrow.table({"b": digest}), mode="append")
    assert rows(cursor, "SELECT b FROM checked") == [(b"x" * 16,)]
    early = pyarrow.array([-9 * 10**18], pyarrow.timestamp("us"))
    try:
        cursor.adbc_ingest("checked", pyarrow.table({"t": early}), mode="append")
    except adbc_driver_manager.Error as error:
        assert error.sqlstate == "22008", error
    else:
        raise AssertionError("a timestamp outside the type's range was stored")


def main():
    passed = failed = 0
    with connect() as conn, conn.cursor() as cursor:
        for test in (values_arrive, parameters_are_bound, transactions_end_when_told,
                     errors_have_their_class, tables_are_ingested, results_stream,
                     objects_are_listed, schemas_are_known, the_driver_names_itself,
                     temporary_replace_spares_permanent_tables, returning_needs_no_fetch,
                     parameters_keep_their_types, enums_are_labels, ingested_values_are_checked):
            try:
                test(conn, cursor)
                passed += 1
            except Exception:  # what went wrong is shown, the others still run
                failed += 1
                print(test.__name__, traceback.format_exc())
                conn.rollback()
    print(f"{passed} passed, {failed} failed")


main()
