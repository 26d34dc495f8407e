// SPDX-License-Identifier: Apache-2.0
//
// A node without publications, slots and multi-writer tables is left alone. That includes the nodes
// of sets, whose journals are trimmed by calls from here. See stream_upkeep.h.
#include "node/stream_upkeep.h"

#include "base/memory.h"
#include "os/clock.h"
#include "session/node_state.h"
#include "session/stream/slots.h"
#include "session/stream/workers.h"
#include "session/sync/edge.h"
#include "session/sync/sync.h"
#include "storage/journal/journal.h"
#include "txn/journal/journal.h"
#include "txn/journal/sync.h"

#define ROUND_NS     INT64_C(500000000)
#define SUPERVISE_NS (ROUND_NS / 5)

struct StreamUpkeep {
    Node *node;
    Thread thread;
    Event stopping;
    _Atomic bool is_cancelled;
    uint64_t catalog_version;
    uint64_t bytes_max;
    bool has_published; /* at some time since the start */
    JournalMeter meter, hints;
    int64_t retention_us;
};

static bool note_publication(void *arg, const Object *object UNUSED)
{
    *(bool *)arg = true;
    return false;
}

static Status trim(Ctx *ctx, StreamUpkeep *self, Timestamp floor_ts)
{
    Status st = OK;
    WriteSet *deletions = writeset_new();
    Timestamp ts;

    while ((st = journal_trim(ctx, self->node->storage, &self->meter, floor_ts, deletions)) == OK &&
           !writeset_is_empty(deletions))
        TRY(storage_commit(ctx, self->node->storage, deletions, 0, NULL, NULL, &ts));
done:
    if (st != OK)
        self->meter = (JournalMeter){0};
    writeset_free(deletions);
    return st;
}

static Status keep_journal(Ctx *ctx, Scope *scope, StreamUpkeep *self)
{
    Status st = OK;
    Node *node = self->node;
    const Catalog *catalog = catalog_open(node->catalogs, scope, 0, NULL);
    Timestamp floor_ts;
    SlotList slots;
    Slot lost;

    if (!self->has_published && self->catalog_version != catalog_version(catalog))
        catalog_each(catalog, OBJECT_PUBLICATION, note_publication, &self->has_published);
    self->catalog_version = catalog_version(catalog);
    TRY(slots_list(ctx, scope, node, &slots));
    self->has_published |= slots.count > 0;
    if (!self->has_published)
        return OK;
    /* Storing a position is a commit, which moves the positions on; an empty journal needs none. */
    bool stores = node->journal_bytes > 0;
    TRY(slots_settle(ctx, node, stores, &floor_ts));
    TRY(trim(ctx, self, floor_ts));
    node->journal_bytes = self->meter.bytes + txn_manager_trim_journals(node->txns, floor_ts);
    if (!stores || node->journal_bytes <= self->bytes_max)
        return OK;
    TRY(slots_lose_oldest(ctx, node, &lost));
    if (*lost.name)
        node_warn(
            node,
            scope_printf(
                scope,
                "invalidated replication slot \"%s\": its changes exceed max_slot_wal_keep_size",
                lost.name));
done:
    return st;
}

static Status keep_sync(Ctx *ctx, Scope *scope, StreamUpkeep *self)
{
    Node *node = self->node;
    Status st = node->is_served || node->is_embedded ? edge_start(ctx, node->edge) : OK;

    return st == OK && txn_manager_is_site(node->txns)
               ? sites_trim_hints(ctx, scope, node, &self->hints, self->retention_us)
               : st;
}

static void run(void *arg)
{
    StreamUpkeep *self = arg;
    Scope *scope = scope_open(NULL, "stream upkeep");
    int64_t rest_ns = ROUND_NS, due_ns = 0;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &self->is_cancelled;
    for (; !event_wait_until(&self->stopping, clock_mono_ns() + rest_ns); scope_reset(scope)) {
        rest_ns = self->node->is_served && workers_supervise(self->node->subscriptions)
                      ? SUPERVISE_NS
                      : ROUND_NS;
        if (clock_mono_ns() < due_ns)
            continue;
        due_ns = clock_mono_ns() + ROUND_NS;
        if (keep_journal(&ctx, scope, self) != OK)
            error_clear(&ctx); /* the next round tries again */
        if (keep_sync(&ctx, scope, self) != OK)
            error_clear(&ctx);
    }
    edge_stop(self->node->edge);
    workers_stop(self->node->subscriptions);
    scope_close(scope);
}

Status stream_upkeep_start(Ctx *ctx, Node *node, StreamUpkeep **out)
{
    StreamUpkeep *self = *out = mem_alloc_zero(sizeof *self);

    self->node = node;
    self->catalog_version = UINT64_MAX;
    mutex_lock(&node->settings_mutex);
    self->bytes_max = (uint64_t)settings_int(node->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE);
    self->retention_us = settings_int(node->settings, SETTING_HINT_RETENTION) * 1000;
    mutex_unlock(&node->settings_mutex);
    event_init(&self->stopping);
    Status st = slots_load(ctx, node);
    return st == OK ? thread_start(ctx, &self->thread, "stream upkeep", run, self) : st;
}

void stream_upkeep_stop(StreamUpkeep *self, bool saves)
{
    Timestamp floor_ts;
    Ctx ctx;

    if (!self)
        return;
    self->is_cancelled = true;
    event_set(&self->stopping);
    thread_join(&self->thread);
    ctx_init(&ctx);
    if (saves && self->has_published && slots_settle(&ctx, self->node, true, &floor_ts) != OK)
        error_clear(&ctx); /* some changes will be sent again */
    mem_free(self);
}
