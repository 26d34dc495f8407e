// SPDX-License-Identifier: Apache-2.0
//
// Relations that nobody will read again. A drop moves through a queue, in batches:
//   pending    until its commit is durable and no older snapshot is open. If the log that has it is
//              trimmed meanwhile, a note under META_DROPPING takes its place.
//   effective  flushes, merges and compactions leave the relation's rows out.
//   recorded   its files and its rows in tier 3 are deleted. A note under META_DROPPED keeps replay
//              from bringing them back, and goes with the log that could.
// Afterwards only a bit in memory is left, so the cost of a drop does not depend on earlier ones.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "storage/overflow/overflow.h"

#include <stdlib.h>

#define PAGE_RELATIONS  4096u
#define BATCH_DROPS_MAX 4096u

void storage_drops_init(Storage *storage)
{
    Drops *self = &storage->drops;

    mutex_init(&self->mutex);
    rwlock_init(&self->lock);
    self->scope = scope_open(NULL, "dropped relations");
    self->pages = u64map_new(self->scope);
}

void storage_drops_free(Storage *storage)
{
    Drops *self = &storage->drops;

    mutex_free(&self->mutex);
    rwlock_free(&self->lock);
    scope_close(self->scope);
    mem_free(self->queue);
}

static Str note_key(Scope *scope, Str prefix, RelationId relation)
{
    return str_from(scope_printf(scope, "%s%08x", prefix.ptr, relation));
}

static void remove_note(MetaBatch *batch, Str prefix, RelationId relation)
{
    array_push(batch->scope, &batch->edits,
               (WosMeta){.key = note_key(batch->scope, prefix, relation), .remove = true});
}

static void wake_threads(Storage *storage, bool needs_flusher)
{
    mutex_lock(&storage->structure_mutex);
    storage->nudged |= needs_flusher;
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
}

/* --- the bitmap ------------------------------------------------------------------------------ */

static void set_dropped_locked(Drops *self, RelationId relation)
{
    uint8_t *page = u64map_get(self->pages, relation / PAGE_RELATIONS);

    if (!page) {
        page = scope_alloc(self->scope, PAGE_RELATIONS / 8);
        u64map_put(self->pages, relation / PAGE_RELATIONS, page);
    }
    page[relation % PAGE_RELATIONS / 8] |= (uint8_t)(1u << relation % 8);
    atomic_store(&self->has_any, true);
}

bool storage_is_dropped(Storage *storage, RelationId relation)
{
    Drops *self = &storage->drops;

    if (!atomic_load(&self->has_any))
        return false;
    rwlock_lock_read(&self->lock);
    const uint8_t *page = u64map_get(self->pages, relation / PAGE_RELATIONS);
    bool is_dropped = page && page[relation % PAGE_RELATIONS / 8] & 1u << relation % 8;
    rwlock_unlock(&self->lock);
    return is_dropped;
}

/* --- pending --------------------------------------------------------------------------------- */

/* Keeps the pending ones in the order of time, in which they nearly arrive. True: it is the only
   one, so the flusher is not polling yet. */
static bool enqueue(Drops *self, Drop drop)
{
    rwlock_lock_write(&self->lock);
    if (self->count == self->cap) {
        self->cap = MAX(16, self->cap * 2);
        self->queue = mem_realloc(self->queue, self->cap * sizeof *self->queue);
    }
    bool is_only = self->count == self->effective_end;
    uint32_t at = self->count++;
    for (; at > self->effective_end && self->queue[at - 1].ts > drop.ts; at--)
        self->queue[at] = self->queue[at - 1];
    self->queue[at] = drop;
    rwlock_unlock(&self->lock);
    return is_only;
}

void storage_relation_drop(Storage *storage, RelationId relation)
{
    storage_relation_drop_at(storage, relation, wal_installed_ts(storage->wal));
}

void storage_relation_drop_at(Storage *storage, RelationId relation, Timestamp commit_ts)
{
    Drop drop = {.relation = relation, .ts = commit_ts};
    bool was_idle = enqueue(&storage->drops, drop);

    drop.relation |= RELATION_OVERFLOW_BIT;
    if (overflow_may_exist(relation))
        was_idle |= enqueue(&storage->drops, drop);
    if (was_idle)
        wake_threads(storage, true);
}

static void schedule_note(Storage *storage, const DeltaVersion *note, Timestamp commit_ts)
{
    RelationId relation = bytes_take_u32(&(ByteReader){.rest = delta_version_key(note)});

    if (relation >= RELATION_ID_USER_MIN)
        storage_relation_drop_at(storage, relation, commit_ts);
}

void storage_commit_drops(Storage *storage, const WriteSet *set, Timestamp commit_ts)
{
    DeltaIter iter;

    if (!writeset_has_relation(set, RELATION_DROPS))
        return;
    delta_iter_open_writes(&iter, set, RELATION_DROPS, (KeyRange){0}, false);
    while (delta_iter_next(&iter)) {
        for (uint32_t i = 0; i < iter.count; i++)
            schedule_note(storage, iter.block[i], commit_ts);
    }
}

static int compare_times(const void *a, const void *b)
{
    Timestamp left = (*(const DeltaVersion *const *)a)->commit_ts;
    Timestamp right = (*(const DeltaVersion *const *)b)->commit_ts;

    return (left > right) - (left < right);
}

void storage_replay_drops(Storage *storage)
{
    Scope *scope = scope_open(NULL, "replayed drops");
    ARRAY(const DeltaVersion *) notes = {0};
    DeltaIter iter;

    for (uint32_t i = 0; i < storage->layers_count; i++) {
        delta_iter_open(&iter, storage->layers[i].generation, RELATION_DROPS, (KeyRange){0}, false);
        while (delta_iter_next(&iter)) {
            for (uint32_t at = 0; at < iter.count; at++)
                array_push(scope, &notes, iter.block[at]);
        }
    }
    if (notes.count)
        qsort(notes.data, notes.count, sizeof *notes.data, compare_times);
    for (uint32_t i = 0; i < notes.count; i++)
        schedule_note(storage, notes.data[i], notes.data[i]->commit_ts);
    scope_close(scope);
}

/* They count at once, since replay asks. The flusher repeats the rest, which a crash may have cut
   short. */
static Status read_notes(Ctx *ctx, Storage *storage, Str prefix)
{
    Status st = OK;
    Drops *self = &storage->drops;
    Scope *scope = scope_open(NULL, "drops");
    Drop drop = {.is_saved = str_equal(prefix, META_DROPPING)};
    uint32_t count;
    Str *keys;

    TRY(wos_meta_list(ctx, scope, storage->wos, prefix, &keys, &count));
    for (uint32_t i = 0; i < count; i++) {
        drop.relation = (RelationId)strtoul(str_to_c(scope, keys[i]) + prefix.len, NULL, 16);
        (void)enqueue(self, drop);
        rwlock_lock_write(&self->lock);
        set_dropped_locked(self, drop.relation);
        rwlock_unlock(&self->lock);
    }
done:
    scope_close(scope);
    return st;
}

Status storage_read_drops(Ctx *ctx, Storage *storage)
{
    Status st = read_notes(ctx, storage, META_DROPPING);

    return st == OK ? read_notes(ctx, storage, META_DROPPED) : st;
}

bool storage_has_unripe_drops(Storage *storage)
{
    Drops *self = &storage->drops;

    rwlock_lock_read(&self->lock);
    bool has_some = self->effective_end < self->count;
    rwlock_unlock(&self->lock);
    return has_some;
}

bool storage_has_finished_drops(Storage *storage, Timestamp ts)
{
    Drops *self = &storage->drops;
    bool has_finished = true;

    rwlock_lock_read(&self->lock);
    for (uint32_t i = self->recorded_end; i < self->count && has_finished; i++)
        has_finished = self->queue[i].ts > ts;
    rwlock_unlock(&self->lock);
    return has_finished;
}

/* --- effective ------------------------------------------------------------------------------- */

/* REQUIRES(mutex, lock). */
static void forget_locked(Drops *self, uint32_t count)
{
    if (count == 0)
        return;
    self->count -= count;
    self->effective_end -= count;
    self->recorded_end -= MIN(count, self->recorded_end);
    memmove(self->queue, self->queue + count, self->count * sizeof *self->queue);
}

/* Tells the generations, so that the merger can see which of them are worth rewriting. */
static void note_in_generations(Storage *storage, const RelationId *relations, uint32_t count)
{
    StorageView *view = storage_view_pin(storage);

    for (uint32_t i = 0; i < view->generations_count; i++) {
        for (uint32_t at = 0; at < count; at++)
            generation_note_dropped(view->generations[i], relations[at]);
    }
    storage_view_unpin(view);
    atomic_store(&storage->sweep_wanted, true);
    wake_threads(storage, false);
}

void storage_find_drops(Storage *storage, DeltaGeneration *generation)
{
    if (!atomic_load(&storage->drops.has_any))
        return;
    Scope *scope = scope_open(NULL, "late drops");
    RelationId *relations;
    uint32_t count = generation_relations(generation, scope, &relations);

    for (uint32_t i = 0; i < count; i++) {
        if (!storage_is_dropped(storage, relations[i]))
            continue;
        generation_note_dropped(generation, relations[i]);
        atomic_store(&storage->sweep_wanted, true);
    }
    scope_close(scope);
}

static void ripen(Storage *storage)
{
    Drops *self = &storage->drops;
    Scope *scope = scope_open(NULL, "ripe drops");
    ARRAY(RelationId) ripe = {0};
    Timestamp ts = wal_durable_ts(storage->wal);

    if (storage->options.horizon) {
        Timestamp horizon = storage_horizon(storage);
        ts = MIN(ts, horizon);
    }
    mutex_lock(&self->mutex);
    rwlock_lock_write(&self->lock);
    while (self->effective_end < self->count && self->queue[self->effective_end].ts <= ts) {
        array_push(scope, &ripe, self->queue[self->effective_end++].relation);
        set_dropped_locked(self, array_last(&ripe));
    }
    if (!storage->wos) /* there is nothing to record */
        forget_locked(self, self->effective_end);
    rwlock_unlock(&self->lock);
    mutex_unlock(&self->mutex);
    if (ripe.count)
        note_in_generations(storage, ripe.data, ripe.count);
    scope_close(scope);
}

bool storage_ripen_drops(Storage *storage)
{
    Drops *self = &storage->drops;

    if (storage_has_unripe_drops(storage))
        ripen(storage);
    rwlock_lock_read(&self->lock);
    bool has_unrecorded = self->recorded_end < self->effective_end;
    rwlock_unlock(&self->lock);
    return has_unrecorded;
}

/* --- recorded -------------------------------------------------------------------------------- */

static int compare_relations(const void *a, const void *b)
{
    RelationId left = ((const WosGarbage *)a)->relation, right = ((const WosGarbage *)b)->relation;

    return (left > right) - (left < right);
}

static Status delete_rows(Ctx *ctx, Scope *scope, Storage *storage, const RelationId *relations,
                          uint32_t count)
{
    WosGarbage *left = scope_new_array(scope, WosGarbage, count);

    for (uint32_t i = 0; i < count; i++)
        left[i].relation = relations[i];
    qsort(left, count, sizeof *left, compare_relations);
    Status st = wos_delete_relations(ctx, storage->wos, left, count);
    for (uint32_t i = 0; st == OK && i < count; i++)
        storage_note_garbage(storage, (Garbage){left[i].relation, left[i].bytes, 0});
    return st;
}

/* Records the next batch; *count 0: there was none. REQUIRES(mutex). */
static Status record_some_locked(Ctx *ctx, Storage *storage, uint32_t *count)
{
    Status st = OK;
    Drops *self = &storage->drops;
    MetaBatch batch = {.scope = scope_open(NULL, "drops")};
    LogPosition position = wal_end(storage->wal);

    rwlock_lock_read(&self->lock);
    *count = MIN(self->effective_end - self->recorded_end, BATCH_DROPS_MAX);
    RelationId *relations = scope_new_array(batch.scope, RelationId, *count + 1);
    for (uint32_t i = 0; i < *count; i++) {
        const Drop *drop = &self->queue[self->recorded_end + i];

        relations[i] = drop->relation;
        array_push(batch.scope, &batch.edits,
                   (WosMeta){.key = note_key(batch.scope, META_DROPPED, drop->relation),
                             .value = {(const char *)&position, sizeof position}});
        if (drop->is_saved)
            remove_note(&batch, META_DROPPING, drop->relation);
    }
    rwlock_unlock(&self->lock);
    if (*count == 0)
        goto done;
    TRY(storage_remove_tables(ctx, storage, relations, *count, &batch));
    TRY(delete_rows(ctx, batch.scope, storage, relations, *count));
    rwlock_lock_write(&self->lock);
    for (uint32_t i = 0; i < *count; i++)
        self->queue[self->recorded_end++].position = position;
    rwlock_unlock(&self->lock);
done:
    scope_close(batch.scope);
    return st;
}

static void forget_unmoved(Storage *storage)
{
    Mover *mover = &storage->mover;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < mover->unmoved_count; i++) {
        if (!storage_is_dropped(storage, mover->unmoved[i].relation))
            mover->unmoved[kept++] = mover->unmoved[i];
    }
    mover->unmoved_count = kept;
}

Status storage_record_drops(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    uint32_t count = 1;

    mutex_lock(&storage->drops.mutex);
    while (st == OK && count && !atomic_load(&storage->halted))
        st = record_some_locked(ctx, storage, &count);
    mutex_unlock(&storage->drops.mutex);
    forget_unmoved(storage);
    if (storage_reclaim_waits(storage))
        wake_threads(storage, false);
    return st;
}

/* --- trimming the log ------------------------------------------------------------------------ */

/* How many recorded drops have no rows in the log from `position` on. REQUIRES(lock). */
static uint32_t count_finished_locked(const Drops *self, LogPosition position)
{
    uint32_t count = 0;

    while (count < self->recorded_end && self->queue[count].position <= position)
        count++;
    return count;
}

void storage_begin_saving_drops(Storage *storage, LogPosition position, Timestamp ts,
                                MetaBatch *batch)
{
    Drops *self = &storage->drops;

    mutex_lock(&self->mutex);
    rwlock_lock_write(&self->lock);
    uint32_t finished = count_finished_locked(self, position);
    for (uint32_t i = 0; i < finished; i++)
        remove_note(batch, META_DROPPED, self->queue[i].relation);
    for (uint32_t i = self->recorded_end; i < self->count; i++) {
        Drop *drop = &self->queue[i];

        if (drop->ts > ts || (drop->is_saved && !self->must_save_again))
            continue;
        drop->is_saved = true;
        array_push(
            batch->scope, &batch->edits,
            (WosMeta){note_key(batch->scope, META_DROPPING, drop->relation), STR(""), false});
    }
    rwlock_unlock(&self->lock);
}

void storage_end_saving_drops(Storage *storage, LogPosition position, bool is_written)
{
    Drops *self = &storage->drops;

    self->must_save_again = !is_written;
    rwlock_lock_write(&self->lock);
    if (is_written)
        forget_locked(self, count_finished_locked(self, position));
    rwlock_unlock(&self->lock);
    mutex_unlock(&self->mutex);
}
