// SPDX-License-Identifier: Apache-2.0
//
// Parquet files that are read again and again: their columns are kept, the rows stay the same, and
// a file that was changed is read anew. The clock is an hour ahead, as a file that has just changed
// is not kept.
#include "dbaspot.h"

#include "base/base.h"
#include "os/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define SECONDS_AHEAD 3600
#define TURNS         4 /* the second one keeps columns */

/* More than a row group, with NULLs, texts of few values and of many, and wide numbers. */
#define ROWS                                                                          \
    "SELECT n AS id, n %% 7 AS few, 'kind ' || n %% 5 AS kind, 'note ' || n AS note," \
    " CASE WHEN n %% 3 > 0 THEN n * %d.25 END AS price FROM generate_series(1, %d) n"

static dbaspot_db *db;
static dbaspot_conn *conn;
static char directory[] = "/tmp/dbaspot-outside-XXXXXX";
static char path[64];

static int64_t clock_ns(clockid_t id)
{
    struct timespec now;

    clock_gettime(id, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static int64_t wall_us(void *arg UNUSED)
{
    return clock_ns(CLOCK_REALTIME) / 1000 + (int64_t)SECONDS_AHEAD * 1000000;
}

static int64_t mono_ns(void *arg UNUSED)
{
    return clock_ns(CLOCK_MONOTONIC);
}

static const ClockSource ahead = {wall_us, mono_ns, NULL};

static int open_db(void **state UNUSED)
{
    clock_set_source(&ahead);
    if (!mkdtemp(directory) || dbaspot_open(":memory:", &db) || dbaspot_connect(db, &conn))
        return 1;
    snprintf(path, sizeof path, "%s/rows.parquet", directory);
    return 0;
}

static int close_db(void **state UNUSED)
{
    dbaspot_disconnect(conn);
    dbaspot_close(db);
    clock_set_source(NULL);
    return unlink(path) || rmdir(directory);
}

static dbaspot_result *run(const char *sql)
{
    dbaspot_result *result;

    if (dbaspot_query(conn, sql, &result) != 0)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    return result;
}

static void write_file(int factor, int rows)
{
    char source[512], sql[1024];

    snprintf(source, sizeof source, ROWS, factor, rows);
    snprintf(sql, sizeof sql, "COPY (%s) TO '%s' (FORMAT parquet)", source, path);
    dbaspot_result_free(run(sql));
    snprintf(sql, sizeof sql, "DROP TABLE IF EXISTS expected; CREATE TABLE expected AS %s", source);
    dbaspot_result_free(run(sql));
}

/* One row of one text, which the table of the same rows must give, too. */
static void check(const char *query)
{
    char sql[1024], file[128];

    snprintf(file, sizeof file, "read_parquet('%s')", path);
    snprintf(sql, sizeof sql, query, "expected");
    dbaspot_result *expected = run(sql);
    snprintf(sql, sizeof sql, query, file);
    for (int turn = 0; turn < TURNS; turn++) {
        dbaspot_result *found = run(sql);
        assert_string_equal(dbaspot_value(found, 0, 0), dbaspot_value(expected, 0, 0));
        dbaspot_result_free(found);
    }
    dbaspot_result_free(expected);
}

static void check_all(void)
{
    static const char *const queries[] = {
        "SELECT row(count(*), sum(id), sum(few), count(price), sum(price), max(note))::text"
        " FROM %s t",
        "SELECT row(count(*), sum(id), min(note), max(note), sum(price))::text FROM %s t"
        " WHERE few = 3 AND id > 1000 AND kind = 'kind 2'",
        "SELECT string_agg(note || coalesce(price::text, '-'), ',' ORDER BY id)::text FROM %s t"
        " WHERE note IN ('note 5', 'note 100000', 'note 130001')",
        "SELECT string_agg(kind || n, ',' ORDER BY kind) FROM"
        " (SELECT kind, count(price) AS n FROM %s t GROUP BY kind) g",
        "SELECT row(count(*), sum(price), max(note))::text FROM %s t"
        " JOIN (VALUES (17), (70000), (125000)) v(k) ON id = k",
    };

    for (size_t i = 0; i < ARRAY_COUNT(queries); i++)
        check(queries[i]);
}

static uint64_t cached_chunks_read(void)
{
    dbaspot_result *result = run("SELECT cache_hits FROM dbaspot.storage");
    uint64_t hits = strtoull(dbaspot_value(result, 0, 0), NULL, 10);

    dbaspot_result_free(result);
    return hits;
}

static void columns_are_kept(void **state UNUSED)
{
    write_file(1, 140000);
    uint64_t before = cached_chunks_read();
    check_all();
    assert_true(cached_chunks_read() > before);
}

static void changed_files_are_read_anew(void **state UNUSED)
{
    write_file(2, 140001);
    check_all();
    write_file(3, 100);
    check_all();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(columns_are_kept),
        cmocka_unit_test(changed_files_are_read_anew),
    };

    return cmocka_run_group_tests_name("api/outside", tests, open_db, close_db);
}
