// SPDX-License-Identifier: Apache-2.0
//
// The columns that an expression can refer to: those of its operator's input, and those of the
// current rows of enclosing queries. Included through exec_int.h.
#ifndef DBASPOT_EXEC_VISIBLE_H
#define DBASPOT_EXEC_VISIBLE_H

#include "sql/plan/plan.h"

/* The columns an expression may see, in slot order: the first list, then the second. */
typedef struct Visible {
    const PlanColumn *first, *second;
    uint32_t first_count, second_count;
} Visible;

static inline Visible visible_of(const Plan *plan)
{
    return (Visible){.first = plan->columns, .first_count = plan->columns_count};
}

/* The current row of an enclosing query: columns are found by id. */
typedef struct OuterFrame {
    const struct OuterFrame *up;
    Visible visible;
    const Batch *batch;
    uint32_t row;
} OuterFrame;

#endif
