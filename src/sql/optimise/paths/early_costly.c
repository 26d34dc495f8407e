// SPDX-License-Identifier: Apache-2.0
//
// Moves routines and predictions from below a sort to above it, where a LIMIT spares most calls.
// The binder does so for a query's own select list; those here come from views and subqueries. See
// early.h.
#include "sql/optimise/paths/early.h"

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
    estimate_node(o, rest);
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
    estimate_node(o, project);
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

static void raise_over_sort(Optimiser *o, Plan **slot)
{
    Plan *sort = *slot, *project = sort->children[0];
    IdSet keys = {0};

    if (project->kind != PLAN_PROJECT || (plan_is_volatile(sort) && plan_may_change_settings(sort)))
        return;
    raise_to(o, project);
    for (uint32_t i = 0; i < sort->sort.keys_count; i++) {
        IdSet used = idset_of_expr(o->scope, sort->sort.keys[i].expr);
        idset_union(o->scope, &keys, &used);
    }
    const U64Map *costly = costly_columns(o, project, &keys);
    if (costly == NULL)
        return;
    *slot = project_all(o, sort);
    sort->children[0] = project_inputs(o, project, costly);
    sort->columns = sort->children[0]->columns;
    sort->columns_count = sort->children[0]->columns_count;
    estimate_node(o, sort);
    take_over(o, *slot, costly);
}

void early_defer_costly(Optimiser *o, Plan **slot)
{
    while ((*slot)->kind == PLAN_PROJECT || (*slot)->kind == PLAN_LOCK_ROWS)
        slot = &(*slot)->children[0];
    if (is_plain_sort(*slot))
        raise_over_sort(o, slot);
}
