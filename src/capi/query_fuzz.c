// SPDX-License-Identifier: Apache-2.0
//
// Any text as SQL, through the whole of parsing, binding, planning and running, on a small database
// in memory. It may fail in any way, but the connection must go on. What a text commits stays for
// those after it, until the database is made anew. The user is no superuser: no files are touched.
#include "dbaspot.h"

#include "base/scope.h"
#include "base/str.h"

#include <ctype.h>

#define RUNS_MAX 2000

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static const char tables[] =
    "CREATE ROLE guest LOGIN CREATEDB; GRANT ALL ON SCHEMA public TO guest;"
    "SET SESSION AUTHORIZATION guest;"
    "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');"
    "CREATE DOMAIN small AS int CHECK (value < 100);"
    "CREATE TABLE t (a int PRIMARY KEY, b text, c numeric(10,2), d date, e timestamptz);"
    "INSERT INTO t SELECT i, 'row ' || i % 7, i / 3.0, date '2024-01-01' + i, "
    "timestamptz '2024-01-01 00:00+00' + i * interval '1 hour' FROM generate_series(1, 100) i;"
    "INSERT INTO t VALUES (0, NULL, NULL, NULL, NULL);"
    "CREATE INDEX ON t (b, d);"
    "CREATE TABLE u (x int REFERENCES t ON DELETE CASCADE, y float8, z int[], m mood, n small);"
    "INSERT INTO u SELECT i, sqrt(i), ARRAY[i, NULL], 'ok', i FROM generate_series(0, 20) i;"
    "INSERT INTO u VALUES (NULL, 'NaN', '{}', NULL, NULL);"
    "CREATE VIEW v AS SELECT b, count(*) AS n, sum(c) AS s FROM t GROUP BY b;"
    "CREATE SEQUENCE s;";

static dbaspot_db *db;

/* On a busy machine the time limit can strike these statements too. */
static void run(dbaspot_conn *conn, const char *sql)
{
    int code;

    while ((code = dbaspot_query(conn, sql, NULL)) == DBASPOT_CANCELED)
        continue;
    ASSERT(code == DBASPOT_OK && "the connection does not go on");
}

static void open_database(void)
{
    static const dbaspot_setting settings[] = {
        {"threads", "1"},       {"memory_limit", "256MB"},         {"work_mem", "16MB"},
        {"lock_timeout", "50"}, {"dbaspot.result_memory", "16MB"},
    };
    dbaspot_conn *conn;
    int code = dbaspot_open_with(":memory:", settings, ARRAY_COUNT(settings), &db);

    ASSERT(code == DBASPOT_OK);
    code = dbaspot_connect(db, &conn);
    ASSERT(code == DBASPOT_OK);
    run(conn, tables);
    dbaspot_disconnect(conn);
}

/* Rows in their text form, which every value must have. */
static void query(dbaspot_conn *conn, const char *text)
{
    dbaspot_result *result = NULL;

    if (dbaspot_query(conn, text, &result) != DBASPOT_OK)
        ASSERT(strlen(dbaspot_sqlstate(conn)) == 5 && dbaspot_errmsg(conn)[0]);
    dbaspot_result_free(result);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    static int runs;
    Scope *scope = scope_open(NULL, "fuzz");
    const char *text = scope_strndup(scope, (const char *)bytes, count);
    dbaspot_conn *conn;

    if (db == NULL)
        open_database();
    int code = dbaspot_connect_to(db, "postgres", "guest", &conn);
    ASSERT(code == DBASPOT_OK);
    run(conn, "SET statement_timeout = 300");
    run(conn, "BEGIN");
    query(conn, text);
    if (dbaspot_transaction_state(conn) != 'I')
        run(conn, "ROLLBACK");
    run(conn, "SELECT 1");
    dbaspot_disconnect(conn);
    if (++runs % RUNS_MAX == 0) {
        dbaspot_close(db);
        db = NULL;
    }
    scope_close(scope);
    return 0;
}

/* Weak, since the replay of the corpus has no libFuzzer. */
__attribute__((weak)) size_t LLVMFuzzerMutate(uint8_t *bytes, size_t count, size_t count_max);
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t count, size_t count_max, unsigned seed);

/* Most changes of bytes end in the parser, so every other one gives a number an edge value. */
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t count, size_t count_max, unsigned seed)
{
    static const char *const edges[] = {
        "0", "0.0", "(-1)", "NULL", "2147483647", "9223372036854775807", "1e308", "'NaN'"};
    Str edge = str_from(edges[seed / 2 % ARRAY_COUNT(edges)]);
    size_t start = seed / 2 / ARRAY_COUNT(edges) % (count + 1);

    while (start < count && !isdigit(bytes[start]))
        start++;
    if (seed % 2 || start == count || count + edge.len > count_max)
        return LLVMFuzzerMutate(bytes, count, count_max);
    size_t end = start;
    while (end < count && isdigit(bytes[end]))
        end++;
    memmove(bytes + start + edge.len, bytes + end, count - end);
    memcpy(bytes + start, edge.ptr, edge.len);
    return count - (end - start) + edge.len;
}
