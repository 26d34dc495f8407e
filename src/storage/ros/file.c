// SPDX-License-Identifier: Apache-2.0
//
// Opening files of tier 5, reading their chunks into the columnar cache, finding keys. A key is
// looked for among the groups' first keys, which are in memory, then in the group's key column.
#include "storage/ros/file.h"

#include "base/crc32.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/host.h"
#include "storage/ann/ann_int.h"
#include "storage/ros/entries.h"
#include "storage/rowfile/row_file.h"
#include "storage/verify.h"

#define OPENER_POLL_NS        INT64_C(1000000)
/* Interpolation leaves a random key within so many rows of its place. */
#define NEAR_ROWS             6u
#define INTERPOLATED_ROWS_MIN 256u
/* Reading this much of a chunk page by page costs as much as loading all of it. */
#define LOAD_WEIGHT           (CACHE_WEIGHT_WHOLE / 8)

char *ros_file_path(Scope *scope, const RosStore *store, RelationId relation, uint64_t id)
{
    return scope_printf(scope, "%s/%08x-%012llx.parquet", store->dir, relation,
                        (unsigned long long)id);
}

/* --- life ----------------------------------------------------------------------------------- */

RosFile *ros_file_new(RosStore *store, const RosFileSpec *spec)
{
    Scope *scope = scope_open(NULL, "tier 5 file");
    RosFile *file = scope_new(scope, RosFile);
    RosGroup *groups = scope_new_array(scope, RosGroup, spec->groups_count);
    RowColumn *columns = scope_new_array(scope, RowColumn, spec->schema->columns_count);

    atomic_init(&file->references, 1);
    file->store = store;
    file->scope = scope;
    file->relation = spec->relation;
    file->id = spec->id;
    file->bytes = spec->bytes;
    file->tail = spec->tail;
    for (uint32_t i = 0; i < spec->schema->columns_count; i++) {
        columns[i] = spec->schema->columns[i];
        columns[i].missing = datum_null(columns[i].type);
    }
    file->schema = (RowSchema){spec->schema->version, spec->schema->columns_count, columns};
    for (uint32_t i = 0; i < spec->groups_count; i++) {
        groups[i] = spec->groups[i];
        groups[i].first_key = str_copy(scope, groups[i].first_key);
        groups[i].head = ros_key_head(groups[i].first_key, 0);
        file->rows_count += groups[i].rows_count;
    }
    file->groups = groups;
    file->groups_count = spec->groups_count;
    file->last_key = str_copy(scope, spec->last_key);
    uint32_t slots_count = spec->groups_count * (spec->schema->columns_count + 1);
    file->slots = scope_new_array(scope, CacheSlot, slots_count);
    file->row_file.directories = scope_new_array(scope, CacheSlot, spec->groups_count);
    file->is_bloom_sound = scope_new_array(scope, _Atomic bool, slots_count);
    file->news = scope_new_array(scope, GroupNews, 2 * (size_t)spec->groups_count);
    file->dense = scope_new_array(scope, DenseKeys, spec->groups_count);
    file->stored_keys = scope_new_array(scope, StoredKeys, spec->groups_count);
    file->summaries = scope_new_array(scope, CacheSlot, spec->groups_count);
    mutex_init(&file->opening);
    mutex_init(&file->ann_mutex);
    return file;
}

RosFile *ros_file_ref(RosFile *file)
{
    atomic_fetch_add_explicit(&file->references, 1, memory_order_relaxed);
    return file;
}

static void remove_file(const RosFile *file)
{
    Ctx ctx;
    Scope *scope = scope_open(NULL, "remove");

    ctx_init(&ctx);
    if (files_unlink(&ctx, file->store->files,
                     ros_file_path(scope, file->store, file->relation, file->id)) != OK)
        error_clear(&ctx); /* swept at the next opening */
    ctx_free(&ctx);
    scope_close(scope);
}

void ros_file_unref(RosFile *file)
{
    if (!file || atomic_fetch_sub_explicit(&file->references, 1, memory_order_acq_rel) != 1)
        return;
    column_cache_forget(file->store->cache, file->slots,
                        file->groups_count * (file->schema.columns_count + 1));
    for (uint32_t i = 0; i < 2 * file->groups_count; i++)
        column_cache_forget(file->store->cache, file->news[i].slots,
                            ARRAY_COUNT(file->news[i].slots));
    for (uint32_t i = 0; i < file->groups_count; i++)
        column_cache_forget(file->store->cache, &file->stored_keys[i].slot, 1);
    column_cache_forget(file->store->cache, file->summaries, file->groups_count);
    ann_files_close(file);
    row_file_close(file);
    file_close(file->file);
    if (atomic_load(&file->obsolete))
        remove_file(file);
    mutex_free(&file->opening);
    mutex_free(&file->ann_mutex);
    scope_close(file->scope);
}

/* --- opening -------------------------------------------------------------------------------- */

/* The format checks its pages only: what tells where they lie and what is in them is checked here.
 */
Status ros_file_check_tail(Ctx *ctx, const RosFile *file, File *opened)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "tail");
    const char *path = opened->path;
    unsigned long long end = file->bytes, begin = end - file->tail.bytes;
    uint64_t size;
    void *bytes;

    if (file->tail.bytes == 0)
        goto done;
    TRY(file_size(ctx, opened, &size));
    if (size != file->bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" has %llu bytes, not %llu", path,
             (unsigned long long)size, end);
    TRY(scope_alloc_data(ctx, scope, file->tail.bytes + 1, &bytes));
    TRY(file_read(ctx, opened, bytes, file->tail.bytes, begin));
    if (crc32_of(0, bytes, file->tail.bytes) != file->tail.crc)
        FAIL(ctx, E_DATA_CORRUPTED,
             "file \"%s\" is damaged: the checksum of its footer, bytes %llu to %llu, differs",
             path, begin, end);
done:
    scope_close(scope);
    return st;
}

/* The footer must tell of what the manifest does. */
static Status check_footer(Ctx *ctx, const RosFile *file, const ParquetFile *parquet)
{
    Status st = OK;
    const ParquetInfo *info = parquet_info(parquet);
    bool same = info->rows_count == file->rows_count && info->groups_count == file->groups_count &&
                info->columns_count == file->schema.columns_count + 1;

    for (uint32_t i = 0; same && i < file->groups_count; i++)
        same = info->groups[i].first_row == file->groups[i].first_row &&
               info->groups[i].rows_count == file->groups[i].rows_count;
    for (uint32_t i = 0; same && i < file->schema.columns_count; i++) {
        SqlType type = file->schema.columns[i].type;
        same = type.oid == OID_NUMERIC ? type_equal(info->columns[i + 1].type, type)
                                       : info->columns[i + 1].type.oid == type.oid;
    }
    if (!same)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is not the one that was written",
             file->file->path);
done:
    return st;
}

Status ros_file_blame(Ctx *ctx, const RosFile *file)
{
    Scope *scope = scope_open(NULL, "path");
    Status st = verify_blame_file(ctx, ros_file_path(scope, file->store, file->relation, file->id));

    scope_close(scope);
    return st;
}

/* Whoever is opening it may be waiting for an object store. */
static Status lock_opening(Ctx *ctx, RosFile *file)
{
    Status st = OK;

    while (file_waiters_exist()) {
        if (mutex_try_lock(&file->opening))
            return OK;
        TRY(file_wait_for_other(ctx));
        TRY(host_sleep_until(ctx, clock_mono_ns() + OPENER_POLL_NS));
    }
    mutex_lock(&file->opening);
done:
    return st;
}

static Status open_file(Ctx *ctx, RosFile *file, ParquetFile **out)
{
    Status st = lock_opening(ctx, file);
    ParquetFile *parquet = NULL;

    if (st != OK)
        return st;
    *out = atomic_load(&file->parquet);
    if (*out)
        goto done;
    if (!file->file)
        TRY(file_open(ctx, file->store->files,
                      ros_file_path(file->scope, file->store, file->relation, file->id),
                      FILE_READ | FILE_PARKED, &file->file));
    TRY(ros_file_check_tail(ctx, file, file->file));
    TRY(parquet_open(ctx, file->scope, file->file, PARQUET_LOAD_PAGES | PARQUET_TRUST_TEXTS,
                     &parquet));
    TRY(check_footer(ctx, file, parquet));
    atomic_store(&file->parquet, parquet);
    *out = parquet;
done:
    mutex_unlock(&file->opening);
    return st == OK ? OK : ros_file_blame(ctx, file);
}

Status ros_file_parquet(Ctx *ctx, RosFile *file, ParquetFile **out)
{
    *out = atomic_load_explicit(&file->parquet, memory_order_acquire);
    return *out ? OK : open_file(ctx, file, out);
}

/* --- columns -------------------------------------------------------------------------------- */

Status ros_file_read(Ctx *ctx, Scope *scope, RosFile *file, const ParquetRange *range, Vector *out)
{
    ParquetFile *parquet;
    Status st = ros_file_parquet(ctx, file, &parquet);

    if (st != OK)
        return st;
    return parquet_read(ctx, scope, parquet, range, out) == OK ? OK : ros_file_blame(ctx, file);
}

uint32_t ros_file_column(const RosFile *file, uint32_t column_id)
{
    uint32_t count = file->schema.columns_count;
    /* Ids are consecutive, unless a column was dropped. */
    uint32_t guess = count ? column_id - file->schema.columns[0].column_id : 0;

    if (guess < count && file->schema.columns[guess].column_id == column_id)
        return guess + 1;
    for (uint32_t i = 0; i < count; i++) {
        if (file->schema.columns[i].column_id == column_id)
            return i + 1;
    }
    return UINT32_MAX;
}

static KeySpread spread_of(const Chunk *keys)
{
    Str first = chunk_string(keys, 0), last = chunk_string(keys, keys->rows_count - 1);
    KeySpread spread = {.shared = ros_keys_shared(first, last)};
    uint64_t to = ros_key_head(last, spread.shared);
    spread.first = ros_key_head(first, spread.shared);
    if (to > spread.first)
        spread.rows_per_step = (double)(keys->rows_count - 1) / (double)(to - spread.first);
    if (keys->form == CHUNK_STRINGS && !keys->ends && first.len > spread.shared &&
        first.len <= spread.shared + 8) {
        /* So many different numbers of so many bytes have no gap if the last is no larger. */
        spread.shift = (uint8_t)(64 - 8 * (first.len - spread.shared));
        spread.is_dense = (to - spread.first) >> spread.shift == keys->rows_count - 1;
    }
    return spread;
}

static void keep_spread(DenseKeys *dense, const Chunk *keys)
{
    if (!keys->spread.is_dense || atomic_exchange(&dense->is_claimed, true))
        return;
    dense->spread = keys->spread;
    atomic_store(&dense->known, true);
}

typedef struct Load {
    RosFile *file;
    uint32_t group;
    uint32_t column;
} Load;

static Status load_chunk(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    const Load *load = arg;
    Scope *own = scope_open(NULL, "column chunk");
    ParquetFile *parquet;
    Vector v;

    TRY(ros_file_parquet(ctx, load->file, &parquet));
    ParquetRange range = {.group = load->group,
                          .column = load->column,
                          .rows_count = load->file->groups[load->group].rows_count};
    st = ros_file_read(ctx, own, load->file, &range, &v);
    if (st != OK)
        error_detail(ctx, "This is column %u of row group %u in file \"%s\".", load->column,
                     load->group, load->file->file->path);
    TRY(st);
    TRY(chunk_make(ctx, scope, &v, range.rows_count, out));
    if (load->column == ROS_KEY_COLUMN) {
        out->spread = spread_of(out);
        keep_spread(&load->file->dense[load->group], out);
    }
done:
    scope_close(own);
    return st;
}

static uint32_t slot_of(const RosFile *file, uint32_t group, uint32_t column)
{
    ASSERT(group < file->groups_count && column <= file->schema.columns_count);
    return group * (file->schema.columns_count + 1) + column;
}

Status ros_file_use(Ctx *ctx, RosFile *file, ChunkUse use, const Chunk **out)
{
    Status st = OK;
    ColumnCache *cache = file->store->cache;
    CacheSlot *slot = &file->slots[slot_of(file, use.group, use.column)];
    Load load = {file, use.group, use.column};
    CacheVerdict verdict = CACHE_ADMITS;
    ParquetFile *parquet;

    *out = NULL;
    if (use.weight == 0) {
        *out = column_cache_peek(cache, slot);
        goto done;
    }
    if (!column_cache_has(slot)) {
        TRY(ros_file_parquet(ctx, file, &parquet));
        size_t bytes = MAX(2 * parquet_chunk_bytes(parquet, use.group, use.column),
                           sizeof(uint64_t) * file->groups[use.group].rows_count);
        verdict = column_cache_ask(cache, slot, (CacheUse){use.weight, LOAD_WEIGHT, bytes});
    }
    if (verdict == CACHE_ADMITS && !column_cache_has(slot))
        TRY(file_wait_leave_loop(ctx));
    if (verdict == CACHE_ADMITS)
        TRY(column_cache_pin(ctx, cache, slot, load_chunk, &load, out));
    else if (verdict == CACHE_IS_FULL && use.is_lookup && !schema_is_of_postings(&file->schema))
        row_file_note_page_read(file);
done:
    return st;
}

Status ros_file_load_private(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                             const Chunk **out)
{
    Status st = file_wait_leave_loop(ctx);

    return st != OK ? st
                    : column_cache_load_private(ctx, load_chunk, &(Load){file, group, column}, out);
}

Status ros_file_pin(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column, const Chunk **out)
{
    Status st = ros_file_use(ctx, file, (ChunkUse){group, column, CACHE_WEIGHT_WHOLE, false}, out);

    return st != OK || *out ? st : ros_file_load_private(ctx, file, group, column, out);
}

bool ros_file_is_cached(const RosFile *file, uint32_t group, uint32_t column)
{
    return column_cache_has(&file->slots[slot_of(file, group, column)]);
}

const Chunk *ros_file_peek(const RosFile *file, uint32_t group, uint32_t column)
{
    return column_cache_peek(file->store->cache, &file->slots[slot_of(file, group, column)]);
}

Status ros_file_stats(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                      const ParquetStats **out)
{
    Status st = OK;
    ParquetFile *parquet;

    TRY(ros_file_parquet(ctx, file, &parquet));
    *out = parquet_stats(parquet, group, column);
done:
    return st;
}

/* A damaged filter would hide rows, so its first denial is believed only after a checksum. */
static Status ask_bloom(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column, uint64_t hash,
                        bool *may)
{
    Status st = OK;
    const ParquetFile *parquet = atomic_load(&file->parquet);
    _Atomic bool *is_sound = &file->is_bloom_sound[slot_of(file, group, column)];

    TRY(parquet_bloom_check(ctx, parquet, group, column, hash, may));
    if (*may || atomic_load_explicit(is_sound, memory_order_relaxed))
        goto done;
    TRY(parquet_verify_bloom(ctx, parquet, group, column));
    atomic_store_explicit(is_sound, true, memory_order_relaxed);
done:
    return st == OK ? OK : ros_file_blame(ctx, file);
}

Status ros_file_may_have(Ctx *ctx, RosFile *file, uint32_t group, uint32_t column,
                         const Datum *value, bool *may)
{
    Status st = OK;
    ParquetFile *parquet;

    *may = true;
    TRY(ros_file_parquet(ctx, file, &parquet));
    if (!parquet_has_bloom(parquet, group, column))
        goto done;
    TRY(ask_bloom(ctx, file, group, column, parquet_bloom_hash(parquet, column, value), may));
    atomic_fetch_add_explicit(&file->blooms_asked, 1, memory_order_relaxed);
    if (!*may)
        atomic_fetch_add_explicit(&file->blooms_denied, 1, memory_order_relaxed);
done:
    return st;
}

/* --- keys ----------------------------------------------------------------------------------- */

uint32_t ros_file_group(const RosFile *file, uint32_t row)
{
    uint32_t low = 0, high = file->groups_count;

    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;

        if (file->groups[middle].first_row <= row)
            low = middle;
        else
            high = middle;
    }
    return low;
}

uint32_t ros_file_group_of_key(const RosFile *file, Str key)
{
    uint32_t low = 0, high = file->groups_count;
    uint64_t head = ros_key_head(key, 0);

    while (low < high) {
        uint32_t middle = (low + high) / 2;
        const RosGroup *group = &file->groups[middle];

        if (group->head < head || (group->head == head && str_compare(group->first_key, key) <= 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low - 1;
}

/* Where the key would be if the keys of [low, high] were spread evenly. REQUIRES: it lies between
   theirs. */
static uint32_t guess(const Chunk *keys, Str key, uint32_t low, uint32_t high)
{
    Str first = chunk_string(keys, low), last = chunk_string(keys, high);
    size_t shared = ros_keys_shared(first, last);
    uint64_t from = ros_key_head(first, shared), to = ros_key_head(last, shared);
    double share = to > from ? (double)(ros_key_head(key, shared) - from) / (double)(to - from) : 0;
    return low + (uint32_t)(share * (high - low));
}

static uint32_t search(const Chunk *keys, Str key, uint32_t low, uint32_t high, bool *exact)
{
    *exact = false;
    if (low == high || str_compare(chunk_string(keys, high - 1), key) < 0)
        return high;
    if (str_compare(chunk_string(keys, low), key) < 0) {
        /* Integers are found where they are guessed; from there on the steps double. */
        uint32_t at = guess(keys, key, low, high - 1), step = 1;
        int order = str_compare(chunk_string(keys, at), key);

        for (; order < 0; step *= 2) {
            low = at + 1;
            at = MIN(at + step, high - 1);
            order = str_compare(chunk_string(keys, at), key);
        }
        for (; order > 0 && at > low; step *= 2) {
            high = at + 1;
            at -= MIN(step, at - low);
            order = str_compare(chunk_string(keys, at), key);
            low = order <= 0 ? at : low;
        }
        *exact = order == 0;
        if (*exact)
            return at;
    } else {
        high = low + 1;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = str_compare(chunk_string(keys, middle), key);

        if (order == 0) {
            *exact = true;
            return middle;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The row of a key among dense ones that begin as `first` does, and are as long; below the first: a
   huge one. False: it is no such key. */
static bool dense_row(const KeySpread *spread, Str first, Str key, uint64_t *row)
{
    if (key.len != first.len || memcmp(key.ptr, first.ptr, spread->shared) != 0)
        return false;
    *row = (ros_key_head(key, spread->shared) - spread->first) >> spread->shift;
    return true;
}

bool ros_file_dense_row(const RosFile *file, uint32_t group, Str key, uint32_t *row)
{
    const DenseKeys *dense = &file->dense[group];
    uint64_t at;

    if (!atomic_load_explicit(&dense->known, memory_order_acquire) ||
        !dense_row(&dense->spread, file->groups[group].first_key, key, &at))
        return false;
    *row = (uint32_t)at;
    return at < file->groups[group].rows_count;
}

uint32_t ros_keys_interpolate(const Chunk *keys, Str key, uint32_t row)
{
    const KeySpread *spread = &keys->spread;
    uint64_t to = ros_key_head(key, spread->shared);
    uint64_t from = row ? ros_key_head(chunk_string(keys, row), spread->shared) : spread->first;
    double at = row + ((double)to - (double)from) * spread->rows_per_step + 0.5;

    row = (uint32_t)MIN(MAX(at, 0), keys->rows_count - 1);
    __builtin_prefetch(keys->ends ? (const char *)&keys->ends[row] : chunk_string(keys, row).ptr);
    return row;
}

/* Each probe of a large chunk misses the processor's cache, and interpolation needs the fewest. */
static void narrow(const Chunk *keys, Str key, uint32_t *low, uint32_t *high)
{
    uint32_t row = 0;

    for (uint32_t i = 0; i < ROS_INTERPOLATIONS; i++)
        row = ros_keys_interpolate(keys, key, row);
    uint32_t probes[] = {row - MIN(row, NEAR_ROWS), row + NEAR_ROWS};
    for (size_t i = 0; i < ARRAY_COUNT(probes); i++) {
        if (probes[i] < *low || probes[i] >= *high)
            continue;
        if (str_compare(chunk_string(keys, probes[i]), key) < 0)
            *low = probes[i] + 1;
        else
            *high = probes[i] + 1;
    }
}

uint32_t ros_keys_find(const Chunk *keys, Str key, uint32_t low, uint32_t high, bool *exact)
{
    const KeySpread *spread = &keys->spread;
    uint64_t head = ros_key_head(key, spread->shared), row;

    if (spread->is_dense && dense_row(spread, str_make(keys->bytes, keys->length), key, &row) &&
        row >= low && row < high) {
        *exact = true;
        return (uint32_t)row;
    }
    double at = (double)(head - MIN(head, spread->first)) * spread->rows_per_step + 0.5;

    if (at >= low && at < high && str_equal(chunk_string(keys, (uint32_t)at), key)) {
        *exact = true;
        return (uint32_t)at;
    }
    if (high - low >= INTERPOLATED_ROWS_MIN)
        narrow(keys, key, &low, &high);
    return search(keys, key, low, high, exact);
}
