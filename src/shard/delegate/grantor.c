// SPDX-License-Identifier: Apache-2.0
//
// The thread that begins and ends epochs, and the grants within one. An epoch begins when a
// follower asks and the shared definitions are unlocked.
#include "shard/delegate/delegate.h"

#define RECALL_NS     (2000 * SHARD_MS_NS)
/* Each tick is synced on all nodes, and then in all sets. With a round of the thread and a renewal
   in between, a follower's ceiling stays half a second ahead. */
#define TICK_NS       (300 * SHARD_MS_NS)
/* During an epoch the clock cannot wait for the wall time, so none goes on while it is so far
 * ahead. */
#define CLOCK_LEAD_TS ((Timestamp)20000 << TIMESTAMP_COUNTER_BITS)

static_assert(MEMBERS_MAX <= 64, "a bit for each grantee");

LockTable *grantor_locks(const Grantor *self)
{
    return txn_manager_locks(self->coordinator->node->txns);
}

void grantor_wake(Grantor *self)
{
    mutex_lock(&self->signal_mutex);
    self->has_work = true;
    condition_signal(&self->signal);
    mutex_unlock(&self->signal_mutex);
}

void grantor_end_epoch_soon(Grantor *self)
{
    self->is_recalled = true;
    grantor_wake(self);
}

static void on_conflict(void *grantor)
{
    grantor_end_epoch_soon(grantor);
}

static bool clock_is_ahead(Grantor *self)
{
    Coordinator *coordinator = self->coordinator;
    Timestamp ts = delegation_clock(coordinator, txn_manager_cluster_ts(coordinator->node->txns));

    return ts > shard_wall_ts() + CLOCK_LEAD_TS;
}

// --- beginning an epoch -------------------------------------------------------------------------

static bool lock_shared_definitions(Grantor *self)
{
    LockTag tag = definitions_lock(&(Oid){0});

    self->is_recalled = false;
    if (lock_acquire(grantor_locks(self), &self->owner, &tag, table_lock_bit(TABLE_SHARE), false) !=
        LOCK_GRANTED)
        return false;
    self->obligations++;
    return true;
}

/* A commit of nothing, which raises the ceiling and dates the leases that have just been locked. */
static void tick(Ctx *ctx, Grantor *self)
{
    Coordinator *coordinator = self->coordinator;

    self->ticked_ns = clock_mono_ns();
    if (coordinator_tick(ctx, coordinator, 0) != OK) {
        grantor_end_epoch_soon(self);
        return;
    }
    Timestamp ts = storage_durable_ts(coordinator->node->storage);
    if (self->epoch) {
        delegation_clock(coordinator, ts);
    } else {
        delegation_start_clock(coordinator);
        mutex_lock(&self->mutex);
        self->epoch = ts;
        mutex_unlock(&self->mutex);
    }
    leases_offer(self, ts);
}

static Grantee *find_grantee_locked(Grantor *self, NodeId node)
{
    for (uint32_t i = 0; i < self->grantees_count; i++) {
        if (self->grantees[i].node == node)
            return &self->grantees[i];
    }
    return self->grantees_count < MEMBERS_MAX ? &self->grantees[self->grantees_count++] : NULL;
}

/* SHARD-30. No other leader is elected during the lease. A planned transfer gives that up early,
   but only after the epoch's recall, or after far longer than a lease. */
static int64_t bound_length_ns(const Coordinator *coordinator)
{
    int64_t left_ns = cluster_lease_left_ns(*coordinator->service->home);
    ClusterView view = shard_home_view(coordinator->service);

    return view.role == CLUSTER_LEADING && view.term == coordinator->term ? left_ns : 0;
}

static Status renew(Ctx *ctx, Served *call, bool wants_bound)
{
    Coordinator *coordinator = call->coordinator;
    Grantor *self = coordinator->grantor;
    NodeId node = bytes_take_u32(&call->body);
    bool knows_sets = bytes_take_u64(&call->body) >= coordinator->fence_version; /* SHARD-12 */
    Str asked = bytes_take_str(&call->body);
    SnapshotHold hold = snapshot_hold_decode(&call->body);
    uint64_t newest = bytes_take_u64(&call->body);

    if (call->body.bad || !coordinator_confirm(coordinator))
        return storage_leader_changed(ctx);
    mutex_lock(&self->mutex);
    proxies_confirm_locked(self, node, newest, call->body.rest);
    holds_confirm_locked(self, node, hold);
    Grantee *grantee =
        knows_sets && self->epoch && !self->is_recalled ? find_grantee_locked(self, node) : NULL;
    if (grantee) {
        *grantee = (Grantee){node, clock_boot_ns() + DELEGATION_NS + DELEGATION_NS / 100,
                             storage_durable_ts(coordinator->node->storage) + CEILING_TS};
        shard_raise(&self->limit_ts, grantee->limit_ts);
        bytes_put_u64(call->reply, coordinator->term);
        bytes_put_u64(call->reply, self->epoch);
        bytes_put_u64(call->reply, grantee->limit_ts);
        int64_t lasts_ns = wants_bound ? bound_length_ns(coordinator) : 0;
        bytes_put_u64(call->reply, delegation_report_clock(coordinator, &lasts_ns));
        if (wants_bound)
            bytes_put_u64(call->reply, (uint64_t)lasts_ns);
    }
    bool is_content = leases_grant_locked(self, grantee, asked, call->reply) && grantee;
    mutex_unlock(&self->mutex);
    if (!is_content) {
        self->is_wanted = true;
        grantor_wake(self);
    }
    return OK;
}

Status grantor_serve_renew(Ctx *ctx, Served *call)
{
    return renew(ctx, call, false);
}

Status grantor_serve_renew_bound(Ctx *ctx, Served *call)
{
    return renew(ctx, call, true);
}

// --- recalling ----------------------------------------------------------------------------------

/* Returns whether one of the node's commits may still be on its way to a set. */
static bool take_claims(Grantor *self, ByteReader *reply)
{
    bool has_doubts = bytes_take_u8(reply);
    Claim claim;

    mutex_lock(&self->mutex);
    while (reply->rest.len && claim_decode(reply, &claim))
        proxies_ensure_locked(self, &claim);
    mutex_unlock(&self->mutex);
    return has_doubts;
}

/* SHARD-9. A later renewal does not count, since it leaves out what is recalled. */
bool grantor_recall(Ctx *ctx, Grantor *self, Recall recall)
{
    Coordinator *coordinator = self->coordinator;
    Timestamp doubt_ts = 0;
    Grantee grantees[MEMBERS_MAX];
    Call calls[MEMBERS_MAX];
    uint32_t count = 0;

    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->grantees_count; i++) {
        if (recall.grantees >> i & 1u)
            grantees[count++] = self->grantees[i];
    }
    mutex_unlock(&self->mutex);
    for (uint32_t i = 0; i < count; i++) {
        calls[i] = coordinator_call(coordinator, RECALL_NS);
        bytes_put_u64(call_begin(&calls[i], CALL_RECALL), recall.id);
        if (recall.database)
            bytes_put_u32(&calls[i].request, recall.database);
        call_send(&calls[i], grantees[i].node);
    }
    for (uint32_t i = 0; i < count; i++) {
        bool is_answered = call_receive(ctx, &calls[i]) == CALL_OK;
        if (!is_answered)
            coordinator_rest(coordinator, grantees[i].until_ns - clock_boot_ns());
        if (!is_answered || take_claims(self, &calls[i].reply))
            doubt_ts = MAX(doubt_ts, grantees[i].limit_ts);
        call_close(&calls[i]);
    }
    error_clear(ctx);
    if (!coordinator->is_leading)
        return false;
    Timestamp fence_ts = delegation_clock(coordinator, 0) + WINDOW_TS;
    txn_manager_publish(coordinator->node->txns, MIN(doubt_ts, fence_ts));
    delegation_publish_clock(coordinator);
    return true;
}

static void end_epoch(Ctx *ctx, Grantor *self)
{
    Node *node = self->coordinator->node;

    mutex_lock(&self->mutex);
    self->is_recalled = true; /* the grantees no longer change */
    mutex_unlock(&self->mutex);
    Timestamp epoch = self->epoch ? self->epoch : storage_durable_ts(node->storage);
    if (!grantor_recall(ctx, self, (Recall){.id = epoch, .grantees = UINT64_MAX}))
        return;
    delegation_stop_clock(self->coordinator);
    mutex_lock(&self->mutex);
    self->epoch = self->grantees_count = 0;
    leases_release_all_locked(self);
    lock_release(grantor_locks(self), &self->owner, 0);
    self->is_recalled = false;
    mutex_unlock(&self->mutex);
    self->obligations--;
}

static bool has_live_grantee(Grantor *self)
{
    bool has = false;

    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->grantees_count; i++)
        has |= self->grantees[i].until_ns + LAPSE_NS > clock_boot_ns();
    mutex_unlock(&self->mutex);
    return has;
}

// --- the thread ---------------------------------------------------------------------------------

/* Between epochs it rests, so that a series of DDL statements needs one recall. */
static void advance(Ctx *ctx, Grantor *self)
{
    Coordinator *coordinator = self->coordinator;
    bool may_grant = shard_home_view(coordinator->service).role == CLUSTER_LEADING;
    bool is_wanted = atomic_exchange(&self->is_wanted, false);

    if (self->owner.held_count == 0) {
        self->began_ns = clock_mono_ns();
        if (!is_wanted || !may_grant || clock_is_ahead(self) || !lock_shared_definitions(self))
            return;
    } else if (self->is_recalled || !may_grant || clock_is_ahead(self) ||
               (clock_mono_ns() - self->began_ns > WIDEN_NS && !has_live_grantee(self))) {
        end_epoch(ctx, self);
        coordinator_rest(coordinator, PAUSE_NS);
        return;
    }
    leases_end_due(ctx, self);
    if (leases_lock_wanted(self) || !self->epoch || clock_mono_ns() - self->ticked_ns >= TICK_NS)
        tick(ctx, self);
}

static void grantor_main(void *arg)
{
    Grantor *self = arg;
    Coordinator *coordinator = self->coordinator;
    Ctx ctx;

    for (ctx_init(&ctx); coordinator->is_leading; error_clear(&ctx)) {
        advance(&ctx, self);
        mutex_lock(&self->mutex);
        proxies_expire_locked(self, clock_mono_ns() - coordinator->service->timeout_ns);
        holds_expire_locked(self, clock_mono_ns() - coordinator->service->timeout_ns);
        mutex_unlock(&self->mutex);
        mutex_lock(&self->signal_mutex);
        if (!self->has_work)
            condition_wait_until(&self->signal, &self->signal_mutex, clock_mono_ns() + RENEWAL_NS);
        self->has_work = false;
        mutex_unlock(&self->signal_mutex);
    }
}

static void grantor_free(void *arg)
{
    Grantor *self = arg;

    ASSERT(!self->proxies && !self->newest_lease);
    lock_owner_free(&self->owner);
    scope_close(self->scope);
    condition_free(&self->lock_signal);
    condition_free(&self->signal);
    mutex_free(&self->signal_mutex);
    mutex_free(&self->clock.mutex);
    mutex_free(&self->mutex);
}

Grantor *grantor_new(Coordinator *coordinator)
{
    Grantor *self = scope_new(coordinator->node->scope, Grantor);

    self->coordinator = coordinator;
    self->scope = scope_open(NULL, "leases");
    self->leases = u64map_new(self->scope);
    mutex_init(&self->mutex);
    mutex_init(&self->signal_mutex);
    mutex_init(&self->clock.mutex);
    condition_init(&self->signal);
    condition_init(&self->lock_signal);
    lock_owner_init(&self->owner, 0, on_conflict, self);
    self->owner.is_recallable = true;
    scope_defer(coordinator->node->scope, grantor_free, self);
    return self;
}

Status grantor_start(Ctx *ctx, Grantor *self, bool inherits)
{
    Health health[MEMBERS_MAX];
    MemberTable table;

    if (inherits && lock_shared_definitions(self)) {
        leases_lock_all(self);
        cluster_members(*self->coordinator->service->home, &table, health);
        for (uint32_t i = 0; i < table.count; i++)
            self->grantees[self->grantees_count++] =
                (Grantee){.node = table.members[i].id, .until_ns = clock_boot_ns() + DELEGATION_NS};
        self->is_recalled = true;
    }
    return thread_start(ctx, &self->thread, "shard-grantor", grantor_main, self);
}

void grantor_stop(Grantor *self)
{
    grantor_end_epoch_soon(self);
    thread_join(&self->thread);
    storage_set_commit_clock(self->coordinator->node->storage, NULL, self->coordinator);
    mutex_lock(&self->mutex);
    self->epoch = 0;
    proxies_expire_locked(self, INT64_MAX);
    holds_expire_locked(self, INT64_MAX);
    leases_free_all_locked(self);
    lock_release(grantor_locks(self), &self->owner, 0);
    mutex_unlock(&self->mutex);
}
