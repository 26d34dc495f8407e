// SPDX-License-Identifier: Apache-2.0
//
// A second way to get a node's rows, to which the executor switches when the planned way has done
// more work than the switch costs. The optimiser adds fallbacks to the finished plan, so their
// expressions are resolved. They are not shown by EXPLAIN or sent to data nodes. Plain data.
#ifndef DBASPOT_SQL_PLAN_FALLBACK_H
#define DBASPOT_SQL_PLAN_FALLBACK_H

#include "sql/plan/plan.h"

/* A plan that costs more does not start on an event loop, and one whose attempt (SETOP_ATTEMPT)
   gives way to such a plan leaves it. */
#define CHEAP_COST_MAX 5000.0

typedef enum FallbackKind {
    /* The node runs many times, and is invariant: it gives the same rows each time. They are
       stored once. */
    FALLBACK_KEEP_ROWS,
    /* The node runs many times. `join` gives its rows, and has an invariant build side, which is
       hashed once. */
    FALLBACK_KEEP_TABLE,
    /* The node is an index join. `join` builds on the left rows that have not been looked up yet,
       and scans the table once. */
    FALLBACK_HASH_REST,
} FallbackKind;

typedef struct Fallback {
    FallbackKind kind;
    const Plan *node;      /* a changed copy of the node has no fallback */
    const Plan *invariant; /* what is kept; NULL for FALLBACK_HASH_REST */
    /* A hash join, which may give more columns behind the node's; NULL for FALLBACK_KEEP_ROWS. */
    const Plan *join;
    /* The work before the switch. For FALLBACK_HASH_REST it is a number of left rows. Otherwise it
       is how many times the invariant's sources must have been read. */
    double patience;
} Fallback;

static inline const Fallback *plan_fallback(const Plan *plan)
{
    return plan->fallback && plan->fallback->node == plan ? plan->fallback : NULL;
}

#endif
