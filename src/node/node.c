// SPDX-License-Identifier: Apache-2.0
//
// A node: one open database directory with its storage, transactions, catalog and worker pool, in
// the order in which they need each other. Thread-safe after node_open.
#include "node/node.h"

#include "audit/log.h"
#include "base/memory.h"
#include "bucket/bucket.h"
#include "catalog/replica.h"
#include "catalog/sequence.h"
#include "catalog/table_layout.h"
#include "exec/pool.h"
#include "exec/share/cpu_share.h"
#include "func/extension/extension.h"
#include "func/model/runtime.h"
#include "gpu/gpu.h"
#include "monitor/replication.h"
#include "node/audit_upkeep.h"
#include "node/node_int.h"
#include "node/piece.h"
#include "node/role.h"
#include "node/upgrade.h"
#include "notify/hub.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/kms/kms.h"
#include "os/sysinfo.h"
#include "session/node_state.h"
#include "session/security/tenancy.h"
#include "sql/sql.h"
#include "storage/export/retention.h"
#include "storage/export/timeline.h"
#include "storage/format.h"
#include "storage/remote_files.h"
#include "storage/replica/replica.h"
#include "txn/prepared.h"
#include "txn/replica.h"

static Timestamp horizon(void *arg)
{
    Node *node = arg;
    return txn_manager_horizon(atomic_load(&node->txns));
}

typedef struct TableSearch {
    RelationId relation;
    const Table *found;
    const Index *index; /* of that table, if the relation is not its own */
} TableSearch;

static bool is_other_table(void *arg, const Object *object)
{
    TableSearch *search = arg;
    const Table *table = (const Table *)object;

    if (table->relation_id == search->relation)
        search->found = table;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (index->relation_id == search->relation && index_has_files(index)) {
            search->found = table;
            search->index = index;
        }
    }
    return search->found == NULL;
}

/* What storage needs to lay a table's rows or an index's entries out in columns. */
static bool describe(void *arg, Scope *scope, RelationId relation, StorageTable *out)
{
    Node *node = arg;
    TableSearch search = {.relation = relation};

    rwlock_lock_read(&node->catalogs_lock);
    bool is_open = node->catalogs != NULL;
    if (node->catalogs)
        catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_TABLE, is_other_table,
                     &search);
    rwlock_unlock(&node->catalogs_lock);
    if (search.found == NULL)
        return is_open && piece_describe(node->storage, scope, relation, out);
    if (search.index)
        *out = index_in_columns(scope, node->storage, search.found, search.index);
    else
        *out = table_in_columns(scope, search.found);
    return true;
}

static Status open_bucket(Ctx *ctx, Node *node, const NodeOptions *options, KeyProvider keys)
{
    Status st = OK;

    if (!node->dir && bucket_is_configured(node->settings))
        FAIL(ctx, E_CONFIG_FILE,
             "object_store needs a data directory, for the recent log and the cache");
    if (!node->dir)
        return OK;
    TRY(bucket_open(ctx,
                    &(BucketOptions){.dir = node->dir,
                                     .settings = node->settings,
                                     .keys = keys,
                                     .read_only = options->read_only,
                                     .is_standby = options->replica,
                                     .on_miss = cpu_share_count_request,
                                     .member = options->member},
                    &node->bucket));
done:
    return st;
}

static Status open_storage(Ctx *ctx, Node *node, const NodeOptions *options)
{
    Status st = OK;
    StorageOptions storage = {
        .dir = node->dir,
        .memory_limit = node_memory_limit(node->settings),
        .budget = options->commons.budget,
        .cache_limit = (size_t)settings_int(node->settings, SETTING_CACHE_LIMIT),
        .row_file_limit = settings_int(node->settings, SETTING_ROW_FILE_LIMIT),
        .generation_bytes = (size_t)settings_int(node->settings, SETTING_DELTA_GENERATION_SIZE),
        .segment_bytes = (size_t)settings_int(node->settings, SETTING_LOG_SEGMENT_SIZE),
        .horizon = horizon,
        .horizon_arg = node,
        .describe = describe,
        .describe_arg = node,
        .group_rows = (uint32_t)settings_int(node->settings, SETTING_ROW_GROUP_ROWS),
        .retention_us = settings_int(node->settings, SETTING_VERSION_RETENTION) * 1000,
        .read_only = options->read_only,
        .replica = options->replica,
        .keys = kms_provider_from_settings(node->scope, node->settings),
    };

    gpu_configure(settings_string(node->settings, SETTING_GPU_DEVICE),
                  (uint64_t)settings_int(node->settings, SETTING_GPU_MEMORY_LIMIT));
    if (settings_int(node->settings, SETTING_GPU) != GPU_OFF) /* so that a cluster learns of it */
        gpu_device(settings_int(node->settings, SETTING_GPU) == GPU_FORCE);
    TRY(open_bucket(ctx, node, options, storage.keys));
    storage.remote = node->bucket ? bucket_remote(node->bucket) : NULL;
    if (node->bucket)
        storage.row_file_share_max =
            (uint64_t)settings_int(node->settings, SETTING_OBJECT_STORE_CACHE_SIZE) / 2;
    storage.replica |= node->bucket && bucket_is_alone(node->bucket);
    TRY(storage_open(ctx, &storage, &node->storage));
    if (options->served || options->embedded) /* a cluster does it when its upgrade is finalized */
        TRY(storage_raise_format(ctx, node->storage));
    if (node->bucket)
        TRY(bucket_use_storage(ctx, node->bucket, node->storage));
    else /* left by a move to an object store that did not finish */
        (void)retention_release(node->storage, REMOTE_SLOT);
done:
    return st;
}

/* A commit outside the Raft log would make this replica differ from the others. */
static Status refuse_cluster_member(Ctx *ctx, const char *dir, const DirectoryRole *role)
{
    bool is_member = false;

    if (node_is_cluster_member(ctx, dir, &is_member) != OK)
        error_clear(ctx); /* opening it reports what is wrong with the path */
    if (!is_member && !role->is_member)
        return OK;
    error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" belongs to a cluster node", dir);
    error_hint(ctx, "Start the server with --cluster-listen, or take the directory out of its "
                    "cluster with \"dbaspot cluster recover\".");
    return E_CONFIG_FILE;
}

/* Opens the storage in the role that its directory has. A standby's makes `options` a replica's. */
static Status open_in_role(Ctx *ctx, Node *node, NodeOptions *options)
{
    Status st = OK;
    bool is_for_users = options->served || options->embedded;
    DirectoryRole role;

    if (!node->dir || options->read_only || options->clustered)
        return open_storage(ctx, node, options);
    TRY((is_for_users ? node_role_find : role_read)(ctx, node->scope, node->dir, &role));
    TRY(refuse_cluster_member(ctx, node->dir, &role));
    if (role.is_standby && bucket_is_configured(node->settings))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "a standby cannot keep its data in an object store");
    options->replica |= role.is_standby;
    TRY(open_storage(ctx, node, options));
    if (is_for_users || role.is_stored)
        TRY(node_role_adopt(ctx, node, &role));
done:
    return st;
}

/* Before the storage's first own commit. */
static Status claim_timeline(Ctx *ctx, Node *node)
{
    Status st = timeline_claim(ctx, node->storage);

    return st == OK ? node_role_settle(ctx, node) : st;
}

static Status open_features(Ctx *ctx, Node *node)
{
    Status st = OK;

    features_register_all();
    for (uint32_t slot = 0; feature_at(slot); slot++) {
        if (feature_at(slot)->open_node)
            TRY(feature_at(slot)->open_node(ctx, node, &node->features[slot]));
    }
done:
    return st;
}

static void close_features(Node *node)
{
    for (uint32_t slot = 0; feature_at(slot); slot++) {
        if (node->features[slot] && feature_at(slot)->close_node)
            feature_at(slot)->close_node(node->features[slot]);
    }
}

static Status start_bucket(Ctx *ctx, Node *node)
{
    Status st = OK;

    for (uint32_t slot = 0; bucket_is_new_branch(node->bucket) && feature_at(slot); slot++) {
        if (feature_at(slot)->start_branch)
            TRY(feature_at(slot)->start_branch(ctx, node));
    }
    TRY(bucket_start(ctx, node->bucket));
done:
    return st;
}

int64_t node_sleep_us_max(Node *node)
{
    int64_t us = INT64_MAX;

    for (uint32_t slot = 0; feature_at(slot); slot++) {
        int64_t own_us =
            feature_at(slot)->sleep_us_max ? feature_at(slot)->sleep_us_max(node) : INT64_MAX;

        us = MIN(us, own_us);
    }
    return us;
}

static Status start_jobs(Ctx *ctx, Node *node, bool is_writable)
{
    Status st = OK;

    if (is_writable)
        TRY(jobs_start(ctx, node_upkeep(node)->jobs, WHEN_WRITABLE));
    TRY(jobs_start(ctx, node_upkeep(node)->jobs, WHEN_OPEN));
done:
    return st;
}

Status node_start_jobs(Ctx *ctx, Node *node)
{
    return start_jobs(ctx, node, node->has_writers && !storage_is_replica(node->storage));
}

static uint32_t count_threads(const Settings *settings)
{
    int64_t threads = settings_int(settings, SETTING_THREADS);

    return threads ? (uint32_t)threads : sysinfo_cores();
}

Status node_commons_open(Ctx *ctx, const Settings *settings, NodeCommons *out)
{
    out->budget = storage_budget_new();
    return exec_pool_open(ctx, count_threads(settings), &out->pool);
}

void node_commons_close(NodeCommons *commons)
{
    exec_pool_close(commons->pool);
    storage_budget_free(commons->budget);
}

Status node_open(Ctx *ctx, const NodeOptions *given, Node **out)
{
    Status st = OK;
    NodeOptions in_role = *given, *options = &in_role;
    Node *node = mem_alloc_zero(sizeof *node);
    TxnManager *txns = NULL;
    CatalogManager *catalogs = NULL;

    rwlock_init(&node->catalogs_lock);
    node->scope = scope_open(NULL, "node");
    mutex_init(&node->settings_mutex);
    node->replaced_settings = scope_open(NULL, "replaced settings");
    node->settings = options->settings ? settings_copy(options->settings) : settings_new();
    node->threads = count_threads(node->settings);
    node->dir = options->dir ? files_absolute(node->scope, options->dir) : NULL;
    node->temp_dir = node->dir ? scope_printf(node->scope, "%s/tmp", node->dir) : NULL;
    node->notify = notify_hub_new(node->scope);
    node->tenants = tenants_new(node->scope, node->threads);
    node->activity = activity_list_new();
    node->replication = replication_monitor_new(node->scope);
    node->usage = usage_stats_new(node->scope);
    node->configured_us = node->started_us = clock_wall_us() - EPOCH_2000_US;
    node->statements =
        statement_stats_new((uint32_t)settings_int(node->settings, SETTING_PG_STAT_STATEMENTS_MAX));
    node->is_embedded = options->embedded;
    node->is_clustered = options->clustered;
    node->has_writers =
        !options->read_only && (options->clustered || options->served || options->embedded);
    TRY(open_features(ctx, node));
    sql_set_evaluator(exec_evaluate);
    TRY(plugins_load(ctx, settings_string(node->settings, SETTING_PLUGINS)));
    runtime_attach(node->scope, settings_string(node->settings, SETTING_ONNXRUNTIME),
                   (size_t)settings_int(node->settings, SETTING_MODEL_MEMORY));
    TRY(open_in_role(ctx, node, options));
    if (!options->replica && !options->read_only)
        TRY(claim_timeline(ctx, node));
    TRY(txn_manager_open(ctx, node->storage, &txns));
    atomic_store(&node->txns, txns);
    TRY(catalog_manager_open(ctx, txns, node->storage, &catalogs));
    rwlock_lock_write(&node->catalogs_lock);
    node->catalogs = catalogs;
    rwlock_unlock(&node->catalogs_lock);
    if (options->commons.pool)
        node->pool = pool_share(options->commons.pool);
    else
        TRY(exec_pool_open(ctx, node->threads, &node->pool));
    TRY(audit_upkeep_open_log(ctx, node, options));
    if (!options->read_only && !options->replica)
        TRY(audit_upkeep_prepare(ctx, node));
    if (!options->read_only && !options->replica && !options->clustered)
        node_upgrade_indexes(node);
    if (node->bucket && bucket_is_alone(node->bucket))
        TRY(start_bucket(ctx, node));
    if (!options->served && !options->clustered)
        TRY(start_jobs(ctx, node, !options->read_only && !options->replica));
    *out = node;
done:
    if (st != OK)
        node_close(node);
    return st;
}

Status node_apply(Ctx *ctx, Node *node, const StreamRecord *record)
{
    WriteSet *set;
    Status st = storage_receive(ctx, node->storage, record, &set);

    return st == OK && set ? catalog_apply(ctx, node->catalogs, set, record->commit_ts) : st;
}

Status node_lead(Ctx *ctx, Node *node, Outbox *outbox)
{
    Status st = OK;

    TRY(storage_promote(ctx, node->storage, outbox));
    if (!outbox)
        TRY(claim_timeline(ctx, node));
    TRY(catalog_manager_promote(ctx, node->catalogs));
    TRY(audit_upkeep_prepare(ctx, node));
    TRY(txn_manager_promote(ctx, atomic_load(&node->txns))); /* sessions write from here on */
    TRY(jobs_start(ctx, node_upkeep(node)->jobs, WHEN_WRITABLE));
    prefetcher_warm(node);
done:
    return st;
}

Status node_promote(Ctx *ctx, Node *node)
{
    return node_lead(ctx, node, NULL);
}

Status node_quiesce(Ctx *ctx, Node *node)
{
    jobs_stop(node_upkeep(node)->jobs, WHEN_WRITABLE, true);
    Status st = sequences_release(ctx, node->catalogs);
    return st == OK ? storage_wait_durable(ctx, node->storage, storage_installed_ts(node->storage))
                    : st;
}

/* While the catalog can still tell what tables look like: what is new goes where it belongs. */
static void flush(Node *node)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (node->catalogs && (sequences_release(&ctx, node->catalogs) != OK ||
                           storage_checkpoint(&ctx, node->storage) != OK))
        error_clear(&ctx); /* the log has it */
    ctx_free(&ctx);
}

static int64_t next_wake_us(Node *node)
{
    int64_t us = node->bucket && bucket_is_alone(node->bucket) && node->catalogs
                     ? node_sleep_us_max(node)
                     : INT64_MAX;

    return us == INT64_MAX ? 0 : clock_wall_us() + us;
}

static Status close_node(Ctx *ctx, Node *node, bool flushes)
{
    Status st = OK;

    if (node == NULL)
        return OK;
    int64_t wake_us = next_wake_us(node);
    jobs_stop(node_upkeep(node)->jobs, WHEN_WRITABLE, flushes);
    jobs_stop(node_upkeep(node)->jobs, WHEN_OPEN, flushes);
    audit_log_close(node->audit);
    close_features(node);
    exec_pool_close(node->pool);
    if (flushes)
        flush(node);
    if (flushes && node->bucket)
        st = bucket_release(ctx, node->bucket, wake_us);
    bucket_stop(node->bucket);
    rwlock_lock_write(&node->catalogs_lock);
    CatalogManager *catalogs = node->catalogs;
    node->catalogs = NULL;
    rwlock_unlock(&node->catalogs_lock);
    catalog_manager_close(catalogs);
    /* Background threads ask for the horizon until storage is closed. */
    TxnManager *txns = atomic_exchange(&node->txns, NULL);
    if (txns)
        txn_forget_prepared(txns);
    if (flushes)
        storage_close(node->storage);
    else
        storage_close_fast(node->storage);
    txn_manager_close(txns);
    bucket_close(node->bucket);
    activity_list_free(node->activity);
    statement_stats_free(node->statements);
    settings_free(node->settings);
    scope_close(node->replaced_settings);
    rwlock_free(&node->catalogs_lock);
    mutex_free(&node->settings_mutex);
    scope_close(node->scope);
    mem_free(node);
    return st;
}

Status node_close_checked(Ctx *ctx, Node *node)
{
    return close_node(ctx, node, true);
}

static void close_quietly(Node *node, bool flushes)
{
    Ctx ctx = {0};

    if (close_node(&ctx, node, flushes) != OK)
        error_clear(&ctx); /* the next start with this directory goes on from here */
}

void node_close(Node *node)
{
    close_quietly(node, true);
}

void node_close_fast(Node *node)
{
    close_quietly(node, false);
}
