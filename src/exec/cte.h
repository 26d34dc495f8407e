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
    Status failure;     /* of the producer */
    const char *failure_message;
    bool has_effects;  /* or no end: the producer must not run further than its readers need */
    bool is_invariant; /* the query has the same rows here in each of its runs */
};

void query_add_cte(Query *query, CteSlot *slot);
/* Whether the plan reads one of this query's own slots that is not invariant. */
bool query_has_cte_for(const Query *query, const Plan *plan);
/* Whether it reads a slot, also of an enclosing query, that has effects. */
bool query_reads_cte_with_effects(const Query *query, const Plan *plan);
/* The rows that the slot has now; 0 if there is no such slot. */
uint64_t query_cte_rows(const Query *query, uint32_t id);

#endif
