// SPDX-License-Identifier: Apache-2.0
//
// The C API's ways around a session's requests (one-row reads and inserts, the appender) leave
// audit entries too.
#include "audit/reader.h"
#include "audit/render.h"
#include "dbaspot.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

#define RUNS 5

static void read_log(Ctx *ctx, Scope *scope, const char *path, StrBuf *out)
{
    AuditDir dir = {.files = files_os(), .path = path};
    StrBuf payload = {0};
    const AuditBlock *block;
    AuditReader *reader;
    AuditRecord record = {0};
    AuditKeys *keys;

    assert_int_equal(audit_keys_open(ctx, scope, &dir, false, &keys), OK);
    assert_int_equal(audit_reader_open(ctx, scope, &dir, 0, keys->signing, &reader), OK);
    while (audit_reader_next(ctx, reader, &block) == OK && block) {
        assert_int_equal(audit_block_decrypt(ctx, keys, block, &payload), OK);
        for (ByteReader rest = {.rest = strbuf_str(&payload)}; audit_record_next(&rest, &record);)
            assert_int_equal(
                audit_render_record(ctx, &(AuditStyle){AUDIT_TEXT, "", "", 0}, &record, out), OK);
    }
    strbuf_free(&payload);
}

static int occurrences(const char *text, const char *piece)
{
    int count = 0;

    for (; (text = strstr(text, piece)) != NULL; text++)
        count++;
    return count;
}

static void run(dbaspot_conn *conn, const char *sql)
{
    dbaspot_result *result;

    assert_int_equal(dbaspot_query(conn, sql, &result), DBASPOT_OK);
    dbaspot_result_free(result);
}

static void run_often(dbaspot_conn *conn, const char *sql)
{
    dbaspot_stmt *stmt;

    assert_int_equal(dbaspot_prepare(conn, sql, DBASPOT_TEXT, &stmt), DBASPOT_OK);
    for (int i = 0; i < RUNS; i++) {
        assert_int_equal(dbaspot_bind_int64(stmt, 1, i), DBASPOT_OK);
        while (dbaspot_step(stmt) == DBASPOT_ROW) {
        }
        dbaspot_reset(stmt);
    }
    dbaspot_stmt_free(stmt);
}

static void records_fast_paths(void **state UNUSED)
{
    char root[] = "/tmp/dbaspot-audit-XXXXXX";
    Scope *scope = scope_open(NULL, "test");
    dbaspot_appender *appender;
    dbaspot_conn *conn;
    StrBuf text = {0};
    dbaspot_db *db;
    Ctx ctx;

    ctx_init(&ctx);
    assert_non_null(mkdtemp(root));
    dbaspot_setting settings[] = {{"audit_dir", root}, {"audit_key", "unprotected"}};
    assert_int_equal(dbaspot_open_with(NULL, settings, ARRAY_COUNT(settings), &db), DBASPOT_OK);
    assert_int_equal(dbaspot_connect(db, &conn), DBASPOT_OK);
    run(conn, "CREATE TABLE t (id int8 PRIMARY KEY)");
    run(conn, "BEGIN");
    run_often(conn, "INSERT INTO t VALUES ($1)");
    run(conn, "COMMIT");
    run_often(conn, "SELECT id FROM t WHERE id = $1");
    assert_int_equal(dbaspot_appender_open(conn, NULL, "t", &appender), DBASPOT_OK);
    assert_int_equal(dbaspot_append_int64(appender, RUNS), DBASPOT_OK);
    assert_int_equal(dbaspot_append_row(appender), DBASPOT_OK);
    assert_int_equal(dbaspot_appender_close(appender), DBASPOT_OK);
    dbaspot_disconnect(conn);
    dbaspot_close(db);
    read_log(&ctx, scope, root, &text);
    assert_int_equal(occurrences(strbuf_c(&text), "> INSERT INTO t VALUES ($1)"), RUNS);
    assert_int_equal(occurrences(strbuf_c(&text), "> SELECT id FROM t WHERE id = $1"), RUNS);
    assert_int_equal(occurrences(strbuf_c(&text), "allowed write of public.t"), RUNS + 1);
    assert_int_equal(files_remove_tree(&ctx, files_os(), root), OK);
    strbuf_free(&text);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(records_fast_paths)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
