// SPDX-License-Identifier: Apache-2.0
//
// Prepared statements that read or insert one row bypass the session's request. They must still
// take the steps of the lifecycle; tests/server/statement_paths_test.py covers the other paths.
#include "dbaspot.h"

#include "base/base.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static dbaspot_db *db;
static dbaspot_conn *old, *other;
static dbaspot_stmt *read_row, *insert_row;

static void run(dbaspot_conn *conn, const char *sql)
{
    if (dbaspot_query(conn, sql, NULL) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
}

static int step(dbaspot_stmt *stmt, int32_t id)
{
    dbaspot_reset(stmt);
    assert_int_equal(dbaspot_bind_int32(stmt, 1, id), DBASPOT_OK);
    return dbaspot_step(stmt);
}

static void expect_row(int32_t id, int64_t wanted)
{
    assert_int_equal(step(read_row, id), DBASPOT_ROW);
    assert_int_equal(dbaspot_get_int64(read_row, 0), wanted);
    assert_int_equal(dbaspot_step(read_row), DBASPOT_DONE);
}

static void expect_failure(dbaspot_stmt *stmt, const char *sqlstate)
{
    int code = step(stmt, 2);

    assert_true(code != DBASPOT_ROW && code != DBASPOT_DONE);
    assert_string_equal(dbaspot_sqlstate(old), sqlstate);
    run(old, "ROLLBACK");
}

static int open_db(void **state UNUSED)
{
    if (dbaspot_open(":memory:", &db) || dbaspot_connect(db, &old) || dbaspot_connect(db, &other))
        return 1;
    run(other, "CREATE TABLE t (id int PRIMARY KEY, v int8, spare int);"
               "INSERT INTO t VALUES (1, 10); ALTER TABLE t DROP spare");
    return dbaspot_prepare(old, "SELECT v FROM t WHERE id = $1", DBASPOT_TEXT, &read_row) ||
           dbaspot_prepare(old, "INSERT INTO t VALUES ($1, 0)", DBASPOT_TEXT, &insert_row);
}

static int close_db(void **state UNUSED)
{
    dbaspot_stmt_free(read_row);
    dbaspot_stmt_free(insert_row);
    dbaspot_disconnect(old);
    dbaspot_disconnect(other);
    dbaspot_close(db);
    return 0;
}

static void an_old_snapshot_reads_the_former_copy(void **state UNUSED)
{
    expect_row(1, 10);
    run(old, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    run(other, "UPDATE t SET v = 11");
    run(other, "VACUUM FULL t");
    for (int i = 0; i < 3; i++)
        expect_row(1, 10);
    expect_failure(insert_row, "40001");
    for (int i = 0; i < 3; i++)
        expect_row(1, 11);
}

static void an_old_snapshot_cannot_read_converted_rows(void **state UNUSED)
{
    run(old, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    run(other, "ALTER TABLE t ALTER v TYPE int8 USING v + 1");
    run(old, "SAVEPOINT s");
    assert_int_not_equal(step(read_row, 1), DBASPOT_ROW);
    run(old, "ROLLBACK TO s"); /* now the plan is current, and the point path is tried */
    expect_failure(read_row, "40001");
}

static void a_read_only_transaction_refuses_the_insert(void **state UNUSED)
{
    run(old, "BEGIN READ ONLY");
    expect_failure(insert_row, "25006");
}

static void a_table_lock_is_waited_for(void **state UNUSED)
{
    run(old, "SET lock_timeout = '1ms'");
    run(other, "BEGIN; LOCK t");
    run(old, "BEGIN");
    expect_failure(read_row, "55P03");
    run(old, "BEGIN");
    expect_failure(insert_row, "55P03");
    run(other, "ROLLBACK");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_old_snapshot_reads_the_former_copy, open_db, close_db),
        cmocka_unit_test_setup_teardown(an_old_snapshot_cannot_read_converted_rows, open_db,
                                        close_db),
        cmocka_unit_test_setup_teardown(a_read_only_transaction_refuses_the_insert, open_db,
                                        close_db),
        cmocka_unit_test_setup_teardown(a_table_lock_is_waited_for, open_db, close_db),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
