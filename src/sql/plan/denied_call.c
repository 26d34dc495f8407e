// SPDX-License-Identifier: Apache-2.0
//
// A denied call is known by its kernel, so the routine cannot run wherever the call ends up. See
// denied_call.h.
#include "sql/plan/denied_call.h"

#include "sql/plan/seen_plans.h"

Status denied_call_raise(Ctx *ctx, const Routine *routine)
{
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s",
                       routine_noun(routine), routine->head.object.name.ptr);
}

static Status refuse(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    (void)args;
    (void)rows;
    (void)out;
    return denied_call_raise(call->ctx, ((const RoutineCall *)call->func)->routine);
}

void denied_call_mark(RoutineCall *call)
{
    call->info.kernel = refuse;
}

typedef struct Search {
    SeenPlans seen;
    const RoutineCall *found;
} Search;

static void search_plan(Search *search, Plan *plan);

static bool search_expr(void *arg, Expr *expr)
{
    Search *search = arg;

    if (expr->kind == EXPR_FUNC && expr->func.info->kernel == refuse && !search->found)
        search->found = (const RoutineCall *)expr->func.info;
    if (expr->kind == EXPR_SUBQUERY && seen_plans_add(&search->seen, expr->subquery.plan))
        search_plan(search, expr->subquery.plan);
    return true;
}

static void search_slot(void *search, Expr **expr)
{
    expr_walk(*expr, search_expr, search);
}

static void search_plan(Search *search, Plan *plan)
{
    plan_each_expr(plan, search_slot, search);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        search_plan(search, plan->children[i]);
}

Status denied_calls_check(Ctx *ctx, Plan *plan)
{
    Search search = {0};

    search_plan(&search, plan);
    return search.found ? denied_call_raise(ctx, search.found->routine) : OK;
}
