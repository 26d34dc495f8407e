// SPDX-License-Identifier: Apache-2.0
//
// DDL on large objects, which are stored outside the catalog.
// See large_ddl.h.
#include "commands/large/large_ddl.h"

#include "catalog/large/large_object.h"
#include "commands/class/class_ddl.h"
#include "commands/stored/used.h"

static LargeStore store_of(Ddl *d, Oid database)
{
    return (LargeStore){d->ctx, d->scope, d->txn, d->env->exec.snapshot, database};
}

static Status find(Ddl *d, AstObjectType type UNUSED, const AstObject *name, const Object **out)
{
    Status st = OK;
    LargeStore store = store_of(d, d->bind->database);
    LargeObject *object;
    Datum oid;

    TRY(type_input(d->ctx, d->scope, sql_type(OID_OID), name->name.name, d->bind->io, &oid));
    TRY(large_find(&store, (Oid)oid.int64, &object));
    *out = &object->head.object;
done:
    return st;
}

static Status put(Ddl *d, const ClassObject *object)
{
    LargeStore store = store_of(d, d->bind->database);
    Status st = ddl_hold_used(d, NULL, &object->object);

    return st == OK ? large_put(&store, (const LargeObject *)object) : st;
}

const ClassCommands large_object_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_LARGE_OBJECT), .find = find, .put = put};

static Status check_unused(const LargeStore *store, const LargeObject *large, void *arg)
{
    const Object *role = arg, *object = &large->head.object;
    bool owner = object->owner == role->oid, granted = false;

    for (uint32_t i = 0; i < object->acl_count; i++)
        granted |= object->acl[i].grantee == role->oid || object->acl[i].grantor == role->oid;
    if (!owner && !granted)
        return OK;
    error_raise(store->ctx, E_DEPENDENT_OBJECTS,
                "role \"%s\" cannot be dropped because some objects depend on it", role->name.ptr);
    error_detail(store->ctx, "%s large object %u", owner ? "owner of" : "privileges for",
                 object->oid);
    return E_DEPENDENT_OBJECTS;
}

Status ddl_check_large_objects(Ddl *d, const Role *role)
{
    LargeStore store = store_of(d, 0);
    Object head = role->object;

    return large_each(&store, check_unused, &head);
}

static Status drop(const LargeStore *store, const LargeObject *object, void *arg UNUSED)
{
    return large_remove(store, object);
}

Status ddl_drop_large_objects(Ddl *d, Oid database)
{
    LargeStore store = store_of(d, database);

    return large_each(&store, drop, NULL);
}

static Status copy(const LargeStore *store, const LargeObject *object, void *database)
{
    return large_copy(store, object, *(Oid *)database);
}

Status ddl_copy_large_objects(Ddl *d, Oid from, Oid to)
{
    LargeStore store = store_of(d, from);

    return large_each(&store, copy, &to);
}
