// SPDX-License-Identifier: Apache-2.0
//
// Nodes may share their arrays of columns and expressions, so these are replaced and never changed.
// See carry.h.
#include "sql/optimise/carry.h"

bool plan_follows_summary(const Plan *plan)
{
    const Plan *below = plan->children[0];

    if (below->kind == PLAN_FILTER)
        below = below->children[0];
    return below->kind == PLAN_AGGREGATE || below->kind == PLAN_WINDOW ||
           below->kind == PLAN_SORT || below->kind == PLAN_PROJECT_SET;
}

bool plan_can_carry(const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_FILTER:
    case PLAN_SORT:
    case PLAN_WINDOW:
    case PLAN_LOCK_ROWS: return true;
    case PLAN_LIMIT: return plan->limit.is_barrier;
    case PLAN_JOIN:
        return plan->join.type == JOIN_INNER || join_side_is_optional(plan, 0) ||
               join_side_is_optional(plan, 1);
    default: return false;
    }
}

/* Gives the plan the columns of `first`, and `count` more. */
static void set_columns(Scope *scope, Plan *plan, const Plan *first, const PlanColumn *more,
                        uint32_t count)
{
    uint32_t before = first->columns_count;
    PlanColumn *columns = scope_new_array(scope, PlanColumn, before + count + 1);

    for (uint32_t i = 0; i < before + count; i++)
        columns[i] = i < before ? first->columns[i] : more[i - before];
    plan->columns = columns;
    plan->columns_count = before + count;
}

void project_add(Scope *scope, Plan *project, const PlanColumn *column, Expr *value)
{
    ExprList exprs = {0};

    list_append(scope, &exprs, &project->project.exprs);
    array_push(scope, &exprs, value);
    project->project.exprs = exprs;
    set_columns(scope, project, project, column, 1);
}

void plan_renew_columns(Optimiser *o, Plan *plan)
{
    const Plan *child = plan->children[0];

    if (plan->kind == PLAN_JOIN) {
        join_set_columns(o, plan);
    } else if (plan->kind == PLAN_WINDOW) {
        uint32_t calls = plan->window.calls.count;
        set_columns(o->scope, plan, child, plan->columns + plan->columns_count - calls, calls);
    } else {
        plan->columns = child->columns;
        plan->columns_count = child->columns_count;
    }
}

const PlanColumn *plan_carry(Optimiser *o, Plan *plan, ColumnId id)
{
    const PlanColumn *column = plan_column(plan, id);

    if (column || !plan_can_carry(plan))
        return column;
    for (int i = 0; i < 2 && column == NULL; i++)
        column = plan->children[i] ? plan_carry(o, plan->children[i], id) : NULL;
    if (column && plan->kind == PLAN_PROJECT)
        project_add(o->scope, plan, column, plan_column_expr(o->scope, column));
    else if (column)
        plan_renew_columns(o, plan);
    return column;
}
