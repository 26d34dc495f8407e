// SPDX-License-Identifier: Apache-2.0
//
// Flushes and drops estimate how many bytes of each relation in tier 3 they turn into garbage. Once
// no snapshot sees those, the merger compacts the ranges where they are a large enough part, which
// bounds the bytes rewritten for each byte freed. The account is stored with every flush. It is
// only a hint: losing it delays the return of space, and nothing else.
#include "storage/compaction/storage_vacuum.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "storage/storage_core.h"

#include <stdlib.h>

/* A range is compacted when one part in so many of its files is garbage. */
#define BACKGROUND_SHARE   4u
#define VACUUM_SHARE       32u
/* A meter doubles the distance between its samples after so many. */
#define SAMPLES_PER_STRIDE 256u

void storage_reclaimer_init(Storage *storage)
{
    mutex_init(&storage->reclaimer.mutex);
    atomic_store(&storage->reclaimer.due_ts, TIMESTAMP_MAX);
}

void storage_reclaimer_free(Storage *storage)
{
    mutex_free(&storage->reclaimer.mutex);
    mem_free(storage->reclaimer.items);
}

/* --- the account ----------------------------------------------------------------------------- */

void storage_note_garbage(Storage *storage, Garbage garbage)
{
    Reclaimer *self = &storage->reclaimer;

    if (garbage.bytes == 0)
        return;
    mutex_lock(&self->mutex);
    if (self->count == self->cap) {
        self->cap = MAX(16, self->cap * 2);
        self->items = mem_realloc(self->items, self->cap * sizeof *self->items);
    }
    self->items[self->count++] = garbage;
    if (garbage.ts < atomic_load(&self->due_ts))
        atomic_store(&self->due_ts, garbage.ts);
    mutex_unlock(&self->mutex);
}

void storage_meter_garbage(Storage *storage, RelationId relation, const DeltaVersion *version,
                           GarbageMeter *meter)
{
    if (meter->found.count == 0 || array_last(&meter->found).relation != relation) {
        array_push(meter->scope, &meter->found, (Garbage){.relation = relation});
        meter->versions = meter->samples = 0;
    }
    Garbage *garbage = &array_last(&meter->found);
    uint64_t stride = (uint64_t)1 << (meter->samples / SAMPLES_PER_STRIDE);

    garbage->ts = MAX(garbage->ts, version->commit_ts);
    /* A row has a fixed number of entries, so a regular stride could miss all of its values. */
    if (hash_u64(meter->versions++) % stride != 0)
        return;
    meter->samples++;
    garbage->bytes += stride * wos_key_bytes(storage->wos, relation, delta_version_key(version));
}

void storage_note_metered(Storage *storage, const GarbageMeter *meter)
{
    for (uint32_t i = 0; i < meter->found.count; i++)
        storage_note_garbage(storage, meter->found.data[i]);
}

/* The stored account is a list of relation (u32) and bytes (u64). */
Status storage_read_garbage(Ctx *ctx, Storage *storage)
{
    Scope *scope = scope_open(NULL, "garbage");
    ByteReader reader = {0};
    Status st = wos_meta_get(ctx, scope, storage->wos, META_GARBAGE, &reader.rest,
                             &storage->reclaimer.is_stored);

    while (st == OK && reader.rest.len && !reader.bad) {
        Garbage garbage = {.relation = bytes_take_u32(&reader), .ts = storage->flushed_ts};

        garbage.bytes = bytes_take_u64(&reader);
        storage_note_garbage(storage, garbage);
    }
    scope_close(scope);
    return st;
}

static int compare_garbage(const void *a, const void *b)
{
    const Garbage *left = a, *right = b;

    if (left->ts != right->ts)
        return left->ts < right->ts ? -1 : 1;
    return (left->relation > right->relation) - (left->relation < right->relation);
}

/* Sums up the items at or below `horizon` by relation, and puts them first with a `ts` of 0. The
   others follow by time. Returns the new number of items. */
static uint32_t consolidate(Garbage *items, uint32_t count, Timestamp horizon)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (items[i].ts <= horizon)
            items[i].ts = 0;
    }
    if (count)
        qsort(items, count, sizeof *items, compare_garbage);
    for (uint32_t i = 0; i < count; i++) {
        if (kept && compare_garbage(&items[kept - 1], &items[i]) == 0)
            items[kept - 1].bytes += items[i].bytes;
        else if (items[i].bytes)
            items[kept++] = items[i];
    }
    return kept;
}

void storage_save_garbage(Storage *storage, MetaBatch *batch)
{
    Reclaimer *self = &storage->reclaimer;
    StrBuf *value = scope_new(batch->scope, StrBuf);

    mutex_lock(&self->mutex);
    uint32_t count = self->count;
    Garbage *items = scope_new_array(batch->scope, Garbage, count + 1);
    for (uint32_t i = 0; i < count; i++)
        items[i] = self->items[i];
    self->is_stored |= count > 0;
    bool is_stored = self->is_stored;
    mutex_unlock(&self->mutex);
    if (!is_stored)
        return;
    count = consolidate(items, count, TIMESTAMP_MAX);
    strbuf_init_in(value, batch->scope);
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_u32(value, items[i].relation);
        bytes_put_u64(value, items[i].bytes);
    }
    array_push(batch->scope, &batch->edits, (WosMeta){META_GARBAGE, strbuf_str(value), count == 0});
}

/* --- reclaiming ------------------------------------------------------------------------------ */

bool storage_reclaim_is_urgent(const Storage *storage)
{
    return atomic_load(&storage->reclaimer.requested) != atomic_load(&storage->reclaimer.answered);
}

bool storage_reclaim_waits(const Storage *storage)
{
    return atomic_load(&storage->reclaimer.due_ts) != TIMESTAMP_MAX ||
           storage_reclaim_is_urgent(storage);
}

static void reclaim(Storage *storage, Timestamp horizon, uint32_t share)
{
    Reclaimer *self = &storage->reclaimer;
    Scope *scope = scope_open(NULL, "reclaim");
    ARRAY(WosGarbage) due = {0};

    mutex_lock(&self->mutex);
    self->count = consolidate(self->items, self->count, horizon);
    for (uint32_t i = 0; i < self->count && self->items[i].ts == 0; i++)
        array_push(scope, &due, (WosGarbage){self->items[i].relation, self->items[i].bytes});
    atomic_store(&self->due_ts,
                 due.count < self->count ? self->items[due.count].ts : TIMESTAMP_MAX);
    mutex_unlock(&self->mutex);
    if (due.count)
        wos_reclaim(storage->wos, due.data, due.count, share);
    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < due.count; i++)
        self->items[i].bytes = due.data[i].bytes;
    mutex_unlock(&self->mutex);
    scope_close(scope);
}

bool storage_reclaim_due(Storage *storage)
{
    Reclaimer *self = &storage->reclaimer;
    uint64_t requested = atomic_load(&self->requested);
    bool is_requested = requested != atomic_load(&self->answered);
    Timestamp horizon = storage_horizon(storage);

    if (!is_requested && horizon < atomic_load(&self->due_ts))
        return false;
    reclaim(storage, horizon, is_requested ? VACUUM_SHARE : BACKGROUND_SHARE);
    mutex_lock(&storage->structure_mutex);
    atomic_store(&self->answered, requested);
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
    return true;
}

static uint64_t total_bytes(Reclaimer *self)
{
    uint64_t bytes = 0;

    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->count; i++)
        bytes += self->items[i].bytes;
    mutex_unlock(&self->mutex);
    return bytes;
}

Status storage_vacuum(Ctx *ctx, Storage *storage)
{
    Reclaimer *self = &storage->reclaimer;
    Status st = storage_checkpoint(ctx, storage);

    if (st != OK || storage->options.read_only || total_bytes(self) < WOS_GARBAGE_BYTES_MIN)
        return st;
    mutex_lock(&storage->structure_mutex);
    uint64_t request = atomic_fetch_add(&self->requested, 1) + 1;
    condition_broadcast(&storage->changed);
    while (st == OK && atomic_load(&self->answered) < request && !storage->stopping) {
        condition_wait_until(&storage->changed, &storage->structure_mutex,
                             clock_mono_ns() + MOVER_CANCEL_POLL_NS);
        st = ctx_check_cancel(ctx);
    }
    mutex_unlock(&storage->structure_mutex);
    return st;
}
