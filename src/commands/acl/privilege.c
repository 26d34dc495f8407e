// SPDX-License-Identifier: Apache-2.0
//
// What a role must be or have for data definition, with PostgreSQL's errors. Superusers may do
// everything. One thread.
#include "commands/acl/privilege.h"

Status ddl_check_owner(Ddl *d, const Object *object)
{
    if (acl_has_role(d->catalog, d->bind->role, object->owner))
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be owner of %s %.*s",
                       ddl_kind_words(object->kind), STR_ARGS(object->name));
}

Status ddl_check_privilege(Ddl *d, const Object *object, uint32_t privileges)
{
    if ((privileges & ~acl_privileges(d->catalog, d->bind->role, object)) == 0)
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s",
                       ddl_kind_words(object->kind), STR_ARGS(object->name));
}

Status ddl_check_member(Ddl *d, const Role *role)
{
    if (acl_is_member(d->catalog, d->bind->role, role->object.oid))
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be member of role \"%.*s\"",
                       STR_ARGS(role->object.name));
}

Status ddl_check_usage(Ddl *d, const AstName *name)
{
    const Schema *schema = name->schema.ptr ? catalog_schema(d->catalog, name->schema) : NULL;

    return schema ? ddl_check_privilege(d, &schema->object, ACL_USAGE) : OK;
}

Status ddl_check_role_admin(Ddl *d, const Role *role, const char *verb)
{
    const Role *self = (const Role *)catalog_by_oid(d->catalog, d->bind->role);

    if (self && self->superuser)
        return OK;
    if (role->superuser)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to %s superusers",
                           verb);
    if (self == NULL || !self->create_role)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to %s role", verb);
    return OK;
}

Status ddl_put_owner(Ddl *d, const Object *object, Oid owner)
{
    Object head = *object;
    AclItem *items = scope_new_array(d->scope, AclItem, object->acl_count + 1);

    for (uint32_t i = 0; i < object->acl_count; i++) {
        items[i] = object->acl[i];
        if (items[i].grantee == object->owner)
            items[i].grantee = owner;
        if (items[i].grantor == object->owner)
            items[i].grantor = owner;
    }
    head.owner = owner;
    if (object->acl)
        head.acl = items;
    return ddl_put_head(d, object, &head);
}
