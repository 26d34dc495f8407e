// SPDX-License-Identifier: Apache-2.0
//
// When a custom plan is worth its time. A prepared statement has one plan for all parameter values.
// If that plan is expensive, the statement is also planned with the values of one run, which can
// match a partial index, drop an optional filter or reveal a narrow range. Any thread.
#ifndef DBASPOT_SQL_PLAN_CUSTOM_PLAN_H
#define DBASPOT_SQL_PLAN_CUSTOM_PLAN_H

#include "base/settings.h"
#include "sql/plan/plan.h"

/* The costs and counts that decide, for one generic plan. */
typedef struct CustomPlanning {
    double generic_cost;
    bool may_gain;
    bool is_atypical; /* the generic cost does not hold for this run's values */
} CustomPlanning;

/* False if plan_cache_mode forces generic plans. */
bool custom_plan_is_allowed(const Settings *settings);
/* Whether the generic plan has many partitions and the last custom plan paid. The next is then made
   without assessing the generic one, which would visit them all. */
bool custom_plan_is_expected(const PlannedStatement *generic, uint32_t misses);
CustomPlanning custom_plan_assess(const PlannedStatement *generic);
/* Whether to plan this run with its values. *misses counts the runs since that last paid. */
bool custom_plan_is_due(const Settings *settings, CustomPlanning planning, uint32_t *misses);
bool custom_plan_pays(const Settings *settings, const PlannedStatement *custom,
                      const PlannedStatement *generic);

/* For a run that has to lock the plan's tables. */
CustomPlanning custom_plan_assess_locking(const PlannedStatement *generic);
bool custom_plan_locks_less(const PlannedStatement *custom, const PlannedStatement *generic);

#endif
