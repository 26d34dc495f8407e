// SPDX-License-Identifier: Apache-2.0
//
// Drops rows before they are sorted when only the first few of each partition are wanted: under
// DISTINCT ON, or under a filter on rank() or row_number().
#ifndef DBASPOT_EXEC_WINDOW_TOP_FILTER_H
#define DBASPOT_EXEC_WINDOW_TOP_FILTER_H

#include "exec/exec_int.h"

/* The stage that the input of `plan`, a sort or a window, should push to: `to`, or a filter before
   it. `above` is the plan's parent, or NULL. */
Stage *top_filter_before(Query *query, const Plan *plan, const Plan *above, Stage *to);

#endif
