// SPDX-License-Identifier: Apache-2.0
//
// Follows a sharded row to its newest version. Each set's leader keeps the log of key_changes.h for
// its own pieces, and the coordinator tells it where a row went. A lock then asks one shard after
// the other. The transaction's thread, and for follow_serve_… that of the branch.
#ifndef DBASPOT_TXN_ROWS_FOLLOW_H
#define DBASPOT_TXN_ROWS_FOLLOW_H

#include "txn/remote.h"
#include "txn/rows/key_changes.h"
#include "txn/rows/row_lock.h"

/* False during an upgrade from 0.2.0. */
bool follow_is_possible(Txn *txn);
/* txn_lock_newest for a sharded row, at READ COMMITTED. */
Status follow_lock(Ctx *ctx, Scope *scope, Txn *txn, RowRequest *request, RowState *out);
/* Queues the note for the shard that the row has left. */
Status follow_send_move(Ctx *ctx, Txn *txn, const KeyChange *change);

/* ROW_OP_FOLLOW, up to its lock. *needs_answer is false if the row is locked and as it was read. */
Status follow_serve_lock(Ctx *ctx, Txn *txn, const RowOp *op, bool *needs_answer,
                         TxnVerdict *verdict);
/* What the coordinator must know otherwise, in `scope`. It does not wait. */
Status follow_serve_answer(Ctx *ctx, Scope *scope, Txn *txn, const RowOp *op, Str *answer,
                           bool *keeps_lock);
Status follow_serve_move(Ctx *ctx, Txn *txn, const RowOp *op);

#endif
