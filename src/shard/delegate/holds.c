// SPDX-License-Identifier: Apache-2.0
//
// A REPEATABLE READ transaction of a follower can move to the leader and read unsharded tables
// there at its snapshot. So the leader keeps its history from the request for that snapshot on,
// until a renewal that knows of the request no longer asks for it. A snapshot that comes from a
// set or from a clock bound has no such request. While a follower takes those, each renewal asks
// for the history from its own time on.
#include "shard/delegate/delegate.h"

void snapshot_hold_encode(StrBuf *out, SnapshotHold hold)
{
    bytes_put_u64(out, hold.ts);
    bytes_put_u64(out, hold.number);
}

SnapshotHold snapshot_hold_decode(ByteReader *reader)
{
    SnapshotHold hold = {.ts = bytes_take_u64(reader)};

    hold.number = bytes_take_u64(reader);
    return hold;
}

static void publish_locked(const Grantor *self)
{
    Timestamp ts = TIMESTAMP_MAX;

    for (uint32_t i = 0; i < self->holds_count; i++)
        ts = MIN(ts, self->holds[i].hold.ts);
    txn_manager_hold_history(self->coordinator->node->txns, ts);
}

static void put_locked(Grantor *self, NodeId node, SnapshotHold hold, bool may_replace)
{
    NodeHold *known = self->holds;

    while (known < self->holds + self->holds_count && known->node != node)
        known++;
    if (known == self->holds + MEMBERS_MAX)
        return;
    if (known == self->holds + self->holds_count)
        self->holds[self->holds_count++] = (NodeHold){.node = node, .hold = hold};
    if (!may_replace || hold.number < known->hold.number)
        hold = (SnapshotHold){MIN(hold.ts, known->hold.ts), MAX(hold.number, known->hold.number)};
    *known = (NodeHold){node, hold, clock_mono_ns()};
    publish_locked(self);
}

void holds_confirm_locked(Grantor *self, NodeId node, SnapshotHold hold)
{
    put_locked(self, node, hold, true);
}

void holds_expire_locked(Grantor *self, int64_t since_ns)
{
    for (uint32_t i = self->holds_count; i-- > 0;) {
        if (self->holds[i].confirmed_ns < since_ns ||
            !cluster_is_live(*self->coordinator->service->home, self->holds[i].node))
            self->holds[i] = self->holds[--self->holds_count];
    }
    publish_locked(self);
}

Status holds_serve_clock(Ctx *ctx, Served *call)
{
    Grantor *self = call->coordinator->grantor;
    NodeId node = bytes_take_u32(&call->body);
    SnapshotHold hold = snapshot_hold_decode(&call->body);

    call->service->leader_calls_count++;
    if (!call->body.bad) {
        mutex_lock(&self->mutex);
        put_locked(self, node, hold, false);
        mutex_unlock(&self->mutex);
    }
    return proxies_put_clock(ctx, call);
}
