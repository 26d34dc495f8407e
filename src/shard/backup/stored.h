// SPDX-License-Identifier: Apache-2.0
//
// Sharded tables in an object store, where each set is a part of the branch
// (bucket/member/parts.h). A new branch has all parts as of one time. A cluster founds its sets
// from them, which copies nothing. A single server and an export merge their rows instead.
#ifndef DBASPOT_SHARD_BACKUP_STORED_H
#define DBASPOT_SHARD_BACKUP_STORED_H

#include "shard/backup/cluster_backup.h"
#include "shard/balance/set_table.h"
#include "shard/shard.h"

/* These two are for a single server that has just opened its branch, if it has one. The first
   prepares it to found a cluster. */
Status shard_spread_branch(Ctx *ctx, Node *node);
Status shard_merge_branch(Ctx *ctx, Node *node, void (*warn)(void *arg, const char *message),
                          void *arg);
/* The same for the directory of an export. Stale sets are left empty. */
Status shard_merge_export(Ctx *ctx, const Settings *settings, const char *dir,
                          struct BucketCommons *store, const ShardRestore *shards);

/* True unless it is known that the database has no set in use. */
bool shard_may_have_sets(Node *home);

/* Makes the directory from which the set's incarnation is founded. */
Status stored_copy_set(Ctx *ctx, struct BucketCommons *store, SetId id, const SetInfo *set,
                       const Settings *settings, const char *dir);
/* For each table, and on the leader also before it is committed. */
void stored_note_sets(Node *home, const SetTable *table, bool is_committed);

#endif
