// SPDX-License-Identifier: Apache-2.0
//
// What the coordinator knows about the shards: their sizes for the optimiser, and the rows of
// dbaspot.shards. Also what monitoring asks of the followers.
#include "cluster/protocol.h"
#include "session/monitor/figures.h"
#include "session/monitor/observed.h"
#include "shard/balance/blocks.h"
#include "shard/balance/life_cycle.h"
#include "shard/balance/placed.h"
#include "shard/coord/coordinator.h"
#include "shard/coord/shard_map.h"
#include "shard/coord/survey.h"
#include "shard/health/health.h"
#include "txn/delegated.h"
#include "txn/remote_monitor.h"

#define ANSWER_NS (2000 * SHARD_MS_NS)

static void add_size(StorageTiers *to, const StorageTiers *size)
{
    to->store.rows += size->store.rows;
    to->store.bytes += size->store.bytes;
    to->files.rows += size->files.rows;
    to->files.bytes += size->files.bytes;
}

/* Several threads measure at once, and the answer to an earlier question may come last. */
static void take_sizes(Coordinator *self, SetId set, int64_t asked_ns, ByteReader *reply)
{
    Scope *scope = scope_open(NULL, "shard sizes");
    U64Map *sizes = u64map_new(scope);
    Str encoded = str_copy(scope, reply->rest);

    while (reply->rest.len && !reply->bad) {
        StorageTiers *size = scope_new(scope, StorageTiers);
        u64map_put(sizes, bytes_take_u32(reply), size);
        RelationId relation = bytes_take_u32(reply);
        size->store.rows = bytes_take_u64(reply);
        size->store.bytes = bytes_take_u64(reply);
        size->files.rows = bytes_take_u64(reply);
        size->files.bytes = bytes_take_u64(reply);
        if (!u64map_get(sizes, relation))
            u64map_put(sizes, relation, scope_new(scope, StorageTiers));
        add_size(u64map_get(sizes, relation), size);
    }
    mutex_lock(&self->mutex);
    bool is_newest = asked_ns >= self->sizes[set].asked_ns;
    scope_close(is_newest ? self->sizes[set].scope : scope);
    if (is_newest) {
        self->sizes[set].scope = scope;
        self->sizes[set].asked_ns = asked_ns;
        self->sizes[set].encoded = encoded;
        self->sizes[set].by_relation = sizes;
    }
    mutex_unlock(&self->mutex);
}

void status_measure(Coordinator *self, const _Atomic bool *cancel)
{
    Scope *scope = scope_open(NULL, "measuring");
    const SetTable *table = coordinator_table(self, scope);
    SetCall *calls[SETS_MAX] = {0};
    int64_t asked_ns = clock_mono_ns();
    Ctx ctx;

    ctx_init(&ctx);
    for (SetId id = 1; id <= table->last; id++) {
        if (table->sets[id].phase == SET_RETIRED)
            continue;
        calls[id] = set_call_new(scope, self, id);
        calls[id]->call.deadline_ns = clock_mono_ns() + ANSWER_NS;
        calls[id]->call.cancel = cancel;
        set_call_begin(calls[id], CALL_MEASURE, (SetHeader){0});
        set_call_send(calls[id]);
    }
    for (SetId id = 1; id <= table->last; id++) {
        if (!calls[id])
            take_sizes(self, id, asked_ns, &(ByteReader){0});
        else if (call_receive(&ctx, &calls[id]->call) == CALL_OK)
            take_sizes(self, id, asked_ns, &calls[id]->call.reply);
        else if (!(cancel && *cancel))
            atomic_compare_exchange_strong(&self->leaders[id], &calls[id]->call.node, 0);
    }
    ctx_free(&ctx);
    scope_close(scope);
}

void status_encode_sizes(Coordinator *self, StrBuf *out)
{
    mutex_lock(&self->mutex);
    for (SetId id = 1; id <= self->table.last; id++)
        bytes_put_str(out, self->sizes[id].encoded);
    mutex_unlock(&self->mutex);
}

void status_decode_sizes(Coordinator *self, Str encoded)
{
    ByteReader reader = {.rest = encoded};

    for (SetId id = 1; id < SETS_MAX && reader.rest.len && !reader.bad; id++)
        take_sizes(self, id, clock_mono_ns(), &(ByteReader){.rest = bytes_take_str(&reader)});
}

void status_size(void *coordinator, RelationId relation, StorageTiers *out)
{
    Coordinator *self = coordinator;

    *out = (StorageTiers){0};
    mutex_lock(&self->mutex);
    for (SetId id = 1; id <= self->table.last; id++) {
        const StorageTiers *size =
            self->sizes[id].scope ? u64map_get(self->sizes[id].by_relation, relation) : NULL;
        if (size)
            add_size(out, size);
    }
    mutex_unlock(&self->mutex);
}

static NodeList replicas_locked(const Coordinator *self, SetId id)
{
    return self->reports[id].voters.count ? self->reports[id].voters : self->table.sets[id].members;
}

static ShardRow describe_shard(Coordinator *self, Scope *scope, RelationId relation,
                               const ShardMap *map, uint32_t at, const ShardMap *wanted)
{
    const Shard *shard = &map->shards[at];
    NodeList *replicas = scope_new(scope, NodeList);
    StorageTiers size;

    status_size(self, shard->piece, &size);
    ShardRow row = {.set = shard->set,
                    .leader = self->leaders[shard->set],
                    .first_slot = shard_map_first_slot(map, at),
                    .last_slot = shard->end_slot - 1,
                    .replicas = replicas->ids,
                    .rows = size.store.rows + size.files.rows,
                    .bytes = size.store.bytes + size.files.bytes};
    blocks_has(self->blocks, relation, &row.blocked_by);
    mutex_lock(&self->mutex);
    row.is_measured = self->sizes[shard->set].scope &&
                      u64map_get(self->sizes[shard->set].by_relation, shard->piece);
    const MoveProgress *move = &self->move;
    bool moves = move->relation == relation && move->first_slot <= row.first_slot &&
                 row.last_slot < move->end_slot;
    *replicas = replicas_locked(self, shard->set);
    row.replicas_count = replicas->count;
    row.copied_rows = moves ? move->copied_rows : 0;
    if (self->service->is_down[shard->set])
        row.leader = 0;
    if (row.leader == 0)
        row.state = "unavailable";
    else if (shard_map_is_placed(map, at, wanted))
        row.state = self->reports[shard->set].is_settled ? "ready" : "reconfiguring";
    else
        row.state = self->table.moves_paused ? "paused" : moves ? "moving" : "queued";
    mutex_unlock(&self->mutex);
    return row;
}

static Status list_shards(void *arg, Ctx *ctx, Scope *scope, RelationId relation, bool measures,
                          ShardRow **out, uint32_t *count)
{
    Status st = OK;
    Coordinator *self = arg;
    ShardMap *map;
    SetId placed;
    bool found;
    Str row;

    *count = 0;
    TRY(coordinator_check(ctx, self));
    if (measures)
        status_measure(self, ctx->cancel);
    TRY(ctx_check_cancel(ctx));
    TRY(rows_get(ctx, scope, self->node->storage,
                 &(KeyPlace){RELATION_SHARD_MAP, relation_key(&relation)}, &row, &found));
    if (!found)
        goto done;
    TRY(shard_map_decode(ctx, scope, row, &map));
    TRY(placed_find_set(ctx, self, catalog_open(self->node->catalogs, scope, 0, NULL), &map->spec,
                        &placed));
    const ShardMap *wanted =
        shard_map_wanted(scope, coordinator_table(self, scope), &map->spec, placed);
    *out = scope_new_array(scope, ShardRow, map->count);
    for (; *count < map->count; ++*count)
        (*out)[*count] = describe_shard(self, scope, relation, map, *count, wanted);
done:
    return st;
}

Status status_serve_sessions(Ctx *ctx, Served *call)
{
    if (shard_home_view(call->service).role != CLUSTER_FOLLOWING)
        return storage_leader_changed(ctx);
    node_answer_leader(call->scope, call->coordinator->node, &call->body, call->reply);
    return call_check(ctx, &call->body);
}

Status status_serve_figures(Ctx *ctx, Served *call)
{
    if (shard_home_view(call->service).role != CLUSTER_FOLLOWING)
        return storage_leader_changed(ctx);
    cluster_figures_serve(call->scope, node_figures(call->coordinator->node), &call->body,
                          call->reply);
    return call_check(ctx, &call->body);
}

static void call_followers(Coordinator *self, CallKind kind, Str request,
                           const _Atomic bool *cancel, StrBuf *answers)
{
    Health health[MEMBERS_MAX];
    Call calls[MEMBERS_MAX];
    MemberTable members;
    Ctx ctx;

    if (!self->is_leading)
        return;
    ctx_init(&ctx);
    cluster_members(*self->service->home, &members, health);
    for (uint32_t i = 0; i < members.count; i++) {
        calls[i] = coordinator_call(self, ANSWER_NS);
        calls[i].cancel = cancel;
        strbuf_append_str(call_begin(&calls[i], kind), request);
        call_send(&calls[i], members.members[i].id);
    }
    for (uint32_t i = 0; i < members.count; i++) {
        if (call_receive(&ctx, &calls[i]) == CALL_OK)
            strbuf_append_str(answers, calls[i].reply.rest);
        call_close(&calls[i]);
    }
    ctx_free(&ctx);
}

static void ask_followers(void *arg, Str request, StrBuf *answers)
{
    call_followers(arg, CALL_SESSIONS, request, NULL, answers);
}

static Status ask_coordinators(Ctx *ctx, void *arg, Scope *scope, Str request, Str *answers)
{
    Status st = OK;
    Coordinator *self = arg;
    StrBuf all = {0};

    if (!self->is_leading || !txn_manager_has_shards(self->node->txns) ||
        cluster_protocol(*self->service->home) < PROTOCOL_DIRECTORY_FORMAT_6)
        return OK;
    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    exec_pool_wait_begin(self->node->pool);
    call_followers(self, CALL_FIGURES, request, ctx->cancel, &all);
    exec_pool_wait_end(self->node->pool);
    TRY(ctx_check_cancel(ctx));
    TRY(scope_charge(ctx, scope, all.len));
    *answers = str_copy(scope, strbuf_str(&all));
done:
    strbuf_free(&all);
    return st;
}

static Status measure(Ctx *ctx, void *arg)
{
    Coordinator *self = arg;

    exec_pool_wait_begin(self->node->pool);
    status_measure(self, ctx->cancel);
    exec_pool_wait_end(self->node->pool);
    return ctx_check_cancel(ctx);
}

static Status survey(Ctx *ctx, void *arg, Scope *scope, bool lists_files, U64Map *out)
{
    Coordinator *self = arg;

    exec_pool_wait_begin(self->node->pool);
    Status st = survey_shards(ctx, self, scope, lists_files, out);
    exec_pool_wait_end(self->node->pool);
    return st;
}

const RemoteMonitorOps status_monitor_ops = {
    .measure = measure, .survey = survey, .ask_coordinators = ask_coordinators};

static void describe_health(void *arg, Scope *scope, ClusterHealth *out)
{
    shard_health(((Coordinator *)arg)->service, scope, out);
}

static void add_event(void *arg, ClusterEvent event)
{
    shard_add_event(((Coordinator *)arg)->service, event);
}

ShardControl coordinator_control(Coordinator *self)
{
    return (ShardControl){.arg = self,
                          .list = list_shards,
                          .ask_followers = ask_followers,
                          .check_files = health_check_files,
                          .add_event = add_event,
                          .pause_moves = director_pause_moves,
                          .health = describe_health,
                          .repair = repair_start,
                          .find_reach = repair_find_reach};
}
