// SPDX-License-Identifier: Apache-2.0
//
// Restores the directory of a lost set. A backup has each row in the group where it was at that
// time, so the shards that have come to the set since are filled from the other groups' backups.
// Blocks the calling thread.
#ifndef DBASPOT_SHARD_BACKUP_REFILL_H
#define DBASPOT_SHARD_BACKUP_REFILL_H

#include "backup/backup.h"
#include "shard/shard_int.h"

typedef struct Refill {
    ShardService *service;
    SetId id;
    const SetInfo *set;
    Repository *repository; /* the cluster's */
    const Settings *settings;
    const char *dir; /* missing */
} Refill;

/* The time to which the set can be restored: that of its own backup, or of the cluster's if the set
   is younger than that. 0: there is no such backup. `home` is the home group's history. */
Status refill_reach(Ctx *ctx, Repository *repository, const TimelineHistory *home,
                    const SetInfo *set, Timestamp *out);

/* *lacking names the tables whose older rows it could not bring back; NULL: none. It lives in the
   repository's scope. */
Status refill_restore(Ctx *ctx, const Refill *refill, const char **lacking);

#endif
