// SPDX-License-Identifier: Apache-2.0
//
// Changes of the member table. Only a leader with no change in flight proposes one (CLUSTER-4);
// whoever asks for something repeats it until the table shows it. Gossip supplies liveness, which
// steers placement but decides nothing. The Raft thread.
#include "cluster/cluster_int.h"
#include "os/clock.h"
#include "os/file.h"

static bool may_propose(const Cluster *cluster)
{
    RaftStatus status = consensus_status(cluster->consensus);

    return status.is_leader && !status.has_pending_config && !cluster->leadership.successor &&
           engine_outbox(cluster->engine);
}

static void propose(Cluster *cluster, MemberTable *next)
{
    ASSERT(may_propose(cluster));
    next->version++;
    strbuf_clear(&cluster->proposal);
    members_encode(&cluster->proposal, next);
    consensus_propose(cluster->consensus, true, strbuf_str(&cluster->proposal));
}

// --- health -------------------------------------------------------------------------------------

static Health health_of(Cluster *cluster, Peer *peer, int64_t now_ns)
{
    int64_t patience_ns = settings_int(cluster->settings, SETTING_CLUSTER_REPLACE_AFTER) * MS_NS;
    bool is_heard = now_ns - peer->heard_ns < ELECTION_TICKS * cluster->tick_ns;

    if (peer->is_absent || !(is_heard || gossip_is_live(cluster->gossip, peer->id)))
        return now_ns - peer->live_ns > patience_ns ? HEALTH_LOST : HEALTH_DOWN;
    peer->live_ns = now_ns;
    return is_heard && !peer->is_unfit && (!cluster->status.is_leader || peers_can_lead(peer)) &&
                   peer->status.applied_index >= MAX(cluster->leadership.past_commits[0], 1)
               ? HEALTH_GOOD
               : HEALTH_BEHIND;
}

/* True if a member's liveness has changed. */
static bool refresh_health_locked(Cluster *cluster)
{
    ClusterShared *shared = &cluster->shared;
    const Peer *leader = peers_find(cluster, (NodeId)cluster->status.leader);
    uint64_t commit = MAX(cluster->status.commit, leader ? leader->status.commit_index : 0);
    int64_t now_ns = clock_boot_ns();
    bool changed = false, has_other_build = false;

    for (uint32_t i = 0; i < shared->members.count; i++) {
        Peer *peer = peers_find(cluster, shared->members.members[i].id);
        uint64_t applied =
            peer ? peer->status.applied_index : engine_applied_index(cluster->engine);
        Health health = peer ? health_of(cluster, peer, now_ns) : HEALTH_GOOD;

        changed = changed || (health >= HEALTH_BEHIND) != (shared->health[i] >= HEALTH_BEHIND);
        shared->health[i] = health;
        has_other_build |= peer && health >= HEALTH_BEHIND && peer->digest != program_digest;
        shared->lag[i] = commit - MIN(commit, applied);
    }
    atomic_store(&cluster->has_other_build, has_other_build);
    shared->last = raftlog_point(cluster->log, raftlog_last_index(cluster->log));
    return changed;
}

void membership_refresh(Cluster *cluster)
{
    mutex_lock(&cluster->shared.mutex);
    bool changed = refresh_health_locked(cluster);
    mutex_unlock(&cluster->shared.mutex);
    if (changed)
        cluster->host.changed(cluster->host.arg);
}

// --- the table ----------------------------------------------------------------------------------

void membership_fail_removed(Cluster *cluster)
{
    Ctx ctx;

    ctx_init(&ctx);
    atomic_store(&cluster->removed, true);
    /* An empty file that tells whoever starts the node, such as the container's script. */
    const char *mark =
        scope_printf(cluster->scratch, "%s/" NODE_RAFT_DIR "/removed", cluster->disk.dir);
    if (!cluster->home && files_replace(&ctx, files_os(), mark, STR("")) != OK)
        error_clear(&ctx);
    error_raise(&ctx, E_CONFIG_FILE, "node %u was removed from the cluster",
                peers_node(cluster, cluster->id));
    error_hint(&ctx,
               "To add this machine again, start it with an empty data directory and --join.");
    cluster_fail(cluster, &ctx);
}

static void install_protocol(Cluster *cluster, const MemberTable *table)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (upgrade_check_table(&ctx, cluster, table) != OK)
        cluster_fail(cluster, &ctx);
    else if (cluster->protocol && cluster->protocol != table->protocol)
        cluster_log(cluster, "the upgrade is finalized: the cluster uses protocol %u",
                    table->protocol);
    atomic_store(&cluster->protocol, table->protocol);
}

void membership_install(Cluster *cluster, const MemberTable *table)
{
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++) {
        NodeId id = cluster->peers[i].id;

        if (id == 0 || id > table->last_id || members_find(table, id))
            continue;
        cluster_log(cluster, "node %u was removed", cluster->peers[i].node);
        inbound_close(cluster, id);
        peers_forget(&cluster->peers[i]);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        const Member *member = &table->members[i];
        const Member *before = members_find(&cluster->shared.members, member->id);
        const char *address = member->profile.cluster_address;
        NodeId node = cluster->home ? cluster_set_member_node(member) : member->id;

        if (!before || before->is_voter != member->is_voter)
            cluster_log(cluster, "node %u at %s is a %s", node, address,
                        member->is_voter ? "voter" : "learner");
        if (member->id != cluster->id &&
            (!before || strcmp(before->profile.cluster_address, address) != 0))
            peers_meet(cluster, member->id, node, address);
    }
    install_protocol(cluster, table);
    mutex_lock(&cluster->shared.mutex);
    cluster->shared.members = *table;
    refresh_health_locked(cluster);
    mutex_unlock(&cluster->shared.mutex);
    if (!members_find(table, cluster->id))
        membership_fail_removed(cluster);
}

static bool is_outdated(const Member *known, const Member *member)
{
    return known && (memcmp(&known->profile, &member->profile, sizeof known->profile) != 0 ||
                     known->run != member->run);
}

void membership_describe(Cluster *cluster, const Member *member)
{
    if (!is_outdated(members_find(&cluster->shared.members, member->id), member) ||
        !may_propose(cluster))
        return;
    MemberTable next = cluster->shared.members;
    Member *known = members_find(&next, member->id);
    known->profile = member->profile;
    known->run = member->run;
    known->is_draining = false;
    propose(cluster, &next);
}

static bool is_in_same_place(const Cluster *cluster, const Member *known, const Member *member)
{
    if (cluster->home)
        return cluster_set_member_node(known) == cluster_set_member_node(member);
    return strcmp(known->profile.cluster_address, member->profile.cluster_address) == 0;
}

/* A new member in the place of one that is down replaces it: that one has lost its disk. */
static void add_member(Cluster *cluster, const Member *member)
{
    MemberTable next = cluster->shared.members;

    for (uint32_t i = 0; i < next.count; i++) {
        Member *known = &next.members[i];

        if (!is_in_same_place(cluster, known, member))
            continue;
        if (!known->is_leaving && cluster->shared.health[i] <= HEALTH_DOWN) {
            known->is_leaving = true;
            propose(cluster, &next);
        }
        cluster_complain(
            cluster, "a new member is in the place of node %u, and replaces it once that is down",
            peers_node(cluster, known->id));
        return;
    }
    next.members[next.count++] =
        (Member){.id = ++next.last_id, .run = member->run, .profile = member->profile};
    propose(cluster, &next);
}

static bool is_vetoed(Cluster *cluster, const Member *member)
{
    if (!cluster->host.vetoes_region)
        return false;
    scope_reset(cluster->scratch);
    const char *reason =
        cluster->host.vetoes_region(cluster->host.arg, cluster->scratch, member->profile.region);
    if (reason)
        cluster_complain(cluster, "the node at %s, in region \"%s\", must wait to join: %s",
                         member->profile.cluster_address, member->profile.region, reason);
    return reason != NULL;
}

void membership_admit(Cluster *cluster, const Member *member, StrBuf *answer)
{
    const MemberTable *table = &cluster->shared.members;
    char next[MEMBER_ADDRESS_BYTES];

    peers_address(cluster, (NodeId)cluster->status.leader, next);
    if (cluster->status.is_leader)
        memcpy(next, cluster->self.profile.cluster_address, sizeof next);

    for (uint32_t i = 0; i < table->count; i++) {
        if (table->members[i].run == member->run) {
            size_t start = frame_open(answer, FRAME_JOINED);

            bytes_put_u32(answer, table->members[i].id);
            members_encode(answer, table);
            frame_close(answer, start);
            return;
        }
    }
    if (table->count >= members_limit(cluster_protocol(cluster))) {
        frame_put(answer, FRAME_REFUSE,
                  table->count == MEMBERS_MAX ? STR("the cluster has the maximum number of nodes")
                                              : STR("the cluster has the maximum number of nodes "
                                                    "until its upgrade is finalized"));
        return;
    }
    if (may_propose(cluster) && !is_vetoed(cluster, member))
        add_member(cluster, member);
    frame_put(answer, FRAME_REDIRECT, str_from(next));
}

static void run_command(Cluster *cluster, AdminRequest request)
{
    MemberTable next = cluster->shared.members;
    Member *member = members_find(&next, request.node);

    if (request.command == CLUSTER_TRANSFER_LEADER) {
        leadership_transfer(cluster, request.node);
    } else if (request.command == CLUSTER_FINALIZE) {
        next.protocol = upgrade_find_oldest(&next)->profile.protocols.newest;
        if (next.protocol > cluster->protocol) /* CLUSTER-5 */
            propose(cluster, &next);
    } else if (member) {
        member->is_draining = request.command != CLUSTER_RESUME;
        member->is_leaving = request.command == CLUSTER_REMOVE;
        propose(cluster, &next);
    }
}

void membership_advance(Cluster *cluster)
{
    ClusterShared *shared = &cluster->shared;

    mutex_lock(&shared->mutex);
    AdminRequest request = shared->commands[0];
    if (!cluster->status.is_leader)
        shared->commands_count = 0;
    bool runs = shared->commands_count && may_propose(cluster);
    if (runs)
        memmove(shared->commands, shared->commands + 1, --shared->commands_count * sizeof request);
    mutex_unlock(&shared->mutex);
    if (runs)
        run_command(cluster, request);
}

static void describe_self(Cluster *cluster)
{
    StrBuf *out = peers_output(cluster, (NodeId)cluster->status.leader, LINK_CONTROL);
    Member self = cluster->self;

    self.id = cluster->id;
    membership_describe(cluster, &self);
    if (out && is_outdated(members_find(&cluster->shared.members, self.id), &self)) {
        size_t start = frame_open(out, FRAME_DESCRIBE);

        member_encode(out, &self);
        frame_close(out, start);
    }
}

/* A gateway's readers come and go without their directories. */
static bool release_reader(const Cluster *cluster, MemberTable *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        Member *member = &table->members[i];

        if (member->profile.read_only && !member->is_voter &&
            cluster->shared.health[i] == HEALTH_LOST &&
            settings_bool(cluster->settings, SETTING_BEHIND_GATEWAY)) {
            members_remove(table, member->id);
            return true;
        }
    }
    return false;
}

static void place_voters(Cluster *cluster)
{
    MemberTable next = cluster->shared.members;
    uint32_t factor = (uint32_t)settings_int(cluster->settings, SETTING_REPLICATION_FACTOR);

    if (factor && factor != next.replication_factor) {
        next.replication_factor = factor;
        propose(cluster, &next);
    } else if (placement_step(&next, cluster->shared.health, cluster->id) ||
               release_reader(cluster, &next)) {
        propose(cluster, &next);
    } else if (cluster->is_unfit || !placement_is_eligible(members_find(&next, cluster->id))) {
        leadership_transfer(cluster, 0);
    }
}

void membership_tick(Cluster *cluster)
{
    uint64_t *past_commits = cluster->leadership.past_commits;

    if (atomic_load(&cluster->failed))
        return;
    if (cluster->ticks % ELECTION_TICKS == 0) {
        past_commits[0] = past_commits[1];
        past_commits[1] = cluster->status.commit;
    }
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++) {
        if (cluster->peers[i].id && !gossip_is_live(cluster->gossip, cluster->peers[i].id))
            gossip_announce(cluster->gossip, cluster->peers[i].id);
    }
    membership_refresh(cluster);
    describe_self(cluster);
    if (may_propose(cluster))
        place_voters(cluster);
}
