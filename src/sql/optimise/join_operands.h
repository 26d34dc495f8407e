// SPDX-License-Identifier: Apache-2.0
//
// Computes operands of a join's conditions once for each row of a much smaller side, instead of
// once for each pair: `a.price > 1.2 * b.average`.
#ifndef DBASPOT_SQL_OPTIMISE_JOIN_OPERANDS_H
#define DBASPOT_SQL_OPTIMISE_JOIN_OPERANDS_H

#include "sql/optimise/optimise_int.h"

/* May add columns to the children; the caller then renews the join's own. */
void join_precompute_operands(Optimiser *o, Plan *join);
/* The same for operands of equalities that have subqueries, so that they can be hash keys. */
void join_precompute_keys(Optimiser *o, Plan *join);

#endif
