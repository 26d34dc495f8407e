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
    PROTOCOL_RELEASE_0_2 = 18,
    PROTOCOL_DIRECTORY_FORMAT_6, /* storage/format.h; more members and sets */
    PROTOCOLS_END
} Protocol;

/* A release must keep the newest version of the release before it. */
#define PROTOCOL_OLDEST PROTOCOL_RELEASE_0_2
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
