// SPDX-License-Identifier: Apache-2.0
//
// Gathered news are those of a whole row group as of a timestamp: each key's newest version, where
// the key stands in the group, and, as columns, what scans have wanted. Readers of columns have
// sets of their own, in which updated rows are patches. Who reads at or above that timestamp takes
// them, and merges only versions that are newer. They are gathered anew when scans have merged as
// many versions as gathering costs, so that constant writing makes neither the one nor the other
// expensive. A group has room for two sets: readers below the newer one still use the older. Any
// thread.
#include "storage/table/table_news.h"

#include "base/array.h"
#include "storage/overflow/overflow.h"

#include <stdlib.h>

/* News of less than one in so many of a group's rows are merged each time. */
#define GATHER_SHARE       1024u
/* One in so many bytes of the cache is the most that the news of a group may take. */
#define CACHE_SHARE        16u
/* After an attempt that failed, so many times as many versions are merged before the next. */
#define RETRY_FACTOR       8u
/* Decoding a group to compare it with updates costs as much as merging one in so many of its rows.
 */
#define COMPARE_SHARE      32u
/* A larger dictionary is not looked into for new values. */
#define SHARED_CODES_MAX   64u
/* Copying so many values of a patch costs as much as merging a version. */
#define PATCHED_PER_MERGED 16u

/* News on their way into the cache. */
typedef struct Gathering {
    const Snapshot *snapshot;
    const NewsSpec *spec;
    const Gathered *base; /* the set before, or NULL */
    PatchSpec columns;    /* of a set for readers of columns */
    PatchMaker *patches;  /* NULL: it is for readers of bytes */
    uint32_t patched_count;
    /* The updated rows of one block of news. */
    ARRAY(uint32_t) updated_rows;
    ARRAY(Str) updated_versions;
    ARRAY(Str) old_versions; /* of those that were found in the row file */
    Scope *own;              /* of what is needed meanwhile */
    Scope *cached;
    const Chunk *file_keys; /* pinned; NULL until they are needed */
    uint32_t found_count;
    ARRAY(Str) keys;
    ARRAY(Str) rows;
    ARRAY(NewsPlace) places;
    Str live; /* one of the rows, ptr NULL: all were deleted */
} Gathering;

static GroupNews *news_of(const NewsSpec *spec)
{
    return &spec->file->news[2 * spec->group + (spec->wanted != NULL)];
}

/* --- rows ----------------------------------------------------------------------------------- */

/* *old is the file's row as bytes if they came with it; else it is left alone. */
static Status find_in_file(Ctx *ctx, Gathering *self, Str key, NewsPlace *place, Str *old)
{
    Status st = OK;
    RosFile *file = self->spec->file;
    uint32_t group = self->spec->group;
    RowFound found = {0};

    if (!self->file_keys && row_file_exists(file) && self->found_count++ < ROW_FILE_KEYS_MAX &&
        !ros_file_is_cached(file, group, ROS_KEY_COLUMN))
        TRY(row_file_find(ctx, self->patches ? self->own : NULL, file, group, key, &found));
    if (found.is_answered && found.is_exact && self->patches)
        *old = found.bytes;
    if (!found.is_answered && !self->file_keys)
        TRY(ros_file_pin(ctx, file, group, ROS_KEY_COLUMN, &self->file_keys));
    if (!found.is_answered)
        found.row =
            ros_keys_find(self->file_keys, key, 0, self->file_keys->rows_count, &found.is_exact);
    *place = news_place(found.row, found.is_exact);
done:
    return st;
}

static Status add_row(Ctx *ctx, Gathering *self, Str key, Str row, NewsPlace place)
{
    Status st = OK;
    Str old = {0};
    void *bytes;

    if (place == NEWS_PLACE_UNKNOWN)
        TRY(find_in_file(ctx, self, key, &place, &old));
    if (!row.ptr && place % 2 == 0)
        goto done; /* it hides nothing */
    if (row.ptr && place % 2 == 1 && self->patches) {
        array_push(self->own, &self->updated_rows, place / 2);
        array_push(self->own, &self->updated_versions, row);
        if (old.len)
            array_push(self->own, &self->old_versions, old);
        goto done;
    }
    TRY(scope_alloc_data(ctx, self->cached, key.len + row.len, &bytes));
    memcpy(bytes, key.ptr, key.len);
    if (row.len)
        memcpy((char *)bytes + key.len, row.ptr, row.len);
    if (row.ptr)
        row = self->live = str_make((char *)bytes + key.len, row.len);
    array_push(self->own, &self->keys, str_make(bytes, key.len));
    array_push(self->own, &self->rows, row);
    array_push(self->own, &self->places, place);
done:
    return st;
}

static Status patch_updated(Ctx *ctx, Gathering *self)
{
    Status st = OK;
    uint32_t count = self->updated_rows.count;
    UpdatedRows rows = {count, self->updated_rows.data, self->updated_versions.data,
                        self->old_versions.count == count ? self->old_versions.data : NULL};

    if (count == 0)
        return OK;
    TRY(overflow_strip(ctx, self->updated_versions.data, count));
    TRY(patch_maker_add(ctx, self->patches, &rows));
    self->patched_count += count;
    self->updated_rows.count = self->updated_versions.count = self->old_versions.count = 0;
done:
    return st;
}

static Status add_rows(Ctx *ctx, Gathering *self)
{
    Status st = OK;
    NewsSpec spec = *self->spec;
    /* Nobody's own writes, and nobody reads them yet. */
    Snapshot snapshot = {.view = self->snapshot->view, .read_ts = self->snapshot->read_ts};
    NewsReader *reader = news_reader_new(self->own);
    NewsBlock block;

    spec.range = spec.whole;
    spec.file = NULL;
    spec.wanted = NULL;
    TRY(news_open_on(ctx, self->own, reader, &snapshot, &spec, self->base));
    do {
        TRY(news_next(ctx, reader, BATCH_ROWS_MAX, &block));
        for (uint32_t i = 0; i < block.count; i++)
            TRY(add_row(ctx, self, block.keys[i], block.rows[i],
                        block.places ? block.places[i] : NEWS_PLACE_UNKNOWN));
        TRY(patch_updated(ctx, self));
    } while (!block.is_last);
done:
    if (self->file_keys)
        column_cache_unpin(self->file_keys);
    return st;
}

/* --- columns -------------------------------------------------------------------------------- */

const NewsColumn *gathered_column(const Gathered *gathered, uint32_t column_id)
{
    uint32_t low = 0;

    for (uint32_t high = gathered->columns_count; low < high;) {
        uint32_t middle = low + (high - low) / 2;

        if (gathered->columns[middle].column_id < column_id)
            low = middle + 1;
        else
            high = middle;
    }
    bool is_found = low < gathered->columns_count && gathered->columns[low].column_id == column_id;
    return is_found ? &gathered->columns[low] : NULL;
}

static int compare_column_ids(const void *a, const void *b)
{
    uint32_t x = ((const NewsColumn *)a)->column_id, y = ((const NewsColumn *)b)->column_id;

    return (x > y) - (x < y);
}

/* What is wanted now, and what the set before has. If that lacks a column, all versions are merged
   again. To spare that, a file with a row file gets all columns, which one read brings anyway. */
static void choose_columns(Gathering *self)
{
    const WantedColumns *wanted = self->spec->wanted;
    const RowSchema *schema = relation_schema(wanted->relation);
    RosFile *file = self->spec->file;
    bool *is_wanted = scope_new_array(self->own, bool, schema->columns_count);
    uint32_t *columns = scope_new_array(self->own, uint32_t, schema->columns_count), count = 0;
    bool extends_base = self->base != NULL;

    for (uint32_t i = 0; i < wanted->count; i++)
        is_wanted[wanted->columns[i]] = true;
    for (uint32_t at = 0; at < schema->columns_count; at++) {
        const RowColumn *column = &schema->columns[at];
        bool is_in_base = self->base && gathered_column(self->base, column->column_id);
        bool may_be_stub = wanted->has_stubs && phys_has_payload(type_phys(column->type));

        if (is_wanted[at] || (!may_be_stub && (is_in_base || row_file_exists(file)))) {
            columns[count++] = at;
            extends_base &= is_in_base;
        }
    }
    self->columns = (PatchSpec){file, self->spec->group, wanted->relation, columns, count};
    self->patches = patch_maker_new(self->own, &self->columns);
    self->base = extends_base ? self->base : NULL;
    self->patched_count = self->base ? self->base->patched_count : 0;
}

/* Texts get the codes that the row group's own chunk has for them; false: some have none. */
static bool share_codes(const Gathering *self, const Chunk *chunk, Vector *v)
{
    uint32_t count = self->rows.count;
    uint32_t *codes = scope_new_array(self->own, uint32_t, count);

    if (chunk->form != CHUNK_CODES || chunk->dictionary_count > SHARED_CODES_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        codes[i] = chunk_find_code(chunk, v, i);
        if (codes[i] == chunk->dictionary_count)
            return false;
    }
    v->form = VECTOR_DICT;
    v->indexes = codes;
    v->values = (void *)chunk->dictionary;
    v->validity = (uint64_t *)chunk->validity;
    return true;
}

static Status make_column(Ctx *ctx, const Gathering *self, Vector *v, NewsColumn *out)
{
    Status st = OK;
    uint32_t column = ros_file_column(self->spec->file, out->column_id);
    const Chunk *chunk = NULL;

    if (column == UINT32_MAX)
        return OK;
    if (v->phys == PHYS_STRING)
        chunk = ros_file_peek(self->spec->file, self->spec->group, column);
    out->codes_of_file = chunk && share_codes(self, chunk, v);
    st = chunk_make(ctx, self->cached, v, self->rows.count, &out->chunk);
    if (chunk)
        column_cache_unpin(chunk);
    return st;
}

/* Deleted rows have numbers too, but nobody asks for their values: any row's will do. */
static Status make_chunks(Ctx *ctx, Gathering *self, NewsColumn *columns)
{
    Status st = OK;
    uint32_t count = self->columns.columns_count, rows_count = self->rows.count;
    Str *rows = scope_new_array(self->own, Str, rows_count);
    Batch batch;

    for (uint32_t i = 0; i < rows_count; i++)
        rows[i] = self->rows.data[i].ptr ? self->rows.data[i] : self->live;
    TRY(overflow_strip(ctx, rows, rows_count));
    const RowCodec *codec =
        row_codec_new(self->own, self->columns.relation, self->columns.columns, count);
    TRY(row_decode(ctx, self->own, codec, rows, rows_count, &batch));
    for (uint32_t i = 0; i < count; i++)
        TRY(make_column(ctx, self, &batch.columns[i], &columns[i]));
done:
    return st;
}

static Status make_columns(Ctx *ctx, Gathering *self, Gathered *out)
{
    Status st = OK;
    const RowSchema *schema = relation_schema(self->columns.relation);
    uint32_t count = self->columns.columns_count;
    NewsColumn *columns = scope_new_array(self->cached, NewsColumn, count);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t id = schema->columns[self->columns.columns[i]].column_id;
        const Patch *older = self->base ? &gathered_column(self->base, id)->patch : NULL;

        columns[i].column_id = id;
        columns[i].has_chunk = ros_file_column(self->spec->file, id) != UINT32_MAX;
        TRY(patch_maker_finish(ctx, self->cached, self->patches, i, older, &columns[i].patch));
    }
    if (self->live.ptr)
        TRY(make_chunks(ctx, self, columns));
    qsort(columns, count, sizeof *columns, compare_column_ids);
    out->columns = columns;
    out->columns_count = count;
    out->patched_count =
        MIN(self->patched_count, self->spec->file->groups[self->spec->group].rows_count);
done:
    return st;
}

/* What making the set again would cost, in merged versions. */
static uint32_t price_of(const Gathered *gathered)
{
    uint64_t patched = 0;

    for (uint32_t i = 0; i < gathered->columns_count; i++)
        patched += gathered->columns[i].patch.count;
    return gathered->count + (uint32_t)(patched / PATCHED_PER_MERGED);
}

/* --- the cache ------------------------------------------------------------------------------ */

static Status keep_list(Ctx *ctx, Scope *scope, const void *from, size_t bytes, void **out)
{
    Status st = scope_alloc_data(ctx, scope, bytes, out);

    if (st == OK && bytes)
        memcpy(*out, from, bytes);
    return st;
}

static Status keep_lists(Ctx *ctx, const Gathering *self, Gathered *out)
{
    Status st = OK;
    uint32_t count = self->keys.count;
    const KeyRange *whole = &self->spec->whole;
    void *keys, *rows, *places;

    TRY(keep_list(ctx, self->cached, self->keys.data, count * sizeof(Str), &keys));
    TRY(keep_list(ctx, self->cached, self->rows.data, count * sizeof(Str), &rows));
    TRY(keep_list(ctx, self->cached, self->places.data, count * sizeof(NewsPlace), &places));
    out->count = count;
    out->keys = keys;
    out->rows = rows;
    out->places = places;
    out->whole = (KeyRange){.low = str_copy(self->cached, whole->low), .has_high = whole->has_high};
    if (whole->has_high)
        out->whole.high = str_copy(self->cached, whole->high);
done:
    return st;
}

static Status load(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    Gathering *self = arg;
    Gathered *gathered = scope_new(scope, Gathered);

    self->own = scope_open(NULL, "gathering");
    self->cached = scope;
    size_t budget = column_cache_room(self->spec->file->store->cache) / CACHE_SHARE;
    scope_set_budget(scope, budget);
    gathered->ts = self->snapshot->read_ts;
    if (self->spec->wanted) {
        scope_set_budget(self->own, budget);
        choose_columns(self);
    }
    TRY(add_rows(ctx, self));
    TRY(keep_lists(ctx, self, gathered));
    if (self->spec->wanted)
        TRY(make_columns(ctx, self, gathered));
    *out = (Chunk){.values = gathered, .is_costly = true};
done:
    scope_close(self->own);
    return st;
}

const Chunk *gathered_find(const NewsSpec *spec, Timestamp read_ts)
{
    GroupNews *news = news_of(spec);
    uint32_t latest = atomic_load(&news->latest);
    Timestamp through = spec->table->segments[spec->segment].through;

    for (uint32_t i = 0; i < ARRAY_COUNT(news->slots); i++) {
        CacheSlot *slot = &news->slots[(latest + i) % ARRAY_COUNT(news->slots)];
        const Chunk *chunk = column_cache_peek(spec->file->store->cache, slot);
        const Gathered *gathered = gathered_of(chunk);

        if (gathered && gathered->ts <= read_ts && gathered->ts >= through &&
            key_range_equal(&gathered->whole, &spec->whole))
            return chunk;
        if (chunk)
            column_cache_unpin(chunk);
    }
    return NULL;
}

/* REQUIRES: news->busy is ours. */
static Status renew(Ctx *ctx, Gathering *self, GroupNews *news, const Chunk **chunk)
{
    Status st = OK;
    RosStore *store = self->spec->file->store;
    uint32_t next = (atomic_load(&news->latest) + 1) % ARRAY_COUNT(news->slots);
    uint32_t met = atomic_exchange(&news->met, 0);
    const Chunk *renewed;

    /* Who reads the past, or finds the older set in use, goes without. */
    if (self->snapshot->read_ts < news->ts || !column_cache_drop(store->cache, &news->slots[next]))
        goto done;
    st = column_cache_pin(ctx, store->cache, &news->slots[next], load, self, &renewed);
    if (st == E_OUT_OF_MEMORY) {
        error_clear(ctx);
        st = OK;
        atomic_store(&news->enough, MIN(met, UINT32_MAX / RETRY_FACTOR) * RETRY_FACTOR);
        goto done;
    }
    TRY(st);
    if (*chunk)
        column_cache_unpin(*chunk);
    *chunk = renewed;
    news->ts = self->snapshot->read_ts;
    atomic_store(&news->enough, price_of(gathered_of(renewed)));
    /* The next scan will probably meet as many keys, and had better look for each only once. */
    if (self->base && !self->file_keys)
        gathered_note_merged(self->spec, self->found_count * NEWS_FIND_PRICE);
    atomic_store(&news->latest, next);
    atomic_fetch_add_explicit(&store->gathers_count, 1, memory_order_relaxed);
done:
    return st;
}

static bool has_wanted(const Gathered *gathered, const WantedColumns *wanted)
{
    for (uint32_t i = 0; wanted && i < wanted->count; i++) {
        const RowColumn *column = &relation_schema(wanted->relation)->columns[wanted->columns[i]];

        if (!gathered_column(gathered, column->column_id))
            return false;
    }
    return true;
}

Status gathered_renew(Ctx *ctx, const Snapshot *snapshot, const NewsSpec *spec, const Chunk **chunk)
{
    GroupNews *news = news_of(spec);
    uint32_t rows = spec->file->groups[spec->group].rows_count;
    Gathering self = {.snapshot = snapshot, .spec = spec, .base = gathered_of(*chunk)};
    uint64_t enough = (uint64_t)atomic_load(&news->enough) + rows / GATHER_SHARE;

    if (atomic_load(&news->met) <= enough ||
        (self.base && self.base->ts == snapshot->read_ts && has_wanted(self.base, spec->wanted)))
        return OK;
    if (spec->wanted && !self.base && !column_cache_is_roomy(spec->file->store->cache))
        enough += rows / COMPARE_SHARE;
    if (atomic_load(&news->met) <= enough || atomic_exchange(&news->busy, true))
        return OK;
    Status st = renew(ctx, &self, news, chunk);
    atomic_store(&news->busy, false);
    return st;
}

void gathered_note_merged(const NewsSpec *spec, uint32_t versions)
{
    atomic_fetch_add_explicit(&news_of(spec)->met, versions, memory_order_relaxed);
}
