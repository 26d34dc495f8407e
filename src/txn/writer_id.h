// SPDX-License-Identifier: Apache-2.0
//
// The id that a transaction's rows carry as `xmin`, and that txid_current() returns. It is txn_id,
// unless the transaction has written on another node before it came here. The transaction's thread.
#ifndef DBASPOT_TXN_WRITER_ID_H
#define DBASPOT_TXN_WRITER_ID_H

#include "base/array.h"
#include "txn/txn.h"

/* The transactions whose writes a snapshot does not see: `ids`, and all from `next_id` on. */
typedef struct UnseenWriters {
    ARRAY(uint64_t) ids;
    uint64_t next_id;
} UnseenWriters;

typedef enum WriterStatus {
    WRITER_UNKNOWN,
    WRITER_IN_PROGRESS,
    WRITER_COMMITTED,
    WRITER_ABORTED,
    WRITER_IN_FUTURE,
} WriterStatus;

uint64_t txn_writer_id(const Txn *txn);
/* What a transaction that leaves the node must keep; 0: nothing. */
uint64_t txn_export_writer_id(const Txn *txn);
void txn_import_writer_id(Txn *txn, uint64_t id);
/* For the statement's snapshot, with the ids in ascending order. Every open transaction of a
   session counts, unless it is READ ONLY. Raises 0A000 on a replica and in a cluster with shards,
   and 72000 if too many commits have followed the snapshot. */
Status txn_unseen_writers(Ctx *ctx, Scope *scope, const Txn *txn, UnseenWriters *out);

/* A client knows the id, so the transaction's end is remembered even if it commits no write. */
void txn_show_writer_id(Txn *txn);
/* The end of another transaction is known while it is among the recent ones of this process. A
   commit counts once it is durable. Raises 0A000 like txn_unseen_writers. */
Status txn_writer_status(Ctx *ctx, const Txn *txn, uint64_t id, WriterStatus *out);
/* How many ids lie between a row's xmin and the transaction's own. False if another process may
   have drawn that id, since each counts from a start of its own. */
bool txn_writer_age(const Txn *txn, uint32_t xmin, int32_t *out);

#endif
