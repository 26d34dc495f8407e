// SPDX-License-Identifier: Apache-2.0
//
// Describes a published table for its writers.
// See published.h.
#include "sql/plan/published.h"

#include "catalog/partition/partition.h"
#include "catalog/sync/versions.h"

Published *published_new(const Catalog *catalog, Scope *scope, const Table *table)
{
    PublishedIn list = table_memberships(catalog, scope, table);

    if (list.count == 0 && !table_is_versioned(&table->object))
        return NULL;
    const Table *stored = (const Table *)catalog_by_oid(catalog, table->object.oid);
    /* A rewrite fills another relation, and a partitioned table's rows are written by its leaves.
     */
    if ((stored && stored->relation_id != table->relation_id) ||
        catalog_partition_key(catalog, scope, table->object.oid))
        return NULL;
    Published *published = scope_new(scope, Published);
    bool *is_identity = scope_new_array(scope, bool, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        is_identity[i] = table_identity_has(table, &table->columns[i]);
    for (uint32_t i = 0; i < list.count; i++) {
        published->kinds |= list.data[i].publication->kinds;
        if (!publication_is_for_slots(list.data[i].publication))
            published->checked_kinds |= list.data[i].publication->kinds;
    }
    published->versioned = table_is_versioned(&table->object) ? table : NULL;
    published->memberships = list;
    published->shape = shape_encode(catalog, scope, table, &list);
    published->is_identity = is_identity;
    published->is_full = table_replica_identity(table) == 'f';
    published->has_identity = published->is_full || table_identity_index(table);
    return published;
}
