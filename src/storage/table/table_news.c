// SPDX-License-Identifier: Apache-2.0
//
// Reading news: what was gathered for a row group (table_gather.c), and among it, by key, what a
// merge has that is newer. Without the one the other is given as it comes. One thread a reader.
#include "storage/table/table_news.h"
#include "base/scratch.h"
#include "storage/ros/entries.h"

/* A scan pays as much for so many gathered rows as for one that it merges. */
#define GATHERED_PER_MERGED 8u
/* Reading a row group takes as long as merging news for one in so many of its rows. */
#define MERGED_SHARE        64u
/* A seek in tier 3 takes as long as writing so many index entries again. */
#define ENTRIES_PER_SEEK    64u

struct NewsReader {
    Scope *scope;
    NewsSpec spec;
    TableMerge *merge;
    bool merge_at_end;
    /* What was merged last: [at, count) is still to come. */
    uint32_t room, at, count;
    Str *keys, *rows;
    /* The same of what was gathered. */
    const Chunk *chunk; /* pinned, or NULL */
    const Gathered *gathered;
    uint32_t low, high;
    bool has_columns; /* chunks of all that are wanted */
    bool patches_zone;
    bool is_aside; /* it does without what was gathered, so gathering anew would not help it */
    uint32_t columns_room;
    NewsColumns columns;
    /* Both kinds, one among the other. */
    Str *woven_keys, *woven_rows;
    NewsPlace *woven_places;
    uint32_t *woven_numbers;
};

NewsReader *news_reader_new(Scope *scope)
{
    NewsReader *reader = scope_new(scope, NewsReader);

    reader->scope = scope;
    return reader;
}

const NewsColumns *news_columns(const NewsReader *reader)
{
    return &reader->columns;
}

/* --- opening -------------------------------------------------------------------------------- */

static void unpin(void *arg)
{
    NewsReader *reader = arg;

    if (reader->chunk)
        column_cache_unpin(reader->chunk);
    reader->chunk = NULL;
}

/* The first of [low, high) whose key is not below `key`, else `high`; *equal: it is that key. */
static uint32_t find_key(const Gathered *gathered, uint32_t low, uint32_t high, Str key,
                         bool *equal)
{
    *equal = false;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = str_compare(gathered->keys[middle], key);

        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
            *equal = order == 0;
        }
    }
    return low;
}

/* False if a wanted column was not gathered. */
static bool find_columns(NewsReader *reader, const WantedColumns *wanted, const Gathered *gathered)
{
    if (reader->columns_room < wanted->count) {
        reader->columns_room = wanted->count;
        reader->columns.columns = scope_new_array(reader->scope, const NewsColumn *, wanted->count);
    }
    reader->columns.keys = gathered->keys;
    for (uint32_t i = 0; i < wanted->count; i++) {
        const RowColumn *column = &relation_schema(wanted->relation)->columns[wanted->columns[i]];

        reader->columns.columns[i] = gathered_column(gathered, column->column_id);
        if (!reader->columns.columns[i])
            return false;
    }
    return true;
}

/* Whether the patches can be used where the file's rows lie outside a zone. If they move rows into
   it, the group must be read after all, which is worth it only if merging would take longer. */
static bool suits_zone(NewsReader *reader, const NewsSpec *spec, const Gathered *gathered)
{
    const NewsColumn *column = gathered_column(gathered, spec->excluding->column_id);

    if (column && !patch_meets_zone(&column->patch, spec->excluding))
        return true;
    reader->patches_zone =
        gathered->patched_count > spec->file->groups[spec->group].rows_count / MERGED_SHARE;
    reader->is_aside = !reader->patches_zone;
    return reader->patches_zone;
}

/* What the reader can use of the pinned set: all of it, or nothing. */
static const Gathered *choose_gathered(NewsReader *reader, const NewsSpec *spec)
{
    const Gathered *gathered = gathered_of(reader->chunk);

    reader->patches_zone = reader->is_aside = false;
    if (!gathered || !spec->wanted)
        return gathered;
    if (!find_columns(reader, spec->wanted, gathered))
        return NULL;
    return !spec->excluding || suits_zone(reader, spec, gathered) ? gathered : NULL;
}

/* Returns the size of the largest patch of a wanted column. */
static uint32_t survey_columns(NewsReader *reader)
{
    const WantedColumns *wanted = reader->spec.wanted;
    uint32_t patched = 0;

    reader->has_columns = wanted && reader->gathered;
    for (uint32_t i = 0; wanted && reader->gathered && i < wanted->count; i++) {
        reader->has_columns &= reader->columns.columns[i]->has_chunk;
        patched = MAX(patched, reader->columns.columns[i]->patch.count);
    }
    reader->columns.has_patches = patched > 0;
    return patched;
}

/* Tables whose scans meet much are moved early. Looks at a few rows would gain nothing by that. */
static void note_met(const NewsSpec *spec, uint32_t rows)
{
    if (spec->file && rows)
        atomic_fetch_add_explicit(spec->table->news_met, rows, memory_order_relaxed);
}

/* An index is cheap to write, so even its short reads can pay for a move. */
static void note_seek(const Snapshot *snapshot, const RosTable *table, const TableMergeSpec *merge)
{
    if (!merge->skips_wos && view_asks_wos(snapshot->view, merge->floor) && table &&
        ros_table_entries_schema(table))
        storage_charge_index(snapshot->view->storage, table, ENTRIES_PER_SEEK);
}

Status news_open_on(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                    const NewsSpec *spec, const Gathered *gathered)
{
    TableMergeSpec merge = {.relation = spec->relation,
                            .range = spec->range,
                            .descending = spec->descending,
                            .tombstones = spec->table != NULL,
                            .skips_wos = spec->skips_wos};
    bool equal;

    if (spec->table)
        merge.floor = spec->table->segments[spec->segment].through;
    reader->spec = *spec;
    reader->gathered = gathered;
    reader->merge_at_end = false;
    reader->at = reader->count = reader->low = reader->high = 0;
    uint32_t patched = survey_columns(reader);
    if (gathered) {
        merge.floor = gathered->ts;
        reader->low = find_key(gathered, 0, gathered->count, spec->range.low, &equal);
        reader->high = spec->range.has_high ? find_key(gathered, reader->low, gathered->count,
                                                       spec->range.high, &equal)
                                            : gathered->count;
        note_met(spec, (reader->high - reader->low + patched) / GATHERED_PER_MERGED);
    }
    note_seek(snapshot, spec->table, &merge);
    return table_merge_open(ctx, scope, snapshot, &merge, &reader->merge);
}

Status news_open(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                 const NewsSpec *spec)
{
    Status st = OK;

    unpin(reader);
    if (spec->file) {
        scope_defer(scope, unpin, reader);
        reader->chunk = gathered_find(spec, snapshot->read_ts);
        TRY(gathered_renew(ctx, snapshot, spec, &reader->chunk));
    }
    TRY(news_open_on(ctx, scope, reader, snapshot, spec, choose_gathered(reader, spec)));
done:
    return st;
}

Status news_reopen(Ctx *ctx, Scope *scope, NewsReader *reader, const Snapshot *snapshot,
                   KeyRange range)
{
    NewsSpec spec = reader->spec;

    spec.range = range;
    return news_open_on(ctx, scope, reader, snapshot, &spec, reader->gathered); /* TABLE-3 */
}

bool news_patches_zone(const NewsReader *reader)
{
    return reader->patches_zone;
}

void news_note_work(const NewsReader *reader, uint32_t versions)
{
    if (reader->spec.file && !reader->is_aside)
        gathered_note_merged(&reader->spec, versions);
}

/* --- reading -------------------------------------------------------------------------------- */

static Status merge_more(Ctx *ctx, NewsReader *reader, uint32_t max)
{
    Status st = OK;

    if (reader->room < max) {
        reader->room = max;
        reader->keys = scope_new_scratch(reader->scope, Str, 2 * (size_t)max);
        reader->rows = reader->keys + max;
        reader->woven_keys = NULL;
    }
    reader->at = 0;
    TRY(table_merge_next(ctx, reader->merge, reader->keys, reader->rows, max, &reader->count));
    reader->merge_at_end = reader->count < max;
    note_met(&reader->spec, reader->count);
    news_note_work(reader, reader->count);
done:
    return st;
}

/* Gathered ones up to `end`, as many as there is room for. */
static uint32_t weave_gathered(NewsReader *reader, uint32_t end, uint32_t at)
{
    const Gathered *gathered = reader->gathered;
    uint32_t count = MIN(end - reader->low, reader->room - at);

    memcpy(reader->woven_keys + at, gathered->keys + reader->low, count * sizeof(Str));
    memcpy(reader->woven_rows + at, gathered->rows + reader->low, count * sizeof(Str));
    memcpy(reader->woven_places + at, gathered->places + reader->low, count * sizeof(NewsPlace));
    for (uint32_t i = 0; i < count; i++)
        reader->woven_numbers[at + i] = reader->has_columns ? reader->low + i : NEWS_NOT_GATHERED;
    reader->low += count;
    return count;
}

/* What was merged, with what was gathered before each; a key that both have counts as merged. */
static void weave(NewsReader *reader, NewsBlock *out)
{
    uint32_t count = 0;

    if (!reader->woven_keys) {
        reader->woven_keys = scope_new_array(reader->scope, Str, 2 * (size_t)reader->room);
        reader->woven_rows = reader->woven_keys + reader->room;
        reader->woven_places = scope_new_array(reader->scope, uint32_t, 2 * (size_t)reader->room);
        reader->woven_numbers = reader->woven_places + reader->room;
    }
    while (reader->at < reader->count && count < reader->room) {
        Str key = reader->keys[reader->at];
        bool equal;
        uint32_t end = find_key(reader->gathered, reader->low, reader->high, key, &equal);

        count += weave_gathered(reader, end, count);
        if (count == reader->room)
            break;
        reader->woven_keys[count] = key;
        reader->woven_rows[count] = reader->rows[reader->at++];
        reader->woven_places[count] = equal ? reader->gathered->places[end] : NEWS_PLACE_UNKNOWN;
        reader->woven_numbers[count++] = NEWS_NOT_GATHERED;
        reader->low += equal;
    }
    *out = (NewsBlock){.count = count,
                       .keys = reader->woven_keys,
                       .rows = reader->woven_rows,
                       .places = reader->woven_places,
                       .numbers = reader->woven_numbers};
}

static void take_gathered(NewsReader *reader, NewsBlock *out)
{
    const Gathered *gathered = reader->gathered;
    uint32_t low = reader->low;

    *out = (NewsBlock){.count = reader->high - low,
                       .keys = gathered->keys + low,
                       .rows = gathered->rows + low,
                       .places = gathered->places + low,
                       .first_number = reader->has_columns ? low : NEWS_NOT_GATHERED};
    reader->low = reader->high;
}

Status news_next(Ctx *ctx, NewsReader *reader, uint32_t max, NewsBlock *out)
{
    Status st = OK;

    if (reader->at == reader->count && !reader->merge_at_end)
        TRY(merge_more(ctx, reader, max));
    if (reader->low == reader->high) {
        *out = (NewsBlock){.count = reader->count - reader->at,
                           .keys = reader->keys + reader->at,
                           .rows = reader->rows + reader->at,
                           .first_number = NEWS_NOT_GATHERED};
        reader->at = reader->count;
    } else if (reader->at == reader->count) {
        ASSERT(reader->merge_at_end);
        take_gathered(reader, out);
    } else {
        weave(reader, out);
    }
    out->is_last =
        reader->merge_at_end && reader->at == reader->count && reader->low == reader->high;
done:
    return st;
}
