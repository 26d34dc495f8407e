// SPDX-License-Identifier: Apache-2.0
//
// Moves a set's members and leadership towards what the home leader wants. New replicas join by
// themselves; old ones are removed only after all wanted ones have caught up.
#include "shard/set/replicas.h"

static void request(Cluster *group, ClusterCommand command, NodeId member)
{
    ClusterControl control = cluster_control(group);
    Ctx ctx;

    ctx_init(&ctx);
    if (control.command(control.arg, &ctx, command, member) != OK)
        error_clear(&ctx); /* not safe yet; the next round asks again */
}

SetReport replicas_steer(Cluster *group, const SetInfo *wanted, const NodeSet *avoided)
{
    ClusterView view = cluster_view(group);
    SetReport report = {0};
    NodeId unwanted = 0, preferred = 0, substitute = 0;
    uint32_t ready = 0, voting = 0;
    Health health[MEMBERS_MAX];
    MemberTable table;
    bool is_avoided = false;

    cluster_members(group, &table, health);
    for (uint32_t i = 0; i < table.count; i++) {
        const Member *member = &table.members[i];
        NodeId node = cluster_set_member_node(member);
        bool is_wanted = node_list_has(&wanted->members, node);
        if (member->is_voter && report.voters.count < NODE_LIST_MAX)
            report.voters.ids[report.voters.count++] = node;
        if (member->is_leaving)
            continue;
        ready += is_wanted && health[i] == HEALTH_GOOD;
        voting += is_wanted && member->is_voter;
        unwanted = is_wanted ? unwanted : member->id;
        is_avoided |= member->id == view.self && node_set_has(avoided, node);
        if (node == wanted->members.ids[0] && !node_set_has(avoided, node))
            preferred = member->id;
        if (member->is_voter && health[i] == HEALTH_GOOD && !node_set_has(avoided, node))
            substitute = member->id;
    }
    report.is_settled =
        voting == wanted->members.count && voting == table.count && preferred == view.self;
    if (view.role != CLUSTER_LEADING || wanted->members.count == 0)
        return report;
    if (unwanted && ready == wanted->members.count)
        request(group, CLUSTER_REMOVE, unwanted);
    else if (is_avoided && substitute)
        request(group, CLUSTER_TRANSFER_LEADER, substitute);
    else if (preferred && preferred != view.self)
        request(group, CLUSTER_TRANSFER_LEADER, preferred);
    return report;
}
