// SPDX-License-Identifier: Apache-2.0
//
// Backup and restore of a sharded cluster. Every log is in timestamp order, so cutting all of them
// at one timestamp gives a consistent state.
#ifndef DBASPOT_SHARD_BACKUP_CLUSTER_BACKUP_H
#define DBASPOT_SHARD_BACKUP_CLUSTER_BACKUP_H

#include "backup/backup.h"
#include "shard/balance/set_table.h"
#include "shard/shard.h"

typedef struct BackupSources {
    ARRAY(BackupSource *) all;
    /* The sets that were left out, and the tables that have shards in them; NULL: none. */
    const char *missing_sets, *missing_tables;
} BackupSources;

/* Checkpoints that end at the same timestamp: the home group's, which is `home`, and then each
   set's. They stay open until the scope ends. Any node; `service` is NULL outside a cluster. A set
   with shards and without a leader is an error, unless the backup `may_be_partial`. */
Status shard_backup_open(Ctx *ctx, Scope *scope, ShardService *service, Node *home,
                         bool may_be_partial, BackupSources *out);

typedef struct ShardRestore {
    /* These sets are taken as far as their own archives or replicas reach, or left empty, instead
       of holding the others back. */
    bool is_stale[SETS_MAX];
    /* The sets are left for a new cluster to restore, once it has `nodes` data nodes; 0: as many as
       led sets. */
    bool keeps_shards;
    uint32_t nodes;
    /* It is an error, not a warning, that a prepared transaction cannot be merged. */
    bool keeps_prepared;
    void (*warn)(void *arg, const char *message);
    void *arg;
} ShardRestore;

/* Reads the value of --stale-sets, which may be NULL. */
Status shard_restore_parse_sets(Ctx *ctx, const char *text, ShardRestore *out);

/* As backup_restore. Unless it keeps the shards, their rows are merged into the one directory,
 * which then serves alone or founds a cluster of any size. */
Status shard_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options,
                     const ShardRestore *shards, Meter *meter, RestoreResult *out);

/* Where the logs end, by set; the home group's is the first. Term 0: there is no replica. */
typedef struct RecoveredLogs {
    LogPoint ends[SETS_MAX];
} RecoveredLogs;

/* As cluster_recover, with the same merge from the node's own replicas. It needs one of the present
   incarnation of each set that is not stale. */
Status shard_recover(Ctx *ctx, const Settings *settings, const ShardRestore *shards, bool dry_run,
                     RecoveredLogs *out);

#endif
