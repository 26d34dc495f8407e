// SPDX-License-Identifier: Apache-2.0
//
// Finds a role's group by a breadth-first search of its memberships.
// See resource_group.h.
#include "catalog/security/resource_group.h"

#include "base/array.h"
#include "base/map.h"

bool role_has_limits(const Object *role)
{
    Str rest = role->properties;
    Property limit;

    return property_next(&rest, PROPERTY_LIMIT, &limit);
}

bool role_is_resource_group(const Object *role)
{
    return role_has_limits(role) && role_tenant(role) == 0;
}

/* A role's creator gets a membership that only lets it administer the role. */
static bool gives_rights(const Membership *membership)
{
    return !membership->cannot_set || membership->inherit != INHERIT_NEVER;
}

Oid catalog_resource_group_of(const Catalog *catalog, Oid role)
{
    Scope *scope = scope_open(NULL, "memberships");
    U64Map *seen = u64map_new(scope);
    ARRAY(Oid) roles = {0};
    Oid group = 0;

    array_push(scope, &roles, role);
    for (uint32_t at = 0; group == 0 && at < roles.count;) {
        for (uint32_t level_end = roles.count; at < level_end; at++) {
            const Role *member = (const Role *)catalog_by_oid(catalog, roles.data[at]);

            if (member == NULL || u64map_get(seen, member->object.oid))
                continue;
            u64map_put(seen, member->object.oid, scope);
            if (role_is_resource_group(&member->object) && (!group || member->object.oid < group))
                group = member->object.oid;
            for (uint32_t i = 0; i < member->memberships_count; i++) {
                if (gives_rights(&member->memberships[i]))
                    array_push(scope, &roles, member->memberships[i].role);
            }
        }
    }
    scope_close(scope);
    return group;
}
