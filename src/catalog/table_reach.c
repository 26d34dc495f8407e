// SPDX-License-Identifier: Apache-2.0
//
// A partitioned table has no rows, so its partitions decide.
// See table_reach.h.
#include "catalog/table_reach.h"

#include "catalog/manager_int.h"
#include "catalog/partition/map.h"
#include "catalog/table_layout.h"
#include "txn/delegated.h"

bool catalog_has_shards(const Catalog *catalog)
{
    return txn_manager_has_shards(catalog_manager(catalog)->txns);
}

bool table_is_distributed(const Catalog *catalog, Oid table)
{
    const Object *object = catalog_by_oid(catalog, table);

    if (!object || object->kind != OBJECT_TABLE)
        return false;
    if (relation_is_sharded(((const Table *)object)->relation_id) ||
        table_layout(((const Table *)object)->options).is_reference)
        return true;
    Scope *scope = scope_open(NULL, "partitions");
    ClassObjects parts = {0};

    if (catalog_partition_key(catalog, scope, table))
        parts = catalog_partition_map(catalog, scope, table)->partitions;
    bool are_all = parts.count > 0;

    for (uint32_t i = 0; are_all && i < parts.count; i++)
        are_all = table_is_distributed(catalog, ((const Partition *)parts.data[i])->table);
    scope_close(scope);
    return are_all;
}
