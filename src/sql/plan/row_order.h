// SPDX-License-Identifier: Apache-2.0
//
// Whether the order in which a statement's volatile calls run can be observed. PostgreSQL finishes
// one row before it begins the next. The executor evaluates one expression for many rows at a time
// unless that would give another result. Any thread.
#ifndef DBASPOT_SQL_PLAN_ROW_ORDER_H
#define DBASPOT_SQL_PLAN_ROW_ORDER_H

#include "sql/plan/plan.h"

/* Of the plan and its subqueries. */
RowOrder plan_row_order(const Plan *plan);
/* The same for a modification whose rows `exprs` complete or filter. An entry may be NULL. */
RowOrder modify_row_order(const Plan *modify, Expr *const *exprs, uint32_t count);

/* A stable call can change its value within a statement: it reads a setting or the current role, or
   is a routine that may, while a volatile call or a BEFORE trigger sets them. */
bool plan_may_change_settings(const Plan *plan);
bool plan_reads_settings(const Plan *plan);

/* These look at the node's own expressions and their subqueries, but not at its children. */
bool node_reads_settings(const Plan *plan);
bool node_is_volatile(const Plan *plan);
bool node_is_partial(const Plan *plan);

#endif
