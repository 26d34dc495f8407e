// SPDX-License-Identifier: Apache-2.0
//
// Where it only matters which rows exist, not how often, an inner join that is read on one side
// only becomes a semi join. That turns many-to-many joins from quadratic into linear work.
#ifndef DBASPOT_SQL_OPTIMISE_DUPLICATES_H
#define DBASPOT_SQL_OPTIMISE_DUPLICATES_H

#include "sql/optimise/optimise_int.h"

/* REQUIRES: join methods are chosen and unused columns pruned. */
void drop_duplicates(Optimiser *o, Plan *plan);
/* count(DISTINCT x) becomes count(x) where x is a key within each group. */
void drop_needless_distinct(Optimiser *o, Plan *plan);

#endif
