// SPDX-License-Identifier: Apache-2.0
//
// Connects consensus to the log, the peers and the engine. A leader sends its appends before it
// syncs them itself, and does not wait for one batch before it sends the next. The Raft thread.
#include "cluster/cluster_int.h"
#include "os/clock.h"

/* Small entries in flight; what commits meanwhile shares the next one. */
#define PIPELINE_ENTRIES_MAX     2u
/* A commit waits behind all bytes in flight, but a link between regions needs many to be full. */
#define PIPELINE_BYTES_MAX       ((uint64_t)1 << 20)
#define FAR_PIPELINE_BYTES_MAX   ((uint64_t)4 << 20)
/* A follower takes no entries while this much is committed and not applied. */
#define BACKLOG_BYTES_MAX        ((uint64_t)64 << 20)
#define SNAPSHOT_RETENTION_BYTES ((uint64_t)4 << 30)
/* Followers learn of a commit with the next append, or after this long. Those of a set can wait:
   who reads there asks for a barrier, or accepts older rows. */
#define PING_DELAY_NS            (3 * MS_NS)
#define SET_PING_DELAY_NS        (100 * MS_NS)

/* No follower is spared once an entry has waited this long for its quorum. That is what a commit
   loses when a follower stalls, until the spared one has overtaken it. */
#define STALL_NS (10 * MS_NS)

/* Each tick renews the lease. With a long election timeout, ticks alone would leave gaps. */
#define LEASE_RENEWAL_NS (LEASE_NS / 3)

/* Between the heartbeats to a learner that has applied everything. */
#define LEARNER_HEARTBEAT_TICKS 3u

/* The context of a read-index round, which comes back with its answer. */
typedef struct Round {
    uint64_t run;
    uint64_t number;
    uint64_t ticket;
    uint64_t lease_epoch;
    int64_t began_ns, began_wall_us;
} Round;

static bool has_failed(Cluster *cluster)
{
    return atomic_load(&cluster->failed);
}

// --- what consensus calls -----------------------------------------------------------------------

static uint64_t first_index(void *arg)
{
    return raftlog_base(((Cluster *)arg)->log).index + 1;
}

static uint64_t last_index(void *arg)
{
    return raftlog_last_index(((Cluster *)arg)->log);
}

static uint64_t term_of(void *arg, uint64_t index)
{
    return raftlog_point(((Cluster *)arg)->log, index).term;
}

/* After a failure the entry is empty, but nothing is sent or applied any more. */
static RaftEntry read_entry(void *arg, uint64_t index)
{
    Cluster *cluster = arg;
    RaftEntry entry;
    Ctx ctx;

    ctx_init(&ctx);
    if (raftlog_read(&ctx, cluster->log, &cluster->cursor, index, &entry) != OK)
        cluster_fail(cluster, &ctx);
    return entry;
}

static void needs_snapshot(void *arg, uint64_t id)
{
    Peer *peer = peers_find(arg, (NodeId)id);

    if (peer)
        peer->needs_snapshot = true;
}

static StrBuf *output_for(Cluster *cluster, const RaftMessage *message)
{
    NodeId to = (NodeId)message->to;

    if (message->kind == RAFT_APPEND_RESPONSE)
        return peers_answer_output(cluster, to);
    return peers_output(cluster, to, message->kind == RAFT_APPEND ? LINK_APPEND : LINK_CONTROL);
}

/* No quorum or lease counts on a learner, and most members of a large home group are learners. */
static bool skips_heartbeat(Cluster *cluster, NodeId to)
{
    const Member *member = cluster->home ? NULL : members_find(&cluster->shared.members, to);
    Peer *peer = peers_find(cluster, to);

    if (!member || member->is_voter || !peer)
        return false;
    if (cluster->ticks < peer->heartbeat_tick &&
        peer->status.applied_index >= raftlog_last_index(cluster->log))
        return true;
    peer->heartbeat_tick = cluster->ticks + LEARNER_HEARTBEAT_TICKS;
    return false;
}

static void send_message(void *arg, const RaftMessage *message)
{
    Cluster *cluster = arg;
    StrBuf *out = output_for(cluster, message);

    if (!out || has_failed(cluster) ||
        (message->kind == RAFT_HEARTBEAT && skips_heartbeat(cluster, (NodeId)message->to)))
        return;
    size_t start = peers_begin_frame(cluster, out, FRAME_RAFT);
    message_encode(out, message);
    frame_close(out, start);
}

static bool persist(void *arg, const RaftHardState *state, const RaftEntry *entries, size_t count)
{
    Cluster *cluster = arg;
    Ctx ctx;

    ctx_init(&ctx);
    peers_flush(cluster); /* the followers sync while this node does */
    if (!has_failed(cluster) && raftlog_append(&ctx, cluster->log, state, entries, count) != OK)
        cluster_fail(cluster, &ctx);
    return !has_failed(cluster);
}

/* A table from a snapshot or from joining may be ahead of the log; its entries are skipped. */
static RaftSeat commit_config(Cluster *cluster, const RaftEntry *entry)
{
    Status st = OK;
    ByteReader reader = {.rest = entry->data};
    RaftSeat seat = {0};
    MemberTable table;
    Ctx ctx;

    ctx_init(&ctx);
    members_decode(&reader, &table);
    if (reader.bad)
        FAIL(&ctx, E_DATA_CORRUPTED, "the Raft log has a malformed member table");
    if (table.version != cluster->shared.members.version + 1)
        goto done;
    TRY(raftlog_set_members(&ctx, cluster->log, entry->index, &table));
    seat = members_changed_seat(&cluster->shared.members, &table);
    lease_revoke(&cluster->lease, cluster->leadership.is_released); /* the quorum is another one */
    membership_install(cluster, &table);
done:
    if (st != OK)
        cluster_fail(cluster, &ctx);
    return seat;
}

static RaftSeat committed(void *arg, const RaftEntry *entry)
{
    Cluster *cluster = arg;
    bool is_own = entry->term == cluster->leadership.term;

    if (has_failed(cluster))
        return (RaftSeat){0};
    engine_commit(cluster->engine, entry->index, is_own);
    if (is_own && cluster->shared.members.count > 1)
        cluster->leadership.ping_ns =
            clock_boot_ns() + (cluster->home ? SET_PING_DELAY_NS : PING_DELAY_NS);
    return entry->is_config ? commit_config(cluster, entry) : (RaftSeat){0};
}

static void read_ready(void *arg, Str context, uint64_t index)
{
    Cluster *cluster = arg;
    Round round;

    if (context.len != sizeof round || has_failed(cluster))
        return;
    memcpy(&round, context.ptr, sizeof round);
    if (round.run != cluster->self.run)
        return;
    if (cluster->leadership.term)
        lease_extend(&cluster->lease, round.lease_epoch, round.began_ns, round.began_wall_us);
    engine_await(cluster->engine, round.ticket, index);
}

// --- roles --------------------------------------------------------------------------------------

/* Follows every call that can change the role, before its messages are sent: a deposed leader has
   no lease by the time it votes (CLUSTER-2). */
static void observe(Cluster *cluster)
{
    Leadership *leadership = &cluster->leadership;
    RaftStatus status = cluster->status = consensus_status(cluster->consensus);
    uint64_t led_term = status.is_leader ? status.term : 0;

    if (led_term != leadership->term) {
        lease_revoke(&cluster->lease, false);
        engine_step_down(cluster->engine);
        leadership->term = led_term;
    }
    if (status.leader == atomic_load(&cluster->leader) &&
        status.term == atomic_load(&cluster->term))
        return;
    if (status.leader)
        cluster_log(cluster, "node %u is the leader in term %llu",
                    peers_node(cluster, (NodeId)status.leader), (unsigned long long)status.term);
    else if (atomic_load(&cluster->leader))
        cluster_log(cluster, "node %u is no longer the leader",
                    peers_node(cluster, cluster->leader));
    if (status.leader || status.term != atomic_load(&cluster->term))
        leadership->campaign_ns = clock_boot_ns() + LEASE_NS + leadership->stagger_ns;
    if (status.leader)
        leadership->campaigns_left = 0;
    cluster->rounds.started = 0; /* a round under way is lost */
    atomic_store(&cluster->term, status.term);
    atomic_store(&cluster->leader, (NodeId)status.leader);
    cluster->host.changed(cluster->host.arg);
}

Status driver_open(Ctx *ctx, Cluster *cluster, const NodeState *state)
{
    ConsensusHost host = {.arg = cluster,
                          .first_index = first_index,
                          .last_index = last_index,
                          .term = term_of,
                          .entry = read_entry,
                          .needs_snapshot = needs_snapshot,
                          .send = send_message,
                          .restore = snapshot_accepted,
                          .persist = persist,
                          .committed = committed,
                          .read_ready = read_ready};
    RaftSeat seats[MEMBERS_MAX];

    cluster->consensus = consensus_new(&host, state->id, ELECTION_TICKS, &state->hard,
                                       members_seats(&state->members, seats));
    if (!cluster->consensus)
        return error_raise(ctx, E_DATA_CORRUPTED, "the stored member table is invalid");
    if (members_count_voters(&state->members) == 1)
        consensus_campaign(cluster->consensus);
    observe(cluster);
    return OK;
}

// --- input --------------------------------------------------------------------------------------

/* The leader knows of entries that this node acknowledged and no longer has. */
static void fail_rolled_back(Cluster *cluster)
{
    Ctx ctx;

    ctx_init(&ctx);
    error_raise(&ctx, E_DATA_CORRUPTED,
                "this node's Raft log lacks entries that it has acknowledged");
    error_hint(&ctx, "The data directory is damaged or an old copy. Empty it and join again.");
    cluster_fail(cluster, &ctx);
}

static bool is_backlogged(Cluster *cluster)
{
    uint64_t unapplied = raftlog_bytes_after(cluster->log, engine_applied_index(cluster->engine));

    return unapplied > BACKLOG_BYTES_MAX &&
           unapplied - raftlog_bytes_after(cluster->log, cluster->status.applied) >
               BACKLOG_BYTES_MAX;
}

void driver_receive(Cluster *cluster, Peer *from, ByteReader *payload)
{
    Str encoded = payload->rest;
    int64_t now_ns = clock_boot_ns();
    RaftMessage message;

    scope_reset(cluster->scratch);
    message_decode(cluster->scratch, payload, &message);
    if (payload->bad || message.from != from->id || has_failed(cluster))
        return;
    bool is_current = message.term >= cluster->status.term;
    if (is_current && (message.kind == RAFT_HEARTBEAT || message.kind == RAFT_TIMEOUT_NOW)) {
        lease_promise(&cluster->lease, message.term, from->status.lease_epoch, now_ns);
        cluster->compact_index = from->status.compact_index;
    }
    if (message.kind == RAFT_READ_INDEX) /* its barrier waits for the entries */
        from->held_until_ns = now_ns;
    if (is_current && message.kind == RAFT_HEARTBEAT &&
        message.commit > cluster->status.last_index) {
        fail_rolled_back(cluster);
    } else if ((message.kind == RAFT_REQUEST_VOTE || message.kind == RAFT_TIMEOUT_NOW) &&
               !lease_allows_vote(&cluster->lease, now_ns)) {
        if (message.kind == RAFT_REQUEST_VOTE) {
            strbuf_clear(&cluster->leadership.deferred_vote);
            strbuf_append_str(&cluster->leadership.deferred_vote, encoded);
        }
    } else if (message.kind != RAFT_APPEND || !is_backlogged(cluster)) {
        consensus_step(cluster->consensus, &message);
        observe(cluster);
    }
}

static void step_deferred_vote(Cluster *cluster)
{
    StrBuf *deferred = &cluster->leadership.deferred_vote;
    RaftMessage message;

    if (!lease_allows_vote(&cluster->lease, clock_boot_ns())) {
        cluster_wake_at(cluster, cluster->lease.promised_until_ns);
        return;
    }
    message_decode(cluster->scratch, &(ByteReader){.rest = strbuf_str(deferred)}, &message);
    consensus_step(cluster->consensus, &message);
    strbuf_clear(deferred);
}

// --- work ---------------------------------------------------------------------------------------

static void start_round(Cluster *cluster)
{
    Round round = {.run = cluster->self.run,
                   .number = ++cluster->rounds.count,
                   .ticket = atomic_load(&cluster->rounds.requested),
                   .lease_epoch = cluster->lease.epoch,
                   .began_ns = clock_boot_ns(),
                   .began_wall_us = clock_wall_us()};

    cluster->rounds.started = round.ticket;
    cluster->rounds.began_ns = round.began_ns;
    consensus_read_index(cluster->consensus, str_make((const char *)&round, sizeof round));
}

static void keep_lease(Cluster *cluster)
{
    if (!cluster->status.is_leader || cluster->tick_ns <= LEASE_RENEWAL_NS)
        return;
    if (clock_boot_ns() >= cluster->rounds.began_ns + LEASE_RENEWAL_NS)
        start_round(cluster);
    cluster_wake_at(cluster, cluster->rounds.began_ns + LEASE_RENEWAL_NS);
}

static bool pipeline_has_room(const Cluster *cluster, uint64_t bytes)
{
    const MemberTable *table = &cluster->shared.members;

    if (bytes < PIPELINE_BYTES_MAX)
        return true;
    for (uint32_t i = 1; i < table->count; i++) {
        if (strcmp(table->members[i].profile.region, table->members[0].profile.region) != 0)
            return bytes < FAR_PIPELINE_BYTES_MAX;
    }
    return false;
}

static void propose_commits(Cluster *cluster)
{
    Outbox *outbox = engine_outbox(cluster->engine);
    uint64_t entries = cluster->status.last_index - cluster->status.commit;

    if (!outbox || cluster->status.is_transferring)
        return;
    uint64_t bytes = raftlog_bytes_after(cluster->log, cluster->status.commit);
    while (pipeline_has_room(cluster, bytes) &&
           outbox_take(outbox, entries++ >= PIPELINE_ENTRIES_MAX, &cluster->proposal)) {
        bool proposed =
            consensus_propose(cluster->consensus, false, strbuf_str(&cluster->proposal));

        ASSERT(proposed); /* CLUSTER-3 */
        bytes += cluster->proposal.len;
    }
}

void driver_process(Cluster *cluster)
{
    observe(cluster);
    if (!has_failed(cluster) && consensus_process(cluster->consensus))
        observe(cluster);
}

static void watch_commits(Cluster *cluster)
{
    Leadership *leadership = &cluster->leadership;
    uint64_t awaited =
        cluster->status.last_index > cluster->status.commit ? cluster->status.commit + 1 : 0;

    if (!awaited)
        leadership->stall_ns = INT64_MAX;
    else if (awaited != leadership->awaited_index)
        leadership->stall_ns = clock_boot_ns() + STALL_NS;
    leadership->awaited_index = awaited;
}

void driver_advance(Cluster *cluster)
{
    uint64_t passed = engine_passed_ticket(cluster->engine);

    if (cluster->leadership.deferred_vote.len)
        step_deferred_vote(cluster);
    observe(cluster);
    uint64_t commit = cluster->status.commit, version = cluster->shared.members.version;
    if (atomic_load(&cluster->rounds.requested) > passed && cluster->rounds.started <= passed)
        start_round(cluster);
    keep_lease(cluster);
    peers_spare(cluster);
    propose_commits(cluster);
    driver_process(cluster);
    Outbox *outbox = engine_outbox(cluster->engine);
    /* By its own sync, which makes room for more. */
    if (cluster->status.commit != commit &&
        (!outbox || !outbox_is_empty(outbox) || cluster->shared.members.version != version))
        waker_set(&cluster->waker);
    watch_commits(cluster);
    peers_flush(cluster);
    int64_t ping_ns = cluster->leadership.ping_ns ? cluster->leadership.ping_ns : INT64_MAX;
    cluster_set_reminder(cluster, MIN(ping_ns, peers_release_ns(cluster)));
}

/* Entries go once they are in this node's files and every member has them, or retention is over. */
static void compact(Cluster *cluster)
{
    uint64_t retention = (uint64_t)settings_int(cluster->settings, SETTING_CLUSTER_LOG_RETENTION);
    if (cluster->transfers) /* the receiver continues from where its snapshot began */
        retention = MAX(retention, SNAPSHOT_RETENTION_BYTES);
    uint64_t applied = MIN(engine_applied_index(cluster->engine), cluster->status.applied);
    uint64_t wanted = MAX(cluster->compact_index, raftlog_index_within(cluster->log, retention));

    if (!cluster->transfers)
        wanted = MAX(wanted, raftlog_erase_index(cluster->log));
    raftlog_compact(
        cluster->log,
        raftlog_restart_point(cluster->log, engine_synced_ts(cluster->engine), MIN(wanted, applied))
            .index);
    raftlog_uncache(cluster->log, applied);
}

static void tick_peer(Cluster *cluster, Peer *peer)
{
    StrBuf *out = peer->needs_snapshot ? peers_output(cluster, peer->id, LINK_CONTROL) : NULL;

    if (out) {
        LogPoint base = raftlog_base(cluster->log);
        size_t start = frame_open(out, FRAME_NEED_SNAPSHOT);

        log_point_encode(out, &base);
        frame_close(out, start);
    }
    if (peer->lost_appends)
        consensus_unreachable(cluster->consensus, peer->id);
    peer->needs_snapshot = peer->lost_appends = false;
    cluster->compact_index =
        MIN(cluster->compact_index, consensus_matched(cluster->consensus, peer->id));
}

void driver_tick(Cluster *cluster)
{
    driver_process(cluster);
    if (has_failed(cluster))
        return;
    if (cluster->ticks % ELECTION_TICKS == 0 && !cluster->repair.keeps_log)
        compact(cluster);
    consensus_tick(cluster->consensus);
    observe(cluster);
    cluster->rounds.started = 0; /* requests and answers can be dropped */
    if (!cluster->status.is_leader)
        return;
    Outbox *outbox = engine_outbox(cluster->engine);
    if (outbox)
        outbox_release(outbox);
    start_round(cluster); /* renews the lease */
    cluster->compact_index = cluster->status.commit;
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++) {
        if (cluster->peers[i].id)
            tick_peer(cluster, &cluster->peers[i]);
    }
}
