// SPDX-License-Identifier: Apache-2.0
//
// The door of storage: opening and closing, what is newest of a key, figures. The other files
// storage_*.c have the commit, the view, flushing, merging, recovery and drops. On disk a data
// directory has log/ (the write-ahead log), wos/ (tier 3), ros/ (tier 5), tmp/, a lock file and, if
// it is encrypted, its wrapped key. Any thread.
#include "storage/format.h"
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/cipher_paged.h"
#include "os/durable_dir.h"
#include "os/incident.h"
#include "os/sealed_files.h"
#include "os/sysinfo.h"
#include "storage/ann/ann_int.h"
#include "storage/export/checkpoint.h"
#include "storage/export/retention.h"
#include "storage/keys/rotation.h"
#include "storage/overflow/overflow.h"
#include "storage/relation_bytes.h"
#include "storage/remote_files.h"
#include "storage/spot/spot_int.h"
#include "storage/table/table_int.h"
#include "storage/write/appenders.h"

#define MEMORY_LIMIT_MIN       ((size_t)8 << 20)
#define LOAD_AT_OPEN_BYTES     ((size_t)16 << 20)
#define VERSION_OVERHEAD_BYTES 40

static const char remedy[] = "Put back an exact copy of the file, or restore a backup into a new "
                             "directory with \"dbaspot restore\".";
static const char remedy_with_store[] =
    "Put back an exact copy of the file, or start with an empty data directory to get the database "
    "from the object store. A table file is also missing if \"bucket/files\" is damaged.";

/* --- opening ------------------------------------------------------------------------------- */

static void set_options(Storage *storage, const StorageOptions *options)
{
    StorageOptions *set = &storage->options;

    *set = *options;
    if (set->memory_limit == 0)
        set->memory_limit = (size_t)(sysinfo_memory_bytes() / 4);
    set->memory_limit = MAX(set->memory_limit, MEMORY_LIMIT_MIN);
    if (set->generation_bytes == 0)
        set->generation_bytes = GENERATION_BYTES_DEFAULT;
    if (set->segment_bytes == 0)
        set->segment_bytes = SEGMENT_BYTES_DEFAULT;
    if (set->group_rows == 0)
        set->group_rows = GROUP_ROWS_DEFAULT;
    if (options->dir && strcmp(options->dir, ":memory:") != 0)
        storage->dir = mem_strdup(options->dir);
    set->dir = storage->dir;
    storage_share_memory(storage);
}

static Storage *make(const StorageOptions *options, Files *files)
{
    Storage *storage = mem_try_alloc_aligned(64, sizeof *storage);

    ASSERT(storage != NULL && "out of memory");
    memset(storage, 0, sizeof *storage);
    set_options(storage, options);
    storage->raw_files = storage->files = files;
    storage->incidents = storage->dir ? incidents_watch(storage->dir) : NULL;
    storage->indexer = ann_indexer_new(storage);
    mutex_init(&storage->commit_mutex);
    mutex_init(&storage->structure_mutex);
    condition_init(&storage->changed);
    storage_drops_init(storage);
    storage_reclaimer_init(storage);
    mutex_init(&storage->manifest_mutex);
    mutex_init(&storage->horizon_mutex);
    storage->manifest = manifest_new();
    storage->ros.files = files;
    storage->ros.cache = column_cache_new(storage_cache_room(storage));
    storage->ros.keeper = row_file_keeper_new(storage);
    storage->appenders = appenders_new();
    storage->spot = spot_new(storage_cache_room(storage));
    storage->outside = outside_files_new(storage->ros.cache);
    storage_views_init(storage);
    storage->layers[0].generation = generation_new();
    storage->layers_count = 1;
    storage->active = storage->layers[0].generation;
    return storage;
}

static Status lock_dir(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    char *path = mem_printf("%s/" STORAGE_LOCK_NAME, storage->dir);
    uint32_t create = storage->options.read_only ? 0 : FILE_CREATE;
    bool locked;

    TRY(file_open(ctx, files_os(), path, FILE_WRITE | create, &storage->lock_file));
    TRY(file_lock(ctx, storage->lock_file, &locked));
    if (!locked)
        FAIL(ctx, E_LOCK_FILE_EXISTS, "data directory \"%s\" is already in use by another process",
             storage->dir);
done:
    mem_free(path);
    return st;
}

static Status check_complete(Ctx *ctx, const Storage *storage)
{
    char *path = mem_printf("%s/" CHECKPOINT_STAGING_NAME, storage->dir);
    bool partial = false;

    (void)files_os()->ops->exists(files_os(), path, &partial);
    mem_free(path);
    if (!partial)
        return OK;
    return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                       "data directory \"%s\" holds an unfinished restore", storage->dir);
}

/* What a failed start leaves has a lock file, but nothing to read and no place for a key ring. */
static Status check_has_database(Ctx *ctx, const Storage *storage)
{
    char *path = mem_printf("%s/wos", storage->dir);
    bool exists = false;
    Status st = files_exists(ctx, storage->raw_files, path, &exists);

    mem_free(path);
    if (st != OK || exists)
        return st;
    return error_raise(ctx, E_UNDEFINED_FILE, "data directory \"%s\" holds no database",
                       storage->dir);
}

static Status make_dirs(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    char *log = mem_printf("%s/log", storage->dir);

    storage->ros.dir = mem_printf("%s/ros", storage->dir);
    if (storage->options.read_only) {
        TRY(lock_dir(ctx, storage));
        TRY(storage_survey_dir(ctx, storage));
        TRY(check_has_database(ctx, storage));
        TRY(storage_open_key(ctx, storage));
        goto done;
    }
    TRY(durable_dir_make(ctx, storage->dir));
    TRY(lock_dir(ctx, storage));
    TRY(files_make_dir(ctx, storage->files, storage->dir));
    TRY(storage_survey_dir(ctx, storage));
    TRY(storage_open_key(ctx, storage));
    TRY(files_make_dir(ctx, storage->files, log));
    TRY(files_make_dir(ctx, storage->files, storage->ros.dir));
    TRY(files_sync_dir(ctx, storage->files, storage->dir));
done:
    mem_free(log);
    return st;
}

static Timestamp collector_horizon(void *arg)
{
    return storage_horizon(arg);
}

static bool collector_dropped(void *arg, RelationId relation)
{
    return storage_is_dropped(arg, relation);
}

static Status mark_format(Ctx *ctx, Storage *storage, uint32_t version)
{
    WosMeta mark = {META_FORMAT, {(const char *)&version, sizeof version}, false};

    return storage->options.read_only ? OK : wos_meta_write(ctx, storage->wos, &mark, 1);
}

/* A directory of a newer format is left alone, a new one is marked. Format 1 had no tier 5, format
   2 no loads, format 3 no logged drops, format 4 no stamps in rows: a program from then must not
   open them again. Format 5 has no index files, pending deletions or packed rows; see format.h. */
static Status check_format(Ctx *ctx, Scope *scope, Storage *storage)
{
    Status st = OK;
    uint32_t version = FORMAT_VERSION;
    Str bytes;
    bool found;

    TRY(wos_meta_get(ctx, scope, storage->wos, META_FORMAT, &bytes, &found));
    if (found && bytes.len == sizeof version)
        memcpy(&version, bytes.ptr, sizeof version);
    if (version == 0 || version > FORMAT_VERSION || (found && bytes.len != sizeof version))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "data directory \"%s\" has format %u, this program knows %u", storage->dir, version,
             FORMAT_VERSION);
    storage->had_older_format = version < FORMAT_VERSION;
    if (!found || version < FORMAT_OF_LAST_RELEASE)
        TRY(mark_format(ctx, storage, FORMAT_OF_LAST_RELEASE));
    storage->is_format_marked = found && version == FORMAT_VERSION;
done:
    return st;
}

Status storage_raise_format(Ctx *ctx, Storage *storage)
{
    Status st = OK;

    if (storage->wos && !storage->is_format_marked && !storage_has_current_format(storage))
        TRY(mark_format(ctx, storage, FORMAT_VERSION));
    atomic_store(&storage->has_current_format, true);
done:
    return st;
}

bool storage_has_current_format(const Storage *storage)
{
    return atomic_load(&storage->has_current_format);
}

uint32_t storage_group_rows(const Storage *storage)
{
    return storage->options.group_rows;
}

bool storage_had_older_format(const Storage *storage)
{
    return storage->had_older_format;
}

/* The reader may hold structure_mutex. If the merger misses this signal, it gets a later one. */
static void wake_merger(void *storage)
{
    condition_broadcast(&((Storage *)storage)->changed);
}

static Status open_wos(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "open");
    char *dir = scope_printf(scope, "%s/wos", storage->dir);
    WosOptions options = {
        .files = storage->files,
        .dir = dir,
        .cache_bytes = storage_store_room(storage),
        .load_bytes = storage->generation_bytes_max,
        .read_only = storage->options.read_only,
        .horizon = collector_horizon,
        .horizon_arg = storage,
        .dropped = collector_dropped,
        .dropped_arg = storage,
        .review_due = wake_merger,
        .review_arg = storage,
        .moved_open = storage_collect_open,
        .moved = storage_collect_moved,
        .moved_close = storage_collect_close,
        .moved_arg = storage,
    };
    uint64_t value[2];
    Str bytes;
    bool found;

    TRY(wos_open(ctx, &options, &storage->wos));
    if (!storage->options.read_only) /* RocksDB creates its directory, but syncs only within it */
        TRY(files_sync_dir(ctx, storage->files, storage->dir));
    TRY(check_format(ctx, scope, storage));
    TRY(wos_each_relation(ctx, storage->wos, RELATION_OVERFLOW_BIT, overflow_note_relation));
    TRY(wos_meta_get(ctx, scope, storage->wos, META_FLUSHED, &bytes, &found));
    if (found && bytes.len != sizeof value)
        FAIL(ctx, E_DATA_CORRUPTED, "the flushed position has %zu bytes, not %zu", bytes.len,
             sizeof value);
    if (found) {
        memcpy(value, bytes.ptr, sizeof value);
        storage->flushed_position = value[0];
        storage->flushed_ts = value[1];
    }
    storage->stored_ts = storage->flushed_ts;
    TRY(storage_read_drops(ctx, storage));
    TRY(storage_read_garbage(ctx, storage));
    TRY(storage_read_manifest(ctx, storage));
done:
    scope_close(scope);
    return st;
}

/* Decides whether memory can hold everything that tier 3 has; little is loaded at once. */
static Status plan_load(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    WosStats stats;

    storage->complete = true;
    if (!storage->wos)
        goto done;
    wos_stats(storage->wos, &stats);
    if (stats.files_bytes == 0)
        goto done;
    uint64_t bytes = stats.raw_bytes + stats.entries * VERSION_OVERHEAD_BYTES;
    storage->complete = false;
    storage->load_ts = storage->flushed_ts;
    storage->loading = stats.entries > 0 && bytes <= storage->options.memory_limit / 2 &&
                       !storage->options.read_only &&
                       !(storage->options.remote && storage->options.remote->is_cold);
    if (storage->loading && bytes <= LOAD_AT_OPEN_BYTES)
        st = storage_load(ctx, storage);
    if (st == E_OUT_OF_MEMORY) {
        error_clear(ctx); /* tier 3 goes on answering */
        st = OK;
    }
done:
    return st;
}

static Status start(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    ViewState *dead;

    mutex_lock(&storage->structure_mutex);
    bool published = storage_publish_locked(storage, &dead);
    mutex_unlock(&storage->structure_mutex);
    ASSERT(published);
    storage_weigh(storage); /* for the room to load into */
    TRY(plan_load(ctx, storage));
    mutex_lock(&storage->structure_mutex);
    published = storage_publish_locked(storage, &dead);
    mutex_unlock(&storage->structure_mutex);
    ASSERT(published);
    storage_view_free(dead);
    atomic_store(&storage->open, true);
    storage_weigh(storage);
    if (storage->options.read_only)
        goto done;
    TRY(thread_start(ctx, &storage->flusher, "flush", storage_flusher_main, storage));
    TRY(thread_start(ctx, &storage->merger, "merge", storage_merger_main, storage));
    if (storage->wos)
        row_file_keeper_start(storage->ros.keeper);
done:
    return st;
}

static void stop_threads(Storage *storage)
{
    ann_indexer_stop(storage->indexer); /* it may be waiting for the flusher */
    row_file_keeper_stop(storage->ros.keeper);
    rotation_unregister(storage->keyring);
    mutex_lock(&storage->structure_mutex);
    storage->stopping = true;
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
    atomic_store(&storage->halted, true);
    if (storage->wos)
        wos_halt(storage->wos);
    thread_join(&storage->flusher);
    thread_join(&storage->merger);
    storage_leave_budget(storage);
}

/* Before the log goes: compactions ask for the horizon, which asks the log. */
static void close_wos(Storage *storage)
{
    wos_close(storage->wos);
    storage->wos = NULL;
}

static void destroy(Storage *storage)
{
    atomic_store(&storage->open, false); /* freeing a generation must not start an eviction */
    storage_leave_budget(storage);
    receiver_free(storage->replication.receiver);
    storage_views_close(storage);
    for (uint32_t i = 0; i < storage->layers_count; i++)
        generation_unref(storage->layers[i].generation);
    manifest_unref(storage->manifest);
    outside_files_free(storage->outside);
    retention_close(storage);
    appenders_free(storage->appenders);
    spot_free(storage->spot);
    ann_indexer_free(storage->indexer);
    row_file_keeper_free(storage->ros.keeper);
    column_cache_free(storage->ros.cache);
    mem_free(storage->ros.dir);
    mem_free(storage->mover.unmoved);
    mutex_free(&storage->manifest_mutex);
    mutex_free(&storage->horizon_mutex);
    file_close(storage->lock_file);
    mutex_free(&storage->commit_mutex);
    mutex_free(&storage->structure_mutex);
    condition_free(&storage->changed);
    storage_drops_free(storage);
    storage_reclaimer_free(storage);
    mem_free(storage->flush_message);
    paged_close(storage->paged);
    cipher_paged_close(storage->cipher_paged);
    if (storage->files != storage->raw_files)
        sealed_files_free(storage->files);
    keyring_close(storage->keyring);
    storage_unshare_memory(storage);
    incidents_unwatch(storage->incidents);
    mem_free(storage->dir);
    mem_free(storage);
}

Status storage_open_on(Ctx *ctx, const StorageOptions *options, Files *files, Storage **out)
{
    Status st = OK;
    Storage *storage = make(options, files);

    if (storage->dir) {
        TRY(check_complete(ctx, storage));
        TRY(make_dirs(ctx, storage));
        TRY(open_wos(ctx, storage));
    }
    TRY(storage_recover(ctx, storage));
    storage_replay_drops(storage);
    atomic_store(&storage->replication.is_replica, options->replica);
    if (options->replica)
        wal_set_lazy(storage->wal, REPLICA_SYNC_NS);
    if (storage->wos) {
        TRY(storage_replay_loads(ctx, storage));
        if (!storage->options.read_only)
            TRY(storage_sweep_files(ctx, storage));
        TRY(storage_open_history(ctx, storage));
        TRY(retention_start(ctx, storage));
    }
    change_times_open(&storage->change_times, storage_installed_ts(storage));
    TRY(start(ctx, storage));
    storage_allow_rotation(storage);
    *out = storage;
done:
    if (st == E_DATA_CORRUPTED && !ctx->error.hint)
        error_hint(ctx, "%s", options->remote ? remedy_with_store : remedy);
    if (st != OK) {
        stop_threads(storage);
        close_wos(storage);
        if (storage->wal)
            wal_abandon(storage->wal);
        destroy(storage);
    }
    return st;
}

Status storage_open(Ctx *ctx, const StorageOptions *options, Storage **out)
{
    return storage_open_on(ctx, options, options->remote ? options->remote->files : files_os(),
                           out);
}

/* --- closing ------------------------------------------------------------------------------- */

Status storage_checkpoint(Ctx *ctx, Storage *storage)
{
    Status st = OK;

    if (storage->options.read_only)
        goto done;
    mutex_lock(&storage->commit_mutex);
    storage_freeze_locked(storage);
    mutex_unlock(&storage->commit_mutex);
    TRY(storage_await_flushed(ctx, storage));
done:
    return st;
}

/* Everything goes to tier 3, so that the next opening has nothing to replay. */
static Status settle(Ctx *ctx, Storage *storage)
{
    Status st = OK;

    TRY(wal_check(ctx, storage->wal));
    TRY(wal_wait_durable(ctx, storage->wal, storage->last_ts)); /* REPLICA-1 */
    TRY(storage_checkpoint(ctx, storage));
    TRY(storage_set_flushed(ctx, storage, wal_durable_position(storage->wal), storage->last_ts));
done:
    return st;
}

void storage_close(Storage *storage)
{
    Ctx ctx;

    if (!storage)
        return;
    rotation_unregister(storage->keyring);
    ctx_init(&ctx);
    if (storage->wos && !storage->options.read_only && settle(&ctx, storage) != OK)
        error_clear(&ctx); /* the log keeps what could not be flushed */
    ctx_free(&ctx);
    storage_close_fast(storage);
}

void storage_close_fast(Storage *storage)
{
    stop_threads(storage);
    close_wos(storage);
    wal_close(storage->wal);
    destroy(storage);
}

void storage_crash(Storage *storage)
{
    stop_threads(storage);
    close_wos(storage);
    wal_abandon(storage->wal);
    destroy(storage);
}

Files *storage_files(Storage *storage)
{
    return storage->files;
}

OutsideFiles *storage_outside_files(Storage *storage)
{
    return storage->outside;
}

/* --- through to the log -------------------------------------------------------------------- */

Timestamp storage_installed_ts(const Storage *storage)
{
    return wal_installed_ts(storage->wal);
}

void storage_await_installed(Storage *storage, Timestamp commit_ts)
{
    wal_await_installed(storage->wal, commit_ts);
}

int64_t storage_flush_ns(const Storage *storage)
{
    return wal_flush_ns(storage->wal);
}

/* --- questions ----------------------------------------------------------------------------- */

Status storage_newer(Ctx *ctx, Storage *storage, const KeyPlace *at, Timestamp above,
                     Timestamp *newest, bool *live)
{
    StorageView *view = storage_view_pin(storage);
    Status st = table_newest(ctx, view, at, above, newest, live);

    storage_view_unpin(view);
    return st;
}

Status storage_newest(Ctx *ctx, Storage *storage, RelationId relation, Str key, Timestamp *newest,
                      bool *live)
{
    return storage_newer(ctx, storage, &(KeyPlace){relation, key}, 0, newest, live);
}

void storage_stats(const Storage *storage, StorageStats *out)
{
    Storage *open = (Storage *)storage;
    ColumnCacheStats cache;
    WosStats wos = {0};

    if (open->wos)
        wos_stats(open->wos, &wos);
    *out = (StorageStats){
        .wos_bytes = wos.files_bytes,
        .log_bytes = wal_bytes(open->wal),
        .commits_count = atomic_load_explicit(&open->commits_count, memory_order_relaxed),
        .fsyncs_count = wal_syncs(open->wal),
    };
    mutex_lock(&open->structure_mutex);
    out->generations_count = open->layers_count;
    out->delta_bytes = storage_layers_bytes_locked(open);
    out->flushes_count = open->flushes_count;
    for (uint32_t i = 0; i < open->manifest->tables_count; i++) {
        const RosTable *table = open->manifest->tables[i];

        out->files_bytes += table->bytes;
        for (uint32_t j = 0; j < table->segments_count; j++)
            out->files_count += table->segments[j].file != NULL;
    }
    mutex_unlock(&open->structure_mutex);
    column_cache_stats(open->ros.cache, &cache);
    out->cache_bytes = cache.bytes;
    out->cache_hits = cache.hits;
    out->cache_misses = cache.misses;
    out->cache_loads = cache.loads;
    out->cache_evictions = cache.evictions;
    out->page_reads = open->ros.counters.page_reads;
    out->row_file_bytes = open->ros.counters.row_file_bytes;
    out->row_file_reads = open->ros.counters.row_file_reads;
    out->row_file_read_bytes = open->ros.counters.row_file_read_bytes;
    out->moves_count = atomic_load(&open->mover.moves_count);
}

uint64_t storage_relation_recent(Storage *storage, RelationId relation)
{
    StorageView *view = storage_view_pin(storage);
    uint64_t versions = 0;

    for (uint32_t i = 0; i < view->generations_count; i++)
        versions += generation_relation_versions(view->generations[i], relation);
    storage_view_unpin(view);
    return versions;
}

bool storage_relation_moving(const Storage *storage, RelationId relation, uint64_t *rows)
{
    *rows = atomic_load(&storage->mover.moved_rows);
    return relation && atomic_load(&storage->mover.moving) == relation;
}

void storage_relation_tiers(Storage *storage, RelationId relation, StorageTiers *out)
{
    if (relation_is_sharded(relation) && storage->sharded_size) {
        storage->sharded_size(storage->sharded_size_arg, relation, out);
        return;
    }
    StorageView *view = storage_view_pin(storage);
    const RosTable *table = manifest_table(view->manifest, relation);

    *out = (StorageTiers){0};
    for (uint32_t i = 0; i < view->generations_count; i++) {
        uint64_t rows = generation_relation_rows(view->generations[i], relation);
        if (rows == 0 ||
            (table && generation_last_ts(view->generations[i]) <= table->least_through))
            continue;
        out->memory.rows += rows;
        out->memory.bytes += generation_relation_bytes(view->generations[i], relation);
        out->memory.generations++;
    }
    if (view_asks_wos(view, table ? table->least_through : 0))
        wos_relation_size(view->wos, relation, &out->store.rows, &out->store.bytes);
    if (table) {
        out->files = (StorageTier){.rows = table->rows_count, .bytes = table->bytes};
        for (uint32_t i = 0; i < table->segments_count; i++)
            out->files.files += table->segments[i].file != NULL;
    }
    storage_view_unpin(view);
    if (overflow_may_exist(relation)) {
        StorageTiers values;
        storage_relation_tiers(storage, relation | RELATION_OVERFLOW_BIT, &values);
        out->memory.bytes += values.memory.bytes;
        out->store.bytes += values.store.bytes;
    }
}

void storage_relation_size(Storage *storage, RelationId relation, uint64_t *rows, uint64_t *bytes)
{
    StorageTiers tiers;

    storage_relation_tiers(storage, relation, &tiers);
    /* Flushed generations are in tier 3 too: the larger of the two is the better guess. */
    *rows = MAX(tiers.memory.rows, tiers.store.rows) + tiers.files.rows;
    *bytes = MAX(tiers.memory.bytes, tiers.store.bytes) + tiers.files.bytes;
}

static uint64_t unflushed_bytes(Storage *storage, RelationId relation)
{
    uint64_t bytes = 0;

    mutex_lock(&storage->structure_mutex);
    for (uint32_t i = 0; i < storage->layers_count; i++) {
        const DeltaGeneration *generation = storage->layers[i].generation;
        if (storage->layers[i].flushed)
            continue;
        bytes += generation_relation_bytes(generation, relation);
        if (overflow_may_exist(relation))
            bytes += generation_relation_bytes(generation, relation | RELATION_OVERFLOW_BIT);
    }
    mutex_unlock(&storage->structure_mutex);
    return bytes;
}

uint64_t storage_relation_bytes(Storage *storage, RelationId relation)
{
    uint64_t unflushed = unflushed_bytes(storage, relation);
    StorageTiers tiers;

    storage_relation_tiers(storage, relation, &tiers);
    unflushed = MIN(unflushed, tiers.memory.bytes); /* the rest has moved to files */
    return MAX(tiers.memory.bytes, tiers.store.bytes + unflushed) + tiers.files.bytes;
}

bool storage_may_forget_versions(Storage *storage)
{
    const Timestamp minute = (Timestamp)60000000 << TIMESTAMP_COUNTER_BITS;
    Timestamp horizon = storage_horizon(storage), now = storage_installed_ts(storage);

    return horizon >= now || now - horizon < minute;
}

uint64_t storage_relation_columnar_rows(Storage *storage, RelationId relation)
{
    if (relation_is_sharded(relation)) {
        StorageTiers tiers;
        storage_relation_tiers(storage, relation, &tiers);
        return tiers.files.rows;
    }
    StorageView *view = storage_view_pin(storage);
    const RosTable *table = manifest_table(view->manifest, relation);
    uint64_t rows = table ? table->rows_count : 0;

    storage_view_unpin(view);
    return rows;
}

void storage_set_sharded_size(Storage *storage, ShardedSize size, void *arg)
{
    storage->sharded_size = size;
    storage->sharded_size_arg = arg;
}

const RemoteFiles *storage_remote_files(const Storage *storage)
{
    return storage->options.remote;
}
