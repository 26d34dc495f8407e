// SPDX-License-Identifier: Apache-2.0
//
// Custom plans. A prepared statement has one plan for all parameter values. If that plan is
// expensive, the statement is also planned with the values of one run, which can match a partial
// index, drop an optional filter or reveal a narrow range. The session's thread.
#ifndef DBASPOT_SESSION_CUSTOM_PLAN_H
#define DBASPOT_SESSION_CUSTOM_PLAN_H

#include "session/session_int.h"

/* The costs and counts that decide, for one generic plan. */
typedef struct CustomPlanning {
    double generic_cost;
    bool may_gain;
} CustomPlanning;

CustomPlanning custom_plan_assess(const PlannedStatement *generic);
/* Whether to plan this run with its values. *misses counts the runs since that last paid. */
bool custom_plan_is_due(const Session *session, CustomPlanning planning, uint32_t *misses);
bool custom_plan_pays(const Session *session, const PlannedStatement *custom,
                      const PlannedStatement *generic);

/* Sets run->plan and run->has_plan if a custom plan is clearly cheaper than the prepared one.
   Fails only with STATUS_TO_POOL. */
Status custom_plan_try(Session *session, Run *run);

#endif
