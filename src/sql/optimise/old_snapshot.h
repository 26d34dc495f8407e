// SPDX-License-Identifier: Apache-2.0
//
// Adapts a bound plan's scans to a snapshot that is older than the definitions of their tables.
// The optimiser calls it before any other pass looks at a table.
#ifndef DBASPOT_SQL_OPTIMISE_OLD_SNAPSHOT_H
#define DBASPOT_SQL_OPTIMISE_OLD_SNAPSHOT_H

#include "sql/optimise/optimise_int.h"

/* May replace the scan's table, or turn the node into a projection over a new scan. Also maintains
   PlannedStatement.last_filled. A scan may be passed more than once. */
Status old_snapshot_adapt_scan(Optimiser *o, Plan *scan);

#endif
