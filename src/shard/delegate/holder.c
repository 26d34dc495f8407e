// SPDX-License-Identifier: Apache-2.0
//
// A follower's delegation, and the thread that renews it while sessions use it. Each renewal also
// tells the leader which transactions are still open.
#include "shard/delegate/exact_time.h"

#define RETRY_NS      (20 * SHARD_MS_NS)
#define IDLE_NS       (60000 * SHARD_MS_NS)
#define SUSPENSION_NS (5000 * SHARD_MS_NS)
#define EAGER_NS      (500 * SHARD_MS_NS)
/* Renewals ask for a clock bound for this long after its last use. */
#define BOUND_IDLE_NS (2000 * SHARD_MS_NS)
/* A bound widens with its age. After this many uses, it is renewed as soon as after RETRY_NS. */
#define BOUND_USES    32u

static Moment moment_now(void)
{
    return (Moment){clock_boot_ns(), clock_wall_us()};
}

Timestamp holder_now_locked(const Holder *self)
{
    Timestamp ts = self->clock_offset + delegation_slow_time(), floor_ts = self->floor_ts;

    return MAX(MIN(ts, self->limit_ts), floor_ts);
}

/* Like the leader's lease, a delegation ends by either clock (cluster/lease.h). */
static bool has_expired_locked(const Holder *self)
{
    return clock_boot_ns() >= self->until_ns || clock_wall_us() >= self->until_wall_us;
}

bool holder_is_valid_locked(const Holder *self)
{
    const Coordinator *coordinator = self->coordinator;

    return self->epoch > self->recalled_epoch && !has_expired_locked(self) &&
           self->term == coordinator_term(coordinator) &&
           storage_durable_ts(coordinator->node->storage) >= self->epoch;
}

bool holder_has_lapsed_locked(const Holder *self)
{
    const ShardService *service = self->coordinator->service;

    if (LIKELY(!has_expired_locked(self)) || clock_boot_ns() - self->until_ns > LAPSE_NS ||
        self->epoch <= self->recalled_epoch)
        return false;
    ClusterView view = shard_home_view(service);
    return view.term == self->term && view.leader &&
           cluster_is_reachable(*service->home, view.leader);
}

// --- renewing -----------------------------------------------------------------------------------

/* Returns whether it has all that it wants. */
static bool take_grant_locked(Holder *self, ByteReader *reply, Moment sent, bool has_bound)
{
    uint64_t term = bytes_take_u64(reply);
    Timestamp epoch = bytes_take_u64(reply), limit_ts = bytes_take_u64(reply);
    Timestamp clock_ts = bytes_take_u64(reply), elapsed = delegation_slow_time();
    int64_t lasts_ns = has_bound ? (int64_t)bytes_take_u64(reply) : 0;

    if (reply->bad || epoch <= self->recalled_epoch || epoch < self->epoch || clock_ts < elapsed)
        return false;
    if (epoch != self->epoch) {
        self->clock_offset = 0;
        self->has_doubts = false;
        clock_bound_drop(&self->bound);
    }
    clock_bound_renew(&self->bound, (ClockReport){sent, clock_ts, lasts_ns}, moment_now());
    self->term = term;
    self->epoch = epoch;
    self->limit_ts = limit_ts;
    self->until_ns = sent.boot_ns + DELEGATION_NS;
    self->until_wall_us = sent.wall_us + DELEGATION_NS / 1000;
    self->clock_offset = MAX(self->clock_offset, clock_ts - elapsed);
    condition_broadcast(&self->renewed);
    return held_leases_renew(self, reply);
}

static SnapshotHold hold_locked(const Holder *self, bool from_now_on)
{
    SnapshotHold hold = {from_now_on ? holder_now_locked(self) : TIMESTAMP_MAX, self->holds_count};

    for (const RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next)
        hold.ts = txn->delegated.held_ts ? MIN(hold.ts, txn->delegated.held_ts) : hold.ts;
    return hold;
}

static void review_leases_locked(Holder *self, int64_t now_ns)
{
    for (const RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next)
        held_leases_want(self, txn->delegated.database, now_ns);
    held_leases_forget(self, now_ns - IDLE_NS);
}

static bool may_ask_for_bound(const Holder *self)
{
    return cluster_protocol(*self->coordinator->service->home) >= PROTOCOL_DIRECTORY_FORMAT_6;
}

/* A bound counts only while every renewal holds the leader's history. */
static bool review_bound_locked(Holder *self)
{
    int64_t now_ns = clock_mono_ns();

    if (self->exact_count)
        self->bound_until_ns = now_ns + BOUND_IDLE_NS;
    self->exact_count = 0;
    bool is_wanted = now_ns < self->bound_until_ns;
    if (is_wanted)
        self->holds_count++; /* so that no renewal which it overtakes replaces its hold */
    else
        clock_bound_drop(&self->bound);
    return is_wanted;
}

static bool renew_locked(Holder *self, Call *call)
{
    ClusterView view = shard_home_view(self->coordinator->service);
    bool wants_bound = review_bound_locked(self);
    StrBuf *request = call_begin(call, wants_bound ? CALL_RENEW_BOUND : CALL_RENEW);
    Ctx ctx;

    bytes_put_u32(request, view.self);
    bytes_put_u64(request, self->coordinator->table_version);
    bool asks_history = held_leases_ask(self, request);
    snapshot_hold_encode(request, hold_locked(self, asks_history || wants_bound));
    bytes_put_u64(request, self->numbers_count);
    for (const RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next)
        bytes_put_u64(request, txn->delegated.claim.number);
    mutex_unlock(&self->mutex);
    ctx_init(&ctx);
    call->deadline_ns = clock_mono_ns() + DELEGATION_NS;
    Moment sent = moment_now();
    call_send(call, view.leader);
    bool is_granted = call_receive(&ctx, call) == CALL_OK;
    mutex_lock(&self->mutex);
    is_granted = is_granted && take_grant_locked(self, &call->reply, sent, wants_bound);
    ctx_free(&ctx);
    return is_granted;
}

static void end_released_locked(Holder *self)
{
    for (RemoteTxn *txn = self->txns; txn;) {
        if (!txn->delegated.is_released) {
            txn = txn->delegated.next;
            continue;
        }
        mutex_unlock(&self->mutex);
        remote_txn_ops.end(txn);
        mutex_lock(&self->mutex);
        txn = self->txns;
    }
}

static void holder_main(void *arg)
{
    Holder *self = arg;
    Call call = coordinator_call(self->coordinator, DELEGATION_NS);

    mutex_lock(&self->mutex);
    for (int64_t due_ns = 0, renewed_ns = 0; end_released_locked(self), self->is_running;) {
        int64_t now_ns = clock_mono_ns();
        if (self->exact_count >= BOUND_USES)
            due_ns = renewed_ns + RETRY_NS;
        if (self->coordinator->is_leading || (!self->txns && now_ns - self->used_ns > IDLE_NS)) {
            condition_wait(&self->changed, &self->mutex);
        } else if (now_ns < due_ns && !self->has_news) {
            condition_wait_until(&self->changed, &self->mutex, due_ns);
        } else {
            review_leases_locked(self, now_ns);
            self->has_news = false;
            renewed_ns = now_ns;
            due_ns = now_ns + (renew_locked(self, &call) ? RENEWAL_NS : RETRY_NS);
        }
    }
    mutex_unlock(&self->mutex);
    call_close(&call);
}

static bool has_lease_locked(const Holder *self, Oid database)
{
    return held_leases_find(self, database) && holder_is_valid_locked(self);
}

/* For tests only, since it blocks an event loop. */
static void await_lease_locked(Holder *self, Oid database)
{
    int64_t deadline_ns = self->used_ns + EAGER_NS;

    while (!has_lease_locked(self, database)) {
        if (clock_mono_ns() > deadline_ns) {
            self->eager_from_ns = deadline_ns + EAGER_NS;
            return;
        }
        self->has_news = true;
        condition_signal(&self->changed);
        mutex_unlock(&self->mutex);
        cluster_request_barrier(*self->coordinator->service->home); /* applies without delay */
        shard_sleep(2 * SHARD_MS_NS);
        mutex_lock(&self->mutex);
    }
}

bool holder_covers(void *coordinator, uint32_t database, uint32_t table)
{
    Holder *self = ((Coordinator *)coordinator)->holder;
    Ctx ctx;

    mutex_lock(&self->mutex);
    self->used_ns = clock_mono_ns();
    if (!self->is_running && self->coordinator->is_active) {
        ctx_init(&ctx);
        self->is_running =
            thread_start(&ctx, &self->thread, "shard-holder", holder_main, self) == OK;
        ctx_free(&ctx);
    }
    held_leases_want(self, database, self->used_ns);
    if (self->used_ns >= self->eager_from_ns &&
        shard_failpoint_is_set(self->coordinator->service, EAGER_LEASES))
        await_lease_locked(self, database);
    const HeldLease *lease = held_leases_find(self, database);
    bool is_valid = holder_is_valid_locked(self);
    bool covers =
        lease && (is_valid || holder_has_lapsed_locked(self)) &&
        self->used_ns >= self->suspended_until_ns &&
        (!table || held_lease_covers(lease, &(LockTag){.kind = LOCK_TABLE, .object = table}, 0));
    if (!is_valid || self->has_news)
        condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    return covers;
}

void holder_suspend(Holder *self)
{
    mutex_lock(&self->mutex);
    self->suspended_until_ns = clock_mono_ns() + SUSPENSION_NS;
    mutex_unlock(&self->mutex);
}

static bool is_recalled_locked(const Holder *self, Recall recall, const RemoteTxn *txn)
{
    uint64_t lease = txn->delegated.claim.lease;

    return recall.database ? lease == recall.id : lease >= recall.id && self->epoch <= recall.id;
}

/* A new leader does not know the epoch that it recalls, so that waits for every commit. */
static bool is_committing_locked(const Holder *self, Recall recall)
{
    for (const RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next) {
        if (txn->delegated.is_committing &&
            (recall.database ? is_recalled_locked(self, recall, txn) : self->epoch <= recall.id))
            return true;
    }
    return false;
}

/* SHARD-9. A process that has not seen the epoch cannot vouch for its predecessor's commits. */
Status holder_serve_recall(Ctx *ctx, Served *call)
{
    Holder *self = call->coordinator->holder;
    Recall recall = {.id = bytes_take_u64(&call->body)};

    recall.database = call->body.rest.len ? bytes_take_u32(&call->body) : 0;
    if (call->body.bad)
        return call_check(ctx, &call->body);
    mutex_lock(&self->mutex);
    if (recall.database)
        held_leases_drop(self, recall.database);
    else
        self->recalled_epoch = MAX(self->recalled_epoch, recall.id);
    while (is_committing_locked(self, recall))
        condition_wait(&self->committed, &self->mutex);
    bytes_put_u8(call->reply, self->has_doubts || self->epoch == 0);
    for (RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next) {
        if (is_recalled_locked(self, recall, txn) && txn->delegated.claim.locks.len) {
            txn->delegated.has_proxy = true;
            claim_encode(call->reply, &txn->delegated.claim);
        }
    }
    self->has_news = true;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    return OK;
}

// --- its transactions ---------------------------------------------------------------------------

void holder_add(Holder *self, RemoteTxn *txn)
{
    ClusterView view = shard_home_view(self->coordinator->service);

    mutex_lock(&self->mutex);
    txn->delegated.claim = (Claim){.term = view.term,
                                   .node = view.self,
                                   .number = ++self->numbers_count,
                                   .pid = txn_profile(txn->txn).pid};
    txn->delegated.database = txn_database(txn->txn);
    txn->delegated.next = self->txns;
    txn->delegated.link = &self->txns;
    if (self->txns)
        self->txns->delegated.link = &txn->delegated.next;
    self->txns = txn;
    mutex_unlock(&self->mutex);
}

void holder_remove(Holder *self, RemoteTxn *txn)
{
    mutex_lock(&self->mutex);
    ASSERT(*txn->delegated.link == txn && !txn->delegated.is_committing);
    *txn->delegated.link = txn->delegated.next;
    if (txn->delegated.next)
        txn->delegated.next->delegated.link = txn->delegated.link;
    if (txn->delegated.has_proxy) {
        self->has_news = true;
        self->used_ns = clock_mono_ns();
        condition_signal(&self->changed);
    }
    mutex_unlock(&self->mutex);
}

/* An event loop could only end its branches by closing their connections. */
void holder_release_departed(RemoteTxn *txn)
{
    Holder *self = txn->coordinator->holder;

    mutex_lock(&self->mutex);
    bool is_passed_on = txn->delegated.is_released = self->is_running;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    if (!is_passed_on)
        remote_txn_ops.end(txn);
}

SnapshotHold holder_hold(Holder *self, RemoteTxn *txn, Timestamp ts)
{
    mutex_lock(&self->mutex);
    txn->delegated.held_ts = ts;
    SnapshotHold hold = {ts, ++self->holds_count};
    mutex_unlock(&self->mutex);
    return hold;
}

SetId holder_hold_for_set(Holder *self, RemoteTxn *txn, Timestamp *ts)
{
    mutex_lock(&self->mutex);
    const HeldLease *lease = delegated_lease_locked(txn);
    SetId set = lease && lease->has_history ? lease->only_set : 0;
    if (set)
        txn->delegated.held_ts = *ts = MAX(*ts, holder_now_locked(self));
    mutex_unlock(&self->mutex);
    return set;
}

Timestamp holder_take_bound(Holder *self, RemoteTxn *txn)
{
    if (!may_ask_for_bound(self))
        return 0;
    mutex_lock(&self->mutex);
    if (++self->exact_count == BOUND_USES)
        condition_signal(&self->changed);
    Timestamp ts = holder_is_valid_locked(self) ? clock_bound_at(&self->bound, moment_now()) : 0;
    if (ts)
        txn->delegated.held_ts = holder_now_locked(self);
    mutex_unlock(&self->mutex);
    return ts;
}

int64_t holder_time_until(Holder *self, Timestamp bound_ts, Timestamp *ts)
{
    int64_t wait_ns = -1;

    mutex_lock(&self->mutex);
    Timestamp lower_ts = self->clock_offset + delegation_slow_time();
    Timestamp now_ts = holder_now_locked(self);
    bool is_valid = holder_is_valid_locked(self);
    if (is_valid && now_ts >= bound_ts) {
        *ts = MAX(*ts, now_ts);
        wait_ns = 0;
    } else if (is_valid && bound_ts <= self->limit_ts) {
        Timestamp span = bound_ts - lower_ts;

        wait_ns = timestamp_span_ns(span + span / (DRIFT_PARTS - 1));
        if (!clock_bound_is_worth(&self->bound, wait_ns))
            wait_ns = -1;
    }
    mutex_unlock(&self->mutex);
    return wait_ns;
}

Timestamp holder_horizon(Holder *self)
{
    Timestamp horizon = TIMESTAMP_MAX;

    mutex_lock(&self->mutex);
    for (const RemoteTxn *txn = self->txns; txn; txn = txn->delegated.next) {
        Timestamp ts = txn->delegated.read_ts;
        horizon = ts ? MIN(horizon, ts) : horizon;
    }
    mutex_unlock(&self->mutex);
    return horizon;
}

// --- life cycle ---------------------------------------------------------------------------------

static void holder_free(void *arg)
{
    Holder *self = arg;

    ASSERT(!self->txns);
    held_leases_forget(self, INT64_MAX);
    scope_close(self->scope);
    condition_free(&self->renewed);
    condition_free(&self->drawn);
    condition_free(&self->committed);
    condition_free(&self->changed);
    mutex_free(&self->mutex);
}

Holder *holder_new(Coordinator *coordinator)
{
    Holder *self = scope_new(coordinator->node->scope, Holder);

    self->coordinator = coordinator;
    self->numbers_count = self->holds_count = shard_wall_ts(); /* above those of earlier runs */
    self->scope = scope_open(NULL, "delegation");
    self->leases = u64map_new(self->scope);
    mutex_init(&self->mutex);
    condition_init(&self->changed);
    condition_init(&self->committed);
    condition_init(&self->drawn);
    condition_init(&self->renewed);
    scope_defer(coordinator->node->scope, holder_free, self);
    return self;
}

void holder_stop(Holder *self)
{
    mutex_lock(&self->mutex);
    self->is_running = false;
    self->until_ns = 0;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    thread_join(&self->thread);
}
