// SPDX-License-Identifier: Apache-2.0
//
// A view's column is computed for every row, before the query above sees it. Where CASE, COALESCE,
// AND, OR or FILTER guards a column that can fail or is costly, its expression takes its place, as
// in PostgreSQL. Pruning then drops the column unless something else reads it. See optimise_int.h.
#include "sql/optimise/optimise_int.h"
#include "sql/plan/effects.h"
#include "sql/plan/row_order.h"

/* Of the computed columns put into one, since views over views can double them at each level. */
#define EXPANSIONS_MAX 16u

typedef struct Expansion {
    Optimiser *o;
    Plan *input;
    uint32_t *left;
} Expansion;

/* Adds the columns that the expression reads from the projection's input to its output. */
static void pass_inputs(Optimiser *o, Plan *project, const Expr *expr)
{
    IdSet used = idset_of_expr(o->scope, expr);

    for (ColumnId id = idset_next(&used, 0); id; id = idset_next(&used, id)) {
        const PlanColumn *column = plan_column(project->children[0], id);
        if (column == NULL || plan_column(project, id))
            continue;
        PlanColumn *columns = scope_new_array(o->scope, PlanColumn, project->columns_count + 1);
        ExprList exprs = {0};

        memcpy(columns, project->columns, project->columns_count * sizeof *columns);
        columns[project->columns_count++] = *column;
        project->columns = columns;
        list_append(o->scope, &exprs, &project->project.exprs);
        array_push(o->scope, &exprs, plan_column_expr(o->scope, column));
        project->project.exprs = exprs;
    }
}

static Expr *expand_column(void *arg, Expr *expr)
{
    const Expansion *e = arg;
    Plan *project = e->input;
    const PlanColumn *column = expr->kind == EXPR_COLUMN && project->kind == PLAN_PROJECT
                                   ? plan_column(project, expr->column.id)
                                   : NULL;

    if (column == NULL || *e->left == 0 || node_is_volatile(project))
        return expr;
    Expr *value = project->project.exprs.data[column - project->columns];
    if (expr_has_subquery(value) || !type_equal(value->type, expr->type))
        return expr;
    *e->left -= value->kind != EXPR_COLUMN;
    value = expr_rewrite(e->o->scope, value, expand_column,
                         &(Expansion){e->o, project->children[0], e->left});
    if (!expr_is_partial(value) && !expr_is_costly(value))
        return expr;
    pass_inputs(e->o, project, value);
    return value;
}

/* The first argument that is not evaluated for every row; args_count if there is none. */
static uint32_t first_guarded(const Expr *expr)
{
    switch (expr->kind) {
    case EXPR_CASE:
    case EXPR_COALESCE:
    case EXPR_AND:
    case EXPR_OR: return 1;
    case EXPR_AGG: return expr->agg.filter && !expr->agg.order_count ? 0 : expr->args_count;
    default: return expr->args_count;
    }
}

static bool expand_guarded(void *arg, Expr *expr)
{
    const Expansion *e = arg;
    uint32_t first = first_guarded(expr);

    if (first >= expr->args_count)
        return true;
    for (uint32_t i = 0; i < expr->args_count; i++) {
        *e->left = EXPANSIONS_MAX;
        if (i < first)
            expr_walk(expr->args[i], expand_guarded, arg);
        else
            expr->args[i] = expr_rewrite(e->o->scope, expr->args[i], expand_column, arg);
    }
    return false;
}

static void expand_list(Optimiser *o, Plan *input, ExprList *list)
{
    ExprList copies = {0};

    for (uint32_t i = 0; i < list->count; i++) {
        Expr *copy = expr_copy(o->scope, list->data[i]);
        expr_walk(copy, expand_guarded, &(Expansion){o, input, &(uint32_t){0}});
        array_push(o->scope, &copies, copy);
    }
    *list = copies;
}

static bool find_guard(void *found, Expr *expr)
{
    *(bool *)found |= first_guarded(expr) < expr->args_count;
    return !*(bool *)found;
}

static void find_guard_in(void *found, Expr **expr)
{
    expr_walk(*expr, find_guard, found);
}

void guarded_columns_expand(Optimiser *o, Plan *plan)
{
    Plan *input = plan->children[0];
    bool has_guard = false;

    if ((plan->kind != PLAN_PROJECT && plan->kind != PLAN_AGGREGATE) || input->kind != PLAN_PROJECT)
        return;
    plan_each_expr(plan, find_guard_in, &has_guard);
    if (!has_guard || node_is_volatile(plan))
        return;
    if (plan->kind == PLAN_PROJECT) {
        expand_list(o, input, &plan->project.exprs);
    } else {
        expand_list(o, input, &plan->aggregate.groups);
        expand_list(o, input, &plan->aggregate.aggs);
    }
}
