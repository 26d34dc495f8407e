// SPDX-License-Identifier: Apache-2.0
//
// A program that embeds the library registers functions of its own. tests/server/plugin_test.py
// covers shared objects.
#include "dbaspot_plugin.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static _Atomic int released;

static int count_up(dbaspot_call *call, void *state, const dbaspot_datum *args, dbaspot_datum *row)
{
    row[0].integer = *(int64_t *)state += args[0].is_null ? *(int *)call->data : args[0].integer;
    return DBASPOT_ROW;
}

static void release(void *state)
{
    released += state != NULL;
}

static void an_endless_table_function_is_released(void **state)
{
    static int default_step = 5;
    static const dbaspot_function function = {
        "count_up",    "bigint",        "n integer",      DBASPOT_TAKES_NULLS,
        &default_step, sizeof(int64_t), .next = count_up, .release = release};
    static const dbaspot_plugin plugin = {DBASPOT_PLUGIN_ABI, "own", "1", NULL, &function, 1};
    dbaspot_plugin namesake = plugin;
    dbaspot_result *result;
    dbaspot_conn *conn;
    dbaspot_db *db;

    (void)state;
    assert_int_equal(dbaspot_open(":memory:", &db), DBASPOT_OK);
    assert_int_equal(dbaspot_connect(db, &conn), DBASPOT_OK);
    assert_int_equal(dbaspot_register_plugin(&plugin), DBASPOT_OK);
    assert_int_equal(dbaspot_register_plugin(&namesake), DBASPOT_ERROR);
    assert_int_equal(
        dbaspot_query(conn, "CREATE EXTENSION own; SELECT n FROM count_up(NULL) LIMIT 3", &result),
        DBASPOT_OK);
    assert_string_equal(dbaspot_value(result, 2, 0), "15");
    dbaspot_result_free(result);
    assert_int_equal(dbaspot_query(conn, "SELECT count_up(2000000000)", NULL), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22003");
    assert_int_equal(released, 2);
    dbaspot_disconnect(conn);
    dbaspot_close(db);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_endless_table_function_is_released)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
