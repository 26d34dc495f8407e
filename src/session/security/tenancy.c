// SPDX-License-Identifier: Apache-2.0
//
// The entry of a tenant or resource group is made by its first session and stays until the node
// closes. Limits are read from the catalog at the start of each transaction. See tenancy.h.
#include "session/security/tenancy.h"

#include "catalog/acl.h"
#include "catalog/security/resource_group.h"
#include "monitor/activity_row.h"
#include "monitor/storage_use.h"
#include "session/feature/feature.h"
#include "session/session_int.h"
#include "txn/held_locks.h"
#include "txn/lock.h"

/* A queued statement looks this often for a cancel request, a new limit or a deadlock. */
#define QUEUE_POLL_NS       INT64_C(20000000)
/* A node does not see its statements' waits for locks on other nodes. */
#define CLUSTER_PATIENCE_NS INT64_C(30000000000)

typedef struct TenantUse {
    CpuAccount *cpu;
    Scope *memory; /* holds nothing, but pays for the data of the tenant's sessions */
    StatementQueue *queue;
    QuotaLedger ledger;
    StorageUse storage;
} TenantUse;

struct Tenants {
    Mutex mutex; /* guards the scope and the map */
    Scope *scope;
    U64Map *by_oid;
    CpuShares *shares;
    /* Sessions without a tenant or group are metered here, but only while others are in a group. */
    CpuAccount *ungrouped;
    _Atomic uint32_t grouped_count;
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
    tenants->ungrouped = cpu_account_new(tenants->scope, tenants->shares);
    cpu_account_set_share(tenants->ungrouped, TENANT_CPU_SHARE_DEFAULT);
    cpu_account_exempt(tenants->ungrouped);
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
        use->memory = scope_open(tenants->scope, "tenant or resource group");
        use->queue = statement_queue_new(tenants->scope);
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

GroupUse tenants_group_use(Node *node, Oid group)
{
    TenantUse *use = find_use(node->tenants, group);

    return (GroupUse){statement_queue_counts(use->queue), scope_data_bytes(use->memory),
                      cpu_account_used_ns(use->cpu)};
}

void tenancy_count_sent(const Session *session, size_t bytes)
{
    session->node->sent_bytes += (int64_t)bytes;
    if (session->tenancy.use)
        cpu_account_counts(session->tenancy.use->cpu)->sent_bytes += (int64_t)bytes;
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
    const Object *role = catalog_by_oid(catalog, self->group);

    cpu_account_set_share(self->cpu, tenant_cpu_share(role));
    self->memory_bytes = (size_t)tenant_limit(role, TENANT_MEMORY);
    scope_set_budget(self->shared->memory, self->memory_bytes);
    self->temp_bytes_max = tenant_limit(role, TENANT_TEMP_FILES);
    self->statements_max = (uint32_t)tenant_limit(role, TENANT_STATEMENTS);
    statement_queue_set_limit(self->shared->queue, self->statements_max);
    int64_t bytes_max = self->use ? tenant_limit(role, TENANT_STORAGE) : 0;
    self->storage.bytes_max = self->is_upkeep ? 2 * MIN(bytes_max, INT64_MAX / 2) : bytes_max;
}

/* `group` is a tenant, a resource group or 0. */
static void join(Session *session, Oid group)
{
    Tenancy *self = &session->tenancy;
    Tenants *tenants = session->node->tenants;

    if (group == self->group)
        return;
    if (self->use == NULL && (self->group == 0 || group == 0))
        tenants->grouped_count += group ? 1 : UINT32_MAX;
    self->group = group;
    self->shared = group ? find_use(tenants, group) : NULL;
    self->cpu = group ? self->shared->cpu : NULL;
    self->memory_bytes = 0;
    self->temp_bytes_max = 0;
    self->statements_max = 0;
    scope_set_payer(session->scope, group ? self->shared->memory : NULL);
}

/* It follows the role that has logged in, so neither SET ROLE nor a function can change it. */
static void find_resource_group(Session *session, const Catalog *catalog)
{
    Tenancy *self = &session->tenancy;

    if (self->catalog_version == catalog_version(catalog) || session->options.background)
        return;
    self->catalog_version = catalog_version(catalog);
    join(session, catalog_resource_group_of(catalog, session->login_role));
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
    session->tenancy.temp.usage = &session->usage.counters;
    if (tenant == 0) {
        find_resource_group(session, catalog);
        return OK;
    }
    session->tenancy.use = find_use(session->node->tenants, tenant);
    join(session, tenant);
    session->tenancy.storage = (StorageQuota){.ledger = &session->tenancy.use->ledger,
                                              .measure = measure_storage,
                                              .arg = session,
                                              .scope = scope_open(session->scope, "charges"),
                                              .mutex = MUTEX_INIT};
    take_limits(session, catalog);
    return OK;
}

void tenancy_begin(Session *session)
{
    Tenancy *self = &session->tenancy;
    const Tenants *tenants = session->node->tenants;

    if (self->use == NULL)
        find_resource_group(session, session->catalog);
    if (LIKELY(self->shared == NULL)) {
        self->cpu =
            tenants->grouped_count && !session->options.background ? tenants->ungrouped : NULL;
        return;
    }
    take_limits(session, session->catalog);
    if (self->storage.bytes_max)
        quota_begin(&self->storage, session->txn);
}

Oid tenancy_group(const Session *session)
{
    return session->tenancy.group;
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
    else
        join(session, 0);
}

TempSpace *tenancy_temp_space(Session *session)
{
    Tenancy *self = &session->tenancy;
    int64_t bytes_max = settings_int(session->settings, SETTING_TEMP_FILE_LIMIT);

    if (self->temp_bytes_max && (bytes_max < 0 || self->temp_bytes_max < bytes_max))
        bytes_max = self->temp_bytes_max;
    atomic_store_explicit(&self->temp.bytes_max, bytes_max, memory_order_relaxed);
    return &self->temp;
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

// --- concurrent statements ----------------------------------------------------------------------

/* These end a transaction, or do no work worth limiting. */
static bool skips_queue(const AstNode *statement)
{
    switch (statement->kind) {
    case AST_TRANSACTION:
    case AST_SET:
    case AST_SHOW:
    case AST_CLOSE:
    case AST_DEALLOCATE:
    case AST_DISCARD: return true;
    default: return false;
    }
}

static bool waits_for_lock(void *node, int32_t pid)
{
    return lock_wait_event(txn_manager_locks(((Node *)node)->txns), pid) != NULL;
}

static bool is_any(void *node UNUSED, int32_t pid UNUSED)
{
    return true;
}

/* Without this, a higher limit would wait for a running statement's end. */
static void refresh_queue_limit(Session *session)
{
    Scope *scope = scope_open(NULL, "queue limit");
    const Catalog *catalog = catalog_open(session->node->catalogs, scope, 0, NULL);
    int64_t limit =
        tenant_limit(catalog_by_oid(catalog, session->tenancy.group), TENANT_STATEMENTS);

    statement_queue_set_limit(session->tenancy.ticket.queue, (uint32_t)limit);
    scope_close(scope);
}

/* A running statement may be waiting for one of this session's locks, which the deadlock detector
   would never see. So for a session with locks, statements that wait for a lock do not count. */
static Status await_turn(Session *session)
{
    Status st = OK;
    QueueTicket *ticket = &session->tenancy.ticket;
    bool has_locks =
        advisory_holds_any(session->advisory) || (session->txn && txn_may_hold_locks(session->txn));
    int64_t overdue_ns =
        session->routing.context.enabled ? clock_mono_ns() + CLUSTER_PATIENCE_NS : INT64_MAX;

    activity_set_queued(session->activity, true);
    exec_pool_wait_begin(session->node->pool);
    while (!event_wait_until(&ticket->admitted, clock_mono_ns() + QUEUE_POLL_NS)) {
        TRY(ctx_check_cancel(&session->ctx));
        refresh_queue_limit(session);
        if (has_locks)
            statement_queue_pass(ticket, clock_mono_ns() < overdue_ns ? waits_for_lock : is_any,
                                 session->node);
    }
done:
    exec_pool_wait_end(session->node->pool);
    activity_set_queued(session->activity, false);
    return st;
}

Status tenancy_admit(Session *session, const AstNode *statement, bool on_pool)
{
    Tenancy *self = &session->tenancy;

    if (self->ticket.queue || session->options.background || skips_queue(statement))
        return OK;
    if (session->txn == NULL) { /* its transaction would take the limits too late */
        catalog_refresh(session->catalog);
        if (self->use == NULL)
            find_resource_group(session, session->catalog);
        if (self->shared)
            take_limits(session, session->catalog);
    }
    if (self->statements_max == 0 || statement_queue_enter(self->shared->queue, &self->ticket,
                                                           session->info.backend_pid, on_pool))
        return OK;
    return on_pool ? await_turn(session) : STATUS_TO_POOL;
}

void tenancy_end_statement(Tenancy *self)
{
    if (UNLIKELY(self->ticket.queue))
        statement_queue_leave(&self->ticket);
    atomic_store_explicit(&self->temp.written_bytes, 0, memory_order_relaxed);
    atomic_store_explicit(&self->temp.read_bytes, 0, memory_order_relaxed);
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
    int64_t sessions = 0, stored;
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
    writer_int(l->writer, tenant_cpu_share(role));
    if (regions)
        writer_c(l->writer, regions);
    else
        writer_null(l->writer);
    writer_int(l->writer, sessions);
    writer_int(l->writer, (int64_t)scope_data_bytes(use->memory));
    writer_int(l->writer, stored);
    writer_real(l->writer, (double)cpu_account_used_ns(use->cpu) / 1e9);
    writer_nonzero(l->writer, tenant_limit(role, TENANT_STATEMENTS));
    writer_nonzero(l->writer, tenant_limit(role, TENANT_TEMP_FILES));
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
