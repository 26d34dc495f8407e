// SPDX-License-Identifier: Apache-2.0
//
// Prepares the directory from which a repaired set is founded anew: from this node's replica, or
// from a backup. That can take long, so it has a thread of its own. The supervisor's thread calls
// these.
#ifndef DBASPOT_SHARD_SET_REFOUNDING_H
#define DBASPOT_SHARD_SET_REFOUNDING_H

#include "shard/shard_int.h"

typedef struct Refounding Refounding;

/* Takes the settings over; they name the replica's directory. For ORIGIN_REPLICA the replica must
   be closed, and is changed in place. For ORIGIN_BACKUP the result is in `restored_dir`. */
Refounding *refounding_start(ShardService *service, Settings *settings, SetId id,
                             const SetInfo *set, const char *backup, const char *restored_dir);
bool refounding_is_done(const Refounding *self);
/* Cancels it if it is not done, frees it, and returns its result. */
Status refounding_end(Ctx *ctx, Refounding *self);

#endif
