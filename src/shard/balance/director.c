// SPDX-License-Identifier: Apache-2.0
//
// The thread that keeps the set table. Each round it sends the table and the horizon to all live
// nodes, takes in the reports of the sets' leaders, and logs the planner's changes. Until the first
// table is sharded it does nothing.
#include "shard/balance/planner.h"
#include "shard/coord/coordinator.h"

#define ROUND_NS          (100 * SHARD_MS_NS)
#define UPKEEP_ROUNDS     10u
/* In units of cluster_timeout. */
#define FOUNDING_PATIENCE 12

typedef struct Director {
    Coordinator *coordinator;
    SetTable *table;
    MemberTable members;
    Health health[MEMBERS_MAX];
    DataNodes nodes;
    bool is_reported[SETS_MAX];
    Timestamp newest_ts; /* of all sets */
} Director;

static void want_locked(Coordinator *self, const ShardPolicy *policy)
{
    for (uint32_t i = 0; i < self->policies_count; i++) {
        if (shard_policy_equal(&self->policies[i], policy))
            return;
    }
    if (self->policies_count < SETS_MAX)
        self->policies[self->policies_count++] = *policy;
}

static void install_table(Coordinator *self, const SetTable *table)
{
    mutex_lock(&self->mutex);
    self->table = *table;
    for (SetId id = 1; id <= table->last; id++) {
        self->founded_ts[id] = table->sets[id].founded_ts;
        want_locked(self, &table->sets[id].policy);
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

    TRY(rows_read_sets(ctx, self->node->storage, table));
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
        if (is_live)
            take_reports(director, member->id, &calls[i].reply);
        if (stores && placement_is_eligible(member) && director->health[i] != HEALTH_LOST)
            director->nodes.nodes[director->nodes.count++] =
                (DataNode){member->id, member->profile.region, member->profile.zone, is_live};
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
    set->database_id = report->database_id;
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
    uint32_t wanted = self->policies_count;
    bool changed = table->moves_paused != self->wants_pause;
    table->moves_paused = self->wants_pause;
    mutex_unlock(&self->mutex);
    bool is_quiet = !table->moves_paused && !self->may_need_moves && !self->is_moving;
    for (SetId id = 1; id <= table->last; id++) {
        changed |= update_set(director, id);
        is_quiet &= !director->is_reported[id] || self->reports[id].is_settled;
    }
    for (uint32_t i = 0; i < wanted; i++) {
        while (planner_step(table, &self->policies[i], &director->nodes, is_quiet && !changed))
            changed = true;
    }
    return changed;
}

/* A restore needs every set's archive to reach its target. */
static void tick_sets(Ctx *ctx, const Director *director)
{
    Coordinator *self = director->coordinator;
    Timestamp ts = storage_durable_ts(self->node->storage);
    Scope *scope = scope_open(NULL, "ticks");

    for (SetId id = 1; id <= director->table->last; id++) {
        if (!director->is_reported[id] || self->reports[id].durable_ts >= ts)
            continue;
        SetCall *call = set_call_new(scope, self, id);
        set_call_begin(call, CALL_TICK, (SetHeader){.read_ts = ts});
        set_call_send(call);
        call_receive(ctx, &call->call);
        error_clear(ctx);
    }
    scope_close(scope);
}

static Status run_round(Ctx *ctx, Director *director)
{
    Status st = OK;
    Coordinator *self = director->coordinator;
    Storage *storage = self->node->storage;

    poll_nodes(ctx, director);
    Timestamp cluster_ts = txn_manager_cluster_ts(self->node->txns);
    if (MAX(cluster_ts, director->newest_ts) > storage_installed_ts(storage))
        TRY(coordinator_tick(ctx, self, director->newest_ts));
    if (settings_string(self->service->settings, SETTING_ARCHIVE).len)
        tick_sets(ctx, director);
    if (!plan(director))
        goto done;
    director->table->version++;
    TRY(rows_write_sets(ctx, storage, director->table));
    install_table(self, director->table);
done:
    return st;
}

static bool has_work(Coordinator *self)
{
    ClusterView view = shard_home_view(self->service);

    mutex_lock(&self->mutex);
    bool has = self->policies_count || self->wants_pause != self->table.moves_paused;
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

SetsState director_request_sets(Coordinator *self, const ShardPolicy *policy)
{
    uint32_t ready = 0, coming = 0;

    mutex_lock(&self->mutex);
    want_locked(self, policy);
    for (SetId id = 1; id <= self->table.last; id++) {
        const SetInfo *set = &self->table.sets[id];
        if (!shard_policy_equal(&set->policy, policy))
            continue;
        ready += set->is_ready;
        coming += !set->is_ready && cluster_is_live(*self->service->home, set->founder);
    }
    mutex_unlock(&self->mutex);
    return ready == 0 ? SETS_NONE_READY : coming ? SETS_SOME_READY : SETS_ALL_READY;
}

static Status check_regions(Ctx *ctx, const Coordinator *self, const ShardPolicy *policy)
{
    Health health[MEMBERS_MAX];
    MemberTable table;

    cluster_members(*self->service->home, &table, health);
    for (uint32_t i = 0; i < table.count; i++) {
        if (planner_region_rank(policy, table.members[i].profile.region) >= 0)
            return OK;
    }
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "no node is in the regions \"%s\"",
                       policy->regions);
}

Status director_provide_sets(Ctx *ctx, Coordinator *self, const ShardPolicy *policy)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + FOUNDING_PATIENCE * self->service->timeout_ns;

    TRY(check_regions(ctx, self, policy));
    for (bool is_first = true;; is_first = false) {
        SetsState state = director_request_sets(self, policy);
        bool is_late = clock_mono_ns() > deadline_ns;
        if (state == SETS_ALL_READY || (state == SETS_SOME_READY && (is_first || is_late)))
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
