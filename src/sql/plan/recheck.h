// SPDX-License-Identifier: Apache-2.0
//
// The recheck of a row that another transaction changed before this statement locked it, as by
// PostgreSQL's EvalPlanQual. It is a list of steps over one input row of a LOCK_ROWS or MODIFY
// node. They replace the columns of the locked tables by those of the newest versions, and repeat
// the conditions and projections that depend on them. The rows of other tables stay as they were.
#ifndef DBASPOT_SQL_PLAN_RECHECK_H
#define DBASPOT_SQL_PLAN_RECHECK_H

#include "sql/plan/plan.h"

typedef enum RecheckKind {
    RECHECK_LOAD,    /* sets `column` from the newest version; NULL if the row is gone */
    RECHECK_ASSIGN,  /* sets `column` to `value` */
    RECHECK_TEST,    /* drops the row unless `value` is true */
    RECHECK_KEEP,    /* drops the row if `column` has changed */
    RECHECK_MATCH,   /* `value` is the condition of an outer join */
    RECHECK_NULLIFY, /* sets `column` to NULL if the last MATCH failed */
} RecheckKind;

typedef struct RecheckStep {
    RecheckKind kind;
    Expr *column, *value; /* over the node's input; NULL where the kind has none */
    uint32_t table;       /* LOAD: which of the node's tables */
    uint32_t position;    /* LOAD: in that table's columns, which the key and the stamp follow */
    bool is_rewritten;    /* the value may differ from the first although its inputs do not */
} RecheckStep;

typedef struct Recheck {
    ARRAY(RecheckStep) steps;
    /* Of a modification that reaches shards and has no side effects. It may as well run again. */
    bool is_optional;
} Recheck;

/* Where a modification's input has the old row. The key follows it. */
static inline uint32_t modify_old_row_at(const ModifyPlan *modify)
{
    if (modify->kind == MODIFY_UPDATE)
        return modify->table->columns_count;
    return modify->kind == MODIFY_MERGE ? 1 : 0;
}

/* Whether a foreign key could refer to the column, so that changing it takes FOR UPDATE. */
bool table_column_is_key(const Table *table, uint32_t position);
/* The lock of an update that cannot compare values first. `assigned` is by column. */
RowLock table_assignment_lock(const Table *table, const bool *assigned);
bool modify_has_before_row(const ModifyPlan *modify);

#endif
