// SPDX-License-Identifier: Apache-2.0
//
// A Txn as the branch of a distributed transaction: its snapshot, write marks and commit timestamp
// come from outside. For the shard layer; one thread at a time.
#ifndef DBASPOT_TXN_BRANCH_H
#define DBASPOT_TXN_BRANCH_H

#include "base/task_runner.h"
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
/* Its coordinator sends no ROW_OP_NOTE_MOVE, so a row that it deletes may live on. */
void txn_branch_may_miss_moves(Txn *txn);
/* NULL before its first operation. */
WriteSet *txn_branch_writes(Txn *txn);
/* Takes the locks that were deferred. No wake call follows. */
Status txn_branch_validate(Ctx *ctx, Txn *txn);
/* Next, for a SERIALIZABLE transaction: checks what it has read here at `read_ts`
   (key_ranges_write). One of the two functions below must follow. */
Status txn_branch_take_reads(Ctx *ctx, Txn *txn, Timestamp read_ts, Str reads);
/* It is being prepared: after OK its commit cannot conflict, and it belongs to no session. */
Status txn_branch_promise(Ctx *ctx, Txn *txn);
/* Just before its writes are logged at `ts`, in the order of the commits. Only a branch without a
   promise can fail. */
Status txn_branch_decide(Ctx *ctx, Txn *txn, Timestamp ts);
/* A new leader knows nothing of the SERIALIZABLE commits and the changes of keys so far. */
void txn_manager_begin_term(TxnManager *manager);

static inline bool row_op_only_refers(const RowOp *op)
{
    return op->kind == ROW_OP_REFERENCE || op->kind == ROW_OP_REQUIRE;
}

/* True if the prepared branch has written the operation's row, and none of its locks would make the
   operation wait for that. `is_live`: the row is known to exist without that write. */
bool txn_branch_would_miss(const Txn *prepared, const RowOp *op, bool is_live);

/* branch_load.c: moves a validated branch's large runs of new rows into column files, where the
   piece has nothing among their keys and no other transaction is writing to it. */
typedef bool (*DescribePiece)(Storage *storage, const WriteSet *own, Scope *scope, RelationId piece,
                              StorageTable *out);
typedef struct LoadTarget {
    DescribePiece describe;
    /* False if a prepared transaction may have written the piece or its definition. */
    bool (*is_settled)(void *arg, RelationId piece);
    void *arg;
    TaskRunner runner; /* encodes the files */
} LoadTarget;
Status txn_branch_load(Ctx *ctx, Txn *txn, LoadTarget target);
/* Adds the files of a load image, for a piece that nobody else writes to. */
Status txn_branch_take_load(Ctx *ctx, Txn *txn, ByteReader *image, Str borrowed);

/* prepared.c: a validated branch with its locks and writes, as bytes and back. */
struct ImageSink;
Status txn_branch_encode(Ctx *ctx, const Txn *txn, const struct ImageSink *out);
Status txn_branch_decode(Ctx *ctx, TxnManager *manager, Str image, Txn **out);

/* REQUIRES: it is not waiting for a lock. */
void txn_branch_set_wake_arg(Txn *txn, void *arg);

#endif
