// SPDX-License-Identifier: Apache-2.0
//
// A group's leader knows how its members are. Where it is not heard, their own reports stand in.
// See health.h.
#include "shard/health/health.h"

#include "shard/health/monitor.h"

#include <stdlib.h>

static_assert(SETS_MAX <= UINT8_MAX, "NodeStanding.places");

static int compare_with_node(const void *id, const void *node)
{
    NodeId wanted = *(const NodeId *)id, found = ((const NodeStanding *)node)->id;

    return (wanted > found) - (wanted < found);
}

const NodeStanding *health_node(const Standing *standing, NodeId id)
{
    return bsearch(&id, standing->nodes, standing->nodes_count, sizeof(NodeStanding),
                   compare_with_node);
}

static bool is_live(const Standing *standing, NodeId id)
{
    const NodeStanding *node = health_node(standing, id);

    return node && node->received.health >= HEALTH_BEHIND;
}

static const GroupState *find_group(const NodeStanding *node, SetId set)
{
    return node && node->places[set] ? &node->report.groups[node->places[set] - 1] : NULL;
}

static bool is_of_present_incarnation(const Standing *standing, const GroupState *group)
{
    return group && (group->set == 0 || cluster_incarnation(group->term) ==
                                            standing->facts.table.sets[group->set].incarnation);
}

const GroupState *health_replica(const Standing *standing, NodeId id, SetId set)
{
    const NodeStanding *node = health_node(standing, id);
    const GroupState *group = find_group(node, set);

    return is_of_present_incarnation(standing, group) && node->received.is_current ? group : NULL;
}

const SeatState *health_seat(const GroupStanding *group, NodeId id)
{
    for (uint32_t i = 0; group->view && i < group->view->seats_count; i++) {
        if (group->view->seats[i].node == id)
            return &group->view->seats[i];
    }
    return NULL;
}

/* The leader's figure is the freshest. Without one, the node's own last report has to do. */
uint64_t health_lag(const Standing *standing, NodeId id, SetId set)
{
    const GroupStanding *group = &standing->groups[set];
    const SeatState *seat = health_seat(group, id);
    const GroupState *own = find_group(health_node(standing, id), set);

    if (id == group->leader ||
        (set && !seat && !node_list_has(&standing->facts.table.sets[set].members, id)))
        return 0;
    if (!is_of_present_incarnation(standing, own))
        own = NULL;
    if (seat && group->leader && group->is_heard && (!own || own->has_caught_up))
        return seat->lag;
    return group->last_index - MIN(group->last_index, own ? own->applied_index : 0);
}

int64_t health_unfit_ms(const Standing *standing, NodeId id)
{
    const NodeStanding *node = health_node(standing, id);

    return node && node->received.is_current ? node->report.unfit_ms : 0;
}

static bool reports_cut(const Standing *standing, NodeId id, NodeId from)
{
    const NodeStanding *node = health_node(standing, id);

    return node && node->received.is_current && node_set_has(&node->report.cut_off, from);
}

bool health_is_cut(const Standing *standing, NodeId one, NodeId other)
{
    return reports_cut(standing, one, other) || reports_cut(standing, other, one);
}

Timestamp health_standby_ts(const Standing *standing)
{
    Timestamp ts = TIMESTAMP_MAX;

    for (uint32_t i = 0; i < standing->nodes_count; i++)
        ts = MIN(ts, standing->nodes[i].has_report ? standing->nodes[i].report.standby_ts : 0);
    return ts;
}

bool health_is_majority_without(const GroupStanding *group, const NodeSet *nodes, NodeId id)
{
    return nodes->count - node_set_has(nodes, id) > group->voters.count / 2;
}

// --- one group ----------------------------------------------------------------------------------

/* Returns whether the view is its leader's. */
static bool choose_view(const Standing *standing, SetId set, GroupStanding *out)
{
    const GroupState *leading = NULL;

    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        const NodeStanding *node = &standing->nodes[i];
        const GroupState *group = find_group(node, set);

        if (!is_of_present_incarnation(standing, group))
            continue;
        if (node->received.is_current && group->is_leading &&
            (!leading || group->term > leading->term))
            leading = group;
        out->last_index = MAX(out->last_index, group->last.index);
        if (!out->view || group->members_version > out->view->members_version)
            out->view = group;
    }
    out->view = leading ? leading : out->view;
    out->leader = leading ? leading->leader : 0;
    return leading != NULL;
}

static bool is_live_but_unheard(const Standing *standing, NodeId id)
{
    return is_live(standing, id) && !health_node(standing, id)->received.is_current;
}

/* A leader behind a cut link is known from its followers, or from the home leader. */
static NodeId find_unheard_leader(const Standing *standing, SetId set)
{
    bool has_witness = false;

    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        const GroupState *group = health_replica(standing, standing->nodes[i].id, set);

        has_witness |= group != NULL;
        if (group && is_live_but_unheard(standing, group->leader))
            return group->leader;
    }
    NodeId directed = standing->facts.directed[set];
    return !has_witness && is_live_but_unheard(standing, directed) ? directed : 0;
}

/* The last report that came over a cut link can be from before a replica moved. */
static bool is_view_outdated(const Standing *standing, SetId set, const GroupStanding *group)
{
    bool has_former_voter = false;

    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        if (health_replica(standing, standing->nodes[i].id, set))
            return false;
    }
    for (uint32_t i = 0; group->view && i < group->view->seats_count; i++) {
        const SeatState *seat = &group->view->seats[i];

        has_former_voter |= seat->is_voter && seat->node != group->leader &&
                            !node_list_has(&standing->facts.table.sets[set].members, seat->node);
    }
    return has_former_voter;
}

static void add_voter(const Standing *standing, SetId set, const SeatState *seat, bool is_led,
                      GroupStanding *out)
{
    const GroupState *own = health_replica(standing, seat->node, set);
    bool is_unheard = is_live_but_unheard(standing, seat->node);
    bool is_up = is_led ? seat->health >= HEALTH_BEHIND && is_live(standing, seat->node)
                        : own || (is_unheard && out->leader);

    out->voters.ids[out->voters.count++] = seat->node;
    if (is_up)
        out->up.ids[out->up.count++] = seat->node;
    if (is_up && out->leader &&
        (is_led ? seat->health == HEALTH_GOOD
                : !health_is_cut(standing, seat->node, out->leader)) &&
        (own ? own->has_caught_up : is_unheard))
        out->healthy.ids[out->healthy.count++] = seat->node;
}

/* While a repair has not founded the set, the replicas of its last incarnation are candidates too.
 */
static void find_survivor(const Standing *standing, SetId set, GroupStanding *out)
{
    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        const NodeStanding *node = &standing->nodes[i];
        const GroupState *group = find_group(node, set);
        const LogPoint *best = &out->survivor_last;

        if (!group || !node->received.is_current || group->last.index == 0 ||
            (standing->facts.table.sets[set].is_founded &&
             !is_of_present_incarnation(standing, group)))
            continue;
        if (group->last.term > best->term ||
            (group->last.term == best->term && group->last.index > best->index)) {
            out->survivor = node->id;
            out->survivor_last = group->last;
        }
    }
}

static void assess_group(const Standing *standing, SetId set, GroupStanding *out)
{
    const NodeList *wanted = &standing->facts.table.sets[set].members;
    bool is_led = choose_view(standing, set, out);

    out->is_heard = is_led;
    out->is_used = set == 0 || standing->facts.is_used[set];
    if (!is_led)
        out->leader = find_unheard_leader(standing, set);
    if (out->leader && is_view_outdated(standing, set, out))
        out->view = NULL;
    for (uint32_t i = 0; out->view && i < out->view->seats_count; i++) {
        if (out->view->seats[i].is_voter)
            add_voter(standing, set, &out->view->seats[i], is_led, out);
    }
    for (uint32_t i = 0; !out->view && i < wanted->count; i++)
        add_voter(standing, set, &(SeatState){.node = wanted->ids[i]}, false, out);
    if (!health_is_majority_without(out, &out->up, 0) ||
        (!out->leader && standing->facts.is_overdue[set]))
        out->condition = GROUP_UNAVAILABLE;
    else if (!out->leader)
        out->condition = GROUP_ELECTING;
    else if (out->healthy.count <
             MAX(wanted->count,
                 MIN(out->voters.count, standing->facts.table.sets[set].policy.replicas)))
        out->condition = GROUP_DEGRADED;
    else
        out->condition = GROUP_HEALTHY;
    if (set && out->condition == GROUP_UNAVAILABLE) {
        out->leader = 0;
        find_survivor(standing, set, out);
    }
}

Standing *health_assess(ShardService *service, Scope *scope)
{
    Standing *standing = scope_new(scope, Standing);
    ReceivedReport *received;

    standing->self = shard_own_id(service);
    monitor_read_facts(service->monitor, &standing->facts);
    standing->nodes_count = cluster_reports(*service->home, scope, &received);
    standing->nodes = scope_new_array(scope, NodeStanding, standing->nodes_count + 1);
    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        NodeStanding *node = &standing->nodes[i];

        node->id = received[i].member.id;
        node->received = received[i];
        node->has_report = node_report_decode(scope, received[i].report, &node->report);
        for (uint32_t k = node->report.groups_count; k > 0; k--)
            node->places[node->report.groups[k - 1].set] = (uint8_t)k;
    }
    standing->groups = scope_new_array(scope, GroupStanding, standing->facts.table.last + 1);
    for (SetId set = 0; set <= standing->facts.table.last; set++)
        assess_group(standing, set, &standing->groups[set]);
    return standing;
}
