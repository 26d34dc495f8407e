// SPDX-License-Identifier: Apache-2.0
//
// Makes a column that is computed deep in a bound plan available further up, by adding it to the
// output of each node on the way. For rechecks and guarded columns. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_CARRY_H
#define DBASPOT_SQL_OPTIMISE_CARRY_H

#include "sql/optimise/optimise_int.h"

/* Whether the join puts NULL into that child's columns for a row without a match. */
static inline bool join_side_is_optional(const Plan *join, int side)
{
    return join->join.type == JOIN_FULL || join->join.type == (side ? JOIN_LEFT : JOIN_RIGHT);
}

/* Whether the node is the select list or the HAVING of a query that groups, has windows or sorts.
   PostgreSQL does not merge such a subquery into its parent. */
bool plan_follows_summary(const Plan *plan);
/* Whether the node can pass on any column of its children. */
bool plan_can_carry(const Plan *plan);
/* Makes the column one of the plan's. NULL if it belongs to an enclosing query. */
const PlanColumn *plan_carry(Optimiser *o, Plan *plan, ColumnId id);
/* After a child of such a node, other than a projection, has gained columns. */
void plan_renew_columns(Optimiser *o, Plan *plan);
/* Appends an output to a projection. */
void project_add(Scope *scope, Plan *project, const PlanColumn *column, Expr *value);

#endif
