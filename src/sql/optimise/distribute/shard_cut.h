// SPDX-License-Identifier: Apache-2.0
//
// A cut (paths/early.h) of a sharded table: each shard is read in order and filtered up to the
// LIMIT, and the sort above merges their rows. Private to the optimiser; one thread.
#ifndef DBASPOT_SQL_OPTIMISE_DISTRIBUTE_SHARD_CUT_H
#define DBASPOT_SQL_OPTIMISE_DISTRIBUTE_SHARD_CUT_H

#include "sql/optimise/paths/early.h"

/* As early_cut. NULL unless the plan is a scan that the shards can run in the goal's order. */
Plan *shard_cut(Optimiser *o, Plan *plan, const Goal *goal);

#endif
