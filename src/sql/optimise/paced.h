// SPDX-License-Identifier: Apache-2.0
//
// A subquery or WITH query that recurses or has effects is computed only as far as it is read.
// Under a LIMIT it is *paced*: joins should take its rows one by one, and not read them all first.
#ifndef DBASPOT_SQL_OPTIMISE_PACED_H
#define DBASPOT_SQL_OPTIMISE_PACED_H

#include "sql/optimise/optimise_int.h"

/* Marks the paced nodes in the plan and its subqueries, before they are unnested. */
void paced_mark(Optimiser *o, Plan *plan);
/* Whether rows of a paced node pass up to the plan's top without being collected. */
bool plan_is_paced(const Plan *plan);

#endif
