// SPDX-License-Identifier: Apache-2.0
//
// Row locks for statements that wait in place. Such a statement keeps its snapshot and its work
// while it waits. At READ COMMITTED it then gets the newest version of the row, under whichever key
// that has now, and rechecks it. The transaction's thread.
#ifndef DBASPOT_TXN_ROWS_ROW_LOCK_H
#define DBASPOT_TXN_ROWS_ROW_LOCK_H

#include "txn/txn.h"

/* Between a call with true and one with false, lock conflicts call the TxnWaiter. They nest. */
void txn_wait_in_place(Txn *txn, bool begins);
/* Between a call with true and one with false, a conflict for a local row or key is
   STATUS_LOCK_WAIT at once, and the transaction is not queued for the lock. */
void txn_decline_waits(Txn *txn, bool begins);
/* Whether rows may be written before they are locked: see txn_lock_late. */
bool txn_locks_late(const Txn *txn);

typedef enum RowWait { ROW_WAIT, ROW_NOWAIT, ROW_SKIP_LOCKED } RowWait;

typedef struct RowRequest {
    KeyPlace place;
    RowLock mode;
    RowWait wait;
    bool cannot_recheck; /* a change is STATUS_RETRY */
    bool will_write;     /* after ROW_CURRENT, txn_overwrite follows */
    Str newest;          /* out: after ROW_CHANGED, the row, if its shard has sent it along */
} RowRequest;

typedef enum RowState {
    ROW_CURRENT, /* locked, and as the snapshot shows it */
    ROW_CHANGED, /* locked; the request's place has its present key */
    ROW_GONE,
    ROW_BUSY, /* with ROW_SKIP_LOCKED */
} RowState;

/* Locks the newest version of a row that the statement has read. A new key lies in `scope`.
   STATUS_RETRY if it cannot tell what became of the row. Above READ COMMITTED, a change is 40001.
 */
Status txn_lock_newest(Ctx *ctx, Scope *scope, Txn *txn, RowRequest *request, RowState *out);
/* Updates such a row, or deletes it (`row` NULL). REQUIRES: the relation is not sharded. */
Status txn_overwrite(Ctx *ctx, Txn *txn, const KeyPlace *at, const Str *row, RowLock mode);
/* After the writes that gave a row another key; `to` NULL: it went to another partition. */
Status txn_note_move(Ctx *ctx, Txn *txn, const KeyPlace *from, const Str *to);
/* As txn_undo_writes, for an INSERT that met a duplicate: the keys that it took are free again. */
void txn_undo_insert(Txn *txn, TxnSavepoint savepoint);
/* As txn_savepoint and txn_undo_insert, for keys in shards. The second takes a round trip. */
TxnSavepoint txn_mark_sharded_insert(Txn *txn);
void txn_undo_sharded_insert(Txn *txn, TxnSavepoint savepoint);
/* For a statement that is about to be undone and run again: frees the keys and claims of its new
   rows, which the next attempt may not write. */
void txn_release_statement_keys(Txn *txn);
/* Whether another transaction has written the row since the snapshot. It is not sharded. */
Status txn_row_is_newer(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *out);
/* Locks a key, with or without a row, against all writers, and does not wait. *is_frozen: it stays
   as the snapshot shows it until the transaction ends. REQUIRES: the relation is not sharded. */
Status txn_try_freeze_key(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *is_frozen);
/* Waits for the transactions that have written the row. TXN_RETRY if it is newer than the snapshot.
 */
Status txn_await_writers(Ctx *ctx, Txn *txn, const KeyPlace *at, TxnVerdict *verdict);
/* The same for a sharded row, without a verdict. During an upgrade from 0.2.0 it does not wait. */
Status txn_await_sharded_writers(Ctx *ctx, Txn *txn, const KeyPlace *at);

/* What a transaction could see at some time. */
typedef struct TxnMoment {
    uint64_t txn;
    Timestamp read_ts;
    WriteMark mark;
} TxnMoment;

/* As of its latest snapshot and its writes so far. */
TxnMoment txn_moment(Txn *txn);

/* From the most to the least that is known of the row under a key. */
typedef enum Followed {
    FOLLOWED_GONE,          /* the row has left the relation, or another has taken its key */
    FOLLOWED_SAME,          /* any row under the key is the same row */
    FOLLOWED_UNLESS_OTHERS, /* unless another transaction has written under the key */
    FOLLOWED_UNLESS_ANY,    /* unless any transaction has, including this one */
} Followed;

/* Sets at->key to the key under which the open statement sees the row that had it `since`, as far
   as key_changes.h knows. `is_locked`: by this transaction, ever since. */
Followed txn_follow_row(Txn *txn, Scope *scope, const TxnMoment *since, bool is_locked,
                        KeyPlace *at);

/* A snapshot with all commits so far and the transaction's writes, until txn_newest_close. Unlike
   txn_consequence_begin it leaves alone the statement's snapshot, which other threads may read. */
void txn_newest_open(Txn *txn, Snapshot *out);
void txn_newest_close(Snapshot *snapshot);

#endif
