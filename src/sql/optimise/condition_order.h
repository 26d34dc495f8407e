// SPDX-License-Identifier: Apache-2.0
//
// Chooses the order in which a node evaluates its conditions, by their cost and by the share of
// rows that they keep. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_CONDITION_ORDER_H
#define DBASPOT_SQL_OPTIMISE_CONDITION_ORDER_H

#include "sql/optimise/optimise_int.h"

/* Of a scan: cheap ones that keep few rows go first. `is_protected` as in ScanPlan. */
void conditions_sort(Optimiser *o, ExprList *conditions, bool is_protected);
/* Of any node: only moves cheap conditions before calls of routines and correlated subqueries. */
void conditions_defer_costly(Optimiser *o, ExprList *conditions, bool is_protected);
/* What the routines in the conditions cost for one row, which must pass the others first. `used`
   marks the conditions to leave out, and may be NULL. */
double conditions_routines_cost(Optimiser *o, const ExprList *conditions, const bool *used);

#endif
