// SPDX-License-Identifier: Apache-2.0
//
// A condition that reads no column of its input is tested before that input runs, like PostgreSQL's
// one-time filter. It becomes a *gate*: LIMIT CASE WHEN condition IS NOT TRUE THEN 0 END.
#ifndef DBASPOT_SQL_OPTIMISE_ONE_TIME_H
#define DBASPOT_SQL_OPTIMISE_ONE_TIME_H

#include "sql/optimise/optimise_int.h"

/* Whether it can be observed that the plan ran: it has effects or calls a function in FROM.
   `acting` has the ids of the WITH queries of which that is true. */
bool one_time_matters(const Plan *plan, const IdSet *acting);
/* The filter, or a gate over what is left of it. */
Plan *one_time_gate(Optimiser *o, Plan *filter, const IdSet *acting);
/* The same for the conditions of a join. Those of an outer join guard its nullable side. */
Plan *one_time_join(Optimiser *o, Plan *join, const IdSet *acting);
/* A gate that computes the value first, and is closed if it is NULL. */
Plan *one_time_unless_null(Optimiser *o, Plan *plan, Expr *value);
/* Whether a LIMIT's count, which may be NULL, passes all rows or none. */
bool one_time_is_gate(const Expr *count);

#endif
