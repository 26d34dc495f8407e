// SPDX-License-Identifier: Apache-2.0
//
// A gate keeps other conditions and joins from moving past it, so it is made only where an input
// could write, lock or fail. See one_time.h.
#include "sql/optimise/one_time.h"

#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"

bool one_time_matters(const Plan *plan, const IdSet *acting)
{
    if (plan == NULL || plan->kind == PLAN_SCAN)
        return false;
    return plan->kind == PLAN_FUNCTION || plan->kind == PLAN_LOCK_ROWS || node_is_volatile(plan) ||
           (plan->kind == PLAN_CTE_REF && idset_has(acting, plan->cte.id)) ||
           one_time_matters(plan->children[0], acting) ||
           one_time_matters(plan->children[1], acting);
}

Plan *one_time_gate(Optimiser *o, Plan *filter, const IdSet *acting)
{
    ExprList once = {0}, rest = {0};

    if (!one_time_matters(filter->children[0], acting))
        return filter;
    IdSet own = idset_of_plan(o->scope, filter->children[0]);
    for (uint32_t i = 0; i < filter->filter.conditions.count; i++) {
        Expr *condition = filter->filter.conditions.data[i];
        bool varies = expr_is_volatile(condition) || expr_uses(o, condition, &own);

        array_push(o->scope, varies ? &rest : &once, condition);
    }
    if (once.count == 0)
        return filter;
    Expr *closed = expr_new(o->scope, EXPR_IS_BOOL, sql_type(OID_BOOL), 1);
    closed->args[0] = expr_and(o->scope, once.data, once.count);
    closed->test.test = IS_TRUE;
    closed->test.negated = true;
    Plan *gate = plan_over(o->scope, PLAN_LIMIT, plan_filter(o->scope, filter->children[0], &rest));
    gate->limit.limit =
        expr_guarded(o->scope, closed, expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8)}));
    return gate;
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
