// SPDX-License-Identifier: Apache-2.0
//
// The thread that keeps the set table. Each round it sends a directive to all live
// nodes, takes in the reports of the sets' leaders, and logs the planner's changes. Until the first
// table is sharded it does nothing, and in an idle cluster it leaves out most rounds.
#include "cluster/protocol.h"
#include "shard/backup/stored.h"
#include "shard/balance/commit_logs.h"
#include "shard/balance/directive.h"
#include "shard/balance/set_ids.h"
#include "shard/coord/coordinator.h"
#include "shard/coord/node_waits.h"
#include "shard/delegate/delegate.h"
#include "shard/health/health.h"
#include "shard/health/monitor.h"

#define ROUND_NS          (100 * SHARD_MS_NS)
#define PROBE_NS          (2000 * SHARD_MS_NS)
#define UPKEEP_ROUNDS     10u
/* After this many rounds in which nothing has happened, one in IDLE_ROUNDS is run. */
#define CALM_ROUNDS       20u
#define IDLE_ROUNDS       5u
#define IDLE_LOAD_MAX     (LOAD_UNIT / 4)
/* In units of cluster_timeout. */
#define FOUNDING_PATIENCE 12

typedef struct KnownNode {
    NodeId id;
    Timestamp horizon;
    int64_t answered_ns;
    uint32_t load;
    bool has_device;
    bool is_unreachable; /* from here */
} KnownNode;

static_assert(UPKEEP_ROUNDS % IDLE_ROUNDS == 0, "an idle cluster has its upkeep too");

/* By position in the member table. */
typedef struct KnownNodes {
    KnownNode all[MEMBERS_MAX];
} KnownNodes;

typedef struct Director {
    Coordinator *coordinator;
    SetTable *table;
    MemberTable members;
    Health health[MEMBERS_MAX];
    DataNodes nodes;
    HealthFacts facts;
    bool is_reported[SETS_MAX];
    const Standing *standing; /* only in rounds */
    Timestamp newest_ts;      /* of all sets */
} Director;

static PolicyWish *find_wish_locked(Coordinator *self, const ShardPolicy *policy)
{
    for (uint32_t i = 0; i < self->wishes_count; i++) {
        if (shard_policy_equal(&self->wishes[i].policy, policy))
            return &self->wishes[i];
    }
    return NULL;
}

static void want_locked(Coordinator *self, const ShardPolicy *policy, int64_t asked_ns)
{
    PolicyWish *wish = find_wish_locked(self, policy);

    if (wish)
        wish->asked_ns = MAX(wish->asked_ns, asked_ns);
    else if (self->wishes_count < SETS_MAX)
        self->wishes[self->wishes_count++] = (PolicyWish){*policy, asked_ns};
}

static void install_locked(Coordinator *self, const SetTable *table)
{
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];

        if (set->incarnation != self->table.sets[id].incarnation || set->phase == SET_RETIRED) {
            self->reports[id] = (SetReport){0};
            self->leaders[id] = self->nearest[id] = 0;
            self->wanted_splits[id] = 0;
        }
        self->founded_ts[id] = set->founded_ts;
        if (set->phase != SET_RETIRED)
            want_locked(self, &set->policy, 0);
        self->reports[id].is_settled = false;
    }
    self->table = *table;
    stored_note_sets(self->node, table, true);
    self->fence_version = table->fence_version;
    self->table_version = table->version;
    self->may_need_moves = true;
    if (table->last)
        txn_manager_note_shards(self->node->txns);
}

void coordinator_install_table(Coordinator *self, const SetTable *table)
{
    shard_learn_incarnations(self->service, table);
    mutex_lock(&self->mutex);
    if (table->version > self->table.version)
        install_locked(self, table);
    mutex_unlock(&self->mutex);
}

Status director_load(Ctx *ctx, Coordinator *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "set table");
    SetTable *table = scope_new(scope, SetTable);

    self->nodes = self->nodes ? self->nodes : scope_new(self->node->scope, KnownNodes);
    TRY(rows_read_sets(ctx, self->node->storage, table));
    self->wants_pause = table->moves_paused;
    coordinator_install_table(self, table);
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
        if (report.incarnation != director->table->sets[id].incarnation ||
            director->table->sets[id].phase == SET_RETIRED)
            continue; /* SHARD-12 */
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

static KnownNode *known_locked(const Director *director, uint32_t at)
{
    KnownNode *known = &director->coordinator->nodes->all[at];

    if (known->id != director->members.members[at].id)
        *known =
            (KnownNode){.id = director->members.members[at].id, .answered_ns = clock_mono_ns()};
    return known;
}

/* A node that has not answered keeps its last horizon for cluster_timeout, unless it is down. */
static void take_answers(Director *director, Str answers, bool takes_reports)
{
    Coordinator *self = director->coordinator;
    Timestamp horizon = txn_manager_horizon(self->node->txns);

    for (uint32_t i = 0; i < director->members.count; i++) {
        const Member *member = &director->members.members[i];
        ByteReader all = {.rest = answers}, answer = {0};
        bool is_live = false;
        while (!is_live && all.rest.len && !all.bad) {
            is_live = bytes_take_u32(&all) == member->id;
            answer.rest = bytes_take_str(&all);
        }
        mutex_lock(&self->mutex);
        KnownNode *known = known_locked(director, i);
        known->is_unreachable |= !is_live;
        known->horizon = is_live ? bytes_take_u64(&answer) : known->horizon;
        known->load = is_live ? bytes_take_u32(&answer) : 0;
        known->has_device = is_live && bytes_take_u8(&answer);
        known->answered_ns = is_live ? clock_mono_ns() : known->answered_ns;
        if ((is_live || director->health[i] >= HEALTH_BEHIND) &&
            clock_mono_ns() - known->answered_ns < self->service->timeout_ns)
            horizon = MIN(horizon, known->horizon);
        mutex_unlock(&self->mutex);
        bool stores = is_live ? bytes_take_u8(&answer) : has_replica(director->table, member->id);
        if (is_live && takes_reports)
            take_reports(director, member->id, &answer);
        int64_t unfit_ms = takes_reports ? health_unfit_ms(director->standing, member->id) : 0;
        if (stores && placement_is_eligible(member) && director->health[i] != HEALTH_LOST &&
            unfit_ms <= settings_int(self->service->settings, SETTING_CLUSTER_REPLACE_AFTER))
            director->nodes.nodes[director->nodes.count++] = (DataNode){
                member->id, member->profile.region, member->profile.zone, is_live && !unfit_ms};
    }
    shard_raise(&self->horizon, horizon);
}

static Director *director_new(Scope *scope, Coordinator *self)
{
    Director *director = scope_new(scope, Director);

    director->coordinator = self;
    director->table = coordinator_table(self, scope);
    cluster_members(*self->service->home, &director->members, director->health);
    return director;
}

/* The position of the first member in the same region. */
static uint32_t region_number(const MemberTable *table, uint32_t at)
{
    uint32_t first = 0;

    while (strcmp(table->members[first].profile.region, table->members[at].profile.region) != 0)
        first++;
    return first;
}

static Str direct_nodes(Scope *scope, const Director *director, Timestamp reach_ts, bool with_sizes)
{
    Coordinator *self = director->coordinator;
    Directive *directive = scope_new(scope, Directive);
    StrBuf *sizes = scope_new(scope, StrBuf), *answers = scope_new(scope, StrBuf);

    strbuf_init_in(sizes, scope);
    strbuf_init_in(answers, scope);
    if (with_sizes)
        status_encode_sizes(self, sizes);
    directive->sizes = strbuf_str(sizes);
    directive->horizon = self->horizon;
    directive->reach_ts = reach_ts;
    directive->tick_ts = storage_durable_ts(self->node->storage);
    delegation_clock(self, directive->tick_ts);
    directive->table = *director->table;
    mutex_lock(&self->mutex);
    for (SetId id = 1; id <= director->table->last; id++) {
        directive->leaders[id] = self->leaders[id];
        directive->durable_ts[id] = director->table->sets[id].phase == SET_RETIRED
                                        ? directive->tick_ts
                                        : self->reports[id].durable_ts;
    }
    for (uint32_t i = 0; i < director->members.count; i++) {
        const KnownNode *known = known_locked(director, i);
        if (known->is_unreachable)
            directive->unreachable.ids[directive->unreachable.count++] = known->id;
        else if (director->health[i] == HEALTH_GOOD)
            directive->loads.nodes[directive->loads.count++] =
                (NodeLoad){known->id, known->load, (uint16_t)region_number(&director->members, i),
                           known->has_device};
    }
    mutex_unlock(&self->mutex);
    directive_broadcast(self, directive, answers);
    return strbuf_str(answers);
}

void director_inform(Coordinator *self, Timestamp reach_ts)
{
    Scope *scope = scope_open(NULL, "directive");
    Director *director = director_new(scope, self);

    take_answers(director, direct_nodes(scope, director, reach_ts, true), false);
    scope_close(scope);
}

/* Directives do not use every link from here, but transactions may. */
static void probe_nodes(Ctx *ctx, const Director *director)
{
    Coordinator *self = director->coordinator;
    Call calls[MEMBERS_MAX];

    for (uint32_t i = 0; i < director->members.count; i++) {
        calls[i] = coordinator_call(self, PROBE_NS);
        call_begin(&calls[i], CALL_PING);
        call_send(&calls[i], director->members.members[i].id);
    }
    for (uint32_t i = 0; i < director->members.count; i++) {
        bool is_lost = call_receive(ctx, &calls[i]) == CALL_LOST;
        call_close(&calls[i]);
        mutex_lock(&self->mutex);
        known_locked(director, i)->is_unreachable = is_lost;
        mutex_unlock(&self->mutex);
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
    set->is_founded = true;
    if (set->phase == SET_FOUNDING && report->is_settled)
        set->phase = SET_READY;
    for (uint32_t i = 0; i < set->members.count; i++) {
        if (members_find(&director->members, set->members.ids[i]))
            kept.ids[kept.count++] = set->members.ids[i];
    }
    set->splits = MAX(set->splits, director->coordinator->wanted_splits[id]);
    set->members = kept;
    return !before.is_founded || before.splits != set->splits || before.phase != set->phase ||
           before.members.count != kept.count;
}

/* Otherwise its sets only wait to be retired, and must not be replaced one by one. */
static bool is_in_demand(Coordinator *self, const ShardPolicy *policy, const HealthFacts *facts)
{
    int64_t asked_ns = director_asked_ns(self, policy);
    bool is = asked_ns && clock_mono_ns() - asked_ns < ASKED_NS_MIN;

    for (SetId id = 1; !is && id <= facts->table.last; id++)
        is = facts->is_used[id] && shard_policy_equal(&facts->table.sets[id].policy, policy);
    return is;
}

static void want_logs_locked(const Director *director)
{
    Coordinator *self = director->coordinator;
    const SetTable *table = &director->facts.table;
    ShardPolicy policy;

    if (cluster_protocol(*self->service->home) < PROTOCOL_DIRECTORY_FORMAT_6)
        return;
    for (SetId id = 1; id <= table->last; id++) {
        if (commit_logs_wanted(table, director->facts.is_used, id, &director->nodes, &policy))
            want_locked(self, &policy, clock_mono_ns());
    }
}

static bool plan(Director *director)
{
    Coordinator *self = director->coordinator;
    SetTable *table = director->table;
    uint32_t protocol = cluster_protocol(*self->service->home);

    monitor_read_facts(self->service->monitor, &director->facts);
    mutex_lock(&self->mutex);
    want_logs_locked(director);
    uint32_t wanted = self->wishes_count;
    bool changed = table->moves_paused != self->wants_pause;
    table->moves_paused = self->wants_pause;
    mutex_unlock(&self->mutex);
    bool is_quiet = !table->moves_paused && !self->may_need_moves && !self->is_moving;
    for (SetId id = 1; id <= table->last; id++) {
        changed |= update_set(director, id);
        is_quiet &= !director->is_reported[id] || self->reports[id].is_settled;
        director->nodes.is_stuck[id] =
            set_may_have_rows(&table->sets[id]) && !director->is_reported[id];
    }
    for (uint32_t i = 0; i < wanted; i++) {
        const ShardPolicy *policy = &self->wishes[i].policy;
        bool grows = is_in_demand(self, policy, &director->facts);

        while (planner_step(table, policy, &director->nodes,
                            grows && set_ids_allow(table, policy, protocol), is_quiet && !changed))
            changed = true;
    }
    return changed;
}

/* REQUIRES(edit_mutex) */
static Status log_table(Ctx *ctx, Coordinator *self, SetTable *table)
{
    table->version++;
    stored_note_sets(self->node, table, false); /* SHARD-17 */
    Status st = rows_write_sets(ctx, self->node->storage, table);
    if (st == OK)
        coordinator_install_table(self, table);
    return st;
}

/* The reports are of no use if the table has been edited since it was sent. */
static Status run_round(Ctx *ctx, Director *director)
{
    Status st = OK;
    Coordinator *self = director->coordinator;
    Timestamp cluster_ts = txn_manager_cluster_ts(self->node->txns);

    if (MAX(cluster_ts, director->newest_ts) > storage_installed_ts(self->node->storage))
        TRY(coordinator_tick(ctx, self, director->newest_ts));
    mutex_lock(&self->edit_mutex);
    if (director->table->version == self->table_version && plan(director))
        st = log_table(ctx, self, director->table);
    mutex_unlock(&self->edit_mutex);
done:
    return st;
}

static bool has_work(Coordinator *self)
{
    ClusterView view = shard_home_view(self->service);

    mutex_lock(&self->mutex);
    bool has =
        self->wishes_count || self->table.last || self->wants_pause != self->table.moves_paused;
    mutex_unlock(&self->mutex);
    return has && view.role == CLUSTER_LEADING && coordinator_confirm(self);
}

/* What shows that something has happened, without asking another node. */
typedef struct Activity {
    Timestamp cluster_ts; /* which moves while any follower has a delegation */
    uint32_t wishes_count;
    bool wants_pause;
    uint32_t calm_rounds;
} Activity;

static void watch_activity(Coordinator *self, Activity *last)
{
    Activity now = {.cluster_ts = txn_manager_cluster_ts(self->node->txns)};

    mutex_lock(&self->mutex);
    now.wishes_count = self->wishes_count;
    now.wants_pause = self->wants_pause;
    mutex_unlock(&self->mutex);
    if (now.cluster_ts == last->cluster_ts && now.wishes_count == last->wishes_count &&
        now.wants_pause == last->wants_pause)
        now.calm_rounds = MIN(last->calm_rounds + 1, CALM_ROUNDS);
    *last = now;
}

/* All sets are as they should be, and no node is busy with queries. */
static bool is_calm(const Director *director)
{
    Coordinator *self = director->coordinator;
    bool is = true;

    mutex_lock(&self->mutex);
    for (SetId id = 1; id <= director->table->last; id++)
        is &= director->table->sets[id].phase == SET_RETIRED ||
              (director->is_reported[id] && self->reports[id].is_settled);
    for (uint32_t i = 0; i < director->members.count; i++)
        is &= known_locked(director, i)->load <= IDLE_LOAD_MAX;
    mutex_unlock(&self->mutex);
    return is;
}

void director_main(void *coordinator)
{
    Coordinator *self = coordinator;
    Scope *scope = scope_open(NULL, "director");
    TxnName collected = {0};
    Activity activity = {0};
    bool has_new_sizes = false;
    Ctx ctx;

    ctx_init(&ctx);
    for (uint64_t round = 0; coordinator_rest(self, ROUND_NS);
         scope_reset(scope), error_clear(&ctx)) {
        node_waits_expire(self->node_waits);
        if (!has_work(self))
            continue;
        watch_activity(self, &activity);
        if (activity.calm_rounds == CALM_ROUNDS && round % IDLE_ROUNDS != 0) {
            round++;
            continue;
        }
        Director *director = director_new(scope, self);
        director->standing = health_assess(self->service, scope);
        take_answers(director, direct_nodes(scope, director, 0, has_new_sizes), true);
        has_new_sizes = false;
        if (!is_calm(director))
            activity.calm_rounds = 0;
        if (run_round(&ctx, director) != OK || round++ % UPKEEP_ROUNDS != 0 ||
            outcomes_collect(&ctx, self, &collected) != OK)
            continue;
        probe_nodes(&ctx, director);
        status_measure(self, NULL);
        has_new_sizes = true;
    }
    scope_close(scope);
}

// --- requests of sessions -----------------------------------------------------------------------

SetsState director_request_sets(Coordinator *self, const ShardPolicy *policy)
{
    uint32_t ready = 0, coming = 0;

    mutex_lock(&self->mutex);
    want_locked(self, policy, clock_mono_ns());
    for (SetId id = 1; id <= self->table.last; id++) {
        const SetInfo *set = &self->table.sets[id];
        if (!shard_policy_equal(&set->policy, policy))
            continue;
        ready += set_takes_shards(set);
        coming += set->phase == SET_FOUNDING && cluster_is_live(*self->service->home, set->founder);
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

static Status check_ids(Ctx *ctx, Coordinator *self, const ShardPolicy *policy)
{
    uint32_t protocol = cluster_protocol(*self->service->home);

    mutex_lock(&self->mutex);
    bool are_exhausted = set_ids_are_exhausted(&self->table, policy, protocol);
    mutex_unlock(&self->mutex);
    if (!are_exhausted)
        return OK;
    error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most %u sets",
                set_ids_count(protocol));
    error_hint(ctx, "Use the \"replicas\" and \"regions\" of an existing table.");
    return E_PROGRAM_LIMIT_EXCEEDED;
}

Status director_provide_sets(Ctx *ctx, Coordinator *self, const ShardPolicy *policy)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + FOUNDING_PATIENCE * self->service->timeout_ns;

    TRY(check_regions(ctx, self, policy));
    TRY(check_ids(ctx, self, policy));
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

Status director_edit(Ctx *ctx, Coordinator *self,
                     Status (*edit)(Ctx *ctx, void *arg, SetTable *table), void *arg)
{
    Scope *scope = scope_open(NULL, "set table");

    mutex_lock(&self->edit_mutex);
    SetTable *table = coordinator_table(self, scope);
    Status st = edit(ctx, arg, table);
    if (st == OK)
        st = log_table(ctx, self, table);
    mutex_unlock(&self->edit_mutex);
    scope_close(scope);
    return st;
}

int64_t director_asked_ns(Coordinator *self, const ShardPolicy *policy)
{
    mutex_lock(&self->mutex);
    const PolicyWish *wish = find_wish_locked(self, policy);
    int64_t asked_ns = wish ? wish->asked_ns : 0;
    mutex_unlock(&self->mutex);
    return asked_ns;
}

/* REQUIRES(edit_mutex), under which the planner reads the wishes. */
void director_forget_policy(Coordinator *self, const ShardPolicy *policy)
{
    mutex_lock(&self->mutex);
    PolicyWish *wish = find_wish_locked(self, policy);
    if (wish)
        *wish = self->wishes[--self->wishes_count];
    mutex_unlock(&self->mutex);
}
