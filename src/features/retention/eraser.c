// SPDX-License-Identifier: Apache-2.0
//
// The file "erased" has a format byte and the last request that its directory has finished. It is
// not replicated, so a copy erases once more. A node finishes after its replicas of sets.
#include "features/retention/retention_int.h"

#include "audit/keys.h"
#include "base/memory.h"
#include "bucket/collect.h"
#include "bucket/member/member.h"
#include "features/iceberg/iceberg.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/node_state.h"

#define ERASED_PATH   "%s/erased"
#define ERASED_FORMAT 1u
#define RETRY_NS      INT64_C(5000000000)
#define POLL_NS       INT64_C(50000000)
#define REPUBLISH_NS  INT64_C(2000000000)

static Timestamp read_erased(Ctx *ctx, Scope *scope, const char *dir)
{
    ByteReader file = {0};

    if (files_read_all(ctx, scope, files_os(), scope_printf(scope, ERASED_PATH, dir), &file.rest) ==
        OK)
        return bytes_take_u8(&file) == ERASED_FORMAT ? bytes_take_u64(&file) : 0;
    error_clear(ctx); /* none yet */
    return 0;
}

/* A set that was founded anew under an id that the request names has never got the request, but its
   nodes wait for it. */
static void pass_to_sets(const Node *node, EraseRequest request)
{
    _Atomic Timestamp *sets = node_retention(node)->sets_requests;

    for (size_t i = 0; sets && i < request.sets.len; i++)
        sets[(uint8_t)request.sets.ptr[i]] = request.ts;
}

/* 0 until this replica has all commits before it (SHARD-1). */
static Timestamp passed_request(const Node *node)
{
    _Atomic Timestamp *home = node_retention(node)->home_request;
    Timestamp ts = home ? *home : 0;

    return storage_installed_ts(node->storage) > ts ? ts : 0;
}

static Status check_sets(Ctx *ctx, const Node *node, EraseRequest request, bool *are_done)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sets");
    bool is_here;

    *are_done = true;
    pass_to_sets(node, request); /* the erasure can begin before the slots are attached */
    for (size_t i = 0; i < request.sets.len; i++) {
        const char *dir =
            scope_printf(scope, "%s/" NODE_SETS_DIR "/%u", node->dir, (uint8_t)request.sets.ptr[i]);
        TRY(node_is_cluster_member(ctx, dir, &is_here));
        *are_done &= !is_here || read_erased(ctx, scope, dir) >= request.ts;
    }
done:
    scope_close(scope);
    return st;
}

/* What history and other branches still hold is in the report. */
static Status erase_in_store(Ctx *ctx, Bucket *bucket, Timestamp ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "erase");

    bucket_note_erased(bucket, ts);
    TRY(bucket_publish(ctx, bucket, false));
    if (!bucket_is_part(bucket))
        TRY(collect(ctx, scope, bucket_stores(bucket), (CollectOptions){.deletes = true},
                    &(Collection){0}));
done:
    scope_close(scope);
    return st;
}

/* A follower would rewrite every file onto its own disk, so it takes its leader's instead. That
   reopens the node and starts this job again. It may also come to lead meanwhile. */
static Status await_rebase(Ctx *ctx, Node *node, Timestamp ts, bool *is_erased)
{
    Status st = OK;

    *is_erased = false;
    if (!node->is_clustered || !bucket_is_in_use(node->bucket))
        return OK;
    node_retention(node)->wait = ERASE_REBASE;
    while (st == OK && !(*is_erased = member_is_erased(node->bucket, ts)) && node_is_replica(node))
        st = host_sleep_until(ctx, clock_mono_ns() + POLL_NS);
    return st;
}

/* In an object store, the replicas keep their Raft logs back to the newest checkpoint. Each cuts
   its log at a time of its own, so the leader publishes the commits that have come since the
   erasure. */
static Status await_raft_log(Ctx *ctx, Node *node, Timestamp ts)
{
    Status st = OK;
    int64_t publish_ns = clock_mono_ns() + REPUBLISH_NS;

    for (bool is_erased = !node->is_clustered; !is_erased;) {
        is_erased = node_retention(node)->raft_erased_ts >= ts;
        if ((is_erased || clock_mono_ns() >= publish_ns) && bucket_is_in_use(node->bucket) &&
            !node_is_replica(node)) {
            TRY(bucket_publish(ctx, node->bucket, false));
            publish_ns = clock_mono_ns() + REPUBLISH_NS;
        }
        if (!is_erased)
            TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    }
done:
    return st;
}

static Status erase(Ctx *ctx, Node *node, EraseRequest request)
{
    Status st = OK;
    Timestamp ts = request.ts;
    NodeRetention *state = node_retention(node);
    char *path = mem_printf(ERASED_PATH, node->dir);
    StrBuf file = {0};
    bool is_done;

    state->raft_wanted_ts = ts;
    TRY(await_rebase(ctx, node, ts, &is_done));
    if (!is_done)
        TRY(storage_erase(ctx, node->storage, MIN(ts, storage_installed_ts(node->storage)),
                          &state->wait));
    state->wait = ERASE_WORKING;
    TRY(iceberg_erase(ctx, node, ts));
    if (!is_done && bucket_is_in_use(node->bucket))
        TRY(erase_in_store(ctx, node->bucket, ts));
    state->wait = ERASE_RAFT_LOG;
    TRY(await_raft_log(ctx, node, ts));
    state->wait = ERASE_SHARDS;
    while ((st = check_sets(ctx, node, request, &is_done)) == OK && !is_done)
        TRY(host_sleep_until(ctx, clock_mono_ns() + POLL_NS));
    TRY(st);
    bytes_put_u8(&file, ERASED_FORMAT);
    bytes_put_u64(&file, ts);
    TRY(files_replace(ctx, files_os(), path, strbuf_str(&file)));
    state->erased_ts = ts;
done:
    state->wait = st == OK ? ERASE_REQUEST : ERASE_FAILED;
    strbuf_free(&file);
    mem_free(path);
    return st;
}

Status eraser_step(Job *job)
{
    EraseRequest request;
    Status st = erase_read_request(job->ctx, job->scope, job->node, &request);
    Timestamp passed_ts = passed_request(job->node);

    if (st == OK) {
        pass_to_sets(job->node, request);
        request.ts = MAX(request.ts, passed_ts);
    }
    if (st == OK && request.ts > node_retention(job->node)->erased_ts)
        st = erase(job->ctx, job->node, request);
    if (st != OK)
        job->rest_ns = RETRY_NS;
    return st;
}

bool eraser_is_needed(const Node *node)
{
    return node->dir && node->has_writers;
}

Status eraser_start(Job *job)
{
    Bucket *bucket = job->node->bucket;

    /* The file does not outlive the disk. */
    node_retention(job->node)->erased_ts = bucket && bucket_is_alone(bucket)
                                               ? bucket_status(bucket).erased_ts
                                               : read_erased(job->ctx, job->scope, job->node->dir);
    return OK;
}
