// SPDX-License-Identifier: Apache-2.0
//
// A resource group is a role outside all tenants that has limits (tenant.h). They hold for its own
// sessions and those of its members together. Any thread.
#ifndef DBASPOT_CATALOG_SECURITY_RESOURCE_GROUP_H
#define DBASPOT_CATALOG_SECURITY_RESOURCE_GROUP_H

#include "catalog/security/tenant.h"

bool role_has_limits(const Object *role);
bool role_is_resource_group(const Object *role);
/* The group that is the fewest memberships away from the role, and of those the oldest; 0: none. */
Oid catalog_resource_group_of(const Catalog *catalog, Oid role);

#endif
