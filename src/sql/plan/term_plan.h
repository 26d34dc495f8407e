// SPDX-License-Identifier: Apache-2.0
//
// How inverted indexes narrow a scan: a tree of the scan's filters that they can answer. The scan
// keeps all its filters, so the executor may use the tree or read the whole table. A vector
// index narrows it to the rows that a top-N sort above it may keep. Plain data.
#ifndef DBASPOT_SQL_PLAN_TERM_PLAN_H
#define DBASPOT_SQL_PLAN_TERM_PLAN_H

#include "catalog/types/index_method.h"
#include "sql/plan/key_bounds.h"

typedef struct TermPlan {
    /* A leaf: `column` of the index, `op`, `operand`. */
    const Index *index;
    uint32_t column;
    const char *op;
    Expr *operand; /* reads no column of the scan */
    bool is_array; /* `op` ANY (operand) */
    bool may_fail; /* the filters decide whether an error of the operand is raised */
    /* Or a leaf for an arm of an OR: bounds on the ordered `index`, which may be the table's key.
     */
    KeyBounds *bounds;
    /* Otherwise all of the parts, or any. */
    bool any;
    ARRAY(struct TermPlan *) parts;
    struct NearestPlan *nearest; /* nearest.h; makes it the only leaf, with a vector as operand */
} TermPlan;

#endif
