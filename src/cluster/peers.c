// SPDX-License-Identifier: Apache-2.0
//
// The outgoing links: one to each peer and a second for appends, kept open and redialled every
// tick. Frames for a peer that is unreachable or far behind are dropped; Raft and gossip repeat
// what matters. The Raft thread, but for cluster_connect.
#include "cluster/cluster_int.h"
#include "os/clock.h"

#include <stdio.h>

#define UNSENT_BYTES_MAX ((size_t)24 << 20)
/* A spared follower gets its entries in batches this far apart, unless the commits stall. */
#define HOLD_NS          (100 * MS_NS)
#define HELD_BYTES_MAX   ((size_t)32 << 10)
#define SHUN_NS          (2000 * MS_NS)

/* A peer has the slot of its id if that was free, so that most searches take one step. */
static Peer *first_choice(Cluster *cluster, NodeId id)
{
    return &cluster->peers[id % ARRAY_COUNT(cluster->peers)];
}

static Peer *find_slot(Cluster *cluster, Peer *first, NodeId id, size_t count)
{
    if (first->id == id)
        return first;
    for (size_t i = 0; i < count; i++) {
        if (cluster->peers[i].id == id)
            return &cluster->peers[i];
    }
    return NULL;
}

Peer *peers_find(Cluster *cluster, NodeId id)
{
    return id ? find_slot(cluster, first_choice(cluster, id), id, cluster->peers_used) : NULL;
}

static void hang_up(Peer *peer, int channel)
{
    link_close(peer->links[channel]);
    peer->links[channel] = NULL;
    peer->is_welcome[channel] = false;
}

static void set_identity(Peer *peer, NodeId id, NodeId node, const char *address)
{
    for (int channel = 0; channel < PEER_CHANNELS; channel++)
        hang_up(peer, channel);
    mutex_lock(&peer->cluster->shared.mutex);
    strbuf_free(&peer->report);
    *peer = (Peer){.cluster = peer->cluster, .id = id, .node = node, .live_ns = clock_boot_ns()};
    snprintf(peer->address, sizeof peer->address, "%s", address);
    mutex_unlock(&peer->cluster->shared.mutex);
}

Peer *peers_meet(Cluster *cluster, NodeId id, NodeId node, const char *address)
{
    Peer *peer = peers_find(cluster, id);

    if (peer && strcmp(peer->address, address) == 0)
        return peer;
    if (!peer)
        peer = find_slot(cluster, first_choice(cluster, id), 0, ARRAY_COUNT(cluster->peers));
    if (peer) {
        peer->cluster = cluster;
        cluster->peers_used = MAX(cluster->peers_used, (uint32_t)(peer - cluster->peers) + 1);
        set_identity(peer, id, node, address);
    }
    return peer;
}

void peers_forget(Peer *peer)
{
    if (peer->id)
        set_identity(peer, 0, 0, "");
}

NodeId peers_node(Cluster *cluster, NodeId id)
{
    if (!cluster->home)
        return id;
    mutex_lock(&cluster->shared.mutex);
    const Peer *peer = peers_find(cluster, id);
    NodeId node = peer ? peer->node : 0;
    mutex_unlock(&cluster->shared.mutex);
    return id == cluster->id ? cluster->home->id : node;
}

static void copy_address(Cluster *cluster, NodeId id, char out[MEMBER_ADDRESS_BYTES])
{
    mutex_lock(&cluster->shared.mutex);
    const Peer *peer = peers_find(cluster, id);
    if (peer)
        memcpy(out, peer->address, MEMBER_ADDRESS_BYTES);
    mutex_unlock(&cluster->shared.mutex);
}

void peers_address(Cluster *cluster, NodeId id, char out[MEMBER_ADDRESS_BYTES])
{
    out[0] = '\0';
    copy_address(cluster, id, out);
    if (cluster->home)
        copy_address(cluster->home, peers_node(cluster, id), out);
}

size_t peers_open_hello(Cluster *cluster, StrBuf *out, LinkPurpose purpose, NodeId to)
{
    Hello hello = {.purpose = purpose,
                   .from = cluster->id,
                   .to = to,
                   .release = DBASPOT_VERSION,
                   .protocols = cluster->self.profile.protocols,
                   .protocol = (uint8_t)cluster_protocol(cluster),
                   .digest = program_digest,
                   .node = cluster->home ? cluster->home->id : cluster->id};
    size_t start = frame_open(out, cluster->home ? FRAME_SET_HELLO : FRAME_HELLO);

    memcpy(hello.address, cluster->self.profile.cluster_address, sizeof hello.address);
    mutex_lock(&cluster->shared.mutex);
    hello.cluster_id = cluster->shared.members.cluster_id;
    mutex_unlock(&cluster->shared.mutex);
    if (cluster->home)
        bytes_put_u32(out, cluster->opening.set);
    hello_encode(out, &hello);
    return start;
}

Link *cluster_connect(Cluster *cluster, uv_loop_t *loop, NodeId to, LinkPurpose purpose,
                      const LinkEvents *events, void *owner)
{
    char address[MEMBER_ADDRESS_BYTES];

    peers_address(cluster, to, address);
    Link *link = link_connect(loop, &cluster->links, address, events, owner);
    frame_close(&link->output, peers_open_hello(cluster, &link->output, purpose, to));
    return link;
}

const LinkConfig *cluster_link_config(const Cluster *cluster)
{
    return &cluster->links;
}

Status peers_check_welcome(Ctx *ctx, const Frame *frame)
{
    Str reason = frame->kind == FRAME_REFUSE ? frame->payload.rest : STR("unexpected answer");

    if (frame->kind == FRAME_WELCOME)
        return OK;
    return error_raise(ctx, E_INVALID_AUTHORIZATION, "refused: %.*s", (int)reason.len, reason.ptr);
}

static int channel_of(const Peer *peer, const Link *link)
{
    return peer->links[LINK_APPEND] == link ? LINK_APPEND : LINK_CONTROL;
}

static Status take_welcome(Ctx *ctx, Link *link)
{
    Status st = OK;
    Peer *peer = link->owner;
    Frame frame;
    bool found;

    TRY(link_take_frame(ctx, link, &frame, &found));
    if (!found)
        goto done;
    if (frame.kind == FRAME_REMOVED)
        membership_fail_removed(peer->cluster);
    else
        TRY(peers_check_welcome(ctx, &frame));
    identity_check_welcome(peer->cluster, frame.payload);
    if (atomic_load(&peer->cluster->failed)) /* CLUSTER-7 */
        goto done;
    link_limit_retransmission(link);
    peer->is_welcome[channel_of(peer, link)] = true;
    peer->is_absent = false;
    peer->is_cut_off = false;
    peer->heartbeat_tick = 0; /* it may have restarted */
    if (channel_of(peer, link) == LINK_CONTROL) {
        reports_send(peer->cluster, peer);
        peers_dial(peer->cluster);
    }
done:
    return st;
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Peer *peer = link->owner;
    Frame frame;
    bool found;

    if (!peer->is_welcome[channel_of(peer, link)])
        TRY(take_welcome(ctx, link));
    while (!atomic_load(&peer->cluster->failed)) {
        TRY(link_take_frame(ctx, link, &frame, &found));
        if (!found)
            break;
        inbound_dispatch(peer->cluster, peer, &frame);
        if (frame.payload.bad)
            FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed answer of kind %d", (int)frame.kind);
    }
done:
    return st;
}

static void on_failed(Link *link, const Error *error)
{
    Peer *peer = link->owner;
    Cluster *cluster = peer->cluster;
    int channel = channel_of(peer, link);
    bool was_welcome = peer->is_welcome[channel];

    hang_up(peer, channel);
    if (channel == LINK_APPEND || atomic_load(&cluster->failed))
        return;
    peer->is_cut_off = !link->is_refused;
    if (!cluster->home ||
        cluster_is_reachable(cluster->home, peer->node)) /* or the home group says so */
        cluster_complain(cluster, "no connection to node %u at %s: %s", peer->node, link->address,
                         error->message);
    if (was_welcome) {
        peers_dial(cluster);
    } else if (link->is_refused || error->status == E_INVALID_AUTHORIZATION) {
        peer->is_absent = true;
        leadership_note_absent(cluster, peer->id);
        membership_refresh(cluster);
    }
}

/* Most members of a large home group are learners. Those of a set are about to vote. */
static bool may_send_appends(const Cluster *cluster)
{
    const Member *self = members_find(&cluster->shared.members, cluster->id);

    return cluster->home || (self && self->is_voter);
}

void peers_dial(Cluster *cluster)
{
    static const LinkEvents events = {.received = on_received, .failed = on_failed};
    int channels = may_send_appends(cluster) ? PEER_CHANNELS : LINK_CONTROL + 1;

    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++) {
        Peer *peer = &cluster->peers[i];

        for (int channel = 0; peer->id && channel < channels; channel++) {
            /* A peer that refuses would otherwise cost two TLS handshakes in each round. */
            if (!peer->links[channel] &&
                (channel == LINK_CONTROL || peer->is_welcome[LINK_CONTROL]))
                peer->links[channel] = cluster_connect(cluster, &cluster->loop, peer->id,
                                                       (LinkPurpose)channel, &events, peer);
        }
    }
}

StrBuf *peers_output(Cluster *cluster, NodeId id, LinkPurpose channel)
{
    Peer *peer = peers_find(cluster, id);

    if (!peer)
        return NULL;
    if (peer->is_welcome[channel] && link_unsent_bytes(peer->links[channel]) < UNSENT_BYTES_MAX)
        return &peer->links[channel]->output;
    peer->lost_appends = peer->lost_appends || channel == LINK_APPEND;
    return NULL;
}

/* On the link of the appends, TCP's acknowledgements travel with the messages, which halves the
   packets. The home group does without that, so that it notices links that are cut one way. */
StrBuf *peers_answer_output(Cluster *cluster, NodeId id)
{
    StrBuf *control = peers_output(cluster, id, LINK_CONTROL);
    Link *back = control ? peers_find(cluster, id)->appends_from : NULL;

    if (!back || !cluster->home || link_unsent_bytes(back) >= UNSENT_BYTES_MAX)
        return control;
    return &back->output;
}

bool peers_can_lead(const Peer *peer)
{
    return peer && peer->is_welcome[LINK_CONTROL] && !peer->status.is_retiring;
}

size_t peers_begin_frame(Cluster *cluster, StrBuf *out, FrameKind kind)
{
    size_t start = frame_open(out, kind);

    peer_status_encode(
        out, &(PeerStatus){.applied_index = engine_applied_index(cluster->engine),
                           .commit_index = cluster->status.commit,
                           .compact_index = cluster->compact_index,
                           .lease_epoch = cluster->lease.epoch,
                           .is_retiring = cluster->retiring || cluster->repair.is_damaged ||
                                          (cluster->home && cluster->home->retiring)});
    return start;
}

/* Followers in the leader's region take turns in its quorum, which spreads that work evenly over
   the nodes. One whose turn has stalled a commit is left out for a while. */
static void give_turns(Cluster *cluster, Peer *const *voters, uint32_t needed, bool *has_turn)
{
    const MemberTable *table = &cluster->shared.members;
    const Leadership *leadership = &cluster->leadership;
    int64_t now_ns = clock_boot_ns();
    uint32_t near[MEMBERS_MAX], count = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        Peer *peer = voters[i];

        if (peer && !peer->is_spared && now_ns >= leadership->stall_ns &&
            consensus_matched(cluster->consensus, peer->id) < leadership->awaited_index)
            peer->turns_from_ns = now_ns + SHUN_NS;
        if (peer && now_ns >= peer->turns_from_ns &&
            strcmp(table->members[i].profile.region, cluster->self.profile.region) == 0)
            near[count++] = i;
    }
    for (uint32_t i = 0; count > needed && i < needed; i++)
        has_turn[near[((uint64_t)now_ns / HOLD_NS + i) % count]] = true;
}

void peers_spare(Cluster *cluster)
{
    if (!cluster->home)
        return;
    const MemberTable *table = &cluster->shared.members;
    bool spares = cluster->leadership.term && !cluster->leadership.successor;
    uint32_t needed = members_count_voters(table) / 2;
    bool has_turn[MEMBERS_MAX] = {0};
    uint64_t ranks[MEMBERS_MAX] = {0};
    Peer *voters[MEMBERS_MAX];

    for (uint32_t i = 0; i < table->count; i++) {
        Peer *peer = peers_find(cluster, table->members[i].id);
        bool counts = spares && peer && table->members[i].is_voter && peer->is_welcome[LINK_APPEND];

        voters[i] = counts ? peer : NULL;
        if (peer && !counts)
            peer->is_spared = false;
    }
    if (!spares)
        return;
    give_turns(cluster, voters, needed, has_turn);
    /* Of two that are equally far, the one that is not spared has got there first. */
    for (uint32_t i = 0; i < table->count; i++) {
        if (voters[i])
            ranks[i] = 1 + 4 * consensus_matched(cluster->consensus, voters[i]->id) +
                       (has_turn[i] ? 2 : !voters[i]->is_spared);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        uint32_t ahead = 0;

        for (uint32_t k = 0; k < table->count; k++)
            ahead += ranks[k] > ranks[i] || (ranks[k] == ranks[i] && k < i);
        if (voters[i])
            voters[i]->is_spared = !has_turn[i] && ahead >= needed;
    }
}

static bool holds_appends(Cluster *cluster, Peer *peer)
{
    size_t bytes = peer->links[LINK_APPEND]->output.len;
    bool holds = peer->is_spared && bytes && bytes < HELD_BYTES_MAX;
    int64_t now_ns = holds ? clock_boot_ns() : 0;

    if (holds && !peer->held_until_ns)
        peer->held_until_ns = now_ns + HOLD_NS;
    holds = holds && now_ns < MIN(peer->held_until_ns, cluster->leadership.stall_ns);
    if (!holds)
        peer->held_until_ns = 0;
    return holds;
}

int64_t peers_release_ns(const Cluster *cluster)
{
    int64_t at_ns = INT64_MAX;

    for (const Peer *peer = cluster->peers; peer < cluster->peers + cluster->peers_used; peer++) {
        if (peer->held_until_ns && peer->links[LINK_APPEND])
            at_ns = MIN(at_ns, MIN(peer->held_until_ns, cluster->leadership.stall_ns));
    }
    return at_ns;
}

void peers_flush(Cluster *cluster)
{
    for (Peer *peer = cluster->peers; peer < cluster->peers + cluster->peers_used; peer++) {
        if (peer->links[LINK_CONTROL])
            link_flush(peer->links[LINK_CONTROL]);
        if (peer->links[LINK_APPEND] && !holds_appends(cluster, peer))
            link_flush(peer->links[LINK_APPEND]);
        if (peer->appends_from)
            link_flush(peer->appends_from);
    }
}
