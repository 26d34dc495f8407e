// SPDX-License-Identifier: Apache-2.0
//
// One built-in set-returning call for each input row, with the results of many rows in one batch.
// build.c tries it before set_function.c and join/dependent_join.c, which work row by row.
#ifndef DBASPOT_EXEC_SET_EXPAND_H
#define DBASPOT_EXEC_SET_EXPAND_H

#include "exec/exec_int.h"

/* The stage for a PLAN_PROJECT_SET with one such call, or for a lateral join with one, which takes
   the rows of the plan's first child. NULL for any other plan. */
Stage *set_expand_new(Query *query, const Plan *plan, Stage *to);

#endif
