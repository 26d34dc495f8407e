// SPDX-License-Identifier: Apache-2.0
//
// Finds the built-in objects that GRANT and REVOKE name, and edits or refuses their privileges.
// See built_in.h.
#include "commands/acl/built_in.h"

#include "catalog/external/external.h"
#include "catalog/external/function_acl.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/routine/routine_ddl.h"
#include "func/param_names.h"

static void give_oid(Ddl *d, Routine *holder)
{
    if (holder->head.object.oid == OID_INVALID)
        holder->head.object.oid = catalog_new_oid(d->catalog);
}

static Status edit_function(Ddl *d, const AstGrant *ast, const FuncInfo *function)
{
    Status st = OK;

    if (function->extension == NULL)
        return ddl_unsupported(d, -1, "changing the privileges of built-in functions is", NULL);
    TRY(ddl_lock(d, catalog_extension(d->catalog, function->extension)->oid,
                 TABLE_SHARE_UPDATE_EXCLUSIVE));
    Routine *holder = function_acl_find(d->catalog, d->scope, function);

    if (holder == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "extension \"%s\" was concurrently dropped",
             function->extension);
    give_oid(d, holder);
    TRY(ddl_grant_on(d, ast, &holder->head.object));
done:
    return st;
}

/* 0 if its extension is not installed. */
static Oid schema_of(const Ddl *d, const FuncInfo *function)
{
    if (function->extension == NULL)
        return OID_SCHEMA_PG_CATALOG;
    const Object *extension = catalog_extension(d->catalog, function->extension);

    return extension ? extension->schema : OID_INVALID;
}

static bool is_searched(const Ddl *d, const AstName *name, Oid schema)
{
    if (schema == OID_INVALID)
        return false;
    if (name->schema.ptr)
        return str_equal(name->schema, catalog_by_oid(d->catalog, schema)->name);
    bool found = schema == OID_SCHEMA_PG_CATALOG;

    for (uint32_t i = 0; i < d->bind->search_path_count; i++)
        found |= d->bind->search_path[i] == schema;
    return found;
}

static bool has_types(const FuncInfo *function, const OidList *types)
{
    if (types->count != function->args_count + (function->variadic ? 1u : 0u))
        return false;
    for (uint32_t i = 0; i < function->args_count; i++) {
        if (types->data[i] != function->args[i])
            return false;
    }
    return !function->variadic || array_last(types) == func_variadic_array(function);
}

Status ddl_grant_on_built_in(Ddl *d, const AstGrant *ast, const AstObject *name, bool *found)
{
    Status st = OK;
    uint32_t count;
    const FuncInfo *const *overloads = func_overloads(name->name.name, &count);
    const FuncInfo *function = NULL;
    OidList types;

    *found = false;
    if (ast->type != AST_OBJ_FUNCTION && ast->type != AST_OBJ_ROUTINE)
        return OK;
    TRY(ddl_argument_types(d, &name->args, &types));
    for (uint32_t i = 0; i < count; i++) {
        if (!is_searched(d, &name->name, schema_of(d, overloads[i])) ||
            (name->args_given && !has_types(overloads[i], &types)))
            continue;
        if (function && !name->args_given)
            FAIL(d->ctx, E_AMBIGUOUS_FUNCTION, "function name \"%s\" is not unique",
                 ddl_written_name(d, &name->name));
        function = overloads[i];
    }
    *found = function != NULL;
    if (function)
        TRY(edit_function(d, ast, function));
done:
    return st;
}

/* In the system's schemas only PUBLIC has privileges to lose, and it has those that can be had
   without a predefined role. */
static Status check_system_schema(Ddl *d, const AstGrant *ast, Oid schema, uint32_t privileges)
{
    uint32_t fixed = ast->type == AST_OBJ_TABLE ? ACL_SELECT : ACL_EXECUTE;
    bool names_public = false;

    for (uint32_t i = 0; i < ast->grantees.count; i++)
        names_public |= ((const AstRole *)ast->grantees.items[i])->kind == AST_ROLE_PUBLIC;
    bool loses = !ast->grant && names_public && (privileges == 0 || (privileges & fixed));

    if (loses || (ast->grant && (privileges & ~fixed)))
        return ddl_unsupported(d, -1, "changing the privileges of system catalogs is", NULL);
    if (ast->grant && (schema == OID_SCHEMA_PG_CATALOG || privileges == 0))
        ddl_notice(d, "01007", "no privileges beyond those of PUBLIC were granted in schema \"%s\"",
                   catalog_by_oid(d->catalog, schema)->name.ptr);
    return OK;
}

Status ddl_grant_on_built_ins_in(Ddl *d, const AstGrant *ast, Oid schema, uint32_t privileges)
{
    Status st = OK;
    bool of_functions = ast->type == AST_OBJ_FUNCTION || ast->type == AST_OBJ_ROUTINE;
    uint32_t count;
    const FuncInfo *const *all = func_rows(&count);

    if (ddl_is_system_schema(schema) && (of_functions || ast->type == AST_OBJ_TABLE))
        TRY(check_system_schema(d, ast, schema, privileges));
    for (uint32_t i = 0; of_functions && i < count; i++) {
        if (all[i]->extension && schema_of(d, all[i]) == schema)
            TRY(edit_function(d, ast, all[i]));
    }
done:
    return st;
}

Status ddl_apply_extension_acl(Ddl *d, const Object *extension)
{
    Status st = OK;
    uint32_t count;
    const FuncInfo *const *all = func_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (all[i]->extension == NULL || !str_is(extension->name, all[i]->extension))
            continue;
        Routine *holder = function_acl_find(d->catalog, d->scope, all[i]);
        Object like = holder->head.object;

        like.schema = extension->schema;
        ddl_apply_default_acl(d, &like);
        if (like.acl == NULL)
            break;
        give_oid(d, holder);
        holder->head.object.acl = like.acl;
        holder->head.object.acl_count = like.acl_count;
        ddl_permit(d, holder->head.object.oid);
        TRY(ddl_class_put(d, &holder->head));
    }
done:
    return st;
}
