// SPDX-License-Identifier: Apache-2.0
//
// min and max of one group, from the ends of indexes. The aggregate stays, and gets only a few
// rows. See early.h.
#include "sql/optimise/paths/early.h"

#include "sql/optimise/carry.h"
#include "sql/optimise/paths/probe.h"

/* Of a probe that reads its whole group. Below it, a search is not worth its planning. */
#define SEARCH_COST_MIN 200.0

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
    if (plan->kind == PLAN_JOIN) {
        IdSet left = idset_of_plan(o->scope, plan->children[0]);
        bool is_left = order_goal_within(o, &goal, &left).keys_count > 0;
        return goal.keys[0].expr->kind == EXPR_COLUMN && !join_side_is_optional(plan, !is_left) &&
               (is_left || (plan->join.type == JOIN_INNER && !plan->join.dependent)) &&
               is_fixed(o, plan->children[!is_left], goal, value);
    }
    if (plan->kind == PLAN_PROJECT)
        goal = order_goal_below(o, &goal, plan, &plan->project.exprs);
    else if (plan->kind != PLAN_FILTER && plan->kind != PLAN_LIMIT && plan->kind != PLAN_SCAN)
        return false;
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

typedef struct Extremes {
    Optimiser *o;
    bool is_hopeful;  /* as in Goal */
    bool skips_nulls; /* some call's argument may be NULL */
} Extremes;

static Plan *first_by(const Extremes *e, Plan *input, Expr *value, bool is_max)
{
    Optimiser *o = e->o;
    SortKey key = {value, is_max, is_max};
    Expr *one = expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8), .int64 = 1});
    Goal goal = {
        .keys = &key, .keys_count = 1, .is_hopeful = e->is_hopeful, .rows = 1, .limit = one};

    return early_cut(o, input, &goal);
}

/* Only the original of a join can be put in another order, so the copy is made afterwards. */
static Plan *first_of_joined(const Extremes *e, Plan *input, Expr *value, bool is_max)
{
    Optimiser *o = e->o;
    Plan *few = first_by(e, input, value, is_max);

    if (few == NULL)
        return NULL;
    few = plan_clone(o, plan_shaped(o->scope, few, input->columns, input->columns_count), NULL);
    origins_note(o, few);
    columns_note_read(o, few);
    return few;
}

/* A few of the input's rows, with columns of their own, that include the call's extreme. */
static Plan *extreme_rows(Extremes *e, const Plan *aggregate, const Expr *call)
{
    Optimiser *o = e->o;
    bool is_max = call->agg.info->known == AGG_MAX;

    if ((!is_max && call->agg.info->known != AGG_MIN) || call->agg.info->is_routine ||
        call->agg.filter || call->args_count != 1)
        return NULL;
    Expr *test = expr_new(o->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);
    test->test.negated = true;
    test->args[0] = call->args[0];
    Plan *input = aggregate->children[0];
    bool may_be_null = !expr_is_not_null(input, call->args[0]);
    e->skips_nulls |= may_be_null;
    if (expr_has_subquery(test))
        return NULL;
    Plan *filter = plan_over(o->scope, PLAN_FILTER, input);
    array_push(o->scope, &filter->filter.conditions, test);
    if (!is_open(input)) {
        estimate_node(o, filter);
        return first_of_joined(e, may_be_null ? filter : input, call->args[0], is_max);
    }
    filter = plan_clone(o, filter, NULL);
    origins_note(o, filter);
    Expr *value = filter->filter.conditions.data[0]->args[0];
    input = may_be_null ? probe_plan(o, filter, &(ExprList){0}) : filter->children[0];
    return input ? first_by(e, input, value, is_max) : NULL;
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

/* Adds a row of the input, since a group may have only NULLs. If the extreme is known to exist by
   then, that row is not read. */
static Plan *with_any_row(Optimiser *o, Plan *extremes, const Plan *input)
{
    Plan *any = early_first_row(o, plan_clone(o, input, NULL));

    origins_note(o, any);
    early_limit(o, any);
    if (extremes->kind == PLAN_LIMIT && !early_reads_shards(input))
        return early_try_before(o, SETOP_ENOUGH, extremes, any);
    return append_rows(o, extremes, any);
}

/* A few rows, in the columns of the aggregate's input, that give it the same result. NULL: there is
   no such plan. */
static Plan *reduced_input(Optimiser *o, const Plan *aggregate, bool is_hopeful)
{
    Plan *input = aggregate->children[0], *all = NULL;
    const ExprList *calls = &aggregate->aggregate.aggs;
    Extremes e = {.o = o, .is_hopeful = is_hopeful};

    if (paths_are_off(o) || !(is_open(input) || is_joined_with_policy(input)) ||
        !has_one_group(o, aggregate) || plan_is_volatile(aggregate))
        return NULL;
    for (uint32_t i = 0; i < calls->count; i++) {
        Plan *rows = extreme_rows(&e, aggregate, calls->data[i]);
        if (rows == NULL)
            return NULL;
        all = append_rows(o, all, rows);
    }
    if (e.skips_nulls && aggregate->aggregate.groups.count)
        all = with_any_row(o, all, input);
    if (all == NULL)
        return NULL;
    Plan *project = plan_over(o->scope, PLAN_PROJECT, all);
    project->columns = input->columns;
    for (uint32_t i = 0; i < all->columns_count; i++)
        array_push(o->scope, &project->project.exprs, plan_column_expr(o->scope, &all->columns[i]));
    return project;
}

void early_min_max(Optimiser *o, Plan *aggregate)
{
    Plan *input = aggregate->children[0], *few = reduced_input(o, aggregate, false);

    if (few == NULL)
        return;
    if (few->cost < input->cost || paths_are_forced(o)) {
        aggregate->children[0] = few;
        return;
    }
    few = early_doubts_tenant(o, input) ? reduced_input(o, aggregate, true) : NULL;
    if (few)
        aggregate->children[0] =
            early_try_for_tenant(o, input, few, aggregate->aggregate.aggs.count);
}

// --- searching an order for outer values ---

/* The rows that precede the first match, if the outer values exist. Only the ordered scans count
   that compare a column with an outer value in a filter; 0 if there is none. */
static double rows_searched(Optimiser *o, const Plan *plan)
{
    double values = 0, share = 1;
    Expr *inner, *outer;

    if (plan == NULL)
        return 0;
    if (plan->kind != PLAN_SCAN)
        return rows_searched(o, plan->children[0]) + rows_searched(o, plan->children[1]);
    IdSet own = idset_of_plan(o->scope, plan);
    ExprList compared = {0}, others = {0};
    for (uint32_t i = 0; plan->scan.is_ordered && i < plan->scan.filters.count; i++) {
        Expr *filter = plan->scan.filters.data[i];
        IdSet used = idset_of_expr(o->scope, filter);
        if (!idset_within(&used, &own) && condition_separates(o, filter, &own, &inner, &outer)) {
            values =
                MAX(values, 1) * expr_distinct(o, inner, table_size(o, plan->scan.table)->rows);
            array_push(o->scope, &compared, inner);
        } else {
            array_push(o->scope, &others, filter);
        }
    }
    /* A condition on a compared value, as inferred from the outer query, holds for all its rows. */
    for (uint32_t i = 0; i < others.count; i++) {
        const Expr *filter = others.data[i];
        if (filter->args_count == 0 || !list_has(&compared, filter->args[0]))
            share *= selectivity_of(o, filter);
    }
    return values / share;
}

/* The probe with its aggregate's input read in the order of an index; NULL if it cannot be. */
static Plan *with_search(Optimiser *o, Plan *probe)
{
    if (probe->kind == PLAN_PROJECT || probe->kind == PLAN_FILTER)
        return order_rebuild(o, probe, with_search(o, probe->children[0]));
    if (probe->kind != PLAN_AGGREGATE || probe->aggregate.groups.count == 0)
        return NULL;
    if (probe->cost < SEARCH_COST_MIN && !paths_are_forced(o))
        return NULL;
    return order_rebuild(o, probe, reduced_input(o, probe, true));
}

static bool is_grouped(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER)
        plan = plan->children[0];
    return plan->kind == PLAN_AGGREGATE && plan->aggregate.groups.count > 0;
}

Plan *early_search_extremes(Optimiser *o, Plan *probe, const Plan *whole,
                            const ExprList *conditions)
{
    if (!is_grouped(probe))
        return probe;
    /* Without a bound, it would read the whole index for a value that does not exist. */
    Plan *search = rows_searched(o, probe) > 0 ? probe : with_search(o, probe);
    double rows = rows_searched(o, search);
    if (rows == 0)
        return probe;
    Plan *otherwise = plan_filter(o->scope, plan_copy(o, whole), conditions);
    estimate_node(o, otherwise);
    Plan *either = early_bound_search(o, search, rows, otherwise);
    if (either == NULL)
        return probe;
    return search == probe || either->cost < probe->cost || paths_are_forced(o) ? either : probe;
}
