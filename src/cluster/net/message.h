// SPDX-License-Identifier: Apache-2.0
//
// The payloads of frames. Decoders report malformed input through the reader's `bad`, and leave
// trailing bytes alone, so that a later release can append fields. Pure functions.
#ifndef DBASPOT_CLUSTER_NET_MESSAGE_H
#define DBASPOT_CLUSTER_NET_MESSAGE_H

#include "cluster/members.h"
#include "cluster/net/frame.h"

typedef enum LinkPurpose {
    LINK_CONTROL = 0, /* heartbeats, votes, gossip */
    LINK_APPEND = 1,  /* log entries, apart so that they cannot delay heartbeats */
    LINK_JOIN = 2,
    LINK_SNAPSHOT = 3,
    LINK_SESSION = 4,    /* after FRAME_WELCOME, relayed client messages instead of frames */
    LINK_CALLS = 5,      /* after FRAME_WELCOME, a Line */
    LINK_INTRODUCE = 6,  /* to whichever member is at the address: only says where the caller is */
    LINK_LOOP_CALLS = 7, /* as LINK_CALLS, for an event loop; needs PROTOCOL_DIRECTORY_FORMAT_6 */
} LinkPurpose;

typedef struct Hello {
    LinkPurpose purpose;
    uint64_t cluster_id; /* this and the node ids are 0 for LINK_JOIN */
    NodeId from;
    NodeId to;
    char address[MEMBER_ADDRESS_BYTES]; /* where the caller listens now */
    /* From protocol version 2 on. */
    char release[MEMBER_LABEL_BYTES];
    NodeId node; /* the caller's id in the home group */
    /* From version 5 on. */
    ProtocolRange protocols;
    uint8_t protocol; /* the active one, as the caller knows it; 0: it is no member yet */
    uint64_t digest;  /* of its program */
} Hello;

typedef struct PeerStatus {
    uint64_t applied_index;
    uint64_t commit_index;
    uint64_t compact_index; /* of a leader: every member has the log through it */
    uint64_t lease_epoch;   /* see lease.h */
    bool is_retiring;       /* it is stopping or damaged, and must not be given the leadership */
} PeerStatus;

/* A place in the Raft log. */
typedef struct LogPoint {
    uint64_t index;
    uint64_t term;
    uint64_t commit_ts; /* of the last transaction at or before it */
} LogPoint;

void hello_encode(StrBuf *out, const Hello *hello);
void hello_decode(ByteReader *reader, uint8_t version, Hello *out);
void peer_status_encode(StrBuf *out, const PeerStatus *status);
void peer_status_decode(ByteReader *reader, PeerStatus *out);
void log_point_encode(StrBuf *out, const LogPoint *point);
void log_point_decode(ByteReader *reader, LogPoint *out);
void message_encode(StrBuf *out, const RaftMessage *message);
/* The entries are in `scope`, their data stays in place. */
void message_decode(Scope *scope, ByteReader *reader, RaftMessage *out);

#endif
