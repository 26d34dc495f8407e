// SPDX-License-Identifier: Apache-2.0
//
// How inverted indexes narrow a scan: a tree of the scan's filters that they can answer. The scan
// keeps all its filters, so the executor may use the tree or read the whole table. Plain data.
#ifndef DBASPOT_SQL_PLAN_TERM_PLAN_H
#define DBASPOT_SQL_PLAN_TERM_PLAN_H

#include "catalog/types/index_method.h"
#include "sql/plan/expr.h"

typedef struct TermPlan {
    /* A leaf: `column` of the index, `op`, `operand`. */
    const Index *index;
    uint32_t column;
    const char *op;
    const Expr *operand; /* reads no column */
    /* Otherwise all of the parts, or any. */
    bool any;
    ARRAY(const struct TermPlan *) parts;
} TermPlan;

#endif
