// SPDX-License-Identifier: Apache-2.0
//
// Tenants and user attributes, which are properties of roles. A tenant is a role that names itself
// as its tenant and carries the limits. A database belongs to the tenant of its owner. Any thread.
#ifndef DBASPOT_CATALOG_SECURITY_TENANT_H
#define DBASPOT_CATALOG_SECURITY_TENANT_H

#include "catalog/property/property.h"

#define PROPERTY_TENANT "tenant" /* the oid of the role's tenant */
#define PROPERTY_LIMIT \
    "limit." /* of a tenant or resource group: a name of tenant_limits.def follows */
#define PROPERTY_ATTRIBUTE "attribute." /* the attribute's name follows */

/* A role's security label, and the keys of its JSON object. */
#define LABEL_PROVIDER   "dbaspot"
#define LABEL_TENANT     "tenant"
#define LABEL_MEMBERS    "members"
#define LABEL_LIMITS     "limits"
#define LABEL_ATTRIBUTES "attributes"
#define LABEL_MEMBER_OF  "member_of"
#define LABEL_GRANTED_TO "granted_to"
#define LABEL_REVOKED    "revoked_tokens"

#define TENANT_CPU_SHARE_DEFAULT 100

typedef enum TenantLimit {
#define TENANT_LIMIT(id, name, kind, of_groups) id,
#include "catalog/security/tenant_limits.def"
#undef TENANT_LIMIT
    TENANT_LIMITS_COUNT
} TenantLimit;

/* 0: none. */
Oid role_tenant(const Object *role);
/* Of a role or a database, by its oid; 0 also if the handle cannot see it. */
Oid catalog_tenant_of(const Catalog *catalog, Oid oid);
/* The stored text of a limit; NULL if it is not set. */
const char *tenant_limit_text(const Object *tenant, TenantLimit limit);
/* 0: not set. */
int64_t tenant_limit(const Object *tenant, TenantLimit limit);
uint32_t tenant_cpu_share(const Object *tenant);
/* The regions of the database's tenant, separated by blanks; NULL if it is not pinned. */
const char *catalog_pinned_regions(const Catalog *catalog, Oid database);
/* Takes the first region off such a list. */
Str regions_next(Str *list);
bool regions_include(const char *list, Str region);
/* Charges the transaction's storage quota for what a definition grows by. `before` is NULL for a
 * new one. */
Status tenant_charge_definition(Ctx *ctx, Txn *txn, const Object *before, const Object *after);
/* Whether a session of `tenant` sees a role, or a database whose owner is `role`. */
bool tenant_sees(Oid tenant, const Object *shared, const Object *role);
/* False if the handle's session belongs to a tenant and the database is not one of its own. */
bool catalog_shows_database(const Catalog *catalog, Oid database);
/* A session sees the attributes of its own role, and those that it may set. */
bool catalog_shows_attributes(const Catalog *catalog, const Object *role);
/* Whether the session sees the limits of the tenants that it sees. */
bool catalog_shows_limits(const Catalog *catalog);

Status view_pg_shseclabel(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_dbaspot_user_attributes(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_dbaspot_tenant_objects(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_dbaspot_tenants(Ctx *ctx, RowWriter *writer, const Catalog *catalog);

#endif
