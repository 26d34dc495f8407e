// SPDX-License-Identifier: Apache-2.0
//
// Indexes that are not built, which EXPLAIN may use to show what they would gain. They have no
// relation, so a plan that was made with them must never run. The optimiser's thread.
#ifndef DBASPOT_SQL_OPTIMISE_PATHS_HYPOTHETICAL_H
#define DBASPOT_SQL_OPTIMISE_PATHS_HYPOTHETICAL_H

#include "sql/optimise/optimise_int.h"

/* Gives the scan a copy of its table that has them too. */
void hypothetical_adapt_scan(Optimiser *o, Plan *scan);

#endif
