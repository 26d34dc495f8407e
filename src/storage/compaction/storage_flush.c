// SPDX-License-Identifier: Apache-2.0
//
// The flusher thread: the oldest frozen layers, once they are installed and durable through their
// last commit, are merged into sorted files and ingested by tier 3; then the flushed position is
// written, synced, and the log before it is trimmed. A crash between the two is harmless: replaying
// what was flushed changes nothing, a version is named by key and commit_ts. The layers stay in
// memory as a cache until it is short.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/paged.h"
#include "storage/export/retention.h"
#include "storage/format.h"
#include "storage/replica/replica.h"
#include "storage/spot/spot_int.h"
#include "storage/table/row_diff.h"

#define RETRY_NS             INT64_C(1000000000)
#define RIPEN_NS             INT64_C(100000000)
#define COMPACT_VERSIONS_MIN 100000
#define LAYERS_COMFORTABLE   (LAYERS_MAX / 4 * 3)
#define CACHE_SHARE_MIN      6
/* While readers of files lack room, flushed layers keep only one in so many bytes of it. */
#define CONTESTED_SHARE      4
#define COMPACTION_BYTES_MAX ((uint64_t)64 << 30)

size_t storage_layers_bytes_locked(const Storage *storage)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < storage->layers_count; i++)
        bytes += generation_bytes(storage->layers[i].generation);
    return bytes;
}

/* What scans and lookups have read from files so far, because tier 2 had no room for it. */
static uint64_t uncached_bytes(const Storage *storage)
{
    return column_cache_streamed_bytes(storage->ros.cache) +
           storage->ros.counters.row_file_read_bytes;
}

void storage_evict_locked(Storage *storage, ViewState **dead)
{
    size_t bytes = storage_layers_bytes_locked(storage), heap_bytes = 0;
    size_t room = storage_cache_room(storage);
    uint32_t evicted = 0;

    room -= spot_share_room(storage->spot, room);
    size_t cache_min = room / CACHE_SHARE_MIN;
    uint64_t uncached = uncached_bytes(storage) - storage->uncached_bytes[1];
    size_t layers_max = uncached > room ? room / CONTESTED_SHARE : room - cache_min;
    *dead = NULL;
    while (storage->wos && (bytes > layers_max || storage->layers_count > LAYERS_COMFORTABLE)) {
        const Layer *oldest = &storage->layers[storage->layers_count - 1];

        if (!oldest->flushed || oldest->busy)
            break;
        bytes -= generation_bytes(oldest->generation);
        storage->stored_ts = MAX(storage->stored_ts, oldest->last_ts);
        generation_unref(oldest->generation); /* the current view still has it */
        storage->layers_count--;
        evicted++;
    }
    for (uint32_t i = 0; i < storage->layers_count; i++)
        heap_bytes += generation_heap_bytes(storage->layers[i].generation);
    /* Tier 2 has what the layers leave it. */
    column_cache_limit(storage->ros.cache, MAX(room - MIN(room, heap_bytes), cache_min));
    if (evicted == 0)
        return;
    storage->complete = false;
    atomic_store(&storage->load_abandoned, true);
    /* Without a slot the old view stays, which is as right as the new one. */
    (void)storage_publish_locked(storage, dead);
}

static void evict(Storage *storage)
{
    ViewState *dead;

    mutex_lock(&storage->structure_mutex);
    storage_evict_locked(storage, &dead);
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

/* --- one flush ----------------------------------------------------------------------------- */

typedef struct Flush {
    Storage *storage;
    DeltaGeneration *generations[FLUSH_LAYERS_MAX]; /* newest first */
    uint32_t count;
    Timestamp last_ts;
    LogPosition replay_from;
    WosLoader *loader;
    uint64_t versions;
    uint64_t tombstones;
    RelationId relation; /* the one that is being written, and its versions so far */
    uint64_t relation_versions;
    GarbageMeter garbage;
    const Manifest *manifest;
    const RosTable *table; /* of `relation` */
    Timestamp diffs_ts;    /* versions up to it may be stored as diffs */
    Scope *diff_scope;
} Flush;

/* The oldest frozen layers that are not flushed. REQUIRES(structure_mutex). */
static void choose_locked(Storage *storage, Flush *flush)
{
    uint32_t end = storage->layers_count;
    uint32_t begin;

    *flush = (Flush){.storage = storage};
    while (end > 0 && storage->layers[end - 1].flushed)
        end--;
    begin = end;
    while (begin > 0 && storage->layers[begin - 1].frozen && end - begin < FLUSH_LAYERS_MAX)
        begin--;
    for (uint32_t i = begin; i < end; i++) {
        flush->generations[flush->count++] = storage->layers[i].generation;
        storage->layers[i].busy = true;
    }
    if (flush->count) {
        flush->last_ts = storage->layers[begin].last_ts;
        flush->replay_from = storage->layers[begin].replay_from;
    }
}

static void note_relation(Flush *flush, RelationId next)
{
    storage_note_unmoved(flush->storage, flush->relation, flush->relation_versions, flush->last_ts);
    flush->relation = next;
    flush->table = manifest_table(flush->manifest, next);
    flush->relation_versions = 0;
}

static Status store_version(Ctx *ctx, Flush *flush, const DeltaVersion *version)
{
    Str key = delta_version_key(version), diff = {0};

    if (flush->table && version->commit_ts <= flush->diffs_ts) {
        scope_reset(flush->diff_scope);
        row_diff_make(flush->diff_scope, flush->table, version, &diff);
    }
    if (diff.len)
        return wos_loader_put_diff(ctx, flush->loader, flush->relation, key, version->commit_ts,
                                   diff);
    return wos_loader_put(ctx, flush->loader, flush->relation, key, version->commit_ts,
                          delta_version_row(version), delta_version_is_tombstone(version));
}

static Status put_version(Ctx *ctx, void *arg, RelationId relation, const DeltaVersion *version)
{
    Flush *flush = arg;
    bool tombstone = delta_version_is_tombstone(version);

    if (relation != flush->relation)
        note_relation(flush, relation);
    flush->relation_versions++;
    flush->versions++;
    paged_visit(version->row_len);
    flush->tombstones += tombstone;
    if (tombstone || (relation & RELATION_OVERFLOW_BIT))
        storage_meter_garbage(flush->storage, relation, version, &flush->garbage);
    return store_version(ctx, flush, version);
}

Status storage_set_flushed(Ctx *ctx, Storage *storage, LogPosition position, Timestamp ts)
{
    uint64_t value[2] = {position, ts};
    MetaBatch batch = {.scope = scope_open(NULL, "flushed")};

    array_push(batch.scope, &batch.edits,
               (WosMeta){META_FLUSHED, {(const char *)value, sizeof value}, false});
    storage_begin_saving_drops(storage, position, ts, &batch);
    storage_save_garbage(storage, &batch);
    Status st = storage_save_tables(ctx, storage, &batch);
    storage_end_saving_drops(storage, position, st == OK);
    scope_close(batch.scope);
    TRY(st);
    mutex_lock(&storage->structure_mutex);
    storage->flushed_position = position;
    storage->flushed_ts = ts;
    mutex_unlock(&storage->structure_mutex);
    retention_note_flush(storage, position, ts);
done:
    return st;
}

static void announce_size(const Flush *flush)
{
    uint64_t versions = 0, bytes = 0;

    for (uint32_t i = 0; i < flush->count; i++) {
        RelationId *ids;
        uint32_t count = generation_relations(flush->generations[i], flush->garbage.scope, &ids);

        for (uint32_t j = 0; j < count; j++)
            versions += generation_relation_versions(flush->generations[i], ids[j]);
        bytes += generation_bytes(flush->generations[i]);
    }
    wos_loader_expect(flush->loader, versions, bytes);
}

static Status write_flush(Ctx *ctx, Storage *storage, Flush *flush)
{
    Status st = OK;
    MergeSpec spec = {
        .generations = flush->generations, .count = flush->count, .put = put_version, .arg = flush};

    TRY(wal_wait_durable(ctx, storage->wal, flush->last_ts)); /* STORAGE-4 */
    for (uint32_t i = 0; i < flush->count; i++)
        generation_freeze(flush->generations[i]);
    if (!storage->wos)
        goto done;
    if (!atomic_load(&storage->mover.moving))
        storage_move_before_flush(storage, flush->generations, flush->count, flush->last_ts);
    spec.horizon = storage_horizon(storage);
    flush->manifest = spec.manifest = storage_manifest(storage);
    flush->garbage.scope = scope_open(NULL, "garbage");
    TRY(wos_loader_open(ctx, storage->wos, &flush->loader));
    announce_size(flush);
    flush->diff_scope = scope_open(flush->garbage.scope, "diff");
    if (storage_has_current_format(storage)) {
        wos_loader_pack_rows(flush->loader);
        flush->diffs_ts = spec.horizon;
    }
    TRY(storage_merge(ctx, storage, &spec));
    note_relation(flush, 0);
    TRY(wos_loader_ingest(ctx, flush->loader));
    storage_note_metered(storage, &flush->garbage);
    if (atomic_load(&storage->halted))
        FAIL(ctx, E_ADMIN_SHUTDOWN, "the database is being closed");
    /* Behind the last commit there may be pieces of one that failed, which nobody waits for. */
    flush->replay_from = MIN(flush->replay_from, wal_durable_position(storage->wal));
    TRY(storage_set_flushed(ctx, storage, flush->replay_from, flush->last_ts));
done:
    scope_close(flush->garbage.scope);
    wos_loader_close(flush->loader);
    manifest_unref(spec.manifest);
    return st;
}

/* REQUIRES(structure_mutex). */
static void finish_locked(Storage *storage, const Flush *flush, Status st, const Ctx *ctx)
{
    for (uint32_t i = 0; i < storage->layers_count; i++) {
        Layer *layer = &storage->layers[i];

        if (!layer->frozen || layer->flushed || layer->last_ts > flush->last_ts)
            continue;
        layer->busy = false;
        layer->flushed = st == OK;
        if (st == OK)
            atomic_fetch_sub(&storage->unflushed_bytes, layer->frozen_bytes);
    }
    storage->flush_status = st;
    mem_free(storage->flush_message);
    storage->flush_message = st == OK ? NULL : mem_strdup(ctx->error.message);
    storage->retry_at_ns = st == OK ? 0 : clock_mono_ns() + RETRY_NS;
    if (st == OK) {
        atomic_store(&storage->sweep_wanted, true); /* what moved instead can go */
        storage->flushes_count++;
        storage->uncached_bytes[1] = storage->uncached_bytes[0];
        storage->uncached_bytes[0] = uncached_bytes(storage);
        storage->versions_flushed += flush->versions;
        storage->tombstones_flushed += flush->tombstones;
    }
    /* Enough deletions wait at the top of tier 3: only a full compaction lets them go. */
    if (storage->wos && storage->tombstones_flushed > COMPACT_VERSIONS_MIN &&
        storage->tombstones_flushed > storage->versions_flushed / 4) {
        storage->compact_wanted = true;
        storage->tombstones_flushed = 0;
        storage->versions_flushed = 0;
    }
    condition_broadcast(&storage->changed);
}

/* How far tier 3 has fallen behind: files at its top, bytes to be compacted. */
static void weigh_debt(Storage *storage)
{
    WosStats stats;

    if (!storage->wos)
        return;
    wos_stats(storage->wos, &stats);
    uint64_t files = stats.level0_files * 1000 / WOS_LEVEL0_FILES_MAX;
    uint64_t bytes = stats.compaction_bytes / (COMPACTION_BYTES_MAX / 1000);
    atomic_store(&storage->debt_permille, (uint32_t)MIN(MAX(files, bytes), (uint64_t)1000));
}

/* --- the thread ---------------------------------------------------------------------------- */

static void flush_now(Storage *storage, Flush *flush)
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = write_flush(&ctx, storage, flush);
    mutex_lock(&storage->structure_mutex);
    finish_locked(storage, flush, st, &ctx);
    mutex_unlock(&storage->structure_mutex);
    ctx_free(&ctx);
    weigh_debt(storage);
    evict(storage);
}

void storage_flush_if_urgent(Storage *storage)
{
    Flush flush = {0};

    if (atomic_load(&storage->unflushed_bytes) < storage->unflushed_bytes_max / 2)
        return;
    mutex_lock(&storage->structure_mutex);
    if (!storage->stopping && storage->retry_at_ns == 0)
        choose_locked(storage, &flush);
    mutex_unlock(&storage->structure_mutex);
    if (flush.count)
        flush_now(storage, &flush);
}

static void record_drops(Storage *storage)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (storage_record_drops(&ctx, storage) != OK)
        error_clear(&ctx); /* tried again after the next change */
    ctx_free(&ctx);
}

/* Sleeps until something changed or is due. REQUIRES(structure_mutex). */
static void sleep_locked(Storage *storage)
{
    int64_t deadline = INT64_MAX;

    if (storage->retry_at_ns)
        deadline = storage->retry_at_ns;
    if (storage_has_unripe_drops(storage) || storage_moves_wait(storage))
        deadline = MIN(deadline, clock_mono_ns() + RIPEN_NS);
    deadline = MIN(deadline, storage_next_look_locked(storage));
    if (deadline == INT64_MAX)
        condition_wait(&storage->changed, &storage->structure_mutex);
    else
        condition_wait_until(&storage->changed, &storage->structure_mutex, deadline);
}

void storage_flusher_main(void *arg)
{
    Storage *storage = arg;
    Flush flush;

    mutex_lock(&storage->structure_mutex);
    while (!storage->stopping) {
        bool due = storage->retry_at_ns == 0 || clock_mono_ns() >= storage->retry_at_ns;

        flush.count = 0;
        mutex_unlock(&storage->structure_mutex);
        storage_freeze_for_readers(storage);
        mutex_lock(&storage->structure_mutex);
        if (due)
            choose_locked(storage, &flush);
        mutex_unlock(&storage->structure_mutex);
        bool drops = storage_ripen_drops(storage);
        if (drops)
            record_drops(storage);
        if (flush.count)
            flush_now(storage, &flush);
        bool moved = storage_move_due(storage);
        if (flush.count || moved || drops)
            storage_weigh(storage);
        mutex_lock(&storage->structure_mutex);
        if (flush.count == 0 && !moved && !storage->stopping && !storage->nudged)
            sleep_locked(storage);
        storage->nudged = false;
    }
    mutex_unlock(&storage->structure_mutex);
}

Status storage_await_flushed(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    bool waits = true;

    mutex_lock(&storage->structure_mutex);
    storage->retry_at_ns = 0;
    storage->flush_status = OK;
    storage->nudged = true;
    condition_broadcast(&storage->changed);
    while (waits) {
        waits = false;
        for (uint32_t i = 0; i < storage->layers_count; i++)
            waits = waits || (storage->layers[i].frozen && !storage->layers[i].flushed);
        if (waits && storage->flush_status != OK)
            FAIL(ctx, storage->flush_status, "%s", storage->flush_message);
        if (waits)
            condition_wait(&storage->changed, &storage->structure_mutex);
    }
done:
    mutex_unlock(&storage->structure_mutex);
    return st;
}

Status storage_check_disk(Ctx *ctx, Storage *storage)
{
    Status st = OK;

    mutex_lock(&storage->structure_mutex);
    if (storage->flush_status == E_DISK_FULL || storage->flush_status == E_IO)
        st = error_raise(ctx, storage->flush_status, "%s", storage->flush_message);
    mutex_unlock(&storage->structure_mutex);
    return st;
}
