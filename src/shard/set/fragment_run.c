// SPDX-License-Identifier: Apache-2.0
//
// A query fragment at a set's leader. It runs on a thread of its own and the node's worker pool,
// and pauses while its output waits to be fetched. It ends with its branch, and so does its outbox.
// One that is only tried ends before the branch does anything else, so it can read the branch's
// writes without a copy.
#include "exec/fragment/fragment.h"
#include "shard/set/lent_writes.h"
#include "shard/set/outboxes.h"
#include "shard/set/participant.h"
#include "txn/hidden.h"

#define QUEUED_BYTES_MAX ((size_t)4 << 20)
#define FETCH_BYTES_MIN  ((size_t)256 << 10)
/* A fetch returns this often, so that the coordinator notices a cancel. */
#define FETCH_NS         (20 * SHARD_MS_NS)

typedef struct FragmentRun {
    ShardService *service;
    Scope *scope;
    Ctx ctx;
    ExecEnv env;
    Str pieces, request;
    Thread thread;
    _Atomic bool is_cancelled, is_wanted; /* the second is the opposite of the first */
    uint64_t outbox_id;                   /* 0: it has none */
    bool is_tried;

    Mutex mutex; /* guards the rest */
    Condition changed;
    StrBuf queued;
    bool is_done;
} FragmentRun;

static Status put_output(void *arg, Ctx *ctx, Str output)
{
    FragmentRun *run = arg;

    mutex_lock(&run->mutex);
    while (run->queued.len >= QUEUED_BYTES_MAX && !run->is_cancelled)
        condition_wait(&run->changed, &run->mutex);
    strbuf_append_str(&run->queued, output);
    if (run->queued.len >= FETCH_BYTES_MIN)
        condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
    return ctx_check_cancel(ctx);
}

static uint64_t offer_outbox(void *arg, FragmentOutbox *outbox)
{
    FragmentRun *run = arg;

    run->outbox_id = outboxes_add(run->service->outboxes, outbox);
    return run->outbox_id;
}

static Status pull_chunk(void *arg, Ctx *ctx, const ChunkAddress *chunk, StrBuf *out)
{
    FragmentRun *run = arg;

    shard_failpoint(run->service, "chunk-wanted", &run->is_wanted);
    return outboxes_pull(ctx, run->service, chunk, &run->is_wanted, out);
}

static void run_main(void *arg)
{
    FragmentRun *run = arg;

    Status st = fragment_run(&run->ctx, run->scope, &run->env, run->pieces, run->request,
                             &(FragmentHost){put_output, offer_outbox, pull_chunk, run});
    if (st != OK) /* keeps the error that it has raised */
        error_raise(&run->ctx, E_INTERNAL, "a query fragment failed");
    mutex_lock(&run->mutex);
    run->is_done = true;
    condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
}

static void run_stop(FragmentRun *run)
{
    mutex_lock(&run->mutex);
    run->is_cancelled = true;
    run->is_wanted = false;
    condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
    thread_join(&run->thread);
}

static void run_free(FragmentRun *run)
{
    ctx_free(&run->ctx);
    strbuf_free(&run->queued);
    condition_free(&run->changed);
    mutex_free(&run->mutex);
    scope_close(run->scope);
}

void fragment_run_end(Branch *branch)
{
    FragmentRun *run = branch->fragment;

    if (!run)
        return;
    run_stop(run);
    if (run->outbox_id)
        outboxes_remove(run->service->outboxes, run->outbox_id);
    branch->fragment = NULL;
    branch->participant->service->fragments_count--;
    branch->participant->leader->fragments--;
    run_free(run);
}

void fragment_try_end(Branch *branch)
{
    if (branch->fragment && branch->fragment->is_tried)
        fragment_run_end(branch);
}

static void free_writes(void *writes)
{
    writeset_free(writes);
}

static FragmentRun *run_new(const Participant *participant, const Snapshot *pinned, Str pieces,
                            Str request)
{
    Node *node = participant->node;
    Scope *scope = scope_open(NULL, "fragment");
    MemoryPool *memory = storage_pool(node->storage);

    scope_set_pool(scope, memory);
    FragmentRun *run = scope_new(scope, FragmentRun);
    Snapshot *snapshot = scope_new(scope, Snapshot);
    *snapshot = *pinned;
    run->service = participant->service;
    run->is_wanted = true;
    run->scope = scope;
    run->pieces = str_copy(scope, pieces);
    run->request = str_copy(scope, request);
    run->env = (ExecEnv){.snapshot = snapshot,
                         .pool = node->pool,
                         .threads = node->threads,
                         .work_mem = memory_pool_share(memory),
                         .memory = memory,
                         .temp_dir = node->temp_dir,
                         .temp_files = storage_files(node->storage)};
    ctx_init(&run->ctx);
    run->ctx.cancel = &run->is_cancelled;
    mutex_init(&run->mutex);
    condition_init(&run->changed);
    return run;
}

static KeyPlace *places_of(Scope *scope, Str pieces, uint32_t *count)
{
    *count = (uint32_t)(pieces.len / sizeof(RelationId));
    KeyPlace *places = scope_new_array(scope, KeyPlace, *count + 1);
    ByteReader ids = {.rest = pieces};

    for (uint32_t i = 0; i < *count; i++)
        places[i].relation = bytes_take_u32(&ids);
    return places;
}

static Status await_pieces(Ctx *ctx, Served *call, Str pieces)
{
    uint32_t count;
    const KeyPlace *places = places_of(call->scope, pieces, &count);

    return participant_await_reads(ctx, call->participant, call->header.read_ts, places, count);
}

Status fragment_serve_sync(Ctx *ctx, Served *call)
{
    Storage *storage = call->participant->node->storage;
    Status st = await_pieces(ctx, call, call->body.rest);
    Timestamp ts = storage_installed_ts(storage);

    bytes_put_u64(call->reply, ts);
    if (st != OK || storage_wait_durable(ctx, storage, ts) == OK)
        return st;
    error_clear(ctx);
    return storage_leader_changed(ctx);
}

static bool has_other_branch(Participant *participant, const Branch *own)
{
    mutex_lock(&participant->mutex);
    const Branch *other = participant->branches;
    while (other && (other == own || other->pid != own->pid || !own->pid))
        other = other->next;
    mutex_unlock(&participant->mutex);
    return other != NULL;
}

/* Counts the fragment, before it reads the role, so that a planned transfer of the leadership waits
   for it. Once the transfer waits for nothing but fragments, a new query goes to the successor. */
static bool admit(const Served *call)
{
    Participant *leader = call->participant->leader;

    leader->fragments++;
    if (!leader->is_serving)
        return true;
    ClusterRole role = cluster_view(leader->group).role;
    if (role == CLUSTER_LEADING ||
        (role == CLUSTER_HANDING_OVER &&
         (leader->transactions || has_other_branch(call->participant, call->branch))))
        return true;
    leader->fragments--;
    return false;
}

Status fragment_serve_start(Ctx *ctx, Served *call)
{
    Status st = OK;
    uint64_t digest = bytes_take_u64(&call->body);
    Str pieces = bytes_take_str(&call->body);
    bool awaits_output = bytes_take_u8(&call->body);
    uint64_t lent_id = bytes_take_u64(&call->body);
    WriteSet *writes = NULL;
    const Snapshot *snapshot;

    call->body.bad |= call->branch->txn != NULL;
    TRY(call_check(ctx, &call->body));
    if (digest != program_digest) /* the caller has yet to hear of this node's restart */
        FAIL(ctx, E_SERIALIZATION_FAILURE, "a node has changed its program during the query");
    reads_choose_timestamp(call);
    if (!call->participant->is_reader || !call->header.synced_ts)
        TRY(await_pieces(ctx, call, pieces));
    TRY(branch_snapshot(ctx, call, 0, &snapshot));
    TRY(hidden_check(ctx, snapshot, UINT64_MAX));
    if (!admit(call))
        return storage_leader_changed(ctx);
    if (lent_id && lent_writes_take(ctx, call->participant, lent_id, &writes) != OK) {
        call->participant->leader->fragments--;
        return ctx->error.status;
    }
    Snapshot with_writes = *snapshot;
    with_writes.own = writes;
    FragmentRun *run = call->branch->fragment =
        run_new(call->participant, &with_writes, pieces, call->body.rest);
    scope_defer(run->scope, free_writes, writes);
    call->service->fragments_count++;
    TRY(thread_start(ctx, &run->thread, "fragment", run_main, run));
    if (awaits_output)
        TRY(fragment_serve_fetch(ctx, call));
done:
    return st;
}

/* Replies with the TryState. It fails unless all its output fits the queue. The coordinator meets
   the fragment's error again, if it needs the row that has it. */
static void await_try(Served *call)
{
    FragmentRun *run = call->branch->fragment;
    int64_t deadline_ns = clock_mono_ns() + FETCH_NS;
    TryState state = TRY_FAILED;

    mutex_lock(&run->mutex);
    while (!run->is_done && run->queued.len < QUEUED_BYTES_MAX &&
           condition_wait_until(&run->changed, &run->mutex, deadline_ns)) {
    }
    if (run->is_done && run->ctx.error.status == OK)
        state = TRY_DONE;
    else if (!run->is_done && run->queued.len < QUEUED_BYTES_MAX)
        state = TRY_RUNNING;
    mutex_unlock(&run->mutex);
    bytes_put_u8(call->reply, (uint8_t)state);
    if (state == TRY_DONE)
        strbuf_append_str(call->reply, strbuf_str(&run->queued));
    if (state != TRY_RUNNING)
        fragment_run_end(call->branch);
}

Status fragment_serve_try(Ctx *ctx, Served *call)
{
    Status st = OK;
    WriteMark own_mark = bytes_take_u64(&call->body);
    uint64_t digest = bytes_take_u64(&call->body);
    Str pieces = bytes_take_str(&call->body), request = bytes_take_str(&call->body);
    uint32_t count;
    KeyPlace *places = places_of(call->scope, pieces, &count);
    const Snapshot *snapshot;

    call->body.bad |= call->branch->fragment != NULL;
    TRY(reads_open_own(ctx, call, own_mark, places, count, &snapshot));
    if (digest != program_digest || !admit(call)) {
        bytes_put_u8(call->reply, TRY_FAILED);
        return OK;
    }
    FragmentRun *run = call->branch->fragment =
        run_new(call->participant, snapshot, pieces, request);
    run->is_tried = true;
    call->service->fragments_count++;
    TRY(thread_start(ctx, &run->thread, "fragment", run_main, run));
    await_try(call);
done:
    if (st != OK)
        fragment_try_end(call->branch);
    return st;
}

Status fragment_serve_await(Ctx *ctx UNUSED, Served *call)
{
    const FragmentRun *run = call->branch->fragment;

    if (bytes_take_u8(&call->body) && run && run->is_tried) {
        await_try(call);
    } else {
        fragment_try_end(call->branch);
        bytes_put_u8(call->reply, TRY_FAILED);
    }
    return OK;
}

Status fragment_serve_fetch(Ctx *ctx, Served *call)
{
    FragmentRun *run = call->branch->fragment;
    int64_t deadline_ns = clock_mono_ns() + FETCH_NS;

    if (!run)
        return storage_leader_changed(ctx);
    mutex_lock(&run->mutex);
    while (!run->is_done && run->queued.len < FETCH_BYTES_MIN &&
           condition_wait_until(&run->changed, &run->mutex, deadline_ns)) {
    }
    /* An error comes after the rows before it, which a LIMIT may be content with. */
    bool is_last = run->is_done && (run->ctx.error.status == OK || run->queued.len == 0);
    bytes_put_u8(call->reply, is_last);
    strbuf_append_str(call->reply, strbuf_str(&run->queued));
    strbuf_clear(&run->queued);
    condition_broadcast(&run->changed);
    mutex_unlock(&run->mutex);
    if (is_last && (!run->outbox_id || run->ctx.error.status != OK)) {
        error_adopt(ctx, &run->ctx);
        fragment_run_end(call->branch);
    }
    return ctx->error.status;
}
