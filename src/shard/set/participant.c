// SPDX-License-Identifier: Apache-2.0
//
// Writes to a set's log, one at a time and in timestamp order, and the waits of readers. Whoever is
// blocked by a prepared transaction does the work: it installs those that have committed, and asks
// the coordinator to decide or postpone the open ones.
#include "shard/set/promises.h"
#include "storage/replica/replica.h"
#include "storage/sharded/shard_storage.h"
#include "storage/write/load.h"

#define RETRY_NS (20 * SHARD_MS_NS)

void participant_init(Participant *self, ShardService *service)
{
    self->service = service;
    mutex_init(&self->listing_mutex);
    mutex_init(&self->mutex);
    condition_init(&self->changed);
    condition_init(&self->stopped);
}

void participant_free(Participant *self)
{
    condition_free(&self->stopped);
    condition_free(&self->changed);
    mutex_free(&self->mutex);
    mutex_free(&self->listing_mutex);
}

Status participant_start(Ctx *ctx, Participant *self, Cluster *group, Node *node)
{
    Status st = OK;

    mutex_lock(&self->mutex);
    self->group = group;
    self->node = node;
    self->order = (CommitOrder){.last_ts = storage_installed_ts(node->storage)};
    self->met_ts = self->order.last_ts;
    self->recent_count = 0;
    self->is_stopping = self->is_recovering = false;
    self->synced_term = 0;
    self->is_serving = self->is_reader;
    if (self->is_reader)
        goto done;
    self->journal = (JournalMeter){0};
    self->term = cluster_view(group).term;
    self->order.is_refounded = cluster_incarnation(self->term) > 0;
    self->outcomes_after_ts = self->order.last_ts;
    memset(self->outcomes, 0, sizeof self->outcomes);
    TRY(prepares_restore(ctx, self));
    TRY(promises_load(ctx, self));
    TRY(commit_log_load(ctx, self));
    txn_manager_begin_term(node->txns);
    self->is_serving = true;
    TRY(thread_start(ctx, &self->resolver, "shard-resolver", prepares_resolver_main, self));
done:
    mutex_unlock(&self->mutex);
    return st;
}

void participant_stop(Participant *self)
{
    mutex_lock(&self->mutex);
    self->is_serving = false;
    self->is_stopping = true;
    turns_wake_locked(self);
    condition_broadcast(&self->stopped);
    for (Branch *branch = self->branches; branch; branch = branch->next)
        branch_wake(branch);
    while (self->calls)
        condition_wait(&self->changed, &self->mutex);
    mutex_unlock(&self->mutex);
    thread_join(&self->resolver);
    self->resolver = (Thread){0};

    mutex_lock(&self->mutex);
    for (; self->branches; self->branches = self->branches->next) {
        branch_reset(self->branches);
        watch_end_locked(self->branches);
        self->branches->is_listed = false;
    }
    stage_clear_locked(self);
    while (self->order.entries) { /* their rows stay, for the next leader */
        OrderEntry *entry = self->order.entries;
        order_remove(&self->order, entry);
        prepare_free((Prepare *)entry);
    }
    condition_broadcast(&self->changed);
    mutex_unlock(&self->mutex);
}

static Status write_locked(Ctx *ctx, Participant *self, WriteSet *set, Timestamp ts, bool has_rows,
                           bool is_lazy)
{
    ASSERT(!self->is_writing && ts >= self->order.last_ts); /* SHARD-1 */
    self->is_writing = true;
    self->writes_much = storage_commit_blocks(self->node->storage, set);
    self->order.last_ts = ts;
    if (has_rows) {
        self->met_ts = self->installing_ts = ts;
        shard_raise(&self->service->local_ts, ts);
        watch_note_locked(self, set);
    }
    StagedCommit *staged = stage_take_locked(self, set);
    if (self->writes_much)
        stage_clear_locked(self);
    mutex_unlock(&self->mutex);
    Status st = staged ? storage_commit_staged(ctx, staged, ts)
                       : storage_commit_at(ctx, self->node->storage, set, ts, is_lazy);
    mutex_lock(&self->mutex);
    self->is_writing = false;
    self->installing_ts = 0;
    condition_broadcast(&self->changed);
    return st;
}

static Status install_locked(Ctx *ctx, Participant *self, Prepare *prepare)
{
    WriteSet *writes = txn_branch_writes(prepare->txn);

    if (prepare->promised_in && promises_note_installed(ctx, writes, prepare->entry.ts) != OK)
        return ctx->error.status;
    if (self->order.is_refounded)
        prepare->entry.ts = MAX(prepare->entry.ts, self->order.last_ts + 1);
    if (writeset_has_relation(writes, RELATION_SHARD_OUTCOMES))
        anchor_note_locked(self, NULL, prepare->entry.ts);
    Status st = txn_branch_decide(ctx, prepare->txn, prepare->entry.ts);
    ASSERT(st == OK); /* TXN-4: it has a promise */
    /* Lazily: its record is durable already, and so are its writes, there or in its prepare. */
    st = write_locked(ctx, self, writes, prepare->entry.ts, true, true);

    if (st == OK) {
        order_remove(&self->order, &prepare->entry);
        prepare_free(prepare);
        turns_wake_locked(self);
    }
    return st;
}

static bool has_open_blocker(const CommitOrder *order, Timestamp ts)
{
    const OrderEntry *entry = order_blocker(order, NULL, ts);

    while (entry && entry->outcome != OUTCOME_OPEN)
        entry = order_blocker(order, entry, ts);
    return entry != NULL;
}

static bool installs_at_once(const Participant *self, const OrderEntry *ready)
{
    const Prepare *prepare = (const Prepare *)ready;

    return prepare && prepare->promised_in &&
           !storage_commit_blocks(self->node->storage, txn_branch_writes(prepare->txn));
}

Status participant_advance_locked(Ctx *ctx, Participant *self, Timestamp ts, int64_t *deadline_ns)
{
    OrderEntry *ready = self->is_writing ? NULL : order_ready(&self->order);
    int64_t now_ns = clock_mono_ns();

    if (!self->is_serving)
        return storage_leader_changed(ctx);
    if (shard_on_event_loop() &&
        (self->is_writing ? self->writes_much : !installs_at_once(self, ready)))
        return shard_to_pool(ctx);
    if (!self->is_writing || self->writes_much)
        shard_note_wait();
    if (*deadline_ns == 0 || self->is_writing || ready) /* only silence of the coordinator counts */
        *deadline_ns = now_ns + self->service->timeout_ns;
    if (ready)
        return install_locked(ctx, self, (Prepare *)ready);
    if (now_ns > *deadline_ns)
        return error_raise(ctx, E_CANNOT_CONNECT_NOW,
                           "a shard could not learn the outcome of a prepared transaction");
    if (self->is_writing || self->is_pushing || !has_open_blocker(&self->order, ts) ||
        !push_locked(self, ts))
        condition_wait_until(&self->changed, &self->mutex, clock_mono_ns() + RETRY_NS);
    return OK;
}

/* *out 0: the window has passed. */
static Status await_turn_locked(Ctx *ctx, Participant *self, const CommitWindow *window,
                                Timestamp *out)
{
    Status st = OK;
    int64_t deadline_ns = 0;

    while (st == OK && (*out = order_next_ts(&self->order, window)) != 0 &&
           (self->is_writing || order_blocker(&self->order, NULL, *out)))
        st = participant_advance_locked(ctx, self, *out, &deadline_ns);
    return st;
}

static Status write_in_turn_locked(Ctx *ctx, Participant *self, WriteSet *set, Timestamp ts,
                                   bool has_rows)
{
    Status st = write_locked(ctx, self, set, ts, has_rows, false);

    if (st == OK && has_rows)
        self->recent[self->recent_count++ % RECENT_COMMITS] = ts;
    return st;
}

Status participant_write(Ctx *ctx, Participant *self, WriteSet *set, const CommitWindow *window,
                         Timestamp *out)
{
    mutex_lock(&self->mutex);
    Status st = await_turn_locked(ctx, self, window, out);
    if (st == OK && *out)
        st = write_in_turn_locked(ctx, self, set, *out, window != NULL);
    mutex_unlock(&self->mutex);
    return st;
}

static Status await_own(Ctx *ctx, Participant *self, Timestamp ts)
{
    shard_note_wait();
    if (storage_wait_durable(ctx, self->node->storage, ts) == OK)
        return OK;
    error_clear(ctx);
    return storage_leader_changed(ctx);
}

Status participant_write_durably(Ctx *ctx, Participant *self, WriteSet *set)
{
    Timestamp ts;
    Status st = participant_write(ctx, self, set, NULL, &ts);

    return st == OK ? await_own(ctx, self, ts) : st;
}

Status participant_install(Ctx *ctx, Participant *self, WriteSet *set, Timestamp ts)
{
    Status st = OK;
    int64_t deadline_ns = 0;

    mutex_lock(&self->mutex);
    for (;;) {
        if (self->order.is_refounded)
            ts = MAX(ts, self->order.last_ts + 1);
        if (!self->is_writing && !order_blocker(&self->order, NULL, ts))
            break;
        TRY(participant_advance_locked(ctx, self, ts, &deadline_ns));
    }
    /* SHARD-28. Only the repair of a commit log can show an installed commit at a later time. */
    if (ts > self->order.last_ts)
        st = write_locked(ctx, self, set, ts, true, true);
done:
    mutex_unlock(&self->mutex);
    return st;
}

Status participant_commit(Ctx *ctx, Participant *self, Txn *txn, const CommitWindow *window,
                          const TxnName *recorded, Timestamp *out)
{
    Status st = OK;

    mutex_lock(&self->mutex);
    TRY(await_turn_locked(ctx, self, window, out));
    if (*out == 0)
        goto done;
    if (recorded && !commit_log_admits_locked(self, txn_branch_writes(txn)))
        TRY(storage_leader_changed(ctx));
    TRY(txn_branch_decide(ctx, txn, *out));
    TRY(write_in_turn_locked(ctx, self, txn_branch_writes(txn), *out, true));
    if (recorded)
        anchor_note_locked(self, recorded, *out);
done:
    mutex_unlock(&self->mutex);
    return st;
}

static bool writes_into(const Prepare *prepare, const KeyPlace *places, uint32_t count)
{
    const WriteSet *writes = txn_branch_writes(prepare->txn);
    Str row;

    for (uint32_t i = 0; i < count; i++) {
        if (!places[i].relation || writeset_has_load(writes, places[i].relation))
            return true;
        if (places[i].key.ptr
                ? writeset_get(writes, places[i].relation, places[i].key, &row) != WRITE_ABSENT
                : writeset_has_relation(writes, places[i].relation))
            return true;
    }
    return false;
}

bool participant_is_pending_locked(const Participant *self, Timestamp ts, const KeyPlace *places,
                                   uint32_t count)
{
    const OrderEntry *entry = NULL;

    if (self->installing_ts && self->installing_ts <= ts)
        return true;
    while ((entry = order_blocker(&self->order, entry, ts)) != NULL) {
        if (writes_into((const Prepare *)entry, places, count))
            return true;
    }
    return false;
}

/* A commit that covers the one-phase commits up to `ts`; 0: there is none. */
static Timestamp recent_through_locked(const Participant *self, Timestamp ts)
{
    for (uint32_t age = 1; age <= self->recent_count; age++) {
        Timestamp commit_ts = self->recent[(self->recent_count - age) % RECENT_COMMITS];
        if (commit_ts <= ts || age == RECENT_COMMITS)
            return commit_ts;
    }
    return 0;
}

static Timestamp recent_through(Participant *self, Timestamp ts)
{
    mutex_lock(&self->mutex);
    Timestamp needed_ts = recent_through_locked(self, ts);
    mutex_unlock(&self->mutex);
    return needed_ts;
}

bool participant_is_durable(Participant *self, Timestamp ts)
{
    return recent_through(self, ts) <= storage_durable_ts(self->node->storage);
}

Status participant_await_durable(Ctx *ctx, Participant *self, Timestamp ts)
{
    return participant_is_durable(self, ts) ? OK : await_own(ctx, self, recent_through(self, ts));
}

static Status await_order(Ctx *ctx, Participant *self, Timestamp ts, const KeyPlace *places,
                          uint32_t count, Timestamp *needed_ts)
{
    Status st = OK;
    int64_t deadline_ns = 0;

    mutex_lock(&self->mutex);
    self->order.read_ts = MAX(self->order.read_ts, ts); /* SHARD-2 */
    while (st == OK && participant_is_pending_locked(self, ts, places, count))
        st = participant_advance_locked(ctx, self, ts, &deadline_ns);
    *needed_ts = recent_through_locked(self, ts);
    mutex_unlock(&self->mutex);
    if (st == OK && shard_on_event_loop())
        return cluster_leads_under_lease(cluster_view(self->group)) ? OK : shard_to_pool(ctx);
    return st != OK || shard_confirm_leadership(self->service, self->group)
               ? st
               : storage_leader_changed(ctx);
}

Status participant_await_installed(Ctx *ctx, Participant *self, Timestamp ts,
                                   const KeyPlace *places, uint32_t count)
{
    Timestamp needed_ts;

    return await_order(ctx, self, ts, places, count, &needed_ts);
}

Status participant_await_reads(Ctx *ctx, Participant *self, Timestamp ts, const KeyPlace *places,
                               uint32_t count)
{
    Status st = OK;
    Storage *storage = self->node->storage;
    Timestamp needed_ts, newest_ts = TIMESTAMP_MAX;
    bool is_live;

    if (self->is_reader) /* SHARD-1 */
        return ts <= storage_durable_ts(storage) ? OK : storage_leader_changed(ctx);
    TRY(await_order(ctx, self, ts, places, count, &needed_ts));
    Timestamp durable_ts = storage_durable_ts(storage);
    if (needed_ts > durable_ts && count == 1 && places->key.ptr)
        TRY(storage_newer(ctx, storage, places, durable_ts, &newest_ts, &is_live));
    if (MIN(needed_ts, newest_ts) <= durable_ts)
        return OK;
    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    st = await_own(ctx, self, needed_ts);
done:
    return st;
}

Status participant_admit_delegate(Ctx *ctx, Participant *self, uint64_t home_term)
{
    if (LIKELY(self->synced_term == home_term))
        return OK;
    if (shard_on_event_loop()) /* a refusal, since nothing of the call is applied */
        return storage_leader_changed(ctx);
    shard_note_wait();
    mutex_lock(&self->mutex);
    while (self->is_pushing && self->is_serving)
        condition_wait_until(&self->changed, &self->mutex, clock_mono_ns() + RETRY_NS);
    if (self->synced_term < home_term && self->is_serving)
        push_locked(self, 0);
    mutex_unlock(&self->mutex);
    if (self->synced_term > home_term) /* no other node would take the call either */
        return error_raise(ctx, E_SERIALIZATION_FAILURE, "the cluster's leader has changed");
    return self->synced_term == home_term ? OK : storage_leader_changed(ctx);
}

Timestamp participant_latest_ts(Participant *self, bool but_own)
{
    mutex_lock(&self->mutex);
    Timestamp ts = MAX(but_own ? 0 : self->met_ts, self->synced_ts);
    mutex_unlock(&self->mutex);
    return ts;
}
