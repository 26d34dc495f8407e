// SPDX-License-Identifier: Apache-2.0
//
// Transactions that were prepared (PREPARE TRANSACTION): they have left their session and wait,
// under a name, to be committed or rolled back by anyone who may. Their writes and locks lie in a
// row of RELATION_PREPARED, so that they outlive the node; in memory they go on holding their
// locks. What they wrote is seen after COMMIT PREPARED only. Thread-safe.
#ifndef DBASPOT_TXN_PREPARED_H
#define DBASPOT_TXN_PREPARED_H

#include "txn/txn.h"

/* What PostgreSQL allows. */
#define PREPARED_NAME_BYTES_MAX 199u

typedef struct PreparedInfo {
    Str name;
    uint32_t owner; /* role, database: oids */
    uint32_t database;
    uint64_t transaction;
    int64_t prepared_us; /* since 1970 */
    Str audit_entry;     /* for txn_prepare to store with it; may be empty */
    bool has_branches;   /* in sets; from txn_list_prepared */
} PreparedInfo;

/* Takes the transaction over, also on failure: then it is aborted. 42710 if the name is taken,
   0A000 for what cannot be kept. *durable_ts as in txn_commit. */
Status txn_prepare(Ctx *ctx, Txn *txn, const PreparedInfo *info, Timestamp *durable_ts);

typedef struct PreparedEnd {
    bool commits;
    Str audit_entry; /* to store with the outcome; may be empty */
    /* The hooks of txn_on_end did not outlast the session. This may add new ones. */
    Status (*before_commit)(void *arg, Ctx *ctx, Txn *txn, const WriteSet *writes);
    void *arg;
} PreparedEnd;

/* 42704 if there is none of that name. */
Status txn_finish_prepared(Ctx *ctx, TxnManager *manager, Str name, const PreparedEnd *end,
                           Timestamp *durable_ts);
/* The database of a row of RELATION_PREPARED. */
uint32_t txn_prepared_database(Str row);
/* Frees all, whose memory is the storage's; they are restored when it is opened again. */
void txn_forget_prepared(TxnManager *manager);
/* All, in `scope`. */
void txn_list_prepared(TxnManager *manager, Scope *scope, PreparedInfo **out, uint32_t *count);

/* Of a row of RELATION_PREPARED. */
bool txn_prepared_row_has_branches(Str row);

#endif
