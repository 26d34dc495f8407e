// SPDX-License-Identifier: Apache-2.0
//
// It counts index entries, up to a number that costs a small share of the planned build side. See
// build_side.h.
#include "exec/join/build_side.h"

#include "exec/demand/pace.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "exec/index/key_cursor.h"

#define ENTRIES_PER_COST 0.5
#define ENTRIES_MIN      256.0
#define ENTRIES_MAX      16384.0
/* A build side that costs less is not worth the count. */
#define COST_MIN         100.0

/* The adaptive scan under a policy that gives at least as many rows as the plan; NULL: none. */
static const Plan *find_bounding_scan(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER || plan->kind == PLAN_LIMIT ||
           (plan->kind == PLAN_JOIN && plan->join.type == JOIN_SEMI))
        plan = plan->children[0];
    if (plan->kind != PLAN_SCAN)
        return NULL;
    const ScanPlan *scan = &plan->scan;
    bool is_adaptive = scan->method == SCAN_FULL && scan->branches.count && !scan->is_ordered;

    if (!is_adaptive || !scan->is_protected || relation_is_sharded(scan->table->relation_id))
        return NULL;
    return plan;
}

/* Whether the other side may be built, and its keys then narrow the side that is probed. */
static bool may_swap(const JoinPlan *join)
{
    bool keeps_left = join->type == JOIN_LEFT || join->type == JOIN_SEMI || join->type == JOIN_ANTI;

    return !join->keeps_order && (join->type == JOIN_INNER || (keeps_left && !join->build_left));
}

static Status has_few_entries(Query *query, const Plan *scan, double most, bool *out)
{
    Plan *counted = scope_new(query->scope, Plan);
    KeyCursor *cursor;

    *counted = *scan;
    counted->scan.candidates_max = (uint32_t)MIN(most, scan->scan.candidates_max);
    Status st = scan_seek(query, counted, &cursor);

    *out = st == OK && !key_cursor_overflowed(cursor);
    if (!eval_is_own_error(st))
        return st;
    error_clear(query->ctx); /* the scan raises it, if it runs */
    return OK;
}

Status build_side_choose(Query *query, const Plan **join)
{
    const Plan *plan = *join;
    const Plan *built = plan->children[!plan->join.build_left];
    const Plan *scan = find_bounding_scan(plan->children[plan->join.build_left]);
    bool is_small = false;

    if (scan == NULL || !may_swap(&plan->join) || built->cost < COST_MIN || query->row_by_row ||
        query->env->snapshot->hidden || !query_has_fast_paths(query) || pace_plan_has_effects(plan))
        return OK;
    double most = MIN(MAX(built->cost * ENTRIES_PER_COST, ENTRIES_MIN), ENTRIES_MAX);
    Status st = has_few_entries(query, scan, most, &is_small);

    if (!is_small)
        return st;
    Plan *swapped = scope_new(query->scope, Plan);

    *swapped = *plan;
    swapped->join.build_left = !plan->join.build_left;
    *join = swapped;
    return OK;
}
