// SPDX-License-Identifier: Apache-2.0
//
// A subquery that runs for each row leaves the rows in their order, and a join does not. So where
// the input of an unnested subquery is sorted, the joined rows are sorted by the same keys.
#include "sql/optimise/unnest/unnest_int.h"

static bool keeps_order(const Plan *plan)
{
    return plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER || plan->kind == PLAN_LIMIT ||
           plan->kind == PLAN_DISTINCT || plan->kind == PLAN_PROJECT_SET;
}

const Plan *input_sort(const Plan *input)
{
    while (keeps_order(input))
        input = input->children[0];
    return input->kind == PLAN_SORT ? input : NULL;
}

const Plan *aggregate_input_sort(const Plan *aggregate)
{
    for (uint32_t i = 0; i < aggregate->aggregate.aggs.count; i++) {
        const Expr *agg = aggregate->aggregate.aggs.data[i];
        if (agg->kind == EXPR_AGG && agg->agg.info->ordered)
            return input_sort(aggregate->children[0]);
    }
    return NULL;
}

static bool can_pass_on(Optimiser *o, const Plan *plan, const IdSet *used)
{
    for (; plan->kind != PLAN_SORT; plan = plan->children[0]) {
        if (plan->kind == PLAN_PROJECT_SET) /* the keys do not order the rows of one call */
            return false;
        if (plan->kind != PLAN_DISTINCT || plan->distinct.on.count)
            continue;
        IdSet compared = idset_of_plan(o->scope, plan);
        if (!idset_within(used, &compared))
            return false;
    }
    return true;
}

static void pass_on(Optimiser *o, Plan *plan, const IdSet *used)
{
    if (plan->kind == PLAN_SORT)
        return;
    const Plan *child = plan->children[0];

    pass_on(o, plan->children[0], used);
    IdSet own = idset_of_plan(o->scope, plan);
    PlanColumn *columns =
        scope_new_array(o->scope, PlanColumn, plan->columns_count + child->columns_count + 1);
    uint32_t count = 0;

    for (; plan->kind == PLAN_PROJECT && count < plan->columns_count; count++)
        columns[count] = plan->columns[count];
    for (uint32_t i = 0; i < child->columns_count; i++) {
        const PlanColumn *column = &child->columns[i];
        if (plan->kind != PLAN_PROJECT) {
            columns[count++] = *column;
        } else if (idset_has(used, column->id) && !idset_has(&own, column->id)) {
            columns[count++] = *column;
            array_push(o->scope, &plan->project.exprs, plan_column_expr(o->scope, column));
        }
    }
    plan->columns = columns;
    plan->columns_count = count;
}

bool input_show_keys(Optimiser *o, Plan *input, const Plan *sort)
{
    IdSet used = {0};

    for (uint32_t i = 0; i < sort->sort.keys_count; i++) {
        const Expr *key = sort->sort.keys[i].expr;
        if (expr_is_volatile(key) || expr_has_subquery(key))
            return false;
        idset_add_expr(o->scope, &used, key);
    }
    if (!can_pass_on(o, input, &used))
        return false;
    pass_on(o, input, &used);
    return true;
}

Plan *input_sort_again(Optimiser *o, Plan *joined, const Plan *sort)
{
    Plan *again = plan_over(o->scope, PLAN_SORT, joined);

    again->sort.keys_count = sort->sort.keys_count;
    again->sort.keys = scope_new_array(o->scope, SortKey, sort->sort.keys_count + 1);
    for (uint32_t i = 0; i < sort->sort.keys_count; i++)
        again->sort.keys[i] = sort->sort.keys[i];
    return again;
}
