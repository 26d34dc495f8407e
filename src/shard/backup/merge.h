// SPDX-License-Identifier: Apache-2.0
//
// Copies the pieces of sharded tables into ordinary relations of an offline database. The tables
// keep their options, so a cluster that is founded from the result shards them again. One thread.
#ifndef DBASPOT_SHARD_BACKUP_MERGE_H
#define DBASPOT_SHARD_BACKUP_MERGE_H

#include "shard/backup/cluster_backup.h"
#include "shard/shard_int.h"

typedef struct Merge Merge;

typedef struct MergeSource {
    void *arg;
    Meter *meter; /* may be NULL */
    /* Calls merge_copy_set for each set that is used. */
    Status (*copy_sets)(Ctx *ctx, void *arg, Merge *merge, const SetTable *table,
                        const bool *is_used);
    const ShardRestore *shards;
    bool is_consistent; /* the sets that are not stale are all of one time */
} MergeSource;

/* Does nothing without sets; otherwise promotes the node first, if it is a replica. It rebuilds
   the indexes that may differ from their tables, and warns if that fails. */
Status merge_shards(Ctx *ctx, Node *node, const MergeSource *source);
Status merge_copy_set(Ctx *ctx, Merge *merge, SetId set, Storage *from);

#endif
