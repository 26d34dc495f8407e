// SPDX-License-Identifier: Apache-2.0
//
// A commit is installed only after the promises below it are decided (SHARD-1). Under load most
// decisions meet such a promise, so an event loop leaves the call waiting here and serves it again
// when it is woken. If the promise stays open, the resolver's push ends the wait.
// See participant.h.
#include "shard/set/participant.h"

void turns_await_locked(Participant *self, Branch *branch, TxnName name)
{
    ASSERT(branch->turn == TURN_NOT_AWAITED && branch->waker.wake);
    branch->awaited = name;
    branch->turn = TURN_AWAITED;
    self->turns_count++;
}

void turns_leave_locked(Participant *self, Branch *branch)
{
    self->turns_count -= branch->turn == TURN_AWAITED;
    branch->turn = TURN_NOT_AWAITED;
}

void turns_wake_locked(Participant *self)
{
    condition_broadcast(&self->changed);
    if (!self->turns_count)
        return;
    const OrderEntry *ready = order_ready(&self->order);

    for (Branch *branch = self->branches; branch; branch = branch->next) {
        if (branch->turn != TURN_AWAITED)
            continue;
        const OrderEntry *entry = order_find(&self->order, branch->awaited);

        if (entry && entry != ready && self->is_serving)
            continue;
        branch->turn = TURN_HAS_COME;
        self->turns_count--;
        branch->waker.wake(branch->waker.arg);
    }
}
