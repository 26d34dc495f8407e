// SPDX-License-Identifier: Apache-2.0
//
// The leader's clock during an epoch. It advances with elapsed time from every value that it has
// issued. Followers and sets only add small counts or less than the elapsed time to such values, so
// the clock is at or above all their commits without asking, whatever the wall clocks say.
//
// Followers also bound it from above (clock_bound.h). So while one of those bounds lasts, a jump
// waits. Jumps are rare: after a step of the wall clock, or past a commit that is in doubt.
#include "shard/delegate/clock.h"

#include "shard/delegate/delegate.h"

/* After a jump had to wait. A faulty clock, which jumps again and again, then seldom waits. */
#define UNBOUNDED_NS  (3000 * SHARD_MS_NS)
#define LARGE_STEP_TS ((Timestamp)STEADY_TOLERANCE_US << TIMESTAMP_COUNTER_BITS)

static Timestamp elapsed_time(void)
{
    return timestamp_span(clock_boot_ns());
}

Timestamp delegation_slow_time(void)
{
    Timestamp elapsed = elapsed_time();

    return elapsed - elapsed / DRIFT_PARTS;
}

static Timestamp creeping(Timestamp elapsed)
{
    return elapsed + elapsed / CREEP_PARTS;
}

/* SHARD-30. Returns the elapsed time from which on the clock may show `ts`. */
static Timestamp await_room_locked(LeaderClock *clock, Timestamp ts)
{
    for (;;) {
        Timestamp elapsed = elapsed_time(), room_ts = clock->bound_offset + creeping(elapsed);
        int64_t now_ns = clock_mono_ns();

        if (now_ns >= clock->bounded_until_ns || ts <= room_ts)
            return elapsed;
        clock->unbounded_until_ns = now_ns + UNBOUNDED_NS;
        int64_t ns = MIN(clock->bounded_until_ns - now_ns, timestamp_span_ns(ts - room_ts));
        mutex_unlock(&clock->mutex);
        shard_sleep(ns);
        mutex_lock(&clock->mutex);
    }
}

/* The boot clock stands still while a virtual machine is frozen, and the followers' clocks go on up
   to their limit. Only the wall clock shows that, and the steady clock ignores a large step of it.
   Such a step may also be wrong, so it ends the epoch before that limit can rise further. */
static Timestamp wall_paced(Grantor *self)
{
    int64_t us = clock_wall_us() + self->clock.wall_lead_us;
    Timestamp ts = (Timestamp)MAX(us, 0) << TIMESTAMP_COUNTER_BITS, limit_ts = self->limit_ts;

    if (ts > limit_ts && ts > self->clock.offset + elapsed_time() + LARGE_STEP_TS)
        grantor_end_epoch_soon(self);
    return MIN(ts, limit_ts);
}

Timestamp delegation_clock(Coordinator *self, Timestamp ts)
{
    LeaderClock *clock = &self->grantor->clock;
    Timestamp wall_ts = shard_wall_ts();

    ts = MAX(ts, wall_ts);
    shard_raise(&clock->issued_ts, ts);
    if (!txn_manager_is_delegating(self->node->txns))
        return ts;
    Timestamp paced_ts = wall_paced(self->grantor);
    Timestamp offset = clock->offset, elapsed = elapsed_time();
    ts = MAX(ts, paced_ts);
    if (LIKELY(ts <= offset + elapsed))
        return offset + elapsed;
    mutex_lock(&clock->mutex);
    elapsed = await_room_locked(clock, ts);
    shard_raise(&clock->offset, ts - MIN(ts, elapsed));
    ts = clock->offset + elapsed;
    mutex_unlock(&clock->mutex);
    return ts;
}

Timestamp delegation_report_clock(Coordinator *self, int64_t *lasts_ns)
{
    LeaderClock *clock = &self->grantor->clock;

    delegation_clock(self, 0);
    mutex_lock(&clock->mutex);
    int64_t now_ns = clock_mono_ns();
    Timestamp elapsed = elapsed_time(), ts = clock->offset + elapsed;
    Timestamp offset = ts + LEEWAY_TS - creeping(elapsed);
    int64_t lead_us = (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) - clock_wall_us() - 1;
    if (lead_us > clock->wall_lead_us)
        clock->wall_lead_us = lead_us;
    if (now_ns < clock->unbounded_until_ns)
        *lasts_ns = 0;
    if (*lasts_ns) {
        if (now_ns >= clock->bounded_until_ns || offset < clock->bound_offset)
            clock->bound_offset = offset;
        clock->bounded_until_ns =
            MAX(clock->bounded_until_ns, now_ns + *lasts_ns + *lasts_ns / 100);
    }
    mutex_unlock(&clock->mutex);
    return ts;
}

/* The home group's commits take this clock too, or a later one could lie below a follower's
   snapshot. A small step ahead has passed before anyone learns of it, so it moves nothing. */
static Timestamp stamp_commit(void *coordinator, Timestamp ts)
{
    Timestamp now_ts = delegation_clock(coordinator, ts - MIN(ts, STEP_TS - ORDER_ROOM));

    return MAX(ts, now_ts);
}

void delegation_start_clock(Coordinator *self)
{
    LeaderClock *clock = &self->grantor->clock;

    mutex_lock(&clock->mutex);
    clock->offset = 0;
    clock->wall_lead_us = INT64_MIN / 2;
    clock->bounded_until_ns = 0; /* the recall of the last epoch has ended its bounds */
    mutex_unlock(&clock->mutex);
    txn_manager_set_delegating(self->node->txns, true);
    Timestamp ts = storage_set_commit_clock(self->node->storage, stamp_commit, self);
    Timestamp issued_ts = clock->issued_ts;
    delegation_clock(self, MAX(ts, issued_ts) + ORDER_ROOM);
}

void delegation_stop_clock(Coordinator *self)
{
    storage_set_commit_clock(self->node->storage, NULL, self);
    txn_manager_set_delegating(self->node->txns, false);
}

void delegation_publish_clock(void *coordinator)
{
    Coordinator *self = coordinator;
    Timestamp now_ts = delegation_clock(self, 0), limit_ts = self->grantor->limit_ts;

    txn_manager_publish(self->node->txns, MIN(now_ts, limit_ts));
}
