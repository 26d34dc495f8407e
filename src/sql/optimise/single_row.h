// SPDX-License-Identifier: Apache-2.0
//
// Lets an index serve a condition on a value that FROM computes once, as in
// "FROM doc, to_tsquery($1) q WHERE words @@ q". Part of normalisation.
#ifndef DBASPOT_SQL_OPTIMISE_SINGLE_ROW_H
#define DBASPOT_SQL_OPTIMISE_SINGLE_ROW_H

#include "sql/optimise/optimise_int.h"

/* `conditions` filter the rows of `input`. */
void single_row_inline(Optimiser *o, const Plan *input, ExprList *conditions);

#endif
