// SPDX-License-Identifier: Apache-2.0
//
// Replaces columns of one-row relations by their expressions, in conditions only: the join stays.
// Fixed-width values are left to index joins.
#include "sql/optimise/single_row.h"

static bool find_varying(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_SUBQUERY ||
                      (expr->kind == EXPR_FUNC && expr->func.info->is_routine);
    return true;
}

static bool is_inner_join(const Plan *plan)
{
    return plan->kind == PLAN_JOIN && plan->join.type == JOIN_INNER;
}

/* What the column is in every row; NULL: unknown. */
static Expr *fixed_value(const Plan *plan, uint32_t at)
{
    Expr *value = NULL;
    bool varies = false;

    if (plan->kind == PLAN_VALUES && plan->values.rows_count == 1)
        value = plan->values.rows[0].data[at];
    if (plan->kind == PLAN_PROJECT) {
        const Plan *child = plan->children[0];
        value = plan->project.exprs.data[at];
        for (uint32_t i = 0; value->kind == EXPR_COLUMN && i < child->columns_count; i++) {
            if (child->columns[i].id == value->column.id)
                return fixed_value(child, i);
        }
        varies = child->kind != PLAN_VALUES || child->values.rows_count != 1;
    }
    if (value && !varies)
        expr_walk(value, find_varying, &varies);
    return !value || varies || expr_is_volatile(value) ? NULL : value;
}

static void collect(Optimiser *o, const Plan *plan, U64Map **values)
{
    if (is_inner_join(plan)) {
        collect(o, plan->children[0], values);
        collect(o, plan->children[1], values);
        return;
    }
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        Expr *value = fixed_value(plan, i);
        if (!value || type_phys(value->type) != PHYS_STRING ||
            value->type.oid != plan->columns[i].type.oid)
            continue;
        if (*values == NULL)
            *values = u64map_new(o->scope);
        u64map_put(*values, plan->columns[i].id, value);
    }
}

void single_row_inline(Optimiser *o, const Plan *input, ExprList *conditions)
{
    U64Map *values = NULL;

    if (o->env->planner.as_written || !is_inner_join(input) || conditions->count == 0)
        return;
    collect(o, input, &values);
    for (uint32_t i = 0; values && i < conditions->count; i++) {
        if (!expr_has_subquery(conditions->data[i]))
            conditions->data[i] = expr_substitute(o, conditions->data[i], values);
    }
}
