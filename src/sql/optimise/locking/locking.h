// SPDX-License-Identifier: Apache-2.0
//
// Decides what a statement does when it meets a row lock: run again after the wait, or wait in
// place and recheck the row. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_LOCKING_LOCKING_H
#define DBASPOT_SQL_OPTIMISE_LOCKING_LOCKING_H

#include "sql/optimise/optimise_int.h"
#include "sql/plan/recheck.h"

/* On the plan as it was bound: sets the statement's waits_in_place, and gives its nodes their
   rechecks. Fails if a row that is to be locked may be missing. */
Status locking_plan(Optimiser *o);

/* optional_rows.c. Whether every row of the plan has a value in this column of row keys. Outer
   joins on the way to it become inner ones where the conditions above them allow. */
bool locking_require_row(Optimiser *o, Plan *plan, ColumnId key);

/* recheck.c. The recheck of a node that locks the rows with these keys, whose input gets the
   columns that it needs. NULL if a node on the way to those rows does not work row by row. */
Recheck *recheck_plan(Optimiser *o, Plan *node, const Table *const *tables, const ColumnId *keys,
                      uint32_t count);

#endif
