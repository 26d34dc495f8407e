// SPDX-License-Identifier: Apache-2.0
//
// Comparisons with a computed value, such as `id = f($1)`, that move below a security barrier.
// The value must not reveal whether a hidden row has reached it, so a gate (one_time.h) computes it
// before any row is read. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_BARRIER_VALUE_H
#define DBASPOT_SQL_OPTIMISE_BARRIER_VALUE_H

#include "sql/optimise/optimise_int.h"

/* The value for the gate, or NULL if the condition must stay above the barrier. It may replace
 *condition by one that is equivalent. */
Expr *barrier_value_of(Optimiser *o, const Plan *barrier, Expr **condition);
/* For a value with a subquery that reads only the rows of enclosing queries. Returns a plan of one
   row that computes it, and makes *condition compare with that row's column. The barrier must then
   be the lateral side of a join with it. NULL for any other condition. */
Plan *barrier_value_as_row(Optimiser *o, const Plan *barrier, Expr **condition);

#endif
