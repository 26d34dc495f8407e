// SPDX-License-Identifier: Apache-2.0
//
// min and max of one group, from the ends of indexes. The aggregate stays, and gets only a few
// rows. See early.h.
#include "sql/optimise/paths/early.h"

#include "sql/optimise/paths/probe.h"

/* Filters, barriers and projections over tables whose access path is still open. */
static bool is_open(const Plan *plan)
{
    if (plan->kind == PLAN_SETOP && plan->setop.op == SETOP_UNION_ALL)
        return is_open(plan->children[0]) && is_open(plan->children[1]);
    if (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER ||
        (plan->kind == PLAN_LIMIT && plan->limit.is_barrier))
        return is_open(plan->children[0]);
    return plan->kind == PLAN_SCAN && plan->scan.method == SCAN_METHOD_NONE;
}

/* A table whose policy has become a join, which is planned already and takes no more conditions. */
static bool is_joined_with_policy(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    return plan->kind == PLAN_LIMIT && plan->limit.is_barrier && !is_open(plan) &&
           early_can_repeat(plan);
}

/* The operand that a filter of the scan sets the expression equal to; NULL: there is none. */
static const Expr *equal_operand(Optimiser *o, const Plan *scan, const Expr *expr)
{
    IdSet own = idset_of_plan(o->scope, scan);
    Expr *inner, *outer;

    for (uint32_t i = 0; i < scan->scan.filters.count; i++) {
        Expr *filter = scan->scan.filters.data[i];
        if (predicate_compare(filter) == COMPARE_EQ &&
            condition_separates(o, filter, &own, &inner, &outer) && expr_equal(inner, expr))
            return outer;
    }
    return NULL;
}

/* Whether all rows have one value of the goal's only key. *value is that of the arms so far. */
static bool is_fixed(Optimiser *o, const Plan *plan, Goal goal, const Expr **value)
{
    if (goal.keys_count == 0)
        return false;
    if (plan->kind == PLAN_SETOP) {
        goal.is_in_union = true;
        return is_fixed(o, plan->children[0], order_goal_of_arm(o, &goal, plan, 0), value) &&
               is_fixed(o, plan->children[1], order_goal_of_arm(o, &goal, plan, 1), value);
    }
    if (plan->kind == PLAN_PROJECT)
        goal = order_goal_below(o, &goal, plan, &plan->project.exprs);
    if (plan->kind != PLAN_SCAN)
        return is_fixed(o, plan->children[0], goal, value);
    ExprList fixed = ordered_fixed_exprs(o, plan);
    const Expr *own = equal_operand(o, plan, goal.keys[0].expr);
    *value = *value ? *value : own;
    return list_has(&fixed, goal.keys[0].expr) &&
           (!goal.is_in_union || (own && expr_equal(own, *value)));
}

/* An unnested subquery that became a probe has one group at most. */
static bool has_one_group(Optimiser *o, const Plan *aggregate)
{
    const ExprList *groups = &aggregate->aggregate.groups;

    for (uint32_t i = 0; i < groups->count; i++) {
        Goal goal = {.keys = &(SortKey){.expr = groups->data[i]}, .keys_count = 1};
        if (!is_fixed(o, aggregate->children[0], goal, &(const Expr *){NULL}))
            return false;
    }
    return aggregate->aggregate.sets_count == 0;
}

static Plan *first_by(Optimiser *o, Plan *input, Expr *value, bool is_max)
{
    SortKey key = {value, is_max, is_max};
    Expr *one = expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8), .int64 = 1});

    return early_cut(o, input, &(Goal){.keys = &key, .keys_count = 1, .rows = 1, .limit = one});
}

/* Only the original of a join can be put in another order, so the copy is made afterwards. */
static Plan *first_of_joined(Optimiser *o, Plan *input, Expr *value, bool is_max)
{
    Plan *few = first_by(o, input, value, is_max);

    if (few == NULL)
        return NULL;
    few = plan_clone(o, plan_shaped(o->scope, few, input->columns, input->columns_count), NULL);
    origins_note(o, few);
    columns_note_read(o, few);
    return few;
}

/* A few of the input's rows, with columns of their own, that include the call's extreme. */
static Plan *extreme_rows(Optimiser *o, const Plan *aggregate, const Expr *call, bool *skips_nulls)
{
    bool is_max = call->agg.info->known == AGG_MAX;

    if ((!is_max && call->agg.info->known != AGG_MIN) || call->agg.info->is_routine ||
        call->agg.filter || call->args_count != 1)
        return NULL;
    Expr *test = expr_new(o->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);
    test->test.negated = true;
    test->args[0] = call->args[0];
    Plan *input = aggregate->children[0];
    bool may_be_null = !expr_is_not_null(input, call->args[0]);
    *skips_nulls |= may_be_null;
    if (expr_has_subquery(test))
        return NULL;
    Plan *filter = plan_over(o->scope, PLAN_FILTER, input);
    array_push(o->scope, &filter->filter.conditions, test);
    if (!is_open(input)) {
        estimate_node(o, filter);
        return first_of_joined(o, may_be_null ? filter : input, call->args[0], is_max);
    }
    filter = plan_clone(o, filter, NULL);
    origins_note(o, filter);
    Expr *value = filter->filter.conditions.data[0]->args[0];
    input = may_be_null ? probe_plan(o, filter, &(ExprList){0}) : filter->children[0];
    return input ? first_by(o, input, value, is_max) : NULL;
}

static Plan *append_rows(Optimiser *o, Plan *before, Plan *rows)
{
    if (before == NULL)
        return rows;
    Plan *all = plan_over(o->scope, PLAN_SETOP, before);
    all->children[1] = rows;
    for (uint32_t k = 0; k < all->columns_count; k++)
        all->columns[k].id = column_new(o);
    estimate_node(o, all);
    return all;
}

void early_min_max(Optimiser *o, Plan *aggregate)
{
    Plan *input = aggregate->children[0], *all = NULL;
    const ExprList *calls = &aggregate->aggregate.aggs;
    bool skips_nulls = false;
    bool suits =
        is_open(input) || (aggregate->aggregate.groups.count == 0 && is_joined_with_policy(input));

    if (paths_are_off(o) || !suits || !has_one_group(o, aggregate) || plan_is_volatile(aggregate))
        return;
    for (uint32_t i = 0; i < calls->count; i++) {
        Plan *rows = extreme_rows(o, aggregate, calls->data[i], &skips_nulls);
        if (rows == NULL)
            return;
        all = append_rows(o, all, rows);
    }
    if (skips_nulls && aggregate->aggregate.groups.count) { /* the group may have only NULLs */
        Plan *any = early_first_row(o, plan_clone(o, input, NULL));
        origins_note(o, any);
        early_limit(o, any);
        all = append_rows(o, all, any);
    }
    if (all == NULL || (all->cost >= input->cost && !paths_are_forced(o)))
        return;
    aggregate->children[0] = plan_over(o->scope, PLAN_PROJECT, all);
    aggregate->children[0]->columns = input->columns;
    for (uint32_t i = 0; i < all->columns_count; i++)
        array_push(o->scope, &aggregate->children[0]->project.exprs,
                   plan_column_expr(o->scope, &all->columns[i]));
}
