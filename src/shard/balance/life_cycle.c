// SPDX-License-Identifier: Apache-2.0
//
// A set is retired when no shard map names it, no snapshot can still read it, and nothing else
// needs what it holds. It must also be unwanted: no table has its policy any more, there are more
// sets than nodes, or it has lost its quorum. A commit log first spends some time as retiring, in
// which the coordinators stop using it (SHARD-24). See life_cycle.h.
#include "shard/balance/life_cycle.h"

#include "session/audit/node_audit.h"
#include "shard/balance/commit_logs.h"
#include "shard/balance/step.h"
#include "shard/health/events.h"
#include "shard/health/health.h"
#include "txn/lock.h"

#define STEP_NS         (1000 * SHARD_MS_NS)
#define ANSWER_NS       (2000 * SHARD_MS_NS)
/* Several times as long as a delegation lasts. */
#define LOG_RETIRING_NS (5000 * SHARD_MS_NS)

typedef struct Survey {
    LifeCycle *life_cycle;
    Coordinator *coordinator;
    const SetTable *table;
    const Standing *standing;
    int64_t now_ns, patience_ns;
    bool is_used[SETS_MAX], is_policy_used[SETS_MAX];
} Survey;

typedef struct PhaseChange {
    Coordinator *coordinator;
    SetId set;
    uint32_t incarnation;
    SetPhase phase;
    bool forgets_policy;
} PhaseChange;

static Status change_phase(Ctx *ctx UNUSED, void *arg, SetTable *table)
{
    const PhaseChange *change = arg;
    SetInfo *set = &table->sets[change->set];
    uint8_t splits = planner_splits(table, &set->policy);

    if (set->incarnation != change->incarnation)
        return STATUS_RETRY;
    for (SetId id = 1; id <= table->last; id++) { /* the others must remember them */
        if (shard_policy_equal(&table->sets[id].policy, &set->policy))
            table->sets[id].splits = splits;
    }
    set->phase = change->phase;
    if (change->phase == SET_RETIRING && set->policy.is_log)
        table->fence_version = table->version + 1; /* SHARD-24 */
    if (change->phase == SET_RETIRED)
        set->members.count = 0;
    if (change->forgets_policy)
        director_forget_policy(change->coordinator, &set->policy);
    return OK;
}

/* On success the step holds PLACEMENT_LOCK, and `is_used` is as of now. */
static Status lock_placement(Ctx *ctx, MoveStep *step, const SetTable *table,
                             bool is_used[SETS_MAX], bool is_policy_used[SETS_MAX])
{
    Status st = OK;
    bool is_granted;

    TRY(step_begin(ctx, step));
    TRY(txn_lock_here(ctx, step->txn, &PLACEMENT_LOCK, BULK_ESCALATED, 0, &is_granted));
    if (!is_granted)
        return STATUS_RETRY;
    TRY(rows_find_used_sets(ctx, step->coordinator->node->storage, table, is_used, is_policy_used));
done:
    return st;
}

// --- what a set leaves behind -------------------------------------------------------------------

static Status ask_for_leftovers(Ctx *ctx, Scope *scope, Coordinator *self, SetId id, Timestamp ts,
                                bool *has_leftovers, Str *anchors)
{
    SetCall *call = set_call_new(scope, self, id);

    call->call.deadline_ns = clock_mono_ns() + ANSWER_NS;
    bytes_put_u64(set_call_begin(call, CALL_LEFTOVERS, (SetHeader){0}), ts);
    set_call_send(call);
    if (call_receive(ctx, &call->call) != CALL_OK) {
        error_clear(ctx);
        return STATUS_RETRY;
    }
    *has_leftovers = bytes_take_u8(&call->call.reply);
    *anchors = call->call.reply.rest;
    return OK;
}

static Status note_slot(Ctx *ctx UNUSED, void *found, Str key UNUSED, Str row UNUSED)
{
    *(bool *)found = true;
    return STATUS_ENOUGH;
}

/* A set that cannot be asked has nothing for others unless they keep journals. */
static Status find_journals(Ctx *ctx, Scope *scope, Node *node, bool *found)
{
    Str mark;
    Status st = node_compliance_row(ctx, scope, node, AUDITED_KEY, &mark);

    *found = mark.ptr != NULL;
    return st == OK ? rows_each(ctx, node->storage, &(KeyPlace){.relation = RELATION_SLOTS},
                                note_slot, found)
                    : st;
}

/* SHARD-10. */
static bool may_anchor(const SetTable *table, SetId anchor, SetId other)
{
    const SetInfo *first = &table->sets[anchor], *second = &table->sets[other];

    if (second->policy.is_log)
        return false;
    if (first->policy.is_log)
        return strcmp(first->policy.regions, second->policy.regions) == 0;
    return anchor < other && set_can_anchor(first, second);
}

/* STATUS_RETRY if something may still need it. */
static Status check_unneeded(Ctx *ctx, Scope *scope, const Survey *survey, SetId id)
{
    Status st = OK;
    Coordinator *self = survey->coordinator;
    bool is_needed = false, ignored;
    Str anchors;

    if (!self->service->is_down[id])
        TRY(ask_for_leftovers(ctx, scope, self, id, survey->life_cycle->sets[id].unused_ts,
                              &is_needed, &anchors));
    else if (!survey->table->sets[id].policy.is_log)
        TRY(find_journals(ctx, scope, self->node, &is_needed));
    for (SetId other = 1; !is_needed && other <= survey->table->last; other++) {
        if (!set_may_have_rows(&survey->table->sets[other]) ||
            !may_anchor(survey->table, id, other) ||
            (self->service->is_down[other] && !survey->is_used[other]))
            continue;
        TRY(ask_for_leftovers(ctx, scope, self, other, 0, &ignored, &anchors));
        is_needed = anchors.len && memchr(anchors.ptr, (int)id, anchors.len);
    }
    st = is_needed ? STATUS_RETRY : OK;
done:
    return st;
}

// --- retiring -----------------------------------------------------------------------------------

static bool is_policy_unwanted(const Survey *survey, SetId id)
{
    int64_t asked_ns = director_asked_ns(survey->coordinator, &survey->table->sets[id].policy);

    return !survey->is_policy_used[id] &&
           survey->now_ns - asked_ns > MAX(survey->patience_ns, ASKED_NS_MIN);
}

static bool is_due(const Survey *survey, SetId id)
{
    const SetInfo *set = &survey->table->sets[id];
    bool has_waited = survey->now_ns - survey->life_cycle->sets[id].unused_ns > survey->patience_ns;
    const NodeStanding *founder = health_node(survey->standing, set->founder);

    if (set->phase == SET_FOUNDING) /* SHARD-5 */
        return !founder || founder->received.health == HEALTH_LOST ||
               !placement_is_eligible(&founder->received.member);
    if (survey->is_used[id] || set->phase == SET_REPAIRING)
        return false;
    if (set->policy.is_log)
        return set->phase == SET_RETIRING &&
               survey->now_ns - survey->life_cycle->sets[id].unused_ns > LOG_RETIRING_NS;
    if (survey->coordinator->service->is_down[id]) /* old snapshots cannot read it anyway */
        return has_waited || set->phase == SET_RETIRING;
    return survey->coordinator->horizon >= survey->life_cycle->sets[id].unused_ts &&
           (set->phase == SET_RETIRING || (has_waited && is_policy_unwanted(survey, id)));
}

static Status retire(Ctx *ctx, Scope *scope, Survey *survey, SetId id)
{
    Status st = OK;
    Coordinator *self = survey->coordinator;
    MoveStep step = {.coordinator = self, .scope = scope_open(scope, "step")};
    PhaseChange change = {self, id, survey->table->sets[id].incarnation, SET_RETIRED, false};
    Timestamp maps_ts = storage_relation_changed(self->node->storage, RELATION_SHARD_MAP);

    if (survey->table->sets[id].phase != SET_FOUNDING)
        TRY(check_unneeded(ctx, scope, survey, id));
    TRY(lock_placement(ctx, &step, survey->table, survey->is_used, survey->is_policy_used));
    if (survey->is_used[id] ||
        maps_ts != storage_relation_changed(self->node->storage, RELATION_SHARD_MAP))
        TRY(STATUS_RETRY); /* SHARD-13 */
    change.forgets_policy = !survey->is_policy_used[id];
    TRY(director_edit(ctx, self, change_phase, &change));
    shard_log(self->service, "retired set %u, which has no shards", id);
    events_add(self->service->events, (ClusterEvent){.kind = EVENT_RETIREMENT, .set = id},
               "retired set %u", id);
done:
    step_abort(&step);
    return st;
}

/* The youngest set of its policy, while those outnumber the nodes that may lead them. Nothing is
   concluded while a node is away. */
static bool is_surplus(const Survey *survey, SetId id)
{
    const SetInfo *set = &survey->table->sets[id];
    uint32_t sets = 0, leaders = 0;
    int best_rank = INT32_MAX;

    for (uint32_t i = 0; i < survey->standing->nodes_count; i++) {
        const ReceivedReport *node = &survey->standing->nodes[i].received;
        int rank = node->member.profile.read_only
                       ? -1
                       : planner_region_rank(&set->policy, node->member.profile.region);

        if (rank < 0)
            continue;
        if (node->health != HEALTH_GOOD || node->member.is_draining)
            return false;
        leaders = rank < best_rank ? 1 : leaders + (rank == best_rank);
        best_rank = MIN(best_rank, rank);
    }
    for (SetId other = 1; other <= survey->table->last; other++) {
        const SetInfo *sibling = &survey->table->sets[other];

        if (!set_takes_shards(sibling) || !shard_policy_equal(&sibling->policy, &set->policy))
            continue;
        if (sibling->born > set->born || (sibling->born == set->born && other > id) ||
            survey->coordinator->service->is_down[other])
            return false;
        sets++;
    }
    return set->phase == SET_READY && leaders && sets > leaders;
}

static bool should_begin_retiring(const Survey *survey, SetId id)
{
    const SetInfo *set = &survey->table->sets[id];
    bool is_idle_log =
        set->policy.is_log && set->phase == SET_READY &&
        (survey->coordinator->service->is_down[id] || is_policy_unwanted(survey, id));

    return is_idle_log || is_surplus(survey, id);
}

static Status start_retiring(Ctx *ctx, Scope *scope, Survey *survey, SetId id)
{
    MoveStep step = {.coordinator = survey->coordinator, .scope = scope_open(scope, "step")};
    PhaseChange change = {survey->coordinator, id, survey->table->sets[id].incarnation,
                          SET_RETIRING, false};
    Status st = lock_placement(ctx, &step, survey->table, survey->is_used, survey->is_policy_used);

    if (st == OK)
        st = director_edit(ctx, survey->coordinator, change_phase, &change);
    step_abort(&step);
    return st;
}

// --- a step -------------------------------------------------------------------------------------

static void update_times(const Survey *survey, SetId id)
{
    const SetInfo *set = &survey->table->sets[id];
    SetMemory *known = &survey->life_cycle->sets[id];

    if (known->incarnation != set->incarnation)
        *known = (SetMemory){.incarnation = set->incarnation};
    if (survey->is_used[id] || (set->policy.is_log && set->phase != SET_RETIRING)) {
        known->unused_ns = 0;
    } else if (!known->unused_ns) {
        known->unused_ns = survey->now_ns;
        known->unused_ts =
            storage_relation_changed(survey->coordinator->node->storage, RELATION_SHARD_MAP);
    }
    if (!should_begin_retiring(survey, id))
        known->surplus_ns = 0;
    else if (!known->surplus_ns)
        known->surplus_ns = survey->now_ns;
}

static void finish_repair(Ctx *ctx, Scope *scope, Survey *survey, SetId id)
{
    Coordinator *self = survey->coordinator;
    Status st = repair_finish(ctx, scope, self, id, &survey->life_cycle->sets[id].has_pieces);

    if (st == OK)
        notes_clear(self->service->notes, PROBLEM_REPAIR_UNFINISHED, id);
    else if (st != STATUS_RETRY && self->is_leading)
        notes_put(
            self->service->notes,
            (Note){PROBLEM_REPAIR_UNFINISHED, id,
                   scope_printf(
                       scope,
                       "the tables and indexes in set %u could not be checked and rebuilt yet", id),
                   ctx->error.message});
}

static Status look_after(Ctx *ctx, Scope *scope, Survey *survey, SetId id)
{
    const SetInfo *set = &survey->table->sets[id];
    bool is_led = survey->coordinator->leaders[id] && !survey->coordinator->service->is_down[id];

    update_times(survey, id);
    int64_t surplus_ns = survey->life_cycle->sets[id].surplus_ns;
    if (is_due(survey, id))
        return retire(ctx, scope, survey, id);
    if (surplus_ns && survey->now_ns - surplus_ns > survey->patience_ns &&
        !survey->table->moves_paused)
        return start_retiring(ctx, scope, survey, id);
    if (set->phase == SET_REPAIRING && set->is_founded && is_led)
        finish_repair(ctx, scope, survey, id);
    else if (set_may_have_rows(set) && is_led && survey->coordinator->may_have_orphans[id])
        return repair_sweep(ctx, scope, survey->coordinator, id);
    return OK;
}

void life_cycle_step(LifeCycle *self, Scope *scope)
{
    Coordinator *coordinator = self->coordinator;
    Survey survey = {
        .life_cycle = self,
        .coordinator = coordinator,
        .table = coordinator_table(coordinator, scope),
        .now_ns = clock_mono_ns(),
        .patience_ns = settings_int(coordinator->service->settings, SETTING_CLUSTER_REPLACE_AFTER) *
                       SHARD_MS_NS};
    Ctx ctx = {.cancel = &coordinator->is_stopping};

    if (survey.table->last == 0 || survey.now_ns < self->next_ns)
        return;
    survey.standing = health_assess(coordinator->service, scope);
    Status st = rows_find_used_sets(&ctx, coordinator->node->storage, survey.table, survey.is_used,
                                    survey.is_policy_used);
    for (SetId id = 1; st == OK && id <= survey.table->last && coordinator->is_leading; id++) {
        Status result =
            survey.table->sets[id].phase == SET_RETIRED ? OK : look_after(&ctx, scope, &survey, id);

        if (result != OK && result != STATUS_RETRY && coordinator->is_leading)
            shard_log(coordinator->service, "set %u: %s", id, ctx.error.message);
        error_clear(&ctx);
    }
    self->next_ns = clock_mono_ns() + STEP_NS;
    ctx_free(&ctx);
}

// --- the removal of a node ----------------------------------------------------------------------

static bool needs_node(const Standing *standing, SetId id, NodeId node)
{
    const GroupStanding *group = &standing->groups[id];

    return set_may_have_rows(&standing->facts.table.sets[id]) &&
           node_set_has(&group->voters, node) &&
           !health_is_majority_without(group, &group->up, node);
}

/* The empty sets that it takes with it get no more shards. */
static Status release_node(Ctx *ctx, Scope *scope, Coordinator *self, NodeId node,
                           const char **veto)
{
    Status st = OK;
    const Standing *standing = health_assess(self->service, scope);
    const SetTable *table = &standing->facts.table;
    MoveStep step = {.coordinator = self, .scope = scope_open(scope, "step")};
    bool is_used[SETS_MAX];

    for (SetId id = 1; !*veto && id <= table->last; id++) {
        if (!needs_node(standing, id, node))
            continue;
        if (!step.txn)
            TRY(lock_placement(ctx, &step, table, is_used, NULL));
        if (is_used[id])
            *veto = standing->groups[id].condition == GROUP_UNAVAILABLE
                        ? "shards that have no quorum need it; start the node, or use \"dbaspot "
                          "cluster repair\" first"
                        : "shards would lose their quorum; drain the node and wait until they have "
                          "moved";
    }
    for (SetId id = 1; !*veto && id <= table->last; id++) {
        if (needs_node(standing, id, node) && table->sets[id].phase == SET_READY)
            TRY(director_edit(
                ctx, self, change_phase,
                &(PhaseChange){self, id, table->sets[id].incarnation, SET_RETIRING, false}));
    }
done:
    step_abort(&step);
    return st;
}

const char *shard_vetoes_removal(ShardService *service, NodeId id)
{
    Coordinator *self = shard_borrow_coordinator(service);
    const char *veto = NULL;
    Ctx ctx = {0};

    if (!self)
        return "this node is not the leader";
    Scope *scope = scope_open(NULL, "removal");
    if (release_node(&ctx, scope, self, id, &veto) != OK)
        veto = "a transaction is placing shards, perhaps on that node; try again";
    ctx_free(&ctx);
    scope_close(scope);
    shard_return_coordinator(service);
    return veto;
}
