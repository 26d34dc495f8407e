// SPDX-License-Identifier: Apache-2.0
//
// The state of expiry and erasure on a node, and the statement and views about it. An erasure is
// requested by a row in RELATION_COMPLIANCE, so each node, standby and replica of a set learns of
// it in commit order and works on its own files (eraser.c). Any thread.
#ifndef DBASPOT_RETENTION_RETENTION_H
#define DBASPOT_RETENTION_RETENTION_H

#include "base/bytes.h"
#include "base/map.h"
#include "os/thread.h"
#include "session/feature/feature.h"
#include "storage/compaction/storage_erase.h"

/* A table's expiry since the node began to accept writes. */
typedef struct ExpiryState {
    int64_t run_us; /* since 2000 */
    uint64_t rows;
    uint64_t resume_offset; /* where the next round goes on passing over rows that fail */
    char error[256];
} ExpiryState;

typedef struct NodeRetention {
    Scope *scope;
    Mutex mutex;
    U64Map *expiries; /* ExpiryState by table; guarded by the mutex, as is `scope` */
    /* Requests: the last that this node has finished, that its Raft log is to be cleared of, and
       that it has been cleared of. */
    _Atomic Timestamp erased_ts, raft_wanted_ts, raft_erased_ts;
    _Atomic(EraseWait) wait;
    _Atomic uint32_t expiry_rounds_count;
    /* In a cluster, a slot for each set id, with the last request that names it. The home replica
       has all slots and fills them; a replica of a set has its own. NULL: neither, so far. */
    _Atomic(_Atomic Timestamp *) sets_requests, home_request;
} NodeRetention;

extern Feature retention_feature;

static inline NodeRetention *node_retention(const Node *node)
{
    return node_feature(node, &retention_feature);
}

typedef struct EraseRequest {
    Timestamp ts; /* what was deleted up to it is to go; 0: there has been no request */
    Str sets;     /* the ids of those that got the request too, a byte each */
} EraseRequest;

/* The last one, in `scope`. */
Status erase_read_request(Ctx *ctx, Scope *scope, Node *node, EraseRequest *out);
/* Adds a request to a commit. */
Status erase_put_request(Ctx *ctx, Storage *storage, EraseRequest request, WriteSet *set);
/* A set is about to get the rows that it had at `source_ts`; 0: at some time. If the last erasure
   may be later, it no longer counts as complete. On the home group's primary. */
Status erase_note_return(Ctx *ctx, Node *node, uint32_t set, Timestamp source_ts);
/* A backup or a standby has begun to copy this storage. */
void erase_note_copy(const Ctx *caller, Storage *storage);

#endif
