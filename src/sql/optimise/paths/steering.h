// SPDX-License-Identifier: Apache-2.0
//
// What the settings enable_... and a statement's hints say about one scan or join. A disabled
// method is still chosen where there is no other. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_STEERING_H
#define DBASPOT_SQL_OPTIMISE_PATHS_STEERING_H

#include "sql/optimise/block.h"

#define COST_DISABLED 1e10

bool steering_avoids_full_scan(const Optimiser *o, const Plan *scan);
/* `index` is NULL for the table's own key. */
bool steering_allows_key(const Optimiser *o, const Plan *scan, const Index *index);
/* The bits of PlannerMethod that the last join of these relations should avoid. */
uint32_t steering_disabled_joins(const Block *b, RelMask set);
/* Whether joining these relations contradicts the hinted order. */
bool steering_breaks_order(const Block *b, RelMask set);

#endif
