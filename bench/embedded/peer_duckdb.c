// SPDX-License-Identifier: Apache-2.0
//
// DuckDB by its C interface, which its Python module carries: bench/embedded/run has loaded that
// module, so the functions are found by name. Only what is used is declared.
#include "peer.h"

#include <dlfcn.h>
#include <stdlib.h>

/* duckdb_result: six words, of which the interface's functions know the meaning. */
typedef struct Result {
    uint64_t words[6];
} Result;

typedef struct Functions {
    int (*open)(const char *path, void **db);
    void (*close)(void **db);
    int (*connect)(void *db, void **conn);
    void (*disconnect)(void **conn);
    int (*query)(void *conn, const char *sql, Result *out);
    int (*prepare)(void *conn, const char *sql, void **stmt);
    void (*destroy_prepare)(void **stmt);
    int (*bind_int64)(void *stmt, uint64_t at, int64_t value);
    int (*execute_prepared)(void *stmt, Result *out);
    int64_t (*value_int64)(Result *result, uint64_t column, uint64_t row);
    uint64_t (*row_count)(Result *result);
    void (*destroy_result)(Result *result);
    const char *(*library_version)(void);
} Functions;

static Functions f;

typedef struct Db {
    void *db, *conn;
} Db;

void bench_load_duckdb(const char *module)
{
    static const char *const names[] = {"duckdb_open",
                                        "duckdb_close",
                                        "duckdb_connect",
                                        "duckdb_disconnect",
                                        "duckdb_query",
                                        "duckdb_prepare",
                                        "duckdb_destroy_prepare",
                                        "duckdb_bind_int64",
                                        "duckdb_execute_prepared",
                                        "duckdb_value_int64",
                                        "duckdb_row_count",
                                        "duckdb_destroy_result",
                                        "duckdb_library_version"};
    void *library = dlopen(module, RTLD_LAZY);
    void **slots = (void **)&f;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        slots[i] = library ? dlsym(library, names[i]) : NULL;
        if (slots[i] == NULL)
            bench_fail("duckdb", names[i]);
    }
}

static void run(void *handle, const char *sql)
{
    Db *db = handle;
    Result result;

    if (f.query(db->conn, sql, &result))
        bench_fail("duckdb", sql);
    f.destroy_result(&result);
}

static void *open_db(const char *path, int durable, int memory_mib)
{
    Db *db = calloc(1, sizeof *db);

    (void)memory_mib;
    if (f.open(durable ? path : NULL, &db->db) || f.connect(db->db, &db->conn))
        bench_fail("duckdb", "cannot open");
    return db;
}

static void close_db(void *handle)
{
    Db *db = handle;

    f.disconnect(&db->conn);
    f.close(&db->db);
    free(db);
}

static void *prepare(void *handle, const char *sql)
{
    Db *db = handle;
    void *stmt;

    if (f.prepare(db->conn, sql, &stmt))
        bench_fail("duckdb", sql);
    return stmt;
}

static int64_t execute(void *stmt, const int64_t *values, int count)
{
    int64_t answer = 0;
    Result result;

    for (int i = 0; i < count; i++)
        f.bind_int64(stmt, (uint64_t)i + 1, values[i]);
    if (f.execute_prepared(stmt, &result))
        bench_fail("duckdb", "a statement failed");
    if (f.row_count(&result))
        answer = f.value_int64(&result, 0, f.row_count(&result) - 1);
    f.destroy_result(&result);
    return answer;
}

static void finish(void *stmt)
{
    f.destroy_prepare(&stmt);
}

static const char *version(void)
{
    return f.library_version();
}

const Peer peer_duckdb = {"duckdb", open_db, close_db, run, prepare, execute, finish, version};
