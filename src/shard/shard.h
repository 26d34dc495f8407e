// SPDX-License-Identifier: Apache-2.0
//
// Sharding on one node of a cluster: its replicas of the sets, the calls that it serves, and, while
// it leads the home group, the coordinator of distributed transactions. The server connects these
// functions to the home group's ClusterHost.
#ifndef DBASPOT_SHARD_SHARD_H
#define DBASPOT_SHARD_SHARD_H

#include "cluster/cluster.h"
#include "monitor/events.h"

typedef struct ShardService ShardService;

/* *home is set later, before any other call. Of `host`, only the log is used. */
ShardService *shard_service_new(const Settings *settings, Cluster *const *home,
                                const ClusterHost *host);
Status shard_service_start(Ctx *ctx, ShardService *service);
/* Begins to hand over the leadership of its sets. */
void shard_service_retire(ShardService *service);
/* Before the home group is closed, and after it. */
void shard_service_stop(ShardService *service);
void shard_service_free(ShardService *service);

ShardControl shard_attach(ShardService *service, Node *node);
Status shard_lead(Ctx *ctx, ShardService *service);
/* Work of the node's sessions on sharded tables fails from now on. */
void shard_detach(ShardService *service);
/* Of followers, for a planned transfer of the home group's leadership. */
uint32_t shard_count_transactions(ShardService *service);
void shard_accept(ShardService *service, LinkSocket socket, NodeId from);
const char *shard_vetoes_removal(ShardService *service, NodeId id);
/* Why a node of that region must not join yet, in `scope`; NULL: it may. */
const char *shard_vetoes_region(ShardService *service, Scope *scope, const char *region);

/* The cluster as this node sees it, in `scope`. It does not block, and needs no quorum. */
void shard_health(ShardService *service, Scope *scope, ClusterHealth *out);
/* Time since the most backward archive of a set that this node leads was up to date. */
double shard_archive_lag_seconds(ShardService *service);
/* The calls to other nodes that have read, locked, written or committed rows. */
uint64_t shard_row_calls_count(const ShardService *service);
/* Adds to the event log, soon and if a leader can be reached. The message is copied. */
void shard_add_event(ShardService *service, ClusterEvent event);

/* The calling thread must not wait for the network. */
void shard_mark_event_loop(void);
/* After each step of a session on an event loop: a request whose answer would let the statement go
   on there. It is empty if there is none, and valid until the next step. */
Str shard_take_errand(NodeId *node);
/* At that node. It does not block; the answer stays empty if it would have to. */
void shard_serve_errand(ShardService *service, Str request, StrBuf *answer);
/* For the thread's next steps; take it back with an empty one. */
void shard_lend_answer(Str answer);

#endif
