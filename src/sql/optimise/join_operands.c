// SPDX-License-Identifier: Apache-2.0
//
// Only numeric arithmetic is moved: it costs more than carrying its result, and it cannot fail on a
// row that has no match, short of values with 131,072 digits. See join_operands.h.
#include "sql/optimise/join_operands.h"

#define PAIRS_PER_ROW_MIN 8

static bool is_arithmetic(const Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info->known == KNOWN_NUMERIC_ARITHMETIC)
        return is_arithmetic(expr->args[0]) && is_arithmetic(expr->args[1]);
    return expr->kind == EXPR_COLUMN || expr->kind == EXPR_CONST || expr->kind == EXPR_PARAM;
}

static Expr *add_column(Optimiser *o, Plan **slot, Expr *value)
{
    Plan *child = *slot, *project = plan_new(o->scope, PLAN_PROJECT, child->columns_count + 1);
    PlanColumn *added = &project->columns[child->columns_count];

    project->children[0] = child;
    project->rows_estimate = child->rows_estimate;
    project->cost = child->cost;
    for (uint32_t i = 0; i < child->columns_count; i++) {
        project->columns[i] = child->columns[i];
        array_push(o->scope, &project->project.exprs,
                   plan_column_expr(o->scope, &child->columns[i]));
    }
    *added = (PlanColumn){o->column_next++, value->type, "operand"};
    array_push(o->scope, &project->project.exprs, value);
    *slot = project;
    return plan_column_expr(o->scope, added);
}

void join_precompute_operands(Optimiser *o, Plan *join)
{
    Plan **small =
        &join->children[join->children[1]->rows_estimate < join->children[0]->rows_estimate];
    ExprList *conditions = &join->join.conditions;

    if (join->join.type != JOIN_INNER || join->join.dependent || paths_are_off(o) ||
        o->env->planner.as_written ||
        (!paths_are_forced(o) && join->rows_estimate < (*small)->rows_estimate * PAIRS_PER_ROW_MIN))
        return;
    for (uint32_t i = 0; i < 2 * conditions->count; i++) {
        Expr **condition = &conditions->data[i / 2];
        if ((*condition)->kind != EXPR_FUNC || (*condition)->args_count != 2 ||
            expr_has_subquery(*condition))
            continue;
        Expr *operand = (*condition)->args[i % 2];
        if (operand->kind != EXPR_FUNC || !is_arithmetic(operand))
            continue;
        IdSet own = idset_of_plan(o->scope, *small), used = idset_of_expr(o->scope, operand);
        if (!idset_within(&used, &own) || !idset_overlaps(&used, &own))
            continue;
        *condition = expr_copy(o->scope, *condition);
        (*condition)->args[i % 2] = add_column(o, small, operand);
    }
}
