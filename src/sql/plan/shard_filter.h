// SPDX-License-Identifier: Apache-2.0
//
// The filters of a scan that the shards may apply before they send its rows to the coordinator
// (exec/fragment/filtered_scan.c). The planner costs what the executor then does. Any thread.
#ifndef DBASPOT_SQL_PLAN_SHARD_FILTER_H
#define DBASPOT_SQL_PLAN_SHARD_FILTER_H

#include "sql/plan/plan.h"

/* In their order. They read the scan's columns, and perhaps those of outer rows. With
   `settings_may_change`, none of them depends on a setting. */
ExprList shard_filters_of(Scope *scope, const Plan *scan, bool settings_may_change);

#endif
