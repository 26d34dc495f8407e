// SPDX-License-Identifier: Apache-2.0
//
// The sessions of the other nodes, for the leader's pg_stat_activity, pg_cancel_backend,
// pg_terminate_backend and DROP DATABASE. Any thread; asking waits for the network.
#ifndef DBASPOT_MONITOR_CLUSTER_ACTIVITY_H
#define DBASPOT_MONITOR_CLUSTER_ACTIVITY_H

#include "base/bytes.h"
#include "monitor/activity.h"

/* The rows of pg_stat_get_activity, for one session or all (NULL). Statements are shown only to
   members of their roles. A relayed session has one row. */
Status cluster_activity_rows(Ctx *ctx, Scope *scope, const Observer *asks, const Datum *pid,
                             Datum **out, uint32_t *count);
/* Checks privileges and signals the session wherever it runs; *found false: there is none. */
Status cluster_activity_stop(Ctx *ctx, const Observer *asks, int32_t pid, bool terminate,
                             bool *found);
/* On the leader: appends the followers' other sessions in `database`, unless `out` has them. */
void cluster_activity_list_users(Scope *scope, const Observer *asks, Oid database,
                                 DatabaseUsers *out);
/* On a follower. False: the leader asks about erasure, which the caller answers. */
bool cluster_activity_serve(Scope *scope, const MonitoredNode *node, ByteReader *request,
                            StrBuf *answer);
/* dbaspot_metrics(): a JSON array with this node and, on the leader, the live followers.
 * The first object's member "absent" has the last known series of the other nodes. */
Str cluster_activity_metrics(Scope *scope, const MonitoredNode *node, int32_t seconds);
/* On the leader: keeps the followers' series, and gives them its own and the absent nodes'. */
void cluster_activity_share_metrics(Scope *scope, const MonitoredNode *node, int32_t seconds);
/* On the leader: Erasure.describe_node of the followers that answer. */
Str cluster_activity_erasures(Scope *scope, const MonitoredNode *node);

#endif
