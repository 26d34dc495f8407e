// SPDX-License-Identifier: Apache-2.0
//
// Optimistic writes: rows are written without a lock, and locked all together at the commit, which
// then checks for write-write conflicts (TXN-6). The transaction's thread.
#include "txn/rows/rows_int.h"

/* After a loss, so many writes of rows to the same relation are locked at once. */
#define CONTENDED_WRITES 65536u
/* Limits the checks before violations, or a loop that catches them would take quadratic time. A
   loss that they miss still fails the commit. */
#define CHECKED_ROWS_MIN ((uint64_t)1 << 20)
#define CHECKS_PER_ROW   16u

void txn_lock_late(Txn *txn, uint64_t rows_max)
{
    txn->late_max = rows_max;
}

bool txn_locks_late(const Txn *txn)
{
    return txn->late_max > 0;
}

bool txn_is_optimist(const Txn *txn)
{
    return txn->is_optimist;
}

static _Atomic uint64_t *contended_slot(const Txn *txn, RelationId relation)
{
    return &txn->manager->contended[relation % CONTENDED_SLOTS];
}

static void note_contended(const Txn *txn, RelationId relation)
{
    atomic_store(contended_slot(txn, relation), (uint64_t)relation << 32 | CONTENDED_WRITES);
}

/* Where one session has lost the others need not lose, too. */
static bool is_contended(const Txn *txn, RelationId relation)
{
    _Atomic uint64_t *slot = contended_slot(txn, relation);
    uint64_t left = atomic_load_explicit(slot, memory_order_relaxed);

    if (left >> 32 != relation || (uint32_t)left == 0)
        return false;
    atomic_store_explicit(slot, left - 1, memory_order_relaxed); /* two at once may count as one */
    return true;
}

bool txn_may_lock_late(Txn *txn, RelationId relation)
{
    if (txn->late_count >= txn->late_max || relation < RELATION_ID_USER_MIN)
        return false;
    txn->is_optimist = true;
    if (txn->late_max != TXN_ALWAYS_LATE && is_contended(txn, relation))
        return false;
    txn->late_count++;
    return true;
}

/* Fails if another transaction has changed a written row. With `locks`, also if one holds it. */
static Status validate(Ctx *ctx, Txn *txn, bool locks)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "late locks");
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    Timestamp newest;
    WriteItem item;
    bool live;

    while (writeset_iter_next(iter, &item)) {
        if (item.relation < RELATION_ID_USER_MIN || item.seen_ts == TIMESTAMP_MAX)
            continue;
        if (!locks)
            TRY(ctx_check_cancel(ctx));
        newest = TIMESTAMP_MAX;
        bool is_granted = true;
        if (locks)
            TRY(txn_try_key(ctx, txn, &(KeyPlace){item.relation, item.key},
                            item.tombstone ? ROW_WRITTEN : ROW_WRITTEN_NO_KEY, &is_granted));
        if (is_granted)
            TRY(storage_newest(ctx, txn->manager->storage, item.relation, item.key, &newest,
                               &live));
        if (newest <= item.seen_ts)
            continue;
        note_contended(txn, item.relation);
        st = error_raise(ctx, E_SERIALIZATION_FAILURE,
                         "could not serialize access due to concurrent update");
        error_detail(ctx, "Another transaction was the first to change a row that this one has "
                          "changed.");
        error_hint(ctx, "The transaction might succeed if retried.");
        goto done;
    }
done:
    scope_close(scope);
    return st;
}

/* TXN-6 */
Status txn_lock_writes(Ctx *ctx, Txn *txn)
{
    if (txn->late_count == 0 || !txn_has_written(txn))
        return OK;
    Status st = validate(ctx, txn, true);

    if (st == OK)
        txn->late_count = 0;
    return st;
}

Status txn_check_late_writes(Ctx *ctx, Txn *txn)
{
    Status st = OK;
    Timestamp installed_ts = storage_installed_ts(txn->manager->storage);
    uint64_t rows = txn->late_count && txn->writes ? writeset_rows(txn->writes) : 0;

    if (rows && installed_ts > txn->late_checked_ts &&
        txn->late_checked_rows < MAX(CHECKED_ROWS_MIN, rows * CHECKS_PER_ROW)) {
        txn->late_checked_rows += rows;
        TRY(validate(ctx, txn, false));
        txn->late_checked_ts = installed_ts;
    }
    TRY(txn_check_remote_writes(ctx, txn));
done:
    return st;
}
