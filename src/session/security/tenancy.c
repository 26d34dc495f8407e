// SPDX-License-Identifier: Apache-2.0
//
// A tenant's entry is made by its first session and stays until the node closes. Limits are read
// from the catalog at the start of each transaction. See tenancy.h.
#include "session/security/tenancy.h"

#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "monitor/activity_row.h"
#include "monitor/storage_use.h"
#include "session/feature/feature.h"
#include "session/session_int.h"

typedef struct TenantUse {
    CpuAccount *cpu;
    Scope *memory; /* holds nothing, but pays for the data of the tenant's sessions */
    QuotaLedger ledger;
    StorageUse storage;
} TenantUse;

struct Tenants {
    Mutex mutex; /* guards the scope and the map */
    Scope *scope;
    U64Map *by_oid;
    CpuShares *shares;
};

static void free_tenants(void *arg)
{
    Tenants *tenants = arg;

    scope_close(tenants->scope);
    mutex_free(&tenants->mutex);
}

Tenants *tenants_new(Scope *scope, uint32_t cores)
{
    Tenants *tenants = scope_new(scope, Tenants);

    mutex_init(&tenants->mutex);
    tenants->scope = scope_open(NULL, "tenants");
    tenants->by_oid = u64map_new(tenants->scope);
    tenants->shares = cpu_shares_new(tenants->scope, cores);
    scope_defer(scope, free_tenants, tenants);
    return tenants;
}

static TenantUse *find_use(Tenants *tenants, Oid tenant)
{
    mutex_lock(&tenants->mutex);
    TenantUse *use = u64map_get(tenants->by_oid, tenant);
    if (use == NULL) {
        use = scope_new(tenants->scope, TenantUse);
        use->storage = (StorageUse){.tenant = tenant, .mutex = MUTEX_INIT};
        use->cpu = cpu_account_new(tenants->scope, tenants->shares);
        use->memory = scope_open(tenants->scope, "tenant");
        u64map_put(tenants->by_oid, tenant, use);
    }
    mutex_unlock(&tenants->mutex);
    return use;
}

TenantMeter tenants_counts(Node *node, Oid tenant)
{
    TenantUse *use = find_use(node->tenants, tenant);
    const AccountCounts *counts = cpu_account_counts(use->cpu);

    return (TenantMeter){cpu_account_used_ns(use->cpu), counts->sent_bytes, counts->store_requests,
                         -1};
}

Status tenants_meter(Ctx *ctx, Node *node, Oid tenant, TenantMeter *out)
{
    TenantUse *use = find_use(node->tenants, tenant);
    MonitoredNode monitored = node_monitored(node);

    *out = tenants_counts(node, tenant);
    return storage_use_measure(ctx, &monitored, &use->storage, (StorageQuestion){0},
                               &out->stored_bytes);
}

void tenancy_count_sent(const Session *session, size_t bytes)
{
    session->node->sent_bytes += (int64_t)bytes;
    if (session->tenancy.cpu)
        cpu_account_counts(session->tenancy.cpu)->sent_bytes += (int64_t)bytes;
}

// --- sessions -----------------------------------------------------------------------------------

static Status measure_storage(void *arg, Ctx *ctx, bool is_thorough, int64_t *bytes)
{
    Session *session = arg;
    StorageQuestion question = {.asks_shards = !session_is_on_loop(session),
                                .counts_rows = is_thorough};
    MonitoredNode node = node_monitored(session->node);

    return storage_use_measure(ctx, &node, &session->tenancy.use->storage, question, bytes);
}

static void take_limits(Session *session, const Catalog *catalog)
{
    Tenancy *self = &session->tenancy;
    const Object *tenant = catalog_by_oid(catalog, session->info.tenant);
    int64_t share = tenant_limit(tenant, TENANT_CPU_SHARE);

    cpu_account_set_share(self->cpu, share ? (uint32_t)share : TENANT_CPU_SHARE_DEFAULT);
    self->memory_bytes = (size_t)tenant_limit(tenant, TENANT_MEMORY);
    scope_set_budget(self->use->memory, self->memory_bytes);
    int64_t bytes_max = tenant_limit(tenant, TENANT_STORAGE);
    self->storage.bytes_max = self->is_upkeep ? 2 * MIN(bytes_max, INT64_MAX / 2) : bytes_max;
}

bool tenancy_hides_database(const Catalog *catalog, const Object *role, const Object *database)
{
    Oid tenant = role_tenant(role);

    return tenant && !tenant_sees(tenant, database, catalog_by_oid(catalog, database->owner));
}

Status tenancy_enter(Ctx *ctx, Session *session, const Catalog *catalog)
{
    Oid tenant = catalog_tenant_of(catalog, session->login_role);
    const Object *database = catalog_by_oid(catalog, session->database);

    if (database == NULL)
        return error_raise(ctx, E_INVALID_CATALOG_NAME, "database with OID %u does not exist",
                           session->database);
    if (catalog_tenant_of(catalog, database->oid) != tenant &&
        !acl_is_superuser(catalog, session->login_role))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for database \"%s\"",
                           database->name.ptr);
    session->info.tenant = tenant;
    if (tenant == 0)
        return OK;
    session->tenancy.use = find_use(session->node->tenants, tenant);
    session->tenancy.cpu = session->tenancy.use->cpu;
    session->tenancy.storage = (StorageQuota){.ledger = &session->tenancy.use->ledger,
                                              .measure = measure_storage,
                                              .arg = session,
                                              .scope = scope_open(session->scope, "charges"),
                                              .mutex = MUTEX_INIT};
    scope_set_payer(session->scope, session->tenancy.use->memory);
    take_limits(session, catalog);
    return OK;
}

void tenancy_begin(Session *session)
{
    take_limits(session, session->catalog);
    if (session->tenancy.storage.bytes_max)
        quota_begin(&session->tenancy.storage, session->txn);
}

static void note_temporary(Tenancy *self, int64_t bytes)
{
    self->use->storage.temporary_bytes += bytes - self->temporary_bytes;
    self->temporary_bytes = bytes;
}

void tenancy_end(Session *session, bool has_stored)
{
    if (has_stored && session->tenancy.storage.bytes_max && catalog_temp_schema(session->catalog))
        note_temporary(&session->tenancy, storage_use_temporary(session->catalog));
    quota_end(&session->tenancy.storage, has_stored);
}

void tenancy_leave(Session *session)
{
    quota_end(&session->tenancy.storage, false);
    if (session->tenancy.use)
        note_temporary(&session->tenancy, 0);
}

StorageQuota *tenancy_quota(Session *session)
{
    return session->tenancy.storage.bytes_max ? &session->tenancy.storage : NULL;
}

bool tenancy_limits_storage(const Session *session)
{
    return session->tenancy.use &&
           tenant_limit(catalog_by_oid(session->catalog, session->info.tenant), TENANT_STORAGE);
}

Status tenancy_check_large_objects(Ctx *ctx, const Session *session)
{
    if (session->tenancy.storage.bytes_max == 0 &&
        catalog_pinned_regions(session->catalog, session->database) == NULL)
        return OK;
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                "a tenant with a storage quota or regions cannot write large objects");
    error_hint(ctx, "Use a bytea column.");
    return E_FEATURE_NOT_SUPPORTED;
}

bool tenancy_shows_backend(const Session *asks, int32_t pid)
{
    uint32_t count;

    if (asks->info.tenant == 0)
        return true;
    Scope *scope = scope_open(NULL, "backend");
    MonitoredNode node = node_monitored(asks->node);
    const Datum *row = activity_list_rows(scope, &node, &(Datum){.int32 = pid}, &count);
    bool shows = count && catalog_shows_database(asks->catalog, (Oid)row[COLUMN_DATABASE].int64);
    scope_close(scope);
    return shows;
}

// --- dbaspot.tenants ----------------------------------------------------------------------------

typedef struct Listing {
    Session *session;
    MonitoredNode node;
    Ctx *ctx;
    RowWriter *writer;
    const Datum *sessions;
    uint32_t sessions_count;
} Listing;

static bool write_tenant(void *arg, const Object *role)
{
    const Listing *l = arg;
    const Catalog *catalog = l->session->catalog;
    int64_t share = tenant_limit(role, TENANT_CPU_SHARE), sessions = 0, stored;
    const char *regions = tenant_limit_text(role, TENANT_REGIONS);

    if (role_tenant(role) != role->oid || !catalog_shows_limits(catalog))
        return true;
    TenantUse *use = find_use(l->session->node->tenants, role->oid);
    int64_t limit = tenant_limit(role, TENANT_STORAGE);
    Status st = storage_use_measure(l->ctx, &l->node, &use->storage, (StorageQuestion){0}, &stored);
    if (st == OK && limit && stored > limit / 2)
        st = storage_use_measure(l->ctx, &l->node, &use->storage,
                                 (StorageQuestion){.counts_rows = true}, &stored);
    if (st != OK)
        return false;
    for (size_t i = 0; i < l->sessions_count; i++)
        sessions +=
            catalog_tenant_of(catalog, (Oid)l->sessions[i * COLUMNS_COUNT + COLUMN_ROLE].int64) ==
            role->oid;
    writer_text(l->writer, role->name);
    writer_nonzero(l->writer, tenant_limit(role, TENANT_CONNECTIONS));
    writer_nonzero(l->writer, tenant_limit(role, TENANT_MEMORY));
    writer_nonzero(l->writer, tenant_limit(role, TENANT_STORAGE));
    writer_int(l->writer, share ? share : TENANT_CPU_SHARE_DEFAULT);
    if (regions)
        writer_c(l->writer, regions);
    else
        writer_null(l->writer);
    writer_int(l->writer, sessions);
    writer_int(l->writer, (int64_t)scope_data_bytes(use->memory));
    writer_int(l->writer, stored);
    writer_real(l->writer, (double)cpu_account_used_ns(use->cpu) / 1e9);
    writer_end(l->writer);
    return true;
}

Status tenancy_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Listing listing = {
        .session = session, .node = node_monitored(session->node), .ctx = ctx, .writer = writer};

    if (session_is_on_loop(session))
        return STATUS_TO_POOL;

    listing.sessions = activity_list_rows(writer_scope(writer), &listing.node,
                                          &(Datum){.is_null = true}, &listing.sessions_count);
    catalog_each(session->catalog, OBJECT_ROLE, write_tenant, &listing);
    return ctx->error.status;
}
