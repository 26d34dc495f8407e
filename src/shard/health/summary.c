// SPDX-License-Identifier: Apache-2.0
//
// Turns a Standing into the rows of dbaspot.nodes, dbaspot.sets and dbaspot.problems, and into the
// figures of the metrics and of /readyz. Any thread.
#include "shard/health/health.h"

static uint64_t lag_in_sets(const Standing *standing, NodeId node)
{
    uint64_t lag = 0;

    for (SetId id = 1; id <= standing->facts.table.last; id++) {
        if (set_may_have_rows(&standing->facts.table.sets[id]))
            lag += health_lag(standing, node, id);
    }
    return lag;
}

/* Without `stopped`: the most healthy voters that one of them reaches, itself included. */
static uint32_t count_remaining(const Standing *standing, const NodeSet *healthy, NodeId stopped)
{
    uint32_t most = 0;

    for (const NodeId *one = healthy->ids; one < healthy->ids + healthy->count; one++) {
        uint32_t count = 0;

        for (uint32_t i = 0; *one != stopped && i < healthy->count; i++)
            count += healthy->ids[i] != stopped && !health_is_cut(standing, *one, healthy->ids[i]);
        most = MAX(most, count);
    }
    return most;
}

static const char *find_stop_risk(const Standing *standing, Scope *scope, NodeId node)
{
    const char *risk = NULL;

    if (standing->groups[0].condition == GROUP_UNAVAILABLE &&
        !health_node(standing, node)->received.is_current)
        return "this node has no quorum and does not reach it, so it may still serve the others";
    for (SetId id = 0; id <= standing->facts.table.last; id++) {
        const GroupStanding *group = &standing->groups[id];
        const SetInfo *set = &standing->facts.table.sets[id];
        bool is_log = id && set->policy.is_log && set_takes_shards(set);

        if (!(group->is_used || is_log) || !node_set_has(&group->up, node))
            continue;
        uint32_t remaining = count_remaining(standing, &group->healthy, node);
        if (remaining > group->voters.count / 2)
            continue;
        const char *subject =
            id ? scope_printf(scope, "the %s in set %u", is_log ? "commit log" : "shards", id)
               : "the cluster";
        risk = scope_printf(
            scope, "%s%s%s would have %u of %u voters live%s and caught up", risk ? risk : "",
            risk ? "; " : "", subject, remaining, group->voters.count,
            remaining + node_set_has(&group->healthy, node) < group->healthy.count ? ", connected"
                                                                                   : "");
    }
    return risk;
}

static void describe_nodes(const Standing *standing, Scope *scope, ClusterHealth *out)
{
    for (ClusterNodeRow *row = out->nodes; row < out->nodes + out->nodes_count; row++) {
        const NodeStanding *node = health_node(standing, row->id);

        if (!node)
            continue;
        if (!standing->groups[0].is_heard) /* this node does not learn of new entries */
            row->lag = MAX(row->lag, health_lag(standing, row->id, 0));
        else if (!node->received.is_current && node->received.health >= HEALTH_BEHIND)
            row->lag = health_lag(standing, row->id, 0); /* only the leader hears it */
        row->lag += lag_in_sets(standing, row->id);
        row->disk_available_bytes = node->report.disk.available_bytes;
        row->disk_size_bytes = node->report.disk.total_bytes;
        row->stop_risk = find_stop_risk(standing, scope, row->id);
        if (row->is_local) {
            out->is_unfit = node->report.unfit_ms > 0;
            out->clock_error_us = node->received.clock_error_us;
            out->cut_links_count = node->report.cut_off.count;
        }
    }
}

static const char *state_of(const SetInfo *set, const GroupStanding *group)
{
    static const char *const conditions[] = {[GROUP_UNAVAILABLE] = "unavailable",
                                             [GROUP_ELECTING] = "electing",
                                             [GROUP_DEGRADED] = "degraded",
                                             [GROUP_HEALTHY] = "healthy"};
    static const char *const phases[SET_REPAIRING + 1] = {
        [SET_FOUNDING] = "founding", [SET_RETIRING] = "retiring", [SET_REPAIRING] = "repairing"};

    if (set->phase == SET_READY ||
        (set->is_founded && set->phase != SET_FOUNDING && group->condition == GROUP_UNAVAILABLE))
        return conditions[group->condition];
    return phases[set->phase];
}

static void describe_sets(const Standing *standing, Scope *scope, ClusterHealth *out)
{
    out->sets = scope_new_array(scope, ClusterSetRow, standing->facts.table.last + 1);
    for (SetId id = 1; id <= standing->facts.table.last; id++) {
        const SetInfo *set = &standing->facts.table.sets[id];
        const GroupStanding *group = &standing->groups[id];
        NodeId home = standing->groups[0].leader;
        bool is_cut_off = home && group->leader && health_is_cut(standing, home, group->leader);
        uint64_t lag = 0;

        if (set->phase == SET_RETIRED)
            continue;
        for (uint32_t i = 0; i < group->voters.count; i++)
            lag = MAX(lag, health_lag(standing, group->voters.ids[i], id));
        out->sets[out->sets_count++] = (ClusterSetRow){
            .id = id,
            .leader = group->leader,
            .state = is_cut_off ? "cut_off" : state_of(set, group),
            .regions = set->policy.regions,
            .replicas = {group->voters.ids, group->voters.count},
            .healthy = {group->healthy.ids, group->healthy.count},
            .wanted_count = set->policy.replicas,
            .lag = lag,
            .has_shards = group->is_used,
            .is_commit_log = set->policy.is_log,
            .survivor = group->survivor,
            .survivor_us = (int64_t)(group->survivor_last.commit_ts >> TIMESTAMP_COUNTER_BITS)};
        out->unavailable_count +=
            group->is_used && (group->condition == GROUP_UNAVAILABLE || is_cut_off);
        out->degraded_count += group->is_used && group->condition == GROUP_DEGRADED;
        out->repairing_count += set->phase == SET_REPAIRING;
    }
}

static void describe_problems(const Standing *standing, Scope *scope, ClusterHealth *out)
{
    Problems problems = health_find_problems(standing, scope);

    out->problems = scope_new_array(scope, ClusterProblemRow, problems.count + 1);
    out->problems_count = problems.count;
    for (uint32_t i = 0; i < problems.count; i++) {
        const Note *note = &problems.data[i].note;
        const ProblemInfo *info = &problem_infos[note->kind];

        out->problems[i] =
            (ClusterProblemRow){.kind = info->name,
                                .message = note->message,
                                .advice = info->advice,
                                .detail = note->detail && note->detail[0] ? note->detail : NULL,
                                .is_critical = info->flags & IS_CRITICAL,
                                .node = problems.data[i].node,
                                .set = info->flags & IS_ABOUT_SET ? note->subject : 0};
        out->blocked_moves_count +=
            note->kind == PROBLEM_MOVE_BLOCKED || note->kind == PROBLEM_MOVE_FAILING;
        out->archive_problems_count += (info->flags & IS_ABOUT_ARCHIVE) != 0;
    }
}

void shard_health(ShardService *service, Scope *scope, ClusterHealth *out)
{
    ClusterControl control = cluster_control(*service->home);
    const Standing *standing = health_assess(service, scope);

    *out = (ClusterHealth){.has_caught_up = standing->facts.has_caught_up};
    out->nodes_count = control.list(control.arg, scope, &out->nodes);
    describe_nodes(standing, scope, out);
    describe_sets(standing, scope, out);
    describe_problems(standing, scope, out);
}
