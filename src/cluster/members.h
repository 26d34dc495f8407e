// SPDX-License-Identifier: Apache-2.0
//
// The member table: who is in the cluster, where, and with which role. Every configuration entry
// of the Raft log carries the whole next table, which differs in at most one seat. Plain data.
#ifndef DBASPOT_CLUSTER_MEMBERS_H
#define DBASPOT_CLUSTER_MEMBERS_H

#include "base/bytes.h"
#include "cluster/protocol.h"
#include "cluster/shim/shim.h"

#define MEMBERS_MAX             64u
#define MEMBERS_MAX_RELEASE_0_2 32u
#define MEMBER_ADDRESS_BYTES    264u
#define MEMBER_LABEL_BYTES      64u

/* Never reused: a node that lost its disk returns under a new one. 0: none. */
typedef uint32_t NodeId;

/* What a node says about itself. Unused bytes are zeros, so that memcmp compares. */
typedef struct MemberProfile {
    char cluster_address[MEMBER_ADDRESS_BYTES];
    char address[MEMBER_ADDRESS_BYTES];
    char region[MEMBER_LABEL_BYTES];
    char zone[MEMBER_LABEL_BYTES];
    char version[MEMBER_LABEL_BYTES];
    bool read_only;
    ProtocolRange protocols;
} MemberProfile;

typedef struct Member {
    NodeId id;
    uint64_t run; /* random for each start of its process */
    MemberProfile profile;
    bool is_voter;
    bool is_draining; /* it should neither lead nor vote, until it restarts */
    bool is_leaving;  /* the same, and then it is removed */
} Member;

typedef struct MemberTable {
    uint64_t cluster_id;
    uint64_t version;
    NodeId last_id;
    uint32_t replication_factor;
    uint32_t protocol; /* the active one; only the home group's counts */
    uint32_t count;
    Member members[MEMBERS_MAX]; /* in the order of their ids */
} MemberTable;

/* The most members that all programs of that protocol can read. */
static inline uint32_t members_limit(uint32_t protocol)
{
    return protocol >= PROTOCOL_DIRECTORY_FORMAT_6 ? MEMBERS_MAX : MEMBERS_MAX_RELEASE_0_2;
}

/* NULL: no such member. */
Member *members_find(const MemberTable *table, NodeId id);
void members_remove(MemberTable *table, NodeId id);
uint32_t members_count_voters(const MemberTable *table);
RaftSeats members_seats(const MemberTable *table, RaftSeat seats[MEMBERS_MAX]);
/* The seat in which they differ, as it is in `next`; id 0: none. */
RaftSeat members_changed_seat(const MemberTable *table, const MemberTable *next);

void member_encode(StrBuf *out, const Member *member);
void member_decode(ByteReader *reader, Member *out);
/* As programs without protocol ranges wrote it. */
void member_decode_first_format(ByteReader *reader, Member *out);
void members_encode(StrBuf *out, const MemberTable *table);
void members_decode(ByteReader *reader, MemberTable *out);

#endif
