// SPDX-License-Identifier: Apache-2.0
//
// Which expressions a fragment may have.
// See exchange.h.
#include "sql/plan/plan.h"
#include "types/contrib/cube.h"
#include "types/search/config.h"

static bool find_variable(void *arg, Expr *expr)
{
    bool *found = arg;

    *found |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_AGG || expr->kind == EXPR_WINDOW ||
              (expr->kind == EXPR_SUBQUERY &&
               (expr->subquery.outer_count || plan_is_volatile(expr->subquery.plan)));
    return !*found;
}

bool expr_is_invariant(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_variable, &found);
    return !found && !expr_is_volatile(expr);
}

static bool needs_catalog(SqlType type)
{
    return type_is_user(type.oid) || type.oid == OID_RECORD;
}

/* It may be a user's text search configuration or dictionary, which only the catalog knows. */
static bool may_name_search_object(const Expr *expr)
{
    const TypeInfo *info = type_info(expr->type.oid);
    Oid type = info && info->element ? info->element : expr->type.oid;

    if (type != OID_REGCONFIG && type != OID_REGDICTIONARY)
        return false;
    return expr->kind != EXPR_CONST || type != expr->type.oid ||
           ts_config_by_oid(expr->constant.int64) == NULL;
}

/* Whether extra_float_digits or bytea_output decides the type's text. */
static bool has_output_setting(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    if (info && info->category != 'G' && (info->element || info->subtype))
        return has_output_setting(info->element ? info->element : info->subtype);
    return oid == OID_FLOAT4 || oid == OID_FLOAT8 || oid == OID_BYTEA || oid == OID_CUBE ||
           oid == OID_EARTH || (info && info->category == 'G');
}

static bool is_text(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    return info && (info->category == 'S' || (info->element && is_text(info->element)));
}

/* PostgreSQL calls such a conversion immutable, but the data nodes lack the session's settings. */
static bool prints_by_setting(const Expr *expr, uint32_t at)
{
    Oid type = expr->args[at]->type.oid;
    bool takes_as_is = expr->kind != EXPR_CAST && at < expr->func.info->args_count &&
                       expr->func.info->args[at] == type;

    return !takes_as_is && is_text(expr->type.oid) && has_output_setting(type);
}

/* Of the node alone: its arguments are replaced by constants of their types. */
static bool is_immutable_call(const Expr *expr)
{
    Scope *scope = scope_open(NULL, "call");
    bool is_plain = !needs_catalog(expr->type) && !may_name_search_object(expr);
    bool compares = expr->kind != EXPR_CAST && expr->func.op && expr->type.oid == OID_BOOL;
    Expr alone = *expr;

    alone.args = scope_new_array(scope, Expr *, expr->args_count + 1);
    for (uint32_t i = 0; i < expr->args_count; i++) {
        alone.args[i] = expr->args[i]->kind == EXPR_CONST ? expr->args[i]
                                                          : expr_null(scope, expr->args[i]->type);
        is_plain &= !prints_by_setting(expr, i);
        is_plain &= compares ||
                    !(needs_catalog(expr->args[i]->type) || may_name_search_object(expr->args[i]));
    }
    is_plain = is_plain && expr_is_immutable(&alone);
    scope_close(scope);
    return is_plain;
}

static bool is_shippable_node(const Expr *expr)
{
    switch (expr->kind) {
    case EXPR_FUNC:
    case EXPR_NULLIF:
    case EXPR_ANY:
        return expr->func.info && func_by_oid(expr->func.info->oid) == expr->func.info &&
               (!expr->func.op || operator_by_oid(expr->func.op->oid) == expr->func.op) &&
               is_immutable_call(expr);
    case EXPR_CAST: return is_immutable_call(expr);
    case EXPR_AGG:
        return agg_by_oid(expr->agg.info->oid) == expr->agg.info && !expr->agg.info->ordered &&
               !expr->agg.order_count;
    case EXPR_SUBQUERY: return false;
    default: return true;
    }
}

static bool find_local(void *arg, Expr *expr)
{
    bool *found = arg;

    if (*found || expr_is_invariant(expr))
        return false;
    *found = !is_shippable_node(expr);
    return !*found;
}

bool expr_is_shippable(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_local, &found);
    return !found;
}

bool exchange_can_shuffle_by(SqlType type)
{
    return !needs_catalog(type) && (type_phys(type) != PHYS_STRING || type.oid == OID_TEXT ||
                                    type.oid == OID_VARCHAR || type.oid == OID_BYTEA);
}

bool exchange_is_direct(const Plan *input)
{
    const Plan *child = input->children[0];

    return input->exchange.kind != EXCHANGE_GATHER && child->kind == PLAN_EXCHANGE &&
           child->exchange.kind == EXCHANGE_GATHER;
}
