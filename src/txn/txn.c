// SPDX-License-Identifier: Apache-2.0
//
// A transaction's life: its snapshots, statements, savepoints, table locks and lock waits. Rows are
// locked and written in rows/. Only the owner's thread touches a Txn; a granted lock arrives
// through lock_collect. See txn.h.
#include "txn/txn_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "storage/write/load.h"
#include "txn/frame.h"
#include "txn/held_locks.h"
#include "txn/rows/row_lock.h"
#include "txn/undo.h"
#include "txn/writer_id.h"

#include <stdlib.h>

/* The lock table's call: whoever blocks on this transaction's wait, and the session, hear of it.
   The transaction may end as soon as the mutex is free. */
static void wake_owner(void *arg)
{
    Txn *txn = arg;
    void (*wake)(void *) = txn->options.wake;
    void *wake_arg = txn->options.wake_arg;

    mutex_lock(&txn->blocking.mutex);
    txn->blocking.woken = true;
    condition_signal(&txn->blocking.cond);
    mutex_unlock(&txn->blocking.mutex);
    if (wake)
        wake(wake_arg);
}

Status txn_begin(Ctx *ctx, TxnManager *manager, const TxnOptions *options, Txn **out)
{
    Txn *txn = mem_alloc_zero(sizeof *txn);

    (void)ctx;
    txn->manager = manager;
    txn->options = *options;
    txn->slot = snapshot_slot_take(manager->snapshots, options->pid != 0, &txn->id);
    txn->blocks = options->wake == NULL;
    mutex_init(&txn->blocking.mutex);
    condition_init(&txn->blocking.cond);
    lock_owner_init(&txn->owner, txn->id, wake_owner, txn);
    txn->owner.pid = options->pid;
    atomic_fetch_add_explicit(&manager->open_count, 1, memory_order_relaxed);
    *out = txn;
    return OK;
}

Status txn_take_row_ids(Ctx *ctx, Txn *txn, RelationId relation, uint64_t count, uint64_t *first)
{
    if (relation_is_sharded(relation))
        return txn_take_sharded_row_ids(ctx, txn, relation, count, first);
    return row_ids_take(ctx, txn->manager->row_ids, relation, count, first);
}

RowIds *txn_row_ids(const Txn *txn)
{
    return txn->manager->row_ids;
}

uint64_t txn_id(const Txn *txn)
{
    return txn->id;
}

uint64_t txn_writer_id(const Txn *txn)
{
    return txn->earlier_id ? txn->earlier_id : txn->id;
}

uint64_t txn_export_writer_id(const Txn *txn)
{
    return txn->earlier_id || txn_has_written(txn) ? txn_writer_id(txn) : 0;
}

void txn_import_writer_id(Txn *txn, uint64_t id)
{
    txn->earlier_id = id;
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

/* Elsewhere, transactions begin on other nodes too. */
static Status check_knows_writers(Ctx *ctx, const TxnManager *manager)
{
    if (!manager->is_replica && !manager->remote.has_shards)
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "the state of other transactions is not known %s",
                       manager->remote.has_shards ? "in a cluster with shards" : "on a replica");
}

void txn_show_writer_id(Txn *txn)
{
    txn->shows_id = true;
}

Status txn_writer_status(Ctx *ctx, const Txn *txn, uint64_t id, WriterStatus *out)
{
    Status st = OK;
    TxnManager *manager = txn->manager;

    TRY(check_knows_writers(ctx, manager));
    *out = id == txn->id ? WRITER_IN_PROGRESS
                         : snapshot_writer_status(manager->snapshots, id,
                                                  storage_durable_ts(manager->storage));
done:
    return st;
}

bool txn_writer_age(const Txn *txn, uint32_t xmin, int32_t *out)
{
    const TxnManager *manager = txn->manager;
    uint64_t own = txn_writer_id(txn);

    *out = (int32_t)((uint32_t)own - xmin);
    return *out == 0 || (!manager->is_replica && !manager->remote.has_shards &&
                         snapshot_has_drawn(manager->snapshots, own - (uint64_t)(int64_t)*out));
}

Status txn_unseen_writers(Ctx *ctx, Scope *scope, const Txn *txn, UnseenWriters *out)
{
    TxnManager *manager = txn->manager;
    Timestamp read_ts =
        txn->has_snapshot ? txn->snapshot.read_ts : storage_durable_ts(manager->storage);
    Status st = check_knows_writers(ctx, manager);

    if (st != OK)
        return st;
    if (!snapshot_list_unseen(manager->snapshots, scope, read_ts, out))
        return error_raise(ctx, E_SNAPSHOT_TOO_OLD,
                           "the transactions that followed this snapshot are no longer known");
    if (out->ids.count)
        qsort(out->ids.data, out->ids.count, sizeof *out->ids.data, compare_ids);
    return OK;
}

Isolation txn_isolation(const Txn *txn)
{
    return txn->options.isolation;
}

bool txn_read_only(const Txn *txn)
{
    return txn->options.read_only || txn->writes_suspended ||
           (txn->is_pinned && !txn->remote.is_delegated);
}

bool txn_has_written(const Txn *txn)
{
    return txn_has_local_writes(txn) || txn->remote.first_write;
}

Status txn_set(Ctx *ctx, Txn *txn, Isolation isolation, bool read_only, bool deferrable)
{
    if (isolation != txn->options.isolation && txn->has_read)
        return error_raise(ctx, E_ACTIVE_SQL_TRANSACTION,
                           "SET TRANSACTION ISOLATION LEVEL must be called before any query");
    if ((txn->options.read_only || txn->writes_suspended) && !read_only && txn->has_read)
        return error_raise(ctx, E_ACTIVE_SQL_TRANSACTION,
                           "transaction read-write mode must be set before any query");
    txn->options.deferrable = deferrable;
    if (txn->past_ts)
        return OK; /* one snapshot, and read only, whatever is said */
    txn->options.isolation = isolation;
    txn->writes_suspended &= read_only;
    txn->options.read_only = read_only && (txn->options.read_only || !txn->writes_suspended);
    return OK;
}

Status txn_read_past(Ctx *ctx, Txn *txn, Timestamp ts)
{
    Storage *storage = txn->manager->storage;

    if (txn->has_read || txn->past_ts)
        return error_raise(ctx, E_ACTIVE_SQL_TRANSACTION,
                           "the time that a transaction reads at must be set before any query");
    txn->options.isolation = ISOLATION_REPEATABLE_READ;
    txn->options.read_only = true;
    Timestamp published_ts = txn_published_ts(txn->manager);
    Timestamp durable_ts = storage_durable_ts(storage);
    txn->snapshot.read_ts = MIN(ts, durable_ts);
    txn_stamp_snapshot(txn, &txn->snapshot,
                       ts <= published_ts                                  ? ts
                       : atomic_load(&txn->manager->told_ts) <= durable_ts ? published_ts
                                                                           : 0);
    if (!snapshot_publish_past(txn->slot, storage, txn->snapshot.read_ts)) {
        error_raise(ctx, E_SNAPSHOT_TOO_OLD, "the database as it was then is no longer kept");
        error_hint(ctx, "The setting \"version_retention\" says how long it is.");
        return E_SNAPSHOT_TOO_OLD;
    }
    txn->has_snapshot = true;
    txn->past_ts = ts;
    snapshot_list_as(txn->slot, 0);
    return OK;
}

Timestamp txn_snapshot_ts(const Txn *txn)
{
    return txn->has_snapshot ? txn->snapshot.cluster_ts : 0;
}

Timestamp txn_fixed_ts(const Txn *txn)
{
    return txn_has_one_snapshot(txn) ? txn_snapshot_ts(txn) : 0;
}

Timestamp txn_past(const Txn *txn)
{
    return txn->past_ts;
}

void txn_drop_view(Txn *txn)
{
    snapshot_drop_loads(&txn->snapshot);
    if (txn->snapshot.view)
        storage_view_unpin(txn->snapshot.view);
    txn->snapshot.view = NULL;
}

static bool notes_reads(const Txn *txn)
{
    return txn->options.isolation == ISOLATION_SERIALIZABLE && !txn->options.read_only;
}

/* Whether a durable snapshot has every commit that the client may know of (TXN-12). A block keeps
   its table locks, which it may have got just after a holder has released them. */
static bool may_read_durable(const Txn *txn)
{
    TxnManager *manager = txn->manager;
    Timestamp known_ts = atomic_load(&manager->told_ts);

    if (!txn->options.autocommit)
        known_ts = MAX(known_ts, atomic_load(&manager->locker_ts));
    return !txn->follows_holders && known_ts <= storage_durable_ts(manager->storage);
}

/* Publishes the timestamp that the statement reads at. */
static void take_snapshot(Txn *txn, bool durable)
{
    TxnManager *manager = txn->manager;

    if (txn->frames || txn->kept_snapshots) { /* an older snapshot must stay published */
        txn_advance_snapshot(txn, &txn->snapshot);
        txn->read_from_ts = txn->snapshot.read_ts;
        return;
    }
    Timestamp published_ts = txn_published_ts(manager);
    durable = durable && may_read_durable(txn);
    if (notes_reads(txn))
        txn->serial = serial_begin(manager->serial, manager->snapshots, txn->slot, durable,
                                   &txn->snapshot.read_ts);
    else
        txn->snapshot.read_ts =
            snapshot_publish(manager->snapshots, txn->slot, manager->storage, durable);
    txn_stamp_snapshot(txn, &txn->snapshot, published_ts);
    txn->snapshot.observer = serial_observer(txn->serial);
    txn->has_snapshot = true;
    if (!durable)
        txn->read_from_ts = txn->snapshot.read_ts;
}

Status txn_newer_row(Ctx *ctx, bool live)
{
    return error_raise(ctx, E_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent %s",
                       live ? "update" : "delete");
}

static void mark_statement(Txn *txn)
{
    txn->statement_hooks = txn->hooks_count;
    if (!txn->frames)
        txn->statement_locks = txn->owner.held_count;
}

void txn_statement_finish(Txn *txn, Status status)
{
    if (status == OK) {
        txn_statement_end(txn);
        return;
    }
    if (status == E_QUERY_CANCELED && txn->writes && !txn->undo_mark && !txn_is_distributed(txn))
        txn->undo_mark = writeset_mark(txn->writes);
    txn_statement_abort(txn);
}

void txn_finish_undo(Txn *txn)
{
    if (UNLIKELY(txn->undo_mark))
        writeset_rollback(txn->writes, txn->undo_mark);
    txn->undo_mark = 0;
}

Status txn_statement_begin(Ctx *ctx, Txn *txn, bool reads_only, const Snapshot **snapshot)
{
    TxnManager *manager = txn->manager;
    bool was_stale = txn->is_stale;

    txn_finish_undo(txn);
    if (txn->owner.granted)
        lock_collect(manager->locks, &txn->owner);
    if (UNLIKELY(txn->is_parked_on_row) && txn_settle_row_wait(ctx, txn) != OK)
        return ctx->error.status;
    txn_drop_view(txn);
    ASSERT(!was_stale ||
           txn->serial); /* TXN-7, TXN-9: only a SERIALIZABLE statement is refreshed */
    txn->is_stale = txn->runs_again = false;
    Timestamp published_ts = was_stale ? txn_published_ts(manager) : 0;
    if (was_stale && (txn->frames || txn->remote.txn || txn->kept_snapshots ||
                      !serial_refresh(txn->serial, txn->slot, &txn->snapshot.read_ts)))
        return txn_newer_row(ctx, true);
    if (was_stale) {
        txn->read_from_ts = txn->snapshot.read_ts;
        txn_stamp_snapshot(txn, &txn->snapshot, published_ts);
    }
    if (!txn->has_snapshot || !(txn_has_one_snapshot(txn) || txn->is_pinned))
        take_snapshot(txn, reads_only || txn->options.read_only);
    if (UNLIKELY(txn->remote.is_delegated) && !txn->has_read && notes_reads(txn)) {
        txn->serial = serial_join(manager->serial, txn->snapshot.read_ts);
        txn->snapshot.observer = serial_observer(txn->serial);
    }
    if (UNLIKELY(txn->remote.nests_snapshots))
        txn_stamp_delegated(txn, &txn->snapshot);
    ASSERT(snapshot_protects(txn->slot, txn->snapshot.read_ts)); /* TXN-2 */
    txn->snapshot.view = storage_view_pin(manager->storage);
    txn->snapshot.own = txn->writes;
    snapshot_add_loads(&txn->snapshot);
    txn->statement_mark = txn->writes ? writeset_mark(txn->writes) : 0;
    mark_statement(txn);
    txn->has_read = true;
    if (txn->options.read_only) /* from now on it cannot become a writer */
        snapshot_list_as(txn->slot, 0);
    if (txn_has_one_snapshot(txn))
        txn->statement_ts = storage_installed_ts(manager->storage);
    if (!txn->frames && !txn->drawn.is_undone)
        drawn_forget(&txn->drawn);
    if (txn->serial)
        serial_mark(txn->serial);
    *snapshot = &txn->snapshot;
    return hidden_refresh(ctx, txn);
}

Status txn_insert_begin(Ctx *ctx, Txn *txn)
{
    const Snapshot *snapshot;

    if (txn_has_one_snapshot(txn) || txn->snapshot.view || txn->owner.granted ||
        txn->is_parked_on_row || !txn->has_read)
        return txn_statement_begin(ctx, txn, false, &snapshot);
    txn->snapshot.own = txn->writes;
    txn->statement_mark = txn->writes ? writeset_mark(txn->writes) : 0;
    mark_statement(txn);
    return OK;
}

/* The slot stays at the statement's read_ts, which is older: what both read is kept. */
const Snapshot *txn_consequence_begin(Txn *txn, bool newest, Snapshot *outer)
{
    *outer = txn->snapshot;
    txn->consequences++;
    if (newest || !txn_has_one_snapshot(txn)) {
        txn_advance_snapshot(txn, &txn->snapshot);
        txn->read_from_ts = txn->snapshot.read_ts;
    }
    /* The newest state is read under locks that keep it as it is. */
    if (newest) {
        txn->snapshot.observer = NULL;
        txn->snapshot.hidden = txn->hidden.lost;
    }
    txn->snapshot.view = storage_view_pin(txn->manager->storage);
    txn->snapshot.own = txn->writes;
    txn->snapshot.own_mark = 0;
    snapshot_add_loads(&txn->snapshot);
    return &txn->snapshot;
}

void txn_consequence_end(Txn *txn, const Snapshot *outer)
{
    txn_drop_view(txn);
    txn->consequences--;
    txn->snapshot = *outer;
    txn->snapshot.own = txn->writes; /* it may have made the first write */
}

static void leave_statement(Txn *txn)
{
    txn->runs_again = false;
    if (!txn->frames)
        txn->statement_locks = UINT32_MAX;
    txn_drop_view(txn);
    if (!txn_has_one_snapshot(txn) && !txn->is_pinned && !txn->frames && !txn->kept_snapshots) {
        snapshot_withdraw(txn->slot);
        txn->has_snapshot = false;
    }
}

void txn_statement_end(Txn *txn)
{
    if (!txn->frames)
        drawn_forget(&txn->drawn);
    leave_statement(txn);
}

void txn_undo_hooks(Txn *txn, uint32_t keep)
{
    while (txn->hooks_count > keep) {
        EndHook hook = txn->hooks[--txn->hooks_count];
        hook.fn(hook.arg, 0);
    }
}

static void undo_since(Txn *txn, WriteMark mark, bool releases_locks)
{
    txn_undo_remote(txn, mark, releases_locks);
    if (UNLIKELY(txn->undo_mark))
        txn->undo_mark = MIN(txn->undo_mark, mark);
    else if (txn->writes)
        writeset_rollback(txn->writes, mark);
    key_changes_undo(txn->key_changes, mark);
    txn_undo_charges(txn, mark);
}

Status txn_check_reads(Ctx *ctx, Txn *txn)
{
    return txn->serial && txn_has_written(txn) ? serial_check_early(ctx, txn->serial) : OK;
}

void txn_wait_in_place(Txn *txn, bool begins)
{
    ASSERT(begins || txn->waits_in_place > 0);
    txn->waits_in_place += begins ? 1 : -1;
}

void txn_decline_waits(Txn *txn, bool begins)
{
    txn->declines_waits = begins;
}

void txn_statement_abort(Txn *txn)
{
    /* TXN-9: a wait outside a statement, as for a table lock, leaves earlier reads alone. */
    if (txn->runs_again && txn->serial && txn->snapshot.view)
        serial_forget(txn->serial);
    undo_since(txn, txn->statement_mark, false);
    txn_undo_hooks(txn, txn->statement_hooks);
    if (!txn->frames) {
        txn->drawn.next = 0;
        txn->drawn.is_undone = true;
    }
    leave_statement(txn);
}

/* How long a blocked thread goes without looking whether its statement was cancelled. */
#define CANCEL_POLL_NS INT64_C(50000000)

Status txn_wait_here(Ctx *ctx, Txn *txn, int64_t deadline_ns)
{
    Status st = OK;
    BlockingWait *wait = &txn->blocking;

    while (txn_is_waiting(txn)) {
        mutex_lock(&wait->mutex);
        if (!wait->woken)
            condition_wait_until(&wait->cond, &wait->mutex,
                                 MIN(deadline_ns, clock_mono_ns() + CANCEL_POLL_NS));
        wait->woken = false;
        mutex_unlock(&wait->mutex);
        st = ctx_check_cancel(ctx);
        if (st == OK && clock_mono_ns() >= deadline_ns)
            st = error_raise(ctx, E_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        if (st != OK) {
            txn_cancel_wait(txn);
            break;
        }
    }
    return st;
}

static Status deadlock(Ctx *ctx, const Txn *txn)
{
    error_raise(ctx, E_DEADLOCK, "deadlock detected");
    error_detail(ctx, "%s", txn->owner.deadlock);
    error_hint(ctx, "The transaction was chosen as the victim; run it again.");
    return E_DEADLOCK;
}

/* A statement that runs again may release the row lock that it waited for, and ask for it once
   more. Two of them would hand it back and forth forever, so such restarts are limited. */
static bool must_wait_in_place(Txn *txn, const LockTag *tag)
{
    enum { ROW_RESTARTS_MAX = 16 };

    if (txn->options.waiter->in_place || txn->waits_in_place)
        return true;
    if (tag->kind != LOCK_ROW || txn->blocks)
        return false;
    if (txn->row_restarts == ROW_RESTARTS_MAX)
        return true;
    txn->row_restarts++;
    return false;
}

static void note_request(Txn *txn, const LockTag *tag, uint8_t mode)
{
    if (tag->kind != LOCK_TABLE)
        txn->follows_holders = true;
    else if (mode >= table_lock_bit(TABLE_SHARE))
        txn->follows_holders = txn->locks_table = true;
}

Status txn_take_lock(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode, TxnVerdict *verdict)
{
    Status st = OK;

    *verdict = TXN_GRANTED;
    if (UNLIKELY(txn->remote.is_delegated))
        return txn_lock_delegated(ctx, txn, tag, mode);
    note_request(txn, tag, mode);
    switch (lock_acquire(txn->manager->locks, &txn->owner, tag, mode, !txn->declines_waits)) {
    case LOCK_GRANTED: break;
    case LOCK_DEADLOCK: return deadlock(ctx, txn);
    case LOCK_QUEUED:
        txn->follows_holders = true;
        if (txn->options.waiter && must_wait_in_place(txn, tag))
            return txn->options.waiter->wait(txn->options.waiter->arg, ctx);
        txn->runs_again = !txn->blocks;
        txn->is_parked_on_row = !txn->blocks && tag->kind == LOCK_ROW;
        if (!txn->blocks)
            *verdict = TXN_WAIT;
        else
            TRY(txn_wait_here(ctx, txn, INT64_MAX));
        break;
    case LOCK_BUSY: return STATUS_LOCK_WAIT;
    }
done:
    return st;
}

Status txn_lock_here(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode, int64_t deadline_ns,
                     bool *granted)
{
    *granted = true;
    if (txn->remote.is_delegated)
        return txn_lock_delegated(ctx, txn, tag, mode);
    LockAnswer answer = lock_acquire(txn->manager->locks, &txn->owner, tag, mode, deadline_ns != 0);

    note_request(txn, tag, mode);
    txn->follows_holders |= answer == LOCK_QUEUED;
    *granted = answer != LOCK_BUSY;
    if (answer == LOCK_DEADLOCK)
        return deadlock(ctx, txn);
    return answer == LOCK_QUEUED ? txn_wait_here(ctx, txn, deadline_ns) : OK;
}

Status txn_await_lockers(Ctx *ctx, Txn *txn, uint32_t object, int64_t deadline_ns)
{
    bool granted;

    txn->owner.only_awaits = true;
    Status st = txn_lock_here(ctx, txn, &(LockTag){.kind = LOCK_TABLE, .object = object},
                              TABLE_ACCESS_EXCLUSIVE - TABLE_ACCESS_SHARE, deadline_ns, &granted);
    txn->owner.only_awaits = false;
    return st;
}

void txn_unlock_last(Txn *txn, const LockTag *tag, uint8_t mode)
{
    lock_release_one(txn->manager->locks, &txn->owner, tag, mode);
}

void txn_open_writes(Txn *txn)
{
    if (txn->writes)
        return;
    txn->writes = snapshot_slot_take_writes(txn->slot);
    writeset_use_pool(txn->writes, storage_pool(txn->manager->storage));
    txn->snapshot.own = txn->writes;
    txn->statement_mark = writeset_mark(txn->writes);
}

Status txn_check_writable(Ctx *ctx, Txn *txn, RelationId relation)
{
    if (UNLIKELY(txn->remote.nests_snapshots) && !relation_is_sharded(relation))
        return txn_move(ctx, txn, 0);
    if ((txn_read_only(txn) && !txn->writes_temporary) ||
        (txn->remote.is_delegated && !relation_is_sharded(relation)))
        return error_raise(ctx, E_READ_ONLY_TRANSACTION,
                           "cannot execute this statement in a read-only transaction");
    txn_open_writes(txn);
    txn->writes_rows |= relation >= RELATION_ID_USER_MIN;
    return OK;
}

Status txn_lock_table(Ctx *ctx, Txn *txn, uint32_t object, TableLock mode, bool nowait,
                      TxnVerdict *verdict)
{
    Status st = OK;
    LockTag tag = {.kind = LOCK_TABLE, .object = object};
    uint8_t bit = (uint8_t)(mode - TABLE_ACCESS_SHARE);
    HeldTable wanted = {object, mode, txn->releases};

    *verdict = TXN_GRANTED;
    if (txn->is_pinned &&
        !txn->remote.is_delegated) /* its catalog and snapshot cannot change under it */
        goto done;
    /* Statement after statement about one table asks for nothing new. */
    if (txn->last_table.object == object && txn->last_table.mode == mode &&
        txn->last_table.releases == txn->releases)
        goto done;
    if (!nowait)
        TRY(txn_take_lock(ctx, txn, &tag, bit, verdict));
    else
        TRY(txn_lock_table_now(ctx, txn, &tag, bit));
    if (*verdict == TXN_GRANTED)
        txn->last_table = wanted;
done:
    return st;
}

bool txn_may_hold_locks(const Txn *txn)
{
    return txn->owner.held_count > 0 || txn->last_table.mode != 0 || txn_has_written(txn);
}

uint64_t txn_releases(const Txn *txn)
{
    return txn->releases;
}

TxnSavepoint txn_savepoint(Txn *txn)
{
    return (TxnSavepoint){.writes = txn->writes ? writeset_mark(txn->writes) : 1,
                          .locks = txn->owner.held_count,
                          .hooks = txn->hooks_count};
}

void txn_fail_to(Txn *txn, TxnSavepoint savepoint)
{
    undo_since(txn, savepoint.writes, true);
    txn_undo_hooks(txn, (uint32_t)savepoint.hooks);
    txn->releases++;
    drawn_forget(&txn->drawn);
    txn->is_stale = txn->runs_again = false; /* the statement has ended after all */
    txn->is_parked_on_row = false;
    if (UNLIKELY(txn->remote.is_delegated)) {
        txn_release_delegated(txn, savepoint);
        return;
    }
    if (savepoint.releases_sequences)
        lock_release(txn->manager->locks, &txn->owner, (uint32_t)savepoint.locks);
    else
        lock_roll_back(txn->manager->locks, &txn->owner, (uint32_t)savepoint.locks);
    bulk_trim(txn, (uint32_t)savepoint.locks);
}

void txn_rollback_to(Txn *txn, TxnSavepoint savepoint)
{
    txn_fail_to(txn, savepoint);
    txn_finish_undo(txn);
}

void txn_undo_writes(Txn *txn, TxnSavepoint savepoint)
{
    txn->runs_again = false; /* the statement goes on, so its reads count */
    txn->is_parked_on_row = false;
    undo_since(txn, savepoint.writes, false);
}

void txn_forget_relation(Txn *txn, RelationId relation)
{
    if (txn->writes)
        writeset_drop_relation(txn->writes, relation);
}

Status txn_drop_relation(Ctx *ctx, Txn *txn, RelationId relation)
{
    if (relation_is_sharded(relation))
        return txn_shard_command(ctx, txn,
                                 &(ShardCommand){.kind = SHARD_DROP, .relation = relation});
    return txn_put_unlocked(ctx, txn, RELATION_DROPS, (Str){(char *)&relation, sizeof relation},
                            STR(""));
}

void txn_doom(Txn *txn, Status status)
{
    txn->doom = status;
}

void txn_cancel_wait(Txn *txn)
{
    txn->is_parked_on_row = false;
    lock_cancel(txn->manager->locks, &txn->owner);
}

bool txn_is_waiting(Txn *txn)
{
    return !lock_collect(txn->manager->locks, &txn->owner);
}
