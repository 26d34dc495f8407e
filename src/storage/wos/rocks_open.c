// SPDX-License-Identifier: Apache-2.0
//
// RocksDB's options, its opening and closing, and what its compactions drop. Keys in `rows` are
// version keys (version_key.h), ordered by a comparator of our own; Bloom filters cover the key
// without its time. After an error of the disk RocksDB is opened anew, in between two uses of it.
// Debian's build keeps RocksDB's assertions: handles are destroyed before the database, options
// after it. Any thread.
#include "storage/wos/receipt.h"
#include "storage/wos/rocks_int.h"
#include "storage/wos/rocks_shim.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/file_wait.h"
#include "os/host.h"
#include "os/incident.h"
#include "storage/verify.h"

enum { LEVELS = 7, FILTER_BITS = 10 };
enum { REOPEN_TRIES = 20, ERROR_BYTES_MAX = 2048 };
#define BASE_LEVEL_BYTES ((size_t)4 * ROCKS_FILE_BYTES)
#define REOPEN_WAIT_NS   INT64_C(50000000) /* for all to leave, each time */
#define REOPEN_REST_NS   INT64_C(5000000)  /* in which they may enter */

static Status raise_error(Ctx *ctx, const char *error)
{
    Status st = E_IO;

    /* RocksDB calls it corruption as well when the disk would not let it look. */
    if (strstr(error, ROCKS_CANCELED))
        st = ctx_check_cancel(ctx) != OK ? E_QUERY_CANCELED : E_IO;
    else if (strstr(error, ROCKS_WOULD_WAIT))
        st = STATUS_TO_POOL;
    else if (strstr(error, ROCKS_REMOTE))
        st = E_IO;
    else if (strstr(error, "No space left"))
        st = E_DISK_FULL;
    else if (strstr(error, ROCKS_DAMAGED) ||
             (strstr(error, ".sst") && strstr(error, "No such file")) ||
             (strstr(error, "Corruption") && !strstr(error, "Input/output error")))
        st = E_DATA_CORRUPTED;
    return error_raise(ctx, st, "tier 3: %s", error);
}

/* RocksDB's text names the file, if it knows which one it was. */
static void note_damage(const Wos *wos, const char *message)
{
    const char *end = strstr(message, ".sst"), *name = end;

    while (name && name > message && name[-1] >= '0' && name[-1] <= '9')
        name--;
    char *path =
        end ? mem_printf("%s/%.*s.sst", wos->dir, (int)(end - name), name) : mem_strdup(wos->dir);
    incident_note(INCIDENT_DAMAGED_FILE, path, message);
    mem_free(path);
}

Status rocks_check(Ctx *ctx, const Wos *wos, char *error)
{
    if (!error)
        return OK;
    /* For a table file that is missing, it tries LevelDB's suffix too, and reports that name. */
    char *suffix = strstr(error, ".ldb\"");
    if (suffix)
        memcpy(suffix, ".sst", sizeof ".sst" - 1);
    bool is_full = atomic_load(&wos->is_full) && strstr(error, "read only mode");
    Status st = raise_error(ctx, is_full ? "IO error: No space left on device" : error);
    rocksdb_free(error);
    if (st == E_DATA_CORRUPTED ||
        (verify_is_damage(&ctx->error) && strstr(ctx->error.message, "could not read")))
        note_damage(wos, ctx->error.message);
    else if (st == E_DISK_FULL)
        incident_note(INCIDENT_DISK_FULL, wos->dir, ctx->error.message);
    return st;
}

static int compare_keys(void *state, const char *a, size_t a_len, const char *b, size_t b_len)
{
    (void)state;
    return version_key_compare(str_make(a, a_len), str_make(b, b_len));
}

static const char *comparator_name(void *state)
{
    (void)state;
    return "dbaspot.versions.1";
}

static char *prefix_of(void *state, const char *key, size_t len, size_t *prefix_len)
{
    (void)state;
    *prefix_len = len - VERSION_SUFFIX_BYTES;
    return (char *)key;
}

static unsigned char prefix_in_domain(void *state, const char *key, size_t len)
{
    (void)state;
    (void)key;
    return len >= VERSION_RELATION_BYTES + VERSION_SUFFIX_BYTES;
}

#ifdef ROCKSDB_WITHOUT_IN_RANGE
#define PREFIX_TESTS prefix_in_domain
#else
#define PREFIX_TESTS prefix_in_domain, prefix_in_range
#endif

UNUSED static unsigned char prefix_in_range(void *state, const char *key, size_t len)
{
    (void)state;
    (void)key;
    (void)len;
    return 0;
}

static const char *prefix_name(void *state)
{
    (void)state;
    return "dbaspot.key.1";
}

static void nothing(void *state)
{
    (void)state;
}

/* --- what compactions drop ------------------------------------------------------------------- */

/* One compaction's memory: the version before, of the same key if `key` matches. */
typedef struct Filter {
    Wos *wos;
    Timestamp horizon;
    bool everything; /* the compaction sees every version there is */
    void *moved;
    StrBuf key;
    bool has_key;
    Timestamp newer_ts;
} Filter;

static unsigned char filter_version(void *state, int level, const char *bytes, size_t len,
                                    const char *value, size_t value_len, char **new_value,
                                    size_t *new_value_len, unsigned char *changed)
{
    Filter *filter = state;
    const WosOptions *options = &filter->wos->options;
    VersionKey version;
    bool drop;

    (void)level, (void)value, (void)value_len, (void)new_value, (void)new_value_len;
    *changed = 0;
    if (!version_key_parse(bytes, len, &version))
        return 0;
    Str prefix = str_make(bytes, len - VERSION_SUFFIX_BYTES);
    bool same = filter->has_key && str_equal(strbuf_str(&filter->key), prefix);
    bool in_files = false;
    Timestamp moved = options->moved
                          ? options->moved(filter->moved, version.relation, version.key, &in_files)
                          : 0;
    if (version.ts <= moved)
        drop = true;
    else if (same)
        drop = filter->newer_ts <= filter->horizon;
    else
        drop = (filter->everything || version.ts <= filter->wos->bare_ts) && version.tombstone &&
               !in_files && version.ts <= filter->horizon;
    if (!drop && options->dropped)
        drop = options->dropped(options->dropped_arg, version.relation);
    if (!same) {
        strbuf_clear(&filter->key);
        strbuf_append_str(&filter->key, prefix);
        filter->has_key = true;
    }
    filter->newer_ts = version.ts;
    return drop;
}

static void filter_free(void *state)
{
    Filter *filter = state;

    strbuf_free(&filter->key);
    if (filter->moved)
        filter->wos->options.moved_close(filter->moved);
    atomic_fetch_add_explicit(&filter->wos->filters_done, 1, memory_order_release);
    mem_free(filter);
}

static const char *filter_name(void *state)
{
    (void)state;
    return "dbaspot.collector";
}

static rocksdb_compactionfilter_t *filter_make(void *state,
                                               rocksdb_compactionfiltercontext_t *context)
{
    Wos *wos = state;
    Filter *filter = mem_alloc_zero(sizeof *filter);

    file_wait.is_patient = true; /* a failed compaction would stop all writes */
    filter->wos = wos;
    if (wos->options.horizon)
        filter->horizon = wos->options.horizon(wos->options.horizon_arg);
    if (wos->options.moved)
        filter->moved = wos->options.moved_open(wos->options.moved_arg);
    filter->everything = rocksdb_compactionfiltercontext_is_full_compaction(context);
    strbuf_init(&filter->key);
    return rocksdb_compactionfilter_create(filter, filter_free, filter_version, filter_name);
}

/* --- opening --------------------------------------------------------------------------------- */

static rocksdb_block_based_table_options_t *table_options(Wos *wos, bool is_small)
{
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();

    rocksdb_block_based_options_set_block_size(table, 4096);
    rocks_fit_blocks_to_keys(table);
    rocksdb_block_based_options_set_format_version(table, 5);
    rocksdb_block_based_options_set_block_cache(table, wos->cache);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(FILTER_BITS));
    rocksdb_block_based_options_set_whole_key_filtering(table, 0);
    if (is_small)
        return table;
    /* A whole index or filter may not fit a shard of the cache. Each look-up would then read it. */
    rocksdb_block_based_options_set_index_type(
        table, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(table, 1);
    return table;
}

/* A compaction of level 0 rewrites the whole next level, so it waits until it has half of what that
   may hold. Each of its files costs a look-up a little, so their number is bounded. */
static int level0_files_due(const Wos *wos)
{
    enum { FILES_MIN = 4, FILES_MAX = 24 };
    size_t bytes = wos->options.load_bytes ? wos->options.load_bytes : ROCKS_FILE_BYTES;

    return (int)MIN(MAX(BASE_LEVEL_BYTES / 2 / bytes, (size_t)FILES_MIN), (size_t)FILES_MAX);
}

typedef enum FilesKind { FILES_COMPACTED, FILES_LOADED, FILES_LOADED_SMALL } FilesKind;

/* Options of files with row versions. */
static rocksdb_options_t *rows_options(Wos *wos, FilesKind kind)
{
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_block_based_table_options_t *table = table_options(wos, kind == FILES_LOADED_SMALL);
    int levels[LEVELS];

    rocksdb_options_set_comparator(options, wos->comparator);
    rocksdb_options_set_prefix_extractor(
        options,
        rocksdb_slicetransform_create(NULL, nothing, prefix_of, PREFIX_TESTS, prefix_name));
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table);
    rocksdb_options_set_compression(options, rocksdb_lz4_compression);
    rocksdb_options_set_env(options, wos->env);
    if (kind != FILES_COMPACTED)
        return options;
    for (int i = 0; i < LEVELS; i++)
        levels[i] = i == LEVELS - 1 ? rocksdb_zstd_compression : rocksdb_lz4_compression;
    rocksdb_options_set_num_levels(options, LEVELS);
    rocksdb_options_set_compression_per_level(options, levels, LEVELS);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
    rocksdb_options_set_level0_file_num_compaction_trigger(options, level0_files_due(wos));
    rocksdb_options_set_level0_slowdown_writes_trigger(options, WOS_LEVEL0_FILES_MAX / 2);
    rocksdb_options_set_level0_stop_writes_trigger(options, WOS_LEVEL0_FILES_MAX);
    rocksdb_options_set_write_buffer_size(options, 1 << 20);
    rocksdb_options_set_target_file_size_base(options, ROCKS_FILE_BYTES);
    rocksdb_options_set_max_bytes_for_level_base(options, BASE_LEVEL_BYTES);
    rocksdb_options_set_compaction_filter_factory(
        options, rocksdb_compactionfilterfactory_create(wos, nothing, filter_make, filter_name));
    return options;
}

static void make_options(Wos *wos)
{
    wos->env = rocks_env_new(wos->options.files);
    wos->comparator = rocksdb_comparator_create(NULL, nothing, compare_keys, comparator_name);
    wos->cache = rocksdb_cache_create_lru(wos->options.cache_bytes);
    wos->rows_options = rows_options(wos, FILES_COMPACTED);
    wos->writer_options = rows_options(wos, FILES_LOADED);
    wos->small_writer_options = rows_options(wos, FILES_LOADED_SMALL);
    wos->meta_options = rocksdb_options_create();
    rocksdb_options_set_env(wos->meta_options, wos->env);
    rocksdb_options_set_write_buffer_size(wos->meta_options, 1 << 20);
    wos->db_options = rocksdb_options_create();
    rocksdb_options_set_env(wos->db_options, wos->env);
    rocks_call_after_compactions(wos->db_options, rocks_drop_iterators, wos);
    /* A compaction reads its files in turn. In an object store whose cache has no block for each of
       them, every small read would fetch a whole block again. */
    rocksdb_options_compaction_readahead_size(wos->db_options, 128 << 10);
    /* Each change writes a new manifest, which counts once it is synced. A power failure can leave
       a hole in an appended record, and RocksDB would then refuse to open. */
    rocksdb_options_set_max_manifest_file_size(wos->db_options, 1);
    /* RocksDB would create the folder even to read it. */
    rocksdb_options_set_create_if_missing(wos->db_options, !wos->options.read_only);
    rocksdb_options_set_create_missing_column_families(wos->db_options, 1);
    rocksdb_options_set_max_open_files(wos->db_options, 512);
    rocksdb_options_set_max_background_jobs(wos->db_options, 2);
    rocksdb_options_set_write_buffer_size(wos->db_options, 1 << 16);
    rocksdb_options_set_max_total_wal_size(wos->db_options, 4 << 20);
    rocksdb_options_set_keep_log_file_num(wos->db_options, 2);
    rocksdb_options_set_info_log_level(wos->db_options, 2); /* warnings */
    rocksdb_options_set_stats_dump_period_sec(wos->db_options, 0);
    rocksdb_options_set_stats_persist_period_sec(wos->db_options, 0);
    wos->sync_options = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(wos->sync_options, 1);
}

/* Removes the files of loads that a crash interrupted. */
static Status sweep(Ctx *ctx, Wos *wos)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sweep");
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, wos->options.files, wos->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (strncmp(names[i], "load-", 5) == 0)
            TRY(files_unlink(ctx, wos->options.files,
                             scope_printf(scope, "%s/%s", wos->dir, names[i])));
    }
done:
    scope_close(scope);
    return st;
}

typedef struct Opening {
    Wos *wos;
    bool read_only;
    char *error;
} Opening;

static void open_families(void *arg)
{
    Opening *opening = arg;
    Wos *wos = opening->wos;
    static const char *const names[FAMILIES] = {"default", ROCKS_ROWS_FAMILY, "meta"};
    const rocksdb_options_t *options[FAMILIES] = {wos->meta_options, wos->rows_options,
                                                  wos->meta_options};

    if (opening->read_only)
        wos->db = rocksdb_open_for_read_only_column_families(
            wos->db_options, wos->dir, FAMILIES, names, options, wos->families,
            0 /* its log may exist */, &opening->error);
    else
        wos->db = rocksdb_open_column_families(wos->db_options, wos->dir, FAMILIES, names, options,
                                               wos->families, &opening->error);
}

static Status open_proving(Ctx *ctx, Wos *wos, bool read_only, bool *is_proved)
{
    Status st = OK;
    Opening opening = {wos, read_only, NULL};
    char *current = mem_printf("%s/CURRENT", wos->dir);
    bool exists;

    *is_proved = true;
    if (!read_only)
        TRY(files_make_dir(ctx, wos->options.files, wos->dir));
    TRY(files_exists(ctx, wos->options.files, current, &exists));
    if (exists)
        TRY(receipts_check(ctx, wos->options.files, wos->dir, read_only, is_proved));
    host_call_without_signals(open_families, &opening); /* RocksDB starts its threads here */
    TRY(rocks_check(ctx, wos, opening.error));
    rocksdb_options_set_create_if_missing(wos->db_options, 0);
done:
    mem_free(current);
    return st;
}

static Status open_db(Ctx *ctx, Wos *wos, bool read_only)
{
    bool is_proved;

    return open_proving(ctx, wos, read_only, &is_proved);
}

/* On a full disk it is opened for reading, and the first write opens it anew. */
static Status open_first(Ctx *ctx, Wos *wos)
{
    Status st = open_proving(ctx, wos, wos->options.read_only, &wos->is_proved);
    Ctx reading = {0};

    if (st == E_DISK_FULL && open_db(&reading, wos, true) == OK) {
        atomic_store(&wos->is_full, true);
        error_clear(ctx);
        st = OK;
    }
    ctx_free(&reading);
    return st;
}

bool wos_is_proved_complete(const Wos *wos)
{
    return wos->is_proved;
}

Status wos_verify_file(Ctx *ctx, Files *files, const char *path)
{
    rocksdb_env_t *env = rocks_env_new(files);
    rocksdb_comparator_t *comparator =
        rocksdb_comparator_create(NULL, nothing, compare_keys, comparator_name);
    rocksdb_options_t *options = rocksdb_options_create();

    rocksdb_options_set_env(options, env);
    rocksdb_options_set_comparator(options, comparator);
    char error[ERROR_BYTES_MAX];
    Status st =
        rocks_verify_table(options, path, error, sizeof error) ? OK : raise_error(ctx, error);
    rocksdb_options_destroy(options);
    rocksdb_comparator_destroy(comparator);
    rocksdb_env_destroy(env);
    return st;
}

static void close_db(Wos *wos)
{
    if (!wos->db)
        return;
    rocksdb_disable_manual_compaction(wos->db);
    rocksdb_cancel_all_background_work(wos->db, 1);
    rocks_drop_iterators(wos);
    for (int i = 0; i < FAMILIES; i++)
        rocksdb_column_family_handle_destroy(wos->families[i]);
    rocksdb_close(wos->db);
    wos->db = NULL;
    (void)atomic_load_explicit(&wos->filters_done, memory_order_acquire);
}

Status wos_open(Ctx *ctx, const WosOptions *options, Wos **out)
{
    Status st = OK;
    Wos *wos = mem_alloc_zero(sizeof *wos);

    wos->dir = mem_strdup(options->dir);
    wos->options = *options;
    wos->options.dir = wos->dir;
    mutex_init(&wos->reopening);
    make_options(wos);
    TRY(open_first(ctx, wos));
    if (!options->read_only)
        TRY(sweep(ctx, wos));
    *out = wos;
done:
    if (st != OK)
        wos_close(wos);
    return st;
}

void wos_close(Wos *wos)
{
    if (!wos)
        return;
    ASSERT(atomic_load(&wos->users) == 0);
    close_db(wos);
    mutex_free(&wos->reopening);
    rocksdb_writeoptions_destroy(wos->sync_options);
    rocksdb_options_destroy(wos->db_options);
    rocksdb_options_destroy(wos->meta_options);
    rocksdb_options_destroy(wos->writer_options);
    rocksdb_options_destroy(wos->small_writer_options);
    rocksdb_options_destroy(wos->rows_options);
    rocksdb_cache_destroy(wos->cache);
    rocksdb_comparator_destroy(wos->comparator);
    rocksdb_env_destroy(wos->env);
    mem_free(wos->dir);
    mem_free(wos);
}

void wos_halt(Wos *wos)
{
    atomic_store(&wos->halted, true);
    if (!rocks_try_enter(wos))
        return;
    rocksdb_disable_manual_compaction(wos->db);
    rocks_leave(wos);
}

/* --- opening anew ---------------------------------------------------------------------------- */

void rocks_leave(Wos *wos)
{
    atomic_fetch_sub(&wos->users, 1);
}

bool rocks_try_enter(Wos *wos)
{
    /* Counted first, then asked; who reopens does it the other way round. */
    atomic_fetch_add(&wos->users, 1);
    if (LIKELY(!atomic_load(&wos->shut)))
        return true;
    rocks_leave(wos);
    return false;
}

Status rocks_enter(Ctx *ctx, Wos *wos)
{
    Status st = OK;

    if (rocks_try_enter(wos))
        return OK;
    mutex_lock(&wos->reopening);
    if (!wos->db)
        TRY(open_db(ctx, wos, true));
    atomic_store(&wos->shut, false);
    atomic_fetch_add(&wos->users, 1);
done:
    mutex_unlock(&wos->reopening);
    return st;
}

/* Nobody enters any more; true if all have left in time. A thread that uses the database may want
   to enter once more, so this must not take long. */
static bool await_users(Wos *wos)
{
    int64_t deadline = clock_mono_ns() + REOPEN_WAIT_NS;

    while (atomic_load(&wos->users) > 0 && clock_mono_ns() < deadline)
        thread_yield();
    return atomic_load(&wos->users) == 0;
}

/* As await_users, in turns with letting everybody go on: one of them may need that to leave. True:
   nobody can enter. REQUIRES(reopening), which is let go in between. */
static bool shut_out_users(Wos *wos)
{
    for (int i = 0; i < REOPEN_TRIES; i++) {
        atomic_store(&wos->shut, true);
        if (await_users(wos))
            return true;
        atomic_store(&wos->shut, false);
        mutex_unlock(&wos->reopening);
        for (int64_t end = clock_mono_ns() + REOPEN_REST_NS; clock_mono_ns() < end;)
            thread_yield();
        mutex_lock(&wos->reopening);
    }
    return false;
}

bool rocks_reopen(Wos *wos, char **error)
{
    bool reopened = false;
    Ctx ctx;

    if (wos->options.read_only || atomic_load(&wos->halted))
        return false;
    ctx_init(&ctx);
    mutex_lock(&wos->reopening);
    if (shut_out_users(wos)) {
        close_db(wos);
        reopened = open_db(&ctx, wos, false) == OK;
        atomic_store(&wos->is_full, ctx.error.status == E_DISK_FULL);
        error_clear(&ctx);
        /* What is there can be read, also while a disk is full. */
        if (!reopened && open_db(&ctx, wos, true) != OK)
            error_clear(&ctx);
    }
    atomic_store(&wos->shut, wos->db == NULL);
    mutex_unlock(&wos->reopening);
    ctx_free(&ctx);
    if (reopened) {
        rocksdb_free(*error);
        *error = NULL;
    }
    return reopened;
}

void wos_set_cache_bytes(Wos *wos, size_t bytes)
{
    rocksdb_cache_set_capacity(wos->cache, bytes);
}

Status wos_checkpoint(Ctx *ctx, Wos *wos, const char *dir)
{
    char *error = NULL;
    Status st = rocks_enter(ctx, wos);

    if (st != OK)
        return st;
    rocksdb_checkpoint_t *checkpoint = rocksdb_checkpoint_object_create(wos->db, &error);
    if (checkpoint) {
        rocksdb_checkpoint_create(checkpoint, dir, 0 /* flush first */, &error);
        rocksdb_checkpoint_object_destroy(checkpoint);
    }
    rocks_leave(wos);
    return rocks_check(ctx, wos, error);
}
