// SPDX-License-Identifier: Apache-2.0
//
// Telling the branches how their transaction has ended. Each gets one attempt: a set that misses
// the decision asks for it. Until then a follower's read there could miss the commit, so the client
// waits until the followers' clocks have passed it. See remote_txn.h.
#include "shard/delegate/delegate.h"
#include "shard/set/participant.h"

typedef enum Progress { PROGRESS_DONE, PROGRESS_AWAITS_REPLY, PROGRESS_NEEDS_POOL } Progress;

static bool must_be_told(const RemoteTxn *self, const RemoteBranch *branch, Timestamp commit_ts)
{
    return branch && !branch->is_told && !(self->is_held && !commit_ts) &&
           (branch->is_prepared || branch->call->call.is_open);
}

static Progress send_all(RemoteTxn *self, Timestamp commit_ts, Str news)
{
    NodeId own = shard_own_id(self->coordinator->service);
    Progress progress = PROGRESS_DONE;

    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];

        if (!must_be_told(self, branch, commit_ts))
            continue;
        Call *call = &branch->call->call;
        StrBuf *body = set_call_begin(branch->call, branch->is_prepared ? CALL_DECIDE : CALL_END,
                                      (SetHeader){0});
        strbuf_append_str(body, txn_name_key(&branch->name));
        ASSERT(!branch->is_prepared || branch->name.parts[1] != 0);
        bytes_put_u64(body, commit_ts);
        strbuf_append_str(body, news);
        if (!shard_on_event_loop())
            remote_block(self);
        branch->is_told = true;
        self->posted_ns = clock_mono_ns();
        if (!shard_on_event_loop() || call->node == own) {
            call_send(call, call->node);
        } else if (!call_post(call, call->node, self->waker)) {
            branch->is_told = branch->call->is_pending = false;
            progress = PROGRESS_NEEDS_POOL;
        }
    }
    return progress;
}

static Progress receive_all(RemoteTxn *self)
{
    Progress progress = PROGRESS_DONE;
    Ctx ctx = {0};
    bool is_ok;

    for (SetId set = 1; set <= self->last_set; set++, error_clear(&ctx)) {
        SetCall *call = self->branches[set] ? self->branches[set]->call : NULL;

        if (!call || !call->is_pending)
            continue;
        if (shard_on_event_loop() && call->call.channel && !call_has_reply(&call->call, &is_ok)) {
            progress = MAX(progress, PROGRESS_AWAITS_REPLY);
            continue;
        }
        call->call.waker = self->waker;
        is_ok = call_receive(&ctx, &call->call) == CALL_OK;
        call->is_pending = ctx.error.status == STATUS_TO_POOL; /* a local one is served again */
        if (!call->is_pending)
            self->is_unheard |= !is_ok;
        else if (call->call.local->turn != TURN_NOT_AWAITED)
            progress = MAX(progress, PROGRESS_AWAITS_REPLY);
        else
            progress = PROGRESS_NEEDS_POOL;
    }
    ctx_free(&ctx);
    return progress;
}

static Progress tell(RemoteTxn *self, Timestamp commit_ts, Str news)
{
    Progress sent = send_all(self, commit_ts, news), received = receive_all(self);

    if (sent != PROGRESS_DONE || received != PROGRESS_DONE)
        return MAX(sent, received);
    if (!commit_ts || !self->is_unheard ||
        (self->role != REMOTE_DELEGATED &&
         !txn_manager_is_delegating(self->coordinator->node->txns)))
        return PROGRESS_DONE;
    if (shard_on_event_loop())
        return PROGRESS_NEEDS_POOL;
    remote_block(self);
    shard_sleep(DELEGATION_NS);
    return PROGRESS_DONE;
}

static void forget_branches(RemoteTxn *self)
{
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];

        if (!branch)
            continue;
        call_close(&branch->call->call);
        branch->call->is_pending = false;
        strbuf_clear(&branch->ops);
        strbuf_clear(&branch->reads);
        strbuf_clear(&branch->posted_fetch);
        *branch = (RemoteBranch){.call = branch->call,
                                 .ops = branch->ops,
                                 .reads = branch->reads,
                                 .posted_fetch = branch->posted_fetch};
    }
    self->parked_count = 0;
    self->is_unheard = false;
}

static bool finish_tail(CommitTail *tail, bool is_durable)
{
    RemoteTxn *self = (RemoteTxn *)tail;
    Coordinator *coordinator = self->coordinator;

    if (is_durable && shard_failpoint_is_set(coordinator->service, "decision-received")) {
        if (shard_on_event_loop())
            return false;
        remote_block(self);
        shard_failpoint(coordinator->service, "decision-received", &coordinator->is_active);
    }
    /* SHARD-6 */
    Progress progress = is_durable ? tell(self, self->tail_ts, self->news) : PROGRESS_DONE;
    remote_unblock(self);
    if (progress == PROGRESS_AWAITS_REPLY)
        remote_park(self);
    if (progress != PROGRESS_DONE)
        return false;
    remote_free(self);
    return true;
}

void remote_decide(RemoteTxn *self, Timestamp commit_ts, Str news)
{
    if (shard_on_event_loop() && commit_ts) {
        self->tail.finish = finish_tail;
        self->tail_ts = commit_ts;
        self->news = str_copy(self->scope, news);
        *txn_profile(self->txn).tail = &self->tail;
        return;
    }
    if (!shard_on_event_loop()) {
        remote_collect_quietly(self);
        (void)tell(self, commit_ts, news);
    }
    forget_branches(self);
}
