// SPDX-License-Identifier: Apache-2.0
//
// TRY_CAST: a built-in cast that gives NULL for a value that it cannot convert. It becomes a call
// of func/scalar/try_cast.c, because the optimiser assumes that a cast keeps a value non-NULL.
#include "sql/bind/analytic/analytic.h"

/* Of func/scalar/general.def. */
#define OID_TRY_CAST_IMMUTABLE 16290
#define OID_TRY_CAST_STABLE    16291

static bool is_immutable(Binder *b, SqlType from, SqlType to)
{
    Expr *cast = expr_new(b->scope, EXPR_CAST, to, 1);

    cast->args[0] = expr_null(b->scope, from);
    return expr_is_immutable(cast);
}

/* The kernel does not check the conditions of domains, which fields may have too. */
static bool may_have_conditions(SqlType type)
{
    Oid element = type_info(type.oid)->element;

    return type_is_composite(element ? element : type.oid);
}

Status bind_try_cast(Binder *b, Level *level, const AstTryCast *ast, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    const UserType *domain;
    SqlType target;
    Expr *arg;

    TRY(bind_type_domain(b, ((const AstCast *)ast->fallback)->type, &target, &domain));
    if (domain || may_have_conditions(target))
        return bind_unsupported(b, location, "TRY_CAST to a domain or a composite type is");
    TRY(bind_expr(b, level, ast->arg, &arg));
    TRY(bind_resolve_unknown(b, &arg));
    if (type_info(target.oid)->category == 'P' || target.oid == OID_UNKNOWN ||
        cast_find(arg->type.oid, target.oid, CAST_EXPLICIT) == CAST_NONE)
        BIND_FAIL(b, location, E_CANNOT_COERCE, "cannot cast type %s to %s",
                  bind_type_name(b, arg->type.oid), bind_type_name(b, target.oid));
    Expr *call = expr_new(b->scope, EXPR_FUNC, target, 1);

    call->func.info = func_by_oid(is_immutable(b, arg->type, target) ? OID_TRY_CAST_IMMUTABLE
                                                                     : OID_TRY_CAST_STABLE);
    call->args[0] = arg;
    call->location = location;
    call->typmod_use = target.typmod < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
    *out = call;
done:
    return st;
}
