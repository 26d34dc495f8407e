// SPDX-License-Identifier: Apache-2.0
//
// A row of RELATION_SHARD_STATE names each pinned tenant whose rows may remain in the home group's
// files. It is written before the first of them moves. See residue.h.
#include "shard/balance/residue.h"

#include "catalog/partition/partition.h"
#include "catalog/security/tenant.h"
#include "session/own_session.h"

typedef struct ResidueKey {
    char prefix[8];
    Oid tenant;
} ResidueKey;
static_assert(sizeof(ResidueKey) == 12, "on disk");

typedef struct Tenants {
    Scope *scope;
    const Catalog *catalog;
    ARRAY(const Object *) pinned;
    Oid sought;
    bool has_unsharded;
} Tenants;

static Str key_of(ResidueKey *key, Oid tenant)
{
    *key = (ResidueKey){"residue", tenant};
    return str_make((const char *)key, sizeof *key);
}

static Status has_residue(Ctx *ctx, Storage *home, Oid tenant, bool *out)
{
    ResidueKey key;
    Timestamp ts;

    return storage_newest(ctx, home, RELATION_SHARD_STATE, key_of(&key, tenant), &ts, out);
}

static Status set_residue(Ctx *ctx, Storage *home, Oid tenant, bool remains)
{
    WriteSet *writes = writeset_new();
    ResidueKey key;
    Str at = key_of(&key, tenant);
    Status st = remains
                    ? writeset_put(ctx, writes, RELATION_SHARD_STATE, at, STR("\1"), TIMESTAMP_MAX)
                    : writeset_delete(ctx, writes, RELATION_SHARD_STATE, at, TIMESTAMP_MAX);

    if (st == OK)
        return rows_commit(ctx, home, writes);
    writeset_free(writes);
    return st;
}

static bool add_pinned(void *arg, const Object *role)
{
    Tenants *tenants = arg;

    if (tenant_limit_text(role, TENANT_REGIONS))
        array_push(tenants->scope, &tenants->pinned, role);
    return true;
}

static Tenants find_pinned(Scope *scope, Node *node)
{
    Tenants tenants = {.scope = scope, .catalog = catalog_open(node->catalogs, scope, 0, NULL)};

    catalog_each(tenants.catalog, OBJECT_ROLE, add_pinned, &tenants);
    return tenants;
}

static bool find_unsharded(void *arg, const Object *table)
{
    Tenants *tenants = arg;

    tenants->has_unsharded =
        !relation_is_sharded(((const Table *)table)->relation_id) &&
        catalog_tenant_of(tenants->catalog, table->database) == tenants->sought &&
        !catalog_partition_key(tenants->catalog, tenants->scope, table->oid);
    return !tenants->has_unsharded;
}

static bool has_unsharded(Tenants *tenants, Oid tenant)
{
    tenants->sought = tenant;
    tenants->has_unsharded = false;
    catalog_each(tenants->catalog, OBJECT_TABLE, find_unsharded, tenants);
    return tenants->has_unsharded;
}

Status residue_note(Ctx *ctx, Coordinator *coordinator, const Catalog *catalog, const Table *table)
{
    const Object *tenant =
        catalog_by_oid(catalog, catalog_tenant_of(catalog, table->object.database));

    if (!tenant || !tenant_limit_text(tenant, TENANT_REGIONS))
        return OK;
    return set_residue(ctx, coordinator->node->storage, tenant->oid, true);
}

typedef struct DatabaseSearch {
    const Catalog *catalog;
    Str name;
} DatabaseSearch;

/* A tenant's database may refuse sessions on this node. */
static bool find_database(void *arg, const Object *database)
{
    DatabaseSearch *search = arg;

    search->name = database->name;
    return catalog_tenant_of(search->catalog, database->oid) != 0;
}

/* The timeout lets shards move again while something holds the erasure up. */
static Status erase(Ctx *ctx, Node *node, const Catalog *catalog)
{
    OwnSession own = {.caller_cancel = ctx->cancel};
    DatabaseSearch database = {.catalog = catalog};

    catalog_each(catalog, OBJECT_DATABASE, find_database, &database);
    Status st = own_session_open(ctx, node, own_session_role(catalog), database.name,
                                 STR("sharding"), &(SessionSink){0}, &own);
    if (st != OK)
        return st;
    TRY(session_parameter(ctx, own.session, STR("statement_timeout"), STR("1h")));
    st = own_session_query(&own, "VACUUM (ERASE)");
    error_adopt(ctx, session_ctx(own.session));
done:
    session_close(own.session);
    return st;
}

Status residue_erase(Ctx *ctx, Scope *scope, Coordinator *coordinator)
{
    Status st = OK;
    Node *node = coordinator->node;
    Tenants tenants = find_pinned(scope, node);
    bool remains = false;

    for (uint32_t i = 0; i < tenants.pinned.count; i++) {
        Oid tenant = tenants.pinned.data[i]->oid;

        TRY(has_residue(ctx, node->storage, tenant, &remains));
        if (!remains || has_unsharded(&tenants, tenant))
            continue;
        TRY(erase(ctx, node, tenants.catalog));
        TRY(set_residue(ctx, node->storage, tenant, false));
    }
done:
    return st;
}

/* The tables are looked at before the rows, which are written first. */
const char *shard_vetoes_region(ShardService *service, Scope *scope, const char *region)
{
    Coordinator *coordinator = shard_borrow_node(service);
    const char *reason = NULL;
    Ctx ctx = {0};

    if (!coordinator)
        return "the database is not open";
    Scope *own = scope_open(NULL, "regions");
    Tenants tenants = find_pinned(own, coordinator->node);
    for (uint32_t i = 0; !reason && i < tenants.pinned.count; i++) {
        const Object *tenant = tenants.pinned.data[i];
        bool remains = false;

        if (regions_include(tenant_limit_text(tenant, TENANT_REGIONS), str_from(region)))
            continue;
        if (has_unsharded(&tenants, tenant->oid) ||
            has_residue(&ctx, coordinator->node->storage, tenant->oid, &remains) != OK || remains)
            reason = scope_printf(scope, "the rows of tenant \"%s\" have not all moved to shards",
                                  tenant->name.ptr);
    }
    scope_close(own);
    ctx_free(&ctx);
    shard_return_coordinator(service);
    return reason;
}
