// SPDX-License-Identifier: Apache-2.0
//
// It is a table lock with a key, so it conflicts with no ordinary lock on the object, and pg_locks
// shows it only while somebody waits for it. See meaning_lock.h.
#include "txn/meaning_lock.h"

#include "txn/txn_int.h"

Status txn_lock_meaning(Ctx *ctx, Txn *txn, uint32_t object, bool changes_it)
{
    LockTag tag = {LOCK_TABLE, object, STR("meaning")};
    TableLock mode = changes_it ? TABLE_ACCESS_EXCLUSIVE : TABLE_ACCESS_SHARE;
    TxnVerdict verdict;

    if (txn->is_pinned) /* it stores nothing */
        return OK;
    Status st = txn_take_lock(ctx, txn, &tag, table_lock_bit(mode), &verdict);
    return st == OK && verdict == TXN_WAIT ? STATUS_LOCK_WAIT : st;
}
