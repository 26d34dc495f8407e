// SPDX-License-Identifier: Apache-2.0
//
// Chooses vector and point indexes for ORDER BY distance LIMIT n, also below joins and filters.
// One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_NEAREST_H
#define DBASPOT_SQL_OPTIMISE_PATHS_NEAREST_H

#include "sql/optimise/optimise_int.h"

/* After physical_plan, and before subqueries are planned. */
void nearest_choose(Optimiser *o, Plan *plan);

#endif
