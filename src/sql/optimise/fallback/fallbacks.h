// SPDX-License-Identifier: Apache-2.0
//
// The last pass gives fallbacks (plan/fallback.h) to the nodes whose cost would explode if they ran
// for far more rows than expected. REQUIRES: the plan is resolved, and no longer changes. One
// thread.
#ifndef DBASPOT_SQL_OPTIMISE_FALLBACK_FALLBACKS_H
#define DBASPOT_SQL_OPTIMISE_FALLBACK_FALLBACKS_H

#include "sql/optimise/optimise_int.h"
#include "sql/plan/fallback.h"

/* For the invariant parts of correlated subqueries, LATERAL items, probes and recursive steps. */
void fallbacks_for_invariants(Optimiser *o, Plan *plan);
/* For the index joins of the statement's own query. */
void fallbacks_for_index_joins(Optimiser *o, Plan *plan);

// --- for both ---

void fallback_set(Optimiser *o, Plan *node, Fallback fallback);
/* A copy of the node that shares its children, columns and lists. */
Plan *fallback_copy_node(Optimiser *o, const Plan *node);
/* The scan's column for a part of an index, or of the table's key. It is added at the end if the
   scan lacks it. NULL if that cannot be done, or the part is collated or an expression. */
Expr *fallback_key_column(Optimiser *o, Plan *scan, const Index *index, uint32_t part);

#endif
