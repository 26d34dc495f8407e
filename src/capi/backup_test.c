// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_backup as a program uses it: the backup restores to what was committed, reports its
// progress, can be cancelled, and is refused without the privilege or a directory.
#include "dbaspot.h"

#include "backup/backup.h"
#include "os/file.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

static Scope *scope;
static const char *root;

static const char *path(const char *name)
{
    return scope_printf(scope, "%s/%s", root, name);
}

static dbaspot_conn *connect_to(const char *dir, const char *user, const char *statements)
{
    dbaspot_db *db;
    dbaspot_conn *conn;

    assert_int_equal(dbaspot_open(dir, &db), DBASPOT_OK);
    assert_int_equal(dbaspot_connect_to(db, "postgres", user, &conn), DBASPOT_OK);
    dbaspot_close(db);
    assert_int_equal(dbaspot_query(conn, statements, NULL), DBASPOT_OK);
    return conn;
}

static int note_progress(void *left, uint64_t done_bytes, uint64_t total_bytes)
{
    *(uint64_t *)left = total_bytes - done_bytes;
    return 0;
}

static int cancel(void *conn, uint64_t done_bytes UNUSED, uint64_t total_bytes UNUSED)
{
    if (conn)
        dbaspot_cancel(conn);
    return conn == NULL;
}

static void a_backup_restores_what_was_committed(void **state UNUSED)
{
    dbaspot_conn *conn = connect_to(path("a"), "postgres", "create table t as select 42 n");
    Settings *settings = settings_new();
    RestoreOptions options = {.dir = path("b"), .settings = settings};
    Repository *repository;
    RestoreResult restored;
    dbaspot_result *result;
    uint64_t left = 1;
    Ctx ctx = {0};

    assert_int_equal(dbaspot_query(conn, "begin; insert into t values (1)", NULL), DBASPOT_OK);
    assert_int_equal(dbaspot_backup(conn, path("dest"), 0, cancel, NULL), DBASPOT_CANCELED);
    assert_int_equal(dbaspot_backup(conn, path("dest"), 0, cancel, conn), DBASPOT_CANCELED);
    assert_int_equal(dbaspot_backup(conn, path("dest"), 0, note_progress, &left), DBASPOT_OK);
    assert_int_equal(left, 0);
    assert_int_equal(dbaspot_transaction_state(conn), 'T');
    dbaspot_disconnect(conn);
    assert_int_equal(repository_open(&ctx, scope, path("dest"), &repository), OK);
    assert_int_equal(backup_restore(&ctx, repository, &options, &(Meter){0}, &restored), OK);
    conn = connect_to(options.dir, "postgres", "");
    assert_int_equal(dbaspot_query(conn, "select sum(n) from t", &result), DBASPOT_OK);
    assert_string_equal(dbaspot_value(result, 0, 0), "42");
    dbaspot_result_free(result);
    dbaspot_disconnect(conn);
    settings_free(settings);
}

static void expect_refusal(dbaspot_conn *conn, const char *destination, const char *sqlstate)
{
    assert_int_equal(dbaspot_backup(conn, destination, 0, NULL, NULL), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), sqlstate);
    dbaspot_disconnect(conn);
}

static void impossible_backups_are_refused(void **state UNUSED)
{
    expect_refusal(connect_to(":memory:", "postgres", ""), path("none"), "55000");
    expect_refusal(connect_to(path("c"), "postgres", "create user plain"), NULL, "22023");
    expect_refusal(connect_to(path("c"), "plain", ""), path("none"), "42501");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backup_restores_what_was_committed),
        cmocka_unit_test(impossible_backups_are_refused),
    };
    Ctx ctx = {0};

    scope = scope_open(NULL, "test");
    root = mkdtemp(scope_strdup(scope, "/tmp/dbaspot-backup-XXXXXX"));
    ASSERT(root != NULL);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    failed += files_remove_tree(&ctx, files_os(), root) != OK;
    scope_close(scope);
    return failed;
}
