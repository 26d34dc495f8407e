// SPDX-License-Identifier: Apache-2.0
//
// Frames of the peer protocol: version (1 byte), kind (1), payload length (4), CRC-32C of those
// and the payload (4), then the payload. Integers are little-endian. Pure functions.
#ifndef DBASPOT_CLUSTER_NET_FRAME_H
#define DBASPOT_CLUSTER_NET_FRAME_H

#include "base/bytes.h"

/* Of the frames and the Hello, which then names the protocols (cluster/protocol.h). Every version
   keeps the header, the beginning of a Hello and FRAME_REFUSE, so that others can be refused
   clearly. */
#define FRAME_VERSION      5u
#define FRAME_HEADER_BYTES 10u
#define FRAME_PAYLOAD_MAX  ((size_t)2 << 20)

/* A receiver ignores kinds that it does not know. */
typedef enum FrameKind {
    FRAME_HELLO = 1,          /* always the first: Hello; to join, Member and key proof */
    FRAME_WELCOME = 2,        /* no payload */
    FRAME_REFUSE = 3,         /* the reason, as text */
    FRAME_REMOVED = 4,        /* no payload: the caller is no longer a member */
    FRAME_RAFT = 5,           /* PeerStatus, RaftMessage */
    FRAME_GOSSIP = 6,         /* PeerStatus, a foca packet */
    FRAME_DESCRIBE = 7,       /* Member: asks the leader to update the sender */
    FRAME_JOINED = 8,         /* the new id, MemberTable */
    FRAME_REDIRECT = 9,       /* where to ask again; empty: unknown */
    FRAME_NEED_SNAPSHOT = 10, /* LogPoint: the leader's log begins after it */
    FRAME_FILE = 11,          /* path, offset, bytes */
    FRAME_SNAPSHOT_END = 12,  /* LogPoint, MemberTable */
    FRAME_CANCEL = 13,        /* pid and secret of a relayed session */
    FRAME_SET_HELLO = 14,     /* the id of a set, then a FRAME_HELLO for its Raft group */
    /* Whether the sender hears the receiver, its clock, whether it is unfit, how many live members
   it cannot reach, and its report. */
    FRAME_REPORT = 15,
    FRAME_SESSION = 16,  /* about one of the sessions that share the link (server/route/trunk.c) */
    FRAME_IN_STORE = 17, /* in place of a snapshot's files: the name of the branch that has them */
} FrameKind;

typedef struct Frame {
    uint8_t version; /* FRAME_VERSION, except perhaps for a hello or a refusal */
    FrameKind kind;
    ByteReader payload;
} Frame;

/* Append the payload between the two calls. */
size_t frame_open(StrBuf *out, FrameKind kind);
void frame_close(StrBuf *out, size_t start);
void frame_put(StrBuf *out, FrameKind kind, Str payload);
/* A FRAME_REFUSE that a peer of that version accepts. */
void frame_put_refusal(StrBuf *out, uint8_t version, Str reason);
/* Takes a frame off the front; *found false: more bytes are needed. E_PROTOCOL_VIOLATION. */
Status frame_take(Ctx *ctx, Str *rest, Frame *out, bool *found);

#endif
