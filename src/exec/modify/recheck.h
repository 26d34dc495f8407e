// SPDX-License-Identifier: Apache-2.0
//
// Locks the newest versions of the rows behind an input row, and runs the plan's recheck
// (sql/plan/recheck.h) if one of them has changed. One thread.
#ifndef DBASPOT_EXEC_MODIFY_RECHECK_H
#define DBASPOT_EXEC_MODIFY_RECHECK_H

#include "exec/eval/eval.h"
#include "sql/plan/recheck.h"
#include "txn/rows/row_lock.h"

typedef struct Rechecker Rechecker;

Rechecker *rechecker_new(Worker *worker, const Recheck *recheck, const Plan *input,
                         const Table *const *tables, uint32_t count);
/* The place of a row whose key, as plans carry it, may name a partition. */
KeyPlace rechecker_place(const Rechecker *self, uint32_t table, Str key);
/* txn_lock_newest for one of the tables. */
Status rechecker_lock(Rechecker *self, uint32_t table, RowRequest *request, RowState *out);
/* For a table of which the input row has none, after an outer join. */
void rechecker_skip(Rechecker *self, uint32_t table);
/* After the locks of all tables: the row as it is now, or no row. Valid until the next call.
   `keeps_gone`: a row that is gone counts as NULLs, as for MERGE. */
Status rechecker_run(Rechecker *self, const Batch *in, uint32_t row, bool keeps_gone, Batch *out);

#endif
