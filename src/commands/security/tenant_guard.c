// SPDX-License-Identifier: Apache-2.0
//
// The rules that keep roles and databases inside their tenant. They are checked for every catalog
// change, so no statement can miss them.
#include "commands/security/security_ddl.h"

#include "catalog/security/resource_group.h"
#include "commands/acl/privilege.h"

void tenant_enrol(Scope *scope, Object *role, Oid tenant)
{
    property_set(scope, role, "",
                 (Property){PROPERTY_TENANT, tenant ? scope_printf(scope, "%u", tenant) : NULL});
}

/* Names are shared by all tenants, so a clash would reveal another tenant's object. */
static Status check_name(Ddl *d, Oid tenant, const Object *object)
{
    Str prefix = catalog_by_oid(d->catalog, tenant)->name, name = object->name;

    if (name.len >= prefix.len && memcmp(name.ptr, prefix.ptr, prefix.len) == 0 &&
        (name.len == prefix.len || name.ptr[prefix.len] == '_'))
        return OK;
    error_raise(d->ctx, E_INVALID_NAME, "the name of a %s of tenant \"%s\" must start with \"%s_\"",
                ddl_kind_words(object->kind), prefix.ptr, prefix.ptr);
    return E_INVALID_NAME;
}

/* These give nothing outside the databases and sessions that the member can see. */
static bool is_confined(Oid role)
{
    return role == ROLE_READ_ALL_DATA || role == ROLE_WRITE_ALL_DATA ||
           role == ROLE_READ_ALL_STATS || role == ROLE_SIGNAL_BACKEND || role == ROLE_MAINTAIN;
}

static Status check_memberships(Ddl *d, const Role *member)
{
    Oid tenant = role_tenant(&member->object);

    for (uint32_t i = 0; i < member->memberships_count; i++) {
        const Object *of = catalog_by_oid(d->catalog, member->memberships[i].role);
        if (of == NULL || role_tenant(of) == tenant || is_confined(of->oid))
            continue;
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "role \"%s\" cannot be a member of \"%s\", which is outside its tenant",
                           member->object.name.ptr, of->name.ptr);
    }
    return OK;
}

typedef struct MemberSearch {
    Oid role;
    const Object *found;
} MemberSearch;

static bool find_member(void *arg, const Object *object)
{
    MemberSearch *search = arg;
    const Role *role = (const Role *)object;

    for (uint32_t i = 0; i < role->memberships_count; i++) {
        if (role->memberships[i].role == search->role)
            search->found = object;
    }
    if (role_tenant(object) == search->role && object->oid != search->role)
        search->found = object;
    return search->found == NULL;
}

/* For a role that changes its tenant, and for a tenant that is dropped. */
static Status check_no_members(Ddl *d, const Object *role)
{
    MemberSearch search = {.role = role->oid};

    catalog_each(d->catalog, OBJECT_ROLE, find_member, &search);
    return search.found
               ? error_raise(d->ctx, E_DEPENDENT_OBJECTS, "role \"%s\" still belongs to \"%s\"",
                             search.found->name.ptr, role->name.ptr)
               : OK;
}

static Status check_role(Ddl *d, const Role *before, const Role *after)
{
    Status st = OK;
    const Object *any = after ? &after->object : &before->object;
    Oid tenant = role_tenant(any);
    bool is_tenant = tenant == any->oid;

    if (is_tenant && before && (!after || !str_equal(before->object.name, any->name))) {
        if (after || !ddl_current_role(d)->superuser)
            FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                 "a tenant cannot be renamed, and only a superuser can drop it");
        return check_no_members(d, any);
    }
    if (after == NULL)
        return OK;
    if (tenant && (after->superuser || after->replication))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "a role of a tenant cannot have SUPERUSER or REPLICATION");
    if (tenant && !is_tenant && role_has_limits(any))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "a role of a tenant cannot be a resource group");
    if (before && role_tenant(&before->object) != tenant)
        TRY(check_no_members(d, any));
    TRY(check_memberships(d, after));
done:
    return st;
}

/* CREATEROLE and ADMIN OPTION end at the tenant's boundary. */
static Status check_manager(Ddl *d, const Object *role)
{
    Oid tenant = role_tenant(role);
    const Role *manager = ddl_current_role(d);

    if (tenant == 0 || manager->superuser || role_tenant(&manager->object) == tenant)
        return OK;
    error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for role \"%s\"",
                role->name.ptr);
    error_detail(d->ctx, "Only its tenant and superusers can manage it.");
    return E_INSUFFICIENT_PRIVILEGE;
}

/* A database belongs to its owner's tenant, and a tenant's roles can be members of some predefined
   ones. */
static Status check_database(Ddl *d, Oid own, const Object *before, const Object *after)
{
    Oid tenant = before ? catalog_tenant_of(d->catalog, before->owner) : own;

    if (tenant == 0 || ddl_current_role(d)->superuser ||
        catalog_tenant_of(d->catalog, after->owner) == tenant)
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "the owner of database \"%s\" must be a role of its tenant",
                       after->name.ptr);
}

Status ddl_guard_tenants(Ddl *d, const Object *before, const Object *after)
{
    Status st = OK;
    const Object *any = after ? after : before;
    Oid own = d->bind->session ? d->bind->session->tenant : 0;

    if (any && (any->kind == OBJECT_TABLE || any->kind == OBJECT_DATABASE) && after)
        array_push(d->scope, &d->residents, any->oid);
    if (any == NULL || (any->kind != OBJECT_ROLE && any->kind != OBJECT_DATABASE))
        return OK;
    if (own && after && (before == NULL || !str_equal(before->name, after->name)))
        TRY(check_name(d, own, after));
    if (before && before->kind == OBJECT_ROLE)
        TRY(check_manager(d, before));
    if (after && after->kind == OBJECT_DATABASE)
        TRY(check_database(d, own, before, after));
    if (any->kind == OBJECT_ROLE)
        TRY(check_role(d, (const Role *)before, (const Role *)after));
done:
    return st;
}
