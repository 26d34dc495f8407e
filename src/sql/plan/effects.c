// SPDX-License-Identifier: Apache-2.0
//
// Classifies expressions by their errors and side effects; see effects.h. Subqueries are not
// entered: they are evaluated by plans of their own.
#include "sql/plan/effects.h"

static bool cast_is_partial(Oid from, Oid to)
{
    bool parsed = type_info(from)->category == 'S' || from == OID_JSON || from == OID_JSONB;

    return parsed && type_info(to)->category != 'S';
}

static bool call_is_partial(const Expr *call)
{
    const OperatorInfo *op = call->func.op;

    if (op && (op->means.kind == OPERATOR_DIVIDE || op->means.kind == OPERATOR_MODULO))
        return call->args[1]->kind != EXPR_CONST;
    return call->func.info->partial;
}

static bool find_partial(void *arg, Expr *expr)
{
    bool *found = arg;

    if (expr->kind == EXPR_CAST)
        *found |= cast_is_partial(expr->args[0]->type.oid, expr->type.oid);
    else if (expr->kind == EXPR_FUNC)
        *found |= call_is_partial(expr);
    return !*found;
}

bool expr_is_partial(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_partial, &found);
    return found;
}

static bool find_model(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_FUNC && expr->func.info->runs_model;
    return true;
}

bool expr_runs_model(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_model, &found);
    return found;
}

static bool find_costly(void *found, Expr *expr)
{
    *(bool *)found |=
        expr->kind == EXPR_FUNC && (expr->func.info->runs_model || expr->func.info->is_routine);
    return true;
}

bool expr_is_costly(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_costly, &found);
    return found;
}

Expr *expr_guarded(Scope *scope, Expr *guard, Expr *value)
{
    Expr *expr = expr_new(scope, EXPR_CASE, value->type, 3);

    expr->args[0] = guard;
    expr->args[1] = value;
    expr->args[2] = expr_null(scope, value->type);
    return expr;
}

static bool is_integer(Oid oid)
{
    return oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8;
}

/* For a polymorphic operator. Anonymous rows may differ in their fields. */
static bool compares_one_type(const Expr *subquery, uint32_t at)
{
    const Plan *plan = subquery->subquery.plan;
    Oid type = subquery->args[at]->type.oid;

    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (plan->columns[i].id == subquery->subquery.outputs[at])
            return plan->columns[i].type.oid == type && type_info(type)->category != 'P';
    }
    return false;
}

Oid equality_hash_type(const OperatorInfo *op)
{
    Oid a = op->left, b = op->right;

    if (a == b)
        return a;
    if (is_integer(a) && is_integer(b))
        return OID_INT8;
    if ((a == OID_FLOAT4 && b == OID_FLOAT8) || (a == OID_FLOAT8 && b == OID_FLOAT4))
        return OID_FLOAT8;
    return (a == OID_NAME && b == OID_TEXT) || (a == OID_TEXT && b == OID_NAME) ? OID_TEXT
                                                                                : OID_INVALID;
}

bool subquery_is_hashable(const Expr *subquery)
{
    for (uint32_t i = 0; i < subquery->args_count; i++) {
        const OperatorInfo *op = subquery->subquery.compare[i];
        if (op->means.compare != COMPARE_EQ ||
            (type_info(op->left)->category == 'P' && !compares_one_type(subquery, i)) ||
            equality_hash_type(op) == OID_INVALID)
            return false;
    }
    return subquery->subquery.kind == SUBQUERY_ANY && subquery->args_count > 0;
}

static const FuncInfo with_operand_func = {
    .name = "with_operand", .volatility = VOLATILE, .touches = TOUCHES_NOTHING};
static const FuncInfo operand_func = {
    .name = "operand", .volatility = VOLATILE, .touches = TOUCHES_NOTHING};

Expr *expr_with_operand(Scope *scope, Expr *operand, Expr *body)
{
    Expr *expr = expr_new(scope, EXPR_FUNC, body->type, 2);

    expr->func.info = &with_operand_func;
    expr->location = body->location;
    expr->args[0] = operand;
    expr->args[1] = body;
    return expr;
}

Expr *expr_operand(Scope *scope, const Expr *operand)
{
    Expr *expr = expr_new(scope, EXPR_FUNC, operand->type, 0);

    expr->func.info = &operand_func;
    expr->location = operand->location;
    return expr;
}

bool expr_is_with_operand(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info == &with_operand_func;
}

bool expr_is_operand(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info == &operand_func;
}

static const FuncInfo each_element_func = {
    .name = "each_element", .volatility = VOLATILE, .touches = TOUCHES_NOTHING};

Expr *expr_each_element(Scope *scope, Expr *array, Expr *test)
{
    Expr *expr = expr_with_operand(scope, array, test);

    expr->func.info = &each_element_func;
    return expr;
}

Expr *expr_element(Scope *scope, SqlType type)
{
    return expr_operand(scope, &(Expr){.type = type, .location = -1});
}

bool expr_is_each_element(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info == &each_element_func;
}

static const FuncInfo map_elements_func = {
    .name = "map_elements", .volatility = VOLATILE, .touches = TOUCHES_NOTHING};

Expr *expr_map_elements(Scope *scope, Expr *array, Expr *body)
{
    Expr *expr = expr_with_operand(scope, array, body);

    expr->type = sql_type(type_info(body->type.oid)->array);
    expr->func.info = &map_elements_func;
    return expr;
}

bool expr_is_map_elements(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info == &map_elements_func;
}

static const FuncInfo unless_failing_func = {
    .name = "unless_failing", .volatility = STABLE, .touches = TOUCHES_NOTHING};

Expr *expr_unless_failing(Scope *scope, Expr *value)
{
    Expr *expr = expr_new(scope, EXPR_FUNC, value->type, 1);

    expr->func.info = &unless_failing_func;
    expr->args[0] = value;
    return expr;
}

bool expr_is_unless_failing(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info == &unless_failing_func;
}
