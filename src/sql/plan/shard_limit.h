// SPDX-License-Identifier: Apache-2.0
//
// A LIMIT in a fragment that relies on the order of a scan. The planner and the data nodes must
// agree on which these are. Any thread.
#ifndef DBASPOT_SQL_PLAN_SHARD_LIMIT_H
#define DBASPOT_SQL_PLAN_SHARD_LIMIT_H

#include "sql/plan/plan.h"

/* Each shard is in order by itself, so such a LIMIT applies to each and not to their union. */
static inline bool plan_limits_each_shard(const Plan *plan)
{
    if (plan->kind != PLAN_LIMIT || !plan->limit.limit)
        return false;
    do
        plan = plan->children[0];
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER);
    return plan->kind == PLAN_SCAN && plan->scan.is_ordered;
}

#endif
