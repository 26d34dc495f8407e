// SPDX-License-Identifier: Apache-2.0
//
// The versions of everything that nodes exchange or store. A program speaks a range of them, and
// the member table names the active one. A change that an older program would not understand adds a
// version here, and is used only once cluster_protocol has reached it. Until then a node can go
// back to the older program. Plain data.
#ifndef DBASPOT_CLUSTER_PROTOCOL_H
#define DBASPOT_CLUSTER_PROTOCOL_H

#include "base/str.h"

typedef enum Protocol {
    PROTOCOL_RANGES = 5, /* the first that can be left without stopping the cluster */
    PROTOCOL_ERRANDS,    /* event loops ask for the leader's clock over their trunks */
    PROTOCOL_CLAIMS,     /* a relayed session carries the claims of its client's token */
    PROTOCOL_STORE,      /* groups may lie in an object store, and a snapshot may say so */
    PROTOCOL_OBJECTS,    /* the catalog objects of commands/upgrade/upgrade_guard.h */
    PROTOCOL_LOANS,      /* in an object store, shards move by the names of their files */
    PROTOCOL_CHECKS, /* calls share lines; deferred checks move; loans; relays answer savepoints */
    PROTOCOL_TRIGGERS, /* deferred triggers and SET CONSTRAINTS move */
    PROTOCOL_LOSSES,   /* a branch says whether an optimistic write has lost */
    PROTOCOL_PORTALS,  /* portals of the wire protocol move, and so does a COPY that has begun */
    PROTOCOL_LITERALS, /* a prepared statement moves with the settings that its literals were read
                          by */
    PROTOCOL_ANSWERS,  /* in a set, an append is answered on the link that has brought it */
    PROTOCOL_CURSORS,  /* the number of a session's last unnamed cursor moves */
    PROTOCOL_IDENTITY, /* and so does its system_user */
    PROTOCOLS_END
} Protocol;

/* A release must keep the newest version of the release before it. */
#define PROTOCOL_OLDEST PROTOCOL_RANGES
#define PROTOCOL_NEWEST (PROTOCOLS_END - 1)

typedef struct ProtocolRange {
    uint8_t oldest, newest; /* zeros: not known */
} ProtocolRange;

static inline bool protocol_range_has(ProtocolRange range, uint32_t protocol)
{
    return range.oldest <= protocol && protocol <= range.newest;
}

/* A digest of the program's sources. Plans travel only between programs with the same one. */
extern const uint64_t program_digest;

#endif
