// SPDX-License-Identifier: Apache-2.0
//
// Commit logs: sets without shards, which record the commits that span sets.
// They have a policy of their own, so the planner gives each node one to lead. Pure
// functions.
#ifndef DBASPOT_SHARD_BALANCE_COMMIT_LOGS_H
#define DBASPOT_SHARD_BALANCE_COMMIT_LOGS_H

#include "shard/balance/planner.h"

/* An anchor without a quorum stops the participants, so it must survive the loss of a node. */
#define ANCHOR_REPLICAS_MIN 3u

/* Whether, without a commit log, the first set can anchor a commit that the second takes part in.
 */
bool set_can_anchor(const SetInfo *anchor, const SetInfo *other);
/* Whether the sets with shards that have the regions of set `id` are several, and the nodes
   allow commit logs. *out is then their policy. */
bool commit_logs_wanted(const SetTable *table, const bool is_used[SETS_MAX], SetId id,
                        const DataNodes *nodes, ShardPolicy *out);
/* Whether the set is a commit log that may anchor a commit that `other` takes part in. */
bool commit_log_serves(const SetInfo *log, const SetInfo *other);

#endif
