// SPDX-License-Identifier: Apache-2.0
//
// Each interval between reports is as long as the wait has lasted so far, within two bounds. So a
// deadlock of young waits is found soon, and a long wait costs a few messages a second.
// See lock_wait.h.
#include "shard/coord/lock_wait.h"

#include "cluster/protocol.h"
#include "shard/delegate/delegate.h"

/* During an upgrade from 0.2.0 each report is a call of its own, which would load the leader in
   proportion to the whole cluster. So they start later, as after PostgreSQL's deadlock_timeout. */
#define LATE_REPORT_NS    (1000 * SHARD_MS_NS)
/* A call to a leader in another region would delay a short wait. */
#define FAR_CALL_NS       (200 * SHARD_MS_NS)
/* A call to this node runs in the caller's thread, which meanwhile cannot notice a cancel. */
#define LOCAL_WAIT_NS_MAX (LINE_POLL_MS * SHARD_MS_NS)

LockWait lock_wait_new(const Ctx *ctx, RemoteTxn *txn, SetId set)
{
    return (LockWait){.txn = txn,
                      .cancel = ctx->cancel,
                      .reported = {.pid = txn_profile(txn->txn).pid, .set = set}};
}

/* If this overtakes the request, the next silence sends it again. */
static void wake_if_ended(void *arg)
{
    const LockWait *self = arg;
    const SetCall *waiting = self->txn->branches[self->reported.set]->call;
    Coordinator *coordinator = self->txn->coordinator;

    if (!self->since_ns || !(self->report.is_victim || (self->cancel && atomic_load(self->cancel))))
        return;
    SetCall wake = {.call = coordinator_call(coordinator, LOCK_WAIT_NS_MAX),
                    .coordinator = coordinator,
                    .set = waiting->set};
    Ctx ctx = {0};

    set_call_begin(&wake, CALL_WAKE, (SetHeader){.pid = self->reported.pid});
    call_send(&wake.call, waiting->call.node);
    (void)call_receive(&ctx, &wake.call); /* at worst the wait lasts until it is due */
    call_close(&wake.call);
    ctx_free(&ctx);
}

static int64_t allowed_ns(const LockWait *self, const SetCall *call)
{
    int64_t timeout_ns = txn_profile(self->txn->txn).lock_timeout_ms * SHARD_MS_NS;
    int64_t until_ns = self->due_ns;

    if (timeout_ns)
        until_ns = MIN(until_ns, self->since_ns + timeout_ns);
    int64_t ns = MAX(until_ns - self->asked_ns, 1);
    return set_call_is_local(call) ? MIN(ns, LOCAL_WAIT_NS_MAX) : ns;
}

Status lock_wait_exchange(Ctx *ctx, LockWait *self)
{
    RemoteTxn *txn = self->txn;
    SetId set = self->reported.set;
    SetCall *call = txn->branches[set]->call;
    StrBuf *body =
        remote_request(txn, set, CALL_ROWS, txn_profile(txn->txn).snapshot->cluster_ts, NULL);

    self->asked_ns = clock_mono_ns();
    if (self->since_ns)
        bytes_put_u64(body, (uint64_t)allowed_ns(self, call));
    call->call.on_silence = wake_if_ended;
    call->call.on_silence_arg = self;
    Status st = remote_exchange(ctx, txn);
    call->call.on_silence = NULL;
    return st;
}

/* Fails if the wait closes a cycle. */
static Status report(Ctx *ctx, LockWait *self, const RowsResult *result, int64_t waited_ns)
{
    Status st = OK;
    RemoteTxn *txn = self->txn;
    Coordinator *coordinator = txn->coordinator;

    if (txn->role == REMOTE_LEADER)
        return deadlock_note_wait(ctx, coordinator, &self->reported, result, self->asked_ns);
    if (!coordinator->is_far_from_home || waited_ns >= FAR_CALL_NS)
        TRY(read_time_note_wait(ctx, txn));
    if (cluster_protocol(*coordinator->service->home) >= PROTOCOL_DIRECTORY_FORMAT_6) {
        self->reported.blockers = *result;
        self->reported.asked_ns = self->asked_ns;
        TRY(wait_reports_post(ctx, coordinator->wait_reports, &self->report, &self->reported));
    } else if (waited_ns >= LATE_REPORT_NS) {
        TRY(delegated_report_wait(ctx, txn, self->reported.set, result));
    }
done:
    return st;
}

Status lock_wait_continue(Ctx *ctx, LockWait *self, const RowsResult *result)
{
    Status st = OK;
    int64_t now_ns = clock_mono_ns();

    if (result->applied_bytes || !self->since_ns) { /* for another lock than before */
        lock_wait_end(self);
        self->since_ns = result->applied_bytes ? now_ns - LOCK_WAIT_NS_MIN : self->asked_ns;
        self->due_ns = now_ns;
    }
    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    if (self->txn->role == REMOTE_DELEGATED)
        self->txn->delegated.has_waited = true;
    if (now_ns >= self->due_ns || self->report.is_victim) {
        int64_t waited_ns = now_ns - self->since_ns;

        TRY(report(ctx, self, result, waited_ns));
        self->due_ns = clock_mono_ns() + MIN(MAX(waited_ns, LOCK_WAIT_NS_MIN), LOCK_WAIT_NS_MAX);
    }
    TRY(remote_keep_waiting(ctx, self->txn, self->since_ns));
done:
    return st;
}

void lock_wait_end(LockWait *self)
{
    RemoteTxn *txn = self->txn;
    Ctx ctx;

    deadlock_end_wait(txn->coordinator, &self->reported);
    wait_reports_withdraw(txn->coordinator->wait_reports, &self->report);
    if (!txn->delegated.has_reported_wait)
        return;
    ctx_init(&ctx);
    if (delegated_report_wait(&ctx, txn, 0, NULL) != OK)
        error_clear(&ctx); /* its proxy is gone, and the wait with it */
}
