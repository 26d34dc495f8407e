// SPDX-License-Identifier: Apache-2.0
//
// Finds the common type of two join keys along the chains of types that compare with each other.
// See key_types.h.
#include "sql/plan/key_types.h"

/* The type both sides are hashed in; OID_INVALID: they are not. */
static SqlType common_type(SqlType a, SqlType b)
{
    static const Oid chains[][3] = {{OID_INT2, OID_INT4, OID_INT8},
                                    {OID_FLOAT4, OID_FLOAT8, OID_INVALID},
                                    {OID_DATE, OID_TIMESTAMP, OID_TIMESTAMPTZ},
                                    {OID_NAME, OID_VARCHAR, OID_TEXT}};

    if (a.oid == b.oid)
        return a;
    for (size_t i = 0; i < ARRAY_COUNT(chains); i++) {
        int at_a = -1, at_b = -1;
        for (int j = 0; j < 3; j++) {
            at_a = chains[i][j] == a.oid ? j : at_a;
            at_b = chains[i][j] == b.oid ? j : at_b;
        }
        if (at_a >= 0 && at_b >= 0)
            return sql_type(chains[i][MAX(at_a, at_b)]);
    }
    return sql_type(OID_INVALID);
}

static Expr *in_type(Scope *scope, Expr *expr, SqlType type)
{
    /* Their casts fail for values that a comparison accepts. */
    static const Oid conversions[] = {14801, 14802, 14803};

    if (expr->type.oid == type.oid)
        return expr;
    for (size_t i = 0; i < ARRAY_COUNT(conversions); i++) {
        const FuncInfo *info = func_by_oid(conversions[i]);
        if (info->args[0] != expr->type.oid || info->result != type.oid)
            continue;
        Expr *call = expr_new(scope, EXPR_FUNC, type, 1);
        call->func.info = info;
        call->args[0] = expr;
        return call;
    }
    Expr *cast = expr_new(scope, EXPR_CAST, type, 1);
    cast->args[0] = expr;
    return cast;
}

bool plan_unify_key_types(Scope *scope, Expr **a, Expr **b)
{
    SqlType type = common_type((*a)->type, (*b)->type);

    if (type.oid == OID_INVALID)
        return false;
    *a = in_type(scope, *a, type);
    *b = in_type(scope, *b, type);
    return true;
}
