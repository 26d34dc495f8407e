// SPDX-License-Identifier: Apache-2.0
//
// Whether conditions imply the predicate of a partial index, for access paths and for ON CONFLICT
// (index_match.c), and whether they contradict each other (contradiction.c). Any thread.
#ifndef DBASPOT_SQL_OPTIMISE_IMPLICATION_H
#define DBASPOT_SQL_OPTIMISE_IMPLICATION_H

#include "sql/plan/expr.h"

/* False also where it cannot be proved. */
bool conjuncts_imply(const ExprList *known, const ExprList *wanted);
/* True if no row can pass them all. Finds only a column's empty range, or IS NULL beside a value.
 */
bool conjuncts_contradict(const ExprList *conjuncts);

#endif
