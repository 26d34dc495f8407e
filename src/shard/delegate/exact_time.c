// SPDX-License-Identifier: Apache-2.0
//
// An exact timestamp on a follower: at or above every acknowledged commit, and at or below the
// leader's clock. For a transaction's snapshot, the follower takes its upper bound of that clock
// and waits until its lower bound has passed it. That takes somewhat longer than a round trip. So a
// statement, which calls several sets anyway or may hold row locks, asks the leader instead.
#include "shard/delegate/exact_time.h"

static Status ask_leader(Ctx *ctx, RemoteTxn *self, const SnapshotHold *hold, Timestamp *ts)
{
    Status st = OK;
    Call *call = &self->delegated.call;
    StrBuf *request = call_begin(call, CALL_CLOCK);

    if (hold) {
        bytes_put_u32(request, self->delegated.claim.node);
        snapshot_hold_encode(request, *hold);
    }
    TRY(delegated_call(ctx, self, NULL));
    Timestamp clock_ts = bytes_take_u64(&call->reply);
    *ts = MAX(*ts, clock_ts);
    TRY(call_check(ctx, &call->reply));
done:
    return st;
}

/* Only the first attempt leaves an errand. */
static Status ask_from_loop(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    Delegated *delegated = &self->delegated;

    if (delegated->errand_hold) {
        Timestamp clock_ts = errand_clock(delegated->errand_hold, delegated->claim.term);

        *ts = MAX(*ts, clock_ts);
        return clock_ts ? OK : shard_to_pool(ctx);
    }
    SnapshotHold hold = holder_hold(self->coordinator->holder, self, *ts);
    delegated->errand_hold = hold.number;
    errand_leave(shard_home_view(self->coordinator->service).leader, delegated->claim.node, hold);
    return shard_to_pool(ctx);
}

/* As holder_time_until, but a pool thread waits once. If that is in vain, its boot clock lags. */
static int64_t await_bound(RemoteTxn *self, Timestamp bound_ts, Timestamp *ts)
{
    Holder *holder = self->coordinator->holder;
    int64_t wait_ns = bound_ts ? holder_time_until(holder, bound_ts, ts) : -1;

    if (wait_ns <= 0 || shard_on_event_loop())
        return wait_ns;
    remote_block(self);
    shard_sleep(wait_ns);
    return holder_time_until(holder, bound_ts, ts);
}

Status exact_time_ask(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    return ask_leader(ctx, self, NULL, ts);
}

/* On an event loop, the first attempt takes the bound and the second follows after a pause. */
Status exact_time_hold(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    Holder *holder = self->coordinator->holder;
    Delegated *delegated = &self->delegated;
    bool is_first = !delegated->awaited_ts && !delegated->errand_hold;

    if (is_first)
        delegated->awaited_ts = holder_take_bound(holder, self);
    int64_t wait_ns = await_bound(self, delegated->awaited_ts, ts);
    if (wait_ns == 0)
        return OK;
    if (!shard_on_event_loop()) {
        SnapshotHold hold = holder_hold(holder, self, *ts);

        return ask_leader(ctx, self, &hold, ts);
    }
    if (wait_ns < 0 || !is_first)
        return ask_from_loop(ctx, self, ts);
    errand_pause(wait_ns);
    return shard_to_pool(ctx);
}
