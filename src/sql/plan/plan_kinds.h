// SPDX-License-Identifier: Apache-2.0
//
// The kinds of plan nodes, and the variants and physical methods of each. The nodes themselves are
// in plan.h.
#ifndef DBASPOT_SQL_PLAN_PLAN_KINDS_H
#define DBASPOT_SQL_PLAN_PLAN_KINDS_H

typedef enum PlanKind {
    PLAN_SCAN,     /* a table */
    PLAN_VIRTUAL,  /* a system view (rows made by catalog code), or files */
    PLAN_FUNCTION, /* a set-returning function */
    PLAN_VALUES,   /* rows of expressions; one empty row = SELECT without FROM */
    PLAN_ROWS,     /* rows that are there as vectors */
    PLAN_FILTER,
    PLAN_PROJECT,
    PLAN_JOIN,
    PLAN_ASOF_JOIN, /* each left row with the nearest right row; see AsofMatch */
    PLAN_AGGREGATE,
    PLAN_DISTINCT, /* all columns, or DISTINCT ON (keys): first row of each in the child's order */
    PLAN_SORT,     /* with limit: top-N */
    PLAN_LIMIT,
    PLAN_SETOP,
    PLAN_CTE, /* children[0]: the common plan (materialised once), children[1]: the user */
    PLAN_CTE_REF,
    PLAN_RECURSIVE, /* children[0] the base, children[1] the step, reads PLAN_CTE_REF */
    PLAN_WINDOW,
    PLAN_PROJECT_SET, /* set-returning functions in a target list */
    PLAN_MODIFY,      /* INSERT, UPDATE, DELETE */
    PLAN_LOCK_ROWS,   /* SELECT FOR UPDATE … */
    PLAN_EXCHANGE,    /* rows cross between nodes (exchange.h) */
} PlanKind;

typedef enum JoinType {
    JOIN_INNER,
    JOIN_LEFT,
    JOIN_RIGHT,
    JOIN_FULL,
    JOIN_SEMI,      /* output: the left's columns */
    JOIN_ANTI,      /* output: the left's columns; NOT EXISTS semantics */
    JOIN_ANTI_NULL, /* NOT IN semantics: a NULL key on either side makes the test unknown */
    JOIN_MARK,      /* the left's columns and one boolean (may be NULL): IN / EXISTS as a value */
    JOIN_SINGLE, /* LEFT, but more than one match is E_CARDINALITY_VIOLATION: scalar subqueries */
} JoinType;

/* A PLAN_ASOF_JOIN uses Plan.join: its type is inner or left, and it has keys but no conditions.
   The last pair of keys compares as `left >= right` and so on, and the others are equal. */
typedef enum AsofMatch { ASOF_GE, ASOF_GT, ASOF_LE, ASOF_LT } AsofMatch;

typedef enum JoinMethod { JOIN_METHOD_NONE, JOIN_HASH, JOIN_NESTED_LOOP, JOIN_INDEX } JoinMethod;
typedef enum AggMethod { AGG_METHOD_NONE, AGG_HASH, AGG_PLAIN } AggMethod;
typedef enum ScanMethod { SCAN_METHOD_NONE, SCAN_FULL, SCAN_KEY_RANGE, SCAN_INDEX } ScanMethod;
typedef enum SetOp {
    SETOP_UNION_ALL,
    SETOP_UNION,
    SETOP_INTERSECT,
    SETOP_INTERSECT_ALL,
    SETOP_EXCEPT,
    SETOP_EXCEPT_ALL,
    SETOP_ENOUGH, /* the left rows if they reach the LIMIT at their top, else the right */
    SETOP_HEAD,   /* the left rows, and then the right if they reach it and more are read */
    SETOP_ATTEMPT /* the left rows if they take no more than a given work, else the right */
} SetOp;

/* Its inputs are two ways to the same rows. */
static inline bool setop_chooses(SetOp op)
{
    return op == SETOP_ENOUGH || op == SETOP_HEAD || op == SETOP_ATTEMPT;
}

static inline bool setop_compares_rows(SetOp op)
{
    return op != SETOP_UNION_ALL && !setop_chooses(op);
}

typedef enum ModifyKind { MODIFY_INSERT, MODIFY_UPDATE, MODIFY_DELETE, MODIFY_MERGE } ModifyKind;

/* The row that a row-level security check is about. */
typedef enum PolicyStage {
    POLICY_NONE,
    POLICY_INSERTED_ROW,
    POLICY_UPDATED_ROW,
    POLICY_OLD_ROW, /* that ON CONFLICT or MERGE is about to change */
} PolicyStage;

/* What must be finished for one row before the next begins; see row_order.h. */
typedef enum RowOrder { ROW_ORDER_NONE, ROW_ORDER_EXPRESSIONS, ROW_ORDER_WRITES } RowOrder;

#endif
