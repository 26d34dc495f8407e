// SPDX-License-Identifier: Apache-2.0
//
// What "durable" means in each role. A lone node asks its WAL, or its gate; a Raft leader asks its
// outbox; on a replica everything installed is durable at its source. Any thread.
#include "storage/replica/gate.h"
#include "storage/storage_core.h"

static Outbox *outbox_of(const Storage *storage)
{
    return atomic_load(&storage->replication.outbox);
}

static CommitGate *gate_of(const Storage *storage)
{
    return atomic_load_explicit(&storage->replication.gate, memory_order_acquire);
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
    if (UNLIKELY(gate_of(storage)))
        return gate_confirmed_ts(gate_of(storage));
    const Outbox *outbox = outbox_of(storage);
    return outbox ? outbox_confirmed_ts(outbox) : wal_durable_ts(storage->wal);
}

bool storage_on_durable(Storage *storage, DurableWaiter *waiter)
{
    if (storage_is_replica(storage))
        return true;
    if (UNLIKELY(gate_of(storage)))
        return gate_on_confirmed(gate_of(storage), waiter);
    Outbox *outbox = outbox_of(storage);
    return outbox ? outbox_on_confirmed(outbox, waiter) : wal_on_durable(storage->wal, waiter);
}

Status storage_wait_durable(Ctx *ctx, Storage *storage, Timestamp ts)
{
    Outbox *outbox = outbox_of(storage);

    if (UNLIKELY(gate_of(storage)))
        return gate_wait_confirmed(ctx, gate_of(storage), ts);
    return outbox ? outbox_wait_confirmed(ctx, outbox, ts)
                  : wal_wait_durable(ctx, storage->wal, ts);
}

void storage_lead_flush(Storage *storage)
{
    if (!storage_is_replica(storage) && !outbox_of(storage) && !gate_of(storage))
        wal_lead_flush(storage->wal);
}
