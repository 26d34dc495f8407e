// SPDX-License-Identifier: Apache-2.0
//
// What a database must do in this benchmark, through its own C interface. Each peer is one file
// with a table of these functions; cases.c runs the cases. Failures end the process with a message.
#ifndef BENCH_PEER_H
#define BENCH_PEER_H

#include <stdint.h>

typedef struct Peer {
    const char *name;
    /* `path` NULL: in memory. `durable`: a commit is on disk when it returns. `memory_mib` limits
       the caches of dbaspot and SQLite; 0: the tables fit. */
    void *(*open)(const char *path, int durable, int memory_mib);
    void (*close)(void *db);
    void (*run)(void *db, const char *sql);
    /* A statement with integer parameters. */
    void *(*prepare)(void *db, const char *sql);
    /* Runs it to its end; the first column of the last row, or 0. */
    int64_t (*execute)(void *stmt, const int64_t *values, int count);
    void (*finish)(void *stmt);
    const char *(*version)(void);
} Peer;

extern const Peer peer_dbaspot, peer_sqlite, peer_duckdb;

_Noreturn void bench_fail(const char *peer, const char *message);

#endif
