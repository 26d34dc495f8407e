// SPDX-License-Identifier: Apache-2.0
//
// Storage knows the size of each relation. The relations that all tenants share are scanned.
// See storage_use.h.
#include "monitor/storage_use.h"

#include "catalog/incremental/incremental.h"
#include "catalog/large/large_object.h"
#include "catalog/security/tenant.h"
#include "catalog/sync/versions.h"
#include "catalog/table_shards.h"
#include "storage/relation_bytes.h"
#include "txn/prepared.h"
#include "txn/remote.h"
#include "txn/replica.h"

/* What one measurement may read of the tenant's relations. */
#define READ_BYTES_MAX     (UINT64_C(64) << 20)
#define ROW_OVERHEAD_BYTES 24

typedef struct Measure {
    Ctx *ctx;
    Scope *scope;
    const Catalog *catalog;
    Txn *txn;
    const Snapshot *snapshot;
    Oid tenant;
    bool has_shards, has_versions, reads_shards;
    uint64_t readable_bytes;
    int64_t bytes;
} Measure;

static bool is_tenants(const Measure *m, const Object *object)
{
    return object && catalog_tenant_of(m->catalog, object->database ? object->database
                                                                    : object->oid) == m->tenant;
}

static Status add_live_row(void *bytes, Str key, Str row)
{
    *(uint64_t *)bytes += key.len + row.len + ROW_OVERHEAD_BYTES;
    return OK;
}

/* VACUUM removes deleted rows from a table that has files. */
static Status add_relation(Measure *m, RelationId relation)
{
    Status st = OK;
    Storage *storage = catalog_storage(m->catalog);
    uint64_t bytes = storage_relation_bytes(storage, relation), live = 0;

    if (bytes && bytes <= m->readable_bytes &&
        (m->reads_shards || !relation_is_sharded(relation)) &&
        storage_relation_columnar_rows(storage, relation) == 0) {
        m->readable_bytes -= bytes;
        st = sync_rows_scan(m->ctx, m->snapshot, relation, (KeyRange){0}, add_live_row, &live);
        bytes = MIN(bytes, live);
    }
    m->bytes += (int64_t)bytes;
    return st;
}

static Status add_relations(Measure *m, const Table *table)
{
    RelationId *relations, state = incremental_state_relation(&table->object);
    Status st = state ? add_relation(m, state) : OK;

    for (uint32_t i = table_relations(m->scope, table, &relations); st == OK && i-- > 0;)
        st = add_relation(m, relations[i]);
    return st;
}

// --- shared relations ---------------------------------------------------------------------------

static Status add_row(void *arg, Str key, Str row)
{
    ((Measure *)arg)->bytes += (int64_t)(key.len + row.len);
    return OK;
}

static Status add_row_of(Measure *m, Oid oid, Str key, Str row)
{
    return is_tenants(m, catalog_by_oid(m->catalog, oid)) ? add_row(m, key, row) : OK;
}

static Status add_definition(void *arg, Str key, Str row)
{
    return add_row_of(arg, __builtin_bswap32(bytes_take_u32(&(ByteReader){.rest = key})), key, row);
}

static Status add_hint(void *arg, Str key, Str row)
{
    return add_row_of(arg, sync_hint_table(row), key, row);
}

static Status add_prepared(void *arg, Str key, Str row)
{
    return add_row_of(arg, txn_prepared_database(row), key, row);
}

static Status add_large_object(const LargeStore *store UNUSED, const LargeObject *object, void *arg)
{
    ((Measure *)arg)->bytes += object->size;
    return OK;
}

static Status scan_all(Measure *m, RelationId relation, SyncRowVisitor visit)
{
    return sync_rows_scan(m->ctx, m->snapshot, relation, (KeyRange){0}, visit, m);
}

static Status add_sync_rows(Measure *m, SyncRowKind kind, Oid oid)
{
    return sync_rows_scan(m->ctx, m->snapshot, RELATION_SYNC, sync_row_range(m->scope, kind, oid),
                          add_row, m);
}

/* The catalog is large if it has models, and seldom changes. */
static Status add_definitions(Measure *m, StorageUse *use)
{
    Measure part = *m;

    mutex_lock(&use->mutex);
    bool is_known = use->catalog_version == catalog_version(m->catalog);
    part.bytes = is_known ? use->definitions_bytes : 0;
    mutex_unlock(&use->mutex);
    Status st = is_known ? OK : scan_all(&part, RELATION_CATALOG, add_definition);
    if (st != OK)
        return st;
    mutex_lock(&use->mutex);
    use->catalog_version = catalog_version(m->catalog);
    use->definitions_bytes = part.bytes;
    mutex_unlock(&use->mutex);
    m->bytes += part.bytes;
    return OK;
}

// --- the tenant's objects -----------------------------------------------------------------------

static bool find_shards(void *arg, const Object *table)
{
    Measure *m = arg;

    m->has_shards =
        relation_is_sharded(((const Table *)table)->relation_id) && is_tenants(m, table);
    return !m->has_shards;
}

static bool add_table(void *arg, const Object *table)
{
    static const SyncRowKind kinds[] = {SYNC_ROW_RECORD, SYNC_ROW_CONFLICT, SYNC_ROW_SHOWN,
                                        SYNC_ROW_UNDONE};
    Measure *m = arg;

    if (!is_tenants(m, table))
        return true;
    if (add_relations(m, (const Table *)table) != OK)
        return false;
    bool has_versions = table_is_versioned(table) || table_keeps_versions(table);
    m->has_versions |= has_versions;
    for (size_t i = 0; has_versions && i < ARRAY_COUNT(kinds); i++) {
        if (add_sync_rows(m, kinds[i], table->oid) != OK)
            return false;
    }
    return true;
}

static bool add_database(void *arg, const Object *database)
{
    Measure *m = arg;
    LargeStore store = {m->ctx, m->scope, m->txn, m->snapshot, database->oid};

    return !is_tenants(m, database) || (large_each(&store, add_large_object, m) == OK &&
                                        add_sync_rows(m, SYNC_ROW_SITE, database->oid) == OK);
}

Status storage_use_measure(Ctx *ctx, const MonitoredNode *node, StorageUse *use,
                           StorageQuestion question, int64_t *bytes)
{
    Status st = OK;
    Measure m = {.ctx = ctx, .scope = scope_open(NULL, "tenant storage"), .tenant = use->tenant};

    m.catalog = catalog_open(node->catalogs, m.scope, 0, NULL);
    TRY(txn_begin(ctx, node->txns, &(TxnOptions){.read_only = true}, &m.txn));
    catalog_each(m.catalog, OBJECT_TABLE, find_shards, &m);
    m.reads_shards = m.has_shards && question.asks_shards && !txn_manager_is_replica(node->txns);
    if (question.counts_rows && storage_may_forget_versions(node->storage))
        m.readable_bytes = READ_BYTES_MAX;
    if (m.reads_shards)
        TRY(txn_shard_command(ctx, m.txn, &(ShardCommand){.kind = SHARD_MEASURE}));
    TRY(txn_statement_begin(ctx, m.txn, false, &m.snapshot));
    /* Before the tables, into which their rows may move meanwhile. */
    TRY(scan_all(&m, RELATION_PREPARED, add_prepared));
    catalog_each(m.catalog, OBJECT_TABLE, add_table, &m);
    TRY(ctx->error.status);
    catalog_each(m.catalog, OBJECT_DATABASE, add_database, &m);
    TRY(ctx->error.status);
    if (m.has_versions)
        TRY(scan_all(&m, RELATION_HINTS, add_hint));
    TRY(add_definitions(&m, use));
    *bytes = m.bytes + use->temporary_bytes;
done:
    scope_close(m.scope);
    if (m.txn)
        txn_abort(m.txn);
    return st;
}

static bool add_temporary(void *arg, const Object *table)
{
    Measure *m = arg;

    return !catalog_is_temp(m->catalog, table) || add_relations(m, (const Table *)table) == OK;
}

int64_t storage_use_temporary(const Catalog *catalog)
{
    Measure m = {.scope = scope_open(NULL, "temporary storage"), .catalog = catalog};

    catalog_each(catalog, OBJECT_TABLE, add_temporary, &m);
    scope_close(m.scope);
    return m.bytes;
}
