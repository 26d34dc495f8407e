// SPDX-License-Identifier: Apache-2.0
//
// While each report arrives before the last one has run out, the leader's clock has not jumped. So
// an earlier report still holds, and one slow renewal does not widen the bound.
// See clock_bound.h.
#include "shard/delegate/clock_bound.h"

#define DISTRUST_NS    INT64_C(10000000000)
/* What a wait may take longer than a round trip. */
#define WAIT_EXCESS_NS INT64_C(1000000)
/* The estimate of a round trip falls at once, and rises by one part in this many. */
#define TRIP_PARTS     8

static int64_t elapsed_ns(Moment from, Moment to)
{
    return MAX(to.boot_ns - from.boot_ns, (to.wall_us - from.wall_us) * 1000);
}

static Timestamp project(const ClockReport *report, Moment now)
{
    Timestamp span = timestamp_span(elapsed_ns(report->sent, now));

    span += span / DRIFT_PARTS;
    return report->clock_ts + span + span / CREEP_PARTS + LEEWAY_TS + STEP_TS;
}

Timestamp clock_bound_at(const ClockBound *self, Moment now)
{
    if (elapsed_ns(self->newest.sent, now) >= self->newest.lasts_ns ||
        now.boot_ns < self->distrusted_until_ns)
        return 0;
    return project(&self->tightest, now);
}

void clock_bound_renew(ClockBound *self, ClockReport report, Moment now)
{
    Timestamp known_ts = clock_bound_at(self, now);
    int64_t trip_ns = now.boot_ns - report.sent.boot_ns;

    if (known_ts && known_ts < report.clock_ts) /* some clock does not keep its pace */
        self->distrusted_until_ns = now.boot_ns + DISTRUST_NS;
    if (!known_ts || project(&report, now) < known_ts)
        self->tightest = report;
    self->newest = report;
    self->trip_ns = MIN(trip_ns, self->trip_ns + (trip_ns - self->trip_ns) / TRIP_PARTS);
}

void clock_bound_drop(ClockBound *self)
{
    self->newest.lasts_ns = 0;
}

bool clock_bound_is_worth(const ClockBound *self, int64_t wait_ns)
{
    return wait_ns <= self->trip_ns + self->trip_ns / 2 + WAIT_EXCESS_NS;
}
