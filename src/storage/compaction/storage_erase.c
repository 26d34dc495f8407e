// SPDX-License-Identifier: Apache-2.0
//
// Each step forces what background work does in its own time, and then checks the result. The order
// matters: a deletion may leave tier 3 only after the files below it have been rewritten.
// See storage_erase.h.
#include "storage/compaction/storage_erase.h"

#include "os/clock.h"
#include "os/host.h"
#include "storage/ann/ann_int.h"
#include "storage/rowfile/row_file.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"

#define POLL_NS INT64_C(20000000)

typedef struct Erasure {
    Storage *storage;
    Timestamp ts;
    LogPosition clean_from; /* the log has nothing old from here on */
    uint64_t manifest;      /* the first without old files */
} Erasure;

typedef Status (*EraseStep)(Ctx *ctx, Erasure *self, bool *is_done);

static Status pass_horizon(Ctx *ctx UNUSED, Erasure *self, bool *is_done)
{
    *is_done = storage_horizon(self->storage) >= self->ts;
    return OK;
}

static Status finish_drops(Ctx *ctx UNUSED, Erasure *self, bool *is_done)
{
    *is_done = storage_has_finished_drops(self->storage, self->ts);
    return OK;
}

static Status flush_log(Ctx *ctx, Erasure *self, bool *is_done)
{
    Status st = OK;
    Storage *storage = self->storage;

    if (self->clean_from == 0)
        TRY(wal_start_clean_segment(ctx, storage->wal, &self->clean_from));
    mutex_lock(&storage->commit_mutex);
    storage->active_used = true; /* even an empty flush moves the flushed position */
    mutex_unlock(&storage->commit_mutex);
    TRY(storage_checkpoint(ctx, storage));
    mutex_lock(&storage->structure_mutex);
    *is_done = storage->flushed_position >= self->clean_from;
    mutex_unlock(&storage->structure_mutex);
done:
    return st;
}

static Status rewrite_files(Ctx *ctx, Erasure *self, bool *is_done)
{
    Status st = OK;
    Manifest *manifest = storage_manifest(self->storage);
    Scope *scope = scope_open(NULL, "erase");
    uint32_t count = manifest->tables_count;
    RelationId *relations = scope_new_array(scope, RelationId, count + 1);

    for (uint32_t i = 0; i < count; i++)
        relations[i] = manifest->tables[i]->relation;
    manifest_unref(manifest);
    for (uint32_t i = 0; i < count; i++) {
        TRY(ctx_check_cancel(ctx));
        TRY(storage_settle_erasing(ctx, self->storage, relations[i]));
    }
    manifest = storage_manifest(self->storage);
    *is_done = true;
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];
        for (uint32_t k = 0; k < table->segments_count; k++)
            *is_done &= MAX(table->segments[k].through, table->segments[k].since) >= self->ts;
    }
    self->manifest = manifest->number;
    manifest_unref(manifest);
done:
    scope_close(scope);
    return st;
}

static Status release_files(Ctx *ctx, Erasure *self, bool *is_done)
{
    Storage *storage = self->storage;
    Manifest *oldest = storage_oldest_manifest(storage);

    *is_done = oldest->number >= self->manifest && !ann_indexer_holds_obsolete(storage->indexer) &&
               !row_file_keeper_holds_obsolete(storage->ros.keeper);
    manifest_unref(oldest);
    return *is_done ? row_files_remove_orphans(ctx, &storage->ros) : OK;
}

static void empty_row_cache(Storage *storage)
{
    ViewState *dead;

    row_cache_limit(storage->spot->cache, 0);
    mutex_lock(&storage->structure_mutex);
    storage_evict_locked(storage, &dead); /* which restores the limit */
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

static Status empty_caches(Ctx *ctx UNUSED, Erasure *self, bool *is_done)
{
    Storage *storage = self->storage;
    ViewState *dead = NULL;
    Layer *oldest;

    mutex_lock(&storage->structure_mutex);
    atomic_store(&storage->load_abandoned, true);
    while ((oldest = &storage->layers[storage->layers_count - 1])->flushed && !oldest->busy) {
        storage->stored_ts = MAX(storage->stored_ts, oldest->last_ts);
        storage->complete = false;
        generation_unref(oldest->generation); /* the current view still has it */
        storage->layers_count--;
    }
    *is_done = storage_publish_locked(storage, &dead) && !oldest->flushed && !storage->loading;
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
    empty_row_cache(storage);
    return OK;
}

static Status compact_store(Ctx *ctx, Erasure *self, bool *is_done)
{
    return wos_erase_rows(ctx, self->storage->wos, self->ts, is_done);
}

static Status renew_store(Ctx *ctx, Erasure *self, bool *is_done)
{
    return wos_erase_metadata(ctx, self->storage->wos, is_done);
}

static Status trim_log(Ctx *ctx UNUSED, Erasure *self, bool *is_done)
{
    *is_done = wal_bytes_between(self->storage->wal, 0, self->clean_from) == 0;
    return OK;
}

Status storage_erase(Ctx *ctx, Storage *storage, Timestamp ts, _Atomic(EraseWait) *wait)
{
    static const struct {
        EraseStep run;
        EraseWait wait;
        bool is_work; /* rather than a test */
    } steps[] = {
        {pass_horizon, ERASE_SNAPSHOT, false},  {finish_drops, ERASE_WORKING, false},
        {flush_log, ERASE_WORKING, true},       {rewrite_files, ERASE_SNAPSHOT, true},
        {release_files, ERASE_SNAPSHOT, false}, {empty_caches, ERASE_WORKING, false},
        {compact_store, ERASE_SNAPSHOT, true},  {renew_store, ERASE_SNAPSHOT, true},
        {trim_log, ERASE_LOG_READER, false},
    };
    Status st = OK;
    Erasure self = {.storage = storage, .ts = ts};

    ASSERT(storage_writable_dir(storage) && ts <= storage_installed_ts(storage));
    TRY(storage_remove_unlisted(ctx, storage));
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        *wait = ERASE_WORKING;
        for (uint32_t attempts = 1;; attempts++) {
            bool is_done = false;
            TRY(steps[i].run(ctx, &self, &is_done));
            if (is_done)
                break;
            if (attempts > 2)
                *wait = steps[i].wait;
            int64_t polls = steps[i].is_work ? MIN((int64_t)attempts * attempts, 500) : 1;
            TRY(host_sleep_until(ctx, clock_mono_ns() + polls * POLL_NS));
        }
    }
done:
    return st;
}

Status storage_forget_hot_rows(Ctx *ctx, Storage *storage, WriteSet *set)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "hot keys");
    uint32_t count;
    RawScan *scan;
    Str key, row;

    empty_row_cache(storage);
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    TRY(table_raw_scan_open(ctx, scope, &snapshot, RELATION_HOT_KEYS, (KeyRange){0}, false, &scan));
    while ((st = table_raw_scan_next(ctx, scan, &key, &row, 1, &count)) == OK && count)
        TRY(writeset_delete(ctx, set, RELATION_HOT_KEYS, key, TIMESTAMP_MAX));
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

const char *storage_writable_dir(const Storage *storage)
{
    return storage->options.read_only ? NULL : storage->dir;
}
