// SPDX-License-Identifier: Apache-2.0
//
// A plan as EXPLAIN shows it: PostgreSQL's nodes, with their names, numbers and details. The layer
// explain/ prints every format from this tree. Any thread.
#ifndef DBASPOT_SQL_PLAN_EXPLAIN_TREE_H
#define DBASPOT_SQL_PLAN_EXPLAIN_TREE_H

#include "sql/plan/counters.h"
#include "sql/plan/plan.h"

typedef ARRAY(Str) ExplainTexts;

typedef enum ExplainValueKind { EXPLAIN_TEXT, EXPLAIN_NUMBER, EXPLAIN_LIST } ExplainValueKind;

typedef struct ExplainProperty {
    const char *key;
    ExplainValueKind kind;
    Str value;          /* of a list: its items, separated by commas */
    ExplainTexts items; /* of a list */
} ExplainProperty;

typedef enum ExplainRole { EXPLAIN_INPUT, EXPLAIN_INIT_PLAN, EXPLAIN_SUB_PLAN } ExplainRole;

typedef enum ExplainRun { EXPLAIN_NOT_MEASURED, EXPLAIN_NEVER_RAN, EXPLAIN_RAN } ExplainRun;

/* Names are not quoted. */
typedef struct ExplainNode {
    const char *type; /* "Index Scan Backward" */
    ExplainTexts indexes;
    Str relation, alias; /* empty if it reads none; the alias may equal the name */
    ExplainRole role;    /* for its parent */
    const char *name;    /* of a subplan or CTE; NULL for an input */
    bool has_estimates;
    double cost, plan_rows;
    int plan_width;
    ExplainRun run;
    double ms, rows; /* of one loop, with the nodes below */
    uint64_t loops;
    ARRAY(ExplainProperty) properties;
    ARRAY(struct ExplainNode *) children; /* subplans first */
} ExplainNode;

/* `counters` may be NULL. The tree refers to the names in the plan. */
ExplainNode *plan_explain(Scope *scope, const Plan *plan, bool costs, const ExecCounters *counters);

#endif
