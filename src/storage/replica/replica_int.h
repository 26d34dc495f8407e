// SPDX-License-Identifier: Apache-2.0
//
// The part of Storage that replication owns, and what the commit path calls to feed an outbox.
// Private to storage/.
#ifndef DBASPOT_STORAGE_REPLICA_REPLICA_INT_H
#define DBASPOT_STORAGE_REPLICA_REPLICA_INT_H

#include "storage/replica/replica.h"
#include "storage/wal/wal.h"

/* Where commits are durable elsewhere, the local WAL is synced this rarely. */
#define REPLICA_SYNC_NS INT64_C(50000000)

typedef struct Replication {
    _Atomic bool is_replica;
    _Atomic(Outbox *) outbox;          /* of a Raft leader */
    _Atomic(struct CommitGate *) gate; /* of a lone node that commits to an object store */
    Receiver *receiver;                /* of a replica that has received something */
} Replication;

/* One transaction on its way into the outbox. */
typedef struct Shipment {
    Outbox *outbox;
    bool is_large;  /* it has begun a multi-record transaction */
    bool is_lazy;   /* see outbox_release */
    bool committed; /* its last record is queued */
    StreamRecord last;
    bool is_cancellable; /* between its pieces */
} Shipment;

void outbox_attach(Outbox *outbox, Wal *wal);
Timestamp outbox_confirmed_ts(const Outbox *outbox);
/* As storage_on_durable and storage_wait_durable. */
bool outbox_on_confirmed(Outbox *outbox, DurableWaiter *waiter);
Status outbox_wait_confirmed(Ctx *ctx, Outbox *outbox, Timestamp ts);
/* Queues everything but the transaction's last record. Always follow it by shipment_end. */
Status shipment_begin(Ctx *ctx, Scope *scope, Shipment *shipment, const WriteSet *set);
/* Queues the last record; never blocks. REQUIRES(commit_mutex). */
void shipment_commit_locked(Shipment *shipment, Timestamp commit_ts);
void shipment_end(Shipment *shipment, const Error *error);

#endif
