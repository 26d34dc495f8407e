// SPDX-License-Identifier: Apache-2.0
//
// Conditions pass a gate, but joins are not reordered across it. So it is made only where an input
// could write, lock or fail. See one_time.h.
#include "sql/optimise/one_time.h"

#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"

/* Each makes the plan deeper, and the passes recurse. */
#define GATES_MAX 32u

bool one_time_matters(const Plan *plan, const IdSet *acting)
{
    if (plan == NULL || plan->kind == PLAN_SCAN)
        return false;
    return plan->kind == PLAN_FUNCTION || plan->kind == PLAN_LOCK_ROWS || node_is_volatile(plan) ||
           (plan->kind == PLAN_CTE_REF && idset_has(acting, plan->cte.id)) ||
           one_time_matters(plan->children[0], acting) ||
           one_time_matters(plan->children[1], acting);
}

static bool find_volatile_subquery(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_SUBQUERY && plan_is_volatile(expr->subquery.plan);
    return !*(bool *)found;
}

/* The conditions' subqueries may become joins, which run whatever the other conditions say. */
static bool filter_matters(const Plan *filter, const IdSet *acting)
{
    const ExprList *conditions = &filter->filter.conditions;
    bool matters = one_time_matters(filter->children[0], acting);

    for (uint32_t i = 0; conditions->count > 1 && i < conditions->count && !matters; i++)
        expr_walk(conditions->data[i], find_volatile_subquery, &matters);
    return matters;
}

/* Moves the conditions that read none of the plan's columns from `list` to the result. */
static ExprList take_independent(Optimiser *o, ExprList *list, const Plan *plan)
{
    IdSet own = idset_of_plan(o->scope, plan);
    ExprList taken = {0}, rest = {0};

    for (uint32_t i = 0; i < list->count; i++) {
        bool stays = expr_is_volatile(list->data[i]) || expr_uses(o, list->data[i], &own);

        array_push(o->scope, stays ? &rest : &taken, list->data[i]);
    }
    *list = rest;
    return taken;
}

static Plan *gate_over(Optimiser *o, Plan *plan, Expr *condition)
{
    Plan *gate = plan_over(o->scope, PLAN_LIMIT, plan);
    Expr *closed = expr_new(o->scope, EXPR_IS_BOOL, sql_type(OID_BOOL), 1);

    closed->args[0] = condition;
    closed->test.test = IS_TRUE;
    closed->test.negated = true;
    gate->limit.limit =
        expr_guarded(o->scope, closed, expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8)}));
    return gate;
}

Plan *one_time_unless_null(Optimiser *o, Plan *plan, Expr *value)
{
    Expr *test = expr_new(o->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    test->args[0] = expr_copy(o->scope, value);
    test->test.negated = true;
    return gate_over(o, plan, test);
}

Plan *one_time_gate(Optimiser *o, Plan *filter, const IdSet *acting)
{
    if (!filter_matters(filter, acting))
        return filter;
    ExprList rest = filter->filter.conditions;
    ExprList once = take_independent(o, &rest, filter->children[0]);
    if (once.count == 0 || once.count > GATES_MAX)
        return filter;
    Plan *plan = plan_filter(o->scope, filter->children[0], &rest);
    /* One each, since AND would go on after a NULL. */
    for (uint32_t i = once.count; i-- > 0;)
        plan = gate_over(o, plan, once.data[i]);
    return plan;
}

Plan *one_time_join(Optimiser *o, Plan *join, const IdSet *acting)
{
    JoinType type = join->join.type;
    Plan *top = join;
    Plan **guarded = type == JOIN_INNER ? &top : &join->children[type == JOIN_LEFT];

    if ((type != JOIN_INNER && type != JOIN_LEFT && type != JOIN_RIGHT) ||
        join->join.conditions.count == 0 || !one_time_matters(*guarded, acting))
        return join;
    ExprList once = take_independent(o, &join->join.conditions, join);
    if (once.count)
        *guarded = one_time_gate(o, plan_filter(o->scope, *guarded, &once), acting);
    return top;
}

bool one_time_is_gate(const Expr *count)
{
    if (count == NULL || count->kind != EXPR_CASE || count->args_count != 3)
        return false;
    const Expr *closed = count->args[1], *open = count->args[2];
    return closed->kind == EXPR_CONST && closed->type.oid == OID_INT8 &&
           !closed->constant.is_null && closed->constant.int64 == 0 && open->kind == EXPR_CONST &&
           open->constant.is_null;
}
