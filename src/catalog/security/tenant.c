// SPDX-License-Identifier: Apache-2.0
//
// What a tenant sees, its limits, and the views of attributes and of tenants' objects.
// See tenant.h.
#include "catalog/security/tenant.h"

#include "catalog/acl.h"
#include "catalog/codec.h"
#include "txn/quota.h"

#include <stdlib.h>

/* A tenant at its quota can still revoke a privilege or change a password. */
#define SMALL_CHANGE_BYTES 512
#define SMALL_OBJECT_BYTES (1 << 20)

static const char *const limit_properties[] = {
#define TENANT_LIMIT(id, name, kind, of_groups) [id] = PROPERTY_LIMIT name,
#include "catalog/security/tenant_limits.def"
#undef TENANT_LIMIT
};

Oid role_tenant(const Object *role)
{
    const char *oid = role && role->properties.len ? property_get(role, PROPERTY_TENANT) : NULL;

    return oid ? (Oid)strtoul(oid, NULL, 10) : 0;
}

Oid catalog_tenant_of(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);

    return role_tenant(object && object->kind == OBJECT_DATABASE
                           ? catalog_by_oid(catalog, object->owner)
                           : object);
}

static int64_t stored_bytes(const Object *object)
{
    StrBuf row = {0};

    if (object)
        catalog_encode(&row, object);
    int64_t bytes = (int64_t)row.len;
    strbuf_free(&row);
    return bytes;
}

Status tenant_charge_definition(Ctx *ctx, Txn *txn, const Object *before, const Object *after)
{
    StorageQuota *quota = txn_quota(txn);
    int64_t bytes = quota ? stored_bytes(after) : 0;
    int64_t growth = quota ? bytes - stored_bytes(before) : 0;

    if (growth <= 0)
        return OK;
    if (!before || growth > SMALL_CHANGE_BYTES || bytes > SMALL_OBJECT_BYTES)
        return quota_charge(ctx, quota, growth);
    quota_count(quota, growth);
    return OK;
}

const char *tenant_limit_text(const Object *tenant, TenantLimit limit)
{
    return tenant ? property_get(tenant, limit_properties[limit]) : NULL;
}

int64_t tenant_limit(const Object *tenant, TenantLimit limit)
{
    const char *text = tenant_limit_text(tenant, limit);

    return text ? strtoll(text, NULL, 10) : 0;
}

uint32_t tenant_cpu_share(const Object *tenant)
{
    int64_t share = tenant_limit(tenant, TENANT_CPU_SHARE);

    return share ? (uint32_t)share : TENANT_CPU_SHARE_DEFAULT;
}

const char *catalog_pinned_regions(const Catalog *catalog, Oid database)
{
    Oid tenant = catalog_tenant_of(catalog, database);

    return tenant ? tenant_limit_text(catalog_by_oid(catalog, tenant), TENANT_REGIONS) : NULL;
}

Str regions_next(Str *list)
{
    const char *blank = list->len ? memchr(list->ptr, ' ', list->len) : NULL;
    Str region = {list->ptr, blank ? (size_t)(blank - list->ptr) : list->len};

    *list = blank ? (Str){blank + 1, list->len - region.len - 1} : (Str){0};
    return region;
}

bool regions_include(const char *list, Str region)
{
    for (Str rest = str_from(list); rest.len;) {
        if (str_equal(regions_next(&rest), region))
            return true;
    }
    return false;
}

bool tenant_sees(Oid tenant, const Object *shared, const Object *role)
{
    if (role_tenant(role) == tenant)
        return true;
    if (shared->kind == OBJECT_DATABASE)
        return shared->oid == OID_DATABASE_TEMPLATE0 || shared->oid == OID_DATABASE_TEMPLATE1;
    return ((const Role *)role)->superuser || role->oid == OID_ROLE_POSTGRES;
}

bool catalog_shows_database(const Catalog *catalog, Oid database)
{
    const SessionInfo *session = catalog_session(catalog);

    return session == NULL || session->tenant == 0 ||
           catalog_tenant_of(catalog, database) == session->tenant;
}

bool catalog_shows_attributes(const Catalog *catalog, const Object *role)
{
    Oid reader = catalog_session(catalog)->role, tenant = role_tenant(role);

    return acl_has_role(catalog, reader, role->oid) ||
           (tenant && acl_has_role(catalog, reader, tenant));
}

bool catalog_shows_limits(const Catalog *catalog)
{
    const SessionInfo *session = catalog_session(catalog);

    return session->tenant || acl_has_role(catalog, session->role, ROLE_READ_ALL_STATS);
}

// --- views --------------------------------------------------------------------------------------

static bool write_attributes(void *writer, const Object *role)
{
    Property attribute;

    if (!catalog_shows_attributes(writer_catalog(writer), role))
        return true;
    for (Str rest = role->properties; property_next(&rest, PROPERTY_ATTRIBUTE, &attribute);) {
        writer_text(writer, role->name);
        writer_c(writer, attribute.name);
        writer_c(writer, attribute.value);
        writer_end(writer);
    }
    return true;
}

Status view_dbaspot_user_attributes(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    catalog_each(catalog, OBJECT_ROLE, write_attributes, writer);
    return ctx->error.status;
}

static bool write_member(void *writer, const Object *object)
{
    const Catalog *catalog = writer_catalog(writer);
    const Object *tenant = catalog_by_oid(catalog, catalog_tenant_of(catalog, object->oid));

    if (tenant == NULL)
        return true;
    writer_text(writer, tenant->name);
    writer_c(writer, object->kind == OBJECT_ROLE ? "role" : "database");
    writer_text(writer, object->name);
    writer_end(writer);
    return true;
}

Status view_dbaspot_tenant_objects(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    catalog_each(catalog, OBJECT_DATABASE, write_member, writer);
    catalog_each(catalog, OBJECT_ROLE, write_member, writer);
    return ctx->error.status;
}
