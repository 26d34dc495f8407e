// SPDX-License-Identifier: Apache-2.0
//
// The thread that publishes this node's report, and watches the cluster's standing over time.
// Thread-safe.
#ifndef DBASPOT_SHARD_HEALTH_MONITOR_H
#define DBASPOT_SHARD_HEALTH_MONITOR_H

#include "shard/health/health.h"

typedef struct Monitor Monitor;

Monitor *monitor_new(ShardService *service);
Status monitor_start(Ctx *ctx, Monitor *self);
void monitor_stop(Monitor *self);
void monitor_free(Monitor *self);

void monitor_read_facts(Monitor *self, HealthFacts *out);
/* Adds the nodes that cannot write. */
void monitor_add_unfit_nodes(Monitor *self, NodeSet *nodes);
/* A replica was deleted and has freed so much. That alone does not make a full disk usable again.
 */
void monitor_note_freed(Monitor *self, uint64_t bytes);

/* announce.c: the monitor's thread logs changes of the standing, and adds events for them. */
typedef struct Announcer Announcer;

Announcer *announcer_new(ShardService *service);
void announcer_free(Announcer *self);
void announcer_step(Announcer *self, const Standing *standing, Scope *scope);

#endif
