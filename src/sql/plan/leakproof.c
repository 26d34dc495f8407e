// SPDX-License-Identifier: Apache-2.0
//
// An allow list: comparisons of simple types, boolean logic, widening casts, and routines that a
// superuser declared LEAKPROOF. See leakproof.h.
#include "sql/plan/leakproof.h"

#include "sql/plan/ctid.h"
#include "sql/plan/routine_call.h"

/* Arrays, rows and documents are left out: comparing them can fail on their content. */
bool type_is_leakproof(Oid oid)
{
    return oid == OID_UUID || oid == OID_TID || oid == OID_BYTEA ||
           strchr("NSBDTEI", type_info(oid)->category);
}

static bool is_comparison(const Expr *expr)
{
    const OperatorInfo *op = expr->func.op;

    if (op == NULL || expr->func.info->is_routine || !type_is_leakproof(expr->args[0]->type.oid))
        return false;
    /* Converting between date and time types can overflow. */
    if (op->left != op->right && type_info(expr->args[0]->type.oid)->category == 'D')
        return false;
    return op->means.compare != COMPARE_NONE;
}

static bool is_widening(SqlType from, SqlType to)
{
    static const Oid ladder[] = {OID_INT2, OID_INT4, OID_INT8, OID_FLOAT8};
    bool passed_source = false;

    if (to.oid == OID_TEXT)
        return type_info(from.oid)->category == 'S';
    for (size_t i = 0; i < ARRAY_COUNT(ladder); i++) {
        passed_source |= ladder[i] == from.oid;
        if (ladder[i] == to.oid)
            return passed_source;
    }
    return false;
}

static bool is_leakproof_call(const Expr *expr)
{
    const FuncInfo *info = expr->func.info;

    if (info->is_routine)
        return info->volatility != VOLATILE && ((const RoutineCall *)info)->routine->leakproof;
    return is_comparison(expr) || info->leakproof;
}

static bool find_row_dependence(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_COLUMN ||
                      (expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count > 0);
    return true;
}

static bool depends_on_row(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_row_dependence, &found);
    return found;
}

static bool is_safe(const Expr *expr, bool allows_values)
{
    bool is_known = true;

    if (ctid_is_call(expr))
        return true;
    switch (expr->kind) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_PARAM:
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_IS_NULL:
    case EXPR_IS_BOOL: break;
    case EXPR_SUBQUERY: /* it runs once, even if it locks or is volatile */
        is_known = allows_values && expr->subquery.outer_count == 0 && expr->args_count == 0;
        break;
    case EXPR_DISTINCT:
    case EXPR_IN: is_known = type_is_leakproof(expr->args[0]->type.oid); break;
    case EXPR_CAST: is_known = is_widening(expr->args[0]->type, expr->type); break;
    case EXPR_ANY: is_known = is_comparison(expr); break;
    case EXPR_FUNC: is_known = is_leakproof_call(expr); break;
    default: is_known = false; break;
    }
    for (uint32_t i = 0; is_known && i < expr->args_count; i++)
        is_known = is_safe(expr->args[i], allows_values);
    return is_known || (allows_values && !depends_on_row(expr) && !expr_is_volatile(expr));
}

bool expr_is_leakproof(const Expr *expr)
{
    return is_safe(expr, false);
}

bool expr_may_join_policy(const Expr *expr)
{
    return is_safe(expr, true);
}

int leakproof_but_for_value(const Expr *condition)
{
    if ((condition->kind != EXPR_FUNC && condition->kind != EXPR_ANY) || !is_comparison(condition))
        return -1;
    for (int side = condition->kind == EXPR_ANY; side < 2; side++) {
        if (!depends_on_row(condition->args[side]) && depends_on_row(condition) &&
            is_safe(condition->args[!side], false))
            return side;
    }
    return -1;
}

Plan *plan_barrier(Scope *scope, Plan *child)
{
    Plan *plan = plan_new(scope, PLAN_LIMIT, child->columns_count);

    for (uint32_t i = 0; i < child->columns_count; i++)
        plan->columns[i] = child->columns[i];
    plan->children[0] = child;
    plan->limit.offset = expr_const(scope, &(Datum){.type = sql_type(OID_INT8)});
    plan->limit.is_barrier = true;
    return plan;
}
