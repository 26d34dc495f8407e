// SPDX-License-Identifier: Apache-2.0
//
// The column of a policy is stored by its id, so it can be renamed.
// See policy.h.
#include "catalog/retention/policy.h"

#include "catalog/partition/partition.h"
#include "catalog/table_layout.h"

RetentionPolicy retention_policy(const Table *table)
{
    TableLayout layout = table_layout(table->options);
    uint32_t id;

    if (layout.expire_after.len == 0 || !table_layout_next_id(&layout.expire_column, &id))
        return (RetentionPolicy){0};
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return (RetentionPolicy){&table->columns[i], layout.expire_after};
    }
    return (RetentionPolicy){0};
}

RetentionPolicy retention_policy_in_force(const Catalog *catalog, Scope *scope, const Table *table)
{
    RetentionPolicy policy = {0};

    for (; table && !policy.column;
         table = catalog_partition_parent(catalog, scope, table->object.oid))
        policy = retention_policy(table);
    return policy;
}

ClassObjects retention_holds(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects triggers = catalog_parts(catalog, scope, OBJECT_TRIGGER, table), holds = {0};

    for (uint32_t i = 0; i < triggers.count; i++) {
        if (object_is_legal_hold(&triggers.data[i]->object))
            array_push(scope, &holds, triggers.data[i]);
    }
    return holds;
}
