// SPDX-License-Identifier: Apache-2.0
//
// Moves routines and predictions above the sorts, windows, filters and joins below a LIMIT, which
// then spares most calls. The binder does so for a query's own select list; those here come from
// views, subqueries and LATERAL items. A column moves only if none of those nodes reads it. See
// early.h.
#include "sql/optimise/paths/early.h"

#include "sql/optimise/carry.h"
#include "sql/optimise/one_time.h"
#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"

/* A projection of the plan's columns, for expressions to move into. */
static Plan *project_all(Optimiser *o, Plan *plan)
{
    Plan *top = plan_over(o->scope, PLAN_PROJECT, plan);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &top->project.exprs, plan_column_expr(o->scope, &plan->columns[i]));
    return top;
}

/* Costly expressions of the projection by their column, other than those in `needed`. NULL: none.
 */
static U64Map *costly_columns(Optimiser *o, const Plan *project, const IdSet *needed)
{
    U64Map *costly = NULL;

    for (uint32_t i = 0; i < project->columns_count; i++) {
        Expr *expr = project->project.exprs.data[i];
        if (idset_has(needed, project->columns[i].id) || !expr_is_costly(expr) ||
            expr_is_volatile(expr) || expr_has_subquery(expr))
            continue;
        costly = costly ? costly : u64map_new(o->scope);
        u64map_put(costly, project->columns[i].id, expr);
    }
    return costly;
}

/* The projection without these expressions, and with the columns that they read. */
static Plan *project_inputs(Optimiser *o, const Plan *project, const U64Map *costly)
{
    Plan *input = project->children[0];
    Plan *rest = plan_new(o->scope, PLAN_PROJECT, project->columns_count + input->columns_count);
    IdSet own = idset_of_plan(o->scope, project), read = {0};

    rest->children[0] = input;
    rest->columns_count = 0;
    for (uint32_t i = 0; i < project->columns_count; i++) {
        Expr *expr = project->project.exprs.data[i];
        if (u64map_get(costly, project->columns[i].id)) {
            IdSet used = idset_of_expr(o->scope, expr);
            idset_union(o->scope, &read, &used);
            continue;
        }
        rest->columns[rest->columns_count++] = project->columns[i];
        array_push(o->scope, &rest->project.exprs, expr);
    }
    for (uint32_t i = 0; i < input->columns_count; i++) {
        const PlanColumn *column = &input->columns[i];
        if (!idset_has(&read, column->id) || idset_has(&own, column->id))
            continue;
        idset_add(o->scope, &own, column->id);
        rest->columns[rest->columns_count++] = *column;
        array_push(o->scope, &rest->project.exprs, plan_column_expr(o->scope, column));
    }
    return rest;
}

/* The columns that two of the projection's expressions read, or one with a subquery. */
static IdSet read_repeatedly(Optimiser *o, const Plan *project)
{
    IdSet once = {0}, again = {0};

    for (uint32_t i = 0; i < project->columns_count; i++) {
        const Expr *expr = project->project.exprs.data[i];
        IdSet used = idset_of_expr(o->scope, expr);
        if (idset_overlaps(&used, &once) || expr_has_subquery(expr))
            idset_union(o->scope, &again, &used);
        idset_union(o->scope, &once, &used);
    }
    return again;
}

static void take_over(Optimiser *o, Plan *project, const U64Map *costly)
{
    ExprList exprs = {0};

    for (uint32_t i = 0; i < project->columns_count; i++) {
        Expr *expr = project->project.exprs.data[i];
        array_push(o->scope, &exprs,
                   expr_has_subquery(expr) ? expr : expr_substitute(o, expr, costly));
    }
    project->project.exprs = exprs;
}

/* Gathers the costly expressions of a chain of projections in its top. */
static void raise_to(Optimiser *o, Plan *project)
{
    Plan *below = project->children[0];

    if (below->kind != PLAN_PROJECT)
        return;
    raise_to(o, below);
    if (!costly_columns(o, below, &(IdSet){0}))
        return;
    IdSet needed = read_repeatedly(o, project);
    const U64Map *costly = costly_columns(o, below, &needed);
    if (costly == NULL)
        return;
    project->children[0] = project_inputs(o, below, costly);
    take_over(o, project, costly);
}

/* Whether an expression over that child's rows has the same value above the node. */
static bool can_pass(const Plan *plan, int child)
{
    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_FILTER:
    case PLAN_WINDOW: return child == 0;
    case PLAN_SORT: return child == 0 && is_plain_sort(plan);
    case PLAN_JOIN:
        return plan->join.type == JOIN_INNER || (plan->join.type == JOIN_LEFT && !child);
    default: return false;
    }
}

static bool computes_costly(Optimiser *o, const Plan *plan)
{
    return (plan->kind == PLAN_PROJECT && costly_columns(o, plan, &(IdSet){0})) ||
           (can_pass(plan, 0) && computes_costly(o, plan->children[0])) ||
           (can_pass(plan, 1) && computes_costly(o, plan->children[1]));
}

typedef struct Needs {
    Scope *scope;
    IdSet columns;
} Needs;

static void add_needs(void *arg, Expr **expr)
{
    Needs *needs = arg;

    idset_add_expr(needs->scope, &needs->columns, *expr);
}

/* The columns of the node's input that must be computed below it, if `needed` of its own must. */
static IdSet needs_below(Optimiser *o, Plan *plan, const IdSet *needed)
{
    Needs needs = {.scope = o->scope};
    ColumnList outer = {0};

    if (plan->kind == PLAN_PROJECT) {
        needs.columns = read_repeatedly(o, plan);
        for (uint32_t i = 0; i < plan->columns_count; i++) {
            Expr **expr = &plan->project.exprs.data[i];
            if (idset_has(needed, plan->columns[i].id) || expr_is_volatile(*expr))
                add_needs(&needs, expr);
        }
        return needs.columns;
    }
    idset_union(o->scope, &needs.columns, needed);
    plan_each_expr(plan, add_needs, &needs);
    if (plan->kind == PLAN_JOIN && plan->join.dependent)
        plan_outer_columns(o->scope, plan->children[1], &outer);
    for (uint32_t i = 0; i < outer.count; i++)
        idset_add(o->scope, &needs.columns, outer.data[i]);
    return needs.columns;
}

/* Gathers the costly columns other than `needed` in a projection at the plan's top. */
static Plan *raise_in(Optimiser *o, Plan *plan, const IdSet *needed)
{
    Plan *top = plan->kind == PLAN_PROJECT ? plan : NULL;

    if (!can_pass(plan, 0))
        return plan;
    IdSet below = needs_below(o, plan, needed);
    for (int i = 0; i < 2 && can_pass(plan, i); i++) {
        Plan *child = plan->children[i] = raise_in(o, plan->children[i], &below);
        const U64Map *costly =
            child->kind == PLAN_PROJECT ? costly_columns(o, child, &below) : NULL;
        if (costly == NULL)
            continue;
        top = top ? top : project_all(o, plan);
        plan->children[i] = project_inputs(o, child, costly);
        if (top != plan)
            plan_renew_columns(o, plan);
        take_over(o, top, costly);
    }
    return top ? top : plan;
}

void early_defer_costly(Optimiser *o, Plan *limit)
{
    const Expr *count = limit->limit.limit;
    Plan **slot = &limit->children[0];

    if (paths_are_off(o) || !count || (count->kind == EXPR_CONST && count->constant.is_null) ||
        one_time_is_gate(count))
        return;
    while ((*slot)->kind == PLAN_PROJECT || (*slot)->kind == PLAN_LOCK_ROWS)
        slot = &(*slot)->children[0];
    if (!computes_costly(o, *slot) || (plan_is_volatile(*slot) && plan_may_change_settings(*slot)))
        return;
    *slot = raise_in(o, *slot, &(IdSet){0});
    if (limit->children[0]->kind == PLAN_PROJECT && !node_is_volatile(limit->children[0]))
        raise_to(o, limit->children[0]);
}
