// SPDX-License-Identifier: Apache-2.0
//
// Windows and aggregates whose input is sorted already, and which give rows before they have read
// it all. An incremental sort below the node declares the order; if all its keys are presorted, it
// does no work. The optimiser and the executor must agree on which nodes these are. Any thread.
#ifndef DBASPOT_SQL_PLAN_SORTED_INPUT_H
#define DBASPOT_SQL_PLAN_SORTED_INPUT_H

#include "sql/plan/plan.h"

static inline const Plan *plan_below_projections(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT)
        plan = plan->children[0];
    return plan;
}

static inline bool sort_only_declares_order(const Plan *plan)
{
    return plan->kind == PLAN_SORT && plan->sort.presorted > 0 &&
           plan->sort.presorted == plan->sort.keys_count &&
           plan_below_projections(plan->children[0])->kind != PLAN_AGGREGATE;
}

/* Of an incremental sort right above an aggregate: the sort that declares the order of the
   aggregate's input, or NULL. That input is cut into chunks, which are grouped and then sorted. */
static inline const Plan *sort_grouped_input(const Plan *sort)
{
    const Plan *aggregate = plan_below_projections(sort->children[0]);

    if (aggregate->kind != PLAN_AGGREGATE)
        return NULL;
    const Plan *input = plan_below_projections(aggregate->children[0]);
    return sort_only_declares_order(input) ? input : NULL;
}

/* The node's input is an incremental sort by the window's keys. Its rows then keep that order. */
static inline bool window_has_sorted_input(const Plan *plan)
{
    const WindowPlan *window = &plan->window;
    const Plan *sort = plan_below_projections(plan->children[0]);

    if (sort->kind != PLAN_SORT || !sort->sort.presorted ||
        sort->sort.keys_count != window->keys_count)
        return false;
    for (uint32_t i = 0; i < window->keys_count; i++) {
        const SortKey *a = &window->keys[i], *b = &sort->sort.keys[i];
        if (!expr_equal(a->expr, b->expr) || a->descending != b->descending ||
            a->nulls_first != b->nulls_first)
            return false;
    }
    return true;
}

static inline bool window_call_reads_frame(const Expr *call)
{
    return call->kind == EXPR_AGG || call->window->kind >= WINDOW_FIRST_VALUE;
}

/* Whether call `at` gives no value before its whole partition has been read. */
static inline bool window_call_needs_partition(const WindowPlan *window, uint32_t at)
{
    const Expr *call = window->calls.data[at];
    const WindowFrame *frame = &window->frames[window->frame_at[at]];

    if (call->kind == EXPR_WINDOW && call->ignores_nulls)
        return true;
    if (!window_call_reads_frame(call))
        return call->window->kind > WINDOW_DENSE_RANK && call->window->kind != WINDOW_LAG &&
               call->window->kind != WINDOW_LEAD;
    return frame->end == AST_BOUND_UNBOUNDED_FOLLOWING ||
           (frame->mode != AST_FRAME_ROWS && frame->order_count == 0) ||
           (frame->mode == AST_FRAME_GROUPS && frame->end == AST_BOUND_OFFSET_FOLLOWING);
}

#endif
