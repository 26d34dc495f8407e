// SPDX-License-Identifier: Apache-2.0
//
// The thread that keeps the set table. Each round it sends the table and the horizon to all live
// nodes, takes in the reports of the sets' leaders, and logs the planner's changes. Until the first
// table is sharded it does nothing.
#include "base/hash.h"
#include "shard/balance/planner.h"
#include "shard/coord/coordinator.h"

#define ROUND_NS          (100 * SHARD_MS_NS)
#define UPKEEP_ROUNDS     10u
/* In units of cluster_timeout. */
#define FOUNDING_PATIENCE 12

static const KeyPlace table_place = {RELATION_SHARD_STATE, {"sets", 4}};

typedef struct Director {
    Coordinator *coordinator;
    SetTable *table;
    MemberTable members;
    Health health[MEMBERS_MAX];
    DataNodes nodes;
    bool is_reported[SETS_MAX];
    Timestamp newest_ts; /* of all sets */
} Director;

static void install_table(Coordinator *self, const SetTable *table)
{
    mutex_lock(&self->mutex);
    self->table = *table;
    for (SetId id = 1; id <= table->last; id++) {
        self->founded_ts[id] = table->sets[id].founded_ts;
        self->wanted_replicas |= 1u << table->sets[id].replicas;
        self->reports[id].is_settled = false;
    }
    self->may_need_moves = true;
    mutex_unlock(&self->mutex);
}

Status director_load(Ctx *ctx, Coordinator *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "set table");
    SetTable *table = scope_new(scope, SetTable);
    ByteReader row = {0};
    bool found;

    TRY(rows_get(ctx, scope, self->node->storage, &table_place, &row.rest, &found));
    if (found)
        set_table_decode(&row, table);
    if (row.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "the table of the cluster's sets cannot be read");
    self->wants_pause = table->moves_paused;
    install_table(self, table);
done:
    scope_close(scope);
    return st;
}

// --- a round ------------------------------------------------------------------------------------

static void take_reports(Director *director, NodeId node, ByteReader *reply)
{
    Coordinator *self = director->coordinator;
    SetReport report;

    while (reply->rest.len) {
        SetId id = bytes_take_u32(reply);
        set_report_decode(reply, &report);
        if (reply->bad || id == 0 || id > director->table->last)
            return;
        mutex_lock(&self->mutex);
        self->reports[id] = report;
        mutex_unlock(&self->mutex);
        self->leaders[id] = node;
        director->is_reported[id] = true;
        director->newest_ts = MAX(director->newest_ts, report.durable_ts);
    }
}

static bool has_replica(const SetTable *table, NodeId node)
{
    for (SetId id = 1; id <= table->last; id++) {
        if (node_list_has(&table->sets[id].members, node))
            return true;
    }
    return false;
}

static void poll_nodes(Ctx *ctx, Director *director)
{
    Coordinator *self = director->coordinator;
    Timestamp horizon = txn_manager_horizon(self->node->txns);
    Call calls[MEMBERS_MAX];

    cluster_members(*self->service->home, &director->members, director->health);
    for (uint32_t i = 0; i < director->members.count; i++) {
        calls[i] = (Call){.service = self->service, .active = &self->is_leading};
        bytes_put_u64(call_begin(&calls[i], CALL_DIRECT), horizon);
        set_table_encode(&calls[i].request, director->table);
        call_send(&calls[i], director->members.members[i].id);
    }
    for (uint32_t i = 0; i < director->members.count; i++) {
        const Member *member = &director->members.members[i];
        bool is_live = call_receive(ctx, &calls[i]) == CALL_OK;
        bool stores =
            is_live ? bytes_take_u8(&calls[i].reply) : has_replica(director->table, member->id);
        uint64_t zone = hash_combine(hash_str(str_from(member->profile.region)),
                                     hash_u64(hash_str(str_from(member->profile.zone))));
        if (is_live)
            take_reports(director, member->id, &calls[i].reply);
        if (stores && placement_is_eligible(member) && director->health[i] != HEALTH_LOST)
            director->nodes.nodes[director->nodes.count++] = (DataNode){member->id, zone, is_live};
        call_close(&calls[i]);
        error_clear(ctx);
    }
}

static bool update_set(const Director *director, SetId id)
{
    const SetReport *report = &director->coordinator->reports[id];
    SetInfo *set = &director->table->sets[id], before = *set;
    NodeList kept = {0};

    if (!director->is_reported[id])
        return false;
    set->founded_ts = set->founded_ts ? set->founded_ts : report->durable_ts;
    set->is_ready |= report->is_settled;
    for (uint32_t i = 0; i < set->members.count; i++) {
        if (members_find(&director->members, set->members.ids[i]))
            kept.ids[kept.count++] = set->members.ids[i];
    }
    set->members = kept;
    return !before.founded_ts || before.is_ready != set->is_ready ||
           before.members.count != kept.count;
}

static bool plan(Director *director)
{
    Coordinator *self = director->coordinator;
    SetTable *table = director->table;

    mutex_lock(&self->mutex);
    uint32_t wanted = self->wanted_replicas;
    bool changed = table->moves_paused != self->wants_pause;
    table->moves_paused = self->wants_pause;
    mutex_unlock(&self->mutex);
    bool is_quiet = !table->moves_paused && !self->may_need_moves && !self->is_moving;
    for (SetId id = 1; id <= table->last; id++) {
        changed |= update_set(director, id);
        is_quiet &= !director->is_reported[id] || self->reports[id].is_settled;
    }
    for (uint32_t replicas = 1; replicas <= SHARD_REPLICAS_MAX; replicas++) {
        while ((wanted >> replicas & 1) &&
               planner_step(table, replicas, &director->nodes, is_quiet && !changed))
            changed = true;
    }
    return changed;
}

static Status run_round(Ctx *ctx, Director *director)
{
    Status st = OK;
    Coordinator *self = director->coordinator;
    Storage *storage = self->node->storage;
    StrBuf row = {0};

    poll_nodes(ctx, director);
    Timestamp cluster_ts = txn_manager_cluster_ts(self->node->txns);
    if (MAX(cluster_ts, director->newest_ts) > storage_installed_ts(storage))
        TRY(coordinator_tick(ctx, self, director->newest_ts));
    if (!plan(director))
        goto done;
    director->table->version++;
    set_table_encode(&row, director->table);
    TRY(rows_put(ctx, storage, &table_place, strbuf_str(&row)));
    install_table(self, director->table);
done:
    strbuf_free(&row);
    return st;
}

static bool has_work(Coordinator *self)
{
    ClusterView view = shard_home_view(self->service);

    mutex_lock(&self->mutex);
    bool has = self->wanted_replicas || self->wants_pause != self->table.moves_paused;
    mutex_unlock(&self->mutex);
    return has && view.role == CLUSTER_LEADING &&
           shard_confirm_leadership(self->service, *self->service->home);
}

void director_main(void *coordinator)
{
    Coordinator *self = coordinator;
    Scope *scope = scope_open(NULL, "director");
    TxnName collected = {0};
    Ctx ctx;

    ctx_init(&ctx);
    for (uint64_t round = 0; coordinator_rest(self, ROUND_NS);
         scope_reset(scope), error_clear(&ctx)) {
        if (!has_work(self))
            continue;
        Director *director = scope_new(scope, Director);
        director->coordinator = self;
        director->table = coordinator_table(self, scope);
        if (run_round(&ctx, director) == OK && round++ % UPKEEP_ROUNDS == 0 &&
            outcomes_collect(&ctx, self, &collected) == OK)
            status_measure(self);
    }
    scope_close(scope);
}

// --- requests of sessions -----------------------------------------------------------------------

Status director_provide_sets(Ctx *ctx, Coordinator *self, uint32_t replicas)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + FOUNDING_PATIENCE * self->service->timeout_ns;

    for (bool is_first = true;; is_first = false) {
        uint32_t ready = 0, all = 0;
        mutex_lock(&self->mutex);
        self->wanted_replicas |= 1u << replicas;
        for (SetId id = 1; id <= self->table.last; id++) {
            all += self->table.sets[id].replicas == replicas;
            ready += self->table.sets[id].replicas == replicas && self->table.sets[id].is_ready;
        }
        mutex_unlock(&self->mutex);
        bool is_late = clock_mono_ns() > deadline_ns;
        if (ready && (is_first || is_late || ready == all))
            return OK;
        if (is_late)
            FAIL(ctx, E_CANNOT_CONNECT_NOW, "no data nodes are ready to store shards");
        TRY(ctx_check_cancel(ctx));
        if (!coordinator_rest(self, ROUND_NS / 4))
            return storage_leader_changed(ctx);
    }
done:
    return st;
}

Status director_pause_moves(void *coordinator, Ctx *ctx, bool pauses)
{
    Status st = OK;
    Coordinator *self = coordinator;

    TRY(coordinator_check(ctx, self));
    mutex_lock(&self->mutex);
    self->wants_pause = pauses;
    while (st == OK && self->table.moves_paused != self->wants_pause) {
        condition_wait_until(&self->changed, &self->mutex, clock_mono_ns() + ROUND_NS / 4);
        st = self->is_leading ? ctx_check_cancel(ctx) : storage_leader_changed(ctx);
    }
    mutex_unlock(&self->mutex);
done:
    return st;
}
