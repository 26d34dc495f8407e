// SPDX-License-Identifier: Apache-2.0
//
// A transaction's life: snapshot, writes under locks, commit. Rows are locked as they are written,
// or all together at the commit, which then looks whether anybody was quicker (TXN-6). What is left
// to validate is what a SERIALIZABLE transaction has read (serial.h). Only the owner's thread
// touches a Txn; a granted lock arrives through lock_collect. See txn.h.
#include "txn/txn_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "storage/overflow/overflow.h"
#include "storage/write/gap.h"
#include "storage/write/load.h"
#include "txn/frame.h"
#include "txn/journal/sync.h"

/* A bulk writer trades its row locks of a relation for one escalated lock at this many. */
#define ESCALATE_ROWS 50000

/* After a loss, so many writes of rows to the same relation are locked at once. */
#define CONTENDED_WRITES 65536u
/* Who inserts fewer keys need not remember where nothing is. */
#define ABSENT_MIN       64u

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
    txn->id = atomic_fetch_add_explicit(&manager->next_id, 1, memory_order_relaxed);
    txn->slot = snapshot_slot_take(manager->snapshots);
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

uint64_t txn_id(const Txn *txn)
{
    return txn->id;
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

static bool one_snapshot(const Txn *txn)
{
    return txn->options.isolation != ISOLATION_READ_COMMITTED;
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
    return OK;
}

Timestamp txn_snapshot_ts(const Txn *txn)
{
    return txn->has_snapshot ? txn->snapshot.cluster_ts : 0;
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
    durable = durable && atomic_load(&manager->told_ts) <= storage_durable_ts(manager->storage);
    if (txn->options.isolation == ISOLATION_SERIALIZABLE && !txn->options.read_only)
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

static Status newer_row(Ctx *ctx, bool live)
{
    return error_raise(ctx, E_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent %s",
                       live ? "update" : "delete");
}

Status txn_statement_begin(Ctx *ctx, Txn *txn, bool reads_only, const Snapshot **snapshot)
{
    TxnManager *manager = txn->manager;
    bool was_stale = txn->is_stale;

    if (txn->owner.granted)
        lock_collect(manager->locks, &txn->owner);
    txn_drop_view(txn);
    txn->is_stale = txn->runs_again = false;
    Timestamp published_ts = was_stale ? txn_published_ts(manager) : 0;
    if (was_stale && (txn->frames || txn->remote.txn || txn->kept_snapshots ||
                      !serial_refresh(txn->serial, txn->slot, &txn->snapshot.read_ts)))
        return newer_row(ctx, true);
    if (was_stale) {
        txn->read_from_ts = txn->snapshot.read_ts;
        txn_stamp_snapshot(txn, &txn->snapshot, published_ts);
    }
    if (!txn->has_snapshot || !(one_snapshot(txn) || txn->is_pinned))
        take_snapshot(txn, reads_only || txn->options.read_only);
    txn->snapshot.view = storage_view_pin(manager->storage);
    txn->snapshot.own = txn->writes;
    snapshot_add_loads(&txn->snapshot);
    txn->statement_mark = txn->writes ? writeset_mark(txn->writes) : 0;
    txn->statement_hooks = txn->hooks_count;
    txn->has_read = true;
    if (txn->serial)
        serial_mark(txn->serial);
    *snapshot = &txn->snapshot;
    return hidden_refresh(ctx, txn);
}

Status txn_insert_begin(Ctx *ctx, Txn *txn)
{
    const Snapshot *snapshot;

    if (one_snapshot(txn) || txn->snapshot.view || txn->owner.granted || !txn->has_read)
        return txn_statement_begin(ctx, txn, false, &snapshot);
    txn->snapshot.own = txn->writes;
    txn->statement_mark = txn->writes ? writeset_mark(txn->writes) : 0;
    txn->statement_hooks = txn->hooks_count;
    return OK;
}

/* The slot stays at the statement's read_ts, which is older: what both read is kept. */
const Snapshot *txn_consequence_begin(Txn *txn, bool newest, Snapshot *outer)
{
    *outer = txn->snapshot;
    if (newest || !one_snapshot(txn)) {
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
    txn->snapshot = *outer;
}

void txn_statement_end(Txn *txn)
{
    txn->runs_again = false;
    txn_drop_view(txn);
    if (!one_snapshot(txn) && !txn->is_pinned && !txn->frames && !txn->kept_snapshots) {
        snapshot_withdraw(txn->slot);
        txn->has_snapshot = false;
    }
}

void txn_undo_hooks(Txn *txn, uint32_t keep)
{
    while (txn->hooks_count > keep) {
        EndHook hook = txn->hooks[--txn->hooks_count];
        hook.fn(hook.arg, 0);
    }
}

void txn_statement_abort(Txn *txn)
{
    /* TXN-9: a wait outside a statement, as for a table lock, leaves earlier reads alone. */
    if (txn->runs_again && txn->serial && txn->snapshot.view)
        serial_forget(txn->serial);
    txn_undo_remote(txn, txn->statement_mark, false);
    if (txn->writes)
        writeset_rollback(txn->writes, txn->statement_mark);
    txn_undo_hooks(txn, txn->statement_hooks);
    txn_statement_end(txn);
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

/* Takes a lock or says how to go on; E_DEADLOCK is an error. */
static Status take(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode, TxnVerdict *verdict)
{
    Status st = OK;

    *verdict = TXN_GRANTED;
    if (UNLIKELY(txn->remote.is_delegated))
        return txn_lock_delegated(ctx, txn, tag, mode);
    switch (lock_acquire(txn->manager->locks, &txn->owner, tag, mode, true)) {
    case LOCK_GRANTED: break;
    case LOCK_DEADLOCK: return deadlock(ctx, txn);
    case LOCK_QUEUED:
        if (txn->options.waiter && txn->options.waiter->in_place)
            return txn->options.waiter->wait(txn->options.waiter->arg, ctx);
        txn->runs_again = !txn->blocks;
        if (!txn->blocks)
            *verdict = TXN_WAIT;
        else
            TRY(txn_wait_here(ctx, txn, INT64_MAX));
        break;
    case LOCK_BUSY: ASSERT(false);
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

    *granted = answer != LOCK_BUSY;
    if (answer == LOCK_DEADLOCK)
        return deadlock(ctx, txn);
    return answer == LOCK_QUEUED ? txn_wait_here(ctx, txn, deadline_ns) : OK;
}

void txn_unlock_last(Txn *txn, const LockTag *tag, uint8_t mode)
{
    lock_release_one(txn->manager->locks, &txn->owner, tag, mode);
}

static BulkState *bulk_state(Txn *txn, RelationId relation)
{
    for (uint32_t i = 0; i < txn->bulk_count; i++) {
        if (txn->bulk[i].relation == relation)
            return &txn->bulk[i];
    }
    return NULL;
}

static BulkState *add_bulk_state(Txn *txn, RelationId relation)
{
    if (txn->bulk_count == txn->bulk_cap) {
        txn->bulk_cap = txn->bulk_cap ? txn->bulk_cap * 2 : 8;
        txn->bulk = mem_realloc(txn->bulk, sizeof(BulkState) * txn->bulk_cap);
    }
    txn->bulk[txn->bulk_count] =
        (BulkState){.relation = relation, .held_at = txn->owner.held_count};
    return &txn->bulk[txn->bulk_count++];
}

/* INTENT before the first row lock of a relation. */
static Status enter_relation(Ctx *ctx, Txn *txn, RelationId relation, BulkState **state,
                             TxnVerdict *verdict)
{
    Status st = OK;
    LockTag tag = {.kind = LOCK_BULK, .object = relation};

    *verdict = TXN_GRANTED;
    *state = bulk_state(txn, relation);
    if (*state)
        return OK;
    TRY(take(ctx, txn, &tag, BULK_INTENT, verdict));
    if (*verdict == TXN_GRANTED)
        *state = add_bulk_state(txn, relation);
done:
    return st;
}

/* Many row locks: one lock for all rows of the relation, if no other writer is in it. */
static void maybe_escalate(Txn *txn, BulkState *state)
{
    LockTag tag = {.kind = LOCK_BULK, .object = state->relation};

    if (++state->rows_locked % ESCALATE_ROWS != 0 || txn->remote.is_delegated)
        return;
    state->escalated =
        lock_acquire(txn->manager->locks, &txn->owner, &tag, BULK_ESCALATED, false) == LOCK_GRANTED;
}

Status txn_load(Ctx *ctx, Txn *txn, const StorageTable *table, bool keyed, TableLoad **out)
{
    RelationId relation = table->relation->id;
    BulkState *state = bulk_state(txn, relation);
    LockTag tag = {.kind = LOCK_BULK, .object = relation};

    *out = NULL;
    /* A SERIALIZABLE transaction tells the others each key that it writes. */
    if (txn->serial || !txn->writes || relation_is_sharded(relation))
        return OK;
    if (keyed && state && !state->escalated)
        state->escalated = lock_acquire(txn->manager->locks, &txn->owner, &tag, BULK_ESCALATED,
                                        false) == LOCK_GRANTED;
    if (keyed && !(state && state->escalated))
        return OK;
    return table_load_open(ctx, txn->manager->storage, &(LoadSpec){txn->writes, table}, out);
}

static Status lock_key(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode,
                       TxnVerdict *verdict)
{
    Status st = OK;
    BulkState *state;
    LockTag tag = {.kind = LOCK_ROW, .object = relation, .key = key};

    TRY(enter_relation(ctx, txn, relation, &state, verdict));
    if (*verdict != TXN_GRANTED || state->escalated)
        goto done;
    TRY(take(ctx, txn, &tag, (uint8_t)mode, verdict));
    if (*verdict == TXN_GRANTED)
        maybe_escalate(txn, state);
done:
    return st;
}

/* As storage_newest, but a row that the transaction has loaded is live too. */
static Status find_newest(Ctx *ctx, const Txn *txn, RelationId relation, Str key, Timestamp *newest,
                          bool *live)
{
    Status st = OK;

    TRY(storage_newest(ctx, txn->manager->storage, relation, key, newest, live));
    if (!*live && txn->writes)
        TRY(writeset_has_loaded(ctx, txn->writes, relation, key, live));
done:
    return st;
}

/* The same for a key that is about to be inserted, and is mostly not there. */
static Status find_inserted(Ctx *ctx, Txn *txn, const KeyPlace *at, Timestamp *newest, bool *live)
{
    Status st = OK;

    if (txn->gaps && key_gaps_cover(txn->gaps, txn->writes, at))
        return OK;
    TRY(find_newest(ctx, txn, at->relation, at->key, newest, live));
    if (*live || ++txn->absent_count < ABSENT_MIN)
        goto done;
    if (!txn->gaps)
        txn->gaps = key_gaps_new(txn->manager->storage);
    TRY(key_gaps_note(ctx, txn->gaps, txn->writes, at));
done:
    return st;
}

void txn_lock_late(Txn *txn, uint64_t rows_max)
{
    txn->late_max = rows_max;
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

/* Whether the lock of a row that is written can wait for the commit. */
static bool can_wait(Txn *txn, RelationId relation)
{
    if (txn->late_count >= txn->late_max || relation < RELATION_ID_USER_MIN)
        return false;
    txn->is_optimist = true;
    if (txn->late_max != TXN_ALWAYS_LATE && is_contended(txn, relation))
        return false;
    txn->late_count++;
    return true;
}

/* The lock of a row that was written without, if it can be had at once. */
static bool try_key(Txn *txn, const WriteItem *item)
{
    LockTable *locks = txn->manager->locks;
    BulkState *state = bulk_state(txn, item->relation);
    LockTag bulk = {.kind = LOCK_BULK, .object = item->relation};
    LockTag tag = {.kind = LOCK_ROW, .object = item->relation, .key = item->key};
    uint8_t mode = item->tombstone ? ROW_UPDATE : ROW_NO_KEY_UPDATE;

    if (state == NULL) {
        if (lock_acquire(locks, &txn->owner, &bulk, BULK_INTENT, false) != LOCK_GRANTED)
            return false;
        state = add_bulk_state(txn, item->relation);
    }
    if (state->escalated)
        return true;
    if (lock_acquire(locks, &txn->owner, &tag, mode, false) != LOCK_GRANTED)
        return false;
    maybe_escalate(txn, state);
    return true;
}

/* TXN-6 */
Status txn_lock_writes(Ctx *ctx, Txn *txn)
{
    Status st = OK;
    Scope *scope = NULL;
    Timestamp newest;
    WriteItem item;
    bool live;

    if (txn->late_count == 0 || !txn_has_written(txn))
        return OK;
    scope = scope_open(NULL, "late locks");
    WriteIter *iter = writeset_iter_new(scope, txn->writes);
    while (writeset_iter_next(iter, &item)) {
        if (item.relation < RELATION_ID_USER_MIN || item.seen_ts == TIMESTAMP_MAX)
            continue;
        newest = TIMESTAMP_MAX;
        if (try_key(txn, &item))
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
    txn->late_count = 0;
done:
    scope_close(scope);
    return st;
}

void txn_open_writes(Txn *txn)
{
    if (txn->writes)
        return;
    txn->writes = writeset_new();
    writeset_use_pool(txn->writes, storage_pool(txn->manager->storage));
    txn->snapshot.own = txn->writes;
    txn->statement_mark = writeset_mark(txn->writes);
}

Status txn_check_writable(Ctx *ctx, Txn *txn, RelationId relation)
{
    if ((txn_read_only(txn) && !txn->writes_temporary) ||
        (txn->remote.is_delegated && !relation_is_sharded(relation)))
        return error_raise(ctx, E_READ_ONLY_TRANSACTION,
                           "cannot execute this statement in a read-only transaction");
    txn_open_writes(txn);
    txn->writes_rows |= relation >= RELATION_ID_USER_MIN;
    return OK;
}

static Status write_row(Ctx *ctx, Txn *txn, OverflowWrite write)
{
    return overflow_write(ctx, txn->manager->storage, txn->writes, &write);
}

Status txn_insert(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, bool *exists,
                  TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_INSERT, 0, relation, key, row}, exists,
                              verdict);
    Status st = OK;
    Timestamp newest = 0;
    bool live = false;
    ReadObserver *observer = txn->snapshot.observer;
    Str own;
    WriteFound written;

    *exists = false;
    *verdict = TXN_GRANTED;
    TRY(txn_check_writable(ctx, txn, relation));
    written = writeset_get(txn->writes, relation, key, &own);
    if (written == WRITE_ROW) {
        *exists = true;
        goto done;
    }
    if (!can_wait(txn, relation))
        TRY(lock_key(ctx, txn, relation, key, ROW_UPDATE, verdict));
    if (*verdict != TXN_GRANTED)
        goto done;
    if (written == WRITE_ABSENT)
        TRY(find_inserted(ctx, txn, &(KeyPlace){relation, key}, &newest, &live));
    *exists = live;
    if (live && observer) /* that there is one may decide what the client does next */
        observer->note(observer, relation, NULL, &key);
    if (!live && newest > txn->snapshot.read_ts && one_snapshot(txn) &&
        relation >= RELATION_ID_USER_MIN)
        TRY(hidden_note_reinsert(ctx, txn, &(KeyPlace){relation, key}));
    if (!live)
        TRY(write_row(
            ctx, txn,
            (OverflowWrite){{relation, key}, &row, MAX(newest, txn->snapshot.read_ts), true}));
done:
    return st;
}

/* After the lock: is the version that the statement read still the newest? */
static Status check_newest(Ctx *ctx, Txn *txn, RelationId relation, Str key, TxnVerdict *verdict)
{
    Status st = OK;
    Timestamp newest = 0;
    bool live = false;

    TRY(storage_newer(ctx, txn->manager->storage, &(KeyPlace){relation, key}, txn->snapshot.read_ts,
                      &newest, &live));
    if (newest <= txn->snapshot.read_ts)
        goto done;
    txn->is_stale = txn->serial && relation >= RELATION_ID_USER_MIN;
    txn->runs_again = true;
    if (one_snapshot(txn) && !txn->is_stale)
        TRY(newer_row(ctx, live));
    *verdict = TXN_RETRY;
done:
    return st;
}

/* Re-check of a row that is about to be overwritten, after its lock; `late`: that may wait. */
static Status own_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode, bool late,
                      TxnVerdict *verdict)
{
    Status st = OK;
    Str own;

    *verdict = TXN_GRANTED;
    TRY(txn_check_writable(ctx, txn, relation));
    if (!late || !can_wait(txn, relation))
        TRY(lock_key(ctx, txn, relation, key, mode, verdict));
    if (*verdict != TXN_GRANTED || writeset_get(txn->writes, relation, key, &own) != WRITE_ABSENT)
        goto done;
    TRY(check_newest(ctx, txn, relation, key, verdict));
done:
    return st;
}

Status txn_update(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, RowLock mode,
                  TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_UPDATE, mode, relation, key, row}, NULL,
                              verdict);
    Status st = OK;

    /* Late locks let those pass who only want the key to stay. */
    TRY(own_row(ctx, txn, relation, key, mode, mode != ROW_UPDATE && !overflow_is_stub(row),
                verdict));
    if (*verdict == TXN_GRANTED)
        TRY(write_row(ctx, txn,
                      (OverflowWrite){{relation, key}, &row, txn->snapshot.read_ts, false}));
done:
    return st;
}

Status txn_delete(Ctx *ctx, Txn *txn, RelationId relation, Str key, TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_DELETE, 0, relation, key, {0}}, NULL,
                              verdict);
    Status st = OK;

    TRY(own_row(ctx, txn, relation, key, ROW_UPDATE, true, verdict));
    if (*verdict == TXN_GRANTED)
        TRY(write_row(ctx, txn,
                      (OverflowWrite){{relation, key}, NULL, txn->snapshot.read_ts, false}));
done:
    return st;
}

Status txn_lock_key(Ctx *ctx, Txn *txn, const KeyPlace *place, TxnVerdict *verdict)
{
    return lock_key(ctx, txn, place->relation, place->key, ROW_UPDATE, verdict);
}

Status txn_claim_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_CLAIM, 0, relation, key, {0}}, NULL,
                              verdict);
    return own_row(ctx, txn, relation, key, ROW_UPDATE, true, verdict);
}

Status txn_put_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_PUT, 0, relation, key, row}, NULL, NULL);
    Status st = OK;

    TRY(txn_check_writable(ctx, txn, relation));
    TRY(write_row(ctx, txn, (OverflowWrite){{relation, key}, &row, TIMESTAMP_MAX, false}));
done:
    return st;
}

Status txn_delete_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_ERASE, 0, relation, key, {0}}, NULL, NULL);
    Status st = OK;

    TRY(txn_check_writable(ctx, txn, relation));
    TRY(write_row(ctx, txn, (OverflowWrite){{relation, key}, NULL, TIMESTAMP_MAX, false}));
done:
    return st;
}

Status txn_reference(Ctx *ctx, Txn *txn, RelationId relation, Str key, bool *exists,
                     TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_REFERENCE, 0, relation, key, {0}}, exists,
                              verdict);
    Status st = OK;
    WriteFound written = WRITE_ABSENT;
    Timestamp newest;
    Str own;

    *verdict = TXN_GRANTED;
    if (txn->writes)
        written = writeset_get(txn->writes, relation, key, &own);
    *exists = written == WRITE_ROW;
    if (written != WRITE_ABSENT)
        return OK; /* its lock is held, or will be */
    TRY(lock_key(ctx, txn, relation, key, ROW_KEY_SHARE, verdict));
    if (*verdict == TXN_GRANTED)
        TRY(find_newest(ctx, txn, relation, key, &newest, exists));
done:
    return st;
}

Status txn_lock_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode, bool nowait,
                    bool skip, bool *skipped, TxnVerdict *verdict)
{
    RowOpKind kind = skip ? ROW_OP_LOCK_SKIP : nowait ? ROW_OP_LOCK_NOWAIT : ROW_OP_LOCK;
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){kind, mode, relation, key, {0}}, skipped, verdict);
    Status st = OK;
    BulkState *state;
    LockTag tag = {.kind = LOCK_ROW, .object = relation, .key = key};
    Str own;

    *skipped = false;
    if (txn->is_pinned)
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "cannot lock rows on a read-only replica");
    TRY(enter_relation(ctx, txn, relation, &state, verdict));
    if (*verdict != TXN_GRANTED)
        goto done;
    if ((nowait || skip) && !state->escalated) {
        if (lock_acquire(txn->manager->locks, &txn->owner, &tag, (uint8_t)mode, false) ==
            LOCK_BUSY) {
            if (!skip)
                FAIL(ctx, E_LOCK_NOT_AVAILABLE, "could not obtain lock on row");
            *skipped = true;
            goto done;
        }
    } else {
        TRY(lock_key(ctx, txn, relation, key, mode, verdict));
        if (*verdict != TXN_GRANTED)
            goto done;
    }
    if (txn->writes && writeset_get(txn->writes, relation, key, &own) != WRITE_ABSENT)
        goto done;
    TRY(check_newest(ctx, txn, relation, key, verdict));
done:
    return st;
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
        TRY(take(ctx, txn, &tag, bit, verdict));
    else
        TRY(txn_lock_table_now(ctx, txn, &tag, bit));
    if (*verdict == TXN_GRANTED)
        txn->last_table = wanted;
done:
    return st;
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

/* Forgets the relations whose INTENT goes with locks beyond `keep`, and escalations, which may. */
static void trim_bulk(Txn *txn, uint32_t keep)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < txn->bulk_count; i++) {
        if (txn->bulk[i].held_at > keep)
            continue;
        LockTag tag = {.kind = LOCK_BULK, .object = txn->bulk[i].relation};
        txn->bulk[kept] = txn->bulk[i];
        txn->bulk[kept].escalated =
            txn->bulk[i].escalated &&
            lock_is_held(txn->manager->locks, &txn->owner, &tag, BULK_ESCALATED);
        kept++;
    }
    txn->bulk_count = kept;
}

void txn_rollback_to(Txn *txn, TxnSavepoint savepoint)
{
    txn_undo_remote(txn, savepoint.writes, true);
    if (txn->writes)
        writeset_rollback(txn->writes, savepoint.writes);
    txn_undo_hooks(txn, (uint32_t)savepoint.hooks);
    txn->releases++;
    txn->is_stale = txn->runs_again = false; /* the statement has ended after all */
    lock_release(txn->manager->locks, &txn->owner, (uint32_t)savepoint.locks);
    trim_bulk(txn, (uint32_t)savepoint.locks);
}

void txn_undo_writes(Txn *txn, TxnSavepoint savepoint)
{
    txn->runs_again = false; /* the statement goes on, so its reads count */
    txn_undo_remote(txn, savepoint.writes, false);
    if (txn->writes)
        writeset_rollback(txn->writes, savepoint.writes);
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
    lock_cancel(txn->manager->locks, &txn->owner);
}

bool txn_is_waiting(Txn *txn)
{
    return !lock_collect(txn->manager->locks, &txn->owner);
}
