// SPDX-License-Identifier: Apache-2.0
//
// What "durable" means in each role. A lone node asks its WAL; a Raft leader asks its outbox; on a
// replica everything installed is durable at its source. Any thread.
#include "storage/storage_core.h"

static Outbox *outbox_of(const Storage *storage)
{
    return atomic_load(&storage->replication.outbox);
}

bool storage_is_replica(const Storage *storage)
{
    return atomic_load(&storage->replication.is_replica);
}

Status storage_promote(Ctx *ctx, Storage *storage, Outbox *outbox)
{
    Status st = OK;

    ASSERT(storage_is_replica(storage));
    receiver_free(storage->replication.receiver);
    storage->replication.receiver = NULL;
    if (outbox) {
        outbox_attach(outbox, storage->wal);
    } else { /* durable_ts must not go back */
        TRY(wal_wait_durable(ctx, storage->wal, wal_installed_ts(storage->wal)));
        wal_set_lazy(storage->wal, WAL_LAZY_NS);
    }
    atomic_store(&storage->replication.outbox, outbox);
    atomic_store(&storage->replication.is_replica, false);
done:
    return st;
}

Status storage_leader_changed(Ctx *ctx)
{
    error_raise(ctx, E_LEADER_CHANGED,
                "the transaction was rolled back because the leader changed");
    error_hint(ctx, "The transaction might succeed if retried.");
    return E_LEADER_CHANGED;
}

void storage_sync_every(Storage *storage, int64_t ns)
{
    wal_set_lazy(storage->wal, ns);
}

Timestamp storage_synced_ts(const Storage *storage)
{
    return wal_durable_ts(storage->wal);
}

Timestamp storage_durable_ts(const Storage *storage)
{
    if (UNLIKELY(storage_is_replica(storage))) {
        Timestamp installed_ts = wal_installed_ts(storage->wal);

        if (storage_is_replica(storage)) /* not promoted in between */
            return installed_ts;
    }
    const Outbox *outbox = outbox_of(storage);
    return outbox ? outbox_confirmed_ts(outbox) : wal_durable_ts(storage->wal);
}

bool storage_on_durable(Storage *storage, DurableWaiter *waiter)
{
    if (storage_is_replica(storage))
        return true;
    Outbox *outbox = outbox_of(storage);
    return outbox ? outbox_on_confirmed(outbox, waiter) : wal_on_durable(storage->wal, waiter);
}

Status storage_wait_durable(Ctx *ctx, Storage *storage, Timestamp ts)
{
    Outbox *outbox = outbox_of(storage);

    return outbox ? outbox_wait_confirmed(ctx, outbox, ts)
                  : wal_wait_durable(ctx, storage->wal, ts);
}

void storage_lead_flush(Storage *storage)
{
    if (!storage_is_replica(storage) && !outbox_of(storage))
        wal_lead_flush(storage->wal);
}
