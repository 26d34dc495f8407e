// SPDX-License-Identifier: Apache-2.0
//
// Derives an expression's domain: a column, cast, call or scalar subquery has the declared one, and
// a choice has one only if all its alternatives share it. See bind_domain_of.h.
#include "sql/bind/types/bind_domain_of.h"

#define NO_DOMAIN UINT32_MAX

void bind_mark_domain(Expr *expr, Oid domain)
{
    expr->domain = domain ? domain : NO_DOMAIN;
}

/* Of the last argument, and of every `step`th one from `first` on. */
static Oid shared_domain(Binder *b, const Expr *expr, uint32_t first, uint32_t step)
{
    Oid domain = bind_domain_of(b, expr->args[expr->args_count - 1]);

    for (uint32_t i = first; domain && i < expr->args_count - 1; i += step) {
        if (bind_domain_of(b, expr->args[i]) != domain)
            return OID_INVALID;
    }
    return domain;
}

Oid bind_domain_of(Binder *b, const Expr *expr)
{
    if (expr->domain)
        return expr->domain == NO_DOMAIN ? OID_INVALID : expr->domain;
    switch (expr->kind) {
    case EXPR_COLUMN: return bind_column_info(b, expr->column.id)->domain;
    case EXPR_SUBQUERY:
        return expr->subquery.kind == SUBQUERY_SCALAR
                   ? bind_column_info(b, expr->subquery.outputs[0])->domain
                   : OID_INVALID;
    case EXPR_CASE: return shared_domain(b, expr, 1, 2);
    case EXPR_COALESCE:
    case EXPR_GREATEST:
    case EXPR_LEAST: return shared_domain(b, expr, 0, 1);
    default: return OID_INVALID;
    }
}
