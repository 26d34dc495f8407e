// SPDX-License-Identifier: Apache-2.0
//
// A Txn as the branch of a distributed transaction: its snapshot, write marks and commit timestamp
// come from outside. For the shard layer; one thread at a time.
#ifndef DBASPOT_TXN_BRANCH_H
#define DBASPOT_TXN_BRANCH_H

#include "txn/remote.h"

/* The manager keeps all that can be read at *horizon, which must outlive it. */
void txn_manager_follow_horizon(TxnManager *manager, const _Atomic Timestamp *horizon);

/* Reads at `ts`, with its own writes below `own_mark`, until txn_branch_unpin. NULL: that is no
   longer kept. */
const Snapshot *txn_branch_pin(Txn *txn, Timestamp ts, WriteMark own_mark);
void txn_branch_unpin(Txn *txn);
/* Its next write gets this number, or a higher one. */
void txn_branch_skip_to(Txn *txn, WriteMark mark);
Status txn_branch_row(Ctx *ctx, Txn *txn, const RowOp *op, bool *flag, TxnVerdict *verdict);
/* NULL before its first operation. */
WriteSet *txn_branch_writes(Txn *txn);
/* Takes the locks that were deferred; after OK its commit cannot conflict. No wake call follows. */
Status txn_branch_validate(Ctx *ctx, Txn *txn);

/* prepared.c: a validated branch with its locks and writes, as bytes and back. */
void txn_branch_encode(StrBuf *out, const Txn *txn);
Status txn_branch_decode(Ctx *ctx, TxnManager *manager, Str image, Txn **out);

/* REQUIRES: it is not waiting for a lock. */
void txn_branch_set_wake_arg(Txn *txn, void *arg);

#endif
