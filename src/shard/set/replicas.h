// SPDX-License-Identifier: Apache-2.0
//
// This node's replicas of the sets, each a Raft group with its own directory. A supervisor thread
// founds, joins and deletes them as the home leader directs, and steers the membership of those
// that this node leads.
#ifndef DBASPOT_SHARD_SET_REPLICAS_H
#define DBASPOT_SHARD_SET_REPLICAS_H

#include "shard/balance/directive.h"
#include "shard/rpc/call.h"

typedef struct Replicas Replicas;

Replicas *replicas_new(ShardService *service);
/* Opens those that the data directory has, without waiting for the home leader. */
Status replicas_start(Ctx *ctx, Replicas *self);
/* See shard_service_retire. */
void replicas_retire(Replicas *self);
void replicas_stop(Replicas *self);
void replicas_free(Replicas *self);
/* Never NULL; it serves only while this node leads the set. Any thread. */
struct Participant *replicas_participant(Replicas *self, const SetHeader *header);
/* This node's replica is of an earlier incarnation than the caller or this node knows. */
bool replicas_is_outdated(Replicas *self, const SetHeader *header);
/* Notes whether the archive of a group fails. `leading` is its database if this node leads it. */
void replicas_note_archive(ShardService *service, SetId set, Node *leading);
/* Completes a table of which only `version` and `last` are set. False: this node lacks that one. */
bool replicas_recall_table(Replicas *self, SetTable *table);
/* Appends the reports of the sets that this node leads. */
void replicas_direct(Replicas *self, const Directive *directive, StrBuf *out);
/* The set should log a record at or above it. */
Timestamp replicas_tick_ts(Replicas *self, SetId set);
/* What all of this node's replicas of shards have applied. */
Timestamp replicas_applied_ts(Replicas *self);

/* steer.c: at the set's leader, starts the next change towards `wanted`. The `avoided` nodes should
 * not lead. */
SetReport replicas_steer(Cluster *group, const SetInfo *wanted, const NodeSet *avoided);

#endif
