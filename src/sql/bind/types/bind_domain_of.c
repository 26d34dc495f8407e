// SPDX-License-Identifier: Apache-2.0
//
// Derives an expression's domain: a column, cast, call or scalar subquery has the declared one, and
// a choice has one only if all its alternatives share it. Arrays and polymorphic functions pass it
// on. See bind_domain_of.h.
#include "sql/bind/types/bind_domain_of.h"
#include "catalog/types/domain.h"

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

static Oid array_of(Binder *b, Oid domain)
{
    const UserType *type = (const UserType *)catalog_by_oid(b->env->catalog, domain);

    return type && domain_array_base(type).oid ? domain | DOMAIN_ARRAY_BIT : OID_INVALID;
}

static Oid element_of(Oid domain)
{
    return domain_is_array(domain) ? domain_without_array(domain) : OID_INVALID;
}

/* All polymorphic arguments must agree in the domain of their elements. */
static Oid polymorphic_domain(Binder *b, const Expr *call, const Oid *declared, uint32_t count,
                              Oid result)
{
    Oid domain = OID_INVALID;

    if (result != OID_ANYELEMENT && result != OID_ANYARRAY)
        return OID_INVALID;
    for (uint32_t i = 0; i < MIN(count, call->args_count); i++) {
        if (declared[i] != OID_ANYELEMENT && declared[i] != OID_ANYNONARRAY &&
            declared[i] != OID_ANYARRAY)
            continue;
        Oid own = bind_domain_of(b, call->args[i]);
        own = declared[i] == OID_ANYARRAY ? element_of(own) : own;
        if (own == OID_INVALID || (domain && own != domain))
            return OID_INVALID;
        domain = own;
    }
    return domain && result == OID_ANYARRAY ? array_of(b, domain) : domain;
}

static Oid array_domain(Binder *b, const Expr *array)
{
    Oid domain = array->args_count ? shared_domain(b, array, 0, 1) : OID_INVALID;

    return domain == OID_INVALID || domain_is_array(domain) ? domain : array_of(b, domain);
}

Oid bind_domain_of(Binder *b, const Expr *expr)
{
    if (expr->domain)
        return expr->domain == NO_DOMAIN ? OID_INVALID : expr->domain;
    switch (expr->kind) {
    case EXPR_COLUMN: return bind_column_info(b, expr->column.id)->domain;
    case EXPR_ARRAY: return array_domain(b, expr);
    case EXPR_SUBSCRIPT: return element_of(bind_domain_of(b, expr->args[0]));
    case EXPR_FUNC:
        return polymorphic_domain(b, expr, expr->func.info->args, expr->func.info->args_count,
                                  expr->func.info->result);
    case EXPR_AGG:
        return polymorphic_domain(b, expr, expr->agg.info->args, expr->agg.info->args_count,
                                  expr->agg.info->result);
    case EXPR_WINDOW:
        return polymorphic_domain(b, expr, expr->window->args, expr->window->args_count,
                                  expr->window->result);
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
