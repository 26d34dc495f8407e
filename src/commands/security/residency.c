// SPDX-License-Identifier: Apache-2.0
//
// Keeps the rows of a pinned tenant in its regions. Unsharded tables are stored on every node of a
// cluster, so each table of such a tenant must be sharded with a `regions` option.
#include "commands/security/security_ddl.h"

#include "base/settings.h"
#include "catalog/partition/partition.h"
#include "catalog/security/tenant.h"
#include "catalog/table_layout.h"
#include "txn/remote.h"

static bool is_within(Str regions, const char *allowed)
{
    bool all_found = regions.len > 0;

    while (all_found && regions.len)
        all_found = regions_include(allowed, regions_next(&regions));
    return all_found;
}

void residency_place(Ddl *d, TableDraft *draft)
{
    Table *table = &draft->table;
    const char *regions = catalog_pinned_regions(d->catalog, table->object.database);
    TableLayout layout = table_layout(table->options);

    if (regions == NULL || layout.regions.len || layout.is_reference || layout.is_incremental ||
        draft->is_partitioned || !txn_can_shard(d->txn) ||
        catalog_is_temp(d->catalog, &table->object) ||
        catalog_partition_key(d->catalog, d->scope, table->object.oid))
        return;
    table->options = str_from(scope_printf(d->scope, "%.*s%sregions=%s", STR_ARGS(table->options),
                                           table->options.len ? "," : "", regions));
}

static bool check_table(void *arg, const Object *object)
{
    Ddl *d = arg;
    const Table *table = (const Table *)object;
    const char *regions = catalog_pinned_regions(d->catalog, object->database);
    TableLayout layout = table_layout(table->options);

    if (regions == NULL || catalog_is_temp(d->catalog, object) ||
        catalog_partition_key(d->catalog, d->scope, object->oid))
        return true;
    if (txn_can_shard(d->txn)
            ? relation_is_sharded(table->relation_id) && is_within(layout.regions, regions) &&
                  layout.multi_writer.len == 0
            : regions_include(regions, settings_string(d->bind->server_settings, SETTING_REGION)))
        return true;
    error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                "table \"%s\" would be stored outside its tenant's regions (%s)", object->name.ptr,
                regions);
    error_hint(d->ctx,
               txn_can_shard(d->txn)
                   ? "Give it the option \"regions\". Reference tables, multi-writer tables "
                     "and incremental views are stored on every node."
                   : "The server's setting \"region\" must be one of them.");
    return false;
}

static Status check_database(Ddl *d, Oid database)
{
    if (catalog_pinned_regions(d->catalog, database) == NULL)
        return OK;
    Oid own = catalog_look_at(d->catalog, database);
    catalog_each(d->catalog, OBJECT_TABLE, check_table, d);
    catalog_look_at(d->catalog, own);
    return d->ctx->error.status;
}

typedef struct TenantWalk {
    Ddl *d;
    Oid tenant;
} TenantWalk;

static bool check_if_owned(void *arg, const Object *database)
{
    TenantWalk *walk = arg;

    return catalog_tenant_of(walk->d->catalog, database->oid) != walk->tenant ||
           check_database(walk->d, database->oid) == OK;
}

Status ddl_check_tenant_residency(Ddl *d, Oid tenant)
{
    catalog_each(d->catalog, OBJECT_DATABASE, check_if_owned, &(TenantWalk){d, tenant});
    return d->ctx->error.status;
}

Status ddl_finish_residency(Ddl *d)
{
    Status st = OK;

    for (uint32_t i = 0; i < d->residents.count; i++) {
        const Object *object = catalog_by_oid(d->catalog, d->residents.data[i]);
        if (object && object->kind == OBJECT_DATABASE)
            TRY(check_database(d, object->oid));
        else if (object && !check_table(d, object))
            return d->ctx->error.status;
    }
done:
    return st;
}
