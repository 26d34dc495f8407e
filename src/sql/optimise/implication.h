// SPDX-License-Identifier: Apache-2.0
//
// Whether conditions imply the predicate of a partial index, for access paths and for ON CONFLICT.
// Defined in index_match.c. Any thread.
#ifndef DBASPOT_SQL_OPTIMISE_IMPLICATION_H
#define DBASPOT_SQL_OPTIMISE_IMPLICATION_H

#include "sql/plan/expr.h"

/* False also where it cannot be proved. */
bool conjuncts_imply(const ExprList *known, const ExprList *wanted);

#endif
