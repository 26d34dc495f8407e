// SPDX-License-Identifier: Apache-2.0
//
// The thread that begins and ends epochs, and the grants within one. An epoch begins when a
// follower asks and the definitions are unlocked. It covers the tables whose locks were free.
#include "catalog/partition/partition.h"
#include "catalog/table_layout.h"
#include "catalog/table_shards.h"
#include "shard/delegate/delegate.h"

/* Between epochs, so that a series of DDL statements needs one recall. */
#define PAUSE_NS      (30 * SHARD_MS_NS)
/* How often an epoch is ended to cover tables that have become free. */
#define WIDEN_NS      (2000 * SHARD_MS_NS)
#define RECALL_NS     (2000 * SHARD_MS_NS)
/* During an epoch the clock cannot wait for the wall time, so none goes on while it is so far
 * ahead. */
#define CLOCK_LEAD_TS ((Timestamp)20000 << TIMESTAMP_COUNTER_BITS)

static LockTable *locks_of(const Grantor *self)
{
    return txn_manager_locks(self->coordinator->node->txns);
}

static void raise_flag(Grantor *self, _Atomic bool *flag)
{
    mutex_lock(&self->signal_mutex);
    *flag = true;
    condition_signal(&self->signal);
    mutex_unlock(&self->signal_mutex);
}

static void on_conflict(void *arg)
{
    raise_flag(arg, &((Grantor *)arg)->is_recalled);
}

static bool clock_is_ahead(Grantor *self)
{
    Coordinator *coordinator = self->coordinator;
    Timestamp ts = delegation_clock(coordinator, txn_manager_cluster_ts(coordinator->node->txns));

    return ts > shard_wall_ts() + CLOCK_LEAD_TS;
}

// --- beginning an epoch -------------------------------------------------------------------------

typedef struct Covering {
    Grantor *grantor;
    Scope *scope;
    const Catalog *catalog;
} Covering;

static bool try_lock(Grantor *self, LockTag tag, uint8_t mode)
{
    bool is_granted = lock_acquire(locks_of(self), &self->owner, &tag, mode, false) == LOCK_GRANTED;

    if (!is_granted)
        lock_item_encode(&self->missed, &tag, mode);
    return is_granted;
}

static bool cover_object(void *arg, const Object *object)
{
    const Covering *covering = arg;
    Grantor *self = covering->grantor;
    const Table *table = object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
    bool has_rows =
        table && !catalog_partition_key(covering->catalog, covering->scope, object->oid);
    bool is_reference = has_rows && !relation_is_sharded(table->relation_id);
    LockTag tag = {.kind = LOCK_TABLE, .object = object->oid};
    RelationId *relations = NULL;

    if ((is_reference && !table_layout(table->options).is_reference) ||
        !try_lock(self, tag, table_lock_bit(is_reference ? TABLE_SHARE : TABLE_ROW_EXCLUSIVE)))
        return true;
    for (TableLock mode = TABLE_ACCESS_SHARE;
         mode <= (is_reference ? TABLE_ROW_SHARE : TABLE_ROW_EXCLUSIVE); mode++)
        lock_item_encode(&self->cover, &tag, table_lock_bit(mode));
    uint32_t count = has_rows ? table_relations(covering->scope, table, &relations) : 0;
    for (uint32_t i = 0; i < count; i++) {
        tag = (LockTag){.kind = LOCK_BULK, .object = relations[i]};
        if (try_lock(self, tag, BULK_INTENT))
            lock_item_encode(&self->cover, &tag, BULK_INTENT);
        tag.kind = LOCK_ROW;
        if (is_reference)
            lock_item_encode(&self->cover, &tag, ROW_KEY_SHARE);
    }
    return true;
}

static bool take_locks(Grantor *self)
{
    strbuf_clear(&self->cover);
    strbuf_clear(&self->missed);
    self->is_recalled = false;
    if (!try_lock(self, DEFINITIONS_LOCK, table_lock_bit(TABLE_SHARE)))
        return false;
    Covering covering = {.grantor = self, .scope = scope_open(NULL, "delegation")};
    covering.catalog = catalog_open(self->coordinator->node->catalogs, covering.scope, 0, NULL);
    catalog_each(covering.catalog, OBJECT_TABLE, cover_object, &covering);
    catalog_each(covering.catalog, OBJECT_VIEW, cover_object, &covering);
    catalog_each(covering.catalog, OBJECT_SEQUENCE, cover_object, &covering);
    scope_close(covering.scope);
    self->obligations++;
    return true;
}

static void begin_epoch(Ctx *ctx, Grantor *self)
{
    Coordinator *coordinator = self->coordinator;

    if (clock_is_ahead(self) || !take_locks(self))
        return;
    if (coordinator_tick(ctx, coordinator, 0) != OK) {
        self->is_recalled = true;
        return;
    }
    Timestamp epoch = storage_durable_ts(coordinator->node->storage);
    delegation_start_clock(coordinator, epoch);
    mutex_lock(&self->mutex);
    self->epoch = epoch;
    mutex_unlock(&self->mutex);
}

static Grantee *find_grantee_locked(Grantor *self, NodeId node)
{
    for (uint32_t i = 0; i < self->grantees_count; i++) {
        if (self->grantees[i].node == node)
            return &self->grantees[i];
    }
    return self->grantees_count < MEMBERS_MAX ? &self->grantees[self->grantees_count++] : NULL;
}

Status grantor_serve_renew(Ctx *ctx, Served *call)
{
    Coordinator *coordinator = call->coordinator;
    Grantor *self = coordinator->grantor;
    NodeId node = bytes_take_u32(&call->body);
    Timestamp known_epoch = bytes_take_u64(&call->body);
    bool knows_sets = bytes_take_u64(&call->body) >= coordinator->fence_version; /* SHARD-12 */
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
        bytes_put_u64(call->reply, delegation_clock(coordinator, 0));
        if (known_epoch != self->epoch)
            strbuf_append_str(call->reply, strbuf_str(&self->cover));
    }
    mutex_unlock(&self->mutex);
    if (!grantee)
        raise_flag(self, &self->is_wanted);
    return OK;
}

// --- ending it ----------------------------------------------------------------------------------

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

/* SHARD-9 */
static void end_epoch(Ctx *ctx, Grantor *self)
{
    Coordinator *coordinator = self->coordinator;
    Timestamp doubt_ts = 0;
    Call calls[MEMBERS_MAX];

    mutex_lock(&self->mutex);
    self->is_recalled = true; /* the grantees no longer change */
    mutex_unlock(&self->mutex);
    for (uint32_t i = 0; i < self->grantees_count; i++) {
        calls[i] = coordinator_call(coordinator, RECALL_NS);
        bytes_put_u64(call_begin(&calls[i], CALL_RECALL),
                      self->epoch ? self->epoch : storage_durable_ts(coordinator->node->storage));
        call_send(&calls[i], self->grantees[i].node);
    }
    for (uint32_t i = 0; i < self->grantees_count; i++) {
        bool is_answered = call_receive(ctx, &calls[i]) == CALL_OK;
        if (!is_answered)
            coordinator_rest(coordinator, self->grantees[i].until_ns - clock_boot_ns());
        if (!is_answered || take_claims(self, &calls[i].reply))
            doubt_ts = MAX(doubt_ts, self->grantees[i].limit_ts);
        call_close(&calls[i]);
    }
    if (!coordinator->is_leading)
        return;
    Timestamp fence_ts = delegation_clock(coordinator, 0) + WINDOW_TS;
    txn_manager_publish(coordinator->node->txns, MIN(doubt_ts, fence_ts));
    delegation_publish_clock(coordinator);
    txn_manager_set_delegating(coordinator->node->txns, false);
    mutex_lock(&self->mutex);
    self->epoch = self->grantees_count = 0;
    lock_release(locks_of(self), &self->owner, 0);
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

static bool can_widen(Grantor *self)
{
    ByteReader missed = {.rest = strbuf_str(&self->missed)};
    uint8_t mode;
    LockTag tag;

    while (lock_item_decode(&missed, &tag, &mode)) {
        if (lock_acquire(locks_of(self), &self->owner, &tag, mode, false) == LOCK_GRANTED)
            return true;
    }
    return false;
}

// --- the thread ---------------------------------------------------------------------------------

static void grantor_main(void *arg)
{
    Grantor *self = arg;
    Coordinator *coordinator = self->coordinator;
    int64_t began_ns = 0;
    Ctx ctx;

    for (ctx_init(&ctx); coordinator->is_leading; error_clear(&ctx)) {
        bool may_grant = shard_home_view(coordinator->service).role == CLUSTER_LEADING;
        bool is_wanted = atomic_exchange(&self->is_wanted, false);
        bool is_old = clock_mono_ns() - began_ns > WIDEN_NS;
        if (self->owner.held_count == 0) {
            began_ns = clock_mono_ns();
            if (is_wanted && may_grant)
                begin_epoch(&ctx, self);
        } else if (self->is_recalled || !may_grant || clock_is_ahead(self) ||
                   (is_old && (!has_live_grantee(self) || can_widen(self))) ||
                   coordinator_tick(&ctx, coordinator, 0) != OK) { /* which raises the ceiling */
            end_epoch(&ctx, self);
            coordinator_rest(coordinator, PAUSE_NS);
        }
        mutex_lock(&self->mutex);
        proxies_expire_locked(self, clock_mono_ns() - coordinator->service->timeout_ns);
        holds_expire_locked(self, clock_mono_ns() - coordinator->service->timeout_ns);
        mutex_unlock(&self->mutex);
        mutex_lock(&self->signal_mutex);
        if (!self->is_recalled && !self->is_wanted)
            condition_wait_until(&self->signal, &self->signal_mutex, clock_mono_ns() + RENEWAL_NS);
        mutex_unlock(&self->signal_mutex);
    }
}

static void grantor_free(void *arg)
{
    Grantor *self = arg;

    ASSERT(!self->proxies);
    lock_owner_free(&self->owner);
    strbuf_free(&self->cover);
    strbuf_free(&self->missed);
    condition_free(&self->signal);
    mutex_free(&self->signal_mutex);
    mutex_free(&self->mutex);
}

Grantor *grantor_new(Coordinator *coordinator)
{
    Grantor *self = scope_new(coordinator->node->scope, Grantor);

    self->coordinator = coordinator;
    mutex_init(&self->mutex);
    mutex_init(&self->signal_mutex);
    condition_init(&self->signal);
    lock_owner_init(&self->owner, 0, on_conflict, self);
    self->owner.is_recallable = true;
    scope_defer(coordinator->node->scope, grantor_free, self);
    return self;
}

Status grantor_start(Ctx *ctx, Grantor *self, bool inherits)
{
    Health health[MEMBERS_MAX];
    MemberTable table;

    if (inherits && take_locks(self)) {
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
    raise_flag(self, &self->is_recalled);
    thread_join(&self->thread);
    mutex_lock(&self->mutex);
    self->epoch = 0;
    proxies_expire_locked(self, INT64_MAX);
    holds_expire_locked(self, INT64_MAX);
    lock_release(locks_of(self), &self->owner, 0);
    mutex_unlock(&self->mutex);
}
