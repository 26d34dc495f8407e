// SPDX-License-Identifier: Apache-2.0
//
// Derives the collations of expressions. A declared one is kept in ColumnInfo or Expr.collation. An
// explicit one is a call of dbaspot_collate, which the optimiser removes. See bind_collation.h.
#include "sql/bind/types/bind_collation.h"

#include "catalog/acl.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/stored/trace.h"
#include "types/ops.h"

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
    if (!found && (!name->schema.ptr || (schema && schema->object.oid == OID_SCHEMA_PG_CATALOG)))
        found = collation_of_libc_name(scope, name->name);
    if (found == NULL && name->schema.ptr && schema == NULL)
        return error_raise(ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                           STR_ARGS(name->schema));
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

static bool is_collate(const Expr *expr)
{
    return expr->kind == EXPR_FUNC && expr->func.info->oid == COLLATE_FUNC_OID &&
           expr->args[1]->kind == EXPR_CONST;
}

void bind_force_collation(Binder *b, Expr **expr, DerivedCollation derived)
{
    Oid collation = derived.collation ? derived.collation : OID_COLLATION_DEFAULT;
    Expr *forced = scope_new(b->scope, Expr);

    if (!type_is_collatable((*expr)->type.oid))
        return;
    if (derived.is_explicit) {
        forced = expr_new(b->scope, EXPR_FUNC, (*expr)->type, 2);
        forced->func.info = func_by_oid(COLLATE_FUNC_OID);
        forced->location = (*expr)->location;
        forced->typmod_use = bind_reported_typmod(*expr) < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
        forced->domain = bind_domain_of(b, *expr);
        forced->args[0] = *expr;
        forced->args[1] =
            expr_const(b->scope, &(Datum){.type = sql_type(OID_OID), .int64 = collation});
    } else {
        *forced = **expr;
        forced->collation = collation;
    }
    b->collated |= collation != OID_COLLATION_DEFAULT;
    *expr = forced;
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
    bind_force_collation(b, out, (DerivedCollation){collation, true});
    b->collates_bound += bind_is_strict(b);
done:
    return st;
}

static Expr *strip(void *arg UNUSED, Expr *expr)
{
    return is_collate(expr) ? expr->args[0] : expr;
}

Expr *bind_strip_collate(Binder *b, Expr *expr)
{
    return expr_rewrite(b->scope, expr, strip, NULL);
}

void bind_set_collation(Binder *b, ColumnId id, Oid collation)
{
    bind_column_info(b, id)->collation = collation;
    b->collated |= collation && collation != OID_COLLATION_DEFAULT;
}

void bind_mark_collation(Binder *b, Expr *expr, Oid collation)
{
    if (collation == OID_INVALID || collation == OID_COLLATION_DEFAULT ||
        !type_is_collatable(expr->type.oid))
        return;
    expr->collation = collation;
    b->collated = true;
}

Oid bind_merge_collations(Oid a, Oid b)
{
    return a == b || b == 0 ? a : a == 0 ? b : COLLATION_CONFLICT;
}

DerivedCollation bind_input_collation(Binder *b, Expr *const *args, uint32_t count)
{
    DerivedCollation all = {0};

    for (uint32_t i = 0; i < count; i++) {
        DerivedCollation one = bind_derive_collation(b, args[i]);
        if (one.is_explicit == all.is_explicit)
            all.collation = bind_merge_collations(all.collation, one.collation);
        else if (one.is_explicit)
            all = one;
    }
    return all;
}

static Oid column_collation(Binder *b, ColumnId id)
{
    const ColumnInfo *info = bind_column_info(b, id);

    return info->source ? bind_derive_collation(b, info->source).collation : info->collation;
}

/* The aggregates and calls that a column stands for pass on an explicit collation too. */
static DerivedCollation derive(Binder *b, const Expr *expr)
{
    if (expr->collation)
        return (DerivedCollation){.collation = expr->collation};
    if (is_collate(expr))
        return (DerivedCollation){(Oid)expr->args[1]->constant.int64, true};
    if (expr->kind == EXPR_SUBQUERY)
        return (DerivedCollation){.collation = column_collation(b, expr->subquery.outputs[0])};
    if (expr->kind != EXPR_COLUMN)
        return bind_input_collation(b, expr->args, expr->args_count);
    const ColumnInfo *info = bind_column_info(b, expr->column.id);
    if (info->computed && info->source && !info->level->is_finished)
        return bind_derive_collation(b, info->source);
    return (DerivedCollation){.collation = column_collation(b, expr->column.id)};
}

DerivedCollation bind_derive_collation(Binder *b, const Expr *expr)
{
    if (!b->collated || !type_is_collatable(expr->type.oid))
        return (DerivedCollation){0};
    DerivedCollation derived = derive(b, expr);
    if (derived.collation == OID_COLLATION_DEFAULT && !derived.is_explicit)
        derived.collation = OID_INVALID;
    if (derived.collation == OID_INVALID && expr->type.oid == OID_NAME)
        derived.collation = OID_COLLATION_C;
    return derived;
}

Oid bind_collation_of(Binder *b, const Expr *expr)
{
    Oid collation = bind_derive_collation(b, expr).collation;

    return collation == OID_COLLATION_DEFAULT ? OID_INVALID : collation;
}
