// SPDX-License-Identifier: Apache-2.0
//
// Storage as a replica: it commits nothing of its own and installs the commit stream of a primary
// beside live readers. Applied commits go through the local WAL, so the directory is always an
// ordinary database at some prefix of the stream. One applying thread at a time.
#ifndef DBASPOT_STORAGE_REPLICA_REPLICA_H
#define DBASPOT_STORAGE_REPLICA_REPLICA_H

#include "storage/replica/outbox.h"

/* Makes write sets of a commit stream. Their files are spooled into the storage. */
typedef struct Receiver Receiver;
Receiver *receiver_new(Storage *storage);
/* NULL allowed. */
void receiver_free(Receiver *receiver);
/* *out is NULL until a transaction is complete, and lives until the next call. */
Status receiver_take(Ctx *ctx, Receiver *receiver, const StreamRecord *record, WriteSet **out);

/* Any thread. */
bool storage_is_replica(const Storage *storage);
/* Takes the next record. *out is the write set of a transaction that is now complete and not yet
   installed, to be passed to storage_apply; otherwise NULL. After an error of either function the
   stream must be repeated from the first record of that transaction. */
Status storage_receive(Ctx *ctx, Storage *storage, const StreamRecord *record, WriteSet **out);
/* As storage_commit, at the primary's timestamp. The hook must not fail. */
Status storage_apply(Ctx *ctx, Storage *storage, WriteSet *set, Timestamp commit_ts,
                     StorageCommitHook hook, void *hook_arg);
/* The replica starts to commit. With an outbox, which must outlive the storage, a commit is
   durable when the outbox confirms it; without one, when the local WAL is synced. */
Status storage_promote(Ctx *ctx, Storage *storage, Outbox *outbox);
/* How long a replica, or a leader with an outbox, may leave its WAL unsynced. */
void storage_sync_every(Storage *storage, int64_t ns);
/* The newest commit that this directory has after a crash. Any thread. */
Timestamp storage_synced_ts(const Storage *storage);
/* The error of the last flush, if the disk was its cause. Any thread. */
Status storage_check_disk(Ctx *ctx, Storage *storage);
/* True if committing the set may wait for the network, so that no event loop should do it. */
bool storage_commit_blocks(const Storage *storage, const WriteSet *set);

#endif
