// SPDX-License-Identifier: Apache-2.0
//
// A backend is a session reached through an inner connection, with its prepared statements. Each
// loop keeps idle ones briefly, for further requests with the same token (HTTP-4).
#ifndef DBASPOT_HTTP_QUERY_BACKEND_H
#define DBASPOT_HTTP_QUERY_BACKEND_H

#include "http/query/query.h"

#define CACHED_STATEMENTS_MAX 32

typedef struct CachedStatement {
    char name[8];
    StrBuf sql;
} CachedStatement;

struct Backend {
    TAILQ_ENTRY(Backend) link;
    HttpLoop *loop;
    InnerClient client;
    Query *query;  /* NULL: idle, in the pool or in a transaction */
    HttpTask task; /* discards what arrives while it is idle */
    StrBuf key;    /* the Access that opened it */
    TokenLease lease;
    char status; /* of the last ReadyForQuery; 0 during start-up */
    bool is_pooled, is_reused;
    int64_t idle_ms;
    CachedStatement statements[CACHED_STATEMENTS_MAX];
    uint64_t prepared_count; /* ever; the oldest is replaced */
};

/* Sets query->backend and begins the start-up, which authenticates. */
Status backend_open(Ctx *ctx, Query *query);
/* Sets query->backend, if the pool has one for the query's access. */
bool backend_take_idle(Query *query);
/* Queues a Parse unless the statement is cached, and returns its name. */
const char *backend_prepare(Backend *backend, Str sql, bool caches);
/* Puts it in the pool, or closes it. */
void backend_release(Backend *backend);
void backend_close(Backend *backend);
void backend_expire_idle(HttpLoop *loop);

#endif
