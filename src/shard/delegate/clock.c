// SPDX-License-Identifier: Apache-2.0
//
// The leader's clock during an epoch. It advances with elapsed time from every value that it has
// issued. Followers and sets only add small counts or less than the elapsed time to such values, so
// the clock is at or above all their commits without asking, whatever the wall clocks say.
#include "shard/delegate/delegate.h"

/* Two clocks differ in rate by less than one part in this many. */
#define DRIFT_PARTS 1000

static Timestamp elapsed_time(void)
{
    uint64_t ns = (uint64_t)clock_boot_ns();

    return ((ns / 1000) << TIMESTAMP_COUNTER_BITS) + ((ns % 1000) << TIMESTAMP_COUNTER_BITS) / 1000;
}

Timestamp delegation_slow_time(void)
{
    Timestamp elapsed = elapsed_time();

    return elapsed - elapsed / DRIFT_PARTS;
}

Timestamp delegation_clock(Coordinator *self, Timestamp ts)
{
    Grantor *grantor = self->grantor;
    Timestamp wall_ts = shard_wall_ts();

    ts = MAX(ts, wall_ts);
    shard_raise(&grantor->issued_ts, ts);
    if (!txn_manager_is_delegating(self->node->txns))
        return ts;
    Timestamp elapsed = elapsed_time();
    shard_raise(&grantor->clock_offset, ts - MIN(ts, elapsed));
    return grantor->clock_offset + elapsed;
}

void delegation_start_clock(Coordinator *self, Timestamp ts)
{
    self->grantor->clock_offset = 0;
    txn_manager_set_delegating(self->node->txns, true);
    Timestamp issued_ts = self->grantor->issued_ts;
    delegation_clock(self, MAX(ts, issued_ts) + ORDER_ROOM);
}

void delegation_publish_clock(void *coordinator)
{
    Coordinator *self = coordinator;
    Timestamp now_ts = delegation_clock(self, 0), limit_ts = self->grantor->limit_ts;

    txn_manager_publish(self->node->txns, MIN(now_ts, limit_ts));
}
