// SPDX-License-Identifier: Apache-2.0
//
// The cluster's side of dbaspot.nodes and the administration functions. A command is checked here,
// against the last known health, and carried out by the Raft thread. Any thread.
#include "cluster/cluster_int.h"
#include "os/clock.h"

#define POLL_NS (10 * MS_NS)

static uint32_t list_nodes(void *arg, Scope *scope, ClusterNodeRow **out)
{
    Cluster *cluster = arg;
    ClusterShared *shared = &cluster->shared;
    NodeId leader = atomic_load(&cluster->leader);

    mutex_lock(&shared->mutex);
    uint32_t count = shared->members.count;
    Member *members = scope_new_array(scope, Member, count);
    *out = scope_new_array(scope, ClusterNodeRow, count);
    for (uint32_t i = 0; i < count; i++) {
        const MemberProfile *profile = &members[i].profile;

        members[i] = shared->members.members[i];
        (*out)[i] = (ClusterNodeRow){
            .id = members[i].id,
            .address = profile->address,
            .role = members[i].id == leader ? "leader"
                    : members[i].is_voter   ? "follower"
                                            : "learner",
            .live = shared->health[i] >= HEALTH_BEHIND,
            .region = profile->region,
            .zone = profile->zone,
            .lag = shared->lag[i],
            .version = profile->version,
            .protocol = shared->members.protocol,
            .newest_protocol = profile->protocols.newest,
            .cluster_address = profile->cluster_address,
            .read_only = profile->read_only,
            .draining = members[i].is_draining || members[i].is_leaving,
            .term = atomic_load(&cluster->term),
            .is_local = members[i].id == cluster->id,
        };
    }
    mutex_unlock(&shared->mutex);
    return count;
}

/* Why the command cannot be carried out; NULL: it can. */
static const char *obstacle_locked(Cluster *cluster, ClusterCommand command, const Member *member)
{
    const ClusterShared *shared = &cluster->shared;
    const MemberTable *table = &shared->members;
    bool others_can_lead = false;

    for (uint32_t i = 0; i < table->count; i++)
        others_can_lead |= table->members[i].id != cluster->id &&
                           placement_is_eligible(&table->members[i]) &&
                           shared->health[i] == HEALTH_GOOD;
    if (command == CLUSTER_RESUME || command == CLUSTER_FINALIZE)
        return NULL;
    if (!member)
        return placement_successor(table, shared->health, cluster->id)
                   ? NULL
                   : "no other voter is live and caught up";
    if (command == CLUSTER_TRANSFER_LEADER)
        return !member->is_voter                ? "the node is not a voter"
               : !placement_is_eligible(member) ? "the node is draining"
               : shared->health[member - table->members] != HEALTH_GOOD
                   ? "the node is down or behind"
                   : NULL;
    if (member->id == cluster->id && !others_can_lead)
        return "no other node can take over as the leader";
    if (members_count_voters(table) > 1 &&
        !placement_survives_without(table, shared->health, member->id))
        return "the other live voters would not be a majority";
    return NULL;
}

static bool may_soon_be_possible(Cluster *cluster, ClusterCommand command, uint32_t node)
{
    ClusterShared *shared = &cluster->shared;
    bool is_any_behind = false;

    mutex_lock(&shared->mutex);
    for (uint32_t i = 0; i < shared->members.count; i++)
        is_any_behind |= shared->health[i] == HEALTH_BEHIND;
    bool may = is_any_behind && atomic_load(&cluster->leader) == cluster->id &&
               obstacle_locked(cluster, command, members_find(&shared->members, node));
    mutex_unlock(&shared->mutex);
    return may;
}

/* A node that has just started is shown as live a few ticks before it counts as caught up. */
static Status await_nodes(Ctx *ctx, Cluster *cluster, ClusterCommand command, uint32_t node)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + ELECTION_TICKS * cluster->tick_ns;
    Event never;

    event_init(&never);
    while (may_soon_be_possible(cluster, command, node) && clock_mono_ns() < deadline_ns) {
        TRY(ctx_check_cancel(ctx));
        event_wait_until(&never, clock_mono_ns() + POLL_NS);
    }
done:
    return st;
}

static Status start_command(void *arg, Ctx *ctx, ClusterCommand command, uint32_t node)
{
    static const char *const verbs[] = {[CLUSTER_DRAIN] = "drain the node",
                                        [CLUSTER_RESUME] = "resume the node",
                                        [CLUSTER_REMOVE] = "remove the node",
                                        [CLUSTER_TRANSFER_LEADER] = "transfer leadership",
                                        [CLUSTER_FINALIZE] = "finalize the upgrade"};
    Status st = OK;
    Cluster *cluster = arg;
    ClusterShared *shared = &cluster->shared;

    if (!cluster->home && await_nodes(ctx, cluster, command, node) != OK)
        return ctx->error.status;
    const char *veto = command == CLUSTER_REMOVE && !cluster->home
                           ? cluster->host.vetoes_removal(cluster->host.arg, node)
                           : NULL;
    mutex_lock(&shared->mutex);
    const Member *member = members_find(&shared->members, node);
    if (atomic_load(&cluster->leader) != cluster->id)
        FAIL(ctx, E_CANNOT_CONNECT_NOW, "cannot %s: this node is not the leader", verbs[command]);
    if (command == CLUSTER_FINALIZE)
        TRY(upgrade_check_finalize(ctx, &shared->members));
    else if (!member && (node || command != CLUSTER_TRANSFER_LEADER))
        FAIL(ctx, E_UNDEFINED_OBJECT, "node %d does not exist", (int32_t)node);
    const char *obstacle = veto ? veto
                           : shared->commands_count == REQUESTS_MAX
                               ? "too many commands are pending"
                               : obstacle_locked(cluster, command, member);
    if (obstacle)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "cannot %s: %s", verbs[command], obstacle);
    shared->commands[shared->commands_count++] = (AdminRequest){command, node};
    waker_set(&cluster->waker);
done:
    mutex_unlock(&shared->mutex);
    return st;
}

ClusterControl cluster_control(Cluster *cluster)
{
    return (ClusterControl){.arg = cluster, .list = list_nodes, .command = start_command};
}
