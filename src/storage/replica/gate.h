// SPDX-License-Identifier: Apache-2.0
//
// A gate makes a lone node's commits wait for a second place besides the local WAL: they are
// durable only once its keeper has confirmed them. Unlike an outbox, it holds back nothing from the
// WAL, and recovers from a failure. Thread-safe.
#ifndef DBASPOT_STORAGE_REPLICA_GATE_H
#define DBASPOT_STORAGE_REPLICA_GATE_H

#include "storage/storage.h"

typedef struct CommitGate CommitGate;

/* `awaited` is called when a commit starts to wait, and must be quick. What is installed so far
   counts as confirmed. The gate must outlive the storage. REQUIRES: nobody commits meanwhile. */
CommitGate *gate_attach(Storage *storage, void (*awaited)(void *arg), void *arg);
/* NULL allowed. */
void gate_free(CommitGate *gate);
/* The second place has the commits up to `ts`. Waits until the WAL has synced them too. */
Status gate_confirm(Ctx *ctx, CommitGate *gate, Timestamp ts);
/* While it is shut, waits for unconfirmed commits end with E_OUTCOME_UNKNOWN. */
void gate_set_shut(CommitGate *gate, bool is_shut);

/* Raises the error of a commit whose waiter was woken with E_OUTCOME_UNKNOWN. */
Status storage_outcome_unknown(Ctx *ctx, const Storage *storage);

// --- inside storage/ ----------------------------------------------------------------------------

Timestamp gate_confirmed_ts(const CommitGate *gate);
/* As storage_on_durable and storage_wait_durable. */
bool gate_on_confirmed(CommitGate *gate, DurableWaiter *waiter);
Status gate_wait_confirmed(Ctx *ctx, CommitGate *gate, Timestamp ts);

#endif
