// SPDX-License-Identifier: Apache-2.0
//
// What sharding needs from a Storage beyond storage.h: control over commit timestamps, and the
// sizes of relations whose rows are elsewhere. Thread-safe.
#ifndef DBASPOT_STORAGE_SHARDED_SHARD_STORAGE_H
#define DBASPOT_STORAGE_SHARDED_SHARD_STORAGE_H

#include "storage/storage.h"

/* Later commits get timestamps above `ts`. Returns the newest commit so far, which is installed. */
Timestamp storage_raise_clock(Storage *storage, Timestamp ts);
/* As storage_commit. REQUIRES: `ts` is above all earlier commits, and no other is under way. */
Status storage_commit_at(Ctx *ctx, Storage *storage, WriteSet *set, Timestamp ts);

/* Fills `out` with the last known sum over a relation's shards. Must not block. */
typedef void (*ShardedSize)(void *arg, RelationId relation, StorageTiers *out);
/* Before the first session. */
void storage_set_sharded_size(Storage *storage, ShardedSize size, void *arg);

#endif
