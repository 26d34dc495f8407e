// SPDX-License-Identifier: Apache-2.0
//
// The incoming links. TLS has authenticated the caller by the time its hello arrives; the hello
// says which cluster and node it wants, and what for. The Raft thread.
#include "base/memory.h"
#include "cluster/cluster_int.h"
#include "os/clock.h"

typedef struct Inbound {
    struct Inbound *next;
    Cluster *cluster;
    Link *link;
    NodeId from; /* 0: no hello yet */
} Inbound;

static void drop(Inbound *inbound)
{
    Inbound **at = &inbound->cluster->inbound;
    Peer *peer = peers_find(inbound->cluster, inbound->from);

    if (peer && peer->appends_from == inbound->link)
        peer->appends_from = NULL;
    while (*at != inbound)
        at = &(*at)->next;
    *at = inbound->next;
    link_close(inbound->link);
    mem_free(inbound);
}

void inbound_close(Cluster *cluster, NodeId from)
{
    for (Inbound *inbound = cluster->inbound, *next; inbound; inbound = next) {
        next = inbound->next;
        if (from == 0 || inbound->from == from)
            drop(inbound);
    }
}

/* Appends the answer; true: the caller is welcome. */
static bool answer_hello(Cluster *cluster, const Hello *hello, StrBuf *out)
{
    const MemberTable *table = &cluster->shared.members;
    const char *reason = NULL;

    if (!cluster->consensus || hello->cluster_id != table->cluster_id)
        identity_meet_stranger(cluster, hello);
    if (!cluster->consensus) { /* expected: the leader adds a node before that node knows its id */
        frame_put(out, FRAME_REFUSE, STR("the node at this address is still joining"));
        return false;
    }
    if (hello->cluster_id != table->cluster_id) {
        reason = cluster->home ? "the two replicas are of different incarnations of the set"
                               : "the two nodes belong to different clusters";
    } else if (hello->purpose == LINK_INTRODUCE &&
               hello->from == cluster->id) { /* it is its own seed */
        return false;
    } else if ((hello->to != cluster->id && hello->purpose != LINK_INTRODUCE) ||
               hello->from == cluster->id) {
        reason = "the address now belongs to another node than the one that was called";
    } else if (hello->from <= table->last_id && !members_find(table, hello->from)) {
        cluster_complain(cluster, "refused node %u at %s: it was removed from the %s", hello->node,
                         hello->address, cluster->home ? "set" : "cluster");
        frame_put(out, FRAME_REMOVED, STR(""));
        return false;
    } else if (!peers_meet(cluster, hello->from, hello->node, hello->address)) {
        reason = "too many nodes";
    }
    if (reason) {
        cluster_complain(cluster, "refused node %u at %s: %s", hello->node, hello->address, reason);
        frame_put(out, FRAME_REFUSE, str_from(reason));
        return false;
    }
    size_t start = frame_open(out, FRAME_WELCOME);
    if (hello->purpose == LINK_CONTROL)
        identity_put_welcome(cluster, hello->from, out);
    frame_close(out, start);
    return true;
}

static void refuse(Inbound *inbound, uint8_t version, char *reason, bool is_told)
{
    if (is_told)
        cluster_complain(inbound->cluster, "refused a cluster connection from %s: %s",
                         inbound->link->address, reason);
    frame_put_refusal(&inbound->link->output, version, str_from(reason));
    link_flush(inbound->link);
    mem_free(reason);
    drop(inbound);
}

/* The home group's connections tell the operator; those of the sets would only repeat it. */
static void refuse_version(Inbound *inbound, Frame *frame)
{
    Cluster *cluster = inbound->cluster;
    Member joiner = {0};
    Hello hello = {0};

    if (frame->kind == FRAME_HELLO)
        hello_decode(&frame->payload, frame->version, &hello);
    if (frame->version == 1 && hello.purpose == LINK_JOIN)
        member_decode_first_format(&frame->payload, &joiner);
    const Member *known = members_find(&cluster->shared.members, hello.from);
    const char *release =
        hello.release[0] ? hello.release : (known ? known : &joiner)->profile.version;
    char *reason =
        mem_printf("incompatible versions: the caller runs dbaspot %s with protocol %u, and the "
                   "node at %s runs dbaspot %s with protocol %u",
                   release[0] ? release : "of an unknown release", frame->version,
                   cluster->self.profile.cluster_address, DBASPOT_VERSION, FRAME_VERSION);

    refuse(inbound, frame->version, reason, frame->kind == FRAME_HELLO);
}

/* Unless the link stays with this thread, `inbound` is gone afterwards. */
static void greet(Inbound *inbound, ByteReader *payload)
{
    Cluster *cluster = inbound->cluster;
    Link *link = inbound->link;
    bool is_welcome = false;
    LinkSocket socket;
    Member joiner;
    Hello hello;

    hello_decode(payload, FRAME_VERSION, &hello);
    Str key_proof = {0};
    if (hello.purpose == LINK_JOIN) {
        member_decode(payload, &joiner);
        key_proof = bytes_take_str(payload);
    }
    payload->bad |= cluster->home && hello.purpose >= LINK_SESSION;
    if (payload->bad)
        return;
    char *conflict = upgrade_find_conflict(cluster, &hello);
    if (conflict) {
        refuse(inbound, FRAME_VERSION, conflict, !cluster->home);
        return;
    }
    bool asks_member = hello.purpose == LINK_JOIN && cluster->consensus;
    Status key_status = asks_member ? join_check_key(cluster, key_proof) : E_IO;
    if (hello.purpose != LINK_JOIN)
        is_welcome = answer_hello(cluster, &hello, &link->output);
    else if (key_status == E_CONFIG_FILE)
        frame_put(&link->output, FRAME_REFUSE,
                  STR("all nodes need the same encryption key, or none"));
    else if (key_status == OK)
        membership_admit(cluster, &joiner, &link->output);
    else
        frame_put(&link->output, FRAME_REDIRECT, STR(""));
    link_flush(link);
    if (is_welcome) {
        Peer *peer = peers_find(cluster, hello.from);

        reports_note_frame(cluster, peer);
        peer->is_absent = false;
        peer->digest = hello.digest;
        if (hello.purpose == LINK_APPEND)
            peer->appends_from = link;
        if (hello.purpose == LINK_CONTROL) { /* it may have restarted */
            peer->is_report_current = peer->is_deaf = false;
            if (!peer->links[LINK_CONTROL])
                peers_dial(cluster);
        }
        membership_refresh(cluster);
    }
    if (is_welcome && hello.purpose < PEER_CHANNELS) {
        inbound->from = hello.from;
        return;
    }
    if (is_welcome && hello.purpose != LINK_INTRODUCE && link_detach(link, &socket)) {
        if (hello.purpose == LINK_SESSION)
            cluster->host.accept_session(cluster->host.arg, socket, hello.from);
        else if (hello.purpose == LINK_CALLS || hello.purpose == LINK_LOOP_CALLS)
            cluster->host.accept_calls(cluster->host.arg, socket, hello.from,
                                       hello.purpose == LINK_LOOP_CALLS);
        else
            snapshot_serve(cluster, socket, hello.from);
    }
    drop(inbound);
}

static void pass_on(Inbound *inbound, ByteReader payload)
{
    sets_hand_over(inbound->cluster, inbound->link, &payload);
    drop(inbound);
}

void inbound_dispatch(Cluster *cluster, Peer *from, Frame *frame)
{
    ByteReader *payload = &frame->payload;
    LogPoint base;
    Member member;

    reports_note_frame(cluster, from);
    switch (frame->kind) {
    case FRAME_RAFT:
        peer_status_decode(payload, &from->status);
        driver_receive(cluster, from, payload);
        break;
    case FRAME_GOSSIP:
        peer_status_decode(payload, &from->status);
        gossip_receive(cluster->gossip, payload->rest);
        break;
    case FRAME_REPORT: reports_receive(cluster, from, payload); break;
    case FRAME_DESCRIBE:
        member_decode(payload, &member);
        if (!payload->bad && member.id == from->id)
            membership_describe(cluster, &member);
        break;
    case FRAME_NEED_SNAPSHOT:
        log_point_decode(payload, &base);
        if (!payload->bad && from->id == cluster->status.leader)
            snapshot_need(cluster, &base);
        break;
    case FRAME_CANCEL: {
        int32_t pid = (int32_t)bytes_take_u32(payload);

        cluster->host.cancel(cluster->host.arg, pid, (int32_t)bytes_take_u32(payload));
        break;
    }
    default: break;
    }
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Cluster *cluster = link->tcp.loop->data;
    Frame frame;
    bool found;

    while (!atomic_load(&cluster->failed)) {
        TRY(link_take_frame(ctx, link, &frame, &found));
        if (!found)
            break;
        Inbound *inbound = link->owner;
        if (inbound->from)
            inbound_dispatch(cluster, peers_find(cluster, inbound->from), &frame);
        else if (frame.version != FRAME_VERSION)
            refuse_version(inbound, &frame);
        else if (frame.kind == FRAME_HELLO)
            greet(inbound, &frame.payload);
        else if (frame.kind == FRAME_SET_HELLO)
            pass_on(inbound, frame.payload);
        else
            frame.payload.bad = true;
        if (frame.payload.bad)
            FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed frame of kind %d", (int)frame.kind);
    }
done:
    return st;
}

static void on_failed(Link *link, const Error *error)
{
    Inbound *inbound = link->owner;

    if (error->status != E_CONNECTION_FAILURE)
        cluster_complain(inbound->cluster, "refused a cluster connection from %s: %s",
                         link->address, error->message);
    drop(inbound);
}

static const LinkEvents events = {.received = on_received, .failed = on_failed};

void inbound_adopt(Cluster *cluster, LinkSocket socket, Str hello)
{
    Inbound *inbound = mem_alloc(sizeof *inbound);
    ByteReader payload = {.rest = hello};

    *inbound =
        (Inbound){.next = cluster->inbound,
                  .cluster = cluster,
                  .link = link_adopt(&cluster->loop, &cluster->links, socket, &events, inbound)};
    cluster->inbound = inbound;
    greet(inbound, &payload);
    if (payload.bad)
        drop(inbound);
}

void inbound_accept(uv_stream_t *listener, int result)
{
    Cluster *cluster = listener->loop->data;

    if (result < 0) {
        cluster_complain(cluster, "could not accept a cluster connection: %s", uv_strerror(result));
        return;
    }
    Inbound *inbound = mem_alloc(sizeof *inbound);
    *inbound = (Inbound){.next = cluster->inbound,
                         .cluster = cluster,
                         .link = link_accept(listener, &cluster->links, &events, inbound)};
    cluster->inbound = inbound;
}
