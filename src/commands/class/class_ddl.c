// SPDX-License-Identifier: Apache-2.0
//
// Finds, locks and stores class objects for the generic DDL statements and for each class's CREATE.
// See class_ddl.h.
#include "commands/class/class_ddl.h"

#include "commands/acl/privilege.h"

static const struct {
    ObjectKind kind;
    const ClassCommands *commands;
} classes[] = {
#define OBJECT_CLASS(kind, number, descriptor, commands) {kind, &(commands)},
#include "catalog/class/classes.def"
#undef OBJECT_CLASS
    {0},
};
static_assert(AST_OBJ_COUNT <= 64, "object types are bits of ClassCommands.types");

const ClassCommands *ddl_class_commands(ObjectKind kind)
{
    size_t i = 0;

    while (classes[i].kind && classes[i].kind != kind)
        i++;
    return classes[i].commands;
}

ObjectKind ddl_class_kind(AstObjectType type)
{
    size_t i = 0;

    while (classes[i].kind && !(classes[i].commands->types & AST_OBJ_BIT(type)))
        i++;
    return classes[i].kind;
}

static Status find_by_name(Ddl *d, AstObjectType type, const AstObject *ast, const Object **out)
{
    Status st = OK;
    ClassObject like = {.object = {.kind = ddl_class_kind(type), .name = ast->name.name}};
    const ObjectClass *class = object_class(like.object.kind);
    const Schema *schema;

    if (ast->name.schema.ptr) {
        TRY(ddl_find_schema(d, ast->name.schema, &schema));
        like.object.schema = schema->object.oid;
    }
    *out = (const Object *)catalog_same_identity(d->catalog, d->scope, &like);
    for (uint32_t i = 0; !*out && !ast->name.schema.ptr && i < d->bind->search_path_count; i++) {
        like.object.schema = d->bind->search_path[i];
        if (like.object.kind == OBJECT_STATISTICS &&
            like.object.schema == catalog_temp_schema(d->catalog))
            continue;
        *out = (const Object *)catalog_same_identity(d->catalog, d->scope, &like);
    }
    if (*out == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "%s \"%s\" does not exist", class->noun,
             ddl_written_name(d, &ast->name));
done:
    return st;
}

Status ddl_class_find(Ddl *d, AstObjectType type, const AstObject *name, bool missing_ok,
                      const Object **out)
{
    Status st = OK;
    const ClassCommands *commands = ddl_class_commands(ddl_class_kind(type));

    *out = NULL;
    TRY(ddl_check_usage(d, &name->name));
    st = (commands->find ? commands->find : find_by_name)(d, type, name, out);
    if (missing_ok && (st == E_UNDEFINED_OBJECT || st == E_UNDEFINED_FUNCTION ||
                       st == E_UNDEFINED_TABLE || st == E_INVALID_SCHEMA_NAME)) {
        const char *message = scope_strdup(d->scope, d->ctx->error.message);
        error_clear(d->ctx);
        ddl_notice(d, "00000", "%s, skipping", message);
        *out = NULL;
        return OK;
    }
done:
    return st;
}

static Status lock_existing(Ddl *d, Oid oid, TableLock mode)
{
    Status st = OK;

    TRY(ddl_lock(d, oid, mode));
    if (catalog_by_oid(d->catalog, oid) == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "object %u was concurrently dropped", oid);
done:
    return st;
}

Status ddl_class_lock(Ddl *d, const Object **object)
{
    Status st = OK;
    Oid oid = (*object)->oid, parent = ((const ClassObject *)*object)->parent;

    if (ddl_class_commands((*object)->kind)->put)
        return OK;
    if (parent)
        TRY(ddl_lock(d, parent, TABLE_ACCESS_EXCLUSIVE));
    TRY(lock_existing(d, oid, TABLE_ACCESS_EXCLUSIVE));
    *object = catalog_by_oid(d->catalog, oid);
done:
    return st;
}

Status ddl_class_open(Ddl *d, AstObjectType type, const AstObject *name, const Object **out)
{
    Status st = OK;

    TRY(ddl_class_find(d, type, name, false, out));
    TRY(ddl_check_permitted(d, *out));
    TRY(ddl_class_lock(d, out));
done:
    return st;
}

ClassObject ddl_class_new_part(Ddl *d, ObjectKind kind, const Object *parent, Str name)
{
    Oid schema = catalog_is_temp(d->catalog, parent) ? parent->schema : 0;
    ClassObject part = {.object = ddl_new_object(d, kind, schema, name), .parent = parent->oid};

    part.object.owner = 0;
    ddl_permit(d, part.object.oid);
    return part;
}

Status ddl_class_touch_parent(Ddl *d, const ClassObject *object)
{
    const Object *parent = catalog_by_oid(d->catalog, object->parent);

    if (parent == NULL)
        return OK;
    ddl_permit(d, parent->oid);
    return catalog_put(d->ctx, d->catalog, parent);
}

Status ddl_class_put(Ddl *d, const ClassObject *object)
{
    Status st = OK;
    const ClassCommands *commands = ddl_class_commands(object->object.kind);
    const ClassObject *other = catalog_same_identity(d->catalog, d->scope, object);

    if (commands->put)
        return commands->put(d, object);
    if (other && other->object.oid != object->object.oid && commands->duplicate)
        return commands->duplicate(d, &other->object);
    for (uint32_t i = 0; i < object->depends_count; i++) {
        TRY(lock_existing(d, object->depends[i].oid, TABLE_ACCESS_SHARE));
        const Object *used = catalog_by_oid(d->catalog, object->depends[i].oid);
        if (catalog_is_temp(d->catalog, used) && !catalog_is_temp(d->catalog, &object->object))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "a permanent %s cannot depend on temporary %s",
                 ddl_kind_words(object->object.kind), ddl_describe(d, used));
    }
    TRY(catalog_put(d->ctx, d->catalog, &object->object));
    TRY(ddl_class_touch_parent(d, object));
done:
    return st;
}
