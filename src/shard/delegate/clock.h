// SPDX-License-Identifier: Apache-2.0
//
// The home leader's clock, which the followers share during an epoch. It gives the timestamps
// of the leader's snapshots and commits, and each renewal of a delegation reports it.
// Thread-safe.
#ifndef DBASPOT_SHARD_DELEGATE_CLOCK_H
#define DBASPOT_SHARD_DELEGATE_CLOCK_H

#include "shard/shard_int.h"

typedef struct LeaderClock {
    _Atomic Timestamp offset; /* from the elapsed time */
    _Atomic Timestamp issued_ts;
    _Atomic int64_t wall_lead_us; /* the most that a report was ahead of this node's wall clock */
    Mutex mutex; /* guards the rest, and raising the offset; nothing is taken inside it */
    /* Until then followers rely on this limit of the offset, from the creeping time. */
    int64_t bounded_until_ns;
    Timestamp bound_offset;
    int64_t unbounded_until_ns; /* no new bound is given before */
} LeaderClock;

/* The leader's clock, raised to `ts` first; every timestamp that leaves it goes through
   here (SHARD-8). A jump can wait for as long as the leader's lease lasts (SHARD-30). */
Timestamp delegation_clock(Coordinator *self, Timestamp ts);
/* For a renewal: the clock, which then does not jump for *lasts_ns. That may be set to 0. */
Timestamp delegation_report_clock(Coordinator *self, int64_t *lasts_ns);
void delegation_start_clock(Coordinator *self);
void delegation_stop_clock(Coordinator *self);
void delegation_publish_clock(void *coordinator);
/* A follower's elapsed time, which runs slower than the leader's can. */
Timestamp delegation_slow_time(void);

#endif
