// SPDX-License-Identifier: Apache-2.0
//
// Builds and recognizes the calls that compute collation keys.
// See collation_key.h.
#include "sql/plan/collation_key.h"

#include "catalog/types/collation.h"
#include "types/collation/icu.h"

Expr *collation_call(Scope *scope, Oid function, Expr *value, Str order)
{
    SqlType type = sql_type(value->type.oid);
    Datum name = datum_string(OID_TEXT, order);

    if (type.oid == OID_VARCHAR || type.oid == OID_NAME)
        type.oid = OID_TEXT;
    Expr *call = expr_new(scope, EXPR_FUNC, type, 2);
    call->func.info = func_by_oid(function);
    call->location = value->location;
    call->args[0] = value;
    call->args[1] = expr_const(scope, &name);
    return call;
}

Expr *collation_key_new(Scope *scope, Expr *value, Str order)
{
    return collation_call(scope, COLLATION_KEY_FUNC_OID, value, order);
}

Expr *collation_key_value(Scope *scope, Expr *key, Str order)
{
    if (str_equal(collation_key_order(key), order))
        return key->args[0];
    return collation_call(scope, COLLATION_VALUE_FUNC_OID, key, order);
}

Str collation_key_order(const Expr *expr)
{
    if (expr->kind != EXPR_FUNC || expr->func.info->oid != COLLATION_KEY_FUNC_OID ||
        expr->args[1]->kind != EXPR_CONST || expr->args[1]->constant.is_null)
        return (Str){0};
    return datum_str(&expr->args[1]->constant);
}

bool collation_order_is_lossy(Str order)
{
    return order.len && memchr(order.ptr, LOCALE_NONDETERMINISTIC, order.len);
}

Str collation_order_reversible(Scope *scope, Str order)
{
    char *text = scope_alloc(scope, order.len + 1);
    size_t length = 0;

    for (size_t i = 0; i < order.len; i++) {
        if (order.ptr[i] != LOCALE_NONDETERMINISTIC)
            text[length++] = order.ptr[i];
    }
    return str_make(text, length);
}
