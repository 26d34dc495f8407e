// SPDX-License-Identifier: Apache-2.0
//
// The end of a transaction: commit, abort and restart, and the hooks that run then.
// See txn.h.
#include "base/memory.h"
#include "storage/write/gap.h"
#include "txn/shown.h"
#include "txn/txn_int.h"
#include "txn/undo.h"

void txn_on_end(Txn *txn, TxnHook hook, void *arg)
{
    if (txn->hooks_count == txn->hooks_cap) {
        txn->hooks_cap = txn->hooks_cap ? txn->hooks_cap * 2 : 4;
        txn->hooks = mem_realloc(txn->hooks, sizeof(EndHook) * txn->hooks_cap);
    }
    txn->hooks[txn->hooks_count++] = (EndHook){hook, arg};
}

static Status run_commit_hooks(Ctx *ctx, void *arg, Timestamp commit_ts)
{
    Status st = OK;
    Txn *txn = arg;

    if (txn->serial)
        TRY(serial_commit(ctx, txn->serial, commit_ts));
    else if (txn->writes_rows)
        serial_note_other(txn->manager->serial, commit_ts);
    snapshot_note_commit(txn->slot, commit_ts);
    if (txn->key_changes)
        key_changes_publish(txn->manager->key_changes, &txn->key_changes, commit_ts);
    if (UNLIKELY(txn->manager->watch.count))
        key_watch_note(&txn->manager->watch, txn->writes);
    for (uint32_t i = 0; i < txn->hooks_count; i++)
        txn->hooks[i].fn(txn->hooks[i].arg, commit_ts);
    txn->hooks_count = 0;
done:
    return st;
}

Timestamp txn_shown_ts(const Txn *txn)
{
    return (txn->follows_holders || txn->writes) && !txn->is_pinned
               ? storage_installed_ts(txn->manager->storage)
               : txn->read_from_ts;
}

void txn_follow_holders(Txn *txn)
{
    txn->follows_holders = true;
}

/* Gives everything back; hooks still there hear of an abort. */
static void finish(Txn *txn, WriterStatus end)
{
    TxnManager *manager = txn->manager;

    txn_undo_hooks(txn, 0);
    txn_end_remote(txn);
    txn_drop_view(txn);
    serial_end(txn->serial); /* before its locks go: who waited for one must not meet its promise */
    lock_cancel(manager->locks, &txn->owner);
    bulk_free(txn);
    lock_release(manager->locks, &txn->owner, 0);
    lock_owner_free(&txn->owner);
    snapshot_slot_give_writes(txn->slot, txn->writes);
    snapshot_slot_give(manager->snapshots, txn->slot, txn->shows_id ? end : WRITER_UNKNOWN);
    condition_free(&txn->blocking.cond);
    mutex_free(&txn->blocking.mutex);
    key_gaps_free(txn->gaps);
    key_changes_free(txn->key_changes);
    if (txn->drawn.values)
        mem_free(txn->drawn.values);
    mem_free(txn->hooks);
    mem_free(txn);
    atomic_fetch_sub_explicit(&manager->open_count, 1, memory_order_relaxed);
}

/* To a statement on its own, a lost branch is a conflict like any other: it may be run again. */
static Status prepare_remote(Ctx *ctx, Txn *txn)
{
    Status st = txn->manager->remote.ops->prepare(ctx, txn->remote.txn);

    if (st == E_LEADER_CHANGED && txn->options.autocommit)
        st = ctx->error.status = E_SERIALIZATION_FAILURE;
    return st;
}

Status txn_try_commit(Ctx *ctx, Txn *txn, Timestamp *durable_ts)
{
    Status st = OK;
    Timestamp commit_ts = 0;
    WriterStatus end = WRITER_ABORTED;

    *durable_ts = txn_shown_ts(txn);
    txn_finish_undo(txn);
    txn_drop_view(txn);
    if (txn->doom != OK)
        FAIL(ctx, txn->doom, "could not reserve object identifiers: %s",
             error_condition(txn->doom));
    if (txn_concerns_delegations(txn))
        TRY(txn_recall_concerned(ctx, txn));
    if (txn->remote.txn)
        TRY(prepare_remote(ctx, txn));
    if (txn_has_local_writes(txn)) {
        TRY(txn_lock_writes(ctx, txn));
        ASSERT(txn->late_count == 0); /* TXN-6 */
        if (txn->serial)
            TRY(serial_prepare(ctx, txn->serial, txn->writes));
        Timestamp published_ts = txn_manager_published_ts(txn->manager);
        end = WRITER_UNKNOWN; /* a failure from here on may leave the commit in the log */
        TRY(storage_commit(ctx, txn->manager->storage, txn->writes, txn->id, run_commit_hooks, txn,
                           &commit_ts));
        ASSERT(storage_installed_ts(txn->manager->storage) >= commit_ts); /* TXN-3 */
        ASSERT(commit_ts > published_ts);                                 /* TXN-8 */
        *durable_ts = commit_ts;
        if (txn->locks_table)
            txn_note_locker_commit(txn->manager, commit_ts);
        if (txn->remote.txn)
            TRY(txn->manager->remote.ops->complete(ctx, txn->remote.txn, commit_ts));
    }
    end = WRITER_COMMITTED;
done:
    if (st != E_SERIALIZATION_FAILURE && st != STATUS_TO_POOL)
        finish(txn, end); /* TXN-3: after the commit is installed */
    return st;
}

Status txn_commit(Ctx *ctx, Txn *txn, Timestamp *durable_ts)
{
    Status st = txn_try_commit(ctx, txn, durable_ts);

    if (st == E_SERIALIZATION_FAILURE || st == STATUS_TO_POOL)
        finish(txn, WRITER_ABORTED);
    return st;
}

void txn_restart(Txn *txn)
{
    txn_undo_hooks(txn, 0);
    txn_end_remote(txn);
    if (txn->remote.is_delegated) { /* its claim has ended, so they must be taken again */
        txn_release_delegated(txn, TXN_BEGINNING);
        txn->releases++;
    }
    txn_drop_view(txn);
    serial_end(txn->serial);
    txn->serial = NULL;
    snapshot_withdraw(txn->slot);
    if (txn->writes)
        writeset_free(txn->writes);
    txn->writes = NULL;
    txn->undo_mark = 0;
    key_changes_free(txn->key_changes);
    txn->key_changes = NULL;
    drawn_forget(&txn->drawn);
    txn->snapshot = (Snapshot){0};
    txn->has_snapshot = false;
    txn->has_read = false;
    txn->is_stale = txn->runs_again = false;
    ASSERT(txn->kept_snapshots == 0);
    txn->late_count = txn->late_checked_rows = 0;
    txn->hidden = (HiddenVersions){0};
    txn->is_optimist = false;
    txn->is_restarted = true;
}

void txn_abort(Txn *txn)
{
    finish(txn, WRITER_ABORTED);
}
