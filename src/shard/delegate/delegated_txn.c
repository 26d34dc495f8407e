// SPDX-License-Identifier: Apache-2.0
//
// A follower's transaction towards the leader. While its lease lasts, a lock is only added to its
// claim. Afterwards its proxy takes each lock, and each statement asks for a snapshot.
#include "cluster/protocol.h"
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

typedef struct LeaderWait {
    RemoteTxn *txn;
    const _Atomic bool *cancel; /* may be NULL */
} LeaderWait;

/* If this overtakes the request, that answers at once. */
static void wake_if_cancelled(void *arg)
{
    const LeaderWait *wait = arg;
    const Delegated *delegated = &wait->txn->delegated;

    if (!wait->cancel || !atomic_load(wait->cancel))
        return;
    Call wake = coordinator_call(wait->txn->coordinator, LOCK_WAIT_NS_MAX);
    Ctx ctx = {0};

    bytes_put_u32(call_begin(&wake, CALL_WAKE_LOCK), delegated->claim.node);
    bytes_put_u64(&wake.request, delegated->claim.number);
    call_send(&wake, delegated->call.node);
    (void)call_receive(&ctx, &wake); /* at worst the wait lasts until it is due */
    call_close(&wake);
    ctx_free(&ctx);
}

/* For the request that goes on with a wait; 0: the leader may not know CALL_AWAIT_LOCK. */
static int64_t allowed_wait_ns(const RemoteTxn *self, int64_t since_ns)
{
    int64_t timeout_ns = txn_profile(self->txn).lock_timeout_ms * SHARD_MS_NS;
    int64_t left_ns = timeout_ns ? since_ns + timeout_ns - clock_mono_ns() : LOCK_WAIT_NS_MAX;

    if (cluster_protocol(*self->coordinator->service->home) < PROTOCOL_DIRECTORY_FORMAT_6)
        return 0;
    return MIN(MAX(left_ns, 1), LOCK_WAIT_NS_MAX);
}

/* The reply is empty if the lock was not granted within `wait_ns`, or for 0 within a short time. */
static Status request_lock(Ctx *ctx, RemoteTxn *self, const LockTag *tag, uint8_t mode,
                           int64_t wait_ns)
{
    Holder *holder = self->coordinator->holder;
    Call *call = &self->delegated.call;
    StrBuf *request = delegated_request(self, wait_ns ? CALL_AWAIT_LOCK : CALL_LOCK);
    LeaderWait wait = {self, ctx->cancel};

    if (wait_ns) {
        bytes_put_u64(request, (uint64_t)wait_ns);
        call->on_silence = wake_if_cancelled;
        call->on_silence_arg = &wait;
    }
    if (tag)
        lock_item_encode(request, tag, mode);
    Status st = delegated_call(ctx, self, NULL);
    call->on_silence = NULL;
    call->on_silence_arg = NULL;
    if (st != OK)
        return st;
    mutex_lock(&holder->mutex);
    self->delegated.claim.lease = 0;
    mutex_unlock(&holder->mutex);
    return OK;
}

/* The transaction can go on after ROLLBACK TO, and its proxy must not wait meanwhile. */
static void leave_queue(RemoteTxn *self)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (request_lock(&ctx, self, NULL, 0, 0) != OK)
        error_clear(&ctx); /* its proxy is gone, and the wait with it */
    ctx_free(&ctx);
}

/* `tag` may be NULL. Afterwards this node has all commits of the home group up to *clock_ts. */
static Status lock_at_leader(Ctx *ctx, RemoteTxn *self, const LockTag *tag, uint8_t mode,
                             Timestamp *clock_ts)
{
    Status st = OK;
    ByteReader *reply = &self->delegated.call.reply;
    int64_t since_ns = clock_mono_ns();

    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    TRY(request_lock(ctx, self, tag, mode, 0));
    while (reply->rest.len == 0) {
        st = remote_keep_waiting(ctx, self, since_ns);
        if (st != OK) {
            leave_queue(self);
            return st;
        }
        TRY(request_lock(ctx, self, tag, mode, allowed_wait_ns(self, since_ns)));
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

/* A lock that the leader grants ends the transaction's lease, after which these statements must
   move there. They do so before they wait: a first statement starts over when it moves, and its new
   snapshot would show what was committed during the wait. */
static bool moves_before_lock(const RemoteTxn *self, const LockTag *tag)
{
    return tag->kind == LOCK_TABLE && !self->delegated.statement.is_final &&
           (txn_isolation(self->txn) != ISOLATION_READ_COMMITTED ||
            txn_runs_delegated_routines(self->txn));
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
        if (moves_before_lock(self, tag))
            return txn_move(ctx, self->txn, 0);
        st = lock_at_leader(ctx, self, tag, mode, &clock_ts);
        self->delegated.has_left_wait |= st != OK;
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

void delegated_list_locks(RemoteTxn *self, StrBuf *out)
{
    const LockOwner *owner = txn_lock_owner(self->txn);
    uint8_t mode;
    LockTag tag;

    for (uint32_t i = 0; i < owner->held_count; i++) {
        lock_held_at(owner, i, &tag, &mode);
        lock_item_encode(out, &tag, mode);
    }
}

static bool unlock_at_leader(RemoteTxn *self, Str kept)
{
    Ctx ctx;

    if (shard_on_event_loop() ||
        cluster_protocol(*self->coordinator->service->home) < PROTOCOL_DIRECTORY_FORMAT_6)
        return false;
    ctx_init(&ctx);
    bytes_put_str(delegated_request(self, CALL_UNLOCK), kept);
    bool is_done = delegated_call(&ctx, self, NULL) == OK;
    remote_unblock(self);
    ctx_free(&ctx);
    return is_done;
}

/* The claim shrinks only after its proxy has, since a recall hands over nothing that the proxy
   seems to have already. If the leader cannot be told, the locks stay until the transaction ends.
 */
static void shrink_claim(RemoteTxn *self, bool has_released)
{
    Holder *holder = self->coordinator->holder;
    Delegated *delegated = &self->delegated;
    StrBuf kept = {0};

    if (!has_released && !delegated->has_left_wait)
        return;
    delegated_list_locks(self, &kept);
    mutex_lock(&holder->mutex);
    bool may_shrink = !delegated->has_proxy;
    if (!may_shrink) {
        mutex_unlock(&holder->mutex);
        may_shrink = unlock_at_leader(self, strbuf_str(&kept));
        mutex_lock(&holder->mutex);
    }
    if (may_shrink) {
        strbuf_clear(&delegated->locks);
        strbuf_append_str(&delegated->locks, strbuf_str(&kept));
        delegated->claim.locks = strbuf_str(&delegated->locks);
        delegated->vouched_bytes = SIZE_MAX;
        delegated->has_left_wait = false;
    }
    mutex_unlock(&holder->mutex);
    strbuf_free(&kept);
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
    .shrink_claim = shrink_claim,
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
