// SPDX-License-Identifier: Apache-2.0
//
// A follower's upper bound of the home leader's clock: the value that a renewal has reported, plus
// the time since that renewal was sent, plus drift. It lasts only while the leader's clock cannot
// jump and no other leader can be elected (SHARD-30). tests/shard/clock_bound.pml is the model.
// Pure state, under the Holder's mutex.
#ifndef DBASPOT_SHARD_DELEGATE_CLOCK_BOUND_H
#define DBASPOT_SHARD_DELEGATE_CLOCK_BOUND_H

#include "storage/relation.h"

/* Two clocks differ in rate by less than one part in this many. */
#define DRIFT_PARTS 1000
/* While a bound lasts, the leader's clock may gain this much on its elapsed time, and one part in
   CREEP_PARTS of that time. So it can follow the wall clock's jitter without a jump. */
#define LEEWAY_TS   ((Timestamp)8 << TIMESTAMP_COUNTER_BITS)
#define CREEP_PARTS 10000
/* A commit's timestamp can be this far ahead of the leader's clock when it is chosen. */
#define STEP_TS     ((Timestamp)3 << TIMESTAMP_COUNTER_BITS)

/* A reading of both clocks. Either may fail, so the one that has advanced more counts. */
typedef struct Moment {
    int64_t boot_ns, wall_us;
} Moment;

typedef struct ClockReport {
    Moment sent;
    Timestamp clock_ts;
    int64_t lasts_ns; /* from `sent` on; 0: the leader gives no bound */
} ClockReport;

typedef struct ClockBound {
    ClockReport newest, tightest;
    int64_t trip_ns;             /* a round trip to the leader, without the occasional slow one */
    int64_t distrusted_until_ns; /* after a report has contradicted the bound */
} ClockBound;

static inline Timestamp timestamp_span(int64_t ns)
{
    return ((Timestamp)(ns / 1000) << TIMESTAMP_COUNTER_BITS) +
           ((Timestamp)(ns % 1000) << TIMESTAMP_COUNTER_BITS) / 1000;
}

/* Rounded up to whole microseconds. */
static inline int64_t timestamp_span_ns(Timestamp span)
{
    return (int64_t)((span >> TIMESTAMP_COUNTER_BITS) + 1) * 1000;
}

/* Takes in the answer to a renewal, which has arrived by `now`. */
void clock_bound_renew(ClockBound *self, ClockReport report, Moment now);
void clock_bound_drop(ClockBound *self);
/* At or above every commit that was acknowledged before `now`; 0: there is no bound. */
Timestamp clock_bound_at(const ClockBound *self, Moment now);
/* Whether a wait of this length is about as quick as asking the leader. */
bool clock_bound_is_worth(const ClockBound *self, int64_t wait_ns);

#endif
