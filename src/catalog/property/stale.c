// SPDX-License-Identifier: Apache-2.0
//
// The mark is a property of the object, so replicas and backups have it too.
// shard/balance/contents.c sets it, and REINDEX or REFRESH clears it. See stale.h.
#include "catalog/property/stale.h"

#define PROPERTY_STALE "stale"

bool index_is_stale(const Index *index)
{
    return property_is_true(&index->object, PROPERTY_STALE);
}

Status index_set_stale(Ctx *ctx, Scope *scope, Catalog *catalog, Oid index, bool is_stale)
{
    const Index *before = (const Index *)catalog_by_oid(catalog, index);

    if (!before || index_is_stale(before) == is_stale)
        return OK;
    Index after = *before;
    property_set(scope, &after.object, "", (Property){PROPERTY_STALE, is_stale ? "true" : NULL});
    return catalog_put(ctx, catalog, &after.object);
}

Status index_check_fresh(Ctx *ctx, const Index *index)
{
    if (!index_is_stale(index))
        return OK;
    error_raise(ctx, E_CANNOT_CONNECT_NOW,
                "index \"%.*s\" has not been rebuilt since its shards were lost",
                (int)index->object.name.len, index->object.name.ptr);
    error_hint(ctx,
               "REINDEX (REPAIR) rebuilds it. During a repair, \"dbaspot cluster status\" shows "
               "what that waits for.");
    return E_CANNOT_CONNECT_NOW;
}

bool table_is_stale(const Table *table)
{
    return property_is_true(&table->object, PROPERTY_STALE);
}

Status table_set_stale(Ctx *ctx, Scope *scope, Catalog *catalog, Oid table, bool is_stale)
{
    const Table *before = (const Table *)catalog_by_oid(catalog, table);

    if (!before || table_is_stale(before) == is_stale)
        return OK;
    Table after = *before;
    property_set(scope, &after.object, "", (Property){PROPERTY_STALE, is_stale ? "true" : NULL});
    return catalog_put(ctx, catalog, &after.object);
}

Status view_check_fresh(Ctx *ctx, const Table *view)
{
    if (!table_is_stale(view))
        return OK;
    error_raise(ctx, E_CANNOT_CONNECT_NOW,
                "materialized view \"%.*s\" has not been refreshed since shards were lost",
                (int)view->object.name.len, view->object.name.ptr);
    error_hint(ctx, "REFRESH MATERIALIZED VIEW computes it again. During a repair, \"dbaspot "
                    "cluster status\" shows what that waits for.");
    return E_CANNOT_CONNECT_NOW;
}

Status view_check_populated(Ctx *ctx, const Table *table)
{
    if (!table->definition || table->definition->populated)
        return OK;
    Status st =
        error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "materialized view \"%s\" has not been populated", table->object.name.ptr);
    error_hint(ctx, "Use the REFRESH MATERIALIZED VIEW command.");
    return st;
}
