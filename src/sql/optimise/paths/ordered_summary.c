// SPDX-License-Identifier: Apache-2.0
//
// Windows and aggregates as streams: their input is read in the order of their keys, and a row is
// passed on once its frame or group is complete (sql/plan/sorted_input.h). For cursors, and for a
// LIMIT over frames whose length in rows is not known. See early.h.
#include "sql/optimise/distribute/distribute.h"
#include "sql/optimise/paths/early.h"
#include "sql/plan/sorted_input.h"

/* An incremental sort by the goal's keys. */
static Plan *sort_over(Optimiser *o, Plan *input, const Goal *goal, uint32_t presorted)
{
    Plan *sort = plan_over(o->scope, PLAN_SORT, input);

    sort->sort.keys = early_copy_keys(o, goal);
    sort->sort.keys_count = goal->keys_count;
    sort->sort.presorted = presorted;
    estimate_node(o, sort);
    return sort;
}

Stream ordered_groups(Optimiser *o, const Plan *plan, const Goal *goal)
{
    const ExprList *groups = &plan->aggregate.groups;
    uint32_t count = 0;

    if (!goal->may_group || plan->aggregate.sets_count || goal->spans_partitions)
        return (Stream){0};
    Goal below = order_goal_below(o, goal, plan, groups);
    while (count < below.keys_count && list_has(groups, below.keys[count].expr))
        count++;
    below.keys_count = count;
    below.needs_ties = below.may_merge = true;
    below.needs_all_keys = below.is_merged = false;
    Stream input = order_stream(o, plan->children[0], &below);
    if (input.plan == NULL || input.sorted == 0)
        return (Stream){0};
    below.keys_count = input.sorted;
    Plan *grouped = order_rebuild(o, plan, sort_over(o, input.plan, &below, input.sorted));
    return (Stream){sort_over(o, grouped, goal, input.sorted), goal->keys_count, input.share};
}

/* How many of the goal's first keys the window's order gives. */
static uint32_t keys_given(const WindowPlan *window, const Goal *goal)
{
    uint32_t count = 0;

    for (; count < MIN(window->keys_count, goal->keys_count); count++) {
        const SortKey *a = &goal->keys[count], *b = &window->keys[count];
        if (!expr_equal(a->expr, b->expr) || a->descending != b->descending ||
            a->nulls_first != b->nulls_first)
            break;
    }
    return count;
}

/* The share of the rows that is read beyond the wanted ones. */
static double share_ahead(Optimiser *o, const Plan *plan)
{
    const WindowPlan *window = &plan->window;
    ExprList partition = {0};
    bool needs_partition = false;

    for (uint32_t i = 0; i < window->calls.count; i++)
        needs_partition |= window_call_needs_partition(window, i);
    for (uint32_t i = 0; i < window->partition_count; i++)
        array_push(o->scope, &partition, window->keys[i].expr);
    return needs_partition ? 1 / estimate_groups(o, &partition, plan->rows_estimate) : 0;
}

Stream ordered_window(Optimiser *o, const Plan *plan, const Goal *goal)
{
    const WindowPlan *window = &plan->window;
    uint32_t sorted = keys_given(window, goal);
    IdSet columns = idset_of_plan(o->scope, plan->children[0]);
    Goal below = *goal;

    /* A cut is planned better, and shards compute windows in no order. */
    if ((goal->limit && early_can_cut_window(window)) || window->keys_count == 0 ||
        sorted < (goal->needs_all_keys ? goal->keys_count : MIN(goal->keys_count, 1)) ||
        goal->spans_partitions || window_has_sorted_input(plan) || plan_is_volatile(plan) ||
        distribute_is_needed(o))
        return (Stream){0};
    below.keys = window->keys;
    below.keys_count = window->keys_count;
    below.needs_all_keys = below.needs_ties = below.is_merged = false;
    below.may_merge = true;
    below.share += share_ahead(o, plan);
    if (goal->keys_count && (goal->needs_ties || sorted < goal->keys_count)) {
        double ties = 1 / expr_distinct(o, goal->keys[0].expr, plan->rows_estimate);
        below.share += goal->counts_groups ? goal->rows * ties : ties;
    }
    below = order_goal_within(o, &below, &columns);
    if (below.keys_count < window->keys_count || (below.share >= 1 && !paths_are_forced(o)))
        return (Stream){0};
    below.share = MIN(below.share, 1);
    Stream input = order_stream(o, plan->children[0], &below);
    if (input.plan == NULL || input.sorted == 0)
        return (Stream){0};
    Plan *sort = sort_over(o, input.plan, &below, input.sorted);
    return (Stream){order_rebuild(o, plan, sort), sorted, input.share};
}
