// SPDX-License-Identifier: Apache-2.0
//
// A receiver that states no region is in none of a tenant's. Where tables may be created is decided
// by commands/security/residency.c. See residency.h.
#include "session/security/residency.h"

#include "catalog/acl.h"
#include "catalog/partition/partition.h"
#include "catalog/security/tenant.h"
#include "monitor/replication.h"
#include "session/session_int.h"
#include "txn/remote.h"

Str residency_receiver(const Session *session)
{
    return settings_string(session->settings, SETTING_RECEIVER_REGION);
}

static bool allows(const Object *tenant, Str region)
{
    const char *regions = tenant_limit_text(tenant, TENANT_REGIONS);

    return regions == NULL || regions_include(regions, region);
}

typedef struct TenantSearch {
    Str region;
    const Object *found;
} TenantSearch;

static bool find_objector(void *arg, const Object *role)
{
    TenantSearch *search = arg;

    if (!allows(role, search->region))
        search->found = role;
    return search->found == NULL;
}

/* The first tenant that does not allow the region; NULL if all do. */
static const Object *objector(const Catalog *catalog, Str region)
{
    TenantSearch search = {.region = region};

    catalog_each(catalog, OBJECT_ROLE, find_objector, &search);
    return search.found;
}

/* The message is complete without a hint, since standbys and subscribers report only it. */
static Status refuse(Ctx *ctx, Status status, const Object *tenant, const char *who, Str region)
{
    return error_raise(ctx, status, "tenant \"%s\" is pinned to regions (%s), but %s %s%.*s%s",
                       tenant->name.ptr, tenant_limit_text(tenant, TENANT_REGIONS), who,
                       region.len ? "is in region \"" : "states no region", STR_ARGS(region),
                       region.len ? "\"" : "");
}

static Status check_receiver(Ctx *ctx, const Object *tenant, Str region)
{
    if (allows(tenant, region))
        return OK;
    Status st = refuse(ctx, E_INSUFFICIENT_PRIVILEGE, tenant, "the receiver", region);
    error_hint(ctx, "A dbaspot server states its setting \"region\". Other receivers set "
                    "\"replication.region\".");
    return st;
}

static Status check_copy(Ctx *ctx, const Catalog *catalog, Str region, uint64_t *passed_version)
{
    uint64_t version = catalog_version(catalog) + 1;
    Status st =
        version == *passed_version ? OK : check_receiver(ctx, objector(catalog, region), region);

    if (st == OK)
        *passed_version = version;
    return st;
}

Status residency_check_copy(Ctx *ctx, const Session *session, uint64_t *passed_version)
{
    Scope *scope = scope_open(NULL, "residency");
    Status st = check_copy(ctx, catalog_open(session->node->catalogs, scope, 0, NULL),
                           residency_receiver(session), passed_version);

    scope_close(scope);
    return st;
}

static bool is_on_this_machine(const Session *session)
{
    Str address = session->options.client_address;

    return address.len == 0 || str_is(address, "::1") ||
           (address.len > 4 && memcmp(address.ptr, "127.", 4) == 0);
}

Status residency_check_backup(Ctx *ctx, const Session *session, uint64_t *passed_version)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "residency");
    const Catalog *catalog = catalog_open(session->node->catalogs, scope, 0, NULL);
    bool is_superuser = acl_is_superuser(catalog, session_role(session));
    Str region = residency_receiver(session);

    if (is_superuser && region.len == 0 && is_on_this_machine(session))
        region = settings_string(session->settings, SETTING_REGION);
    if (!is_superuser || !str_is(region, "any"))
        st = check_copy(ctx, catalog, region, passed_version);
    if (st != OK)
        error_hint(ctx, "Give the region of the backup's destination with --region. A superuser "
                        "can ignore the pins with --region any.");
    scope_close(scope);
    return st;
}

Status residency_check_stream(Ctx *ctx, const Session *session)
{
    Scope *scope = scope_open(NULL, "residency");
    const Catalog *catalog = catalog_open(session->node->catalogs, scope, 0, NULL);
    Status st =
        check_receiver(ctx, catalog_by_oid(catalog, catalog_tenant_of(catalog, session->database)),
                       residency_receiver(session));

    scope_close(scope);
    return st;
}

typedef struct TableSearch {
    const Catalog *catalog;
    Scope *scope;
    bool found;
} TableSearch;

/* Every node stores the unsharded tables. Shards follow their own option `regions`. */
static bool find_unsharded(void *arg, const Object *table)
{
    TableSearch *search = arg;

    search->found = !relation_is_sharded(((const Table *)table)->relation_id) &&
                    !catalog_partition_key(search->catalog, search->scope, table->oid);
    return !search->found;
}

Status residency_check_node(Ctx *ctx, const Session *session)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "residency");
    const Catalog *catalog = catalog_open(session->node->catalogs, scope, session->database, NULL);
    const Object *tenant = catalog_by_oid(catalog, catalog_tenant_of(catalog, session->database));
    Str region = settings_string(session->settings, SETTING_REGION);
    TableSearch search = {.catalog = catalog, .scope = scope};

    if (!allows(tenant, region))
        catalog_each(catalog, OBJECT_TABLE, find_unsharded, &search);
    if (search.found) {
        st = refuse(ctx, E_NOT_IN_PREREQUISITE_STATE, tenant, "this server", region);
        error_hint(ctx, "The data is intact. Correct the setting \"region\", or change the "
                        "tenant's limit \"regions\" from another database.");
    }
    scope_close(scope);
    return st;
}

Status residency_check_standbys(void *arg, Ctx *ctx)
{
    Status st = OK;
    const Session *session = arg;
    ReplicationMonitor *monitor = node_replication(session->node);

    mutex_lock(&monitor->streams_mutex);
    for (const ReplicationStream *at = monitor->streams; at && st == OK; at = at->next) {
        const Object *tenant = objector(session->catalog, at->region);
        if (tenant == NULL)
            continue;
        st = refuse(ctx, E_NOT_IN_PREREQUISITE_STATE, tenant, "a connected standby", at->region);
        error_detail(ctx, "Its slot is \"%s\".", at->slot);
        error_hint(ctx, "Stop the standby and delete its copy, or include its region.");
    }
    mutex_unlock(&monitor->streams_mutex);
    return st;
}
