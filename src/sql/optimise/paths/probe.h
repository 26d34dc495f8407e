// SPDX-License-Identifier: Apache-2.0
//
// Probes: subplans that run once for each outer row, with that row's values pushed into them. One
// thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_PROBE_H
#define DBASPOT_SQL_OPTIMISE_PATHS_PROBE_H

#include "sql/optimise/join_order.h"

/* True if running the plan many times changes nothing, and costs what the estimates say. */
bool probe_is_possible(const Plan *plan);
/* Optimises a copy of the plan with the conditions. NULL once the statement has had many trials. */
Plan *probe_plan(Optimiser *o, const Plan *logical, const ExprList *conditions);
/* Of probe_plan itself, where that matters: for the partitions of a table. */
double probe_planning_cost(const Plan *logical);
/* Of one run of such a plan. */
double probe_cost(const Plan *plan);
/* The same if there are so many runs, over tables of up to `table_rows`. It is less if the
   coordinator would soon copy the shards (shard/coord/piece_copies.h). */
double probe_cost_of_many(const Plan *plan, double runs, double table_rows);
/* The same for a row of `left`. It is less if the reads of sharded tables share round trips. */
double probe_cost_in_join(const JoinGraph *g, const JoinNode *left, const Plan *plan);

#endif
