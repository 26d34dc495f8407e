// SPDX-License-Identifier: Apache-2.0
//
// A session's share of the usage counters (exec/usage.h), and the view that shows them. Point
// reads are too short to take a mutex each, so they are counted in batches. Private to this layer.
#ifndef DBASPOT_SESSION_MONITOR_SESSION_USAGE_H
#define DBASPOT_SESSION_MONITOR_SESSION_USAGE_H

#include "exec/usage.h"

#define USAGE_BATCH_READS 64

typedef struct Session Session;

/* A running call that track_functions counts. */
typedef struct TrackedCall {
    const struct TrackedCall *outer;
    Oid routine;
} TrackedCall;

typedef struct SessionUsage {
    UsageHandle counters;
    Oid index; /* of the point reads that are not counted yet */
    uint32_t reads, rows;
    int64_t called_ns; /* in all tracked calls that have returned, counting nested ones once */
    const TrackedCall *call; /* the innermost; NULL: none */
    uint64_t shown_id;       /* the last that txid_current() returned, which counts as assigned */
} SessionUsage;

void session_usage_flush(SessionUsage *usage);
/* At the end of a transaction. */
void session_usage_end(SessionUsage *usage, bool committed);

static inline void session_usage_point_read(SessionUsage *usage, Oid index, uint32_t rows)
{
    if (usage->index != index || usage->reads == USAGE_BATCH_READS)
        session_usage_flush(usage);
    usage->index = index;
    usage->reads++;
    usage->rows += rows;
}

#endif
