// SPDX-License-Identifier: Apache-2.0
//
// The subqueries that a walk over a plan has entered last. A condition that went into hundreds of
// partitions shares its subquery's plan among them, and a walk need not enter it each time. Takes
// no memory from a scope, and so may forget a plan. One thread.
#ifndef DBASPOT_SQL_PLAN_SEEN_PLANS_H
#define DBASPOT_SQL_PLAN_SEEN_PLANS_H

#include "sql/plan/plan.h"

#define SEEN_PLANS_MAX 16u

typedef struct SeenPlans {
    uint32_t count; /* of all that were added */
    const Plan *plans[SEEN_PLANS_MAX];
} SeenPlans;

/* False if it is there already. */
static inline bool seen_plans_add(SeenPlans *seen, const Plan *plan)
{
    for (uint32_t i = 0; i < MIN(seen->count, SEEN_PLANS_MAX); i++) {
        if (seen->plans[i] == plan)
            return false;
    }
    seen->plans[seen->count++ % SEEN_PLANS_MAX] = plan;
    return true;
}

#endif
