// SPDX-License-Identifier: Apache-2.0
//
// Users protect a condition that can fail by the ones written before it. So a condition overtakes
// another only if it cannot fail, or if both call routines whose declared costs ask for it. The
// executor tries further orders, since it can return to the written one. See condition_order.h.
#include "sql/optimise/condition_order.h"

#include "sql/plan/exchange.h"
#include "sql/plan/leakproof.h"

#define COST_CORRELATED  10000.0
#define COSTLY_MIN       50.0 /* a routine costs 100 unless it says otherwise */
#define OVERTAKE_FACTOR  5.0
#define COST_OF_DECLARED 0.02 /* one unit of a routine's COST, in the costs of plans */

/* Roughly, in comparisons of integers. */
static double condition_cost(const Expr *expr)
{
    double cost = 0;

    if (expr->kind == EXPR_SUBQUERY)
        return expr->subquery.outer_count ? COST_CORRELATED : 1;
    if (expr->kind == EXPR_IN)
        cost = 1;
    else if (expr->kind == EXPR_FUNC)
        cost = expr->func.info->cost;
    for (uint32_t i = 0; i < expr->args_count && (expr->kind != EXPR_IN || i == 0); i++) {
        cost += condition_cost(expr->args[i]);
        if (expr->kind == EXPR_FUNC && type_phys(expr->args[i]->type) == PHYS_STRING)
            cost += 1;
    }
    return cost;
}

static bool add_routine(void *cost, Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info->is_routine)
        *(double *)cost += expr->func.info->cost;
    return true;
}

static double routines_cost(const Expr *condition)
{
    double cost = 0;

    expr_walk((Expr *)condition, add_routine, &cost);
    return cost;
}

/* A value such as current_tenant() is computed once. */
static bool add_routine_of_row(void *cost, Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info->is_routine && expr_is_invariant(expr))
        return false;
    return add_routine(cost, expr);
}

double conditions_routines_cost(Optimiser *o, const ExprList *conditions, const bool *used)
{
    ExprList plain = {0};
    double cost = 0;

    for (uint32_t i = 0; o->statement->runs_routines && i < conditions->count; i++) {
        if (used && used[i])
            continue;
        double own = 0;
        expr_walk(conditions->data[i], add_routine_of_row, &own);
        if (own == 0)
            array_push(o->scope, &plain, conditions->data[i]);
        cost += own;
    }
    return cost > 0 ? cost * COST_OF_DECLARED * selectivity_of_list(o, &plain) : 0;
}

static bool may_overtake(const Expr *later, const Expr *earlier, bool is_protected)
{
    if (condition_cost(later) * OVERTAKE_FACTOR > condition_cost(earlier) ||
        expr_is_volatile(later) || expr_is_volatile(earlier))
        return false;
    if (!is_protected && routines_cost(later) > 0)
        return routines_cost(later) * OVERTAKE_FACTOR <= routines_cost(earlier);
    return expr_is_leakproof(later);
}

void conditions_defer_costly(Optimiser *o, ExprList *conditions, bool is_protected)
{
    bool has_costly = false;

    for (uint32_t i = 0; i + 1 < conditions->count && !has_costly; i++)
        has_costly = condition_cost(conditions->data[i]) >= COSTLY_MIN;
    if (!has_costly || o->env->planner.as_written)
        return;
    ExprList sorted = {0};
    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *condition = conditions->data[i];
        uint32_t at = i;
        array_push(o->scope, &sorted, condition);
        for (; at > 0 && condition_cost(sorted.data[at - 1]) >= COSTLY_MIN &&
               may_overtake(condition, sorted.data[at - 1], is_protected);
             at--)
            sorted.data[at] = sorted.data[at - 1];
        sorted.data[at] = condition;
    }
    *conditions = sorted;
}

void conditions_sort(Optimiser *o, ExprList *conditions, bool is_protected)
{
    for (uint32_t i = 0; i < conditions->count; i++) {
        if (expr_can_fail(conditions->data[i])) {
            conditions_defer_costly(o, conditions, is_protected);
            return;
        }
    }
    double *ranks = scope_new_array(o->scope, double, conditions->count + 1);
    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *condition = conditions->data[i];
        double rank = (selectivity_of(o, condition) - 1) / MAX(condition_cost(condition), 1);
        uint32_t at = i;
        for (; at > 0 && ranks[at - 1] > rank; at--) {
            ranks[at] = ranks[at - 1];
            conditions->data[at] = conditions->data[at - 1];
        }
        ranks[at] = rank;
        conditions->data[at] = condition;
    }
}
