// SPDX-License-Identifier: Apache-2.0
//
// A follower's transaction towards the leader. While its lease lasts, a lock is only added to its
// claim. Afterwards its proxy takes each lock, and each statement asks for a snapshot.
#include "shard/delegate/delegate.h"

HeldLease *delegated_lease_locked(RemoteTxn *self)
{
    const Holder *holder = self->coordinator->holder;
    HeldLease *lease = held_leases_find(holder, self->delegated.database);
    Claim *claim = &self->delegated.claim;

    if (!lease || !holder_is_valid_locked(holder) || claim->term != holder->term)
        return NULL;
    if (claim->locks.len == 0 && !self->delegated.has_proxy)
        claim->lease = lease->id;
    return claim->lease == lease->id ? lease : NULL;
}

/* Otherwise every transaction of every node would move to a leader that is slow already. */
Status delegated_await_renewal(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    while (holder_has_lapsed_locked(holder)) {
        TRY(shard_on_event_loop() ? shard_to_pool(ctx) : ctx_check_cancel(ctx));
        remote_block(self);
        condition_wait_until(&holder->renewed, &holder->mutex, clock_mono_ns() + HOLDER_POLL_NS);
    }
done:
    mutex_unlock(&holder->mutex);
    return st;
}

bool delegated_is_current(RemoteTxn *self)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    const HeldLease *lease = delegated_lease_locked(self);
    bool is_current = lease && txn_profile(self->txn).snapshot->read_ts >= lease->from_ts;
    mutex_unlock(&holder->mutex);
    return is_current;
}

StrBuf *delegated_request(RemoteTxn *self, CallKind kind)
{
    Holder *holder = self->coordinator->holder;
    StrBuf *request = call_begin(&self->delegated.call, kind);

    mutex_lock(&holder->mutex);
    self->delegated.has_proxy = true;
    claim_encode(request, &self->delegated.claim);
    mutex_unlock(&holder->mutex);
    return request;
}

Status delegated_call(Ctx *ctx, RemoteTxn *self, CallResult *result)
{
    ClusterView view = shard_home_view(self->coordinator->service);
    Call *call = &self->delegated.call;
    CallResult outcome = CALL_REFUSED;

    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    if (view.term == self->delegated.claim.term && view.leader) {
        remote_block(self);
        call->deadline_ns = clock_mono_ns() + self->coordinator->service->timeout_ns;
        call_send(call, view.leader);
        outcome = call_receive(ctx, call);
    }
    if (result)
        *result = outcome;
    return outcome == CALL_OK       ? OK
           : outcome == CALL_FAILED ? ctx->error.status
                                    : storage_leader_changed(ctx);
}

// --- locks --------------------------------------------------------------------------------------

/* The term must be the same, or the timestamp could have been reached by other commits. */
static Status catch_up(Ctx *ctx, RemoteTxn *self, Timestamp ts)
{
    Status st = OK;
    const Coordinator *coordinator = self->coordinator;
    int64_t deadline_ns = clock_mono_ns() + coordinator->service->timeout_ns;

    if (storage_durable_ts(coordinator->node->storage) < ts)
        cluster_request_barrier(*coordinator->service->home); /* applies without delay */
    for (;; shard_sleep(SHARD_MS_NS / 4)) {
        bool has_reached = storage_durable_ts(coordinator->node->storage) >= ts;
        if (!coordinator->is_active ||
            coordinator_term(coordinator) != self->delegated.claim.term ||
            clock_mono_ns() > deadline_ns)
            return storage_leader_changed(ctx);
        if (has_reached)
            return OK;
        TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

/* `tag` may be NULL. Afterwards this node has all commits of the home group up to *clock_ts. */
static Status lock_at_leader(Ctx *ctx, RemoteTxn *self, const LockTag *tag, uint8_t mode,
                             Timestamp *clock_ts)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    ByteReader *reply = &self->delegated.call.reply;

    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    for (int64_t since_ns = clock_mono_ns();;) {
        StrBuf *request = delegated_request(self, CALL_LOCK);
        if (tag)
            lock_item_encode(request, tag, mode);
        TRY(delegated_call(ctx, self, NULL));
        mutex_lock(&holder->mutex);
        self->delegated.claim.lease = 0;
        mutex_unlock(&holder->mutex);
        if (reply->rest.len)
            break;
        TRY(remote_keep_waiting(ctx, self, since_ns));
    }
    *clock_ts = bytes_take_u64(reply);
    Timestamp installed_ts = bytes_take_u64(reply);
    TRY(call_check(ctx, reply));
    TRY(catch_up(ctx, self, installed_ts));
done:
    return st;
}

Status delegated_catch_up(Ctx *ctx, RemoteTxn *self, Timestamp *clock_ts)
{
    return lock_at_leader(ctx, self, NULL, 0, clock_ts);
}

/* Also called inside other operations, so it does not enter; only the session's thread locks. */
static Status lock(Ctx *ctx, RemoteTxn *self, const LockTag *tag, uint8_t mode)
{
    Status st = delegated_await_renewal(ctx, self);
    Holder *holder = self->coordinator->holder;
    Timestamp clock_ts;

    remote_unblock(self);
    if (st != OK)
        return st;
    mutex_lock(&holder->mutex);
    const HeldLease *lease = delegated_lease_locked(self);
    if (!lease || !held_lease_covers(lease, tag, mode)) {
        mutex_unlock(&holder->mutex);
        st = lock_at_leader(ctx, self, tag, mode, &clock_ts);
        remote_unblock(self);
        mutex_lock(&holder->mutex);
    }
    if (st == OK)
        lock_item_encode(&self->delegated.locks, tag, mode);
    self->delegated.claim.locks = strbuf_str(&self->delegated.locks);
    mutex_unlock(&holder->mutex);
    return st;
}

static void release_locks(RemoteTxn *self)
{
    holder_remove(self->coordinator->holder, self);
    strbuf_clear(&self->delegated.locks);
    holder_add(self->coordinator->holder, self);
}

/* Without a lease, only a plain READ COMMITTED statement can have the leader vouch for its pin.
   The others need their definitions to stay as they are for longer. */
static Status validate_pin(Ctx *ctx, RemoteTxn *self, bool runs_routines, bool *is_valid)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;

    TRY(remote_enter_briefly(ctx, self));
    TRY(delegated_await_renewal(ctx, self));
    mutex_lock(&holder->mutex);
    const HeldLease *lease = delegated_lease_locked(self);
    bool is_covered = lease != NULL;
    *is_valid = lease && txn_profile(self->txn).snapshot->read_ts >= lease->from_ts;
    mutex_unlock(&holder->mutex);
    self->delegated.leader_ts = 0;
    if (is_covered)
        goto done;
    if (runs_routines || txn_isolation(self->txn) != ISOLATION_READ_COMMITTED)
        TRY(txn_move(ctx, self->txn, 0));
    TRY(delegated_catch_up(ctx, self, &self->delegated.leader_ts));
    self->delegated.vouched_bytes = self->delegated.locks.len;
done:
    return remote_leave(self, st);
}

Status delegated_report_wait(Ctx *ctx, RemoteTxn *self, SetId set, const RowsResult *result)
{
    if (!result && !self->delegated.has_reported_wait)
        return OK;
    StrBuf *request = delegated_request(self, CALL_WAIT);
    if (!result)
        self->coordinator->holder->reported_waits_count--;
    else if (!self->delegated.has_reported_wait)
        self->coordinator->holder->reported_waits_count++;
    self->delegated.has_reported_wait = result != NULL;
    if (result) {
        bytes_put_u32(request, set);
        rows_result_encode(request, result);
    }
    return delegated_call(ctx, self, NULL);
}

// --- commits ------------------------------------------------------------------------------------

bool delegated_begin_commit(RemoteTxn *self, CommitWindow *out)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    Timestamp floor_ts = holder->floor_ts, now_ts = holder_now_locked(holder);
    const HeldLease *lease = delegated_lease_locked(self);
    bool may_commit = self->delegated.is_committing = lease != NULL;
    *out = (CommitWindow){.floor_ts = MAX(floor_ts, lease ? lease->from_ts : 0),
                          .now_ts = now_ts,
                          .limit_ts = MIN(holder->limit_ts, now_ts + WINDOW_TS)};
    mutex_unlock(&holder->mutex);
    return may_commit;
}

void delegated_end_commit(RemoteTxn *self, bool is_in_doubt)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    holder->has_doubts |= is_in_doubt;
    self->delegated.is_committing = false;
    condition_broadcast(&holder->committed);
    mutex_unlock(&holder->mutex);
}

static Timestamp newest_ts(void *arg)
{
    Coordinator *self = arg;

    if (self->is_leading) /* the session takes this timestamp to another node */
        delegation_clock(self, storage_installed_ts(self->node->storage));
    return self->is_leading ? txn_manager_published_ts(self->node->txns) : self->holder->floor_ts;
}

static void observe(void *coordinator, Timestamp ts)
{
    shard_raise(&((Coordinator *)coordinator)->holder->floor_ts, ts);
}

static Status reclaim_sequence(Ctx *ctx, void *coordinator, const SequenceUse *use)
{
    return loans_reclaim(ctx, coordinator, use);
}

const DelegationOps delegation_ops = {
    .publish_clock = delegation_publish_clock,
    .covers = holder_covers,
    .lock = lock,
    .release_locks = release_locks,
    .validate_pin = validate_pin,
    .begin_statement = delegated_begin_statement,
    .next_snapshot = delegated_next_snapshot,
    .exact_snapshot = delegated_exact_snapshot,
    .confirm_definitions = delegated_confirm_definitions,
    .fix_snapshot = delegated_fix_snapshot,
    .take_row_ids = delegated_take_row_ids,
    .next_value = delegated_next_value,
    .borrows_sequence = delegated_borrows_sequence,
    .reclaim_sequence = reclaim_sequence,
    .depart = transfer_depart,
    .release_departed = holder_release_departed,
    .arrive = transfer_arrive,
    .adopt = transfer_adopt,
    .newest_ts = newest_ts,
    .observe = observe,
};
