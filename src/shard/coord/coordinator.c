// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's life cycle and its clock.
// See coordinator.h.
#include "shard/balance/blocks.h"
#include "shard/coord/map_cache.h"
#include "shard/coord/node_waits.h"
#include "shard/coord/remote_txn.h"
#include "shard/delegate/delegate.h"
#include "shard/delegate/wait_reports.h"
#include "shard/health/notes.h"

/* Above the ceiling, for the records that sets log without asking. */
#define TAKEOVER_MARGIN_TS ((Timestamp)1000 << TIMESTAMP_COUNTER_BITS)

static void coordinator_free(void *arg)
{
    Coordinator *self = arg;

    ASSERT(!self->commits);
    for (uint32_t i = 0; i < WAIT_CHAINS; i++)
        ASSERT(!self->waits[i]);
    for (SetId id = 0; id < SETS_MAX; id++)
        scope_close(self->sizes[id].scope);
    condition_free(&self->changed);
    mutex_free(&self->mutex);
    mutex_free(&self->edit_mutex);
}

Coordinator *coordinator_new(ShardService *service, Node *node)
{
    Coordinator *self = scope_new(node->scope, Coordinator);

    self->service = service;
    self->node = node;
    mutex_init(&self->mutex);
    mutex_init(&self->edit_mutex);
    condition_init(&self->changed);
    scope_defer(node->scope, coordinator_free, self);
    self->is_active = true;
    self->attached_ts = storage_installed_ts(node->storage);
    self->grantor = grantor_new(self);
    self->holder = holder_new(self);
    self->wait_reports = wait_reports_new(self);
    self->node_waits = node_waits_new(self);
    self->blocks = blocks_new(self);
    self->maps = map_cache_new(node->scope);
    txn_manager_set_remote(node->txns, &remote_txn_ops, self);
    storage_set_sharded_size(node->storage, status_size, self);
    Ctx ctx;
    ctx_init(&ctx);
    if (director_load(&ctx, self) != OK) /* the first directive brings the table */
        shard_log(service, "%s", ctx.error.message);
    ctx_free(&ctx);
    return self;
}

Status coordinator_tick(Ctx *ctx, Coordinator *self, Timestamp ts)
{
    storage_raise_clock(self->node->storage, ts);
    return rows_commit(ctx, self->node->storage, writeset_new());
}

Status coordinator_lead(Ctx *ctx, Coordinator *self)
{
    Status st = OK;

    self->term = shard_home_view(self->service).term;
    TRY(director_load(ctx, self));
    if (self->table.last) /* SHARD-3 */
        TRY(coordinator_tick(ctx, self,
                             storage_installed_ts(self->node->storage) + CEILING_TS +
                                 TAKEOVER_MARGIN_TS));
    self->is_leading = self->may_need_moves = true;
    for (SetId id = 1; id <= self->table.last; id++)
        self->may_have_orphans[id] = true;
    TRY(grantor_start(ctx, self->grantor, self->table.last != 0));
    TRY(thread_start(ctx, &self->director, "shard-director", director_main, self));
    TRY(thread_start(ctx, &self->mover, "shard-mover", mover_main, self));
done:
    return st;
}

void coordinator_stop(Coordinator *self)
{
    mutex_lock(&self->mutex);
    self->is_stopping = true;
    self->is_leading = self->is_active = false;
    condition_broadcast(&self->changed);
    mutex_unlock(&self->mutex);
    proxies_wake(self->grantor);
    thread_join(&self->director);
    thread_join(&self->mover);
    notes_clear_leaders(self->service->notes);
    holder_stop(self->holder);
    wait_reports_stop(self->wait_reports);
}

Status coordinator_check(Ctx *ctx, const Coordinator *self)
{
    if (LIKELY(self->is_leading))
        return shard_on_event_loop() ? STATUS_TO_POOL : OK;
    if (self->is_stopping)
        return storage_leader_changed(ctx);
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                "a transaction that reads a follower's own copy cannot inspect or change shards");
    error_hint(
        ctx, "Begin it without READ ONLY, or on a voting node at the default dbaspot.consistency.");
    return E_FEATURE_NOT_SUPPORTED;
}

bool coordinator_confirm(const Coordinator *self)
{
    return shard_confirm_leadership(self->service, *self->service->home);
}

bool coordinator_is_cut_off(const Coordinator *self, NodeId node)
{
    return !cluster_is_reachable(*self->service->home, node) &&
           cluster_is_live(*self->service->home, node);
}

uint64_t coordinator_term(const Coordinator *self)
{
    return self->is_leading ? self->term : shard_home_view(self->service).term;
}

Call coordinator_call(Coordinator *self, int64_t ns)
{
    return (Call){
        .service = self->service, .active = &self->is_active, .deadline_ns = clock_mono_ns() + ns};
}

bool coordinator_rest(Coordinator *self, int64_t ns)
{
    int64_t deadline_ns = clock_mono_ns() + ns;

    mutex_lock(&self->mutex);
    while (self->is_active && condition_wait_until(&self->changed, &self->mutex, deadline_ns)) {
    }
    mutex_unlock(&self->mutex);
    return self->is_active;
}

SetTable *coordinator_table(Coordinator *self, Scope *scope)
{
    SetTable *table = scope_new(scope, SetTable);

    mutex_lock(&self->mutex);
    *table = self->table;
    mutex_unlock(&self->mutex);
    return table;
}

int64_t coordinator_setting(const Coordinator *self, SettingId id)
{
    mutex_lock(&self->node->settings_mutex);
    int64_t value = settings_int(self->node->settings, id);
    mutex_unlock(&self->node->settings_mutex);
    return value;
}
