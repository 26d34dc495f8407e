// SPDX-License-Identifier: Apache-2.0
//
// Orders that keys give for free: carries a wanted order down through the nodes that keep it, to
// scans and joins. See paths/early.h.
#include "sql/optimise/one_time.h"
#include "sql/optimise/paths/early.h"
#include "sql/plan/partition.h"

#include <math.h>

#define COST_MERGED_ROW 0.4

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

Goal order_goal_of_arm(Optimiser *o, const Goal *goal, const Plan *setop, int arm)
{
    Plan over = {.columns = setop->columns, .children = {setop->children[arm]}};
    ExprList exprs = {0};

    for (uint32_t i = 0; i < setop->columns_count; i++)
        array_push(o->scope, &exprs, plan_column_expr(o->scope, &setop->children[arm]->columns[i]));
    return order_goal_below(o, goal, &over, &exprs);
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

/* True if the scan reads a range of the goal's first key, in which no other partition has rows. */
static bool is_ranged_by(const Plan *scan, const Goal *goal)
{
    const ScanPartition *level = scan->scan.partition;

    if (level == NULL || level->surveyed || level->above ||
        level->key->strategy != PARTITION_RANGE || level->key->columns_count != 1 ||
        level->partition->is_default || partition_key_locale(level->key, 0).len ||
        level->keys[0]->kind != EXPR_PARAM || goal->keys_count == 0)
        return false;
    for (uint32_t i = 0; i + scan->scan.with_key < scan->columns_count; i++) {
        if (expr_is_column(goal->keys[0].expr, scan->columns[i].id))
            return scan->scan.column_at[i] == level->keys[0]->param.at;
    }
    return false;
}

/* Orders each arm. Unless they are merged, the arms are partitions in the order of their bounds,
 * and run one after the other. */
static Stream ordered_union(Optimiser *o, const Plan *plan, const Goal *goal, bool is_merged)
{
    Stream both = {.sorted = goal->keys_count, .share = goal->share};
    Plan copy = *plan;

    for (int i = 0; i < 2; i++) {
        Goal below = order_goal_of_arm(o, goal, plan, i);
        if (is_merged)
            below.is_merged = plan->children[i]->kind == PLAN_SETOP;
        else
            below.spans_partitions = true;
        Stream arm = order_stream(o, plan->children[i], &below);
        if (arm.plan == NULL)
            return (Stream){0};
        copy.children[i ^ (!is_merged && goal->keys[0].descending)] = arm.plan;
        both.sorted = MIN(both.sorted, arm.sorted);
        double part = plan->children[i]->rows_estimate / MAX(plan->rows_estimate, 1);
        both.share = MAX(both.share, arm.share * MIN(part, 1));
    }
    copy.setop.is_merged |= is_merged;
    both.plan = order_rebuild(o, &copy, copy.children[0]);
    return both;
}

/* Each arm in order, under one sort that only merges them. */
static Stream merged_union(Optimiser *o, const Plan *plan, const Goal *goal)
{
    Stream both = ordered_union(o, plan, goal, true);

    if (both.plan == NULL || goal->is_merged)
        return both;
    both.plan = plan_over(o->scope, PLAN_SORT, both.plan);
    both.plan->sort.keys = early_copy_keys(o, goal);
    both.plan->sort.keys_count = both.sorted;
    both.plan->sort.has_sorted_arms = true;
    both.plan->cost += both.plan->rows_estimate * COST_MERGED_ROW;
    return both;
}

static Stream stream_of_union(Optimiser *o, const Plan *plan, const Goal *goal)
{
    Stream stream = plan->setop.of_partitions && !goal->is_merged
                        ? ordered_union(o, plan, goal, false)
                        : (Stream){0};
    bool may_merge = goal->is_hopeful || goal->may_merge;

    return !stream.plan && may_merge && !goal->spans_partitions ? merged_union(o, plan, goal)
                                                                : stream;
}

static bool passes_all_or_none(const Plan *plan)
{
    return plan->kind == PLAN_LIMIT &&
           (plan->limit.is_barrier || (!plan->limit.offset && one_time_is_gate(plan->limit.limit)));
}

Stream order_stream(Optimiser *o, Plan *plan, const Goal *goal)
{
    Goal below = *goal;

    if (paths_are_off(o) || (goal->needs_ties && (goal->keys_count == 0 || goal->needs_all_keys)))
        return (Stream){0};
    if (plan->kind == PLAN_SCAN)
        return goal->spans_partitions && !is_ranged_by(plan, goal) ? (Stream){0}
                                                                   : ordered_scan(o, plan, goal);
    if (plan->kind == PLAN_SETOP && plan->setop.op == SETOP_UNION_ALL && goal->keys_count)
        return stream_of_union(o, plan, goal);
    if (plan->kind == PLAN_AGGREGATE)
        return ordered_groups(o, plan, goal);
    if (plan->kind == PLAN_WINDOW)
        return ordered_window(o, plan, goal);
    if (u64map_get(o->joins, (uintptr_t)plan))
        return ordered_join(o, plan, goal);
    if (plan->kind == PLAN_PROJECT) {
        below = order_goal_below(o, goal, plan, &plan->project.exprs);
    } else if (plan->kind == PLAN_JOIN && plan->join.dependent) {
        IdSet left = idset_of_plan(o->scope, plan->children[0]);
        below = order_goal_within(o, goal, &left);
    } else if (plan->kind != PLAN_FILTER && !passes_all_or_none(plan)) {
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
