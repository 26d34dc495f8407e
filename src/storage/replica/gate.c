// SPDX-License-Identifier: Apache-2.0
//
// Sessions wait in a list, and threads that block wait on a condition, so that they can be
// cancelled. See gate.h.
#include "storage/replica/gate.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "storage/storage_core.h"

struct CommitGate {
    Wal *wal;
    void (*awaited)(void *arg);
    void *arg;
    _Atomic Timestamp confirmed_ts; /* changed under the mutex */
    Mutex mutex;
    Condition changed;
    bool is_shut;
    DurableWaiter *waiters;
};

CommitGate *gate_attach(Storage *storage, void (*awaited)(void *arg), void *arg)
{
    CommitGate *gate = mem_alloc(sizeof *gate);

    *gate = (CommitGate){.wal = storage->wal, .awaited = awaited, .arg = arg};
    gate->confirmed_ts = storage_installed_ts(storage);
    mutex_init(&gate->mutex);
    condition_init(&gate->changed);
    ASSERT(!storage_is_replica(storage) && !atomic_load(&storage->replication.outbox));
    atomic_store(&storage->replication.gate, gate);
    return gate;
}

void gate_free(CommitGate *gate)
{
    if (!gate)
        return;
    ASSERT(gate->waiters == NULL);
    condition_free(&gate->changed);
    mutex_free(&gate->mutex);
    mem_free(gate);
}

/* Wakes whom the gate's state lets go, and releases the mutex. */
static void wake_and_unlock(CommitGate *gate)
{
    Timestamp confirmed_ts = gate->confirmed_ts;
    DurableWaiter *waiters = gate->waiters, *woken = NULL;

    gate->waiters = NULL;
    while (waiters) {
        DurableWaiter *waiter = waiters;
        DurableWaiter **list =
            gate->is_shut || waiter->ts <= confirmed_ts ? &woken : &gate->waiters;

        waiters = waiter->next;
        waiter->next = *list;
        *list = waiter;
    }
    condition_broadcast(&gate->changed);
    mutex_unlock(&gate->mutex);
    while (woken) {
        DurableWaiter *waiter = woken;

        woken = waiter->next;
        waiter->wake(waiter, waiter->ts <= confirmed_ts ? OK : E_OUTCOME_UNKNOWN);
    }
}

Status gate_confirm(Ctx *ctx, CommitGate *gate, Timestamp ts)
{
    Status st = wal_wait_durable(ctx, gate->wal, MIN(ts, wal_installed_ts(gate->wal)));

    if (st != OK)
        return st;
    mutex_lock(&gate->mutex);
    if (ts > gate->confirmed_ts)
        gate->confirmed_ts = ts;
    wake_and_unlock(gate);
    return OK;
}

void gate_set_shut(CommitGate *gate, bool is_shut)
{
    mutex_lock(&gate->mutex);
    gate->is_shut = is_shut;
    wake_and_unlock(gate);
}

Timestamp gate_confirmed_ts(const CommitGate *gate)
{
    return gate->confirmed_ts;
}

bool gate_on_confirmed(CommitGate *gate, DurableWaiter *waiter)
{
    if (waiter->ts <= gate->confirmed_ts)
        return true;
    mutex_lock(&gate->mutex);
    waiter->next = gate->waiters;
    gate->waiters = waiter;
    if (gate->is_shut || waiter->ts <= gate->confirmed_ts)
        wake_and_unlock(gate);
    else
        mutex_unlock(&gate->mutex);
    gate->awaited(gate->arg);
    return false;
}

static Status fail_unconfirmed(Ctx *ctx)
{
    error_raise(
        ctx, E_OUTCOME_UNKNOWN,
        "the object store has not confirmed the commit; the transaction's outcome is unknown");
    error_hint(ctx, "Check whether the transaction committed before you run it again.");
    return E_OUTCOME_UNKNOWN;
}

Status gate_wait_confirmed(Ctx *ctx, CommitGate *gate, Timestamp ts)
{
    if (ts <= gate->confirmed_ts)
        return OK;
    gate->awaited(gate->arg);
    mutex_lock(&gate->mutex);
    while (ts > gate->confirmed_ts && !gate->is_shut && !(ctx->cancel && atomic_load(ctx->cancel)))
        condition_wait_until(&gate->changed, &gate->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    mutex_unlock(&gate->mutex);
    return ts <= gate->confirmed_ts ? OK : fail_unconfirmed(ctx);
}

Status storage_outcome_unknown(Ctx *ctx, const Storage *storage)
{
    return atomic_load(&storage->replication.gate) ? fail_unconfirmed(ctx)
                                                   : outbox_outcome_unknown(ctx);
}
