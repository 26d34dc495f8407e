// SPDX-License-Identifier: Apache-2.0
//
// The windows and calls of a window node.
// Conventions as in plan.h, which includes this.
#ifndef DBASPOT_SQL_PLAN_WINDOW_PLAN_H
#define DBASPOT_SQL_PLAN_WINDOW_PLAN_H

#include "sql/ast_query.h"
#include "sql/plan/expr.h"

/* The rows around the current one that a window function sees. */
typedef struct WindowFrame {
    uint32_t order_count; /* how many of the node's keys behind the partition are this window's */
    AstFrameMode mode;
    AstFrameBound start, end;
    Expr *start_offset, *end_offset; /* without columns; NULL: none */
    AstFrameExclude exclude;
} WindowFrame;

/* Windows over the same partitions whose orders are prefixes of one. Outputs: the child's columns,
   then one a call. */
typedef struct WindowPlan {
    SortKey *keys; /* PARTITION BY, then the longest ORDER BY */
    uint32_t keys_count, partition_count;
    WindowFrame *frames;
    uint32_t frames_count;
    ExprList calls;     /* EXPR_WINDOW or EXPR_AGG */
    uint32_t *frame_at; /* by call */
} WindowPlan;

#endif
