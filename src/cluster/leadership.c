// SPDX-License-Identifier: Apache-2.0
//
// Changes of leadership that do not wait for an election timeout. A planned transfer lets open
// transactions end, releases the lease, and has Raft hand over. When the leader's host refuses
// connections its process is gone. Then, or when it is silent, the voters campaign in turn as soon
// as their lease promises end; pre-vote makes a wrong guess harmless. The Raft thread.
#include "cluster/cluster_int.h"
#include "os/clock.h"

#define DRAIN_NS          (2000 * MS_NS)
#define POLL_NS           (2 * MS_NS)
#define CAMPAIGNS_MAX     3u
/* Raft itself waits for a random time of ELECTION_TICKS to twice that. */
#define SILENT_TICKS_MAX  8u
/* The others' reports need this long to show that a silent node is silent for them too. */
#define CUT_TICKS_MAX     ELECTION_TICKS
#define STALLED_TICKS_MAX (5 * ELECTION_TICKS)

void leadership_transfer(Cluster *cluster, NodeId to)
{
    Leadership *leadership = &cluster->leadership;

    if (!leadership->term || leadership->successor || to == cluster->id)
        return;
    membership_refresh(cluster);
    if (!to)
        to = placement_successor(&cluster->shared.members, cluster->shared.health, cluster->id);
    if (!to || !peers_can_lead(peers_find(cluster, to)))
        return;
    leadership->successor = to;
    cluster_log(cluster, "handing leadership over to node %u",
                peers_node(cluster, leadership->successor));
    leadership->drain_ns = clock_boot_ns() + DRAIN_NS;
    atomic_store(&leadership->is_handing_over, true);
}

static bool is_drained(Cluster *cluster)
{
    Outbox *outbox = engine_outbox(cluster->engine);

    return cluster->host.count_transactions(cluster->host.arg) == 0 &&
           (!outbox || outbox_is_empty(outbox)) &&
           cluster->status.applied == cluster->status.last_index;
}

static void end_transfer(Cluster *cluster)
{
    Leadership *leadership = &cluster->leadership;

    if (leadership->term)
        cluster_log(cluster, "node %u did not take over",
                    peers_node(cluster, leadership->successor));
    leadership->successor = 0;
    leadership->is_released = false;
    lease_revoke(&cluster->lease, false);
    atomic_store(&leadership->is_handing_over, false);
    cluster->host.changed(cluster->host.arg);
}

static void advance_transfer(Cluster *cluster, int64_t now_ns)
{
    Leadership *leadership = &cluster->leadership;

    cluster_wake_at(cluster, now_ns + POLL_NS);
    if (!leadership->term || (leadership->is_released && !cluster->status.is_transferring)) {
        end_transfer(cluster);
    } else if (!peers_can_lead(peers_find(cluster, leadership->successor))) {
        if (leadership->is_released)
            consensus_transfer(cluster->consensus, cluster->id); /* cancels it */
        end_transfer(cluster);
    } else if (!leadership->is_released &&
               (now_ns >= leadership->drain_ns || is_drained(cluster))) {
        leadership->is_released = true;
        lease_revoke(&cluster->lease, true);
        consensus_ping(cluster->consensus);
        consensus_transfer(cluster->consensus, leadership->successor);
    }
}

/* A leader stays until its successor is elected, which may need its vote. */
static void advance_retirement(Cluster *cluster, int64_t now_ns)
{
    Leadership *leadership = &cluster->leadership;

    if (!leadership->retire_ns) {
        leadership_transfer(cluster, 0);
        leadership->retire_ns = leadership->successor
                                    ? leadership->drain_ns + ELECTION_TICKS * cluster->tick_ns
                                    : now_ns;
    }
    if (now_ns < leadership->retire_ns) /* the successor may have failed, or have handed it back */
        leadership_transfer(cluster, 0);
    if (now_ns < leadership->retire_ns && (leadership->successor || !cluster->status.leader))
        return;
    cluster->is_retired = true;
    cluster->host.stop(cluster->host.arg);
}

void leadership_note_absent(Cluster *cluster, NodeId id)
{
    Leadership *leadership = &cluster->leadership;
    const MemberTable *table = &cluster->shared.members;

    if (id != cluster->status.leader)
        return;
    leadership->stagger_ns = 0;
    for (uint32_t i = 0; i < table->count && table->members[i].id != cluster->id; i++)
        leadership->stagger_ns +=
            table->members[i].is_voter && table->members[i].id != id ? cluster->tick_ns / 2 : 0;
    consensus_forget_leader(cluster->consensus);
    leadership->campaign_ns =
        MAX(cluster->lease.promised_until_ns, clock_boot_ns()) + leadership->stagger_ns;
    leadership->campaigns_left = CAMPAIGNS_MAX;
}

/* The home leader serves the clients of all nodes and calls all sets, so it should reach every
   node. Each such transfer leaves fewer cuts, so they end. */
static void avoid_cuts(Cluster *cluster)
{
    const ClusterShared *shared = &cluster->shared;
    Leadership *leadership = &cluster->leadership;
    uint32_t fewest = leadership->term ? reports_count_cuts(cluster) : 0;
    NodeId best = 0;

    for (uint32_t i = 0; i < shared->members.count; i++) {
        const Member *member = &shared->members.members[i];
        const Peer *peer = peers_find(cluster, member->id);

        if (peer && peer->cuts_count < fewest && member->is_voter &&
            placement_is_eligible(member) && shared->health[i] == HEALTH_GOOD) {
            fewest = peer->cuts_count;
            best = member->id;
        }
    }
    leadership->cut_ticks = best ? leadership->cut_ticks + 1 : 0;
    if (leadership->cut_ticks > CUT_TICKS_MAX) {
        leadership->cut_ticks = 0;
        cluster_log(cluster, "node %u reaches nodes that this one cannot", best);
        leadership_transfer(cluster, best);
    }
}

/* A database in an object store may be waiting for blocks that another node has in its cache. */
static void avoid_stall(Cluster *cluster)
{
    Leadership *leadership = &cluster->leadership;
    bool is_stalled = leadership->term && engine_role(cluster->engine) != CLUSTER_LEADING;

    leadership->stalled_ticks = is_stalled ? leadership->stalled_ticks + 1 : 0;
    if (leadership->stalled_ticks > STALLED_TICKS_MAX) {
        leadership->stalled_ticks = 0;
        leadership_transfer(cluster, 0);
    }
}

/* A set's leader whose node is still heard in the home group is more likely busy than gone. */
void leadership_tick(Cluster *cluster)
{
    const Peer *leader = peers_find(cluster, (NodeId)cluster->status.leader);
    bool is_silent = leader && leader->silent_ticks >= SILENT_TICKS_MAX;

    if (is_silent && cluster->home) {
        mutex_lock(&cluster->home->shared.mutex);
        const Peer *node = peers_find(cluster->home, leader->node);
        is_silent = !node || node->silent_ticks >= SILENT_TICKS_MAX - 1;
        mutex_unlock(&cluster->home->shared.mutex);
    }
    if (is_silent)
        leadership_note_absent(cluster, leader->id);
    if (!cluster->home)
        avoid_cuts(cluster);
    if (cluster->commons.bucket)
        avoid_stall(cluster);
}

void leadership_advance(Cluster *cluster)
{
    Leadership *leadership = &cluster->leadership;
    int64_t now_ns = clock_boot_ns();

    if (leadership->ping_ns && now_ns >= leadership->ping_ns) {
        leadership->ping_ns = 0;
        consensus_ping(cluster->consensus);
    }
    if (leadership->campaigns_left && now_ns >= leadership->campaign_ns) {
        leadership->campaigns_left--;
        leadership->campaign_ns = now_ns + 2 * cluster->tick_ns;
        if (lease_allows_vote(&cluster->lease, now_ns))
            consensus_campaign(cluster->consensus);
    }
    if (leadership->campaigns_left)
        cluster_wake_at(cluster, leadership->campaign_ns);
    if (atomic_load(&cluster->retiring) && !cluster->is_retired)
        advance_retirement(cluster, now_ns);
    if (leadership->successor)
        advance_transfer(cluster, now_ns);
}
