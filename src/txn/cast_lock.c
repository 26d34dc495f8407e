// SPDX-License-Identifier: Apache-2.0
//
// It is a table lock with the database as its key, so those who wait for it are shown as waiting
// for pg_cast. See cast_lock.h.
#include "txn/cast_lock.h"

#include "txn/txn_int.h"

#define PG_CAST_OID 2605u

Status txn_lock_casts(Ctx *ctx, Txn *txn, uint32_t database, bool changes_them)
{
    LockTag tag = {LOCK_TABLE, PG_CAST_OID, {(const char *)&database, sizeof database}};
    TxnVerdict verdict;

    if (txn->is_pinned) /* it stores nothing */
        return OK;
    Status st = txn_take_lock(
        ctx, txn, &tag, table_lock_bit(changes_them ? TABLE_ACCESS_EXCLUSIVE : TABLE_ACCESS_SHARE),
        &verdict);
    return st == OK && verdict == TXN_WAIT ? STATUS_LOCK_WAIT : st;
}
