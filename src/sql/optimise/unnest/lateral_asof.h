// SPDX-License-Identifier: Apache-2.0
//
// Recognizes an as-of join that is written as LATERAL (... ORDER BY key LIMIT 1). Called while
// conditions are pushed down, since the choice depends on the estimate of the left side.
#ifndef DBASPOT_SQL_OPTIMISE_UNNEST_LATERAL_ASOF_H
#define DBASPOT_SQL_OPTIMISE_UNNEST_LATERAL_ASOF_H

#include "sql/optimise/optimise_int.h"

/* If the node is such a join and gains from it, it becomes a projection over a finished as-of join.
   REQUIRES: its left side has been estimated, and no condition is pushed into its right side. */
Status lateral_as_asof_join(Optimiser *o, Plan *plan);

#endif
