// SPDX-License-Identifier: Apache-2.0
//
// A denied call is known by its kernel, so the routine cannot run wherever the call ends up. See
// denied_call.h.
#include "sql/plan/denied_call.h"

#include "base/map.h"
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

static bool is_denied(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info->kernel == refuse;
}

typedef struct Search {
    SeenPlans seen;
    const RoutineCall *found;
} Search;

static void search_plan(Search *search, Plan *plan);

static bool search_expr(void *arg, Expr *expr)
{
    Search *search = arg;

    if (is_denied(expr) && !search->found)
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

bool denied_calls_exist(Plan *plan)
{
    Search search = {0};

    search_plan(&search, plan);
    return search.found != NULL;
}

Status denied_calls_check(Ctx *ctx, Plan *plan)
{
    Search search = {0};

    search_plan(&search, plan);
    return search.found ? denied_call_raise(ctx, search.found->routine) : OK;
}

typedef struct Sources {
    U64Map *by_column; /* the denied call that a column is computed from */
    ColumnId column;   /* whose expression is being visited */
} Sources;

static bool note_source(void *arg, Expr *expr)
{
    Sources *sources = arg;
    Expr *call = is_denied(expr) ? expr : NULL;

    if (expr->kind == EXPR_COLUMN)
        call = u64map_get(sources->by_column, expr->column.id);
    if (call)
        u64map_put(sources->by_column, sources->column, call);
    return true;
}

static void note_outputs(Sources *sources, const PlanColumn *columns, const ExprList *exprs)
{
    for (uint32_t i = 0; i < exprs->count; i++) {
        sources->column = columns[i].id;
        expr_walk(exprs->data[i], note_source, sources);
    }
}

static void note_sources(Sources *sources, const Plan *plan)
{
    for (int i = 0; i < 2 && plan->children[i]; i++)
        note_sources(sources, plan->children[i]);
    if (plan->kind == PLAN_PROJECT)
        note_outputs(sources, plan->columns, &plan->project.exprs);
    if (plan->kind == PLAN_AGGREGATE) {
        note_outputs(sources, plan->columns, &plan->aggregate.groups);
        note_outputs(sources, plan->columns + plan->aggregate.groups.count, &plan->aggregate.aggs);
    }
}

Status denied_calls_check_output(Ctx *ctx, Scope *scope, const Plan *plan)
{
    Sources sources = {.by_column = u64map_new(scope)};

    note_sources(&sources, plan);
    if (plan->kind == PLAN_MODIFY)
        plan = plan->children[0];
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const Expr *call = u64map_get(sources.by_column, plan->columns[i].id);
        if (call)
            return denied_call_raise(ctx, ((const RoutineCall *)call->func.info)->routine);
    }
    return OK;
}
