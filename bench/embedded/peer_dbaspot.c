// SPDX-License-Identifier: Apache-2.0
//
// dbaspot by include/dbaspot.h. A commit is always durable; the peer without durability is a
// database in memory.
#include "peer.h"

#include <dbaspot.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct Db {
    dbaspot_db *db;
    dbaspot_conn *conn;
} Db;

static void *open_db(const char *path, int durable, int memory_mib)
{
    Db *db = calloc(1, sizeof *db);
    char limit[32];
    dbaspot_setting setting = {"memory_limit", limit};

    snprintf(limit, sizeof limit, "%dMB", memory_mib);
    if (dbaspot_open_with(durable ? path : ":memory:", &setting, memory_mib > 0, &db->db) ||
        dbaspot_connect(db->db, &db->conn))
        bench_fail("dbaspot", dbaspot_open_error());
    return db;
}

static void close_db(void *handle)
{
    Db *db = handle;

    dbaspot_disconnect(db->conn);
    dbaspot_close(db->db);
    free(db);
}

static void run(void *handle, const char *sql)
{
    Db *db = handle;

    if (dbaspot_query(db->conn, sql, NULL))
        bench_fail("dbaspot", dbaspot_errmsg(db->conn));
}

static void *prepare(void *handle, const char *sql)
{
    Db *db = handle;
    dbaspot_stmt *stmt;

    if (dbaspot_prepare(db->conn, sql, DBASPOT_TEXT, &stmt))
        bench_fail("dbaspot", dbaspot_errmsg(db->conn));
    return stmt;
}

static int64_t execute(void *stmt, const int64_t *values, int count)
{
    int64_t answer = 0;
    int code;

    for (int i = 0; i < count; i++)
        dbaspot_bind_int64(stmt, (uint32_t)i + 1, values[i]);
    while ((code = dbaspot_step(stmt)) == DBASPOT_ROW)
        answer = dbaspot_get_int64(stmt, 0);
    if (code != DBASPOT_DONE)
        bench_fail("dbaspot", "a statement failed");
    return answer;
}

static void finish(void *stmt)
{
    dbaspot_stmt_free(stmt);
}

const Peer peer_dbaspot = {"dbaspot", open_db, close_db, run,
                           prepare,   execute, finish,   dbaspot_version};
