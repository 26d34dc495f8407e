// SPDX-License-Identifier: Apache-2.0
//
// Writes the cluster's event log (monitor/events.h). Events wait in memory until a thread
// has handed them to the leader, so a crash can lose the last ones. Thread-safe.
#ifndef DBASPOT_SHARD_HEALTH_EVENTS_H
#define DBASPOT_SHARD_HEALTH_EVENTS_H

#include "shard/shard_int.h"

typedef struct Events Events;

Events *events_new(ShardService *service);
Status events_start(Ctx *ctx, Events *self);
void events_stop(Events *self);
void events_free(Events *self);

/* The format makes the event's message. */
void events_add(Events *self, ClusterEvent event, const char *format, ...) PRINTF_LIKE(3, 4);

#endif
