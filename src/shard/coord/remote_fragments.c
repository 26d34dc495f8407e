// SPDX-License-Identifier: Apache-2.0
//
// Carries query fragments to the sets. Each has a connection of its own, apart from the
// transaction's branches, so it cannot see the transaction's writes.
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

static Status locate(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const RelationId *relations,
                     uint32_t count, FragmentShards *out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(snapshot);
    const ShardMap *map = NULL;

    TRY(remote_enter(ctx, self));
    for (uint32_t i = 0; i < count; i++) {
        TRY(maps_at_snapshot(ctx, self, snapshot, relations[i], &map));
        if (maps_entry(self, relations[i])->is_written || !add_map(scope, map, i, count, out)) {
            out->count = 0;
            goto done;
        }
    }
    TRY(read_time_prepare(ctx, self, READ_UNCHECKED));
    for (uint32_t i = 0; snapshot->observer && i < count; i++)
        snapshot->observer->note(snapshot->observer, relations[i], &(KeyRange){0}, NULL);
done:
    return remote_leave(self, st);
}

/* Closing the connection would do too, but the next fragment would have to make a new one. */
static void stop_task(void *arg)
{
    SetCall *call = arg;
    Ctx ctx;

    if (!call->call.is_open)
        return;
    ctx_init(&ctx);
    set_call_begin(call, CALL_END, (SetHeader){0});
    if (set_call_run(&ctx, call) != OK)
        error_clear(&ctx);
}

static Status start(Ctx *ctx, Scope *scope, const Snapshot *snapshot, FragmentTask *tasks,
                    uint32_t count)
{
    Coordinator *coordinator = snapshot_remote(snapshot)->coordinator;
    bool is_ok = true;

    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        task->call = set_call_new(scope, coordinator, task->set);
        scope_defer(scope, stop_task, task->call);
        SetHeader header = {.read_ts = snapshot->cluster_ts};
        read_time_stamp(snapshot_remote(snapshot), task->set, &header);
        StrBuf *body = set_call_begin(task->call, CALL_FRAGMENT, header);
        bytes_put_str(body, strbuf_str(&task->pieces));
        strbuf_append_str(body, strbuf_str(&task->request));
        set_call_send(task->call);
    }
    for (FragmentTask *task = tasks; task < tasks + count; task++) {
        is_ok &= set_call_finish(ctx, task->call) == OK;
        task->node = ((SetCall *)task->call)->call.node;
    }
    return is_ok ? OK : ctx->error.status;
}

static Status fetch(Ctx *ctx, FragmentTask *task, Str *out, bool *is_last)
{
    SetCall *call = task->call;
    WorkerPool *pool = call->coordinator->node->pool;

    set_call_begin(call, CALL_FETCH, (SetHeader){0});
    exec_pool_wait_begin(pool);
    Status st = set_call_run(ctx, call);
    exec_pool_wait_end(pool);
    *is_last = bytes_take_u8(&call->call.reply);
    *out = call->call.reply.rest;
    return st;
}

const FragmentOps remote_fragment_ops = {.locate = locate, .start = start, .fetch = fetch};
