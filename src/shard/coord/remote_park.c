// SPDX-License-Identifier: Apache-2.0
//
// An event loop's calls to other nodes (SHARD-14). The loop posts the request and gives the attempt
// up, as if it needed the pool. But the server lets the session wait instead, and steps it again
// when a reply has come. Whatever is unusual, such as a refusal or silence, is left to a pool
// thread, which finishes the same call. Only a fetch, a promise and a decision are parked, since
// their callers can find their place again.
#include "shard/delegate/exact_time.h"

#define PARKED_NS_MAX (LINE_POLL_MS * SHARD_MS_NS)

void remote_park(const RemoteTxn *self)
{
    int64_t until_ns = self->posted_ns + PARKED_NS_MAX;

    if (clock_mono_ns() < until_ns)
        errand_park(self->waker.arg, until_ns);
}

static bool post(RemoteTxn *self, RemoteBranch *branch)
{
    SetCall *call = branch->call;

    call->was_open = call->call.is_open;
    NodeId to = call->was_open ? call->call.node : self->coordinator->leaders[call->set];
    if (!self->waker.wake || !call_post(&call->call, to, self->waker))
        return false;
    call->is_pending = false;
    branch->is_parked = true;
    branch->posted_writes = branch->certain_bytes != 0;
    branch->ops.len = branch->certain_bytes = 0;
    self->parked_count++;
    self->posted_ns = clock_mono_ns();
    return true;
}

Status remote_exchange_or_park(Ctx *ctx, RemoteTxn *self)
{
    bool is_posted = true;

    for (SetId set = 1; shard_on_event_loop() && set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];

        if (!branch || !branch->call->is_pending || set_call_is_local(branch->call) ||
            post(self, branch))
            continue;
        remote_withdraw(branch);
        is_posted = false;
    }
    Status st = remote_exchange(ctx, self);
    if (st != OK)
        return st;
    return is_posted ? remote_collect(ctx, self) : shard_to_pool(ctx);
}

static Status check_replies(Ctx *ctx, RemoteTxn *self)
{
    bool are_all_here = true, is_ok;

    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];

        if (!branch || !branch->is_parked)
            continue;
        if (!call_has_reply(&branch->call->call, &is_ok))
            are_all_here = false;
        else if (!is_ok)
            return shard_to_pool(ctx);
    }
    if (are_all_here)
        return OK;
    remote_park(self);
    return shard_to_pool(ctx);
}

Status remote_collect(Ctx *ctx, RemoteTxn *self)
{
    bool is_ok = true;

    if (!self->parked_count)
        return OK;
    if (!shard_on_event_loop())
        remote_block(self);
    else if (check_replies(ctx, self) != OK)
        return STATUS_TO_POOL;
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];

        if (!branch || !branch->is_parked)
            continue;
        Status st = set_call_finish(ctx, branch->call);
        branch->is_parked = false;
        remote_note_result(self, branch, st, branch->posted_writes);
        if (st != OK)
            branch->posted_fetch.len = 0;
        is_ok &= st == OK;
    }
    self->parked_count = 0;
    return is_ok ? OK : ctx->error.status;
}

void remote_collect_quietly(RemoteTxn *self)
{
    Ctx ctx = {0};

    if (!self->parked_count)
        return;
    if (remote_collect(&ctx, self) == STATUS_TO_POOL) {
        self->has_lost_branch = true;
        errand_park(NULL, 0);
    }
    ctx_free(&ctx);
}
