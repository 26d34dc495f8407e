// SPDX-License-Identifier: Apache-2.0
//
// Types as written, and the types that several expressions have in common (PostgreSQL 15, chapter
// 10.5: UNION, CASE, ARRAY, GREATEST …).
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/stored/stored.h"
#include "types/blanks.h"
#include "types/spatial/geometry.h"

#include <stdlib.h>

// --- type names --------------------------------------------------------------------------------

static Status unknown_type(Binder *b, const AstTypeName *ast)
{
    const AstName *name = &ast->name;
    Status st;

    if (name->schema.ptr)
        st = error_raise(b->ctx, E_UNDEFINED_OBJECT, "type \"%.*s.%.*s\" does not exist",
                         STR_ARGS(name->schema), STR_ARGS(name->name));
    else
        st = error_raise(b->ctx, E_UNDEFINED_OBJECT, "type \"%.*s\" does not exist",
                         STR_ARGS(name->name));
    return bind_at(b, ast->node.location, st);
}

/* geometry(Point, 4326): a name or a string, and optionally an integer. */
static Status bind_spatial_typmod(Binder *b, const AstList *mods, Oid oid, int32_t *out)
{
    const AstColumnRef *word = (const AstColumnRef *)mods->items[0];
    const AstConst *first = (const AstConst *)mods->items[0];
    const AstConst *last = (const AstConst *)mods->items[mods->count - 1];
    bool is_word = ast_is(&word->node, AST_COLUMN_REF) && word->path.count == 1 && !word->star;
    bool is_string = ast_is(&first->node, AST_CONST) && first->kind == AST_CONST_STRING;
    bool has_srid =
        mods->count == 2 && ast_is(&last->node, AST_CONST) && last->kind == AST_CONST_INT;

    if (!(is_word || is_string) || mods->count != 1u + has_srid)
        return error_raise(b->ctx, E_INVALID_PARAMETER_VALUE, "invalid type modifier");
    return spatial_make_typmod(b->ctx, oid, is_word ? word->path.items[0] : first->text,
                               has_srid ? last->integer : SRID_UNKNOWN, out);
}

static Status bind_typmods(Binder *b, const AstTypeName *ast, Oid oid, int32_t *out)
{
    Status st = OK;
    int32_t mods[4];

    *out = -1;
    if (ast->typmods.count == 0)
        goto done;
    if (type_is_spatial(oid))
        return bind_at(b, ast->node.location, bind_spatial_typmod(b, &ast->typmods, oid, out));
    if (ast->typmods.count > ARRAY_COUNT(mods))
        BIND_FAIL(b, ast->node.location, E_INVALID_PARAMETER_VALUE, "invalid type modifier");
    for (uint32_t i = 0; i < ast->typmods.count; i++) {
        const AstConst *mod = (const AstConst *)ast->typmods.items[i];
        if (!ast_is(&mod->node, AST_CONST) || mod->kind != AST_CONST_INT)
            BIND_FAIL(b, ast->node.location, E_SYNTAX,
                      "type modifiers must be simple constants or identifiers");
        mods[i] = mod->integer;
    }
    TRY(bind_at(b, ast->node.location,
                type_make_typmod(b->ctx, oid, mods, ast->typmods.count, out)));
done:
    return st;
}

/* User-defined types: as the view under work says, by oid (stored expressions say "#16400"), in the
   schema written, or along the search path. */
static const Object *find_user_type(Binder *b, const AstName *name)
{
    const Catalog *catalog = b->env->catalog;
    const ViewSource *source = bind_view_source(b, name);
    Oid oid = source ? source->oid : stored_type_oid(name);
    const Object *object = oid ? catalog_by_oid(catalog, oid) : NULL;
    const Object *found = NULL;

    if (oid && oid < OID_USER_MIN && object == NULL) /* a system view's row type */
        object = catalog_type_object(catalog, type_of_relation(oid));
    if (catalog_object_type(object))
        return object;
    if (name->schema.ptr) {
        const Schema *schema = catalog_schema(catalog, name->schema);
        found = schema ? catalog_find_type(catalog, schema->object.oid, name->name) : NULL;
    }
    for (uint32_t i = 0; !name->schema.ptr && !found && i < b->env->search_path_count; i++)
        found = catalog_find_type(catalog, b->env->search_path[i], name->name);
    if (found && found->oid >= OID_USER_MIN && b->view == NULL && b->env->named)
        b->env->named(b->env->named_arg, name, found);
    return found;
}

/* _name is the array type of the enum `name`. */
static const TypeInfo *find_enum_array(Binder *b, AstName name)
{
    if (name.name.len < 2 || name.name.ptr[0] != '_')
        return NULL;
    name.name = str_make(name.name.ptr + 1, name.name.len - 1);
    Oid element = catalog_object_type(find_user_type(b, &name));
    return type_is_user(element) ? type_info(type_info(element)->array) : NULL;
}

/* Release 0.1.0 lacked these types. In the views and routine bodies that earlier releases stored as
   written, their names mean the users' types. In resolved text those have become oids. */
static bool yields_to_user_type(Binder *b, const AstName *name)
{
    static const char *const added[] = {
        "cidr",           "datemultirange", "daterange", "int4multirange", "int4range",
        "int8multirange", "int8range",      "jsonpath",  "macaddr",        "macaddr8",
        "money",          "nummultirange",  "numrange",  "point",          "refcursor",
        "regconfig",      "regdictionary",  "timetz",    "tsmultirange",   "tsquery",
        "tsrange",        "tstzmultirange", "tstzrange", "tsvector"};
    /* The next release had composite types and row types too, but none of these. */
    static const char *const later[] = {"box",         "circle",       "event_trigger", "line",
                                        "lseg",        "path",         "polygon",       "xml",
                                        "pg_snapshot", "txid_snapshot"};
    const Object *user = NULL;
    bool is_added = false, is_later = false;

    const ViewSource *source = bind_view_source(b, name);
    if (source)
        user = catalog_by_oid(b->env->catalog, source->oid);
    if (user && user->kind != OBJECT_TYPE) /* the view reads a relation of that name */
        return false;
    if (name->schema.ptr || !(user || bind_is_in_lenient_body(b)))
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(added); i++)
        is_added |= str_is(name->name, added[i]);
    for (size_t i = 0; i < ARRAY_COUNT(later); i++)
        is_later |= str_is(name->name, later[i]);
    for (uint32_t i = 0; (is_added || is_later) && !user && i < b->env->search_path_count; i++)
        user = catalog_find_type(b->env->catalog, b->env->search_path[i], name->name);
    if (user == NULL || is_later)
        return user != NULL;
    return is_added && user->kind == OBJECT_TYPE && !type_is_composite(catalog_object_type(user));
}

static const TypeInfo *find_built_in(Binder *b, const AstName *name)
{
    const TypeInfo *info = type_by_name(name->name);

    if (info && yields_to_user_type(b, name))
        return NULL;
    if (info && info->extension)
        return bind_sees_extension(b, info->extension, name->schema) ? info : NULL;
    return name->schema.ptr == NULL || str_is(name->schema, "pg_catalog") ? info : NULL;
}

static Status check_type_syntax(Binder *b, const AstTypeName *ast)
{
    Status st = OK;

    if (ast->of_column)
        TRY(bind_unsupported(b, ast->node.location, "%TYPE is"));
    if (ast->setof)
        BIND_FAIL(b, ast->node.location, E_SYNTAX, "SETOF is not allowed here");
done:
    return st;
}

/* Replaces a domain by a stand-in for its array type. */
static Status array_of_domain(Binder *b, int32_t location, const UserType **domain)
{
    UserType *array = scope_new(b->scope, UserType);

    *array = (UserType){.object = (*domain)->object,
                        .is_domain = true,
                        .base = domain_array_base(*domain),
                        .collation = (*domain)->collation};
    array->object.oid |= DOMAIN_ARRAY_BIT;
    *domain = array;
    return array->base.oid ? OK
                           : bind_unsupported(b, location, "arrays of domains over arrays are");
}

Status bind_type_domain(Binder *b, const AstTypeName *ast, SqlType *out, const UserType **domain)
{
    Status st = OK;
    const TypeInfo *info = NULL;
    const Object *user = NULL;

    *domain = NULL;
    TRY(check_type_syntax(b, ast));
    info = find_built_in(b, &ast->name);
    if (info == NULL && ast->name.schema.ptr &&
        catalog_schema(b->env->catalog, ast->name.schema) == NULL)
        BIND_FAIL(b, ast->node.location, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                  STR_ARGS(ast->name.schema));
    if (info == NULL && ast->name.schema.ptr && !b->stored &&
        b->env->text.ptr) /* not in stored expressions */
        TRY(bind_check_schema(b, catalog_schema(b->env->catalog, ast->name.schema)));
    if (info == NULL)
        user = find_user_type(b, &ast->name);
    if (info == NULL && user == NULL)
        info = find_enum_array(b, ast->name);
    if (info == NULL && user == NULL)
        TRY(unknown_type(b, ast));
    if (user && !type_is_user(catalog_object_type(user))) {
        *domain = (const UserType *)user;
        if (ast->bounds.count)
            TRY(array_of_domain(b, ast->node.location, domain));
        *out = (*domain)->base;
        goto done;
    }
    if (user)
        info = type_info(catalog_object_type(user));
    *out = sql_type(info->oid);
    TRY(bind_typmods(b, ast, info->oid, &out->typmod));
    if (ast->bounds.count > 0 && info->element == 0) {
        if (info->array == 0)
            BIND_FAIL(b, ast->node.location, E_UNDEFINED_OBJECT,
                      "could not find array type for data type %s", bind_type_name(b, info->oid));
        out->oid = info->array;
    }
done:
    return st;
}

Status bind_type(Binder *b, const AstTypeName *ast, SqlType *out)
{
    const UserType *domain;

    return bind_type_domain(b, ast, out, &domain);
}

// --- common types ------------------------------------------------------------------------------

static bool same_known_types(Expr *const *exprs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (exprs[i]->type.oid == OID_UNKNOWN || exprs[i]->type.oid != exprs[0]->type.oid)
            return false;
    }
    return count > 0;
}

Status bind_common_type(Binder *b, Expr *const *exprs, uint32_t count, const char *context,
                        Oid *out)
{
    Oid chosen = OID_UNKNOWN;

    ASSERT(count > 0);
    if (same_known_types(exprs, count)) {
        *out = exprs[0]->type.oid;
        return OK;
    }
    for (uint32_t i = 0; i < count; i++) {
        Oid next = exprs[i]->type.oid;
        if (next == OID_UNKNOWN || next == chosen)
            continue;
        const TypeInfo *a = type_info(chosen), *c = type_info(next);
        if (chosen == OID_UNKNOWN) {
            chosen = next;
        } else if (type_is_row(chosen) && type_is_row(next)) {
            chosen = chosen == OID_RECORD ? next : chosen;
        } else if (a->category != c->category) {
            *out = OID_INVALID;
            if (context == NULL)
                return OK;
            return bind_at(b, bind_start(exprs[i]),
                           error_raise(b->ctx, E_DATATYPE_MISMATCH,
                                       "%s types %s and %s cannot be matched", context,
                                       bind_type_name(b, chosen), bind_type_name(b, next)));
        } else if (!a->preferred && bind_has_cast(b, chosen, next, CAST_IMPLICIT) &&
                   !bind_has_cast(b, next, chosen, CAST_IMPLICIT)) {
            chosen = next;
        }
    }
    *out = chosen == OID_UNKNOWN ? OID_TEXT : chosen;
    return OK;
}

static bool is_null_const(const Expr *expr)
{
    return expr->kind == EXPR_CONST && expr->constant.is_null;
}

/* The one typmod that all values fit without a change; NULLs fit any. */
static SqlType common_typmod(Expr *const *exprs, uint32_t count, Oid type)
{
    SqlType common = {OID_INVALID, -1};

    for (uint32_t i = 0; i < count; i++) {
        SqlType next = exprs[i]->type;
        if (is_null_const(exprs[i]))
            continue;
        if (common.oid == OID_INVALID)
            common = next;
        else if (type == OID_NUMERIC)
            common = numeric_common_value(common, next);
        else if (common.typmod != next.typmod)
            common.typmod = -1;
    }
    return (SqlType){type, common.oid == OID_INVALID ? exprs[0]->type.typmod : common.typmod};
}

Status bind_to_common(Binder *b, Expr **exprs, uint32_t count, Oid type, const char *context,
                      SqlType *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        Oid from = exprs[i]->type.oid;
        if (!bind_has_cast(b, from, type, CAST_IMPLICIT))
            BIND_FAIL(b, exprs[i]->location, E_CANNOT_COERCE, "%s could not convert type %s to %s",
                      context, bind_type_name(b, from), bind_type_name(b, type));
        TRY(bind_coerce(b, exprs[i], sql_type(type), CAST_IMPLICIT, exprs[i]->location, &exprs[i]));
    }
    *out = common_typmod(exprs, count, type);
    for (uint32_t i = 0; i < count; i++) {
        if (type == OID_NUMERIC && out->typmod < 0)
            TRY(bind_plain_numeric(b, &exprs[i]));
        else if (cast_adds_blanks(exprs[i]->type, *out))
            TRY(bind_coerce(b, exprs[i], *out, CAST_ASSIGNMENT, exprs[i]->location, &exprs[i]));
        else if (out->typmod >= 0)
            TRY(bind_coerce(b, exprs[i], *out, CAST_IMPLICIT, exprs[i]->location, &exprs[i]));
    }
done:
    return st;
}

int32_t bind_start(const Expr *expr)
{
    int32_t start = expr->location;

    for (uint32_t i = 0; i < expr->args_count && start >= 0; i++) {
        int32_t first = bind_start(expr->args[i]);
        if (first >= 0 && first < start)
            start = first;
    }
    return start;
}

int32_t bind_reported_typmod(const Expr *expr)
{
    if (expr->typmod_use != TYPMOD_BY_KIND)
        return expr->typmod_use == TYPMOD_REPORTED ? expr->type.typmod : -1;
    switch (expr->kind) {
    case EXPR_CONST: return expr->type.oid == OID_NUMERIC ? -1 : expr->type.typmod;
    case EXPR_SUBSCRIPT: return expr->type.typmod;
    case EXPR_COLUMN: return expr->column.declared ? expr->type.typmod : -1;
    case EXPR_NULLIF: return bind_reported_typmod(expr->args[0]);
    case EXPR_CAST: return expr->cast.explicit_cast ? expr->type.typmod : -1;
    case EXPR_COALESCE:
    case EXPR_GREATEST:
    case EXPR_LEAST:
        for (uint32_t i = 0; i < expr->args_count; i++) {
            if (bind_reported_typmod(expr->args[i]) != expr->type.typmod)
                return -1;
        }
        return expr->type.typmod;
    case EXPR_CASE:
        for (uint32_t i = 1; i < expr->args_count; i += 2) {
            if (bind_reported_typmod(expr->args[i]) != expr->type.typmod)
                return -1;
        }
        return bind_reported_typmod(expr->args[expr->args_count - 1]) == expr->type.typmod
                   ? expr->type.typmod
                   : -1;
    default: return -1;
    }
}
