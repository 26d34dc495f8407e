// SPDX-License-Identifier: Apache-2.0
//
// Derives the collations of expressions and applies them.
// See bind_collation.h.
#include "sql/bind/types/bind_collation.h"

#include "catalog/acl.h"
#include "sql/deparse.h"
#include "sql/stored/trace.h"
#include "types/ops.h"

#define CONFLICTING  UINT32_MAX
#define KEY_FUNCTION "dbaspot_collation_key"

typedef struct Derived {
    Oid collation;
    bool is_explicit;
} Derived;

Status sql_bind_collation(Ctx *ctx, Scope *scope, const BindEnv *env, const AstName *name, Oid type,
                          Oid *out)
{
    *out = OID_INVALID;
    if (name->name.ptr == NULL)
        return OK;
    const Collation *found = catalog_collation(env->catalog, stored_type_oid(name));
    const Schema *schema = name->schema.ptr ? catalog_schema(env->catalog, name->schema) : NULL;
    if (!type_is_collatable(type))
        return error_raise(ctx, E_DATATYPE_MISMATCH, "collations are not supported by type %s",
                           sql_type_format(env, scope, sql_type(type)));
    if (schema && !trace_ignores_usage(env) &&
        !(acl_privileges(env->catalog, env->role, &schema->object) & ACL_USAGE))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
                           STR_ARGS(name->schema));
    if (schema)
        found = catalog_find_collation(env->catalog, scope, schema->object.oid, name->name);
    for (uint32_t i = 0; !found && !name->schema.ptr && i <= env->search_path_count; i++)
        found = catalog_find_collation(
            env->catalog, scope, i ? env->search_path[i - 1] : OID_SCHEMA_PG_CATALOG, name->name);
    if (found == NULL)
        return error_raise(ctx, E_UNDEFINED_OBJECT,
                           "collation \"%.*s\" for encoding \"UTF8\" does not exist",
                           STR_ARGS(name->name));
    if (found->locale.len && type_info(type)->extension)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "ICU collations are not supported for citext");
    *out = found->head.object.oid;
    return OK;
}

static Str locale_of(Binder *b, Oid oid)
{
    const Collation *collation = oid ? catalog_collation(b->env->catalog, oid) : NULL;

    return collation ? collation->locale : (Str){0};
}

/* Not folded: a constant has no collation. */
static Expr *call_of(Binder *b, const char *function, SqlType type, Expr *value,
                     const Datum *second)
{
    Expr *call = expr_new(b->scope, EXPR_FUNC, type, second ? 2 : 1);
    uint32_t overloads;

    call->func.info = func_overloads(str_from(function), &overloads)[0];
    call->location = value->location;
    call->args[0] = value;
    if (second)
        call->args[1] = expr_const(b->scope, second);
    return call;
}

static Expr *in_locale(Binder *b, const char *function, Expr *value, Str locale)
{
    Datum name = datum_string(OID_TEXT, locale);

    return call_of(b, function, sql_type(value->type.oid == OID_BPCHAR ? OID_BPCHAR : OID_TEXT),
                   value, &name);
}

Status bind_collate(Binder *b, Level *level, const AstCollate *ast, Expr **out)
{
    Status st = OK;
    Oid collation;

    TRY(bind_expr(b, level, ast->arg, out));
    TRY(bind_resolve_unknown(b, out));
    TRY(bind_at(b, ast->node.location,
                sql_bind_collation(b->ctx, b->scope, b->env, &ast->collation, (*out)->type.oid,
                                   &collation)));
    b->collated |= locale_of(b, collation).len > 0;
    if (b->collated)
        *out = call_of(b, "dbaspot_collate", (*out)->type, *out,
                       &(Datum){.type = sql_type(OID_OID), .int64 = collation});
done:
    return st;
}

void bind_set_collation(Binder *b, ColumnId id, Oid collation)
{
    bind_column_info(b, id)->collation = collation;
    b->collated |= locale_of(b, collation).len > 0;
}

Oid bind_merge_collations(Oid a, Oid b)
{
    return a == b || b == 0 ? a : a == 0 ? b : CONFLICTING;
}

static Derived derive(Binder *b, const Expr *expr);

static Derived derive_from_args(Binder *b, const Expr *expr)
{
    Derived all = {0};

    for (uint32_t i = 0; i < expr->args_count; i++) {
        Derived one = derive(b, expr->args[i]);
        if (one.is_explicit == all.is_explicit)
            all.collation = bind_merge_collations(all.collation, one.collation);
        else if (one.is_explicit)
            all = one;
    }
    return all;
}

static Derived derive(Binder *b, const Expr *expr)
{
    if (!type_is_collatable(expr->type.oid))
        return (Derived){0};
    if (expr->kind == EXPR_COLUMN || expr->kind == EXPR_SUBQUERY) {
        const ColumnInfo *info = bind_column_info(
            b, expr->kind == EXPR_COLUMN ? expr->column.id : expr->subquery.outputs[0]);
        Oid collation = info->source ? derive(b, info->source).collation : info->collation;
        return (Derived){.collation = collation == OID_COLLATION_DEFAULT ? 0 : collation};
    }
    if (expr->kind == EXPR_FUNC && expr->func.info->oid == COLLATE_FUNC_OID &&
        expr->args[1]->kind == EXPR_CONST)
        return (Derived){(Oid)expr->args[1]->constant.int64, true};
    return derive_from_args(b, expr);
}

Oid bind_collation_of(Binder *b, const Expr *expr)
{
    return b->collated ? derive(b, expr).collation : OID_INVALID;
}

/* `value` is one of those that are ordered. */
static Status check(Binder *b, Derived derived, const Expr *value)
{
    if (derived.collation != CONFLICTING)
        return locale_of(b, derived.collation).len && type_ops(value->type.oid)
                   ? bind_unsupported(b, value->location,
                                      "ordering arrays or citext by an ICU collation is")
                   : OK;
    if (derived.is_explicit)
        return bind_at(b, value->location,
                       error_raise(b->ctx, E_COLLATION_MISMATCH,
                                   "collation mismatch between explicit collations"));
    error_raise(b->ctx, E_INDETERMINATE_COLLATION,
                "could not determine which collation to use for string comparison");
    error_hint(b->ctx, "Use the COLLATE clause to set the collation explicitly.");
    return E_INDETERMINATE_COLLATION;
}

Status bind_check_collation(Binder *b, const Expr *expr)
{
    return b->collated ? check(b, derive(b, expr), expr) : OK;
}

Expr *bind_collation_key(Binder *b, Expr *expr)
{
    Str locale = locale_of(b, bind_collation_of(b, expr));

    return locale.len ? in_locale(b, KEY_FUNCTION, expr, locale) : expr;
}

static Expr *collation_name(Binder *b, const Collation *collation)
{
    StrBuf name;

    strbuf_init(&name);
    sql_quote_identifier(&name, collation->head.object.name);
    Datum value = datum_string(OID_TEXT, str_copy(b->scope, strbuf_str(&name)));
    strbuf_free(&name);
    return expr_const(b->scope, &value);
}

Status bind_collate_call(Binder *b, Expr **call)
{
    Status st = OK;
    Expr *expr = *call;
    bool is_call = expr->kind == EXPR_FUNC,
         chooses = expr->kind == EXPR_GREATEST || expr->kind == EXPR_LEAST;
    const char *name = !is_call || expr->func.info->oid >= OID_USER_MIN ? ""
                       : expr->func.op                                  ? expr->func.op->name
                                                                        : expr->func.info->name;

    if (strcmp(name, "pg_collation_for") == 0) {
        const Collation *collation =
            catalog_collation(b->env->catalog, derive_from_args(b, expr).collation);
        *call = collation ? collation_name(b, collation) : expr;
    }
    if (!b->collated)
        return OK;
    bool compares = (*name == '<' || *name == '>') && (name[1] == 0 || strcmp(name + 1, "=") == 0);
    if (!chooses && !compares && strcmp(name, "lower") != 0 && strcmp(name, "upper") != 0)
        return OK;
    Derived derived = derive_from_args(b, expr);
    Str locale = locale_of(b, derived.collation);
    TRY(check(b, derived, expr->args[0]));
    for (uint32_t i = 0; locale.len && (chooses || compares) && i < expr->args_count; i++)
        expr->args[i] = in_locale(b, KEY_FUNCTION, expr->args[i], locale);
    if (locale.len && !compares)
        *call = chooses ? call_of(b, "dbaspot_collation_text", expr->type, expr, NULL)
                        : in_locale(b, scope_printf(b->scope, "dbaspot_collation_%s", name),
                                    expr->args[0], locale);
done:
    return st;
}

/* The aggregates that return one of their inputs, chosen by its order. */
static bool picks_by_order(const Expr *agg)
{
    const AggInfo *info = agg->kind == EXPR_AGG ? agg->agg.info : NULL;

    return info && info->oid < OID_USER_MIN && type_is_collatable(agg->type.oid) &&
           (info->ordered_set || strcmp(info->name, "min") == 0 || strcmp(info->name, "max") == 0);
}

Status bind_collate_aggregate(Binder *b, Expr *agg)
{
    Status st = OK;

    for (uint32_t i = 0; b->collated && agg->kind == EXPR_AGG && i < agg->agg.order_count; i++) {
        TRY(bind_check_collation(b, agg->agg.order[i].expr));
        Expr *key = bind_collation_key(b, agg->agg.order[i].expr);
        if (key == agg->agg.order[i].expr)
            continue;
        if (agg->agg.distinct && (agg->agg.info->oid >= OID_USER_MIN || picks_by_order(agg)))
            BIND_FAIL(b, agg->location, E_FEATURE_NOT_SUPPORTED,
                      "DISTINCT with a collated ORDER BY is not supported for this aggregate");
        if (agg->agg
                .distinct) { /* its sort keys must be arguments; the kernel ignores extra ones */
            Expr **args = scope_new_array(b->scope, Expr *, agg->args_count + 1);
            agg->args = memcpy(args, agg->args, agg->args_count * sizeof(Expr *));
            agg->args[agg->args_count++] = key;
        }
        agg->agg.order[i].expr = key;
    }
    if (b->collated && picks_by_order(agg)) {
        TRY(bind_check_collation(b, agg));
        agg->args[agg->args_count - 1] = bind_collation_key(b, agg->args[agg->args_count - 1]);
    }
done:
    return st;
}

Expr *bind_collated_result(Binder *b, const Expr *agg, Expr *column)
{
    return b->collated && picks_by_order(agg) && locale_of(b, bind_collation_of(b, agg)).len
               ? call_of(b, "dbaspot_collation_text", column->type, column, NULL)
               : column;
}

Status bind_check_quantified(Binder *b, Str op, const Expr *operand)
{
    bool orders = str_is(op, "<") || str_is(op, "<=") || str_is(op, ">") || str_is(op, ">=");

    if (b->collated && orders && locale_of(b, bind_collation_of(b, operand)).len)
        return bind_unsupported(b, operand->location,
                                "inequalities with ANY or ALL on collated text are");
    return OK;
}
