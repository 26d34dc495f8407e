// SPDX-License-Identifier: Apache-2.0
//
// The ClassCommands of server-side code: how statements name these objects, and how messages
// describe them. One thread.
#include "catalog/external/external.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/routine/definition.h"
#include "commands/routine/routine_ddl.h"
#include "sql/stored/stored.h"
#include "types/cast.h"

Status ddl_declared_type(Ddl *d, const AstTypeName *name, Oid *out)
{
    Status st = OK;
    DeclaredType type;

    TRY(routine_bind_type(d->ctx, d->scope, d->bind, name, &type));
    *out = type.domain ? type.domain : type.base.oid;
done:
    return st;
}

void ddl_depend_on_type(Ddl *d, ClassObject *object, Oid type)
{
    const Object *used = catalog_type_object(d->catalog, type);

    if (used)
        class_depend(d->scope, object, (Dependency){.oid = used->oid});
}

void ddl_depend_on_text(Ddl *d, ClassObject *object, Str sql)
{
    StoredReferences used = {0};

    stored_references(d->scope, sql, &used);
    for (uint32_t i = 0; i < used.count; i++) {
        if (catalog_by_oid(d->catalog, used.data[i]))
            class_depend(d->scope, object, (Dependency){.oid = used.data[i]});
    }
}

Str ddl_signature(Ddl *d, const OidList *types)
{
    return str_copy(d->scope, (Str){(const char *)types->data, types->count * sizeof(Oid)});
}

Status ddl_argument_types(Ddl *d, const AstList *args, OidList *out)
{
    Status st = OK;

    *out = (OidList){0};
    for (uint32_t i = 0; i < args->count; i++) {
        array_push(d->scope, out, OID_INVALID);
        if (args->items[i])
            TRY(ddl_declared_type(d, (const AstTypeName *)args->items[i], &array_last(out)));
    }
done:
    return st;
}

static const char *call_text(Ddl *d, const AstName *name, const OidList *types)
{
    const char *list = "";

    for (uint32_t i = 0; i < types->count; i++)
        list = scope_printf(d->scope, "%s%s%s", list, i ? ", " : "",
                            ddl_type_name(d, sql_type(types->data[i])));
    return scope_printf(d->scope, "%s(%s)", ddl_written_name(d, name), list);
}

/* *element: what anyelement stands for. */
static bool takes_type(Oid declared, Oid given, Oid *element)
{
    const TypeInfo *info = type_info(given);

    if (declared == given)
        return true;
    if (!routine_type_is_polymorphic(declared))
        return info && type_info(declared) &&
               cast_find(given, declared, CAST_IMPLICIT) == CAST_BINARY;
    if (declared != OID_ANYARRAY && declared != OID_ANYCOMPATIBLEARRAY)
        *element = given;
    else
        *element = given == OID_ANYARRAY             ? OID_ANYELEMENT
                   : given == OID_ANYCOMPATIBLEARRAY ? OID_ANYCOMPATIBLE
                   : info                            ? info->element
                                                     : OID_INVALID;
    return *element != OID_INVALID;
}

static void consider(Str signature, const OidList *types, bool exact, SupportFunction function,
                     SupportFunction *out)
{
    Oid element = OID_INVALID, declared;

    if (out->oid || signature.len != types->count * sizeof(Oid))
        return;
    for (uint32_t i = 0; i < types->count; i++) {
        memcpy(&declared, signature.ptr + i * sizeof(Oid), sizeof declared);
        if (exact ? declared != types->data[i] : !takes_type(declared, types->data[i], &element))
            return;
    }
    *out = function;
    if (!element || !routine_type_is_polymorphic(out->result))
        return;
    if (out->result != OID_ANYARRAY && out->result != OID_ANYCOMPATIBLEARRAY)
        out->result = element;
    else
        out->result = element == OID_ANYCOMPATIBLE                      ? OID_ANYCOMPATIBLEARRAY
                      : type_info(element) && type_info(element)->array ? type_info(element)->array
                                                                        : OID_ANYARRAY;
}

/* False if none of the types is a domain. */
static bool base_types(Ddl *d, const OidList *types, OidList *out)
{
    bool has_domain = false;

    for (uint32_t i = 0; i < types->count; i++) {
        array_push(d->scope, out, catalog_declared_type(d->catalog, types->data[i]).base.oid);
        has_domain |= out->data[i] != types->data[i];
    }
    return has_domain;
}

/* An extension's function is in that extension's schema. Earlier releases took it for pg_catalog's.
 */
static bool may_mean(const Ddl *d, const AstName *name, const FuncInfo *function)
{
    const Object *extension =
        function->extension ? catalog_extension(d->catalog, function->extension) : NULL;

    if (function->extension && !extension)
        return false;
    return !name->schema.ptr || str_is(name->schema, "pg_catalog") ||
           (extension &&
            str_equal(name->schema, catalog_by_oid(d->catalog, extension->schema)->name));
}

/* `name` is NULL for a function of the core. */
static Status use_extension(Ddl *d, const char *name, ClassObject *user)
{
    const Object *extension = name ? catalog_extension(d->catalog, name) : NULL;

    if (extension == NULL)
        return OK;
    class_depend(d->scope, user, (Dependency){.oid = extension->oid});
    return ddl_check_privilege(d, catalog_by_oid(d->catalog, extension->schema), ACL_USAGE);
}

Status ddl_find_support(Ddl *d, const AstName *name, const OidList *types, ClassObject *user,
                        SupportFunction *out)
{
    Status st = OK;
    uint32_t count;
    const FuncInfo *const *built_in = func_overloads(name->name, &count);
    ClassObjects routines;

    *out = (SupportFunction){0};
    TRY(routine_find_visible(d->ctx, d->scope, d->bind, OBJECT_ROUTINE, name, &routines));
    for (int exact = 1; exact >= 0; exact--) {
        for (uint32_t i = 0; i < count; i++) {
            const FuncInfo *f = built_in[i];
            if (f->kernel && f->privilege == FOR_PUBLIC && !f->variadic && may_mean(d, name, f))
                consider((Str){(const char *)f->args, f->args_count * sizeof(Oid)}, types, exact,
                         (SupportFunction){f->oid, f->result, f->strict}, out);
        }
        for (uint32_t i = 0; i < routines.count; i++) {
            const Routine *r = (const Routine *)routines.data[i];
            if (r->kind == ROUTINE_FUNCTION && !r->returns_set)
                consider(r->head.signature, types, exact,
                         (SupportFunction){r->head.object.oid, r->result, r->strict}, out);
        }
    }
    OidList bases = {0};

    if (out->oid == 0 && base_types(d, types, &bases))
        return ddl_find_support(d, name, &bases, user, out);
    if (out->oid == 0)
        FAIL(d->ctx, E_UNDEFINED_FUNCTION, "function %s does not exist", call_text(d, name, types));
    if (catalog_routine(d->catalog, out->oid) == NULL)
        return use_extension(d, func_by_oid(out->oid)->extension, user);
    TRY(ddl_check_privilege(d, catalog_by_oid(d->catalog, out->oid), ACL_EXECUTE));
    class_depend(d->scope, user, (Dependency){.oid = out->oid});
done:
    return st;
}

static bool routine_is_type(const Object *object, AstObjectType type)
{
    RoutineKind kind = ((const Routine *)object)->kind;

    return type == AST_OBJ_ROUTINE ||
           (type == AST_OBJ_AGGREGATE ? kind == ROUTINE_AGGREGATE
                                      : (type == AST_OBJ_PROCEDURE) == (kind == ROUTINE_PROCEDURE));
}

/* A procedure may also be named with the types of all its parameters. */
static bool has_types(Ddl *d, const Routine *routine, const OidList *types)
{
    bool all = routine->kind == ROUTINE_PROCEDURE && routine->params_count == types->count;

    for (uint32_t i = 0; all && i < types->count; i++)
        all = routine->params[i].type == types->data[i];
    return all || str_equal(routine->head.signature, ddl_signature(d, types));
}

static Status find_routine(Ddl *d, AstObjectType type, const AstObject *name, const Object **out)
{
    Status st = OK;
    const char *noun = type == AST_OBJ_PROCEDURE   ? "procedure"
                       : type == AST_OBJ_AGGREGATE ? "aggregate"
                                                   : "function";
    const ClassObject *found = NULL;
    ClassObjects all;
    OidList types;

    TRY(ddl_argument_types(d, &name->args, &types));
    TRY(routine_find_visible(d->ctx, d->scope, d->bind, OBJECT_ROUTINE, &name->name, &all));
    for (uint32_t i = 0; i < all.count; i++) {
        if (name->args_given ? !has_types(d, (const Routine *)all.data[i], &types)
                             : !routine_is_type(&all.data[i]->object, type))
            continue;
        if (found && !str_equal(found->signature, all.data[i]->signature))
            FAIL(d->ctx, E_AMBIGUOUS_FUNCTION, "%s name \"%s\" is not unique", noun,
                 ddl_written_name(d, &name->name));
        found = found ? found : all.data[i];
    }
    if (found == NULL && !name->args_given)
        FAIL(d->ctx, E_UNDEFINED_FUNCTION, "could not find a %s named \"%s\"", noun,
             ddl_written_name(d, &name->name));
    if (found == NULL)
        FAIL(d->ctx, E_UNDEFINED_FUNCTION, "%s %s does not exist", noun,
             call_text(d, &name->name, &types));
    if (!routine_is_type(&found->object, type))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "%s is not %s %s", call_text(d, &name->name, &types),
             type == AST_OBJ_AGGREGATE ? "an" : "a", noun);
    *out = &found->object;
done:
    return st;
}

static const char *describe_with_types(Ddl *d, const Object *object)
{
    StrBuf *text = scope_new(d->scope, StrBuf);

    strbuf_init_in(text, d->scope);
    strbuf_printf(text, "%s ", ddl_kind_words(object->kind));
    definition_append_name(text, d->bind, object, true);
    return strbuf_c(text);
}

static Status duplicate_routine(Ddl *d, const Object *existing)
{
    return error_raise(d->ctx, E_DUPLICATE_FUNCTION,
                       existing->kind == OBJECT_OPERATOR
                           ? "operator %s already exists"
                           : "function \"%s\" already exists with same argument types",
                       existing->name.ptr);
}

const ClassCommands routine_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_FUNCTION) | AST_OBJ_BIT(AST_OBJ_PROCEDURE) |
             AST_OBJ_BIT(AST_OBJ_ROUTINE) | AST_OBJ_BIT(AST_OBJ_AGGREGATE),
    .find = find_routine,
    .describe = describe_with_types,
    .is_type = routine_is_type,
    .duplicate = duplicate_routine,
};

static Status find_operator(Ddl *d, AstObjectType type UNUSED, const AstObject *name,
                            const Object **out)
{
    Status st = OK;
    ClassObjects all;
    OidList types;

    TRY(ddl_argument_types(d, &name->args, &types));
    if (types.count == 2 && types.data[1] == OID_INVALID &&
        !(ast_is(d->statement, AST_DROP) && ((const AstDrop *)d->statement)->if_exists))
        FAIL(d->ctx, E_SYNTAX, "postfix operators are not supported");
    TRY(routine_find_visible(d->ctx, d->scope, d->bind, OBJECT_OPERATOR, &name->name, &all));
    for (uint32_t i = 0; i < all.count; i++) {
        *out = &all.data[i]->object;
        if (str_equal(all.data[i]->signature, ddl_signature(d, &types)))
            return OK;
    }
    FAIL(d->ctx, E_UNDEFINED_FUNCTION, "operator %s does not exist",
         ddl_written_name(d, &name->name));
done:
    return st;
}

const ClassCommands operator_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_OPERATOR),
    .find = find_operator,
    .describe = describe_with_types,
    .duplicate = duplicate_routine,
};

static Status find_cast(Ddl *d, AstObjectType type UNUSED, const AstObject *name,
                        const Object **out)
{
    Status st = OK;
    Oid source, target;

    TRY(ddl_declared_type(d, (const AstTypeName *)name->args.items[0], &source));
    TRY(ddl_declared_type(d, (const AstTypeName *)name->args.items[1], &target));
    *out = (const Object *)catalog_cast(d->catalog, d->scope, source, target);
    if (*out == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "cast from type %s to type %s does not exist",
             ddl_type_name(d, sql_type(source)), ddl_type_name(d, sql_type(target)));
done:
    return st;
}

static const char *describe_cast(Ddl *d, const Object *object)
{
    const UserCast *cast = (const UserCast *)object;

    return scope_printf(d->scope, "cast from %s to %s", ddl_type_name(d, sql_type(cast->source)),
                        ddl_type_name(d, sql_type(cast->target)));
}

const ClassCommands cast_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_CAST),
    .find = find_cast,
    .describe = describe_cast,
};

static Status find_trigger(Ddl *d, AstObjectType type UNUSED, const AstObject *name,
                           const Object **out)
{
    Status st = OK;
    const Object *relation;

    if (name->name.schema.ptr)
        TRY(ddl_find_schema(d, name->name.schema, &(const Schema *){0}));
    TRY(ddl_open(d, &name->name, (OpenSpec){.lock = TABLE_ACCESS_EXCLUSIVE}, &relation));
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, relation->oid);
    for (uint32_t i = 0; i < all.count; i++) {
        *out = &all.data[i]->object;
        if (str_equal((*out)->name, name->member))
            return OK;
    }
    FAIL(d->ctx, E_UNDEFINED_OBJECT, "trigger \"%s\" for table \"%s\" does not exist",
         name->member.ptr, relation->name.ptr);
done:
    return st;
}

static const Object *parent_of(const Ddl *d, const Object *object)
{
    return catalog_by_oid(d->catalog, ((const ClassObject *)object)->parent);
}

static const char *describe_trigger(Ddl *d, const Object *object)
{
    return scope_printf(d->scope, "trigger %s on %s", object->name.ptr,
                        ddl_describe(d, parent_of(d, object)));
}

static Status duplicate_trigger(Ddl *d, const Object *existing)
{
    return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                       "trigger \"%s\" for relation \"%s\" already exists", existing->name.ptr,
                       parent_of(d, existing)->name.ptr);
}

const ClassCommands trigger_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_TRIGGER),
    .find = find_trigger,
    .describe = describe_trigger,
    .duplicate = duplicate_trigger,
};
