// SPDX-License-Identifier: Apache-2.0
//
// This node's replicas of the sets, each a Raft group with its own directory. A supervisor thread
// founds, joins and deletes them as the home leader directs, and steers the membership of those
// that this node leads.
#ifndef DBASPOT_SHARD_SET_REPLICAS_H
#define DBASPOT_SHARD_SET_REPLICAS_H

#include "shard/rpc/call.h"

#define REPLICAS_DIR "sets"

typedef struct Replicas Replicas;

Replicas *replicas_new(ShardService *service);
/* Opens those that the data directory has, without waiting for the home leader. */
Status replicas_start(Ctx *ctx, Replicas *self);
void replicas_stop(Replicas *self);
void replicas_free(Replicas *self);
/* Never NULL; it serves only while this node leads the set. Any thread. */
struct Participant *replicas_participant(Replicas *self, SetId set);

/* steer.c: at the set's leader, starts the next change towards `wanted`. */
SetReport replicas_steer(Cluster *group, const SetInfo *wanted);

#endif
