// SPDX-License-Identifier: Apache-2.0
//
// The ON CONFLICT clause of an INSERT's plan.
// Conventions as in plan.h, which includes this.
#ifndef DBASPOT_SQL_PLAN_CONFLICT_PLAN_H
#define DBASPOT_SQL_PLAN_CONFLICT_PLAN_H

#include "catalog/object.h"
#include "sql/plan/expr.h"

typedef ARRAY(const Index *) Arbiters;

typedef struct ConflictPlan {
    bool do_update;    /* else DO NOTHING */
    Arbiters arbiters; /* none: any unique index (DO NOTHING only) */
    /* For DO UPDATE: expressions over [existing row's columns][its stamp][excluded row's]. */
    ColumnId *existing, *excluded; /* one a table column */
    ColumnId stamp;
    ExprList new_row; /* the whole new row */
    Expr *where;
    const bool *updated;               /* by table column: SET names it */
    const struct AstInsert *statement; /* for binding it again for partitions */
} ConflictPlan;

#endif
