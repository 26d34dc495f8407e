// SPDX-License-Identifier: Apache-2.0
//
// The view of a node's object store, and the jobs and functions that look after it.
// See serverless.def.
#include "features/serverless/serverless_int.h"

#include "bucket/collect.h"
#include "bucket/member/parts.h"
#include "bucket/share.h"
#include "catalog/retention/policy.h"
#include "exec/pool.h"
#include "features/cron/cron.h"
#include "features/retention/retention.h"
#include "os/clock.h"
#include "txn/delegated.h"

bool serverless_has_store(const Node *node)
{
    return node->bucket && node->has_writers && !bucket_is_part(node->bucket);
}

bool serverless_collects(const Node *node)
{
    return serverless_has_store(node) &&
           settings_int(node->settings, SETTING_OBJECT_STORE_COLLECT_INTERVAL) > 0;
}

Status serverless_allow_change(Session *session, const FuncCall *call)
{
    Ctx *ctx = call->ctx;

    if (session_is_read_only(session))
        return error_raise(ctx, E_READ_ONLY_TRANSACTION,
                           "cannot execute %s() in a read-only transaction", call->func->name);
    if (bucket_is_in_use(session_node(session)->bucket))
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "this server has no object store");
    error_hint(ctx, "Start it with --object-store.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

void serverless_write_time(RowWriter *writer, Timestamp ts)
{
    if (ts)
        writer_int(writer, (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US);
    else
        writer_null(writer);
}

Status store_write_view(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Bucket *bucket = session_node(session)->bucket;
    Ctx problem = {0};

    if (!bucket)
        return OK;
    BucketStatus status = bucket_status(bucket);
    const StoreCounts *counts = stores_counts(bucket_stores(bucket));
    const uint64_t numbers[] = {status.checkpoints_count, status.files_count, status.remote_bytes,
                                status.local_bytes,       status.cache_bytes, status.cache_hits,
                                status.cache_misses,      counts->requests,   counts->sent_bytes,
                                counts->received_bytes};
    writer_c(writer, bucket_url(bucket));
    writer_c(writer, bucket_branch(bucket));
    writer_c(writer, status.commits_to_store ? "store" : "disk");
    writer_int(writer, status.epoch);
    serverless_write_time(writer, status.stored_ts);
    serverless_write_time(writer, status.checkpoint_ts);
    serverless_write_time(writer, status.oldest_ts);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        writer_int(writer, (int64_t)numbers[i]);
    if (bucket_check_uploads(&problem, bucket) != OK)
        writer_c(writer, scope_strdup(writer_scope(writer), problem.error.message));
    else
        writer_null(writer);
    writer_end(writer);
    ctx_free(&problem);
    return OK;
}

static int64_t expiry_wake_us(Node *node)
{
    int64_t us = retention_feature.sleep_us_max(node);

    return us == INT64_MAX ? 0 : clock_wall_us() + us;
}

/* A gateway would merge the shards of a branch that may be meant for a cluster. */
static int64_t first_wake_us(Node *node, int64_t expiry_us)
{
    int64_t job_us = cron_next_run_us(node);

    if (txn_manager_has_shards(node->txns))
        return 0;
    return job_us == INT64_MAX || (expiry_us && expiry_us < job_us) ? expiry_us : job_us;
}

int64_t serverless_branch_wake_us(Node *node)
{
    return first_wake_us(node, expiry_wake_us(node));
}

static void offer_wake(Job *job)
{
    Node *node = job->node;
    NodeServerless *state = node_serverless(node);
    uint64_t version = catalog_version(catalog_open(node->catalogs, job->scope, 0, NULL));

    if (version != state->watched_version)
        state->wake_us = expiry_wake_us(node);
    state->watched_version = version;
    bucket_set_wake(node->bucket, first_wake_us(node, state->wake_us));
}

static bool look_for_hold(void *is_found, const Object *object)
{
    *(bool *)is_found = object_is_legal_hold(object);
    return !*(bool *)is_found;
}

static bool has_legal_holds(void *arg)
{
    Node *node = arg;
    NodeServerless *state = node_serverless(node);
    Scope *scope = scope_open(NULL, "legal holds");
    const Catalog *catalog = catalog_open(node->catalogs, scope, 0, NULL);

    if (catalog_version(catalog) != state->holds_version) {
        state->holds_version = catalog_version(catalog);
        state->has_legal_holds = false;
        catalog_each(catalog, OBJECT_TRIGGER, look_for_hold, &state->has_legal_holds);
    }
    scope_close(scope);
    return state->has_legal_holds;
}

Status store_watch_start(Job *job)
{
    bucket_watch_legal_holds(job->node->bucket, has_legal_holds, job->node);
    return OK;
}

Status store_watch_step(Job *job)
{
    Node *node = job->node;
    Status st = bucket_check_lost(job->ctx, node->bucket);

    if (st == OK && node->has_writers && !node_is_replica(node))
        offer_wake(job);
    if (st == OK)
        return bucket_check_uploads(job->ctx, node->bucket);
    if (st == E_LEADER_CHANGED) { /* the node is about to be reopened */
        error_clear(job->ctx);
        return OK;
    }
    if (node->is_served && !node->is_clustered) /* a cluster stops by itself */
        node->control.fail(node->control.arg, &job->ctx->error);
    return st;
}

static Status collect_now(Ctx *ctx, Node *node, int64_t *freed_bytes)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "collection");
    Collection found;

    TRY(bucket_expire(ctx, node->bucket));
    TRY(collect(ctx, scope, bucket_stores(node->bucket), (CollectOptions){.deletes = true},
                &found));
    *freed_bytes = (int64_t)found.garbage_bytes;
    for (uint32_t i = 0; i < found.branches.count; i++) {
        if (found.branches.data[i].group != bucket_group(node->bucket))
            continue;
        node_serverless(node)->live_bytes = (int64_t)found.branches.data[i].live;
        node_serverless(node)->history_bytes = (int64_t)found.branches.data[i].history;
        node_serverless(node)->own_bytes = (int64_t)found.branches.data[i].own;
    }
done:
    scope_close(scope);
    return st;
}

Status store_collect_step(Job *job)
{
    int64_t freed_bytes;

    return bucket_is_in_use(job->node->bucket) ? collect_now(job->ctx, job->node, &freed_bytes)
                                               : OK;
}

/* The variant says whether it first drops the history. */
Status store_collect(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Node *node = session_node(session);
    Status st = serverless_allow_change(session, call);

    exec_pool_wait_begin(node->pool);
    if (call->func->variant && st == OK)
        st = bucket_publish(call->ctx, node->bucket, true);
    if (call->func->variant && st == OK && node->is_clustered)
        st = parts_await_expiry(call->ctx, node->bucket);
    if (st == OK)
        st = collect_now(call->ctx, node, &out->int64);
    exec_pool_wait_end(node->pool);
    return st;
}
