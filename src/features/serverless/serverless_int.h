// SPDX-License-Identifier: Apache-2.0
//
// The feature's state in a node, and the handlers of serverless.def.
// Private to this layer.
#ifndef DBASPOT_SERVERLESS_SERVERLESS_INT_H
#define DBASPOT_SERVERLESS_SERVERLESS_INT_H

#include "bucket/member/member.h"
#include "features/serverless/serverless.h"

#define DECLARATIONS "features/serverless/serverless.def"
#include "catalog/declare/prototypes.def"

typedef struct NodeServerless {
    /* Of this branch, as of the last collection; -1: there has been none. */
    _Atomic int64_t live_bytes, history_bytes, own_bytes;
    uint64_t watched_version; /* of the catalog, when the watching job found `wake_us` */
    int64_t wake_us;
    uint64_t holds_version; /* of the catalog, when the log's uploader found `has_legal_holds` */
    bool has_legal_holds;
    Mutex mutex; /* guards the meter */
    struct UsageMeter *meter;
} NodeServerless;

static inline NodeServerless *node_serverless(const Node *node)
{
    return node_feature(node, &serverless_feature);
}

/* store.c */
bool serverless_has_store(const Node *node);
bool serverless_collects(const Node *node);
Status store_watch_start(Job *job);
/* For a function that changes the store: there is one, and the transaction may write. */
Status serverless_allow_change(Session *session, const FuncCall *call);
/* When a gateway should wake a branch that begins here now; 0: never. */
int64_t serverless_branch_wake_us(Node *node);
/* As a timestamptz; 0 is NULL. */
void serverless_write_time(RowWriter *writer, Timestamp ts);

/* usage.c */
struct UsageMeter *meter_new(Scope *scope);
Status usage_start_branch(Ctx *ctx, Node *node);
Status usage_start(Job *job);
Status usage_finish(Job *job, bool saves);

#endif
