// SPDX-License-Identifier: Apache-2.0
//
// The rows that a reference to a common table expression reads. A query finds them among its own
// slots, or among those of the queries that it is nested in.
#ifndef DBASPOT_EXEC_CTE_H
#define DBASPOT_EXEC_CTE_H

#include "exec/exec_int.h"

struct CteSlot {
    CteSlot *next;
    uint32_t id;
    RowStore *rows;
    Producer *producer; /* adds to them on demand; NULL: an earlier step has filled them */
};

void query_add_cte(Query *query, CteSlot *slot);
/* Whether the plan reads one of this query's own slots. */
bool query_has_cte_for(const Query *query, const Plan *plan);

#endif
