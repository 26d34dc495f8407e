// SPDX-License-Identifier: Apache-2.0
//
// The C API as a program uses it: values in and out, rows that stream, what happens when a
// connection does several things at once, cancelling, limits, bulk appending.
#include "dbaspot.h"

#include "base/base.h"
#include "base/str.h"
#include "os/thread.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static dbaspot_db *db;
static dbaspot_conn *conn;

static int open_db(void **state UNUSED)
{
    return dbaspot_open(":memory:", &db) || dbaspot_connect(db, &conn);
}

static int close_db(void **state UNUSED)
{
    dbaspot_disconnect(conn);
    dbaspot_close(db);
    return 0;
}

static void run(const char *sql)
{
    if (dbaspot_query(conn, sql, NULL) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
}

static dbaspot_stmt *prepare(const char *sql)
{
    dbaspot_stmt *stmt;

    if (dbaspot_prepare(conn, sql, DBASPOT_TEXT, &stmt) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    return stmt;
}

/* The text of the first column of the only row. */
static const char *answer(const char *sql)
{
    static char text[200];
    dbaspot_result *result;

    if (dbaspot_query(conn, sql, &result) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    assert_int_equal(dbaspot_rows(result), 1);
    const char *value = dbaspot_value(result, 0, 0);
    snprintf(text, sizeof text, "%s", value ? value : "(null)");
    dbaspot_result_free(result);
    return text;
}

// --- databases ----------------------------------------------------------------------------------

/* Another process that opens the directory once it is told to. It begins while this one has no
   threads yet. */
typedef struct Elsewhere {
    pid_t pid;
    int go[2], answer[2];
} Elsewhere;

static void begin_elsewhere(Elsewhere *e, const char *path)
{
    dbaspot_db *other;
    char start;

    assert_int_equal(pipe(e->go), 0);
    assert_int_equal(pipe(e->answer), 0);
    e->pid = fork();
    if (e->pid != 0)
        return;
    if (read(e->go[0], &start, 1) != 1)
        _exit(-1);
    int code = dbaspot_open(path, &other);
    const char *error = dbaspot_open_error();
    if (write(e->answer[1], error, strlen(error)) < 0)
        code = -1;
    _exit(code);
}

static int open_elsewhere(Elsewhere *e, char *message, size_t size)
{
    int status;

    assert_int_equal(write(e->go[1], "!", 1), 1);
    close(e->answer[1]);
    ssize_t length = read(e->answer[0], message, size - 1);
    message[MAX(length, 0)] = '\0';
    close(e->answer[0]);
    close(e->go[0]);
    close(e->go[1]);
    assert_int_equal(waitpid(e->pid, &status, 0), e->pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void one_process_has_a_directory(void **state UNUSED)
{
    char path[] = "/tmp/dbaspot_capi_XXXXXX", command[100], message[500];
    dbaspot_db *first, *second;
    Elsewhere elsewhere;

    assert_non_null(mkdtemp(path));
    begin_elsewhere(&elsewhere, path);
    assert_int_equal(dbaspot_open(path, &first), DBASPOT_OK);
    assert_int_equal(open_elsewhere(&elsewhere, message, sizeof message), DBASPOT_LOCKED);
    assert_non_null(strstr(message, "already in use by another process"));
    assert_int_equal(dbaspot_open(path, &second), DBASPOT_LOCKED);
    assert_null(second);
    dbaspot_close(first);
    assert_int_equal(dbaspot_open(path, &second), DBASPOT_OK);
    dbaspot_close(second);
    snprintf(command, sizeof command, "rm -r %s", path);
    assert_int_equal(system(command), 0);
}

static void settings_are_defaults_of_connections(void **state UNUSED)
{
    const dbaspot_setting settings[] = {{"TimeZone", "Europe/Paris"}, {"threads", "1"}};
    const dbaspot_setting unknown = {"nonsense", "1"}, wrong = {"threads", "many"};
    dbaspot_db *other, *none;
    dbaspot_conn *here = conn;

    assert_int_equal(dbaspot_open_with(":memory:", settings, 2, &other), DBASPOT_OK);
    assert_int_equal(dbaspot_connect(other, &conn), DBASPOT_OK);
    assert_string_equal(answer("SHOW TimeZone"), "Europe/Paris");
    dbaspot_disconnect(conn);
    dbaspot_close(other);
    conn = here;
    assert_int_equal(dbaspot_open_with(":memory:", &unknown, 1, &none), DBASPOT_ERROR);
    assert_non_null(strstr(dbaspot_open_error(), "nonsense"));
    assert_int_equal(dbaspot_open_with(":memory:", &wrong, 1, &none), DBASPOT_ERROR);
    assert_null(none);
}

static void connecting_names_what_is_missing(void **state UNUSED)
{
    dbaspot_conn *none;

    assert_int_equal(dbaspot_connect_to(db, "elsewhere", "postgres", &none), DBASPOT_ERROR);
    assert_string_equal(dbaspot_open_error(), "database \"elsewhere\" does not exist");
    assert_null(none);
}

// --- values -------------------------------------------------------------------------------------

static void values_go_in_and_out_by_type(void **state UNUSED)
{
    dbaspot_stmt *stmt = prepare("SELECT $1::boolean, $2::smallint, $3::integer, $4::bigint,"
                                 " $5::real, $6::double precision, $7::text, $8::bytea, $9::date,"
                                 " $10::timestamptz, $11::uuid, $12::numeric(10,2), $13::integer");
    size_t length;

    assert_int_equal(dbaspot_param_count(stmt), 13);
    assert_int_equal(dbaspot_param_type(stmt, 9), 1082);
    assert_int_equal(dbaspot_param_type(stmt, 14), 0);
    assert_int_equal(dbaspot_bind_bool(stmt, 1, 1), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_int16(stmt, 2, -32768), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_int64(stmt, 3, 2147483647), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_int64(stmt, 4, INT64_MIN), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_float(stmt, 5, 1.5F), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_double(stmt, 6, -0.1), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_text(stmt, 7, "more than twelve bytes", 14), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_blob(stmt, 8, "a\0b", 3), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_date(stmt, 9, 19782), DBASPOT_OK);
    assert_int_equal(dbaspot_bind_timestamp(stmt, 10, 1), DBASPOT_OK);
    assert_int_equal(
        dbaspot_bind_text(stmt, 11, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", DBASPOT_TEXT),
        DBASPOT_OK);
    assert_int_equal(dbaspot_bind_double(stmt, 12, 12.345), DBASPOT_OK);

    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    assert_int_equal(dbaspot_get_int64(stmt, 0), 1);
    assert_int_equal(dbaspot_get_int64(stmt, 1), -32768);
    assert_int_equal(dbaspot_get_int64(stmt, 2), 2147483647);
    assert_true(dbaspot_get_int64(stmt, 3) == INT64_MIN);
    assert_true(dbaspot_get_double(stmt, 4) == 1.5);
    assert_true(dbaspot_get_double(stmt, 5) == -0.1);
    assert_string_equal(dbaspot_get_text(stmt, 6, &length), "more than twel");
    assert_int_equal(length, 14);
    assert_memory_equal(dbaspot_get_blob(stmt, 7, &length), "a\0b", 3);
    assert_int_equal(length, 3);
    assert_string_equal(dbaspot_get_text(stmt, 7, NULL), "\\x610062");
    assert_int_equal(dbaspot_get_date(stmt, 8), 19782);
    assert_string_equal(dbaspot_get_text(stmt, 8, NULL), "2024-02-29");
    assert_int_equal(dbaspot_get_timestamp(stmt, 9), 1);
    assert_string_equal(dbaspot_get_text(stmt, 9, NULL), "1970-01-01 00:00:00.000001+00");
    assert_string_equal(dbaspot_get_text(stmt, 10, NULL), "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11");
    assert_string_equal(dbaspot_get_text(stmt, 11, NULL), "12.35");
    assert_true(dbaspot_get_double(stmt, 11) == 12.35);
    assert_int_equal(dbaspot_get_int64(stmt, 11), 12);
    assert_true(dbaspot_is_null(stmt, 12) && !dbaspot_is_null(stmt, 11));
    assert_null(dbaspot_get_text(stmt, 12, NULL));
    assert_int_equal(dbaspot_get_int64(stmt, 12), 0);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_DONE);
    assert_true(dbaspot_is_null(stmt, 0));
    dbaspot_stmt_free(stmt);
}

static void values_that_do_not_fit_are_refused(void **state UNUSED)
{
    dbaspot_stmt *stmt = prepare("SELECT $1::smallint, $2::date");

    assert_int_equal(dbaspot_bind_int64(stmt, 1, 32768), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22003");
    assert_int_equal(dbaspot_bind_text(stmt, 2, "2023-02-29", DBASPOT_TEXT), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22008");
    assert_int_equal(dbaspot_bind_bool(stmt, 2, 1), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "42804");
    assert_int_equal(dbaspot_bind_text(stmt, 2, "\xff", 1), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22021");
    assert_int_equal(dbaspot_bind_null(stmt, 0), DBASPOT_ERROR);
    assert_int_equal(dbaspot_bind_null(stmt, 3), DBASPOT_ERROR);
    assert_string_equal(dbaspot_errmsg(conn), "there is no parameter $3");
    dbaspot_stmt_free(stmt);
}

static void now_is_read_when_it_is_bound(void **state UNUSED)
{
    run("CREATE TABLE earlier AS SELECT now() AS at");
    dbaspot_stmt *stmt = prepare("SELECT 'now' > at, $1::timestamptz > 'now' FROM earlier");

    assert_int_equal(dbaspot_bind_text(stmt, 1, "now", DBASPOT_TEXT), DBASPOT_OK);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    assert_int_equal(dbaspot_get_int64(stmt, 0), 1);
    assert_int_equal(dbaspot_get_int64(stmt, 1), 1);
    dbaspot_stmt_free(stmt);
}

static void names_of_relations_are_read_from_a_stream(void **state UNUSED)
{
    dbaspot_stmt *stmt = prepare("SELECT 'pg_class'::regclass, $1::regtype");

    assert_int_equal(dbaspot_bind_text(stmt, 1, "integer", DBASPOT_TEXT), DBASPOT_OK);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    assert_string_equal(dbaspot_get_text(stmt, 0, NULL), "pg_class");
    assert_string_equal(dbaspot_get_text(stmt, 1, NULL), "integer");
    dbaspot_stmt_free(stmt);
}

// --- running ------------------------------------------------------------------------------------

static void a_statement_runs_again_with_new_values(void **state UNUSED)
{
    run("CREATE TABLE again (id integer PRIMARY KEY, name text)");
    dbaspot_stmt *insert = prepare("INSERT INTO again VALUES ($1, $2)");
    dbaspot_stmt *get = prepare("SELECT name FROM again WHERE id = $1");

    dbaspot_bind_text(insert, 2, "one name for all, longer than twelve", DBASPOT_TEXT);
    for (int i = 0; i < 100; i++) {
        dbaspot_bind_int32(insert, 1, i);
        assert_int_equal(dbaspot_step(insert), DBASPOT_DONE);
        assert_int_equal(dbaspot_changes(insert), 1);
    }
    for (int i = 0; i < 101; i++) {
        dbaspot_bind_int64(get, 1, i);
        assert_int_equal(dbaspot_step(get), i < 100 ? DBASPOT_ROW : DBASPOT_DONE);
        if (i < 100)
            assert_string_equal(dbaspot_get_text(get, 0, NULL),
                                "one name for all, longer than twelve");
        dbaspot_reset(get);
    }
    dbaspot_bind_int32(insert, 1, 7);
    assert_int_equal(dbaspot_step(insert), DBASPOT_CONSTRAINT);
    assert_string_equal(dbaspot_sqlstate(conn), "23505");
    dbaspot_bind_int32(insert, 1, 100);
    assert_int_equal(dbaspot_step(insert), DBASPOT_DONE);
    run("ALTER TABLE again ADD COLUMN more integer");
    dbaspot_bind_int32(get, 1, 100);
    assert_int_equal(dbaspot_step(get), DBASPOT_ROW);
    dbaspot_stmt_free(insert);
    dbaspot_stmt_free(get);
    assert_string_equal(answer("SELECT count(*) FROM again"), "101");
}

static const char *text_of(dbaspot_stmt *stmt, const char *key)
{
    static char text[100];
    const char *value;

    dbaspot_reset(stmt);
    assert_int_equal(dbaspot_bind_text(stmt, 1, key, DBASPOT_TEXT), DBASPOT_OK);
    int code = dbaspot_step(stmt);
    value = code == DBASPOT_ROW    ? dbaspot_get_text(stmt, 0, NULL)
            : code == DBASPOT_DONE ? "-"
                                   : "?";
    snprintf(text, sizeof text, "%s", value ? value : "(null)");
    return text;
}

static void rows_by_key_follow_all_changes(void **state UNUSED)
{
    run("CREATE TABLE keyed (a text, b integer, c text UNIQUE, PRIMARY KEY (b, a))");
    run("INSERT INTO keyed VALUES ('a key of 20 letters.', 1, 'unique'), ('x', 1, NULL)");
    dbaspot_stmt *by_key = prepare("SELECT c FROM keyed WHERE a = $1 AND b = 1");
    dbaspot_stmt *by_index = prepare("SELECT a FROM keyed WHERE c = $1");

    assert_string_equal(text_of(by_key, "a key of 20 letters."), "unique");
    assert_string_equal(text_of(by_key, "x"), "(null)");
    assert_string_equal(text_of(by_key, NULL), "-");
    assert_string_equal(text_of(by_index, "unique"), "a key of 20 letters.");
    assert_string_equal(text_of(by_index, "another"), "-");
    run("UPDATE keyed SET c = 'changed' WHERE a = 'x'");
    assert_string_equal(text_of(by_key, "x"), "changed");
    assert_string_equal(text_of(by_index, "changed"), "x");
    run("BEGIN");
    run("DELETE FROM keyed WHERE a = 'x'");
    assert_string_equal(text_of(by_key, "x"), "-");
    run("ROLLBACK");
    assert_string_equal(text_of(by_key, "x"), "changed");
    run("ALTER TABLE keyed ADD COLUMN d integer DEFAULT 1");
    assert_string_equal(text_of(by_key, "x"), "changed");
    run("TRUNCATE keyed");
    assert_string_equal(text_of(by_key, "x"), "-");
    run("DROP TABLE keyed");
    assert_string_equal(text_of(by_key, "x"), "?");
    assert_string_equal(dbaspot_sqlstate(conn), "42P01");
    dbaspot_stmt_free(by_key);
    dbaspot_stmt_free(by_index);
}

static void a_row_outlives_the_file_it_came_from(void **state UNUSED)
{
    char path[] = "/tmp/dbaspot_capi_XXXXXX", command[100];
    dbaspot_db *in_memory = db;
    dbaspot_conn *before = conn;

    assert_non_null(mkdtemp(path));
    assert_int_equal(dbaspot_open(path, &db), DBASPOT_OK);
    assert_int_equal(dbaspot_connect(db, &conn), DBASPOT_OK);
    run("CREATE TABLE filed (k int PRIMARY KEY, v text)");
    run("INSERT INTO filed SELECT g, 'the text of row ' || g FROM generate_series(1, 100000) g");
    run("VACUUM filed");
    assert_string_equal(answer("SELECT max(length(v)) FROM filed"), "22"); /* caches the column */
    dbaspot_stmt *stmt = prepare("SELECT v FROM filed WHERE k = 500");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    run("UPDATE filed SET v = 'another'");
    run("VACUUM filed");
    assert_string_equal(answer("SELECT count(*) FROM dbaspot.files"), "1");
    assert_string_equal(dbaspot_get_text(stmt, 0, NULL), "the text of row 500");
    dbaspot_stmt_free(stmt);
    close_db(NULL);
    db = in_memory;
    conn = before;
    snprintf(command, sizeof command, "rm -r '%s'", path);
    assert_int_equal(system(command), 0);
}

static void a_prepared_insert_computes_each_row_once(void **state UNUSED)
{
    run("CREATE SEQUENCE drawn; CREATE TABLE twice (a bigint, b bigint); CREATE TABLE bare ()");
    dbaspot_stmt *shared =
        prepare("INSERT INTO twice SELECT n, n FROM (SELECT nextval('drawn') n) s");
    dbaspot_stmt *empty = prepare("INSERT INTO bare SELECT FROM generate_series(1, 3)");

    run("BEGIN");
    for (int i = 0; i < 4; i++) {
        assert_int_equal(dbaspot_step(shared), DBASPOT_DONE);
        assert_int_equal(dbaspot_step(empty), DBASPOT_DONE);
    }
    run("COMMIT");
    assert_string_equal(answer("SELECT sum(a) || ' ' || sum(b) FROM twice"), "10 10");
    assert_string_equal(answer("SELECT count(*) FROM bare"), "12");
    dbaspot_stmt_free(shared);
    dbaspot_stmt_free(empty);
}

static void rows_are_inserted_in_a_block(void **state UNUSED)
{
    run("CREATE SEQUENCE numbers");
    run("CREATE TABLE filled (id integer PRIMARY KEY, a numeric(10,2), b varchar(5) CHECK (b <> "
        "'no'),"
        " c integer DEFAULT nextval('numbers'), d text UNIQUE)");
    dbaspot_stmt *stmt = prepare("INSERT INTO filled (id, a, b, d) VALUES ($1, $2, $3, $4)");

    run("BEGIN");
    for (int i = 0; i < 1000; i++) {
        char text[40];
        snprintf(text, sizeof text, "a text longer than a view %d", i);
        dbaspot_bind_int32(stmt, 1, i);
        dbaspot_bind_double(stmt, 2, 0.125);
        dbaspot_bind_text(stmt, 3, i % 2 ? "yes" : NULL, DBASPOT_TEXT);
        dbaspot_bind_text(stmt, 4, text, DBASPOT_TEXT);
        assert_int_equal(dbaspot_step(stmt), DBASPOT_DONE);
        assert_int_equal(dbaspot_changes(stmt), 1);
        if (i == 500)
            run("SAVEPOINT half");
    }
    assert_string_equal(answer("SELECT count(*) || ' ' || sum(a) || ' ' || count(b) || ' ' ||"
                               " max(c) || ' ' || max(d) FROM filled"),
                        "1000 130.00 500 1000 a text longer than a view 999");
    run("ROLLBACK TO half");
    run("ALTER TABLE filled ADD COLUMN e integer DEFAULT 7");
    dbaspot_bind_text(stmt, 4, "another", DBASPOT_TEXT);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_DONE);
    run("COMMIT");
    assert_string_equal(answer("SELECT count(*) || ' ' || sum(e) FROM filled"), "502 3514");
    run("BEGIN");
    dbaspot_bind_int32(stmt, 1, 2000);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_CONSTRAINT);
    assert_non_null(strstr(dbaspot_errmsg(conn), "filled_d_key"));
    assert_int_equal(dbaspot_transaction_state(conn), 'E');
    run("ROLLBACK");
    run("BEGIN READ ONLY");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "25006");
    run("ROLLBACK");
    dbaspot_bind_text(stmt, 3, "no", DBASPOT_TEXT);
    dbaspot_bind_text(stmt, 4, "new", DBASPOT_TEXT);
    run("BEGIN");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_CONSTRAINT);
    assert_string_equal(dbaspot_sqlstate(conn), "23514");
    run("ROLLBACK");
    dbaspot_stmt_free(stmt);
}

/* It has lost to another connection and is run again: with what the short way has inserted. */
static void a_repeated_transaction_is_whole(void **state UNUSED)
{
    dbaspot_conn *own = conn, *other;
    dbaspot_stmt *insert;

    run("CREATE TABLE repeated (id int PRIMARY KEY, v int); INSERT INTO repeated VALUES (1, 0);"
        "SET dbaspot.retry = on; SET dbaspot.concurrency = optimistic");
    assert_int_equal(dbaspot_connect(db, &other), DBASPOT_OK);
    insert = prepare("INSERT INTO repeated VALUES ($1, 0)");
    run("BEGIN ISOLATION LEVEL REPEATABLE READ");
    for (int id = 2; id < 5; id++) {
        dbaspot_bind_int32(insert, 1, id);
        assert_int_equal(dbaspot_step(insert), DBASPOT_DONE);
    }
    run("UPDATE repeated SET v = v + 1 WHERE id = 1");
    conn = other;
    run("UPDATE repeated SET v = v + 10 WHERE id = 1");
    conn = own;
    run("COMMIT; SET dbaspot.retry = off; RESET dbaspot.concurrency");
    assert_string_equal(answer("SELECT count(*) || ' ' || sum(v) FROM repeated"), "4 11");
    dbaspot_stmt_free(insert);
    dbaspot_disconnect(other);
}

static void prepared_statements_follow_role_and_search_path(void **state UNUSED)
{
    run("CREATE ROLE low; CREATE SCHEMA other; CREATE TABLE own (a int PRIMARY KEY);"
        "CREATE TABLE other.own (a int PRIMARY KEY); INSERT INTO own VALUES (1)");
    dbaspot_stmt *stmt = prepare("SELECT a FROM own WHERE a = 1");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_reset(stmt);
    run("SET search_path = other");
    for (int i = 0; i < 2; i++) { /* replanned, then on the point path */
        assert_int_equal(dbaspot_step(stmt), DBASPOT_DONE);
        dbaspot_reset(stmt);
    }
    run("RESET search_path; SET ROLE low");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "42501");
    dbaspot_stmt_free(stmt);
    run("RESET ROLE");
}

static void all_kinds_of_statements_can_be_prepared(void **state UNUSED)
{
    static const char *const texts[] = {"BEGIN",
                                        "CREATE TABLE kinds (a integer)",
                                        "INSERT INTO kinds VALUES (1), (2)",
                                        "COMMIT",
                                        "",
                                        "-- nothing"};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        dbaspot_stmt *stmt = prepare(texts[i]);
        assert_int_equal(dbaspot_step(stmt), DBASPOT_DONE);
        assert_int_equal(dbaspot_transaction_state(conn), i < 3 ? 'T' : 'I');
        dbaspot_stmt_free(stmt);
    }
    dbaspot_stmt *stmt = prepare("UPDATE kinds SET a = a + 1 RETURNING a");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_stmt_free(stmt); /* the change was made before its first row */
    assert_string_equal(answer("SELECT sum(a) FROM kinds"), "5");
    stmt = prepare("EXPLAIN SELECT * FROM kinds");
    assert_string_equal(dbaspot_stmt_column_name(stmt, 0), "QUERY PLAN");
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_stmt_free(stmt);
}

static int64_t sum_rest(dbaspot_stmt *stmt)
{
    int64_t sum = 0;

    while (dbaspot_step(stmt) == DBASPOT_ROW)
        sum += dbaspot_get_int64(stmt, 0);
    assert_string_equal(dbaspot_errmsg(conn), "");
    return sum;
}

static void long_results_stream(void **state UNUSED)
{
    dbaspot_stmt *stmt = prepare("SELECT i, 'a row' FROM generate_series(1, 1000000) AS i");

    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    assert_int_equal(dbaspot_get_int64(stmt, 0), 1);
    assert_int_equal(dbaspot_bind_null(stmt, 1), DBASPOT_ERROR);
    dbaspot_reset(stmt);
    assert_int_equal(sum_rest(stmt), INT64_C(1000000) * 1000001 / 2);
    assert_int_equal(dbaspot_changes(stmt), 1000000);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_stmt_free(stmt);
}

static void a_connection_is_used_while_rows_are_read(void **state UNUSED)
{
    run("CREATE TABLE busy (id integer PRIMARY KEY, n integer)");
    run("INSERT INTO busy SELECT i, 1 FROM generate_series(1, 100000) AS i");
    run("BEGIN");
    dbaspot_stmt *rows = prepare("SELECT id, n FROM busy");
    assert_int_equal(dbaspot_step(rows), DBASPOT_ROW);
    run("UPDATE busy SET n = 2");
    int64_t count = 1, sum = dbaspot_get_int64(rows, 1);
    while (dbaspot_step(rows) == DBASPOT_ROW) {
        sum += dbaspot_get_int64(rows, 1);
        count++;
    }
    assert_int_equal(count, 100000);
    assert_int_equal(sum, 100000); /* as they were when the query began */

    dbaspot_stmt_free(rows);

    run("SET dbaspot.result_memory = '1MB'");
    rows = prepare("SELECT id, n FROM busy, generate_series(1, 20) AS i");
    assert_int_equal(dbaspot_step(rows), DBASPOT_ROW);
    run("UPDATE busy SET n = 3 WHERE id = 1");
    int code;
    while ((code = dbaspot_step(rows)) == DBASPOT_ROW)
        continue;
    assert_int_equal(code, DBASPOT_OUT_OF_SPACE);
    assert_int_equal(dbaspot_transaction_state(conn), 'T');
    assert_int_equal(dbaspot_step(rows), DBASPOT_ROW);
    dbaspot_reset(rows); /* leaves the transaction alone */
    assert_int_equal(dbaspot_transaction_state(conn), 'T');
    run("COMMIT");
    run("RESET dbaspot.result_memory");
    dbaspot_stmt_free(rows);
    assert_string_equal(answer("SELECT sum(n) FROM busy"), "200001");
}

static void errors_tell_their_story(void **state UNUSED)
{
    dbaspot_stmt *stmt;

    assert_int_equal(dbaspot_prepare(conn, "SELECT nothing", DBASPOT_TEXT, &stmt), DBASPOT_ERROR);
    assert_null(stmt);
    assert_string_equal(dbaspot_sqlstate(conn), "42703");
    assert_string_equal(dbaspot_errmsg(conn), "column \"nothing\" does not exist");
    assert_int_equal(dbaspot_errposition(conn), 8);
    stmt = prepare("SELECT 1 / (100000 - i) FROM generate_series(1, 200000) AS i");
    int code;
    while ((code = dbaspot_step(stmt)) == DBASPOT_ROW)
        continue;
    assert_int_equal(code, DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22012");
    dbaspot_stmt_free(stmt);
    assert_string_equal(dbaspot_sqlstate(conn), "00000");
}

static void a_kept_result_has_a_budget(void **state UNUSED)
{
    dbaspot_result *result;

    run("SET dbaspot.result_memory = '1MB'");
    assert_int_equal(dbaspot_query(conn, "SELECT i FROM generate_series(1, 1000000) AS i", &result),
                     DBASPOT_OUT_OF_SPACE);
    assert_null(result);
    assert_non_null(strstr(dbaspot_errhint(conn), "dbaspot_step"));
    run("RESET dbaspot.result_memory");
}

static void a_result_is_found_by_row_and_column(void **state UNUSED)
{
    dbaspot_result *result;

    assert_int_equal(dbaspot_query(conn,
                                   "SELECT i, nullif(i % 10, 0) AS tens, '' FROM"
                                   " generate_series(0, 9999) AS i",
                                   &result),
                     DBASPOT_OK);
    assert_int_equal(dbaspot_rows(result), 10000);
    assert_string_equal(dbaspot_column_name(result, 1), "tens");
    assert_string_equal(dbaspot_tag(result), "SELECT 10000");
    for (int i = 0; i < 10000; i++) {
        assert_int_equal(strtol(dbaspot_value(result, (uint64_t)i, 0), NULL, 10), i);
        assert_true((dbaspot_value(result, (uint64_t)i, 1) == NULL) == (i % 10 == 0));
        assert_string_equal(dbaspot_value(result, (uint64_t)i, 2), "");
    }
    assert_null(dbaspot_value(result, 10000, 0));
    dbaspot_result_free(result);
}

// --- callbacks ----------------------------------------------------------------------------------

static void keep_notice(void *arg, const char *severity, const char *message)
{
    snprintf(arg, 200, "%s: %s", severity, message);
}

static void handles_are_freed_in_any_order(void **state UNUSED)
{
    dbaspot_db *other;
    dbaspot_conn *first;
    dbaspot_stmt *stmt;
    dbaspot_appender *appender;

    assert_int_equal(dbaspot_open(":memory:", &other), DBASPOT_OK);
    assert_int_equal(dbaspot_connect(other, &first), DBASPOT_OK);
    dbaspot_query(first, "CREATE TABLE t (a integer)", NULL);
    dbaspot_appender_open(first, NULL, "t", &appender);
    dbaspot_query(first, "BEGIN", NULL);
    dbaspot_prepare(first, "SELECT i FROM generate_series(1, 1000000) AS i", DBASPOT_TEXT, &stmt);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_close(other);
    dbaspot_disconnect(first);
    assert_int_equal(dbaspot_step(stmt), DBASPOT_ROW);
    dbaspot_stmt_free(stmt);
    assert_int_equal(dbaspot_appender_close(appender), DBASPOT_OK);
    assert_int_equal(dbaspot_step(NULL), DBASPOT_ERROR);
    assert_int_equal(dbaspot_bind_int32(NULL, 1, 1), DBASPOT_ERROR);
}

static void notices_are_told(void **state UNUSED)
{
    char text[200] = "";

    dbaspot_on_notice(conn, keep_notice, text);
    run("DROP TABLE IF EXISTS never_made");
    assert_string_equal(text, "NOTICE: table \"never_made\" does not exist, skipping");
    dbaspot_on_notice(conn, NULL, NULL);
}

#define ENDLESS "SELECT count(*) FROM generate_series(1, 1000000000000) AS i"

static int stop_at_once(void *arg, double seconds)
{
    assert_true(seconds > 0);
    return ++*(int *)arg == 2;
}

static void progress_can_cancel(void **state UNUSED)
{
    int calls = 0;

    dbaspot_on_progress(conn, stop_at_once, &calls);
    assert_int_equal(dbaspot_query(conn, ENDLESS, NULL), DBASPOT_CANCELED);
    assert_int_equal(calls, 2);
    dbaspot_stmt *stmt = prepare(ENDLESS);
    calls = 0;
    assert_int_equal(dbaspot_step(stmt), DBASPOT_CANCELED);
    assert_string_equal(dbaspot_sqlstate(conn), "57014");
    dbaspot_stmt_free(stmt);
    assert_string_equal(answer("SELECT 1"), "1");
    dbaspot_on_progress(conn, NULL, NULL);
}

static int note_progress(void *arg, double seconds UNUSED)
{
    double done = dbaspot_progress(conn);

    if (done <= *(double *)arg) /* it may not have begun */
        return 0;
    assert_true(done < 1);
    bool grows = *(double *)arg > 0;
    *(double *)arg = done;
    return grows;
}

static void progress_grows(void **state UNUSED)
{
    double done = 0;

    run("CREATE TABLE long_one AS SELECT i % 160 AS a, md5(i::text) AS b FROM "
        "generate_series(1, 400000) AS i");
    assert_true(dbaspot_progress(conn) < 0);
    dbaspot_on_progress(conn, note_progress, &done);
    assert_int_equal(dbaspot_query(conn,
                                   "SELECT count(*) FROM long_one JOIN long_one u USING (a) WHERE "
                                   "long_one.b > u.b",
                                   NULL),
                     DBASPOT_CANCELED);
    dbaspot_on_progress(conn, NULL, NULL);
    run("DROP TABLE long_one");
}

/* On a busy machine a short limit could strike the RESET too, so the connection ends with it. */
static dbaspot_conn *connect_with(const char *setting)
{
    dbaspot_conn *limited;

    assert_int_equal(dbaspot_connect(db, &limited), DBASPOT_OK);
    assert_int_equal(dbaspot_query(limited, setting, NULL), DBASPOT_OK);
    return limited;
}

static void time_limits_hold_without_a_server(void **state UNUSED)
{
    dbaspot_conn *limited = connect_with("SET statement_timeout = '50ms'");

    assert_int_equal(dbaspot_query(limited, ENDLESS, NULL), DBASPOT_CANCELED);
    assert_string_equal(dbaspot_errmsg(limited), "canceling statement due to statement timeout");
    dbaspot_disconnect(limited);
    assert_int_equal(dbaspot_query(conn, "SET statement_timeout = 50; " ENDLESS, NULL),
                     DBASPOT_CANCELED);
    assert_string_equal(answer("SHOW statement_timeout"), "0");
    limited = connect_with("SET transaction_timeout = 200");
    assert_int_not_equal(dbaspot_query(limited, ENDLESS, NULL), DBASPOT_OK);
    assert_non_null(strstr(dbaspot_errmsg(limited), "transaction timeout"));
    dbaspot_disconnect(limited);
}

static void preparing_has_a_time_limit(void **state UNUSED)
{
    dbaspot_stmt *stmt;
    StrBuf sql = {0};

    run("CREATE TABLE joined (a int)");
    strbuf_append_c(&sql, "SELECT FROM joined t0");
    for (int i = 1; i < 120; i++) {
        strbuf_printf(&sql, " JOIN joined t%d ON true", i);
        for (int k = 0; k < i; k++)
            strbuf_printf(&sql, " AND t%d.a <> t%d.a", i, k);
    }
    dbaspot_conn *limited = connect_with("SET statement_timeout = 20");
    assert_int_equal(dbaspot_prepare(limited, strbuf_c(&sql), sql.len, &stmt), DBASPOT_CANCELED);
    assert_string_equal(dbaspot_errmsg(limited), "canceling statement due to statement timeout");
    dbaspot_disconnect(limited);
    run("DROP TABLE joined");
    strbuf_free(&sql);
}

static _Atomic bool cancelled;

static void cancel_until_done(void *arg UNUSED)
{
    while (!atomic_load(&cancelled)) {
        dbaspot_cancel(conn);
        thread_yield();
    }
}

/* Preparing can be cancelled too, so it comes first. A failed assertion would leave the thread. */
static void another_thread_cancels(void **state UNUSED)
{
    dbaspot_stmt *stmt = prepare("SELECT i FROM generate_series(1, 1000000000000) AS i");
    Thread thread = {0};
    int step_code;
    Ctx ctx;

    ctx_init(&ctx);
    atomic_store(&cancelled, false);
    assert_int_equal(thread_start(&ctx, &thread, "cancel", cancel_until_done, NULL), OK);
    int query_code = dbaspot_query(conn, ENDLESS, NULL);
    while ((step_code = dbaspot_step(stmt)) == DBASPOT_ROW)
        continue;
    atomic_store(&cancelled, true);
    thread_join(&thread);
    dbaspot_stmt_free(stmt);
    assert_int_equal(query_code, DBASPOT_CANCELED);
    assert_int_equal(step_code, DBASPOT_CANCELED);
    assert_string_equal(answer("SELECT 2"), "2");
}

static void insert_many(void *arg)
{
    const char *sql = arg;

    for (int i = 0; i < 200; i++)
        assert_int_equal(dbaspot_query(conn, sql, NULL), DBASPOT_OK);
}

static void threads_share_a_connection(void **state UNUSED)
{
    Thread threads[3] = {0};
    Ctx ctx;

    ctx_init(&ctx);
    run("CREATE TABLE shared (a integer)");
    for (size_t i = 0; i < ARRAY_COUNT(threads); i++)
        assert_int_equal(
            thread_start(&ctx, &threads[i], "insert", insert_many, "INSERT INTO shared VALUES (1)"),
            OK);
    for (size_t i = 0; i < ARRAY_COUNT(threads); i++)
        thread_join(&threads[i]);
    assert_string_equal(answer("SELECT count(*) FROM shared"), "600");
}

// --- appending ----------------------------------------------------------------------------------

static void rows_are_appended(void **state UNUSED)
{
    dbaspot_appender *appender;

    run("CREATE TABLE many (id bigint PRIMARY KEY, name varchar(20), price numeric(10,2), day date,"
        " at timestamp, ok boolean, raw bytea)");
    assert_int_equal(dbaspot_appender_open(conn, "public", "many", &appender), DBASPOT_OK);
    for (int i = 0; i < 100000; i++) {
        assert_int_equal(dbaspot_append_int64(appender, i), DBASPOT_OK);
        if (i % 2)
            dbaspot_append_null(appender);
        else
            dbaspot_append_text(appender, "a name of 18 bytes", DBASPOT_TEXT);
        dbaspot_append_double(appender, 0.25);
        dbaspot_append_date(appender, i % 1000);
        dbaspot_append_timestamp(appender, i);
        dbaspot_append_bool(appender, i % 3 == 0);
        dbaspot_append_blob(appender, "\0\1", 2);
        assert_int_equal(dbaspot_append_row(appender), DBASPOT_OK);
    }
    assert_int_equal(dbaspot_appender_close(appender), DBASPOT_OK);
    assert_string_equal(
        answer("SELECT count(*) || ' ' || count(name) || ' ' || sum(price) || ' ' ||"
               " max(day) || ' ' || max(at) || ' ' || count(*) FILTER (WHERE ok) ||"
               " ' ' || min(raw::text) FROM many"),
        "100000 50000 25000.00 1972-09-26 1970-01-01 00:00:00.099999 33334 \\x0001");
}

static void an_appender_says_what_is_wrong(void **state UNUSED)
{
    dbaspot_appender *appender;

    run("CREATE TABLE strict (a smallint PRIMARY KEY, b varchar(3) NOT NULL)");
    assert_int_equal(dbaspot_appender_open(conn, NULL, "nowhere", &appender), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "42P01");
    assert_null(appender);
    assert_int_equal(dbaspot_appender_open(conn, NULL, "strict", &appender), DBASPOT_OK);
    assert_int_equal(dbaspot_append_int64(appender, 70000), DBASPOT_ERROR);
    assert_int_equal(dbaspot_append_int64(appender, 1), DBASPOT_OK);
    assert_int_equal(dbaspot_append_text(appender, "long", DBASPOT_TEXT), DBASPOT_ERROR);
    assert_string_equal(dbaspot_sqlstate(conn), "22001");
    assert_int_equal(dbaspot_append_row(appender), DBASPOT_ERROR);
    for (int i = 0; i < 2; i++) {
        dbaspot_append_int64(appender, 1);
        dbaspot_append_text(appender, "abc", 3);
        assert_int_equal(dbaspot_append_bool(appender, 1), DBASPOT_ERROR);
        assert_int_equal(dbaspot_append_row(appender), DBASPOT_OK);
    }
    assert_int_equal(dbaspot_appender_flush(appender), DBASPOT_CONSTRAINT);
    run("BEGIN");
    dbaspot_append_int64(appender, 2);
    dbaspot_append_text(appender, "xyz", 3);
    dbaspot_append_row(appender);
    assert_int_equal(dbaspot_appender_close(appender), DBASPOT_OK);
    assert_string_equal(answer("SELECT a FROM strict"), "2");
    run("ROLLBACK");
    assert_string_equal(answer("SELECT count(*) FROM strict"), "0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connecting_names_what_is_missing),
        cmocka_unit_test(settings_are_defaults_of_connections),
        cmocka_unit_test(values_go_in_and_out_by_type),
        cmocka_unit_test(values_that_do_not_fit_are_refused),
        cmocka_unit_test(now_is_read_when_it_is_bound),
        cmocka_unit_test(names_of_relations_are_read_from_a_stream),
        cmocka_unit_test(a_statement_runs_again_with_new_values),
        cmocka_unit_test(rows_by_key_follow_all_changes),
        cmocka_unit_test(a_row_outlives_the_file_it_came_from),
        cmocka_unit_test(rows_are_inserted_in_a_block),
        cmocka_unit_test(a_prepared_insert_computes_each_row_once),
        cmocka_unit_test(a_repeated_transaction_is_whole),
        cmocka_unit_test(prepared_statements_follow_role_and_search_path),
        cmocka_unit_test(all_kinds_of_statements_can_be_prepared),
        cmocka_unit_test(long_results_stream),
        cmocka_unit_test(a_connection_is_used_while_rows_are_read),
        cmocka_unit_test(errors_tell_their_story),
        cmocka_unit_test(a_kept_result_has_a_budget),
        cmocka_unit_test(a_result_is_found_by_row_and_column),
        cmocka_unit_test(handles_are_freed_in_any_order),
        cmocka_unit_test(notices_are_told),
        cmocka_unit_test(progress_can_cancel),
        cmocka_unit_test(progress_grows),
        cmocka_unit_test(time_limits_hold_without_a_server),
        cmocka_unit_test(preparing_has_a_time_limit),
        cmocka_unit_test(another_thread_cancels),
        cmocka_unit_test(threads_share_a_connection),
        cmocka_unit_test(rows_are_appended),
        cmocka_unit_test(an_appender_says_what_is_wrong),
    };
    const struct CMUnitTest alone[] = {cmocka_unit_test(one_process_has_a_directory)};

    return cmocka_run_group_tests(alone, NULL, NULL) +
           cmocka_run_group_tests(tests, open_db, close_db);
}
