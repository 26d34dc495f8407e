// SPDX-License-Identifier: Apache-2.0
//
// Orders that keys give for free: carries a wanted order down through the nodes that keep it, to
// scans and joins. See paths/early.h.
#include "sql/optimise/paths/early.h"

#include <math.h>

Goal order_goal_within(Optimiser *o, const Goal *goal, const IdSet *columns)
{
    Goal within = *goal;

    for (within.keys_count = 0; within.keys_count < goal->keys_count; within.keys_count++) {
        const Expr *key = goal->keys[within.keys_count].expr;
        IdSet used = idset_of_expr(o->scope, key);
        if (!idset_within(&used, columns) || expr_is_volatile(key) || expr_has_subquery(key))
            break;
    }
    within.needs_ties |= within.keys_count < goal->keys_count;
    return within;
}

Goal order_goal_below(Optimiser *o, const Goal *goal, const Plan *plan, const ExprList *exprs)
{
    SortKey *keys = scope_new_array(o->scope, SortKey, goal->keys_count + 1);
    IdSet columns = idset_of_plan(o->scope, plan->children[0]);
    U64Map *map = u64map_new(o->scope);
    Goal below = *goal;

    for (uint32_t i = 0; i < exprs->count && goal->keys_count; i++)
        u64map_put(map, plan->columns[i].id, exprs->data[i]);
    for (uint32_t i = 0; i < goal->keys_count; i++) {
        keys[i] = goal->keys[i];
        keys[i].expr = expr_substitute(o, keys[i].expr, map);
    }
    below.keys = keys;
    return order_goal_within(o, &below, &columns);
}

Plan *order_rebuild(Optimiser *o, const Plan *plan, Plan *child)
{
    if (child == NULL)
        return NULL;
    Plan *copy = scope_new(o->scope, Plan);
    *copy = *plan;
    copy->children[0] = child;
    copy->rows_estimate = 0;
    estimate_node(o, copy);
    return copy;
}

double order_stream_cost(const Stream *stream)
{
    return stream->plan ? estimate_partial_cost(stream->plan, stream->share) : INFINITY;
}

Stream order_stream(Optimiser *o, Plan *plan, const Goal *goal)
{
    Goal below = *goal;

    if (paths_are_off(o) || (goal->needs_ties && (goal->keys_count == 0 || goal->needs_all_keys)))
        return (Stream){0};
    if (plan->kind == PLAN_SCAN)
        return ordered_scan(o, plan, goal);
    if (u64map_get(o->joins, (uintptr_t)plan))
        return ordered_join(o, plan, goal);
    if (plan->kind == PLAN_PROJECT) {
        below = order_goal_below(o, goal, plan, &plan->project.exprs);
    } else if (plan->kind == PLAN_JOIN && plan->join.dependent) {
        IdSet left = idset_of_plan(o->scope, plan->children[0]);
        below = order_goal_within(o, goal, &left);
    } else if (plan->kind != PLAN_FILTER) {
        return (Stream){0};
    }
    Stream stream = order_stream(o, plan->children[0], &below);
    stream.plan = order_rebuild(o, plan, stream.plan);
    return stream;
}

void order_from_scan(Optimiser *o, Plan **slot)
{
    const Plan *sort = *slot, *source = sort->children[0];
    double rows = MAX(source->rows_estimate, 1);
    Goal goal = {.keys = sort->sort.keys,
                 .keys_count = sort->sort.keys_count,
                 .needs_all_keys = true,
                 .share = 1};

    while (source->kind == PLAN_PROJECT || source->kind == PLAN_FILTER)
        source = source->children[0];
    if (source->kind != PLAN_SCAN && !paths_are_forced(o))
        return;
    Stream stream = order_stream(o, sort->children[0], &goal);
    if (stream.plan && (paths_are_forced(o) ||
                        order_stream_cost(&stream) <=
                            sort->children[0]->cost + rows * COST_SORT_ROW * log2(rows + 2)))
        *slot = stream.plan;
}
