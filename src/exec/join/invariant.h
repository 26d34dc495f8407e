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
/* Frees all that the query keeps, when it ends. */
void invariants_close(Query *query);

#endif
