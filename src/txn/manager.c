// SPDX-License-Identifier: Apache-2.0
//
// The transaction manager: the state that all transactions of one storage share.
// Thread-safe once it is open.
#include "base/memory.h"
#include "os/clock.h"
#include "txn/prepared.h"
#include "txn/shown.h"
#include "txn/txn_int.h"

Status txn_manager_open(Ctx *ctx, Storage *storage, TxnManager **out)
{
    Status st = OK;
    TxnManager *manager = mem_alloc_zero(sizeof *manager);

    manager->storage = storage;
    manager->remote.held_ts = TIMESTAMP_MAX;
    manager->locks = lock_table_new();
    manager->snapshots = snapshot_registry_new();
    manager->row_ids = row_ids_new(storage);
    manager->serial = serial_ring_new(storage);
    serial_ring_keep(manager->serial, &manager->remote.held_ts);
    manager->key_changes = key_change_log_new();
    mutex_init(&manager->escalations.mutex);
    /* Ids stamp rows, so the nodes of a cluster must not count from the same commit. */
    Timestamp now = (Timestamp)clock_wall_us() << TIMESTAMP_COUNTER_BITS;
    Timestamp installed_ts = storage_installed_ts(storage);
    snapshot_start_ids(manager->snapshots, MAX(installed_ts, now) + 1, installed_ts);
    mutex_init(&manager->prepared_mutex);
    mutex_init(&manager->watch.mutex);
    manager->is_replica = storage_is_replica(storage);
    if (!manager->is_replica)
        TRY(prepared_restore(ctx, manager));
    *out = manager;
done:
    if (st != OK)
        txn_manager_close(manager);
    return st;
}

void txn_manager_close(TxnManager *manager)
{
    if (manager == NULL)
        return;
    txn_forget_prepared(manager);
    ASSERT(atomic_load(&manager->open_count) == 0);
    mutex_free(&manager->prepared_mutex);
    mutex_free(&manager->watch.mutex);
    lock_table_free(manager->locks);
    snapshot_registry_free(manager->snapshots);
    row_ids_free(manager->row_ids);
    serial_ring_free(manager->serial);
    key_change_log_free(manager->key_changes);
    mutex_free(&manager->escalations.mutex);
    mem_free(manager);
}

LockTable *txn_manager_locks(TxnManager *manager)
{
    return manager->locks;
}

Timestamp txn_manager_horizon(void *manager)
{
    TxnManager *self = manager;
    if (!self)
        return 0;
    const _Atomic Timestamp *followed = atomic_load(&self->remote.horizon);
    Timestamp safe_ts = self->is_replica ? self->remote.safe_ts : 0;
    Timestamp limit = followed ? atomic_load(followed) : safe_ts ? safe_ts : TIMESTAMP_MAX;
    Timestamp own = snapshot_horizon(self->snapshots, storage_durable_ts(self->storage));
    Timestamp held_ts = self->remote.held_ts; /* after `own`, which a later hold is not below */
    return MIN(own, MIN(limit, held_ts));
}

static void advance(_Atomic Timestamp *newest, Timestamp ts)
{
    Timestamp seen = atomic_load(newest);

    while (seen < ts && !atomic_compare_exchange_weak(newest, &seen, ts)) {
    }
}

void txn_acknowledge_early(TxnManager *manager, Timestamp commit_ts)
{
    advance(&manager->told_ts, commit_ts);
}

void txn_note_locker_commit(TxnManager *manager, Timestamp commit_ts)
{
    advance(&manager->locker_ts, commit_ts);
}
