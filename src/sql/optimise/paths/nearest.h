// SPDX-License-Identifier: Apache-2.0
//
// Chooses vector and point indexes for ORDER BY distance LIMIT n, also below joins and filters.
// One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_NEAREST_H
#define DBASPOT_SQL_OPTIMISE_PATHS_NEAREST_H

#include "sql/optimise/paths/early.h"

/* The scan in the order of a distance, as a sort that runs in rounds. nearest_choose gives it its
   search. */
Stream nearest_stream(Optimiser *o, const Plan *scan, const Goal *goal);
/* After physical_plan, and before subqueries are planned. */
void nearest_choose(Optimiser *o, Plan *plan);

#endif
