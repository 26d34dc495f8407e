// SPDX-License-Identifier: Apache-2.0
//
// A restore that keeps the shards. The command restores only the home group, and marks each set
// with its time. In the cluster that is founded from it, the sets' founders restore them side by
// side, as in a repair. By SHARD-1 the logs are consistent at that time, so nothing has to be
// rebuilt.
#ifndef DBASPOT_SHARD_BACKUP_SPREAD_H
#define DBASPOT_SHARD_BACKUP_SPREAD_H

#include "shard/backup/cluster_backup.h"

/* Marks the sets in the home group, which is a replica at `ts`. */
Status spread_mark_sets(Ctx *ctx, Node *home, const char *location, Timestamp ts, uint32_t nodes);
/* The same for a branch in an object store, which has just been opened. One node is enough. */
Status spread_mark_stored_sets(Ctx *ctx, Node *home);
/* Makes a copy of a set, which is a replica, a database of its own. */
Status spread_detach_set(Ctx *ctx, Node *node);
/* Restores a set that awaits it into `dir`, from the cluster's repository. */
Status spread_restore_set(Ctx *ctx, Repository *repository, const SetInfo *set,
                          const Settings *settings, const char *dir);

#endif
