// SPDX-License-Identifier: Apache-2.0
//
// Keeps what is the same in each run of a nested query: rows, or the table of a hash join (see
// plan/fallback.h). An enclosing query owns it, and all its workers share it. The functions are
// called by the thread that builds the nested query.
#ifndef DBASPOT_EXEC_JOIN_INVARIANT_H
#define DBASPOT_EXEC_JOIN_INVARIANT_H

#include "exec/exec_int.h"

/* As build_node, for a node that has a FALLBACK_KEEP_ROWS or FALLBACK_KEEP_TABLE. */
Status build_with_invariant(Query *query, const Plan *plan, Stage *to);
/* The plan's rows, if they are kept and read no common table expression; else NULL. */
Status invariant_rows(Query *query, const Plan *plan, RowStore **out);
/* Counts work, in the units of exec/budget.h, that the plan's kept table would have spared. */
void invariant_note_work(Query *query, const Plan *plan, uint64_t work);
/* Whether the plan's rows come from a kept table. That is built now, if it is due. */
Status invariant_has_table(Query *query, const Plan *plan, bool *out);
/* Frees all that the query keeps, when it ends. */
void invariants_close(Query *query);

#endif
