// SPDX-License-Identifier: Apache-2.0
//
// The state of expiry and erasure on a node, and the statement and views about it. An erasure is
// requested by a row in RELATION_COMPLIANCE, so each node, standby and replica of a set learns of
// it in commit order and works on its own files (node/eraser.c). Any thread.
#ifndef DBASPOT_SESSION_RETENTION_RETENTION_H
#define DBASPOT_SESSION_RETENTION_RETENTION_H

#include "base/bytes.h"
#include "base/map.h"
#include "os/thread.h"
#include "session/session.h"
#include "storage/compaction/storage_erase.h"

/* A table's expiry since the node began to accept writes. */
typedef struct ExpiryState {
    int64_t run_us; /* since 2000 */
    uint64_t rows;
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
} NodeRetention;

/* Lives in `scope`. */
NodeRetention *node_retention_new(Scope *scope);
#define EXPIRY_BATCH_ROWS 5000u
typedef struct ExpiryBatch {
    Oid table;
    /* For a second attempt: leaves out the rows that foreign keys keep. There is no statement if
       there is no such key. */
    bool skips_kept;
    uint64_t offset; /* the oldest rows, which a trigger has kept, are passed over */
} ExpiryBatch;
/* Gives a superuser's new session the rights of the table's owner, for good, and appends the DELETE
   of one batch, unless no row can expire. If a trigger may skip rows, a SELECT of the batch's rows
   precedes it. */
Status session_prepare_expiry(Session *session, Scope *scope, ExpiryBatch batch, StrBuf *sql);
/* `error` may be NULL. */
void node_note_expiry(Node *node, Oid table, uint64_t rows, const char *error);

typedef struct EraseRequest {
    Timestamp ts; /* what was deleted up to it is to go; 0: there has been no request */
    Str sets;     /* the ids of those that got the request too, a byte each */
} EraseRequest;

/* The last one, in `scope`. */
Status erase_read_request(Ctx *ctx, Scope *scope, Node *node, EraseRequest *out);
/* Adds a request to a commit. */
Status erase_put_request(Ctx *ctx, Storage *storage, EraseRequest request, WriteSet *set);
/* A backup or a standby has begun to copy this storage. */
void erase_note_copy(Storage *storage);
/* Appends this node's state, for the leader. */
void erase_describe_node(Node *node, StrBuf *out);

/* VACUUM (ERASE) */
Status session_erase(Session *session, Scope *scope);
/* dbaspot.erasure and dbaspot.retention_policies */
Status session_write_erasure(Session *session, Ctx *ctx, void *writer);
Status session_write_policies(Session *session, void *writer);

#endif
