// SPDX-License-Identifier: Apache-2.0
//
// Metering. Each minute, and when it stops, a server writes what it has used today to
// usage/BRANCH/DAY-GROUP-RUN. The run is the epoch, or in a cluster a process's random number. The
// view adds up the records of the last days, with this run's as it is now. A crash loses at most
// the last minute. A branch's first server writes the tenants that it inherits to tenants/GROUP.
#include "features/serverless/serverless_int.h"

#include "bucket/format/usage.h"
#include "bucket/member/parts.h"
#include "bucket/share.h"
#include "bucket/stores.h"
#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "exec/pool.h"
#include "os/random.h"
#include "session/security/tenancy.h"

#include <stdlib.h>

#define ORIGINS_KEY     TENANTS_FOLDER "/%08x"
#define DAY_US          INT64_C(86400000000)
#define DAYS_SHOWN      93
#define EPOCH_2000_DAYS 10957

/* Of a tenant, or of the whole server. It stays when its tenant is dropped. */
typedef struct Account {
    int64_t baseline[USED_STORED_BYTES]; /* what to subtract from the sums that are measured */
    UsageRow row;                        /* as last measured */
} Account;

typedef struct UsageMeter {
    Scope *scope;
    int64_t opened_ns;
    uint32_t run; /* 0: the epoch */
    int32_t day;  /* that is being recorded */
    ARRAY(Account *) all;
    U64Map *accounts; /* by tenant */
} UsageMeter;

typedef struct Tenancies {
    Scope *scope;
    ARRAY(Oid) oids;
} Tenancies;

typedef struct Origins {
    Scope *scope;
    Stores *stores;
    U64Map *groups;    /* whose objects have been read */
    U64Map *inherited; /* a TenantOrigin, by group and tenant */
} Origins;

typedef struct Reading {
    Stores *stores;
    StoreNames keys;
    StrBuf *records;
} Reading;

/* The records of one day and tenant. */
typedef struct Total {
    UsageRow *row;
    int64_t measured_us[USED_FIELDS_COUNT]; /* of each level in the row */
} Total;

static int32_t today(void)
{
    return (int32_t)(clock_wall_us() / DAY_US);
}

UsageMeter *meter_new(Scope *scope)
{
    UsageMeter *meter = scope_new(scope, UsageMeter);

    *meter = (UsageMeter){
        .scope = scope_open(scope, "meter"), .opened_ns = clock_mono_ns(), .day = today()};
    meter->accounts = u64map_new(meter->scope);
    return meter;
}

/* --- measuring ------------------------------------------------------------------------------ */

static bool add_tenant(void *arg, const Object *role)
{
    Tenancies *found = arg;

    if (role_tenant(role) == role->oid)
        array_push(found->scope, &found->oids, role->oid);
    return true;
}

static bool has_all_files(const Node *node)
{
    return !node->is_clustered || parts_has_all_files(node->bucket);
}

/* The sums are those since the node opened. It fails only if it reads the database. */
static Status measure(Ctx *ctx, Scope *scope, Node *node, bool reads_database, UsageRows *out)
{
    Status st = OK;
    const NodeServerless *state = node_serverless(node);
    int64_t awake_ns = clock_mono_ns() - state->meter->opened_ns;
    Tenancies tenants = {.scope = scope};
    int64_t stored_bytes =
        has_all_files(node) ? (int64_t)bucket_current_bytes(node->bucket) : state->live_bytes;

    array_push(scope, out,
               (UsageRow){.values = {clock_processor_ns(), awake_ns, node->sent_bytes,
                                     (int64_t)stores_counts(bucket_stores(node->bucket))->requests,
                                     stored_bytes, state->history_bytes, state->own_bytes}});
    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_ROLE, add_tenant, &tenants);
    for (uint32_t i = 0; i < tenants.oids.count; i++) {
        TenantMeter used = tenants_counts(node, tenants.oids.data[i]);

        if (reads_database)
            TRY(tenants_meter(ctx, node, tenants.oids.data[i], &used));
        array_push(scope, out,
                   (UsageRow){.tenant = tenants.oids.data[i],
                              .values = {used.cpu_ns, awake_ns, used.sent_bytes,
                                         used.store_requests, used.stored_bytes, -1, -1}});
    }
done:
    return st;
}

static Account *account_locked(UsageMeter *meter, Oid tenant)
{
    Account *account = u64map_get(meter->accounts, tenant);

    if (!account) {
        u64map_put(meter->accounts, tenant, account = scope_new(meter->scope, Account));
        array_push(meter->scope, &meter->all, account);
    }
    return account;
}

/* This run's record of the day that is being recorded, and its key. */
static Status make_record(Ctx *ctx, Scope *scope, Node *node, bool reads_database, UsageRows *out,
                          const char **key)
{
    NodeServerless *state = node_serverless(node);
    UsageMeter *meter = state->meter;
    UsageRows measured = {0};

    mutex_lock(&state->mutex);
    Status st = measure(ctx, scope, node, reads_database, &measured);
    int64_t now_us = clock_wall_us();
    for (uint32_t i = 0; i < measured.count; i++) {
        Account *account = account_locked(meter, measured.data[i].tenant);

        account->row = measured.data[i];
        account->row.day = meter->day;
        for (UsageField field = 0; field < USED_STORED_BYTES; field++)
            account->row.values[field] -= account->baseline[field];
    }
    for (uint32_t i = 0; i < meter->all.count; i++) {
        UsageRow row = meter->all.data[i]->row;

        row.measured_us = now_us;
        if (row.day == meter->day)
            array_push(scope, out, row);
    }
    *key = scope_printf(scope, USAGE_FOLDER "/%s/%07d-%08x-%08x", bucket_branch(node->bucket),
                        meter->day, bucket_group(node->bucket),
                        meter->run ? meter->run : bucket_status(node->bucket).epoch);
    mutex_unlock(&state->mutex);
    return st;
}

static Status begin_run(Ctx *ctx, const Node *node, UsageCarry *carry)
{
    uint32_t run = 0;
    Status st = random_entropy(ctx, &run, sizeof run);

    carry->run = run | 1u << 31;
    carry->day = today();
    carry->cpu_ns = clock_processor_ns();
    carry->requests = (int64_t)stores_counts(bucket_stores(node->bucket))->requests;
    return st;
}

/* A cluster's node is reopened within its process, as for a rebase, and then continues its record.
   The node's counts begin at zero again, and those of the process go on. */
Status usage_start(Job *job)
{
    Status st = OK;
    NodeServerless *state = node_serverless(job->node);
    UsageCarry *carry = bucket_usage_carry(job->node->bucket);
    UsageRows rows = {0};

    if (!job->node->is_clustered)
        return OK;
    if (carry->run == 0)
        TRY(begin_run(job->ctx, job->node, carry));
    if (carry->record.len)
        TRY(usage_decode(job->ctx, job->lifetime, "usage", strbuf_str(&carry->record), &rows));
    mutex_lock(&state->mutex);
    state->meter->run = carry->run;
    state->meter->day = carry->day;
    for (uint32_t i = 0; i < rows.count; i++) {
        Account *account = account_locked(state->meter, rows.data[i].tenant);

        account->row = rows.data[i];
        for (UsageField field = 0; field < USED_STORED_BYTES; field++)
            account->baseline[field] = -rows.data[i].values[field];
    }
    account_locked(state->meter, 0)->baseline[USED_CPU_NS] = carry->cpu_ns;
    account_locked(state->meter, 0)->baseline[USED_REQUESTS] = carry->requests;
    mutex_unlock(&state->mutex);
done:
    return st;
}

Status usage_step(Job *job)
{
    Status st = OK;
    NodeServerless *state = node_serverless(job->node);
    UsageRows rows = {0};
    StrBuf bytes = {0};
    const char *key;

    if (bucket_group(job->node->bucket) == 0) /* its cluster has yet to move into the store */
        return OK;
    TRY(make_record(job->ctx, job->scope, job->node, true, &rows, &key));
    usage_encode(&bytes, &rows);
    TRY(stores_put(job->ctx, bucket_stores(job->node->bucket), key, strbuf_str(&bytes)));
    mutex_lock(&state->mutex);
    int32_t day = today();
    for (uint32_t i = 0; day > state->meter->day && i < rows.count; i++) {
        for (UsageField field = 0; field < USED_STORED_BYTES; field++)
            account_locked(state->meter, rows.data[i].tenant)->baseline[field] +=
                rows.data[i].values[field];
    }
    state->meter->day = MAX(state->meter->day, day);
    mutex_unlock(&state->mutex);
done:
    strbuf_free(&bytes);
    return st;
}

/* It waits for neither the store nor the database, so it delays no rebase and no election. */
static Status carry_over(Job *job)
{
    Status st = OK;
    NodeServerless *state = node_serverless(job->node);
    UsageCarry *carry = bucket_usage_carry(job->node->bucket);
    UsageRows rows = {0};
    const char *key;

    TRY(make_record(job->ctx, job->scope, job->node, false, &rows, &key));
    strbuf_clear(&carry->record);
    usage_encode(&carry->record, &rows);
    mutex_lock(&state->mutex);
    carry->day = state->meter->day;
    carry->cpu_ns = account_locked(state->meter, 0)->baseline[USED_CPU_NS];
    carry->requests = account_locked(state->meter, 0)->baseline[USED_REQUESTS];
    mutex_unlock(&state->mutex);
done:
    return st;
}

/* Its size stands while the branch sleeps, so it must include the last commits. A record is written
   before they are uploaded too, since that may take longer than a job has to finish. */
static Status save_last_record(Job *job)
{
    Bucket *bucket = job->node->bucket;
    uint64_t recorded_bytes = bucket_current_bytes(bucket);
    Status st = usage_step(job);

    if (st != OK || !has_all_files(job->node))
        return st;
    if (bucket_ship(job->ctx, bucket) != OK) {
        error_clear(job->ctx); /* releasing the branch reports it */
        return OK;
    }
    return bucket_current_bytes(bucket) == recorded_bytes ? OK : usage_step(job);
}

Status usage_finish(Job *job, bool saves)
{
    if (saves)
        return save_last_record(job);
    return job->node->is_clustered ? carry_over(job) : OK;
}

/* --- the origins of tenants ----------------------------------------------------------------- */

/* The object is missing if the group has inherited no tenant. */
static Status read_origins(Ctx *ctx, Origins *self, uint32_t group)
{
    Status st = OK;
    const char *key = scope_printf(self->scope, ORIGINS_KEY, group);
    TenantOrigins *found = scope_new(self->scope, TenantOrigins);
    StrBuf bytes = {0};
    StoreTag tag;

    TRY(stores_get_tagged(ctx, self->stores, key, &bytes, &tag));
    if (*tag.text)
        TRY(tenant_origins_decode(ctx, self->scope, key, strbuf_str(&bytes), found));
    u64map_put(self->groups, group, found);
    for (uint32_t i = 0; i < found->count; i++)
        u64map_put(self->inherited, (uint64_t)group << 32 | found->data[i].tenant, &found->data[i]);
done:
    strbuf_free(&bytes);
    return st;
}

static Origins origins_new(Scope *scope, const Node *node)
{
    return (Origins){scope, bucket_stores(node->bucket), u64map_new(scope), u64map_new(scope)};
}

static Status find_origin(Ctx *ctx, Origins *self, uint32_t group, Oid tenant, uint32_t *out)
{
    Status st = u64map_get(self->groups, group) ? OK : read_origins(ctx, self, group);
    const TenantOrigin *found = u64map_get(self->inherited, (uint64_t)group << 32 | tenant);

    *out = found ? found->origin : group;
    return st;
}

Status usage_start_branch(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "tenants");
    Origins known = origins_new(scope, node);
    Tenancies tenants = {.scope = scope};
    TenantOrigins inherited = {0};
    StrBuf bytes = {0};

    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_ROLE, add_tenant, &tenants);
    for (uint32_t i = 0; i < tenants.oids.count; i++) {
        TenantOrigin entry = {.tenant = tenants.oids.data[i]};

        TRY(find_origin(ctx, &known, bucket_source_group(node->bucket), entry.tenant,
                        &entry.origin));
        array_push(scope, &inherited, entry);
    }
    tenant_origins_encode(&bytes, &inherited);
    if (inherited.count)
        TRY(stores_put(ctx, known.stores,
                       scope_printf(scope, ORIGINS_KEY, bucket_group(node->bucket)),
                       strbuf_str(&bytes)));
done:
    strbuf_free(&bytes);
    scope_close(scope);
    return st;
}

/* --- the view ------------------------------------------------------------------------------- */

static Status fetch_record(Ctx *ctx, void *arg, uint32_t index)
{
    const Reading *self = arg;

    return stores_get(ctx, self->stores, self->keys.data[index], &self->records[index]);
}

/* A branch that is reset or created again gets a new group, where a tenant's oid may be another's.
   The origin stays 0 in the rows of the server, and of the tenants that own their oids here. */
static Status append_record(Ctx *ctx, Origins *origins, uint32_t own_group, const char *key,
                            Str bytes, UsageRows *out)
{
    Status st = OK;
    const char *dash = strchr(strrchr(key, '/'), '-');
    uint32_t group = dash ? (uint32_t)strtoul(dash + 1, NULL, 16) : 0, first = out->count;

    TRY(usage_decode(ctx, origins->scope, key, bytes, out));
    for (uint32_t i = first; group != own_group && i < out->count; i++) {
        UsageRow *row = &out->data[i];
        uint32_t origin, own_origin;

        if (row->tenant == 0)
            continue;
        TRY(find_origin(ctx, origins, group, row->tenant, &origin));
        TRY(find_origin(ctx, origins, own_group, row->tenant, &own_origin));
        row->origin = origin == own_origin ? 0 : origin;
    }
done:
    return st;
}

static Status read_rows(Ctx *ctx, Scope *scope, Node *node, UsageRows *out)
{
    Status st = OK;
    Reading reading = {.stores = bucket_stores(node->bucket)};
    Origins origins = origins_new(scope, node);
    const char *folder = scope_printf(scope, USAGE_FOLDER "/%s", bucket_branch(node->bucket));
    const char *first_key = scope_printf(scope, "%s/%07d", folder, MAX(today() - DAYS_SHOWN, 0)),
               *own_key;
    StoreObjects objects = {0};
    UsageRows own = {0};

    TRY(make_record(ctx, scope, node, true, &own, &own_key));
    TRY(stores_list(ctx, scope, reading.stores, folder, &objects));
    for (uint32_t i = 0; i < objects.count; i++) {
        const char *key = objects.data[i].key;

        if (strcmp(key, first_key) > 0 && strcmp(key, own_key) != 0)
            array_push(scope, &reading.keys, key);
    }
    reading.records = scope_new_array(scope, StrBuf, reading.keys.count + 1);
    for (uint32_t i = 0; i < reading.keys.count; i++)
        strbuf_init_in(&reading.records[i], scope);
    TRY(stores_each(ctx, reading.keys.count, fetch_record, &reading));
    for (uint32_t i = 0; i < reading.keys.count; i++)
        TRY(append_record(ctx, &origins, bucket_group(node->bucket), reading.keys.data[i],
                          strbuf_str(&reading.records[i]), out));
    for (uint32_t i = 0; i < own.count; i++) {
        own.data[i].measured_us = INT64_MAX; /* whatever the clocks of the others have said */
        array_push(scope, out, own.data[i]);
    }
done:
    return st;
}

static void add_row(Total *total, const UsageRow *row)
{
    int64_t *values = total->row->values;

    for (UsageField field = 0; field < USED_STORED_BYTES; field++)
        values[field] = (int64_t)((uint64_t)values[field] + (uint64_t)row->values[field]);
    for (UsageField field = USED_STORED_BYTES; field < USED_FIELDS_COUNT; field++) {
        bool is_later = values[field] < 0 || row->measured_us >= total->measured_us[field];

        if (row->values[field] >= 0 && is_later) {
            values[field] = row->values[field];
            total->measured_us[field] = row->measured_us;
        }
    }
}

/* Leaves one row for each day and tenant. Of a level, the last that is known counts. The times
   decide that, since the runs of a cluster's nodes overlap and are numbered at random. */
static void add_up(Scope *scope, UsageRows *rows)
{
    StrMap *totals = strmap_new(scope);
    uint32_t kept = 0;

    for (uint32_t i = 0; i < rows->count; i++) {
        UsageRow row = rows->data[i];
        const uint32_t fields[] = {(uint32_t)row.day, row.tenant, row.origin};
        Str key = str_make((const char *)fields, sizeof fields);
        Total *total = strmap_get(totals, key);

        if (total) {
            add_row(total, &row);
            continue;
        }
        strmap_put(totals, str_copy(scope, key), total = scope_new(scope, Total));
        total->row = &rows->data[kept++];
        *total->row = row;
        for (UsageField field = USED_STORED_BYTES; field < USED_FIELDS_COUNT; field++)
            total->measured_us[field] = row.measured_us;
    }
    rows->count = kept;
}

static void write_row(RowWriter *writer, const UsageRow *row)
{
    const Object *tenant = row->tenant ? catalog_by_oid(writer_catalog(writer), row->tenant) : NULL;

    writer_int(writer, row->day - EPOCH_2000_DAYS);
    if (row->tenant == 0)
        writer_null(writer);
    else if (row->origin)
        writer_c(writer, scope_printf(writer_scope(writer), "unknown (OID=%u, origin=%u)",
                                      row->tenant, row->origin));
    else if (tenant && tenant->kind == OBJECT_ROLE)
        writer_text(writer, tenant->name);
    else
        writer_c(writer, scope_printf(writer_scope(writer), "unknown (OID=%u)", row->tenant));
    writer_real(writer, (double)row->values[USED_CPU_NS] / 1e9);
    writer_real(writer, (double)row->values[USED_AWAKE_NS] / 1e9);
    for (UsageField field = USED_SENT_BYTES; field < USED_FIELDS_COUNT; field++) {
        if (row->values[field] >= 0)
            writer_int(writer, row->values[field]);
        else
            writer_null(writer);
    }
    writer_end(writer);
}

Status usage_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Node *node = session_node(session);
    Oid tenant = session_info(session)->tenant;
    UsageRows rows = {0};

    if (!node->bucket || (!tenant && !acl_has_privilege(session_catalog(session),
                                                        session_role(session), FOR_MONITOR)))
        return OK;
    if (session_is_on_loop(session))
        return STATUS_TO_POOL;
    exec_pool_wait_begin(node->pool);
    Status st = read_rows(ctx, writer_scope(writer), node, &rows);
    exec_pool_wait_end(node->pool);
    add_up(writer_scope(writer), &rows);
    for (uint32_t i = 0; st == OK && i < rows.count; i++) {
        if (!tenant || (rows.data[i].tenant == tenant && rows.data[i].origin == 0))
            write_row(writer, &rows.data[i]);
    }
    return st;
}
