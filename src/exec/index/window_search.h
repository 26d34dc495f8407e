// SPDX-License-Identifier: Apache-2.0
//
// The search of a spatial index (spatial_terms in func/index/cells.h) for the values that overlap a
// window. The thread that runs the query.
#ifndef DBASPOT_EXEC_INDEX_WINDOW_SEARCH_H
#define DBASPOT_EXEC_INDEX_WINDOW_SEARCH_H

#include "exec/index/term_search.h"
#include "func/index/cells.h"

/* Makes *out a union of ranges of cells. The `source` of each is its CellBounds. */
Status window_search(Query *query, FuncCall *call, const TermPlan *leaf, const Datum *operand,
                     TermSearch *out);
/* False if the value of this entry cannot overlap the window. */
bool window_admits(const CellBounds *window, Str entry);

#endif
