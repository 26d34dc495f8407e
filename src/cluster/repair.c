// SPDX-License-Identifier: Apache-2.0
//
// Replaces a replica's damaged database by a copy of a sound one (CLUSTER-6). Replicas do not have
// the same files, so the copy is a whole snapshot. A damaged leader first hands over, and no leader
// hands over to a damaged replica. The Raft log, the term and the vote stay as they are, so the
// replica votes and acknowledges throughout. The Raft thread.
#include "cluster/cluster_int.h"
#include "os/clock.h"
#include "os/incident.h"

/* Between attempts, for damage that comes back or a copy that cannot be had. */
#define REST_NS_MIN (1000 * MS_NS)
#define REST_NS_MAX (300000 * MS_NS)

static void set_damaged(Cluster *cluster, bool is_damaged)
{
    if (atomic_exchange(&cluster->repair.is_damaged, is_damaged) != is_damaged)
        cluster->host.changed(cluster->host.arg);
}

/* A set's readers go to its leader meanwhile. In the home group the server routes by ClusterView.
 */
static void divert_readers(Cluster *cluster, bool diverts)
{
    if (cluster->home && (diverts || cluster->repair.diverts))
        (void)cluster->host.drain(cluster->host.arg, diverts);
    cluster->repair.diverts = diverts;
}

static void fetch_copy(Cluster *cluster)
{
    Repair *repair = &cluster->repair;
    int64_t now_ns = clock_boot_ns();

    if (now_ns < repair->due_ns)
        return;
    bool is_new = now_ns - repair->due_ns > REST_NS_MAX;
    repair->rest_ns = MIN(MAX(is_new ? 0 : 2 * repair->rest_ns, REST_NS_MIN), REST_NS_MAX);
    repair->due_ns = now_ns + repair->rest_ns;
    repair->keeps_log = true;
    cluster_log(cluster, "this replica is damaged; fetching a copy from node %u",
                peers_node(cluster, (NodeId)cluster->status.leader));
    snapshot_fetch_copy(cluster);
}

void repair_tick(Cluster *cluster)
{
    bool is_busy = cluster->transfers || engine_is_reopening(cluster->engine);
    bool is_damaged = cluster->shared.members.count > 1 && incidents_need_repair(cluster->disk.dir);
    bool has_source = peers_can_lead(peers_find(cluster, (NodeId)cluster->status.leader));

    cluster->repair.keeps_log &= is_busy;
    set_damaged(cluster, is_damaged);
    divert_readers(cluster, is_damaged && has_source);
    if (!is_damaged || atomic_load(&cluster->retiring))
        return;
    if (cluster->status.is_leader)
        leadership_transfer(cluster, 0);
    else if (has_source && !is_busy)
        fetch_copy(cluster);
}
