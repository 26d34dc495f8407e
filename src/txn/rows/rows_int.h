// SPDX-License-Identifier: Apache-2.0
//
// What the files of rows/ share. A `mode` is a mode of LOCK_ROW: a RowLock, or one of those that
// lock.h adds. No relation here is sharded.
#ifndef DBASPOT_TXN_ROWS_ROWS_INT_H
#define DBASPOT_TXN_ROWS_ROWS_INT_H

#include "txn/rows/row_lock.h"
#include "txn/txn_int.h"

static inline uint8_t written_mode(RowLock mode)
{
    return mode == ROW_UPDATE ? ROW_WRITTEN : ROW_WRITTEN_NO_KEY;
}

/* row_lock.c. Locks a key, whether a row has it or not. */
Status txn_lock_key_as(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict);
/* The same if that needs no wait. */
Status txn_try_key(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, bool *is_granted);
/* Releases the key's lock if it was the last to be taken, in one of these modes (bits). */
void txn_unlock_key(Txn *txn, const KeyPlace *at, uint8_t modes);
/* TXN_RETRY, or 40001, if the row has a version after the snapshot that matters to this mode. */
Status txn_check_newest(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict);
/* Locks a row that the statement has read, then does that check. */
Status txn_lock_current(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict);
/* Waits for whatever made txn_try_key fail. The caller tries again. */
Status txn_await_key(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict);
/* NOWAIT and SKIP LOCKED are about rows, so the lock on the relation is still waited for. */
Status txn_enter_relation(Ctx *ctx, Txn *txn, RelationId relation, TxnVerdict *verdict);
/* The errors of NOWAIT, and of a row that has moved to another partition. */
Status txn_row_not_available(Ctx *ctx);
Status txn_row_left_relation(Ctx *ctx);
bool txn_holds_for_update(Txn *txn, const KeyPlace *at);
KeyFate txn_key_fate(Txn *txn, const KeyPlace *at, Timestamp ts, Scope *scope);

/* write.c. As storage_newest, but a row that the transaction has loaded is live too. */
Status txn_find_newest(Ctx *ctx, const Txn *txn, RelationId relation, Str key, Timestamp *newest,
                       bool *live);
/* After an update in place: notes it if it may have changed a unique key. */
void txn_note_update(Txn *txn, const KeyPlace *at, RowLock mode);

/* late.c. Whether the lock of a row that is written now can wait for the commit. */
bool txn_may_lock_late(Txn *txn, RelationId relation);

#endif
