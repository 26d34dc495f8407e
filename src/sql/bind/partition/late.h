// SPDX-License-Identifier: Apache-2.0
//
// Binds a partition while a statement runs, when the first row is routed to it. See
// RoutingNode.is_late. The session's thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_LATE_H
#define DBASPOT_SQL_BIND_PARTITION_LATE_H

#include "sql/plan/partition.h"
#include "sql/sql.h"

/* A partition below the table that `root` modifies. */
typedef struct LatePartition {
    const ModifyPlan *root;
    const Partition *partition;
} LatePartition;

/* A leaf gets only the plan that inserts. *out is NULL if the partition is being detached, and so
   takes no rows. REQUIRES: its table is locked, and the catalog was refreshed since. */
Status sql_bind_late_partition(Ctx *ctx, Scope *scope, BindEnv *env, const LatePartition *late,
                               RoutingNode **out);

#endif
