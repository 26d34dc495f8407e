// SPDX-License-Identifier: Apache-2.0
//
// Gives each reader its own copy of a common table expression that is a join with more rows than
// its tables. Storing those would save nothing, and a copy computes only the rows for the keys that
// its reader looks for. Runs after unnesting. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_CTE_INLINE_H
#define DBASPOT_SQL_OPTIMISE_CTE_INLINE_H

#include "sql/optimise/optimise_int.h"

void cte_inline(Optimiser *o, Plan **slot);

#endif
