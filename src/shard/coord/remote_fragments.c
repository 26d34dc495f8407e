// SPDX-License-Identifier: Apache-2.0
//
// Carries query fragments to the sets. Each has a connection of its own, apart from the
// transaction's branches, so a branch lends it a copy of the transaction's writes. One that reads
// little can instead run in the branch itself, which cannot write meanwhile.
#include "exec/fragment/fragment.h"
#include "shard/coord/remote_txn.h"

/* False: the map has other shards than those before it. */
static bool add_map(Scope *scope, const ShardMap *map, uint32_t at, uint32_t relations_count,
                    FragmentShards *out)
{
    if (at == 0)
        *out = (FragmentShards){
            .count = map->count,
            .end_slots = scope_new_array(scope, uint32_t, map->count),
            .sets = scope_new_array(scope, uint32_t, map->count),
            .pieces = scope_new_array(scope, RelationId, (size_t)map->count * relations_count)};
    for (uint32_t i = 0; i < map->count; i++) {
        const Shard *shard = &map->shards[i];
        if (at && (map->count != out->count || shard->end_slot != out->end_slots[i] ||
                   shard->set != out->sets[i]))
            return false;
        out->end_slots[i] = shard->end_slot;
        out->sets[i] = shard->set;
        out->pieces[(size_t)i * relations_count + at] = shard->piece;
    }
    return true;
}

/* Whether all nodes know the calls that run in a branch. */
static bool is_upgraded(const RemoteTxn *self)
{
    return cluster_protocol(*self->coordinator->service->home) >= PROTOCOL_DIRECTORY_FORMAT_6;
}

static Status locate(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const RelationId *relations,
                     uint32_t count, FragmentShards *out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(snapshot);
    const ShardMap *map = NULL;

    TRY(remote_enter_briefly(ctx, self));
    out->count = 0;
    if (!cluster_has_one_build(*self->coordinator->service->home))
        goto done;
    for (uint32_t i = 0; i < count; i++) {
        TRY(maps_at_snapshot(ctx, self, snapshot, relations[i], &map));
        if (!add_map(scope, map, i, count, out)) {
            out->count = 0;
            goto done;
        }
        out->writes_count += maps_entry(self, relations[i])->writes_count;
    }
    out->can_exchange = !self->coordinator->service->has_cut_link;
    out->can_filter = is_upgraded(self) && !shard_on_event_loop();
done:
    return remote_leave(self, st);
}

static Status steer(Ctx *ctx, const Snapshot *snapshot, uint32_t set, bool *is_near)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(snapshot);
    const Coordinator *coordinator = self->coordinator;

    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_steer(ctx, self, set));
    *is_near = txn_profile(self->txn).is_small && self->role != REMOTE_REPLICA_READER &&
               coordinator->leaders[set] == shard_own_id(coordinator->service);
done:
    return remote_leave(self, st);
}

/* Closing the connection does too, but the next fragment has to make a new one. An event loop,
   which can close a cursor, must not wait for the reply. */
static void stop_task(void *arg)
{
    SetCall *call = arg;
    Ctx ctx;

    if (!call->call.is_open || shard_on_event_loop())
        return;
    ctx_init(&ctx);
    set_call_begin(call, CALL_END, (SetHeader){0});
    if (set_call_run(&ctx, call) != OK)
        error_clear(&ctx);
}

/* Sets `replica` in the calls that are cheaper on a follower. */
static void choose_replicas(RemoteTxn *self, FragmentTask *tasks, uint32_t count)
{
    Coordinator *coordinator = self->coordinator;
    TaskPlace *places = scope_new_array(self->scratch, TaskPlace, count);

    mutex_lock(&coordinator->service->mutex);
    NodeLoads loads = coordinator->service->loads;
    mutex_unlock(&coordinator->service->mutex);
    mutex_lock(&coordinator->mutex);
    for (uint32_t i = 0; i < count; i++)
        places[i] = (TaskPlace){coordinator->table.sets[tasks[i].set].members,
                                coordinator->leaders[tasks[i].set], tasks[i].wants_device};
    mutex_unlock(&coordinator->mutex);
    load_place(&loads, shard_own_id(coordinator->service), places, count);
    for (uint32_t i = 0; i < count; i++)
        ((SetCall *)tasks[i].call)->replica =
            places[i].node == coordinator->leaders[tasks[i].set] || tasks[i].lent_id
                ? 0
                : places[i].node;
}

static void send_task(FragmentTask *task, SetHeader header)
{
    StrBuf *body = set_call_begin(task->call, CALL_FRAGMENT, header);

    bytes_put_u64(body, program_digest);
    bytes_put_str(body, strbuf_str(&task->pieces));
    bytes_put_u8(body, task->has_output);
    bytes_put_u64(body, task->lent_id);
    strbuf_append_str(body, strbuf_str(&task->request));
    set_call_send(task->call);
}

/* For a follower, its leader is first asked how far it must have come. */
static Status send_tasks(Ctx *ctx, RemoteTxn *self, const Snapshot *snapshot, FragmentTask *tasks,
                         uint32_t count)
{
    SetHeader header = {0};

    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        SetCall *call = task->call;
        header = (SetHeader){.pid = txn_profile(self->txn).pid, .read_ts = snapshot->cluster_ts};
        read_time_stamp(self, task->set, &header);
        if (call->replica) {
            strbuf_append_str(set_call_begin(call, CALL_SYNC, header), strbuf_str(&task->pieces));
            set_call_send(call);
        } else {
            send_task(task, header);
        }
    }
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        SetCall *call = task->call;
        if (call->replica && set_call_finish(ctx, call) == OK)
            send_task(task, (SetHeader){.flags = HEADER_ANY_REPLICA,
                                        .pid = header.pid,
                                        .read_ts = header.read_ts,
                                        .synced_ts = bytes_take_u64(&call->call.reply)});
    }
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        SetCall *call = task->call;
        if (call->is_pending && set_call_finish(ctx, call) == OK)
            task->node = call->call.node;
    }
    return ctx->error.status;
}

static bool has_writes(const RemoteTxn *self, const FragmentTask *task)
{
    const RemoteBranch *branch = self->branches[task->set];

    return task->reads_writes && branch && branch->first_write;
}

/* Sets the tasks' `lent_id`. The statement's timestamp is fixed afterwards, if any was lent. */
static Status lend_writes(Ctx *ctx, RemoteTxn *self, const Snapshot *snapshot, FragmentTask *tasks,
                          uint32_t count)
{
    Status st = OK;

    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        if (!has_writes(self, task))
            continue;
        StrBuf *body =
            remote_request(self, task->set, CALL_LEND_WRITES, snapshot->cluster_ts, NULL);
        bytes_put_u64(body, remote_own_mark(snapshot));
        strbuf_append_str(body, strbuf_str(&task->pieces));
    }
    TRY(remote_exchange(ctx, self));
    TRY(read_time_accept(ctx, self));
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        if (!has_writes(self, task))
            continue;
        task->lent_id = bytes_take_u64(remote_reply(self, task->set));
        TRY(call_check(ctx, remote_reply(self, task->set)));
    }
    TRY(remote_check_drawn(ctx, self));
done:
    return st;
}

static Status start(Ctx *ctx, Scope *scope, const Snapshot *snapshot, FragmentTask *tasks,
                    uint32_t count)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(snapshot);

    TRY(remote_enter(ctx, self));
    txn_offer_route(self->txn, false);
    if (tasks->reads_writes)
        TRY(remote_settle_batch(ctx, self));
    TRY(read_time_prepare(ctx, self, count == 1 ? READ_ONE_SET : READ_UNCHECKED,
                          snapshot->cluster_ts));
    if (tasks->reads_writes)
        TRY(lend_writes(ctx, self, snapshot, tasks, count));
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        task->call = set_call_new(scope, self->coordinator, task->set);
        /* A start that is refused is repeated, which cannot help one that has lost an outbox. */
        task->has_output = count == 1 && !task->exchanges;
        scope_defer(scope, stop_task, task->call);
    }
    if (count > 1 && self->role != REMOTE_REPLICA_READER)
        choose_replicas(self, tasks, count);
    remote_block(self);
    TRY(send_tasks(ctx, self, snapshot, tasks, count));
    if (count == 1)
        TRY(read_time_accept_reply(ctx, self, tasks->call));
done:
    return remote_leave(self, st);
}

/* Asks the tries that may be running to go on, or to end. One whose call is closed has ended. */
static void request_tries(RemoteTxn *self, const Snapshot *snapshot, const FragmentTask *tasks,
                          uint32_t count, bool are_wanted)
{
    for (const FragmentTask *task = tasks; task < tasks + count; task++) {
        if (task->is_running && (are_wanted || self->branches[task->set]->call->call.is_open))
            bytes_put_u8(
                remote_request(self, task->set, CALL_AWAIT_TRY, snapshot->cluster_ts, NULL),
                are_wanted);
    }
}

/* Takes the replies of the tries that were running, and returns the state of them all. */
static TryState take_tries(Scope *scope, RemoteTxn *self, FragmentTask *tasks, uint32_t count)
{
    TryState all = TRY_DONE;

    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        if (!task->is_running)
            continue;
        ByteReader *reply = remote_reply(self, task->set);
        TryState state = (TryState)bytes_take_u8(reply);

        task->node = self->branches[task->set]->call->call.node;
        task->is_running = state == TRY_RUNNING;
        if (state == TRY_DONE)
            task->output = str_copy(scope, reply->rest);
        else if (all != TRY_FAILED)
            all = task->is_running ? TRY_RUNNING : TRY_FAILED;
    }
    return all;
}

static void end_tries(RemoteTxn *self, const Snapshot *snapshot, const FragmentTask *tasks,
                      uint32_t count)
{
    Ctx ctx;

    ctx_init(&ctx);
    request_tries(self, snapshot, tasks, count, false);
    if (remote_exchange(&ctx, self) != OK) /* a lost branch fails the transaction's next call */
        error_clear(&ctx);
    ctx_free(&ctx);
}

static Status try_at_once(Ctx *ctx, Scope *scope, const Snapshot *snapshot, FragmentTask *tasks,
                          uint32_t count, bool *is_done)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(snapshot);
    bool is_started = false;

    *is_done = false;
    TRY(remote_enter(ctx, self));
    if (!is_upgraded(self))
        return remote_leave(self, OK);
    txn_offer_route(self->txn, false);
    TRY(remote_settle_batch(ctx, self));
    TRY(read_time_prepare(ctx, self, count == 1 ? READ_ONE_SET : READ_UNCHECKED,
                          snapshot->cluster_ts));
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        StrBuf *body =
            remote_request(self, task->set, CALL_TRY_FRAGMENT, snapshot->cluster_ts, NULL);
        task->is_running = true;
        bytes_put_u64(body, remote_own_mark(snapshot));
        bytes_put_u64(body, program_digest);
        bytes_put_str(body, strbuf_str(&task->pieces));
        bytes_put_str(body, strbuf_str(&task->request));
    }
    is_started = true;
    remote_block(self);
    TRY(remote_exchange(ctx, self));
    TRY(read_time_accept(ctx, self));
    TryState state;
    while ((state = take_tries(scope, self, tasks, count)) == TRY_RUNNING) {
        TRY(ctx_check_cancel(ctx));
        request_tries(self, snapshot, tasks, count, true);
        TRY(remote_exchange(ctx, self));
    }
    *is_done = state == TRY_DONE;
    TRY(remote_check_drawn(ctx, self));
done:
    if (!*is_done && is_started)
        end_tries(self, snapshot, tasks, count);
    return remote_leave(self, st);
}

static Status fetch(Ctx *ctx, FragmentTask *task, Str *out, bool *is_last)
{
    SetCall *call = task->call;
    Status st = OK;

    if (call == NULL) {
        *out = task->output;
        *is_last = true;
        return OK;
    }
    if (!task->has_output) {
        WorkerPool *pool = call->coordinator->node->pool;

        set_call_begin(call, CALL_FETCH, (SetHeader){0});
        exec_pool_wait_begin(pool);
        st = set_call_run(ctx, call);
        exec_pool_wait_end(pool);
    }
    task->has_output = false;
    *is_last = bytes_take_u8(&call->call.reply);
    *out = call->call.reply.rest;
    return st;
}

const FragmentOps remote_fragment_ops = {.locate = locate,
                                         .steer = steer,
                                         .start = start,
                                         .try_at_once = try_at_once,
                                         .fetch = fetch,
                                         .scan = remote_filtered_scan};
