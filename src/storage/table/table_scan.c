// SPDX-License-Identifier: Apache-2.0
//
// Table scans: vectors out of a walk. Rows of tier 5 are read from chunks of the columnar cache,
// pinned while their row group is being read; a chunk that the cache does not admit is streamed
// from its file, and few rows come from single pages or the row file. Rows of the tiers above are
// decoded, or were once for all scans (table_gather.c), and take their places among them, or are
// patches of the file's rows (table_patch.h). The first batches are small and grow, so that a scan
// of a few rows does not pay for room for thousands. One thread a scan.
#include "base/scratch.h"
#include "storage/overflow/overflow.h"
#include "storage/sharded/remote_table.h"
#include "storage/storage_core.h"
#include "storage/table/table_walk.h"

#define FIRST_ROWS      64
#define ROWS_GROW       8
/* The values of a batch take one in so many bytes of the largest row group, unless it gets too
 * short. */
#define BATCH_SHARE     4
#define WIDE_ROWS_MIN   256
/* Roughly the least memory that an open stream holds, of which a scan may have two row groups'
 * worth. */
#define STREAM_BYTES    ((size_t)32 << 10)
/* A dictionary that new values are looked up in. */
#define WOVEN_CODES_MAX 64u

/* A column on its way into batches. */
typedef struct Column {
    SqlType type;
    const RowColumn *source; /* NULL: the key */
    uint32_t at;             /* in the file that was read last; UINT32_MAX: it has none */
    const Chunk *chunk;      /* pinned; NULL: it is not cached */
    RosStream stream;        /* then its rows come this way, unless they are few */
    Vector uncached;         /* their values, by place */
    ChunkBuffer buffer;
    ChunkBuffer gathered;
    ChunkBuffer patched;
    ChunkBuffer woven;
} Column;

/* Columns that are read together. */
typedef struct ColumnSet {
    uint32_t first; /* of the scan's columns */
    uint32_t count;
    bool with_key; /* the last one is the key */
    Column *columns;
    RowCodec *codec;   /* of the others */
    uint32_t rows_max; /* what the buffers have room for */
    RowBuffer *rows;
    StrView *keys;                  /* of new rows */
    uint32_t *patched, *patched_at; /* the entries of one column's patch, and their places */
    Vector *vectors;
    /* Only for a relation with stubs: */
    OverflowReader overflow;
    Scope *expanded;
    uint32_t rows_next; /* the most rows of the next batch */
    /* Where the pins are. */
    RosFile *file;
    uint32_t group;
    bool few; /* only what was cached is pinned */
    bool has_uncached;
    bool closes_streams;   /* after each step, because it has too many */
    Scope *streams, *step; /* for the group's streams, and one step's values; NULL until needed */
    RowBuffer *file_rows;  /* for those of a row file */
} ColumnSet;

/* Values that take some places of a step from the file's rows. */
typedef struct Overlay {
    Vector values;
    uint32_t count;
    const uint32_t *at;
    bool has_file_codes; /* those of the file's chunk */
} Overlay;

/* A later one covers an earlier one. */
enum { OVERLAY_PATCH, OVERLAY_GATHERED, OVERLAY_NEW, OVERLAYS_COUNT };

struct TableScan {
    RemoteTableScan *remote;
    Scope *scope;
    TableWalk *walk;
    ColumnSet sets[2]; /* of table_scan_next and table_scan_rest */
    uint32_t rows_max, first_rows;
    uint32_t rows_limit; /* of rows_max */
    bool is_limited;     /* few rows are wanted: a batch is no larger than all before it */
    uint32_t rows_asked;
    bool descending, is_single_use;
    WalkRows rows; /* of the last batch */
    uint32_t *picked_rows, *picked_at, *picked_gathered, *picked_gathered_at, *first_places;
    Str *picked_new;
    Str *picked_keys;
};

/* --- opening -------------------------------------------------------------------------------- */

static void unpin_set(ColumnSet *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->columns[i].chunk)
            column_cache_unpin(set->columns[i].chunk);
        set->columns[i].chunk = NULL;
    }
}

static void unpin_all(void *arg)
{
    TableScan *scan = arg;

    unpin_set(&scan->sets[0]);
    unpin_set(&scan->sets[1]);
}

static void init_set(Scope *scope, ColumnSet *set, const ScanSpec *spec, uint32_t first,
                     uint32_t end)
{
    const RowSchema *schema = relation_schema(spec->relation);

    set->first = first;
    set->with_key = spec->with_key && end == spec->columns_count;
    set->count = end - first + set->with_key;
    set->codec = row_codec_new(scope, spec->relation, first ? spec->columns + first : spec->columns,
                               end - first);
    set->columns = scope_new_array(scope, Column, set->count);
    set->vectors = scope_new_array(scope, Vector, set->count);
    for (uint32_t i = 0; i < end - first; i++) {
        set->columns[i].source = &schema->columns[spec->columns[first + i]];
        set->columns[i].type = set->columns[i].source->type;
    }
    if (set->with_key)
        set->columns[set->count - 1].type = sql_type(OID_BYTEA);
}

/* Wide rows come in smaller batches, so that a scan's memory follows the memory limit. */
static void fit_memory(TableScan *scan, const StorageView *view)
{
    if (view->storage == NULL)
        return;
    size_t group_bytes = view->storage->ros.group_bytes_max, row_bytes = 1;

    for (ColumnSet *set = scan->sets; set < scan->sets + ARRAY_COUNT(scan->sets); set++) {
        set->closes_streams = set->count * STREAM_BYTES > 2 * group_bytes;
        for (uint32_t i = 0; i < set->count; i++)
            row_bytes += phys_size[type_phys(set->columns[i].type)];
    }
    size_t rows = MAX(group_bytes / BATCH_SHARE / row_bytes, (size_t)WIDE_ROWS_MIN);
    scan->rows_limit = (uint32_t)MIN(rows, (size_t)BATCH_ROWS_MAX);
}

Status table_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const ScanSpec *spec,
                       TableScan **out)
{
    TableScan *scan = scope_new(scope, TableScan);

    scan->rows_limit = BATCH_ROWS_MAX;
    scan->is_limited = spec->first_rows && !relation_is_sharded(spec->relation->id);
    scan->first_rows =
        spec->first_rows ? MIN(spec->first_rows, (uint32_t)BATCH_ROWS_MAX) : FIRST_ROWS;
    if (relation_is_sharded(spec->relation->id)) {
        *out = scan;
        return remote_table_scan_open(ctx, scope, snapshot, spec, &scan->remote);
    }
    uint32_t early = spec->early_count ? spec->early_count : spec->columns_count;
    WantedColumns *wanted = scope_new(scope, WantedColumns);
    WalkSpec walk = {.range = spec->range,
                     .descending = spec->descending,
                     .zones = spec->zones,
                     .zones_count = spec->zones_count,
                     .wanted = wanted};

    ASSERT(early <= spec->columns_count);
    uint32_t *columns = scope_new_array(scope, uint32_t, spec->columns_count);
    if (spec->columns_count)
        memcpy(columns, spec->columns, spec->columns_count * sizeof *columns);
    *wanted = (WantedColumns){spec->relation, columns, spec->columns_count,
                              overflow_may_exist(spec->relation->id)};
    scan->scope = scope;
    scan->descending = spec->descending;
    scan->is_single_use = spec->is_single_use;
    init_set(scope, &scan->sets[0], spec, 0, early);
    if (spec->early_count)
        init_set(scope, &scan->sets[1], spec, early, spec->columns_count);
    fit_memory(scan, snapshot->view);
    scope_defer(scope, unpin_all, scan);
    for (uint32_t i = 0; wanted->has_stubs && i < 2; i++) {
        ColumnSet *set = &scan->sets[i];
        set->overflow = (OverflowReader){snapshot, spec->relation->id, set->codec};
        set->expanded = scope_open(scope, "expanded rows");
        set->rows_next = i == 0 ? 1 : BATCH_ROWS_MAX;
    }
    for (uint32_t i = 0; wanted->has_stubs && i < wanted->count; i++) {
        if (phys_has_payload(type_phys(relation_schema(spec->relation)->columns[columns[i]].type)))
            walk.wanted = NULL; /* stubs cannot be gathered as columns */
    }
    *out = scan;
    return table_walk_open(ctx, scope, snapshot, spec->relation->id, &walk, &scan->walk);
}

/* The file's rows as they lie there, without a new one among them. */
static bool is_one_run(const WalkRows *rows)
{
    return rows->file && !rows->file_rows && rows->runs_count == 1 && rows->new_count == 0 &&
           rows->gathered_count == 0;
}

/* One run of the file has all places. New rows can only have replaced some of its rows. */
static bool is_covered_by_run(const WalkRows *rows)
{
    return !rows->file_rows && rows->runs_count == 1 && rows->runs->count == rows->count;
}

static bool has_patches(const WalkRows *rows)
{
    return rows->file && rows->columns->has_patches;
}

/* What the set's column `at` has changed in the step's row group; NULL: nothing. */
static const Patch *patch_of(const ColumnSet *set, uint32_t at, const WalkRows *rows)
{
    if (!has_patches(rows) || !set->columns[at].source)
        return NULL;
    const Patch *patch = &rows->columns->columns[set->first + at]->patch;
    return patch->count ? patch : NULL;
}

/* Buffers for what the step has; those that were outgrown stay in the scope. */
static void make_room(Scope *scope, ColumnSet *set, uint32_t rows, const WalkRows *from)
{
    bool grows = set->rows_max < rows;

    if (grows) {
        set->rows_max = rows;
        set->rows = set->file_rows = NULL;
        set->patched = NULL;
    }
    if (has_patches(from) && !set->patched) {
        set->patched = scope_new_scratch(scope, uint32_t, 2 * (size_t)rows);
        set->patched_at = set->patched + rows;
    }
    if (from->new_count && !set->rows) {
        set->rows = row_buffer_new(scope, set->codec, rows, 0);
        if (set->with_key)
            set->keys = scope_new_array(scope, StrView, rows);
    }
    for (uint32_t i = 0; i < set->count; i++) {
        Column *column = &set->columns[i];

        if (grows)
            column->buffer = column->gathered = column->patched = column->woven = (ChunkBuffer){0};
        if (from->file && !column->buffer.values)
            chunk_buffer_init(&column->buffer, scope, column->type, rows);
        if (from->gathered_count && !column->gathered.values)
            chunk_buffer_init(&column->gathered, scope, column->type, rows);
        bool is_patched = patch_of(set, i, from) != NULL;
        if (is_patched && !column->patched.values)
            chunk_buffer_init(&column->patched, scope, column->type, rows);
        if (!walk_is_bytes(from) && (is_patched || !is_one_run(from)) && !column->woven.values)
            chunk_buffer_init(&column->woven, scope, column->type, rows);
    }
}

/* --- rows of tier 5 ------------------------------------------------------------------------- */

/* A scan with a limit is taken for a lookup until it has asked for more than a few rows. */
static bool needs_few(const TableScan *scan, const WalkRows *rows)
{
    return rows->few || (scan->is_limited && scan->rows_asked <= ROW_FILE_ROWS_MAX);
}

static Status pin_column(Ctx *ctx, const TableScan *scan, ColumnSet *set, Column *column,
                         uint32_t weight)
{
    Status st = OK;

    TRY(ros_file_use(ctx, set->file, (ChunkUse){set->group, column->at, weight, false},
                     &column->chunk));
    if (!column->chunk && !set->few && scan->descending)
        TRY(ros_file_load_private(ctx, set->file, set->group, column->at, &column->chunk));
    if (column->chunk)
        goto done;
    if (!set->streams) {
        set->streams = scope_open(scan->scope, "column streams");
        set->step = scope_open(scan->scope, "uncached rows");
    }
    column->stream = (RosStream){
        .scope = set->streams, .file = set->file, .group = set->group, .column = column->at};
    set->has_uncached = true;
done:
    return st;
}

/* The set's chunks of the row group, as far as the cache has or admits them. */
static Status pin_set(Ctx *ctx, const TableScan *scan, ColumnSet *set, const WalkRows *rows)
{
    Status st = OK;
    bool few = needs_few(scan, rows);

    /* Neighbouring segments may share a file, of which one needs few rows, the other many. */
    if (set->file == rows->file && set->group == rows->group && (few || !set->few))
        goto done;
    unpin_set(set);
    if (set->streams)
        scope_reset(set->streams);
    if (set->file != rows->file) {
        for (uint32_t i = 0; i < set->count; i++) {
            Column *column = &set->columns[i];
            column->at = column->source ? ros_file_column(rows->file, column->source->column_id)
                                        : ROS_KEY_COLUMN;
        }
    }
    set->file = rows->file;
    set->group = rows->group;
    set->few = few;
    set->has_uncached = false;
    uint32_t weight =
        few || scan->is_single_use ? 0 : ros_rows_weight(set->file, set->group, rows->group_rows);
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->columns[i].at != UINT32_MAX)
            TRY(pin_column(ctx, scan, set, &set->columns[i], weight));
    }
done:
    if (st != OK) {
        unpin_set(set);
        set->file = NULL;
    }
    return st;
}

static bool is_uncached(const Column *column)
{
    return !column->chunk && column->at != UINT32_MAX;
}

static Status read_row_file(Ctx *ctx, TableScan *scan, ColumnSet *set, const FileRows *from,
                            bool *is_answered)
{
    Status st = OK;
    Str *rows = scope_new_scratch(set->step, Str, 2 * (size_t)from->count);
    Str *keys = set->with_key ? rows + from->count : NULL;
    Batch batch;

    TRY(row_file_read(ctx, set->step, from, keys, rows, is_answered));
    if (!*is_answered)
        goto done;
    if (!set->file_rows)
        set->file_rows = row_buffer_new(scan->scope, set->codec, set->rows_max, 0);
    TRY(row_decode_into(ctx, set->codec, rows, from->count, set->file_rows, &batch));
    for (uint32_t i = 0; i < batch.columns_count; i++)
        set->columns[i].uncached = batch.columns[i];
    if (keys) {
        Vector *out = &set->columns[set->count - 1].uncached;

        vector_init_flat(out, set->step, sql_type(OID_BYTEA), from->count);
        for (uint32_t i = 0; i < from->count; i++)
            vector_flat(out, StrView)[i] = strview_make(keys[i].ptr, keys[i].len);
    }
done:
    return st;
}

/* What is in no chunk that is pinned. */
static Status read_few(Ctx *ctx, TableScan *scan, ColumnSet *set, const WalkRows *rows)
{
    Status st = OK;
    uint32_t *places = scope_new_scratch(set->step, uint32_t, rows->count);
    FileRows from = {rows->file, rows->group, places, rows->count, .is_lookup = true};
    bool is_answered = false;

    walk_file_rows(rows, places);
    if (row_file_exists(from.file))
        TRY(read_row_file(ctx, scan, set, &from, &is_answered));
    for (uint32_t i = 0; !is_answered && i < set->count; i++) {
        Column *column = &set->columns[i];

        if (is_uncached(column))
            TRY(ros_rows_read(ctx, set->step, &from, column->at, &column->buffer,
                              &column->uncached));
    }
done:
    return st;
}

/* The rows of the group from the step's first to its last; `places` then count from there. Those
   of new rows may be any. */
static WalkRun find_span(const WalkRows *rows, uint32_t *places)
{
    uint32_t low = UINT32_MAX, high = 0;

    walk_file_rows(rows, places);
    for (uint32_t i = 0; i < rows->count; i++) {
        low = MIN(low, places[i]);
        high = MAX(high, places[i]);
    }
    for (uint32_t i = 0; i < rows->count; i++)
        places[i] -= low;
    return (WalkRun){.first = low, .count = high - low + 1};
}

/* Texts keep their dictionary, as those of a chunk do, and other values become flat. */
static Status read_stream(Ctx *ctx, Column *column, WalkRun span, const uint32_t *places,
                          uint32_t count)
{
    Status st = OK;
    Vector *out = &column->uncached;
    Vector all;

    TRY(ros_stream_read(ctx, &column->stream, span.first, span.count, &all));
    *out = all;
    if (all.form == VECTOR_DICT && all.phys == PHYS_STRING) {
        for (uint32_t i = 0; places && i < count; i++)
            column->buffer.indexes[i] = all.indexes[places[i]];
        out->indexes = places ? column->buffer.indexes : all.indexes;
    } else if (places || all.form == VECTOR_DICT) {
        chunk_buffer_gather(&column->buffer, &all, places, count, out);
    }
done:
    return st;
}

/* Only the values stay, in the column's buffer and the step's scope. */
static Status read_and_close_stream(Ctx *ctx, ColumnSet *set, Column *column, WalkRun span,
                                    const uint32_t *places, uint32_t count)
{
    Status st = OK;
    RosStream stream = column->stream;
    Vector all;

    TRY(ros_stream_read(ctx, &stream, span.first, span.count, &all));
    chunk_buffer_gather(&column->buffer, &all, places, count, &column->uncached);
    TRY(vector_own(ctx, set->step, &column->uncached, 0, count));
done:
    scope_reset(set->streams);
    return st;
}

static Status read_uncached(Ctx *ctx, TableScan *scan, ColumnSet *set, const WalkRows *rows)
{
    Status st = OK;

    scope_reset(set->step);
    if (set->few)
        return read_few(ctx, scan, set, rows);
    uint32_t *places =
        is_covered_by_run(rows) ? NULL : scope_new_scratch(set->step, uint32_t, rows->count);
    WalkRun span = places ? find_span(rows, places) : *rows->runs;
    for (uint32_t i = 0; i < set->count; i++) {
        Column *column = &set->columns[i];

        if (is_uncached(column) && set->closes_streams)
            TRY(read_and_close_stream(ctx, set, column, span, places, rows->count));
        else if (is_uncached(column))
            TRY(read_stream(ctx, column, span, places, rows->count));
    }
done:
    return st;
}

/* A column that the file is older than: its default for all rows. */
static void read_missing(const Column *column, Vector *out)
{
    *out = (Vector){.type = column->type,
                    .phys = (uint8_t)type_phys(column->type),
                    .form = VECTOR_CONST,
                    .values = column->buffer.values};
    if (column->source->missing.is_null) {
        column->buffer.validity[0] = 0;
        out->validity = column->buffer.validity;
    } else {
        memcpy(out->values, column->source->missing.bytes, phys_size[out->phys]);
    }
}

/* The column's rows of one run. */
static void read_run(const Column *column, const WalkRun *run, const ChunkBuffer *buffer,
                     Vector *out)
{
    if (column->chunk)
        chunk_read(column->chunk, run->first, run->count, buffer, out);
    else if (column->at != UINT32_MAX)
        *out = column->uncached;
    else
        read_missing(column, out);
    out->type = column->type;
}

/* --- rows of the tiers above ---------------------------------------------------------------- */

static Status read_new_rows(Ctx *ctx, ColumnSet *set, const WalkRows *rows, Vector *out)
{
    Status st = OK;
    const Str *encoded = rows->new_rows;
    Batch batch;

    if (set->expanded) {
        scope_reset(set->expanded);
        Str *copies = scope_new_array(set->expanded, Str, rows->new_count);
        encoded = memcpy(copies, encoded, rows->new_count * sizeof *copies);
        TRY(overflow_strip(ctx, copies, rows->new_count));
    }
    TRY(row_decode_into(ctx, set->codec, encoded, rows->new_count, set->rows, &batch));
    if (set->expanded) {
        OverflowStubs stubs = {rows->new_keys, rows->new_rows, rows->new_count};
        size_t bytes = 0;

        TRY(overflow_attach(ctx, set->expanded, &set->overflow, &stubs, &batch, &bytes));
        set->rows_next = overflow_next_batch(encoded, rows->new_count, bytes, set->rows_next);
    }
    if (batch.columns_count)
        memcpy(out, batch.columns, batch.columns_count * sizeof *out);
    if (!set->with_key)
        goto done;
    for (uint32_t i = 0; i < rows->new_count; i++)
        set->keys[i] = strview_make(rows->new_keys[i].ptr, rows->new_keys[i].len);
    out[set->count - 1] = (Vector){
        .type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .form = VECTOR_FLAT, .values = set->keys};
done:
    return st;
}

/* Those that are columns already. */
static void read_gathered(const ColumnSet *set, uint32_t at, const WalkRows *rows, Vector *out)
{
    const Column *column = &set->columns[at];
    StrView *keys = column->gathered.values;

    if (column->source) {
        chunk_gather(&rows->columns->columns[set->first + at]->chunk, rows->gathered,
                     rows->gathered_count, &column->gathered, out);
        out->type = column->type;
        return;
    }
    for (uint32_t i = 0; i < rows->gathered_count; i++) {
        Str key = rows->columns->keys[rows->gathered[i]];
        keys[i] = strview_make(key.ptr, key.len);
    }
    *out = (Vector){.type = column->type, .phys = PHYS_STRING, .form = VECTOR_FLAT, .values = keys};
}

/* The first of numbers[at, end), which ascend, that is not below `wanted`; else `end`. */
static uint32_t find_number(const uint32_t *numbers, uint32_t at, uint32_t end, uint32_t wanted)
{
    if (at == end || numbers[at] >= wanted)
        return at;
    /* Unless numbers repeat, it is no farther away than their difference. */
    uint32_t count = end - at;
    if (wanted - numbers[at] < count && numbers[at + wanted - numbers[at]] >= wanted)
        count = wanted - numbers[at];
    for (; count > 1; count -= count / 2)
        at += numbers[at + count / 2] < wanted ? count / 2 : 0;
    return at + 1;
}

/* Sets `patched` and `patched_at` for the step, and returns their count. */
static uint32_t find_patched(const ColumnSet *set, const Patch *patch, const WalkRows *rows)
{
    const uint32_t *file_rows = rows->file_rows;
    uint32_t count = 0;
    uint32_t next = patch_find(patch, file_rows ? file_rows[0] : rows->runs->first);

    /* A row repeats where it stands in for inserted ones. */
    for (uint32_t at = 0, end = rows->count; file_rows && at < end && next < patch->count; next++) {
        uint32_t row = patch->rows[next];

        for (at = find_number(file_rows, at, end, row); at < end && file_rows[at] == row; at++) {
            set->patched[count] = next;
            set->patched_at[count++] = at;
        }
    }
    for (uint32_t i = 0; !rows->file_rows && i < rows->runs_count; i++) {
        const WalkRun *run = &rows->runs[i];

        for (; next < patch->count && patch->rows[next] < run->first + run->count; next++) {
            if (patch->rows[next] < run->first)
                continue; /* it was deleted */
            set->patched[count] = next;
            set->patched_at[count++] = run->at + patch->rows[next] - run->first;
        }
    }
    return count;
}

static Overlay read_patch(const ColumnSet *set, uint32_t at, const WalkRows *rows)
{
    const Patch *patch = patch_of(set, at, rows);
    Overlay overlay = {.count = patch ? find_patched(set, patch, rows) : 0, .at = set->patched_at};

    if (overlay.count)
        chunk_gather(&patch->values, set->patched, overlay.count, &set->columns[at].patched,
                     &overlay.values);
    return overlay;
}

/* --- all together --------------------------------------------------------------------------- */

/* out[at + i] = from[i], or, if there are places, out[places[i]] = from[i]. */
#define DEFINE_PUT(name, T)                                                                   \
    static void name(const Vector *from, uint32_t count, uint32_t at, const uint32_t *places, \
                     void *values)                                                            \
    {                                                                                         \
        T *out = (T *)values + at;                                                            \
                                                                                              \
        if (places) {                                                                         \
            for (uint32_t i = 0; i < count; i++)                                              \
                out[places[i]] = vector_at(from, T, i);                                       \
        } else if (from->form != VECTOR_FLAT) {                                               \
            for (uint32_t i = 0; i < count; i++)                                              \
                out[i] = vector_at(from, T, i);                                               \
        } else if (from->values != out) {                                                     \
            memcpy(out, from->values, count * sizeof(T));                                     \
        }                                                                                     \
    }
DEFINE_PUT(put_1, uint8_t)
DEFINE_PUT(put_2, uint16_t)
DEFINE_PUT(put_4, uint32_t)
DEFINE_PUT(put_8, uint64_t)
DEFINE_PUT(put_16, uint128_t)
DEFINE_PUT(put_32, Numeric)

typedef void (*Put)(const Vector *from, uint32_t count, uint32_t at, const uint32_t *places,
                    void *values);
static const Put put_by_width[] = {put_1, put_2, put_4, put_8, put_16, put_32};

/* A flat vector that is put together, and whether it has NULLs so far. */
typedef struct Woven {
    Vector vector;
    uint64_t *validity;
    uint32_t rows_count;
    uint32_t width; /* 2^width bytes a value */
} Woven;

/* Puts `count` values at `at` and on, or at places[]. */
static void put_values(Woven *woven, const Vector *from, uint32_t count, uint32_t at,
                       const uint32_t *places)
{
    put_by_width[woven->width](from, count, at, places, woven->vector.values);
    if (!from->validity && !woven->vector.validity)
        return;
    if (!woven->vector.validity) {
        woven->vector.validity = woven->validity;
        memset(woven->validity, 0xff, bitmap_words(woven->rows_count) * sizeof(uint64_t));
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place = places ? places[i] : at + i;

        if (vector_is_null(from, i))
            bitmap_clear(woven->validity, place);
        else
            bitmap_set(woven->validity, place);
    }
}

/* The codes that a chunk has for new values; false: it lacks one. */
static bool put_codes(const Chunk *chunk, const Overlay *overlays, uint32_t *codes)
{
    for (const Overlay *from = overlays; from < overlays + OVERLAYS_COUNT; from++) {
        for (uint32_t i = 0; i < from->count; i++) {
            uint32_t code = from->has_file_codes ? from->values.indexes[i]
                                                 : chunk_find_code(chunk, &from->values, i);

            if (code == chunk->dictionary_count)
                return false;
            codes[from->at[i]] = code;
        }
    }
    return true;
}

/* Texts of a few values keep their dictionary, by which they are grouped and filtered; false: a new
   one is not in it. */
static bool weave_codes(const Column *column, const WalkRows *rows, const Overlay *overlays,
                        Vector *out)
{
    const Chunk *chunk = column->chunk;
    uint32_t *codes = column->woven.indexes;
    Vector woven = {0};

    if (chunk->dictionary_count > WOVEN_CODES_MAX)
        return false;
    if (rows->file_rows)
        chunk_gather(chunk, rows->file_rows, rows->count, &column->woven, &woven);
    for (uint32_t i = 0; i < rows->runs_count && !rows->file_rows; i++) {
        const WalkRun *run = &rows->runs[i];
        ChunkBuffer buffer = column->woven;

        buffer.indexes = codes + run->at;
        chunk_read(chunk, run->first, run->count, &buffer, &woven);
    }
    if (!put_codes(chunk, overlays, codes))
        return false;
    woven.type = column->type;
    woven.indexes = codes;
    *out = woven;
    return true;
}

/* As weave_codes, for a column that is streamed. */
static bool weave_stream_codes(const Column *column, const WalkRows *rows, const Overlay *overlays,
                               Vector *out)
{
    Vector coded = column->uncached;
    uint32_t *codes = column->woven.indexes, last = 0;

    if (coded.form != VECTOR_DICT || coded.phys != PHYS_STRING)
        return false;
    for (uint32_t i = 0; i < rows->count; i++)
        last = MAX(last, coded.indexes[i]);
    if (last >= WOVEN_CODES_MAX)
        return false;
    coded.indexes = memcpy(codes, coded.indexes, rows->count * sizeof *codes);
    coded.type = column->type;
    Chunk used = {
        .dictionary = coded.values, .dictionary_count = last + 1, .validity = coded.validity};
    if (!put_codes(&used, overlays, codes))
        return false;
    *out = coded;
    return true;
}

/* True if the column of a step with new rows is in *out, as codes. */
static bool keeps_codes(const Column *column, const WalkRows *rows, const Overlay *overlays,
                        Vector *out)
{
    if (!rows->file)
        return false;
    if (is_uncached(column))
        return weave_stream_codes(column, rows, overlays, out);
    return column->chunk && column->chunk->form == CHUNK_CODES &&
           weave_codes(column, rows, overlays, out);
}

static void put_file_rows(const Column *column, const WalkRows *rows, Woven *woven)
{
    Vector from;

    if (rows->file_rows || is_uncached(column)) {
        if (column->chunk)
            chunk_gather(column->chunk, rows->file_rows, rows->count, &column->buffer, &from);
        else if (column->at != UINT32_MAX)
            from = column->uncached;
        else
            read_missing(column, &from);
        put_values(woven, &from, rows->count, 0, NULL);
        return;
    }
    for (uint32_t i = 0; i < rows->runs_count; i++) {
        const WalkRun *run = &rows->runs[i];
        ChunkBuffer buffer = column->buffer;

        /* Most values need not be copied once more. */
        buffer.values = (char *)column->woven.values + (size_t)run->at * (1u << woven->width);
        read_run(column, run, column->chunk ? &buffer : &column->buffer, &from);
        put_values(woven, &from, run->count, run->at, NULL);
    }
}

/* The file's rows, then their patch, the gathered and the other new ones (`*out` has these) in
   their places. */
static void weave(const ColumnSet *set, uint32_t at, const WalkRows *rows, const Overlay *patch,
                  Vector *out)
{
    const Column *column = &set->columns[at];
    const Chunk *chunk = rows->file ? column->chunk : NULL;
    uint8_t phys = (uint8_t)type_phys(column->type);
    Woven woven = {.vector = {.type = column->type,
                              .phys = phys,
                              .form = VECTOR_FLAT,
                              .values = column->woven.values},
                   .validity = column->woven.validity,
                   .rows_count = rows->count,
                   .width = (uint32_t)__builtin_ctz(phys_size[phys])};
    bool any_new = patch->count + rows->new_count + rows->gathered_count > 0;
    Overlay overlays[OVERLAYS_COUNT] = {
        [OVERLAY_PATCH] = *patch,
        [OVERLAY_GATHERED] = {.count = rows->gathered_count, .at = rows->gathered_at},
        [OVERLAY_NEW] = {.values = *out, .count = rows->new_count, .at = rows->new_at}};
    Overlay *gathered = &overlays[OVERLAY_GATHERED];

    ASSERT(phys_size[phys] == 1u << woven.width && woven.width < ARRAY_COUNT(put_by_width));
    if (gathered->count) {
        read_gathered(set, at, rows, &gathered->values);
        gathered->has_file_codes =
            chunk && column->source && rows->columns->columns[set->first + at]->codes_of_file;
    }
    if (!rows->file && rows->new_count == 0) {
        *out = gathered->values;
    } else if (rows->file_rows && !any_new && chunk) {
        /* Nothing to weave in: texts keep their dictionary. */
        chunk_gather(chunk, rows->file_rows, rows->count, &column->buffer, out);
        out->type = column->type;
    } else if (rows->file && !any_new && is_uncached(column)) {
        *out = column->uncached;
        out->type = column->type;
    } else if (!any_new || !keeps_codes(column, rows, overlays, out)) {
        if (rows->file)
            put_file_rows(column, rows, &woven);
        for (const Overlay *from = overlays; from < overlays + OVERLAYS_COUNT; from++) {
            if (from->count)
                put_values(&woven, &from->values, from->count, 0, from->at);
        }
        *out = woven.vector;
    }
}

static Status read_set(Ctx *ctx, TableScan *scan, ColumnSet *set, const WalkRows *rows, Batch *out)
{
    Status st = OK;

    make_room(scan->scope, set, scan->rows_max, rows);
    if (rows->file)
        TRY(pin_set(ctx, scan, set, rows));
    if (rows->file && set->has_uncached)
        TRY(read_uncached(ctx, scan, set, rows));
    if (rows->new_count)
        TRY(read_new_rows(ctx, set, rows, set->vectors));
    else if (set->expanded)
        set->rows_next = overflow_next_batch(NULL, 0, 0, set->rows_next);
    for (uint32_t i = 0; rows->file && rows->file_rows && i < set->count; i++) {
        if (set->columns[i].chunk)
            chunk_prefetch(set->columns[i].chunk, rows->file_rows, rows->count);
    }
    for (uint32_t i = 0; !walk_is_bytes(rows) && i < set->count; i++) {
        Overlay patch = read_patch(set, i, rows);

        if (is_one_run(rows) && patch.count == 0)
            read_run(&set->columns[i], rows->runs, &set->columns[i].buffer, &set->vectors[i]);
        else
            weave(set, i, rows, &patch, &set->vectors[i]);
    }
    *out = (Batch){rows->count, set->count, set->vectors};
done:
    return st;
}

/* --- scanning ------------------------------------------------------------------------------- */

Status table_scan_next(Ctx *ctx, TableScan *scan, Batch *out)
{
    Status st = OK;

    if (scan->rows_max < scan->rows_limit) {
        uint32_t grown = scan->is_limited ? scan->rows_asked : scan->rows_max * ROWS_GROW;
        scan->rows_max = MIN(MAX(grown, scan->first_rows), scan->rows_limit);
        scan->rows_asked += scan->rows_max;
    }
    if (scan->remote)
        return remote_table_scan_next(ctx, scan->remote, scan->rows_max, out);
    uint32_t max = scan->rows_max;
    for (uint32_t i = 0; i < 2 && scan->sets[i].expanded; i++)
        max = MIN(max, scan->sets[i].rows_next);
    TRY(table_walk_next(ctx, scan->walk, max, &scan->rows));
    TRY(read_set(ctx, scan, &scan->sets[0], &scan->rows, out));
done:
    return st;
}

/* Row `at` of the tiers above that the batch has as bytes. */
static void pick_new(TableScan *scan, uint32_t at, uint32_t place, WalkRows *out)
{
    scan->picked_at[out->new_count] = place;
    scan->picked_keys[out->new_count] = scan->rows.new_keys[at];
    scan->picked_new[out->new_count++] = scan->rows.new_rows[at];
}

/* The file's row for each of the places. An inserted row gets its neighbour's, so that the rows
   keep their order and a stream need not go back. */
static void pick_file_rows(const WalkRows *all, const uint32_t *places, uint32_t count,
                           uint32_t *out)
{
    const WalkRun *run = all->runs;

    if (all->file_rows) {
        for (uint32_t i = 0; i < count; i++)
            out[i] = all->file_rows[places[i]];
    } else if (is_covered_by_run(all)) {
        for (uint32_t i = 0, first = run->first; i < count; i++)
            out[i] = first + places[i];
    } else {
        for (uint32_t i = 0; i < count; i++) {
            while (run + 1 < all->runs + all->runs_count && run[1].at <= places[i])
                run++;
            out[i] = run->first + MIN(places[i] - MIN(places[i], run->at), run->count - 1);
        }
    }
}

/* The last batch's rows at these places, as a step of their own. */
static void pick_rows(TableScan *scan, const uint32_t *places, uint32_t count, WalkRows *out)
{
    const WalkRows *all = &scan->rows;

    *out = *all;
    out->count = count;
    out->new_count = out->gathered_count = 0;
    out->file_rows = scan->picked_rows;
    out->new_rows = scan->picked_new;
    out->new_keys = scan->picked_keys;
    out->new_at = scan->picked_at;
    out->gathered = scan->picked_gathered;
    out->gathered_at = scan->picked_gathered_at;
    if (walk_is_bytes(all)) {
        for (uint32_t i = 0; i < count; i++)
            pick_new(scan, places[i], i, out);
        return;
    }
    for (uint32_t i = 0, at = 0; i < all->new_count && at < count; i++) {
        at = find_number(places, at, count, all->new_at[i]);
        if (at < count && places[at] == all->new_at[i])
            pick_new(scan, i, at, out);
    }
    for (uint32_t i = 0, at = 0; i < all->gathered_count && at < count; i++) {
        at = find_number(places, at, count, all->gathered_at[i]);
        if (at < count && places[at] == all->gathered_at[i]) {
            scan->picked_gathered[out->gathered_count] = all->gathered[i];
            scan->picked_gathered_at[out->gathered_count++] = at;
        }
    }
    if (out->new_count + out->gathered_count == count)
        out->file = NULL;
    else
        pick_file_rows(all, places, count, scan->picked_rows);
}

Status table_scan_rest(Ctx *ctx, TableScan *scan, const uint32_t *rows, uint32_t count, Batch *out)
{
    WalkRows picked;

    if (scan->remote)
        return remote_table_scan_rest(ctx, scan->remote, rows, count, out);
    ASSERT(count <= scan->rows.count);
    if (count == scan->rows.count)
        return read_set(ctx, scan, &scan->sets[1], &scan->rows, out);
    if (!scan->picked_rows) {
        scan->picked_rows = scope_new_scratch(scan->scope, uint32_t, 5 * (size_t)BATCH_ROWS_MAX);
        scan->picked_at = scan->picked_rows + BATCH_ROWS_MAX;
        scan->picked_gathered = scan->picked_at + BATCH_ROWS_MAX;
        scan->picked_gathered_at = scan->picked_gathered + BATCH_ROWS_MAX;
        scan->first_places = scan->picked_gathered_at + BATCH_ROWS_MAX;
        scan->picked_new = scope_new_scratch(scan->scope, Str, 2 * (size_t)BATCH_ROWS_MAX);
        scan->picked_keys = scan->picked_new + BATCH_ROWS_MAX;
    }
    for (uint32_t i = 0; !rows && i < count; i++)
        scan->first_places[i] = i;
    pick_rows(scan, rows ? rows : scan->first_places, count, &picked);
    return read_set(ctx, scan, &scan->sets[1], &picked, out);
}
