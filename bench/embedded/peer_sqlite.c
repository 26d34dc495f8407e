// SPDX-License-Identifier: Apache-2.0
//
// SQLite with a write-ahead log and a cache that holds the table; synchronous=FULL is what makes
// its commits durable.
#include "peer.h"

#include <sqlite3.h>
#include <stddef.h>
#include <stdio.h>

static void run(void *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL))
        bench_fail("sqlite", sqlite3_errmsg(db));
}

static void *open_db(const char *path, int durable, int memory_mib)
{
    char cache[64];
    sqlite3 *db;

    if (sqlite3_open(durable ? path : ":memory:", &db))
        bench_fail("sqlite", sqlite3_errmsg(db));
    /* Like the other peers, lock the file once instead of for every transaction. */
    run(db, "PRAGMA locking_mode=EXCLUSIVE");
    run(db, "PRAGMA journal_mode=WAL");
    run(db, "PRAGMA synchronous=FULL");
    snprintf(cache, sizeof cache, "PRAGMA cache_size=-%d", 1024 * (memory_mib ? memory_mib : 256));
    run(db, cache);
    return db;
}

static void close_db(void *db)
{
    sqlite3_close(db);
}

static void *prepare(void *db, const char *sql)
{
    sqlite3_stmt *stmt;

    if (sqlite3_prepare_v2(db, sql, -1, &stmt, NULL))
        bench_fail("sqlite", sqlite3_errmsg(db));
    return stmt;
}

static int64_t execute(void *stmt, const int64_t *values, int count)
{
    int64_t answer = 0;
    int code;

    for (int i = 0; i < count; i++)
        sqlite3_bind_int64(stmt, i + 1, values[i]);
    while ((code = sqlite3_step(stmt)) == SQLITE_ROW)
        answer = sqlite3_column_int64(stmt, 0);
    if (code != SQLITE_DONE)
        bench_fail("sqlite", "a statement failed");
    sqlite3_reset(stmt);
    return answer;
}

static void finish(void *stmt)
{
    sqlite3_finalize(stmt);
}

const Peer peer_sqlite = {"sqlite", open_db, close_db, run,
                          prepare,  execute, finish,   sqlite3_libversion};
