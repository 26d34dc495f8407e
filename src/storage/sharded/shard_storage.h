// SPDX-License-Identifier: Apache-2.0
//
// What sharding needs from a Storage beyond storage.h: control over commit timestamps, and the
// sizes of relations whose rows are elsewhere. Thread-safe.
#ifndef DBASPOT_STORAGE_SHARDED_SHARD_STORAGE_H
#define DBASPOT_STORAGE_SHARDED_SHARD_STORAGE_H

#include "storage/storage.h"

/* storage_commit never chooses a timestamp with this bit, so callers of storage_commit_at can have
   unique ones. */
#define TIMESTAMP_RESERVED_BIT ((Timestamp)1 << (TIMESTAMP_COUNTER_BITS - 1))

/* The least timestamp from `ts` on without it. */
static inline Timestamp timestamp_unreserved(Timestamp ts)
{
    return ts & TIMESTAMP_RESERVED_BIT ? (ts | (TIMESTAMP_RESERVED_BIT - 1)) + 1 : ts;
}

/* Later commits get timestamps above `ts`. Returns the newest commit so far, which is installed. */
Timestamp storage_raise_clock(Storage *storage, Timestamp ts);
/* Sees each timestamp before a commit takes it or the clock is raised to it, and may wait. A commit
   takes the result instead, which is at or above `ts`. It must not call the storage. */
typedef Timestamp (*CommitClock)(void *arg, Timestamp ts);
/* `clock` may be NULL; `arg` is always the same. Returns the greatest timestamp so far. */
Timestamp storage_set_commit_clock(Storage *storage, CommitClock clock, void *arg);
/* As storage_commit, but with `is_lazy` its replication can wait for the next commit.
   REQUIRES: `ts` is above all earlier commits, and no other is under way. */
Status storage_commit_at(Ctx *ctx, Storage *storage, WriteSet *set, Timestamp ts, bool is_lazy);

/* A large commit whose writes are replicated and logged before its timestamp is known. Until it
   ends, the set must not change, and other large commits wait. Any thread may end it. */
typedef struct StagedCommit StagedCommit;

/* Can be cancelled. *out is NULL after an error. */
Status storage_stage(Ctx *ctx, Storage *storage, WriteSet *set, StagedCommit **out);
/* As storage_commit_at, and quick. Frees `staged`, also after an error. */
Status storage_commit_staged(Ctx *ctx, StagedCommit *staged, Timestamp ts);
void storage_unstage(StagedCommit *staged);

/* Fills `out` with the last known sum over a relation's shards. Must not block. */
typedef void (*ShardedSize)(void *arg, RelationId relation, StorageTiers *out);
/* Before the first session. */
void storage_set_sharded_size(Storage *storage, ShardedSize size, void *arg);

#endif
