// SPDX-License-Identifier: Apache-2.0
//
// The other members of a group, and the outgoing links to them. Private to this layer.
// The Raft thread, unless stated otherwise.
#ifndef DBASPOT_CLUSTER_PEERS_H
#define DBASPOT_CLUSTER_PEERS_H

#include "cluster/cluster.h"

#define PEER_CHANNELS 2 /* LINK_CONTROL and LINK_APPEND */

typedef struct Peer {
    Cluster *cluster;
    NodeId id; /* 0: the slot is free; changed under shared.mutex, as is `address` */
    char address[MEMBER_ADDRESS_BYTES];
    Link *links[PEER_CHANNELS]; /* outgoing */
    Link *appends_from;         /* its incoming LINK_APPEND, which inbound.c owns */
    NodeId node;                /* its id in the home group; changed under shared.mutex too */
    bool is_welcome[PEER_CHANNELS];
    bool is_absent;          /* its address refuses connections, or answers as another node */
    _Atomic bool is_cut_off; /* the last connection to it failed without being refused */
    bool lost_appends;
    bool is_spared;        /* the quorum does not need it just now */
    int64_t held_until_ns; /* its appends wait until then; 0: none wait */
    int64_t turns_from_ns; /* it gets no turn in the quorum before then */
    bool needs_snapshot;
    uint64_t heartbeat_tick; /* a learner needs no heartbeat before it */
    int64_t live_ns;         /* when it was last live */
    int64_t heard_ns;
    _Atomic uint32_t silent_ticks; /* which, unlike time, stand still while this process does */
    PeerStatus status;
    uint64_t digest; /* of its program, when it last called */

    /* From its reports, in the home group. */
    _Atomic bool is_deaf; /* it does not hear this node */
    bool is_unfit;
    uint32_t cuts_count; /* live members that it cannot reach */

    _Atomic bool is_report_current; /* it has not reconnected since */
    int64_t clock_offset_us;        /* 0: not known; changed under shared.mutex, as is `report` */
    StrBuf report;
} Peer;

Peer *peers_find(Cluster *cluster, NodeId id);
/* Adds the peer or changes its address; NULL: there is no room. */
Peer *peers_meet(Cluster *cluster, NodeId id, NodeId node, const char *address);
/* The member's id in the home group, by which logs name it. Any thread, without shared.mutex. */
NodeId peers_node(Cluster *cluster, NodeId id);
/* Where it listens, as the home group knows; empty: not known. Likewise any thread. */
void peers_address(Cluster *cluster, NodeId id, char out[MEMBER_ADDRESS_BYTES]);
/* Begins the first frame of a link; frame_close ends it. Likewise any thread. */
size_t peers_open_hello(Cluster *cluster, StrBuf *out, LinkPurpose purpose, NodeId to);
void peers_forget(Peer *peer);
void peers_dial(Cluster *cluster);
/* Where frames for the peer go; NULL: they would be lost. */
StrBuf *peers_output(Cluster *cluster, NodeId id, LinkPurpose channel);
/* The same for the answer to an append. */
StrBuf *peers_answer_output(Cluster *cluster, NodeId id);
/* It is connected and not stopping. NULL allowed. */
bool peers_can_lead(const Peer *peer);
/* Begins a FRAME_RAFT or FRAME_GOSSIP. */
size_t peers_begin_frame(Cluster *cluster, StrBuf *out, FrameKind kind);
/* Sends all frames but the appends that wait for a spared peer. */
void peers_flush(Cluster *cluster);
/* When that must be called again for the appends that it has held back; INT64_MAX: none. */
int64_t peers_release_ns(const Cluster *cluster);
/* On a set's leader: spares the followers that are furthest behind, as far as a quorum is left. */
void peers_spare(Cluster *cluster);
/* OK for FRAME_WELCOME, or why the peer refused. Any thread. */
Status peers_check_welcome(Ctx *ctx, const Frame *frame);

#endif
