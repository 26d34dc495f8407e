// SPDX-License-Identifier: Apache-2.0
//
// Finds what a role owns or has privileges on, and drops, revokes or reassigns it.
// See owned.h.
#include "commands/acl/owned.h"

#include "catalog/acl.h"
#include "catalog/large/large_object.h"
#include "catalog/lookup.h"
#include "catalog/routine/routine.h"
#include "catalog/temporary.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/security/security_ddl.h"

typedef struct Owned {
    Ddl *d;
    Oid role;
    const Role *heir; /* NULL: drop */
    OidList found;
    DropSet *drops;
} Owned;

static bool is_grantee(const Object *object, Oid role)
{
    for (uint32_t i = 0; i < object->acl_count; i++) {
        if (object->acl[i].grantee == role)
            return true;
    }
    return false;
}

static bool collect(void *arg, const Object *object)
{
    Owned *owned = arg;

    if (object->owner == owned->role || (!owned->heir && (is_grantee(object, owned->role) ||
                                                          policy_names_role(object, owned->role))))
        array_push(owned->d->scope, &owned->found, object->oid);
    return true;
}

/* These are dropped together with their table. */
static bool is_part(const Object *object)
{
    return object->kind == OBJECT_INDEX ||
           (object->kind == OBJECT_SEQUENCE && ((const Sequence *)object)->owned_by_table) ||
           (object_class(object->kind) && ((const ClassObject *)object)->parent);
}

/* As in PostgreSQL, the heir of a relation or type needs no privilege on its schema. */
static bool passes_unchecked(const Object *object)
{
    return is_part(object) || object->kind == OBJECT_TABLE || object->kind == OBJECT_VIEW ||
           object->kind == OBJECT_SEQUENCE || object->kind == OBJECT_TYPE;
}

/* PostgreSQL's casts have no owner, so DROP OWNED drops one only as a dependent of a type or
   function. Otherwise it passes to the owner of one of its types. */
static Status disown_cast(const Owned *owned, const UserCast *cast)
{
    Ddl *d = owned->d;
    const Object *types[] = {catalog_type_object(d->catalog, cast->source),
                             catalog_type_object(d->catalog, cast->target)};
    Oid heir = OID_ROLE_POSTGRES;

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] && types[i]->owner == owned->role)
            return OK;
        if (types[i])
            heir = types[i]->owner;
    }
    ddl_permit(d, cast->head.object.oid);
    return ddl_put_owner(d, &cast->head.object, heir);
}

static Status change(Owned *owned, const Object *object)
{
    Status st = OK;
    Ddl *d = owned->d;

    if (policy_names_role(object, owned->role)) {
        TRY(ddl_policy_remove_role(d, object, owned->role));
    } else if (object->owner != owned->role) {
        if (!owned->heir && is_grantee(object, owned->role))
            TRY(ddl_revoke_role(d, object, owned->role));
        if (!owned->heir && object->kind == OBJECT_DEFAULT_ACL)
            TRY(ddl_prune_default_acl(d, object->oid));
    } else if (!owned->heir && object->kind == OBJECT_CAST) {
        TRY(disown_cast(owned, (const UserCast *)object));
    } else if (!owned->heir) {
        if (object->kind != OBJECT_DATABASE && !is_part(object))
            ddl_drop_add(owned->drops, object);
    } else if (object->kind != OBJECT_DEFAULT_ACL && object->kind != OBJECT_MAPPING) {
        if (!passes_unchecked(object))
            TRY(ddl_check_new_owner(d, object, owned->heir));
        ddl_permit(d, object->oid);
        TRY(ddl_put_owner(d, object, owned->heir->object.oid));
    }
done:
    return st;
}

static Status change_large(const LargeStore *store, const LargeObject *large, void *arg)
{
    Owned *owned = arg;

    if (!owned->heir && large->head.object.owner == owned->role)
        return large_remove(store, large);
    return change(owned, &large->head.object);
}

static Status change_all(Owned *owned)
{
    static const ObjectKind kinds[] = {OBJECT_DATABASE, OBJECT_SCHEMA,   OBJECT_TABLE,
                                       OBJECT_INDEX,    OBJECT_VIEW,     OBJECT_SEQUENCE,
                                       OBJECT_TYPE,     OBJECT_ANY_CLASS};
    Status st = OK;
    Ddl *d = owned->d;
    LargeStore store = {d->ctx, d->scope, d->txn, d->env->exec.snapshot, d->bind->database};
    ObjectList users = catalog_possible_users(d->catalog, d->scope, owned->role);

    owned->found.count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        object_list_each(&users, kinds[i], collect, owned);
    for (uint32_t i = 0; i < owned->found.count; i++) {
        Oid oid = owned->found.data[i];
        const Object *object = catalog_by_oid(d->catalog, oid);

        TRY(ddl_lock(d, oid,
                     object && object->owner == owned->role ? TABLE_ACCESS_EXCLUSIVE
                                                            : TABLE_SHARE_UPDATE_EXCLUSIVE));
        object = catalog_by_oid(d->catalog, oid);
        if (object)
            TRY(change(owned, object));
    }
    TRY(large_each(&store, change_large, owned));
    temp_disown(d->catalog, d->bind->database, owned->role);
done:
    return st;
}

static Status find_role(Ddl *d, const AstRole *ast, const char *verb, const Role **out)
{
    Status st = OK;

    TRY(ddl_find_role(d, ast, out));
    if (!acl_has_role(d->catalog, d->bind->role, (*out)->object.oid))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to %s objects", verb);
done:
    return st;
}

Status ddl_change_owned(Ddl *d, const AstExternal *ast)
{
    Status st = OK;
    Owned owned = {.d = d, .drops = ddl_drop_new(d, ast->cascade)};
    const char *verb = ast->role ? "reassign" : "drop";
    const Role *role;

    if (ast->role)
        TRY(find_role(d, ast->role, verb, &owned.heir));
    for (uint32_t i = 0; i < ast->items.count; i++) {
        TRY(find_role(d, (const AstRole *)ast->items.items[i], verb, &role));
        owned.role = role->object.oid;
        if (owned.role < OID_USER_MIN)
            FAIL(d->ctx, E_DEPENDENT_OBJECTS,
                 "cannot %s objects owned by role %.*s because they are required by the database "
                 "system",
                 verb, STR_ARGS(role->object.name));
        TRY(change_all(&owned));
    }
    TRY(ddl_drop_run(owned.drops));
done:
    return st;
}
