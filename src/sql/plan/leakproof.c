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

typedef struct Steadiness {
    bool may_change_settings;
    uint32_t depth; /* of subqueries */
    bool is_unsteady;
} Steadiness;

static bool find_unsteady(void *arg, Expr *expr);

static void check_steady(void *arg, Expr **expr)
{
    expr_walk(*expr, find_unsteady, arg);
}

static void check_steady_plan(Steadiness *s, Plan *plan)
{
    plan_each_expr(plan, check_steady, s);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        check_steady_plan(s, plan->children[i]);
}

/* A routine could tell that it is called again. A setting can change within the statement, or
   between two fetches; but a subquery has its result before the first row is fetched. One that
   locks rows is steady, because its copies share one run. */
static bool find_unsteady(void *arg, Expr *expr)
{
    Steadiness *s = arg;

    if (expr->kind == EXPR_SUBQUERY) {
        s->depth++;
        check_steady_plan(s, expr->subquery.plan);
        s->depth--;
    } else if (expr->kind == EXPR_FUNC) {
        s->is_unsteady |=
            expr->func.info->is_routine || expr->func.info->volatility == VOLATILE ||
            (expr->func.info->is_session_constant && (s->depth == 0 || s->may_change_settings));
    }
    return true;
}

Expr *leakproof_but_for_value(const Expr *condition, bool may_change_settings)
{
    if ((condition->kind != EXPR_FUNC && condition->kind != EXPR_ANY) || !is_comparison(condition))
        return NULL;
    for (int side = condition->kind == EXPR_ANY; side < 2; side++) {
        Expr *value = condition->args[side];
        Steadiness steadiness = {.may_change_settings = may_change_settings};

        expr_walk(value, find_unsteady, &steadiness);
        if (!steadiness.is_unsteady && !depends_on_row(value) && depends_on_row(condition) &&
            is_safe(condition->args[!side], false))
            return value;
    }
    return NULL;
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
