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
/* Restores a set that awaits it into `dir`, from the cluster's repository. */
Status spread_restore_set(Ctx *ctx, Repository *repository, const SetInfo *set,
                          const Settings *settings, const char *dir);

#endif
